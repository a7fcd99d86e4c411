//! Normalization: splits each body into critical sections.
//!
//! In: a model that passed the static checks. Out: [`Normal`], with these guarantees:
//!
//! * There are no loops and no fall-through. Every section ends in an explicit jump, and records its enclosing loop.
//! * Expressions are pure: each read of a `ref` parameter is hoisted into a step before the expression.
//! * Blocks of statements (`{ … }`) are flattened into the surrounding list.
//! * A simultaneous assignment `a || b` binds all its values first, and then assigns them in order.
//! * A step reads each `MessageSet` at most once, and writes only the messages that it sends.
//! * The settings of an `Alarm` are records of one type.

mod alarms;
mod message_sets;

use std::collections::{HashMap, HashSet};

use super::operator_reads;
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::alpha_rename::free::bound_by;
use crate::ir::normal::{Block, Body, End, Jump, MappingBody, Normal, Section, Step};
use crate::ir::resolved::{
    Argument, BoundId, Expr, ExprKind, Label, MappingMacro, Model, PathStep, Stmt, StmtKind,
    Target, Update, VariableId, VariableKind,
};

/// Converts `model` to normal form. Each archetype and procedure becomes a list of critical sections that end in
/// explicit jumps. Each mapping macro becomes two lists of simple statements, for reading and for writing.
pub(crate) fn normalize(model: &mut Model, out: &mut Diagnostics) -> Normal {
    let mut archetypes: Vec<_> = model.archetypes.iter().map(|a| a.body.clone()).collect();
    let mut procedures: Vec<_> = model.procedures.iter().map(|p| p.body.clone()).collect();
    let sets = model.set_parameters();
    let alarms = model.alarm_parameters();
    for body in archetypes.iter_mut().chain(&mut procedures) {
        each_write(body, &mut |parameter, value| {
            if sets.contains(&parameter) {
                message_sets::keep_sent(parameter, value);
            } else if alarms.contains(&parameter) {
                alarms::rewrite_setting(model, value);
            }
        });
    }

    let blocks = |m: &MappingMacro| {
        if m.is_template {
            Default::default()
        } else {
            (m.read.clone(), m.write.clone())
        }
    };
    let mappings: Vec<_> = model.mapping_macros.iter().map(blocks).collect();
    let mut cx = Normalizer {
        model,
        out,
        sections: Vec::new(),
        labels: HashSet::new(),
        pending: Vec::new(),
        inside: None,
        groups: 0,
    };
    let mut normal = Normal {
        archetypes: archetypes.iter().map(|b| cx.body(b, Jump::Done)).collect(),
        procedures: procedures.iter().map(|b| cx.body(b, Jump::Error)).collect(),
        mapping_macros: mappings
            .iter()
            .map(|(r, w)| MappingBody {
                read: cx.steps(r),
                write: cx.steps(w),
            })
            .collect(),
    };

    operator_reads::read_views(model, &mut normal);
    message_sets::share_views(model, &mut normal, &sets);
    model.environment.extract(&mut normal);
    operator_reads::read_initial_values(model);
    operator_reads::record_accesses(model, &normal);
    normal
}

/// Calls `visit` with the parameter and the value of each assignment to a `ref` parameter.
fn each_write(statements: &mut [Stmt], visit: &mut dyn FnMut(VariableId, &mut Expr)) {
    for statement in statements {
        match &mut statement.kind {
            StmtKind::Assign(assignments) => {
                for (target, value) in assignments {
                    if let Target::Write(parameter, _) = target {
                        visit(*parameter, value);
                    }
                }
            }
            StmtKind::If(_, then, otherwise) => {
                each_write(then, visit);
                each_write(otherwise, visit);
            }
            StmtKind::While(_, body) | StmtKind::With(_, _, _, body) | StmtKind::Block(body) => {
                each_write(body, visit);
            }
            StmtKind::Either(arms) => arms.iter_mut().for_each(|arm| each_write(arm, visit)),
            StmtKind::Await(_)
            | StmtKind::Print(_)
            | StmtKind::Assert(_)
            | StmtKind::Skip
            | StmtKind::Return
            | StmtKind::Goto(..)
            | StmtKind::Call(..)
            | StmtKind::Yield(_) => {}
        }
    }
}

struct Normalizer<'s, 'm, 'd> {
    model: &'m mut Model,
    out: &'d mut Diagnostics,
    sections: Vec<Section>,
    /// The labels found so far in the archetype or procedure being normalized. The set ensures that each label's
    /// critical section is added to the worklist only once.
    labels: HashSet<Symbol>,
    /// The worklist of sections that still have to be built.
    pending: Vec<PendingSection<'s>>,
    /// The label of the innermost `while` loop around the code being normalized, or `None` outside any loop.
    inside: Option<Symbol>,
    /// The number of simultaneous assignments (`x := 1 || y := 2`) seen so far. The counter gives each of them a unique
    /// id.
    groups: u32,
}

/// A critical section whose label has been found but whose code has not been normalized yet.
struct PendingSection<'s> {
    label: &'s Label,
    /// The first statement of the critical section, which carries the label.
    first: &'s Stmt,
    /// The statements after `first`, up to the end of the enclosing statement list.
    rest: StatementStack<'s>,
    /// The jump or other terminator to execute after the last statement in `rest`, such as the jump back to the head of
    /// an enclosing loop.
    after: End,
    inside: Option<Symbol>,
}

/// A stack of statements that remain to be normalized. The next statement is the last element.
type StatementStack<'s> = Vec<&'s Stmt>;

fn stack_of(list: &[Stmt]) -> StatementStack<'_> {
    list.iter().rev().collect()
}

impl<'s> Normalizer<'s, '_, '_> {
    fn body(&mut self, list: &'s [Stmt], end: Jump) -> Body {
        self.labels.clear();
        self.inside = None;
        self.schedule_section(stack_of(list), &End::Goto(end));
        // Use a worklist instead of recursion, because a body with many sections would overflow the stack.
        while let Some(pending) = self.pending.pop() {
            let section = self.section(pending);
            self.sections.push(section);
        }
        let mut sections = std::mem::take(&mut self.sections);
        // Sort by the order of labels in the tree, not by span: a label from a macro has its span in the macro.
        let mut order = HashMap::new();
        each_label(list, &mut |label| {
            let next = order.len();
            order.entry(label).or_insert(next);
        });
        sections.sort_by_key(|s| order.get(&s.label).copied());
        Body { sections }
    }

    /// Returns the jump that continues execution at the statements `rest`, and adds the critical section that starts
    /// there to the worklist.
    ///
    /// If `rest` is empty, the result is the target of `after`, the terminator that follows those statements. If the
    /// first statement has no label, the result is `Jump::Error`.
    fn schedule_section(&mut self, mut rest: StatementStack<'s>, after: &End) -> Jump {
        let Some(mut first) = rest.pop() else {
            return jump_of(after);
        };
        // A block starts with the label of its first statement.
        while let (None, StmtKind::Block(list)) = (&first.label, &first.kind) {
            rest.extend(list.iter().rev());
            first = match rest.pop() {
                Some(first) => first,
                None => return jump_of(after),
            };
        }
        let Some(label) = &first.label else {
            return Jump::Error;
        };
        if self.labels.insert(label.name) {
            let inside = self.inside;
            self.pending.push(PendingSection {
                label,
                first,
                rest,
                after: after.clone(),
                inside,
            });
        }
        Jump::Label(label.name)
    }

    fn section(
        &mut self,
        PendingSection {
            label,
            first,
            mut rest,
            after,
            inside,
        }: PendingSection<'s>,
    ) -> Section {
        self.inside.clone_from(&inside);
        let is_loop = matches!(first.kind, StmtKind::While(..));
        let block = match &first.kind {
            StmtKind::While(c, body) => {
                let mut steps = Vec::new();
                let c = self.purify(c, &mut steps);
                let again = End::Goto(Jump::Label(label.name));
                self.inside = Some(label.name);
                let body = self.block(stack_of(body), &again, false);
                self.inside.clone_from(&inside);
                let outside = self.block(rest, &after, false);
                Block {
                    steps,
                    end: End::If(c, Box::new(body), Box::new(outside)),
                }
            }
            _ => {
                rest.push(first);
                self.block(rest, &after, true)
            }
        };
        let (label, modifier, span) = (label.name, label.modifier, label.span);
        Section {
            label,
            modifier,
            span,
            is_loop,
            inside,
            block,
        }
    }

    /// Returns the terminator that continues execution at the statements `rest`, which is a jump to the label of the
    /// first one. If `rest` is empty, returns `after`, the terminator that follows those statements.
    fn continuation(&mut self, rest: StatementStack<'s>, after: &End) -> End {
        match rest.last() {
            None => after.clone(),
            Some(_) => End::Goto(self.schedule_section(rest, after)),
        }
    }

    /// Converts the statements in `rest` to one block in normal form, stopping at the next label or jump. If the
    /// statements run out first, the block ends with `after`.
    ///
    /// The argument `starts` is `true` if the block begins a critical section. A label on the first statement is then
    /// that section's own label, so it does not end the block.
    fn block(&mut self, mut rest: StatementStack<'s>, after: &End, mut starts: bool) -> Block {
        let mut steps = Vec::new();
        while let Some(s) = rest.pop() {
            if s.label.is_some() && !std::mem::take(&mut starts) {
                rest.push(s);
                let end = End::Goto(self.schedule_section(rest, after));
                return Block { steps, end };
            }
            let end = match &s.kind {
                StmtKind::Goto(label, _) => Some(End::Goto(match &**label {
                    "Done" => Jump::Done,
                    "Error" => Jump::Error,
                    _ => Jump::Label(*label),
                })),
                StmtKind::Return => Some(End::Return),
                StmtKind::Call(id, arguments) => {
                    let arguments = arguments
                        .iter()
                        .map(|a| match a {
                            Argument::Value(e) => Argument::Value(self.purify(e, &mut steps)),
                            by_ref @ Argument::Ref(..) => by_ref.clone(),
                        })
                        .collect();
                    let to = match rest.last().map(|s| (&s.label, &s.kind)) {
                        Some((None, StmtKind::Return)) => {
                            rest.pop();
                            self.schedule_section(rest, after);
                            End::Return
                        }
                        _ => self.block(rest, after, false).end,
                    };
                    let to = if let End::Goto(jump) = to {
                        Some(jump)
                    } else {
                        None
                    };
                    return Block {
                        steps,
                        end: End::Call(*id, arguments, to),
                    };
                }
                StmtKind::If(c, a, b) if ends_section(a) || ends_section(b) => {
                    let c = self.purify(c, &mut steps);
                    let after = self.continuation(rest, after);
                    let a = self.block(stack_of(a), &after, false);
                    let b = self.block(stack_of(b), &after, false);
                    return Block {
                        steps,
                        end: End::If(c, Box::new(a), Box::new(b)),
                    };
                }
                StmtKind::Either(arms) if arms.iter().any(|a| ends_section(a)) => {
                    let after = self.continuation(rest, after);
                    let arms = arms
                        .iter()
                        .map(|a| self.block(stack_of(a), &after, false))
                        .collect();
                    return Block {
                        steps,
                        end: End::Either(arms),
                    };
                }
                StmtKind::With(bound, element, value, body) if ends_section(body) => {
                    self.binding(*bound, *element, value, &mut steps);
                    let after = self.continuation(std::mem::take(&mut rest), after);
                    let inner = self.block(stack_of(body), &after, false);
                    steps.extend(inner.steps);
                    return Block {
                        steps,
                        end: inner.end,
                    };
                }
                StmtKind::Block(list) => {
                    rest.extend(list.iter().rev());
                    None
                }
                _ => {
                    self.step(s, &mut steps);
                    None
                }
            };
            if let Some(end) = end {
                // Statements after a jump are reachable only through their own label.
                self.schedule_section(rest, after);
                return Block { steps, end };
            }
        }
        Block {
            steps,
            end: after.clone(),
        }
    }

    fn steps(&mut self, list: &[Stmt]) -> Vec<Step> {
        let mut steps = Vec::new();
        for s in list {
            self.step(s, &mut steps);
        }
        steps
    }

    fn binding(&mut self, bound: BoundId, element: bool, value: &Expr, out: &mut Vec<Step>) {
        let value = self.purify(value, out);
        out.push(if element {
            Step::Pick { bound, set: value }
        } else {
            Step::Let {
                bound,
                value,
                author: true,
            }
        });
    }

    /// Converts the statement `s` to normal-form statements (`Step`s), and appends them to `out`. `s` must contain no
    /// label or jump.
    fn step(&mut self, s: &Stmt, out: &mut Vec<Step>) {
        match &s.kind {
            StmtKind::Assign(list) if list.len() == 1 => {
                let (target, value) = &list[0];
                let value = self.purify(value, out);
                self.assign(target, value, (s.span, None), out);
            }
            StmtKind::Assign(list) => {
                // Evaluate all values and indices before the first assignment takes effect.
                let values: Vec<_> = list.iter().map(|(_, e)| self.purify(e, out)).collect();
                let targets: Vec<_> = list
                    .iter()
                    .map(|(t, _)| self.snapshot_target(t, out))
                    .collect();
                let values: Vec<_> = values.into_iter().map(|e| self.snapshot(e, out)).collect();
                self.groups += 1;
                for (target, value) in targets.iter().zip(values) {
                    self.assign(target, value, (s.span, Some(self.groups)), out);
                }
            }
            StmtKind::If(c, a, b) => {
                let c = self.purify(c, out);
                out.push(Step::If(c, self.steps(a), self.steps(b)));
            }
            StmtKind::Either(arms) => {
                out.push(Step::Either(arms.iter().map(|a| self.steps(a)).collect()))
            }
            StmtKind::With(bound, element, value, body) => {
                self.binding(*bound, *element, value, out);
                for s in body {
                    self.step(s, out);
                }
            }
            StmtKind::Block(list) => list.iter().for_each(|s| self.step(s, out)),
            StmtKind::Await(e) => {
                let e = self.purify(e, out);
                out.push(Step::Await(e));
            }
            StmtKind::Print(e) => {
                let e = self.purify(e, out);
                out.push(Step::Print(e));
            }
            StmtKind::Assert(e) => {
                let e = self.purify(e, out);
                out.push(Step::Assert(e));
            }
            StmtKind::Yield(e) => {
                let e = self.purify(e, out);
                out.push(Step::Yield(e));
            }
            StmtKind::Skip => {}
            // The static checks reject these statements in the positions that lead here.
            StmtKind::While(..) | StmtKind::Goto(..) | StmtKind::Return | StmtKind::Call(..) => {}
        }
    }

    /// Normalizes the assignment `target := value`, and appends the resulting steps to `out`. `at` holds the
    /// statement's span and, for a part of a simultaneous assignment (`||`), the id that all its parts share.
    fn assign(
        &mut self,
        target: &Target,
        value: Expr,
        at: (Span, Option<u32>),
        out: &mut Vec<Step>,
    ) {
        let (span, group) = at;
        let step = match target {
            Target::Variable(variable, path) => {
                let path = self.purify_path(path, out);
                Step::Assign {
                    variable: *variable,
                    path,
                    value,
                    group,
                    span,
                }
            }
            Target::Write(parameter, indices) => {
                let indices = indices.iter().map(|e| self.purify(e, out)).collect();
                Step::Write {
                    parameter: *parameter,
                    indices,
                    value,
                    group,
                    span,
                }
            }
            Target::Part(parameter, path) => {
                let path = self.purify_path(path, out);
                self.write_part(*parameter, path, value, at, out)
            }
            Target::Mapped(path) => {
                let path = self.purify_path(path, out);
                Step::AssignMapped { path, value }
            }
        };
        out.push(step);
    }

    /// Translates an assignment to part of a `ref` parameter, such as `x.f := e`, into a read-modify-write of the whole
    /// value, or of the element if the parameter has indices. Appends the read to `out`, and returns the write.
    ///
    /// The read must come directly before the write. In `x.f := 1 || x.g := 2`, the second read then sees the new
    /// `x.f`.
    fn write_part(
        &mut self,
        parameter: VariableId,
        mut path: Vec<PathStep>,
        value: Expr,
        (span, group): (Span, Option<u32>),
        out: &mut Vec<Step>,
    ) -> Step {
        let mut indices = Vec::new();
        if let VariableKind::Ref(count) = self.model.variable(parameter).kind {
            for step in path.drain(..count) {
                if let PathStep::Index(index) = step {
                    indices.push(index);
                }
            }
        }
        let copies = indices
            .iter()
            .map(|index| AlphaRenamer::new(self.model).copy(index))
            .collect();

        let bound = self.model.new_bound(self.read_name(parameter), span, 0);
        let origin = value.id;
        self.model.regions.add_read(bound, origin);
        out.push(Step::Read {
            bound,
            parameter,
            indices: copies,
            span,
        });
        let base = Box::new(self.model.expr(ExprKind::Bound(bound), span));
        let at = self.model.new_bound("@", span, 0);
        let value = self.model.expr(
            ExprKind::Except(base, vec![Update { path, at, value }]),
            span,
        );
        self.model.regions.inherit(value.id, origin);
        Step::Write {
            parameter,
            indices,
            value,
            group,
            span,
        }
    }

    fn purify_path(&mut self, path: &[PathStep], out: &mut Vec<Step>) -> Vec<PathStep> {
        PathStep::map_indices(path, |e| self.purify(e, out))
    }

    fn snapshot_target(&mut self, target: &Target, out: &mut Vec<Step>) -> Target {
        let mut freeze = |e: &Expr, cx: &mut Self| {
            let e = cx.purify(e, out);
            cx.snapshot(e, out)
        };
        match target {
            Target::Write(id, indices) => {
                Target::Write(*id, indices.iter().map(|e| freeze(e, self)).collect())
            }
            Target::Variable(id, path) => {
                Target::Variable(*id, PathStep::map_indices(path, |e| freeze(e, self)))
            }
            Target::Part(id, path) => {
                Target::Part(*id, PathStep::map_indices(path, |e| freeze(e, self)))
            }
            Target::Mapped(path) => {
                Target::Mapped(PathStep::map_indices(path, |e| freeze(e, self)))
            }
        }
    }

    /// Captures the current value of `e`, so that later assignments cannot change it. Appends to `out` an IR statement
    /// that stores the value in a temporary, and returns a reference to that temporary.
    ///
    /// An expression that reads no variable cannot change, so it is returned as it is.
    fn snapshot(&mut self, e: Expr, out: &mut Vec<Step>) -> Expr {
        if is_stable(&e) {
            return e;
        }
        let origin = e.id;
        let span = e.span;
        let bound = self.model.new_bound("value", span, 0);
        out.push(Step::Let {
            bound,
            value: e,
            author: false,
        });
        let name = self.model.expr(ExprKind::Bound(bound), span);
        self.model.regions.inherit(name.id, origin);
        name
    }

    /// Returns a copy of `e` without side effects. Each read of a `ref` parameter is moved into a separate step, and
    /// the copy uses the name that this step binds. The steps are appended to `out`, one for each read, from left to
    /// right.
    fn purify(&mut self, e: &Expr, out: &mut Vec<Step>) -> Expr {
        let mut e = e.clone();
        self.hoist(&mut e, &mut HashSet::new(), out);
        e
    }

    /// Replaces each read of a `ref` parameter in `e` with a bound name, and appends the read to `out` as a step.
    ///
    /// `inner` holds the names that are bound around `e`, such as by a quantifier. A read whose index uses one of these
    /// names cannot be hoisted, and is reported as an error.
    fn hoist(&mut self, e: &mut Expr, inner: &mut HashSet<BoundId>, out: &mut Vec<Step>) {
        let added: Vec<BoundId> = bound_by(e)
            .into_iter()
            .filter(|b| inner.insert(*b))
            .collect();
        e.each_child_mut(&mut |child| self.hoist(child, inner, out));
        for bound in added {
            inner.remove(&bound);
        }
        let ExprKind::Read(parameter, indices) = &mut e.kind else {
            return;
        };
        let parameter = *parameter;
        let indices = std::mem::take(indices);
        let span = e.span;
        let uses = |e: &Expr, set: &HashSet<BoundId>| {
            e.any(&mut |x| matches!(x.kind, ExprKind::Bound(b) if set.contains(&b)))
        };
        if indices.iter().any(|e| uses(e, inner)) {
            self.report_under_binder(parameter, span);
        }
        let name = self.read_name(parameter);
        let bound = self.model.new_bound(name, span, 0);
        self.model.regions.add_read(bound, e.id);
        e.kind = ExprKind::Bound(bound);
        out.push(Step::Read {
            bound,
            parameter,
            indices,
            span,
        });
    }

    fn read_name(&self, parameter: VariableId) -> Symbol {
        Symbol::from(format!("{}Read", self.model.variable(parameter).name))
    }

    fn report_under_binder(&mut self, parameter: VariableId, span: Span) {
        let name = &self.model.variable(parameter).name;
        self.out.push(
            Diagnostic::error(
                Code::ReadUnderBinder,
                span,
                format!("`{name}` is read with an index that is bound inside the expression"),
            )
            .because("reads happen before the expression is evaluated, once each")
            .help("read the values you need into variables first"),
        );
    }
}

fn jump_of(end: &End) -> Jump {
    match end {
        End::Goto(jump) => jump.clone(),
        _ => Jump::Done,
    }
}

/// Calls `f` on every label in `list`, in source order.
fn each_label(list: &[Stmt], f: &mut dyn FnMut(Symbol)) {
    for s in list {
        if let Some(label) = &s.label {
            f(label.name);
        }
        for nested in s.nested_lists() {
            each_label(nested, f);
        }
    }
}

/// Returns `true` if `list` contains a label, jump, call or loop, any of which ends the critical section.
fn ends_section(list: &[Stmt]) -> bool {
    list.iter().any(|s| {
        s.label.is_some()
            || match &s.kind {
                StmtKind::Goto(..)
                | StmtKind::Return
                | StmtKind::Call(..)
                | StmtKind::While(..) => true,
                StmtKind::If(_, a, b) => ends_section(a) || ends_section(b),
                StmtKind::Either(arms) => arms.iter().any(|a| ends_section(a)),
                StmtKind::With(_, _, _, body) | StmtKind::Block(body) => ends_section(body),
                StmtKind::Assign(_)
                | StmtKind::Await(_)
                | StmtKind::Print(_)
                | StmtKind::Assert(_) => false,
                StmtKind::Skip | StmtKind::Yield(_) => false,
            }
    })
}

/// Returns `true` if `e` reads no variable, so that no assignment can change its value.
#[must_use]
pub(crate) fn is_stable(e: &Expr) -> bool {
    !e.any(&mut |e| {
        matches!(
            e.kind,
            ExprKind::Variable(_)
                | ExprKind::Read(..)
                | ExprKind::MappedVariable
                | ExprKind::MappedValue
        )
    })
}
