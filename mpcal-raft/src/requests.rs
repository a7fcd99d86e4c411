//! The tasks that batch a replica's commands and reads, and repeat each batch until it is answered.
//!
//! One batch of each kind is in flight, and the calls that arrive meanwhile form the next.

use std::future::Future;
use std::sync::Arc;

use mpcal_runtime::host;
use mpcal_runtime::resource::{InputSender, OutputReceiver};
use mpcal_runtime::value::Seq;
use tokio::sync::{mpsc, oneshot};

use crate::codec::{self, Encoded};
use crate::error::{Error, Result};
use crate::group::{Group, Progress};
use crate::ledger::{KeyedCommand, Proposal, Receipt};
use crate::model::{Command, Payload, Request, NOBODY};
use crate::storage::random_id;

/// The number of calls of one kind that can be queued. Further callers wait.
const MAX_QUEUED: usize = 4096;
/// The size at which a proposal takes no further command.
const MAX_PROPOSAL_BYTES: usize = 256 << 10;

type QueuedCommand = (KeyedCommand, oneshot::Sender<Encoded>);
/// The number of a read request, and its read index.
pub(crate) type ReadIndex = (i64, i64);

/// The callers' ends of a replica's queues.
#[derive(Clone)]
pub(crate) struct Requests {
    group: Arc<Group>,
    server: InputSender<Request>,
    commands: mpsc::Sender<QueuedCommand>,
    reads: mpsc::Sender<oneshot::Sender<()>>,
}

impl Requests {
    /// Returns the queues, and the task that passes them on to the model's `server`.
    pub(crate) fn start(
        group: &Arc<Group>,
        server: InputSender<Request>,
        answers: OutputReceiver<ReadIndex>,
    ) -> (Self, impl Future<Output = Result<()>>) {
        let (commands, queued_commands) = mpsc::channel(MAX_QUEUED);
        let (reads, queued_reads) = mpsc::channel(MAX_QUEUED);
        let requests = Self {
            group: group.clone(),
            server,
            commands,
            reads,
        };

        let own = requests.clone();
        let task = async move {
            tokio::select! {
                biased;
                result = own.serve_commands(queued_commands) => result,
                result = own.serve_reads(queued_reads, answers) => result,
            }
        };
        (requests, task)
    }

    /// Replicates `command`, and returns its output.
    pub(crate) async fn propose(&self, command: KeyedCommand) -> Result<Encoded> {
        let (reply, output) = oneshot::channel();
        drop(self.commands.send((command, reply)).await);
        self.reply(output).await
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

    async fn serve_commands(&self, mut queue: mpsc::Receiver<QueuedCommand>) -> Result<()> {
        let mut token = random_id()?;
        let mut disputed = self.group.disputed.subscribe();
        let mut announced_count = 0;
        loop {
            // A new dispute must reach the log even if this replica has no callers.
            let first = tokio::select! {
                biased;
                nodes = disputed.wait_for(|nodes| nodes.len() > announced_count) => {
                    announced_count = nodes.map_err(Error::failed)?.len();
                    None
                }
                Some(first) = queue.recv() => Some(first),
            };
            let has_dispute = first.is_none();

            self.group.leader_changed(NOBODY).await;
            let (commands, replies) = take_batch(first, &mut queue);
            if commands.is_empty() && !has_dispute {
                continue;
            }

            token += 1;
            let receipt = self.replicate(token, commands).await?;
            for (reply, output) in replies.into_iter().zip(&receipt.outputs) {
                let _ = reply.send(output.clone());
            }
        }
    }

    async fn replicate(&self, token: i64, mut commands: Vec<KeyedCommand>) -> Result<Arc<Receipt>> {
        loop {
            // A dispute is found within a batch, before its digests and their version are published.
            let disputed = self.group.disputed.borrow().clone();
            let is_current = |now: &Progress| disputed.is_empty() || now.divergence.is_some();
            let progress = self.group.progressed(is_current).await;

            let base = progress.applied;
            let proposal = Proposal {
                token,
                base,
                report: progress.report,
                disputed,
                commands,
            };
            let encoded = codec::encode(&proposal).map_err(Error::failed)?;
            let command = Command {
                reads: false,
                payloads: Seq::from([Payload::new(encoded.into_vec().into())]),
            };

            let decided = self.group.progressed(|now| now.receipt.index > base);
            let receipt = self.submit_until(0, command, decided).await?.receipt;
            if receipt.token == token {
                return Ok(receipt);
            }

            // A proposal from before this node's restart came first, so no copy of this one can take effect.
            commands = proposal.commands;
            self.read_barrier().await?;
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
            let command = Command {
                reads: true,
                payloads: Seq::new(),
            };
            let index = self.submit_until(number, command, answered).await?;

            self.group.progressed(|now| now.applied >= index).await;
            for reply in replies.drain(..) {
                let _ = reply.send(());
            }
        }
        Ok(())
    }

    /// Waits until a request that was submitted to `leader` has probably been lost.
    async fn retry_is_due(&self, leader: i64, is_read: bool) -> Result<()> {
        let timeout = self.group.settings.election_timeout;
        let _ = host::timeout(timeout, self.group.leader_changed(leader)).await;

        // Each copy of a write takes room in the log, so a replica that merely lags catches up first.
        if !is_read {
            self.read_barrier().await?;
        }
        Ok(())
    }

    /// Submits a request to each new leader, and again after each election timeout, until `outcome` completes.
    async fn submit_until<T>(
        &self,
        number: i64,
        command: Command,
        outcome: impl Future<Output = T>,
    ) -> Result<T> {
        let settings = &self.group.settings;
        let request = Request {
            client: settings.id,
            number,
            command,
        };
        let mut outcome = std::pin::pin!(outcome);

        loop {
            let leader = self.group.leader.load();
            if leader != NOBODY {
                let _ = self.server.try_send(request.clone());
            }
            tokio::select! {
                biased;
                outcome = &mut outcome => return Ok(outcome),
                result = self.retry_is_due(leader, request.command.reads) => result?,
            }
        }
    }
}

/// Takes the commands of one proposal, and drops those whose callers have given up.
fn take_batch(
    first: Option<QueuedCommand>,
    queue: &mut mpsc::Receiver<QueuedCommand>,
) -> (Vec<KeyedCommand>, Vec<oneshot::Sender<Encoded>>) {
    let mut commands = Vec::new();
    let mut replies = Vec::new();
    let mut size = 0;

    let queued = first
        .into_iter()
        .chain(std::iter::from_fn(|| queue.try_recv().ok()));
    for ((key, command), reply) in queued.filter(|(_, reply)| !reply.is_closed()) {
        size += command.len();
        commands.push((key, command));
        replies.push(reply);
        if size >= MAX_PROPOSAL_BYTES {
            break;
        }
    }
    (commands, replies)
}
