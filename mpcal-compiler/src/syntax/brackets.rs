//! The parser for bracketed expressions: tuples, sets, functions, records and subscripted actions.

use nom::Parser;
use nom::branch::alt;
use nom::multi::{separated_list0, separated_list1};
use nom::sequence::{delimited, preceded, terminated};

use super::expr::{boxed, expr, node, prefix_operator, primary};
use super::lex::TokenKind;
use super::tokens::{Res, Tokens, any_word, name, symbol, word};
use crate::syntax::ast::{Binding, Expr, ExprKind, Name, PathSegment};

/// Parses a tuple, `<<a, b>>`, or an angle action, `<<A>>_v`.
pub(super) fn tuple(start: Tokens<'_>) -> Res<'_, Expr> {
    let (i, mut items) = preceded(symbol("<<"), separated_list0(symbol(","), expr)).parse(start)?;
    if items.len() == 1 && i.is_symbol(">>_") {
        return action(start, i.skip(1), false, Box::new(items.remove(0)));
    }
    let (i, _) = symbol(">>")(i)?;
    Ok((i, node(start, i, ExprKind::Tuple(items))))
}

/// Parses the subscript `v` that completes `[A]_v` (if `is_box` is `true`) or `<<A>>_v`.
fn action<'a>(start: Tokens<'a>, i: Tokens<'a>, is_box: bool, action: Box<Expr>) -> Res<'a, Expr> {
    let (rest, subscript) = simple(i)?;
    Ok((
        rest,
        node(
            start,
            rest,
            ExprKind::Action(is_box, action, Box::new(subscript)),
        ),
    ))
}

/// Parses the subscript of an action or fairness condition: a name or a bracketed expression.
pub(super) fn simple(i: Tokens<'_>) -> Res<'_, Expr> {
    let starts = i.first().is_some_and(|t| {
        matches!(
            t.kind,
            TokenKind::Word | TokenKind::Symbol("(" | "<<" | "{" | "[")
        ) && prefix_operator(i).is_none()
    });
    match primary(i) {
        Ok((rest, e)) if starts && !matches!(e.kind, ExprKind::Subexpression(_)) => Ok((rest, e)),
        Err(nom::Err::Failure(f)) => Err(nom::Err::Failure(f)),
        _ => i.fail("a subscript"),
    }
}

/// Returns `true` if `separator` occurs in the bracket that was just opened, outside any nested bracket.
///
/// This lookahead distinguishes the forms that start with the same bracket. The bindings of a quantifier, `CHOOSE` or
/// `LAMBDA` are skipped, including the `:` that ends them.
pub(super) fn separator_at_level(i: Tokens<'_>, separator: &'static str) -> bool {
    let mut depth = 0usize;
    let mut bound = 0usize;
    for token in i.all() {
        if depth > usize::from(i.cx.max_depth()) {
            return false;
        }
        match token.kind {
            TokenKind::Symbol("(" | "[" | "{" | "<<") => depth += 1,
            TokenKind::Symbol(")" | "]" | "}" | ">>" | "]_" | ">>_") if depth == 0 => return false,
            TokenKind::Symbol(")" | "]" | "}" | ">>" | "]_" | ">>_") => depth -= 1,
            TokenKind::Symbol("\\A" | "\\E" | "\\AA" | "\\EE") if depth == 0 => bound += 1,
            TokenKind::Word if depth == 0 && matches!(i.text(*token), "CHOOSE" | "LAMBDA") => {
                bound += 1
            }
            TokenKind::Symbol(":") if depth == 0 && bound > 0 => bound -= 1,
            TokenKind::Symbol(s) if depth == 0 && bound == 0 && s == separator => return true,
            TokenKind::Separator | TokenKind::ModuleEnd => return false,
            _ => {}
        }
    }
    false
}

/// Returns `true` if the next tokens are `x \in` or `<<x, y>> \in`.
fn starts_binding(i: Tokens<'_>) -> bool {
    let list = |i| separated_list1(symbol(","), name).parse(i);
    let after = if i.is_symbol("<<") {
        delimited(symbol("<<"), list, symbol(">>"))
            .parse(i)
            .map(|(rest, _)| rest)
    } else {
        name(i).map(|(rest, _)| rest)
    };
    after.is_ok_and(|rest| rest.is_symbol("\\in"))
}

/// Parses a set expression: `{}`, `{a, b}`, `{x \in S : p}` or `{e : x \in S}`.
pub(super) fn set(start: Tokens<'_>) -> Res<'_, Expr> {
    let (i, _) = symbol("{")(start)?;
    if starts_binding(i) && separator_at_level(i, ":") {
        let (i, b) = terminated(binding, symbol(":")).parse(i)?;
        let (i, body) = terminated(boxed, symbol("}")).parse(i)?;
        return Ok((i, node(start, i, ExprKind::Filter(b, body))));
    }
    let (i, mut items) = separated_list0(symbol(","), expr).parse(i)?;
    if items.len() == 1 && i.is_symbol(":") {
        let (i, bindings) = delimited(
            symbol(":"),
            separated_list1(symbol(","), binding),
            symbol("}"),
        )
        .parse(i)?;
        i.cx.set_maps
            .borrow_mut()
            .push((items[0].span, start.span_to(i).end));
        return Ok((
            i,
            node(start, i, ExprKind::Map(Box::new(items.remove(0)), bindings)),
        ));
    }
    let (i, _) = symbol("}")(i)?;
    Ok((i, node(start, i, ExprKind::Set(items))))
}

/// Parses an expression that starts with `[`: a record, a function, a set of records or functions, an `EXCEPT`, or
/// `[A]_v`.
pub(super) fn bracket(start: Tokens<'_>) -> Res<'_, Expr> {
    let (i, _) = symbol("[")(start)?;
    if let (Some(a), Some(b)) = (i.first(), i.second()) {
        if a.kind == TokenKind::Word && b.kind == TokenKind::Symbol("|->") {
            let (i, fields) =
                terminated(separated_list1(symbol(","), field("|->")), symbol("]")).parse(i)?;
            return Ok((i, node(start, i, ExprKind::Record(fields))));
        }
        if a.kind == TokenKind::Word && b.kind == TokenKind::Symbol(":") {
            let (i, fields) =
                terminated(separated_list1(symbol(","), field(":")), symbol("]")).parse(i)?;
            return Ok((i, node(start, i, ExprKind::RecordSet(fields))));
        }
    }
    if separator_at_level(i, "|->") {
        let (i, bindings) =
            terminated(separated_list1(symbol(","), binding), symbol("|->")).parse(i)?;
        let (i, body) = terminated(boxed, symbol("]")).parse(i)?;
        return Ok((i, node(start, i, ExprKind::Function(bindings, body))));
    }
    let (i, e) = boxed(i)?;
    if i.is_word("EXCEPT") {
        let (i, updates) = delimited(
            word("EXCEPT"),
            separated_list1(symbol(","), update),
            symbol("]"),
        )
        .parse(i)?;
        return Ok((i, node(start, i, ExprKind::Except(e, updates))));
    }
    if i.is_symbol("->") {
        let (i, range) = delimited(symbol("->"), boxed, symbol("]")).parse(i)?;
        return Ok((i, node(start, i, ExprKind::FunctionSet(e, range))));
    }
    let (i, _) = symbol("]_")(i)?;
    action(start, i, true, e)
}

fn field<'a>(separator: &'static str) -> impl FnMut(Tokens<'a>) -> Res<'a, (Name, Expr)> {
    move |i| {
        let (i, field) = any_word(i)?;
        let (i, value) = preceded(symbol(separator), expr).parse(i)?;
        Ok((i, (field, value)))
    }
}

/// Parses one update of an `EXCEPT` expression: `![a].b = e`.
fn update(i: Tokens<'_>) -> Res<'_, (Vec<PathSegment>, Expr)> {
    let (i, _) = symbol("!")(i)?;
    let (i, path) = access_path(i)?;
    if path.is_empty() {
        return i.fail("`[` or `.`");
    }
    let (i, value) = preceded(symbol("="), expr).parse(i)?;
    Ok((i, (path, value)))
}

/// Parses a possibly empty access path such as `[a][b, c].d`.
pub(super) fn access_path(mut i: Tokens<'_>) -> Res<'_, Vec<PathSegment>> {
    let mut path = Vec::new();
    loop {
        if i.is_symbol("[") {
            let (rest, args) =
                delimited(symbol("["), separated_list1(symbol(","), expr), symbol("]")).parse(i)?;
            path.push(PathSegment::Index(args));
            i = rest;
        } else if i.is_symbol(".") {
            let (rest, field) = preceded(symbol("."), any_word).parse(i)?;
            path.push(PathSegment::Field(field));
            i = rest;
        } else {
            return Ok((i, path));
        }
    }
}

/// Parses a binding: `x, y \in S` or `<<x, y>> \in S`.
pub(super) fn binding(i: Tokens<'_>) -> Res<'_, Binding> {
    let tuple = delimited(
        symbol("<<"),
        separated_list1(symbol(","), name),
        symbol(">>"),
    )
    .map(|names| (names, true));
    let plain = separated_list1(symbol(","), name).map(|names| (names, false));
    let (i, (names, tuple)) = alt((tuple, plain)).parse(i)?;
    let (i, set) = preceded(symbol("\\in"), boxed).parse(i)?;
    Ok((
        i,
        Binding {
            names,
            tuple,
            set: Some(set),
        },
    ))
}
