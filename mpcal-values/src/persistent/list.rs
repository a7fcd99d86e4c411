//! A persistent list: the typed interface of a [`Tree`].

use std::cmp::Ordering;
use std::marker::PhantomData;
use std::ops::Range;

use super::chunk::{Chunk, Item, capacity};
use super::derived::Indexes;
use super::iter::Iter;
use super::node::{ItemType, Node};
use super::sharing::{self, Run};
use super::tree::Tree;

/// The length up to which an operand of a concatenation is added item by item, which is faster than joining trees.
const MAX_COPIED: usize = 4;

/// A persistent list. Access, insertion and removal at any position, slicing and concatenation take logarithmic time.
#[derive(Clone)]
pub struct List<T> {
    pub(crate) tree: Tree,
    items: PhantomData<fn() -> T>,
}

impl<T: Item> List<T> {
    pub(super) const ITEM_TYPE: ItemType = ItemType {
        capacity: capacity::<T>(),
        join: join::<T>,
        splice: splice::<T>,
        separate: None,
    };

    pub(crate) fn new() -> Self {
        Self::of(Tree::EMPTY)
    }

    pub(crate) fn of(tree: Tree) -> Self {
        Self {
            tree,
            items: PhantomData,
        }
    }

    pub(crate) fn unit(item: T) -> Self {
        let root = Node::leaf(Chunk::one(item), 1);
        Self::of(Tree::Plain(root))
    }

    pub(crate) fn len(&self) -> usize {
        self.tree.len()
    }

    /// Returns a key that identifies the list by its location in memory, for use in a [`crate::Address`]. Two live
    /// lists with the same key are equal.
    pub(crate) fn address(&self) -> [usize; 3] {
        let (address, start) = self.tree.address();
        [address, start, self.len()]
    }

    pub(crate) fn iter(&self) -> Iter<'_, T> {
        self.range(0..self.len())
    }

    /// Iterates over the items in `range`, which must be within bounds.
    pub(crate) fn range(&self, range: Range<usize>) -> Iter<'_, T> {
        self.tree.range(range)
    }

    #[inline]
    pub(crate) fn get(&self, at: usize) -> Option<&T> {
        self.tree.get(at)
    }

    /// Returns the item at a position that is within bounds.
    pub(crate) fn at(&self, at: usize) -> &T {
        self.get(at).expect("the position is within bounds")
    }

    pub(crate) fn get_mut(&mut self, at: usize) -> Option<&mut T> {
        (at < self.len()).then(|| self.at_mut(at, None))
    }

    /// Returns the item at a position that is within bounds. The edited list gets `indexes`.
    pub(crate) fn at_mut(&mut self, at: usize, indexes: Option<Indexes>) -> &mut T {
        let (leaf, offset) = self.tree.leaf_at_mut(at, &Self::ITEM_TYPE, indexes);
        &mut leaf.items_mut(leaf.len()).as_mut_slice()[offset]
    }

    pub(crate) fn push_back(&mut self, item: T) {
        self.insert(self.len(), item);
    }

    /// Inserts `item` at a position that does not exceed the length.
    pub(crate) fn insert(&mut self, at: usize, item: T) {
        self.insert_as(at, item, &Self::ITEM_TYPE);
    }

    pub(super) fn insert_as(&mut self, at: usize, item: T, item_type: &'static ItemType) {
        let mut item = Some(item);
        self.tree.insert(at, item_type, &mut |leaf, offset| {
            insert_in_leaf(leaf, offset, item.take()?, at == 0)
        });
    }

    /// Removes the item at a position that is within bounds.
    pub(crate) fn remove(&mut self, at: usize) {
        self.remove_as(at, &Self::ITEM_TYPE);
    }

    pub(super) fn remove_as(&mut self, at: usize, item_type: &'static ItemType) {
        self.tree.remove_from_list(at, item_type);
    }

    /// Returns the items in `range`, which must be within bounds.
    pub(crate) fn slice(&self, range: Range<usize>) -> Self {
        self.slice_as(range, &Self::ITEM_TYPE)
    }

    pub(super) fn slice_as(&self, range: Range<usize>, item_type: &ItemType) -> Self {
        Self::of(self.tree.slice(range, item_type))
    }

    pub(crate) fn append(&mut self, other: &Self) {
        if self.len() > MAX_COPIED && other.len() > MAX_COPIED {
            return self.tree.append(&other.tree, &Self::ITEM_TYPE);
        }

        if self.len() >= other.len() {
            for item in other.iter() {
                self.push_back(item.clone());
            }
        } else {
            let prefix = std::mem::replace(self, other.clone());
            for at in (0..prefix.len()).rev() {
                self.insert(0, prefix.at(at).clone());
            }
        }
    }

    /// Returns runs of items that this list shares in memory with `old`, in the order of this list.
    pub(crate) fn shared_runs(&self, old: &Self) -> Vec<Run> {
        sharing::shared_runs(&old.tree, &self.tree)
    }
}

fn join<T: Item>(left: &Node, right: &Node) -> Node {
    let mut items = Vec::<T>::with_capacity(left.len() + right.len());
    items.extend_from_slice(left.items());
    items.extend_from_slice(right.items());
    Node::of(items)
}

fn splice<T: Item>(leaf: &mut Node, offset: usize, removes: bool, item: &Node) -> Option<Node> {
    let len = leaf.len();
    match (removes, item.items::<T>().first().cloned()) {
        (false, item) => return insert_in_leaf(leaf, offset, item?, false),
        (true, Some(item)) => leaf.items_mut(len).as_mut_slice()[offset] = item,
        (true, None) if len == 1 => *leaf = Node::Empty,
        (true, None) => drop(leaf.items_mut::<T>(len - 1).as_mut_vec().remove(offset)),
    }
    None
}

/// Inserts `item` into a leaf, and returns the leaf's new right sibling if it was full.
fn insert_in_leaf<T: Item>(
    leaf: &mut Node,
    offset: usize,
    item: T,
    is_first: bool,
) -> Option<Node> {
    let len = leaf.len();
    if len == 0 {
        *leaf = Node::leaf(Chunk::one(item), 1);
        return None;
    }
    if len < capacity::<T>() {
        let items = leaf.items_mut(len + 1).as_mut_vec();
        if items.capacity() == len {
            items.reserve_exact(len.min(capacity::<T>() - len));
        }
        items.insert(offset, item);
        return None;
    }

    // A list that grows at one end leaves full leaves behind.
    if offset == len {
        return Some(Node::leaf(Chunk::one(item), 1));
    }
    if is_first {
        return Some(std::mem::replace(leaf, Node::leaf(Chunk::one(item), 1)));
    }

    let half = len / 2;
    let items = leaf.items_mut::<T>(half).as_mut_vec();
    let mut sibling = Node::of(items.split_off(half));
    items.shrink_to(half + 1);
    match offset.checked_sub(half) {
        None => insert_in_leaf(leaf, offset, item, false),
        Some(offset) => insert_in_leaf(&mut sibling, offset, item, false),
    };
    Some(sibling)
}

impl<T: Item + PartialEq> List<T> {
    /// Returns the number of leading positions of `run` at which this list and `old` have equal items. Items that they
    /// share in memory are skipped.
    pub(crate) fn count_equal(&self, old: &Self, run: Run) -> usize {
        sharing::count_equal(&old.tree, &self.tree, run, |old, new, run| {
            let old = &old.items::<T>()[run.old..][..run.len];
            let new = &new.items::<T>()[run.new..][..run.len];

            // A plain loop generates less code per type than iterator adapters.
            let mut count = 0;
            while count < run.len && old[count] == new[count] {
                count += 1;
            }
            count
        })
    }

    /// Returns the length of the longest common prefix.
    pub(crate) fn common_prefix(&self, other: &Self) -> usize {
        self.count_equal(other, Run::prefix(self.len().min(other.len())))
    }

    /// Returns the first unequal items that both lists have at the same position.
    pub(crate) fn first_difference<'l>(&'l self, other: &'l Self) -> Option<(&'l T, &'l T)> {
        let at = self.common_prefix(other);
        Some((self.get(at)?, other.get(at)?))
    }
}

impl<T: Item + Ord> List<T> {
    /// Compares the first `len` items lexicographically. Returns the order with the position that decides it, or `len`.
    pub(crate) fn compare_prefix(&self, other: &Self, len: usize) -> (Ordering, usize) {
        let mut rest = Run::prefix(len);
        loop {
            rest = rest.skip(self.count_equal(other, rest));
            if rest.len == 0 {
                return (Ordering::Equal, len);
            }

            // Unequal items may tie: a `Value::Function` on `1..n` sorts like its `Value::Seq`. The replay of a log
            // puts such values into sets, and would lose an element if the tie ended the comparison.
            let order = self.at(rest.new).cmp(other.at(rest.old));
            if order.is_ne() {
                return (order, rest.new);
            }
            rest = rest.skip(1);
        }
    }
}

impl<T: Item + PartialEq> PartialEq for List<T> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.common_prefix(other) == self.len()
    }
}

impl<T: Item> FromIterator<T> for List<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut items = items.into_iter();
        let mut leaves = Vec::new();
        loop {
            let leaf = Node::of::<T>(items.by_ref().take(capacity::<T>()).collect());
            let is_last = leaf.len() < capacity::<T>();
            if is_last && leaves.is_empty() {
                return Self::of(Tree::Plain(leaf));
            }

            leaves.push(leaf);
            if is_last {
                return Self::of(Tree::from_pieces(leaves.into(), &Self::ITEM_TYPE));
            }
        }
    }
}

impl<T: Item> From<Vec<T>> for List<T> {
    fn from(items: Vec<T>) -> Self {
        if items.len() > capacity::<T>() {
            return items.into_iter().collect();
        }
        let root = Node::of(items);
        Self::of(Tree::Plain(root))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_operations_match_vec() {
        // These item sizes give chunk capacities of 64 and 8.
        compare::<1>();
        compare::<13>();
    }

    #[test]
    fn collecting_stops_at_the_first_end_of_an_iterator() {
        let list: List<_> = [1, 2, -1, 3]
            .into_iter()
            .map_while(|n| (n > 0).then_some(n))
            .collect();
        assert!(list.iter().eq(&[1, 2]));
    }

    /// Applies random operations to a list and a `Vec`, and checks that they agree and that saved clones do not change.
    fn compare<const SIZE: usize>() {
        let item = |n: usize| [n; SIZE];
        let mut rng = fastrand::Rng::with_seed(1);
        let mut list = List::new();
        let mut vector = Vec::<[usize; SIZE]>::new();
        let mut saved = (list.clone(), vector.clone());

        for round in 0..5_000 {
            let len = vector.len();
            let at = [0, len, rng.usize(..=len), rng.usize(..=len)][rng.usize(..4)];
            let count = [1, 3, rng.usize(..150)][rng.usize(..3)];
            match rng.usize(..12) {
                0..=2 => {
                    (0..count).for_each(|n| list.insert(at, item(round + n)));
                    vector.splice(at..at, (round..round + count).rev().map(item));
                }
                3 | 4 => {
                    let from = at.min(len.saturating_sub(count));
                    let removed = vector.drain(from..len.min(from + count));
                    removed.for_each(|_| list.remove(from));
                }
                5 if at < len => {
                    *list.get_mut(at).unwrap() = item(round);
                    vector[at] = item(round);
                }
                6 => {
                    let mut rotated = list.slice(at..len);
                    rotated.append(&(0..count).map(item).collect());
                    rotated.append(&list.slice(0..at));
                    list = rotated;
                    vector.extend((0..count).map(item));
                    vector.rotate_left(at);
                }
                7 if len < 3_000 => {
                    list.append(&saved.0);
                    vector.extend(&saved.1);
                }
                8 if rng.usize(..4) == 0 => {
                    let range = at..rng.usize(at..=len);
                    list = list.slice(range.clone());
                    vector = vector[range].to_vec();
                }
                9 => saved = (list.clone(), vector.clone()),
                10 => (list, vector) = saved.clone(),
                _ => assert!(list.get(len).is_none() && list.get_mut(len).is_none()),
            }

            assert!(list.iter().eq(&vector), "round {round}");
            if !vector.is_empty() {
                list.tree
                    .root()
                    .pieces()
                    .iter()
                    .for_each(Node::assert_balanced);
            }

            let mut found = list.iter();
            let mut expected = vector.iter();
            while expected.len() > 0 {
                assert_eq!(found.next_back(), expected.next_back());
                assert_eq!(found.nth(count), expected.nth(count));
                assert_eq!(found.len(), expected.len());
            }

            let prefix = vector.iter().zip(&saved.1).take_while(|(a, b)| a == b);
            assert_eq!(list.common_prefix(&saved.0), prefix.count());
            for run in list.shared_runs(&saved.0) {
                assert!(vector[run.new..][..run.len] == saved.1[run.old..][..run.len]);
            }
        }
    }
}
