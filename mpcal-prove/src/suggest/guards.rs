//! The sorts and atoms in the text of a model: its constant sets, its guards, and the parts of its invariants.

use std::collections::BTreeMap;

use mpcal_eval::spec::{Binder, Builtin, Definition, LocalId, Spec, Term, TermKind};
use mpcal_values::Value;

use super::expression::{Expression, Operator};
use super::samples::formulas;
use super::text::is_printable;
use super::vocabulary::{COMPLEX, NO_SORT, Part, Vocabulary};
use crate::terms::{MAX_EXPANSIONS, call};

/// The largest number of parts in an expression.
const MAX_SIZE: usize = 40;
/// The number of terms after which the rest of a formula is skipped.
const MAX_WORK: usize = 300_000;

/// The meaning of each local name that a lemma can express.
type Bindings = BTreeMap<LocalId, Expression>;

/// The parts of a model's text that lemmas can contain.
#[derive(Default)]
pub(super) struct Excerpts {
    pub(super) conditions: Vec<Expression>,
    /// The operands of arithmetic and of order relations.
    pub(super) quantities: Vec<Expression>,
}

/// Adds the sorts of `spec` to `vocabulary`, and returns its conditions and quantities.
pub(super) fn read(spec: &Spec, vocabulary: &mut Vocabulary) -> Excerpts {
    let constants = vocabulary.constants.clone();
    let mut reader = Reader {
        spec,
        vocabulary,
        excerpts: Excerpts::default(),
        depth: 0,
        work: 0,
    };
    for id in constants.keys() {
        let parts = reader.parts(&call(*id));
        reader
            .vocabulary
            .unions
            .extend(parts.filter(|union| union.len() > 1));
    }

    // The initial predicate has assignments instead of conditions.
    for formula in formulas(spec).iter().skip(1) {
        reader.work = 0;
        reader.visit(formula, &Bindings::new());
    }
    reader.excerpts
}

/// Adds `conditions` as atoms, each in the polarity in which the atoms for the variables have it.
pub(super) fn add_atoms(conditions: Vec<Expression>, vocabulary: &mut Vocabulary) {
    for condition in conditions {
        let is_negative = [Builtin::NotEqual, Builtin::NotIn]
            .iter()
            .any(|operator| condition.operands_of(*operator).is_some());
        let formula = if is_negative {
            condition.negated()
        } else {
            condition
        };
        vocabulary.add(&[], &formula, COMPLEX);
    }
}

struct Reader<'r> {
    spec: &'r Spec,
    vocabulary: &'r mut Vocabulary,
    excerpts: Excerpts,
    /// The number of definitions that are being expanded.
    depth: usize,
    work: usize,
}

impl Reader<'_> {
    /// Splits a constant set into the operands of the unions that define it.
    fn parts(&mut self, set: &Term) -> Option<Vec<Part>> {
        if let TermKind::Call(id, arguments) = &set.kind {
            let definition = &self.spec.definitions[id.0 as usize];
            if arguments.is_empty()
                && matches!(
                    definition.body.kind,
                    TermKind::Builtin(Builtin::Union, _) | TermKind::Call(..)
                )
            {
                let parts = self.expand(definition, &[], &Bindings::new(), |this, body, _| {
                    this.parts(body)
                });
                if parts.is_some() {
                    return parts;
                }
            }
        } else if let TermKind::Builtin(Builtin::Union, sides) = &set.kind {
            return Some([self.parts(&sides[0])?, self.parts(&sides[1])?].concat());
        }

        let set = self.convert(set, &Bindings::new())?;
        if let Some(listed) = set.operands_of(Builtin::Set) {
            let part = |element: &Expression| {
                Some(Part::Element(
                    element.clone(),
                    self.vocabulary.evaluate(element)?,
                ))
            };
            return listed.iter().map(part).collect();
        }
        Some(vec![Part::Sort(self.vocabulary.sort_for(set)?)])
    }

    /// Calls `work` with the body of `definition` and the bindings of its parameters.
    fn expand<T>(
        &mut self,
        definition: &Definition,
        arguments: &[Term],
        outer: &Bindings,
        work: impl FnOnce(&mut Self, &Term, &Bindings) -> Option<T>,
    ) -> Option<T> {
        if self.depth >= MAX_EXPANSIONS || self.work > MAX_WORK {
            return None;
        }

        let pairs = definition.parameters.iter().zip(arguments);
        let inner = pairs
            .filter_map(|(parameter, argument)| {
                Some((parameter.id, self.convert(argument, outer)?))
            })
            .collect();

        self.depth += 1;
        let result = work(self, &definition.body, &inner);
        self.depth -= 1;
        result
    }

    fn define(&mut self, definitions: &[(LocalId, Definition)], outer: &Bindings) -> Bindings {
        let mut inner = outer.clone();
        for (id, definition) in definitions {
            let meaning = self.convert(&definition.body, &inner);
            inner.extend(meaning.map(|expression| (*id, expression)));
        }
        inner
    }

    fn record(&mut self, term: &Term, bindings: &Bindings) {
        // A claim about constants alone can tell instances or nodes apart.
        let may_be_constant = matches!(
            term.kind,
            TermKind::Exists(..) | TermKind::ForAll(..) | TermKind::Call(..)
        );
        let is_useful =
            |condition: &Expression| may_be_constant || condition.reads().next().is_some();
        let condition = self.convert(term, bindings).filter(is_useful);
        self.excerpts.conditions.extend(condition);
    }

    fn record_quantities(&mut self, operands: &[Term], bindings: &Bindings) {
        for operand in operands {
            let quantity = self.convert(operand, bindings);
            let known = &mut self.excerpts.quantities;
            known.extend(quantity.filter(|quantity| !known.contains(quantity)));
        }
    }

    fn visit(&mut self, term: &Term, bindings: &Bindings) {
        use Builtin as B;

        self.work += 1;
        match &term.kind {
            TermKind::Call(id, arguments) => {
                let definition = &self.spec.definitions[id.0 as usize];
                if matches!(definition.body.kind, TermKind::Builtin(B::And, _))
                    && !arguments.is_empty()
                {
                    self.record(term, bindings);
                }
                self.expand(definition, arguments, bindings, |this, body, inner| {
                    this.visit(body, inner);
                    Some(())
                });
            }
            TermKind::Let(definitions, body) => {
                let inner = self.define(definitions, bindings);
                self.visit(body, &inner);
            }
            TermKind::Exists(binders, body) | TermKind::ForAll(binders, body) => {
                self.record(term, bindings);
                binders
                    .iter()
                    .for_each(|binder| self.visit(&binder.set, bindings));
                self.visit_under(binders, body, bindings);
            }
            kind => {
                if let TermKind::Builtin(
                    B::Or
                    | B::Equal
                    | B::NotEqual
                    | B::In
                    | B::NotIn
                    | B::SubsetOrEqual
                    | B::Less
                    | B::LessOrEqual
                    | B::Greater
                    | B::GreaterOrEqual,
                    _,
                ) = kind
                {
                    self.record(term, bindings);
                }
                if let TermKind::Builtin(
                    B::Less
                    | B::LessOrEqual
                    | B::Greater
                    | B::GreaterOrEqual
                    | B::Add
                    | B::Subtract
                    | B::Multiply
                    | B::Interval,
                    operands,
                ) = kind
                {
                    self.record_quantities(operands, bindings);
                }
                term.each_child(|child| self.visit(child, bindings));
            }
        }
    }

    /// Visits `body` with a hole for each variable that ranges over a constant set.
    fn visit_under(&mut self, binders: &[Binder], body: &Term, outer: &Bindings) {
        let [first, others @ ..] = binders else {
            return self.visit(body, outer);
        };
        let Some(parts) = self.parts(&first.set).filter(|_| !first.is_tuple) else {
            return self.visit_under(others, body, outer);
        };

        for part in parts {
            let mut inner = outer.clone();
            inner.insert(first.names[0], self.vocabulary.representative(&part));
            self.visit_under(others, body, &inner);
        }
    }

    /// Returns `term` with its definitions expanded, or `None` if a lemma cannot contain it.
    fn convert(&mut self, term: &Term, bindings: &Bindings) -> Option<Expression> {
        self.work += 1;
        let expression = match &term.kind {
            TermKind::Literal(value @ (Value::Bool(_) | Value::Int(_) | Value::Str(_))) => {
                Expression::Literal(value.clone())
            }
            TermKind::Variable(index) => Expression::Variable(*index),
            TermKind::Local(id, _) => bindings.get(id)?.clone(),
            TermKind::Call(id, _) if self.vocabulary.constants.contains_key(id) => {
                Expression::Constant(*id)
            }
            TermKind::Call(id, arguments) => {
                let definition = &self.spec.definitions[id.0 as usize];
                self.expand(definition, arguments, bindings, Self::convert)?
            }
            TermKind::Let(definitions, body) => {
                let inner = self.define(definitions, bindings);
                self.convert(body, &inner)?
            }
            TermKind::Builtin(Builtin::And | Builtin::Or, operands) if operands.len() < 2 => {
                self.convert(operands.first()?, bindings)?
            }
            TermKind::Builtin(builtin, operands) if is_printable(*builtin) => {
                let operands = operands
                    .iter()
                    .map(|operand| self.convert(operand, bindings));
                Expression::builtin(*builtin, operands.collect::<Option<Vec<_>>>()?)
            }
            TermKind::Record(fields) => {
                let names = fields.iter().map(|(name, _)| name.clone()).collect();
                let values = fields
                    .iter()
                    .map(|(_, field)| self.convert(field, bindings));
                Expression::Operation(Operator::Record(names), values.collect::<Option<_>>()?)
            }
            TermKind::Exists(binders, body) => self.quantifier(false, binders, body, bindings)?,
            TermKind::ForAll(binders, body) => self.quantifier(true, binders, body, bindings)?,
            _ => return None,
        };
        (expression.size() <= MAX_SIZE).then_some(expression)
    }

    fn quantifier(
        &mut self,
        is_universal: bool,
        binders: &[Binder],
        body: &Term,
        outer: &Bindings,
    ) -> Option<Expression> {
        let [first, others @ ..] = binders else {
            return self.convert(body, outer);
        };
        let set = self
            .convert(&first.set, outer)
            .filter(|_| !first.is_tuple)?;

        let local = self.vocabulary.fresh(NO_SORT);
        let mut inner = outer.clone();
        inner.insert(first.names[0], Expression::Local(local));
        let body = self.quantifier(is_universal, others, body, &inner)?;

        let operator = if is_universal {
            Operator::ForAll(local)
        } else {
            Operator::Exists(local)
        };
        Some(Expression::Operation(operator, vec![set, body]))
    }
}
