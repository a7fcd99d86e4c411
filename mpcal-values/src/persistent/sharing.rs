//! Comparison of two versions of a tree, without visiting the subtrees that they share.

use std::slice;

use super::node::{Node, locate};
use super::tree::Tree;

/// Consecutive positions of an old version of a collection, paired with as many positions of a new version.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Run {
    pub(crate) old: usize,
    pub(crate) new: usize,
    pub(crate) len: usize,
}

impl Run {
    /// Returns the run of the first `len` positions.
    #[inline]
    pub(crate) fn prefix(len: usize) -> Self {
        Self {
            old: 0,
            new: 0,
            len,
        }
    }

    /// Returns the run without its first `count` positions.
    pub(crate) fn skip(self, count: usize) -> Self {
        Self {
            old: self.old + count,
            new: self.new + count,
            len: self.len - count,
        }
    }
}

/// Returns the number of leading positions of `run` at which both trees have equal items. `in_leaves` does the same for
/// two leaves.
pub(super) fn count_equal(
    old: &Tree,
    new: &Tree,
    run: Run,
    in_leaves: fn(&Node, &Node, Run) -> usize,
) -> usize {
    let mut rest = run;
    while rest.len > 0 {
        let old = old.segment(rest.old);
        let new = new.segment(rest.new);
        let overlap = Run {
            old: old.start,
            new: new.start,
            len: rest.len.min(old.len).min(new.len),
        };
        assert!(overlap.len > 0, "the run is within both trees");

        let equal_count = count_equal_in_nodes(old.node, new.node, overlap, in_leaves);
        rest = rest.skip(equal_count);
        if equal_count < overlap.len {
            break;
        }
    }
    run.len - rest.len
}

fn count_equal_in_nodes(
    old: &Node,
    new: &Node,
    run: Run,
    in_leaves: fn(&Node, &Node, Run) -> usize,
) -> usize {
    let (old_address, old_start) = old.address();
    let (new_address, new_start) = new.address();
    if old_address == new_address && old_start + run.old == new_start + run.new {
        return run.len;
    }

    let height = old.height().max(new.height());
    if height == 0 {
        return in_leaves(old, new, run);
    }

    // The lower node stays whole, because the higher one may contain it.
    let mut old_nodes = pieces_below(old, height);
    let mut new_nodes = pieces_below(new, height);
    let mut rest = run;
    while rest.len > 0 {
        let old = seek(&mut old_nodes, &mut rest.old);
        let new = seek(&mut new_nodes, &mut rest.new);
        let len = rest.len.min(old.len() - rest.old).min(new.len() - rest.new);

        let equal_count = count_equal_in_nodes(old, new, Run { len, ..rest }, in_leaves);
        rest = rest.skip(equal_count);
        if equal_count < len {
            break;
        }
    }
    run.len - rest.len
}

fn pieces_below(node: &Node, height: u8) -> &[Node] {
    if node.height() == height {
        node.pieces()
    } else {
        slice::from_ref(node)
    }
}

/// Drops the nodes before the position `at`, makes `at` relative to the next one, and returns that node.
fn seek<'n>(nodes: &mut &'n [Node], at: &mut usize) -> &'n Node {
    let (index, offset) = locate(nodes, *at);
    *nodes = &nodes[index..];
    *at = offset;
    &nodes[0]
}

/// A node with the position of its first item in the whole tree.
struct Subtree<'n> {
    node: &'n Node,
    position: usize,
    is_matched: bool,
}

/// Returns runs of items that both trees share in memory, wherever they have moved. The runs are disjoint and ascending
/// in `new`.
///
/// The search descends both trees level by level, and only into nodes that the other tree lacks.
pub(super) fn shared_runs(old: &Tree, new: &Tree) -> Vec<Run> {
    let old = &*old.root();
    let new = &*new.root();
    let top = old.height().max(new.height());
    let [mut old_level, mut new_level] = [old, new].map(|node| {
        vec![Subtree {
            node,
            position: 0,
            is_matched: false,
        }]
    });

    let mut runs = Vec::new();
    for height in (0..=top).rev() {
        old_level.sort_unstable_by_key(|old| old.node.address());
        for new in new_level
            .iter_mut()
            .filter(|new| new.node.height() == height)
        {
            runs.extend(find_match(&mut old_level, new));
        }

        new_level = descend(&new_level, height);
        if new_level.is_empty() {
            break;
        }
        old_level = descend(&old_level, height);
    }

    runs.sort_unstable_by_key(|run| run.new);
    runs
}

/// Finds a node in the sorted `candidates` that has the first item of `new`, and marks both as matched.
fn find_match(candidates: &mut [Subtree<'_>], new: &mut Subtree<'_>) -> Option<Run> {
    let (address, start) = new.node.address();
    let count = candidates.partition_point(|old| old.node.address() <= (address, start));
    let old = candidates[..count].last_mut()?;

    let (old_address, old_start) = old.node.address();
    if old_address != address || start >= old_start + old.node.len() {
        return None;
    }

    old.is_matched = true;
    new.is_matched = true;
    let offset = start - old_start;
    Some(Run {
        old: old.position + offset,
        new: new.position,
        len: new.node.len().min(old.node.len() - offset),
    })
}

/// Returns the nodes below `height` of which the unmatched nodes of `level` consist.
fn descend<'n>(level: &[Subtree<'n>], height: u8) -> Vec<Subtree<'n>> {
    let mut below = Vec::new();
    for parent in level
        .iter()
        .filter(|parent| height > 0 && !parent.is_matched)
    {
        let mut position = parent.position;
        for node in pieces_below(parent.node, height) {
            below.push(Subtree {
                node,
                position,
                is_matched: false,
            });
            position += node.len();
        }
    }
    below
}
