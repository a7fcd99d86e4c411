//! Sorted trees whose leaves hold a value beside each key.
//!
//! An insertion into such a tree copies one path instead of two, and a lookup finds the key and the value in one
//! allocation. The tree can also be read as a plain list of its keys, or of its values. An edit through such a list
//! replaces the leaf with a plain one, after which the methods of this module must not be used on that copy.

use std::any::{Any, TypeId};
use std::mem;

use super::chunk::{COLUMN_CAPACITY, Chunk, Column, Item, Storage, capacity};
use super::derived::Indexes;
use super::node::{ItemType, Node};
use super::sorted::{Key, separate};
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
        splice: Self::splice,
        separate: Some(separate::<K>),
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

    /// Returns the value at a position that is within bounds. The edited tree gets `indexes`.
    pub(crate) fn value_mut(tree: &mut Tree, at: usize, indexes: Option<Indexes>) -> &mut V {
        let (leaf, offset) = tree.leaf_at_mut(at, &Self::ITEM_TYPE, indexes);
        &mut Self::make_mut(leaf, leaf.len()).values[offset]
    }

    /// Inserts an entry at the position that a search has returned for its key.
    pub(crate) fn insert(tree: &mut Tree, at: usize, key: K, value: V) {
        let mut entry = Some((key, value));
        tree.insert(at, &Self::ITEM_TYPE, &mut |leaf, offset| {
            let (key, value) = entry.take()?;
            Self::insert_in_leaf(leaf, offset, key, value)
        });
    }

    /// Removes the entry at a position that is within bounds.
    pub(crate) fn remove(tree: &mut Tree, at: usize) {
        tree.remove(at, &Self::ITEM_TYPE);
    }

    fn splice(leaf: &mut Node, offset: usize, removes: bool, entry: &Node) -> Option<Node> {
        let len = leaf.len();
        match (removes, entry.items::<V>().first().cloned()) {
            (false, value) => {
                let (key, ()) = entry.items::<(K, ())>().first()?;
                return Self::insert_in_leaf(leaf, offset, key.clone(), value?);
            }
            (true, Some(value)) => Self::make_mut(leaf, len).values[offset] = value,
            (true, None) if len == 1 => *leaf = Node::Empty,
            (true, None) => {
                let entries = Self::make_mut(leaf, len - 1);
                entries.keys.remove(offset);
                entries.values.remove(offset);
            }
        }
        None
    }

    /// Inserts an entry into a leaf, and returns the leaf's new right sibling if it was full.
    fn insert_in_leaf(leaf: &mut Node, offset: usize, key: K, value: V) -> Option<Node> {
        let len = leaf.len();
        if len < COLUMN_CAPACITY {
            let entries = Self::make_mut(leaf, len + 1);
            entries.keys.insert(offset, (key, ()));
            entries.values.insert(offset, value);
            return None;
        }

        // Ascending insertions, as when a function is decoded, leave full leaves behind.
        let middle = if offset == len { len } else { len / 2 };
        let mut moved = Self::new();
        if middle < len {
            let entries = Self::make_mut(leaf, middle);
            move_tail(&mut entries.keys, middle, &mut moved.keys);
            move_tail(&mut entries.values, middle, &mut moved.values);
        }

        let mut sibling = Node::leaf(Chunk::of(moved), len - middle);
        match offset.checked_sub(middle) {
            None => Self::insert_in_leaf(leaf, offset, key, value),
            Some(offset) => Self::insert_in_leaf(&mut sibling, offset, key, value),
        };
        Some(sibling)
    }
}

/// Moves the items from the position `start` on. Copies would update their reference counts, each a cache miss.
fn move_tail<T>(from: &mut Column<T>, start: usize, to: &mut Column<T>) {
    for item in from.drain(start..) {
        to.push(item);
    }
}

fn extend<T: Item>(column: &mut Column<T>, leaf: &Node) {
    for item in leaf.items::<T>() {
        column.push(item.clone());
    }
}
