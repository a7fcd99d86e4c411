//! The parser for the theorems and proofs of TLA+ version 2. Proofs are checked for syntax and then discarded.
//!
//! Grammar: *TLA+2: A Preliminary Guide*, section 7.

use nom::Parser;
use nom::branch::alt;
use nom::combinator::opt;
use nom::multi::separated_list1;
use nom::sequence::{preceded, terminated};

use super::brackets::binding;
use super::expr::expr;
use super::lex::{Token, TokenKind};
use super::module::{inner_definition, operator_shape};
use super::reference::is_operator;
use super::tokens::{Res, Tokens, name, nested, symbol, word};
use crate::syntax::ast::{Statement, Unit};

/// Parses the statement and the optional proof after the keyword `THEOREM`.
pub(super) fn theorem(i: Tokens<'_>) -> Res<'_, Unit> {
    let (i, name) = opt(terminated(name, symbol("=="))).parse(i)?;
    let is_formula = !i.skip(usize::from(i.is_symbol("[]"))).is_word("ASSUME");
    let (i, body) = if is_formula {
        expr.map(Some).parse(i)?
    } else {
        (statement(i)?.0, None)
    };
    let (i, ()) = optional_proof(i.within_proof(true), OUTSIDE)?;
    let unit = Unit::Statement(Statement {
        name,
        body,
        is_assumption: false,
        is_axiom: false,
    });
    Ok((i.within_proof(false), unit))
}

/// Parses the facts and definitions after the keyword `USE` or `HIDE`.
pub(super) fn use_or_hide(i: Tokens<'_>) -> Res<'_, Unit> {
    let (i, ()) = facts(i)?;
    Ok((i, Unit::Opaque))
}

/// Parses the statement of a theorem or proof step: an expression, or `ASSUME a, NEW x \in S PROVE b`.
fn statement(i: Tokens<'_>) -> Res<'_, ()> {
    let boxed = i.is_symbol("[]") && i.skip(1).is_word("ASSUME");
    let i = if boxed { i.skip(1) } else { i };
    if !i.is_word("ASSUME") {
        return expr.map(|_| ()).parse(i);
    }
    let (i, _) = separated_list1(symbol(","), |i| nested(i, assumption)).parse(i.skip(1))?;
    let (i, _) = word("PROVE")(if boxed && i.is_symbol("[]") {
        i.skip(1)
    } else {
        i
    })?;
    expr.map(|_| ()).parse(i)
}

/// Parses one assumption of an `ASSUME … PROVE …`.
///
/// An assumption is a declaration such as `NEW CONSTANT x \in S` or `STATE F(_)`, an expression, or a nested
/// `ASSUME … PROVE …` with an optional label.
fn assumption(i: Tokens<'_>) -> Res<'_, ()> {
    const KINDS: &[&str] = &["CONSTANT", "VARIABLE", "STATE", "ACTION", "TEMPORAL"];
    let new = i.is_word("NEW");
    let declared = if new { i.skip(1) } else { i };
    let kind = KINDS.iter().any(|k| declared.is_word(k));
    if !new && !kind {
        let named = i.skip(1).is_symbol("::") && i.skip(2).is_word("ASSUME");
        return statement(if named { name(i)?.0.skip(1) } else { i });
    }
    let declared = if kind { declared.skip(1) } else { declared };
    let (i, _) = operator_shape(declared)?;
    let (i, _) = opt(preceded(symbol("\\in"), expr)).parse(i)?;
    Ok((i, ()))
}

/// The nesting level that the parser uses when it is not inside any proof. Proof steps carry their level, as in
/// `<0>1.`, and the lowest is 0, so this value is negative.
const OUTSIDE: i32 = -1;

/// Returns the nesting level of the proof step whose number is the next token, such as 1 for `<1>2.`. Returns `None` if
/// the token is not a step number.
///
/// Two forms are relative to the current nesting level, `level`: `<*>` stays at that level, and `<+>` is one deeper.
fn step_level(i: Tokens<'_>, level: i32) -> Option<i32> {
    let token = i.first().filter(|t| t.kind == TokenKind::Step)?;
    let text = i.text(token);
    let inner = text.get(1..text.find('>')?)?;
    match inner {
        "*" => Some(level.max(0)),
        "+" => Some(level.saturating_add(1)),
        digits => digits.parse().ok(),
    }
}

/// Parses a proof if one follows. `level` is the level of the enclosing proof's steps.
fn optional_proof(i: Tokens<'_>, level: i32) -> Res<'_, ()> {
    let deeper = step_level(i, level).is_some_and(|l| l > level);
    let starts = deeper
        || ["PROOF", "BY", "OBVIOUS", "OMITTED"]
            .iter()
            .any(|w| i.is_word(w));
    if starts {
        nested(i, |i| proof(i, level))
    } else {
        Ok((i, ()))
    }
}

fn proof(start: Tokens<'_>, level: i32) -> Res<'_, ()> {
    let i = if start.is_word("PROOF") {
        start.skip(1)
    } else {
        start
    };
    if i.is_word("OBVIOUS") || i.is_word("OMITTED") {
        return Ok((i.skip(1), ()));
    }
    if i.is_word("BY") {
        let next = i.skip(1);
        let next = if next.is_word("ONLY") {
            next.skip(1)
        } else {
            next
        };
        // The list of facts after `BY` may be empty.
        return Ok(facts(next).unwrap_or((next, ())));
    }
    // `<*>` has the level of the enclosing steps, except directly after `PROOF`, where it starts a deeper level.
    let deeper = start.is_word("PROOF") && i.first().is_some_and(|t| i.text(t).starts_with("<*>"));
    steps(
        i,
        level,
        if deeper {
            level.checked_add(1)
        } else {
            step_level(i, level)
        },
    )
}

/// Parses the steps of one proof, up to and including `QED`.
///
/// `first` is the level of the first step, such as 2 for `<2>1.`. It must be greater than `outer`, the level of the
/// enclosing proof.
fn steps(mut i: Tokens<'_>, outer: i32, first: Option<i32>) -> Res<'_, ()> {
    let Some(level) = first.filter(|l| *l > outer) else {
        return i.fail("a step");
    };
    loop {
        i = i.skip(1);
        if i.is_word("QED") {
            return optional_proof(i.skip(1), level);
        }
        (i, _) = step(i, level)?;
        if step_level(i, level) != Some(level) {
            return i.fail("a step `QED` of this level");
        }
    }
}

/// Parses the body of a proof step, which follows the step's number.
fn step(i: Tokens<'_>, level: i32) -> Res<'_, ()> {
    let next = i.skip(1);
    let Some(token) = i.first() else {
        return i.fail("a step");
    };
    let bounds = |i| {
        separated_list1(symbol(","), binding)
            .parse(i)
            .map(|(rest, _)| (rest, ()))
    };
    let names = |i| {
        separated_list1(symbol(","), name)
            .parse(i)
            .map(|(rest, _)| (rest, ()))
    };
    let keyword = if token.kind == TokenKind::Word {
        i.text(token)
    } else {
        ""
    };
    match keyword {
        "USE" | "HIDE" => facts(next),
        "DEFINE" => definitions(next),
        "INSTANCE" => definitions(i),
        "HAVE" => expr.map(|_| ()).parse(next),
        "TAKE" => alt((bounds, names)).parse(next),
        "WITNESS" => separated_list1(symbol(","), expr).map(|_| ()).parse(next),
        "PICK" => {
            let (i, _) = (alt((bounds, names)), symbol(":"), expr).parse(next)?;
            optional_proof(i, level)
        }
        "CASE" => {
            let (i, _) = expr(next)?;
            optional_proof(i, level)
        }
        "SUFFICES" => {
            let (i, ()) = statement(next)?;
            optional_proof(i, level)
        }
        _ if inner_definition(i).is_ok() => definitions(i),
        _ => {
            let (i, ()) = statement(i)?;
            optional_proof(i, level)
        }
    }
}

fn definitions(i: Tokens<'_>) -> Res<'_, ()> {
    let (mut i, _) = inner_definition(i)?;
    while i.first().is_some_and(|t| t.kind != TokenKind::Step) {
        match inner_definition(i) {
            Ok((rest, _)) => i = rest,
            Err(_) => break,
        }
    }
    Ok((i, ()))
}

/// Parses the facts and definitions that `BY`, `USE` or `HIDE` cites: `a, MODULE M DEF x, y`.
fn facts(mut i: Tokens<'_>) -> Res<'_, ()> {
    let is_def = |i: Tokens<'_>| i.is_word("DEF") || i.is_word("DEFS");
    if !is_def(i) {
        (i, _) = separated_list1(symbol(","), fact).parse(i)?;
    }
    if is_def(i) {
        (i, _) = separated_list1(symbol(","), defined).parse(i.skip(1))?;
    }
    Ok((i, ()))
}

fn fact(i: Tokens<'_>) -> Res<'_, ()> {
    if i.is_word("MODULE") {
        return name.map(|_| ()).parse(i.skip(1));
    }
    expr.map(|_| ()).parse(i)
}

/// Parses one item after `DEF`: a module, an operator symbol, or a possibly qualified operator name.
fn defined(i: Tokens<'_>) -> Res<'_, ()> {
    if i.is_word("MODULE") {
        return name.map(|_| ()).parse(i.skip(1));
    }
    match i.first() {
        Some(Token {
            kind: TokenKind::Symbol(s),
            ..
        }) if is_operator(s) => Ok((i.skip(1), ())),
        _ => expr.map(|_| ()).parse(i),
    }
}
