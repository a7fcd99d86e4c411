//! Source files and spans.
//!
//! All files of a compilation share one range of byte positions, in which each file follows the previous one. A
//! [`Span`] therefore identifies its file, and a problem in an extended module is reported in that module.

mod file;
mod source_map;

use std::ops::Range;
use std::sync::OnceLock;

use source_map::LibraryMap;
pub(crate) use source_map::{MappedText, Mapping};

/// A range of byte positions, `start..end`, within one source file.
///
/// Positions are unique across the files of a compilation. [`Sources::file`] finds the file, and [`Source::range`]
/// converts a span to offsets within it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Span {
    /// The offset of the span's first byte. Offsets run consecutively through all source files of a compilation.
    pub start: u32,
    /// The offset just past the span's last byte. Offsets run consecutively through all source files of a compilation.
    pub end: u32,
}

impl Span {
    /// Returns the empty span at `position`.
    pub fn empty_at(position: u32) -> Span {
        Span {
            start: position,
            end: position,
        }
    }

    /// Returns the smallest span that contains both `self` and `other`.
    #[must_use]
    pub fn to(self, other: Span) -> Span {
        Span {
            start: self.start.min(other.start),
            end: self.end.max(other.end),
        }
    }
}

/// A source file: its text, and the path under which diagnostics report it.
///
/// # Examples
/// ```
/// use mpcal_compiler::Source;
///
/// let source = Source::new("models/m.tla", "x == 1\ny == 2\n");
/// let span = source.span(7..8);
/// assert_eq!(source.slice(span), "y");
/// assert_eq!(source.line_column(span.start), (2, 1));
/// assert_eq!(source.file_name(), "m.tla");
/// ```
#[derive(Clone, Debug)]
pub struct Source {
    /// The path of the file, as the user gave it.
    pub path: String,
    /// The text of the file, whose lines end in LF or CRLF.
    pub text: String,
    /// The amount to add to a byte offset in this file to get a position in a `Span`. Spans number the bytes of all
    /// files of a compilation in one sequence.
    base: u32,
    /// The offset in `text` at which each line starts.
    line_starts: Vec<u32>,
    /// `true` if the file has a byte order mark before `text`.
    has_byte_order_mark: bool,
    /// The lines of `text` that are not in the user's file, such as a translation that was made in memory.
    generated: Option<GeneratedLines>,
    /// The source map of a translation that was made in memory. Its origins are offsets in `text`.
    mappings: Vec<Mapping>,
    /// The libraries from which parts of that translation come.
    libraries: Vec<LibraryMap>,
    /// `true` for the standard library, which is no input of the compilation.
    is_bundled: bool,
    /// The cache of `syntax::annotations`: each mention's span, its declaration, and `true` if it is in a translation.
    pub mentions: OnceLock<Vec<(Span, Option<Span>, bool)>>,
}

/// A run of generated lines that replaces some lines of a file. Lines are counted from 0.
#[derive(Clone, Copy, Debug)]
struct GeneratedLines {
    first: usize,
    count: usize,
    replaced_count: usize,
}

/// A run of whole lines of a source that are all generated, or all in the user's file.
#[derive(PartialEq, Eq)]
pub struct SourcePart {
    pub bytes: Range<usize>,
    /// The number of the first line in the user's file, counted from 1, or `None` if the lines are generated.
    pub first_line: Option<usize>,
}

impl Source {
    /// Creates a source file from `text`. `path` only names the file in diagnostics, and is not read.
    #[must_use]
    pub fn new(path: impl Into<String>, text: impl Into<String>) -> Self {
        let (path, text) = (path.into(), text.into());
        let ends = text
            .match_indices(['\n', '\r'])
            .map(|(at, _)| at)
            .filter(|at| !text[*at..].starts_with("\r\n"));
        let line_starts = std::iter::once(0)
            .chain(ends.map(|at| at as u32 + 1))
            .collect();
        Self {
            path,
            text,
            base: 0,
            line_starts,
            has_byte_order_mark: false,
            generated: None,
            mappings: Vec::new(),
            libraries: Vec::new(),
            is_bundled: false,
            mentions: OnceLock::new(),
        }
    }

    /// Converts a range of byte offsets in this file's text to a span.
    #[must_use]
    pub fn span(&self, bytes: Range<usize>) -> Span {
        Span {
            start: self.base + bytes.start as u32,
            end: self.base + bytes.end as u32,
        }
    }

    /// Returns the empty span at the end of the file.
    #[must_use]
    pub fn end(&self) -> Span {
        self.span(self.text.len()..self.text.len())
    }

    /// Converts a span to byte offsets in this file's text, clamped to the text and rounded down to character
    /// boundaries.
    #[must_use]
    pub fn range(&self, span: Span) -> Range<usize> {
        let floor = |position: u32| {
            let mut at = (position.saturating_sub(self.base) as usize).min(self.text.len());
            while !self.text.is_char_boundary(at) {
                at -= 1;
            }
            at
        };
        let start = floor(span.start);
        let end = floor(span.end);
        start..end.max(start)
    }

    /// Returns the line ending for text that is inserted into the file.
    pub fn newline(&self) -> &'static str {
        if self.text.contains("\r\n") {
            "\r\n"
        } else {
            "\n"
        }
    }

    /// Returns the text of a span.
    #[must_use]
    pub fn slice(&self, span: Span) -> &str {
        &self.text[self.range(span)]
    }

    /// Returns the text of a span, trimmed and dedented, with the relative indentation of its lines preserved.
    ///
    /// The columns matter because they determine the nesting of `/\` and `\/` lists. Tabs become spaces.
    #[must_use]
    pub fn aligned(&self, span: Span) -> String {
        let range = self.range(span);
        let text = self.text[range.clone()].trim_end();
        let start = range.start + (text.len() - text.trim_start().len());
        let line_start = self.text[..start].rfind('\n').map_or(0, |n| n + 1);
        let before = expand_tabs(&self.text[line_start..start], 0)
            .chars()
            .count();
        let first = expand_tabs(text.trim_start().lines().next().unwrap_or(""), before);
        let others = text.trim_start().lines().skip(1).map(|line| {
            let line = expand_tabs(line, 0);
            (
                line.len() - line.trim_start().len(),
                line.trim_start().to_owned(),
            )
        });
        let lines: Vec<(usize, String)> = std::iter::once((before, first)).chain(others).collect();
        let margin = lines
            .iter()
            .filter(|(_, line)| !line.is_empty())
            .map(|(column, _)| *column)
            .min()
            .unwrap_or(0);
        let shifted = lines.iter().map(|(column, line)| match line.is_empty() {
            true => String::new(),
            false => format!("{}{line}", " ".repeat(column - margin)),
        });
        shifted.collect::<Vec<_>>().join("\n")
    }

    /// Returns the number of the line that contains the position `at`, counted from 1.
    #[must_use]
    pub fn line(&self, at: u32) -> usize {
        self.line_and_prefix(at).0 + 1
    }

    /// Returns the line of a position in the user's file, counted from 0, and the text of that line before the
    /// position. A position in generated text maps to its [origin](Self::origin), or else to the start of the line at
    /// which that text was inserted.
    fn line_and_prefix(&self, at: u32) -> (usize, &str) {
        let at = self.origin(Span { start: at, end: at }).start;
        let line = self.line_index(at);
        let end = self.range(Span { start: at, end: at }).start;
        let before = &self.text[(self.line_starts[line] as usize).min(end)..end];
        match self.generated {
            Some(GeneratedLines {
                first,
                count,
                replaced_count,
            }) if line >= first + count => (line - count + replaced_count, before),
            Some(GeneratedLines { first, .. }) if line >= first => (first, ""),
            Some(_) | None => (line, before),
        }
    }

    /// Returns the line of `text` that has a position, counted from 0.
    fn line_index(&self, at: u32) -> usize {
        self.line_starts
            .partition_point(|s| *s + self.base <= at)
            .saturating_sub(1)
    }

    /// Returns the part of the text that has a position.
    pub fn part(&self, at: u32) -> SourcePart {
        let start = |line: usize| {
            self.line_starts
                .get(line)
                .map_or(self.text.len(), |start| *start as usize)
        };
        let line = self.line_index(at);
        let end = self.text.len();
        let (bytes, first_line) = match self.generated {
            None => (0..end, Some(1)),
            Some(GeneratedLines { first, .. }) if line < first => (0..start(first), Some(1)),
            Some(GeneratedLines { first, count, .. }) if line < first + count => {
                (start(first)..start(first + count), None)
            }
            Some(GeneratedLines {
                first,
                count,
                replaced_count,
            }) => (start(first + count)..end, Some(first + replaced_count + 1)),
        };
        SourcePart { bytes, first_line }
    }

    /// Records that this text was generated from `original`, so that positions are reported with the line numbers of
    /// `original`. Everything between the first and the last line that differ counts as generated.
    pub(crate) fn generated_from(mut self, original: &Self) -> Self {
        let (new, old): (Vec<_>, Vec<_>) =
            (self.text.lines().collect(), original.text.lines().collect());
        let first = new
            .iter()
            .zip(&old)
            .take_while(|(new, old)| new == old)
            .count();
        let new = &new[first..];
        let old = &old[first..];
        let shared = new
            .iter()
            .rev()
            .zip(old.iter().rev())
            .take_while(|(new, old)| new == old)
            .count();
        let generated = GeneratedLines {
            first,
            count: new.len() - shared,
            replaced_count: old.len() - shared,
        };
        self.generated = (new != old).then_some(generated);
        self
    }

    /// Returns the last component of the file's path.
    #[must_use]
    pub fn file_name(&self) -> &str {
        self.path.rsplit(['/', '\\']).next().unwrap_or(&self.path)
    }

    /// Returns the line and column of a position, both counted from 1. The column counts characters.
    #[must_use]
    pub fn line_column(&self, at: u32) -> (usize, usize) {
        let (line, before) = self.line_and_prefix(at);
        (line + 1, before.chars().count() + 1)
    }

    /// Returns the line and column of a position as the Language Server Protocol counts them: from 0, in UTF-16 code
    /// units.
    #[must_use]
    pub fn utf16(&self, at: u32) -> (usize, usize) {
        let (line, before) = self.line_and_prefix(at);
        (line, before.encode_utf16().count())
    }

    /// Converts a line and a column in UTF-16 code units, both counted from 0, to a position.
    ///
    /// A location past the end of its line or of the text is clamped to that end. A location inside a character maps to
    /// the start of the character.
    #[must_use]
    pub fn from_utf16(&self, line: usize, column: usize) -> u32 {
        let Some(start) = self.line_starts.get(line).map(|start| *start as usize) else {
            return self.end().start;
        };
        let end = self
            .line_starts
            .get(line + 1)
            .map_or(self.text.len(), |next| *next as usize);
        let text = self.text[start..end]
            .trim_end_matches('\n')
            .trim_end_matches('\r');
        let mut units = 0;
        let past = text.char_indices().find(|(_, c)| {
            units += c.len_utf16();
            units > column
        });
        self.base + (start + past.map_or(text.len(), |(at, _)| at)) as u32
    }
}

/// Expands the tabs in `text`, which starts at `column` (counted from 0), with a tab stop every 8 columns.
pub fn expand_tabs(text: &str, column: usize) -> String {
    let mut out = String::new();
    let mut column = column;
    for c in text.chars() {
        let width = if c == '\t' { 8 - column % 8 } else { 1 };
        column += width;
        if c == '\t' {
            out.push_str(&" ".repeat(width));
        } else {
            // In a line comment, the TLA+ tools would end the comment at a CR.
            out.push(if c == '\r' { ' ' } else { c });
        }
    }
    out
}

/// The source files of one compilation: the model, and the modules that it depends on.
#[derive(Clone, Debug)]
pub struct Sources {
    files: Vec<Source>,
}

/// The limit on the total size of the source files of one compilation, in bytes.
pub const MAX_BYTES: usize = 1 << 30;

impl Sources {
    /// Creates a collection that contains only the model's file.
    #[must_use]
    pub fn new(mut model: Source) -> Self {
        // `text` is public, so the caller may have edited a file from an earlier compilation.
        model.mentions.take();
        Self { files: vec![model] }
    }

    /// Returns the file that contains the model.
    #[must_use]
    pub fn model(&self) -> &Source {
        &self.files[0]
    }

    /// Returns all files except the standard library, starting with the model's.
    pub fn files(&self) -> impl Iterator<Item = &Source> {
        self.files.iter().filter(|file| !file.is_bundled)
    }

    /// Returns the paths of the compilation's source files, except for the file that contains the model.
    pub fn modules(&self) -> impl Iterator<Item = &str> {
        self.files().skip(1).map(|f| &f.path[..])
    }

    /// Appends a file and returns it, or returns `None` if the total size would reach [`MAX_BYTES`].
    pub fn add(&mut self, mut file: Source) -> Option<&Source> {
        let last = self
            .files
            .last()
            .map_or(0, |f| f.base as usize + f.text.len() + 1);
        file.base = u32::try_from(last)
            .ok()
            .filter(|_| last + file.text.len() < MAX_BYTES)?;
        // The cached spans would point into another file.
        file.mentions.take();
        self.files.push(file);
        self.files.last()
    }

    /// Appends a file like [`add`](Self::add), but keeps it out of [`files`](Self::files).
    pub(crate) fn add_bundled(&mut self, mut file: Source) -> Option<&Source> {
        file.is_bundled = true;
        self.add(file)
    }

    /// Returns the file that contains a span.
    #[must_use]
    pub fn file(&self, span: Span) -> &Source {
        let n = self.files.partition_point(|f| f.base <= span.start);
        &self.files[n.max(1) - 1]
    }

    /// Returns `true` if `span` is in the standard library.
    pub(crate) fn is_bundled(&self, span: Span) -> bool {
        self.file(span).is_bundled
    }

    /// Returns the text of a span in any of the files.
    #[must_use]
    pub fn slice(&self, span: Span) -> &str {
        self.file(span).slice(span)
    }
}

#[cfg(test)]
mod tests {
    use super::Source;

    #[test]
    fn positions_convert_to_and_from_utf16() {
        let source = Source::new("m.tla", "a\r\n𝔸é b\n");
        for (line, column, byte) in [(0, 1, 1), (1, 0, 3), (1, 2, 7), (1, 3, 9), (2, 0, 12)] {
            assert_eq!(source.from_utf16(line, column), byte);
            assert_eq!(source.utf16(byte), (line, column));
        }
        // Past the end of a line, inside a character, and past the end of the text.
        assert_eq!(
            [(0, 9), (1, 1), (7, 0)].map(|(line, column)| source.from_utf16(line, column)),
            [1, 3, 12]
        );
    }
}
