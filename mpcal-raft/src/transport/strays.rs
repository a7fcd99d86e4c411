//! The groups for which peers send messages although this node does not run them.

use std::collections::BTreeMap;
use std::time::Duration;

use mpcal_runtime::health::{Problem, ProblemKind};
use mpcal_runtime::host;
use tokio::time::Instant;

/// The number of groups that are tracked at a time.
const MAX_GROUPS: usize = 4;
/// The time for which a group may be missing, because a node starts its groups after it has opened its port.
const GRACE_TIME: Duration = Duration::from_secs(5);
/// The time after its last message at which a group is forgotten.
const MEMORY: Duration = Duration::from_secs(10);

/// The times of the first and the last dropped message of each missing group.
#[derive(Default)]
pub(crate) struct Strays(BTreeMap<String, (Instant, Instant)>);

impl Strays {
    pub(super) fn record(&mut self, group: &str) {
        let now = host::now();
        if let Some((_, last)) = self.0.get_mut(group) {
            *last = now;
        } else if self.0.len() < MAX_GROUPS {
            self.0.insert(group.to_owned(), (now, now));
        }
    }

    /// Forgets the groups for which `is_running` returns `true`, and returns the problems of the others.
    pub(crate) fn problems(&mut self, is_running: impl Fn(&str) -> bool) -> Vec<Problem> {
        let now = host::now();
        self.0
            .retain(|group, (_, last)| now - *last < MEMORY && !is_running(group));

        let mut problems = Vec::new();
        for (group, (first, last)) in &self.0 {
            if *last - *first >= GRACE_TIME {
                let subject = format!("group `{}`", group.escape_debug());
                let message = format!(
                    "peers have sent messages for {subject} for {} s, but it does not run on this node; start its \
                     replica, or remove this node from the group",
                    (*last - *first).as_secs()
                );
                problems.push(Problem::new(ProblemKind::DroppedMessages, subject, message));
            }
        }
        problems
    }
}
