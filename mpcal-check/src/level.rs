//! The states of one level, in blocks. A thread takes one at a time, and gives back its memory when it is explored.
//!
//! Neighbours differ little: a state is kept as what differs from the one before it. Blocks that do not fit into memory are
//! in a file.
//!
//! ```text
//! components that differ, (components between, value) …
//! ```

use std::borrow::Cow;
use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use crate::scratch::Scratch;
use crate::system::{differences, Row, LANES};

/// States in a block, if it is full.
pub(crate) const BLOCK: usize = 256;

/// How much memory the levels of a search may take together.
#[derive(Debug)]
pub(crate) struct Room {
    /// Most bytes in memory.
    most: usize,
    taken: AtomicUsize,
    /// Where the file is.
    directory: PathBuf,
}

impl Room {
    /// Room for so many bytes; what does not fit goes to a directory.
    pub(crate) fn new(bytes: u64, directory: &Path) -> Arc<Self> {
        let most = usize::try_from(bytes).unwrap_or(usize::MAX);
        Arc::new(Self { most, taken: AtomicUsize::new(0), directory: directory.to_owned() })
    }
}

/// States that are still to be explored.
pub(crate) struct Level {
    width: usize,
    /// The blocks that each thread has filled.
    parts: Vec<VecDeque<Block>>,
    /// The block that is being filled.
    open: Packed,
    /// The state that was added last, and room for the next one.
    last: Vec<u32>,
    next: Vec<u32>,
    /// How many states there are, and how many were taken.
    len: usize,
    taken: usize,
    room: Arc<Room>,
    /// What does not fit, of all parts of the level.
    file: Arc<OnceLock<Scratch>>,
}

/// States one after the other, each as what differs from the one before it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Packed {
    pub(crate) states: usize,
    pub(crate) bytes: Vec<u8>,
}

/// States that were taken, wherever they are.
pub(crate) enum Block {
    InMemory(Packed),
    InFile { file: Arc<OnceLock<Scratch>>, at: u64, len: usize, states: usize },
}

impl Level {
    /// An empty level, for states with this many components.
    pub(crate) fn new(width: usize, room: &Arc<Room>) -> Self {
        Self {
            width,
            parts: vec![VecDeque::new()],
            open: Packed::default(),
            last: vec![0; width],
            next: vec![0; width],
            len: 0,
            taken: 0,
            room: room.clone(),
            file: Arc::default(),
        }
    }

    /// An empty part of it, which another thread fills.
    pub(crate) fn part(&self) -> Self {
        Self { file: self.file.clone(), ..Self::new(self.width, &self.room) }
    }

    /// An empty level after it.
    pub(crate) fn following(&self) -> Self {
        Self::new(self.width, &self.room)
    }

    /// How many components a state has.
    pub(crate) fn width(&self) -> usize {
        self.width
    }

    /// How many states there are.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Adds what a state becomes with these changes.
    pub(crate) fn push(&mut self, from: &Row, changes: &[[u32; 2]]) -> io::Result<()> {
        self.next.copy_from_slice(from);
        changes.iter().for_each(|[at, value]| self.next[*at as usize] = *value);
        self.open.push(&self.last, &self.next);
        std::mem::swap(&mut self.last, &mut self.next);
        self.len += 1;
        if self.open.states < BLOCK {
            return Ok(());
        }
        self.close()
    }

    /// Begins a new block.
    fn close(&mut self) -> io::Result<()> {
        if self.open.states == 0 {
            return Ok(());
        }
        // The next one will be as long, more or less.
        let next = Packed { states: 0, bytes: Vec::with_capacity(self.open.bytes.len()) };
        let full = std::mem::replace(&mut self.open, next);
        self.last.fill(0);
        self.keep(full)
    }

    /// Adds the states of a block, and takes note of the greatest number in each component; nothing if it is damaged.
    pub(crate) fn add(&mut self, block: Packed, greatest: &mut [u32]) -> io::Result<Option<()>> {
        let mut states = Vec::new();
        if block.states > BLOCK || block.unpack(self.width, &mut states).is_none() {
            return Ok(None);
        }
        for state in states.chunks_exact(self.width) {
            greatest.iter_mut().zip(state).for_each(|(greatest, number)| *greatest = (*greatest).max(*number));
        }
        self.len += block.states;
        self.keep(block).map(Some)
    }

    /// Keeps a block in memory, if there is room.
    fn keep(&mut self, mut block: Packed) -> io::Result<()> {
        let (len, states) = (block.bytes.len(), block.states);
        let block = if self.room.taken.fetch_add(len, Ordering::Relaxed) + len <= self.room.most {
            block.bytes.shrink_to_fit();
            Block::InMemory(block)
        } else {
            self.room.taken.fetch_sub(len, Ordering::Relaxed);
            let file = match self.file.get() {
                Some(file) => file,
                None => {
                    let file = Scratch::new(&self.room.directory)?;
                    self.file.get_or_init(|| file)
                }
            };
            let at = file.append(&block.bytes)?;
            Block::InFile { file: self.file.clone(), at, len, states }
        };
        self.parts[0].push_back(block);
        Ok(())
    }

    /// Adds the part that a thread has filled.
    pub(crate) fn append(&mut self, thread: usize, mut other: Self) -> io::Result<()> {
        self.close()?;
        other.close()?;
        self.len += other.len;
        self.parts.resize_with(self.parts.len().max(thread + 1), VecDeque::new);
        self.parts[thread].extend(other.parts.into_iter().flatten());
        Ok(())
    }

    /// Takes a block for a thread, and says how many states were taken before it. A thread goes on from the states that it has found,
    /// because it remembers steps like theirs; then it helps at the far end of the longest part.
    pub(crate) fn take(&mut self, thread: usize) -> io::Result<Option<(usize, Block)>> {
        self.close()?;
        let own = self.parts.get_mut(thread).and_then(VecDeque::pop_front);
        let Some(block) = own.or_else(|| self.parts.iter_mut().max_by_key(|part| part.len())?.pop_back()) else {
            return Ok(None);
        };
        let before = self.taken;
        self.taken += block.states();
        self.len -= block.states();
        if let Block::InMemory(packed) = &block {
            self.room.taken.fetch_sub(packed.bytes.len(), Ordering::Relaxed);
        }
        Ok(Some((before, block)))
    }

    /// All blocks, part by part.
    pub(crate) fn blocks(&mut self) -> io::Result<impl ExactSizeIterator<Item = &Block>> {
        self.close()?;
        Ok(self.parts.iter().flatten().collect::<Vec<_>>().into_iter())
    }
}

impl Block {
    fn states(&self) -> usize {
        match self {
            Self::InMemory(packed) => packed.states,
            Self::InFile { states, .. } => *states,
        }
    }

    /// Writes its states one after the other.
    pub(crate) fn unpack(&self, width: usize, states: &mut Vec<u32>) -> io::Result<()> {
        let is_whole = self.packed()?.unpack(width, states);
        is_whole.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "it was changed"))
    }

    /// What is in it, read if it has to be.
    pub(crate) fn packed(&self) -> io::Result<Cow<'_, Packed>> {
        match self {
            Self::InMemory(packed) => Ok(Cow::Borrowed(packed)),
            Self::InFile { file, at, len, states } => {
                let mut bytes = vec![0; *len];
                let file = file.get().expect("it was written");
                file.read(*at, &mut bytes)?;
                Ok(Cow::Owned(Packed { states: *states, bytes }))
            }
        }
    }
}

impl Packed {
    fn push(&mut self, last: &Row, state: &Row) {
        self.states += 1;
        self.write(last.iter().zip(state).filter(|(a, b)| a != b).count() as u32);
        let mut next = 0;
        for (n, (old, new)) in last.chunks(LANES).zip(state.chunks(LANES)).enumerate() {
            for at in differences(old, new).map(|lane| n * LANES + lane) {
                self.write((at - next) as u32);
                self.write(state[at]);
                next = at + 1;
            }
        }
    }

    /// Writes the states one after the other; nothing if it is not what was packed.
    pub(crate) fn unpack(&self, width: usize, states: &mut Vec<u32>) -> Option<()> {
        states.clear();
        states.resize(width, 0);
        let mut rest = &self.bytes[..];
        for _ in 0..self.states {
            let state = states.len() - width;
            let (mut left, mut next) = (read(&mut rest)?, 0);
            while left > 0 {
                let at = read(&mut rest)? as usize + next;
                *states[state..].get_mut(at)? = read(&mut rest)?;
                (left, next) = (left - 1, at + 1);
            }
            states.extend_from_within(state..);
        }
        states.truncate(states.len() - width);
        rest.is_empty().then_some(())
    }

    /// Writes a number, seven bits in a byte: most are small.
    fn write(&mut self, mut number: u32) {
        while number >= 0x80 {
            self.bytes.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.bytes.push(number as u8);
    }
}

/// Reads a number as [`Packed::write`] has written it.
fn read(bytes: &mut &[u8]) -> Option<u32> {
    let (mut number, mut shift) = (0, 0);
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
