//! Deferred edits of a high tree that is shared.
//!
//! A step edits a clone of its state, so that it can be rolled back. Copying the path to a leaf would update the
//! reference counts of about sixty nodes in a tree of a million items. Instead, the edit copies only the leaf, and
//! keeps it beside the tree as a *patch*. After the commit, the earlier version is gone, and the runtime has the
//! patches applied in place. Otherwise, an edit that finds no room for another patch applies them by copying paths.
//!
//! A patch never changes the tree's shape or its separators.

use arrayvec::ArrayVec;

use super::node::Node;

const MAX_PATCHES: usize = 4;

/// A tree in which some leaves are replaced.
#[derive(Clone)]
pub(crate) struct PatchedTree {
    pub(super) base: Node,
    /// The patches, by ascending position.
    patches: ArrayVec<Patch, MAX_PATCHES>,
}

#[derive(Clone)]
struct Patch {
    /// The position of the replaced leaf in the base.
    start: usize,
    replaced_len: usize,
    leaf: Node,
}

/// Consecutive items of a node.
pub(super) struct Segment<'t> {
    pub(super) node: &'t Node,
    pub(super) start: usize,
    pub(super) len: usize,
}

impl PatchedTree {
    pub(super) fn new(base: Node) -> Self {
        Self {
            base,
            patches: ArrayVec::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        let mut len = self.base.len();
        for patch in &self.patches {
            len = len - patch.replaced_len + patch.leaf.len();
        }
        len
    }

    /// Returns `Ok` with the index of the patch that holds the position `at`, and the position within that patch.
    /// Otherwise, returns `Err` with the index of the next patch, and the position within the base.
    fn locate(&self, mut at: usize) -> (Result<usize, usize>, usize) {
        for (index, patch) in self.patches.iter().enumerate() {
            match at.checked_sub(patch.start) {
                None => return (Err(index), at),
                Some(offset) if offset < patch.leaf.len() => return (Ok(index), offset),
                Some(_) => at = (at - patch.leaf.len()).saturating_add(patch.replaced_len),
            }
        }
        (Err(self.patches.len()), at)
    }

    /// Returns the longest segment that starts at the position `at`.
    pub(super) fn segment(&self, at: usize) -> Segment<'_> {
        let (found, start) = self.locate(at);
        let (node, end) = match found {
            Ok(index) => (&self.patches[index].leaf, None),
            Err(next) => (&self.base, self.patches.get(next).map(|patch| patch.start)),
        };

        let len = end.unwrap_or(node.len()).saturating_sub(start);
        Segment { node, start, len }
    }

    /// Returns the current version and position of the base's `leaf`, which has the position `start` in the base.
    pub(super) fn redirect<'t>(&'t self, leaf: &'t Node, start: usize) -> (&'t Node, usize) {
        let mut position = start;
        for patch in &self.patches {
            if patch.start == start {
                return (&patch.leaf, position);
            }
            if patch.start < start {
                position = position - patch.replaced_len + patch.leaf.len();
            }
        }
        (leaf, position)
    }

    /// Returns the patch for the leaf that holds the position `at`, and the position within that leaf. Creates the
    /// patch if necessary.
    pub(super) fn leaf_at_mut(&mut self, at: usize) -> (&mut Node, usize) {
        let (index, offset) = match self.locate(at) {
            (Ok(index), offset) => (index, offset),
            (Err(index), at) => {
                let (leaf, offset) = self.base.leaf_at(at);
                let patch = Patch {
                    start: at - offset,
                    replaced_len: leaf.len(),
                    leaf: leaf.clone(),
                };
                self.patches.insert(index, patch);
                (index, offset)
            }
        };
        (&mut self.patches[index].leaf, offset)
    }

    /// Returns `true` if an edit at the position `at` needs no new patch, or one more fits.
    pub(super) fn has_room_for(&self, at: usize) -> bool {
        !self.patches.is_full() || self.locate(at).0.is_ok()
    }

    /// Applies the patches, and returns the root.
    pub(super) fn into_root(mut self) -> Node {
        // In descending order, no patch moves the ones that remain.
        while let Some(patch) = self.patches.pop() {
            self.base
                .replace_leaf(patch.start, patch.replaced_len, patch.leaf);
        }
        self.base
    }
}
