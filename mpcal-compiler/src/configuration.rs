//! The constants that TLC is run with, from its configuration file.
//!
//! In: the text of a `.cfg`. Out: what it gives to constants, and what it asks of the model. A constant
//! that is a model value there, like `Nil = Nil`, is one in Rust; a set of model values makes their
//! elements ones that are known only when the system runs.

use std::collections::HashMap;

#[cfg(feature = "interpret")]
use mpcal_values::Value;

use crate::diagnostic::{nearest, Diagnostic, Diagnostics};
use crate::pluscal::Names;
use crate::resolve::Override;
use crate::resolved::{Definition, Expr, ExprKind, Literal, Model, Role};
use crate::source::{Source, Span};
use crate::symbol::Symbol;
use crate::syntax::lex::{lex, Token, TokenKind, Until};

/// What a configuration gives to names.
#[derive(Clone, Debug, Default)]
pub struct Configuration {
    given: HashMap<Symbol, Literal>,
    /// The same names, with their places.
    places: Vec<(Symbol, Span)>,
    /// `Nat <- Small`: names, with the operators in their places.
    pub(crate) replaced: Vec<Override>,
    /// The names in the other sections.
    named: Vec<Named>,
    /// `CHECK_DEADLOCK`
    pub check_deadlock: Option<bool>,
    /// Where it could not be read on.
    cut: Option<Span>,
    /// Where it gives `defaultInitValue` another value than itself.
    other_default: Option<Span>,
}

/// A name in a section of a configuration.
#[derive(Clone, Copy, Debug)]
struct Named {
    section: &'static str,
    name: Symbol,
    span: Span,
}

#[cfg(feature = "interpret")]
impl Configuration {
    /// What it gives, as values.
    pub fn values(&self) -> impl Iterator<Item = (String, Value)> + '_ {
        self.given.iter().map(|(name, literal)| (name.to_string(), value(literal)))
    }

    /// The section `CONSTANTS`, as TLC reads it.
    #[must_use]
    pub fn constants(&self) -> String {
        let given = self.values().map(|(name, value)| format!("  {name} = {value}\n"));
        let replaced = self.replaced.iter().map(|Override { name, by, .. }| format!("  {name} <- {by}\n"));
        let mut lines: Vec<String> = given.chain(replaced).collect();
        lines.sort();
        if lines.is_empty() {
            String::new()
        } else {
            format!("CONSTANTS\n{}", lines.concat())
        }
    }
}

#[cfg(feature = "interpret")]
fn value(literal: &Literal) -> Value {
    match literal {
        Literal::Bool(b) => Value::Bool(*b),
        Literal::Int(n) => Value::Int(*n),
        Literal::Str(text) => Value::Str((&**text).into()),
        Literal::Model(name) => Value::Model((&**name).into()),
        Literal::Set(items) => Value::Set(items.iter().map(value).collect()),
    }
}

/// The keywords that start a section.
const SECTIONS: &[&str] = &[
    "CONSTANT",
    "CONSTANTS",
    "SPECIFICATION",
    "INIT",
    "NEXT",
    "INVARIANT",
    "INVARIANTS",
    "PROPERTY",
    "PROPERTIES",
    "SYMMETRY",
    "VIEW",
    "CONSTRAINT",
    "CONSTRAINTS",
    "ACTION_CONSTRAINT",
    "ACTION_CONSTRAINTS",
    "CHECK_DEADLOCK",
    "POSTCONDITION",
    "ALIAS",
    "TYPE",
    "TYPE_CONSTRAINT",
    "_PERIODIC",
    "_RL_REWARD",
];

impl Configuration {
    /// Whether it says `name = value`.
    pub(crate) fn gives(&self, name: Symbol) -> bool {
        self.given.contains_key(&name)
    }

    /// Refuses values for what the translation defines: TLC would put them in its place, and the interpreter has no translation.
    pub(crate) fn refuse_translated(&self, names: &Names, out: &mut Diagnostics) {
        const DEFINED: [&str; 7] = ["Init", "Next", "Spec", "vars", "ProcSet", "Terminating", "Termination"];
        let is_defined =
            |name: &Symbol| DEFINED.contains(&&**name) || names.all_labels().any(|(_, label)| label == name);
        for (name, span) in self.places.iter().filter(|(name, _)| is_defined(name)) {
            out.push(
                Diagnostic::error("configuration", *span, format!("`{name}` is defined by the translation"))
                    .help("check it with `mpcal-build tlc`, which can give it a value"),
            );
        }
    }

    /// What it asks of a model: the operators, and where it names them. What only TLC can answer is an error, and so is
    /// what could not be read: it may ask for more.
    pub(crate) fn questions(&self, out: &mut Diagnostics) -> Vec<(Role, Symbol, Span)> {
        let mut questions = Vec::new();
        if let Some(cut) = self.cut {
            out.push(
                Diagnostic::error("configuration", cut, "from here on the configuration cannot be read")
                    .help("check it with `mpcal-build tlc`"),
            );
        }
        if let Some(span) = self.other_default {
            out.push(
                Diagnostic::error("configuration", span, "`defaultInitValue` is supported only as a model value")
                    .help("write `defaultInitValue = defaultInitValue`, and give the variables initial values"),
            );
        }
        for Named { section, name, span } in &self.named {
            let role = match *section {
                "INVARIANT" | "INVARIANTS" => Role::Invariant,
                "PROPERTY" | "PROPERTIES" => Role::Property,
                "CONSTRAINT" | "CONSTRAINTS" => Role::Constraint,
                "ACTION_CONSTRAINT" | "ACTION_CONSTRAINTS" => Role::ActionConstraint,
                "VIEW" => Role::View,
                "SYMMETRY" => Role::Symmetry,
                "ALIAS" => Role::Alias,
                "SPECIFICATION" => Role::Specification,
                "INIT" => Role::Init,
                "NEXT" => Role::Next,
                "CHECK_DEADLOCK" | "_PERIODIC" | "_RL_REWARD" => continue,
                section => {
                    out.push(
                        Diagnostic::error("configuration", *span, format!("`{section}` is not supported"))
                            .help("name a `SPECIFICATION`, or check it with `mpcal-build tlc`"),
                    );
                    continue;
                }
            };
            questions.push((role, *name, *span));
        }
        // What is wrong in an alias is forgiven, so it must not be the first to use a definition.
        questions.sort_by_key(|(role, ..)| *role == Role::Alias);
        questions
    }
}

/// The text of a configuration without `CHECK_DEADLOCK`, and what that says, if it is there.
#[must_use]
pub fn without_deadlock(text: &str) -> Option<(String, bool)> {
    let source = Source::new("", text);
    let tokens = lex(&source, 0, Until::TextEnd, &mut Diagnostics::default()).tokens;
    let words = || tokens.iter().map(|token| source.slice(token.span));
    let at = words().position(|word| word == "CHECK_DEADLOCK")?;
    let says = words().nth(at + 1)?.to_lowercase().parse().ok()?;
    let [start, end] = [tokens[at].span.start, tokens[at + 1].span.end].map(|place| place as usize);
    Some((format!("{}{}", &text[..start], &text[end..]), says))
}

/// Reads a configuration.
pub fn parse(source: &Source, out: &mut Diagnostics) -> Configuration {
    // What TLC does not take is for TLC to report.
    let tokens = lex(source, 0, Until::TextEnd, &mut Diagnostics::default()).tokens;
    let mut parser = Parser { source, tokens: &tokens, at: 0 };
    let mut found = Configuration::default();
    let mut section = "";
    while let Some(token) = parser.next() {
        let word = source.slice(token.span);
        let in_constants = matches!(section, "CONSTANT" | "CONSTANTS");
        if let Some(known) = SECTIONS.iter().find(|known| **known == word) {
            section = known;
        } else if section == "CHECK_DEADLOCK" {
            match word {
                "TRUE" | "FALSE" => found.check_deadlock = Some(word == "TRUE"),
                _ => found.cut = found.cut.or(Some(token.span)),
            }
        } else if section.is_empty() {
            found.cut = found.cut.or(Some(token.span));
        } else if !in_constants && token.kind == TokenKind::Word {
            found.named.push(Named { section, name: word.into(), span: token.span });
        } else if !in_constants && word != "," {
            found.cut = found.cut.or(Some(token.span));
        } else if in_constants && token.kind == TokenKind::Word {
            match parser.symbol() {
                Some("=") => match parser.value(0) {
                    Some(value) => {
                        if word == "defaultInitValue" && !matches!(&value, Literal::Model(name) if **name == *word) {
                            found.other_default = Some(token.span);
                        }
                        found.given.insert(word.into(), value);
                        found.places.push((word.into(), token.span));
                    }
                    None => {
                        out.push(unreadable(token.span, word));
                        found.cut = Some(token.span);
                        return found;
                    }
                },
                // `Op <- [Module]Op` is about another module.
                Some("<-") if parser.peek() == Some("[") => {
                    found.cut = found.cut.or(Some(token.span));
                    parser.at += 4;
                }
                Some("<-") => {
                    let to = parser.next().map_or("", |t| source.slice(t.span));
                    found.replaced.push(Override { name: word.into(), by: to.into(), span: token.span });
                }
                _ => {
                    out.push(no_value(token.span, word));
                    found.cut = Some(token.span);
                    return found;
                }
            }
        }
    }
    found
}

/// A name is followed by no value: it may be that of a section.
fn no_value(span: Span, name: &str) -> Diagnostic {
    match nearest(name, SECTIONS.iter().copied()) {
        Some(section) => Diagnostic::warning("configuration", span, format!("there is no section `{name}`"))
            .because("the rest of the file is ignored")
            .help(format!("did you mean `{section}`?"))
            .fix(span, section),
        None => unreadable(span, name),
    }
}

fn unreadable(span: Span, name: &str) -> Diagnostic {
    Diagnostic::warning("configuration", span, format!("cannot read the value of `{name}`"))
        .because("expected a number, a string, `TRUE`, `FALSE`, a name, or a set of these after `=`")
        .help("the rest of the file is ignored; TLC has more to say about it")
}

struct Parser<'s> {
    source: &'s Source,
    tokens: &'s [Token],
    at: usize,
}

impl<'s> Parser<'s> {
    fn next(&mut self) -> Option<Token> {
        self.at += 1;
        self.tokens.get(self.at - 1).copied()
    }

    fn peek(&self) -> Option<&'static str> {
        match self.tokens.get(self.at)?.kind {
            TokenKind::Symbol(s) => Some(s),
            _ => None,
        }
    }

    fn symbol(&mut self) -> Option<&'static str> {
        match self.next()?.kind {
            TokenKind::Symbol(s) => Some(s),
            _ => None,
        }
    }

    fn value(&mut self, depth: usize) -> Option<Literal> {
        let token = self.next()?;
        let text = self.source.slice(token.span);
        match token.kind {
            TokenKind::Number => text.parse().ok().map(Literal::Int),
            TokenKind::String => Some(Literal::Str(text.trim_matches('"').into())),
            TokenKind::Word => Some(match text {
                "TRUE" => Literal::Bool(true),
                "FALSE" => Literal::Bool(false),
                name => Literal::Model(name.into()),
            }),
            TokenKind::Symbol("-") => match self.value(depth)? {
                Literal::Int(n) => Some(Literal::Int(-n)),
                _ => None,
            },
            TokenKind::Symbol("{") if depth < 16 => {
                let mut items = Vec::new();
                if self.peek() == Some("}") {
                    self.at += 1;
                    return Some(Literal::Set(items));
                }
                loop {
                    items.push(self.value(depth + 1)?);
                    match self.symbol()? {
                        "," => {}
                        "}" => return Some(Literal::Set(items)),
                        _ => return None,
                    }
                }
            }
            _ => None,
        }
    }
}

/// Gives its constants to a model, and operators the values that TLC replaces them by.
pub fn configure(model: &mut Model, configuration: &Configuration) {
    for constant in model.constants.iter_mut().filter(|c| c.arity == 0) {
        constant.given = configuration.given.get(&constant.name).cloned();
    }
    for at in 0..model.operators.len() {
        let Definition { name, parameters, body, .. } = &model.operators[at];
        if let (true, Some(value)) = (parameters.is_empty(), configuration.given.get(name)) {
            model.operators[at].body = literal(value, body.span, model);
        }
    }
}

fn literal(value: &Literal, span: Span, model: &mut Model) -> Expr {
    let kind = match value {
        Literal::Bool(b) => ExprKind::Bool(*b),
        Literal::Int(n) => ExprKind::Int(*n),
        Literal::Str(text) => ExprKind::Str(*text),
        Literal::Model(name) => ExprKind::ModelValue(*name),
        Literal::Set(items) => ExprKind::Set(items.iter().map(|item| literal(item, span, model)).collect()),
    };
    model.expr(kind, span)
}

#[cfg(test)]
mod tests {
    use super::without_deadlock;

    #[test]
    fn what_is_said_of_deadlocks_is_taken_out() {
        let (rest, checks) = without_deadlock("INIT I\nCHECK_DEADLOCK  FALSE\nNEXT N\n").expect("it is there");
        assert_eq!((&*rest, checks), ("INIT I\n\nNEXT N\n", false));
        assert_eq!(without_deadlock("CHECK_DEADLOCK TRUE"), Some((String::new(), true)));
        assert_eq!(without_deadlock("INIT I"), None);
        assert_eq!(without_deadlock("CHECK_DEADLOCK MAYBE"), None);
        assert_eq!(without_deadlock("\\* CHECK_DEADLOCK FALSE"), None);
        assert_eq!(without_deadlock("CHECK_DEADLOCK FALSE\\* servers wait"), Some(("\\* servers wait".into(), false)));
    }
}
