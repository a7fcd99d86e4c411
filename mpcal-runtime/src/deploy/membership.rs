//! The membership of open sets: nodes that join and leave a running cluster.
//!
//! A *member node* runs only processes of open sets, and every other node is *fixed*. A member node keeps one control
//! connection to each fixed node, and is registered there for exactly as long as that connection lasts. Nothing is
//! stored, so a fixed node that restarts gets its members back when they reconnect.
//!
//! | module | job |
//! | --- | --- |
//! | `protocol` | the messages |
//! | `discovery` | a new node's request for the description of the cluster |
//! | `registry` | a fixed node's side of the connections |
//! | `registration` | a member node's side |
//! | `directory` | the members' inboxes, which the node's links follow |

mod directory;
mod discovery;
mod protocol;
mod registration;
mod registry;

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::BoxFuture;

pub(super) use self::directory::Directory;
pub use self::discovery::Member;
pub(super) use self::discovery::{constant_values, ConstantValues};
use self::protocol::{Description, Entry, Terms};
use super::cluster::{AnyCluster, NodeSpec, Settings};
use super::error::{Error, Result};
use super::node::NodeCore;
use super::plan::{Placement, Plan};
use crate::base::identity::Identity;
use crate::host::Boxed;

/// The channel of a fixed node's port on which members register. No variable has this name.
const CHANNEL: &str = "mpcal.members";

impl Plan {
    /// Returns `true` if the process belongs to an open set.
    pub(super) fn is_member(&self, process: usize) -> bool {
        self.open_sets.contains_key(self.processes[process].name)
    }

    /// Returns the positions of the member nodes.
    pub(super) fn member_nodes(&self, placement: &Placement) -> BTreeSet<usize> {
        let nodes_with = |is_member| -> BTreeSet<_> {
            let processes = (0..placement.len()).filter(|own| self.is_member(*own) == is_member);
            processes.filter_map(|process| placement[process]).collect()
        };
        &nodes_with(true) - &nodes_with(false)
    }

    /// Returns the fixed nodes, each with the plain ids of its processes.
    pub(super) fn fixed_nodes(&self, nodes: &[NodeSpec], placement: &Placement) -> Vec<NodeSpec> {
        let mut ids = vec![Vec::new(); nodes.len()];
        for (process, node) in self.processes.iter().zip(placement) {
            if let Some(node) = node {
                ids[*node].push(process.id.clone());
            }
        }

        let members = self.member_nodes(placement);
        let all = nodes.iter().zip(ids).enumerate();
        all.filter(|(position, _)| !members.contains(position))
            .map(|(_, (node, ids))| NodeSpec::new(&node.name, node.address.clone(), ids))
            .collect()
    }
}

/// A starting node's part in the membership.
pub(super) struct Membership {
    directory: Arc<Directory>,
    role: Role,
}

enum Role {
    /// A fixed node, with the constants that it gives to new nodes.
    Fixed(ConstantValues),
    /// A member node, with the task that keeps it registered.
    Member(Boxed<Result<()>>),
}

impl Membership {
    /// Prepares the node at `index`. A member node registers now, so that its first message can be answered.
    pub(super) fn enter<'a>(
        model: &'static str,
        cluster: AnyCluster,
        index: usize,
        (plan, identity): &'a (Arc<Plan>, Identity),
        constants: ConstantValues,
    ) -> BoxFuture<'a, Result<Self>> {
        Box::pin(async move {
            let node = &cluster.nodes[index];
            let placement = plan.place(&cluster.nodes, &cluster.settings)?;
            let directory = Directory::new(plan.fixed_nodes(&cluster.nodes, &placement));
            if !plan.member_nodes(&placement).contains(&index) {
                check_protection(node, &cluster.settings)?;
                let role = Role::Fixed(constants);
                return Ok(Self { directory, role });
            }

            let terms = Terms::new(model, *identity, plan, &cluster.settings);
            let entry = Entry::new(terms, node, plan, |own| placement[own] == Some(index));
            let config = cluster.settings.mailboxes.clone();
            let task = registration::register(entry, config, directory.clone()).await?;
            let role = Role::Member(task);
            Ok(Self { directory, role })
        })
    }

    /// Gives the directory to the node's links, and returns the task that maintains it.
    pub(super) fn attach(self, core: &NodeCore) -> Result<Boxed<Result<()>>> {
        core.resources.lock().directory = Some(self.directory.clone());

        match self.role {
            Role::Member(task) => Ok(task),
            Role::Fixed(constants) => {
                let description = Description::new(core, constants);
                registry::serve(core, description, self.directory)
            }
        }
    }
}

/// Fails if other machines could join through `node` without authentication.
fn check_protection(node: &NodeSpec, settings: &Settings) -> Result<()> {
    let address = node.listen_address();
    if settings.is_protected() || address.ip().is_loopback() {
        return Ok(());
    }

    Err(Error::new(format!(
        "`{}` listens on {address}, where anyone could join an open set: set `secret_file` or `tls` in `[mailboxes]`",
        node.name
    )))
}
