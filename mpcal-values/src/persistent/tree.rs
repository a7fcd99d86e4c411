//! A persistent B-tree whose first and last leaves are children of its root.
//!
//! Queues and logs change at their ends. With these two *fingers*, most such changes copy only the root and one leaf.

use std::borrow::Cow;
use std::mem;
use std::ops::Range;
use std::sync::Arc;

use smallvec::smallvec;

use super::chunk::Item;
use super::iter::Iter;
use super::node::{locate, Children, ItemType, LeafEdit, Node};
use super::patches::{PatchedTree, Segment};

/// The height from which copying a path costs more than a patch.
const MIN_PATCHED_HEIGHT: u8 = 4;

/// A tree of type-erased items. If its root is a branch, the children are the first leaf, an optional balanced node,
/// and the last leaf.
#[derive(Clone)]
pub(crate) enum Tree {
    Plain(Node),
    Patched(Arc<PatchedTree>),
}

impl Tree {
    pub(crate) const EMPTY: Self = Self::Plain(Node::Empty);

    #[inline]
    pub(super) fn len(&self) -> usize {
        match self {
            Self::Plain(root) => root.len(),
            Self::Patched(tree) => tree.len(),
        }
    }

    /// Returns the address of the tree's allocation, and the position in it of the first item.
    #[inline]
    pub(super) fn address(&self) -> (usize, usize) {
        match self {
            Self::Plain(root) => root.address(),
            Self::Patched(tree) => (Arc::as_ptr(tree).addr(), 0),
        }
    }

    /// Returns the root without the patches.
    #[inline]
    pub(super) fn base(&self) -> &Node {
        match self {
            Self::Plain(root) => root,
            Self::Patched(tree) => &tree.base,
        }
    }

    /// Returns the root with the patches applied.
    pub(super) fn root(&self) -> Cow<'_, Node> {
        match self {
            Self::Plain(root) => Cow::Borrowed(root),
            Self::Patched(tree) => Cow::Owned(PatchedTree::clone(tree).into_root()),
        }
    }

    /// Applies the patches, unless a clone shares them, in which case their paths would be copied.
    #[inline]
    pub(crate) fn compact(&mut self) {
        if matches!(self, Self::Patched(tree) if Arc::strong_count(tree) == 1) {
            self.make_plain();
        }
    }

    /// Applies the patches, and returns the root.
    #[inline]
    fn apply_patches(&mut self) -> &mut Node {
        match self {
            Self::Plain(root) => root,
            Self::Patched(_) => self.make_plain(),
        }
    }

    fn make_plain(&mut self) -> &mut Node {
        *self = match mem::replace(self, Self::EMPTY) {
            Self::Plain(root) => Self::Plain(root),
            Self::Patched(tree) => Self::Plain(Arc::unwrap_or_clone(tree).into_root()),
        };
        self.apply_patches()
    }

    /// Returns the longest segment that starts at the position `at`.
    #[inline]
    pub(super) fn segment(&self, at: usize) -> Segment<'_> {
        match self {
            Self::Plain(root) => Segment {
                node: root,
                start: at,
                len: root.len().saturating_sub(at),
            },
            Self::Patched(tree) => tree.segment(at),
        }
    }

    /// Returns the leaf that holds the position `at`, and the position within that leaf.
    #[inline]
    pub(super) fn leaf_at(&self, at: usize) -> (&Node, usize) {
        let Segment { node, start, .. } = self.segment(at);
        node.leaf_at(start)
    }

    #[inline]
    pub(crate) fn get<T: Item>(&self, at: usize) -> Option<&T> {
        let (leaf, offset) = self.leaf_at(at);
        leaf.items().get(offset)
    }

    /// Iterates over the items in `range`, which must be within bounds.
    pub(crate) fn range<T: Item>(&self, range: Range<usize>) -> Iter<'_, T> {
        Iter::new(self, range)
    }

    /// Returns `true` if a patch is cheaper than a direct edit at the position `at`.
    #[inline]
    fn should_patch(&self, at: usize) -> bool {
        if self.base().height() < MIN_PATCHED_HEIGHT {
            return false;
        }
        let [first, _, last] = self.base().pieces() else {
            return false;
        };

        let is_between_fingers = (first.len()..self.len() - last.len()).contains(&at);
        match self {
            Self::Plain(root) => is_between_fingers && root.is_shared(),
            Self::Patched(tree) => is_between_fingers && tree.has_room_for(at),
        }
    }

    fn patch(&mut self, at: usize) -> (&mut Node, usize) {
        if let Self::Plain(root) = self {
            *self = Self::Patched(Arc::new(PatchedTree::new(mem::take(root))));
        }
        let Self::Patched(tree) = self else {
            unreachable!("a plain tree was converted above")
        };
        Arc::make_mut(tree).leaf_at_mut(at)
    }

    /// Finds a leaf like [`leaf_at`](Self::leaf_at), for an edit that changes neither its length nor its keys.
    #[inline]
    pub(super) fn leaf_at_mut(&mut self, at: usize) -> (&mut Node, usize) {
        if self.should_patch(at) {
            return self.patch(at);
        }
        self.apply_patches().leaf_at_mut(at)
    }

    /// Concatenates balanced nodes.
    pub(super) fn from_pieces(mut pieces: Children, item_type: &ItemType) -> Self {
        let is_used = |piece: &&mut Node| piece.len() > 0;
        let Some(front) = pieces.iter_mut().find(is_used) else {
            return Self::EMPTY;
        };
        let first = front.take_leaf(0, item_type);
        let Some(back) = pieces.iter_mut().rfind(is_used) else {
            return Self::Plain(first);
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
        Self::Plain(root)
    }

    /// Applies `edit` to the leaf that holds the position `at`.
    pub(super) fn edit(&mut self, at: usize, item_type: &ItemType, edit: LeafEdit<'_>) {
        if !self.should_patch(at) {
            return self.edit_path(at, item_type, edit);
        }

        let (leaf, offset) = self.patch(at);
        let mut edited = leaf.clone();
        let mut sibling = edit(&mut edited, offset);

        let is_separator = offset == 0 && item_type.first_items.is_some();
        if sibling.is_none() && !is_separator && !edited.is_underfull(item_type) {
            *leaf = edited;
            return;
        }
        self.edit_path(at, item_type, &mut |leaf, _| {
            *leaf = mem::take(&mut edited);
            sibling.take()
        });
    }

    /// Edits a leaf, and restructures the branches above it.
    fn edit_path(&mut self, at: usize, item_type: &ItemType, edit: LeafEdit<'_>) {
        let root = self.apply_patches();
        let Node::Branch { branch, len, .. } = root else {
            return root.edit(at, item_type, edit);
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
        let (leaf, offset) = self.leaf_at(range.start);
        if offset + range.len() <= leaf.len() {
            let root = leaf.slice(offset..offset + range.len(), item_type);
            return Self::Plain(root);
        }

        let mut pieces = Children::new();
        for piece in self.root().pieces() {
            let len = piece.len();
            pieces.push(piece.slice(range.start..range.end.min(len), item_type));
            range = range.start.saturating_sub(len)..range.end.saturating_sub(len);
        }
        Self::from_pieces(pieces, item_type)
    }

    pub(super) fn append(&mut self, other: &Self, item_type: &ItemType) {
        // Concatenation shares its operands, so memory does not bound the length.
        assert!(
            isize::try_from(self.len() + other.len()).is_ok(),
            "the length of a sequence overflows"
        );

        let mut pieces = mem::take(self.apply_patches()).into_pieces();
        pieces.extend(other.root().pieces().iter().cloned());
        *self = Self::from_pieces(pieces, item_type);
    }
}
