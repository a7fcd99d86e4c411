//! The worker of an interpreted model. It computes successors on one thread, and checks each state and step against the
//! configuration.

use std::borrow::Cow;
use std::sync::Arc;

use foldhash::HashMap;
use mpcal_compiler::eval::{Arm, Branch, Fairness, Process, StateView};
use mpcal_compiler::{Sources, Span};
use mpcal_values::{EvalError, Value};

use super::canonicalizer::ImageCache;
use super::engine::Engine;
use super::predicate_cache::PredicateCache;
use super::{file_and_line, DisplayOptions, Interpreted, ModelContext};
use crate::engine::memo::{MemoClient, Outcomes, SectionRunner};
use crate::model::expansion::{Expansion, ExpansionView};
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{
    Action, Component, ComponentValue, Failure, StateStatus, StateVector, Worker,
};

/// The per-thread object that computes successor states and checks properties for an [`Interpreted`] system.
pub struct Sections {
    evaluator: PropertyEvaluator,
    /// This thread's handle to the shared cache of successor states.
    memo_client: MemoClient,
    display: DisplayOptions,
    /// Branch coverage: the number of times that each branch was taken, keyed by process, label and branch.
    branches: HashMap<(usize, String, Branch), u64>,
}

/// One thread's evaluator of the configuration's invariants, constraints and properties.
struct PropertyEvaluator {
    shared: Arc<ModelContext>,
    engine: Engine,
    cache: PredicateCache,
    images: ImageCache,
}

impl PropertyEvaluator {
    /// Evaluates a list of predicates, such as the invariants, and returns the name of the first one that is false.
    /// Returns `None` if all are true. The closure `predicates` picks the list from the model.
    ///
    /// `states` holds a state and its successor. Only action predicates read the successor.
    #[inline(always)]
    fn first_false(
        &mut self,
        predicates: impl Fn(&ModelContext) -> &[usize],
        states: [&StateVector; 2],
    ) -> Result<Option<Arc<str>>, Failure> {
        let predicates = predicates(&self.shared);
        if predicates.is_empty() {
            return Ok(None);
        }
        let index = self
            .cache
            .first_false(&self.shared, &self.engine, predicates, states)?;
        Ok(index.map(|index| self.shared.predicates[index].name.clone()))
    }

    /// Returns `true` if no state constraint or action constraint excludes `state`.
    #[inline(always)]
    fn admits(&mut self, state: &StateVector) -> Result<bool, Failure> {
        let is_beyond = self
            .shared
            .exclusion_component()
            .is_some_and(|beyond| state[beyond] == 1);
        Ok(self
            .first_false(|shared| &shared.constraints, [state; 2])?
            .is_none()
            && !is_beyond)
    }

    /// Returns `true` if the specification explicitly allows a step from `state` that changes no variable. Such a state
    /// is never a deadlock.
    #[inline(always)]
    fn may_idle(&mut self, state: &StateVector) -> Result<bool, Failure> {
        Ok(self.shared.idle.is_some()
            && self
                .first_false(|shared| shared.idle.as_slice(), [state; 2])?
                .is_none())
    }

    /// Checks the invariants in `state`, and the initial-state properties if it is an initial state. Also checks that
    /// the `VIEW` can be evaluated, unless a constraint excludes the state.
    #[inline(always)]
    fn check(&mut self, state: &StateVector) -> Result<(), Failure> {
        let violated =
            |name: Option<Arc<str>>| name.map_or(Ok(()), |name| Err(Failure::Invariant(name)));
        if !self.shared.initially.is_empty()
            && self
                .shared
                .initial
                .chunks(state.len())
                .any(|first| first == state)
        {
            violated(self.first_false(|shared| &shared.initially, [state; 2])?)?;
        }
        violated(self.first_false(|shared| &shared.invariants, [state; 2])?)?;
        if let Some(view) = &self.shared.canonicalizer.view {
            if let Err(fault) = self
                .engine
                .with_state(state, |seen| self.shared.program.value(view, seen))
            {
                if self.admits(state)? {
                    return Err(self.shared.evaluation_failure(&"VIEW".into(), &fault));
                }
            }
        }
        Ok(())
    }

    /// Returns the fingerprint by which the search decides if it has already visited `state`. States that are
    /// equivalent under the TLC configuration's `VIEW` or `SYMMETRY` share a fingerprint, unless a constraint excludes
    /// them.
    fn key(&mut self, state: &StateVector) -> Fingerprint {
        match self.admits(state) {
            Ok(true) => self
                .shared
                .canonical_fingerprint(&self.engine.interpreted(state), &mut self.images),
            // An excluded state is not expanded, so it must not hide an equivalent state that is. Its fingerprint is
            // offset by a change to a component that does not exist.
            _ => self
                .shared
                .exact_fingerprint(state, &mut self.images)
                .changed(Fingerprint::change(u32::MAX, 0, 1)),
        }
    }

    /// Handles one transition, from `state` to `next`: reports it to the callback `visit`, and then checks the action
    /// properties on it.
    ///
    /// If the transition violates an action constraint, a flag is set in `next` before `visit` is called. The flag
    /// keeps the search from exploring the successors of `next`.
    fn step(
        &mut self,
        state: &StateVector,
        action: Action,
        next: &mut StateVector,
        visit: &mut impl FnMut(Action, &StateVector),
    ) -> Result<(), Failure> {
        let is_checked = !self.shared.steps.is_empty();
        let is_stuttering = is_checked && state == next;
        if let Some(beyond) = self.shared.exclusion_component() {
            let is_dropped =
                match self.first_false(|shared| &shared.action_constraints, [state, next]) {
                    Ok(violated) => violated.is_some(),
                    // TLC evaluates the action constraints only if the state constraints hold.
                    Err(_)
                        if self
                            .first_false(|shared| &shared.constraints, [&*next; 2])?
                            .is_some() =>
                    {
                        true
                    }
                    Err(failure) => return Err(failure),
                };
            next[beyond] = u32::from(is_dropped);
        }
        visit(action, next);
        if is_checked {
            // A stuttering step satisfies every action property, but TLC still reports an action without a value.
            if let Some(name) = self
                .first_false(|shared| &shared.steps, [state, next])?
                .filter(|_| !is_stuttering)
            {
                return Err(Failure::Property(name, action));
            }
        }
        Ok(())
    }
}

impl SectionRunner for PropertyEvaluator {
    fn run(&mut self, n: usize, state: &StateVector) -> (Vec<u16>, Outcomes) {
        self.engine.run(n, state)
    }
}

impl Sections {
    pub(super) fn new(
        Interpreted {
            shared,
            memo,
            display,
            ..
        }: &Interpreted,
    ) -> Result<Self, EvalError> {
        let engine = Engine::new(shared)?;
        let cache = PredicateCache::new(shared);
        Ok(Self {
            evaluator: PropertyEvaluator {
                shared: shared.clone(),
                engine,
                cache,
                images: ImageCache::default(),
            },
            memo_client: MemoClient::new(
                shared.component(0)..shared.component(shared.processes.len()),
                memo,
            ),
            display: *display,
            branches: HashMap::default(),
        })
    }

    /// Processes one state of the search. Checks the invariants in `state`, and then calls `expand_state` to compute
    /// its successors, unless a constraint excludes the state.
    ///
    /// The returned status tells the search if having no successors would be a deadlock.
    #[inline(always)]
    fn visit(
        &mut self,
        state: &StateVector,
        expand_state: impl FnOnce(
            &mut MemoClient,
            &mut PropertyEvaluator,
        ) -> Result<StateStatus, Failure>,
    ) -> Result<StateStatus, Failure> {
        self.evaluator.check(state)?;
        if !self.evaluator.admits(state)? {
            return Ok(StateStatus::Excluded);
        }
        if self.display.branches {
            self.count_branches(state);
        }
        let mut status = expand_state(&mut self.memo_client, &mut self.evaluator)?;
        if matches!(status, StateStatus::MayEnd) && self.evaluator.shared.program.end_is_deadlock()
        {
            status = StateStatus::Goes;
        }
        Ok(if self.evaluator.may_idle(state)? {
            StateStatus::Idles
        } else {
            status
        })
    }

    /// Calls `visit` for each successor of `state`. Also checks the invariants in `state` and the action properties on
    /// each transition.
    ///
    /// Cache lookups can be done in advance for a batch of states. If `state` is part of such a batch, `prepared` is
    /// its index in the batch.
    fn visit_successors(
        &mut self,
        state: &StateVector,
        prepared: Option<u32>,
        visit: &mut impl FnMut(Action, &StateVector),
    ) -> Result<StateStatus, Failure> {
        self.visit(state, |memo_client, evaluator| {
            memo_client.steps(state, prepared, evaluator, |evaluator, action, next| {
                evaluator.step(state, action, next, visit)
            })
        })
    }

    /// Returns the process that takes `action`, as it is in `state`. Only its identity and its position in the code are
    /// reliable: its local variables may not be filled in.
    fn process(&self, state: &StateVector, action: Action) -> Cow<'_, Process> {
        let n = action.process as usize;
        self.evaluator
            .engine
            .control(n, state[self.evaluator.shared.component(n)])
    }

    fn count_branches(&mut self, state: &StateVector) {
        self.evaluator.engine.with_state(state, |seen| {
            let globals = globals(seen);
            for (n, process) in seen.processes.iter().enumerate() {
                for branch in self
                    .evaluator
                    .shared
                    .program
                    .branches_taken(&globals, process)
                {
                    *self
                        .branches
                        .entry((n, process.label().to_owned(), branch))
                        .or_default() += 1;
                }
            }
        });
    }

    /// Returns the values to display for `state` if the TLC configuration has an `ALIAS`. An alias is an expression
    /// that yields a record, whose fields are shown in place of the model's variables.
    ///
    /// Returns `None` if there is no alias, if aliases are turned off, or if the alias does not evaluate to a record.
    fn alias(&self, state: &StateView<'_>) -> Option<Vec<Component>> {
        let ModelContext { program, alias, .. } = &*self.evaluator.shared;
        let alias = alias.as_ref().filter(|_| self.display.alias)?;
        let Ok(Value::Function(record)) = program.value(alias, state) else {
            return None;
        };
        let field = |(name, value): (Value, &Value)| match name {
            Value::Str(name) => Some(Component {
                name: name.to_string(),
                value: ComponentValue::Value(value.clone()),
            }),
            _ => None,
        };
        record.iter().map(field).collect()
    }
}

impl Worker for Sections {
    fn key(&mut self, state: &StateVector) -> Fingerprint {
        match self.evaluator.shared.canonicalizer.is_plain() {
            true => Fingerprint::of(state),
            false => self.evaluator.key(state),
        }
    }

    fn steps(
        &mut self,
        state: &StateVector,
        visit: &mut impl FnMut(Action, &StateVector),
    ) -> Result<StateStatus, Failure> {
        self.visit_successors(state, None, visit)
    }

    fn expand<'e>(
        &'e mut self,
        states: &[&StateVector],
        scratch: &'e mut Expansion,
    ) -> ExpansionView<'e> {
        self.memo_client.prepare(states, scratch);
        let shared = &self.evaluator.shared;
        let is_plain = shared.canonicalizer.is_plain();
        // Reductions, action constraints and action properties all need each successor as a full state, not only as a
        // delta.
        if !(is_plain && shared.action_constraints.is_empty() && shared.steps.is_empty()) {
            return scratch.step_by_step(self, states, is_plain, |worker, from, successors| {
                let state = states[from as usize];
                worker.visit_successors(state, Some(from), &mut |action, next| {
                    successors.push(action, next)
                })
            });
        }
        for state in states {
            scratch.push(|from, steps| {
                self.visit(state, |memo_client, evaluator| {
                    memo_client.list(from, state, evaluator, steps)
                })
            });
            self.memo_client.list_actions(state, scratch);
        }
        ExpansionView {
            expansion: scratch,
            deltas: self.memo_client.deltas(),
        }
    }

    fn holds(&mut self, state: &StateVector, predicate: usize) -> Result<bool, Failure> {
        Ok(self
            .evaluator
            .first_false(
                |shared| &shared.temporal_predicates[predicate..=predicate],
                [state; 2],
            )?
            .is_none())
    }

    fn fair(&self, state: &StateVector, action: Action, to: &mut Vec<u16>) {
        let ModelContext {
            program, processes, ..
        } = &*self.evaluator.shared;
        let n = action.process as u16;
        match program.fairness(&self.process(state, action)) {
            Fairness::Unfair => {}
            Fairness::Weak => to.push(2 * n),
            Fairness::Strong => to.push(2 * n + 1),
        }
        if program.is_fair() {
            to.push(2 * processes.len() as u16);
        }
    }

    fn describe(&self, state: &StateVector, action: Action) -> (String, String) {
        let process = self.process(state, action);
        (
            self.evaluator.shared.name(&process),
            process.label().to_owned(),
        )
    }

    fn standstill(&self, state: &StateVector) -> Vec<String> {
        let shared @ ModelContext {
            program, sources, ..
        } = &*self.evaluator.shared;
        self.evaluator.engine.with_state(state, |seen| {
            let globals = globals(seen);
            let mut reasons = Vec::new();
            for process in &seen.processes {
                let name = shared.name(process);
                if program.run(&globals, process).ways.is_empty() {
                    let mut lines: Vec<_> = program
                        .blocking_spans(&globals, process)
                        .into_iter()
                        .map(|at| line(sources, at))
                        .collect();
                    lines.dedup();
                    reasons.extend(lines.iter().map(|line| format!("{name} waits at {line}")));
                } else if !program.is_fair() && program.fairness(process) == Fairness::Unfair {
                    reasons.push(format!(
                        "{name} could take {}, but does not have to: it is not `fair`",
                        process.label()
                    ));
                }
            }
            reasons
        })
    }

    fn components(&self, state: &StateVector) -> Vec<Component> {
        self.evaluator.engine.with_state(state, |seen| {
            self.alias(seen)
                .unwrap_or_else(|| self.evaluator.shared.components(seen))
        })
    }

    fn variables(&self, state: &StateVector) -> Vec<Component> {
        let ModelContext { program, code, .. } = &*self.evaluator.shared;
        let with_procedures = code.is_none() || program.hidden_procedure().is_none();
        let variables = self
            .evaluator
            .engine
            .with_state(state, |seen| program.translated(seen, with_procedures));
        variables
            .into_iter()
            .map(|(name, value)| Component {
                name: name.to_owned(),
                value: ComponentValue::Value(value),
            })
            .collect()
    }

    fn taken(&self) -> Vec<(String, String, u64)> {
        let ModelContext {
            program,
            sources,
            first,
            ..
        } = &*self.evaluator.shared;
        let mut found = Vec::new();
        for (n, first) in first.iter().enumerate() {
            let mut counts = HashMap::<&str, u64>::default();
            for (state, count) in self.memo_client.taken(n) {
                *counts
                    .entry(self.evaluator.engine.label(n, state))
                    .or_default() += count;
            }
            let mut add = |what: String, count| {
                found.push((program.archetype(first).to_owned(), what, count))
            };
            program
                .labels(first)
                .for_each(|label| add(label.to_owned(), counts.remove(label).unwrap_or(0)));
            if self.display.branches {
                program
                    .branches(first)
                    .iter()
                    .for_each(|(label, at)| add(branch(sources, label, *at), 0));
                let own = self
                    .branches
                    .iter()
                    .filter(|((process, ..), _)| *process == n);
                own.for_each(|((_, label, at), count)| add(branch(sources, label, *at), *count));
            }
        }
        found
    }
}

fn globals(state: &StateView<'_>) -> Vec<Value> {
    state.globals.iter().copied().cloned().collect()
}

/// Formats a branch for the coverage report, such as `serve (lock.tla:31:9 is FALSE)`.
fn branch(sources: &Sources, label: &str, Branch { at, arm }: Branch) -> String {
    let place = format!(
        "{}:{}",
        file_and_line(sources, at),
        sources.file(at).line_column(at.start).1
    );
    match arm {
        Arm::If(holds) => format!("{label} ({place} is {})", Value::Bool(holds)),
        Arm::Either(arm) => format!("{label} (arm {} at {place})", arm + 1),
    }
}

/// Formats the source line at `span`, preceded by its file name and line number.
fn line(sources: &Sources, span: Span) -> String {
    let file = sources.file(span);
    let text = file
        .text
        .lines()
        .nth(file.line(span.start) - 1)
        .unwrap_or_default();
    format!("{}: {}", file_and_line(sources, span), text.trim())
}
