//! Further requests: the steps that processes could take if the counters of `Requests` did not run out.
//!
//! A further request is one of the choices, is accepted, and has an id that no earlier request had. The choices are
//! evaluated with a *fresh number* for the counter, which is above all values that a counter has had. If the counter
//! selects a sample, the checked samples are offered again too, with the fresh number in place of their ids.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::{Arc, OnceLock};

use mpcal_compiler::base::source::Span;
use mpcal_compiler::ir::normal::{MappingBody, Step};
use mpcal_compiler::ir::requests::RequestSets;
use mpcal_compiler::ir::resolved::{Argument, Expr, MappingMacroId, VariableId};
use mpcal_values::Value;
use mpcal_values::operators::{value_at, value_index_mut};

use super::Position;
use super::counter_uses::{CounterUses, Place};
use super::memo::{Computed, StepMemo};
use crate::interpreter::context::{EvalContext, part};
use crate::interpreter::fault::{Eval, Fault};
use crate::interpreter::program::{Program, State, VariableLocation};
use crate::interpreter::section::{PathStop, Transition};
use crate::interpreter::validation::request_ids::{id_key, id_of, with_id};

/// The number of checked samples that are offered again.
const MAX_SAMPLES: i64 = 100;

/// The distance between the fresh number and a fresh `requestId` that is not the counter. A model's own ids are smaller.
const ID_OFFSET: i64 = 1_000_000;

/// The stand-in for the number of checked requests if the model's own initial states cannot be evaluated.
const UNKNOWN_BUDGET: i64 = 1_000;

/// The sources of a program's further requests.
pub(super) struct Supply {
    /// The uses of the counter, for each counter and its `Requests`.
    sources: BTreeMap<(VariableId, MappingMacroId), CounterUses>,
    /// The largest initial value of a counter. Most searches never need it.
    budget: OnceLock<i64>,
    /// The results of [`turns`](Self::turns), by the number of used ids and the limit.
    turns: StepMemo<(i64, usize), Arc<Turns>>,
    own_steps: StepMemo<(), bool>,
}

/// Some successful steps of a process, and its first failure.
pub(super) type Turns = (Vec<Turn>, Option<Fault>);

/// A successful step of a run with further requests.
pub(super) struct Turn {
    pub(super) transition: Transition,
    pub(super) takes_request: bool,
    /// The number of ids that further requests have used, including those of this step.
    pub(super) id_count: i64,
    has_kept_id: bool,
}

/// The further requests that one execution path may read, and those that it has read.
#[derive(Clone)]
pub(crate) struct Offer<'s> {
    supply: &'s Supply,
    id_count: i64,
    takes_request: bool,
    /// `true` to leave each `requestId` as the choices have it.
    keeps_ids: bool,
    /// `true` once a `requestId` of the choices has been replaced.
    has_replaced_id: bool,
    /// The last `requestId` that is neither new nor replaced, and that an earlier request may thus have had.
    kept_id: Option<Value>,
}

/// The results of all paths through one critical section.
#[derive(Default)]
struct Attempt {
    turns: Vec<Turn>,
    fault: Option<Fault>,
    /// `true` if a path has failed after it has read a request whose id was replaced.
    has_failed_id: bool,
    /// The global variables that the paths have accessed.
    touched: Vec<u16>,
}

impl Supply {
    /// Returns `None` if `program` has no `Requests`.
    pub(super) fn new(program: &Program) -> Option<Self> {
        let Program { model, normal, .. } = program;
        let mut sources = BTreeMap::new();

        for process in &model.processes {
            let parameters = &model.archetypes[process.archetype.index()].parameters;
            let bindings = process.arguments.iter().zip(&process.mappings);
            for (parameter, (argument, mapping)) in parameters.iter().zip(bindings) {
                let Some(mapping) = *mapping else {
                    continue;
                };
                let Some(sets) = RequestSets::of(model, normal, mapping) else {
                    continue;
                };

                let counter = match argument {
                    Argument::Ref(global, ..) => *global,
                    Argument::Value(_) => *parameter,
                };
                let read = &normal.mapping_macros[mapping.index()].read;
                let uses = CounterUses::of(model, counter, read, sets.choices);
                sources.insert((counter, mapping), uses);
            }
        }

        (!sources.is_empty()).then(|| Self {
            sources,
            budget: OnceLock::new(),
            turns: StepMemo::default(),
            own_steps: StepMemo::default(),
        })
    }

    /// Returns `state` with a positive value for each used-up counter, as code that reads the counter would see it.
    pub(super) fn replenished(&self, program: &Program, state: &State) -> State {
        let unlimited = self.budget(program).saturating_add(1);
        let mut state = state.clone();
        self.each_counter(program, &mut state, &mut |counter| {
            if *counter == 0 {
                *counter = unlimited;
            }
        });
        state
    }

    /// Returns `true` if the written code of the process with this `index` can take a step without further requests.
    pub(super) fn has_own_step(&self, program: &Program, state: &State, index: usize) -> bool {
        self.own_steps
            .get(state, index, (), || program.has_own_step(state, index))
    }

    /// Returns at most `max_count` successful steps of the process with this `index`, and the first failure.
    pub(super) fn turns(
        &self,
        program: &Program,
        position: &Position,
        index: usize,
        max_count: usize,
    ) -> Arc<Turns> {
        let argument = (position.id_count, max_count);
        self.turns.get(&position.state, index, argument, || {
            self.compute_turns(program, position, index, max_count)
        })
    }

    fn compute_turns(
        &self,
        program: &Program,
        position: &Position,
        index: usize,
        max_count: usize,
    ) -> Computed<Arc<Turns>> {
        let mut offer = Offer {
            supply: self,
            id_count: position.id_count,
            takes_request: false,
            keeps_ids: false,
            has_replaced_id: false,
            kept_id: None,
        };
        let mut attempt = program.attempt(&position.state, index, &offer, max_count);
        let mut touched = std::mem::take(&mut attempt.touched);

        // A model that fails on every new id admits only the ids that it lists.
        if attempt.has_failed_id && !attempt.turns.iter().any(|turn| turn.takes_request) {
            offer.keeps_ids = true;
            attempt = program.attempt(&position.state, index, &offer, max_count);
            touched.append(&mut attempt.touched);
        }
        Computed {
            touched,
            weight: attempt.turns.len(),
            result: Arc::new((attempt.turns, attempt.fault)),
        }
    }

    /// Returns a lower bound on the values of a counter after it has been [replenished](Self::replenished).
    pub(super) fn least_refill(&self, program: &Program) -> i64 {
        let repeats_samples = self.sources.values().any(|uses| uses.selects);
        if repeats_samples || self.has_other_writer(program) {
            return i64::MIN;
        }
        self.budget(program).saturating_add(1)
    }

    /// Returns `true` if anything but a `Requests` may change a counter, and so bring it back to a used number.
    fn has_other_writer(&self, Program { model, normal, .. }: &Program) -> bool {
        let is_counter =
            |variable: &VariableId| self.sources.keys().any(|(counter, _)| counter == variable);

        let mut has_writer = false;
        for process in &model.processes {
            for (argument, mapping) in process.arguments.iter().zip(&process.mappings) {
                if let Argument::Ref(global, ..) = argument {
                    let is_source = mapping
                        .is_some_and(|mapping| self.sources.contains_key(&(*global, mapping)));
                    has_writer |= is_counter(global) && !is_source;
                }
            }
        }

        for step in normal.mapping_macros.iter().flat_map(MappingBody::steps) {
            step.each(&mut |step| {
                if let Step::Write {
                    parameter: target, ..
                }
                | Step::Assign {
                    variable: target, ..
                } = step
                {
                    has_writer |= is_counter(target);
                }
            });
        }
        has_writer
    }

    fn budget(&self, program: &Program) -> i64 {
        *self.budget.get_or_init(|| {
            let Ok(states) = program.initial() else {
                return UNKNOWN_BUDGET;
            };

            let mut budget = 0;
            for mut state in states {
                self.each_counter(program, &mut state, &mut |counter| {
                    budget = budget.max(*counter);
                });
            }
            budget
        })
    }

    fn each_counter(&self, program: &Program, state: &mut State, visit: &mut dyn FnMut(&mut i64)) {
        let counters: BTreeSet<_> = self.sources.keys().map(|(counter, _)| counter).collect();
        for counter in counters {
            match program.location(*counter) {
                VariableLocation::Global(at) => {
                    each_integer(&mut state.globals[usize::from(at)], visit);
                }
                VariableLocation::Local | VariableLocation::Observed(_) => {
                    let processes = state.processes.iter_mut();
                    for value in processes.filter_map(|process| process.locals.get_mut(counter)) {
                        each_integer(value, visit);
                    }
                }
            }
        }
    }
}

impl Offer<'_> {
    /// Records the read of `request`, and replaces its `requestId` if that is an integer other than the `fresh` number.
    fn issue(&mut self, request: &mut Value, uses: &CounterUses, fresh: i64) {
        let is_in_id = |place: &Place| place.first().is_none_or(|key| *key == id_key());
        let is_copied = uses.copies.iter().any(is_in_id);
        let is_computed = is_copied || uses.derived.iter().any(is_in_id);

        let mut needs_number = !uses.is_constant();
        match value_at(request, &id_key()).ok().cloned() {
            Some(Value::Int(id)) if is_copied && id == fresh => {}
            Some(Value::Int(_)) if !self.keeps_ids => {
                *request = with_id(request, fresh.saturating_add(ID_OFFSET));
                self.has_replaced_id = true;
                needs_number = true;
            }
            Some(id) if !is_computed => self.kept_id = Some(id),
            Some(_) | None => {}
        }

        // Without a count, a search can exhaust the states of a model whose requests have no ids.
        self.id_count += i64::from(needs_number);
        self.takes_request = true;
    }
}

/// Calls `visit` for a counter, or for each entry of a function to counters.
fn each_integer(counters: &mut Value, visit: &mut dyn FnMut(&mut i64)) {
    let keys: Vec<_> = if let Value::Seq(entries) = counters {
        (1..).map(Value::Int).take(entries.len()).collect()
    } else if let Value::Function(entries) = counters {
        entries.iter().map(|(key, _)| key.clone()).collect()
    } else {
        Vec::new()
    };

    for key in keys {
        if let Ok(entry) = value_index_mut(counters, &key) {
            each_integer(entry, visit);
        }
    }
    if let Value::Int(counter) = counters {
        visit(counter);
    }
}

impl Program {
    fn has_own_step(&self, state: &State, index: usize) -> Computed<bool> {
        let computed = |result, touched| Computed {
            result,
            touched,
            weight: 0,
        };
        let process = &state.processes[index];
        let Some(section) = self.section(process) else {
            return computed(false, Vec::new());
        };

        let mut run = EvalContext::new(self, state.globals.clone(), process.clone());
        // Collecting the waits turns off the environment steps, which are not the process's own.
        run.blocked_at = Some(Vec::new());

        let mut has_step = false;
        run.each_path(&state.globals, process, |run| {
            has_step = run.block(&section.block).is_ok();
            if has_step {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        });
        computed(has_step, run.touched())
    }

    /// Runs the paths of the process with this `index`, and keeps at most `max_count` that succeed.
    fn attempt(&self, state: &State, index: usize, offer: &Offer<'_>, max_count: usize) -> Attempt {
        let mut attempt = Attempt::default();
        let process = &state.processes[index];
        let Some(section) = self.section(process).filter(|_| !process.has_ended()) else {
            return attempt;
        };

        let mut has_succeeded = BTreeMap::new();
        let mut run = EvalContext::new(self, state.globals.clone(), process.clone());
        run.each_path(&state.globals, process, |run| {
            run.offer = Some(offer.clone());
            let result = run.block(&section.block);
            let used = run.offer.take().expect("a path keeps its offer");
            if let Some(id) = &used.kept_id {
                *has_succeeded.entry(id.clone()).or_insert(false) |= result.is_ok();
            }

            match result {
                Ok(()) => attempt.turns.push(Turn {
                    transition: run.transition(),
                    takes_request: used.takes_request,
                    id_count: used.id_count,
                    has_kept_id: used.kept_id.is_some(),
                }),
                Err(PathStop::Blocked) => {}
                // A failure stops a real node, so it wakes no process.
                Err(PathStop::Failed(fault)) => {
                    attempt.has_failed_id |= used.has_replaced_id;
                    attempt.fault.get_or_insert(fault.or_at(section.span));
                }
            }

            // With kept ids, every path must run, because the test below needs the outcome for each id.
            if attempt.turns.len() >= max_count && has_succeeded.is_empty() {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        });

        // The state does not say which of the kept ids are unused, so a step counts only if it is possible with each.
        // A single id proves nothing, because the check has used it.
        if has_succeeded.len() < 2 || has_succeeded.values().any(|succeeded| !succeeded) {
            attempt.turns.retain(|turn| !turn.has_kept_id);
        }
        attempt.turns.truncate(max_count);
        attempt.touched = run.touched();
        attempt
    }
}

/// One entry of a counter of `Requests`, at a read.
struct Counter<'r> {
    variable: VariableId,
    indices: Vec<Value>,
    uses: &'r CounterUses,
    /// The `read` block of the macro.
    read: &'r [Step],
    span: Span,
}

impl<'r> EvalContext<'r> {
    /// Reads a further request through `parameter`. Returns `None` unless the path has an offer, and the parameter
    /// stands for a `Requests` whose counter is used up.
    pub(crate) fn read_further_request(
        &mut self,
        span: Span,
        parameter: VariableId,
        indices: &'r [Expr],
    ) -> Result<Option<Value>, PathStop> {
        let Some(mut offer) = self.offer.clone() else {
            return Ok(None);
        };
        let target = self.target(parameter);
        let source = target.mapping.and_then(|mapping| {
            let uses = offer.supply.sources.get(&(target.variable, mapping))?;
            Some((uses, &self.program.normal.mapping_macros[mapping.index()]))
        });
        let Some((uses, body)) = source else {
            return Ok(None);
        };

        let budget = offer.supply.budget(self.program);
        let indices = self.indices(indices)?;
        let left = part(self.variable(target.variable)?, &indices)?;
        if matches!(left, Value::Int(left) if (1..=budget).contains(left)) {
            return Ok(None);
        }

        let counter = Counter {
            variable: target.variable,
            indices,
            uses,
            read: &body.read,
            span,
        };
        let request = self.draw_request(&counter, budget, &mut offer);
        self.offer = Some(offer);

        // Positions that differ only in a counter would be explored twice.
        self.set_counter(&counter, budget.saturating_add(1))?;
        request.map(Some)
    }

    /// Runs the `read` block of `counter`, and gives the chosen request a fresh id before the block tests and yields it.
    fn draw_request(
        &mut self,
        counter: &Counter<'r>,
        budget: i64,
        offer: &mut Offer<'r>,
    ) -> Result<Value, PathStop> {
        let uses = counter.uses;
        let mut steps = counter.read.iter().enumerate().rev();
        let choice = steps.find_map(|(at, step)| {
            let Step::Pick { bound, set } = step else {
                return None;
            };
            Some((at, *bound, set))
        });
        let (at, bound, set) = choice.ok_or("`Requests` chooses no request")?;

        // A sample can be repeated only if every id in it can be replaced.
        let is_replaceable = |place: &Place| !offer.keeps_ids && *place == [id_key()];
        let repeats_samples = uses.selects && uses.derived.iter().all(is_replaceable);
        let sample_count = if repeats_samples {
            budget.min(MAX_SAMPLES)
        } else {
            0
        };

        let fresh = budget.saturating_add(1 + offer.id_count);
        let sample = self.choose(sample_count as usize + 1)? as i64;
        let number = if sample == 0 { fresh } else { sample };
        self.set_counter(counter, number)?;

        let (before, after) = (&counter.read[..at], &counter.read[at + 1..]);
        self.mapping(counter.variable, counter.indices.clone(), None, before)?;
        let chosen = match self.pick(set, |_, _| true) {
            // The table of samples ends here, which is no fault of the model.
            Err(PathStop::Failed(_)) if repeats_samples => return Err(PathStop::Blocked),
            chosen => chosen?,
        };
        let chosen = self.session().export(chosen);
        let mut request = chosen.map_err(Fault::of_evaluator)?;

        if number != fresh {
            request = renumbered(request, uses, number, fresh).ok_or(PathStop::Blocked)?;
        }
        offer.issue(&mut request, uses, fresh);

        self.bind_value(bound, Ok(request));
        self.mapping(counter.variable, counter.indices.clone(), None, after)?
            .ok_or("`Requests` yields no request")?
            .map_err(PathStop::from)
    }

    fn set_counter(&mut self, counter: &Counter<'_>, number: i64) -> Eval<()> {
        let number = Value::Int(number);
        self.assign(counter.span, counter.variable, &counter.indices, number)?;

        // The choices would otherwise see the value from before the step.
        self.backdate(counter.variable);
        Ok(())
    }
}

/// Returns the sample `request` with `fresh` in place of each copy of its `number`, or `None` if an id would remain.
fn renumbered(mut request: Value, uses: &CounterUses, number: i64, fresh: i64) -> Option<Value> {
    let has_id = value_at(&request, &id_key()).is_ok();
    if !uses.derived.is_empty() && has_id && id_of(&request).is_none() {
        return None;
    }

    for place in &uses.copies {
        // Another kind of request may lack the part, or have a constant there. A set may hide the number, though.
        let copy = match part(&request, place) {
            Ok(Value::Set(_)) => return None,
            found => found.ok(),
        };
        if copy == Some(&Value::Int(number)) {
            let mut keys = place.iter();
            *keys.try_fold(&mut request, value_index_mut).ok()? = Value::Int(fresh);
        }
    }
    Some(request)
}
