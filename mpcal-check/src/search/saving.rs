//! The writing of a system's checkpoint, during its breadth-first search or after it.

use std::io;
use std::path::Path;

use super::breadth_first::SearchResult;
use super::limits::Limits;
use crate::model::system::System;
use crate::store::checkpoint::{self, GraphWriter, SearchCounters, Values};
use crate::store::frontier::{Frontier, MemoryBudget};
use crate::store::visited::VisitedSet;

/// Writes a checkpoint with the values of `system`.
pub(super) fn save(
    system: &impl System,
    file: &Path,
    counts: &SearchCounters,
    levels: [&mut Frontier; 2],
    visited: &VisitedSet,
    graph: Option<GraphWriter<'_>>,
) -> io::Result<()> {
    let head = system.keep().ok_or_else(|| {
        io::Error::other("cannot write a checkpoint: only an `Interpreted` model can be resumed")
    })?;
    let values = Values {
        head: &head,
        blocks: &|write| system.keep_blocks(write),
    };
    checkpoint::save(file, counts, &values, levels, visited, graph)
}

/// Writes the checkpoint of a complete search, from which only the final liveness check remains.
///
/// The visited set has been freed to make room for that check. With no state left to explore, its size is enough.
pub(super) fn save_complete(
    system: &impl System,
    file: &Path,
    result: &SearchResult,
    limits: Limits,
    graph: GraphWriter<'_>,
) -> io::Result<()> {
    let counts = SearchCounters {
        generated: result.generated,
        depth: result.depth,
        deadlock: limits.deadlock,
        taken: result.taken.clone(),
        freed_count: result.distinct,
        ..SearchCounters::default()
    };

    let budget = MemoryBudget::new(u64::MAX, Path::new(""));
    let mut levels = [(); 2].map(|()| Frontier::new(system.width(), &budget));
    let visited = VisitedSet::new(u64::MAX, Path::new(""));
    save(
        system,
        file,
        &counts,
        levels.each_mut(),
        &visited,
        Some(graph),
    )
}
