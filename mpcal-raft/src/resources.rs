//! The resources for the parameters of the model's `Server`. Nothing here decides an election or a commit.

pub(crate) mod compaction;

use std::marker::PhantomData;
use std::sync::Arc;

use mpcal_runtime::resource::{Dummy, Input, Output};
use mpcal_runtime::value::{Data, Function, Seq, Set, Str};
use mpcal_runtime::{Abort, Durability, Error, MappingMacro, Section, StepResult};

use crate::group::Group;
use crate::model::{
    self, Beginning, Envelope, Message, Order, PromisedWrite, Replies, Request, Submission,
};
use crate::parts::heartbeat::Heartbeats;
use crate::parts::timer::ElectionTimer;
use crate::requests::ReadIndex;
use crate::transport::Transport;

/// The allowance for the memory that an entry takes besides its payload, in bytes.
const ENTRY_OVERHEAD: usize = 256;

impl model::Beat for Heartbeats {}
impl model::Inbox for Inbox {}
impl model::Origin for Dummy<(), Beginning> {}
impl model::Post for Outbox {}
impl model::Promise for NoLease<bool, i64> {}
impl model::Promised for NoLease<Set<i64>, PromisedWrite> {}
impl model::Reported for Output<Str> {}
impl model::Sometimes for Dummy<(), bool> {}
impl model::Sometimes for ElectionTimer {}
impl model::Submitted for Submissions {}
impl model::Told for Answers {}
impl model::Wanted for Input<Order> {}

/// Returns the error for an access that the parameter's mapping macro forbids.
fn forbidden<T>(access: &str) -> StepResult<T> {
    Err(Error::Resource(format!(
        "the model must not {access}; this is a bug in mpcal-raft"
    ))
    .into())
}

/// The messages from a group's other members.
pub(crate) struct Inbox(pub Input<Envelope>);

impl MappingMacro for Inbox {
    type Index = i64;
    type Read = Envelope;
    type Write = Envelope;

    fn read(&mut self, section: &mut Section, _: &i64) -> StepResult<Envelope> {
        self.0.read(section, &())
    }

    fn write(&mut self, _: &mut Section, _: &i64, _: Envelope) -> StepResult<()> {
        forbidden("write to its inbox")
    }
}

/// A group's end of the node's link. Messages to an unreachable or unknown peer are dropped.
pub(crate) struct Outbox {
    pub name: Str,
    pub group: Arc<Group>,
    pub transport: Option<Arc<Transport>>,
}

impl MappingMacro for Outbox {
    type Index = ();
    type Read = Function<i64, Envelope>;
    type Write = Function<i64, Envelope>;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Self::Read> {
        forbidden("read what it has sent")
    }

    fn write(&mut self, section: &mut Section, (): &(), envelopes: Self::Write) -> StepResult<()> {
        let Some(transport) = &self.transport else {
            return Ok(());
        };

        let mut mailboxes = transport.mailboxes.clone();
        for (to, envelope) in envelopes
            .iter()
            .filter(|(to, _)| transport.peers.get(to).is_some())
        {
            if let Message::InstallSnapshot { term, snapshot, .. } = &envelope.message {
                // The message only names a file, so it never keeps the link busy, and is always admitted.
                self.group
                    .followers
                    .admit_snapshot(to, *term, snapshot.index, false);
            }
            let packet = (
                self.name.clone(),
                transport.address.clone(),
                envelope.clone(),
            );
            mailboxes.write(section, &to, packet)?;
        }
        Ok(())
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}

/// The replica's own requests. Each is a batch already, so a read takes one.
pub(crate) struct Submissions(pub Input<Request>);

impl MappingMacro for Submissions {
    type Index = i64;
    type Read = Seq<Submission>;
    type Write = Seq<Submission>;

    fn read(&mut self, section: &mut Section, _: &i64) -> StepResult<Self::Read> {
        let request = self.0.read(section, &())?;
        let size: usize = request
            .command
            .payloads
            .iter()
            .map(|payload| payload.len() + ENTRY_OVERHEAD)
            .sum();
        Ok(Seq::from([Submission {
            request,
            forwards: true,
            end: size as i64,
        }]))
    }

    fn write(&mut self, _: &mut Section, _: &i64, _: Self::Write) -> StepResult<()> {
        forbidden("write to its queue of requests")
    }
}

/// The read indices. A write has the number 0, and its receipt answers it instead.
pub(crate) struct Answers(pub Output<ReadIndex>);

impl MappingMacro for Answers {
    type Index = ();
    type Read = Seq<Replies>;
    type Write = Seq<Replies>;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Self::Read> {
        forbidden("read its replies")
    }

    fn write(&mut self, section: &mut Section, (): &(), replies: Self::Write) -> StepResult<()> {
        for reply in replies.iter() {
            if let Replies::Answer {
                number: number @ 1..,
                seen,
                ..
            } = reply
            {
                match self.0.write(section, &(), (*number, *seen)) {
                    // The queue is full of answers to repeated requests. A reply may be lost.
                    Err(Abort::Retry) => {}
                    other => other?,
                }
            }
        }
        Ok(())
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}

/// Either side of a read lease that is never granted. A read returns a constant.
pub(crate) struct NoLease<R, W>(pub R, pub PhantomData<W>);

impl<R: Data, W: Data> MappingMacro for NoLease<R, W> {
    type Index = ();
    type Read = R;
    type Write = W;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<R> {
        Ok(self.0.clone())
    }

    fn write(&mut self, _: &mut Section, (): &(), _: W) -> StepResult<()> {
        forbidden("use a lease")
    }
}
