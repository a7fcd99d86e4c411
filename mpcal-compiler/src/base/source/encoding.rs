//! Conversion between the bytes of a file and the text that the compiler reads. All decoding happens in this module.
//!
//! Files are UTF-8, with or without a byte order mark. A byte that is not valid UTF-8 is read as Windows-1252, a superset
//! of printable Latin-1, so decoding loses nothing. Lines end in LF, CRLF or a lone CR, as they do for SANY.

use std::collections::{HashMap, VecDeque};
use std::fmt;

use super::MAX_BYTES;

const BYTE_ORDER_MARK: &[u8] = b"\xEF\xBB\xBF";

/// The characters for the Windows-1252 bytes 0x80 to 0x9F. An undefined byte maps to the code point with the same
/// number.
const WINDOWS_1252: [char; 32] = [
    '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8d}', 'Ž', '\u{8f}',
    '\u{90}', '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9d}', 'ž', 'Ÿ',
];

/// The reason why a file cannot be used as source text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DecodeError {
    /// The file is encoded in UTF-16 or UTF-32. Neither this compiler nor the TLA+ tools support these encodings.
    WideEncoding,
    /// The text has [`MAX_BYTES`] bytes or more.
    TooLarge,
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::WideEncoding => {
                f.write_str("the file is encoded in UTF-16 or UTF-32; save it as UTF-8")
            }
            Self::TooLarge => write!(
                f,
                "the file is too large; the limit is {} MiB",
                MAX_BYTES >> 20
            ),
        }
    }
}

impl std::error::Error for DecodeError {}

/// A decoded character, with its original byte if it was encoded in Windows-1252 instead of UTF-8.
type Character = (char, Option<u8>);

fn characters(bytes: &[u8]) -> impl Iterator<Item = Character> + '_ {
    let legacy = |byte: &u8| match byte {
        0x80..=0x9F => (WINDOWS_1252[usize::from(byte - 0x80)], Some(*byte)),
        _ => (char::from(*byte), Some(*byte)),
    };
    bytes.utf8_chunks().flat_map(move |chunk| {
        chunk
            .valid()
            .chars()
            .map(|c| (c, None))
            .chain(chunk.invalid().iter().map(legacy))
    })
}

/// Returns the text of a file without its byte order mark, and the offsets of the characters that were not UTF-8.
pub(super) fn decode(bytes: &[u8]) -> Result<(String, Vec<usize>), DecodeError> {
    // Without a byte order mark, the zero bytes around ASCII characters identify a wide encoding.
    if let [0xFF, 0xFE, ..]
    | [0xFE, 0xFF, ..]
    | [0, 0, 0, 1..=0x7F, ..]
    | [0, 0, 0xFE, 0xFF, ..]
    | [1..=0x7F, 0, _, 0, ..]
    | [0, 1..=0x7F, 0, _, ..] = bytes
    {
        return Err(DecodeError::WideEncoding);
    }
    let bytes = bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes);
    let mut text = String::with_capacity(bytes.len());
    let mut legacy = Vec::new();
    match std::str::from_utf8(bytes) {
        Ok(valid) => text.push_str(valid),
        Err(_) => characters(bytes).for_each(|(c, byte)| {
            legacy.extend(byte.map(|_| text.len()));
            text.push(c);
        }),
    }
    if text.len() >= MAX_BYTES {
        return Err(DecodeError::TooLarge);
    }
    Ok((text, legacy))
}

/// Replaces each CR that is not followed by LF with LF, which preserves all byte offsets. Returns `None` if `text` has
/// no such CR.
pub(super) fn replace_lone_returns(text: &str) -> Option<String> {
    let is_lone = |(at, _): (usize, &str)| !text[at..].starts_with("\r\n");
    let replaced = || {
        text.split("\r\n")
            .map(|part| part.replace('\r', "\n"))
            .collect::<Vec<_>>()
            .join("\r\n")
    };
    text.match_indices('\r').any(is_lone).then(replaced)
}

/// A line of a file.
struct Line<'b> {
    content: &'b [u8],
    /// The line terminator, which is empty for an unterminated last line.
    ending: &'b [u8],
    /// The decoded content.
    text: String,
}

impl Line<'_> {
    /// Returns `true` if two lines have the same text, and either both have a line terminator or neither has.
    fn reads_like(&self, other: &Self) -> bool {
        self.text == other.text && self.ending.is_empty() == other.ending.is_empty()
    }
}

fn lines(mut bytes: &[u8]) -> Vec<Line<'_>> {
    let mut lines = Vec::new();
    while !bytes.is_empty() {
        let length = bytes
            .iter()
            .position(|byte| matches!(byte, b'\r' | b'\n'))
            .unwrap_or(bytes.len());
        let (content, rest) = bytes.split_at(length);
        let (ending, rest) = rest.split_at(if rest.starts_with(b"\r\n") {
            2
        } else {
            rest.len().min(1)
        });
        lines.push(Line {
            content,
            ending,
            text: characters(content).map(|(c, _)| c).collect(),
        });
        bytes = rest;
    }
    lines
}

/// Encodes `edited`, a new version of the text of the file `original`, with that file's encoding and line endings.
///
/// The lines that both versions have in common at the start and at the end are copied byte for byte.
pub(super) fn encode(original: &[u8], edited: &str) -> Vec<u8> {
    let body = original.strip_prefix(BYTE_ORDER_MARK).unwrap_or(original);
    let old = lines(body);
    let new = lines(edited.strip_prefix('\u{feff}').unwrap_or(edited).as_bytes());
    let front = old
        .iter()
        .zip(&new)
        .take_while(|(a, b)| a.reads_like(b))
        .count();
    let from_the_end = old[front..].iter().rev().zip(new[front..].iter().rev());
    let back = from_the_end.take_while(|(a, b)| a.reads_like(b)).count();

    let mut out = original[..original.len() - body.len()].to_vec();
    old[..front]
        .iter()
        .for_each(|line| push_line(&mut out, line.content, line.ending));
    let mut conventions = Conventions::new(&old, &old[front..old.len() - back]);
    for line in &new[front..new.len() - back] {
        // A lone CR that is left in a decoded text is part of a comment.
        let ending = if line.ending.ends_with(b"\n") {
            conventions.ending(&line.text)
        } else {
            line.ending
        };
        push_line(&mut out, &conventions.content(&line.text), ending);
    }
    old[old.len() - back..]
        .iter()
        .for_each(|line| push_line(&mut out, line.content, line.ending));
    out
}

fn push_line(out: &mut Vec<u8>, content: &[u8], ending: &[u8]) {
    out.extend(content);
    // Directly after a lone CR, an LF would complete a CRLF and the empty line would disappear.
    if ending == b"\n" && out.ends_with(b"\r") {
        out.push(b'\r');
    }
    out.extend(ending);
}

/// The information needed to encode the edited lines of a file in the file's own style: its line endings, and its use
/// of UTF-8 or Windows-1252.
///
/// A file may mix styles. A line or character that survives the edit therefore gets its original bytes back, and
/// duplicates are paired up in order. New lines and characters follow the style of the whole file.
struct Conventions<'l> {
    usual_ending: &'l [u8],
    legacy_bytes: HashMap<char, u8>,
    replaced_endings: HashMap<&'l str, VecDeque<&'l [u8]>>,
    replaced_characters: HashMap<char, VecDeque<Option<u8>>>,
}

impl<'l> Conventions<'l> {
    fn new(all: &'l [Line<'l>], replaced: &'l [Line<'l>]) -> Self {
        // `max_by_key` returns the last maximum, so a tie prefers LF, then CRLF.
        let endings: [&[u8]; 3] = [b"\r", b"\r\n", b"\n"];
        let usual = endings
            .into_iter()
            .max_by_key(|ending| all.iter().filter(|line| line.ending == *ending).count());
        let legacy = all
            .iter()
            .flat_map(|line| characters(line.content))
            .filter_map(|(c, byte)| Some((c, byte?)));
        let mut conventions = Self {
            usual_ending: usual.unwrap_or(b"\n"),
            legacy_bytes: legacy.collect(),
            replaced_endings: HashMap::new(),
            replaced_characters: HashMap::new(),
        };
        for line in replaced {
            if !line.ending.is_empty() {
                conventions
                    .replaced_endings
                    .entry(line.text.trim())
                    .or_default()
                    .push_back(line.ending);
            }
            for (c, byte) in characters(line.content).filter(|(c, _)| !c.is_ascii()) {
                conventions
                    .replaced_characters
                    .entry(c)
                    .or_default()
                    .push_back(byte);
            }
        }
        conventions
    }

    fn ending(&mut self, line: &'l str) -> &'l [u8] {
        self.replaced_endings
            .get_mut(line.trim())
            .and_then(VecDeque::pop_front)
            .unwrap_or(self.usual_ending)
    }

    fn content(&mut self, line: &str) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(line.len());
        for c in line.chars() {
            let before = self
                .replaced_characters
                .get_mut(&c)
                .and_then(VecDeque::pop_front);
            match before.unwrap_or_else(|| self.legacy_bytes.get(&c).copied()) {
                Some(byte) => bytes.push(byte),
                None => bytes.extend(c.encode_utf8(&mut [0; 4]).as_bytes()),
            }
        }
        bytes
    }
}

#[cfg(test)]
mod tests {
    use super::DecodeError;
    use crate::Source;

    fn decode(bytes: &[u8]) -> Source {
        Source::decode("m.tla", bytes).expect("the bytes are text")
    }

    #[track_caller]
    fn check_edit(original: &[u8], edited: &str, expected: &[u8]) {
        assert_eq!(
            decode(original).encode(edited).escape_ascii().to_string(),
            expected.escape_ascii().to_string()
        );
    }

    #[test]
    fn ordinary_files_decode_to_clean_text() {
        assert_eq!(
            decode(b"\xEF\xBB\xBFa\rb\r\nc\r\r\n").text,
            "a\nb\r\nc\n\r\n"
        );
        assert_eq!(decode(b"Pr\xFCfung \xC3\xBC \x80\x85").text, "Prüfung ü €…");
    }

    #[test]
    fn wide_encodings_are_refused() {
        let files: [&[u8]; 6] = [
            b"\xFF\xFE-\0",
            b"\xFE\xFF\0-",
            b"-\0-\0",
            b"\0-\0-",
            b"-\0\0\0",
            b"\0\0\xFE\xFF\0\0\0-",
        ];
        for bytes in files {
            assert_eq!(
                Source::decode("m.tla", bytes).err(),
                Some(DecodeError::WideEncoding),
                "{bytes:?}"
            );
        }
    }

    #[test]
    fn new_lines_follow_the_conventions_of_the_file() {
        check_edit(b"\xEF\xBB\xBFa\rz", "a\nb\nz", b"\xEF\xBB\xBFa\rb\rz");
        check_edit(b"\xFC\nz\n", "ü\nüä\nz\n", b"\xFC\n\xFC\xC3\xA4\nz\n");
        check_edit(b"a\r\nb\nz\n", "a\r\nb\nc\r\nz\n", b"a\r\nb\nc\nz\n");
        check_edit(b"", "a\n", b"a\n");
    }

    #[test]
    fn reindented_lines_keep_their_bytes() {
        check_edit(
            b"a\xFC\rb\xC3\xBC\r\nc\xFC\n",
            " aü\n bü\n cü\n",
            b" a\xFC\r b\xC3\xBC\r\n c\xFC\n",
        );
    }

    /// Checks that decoding a file and encoding it again gives the original bytes. The test covers every file of up to
    /// five bytes drawn from six tricky byte values. It also checks that each file is encoded correctly after an empty
    /// line is inserted after any of its lines.
    #[test]
    fn encoding_inverts_decoding() {
        let pieces: [&[u8]; 6] = [b"a", b"\r", b"\n", b"\xFC", b"\xC3", b"\xBC"];
        let mut files = vec![Vec::new()];
        for _ in 0..5 {
            files = files
                .iter()
                .flat_map(|file| pieces.map(|piece| [file, piece].concat()))
                .collect();
            for file in &files {
                let source = decode(file);
                assert_eq!(&source.encode(&source.text), file);
                for (at, _) in source.text.match_indices('\n') {
                    let edited = format!("{}\n{}", &source.text[..=at], &source.text[at + 1..]);
                    assert!(
                        decode(&source.encode(&edited))
                            .text
                            .lines()
                            .eq(edited.lines()),
                        "{file:?} at {at}"
                    );
                }
            }
        }
    }
}
