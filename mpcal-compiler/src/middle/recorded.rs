//! Trace validation with TLC: instruments a model so that it can take only the steps that a running system recorded.
//!
//! In: a model in normal form. Out: the same model with guards added to each critical section of each archetype:
//!
//! * The section is enabled only if the next recorded step of its process has the section's label.
//! * Its writes, and its reads through mapping macros, must match that step's accesses in order.
//! * It can finish only when all accesses of that step have been matched.
//!
//! The instrumented model is translated to PlusCal as usual. [`DEFINITIONS`] defines the operators that the guards
//! call. TLC then searches for a behaviour that takes all recorded steps.

mod request_ids;

use std::collections::HashSet;

use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::history::HistorySlice;
use crate::ir::normal::{Block, End, Normal, Step};
use crate::ir::resolved::{
    ArchetypeId, Definition, Expr, ExprKind, MappingMacroId, Model, OperatorId, VariableId,
};
use crate::ir::trees::Trees;

/// The TLA+ helper operators for trace validation, which checks a running system's recorded steps against the model.
/// The guards that the compiler adds to the model call these operators.
///
/// The operators read the trace from `Recorded`, which must be defined separately. It maps each process to its sequence
/// of recorded steps. Each step has the form `[label |-> …, accesses |-> <<[parameter |-> …, write |-> …, index |-> …,
/// value |-> …], …>>]`. The read of a record with an integer `requestId` also has the field `numbered`.
///
/// A process may take any step once it has taken all its recorded steps, or if it recorded none.
pub const DEFINITIONS: &str = "\
RecordedStart == [process \\in DOMAIN Recorded |-> 0]
RecordedNothing == [free |-> TRUE, accesses |-> <<>>]
RecordedIsFree(taken, process) == process \\notin DOMAIN Recorded \\/ taken[process] = Len(Recorded[process])
RecordedIs(taken, process, label) ==
  RecordedIsFree(taken, process) \\/ Recorded[process][taken[process] + 1].label = label
RecordedAccesses(taken, process) ==
  IF RecordedIsFree(taken, process) THEN RecordedNothing
  ELSE [free |-> FALSE, accesses |-> Recorded[process][taken[process] + 1].accesses]
RecordedHas(rest, parameter, write, index, value) ==
  rest.free \\/ /\\ rest.accesses # <<>>
               /\\ Head(rest.accesses).parameter = parameter
               /\\ Head(rest.accesses).write = write
               /\\ Head(rest.accesses).index = index
               /\\ Head(rest.accesses).value = value
RecordedIds(recordedAll, recordedRead) ==
  {recordedAll[recordedAt].value.requestId : recordedAt \\in {recordedAt \\in DOMAIN recordedAll :
     /\\ recordedAll[recordedAt].parameter = recordedRead.parameter
     /\\ recordedAll[recordedAt].index = recordedRead.index
     /\\ \"numbered\" \\in DOMAIN recordedAll[recordedAt]}}
RecordedRequests(taken, process, rest, recordedCounts, recordedSet) ==
  IF rest.accesses = <<>> \\/ \"numbered\" \\notin DOMAIN Head(rest.accesses) THEN recordedSet
  ELSE LET recordedId == Head(rest.accesses).value.requestId IN
       IF recordedCounts /\\ \\E recordedStep \\in 1..taken[process] :
            recordedId \\in RecordedIds(Recorded[process][recordedStep].accesses, Head(rest.accesses))
       THEN {}
       ELSE {IF \"requestId\" \\in DOMAIN recordedChoice /\\ (recordedCounts \\/ recordedChoice.requestId = 0)
             THEN [recordedChoice EXCEPT !.requestId = recordedId] ELSE recordedChoice
             : recordedChoice \\in recordedSet}
RecordedInstant(rest, value) == IF rest.accesses = <<>> THEN value ELSE Head(rest.accesses).value
RecordedRest(rest) == IF rest.free THEN rest ELSE [rest EXCEPT !.accesses = Tail(@)]
RecordedTaken(taken, process) ==
  IF RecordedIsFree(taken, process) THEN taken ELSE [taken EXCEPT ![process] = @ + 1]
";

/// The TLA+ definition of the invariant `Unexplained`, with which TLC checks that the model allows a recorded trace.
///
/// The invariant holds as long as the model has not reproduced every step of the trace. A violation therefore means
/// success: TLC has found a behaviour of the model that takes all recorded steps.
pub const UNEXPLAINED: &str = "Unexplained == \\E process \\in DOMAIN Recorded : recordedTaken[process] < Len(Recorded[process])\n";

/// A trace specification: a model that is instrumented to take only recorded steps, for validation with TLC.
///
/// # Examples
///
/// ```
/// use mpcal_compiler::{Compilation, Options, Source};
///
/// let text = r"---- MODULE Counter ----
/// EXTENDS Naturals, Sequences, TLC
/// (* --mpcal Counter {
///     archetype Adder(ref n) { add: n := n + 1; }
///     variables total = 0;
///     process (adder = 1) == instance Adder(ref total);
/// }
/// \* BEGIN PLUSCAL TRANSLATION
/// \* END PLUSCAL TRANSLATION
/// *)
/// ====";
/// let compilation = Compilation::new(Source::new("Counter.tla", text), &|_| None, Options::default());
///
/// let specification = compilation.trace_validation_model().unwrap();
/// assert!(specification.text.contains("recordedTaken"));
/// assert!(specification.mapped.is_empty());
/// ```
#[derive(Clone, Debug)]
pub struct TraceSpecification {
    /// The full text of the model's file, with a PlusCal translation inserted. That translation is instrumented to take
    /// only the steps of a recorded trace.
    pub text: String,
    /// The parameters that have a mapping macro, as pairs of archetype name and parameter name.
    ///
    /// Only reads of these parameters are matched against the trace. Reads of other parameters cannot be matched,
    /// because generated code may read such a parameter once where the model reads it twice.
    pub mapped: HashSet<(String, String)>,
}

/// Removes the assignments to budgets from a block of a mapping macro, because a real run has any number of faults.
fn keep_budgets(model: &Model, steps: &mut Vec<Step>) {
    steps.retain(
        |step| !matches!(step, Step::Assign { variable, .. } if model.is_budget(*variable)),
    );
    steps
        .iter_mut()
        .flat_map(Step::inner_mut)
        .for_each(|inner| keep_budgets(model, inner));
}

/// Adds guards to the model in `trees`, so that it can take only the steps of a recorded trace. Returns the parameters
/// that have a mapping macro, as pairs of archetype name and parameter name.
///
/// # Errors
/// Returns a message if the model has procedures or has no archetype.
pub(crate) fn instrument(trees: &mut Trees) -> Result<HashSet<(String, String)>, &'static str> {
    let Trees { model, normal } = trees;
    if !model.procedures.is_empty() {
        return Err("trace validation with TLC does not support models with procedures");
    }
    let span = model
        .archetypes
        .first()
        .ok_or("the model has no archetype to validate the trace against")?
        .span;
    for body in &mut normal.mapping_macros {
        [&mut body.read, &mut body.write]
            .into_iter()
            .for_each(|steps| keep_budgets(model, steps));
    }
    let mut instrumenter = TraceInstrumenter {
        span,
        taken: VariableId(0),
        rest: VariableId(0),
        mapped: Vec::new(),
        history: HistorySlice::new(model, normal),
        model,
    };
    instrumenter.taken = instrumenter.variable("recordedTaken", "RecordedStart");
    instrumenter.rest = instrumenter.variable("recordedRest", "RecordedNothing");
    instrumenter.renumber_requests(normal);
    instrumenter.replay_clocks(normal);

    let mut mapped = HashSet::new();
    for (n, body) in (0..).zip(&mut normal.archetypes) {
        instrumenter.mapped = instrumenter.mapped_parameters(ArchetypeId(n));
        let archetype = instrumenter.model.archetypes[n as usize].name;
        let name =
            |parameter: &VariableId| instrumenter.model.variable(*parameter).name.to_string();
        mapped.extend(
            instrumenter
                .mapped
                .iter()
                .map(|parameter| (archetype.to_string(), name(parameter))),
        );
        for section in &mut body.sections {
            let label = instrumenter.expr(ExprKind::Str(section.label));
            let steps = std::mem::take(&mut section.block.steps);
            section.block.steps = instrumenter.begin(label);
            section.block.steps.extend(instrumenter.steps(steps));
            instrumenter.end(&mut section.block);
        }
    }
    Ok(mapped)
}

/// The state of the pass that restricts a model to a trace recorded from a running system. The pass adds two kinds of
/// code to each critical section: guards that compare the section with the trace, and assignments that track progress
/// through the trace.
struct TraceInstrumenter<'m> {
    model: &'m mut Model,
    span: Span,
    /// The generated global variable that tracks progress through the trace. For each process, it counts the recorded
    /// steps that the model has matched so far.
    taken: VariableId,
    /// The global variable that holds the reads and writes that the model must still perform to match the current step
    /// of the trace.
    rest: VariableId,
    /// The parameters that have a mapping macro, in the archetype being instrumented. Only reads of these parameters
    /// are matched against the trace.
    mapped: Vec<VariableId>,
    /// The steps that nodes skip, and therefore do not record.
    history: HistorySlice,
}

impl TraceInstrumenter<'_> {
    fn variable(&mut self, name: &str, initial: &str) -> VariableId {
        let initial = self.call(initial, Vec::new());
        self.model.new_global(name.into(), self.span, initial)
    }

    /// Makes each read of `Now` yield the recorded instant instead of the checker's constant.
    fn replay_clocks(&mut self, normal: &mut Normal) {
        for (id, body) in (0..).map(MappingMacroId).zip(&mut normal.mapping_macros) {
            if let [Step::Yield(instant)] = &mut body.read[..]
                && self.model.is_clock(id)
            {
                let arguments = vec![self.read(self.rest), instant.clone()];
                *instant = self.call("RecordedInstant", arguments);
            }
        }
    }

    fn mapped_parameters(&self, archetype: ArchetypeId) -> Vec<VariableId> {
        let parameters = &self.model.archetypes[archetype.index()].parameters;
        let instances = self
            .model
            .processes
            .iter()
            .filter(|process| process.archetype == archetype);
        let mapped = instances.flat_map(|process| parameters.iter().zip(&process.mappings));
        mapped
            .filter(|(_, mapping)| mapping.is_some())
            .map(|(parameter, _)| *parameter)
            .collect()
    }

    fn expr(&mut self, kind: ExprKind) -> Expr {
        self.model.expr(kind, self.span)
    }

    /// Builds a call of `name`, one of the trace-matching operators in [`DEFINITIONS`]. A call must refer to an
    /// operator of the model, so the first call of each `name` adds a placeholder definition.
    fn call(&mut self, name: &str, arguments: Vec<Expr>) -> Expr {
        let name = Symbol::from(name);
        let known = self
            .model
            .operators
            .iter()
            .position(|operator| operator.name == name);
        let at = known.unwrap_or_else(|| {
            let body = self.expr(ExprKind::Bool(true));
            let parts = vec![arguments.len()];
            let parameters = Vec::new();
            let span = self.span;
            self.model.operators.push(Definition {
                name,
                parts,
                parameters,
                body,
                recursive: false,
                span,
            });
            self.model.operators.len() - 1
        });
        self.expr(ExprKind::Call(OperatorId(at as u32), arguments))
    }

    fn read(&mut self, variable: VariableId) -> Expr {
        self.expr(ExprKind::Variable(variable))
    }

    fn assign(&self, variable: VariableId, value: Expr) -> Step {
        Step::Assign {
            variable,
            path: Vec::new(),
            value,
            group: None,
            span: self.span,
        }
    }

    /// Returns the arguments `recordedTaken, self` for a trace-matching operator. `recordedTaken` counts the recorded
    /// steps that each process has taken, so the pair identifies the next recorded step of the current process.
    fn position_arguments(&mut self) -> Vec<Expr> {
        vec![self.read(self.taken), self.expr(ExprKind::SelfId)]
    }

    /// Returns the code that starts matching a critical section against the trace. The code blocks unless the process's
    /// next recorded step has the label `label`. It then stores that step's reads and writes, which the section must
    /// match.
    fn begin(&mut self, label: Expr) -> Vec<Step> {
        let mut arguments = self.position_arguments();
        arguments.push(label);
        let is_next = self.call("RecordedIs", arguments);
        let arguments = self.position_arguments();
        let accesses = self.call("RecordedAccesses", arguments);
        vec![Step::Await(is_next), self.assign(self.rest, accesses)]
    }

    /// Returns the code that checks one read or write of `parameter` against the trace. That code waits until the
    /// next recorded access is identical to this one, and then consumes the recorded access.
    fn access(
        &mut self,
        parameter: VariableId,
        is_write: bool,
        mut indices: Vec<Expr>,
        value: Expr,
    ) -> [Step; 2] {
        let name = self.model.variable(parameter).name;
        let index = match indices.len() {
            1 => indices.remove(0),
            _ => self.expr(ExprKind::Tuple(indices)),
        };
        let name = self.expr(ExprKind::Str(name));
        let is_write = self.expr(ExprKind::Bool(is_write));
        let arguments = vec![self.read(self.rest), name, is_write, index, value];
        let is_next = self.call("RecordedHas", arguments);
        let rest = vec![self.read(self.rest)];
        let rest = self.call("RecordedRest", rest);
        [Step::Await(is_next), self.assign(self.rest, rest)]
    }

    fn steps(&mut self, steps: Vec<Step>) -> Vec<Step> {
        let mut all: Vec<Step> = Vec::new();
        // The id and start index of the current `||` group. Its writes must stay adjacent, so guards go before it.
        let mut current_group: Option<(u32, usize)> = None;
        for step in steps {
            match step {
                Step::Read {
                    bound,
                    parameter,
                    ref indices,
                    ..
                } if self.mapped.contains(&parameter) => {
                    let value = self.expr(ExprKind::Bound(bound));
                    let access = self.access(parameter, false, indices.clone(), value);
                    all.push(step);
                    all.extend(access);
                }
                Step::Write {
                    parameter,
                    ref indices,
                    ref value,
                    group,
                    ..
                } => {
                    let access = if self.history.contains(&step) {
                        Vec::new()
                    } else {
                        self.access(parameter, true, indices.clone(), value.clone())
                            .into()
                    };
                    let at = current_group
                        .filter(|(of, _)| Some(*of) == group)
                        .map_or(all.len(), |(_, at)| at);
                    current_group = group.map(|group| (group, at + access.len()));
                    all.splice(at..at, access);
                    all.push(step);
                }
                Step::If(condition, yes, no) => {
                    all.push(Step::If(condition, self.steps(yes), self.steps(no)))
                }
                Step::Either(arms) => all.push(Step::Either(
                    arms.into_iter().map(|arm| self.steps(arm)).collect(),
                )),
                step => all.push(step),
            }
        }
        all
    }

    /// Appends the code that completes a step of the trace to every exit of `block`. The code blocks unless all
    /// recorded reads and writes of the step have been matched. It then counts the step as taken.
    fn end(&mut self, block: &mut Block) {
        match &mut block.end {
            End::If(_, yes, no) => [yes, no].into_iter().for_each(|block| self.inner(block)),
            End::Either(blocks) => blocks.iter_mut().for_each(|block| self.inner(block)),
            End::Goto(_) | End::Return | End::Call(..) => {
                let rest = self.read(self.rest);
                let accesses = self.expr(ExprKind::Field(Box::new(rest), "accesses".into()));
                let nothing = self.expr(ExprKind::Tuple(Vec::new()));
                let equal = crate::base::operators::infix("=").expect("`=` is a built-in operator");
                let is_over = self.expr(ExprKind::Builtin(equal, vec![accesses, nothing]));
                let nothing = self.call("RecordedNothing", Vec::new());
                let arguments = self.position_arguments();
                let taken = self.call("RecordedTaken", arguments);
                let end = [
                    Step::Await(is_over),
                    self.assign(self.rest, nothing),
                    self.assign(self.taken, taken),
                ];
                block.steps.extend(end);
            }
        }
    }

    fn inner(&mut self, block: &mut Block) {
        let steps = std::mem::take(&mut block.steps);
        block.steps = self.steps(steps);
        self.end(block);
    }
}
