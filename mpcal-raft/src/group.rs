//! The state that the tasks and handles of one replica share. It does not depend on the user's types.

mod identity;
mod screening;
mod snapshotting;

use std::collections::BTreeSet;
use std::future::Future;
use std::io::{self, Write};
use std::ops::Range;
use std::sync::Arc;

use mpcal_runtime::host;
use mpcal_runtime::resource::Shared;
use mpcal_runtime::value::Str;
use mpcal_runtime::wal::Wal;
use tokio::sync::Notify;

use crate::admission::ApplyCost;
use crate::audit::Report;
use crate::config::Settings;
use crate::control::Control;
use crate::error::{Error, Result};
use crate::ledger::{Membership, Receipt};
use crate::measure::GroupMetrics;
use crate::model::{self, Configuration, Constants, Machine, NOBODY};
use crate::parts::followers::Followers;
use crate::parts::founding::AwaitedFounders;
use crate::parts::inspection::Responders;
use crate::parts::{retry, signal};
use crate::pool::BlockingPool;
use crate::snapshots::{SnapshotFiles, SnapshotState};
use crate::storage::{self, Storage};

/// The progress of the user's state machine.
#[derive(Clone, Default)]
pub(crate) struct Progress {
    pub applied: i64,
    /// The result of this node's last proposal.
    pub receipt: Arc<Receipt>,
    pub membership: Arc<Membership>,
    /// The numbers of the idempotency keys that the group remembers.
    pub key_numbers: Range<u64>,
    pub report: Report,
    pub divergence: Option<Arc<str>>,
}

/// One node's part of a Raft group.
pub(crate) struct Group {
    pub name: String,
    pub settings: Arc<Settings>,
    pub constants: Arc<Constants>,
    pub storage: Storage,
    // The model's volatile variables of the same names.
    pub leader: Shared<i64>,
    pub configuration: Shared<Configuration>,
    pub settled: Shared<Configuration>,
    pub machine: Shared<Machine>,
    pub snapshots: SnapshotState,
    pub followers: Followers,
    pub responders: Responders,
    pub awaited_founders: AwaitedFounders,
    pub metrics: GroupMetrics,
    pub apply_cost: ApplyCost,
    pub control: Control,
    pub progress: signal::Sender<Progress>,
    /// The signal that a task has begun to wait for `progress`.
    pub progress_awaited: Notify,
    membership_changed: Notify,
    /// The nodes whose digests have differed from this replica's since its start.
    pub disputed: signal::Sender<BTreeSet<i64>>,
    pub pool: BlockingPool,
    pub wal: Wal,
    stop_reason: signal::Sender<Option<Error>>,
}

impl Group {
    /// Opens the group's variables, and checks that they belong to this node.
    pub(crate) async fn open(
        name: &str,
        settings: &Arc<Settings>,
        wal: &Wal,
        pool: &BlockingPool,
    ) -> Result<Arc<Self>> {
        let constants = Arc::new(model::constants(settings.snapshot_bytes));
        let storage = Storage::open(wal, name, &constants)?;
        let snapshot = storage.snapshot.load();
        let group = Self {
            name: name.to_owned(),
            settings: settings.clone(),
            leader: Shared::new(NOBODY),
            configuration: Shared::new(storage.configuration(&constants)?),
            settled: Shared::new(snapshot.configuration),
            machine: Shared::new(snapshot.machine),
            snapshots: SnapshotState::default(),
            followers: Followers::default(),
            responders: Responders::default(),
            awaited_founders: AwaitedFounders::default(),
            metrics: GroupMetrics::register(name, settings.id),
            apply_cost: ApplyCost::default(),
            control: Control::new(),
            progress: signal::Sender::default(),
            progress_awaited: Notify::new(),
            membership_changed: Notify::new(),
            disputed: signal::Sender::default(),
            pool: pool.scoped(),
            wal: wal.clone(),
            stop_reason: signal::Sender::default(),
            constants,
            storage,
        };

        let directory = settings.directory.display();
        let owner = group.storage.identity.load().server;
        if ![NOBODY, settings.id].contains(&owner) {
            return Err(Error::Invalid(format!(
                "{directory} holds the data of node {owner}, not of node {}",
                settings.id
            )));
        }
        if owner == NOBODY && group.storage.was_erased.load() {
            let settings = settings.clone();
            let name = name.to_owned();
            group
                .with_files(move |_| storage::remove_files(&settings, &name))
                .await?;
        }
        if owner == NOBODY
            && !group
                .with_files(|files| Ok(files.indices()))
                .await?
                .is_empty()
        {
            return Err(Error::DataLoss(format!(
                "{directory} has a snapshot of the group `{name}`, but not its log"
            )));
        }
        Ok(Arc::new(group))
    }

    /// Runs a blocking `job` on the group's snapshots.
    pub(crate) async fn with_files<T: Send + 'static>(
        &self,
        job: impl FnOnce(&SnapshotFiles) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let files = self.files();

        // The job outlives a dropped node, and the log keeps the directory locked until then.
        let wal = self.wal.clone();
        self.pool
            .run(move || {
                let _lock = wal;
                job(&files)
            })
            .await
    }

    /// Logs a warning that the operator has to act on.
    pub(crate) fn warn(&self, message: &str) {
        tracing::warn!(group = self.name, "{message}");
        self.print_unless_logged(message);
    }

    /// Prints `message` to standard error if no `tracing` subscriber is installed.
    pub(crate) fn print_unless_logged(&self, message: &str) {
        if !tracing::dispatcher::has_been_set() {
            // Standard error may be closed, which must not cause a panic.
            let _ = writeln!(io::stderr(), "group `{}`: {message}", self.name);
        }
    }

    /// Stops the replica. Only the first reason is kept.
    pub(crate) fn stop(&self, reason: &Error) {
        let is_first = self.stop_reason.send_if_modified(|stored| {
            let is_first = stored.is_none();
            stored.get_or_insert_with(|| reason.clone());
            is_first
        });
        if is_first && self.failure().is_some() {
            tracing::error!(group = self.name, "the replica has stopped: {reason}");
        }
    }

    /// Returns the error with which the replica has stopped, or `None` if it runs or was stopped on purpose.
    pub(crate) fn failure(&self) -> Option<Error> {
        let reason = self.check_running().err();
        reason.filter(|it| !matches!(it, Error::ShutDown | Error::Stopped | Error::Removed))
    }

    pub(crate) fn check_running(&self) -> Result<()> {
        self.stop_reason.borrow().clone().map_or(Ok(()), Err)
    }

    pub(crate) async fn stopped(&self) -> Error {
        let reason = self.stop_reason.subscribe().wait_for(Option::is_some).await;
        reason.ok().flatten().expect("the group keeps the sender")
    }

    /// Runs `work` until it ends or the replica stops.
    pub(crate) async fn while_running<T>(
        &self,
        work: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        tokio::select! {
            biased;
            reason = self.stopped() => Err(reason),
            result = work => result,
        }
    }

    /// Runs a user's `call` within the request timeout.
    pub(crate) async fn call<T>(&self, call: impl Future<Output = Result<T>>) -> Result<T> {
        let result = host::timeout(self.settings.request_timeout, self.while_running(call)).await;
        result.unwrap_or(Err(Error::TimedOut))
    }

    /// Waits until the state machine's progress satisfies `condition`.
    pub(crate) async fn progressed(&self, condition: impl FnMut(&Progress) -> bool) -> Progress {
        let mut progress = self.progress.subscribe();
        self.progress_awaited.notify_waiters();
        progress
            .wait_for(condition)
            .await
            .expect("the group keeps the sender")
    }

    /// Like [`progressed`](Self::progressed), for a condition on the membership and this replica's announcement. Ordinary
    /// entries do not wake the caller.
    pub(crate) async fn reconfigured(&self, condition: impl Fn(&Progress) -> bool) -> Progress {
        loop {
            let changed = self.membership_changed.notified();
            let progress = self.progress.borrow().clone();
            if condition(&progress) {
                return progress;
            }
            changed.await;
        }
    }

    pub(crate) fn publish(&self, progress: Progress) {
        let membership = progress.membership.clone();
        let announcement = progress.report.announcement();
        let previous = self.progress.send_replace(progress);

        if !Arc::ptr_eq(&membership, &previous.membership)
            || announcement != previous.report.announcement()
        {
            self.membership_changed.notify_waiters();
        }
    }

    /// Waits until the known leader is not `known`.
    pub(crate) async fn leader_changed(&self, known: i64) {
        retry::wait_for_leader(&self.leader, |now| now != known).await;
    }

    /// Waits until `operation` is to be attempted again, after an attempt under `leader` and the configuration `base`.
    pub(crate) async fn pause_after(&self, operation: &Str, leader: i64, base: i64) {
        let settings = &self.settings;
        let interval = retry::interval(
            operation,
            settings.election_timeout,
            settings.request_timeout,
        );
        let reconfigured = self.progressed(|now| now.membership.index != base);
        retry::pause(interval, &self.leader, leader, reconfigured).await;
    }
}
