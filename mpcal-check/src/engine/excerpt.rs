//! [`Excerpt`], a piece of a model's source text with its position, for reports.

use std::fmt;

use mpcal_compiler::{Sources, Span};
use mpcal_eval::spec::Location;

/// The number of characters after which the text of an excerpt is cut short.
const MAX_TEXT_LEN: usize = 100;

/// A piece of source text with its position. `Display` prints the position, as in `lock.tla:31:5`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Excerpt {
    /// The range of the whole text in the sources of the compilation.
    pub span: Span,
    /// The path of the file.
    pub file: String,
    /// The line on which the text starts, counted from 1.
    pub line: usize,
    /// The column in which the text starts, in characters and counted from 1.
    pub column: usize,
    /// The text on one line, cut short if it is long.
    pub text: String,
}

/// Converts a location of the evaluator to a span of the compiler.
pub(crate) fn span(Location { start, end }: Location) -> Span {
    Span { start, end }
}

impl Excerpt {
    pub(crate) fn new(sources: &Sources, span: Span) -> Self {
        let (file, origin) = sources.origin(span);
        let (line, column) = file.line_column(origin.start);
        Self {
            span,
            file: file.path.to_string(),
            line,
            column,
            text: shortened(one_line(sources.slice(span)), MAX_TEXT_LEN),
        }
    }

    pub(crate) fn at(sources: &Sources, location: Location) -> Self {
        Self::new(sources, span(location))
    }

    /// Like [`at`](Self::at), but for a part of a translation it quotes the text that the part was generated from.
    pub(crate) fn written(sources: &Sources, location: Location) -> Self {
        let translated = Self::at(sources, location);
        let (file, origin) = sources.origin(translated.span);
        Self {
            text: shortened(one_line(file.slice(origin)), MAX_TEXT_LEN),
            ..translated
        }
    }
}

impl fmt::Display for Excerpt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.file, self.line, self.column)
    }
}

/// Joins the lines of TLA+ text, without their comments and with single spaces outside strings.
fn one_line(text: &str) -> String {
    let mut joined = String::new();
    let mut chars = text.chars().peekable();
    let mut is_in_string = false;
    while let Some(mut c) = chars.next() {
        if !is_in_string && c == '\\' && chars.peek() == Some(&'*') {
            c = chars.find(|c| *c == '\n').unwrap_or('\n');
        }
        match c {
            '\\' if is_in_string => joined.extend([c].into_iter().chain(chars.next())),
            _ if c.is_whitespace() && !is_in_string => {
                joined.extend((!joined.ends_with(' ')).then_some(' '))
            }
            _ => {
                is_in_string ^= c == '"';
                joined.push(c);
            }
        }
    }
    joined.trim().to_owned()
}

/// Returns `text`, or its first `max_len` characters and an ellipsis.
pub(crate) fn shortened(mut text: String, max_len: usize) -> String {
    if let Some((at, _)) = text.char_indices().nth(max_len) {
        text.truncate(at);
        text.push('…');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_joined_and_strings_are_kept() {
        assert_eq!(
            one_line("/\\ a  \\* why\n   /\\ b = \"x  \\\"\\* y\""),
            "/\\ a /\\ b = \"x  \\\"\\* y\""
        );
        assert_eq!(shortened("äöü".to_owned(), 2), "äö…");
    }
}
