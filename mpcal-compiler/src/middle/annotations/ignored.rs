//! The warning `ignored-annotation`: a comment that looks like an annotation, but that no pass reads as one.
//!
//! In: the source files, the resolved model and the `@durable` markers that took effect. Out: a warning for each word
//! after an `@` that resembles an annotation and is neither in effect nor prose.

use super::{annotation_above, opaque, open, starts_with_declaration, DECLARATION_PREFIXES};
use crate::base::diagnostic::{nearest, Diagnostic, Diagnostics};
use crate::base::source::{Source, Sources, Span};
use crate::front::imports::Libraries;
use crate::ir::resolved::Model;
use crate::syntax::ast::{Block, Unit};
use crate::syntax::contract;
use crate::syntax::region::{find_region, PLUSCAL, TLA};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Keyword {
    Contract,
    Crashes,
    Default,
    Durable,
    Edition,
    Resource,
    Open,
    Rust,
    Small,
    Specialize,
    Type,
    TypeAlias,
    Unindexed,
}

/// The spelling and the correct use of an annotation.
struct Form {
    keyword: Keyword,
    name: &'static str,
    /// An example of the text after the name. It is empty if the annotation has no value.
    value: &'static str,
    place: &'static str,
}

static FORMS: [Form; 13] = [
    Form {
        keyword: Keyword::Contract,
        name: "contract",
        value: "",
        place: "directly above a mapping macro",
    },
    Form {
        keyword: Keyword::Crashes,
        name: "crashes",
        value: ": 1;",
        place: "in the model or its configuration",
    },
    Form {
        keyword: Keyword::Default,
        name: "default",
        value: ": retries = 0;",
        place: "in the model",
    },
    Form {
        keyword: Keyword::Durable,
        name: "durable",
        value: "",
        place: "directly above a variable or an archetype",
    },
    Form {
        keyword: Keyword::Edition,
        name: "edition",
        value: ": 2;",
        place: "in the model's file",
    },
    Form {
        keyword: Keyword::Resource,
        name: "resource",
        value: ": some_crate::Type;",
        place: "directly above a mapping macro",
    },
    Form {
        keyword: Keyword::Open,
        name: "open",
        value: "",
        place: "directly above a constant",
    },
    Form {
        keyword: Keyword::Rust,
        name: "rust",
        value: ": Bytes;",
        place: "directly above a constant",
    },
    Form {
        keyword: Keyword::Small,
        name: "small",
        value: ": votes;",
        place: "in the model",
    },
    Form {
        keyword: Keyword::Specialize,
        name: "specialize",
        value: "",
        place: "in the model's file",
    },
    Form {
        keyword: Keyword::Type,
        name: "type",
        value: ": Int;",
        place: "directly above a declaration",
    },
    Form {
        keyword: Keyword::TypeAlias,
        name: "typeAlias",
        value: ": id = Int;",
        place: "in the model",
    },
    Form {
        keyword: Keyword::Unindexed,
        name: "unindexed",
        value: ": jobs;",
        place: "in the model",
    },
];

/// An `@` and the word after it, which resembles the name of `form`.
struct Mention<'s> {
    file: &'s Source,
    offset: usize,
    span: Span,
    form: &'static Form,
    /// The part of the line before the `@`.
    before: &'s str,
    /// The part of the line after the word.
    after: &'s str,
}

/// The facts that decide whether a mention is in effect.
struct Context<'m> {
    sources: &'m Sources,
    model: &'m Model,
    block: &'m Block,
    durable_markers: &'m [Span],
    libraries: &'m Libraries,
}

/// Warns of each ignored annotation.
pub(crate) fn warn(
    sources: &Sources,
    model: &Model,
    block: &Block,
    durable_markers: &[Span],
    libraries: &Libraries,
    out: &mut Diagnostics,
) {
    let context = Context {
        sources,
        model,
        block,
        durable_markers,
        libraries,
    };

    // The annotations of another model are checked when that model is compiled.
    for file in sources.files().filter(|file| {
        context.is_model(file) || context.is_library(file) || !crate::syntax::has_block(file)
    }) {
        let (effective, ignored): (Vec<_>, Vec<_>) = mentions(file)
            .into_iter()
            .partition(|(mention, target)| context.is_in_effect(mention, *target));

        for (mention, target) in ignored {
            // A sentence may describe an annotation that is in effect: in the block, that of the same declaration.
            let describes_another = effective.iter().any(|(other, other_target)| {
                other.form.keyword == mention.form.keyword
                    && (*other_target == target || !context.in_block(&mention))
            });

            // Words such as `@contact` and `@controller` are common, so only one above a macro attempts a contract.
            let is_unrelated = mention.form.keyword == Keyword::Contract
                && !(mention.is_spelt_correctly() && mention.after.trim().is_empty())
                && !target.is_some_and(|next| starts_mapping_macro(file, next));
            if !is_unrelated && !mention.is_prose(describes_another) {
                out.push(context.warning(&mention));
            }
        }
    }
}

/// Returns the mentions in the comments of `file`, each with the first name after its comment.
fn mentions(file: &Source) -> Vec<(Mention<'_>, Option<Span>)> {
    let mut found: Vec<_> = file
        .text
        .match_indices('@')
        .filter_map(|(offset, _)| Mention::at(file, offset))
        .collect();
    if found.is_empty() {
        return Vec::new();
    }

    // A translation copies the comments of its model.
    for region in [PLUSCAL, TLA]
        .into_iter()
        .filter_map(|region| find_region(file, region))
    {
        found.retain(|mention| !region.contains(&mention.offset));
    }

    let mut tokens: Vec<_> = crate::syntax::tokens_of(file)
        .iter()
        .map(|token| token.span)
        .collect();
    tokens.sort();

    let mut in_comments = Vec::new();
    for mention in found {
        let following = &tokens[tokens.partition_point(|token| token.end <= mention.span.start)..];
        if following
            .first()
            .is_none_or(|token| token.start > mention.span.start)
        {
            let target = following
                .iter()
                .find(|token| !DECLARATION_PREFIXES.contains(&file.slice(**token)));
            in_comments.push((mention, target.copied()));
        }
    }
    in_comments
}

fn starts_mapping_macro(file: &Source, token: Span) -> bool {
    let words = file.text[file.range(token).start..].split_whitespace();
    words.take(2).eq(["mapping", "macro"])
}

/// Returns the annotation that `word` spells or misspells.
fn resembled_form(word: &str) -> Option<&'static Form> {
    /// The length of a common prefix that identifies an annotation, as in `@durability`.
    const STEM_LENGTH: usize = 5;

    let word = word.to_lowercase();
    let has_stem = |form: &&Form| {
        let name = form.name.to_lowercase();
        name == word
            || name
                .get(..STEM_LENGTH)
                .is_some_and(|stem| word.starts_with(stem))
    };

    FORMS.iter().find(has_stem).or_else(|| {
        // A word that lacks the initial is another word, such as `@mutable`.
        let names = FORMS.iter().map(|form| form.name);
        let near = nearest(
            &word,
            names.filter(|name| word.contains(&name[..1]) || word == name[1..]),
        )?;
        FORMS.iter().find(|form| form.name == near)
    })
}

impl<'s> Mention<'s> {
    /// Reads the word after the `@` at `offset`. Returns `None` for an address, a quotation or an unrelated word.
    fn at(file: &'s Source, offset: usize) -> Option<Self> {
        let rest = file.text[offset + 1..].trim_start_matches(' ');
        let tail = rest.trim_start_matches(|c: char| c.is_alphanumeric() || c == '_');
        let form = resembled_form(&rest[..rest.len() - tail.len()])?;

        let before = file.text[..offset].rsplit('\n').next()?;
        let after = tail.lines().next().unwrap_or_default();
        let is_quoted = ['`', '"']
            .iter()
            .any(|quote| before.matches(*quote).count() % 2 == 1);
        if is_quoted || before.ends_with(|c: char| c.is_alphanumeric() || c == '\'') {
            return None;
        }

        let span = file.span(offset..file.text.len() - tail.len());
        Some(Self {
            file,
            offset,
            span,
            form,
            before,
            after,
        })
    }

    fn is_spelt_correctly(&self) -> bool {
        self.file.slice(self.span).strip_prefix('@') == Some(self.form.name)
    }

    /// Returns `true` if no word of the comment precedes the mention on its line.
    fn is_first_word(&self) -> bool {
        !self
            .before
            .rsplit('*')
            .next()
            .unwrap_or_default()
            .contains(char::is_alphanumeric)
    }

    fn follows_comment_marker(&self) -> bool {
        ["\\*", "(*"]
            .iter()
            .any(|marker| self.before.trim_end().ends_with(marker))
    }

    /// Returns `true` if the comment talks about the annotation instead of attempting one.
    fn is_prose(&self, describes_another: bool) -> bool {
        let word_count = self
            .after
            .split_whitespace()
            .filter(|word| word.contains(char::is_alphanumeric))
            .count();

        // A heading, as in `@rust: see the main program`.
        let is_sentence = |text: &str| {
            text.chars().all(|c| c.is_lowercase() || " ,.".contains(c)) && word_count > 2
        };
        if self.is_spelt_correctly()
            && self.is_first_word()
            && self.after.strip_prefix(':').is_some_and(is_sentence)
        {
            return true;
        }

        if self.form.value.is_empty() {
            let previous = self
                .before
                .split_whitespace()
                .last()
                .unwrap_or_default()
                .to_lowercase();
            let is_negated =
                ["not", "no", "non-", "never", "without", "isn't"].contains(&previous.as_str());
            let stands_alone = self.is_first_word() && word_count == 0;
            return is_negated || (describes_another && !stands_alone);
        }

        let ends_value = self.after.trim_end_matches([' ', '*', ')']).ends_with(';');
        let starts_value = self.after.trim_start().starts_with([':', '=', '(']);
        let has_bare_value =
            self.is_first_word() && (word_count <= 1 || self.after.contains(['=', '>', '{']));
        !(ends_value || starts_value || has_bare_value)
    }

    fn warning(&self) -> Diagnostic {
        let Form {
            name, value, place, ..
        } = self.form;
        let message = format!("`{}` has no effect", self.file.slice(self.span));
        let warning = Diagnostic::warning("ignored-annotation", self.span, message).help(format!(
            "write `\\* @{name}{value}` on its own line, {place},\nor put the word in backticks if it is prose"
        ));

        if !self.is_spelt_correctly() {
            warning.because(format!("the annotation is spelt `@{name}`"))
        } else if !value.is_empty() && !self.after.starts_with(':') {
            warning.because("`:` must follow directly")
        } else if !self.is_first_word() {
            warning.because("it is inside a sentence")
        } else {
            warning.because("it applies to nothing here")
        }
    }
}

impl Context<'_> {
    fn is_model(&self, file: &Source) -> bool {
        std::ptr::eq(file, self.sources.model())
    }

    fn is_library(&self, file: &Source) -> bool {
        let mut headers = self
            .libraries
            .files
            .iter()
            .flat_map(|(module, _)| &module.name);
        headers.any(|name| std::ptr::eq(file, self.sources.file(name.span)))
    }

    /// Returns the constant of a library whose `@open` is `mention`.
    fn open_parameter(&self, mention: &Mention<'_>) -> Option<Span> {
        let files = self.libraries.files.iter();
        files
            .flat_map(|(module, _)| &module.units)
            .find_map(|unit| {
                let Unit::Constants(list) = unit else {
                    return None;
                };
                let mut names = list.iter().map(|(name, _)| name.span);
                names.find(|name| open::marker_above(self.sources, *name) == Some(mention.span))
            })
    }

    fn warning(&self, mention: &Mention<'_>) -> Diagnostic {
        let warning = mention.warning();
        if self.open_parameter(mention).is_some() {
            warning
                .because("the argument of the import is not a constant, so the set is closed")
                .help("declare a constant in the importing module, and pass its name")
        } else if matches!(mention.form.keyword, Keyword::Edition | Keyword::Specialize)
            && self.is_library(mention.file)
        {
            warning.because("an importer does not inherit it")
        } else {
            warning
        }
    }

    fn in_block(&self, mention: &Mention<'_>) -> bool {
        (self.block.span.start..self.block.span.end).contains(&mention.span.start)
    }

    /// Returns `true` if a pass reads `mention`, and either applies it or reports its value. `target` is the first name
    /// after the comment.
    fn is_in_effect(&self, mention: &Mention<'_>, target: Option<Span>) -> bool {
        if !mention.is_spelt_correctly() {
            return false;
        }

        let Mention {
            file,
            offset,
            after,
            ..
        } = *mention;
        let annotated = target.filter(|target| {
            let found = annotation_above(
                &file.text[..file.range(*target).start],
                &format!("@{}:", mention.form.name),
            );
            found.is_some_and(|(_, at)| at == offset)
        });

        match mention.form.keyword {
            // The warning `unchecked-crash` covers this.
            Keyword::Crashes if self.is_library(file) => true,
            Keyword::Specialize if self.is_library(file) => mentions(self.sources.model())
                .iter()
                .any(|(in_model, target)| {
                    in_model.form.keyword == Keyword::Specialize
                        && self.is_in_effect(in_model, *target)
                }),
            Keyword::Open if let Some(parameter) = self.open_parameter(mention) => {
                let arguments = self.block.linkage.parameters.iter();
                arguments
                    .filter(|(declaration, _)| *declaration == parameter)
                    .all(|(_, name)| self.model.constants.iter().any(|it| it.name == *name))
            }
            Keyword::Durable if self.is_library(file) => {
                self.libraries.durable_markers.contains(&mention.span)
            }
            Keyword::Rust if self.is_library(file) => annotated.is_some(),
            Keyword::Crashes => self.is_model(file) || !file.path.ends_with(".tla"),
            Keyword::Default => after.starts_with(':') && mention.follows_comment_marker(),
            Keyword::Durable => self.durable_markers.contains(&mention.span),
            Keyword::Contract => target.is_some_and(|next| {
                starts_mapping_macro(file, next)
                    && contract::marker_above(file, next) == Some(mention.span)
            }),
            Keyword::Resource => {
                mention.is_first_word()
                    && annotated.is_some_and(|next| starts_mapping_macro(file, next))
            }
            Keyword::Open => self.model.constants.iter().any(|constant| {
                open::marker_above(self.sources, constant.span) == Some(mention.span)
            }),
            Keyword::Edition => crate::base::edition::is_in_effect(self.sources, mention.span),
            Keyword::Rust => {
                self.model
                    .constants
                    .iter()
                    .any(|constant| Some(constant.span) == annotated)
                    && opaque::is_annotation(&file.text, offset)
            }
            Keyword::Specialize => {
                let is_alone = after.trim().trim_matches([';', ' ', '*', ')']).is_empty();
                self.is_model(file) && mention.follows_comment_marker() && is_alone
            }
            // Name resolution skips the declarations that the block does not use.
            Keyword::Type => annotated.is_some_and(|name| {
                !self.in_block(mention)
                    || self
                        .model
                        .variables
                        .iter()
                        .any(|variable| variable.span == name)
                    || starts_with_declaration(&file.text[file.range(name).start..], true)
            }),
            Keyword::Small | Keyword::TypeAlias | Keyword::Unindexed => after.starts_with(':'),
        }
    }
}
