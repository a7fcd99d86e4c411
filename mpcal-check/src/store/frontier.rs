//! The frontier of a breadth-first search: the unexplored states of one level, stored in compressed blocks.
//!
//! A thread takes one block at a time, and the block's memory is freed once it is explored. Blocks that exceed the
//! memory budget are spilled to a file.
//!
//! Neighbouring states differ in few components, so a block is delta-encoded. It stores a pair of varints for each
//! component that differs from the same component of the previous state:
//!
//! ```text
//! (number of unchanged components skipped, value XOR previous value) …
//! ```

use std::borrow::Cow;
use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use crate::model::deltas::ComponentChanges;
use crate::model::system::{StateVector, each_difference};
use crate::store::scratch::SpillFile;

/// The number of states that the frontier compresses together into one block. A thread takes one block at a time to
/// explore.
pub(crate) const BLOCK: usize = 256;

/// The memory budget that all frontiers of a search share.
#[derive(Debug)]
pub(crate) struct MemoryBudget {
    /// The maximum total size of the blocks that are kept in memory.
    max_bytes: usize,
    used_bytes: AtomicUsize,
    /// The directory for the spill files.
    directory: PathBuf,
}

impl MemoryBudget {
    /// Creates a budget of `bytes` bytes. Blocks that do not fit are spilled to a file in `directory`.
    pub(crate) fn new(bytes: u64, directory: &Path) -> Arc<Self> {
        let max_bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
        Arc::new(Self {
            max_bytes,
            used_bytes: AtomicUsize::new(0),
            directory: directory.to_owned(),
        })
    }
}

/// The unexplored states of one level of a breadth-first search.
pub(crate) struct Frontier {
    width: usize,
    /// The compressed blocks of states that wait to be explored. Each thread has its own queue, which holds the blocks
    /// that it produced.
    parts: Vec<VecDeque<FrontierBlock>>,
    /// The states that were pushed since the last block was compressed, concatenated. An extra all-zero state comes
    /// first, because compression encodes each state as its difference from the one before.
    open: Vec<u32>,
    /// The number of states that remain in the frontier.
    len: usize,
    /// The number of states that have been taken from the frontier.
    taken: usize,
    budget: Arc<MemoryBudget>,
    /// The file for blocks of states that exceed the memory budget. It is created on first use, and shared by all
    /// threads that fill this frontier.
    file: Arc<OnceLock<SpillFile>>,
}

/// A block of states, each encoded as its difference from the previous state.
#[derive(Clone, Debug, Default)]
pub(crate) struct PackedStates {
    pub(crate) states: usize,
    pub(crate) bytes: Vec<u8>,
}

/// A block of states that is either in memory or in a spill file.
pub(crate) enum FrontierBlock {
    InMemory(PackedStates),
    InFile {
        file: Arc<OnceLock<SpillFile>>,
        at: u64,
        len: usize,
        states: usize,
    },
}

impl Frontier {
    /// Creates an empty frontier for states of `width` components.
    pub(crate) fn new(width: usize, budget: &Arc<MemoryBudget>) -> Self {
        Self {
            width,
            parts: vec![VecDeque::new()],
            open: vec![0; width],
            len: 0,
            taken: 0,
            budget: budget.clone(),
            file: Arc::default(),
        }
    }

    /// Creates an empty frontier that another thread can fill with states. It shares this frontier's memory budget and
    /// spill file. Move its states into this frontier afterwards with [`append`](Self::append).
    pub(crate) fn part(&self) -> Self {
        Self {
            file: self.file.clone(),
            ..Self::new(self.width, &self.budget)
        }
    }

    /// Creates an empty frontier for the next level, with the same memory budget.
    pub(crate) fn next_level(&self) -> Self {
        Self::new(self.width, &self.budget)
    }

    /// Returns the length of each state vector in this frontier. A state vector is a state encoded as a list of value
    /// ids.
    pub(crate) fn width(&self) -> usize {
        self.width
    }

    /// Returns the number of states that remain in the frontier.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Adds a successor state to the frontier. The successor is given as its parent state, `from`, and the `changes`
    /// that the transition makes to that state.
    #[inline]
    pub(crate) fn push(
        &mut self,
        from: &StateVector,
        changes: ComponentChanges<'_>,
    ) -> io::Result<()> {
        let start = self.open.len();
        self.open.extend_from_slice(from);
        changes.apply(&mut self.open[start..]);
        self.len += 1;
        if start < BLOCK * self.width {
            return Ok(());
        }
        self.close()
    }

    /// Compresses the states that were pushed since the last block into a new block, and stores it. Does nothing if
    /// there are no such states.
    fn close(&mut self) -> io::Result<()> {
        if self.open.len() == self.width {
            return Ok(());
        }
        let full = PackedStates::new(&self.open, self.width);
        self.open.truncate(self.width);
        self.store(full)
    }

    /// Adds a block of states that was read from a checkpoint. Returns `Ok(None)` if the block is corrupt.
    ///
    /// A state is a vector of value ids. Each element of `greatest` is raised to the largest id at that index in the
    /// block, so that the ids can be validated afterwards.
    pub(crate) fn add(
        &mut self,
        block: PackedStates,
        greatest: &mut [u32],
    ) -> io::Result<Option<()>> {
        let mut states = Vec::new();
        if block.states > BLOCK || block.unpack(self.width, &mut states).is_none() {
            return Ok(None);
        }
        for state in states.chunks_exact(self.width) {
            greatest
                .iter_mut()
                .zip(state)
                .for_each(|(greatest, number)| *greatest = (*greatest).max(*number));
        }
        self.len += block.states;
        self.store(block).map(Some)
    }

    /// Stores `block` in memory if the budget allows it, and otherwise in the spill file.
    fn store(&mut self, block: PackedStates) -> io::Result<()> {
        let len = block.bytes.len();
        let states = block.states;
        let block = if self.budget.used_bytes.fetch_add(len, Ordering::Relaxed) + len
            <= self.budget.max_bytes
        {
            FrontierBlock::InMemory(block)
        } else {
            self.budget.used_bytes.fetch_sub(len, Ordering::Relaxed);
            let file = match self.file.get() {
                Some(file) => file,
                None => {
                    let file = SpillFile::new(&self.budget.directory)?;
                    self.file.get_or_init(|| file)
                }
            };
            let at = file.append(&block.bytes)?;
            FrontierBlock::InFile {
                file: self.file.clone(),
                at,
                len,
                states,
            }
        };
        self.parts[0].push_back(block);
        Ok(())
    }

    /// Moves all states of `other` into this frontier. `other` is the separate frontier in which the thread with index
    /// `thread` collected new states. Its blocks go into that thread's queue.
    pub(crate) fn append(&mut self, thread: usize, mut other: Self) -> io::Result<()> {
        self.close()?;
        other.close()?;
        self.len += other.len;
        self.parts
            .resize_with(self.parts.len().max(thread + 1), VecDeque::new);
        self.parts[thread].extend(other.parts.into_iter().flatten());
        Ok(())
    }

    /// Removes a block of states for the thread with index `thread` to explore. Returns the number of states that all
    /// threads have taken before, and the block. Returns `None` if the frontier is empty.
    ///
    /// A thread first takes the blocks that it produced itself, because its caches already hold the data for expanding
    /// those states. After that it steals work from the back of the longest queue.
    pub(crate) fn take(&mut self, thread: usize) -> io::Result<Option<(usize, FrontierBlock)>> {
        self.close()?;
        let own_block = self.parts.get_mut(thread).and_then(VecDeque::pop_front);
        let Some(block) = own_block.or_else(|| {
            self.parts
                .iter_mut()
                .max_by_key(|part| part.len())?
                .pop_back()
        }) else {
            return Ok(None);
        };
        let before = self.taken;
        self.taken += block.states();
        self.len -= block.states();
        if let FrontierBlock::InMemory(packed) = &block {
            self.budget
                .used_bytes
                .fetch_sub(packed.bytes.len(), Ordering::Relaxed);
        }
        Ok(Some((before, block)))
    }

    /// Returns all blocks of states in the frontier, without removing them. States that are not yet in a block are
    /// first compressed into one. The blocks are grouped by the thread that produced them.
    pub(crate) fn blocks(&mut self) -> io::Result<impl ExactSizeIterator<Item = &FrontierBlock>> {
        self.close()?;
        Ok(self.parts.iter().flatten().collect::<Vec<_>>().into_iter())
    }
}

impl FrontierBlock {
    fn states(&self) -> usize {
        match self {
            Self::InMemory(packed) => packed.states,
            Self::InFile { states, .. } => *states,
        }
    }

    /// Decodes the block into `states`, as concatenated state vectors.
    pub(crate) fn unpack(&self, width: usize, states: &mut Vec<u32>) -> io::Result<()> {
        let is_whole = self.packed()?.unpack(width, states);
        is_whole.ok_or_else(|| {
            io::Error::new(
                io::ErrorKind::InvalidData,
                "a block of states in the spill file is corrupt",
            )
        })
    }

    /// Returns the block's states in compressed form. If the block was moved to disk, this reads it back.
    pub(crate) fn packed(&self) -> io::Result<Cow<'_, PackedStates>> {
        match self {
            Self::InMemory(packed) => Ok(Cow::Borrowed(packed)),
            Self::InFile {
                file,
                at,
                len,
                states,
            } => {
                let mut bytes = vec![0; *len];
                let file = file.get().expect("a spilled block has a file");
                file.read(*at, &mut bytes)?;
                Ok(Cow::Owned(PackedStates {
                    states: *states,
                    bytes,
                }))
            }
        }
    }
}

impl PackedStates {
    /// Compresses the states in `rows`, which holds `width` ids per state. Each state is encoded as its difference from
    /// the one before. `rows` must therefore begin with an extra all-zero state, which is not stored.
    pub(crate) fn new(rows: &[u32], width: usize) -> Self {
        let states = &rows[width..];
        let mut next = 0;
        let mut bytes = Vec::with_capacity(2 * states.len());
        each_difference(rows, states, |at| {
            write_varint((at - next) as u32, &mut bytes);
            write_varint(states[at] ^ rows[at], &mut bytes);
            next = at + 1;
        });
        // Copies the bytes, because an allocator need not release the memory of a vector that shrinks.
        Self {
            states: states.len() / width,
            bytes: bytes[..].to_vec(),
        }
    }

    /// Decodes the block into `states`, as concatenated state vectors. Returns `None` if the encoding is invalid.
    pub(crate) fn unpack(&self, width: usize, states: &mut Vec<u32>) -> Option<()> {
        states.clear();
        states.resize(self.states * width, 0);
        let mut rest = &self.bytes[..];
        let mut next = 0_usize;
        while !rest.is_empty() {
            let at = next.checked_add(read_varint(&mut rest)? as usize)?;
            *states.get_mut(at)? = read_varint(&mut rest)?;
            next = at + 1;
        }
        for start in (1..self.states).map(|state| state * width) {
            let (before, state) = states[start - width..start + width].split_at_mut(width);
            state
                .iter_mut()
                .zip(before)
                .for_each(|(value, before)| *value ^= *before);
        }
        Some(())
    }
}

/// Appends `number` as an LEB128 varint, with seven bits per byte. Most numbers are small and take one byte.
#[inline(always)]
pub(crate) fn write_varint(mut number: u32, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Reads a varint that [`write_varint`] wrote. Returns `None` if the input ends early or the varint is too long.
#[inline(always)]
pub(crate) fn read_varint(bytes: &mut &[u8]) -> Option<u32> {
    let mut number = 0;
    let mut shift = 0;
    loop {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u32::from(byte & 0x7f).checked_shl(shift)?;
        if *byte < 0x80 {
            return Some(number);
        }
        shift += 7;
    }
}
