//! Lemmas as TLA+ definitions, whose names do not clash with those of the model.
//!
//! A lemma imports the standard modules that it needs, because the root module may only instantiate their users.

use std::collections::BTreeSet;

use mpcal_compiler::Sources;
use mpcal_eval::spec::{Builtin, Spec};
use mpcal_values::Value;

use super::expression::{Expression, Local, Operator};

/// The length above which a lemma is broken into lines.
const LINE_WIDTH: usize = 100;

/// A stand-in for a space at which a line may be broken.
const BREAK: char = '\n';

/// The precedence of an expression that never needs parentheses.
const TIGHTEST: u8 = 9;

/// A standard module, with one of its operators that shows whether it is in scope.
type Module = (&'static str, &'static str);

const NATURALS: Module = ("Naturals", "Nat");
const INTEGERS: Module = ("Integers", "Int");
const SEQUENCES: Module = ("Sequences", "Len");
const FINITE_SETS: Module = ("FiniteSets", "Cardinality");
const TLC: Module = ("TLC", "@@");

/// Returns the standard module that defines a printable operator, or `None` if it is built into TLA+.
fn module_of(builtin: Builtin) -> Option<Module> {
    use Builtin as B;

    match builtin {
        B::Less | B::LessOrEqual | B::Greater | B::GreaterOrEqual | B::Interval => Some(NATURALS),
        B::Add | B::Subtract | B::Multiply | B::Divide | B::Modulo => Some(NATURALS),
        B::Length => Some(SEQUENCES),
        B::Cardinality => Some(FINITE_SETS),
        _ => None,
    }
}

/// Returns the symbol and the precedence of an infix operator.
fn infix(builtin: Builtin) -> Option<(&'static str, u8)> {
    use Builtin as B;

    Some(match builtin {
        B::Implies => ("=>", 1),
        B::And => ("/\\", 2),
        B::Or => ("\\/", 2),
        B::Equal => ("=", 4),
        B::NotEqual => ("#", 4),
        B::In => ("\\in", 4),
        B::NotIn => ("\\notin", 4),
        B::SubsetOrEqual => ("\\subseteq", 4),
        B::Less => ("<", 4),
        B::LessOrEqual => ("<=", 4),
        B::Greater => (">", 4),
        B::GreaterOrEqual => (">=", 4),
        B::Union => ("\\cup", 5),
        B::Intersection => ("\\cap", 5),
        B::Difference => ("\\", 5),
        B::Interval => ("..", 5),
        B::Add => ("+", 5),
        B::Subtract => ("-", 5),
        B::Multiply => ("*", 5),
        B::Divide => ("\\div", 5),
        B::Modulo => ("%", 5),
        _ => return None,
    })
}

/// Returns the text before and after the operands of an operator, its precedence, and the least one of an operand.
fn delimiters(builtin: Builtin) -> Option<(&'static str, &'static str, u8, u8)> {
    Some(match builtin {
        Builtin::Not => ("~", "", 3, TIGHTEST),
        Builtin::Domain => ("DOMAIN ", "", 5, TIGHTEST),
        Builtin::Set => ("{", "}", TIGHTEST, 1),
        Builtin::Tuple => ("<<", ">>", TIGHTEST, 1),
        Builtin::Length => ("Len(", ")", TIGHTEST, 1),
        Builtin::Cardinality => ("Cardinality(", ")", TIGHTEST, 1),
        _ => return None,
    })
}

/// Returns `true` if lemmas may use `builtin`.
pub(super) fn is_printable(builtin: Builtin) -> bool {
    builtin == Builtin::Apply || infix(builtin).is_some() || delimiters(builtin).is_some()
}

fn is_word_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

pub(super) fn is_identifier(text: &str) -> bool {
    text.starts_with(char::is_alphabetic) && text.chars().all(is_word_character)
}

/// Returns the name that is defined by a `==` after `text`.
fn defined_name(text: &str) -> Option<&str> {
    let mut depth = 0;
    let head = text.trim_end_matches(|character: char| {
        let is_opening = matches!(character, '(' | '[');
        depth += i32::from(matches!(character, ')' | ']')) - i32::from(is_opening);
        depth > 0 || is_opening || character.is_whitespace()
    });
    head.rsplit(|character| !is_word_character(character))
        .next()
}

/// The names in scope at the end of a module, and inside the lemma that is being printed.
pub(super) struct Printer<'s> {
    spec: &'s Spec,
    taken: BTreeSet<String>,
    scope: BTreeSet<String>,
    /// The `INSTANCE` statements that must precede the lemma.
    imports: String,
    locals: Vec<(Local, String)>,
}

impl<'s> Printer<'s> {
    pub(super) fn new(spec: &'s Spec, sources: &Sources, scope: &BTreeSet<String>) -> Self {
        let definitions = spec.definitions.iter().map(|definition| &definition.name);
        let used = definitions.chain(&spec.variables).map(|name| &**name);

        // The specification lacks the definitions that the configuration does not use.
        let heads = sources.files().flat_map(|file| file.text.split("=="));
        let taken = used
            .chain(heads.filter_map(defined_name))
            .map(str::to_owned)
            .collect();
        Self {
            spec,
            taken,
            scope: scope.clone(),
            imports: String::new(),
            locals: Vec::new(),
        }
    }

    /// Returns a new name, and its definition as `lemma`.
    pub(super) fn define(&mut self, lemma: &Expression) -> (String, String) {
        let name = self.unused((1..).map(|number| format!("Lemma{number}")));
        self.taken.insert(name.clone());

        let body = self.operand(lemma, 0);
        let mut text = format!("{name} ==");
        let is_long = text.len() + body.len() >= LINE_WIDTH;

        // In a long lemma, each conclusion starts a line.
        let mut line_start = 0;
        for piece in body.split(BREAK) {
            let starts_part = is_long && (line_start == 0 || text.ends_with("=>"));
            if starts_part || text.len() - line_start + piece.len() >= LINE_WIDTH {
                line_start = text.len() + 1;
                text += "\n   ";
            }
            text += " ";
            text += piece;
        }
        (name, std::mem::take(&mut self.imports) + &text)
    }

    fn import(&mut self, (name, operator): Module) {
        if self.scope.insert(operator.to_owned()) {
            self.imports += &format!("LOCAL INSTANCE {name}\n");
        }
    }

    fn literal(&mut self, value: &Value) -> String {
        // Only numbers and functions have operators in their text, and a superfluous import is harmless.
        let text = value.to_string();
        let mut after_minus = text.split('-').skip(1);
        if after_minus.any(|rest| rest.starts_with(|next: char| next.is_ascii_digit())) {
            self.import(INTEGERS);
        }
        if text.contains(" :> ") {
            self.import(TLC);
        }
        text
    }

    fn unused(&self, mut names: impl Iterator<Item = String>) -> String {
        names
            .find(|name| {
                !self.taken.contains(name) && self.locals.iter().all(|(_, used)| used != name)
            })
            .expect("there are infinitely many names")
    }

    /// Prints `expression`, in parentheses if its precedence is below `least`.
    fn operand(&mut self, expression: &Expression, least: u8) -> String {
        let (text, precedence) = match expression {
            Expression::Literal(value) => return self.literal(value),
            Expression::Constant(id) => {
                return self.spec.definitions[id.0 as usize].name.to_string();
            }
            Expression::Variable(index) => return self.spec.variables[*index].to_string(),
            Expression::Local(local) => {
                let binding = self.locals.iter().rfind(|(bound, _)| bound == local);
                return binding.expect("a lemma has no free locals").1.clone();
            }
            Expression::Operation(operator, operands) => match operator {
                Operator::Builtin(builtin) => self.operation(*builtin, operands),
                Operator::Exists(local) => (self.quantifier("\\E", *local, operands), 0),
                Operator::ForAll(local) => (self.quantifier("\\A", *local, operands), 0),
                Operator::Record(names) => {
                    let fields = names.iter().zip(self.operands(operands, 1));
                    let fields: Vec<_> = fields
                        .map(|(name, value)| format!("{name} |-> {value}"))
                        .collect();
                    return format!("[{}]", fields.join(", "));
                }
            },
        };
        if precedence < least {
            format!("({text})")
        } else {
            text
        }
    }

    fn operands(&mut self, operands: &[Expression], least: u8) -> Vec<String> {
        operands
            .iter()
            .map(|operand| self.operand(operand, least))
            .collect()
    }

    fn operation(&mut self, builtin: Builtin, operands: &[Expression]) -> (String, u8) {
        if let Some(module) = module_of(builtin) {
            self.import(module);
        }

        if let (
            Builtin::Implies,
            [
                premise,
                conclusion @ Expression::Operation(Operator::Exists(_) | Operator::ForAll(_), _),
            ],
        ) = (builtin, operands)
        {
            let premise = self.operand(premise, 2);
            return (
                format!("{premise} =>{BREAK}{}", self.operand(conclusion, 0)),
                0,
            );
        }
        if let Some((symbol, precedence)) = infix(builtin) {
            let space = if precedence <= 2 { BREAK } else { ' ' };
            let texts = self.operands(operands, precedence + 1);
            return (texts.join(&format!(" {symbol}{space}")), precedence);
        }
        if let Some((open, close, precedence, least)) = delimiters(builtin) {
            let list = self.operands(operands, least).join(", ");
            return (format!("{open}{list}{close}"), precedence);
        }

        let function = self.operand(&operands[0], TIGHTEST);
        if let Expression::Literal(Value::Str(field)) = &operands[1]
            && is_identifier(field)
        {
            return (format!("{function}.{}", &**field), TIGHTEST);
        }
        (
            format!("{function}[{}]", self.operand(&operands[1], 1)),
            TIGHTEST,
        )
    }

    fn quantifier(&mut self, symbol: &str, local: Local, operands: &[Expression]) -> String {
        let set = self.operand(&operands[0], 5);
        let initial = set.chars().next().filter(char::is_ascii_alphabetic);
        let stem = match initial {
            _ if matches!(operands[0], Expression::Local(_)) => 'm',
            Some(letter) if !set.starts_with("DOMAIN ") => letter.to_ascii_lowercase(),
            Some(_) | None => 'i',
        };
        let numbered = (2..).map(|number| format!("{stem}{number}"));
        let name = self.unused([stem.to_string()].into_iter().chain(numbered));

        self.locals.push((local, name.clone()));
        let body = self.operand(&operands[1], 0);
        self.locals.pop();

        // Adjacent quantifiers over the same set share it.
        if let (Some(rest), Expression::Operation(_, inner)) =
            (body.strip_prefix(symbol), &operands[1])
            && inner[0] == operands[0]
        {
            return format!("{symbol} {name},{rest}");
        }
        format!("{symbol} {name} \\in {set} :{BREAK}{body}")
    }
}
