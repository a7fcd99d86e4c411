//! Read access to this server's applied state and its revision history, without contacting other servers.

use std::future::Future;

use mpcal_runtime::resource::Shared;
use mpcal_runtime::value::{Function, Str};
use tokio::sync::watch;

use crate::raft::{Change, Content, Machine, Store};

/// Read access to this server's copy of the key-value store, with a way to wait for changes. The copy may lag behind
/// the leader's.
#[derive(Clone)]
pub(crate) struct LocalStore {
    machine: Shared<Machine>,
    /// The channel that signals each change of the store. A separate task sends the signals, so that waking all
    /// watchers does not slow down the Raft server's steps.
    changes: watch::Receiver<()>,
}

impl LocalStore {
    /// Creates a reader for the key-value store inside `machine`, the server's replicated state machine.
    ///
    /// Also returns a future, which the caller must spawn. That future wakes the tasks that wait for the store to
    /// change.
    pub(crate) fn new(machine: Shared<Machine>) -> (Self, impl Future<Output = ()>) {
        let (changed, changes) = watch::channel(());
        let followed = machine.clone();
        let follow = async move {
            let mut version = 0;
            loop {
                version = followed.changed(version).await;
                changed.send_replace(());
            }
        };
        (Self { machine, changes }, follow)
    }

    pub(crate) fn now(&self) -> Store {
        self.machine.load().store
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
        self.until(|store| (self::revision(store) >= revision).then(|| store.clone())).await
    }
}

/// Returns the current revision of `store`.
pub(crate) fn revision(store: &Store) -> i64 {
    store.compacted + store.history.len() as i64
}

/// Returns the changes that the store's revision number `revision` made to the keys in `from..to`. If `from == to`, the
/// range is that single key.
///
/// Returns `None` if the revision has been compacted or does not exist yet.
pub(crate) fn changes<'s>(
    store: &'s Store,
    revision: i64,
    from: &'s Str,
    to: &'s Str,
) -> Option<impl Iterator<Item = (Str, &'s Change)>> {
    let changes = store.history.at(revision - store.compacted).ok()?;
    let one = if from == to { changes.get(from) } else { None };
    let several = (from != to).then(|| changes.iter().filter(move |(key, _)| from <= key && key < to));
    Some(one.map(|change| (from.clone(), change)).into_iter().chain(several.into_iter().flatten()))
}

/// Returns the contents of a key range at `revision`, which must not be compacted, by undoing all later changes.
///
/// Keys that did not exist at that revision may be included with version 0.
pub(crate) fn range_at_revision(store: &Store, from: &Str, to: &Str, revision: i64) -> Function<Str, Content> {
    let mut keys = match store.keys.get(from) {
        Some(content) if from == to => Function::from_iter([(from.clone(), content.clone())]),
        _ => store.keys.between(from, to),
    };
    for later in (revision + 1..=self::revision(store)).rev() {
        for (key, change) in changes(store, later, from, to).into_iter().flatten() {
            keys.insert(key, change.before.clone());
        }
    }
    keys
}
