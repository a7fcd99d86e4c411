//! One thread's work in a round: expanding states, routing their successors, and taking in those of other processes.

use std::io;
use std::time::Instant;

use parking_lot::Mutex;

use super::graph::{EdgeFormat, GraphWriter};
use super::status::Violation;
use super::system::Distributable;
use super::wire::{self, Dictionary, Outbox, SentValues};
use crate::collections::table::prefetch_index;
use crate::model::deltas::{ComponentChanges, DeltaTable};
use crate::model::expansion::{CompactTransition, Expansion, ExpansionView};
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{StateStatus, StateVector, Worker, select};
use crate::search::limits::{Deadline, Pace};
use crate::store::frontier::Frontier;
use crate::store::visited::{InsertScratch, VisitedEntry, VisitedSet};

/// The number of recent successors that a thread remembers. A hit saves a message, so the table is larger than that of
/// a search on one process.
const RECENT: usize = 1 << 17;

/// The number of bytes of states after which a thread ends its round.
const MAX_ROUND_BYTES: usize = 2 << 20;

/// The data that the threads of a process share during a round.
pub(super) struct Round<'r, S> {
    pub(super) system: &'r S,
    pub(super) process: usize,
    pub(super) visited: &'r VisitedSet,
    /// The values that each process has received from this one.
    pub(super) sent: &'r [SentValues],
    pub(super) deadline: &'r Deadline,
    pub(super) pace: &'r Pace,
    pub(super) checks_deadlock: bool,
    /// `true` if the level has a violation. Its remaining states are then only checked.
    pub(super) is_last_level: bool,
    /// `true` if the level is that of the initial states.
    pub(super) is_first_level: bool,
    /// The format of the behaviour graph, or `None` if it is not recorded.
    pub(super) graph: Option<EdgeFormat>,
    pub(super) end: Instant,
    /// The number of possibly new successors after which a thread ends its round.
    pub(super) max_successors: u64,
}

/// The results of a thread since the last round.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) generated: u64,
    pub(super) excluded: u64,
    pub(super) has_admitted: bool,
    pub(super) violation: Option<Violation>,
    pub(super) sent_states: u64,
    sent_bytes: usize,
    successor_count: u64,
}

/// The worker and the buffers of one thread.
pub(super) struct Lane<W> {
    pub(super) worker: W,
    expansion: Expansion,
    pub(super) router: Router,
}

/// The part of a lane that takes successors to their owners.
pub(super) struct Router {
    pub(super) tally: Tally,
    /// The states for each process.
    pub(super) outboxes: Vec<Outbox>,
    pub(super) graph: GraphWriter,
    /// A direct-mapped cache of recent successors, by their fingerprints.
    recent: Vec<VisitedEntry>,
    /// The portable fingerprints of the states that are being expanded.
    keys: Vec<Fingerprint>,
    entries: Vec<VisitedEntry>,
    flags: Vec<bool>,
    /// The indices in `entries` that may be new.
    candidates: Vec<u32>,
    scratch: InsertScratch,
    rows: Vec<u32>,
}

impl<W: Worker> Lane<W> {
    pub(super) fn new(worker: W, width: usize, process_count: usize) -> Self {
        let router = Router {
            tally: Tally::default(),
            outboxes: (0..process_count).map(|_| Outbox::new(width)).collect(),
            graph: GraphWriter::new(width),
            recent: vec![VisitedEntry::default(); RECENT],
            keys: Vec::new(),
            entries: Vec::new(),
            flags: Vec::new(),
            candidates: Vec::new(),
            scratch: InsertScratch::default(),
            rows: Vec::new(),
        };
        Self {
            worker,
            expansion: Expansion::default(),
            router,
        }
    }

    /// Expands states of `level` until it is empty or the round is over. New successors that this process owns go to
    /// `next`, and the others to the outboxes.
    pub(super) fn expand<S: Distributable>(
        &mut self,
        round: &Round<'_, S>,
        level: &Mutex<&mut Frontier>,
        thread: usize,
        next: &mut Frontier,
    ) -> io::Result<()> {
        let width = round.system.width();
        let mut unpacked = Vec::new();
        let mut is_over = false;
        self.expansion.wants_actions = round.graph.is_some_and(|format| format.has_fairness);
        self.expansion.ends_at_deadlock = round.checks_deadlock;
        while !is_over {
            let taken = level.lock().take(thread)?;
            let Some((_, block)) = taken else { break };
            block.unpack(width, &mut unpacked)?;
            let mut states: Vec<&StateVector> = unpacked.chunks_exact(width).collect();
            if round.visited.has_duplicates() {
                states.retain(|state| !round.visited.is_duplicate(self.worker.key(state)));
            }
            let mut rest = &states[..];
            while !rest.is_empty() && !is_over {
                let timer = round.pace.start();
                let (batch, later) = rest.split_at(timer.len.min(rest.len()));
                let view = self.worker.expand(batch, &mut self.expansion);
                round.pace.finish(timer, batch.len());
                is_over = round.deadline.is_abandoned(round.system);
                if !is_over {
                    self.router.route(round, batch, view, next)?;
                    self.record(round, batch);
                    (rest, is_over) = (later, self.router.is_over(round));
                }
            }
            rest.iter()
                .try_for_each(|state| level.lock().push(state, ComponentChanges::default()))?;
        }
        Ok(())
    }

    /// Adds `states`, which have just been routed, to the records for the behaviour graph.
    fn record<S: Distributable>(&mut self, round: &Round<'_, S>, states: &[&StateVector]) {
        let Router {
            tally, graph, keys, ..
        } = &mut self.router;
        let Some(format) = round
            .graph
            .filter(|_| !round.is_last_level && tally.violation.is_none())
        else {
            return;
        };
        let states = states.iter().copied().zip(keys.iter().copied());
        let receiver = (round.system, &round.sent[0]);
        let format = (format, round.is_first_level);
        tally.sent_bytes += graph.push(receiver, format, states, &self.expansion, &self.worker);
    }
}

impl Router {
    /// Returns `true` if this thread has done enough for one round.
    pub(super) fn is_over<S>(&self, round: &Round<'_, S>) -> bool {
        self.tally.sent_bytes >= MAX_ROUND_BYTES
            || self.tally.successor_count >= round.max_successors
            || round.visited.is_full()
            || Instant::now() >= round.end
    }

    /// Takes an initial state to its owner.
    pub(super) fn route_initial<S: Distributable>(
        &mut self,
        round: &Round<'_, S>,
        key: Fingerprint,
        state: &StateVector,
    ) {
        let entry = VisitedEntry::new(key, None);
        let owner = wire::owner(entry, round.sent.len());
        self.tally.generated += 1;
        self.tally.successor_count += 1;
        self.tally.sent_states += 1;
        self.tally.sent_bytes +=
            self.outboxes[owner].push(round.system, &round.sent[owner], state, Some(entry));
    }

    /// Counts the expansion of `states`, and takes the successors that may be new to their owners.
    fn route<S: Distributable>(
        &mut self,
        round: &Round<'_, S>,
        states: &[&StateVector],
        view @ ExpansionView { expansion, deltas }: ExpansionView<'_>,
        next: &mut Frontier,
    ) -> io::Result<()> {
        let system = round.system;
        let steps = expansion.steps.as_slice();
        self.keys.clone_from(&expansion.keys);
        self.count(expansion, round.checks_deadlock);
        if round.is_last_level || self.tally.violation.is_some() {
            return Ok(());
        }
        if let Some(format) = round.graph {
            self.stage(format, states, view);
        }
        self.drop_recent(view);
        self.tally.successor_count += self.candidates.len() as u64;
        let mut own_count = 0;
        for n in 0..self.candidates.len() {
            let at = self.candidates[n] as usize;
            let state = states[steps[at].from as usize];
            let from = self.keys[steps[at].from as usize];
            let changes = deltas.changes(steps[at].delta);
            let entry = VisitedEntry::new(self.successor_key(deltas, steps[at]), Some(from));
            let owner = wire::owner(entry, round.sent.len());
            if owner == round.process {
                (self.entries[at], self.candidates[own_count]) = (entry, at as u32);
                own_count += 1;
            } else {
                state.clone_into(&mut self.rows);
                changes.apply(&mut self.rows);
                self.tally.sent_states += 1;
                self.tally.sent_bytes +=
                    self.outboxes[owner].push(system, &round.sent[owner], &self.rows, Some(entry));
            }
        }
        self.candidates.truncate(own_count);
        round
            .visited
            .add(&self.entries, &mut self.candidates, &mut self.scratch);
        let mut new = self.candidates.iter().map(|at| steps[*at as usize]);
        new.try_for_each(|step| next.push(states[step.from as usize], deltas.changes(step.delta)))
    }

    /// Returns the fingerprint of the state to which `step` leads.
    #[inline(always)]
    fn successor_key(&self, deltas: &DeltaTable, step: CompactTransition) -> Fingerprint {
        self.keys[step.from as usize].changed(deltas.fingerprint_delta(step.delta))
    }

    /// Copies the successors of `states` for [`Lane::record`], which needs the worker that the view borrows.
    fn stage(
        &mut self,
        format: EdgeFormat,
        states: &[&StateVector],
        ExpansionView { expansion, deltas }: ExpansionView<'_>,
    ) {
        self.graph.targets.clear();
        self.graph.successors.clear();
        for step in expansion.steps.as_slice() {
            let key = self.successor_key(deltas, *step);
            let start = self.graph.successors.len();
            self.graph.targets.push(key);
            if format.keeps_successors {
                self.graph
                    .successors
                    .extend_from_slice(states[step.from as usize]);
                deltas
                    .changes(step.delta)
                    .apply(&mut self.graph.successors[start..]);
            }
        }
    }

    /// Adds the expanded states to the tally, as a search on one process counts them.
    fn count(&mut self, expansion: &Expansion, checks_deadlock: bool) {
        let tally = &mut self.tally;
        tally.generated += expansion.uncounted;
        for ((status, count), key) in expansion.statuses.iter().zip(&self.keys) {
            tally.generated += *count as u64;
            tally.has_admitted |= !matches!(status, Ok(StateStatus::Excluded));
            match (status, count) {
                (Ok(StateStatus::Excluded), _) => tally.excluded += 1,
                (Ok(StateStatus::MayEnd), 0) | (Ok(StateStatus::Idles), _) => tally.generated += 1,
                (Ok(StateStatus::Goes), 0) if !checks_deadlock => {}
                (Ok(StateStatus::Goes), 0) | (Err(_), _) => {
                    let found = Violation::new(*key, status.as_ref().err());
                    tally.violation = Violation::least(tally.violation.take(), Some(found));
                }
                (Ok(StateStatus::Goes | StateStatus::MayEnd), _) => {}
            }
        }
    }

    /// Sets `candidates` to the transitions that lead neither back to their state nor to a recent successor.
    fn drop_recent(&mut self, ExpansionView { expansion, deltas }: ExpansionView<'_>) {
        let steps = expansion.steps.as_slice();
        let recent = &mut self.recent[..RECENT];
        steps.iter().for_each(|step| deltas.prefetch(step.delta));
        self.entries.resize(steps.len(), VisitedEntry::default());
        self.flags.resize(steps.len(), false);
        for ((step, entry), may_be_new) in steps.iter().zip(&mut self.entries).zip(&mut self.flags)
        {
            let from = expansion.keys[step.from as usize];
            let to = from.changed(deltas.fingerprint_delta(step.delta));
            (*entry, *may_be_new) = (VisitedEntry::new(to, None), to != from);
            prefetch_index(&*recent, entry.high_bits() as usize % RECENT);
        }
        for (entry, may_be_new) in self.entries.iter().zip(&mut self.flags) {
            *may_be_new &=
                std::mem::replace(&mut recent[entry.high_bits() as usize % RECENT], *entry)
                    != *entry;
        }
        select(self.flags.iter().copied(), &mut self.candidates);
    }

    /// Adds the entries of a received batch to `visited`, and returns the states that are new. A batch without entries
    /// returns all of its states. Returns `None` if the batch is invalid.
    pub(super) fn receive(
        &mut self,
        system: &impl Distributable,
        dictionary: &Dictionary,
        batch: &[u8],
        visited: &VisitedSet,
    ) -> Option<&[u32]> {
        let rows = wire::read_entries(batch, &mut self.entries)?;
        self.candidates.clear();
        self.candidates.extend(0..self.entries.len() as u32);
        visited.add(&self.entries, &mut self.candidates, &mut self.scratch);
        let mut new = self.candidates.iter().peekable();
        let has_entries = !self.entries.is_empty();
        self.rows.clear();
        let is_wanted = |at| !has_entries || new.next_if(|new| **new == at).is_some();
        let count = dictionary.read_states(system, rows, is_wanted, &mut self.rows)?;
        (!has_entries || count == 0 || count == self.entries.len()).then_some(&self.rows[..])
    }
}
