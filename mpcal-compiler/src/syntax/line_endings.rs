//! The constructors of [`Source`]. They need the lexer to decide whether a lone CR ends a line.

use super::header;
use super::lex::{self, lex};
use crate::base::diagnostic::Diagnostics;
use crate::base::source::{DecodeError, Source};

impl Source {
    /// Creates a source file from `text`. A carriage return (CR) that serves as a line ending is replaced by a line
    /// feed (LF). `path` only names the file in diagnostics, and is not read.
    #[must_use]
    pub fn new(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self::from_text(path.into(), text.into(), has_only_stray_returns)
    }

    /// Creates a source from the bytes of a model, a module or a configuration.
    ///
    /// A byte order mark is dropped, and bytes that are not valid UTF-8 are read as Windows-1252 (Latin-1).
    ///
    /// # Errors
    /// Returns an error if the file is encoded in UTF-16 or UTF-32, or is too large.
    pub fn decode(path: impl Into<String>, bytes: &[u8]) -> Result<Self, DecodeError> {
        Self::from_bytes(bytes, |text| Self::new(path, text))
    }
}

/// Returns `true` if every lone CR (a CR not followed by LF) in `source` looks accidental. A lone CR looks accidental
/// if it is in a line comment of the MPCal block, is the only CR in that comment, and is followed by more text.
///
/// Such a file does not appear to use CR as its line ending, so the text after the CR stays part of the comment, and
/// the lexer warns about it. Outside the block the compiler follows SANY, which ends a line at any CR.
fn has_only_stray_returns(source: &Source) -> bool {
    let Some(start) = header::find(source).map(|header| header.range.start) else {
        return false;
    };
    let block = lex(
        source,
        start,
        lex::LexerStop::BlockEnd,
        &mut Diagnostics::default(),
    );
    let comments = block
        .comments
        .iter()
        .map(|span| source.slice(*span))
        .filter(|text| text.starts_with("\\*"));
    let stray_count = comments
        .filter(|text| text.trim_end().contains('\r'))
        .count();
    block.unclosed.is_none()
        && stray_count == source.text.matches('\r').count() - source.text.matches("\r\n").count()
}
