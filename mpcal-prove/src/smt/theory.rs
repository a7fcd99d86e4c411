//! Functions that are defined by a formula, such as the result of a `CHOOSE`, and the axioms that a query needs for them.
//!
//! Formulas that differ only in the subterms without the described variables share one function, which takes those
//! subterms as arguments. Axioms are stated only for the arguments that occur in a query.

use std::cell::RefCell;
use std::rc::Rc;

use foldhash::{HashMap, HashSet};

use super::cardinality::{self, CountedSet, Strength};
use super::recursion::{Rules, Unfolder};
use super::sums::{self, Sum};
use super::{Formula, Op, Range, Sort, Symbol, counting, digest, grounding};

/// The relation of a defined function to the tuples that satisfy its formula.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Meaning {
    /// The number of the tuples, which the caller knows to be finite.
    Count,
    /// One of the tuples if there is any. It depends only on the set of them and on the number, which identifies the
    /// type of the values that they encode.
    Choice(u64),
    /// The same tuple as that of a `Choice`, where the caller knows that there is one.
    Witness(u64),
    /// The sum of the formula, an integer, over all tuples. The caller knows that finitely many summands are not 0.
    Sum,
    /// The only tuple, which the caller knows to exist.
    Unique,
    /// The only tuple if it exists. The caller knows that there is no second one.
    AtMostOne,
    /// A finite set of integers in ascending order: function 0 is its size, 1 maps a position to the element, and 2 is
    /// the inverse of 1.
    Enumeration,
    /// The least and the greatest of a finite set of integers, if it is not empty.
    Extremes,
}

impl Meaning {
    /// Returns the number of the choice function, if the meaning is a choice.
    fn choice(self) -> Option<u64> {
        let (Self::Choice(id) | Self::Witness(id)) = self else {
            return None;
        };
        Some(id)
    }
}

struct Definition {
    key: u128,
    meaning: Meaning,
    template: Formula,
    /// The parameters of `template`: first the described variables, then the arguments.
    parameters: Vec<Formula>,
    described_count: usize,
}

/// A definition with values for its arguments.
#[derive(Clone)]
pub(crate) struct Description {
    definition: Rc<Definition>,
    pub(super) arguments: Vec<Formula>,
}

impl Description {
    /// Applies the definition's function number `index` to the arguments and to `more`.
    pub(crate) fn function(&self, index: usize, more: &[Formula], sort: Sort) -> Formula {
        let Definition {
            key,
            meaning,
            template,
            ..
        } = *self.definition;
        let is_size = index == 0 && matches!(meaning, Meaning::Count | Meaning::Enumeration);
        let symbol = Symbol {
            name: format!("{meaning:?}{index}"),
            range: if is_size { Range::Natural } else { Range::Any },
            is_rigid: template.node().is_rigid,
            definition: Some(key),
        };
        Formula::apply(symbol, &[&self.arguments, more].concat(), sort)
    }

    /// Returns the described tuple.
    pub(crate) fn result(&self) -> Vec<Formula> {
        let described = self.described().iter().enumerate();
        described
            .map(|(index, variable)| self.function(index, &[], variable.sort()))
            .collect()
    }

    pub(crate) fn size(&self) -> Formula {
        self.function(0, &[], Sort::Int)
    }

    fn described(&self) -> &[Formula] {
        &self.definition.parameters[..self.definition.described_count]
    }

    fn holds(&self, tuple: &[Formula]) -> Formula {
        let values = [tuple, &self.arguments].concat();
        self.definition
            .template
            .replace(&self.definition.parameters, &values)
    }

    fn counted(&self, indices: Vec<Formula>) -> CountedSet {
        let element = Formula::fresh_like(self.described());
        CountedSet {
            member: self.holds(&element),
            element,
            size: self.size(),
            indices,
            elements: None,
        }
    }

    fn sum(&self, indices: Vec<Formula>) -> Sum {
        let element = Formula::fresh_like(self.described());
        Sum {
            summand: self.holds(&element),
            element,
            total: self.size(),
            indices,
        }
    }

    fn axioms(&self) -> Vec<Formula> {
        let tuple = Formula::fresh_like(self.described());
        let member = self.holds(&tuple);
        let for_members = |conclusion: Formula| member.implies(conclusion).for_all(&tuple);
        let uniqueness = || for_members(Formula::all_equal(&tuple, &self.result()));

        match self.definition.meaning {
            Meaning::Count | Meaning::Sum => Vec::new(),
            Meaning::Witness(_) => vec![self.holds(&self.result())],
            Meaning::Choice(_) => vec![member.exists(&tuple).implies(self.holds(&self.result()))],
            Meaning::Unique => vec![self.holds(&self.result()), uniqueness()],
            Meaning::AtMostOne => vec![uniqueness()],
            Meaning::Extremes => {
                let [least, greatest] = [0, 1].map(|index| self.function(index, &[], Sort::Int));
                let are_members = self.holds(&[least]) & self.holds(&[greatest]);
                vec![
                    member.exists(&tuple).implies(are_members),
                    for_members(tuple[0].between(least, greatest)),
                ]
            }
            Meaning::Enumeration => {
                let is_position =
                    |position: Formula| position.between(Formula::int(1), self.size());
                let element = |position| self.function(1, &[position], Sort::Int);
                let position = |element| self.function(2, &[element], Sort::Int);
                let [first, second] = [Sort::Int; 2].map(Formula::fresh);

                let is_listed =
                    self.holds(&[element(first)]) & position(element(first)).equals(first);
                let is_listed = is_position(first).implies(is_listed);
                let are_ordered =
                    is_position(first) & is_position(second) & first.less_than(second);
                vec![
                    is_listed.for_all(&[first]),
                    is_listed.replace(&[first], &[self.size()]),
                    are_ordered
                        .implies(element(first).less_than(element(second)))
                        .for_all(&[first, second]),
                    for_members(
                        is_position(position(tuple[0]))
                            & element(position(tuple[0])).equals(tuple[0]),
                    ),
                ]
            }
        }
    }
}

/// The definitions of one encoding.
#[derive(Default)]
pub(crate) struct Theory {
    definitions: RefCell<HashMap<u128, Rc<Definition>>>,
    /// The constant sets of known size, with which other sets are compared.
    universes: RefCell<Vec<CountedSet>>,
    pub(crate) rules: Rules,
}

/// The conversion of a formula to a template.
struct Generalizer {
    /// The terms that parameters stand for, starting with the described variables.
    values: Vec<Formula>,
    described_count: usize,
    results: HashMap<Formula, Formula>,
}

impl Generalizer {
    fn template(&mut self, term: Formula) -> Formula {
        if let Some(known) = self.results.get(&term) {
            return *known;
        }

        let node = term.node();
        let is_inner = self.values[..self.described_count]
            .iter()
            .any(|variable| term.mentions(*variable))
            || !term.bound_variables().is_empty();
        let is_compound_test = node.sort == Sort::Bool && !matches!(node.op, Op::Free(_));

        let result = if term.is_constant() {
            term
        } else if is_inner || is_compound_test {
            term.map_operands(|operand| self.template(operand))
        } else {
            // For other values of this parameter, the template may describe infinitely many tuples, or several where it
            // should describe one. That is harmless: `axioms` never quantifies over a parameter, but substitutes the
            // arguments of a call, which gives an instance of the original formula.
            self.values.push(term);
            Formula::parameter(self.values.len() - 1, node.sort)
        };
        self.results.insert(term, result);
        result
    }
}

impl Theory {
    /// Defines functions by the values of `variables` that satisfy `formula`.
    ///
    /// The conditions of `meaning` must hold for all values of the other variables.
    pub(crate) fn describe(
        &self,
        meaning: Meaning,
        variables: &[Formula],
        formula: Formula,
    ) -> Description {
        let described_count = variables.len();
        let mut generalizer = Generalizer {
            values: variables.to_vec(),
            described_count,
            results: variables
                .iter()
                .copied()
                .zip(Formula::parameters_like(variables))
                .collect(),
        };
        let template = generalizer.template(formula);
        let parameters = Formula::parameters_like(&generalizer.values);

        let sorts: Vec<_> = parameters
            .iter()
            .map(|parameter| parameter.sort())
            .collect();
        let key = digest(format!(
            "{meaning:?} {described_count} {sorts:?} {}",
            template.digest()
        ));
        let definition = Rc::new(Definition {
            key,
            meaning,
            template,
            parameters,
            described_count,
        });
        self.definitions
            .borrow_mut()
            .insert(key, Rc::clone(&definition));

        Description {
            definition,
            arguments: generalizer.values.split_off(described_count),
        }
    }

    fn description(&self, term: Formula) -> Option<Description> {
        let key = term.symbol()?.definition?;
        let definition = Rc::clone(&self.definitions.borrow()[&key]);
        let count = definition.parameters.len() - definition.described_count;
        Some(Description {
            definition,
            arguments: term.node().operands[..count].to_vec(),
        })
    }

    /// Returns the set whose size `term` is.
    pub(crate) fn counted(&self, term: Formula) -> Option<CountedSet> {
        let description = self.description(term)?;
        (description.definition.meaning == Meaning::Count).then(|| description.counted(Vec::new()))
    }

    /// Returns the axioms for the closed `term`, if it calls a defined or a recursive function.
    pub(super) fn definition(&self, term: Formula) -> Option<Formula> {
        if let Some(description) = self.description(term) {
            return Some(Formula::all(description.axioms()));
        }

        let rule = self.rules.get(term)?;
        let arguments = &term.node().operands[..rule.parameters.len()];
        Some(rule.axiom.replace(&rule.parameters, arguments))
    }

    pub(super) fn universes(&self) -> Vec<CountedSet> {
        self.universes.borrow().clone()
    }

    pub(crate) fn add_universe(&self, set: CountedSet) {
        let mut universes = self.universes.borrow_mut();
        if !universes
            .iter()
            .any(|known| known.member.canonical() == set.member.canonical())
        {
            universes.push(set);
        }
    }

    /// Returns `true` if `formula` mentions the size of a set.
    pub(crate) fn has_count(&self, formula: Formula) -> bool {
        let mut is_found = false;
        formula.walk(&mut HashSet::default(), &mut |term| {
            is_found |= self
                .description(term)
                .is_some_and(|description| description.definition.meaning == Meaning::Count);
        });
        is_found
    }

    /// Calls `visit` on the symbols in `formula` and in their definitions, with `true` for one that has a definition.
    fn each_symbol(&self, formula: Formula, mut visit: impl FnMut(Rc<Symbol>, bool)) {
        let mut seen = HashSet::default();
        let mut pending = vec![formula];
        while let Some(next) = pending.pop() {
            next.walk(&mut seen, &mut |term| {
                let Some(symbol) = term.symbol() else {
                    return;
                };
                let source = match self.description(term) {
                    Some(description) => Some(description.definition.template),
                    None => self.rules.get(term).map(|rule| rule.source),
                };
                pending.extend(source);
                visit(symbol, source.is_some());
            });
        }
    }

    /// Returns the state's symbols on which `formula` depends, also through definitions.
    pub(crate) fn support(&self, formula: Formula) -> HashSet<Rc<Symbol>> {
        let mut symbols = HashSet::default();
        self.each_symbol(formula, |symbol, is_defined| {
            if !is_defined && !symbol.is_rigid {
                symbols.insert(symbol);
            }
        });
        symbols
    }

    /// Returns `true` if `formula` depends on a symbol whose name starts with `prefix`, also through definitions.
    pub(crate) fn depends_on(&self, formula: Formula, prefix: &str) -> bool {
        let mut is_found = false;
        self.each_symbol(formula, |symbol, _| {
            is_found |= symbol.name.starts_with(prefix)
        });
        is_found
    }

    /// Returns the axioms for the defined functions in `formulas`. The first formula is the most relevant.
    pub(crate) fn axioms(&self, formulas: &[Formula], strength: Strength) -> Vec<Formula> {
        let mut axioms = Vec::new();
        let mut sets = Vec::new();
        let mut choices = Vec::new();
        let mut totals = Vec::new();
        let mut unfolder = Unfolder::default();

        let mut seen = HashSet::default();
        let mut known = HashSet::default();
        let mut pending: Vec<_> = formulas.iter().rev().copied().collect();
        let mut quantified = HashSet::default();
        while let Some(next) = pending.pop() {
            let mut found = Vec::new();
            next.walk(&mut seen, &mut |term| {
                found.extend(self.description(term));
                unfolder.visit(&self.rules, term, &quantified);
            });

            for mut description in found {
                let meaning = description.definition.meaning;

                // Quantify only over the variables inside the arguments, for all of whose values the caller of
                // `describe` guarantees the conditions of `meaning`.
                let call = description.size();
                let mut bound = call.node().variables.clone();
                bound.retain(|variable| {
                    matches!(variable.node().op, Op::Bound(_)) || quantified.contains(variable)
                });
                if !known.insert(call.replace(&bound, &Formula::parameters_like(&bound))) {
                    continue;
                }

                let indices = Formula::fresh_like(&bound);
                description.arguments = call.replace(&bound, &indices).node().operands.clone();
                let axiom = Formula::all(description.axioms()).for_all(&indices);
                axioms.extend(super::clauses::split(axiom));
                pending.push(axiom);

                if meaning == Meaning::Count {
                    let set = description.counted(indices);
                    quantified.extend(set.indices.iter().chain(&set.element).copied());
                    pending.push(set.member);
                    axioms.extend(self.decomposition(&set));
                    sets.push(set);
                } else if meaning == Meaning::Sum {
                    let sum = description.sum(indices);
                    quantified.extend(sum.indices.iter().chain(&sum.element).copied());
                    pending.push(sum.summand);
                    totals.push(sum);
                } else if meaning.choice().is_some() && indices.is_empty() {
                    choices.push(description);
                }
            }

            if pending.is_empty() {
                pending = unfolder.next_round();
                axioms.extend_from_slice(&pending);
            }
        }
        axioms.extend(sums::facts(&totals));

        if !matches!(strength, Strength::Minimal | Strength::Basic) {
            axioms.extend(equal_choices(&choices));
        }
        if sets.is_empty() || strength == Strength::Minimal {
            return axioms;
        }

        let linked = counting::linked_quantities(&sets, &seen);
        let mut universes = self.universes.borrow().clone();
        universes.retain(|universe| {
            counting::quantities(universe.size)
                .iter()
                .all(|symbol| linked.contains(symbol))
        });

        let witnesses = formulas
            .first()
            .map(|goal| grounding::witnesses(*goal))
            .unwrap_or_default();
        axioms.extend(cardinality::facts(&sets, &universes, &witnesses, strength));
        if strength != Strength::Pairwise {
            axioms.extend(cardinality::projections::facts(&sets, &witnesses));
        }
        axioms
    }

    /// Returns the sets whose sizes occur in `formulas`.
    pub(crate) fn counted_sets(&self, formulas: &[Formula]) -> Vec<CountedSet> {
        let mut seen = HashSet::default();
        let mut found = Vec::new();
        for formula in formulas {
            formula.walk(&mut seen, &mut |term| found.extend(self.description(term)));
        }
        found.retain(|description| description.definition.meaning == Meaning::Count);

        let family = |mut description: Description| {
            let call = description.size();
            let bound = call.bound_variables();
            let indices = Formula::fresh_like(&bound);
            description.arguments = call.replace(&bound, &indices).node().operands.clone();
            description.counted(indices)
        };
        found.into_iter().map(family).collect()
    }

    /// Returns the constant sets whose sizes `formulas` link to those of counted sets.
    pub(crate) fn linked_universes(&self, formulas: &[Formula]) -> Vec<CountedSet> {
        let mut terms = HashSet::default();
        for formula in formulas {
            formula.walk(&mut terms, &mut |_| {});
        }
        let linked = counting::linked_quantities(&self.counted_sets(formulas), &terms);

        let mut universes = self.universes.borrow().clone();
        universes.retain(|universe| {
            let symbols = counting::quantities(universe.size);
            let is_linked = symbols.iter().all(|symbol| linked.contains(symbol));
            is_linked && !symbols.is_empty()
        });
        universes
    }
}

/// Returns the axioms that two choices among the same values are equal.
fn equal_choices(choices: &[Description]) -> Vec<Formula> {
    const MAX_CHOICES: usize = 8;

    let mut axioms = Vec::new();
    for (index, one) in choices.iter().enumerate().take(MAX_CHOICES) {
        for other in choices[..index]
            .iter()
            .filter(|other| other.definition.meaning.choice() == one.definition.meaning.choice())
        {
            let tuple = Formula::fresh_like(one.described());
            let are_same = one
                .holds(&tuple)
                .equals(other.holds(&tuple))
                .for_all(&tuple);
            axioms.push(are_same.implies(Formula::all_equal(&one.result(), &other.result())));
        }
    }
    axioms
}
