//! The address book that network resources share, and that can change while they run.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use crate::host::Address;
use crate::resource::local::waiters::Waiters;

/// A shared address book: the address at which each process, mailbox or replica is reached.
///
/// Clones refer to the same book. Every resource that was opened with it follows its changes:
///
/// | Resource | A peer is added, or gets another address | A peer is removed |
/// | --- | --- | --- |
/// | [`Mailboxes`](crate::resource::Mailboxes) | Queued messages go to the new address. | The peer counts as unreachable. Relaxed messages are dropped. Other messages stay queued in case the peer is added again, and a full outbox blocks its senders. |
/// | [`FailureDetector`](crate::resource::FailureDetector) | The peer is watched at the new address. | The peer is suspected. |
/// | [`Replica`](crate::resource::Replica) | The peer receives the state that it lacks. | The peer receives no more updates. |
/// | [`ReplicatedSet`](crate::resource::ReplicatedSet) | A member is reached at the new address. The set of members does not change. | The member counts as down. |
///
/// # Examples
/// ```
/// use mpcal_runtime::resource::Peers;
///
/// let peers = Peers::from_iter([(1, "node1.example:7000".parse()?)]);
/// let shared = peers.clone();
/// peers.insert(2, "node2.example:7000".parse()?);
/// peers.remove(&1);
/// assert_eq!(shared.to_map().into_keys().collect::<Vec<_>>(), [2]);
/// # Ok::<(), mpcal_runtime::host::AddressError>(())
/// ```
pub struct Peers<K>(Arc<Book<K>>);

struct Book<K> {
    addresses: Mutex<BTreeMap<K, Address>>,
    changes: Changes,
}

/// The notifications of an address book's changes.
#[derive(Default)]
pub(crate) struct Changes {
    /// The number of calls of `insert` and `remove`.
    version: AtomicU64,
    waiters: Waiters,
}

impl Changes {
    fn announce(&self) {
        self.version.fetch_add(1, Ordering::SeqCst);
        self.waiters.wake();
    }

    /// Waits until the book has been changed since the version `seen`, which starts at 0, and updates `seen`. This method
    /// is cancel safe.
    pub(in crate::resource) async fn next(&self, seen: &mut u64) {
        let newer = || Some(self.version.load(Ordering::SeqCst)).filter(|version| version != seen);
        *seen = self.waiters.until(newer).await;
    }

    /// Waits until `condition` holds for the book. This method is cancel safe.
    pub(in crate::resource) async fn until(&self, condition: impl Fn() -> bool) {
        self.waiters.until(|| condition().then_some(())).await;
    }
}

impl<K: Ord + Clone> Peers<K> {
    /// Creates an empty address book.
    #[must_use]
    pub fn new() -> Self {
        Self::from_iter([])
    }

    /// Adds a peer or changes its address. Returns the previous address.
    pub fn insert(&self, peer: K, address: Address) -> Option<Address> {
        let previous = self.0.addresses.lock().insert(peer, address);
        self.0.changes.announce();
        previous
    }

    /// Removes a peer. Returns its address, or `None` if it was not listed.
    pub fn remove(&self, peer: &K) -> Option<Address> {
        let previous = self.0.addresses.lock().remove(peer);
        self.0.changes.announce();
        previous
    }

    /// Returns the address of a peer, or `None` if it is not listed.
    #[must_use]
    pub fn get(&self, peer: &K) -> Option<Address> {
        self.0.addresses.lock().get(peer).cloned()
    }

    /// Returns a copy of the current entries.
    #[must_use]
    pub fn to_map(&self) -> BTreeMap<K, Address> {
        self.0.addresses.lock().clone()
    }

    /// Returns the entries in ascending order, with `convert` applied to each peer.
    pub(in crate::resource) fn map_entries<T>(&self, convert: fn(&K) -> T) -> Vec<(T, Address)> {
        let mut entries = Vec::new();
        for (peer, address) in self.0.addresses.lock().iter() {
            entries.push((convert(peer), address.clone()));
        }
        entries
    }

    pub(in crate::resource) fn contains<Q: Ord + ?Sized>(&self, peer: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.0.addresses.lock().contains_key(peer)
    }

    pub(in crate::resource) fn changes(&self) -> &Changes {
        &self.0.changes
    }

    /// Waits for the [next change](Changes::next), and returns the entries. This method is cancel safe.
    pub(in crate::resource) async fn changed(&self, seen: &mut u64) -> BTreeMap<K, Address> {
        self.0.changes.next(seen).await;
        self.to_map()
    }
}

impl<K> Clone for Peers<K> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K: Ord + Clone> Default for Peers<K> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: fmt::Debug> fmt::Debug for Peers<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.addresses.lock().fmt(f)
    }
}

impl<K: Ord> FromIterator<(K, Address)> for Peers<K> {
    fn from_iter<I: IntoIterator<Item = (K, Address)>>(entries: I) -> Self {
        // `collect` would compile a sorting function for each type of iterator.
        let mut addresses = BTreeMap::new();
        addresses.extend(entries);
        Self(Arc::new(Book {
            addresses: Mutex::new(addresses),
            changes: Changes::default(),
        }))
    }
}

impl<K: Ord + Clone> From<&BTreeMap<K, SocketAddr>> for Peers<K> {
    fn from(addresses: &BTreeMap<K, SocketAddr>) -> Self {
        addresses
            .iter()
            .map(|(peer, address)| (peer.clone(), Address::from(*address)))
            .collect()
    }
}
