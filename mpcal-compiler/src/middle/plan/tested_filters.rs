//! Filters that a membership test reaches through a name.
//!
//! The checker unfolds the right side of `\in` and `\subseteq`, and applies a filter's predicate only to the tested
//! elements. Building the named set could fail at another element, so the filter is copied to the test:
//!
//! ```text
//! LET all == {x \in S : f[x] > 0} IN IF k \in all THEN all ELSE {}
//!     ⇒   LET all == … IN IF k \in {x \in S : f[x] > 0} THEN all ELSE {}
//! ```
//!
//! If that would repeat a scan in a loop, the copy is only the fallback of a test of the built set.

use std::collections::{HashMap, HashSet};

use super::inline::MAX_CALL_DEPTH;
use super::terms::{as_filter, as_loop, builtin, children, mentions, node_count};
use super::{Planner, INLINING_BUDGET};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition};
use crate::ir::types::Type;

/// The place at which a node would build a set. An earlier place is reached less often.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    /// A constant, which a process builds once.
    Constant,
    /// A lazy name, inside this many loops and `LET` operators.
    Name(usize),
    /// The test itself, where the other rules keep a filter unbuilt.
    Test,
}

/// A copy of a set that shows a filter which can fail.
struct Unfolded {
    set: Expr,
    /// The earliest origin of its filters.
    origin: Origin,
    /// `true` if a test of the copy needs no scan.
    is_testable: bool,
    /// `true` if a predicate starts a recursion.
    may_diverge: bool,
}

/// The traversal of one expression.
struct Unfolder<'p, 'm> {
    planner: &'p Planner<'m>,
    /// The lazy names met so far, with their values. Ids are unique, so a name can stay after its scope has ended.
    definitions: HashMap<BoundId, (Expr, Origin)>,
    /// The names whose value has been copied, and which may therefore have lost their last use.
    copied: HashSet<BoundId>,
    loop_depth: usize,
    rewritten_count: usize,
}

impl Planner<'_> {
    /// Copies each named filter that can fail to the membership tests of it in `e`.
    pub(super) fn expose_tested_filters(&self, e: &mut Expr) {
        let outer_budget = self.budget.replace(INLINING_BUDGET);
        let mut unfolder = Unfolder {
            planner: self,
            definitions: HashMap::new(),
            copied: HashSet::new(),
            loop_depth: 0,
            rewritten_count: 0,
        };
        unfolder.visit(e);
        self.budget.set(outer_budget);
    }
}

impl Unfolder<'_, '_> {
    fn visit(&mut self, e: &mut Expr) {
        if let ExprKind::Let(definitions, body) = &mut e.kind {
            for definition in definitions.iter_mut() {
                let is_operator = !definition.parameters.is_empty();
                self.visit_repeated(&mut definition.body, is_operator);
                self.enter(definition);
            }
            self.visit(body);
            return self.remove_unused(definitions, body);
        }

        let repeated = match &e.kind {
            ExprKind::Lambda(_, body) => Some(body.id),
            _ => as_loop(e).map(|(_, body)| body.id),
        };
        e.each_child_mut(&mut |child| self.visit_repeated(child, repeated == Some(child.id)));

        let outer_span = self.planner.span.replace(e.span);
        let budget = self.planner.budget.get();
        match self.unfolded_test(e).or_else(|| self.inlined_tests(e)) {
            Some(rewritten) => {
                let regions = &mut self.planner.model.borrow_mut().regions;
                regions.inherit(rewritten.id, e.id);
                *e = rewritten;
            }
            // An attempt to unfold a set is bounded by its call depth, whereas one to inline a call needs the budget.
            None if builtin(e).is_some() => self.planner.budget.set(budget),
            None => {}
        }
        self.planner.span.set(outer_span);
    }

    fn visit_repeated(&mut self, e: &mut Expr, is_repeated: bool) {
        self.loop_depth += usize::from(is_repeated);
        self.visit(e);
        self.loop_depth -= usize::from(is_repeated);
    }

    fn enter(&mut self, definition: &LetDefinition) {
        self.planner.enter_definition(definition);

        let is_eager = self.planner.eager.borrow().contains(&definition.bound);
        if definition.parameters.is_empty() && !is_eager {
            let entry = (definition.body.clone(), Origin::Name(self.loop_depth));
            self.definitions.insert(definition.bound, entry);
        }
    }

    fn remove_unused(&self, definitions: &mut Vec<LetDefinition>, body: &Expr) {
        for position in (0..definitions.len()).rev() {
            let name = definitions[position].bound;
            let later = definitions[position + 1..].iter().map(|later| &later.body);
            if self.copied.contains(&name) && !later.chain([body]).any(|e| mentions(e, name)) {
                definitions.remove(position);
            }
        }
    }

    /// Rewrites `test` if it is a membership test of a named filter that can fail.
    fn unfolded_test(&mut self, test: &Expr) -> Option<Expr> {
        let planner = self.planner;
        let (op @ (Op::In | Op::NotIn | Op::SubsetEq), [left, set]) = builtin(test)? else {
            return None;
        };
        let unfolded = self.unfold(set, Origin::Test, MAX_CALL_DEPTH)?;
        if !planner.is_pure(&unfolded.set) {
            return None;
        }

        self.rewritten_count += 1;

        // A fallback cannot help if building the set never ends. The checker builds a constant too.
        let is_repeated = unfolded.origin < Origin::Name(self.loop_depth);
        let prefers_built = unfolded.origin == Origin::Constant
            || (is_repeated && !unfolded.is_testable && !unfolded.may_diverge);
        if prefers_built && planner.is_pure(left) {
            let fallback = planner.test(planner.copy(left), op, unfolded.set);
            return Some(planner.or_else(test.clone(), fallback));
        }
        Some(planner.test(left.clone(), op, unfolded.set))
    }

    /// Inlines `call` if its operator tests membership in an argument that is a filter which can fail.
    fn inlined_tests(&mut self, call: &Expr) -> Option<Expr> {
        let planner = self.planner;
        planner.inlinable(call)?;

        let parameter = Origin::Name(self.loop_depth);
        let budget = planner.budget.get();
        let has_filter = children(call)
            .into_iter()
            .any(|argument| self.unfold(argument, parameter, MAX_CALL_DEPTH).is_some());
        planner.budget.set(budget);
        if !has_filter {
            return None;
        }

        let (mut definitions, mut body) = planner.expand(call)?;
        definitions.iter().for_each(|argument| self.enter(argument));
        let earlier_count = self.rewritten_count;
        self.visit(&mut body);
        if self.rewritten_count == earlier_count {
            return None;
        }

        self.remove_unused(&mut definitions, &body);
        Some(planner.cast(planner.let_in(definitions, body), &planner.ty(call)))
    }

    /// Follows `set` through names, at most `call_depth` calls and the sets of filters. Returns `None` unless that leads to
    /// a filter that can fail and that a node would build.
    fn unfold(&mut self, set: &Expr, origin: Origin, call_depth: usize) -> Option<Unfolded> {
        let planner = self.planner;
        if !matches!(planner.ty(set), Type::Set(_)) || planner.is_opaque(set) {
            return None;
        }

        let (mut definitions, body) = match &set.kind {
            ExprKind::Filter(..) => return self.unfold_filter(set, origin, call_depth),
            ExprKind::Bound(name) => return self.unfold_name(*name, origin, call_depth),
            ExprKind::Let(definitions, body) => (definitions.clone(), (**body).clone()),

            // The other rules test such a constant in place.
            _ if planner.is_constant_collection(set)
                && planner.symbolic_form(set, MAX_CALL_DEPTH).is_some() =>
            {
                return None
            }
            _ if call_depth == 0 => return None,
            _ => planner.expand(set)?,
        };

        let is_call = !matches!(set.kind, ExprKind::Let(..));
        let origin = if planner.is_constant_collection(set) {
            Origin::Constant
        } else {
            origin
        };
        definitions.iter().for_each(|local| self.enter(local));
        let unfolded = self.unfold(&body, origin, call_depth - usize::from(is_call))?;

        self.remove_unused(&mut definitions, &unfolded.set);
        let has_scan = definitions
            .iter()
            .any(|local| !planner.is_cheap(&local.body));
        Some(Unfolded {
            set: planner.let_in(definitions, unfolded.set),
            is_testable: unfolded.is_testable && !has_scan,
            ..unfolded
        })
    }

    fn unfold_name(&mut self, name: BoundId, outer: Origin, call_depth: usize) -> Option<Unfolded> {
        let (value, inner) = self.definitions.get(&name)?;
        let origin = outer.min(*inner);
        if !self.planner.spend(node_count(value)) {
            return None;
        }

        let value = self.planner.copy(value);
        let unfolded = self.unfold(&value, origin, call_depth)?;
        self.copied.insert(name);
        Some(unfolded)
    }

    fn unfold_filter(&mut self, set: &Expr, origin: Origin, call_depth: usize) -> Option<Unfolded> {
        let planner = self.planner;
        let (name, base, predicate) = as_filter(set)?;
        let can_fail = origin != Origin::Test
            && (!planner.is_total_in(predicate, &[(name, base)])
                || planner.uses_argument(predicate));

        let base = match self.unfold(base, origin, call_depth) {
            Some(unfolded) => unfolded,
            None if can_fail => Unfolded {
                set: base.clone(),
                origin,
                is_testable: planner.is_testable(base),
                may_diverge: false,
            },
            None => return None,
        };
        Some(Unfolded {
            set: planner.filter(name, base.set, predicate.clone()),
            origin: base.origin,
            is_testable: base.is_testable && planner.is_cheap(predicate),
            may_diverge: base.may_diverge || planner.may_diverge(predicate),
        })
    }
}
