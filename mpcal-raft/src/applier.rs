//! The task that owns the user's state machine: it applies committed entries, and writes and loads snapshots.
//!
//! Its input has passed the runtime's output commit, so `apply` never sees an entry that an aborted attempt or a crash
//! could take back.

use std::io::{self, Write};
use std::panic::{catch_unwind, AssertUnwindSafe};
use std::sync::atomic::Ordering;
use std::sync::Arc;

use mpcal_runtime::resource::OutputReceiver;
use parking_lot::RwLock;

use crate::audit::Audit;
use crate::codec::{self, Encoded};
use crate::digest::Digest;
use crate::error::{Error, Result, DIVERGENCE_CAUSES};
use crate::group::{Group, Progress};
use crate::ledger::{Ledger, Proposal, Receipt};
use crate::model::{Entry, Machine};
use crate::state_machine::StateMachine;

/// The size of the largest state whose digest is computed on a tokio worker.
const MAX_INLINE_BYTES: u64 = 64 << 10;

/// The model's machine, and `true` if a snapshot is to follow its batch. A machine without a batch announces that the
/// write-ahead log now names the snapshot at its index.
pub(crate) type Update = (Machine, bool);

pub(crate) struct Applier<S> {
    group: Arc<Group>,
    pub state: Arc<RwLock<S>>,
    ledger: Ledger,
    audit: Audit,
    divergence: Option<Arc<str>>,
    /// The index of the last applied entry, and the offset at which it ends.
    index: i64,
    end: i64,
    command_count: metrics::Counter,
    applied_index: metrics::Gauge,
}

impl<S: StateMachine> Applier<S> {
    /// Recovers the state machine from the group's snapshot, if it has one.
    pub(crate) async fn open(group: &Arc<Group>) -> Result<Self> {
        // Otherwise, a type that cannot read its own snapshots would fail only after the log has been compacted.
        codec::encode_checked(&S::default())
            .map_err(|reason| Error::Invalid(format!("the serialized state {reason}")))?;

        let labels = group.labels();
        let mut applier = Self {
            group: group.clone(),
            state: Arc::default(),
            ledger: Ledger::default(),
            audit: Audit::new(S::VERSION, 0),
            divergence: None,
            index: 0,
            end: 0,
            command_count: metrics::counter!("mpcal_raft_commands_total", &labels),
            applied_index: metrics::gauge!("mpcal_raft_applied_index", &labels),
        };

        applier.restore(&group.machine.load()).await?;
        applier.publish();
        Ok(applier)
    }

    /// Handles `updates` until one fails.
    pub(crate) async fn run(mut self, updates: OutputReceiver<Update>) -> Result<()> {
        self.check_agreement()?;
        loop {
            let (machine, saves) = updates.receive().await;
            if machine.batch.is_empty() {
                self.restore(&machine).await?;
                self.check_agreement()?;
                self.group
                    .with_files(move |files| files.remove_before(machine.index))
                    .await?;
                continue;
            }

            let mut batch = machine.batch;
            while let Some(entry) = batch.pop_front() {
                let start = self.end;
                self.apply(&entry)?;
                if self.audit.is_state_due(start, self.end) {
                    self.digest_state().await?;
                }
            }
            self.check_agreement()?;
            self.publish();

            if saves {
                self.save().await?;
            }
            tokio::task::coop::consume_budget().await;
        }
    }

    /// Applies the next entry.
    pub(crate) fn apply(&mut self, entry: &Entry) -> Result<()> {
        self.index += 1;
        self.end = entry.end;

        for configuration in entry.change.iter() {
            self.ledger.reconfigure(configuration);
        }
        for payload in entry.request.command.payloads.iter() {
            let proposal =
                codec::decode_own(payload).map_err(|reason| self.incompatible(&reason))?;
            if self.ledger.admits(entry.origin, &proposal) {
                self.compare(entry.origin, &proposal);
                self.ledger.record_disputes(entry.origin, &proposal);
                let receipt = self.apply_proposal(&proposal)?;
                self.ledger.receipts.insert(entry.origin, Arc::new(receipt));
            }
        }
        Ok(())
    }

    fn apply_proposal(&mut self, proposal: &Proposal) -> Result<Receipt> {
        let mut state = self.state.write();
        let mut digest = Digest::default();
        let mut outputs = Vec::with_capacity(proposal.commands.len());

        for (key, command) in &proposal.commands {
            if let Some(output) = key.and_then(|key| self.ledger.output_for(key)) {
                outputs.push(output.clone());
                continue;
            }

            // Stop while the lock is held, so that no reader sees a half-applied command.
            let output = self
                .apply_command(&mut state, command, &mut digest)
                .inspect_err(|error| self.group.stop(error))?;
            if let Some(key) = key {
                self.ledger.remember(*key, output.clone());
            }
            outputs.push(output);
        }

        self.audit.record_outputs(self.index, &digest);
        self.command_count.increment(outputs.len() as u64);
        Ok(Receipt {
            token: proposal.token,
            index: self.index,
            outputs,
        })
    }

    fn apply_command(&self, state: &mut S, command: &[u8], digest: &mut Digest) -> Result<Encoded> {
        let command = codec::decode(command).map_err(|reason| self.incompatible(&reason))?;

        let output = catch_unwind(AssertUnwindSafe(|| state.apply(command))).map_err(|panic| {
            let formatted = panic.downcast_ref::<String>().map(String::as_str);
            let message = formatted.or(panic.downcast_ref::<&str>().copied());
            Error::Panicked {
                index: self.index.cast_unsigned(),
                message: message.unwrap_or("no message").to_owned(),
            }
        })?;

        digest.append(Digest::for_audit(&output, S::ORDERED_DIGESTS));
        Ok(codec::encode_output(&output))
    }

    fn incompatible(&self, reason: &str) -> Error {
        Error::Incompatible(format!("a command in log entry {} {reason}", self.index))
    }

    /// Fails if this replica's state can no longer be trusted.
    fn check_agreement(&self) -> Result<()> {
        let id = self.group.settings.id;
        let finding = if self.group.disputed.borrow().contains(&id) {
            format!("node {id} has computed other results than before its restart")
        } else if let Some(voters) = self.ledger.outvoting(S::VERSION, id) {
            format!("node {id} has computed other results than the voters {voters:?}")
        } else {
            return Ok(());
        };

        metrics::gauge!("mpcal_raft_diverged", &self.group.labels()).set(1);
        Err(Error::Diverged(finding))
    }

    /// Reports the first difference between this replica's digests and those of the node `origin`.
    fn compare(&mut self, origin: i64, proposal: &Proposal) {
        let Some(difference) = self.audit.difference(&proposal.report) else {
            return;
        };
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
        let message = format!("{replicas} have computed {difference}: {DIVERGENCE_CAUSES}");
        tracing::error!(group = self.group.name, "{message}");
        if !tracing::dispatcher::has_been_set() {
            let _ = writeln!(io::stderr(), "group `{}`: {message}", self.group.name);
        }
        metrics::gauge!("mpcal_raft_diverged", &self.group.labels()).set(1);
        self.divergence.get_or_insert(message.into());
    }

    async fn digest_state(&mut self) -> Result<()> {
        let state = self.state.clone();
        let job = move || Ok(Digest::for_audit(&*state.read(), S::ORDERED_DIGESTS));

        let digest = if self.audit.state_bytes <= MAX_INLINE_BYTES {
            job()?
        } else {
            self.group.pool.run(job).await?
        };
        self.audit.record_state(self.index, &digest);
        Ok(())
    }

    /// Writes a snapshot, which lets the model compact its log.
    pub(crate) async fn save(&mut self) -> Result<()> {
        let index = self.index;
        let state = self.state.clone();
        let ledger = std::mem::take(&mut self.ledger);
        let saving = self
            .group
            .with_files(move |files| Ok((files.save(index, &ledger, &*state.read())?, ledger)));
        let (length, ledger) = saving.await?;

        self.ledger = ledger;
        self.group.snapshot_bytes.store(length, Ordering::Relaxed);
        self.group.saved_index.store(index);
        metrics::counter!("mpcal_raft_snapshots_total", &self.group.labels()).increment(1);
        Ok(())
    }

    /// Loads the snapshot for `machine`, unless the state has already reached it.
    async fn restore(&mut self, machine: &Machine) -> Result<()> {
        let index = machine.index;
        if index <= self.index {
            return Ok(());
        }
        let (ledger, state, length) = self
            .group
            .with_files(move |files| files.load(index))
            .await?;

        *self.state.write() = state;
        self.ledger = ledger;
        self.audit = Audit::new(S::VERSION, length);
        self.index = index;
        self.end = machine.end;
        self.group.snapshot_bytes.store(length, Ordering::Relaxed);
        self.publish();
        Ok(())
    }

    fn publish(&self) {
        let receipt = self.ledger.receipts.get(&self.group.settings.id);
        self.applied_index.set(self.index as f64);
        self.group.progress.send_replace(Progress {
            applied: self.index,
            receipt: receipt.cloned().unwrap_or_default(),
            membership: self.ledger.membership.clone(),
            report: self.audit.report(),
            divergence: self.divergence.clone(),
        });
    }
}
