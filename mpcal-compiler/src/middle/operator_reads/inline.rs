//! Inlining of operator calls, which exposes the global variables that they read.
//!
//! ```text
//! Has(k) == k \in seen;  Has(a + 1)    ⇒   LET k == a + 1 IN k \in seen
//! SelectSeq(s, Has)                    ⇒   SelectSeq(s, LAMBDA item1 : item1 \in seen)
//! RECURSIVE F(_);  F(3)                ⇒   LET RECURSIVE F(_)  F(n) == … IN F(3)
//! ```

use std::mem::take;

use crate::base::source::Span;
use crate::ir::alpha_rename::{AlphaRenamer, Replacement};
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition, Model, OperatorId};

/// The maximum number of calls that are inlined into one expression, whose size could otherwise grow exponentially.
const MAX_CALLS: usize = 1_000;

/// Inlines the calls in `e` of the operators that `is_selected` accepts. Returns `true` if there was one.
pub(super) fn inline(
    model: &mut Model,
    e: &mut Expr,
    is_selected: &dyn Fn(&Model, OperatorId) -> bool,
) -> bool {
    let mut inliner = Inliner {
        model,
        is_selected,
        local: Vec::new(),
        call_count: 0,
    };
    inliner.expr(e);
    inliner.call_count > 0
}

struct Inliner<'m> {
    model: &'m mut Model,
    is_selected: &'m dyn Fn(&Model, OperatorId) -> bool,
    /// The recursive operators that an enclosing `LET` defines, with their names there.
    local: Vec<(OperatorId, BoundId)>,
    call_count: usize,
}

impl Inliner<'_> {
    fn expr(&mut self, e: &mut Expr) {
        let (ExprKind::Call(id, _) | ExprKind::OperatorRef(id)) = e.kind else {
            return e.each_child_mut(&mut |child| self.expr(child));
        };
        if self.call_count >= MAX_CALLS || !(self.is_selected)(self.model, id) {
            return e.each_child_mut(&mut |child| self.expr(child));
        }

        let ExprKind::Call(_, arguments) = &mut e.kind else {
            e.kind = self.eta_expand(id, e.span);
            return self.expr(e);
        };
        let arguments = take(arguments);
        self.call_count += 1;

        let mut inlined = match self.model.operators[id.index()].recursive {
            true => self.recursive_call(id, arguments, e.span),
            false => self.call(id, arguments, e.span),
        };
        inlined.each(&mut |node| self.model.regions.inherit(node.id, e.id));
        inlined.span = e.span;
        *e = inlined;
    }

    /// Returns a `LAMBDA` that calls the operator `id`.
    fn eta_expand(&mut self, id: OperatorId, span: Span) -> ExprKind {
        let mut names = Vec::new();
        let mut arguments = Vec::new();
        for n in 1..=self.model.operators[id.index()].parameters.len() {
            let name = self.model.new_bound(format!("item{n}"), span, 0);
            names.push(name);
            arguments.push(self.model.expr(ExprKind::Bound(name), span));
        }

        let call = self.model.expr(ExprKind::Call(id, arguments), span);
        ExprKind::Lambda(names, Box::new(call))
    }

    /// Returns the body of the operator `id` for these arguments.
    fn call(&mut self, id: OperatorId, arguments: Vec<Expr>, span: Span) -> Expr {
        let operator = self.model.operators[id.index()].clone();
        let mut renamer = AlphaRenamer::new(self.model);
        let mut definitions = Vec::new();
        let mut atoms = Vec::new();

        for (parameter, argument) in operator.parameters.into_iter().zip(arguments) {
            let is_operator = renamer.model.bound(parameter).arity > 0;
            match argument.kind {
                ExprKind::OperatorRef(passed) => {
                    let replacement = Replacement::Operator(passed, Vec::new());
                    renamer.operator_arguments.insert(parameter, replacement);
                }
                ExprKind::BuiltinRef(passed) => {
                    let replacement = Replacement::Builtin(passed);
                    renamer.operator_arguments.insert(parameter, replacement);
                }
                ExprKind::Bound(passed) | ExprKind::CallBound(passed, _) if is_operator => {
                    renamer.renamed.insert(parameter, passed);
                }
                ExprKind::Lambda(parameters, body) => definitions.push(LetDefinition {
                    bound: renamer.rename(parameter),
                    parameters,
                    body: *body,
                }),
                _ if is_atom(renamer.model, &argument) => atoms.push((parameter, argument.kind)),
                _ => definitions.push(LetDefinition {
                    bound: renamer.rename(parameter),
                    parameters: Vec::new(),
                    body: argument,
                }),
            }
        }

        let mut body = renamer.copy(&operator.body);
        substitute(&mut body, &atoms);
        if !definitions.is_empty() {
            let kind = ExprKind::Let(definitions, Box::new(body));
            body = self.model.expr(kind, span);
        }
        self.expr(&mut body);
        body
    }

    /// Returns a call of a local copy of the recursive operator `id`.
    fn recursive_call(&mut self, id: OperatorId, mut arguments: Vec<Expr>, span: Span) -> Expr {
        arguments.iter_mut().for_each(|one| self.expr(one));
        let call = |bound| match arguments.is_empty() {
            true => ExprKind::Bound(bound),
            false => ExprKind::CallBound(bound, arguments),
        };
        if let Some(&(_, bound)) = self.local.iter().find(|(known, _)| *known == id) {
            return self.model.expr(call(bound), span);
        }

        let operator = self.model.operators[id.index()].clone();
        let name = operator.name.replace('!', "");
        let arity = operator.parameters.len();
        let bound = self.model.new_bound(name, operator.span, arity);

        let mut renamer = AlphaRenamer::new(self.model);
        let parameters = operator.parameters.iter().map(|p| renamer.rename(*p));
        let parameters = parameters.collect();
        let mut body = renamer.copy(&operator.body);
        self.local.push((id, bound));
        self.expr(&mut body);
        self.local.pop();

        let definition = LetDefinition {
            bound,
            parameters,
            body,
        };
        let call = Box::new(self.model.expr(call(bound), span));
        self.model.expr(ExprKind::Let(vec![definition], call), span)
    }
}

/// Returns `true` for a name or a literal that means the same everywhere. An `EXCEPT` could capture `@`.
fn is_atom(model: &Model, e: &Expr) -> bool {
    match e.kind {
        ExprKind::Bound(bound) => &*model.bound(bound).name != "@",
        _ => matches!(
            e.kind,
            ExprKind::Bool(_)
                | ExprKind::Int(_)
                | ExprKind::Str(_)
                | ExprKind::SelfId
                | ExprKind::Constant(_)
                | ExprKind::Variable(_)
        ),
    }
}

fn substitute(e: &mut Expr, atoms: &[(BoundId, ExprKind)]) {
    e.each_child_mut(&mut |child| substitute(child, atoms));
    if let ExprKind::Bound(bound) = e.kind
        && let Some((_, atom)) = atoms.iter().find(|(parameter, _)| *parameter == bound)
    {
        e.kind = atom.clone();
    }
}
