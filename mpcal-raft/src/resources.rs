//! The resources for the parameters of the model's `Server`. Nothing here decides an election or a commit.

pub(crate) mod compaction;
pub(crate) mod inbox;

use std::marker::PhantomData;
use std::sync::Arc;

use mpcal_runtime::health::DropCause;
use mpcal_runtime::resource::{Dummy, Input, Output};
use mpcal_runtime::value::{Data, Function, Seq, Set, Str};
use mpcal_runtime::{Abort, Durability, MappingMacro, Section, StepResult};

use self::inbox::Inbox;
use crate::group::Group;
use crate::model::{self, Beginning, Envelope, Order, PromisedWrite, Replies, Request, Submission};
use crate::parts::forbidden;
use crate::parts::heartbeat::Heartbeats;
use crate::parts::link::Outbox;
use crate::parts::term_ids::{CheckedInbox, TaggedOutbox};
use crate::parts::timer::ElectionTimer;
use crate::requests::ReadIndex;

/// The allowance for the memory that an entry takes besides its payload, in bytes.
const ENTRY_OVERHEAD: usize = 256;

crate::impl_raft_envelope!(model);

impl model::Beat for Heartbeats {}
impl model::Inbox for CheckedInbox<Inbox> {}
impl model::Origin for Dummy<(), Beginning> {}
impl model::Post for TaggedOutbox<ScreenedOutbox> {}
impl model::Promise for NoLease<bool, i64> {}
impl model::Promised for NoLease<Set<i64>, PromisedWrite> {}
impl model::Reported for Output<Str> {}
impl model::Sometimes for Dummy<(), bool> {}
impl model::Sometimes for ElectionTimer {}
impl model::Submitted for Submissions {}
impl model::Told for Answers {}
impl model::Wanted for Input<Order> {}

/// Returns the size of the log entry for `request`, or 0 if it has no payload.
fn entry_bytes(request: &Request) -> i64 {
    let payloads = request.command.payloads.iter();
    payloads
        .map(|payload| (payload.len() + ENTRY_OVERHEAD) as i64)
        .sum()
}

/// The server's outbox, which drops the messages that the group [withholds](Group::withholds).
pub(crate) struct ScreenedOutbox {
    pub group: Arc<Group>,
    pub timer: ElectionTimer,
    pub outbox: Outbox<Envelope>,
}

impl MappingMacro for ScreenedOutbox {
    type Index = ();
    type Read = Function<i64, Envelope>;
    type Write = Function<i64, Envelope>;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<Self::Read> {
        self.outbox.read(section, &())
    }

    fn write(
        &mut self,
        section: &mut Section,
        (): &(),
        mut envelopes: Self::Write,
    ) -> StepResult<()> {
        let group = &self.group;
        for envelope in envelopes.values() {
            group.observe_election(&self.timer, &envelope.message);
        }

        if envelopes
            .iter()
            .any(|(to, envelope)| group.withholds(to, envelope))
        {
            let total = envelopes.len();
            envelopes = envelopes
                .iter()
                .filter(|(to, envelope)| !group.withholds(*to, envelope))
                .map(|(to, envelope)| (to, envelope.clone()))
                .collect();
            self.outbox
                .count_drops(DropCause::Screened, total - envelopes.len());
        }
        self.outbox.write(section, &(), envelopes)
    }

    fn class(&self) -> Durability {
        self.outbox.class()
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
        let size = entry_bytes(&request);
        Ok(Seq::from([Submission {
            request,
            forwards: true,
            end: size,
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
