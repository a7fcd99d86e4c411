//! [`Evaluator`], which computes states, successors and predicates of a [`Program`] on one thread.

mod abstraction;
mod decoding;
mod lookahead;
mod processes;
mod restart;
mod walks;

use std::cell::RefCell;
use std::hash::BuildHasher;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use mpcal_values::Value;

pub use self::abstraction::Abstraction;
use self::decoding::Decoding;
use super::Program;
use super::digests::{Digests, Permutations};
use crate::compile::{COLLECT, Label, Solution};
use crate::machine::{Error, Eval, Failed, Machine, NEXT, NOW};
use crate::reduction::{Canonicalizer, Reduction};
use crate::value::{Exchange, MAX_DEPTH, Store, Symbolic, Unstorable, ValueId};

/// The number of parts of a variable that are inspected for its size.
const MAX_MEASURED_PARTS: usize = 2000;

/// One thread's handle for evaluating a [`Program`].
///
/// An evaluator has a *current state*, which [`load`](Self::load) sets, and a *selected step* from that state, which
/// [`select`](Self::select) or [`select_state`](Self::select_state) sets.
pub struct Evaluator {
    program: Arc<Program>,
    machine: Machine,
    /// The size of the machine's store at which a restart is considered next.
    max_bytes: u64,
    /// The number of states that the machine has loaded.
    load_count: u64,
    /// The current state, or an empty vector if there is none.
    loaded: Vec<u32>,
    found: Successors,
    /// The work on one state's successors after which they are first [inspected](Self::compute_until).
    lookahead_work: u64,
    digests: Digests,
    /// The replacement of `digests` for a program with an inferred reduction.
    canonicalizer: Canonicalizer,
    /// `true` if `digests` or `canonicalizer` has the hashes of the current state.
    has_digests: bool,
    /// The hashes that ignore `SYMMETRY` and `VIEW`. They also seed the random choices of a portable program.
    seeds: Digests,
    /// The cache for a program whose state vectors are those of another engine.
    decoding: Option<Decoding>,
    /// The values that have been converted for display.
    displayed: Exchange,
}

/// A successor of the current state.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Successor {
    /// The index of the action's name in [`Program::labels`].
    pub label: u32,
    /// The number of times that TLC would generate the successor, once for each way in which the guards hold.
    pub weight: u32,
    changes: Range<u32>,
    writes: Range<u32>,
}

#[derive(Default)]
struct Successors {
    list: Vec<Successor>,
    /// The changes of all successors, as components and shared ids.
    changes: Vec<[u32; 2]>,
    /// The same changes, as slots and local values.
    writes: Vec<(u32, ValueId)>,
}

#[inline(always)]
fn export(m: &mut Machine, value: ValueId) -> Eval<u32> {
    let id = match m.is_private {
        true => m.store.outline(value, &m.sampler.actors).map(|_| value.0),
        false => m.shared.export(&mut m.store, value),
    };
    id.map_err(|reason| match reason {
        Unstorable::Incomparable(one, other) => m.incomparable(one, other),
        Unstorable::Symbolic(part) => m.unstorable(part),
        Unstorable::TooDeep => m.fail(format!(
            "a variable's value is nested more than {MAX_DEPTH} levels deep"
        )),
    })
}

#[inline(always)]
fn import(m: &mut Machine, id: u32) -> ValueId {
    match m.is_private {
        true => ValueId(id),
        false => m.shared.import(&mut m.store, id),
    }
}

/// Records that the formula called `name` has left a variable without a value.
#[cold]
fn incomplete(m: &mut Machine, name: &str, prime: &str) -> Failed {
    let missing = m.state.layout.variables[..m.state.layout.state_count]
        .iter()
        .enumerate()
        .filter(|(at, _)| !m.state.is_assigned(*at));
    let missing: Vec<_> = missing
        .map(|(_, variable)| format!("`{variable}{prime}`"))
        .collect();
    m.fail(format!("{name} gives no value to {}", missing.join(", ")))
}

impl Successors {
    /// Appends the successors of the current state that the encoded solutions describe.
    #[inline(always)]
    fn decode(&mut self, m: &mut Machine, mut words: &[u32], labels: &[Label]) -> Eval<()> {
        while !words.is_empty() {
            let (solution, len) = Solution::decode(words, m.state.unassigned.len());
            let Solution {
                label,
                weight,
                writes,
                ..
            } = solution;
            words = &words[len..];
            if solution
                .unassigned()
                .zip(&m.state.required)
                .any(|(unassigned, required)| unassigned & required != 0)
            {
                solution
                    .unassigned()
                    .enumerate()
                    .for_each(|(word, unassigned)| m.state.mark_assigned(word, !unassigned));
                let Label { name, location, .. } = &labels[label as usize];
                let failed = incomplete(m, &format!("the action {name}"), "'");
                return Err(m.locate(failed, *location));
            }
            let start = self.changes.len() as u32;
            for [slot, value] in writes {
                if *value != m.state.values[2 * *slot as usize].0 {
                    let id = export(m, ValueId(*value))
                        .map_err(|failed| m.locate(failed, labels[label as usize].location))?;
                    self.changes
                        .push([m.state.layout.components[*slot as usize], id]);
                    self.writes.push((*slot, ValueId(*value)));
                }
            }
            self.list.push(Successor {
                label,
                weight,
                changes: start..self.changes.len() as u32,
                writes: start..self.writes.len() as u32,
            });
        }
        Ok(())
    }
}

impl Evaluator {
    /// Creates an evaluator without a current state.
    #[must_use]
    pub fn new(program: Arc<Program>) -> Self {
        let mut machine = program.prototype.clone();
        if let Some(reduction) = program.reduction.get() {
            machine.exhaustion.quantifiers = reduction.quantifiers();
            machine.exhaustion.sum = reduction.reordered_sum();
        }

        let found = Successors::default();
        let digests = Digests::default();
        Self {
            decoding: program.encoding.as_ref().map(Decoding::new),
            program,
            machine,
            max_bytes: 0,
            load_count: 0,
            loaded: Vec::new(),
            found,
            lookahead_work: lookahead::MIN_WORK,
            digests,
            canonicalizer: Canonicalizer::default(),
            has_digests: false,
            seeds: Digests::default(),
            displayed: Exchange::for_display(),
        }
    }

    /// Creates a muted evaluator that abandons its evaluations after `budget` units of work in all.
    pub(super) fn bounded(program: Arc<Program>, budget: u64) -> Self {
        let mut evaluator = Self::new(program);
        evaluator.mute(true);
        evaluator.machine.limit_work(budget);

        // A restart would lose the limit, which bounds the memory too.
        evaluator.max_bytes = u64::MAX;
        evaluator
    }

    /// Sets the value of `TLCGet("level")` for the current state. An initial state has the level 1.
    pub fn set_level(&mut self, level: u32) {
        self.machine.level = level;
    }

    /// Suppresses the output of operators such as `Print` if `is_muted` is `true`, for steps that are computed again.
    pub fn mute(&mut self, is_muted: bool) {
        self.machine.is_replaying = is_muted;
    }

    /// Returns `true` if output is suppressed by [`mute`](Self::mute).
    #[must_use]
    #[inline]
    pub fn is_muted(&self) -> bool {
        self.machine.is_replaying
    }

    /// Sets whether an alternative of the next-state relation that fails merely has no successor. The memo tables are
    /// bypassed meanwhile, because they would hide the failure from a later evaluation.
    #[doc(hidden)]
    pub fn skip_failures(&mut self, is_on: bool) {
        self.machine.skips_failures = is_on;
    }

    /// Calls `visit` for each initial state until it breaks. Every call of this method yields the same states.
    ///
    /// # Errors
    /// Fails if the initial predicate cannot be evaluated, or leaves a variable without a value.
    pub fn each_initial(
        mut self,
        visit: &mut dyn FnMut(&[u32]) -> ControlFlow<()>,
    ) -> Result<(), Error> {
        let Some((initial, _)) = &self.program.behaviour else {
            return Ok(());
        };
        let layout = self.machine.state.layout.clone();
        let sink = RefCell::new((visit, Vec::new()));
        let budget = self.program.reduction.get().and_then(Reduction::budget);
        self.machine.state.side = NEXT;
        let emit = |m: &mut Machine| {
            if !m.state.is_complete() {
                return Err(incomplete(m, "the initial predicate", ""));
            }
            if budget.is_some_and(|budget| {
                m.state.values[2 * budget.variable + NEXT] != ValueId::index(0)
            }) {
                return Ok(false);
            }

            let (visit, state) = &mut *sink.borrow_mut();
            state.clear();
            for slot in &layout.slots {
                state.push(export(m, m.state.values[2 * *slot as usize + NEXT])?);
            }
            m.work += 16;
            Ok(visit(state).is_break())
        };
        self.machine.enter(|m| initial.run(m, &emit)).map(drop)
    }

    /// Makes `state` the current state. This is fastest if it resembles the previous one.
    #[inline]
    pub fn load(&mut self, state: &[u32]) {
        self.machine.state.rewind();
        if self.loaded == state {
            return;
        }
        if self.machine.store.bytes() > self.max_bytes {
            self.limit_growth();
        }
        self.load_count += 1;

        let m = &mut self.machine;
        m.memo.limit_outcomes();
        // No shared id has all bits set.
        self.loaded.resize(state.len(), u32::MAX);
        self.has_digests = false;
        if let Some(decoding) = &mut self.decoding {
            decoding.write_differences(m, &self.loaded, state);
            m.state.commit();
            return self.loaded.copy_from_slice(state);
        }

        for (at, (old, new)) in self.loaded.iter_mut().zip(state).enumerate() {
            if old != new {
                *old = *new;
                let value = import(m, *new);
                m.state.load(m.state.layout.slots[at] as usize, value);
            }
        }
    }

    /// Prepares the machine for computing the successors of the current state.
    #[inline]
    fn begin_step(&mut self) {
        let m = &mut self.machine;
        m.state.rewind();
        m.state.label = 0;
        if self.program.is_impure && !m.run.options.is_simulation {
            // Random choices depend only on the state, so that a counterexample can be reconstructed.
            let seed = match m.store.names.are_portable() {
                true => {
                    self.seeds.of_state(&Permutations::identity(), m) as u64 ^ m.run.options.seed
                }
                false => foldhash::quality::FixedState::with_seed(m.run.options.seed)
                    .hash_one(&self.loaded),
            };
            m.random.seed(seed);
        }
    }

    /// Computes the successors of the current state, in TLC's order.
    ///
    /// # Errors
    /// Fails if an action cannot be evaluated. [`successors`](Self::successors) then has those that were found before.
    pub fn compute_successors(&mut self) -> Result<(), Error> {
        self.collect_successors(&COLLECT)
    }

    /// Computes the successors without memo tables, and appends the arguments of each one's action to `arguments`.
    ///
    /// # Errors
    /// Fails in the same cases as [`compute_successors`](Self::compute_successors).
    #[doc(hidden)]
    pub fn compute_successors_with_arguments(
        &mut self,
        arguments: &mut Vec<Vec<Option<Value>>>,
    ) -> Result<(), Error> {
        let arguments = RefCell::new(arguments);
        self.machine.memo.is_tracing = true;
        self.machine.keeps_arguments = true;
        let computed = self.collect_successors(&|m| {
            arguments.borrow_mut().push(
                m.traced_arguments
                    .iter()
                    .map(|(_, value)| value.clone())
                    .collect(),
            );
            COLLECT(m)
        });
        self.machine.memo.is_tracing = false;
        self.machine.keeps_arguments = false;
        computed
    }

    #[inline(always)]
    fn collect_successors(
        &mut self,
        collect: &dyn Fn(&mut Machine) -> Eval<bool>,
    ) -> Result<(), Error> {
        self.begin_step();
        self.clear_successors();
        let (Some((_, next)), labels) = (&self.program.behaviour, &self.program.labels) else {
            return Ok(());
        };
        let m = &mut self.machine;
        let found = &mut self.found;
        m.memo.pending.clear();
        let computed = m.enter(|m| m.tick().and_then(|()| next.run(m, collect)));
        m.pause_at = u64::MAX;
        let words = std::mem::take(&mut m.memo.pending);
        let decoded = m.enter(|m| found.decode(m, &words, labels));
        m.memo.pending = words;
        decoded.and(computed.map(drop))
    }

    /// Returns the result of the last [`compute_successors`](Self::compute_successors).
    #[must_use]
    #[inline]
    pub fn successors(&self) -> &[Successor] {
        &self.found.list
    }

    /// Returns the components in which the successor with the index `at` differs from the current state, each with its
    /// new id.
    #[must_use]
    #[inline]
    pub fn changes(&self, at: usize) -> &[[u32; 2]] {
        let Range { start, end } = self.found.list[at].changes;
        &self.found.changes[start as usize..end as usize]
    }

    /// Returns the name and arguments of the action that yields the successor with the index `at`, such as `Send(1)`.
    pub fn describe(&mut self, at: usize) -> String {
        self.begin_step();
        let (Some((_, next)), labels) = (&self.program.behaviour, &self.program.labels) else {
            return String::new();
        };
        let found = RefCell::new((0, labels[0].name.to_string()));
        let m = &mut self.machine;
        let was_muted = std::mem::replace(&mut m.is_replaying, true);
        m.memo.is_tracing = true;
        // An error after the successor does not concern its name.
        let _ = m.enter(|m| {
            next.run(m, &|m| {
                let (count, text) = &mut *found.borrow_mut();
                *count += 1;
                if *count > at {
                    let name = &labels[m.state.label as usize].name;
                    let arguments = m
                        .traced_arguments
                        .iter()
                        .map(|(text, _)| &**text)
                        .collect::<Vec<_>>()
                        .join(", ");
                    *text = if arguments.is_empty() {
                        name.to_string()
                    } else {
                        format!("{name}({arguments})")
                    };
                }
                Ok(*count > at)
            })
        });
        (m.memo.is_tracing, m.is_replaying) = (false, was_muted);
        found.into_inner().1
    }

    /// Selects the step to the successor with the index `at`.
    #[inline]
    pub fn select(&mut self, at: usize) {
        let Range { start, end } = self.found.list[at].writes.clone();
        let state = &mut self.machine.state;
        state.rewind();
        self.found.writes[start as usize..end as usize]
            .iter()
            .for_each(|(slot, value)| state.write(*slot as usize, *value));
        state.complete();
    }

    /// Selects the step from the current state to `next`, which need not be a successor.
    #[inline]
    pub fn select_state(&mut self, next: &[u32]) {
        let m = &mut self.machine;
        m.state.rewind();
        if let Some(decoding) = &mut self.decoding {
            decoding.write_differences(m, &self.loaded, next);
            return m.state.complete();
        }

        for (at, (_, new)) in self
            .loaded
            .iter()
            .zip(next)
            .enumerate()
            .filter(|(_, (old, new))| old != new)
        {
            let value = import(m, *new);
            m.state.write(m.state.layout.slots[at] as usize, value);
        }
        m.state.complete();
    }

    /// Evaluates a state predicate in the current state, or an action on the selected step.
    ///
    /// # Errors
    /// Fails if the predicate cannot be evaluated.
    #[inline]
    pub fn holds(&mut self, predicate: usize) -> Result<bool, Error> {
        let code = &self.program.predicates[predicate].code;
        self.machine.enter(|m| code.truth(m))
    }

    /// Evaluates a state predicate in the state to which the selected step leads.
    ///
    /// # Errors
    /// Fails if the predicate cannot be evaluated.
    #[inline]
    pub fn holds_next(&mut self, predicate: usize) -> Result<bool, Error> {
        let code = &self.program.predicates[predicate].code;
        self.machine.enter(|m| m.on_side(NEXT, |m| code.truth(m)))
    }

    /// Returns a hash of the current state, or of its successor with the index `successor`, that is the same for all
    /// states that the `VIEW` and the `SYMMETRY` identify. The selected step is lost.
    ///
    /// # Errors
    /// Fails if the view cannot be evaluated.
    #[inline]
    pub fn digest(&mut self, successor: Option<usize>) -> Result<u128, Error> {
        let Some(slots) = &self.program.digested_slots else {
            return self.digest_of_view(successor);
        };
        let is_loaded = std::mem::replace(&mut self.has_digests, true);
        let Range { start, end } = successor.map_or(0..0, |at| self.found.list[at].writes.clone());
        let writes = &self.found.writes[start as usize..end as usize];

        if let Some(reduction) = self.program.reduction.get() {
            if !is_loaded {
                self.canonicalizer.load(reduction, &self.machine);
            }
            return Ok(self.canonicalizer.digest(reduction, &self.machine, writes));
        }

        let group = &self.program.permutations;
        if !is_loaded {
            self.digests.load(group, &self.machine, slots);
        }
        Ok(self
            .digests
            .of_changes(group, &self.machine, writes.iter().copied()))
    }

    /// Returns a hash of the current state that the inferred reduction keeps unless it exchanges fairness conditions, or
    /// `None` if there is no such reduction.
    #[doc(hidden)]
    pub fn pinned_digest(&mut self) -> Option<u128> {
        let reduction = self.program.reduction.get()?;
        if !std::mem::replace(&mut self.has_digests, true) {
            self.canonicalizer.load(reduction, &self.machine);
        }
        Some(self.canonicalizer.pinned_digest(reduction))
    }

    /// Returns the digest of the current state under a reduction that the program does not have. `canonicalizer` must
    /// serve only that reduction and this evaluator, which must be [bounded](Self::bounded) so that it keeps its ids.
    pub(super) fn digest_under(
        &self,
        reduction: &Reduction,
        canonicalizer: &mut Canonicalizer,
    ) -> u128 {
        canonicalizer.load(reduction, &self.machine);
        canonicalizer.digest(reduction, &self.machine, &[])
    }

    /// Returns the image of the current state under the permutation of the `SYMMETRY` with this index.
    pub(super) fn permuted(&mut self, permutation: usize) -> Result<Vec<u32>, Error> {
        self.machine.enter(|m| {
            let layout = m.state.layout.clone();
            m.state.rewind();
            for variable in 0..layout.state_count {
                let value = m.variable(variable).and_then(|value| m.resolve(value))?;
                let image = self.digests.image(
                    &self.program.permutations,
                    permutation,
                    &mut m.store,
                    value,
                );
                m.write_node(variable, image)?;
            }

            let id = |slot: &u32| export(m, m.state.values[2 * *slot as usize + NEXT]);
            layout.slots.iter().map(id).collect()
        })
    }

    fn digest_of_view(&mut self, successor: Option<usize>) -> Result<u128, Error> {
        if let Some(at) = successor {
            self.select(at);
        }

        let view = self
            .program
            .view
            .as_ref()
            .expect("without a view, a digest covers all slots");
        let side = successor.map_or(NOW, |_| NEXT);
        self.machine.enter(|m| {
            self.digests
                .of_view(&self.program.permutations, m, view, side)
        })
    }

    /// Returns a hash like [`digest`](Self::digest), but without regard to the `VIEW` and the `SYMMETRY`.
    #[doc(hidden)]
    pub fn exact_digest(&mut self, successor: Option<usize>) -> u128 {
        let identity = Permutations::identity();
        self.seeds
            .load(&identity, &self.machine, &self.machine.state.layout.slots);

        let Range { start, end } = successor.map_or(0..0, |at| self.found.list[at].writes.clone());
        let writes = self.found.writes[start as usize..end as usize]
            .iter()
            .copied();
        self.seeds.of_changes(&identity, &self.machine, writes)
    }

    /// Returns the size of each variable in the current state: the number of its parts, plus its largest number.
    #[doc(hidden)]
    #[must_use]
    pub fn sizes(&self) -> Vec<u64> {
        let Machine { state, store, .. } = &self.machine;
        let mut sizes = Vec::new();
        for node in &state.layout.nodes[..state.layout.state_count] {
            let mut pending: Vec<_> = node
                .slots
                .clone()
                .map(|slot| state.values[2 * slot as usize])
                .collect();
            let mut part_count = 0;
            let mut largest = 0;

            while let Some(value) = pending.pop() {
                largest = largest.max(store.as_integer(value).map_or(0, i64::unsigned_abs));
                if value.is_collection() {
                    pending.extend(
                        store
                            .items(value)
                            .iter()
                            .take(MAX_MEASURED_PARTS.saturating_sub(part_count)),
                    );
                    part_count += store.len(value);
                } else if store.form(value) == Some(Symbolic::Unsplit) {
                    pending.retain(|other| *other != value);
                    pending.push(store.item(value, 1));
                }
            }
            sizes.push(largest + part_count as u64);
        }
        sizes
    }

    /// Returns the name and value of each variable in the current state.
    pub fn variables(&mut self) -> Vec<(Arc<str>, Value)> {
        self.converted_variables(|_, store, value| store.to_value(value))
    }

    /// Returns the value of the variable at position `at` in the current state, or `None` if the evaluation was abandoned.
    #[doc(hidden)]
    pub fn variable(&mut self, at: usize) -> Option<Value> {
        let value = self
            .machine
            .enter(|m| m.variable(at).and_then(|it| m.resolve(it)));
        Some(self.machine.store.to_value(value.ok()?))
    }

    /// Returns the [`variables`](Self::variables) for display. A value that repeats its parts too often to be printed
    /// becomes a model value, whose name is the start of its text.
    #[doc(hidden)]
    pub fn displayed_variables(&mut self) -> Vec<(Arc<str>, Value)> {
        self.converted_variables(Exchange::display)
    }

    fn converted_variables(
        &mut self,
        convert: fn(&mut Exchange, &mut Store, ValueId) -> Value,
    ) -> Vec<(Arc<str>, Value)> {
        let layout = &self.machine.state.layout;
        let names = layout.variables[..layout.state_count].to_vec();
        let mut value = |m: &mut Machine, at| {
            m.variable(at)
                .and_then(|value| m.resolve(value))
                .map(|value| convert(&mut self.displayed, &mut m.store, value))
        };
        let values = self.machine.enter(|m| {
            (0..names.len())
                .map(|at| value(m, at))
                .collect::<Eval<Vec<_>>>()
        });
        names.into_iter().zip(values.unwrap_or_default()).collect()
    }

    /// Returns the fields of the `ALIAS` on the selected step, or `None` if there is no alias or it is not a record.
    pub fn alias(&mut self) -> Option<Vec<(Arc<str>, Value)>> {
        let code = self.program.alias.as_ref()?;
        let m = &mut self.machine;
        let record = m
            .enter(|m| code.forced(m))
            .ok()
            .filter(|value| m.store.is_record(*value))?;
        let positions = 0..m.store.len(record);
        let field = |at| {
            let name = m.store.name(m.store.key(m.store.shape(record), at)).clone();
            let value = m.store.item(record, at);
            (name, self.displayed.display(&mut m.store, value))
        };
        Some(positions.map(field).collect())
    }
}
