//! The type-directed generator of random TLA+ expressions that all fuzzers use.
//!
//! A fuzzer lists the operators that it allows in a [`Grammar`]. Every choice comes from a [`RandomSource`], so an input
//! can be shrunk by replaying smaller choices.

mod grammar;
#[cfg(test)]
mod tests;
mod types;

use std::collections::BTreeMap;
use std::mem;

pub use self::grammar::{Grammar, Shape};
use self::grammar::{Hole, Role};
use self::types::{Substitution, Type};
use crate::RandomSource;

/// A generator of expressions whose bound names are all distinct.
pub struct Generator<'a> {
    /// The source of the choices, from which the caller may draw too.
    pub numbers: &'a mut RandomSource,
    grammar: &'a Grammar,
    scope: Vec<(String, Type)>,
    definitions: String,
    /// The index of the subexpression that becomes an error.
    planted: Option<usize>,
    expression_count: usize,
    expansion_count: usize,
}

/// One use of a template.
struct Expansion {
    /// The suffix of its fresh names.
    id: usize,
    /// The depth of the expression that the template stands for.
    depth: usize,
    types: Substitution,
    /// The operands that are the same at each use.
    shared: BTreeMap<Type, String>,
}

impl Expansion {
    fn with_fresh_names(&self, mut text: String) -> String {
        for (mark, name) in [("#x", 'x'), ("#y", 'y'), ("#z", 'z')] {
            if text.contains(mark) {
                text = text.replace(mark, &format!("{name}{}", self.id));
            }
        }
        text
    }
}

impl<'a> Generator<'a> {
    /// Creates a generator with no names in scope.
    pub fn new(grammar: &'a Grammar, numbers: &'a mut RandomSource) -> Self {
        Self {
            numbers,
            grammar,
            scope: Vec::new(),
            definitions: String::new(),
            planted: None,
            expression_count: 0,
            expansion_count: 0,
        }
    }

    /// Lets later expressions use `name` as a value of the type `ty`.
    pub fn bind(&mut self, name: &str, ty: &str) {
        self.scope.push((name.to_owned(), Type::parse(ty).0));
    }

    /// Returns the definitions of the operators that the expressions so far call.
    pub fn definitions(&self) -> &str {
        &self.definitions
    }

    /// Returns an expression of the type `ty` that is nested about `depth` levels deep.
    pub fn expression(&mut self, ty: &str, depth: usize) -> String {
        self.fill(&format!("${ty}"), depth)
    }

    /// Fills the holes of `template` with expressions that are nested about `depth` levels deep.
    pub fn fill(&mut self, template: &str, depth: usize) -> String {
        self.expand(template, Substitution::new(), depth + 1)
    }

    /// Fills `template` like [`fill`](Self::fill), but takes one subexpression from the grammar's errors.
    pub fn fill_with_error(&mut self, template: &str, depth: usize) -> String {
        // Both passes make the same choices up to the error, so the first one tells where it can be.
        let position = self.numbers.below(1 << 20);
        let mut numbers = self.numbers.clone();
        let mut trial = Generator::new(self.grammar, &mut numbers);
        trial.scope.clone_from(&self.scope);
        trial.fill(template, depth);

        self.planted = Some(self.expression_count + position % trial.expression_count);
        self.fill(template, depth)
    }

    fn generate(&mut self, ty: &Type, depth: usize) -> String {
        let is_planted = self.planted == Some(self.expression_count);
        self.expression_count += 1;
        if is_planted {
            return format!("((* planted *) {})", self.produce(ty, Role::Error, depth));
        }

        let shape = self.grammar.shape;
        let is_leaf =
            self.grammar.has_leaves(ty) && (depth == 0 || self.numbers.chance(shape.early_leaf));
        let (role, name_percent) = if is_leaf {
            (Role::Leaf, shape.name_for_leaf)
        } else {
            (Role::Operator, shape.name_for_operator)
        };

        let names = self.scope.iter().filter(|(_, declared)| declared == ty);
        let names: Vec<_> = names.map(|(name, _)| name.as_str()).collect();
        if !names.is_empty() && self.numbers.chance(name_percent) {
            return self.numbers.one_of(&names).to_owned();
        }

        let text = self.produce(ty, role, depth);
        if shape.adds_parentheses && !text.chars().all(char::is_alphanumeric) {
            format!("({text})")
        } else {
            text
        }
    }

    fn produce(&mut self, ty: &Type, role: Role, depth: usize) -> String {
        let (template, types) = self.grammar.choose(ty, role, self.numbers);
        self.expand(template, types, depth)
    }

    fn expand(&mut self, template: &str, types: Substitution, depth: usize) -> String {
        self.expansion_count += 1;
        let mut expansion = Expansion {
            id: self.expansion_count,
            depth,
            types,
            shared: BTreeMap::new(),
        };

        let template = grammar::choose_alternatives(template, self.numbers);
        let Some((call, definition)) = template.split_once(" WHERE ") else {
            return self.fill_holes(&template, &mut expansion);
        };

        // The definition moves out of the expression, where it can mention only its parameters.
        let outer = mem::take(&mut self.scope);
        let definition = self.fill_holes(definition, &mut expansion);
        self.definitions += &format!("{definition} ");
        self.scope = outer;

        self.fill_holes(call, &mut expansion)
    }

    fn fill_holes(&mut self, template: &str, expansion: &mut Expansion) -> String {
        let mut parts = template.split('$');
        let mut text = parts.next().unwrap_or_default().to_owned();

        for part in parts {
            let (hole, rest) = Hole::parse(part, expansion.depth);
            let operand = self.operand(&hole, expansion);
            text += &operand.replace("#it", &format!("#{}", hole.subject));
            text += rest;
        }
        expansion.with_fresh_names(text)
    }

    fn operand(&mut self, hole: &Hole<'_>, expansion: &mut Expansion) -> String {
        let ty = self.resolve(&hole.ty, &mut expansion.types);
        if let Some(text) = expansion.shared.get(&ty).filter(|_| hole.is_shared) {
            return text.clone();
        }

        let outer = self.scope.clone();
        for (name, declared) in &hole.bound {
            let name = expansion.with_fresh_names((*name).to_owned());
            let declared = self.resolve(declared, &mut expansion.types);

            // An `@` hides that of an enclosing `EXCEPT`, which may have another type.
            self.scope.retain(|(visible, _)| *visible != name);
            self.scope.push((name, declared));
        }
        let text = self.generate(&ty, hole.depth);
        self.scope = outer;

        if hole.is_shared {
            expansion.shared.insert(ty, text.clone());
        }
        text
    }

    /// Replaces the variables in `pattern`, and draws a type for each one that `types` lacks.
    fn resolve(&mut self, pattern: &Type, types: &mut Substitution) -> Type {
        pattern.substitute(&mut |variable| {
            let draw = || self.grammar.choose_type(variable, self.numbers);
            types.entry(variable.clone()).or_insert_with(draw).clone()
        })
    }
}
