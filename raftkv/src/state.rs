//! Read access to this server's applied state and its revision history, without contacting other servers.

mod past;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::future::Future;
use std::sync::Arc;

use mpcal_runtime::resource::Shared;
use mpcal_runtime::value::Str;

pub(crate) use self::past::{PastIndex, View};
use crate::raft::{Action, Blob, Change, Command, Delta, Machine, Store};
use crate::signal;
use crate::store::{CORRUPT_ALARM, KeyRange};

/// Read access to this server's copy of the key-value store, with a way to wait for changes. The copy may lag behind
/// the leader's.
#[derive(Clone)]
pub(crate) struct LocalStore {
    machine: Shared<Machine>,
    /// The channel that signals each change of the store. A separate task sends the signals, so that no commit
    /// holds its locks while the watchers are woken.
    changes: signal::Receiver<()>,
    past: Arc<PastIndex>,
}

impl LocalStore {
    /// Creates a reader for the key-value store inside `machine`, the server's replicated state machine.
    ///
    /// Also returns a future, which the caller must spawn. That future wakes the tasks that wait for the store to
    /// change.
    pub(crate) fn new(machine: Shared<Machine>) -> (Self, impl Future<Output = ()>) {
        let (changed, changes) = signal::channel(());
        let followed = machine.clone();
        let follow = async move {
            let mut version = 0;
            loop {
                version = followed.changed(version).await;
                changed.send_replace(());
            }
        };
        (
            Self {
                machine,
                changes,
                past: Arc::default(),
            },
            follow,
        )
    }

    pub(crate) fn now(&self) -> Store {
        self.inspect(Store::clone)
    }

    /// Calls `inspect` with the current store, without cloning it. `inspect` must be quick, and must not use `self`.
    pub(crate) fn inspect<R>(&self, inspect: impl FnOnce(&Store) -> R) -> R {
        self.machine.inspect(|machine| inspect(&machine.store))
    }

    /// Returns the keys in `range` as they were at `revision`, which must be between the compacted and the current
    /// revision of `store`.
    pub(crate) fn view<'s>(
        &self,
        store: &'s Store,
        range: &'s KeyRange,
        revision: i64,
    ) -> View<'s> {
        self.past.view(store, range, revision)
    }

    /// Waits until the state has changed since the previous call.
    ///
    /// # Cancel safety
    /// This method is cancel safe: the next call reports a change that a cancelled call missed.
    pub(crate) async fn changed(&mut self) {
        if self.changes.changed().await.is_err() {
            // The server has stopped, so the waiting task is about to be dropped as well.
            std::future::pending().await
        }
    }

    /// Waits until the store satisfies a condition. Calls `select` on the store at once, and again after each change.
    /// Returns the value of the first `Some` that `select` returns.
    pub(crate) async fn until<T>(&self, mut select: impl FnMut(&Store) -> Option<T>) -> T {
        let mut state = self.clone();
        loop {
            if let Some(found) = select(&state.now()) {
                return found;
            }
            state.changed().await;
        }
    }

    /// Waits until this server's replica of the key-value store has applied all changes up to `revision`. Returns a
    /// copy of the replica.
    pub(crate) async fn wait_for_revision(&self, revision: i64) -> Store {
        self.until(|store| (self::revision(store) >= revision).then(|| store.clone()))
            .await
    }
}

/// Returns the current revision of `store`.
pub(crate) fn revision(store: &Store) -> i64 {
    store.compacted + store.history.len() as i64
}

/// Returns the size of the keys, the values and the history of `store`, in bytes. The quota limits this size.
pub(crate) fn size(store: &Store) -> i64 {
    store.live + store.past
}

/// The member id in an alarm that cannot be attributed to a member.
pub(crate) const WHOLE_CLUSTER: u64 = 0;

/// Returns the ids of the members that have the alarm whose entry of `meta` is `entry`.
pub(crate) fn alarmed_members(store: &Store, entry: &Str) -> BTreeSet<u64> {
    let ids = store.meta.get(entry).map_or(&[][..], |meta| &meta.value);
    let (ids, _) = ids.as_chunks();
    ids.iter().copied().map(u64::from_be_bytes).collect()
}

/// Returns `true` if the `CORRUPT` alarm of `store` names `member`.
pub(crate) fn has_diverged(store: &Store, member: i64) -> bool {
    alarmed_members(store, &CORRUPT_ALARM).contains(&member.unsigned_abs())
}

/// Returns `true` if the `CORRUPT` alarm of `store` names `member`, or names no member in particular.
pub(crate) fn may_have_diverged(store: &Store, member: i64) -> bool {
    let named = alarmed_members(store, &CORRUPT_ALARM);
    named.contains(&member.unsigned_abs()) || named.contains(&WHOLE_CLUSTER)
}

/// Returns `true` if `store` has the `CORRUPT` alarm, and `command` may change keys, leases or the history. Users and
/// alarms can still be changed.
pub(crate) fn is_blocked_by_corruption(store: &Store, command: &Command) -> bool {
    let is_allowed = |action: &Action| {
        matches!(
            action,
            Action::SetMeta { .. }
                | Action::DeleteMeta { .. }
                | Action::Configure { .. }
                | Action::Renew { .. }
        )
    };
    let mut actions = command.then.iter().chain(command.otherwise.iter());
    store.meta.get(&CORRUPT_ALARM).is_some() && !command.reads && !actions.all(is_allowed)
}

/// Returns the first revision at which a watch of `store` can start.
///
/// That is the compacted revision, unless it made no changes or an earlier release discarded them.
pub(crate) fn first_retained(store: &Store) -> i64 {
    store.compacted + i64::from(store.boundary.steps.is_empty())
}

/// Returns the changes that `revision` made, or `None` if `store` no longer has the revision or does not have it
/// yet. A store has some revisions that are already compacted.
pub(crate) fn delta(store: &Store, revision: i64) -> Option<&Delta> {
    let index = revision.checked_sub(store.compacted)?;
    if index > 0 {
        return store.history.at(index).ok();
    }
    let boundary =
        Some(&store.boundary).filter(|boundary| index == 0 && !boundary.steps.is_empty());
    let position = index + store.discarded.len() as i64;
    (position > 0)
        .then(|| store.discarded.at(position).ok())
        .flatten()
        .or(boundary)
}

/// Iterates over the changes to the keys in `range`, in the order of the actions that made them.
pub(crate) fn changes<'d>(
    delta: &'d Delta,
    range: &'d KeyRange,
) -> impl Iterator<Item = (Blob, &'d Change)> {
    delta.steps.iter().flat_map(|step| range.select(step))
}
