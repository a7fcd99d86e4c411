//! The log of failed logins and of changes to users and roles. It never contains a password, a hash or a token.

use std::time::Duration;

use mpcal_runtime::host;

use super::CALL;
use super::policy::{Grant, Policy};
use crate::etcd::EtcdService;
use crate::throttle::Throttle;

/// The shortest interval between two comparisons of the policy, which keeps them from slowing down writes.
const INTERVAL: Duration = Duration::from_millis(100);
/// The number of characters of a name or key that are logged.
const MAX_NAME: usize = 128;

/// The rate limits. They are separate, so that failed logins cannot hide a change.
#[derive(Default)]
pub(super) struct Audit {
    logins: Throttle,
    changes: Throttle<1000>,
}

impl EtcdService {
    /// Logs that the current call has failed to log in as `name`.
    pub(super) fn log_failed_login(&self, name: &str, reason: &str) {
        let _ = CALL.try_with(|call| {
            let address = call.caller.address;
            self.auth.audit.logins.warn(format!(
                "failed login as {} from {address}: {reason}",
                quoted(name)
            ));
        });
    }

    /// Logs the change that the current call is about to submit. It may take effect even if the call is cancelled.
    pub(super) fn log_requested_change(&self, before: &Policy, after: &Policy) {
        let _ = CALL.try_with(|call| {
            let user = self
                .user(before, &call.caller)
                .ok()
                .filter(|_| before.is_enabled);
            let client = user.map_or("a client".to_owned(), |(name, _)| {
                format!("user {}", quoted(name))
            });
            let address = call.caller.address;

            for change in changes(before, after) {
                self.auth.audit.changes.info(format!(
                    "{client} at {address} requests auth revision {}: {change}",
                    after.revision + 1
                ));
            }
        });
    }

    /// Logs the changes that this server applies, whichever member has received them. Never returns.
    pub(in crate::etcd) async fn log_applied_changes(self) {
        let current = || self.auth.policy(&self.handle.machine.load().store).1;
        self.handle.ready().await;

        let mut before = current();
        let mut version = 0;
        loop {
            version = self.handle.machine.changed(version).await;
            let after = current();
            if after.revision != before.revision {
                for change in changes(&before, &after) {
                    self.auth.audit.changes.info(format!(
                        "applied auth revision {}: {change}",
                        after.revision + 1
                    ));
                }
                before = after;
            }
            host::sleep(INTERVAL).await;
        }
    }
}

/// Describes the differences between two policies.
fn changes(before: &Policy, after: &Policy) -> Vec<String> {
    let mut changes = Vec::new();
    for (from, to, verb) in [(after, before, "remove"), (before, after, "add")] {
        changes.extend(
            additions(from, to)
                .iter()
                .map(|item| format!("{verb} {item}")),
        );
    }

    for (name, user) in &after.users {
        if before
            .users
            .get(name)
            .is_some_and(|old| old.stamp != user.stamp)
        {
            changes.push(format!("change the password of user {}", quoted(name)));
        }
    }
    if before.is_enabled != after.is_enabled {
        changes.push(format!(
            "{} authentication",
            if after.is_enabled {
                "enable"
            } else {
                "disable"
            }
        ));
    }
    changes
}

/// Describes the users, roles and grants that `to` has and `from` lacks.
fn additions(from: &Policy, to: &Policy) -> Vec<String> {
    let mut items = Vec::new();
    for (name, grants) in &to.roles {
        let old = from.roles.get(name);
        if old == Some(grants) {
            continue;
        }
        items.extend(old.is_none().then(|| format!("role {}", quoted(name))));
        for grant in grants
            .iter()
            .filter(|grant| old.is_none_or(|old| old.binary_search(grant).is_err()))
        {
            items.push(format!("{} for role {}", permission(grant), quoted(name)));
        }
    }

    for (name, user) in &to.users {
        let old = from.users.get(name);
        items.extend(old.is_none().then(|| format!("user {}", quoted(name))));
        for role in user
            .roles
            .iter()
            .filter(|role| old.is_none_or(|old| !old.roles.contains(*role)))
        {
            items.push(format!("role {} for user {}", quoted(role), quoted(name)));
        }
    }
    items
}

fn permission(grant: &Grant) -> String {
    let access = match (grant.reads, grant.writes) {
        (true, true) => "readwrite",
        (true, false) => "read",
        (false, _) => "write",
    };
    let [key, end] =
        [&grant.key, &grant.range_end].map(|key| quoted(&String::from_utf8_lossy(key)));
    let keys = if grant.range_end.is_empty() {
        key
    } else {
        format!("[{key}, {end})")
    };
    format!("{access} permission on {keys}")
}

/// Shortens and escapes a client's text, so that it can neither fill the log nor forge a line.
fn quoted(text: &str) -> String {
    format!("{:?}", text.chars().take(MAX_NAME).collect::<String>())
}
