//! The decoding of a CRDT's map, in which two keys may have become equal since they were encoded.
//!
//! That happens to opaque values after an edit of their type. The entries are then joined as a merge would join them.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};

/// Decodes a map of sets. Equal keys get the union of their sets.
pub(super) fn unite<'de, D, K, T>(deserializer: D) -> Result<BTreeMap<K, BTreeSet<T>>, D::Error>
where
    D: Deserializer<'de>,
    K: Deserialize<'de> + Ord,
    T: Deserialize<'de> + Ord,
{
    let join: fn(&mut BTreeSet<T>, BTreeSet<T>) = |ours, theirs| ours.extend(theirs);
    deserializer.deserialize_map(Joining(BTreeMap::new(), join))
}

/// Decodes a map. Equal keys get the greatest of their values.
pub(super) fn keep_greatest<'de, D, K, V>(deserializer: D) -> Result<BTreeMap<K, V>, D::Error>
where
    D: Deserializer<'de>,
    K: Deserialize<'de> + Ord,
    V: Deserialize<'de> + Ord,
{
    let join: fn(&mut V, V) = |ours, theirs| {
        if theirs > *ours {
            *ours = theirs;
        }
    };
    deserializer.deserialize_map(Joining(BTreeMap::new(), join))
}

/// A visitor that fills a map, and passes the values of equal keys to a function.
struct Joining<K, V>(BTreeMap<K, V>, fn(&mut V, V));

impl<'de, K: Deserialize<'de> + Ord, V: Deserialize<'de>> Visitor<'de> for Joining<K, V> {
    type Value = BTreeMap<K, V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
        let Self(mut map, join) = self;
        while let Some((key, value)) = entries.next_entry::<K, V>()? {
            match map.entry(key) {
                Entry::Vacant(entry) => {
                    entry.insert(value);
                }
                Entry::Occupied(entry) => join(entry.into_mut(), value),
            }
        }
        Ok(map)
    }
}

#[cfg(test)]
mod tests {
    use crate::base::encoding::{decode, encode};
    use crate::resource::{Crdt, LastWriterWinsMap};

    #[test]
    fn the_later_write_of_two_equal_keys_wins() {
        let write = |time: u64, value: i64| (7_i64, ((time, 1_u64), Some(value)));
        for entries in [[write(1, 30), write(2, 20)], [write(2, 20), write(1, 30)]] {
            let stored = encode(&(entries.to_vec(), 2_u64));
            let map: LastWriterWinsMap<i64, i64> = decode(&stored).unwrap();
            assert_eq!(map.content().unwrap().get(&7), Some(&20));
        }
    }
}
