//! The index of a mailbox, and the address book, without the type of the indices.

use std::any::Any;
use std::borrow::Borrow;
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use super::wire;
use crate::host::Address;
use crate::resource::net::peers::{Changes, Peers};
use crate::value::{Data, Value};

/// The index of a mailbox. It orders and hashes as its concrete type does.
pub(crate) trait Index: Any + Send + Sync {
    fn as_value(&self) -> Value;

    fn encode(&self) -> Vec<u8>;

    fn compare(&self, other: &dyn Index) -> Ordering;

    fn hash_into(&self, hasher: &mut dyn Hasher);
}

impl<K: Data> Index for K {
    fn as_value(&self) -> Value {
        self.to_value()
    }

    fn encode(&self) -> Vec<u8> {
        wire::encode(self)
    }

    fn compare(&self, other: &dyn Index) -> Ordering {
        self.cmp(typed(other))
    }

    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}

/// Restores the type of `index`.
pub(super) fn typed<K: Data>(index: &dyn Index) -> &K {
    let index = (index as &dyn Any).downcast_ref();
    index.expect("all indices of a set of mailboxes have one type")
}

impl Ord for dyn Index {
    fn cmp(&self, other: &Self) -> Ordering {
        self.compare(other)
    }
}

impl PartialOrd for dyn Index {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for dyn Index {
    fn eq(&self, other: &Self) -> bool {
        self.compare(other).is_eq()
    }
}

impl Eq for dyn Index {}

impl Hash for dyn Index {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.hash_into(hasher);
    }
}

/// An owned [`Index`].
#[derive(Clone, Eq, PartialOrd, Ord)]
pub(crate) struct AnyIndex(Arc<dyn Index>);

// The derived implementation does not compile for a trait object in an `Arc`.
impl PartialEq for AnyIndex {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl AnyIndex {
    pub(crate) fn new(index: impl Data) -> Self {
        Self(Arc::new(index))
    }
}

impl std::ops::Deref for AnyIndex {
    type Target = dyn Index;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

impl Borrow<dyn Index> for AnyIndex {
    fn borrow(&self) -> &dyn Index {
        &*self.0
    }
}

/// A view of [`Peers`].
pub(crate) trait AddressBook: Send + Sync {
    /// Returns the entries in ascending order.
    fn entries(&self) -> Vec<(AnyIndex, Address)>;

    fn lists(&self, index: &dyn Index) -> bool;

    fn changes(&self) -> &Changes;
}

impl<K: Data> AddressBook for Peers<K> {
    fn entries(&self) -> Vec<(AnyIndex, Address)> {
        self.map_entries(|index| AnyIndex::new(index.clone()))
    }

    fn lists(&self, index: &dyn Index) -> bool {
        self.contains(typed::<K>(index))
    }

    fn changes(&self) -> &Changes {
        Self::changes(self)
    }
}

impl AddressBook for Peers<AnyIndex> {
    fn entries(&self) -> Vec<(AnyIndex, Address)> {
        self.map_entries(AnyIndex::clone)
    }

    fn lists(&self, index: &dyn Index) -> bool {
        self.contains(index)
    }

    fn changes(&self) -> &Changes {
        Self::changes(self)
    }
}
