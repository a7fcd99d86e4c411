//! Orphans: stored values and logs that nothing reads.
//!
//! An orphan usually means that state was renamed or moved, and would silently restart from its initial value. The node
//! cannot tell that from state that the model no longer has, so the operator lists the latter in `discard`.

use super::cluster::Settings;
use super::error::{Error, Result, list};
use super::identity;
use super::node::NodeCore;
use crate::base::shard_name;
use crate::host::{self, log_warning};

impl Settings {
    /// Returns `true` if `discard` covers the stored `name`.
    pub(super) fn discards(&self, name: &str) -> bool {
        let unsharded = shard_name::unqualify(name).unwrap_or(name);
        let mut entries = self.discard.iter();
        entries.any(|entry| is_part_of(name, entry) || is_part_of(unsharded, entry))
    }
}

/// Returns `true` if `name` is `whole`, or one of its entries, instances, variables or mailboxes.
fn is_part_of(name: &str, whole: &str) -> bool {
    name.strip_prefix(whole)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with(['[', '(', '.', '/', ' ']))
}

impl NodeCore {
    /// Fails if the node's log has orphans, except those that are to be discarded, which it returns.
    pub(super) fn check_orphans(&self) -> Result<Vec<String>> {
        let Some(wal) = self.opened_wal() else {
            return Ok(Vec::new());
        };
        let (obsolete, unused): (Vec<_>, Vec<_>) = wal
            .unclaimed()
            .into_iter()
            .partition(|name| self.cluster.settings.discards(name));
        let (waiting, orphans): (Vec<_>, Vec<_>) = unused
            .into_iter()
            .partition(|name| wal.is_waiting_outbox(name));

        // The members of an open set never have an address at the start.
        if !waiting.is_empty() && self.plan.open_sets.is_empty() {
            log_warning(&format!(
                "the log of `{}` holds outboxes whose receivers are on no other node: {}; their messages wait until you \
                 restore those receivers, or list the outboxes in `discard` in the cluster file",
                self.spec().name,
                list(waiting)
            ));
        }
        if orphans.is_empty() {
            return Ok(obsolete);
        }

        Err(Error::new(format!(
            "the log of `{}` holds values that none of its processes uses: {}; renamed or moved state starts from its \
             initial value, so call `.stored_as(NEW, OLD)` on the deployment or undo the change; to delete obsolete \
             values, list them in `discard` in the cluster file",
            self.spec().name,
            list(&orphans)
        )))
    }

    /// Reports each log in the data directory whose node the cluster does not have.
    pub(super) fn check_foreign_logs(&self) -> Result<()> {
        // A member that has joined knows only the fixed nodes. Its own name follows from its id, so it was not renamed.
        let is_member_name = |name: &str| {
            let process = name.split('-').next().unwrap_or(name);
            self.plan.open_sets.contains_key(process)
        };
        let member_nodes = self.plan.member_nodes(&self.placement);
        let is_member_node = member_nodes.contains(&self.index);
        if is_member_node && is_member_name(&self.spec().name) {
            return Ok(());
        }

        let disk = host::disk();
        for file in disk.names(self.data()).unwrap_or_default() {
            let file = file.to_string_lossy();
            let replica = file
                .split_once('@')
                .filter(|_| identity::has_entered(&self.data().join(&*file)));
            let Some(owner) = file
                .strip_suffix(".wal")
                .or(replica.map(|(owner, _)| owner))
            else {
                continue;
            };
            if is_member_name(owner) || self.cluster.nodes.iter().any(|node| node.name == owner) {
                continue;
            }

            let problem = format!(
                "no node reads {}/{file}: a renamed node starts from its initial values, so name it `{owner}` \
                 again, or move {file} and {file}.* away if they are obsolete",
                self.data().display()
            );

            // A node that has a log was not renamed, and a member does not know the names of the other members.
            if is_member_node || disk.exists(&self.log_path())? {
                log_warning(&problem);
            } else {
                return Err(Error::new(problem));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_of_discard_covers_its_parts_in_every_shard() {
        let settings = Settings {
            discard: vec!["net".to_owned(), "mpcal.shard-2".to_owned()],
            ..Settings::default()
        };
        for name in [
            "net",
            "net[1]",
            "net to 2",
            "mpcal.shard-1.net",
            "mpcal.shard-2.x",
        ] {
            assert!(settings.discards(name), "{name}");
        }
        for name in ["network", "net_2", "subnet", "mpcal.shard-20.x"] {
            assert!(!settings.discards(name), "{name}");
        }
    }
}
