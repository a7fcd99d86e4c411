//! A persistent B-tree whose first and last leaves are children of its root.
//!
//! Queues and logs change at their ends. With these two *fingers*, most such changes copy only the root and one leaf.

use std::mem;
use std::ops::Range;
use std::sync::Arc;

use smallvec::smallvec;

use super::node::{locate, Children, ItemType, LeafEdit, Node};

/// A tree of type-erased items. If its root is a branch, the children are the first leaf, an optional balanced node,
/// and the last leaf.
#[derive(Clone, Default)]
pub(super) struct Tree {
    pub(super) root: Node,
}

impl Tree {
    /// Concatenates balanced nodes.
    pub(super) fn from_pieces(mut pieces: Children, item_type: &ItemType) -> Self {
        let is_used = |piece: &&mut Node| piece.len() > 0;
        let Some(front) = pieces.iter_mut().find(is_used) else {
            return Self::default();
        };
        let first = front.take_leaf(0, item_type);
        let Some(back) = pieces.iter_mut().rfind(is_used) else {
            return Self { root: first };
        };
        let last = back.take_leaf(back.len() - 1, item_type);

        let middle = pieces
            .into_iter()
            .fold(Node::Empty, |left, right| left.concat(right, item_type));
        let root = if middle.len() > 0 {
            Node::parent_of(smallvec![first, middle, last], item_type)
        } else if first.len() + last.len() > item_type.capacity {
            Node::parent_of(smallvec![first, last], item_type)
        } else {
            (item_type.join)(&first, &last)
        };
        Self { root }
    }

    /// Applies `edit` to the leaf that holds the position `at`.
    pub(super) fn edit(&mut self, at: usize, item_type: &ItemType, edit: LeafEdit<'_>) {
        let Node::Branch { branch, len, .. } = &mut self.root else {
            return self.root.edit(at, item_type, edit);
        };
        let branch = Arc::make_mut(branch);
        let (index, offset) = locate(&branch.children, at);

        let child = &mut branch.children[index];
        let old_height = child.height();
        *len -= child.len();
        child.edit(offset, item_type, edit);
        *len += child.len();

        if child.len() == 0 || child.height() != old_height {
            *self = Self::from_pieces(mem::take(&mut branch.children), item_type);
        } else if index > 0 && offset == 0 {
            branch.update_separators(item_type);
        }
    }

    /// Returns the items in `range`, which must be within bounds.
    pub(super) fn slice(&self, mut range: Range<usize>, item_type: &ItemType) -> Self {
        let (leaf, offset) = self.root.leaf_at(range.start);
        if offset + range.len() <= leaf.len() {
            let root = leaf.slice(offset..offset + range.len(), item_type);
            return Self { root };
        }

        let mut pieces = Children::new();
        for piece in self.root.pieces() {
            let len = piece.len();
            pieces.push(piece.slice(range.start..range.end.min(len), item_type));
            range = range.start.saturating_sub(len)..range.end.saturating_sub(len);
        }
        Self::from_pieces(pieces, item_type)
    }

    pub(super) fn append(&mut self, other: &Self, item_type: &ItemType) {
        // Concatenation shares its operands, so memory does not bound the length.
        assert!(
            isize::try_from(self.root.len() + other.root.len()).is_ok(),
            "the length of a sequence overflows"
        );

        let mut pieces = mem::take(&mut self.root).into_pieces();
        pieces.extend(other.root.pieces().iter().cloned());
        *self = Self::from_pieces(pieces, item_type);
    }
}
