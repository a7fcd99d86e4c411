//! The resource of the mapping macro in `ReplicatedLog.tla`.
//!
//! A critical section touches only its node's write-ahead log: an append goes to a transactional outbox, and a read
//! advances a durable position. Once those changes are on disk, the [`relay`] passes them to a Raft group, whose state
//! machine is the [`backlog`]. Its [`agreement`] keeps the replicas from applying an [`entry`] differently.

mod agreement;
mod backlog;
mod entry;
mod lag;
mod relay;
mod replacement;
mod seed;

use std::marker::PhantomData;
use std::sync::{Arc, Weak};

use mpcal_runtime::deploy::{BoxError, LibraryResource, ResourceContext};
use mpcal_runtime::host;
use mpcal_runtime::resource::{Durable, DurableLog, Input, Output, input, output};
use mpcal_runtime::value::{Data, Value};
use mpcal_runtime::{Abort, Durability, Error, MappingMacro, Section, StepResult};
use parking_lot::Mutex;
use tokio::sync::watch;

use self::backlog::Cursor;
use self::entry::EntryTypes;
use self::lag::{Counts, LagMonitor};
use self::relay::{Acknowledgement, Relay};
use self::replacement::ReplacementNotes;
pub use self::seed::LogSeed;
use crate::{Config, Problem, ProblemKind, codec};

/// The capacity of each queue between the critical sections and the relay.
const QUEUE_CAPACITY: usize = 1024;

/// The default number of entries that the group retains for a replica that lags.
const RETAINED_ENTRIES: usize = 1_000_000;

/// The directory of the snapshots of the only group, within that of the replica.
const SNAPSHOTS: &str = "snapshots/default";

/// The resource that a generated node opens for the mapping macro `ReplicatedLog`. It reads `R` and appends `W`.
///
/// A model imports the macro with `import ReplicatedLog from mpcal_raft::ReplicatedLog;`, and the program never names
/// this type. The processes that map one variable form a Raft group on their nodes' ports.
pub struct ReplicatedLog<R, W> {
    appended_count: Durable<i64>,
    read_count: Durable<i64>,
    /// The latest appends, including all that are not known to be committed.
    outbox: DurableLog<Value>,
    appends: Output<Value>,
    reads: Output<i64>,
    /// The committed entries, each with `false` if the group has discarded it.
    entries: Input<(bool, Value)>,
    acknowledged: watch::Receiver<Acknowledgement>,
    types: PhantomData<fn(W) -> R>,
}

impl<R: Data, W: Data> LibraryResource for ReplicatedLog<R, W> {
    fn open(context: &ResourceContext<'_>) -> Result<Self, BoxError> {
        let (config, members) = group(context)?;

        let wal = context.wal()?;
        let name = format!("{}[{}]", context.name(), context.id());
        let appended_count = Durable::new(&wal, &format!("{name}.appended"), 0)?;
        let read_count = Durable::new(&wal, &format!("{name}.read"), 0)?;
        let outbox = DurableLog::new(&wal, &format!("{name}.outbox"))?;

        let counts = (appended_count.clone(), read_count.clone());
        let cursor = move || Cursor {
            appended: counts.0.load(),
            read: counts.1.load(),
        };

        let (appends, flushed_appends) = output(QUEUE_CAPACITY);
        let (reads, flushed_reads) = output(QUEUE_CAPACITY);
        let (deliveries, entries) = input(QUEUE_CAPACITY);
        let (acknowledge, acknowledged) = watch::channel(Acknowledgement::default());

        // Acknowledgements start at 0 after a restart, but only committed entries have left the outbox.
        let recovered = appended_count.load() - outbox.load().len() as i64;
        let counts = {
            let cursor = cursor.clone();
            let acknowledged = acknowledged.clone();
            let is_reading = context.log_reader().is_reading();
            Arc::new(move || {
                let Cursor { appended, read } = cursor();
                let Acknowledgement { committed, end, .. } = *acknowledged.borrow();
                Counts {
                    appended,
                    committed: committed.max(recovered),
                    readable: if is_reading { end } else { 0 },
                    read,
                }
            })
        };

        let obstacle = Arc::new(Mutex::new(None::<String>));
        let weak_counts = Arc::downgrade(&counts);
        context.report_problems(inspector(name.clone(), obstacle.clone(), weak_counts));

        let relay = Relay {
            reader: context.log_reader(),
            types: EntryTypes::of::<R, W>(),
            obstacle,
            notes: ReplacementNotes::open(&wal, &name)?,
            may_follow_loss: context.may_follow_loss(),
            name,
            id: context.id().to_string(),
            members,
            capacity: context.settings().capacity.unwrap_or(RETAINED_ENTRIES),
            recovered: cursor(),
            flushed_appends,
            flushed_reads,
            deliveries,
            acknowledge,
            offer_to_backups: context.include_in_backups(context.directory().join(SNAPSHOTS)),
        };
        context.spawn(relay.run(config, outbox.load()));

        // The model commits every append, even if its writer has terminated.
        let log = context.name();
        context.delay_exit(move || {
            let Counts {
                appended,
                committed,
                ..
            } = counts();
            let count = appended - committed;
            (count > 0).then(|| format!("appends to `{log}` that may be uncommitted ({count})"))
        });

        // The peers may need this node's vote to read as far as it has.
        let progress = acknowledged.clone();
        context.drain(move || {
            let target = cursor();
            let mut progress = progress.clone();
            async move {
                let _ = progress
                    .wait_for(|now| {
                        now.committed >= target.appended && now.read_by_all >= target.read
                    })
                    .await;
            }
        });

        Ok(Self {
            appended_count,
            read_count,
            outbox,
            appends,
            reads,
            entries,
            acknowledged,
            types: PhantomData,
        })
    }
}

/// Returns the function that finds the problems of the replica `name`. A node's handles keep it after the node has ended,
/// so it must not own the `counts`, which keep the write-ahead log open.
fn inspector(
    name: String,
    obstacle: Arc<Mutex<Option<String>>>,
    counts: Weak<impl Fn() -> Counts + Send + Sync>,
) -> impl Fn() -> Vec<Problem> + Send {
    let monitor = Mutex::new(LagMonitor::default());
    move || {
        let counts = counts.upgrade().map(|counts| counts());
        let lag = counts.and_then(|counts| monitor.lock().inspect(&name, counts, host::now()));

        // An obstacle explains any lag.
        let failure = |message| Problem::new(ProblemKind::FailedReplica, &name, message);
        Vec::from_iter(obstacle.lock().clone().map(failure).or(lag))
    }
}

/// Returns the configuration of the process's Raft node, and the ids of all replicas.
fn group(context: &ResourceContext<'_>) -> Result<(Config, Arc<[String]>), BoxError> {
    let members = context.members()?;
    for (at, (id, address)) in members.iter().enumerate() {
        if let Some((other, _)) = members[..at].iter().find(|(_, known)| known == address) {
            return Err(
                format!("the replicas {other} and {id} share a node: give each its own").into(),
            );
        }
    }

    let rank = members.partition_point(|(id, _)| id <= context.id());
    let founders = (1..).zip(members.iter().map(|(_, address)| address));
    let mut config = Config::member(rank as u64, context.directory(), founders)
        .channel(&context.port()?, &context.name());
    config.mailboxes = context.mailbox_config();
    if let Some(timeout) = context.settings().timeout {
        config = config.election_timeout(timeout);
    }

    Ok((
        config,
        members.iter().map(|(id, _)| id.to_string()).collect(),
    ))
}

impl<R, W> ReplicatedLog<R, W> {
    /// Adds `entry`, if any, to the outbox, and removes the entries that the group has committed.
    fn update_outbox(&mut self, section: &mut Section, entry: Option<Value>) -> StepResult<()> {
        let appended = self.appended_count.read(section, &())?;
        let mut outbox = self.outbox.read(section, &())?;

        // An outdated acknowledgement only keeps more entries, so it need not be part of the transaction.
        let pending = appended - self.acknowledged.borrow().committed;
        let is_changed = entry.is_some() || outbox.len() as i64 > pending;
        while outbox.len() as i64 > pending.max(0) {
            outbox.pop_front();
        }

        if let Some(entry) = entry {
            outbox.push(entry);
            self.appended_count.write(section, &(), appended + 1)?;
        }
        if is_changed {
            self.outbox.write(section, &(), outbox)?;
        }
        Ok(())
    }
}

impl<R: Data, W: Data> MappingMacro for ReplicatedLog<R, W> {
    type Index = ();
    type Read = R;
    type Write = W;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<R> {
        let (is_retained, entry) = self.entries.read(section, &())?;
        let position = self.read_count.read(section, &())? + 1;
        if !is_retained {
            return Err(failure(format!(
                "this replica has fallen too far behind, and the replicated log has discarded its entry {position}: \
                 replace the replica with `mpcal_raft::LogSeed`"
            )));
        }

        self.read_count.write(section, &(), position)?;
        self.reads.write(section, &(), position)?;
        self.update_outbox(section, None)?;

        R::from_value(&entry).map_err(|error| {
            failure(format!("entry {position} of the replicated log does not fit this version of the model: {error}"))
        })
    }

    fn write(&mut self, section: &mut Section, (): &(), entry: W) -> StepResult<()> {
        // In the outbox, an entry that cannot be replicated would stop the node after every restart.
        let entry = entry.to_value();
        let bytes = codec::encode(&entry).map_err(|error| failure(error.to_string()))?;
        codec::decode::<Value>(&bytes).map_err(|reason| failure(format!("the entry {reason}")))?;

        self.appends.write(section, &(), entry.clone())?;
        self.update_outbox(section, Some(entry))
    }

    fn class(&self) -> Durability {
        Durability::Durable
    }
}

fn failure(message: String) -> Abort {
    Error::Resource(message).into()
}
