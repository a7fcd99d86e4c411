//! Deltas between values, so that a write-ahead log can store a change instead of the whole value.
//!
//! [`Data::tell`] diffs a value against an earlier version and writes the delta to a [`Changes`] sink.
//! [`Data::take_in`] applies a decoded [`Change`] to rebuild the value.
//!
//! A diff skips the parts that both versions share in memory. These deltas are flat: they hold a changed item or entry
//! whole. For the types of this crate and for generated types, the log also descends into items and entries.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Data;

/// A receiver for the differences between two versions of a value, such as the encoder of a write-ahead log.
///
/// [`Data::tell`] describes the differences by calling these methods. The first call is `whole`, `items`, `entries` or
/// `fields`, and determines which calls follow. An unchanged sequence produces no calls.
pub trait Changes {
    /// Describes a change by giving the complete new value, `value`, instead of its differences from the old value.
    fn whole<T: Serialize>(&mut self, value: &T);

    /// Starts a sequence delta: removes the first `dropped` items, keeps the next `kept` items and discards the rest.
    /// The following calls of `item` append to the kept items.
    fn items(&mut self, dropped: usize, kept: usize);

    /// Adds one appended item to the diff of a sequence. Calls of this method follow a call of `items`.
    fn item<T: Serialize>(&mut self, item: &T);

    /// Starts the delta of a function or set. Each changed entry follows as a call of `entry`.
    ///
    /// If `replace_all` is `true`, those entries replace the entire contents.
    fn entries(&mut self, replace_all: bool);

    /// Adds one changed key to the diff of a function or set. `value` is the key's new value, or `None` if the key was
    /// removed.
    fn entry<K: Serialize, V: Serialize>(&mut self, key: &K, value: Option<&V>);

    /// Starts the delta of a record. Each field that may have changed follows as a call of `field`.
    ///
    /// If `replace_all` is `true`, those fields replace the entire record.
    fn fields(&mut self, replace_all: bool);

    /// Adds the field `name` to the diff of a record. `value` is the field's current value. `earlier` is its previous
    /// value, or `None` if there is no earlier version to compare with.
    fn field<T: Data>(&mut self, name: &'static str, value: &T, earlier: Option<&T>);
}

/// A difference between two versions of a value, as read back from storage. [`Data::take_in`] applies it to the older
/// version.
///
/// The new data is still encoded. `P` is a reader for that data, and implements [`Parts`].
pub enum Change<P> {
    /// A replacement of the whole value.
    Whole(P),
    /// A change to a sequence. The new sequence consists of a range of the old items, followed by newly appended items.
    Items {
        /// The number of items to remove from the front of the old sequence.
        dropped: usize,
        /// The number of old items that stay in the sequence. These are the items `dropped..dropped + kept`; any later
        /// ones are discarded.
        kept: usize,
        /// The new items to append to the sequence, still encoded. Decode each with `Parts::value`.
        added: P,
    },
    /// A change to a function or set, given as a list of inserted, updated and removed entries.
    Entries {
        /// `true` if the collection must be emptied before the entries in `changed` are applied.
        anew: bool,
        /// The entries that were inserted, updated or removed, still encoded. Decode each with `Parts::entry`.
        changed: P,
    },
    /// A change to one field of a record.
    Field {
        /// The name of the record field that changed.
        name: String,
        /// The encoded change to the field's value. Decode it with [`Parts::change`].
        change: P,
    },
}

/// A decoder for the new data inside a [`Change`], such as appended items or updated entries. Each call reads the next
/// part of that data.
///
/// A method returns `None` if the next part is not of the kind that the method decodes.
pub trait Parts: Sized {
    /// Returns `true` if the decoder has no data left to read.
    fn is_empty(&self) -> bool;

    /// Decodes the next value in the change's data. That value is either the replacement in a `Change::Whole`, or one
    /// appended item in a `Change::Items`.
    fn value<T: DeserializeOwned>(&mut self) -> Option<T>;

    /// Decodes the next changed entry in the delta of a function or set. Returns `(key, Some(new_value))` for an
    /// inserted or updated key, and `(key, None)` for a removed key.
    fn entry<K: DeserializeOwned, V: DeserializeOwned>(&mut self) -> Option<(K, Option<V>)>;

    /// Decodes the change to one field of a record. Call this on the data of a `Change::Field`.
    fn change(self) -> Option<Change<Self>>;
}
