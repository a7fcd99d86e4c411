//! Conversions between the compiler's byte offsets and LSP positions, which count lines and UTF-16 code units.

use gen_lsp_types::{Location, Position, Range};
use mpcal_compiler::{Source, Sources, Span};

use crate::snapshot::Snapshot;

/// Converts a span of `source` to an LSP range.
pub(crate) fn range(source: &Source, span: Span) -> Range {
    let position = |at| {
        let (line, character) = source.utf16(at);
        Position {
            line: line as u32,
            character: character as u32,
        }
    };
    Range {
        start: position(span.start),
        end: position(span.end),
    }
}

/// Converts a span in any file of the snapshot's compilation to an LSP location. Returns `None` if the span is in a
/// module that is built into the compiler, which the editor cannot open.
pub(crate) fn location(snapshot: &Snapshot, span: Span) -> Option<Location> {
    location_in(snapshot, snapshot.compilation().sources(), span)
}

/// Converts a span in `sources`, the files of either compilation of the snapshot, like [`location`].
pub(crate) fn location_in(snapshot: &Snapshot, sources: &Sources, span: Span) -> Option<Location> {
    let file = sources.file(span);
    Some(Location {
        uri: snapshot.uri_of(file)?,
        range: range(file, span),
    })
}

/// Converts an LSP position to a byte offset in `source`.
pub(crate) fn offset(source: &Source, position: Position) -> u32 {
    source.from_utf16(position.line as usize, position.character as usize)
}

/// Converts an LSP range to a span of `source`. A range that ends before its start becomes an empty span.
pub(crate) fn span(source: &Source, range: Range) -> Span {
    let start = offset(source, range.start);
    Span {
        start,
        end: offset(source, range.end).max(start),
    }
}
