//! The facts that the replicas of a node tell each other outside Raft, because an empty replica is not in the group yet.
//!
//! Each replica connects to the others, and gets their profiles now and after each change. A profile is JSON, so that replicas
//! of different releases understand each other. Profiles only decide who founds, joins and leads: no output depends on one.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::task::{AbortHandle, JoinSet};
use tracing::Instrument;

use super::directory::Stage;
use super::{Replica, State};
use crate::deploy::error::Result;
use crate::deploy::node::NodeCore;
use crate::host::{self, Address, Boxed};
use crate::resource::{Control, MailboxConfig};

/// No variable has this name.
const CHANNEL: &str = "mpcal.replicas";

/// The interval of heartbeats, which bounds the time for which a frozen replica's profile counts.
const HEARTBEAT: Duration = Duration::from_millis(500);

const RETRY_DELAY: Duration = Duration::from_millis(200);

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Profile {
    /// The names of the model and of the node.
    pub(super) node: (String, String),
    pub(super) id: u64,
    pub(super) stage: Stage,
    /// `false` only if the replica has stored no entry of the group.
    pub(super) has_data: bool,
    /// The fingerprint of the seed that the replica has found at its start.
    pub(super) seed: Option<u64>,
    pub(super) version: u64,
    /// The error with which the replica's program has refused the log.
    pub(super) unfit: Option<String>,
    /// The addresses of the replicas in its cluster file.
    pub(super) listed: Vec<String>,
    /// The last epoch that this process has claimed, or 0.
    pub(super) epoch: u64,
    pub(super) is_serving: bool,
    /// `true` while the replica's standby is far behind or has failed, so that it would be slow to take over.
    pub(super) is_loading: bool,
    // The remedies on the replica's command line, which apply to whichever replica leads.
    pub(super) set_aside: Vec<String>,
    pub(super) accept_loss: Vec<String>,
    pub(super) accept_change: Vec<String>,
    pub(super) is_new: bool,
}

impl State {
    /// Returns this replica's profile, and then those of the others.
    pub(super) fn profiles(&self) -> impl Iterator<Item = &Profile> {
        std::iter::once(&self.own).chain(self.peers.values())
    }

    /// Returns the profile of the member `id`, if that answers.
    pub(super) fn profile_of(&self, id: u64) -> Option<&Profile> {
        self.profiles().find(|profile| profile.id == id)
    }

    /// Returns the latest epoch that a running replica has claimed.
    pub(super) fn announced_epoch(&self) -> u64 {
        self.profiles()
            .map(|profile| profile.epoch)
            .max()
            .unwrap_or(0)
    }
}

/// Returns the task that gives this replica's profile to the others.
pub(super) fn serve(replica: &Arc<Replica>, front: &NodeCore) -> Result<Boxed<()>> {
    let replica = replica.clone();
    let config = MailboxConfig {
        heartbeat: HEARTBEAT,
        ..front.cluster.settings.mailboxes.clone()
    };
    Ok(Box::pin(Control::serve(
        front.listener(CHANNEL)?,
        front.known_nodes(),
        config,
        move |control, _, stage| {
            stage.mark_complete();
            Box::pin(announce(replica.clone(), control))
        },
    )))
}

async fn announce(replica: Arc<Replica>, mut control: Control) -> io::Result<()> {
    let mut sent = None;
    loop {
        let changed = replica
            .wait_for(|state| (sent.as_ref() != Some(&state.own)).then(|| state.own.clone()));
        let profile = tokio::select! {
            biased;
            profile = changed => profile,
            received = control.receive::<bool>() => return received.map(drop),
        };
        control.send(&serde_json::to_string(&profile)?).await?;
        sent = Some(profile);
    }
}

async fn connect(address: &str, config: &MailboxConfig) -> io::Result<Control> {
    let address: Address = address.parse().map_err(io::Error::other)?;
    Control::connect(&address.channel(CHANNEL), config).await
}

async fn receive(replica: &Replica, control: &mut Control) -> io::Result<Profile> {
    let profile: Profile = serde_json::from_str(&control.receive::<String>().await?)?;
    if profile.node != replica.state.lock().own.node {
        let (model, node) = profile.node;
        return Err(io::Error::other(format!(
            "it runs the node `{node}` of `{model}`"
        )));
    }
    Ok(profile)
}

/// Returns the profile of the replica at `address`, as of a time after this call.
pub(super) async fn ask(
    replica: &Replica,
    address: &str,
    config: &MailboxConfig,
) -> io::Result<Profile> {
    receive(replica, &mut connect(address, config).await?).await
}

/// Keeps the profiles of all replicas that are listed or are members up to date.
pub(super) async fn watch_all(replica: Arc<Replica>, config: MailboxConfig) -> Infallible {
    let own_address = replica.address.to_string();
    let mut tasks = JoinSet::new();
    let mut watched: BTreeMap<String, AbortHandle> = BTreeMap::new();
    loop {
        let wanted = replica.wait_for(|state| {
            let members = state.view.members.values().map(|member| &member.address);
            let others = members
                .chain(&state.own.listed)
                .filter(|address| **address != own_address);
            let others = BTreeSet::from_iter(others.cloned());
            (!others.iter().eq(watched.keys())).then_some(others)
        });
        let wanted = wanted.await;

        for (_, task) in watched.extract_if(.., |address, _| !wanted.contains(address)) {
            task.abort();
        }
        while tasks.try_join_next().is_some() {}
        for address in wanted {
            watched.entry(address).or_insert_with_key(|address| {
                let task = watch(Watch(replica.clone(), address.clone()), config.clone());
                tasks.spawn(host::boxed_task(task.in_current_span()))
            });
        }
    }
}

/// A guard that forgets the profile of the replica at an address.
struct Watch(Arc<Replica>, String);

impl Drop for Watch {
    fn drop(&mut self) {
        self.0
            .update(|state| (state.peers.remove(&self.1), state.failures.remove(&self.1)));
    }
}

async fn watch(watch: Watch, config: MailboxConfig) {
    let Watch(replica, address) = &watch;
    loop {
        let Err(error) = follow(replica, address, &config).await;
        replica.update(|state| {
            state.peers.remove(address);
            state.failures.insert(address.clone(), error);
        });
        host::sleep(RETRY_DELAY).await;
    }
}

async fn follow(
    replica: &Replica,
    address: &str,
    config: &MailboxConfig,
) -> io::Result<Infallible> {
    let mut control = connect(address, config).await?;
    loop {
        let profile = receive(replica, &mut control).await?;
        replica.update(|state| state.peers.insert(address.to_owned(), profile));
    }
}
