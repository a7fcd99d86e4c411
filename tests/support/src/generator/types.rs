//! The types of generated expressions, and the patterns that select productions for them.

use std::collections::BTreeMap;

/// A type such as `Set<Int>`, or a pattern such as `Set<T>`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Type {
    pub(super) name: String,
    arguments: Vec<Type>,
}

/// The type that each variable stands for.
pub(super) type Substitution = BTreeMap<Type, Type>;

/// Splits `text` after its leading letters.
pub(super) fn split_word(text: &str) -> (&str, &str) {
    let end = text.find(|c: char| !c.is_ascii_alphabetic());
    text.split_at(end.unwrap_or(text.len()))
}

impl Type {
    /// Parses the type at the start of `text`, and returns it with the remaining text.
    pub(super) fn parse(text: &str) -> (Self, &str) {
        let (name, mut rest) = split_word(text);
        assert!(!name.is_empty(), "expected a type at `{text}`");

        let mut arguments = Vec::new();
        if rest.starts_with('<') {
            while let Some(next) = rest.strip_prefix(['<', ',']) {
                let (argument, after) = Self::parse(next);
                arguments.push(argument);
                rest = after;
            }
            rest = rest.strip_prefix('>').expect("`>` ends the arguments");
        }

        let name = name.to_owned();
        (Self { name, arguments }, rest)
    }

    pub(super) fn is_variable(&self) -> bool {
        self.name.len() == 1
    }

    /// Returns the substitution that turns this pattern into `ty`, or `None` if there is none.
    pub(super) fn match_with(&self, ty: &Self) -> Option<Substitution> {
        let mut types = Substitution::new();
        self.unify(ty, &mut types).then_some(types)
    }

    fn unify(&self, ty: &Self, types: &mut Substitution) -> bool {
        if self.is_variable() {
            let is_phrase = ty.name.starts_with(char::is_lowercase);
            return !is_phrase && types.entry(self.clone()).or_insert_with(|| ty.clone()) == ty;
        }

        let mut pairs = self.arguments.iter().zip(&ty.arguments);
        self.name == ty.name && pairs.all(|(pattern, argument)| pattern.unify(argument, types))
    }

    /// Replaces each occurrence of a variable by the result of `replace`.
    pub(super) fn substitute(&self, replace: &mut dyn FnMut(&Self) -> Self) -> Self {
        if self.is_variable() {
            return replace(self);
        }

        let arguments = self.arguments.iter().map(|ty| ty.substitute(replace));
        Self {
            name: self.name.clone(),
            arguments: arguments.collect(),
        }
    }
}
