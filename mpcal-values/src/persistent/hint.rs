//! The result of a thread's latest search in a sorted tree, as a hint for its next one.
//!
//! A step usually searches for one key several times, as in `IF k \in DOMAIN f THEN [f EXCEPT ![k] = @ + 1]`. A hint is
//! never trusted, because the tree may have changed: the search compares its key with those that it finds there.

use std::cell::Cell;

use super::node::{MAX_CHILDREN, Node};

/// The number of bits for one level of a path.
const INDEX_BITS: u32 = MAX_CHILDREN.ilog2() + 1;

thread_local! {
    static LATEST: Cell<Option<Hint>> = const { Cell::new(None) };
}

/// The indices of the children that lead from a root to a leaf, each at the height of its branch. In a tree with more
/// levels than fit, the path leads to another leaf, which only makes the hint useless.
#[derive(Clone, Copy, Default)]
pub(super) struct Path(u64);

impl Path {
    /// Records that the path takes the child at `index` from its branch of the given height.
    #[inline]
    pub(super) fn add(&mut self, height: u8, index: usize) {
        self.0 |= (index as u64).wrapping_shl(u32::from(height) * INDEX_BITS);
    }

    fn index_at(self, height: u8) -> usize {
        (self.0.wrapping_shr(u32::from(height) * INDEX_BITS) % (1 << INDEX_BITS)) as usize
    }
}

/// A leaf of a tree.
#[derive(Clone, Copy)]
pub(super) struct Location<'t> {
    pub(super) leaf: &'t Node,
    /// The position of the leaf's first item in the tree.
    pub(super) start: usize,
}

/// The place at which a search has ended.
#[derive(Clone, Copy)]
struct Hint {
    /// The address of the tree's root.
    root: usize,
    /// A hash of the key, which spares a search for another key most of the work of following the hint.
    tag: u64,
    path: Path,
    /// The position in the leaf.
    offset: usize,
}

#[inline]
pub(super) fn record(root: &Node, tag: u64, path: Path, offset: usize) {
    let (root, _) = root.address();
    LATEST.set(Some(Hint {
        root,
        tag,
        path,
        offset,
    }));
}

/// Returns the leaf and the offset at which the latest search has ended, if that was probably the same search.
#[inline]
pub(super) fn recall(root: &Node, tag: u64) -> Option<(Location<'_>, usize)> {
    let hint = LATEST.get()?;
    if hint.tag != tag || hint.root != root.address().0 {
        return None;
    }
    Some((follow(root, hint.path)?, hint.offset))
}

fn follow(root: &Node, path: Path) -> Option<Location<'_>> {
    let mut node = root;
    let mut start = 0;
    while let Node::Branch { branch, height, .. } = node {
        let (before, rest) = branch.children.split_at_checked(path.index_at(*height))?;
        start += before.iter().map(Node::len).sum::<usize>();
        node = rest.first()?;
    }
    Some(Location { leaf: node, start })
}
