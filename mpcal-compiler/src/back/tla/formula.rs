//! The output syntax tree for TLA+ formulas, and its pretty-printer.
//!
//! Conjunctions and disjunctions are printed as bulleted lists, whose structure TLA+ infers from column alignment.

use std::fmt::Write;

use crate::back::pluscal::pretty::{self, comment_lines, flat};
use crate::base::source::{MappedText, Mapping, Span};

/// A TLA+ formula, such as an action or one of its conjuncts.
#[derive(Clone, Debug)]
pub(super) enum TlaFormula {
    /// An expression that has already been rendered as TLA+ source text, and needs no further layout.
    Plain(MappedText),
    /// A conjunction. An empty conjunction is `TRUE`.
    And(Vec<TlaFormula>),
    /// A disjunction.
    Or(Vec<TlaFormula>),
    /// A formula under a binder: the prefix `\E name \in set :`, `\A name \in set :` or `LET name == value IN`, and the
    /// body.
    Scoped(MappedText, Box<TlaFormula>),
    /// A local action definition, `LET head == action IN body`.
    Let(String, Box<TlaFormula>, Box<TlaFormula>),
    /// A conjunction under the definitions of the local actions that it calls.
    Definitions(Vec<LocalAction>, Vec<TlaFormula>),
    /// A formula with the lines of a comment above it.
    Commented(Vec<String>, Box<TlaFormula>),
    /// A conditional, `IF c THEN … ELSE …`.
    If(MappedText, Box<TlaFormula>, Box<TlaFormula>),
}

/// The definition `head == body` of an action for one macro call, with the lines of its comment.
#[derive(Clone, Debug)]
pub(super) struct LocalAction {
    pub(super) comment: Vec<String>,
    pub(super) head: String,
    pub(super) body: TlaFormula,
}

/// The length in bytes up to which a formula may share a line with the text before it: half the line width.
const SHORT_LENGTH: usize = 60;

impl TlaFormula {
    /// Returns the conjunction of `formulas`, or the formula itself if there is exactly one.
    pub(super) fn all(mut formulas: Vec<TlaFormula>) -> Self {
        match formulas.pop() {
            Some(only) if formulas.is_empty() => only,
            last => TlaFormula::And(formulas.into_iter().chain(last).collect()),
        }
    }

    pub(super) fn plain(text: impl Into<MappedText>) -> Self {
        TlaFormula::Plain(text.into())
    }

    /// Returns an expression that was generated from `origin`.
    pub(super) fn at(text: String, origin: impl Into<Option<Span>>) -> Self {
        TlaFormula::Plain(MappedText::new(text, origin))
    }

    /// Returns `IF condition THEN yes ELSE no`. `origin` is the location of the condition in the model.
    ///
    /// If `yes` is a single expression and `no` is empty, the result is simplified to an implication or a negation.
    pub(super) fn branch(condition: &str, origin: Span, yes: TlaFormula, no: TlaFormula) -> Self {
        match (yes, no) {
            (TlaFormula::Plain(guard), TlaFormula::And(rest))
                if rest.is_empty() && guard.text == "FALSE" =>
            {
                let negation = match condition.strip_prefix('~') {
                    Some(inside) if is_name(inside) => inside.to_owned(),
                    _ => format!("~{}", parenthesize(condition)),
                };
                TlaFormula::at(negation, origin)
            }
            (TlaFormula::Plain(guard), TlaFormula::And(rest))
                if rest.is_empty() && !guard.text.starts_with("UNCHANGED") =>
            {
                let mut implication = MappedText::from(format!("{} => ", parenthesize(condition)));
                implication.append(if is_name(&guard.text) {
                    guard
                } else {
                    guard.parenthesized()
                });
                TlaFormula::Plain(implication.within(origin))
            }
            (yes, no) => TlaFormula::If(
                MappedText::new(condition.to_owned(), origin),
                Box::new(yes),
                Box::new(no),
            ),
        }
    }

    /// Returns `true` if the formula is short enough to be printed on the same line as the `Name ==` that defines it.
    pub(super) fn is_short(&self) -> bool {
        match self {
            TlaFormula::Plain(MappedText { text, .. }) => {
                flat(text).len() <= SHORT_LENGTH && !text.contains('\n')
            }
            TlaFormula::And(items) | TlaFormula::Or(items) => {
                items.len() < 2 && items.iter().all(TlaFormula::is_short)
            }
            TlaFormula::Scoped(..) | TlaFormula::Let(..) | TlaFormula::If(..) => false,
            TlaFormula::Definitions(..) | TlaFormula::Commented(..) => false,
        }
    }

    /// Appends the formula to `out`, aligning any further lines with the column at which `out` currently ends.
    pub(super) fn write(&self, out: &mut MappedText) {
        let column = out.text.chars().rev().take_while(|c| *c != '\n').count();
        let pad = format!("\n{}", " ".repeat(column));
        match self {
            TlaFormula::Plain(text) => wrap(text, out),
            TlaFormula::And(items) => list("/\\ ", items, &pad, out),
            TlaFormula::Or(items) => list("\\/ ", items, &pad, out),
            TlaFormula::Scoped(first, inside)
                if column + flat(&first.text).len() < SHORT_LENGTH && inside.is_short() =>
            {
                wrap(first, out);
                out.push_str(" ");
                inside.write(out);
            }
            TlaFormula::Scoped(first, inside) => {
                wrap(first, out);
                let _ = write!(out.text, "{pad}  ");
                inside.write(out);
            }
            TlaFormula::Let(head, action, inside) => {
                pretty::write(&format!("LET {head} =="), &mut out.text);
                let _ = write!(out.text, "{pad}    ");
                action.write(out);
                let _ = write!(out.text, "{pad}IN ");
                inside.write(out);
            }
            TlaFormula::Definitions(actions, conjuncts) => {
                for (
                    n,
                    LocalAction {
                        comment,
                        head,
                        body,
                    },
                ) in actions.iter().enumerate()
                {
                    let _ = if n == 0 {
                        write!(out.text, "LET ")
                    } else {
                        write!(out.text, "\n{pad}    ")
                    };
                    comment_lines(comment, column + 4)
                        .iter()
                        .for_each(|line| out.text.extend([line, &pad, "    "]));
                    pretty::write(&format!("{head} =="), &mut out.text);
                    let _ = write!(out.text, "{pad}      ");
                    body.write(out);
                }
                // A single conjunct gets a bullet too. Otherwise TLC would name a step after a local action.
                let _ = write!(
                    out.text,
                    "\n{pad}IN {}",
                    if conjuncts.len() == 1 { "/\\ " } else { "" }
                );
                list("/\\ ", conjuncts, &format!("{pad}   "), out);
            }
            TlaFormula::Commented(..) => self.write_comments(&pad, out).write(out),
            TlaFormula::If(condition, yes, no) => {
                out.push_str("IF ");
                wrap(condition, out);
                let _ = write!(out.text, "{pad}  THEN ");
                yes.write(out);
                let mut no = &**no;
                while let TlaFormula::If(condition, yes, next) = no {
                    let _ = write!(out.text, "{pad}ELSE IF ");
                    wrap(condition, out);
                    let _ = write!(out.text, "{pad}  THEN ");
                    yes.write(out);
                    no = next;
                }
                let _ = write!(out.text, "{pad}  ELSE ");
                no.write(out);
            }
        }
    }

    /// Appends the comments above the formula to `out`, and returns the formula itself. `pad` ends each line.
    fn write_comments(&self, pad: &str, out: &mut MappedText) -> &Self {
        let TlaFormula::Commented(lines, formula) = self else {
            return self;
        };
        comment_lines(lines, pad.len() - 1)
            .iter()
            .for_each(|line| out.text.extend([line, pad]));
        formula.write_comments(pad, out)
    }
}

/// Appends `text` to `out` like [`pretty::write`], and keeps its source map.
fn wrap(text: &MappedText, out: &mut MappedText) {
    let offsets = pretty::write(&text.text, &mut out.text);
    let end = out.text.len();
    let moved = |at: usize| {
        offsets
            .get(offsets.partition_point(|(old, _)| *old < at))
            .map_or(end, |(_, new)| *new)
    };
    out.mappings.extend(text.mappings.iter().map(|m| Mapping {
        bytes: moved(m.bytes.start)..moved(m.bytes.end),
        ..*m
    }));
}

/// Returns `true` if `text` is only a name, optionally with primes, indices and fields.
fn is_name(text: &str) -> bool {
    text.chars()
        .all(|c| c.is_alphanumeric() || "_'.[]".contains(c))
}

/// Returns `text` in a form that is safe as an operand of any operator, adding parentheses unless it is a name.
fn parenthesize(text: &str) -> String {
    if is_name(text) {
        text.to_owned()
    } else {
        format!("({text})")
    }
}

/// Prints `items` as a bulleted list. `pad` is a line break followed by the indentation of the bullets.
fn list(bullet: &str, items: &[TlaFormula], pad: &str, out: &mut MappedText) {
    match items {
        [] => out.push_str("TRUE"),
        [one] => one.write(out),
        _ => {
            for (n, item) in items.iter().enumerate() {
                out.push_str(if n == 0 { "" } else { pad });
                let item = item.write_comments(pad, out);
                out.push_str(bullet);
                item.write(out);
            }
        }
    }
}
