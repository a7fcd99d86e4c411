//! The nodes of a persistent B-tree that is indexed by position, also known as a rope.
//!
//! A node is *balanced* if all its leaves have the same depth, it has at least two children unless it is a leaf, and
//! each branch below it has at least [`MIN_CHILDREN`]. The methods that restructure nodes take and return balanced
//! ones. The methods that only find an item work on any node.

use std::mem;
use std::ops::Range;

use smallvec::SmallVec;
use triomphe::Arc;

use super::chunk::{Chunk, Item, Items};
use super::derived::IndexSlot;
use super::prefix::SortPrefixes;

/// The maximum number of children of a branch. Wider branches make searches faster, but copying one updates each
/// child's reference count, and allocators are slower for blocks above 1 KiB.
pub(super) const MAX_CHILDREN: usize = 19;

const MIN_CHILDREN: usize = MAX_CHILDREN / 3;

/// The children of a branch. Storing them inline saves an allocation and a cache miss on each level.
pub(super) type Children = SmallVec<Node, { MAX_CHILDREN + 1 }>;

/// The operations that depend on the type of a tree's items.
pub(super) struct ItemType {
    /// The maximum number of items in a leaf.
    pub(super) capacity: usize,
    /// Copies two leaves into one.
    pub(super) join: fn(&Node, &Node) -> Node,
    /// Edits a leaf at an offset like a [`LeafEdit`]: removes the item there if the flag is set, and then inserts a copy
    /// of the only item of another leaf, unless that is empty.
    pub(super) splice: fn(&mut Node, usize, bool, &Node) -> Option<Node>,
    /// Updates the separators of a range of a branch's children, and all sort prefixes. Only a sorted tree has this
    /// function.
    pub(super) separate: Option<fn(&mut Branch, Range<usize>)>,
}

/// A function that modifies a leaf at an offset. If the leaf overflows, the function returns its new right sibling.
pub(super) type LeafEdit<'e> = &'e mut dyn FnMut(&mut Node, usize) -> Option<Node>;

/// A subtree.
#[derive(Clone, Default)]
pub(crate) enum Node {
    /// The tree without items. It is never a child.
    #[default]
    Empty,
    /// A non-empty window into a chunk. Narrowing the window copies nothing.
    Leaf { chunk: Chunk, start: u16, len: u16 },
    Branch {
        branch: Arc<Branch>,
        len: usize,
        height: u8,
    },
}

/// The shared part of an inner node.
pub(crate) struct Branch {
    pub(super) children: Children,
    /// In a sorted tree, the first item of each child but the first. Copies of the branch share them.
    pub(super) separators: Option<Chunk>,
    pub(super) sort_prefixes: SortPrefixes,
    /// The indexes of the tree, if this is its root.
    pub(super) indexes: IndexSlot,
}

impl Clone for Branch {
    #[inline]
    fn clone(&self) -> Self {
        // Atomic updates wait for their cache misses one by one. Reading all counts first lets the misses overlap.
        for child in &self.children {
            std::hint::black_box(child.is_shared());
        }

        Self {
            children: self.children.clone(),
            separators: self.separators.clone(),
            sort_prefixes: self.sort_prefixes.clone(),
            indexes: IndexSlot::default(),
        }
    }
}

impl Branch {
    pub(super) fn update_separators(&mut self, item_type: &ItemType) {
        self.separators = None;
        self.update_separators_near(0, item_type);
    }

    /// Updates the separators after an edit that has affected only the child at `index` and its two neighbours.
    ///
    /// Finding the first item of a child takes several cache misses, so the other separators are kept.
    fn update_separators_near(&mut self, index: usize, item_type: &ItemType) {
        let Some(separate) = item_type.separate else {
            self.separators = None;
            return;
        };

        let child_count = self.children.len();
        let changed = match self.separators {
            Some(_) => index.saturating_sub(1)..child_count.min(index + 2),
            None => 0..child_count,
        };
        separate(self, changed);
    }
}

/// One end of a tree.
#[derive(Clone, Copy)]
enum End {
    Front,
    Back,
}

/// Returns the index of the node that holds the position `at`, and the position within that node. Positions past the
/// end belong to the last node.
#[inline]
pub(super) fn locate(nodes: &[Node], mut at: usize) -> (usize, usize) {
    let mut index = 0;
    while index + 1 < nodes.len() && at >= nodes[index].len() {
        at -= nodes[index].len();
        index += 1;
    }
    (index, at)
}

impl Node {
    #[inline]
    pub(super) fn leaf(chunk: Chunk, len: usize) -> Self {
        Self::Leaf {
            chunk,
            start: 0,
            len: len as u16,
        }
    }

    /// Creates a leaf, or the empty node.
    pub(super) fn of<T: Item>(items: Vec<T>) -> Self {
        match items.len() {
            0 => Self::Empty,
            len => Self::leaf(Chunk::new(items), len),
        }
    }

    /// Creates a branch, even for a single child.
    fn branch(children: Children, item_type: &ItemType) -> Self {
        let len = children.iter().map(Self::len).sum();
        let height = 1 + children.iter().map(Self::height).max().unwrap_or(0);

        let mut branch = Branch {
            children,
            separators: None,
            sort_prefixes: SortPrefixes::default(),
            indexes: IndexSlot::default(),
        };
        branch.update_separators(item_type);
        Self::Branch {
            branch: Arc::new(branch),
            len,
            height,
        }
    }

    /// Returns the lowest node that consists of `children`.
    pub(super) fn parent_of(mut children: Children, item_type: &ItemType) -> Self {
        match children.len() {
            0 | 1 => children.pop().unwrap_or_default(),
            _ => Self::branch(children, item_type),
        }
    }

    /// Returns the number of items.
    #[inline]
    pub(super) fn len(&self) -> usize {
        match self {
            Self::Empty => 0,
            Self::Leaf { len, .. } => usize::from(*len),
            Self::Branch { len, .. } => *len,
        }
    }

    #[inline]
    pub(super) fn height(&self) -> u8 {
        match self {
            Self::Empty | Self::Leaf { .. } => 0,
            Self::Branch { height, .. } => *height,
        }
    }

    /// Returns the address of the node's allocation, and the position in it of the node's first item.
    #[inline]
    pub(super) fn address(&self) -> (usize, usize) {
        match self {
            Self::Empty => (0, 0),
            Self::Leaf { chunk, start, .. } => (chunk.address(), usize::from(*start)),
            Self::Branch { branch, .. } => (Arc::as_ptr(branch).addr(), 0),
        }
    }

    #[inline]
    pub(super) fn is_shared(&self) -> bool {
        match self {
            Self::Empty => false,
            Self::Leaf { chunk, .. } => chunk.is_shared(),
            Self::Branch { branch, .. } => Arc::strong_count(branch) > 1,
        }
    }

    /// Returns the children of a branch, and any other node itself.
    pub(super) fn pieces(&self) -> &[Self] {
        match self {
            Self::Empty | Self::Leaf { .. } => std::slice::from_ref(self),
            Self::Branch { branch, .. } => &branch.children,
        }
    }

    pub(super) fn into_pieces(self) -> Children {
        match self {
            Self::Empty | Self::Leaf { .. } => Children::from([self]),
            Self::Branch { branch, .. } => Arc::unwrap_or_clone(branch).children,
        }
    }

    /// Returns the items of a leaf, and none for any other node.
    #[inline]
    pub(super) fn items<T: Item>(&self) -> &[T] {
        match self {
            Self::Leaf { chunk, start, len } => {
                &chunk.items()[usize::from(*start)..][..usize::from(*len)]
            }
            Self::Empty | Self::Branch { .. } => &[],
        }
    }

    /// Returns the items of a leaf for mutation. The caller must leave `new_len` of them.
    pub(super) fn items_mut<T: Item>(&mut self, new_len: usize) -> &mut Items<T> {
        let Self::Leaf { chunk, start, len } = self else {
            unreachable!("only a leaf has items")
        };
        let from = usize::from(mem::take(start));
        let old_len = usize::from(mem::replace(len, new_len as u16));
        chunk.make_mut(from..from + old_len)
    }

    /// Returns the leaf that holds the position `at`, and the position within that leaf.
    #[inline]
    pub(super) fn leaf_at(&self, mut at: usize) -> (&Self, usize) {
        super::visits::record(1);
        let mut node = self;
        while let Self::Branch { branch, .. } = node {
            let (index, offset) = locate(&branch.children, at);
            node = &branch.children[index];
            at = offset;
        }
        (node, at)
    }

    /// Finds a leaf like [`leaf_at`](Self::leaf_at), and copies the shared branches above it.
    pub(super) fn leaf_at_mut(&mut self, at: usize) -> (&mut Self, usize) {
        match self {
            Self::Empty | Self::Leaf { .. } => (self, at),
            Self::Branch { branch, .. } => {
                let children = &mut Arc::make_mut(branch).children;
                let (index, offset) = locate(children, at);
                children[index].leaf_at_mut(offset)
            }
        }
    }

    /// Applies `edit` to the leaf that holds the position `at`.
    pub(super) fn edit(&mut self, at: usize, item_type: &ItemType, edit: LeafEdit<'_>) {
        let sibling = self.edit_below(at, item_type, edit);
        self.adjust_height(sibling, item_type);
    }

    /// Edits a leaf without changing this node's height. Returns the node's new right sibling if it overflows.
    fn edit_below(&mut self, at: usize, item_type: &ItemType, edit: LeafEdit<'_>) -> Option<Self> {
        let Self::Branch { branch, len, .. } = self else {
            return edit(self, at);
        };
        let branch = Arc::make_mut(branch);
        let (index, offset) = locate(&branch.children, at);

        let child = &mut branch.children[index];
        *len -= child.len();
        let sibling = child.edit_below(offset, item_type, edit);
        *len += child.len();
        if let Some(sibling) = sibling {
            return self.insert_child(index + 1, sibling, item_type);
        }

        let is_separator = index > 0 && offset == 0;
        if rebalance(&mut branch.children, index, item_type) || is_separator {
            branch.update_separators_near(index, item_type);
        }
        None
    }

    /// Adds a child to this branch. Returns the branch's new right sibling if it overflows.
    #[inline(never)]
    fn insert_child(&mut self, index: usize, child: Self, item_type: &ItemType) -> Option<Self> {
        let Self::Branch { branch, len, .. } = self else {
            unreachable!("only a branch has children")
        };
        let branch = Arc::make_mut(branch);

        *len += child.len();
        branch.children.insert(index, child);
        rebalance(&mut branch.children, index, item_type);

        let sibling = split_if_overfull(&mut branch.children, item_type);
        *len -= sibling.as_ref().map_or(0, Self::len);
        match sibling {
            Some(_) => branch.update_separators(item_type),
            None => branch.update_separators_near(index, item_type),
        }
        sibling
    }

    /// Adds a level above a root that has split, or removes a root that has a single child.
    fn adjust_height(&mut self, sibling: Option<Self>, item_type: &ItemType) {
        if let Some(sibling) = sibling {
            *self = Self::branch(Children::from([mem::take(self), sibling]), item_type);
        } else if self.height() > 0 && self.pieces().len() == 1 {
            *self = self.pieces()[0].clone();
        }
    }

    /// Removes and returns the leaf that holds the position `at`.
    pub(super) fn take_leaf(&mut self, at: usize, item_type: &ItemType) -> Self {
        let start = at - self.leaf_at(at).1;
        let mut taken = Self::Empty;
        self.edit(start, item_type, &mut |leaf, _| {
            taken = mem::take(leaf);
            None
        });
        taken
    }

    /// Concatenates two nodes, in time proportional to the difference of their heights.
    pub(super) fn concat(self, right: Self, item_type: &ItemType) -> Self {
        if self.len() == 0 {
            return right;
        }
        if right.len() == 0 {
            return self;
        }

        if self.height() == right.height() {
            let smaller = usize::from(right.is_underfull(item_type));
            let mut children = Children::from([self, right]);
            rebalance(&mut children, smaller, item_type);
            return Self::parent_of(children, item_type);
        }

        let (mut higher, lower, end) = if self.height() > right.height() {
            (self, right, End::Back)
        } else {
            (right, self, End::Front)
        };
        let sibling = higher.attach(lower, end, item_type);
        higher.adjust_height(sibling, item_type);
        higher
    }

    /// Adds a lower node at one end of this branch. Returns the branch's new right sibling if it overflows.
    fn attach(&mut self, lower: Self, end: End, item_type: &ItemType) -> Option<Self> {
        let gap = match end {
            End::Front => 0,
            End::Back => self.pieces().len(),
        };
        if self.height() == lower.height() + 1 {
            return self.insert_child(gap, lower, item_type);
        }

        let Self::Branch { branch, len, .. } = self else {
            unreachable!("the higher of two nodes is a branch")
        };
        let index = gap.saturating_sub(1);
        let child = &mut Arc::make_mut(branch).children[index];
        *len -= child.len();
        let sibling = child.attach(lower, end, item_type);
        *len += child.len();
        self.insert_child(index + 1, sibling?, item_type)
    }

    /// Returns the items in `range`, which must be within bounds.
    pub(super) fn slice(&self, range: Range<usize>, item_type: &ItemType) -> Self {
        if range.is_empty() {
            return Self::Empty;
        }
        if range.len() == self.len() {
            return self.clone();
        }
        if let Self::Leaf { chunk, start, .. } = self {
            return Self::Leaf {
                chunk: chunk.clone(),
                start: start + range.start as u16,
                len: range.len() as u16,
            };
        }

        let children = self.pieces();
        let (first, from) = locate(children, range.start);
        let (last, to) = locate(children, range.end - 1);
        if first == last {
            return children[first].slice(from..to + 1, item_type);
        }

        let front = children[first].slice(from..children[first].len(), item_type);
        let middle = Self::parent_of(children[first + 1..last].into(), item_type);
        let back = children[last].slice(0..to + 1, item_type);
        front.concat(middle, item_type).concat(back, item_type)
    }

    #[inline]
    pub(super) fn is_underfull(&self, item_type: &ItemType) -> bool {
        match self {
            Self::Empty | Self::Leaf { .. } => self.len() <= item_type.capacity / 4,
            Self::Branch { branch, .. } => branch.children.len() < MIN_CHILDREN,
        }
    }

    /// Panics unless the node is balanced, and its cached lengths are right.
    #[cfg(test)]
    pub(super) fn assert_balanced(&self) {
        assert!(self.len() > 0);
        if self.height() == 0 {
            return;
        }

        let children = self.pieces();
        assert!((2..=MAX_CHILDREN).contains(&children.len()));
        assert_eq!(self.len(), children.iter().map(Self::len).sum::<usize>());
        for child in children {
            assert_eq!(child.height() + 1, self.height());
            assert!(child.height() == 0 || child.pieces().len() >= MIN_CHILDREN);
            child.assert_balanced();
        }
    }
}

/// Moves the second half of `children` into a new branch if there are too many for one.
fn split_if_overfull(children: &mut Children, item_type: &ItemType) -> Option<Node> {
    let count = children.len();
    (count > MAX_CHILDREN)
        .then(|| Node::branch(children.drain(count.div_ceil(2)..).collect(), item_type))
}

/// Merges the child at `index` with a neighbour if it is underfull. Returns `true` if the children have changed.
#[inline]
fn rebalance(children: &mut Children, index: usize, item_type: &ItemType) -> bool {
    children[index].is_underfull(item_type) && merge(children, index, item_type)
}

/// Merges the underfull child at `index` with a neighbour. Returns `false` if it may stay as it is.
#[inline(never)]
fn merge(children: &mut Children, index: usize, item_type: &ItemType) -> bool {
    if children[index].len() == 0 {
        children.remove(index);
        return true;
    }

    let left = index.saturating_sub(1);
    if children[index].height() == 0 {
        // A short leaf may stay beside a long one: on average, the two are more than half full.
        if children[left].len() + children[left + 1].len() > item_type.capacity {
            return false;
        }
        let right = children.remove(left + 1);
        children[left] = (item_type.join)(&children[left], &right);
        return true;
    }

    let mut grandchildren = mem::take(&mut children[left]).into_pieces();
    grandchildren.extend(children.remove(left + 1).into_pieces());
    if let Some(right) = split_if_overfull(&mut grandchildren, item_type) {
        children.insert(left + 1, right);
    }
    grandchildren.shrink_to_fit();
    children[left] = Node::branch(grandchildren, item_type);
    true
}
