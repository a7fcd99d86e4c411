//! The atoms about the parts of the variables, whose types are read off the sampled states.

mod arithmetic;

use std::collections::BTreeSet;

use mpcal_eval::spec::Builtin as B;
use mpcal_values::Value;

use super::expression::{Expression, Local, Operator, State, elements, entry, keys};
use super::guards::Excerpts;
use super::vocabulary::{
    COMPLEX, Costs, MAX_HOLES, NO_SORT, PROHIBITIVE, Part, SIMPLE, Sort, Vocabulary, holes,
};

/// The largest number of values for which an integer is treated as an enumeration.
const MAX_LISTED_NUMBERS: usize = 3;
/// The largest size of the expression for a place.
const MAX_PLACE_SIZE: usize = 13;

/// The costs of an existential atom that only serves as a conclusion.
const EXISTENTIAL: Costs = [2 * SIMPLE[0], 3 * COMPLEX[1]];

type Values = BTreeSet<Value>;

/// A part of a variable, such as `network[n][i].kind`.
#[derive(Clone)]
struct Place {
    /// The conditions under which the place exists.
    guards: Vec<Expression>,
    expression: Expression,
    /// The values that it has in the samples.
    values: Values,
}

/// The class of the places that are compared with each other.
#[derive(Clone, Copy, PartialEq)]
enum Class {
    Number,
    Element(usize),
    Subset(usize),
}

struct Builder<'v> {
    vocabulary: &'v mut Vocabulary,
    excerpts: &'v Excerpts,
    /// The places whose values are all integers.
    numbers: Vec<Place>,
    comparable: Vec<(Class, Place)>,
    /// The guarded atoms that also get quantified forms.
    relations: Vec<(Vec<Expression>, Expression)>,
}

/// Adds the atoms for the variables of `states`.
pub(super) fn add_atoms(states: &[State], excerpts: &Excerpts, vocabulary: &mut Vocabulary) {
    let mut builder = Builder {
        vocabulary,
        excerpts,
        numbers: Vec::new(),
        comparable: Vec::new(),
        relations: Vec::new(),
    };
    for index in 0..states.first().map_or(0, |state| state.variables.len()) {
        let values = states
            .iter()
            .map(|state| state.variables[index].clone())
            .collect();
        builder.visit(Place {
            guards: Vec::new(),
            expression: Expression::Variable(index),
            values,
        });
    }

    builder.relate_sorts();
    for (guards, formula) in builder.relations.clone() {
        builder.project(&guards, &formula);
    }

    let comparable = std::mem::take(&mut builder.comparable);
    for (index, (class, left)) in comparable.iter().enumerate() {
        for (_, right) in comparable[index..]
            .iter()
            .filter(|(other_class, _)| other_class == class)
        {
            builder.compare(*class, left, right);
        }
    }
    builder.add_arithmetic(states);
}

fn is_number(value: &Value) -> bool {
    matches!(value, Value::Int(_))
}

impl Place {
    /// Returns the entry at `key`, which stands for each of `keys`.
    fn at(&self, key: &Expression, keys: &Values, guard: Option<Expression>) -> Self {
        let entries = self
            .values
            .iter()
            .flat_map(|function| keys.iter().filter_map(|key| entry(function, key)));
        Self {
            guards: self.guards.iter().cloned().chain(guard).collect(),
            expression: self.expression.binary(B::Apply, key),
            values: entries.cloned().collect(),
        }
    }
}

impl Builder<'_> {
    /// Returns a constant or a literal for a scalar or the empty set.
    fn name(&self, value: &Value) -> Option<Expression> {
        let constant = self
            .vocabulary
            .constants
            .iter()
            .find(|(_, constant_value)| *constant_value == value);
        let constant = constant.map(|(id, _)| Expression::Constant(*id));
        let literal = Some(Expression::Literal(value.clone()));
        match value {
            Value::Model(_) => constant,
            Value::Str(_) => constant.or(literal),
            Value::Bool(_) | Value::Int(_) => literal,
            Value::Set(items) if items.is_empty() => Some(Expression::builtin(B::Set, [])),
            Value::Set(_) | Value::Seq(_) | Value::Function(_) => None,
        }
    }

    /// Returns constant parts that together contain `values`.
    fn cover(&self, values: &Values) -> Option<Vec<Part>> {
        let vocabulary = &*self.vocabulary;
        let sorts = vocabulary
            .constant_sorts()
            .map(|(index, ..)| vec![Part::Sort(index)]);
        let named: Vec<_> = vocabulary
            .constant_sorts()
            .filter(|(.., members)| !members.iter().any(is_number))
            .map(|(index, ..)| index)
            .collect();
        let pairs = named.iter().flat_map(|one| {
            let later = named.iter().filter(move |other| *other > one);
            later.map(|other| vec![Part::Sort(*one), Part::Sort(*other)])
        });
        let bases = sorts
            .chain(vocabulary.unions.iter().cloned())
            .chain(pairs)
            .chain([Vec::new()]);

        let covers = bases.filter_map(|mut parts| {
            parts.retain(|part| !vocabulary.members(part).is_disjoint(values));
            let members: Values = parts
                .iter()
                .flat_map(|part| vocabulary.members(part))
                .collect();
            let others: Vec<_> = values.difference(&members).collect();

            // A counter may lie within a set of numbered nodes by chance, but it rarely fills that set.
            let is_chance = members.difference(values).any(is_number);
            let limit = if parts.is_empty() {
                MAX_LISTED_NUMBERS
            } else {
                1
            };
            if is_chance || others.iter().filter(|value| is_number(value)).count() > limit {
                return None;
            }

            for other in &others {
                parts.push(Part::Element(self.name(other)?, (*other).clone()));
            }
            Some(((others.len(), members.len()), parts))
        });
        covers.min_by_key(|(rank, _)| *rank).map(|(_, parts)| parts)
    }

    fn add_relation(&mut self, place: &Place, formula: Expression) {
        self.vocabulary.add(&place.guards, &formula, SIMPLE);
        self.relations.push((place.guards.clone(), formula));
    }

    /// Returns a hole for the elements of `set`, and the guard that introduces it.
    fn element_of(&mut self, set: &Expression) -> (Expression, Expression) {
        self.vocabulary.sorts.push(Sort::Dependent(set.clone()));
        let hole = Expression::Local(self.vocabulary.fresh(self.vocabulary.sorts.len() - 1));
        let guard = hole.binary(B::In, set);
        (hole, guard)
    }

    fn visit(&mut self, mut place: Place) {
        if place.values.is_empty()
            || place.expression.size() > MAX_PLACE_SIZE
            || holes(&place.guards, &place.expression).len() > MAX_HOLES
        {
            return;
        }

        // A model value among values of another kind stands for "none".
        let (markers, proper): (Values, Values) = place
            .values
            .iter()
            .cloned()
            .partition(|value| matches!(value, Value::Model(_)));
        if !proper.is_empty() {
            for marker in markers {
                let Some(name) = self.name(&marker) else {
                    return;
                };
                let is_marker = place.expression.binary(B::Equal, &name);
                self.vocabulary.add(&place.guards, &is_marker, SIMPLE);
                place.guards.push(is_marker.negated());
            }
            place.values = proper;
        }

        let are_all = |test: fn(&Value) -> bool| place.values.iter().all(test);
        if are_all(|value| matches!(value, Value::Bool(_))) {
            self.add_relation(&place, place.expression.clone());
        } else if are_all(|value| matches!(value, Value::Set(_))) {
            self.visit_set(&place);
        } else if are_all(|value| matches!(value, Value::Seq(_) | Value::Function(_))) {
            self.visit_function(&place);
        } else {
            self.visit_scalar(&place);
        }
    }

    fn visit_scalar(&mut self, place: &Place) {
        let parts = self.cover(&place.values).unwrap_or_default();
        if !matches!(parts[..], [] | [Part::Element(..)]) {
            let has_type = place
                .expression
                .binary(B::In, &self.vocabulary.set_of(&parts));
            self.vocabulary.add(&place.guards, &has_type, SIMPLE);
        }

        for part in &parts {
            let equation = place
                .expression
                .binary(B::Equal, &self.vocabulary.representative(part));
            match part {
                Part::Element(Expression::Literal(Value::Int(_)), _) => {
                    self.vocabulary.add(&place.guards, &equation, COMPLEX)
                }
                Part::Element(..) => self.add_relation(place, equation),
                Part::Sort(sort) => {
                    self.add_relation(place, equation);
                    self.comparable.push((Class::Element(*sort), place.clone()));
                }
            }
        }

        if !place.values.iter().all(is_number) {
            return;
        }
        self.numbers.push(place.clone());

        let is_identity = match parts[..] {
            [Part::Sort(sort)] => self.is_ordered(sort) || !self.is_quantity(place),
            [Part::Element(..)] => true,
            _ => false,
        };
        if let Some(least) = place.values.first().filter(|_| !is_identity) {
            for builtin in [B::Less, B::Equal] {
                let formula = place
                    .expression
                    .binary(builtin, &Expression::Literal(least.clone()));
                self.vocabulary.add(&place.guards, &formula, COMPLEX);
            }
            self.comparable.push((Class::Number, place.clone()));
        }
    }

    fn visit_set(&mut self, place: &Place) {
        let set = &place.expression;
        self.vocabulary.add(
            &place.guards,
            &set.binary(B::Equal, &Expression::builtin(B::Set, [])),
            SIMPLE,
        );
        if let Some(family) = self.cover(&place.values) {
            let has_type = set.binary(B::In, &self.vocabulary.set_of(&family));
            self.vocabulary.add(&place.guards, &has_type, SIMPLE);
        }

        let values: Values = place.values.iter().filter_map(elements).flatten().collect();
        if let Some(parts) = self.cover(&values) {
            let has_type = set.binary(B::SubsetOrEqual, &self.vocabulary.set_of(&parts));
            self.vocabulary.add(&place.guards, &has_type, SIMPLE);
            for part in &parts {
                let element = self.vocabulary.representative(part);
                self.add_relation(place, element.binary(B::In, set));
                if let Expression::Local(hole) = element {
                    let lacks_one = self
                        .vocabulary
                        .exists(&[hole], &[element.binary(B::NotIn, set)]);
                    self.vocabulary.add(&place.guards, &lacks_one, EXISTENTIAL);
                }
            }
            if let [Part::Sort(sort)] = parts[..] {
                self.comparable.push((Class::Subset(sort), place.clone()));
            }
        } else if let Some(columns) = self.columns(&values) {
            self.visit_tuples(place, &columns);
        } else {
            let (expression, guard) = self.element_of(set);
            let guards = [&place.guards[..], &[guard]].concat();
            self.visit_message(Place {
                guards,
                expression,
                values,
            });
        }
    }

    /// Returns the sort of each component, if `values` are tuples of the same type.
    fn columns(&self, values: &Values) -> Option<Vec<Part>> {
        let indices = keys(values.first()?).filter(|indices| indices.len() <= MAX_HOLES)?;
        if !values
            .iter()
            .all(|value| matches!(value, Value::Seq(items) if items.len() == indices.len()))
        {
            return None;
        }

        let column = |index| {
            let components = values
                .iter()
                .filter_map(|tuple| entry(tuple, index))
                .cloned()
                .collect();
            let [only] = <[Part; 1]>::try_from(self.cover(&components)?).ok()?;
            Some(only)
        };
        indices.iter().map(column).collect()
    }

    fn any_tuple(&mut self, columns: &[Part]) -> Expression {
        let components: Vec<_> = columns
            .iter()
            .map(|column| self.vocabulary.representative(column))
            .collect();
        Expression::builtin(B::Tuple, components)
    }

    fn visit_tuples(&mut self, place: &Place, columns: &[Part]) {
        let tuple = self.any_tuple(columns);
        self.add_relation(place, tuple.binary(B::In, &place.expression));

        let local = self.vocabulary.fresh(NO_SORT);
        for (index, column) in (1..).zip(columns.chunks(1)) {
            let component =
                Expression::Local(local).binary(B::Apply, &Expression::Literal(Value::Int(index)));
            let has_type = component.binary(B::In, &self.vocabulary.set_of(column));
            let formula = Expression::Operation(
                Operator::ForAll(local),
                vec![place.expression.clone(), has_type],
            );
            self.vocabulary.add(&place.guards, &formula, SIMPLE);
        }
    }

    /// Visits an element of a collection, and adds the atoms "there is a message of this kind with these fields".
    fn visit_message(&mut self, place: Place) {
        let start = self.relations.len();
        let own_holes = holes(&place.guards, &place.expression);
        self.visit(place);

        let relations = self.relations[start..].iter().cloned();
        let (tags, fields): (Vec<_>, Vec<_>) =
            relations.partition(|(guards, formula)| holes(guards, formula) == own_holes);
        let both = |(guards, first): &(Vec<Expression>, Expression),
                    (more, second): &(Vec<Expression>, Expression)| {
            let more = more.iter().filter(|guard| !guards.contains(guard));
            (
                guards.iter().chain([first]).chain(more).cloned().collect(),
                second.clone(),
            )
        };

        let mut selections = fields.clone();
        for (index, first) in fields.iter().enumerate() {
            selections.extend(fields[index + 1..].iter().map(|second| both(first, second)));
        }
        self.relations
            .extend_from_slice(&selections[fields.len()..]);
        for tag in &tags {
            self.relations
                .extend(selections.iter().map(|selection| both(tag, selection)));
        }
    }

    fn visit_function(&mut self, place: &Place) {
        let domains: BTreeSet<_> = place.values.iter().filter_map(keys).collect();
        let all_keys: Values = domains.iter().flatten().cloned().collect();
        let domain = place.expression.domain();

        if let Some(columns) = self.columns(&all_keys) {
            let key = self.any_tuple(&columns);
            let is_present = key.binary(B::In, &domain);
            self.vocabulary.add(&place.guards, &is_present, SIMPLE);

            let sizes = columns
                .iter()
                .map(|column| self.vocabulary.members(column).len());
            let is_optional = domains.len() > 1 || all_keys.len() < sizes.product();
            return self.visit(place.at(&key, &all_keys, is_optional.then_some(is_present)));
        }

        let is_list = place
            .values
            .iter()
            .all(|value| matches!(value, Value::Seq(_)));
        let is_sequence = is_list && (domains.len() > 1 || all_keys.len() <= 1);
        let Some(parts) = self.cover(&all_keys).filter(|_| !is_sequence) else {
            let (key, guard) = self.element_of(&domain);
            self.vocabulary
                .add(&place.guards, &guard, [PROHIBITIVE, SIMPLE[1]]);
            self.visit_message(place.at(&key, &all_keys, Some(guard)));
            if is_sequence {
                self.visit_head(place);
            }
            return;
        };

        let has_type = domain.binary(B::SubsetOrEqual, &self.vocabulary.set_of(&parts));
        if domains.len() > 1 {
            self.vocabulary.add(&place.guards, &has_type, SIMPLE);
        }
        for part in parts {
            let key = self.vocabulary.representative(&part);
            let is_present = key.binary(B::In, &domain);
            self.vocabulary.add(&place.guards, &is_present, SIMPLE);

            let keys = self.vocabulary.members(&part);
            let is_optional = domains
                .iter()
                .any(|domain| keys.iter().any(|key| !domain.contains(key)));
            self.visit(place.at(&key, &keys, is_optional.then_some(is_present)));
        }
    }

    fn visit_head(&mut self, sequence: &Place) {
        let is_empty = sequence
            .expression
            .binary(B::Equal, &Expression::builtin(B::Tuple, []));
        self.vocabulary.add(&sequence.guards, &is_empty, SIMPLE);

        let start = self.vocabulary.atoms.len();
        let relation_count = self.relations.len();
        let first = Value::Int(1);
        self.visit(sequence.at(
            &Expression::Literal(first.clone()),
            &[first].into(),
            Some(is_empty.negated()),
        ));
        self.relations.truncate(relation_count);

        // A fact about all items survives `Tail`, so it is the better guess.
        for atom in &mut self.vocabulary.atoms[start..] {
            atom.costs = atom.costs.map(|cost| cost + 1);
        }
    }

    /// Adds the atoms that tell the elements of a constant sort apart.
    fn relate_sorts(&mut self) {
        let sorts: Vec<_> = self
            .vocabulary
            .constant_sorts()
            .map(|(index, set, members)| (index, set.clone(), members.clone()))
            .collect();
        for (sort, _, members) in &sorts {
            let hole = Expression::Local(self.vocabulary.fresh(*sort));
            for (_, subset, _) in sorts
                .iter()
                .filter(|(other, _, elements)| other != sort && elements.is_subset(members))
            {
                self.vocabulary
                    .add(&[], &hole.binary(B::In, subset), SIMPLE);
            }
            for member in members
                .iter()
                .filter(|member| matches!(member, Value::Model(_)))
            {
                if let Some(name) = self.name(member) {
                    self.vocabulary
                        .add(&[], &hole.binary(B::Equal, &name), SIMPLE);
                }
            }
            for family in self.families(*sort) {
                let quorum = Expression::Local(self.vocabulary.fresh(family));
                self.vocabulary
                    .add(&[], &hole.binary(B::In, &quorum), SIMPLE);
            }
        }
    }

    /// Returns the sorts whose elements are subsets of `sort`, as quorums are.
    fn families(&self, sort: usize) -> Vec<usize> {
        let members = self.vocabulary.members(&Part::Sort(sort));
        let is_subset = |set: &Value| {
            elements(set).is_some_and(|mut items| items.all(|item| members.contains(&item)))
        };
        let families = self
            .vocabulary
            .constant_sorts()
            .filter(|(.., sets)| sets.iter().all(is_subset));
        families.map(|(index, ..)| index).collect()
    }

    /// Adds the atoms which say that a relation holds for some values of its holes, or for a whole quorum.
    fn project(&mut self, guards: &[Expression], formula: &Expression) {
        let conjuncts = [guards, std::slice::from_ref(formula)].concat();
        let (dependent, plain): (Vec<_>, Vec<_>) = holes(guards, formula)
            .into_iter()
            .partition(|local| self.vocabulary.is_dependent(local.sort));

        for hole in &plain {
            for family in self.families(hole.sort) {
                let quorum = self.vocabulary.fresh(family);
                let body = self.vocabulary.exists(&dependent, &conjuncts);
                let is_unanimous = Expression::Operation(
                    Operator::ForAll(*hole),
                    vec![Expression::Local(quorum), body],
                );
                let formula = self.vocabulary.exists(&[quorum], &[is_unanimous]);
                self.vocabulary
                    .add(&[], &formula, [SIMPLE[0], 2 * COMPLEX[1]]);
            }
        }

        for mask in usize::from(dependent.is_empty())..1 << plain.len() {
            let chosen = plain
                .iter()
                .enumerate()
                .filter(|(index, _)| mask >> index & 1 == 1);
            let locals: Vec<Local> = chosen
                .map(|(_, local)| local)
                .chain(&dependent)
                .copied()
                .collect();
            let formula = self.vocabulary.exists(&locals, &conjuncts);
            let costs = if mask == 0 {
                COMPLEX
            } else {
                [2 * SIMPLE[0], COMPLEX[1]]
            };
            self.vocabulary.add(&[], &formula, costs);
        }
    }

    fn compare(&mut self, class: Class, left: &Place, right: &Place) {
        // The two sides have separate holes, even if they are the same place.
        let mut apart = |local: Local| Local {
            number: !local.number,
            ..local
        };
        let mut guards = left.guards.clone();
        guards.extend(right.guards.iter().map(|guard| guard.renamed(&mut apart)));
        let one = &left.expression;
        let other = &right.expression.renamed(&mut apart);

        let equation = one.binary(B::Equal, other);
        if one == other || holes(&guards, &equation).len() > 2 {
            return;
        }
        self.vocabulary.add(&guards, &equation, COMPLEX);
        if class == Class::Number {
            self.vocabulary
                .add(&guards, &one.binary(B::Less, other), COMPLEX);
            self.vocabulary
                .add(&guards, &other.binary(B::Less, one), COMPLEX);
        }
    }
}
