//! The warning `ignored-annotation`: a comment that looks like an annotation, but that no pass claims.
//!
//! In: the source files, the resolved model and the `@durable` markers that took effect. Out: a warning for each mention
//! that resembles a keyword and is neither claimed nor prose.

use std::collections::HashSet;

use super::{opaque, open, resource};
use crate::base::diagnostic::{Diagnostic, Diagnostics, nearest};
use crate::base::source::{Source, Sources, Span};
use crate::front::crashes;
use crate::front::imports::Libraries;
use crate::ir::resolved::Model;
use crate::syntax::annotations::keywords::{CONTRACT, Claim, HISTORY, KEYWORDS, Keyword, clause};
use crate::syntax::annotations::{Mention, mentions};
use crate::syntax::ast::Block;
use crate::syntax::{contract, has_block};

/// Warns of each ignored annotation.
pub(crate) fn warn(
    sources: &Sources,
    model: &Model,
    block: &Block,
    durable_markers: &[Span],
    libraries: &Libraries,
    out: &mut Diagnostics,
) {
    let headers = libraries.files.iter().flat_map(|(module, _)| &module.name);
    let imported: Vec<&Source> = headers.map(|name| sources.file(name.span)).collect();
    let open_sets = open::claims(sources, model, block, libraries);

    // Most passes run later or never, so each lists here the mentions that it applies or reports.
    let mut claims: HashSet<Span> = durable_markers.iter().copied().collect();
    claims.extend(&libraries.durable_markers);
    claims.extend(opaque::claims(sources, model, &imported));
    claims.extend(open_sets.iter().filter(|it| it.1).map(|(span, _)| span));
    let history = model.history.iter().map(|id| model.variable(*id).span);
    claims.extend(history.filter_map(|name| Some(HISTORY.above(sources, name)?.mention.span)));

    for file in sources.files() {
        // The annotations of another model are checked when that model is compiled.
        let is_library = imported.iter().any(|library| std::ptr::eq(*library, file));
        let is_compiled = is_library || std::ptr::eq(file, sources.model());
        if !is_compiled && has_block(file) {
            continue;
        }
        claims.extend(contract::claims(file));
        claims.extend(crashes::claims(file, is_compiled));
        claims.extend(resource::claims(file));
        claims.extend(super::claims(file, model, block.span));

        for attempt in unclaimed(file, &claims, block.span) {
            let mention = attempt.mention;
            let mut warning = attempt.warning();
            if open_sets.contains(&(mention.span, false)) {
                warning = warning
                    .because("the argument of the import is not a constant, so the set is closed")
                    .help("declare a constant in the importing module, and pass its name");
            }
            out.push(warning);
        }
    }
}

/// Returns the attempts in `file` that are neither in effect nor prose.
fn unclaimed<'s>(file: &'s Source, claims: &HashSet<Span>, block: Span) -> Vec<Attempt<'s>> {
    let attempts = mentions(file).filter_map(Attempt::of);
    let (effective, mut ignored): (Vec<_>, Vec<_>) = attempts.partition(|attempt| {
        let Attempt { mention, keyword } = *attempt;
        let is_read = keyword.claim == Claim::All && keyword.read(mention).is_some();
        attempt.is_spelt_correctly() && (is_read || claims.contains(&mention.span))
    });

    ignored.retain(|attempt| {
        let Attempt { mention, keyword } = attempt;

        // A sentence may describe an annotation that is in effect: in the block, that of the same declaration.
        let in_block = (block.start..block.end).contains(&mention.span.start);
        let describes_another = effective.iter().any(|other| {
            other.keyword.marker == keyword.marker
                && (other.mention.declaration == mention.declaration || !in_block)
        });

        // Words such as `@contact` and `@controller` are common, so only one above a macro attempts a contract.
        let is_unrelated = keyword.marker == CONTRACT.marker
            && !(attempt.is_spelt_correctly() && mention.after.trim().is_empty())
            && mention.mapping_macro().is_none();
        !is_unrelated && !attempt.is_prose(describes_another)
    });
    ignored
}

/// A mention whose word resembles the name of `keyword`.
struct Attempt<'s> {
    mention: Mention<'s>,
    keyword: &'static Keyword,
}

/// Returns the keyword whose name and fixed word `mention` has, with any punctuation. The name alone is prose.
fn keyword_with_word(mention: &Mention<'_>) -> Option<&'static Keyword> {
    let value = clause(mention.after).trim_start_matches([':', ' ']);
    let mut keywords = KEYWORDS.iter().copied();
    keywords.find(|keyword| keyword.name() == mention.word && keyword.fixed_word() == Some(value))
}

/// Returns the keyword without a fixed word that `word` spells or misspells.
fn resembled_keyword(word: &str) -> Option<&'static Keyword> {
    /// The length of a common prefix that identifies an annotation, as in `@durability`.
    const STEM_LENGTH: usize = 5;

    let word = word.to_lowercase();
    let has_stem = |keyword: &&Keyword| {
        let name = keyword.name().to_lowercase();
        name == word
            || name
                .get(..STEM_LENGTH)
                .is_some_and(|stem| word.starts_with(stem))
    };

    let is_checked =
        |keyword: &&Keyword| keyword.claim != Claim::Unchecked && keyword.fixed_word().is_none();
    let checked = || KEYWORDS.iter().copied().filter(is_checked);
    checked().find(has_stem).or_else(|| {
        // A word that lacks the initial is another word, such as `@mutable`.
        let names = checked().map(Keyword::name);
        let near = nearest(
            &word,
            names.filter(|name| word.contains(&name[..1]) || word == name[1..]),
        )?;
        checked().find(|keyword| keyword.name() == near)
    })
}

impl<'s> Attempt<'s> {
    /// Returns `None` for a copy, an address, a quotation or an unrelated word.
    fn of(mention: Mention<'s>) -> Option<Self> {
        let before = mention.before;
        let is_open = |quote: char| before.matches(quote).count() % 2 == 1;
        let is_address = before.ends_with(|c: char| c.is_alphanumeric() || c == '\'');
        if mention.is_copy || is_open('`') || is_open('"') || is_address {
            return None;
        }

        let keyword =
            keyword_with_word(&mention).or_else(|| resembled_keyword(mention.word.trim_start()))?;
        Some(Self { mention, keyword })
    }

    fn is_spelt_correctly(&self) -> bool {
        self.mention.word == self.keyword.name()
    }

    /// Returns `true` if the comment talks about the annotation instead of attempting one.
    fn is_prose(&self, describes_another: bool) -> bool {
        let Mention { before, after, .. } = self.mention;
        let is_first_word = self.mention.is_first_word();
        let word_count = after
            .split_whitespace()
            .filter(|word| word.contains(char::is_alphanumeric))
            .count();

        // A heading, as in `@rust: see the main program`.
        let is_sentence = |text: &str| {
            text.chars().all(|c| c.is_lowercase() || " ,.".contains(c)) && word_count > 2
        };
        if self.is_spelt_correctly()
            && is_first_word
            && after.strip_prefix(':').is_some_and(is_sentence)
        {
            return true;
        }

        if self.keyword.example.is_empty() {
            let previous = before
                .split_whitespace()
                .last()
                .unwrap_or_default()
                .to_lowercase();
            let is_negated =
                ["not", "no", "non-", "never", "without", "isn't"].contains(&previous.as_str());
            let stands_alone = is_first_word && word_count == 0;
            return is_negated || (describes_another && !stands_alone);
        }

        let ends_value = after.trim_end_matches([' ', '*', ')']).ends_with(';');
        let starts_value = after.trim_start().starts_with([':', '=', '(']);
        let has_bare_value = is_first_word && (word_count <= 1 || after.contains(['=', '>', '{']));
        !(ends_value || starts_value || has_bare_value)
    }

    fn warning(&self) -> Diagnostic {
        let Keyword { example, place, .. } = self.keyword;
        let name = self.keyword.name();
        let message = format!("`@{}` has no effect", self.mention.word);
        let warning = Diagnostic::warning("ignored-annotation", self.mention.span, message).help(format!(
            "write `\\* @{name}{example}` on its own line, {place},\nor put the word in backticks if it is prose"
        ));

        if !self.is_spelt_correctly() {
            warning.because(format!("the annotation is spelt `@{name}`"))
        } else if !example.is_empty() && !self.mention.after.starts_with(':') {
            warning.because("`:` must follow directly")
        } else if !self.mention.is_first_word() {
            warning.because("it is inside a sentence")
        } else if self.keyword.fixed_word().is_some() && !self.mention.after.starts_with(example) {
            warning.because(format!("the annotation is spelt `@{name}{example}`"))
        } else {
            warning.because("it applies to nothing here")
        }
    }
}
