//! The behaviour graph: a compressed state graph that a search records, and that spills to disk.
//!
//! Each thread of the search has a [recorder](super::recorder), which packs the states that the thread expands into
//! [pages](page). A state's index is its position in the list of pages. A page first names the targets of its edges by
//! their fingerprints, because they have no index yet. [Linking](link) later replaces the fingerprints with indices.
//!
//! The graph stores states, and not the values of predicates. Most predicates of a fairness condition matter only on a
//! few cycles, so evaluating them on demand is much cheaper than evaluating them on every edge.
//!
//! A liveness check computes successors again only for a counterexample or a dead end.
//!
//! The pages, and the stacks and queues of a check, spill beyond their shares of the memory budget. The index of
//! fingerprints, the flags of the states and the values of predicates cannot spill.

mod checkpoint;
mod link;
pub(crate) mod page;
pub(crate) mod reader;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::Arc;

use foldhash::HashMap;
use parking_lot::Mutex;

use self::link::Index;
use self::page::{INITIAL, PAGE, Page};
use super::state_set::StateSet;
use crate::search::Spill;
use crate::store::blob::BlobStore;

/// The stores and tables that a graph shares with its recorders.
pub(crate) struct Storage {
    pub(crate) width: usize,
    /// `true` if edges record their exact successors. Step predicates need them if a successor can differ from the
    /// state that represents it in the graph.
    pub(crate) keeps_successors: bool,
    /// The memory budget of the whole search. The graph takes a share of it while the search runs.
    budget: u64,
    /// The store for linked edges, which a check reads most often.
    edges: Arc<BlobStore>,
    /// The store for edges that are not linked yet.
    pending: Arc<BlobStore>,
    /// The store for states, their fingerprints and their exact successors.
    states: Arc<BlobStore>,
    /// The store for the stacks and queues of a check.
    pub(crate) scratch: Arc<BlobStore>,
    pub(crate) labels: Mutex<Labels>,
}

/// The interned *labels* of edges. A label lists the fairness conditions whose action the edge is a step of, and the
/// label 0 is empty.
pub(crate) struct Labels {
    all: Vec<Arc<[u16]>>,
    ids: HashMap<Arc<[u16]>, u32>,
}

impl Labels {
    pub(crate) fn intern(&mut self, fair: &[u16]) -> u32 {
        *self.ids.entry(fair.into()).or_insert_with_key(|label| {
            self.all.push(label.clone());
            self.all.len() as u32 - 1
        })
    }
}

/// The expanded states of a search, and the steps between them that change the state.
pub(crate) struct BehaviourGraph {
    pub(crate) storage: Arc<Storage>,
    pages: Vec<Page>,
    /// The [flags](page::EXPANDED) of each state. The unused indices of a page have none.
    flags: Vec<u8>,
    initial: StateSet,
    /// For each page, the number of edges in the pages before it. The last element is the number of all edges.
    first_edges: Vec<u64>,
    index: Index,
    /// The first page that still has edges without a target index.
    first_pending: usize,
    /// The number of pages when linking was last considered.
    last_link: usize,
}

impl BehaviourGraph {
    pub(crate) fn new(width: usize, keeps_successors: bool, spill: Option<&Spill>) -> Self {
        let (budget, directory) = spill.map_or((u64::MAX, Path::new("")), |spill| {
            (spill.memory, &spill.directory)
        });
        let [edges, pending, states, scratch] =
            [5, 32, 16, 16].map(|share| BlobStore::new(budget / share, directory));
        let mut labels = Labels {
            all: Vec::new(),
            ids: HashMap::default(),
        };
        labels.intern(&[]);
        let labels = Mutex::new(labels);
        Self {
            storage: Arc::new(Storage {
                width,
                keeps_successors,
                budget,
                edges,
                pending,
                states,
                scratch,
                labels,
            }),
            pages: Vec::new(),
            flags: Vec::new(),
            initial: StateSet::default(),
            first_edges: vec![0],
            index: Index::default(),
            first_pending: 0,
            last_link: 0,
        }
    }

    /// Appends a page whose states have these `flags`.
    pub(crate) fn add(&mut self, flags: &[u8], page: Page) {
        let states = (self.flags.len()..)
            .zip(flags)
            .filter(|(_, flags)| *flags & INITIAL != 0);
        states.for_each(|(state, _)| self.initial.push(state as u32));
        self.first_edges
            .push(self.first_edges[self.pages.len()] + u64::from(page.edge_count));
        self.pages.push(page);
        self.flags.extend_from_slice(flags);
        self.flags.resize(self.pages.len() * PAGE, 0);
    }

    /// Returns `true` if the states no longer have 32-bit indices, so that the graph cannot be checked.
    pub(crate) fn is_too_large(&self) -> bool {
        self.flags.len() >= u32::MAX as usize
    }

    /// Returns the approximate memory use in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let Storage {
            edges,
            pending,
            states,
            ..
        } = &*self.storage;
        let tables = self.flags.len() + size_of_val(&self.pages[..]);
        edges.bytes() + pending.bytes() + states.bytes() + self.index.bytes() + tables as u64
    }

    /// Returns the approximate number of further bytes that a check needs and cannot spill. The index for linking is
    /// larger than the tables of the search for cycles. It is freed before that search, unless it fits into the budget.
    pub(crate) fn bytes_for_check(&self) -> u64 {
        Index::bytes_for(self.flags.len())
    }
}
