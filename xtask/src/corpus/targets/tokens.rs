//! A rough TLA+ lexer, sufficient to find a module's imports and to choose mutations.
//!
//! It is independent of the compiler's lexer, so that a bug in that lexer cannot hide from the comparisons.

/// The operators of several characters, longest first. Operators such as `\in` are recognized by their backslash.
const OPERATORS: [&str; 25] = [
    "-+->", "<=>", "|->", "...", ">>_", "/\\", "\\/", "==", "=>", "=<", "<=", ">=", "/=", "->",
    "<-", "<<", ">>", "<>", "[]", "~>", "..", ":>", "@@", "::", "]_",
];

/// A word, number, string or operator.
#[derive(Clone, Copy)]
pub(super) struct Token<'a> {
    pub(super) text: &'a str,
    /// The byte offset in the file.
    pub(super) start: usize,
    /// The number of bytes that precede the token on its line.
    pub(super) column: usize,
}

impl Token<'_> {
    pub(super) fn end(&self) -> usize {
        self.start + self.text.len()
    }

    /// Returns `true` for an identifier or keyword.
    pub(super) fn is_word(&self) -> bool {
        self.text
            .starts_with(|first: char| first.is_ascii_alphabetic())
    }
}

/// Returns the tokens of `text` that are outside comments.
pub(super) fn tokens(text: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    let mut start = 0;
    let mut depth = 0_usize;
    while let Some(first) = text[start..].chars().next() {
        let rest = &text[start..];
        let span = |from: usize, accepts: fn(char) -> bool| {
            rest[from..]
                .find(|next| !accepts(next))
                .map_or(rest.len(), |length| from + length)
        };
        start += if rest.starts_with("(*") {
            depth += 1;
            2
        } else if depth > 0 && rest.starts_with("*)") {
            depth -= 1;
            2
        } else if depth > 0 || first.is_whitespace() {
            first.len_utf8()
        } else if rest.starts_with("\\*") {
            span(0, |next| next != '\n')
        } else {
            let length = match first {
                '"' => string_length(rest),
                '-' if rest.starts_with("----") => span(0, |next| next == '-'),
                '=' if rest.starts_with("====") => span(0, |next| next == '='),
                '\\' if !rest.starts_with("\\/") => span(1, |next| next.is_ascii_alphabetic()),
                _ if rest.starts_with("WF_") || rest.starts_with("SF_") => 3,
                _ if first.is_ascii_alphanumeric() => {
                    span(0, |next| next.is_ascii_alphanumeric() || next == '_')
                }
                _ => OPERATORS
                    .iter()
                    .find(|operator| rest.starts_with(**operator))
                    .map_or(first.len_utf8(), |operator| operator.len()),
            };
            let column = start - text[..start].rfind('\n').map_or(0, |newline| newline + 1);
            tokens.push(Token {
                text: &rest[..length],
                start,
                column,
            });
            length
        };
    }
    tokens
}

/// Returns the length of the string literal at the start of `text`. An unclosed literal ends with its line.
pub(super) fn string_length(text: &str) -> usize {
    let mut characters = text.char_indices().skip(1);
    while let Some((offset, character)) = characters.next() {
        match character {
            '"' | '\n' => return offset + 1,
            '\\' => drop(characters.next()),
            _ => {}
        }
    }
    text.len()
}

/// Returns the names of the modules that `text` extends or instantiates.
pub(super) fn imports(text: &str) -> Vec<&str> {
    let tokens = tokens(text);
    let mut names = Vec::new();
    for (index, token) in tokens
        .iter()
        .enumerate()
        .filter(|(_, token)| matches!(token.text, "EXTENDS" | "INSTANCE"))
    {
        for pair in tokens[index + 1..].chunks(2) {
            names.push(pair[0].text);
            if token.text == "INSTANCE" || pair.get(1).is_none_or(|next| next.text != ",") {
                break;
            }
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skips_comments_and_keeps_strings_whole() {
        let tokens = tokens("a (* b (* c *) *) /\\ \"(* \\\"\" \\* d\n\\in 1..WF_v");
        let texts: Vec<_> = tokens.iter().map(|token| token.text).collect();
        assert_eq!(
            texts,
            ["a", "/\\", "\"(* \\\"\"", "\\in", "1", "..", "WF_", "v"]
        );
    }

    #[test]
    fn finds_extended_and_instantiated_modules() {
        assert_eq!(
            imports("EXTENDS A, B\nI == INSTANCE C WITH x <- y, z <- y \\* INSTANCE D"),
            ["A", "B", "C"]
        );
    }
}
