//! The messages of a control connection.
//!
//! They are a wire format whose encoding is positional: add variants at the end, and never change a struct.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ConstantValues;
use crate::base::identity::Identity;
use crate::deploy::cluster::{NodeSpec, ResourceSettings, Settings};
use crate::deploy::node::NodeCore;
use crate::deploy::plan::Plan;
use crate::host::Address;
use crate::value::Value;

/// The only message of the connecting node.
#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    Describe,
    /// A registration with the default [`Continuity`].
    Register(Arc<Entry>),
    Resume(Arc<Entry>, Continuity),
}

/// A member node's evidence that it continues the earlier life of its ids.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Continuity {
    /// The [disk identity](super::disks) for each id, if the node has a log.
    pub(super) disks: Vec<(Value, u64)>,
    /// `true` if this fixed node has admitted the member since the member started.
    pub(super) is_reconnecting: bool,
}

/// A message of a fixed node.
#[derive(Serialize, Deserialize)]
pub(super) enum Response {
    Refused(String),
    Cluster {
        description: Box<Description>,
        /// The name, address and process ids of each fixed node.
        nodes: Vec<(String, Address, Vec<Value>)>,
        /// The IP address from which the request came.
        caller: IpAddr,
    },
    /// The changes to the roster since the previous message. The first also confirms the registration.
    Changes {
        joined: Roster,
        departed: Vec<u64>,
    },
    /// A refusal that no retry can change.
    Expelled(String),
}

/// The registrations at one fixed node, by the serial numbers of their connections.
pub(super) type Roster = BTreeMap<u64, Arc<Entry>>;

/// The values on which a member node and a fixed node must agree. A member can outlive a change to the cluster file.
#[derive(Serialize, Deserialize)]
pub(super) struct Terms {
    model: String,
    identity: Identity,
    /// The duration and the drift of each lease, by its variable.
    leases: BTreeMap<String, (Duration, u32)>,
}

impl Terms {
    pub(super) fn new(model: &str, identity: Identity, plan: &Plan, settings: &Settings) -> Self {
        let leases = plan.leases.iter().map(|name| {
            let lease = settings.lease(name);
            ((*name).to_owned(), (lease.duration, lease.drift_percent))
        });

        Self {
            model: model.to_owned(),
            identity,
            leases: leases.collect(),
        }
    }

    /// Compares a member's terms with this fixed node's. `Err` holds the reason for a refusal.
    pub(super) fn check(&self, member: &Self) -> Result<(), String> {
        if member.model != self.model {
            return Err(format!(
                "it runs the model `{}`: check its address",
                self.model
            ));
        }

        // The links decide whether another version of the model may have other constants.
        if member.identity.model == self.identity.model && member.identity != self.identity {
            return Err("it has other constants: restart the member".to_owned());
        }

        for (name, lease) in &self.leases {
            if member.leases.get(name).is_some_and(|other| other != lease) {
                return Err(format!(
                    "it has other settings for the lease `{name}`: restart the member"
                ));
            }
        }
        Ok(())
    }
}

/// The registration of a member node.
#[derive(Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) terms: Terms,
    pub(super) address: Address,
    pub(super) ids: Vec<Value>,
    /// The variable of a link and an index, for each of the node's inboxes.
    pub(super) inboxes: Vec<(String, Value)>,
}

impl Entry {
    /// Describes `node`, whose processes are those that `is_local` accepts.
    pub(super) fn new(
        terms: Terms,
        node: &NodeSpec,
        plan: &Plan,
        is_local: impl Fn(usize) -> bool,
    ) -> Self {
        let processes = (0..plan.processes.len()).filter(|process| is_local(*process));
        let ids = processes.map(|process| plan.processes[process].id.clone());

        let mut inboxes = Vec::new();
        for link in plan.members.keys() {
            let receivers = plan.receivers(link).into_iter();
            let local = receivers.filter(|(_, process)| is_local(*process));
            inboxes.extend(local.map(|(index, _)| ((*link).to_owned(), index)));
        }

        Self {
            terms,
            address: node.address.clone(),
            ids: ids.collect(),
            inboxes,
        }
    }
}

/// The model, constants and settings of a cluster. It has no credentials and no paths.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Description {
    pub(super) model: String,
    pub(super) identity: Identity,
    pub(super) constants: ConstantValues,
    accept_other_versions: bool,
    compatible: Vec<u64>,
    /// The values of the [`durations`] and [`limits`].
    durations: Vec<Duration>,
    limits: Vec<usize>,
    resources: Vec<Resource>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Resource(String, #[serde(with = "ResourceFields")] ResourceSettings);

#[derive(Serialize, Deserialize)]
#[serde(remote = "ResourceSettings")]
struct ResourceFields {
    duration: Option<Duration>,
    jitter: Option<Duration>,
    drift_percent: Option<u32>,
    timeout: Option<Duration>,
    concurrency: Option<u32>,
    capacity: Option<usize>,
    max_frame: Option<usize>,
    max_message: Option<usize>,
}

/// Returns the durations that a new node takes from the cluster. The list may grow at its end.
fn durations(settings: &mut Settings) -> [&mut Duration; 7] {
    [
        &mut settings.drain,
        &mut settings.peer_wait,
        &mut settings.mailboxes.handshake_timeout,
        &mut settings.mailboxes.heartbeat,
        &mut settings.mailboxes.reconnect_after,
        &mut settings.failure_detector.interval,
        &mut settings.failure_detector.timeout,
    ]
}

/// Returns the limits that a new node takes from the cluster. The list may grow at its end.
fn limits(settings: &mut Settings) -> [&mut usize; 7] {
    [
        &mut settings.shards,
        &mut settings.max_members,
        &mut settings.mailboxes.inbox_capacity,
        &mut settings.mailboxes.outbox_capacity,
        &mut settings.mailboxes.max_messages,
        &mut settings.mailboxes.max_frame,
        &mut settings.mailboxes.max_connections,
    ]
}

impl Description {
    pub(super) fn new(core: &NodeCore, constants: ConstantValues) -> Self {
        let mut settings = core.cluster.settings.clone();
        let resources = std::mem::take(&mut settings.resources).into_iter();

        Self {
            model: core.model.to_owned(),
            identity: core.identity,
            constants,
            durations: durations(&mut settings).map(|duration| *duration).into(),
            limits: limits(&mut settings).map(|limit| *limit).into(),
            accept_other_versions: settings.accept_other_versions,
            compatible: settings.mailboxes.compatible,
            resources: resources
                .map(|(name, resource)| Resource(name, resource))
                .collect(),
        }
    }

    /// Overwrites the parts of a new node's `settings` on which all nodes agree.
    pub(super) fn apply(&self, settings: &mut Settings) {
        for (duration, given) in durations(settings).into_iter().zip(&self.durations) {
            *duration = *given;
        }
        for (limit, given) in limits(settings).into_iter().zip(&self.limits) {
            *limit = *given;
        }

        settings.accept_other_versions |= self.accept_other_versions;
        settings.mailboxes.compatible.extend(&self.compatible);

        // A lease is safe only if its holder and its grantor have the same settings.
        let resources = self.resources.iter().cloned();
        settings.resources = resources
            .map(|Resource(name, resource)| (name, resource))
            .collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_with_outdated_constants_or_leases_is_refused() {
        let terms = |constant: i64, seconds| {
            let plan = Plan {
                leases: ["lock"].into(),
                ..Plan::default()
            };
            let mut settings = Settings::default();
            settings
                .resources
                .entry("lock".into())
                .or_default()
                .duration = Some(Duration::from_secs(seconds));
            Terms::new("M", Identity::new(1, &constant), &plan, &settings)
        };

        assert_eq!(terms(1, 2).check(&terms(1, 2)), Ok(()));
        assert!(
            terms(1, 2)
                .check(&terms(3, 2))
                .unwrap_err()
                .contains("constants")
        );
        assert!(
            terms(1, 2)
                .check(&terms(1, 10))
                .unwrap_err()
                .contains("`lock`")
        );
    }
}
