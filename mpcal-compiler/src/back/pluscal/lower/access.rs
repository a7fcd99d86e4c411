//! Lowering of reads and writes of `ref` parameters.
//!
//! Each access becomes the steps of its mapping macro, applied to the variable that the parameter refers to. An access
//! without a mapping macro becomes a plain binding or assignment.
//!
//! Two common uses of a read need no temporary. In `await timer`, the macro's `yield FALSE` blocks directly. In
//! `with (m = link)`, the name that the macro yields becomes `m`.

use std::collections::HashMap;

use super::super::instantiate::{Instantiation, YieldTarget};
use super::super::lookahead::{assigned_variables, mentions};
use super::super::marks::{Expansion, Mark, harmless, quote};
use super::super::merge::is_name_or_literal;
use super::super::strictness::may_fail;
use super::{Lowerer, TargetLanguage, VariableMap};
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::environment::Purpose;
use crate::ir::normal::Step;
use crate::ir::resolved::{
    BoundId, Expr, ExprKind, Initial, MappingMacroId, PathStep, VariableId, VariableKind,
};
use crate::middle::normalize::is_stable;
use crate::syntax::comments;

/// A read of `parameter[indices]` that binds the result to `bound`.
pub(super) struct Read {
    pub(super) bound: BoundId,
    pub(super) parameter: VariableId,
    pub(super) indices: Vec<Expr>,
    pub(super) span: Span,
}

impl Lowerer<'_, '_> {
    /// Appends the steps of `read` to `out`. Returns `true` if they also stand for `next`, the step after the read.
    pub(super) fn read(
        &mut self,
        frame: &VariableMap,
        read: Read,
        next: Option<&Step>,
        out: &mut Vec<Step>,
    ) -> bool {
        let Read {
            bound,
            parameter,
            indices,
            span,
        } = read;
        let Some(target) = frame.refs.get(&parameter).copied() else {
            // An environment step reads a global variable directly.
            if self.lowered.model.variable(parameter).kind == VariableKind::Global {
                let value = self.indexed_variable(parameter, &indices, span);
                out.push(Step::Let {
                    bound,
                    value,
                    author: false,
                });
            }
            return false;
        };
        let substitute = self
            .lowered
            .model
            .substitute(bound, target.variable, target.mapping);
        let Some(mapping) = substitute
            .map(|substitute| substitute.mapping)
            .or(target.mapping)
        else {
            let value = self.indexed_variable(target.variable, &indices, span);
            out.push(Step::Let {
                bound,
                value,
                author: false,
            });
            return false;
        };
        let body = self.normal.mapping_macros[mapping.index()].read.clone();
        let verb = match substitute.map(|substitute| substitute.purpose) {
            None | Some(Purpose::Read) => "Read",
            Some(Purpose::Hold) => "Hold",
            Some(Purpose::Discard) => "Discard",
        };
        let start = out.len();
        let mut expansion = self.expansion(mapping, verb, parameter, &indices);
        let indices = self.bind_unstable(indices, "index", &body, target.variable, out);
        let mut renamed = HashMap::new();
        let is_read = |e: &Expr| matches!(e.kind, ExprKind::Bound(b) if b == bound);
        let only_yield = match body.split_last() {
            Some((Step::Yield(value), before)) if !before.iter().any(has_yield) => Some(value),
            _ => None,
        };
        let awaited = next
            .and_then(|next| awaited_value(next, bound))
            .filter(|_| yields_booleans(&body));
        let yields = match (awaited, only_yield.map(|value| &value.kind), next) {
            (Some(wanted), ..) => YieldTarget::Await(wanted),
            (
                _,
                Some(ExprKind::Bound(yielded)),
                Some(Step::Let {
                    bound,
                    value,
                    author: true,
                }),
            ) if is_read(value) => {
                renamed.insert(*yielded, *bound);
                YieldTarget::None
            }
            (_, Some(_), _) => YieldTarget::Bind(bound),
            (_, None, _) => YieldTarget::Assign(self.read_temporary(bound, span)),
        };
        let mut copy = Instantiation {
            cx: self,
            target: target.variable,
            indices,
            value: None,
            renamed,
            yields,
        };
        let steps = copy.steps(&body);
        let yields = copy.yields;
        if awaited.is_some() {
            out.extend(without_blocked_branches(steps));
            if out.len() == start {
                out.push(Step::Await(
                    self.lowered.model.expr(ExprKind::Bool(true), span),
                ));
            }
        } else {
            out.extend(steps);
        }
        expansion.step_count = out.len() - start;
        if !matches!(out[start..], [] | [Step::Let { .. }]) {
            self.lowered.marks.add(
                &mut self.lowered.model,
                &mut out[start],
                vec![Mark::Expansion(expansion)],
            );
        }
        if let YieldTarget::Assign(temporary) = yields {
            let value = self.lowered.model.expr(ExprKind::Variable(temporary), span);
            out.push(Step::Let {
                bound,
                value,
                author: false,
            });
        }
        matches!(yields, YieldTarget::Await(_) | YieldTarget::None)
    }

    /// Creates the variable that each `yield` assigns in the read that binds `bound`.
    fn read_temporary(&mut self, bound: BoundId, span: Span) -> VariableId {
        let model = &mut self.lowered.model;
        let name = model.bound(bound).name;
        let temporary = model.new_variable(name, span, VariableKind::Local, Initial::None);
        self.lowered.read_temporaries.insert(temporary);
        temporary
    }

    /// Describes an access to `parameter[indices]`. `verb` names its kind. The caller sets the number of steps.
    fn expansion(
        &self,
        mapping: MappingMacroId,
        verb: &str,
        parameter: VariableId,
        indices: &[Expr],
    ) -> Expansion {
        let model = &self.lowered.model;
        let mapping = &model.mapping_macros[mapping.index()];
        let parameter = model.variable(parameter).name;
        let name = mapping.name;
        let block = verb.to_lowercase();
        let path: String = indices
            .iter()
            .map(|e| format!("[{}]", quote(self.sources, e.span)))
            .collect();
        let mut description = vec![format!(
            "A {block} of `{parameter}` via the mapping macro {name}."
        )];
        if mapping.standard.is_none() {
            // The span is that of the macro's name, which the keywords precede.
            let file = self.sources.file(mapping.span);
            let line = file.text[..file.range(mapping.span).start]
                .rfind('\n')
                .map_or(0, |at| at + 1);
            description.extend(comments::above(self.sources, file.span(line..line)));
        }
        Expansion {
            name: Symbol::from(format!("{verb}{name}")),
            is_call: false,
            usage: format!("{verb} {parameter}{path} via {name}"),
            description: harmless(description),
            arguments: indices
                .iter()
                .map(|e| (Symbol::from("index"), e.span))
                .collect(),
            step_count: 0,
        }
    }

    /// Appends to `out` the steps that write `value` to `parameter[indices]`.
    pub(super) fn write(
        &mut self,
        frame: &VariableMap,
        parameter: VariableId,
        indices: Vec<Expr>,
        value: Expr,
        (span, group): (Span, Option<u32>),
        out: &mut Vec<Step>,
    ) {
        let Some(target) = frame.refs.get(&parameter).copied() else {
            return;
        };
        let Some(mapping) = target.mapping else {
            let path = indices.into_iter().map(PathStep::Index).collect();
            out.push(Step::Assign {
                variable: target.variable,
                path,
                value,
                group,
                span,
            });
            return;
        };
        let body = self.normal.mapping_macros[mapping.index()].write.clone();
        let start = out.len();
        let mut expansion = self.expansion(mapping, "Write", parameter, &indices);
        expansion
            .arguments
            .push((Symbol::from("value"), value.span));
        let indices = self.bind_unstable(indices, "index", &body, target.variable, out);
        let value = match count_value_uses(&body) {
            _ if self.needs_evaluation(&value) => Some(self.bind_operand("value", value, out)),
            0 => None,
            2.. if !is_name_or_literal(&value) => {
                let (bound, name) = self.bind_value("value", value, out);
                self.lowered.write_values.insert(bound);
                Some(name)
            }
            _ => self
                .bind_unstable(vec![value], "value", &body, target.variable, out)
                .pop(),
        };
        let mut copy = Instantiation {
            cx: self,
            target: target.variable,
            indices,
            value,
            renamed: HashMap::new(),
            yields: YieldTarget::Write(span),
        };
        let steps = copy.steps(&body);
        out.extend(steps);
        expansion.step_count = out.len() - start;
        if let Some(first) = out.get_mut(start) {
            self.lowered.marks.add(
                &mut self.lowered.model,
                first,
                vec![Mark::Expansion(expansion)],
            );
        }
    }

    /// Prepares the expressions in `list` for substitution into `body`, a block of a mapping macro, and returns their
    /// replacements.
    ///
    /// The macro might change a variable before it evaluates a substituted expression, which would then see the wrong
    /// value. An expression that reads such a variable is therefore bound to `name` by a step that is appended to
    /// `out`. `target` is the variable that the macro maps. This is skipped if `body` only awaits and yields.
    fn bind_unstable(
        &mut self,
        list: Vec<Expr>,
        name: &str,
        body: &[Step],
        target: VariableId,
        out: &mut Vec<Step>,
    ) -> Vec<Expr> {
        let simple = body
            .iter()
            .all(|s| matches!(s, Step::Await(_) | Step::Yield(_)));
        let mut assigned = assigned_variables(&[body]);
        assigned.push(target);
        let is_safe = |e: &Expr| {
            is_stable(e) || simple || is_path(e) && !assigned.iter().any(|v| mentions(e, *v))
        };
        list.into_iter()
            .map(|e| {
                if self.needs_evaluation(&e) {
                    self.bind_operand(name, e, out)
                } else if is_safe(&e) {
                    e
                } else {
                    self.bind_value(name, e, out).1
                }
            })
            .collect()
    }

    /// Returns `true` if the output must evaluate `operand` even on a path of the mapping macro that ignores it.
    fn needs_evaluation(&self, operand: &Expr) -> bool {
        self.lowered.language == TargetLanguage::StrictTla && may_fail(operand)
    }

    /// Binds an operand that [needs evaluation](Self::needs_evaluation), and returns its name.
    fn bind_operand(&mut self, name: &str, operand: Expr, out: &mut Vec<Step>) -> Expr {
        let (bound, name) = self.bind_value(name, operand, out);
        self.lowered.access_operands.insert(bound);
        name
    }

    /// Appends a step that binds `value` to a new name. Returns the name's id and an expression that refers to it.
    fn bind_value(&mut self, name: &str, value: Expr, out: &mut Vec<Step>) -> (BoundId, Expr) {
        let span = value.span;
        let bound = self.lowered.model.new_bound(name, span, 0);
        out.push(Step::Let {
            bound,
            value,
            author: false,
        });
        (bound, self.lowered.model.expr(ExprKind::Bound(bound), span))
    }

    /// Builds the expression `variable[i][j]…` for the given indices.
    pub(in crate::back::pluscal) fn indexed_variable(
        &mut self,
        variable: VariableId,
        indices: &[Expr],
        span: Span,
    ) -> Expr {
        let mut e = self.lowered.model.expr(ExprKind::Variable(variable), span);
        for i in indices {
            e = self
                .lowered
                .model
                .expr(ExprKind::Index(Box::new(e), Box::new(i.clone())), span);
        }
        e
    }
}

/// Returns `true` for a name followed by fields, such as `message.from`, which is short enough to repeat.
fn is_path(e: &Expr) -> bool {
    match &e.kind {
        ExprKind::Field(record, _) => is_path(record),
        _ => is_name_or_literal(e),
    }
}

/// Returns the value of `read` that `step` waits for, if `step` is `await read` or `await ~read`.
fn awaited_value(step: &Step, read: BoundId) -> Option<bool> {
    let is_read = |e: &Expr| matches!(e.kind, ExprKind::Bound(b) if b == read);
    let Step::Await(condition) = step else {
        return None;
    };
    match &condition.kind {
        ExprKind::Builtin(op, operands) if op.id == Op::Not => {
            operands.iter().all(is_read).then_some(false)
        }
        _ => is_read(condition).then_some(true),
    }
}

/// Returns `true` if every path through `body` has one `yield`, as its last step, and yields `TRUE` or `FALSE`.
fn yields_booleans(body: &[Step]) -> bool {
    let Some((last, before)) = body.split_last() else {
        return false;
    };
    let ends = match last {
        Step::Yield(value) => matches!(value.kind, ExprKind::Bool(_)),
        Step::If(..) | Step::Either(_) => last.inner().into_iter().all(yields_booleans),
        _ => false,
    };
    ends && !before.iter().any(has_yield)
}

/// Simplifies an `either` at the end of `steps` by removing the branches that only test names and then block.
fn without_blocked_branches(mut steps: Vec<Step>) -> Vec<Step> {
    let is_blocked = |arm: &[Step]| {
        arm.iter()
            .all(|step| matches!(step, Step::Await(e) if is_name_or_literal(e)))
            && matches!(
                arm.last(),
                Some(Step::Await(Expr {
                    kind: ExprKind::Bool(false),
                    ..
                }))
            )
    };
    let Some(Step::Either(arms)) = steps.last_mut() else {
        return steps;
    };
    if !arms.iter().all(|arm| is_blocked(arm)) {
        arms.retain(|arm| !is_blocked(arm));
    }
    if let [only] = &mut arms[..] {
        let only = std::mem::take(only);
        steps.pop();
        steps.extend(only);
    }
    steps
}

fn has_yield(s: &Step) -> bool {
    s.any(&|s| matches!(s, Step::Yield(_)))
}

/// Returns the number of occurrences of `$value` in a `write` block.
fn count_value_uses(body: &[Step]) -> usize {
    let mut count = 0;
    for s in body {
        s.each(&mut |s| {
            s.each_expr(&mut |e| count += e.count(&|e| matches!(e.kind, ExprKind::MappedValue)));
        });
    }
    count
}
