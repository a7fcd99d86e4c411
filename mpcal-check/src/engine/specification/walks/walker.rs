//! [`Walker`], which extends a walk by one sampled step and checks that step.
//!
//! The walker checks its steps itself, in the order of TLC's simulation. A new kind of check therefore belongs both
//! here and in `specification/checks.rs`.

mod expansion;
mod imitations;

use std::iter::once;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use mpcal_eval::Abstraction;
use mpcal_eval::Evaluator;
use mpcal_eval::sampling::{ChoicePath, Guide, Request, combine};
use mpcal_values::EvalError;

use self::imitations::Imitations;
use super::{Dependence, lasso};
use crate::engine::specification::Specification;
use crate::engine::specification::worker::SpecificationWorker;
use crate::model::report::State;
use crate::model::system::{Action, Failure, StateStatus, System, Worker};

/// The number of bytes of values that a thread allocates between two compactions, unless more than that survive.
const NURSERY_BYTES: u64 = 48 << 20;

/// The numbers of sampled steps that the constraints may drop in one state before the guide is ignored, and before all
/// steps are computed.
const MAX_GUIDED_REJECTIONS: usize = 16;
const MAX_REJECTIONS: usize = 2048;

/// A finite behaviour.
#[derive(Clone)]
pub(super) struct Walk {
    pub(super) first: Vec<u32>,
    pub(super) steps: Vec<Step>,
}

/// A step of a walk, with the state that it leads to.
#[derive(Clone)]
pub(super) struct Step {
    pub(super) path: ChoicePath,
    pub(super) label: u32,
    pub(super) state: Vec<u32>,
}

/// A violation or an error at the end of a walk.
#[derive(Clone, Debug)]
pub(super) enum Fault {
    Deadlock,
    /// A check of the last state or step fails.
    Check(Failure),
    /// The step with this path from the last state cannot be evaluated.
    Step(Failure, ChoicePath),
    /// The property is violated if the walk loops back to the state with this index, or else stutters.
    Liveness(Arc<str>, Option<usize>),
}

/// A fault with its counterexample.
pub(super) struct Finding {
    /// The walk from an initial state, or `None` if a limit was reached before it could be reconstructed.
    pub(super) walk: Option<Walk>,
    pub(super) fault: Fault,
}

/// The result of an attempt to extend a walk.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Moved,
    /// The constraints drop every step that was found.
    Dropped,
    /// The request has no step, or only stuttering ones that it skips.
    Disabled,
}

/// One thread's means of taking steps. Its walks have private ids unless a method says otherwise.
pub(super) struct Walker<'s> {
    pub(super) system: &'s Specification,
    pub(super) worker: SpecificationWorker,
    pub(super) abstraction: Abstraction,
    /// The number of successors that have been checked since the owner last reset it.
    pub(super) generated: u64,
    /// The index of a Boolean variable that a sampled step changes only if there is no other step.
    pub(super) frozen_flag: Option<u32>,
    /// The evaluator for states with shared ids.
    public: Evaluator,
    imitations: Imitations,
    /// `true` once this walker has noticed a random operator, after which it memoizes no step.
    has_drawn: bool,
    checks_deadlock: bool,
    /// The size of the values before the first step.
    pub(super) constant_bytes: u64,
    /// The size of the values that survived the latest compaction.
    pub(super) live_bytes: u64,
}

impl Walk {
    pub(super) fn new(first: Vec<u32>) -> Self {
        Self {
            first,
            steps: Vec::new(),
        }
    }

    /// Returns the state after `step_count` steps.
    pub(super) fn state(&self, step_count: usize) -> &[u32] {
        step_count
            .checked_sub(1)
            .map_or(&self.first, |at| &self.steps[at].state)
    }

    pub(super) fn last(&self) -> &[u32] {
        self.state(self.steps.len())
    }

    pub(super) fn states(&self) -> impl Iterator<Item = &[u32]> {
        (0..=self.steps.len()).map(|at| self.state(at))
    }

    pub(super) fn states_mut(&mut self) -> impl Iterator<Item = &mut [u32]> {
        once(&mut self.first[..]).chain(self.steps.iter_mut().map(|step| &mut step.state[..]))
    }

    /// Removes the steps that change none of the first `width` components.
    pub(super) fn remove_stuttering(&mut self, width: usize) {
        self.steps
            .dedup_by(|later, earlier| later.state[..width] == earlier.state[..width]);
        if self
            .steps
            .first()
            .is_some_and(|step| step.state[..width] == self.first[..width])
        {
            self.steps.remove(0);
        }
    }
}

impl Fault {
    /// Returns `true` if an evaluation has failed.
    pub(super) fn is_error(&self) -> bool {
        matches!(
            self,
            Self::Step(..) | Self::Check(Failure::Evaluation(..) | Failure::Step(_))
        )
    }

    /// Returns `true` if both are deadlocks, both are errors, or both violate the same kind of property.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        std::mem::discriminant(self) == std::mem::discriminant(other)
            && self.is_error() == other.is_error()
    }
}

impl Finding {
    pub(super) fn new(walk: Walk, fault: Fault) -> Self {
        Self {
            walk: Some(walk),
            fault,
        }
    }
}

/// Returns the request for exactly the step with this path.
fn repetition(path: &ChoicePath) -> Request {
    Request {
        prefix: Some(path.choices.clone()),
        ..Request::default()
    }
}

impl<'s> Walker<'s> {
    /// Creates a walker whose actors are those of `initial`, a state with shared ids.
    pub(super) fn new(
        system: &'s Specification,
        initial: &[u32],
        checks_deadlock: bool,
    ) -> Result<Self, EvalError> {
        let context = &system.context;
        let mut worker = system.worker()?;
        let mut public = std::mem::replace(
            &mut worker.evaluator,
            Evaluator::new(context.program.clone()),
        );
        public.mute(true);
        context.load(&mut public, initial);

        // `Trace` decodes states with an evaluator of its own.
        if context.history.is_none() {
            worker.evaluator.make_private();
        }
        Ok(Self {
            system,
            abstraction: Abstraction::new(&mut public, &mut worker.evaluator),
            constant_bytes: worker.evaluator.value_bytes(),
            live_bytes: worker.evaluator.value_bytes(),
            worker,
            generated: 0,
            frozen_flag: None,
            public,
            imitations: Imitations::default(),
            has_drawn: false,
            checks_deadlock,
        })
    }

    pub(super) fn evaluator(&mut self) -> &mut Evaluator {
        &mut self.worker.evaluator
    }

    /// Makes `state` the evaluator's current state, and returns its level.
    pub(super) fn load(&mut self, state: &[u32]) -> u32 {
        self.system.context.load(&mut self.worker.evaluator, state)
    }

    /// Converts a state from shared ids.
    pub(super) fn import(&mut self, state: &[u32]) -> Vec<u32> {
        self.worker.evaluator.adopt(&mut self.public, state)
    }

    /// Converts a walk to shared ids.
    pub(super) fn export(&mut self, walk: &mut Walk) {
        for state in walk.states_mut() {
            let shared = self.public.adopt(&mut self.worker.evaluator, state);
            state.copy_from_slice(&shared);
        }
    }

    /// Frees the values that `states` do not use, if enough have been allocated. Any other state becomes invalid.
    pub(super) fn collect_garbage<'w>(&mut self, states: impl Iterator<Item = &'w mut [u32]>) {
        let evaluator = &mut self.worker.evaluator;
        let limit = self.live_bytes + self.live_bytes.max(NURSERY_BYTES);
        if evaluator.value_bytes() > limit && self.system.context.history.is_none() {
            evaluator.compact(states);
            self.imitations.clear();
            self.live_bytes = evaluator.value_bytes();
        }
    }

    /// [Advances](Self::advance) `walk` without the memo table.
    fn sample_step(&mut self, walk: &mut Walk, guide: &Guide, seed: u64) -> Result<bool, Fault> {
        // Penalties evaluate a step repeatedly, which would repeat its effects. Stuttering changes the level.
        let dependence = self.system.walk_dependence();
        let mut request = Request {
            seed,
            guide: match dependence {
                Dependence::Variables | Dependence::Level => guide.clone(),
                Dependence::Effects => Guide::Uniform,
            },
            skips_stuttering: dependence == Dependence::Variables,
            frozen_flag: self.frozen_flag,
            ..Request::default()
        };
        let mut outcome = self.persist(walk, &mut request)?;

        // A state with a skipped step is no deadlock, but the state after that step may be one.
        let is_stuck = outcome == Outcome::Disabled && !matches!(guide, Guide::Imitating(..));
        if is_stuck && self.evaluator().sampled().has_frozen_step {
            request.frozen_flag = None;
            outcome = self.persist(walk, &mut request)?;
        }

        let may_stutter = self.evaluator().sampled().stuttering.is_some();
        if outcome == Outcome::Disabled && !may_stutter && !matches!(guide, Guide::Imitating(..)) {
            self.check_deadlock(walk)?;
        }
        Ok(outcome == Outcome::Moved)
    }

    /// Repeats an [attempt](Self::attempt) until the constraints allow its step, or `request` has no other.
    pub(super) fn persist(
        &mut self,
        walk: &mut Walk,
        request: &mut Request,
    ) -> Result<Outcome, Fault> {
        loop {
            match self.attempt(walk, request.clone())? {
                Outcome::Dropped if !request.is_exhaustive => {}
                Outcome::Disabled if !request.rejected.is_empty() => return Ok(Outcome::Dropped),
                outcome => return Ok(outcome),
            }

            request
                .rejected
                .push(self.evaluator().sampled().paths[0].id);
            request.seed = combine(request.seed, 1);
            request.is_exhaustive = request.rejected.len() == MAX_REJECTIONS;
            if request.rejected.len() == MAX_GUIDED_REJECTIONS {
                request.guide = Guide::Uniform;
            }
        }
    }

    /// Extends `walk` by the step with exactly this path. Returns `false` if there is none.
    pub(super) fn repeat(&mut self, walk: &mut Walk, path: &ChoicePath) -> Result<bool, Fault> {
        Ok(self.attempt(walk, repetition(path))? == Outcome::Moved)
    }

    /// Fails if the last state of `walk` is a deadlock. The step that shows otherwise has no effects, and is not checked.
    pub(super) fn check_enabled(&mut self, walk: &Walk) -> Result<(), Fault> {
        self.load(walk.last());
        let evaluator = &mut self.worker.evaluator;
        let was_muted = evaluator.is_muted();
        evaluator.mute(true);
        let sampled = self
            .system
            .program()
            .preserving_registers(|| evaluator.sample(Request::default()));
        evaluator.mute(was_muted);
        self.note_draws();

        match sampled {
            Ok(()) if self.evaluator().successors().is_empty() => self.check_deadlock(walk),
            _ => Ok(()),
        }
    }

    /// Fails unless a walk may end in its last state, which has no step.
    pub(super) fn check_deadlock(&mut self, walk: &Walk) -> Result<(), Fault> {
        let SpecificationWorker {
            engine,
            evaluator,
            actions,
            ..
        } = &mut self.worker;
        let status = match engine {
            Some(engine) => {
                engine.compute_successors(&self.system.context, evaluator, walk.last(), actions)
            }
            None => Ok(self.system.context.blocked_status(evaluator)),
        };

        match status.map_err(Fault::Check)? {
            StateStatus::Goes if self.checks_deadlock => Err(Fault::Deadlock),
            _ => Ok(()),
        }
    }

    /// Checks every step that `request` yields, and extends `walk` by a random one that the constraints allow. If a check
    /// fails, extends it by the failing step.
    fn attempt(&mut self, walk: &mut Walk, mut request: Request) -> Result<Outcome, Fault> {
        let context = &*self.system.context;
        let seed = request.seed;
        let level = self.load(walk.last());
        request.keeps_arguments = context.history.is_some();
        let sampled = self.evaluator().sample(request);

        if let Some(history) = &context.history {
            history.name_sampled(self.evaluator());
        }
        if let Some((label, path)) = &self.worker.evaluator.sampled().stuttering {
            self.count_step(*label, path.process());
        }

        let count = self.evaluator().successors().len();
        let mut chosen = None;
        let mut total_weight = 0;
        for at in 0..count {
            let weight = u64::from(self.evaluator().successors()[at].weight);
            match self.check_step(at) {
                Ok(false) => {}
                Ok(true) => {
                    // This is weighted reservoir sampling.
                    total_weight += weight;
                    if combine(!seed, at as u64) % total_weight < weight {
                        chosen = Some(at);
                    }
                }
                Err(failure) => {
                    self.note_draws();
                    self.push_step(walk, at, level);
                    return Err(Fault::Check(failure));
                }
            }
        }
        self.note_draws();
        sampled.map_err(|error| self.step_fault(&error))?;

        let Some(at) = chosen else {
            return Ok(if count == 0 {
                Outcome::Disabled
            } else {
                Outcome::Dropped
            });
        };
        self.push_step(walk, at, level);
        Ok(Outcome::Moved)
    }

    #[cold]
    fn step_fault(&mut self, error: &mpcal_eval::Error) -> Fault {
        let context = &self.system.context;
        let evaluator = &mut self.worker.evaluator;
        let path = evaluator.sampled().paths[evaluator.successors().len()].clone();
        let failure = match self.system.archetypes() {
            Some(archetypes) => archetypes.step_failure(context, evaluator, path.process(), error),
            None => context.step_failure(evaluator, error),
        };
        Fault::Step(failure, path)
    }

    fn note_draws(&mut self) {
        self.has_drawn |= self.worker.evaluator.has_drawn();
    }

    fn count_step(&mut self, label: u32, process: usize) {
        let worker = &mut self.worker;
        worker.taken[label as usize] += 1;
        if let Some(engine) = &mut worker.engine {
            engine.count_step(&mut worker.evaluator, process);
        }
    }

    /// Checks the step to the successor with the index `at`, in the order of TLC's simulation. Returns `false` if a
    /// constraint drops it.
    fn check_step(&mut self, at: usize) -> Result<bool, Failure> {
        let context = &*self.system.context;
        let successor = self.evaluator().successors()[at].clone();
        let process = self.evaluator().sampled().paths[at].process();

        // TLC generates a successor once for each way in which its guard is true.
        let weight = if context.walks_as_tlc.load(Ordering::Relaxed) {
            successor.weight
        } else {
            1
        };

        self.count_step(successor.label, process);
        self.generated += u64::from(weight);
        if context.program.is_stateful() {
            context
                .program
                .update_statistics(|statistics| statistics.generated += u64::from(weight));
        }

        let checks = context.program.checks();
        let evaluator = self.evaluator();
        evaluator.select(at);
        context
            .history
            .iter()
            .for_each(|history| history.select(at));
        if let Some(check) = context.first_false(&checks.invariants, |predicate| {
            evaluator.holds_next(predicate)
        })? {
            return Err(Failure::Invariant(check.name.clone()));
        }
        if let Some(check) =
            context.first_false(&checks.steps, |predicate| evaluator.holds(predicate))?
        {
            let process = context.archetypes.as_ref().map_or(0, |_| process as u32);
            return Err(Failure::Property(
                check.name.clone(),
                Action { process, way: 0 },
            ));
        }

        let is_inside = context
            .first_false(&checks.constraints, |predicate| {
                evaluator.holds_next(predicate)
            })?
            .is_none();
        let is_allowed = is_inside
            && context
                .first_false(&checks.action_constraints, |predicate| {
                    evaluator.holds(predicate)
                })?
                .is_none();
        if evaluator.is_muted() {
            return Ok(is_allowed);
        }

        if is_inside {
            context.count_witnesses(false, weight, |predicate| evaluator.holds_next(predicate))?;
        }
        if is_allowed {
            context.count_witnesses(true, weight, |predicate| evaluator.holds(predicate))?;
        }
        if let Some(counters) = context.coverage.get(successor.label as usize) {
            counters.count_sampled(weight, is_allowed);
        }
        Ok(is_allowed)
    }

    fn push_step(&mut self, walk: &mut Walk, at: usize, level: u32) {
        let context = &self.system.context;
        let evaluator = &self.worker.evaluator;
        let mut state = walk.last().to_vec();
        for [component, id] in evaluator
            .changes(at)
            .iter()
            .chain(&context.level_change(level))
        {
            state[*component as usize] = *id;
        }

        if let Some(history) = &context.history {
            history.follow(walk.last(), at, &state);
        }
        walk.steps.push(Step {
            path: evaluator.sampled().paths[at].clone(),
            label: evaluator.successors()[at].label,
            state,
        });
    }

    /// Returns `true` if the paths of `walk`, which has shared ids, lead to its states and to a fault like `fault`.
    pub(super) fn confirms(&mut self, walk: &Walk, fault: &Fault) -> bool {
        let mut replayed = Walk::new(self.import(&walk.first));
        let recurrence = self.replay(&mut replayed, walk, fault);

        // The search for a lasso may stop at an earlier state.
        self.export(&mut replayed);
        let has_same_states = replayed
            .states()
            .zip(walk.states())
            .all(|(one, other)| one == other);
        has_same_states && recurrence.is_err_and(|found| found.is_like(fault))
    }

    fn replay(&mut self, replayed: &mut Walk, walk: &Walk, fault: &Fault) -> Result<(), Fault> {
        let context = &self.system.context;

        // A muted evaluator skips the invariants of a stateful specification when it enters a state.
        let level = self.load(&replayed.first);
        context
            .check_current(self.evaluator(), None, level)
            .map_err(Fault::Check)?;
        context
            .enter(self.evaluator(), &replayed.first)
            .map_err(Fault::Check)?;

        for step in &walk.steps {
            if !self.repeat(replayed, &step.path)? {
                return Ok(());
            }
        }

        match fault {
            Fault::Step(_, path) => self.repeat(replayed, path).map(drop),
            Fault::Liveness(..) => lasso::check(self, replayed),
            Fault::Deadlock | Fault::Check(_) => {
                if fault.is_error() && self.system.has_deterministic_walks() {
                    lasso::check(self, replayed)?;
                }
                let request = Request {
                    is_exhaustive: true,
                    ..Request::default()
                };
                match self.attempt(replayed, request)? {
                    Outcome::Moved => Ok(()),
                    Outcome::Dropped if !context.walks_as_tlc.load(Ordering::Relaxed) => Ok(()),
                    Outcome::Dropped | Outcome::Disabled => self.check_deadlock(replayed),
                }
            }
        }
    }

    /// Decodes `walk`, which has shared ids, for display.
    pub(super) fn describe(&mut self, walk: &Walk) -> Vec<State> {
        let mut states = vec![State::of(&self.worker, None, &walk.first)];
        for (from, step) in walk.states().zip(&walk.steps) {
            let action = Action {
                process: step.path.process() as u32,
                way: 0,
            };
            let name = match self.worker.engine {
                Some(_) => self.worker.describe(from, action),
                None => {
                    let action = self.action_name(from, step);
                    self.worker.describe_action(from, action)
                }
            };
            states.push(State {
                step: Some(self.worker.describe_transition(from, name, &step.state)),
                ..State::of(&self.worker, None, &step.state)
            });
        }
        states
    }

    /// Returns the action of `step` as in `Send(1)`, or only its name if the step cannot be repeated.
    fn action_name(&mut self, from: &[u32], step: &Step) -> String {
        let program = self.system.program();
        let (name, _) = program
            .labels()
            .nth(step.label as usize)
            .expect("a step has a label of its program");

        let evaluator = &mut self.public;
        self.system.context.load(evaluator, from);
        let request = Request {
            keeps_arguments: true,
            ..repetition(&step.path)
        };
        let sampled = program.preserving_registers(|| evaluator.sample(request));

        let leads_there = |at| {
            evaluator
                .changes(at)
                .iter()
                .all(|[component, id]| step.state[*component as usize] == *id)
        };
        match evaluator.sampled().arguments.first() {
            Some(arguments) if sampled.is_ok() && !arguments.is_empty() && leads_there(0) => {
                let texts: Vec<_> = arguments.iter().map(|(text, _)| text.as_str()).collect();
                format!("{name}({})", texts.join(", "))
            }
            _ => name.to_owned(),
        }
    }

    /// Returns the number of steps at each label.
    pub(super) fn into_coverage(self) -> Vec<(String, String, u64)> {
        self.worker.taken()
    }
}
