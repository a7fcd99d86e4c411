//! The order in which a request passes through a model's variables.
//!
//! An idle process often has unread messages, such as the replies that came after a quorum's. It waits for its next
//! request, which is *upstream* of them. A stuck process is the reverse: it waits for a reply, while requests lie unread.
//! The two differ only in this order, which a breadth-first search from the fronts finds.

use std::collections::{BTreeMap, BTreeSet};

use crate::deploy::aliasing::{Alias, Provider};
use crate::deploy::plan::Plan;

/// The fewest processes that a request passes before it reaches each link or plain variable.
pub(super) struct Flow {
    fronts: BTreeSet<&'static str>,
    depths: BTreeMap<&'static str, usize>,
}

impl Flow {
    pub(super) fn of(plan: &Plan) -> Self {
        let mut internal_uses = Vec::new();
        let mut fronts = plan.fronts.clone();
        for (variable, aliases) in &plan.aliases {
            // The plan knows only which inboxes a process reads. If all users of a link read it, some also send.
            let is_link = plan.links.contains_key(variable);
            let has_sender = aliases.iter().any(only_sends);

            for alias in aliases {
                if is_link {
                    let may_send = only_sends(alias) || !has_sender;
                    internal_uses.push((*variable, alias.process, may_send));
                } else if alias.provider == Provider::Variable {
                    internal_uses.push((*variable, alias.process, alias.is_written));
                } else if plan.fronts.is_empty() {
                    // Work enters a model without `Requests` through a timer, or a resource of the program.
                    fronts.insert(alias.process);
                }
            }
        }

        let mut depths = BTreeMap::new();
        let mut reached = fronts.clone();
        for depth in 1..=plan.aliases.len() {
            for (variable, process, may_write) in &internal_uses {
                if *may_write && reached.contains(process) {
                    depths.entry(*variable).or_insert(depth);
                }
            }
            for (variable, process, _) in &internal_uses {
                if depths.contains_key(variable) {
                    reached.insert(process);
                }
            }
        }
        Self { fronts, depths }
    }

    /// Returns `true` if work enters the model through the process declaration `name`.
    pub(super) fn is_front(&self, name: &str) -> bool {
        self.fronts.contains(name)
    }

    /// Returns `true` if a request reaches `variable`, and does so before it reaches any of the `others`.
    pub(super) fn is_upstream(&self, variable: &str, others: &[&str]) -> bool {
        let Some(depth) = self.depths.get(variable) else {
            return false;
        };
        let mut other_depths = others.iter().filter_map(|other| self.depths.get(other));
        other_depths.all(|other| depth < other)
    }
}

/// Returns `true` if the parameter of a link has no inbox.
fn only_sends(alias: &Alias) -> bool {
    alias.keys.as_ref().is_some_and(Vec::is_empty)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_upstream_of_the_replies_that_they_cause() {
        let mut plan = Plan::default();
        plan.fronts.insert("front");
        for (link, writer, reader) in [
            ("orders", "front", "router"),
            ("work", "router", "leader"),
            ("proposals", "leader", "replica"),
            ("votes", "replica", "leader"),
        ] {
            let alias = |(process, keys)| Alias {
                process,
                parameter: link,
                binding: link,
                provider: Provider::Standard,
                keys,
                is_written: false,
            };
            let aliases = [(writer, Some(Vec::new())), (reader, None)].map(alias);
            plan.aliases.insert(link, aliases.into());
            plan.links.entry(link).or_default();
        }

        let flow = Flow::of(&plan);
        assert!(flow.is_upstream("work", &["votes"]));
        assert!(!flow.is_upstream("votes", &["work"]));
        assert!(!flow.is_upstream("work", &["votes", "work"]));
    }
}
