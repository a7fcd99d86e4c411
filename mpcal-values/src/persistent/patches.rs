//! Deferred edits of a tree that is shared.
//!
//! A step edits a clone of its state, so that it can be rolled back. Copying the path to a leaf would update the
//! reference counts of about eighty nodes and items in a tree of a million. Instead, the edit is recorded beside the tree
//! as a *patch* of one item. A delta against the earlier version then visits only the patches. After the commit, that
//! version is gone, and the runtime has the patches applied in place. Otherwise, an edit that finds no room for another
//! patch applies them by copying paths.

use std::cmp::Ordering;
use std::ops::Range;

use arrayvec::ArrayVec;

use super::derived::IndexSlot;
use super::node::{ItemType, Node};

const MAX_PATCHES: usize = 4;

/// A tree in which some items are inserted, replaced or removed.
#[derive(Clone)]
pub(crate) struct PatchedTree {
    pub(super) base: Node,
    /// The patches, by ascending position. Of those with one `start`, only the last can replace an item.
    pub(super) patches: ArrayVec<Patch, MAX_PATCHES>,
    /// The type through which the tree was edited last. It can read the items of all earlier patches too.
    pub(super) item_type: &'static ItemType,
    pub(super) indexes: IndexSlot,
}

#[derive(Clone)]
pub(super) struct Patch {
    /// The position in the base.
    pub(super) start: usize,
    /// `true` if the base's item at `start` is gone, and `false` if the patch is inserted before that item.
    pub(super) replaces: bool,
    /// A leaf of one item, or the empty node.
    pub(super) item: Node,
}

impl Patch {
    fn end(&self) -> usize {
        self.start + usize::from(self.replaces)
    }
}

/// Consecutive items of a node.
pub(super) struct Segment<'t> {
    pub(super) node: &'t Node,
    pub(super) start: usize,
    pub(super) len: usize,
}

/// A position in a leaf.
pub(super) struct Cursor<'t> {
    pub(super) leaf: &'t Node,
    pub(super) offset: usize,
    /// The offsets around `offset` that no patch interrupts.
    pub(super) valid: Range<usize>,
}

impl PatchedTree {
    pub(super) fn new(base: Node, item_type: &'static ItemType) -> Self {
        Self {
            base,
            patches: ArrayVec::new(),
            item_type,
            indexes: IndexSlot::default(),
        }
    }

    pub(super) fn len(&self) -> usize {
        let mut len = self.base.len();
        for patch in &self.patches {
            len = len - usize::from(patch.replaces) + patch.item.len();
        }
        len
    }

    /// Returns `Ok` with the index of the patch that holds the position `at`, or else `Err` with the index of the next
    /// patch. Also returns the position in the base.
    fn locate(&self, mut at: usize) -> (Result<usize, usize>, usize) {
        for (index, patch) in self.patches.iter().enumerate() {
            match at.checked_sub(patch.start) {
                None => return (Err(index), at),
                Some(offset) if offset < patch.item.len() => return (Ok(index), at),
                Some(_) => at = (at - patch.item.len()).saturating_add(patch.replaces.into()),
            }
        }
        (Err(self.patches.len()), at)
    }

    /// Returns the positions of the base that lie before the patch `next`, and after the previous one.
    fn gap_before(&self, next: usize) -> Range<usize> {
        let start = self.patches[..next].last().map_or(0, Patch::end);
        let end = self.patches.get(next).map(|patch| patch.start);
        start..end.unwrap_or(self.base.len())
    }

    /// Returns the longest segment that starts at the position `at`.
    pub(super) fn segment(&self, at: usize) -> Segment<'_> {
        match self.locate(at) {
            (Ok(index), _) => Segment {
                node: &self.patches[index].item,
                start: 0,
                len: 1,
            },
            (Err(next), start) => Segment {
                node: &self.base,
                start,
                len: self.gap_before(next).end.saturating_sub(start),
            },
        }
    }

    /// Finds the position `at`, which must not exceed the length.
    pub(super) fn cursor(&self, at: usize) -> Cursor<'_> {
        match self.locate(at) {
            (Ok(index), _) => Cursor {
                leaf: &self.patches[index].item,
                offset: 0,
                valid: 0..1,
            },
            (Err(next), at) => {
                let gap = self.gap_before(next);
                let (leaf, offset) = self.base.leaf_at(at);
                let leaf_start = at - offset;
                Cursor {
                    leaf,
                    offset,
                    valid: gap.start.saturating_sub(leaf_start)
                        ..leaf.len().min(gap.end - leaf_start),
                }
            }
        }
    }

    /// Converts the result of a search of the sorted base. `compare` compares the item of a patch with the key.
    pub(super) fn correct(
        &self,
        in_base: Result<usize, usize>,
        compare: &dyn Fn(&Node) -> Ordering,
    ) -> Result<usize, usize> {
        let (Ok(rank) | Err(rank)) = in_base;
        let mut position = rank;
        let mut is_found = in_base.is_ok() && !self.replaces(rank);

        for patch in &self.patches {
            position -= usize::from(patch.replaces && patch.start < rank);
        }
        for item in self.items() {
            match compare(item) {
                Ordering::Less => position += 1,
                Ordering::Equal => is_found = true,
                Ordering::Greater => {}
            }
        }
        if is_found {
            Ok(position)
        } else {
            Err(position)
        }
    }

    /// Returns the leaf of a new item that passes `test`.
    pub(super) fn find(&self, test: &dyn Fn(&Node) -> bool) -> Option<&Node> {
        self.items().find(|item| test(item))
    }

    /// Iterates over the leaves of the new items.
    fn items(&self) -> impl Iterator<Item = &Node> {
        let items = self.patches.iter().map(|patch| &patch.item);
        items.filter(|item| item.len() > 0)
    }

    /// Returns `true` if the item at the position `start` of the base is replaced or removed.
    pub(super) fn replaces(&self, start: usize) -> bool {
        let mut patches = self.patches.iter();
        patches.any(|patch| patch.replaces && patch.start == start)
    }

    /// Inserts a leaf of one item at the position `at`.
    pub(super) fn insert(&mut self, at: usize, item: Node) {
        let (Ok(index) | Err(index), start) = self.locate(at);
        let patch = Patch {
            start,
            replaces: false,
            item,
        };
        self.patches.insert(index, patch);
    }

    pub(super) fn remove(&mut self, at: usize) {
        let index = self.patch_at(at, |_, _| Node::Empty);
        if self.patches[index].replaces {
            self.patches[index].item = Node::Empty;
        } else {
            self.patches.remove(index);
        }
    }

    /// Returns a leaf that has only the item at the position `at`.
    pub(super) fn item_mut(&mut self, at: usize) -> &mut Node {
        let item_type = self.item_type;
        let index = self.patch_at(at, |base, start| {
            let (leaf, offset) = base.leaf_at(start);
            leaf.slice(offset..offset + 1, item_type)
        });
        &mut self.patches[index].item
    }

    /// Returns the index of the patch that holds the position `at`. If there is none, `make` creates its item from the
    /// base and the position there.
    fn patch_at(&mut self, at: usize, make: impl FnOnce(&Node, usize) -> Node) -> usize {
        let (found, start) = self.locate(at);
        found.unwrap_or_else(|index| {
            let patch = Patch {
                start,
                replaces: true,
                item: make(&self.base, start),
            };
            self.patches.insert(index, patch);
            index
        })
    }
}
