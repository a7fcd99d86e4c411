//! Edits of modules and configurations. They match tokens, so comments and spacing do not matter.

use std::ops::Range;

use anyhow::{Context, Result, ensure};

use super::tokens::{Token, tokens};

/// Replaces the tokens `from` in the body of a top-level definition. Returns `Err` unless they occur there once.
pub(super) fn replace_tokens(
    module: &mut String,
    definition: &str,
    from: &str,
    to: &str,
) -> Result<()> {
    let pattern: Vec<_> = tokens(from).iter().map(|token| token.text).collect();
    ensure!(
        !pattern.is_empty(),
        "an edit of {definition} has nothing to replace"
    );

    let matches: Vec<_> = body(module, definition)?
        .windows(pattern.len())
        .filter(|window| window.iter().map(|token| &token.text).eq(&pattern))
        .map(span)
        .collect();
    ensure!(
        matches.len() == 1,
        "`{from}` occurs {} times in {definition}, instead of once",
        matches.len()
    );

    module.replace_range(matches[0].clone(), to);
    Ok(())
}

/// Replaces the whole body of a top-level definition.
pub(super) fn replace_body(module: &mut String, definition: &str, to: &str) -> Result<()> {
    let range = span(&body(module, definition)?);
    module.replace_range(range, to);
    Ok(())
}

/// Sets or adds a constant. Its old value must be one token or a set that contains no sets.
pub(super) fn set_constant(configuration: &mut String, name: &str, value: &str) {
    match value_span(configuration, name) {
        Some(range) => configuration.replace_range(range, value),
        None => configuration.push_str(&format!("\nCONSTANT {name} = {value}\n")),
    }
}

/// Removes every occurrence of `word` outside comments.
pub(super) fn remove_word(text: &mut String, word: &str) {
    let ranges: Vec<_> = tokens(text)
        .iter()
        .filter(|token| token.text == word)
        .map(|token| token.start..token.end())
        .collect();
    for range in ranges.into_iter().rev() {
        text.replace_range(range, "");
    }
}

fn value_span(configuration: &str, name: &str) -> Option<Range<usize>> {
    let tokens = tokens(configuration);
    let assignment = tokens
        .windows(2)
        .position(|pair| pair[0].text == name && pair[1].text == "=")?;

    let value = &tokens[assignment + 2..];
    let last = match value.first()?.text {
        "{" => value.iter().position(|token| token.text == "}")?,
        _ => 0,
    };
    Some(span(&value[..=last]))
}

/// Returns the tokens between a definition's `==` and the next token that is not indented.
fn body<'a>(module: &'a str, definition: &str) -> Result<Vec<Token<'a>>> {
    let tokens = tokens(module);
    let start = tokens
        .iter()
        .position(|token| token.column == 0 && token.text == definition)
        .with_context(|| format!("the module does not define {definition}"))?;

    let body: Vec<_> = tokens[start..]
        .iter()
        .skip_while(|token| token.text != "==")
        .skip(1)
        .take_while(|token| token.column > 0)
        .copied()
        .collect();
    ensure!(!body.is_empty(), "{definition} has no indented body");
    Ok(body)
}

/// Returns the bytes that `tokens` cover. There must be at least one token.
fn span(tokens: &[Token<'_>]) -> Range<usize> {
    tokens[0].start..tokens[tokens.len() - 1].end()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edits_only_a_unique_match_in_the_named_definition() -> Result<()> {
        let mut module = "A == x > 1\nB(x) == x>1 + x \\* > 1\nC == x > 1".to_owned();
        assert!(replace_tokens(&mut module, "B", "x", "y").is_err());
        assert!(replace_tokens(&mut module, "B", "z", "y").is_err());

        replace_tokens(&mut module, "B", "> 1", "=2")?;
        replace_body(&mut module, "A", "TRUE")?;
        assert_eq!(module, "A == TRUE\nB(x) == x=2 + x \\* > 1\nC == x > 1");
        Ok(())
    }

    #[test]
    fn replaces_and_adds_constants() {
        let mut configuration = "CONSTANTS S = {a, b} N = 1".to_owned();
        set_constant(&mut configuration, "S", "{c}");
        set_constant(&mut configuration, "N", "2");
        set_constant(&mut configuration, "M", "3");
        assert_eq!(configuration, "CONSTANTS S = {c} N = 2\nCONSTANT M = 3\n");
    }
}
