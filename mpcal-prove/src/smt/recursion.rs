//! The axioms for recursive functions: a few unfoldings, proved contracts, and induction over two similar functions.
//!
//! A result may consist of several symbols. They share their name up to the first dot, and their leading arguments.

use std::cell::RefCell;
use std::rc::Rc;

use foldhash::{HashMap, HashSet};

use super::{Formula, Op, Range, Sort, Symbol, clauses};

/// The number of times that a call is unfolded.
const FUEL: usize = 2;
/// The largest number of pairs of calls that one query compares.
const MAX_COMPARISONS: usize = 8;

/// The knowledge about a function.
pub(crate) struct Rule {
    /// The variables that stand for the function's arguments.
    pub(crate) parameters: Vec<Formula>,
    /// A formula that holds for all values of `parameters`.
    pub(crate) axiom: Formula,
    /// A term that mentions everything on which the function depends.
    pub(crate) source: Formula,
    /// The order of the recursion, if `axiom` is a recursive equation.
    pub(crate) order: Option<Order>,
}

/// The ingredients of an induction over a recursive function. Induction is valid whatever they are.
pub(crate) struct Order {
    /// The name of the operator. Only functions of one operator are compared.
    pub(crate) operator: String,
    /// The last of the rule's parameters, which change in a recursive call.
    pub(crate) variables: Vec<Formula>,
    pub(crate) measure: Formula,
    /// The values of `variables` that a call with the values `start` may reach.
    pub(crate) region: Formula,
    pub(crate) start: Vec<Formula>,
    pub(crate) result: Vec<Formula>,
}

/// The rules of one encoding, by the name of their function.
#[derive(Default)]
pub(crate) struct Rules(RefCell<HashMap<String, Rc<Rule>>>);

impl Rules {
    pub(crate) fn insert(&self, name: &str, rule: Rule) {
        self.0.borrow_mut().insert(name.to_owned(), Rc::new(rule));
    }

    /// Returns the rule for the function that `term` applies.
    pub(super) fn get(&self, term: Formula) -> Option<Rc<Rule>> {
        let symbol = term.symbol()?;
        self.0.borrow().get(symbol.name.split('.').next()?).cloned()
    }
}

/// Returns one term that consists of `terms`, for their common digest and variables.
pub(crate) fn bundle(name: &str, terms: &[Formula]) -> Formula {
    let symbol = Symbol {
        name: format!("#bundle {name}"),
        range: Range::Any,
        is_rigid: true,
        definition: None,
    };
    Formula::apply(symbol, terms, Sort::Bool)
}

/// A call in a query, for all values of `indices`.
#[derive(Clone)]
struct Call {
    rule: Rc<Rule>,
    arguments: Vec<Formula>,
    indices: Vec<Formula>,
}

impl Call {
    /// Returns `template` for this call, with `point` in place of its last arguments.
    fn at(&self, template: Formula, point: &[Formula]) -> Formula {
        let fixed = &self.arguments[..self.arguments.len() - point.len()];
        template.replace(&self.rule.parameters, &[fixed, point].concat())
    }

    fn axiom(&self) -> Formula {
        clauses::skolemize(self.at(self.rule.axiom, &[]).for_all(&self.indices))
    }

    /// Returns the axiom that two functions which differ at this call's arguments have a minimal point of difference.
    /// This shows that a function ignores a change in a part of the state that it does not read.
    fn compare(&self, other: &Self) -> Option<Formula> {
        let order = self.rule.order.as_ref()?;
        let other_order = other.rule.order.as_ref()?;
        let sorts = |terms: &[Formula]| terms.iter().map(|term| term.sort()).collect::<Vec<_>>();
        let are_similar = order.operator == other_order.operator
            && sorts(&order.variables) == sorts(&other_order.variables)
            && sorts(&order.result) == sorts(&other_order.result);
        if !are_similar || !(self.indices.is_empty() || other.indices.is_empty()) {
            return None;
        }

        let start = &self.arguments[self.arguments.len() - order.variables.len()..];
        let measure = |point: &[Formula]| self.at(order.measure, point);
        let differs = |point: &[Formula]| {
            let results = order.result.iter().zip(&other_order.result);
            let agreements =
                results.map(|(left, right)| self.at(*left, point).equals(other.at(*right, point)));
            self.at(order.region, point).replace(&order.start, start)
                & measure(point).at_most(measure(start))
                & !Formula::all(agreements)
        };

        let least = Formula::fresh_like(start);
        let earlier = Formula::fresh_like(start);
        let is_minimal =
            (!(precedes(measure(&earlier), measure(&least)) & differs(&earlier))).for_all(&earlier);
        let equations = self.at(self.rule.axiom, &least) & other.at(other.rule.axiom, &least);

        let axiom = differs(start)
            .implies((differs(&least) & is_minimal & equations).exists(&least))
            .for_all(&[&self.indices[..], &other.indices[..]].concat());
        (!axiom.is_true()).then(|| clauses::skolemize(axiom))
    }
}

/// Returns the well-founded order on measures.
pub(crate) fn precedes(inner: Formula, outer: Formula) -> Formula {
    Formula::int(0).at_most(outer) & inner.less_than(outer)
}

/// The calls of one query, whose axioms are added in rounds.
#[derive(Default)]
pub(super) struct Unfolder {
    known: HashSet<(*const Rule, Formula)>,
    /// The calls whose axioms are not recursive, and so need no fuel.
    plain: Vec<Call>,
    recursive: Vec<Call>,
    /// The recursive calls of the first round.
    outermost: Vec<Call>,
    round: usize,
}

impl Unfolder {
    /// Records `term` if it is a call. The free variables in `quantified` count as bound.
    pub(super) fn visit(&mut self, rules: &Rules, term: Formula, quantified: &HashSet<Formula>) {
        let Some(rule) = rules.get(term) else {
            return;
        };

        let arguments = bundle("", &term.node().operands[..rule.parameters.len()]);
        let mut bound = arguments.node().variables.clone();
        bound.retain(|variable| {
            matches!(variable.node().op, Op::Bound(_)) || quantified.contains(variable)
        });
        let canonical = arguments.replace(&bound, &Formula::parameters_like(&bound));
        if !self.known.insert((Rc::as_ptr(&rule), canonical)) {
            return;
        }

        let indices = Formula::fresh_like(&bound);
        let call = Call {
            arguments: arguments.replace(&bound, &indices).node().operands.clone(),
            indices,
            rule,
        };
        if call.rule.order.is_none() {
            self.plain.push(call);
        } else if self.round == 0 || call.indices.is_empty() {
            self.recursive.push(call);
        }
    }

    /// Returns further axioms, whose terms the caller must visit. The result is empty after the last round.
    pub(super) fn next_round(&mut self) -> Vec<Formula> {
        if !self.plain.is_empty() || self.round == FUEL {
            return self.plain.drain(..).map(|call| call.axiom()).collect();
        }

        self.round += 1;
        let calls = std::mem::take(&mut self.recursive);
        let mut axioms: Vec<_> = calls.iter().map(Call::axiom).collect();
        if self.round == 1 {
            self.outermost = calls;
        }

        // A comparison has a call under a quantifier, whose unfolding would trigger itself.
        if self.round == FUEL {
            let calls = &self.outermost;
            let comparisons = calls
                .iter()
                .flat_map(|one| calls.iter().filter_map(move |other| one.compare(other)));
            axioms.extend(comparisons.take(MAX_COMPARISONS));
        }
        axioms
    }
}
