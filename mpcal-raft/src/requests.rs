//! The tasks that batch a replica's commands and reads, and repeat each batch until it is answered or abandoned.
//!
//! One batch of each kind is in flight, and the calls that arrive meanwhile form the next.

mod batch;

use std::convert::Infallible;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::{InputSender, OutputReceiver};
use mpcal_runtime::value::Seq;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, oneshot};

use self::batch::Batch;
use crate::admission::{Call, CommandQueue};
use crate::codec::{self, EncodedOutput};
use crate::error::{Error, Result};
use crate::group::{Group, Progress};
use crate::key_expiry;
use crate::ledger::{KeyedCommand, Proposal};
use crate::model::{Command, NOBODY, Payload, Request};
use crate::storage::random_id;

/// The number of reads that can be queued. Further callers wait.
const MAX_QUEUED: usize = 4096;
/// The delay of a refusal, which keeps a caller that retries at once from spinning.
const REFUSAL_DELAY: Duration = Duration::from_millis(10);
/// The number of times that a batch yields to other tasks, as long as each time brings further commands.
const MAX_GATHER_TURNS: usize = 8;

/// The number of a read request, and its read index.
pub(crate) type ReadIndex = (i64, i64);

/// The callers' ends of a replica's queues.
#[derive(Clone)]
pub(crate) struct Requests {
    group: Arc<Group>,
    server: InputSender<Request>,
    commands: Arc<Mutex<CommandQueue>>,
    command_queued: Arc<Notify>,
    reads: mpsc::Sender<oneshot::Sender<()>>,
}

/// A guard that closes the queue when its task ends, so that the callers learn why the replica has stopped.
struct CloseOnDrop(Arc<Mutex<CommandQueue>>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.lock().close();
    }
}

impl Requests {
    /// Returns the queues, and the task that passes them on to the model's `server`.
    pub(crate) fn start(
        group: &Arc<Group>,
        server: InputSender<Request>,
        answers: OutputReceiver<ReadIndex>,
    ) -> (Self, impl Future<Output = Result<()>> + use<>) {
        let commands = CommandQueue::new(group.settings.request_timeout);
        let (reads, queued_reads) = mpsc::channel(MAX_QUEUED);
        let requests = Self {
            group: group.clone(),
            server,
            commands: Arc::new(Mutex::new(commands)),
            command_queued: Arc::default(),
            reads,
        };

        let batcher = requests.clone();
        let guard = CloseOnDrop(requests.commands.clone());
        let task = async move {
            let _guard = guard;
            tokio::select! {
                biased;
                result = batcher.serve_commands() => result,
                result = batcher.serve_reads(queued_reads, answers) => result,
            }
        };
        (requests, task)
    }

    /// Replicates `command`, and returns its output.
    pub(crate) async fn propose(&self, command: KeyedCommand) -> Result<EncodedOutput> {
        let has_no_room = command.0.is_some() && key_expiry::is_full(&self.group);
        let (reply, output) = oneshot::channel();
        let call = Call {
            command,
            reply,
            started: host::now(),
        };

        let admission = if has_no_room {
            Err(Error::Overloaded)
        } else {
            self.commands.lock().push(call)
        };
        if let Err(refusal) = admission {
            host::sleep(REFUSAL_DELAY.min(self.group.settings.request_timeout / 4)).await;
            return Err(refusal);
        }

        self.command_queued.notify_one();
        self.reply(output).await?
    }

    /// Waits until the state machine has applied every entry that was committed before this call.
    pub(crate) async fn read_barrier(&self) -> Result<()> {
        let (reply, passed) = oneshot::channel();
        drop(self.reads.send(reply).await);
        self.reply(passed).await
    }

    async fn reply<T>(&self, reply: oneshot::Receiver<T>) -> Result<T> {
        match reply.await {
            Ok(reply) => Ok(reply),
            Err(_) => Err(self.group.stopped().await),
        }
    }

    async fn serve_commands(&self) -> Result<()> {
        let mut token = random_id()?;
        let mut disputed = self.group.disputed.subscribe();
        let mut announced_count = 0;
        loop {
            // A new dispute or version must reach the log even if this replica has no callers.
            let is_required = tokio::select! {
                biased;
                nodes = disputed.wait_for(|nodes| nodes.len() > announced_count) => {
                    announced_count = nodes.map_err(Error::failed)?.len();
                    true
                }
                () = self.has_commands() => false,
                () = self.group.control.has_notices() => true,
                result = self.announcement_is_due() => result.map(|()| true)?,
            };
            self.group.leader_changed(NOBODY).await;

            let cost = &self.group.apply_cost;
            let calls = self.commands.lock().take_batch(host::now(), cost);
            let call_count = calls.len();
            self.replicate(&mut token, calls, is_required).await?;
            self.commands.lock().finish_batch(host::now(), cost);
            self.gather(call_count).await;
        }
    }

    /// Lets the `answered_count` callers of the last batch run, so that their next commands share one entry and fsync.
    /// Otherwise the first to return would start a batch alone, and the others would wait for it.
    async fn gather(&self, answered_count: usize) {
        let mut queued_count = self.commands.lock().len();
        let expected_count = queued_count + answered_count;

        for _ in 0..MAX_GATHER_TURNS {
            if expected_count <= 1 || queued_count >= expected_count {
                break;
            }
            tokio::task::yield_now().await;
            let before = std::mem::replace(&mut queued_count, self.commands.lock().len());
            if queued_count <= before {
                break;
            }
        }
    }

    async fn has_commands(&self) {
        while self.commands.lock().is_empty() {
            self.command_queued.notified().await;
        }
    }

    /// Waits until the group's record of this replica's versions is outdated.
    async fn announcement_is_due(&self) -> Result<()> {
        let id = self.group.settings.id;
        let is_due = |now: &Progress| now.membership.lacks_announcement(id, &now.report);
        loop {
            self.group.reconfigured(is_due).await;

            // After a restart, the announcement is usually in the rest of the log.
            self.read_barrier().await?;
            if is_due(&self.group.progress.borrow()) {
                return Ok(());
            }
        }
    }

    /// Returns the next proposal, as yet without its token and commands.
    async fn empty_proposal(&self) -> Proposal {
        // A dispute is found within a batch, before its digests and their version are published.
        let disputed = self.group.disputed.borrow().clone();
        let is_current = |now: &Progress| disputed.is_empty() || now.divergence.is_some();
        let progress = self.group.progressed(is_current).await;
        let disputed = progress.membership.with_announcement(
            self.group.settings.id,
            &progress.report,
            progress.applied,
            disputed,
        );

        Proposal {
            token: 0,
            base: progress.applied,
            report: progress.report,
            disputed,
            notices: self.group.control.take_notices(),
            commands: Vec::new(),
        }
    }

    /// Proposes `calls` and answers them. It gives up once all callers have, unless the proposal itself `is_required`.
    ///
    /// A retry omits the abandoned commands, but an earlier attempt may still arrive. All attempts therefore have the same
    /// base, so that at most one takes effect, and different tokens, so that the receipt shows which.
    async fn replicate(&self, token: &mut i64, calls: Vec<Call>, is_required: bool) -> Result<()> {
        let mut batch = Batch::new(self.empty_proposal().await, calls);
        loop {
            *token += 1;
            batch.begin_attempt(*token);
            let is_empty = batch.proposal.commands.is_empty() && batch.proposal.notices.is_empty();
            if is_empty && !is_required {
                return Ok(());
            }

            let encoded = codec::encode(&batch.proposal).map_err(Error::failed)?;
            let command = Command {
                reads: false,
                payloads: Seq::from([Payload::new(encoded.into_vec().into())]),
            };
            // Only reads are matched by number. The ledger deduplicates a write, and its receipt answers it.
            let leader = self.submit(0, command);

            let base = batch.proposal.base;
            let is_decided = |now: &Progress| now.receipt.index > base;
            tokio::select! {
                biased;
                _ = self.group.progressed(is_decided) => {}
                result = self.write_is_lost(leader) => result?,
            }

            let receipt = self.group.progress.borrow().receipt.clone();
            if receipt.index <= base {
                continue;
            }
            if batch.answer(&receipt) {
                return Ok(());
            }

            // An abandoned proposal, or one from before a restart, came first. No attempt so far can take effect.
            self.read_barrier().await?;
            batch.rebase(self.empty_proposal().await);
        }
    }

    async fn serve_reads(
        &self,
        mut queue: mpsc::Receiver<oneshot::Sender<()>>,
        answers: OutputReceiver<ReadIndex>,
    ) -> Result<()> {
        // A random start keeps an answer from before a restart from matching.
        let mut number = random_id()?;
        let mut replies = Vec::new();
        while queue.recv_many(&mut replies, MAX_QUEUED).await > 0 {
            number += 1;
            let answered = async {
                loop {
                    let (answered, index) = answers.receive().await;
                    if answered == number {
                        return index;
                    }
                }
            };
            let index = tokio::select! {
                biased;
                index = answered => index,
                never = self.repeat_read(number) => match never {},
            };

            self.group.progressed(|now| now.applied >= index).await;
            for reply in replies.drain(..) {
                let _ = reply.send(());
            }
        }
        Ok(())
    }

    /// Waits until a write that was submitted to `leader` would have been applied, had it not been lost.
    ///
    /// A timeout alone would send copies of a write that is merely slow. A read follows the write over the same FIFO
    /// links, so it takes as long as the links and the state machine need.
    async fn write_is_lost(&self, leader: i64) -> Result<()> {
        self.retry_is_due(leader).await;

        // The first read shows only that the leader has seen the write. In its window, that may wait behind one proposal
        // of each member, and each further read waits for at least one of those.
        let member_count = self.group.configuration.inspect(|now| now.members.len());
        for _ in 0..=member_count {
            let has_new_leader = self.group.leader.load() != leader;
            self.read_barrier().await?;

            // A new leader serves reads only after it has committed all entries that it inherited.
            if has_new_leader {
                break;
            }
        }
        Ok(())
    }

    /// Submits the read `number` to each new leader, and again after each election timeout.
    async fn repeat_read(&self, number: i64) -> Infallible {
        loop {
            let command = Command {
                reads: true,
                payloads: Seq::new(),
            };
            let leader = self.submit(number, command);
            self.retry_is_due(leader).await;
        }
    }

    async fn retry_is_due(&self, leader: i64) {
        let timeout = self.group.settings.election_timeout;
        let _ = host::timeout(timeout, self.group.leader_changed(leader)).await;
    }

    /// Hands a request to the server, which may lose it. Returns the known leader.
    fn submit(&self, number: i64, command: Command) -> i64 {
        let leader = self.group.leader.load();
        if leader != NOBODY {
            let client = self.group.settings.id;

            // A full queue is like a lost message: both callers repeat a request that has had no effect.
            let _ = self.server.try_send(Request {
                client,
                number,
                command,
            });
        }
        leader
    }
}
