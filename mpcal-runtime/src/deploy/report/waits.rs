//! The relation between a process's blocked paths and the model's links: what it waits for, and what it leaves unread.

use std::collections::BTreeMap;

use super::UnreadReport;
use super::flow::Flow;
use crate::deploy::aliasing::Provider;
use crate::deploy::node::NodeCore;
use crate::resource::StalledInbox;
use crate::txn::explanation::{BlockedPath, Obstacle};
use crate::value::abridged;

/// The stalled inboxes of one process, each with the variable of its link.
pub(super) type StalledInboxes = Vec<(String, StalledInbox)>;

impl NodeCore {
    /// Returns the stalled inboxes of this model and shard, by the position of their reader.
    pub(super) fn stalled_inboxes(&self) -> BTreeMap<usize, StalledInboxes> {
        let mut by_reader = BTreeMap::<_, Vec<_>>::new();
        let links = self.resources.lock().links.clone();
        for (variable, link) in links {
            let stalled = link.upgrade().map(|link| link.stalled_inboxes());
            let Some(stalled) = stalled.filter(|inboxes| !inboxes.is_empty()) else {
                continue;
            };

            let readers = self.plan.receivers(&variable);
            for inbox in stalled {
                if let Some(reader) = readers.get(&inbox.index) {
                    let inboxes = by_reader.entry(*reader).or_default();
                    inboxes.push((variable.clone(), inbox));
                }
            }
        }
        by_reader
    }

    /// Describes the `stalled` inboxes of `process`, whose step has the blocked `paths`.
    pub(super) fn unread_reports(
        &self,
        process: usize,
        paths: &[BlockedPath],
        stalled: StalledInboxes,
        flow: &Flow,
    ) -> Vec<UnreadReport> {
        let mut awaited = Vec::new();
        let mut tested = Vec::new();
        for path in paths {
            match &path.obstacle {
                Obstacle::Read(resource) | Obstacle::Write(resource) => {
                    awaited.extend(self.internal_entry(process, resource));
                }
                Obstacle::Guard { .. } | Obstacle::EmptySet => {
                    let reads = path.reads.iter();
                    tested.extend(reads.filter_map(|(it, _)| self.internal_entry(process, it)));
                }
                Obstacle::Other | Obstacle::NoEffect => {}
            }
        }
        let variables: Vec<_> = awaited.iter().chain(&tested).map(|(it, _)| *it).collect();

        let describe = |(variable, inbox): (String, StalledInbox)| {
            let index = format!("[{}]", abridged(&inbox.index));
            UnreadReport {
                link: self.unsharded(&variable),
                mailbox: inbox.index.to_string(),
                messages: inbox.message_count,
                seconds: inbox.stalled_for.as_secs(),
                is_upstream: flow.is_upstream(&variable, &variables),
                is_rejected: tested.contains(&(&variable, &index)),
            }
        };
        stalled.into_iter().map(describe).collect()
    }

    /// Returns the inboxes for which the `paths` of `process` have a message and no room, such as `net[2]`.
    pub(super) fn blocked_sends(&self, process: usize, paths: &[BlockedPath]) -> Vec<String> {
        let mut inboxes = Vec::new();
        for path in paths {
            if let Obstacle::Write(resource) = &path.obstacle
                && let Some((variable, index)) = self.internal_entry(process, resource)
                && self.plan.links.contains_key(variable)
            {
                inboxes.push(self.unsharded(variable) + index);
            }
        }
        inboxes.sort();
        inboxes.dedup();
        inboxes
    }

    /// Returns `true` if only the step of another process can unblock `path`.
    pub(super) fn waits_for_processes(&self, process: usize, path: &BlockedPath) -> bool {
        let is_internal = |resource: &str| self.internal_entry(process, resource).is_some();
        let is_internal_obstacle = match &path.obstacle {
            Obstacle::Read(resource) | Obstacle::Write(resource) => is_internal(resource),
            Obstacle::Guard { .. } | Obstacle::EmptySet => true,
            // The model can take a step without an effect, so it is in no deadlock.
            Obstacle::Other | Obstacle::NoEffect => false,
        };

        // A timer that the path has read can send the step down another path, and a new member can send a message.
        is_internal_obstacle
            && path.reads.iter().all(|(resource, _)| is_internal(resource))
            && self.plan.open_sets.is_empty()
    }

    /// Splits a `resource` such as `net[1]` into the variable that its parameter stands for, and the index in its brackets.
    ///
    /// Returns `None` unless the variable is a standard link or plain. A parameter that gets an expression has no alias,
    /// and may have any resource.
    fn internal_entry<'r>(&self, process: usize, resource: &'r str) -> Option<(&str, &'r str)> {
        let name = self.plan.processes[process].name;
        let (parameter, index) = resource.split_at(resource.find('[').unwrap_or(resource.len()));

        let (variable, _) = self.plan.aliases.iter().find(|(variable, aliases)| {
            let is_link = self.plan.links.contains_key(*variable);
            aliases.iter().any(|alias| {
                let is_plain = alias.provider == Provider::Variable;
                (alias.process, alias.parameter) == (name, parameter) && (is_link || is_plain)
            })
        })?;
        Some((variable, index))
    }
}
