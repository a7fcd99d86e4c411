//! The layout that the pretty-printer cannot produce: the arguments of macro calls, plain comments and blank lines.
//!
//! The pretty-printer treats the arguments of a macro call as a soup of tokens, and a token stream cannot hold a plain
//! comment. Both are therefore replaced by placeholders before printing, and restored afterwards.

use proc_macro2::{Delimiter, Group, Literal, Spacing, TokenStream, TokenTree};
use quote::quote;

use super::docs::QUOTED;

/// The width at which the arguments of a macro call are broken into lines.
const WIDTH: usize = 100;

/// The statement that carries a comment through the pretty-printer.
const CARRIER: &str = "let __comment;";

/// Generates a plain comment that stands between statements.
pub(super) fn comment(lines: &[String]) -> TokenStream {
    let marked = lines
        .iter()
        .map(|line| format!("{QUOTED}{line}").trim_end().to_owned());
    if lines.is_empty() {
        quote!()
    } else {
        quote!(#(#[doc = #marked])* let __comment;)
    }
}

/// Moves the arguments of each `path::name!(…);` in `tokens` to `arguments`, and leaves their index in the call.
pub(super) fn extract_macro_arguments(
    tokens: TokenStream,
    arguments: &mut Vec<TokenStream>,
) -> TokenStream {
    let mut out: Vec<TokenTree> = Vec::new();
    for token in tokens {
        let TokenTree::Group(group) = token else {
            out.push(token);
            continue;
        };
        let is_call = matches!(&out[..], [.., a, b, TokenTree::Ident(_), bang] if is(a, ':') && is(b, ':') && is(bang, '!'))
            && out
                .iter()
                .rev()
                .take(8)
                .any(|token| matches!(token, TokenTree::Ident(name) if name == "rt"));
        let inner = if is_call && group.delimiter() == Delimiter::Parenthesis {
            arguments.push(group.stream());
            TokenTree::from(Literal::usize_unsuffixed(arguments.len() - 1)).into()
        } else {
            extract_macro_arguments(group.stream(), arguments)
        };
        out.push(Group::new(group.delimiter(), inner).into());
    }
    out.into_iter().collect()
}

/// Finishes the pretty-printed `text`: restores the `arguments` of macro calls and the plain comments, and separates
/// items by blank lines.
pub(super) fn finish(text: &str, arguments: &[TokenStream]) -> String {
    let mut out = String::with_capacity(text.len() + 1024);
    let mut previous = "";
    for line in text.lines().filter(|line| line.trim_start() != CARRIER) {
        let (pad, code) = line.split_at(line.len() - line.trim_start().len());
        let quoted = code.strip_prefix("///|");
        let starts = ["///", "#[", "pub ", "impl", "fn ", "const "]
            .iter()
            .any(|start| code.starts_with(start))
            && !code.starts_with("pub use ");
        let ends_item = previous.ends_with(';')
            && (pad.len() == 4 || code.starts_with("///") && quoted.is_none());
        let ends =
            !previous.trim_start().starts_with("//") && (previous.ends_with('}') || ends_item);
        if starts
            && ends
            && previous.len() - previous.trim_start().len() == pad.len()
            && pad.len() <= 16
        {
            out.push('\n');
        }
        let call = code
            .strip_suffix(");")
            .and_then(|call| call.split_once("!("))
            .filter(|_| code.starts_with("rt::"));
        let call = call
            .and_then(|(name, index)| Some((name, arguments.get(index.parse::<usize>().ok()?)?)));
        out.push_str(pad);
        match (quoted, call) {
            (Some(quoted), _) => out.push_str(&format!("//{quoted}")),
            (None, Some((name, arguments))) => {
                out.push_str(&format!("{name}!"));
                print_group(
                    &Group::new(Delimiter::Parenthesis, arguments.clone()),
                    pad.len(),
                    &mut out,
                );
                out.push(';');
            }
            (None, None) => out.push_str(code),
        }
        out.push('\n');
        previous = line;
    }
    out
}

/// Appends `group` to `out`: on the current line if it fits, and otherwise with a line for each of its items.
fn print_group(group: &Group, indent: usize, out: &mut String) {
    let line = one_line(group);
    let tokens: Vec<_> = group.stream().into_iter().collect();
    if column(out) + line.len() < WIDTH || tokens.is_empty() {
        return out.push_str(&line);
    }
    let (open, close) = delimiters(group);
    let items = items(&tokens);
    let is_words = items.iter().all(|item| item.len() <= 2);
    out.push_str(open);
    // In `name!(Type { … })`, only the braces are broken.
    if let ([_], Some(TokenTree::Group(_))) = (&items[..], tokens.last())
        && group.delimiter() == Delimiter::Parenthesis
    {
        print_item(&tokens, indent, out);
        return out.push_str(close);
    }
    for (n, item) in items.into_iter().enumerate() {
        if is_words && n > 0 && column(out) + join(item).len() < WIDTH {
            out.push(' ');
        } else {
            out.push_str(&format!("\n{}", " ".repeat(indent + 4)));
        }
        print_item(item, indent + 4, out);
    }
    out.push_str(&format!("\n{}{close}", " ".repeat(indent)));
}

fn print_item(tokens: &[TokenTree], indent: usize, out: &mut String) {
    for (n, token) in tokens.iter().enumerate() {
        let is_clause =
            matches!(token, TokenTree::Ident(word) if word == "with" || word == "where");
        let follows_comma = n > 0 && is(&tokens[n - 1], ',');
        let kept_together = if is_clause {
            &tokens[n..]
        } else {
            &tokens[n..=n]
        };
        if n > 0
            && (is_clause || follows_comma)
            && column(out) + join(kept_together).len() + 1 >= WIDTH
        {
            out.push_str(&format!("\n{}", " ".repeat(indent + 4)));
        } else if has_space(&tokens[..n], token) {
            out.push(' ');
        }
        match token {
            TokenTree::Group(group) => print_group(group, indent, out),
            TokenTree::Ident(_) | TokenTree::Punct(_) | TokenTree::Literal(_) => {
                out.push_str(&token.to_string())
            }
        }
    }
}

/// Splits `tokens` after each comma and semicolon outside angle brackets.
fn items(tokens: &[TokenTree]) -> Vec<&[TokenTree]> {
    let mut depth = 0_usize;
    let ends_item = |token: &TokenTree| {
        depth = (depth + usize::from(is(token, '<'))).saturating_sub(usize::from(is(token, '>')));
        depth == 0 && (is(token, ',') || is(token, ';'))
    };
    tokens.split_inclusive(ends_item).collect()
}

fn one_line(group: &Group) -> String {
    let (open, close) = delimiters(group);
    let inner = join(&group.stream().into_iter().collect::<Vec<_>>());
    let pad = if group.delimiter() == Delimiter::Brace && !inner.is_empty() {
        " "
    } else {
        ""
    };
    format!("{open}{pad}{inner}{pad}{close}")
}

fn join(tokens: &[TokenTree]) -> String {
    let text = |(n, token): (usize, &TokenTree)| {
        let space = if has_space(&tokens[..n], token) {
            " "
        } else {
            ""
        };
        match token {
            TokenTree::Group(group) => format!("{space}{}", one_line(group)),
            TokenTree::Ident(_) | TokenTree::Punct(_) | TokenTree::Literal(_) => {
                format!("{space}{token}")
            }
        }
    };
    tokens.iter().enumerate().map(text).collect()
}

/// Returns `true` if a space separates `token` from the tokens `before` it. `<` and `>` are taken for brackets.
fn has_space(before: &[TokenTree], token: &TokenTree) -> bool {
    let is_joint =
        |token: &TokenTree| matches!(token, TokenTree::Punct(p) if p.spacing() == Spacing::Joint);
    let is_any = |token: &TokenTree, marks: &str| marks.chars().any(|mark| is(token, mark));
    let [.., last] = before else { return false };
    let ends_path =
        matches!(before, [.., first, last] if is(first, ':') && is_joint(first) && is(last, ':'));
    if is_joint(last) || ends_path || is_any(last, "&.!#-*") || is(last, '<') && !is(token, '-') {
        return false;
    }
    let follows_name =
        matches!(last, TokenTree::Ident(name) if name != "as" && name != "impl") || is(last, '>');
    let follows_arrow = matches!(before, [.., first, last] if is(first, '=') && is(last, '>'));
    match token {
        TokenTree::Group(group) => {
            group.delimiter() == Delimiter::Brace || !follows_name || follows_arrow
        }
        TokenTree::Punct(_) if is_any(token, ":<") => {
            !follows_name && (is_joint(token) || is(token, '<'))
        }
        TokenTree::Punct(_) => !is_any(token, ",;.>?"),
        TokenTree::Ident(_) | TokenTree::Literal(_) => true,
    }
}

fn is(token: &TokenTree, mark: char) -> bool {
    matches!(token, TokenTree::Punct(p) if p.as_char() == mark)
}

fn delimiters(group: &Group) -> (&'static str, &'static str) {
    match group.delimiter() {
        Delimiter::Parenthesis => ("(", ")"),
        Delimiter::Brace => ("{", "}"),
        Delimiter::Bracket => ("[", "]"),
        Delimiter::None => ("", ""),
    }
}

/// Returns the length of the last line of `text`.
fn column(text: &str) -> usize {
    text.len() - text.rfind('\n').map_or(0, |at| at + 1)
}

#[cfg(test)]
mod tests {
    use quote::quote;

    use super::finish;

    #[test]
    fn macro_arguments_are_spaced_and_broken_like_rust() {
        let short = quote!(a, rt::Seq<(i64, T,)>, "x < y", A | B => -1);
        assert_eq!(
            finish("rt::m!(0);", &[short]),
            "rt::m!(a, rt::Seq<(i64, T,)>, \"x < y\", A | B => -1);\n"
        );
        let long = "x".repeat(60);
        let text = finish("rt::m!(0);", &[quote!(R { a = #long, b = #long })]);
        assert_eq!(
            text,
            format!("rt::m!(R {{\n    a = {long:?},\n    b = {long:?}\n}});\n")
        );
    }
}
