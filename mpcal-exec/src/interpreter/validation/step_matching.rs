//! Step matching for trace validation: finds the transitions of a critical section that agree with a logged step.
//!
//! Matching has two phases:
//!
//! 1. [`Program::effects`] runs only the mapping macros, along every path through their choices.
//! 2. [`Program::matching_transitions`] runs the critical section. It uses the logged values instead of running the macros, and
//!    applies the effects from the first phase.
//!
//! Accesses through mapping macros must occur in the logged order. For unmapped variables, only the values before and
//! after the step are compared. Generated code may read such a variable once where the model reads it twice, or not at
//! all if the value is unused.

use mpcal_compiler::base::source::Span;
use mpcal_compiler::base::symbol::Symbol;
use mpcal_compiler::ir::resolved::{Argument, Model, VariableId};
use mpcal_values::Value;
use mpcal_values::steps::Access;

use super::accesses::ResolvedAccess;
use super::effects::Effects;
use super::isolation::covers;
use super::mismatch::{Guard, Mismatch};
use crate::interpreter::context::{EvalContext, part};
use crate::interpreter::fault::{Eval, Fault};
use crate::interpreter::program::{Process, Program, Referent, VariableLocation};
use crate::interpreter::section::{PathStop, Transition};

/// A variable, and the indices that select a part of it.
pub(crate) type Location = (VariableId, Vec<Value>);

/// The closeness of a rejected path to the logged step. The fields are compared in order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Closeness {
    /// `true` if only a false guard keeps the path from matching.
    is_complete: bool,
    /// The number of accesses through mapping macros that the path has reproduced.
    matched_count: usize,
    is_enabled: bool,
    /// The number of logged reads of unmapped variables that the path has made, and of writes to such variables.
    plain_count: usize,
    has_ended: bool,
}

/// The progress of the current path.
#[derive(Default)]
struct Path {
    /// The statement of each logged access through a mapping macro that the path has reproduced.
    matched: Vec<Span>,
    /// The unmapped variables that the path has written, with the statements. Only explanations and isolated replays
    /// need them.
    written: Vec<(Location, Span)>,
    /// The values of each [exposed](StepMatcher::is_exposed_to_macro) variable when the path read it, or with `true`,
    /// after the path wrote it.
    observed: Vec<(VariableId, bool, Value)>,
    /// The number of reads of unmapped variables that the log has too.
    read_count: usize,
    /// The first false guard that the path has passed over.
    false_guard: Option<Span>,
    has_ended: bool,
    is_complete: bool,
}

/// A matcher for trace validation. It compares each execution path through a critical section with the reads and writes
/// that the running system logged for one step, and rejects the paths that differ.
pub(crate) struct StepMatcher<'r> {
    /// The logged step's reads and writes of `ref` parameters that have a mapping macro, in the order of the log.
    mapped: Vec<ResolvedAccess<'r>>,
    /// The precomputed value of the accessed global variable after each access in `mapped`. The matcher applies these
    /// values instead of running the mapping macros.
    effects: &'r Effects,
    /// The logged step's reads and writes of `ref` parameters that have no mapping macro, in the order of the log.
    plain: Vec<ResolvedAccess<'r>>,
    /// The variables that the process accesses through `ref` parameters without a mapping macro.
    variables: Vec<VariableId>,
    path: Path,
    /// `true` to find out why no path matches. A path then continues after a false guard, which shows whether that
    /// guard is all that is wrong.
    is_explaining: bool,
    /// The reason for rejecting the path that came closest to the logged step.
    closest: Option<(Closeness, Mismatch)>,
    /// The statements of the accesses in `mapped`, on a path that matches.
    spans: Vec<Span>,
    /// In an [isolated](super::isolation) replay, the unmapped variables whose values are known.
    known: Option<&'r [Location]>,
    /// `true` if a path has failed for lack of a value that is unknown in an isolated replay.
    pub(crate) is_undecided: bool,
    /// `true` for the [step of a simulation](super::history), whose mapping macros never run.
    is_simulated: bool,
}

impl<'r> StepMatcher<'r> {
    pub(crate) fn new(
        program: &'r Program,
        process: &Process,
        accesses: &'r [Access],
        effects: &'r Effects,
    ) -> Self {
        let (mapped, plain) = program
            .resolve_accesses(process, accesses)
            .partition(|used| used.mapping.is_some());
        Self {
            mapped,
            effects,
            plain,
            variables: program.plain_variables(process),
            path: Path::default(),
            is_explaining: false,
            closest: None,
            spans: Vec::new(),
            known: None,
            is_undecided: false,
            is_simulated: false,
        }
    }

    pub(crate) fn explaining(self) -> Self {
        Self {
            is_explaining: true,
            ..self
        }
    }

    pub(crate) fn simulated(self) -> Self {
        Self {
            plain: Vec::new(),
            variables: Vec::new(),
            is_simulated: true,
            ..self
        }
    }

    pub(crate) fn isolated(self, known: &'r [Location]) -> Self {
        Self {
            known: Some(known),
            ..self
        }
    }

    pub(crate) fn is_isolated(&self) -> bool {
        self.known.is_some()
    }

    pub(crate) fn reset(&mut self) {
        self.path = Path::default();
    }

    pub(crate) fn into_mismatch(self) -> Option<Mismatch> {
        self.closest.map(|(_, mismatch)| mismatch)
    }

    /// Returns the statement that performs the access with the index `position`, on a path that matches.
    pub(crate) fn span_of(&self, position: usize) -> Option<Span> {
        self.spans
            .get(
                self.mapped
                    .iter()
                    .position(|used| used.position == position)?,
            )
            .copied()
    }

    /// Returns the accesses through mapping macros that the current path has yet to make. Returns an empty slice while
    /// explaining a mismatch or replaying in isolation, because every path must run then.
    pub(crate) fn required_accesses(&self) -> &[ResolvedAccess<'r>] {
        match self.is_explaining || self.is_isolated() {
            true => &[],
            false => &self.mapped[self.path.matched.len()..],
        }
    }

    pub(crate) fn omits_mapped_value(&self) -> bool {
        self.mapped.iter().any(|used| used.access.value.is_none())
    }

    /// Returns the logged accesses of unmapped variables. A read comes with its value if that is the value from before
    /// the step, and not one that the step has written.
    pub(crate) fn plain_accesses(
        &self,
    ) -> impl Iterator<Item = (&ResolvedAccess<'r>, Option<&'r Value>)> {
        self.plain.iter().enumerate().map(|(n, used)| {
            let writes = |other: &ResolvedAccess<'_>| {
                other.access.is_write && other.overlaps(used.variable, &used.indices)
            };
            (
                used,
                used.access
                    .value
                    .as_ref()
                    // The range includes the access itself, so that a written value is never taken for the old one.
                    .filter(|_| !self.plain[..=n].iter().any(writes)),
            )
        })
    }

    /// Saves `mismatch` as the explanation, if the current path has come closer to the logged step than any other.
    fn explain(&mut self, mismatch: impl FnOnce() -> Mismatch) {
        let Path {
            matched,
            read_count,
            written,
            false_guard,
            has_ended,
            is_complete,
            ..
        } = &self.path;
        let closeness = Closeness {
            is_complete: *is_complete,
            matched_count: matched.len(),
            is_enabled: false_guard.is_none(),
            plain_count: read_count + written.len(),
            has_ended: *has_ended,
        };
        if self.is_explaining
            && self
                .closest
                .as_ref()
                .is_none_or(|(closest, _)| closeness > *closest)
        {
            self.closest = Some((
                closeness,
                false_guard.map_or_else(mismatch, |at| Mismatch::Guard(Guard::Await(at))),
            ));
        }
    }

    /// Rejects the current path because of the statement `at`. `describe` builds the message.
    fn reject(&mut self, at: Option<Span>, describe: impl FnOnce() -> String) -> PathStop {
        self.explain(|| Mismatch::Statement(describe(), at));
        PathStop::Blocked
    }

    /// Records that `guard` has blocked the current path.
    pub(crate) fn block(&mut self, guard: Guard) {
        self.explain(|| Mismatch::Guard(guard));
    }

    /// Records that the current path has failed, possibly because it has used an unknown value.
    pub(crate) fn fail(&mut self, fault: Fault, used_unknown: bool) {
        self.is_undecided |= used_unknown;
        self.explain(|| Mismatch::Statement(fault.message, fault.at));
    }

    /// Returns `true` if the current path should continue although the guard `at` is false.
    pub(crate) fn passes_over(&mut self, at: Span) -> bool {
        self.path.false_guard.get_or_insert(at);
        self.is_explaining
    }

    /// Records that the statement `at` writes `variable[indices]` without a mapping macro. Rejects the current path if the
    /// logged step wrote only other elements.
    pub(crate) fn note_write(
        &mut self,
        model: &Model,
        at: Span,
        variable: VariableId,
        indices: &[Value],
    ) -> Result<(), PathStop> {
        let is_logged =
            |used: &ResolvedAccess<'_>| used.access.is_write && used.overlaps(variable, indices);
        // Only the archetype's `ref` parameters are logged. A procedure may also write a local that was passed to it.
        if self.variables.contains(&variable) && !self.plain.iter().any(is_logged) {
            return Err(self.reject(Some(at), || {
                let subscripts: String = indices.iter().map(|index| format!("[{index}]")).collect();
                format!(
                    "the model writes {}{subscripts}, but no write of it was recorded",
                    model.variable(variable).name
                )
            }));
        }
        if self.is_explaining || self.is_isolated() {
            self.path.written.push(((variable, indices.to_vec()), at));
        }
        Ok(())
    }

    /// Returns `true` if a mapping macro of the logged step may assign `variable`, at any point of the step.
    fn is_exposed_to_macro(&self, model: &Model, variable: VariableId) -> bool {
        self.mapped
            .iter()
            .any(|used| used.variables(model).any(|accessed| accessed == variable))
    }

    /// Returns `true` if the path has read or written the logged value of `used`, whose variable a macro may have changed.
    fn has_observed(&self, model: &Model, used: &ResolvedAccess<'_>, recorded: &Value) -> bool {
        // The effect of a macro is unknown in an isolated replay, if its variable is open or local, and if it uses a
        // variable of such a macro.
        let mut unknown = Vec::new();
        for (other, effect) in self.mapped.iter().zip(&self.effects.0) {
            if effect.is_empty()
                || other
                    .variables(model)
                    .any(|accessed| unknown.contains(&accessed))
            {
                unknown.extend(other.variables(model));
            }
        }
        self.is_isolated()
            || unknown.contains(&used.variable)
            || self
                .path
                .observed
                .iter()
                .any(|(variable, is_write, whole)| {
                    *variable == used.variable
                        && (*is_write || !used.access.is_write)
                        && part(whole, &used.indices) == Ok(recorded)
                })
    }

    /// Makes the final comparison of an execution path with the logged step, once the path has reached its end.
    ///
    /// The path must have performed all logged reads and writes. A variable without a mapping macro may have changed
    /// only as the log records. `globals` and `process` are the state before the path, and `after` is its context.
    fn check_complete(
        &mut self,
        globals: &[Value],
        process: &Process,
        after: &EvalContext<'r>,
    ) -> Result<(), PathStop> {
        self.path.has_ended = true;
        let program = after.program;
        let model = &after.program.model;
        let label = || program.section(process).map(|section| section.span);
        if let Some(missing) = self
            .mapped
            .get(self.path.matched.len())
            .map(|used| used.access)
        {
            return Err(self.reject(label(), || {
                format!("{missing} was recorded, but the model's step ends without it")
            }));
        }
        let before = |variable| program.value_of(globals, process, variable);
        let mut wrong = None;
        for (n, (used, initial_value)) in self.plain_accesses().enumerate() {
            let ResolvedAccess {
                access,
                variable,
                indices,
                ..
            } = used;
            let writes = |other: &ResolvedAccess<'_>| {
                other.access.is_write && other.overlaps(*variable, indices)
            };
            // Only the last of several writes is visible after the step.
            let (recorded, whole) = match (initial_value, &access.value) {
                (Some(read), _) => (read, before(*variable)),
                (_, Some(written))
                    if access.is_write && !self.plain[n + 1..].iter().any(writes) =>
                {
                    (written, after.variable(*variable))
                }
                _ => continue,
            };
            let found = whole.and_then(|whole| part(whole, indices));
            // A macro may assign the variable in mid-step, so the values before and after the step need not be the
            // logged ones. Exempting the variable would accept any value.
            let is_match = match self.is_exposed_to_macro(model, *variable) {
                true => {
                    self.has_observed(model, used, recorded)
                        || !access.is_write && found == Ok(recorded)
                }
                false => found == Ok(recorded),
            };
            if !is_match {
                let write = self
                    .path
                    .written
                    .iter()
                    .rfind(|((variable, path), _)| used.overlaps(*variable, path));
                wrong = Some((
                    *access,
                    found,
                    write.filter(|_| access.is_write).map(|(_, at)| *at),
                ));
                break;
            }
        }
        if let Some((access, found, at)) = wrong {
            return Err(self.reject(at.or_else(label), || wrong_value(access, found)));
        }
        let is_changed = |variable: &&VariableId| {
            !self.writes(**variable)
                && before(**variable) != after.variable(**variable)
                && !self.is_exposed_to_macro(model, **variable)
        };
        if let Some(name) = self
            .variables
            .iter()
            .find(is_changed)
            .map(|variable| model.variable(*variable).name)
        {
            return Err(self.reject(label(), || {
                format!("the model changes {name}, but no write of it was recorded")
            }));
        }
        // An explaining path has run on after its false guard, and must not become a transition.
        if let Some(at) = self.path.false_guard {
            self.path.is_complete = true;
            self.block(Guard::Await(at));
            return Err(PathStop::Blocked);
        }
        self.spans = std::mem::take(&mut self.path.matched);
        Ok(())
    }

    fn writes(&self, variable: VariableId) -> bool {
        self.plain
            .iter()
            .any(|used| used.access.is_write && used.variable == variable)
    }
}

/// Returns the message for a logged `access` of an unmapped variable, which has the value `found` in the model.
fn wrong_value(access: &Access, found: Eval<&Value>) -> String {
    let found = found.map_or_else(|fault| fault.message, Value::to_string);
    let verb = if access.is_write { "written" } else { "read" };
    format!("{access} was recorded, where {found} is {verb} in the model")
}

impl Program {
    /// Returns `true` if `process` looks as if it had just started. `first` is the initial state of the same process.
    ///
    /// The two states must have the same label and the same values of the archetype's local variables. Durable
    /// variables and the archetype's parameters are not compared.
    #[must_use]
    pub fn is_reset(&self, process: &Process, first: &Process) -> bool {
        let locals = &self.model.archetypes
            [self.model.processes[process.declaration].archetype.index()]
        .locals;
        let mut volatile = locals
            .iter()
            .filter(|v| !self.model.variable(**v).is_durable);
        process.pc == first.pc && volatile.all(|v| process.locals.get(v) == first.locals.get(v))
    }

    /// Sets the unmapped `open` variables among `globals` to the values that a logged step of `process` read from them.
    pub fn assume_open_reads(
        &self,
        globals: &mut [Value],
        process: &Process,
        accesses: &[Access],
        open: &[bool],
    ) {
        let none = Effects::default();
        for (used, value) in StepMatcher::new(self, process, accesses, &none).plain_accesses() {
            let (VariableLocation::Global(at), Some(value)) = (self.location(used.variable), value)
            else {
                continue;
            };
            if open[usize::from(at)] {
                let whole = &mut globals[usize::from(at)];
                if let Ok(part) = used
                    .indices
                    .iter()
                    .try_fold(whole, mpcal_values::operators::value_index_mut)
                {
                    part.clone_from(value);
                }
            }
        }
    }

    /// Returns the transitions of `process` that perform the logged reads and writes, `accesses`. `effects` holds the
    /// values of the global variables after the accesses that go through mapping macros.
    #[must_use]
    pub fn matching_transitions(
        &self,
        globals: &[Value],
        process: &Process,
        accesses: &[Access],
        effects: &Effects,
    ) -> Vec<Transition> {
        self.run_with(
            globals,
            process,
            Some(StepMatcher::new(self, process, accesses, effects)),
        )
        .0
        .ways
    }

    /// Returns the current value of the variable, or of the element of it, that `access` reads or writes.
    ///
    /// Returns `None` if the access goes through a mapping macro, or if the value does not exist.
    #[must_use]
    pub fn plain_value(
        &self,
        globals: &[Value],
        process: &Process,
        access: &Access,
    ) -> Option<Value> {
        let used = self
            .resolve_accesses(process, std::slice::from_ref(access))
            .next()
            .filter(|used| used.mapping.is_none())?;
        part(
            self.value_of(globals, process, used.variable).ok()?,
            &used.indices,
        )
        .ok()
        .cloned()
    }

    /// Returns the value of a global variable, or of a variable of the archetype of `process`.
    pub(crate) fn value_of<'v>(
        &self,
        globals: &'v [Value],
        process: &'v Process,
        variable: VariableId,
    ) -> Eval<&'v Value> {
        match self.location(variable) {
            VariableLocation::Global(at) => Ok(&globals[usize::from(at)]),
            _ => process
                .locals
                .get(&variable)
                .ok_or_else(|| "the variable is not in scope".into()),
        }
    }

    /// Returns the names of the archetype's parameters that refer to `target`.
    fn parameter_names(&self, process: &Process, target: &Referent) -> Vec<Symbol> {
        let instance = &self.model.processes[process.declaration];
        let parameters = &self.model.archetypes[instance.archetype.index()].parameters;
        let passed = parameters
            .iter()
            .zip(&instance.arguments)
            .zip(&instance.mappings);
        let refers_to_target =
            |((parameter, argument), mapping): &((&VariableId, &Argument), &Option<_>)| {
                let variable = if let Argument::Ref(global, ..) = argument {
                    global
                } else {
                    parameter
                };
                *variable == target.variable && **mapping == target.mapping
            };
        passed
            .filter(refers_to_target)
            .map(|((parameter, _), _)| self.model.variable(*parameter).name)
            .collect()
    }
}

impl<'r> EvalContext<'r> {
    /// Checks a finished execution path through a critical section against the reads and writes that the running system
    /// logged for the step. Does nothing outside trace validation.
    pub(crate) fn check_logged_step(
        &mut self,
        globals: &[Value],
        process: &Process,
    ) -> Result<(), PathStop> {
        let Some(mut matcher) = self.matcher.take() else {
            return Ok(());
        };
        let result = matcher.check_complete(globals, process, self);
        self.matcher = Some(matcher);
        result
    }

    /// Returns `true` if a logged access to `target` takes the place of its mapping macro. In trace validation, the macro
    /// of a local variable must still run, because [`Program::effects`] checks only those of global variables.
    pub(crate) fn skips_macro(&self, target: &Referent) -> bool {
        let is_simulated = self
            .matcher
            .as_ref()
            .is_some_and(|matcher| matcher.is_simulated);
        is_simulated || self.program.global_index(target.variable).is_some()
    }

    /// Abandons the current execution path during trace validation, because it contradicts the step that the running
    /// system logged. `describe` builds the message that explains the mismatch.
    pub(crate) fn reject_path(&mut self, at: Span, describe: impl FnOnce() -> String) -> PathStop {
        self.matcher.as_mut().map_or(PathStop::Blocked, |matcher| {
            matcher.reject(Some(at), describe)
        })
    }

    /// Checks a write through `parameter` against the logged step. Rejects the current execution path if the logged
    /// step did not write the same variable.
    ///
    /// Does nothing if `parameter` has a mapping macro, or outside trace validation.
    pub(crate) fn check_write(&mut self, at: Span, parameter: VariableId) -> Result<(), PathStop> {
        if self.matcher.is_none() {
            return Ok(());
        }
        let Referent { variable, mapping } = self.target(parameter);
        match &mut self.matcher {
            Some(matcher)
                if mapping.is_none()
                    && matcher.variables.contains(&variable)
                    && !matcher.writes(variable) =>
            {
                let name = self.program.model.variable(variable).name;
                Err(matcher.reject(Some(at), || {
                    format!("the model writes {name}, but no write of it was recorded")
                }))
            }
            _ => Ok(()),
        }
    }

    /// Remembers the value of an unmapped `variable` that the path reads or has written, if a macro may change it too.
    pub(crate) fn observe(&mut self, variable: VariableId, is_write: bool) {
        let is_exposed =
            |matcher: &StepMatcher<'_>| matcher.is_exposed_to_macro(&self.program.model, variable);
        if self.matcher.as_ref().is_some_and(is_exposed) {
            let observed = self
                .variable(variable)
                .ok()
                .map(|whole| (variable, is_write, whole.clone()));
            self.matcher
                .iter_mut()
                .for_each(|matcher| matcher.path.observed.extend(observed.clone()));
        }
    }

    /// Reads an unmapped variable during trace validation, with the two kinds of errors that any read has.
    pub(crate) fn match_plain_read(
        &mut self,
        at: Span,
        variable: VariableId,
        indices: Vec<Value>,
    ) -> Result<Eval<Value>, PathStop> {
        self.observe(variable, false);
        let value = self
            .variable(variable)
            .and_then(|whole| part(whole, &indices))
            .cloned();
        let Some(matcher) = self
            .matcher
            .as_ref()
            .filter(|matcher| matcher.is_explaining || matcher.is_isolated())
        else {
            return Ok(value);
        };
        let location = (variable, indices);
        let mut written = matcher.path.written.iter().map(|(written, _)| written);
        let is_shared = matcher.variables.contains(&variable)
            || matches!(self.program.location(variable), VariableLocation::Global(_));
        let is_written = written.clone().any(|write| covers(write, &location));
        let is_unknown = |known: &[Location]| {
            !is_written && !known.iter().any(|prefix| covers(prefix, &location))
        };
        if is_shared && matcher.known.is_some_and(is_unknown) {
            return Ok(Err(self.unknown(variable)));
        }
        // The end of the path would reveal a wrong value too, but by then its consequences may have been blamed.
        let is_initial = !written.any(|write| write.0 == variable)
            && !matcher.is_exposed_to_macro(&self.program.model, variable);
        let logged = matcher.plain_accesses().find(|(used, logged)| {
            (used.variable, &used.indices) == (variable, &location.1) && logged.is_some()
        });
        let logged = logged.map(|(used, _)| used.access);
        self.matcher
            .iter_mut()
            .for_each(|matcher| matcher.path.read_count += usize::from(logged.is_some()));
        let is_wrong =
            |access: &&Access| is_initial && access.value.as_ref() != value.as_ref().ok();
        match logged.filter(is_wrong).filter(|_| self.mapped.is_none()) {
            Some(access) => Err(self.reject_path(at, || {
                wrong_value(access, value.as_ref().map_err(Clone::clone))
            })),
            None => Ok(value),
        }
    }

    /// During trace validation, performs a read or write from the log instead of running its mapping macro.
    ///
    /// The access must match the next logged access that goes through a mapping macro. If it does, the global variable
    /// gets its precomputed new value, and the logged value is returned. Otherwise the current execution path is
    /// rejected.
    ///
    /// Returns `None` outside trace validation, or if the log omits the value.
    pub(crate) fn match_mapped_access(
        &mut self,
        at: Span,
        target: &Referent,
        indices: &[Value],
        written: Option<&Value>,
    ) -> Result<Option<Value>, PathStop> {
        let Some(matcher) = &self.matcher else {
            return Ok(None);
        };
        let count = matcher.path.matched.len();
        let effects = matcher.effects;
        // The effects were computed from the logged value, so only this comparison ties a write to the model.
        let is_same = |used: &&ResolvedAccess<'_>| {
            used.goes_to(target)
                && used.indices == indices
                && used.access.is_write == written.is_some()
                && (written.is_none() || written == used.access.value.as_ref())
        };
        let Some(access) = matcher
            .mapped
            .get(count)
            .filter(is_same)
            .map(|used| used.access)
        else {
            return Err(self.reject_access(at, target, indices, written));
        };
        self.matcher
            .iter_mut()
            .for_each(|matcher| matcher.path.matched.push(at));
        for (at, value) in effects.0.get(count).into_iter().flatten() {
            self.set_global(*at, value.clone());
        }
        Ok(access.value.clone())
    }

    /// Rejects the current path because the statement `at` makes an access that is not the next one in the log.
    fn reject_access(
        &mut self,
        at: Span,
        target: &Referent,
        indices: &[Value],
        written: Option<&Value>,
    ) -> PathStop {
        let Some(matcher) = self
            .matcher
            .as_ref()
            .filter(|matcher| matcher.is_explaining)
        else {
            return PathStop::Blocked;
        };
        let recorded = matcher
            .mapped
            .get(matcher.path.matched.len())
            .map(|used| used.access);
        let names = self.program.parameter_names(self.process(), target);
        let name = names
            .iter()
            .find(|name| recorded.is_some_and(|access| *access.parameter == ***name))
            .or(names.first());
        let index = if let [one] = indices {
            one.clone()
        } else {
            Value::Seq(indices.iter().cloned().collect())
        };
        let parameter = name.map_or("", |name| name).into();
        let found = Access {
            parameter,
            is_write: written.is_some(),
            index,
            value: written.cloned(),
        };
        self.reject_path(at, || match recorded {
            Some(recorded) => format!("{recorded} was recorded, but the model performs {found}"),
            None => format!("the model continues with {found}, which was not recorded"),
        })
    }
}
