//! The queue of client requests, and the two queues of their replies.
//!
//! The sessions inside this process have negative ids, and those of raftkv's own protocol positive ones.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use mpcal_runtime::resource::{Input, Output, Shared};
use mpcal_runtime::value::Seq;
use mpcal_runtime::{Abort, Durability, MappingMacro, Section, StepResult};

use super::admission::Admission;
use super::forbidden;
use crate::raft::{self, ReplyRecord, Request, Submission};

/// The maximum number of requests in a batch.
const MAX_BATCH: usize = 256;
/// The size of a batch, in bytes, at which it takes no further request.
const MAX_BATCH_BYTES: i64 = 1 << 20;

/// The queue of client requests, which pile up while the server is busy. A read takes them as a batch.
pub(crate) struct Requests {
    pub queue: Input<Request>,
    pub admission: Admission,
    pub leader: Shared<i64>,
    /// The greatest id to which a client can be redirected. A client may not know the members that were added later.
    pub founders: Arc<AtomicI64>,
}

impl raft::Submitted for Requests {}

impl MappingMacro for Requests {
    type Index = i64;
    type Read = Seq<Submission>;
    type Write = Seq<Submission>;

    fn read(&mut self, section: &mut Section, _: &i64) -> StepResult<Seq<Submission>> {
        let mut batch = Seq::new();
        let mut end = 0;
        while batch.len() < MAX_BATCH && end < MAX_BATCH_BYTES {
            let request = if batch.is_empty() {
                self.admission
                    .admit(section, |section| self.queue.read(section, &()))?
            } else {
                match self.queue.read(section, &()) {
                    Err(Abort::Retry) => break,
                    other => other?,
                }
            };

            if !request.command.reads {
                end += request.command.size;
            }
            let forwards = request.client < 0
                || *self.leader.get(section) > self.founders.load(Ordering::Relaxed);
            batch.push(Submission {
                request,
                forwards,
                end,
            });
        }
        Ok(batch)
    }

    fn write(&mut self, _: &mut Section, _: &i64, _: Seq<Submission>) -> StepResult<()> {
        forbidden("write to its queue of requests")
    }
}

/// The queues of replies, in which a batch waits until the state that it depends on is on disk.
pub(crate) struct Answers {
    pub local: Output<Seq<ReplyRecord>>,
    /// The queue for the clients of raftkv's own protocol, if this server offers it.
    pub remote: Option<Output<Seq<ReplyRecord>>>,
}

impl raft::Told for Answers {}

impl MappingMacro for Answers {
    type Index = ();
    type Read = Seq<ReplyRecord>;
    type Write = Seq<ReplyRecord>;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Seq<ReplyRecord>> {
        forbidden("read its replies")
    }

    fn write(
        &mut self,
        section: &mut Section,
        (): &(),
        replies: Seq<ReplyRecord>,
    ) -> StepResult<()> {
        // Each receiver ignores the sessions that it does not know.
        if let Some(remote) = self
            .remote
            .as_mut()
            .filter(|_| replies.iter().any(|reply| *reply.client() > 0))
        {
            remote.write(section, &(), replies.clone())?;
        }
        if replies.iter().any(|reply| *reply.client() < 0) {
            self.local.write(section, &(), replies)?;
        }
        Ok(())
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
