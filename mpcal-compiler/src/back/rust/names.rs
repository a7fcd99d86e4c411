//! Conversion of the model's names to valid Rust identifiers.

use proc_macro2::{Group, Ident, Span, TokenStream, TokenTree};
use unicode_ident::{is_xid_continue, is_xid_start};

/// Splits a name into lower-case words. `serverReceive`, `SERVER_RECEIVE` and `ServerReceive` all give `server` and
/// `receive`. A letter or digit that Rust forbids in identifiers becomes a word with its code point: `²` gives `ub2`.
fn words(name: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    let chars: Vec<char> = name.chars().collect();
    for (i, c) in chars.iter().enumerate() {
        let before_is_lower =
            i > 0 && (chars[i - 1].is_lowercase() || chars[i - 1].is_ascii_digit());
        let ends_acronym = i > 0
            && chars[i - 1].is_uppercase()
            && chars.get(i + 1).is_some_and(|n| n.is_lowercase());
        if !c.is_alphanumeric() || (c.is_uppercase() && (before_is_lower || ends_acronym)) {
            words.push(std::mem::take(&mut word));
        }
        if !c.is_alphanumeric() {
            continue;
        }

        if c.to_lowercase().all(is_xid_continue) {
            word.extend(c.to_lowercase());
        } else {
            words.push(std::mem::take(&mut word));
            words.push(format!("u{:x}", u32::from(*c)));
        }
    }
    words.push(word);
    words.retain(|w| !w.is_empty());
    words
}

/// Converts a name to snake case, such as `server_receive`.
pub fn snake(name: &str) -> String {
    ensure_leading_letter(words(name).join("_"))
}

/// Converts a name to Pascal case, such as `ServerReceive`.
pub(super) fn pascal(name: &str) -> String {
    let capitalized = |w: &String| {
        let mut chars = w.chars();
        chars
            .next()
            .map(|c| c.to_uppercase().chain(chars).collect::<String>())
            .unwrap_or_default()
    };
    ensure_leading_letter(words(name).iter().map(capitalized).collect())
}

/// Prefixes `name` with `x` unless it starts with a letter that can start an identifier.
fn ensure_leading_letter(name: String) -> String {
    if name.starts_with(|c: char| c.is_alphabetic() && is_xid_start(c)) {
        name
    } else {
        format!("x{name}")
    }
}

/// Returns an identifier for `name`. A keyword of any Rust edition becomes a raw identifier, or gets a trailing `_` if
/// it cannot be raw.
pub(super) fn ident(name: &str) -> Ident {
    const KEYWORDS: &[&str] = &[
        "abstract", "as", "async", "await", "become", "box", "break", "const", "continue", "do",
        "dyn", "else", "enum", "extern", "false", "final", "fn", "for", "gen", "if", "impl", "in",
        "let", "loop", "macro", "match", "mod", "move", "mut", "override", "priv", "pub", "ref",
        "return", "static", "struct", "trait", "true", "try", "type", "typeof", "unsafe",
        "unsized", "use", "virtual", "where", "while", "yield",
    ];
    match name {
        "self" | "Self" | "super" | "crate" => Ident::new(&format!("{name}_"), Span::call_site()),
        _ if KEYWORDS.contains(&name) => Ident::new_raw(name, Span::call_site()),
        _ => Ident::new(name, Span::call_site()),
    }
}

/// Returns the text of `name` without a `r#`.
pub(super) fn plain_text(name: &Ident) -> String {
    name.to_string().trim_start_matches("r#").to_owned()
}

/// Escapes `gen` in the type of a `@rust` or `@resource` annotation, which has no syntax for raw identifiers.
///
/// `gen` is a keyword only since Rust's 2024 edition, and a common name for a module of generated code. The output of
/// `mpcal!` has the edition of `mpcal-macros`, so even a crate of an older edition needs the escape.
pub(super) fn escape_gen(tokens: TokenStream) -> TokenStream {
    let escape = |token| match token {
        TokenTree::Ident(name) if name == "gen" => ident("gen").into(),
        TokenTree::Group(group) => Group::new(group.delimiter(), escape_gen(group.stream())).into(),
        other => other,
    };
    tokens.into_iter().map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::{ident, pascal, snake};

    #[test]
    fn names_keep_their_words() {
        assert_eq!(snake("serverReceive"), "server_receive");
        assert_eq!(snake("NUM_NODES"), "num_nodes");
        assert_eq!(snake("TCPMailbox2"), "tcp_mailbox2");
        assert_eq!(pascal("AServer"), "AServer");
        assert_eq!(pascal("ReliableFIFOLink"), "ReliableFifoLink");
        assert_eq!(snake("_"), "x");
        assert_eq!(pascal("m²"), "MUb2");
        assert_eq!(pascal("größe"), "Größe");
    }

    /// `ident` panics at an invalid identifier.
    #[test]
    fn every_letter_and_digit_gives_an_identifier() {
        for c in ('\0'..=char::MAX).filter(|c| c.is_alphanumeric()) {
            // The character both starts and continues a word.
            let text = format!("{c}{c}");
            for name in [snake(&text), pascal(&text)] {
                assert_eq!(ident(&name), name);
            }
        }
    }
}
