//! The output syntax tree for plain PlusCal statements, and its pretty-printer.
//!
//! Expressions in the tree are already text. The TLA+ back end uses the same tree and the same line wrapping.

use std::fmt::Write;

use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::resolved::VariableId;

/// A statement of the generated PlusCal algorithm. Its expressions are already printed as text. A span is
/// the location in the model of the expression beside it.
#[derive(Clone, Debug)]
pub(crate) enum PlusCalStatement {
    /// An `await e` statement.
    Await(String, Span),
    /// An `assert e` statement, with the location of the assertion in the model.
    Assert(String, Span),
    /// A `print e` statement.
    Print(String, Span),
    /// A `skip` statement.
    Skip,
    /// One or more simultaneous assignments: `x := e || y[i] := f`.
    Assign(Vec<Assignment>),
    /// A procedure call. The second field is the `goto` or `return` that is printed directly after the call, or `None`
    /// if control falls through to the next label.
    Call(Call, Option<SectionExit>),
    /// A `goto` or `return`, which occurs only at the end of a statement list.
    Exit(SectionExit),
    /// A `with (name = value) { … }` or `with (name \in set) { … }` statement.
    With(PrintedBinding, Vec<PlusCalStatement>),
    /// An `if (c) { … } else { … }` statement.
    If(String, Vec<PlusCalStatement>, Vec<PlusCalStatement>, Span),
    /// An `either { … } or { … }` statement.
    Either(Vec<Vec<PlusCalStatement>>),
    /// A `while (c) { … }` loop.
    While(String, Vec<PlusCalStatement>),
    /// A labelled critical section: the comment lines above the label, the label, and the statements.
    Labelled(Vec<String>, String, Vec<PlusCalStatement>),
    /// An `if` or `either` (`branches`) together with the code that follows it (`rest`). Used only in TLA+ output.
    ///
    /// To avoid copying `rest` into every branch, it is printed as a local operator: `LET head == rest IN branches`.
    /// Each branch ends in a `Continue`, which calls the operator.
    Join { head: String, rest: Vec<PlusCalStatement>, branches: Vec<PlusCalStatement> },
    /// The jump from the end of a branch to the code that all branches of a `Join` share. Used only in TLA+ output.
    ///
    /// It is printed as an `UNCHANGED` clause for the variables in `unchanged`, followed by `call`. That is the text of
    /// a call to the operator that holds the shared code.
    Continue { unchanged: Vec<VariableId>, call: String },
}

/// An assignment to a variable or to a part of it, such as `x[i] := e`.
#[derive(Clone, Debug)]
pub(crate) struct Assignment {
    pub(crate) variable: VariableId,
    /// The assigned variable's name as it is printed on the left-hand side, such as the `x` in `x[i] := e`.
    pub(crate) name: Symbol,
    /// The indices and fields after the variable, such as `[i]`. The path is empty if the whole variable is assigned.
    pub(crate) path: String,
    pub(crate) value: String,
    /// The location of the assignment in the model, or `None` if it does not stem from exactly one statement.
    pub(crate) origin: Option<Span>,
}

/// A procedure call, such as `call P(e, f)`.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    /// The index of the callee in `LoweredAlgorithm::procedures`.
    pub(crate) procedure: usize,
    pub(crate) name: Symbol,
    /// The arguments, each with its location in the model.
    pub(crate) arguments: Vec<(String, Span)>,
    /// The assignments that initialize the callee's local variables.
    ///
    /// Only TLA+ output prints them. In PlusCal, the procedure's declaration has the initializers.
    pub(crate) initials: Vec<Assignment>,
}

/// A transfer of control that ends a critical section.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SectionExit {
    Goto(Symbol),
    Return,
}

/// The form of a `with` binding, which determines when TLC evaluates the bound expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BindingKind {
    /// A lazy binding, `name = value`. TLC evaluates the value at each use of the name.
    Lazy,
    /// A strict binding, `name \in {value}`. TLC evaluates the value once, at the binding. [`PrintedBinding::value`] includes
    /// the braces.
    Strict,
    /// A nondeterministic choice of an element, `name \in set`.
    Choice,
}

/// One binding of a `with` statement: a name and the text of its value or set.
#[derive(Clone, Debug)]
pub(crate) struct PrintedBinding {
    pub(crate) name: String,
    pub(crate) kind: BindingKind,
    pub(crate) value: String,
    /// The location of the value in the model, or `None` if it does not stem from exactly one statement.
    pub(crate) origin: Option<Span>,
}

impl PrintedBinding {
    /// Creates a strict or lazy binding of `name` to a single value.
    pub(crate) fn of_value(name: &str, value: String, is_strict: bool, origin: Option<Span>) -> Self {
        let (kind, value) =
            if is_strict { (BindingKind::Strict, format!("{{{value}}}")) } else { (BindingKind::Lazy, value) };
        Self { name: name.to_owned(), kind, value, origin }
    }
}

impl PlusCalStatement {
    /// The number of nesting levels that `pcal.trans` counts for a `while` loop.
    pub(crate) const LOOP_DEPTH: usize = 2;

    /// Returns the nesting depth of a statement list as `pcal.trans` counts it.
    ///
    /// Each `with` binding and each `else if` adds one level, and a loop adds two.
    pub(crate) fn depth(list: &[PlusCalStatement]) -> usize {
        list.iter()
            .map(|s| match s {
                PlusCalStatement::Await(..)
                | PlusCalStatement::Assert(..)
                | PlusCalStatement::Print(..)
                | PlusCalStatement::Skip => 0,
                PlusCalStatement::Assign(_)
                | PlusCalStatement::Call(..)
                | PlusCalStatement::Exit(_)
                | PlusCalStatement::Continue { .. } => 0,
                PlusCalStatement::With(_, inside) => 1 + Self::depth(inside),
                PlusCalStatement::If(_, a, b, _) | PlusCalStatement::Join { rest: a, branches: b, .. } => {
                    1 + Self::depth(a).max(Self::depth(b))
                }
                PlusCalStatement::Either(arms) => 1 + arms.iter().map(|a| Self::depth(a)).max().unwrap_or(0),
                PlusCalStatement::While(_, inside) => Self::LOOP_DEPTH + Self::depth(inside),
                PlusCalStatement::Labelled(_, _, list) => Self::depth(list),
            })
            .max()
            .unwrap_or(0)
    }

    /// Returns `true` if `name` occurs as a whole word in an expression of this statement or of a nested statement.
    fn mentions(&self, name: &str) -> bool {
        let inside = |list: &[PlusCalStatement]| list.iter().any(|s| s.mentions(name));
        match self {
            PlusCalStatement::Await(e, _) | PlusCalStatement::Assert(e, _) | PlusCalStatement::Print(e, _) => {
                has_word(e, name)
            }
            PlusCalStatement::Assign(all) => all.iter().any(|a| has_word(&a.path, name) || has_word(&a.value, name)),
            PlusCalStatement::Call(call, _) => call.arguments.iter().any(|(e, _)| has_word(e, name)),
            PlusCalStatement::Skip | PlusCalStatement::Exit(_) => false,
            PlusCalStatement::With(b, list) => has_word(&b.value, name) || inside(list),
            PlusCalStatement::If(c, a, b, _) => has_word(c, name) || inside(a) || inside(b),
            PlusCalStatement::Either(arms) => arms.iter().any(|a| inside(a)),
            PlusCalStatement::While(c, list) => has_word(c, name) || inside(list),
            PlusCalStatement::Labelled(_, _, list) => inside(list),
            PlusCalStatement::Join { rest, branches, .. } => inside(branches) || inside(rest),
            PlusCalStatement::Continue { call, .. } => has_word(call, name),
        }
    }
}

fn has_word(text: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(word)
        .any(|(at, _)| !text[..at].ends_with(is_part) && !text[at + word.len()..].starts_with(is_part))
}

/// Puts `binding` in scope for the statements `rest`, by wrapping them in a `with` statement. To limit nesting, the
/// `with` ends after the last statement that uses the bound name, and the other statements follow it.
///
/// If no statement uses the name, the binding is dropped. A choice (`name \in set`) is always kept, because it blocks
/// if its set is empty.
pub(crate) fn with(binding: PrintedBinding, mut rest: Vec<PlusCalStatement>) -> Vec<PlusCalStatement> {
    let used = rest.iter().rposition(|s| s.mentions(&binding.name)).map_or(0, |n| n + 1);
    if used == 0 && binding.kind != BindingKind::Choice {
        return rest;
    }
    let after = rest.split_off(used);
    let inside = if rest.is_empty() { vec![PlusCalStatement::Skip] } else { rest };
    let mut list = vec![PlusCalStatement::With(binding, inside)];
    list.extend(after);
    list
}

/// Removes each `goto` or `return` at the end of `list` that equals `next`. Such an exit is redundant, because control
/// falls through to `next` anyway.
pub(crate) fn fall_through(list: &mut Vec<PlusCalStatement>, next: &SectionExit) {
    match list.last_mut() {
        Some(PlusCalStatement::Exit(exit)) if exit == next => drop(list.pop()),
        Some(PlusCalStatement::Call(_, exit)) if exit.as_ref() == Some(next) => *exit = None,
        Some(PlusCalStatement::With(_, inside)) => fall_through(inside, next),
        Some(PlusCalStatement::If(_, a, b, _)) => {
            fall_through(a, next);
            fall_through(b, next);
        }
        Some(PlusCalStatement::Either(arms)) => arms.iter_mut().for_each(|arm| fall_through(arm, next)),
        _ => {}
    }
}

/// The maximum line length, in characters. A line is longer only if it has no space to break at.
const WIDTH: usize = 120;

/// A marker character in the text of an expression that forces a line break.
pub(crate) const BREAK: char = '\u{1f}';

/// Appends `line` to `out`, breaking it at each [`BREAK`] and wherever it is too long.
///
/// A long line is broken at a space that is outside string literals and inside as few brackets as possible.
/// Continuation lines get extra indentation.
pub(crate) fn wrap(line: &str, out: &mut String) {
    let indent = line.len() - line.trim_start().len();
    let mut parts = line.split(BREAK);
    wrap_part(parts.next().unwrap_or("").trim_end(), indent, out);
    for part in parts {
        let pad = " ".repeat(indent + 4);
        wrap_part(&format!("{pad}{}", part.replace('\n', &format!("\n{pad}"))), indent, out);
    }
}

fn wrap_part(line: &str, indent: usize, out: &mut String) {
    if line.contains('\n') {
        // Multi-line text was copied from the model, and keeps the author's line breaks.
        let _ = writeln!(out, "{line}");
        return;
    }
    for line in split_long_line(line.to_owned(), indent + 6) {
        let _ = writeln!(out, "{line}");
    }
}

/// Appends `text` to `out`, whose last line ends at `column`. Continuation lines are indented beyond that column.
pub(crate) fn wrap_from(column: usize, text: &str, out: &mut String) {
    for (n, line) in text.split([BREAK, '\n']).enumerate() {
        let column = if n == 0 { column } else { column + 4 };
        let lines = split_long_line(format!("{}{line}", " ".repeat(column)), column + 2).join("\n");
        let _ = if n == 0 { write!(out, "{}", &lines[column..]) } else { write!(out, "\n{lines}") };
    }
}

/// Splits `line` into lines of at most [`WIDTH`] characters where possible, indenting all but the first by `indent`
/// spaces.
fn split_long_line(line: String, indent: usize) -> Vec<String> {
    let (mut lines, mut rest) = (Vec::new(), line);
    while rest.chars().count() > WIDTH {
        let Some(at) = break_at(&rest) else { break };
        lines.push(rest[..at].to_owned());
        rest = format!("{}{}", " ".repeat(indent), rest[at..].trim_start());
    }
    lines.push(rest);
    lines
}

/// Appends each line of `lines` to `out`, indented by `spaces` spaces.
pub(crate) fn indent(lines: &str, spaces: usize, out: &mut String) {
    for line in lines.lines() {
        let _ = writeln!(out, "{}", format!("{}{line}", " ".repeat(spaces)).trim_end());
    }
}

/// The tokens before which a line break is preferred.
const BREAK_BEFORE: &[&str] = &["THEN ", "ELSE ", "IN ", "/\\ ", "\\/ ", "\\cup ", "\\o ", "=> ", ": "];

/// Returns the byte offset of the best space at which to break `line`, or `None` if no space lies within [`WIDTH`].
///
/// Spaces are ranked by these criteria, where each later one only breaks ties:
///
/// 1. The space is past the middle of the maximum line width.
/// 2. It is inside the fewest brackets.
/// 3. It is next to a separator or an operator.
/// 4. It is furthest to the right.
fn break_at(line: &str) -> Option<usize> {
    let text = line.len() - line.trim_start().len();
    let (mut depth, mut in_string, mut escaped) = (0i32, false, false);
    let mut best: Option<((bool, i32, bool), usize)> = None;
    for (n, (at, c)) in line.char_indices().enumerate() {
        if n > WIDTH {
            break;
        }
        match c {
            _ if in_string => {
                in_string = c != '"' || escaped;
                escaped = c == '\\' && !escaped;
            }
            '"' => in_string = true,
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth -= 1,
            ' ' if at > text => {
                let after = &line[at + 1..];
                let is_preferred =
                    line[..at].ends_with([',', ';', ':']) || BREAK_BEFORE.iter().any(|word| after.starts_with(word));
                let rank = (n <= WIDTH / 2, depth, !is_preferred);
                if best.is_none_or(|(b, _)| rank <= b) {
                    best = Some((rank, at));
                }
            }
            _ => {}
        }
    }
    best.map(|(_, at)| at)
}

/// Prints a statement list at indentation level `depth`. An empty list is printed as `skip`.
pub(crate) fn write(list: &[PlusCalStatement], depth: usize, out: &mut String) {
    let pad = "  ".repeat(depth);
    if list.is_empty() {
        let _ = writeln!(out, "{pad}skip;");
    }
    for s in list {
        match s {
            PlusCalStatement::Await(e, _) => wrap(&format!("{pad}await {e};"), out),
            PlusCalStatement::Assert(e, _) => wrap(&format!("{pad}assert {e};"), out),
            PlusCalStatement::Print(e, _) => wrap(&format!("{pad}print {e};"), out),
            PlusCalStatement::Join { .. } | PlusCalStatement::Continue { .. } => {
                unreachable!("joins are only made for TLA+")
            }
            PlusCalStatement::Skip => wrap(&format!("{pad}skip;"), out),
            PlusCalStatement::Assign(all) => {
                let all: Vec<_> = all.iter().map(|a| format!("{}{} := {}", a.name, a.path, a.value)).collect();
                wrap(&format!("{pad}{};", all.join(" || ")), out);
            }
            PlusCalStatement::Call(Call { name, arguments, .. }, exit) => {
                let arguments: Vec<_> = arguments.iter().map(|(text, _)| text.as_str()).collect();
                wrap(&format!("{pad}call {name}({});", arguments.join(", ")), out);
                exit.iter().for_each(|exit| write_exit(exit, &pad, out));
            }
            PlusCalStatement::Exit(exit) => write_exit(exit, &pad, out),
            PlusCalStatement::With(first, inside) => {
                // Directly nested `with` statements are printed as one statement with several bindings.
                let (mut bindings, mut inside) = (vec![first], inside);
                while let [PlusCalStatement::With(next, deeper)] = &inside[..] {
                    bindings.push(next);
                    inside = deeper;
                }
                let list: Vec<_> = bindings
                    .iter()
                    .map(|b| {
                        format!("{} {} {}", b.name, if b.kind == BindingKind::Lazy { "=" } else { "\\in" }, b.value)
                    })
                    .collect();
                let long = depth * 2 + list.iter().map(|b| b.chars().count() + 2).sum::<usize>() + 7 > WIDTH;
                let separator = if long { format!(";{BREAK}") } else { "; ".to_owned() };
                wrap(&format!("{pad}with ({}) {{", list.join(&separator)), out);
                write(inside, depth + 1, out);
                let _ = writeln!(out, "{pad}}};");
            }
            PlusCalStatement::If(..) => {
                write_if(s, &pad, depth, out);
                let _ = writeln!(out, ";");
            }
            PlusCalStatement::Either(arms) => {
                for (n, arm) in arms.iter().enumerate() {
                    let _ = if n == 0 { writeln!(out, "{pad}either {{") } else { writeln!(out, "{pad}}} or {{") };
                    write(arm, depth + 1, out);
                }
                let _ = writeln!(out, "{pad}}};");
            }
            PlusCalStatement::While(c, inside) => {
                wrap(&format!("{pad}while ({c}) {{"), out);
                write(inside, depth + 1, out);
                let _ = writeln!(out, "{pad}}};");
            }
            PlusCalStatement::Labelled(comments, label, list) => {
                for line in comments {
                    let _ = writeln!(out, "{pad}{line}");
                }
                let _ = writeln!(out, "{pad}{label}");
                write(list, depth + 1, out);
            }
        }
    }
}

fn write_exit(exit: &SectionExit, pad: &str, out: &mut String) {
    let _ = match exit {
        SectionExit::Goto(label) => writeln!(out, "{pad}goto {label};"),
        SectionExit::Return => writeln!(out, "{pad}return;"),
    };
}

/// Prints an `if` statement after the prefix `start`, flattening nested `if`s into an `else if` chain.
fn write_if(s: &PlusCalStatement, start: &str, depth: usize, out: &mut String) {
    let PlusCalStatement::If(c, a, b, _) = s else { return };
    let pad = "  ".repeat(depth);
    wrap(&format!("{start}if ({c}) {{"), out);
    write(a, depth + 1, out);
    match &b[..] {
        [] => {
            let _ = write!(out, "{pad}}}");
        }
        [nested @ PlusCalStatement::If(..)] => {
            let start = format!("{pad}}} else ");
            write_if(nested, &start, depth, out);
        }
        _ => {
            let _ = writeln!(out, "{pad}}} else {{");
            write(b, depth + 1, out);
            let _ = write!(out, "{pad}}}");
        }
    }
}
