//! The reload of a running node's cluster file, which updates its peers and warns of the changes that need a restart.

use std::fmt::Debug;

use super::options::NodeOptions;
use crate::deploy::cluster::{NodeSpec, Settings};
use crate::deploy::definition::Definition;
use crate::deploy::error::{Error, Result, list};
use crate::deploy::node::NodeCore;
use crate::host::log_warning;
use crate::resource::MailboxConfig;

impl Definition {
    /// Updates the peers of `node`, which was started with `options`. Does nothing for a member that has joined.
    pub(super) fn reload(&self, options: &NodeOptions, node: &NodeCore) -> Result<()> {
        let Some(path) = options.own_file() else {
            return Ok(());
        };

        let cluster = self.load(path)?;
        let (_, identity) = self.survey(&cluster.constants, &cluster.settings.initial)?;
        if identity != node.identity {
            return Err(Error::new(
                "the constants and the initial values of global variables change only when all nodes restart",
            ));
        }

        let spec = &cluster.nodes[cluster.position(&node.spec().name)?];
        #[cfg(feature = "replicas")]
        let spec = &node.replica.as_ref().map_or_else(
            || spec.clone(),
            |replica| replica.own_part(spec, node.spec()),
        );
        node.update_peers(&cluster.nodes, &cluster.settings)?;
        tracing::info!("updated the peers from {}", path.display());

        let mut ignored = changed_settings(&node.cluster.settings, &cluster.settings);
        if has_node_changed(node.spec(), spec, options) {
            ignored.push("[[node]]");
        }
        if !ignored.is_empty() {
            log_warning(&format!(
                "this node has not applied the changes to {} in {}, because a reload updates only its peers: restart it",
                list(ignored),
                path.display()
            ));
        }
        Ok(())
    }
}

/// Returns the keys and tables of the cluster file in which `new` differs from `old`.
fn changed_settings(old: &Settings, new: &Settings) -> Vec<&'static str> {
    let comparisons = [
        ("data", old.data == new.data),
        ("drain", old.drain == new.drain),
        ("peer_wait", old.peer_wait == new.peer_wait),
        (
            "accept_other_versions",
            old.accept_other_versions == new.accept_other_versions,
        ),
        (
            "expose_variables",
            old.expose_variables == new.expose_variables,
        ),
        ("discard", old.discard == new.discard),
        ("lost_data", old.tolerates_loss() == new.tolerates_loss()),
        ("shards", old.shards == new.shards),
        ("max_members", old.max_members == new.max_members),
        (
            "election_timeout",
            old.election_timeout == new.election_timeout,
        ),
        (
            "compatible",
            old.mailboxes.compatible == new.mailboxes.compatible,
        ),
        ("[initial]", old.initial.table == new.initial.table),
        ("[mailboxes]", is_same_table(&old.mailboxes, &new.mailboxes)),
        ("[log]", prints_alike(&old.log, &new.log)),
        (
            "[failure_detector]",
            prints_alike(&old.failure_detector, &new.failure_detector),
        ),
        ("[resources]", old.resources == new.resources),
    ];
    let changed = comparisons.into_iter().filter(|(_, is_same)| !is_same);
    changed.map(|(key, _)| key).collect()
}

/// Returns `true` if two configurations agree on the table `[mailboxes]`, and on the contents of its secret files.
fn is_same_table(old: &MailboxConfig, new: &MailboxConfig) -> bool {
    // `compatible` is a key outside of the table.
    let table = |config: &MailboxConfig| MailboxConfig {
        compatible: Vec::new(),
        ..config.clone()
    };
    old.has_same_credentials(new) && prints_alike(&table(old), &table(new))
}

/// Compares two values of a public type that does not implement `PartialEq`.
fn prints_alike(old: &dyn Debug, new: &dyn Debug) -> bool {
    format!("{old:?}") == format!("{new:?}")
}

/// Returns `true` if the node's own table has changed in a key that `options` do not override.
fn has_node_changed(old: &NodeSpec, new: &NodeSpec, options: &NodeOptions) -> bool {
    // A running member node has replaced a port of 0.
    (new.address.port() != 0 && old.address != new.address)
        || (options.data.is_none() && old.data != new.data)
        || (options.metrics.is_none() && old.metrics != new.metrics)
        || old.listen != new.listen
        || old.settings != new.settings
}
