//! The delivery of committed entries to a process, within the limits that the [`Agreement`] sets.

use std::future::pending;
use std::time::Duration;

use mpcal_runtime::deploy::wiring::DerivedState;
use mpcal_runtime::host;
use mpcal_runtime::value::Value;
use tokio::sync::watch;

use super::{Relay, Result};
use crate::codec::Encoded;
use crate::replicated_log::agreement::{Agreement, Digest, Notice, Profile};
use crate::replicated_log::backlog::{Backlog, Cursor, Report};
use crate::replicated_log::entry::Entry;
use crate::{Error, Replica};

/// The pause before a notice is proposed again, or an entry is converted again.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The least time between two audits.
const AUDIT_INTERVAL: Duration = Duration::from_secs(5);

/// The ratio of the time between two audits to the time that a digest takes.
const AUDIT_SPACING: u32 = 100;

/// The next thing that a reader does.
enum Turn {
    /// The reader gets the entry, which is `None` if the log has discarded it.
    Deliver(Option<Encoded>),
    TakeDigest,
    /// The reader waits, for this reason.
    Wait(String),
    /// The node stops, for this reason.
    Fail(String),
}

impl Relay {
    pub(super) fn profile(&self) -> Profile {
        Profile {
            code: self.reader.code(),
            is_reading: self.reader.is_reading(),
            position: self.recovered.read,
            state_kind: self.reader.derived_state().map(|state| state.kind),
        }
    }

    /// Proposes a notice about the replica `id`. Returns `false` if a replica of release 0.1.5 prevents that.
    pub(super) async fn notify(
        &self,
        replica: &Replica<Backlog>,
        id: &str,
        notice: Notice,
    ) -> Result<bool> {
        let report = Report {
            notice: Some(notice),
            ..self.empty_report(id, Cursor::default())
        };
        let propose = || async {
            match replica.propose(report.clone()).await {
                Err(Error::UpgradePending(_)) => Ok(false),
                outcome => outcome.map(|_| true),
            }
        };
        self.retry(propose).await
    }

    /// Announces this replica's start, like [`notify`](Self::notify).
    pub(super) async fn announce(
        &self,
        replica: &Replica<Backlog>,
        profile: Profile,
    ) -> Result<bool> {
        let earlier_count =
            replica.read_stale(|backlog| backlog.agreement.start_count(&self.id))?;
        let notice = Notice::Start(earlier_count, profile, self.types.write_schema());
        self.notify(replica, &self.id, notice).await
    }

    /// Repeats the announcement while the group lacks it. A proposal of the previous run may have preceded it.
    pub(super) async fn keep_announced(
        &self,
        replica: &Replica<Backlog>,
        profile: Profile,
    ) -> Result {
        loop {
            let is_missing = |backlog: &Backlog| {
                (backlog.agreement.profile(&self.id) != Some(profile)).then_some(())
            };
            replica.wait_for(is_missing).await?;
            self.announce(replica, profile).await?;
            host::sleep(RETRY_DELAY).await;
        }
    }

    /// Waits until the log's latest epoch is that of this replica's code.
    pub(super) async fn wait_for_epoch(&self, replica: &Replica<Backlog>) -> Result {
        let is_current = |backlog: &Backlog| {
            let epoch = backlog.agreement.epoch();
            let is_own = epoch.is_none_or(|epoch| epoch.code == self.reader.code());
            is_own.then_some(())
        };

        // A reader reports its obstacle when it takes its turn.
        let is_reported = !self.reader.is_reading() && replica.read_stale(is_current)?.is_none();
        if is_reported {
            self.report_obstacle(
                "the readers run another version of the model, or have other constants; run one version on all replicas",
            );
        }

        replica.wait_for(is_current).await?;
        if is_reported {
            self.obstacle.lock().take();
        }
        Ok(())
    }

    /// Passes the committed entries to the critical sections, and takes part in the audits. `positions` has the number
    /// of entries whose steps are on disk.
    pub(super) async fn deliver(
        &self,
        replica: &Replica<Backlog>,
        positions: watch::Receiver<i64>,
    ) -> Result {
        if !self.reader.is_reading() {
            return pending().await;
        }

        let has_state = self.members.len() > 1 && self.reader.derived_state().is_some();
        let (interval, intervals) = watch::channel(AUDIT_INTERVAL);
        tokio::select! {
            biased;
            failed = self.take_turns(replica, positions, has_state, interval) => failed,
            failed = self.request_audits(replica, intervals), if has_state => failed,
        }
    }

    async fn take_turns(
        &self,
        replica: &Replica<Backlog>,
        mut positions: watch::Receiver<i64>,
        has_state: bool,
        interval: watch::Sender<Duration>,
    ) -> Result {
        let mut count = self.recovered.read;
        let mut is_audited = !has_state;
        let mut obstacle = None;
        loop {
            let next = |backlog: &Backlog| match self.turn(backlog, count, is_audited) {
                Some(Turn::Wait(reason)) if obstacle.as_ref() == Some(&reason) => None,
                None if obstacle.is_some() => Some(None),
                turn => turn.map(Some),
            };
            let turn = replica.wait_for(next).await?;

            if obstacle.take().is_some() {
                self.obstacle.lock().take();
            }
            match turn {
                None => {}
                Some(Turn::Deliver(bytes)) => {
                    let delivery = match bytes {
                        Some(bytes) => (true, self.convert(replica, &bytes, count + 1).await?),
                        None => (false, Value::Bool(false)),
                    };
                    self.deliveries.send(delivery).await;
                    count += 1;
                    is_audited = !has_state;
                }
                Some(Turn::TakeDigest) => {
                    // Only a step that reads an entry changes the derived state, and no further entry is queued.
                    positions.wait_for(|read| *read == count).await?;
                    if let Some(state) = self.reader.derived_state() {
                        let duration = self.report_digest(replica, state, count).await?;
                        interval.send_replace(AUDIT_INTERVAL.max(AUDIT_SPACING * duration));
                    }
                    is_audited = true;
                }
                Some(Turn::Wait(reason)) => {
                    self.report_obstacle(&reason);
                    obstacle = Some(reason);
                }
                Some(Turn::Fail(reason)) => return Err(reason.into()),
            }
        }
    }

    /// Returns the turn of this replica after `count` entries, or `None` if it has nothing to do yet.
    fn turn(&self, backlog: &Backlog, count: i64, is_audited: bool) -> Option<Turn> {
        let agreement = &backlog.agreement;
        if let Some(refusal) = self.refusal(agreement, count) {
            return Some(refusal);
        }

        // The group could start another epoch without waiting for a replica that has not announced its code.
        let announced = agreement.profile(&self.id).map(|profile| profile.code);
        if agreement.epoch().is_some() && announced != Some(self.reader.code()) {
            return None;
        }

        if !is_audited && agreement.audit() == Some(count) && !agreement.has_digest(&self.id) {
            return Some(Turn::TakeDigest);
        }
        (count < backlog.end()).then(|| Turn::Deliver(backlog.after(count).cloned()))
    }

    /// Returns the reason why this replica must not read on after `count` entries, if there is one.
    fn refusal(&self, agreement: &Agreement, count: i64) -> Option<Turn> {
        let variables = || {
            let names = self.reader.derived_state().map(|state| state.names);
            names.unwrap_or_default().join("`, `")
        };
        if let Some(position) = agreement.outvoted_at(&self.id) {
            return Some(Turn::Fail(format!(
                "this replica has diverged: after entry {position}, its state (`{}`) differed from that of most \
                 replicas; replace it with `mpcal_raft::LogSeed`",
                variables()
            )));
        }
        if agreement.is_disputed(&self.id, &self.members) {
            return Some(Turn::Wait(format!(
                "the replicas have diverged: their state (`{}`) differs, and no majority agrees; start the other \
                 replicas, or replace the faulty ones with `mpcal_raft::LogSeed`",
                variables()
            )));
        }

        let code = self.reader.code();
        let latest = agreement.epoch()?;
        if agreement.epoch_after(count)?.code == code {
            None
        } else if latest.code == code {
            Some(Turn::Fail(format!(
                "this replica has read {count} entries, but others have applied the first {} with another version of \
                 the model: run that version until it waits, or replace the replica with `mpcal_raft::LogSeed`",
                latest.start
            )))
        } else {
            Some(Turn::Wait(format!(
                "it has read {count} entries, and the replicas {{{}}} have not started, or would apply the next \
                 differently because of their version of the model or their constants; let every replica read every \
                 entry with the old version, and then start all with the new one",
                agreement.differing(code, &self.members).join(", ")
            )))
        }
    }

    /// Returns the entry at `position` in this process's type. If that cannot hold it, the entry waits for an upgrade.
    async fn convert(
        &self,
        replica: &Replica<Backlog>,
        bytes: &[u8],
        position: i64,
    ) -> Result<Value> {
        let entry = Entry::decode(bytes)?;
        if self.types.fits(&entry) {
            return Ok(entry.value);
        }

        // A writer cannot register its schema while a replica runs release 0.1.5, so the schema may arrive later.
        let schema = |backlog: &Backlog| backlog.agreement.schema(entry.schema?).cloned();
        let mut known = replica.read_stale(schema)?;
        loop {
            let bytes = known.as_ref().map(|bytes| &bytes[..]);
            match self.types.convert(&entry.value, bytes) {
                Ok(value) => {
                    self.obstacle.lock().take();
                    return Ok(value);
                }
                Err(reason) => self.report_obstacle(&format!(
                    "entry {position} does not fit its version of the model: {reason}; run the version that wrote \
                     the entry"
                )),
            }

            let changed = |backlog: &Backlog| Some(schema(backlog)).filter(|now| *now != known);
            known = replica.wait_for(changed).await?;
        }
    }

    /// Publishes the reason why this replica does not read on.
    fn report_obstacle(&self, reason: &str) {
        let message = format!("the replica `{}` waits: {reason}", self.name);
        tracing::warn!("{message}");
        *self.obstacle.lock() = Some(message);
    }

    /// Proposes the digest of `state` for the audit at `position`, and returns the time that hashing has taken.
    async fn report_digest(
        &self,
        replica: &Replica<Backlog>,
        state: DerivedState,
        position: i64,
    ) -> Result<Duration> {
        let started = host::now();
        let kind = state.kind;
        let pool = &replica.group.pool;
        let hash = pool.run_long(move || Ok(state.digest())).await?;
        let duration = host::now() - started;

        let notice = Notice::Digest(position, Digest { kind, hash });
        self.notify(replica, &self.id, notice).await?;
        Ok(duration)
    }

    /// Starts an audit whenever the log has grown, and the last audit is older than the latest of `intervals`.
    async fn request_audits(
        &self,
        replica: &Replica<Backlog>,
        intervals: watch::Receiver<Duration>,
    ) -> Result {
        loop {
            let due = |backlog: &Backlog| {
                let agreement = &backlog.agreement;
                let is_due = agreement.epoch().is_some()
                    && agreement.may_audit(&self.members, backlog.end());
                is_due.then_some(agreement.audit())
            };
            let previous = replica.wait_for(due).await?;

            let interval = *intervals.borrow();
            host::sleep(interval).await;
            if replica.read_stale(due)? == Some(previous) {
                self.notify(replica, &self.id, Notice::Audit(previous))
                    .await?;
            }
        }
    }
}
