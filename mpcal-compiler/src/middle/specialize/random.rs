//! Hoisting of `RandomElement(S)` into a nondeterministic `Pick` step, because expressions must be pure.
//!
//! A `Pick` blocks on an empty set. `RandomElement({})` must fail instead, but only if it is evaluated. If a call is
//! always evaluated, a check for the empty set is inserted before its `Pick`. If a call may be skipped, its `Pick`
//! chooses either `<<item>>` or, when there is nothing to pick, `<<>>`. The check then happens where the item is used:
//!
//! ```text
//! x := IF c THEN RandomElement(S) ELSE 0
//!   ⇒  with (element \in IF c /\ S # {} THEN {<<item>> : item \in S} ELSE {<<>>})
//!        x := IF c THEN (CASE Assert(element # <<>>, …) -> Head(element)) ELSE 0
//! ```
//!
//! A call inside a quantifier or other binder is not hoisted, because `S` may depend on the bound names.

use crate::base::operators::Op;
use crate::base::source::Span;
use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::alpha_rename::free::bound_by;
use crate::ir::normal::Step;
use crate::ir::resolved::{Binding, Expr, ExprKind, Model};

/// Moves each call of `RandomElement` out of the expressions of `step`, into a separate step that picks the element.
/// The new steps are appended to `before`.
pub(super) fn hoist_from_step(model: &mut Model, step: &mut Step, before: &mut Vec<Step>) {
    // A `Let` is evaluated lazily, so nothing may be hoisted out of it.
    if !matches!(step, Step::Let { .. }) {
        // Normalization has moved each read out of its expression, which may not use the value.
        let is_lazy = matches!(step, Step::Read { .. });
        let mut hoister = RandomHoister {
            model,
            before,
            guards: Vec::new(),
        };
        step.each_expr_mut(&mut |e| hoister.hoist(e, is_lazy));
    }
}

/// Moves each call of `RandomElement` out of `condition`, into a separate step that picks the element. The new steps
/// are appended to `before`.
pub(super) fn hoist_from_condition(
    model: &mut Model,
    condition: &mut Expr,
    before: &mut Vec<Step>,
) {
    RandomHoister {
        model,
        before,
        guards: Vec::new(),
    }
    .hoist(condition, false);
}

struct RandomHoister<'a> {
    model: &'a mut Model,
    before: &'a mut Vec<Step>,
    /// The conditions under which the expression being visited is evaluated, outermost first. Each is paired with its
    /// required truth value. Inside the `ELSE` branch of `IF c`, for example, the list includes `(c, false)`.
    guards: Vec<(Expr, bool)>,
}

impl RandomHoister<'_> {
    /// Hoists the calls of `RandomElement` out of `e`.
    ///
    /// `is_lazy` is `true` if `e` may be skipped even when all the conditions in `guards` hold. An operator's argument
    /// is an example: it is evaluated only if the operator uses it.
    fn hoist(&mut self, e: &mut Expr, is_lazy: bool) {
        if !bound_by(e).is_empty() || !e.any(&mut is_random) {
            return;
        }
        let depth = self.guards.len();
        match &mut e.kind {
            ExprKind::And(items) => items
                .iter_mut()
                .for_each(|item| self.assume(item, true, is_lazy)),
            ExprKind::Or(items) => items
                .iter_mut()
                .for_each(|item| self.assume(item, false, is_lazy)),
            ExprKind::Builtin(op, args) if op.id == Op::Implies => {
                args.iter_mut()
                    .for_each(|item| self.assume(item, true, is_lazy));
            }
            ExprKind::If(condition, then, otherwise) => {
                self.arm(condition, then, is_lazy);
                self.hoist(otherwise, is_lazy);
            }
            ExprKind::Case(arms, other) => {
                arms.iter_mut()
                    .for_each(|(condition, value)| self.arm(condition, value, is_lazy));
                other
                    .iter_mut()
                    .for_each(|value| self.hoist(value, is_lazy));
            }
            // An operator evaluates an argument only if it uses the parameter.
            ExprKind::Call(_, args)
            | ExprKind::CallBound(_, args)
            | ExprKind::CallConstant(_, args) => {
                args.iter_mut()
                    .for_each(|argument| self.hoist(argument, true));
            }
            _ => e.each_child_mut(&mut |child| self.hoist(child, is_lazy)),
        }
        self.guards.truncate(depth);
        if let ExprKind::Builtin(op, args) = &mut e.kind
            && op.id == Op::RandomElement
        {
            let Some(set) = args.pop() else { return };
            let is_always_evaluated = !is_lazy && self.guards.is_empty();
            e.kind = if is_always_evaluated {
                self.pick(set, e.span)
            } else {
                self.pick_optional(set, e.span)
            };
        }
    }

    /// Hoists the calls of `RandomElement` out of `condition`. Then records in `guards` that the following expressions
    /// are evaluated only if `condition` equals `holds`.
    fn assume(&mut self, condition: &mut Expr, holds: bool, is_lazy: bool) {
        self.hoist(condition, is_lazy);
        self.guards.push((condition.clone(), holds));
    }

    /// Hoists the calls of `RandomElement` out of one arm of an `IF` or `CASE`. Then records in `guards` that the later
    /// arms are evaluated only if `condition` is false.
    fn arm(&mut self, condition: &mut Expr, value: &mut Expr, is_lazy: bool) {
        self.assume(condition, true, is_lazy);
        self.hoist(value, is_lazy);
        if let Some((_, holds)) = self.guards.last_mut() {
            *holds = false;
        }
    }

    /// Translates a call `RandomElement(set)` that is always evaluated. Appends steps to `before` that fail if `set` is
    /// empty, and otherwise pick an element. Returns the name that is bound to the element.
    fn pick(&mut self, set: Expr, span: Span) -> ExprKind {
        let is_nonempty = self.is_nonempty(&set, span);
        let check = self.assertion(is_nonempty, span);
        let bound = self.model.new_bound("element", span, 0);
        self.before
            .extend([Step::Await(check), Step::Pick { bound, set }]);
        ExprKind::Bound(bound)
    }

    /// Translates a call `RandomElement(set)` that may be skipped, such as one in a branch of an `IF`.
    ///
    /// Appends a step to `before` that picks an element. The step picks nothing if `set` is empty or the conditions in
    /// `guards` do not hold. The returned expression evaluates to the element, or fails if none was picked.
    fn pick_optional(&mut self, set: Expr, span: Span) -> ExprKind {
        let mut conditions = Vec::new();
        for (guard, holds) in &self.guards {
            let guard = AlphaRenamer::new(self.model).copy(guard);
            let negated = |guard| ExprKind::Builtin(Op::Not.row(), vec![guard]);
            conditions.push(if *holds {
                guard
            } else {
                self.model.expr(negated(guard), span)
            });
        }
        conditions.push(self.is_nonempty(&set, span));
        let item = self.model.new_bound("item", span, 0);
        let bound = self.model.new_bound("element", span, 0);
        let mut node = |kind| self.model.expr(kind, span);

        let present = ExprKind::Tuple(vec![node(ExprKind::Bound(item))]);
        let binding = Binding {
            names: vec![item],
            tuple: false,
            set: Box::new(set),
        };
        let present = ExprKind::Map(Box::new(node(present)), vec![binding]);
        let absent = ExprKind::Set(vec![node(ExprKind::Tuple(Vec::new()))]);
        let [condition, present, absent] =
            [ExprKind::And(conditions), present, absent].map(|k| Box::new(node(k)));
        self.before.push(Step::Pick {
            bound,
            set: node(ExprKind::If(condition, present, absent)),
        });

        let operands = vec![
            node(ExprKind::Bound(bound)),
            node(ExprKind::Tuple(Vec::new())),
        ];
        let is_present = node(ExprKind::Builtin(Op::NotEqual.row(), operands));
        let element = ExprKind::Builtin(Op::Head.row(), vec![node(ExprKind::Bound(bound))]);
        let element = node(element);
        ExprKind::Case(vec![(self.assertion(is_present, span), element)], None)
    }

    /// Returns `set # {}`.
    fn is_nonempty(&mut self, set: &Expr, span: Span) -> Expr {
        let operands = vec![
            AlphaRenamer::new(self.model).copy(set),
            self.model.expr(ExprKind::Set(Vec::new()), span),
        ];
        self.model
            .expr(ExprKind::Builtin(Op::NotEqual.row(), operands), span)
    }

    /// Builds the check that `RandomElement` is not applied to the empty set: `Assert(has_element, "…")`.
    fn assertion(&mut self, has_element: Expr, span: Span) -> Expr {
        let message = self.model.expr(
            ExprKind::Str("RandomElement is applied to the empty set".into()),
            span,
        );
        self.model.expr(
            ExprKind::Builtin(Op::Assert.row(), vec![has_element, message]),
            span,
        )
    }
}

fn is_random(e: &Expr) -> bool {
    matches!(&e.kind, ExprKind::Builtin(op, _) if op.id == Op::RandomElement)
}
