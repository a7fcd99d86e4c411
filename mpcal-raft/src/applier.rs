//! The task that owns the user's state machine: it applies committed entries, and loads snapshots.
//!
//! Its input has passed the runtime's output commit, so `apply` never sees an entry that an aborted attempt or a crash
//! could take back. `interpreter` turns entries into commands, which a [`Backend`] executes in `memory` or on `disk`.
//! `snapshotter` writes snapshots meanwhile.

mod backend;
mod disk;
mod interpreter;
mod memory;
mod snapshotter;
mod updates;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use mpcal_runtime::host;
use mpcal_runtime::resource::OutputReceiver;
use mpcal_runtime::value::Seq;
use tokio::sync::Mutex;

pub(crate) use self::backend::Backend;
pub(crate) use self::disk::DiskBackend;
use self::interpreter::Interpreter;
pub(crate) use self::memory::MemoryBackend;
use self::snapshotter::Snapshotter;
use self::updates::Updates;
use crate::error::{DIVERGENCE_CAUSES, Error, Result};
use crate::group::{Group, Progress};
use crate::model::{Entry, Machine};
use crate::parts::applied_file::{AppliedWriter, EntryId};

pub(crate) struct Applier {
    group: Arc<Group>,
    core: Arc<Mutex<Core>>,
    /// The lock that keeps a snapshot from being loaded while another is written. It is taken before `core`.
    snapshot_lock: Mutex<()>,
}

/// The part of the applier that moves to the thread on which the state machine is called.
struct Core {
    group: Arc<Group>,
    backend: Box<dyn Backend>,
    interpreter: Interpreter,
    applied_writer: AppliedWriter,
    divergence: Option<Arc<str>>,
}

impl Applier {
    /// Opens the state machine at the group's snapshot, if it has one.
    pub(crate) async fn open(group: &Arc<Group>, backend: impl Backend) -> Result<Self> {
        let header = *group.snapshots.header.get_or_init(|| backend.header());
        group.metrics.diverged.set(0);
        let core = Core {
            group: group.clone(),
            backend: Box::new(backend),
            interpreter: Interpreter::new(header.version),
            applied_writer: AppliedWriter::default(),
            divergence: None,
        };
        let applier = Self {
            group: group.clone(),
            core: Arc::new(Mutex::new(core)),
            snapshot_lock: Mutex::new(()),
        };

        group
            .with_files(|files| {
                files.remove_temporary();
                Ok(())
            })
            .await?;

        let machine = group.machine.load();
        applier.with_core(move |core| core.load(&machine)).await?;
        Ok(applier)
    }

    /// Follows the model's machine until that fails. An update without a batch announces that the write-ahead log now
    /// names a downloaded snapshot. An earlier run has applied the entries up to `recovered`.
    pub(crate) async fn run(
        self,
        updates: OutputReceiver<Machine>,
        recovered: EntryId,
    ) -> Result<()> {
        tokio::select! {
            biased;
            result = self.follow(updates, recovered) => result,
            result = Snapshotter::new(&self).run() => result,
        }
    }

    async fn follow(&self, updates: OutputReceiver<Machine>, recovered: EntryId) -> Result<()> {
        let readers = self.core.lock().await.backend.readers();
        self.core.lock().await.check_agreement()?;

        let mut updates = Updates::new(&self.group, updates);
        loop {
            let machine = updates.next().await;
            if machine.batch.is_empty() {
                self.install(machine).await?;
            } else {
                readers.let_pass().await;
                self.apply(machine, recovered).await?;
            }
            if self.group.is_snapshot_due() {
                self.group.snapshots.wake();
            }
        }
    }

    /// Applies a batch on a thread that may block, because any batch may be slow.
    async fn apply(&self, machine: Machine, recovered: EntryId) -> Result<()> {
        self.with_core(move |core| {
            let Machine { index, batch, .. } = machine;
            let term = batch.at(batch.len() as i64).map_err(Error::bug)?.term;
            let last = EntryId { term, index };
            if last > recovered {
                core.group.record_applied(&mut core.applied_writer, last);
            }

            core.apply(&batch)?;
            core.check_agreement()?;
            core.publish();
            Ok(())
        })
        .await
    }

    /// Loads the downloaded snapshot for `machine`, and waits out any shortage of resources.
    async fn install(&self, machine: Machine) -> Result<()> {
        let _exclusive = self.snapshot_lock.lock().await;
        loop {
            let machine = machine.clone();
            let result = self.with_core(move |core| core.load(&machine)).await;
            self.group.report_snapshot(&result);

            if !matches!(result, Err(Error::Failed(_))) {
                result?;
                return self.core.lock().await.check_agreement();
            }
            host::sleep(self.group.settings.election_timeout).await;
        }
    }

    /// Applies `entries` for a group that is not running, whether or not other replicas agree with the results. Returns
    /// the index that the state has reached, which is beyond the entries if a store was ahead of the log.
    pub(crate) async fn replay(&self, entries: Seq<Entry>) -> Result<i64> {
        self.with_core(move |core| {
            core.apply(&entries)?;
            core.backend.skip_applied(&mut core.interpreter);
            core.interpreter.ledger.abandon_demotions();
            Ok(core.interpreter.index)
        })
        .await
    }

    /// Writes a snapshot of a group that is not running.
    pub(crate) async fn save(&self) -> Result<()> {
        self.with_core(|core| core.backend.save_now(&core.group, &core.interpreter))
            .await
    }

    async fn with_core<T: Send + 'static>(
        &self,
        call: impl FnOnce(&mut Core) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let mut core = self.core.clone().lock_owned().await;
        self.group.pool.run_call(move || call(&mut core)).await
    }
}

impl Core {
    fn apply(&mut self, entries: &Seq<Entry>) -> Result<()> {
        let start = self.interpreter.end;
        self.backend
            .apply(&self.group, &mut self.interpreter, entries)?;

        let tally = std::mem::take(&mut self.interpreter.tally);
        self.group
            .metrics
            .commands
            .increment(tally.command_count as u64);
        self.group
            .apply_cost
            .record(tally.command_count, tally.elapsed);
        self.group
            .snapshots
            .add_unsaved(self.interpreter.end - start);

        for (origin, difference) in tally.differences {
            self.dispute(origin, &difference);
        }
        Ok(())
    }

    fn load(&mut self, machine: &Machine) -> Result<()> {
        let snapshots = &self.group.snapshots;
        let (mut ledger, length) = self.backend.load(&self.group, machine.index)?;
        ledger.note_absent_founders(&self.group.snapshot_configuration()?);

        self.interpreter = Interpreter::resume(self.backend.header().version, ledger, machine);
        self.interpreter.audit.state_bytes = length;
        snapshots.file_bytes.store(length, Ordering::Relaxed);
        snapshots.unsaved_bytes.store(0, Ordering::Relaxed);
        snapshots
            .durable_index
            .fetch_max(machine.index, Ordering::Relaxed);
        snapshots.wake();

        self.publish();
        Ok(())
    }

    /// Fails if this replica's state can no longer be trusted.
    fn check_agreement(&self) -> Result<()> {
        let id = self.group.settings.id;
        let version = self.backend.header().version;
        let finding = if self.group.disputed.borrow().contains(&id) {
            format!("node {id} has computed other results than before its restart")
        } else if let Some(voters) = self.interpreter.ledger.outvoting(version, id) {
            format!("node {id} has computed other results than the voters {voters:?}")
        } else {
            return Ok(());
        };

        // Stop before the core is released, so that no snapshot preserves this state.
        self.group.metrics.diverged.set(1);
        let error = Error::Diverged(finding);
        self.group.stop(&error);
        Err(error)
    }

    /// Reports the first `difference` between this replica's digests and those of the node `origin`.
    fn dispute(&mut self, origin: i64, difference: &str) {
        if !self
            .group
            .disputed
            .send_if_modified(|nodes| nodes.insert(origin))
        {
            return;
        }

        let id = self.group.settings.id;
        let replicas = if origin == id {
            format!("two runs of node {id}")
        } else {
            format!("nodes {origin} and {id}")
        };
        self.report_divergence(&format!("{replicas} have computed {difference}"));
    }

    fn report_divergence(&mut self, finding: &str) {
        let message = format!("{finding}: {DIVERGENCE_CAUSES}");
        tracing::error!(group = self.group.name, "{message}");
        self.group.print_unless_logged(&message);
        self.group.metrics.diverged.set(1);
        self.divergence.get_or_insert(message.into());
    }

    fn publish(&self) {
        let Interpreter {
            ledger,
            audit,
            index,
            ..
        } = &self.interpreter;
        let receipt = ledger.receipts.get(&self.group.settings.id);

        self.group.metrics.applied_index.set(*index as f64);
        self.group.publish(Progress {
            applied: *index,
            receipt: receipt.cloned().unwrap_or_default(),
            membership: ledger.membership.clone(),
            key_numbers: ledger.key_numbers(),
            report: audit.report(),
            divergence: self.divergence.clone(),
        });
    }
}
