//! A persistent B-tree whose first and last leaves are children of its root.
//!
//! Queues and logs change at their ends. With these two *fingers*, most such changes copy only the root and one leaf.

use std::borrow::Cow;
use std::mem;
use std::ops::Range;

use triomphe::Arc;

use super::chunk::Item;
use super::derived::{IndexSlot, Indexes};
use super::iter::Iter;
use super::node::{Children, ItemType, LeafEdit, Node, locate};
use super::patches::{Cursor, PatchedTree, Segment};

/// The height from which copying a path of a list costs more than a patch.
const MIN_PATCHED_HEIGHT: u8 = 2;

/// A tree of type-erased items. If its root is a branch, the children are the first leaf, an optional balanced node,
/// and the last leaf.
#[derive(Clone)]
pub(crate) enum Tree {
    Plain(Node),
    Patched(Arc<PatchedTree>),
}

/// The only difference between two versions of a tree, with its position.
#[derive(Clone, Copy)]
pub(crate) enum SingleEdit {
    Insertion(usize),
    Removal(usize),
    /// An edit in place, which never changes a key.
    Replacement,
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

    /// Returns `true` if both trees are clones of one version.
    #[inline]
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.address() == other.address() && self.len() == other.len()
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
            Self::Patched(_) => Cow::Owned(mem::take(self.clone().apply_patches())),
        }
    }

    /// Returns the edit that has made this tree from `earlier`, if that is its only patch.
    pub(crate) fn single_edit(&self, earlier: &Self) -> Option<SingleEdit> {
        let (Self::Patched(tree), Self::Plain(base)) = (self, earlier) else {
            return None;
        };
        let [patch] = &tree.patches[..] else {
            return None;
        };

        let has_base = tree.base.address() == base.address() && tree.base.len() == base.len();
        has_base.then_some(match (patch.replaces, patch.item.len()) {
            (false, _) => SingleEdit::Insertion(patch.start),
            (true, 0) => SingleEdit::Removal(patch.start),
            (true, _) => SingleEdit::Replacement,
        })
    }

    /// Returns `true` if a clone shares the tree's root.
    #[inline]
    pub(crate) fn is_shared(&self) -> bool {
        match self {
            Self::Plain(root) => root.is_shared(),
            Self::Patched(tree) => Arc::strong_count(tree) > 1,
        }
    }

    /// Applies the patches, unless a clone shares them, in which case their paths would be copied. Returns the indexes
    /// of an unshared tree, which the caller must [attach](Self::attach) again.
    #[inline]
    pub(crate) fn compact(&mut self) -> Option<Indexes> {
        if self.index_slot().is_none() || self.is_shared() {
            return None;
        }
        let indexes = self.take_indexes();
        self.apply_patches();
        indexes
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
        let Self::Patched(mut tree) = mem::replace(self, Self::EMPTY) else {
            unreachable!("only a patched tree is made plain")
        };
        let tree = Arc::make_mut(&mut tree);
        let item_type = tree.item_type;
        *self = Self::Plain(mem::take(&mut tree.base));
        self.attach(None);

        // In descending order, no patch moves the ones that remain.
        while let Some(patch) = tree.patches.pop() {
            let mut splice = |leaf: &mut Node, offset| {
                (item_type.splice)(leaf, offset, patch.replaces, &patch.item)
            };
            if patch.replaces && patch.item.len() > 0 {
                let (leaf, offset) = self.apply_patches().leaf_at_mut(patch.start);
                splice(leaf, offset);
            } else {
                self.edit_path(patch.start, item_type, &mut splice);
            }
        }
        self.apply_patches()
    }

    /// Returns the slot for this version's indexes, unless the tree is a single leaf.
    #[inline]
    pub(crate) fn index_slot(&self) -> Option<&IndexSlot> {
        match self {
            Self::Plain(Node::Empty | Node::Leaf { .. }) => None,
            Self::Plain(Node::Branch { branch, .. }) => Some(&branch.indexes),
            Self::Patched(tree) => Some(&tree.indexes),
        }
    }

    /// Returns the slot like [`index_slot`](Self::index_slot), and copies the root if it is shared.
    #[inline]
    fn index_slot_mut(&mut self) -> Option<&mut IndexSlot> {
        match self {
            Self::Plain(Node::Empty | Node::Leaf { .. }) => None,
            Self::Plain(Node::Branch { branch, .. }) => Some(&mut Arc::make_mut(branch).indexes),
            Self::Patched(tree) => Some(&mut Arc::make_mut(tree).indexes),
        }
    }

    /// Returns the indexes that the next version starts from.
    #[inline]
    pub(crate) fn take_indexes(&mut self) -> Option<Indexes> {
        let slot = self.index_slot().filter(|slot| !slot.is_empty())?;
        if self.is_shared() {
            return Some(slot.copy());
        }
        self.index_slot_mut().map(IndexSlot::take)
    }

    /// Gives this version a root of its own, with `indexes`.
    #[inline]
    pub(crate) fn attach(&mut self, indexes: Option<Indexes>) {
        if let Some(slot) = self.index_slot_mut() {
            slot.set(indexes);
        }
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

    /// Finds the position `at`, which must not exceed the length.
    #[inline]
    pub(super) fn cursor(&self, at: usize) -> Cursor<'_> {
        match self {
            Self::Plain(root) => {
                let (leaf, offset) = root.leaf_at(at);
                Cursor {
                    leaf,
                    offset,
                    valid: 0..leaf.len(),
                }
            }
            Self::Patched(tree) => tree.cursor(at),
        }
    }

    #[inline]
    pub(crate) fn get<T: Item>(&self, at: usize) -> Option<&T> {
        let Segment { node, start, .. } = self.segment(at);
        let (leaf, offset) = node.leaf_at(start);
        leaf.items().get(offset)
    }

    /// Iterates over the items in `range`, which must be within bounds.
    pub(crate) fn range<T: Item>(&self, range: Range<usize>) -> Iter<'_, T> {
        Iter::new(self, range)
    }

    /// Returns `true` if a patch is cheaper than a direct edit at the position `at`.
    #[inline]
    fn should_patch(&self, at: usize, item_type: &ItemType) -> bool {
        match self {
            // A sorted tree is patched even at its ends. A list is not, because its delta applies the patches to a copy.
            Self::Plain(root) if item_type.separate.is_some() => {
                root.height() > 0 && root.is_shared()
            }
            Self::Plain(root) if root.height() < MIN_PATCHED_HEIGHT => false,
            Self::Plain(root) => {
                let [first, _, last] = root.pieces() else {
                    return false;
                };
                let between_fingers = first.len()..root.len() - last.len();
                between_fingers.contains(&at) && root.is_shared()
            }
            Self::Patched(tree) => !tree.patches.is_full(),
        }
    }

    /// Prepares for a patch, and sets the indexes of the result.
    fn patched(
        &mut self,
        item_type: &'static ItemType,
        indexes: Option<Indexes>,
    ) -> &mut PatchedTree {
        if let Self::Plain(root) = self {
            *self = Self::Patched(Arc::new(PatchedTree::new(mem::take(root), item_type)));
        }
        let Self::Patched(tree) = self else {
            unreachable!("a plain tree was converted above")
        };

        let tree = Arc::make_mut(tree);
        tree.item_type = item_type;
        tree.indexes.set(indexes);
        tree
    }

    /// Returns the leaf that holds the position `at` and the offset in it, for an edit that changes neither its length
    /// nor its keys. The edited tree gets `indexes`.
    #[inline]
    pub(super) fn leaf_at_mut(
        &mut self,
        at: usize,
        item_type: &'static ItemType,
        indexes: Option<Indexes>,
    ) -> (&mut Node, usize) {
        if self.should_patch(at, item_type) {
            return (self.patched(item_type, indexes).item_mut(at), 0);
        }

        if self.apply_patches().height() > 0 {
            self.attach(indexes);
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
            Node::parent_of(Children::from([first, middle, last]), item_type)
        } else if first.len() + last.len() > item_type.capacity {
            Node::parent_of(Children::from([first, last]), item_type)
        } else {
            (item_type.join)(&first, &last)
        };
        Self::Plain(root)
    }

    /// Inserts one item at the position `at`. `insert` adds it to a leaf, which may be empty.
    pub(super) fn insert(&mut self, at: usize, item_type: &'static ItemType, insert: LeafEdit<'_>) {
        if !self.should_patch(at, item_type) {
            return self.edit_path(at, item_type, insert);
        }

        let mut item = Node::Empty;
        insert(&mut item, 0);
        self.patched(item_type, None).insert(at, item);
    }

    /// Removes the item at the position `at`, which must be within bounds.
    pub(super) fn remove(&mut self, at: usize, item_type: &'static ItemType) {
        if self.should_patch(at, item_type) {
            return self.patched(item_type, None).remove(at);
        }
        self.edit_path(at, item_type, &mut |leaf, offset| {
            (item_type.splice)(leaf, offset, true, &Node::Empty)
        });
    }

    /// Removes an item like [`remove`](Self::remove), but the first one by narrowing its leaf, which a queue shares.
    pub(super) fn remove_from_list(&mut self, at: usize, item_type: &'static ItemType) {
        if at > 0 || self.should_patch(at, item_type) {
            return self.remove(at, item_type);
        }
        self.edit_path(0, item_type, &mut |leaf, _| {
            *leaf = leaf.slice(1..leaf.len(), item_type);
            None
        });
    }

    /// Edits a leaf, and restructures the branches above it.
    fn edit_path(&mut self, at: usize, item_type: &ItemType, edit: LeafEdit<'_>) {
        let root = self.apply_patches();
        let Node::Branch { branch, len, .. } = root else {
            return root.edit(at, item_type, edit);
        };
        let branch = Arc::make_mut(branch);
        branch.indexes.set(None);
        let (index, offset) = locate(&branch.children, at);

        let child = &mut branch.children[index];
        let old_height = child.height();
        *len -= child.len();
        child.edit(offset, item_type, edit);
        *len += child.len();

        if child.len() == 0 || child.height() != old_height {
            self.rebuild_root(item_type);
        } else if index > 0 && offset == 0 {
            branch.update_separators(item_type);
        }
    }

    /// Restores the fingers of a plain tree after a child of its root has vanished or changed its height.
    #[cold]
    fn rebuild_root(&mut self, item_type: &ItemType) {
        let pieces = mem::take(self.apply_patches()).into_pieces();
        *self = Self::from_pieces(pieces, item_type);
    }

    /// Returns the items in `range`, which must be within bounds.
    pub(super) fn slice(&self, mut range: Range<usize>, item_type: &ItemType) -> Self {
        let Cursor {
            leaf,
            offset,
            valid,
        } = self.cursor(range.start);
        if offset + range.len() <= valid.end {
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
