//! Step matching for trace validation: finds the transitions of a critical section that agree with a logged step.
//!
//! The effect of a mapping macro on its variable depends only on the values that are read and written through it, not
//! on the process's other state. Matching therefore has two phases:
//!
//! 1. [`Program::effects`] runs only the mapping macros, along every path through their choices.
//! 2. [`Program::run_recorded`] runs the critical section. It uses the logged values instead of running the macros, and
//!    applies the effects from the first phase.
//!
//! Accesses through mapping macros must occur in the logged order. For unmapped variables, only the values before and
//! after the step are compared. Generated code may read such a variable once where the model reads it twice, or not at
//! all if the value is unused.

use std::cmp::Reverse;
use std::ops::ControlFlow;
use std::sync::Arc;

use mpcal_values::steps::Access;
use mpcal_values::Value;

use super::context::{part, EvalContext};
use super::program::{Process, Program, Referent, VariableLocation};
use super::section::{PathStop, Successors};
use crate::base::source::Span;
use crate::ir::normal::Step;
use crate::ir::resolved::{Argument, BoundId, Expr, ExprKind, MappingMacroId, Variable, VariableId, VariableKind};

/// The maximum number of candidate outcomes that [`Program::effects`] tracks while it replays a logged step. Each
/// nondeterministic mapping macro can multiply their number, so the list is cut to this length after each access.
const MAX_ALTERNATIVES: usize = 256;

/// One possible outcome of a logged step for the global variables that it accessed through mapping macros. A step can
/// have several outcomes, because mapping macros can be nondeterministic. [`Program::effects`] computes them.
///
/// There is one entry per access through a mapping macro. An entry lists the global variables that the macro may have
/// changed, each with its index and its value after the access.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects(Vec<Vec<(u16, Value)>>);

impl Effects {
    /// Returns the values that global variables have at the end of the logged step, each with the variable's index.
    /// Only the variables that the step accessed through mapping macros are included.
    pub fn last(&self) -> impl Iterator<Item = (u16, &Value)> {
        let all = || self.0.iter().flatten();
        let is_last =
            move |(n, (index, _)): &(usize, &(u16, Value))| all().skip(n + 1).all(|(later, _)| later != index);
        all().enumerate().filter(is_last).map(|(_, (index, value))| (*index, value))
    }
}

/// A read or write of a `ref` parameter that the running system logged. It is stored with the model variable that the
/// parameter refers to, and with the parameter's mapping macro, if any.
struct ResolvedAccess<'r> {
    access: &'r Access,
    variable: VariableId,
    indices: Vec<Value>,
    mapping: Option<MappingMacroId>,
}

/// A matcher for trace validation. It compares each execution path through a critical section with the reads and writes
/// that the running system logged for one step, and rejects the paths that differ.
pub(super) struct StepMatcher<'r> {
    /// The logged step's reads and writes of `ref` parameters that have a mapping macro, in the order of the log.
    mapped: Vec<&'r Access>,
    /// The precomputed value of the accessed global variable after each access in `mapped`. The matcher applies these
    /// values instead of running the mapping macros.
    effects: &'r Effects,
    /// The logged step's reads and writes of `ref` parameters that have no mapping macro, in the order of the log.
    plain: Vec<ResolvedAccess<'r>>,
    /// The variables that the process accesses through `ref` parameters without a mapping macro.
    variables: Vec<VariableId>,
    /// The number of logged reads and writes in the field `mapped` that the current execution path has reproduced so
    /// far.
    matched_count: usize,
    /// `true` if the current path has reached the end of the critical section.
    has_ended: bool,
    /// The best explanation so far of why no execution path matches the logged step. It comes from the rejected path
    /// that got furthest. The pair records that path's progress (`matched_count` and `has_ended`), and the string is
    /// the message.
    best_mismatch: Option<((usize, bool), String)>,
}

impl<'r> StepMatcher<'r> {
    fn new(program: &'r Program, process: &Process, accesses: &'r [Access], effects: &'r Effects) -> Self {
        let (mapped, plain) =
            program.resolve_accesses(process, accesses).partition::<Vec<_>, _>(|used| used.mapping.is_some());
        let mapped = mapped.into_iter().map(|used| used.access).collect();
        Self {
            mapped,
            effects,
            plain,
            variables: program.plain_variables(process),
            matched_count: 0,
            has_ended: false,
            best_mismatch: None,
        }
    }

    pub(super) fn reset(&mut self) {
        (self.matched_count, self.has_ended) = (0, false);
    }

    /// Rejects the current execution path. If this path matched more of the logged step than any earlier path, saves
    /// the message from `describe` as the best explanation of the mismatch.
    pub(super) fn reject(&mut self, describe: impl FnOnce() -> String) -> PathStop {
        let progress = (self.matched_count, self.has_ended);
        if self.best_mismatch.as_ref().is_none_or(|(furthest, _)| progress > *furthest) {
            self.best_mismatch = Some((progress, describe()));
        }
        PathStop::Blocked
    }

    /// Compares `found`, an access that the model performs through a mapping macro, with the next such access in the
    /// log. If they match, consumes and returns the logged access.
    ///
    /// If `found` is a read, it has no value yet, so values are compared only for writes.
    fn next(&mut self, found: &Access) -> Result<&'r Access, PathStop> {
        let Some(recorded) = self.mapped.get(self.matched_count).copied() else {
            return Err(self.reject(|| format!("the model continues with {found}, which was not recorded")));
        };
        let is_same = (&recorded.parameter, recorded.is_write, &recorded.index)
            == (&found.parameter, found.is_write, &found.index)
            && (!found.is_write || found.value == recorded.value);
        if !is_same {
            return Err(self.reject(|| format!("{recorded} was recorded, but the model performs {found}")));
        }
        self.matched_count += 1;
        Ok(recorded)
    }

    /// Makes the final comparison of an execution path with the logged step, once the path has reached its end.
    ///
    /// The path must have performed all logged reads and writes. A variable without a mapping macro may have changed
    /// only as the log records. `before` and `after` hold the states at the start and at the end of the path.
    fn check_complete(&mut self, before: &EvalContext<'r>, after: &EvalContext<'r>) -> Result<(), PathStop> {
        self.has_ended = true;
        if let Some(missing) = self.mapped.get(self.matched_count).copied() {
            return Err(self.reject(|| format!("{missing} was recorded, but the model's step ends without it")));
        }
        for (n, &ResolvedAccess { access, variable, ref indices, .. }) in self.plain.iter().enumerate() {
            let Some(recorded) = &access.value else { continue };
            if before.program.model.is_assigned_by_macro(variable) && !self.mapped.is_empty() {
                // A macro may have changed the variable at any point of the step.
                continue;
            }
            // Two accesses overlap if the indices of one are a prefix of the other's.
            let overlaps = |other: &ResolvedAccess<'_>| {
                other.variable == variable && other.indices.iter().zip(indices).all(|(other, own)| other == own)
            };
            let (verb, run) = match access.is_write {
                // A read after a write returns the written value, not the value from before the step.
                false if self.plain[..n].iter().any(|other| other.access.is_write && overlaps(other)) => continue,
                false => ("read", before),
                // Only the last of several writes is visible after the step.
                true if self.plain[n + 1..].iter().any(|other| other.access.is_write && overlaps(other)) => continue,
                true => ("written", after),
            };
            let found = run.variable(variable).and_then(|whole| part(whole, indices));
            if found != Ok(recorded) {
                let found = found.map_or_else(|fault| fault.message, |value| value.to_string());
                return Err(self.reject(|| format!("{access} was recorded, where {found} is {verb} in the model")));
            }
        }
        for variable in self.variables.clone() {
            let is_shared = before.program.model.is_assigned_by_macro(variable);
            if !is_shared && !self.writes(variable) && before.variable(variable) != after.variable(variable) {
                let name = before.program.model.variable(variable).name;
                return Err(self.reject(|| format!("the model changes {name}, but no write of it was recorded")));
            }
        }
        Ok(())
    }

    fn writes(&self, variable: VariableId) -> bool {
        self.plain.iter().any(|used| used.access.is_write && used.variable == variable)
    }
}

/// Returns the subscripts of a logged access, such as `i` and `j` of `p[i][j]`. The log stores a single subscript as
/// itself, and several subscripts as one sequence.
fn indices(access: &Access, parameter: &Variable) -> Vec<Value> {
    match (parameter.kind, &access.index) {
        (VariableKind::Ref(1), one) => vec![one.clone()],
        (VariableKind::Ref(2..), Value::Seq(several)) => several.iter().cloned().collect(),
        _ => Vec::new(),
    }
}

/// Returns the bound name that a mapping macro always yields, such as `x` in `with (x \in S) { yield x }`. Returns
/// `None` unless all `yield` statements in `body` yield the same bound name.
///
/// Trace validation uses this to set `x` to the logged value, instead of trying every element of `S`.
fn yielded_name(body: &[Step]) -> Option<BoundId> {
    fn each_yield<'s>(body: &'s [Step], found: &mut Vec<&'s Expr>) {
        for step in body {
            match step {
                Step::Yield(e) => found.push(e),
                Step::If(_, a, b) => [a, b].into_iter().for_each(|arm| each_yield(arm, found)),
                Step::Either(arms) => arms.iter().for_each(|arm| each_yield(arm, found)),
                _ => {}
            }
        }
    }
    let mut found = Vec::new();
    each_yield(body, &mut found);
    let name = |e: &Expr| if let ExprKind::Bound(bound) = e.kind { Some(bound) } else { None };
    let first = name(found.first()?)?;
    found.iter().all(|e| name(e) == Some(first)).then_some(first)
}

impl Program {
    /// Finds the variable and mapping macro behind each logged read or write of `process`. The log names only the
    /// archetype parameter that was accessed. An access is skipped if the archetype has no parameter of that name.
    fn resolve_accesses<'r>(
        &'r self,
        process: &Process,
        accesses: &'r [Access],
    ) -> impl Iterator<Item = ResolvedAccess<'r>> {
        let instance = &self.model.processes[process.declaration];
        let parameters = &self.model.archetypes[instance.archetype.index()].parameters;
        accesses.iter().filter_map(move |access| {
            let named = |p: &VariableId| *self.model.variable(*p).name == *access.parameter;
            let at = parameters.iter().position(named)?;
            let variable = match &instance.arguments[at] {
                Argument::Ref(passed, ..) => *passed,
                Argument::Value(_) => parameters[at],
            };
            let indices = indices(access, self.model.variable(parameters[at]));
            Some(ResolvedAccess { access, variable, indices, mapping: instance.mappings[at] })
        })
    }

    /// Returns `true` if a logged read or write fits the archetype of `process`. The archetype must have a parameter
    /// with the logged name, and that parameter must take the logged number of indices.
    #[must_use]
    pub fn has_access(&self, process: &Process, access: &Access) -> bool {
        let archetype = &self.model.archetypes[self.model.processes[process.declaration].archetype.index()];
        let named = archetype.parameters.iter().find(|p| *self.model.variable(**p).name == *access.parameter);
        let index_count = match &access.index {
            Value::Seq(several) => several.len(),
            _ => 1,
        };
        named.is_some_and(|parameter| match self.model.variable(*parameter).kind {
            // A single index may be a sequence.
            VariableKind::Ref(1) => true,
            VariableKind::Ref(count) => count == index_count,
            _ => index_count == 0,
        })
    }

    /// Returns the global variable that `access` reads or writes through a mapping macro.
    ///
    /// The result holds the variable's index among the global variables, and the subscripts of the access, such as `i`
    /// in `p[i]`. Returns `None` if the access has no mapping macro, or if its variable is not global.
    #[must_use]
    pub fn mapped(&self, process: &Process, access: &Access) -> Option<(u16, Vec<Value>)> {
        let used = self
            .resolve_accesses(process, std::slice::from_ref(access))
            .next()
            .filter(|used| used.mapping.is_some())?;
        let VariableLocation::Global(at) = self.location(used.variable) else { return None };
        Some((at, used.indices))
    }

    /// Returns the variables that a process accesses through `ref` parameters without a mapping macro.
    fn plain_variables(&self, process: &Process) -> Vec<VariableId> {
        let instance = &self.model.processes[process.declaration];
        let parameters = &self.model.archetypes[instance.archetype.index()].parameters;
        let is_ref = |p: &VariableId| matches!(self.model.variable(*p).kind, VariableKind::Ref(_));
        let all = parameters.iter().zip(&instance.arguments).zip(&instance.mappings);
        let plain = all.filter(|((parameter, _), mapping)| mapping.is_none() && is_ref(parameter));
        let variable = |((parameter, argument), _): ((&VariableId, &Argument), _)| match argument {
            Argument::Ref(passed, ..) => *passed,
            Argument::Value(_) => *parameter,
        };
        plain.map(variable).collect()
    }

    /// Returns `true` if `process` looks as if it had just started. `first` is the initial state of the same process.
    ///
    /// The two states must have the same label and the same values of the archetype's local variables. Durable
    /// variables and the archetype's parameters are not compared.
    #[must_use]
    pub fn is_reset(&self, process: &Process, first: &Process) -> bool {
        let locals = &self.model.archetypes[self.model.processes[process.declaration].archetype.index()].locals;
        let mut volatile = locals.iter().filter(|v| !self.model.variable(**v).is_durable);
        process.pc == first.pc && volatile.all(|v| process.locals.get(v) == first.locals.get(v))
    }

    /// Returns the indices of the global variables that a process accesses through `ref` parameters without a mapping
    /// macro.
    #[must_use]
    pub fn plain_globals(&self, process: &Process) -> Vec<u16> {
        let all = self.plain_variables(process).into_iter();
        let place = |variable| if let VariableLocation::Global(at) = self.location(variable) { Some(at) } else { None };
        all.filter_map(place).collect()
    }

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
        let is_open = |used: &ResolvedAccess<'_>| matches!(self.location(used.variable), VariableLocation::Global(at) if open[at as usize]);
        let (mut alternatives, mut is_complete) = (vec![(globals.to_vec(), Effects::default())], true);
        let mut run = EvalContext::new(self, globals.to_vec(), process.clone());
        run.keeps_budgets = true;
        // Operators in mapping macros see the values from before the step.
        run.step_start_values = (0..).zip(globals.iter().cloned()).collect();
        for used in self.resolve_accesses(process, accesses).filter(|used| !is_open(used) || used.mapping.is_some()) {
            let mut next = Vec::new();
            for (globals, effects) in alternatives {
                run.plan.clear();
                run.reset(&globals, process);
                run.each_path(&globals, process, |run| {
                    // A path that fails cannot be the logged one, so it is dropped.
                    if let Ok(effect) = if is_open(&used) { Ok(Vec::new()) } else { run.effect(&used) } {
                        let mut effects = effects.clone();
                        effects.0.extend(used.mapping.map(|_| effect));
                        next.push((run.globals().to_vec(), effects));
                    }
                    ControlFlow::Continue(())
                });
            }
            if next.len() > MAX_ALTERNATIVES {
                next.sort_by_cached_key(|(_, effects)| Reverse(priority(effects)));
                next.truncate(MAX_ALTERNATIVES);
                is_complete = false;
            }
            alternatives = next;
        }
        (alternatives.into_iter().map(|(_, effects)| effects).collect(), is_complete)
    }

    /// Replays one logged step of a process, for trace validation. Returns the successors in which the model performs
    /// the logged reads and writes, `accesses`. `effects` holds the values of the global variables after the accesses
    /// that go through mapping macros.
    ///
    /// The second result is a message that explains why no successor matches. It describes the rejected execution path
    /// that came closest to the log, by the number of matched accesses.
    #[must_use]
    pub fn run_recorded(
        &self,
        globals: &[Value],
        process: &Process,
        accesses: &[Access],
        effects: &Effects,
    ) -> (Successors, Option<String>) {
        let matcher = StepMatcher::new(self, process, accesses, effects);
        let (successors, matcher) = self.run_with(globals, process, Some(matcher));
        (successors, matcher.and_then(|matcher| matcher.best_mismatch).map(|(_, mismatch)| mismatch))
    }

    /// Returns the current value of the variable, or of the element of it, that `access` reads or writes.
    ///
    /// Returns `None` if the access goes through a mapping macro, or if the value does not exist.
    #[must_use]
    pub fn plain_value(&self, globals: &[Value], process: &Process, access: &Access) -> Option<Value> {
        let used = self
            .resolve_accesses(process, std::slice::from_ref(access))
            .next()
            .filter(|used| used.mapping.is_none())?;
        let run = EvalContext::new(self, globals.to_vec(), process.clone());
        part(run.variable(used.variable).ok()?, &used.indices).ok().cloned()
    }

    /// Returns the names of the archetype's parameters that refer to `target`.
    fn parameter_names(&self, process: &Process, target: &Referent) -> Vec<Arc<str>> {
        let instance = &self.model.processes[process.declaration];
        let parameters = &self.model.archetypes[instance.archetype.index()].parameters;
        let passed = parameters.iter().zip(&instance.arguments).zip(&instance.mappings);
        let refers_to_target = |((parameter, argument), mapping): &((&VariableId, &Argument), &Option<_>)| {
            let variable = if let Argument::Ref(global, ..) = argument { global } else { parameter };
            *variable == target.variable && **mapping == target.mapping
        };
        passed
            .filter(refers_to_target)
            .map(|((parameter, _), _)| (*self.model.variable(*parameter).name).into())
            .collect()
    }
}

impl<'r> EvalContext<'r> {
    /// Replays one logged read or write on the global variable that it accessed. If a read through a mapping macro
    /// yields a value other than the logged one, the current execution path is blocked.
    ///
    /// If the access goes through a mapping macro, returns the index and new value of the variable and of each one that
    /// the macro receives by `ref`.
    fn effect(&mut self, used: &ResolvedAccess<'r>) -> Result<Vec<(u16, Value)>, PathStop> {
        let VariableLocation::Global(_) = self.program.location(used.variable) else { return Ok(Vec::new()) };
        let ResolvedAccess { access, variable, indices, mapping } = used;
        let Some(mapping) = mapping else {
            if let (true, Some(value)) = (access.is_write, &access.value) {
                self.assign(Span::default(), *variable, indices, value.clone())?;
            }
            return Ok(Vec::new());
        };
        let recorded = access.value.clone().ok_or("the step log omits this value because it is too long")?;
        let body = &self.program.normal.mapping_macros[mapping.index()];
        if access.is_write {
            if let Some(stored) = self.mapping(*variable, indices.clone(), Some(recorded), &body.write)? {
                self.assign(Span::default(), *variable, indices, stored?)?;
            }
        } else {
            // The macro must choose the logged value, so the other elements of its set need not be tried.
            self.forced_choice = yielded_name(&body.read).map(|bound| (bound, recorded.clone()));
            self.recorded_read = Some(recorded.clone());
            let read = self.mapping(*variable, indices.clone(), None, &body.read);
            (self.forced_choice, self.recorded_read) = (None, None);
            if read? != Some(Ok(recorded)) {
                return Err(PathStop::Blocked);
            }
        }
        let (model, mut changed) = (&self.program.model, Vec::new());
        let refs = model.mapping_macros[mapping.index()].refs.iter().filter(|global| !model.is_budget(**global));
        for global in refs.chain([variable]) {
            if let VariableLocation::Global(at) = self.program.location(*global) {
                changed.push((at, self.variable(*global)?.clone()));
            }
        }
        Ok(changed)
    }

    /// Checks a finished execution path through a critical section against the reads and writes that the running system
    /// logged for the step. Does nothing outside trace validation.
    pub(super) fn check_logged_step(&mut self, globals: &[Value], process: &Process) -> Result<(), PathStop> {
        let Some(mut matcher) = self.matcher.take() else { return Ok(()) };
        let before = EvalContext::new(self.program, globals.to_vec(), process.clone());
        let result = matcher.check_complete(&before, self);
        self.matcher = Some(matcher);
        result
    }

    /// Returns `true` if `target`, the variable behind a `ref` parameter, is a global variable. Trace validation needs
    /// the distinction, because [`Program::effects`] precomputes the results of mapping macros only for global
    /// variables.
    pub(super) fn is_global(&self, target: &Referent) -> bool {
        matches!(self.program.location(target.variable), VariableLocation::Global(_))
    }

    /// Abandons the current execution path during trace validation, because it contradicts the step that the running
    /// system logged. `describe` builds the message that explains the mismatch.
    pub(super) fn reject_path(&mut self, describe: impl FnOnce() -> String) -> PathStop {
        self.matcher.as_mut().map_or(PathStop::Blocked, |matcher| matcher.reject(describe))
    }

    /// Checks a write through `parameter` against the logged step. Rejects the current execution path if the logged
    /// step did not write the same variable.
    ///
    /// Does nothing if `parameter` has a mapping macro, or outside trace validation.
    pub(super) fn check_write(&mut self, parameter: VariableId) -> Result<(), PathStop> {
        if self.matcher.is_none() {
            return Ok(());
        }
        let Referent { variable, mapping } = self.target(parameter);
        match &mut self.matcher {
            Some(matcher)
                if mapping.is_none() && matcher.variables.contains(&variable) && !matcher.writes(variable) =>
            {
                let name = self.program.model.variable(variable).name;
                Err(matcher.reject(|| format!("the model writes {name}, but no write of it was recorded")))
            }
            _ => Ok(()),
        }
    }

    /// During trace validation, performs a read or write from the log instead of running its mapping macro.
    ///
    /// The access must match the next logged access that goes through a mapping macro. If it does, the global variable
    /// gets its precomputed new value, and the logged value is returned. Otherwise the current execution path is
    /// rejected.
    ///
    /// Returns `None` outside trace validation, or if the log omits the value.
    pub(super) fn match_mapped_access(
        &mut self,
        target: &Referent,
        indices: &[Value],
        written: Option<&Value>,
    ) -> Result<Option<Value>, PathStop> {
        if self.matcher.is_none() {
            return Ok(None);
        }
        let index = match indices {
            [one] => one.clone(),
            several => Value::Seq(several.iter().cloned().collect()),
        };
        let names = self.program.parameter_names(self.process(), target);
        let Some(matcher) = &mut self.matcher else { return Ok(None) };
        let next = matcher.mapped.get(matcher.matched_count).map(|access| &access.parameter);
        let parameter = names.iter().find(|name| Some(*name) == next).or(names.first());
        let parameter = parameter.cloned().unwrap_or_else(|| "".into());
        let found = Access { parameter, is_write: written.is_some(), index, value: written.cloned() };
        let access = matcher.next(&found)?;
        let effects = matcher.effects;
        for (at, value) in effects.0.get(matcher.matched_count - 1).into_iter().flatten() {
            self.set_global(*at, value.clone());
        }
        Ok(access.value.clone())
    }
}
