//! The parser for TLA+ modules and their units (declarations and definitions).

use nom::Parser;
use nom::branch::alt;
use nom::combinator::opt;
use nom::multi::{separated_list0, separated_list1};
use nom::sequence::{delimited, preceded, terminated};

use super::brackets::binding;
use super::expr::{expr, prefix_operator};
use super::lex::{Token, TokenKind};
use super::proof;
use super::reference::argument;
use super::tokens::{ParseContext, Res, Tokens, name, nested, symbol, word};
use crate::base::diagnostic::Diagnostics;
use crate::base::operators::{self, Op};
use crate::base::source::Source;
use crate::base::symbol::Symbol;
use crate::syntax::ast::{
    Definition, Expr, ExprKind, Module, ModuleInstance, Name, Statement, Unit,
};

/// Parses a whole module. A unit with a syntax error is reported and skipped.
pub(super) fn parse_module(source: &Source, tokens: &[Token], out: &mut Diagnostics) -> Module {
    let cx = ParseContext::new(source);
    let module = parse_in(&cx, tokens);
    cx.finish(out);
    module
}

/// Parses a whole module, and leaves its diagnostics in `cx`.
pub(super) fn parse_in<'a>(cx: &'a ParseContext<'a>, tokens: &'a [Token]) -> Module {
    let source = cx.source;
    let start = Tokens::new(cx, tokens, false);
    match module(start) {
        Ok((rest, mut module)) => {
            module.instantiates = instantiated(source, &tokens[..tokens.len() - rest.all().len()]);
            module
        }
        Err(_) => {
            start.report_farthest();
            Module::default()
        }
    }
}

/// Returns the module name that follows each `INSTANCE` keyword in `tokens`.
pub(super) fn instantiated(source: &Source, tokens: &[Token]) -> Vec<Name> {
    let pairs = tokens
        .windows(2)
        .filter(|pair| source.slice(pair[0].span) == "INSTANCE");
    let names = pairs.filter(|pair| pair[1].kind == TokenKind::Word);
    names
        .map(|pair| Name {
            text: Symbol::from(source.slice(pair[1].span)),
            span: pair[1].span,
        })
        .collect()
}

/// Parses a module from its header to its end: `---- MODULE M ---- EXTENDS A, B … ====`.
fn module(start: Tokens<'_>) -> Res<'_, Module> {
    let mut header = (separator, word("MODULE"), name, separator);
    let (mut i, (_, _, found, _)) = header.parse(start)?;
    let mut module = Module {
        name: Some(found),
        ..Module::default()
    };
    if i.is_word("EXTENDS") {
        (i, module.extends) = separated_list1(symbol(","), name).parse(i.skip(1))?;
    }
    loop {
        let Some(token) = i.raw_first() else {
            // Report the missing `====` but succeed, because there is no alternative to backtrack to.
            let _ = i.fail::<()>("`====`");
            i.report_farthest();
            return Ok((i, module));
        };
        match token.kind {
            TokenKind::ModuleEnd => return Ok((i.skip(1), module)),
            TokenKind::Separator if !i.skip(1).is_word("MODULE") => i = i.skip(1),
            _ => match nested(i, unit) {
                Ok((rest, Unit::Statement(statement))) if !i.cx.is_verbatim => {
                    module.named_statements.extend(statement.definition());
                    module.units.push(statement.into_unnamed());
                    i = rest;
                }
                Ok((rest, unit)) => {
                    module.units.push(unit);
                    i = rest;
                }
                Err(e) => {
                    i.report_farthest();
                    if i.cx.too_deep.get() {
                        return Err(e);
                    }
                    i = next_unit(i.skip(1));
                }
            },
        }
    }
}

fn separator(i: Tokens<'_>) -> Res<'_, ()> {
    match i.first() {
        Some(t) if t.kind == TokenKind::Separator => Ok((i.skip(1), ())),
        _ => i.fail("`----`"),
    }
}

/// Parses the declarations and definitions in a `define` section or in a module's TLA+ translation. Semicolons between
/// them are optional.
pub(super) fn definitions(mut i: Tokens<'_>) -> Res<'_, Vec<Unit>> {
    let mut units = Vec::new();
    while i.first().is_some()
        && !i.is_symbol("}")
        && !(i.is_word("end") && i.skip(1).is_word("define"))
    {
        let (rest, found) = unit(i)?;
        units.push(match found {
            Unit::Statement(statement) if !i.cx.is_verbatim => statement.into_unnamed(),
            other => other,
        });
        i = rest;
        while i.is_symbol(";") {
            i = i.skip(1);
        }
    }
    Ok((i, units))
}

/// Parses the one or more definitions between `LET` and `IN`.
pub(super) fn let_definitions(mut i: Tokens<'_>) -> Res<'_, Vec<Unit>> {
    let mut units = Vec::new();
    loop {
        let (rest, found) = if i.is_word("RECURSIVE") {
            unit(i)?
        } else {
            inner_definition(i)?
        };
        if matches!(&found, Unit::Instance(instance) if instance.name.is_none()) {
            return i.fail("a definition");
        }
        units.push(found);
        i = rest;
        if i.is_word("IN") {
            return Ok((i, units));
        }
    }
}

/// Parses one unit: a declaration, a definition, an assumption, a theorem or a nested module.
fn unit(i: Tokens<'_>) -> Res<'_, Unit> {
    let Some(token) = i.raw_first() else {
        return i.fail("a definition");
    };
    if token.kind == TokenKind::Separator {
        return module.map(Unit::Module).parse(i);
    }
    if token.kind != TokenKind::Word {
        return definition(i);
    }
    match i.text(token) {
        "CONSTANT" | "CONSTANTS" => separated_list1(symbol(","), operator_shape)
            .map(Unit::Constants)
            .parse(i.skip(1)),
        "RECURSIVE" => separated_list1(symbol(","), operator_shape)
            .map(Unit::Recursive)
            .parse(i.skip(1)),
        "VARIABLE" | "VARIABLES" => separated_list1(symbol(","), name)
            .map(Unit::Variables)
            .parse(i.skip(1)),
        keyword @ ("ASSUME" | "ASSUMPTION" | "AXIOM") => {
            let (rest, (name, body)) =
                (opt(terminated(name, symbol("=="))), expr).parse(i.skip(1))?;
            Ok((
                rest,
                Unit::Statement(Statement {
                    name,
                    body: Some(body),
                    is_assumption: keyword != "AXIOM",
                    is_axiom: keyword == "AXIOM",
                }),
            ))
        }
        "THEOREM" | "LEMMA" | "PROPOSITION" | "COROLLARY" => proof::theorem(i.skip(1)),
        "USE" | "HIDE" => proof::use_or_hide(i.skip(1)),
        _ => definition(i),
    }
}

/// Parses an operator declaration, and returns the operator's name and arity.
///
/// The accepted forms are `Op`, `Op(_, _)`, `_ + _`, `-. _`, `SUBSET _` and `_ ^+`.
pub(super) fn operator_shape(i: Tokens<'_>) -> Res<'_, (Name, usize)> {
    let placeholder = word("_");
    if i.is_word("_") {
        let (rest, found) = operator_symbol(i.skip(1))?;
        return match placeholder(rest) {
            Ok((rest, _)) if operators::infix(&found.text).is_some() => Ok((rest, (found, 2))),
            _ if operators::postfix(&found.text).is_some() => Ok((rest, (found, 1))),
            _ => rest.fail("_"),
        };
    }
    if i.is_symbol("-.") {
        return terminated(operator_symbol, placeholder)
            .map(|found| (found, 1))
            .parse(i);
    }
    if let Some(op) = prefix_operator(i).filter(|op| op.id != Op::Negate) {
        let found = Name {
            text: Symbol::from(op.name),
            span: i.here(),
        };
        return placeholder(i.skip(1)).map(|(rest, _)| (rest, (found, 1)));
    }
    let (i, found) = name(i)?;
    if !i.is_symbol("(") {
        return Ok((i, (found, 0)));
    }
    let (i, places) = delimited(
        symbol("("),
        separated_list1(symbol(","), placeholder),
        symbol(")"),
    )
    .parse(i)?;
    Ok((i, (found, places.len())))
}

/// Parses an operator symbol that a module may define. The prefix operator `-` is written `-.`.
fn operator_symbol(i: Tokens<'_>) -> Res<'_, Name> {
    match i.first() {
        Some(Token {
            kind: TokenKind::Symbol(s),
            span,
            ..
        }) => {
            let text = if s == "-." { "-" } else { s };
            let known = operators::infix(text).is_some() || operators::postfix(text).is_some();
            if known {
                Ok((
                    i.skip(1),
                    Name {
                        text: Symbol::from(text),
                        span,
                    },
                ))
            } else {
                i.fail("an operator")
            }
        }
        _ => i.fail("an operator"),
    }
}

/// Parses a definition inside a `LET` or a proof, where `LOCAL` is not allowed.
pub(super) fn inner_definition(i: Tokens<'_>) -> Res<'_, Unit> {
    if i.is_word("LOCAL") {
        return i.fail("a definition");
    }
    definition(i)
}

/// Parses a definition or an instance, optionally preceded by `LOCAL`.
///
/// The accepted forms are `Op(a, F(_)) == e`, `f[x \in S] == e`, `a + b == e`, `I == INSTANCE M` and `INSTANCE M`.
pub(super) fn definition(start: Tokens<'_>) -> Res<'_, Unit> {
    let local = start.is_word("LOCAL");
    let i = if local { start.skip(1) } else { start };
    if i.is_word("INSTANCE") {
        let (i, (module, with)) = instance(i)?;
        return Ok((
            i,
            Unit::Instance(ModuleInstance {
                name: None,
                parameters: Vec::new(),
                module,
                with,
                local,
            }),
        ));
    }
    let (i, (defined, parameters, domain)) = head(i)?;
    let (i, _) = symbol("==")(i)?;
    if i.is_word("INSTANCE") && domain.is_none() {
        let (i, (module, with)) = instance(i)?;
        return Ok((
            i,
            Unit::Instance(ModuleInstance {
                name: Some(defined),
                parameters,
                module,
                with,
                local,
            }),
        ));
    }
    let (i, body) = expr(i)?;
    let span = start.span_to(i);
    Ok((
        i,
        Unit::Definition(Definition {
            name: defined,
            parameters,
            domain,
            body,
            local,
            span,
        }),
    ))
}

/// Parses `INSTANCE M WITH x <- e`, and returns the module name and the substitutions.
fn instance(i: Tokens<'_>) -> Res<'_, (Name, Vec<(Name, Expr)>)> {
    let (i, module) = preceded(word("INSTANCE"), name).parse(i)?;
    let target = alt((name, operator_symbol, prefix_symbol));
    let substitution = (target, preceded(symbol("<-"), |i| with_argument(i)));
    let (i, with) = opt(preceded(
        word("WITH"),
        separated_list1(symbol(","), substitution),
    ))
    .parse(i)?;
    Ok((i, (module, with.unwrap_or_default())))
}

/// Parses the name of a prefix operator, which may be a symbol or a keyword.
fn prefix_symbol(i: Tokens<'_>) -> Res<'_, Name> {
    match prefix_operator(i) {
        Some(op) => Ok((
            i.skip(1),
            Name {
                text: Symbol::from(op.name),
                span: i.here(),
            },
        )),
        None => i.fail("an operator"),
    }
}

/// Parses the right-hand side of a `WITH` substitution: an expression, or an operator symbol without operands.
///
/// Such a symbol must not take the next definition as its operand. For example, if `INSTANCE M WITH A <- ~` is followed
/// by `y == 2`, the substitution is `~`, not `~ y`.
pub(super) fn with_argument(i: Tokens<'_>) -> Res<'_, Expr> {
    let Ok((rest, found)) = alt((operator_symbol, prefix_symbol)).parse(i) else {
        return argument(i);
    };
    match argument(i) {
        Ok((rest, e)) if !rest.is_symbol("==") => Ok((rest, e)),
        Err(nom::Err::Failure(f)) => Err(nom::Err::Failure(f)),
        Ok(_) | Err(_) => {
            let text = if i.is_symbol("-.") {
                Symbol::from("prefix -")
            } else {
                found.text
            };
            Ok((
                rest,
                Expr {
                    kind: ExprKind::Name(text),
                    span: found.span,
                },
            ))
        }
    }
}

/// A list of parameters, each with its arity.
type Parameters = Vec<(Name, usize)>;
/// The part of a definition before `==`: the name, the parameters and the optional bindings. Only a function definition
/// has bindings, such as `x \in S` in `f[x \in S] == e`.
type Head = (Name, Parameters, Option<Vec<crate::syntax::ast::Binding>>);

fn head(i: Tokens<'_>) -> Res<'_, Head> {
    if i.is_symbol("-.") {
        let (i, (op, a)) = (operator_symbol, name).parse(i)?;
        return Ok((i, (op, vec![(a, 0)], None)));
    }
    if let Some(op) = prefix_operator(i).filter(|op| op.id != Op::Negate) {
        let (rest, a) = name(i.skip(1))?;
        return Ok((
            rest,
            (
                Name {
                    text: Symbol::from(op.name),
                    span: i.here(),
                },
                vec![(a, 0)],
                None,
            ),
        ));
    }
    let (i, first) = name(i)?;
    if i.is_symbol("(") {
        let shapes = separated_list0(symbol(","), operator_shape);
        let (i, parameters) = delimited(symbol("("), shapes, symbol(")")).parse(i)?;
        return if parameters.is_empty() {
            i.fail("a parameter")
        } else {
            Ok((i, (first, parameters, None)))
        };
    }
    if i.is_symbol("[") {
        let (i, domain) = delimited(
            symbol("["),
            separated_list1(symbol(","), binding),
            symbol("]"),
        )
        .parse(i)?;
        return Ok((i, (first, Vec::new(), Some(domain))));
    }
    if i.is_symbol("==") {
        return Ok((i, (first, Vec::new(), None)));
    }
    let (i, op) = operator_symbol(i)?;
    if i.is_symbol("==") && operators::postfix(&op.text).is_some() {
        return Ok((i, (op, vec![(first, 0)], None)));
    }
    let (i, second) = name(i)?;
    if operators::infix(&op.text).is_none() {
        return i.fail("==");
    }
    Ok((i, (op, vec![(first, 0), (second, 0)], None)))
}

/// Recovers from a syntax error in a module by skipping tokens. Stops at the next token that appears to start a
/// declaration, definition or other top-level item, or at the end of the module.
fn next_unit(i: Tokens<'_>) -> Tokens<'_> {
    const STARTS: &[&str] = &[
        "CONSTANT",
        "CONSTANTS",
        "VARIABLE",
        "VARIABLES",
        "ASSUME",
        "ASSUMPTION",
        "AXIOM",
        "THEOREM",
        "LEMMA",
        "PROPOSITION",
        "COROLLARY",
        "RECURSIVE",
        "LOCAL",
        "INSTANCE",
    ];
    let source = i.cx.source;
    let tokens = i.all();
    let at = (0..tokens.len()).find(|n| {
        let token = tokens[*n];
        match token.kind {
            TokenKind::Separator | TokenKind::ModuleEnd => true,
            TokenKind::Word if STARTS.contains(&source.slice(token.span)) => true,
            TokenKind::Word => starts_definition(&tokens[n + 1..], token),
            _ => false,
        }
    });
    i.skip(at.unwrap_or(tokens.len()))
}

/// Returns `true` if the token `name` appears to start a definition, so that parsing can resume there after an error.
/// The name must be in the first column, and be followed by `==`, `( … ) ==` or `[ … ] ==`.
fn starts_definition(after: &[Token], name: Token) -> bool {
    if name.column != 1 {
        return false;
    }
    let mut depth = 0usize;
    for token in after.iter().take(200) {
        match token.kind {
            TokenKind::Symbol("==") if depth == 0 => return true,
            TokenKind::Symbol("(" | "[") => depth += 1,
            TokenKind::Symbol(")" | "]") => depth = depth.saturating_sub(1),
            _ if depth == 0 => return false,
            _ => {}
        }
    }
    false
}
