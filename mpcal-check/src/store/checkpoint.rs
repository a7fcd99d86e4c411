//! The checkpoint file, from which an interrupted or killed breadth-first search resumes.
//!
//! The file is a sequence of blocks, each preceded by its length and its checksum:
//!
//! 1. The header, with the version and the [`SearchCounters`].
//! 2. The system's mapping from ids to values.
//! 3. The frontier blocks of the current level, then those of the next level.
//! 4. For each of the two levels, the frontier states that turned out to be duplicates.
//! 5. The visited set, or a marker and its size if the search has freed it.
//! 6. The system's further blocks of values, each after a marker.
//! 7. If the search has recorded a graph for liveness checking, a marker and that graph.
//!
//! A checkpoint is written to a temporary file, flushed with fsync and then renamed over the old checkpoint.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use bytemuck::AnyBitPattern;
use serde::{Deserialize, Serialize};

use crate::model::fingerprint::checksum;
use crate::store::frontier::{Frontier, PackedStates};
use crate::store::visited::{VisitedEntry, VisitedSet};

/// The version string that is written to each checkpoint: the crate's version, then a format number. A search resumes
/// only from a checkpoint with the same string.
///
/// Raise the format number when the file format changes. Also raise it whenever an unchanged model gets different
/// states or verdicts, for example after a fix to an operator or to the parsing of configurations. A checkpoint
/// identifies its model by its sources and inputs, so it cannot detect such a change.
pub(crate) const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " 12");

/// The first block of the checkpoint of a distributed search. The second block has its version.
pub(crate) const DISTRIBUTED_MAGIC: &[u8] = b"mpcal distributed checkpoint";

/// The block that ends the visited set if a graph follows. No batch of visited states has this length.
const GRAPH_MARKER: &[u8] = b"graph";

/// The block that precedes each block of values. No batch of visited states has this length.
const VALUES_MARKER: &[u8] = b"values";

/// The block that precedes [`SearchCounters::freed_count`]. No batch of visited states has this length.
const FREED_MARKER: &[u8] = b"freed";

/// A function that passes blocks of values to its argument.
type ValueWriter<'v> = &'v dyn Fn(&mut dyn FnMut(&[u32]) -> io::Result<()>) -> io::Result<()>;

/// A system's mapping from ids to values: a serialized part, and a part that is produced while it is written.
pub(crate) struct Values<'v> {
    pub(crate) head: &'v [u8],
    pub(crate) blocks: ValueWriter<'v>,
}

/// A function that passes the blocks of a graph to its argument.
pub(crate) type GraphWriter<'g> =
    &'g dyn Fn(&mut dyn FnMut(&[u8]) -> io::Result<()>) -> io::Result<()>;

/// A function that takes the blocks of a graph from its first argument, and raises the largest ids in its second one.
pub(crate) type GraphLoader<'g> =
    &'g mut dyn FnMut(&mut dyn FnMut() -> io::Result<Vec<u8>>, &mut [u32]) -> io::Result<()>;

/// Returns `true` if the checkpoint in `file` was written by an earlier version of the checker. A search cannot resume
/// from such a checkpoint, and starts again from the initial states.
pub(crate) fn is_outdated(file: &Path) -> bool {
    read_version(file).is_some_and(|version| precedes(&version, VERSION))
}

/// Returns the [`VERSION`] of the program that wrote a checkpoint of either kind.
fn read_version(file: &Path) -> Option<String> {
    let mut input = BlockReader::open(file).ok()?;
    let head = input.block().ok()?;
    if head != DISTRIBUTED_MAGIC {
        return postcard::from_bytes(&head).ok();
    }

    // A distributed search appends a dot, the number of its own format and the kind of machine.
    let text = String::from_utf8(input.block().ok()?).ok()?;
    let (version, _) = text.rsplit_once('.')?;
    Some(version.to_owned())
}

/// Returns `true` if the checkpoint version `version` is older than `other`. Each string holds a crate version and a
/// file format number, separated by a space. The format numbers are compared first. Returns `false` if either string is
/// malformed.
fn precedes(version: &str, other: &str) -> bool {
    let numbers = |version: &str| {
        let (package, format) = version.split_once(' ')?;
        [format]
            .into_iter()
            .chain(package.split('.'))
            .map(|number| number.parse().ok())
            .collect::<Option<Vec<u64>>>()
    };
    numbers(version)
        .zip(numbers(other))
        .is_some_and(|(version, other)| version < other)
}

/// The statistics and settings of a search that a checkpoint stores.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SearchCounters {
    pub(crate) generated: u64,
    pub(crate) excluded: u64,
    pub(crate) depth: u64,
    /// `true` if the current level of the search counts towards the reported depth. It does so once one of its explored
    /// states satisfies all of the model's state constraints.
    pub(crate) has_admitted: bool,
    /// `true` if the search treats a deadlock as a failure.
    pub(crate) deadlock: bool,
    pub(crate) taken: Vec<(String, String, u64)>,
    /// The number of distinct states of a complete search that has freed its visited set, and otherwise 0.
    #[serde(skip)]
    pub(crate) freed_count: u64,
}

/// The header of a checkpoint file. Its elements are, in order:
///
/// 1. the version string;
/// 2. the search's counters;
/// 3. the number of blocks of states in the current frontier and in the next frontier;
/// 4. the number of visited states.
type CheckpointHeader<'h, C> = (&'h str, C, [usize; 2], u64);

pub(crate) fn with_suffix(file: &Path, suffix: &str) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Fails unless a resumed search checks for deadlock exactly if the saved one did. Explored states are not checked
/// again, so enabling the check now would miss the deadlocks among them.
pub(crate) fn require_deadlock_setting(was_enabled: bool, is_enabled: bool) -> io::Result<()> {
    if was_enabled == is_enabled {
        return Ok(());
    }
    let setting = if was_enabled { "enabled" } else { "disabled" };
    Err(io::Error::other(format!(
        "the checkpoint was written with deadlock checking {setting}: resume with the same setting"
    )))
}

/// Writes a checkpoint to `file`, replacing any earlier one atomically. `values` is the system's serialized mapping
/// from ids to values. After an error, the earlier checkpoint is intact and no temporary file remains.
pub(crate) fn save(
    file: &Path,
    counts: &SearchCounters,
    values: &Values<'_>,
    levels: [&mut Frontier; 2],
    visited: &VisitedSet,
    graph: Option<GraphWriter<'_>>,
) -> io::Result<()> {
    let new = with_suffix(file, ".new");
    let written = write_file(File::create(&new)?, counts, values, levels, visited, graph);
    let saved = written.and_then(|()| std::fs::rename(&new, file));
    if saved.is_err() {
        // A partial file would keep a full disk full, and the search goes on and may need to spill there.
        let _ = std::fs::remove_file(&new);
    }
    saved
}

/// Writes all blocks of a checkpoint to `file`, flushes it with fsync and closes it.
fn write_file(
    file: File,
    counts: &SearchCounters,
    values: &Values<'_>,
    levels: [&mut Frontier; 2],
    visited: &VisitedSet,
    graph: Option<GraphWriter<'_>>,
) -> io::Result<()> {
    let mut out = BufWriter::new(file);
    let [level, next] = levels;
    let levels = [level.blocks()?, next.blocks()?];
    let head: CheckpointHeader<'_, &SearchCounters> = (
        VERSION,
        counts,
        [levels[0].len(), levels[1].len()],
        visited.len(),
    );
    let head = postcard::to_vec(&head).map_err(io::Error::other)?;
    [&head, values.head]
        .into_iter()
        .try_for_each(|block| write(block, &mut out))?;
    for block in levels.into_iter().flatten() {
        let packed = block.packed()?;
        write(&(packed.states as u64).to_le_bytes(), &mut out)?;
        write(&packed.bytes, &mut out)?;
    }
    visited
        .duplicates()
        .iter()
        .try_for_each(|duplicates| write(bytemuck::cast_slice(duplicates), &mut out))?;
    let numbers = |states: Vec<VisitedEntry>| {
        states
            .into_iter()
            .map(|VisitedEntry(number)| number)
            .collect::<Vec<_>>()
    };
    visited.for_each_batch(|states| write(bytemuck::cast_slice(&numbers(states)), &mut out))?;
    if counts.freed_count > 0 {
        write(FREED_MARKER, &mut out)?;
        write(&counts.freed_count.to_le_bytes(), &mut out)?;
    }
    (values.blocks)(&mut |block| {
        write(VALUES_MARKER, &mut out)?;
        write(bytemuck::cast_slice(block), &mut out)
    })?;
    if let Some(graph) = graph {
        write(GRAPH_MARKER, &mut out)?;
        graph(&mut |block| write(block, &mut out))?;
    }
    out.into_inner()
        .map_err(io::IntoInnerError::into_error)?
        .sync_all()
}

/// Restores a search from the checkpoint in `file`. Fills `levels` (the current and the next frontier) and `visited`,
/// which must all be empty. Calls `on_values` with each block of values, and `graph` if there is a graph.
///
/// A state is stored as a vector of ids, and each id stands for a value. The result has three parts:
///
/// 1. the search's counters;
/// 2. the serialized table that maps ids to values;
/// 3. for each position of the state vector, the largest id that occurs there in a frontier or in the graph.
pub(crate) fn load(
    file: &Path,
    levels: [&mut Frontier; 2],
    visited: &mut VisitedSet,
    on_values: &mut dyn FnMut(&[u32]),
    graph: GraphLoader<'_>,
) -> io::Result<(SearchCounters, Vec<u8>, Vec<u32>)> {
    let mut input = BlockReader::open(file)?;
    let head = input.block()?;
    let (version, mut counts, blocks, state_count): CheckpointHeader<'_, SearchCounters> =
        postcard::from_bytes(&head).map_err(|_| corrupt())?;
    if version != VERSION {
        let message = format!(
            "the checkpoint has version `{version}`, this program reads `{VERSION}`: use the program that wrote it"
        );
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }

    let values = input.block()?;
    let mut greatest = vec![0; levels[0].width()];
    for (level, blocks) in levels.into_iter().zip(blocks) {
        for _ in 0..blocks {
            let states = input.block()?.try_into().map_err(|_| corrupt())?;
            let packed = PackedStates {
                states: u64::from_le_bytes(states) as usize,
                bytes: input.block()?,
            };
            level.add(packed, &mut greatest)?.ok_or_else(corrupt)?;
        }
    }

    visited.restore_duplicates([input.numbers()?, input.numbers()?]);
    while input.left > 0 {
        let block = input.block()?;
        if block == VALUES_MARKER {
            on_values(&input.numbers()?);
            continue;
        }
        if block == FREED_MARKER {
            let count = input.block()?.try_into().map_err(|_| corrupt())?;
            counts.freed_count = u64::from_le_bytes(count);
            continue;
        }
        if block == GRAPH_MARKER {
            graph(&mut || input.block(), &mut greatest)?;
            break;
        }
        let (chunks, _) = block.as_chunks();
        let numbers = chunks.iter().copied().map(u128::from_ne_bytes);
        let states: Vec<_> = numbers.map(VisitedEntry::from_checkpoint).collect();
        visited.add_all(&states);
        if visited.is_full() {
            visited.spill()?;
        }
    }

    // Checksums cannot reveal that a file ends early between two blocks, so compare with the header's count.
    let is_consistent = visited.len() == state_count
        && counts.excluded <= state_count
        && counts.depth <= state_count.max(counts.freed_count);
    is_consistent
        .then_some((counts, values, greatest))
        .ok_or_else(corrupt)
}

pub(crate) fn write(block: &[u8], out: &mut impl Write) -> io::Result<()> {
    out.write_all(&(block.len() as u64).to_le_bytes())?;
    out.write_all(&checksum(block).to_le_bytes())?;
    out.write_all(block)
}

/// A reader of a checkpoint file that may be corrupt. It tracks the remaining bytes, so that a corrupt length cannot
/// cause a huge allocation.
pub(crate) struct BlockReader {
    file: BufReader<File>,
    left: u64,
}

impl BlockReader {
    pub(crate) fn open(file: &Path) -> io::Result<Self> {
        let file = File::open(file)?;
        Ok(Self {
            left: file.metadata()?.len(),
            file: BufReader::new(file),
        })
    }

    /// Reads the next length-prefixed block of bytes from the checkpoint file. Fails if the block is truncated or its
    /// checksum is wrong.
    pub(crate) fn block(&mut self) -> io::Result<Vec<u8>> {
        let mut length = [0; 8];
        let mut hash = [0; 8];
        self.left = self.left.checked_sub(16).ok_or_else(corrupt)?;
        self.file.read_exact(&mut length)?;
        self.file.read_exact(&mut hash)?;
        let length = u64::from_le_bytes(length);
        self.left = self.left.checked_sub(length).ok_or_else(corrupt)?;
        let mut block = vec![0; length as usize];
        self.file.read_exact(&mut block)?;
        Some(block)
            .filter(|block| checksum(block) == u64::from_le_bytes(hash))
            .ok_or_else(corrupt)
    }

    /// Reads the next block as an array of integers.
    fn numbers<T: AnyBitPattern>(&mut self) -> io::Result<Vec<T>> {
        Ok(self
            .block()?
            .chunks_exact(size_of::<T>())
            .map(bytemuck::pod_read_unaligned)
            .collect())
    }
}

pub(crate) fn corrupt() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        "the file is not a checkpoint, or it is corrupt",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::frontier::MemoryBudget;

    fn write_to_full_disk(_: &mut dyn FnMut(&[u8]) -> io::Result<()>) -> io::Result<()> {
        Err(io::Error::other("the disk is full"))
    }

    #[test]
    fn a_failed_save_leaves_only_the_earlier_checkpoint() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("checkpoint");
        let budget = MemoryBudget::new(u64::MAX, directory.path());
        let mut level = Frontier::new(1, &budget);
        let mut next = Frontier::new(1, &budget);
        let counts = SearchCounters::default();
        let visited = VisitedSet::new(u64::MAX, directory.path());
        std::fs::write(&file, "earlier").unwrap();
        let graph: GraphWriter<'_> = &write_to_full_disk;
        let values = Values {
            head: &[],
            blocks: &|_| Ok(()),
        };
        assert!(
            save(
                &file,
                &counts,
                &values,
                [&mut level, &mut next],
                &visited,
                Some(graph)
            )
            .is_err()
        );
        assert_eq!(std::fs::read_to_string(&file).unwrap(), "earlier");
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn only_earlier_versions_are_outdated() {
        assert!(precedes("0.1.0 5", "0.1.0 6") && precedes("0.9.0 6", "0.10.0 6"));
        for version in ["0.1.0 6", "0.1.0 10", "0.2.0 6", "text", ""] {
            assert!(!precedes(version, "0.1.0 6"), "{version}");
        }
    }
}
