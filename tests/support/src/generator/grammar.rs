//! The notation in which a fuzzer lists its operators, and the choice among them.

use std::collections::BTreeMap;

use super::types::{Substitution, Type, split_word};
use crate::RandomSource;

/// The operators that a fuzzer allows, by the type of their result.
///
/// Blank lines separate the sections of the text. A section starts with a type, such as `[Int]` or `[Function<K,T>]`.
/// A single letter is a type variable, so `[T]` has the generic operators. A name in lower case is a phrase that no
/// variable matches, such as "a small set".
///
/// | line | meaning |
/// | --- | --- |
/// | `TEMPLATE` | an operator |
/// | `leaf: TEMPLATE` | an expression that ends the recursion; a type without any uses its operators at every depth |
/// | `error: TEMPLATE` | an expression that can fail, for [`fill_with_error`](crate::Generator::fill_with_error) |
/// | `type: TYPE` | a choice for the section's variable, where the result of an operator does not determine it |
/// | `3x LINE` | a line that is three times as likely |
/// | `\* TEXT` | a comment |
///
/// | in a template | meaning |
/// | --- | --- |
/// | `$Set<T>` | an operand of that type, with one level of nesting fewer |
/// | `$^Int`, `$_Int` | an operand with as many levels as the template, or with none |
/// | `$Int1` | the same operand at each use in the template |
/// | `#x`, `#y`, `#z` | fresh names |
/// | `$Bool{#x:T @:Int}` | an operand that may use these names |
/// | `$Key:x` | an operand in whose templates `#it` stands for `#x` |
/// | `a;b` in backticks | one of the alternatives |
/// | `CALL WHERE DEFINITION` | a call of an operator that joins the [`definitions`](crate::Generator::definitions) |
pub struct Grammar {
    pub(super) shape: Shape,
    sections: Vec<Section>,
}

/// The shape of a grammar's expressions. The numbers are probabilities in percent.
#[derive(Clone, Copy, Default)]
pub struct Shape {
    /// A leaf is chosen although the depth allows an operator.
    pub early_leaf: usize,
    /// A name replaces a leaf, if one of its type is in scope.
    pub name_for_leaf: usize,
    /// A name replaces an operator, if one of its type is in scope.
    pub name_for_operator: usize,
    /// A generic line is chosen although the type has specific ones.
    pub generic: usize,
    /// `true` if each operand is parenthesized, `false` if the templates take care of precedence.
    pub adds_parentheses: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Leaf,
    Operator,
    Error,
    Type,
}

struct Section {
    result: Type,
    /// The templates of each role. A template is repeated according to its weight.
    lines: BTreeMap<Role, Vec<String>>,
}

impl Section {
    fn parse(text: &str) -> Self {
        let mut source = text.lines().filter(|line| !line.starts_with(r"\*"));
        let header = source.next().and_then(|line| line.strip_prefix('['));
        let (result, _) = Type::parse(header.expect("a section has a header"));

        let mut lines: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for line in source {
            let (weight, line) = line
                .split_once("x ")
                .and_then(|(weight, rest)| Some((weight.parse().ok()?, rest)))
                .unwrap_or((1, line));
            let (role, template) = match line.split_once(": ") {
                Some(("leaf", rest)) => (Role::Leaf, rest),
                Some(("error", rest)) => (Role::Error, rest),
                Some(("type", rest)) => (Role::Type, rest),
                _ => (Role::Operator, line),
            };

            let copies = vec![template.to_owned(); weight];
            lines.entry(role).or_default().extend(copies);
        }
        Self { result, lines }
    }

    fn templates(&self, role: Role) -> &[String] {
        self.lines.get(&role).map_or(&[], Vec::as_slice)
    }

    /// Returns the types of the header's variables, or `None` if no line has this role for `ty`.
    fn match_with(&self, ty: &Type, role: Role) -> Option<Substitution> {
        // Most sections have another name, which is much cheaper to see than a failed match.
        let may_match = self.result.name == ty.name || self.result.is_variable();
        if !may_match || self.templates(role).is_empty() {
            return None;
        }
        self.result.match_with(ty)
    }
}

impl Grammar {
    /// Parses `text`.
    pub fn new(text: &str, shape: Shape) -> Self {
        let sections = text.trim().split("\n\n").map(Section::parse).collect();
        Self { shape, sections }
    }

    /// Returns the template of each leaf and operator, after the name of its type.
    pub fn templates(&self) -> impl Iterator<Item = (&str, &str)> {
        self.sections.iter().flat_map(|section| {
            let leaves = section.templates(Role::Leaf).iter();
            let templates = leaves.chain(section.templates(Role::Operator));
            templates.map(|template| (section.result.name.as_str(), template.as_str()))
        })
    }

    pub(super) fn has_leaves(&self, ty: &Type) -> bool {
        let mut sections = self.sections.iter();
        sections.any(|section| section.match_with(ty, Role::Leaf).is_some())
    }

    /// Picks a template for `ty`, and returns it with the types of the variables in its section's header.
    pub(super) fn choose(
        &self,
        ty: &Type,
        role: Role,
        numbers: &mut RandomSource,
    ) -> (&str, Substitution) {
        let (generic, specific): (Vec<_>, Vec<_>) = self
            .sections
            .iter()
            .filter_map(|section| Some((section, section.match_with(ty, role)?)))
            .partition(|(section, _)| section.result.is_variable());
        let is_generic =
            specific.is_empty() || (!generic.is_empty() && numbers.chance(self.shape.generic));

        let mut candidates = Vec::new();
        for (section, types) in if is_generic { &generic } else { &specific } {
            candidates.extend(section.templates(role).iter().map(|line| (line, types)));
        }

        let (template, types) = match candidates.len() {
            0 if role == Role::Operator => return self.choose(ty, Role::Leaf, numbers),
            0 => panic!("the grammar has no {role:?} for {ty:?}"),
            1 => candidates[0],
            count => candidates[numbers.below(count)],
        };
        (template, types.clone())
    }

    /// Picks a type for `variable`. Each variable in the chosen line is drawn independently in turn.
    pub(super) fn choose_type(&self, variable: &Type, numbers: &mut RandomSource) -> Type {
        let choices: Vec<_> = self
            .sections
            .iter()
            .filter(|section| section.result == *variable)
            .flat_map(|section| section.templates(Role::Type))
            .map(String::as_str)
            .collect();
        assert!(!choices.is_empty(), "{variable:?} has no `type:` line");

        let chosen = choose_alternatives(numbers.one_of(&choices), numbers);
        let (pattern, _) = Type::parse(&chosen);
        pattern.substitute(&mut |inner| self.choose_type(inner, numbers))
    }
}

/// Replaces each list in backticks by one of its items.
pub(super) fn choose_alternatives(template: &str, numbers: &mut RandomSource) -> String {
    let mut chosen = String::new();
    for (index, part) in template.split('`').enumerate() {
        chosen += if index % 2 == 1 {
            numbers.one_of(&Vec::from_iter(part.split(';')))
        } else {
            part
        };
    }
    chosen
}

/// The place of an operand in a template.
pub(super) struct Hole<'a> {
    pub(super) ty: Type,
    pub(super) depth: usize,
    pub(super) is_shared: bool,
    /// The name that `#it` stands for in the operand.
    pub(super) subject: &'a str,
    /// The names that are in scope only in the operand.
    pub(super) bound: Vec<(&'a str, Type)>,
}

impl<'a> Hole<'a> {
    /// Parses the text after a `$` in a template of the given depth. Returns the hole and the remaining text.
    pub(super) fn parse(text: &'a str, template_depth: usize) -> (Self, &'a str) {
        let (depth, rest) = match text.split_at(1) {
            ("^", rest) => (template_depth, rest),
            ("_", rest) => (0, rest),
            _ => (template_depth.saturating_sub(1), text),
        };
        let (ty, rest) = Type::parse(rest);

        let is_shared = rest.starts_with('1');
        let rest = rest.strip_prefix('1').unwrap_or(rest);
        let (subject, rest) = rest.strip_prefix(':').map_or(("it", rest), split_word);

        let braces = rest.strip_prefix('{').and_then(|rest| rest.split_once('}'));
        let (declarations, rest) = braces.unwrap_or(("", rest));
        let bound = declarations.split_whitespace().map(|declaration| {
            let (name, ty) = declaration.split_once(':').expect("a name has a type");
            (name, Type::parse(ty).0)
        });

        let hole = Self {
            ty,
            depth,
            is_shared,
            subject,
            bound: bound.collect(),
        };
        (hole, rest)
    }
}
