//! The gathering of the behaviour graph on process 0, which checks liveness.
//!
//! Every process sends each state that it expands, with the fingerprints of its successors. Process 0 records them as
//! its own threads would, so it evaluates the predicates of the properties but computes no successors.
//!
//! ```text
//! packet: note_byte_count note… batch
//! note:   fingerprint flags edge_count (fingerprint condition_count condition…)…
//! ```
//!
//! The batch has one state for each note. If the graph keeps exact successors, those of its edges follow that state.

use std::io;

use super::system::{Distributable, ValueCodec};
use super::wire::{self, Dictionary, Kind, Outbox, SentValues};
use crate::model::expansion::Expansion;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{StateStatus, StateVector, Worker, each_difference};
use crate::search::liveness::recorder::Recorder;
use crate::store::frontier::{read_varint, write_varint};

const INITIAL: u8 = 1;
const EXPANDED: u8 = 2;

/// The number of bytes of a fingerprint that identify a state.
const KEY_BYTES: usize = 12;

/// The facts about an edge that the graph needs in addition to its target.
#[derive(Clone, Copy)]
pub(super) struct EdgeFormat {
    pub(super) has_fairness: bool,
    pub(super) keeps_successors: bool,
}

/// The records that one thread has for process 0.
pub(super) struct GraphWriter {
    /// The portable fingerprint of each successor in the latest expansion.
    pub(super) targets: Vec<Fingerprint>,
    /// Those successors, if the graph keeps them.
    pub(super) successors: Vec<u32>,
    notes: Vec<u8>,
    outbox: Outbox,
}

fn write_key(key: Fingerprint, out: &mut Vec<u8>) {
    out.extend(&key.bits().to_be_bytes()[..KEY_BYTES]);
}

fn read_key(bytes: &mut &[u8]) -> Option<Fingerprint> {
    let mut bits = [0; 16];
    bits[..KEY_BYTES].copy_from_slice(bytes.split_off(..KEY_BYTES)?);
    Some(Fingerprint::of_digest(u128::from_be_bytes(bits)))
}

impl GraphWriter {
    pub(super) fn new(width: usize) -> Self {
        Self {
            targets: Vec::new(),
            successors: Vec::new(),
            notes: Vec::new(),
            outbox: Outbox::new(width),
        }
    }

    /// Adds the states of `expansion`, each with its portable fingerprint, and returns the size of their records. `sent`
    /// has the values of process 0.
    pub(super) fn push<'s>(
        &mut self,
        (system, sent): (&impl Distributable, &SentValues),
        (format, is_initial): (EdgeFormat, bool),
        states: impl Iterator<Item = (&'s StateVector, Fingerprint)>,
        expansion: &Expansion,
        worker: &impl Worker,
    ) -> usize {
        let start = self.notes.len();
        let mut size = 0;
        let mut end = 0;
        let mut fair = Vec::new();
        for ((state, key), (status, count)) in states.zip(&expansion.statuses) {
            write_key(key, &mut self.notes);
            let is_expanded = matches!(status, Ok(status) if *status != StateStatus::Excluded);
            self.notes
                .push((u8::from(is_initial) * INITIAL) | (u8::from(is_expanded) * EXPANDED));
            write_varint(*count as u32, &mut self.notes);
            size += self.outbox.push(system, sent, state, None);
            end += count;
            for at in end - count..end {
                write_key(self.targets[at], &mut self.notes);
                if format.has_fairness {
                    worker.fair(state, expansion.actions[at], &mut fair);
                }
                write_varint(fair.len() as u32, &mut self.notes);
                fair.drain(..)
                    .for_each(|condition| write_varint(condition.into(), &mut self.notes));
                if format.keeps_successors {
                    size += self.outbox.push(
                        system,
                        sent,
                        &self.successors[at * state.len()..][..state.len()],
                        None,
                    );
                }
            }
        }
        size + self.notes.len() - start
    }

    /// Removes the records, and returns their packets.
    pub(super) fn flush(
        &mut self,
        system: &impl Distributable,
        codec: &mut dyn ValueCodec,
        sent: &mut SentValues,
    ) -> Vec<(Kind, Vec<u8>)> {
        let mut packets = sent.flush(system, codec, [&mut self.outbox].into_iter(), Kind::Graph);
        // States without entries form a single batch, which follows the definitions.
        if let Some((_, batch)) = packets.last_mut() {
            let mut packet = Vec::new();
            write_varint(self.notes.len() as u32, &mut packet);
            packet.append(&mut self.notes);
            packet.append(batch);
            *batch = packet;
        }
        packets
    }
}

/// Passes the records in `packet` to `recorder`. Returns `None` if the packet is invalid.
pub(super) fn record(
    system: &impl Distributable,
    dictionary: &Dictionary,
    format: EdgeFormat,
    mut packet: &[u8],
    recorder: &mut Recorder,
) -> Option<io::Result<()>> {
    let len = read_varint(&mut packet)? as usize;
    let mut notes = packet.split_off(..len)?;
    let mut rows = Vec::new();
    dictionary.read_states(
        system,
        wire::read_entries(packet, &mut Vec::new())?,
        |_| true,
        &mut rows,
    )?;
    let mut rows = rows.chunks_exact(system.width());
    let mut fair = Vec::new();
    let mut changes = Vec::new();
    while let Some(state) = rows.next() {
        let key = read_key(&mut notes)?;
        let flags = *notes.split_off_first()?;
        for _ in 0..read_varint(&mut notes)? {
            let target = read_key(&mut notes)?;
            fair.clear();
            for _ in 0..read_varint(&mut notes)? {
                fair.push(u16::try_from(read_varint(&mut notes)?).ok()?);
            }
            changes.clear();
            if format.keeps_successors {
                let next = rows.next()?;
                each_difference(state, next, |at| changes.push([at as u32, next[at]]));
            }
            recorder.push_edge(target, &fair, &changes);
        }
        if let Err(error) =
            recorder.push_state(key, state, flags & INITIAL != 0, flags & EXPANDED != 0)
        {
            return Some(Err(error));
        }
    }
    notes.is_empty().then_some(Ok(()))
}
