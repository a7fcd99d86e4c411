//! Sorted trees whose leaves hold a value beside each key.
//!
//! An insertion into such a tree copies one path instead of two, and a lookup finds the key and the value in one
//! allocation. The tree can also be read as a plain list of its keys, or of its values. An edit through such a list
//! replaces the leaf with a plain one, after which the methods of this module must not be used on that copy.

use std::any::{Any, TypeId};
use std::mem;

use super::chunk::{capacity, Chunk, Column, Item, Storage, COLUMN_CAPACITY};
use super::node::{ItemType, Node};
use super::sorted::{first_keys, Key};
use super::tree::Tree;

/// The keys and values of a leaf.
pub(crate) struct Entries<K, V> {
    keys: Column<(K, ())>,
    values: Column<V>,
}

impl<K: Item, V: Item> Storage for Entries<K, V> {
    fn column(&self, item_type: TypeId) -> &dyn Any {
        if item_type == TypeId::of::<(K, ())>() {
            // The value is usually read next. This read overlaps its cache miss with those of the keys.
            std::hint::black_box(self.values.len());
            &self.keys
        } else {
            &self.values
        }
    }
}

impl<K: Key, V: Item> Entries<K, V> {
    /// `true` if keys and values of these types should share leaves.
    ///
    /// Plain keys, such as integers, are faster in long leaves of their own. A leaf must not exceed the capacity of
    /// either list, because a list splits a leaf only once for each insertion.
    pub(crate) const IS_SUITABLE: bool = mem::needs_drop::<K>()
        && capacity::<K>() >= COLUMN_CAPACITY
        && capacity::<V>() >= COLUMN_CAPACITY;

    const ITEM_TYPE: ItemType = ItemType {
        capacity: COLUMN_CAPACITY,
        join: |left, right| Self::copy(&[left, right]),
        first_items: Some(first_keys::<K>),
    };

    /// Returns `true` if a reader can select each column by its type.
    pub(crate) fn has_distinct_types() -> bool {
        TypeId::of::<(K, ())>() != TypeId::of::<V>()
    }

    fn new() -> Self {
        Self {
            keys: Column::new(),
            values: Column::new(),
        }
    }

    /// Copies the entries of `leaves` into one leaf.
    fn copy(leaves: &[&Node]) -> Node {
        let mut entries = Self::new();
        for leaf in leaves {
            extend(&mut entries.keys, leaf);
            extend(&mut entries.values, leaf);
        }

        let len = entries.keys.len();
        Node::leaf(Chunk::of(entries), len)
    }

    /// Returns the entries of a leaf for mutation. The caller must leave `new_len` of them.
    fn make_mut(leaf: &mut Node, new_len: usize) -> &mut Self {
        let is_exclusive = matches!(leaf, Node::Leaf { chunk, len, .. }
            if !chunk.is_shared() && chunk.items::<V>().len() == usize::from(*len));
        if !is_exclusive {
            *leaf = Self::copy(&[leaf]);
        }

        let Node::Leaf { chunk, len, .. } = leaf else {
            unreachable!("a copy of a leaf is a leaf")
        };
        *len = new_len as u16;
        chunk.storage_mut()
    }

    /// Returns the value at a position that is within bounds.
    pub(crate) fn value_mut(tree: &mut Tree, at: usize) -> &mut V {
        let (leaf, offset) = tree.leaf_at_mut(at);
        &mut Self::make_mut(leaf, leaf.len()).values[offset]
    }

    /// Inserts an entry at the position that a search has returned for its key.
    pub(crate) fn insert(tree: &mut Tree, at: usize, key: K, value: V) {
        let mut entry = Some((key, value));
        tree.edit(at, &Self::ITEM_TYPE, &mut |leaf, offset| {
            let (key, value) = entry.take()?;
            let mut sibling = split_if_full(leaf, offset, &Self::ITEM_TYPE);
            let (target, offset) = match &mut sibling {
                Some(sibling) if offset >= leaf.len() => {
                    let offset = offset - leaf.len();
                    Self::make_mut(leaf, leaf.len());
                    (sibling, offset)
                }
                Some(sibling) => {
                    // A window would keep the entries of the other half alive after their removal.
                    Self::make_mut(sibling, sibling.len());
                    (leaf, offset)
                }
                None => (leaf, offset),
            };

            let entries = Self::make_mut(target, target.len() + 1);
            entries.keys.insert(offset, (key, ()));
            entries.values.insert(offset, value);
            sibling
        });
    }

    /// Removes the entry at a position that is within bounds.
    pub(crate) fn remove(tree: &mut Tree, at: usize) {
        tree.edit(at, &Self::ITEM_TYPE, &mut |leaf, offset| {
            if leaf.len() == 1 {
                *leaf = Node::Empty;
                return None;
            }

            let entries = Self::make_mut(leaf, leaf.len() - 1);
            entries.keys.remove(offset);
            entries.values.remove(offset);
            None
        });
    }
}

/// Makes room for an insertion at `offset`, and returns the leaf's new right sibling if it was full.
fn split_if_full(leaf: &mut Node, offset: usize, item_type: &ItemType) -> Option<Node> {
    let len = leaf.len();
    if len < item_type.capacity {
        return None;
    }

    // Ascending insertions, as when a function is decoded, leave full leaves behind.
    let middle = if offset == len { len } else { len / 2 };
    let sibling = leaf.slice(middle..len, item_type);
    *leaf = leaf.slice(0..middle, item_type);
    Some(sibling)
}

fn extend<T: Item>(column: &mut Column<T>, leaf: &Node) {
    for item in leaf.items::<T>() {
        column.push(item.clone());
    }
}
