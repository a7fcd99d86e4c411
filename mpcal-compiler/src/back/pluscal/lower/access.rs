//! Lowering of reads and writes of `ref` parameters.
//!
//! Each access becomes the steps of its mapping macro, applied to the variable that the parameter refers to. An access
//! without a mapping macro becomes a plain binding or assignment.

use std::collections::HashMap;

use super::super::instantiate::{Instantiation, YieldTarget};
use super::super::merge::is_name_or_literal;
use super::{Lowerer, TargetLanguage, VariableMap};
use crate::base::source::Span;
use crate::ir::normal::Step;
use crate::ir::resolved::{BoundId, Expr, ExprKind, Initial, PathStep, Variable, VariableId, VariableKind};

impl Lowerer<'_, '_> {
    /// Appends to `out` the steps that read `parameter[indices]` and bind the result to `bound`.
    pub(super) fn read(
        &mut self,
        frame: &VariableMap,
        bound: BoundId,
        parameter: VariableId,
        indices: Vec<Expr>,
        span: Span,
        out: &mut Vec<Step>,
    ) {
        let Some(target) = frame.refs.get(&parameter).copied() else { return };
        let Some(mapping) = target.mapping else {
            let value = self.indexed_variable(target.variable, &indices, span);
            out.push(Step::Let { bound, value, author: false });
            return;
        };
        let body = self.normal.mapping_macros[mapping.index()].read.clone();
        let indices = self.bind_unstable(indices, &body, out);
        let mut copy = Instantiation {
            cx: self,
            target: target.variable,
            indices,
            value: None,
            renamed: HashMap::new(),
            yields: YieldTarget::None,
        };
        // If the only `yield` is the last statement, it becomes a plain binding. Otherwise each `yield` assigns a read
        // temporary.
        if let Some((Step::Yield(_), before)) = body.split_last() {
            if !before.iter().any(has_yield) {
                copy.yields = YieldTarget::Bind(bound);
                let steps = copy.steps(&body);
                out.extend(steps);
                return;
            }
        }
        let name = copy.cx.lowered.model.bound(bound).name;
        copy.cx.lowered.model.variables.push(Variable {
            name,
            span,
            kind: VariableKind::Local,
            initial: Initial::None,
            is_durable: false,
        });
        let value = VariableId(copy.cx.lowered.model.variables.len() as u32 - 1);
        copy.cx.lowered.read_temporaries.insert(value);
        copy.yields = YieldTarget::Assign(value);
        let steps = copy.steps(&body);
        out.extend(steps);
        let value = self.lowered.model.expr(ExprKind::Variable(value), span);
        out.push(Step::Let { bound, value, author: false });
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
        let Some(target) = frame.refs.get(&parameter).copied() else { return };
        let Some(mapping) = target.mapping else {
            let path = indices.into_iter().map(PathStep::Index).collect();
            out.push(Step::Assign { variable: target.variable, path, value, group, span });
            return;
        };
        let body = self.normal.mapping_macros[mapping.index()].write.clone();
        let indices = self.bind_unstable(indices, &body, out);
        let value = match count_value_uses(&body) {
            0 => None,
            2.. if self.lowered.language == TargetLanguage::Tla && !is_name_or_literal(&value) => {
                let (bound, name) = self.bind_value(value, out);
                self.lowered.write_values.insert(bound);
                Some(name)
            }
            _ => self.bind_unstable(vec![value], &body, out).pop(),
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
    }

    /// Prepares the expressions in `list` for substitution into `body`, a block of a mapping macro, and returns their
    /// replacements.
    ///
    /// The macro might change a variable before it evaluates a substituted expression, which would then see the wrong
    /// value. An expression that reads a variable is therefore replaced by a name, and a step that binds the name is
    /// appended to `out`. This is skipped if `body` only awaits and yields.
    fn bind_unstable(&mut self, list: Vec<Expr>, body: &[Step], out: &mut Vec<Step>) -> Vec<Expr> {
        let simple = body.iter().all(|s| matches!(s, Step::Await(_) | Step::Yield(_)));
        list.into_iter()
            .map(|e| if crate::middle::normalize::is_stable(&e) || simple { e } else { self.bind_value(e, out).1 })
            .collect()
    }

    /// Appends a step that binds `value` to a new name. Returns the name's id and an expression that refers to it.
    fn bind_value(&mut self, value: Expr, out: &mut Vec<Step>) -> (BoundId, Expr) {
        let span = value.span;
        let bound = self.lowered.model.new_bound("value", span, 0);
        out.push(Step::Let { bound, value, author: false });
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
            e = self.lowered.model.expr(ExprKind::Index(Box::new(e), Box::new(i.clone())), span);
        }
        e
    }
}

fn has_yield(s: &Step) -> bool {
    let mut found = false;
    s.each(&mut |s| found |= matches!(s, Step::Yield(_)));
    found
}

/// Returns the number of occurrences of `$value` in a `write` block.
fn count_value_uses(body: &[Step]) -> usize {
    let mut count = 0;
    for s in body {
        s.each(&mut |s| {
            s.each_expr(&mut |e| {
                e.any(&mut |e| {
                    count += usize::from(matches!(e.kind, ExprKind::MappedValue));
                    false
                });
            });
        });
    }
    count
}
