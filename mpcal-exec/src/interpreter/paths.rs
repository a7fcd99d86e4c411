//! The execution paths of a critical section in full detail, for tools that show a step to the user.
//!
//! A search needs only the result of a path. [`PathFinder`] runs the section again, and also records the branches that
//! each path takes and the reads and writes that it makes.

use std::collections::HashMap;
use std::ops::ControlFlow;

use mpcal_compiler::base::source::{Sources, Span};
use mpcal_compiler::ir::normal::{End, Section, Step};
use mpcal_compiler::ir::resolved::{BoundId, Expr, ExprKind, Standard, Stmt, StmtKind, VariableId};
use mpcal_eval::embedded::Handle;
use mpcal_values::Value;

use super::context::EvalContext;
use super::fault::{Eval, Fault};
use super::program::{Process, Program, Referent, VariableLocation};
use super::section::{PathStop, Transition};
use crate::interpreter::validation::direct::witnesses;

/// The maximum number of paths that are tried for one step, including those that block.
const MAX_PATHS: usize = 100_000;

/// The number of characters after which a condition or a value is cut short in the description of a decision.
const MAX_TEXT_LEN: usize = 80;

/// One execution of a critical section that did not block.
#[derive(Debug)]
#[non_exhaustive]
pub struct Path {
    /// The effect of the path, or the error that ended it.
    pub result: Result<Transition, Fault>,
    /// The decisions in the model's own text, in execution order. Each has the span of the arm or set that it chose.
    pub decisions: Vec<(Span, Decision)>,
    /// The accesses through mapping macros and the writes to global variables, in execution order.
    pub accesses: Vec<PathAccess>,
    /// The elements that a `with` has chosen, or that satisfy a `\E` or a `\in` in an `await`.
    pub witnesses: Vec<Value>,
}

/// The outcome of a branching statement.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Decision {
    /// The condition of an `if` or `while` with this span had this value.
    Condition(Span, bool),
    /// An `either` took the arm with this index, counted from 0, out of this many.
    Either(usize, usize),
    /// A `with` bound this name to this element.
    With(String, Value),
}

impl Decision {
    /// Describes the decision in one short line, such as `x > 0 is TRUE`.
    #[must_use]
    pub fn describe(&self, sources: &Sources) -> String {
        let short = |text: &str| {
            let more = if text.chars().nth(MAX_TEXT_LEN).is_some() {
                "…"
            } else {
                ""
            };
            format!("{text:.MAX_TEXT_LEN$}{more}")
        };
        match self {
            Self::Condition(at, holds) => {
                let words: Vec<_> = sources
                    .slice(*at)
                    .split_whitespace()
                    .take(MAX_TEXT_LEN)
                    .collect();
                format!("{} is {}", short(&words.join(" ")), Value::Bool(*holds))
            }
            Self::Either(chosen, count) => format!("either: branch {} of {count}", chosen + 1),
            Self::With(name, value) => format!("with {name} = {}", short(&value.to_string())),
        }
    }

    /// Returns the span of the condition, if the decision has one.
    #[must_use]
    pub fn condition(&self) -> Option<Span> {
        match self {
            Self::Condition(at, _) => Some(*at),
            Self::Either(..) | Self::With(..) => None,
        }
    }
}

/// A read or write of a `ref` parameter.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PathAccess {
    /// `true` for a write.
    pub is_write: bool,
    /// The source text of the access.
    pub span: Span,
    /// The name of the parameter.
    pub parameter: String,
    /// The indices of the access.
    pub indices: Vec<Value>,
    /// The value that was read or written.
    pub value: Value,
    /// `true` if the access went through a mapping macro.
    pub is_mapped: bool,
    /// `true` if that is the standard macro `Crash`.
    pub is_crash: bool,
    /// The macro, if it is a standard one.
    pub standard: Option<Standard>,
    /// The index of the global variable behind the parameter, and its value right after the access.
    pub global: Option<(usize, Value)>,
}

/// The place of a branching statement in the normal form.
#[derive(Clone, Copy)]
pub(crate) enum Site<'s> {
    Step(&'s Step),
    End(&'s End),
}

/// The record of the path that is running.
#[derive(Default)]
pub(crate) struct PathLog {
    /// Each decision with the span of its statement, if known, and a span to show if its arm has none.
    decisions: Vec<(Option<Span>, Span, Decision)>,
    accesses: Vec<PathAccess>,
    witnesses: Vec<Value>,
    /// The names that the path has bound in the session, latest last.
    names: Vec<(BoundId, Handle)>,
    /// The values that the remaining accesses to mapped global variables must have, in reverse order.
    script: Option<Vec<Value>>,
}

/// The source structure of a program, with which its paths can be described.
pub struct PathFinder<'p> {
    program: &'p Program,
    /// The span of each arm of a branching statement, by the span of the statement. An empty arm has none.
    arms: HashMap<Span, Vec<Option<Span>>>,
    /// The text of each critical section, by the span of its label.
    sections: HashMap<Span, Span>,
}

impl<'p> PathFinder<'p> {
    /// Indexes the statements of `program`.
    #[must_use]
    pub fn new(program: &'p Program) -> Self {
        let mut finder = Self {
            program,
            arms: HashMap::new(),
            sections: HashMap::new(),
        };
        let model = &program.model;
        model
            .archetypes
            .iter()
            .for_each(|archetype| finder.index(&archetype.body));
        model
            .procedures
            .iter()
            .for_each(|procedure| finder.index(&procedure.body));
        for mapping in model
            .mapping_macros
            .iter()
            .filter(|mapping| mapping.standard.is_none())
        {
            finder.index(&mapping.read);
            finder.index(&mapping.write);
        }
        finder
    }

    fn index(&mut self, list: &[Stmt]) {
        for (at, statement) in list.iter().enumerate() {
            if let Some(label) = &statement.label {
                let end = section_end(&list[at..], true)
                    .unwrap_or(0)
                    .max(label.span.end);
                self.sections.insert(
                    label.span,
                    Span {
                        start: label.span.start,
                        end,
                    },
                );
            }
            // The statements of an expanded macro lie outside the text of the arm.
            let is_inside =
                |span: &Span| statement.span.start <= span.start && span.end <= statement.span.end;
            let extent = |arm: &&[Stmt]| {
                arm.iter()
                    .map(|inner| inner.span)
                    .filter(is_inside)
                    .reduce(Span::to)
            };
            let arms = statement.nested_lists();
            if matches!(
                statement.kind,
                StmtKind::If(..) | StmtKind::While(..) | StmtKind::Either(_)
            ) {
                self.arms
                    .insert(statement.span, arms.iter().map(extent).collect());
            }
            arms.into_iter().for_each(|arm| self.index(arm));
        }
    }

    /// Returns the span of the critical section at which `process` is, or `None` if it has terminated.
    #[must_use]
    pub fn current_section(&self, process: &Process) -> Option<Span> {
        self.program
            .section(process)
            .map(|section| self.extent(section))
    }

    /// Returns the label and the span of each critical section that `process` can reach.
    pub fn sections(
        &self,
        process: &Process,
    ) -> impl Iterator<Item = (&'p str, Span)> + '_ + use<'p, '_> {
        let all: Vec<_> = self.program.sections(process).collect();
        all.into_iter()
            .map(|section| (&*section.label, self.extent(section)))
    }

    fn extent(&self, section: &Section) -> Span {
        self.sections
            .get(&section.span)
            .copied()
            .unwrap_or(section.span)
    }

    /// Returns the paths through the current critical section of `process`. At most 100,000 are tried.
    ///
    /// `logged` has the values of a logged step's accesses to mapped global variables. If it is given, these accesses run
    /// no mapping macros, and only the paths that agree with it are returned.
    #[must_use]
    pub fn paths(
        &self,
        globals: &[Value],
        process: &Process,
        logged: Option<&[Value]>,
    ) -> Vec<Path> {
        let Some(section) = self.program.section(process) else {
            return Vec::new();
        };
        let mut run = match logged {
            Some(_) => EvalContext::for_replay(self.program, globals, process),
            None => EvalContext::new(self.program, globals.to_vec(), process.clone()),
        };
        let mut paths = Vec::new();
        let mut tried = 0;
        run.each_path(globals, process, |run| {
            let script = logged.map(|values| values.iter().rev().cloned().collect());
            run.path = Some(Box::new(PathLog {
                script,
                ..PathLog::default()
            }));
            let result = run.block(&section.block);
            let PathLog {
                decisions,
                accesses,
                witnesses,
                script,
                ..
            } = *run.path.take().unwrap_or_default();
            let result = match result {
                Ok(()) if script.is_none_or(|rest| rest.is_empty()) => Some(Ok(run.transition())),
                Ok(()) | Err(PathStop::Blocked) => None,
                Err(PathStop::Failed(fault)) => Some(Err(fault.or_at(section.span))),
            };
            if let Some(result) = result {
                let decisions = decisions
                    .into_iter()
                    .map(|decision| self.locate(decision))
                    .collect();
                paths.push(Path {
                    result,
                    decisions,
                    accesses,
                    witnesses,
                });
            }
            tried += 1;
            if tried == MAX_PATHS {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        });
        paths
    }

    fn locate(
        &self,
        (statement, fallback, decision): (Option<Span>, Span, Decision),
    ) -> (Span, Decision) {
        let arms = statement.and_then(|statement| self.arms.get(&statement));
        let arm = match decision {
            Decision::Condition(_, holds) => usize::from(!holds),
            Decision::Either(chosen, _) => chosen,
            Decision::With(..) => return (fallback, decision),
        };
        (
            arms.and_then(|arms| *arms.get(arm)?).unwrap_or(fallback),
            decision,
        )
    }
}

fn has_inner_label(statement: &Stmt) -> bool {
    statement
        .nested_lists()
        .into_iter()
        .flatten()
        .any(|inner| inner.label.is_some() || has_inner_label(inner))
}

/// Returns the end of the last statement of `list` that runs before the next label. If `is_start` is `true`, the label of
/// the first statement does not count.
fn section_end(list: &[Stmt], is_start: bool) -> Option<u32> {
    let in_section = list
        .iter()
        .enumerate()
        .take_while(|(at, statement)| statement.label.is_none() || is_start && *at == 0);
    let end = |(_, statement): (usize, &Stmt)| {
        if !has_inner_label(statement) {
            return Some(statement.span.end);
        }
        let header = match &statement.kind {
            StmtKind::If(condition, ..) | StmtKind::While(condition, _) => Some(condition.span.end),
            _ => None,
        };
        statement
            .nested_lists()
            .into_iter()
            .filter_map(|arm| section_end(arm, false))
            .chain(header)
            .max()
    };
    in_section.filter_map(end).max()
}

impl<'r> EvalContext<'r> {
    /// Records the value of the condition of an `if` or `while`. `statement` is the step or terminator that has it.
    pub(crate) fn log_condition(&mut self, statement: Site<'_>, condition: &Expr, holds: bool) {
        let statement = self
            .statement(statement)
            .filter(|_| !matches!(condition.kind, ExprKind::Bool(_)));
        if let (Some(log), Some(_)) = (&mut self.path, statement) {
            log.decisions.push((
                statement,
                condition.span,
                Decision::Condition(condition.span, holds),
            ));
        }
    }

    /// Records the arm that an `either` takes.
    pub(crate) fn log_either(&mut self, statement: Site<'_>, chosen: usize, count: usize) {
        let statement = self.statement(statement);
        if let (Some(log), Some(span)) = (&mut self.path, statement) {
            log.decisions
                .push((statement, span, Decision::Either(chosen, count)));
        }
    }

    /// Records the element that a `with` statement chooses from `set`. Calls `element` only if the path is recorded.
    pub(crate) fn log_pick(
        &mut self,
        bound: BoundId,
        set: &Expr,
        element: impl FnOnce(&Self) -> Option<Value>,
    ) {
        let value = self.path.as_ref().and_then(|_| element(self));
        if let (Some(log), Some(value)) = (&mut self.path, value) {
            let name = self.program.model.bound(bound).name.to_string();
            log.witnesses.push(value.clone());
            log.decisions
                .push((None, set.span, Decision::With(name, value)));
        }
    }

    /// Records the value of a bound name, which [`log_guard`](Self::log_guard) may need.
    #[inline]
    pub(crate) fn log_name(&mut self, id: BoundId, value: &Eval<Handle>) {
        if let (Some(log), Ok(value)) = (&mut self.path, value) {
            log.names.push((id, *value));
        }
    }

    /// Records the elements that make the condition of an `await` true.
    #[inline]
    pub(crate) fn log_guard(&mut self, guard: &Expr) {
        let Some(log) = &self.path else { return };
        let mut names = Vec::new();
        guard.any(&mut |e| {
            if let ExprKind::Bound(id) = e.kind {
                let handle = log
                    .names
                    .iter()
                    .rfind(|(bound, _)| *bound == id)
                    .map(|(_, handle)| *handle);
                names.extend(
                    handle
                        .and_then(|handle| self.session().export(handle).ok())
                        .map(|value| (id, value)),
                );
            }
            false
        });
        let found = witnesses(self, guard, &names);
        if let Some(log) = &mut self.path {
            log.witnesses.extend(found);
        }
    }

    /// Returns the span of the statement that a step or terminator comes from, or `None` if no path is recorded.
    #[inline]
    fn statement(&self, statement: Site<'_>) -> Option<Span> {
        self.path.as_ref()?;
        let regions = &self.program.model.regions;
        let region = match statement {
            Site::Step(step) => regions.of_step(step),
            Site::End(end) => regions.of_end(end),
        };
        region.map(|region| regions.get(region).span)
    }

    /// Takes the next value of the logged step, if the path follows one and `target` is a mapped global variable.
    fn scripted(&mut self, target: &Referent) -> Result<Option<Value>, PathStop> {
        let is_global = matches!(
            self.program.location(target.variable),
            VariableLocation::Global(_)
        );
        match self.path.as_mut().and_then(|log| log.script.as_mut()) {
            Some(script) if is_global && target.mapping.is_some() => {
                script.pop().map(Some).ok_or(PathStop::Blocked)
            }
            _ => Ok(None),
        }
    }

    /// Reads through the mapping macro with the `read` block `body`, and records the access.
    #[cold]
    pub(crate) fn logged_read(
        &mut self,
        span: Span,
        parameter: VariableId,
        indices: Vec<Value>,
        body: &'r [Step],
    ) -> Result<Eval<Value>, PathStop> {
        let target = self.target(parameter);
        let yielded = match self.scripted(&target)? {
            Some(value) => Some(Ok(value)),
            None => self.in_macro(&target, |run| {
                run.mapping(target.variable, indices.clone(), None, body)
            })?,
        };
        let yielded = yielded.ok_or_else(|| {
            PathStop::from("the `read` body of the mapping macro yields no value")
        })?;
        if let Ok(value) = &yielded {
            self.log_access(false, span, parameter, indices, value.clone());
        }
        Ok(yielded)
    }

    /// Writes to a `ref` parameter, and records the access.
    #[cold]
    pub(crate) fn logged_write(
        &mut self,
        span: Span,
        parameter: VariableId,
        indices: Vec<Value>,
        value: Value,
    ) -> Result<(), PathStop> {
        let target = self.target(parameter);
        let stored = match (self.scripted(&target)?, target.mapping) {
            (Some(logged), _) if logged != value => return Err(PathStop::Blocked),
            (Some(_), _) => None,
            (None, None) => Some(Ok(value.clone())),
            (None, Some(mapping)) => {
                let body = &self.program.normal.mapping_macros[mapping.index()].write;
                self.in_macro(&target, |run| {
                    run.mapping(target.variable, indices.clone(), Some(value.clone()), body)
                })?
            }
        };
        if let Some(stored) = stored {
            self.assign(span, target.variable, &indices, stored?)?;
        }
        self.log_access(true, span, parameter, indices, value);
        Ok(())
    }

    /// Runs a mapping macro. The decisions of a standard macro are dropped, because its text is not among the sources.
    fn in_macro<T>(&mut self, target: &Referent, run: impl FnOnce(&mut Self) -> T) -> T {
        let (count, witness_count) = self
            .path
            .as_ref()
            .map_or((0, 0), |log| (log.decisions.len(), log.witnesses.len()));
        let result = run(self);
        if let (Some(_), Some(log)) = (self.standard(target), &mut self.path) {
            log.decisions.truncate(count);
            log.witnesses.truncate(witness_count);
        }
        result
    }

    fn standard(&self, target: &Referent) -> Option<Standard> {
        self.program.model.mapping_macros[target.mapping?.index()].standard
    }

    fn log_access(
        &mut self,
        is_write: bool,
        span: Span,
        parameter: VariableId,
        indices: Vec<Value>,
        value: Value,
    ) {
        let target = self.target(parameter);
        let global = match self.program.location(target.variable) {
            VariableLocation::Global(at) => {
                Some((usize::from(at), self.globals()[usize::from(at)].clone()))
            }
            VariableLocation::Local | VariableLocation::Observed(_) => None,
        };
        let is_mapped = target.mapping.is_some();
        let standard = self.standard(&target);
        let is_crash = standard.is_some_and(Standard::is_crash);
        let parameter = self.program.model.variable(parameter).name.to_string();
        if let Some(log) = self.path.as_mut().filter(|_| is_mapped || global.is_some()) {
            log.accesses.push(PathAccess {
                is_write,
                span,
                parameter,
                indices,
                value,
                is_mapped,
                is_crash,
                standard,
                global,
            });
        }
    }
}
