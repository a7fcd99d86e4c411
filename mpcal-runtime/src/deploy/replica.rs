//! The replicas of a node. This module is not public API. `docs/replicas.md` describes them for users.
//!
//! Each replica has a *front*, which lasts as long as its process: the port, the program's services and their handles. The
//! replica that Raft has elected claims the [replicated log](crate::wal::replicated), and starts a *run*: an ordinary node
//! on that log. The run is dropped when its replica is deposed, so a failover is a crash and a restart of the node.
//!
//! | module | job |
//! | --- | --- |
//! | `front` | the start of a replica |
//! | `directory` | its files |
//! | `profile` | the facts that the replicas tell each other outside Raft |
//! | `founding` | the decision of an empty replica to found the group or to join it |
//! | `group` | the interface to Raft, which `mpcal-raft` implements |
//! | `members` | the changes that make the group match the cluster file |
//! | `version`, `candidacy` | the rule for which replica may lead |
//! | `supervisor`, `run` | the life of a replica, and of one run |
//! | `relay` | the path from any front to the leader's run |
//! | `status` | readiness, problems and reports |

mod candidacy;
mod directory;
mod founding;
mod front;
mod group;
mod members;
mod profile;
mod relay;
mod run;
mod status;
mod supervisor;
mod version;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

pub use self::group::{
    Group, GroupChange, GroupConfig, GroupEnd, GroupMember, GroupStart, GroupView, StartGroup,
};
use self::profile::Profile;
use self::relay::{Connection, ReplyInlets};
pub(super) use self::relay::{
    Endpoint, Update, VariableCodec, relay_calls, relay_events, relay_replies, relay_requests,
};
use self::run::Run;
pub(super) use self::version::TypeDescription;
use self::version::Version;
use super::cluster::NodeSpec;
use super::node::NodeCore;
use crate::health::Problem;
use crate::host::Address;
use crate::wal::replicated::Decoders;

/// The state that a replica's tasks and handles share.
pub(super) struct Replica {
    /// The name of the replica, such as `store.2`.
    pub(super) name: String,
    address: Address,
    pub(super) version: Version,
    /// The types of the stored values, which the wiring of the front collects.
    pub(super) decoders: Mutex<Decoders>,
    reply_inlets: ReplyInlets,
    state: Mutex<State>,
    /// Notified after each change of `state`.
    changed: Notify,
}

#[derive(Default)]
struct State {
    own: Profile,
    /// The profiles of the other replicas that answer now, by address.
    peers: BTreeMap<String, Profile>,
    /// The last reason why each of the other replicas did not answer, by address.
    failures: BTreeMap<String, io::Error>,
    /// The problems of the replica's disk.
    disk_problems: Vec<Problem>,
    /// The latest view of the group, which is empty until this replica has entered it.
    view: GroupView,
    /// The latest epoch that this replica's store has applied.
    epoch: u64,
    /// The id with which the operator accepts the loss of a majority.
    recovery_id: String,
    run: Option<Arc<Run>>,
    /// The connection to the leader's run for each lane of the relay.
    connections: [Option<Arc<Connection>>; 2],
    has_ended: bool,
}

impl Replica {
    fn update<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let result = change(&mut self.state.lock());
        self.changed.notify_waiters();
        result
    }

    /// Waits until `find` returns a value.
    async fn wait_for<T>(&self, mut find: impl FnMut(&State) -> Option<T>) -> T {
        loop {
            let changed = self.changed.notified();
            if let Some(found) = find(&self.state.lock()) {
                return found;
            }
            changed.await;
        }
    }

    /// Returns the outermost core of the current run, which may still be starting.
    pub(super) fn current_core(&self) -> Option<Arc<NodeCore>> {
        self.state.lock().run.as_ref().map(|run| run.core.clone())
    }

    /// Returns the core of the current run that has the model and the shard of the `front` core.
    pub(super) fn counterpart(&self, front: &NodeCore) -> Option<Arc<NodeCore>> {
        let root = self
            .current_core()
            .filter(|core| core.health.has_started())?;
        if front.outer.is_none() {
            return Some(root);
        }

        let mut cores = root.with_descendants().into_iter();
        cores.find(|core| (core.shard, core.model) == (front.shard, front.model))
    }

    /// Returns the keys of `reloaded` that apply to this replica, with the list of replicas of `current`. None applies
    /// to a replica that is being removed.
    pub(super) fn own_part(&self, reloaded: &NodeSpec, current: &NodeSpec) -> NodeSpec {
        let position = reloaded
            .address
            .replicas()
            .iter()
            .position(|it| *it == self.address);
        if position.is_none() {
            return current.clone();
        }
        NodeSpec {
            address: current.address.clone(),
            ..reloaded.as_seen_by(position)
        }
    }
}
