//! The first phase of [step matching](super::step_matching): replays a logged step's accesses on its mapping macros.
//!
//! The effect of a mapping macro on its variable depends only on the values that are read and written through it, not
//! on the process's other state. The macros can therefore run without the critical section.

use std::ops::ControlFlow;

use mpcal_compiler::base::source::Span;
use mpcal_compiler::ir::normal::Step;
use mpcal_compiler::ir::resolved::MappingMacroId;
use mpcal_compiler::ir::standard::{Delivery, Kind};
use mpcal_values::Value;
use mpcal_values::operators::value_at;
use mpcal_values::steps::Access;

use super::accesses::ResolvedAccess;
use super::choices::yields_once;
use super::mismatch::MacroMismatch;
use super::worlds::{is_success, without_call};
use crate::interpreter::context::{EvalContext, part};
use crate::interpreter::program::{Process, Program, VariableLocation};
use crate::interpreter::section::PathStop;

/// The number of candidate outcomes that [`Program::effects`] tracks while it replays a logged step. Each
/// nondeterministic mapping macro can multiply their number, so the list is cut to this length after each access.
pub(crate) const MAX_ALTERNATIVES: usize = 256;

/// The length of the longest lossy batch whose subsequences are few enough to try them all.
const MAX_SEARCHED_BATCH: usize = MAX_ALTERNATIVES.ilog2() as usize;

/// One possible outcome of a logged step for the global variables that it accessed through mapping macros. A step can
/// have several outcomes, because mapping macros can be nondeterministic. [`Program::effects`] computes them.
///
/// There is one entry per access through a mapping macro. An entry lists the global variables that the macro may have
/// changed, each with its index and its value after the access.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects(pub(crate) Vec<Vec<(u16, Value)>>);

impl Effects {
    /// Returns the values that global variables have at the end of the logged step, each with the variable's index.
    /// Only the variables that the step accessed through mapping macros are included.
    pub fn last(&self) -> impl Iterator<Item = (u16, &Value)> {
        let all = || self.0.iter().flatten();
        let is_last = move |(n, (index, _)): &(usize, &(u16, Value))| {
            all().skip(n + 1).all(|(later, _)| later != index)
        };
        all()
            .enumerate()
            .filter(is_last)
            .map(|(_, (index, value))| (*index, value))
    }
}

/// A function that says how unlikely an effect of one access is, where 0 means that it is the expected effect. Its
/// arguments are the index of the access, and the global variables before and after it.
pub type EffectCost<'c> = &'c dyn Fn(usize, &[Value], &[Value]) -> u32;

/// An outcome of the accesses that have been replayed so far.
struct Outcome {
    globals: Vec<Value>,
    effects: Effects,
    cost: u32,
}

/// The rules by which a replay selects outcomes.
pub(crate) struct Selection<'s> {
    /// The number of outcomes to keep after each access.
    pub(crate) width: usize,
    pub(crate) cost: EffectCost<'s>,
    /// The priority among outcomes of equal cost, if there are too many.
    pub(crate) priority: &'s dyn Fn(&Effects) -> i32,
    /// The positions of the accesses that read a call which a crash has ended.
    pub(crate) ended_calls: &'s [usize],
    pub(crate) arrivals: Arrivals<'s>,
}

/// A function from the index of an access that writes a batch to the positions, counted from 1, of its messages that a
/// logged step reads.
pub(crate) type Arrivals<'a> = &'a dyn Fn(usize) -> Vec<i64>;

impl Program {
    /// Replays the reads and writes that `process` logged for one step, and returns the possible outcomes for the
    /// global variables. This is the first phase of validating the step, and it runs only the mapping macros.
    ///
    /// Each nondeterministic choice in a mapping macro can multiply the number of outcomes. If there are too many, only
    /// those with the highest `priority` are kept. The returned flag is `true` if all were kept.
    ///
    /// The slice `open` has one flag per global variable. A flag is `true` if unknown processes may also use the
    /// variable. Every read and write of such a variable is accepted.
    #[must_use]
    pub fn effects(
        &self,
        globals: &[Value],
        process: &Process,
        accesses: &[Access],
        open: &[bool],
        priority: &dyn Fn(&Effects) -> i32,
    ) -> (Vec<Effects>, bool) {
        let selection = Selection {
            width: MAX_ALTERNATIVES,
            cost: &|_, _, _| 0,
            priority,
            ended_calls: &[],
            arrivals: &|_| Vec::new(),
        };
        self.replay_macros(globals, process, accesses, open, &selection, None)
    }

    /// Returns the outcomes of a logged step like [`effects`](Self::effects), in order of their `cost`. If `is_greedy`
    /// is `true`, only the cheapest outcome of each access is followed.
    ///
    /// The accesses at the positions `ended_calls` read calls that a crash has ended.
    /// `arrivals` tells which messages of a lossy batch were not lost.
    #[doc(hidden)]
    #[must_use]
    pub fn effects_after_crash(
        &self,
        globals: &[Value],
        process: &Process,
        accesses: &[Access],
        open: &[bool],
        (cost, is_greedy): (EffectCost<'_>, bool),
        (ended_calls, arrivals): (&[usize], Arrivals<'_>),
    ) -> (Vec<Effects>, bool) {
        let selection = Selection {
            width: if is_greedy { 1 } else { MAX_ALTERNATIVES },
            cost,
            priority: &|_| 0,
            ended_calls,
            arrivals,
        };
        self.replay_macros(globals, process, accesses, open, &selection, None)
    }

    /// Replays the accesses. If one has no outcome, `mismatch` receives the reasons.
    pub(crate) fn replay_macros(
        &self,
        globals: &[Value],
        process: &Process,
        accesses: &[Access],
        open: &[bool],
        selection: &Selection<'_>,
        mut mismatch: Option<&mut MacroMismatch>,
    ) -> (Vec<Effects>, bool) {
        let mut outcomes = vec![Outcome {
            globals: globals.to_vec(),
            effects: Effects::default(),
            cost: 0,
        }];
        let mut is_complete = true;
        let mut context = None;
        let mut resolved: Vec<_> = self.resolve_accesses(process, accesses).collect();
        resolved.truncate(
            resolved
                .iter()
                .rposition(|used| used.mapping.is_some())
                .map_or(0, |last| last + 1),
        );
        for used in &resolved {
            let is_modelled = matches!(self.location(used.variable), VariableLocation::Global(at) if !open[at as usize]);
            if !is_modelled || used.mapping.is_none() && !used.access.is_write {
                outcomes
                    .iter_mut()
                    .for_each(|outcome| outcome.effects.0.extend(used.mapping.map(|_| Vec::new())));
                continue;
            }
            is_complete &= used.mapping.is_none() || used.access.value.is_some();
            let run = context.get_or_insert_with(|| {
                let mut run = EvalContext::for_replay(self, globals, process);
                // Operators in mapping macros see the values from before the step.
                run.step_start_values = (0..).zip(globals.iter().cloned()).collect();
                run
            });
            if let Some(mismatch) = mismatch.as_deref_mut() {
                *mismatch = MacroMismatch::new(used);
            }
            let is_pure = used
                .mapping
                .is_some_and(|id| !used.access.is_write && self.is_pure_read(id));

            // A batch can be lost in exponentially many ways, of which the likeliest loses what no step reads.
            let kind = used.mapping.and_then(|id| self.model.kind_of(id));
            let is_guessed = kind == Some(Kind::Batch(Delivery::Relaxed))
                && matches!(&used.access.value, Some(Value::Seq(batch))
                    if selection.width == 1 || batch.len() > MAX_SEARCHED_BATCH);
            let guess = is_guessed.then(|| {
                let positions = (selection.arrivals)(used.position);
                Value::Set(positions.into_iter().map(Value::Int).collect())
            });
            run.replay_mut().hints = Vec::from_iter(guess);
            is_complete &= !is_guessed;

            let mut next: Vec<Outcome> = Vec::new();
            for before in &outcomes {
                run.plan.clear();
                run.reset(&before.globals, process);
                run.each_path(&before.globals, process, |run| {
                    let effect = if selection.ended_calls.contains(&used.position) {
                        run.fail_call(used)
                    } else {
                        run.effect(used)
                    };

                    // A path that fails cannot be the logged one, so it is dropped.
                    let effect = match effect {
                        Ok(effect) => effect,
                        Err(stop) => {
                            if let Some(mismatch) = mismatch.as_deref_mut() {
                                mismatch.add(stop, run.macro_guard.take(), run.other_result.take());
                            }
                            return ControlFlow::Continue(());
                        }
                    };
                    let has_choice = !is_pure && run.trace.iter().any(|(_, count)| *count > 1);
                    let cost = if has_choice {
                        (selection.cost)(used.position, &before.globals, run.globals())
                    } else {
                        0
                    };
                    let mut effects = before.effects.clone();
                    effects.0.extend(used.mapping.map(|_| effect));
                    if next.last().is_none_or(|last| last.effects != effects) {
                        next.push(Outcome {
                            globals: run.globals().to_vec(),
                            effects,
                            cost: before.cost + cost,
                        });
                    }
                    if !is_pure && (selection.width > 1 || cost > 0) {
                        return ControlFlow::Continue(());
                    }
                    is_complete &=
                        is_pure || run.trace.iter().all(|(chosen, count)| chosen + 1 == *count);
                    ControlFlow::Break(())
                });
            }
            if next.len() > selection.width {
                next.sort_by_cached_key(|outcome| {
                    (
                        outcome.cost,
                        -i64::from((selection.priority)(&outcome.effects)),
                    )
                });
                next.truncate(selection.width);
                is_complete = false;
            }
            outcomes = next;
            if outcomes.is_empty() {
                break;
            }
        }
        outcomes.sort_by_key(|outcome| outcome.cost);
        (
            outcomes
                .into_iter()
                .map(|outcome| outcome.effects)
                .collect(),
            is_complete,
        )
    }

    /// Returns `true` if a read through this mapping macro assigns no variable, so that all its paths have one outcome.
    pub(crate) fn is_pure_read(&self, mapping: MappingMacroId) -> bool {
        let mut is_pure = true;
        for step in &self.normal.mapping_macros[mapping.index()].read {
            step.each(&mut |step| {
                is_pure &= !matches!(
                    step,
                    Step::Assign { .. } | Step::AssignMapped { .. } | Step::Write { .. }
                );
            });
        }
        is_pure
    }
}

impl<'r> EvalContext<'r> {
    /// Replays the read of a call that a crash has ended. It yields `"failed"`, whatever the budget.
    fn fail_call(&mut self, used: &ResolvedAccess<'r>) -> Result<Vec<(u16, Value)>, PathStop> {
        let failure = Value::record([("status", Value::Str("failed".into()))]);
        let location = self.program.location(used.variable);
        let (VariableLocation::Global(at), true) = (location, used.access.value == Some(failure))
        else {
            return Err(PathStop::Blocked);
        };

        self.end_call(used)?;
        Ok(vec![(at, self.variable(used.variable)?.clone())])
    }

    /// Removes the process's call from the variable of `used`.
    fn end_call(&mut self, used: &ResolvedAccess<'r>) -> Result<(), PathStop> {
        let calls = without_call(
            self.variable(used.variable)?,
            &used.indices,
            &self.process().id,
        );
        Ok(self.assign(Span::default(), used.variable, &used.indices, calls)?)
    }

    /// Replays one logged read or write on the global variable that it accessed. If a read through a mapping macro
    /// yields a value other than the logged one, the current execution path is blocked.
    ///
    /// If the access goes through a mapping macro, returns the index and new value of the variable and of each one that
    /// the macro receives by `ref`.
    fn effect(&mut self, used: &ResolvedAccess<'r>) -> Result<Vec<(u16, Value)>, PathStop> {
        let ResolvedAccess {
            access,
            variable,
            indices,
            mapping,
            ..
        } = used;
        let Some(mapping) = mapping else {
            if let Some(value) = &access.value {
                self.assign(Span::default(), *variable, indices, value.clone())?;
            }
            return Ok(Vec::new());
        };
        let recorded = access
            .value
            .clone()
            .ok_or("the step log omits this value because it is too long")?;
        let body = &self.program.normal.mapping_macros[mapping.index()];
        if let Some(set) = self.program.set_variables(*variable, *mapping) {
            if access.is_write {
                self.replay_send(set, &recorded)?;
            } else {
                self.replay_arrivals(set, &recorded)?;
            }
        } else if access.is_write {
            if let Some(stored) =
                self.mapping(*variable, indices.clone(), Some(recorded), &body.write)?
            {
                self.assign(Span::default(), *variable, indices, stored?)?;
            }
        } else if self.program.model.world_of(*mapping).is_some()
            && is_success(&recorded)
            && value_at(
                part(self.variable(*variable)?, indices)?,
                &self.process().id,
            )
            .is_ok()
        {
            // Calls that no log shows may have changed the world, so the pending call may have any result.
            self.end_call(used)?;
        } else if !self.program.is_clock_reading(*mapping, &recorded) {
            self.replay_mut().numbering = self.program.numbering(*variable, Some(*mapping));
            let replay = self.replay_mut();
            (replay.read, replay.yields_once) = (Some(recorded.clone()), yields_once(&body.read));
            let read = self.mapping(*variable, indices.clone(), None, &body.read);
            self.replay_mut().read = None;
            let result = read?.transpose()?;
            if result.as_ref() != Some(&recorded) {
                self.other_result = result;
                return Err(PathStop::Blocked);
            }
        }
        let model = &self.program.model;
        let mut changed = Vec::new();
        let refs = model.mapping_macros[mapping.index()]
            .refs
            .iter()
            .filter(|global| !model.is_budget(**global));
        for global in refs.chain([variable]) {
            if let VariableLocation::Global(at) = self.program.location(*global) {
                changed.push((at, self.variable(*global)?.clone()));
            }
        }
        Ok(changed)
    }
}
