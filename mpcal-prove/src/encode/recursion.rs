//! Recursion that cannot be unrolled, as a function with a defining equation.
//!
//! The function's arguments are the parameters that a recursive call changes. All other values are part of its equation,
//! after whose digest it is named. *Drafts* of the body find those parameters, their shapes and that digest.
//!
//! In the equation, a call that does not decrease the measure applies a second function, about which nothing is known.
//! The equation thus always has a solution, which is the evaluator's result wherever there is one. That the evaluation
//! ends without a failure is shown by induction, from a [`Contract`].

mod calls;
mod contract;
mod guess;
mod induction;

use std::cell::RefCell;
use std::rc::Rc;

use foldhash::HashMap;
use mpcal_eval::spec::Definition;

use self::calls::{Callee, Traits};
use self::contract::Contract;
pub(crate) use self::contract::may_have_contracts;
use super::{Check, Encoder, Failure};
use crate::smt::Formula;
use crate::smt::recursion::{Order, Rule, bundle, precedes};
use crate::symbolic::{Context, Origin, Shape, Symbolic};

/// The number of drafts within which the shapes must become stable.
const MAX_DRAFTS: usize = 8;
/// The largest number of kinds in the shape of a parameter or a result, and their largest nesting depth.
const MAX_KINDS: usize = 1_000;
const MAX_NESTING: usize = 20;
/// The largest number of recursions inside each other.
const MAX_OPEN: usize = 3;

/// The evaluation of a function's body for some arguments.
type Body<'b, 'p> = &'b dyn Fn(&mut Encoder<'p>, &[Symbolic]) -> Symbolic;

/// The encoder's state for recursion.
#[derive(Default)]
pub(super) struct Recursions<'p> {
    /// The bodies that are being evaluated, from the outermost one.
    open: Vec<Pass<'p>>,
    /// The definitions whose contracts are being evaluated.
    in_contract: Vec<&'p Definition>,
    traits: RefCell<HashMap<*const Definition, Traits<'p>>>,
    /// The inductions on which the axioms for postconditions rest. Their proofs must not use the invariants.
    pub(super) obligations: Vec<Failure>,
}

/// Arguments, with the tuple that encodes those of them that change.
#[derive(Clone, Default)]
struct Point {
    values: Vec<Symbolic>,
    terms: Vec<Formula>,
}

/// The type of a recursive function.
#[derive(Clone, PartialEq)]
struct Signature {
    /// The plain shape of each parameter, or `None` if every call passes it on unchanged.
    parameters: Vec<Option<Shape>>,
    result: Shape,
}

impl Signature {
    fn point(&self, cx: &Context, values: &[Symbolic]) -> Point {
        let mut terms = Vec::new();
        for (value, shape) in values.iter().zip(&self.parameters) {
            if let Some(shape) = shape {
                terms.extend(cx.flatten(value, shape).1);
            }
        }
        Point {
            values: values.to_vec(),
            terms,
        }
    }

    /// Returns `values` with fresh variables in place of those that change.
    fn generalize(&self, cx: &Context, values: &[Symbolic]) -> Point {
        let mut point = Point::default();
        for (value, shape) in values.iter().zip(&self.parameters) {
            let (variables, value) = match shape {
                Some(shape) => cx.pattern(shape),
                None => (Vec::new(), value.clone()),
            };
            point.terms.extend(variables);
            point.values.push(value);
        }
        point
    }

    fn is_too_large(&self) -> bool {
        let shapes = self.parameters.iter().flatten().chain([&self.result]);
        shapes
            .map(Shape::measure)
            .any(|(count, depth)| count > MAX_KINDS || depth > MAX_NESTING)
    }
}

/// An uninterpreted function, whose first arguments are the free variables of its definition.
#[derive(Clone)]
struct Closure {
    name: String,
    captured: Vec<Formula>,
}

impl Closure {
    /// Returns the function of `variables` that `definition` identifies. The cache relies on equal names having equal axioms.
    fn new(prefix: &str, definition: Formula, variables: &[Formula]) -> Self {
        let whole = bundle(
            &variables.len().to_string(),
            &[variables, &[definition]].concat(),
        );
        Self {
            name: format!("#{prefix}{:032x}", whole.canonical().digest()),
            captured: whole.node().variables[variables.len()..].to_vec(),
        }
    }

    /// Returns the function for the calls that do not decrease the measure.
    fn unconstrained(&self) -> Self {
        Self {
            name: format!("{} beyond", self.name),
            captured: self.captured.clone(),
        }
    }

    fn apply(&self, cx: &Context, shape: &Shape, terms: &[Formula]) -> Symbolic {
        let origin = Origin {
            name: self.name.clone(),
            arguments: [&self.captured[..], terms].concat(),
            is_rigid: false,
        };
        cx.unknown(shape, &origin)
    }

    fn rule(&self, variables: &[Formula], axiom: Formula) -> Rule {
        Rule {
            parameters: [&self.captured[..], variables].concat(),
            axiom,
            source: axiom,
            order: None,
        }
    }
}

/// A recursive function, with the variables for which its body is evaluated.
#[derive(Clone)]
struct Recursion<'p> {
    operator: &'p str,
    /// The definition, or `None` for a fold.
    callee: Option<Callee<'p>>,
    signature: Signature,
    parameters: Point,
    function: Closure,
    /// The contract, or `None` in a draft.
    contract: Option<Rc<Contract<'p>>>,
}

impl Recursion<'_> {
    fn result(&self, cx: &Context, point: &Point) -> Symbolic {
        self.function
            .apply(cx, &self.signature.result, &point.terms)
    }
}

/// A call in a function's own body.
struct InnerCall {
    point: Point,
    /// The conditions in the body that lead to the call.
    guard: Formula,
    /// The variables that the body binds around the call.
    binders: Vec<Formula>,
    /// The induction hypothesis for the call.
    hypothesis: Formula,
}

/// An evaluation of a body that is in progress.
struct Pass<'p> {
    recursion: Recursion<'p>,
    calls: Vec<InnerCall>,
    /// The numbers of the encoder's guards and binders that are outside the body.
    guard_count: usize,
    binder_count: usize,
    /// The number of values that must not be cached, because they are valid only in this pass.
    transient_count: usize,
}

/// The result of a [`Pass`].
struct Unfolding {
    value: Symbolic,
    checks: Vec<Check>,
    calls: Vec<InnerCall>,
}

impl<'p> Encoder<'p> {
    /// Applies an anonymous function to `argument`. Its `body` receives its level, with which it can [recur](Self::recur).
    pub(super) fn fixed_point(
        &mut self,
        operator: &'p str,
        argument: Symbolic,
        body: impl Fn(&mut Self, usize, &Symbolic) -> Symbolic,
    ) -> Symbolic {
        let level = self.recursions.open.len();
        let first_check = self.checks.len();
        self.apply_recursion(operator, None, &[argument], first_check, &|this, values| {
            body(this, level, &values[0])
        })
    }

    /// Defines the function with `body`, and applies it to `arguments`, whose checks start at `first_check`.
    fn apply_recursion(
        &mut self,
        operator: &'p str,
        callee: Option<Callee<'p>>,
        arguments: &[Symbolic],
        first_check: usize,
        body: Body<'_, 'p>,
    ) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        let Some((mut recursion, draft)) = self.draft(operator, callee, arguments, body) else {
            return self.reject_recursion(&format!("the recursion in `{operator}`"));
        };
        if recursion.signature.result.is_empty() {
            self.checks.truncate(first_check);
            self.check(false.into(), "the recursion has a result");
            return Symbolic::default();
        }

        let parameters = recursion.parameters.clone();
        let equation = cx.equal(&recursion.result(&cx, &parameters), &draft.value);
        let contract = Rc::new(self.contract(&recursion, &draft, equation, arguments));
        let (has_measure, measure) = self.measure(&contract, &parameters);
        let identity = bundle(operator, &[equation, has_measure, measure]);
        recursion.function = Closure::new("recursion", identity, &parameters.terms);
        recursion.contract = Some(Rc::clone(&contract));

        let unfolding = self.pass(&recursion, body);
        self.define(&recursion, &contract, &unfolding, measure);
        self.apply_contract(&recursion, &contract, &unfolding, first_check)
    }

    /// Widens a function's signature until it covers the body's calls and result. Returns `None` if it keeps growing.
    fn draft(
        &mut self,
        operator: &'p str,
        callee: Option<Callee<'p>>,
        arguments: &[Symbolic],
        body: Body<'_, 'p>,
    ) -> Option<(Recursion<'p>, Unfolding)> {
        let open = &self.recursions.open;
        if open.len() == MAX_OPEN {
            return None;
        }

        let namesake_count = open
            .iter()
            .filter(|pass| pass.recursion.operator == operator)
            .count();
        let mut recursion = Recursion {
            operator,
            callee,
            signature: Signature {
                parameters: vec![None; arguments.len()],
                result: Shape::default(),
            },
            parameters: Point::default(),
            function: Closure {
                name: format!("#draft {operator} {namesake_count}"),
                captured: Vec::new(),
            },
            contract: None,
        };

        for _ in 0..MAX_DRAFTS {
            recursion.parameters = recursion.signature.generalize(&self.cx, arguments);
            let unfolding = self.pass(&recursion, body);

            let mut wider = recursion.signature.clone();
            wider.result = wider.result.join(&self.cx.shape(&unfolding.value));
            for call in &unfolding.calls {
                let pairs = call.point.values.iter().zip(arguments);
                for ((inner, outer), shape) in pairs.zip(&mut wider.parameters) {
                    if !inner.is_same(outer) {
                        let known = shape.get_or_insert_with(|| self.cx.shape(outer).plain());
                        *known = known.join(&self.cx.shape(inner).plain());
                    }
                }
            }

            if wider == recursion.signature {
                return Some((recursion, unfolding));
            }
            if wider.is_too_large() {
                break;
            }
            recursion.signature = wider;
        }
        None
    }

    fn pass(&mut self, recursion: &Recursion<'p>, body: Body<'_, 'p>) -> Unfolding {
        let first_check = self.checks.len();
        let outer_binder_count = self.enclosing.len();
        self.enclosing.extend(&recursion.parameters.terms);
        self.recursions.open.push(Pass {
            recursion: recursion.clone(),
            calls: Vec::new(),
            guard_count: self.guards.len(),
            binder_count: self.enclosing.len(),
            transient_count: 0,
        });

        let value = body(self, &recursion.parameters.values);

        let pass = self.recursions.open.pop().expect("passes are nested");
        self.guess_count -= pass.transient_count;
        self.enclosing.truncate(outer_binder_count);
        Unfolding {
            value,
            checks: self.take_checks(first_check),
            calls: pass.calls,
        }
    }

    /// Keeps the enclosing terms out of the caches, up to the body at `level`.
    fn mark_transient(&mut self, level: usize) {
        self.guess_count += 1;
        self.recursions.open[level].transient_count += 1;
    }

    /// Evaluates a call of the function whose body is open at `level`.
    pub(super) fn recur(&mut self, level: usize, arguments: &[Symbolic]) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        let recursion = self.recursions.open[level].recursion.clone();
        let point = recursion.signature.point(&cx, arguments);
        let mut value = recursion.result(&cx, &point);
        let mut hypothesis = Formula::from(true);

        if let Some(contract) = &recursion.contract {
            let (has_outer, outer) = self.measure(contract, &recursion.parameters);
            let (has_inner, inner) = self.measure(contract, &point);

            // An undefined argument is encoded as an arbitrary value, whose measure may be another one.
            let is_encoded = Formula::from(!arguments.iter().any(Symbolic::is_undefined));
            let decreases = is_encoded & has_outer & has_inner & precedes(inner, outer);
            let beyond = recursion.function.unconstrained().apply(
                &cx,
                &recursion.signature.result,
                &point.terms,
            );
            value = cx.merge(decreases, &value, &beyond);

            let is_allowed = self.precondition(contract, &point) & contract.ceiling(&cx, &point);
            self.check(is_allowed, contract.precondition_claim());
            self.check(decreases, contract.measure_claim());
            hypothesis =
                (is_allowed & decreases).implies(self.postcondition(contract, &point, &value));
        }

        self.mark_transient(level);
        let pass = &mut self.recursions.open[level];
        let binders = self.enclosing[pass.binder_count..].to_vec();
        let guard = Formula::all(self.guards[pass.guard_count..].iter().copied());
        pass.calls.push(InnerCall {
            point,
            guard,
            hypothesis: hypothesis.for_all(&binders),
            binders,
        });
        value
    }

    /// Adds the function's equation to the theory.
    fn define(
        &self,
        recursion: &Recursion<'p>,
        contract: &Contract<'p>,
        unfolding: &Unfolding,
        measure: Formula,
    ) {
        let cx = &*self.cx;
        let Recursion {
            signature,
            parameters,
            function,
            ..
        } = recursion;
        let result = recursion.result(cx, parameters);
        let mut rule = function.rule(&parameters.terms, cx.equal(&result, &unfolding.value));

        // A value that the drafts have missed would give one function two equations.
        let keeps_fixed_values = |call: &InnerCall| {
            let pairs = call.point.values.iter().zip(&parameters.values);
            pairs
                .zip(&signature.parameters)
                .all(|((inner, outer), shape)| shape.is_some() || inner.is_same(outer))
        };
        let is_closed = rule
            .axiom
            .node()
            .variables
            .iter()
            .all(|variable| rule.parameters.contains(variable));
        if !is_closed || !unfolding.calls.iter().all(keeps_fixed_values) {
            self.reject_recursion(&format!("the recursion in `{}`", recursion.operator));
        }

        let start = signature.generalize(cx, &parameters.values);
        rule.order = Some(Order {
            operator: recursion.operator.to_owned(),
            variables: parameters.terms.clone(),
            measure,
            region: contract.guess.floor(parameters)
                & contract.guess.ceiling(cx, parameters, &start),
            start: start.terms,
            result: cx.flatten(&result, &signature.result.plain()).1,
        });

        if cx.rejection.borrow().is_none() {
            let beyond = function.unconstrained();
            cx.theory
                .rules
                .insert(&beyond.name, beyond.rule(&[], true.into()));
            cx.theory.rules.insert(&function.name, rule);
        }
    }
}
