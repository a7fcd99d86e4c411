//! Strictness analysis.
//!
//! TLC evaluates a binding only when it is used, so an unused binding cannot fail. Generated code may evaluate a
//! fallible binding eagerly only if every path uses it.
//!
//! A wrongly strict name makes a node fail where the checker does not. A wrongly lazy one costs only time.

use std::collections::{HashMap, HashSet};

use crate::base::operators::Op;
use crate::ir::normal::{End, Normal, Step};
use crate::ir::production;
use crate::ir::resolved::{
    Argument, BoundId, Expr, ExprKind, LetDefinition, Model, OperatorId, VariableId,
};
use crate::middle::infer::{TypedModel, Types};
use crate::middle::plan::{Intrinsic, Plan};
use crate::middle::specialize::plain_parameters;

/// The names that generated code may evaluate where they are bound.
#[derive(Default)]
pub(crate) struct Strictness {
    /// The strict parameters of operators, and the strict definitions of `LET`s.
    names: HashSet<BoundId>,
    /// For each operator and each of its arguments, `true` if a call always evaluates the argument.
    arguments: HashMap<OperatorId, Vec<bool>>,
    /// The `ref` parameters for which every process passes a variable without a mapping macro. Reading or writing such
    /// a parameter never blocks.
    unmapped_refs: HashSet<VariableId>,
}

/// Analyzes the model as it is written.
///
/// The released signatures rest on the assumption that no loop is empty, but code must not. `assumes_nonempty` may
/// therefore be `true` only if the code is discarded.
pub(crate) fn of_written(written: &TypedModel, assumes_nonempty: bool) -> Strictness {
    analyze(
        &written.model,
        roots(written),
        &HashSet::new(),
        assumes_nonempty,
    )
}

/// Analyzes the plan of `written`.
pub(crate) fn of_plan(plan: &Plan, written: &TypedModel) -> Strictness {
    // The deployment evaluates indices of the written model.
    let roots = [roots(&plan.typed), roots(written)].concat();
    analyze(&plan.typed.model, roots, &plan.eager, false)
}

/// Returns the outermost expressions of all initial values, critical sections and uses of mapping macros.
pub(crate) fn code_of<'m>(model: &'m Model, normal: &'m Normal, types: &'m Types) -> Vec<&'m Expr> {
    let initials = model.variables.iter().map(|variable| &variable.initial);
    let mut all: Vec<_> = initials.filter_map(production::expression).collect();

    for section in normal.sections() {
        section.block.each_expr(&mut |e| all.push(e));
    }
    for usage in &types.mappings {
        for step in usage.read.iter().chain(&usage.write) {
            step.each(&mut |step| step.each_expr(&mut |e| all.push(e)));
        }
    }
    all
}

/// Returns the outermost expressions that the back end may translate, apart from the definitions of operators.
fn roots(typed: &TypedModel) -> Vec<&Expr> {
    let mut all = code_of(&typed.model, &typed.normal, &typed.types);
    all.extend(&typed.model.assumes);
    for process in &typed.model.processes {
        all.extend(production::expression(&process.selves));
        for argument in &process.arguments {
            if let Argument::Value(e) = argument {
                all.push(e);
            }
        }
    }
    all
}

fn analyze(
    model: &Model,
    roots: Vec<&Expr>,
    eager: &HashSet<BoundId>,
    assumes_nonempty: bool,
) -> Strictness {
    let found = Strictness {
        unmapped_refs: plain_parameters(model),
        ..Strictness::default()
    };
    let mut search = Search {
        model,
        eager,
        assumes_nonempty,
        pending: roots,
        found,
    };

    // An operator keeps its public method even if the plan has inlined all of its calls.
    for index in 0..model.operators.len() {
        search.operator(OperatorId(index as u32));
    }
    while let Some(root) = search.pending.pop() {
        search.visit(root);
    }
    search.found
}

/// A post-order traversal, which decides the callees and inner `LET`s of an expression before the expression itself.
struct Search<'m> {
    model: &'m Model,
    /// The definitions that the plan evaluates even if they are not used.
    eager: &'m HashSet<BoundId>,
    assumes_nonempty: bool,
    pending: Vec<&'m Expr>,
    found: Strictness,
}

impl Search<'_> {
    fn visit(&mut self, e: &Expr) {
        e.each_child(&mut |child| self.visit(child));
        if let ExprKind::Call(id, _) = e.kind {
            self.operator(id);
        } else if let ExprKind::Let(definitions, body) = &e.kind {
            self.definitions(definitions, body);
        }
    }

    fn operator(&mut self, id: OperatorId) {
        if self.found.arguments.contains_key(&id) {
            return;
        }

        // A recursive operator is never inlined, so a call evaluates all of its arguments. Its body waits, because it
        // may call an operator that is still being visited.
        let definition = &self.model.operators[id.index()];
        let parameters = &definition.parameters;
        self.found
            .arguments
            .insert(id, vec![true; parameters.len()]);
        if definition.recursive {
            return self.pending.push(&definition.body);
        }

        self.visit(&definition.body);
        self.parameters(parameters, &definition.body);
        let strict = parameters
            .iter()
            .map(|p| self.found.is_strict(*p))
            .collect();
        self.found.arguments.insert(id, strict);
    }

    fn parameters(&mut self, parameters: &[BoundId], body: &Expr) {
        for parameter in parameters {
            if self.found.uses(body, *parameter, self.assumes_nonempty) {
                self.found.names.insert(*parameter);
            }
        }
    }

    fn definitions(&mut self, definitions: &[LetDefinition], body: &Expr) {
        // A definition is strict if the body or a later strict definition always uses it.
        let mut evaluated = vec![body];
        for definition in definitions.iter().rev() {
            self.parameters(&definition.parameters, &definition.body);

            let is_used = |e: &&Expr| self.found.always_uses(e, definition.bound);
            let is_strict = self.eager.contains(&definition.bound)
                || definition.parameters.is_empty() && evaluated.iter().rev().any(is_used);
            if is_strict {
                self.found.names.insert(definition.bound);
                evaluated.push(&definition.body);
            }
        }
    }
}

impl Strictness {
    /// Returns `true` if the operator or `LET` that binds `name` evaluates it on every path. Its value may then be
    /// computed in advance, because an error in it would occur anyway.
    pub(crate) fn is_strict(&self, name: BoundId) -> bool {
        self.names.contains(&name)
    }

    /// Returns `true` if the rest of a block is certain to evaluate the name `bound`, unless it blocks first. The rest
    /// of the block consists of the steps `rest` and the final jump, call or branch `end`.
    pub(crate) fn is_always_used(&self, bound: BoundId, rest: &[Step], end: Option<&End>) -> bool {
        for (n, step) in rest.iter().enumerate() {
            // A `Let` is lazy, so it evaluates its value only if its own name is used.
            let is_forced = |name| self.is_always_used(name, &rest[n + 1..], end);
            if self.step_uses(step, bound)
                && !matches!(step, Step::Let { bound, .. } if !is_forced(*bound))
            {
                return true;
            }
        }
        match end {
            Some(End::If(c, ..)) => self.always_uses(c, bound),
            Some(End::Call(_, arguments, _)) => arguments
                .iter()
                .any(|a| matches!(a, Argument::Value(e) if self.always_uses(e, bound))),
            Some(End::Goto(_) | End::Return | End::Either(_)) | None => false,
        }
    }

    /// Returns `true` if the rest of a block is certain to evaluate the name `bound` before any step can block. The
    /// rest of the block consists of the steps `rest` and the final jump, call or branch `end`.
    pub(crate) fn is_used_before_blocking(
        &self,
        bound: BoundId,
        rest: &[Step],
        end: Option<&End>,
    ) -> bool {
        for step in rest {
            if !matches!(step, Step::Let { .. }) && self.step_uses(step, bound) {
                return true;
            }
            if self.may_stop(step) {
                return false;
            }
        }
        matches!(end, Some(End::If(c, ..)) if self.always_uses(c, bound))
    }

    /// Returns `true` if an expression of `step`, outside its branches, always evaluates `bound`.
    fn step_uses(&self, step: &Step, bound: BoundId) -> bool {
        let mut found = false;
        step.each_expr(&mut |e| found |= self.always_uses(e, bound));
        found
    }

    /// Returns `true` if execution may stop or fork at `step`, so that the steps after it are not certain to run. That
    /// covers blocking, a nondeterministic choice, and any failure other than an evaluation error.
    pub(crate) fn may_stop(&self, step: &Step) -> bool {
        match step {
            Step::Let { .. }
            | Step::Assign { .. }
            | Step::AssignMapped { .. }
            | Step::Print(_)
            | Step::Yield(_) => false,
            Step::Read { parameter, .. } | Step::Write { parameter, .. } => {
                !self.unmapped_refs.contains(parameter)
            }
            Step::Pick { .. } | Step::Await(_) | Step::Assert(_) | Step::Either(_) => true,
            Step::If(_, a, b) => a.iter().chain(b).any(|s| self.may_stop(s)),
        }
    }

    /// Returns `true` if evaluating `e` always evaluates `bound`.
    pub(crate) fn always_uses(&self, e: &Expr, bound: BoundId) -> bool {
        self.uses(e, bound, false)
    }

    /// Returns `true` if every evaluation of `e` needs the value of the name `bound`.
    ///
    /// The body of a quantifier or comprehension is not evaluated if its set is empty. A use of `bound` in such a body
    /// therefore counts only if `assume_nonempty` is `true`.
    fn uses(&self, e: &Expr, bound: BoundId, assume_nonempty: bool) -> bool {
        let uses = |e: &Expr| self.uses(e, bound, assume_nonempty);
        match Intrinsic::of(e) {
            Some((Intrinsic::Either | Intrinsic::Within, operands)) => return uses(&operands[0]),
            // The search may fail at once, so only its fallback decides.
            Some((Intrinsic::Indexed, _)) => return true,
            Some((Intrinsic::Try, operands)) => return operands.iter().all(uses),
            _ => {}
        }
        match &e.kind {
            ExprKind::Call(id, args) => {
                let strict = self.arguments.get(id).into_iter().flatten();
                args.iter()
                    .zip(strict)
                    .any(|(argument, is_strict)| *is_strict && uses(argument))
            }
            ExprKind::Bound(b) => *b == bound,
            ExprKind::If(c, a, b) => uses(c) || uses(a) && uses(b),
            ExprKind::And(items) | ExprKind::Or(items) => items.first().is_some_and(uses),
            ExprKind::Case(arms, other) => {
                let in_all = || {
                    arms.iter()
                        .map(|(_, value)| value)
                        .chain(other.as_deref())
                        .all(uses)
                };
                arms.first().is_some_and(|(guard, _)| uses(guard)) || in_all()
            }
            ExprKind::Builtin(op, args) if op.id == Op::Implies => args.first().is_some_and(uses),
            ExprKind::Quantified(_, bindings, body)
            | ExprKind::Function(bindings, body)
            | ExprKind::Map(body, bindings) => {
                bindings.first().is_some_and(|b| uses(&b.set)) || assume_nonempty && uses(body)
            }
            ExprKind::Filter(b, body) | ExprKind::Choose(b, body) => {
                uses(&b.set) || assume_nonempty && uses(body)
            }
            ExprKind::Let(definitions, body) => {
                let mut strict = definitions.iter().filter(|d| self.is_strict(d.bound));
                uses(body) || strict.any(|definition| uses(&definition.body))
            }
            ExprKind::Lambda(..) | ExprKind::CallBound(..) => false,
            _ => {
                let mut found = false;
                e.each_child(&mut |child| found |= uses(child));
                found
            }
        }
    }
}
