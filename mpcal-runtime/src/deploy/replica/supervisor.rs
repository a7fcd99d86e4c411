//! The life of a replica: it enters the group, and runs the node whenever it is Raft's leader and [may lead](super::candidacy).

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::{Future, pending};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join;
use tokio::task::JoinSet;
use tracing::Instrument;

use super::candidacy::{self, Candidacy};
use super::directory::{self, Directory, ReplicaIdentity, Stage};
use super::front::listed_replicas;
use super::group::{Group, GroupChange, GroupConfig, GroupEnd, GroupStart, StartGroup};
use super::run::{LaunchError, Launcher, RunOwner, finish_calls};
use super::{Replica, State, founding, members, profile, relay};
use crate::deploy::cluster::Settings;
use crate::deploy::error::{Error, Result};
use crate::exec::driver::Counters;
use crate::host::{self, Boxed};
use crate::measure;
use crate::resource::Control;
use crate::wal::replicated::{LogStore, ProgramTypes, Standby, Tenure};

/// The time for which a founder waits for all running replicas to vote, before it makes do with a majority.
const FOUNDING_TIME: Duration = Duration::from_secs(10);

/// The time for which a replica stays after the node's end, so that the others learn of it too.
const LINGER: Duration = Duration::from_millis(500);

/// The time for which a replica does not lead after it has refused the log.
const UNFIT_TIME: Duration = Duration::from_secs(600);

pub(super) struct Supervisor {
    pub(super) replica: Arc<Replica>,
    pub(super) launcher: Launcher,
    pub(super) directory: Directory,
    pub(super) store: Arc<LogStore>,
    pub(super) start_group: StartGroup,
}

/// A guard that calls a function, also if the supervisor is cancelled.
struct OnDrop<F: FnMut()>(F);

impl<F: FnMut()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        (self.0)();
    }
}

impl Supervisor {
    fn settings(&self) -> &Settings {
        &self.launcher.front.cluster.settings
    }

    /// Returns the result of `work`, or `None` if the replica is stopped first.
    async fn unless_stopped<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.launcher.front.stop.stopped() => None,
            result = work => Some(result),
        }
    }

    /// Runs the replica until it is stopped or removed, fails, or the node's processes terminate.
    pub(super) fn run(self, identity: ReplicaIdentity) -> Boxed<Result<Counters>> {
        Box::pin(async move {
            let _end = OnDrop(|| self.replica.update(|state| state.has_ended = true));
            let mut background = JoinSet::new();
            let outcome = self.participate(identity, &mut background).await;

            // A wiped replica has no group to leave, and may still have forwarded calls.
            finish_calls(|| relay::is_idle(&self.replica)).await;
            outcome
        })
    }

    async fn participate(
        &self,
        mut identity: ReplicaIdentity,
        background: &mut JoinSet<()>,
    ) -> Result<Counters> {
        let Some(group) = self
            .unless_stopped(self.enter(&mut identity, background))
            .await
            .transpose()?
        else {
            return Ok(Counters::default());
        };
        let _abort = OnDrop(|| group.abort());

        let outcome = tokio::select! {
            biased;
            end = group.stopped() => self.conclude(end).map(|()| Counters::default()),
            never = self.observe(&*group) => match never {},
            error = self.all_unfit() => Err(error),
            never = self.watch_leader(&*group) => match never {},
            never = self.forget_refusals() => match never {},
            outcome = self.take_turns(&group, identity) => outcome,
            never = members::maintain(&self.replica, &*group, &self.settings().mailboxes) => match never {},
        };
        let closed = group.shut_down().await;
        outcome.and_then(|counters| Ok(closed.map(|()| counters)?))
    }

    /// Starts the replica's tasks in `background`, and then its part of the group.
    async fn enter(
        &self,
        identity: &mut ReplicaIdentity,
        background: &mut JoinSet<()>,
    ) -> Result<Arc<dyn Group>> {
        let Self {
            replica, directory, ..
        } = self;
        let front = &self.launcher.front;
        if identity.stage == Stage::Empty {
            let directory = Directory::new(front, &replica.address);
            let seed = host::beside_steps(async move { directory.seed_fingerprint() }).await;
            let seed = seed.map_err(|error| Error::of_log(error, &self.directory.seed))?;
            replica.update(|state| state.own.seed = seed);
        }

        let watch = profile::watch_all(replica.clone(), self.settings().mailboxes.clone());
        let mut tasks = vec![
            profile::serve(replica, front)?,
            Box::pin(async { match watch.await {} }),
        ];
        tasks.extend(relay::connect(replica, front));
        for task in tasks {
            background.spawn(host::task(task.in_current_span()));
        }

        if identity.stage == Stage::Empty {
            identity.stage = tokio::select! {
                biased;
                stage = founding::decide(replica, front, directory) => stage?,
                never = self.follow_reloads() => match never {},
            };
            directory.store(identity)?;
        }

        let start = match identity.stage {
            Stage::Founding => GroupStart::Found,
            _ if self.settings().accept_loss.contains(&identity.recovery_id) => GroupStart::Recover,
            Stage::Empty | Stage::Entered => GroupStart::Join,
        };
        let config = GroupConfig {
            id: identity.id,
            directory: directory.path.join("raft"),
            address: replica.address.clone(),
            port: self.launcher.port.clone(),
            mailboxes: self.settings().mailboxes.clone(),
            election_timeout: self.settings().election_timeout,
            start,
            store: self.store.clone(),
        };
        let group = (self.start_group)(config)
            .await
            .map_err(|end| self.explain(end))?;

        if start == GroupStart::Recover {
            tracing::warn!(
                "the loss is accepted: this replica's data has founded a new group, which only empty replicas can join"
            );
            identity.recovery_id = directory::new_recovery_id()?;
            directory.store(identity)?;
        }
        replica.update(|state| {
            state.own.stage = identity.stage;
            state.recovery_id.clone_from(&identity.recovery_id);
        });
        Ok(group)
    }

    fn explain(&self, end: GroupEnd) -> Error {
        match end {
            GroupEnd::Removed => self
                .directory
                .unusable("the other replicas have removed this one"),
            GroupEnd::DataLoss(fault) => self.directory.unusable(&fault),
            GroupEnd::Failed(message) => Error::new(message),
        }
    }

    /// Returns the outcome of a replica whose part of the group has stopped.
    fn conclude(&self, end: GroupEnd) -> Result<()> {
        let address = self.replica.address.to_string();
        let is_delisted = self
            .replica
            .state
            .lock()
            .profiles()
            .any(|it| !it.listed.contains(&address));
        if !(matches!(end, GroupEnd::Removed) && is_delisted) {
            return Err(self.explain(end));
        }
        tracing::info!(
            "this replica has been removed: {} can be deleted",
            self.directory.path.display()
        );
        Ok(())
    }

    fn tick(&self) -> Duration {
        (self.settings().election_timeout / 3).min(Duration::from_millis(100))
    }

    async fn follow_reloads(&self) -> Infallible {
        loop {
            host::sleep(self.tick()).await;
            let listed = listed_replicas(&self.launcher.front);
            self.replica.update(|state| state.own.listed = listed);
        }
    }

    /// Keeps the shared state and the gauges up to date.
    async fn observe(&self, group: &dyn Group) -> Infallible {
        let [leads, epoch] = measure::replica(&self.replica.name);
        let _reset = OnDrop(|| leads.set(0));
        loop {
            let view = group.view();
            let leader = view.leader;
            let listed = listed_replicas(&self.launcher.front);
            self.replica.update(|state| {
                state.own.has_data = view.has_data;
                state.own.listed = listed;
                state.view = view;
                state.epoch = self.store.summary().epoch;
                state.disk_problems = group.problems();
                leads.set(u8::from(state.own.is_serving));
                epoch.set(state.epoch as f64);
            });
            let _ = host::timeout(self.tick(), group.leader_changed(leader)).await;
        }
    }

    /// Brings the election forward if the leader's process ends, which closes its connections.
    async fn watch_leader(&self, group: &dyn Group) -> Infallible {
        let leader = |state: &State| {
            let mut peers = state.peers.iter();
            peers
                .find(|(_, it)| Some(it.id) == state.view.leader)
                .map(|(address, _)| address.clone())
        };
        loop {
            let address = self.replica.wait_for(leader).await;
            let has_exited = self.replica.wait_for(|state| {
                let failure = state
                    .failures
                    .get(&address)
                    .filter(|_| !state.peers.contains_key(&address));
                (leader(state).as_ref() != Some(&address))
                    .then(|| failure.is_some_and(Control::is_closed_by_peer))
            });
            if has_exited.await {
                group.suspect_leader().await;
            }
        }
    }

    /// Returns this replica's refusal of the log, once every listed replica has refused it.
    async fn all_unfit(&self) -> Error {
        let mut unfit = BTreeSet::from([self.replica.address.to_string()]);
        let refusal = self.replica.wait_for(|state| {
            // A replica that has exited for this reason stays in the set, until it returns.
            for (address, profile) in &state.peers {
                match profile.unfit {
                    Some(_) => unfit.insert(address.clone()),
                    None => unfit.remove(address),
                };
            }
            let is_unanimous = state
                .own
                .listed
                .iter()
                .all(|address| unfit.contains(address));
            state.own.unfit.clone().filter(|_| is_unanimous)
        });
        let refusal = refusal.await;
        host::sleep(LINGER).await;
        Error::new(refusal)
    }

    /// Lets an unfit replica try again after a while, or once its version leads, because the cause may have been elsewhere.
    async fn forget_refusals(&self) -> Infallible {
        loop {
            self.replica
                .wait_for(|state| state.own.unfit.is_some().then_some(()))
                .await;
            let is_disproved = self.replica.wait_for(|state| {
                let mut peers = state.peers.values();
                peers
                    .any(|it| it.is_serving && it.version == state.own.version)
                    .then_some(())
            });
            let _ = host::timeout(UNFIT_TIME, is_disproved).await;
            self.replica.update(|state| state.own.unfit = None);
        }
    }

    /// Runs the node whenever it is this replica's turn, until the replica is stopped or the processes have terminated.
    async fn take_turns(
        &self,
        group: &Arc<dyn Group>,
        mut identity: ReplicaIdentity,
    ) -> Result<Counters> {
        if identity.stage == Stage::Founding {
            self.unless_stopped(self.found(group, &mut identity))
                .await
                .transpose()?;
        }

        let types = ProgramTypes {
            decoders: self.replica.decoders.lock().clone(),
            opaque_sets: self.launcher.front.plan.opaque_sets.as_slice().into(),
        };
        let mut standby = Standby::new(self.store.clone(), Arc::new(types));

        let mut total = Counters::default();
        while let Some(turn) = self
            .unless_stopped(self.stand_by(&**group, &mut standby))
            .await
        {
            let Some(epoch) = turn else {
                // The leader needs a majority until it has closed its log.
                let has_closed = self
                    .replica
                    .wait_for(|state| state.profiles().all(|it| !it.is_serving).then_some(()));
                self.unless_stopped(join(has_closed, host::sleep(LINGER)))
                    .await;
                break;
            };

            let mut owner = None;
            let led = tokio::select! {
                biased;
                () = self.leadership_lost(&**group) => Ok(Counters::default()),
                led = self.lead(group, epoch, &mut standby, &mut owner) => led,
            };
            if let Some(owner) = owner {
                tracing::info!("no longer leading");
                owner.discard();
            }
            total += led?;
        }
        Ok(total)
    }

    /// Creates the log as the only member, and then waits briefly for the others to join.
    async fn found(&self, group: &Arc<dyn Group>, identity: &mut ReplicaIdentity) -> Result<()> {
        let Self {
            replica,
            directory,
            store,
            ..
        } = self;
        group.read_barrier().await?;
        let summary = store.summary();
        if summary.version.is_none() {
            let tenure = Tenure::claim(
                group.clone(),
                store.clone(),
                summary.epoch,
                replica.version.hash(),
            )
            .await?;
            let seed = directory.has_seed()?.then(|| directory.seed.clone());
            match &seed {
                Some(seed) => {
                    tracing::info!("founding the group of replicas from {}", seed.display())
                }
                None => tracing::info!("founding the group of replicas"),
            }

            let config = self.settings().log.clone();
            let created =
                host::beside_steps(
                    async move { tenure.create_log(seed.as_deref(), &config).await },
                );
            created
                .await
                .map_err(|error| Error::of_log(error, &directory.seed))?;
        }

        directory.retire_seed()?;
        identity.stage = Stage::Entered;
        directory.store(identity)?;
        replica.update(|state| {
            state.own.stage = Stage::Entered;
            state.own.has_data = true;
        });

        let is_complete = replica.wait_for(|state| {
            (state.view.voters().count() >= state.profiles().count()).then_some(())
        });
        let _ = host::timeout(FOUNDING_TIME, is_complete).await;
        Ok(())
    }

    /// Keeps `standby` up to date until the [next turn](Self::next_turn).
    async fn stand_by(&self, group: &dyn Group, standby: &mut Standby) -> Option<u64> {
        let set_loading = |is_loading| {
            // An update wakes every task that waits for the replica's state.
            if self.replica.state.lock().own.is_loading != is_loading {
                self.replica.update(|it| it.own.is_loading = is_loading);
            }
        };
        let _reset = OnDrop(|| set_loading(false));
        let follow = async {
            loop {
                let limit = self.settings().election_timeout;
                if host::timeout(limit, standby.catch_up()).await.is_err() {
                    set_loading(true);
                    standby.catch_up().await;
                }
                set_loading(standby.has_failed());
                host::sleep(self.tick()).await;
            }
        };
        tokio::select! {
            biased;
            turn = self.next_turn(group) => turn,
            never = follow => never,
        }
    }

    /// Waits until this replica is to claim the epoch after the returned one. Returns `None` if the processes have terminated.
    async fn next_turn(&self, group: &dyn Group) -> Option<u64> {
        let Self { replica, store, .. } = self;
        let mut witnessed_epoch = 0;
        loop {
            let changed = replica.changed.notified();
            let (id, announced_epoch) = {
                let state = replica.state.lock();
                (state.own.id, state.announced_epoch())
            };
            witnessed_epoch = announced_epoch.max(witnessed_epoch);

            let is_leader = || group.view().leader == Some(id);
            let limit = self.settings().election_timeout;
            let is_current = is_leader()
                && matches!(
                    host::timeout(4 * limit, group.read_barrier()).await,
                    Ok(Ok(()))
                );

            // A node that had terminated before this replica's start runs again, as one without replicas does.
            let summary = store.summary();
            if summary.is_finished && summary.epoch == witnessed_epoch {
                return None;
            }

            if is_current && is_leader() {
                let candidacy = {
                    let mut state = replica.state.lock();
                    state.view = group.view();
                    candidacy::decide(&state, summary.version)
                };
                match candidacy {
                    Candidacy::Claim => return Some(summary.epoch),
                    Candidacy::HandOver(other) => {
                        _ = host::timeout(2 * limit, group.change(GroupChange::HandOver(other)))
                            .await
                    }
                    Candidacy::Wait => {}
                }
            }
            changed.await;
        }
    }

    /// Waits until Raft has another leader, or has had none for an election timeout. This only frees the replica: safety
    /// rests on the epoch.
    async fn leadership_lost(&self, group: &dyn Group) {
        let id = self.replica.state.lock().own.id;
        loop {
            group.leader_changed(Some(id)).await;
            let _ =
                host::timeout(self.settings().election_timeout, group.leader_changed(None)).await;
            if group.view().leader != Some(id) {
                return;
            }
        }
    }

    /// Claims the epoch after `current`, and runs the node in `owner` until that epoch or the node ends.
    async fn lead(
        &self,
        group: &Arc<dyn Group>,
        current: u64,
        standby: &mut Standby,
        owner: &mut Option<RunOwner>,
    ) -> Result<Counters> {
        let claim = Tenure::claim(
            group.clone(),
            self.store.clone(),
            current,
            self.replica.version.hash(),
        );
        let Some(Ok(tenure)) = self.unless_stopped(claim).await else {
            return Ok(Counters::default());
        };
        tracing::info!(epoch = tenure.epoch, "taking over");
        self.replica.update(|state| state.own.epoch = tenure.epoch);
        host::current().inspect(|host| host.leads(tenure.epoch));

        tokio::select! {
            biased;
            () = tenure.ended() => Ok(Counters::default()),
            outcome = self.run_node(&tenure, standby, owner) => outcome,
        }
    }

    async fn run_node(
        &self,
        tenure: &Arc<Tenure>,
        standby: &mut Standby,
        owner: &mut Option<RunOwner>,
    ) -> Result<Counters> {
        // A deposed run fails as well. A failed confirmation ends the tenure, and with it this future.
        let confirm = async || {
            if tenure.confirm().await.is_err() {
                pending().await
            }
        };

        let owner = match self
            .unless_stopped(self.launcher.launch(&self.replica, tenure, standby))
            .await
        {
            None => return Ok(Counters::default()),
            Some(Ok(launched)) => owner.insert(launched),
            Some(Err(LaunchError::Damaged(error))) => {
                confirm().await;
                return Err(self.directory.unusable(&error.to_string()));
            }
            Some(Err(LaunchError::Failed(error))) => {
                confirm().await;
                return Err(error);
            }
            Some(Err(LaunchError::Refused(error))) => {
                confirm().await;
                tracing::error!("this replica cannot lead: {error}");
                self.replica
                    .update(|state| state.own.unfit = Some(error.to_string()));
                return Ok(Counters::default());
            }
        };

        let served = owner.serve(tenure, &self.launcher.front.stop).await;
        if served.is_err() {
            confirm().await;
        }
        served
    }
}
