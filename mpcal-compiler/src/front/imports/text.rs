//! The text of a copied definition, for the translations: the library's own text with the new names, and no comments.

use std::collections::{BTreeMap, HashMap};

use super::occurrences::{Tree, is_identifier};
use super::substitution::is_argument;
use crate::base::diagnostic::Diagnostics;
use crate::base::source::{MappedText, Mapping, Sources, Span};
use crate::syntax::ast::{Definition, Expr, Name, Unit};
use crate::syntax::lex::{Token, TokenKind, lex_range};

/// A printer of units, which lexes each file once.
pub(super) struct Printer<'s> {
    sources: &'s Sources,
    /// The tokens of each file, by the file's end.
    tokens: HashMap<Span, Vec<Token>>,
}

impl<'s> Printer<'s> {
    pub(super) fn new(sources: &'s Sources) -> Self {
        Self {
            sources,
            tokens: HashMap::new(),
        }
    }

    pub(super) fn unit(&mut self, unit: &mut Unit) -> MappedText {
        match unit {
            // An argument of the import has no head in the source.
            Unit::Definition(argument) if is_argument(argument) => {
                let parameters = argument.parameters.iter().map(|(name, _)| &*name.text);
                let head = application(&argument.name, parameters.collect());
                self.renamed(
                    &format!("{head} == "),
                    argument.body.span,
                    &mut argument.body,
                )
            }
            Unit::Definition(Definition { span, .. }) => self.renamed("", *span, unit),
            Unit::Assume(condition) => self.renamed("ASSUME ", condition.span, condition),
            Unit::Instance(instance) => format!("INSTANCE {}", instance.module.text).into(),
            Unit::Recursive(list) => {
                let shapes = list
                    .iter()
                    .map(|(name, arity)| application(name, vec!["_"; *arity]));
                format!("RECURSIVE {}", shapes.collect::<Vec<_>>().join(", ")).into()
            }
            Unit::Constants(_)
            | Unit::Variables(_)
            | Unit::Module(_)
            | Unit::Statement(_)
            | Unit::Opaque => MappedText::default(),
        }
    }

    /// Returns `head` followed by the text at `span`, with the names that `tree` now has.
    fn renamed(&mut self, head: &str, span: Span, tree: &mut dyn Tree) -> MappedText {
        let file = self.sources.file(span);
        let all = self.tokens.entry(file.end());
        let all = all.or_insert_with(|| crate::syntax::tokens_of(file));
        let mut tokens = within(all, span);
        if tokens
            .first()
            .is_some_and(|first| file.slice(first.span) == "LOCAL")
        {
            tokens = &tokens[1..];
        }

        let mut names = HashMap::new();
        let mut growth = BTreeMap::<u32, usize>::new();
        tree.visit(&mut |_, name, span| {
            let word = within(tokens, span)
                .iter()
                .find(|token| token.kind == TokenKind::Word);
            if let Some(word) = word.filter(|_| is_identifier(name)) {
                let added = name.len().saturating_sub(file.slice(word.span).len());
                let widest = growth.entry(word.column).or_default();
                *widest = added.max(*widest);
                names.insert(word.span, *name);
            }
        });

        // The nesting of bulleted lists depends on the order of columns, so a longer name shifts all lines alike.
        let margin = tokens.iter().map(|token| token.column).min().unwrap_or(0);
        let shifted = |column: u32| {
            let added: usize = growth.range(..column).map(|(_, added)| added).sum();
            (column - margin) as usize + added
        };

        let mut printed = MappedText::from(head.to_owned());
        for tokens in tokens.chunk_by(|a, b| file.line(a.span.start) == file.line(b.span.start)) {
            if !printed.mappings.is_empty() {
                printed.push_str(&format!("\n{}", " ".repeat(head.len())));
            }

            let mut line = String::new();
            let mut end = 0;
            for token in tokens {
                let is_aligned =
                    line.is_empty() || matches!(token.kind, TokenKind::Symbol("/\\" | "\\/"));
                let gap = match is_aligned {
                    true => shifted(token.column).saturating_sub(line.chars().count()),
                    false => usize::from(end < token.span.start),
                };

                line.push_str(&" ".repeat(gap));
                let word = names
                    .get(&token.span)
                    .map_or(file.slice(token.span), |name| name);
                let start = printed.text.len() + line.len();
                printed.mappings.push(Mapping {
                    bytes: start..start + word.len(),
                    origin: token.span,
                    is_copy: true,
                });

                line.push_str(word);
                end = token.span.end;
            }
            printed.push_str(&line);
        }
        printed
    }
}

/// Returns the text of a contract's predicate, with the names that it now has.
pub(super) fn predicate(sources: &Sources, predicate: &mut Expr) -> String {
    // The predicate is in a comment, so it is not among the file's tokens.
    let span = predicate.span;
    let file = sources.file(span);
    let tokens = lex_range(file, file.range(span), &mut Diagnostics::default());

    let mut printer = Printer::new(sources);
    printer.tokens.insert(file.end(), tokens);
    printer.renamed("", span, predicate).text
}

fn within(tokens: &[Token], span: Span) -> &[Token] {
    let at = |position| tokens.partition_point(|token| token.span.start < position);
    &tokens[at(span.start)..at(span.end)]
}

fn application(name: &Name, arguments: Vec<&str>) -> String {
    match arguments[..] {
        [] => name.text.to_string(),
        [left, right] if !is_identifier(&name.text) => format!("{left} {} {right}", name.text),
        _ => format!("{}({})", name.text, arguments.join(", ")),
    }
}
