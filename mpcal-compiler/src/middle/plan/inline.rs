//! Inlining: moves a set expression through operators and definitions to the place that uses it.
//!
//! A call becomes a `LET` of its arguments, so both have one policy. A set is substituted only if no use then builds or
//! scans it more often.

use std::rc::Rc;

use super::sets::is_composite;
use super::terms::{
    as_emptiness_test, as_filter, as_loop, as_loop_mut, builtin, children, is_name, is_path,
    mentions, node_count,
};
use super::unbuilt::is_infinite_function;
use super::{Callee, Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::evaluation::is_streamed;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition};
use crate::ir::types::Type;

/// The number of nested calls that the analyses of this module follow.
pub(super) const MAX_CALL_DEPTH: usize = 4;

/// The number of uses at which a set expression other than a view may be repeated.
const MAX_COPIES: usize = 4;

/// The part of a set that an expression needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Demand {
    Membership,
    Emptiness,
    /// Its size or its elements.
    Iteration,
    /// The built set.
    Value,
}

/// One use of a name.
#[derive(Clone, Copy)]
pub(super) struct Use {
    demand: Demand,
    is_in_loop: bool,
    call_depth: usize,
}

impl Use {
    pub(super) fn outermost(demand: Demand) -> Self {
        Self {
            demand,
            is_in_loop: false,
            call_depth: 0,
        }
    }
}

impl Planner<'_> {
    /// Adds the uses of `name` in `e` to `found`. `context` is the use of `e` itself.
    pub(super) fn find_uses(&self, e: &Expr, name: BoundId, context: Use, found: &mut Vec<Use>) {
        if is_name(e, name) {
            return found.push(context);
        }
        let needs = |demand| Use { demand, ..context };
        let repeated = Use {
            is_in_loop: true,
            ..needs(Demand::Value)
        };

        // A fallback is rare, so its scans are no reason to build a set.
        if let Some([attempt, _]) = self.as_shortcut(e) {
            return self.find_uses(attempt, name, context, found);
        }
        if let Some((set, _)) = as_emptiness_test(e) {
            return self.find_uses(set, name, needs(Demand::Emptiness), found);
        }
        if let Some((bindings, body)) = as_loop(e) {
            let is_tested = context.demand == Demand::Membership && as_filter(e).is_some();
            let set_use = if is_tested {
                context
            } else {
                needs(Demand::Iteration)
            };
            for binding in bindings {
                self.find_uses(&binding.set, name, set_use, found);
            }
            return self.find_uses(body, name, repeated, found);
        }
        if let ExprKind::Let(definitions, body) = &e.kind {
            for definition in definitions {
                let is_operator = !definition.parameters.is_empty();
                let body_use = if is_operator {
                    repeated
                } else {
                    needs(Demand::Iteration)
                };
                self.find_uses(&definition.body, name, body_use, found);
            }
            return self.find_uses(body, name, context, found);
        }

        let callee = self
            .inlinable(e)
            .filter(|_| context.call_depth < MAX_CALL_DEPTH);
        for (position, operand) in children(e).into_iter().enumerate() {
            if let Some(callee) = callee.as_ref().filter(|_| mentions(operand, name)) {
                let inside = Use {
                    call_depth: context.call_depth + 1,
                    ..context
                };
                let mut uses = Vec::new();
                self.find_uses(&callee.body, callee.parameters[position], inside, &mut uses);
                if is_name(operand, name) {
                    found.extend(uses);
                    continue;
                }
                let is_built = uses.iter().any(|found| found.demand == Demand::Value);
                let demand = if is_built {
                    Demand::Value
                } else {
                    Demand::Iteration
                };
                self.find_uses(operand, name, needs(demand), found);
                continue;
            }

            let operand_use = match (builtin(e).map(|(op, _)| op), position) {
                _ if matches!(e.kind, ExprKind::Lambda(..)) => repeated,
                _ if is_composite(e) && context.demand != Demand::Value => context,
                (Some(Op::In | Op::NotIn | Op::SubsetEq), 1) => needs(Demand::Membership),
                (Some(Op::Cardinality | Op::SubsetEq | Op::Intersection), _)
                | (Some(Op::Difference), 1) => needs(Demand::Iteration),
                (_, 0)
                    if matches!(
                        Intrinsic::of(e),
                        Some((Intrinsic::Fold | Intrinsic::Reversed, _))
                    ) =>
                {
                    needs(Demand::Iteration)
                }
                _ => needs(Demand::Value),
            };
            self.find_uses(operand, name, operand_use, found);
        }
    }

    /// Returns `true` if `name`, which stands for `value`, is declared small and can be.
    pub(super) fn is_small(&self, name: BoundId, value: &Expr) -> bool {
        let is_declared = self.small.find(self.model.borrow().bound(name)).is_some();
        is_declared
            && self
                .symbolic_form(value, MAX_CALL_DEPTH)
                .is_none_or(|form| !form.any(&mut is_infinite))
    }

    /// Returns `true` if evaluating `set` at each of `uses` is better than building it once.
    pub(super) fn should_substitute(&self, set: &Expr, uses: &[Use]) -> bool {
        let Some(form) = self.symbolic_form(set, MAX_CALL_DEPTH) else {
            return false;
        };
        let count = |demand| uses.iter().filter(|found| found.demand == demand).count();
        if count(Demand::Value) == uses.len() || !self.is_pure(set) {
            return false;
        }

        if is_infinite(&form) {
            return true;
        }

        let repeats = |demand| {
            uses.iter()
                .any(|found| found.is_in_loop && found.demand == demand)
        };
        if self.is_view(&form) && self.is_cheap(set) {
            return count(Demand::Value) <= 1 && !repeats(Demand::Value);
        }

        let has_cheap_arguments =
            self.callee(set).is_none() || children(set).into_iter().all(|e| self.is_cheap(e));
        let is_testable = self.is_testable(&form) && has_cheap_arguments;
        let scans: Vec<_> = uses
            .iter()
            .filter(|found| !(is_testable && found.demand == Demand::Membership))
            .collect();
        if uses.len() > MAX_COPIES
            || count(Demand::Value) > 0
            || scans.iter().any(|scan| scan.is_in_loop)
        {
            return false;
        }

        let is_narrow = as_filter(&form)
            .is_none_or(|(name, base, predicate)| self.candidates(name, base, predicate).is_some());
        let stops_early = is_testable || matches!(form.kind, ExprKind::Map(..));
        scans.len() <= 1
            || (stops_early && scans.len() - count(Demand::Emptiness) <= 1)
            || (is_testable && is_narrow)
    }

    /// Returns the symbolic set that `set` is, or that it returns through at most `depth` calls.
    pub(super) fn symbolic_form(&self, set: &Expr, depth: usize) -> Option<Expr> {
        // A value that may be `Nil` can be compared with `{}`, but not scanned.
        if !matches!(self.ty(set), Type::Set(_)) {
            return None;
        }
        match &set.kind {
            ExprKind::Let(_, body) => self.symbolic_form(body, depth),
            ExprKind::If(_, then, otherwise) => {
                let is_symbolic = [then, otherwise]
                    .iter()
                    .any(|set| self.symbolic_form(set, depth).is_some());
                is_symbolic.then(|| set.clone())
            }
            _ if self.is_symbolic(set) => Some(set.clone()),
            _ => {
                let form = self.symbolic_form(&self.inlinable(set)?.body, depth.checked_sub(1)?)?;

                // A process caches a constant set, which beats any scan.
                (!self.is_constant_collection(set) || self.is_testable(&form)).then_some(form)
            }
        }
    }

    /// Returns the operator that `call` calls, if it can be inlined.
    pub(super) fn inlinable(&self, call: &Expr) -> Option<Rc<Callee>> {
        self.callee(call).filter(|callee| {
            !callee.is_recursive && callee.parameters.len() == children(call).len()
        })
    }

    /// Takes `count` nodes from the budget, or returns `false` if too few are left.
    pub(super) fn spend(&self, count: usize) -> bool {
        let rest = self.budget.get().checked_sub(count);
        rest.inspect(|rest| self.budget.set(*rest)).is_some()
    }

    /// Inlines the operators that hide the form of `set`, and moves the `LET`s around it to `definitions`.
    pub(super) fn expose(&self, set: &mut Expr, definitions: &mut Vec<LetDefinition>) {
        while self.symbolic_form(set, MAX_CALL_DEPTH).is_some() {
            if let ExprKind::Let(inner, body) = &mut set.kind {
                definitions.append(inner);
                *set = (**body).clone();
            } else if let Some(body) = self.inline(set, Demand::Iteration) {
                *set = body;
            } else {
                return;
            }
        }
    }

    /// Inlines each definition without parameters that names the [streamed](is_streamed) set of a search in `e`.
    ///
    /// This ignores the budget, because the checker accepts such a search even if the set is too large to build.
    pub(super) fn expose_streams(&self, e: &mut Expr) {
        e.each_child_mut(&mut |child| self.expose_streams(child));

        let is_search = matches!(e.kind, ExprKind::Quantified(..) | ExprKind::Choose(..));
        let Some((bindings, _)) = as_loop_mut(e).filter(|_| is_search) else {
            return;
        };
        for binding in bindings {
            if let Some(set) = self.named_stream(&binding.set) {
                *binding.set = set;
            }
        }
    }

    /// Returns the streamed set that `name` stands for.
    pub(super) fn named_stream(&self, name: &Expr) -> Option<Expr> {
        if !matches!(&name.kind, ExprKind::Call(_, arguments) if arguments.is_empty()) {
            return None;
        }

        let callee = self.inlinable(name)?;
        if is_streamed(&callee.body) {
            return Some(self.copy(&callee.body));
        }
        self.named_stream(&callee.body)
    }

    /// Inlines `call` if the call would build a set or convert a collection.
    pub(super) fn simplify_call(&self, call: &Expr) -> Option<Expr> {
        let callee = self.inlinable(call)?;
        let arguments = children(call);
        let gains = |(argument, parameter): (&&Expr, &BoundId)| {
            let ty = self.payload_type(argument);
            let is_collection = matches!(ty, Type::Set(_) | Type::Seq(_) | Type::Function(..));
            let declared = self.bound_type(*parameter);
            let is_literal = matches!(argument.kind, ExprKind::Set(_) | ExprKind::Tuple(_));
            if is_collection && !is_literal && ty != declared && self.ty(argument) != declared {
                return true;
            }

            let mut uses = Vec::new();
            if self.symbolic_form(argument, MAX_CALL_DEPTH).is_some() {
                self.find_uses(
                    &callee.body,
                    *parameter,
                    Use::outermost(Demand::Value),
                    &mut uses,
                );
            }
            !self.is_small(*parameter, argument) && self.should_substitute(argument, &uses)
        };

        let reaches_cache = self.is_in_process.get()
            && !self.is_constant_collection(call)
            && self.summary(call)?.builds_constant;

        // The cost of `kSubset` is a polynomial only if the analysis sees the size.
        let has_exponent = matches!(Intrinsic::of(&callee.body), Some((Intrinsic::KSubset, _)));
        if reaches_cache || has_exponent || arguments.iter().zip(&callee.parameters).any(gains) {
            return self.inline(call, Demand::Value);
        }
        None
    }

    /// Returns the simplified body of the operator that `call` calls, in the types of the arguments.
    pub(super) fn inline(&self, call: &Expr, demand: Demand) -> Option<Expr> {
        let (definitions, body) = self.expand(call)?;
        Some(self.simplify_let(definitions, body, demand))
    }

    /// Returns definitions of the arguments of `call`, and a copy of its operator's body that uses them.
    pub(super) fn expand(&self, call: &Expr) -> Option<(Vec<LetDefinition>, Expr)> {
        let callee = self.inlinable(call)?;
        if !self.spend(node_count(&callee.body)) {
            return None;
        }

        let mut body = self.copy(&callee.body);
        if self.is_built_in(body.span) {
            relocate(&mut body, call);
        }
        let mut definitions = Vec::new();
        for (argument, parameter) in children(call).into_iter().zip(&callee.parameters) {
            // The element type of an empty literal is arbitrary, so the body must not adopt it.
            let argument = match argument.kind {
                ExprKind::Set(_) | ExprKind::Tuple(_) if children(argument).is_empty() => {
                    self.cast(argument.clone(), &self.bound_type(*parameter))
                }
                _ => argument.clone(),
            };
            let value = if self.is_small(*parameter, &argument) {
                let name = self.copy_name(*parameter);
                self.types.borrow_mut().bounds[name.index()] = self.ty(&argument);
                self.note_definition(name, &argument);
                definitions.push(self.definition(name, argument));
                self.name(name)
            } else if is_path(&argument) {
                argument
            } else {
                let spelling = self.model.borrow().bound(*parameter).name;
                self.define(&spelling, argument, &mut definitions)
            };
            self.substitute(&mut body, *parameter, &value);
        }

        self.narrow_types(&mut body);
        Some((definitions, body))
    }

    /// Runs `phase` on the body of `definition`. The result of an operator keeps its type, which its calls have too.
    pub(super) fn rewrite_definition(
        &self,
        definition: &mut LetDefinition,
        phase: fn(&Self, &mut Expr),
    ) {
        let ty = self.ty(&definition.body);
        phase(self, &mut definition.body);
        if !definition.parameters.is_empty() {
            definition.body = self.cast(definition.body.clone(), &ty);
        }
    }

    /// Simplifies a `LET` operator, and brings it into scope.
    ///
    /// A call has the cost of the simplified body. It inlines the written one, because the simplified body may evaluate
    /// an argument that is an infinite set.
    fn simplify_operator(&self, definition: &mut LetDefinition) {
        let written = definition.clone();
        self.enter_definition(&written);
        self.rewrite_definition(definition, Self::simplify);

        self.enter_definition(definition);
        self.summary(&self.node(
            ExprKind::CallBound(definition.bound, Vec::new()),
            Type::Value,
        ));
        self.enter_definition(&written);
    }

    /// Substitutes the definitions that gain from it, and simplifies the others and `body`.
    pub(super) fn simplify_let(
        &self,
        mut definitions: Vec<LetDefinition>,
        mut body: Expr,
        demand: Demand,
    ) -> Expr {
        let mut position = 0;
        while let Some((definition, later)) = definitions[position..].split_first_mut() {
            let is_operator = !definition.parameters.is_empty();
            if is_operator {
                self.simplify_operator(definition);
            } else {
                self.rewrite_definition(definition, Self::simplify);
                self.enter_definition(definition);
            }

            let is_lazy = !is_operator && !self.eager.borrow().contains(&definition.bound);
            let mut uses = Vec::new();
            if is_lazy
                && !self.is_small(definition.bound, &definition.body)
                && self
                    .symbolic_form(&definition.body, MAX_CALL_DEPTH)
                    .is_some()
            {
                let rest = self.let_in(later.to_vec(), body.clone());
                self.find_uses(&rest, definition.bound, Use::outermost(demand), &mut uses);
            }
            let is_substituted = self.should_substitute(&definition.body, &uses)
                && self.spend(node_count(&definition.body) * (uses.len() - 1));
            let is_unbuildable = is_lazy
                && is_infinite_function(&definition.body)
                && self.spend(node_count(&definition.body));
            if !is_substituted && !is_unbuildable {
                position += 1;
                continue;
            }

            for user in later
                .iter_mut()
                .map(|later| &mut later.body)
                .chain([&mut body])
            {
                self.substitute(user, definition.bound, &definition.body);
            }
            definitions.remove(position);
        }

        self.simplify(&mut body);
        self.let_in(definitions, body)
    }
}

/// Gives all nodes of `e` the span of `call`, so that diagnostics point into the user's text.
fn relocate(e: &mut Expr, call: &Expr) {
    e.span = call.span;
    e.each_child_mut(&mut |child| relocate(child, call));
}

/// Returns `true` if the form of `set` suggests that it cannot be built at all.
pub(super) fn is_infinite(set: &Expr) -> bool {
    let is_unbounded = |e: &Expr| {
        matches!(
            builtin(e),
            Some((Op::Nat | Op::Int | Op::String | Op::Seq, _))
        )
    };
    is_unbounded(set) || (is_composite(set) && set.any(&mut |e| is_unbounded(e)))
}
