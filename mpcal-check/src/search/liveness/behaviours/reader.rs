//! Random access to a linked behaviour graph, through caches for the pages that are on disk.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use super::BehaviourGraph;
use super::page::{
    EXPANDED, GROUP, MAY_STUTTER, MUST_MOVE, PAGE, Page, columns, corrupt, unpack_group,
};
use crate::collections::packed::Column;
use crate::search::liveness::state_set::StateSet;
use crate::store::blob::{BlobCache, BlobStore, Bytes};

/// The minimum total size of the caches, in bytes, whatever the budget.
const MIN_CACHE_BYTES: u64 = 4 << 20;
/// The largest size of the cache of decoded states, in bytes.
const MAX_DECODED_BYTES: u64 = 32 << 20;

/// The value of [`Step::edge`] for stuttering.
pub(crate) const STUTTER: u32 = u32::MAX;

/// A step of a behaviour: an edge of the graph, or the stuttering step that every state has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) from: u32,
    /// The target. It may be outside the graph, and is then not [expanded](GraphReader::is_expanded).
    pub(crate) to: u32,
    /// The index of the edge in the page of `from`, or [`STUTTER`].
    pub(crate) edge: u32,
    label: u32,
}

impl Step {
    #[inline]
    pub(crate) fn stutter(from: u32) -> Self {
        Self {
            from,
            to: from,
            edge: STUTTER,
            label: 0,
        }
    }

    #[inline]
    pub(crate) fn is_stutter(self) -> bool {
        self.edge == STUTTER
    }
}

/// The steps along the outgoing edges of a state.
pub(crate) struct Steps<'g> {
    bytes: Bytes<'g>,
    labels: Column,
    targets: Column,
    from: u32,
    edges: Range<u32>,
}

impl Steps<'_> {
    /// Skips the steps whose [`Step::edge`] is less than `edge`.
    #[inline(always)]
    pub(crate) fn starting_at(mut self, edge: u32) -> Self {
        self.edges.start = self.edges.start.max(edge);
        self
    }
}

impl Iterator for Steps<'_> {
    type Item = Step;

    #[inline(always)]
    fn next(&mut self) -> Option<Step> {
        let edge = self.edges.next()?;
        let bytes = &*self.bytes;
        Some(Step {
            from: self.from,
            to: self.targets.get(bytes, edge),
            edge,
            label: self.labels.get(bytes, edge),
        })
    }
}

/// The linked edges of a page that are in memory, with their columns.
type ResidentEdges<'g> = (&'g [u8], [Column; 3]);

fn resident_edges(page: &Page) -> Option<ResidentEdges<'_>> {
    let bytes = page.edges.as_ref()?.in_memory()?;
    Some((bytes, columns(bytes).ok()?))
}

/// One thread's view of a graph whose pages are all linked.
pub(crate) struct GraphReader<'g> {
    graph: &'g BehaviourGraph,
    labels: Vec<Arc<[u16]>>,
    /// For each page, its edges unless they have spilled. Each column's header locates the next one, so parsing them on
    /// every access would be a chain of dependent cache misses.
    resident: Vec<Option<ResidentEdges<'g>>>,
    edges: BlobCache,
    rows: BlobCache,
    successors: BlobCache,
    /// A direct-mapped cache of decoded groups of states, each with its index.
    groups: RefCell<Vec<(usize, Vec<u32>)>>,
}

impl<'g> GraphReader<'g> {
    /// Creates a reader. Its caches are larger if `is_final` is `true`, because the search has then freed its memory.
    pub(crate) fn new(graph: &'g BehaviourGraph, is_final: bool) -> Self {
        let pages = &graph.pages;
        let bytes = MIN_CACHE_BYTES.max(graph.storage.budget / if is_final { 3 } else { 16 });
        let fitting = MAX_DECODED_BYTES.min(bytes / 8) as usize
            / (GROUP * graph.storage.width * size_of::<u32>() + 32);
        Self {
            graph,
            labels: graph.storage.labels.lock().all.clone(),
            resident: pages.iter().map(resident_edges).collect(),
            edges: BlobCache::new(
                bytes / 8 * 5,
                pages.iter().filter_map(|page| page.edges.as_ref()),
            ),
            rows: BlobCache::new(bytes / 8, pages.iter().map(|page| &page.rows)),
            successors: BlobCache::new(bytes / 8, pages.iter().map(|page| &page.successors)),
            groups: RefCell::new(vec![
                (usize::MAX, Vec::new());
                fitting.min(graph.flags.len() / GROUP).max(1)
            ]),
        }
    }

    /// Returns a bound on the indices of the states.
    pub(crate) fn len(&self) -> u32 {
        self.graph.flags.len() as u32
    }

    pub(crate) fn initial(&self) -> &'g StateSet {
        &self.graph.initial
    }

    /// Returns the store for the stacks and queues of a search of this graph.
    pub(crate) fn scratch(&self) -> &'g Arc<BlobStore> {
        &self.graph.storage.scratch
    }

    /// Returns `true` if the successors of `state` are known, and no constraint excludes it. No behaviour passes through
    /// another state.
    #[inline]
    pub(crate) fn is_expanded(&self, state: u32) -> bool {
        self.graph
            .flags
            .get(state as usize)
            .is_some_and(|flags| flags & EXPANDED != 0)
    }

    /// Returns `Some(true)` if stuttering forever in `state` is fair, or `None` if the search has not decided that.
    #[inline]
    pub(crate) fn may_stutter(&self, state: u32) -> Option<bool> {
        let flags = self.graph.flags[state as usize];
        (flags & (MAY_STUTTER | MUST_MOVE) != 0).then_some(flags & MAY_STUTTER != 0)
    }

    #[inline(always)]
    pub(crate) fn steps(&self, from: u32) -> io::Result<Steps<'g>> {
        let at = from as usize / PAGE;
        let (bytes, [ends, labels, targets]) = match self.resident[at] {
            Some((bytes, parsed)) => (Bytes::Borrowed(bytes), parsed),
            None => self.load_edges(at)?,
        };
        Ok(Steps {
            edges: ends.range(&bytes, from % PAGE as u32),
            bytes,
            labels,
            targets,
            from,
        })
    }

    /// Reads the edges of the page with index `at` through the cache, and returns them with their columns.
    fn load_edges(&self, at: usize) -> io::Result<(Bytes<'g>, [Column; 3])> {
        let bytes = self.edges.read(
            at,
            self.graph.pages[at]
                .edges
                .as_ref()
                .expect("the graph is linked"),
        )?;
        let parsed = columns(&bytes)?;
        Ok((bytes, parsed))
    }

    /// Returns the step from the state `from` that has this [`Step::edge`].
    pub(crate) fn step(&self, from: u32, edge: u32) -> io::Result<Step> {
        match edge {
            STUTTER => Ok(Step::stutter(from)),
            _ => self
                .steps(from)?
                .starting_at(edge)
                .next()
                .ok_or_else(corrupt),
        }
    }

    /// Returns the index of the edge of `step` among all edges. It stays the same while the graph grows.
    #[inline]
    pub(crate) fn edge_index(&self, step: Step) -> u64 {
        self.graph.first_edges[step.from as usize / PAGE] + u64::from(step.edge)
    }

    /// Returns the fairness conditions for which `step` counts as a step of the fair action.
    #[inline]
    pub(crate) fn fair(&self, step: Step) -> &[u16] {
        &self.labels[step.label as usize]
    }

    /// Returns the fairness conditions whose action has had a step.
    pub(crate) fn fair_actions(&self) -> BTreeSet<u16> {
        self.labels
            .iter()
            .flat_map(|label| label.iter().copied())
            .collect()
    }

    /// Replaces the contents of `out` with the state vector of `state`.
    #[inline]
    pub(crate) fn row(&self, state: u32, out: &mut Vec<u32>) -> io::Result<()> {
        let (state, width, mut groups) = (
            state as usize,
            self.graph.storage.width,
            self.groups.borrow_mut(),
        );
        let slot = state / GROUP % groups.len();
        let (known, rows) = &mut groups[slot];
        if *known != state / GROUP {
            let page = &self.graph.pages[state / PAGE];
            *known = usize::MAX;
            let bytes = self.rows.read(state / PAGE, &page.rows)?;
            unpack_group(&bytes, page.len as usize, state % PAGE / GROUP, width, rows)?;
            *known = state / GROUP;
        }
        rows[state % GROUP * width..][..width].clone_into(out);
        Ok(())
    }

    /// Replaces the contents of `out` with the state that `step` really produces, which may differ from the state that
    /// represents its target.
    pub(crate) fn successor(&self, step: Step, out: &mut Vec<u32>) -> io::Result<()> {
        if step.is_stutter() || !self.graph.storage.keeps_successors {
            return self.row(step.to, out);
        }
        self.row(step.from, out)?;
        let at = step.from as usize / PAGE;
        let bytes = self.successors.read(at, &self.graph.pages[at].successors)?;
        let [ends, components, values] = columns(&bytes)?;
        for change in ends.range(&bytes, step.edge) {
            out[components.get(&bytes, change) as usize] = values.get(&bytes, change);
        }
        Ok(())
    }
}
