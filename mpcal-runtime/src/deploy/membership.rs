//! The membership of open sets: nodes that join and leave a running cluster.
//!
//! A *member node* runs only processes of open sets, and every other node is *fixed*. A member node keeps one control
//! connection to each fixed node, and is registered there for exactly as long as that connection lasts. A fixed
//! node that restarts gets its members back when they reconnect.
//!
//! | module | job |
//! | --- | --- |
//! | `protocol` | the messages |
//! | `discovery` | a new node's request for the description of the cluster |
//! | `registry` | a fixed node's side of the connections |
//! | `registration` | a member node's side |
//! | `directory` | the members' inboxes, which the node's links follow |
//! | `disks` | the identity of each durable member's log |
//! | `history` | a bounded memory of past members |

mod directory;
mod discovery;
mod disks;
mod history;
mod protocol;
mod registration;
mod registry;

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

pub(super) use self::directory::Directory;
pub use self::discovery::Member;
pub(super) use self::discovery::{ConstantTable, ConstantValues, constant_values};
pub(super) use self::disks::{Disks, MemberTable};
use self::protocol::{Description, Entry, Terms};
pub(super) use self::registration::reconnection_limit;
use super::cluster::{NodeSpec, Settings};
use super::error::{Error, Result};
use super::identity::{MemberLog, witness_members};
use super::node::NodeCore;
use super::plan::{Placement, Plan};
use crate::host::{self, Boxed};
use crate::resource::is_loopback;
use crate::value::Value;
use crate::wal::Wal;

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
            let processes =
                (0..placement.len()).filter(|process| self.is_member(*process) == is_member);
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
    Member,
}

impl Membership {
    /// Gives the node a directory for its links to follow.
    pub(super) fn attach(
        core: &NodeCore,
        constants: ConstantValues,
        listening: SocketAddr,
    ) -> Result<Self> {
        let role = if core
            .plan
            .member_nodes(&core.placement)
            .contains(&core.index)
        {
            Role::Member
        } else {
            check_protection(core.spec(), listening, &core.cluster.settings)?;
            Role::Fixed(constants)
        };

        let directory = Directory::new(core.plan.fixed_nodes(&core.cluster.nodes, &core.placement));
        core.resources.lock().directory = Some(directory.clone());
        Ok(Self { directory, role })
    }

    /// Returns the task that maintains the directory. The node's resources must be open.
    ///
    /// A member node registers now, so that its first message can be answered.
    pub(super) async fn enter(self, core: &Arc<NodeCore>) -> Result<Boxed<Result<()>>> {
        let wal = core.resources.lock().wal.clone();
        let disks = wal.as_ref().map(Disks::open).transpose()?;
        if let Role::Fixed(constants) = self.role {
            witness_members(core)?;
            let description = Description::new(core, constants);
            return registry::serve(core, description, self.directory, disks);
        }

        let settings = &core.cluster.settings;
        let terms = Terms::new(core.model, core.identity, &core.plan, settings);
        let entry = Entry::new(terms, core.spec(), &core.plan, |process| {
            core.is_local(process)
        });
        if let Some(disks) = &disks {
            for id in &entry.ids {
                disks.record(id, host::unique()?);
            }
            disks.flushed().await?;
        }

        let mut log = None;
        if let Some(wal) = &wal {
            log = Some(MemberLog::start(wal, entry.ids.clone(), settings.mailboxes.clone()).await?);
        }
        registration::register(core, entry, disks, log, self.directory).await
    }
}

/// Gives the restored members `ids` the identity `disk` in `wal`, so that fixed nodes expel the originals.
pub(super) fn renew_disks<'v>(
    wal: &Wal,
    ids: impl Iterator<Item = &'v Value>,
    disk: u64,
) -> io::Result<()> {
    let mut ids = ids.peekable();
    if ids.peek().is_some() {
        let disks = Disks::open(wal)?;
        for id in ids {
            disks.replace(id, disk);
        }
    }
    Ok(())
}

/// Fails if other machines could join through `node`, which listens on `address`, without authentication.
/// Not even `no_secret` allows that.
fn check_protection(node: &NodeSpec, address: SocketAddr, settings: &Settings) -> Result<()> {
    if settings.is_protected() || is_loopback(address) {
        return Ok(());
    }

    Err(Error::new(format!(
        "`{}` listens on {address}, where anyone could join an open set: set `secret_file` or `tls` in `[mailboxes]`",
        node.name
    )))
}
