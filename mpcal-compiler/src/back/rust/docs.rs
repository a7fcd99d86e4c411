//! Comments for the generated module, which quote the model and give source locations.

use proc_macro2::TokenStream;
use quote::quote;

use super::code::Scope;
use super::{Emitter, text};
use crate::base::source::{Source, Span};
use crate::ir::regions::{RegionId, RegionKind};
use crate::ir::resolved::{Definition, Initial, Process, VariableId};
use crate::syntax::comments;

/// The words that may precede a name on the first line of its declaration.
const KEYWORDS: [&str; 9] = [
    "archetype",
    "procedure",
    "mapping",
    "macro",
    "variable",
    "variables",
    "CONSTANT",
    "CONSTANTS",
    "LOCAL",
];

/// The prefix that marks a generated doc line for conversion to a plain `//` comment after printing.
///
/// The comment on a critical section should be a plain comment, because the section is a private method and is read in
/// the source. A `syn` tree cannot hold plain comments, so the comment is first generated as marked doc lines.
pub(super) const QUOTED: &str = "| ";

/// The maximum length in bytes of a quoted definition. A longer definition is referred to only by name.
const MAX_COLUMNS: usize = 100;

/// Formats user text as one inline code span of Markdown, so that it cannot become a link, HTML or a doctest.
pub(super) fn code_span(text: &str) -> String {
    let text = text.replace('\n', "\\n");
    let longest_run = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest_run + 1);
    let padding = if longest_run == 0 { "" } else { " " };
    format!("{fence}{padding}{text}{padding}{fence}")
}

/// Formats a line of a model's comment as Markdown that cannot become a link, HTML or a doctest. Its code spans stay.
fn markdown(line: &str) -> String {
    let line = line.split_whitespace().collect::<Vec<_>>().join(" ");
    let has_spans = line.matches('`').count() % 2 == 0 && !line.contains("``");
    let mut out = String::new();
    let mut in_span = false;
    for (at, c) in line.char_indices() {
        let is_markup = match c {
            '`' => !has_spans,
            '[' | '<' | '~' | '*' => true,
            '\\' => line[at + 1..]
                .chars()
                .next()
                .is_none_or(|next| next.is_ascii_punctuation()),
            '#' | '>' | '|' => at == 0,
            _ => false,
        };
        out.extend((is_markup && !in_span).then_some('\\'));
        out.push(c);
        in_span ^= c == '`' && has_spans;
    }
    out
}

/// Generates a doc comment from the lines of the model's `comment` and a line that gives the item's `origin`.
pub(super) fn doc_comment(comment: &[String], origin: &str) -> TokenStream {
    let lines = comment
        .iter()
        .map(|line| format!(" {}", markdown(line)).trim_end().to_owned());
    let gap = (!comment.is_empty()).then(|| quote!(#[doc = ""]));
    quote!(#(#[doc = #lines])* #gap #[doc = #origin])
}

/// Formats a file name for a doc comment, as a code span if it contains characters that Markdown could interpret.
pub(super) fn file_name(file: &Source) -> String {
    let name = file.file_name();
    let is_plain = name
        .chars()
        .all(|c| c.is_alphanumeric() || matches!(c, '.' | '_' | '-' | ' '));
    if is_plain {
        name.to_owned()
    } else {
        code_span(name)
    }
}

/// Replaces control characters in Rust source by `\u{…}` escapes. In a literal, an escape means the same as the
/// character, and in a comment it is harmless.
///
/// This is necessary because rustc rejects Unicode bidirectional control characters in literals and comments, and a CR
/// in a doc comment.
pub(super) fn escape_controls(rust: &str) -> String {
    let mut escaped = String::with_capacity(rust.len());
    for c in rust.chars() {
        let is_bidirectional = matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        if is_bidirectional || (c.is_control() && !matches!(c, '\n' | '\t')) {
            escaped.extend(c.escape_unicode());
        } else {
            escaped.push(c);
        }
    }
    escaped
}

impl Emitter<'_> {
    /// Formats a line for a generated doc comment that says where an item is defined in the model. The line has the
    /// description `what`, a comma, and the location of `span`, such as `Model.tla:12`.
    pub(super) fn origin(&self, what: &str, span: Span) -> String {
        format!(
            " {what}, {}:{}",
            file_name(self.source.file(span)),
            self.source.file(span).line(span.start)
        )
    }

    /// Generates the doc comment for the declaration at `span`: the model's comment on it, then the line `origin`.
    pub(super) fn documented(&self, origin: String, span: Span) -> TokenStream {
        let file = self.source.file(span);
        let before = file.text.get(..file.range(span).start).unwrap_or_default();
        let keywords = before.rsplit('\n').next().unwrap_or_default().trim_start();
        let is_first = keywords
            .split_whitespace()
            .all(|word| KEYWORDS.contains(&word));
        let start = Span {
            start: span.start - keywords.len() as u32,
            ..span
        };
        doc_comment(
            &if is_first {
                comments::above(self.source, start)
            } else {
                Vec::new()
            },
            &origin,
        )
    }

    /// Returns `region` and those around it that the code in `scope` has not entered yet, outermost first.
    pub(super) fn regions_up_to(&self, region: RegionId, scope: &Scope) -> Vec<RegionId> {
        let regions = &self.model.regions;
        let entered: Vec<_> = scope
            .region
            .into_iter()
            .flat_map(|id| regions.ancestors(id))
            .collect();
        let mut new: Vec<_> = regions
            .ancestors(region)
            .take_while(|id| !entered.contains(id))
            .collect();
        new.reverse();
        new
    }

    /// Generates the model's comments on the statements and branches that start with `region`, and names the macros
    /// that start there. `region` itself is named only if `names_last` is `true`.
    pub(super) fn comments_up_to(
        &self,
        region: Option<RegionId>,
        names_last: bool,
        scope: &mut Scope,
    ) -> TokenStream {
        let Some(region) = region else {
            return quote!();
        };
        let regions = &self.model.regions;
        let mut lines = Vec::new();
        let of_branch = |id: RegionId| comments::of_branch(self.source, regions.get(id).span);
        for id in self
            .regions_up_to(region, scope)
            .into_iter()
            .filter(|_| scope.function.has_comments)
        {
            let is_branch = |id: &RegionId| matches!(regions.get(*id).kind, RegionKind::Branch);
            let span = regions.get(id).span;
            let comment = if is_branch(&id) {
                of_branch(id)
            } else {
                comments::above(self.source, span)
            };
            // The comment of a branch is also the one above its first statement.
            if !regions
                .ancestors(id)
                .nth(1)
                .filter(is_branch)
                .is_some_and(|branch| of_branch(branch).ends_with(&comment))
            {
                lines.extend(comment);
            }
            if let (RegionKind::Macro(call), true) =
                (&regions.get(id).kind, names_last || id != region)
            {
                let text = self.one_line(span);
                lines.push(if text.len() <= MAX_COLUMNS {
                    text
                } else {
                    format!("{}(…)", call.name)
                });
            }
        }
        scope.region = Some(region);
        text::comment(&lines)
    }

    /// Generates the doc comment of an operator, which has its definition if that is short, and otherwise its name.
    pub(super) fn operator_doc(&self, definition: &Definition) -> TokenStream {
        let body = self.one_line(definition.body.span);
        let quoted = if definition.parameters.is_empty() {
            format!("{} == {body}", definition.name)
        } else {
            let names: Vec<&str> = definition
                .parameters
                .iter()
                .map(|p| &*self.model.bound(*p).name)
                .collect();
            format!("{}({}) == {body}", definition.name, names.join(", "))
        };
        let short = quoted.len() <= MAX_COLUMNS && !quoted.contains('`');
        let origin = self.origin(
            &format!("`{}`", if short { &quoted } else { &*definition.name }),
            definition.span,
        );
        self.documented(origin, definition.span)
    }

    /// Generates the doc comment of a variable, which includes the initial value if that is short.
    pub(super) fn variable_doc(&self, id: VariableId) -> TokenStream {
        let variable = self.model.variable(id);
        let quoted = match &variable.initial {
            Initial::None => variable.name.to_string(),
            Initial::Value(e) => format!("{} = {}", variable.name, self.one_line(e.span)),
            Initial::Element(e) => format!("{} \\in {}", variable.name, self.one_line(e.span)),
        };
        let short = quoted.len() <= MAX_COLUMNS && !quoted.contains('`');
        let origin = self.origin(
            &format!("`{}`", if short { &quoted } else { &*variable.name }),
            variable.span,
        );
        self.documented(origin, variable.span)
    }

    /// Returns the doc comment for a variable that belongs to `process` alone. Such a variable is generated when the
    /// process passes an expression, instead of a global variable, for the `ref` parameter `parameter`.
    pub(super) fn own_variable_doc(&self, process: &Process, parameter: VariableId) -> TokenStream {
        let what = format!(
            "`{}` of `{}`",
            self.model.variable(parameter).name,
            process.name
        );
        doc_comment(&[], &self.origin(&what, process.span))
    }

    fn one_line(&self, span: Span) -> String {
        self.source
            .slice(span)
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::{code_span, escape_controls, markdown};

    #[test]
    fn a_comment_keeps_its_code_spans_and_no_other_markup() {
        assert_eq!(
            markdown(r"`f[x]` \in  [a](b) <i> \["),
            r"`f[x]` \in \[a](b) \<i> \\\["
        );
        assert_eq!(markdown("```rust ~~~"), r"\`\`\`rust \~\~\~");
    }

    #[test]
    fn user_text_cannot_leave_a_code_span() {
        assert_eq!(code_span("[a](b)"), "`[a](b)`");
        assert_eq!(
            code_span("`<b>\n```\npanic!()"),
            r"```` `<b>\n```\npanic!() ````"
        );
    }

    #[test]
    fn controls_are_escaped() {
        assert_eq!(
            escape_controls("/// ü\u{202b}\r\t\n"),
            "/// ü\\u{202b}\\u{d}\t\n"
        );
    }
}
