//! The per-thread part of a [`Specification`](super::Specification): successors and fingerprints.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use mpcal_eval::{Error, Evaluator};
use mpcal_exec::State;
use mpcal_values::EvalError;

use super::SpecificationContext;
use super::checks::{Admission, TEMPORAL};
use super::coverage::BatchRecord;
use super::exclusion::excluded_key;
use super::fast_path::FastWorker;
use super::growth::SAMPLING_RATE;
use crate::engine::context::ModelContext;
use crate::engine::context::display::BranchCounts;
use crate::engine::context::view::ProcessView;
use crate::model::expansion::{Expansion, ExpansionView};
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{
    Action, Component, ComponentValue, Failure, StateStatus, StateVector, Worker,
};

/// The [`Worker`] of a [`Specification`](super::Specification).
pub struct SpecificationWorker {
    context: Arc<SpecificationContext>,
    pub(super) evaluator: Evaluator,
    /// The source of the successors, unless that is the next-state relation.
    pub(super) engine: Option<Box<dyn FastWorker>>,
    /// The action of each successor that `engine` has computed last.
    pub(super) actions: Vec<Action>,
    /// The evaluator for the methods that display states, created on first use.
    display: RefCell<Option<Evaluator>>,
    /// The state whose fingerprint was computed last: each component with its part of the fingerprint.
    parts: Vec<(u32, Fingerprint)>,
    fingerprint: Fingerprint,
    /// The number of steps of each action.
    pub(super) taken: Vec<u64>,
    branches: BranchCounts,
    /// The number of generated states that have not been reported as steps.
    uncounted: u64,
    /// The transitions of the latest batch, if coverage or the search needs them.
    batch: Option<BatchRecord>,
    /// The number of states that have been expanded in batches, and the number at which the next is measured.
    expanded_count: u64,
    next_measured: u64,
}

impl SpecificationWorker {
    pub(super) fn new(context: Arc<SpecificationContext>) -> Result<Self, EvalError> {
        let parts: Vec<_> = (0..context.program.width() as u32)
            .map(|at| (0, Fingerprint::of_component(at, 0)))
            .collect();
        let has_batch = context.uses_stack || !context.coverage.is_empty();
        let taken = vec![0; context.program.labels().len()];
        let mut evaluator = Evaluator::new(context.program.clone());
        let engine = context
            .archetypes
            .clone()
            .map(|shared| shared.worker(&mut evaluator));

        Ok(Self {
            engine: engine.transpose()?,
            actions: Vec::new(),
            evaluator,
            display: RefCell::new(None),
            fingerprint: Fingerprint::of(&vec![0; parts.len()]),
            parts,
            taken,
            branches: BranchCounts::default(),
            uncounted: 0,
            expanded_count: 0,
            next_measured: 0,
            batch: has_batch.then(|| BatchRecord::new(context.program.labels().len())),
            context,
        })
    }

    /// Checks `state`, and calls `visit` with the index and action of each successor that the search must follow. For a
    /// successor that must be marked as excluded, `visit` also gets the change that marks it.
    #[inline(always)]
    fn explore(
        &mut self,
        state: &StateVector,
        mut visit: impl FnMut(
            &mut Evaluator,
            &[(u32, Fingerprint)],
            usize,
            Action,
            Option<[u32; 2]>,
        ) -> Result<(), Error>,
    ) -> Result<StateStatus, Failure> {
        if self.context.mutes_revisits.load(Ordering::Relaxed) {
            let key = self.key(state);
            if !self.context.expanded.lock().insert(key) {
                return self.revisit(state, &mut visit);
            }
        }
        self.check_and_expand(state, visit)
    }

    /// Explores `state` a second time, without its side effects.
    #[cold]
    #[inline(never)]
    fn revisit(
        &mut self,
        state: &StateVector,
        visit: impl FnMut(
            &mut Evaluator,
            &[(u32, Fingerprint)],
            usize,
            Action,
            Option<[u32; 2]>,
        ) -> Result<(), Error>,
    ) -> Result<StateStatus, Failure> {
        let program = self.context.program.clone();
        if program.is_stateful() {
            // The state may now have a lower level, which an invariant can read.
            self.check_state(state)?;
        }

        self.evaluator.mute(true);
        let status = program.preserving_registers(|| self.check_and_expand(state, visit));
        self.evaluator.mute(false);
        status
    }

    #[inline(always)]
    fn check_and_expand(
        &mut self,
        state: &StateVector,
        mut visit: impl FnMut(
            &mut Evaluator,
            &[(u32, Fingerprint)],
            usize,
            Action,
            Option<[u32; 2]>,
        ) -> Result<(), Error>,
    ) -> Result<StateStatus, Failure> {
        let Self {
            context,
            evaluator,
            engine,
            actions,
            parts,
            taken,
            branches,
            uncounted,
            batch,
            ..
        } = self;
        let checks = context.program.checks();
        if !context.enter(evaluator, state)? {
            return Ok(StateStatus::Excluded);
        }

        for guard in &checks.fairness_guards {
            evaluator
                .holds(*guard)
                .map_err(|error| context.failure(TEMPORAL, &error))?;
        }
        let mut doubtful = Vec::new();
        for (is_total, action) in &checks.fairness_actions {
            doubtful.extend(
                is_total
                    .is_none_or(|is_total| evaluator.holds(is_total) != Ok(true))
                    .then_some(*action),
            );
        }

        if context.counts_branches() {
            let decoded = match engine {
                Some(engine) => Some(engine.decode(evaluator, state)),
                None => context.shown_view().and_then(|view| view.decode(evaluator)),
            };
            if let Some((model, decoded)) = context.shown_model().zip(decoded) {
                branches.add(model, &decoded);
            }
        }

        let status = match engine {
            Some(engine) => engine.compute_successors(context, evaluator, state, actions),
            None => context.compute_successors(evaluator, state),
        };
        if let Some(batch) = batch.as_mut().filter(|_| !evaluator.is_muted()) {
            batch.count_generated(evaluator.successors());
        }
        let count = evaluator.successors().len();
        let mut followed = 0;
        if context.program.is_stateful() && !evaluator.is_muted() {
            context
                .program
                .update_statistics(|statistics| statistics.generated += count as u64);
        }

        let has_step_checks = [
            &checks.constraints,
            &checks.action_constraints,
            &checks.steps,
            &checks.possibilities,
        ]
        .iter()
        .any(|list| !list.is_empty())
            || !doubtful.is_empty();
        #[allow(
            clippy::needless_range_loop,
            reason = "only a fast path fills `actions`"
        )]
        for at in 0..count {
            let action = match engine {
                Some(_) => actions[at],
                None => Action {
                    process: 0,
                    way: at as u32,
                },
            };
            let label = evaluator.successors()[at].label;
            let weight = evaluator.successors()[at].weight;
            let (admission, violated) = if has_step_checks && !context.is_batched {
                evaluator.select(at);
                context
                    .history
                    .iter()
                    .for_each(|history| history.select(at));
                context.check_step(evaluator, state, at, weight, &doubtful)?
            } else {
                (Admission::Allowed, Ok(None))
            };

            let is_followed = admission != Admission::Dropped;
            taken[label as usize] += 1;
            *uncounted += u64::from(weight) - u64::from(is_followed);
            if is_followed {
                followed += 1;
                if let Some(batch) = batch {
                    batch.steps.push((at as u32, label));
                }
                let is_marked = admission == Admission::Reported && context.marks_excluded;
                let mark = is_marked.then(|| context.excluding_change(state));
                visit(evaluator, parts, at, action, mark)
                    .map_err(|error| context.failure("the VIEW", &error))?;
            }
            if let Some(check) = violated? {
                return Err(Failure::Property(check.name.clone(), action));
            }
        }

        let status = status?;
        if followed == 0 && count > 0 && status != StateStatus::Idles {
            // The search counts one generated state for this status.
            *uncounted -= 1;
            return Ok(StateStatus::MayEnd);
        }
        Ok(status)
    }

    fn measure_growth(&mut self, states: &[&StateVector]) {
        while let Some(state) = states.get((self.next_measured - self.expanded_count) as usize) {
            self.context.load(&mut self.evaluator, state);
            let sizes = self.evaluator.sizes();
            self.context
                .growth
                .lock()
                .record(self.next_measured, &sizes);
            self.next_measured += 1 + self.next_measured / SAMPLING_RATE;
        }
        self.expanded_count += states.len() as u64;
    }

    /// Checks a state that the stack search has discovered.
    pub(super) fn discover(&mut self, state: &StateVector) -> Result<(), Failure> {
        let level = self.context.load(&mut self.evaluator, state);
        self.context.admit(&mut self.evaluator, state, level)
    }

    /// Returns the action of a transition of the latest batch, during the stack search.
    pub(super) fn action_of(&self, transition: u32) -> Action {
        let batch = self
            .batch
            .as_ref()
            .expect("the stack search records its batches");
        Action {
            process: 0,
            way: batch.steps[transition as usize].0,
        }
    }

    /// Updates `TLCGet("queue")` after the current state, whose fingerprint is `key`, has been expanded.
    #[cold]
    fn track_queue(&mut self, key: Fingerprint, successors: impl Iterator<Item = Fingerprint>) {
        let Some(mut queue) = self.context.queue.as_ref().map(|queue| queue.lock()) else {
            return;
        };
        let program = &self.context.program;
        program.update_statistics(|statistics| {
            statistics.queue = queue.advance(key, successors, statistics.initial)
        });
        queue.record(key, |predicate| self.evaluator.holds(predicate).ok());
        // The next state leaves the queue before it is expanded.
        program
            .update_statistics(|statistics| statistics.queue = statistics.queue.saturating_sub(1));
    }

    /// Returns `state` as variables and processes, with its model, if the system has archetypes.
    pub(super) fn decoded(&self, state: &StateVector) -> Option<(&ModelContext, State)> {
        let engine = self.engine.as_ref()?;
        Some((
            self.context.shown_model()?,
            self.displaying(state, |evaluator| engine.decode(evaluator, state)),
        ))
    }

    /// Returns the components that `state` has without an `ALIAS`.
    pub(super) fn without_alias(&self, state: &StateVector) -> Vec<Component> {
        match self.decoded(state) {
            Some((model, state)) => model.components(&state.view()),
            None => self
                .viewing(state, ProcessView::components)
                .unwrap_or_else(|| self.variables(state)),
        }
    }

    /// Returns the process and the label of a step of the next-state relation, such as `serve(1)`, from `state`. A step
    /// that belongs to no process keeps the name of its action.
    pub(super) fn describe_action(&self, state: &StateVector, action: String) -> (String, String) {
        self.viewing(state, |view, evaluator| view.describe(evaluator, &action))
            .unwrap_or((String::new(), action))
    }

    /// Returns the description of the step from `state` to `next`, whose action has the description `named`.
    pub(super) fn describe_transition(
        &self,
        state: &StateVector,
        named: (String, String),
        next: &StateVector,
    ) -> (String, String) {
        let by_change = || {
            // A specification with further variables wraps the steps of all processes in an action of its own.
            let view = self.context.shown_view()?;
            if !named.0.is_empty() || view.map.other_variables.is_empty() {
                return None;
            }

            let decode = |state| self.viewing(state, ProcessView::decode);
            view.describe_change(&decode(state)?, &decode(next)?)
        };
        let described = self.describe_departure(state, next).or_else(by_change);
        described.unwrap_or(named)
    }

    /// Returns the description of the step from `state` to `next` if it is a departure, which runs no label's code.
    fn describe_departure(
        &self,
        state: &StateVector,
        next: &StateVector,
    ) -> Option<(String, String)> {
        let model = self.context.shown_model()?;
        if model.program.departure_variables().is_empty() {
            return None;
        }

        let decode = |state| match self.decoded(state) {
            Some((_, state)) => Some(state),
            None => self.viewing(state, ProcessView::decode),
        };
        let title = model.departure(&decode(state)?, &decode(next)?)?;
        Some((String::new(), title))
    }

    /// Runs `work` like [`displaying`](Self::displaying), if reports show the processes behind a translation.
    fn viewing<T>(
        &self,
        state: &StateVector,
        work: impl FnOnce(&ProcessView, &mut Evaluator) -> Option<T>,
    ) -> Option<T> {
        let view = self.context.shown_view()?;
        self.displaying(state, |evaluator| work(view, evaluator))
    }

    /// Runs `work` on the display evaluator, with `state` as its current state.
    fn displaying<T>(&self, state: &StateVector, work: impl FnOnce(&mut Evaluator) -> T) -> T {
        let mut display = self.display.borrow_mut();
        let evaluator = display.get_or_insert_with(|| Evaluator::new(self.context.program.clone()));
        evaluator.mute(true);
        self.context.load(evaluator, state);
        work(evaluator)
    }
}

fn components(values: Vec<(Arc<str>, mpcal_values::Value)>) -> Vec<Component> {
    values
        .into_iter()
        .map(|(name, value)| Component {
            name: name.to_string(),
            value: ComponentValue::Value(value),
        })
        .collect()
}

/// Returns `false` if the successor with the index `at` keeps the level. Under a reduction, the liveness check compares
/// state vectors to tell stuttering from a step to an equivalent state.
#[inline(always)]
fn raises_level(is_reduced: bool, evaluator: &Evaluator, at: usize) -> bool {
    !is_reduced || !evaluator.changes(at).is_empty()
}

impl Worker for SpecificationWorker {
    #[inline]
    fn key(&mut self, state: &StateVector) -> Fingerprint {
        if self.context.program.needs_digests() {
            self.context.load(&mut self.evaluator, state);
            if self.context.is_excluded(state) {
                return excluded_key(&mut self.evaluator, None);
            }
            // A state without a view gets its plain fingerprint. The error is reported where it is generated.
            return self
                .evaluator
                .digest(None)
                .map_or_else(|_| Fingerprint::of(state), Fingerprint::of_digest);
        }
        for (at, ((known, part), value)) in (0..).zip(self.parts.iter_mut().zip(state)) {
            if known != value {
                let new = Fingerprint::of_component(at, *value);
                self.fingerprint = self.fingerprint.changed(part.distance_to(new));
                (*known, *part) = (*value, new);
            }
        }
        self.fingerprint
    }

    fn pinned_key(&mut self, state: &StateVector) -> Fingerprint {
        self.context.load(&mut self.evaluator, state);
        let digest = self.evaluator.pinned_digest();
        digest.map_or_else(|| self.key(state), Fingerprint::of_digest)
    }

    fn steps(
        &mut self,
        state: &StateVector,
        visit: &mut impl FnMut(Action, &StateVector),
    ) -> Result<StateStatus, Failure> {
        let level = state
            .get(self.context.program.width())
            .and_then(|level| self.context.level_change(*level));
        let program = &self.context.program;
        if program.is_stateful() && state[program.width()] == 1 {
            program.update_statistics(|statistics| statistics.walks += 1);
        }

        let mut next = state.to_vec();
        self.evaluator
            .mute(self.context.is_breadth_first.load(Ordering::Relaxed));
        let is_repeated = self.evaluator.is_muted();
        let history = self.context.history.clone().filter(|_| !is_repeated);
        let batch_len = self.batch.as_ref().map_or(0, |batch| batch.steps.len());

        let has_view = self.context.has_view;
        let is_reduced = self.context.program.is_reduced();
        let status = self.explore(state, |evaluator, _, at, action, mark| {
            // `key` cannot report an error in the view.
            if has_view && mark.is_none() {
                evaluator.digest(Some(at))?;
            }

            let level = mark.or(level.filter(|_| raises_level(is_reduced, evaluator, at)));
            next.copy_from_slice(state);
            evaluator
                .changes(at)
                .iter()
                .chain(&level)
                .for_each(|[component, id]| next[*component as usize] = *id);
            history
                .iter()
                .for_each(|history| history.replace(state, at, &next));
            visit(action, &next);
            Ok(())
        });
        self.evaluator.mute(false);
        self.uncounted = 0;

        // Liveness checking can repeat steps before the discoveries of the latest batch are counted.
        if let Some(batch) = &mut self.batch {
            batch.steps.truncate(batch_len);
            batch.publish(&[], &self.context.coverage);
        }
        status
    }

    fn count_discoveries(&mut self, transitions: &[u32]) {
        if let Some(batch) = &mut self.batch {
            batch.publish(transitions, &self.context.coverage);
        }
    }

    fn follow(&mut self, state: &StateVector, action: Action, next: &StateVector) {
        if let Some(history) = &self.context.history {
            history.follow(state, action.way as usize, next);
        }
    }

    fn expand<'e>(
        &'e mut self,
        states: &[&StateVector],
        scratch: &'e mut Expansion,
    ) -> ExpansionView<'e> {
        self.measure_growth(states);

        let needs_digests = self.context.program.needs_digests();
        let accepts_batch = |engine: &mut Box<dyn FastWorker>| engine.accepts_batch(states.len());
        if self.context.is_batched
            && !needs_digests
            && !self.context.counts_branches()
            && self.engine.as_mut().is_some_and(accepts_batch)
        {
            let engine = self
                .engine
                .as_mut()
                .expect("only archetypes are expanded in batches");
            return engine.expand_batch(&self.context, &mut self.evaluator, states, scratch);
        }

        let is_reduced = self.context.program.is_reduced();
        let wants_actions = scratch.wants_actions;
        let mut actions = Vec::new();

        let mut changes = Vec::new();
        let history = self.context.history.clone();
        self.batch.iter_mut().for_each(|batch| batch.steps.clear());

        scratch.with_own_deltas(|expansion, deltas| {
            let mut is_ended = false;
            for state in states {
                is_ended = is_ended || self.context.ends_batch(expansion);
                let key = self.key(state);
                let level = state
                    .get(self.context.program.width())
                    .and_then(|level| self.context.level_change(*level));
                expansion.keys.push(key);
                let first = expansion.steps.as_slice().len();
                expansion.push(|from, steps| {
                    if is_ended {
                        return Ok(StateStatus::MayEnd);
                    }
                    self.explore(state, |evaluator, parts, at, action, mark| {
                        if wants_actions {
                            actions.push(action);
                        }
                        let distance = if mark.is_some() {
                            key.distance_to(excluded_key(evaluator, Some(at)))
                        } else if needs_digests {
                            key.distance_to(Fingerprint::of_digest(evaluator.digest(Some(at))?))
                        } else {
                            let change = |[at, id]: &[u32; 2]| {
                                parts[*at as usize]
                                    .1
                                    .distance_to(Fingerprint::of_component(*at, *id))
                            };
                            evaluator
                                .changes(at)
                                .iter()
                                .map(change)
                                .fold(Fingerprint::default(), Fingerprint::changed)
                        };
                        let level = level.filter(|_| raises_level(is_reduced, evaluator, at));
                        let changes = match mark.or(level) {
                            None => evaluator.changes(at),
                            Some(level) => {
                                changes.clear();
                                changes.extend(evaluator.changes(at).iter().chain([&level]));
                                &changes
                            }
                        };
                        if let Some(history) = &history {
                            history.add_changes(state, at, changes);
                        }
                        steps.extend(from, [(deltas.push(changes, distance), 1)]);
                        Ok(())
                    })
                });
                if self.context.queue.is_some() {
                    let steps = expansion.steps.as_slice()[first..].iter();
                    self.track_queue(
                        key,
                        steps.map(|step| key.changed(deltas.fingerprint_delta(step.delta))),
                    );
                }
            }
            expansion.actions = actions;
            expansion.looks_ahead = true;
            expansion.uncounted = std::mem::take(&mut self.uncounted);
        })
    }

    fn holds(&mut self, state: &StateVector, predicate: usize) -> Result<bool, Failure> {
        let key = self.context.queue.is_some().then(|| self.key(state));
        if let Some(holds) = self
            .context
            .queue
            .as_ref()
            .zip(key)
            .and_then(|(queue, key)| queue.lock().recorded(key, predicate))
        {
            return Ok(holds);
        }
        self.context.load(&mut self.evaluator, state);
        self.evaluator
            .holds(predicate)
            .map_err(|error| self.context.temporal_failure(predicate, &error))
    }

    fn holds_on_step(
        &mut self,
        state: &StateVector,
        next: &StateVector,
        predicate: usize,
    ) -> Result<bool, Failure> {
        self.context.load(&mut self.evaluator, state);
        self.evaluator.select_state(next);
        self.evaluator
            .holds(predicate)
            .map_err(|error| self.context.temporal_failure(predicate, &error))
    }

    fn check_state(&mut self, state: &StateVector) -> Result<(), Failure> {
        let level = self.context.load(&mut self.evaluator, state);
        self.evaluator.mute(true);
        let Self {
            context, evaluator, ..
        } = self;
        // TLC evaluates the constraints of an initial state first, so an error in one precedes a violation.
        let is_constrained = level == 1 && !context.program.is_stateful();
        let constraints = if is_constrained {
            &context.program.checks().constraints[..]
        } else {
            &[]
        };
        let result = context.first_false(constraints, |predicate| evaluator.holds(predicate));
        let result = result.and_then(|_| {
            context
                .program
                .preserving_registers(|| context.check_current(evaluator, Some(state), level))
        });
        self.evaluator.mute(false);
        result
    }

    fn cutting_constraint(&mut self, state: &StateVector) -> Option<Arc<str>> {
        let Self {
            context, evaluator, ..
        } = self;
        let checks = context.program.checks();
        context.load(evaluator, state);
        evaluator.mute(true);
        let count = evaluator
            .compute_successors()
            .map_or(0, |()| evaluator.successors().len());
        let found = (0..count).find_map(|at| {
            evaluator.changes(at).first()?;
            evaluator.select(at);
            let of_state = checks
                .constraints
                .iter()
                .find(|check| evaluator.holds_next(check.predicate) == Ok(false));
            of_state.or_else(|| {
                checks
                    .action_constraints
                    .iter()
                    .find(|check| evaluator.holds(check.predicate) == Ok(false))
            })
        });
        evaluator.mute(false);
        found.map(|check| check.name.clone())
    }

    fn unrepeatable_action(&self) -> Option<Action> {
        // No successor has this index, so the step is shown under the name of the next-state relation.
        self.context.program.is_stateful().then_some(Action {
            process: 0,
            way: u32::MAX,
        })
    }

    fn fair(&self, state: &StateVector, action: Action, to: &mut Vec<u16>) {
        if let Some(engine) = &self.engine {
            self.displaying(state, |evaluator| engine.fair(evaluator, state, action, to));
        }
    }

    fn standstill(&self, state: &StateVector) -> Vec<String> {
        if let Some((model, state)) = self.decoded(state) {
            return model.standstill(&state, true);
        }

        let reasons = self.viewing(state, |view, evaluator| {
            let state = view.repeatable_state(evaluator)?;
            Some(view.model.standstill(&state, view.map.has_specification))
        });
        reasons.unwrap_or_default()
    }

    fn describe(&self, state: &StateVector, action: Action) -> (String, String) {
        if let Some((model, state)) = self.decoded(state) {
            let process = &state.processes[action.process as usize];
            return (model.name(process), process.label().to_owned());
        }
        let action = self.displaying(state, |evaluator| evaluator.describe(action.way as usize));
        self.describe_action(state, action)
    }

    fn describe_step(
        &self,
        state: &StateVector,
        action: Action,
        next: &StateVector,
    ) -> (String, String) {
        self.describe_transition(state, self.describe(state, action), next)
    }

    fn components(&self, state: &StateVector) -> Vec<Component> {
        let alias = |evaluator: &mut Evaluator| {
            evaluator.select_state(state);
            evaluator.alias()
        };
        let shows_alias = self.context.shows_alias.load(Ordering::Relaxed);
        let fields = shows_alias.then(|| self.displaying(state, alias)).flatten();
        fields.map_or_else(|| self.without_alias(state), components)
    }

    fn variables(&self, state: &StateVector) -> Vec<Component> {
        match self.engine.as_ref().zip(self.decoded(state)) {
            Some((engine, (_, state))) => engine.variables(&state),
            None => components(self.displaying(state, Evaluator::displayed_variables)),
        }
    }

    fn taken(&self) -> Vec<(String, String, u64)> {
        let branches = self.context.counts_branches().then_some(&self.branches);
        if let Some(engine) = &self.engine {
            return engine.coverage(branches);
        }
        let branches = branches.zip(self.context.shown_model()).into_iter();

        let all = self.context.program.labels().zip(&self.taken).enumerate();
        let program = &self.context.program;
        let is_expected = |label| program.is_innermost_label(label) && !program.skips_label(label);
        let shown = all.filter(|(at, (_, count))| **count > 0 || is_expected(*at));
        shown
            .map(|(_, ((name, _), count))| (String::new(), name.to_owned(), *count))
            .chain(branches.flat_map(|(branches, model)| branches.coverage(model)))
            .collect()
    }
}
