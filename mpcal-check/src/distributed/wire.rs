//! The encoding of states and values, for other processes and for checkpoints.
//!
//! A state travels with the ids of its sender. The sender *defines* each id before its first use, by describing the
//! value, and the receiver keeps a dictionary from the sender's ids to its own. A large value thus crosses each
//! connection once, and a value that shares parts with earlier ones costs only its new parts.
//!
//! ```text
//! definitions: is_reset (component id part_count part… byte_count byte…)…
//! batch:       entry_count entry… ((1 + unchanged components skipped, id XOR previous id)… 0)…
//! ```
//!
//! An entry is the 16 bytes of a [`VisitedEntry`], and the other numbers are varints.

use foldhash::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

use super::system::{Distributable, ValueCodec};
use crate::model::system::{StateVector, each_difference};
use crate::store::frontier::{read_varint, write_varint};
use crate::store::visited::VisitedEntry;

/// The meaning of the bytes of a packet or of a block in a checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Kind {
    /// The value that a process sends to all processes in a round.
    Broadcast,
    Definitions,
    /// A batch of states with their entries. Those that the receiver has not visited join its next level.
    Successors,
    /// A batch of entries without states, from a checkpoint.
    Visited,
    /// A batch of states of the current level without entries, from a checkpoint.
    Level,
    /// The same for the next level.
    Next,
    /// Records of the [behaviour graph](super::graph).
    Graph,
}

/// The number of states after which a batch ends, so that the receiver's threads can share the work.
const BATCH_STATES: usize = 2048;

/// The number of values that the dictionaries of one process may hold together before they start again.
const MAX_DEFINED: usize = 1 << 22;

/// The row that precedes the first state of a batch has this id, which no value has, in every component.
const NO_ID: u32 = u32::MAX;

const ENTRY_BYTES: usize = size_of::<u128>();

/// Returns the index of the process that owns a state. The visited set orders entries by their highest bits, so the
/// owner depends on the lowest of the stored bits.
#[inline]
pub(super) fn owner(VisitedEntry(bits): VisitedEntry, process_count: usize) -> usize {
    (((bits as u64 >> 40) * process_count as u64) >> 24) as usize
}

/// Encodes a batch that has only entries.
pub(super) fn entry_batch(entries: impl ExactSizeIterator<Item = VisitedEntry>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(5 + entries.len() * ENTRY_BYTES);
    write_varint(entries.len() as u32, &mut bytes);
    entries.for_each(|VisitedEntry(bits)| bytes.extend(bits.to_le_bytes()));
    bytes
}

/// Replaces `entries` by those of `batch`, and returns its encoded states. Returns `None` if the batch is invalid.
pub(super) fn read_entries<'b>(
    mut batch: &'b [u8],
    entries: &mut Vec<VisitedEntry>,
) -> Option<&'b [u8]> {
    let count = read_varint(&mut batch)? as usize;
    let (entry_bytes, rows) = batch.split_at_checked(count.checked_mul(ENTRY_BYTES)?)?;
    entries.clear();
    entries.extend(
        entry_bytes
            .as_chunks()
            .0
            .iter()
            .map(|bytes| VisitedEntry::from_checkpoint(u128::from_le_bytes(*bytes))),
    );
    Some(rows)
}

/// The states that one thread has encoded for one receiver.
pub(super) struct Outbox {
    last: Vec<u32>,
    entries: Vec<VisitedEntry>,
    rows: Vec<u8>,
    batches: Vec<Vec<u8>>,
    /// The components and ids in the states that the receiver does not know yet, with repetitions.
    undefined: Vec<(usize, u32)>,
}

impl Outbox {
    pub(super) fn new(width: usize) -> Self {
        let last = vec![NO_ID; width];
        Self {
            last,
            entries: Vec::new(),
            rows: Vec::new(),
            batches: Vec::new(),
            undefined: Vec::new(),
        }
    }

    /// Adds a state, and returns the size of its encoding. Either all states of an outbox have an entry, or none has.
    #[inline]
    pub(super) fn push(
        &mut self,
        system: &impl Distributable,
        sent: &SentValues,
        state: &StateVector,
        entry: Option<VisitedEntry>,
    ) -> usize {
        let start = self.rows.len();
        let mut next = 0;
        each_difference(&self.last, state, |at| {
            write_varint((1 + at - next) as u32, &mut self.rows);
            write_varint(state[at] ^ self.last[at], &mut self.rows);
            next = at + 1;
            if system
                .value_key(at, state[at])
                .is_some_and(|key| !sent.keys.contains(&key))
            {
                self.undefined.push((at, state[at]));
            }
        });
        self.rows.push(0);
        self.last.copy_from_slice(state);
        self.entries.extend(entry);
        let size = self.rows.len() - start + ENTRY_BYTES;
        if self.entries.len() == BATCH_STATES {
            self.end_batch();
        }
        size
    }

    fn end_batch(&mut self) {
        if !self.rows.is_empty() {
            let mut batch = entry_batch(self.entries.drain(..));
            batch.append(&mut self.rows);
            self.batches.push(batch);
            self.last.fill(NO_ID);
        }
    }
}

/// The values that one receiver has in its dictionary.
pub(super) struct SentValues {
    keys: HashSet<u64>,
    max_count: usize,
    /// `true` if the receiver must empty its dictionary before it reads the next definitions.
    is_reset: bool,
}

impl SentValues {
    pub(super) fn new(receiver_count: usize) -> Self {
        Self {
            keys: HashSet::default(),
            max_count: MAX_DEFINED / receiver_count,
            is_reset: false,
        }
    }

    /// Empties all `outboxes` for this receiver. Returns the packets to send: the definitions, if any are needed, and
    /// then the batches, which get the given `kind`.
    pub(super) fn flush<'o>(
        &mut self,
        system: &impl Distributable,
        codec: &mut dyn ValueCodec,
        outboxes: impl Iterator<Item = &'o mut Outbox>,
        kind: Kind,
    ) -> Vec<(Kind, Vec<u8>)> {
        let mut definitions = vec![u8::from(self.is_reset)];
        let mut packets = Vec::new();
        for outbox in outboxes {
            outbox.end_batch();
            packets.extend(outbox.batches.drain(..).map(|batch| (kind, batch)));
            outbox
                .undefined
                .drain(..)
                .for_each(|(at, id)| self.define(system, codec, at, id, &mut definitions));
        }
        if definitions.len() > 1 {
            packets.insert(0, (Kind::Definitions, definitions));
            self.is_reset = false;
        }
        packets
    }

    /// Starts again if the dictionary has become too large. The receiver must read all batches so far before it reads
    /// any later definitions.
    pub(super) fn trim(&mut self) {
        if self.keys.len() > self.max_count {
            self.keys.clear();
            self.is_reset = true;
        }
    }

    /// Appends the definition of a value to `out`, after those of its parts, unless the receiver has it.
    fn define(
        &mut self,
        system: &impl Distributable,
        codec: &mut dyn ValueCodec,
        component: usize,
        id: u32,
        out: &mut Vec<u8>,
    ) {
        if !system
            .value_key(component, id)
            .is_some_and(|key| self.keys.insert(key))
        {
            return;
        }
        let mut parts = Vec::new();
        let mut bytes = Vec::new();
        let mut last = 0;
        codec.encode(component, id, &mut parts, &mut bytes);
        parts
            .iter()
            .for_each(|part| self.define(system, codec, component, *part, out));
        [component as u32, id, parts.len() as u32]
            .into_iter()
            .for_each(|number| write_varint(number, out));
        parts
            .into_iter()
            .for_each(|part| write_varint(part ^ std::mem::replace(&mut last, part), out));
        write_varint(bytes.len() as u32, out);
        out.append(&mut bytes);
    }
}

/// This process's ids for the values that one sender has defined.
#[derive(Default)]
pub(super) struct Dictionary(HashMap<u64, u32>);

impl Dictionary {
    #[inline]
    fn translate(&self, system: &impl Distributable, component: usize, id: u32) -> Option<u32> {
        system
            .value_key(component, id)
            .map_or(Some(id), |key| self.0.get(&key).copied())
    }

    /// Interns the values in `definitions`. Returns `None` if they are invalid.
    pub(super) fn define(
        &mut self,
        system: &impl Distributable,
        codec: &mut dyn ValueCodec,
        definitions: &[u8],
    ) -> Option<()> {
        let (is_reset, mut rest) = definitions.split_first()?;
        if *is_reset != 0 {
            self.0.clear();
        }
        let mut parts = Vec::new();
        while !rest.is_empty() {
            let component = read_varint(&mut rest)? as usize;
            let id = read_varint(&mut rest)?;
            let mut part = 0;
            parts.clear();
            for _ in 0..read_varint(&mut rest)? {
                part ^= read_varint(&mut rest)?;
                parts.push(self.translate(system, component, part)?);
            }
            let len = read_varint(&mut rest)? as usize;
            let bytes = rest.split_off(..len)?;
            self.0.insert(
                system.value_key(component, id)?,
                codec.decode(component, &parts, bytes)?,
            );
        }
        Some(())
    }

    /// Decodes the states of a batch for whose index `is_wanted` is `true`, and appends them to `states` with the ids
    /// of this process. Returns the number of all states in the batch, or `None` if it is invalid.
    pub(super) fn read_states(
        &self,
        system: &impl Distributable,
        mut rows: &[u8],
        mut is_wanted: impl FnMut(u32) -> bool,
        states: &mut Vec<u32>,
    ) -> Option<usize> {
        // `local` is the translation of `translated`, which is the last wanted value of `row`.
        let [mut row, mut translated, mut local] = [(); 3].map(|()| vec![NO_ID; system.width()]);
        let mut count = 0;
        let mut is_valid = true;
        while !rows.is_empty() {
            let mut next = 0;
            while let Some(skipped) = read_varint(&mut rows)?.checked_sub(1) {
                next += skipped as usize + 1;
                *row.get_mut(next - 1)? ^= read_varint(&mut rows)?;
            }
            is_valid &= count > 0 || !row.contains(&NO_ID);
            if is_wanted(count) {
                each_difference(&translated, &row, |at| {
                    match self.translate(system, at, row[at]) {
                        Some(id) => local[at] = id,
                        None => is_valid = false,
                    }
                });
                translated.copy_from_slice(&row);
                states.extend_from_slice(&local);
            }
            count += 1;
        }
        is_valid.then_some(count as usize)
    }
}
