//! A recursive-descent parser for the notation of Apalache's type system 1.2.
//!
//! It parses the signatures of built-in operators and the model's `@type` annotations into solver terms.

use std::collections::{BTreeMap, HashMap};

use super::solve::{Solver, Term, TypeId};
use crate::base::symbol::Symbol;
use crate::ir::resolved::Aliases;

/// The maximum nesting depth of a type, including expanded aliases.
const MAX_DEPTH: usize = 32;

/// Instantiates a signature such as `(Seq(a), a) => Seq(a)` with fresh type variables.
///
/// Returns the parameter types and the result type. A signature without `=>` has only a result.
pub(super) fn instantiate(signature: &str, solver: &mut Solver) -> (Vec<TypeId>, TypeId) {
    let t = parse_type(signature, &Aliases::new(), solver)
        .unwrap_or_else(|_| solver.term(Term::Dynamic));
    match solver.get(t).clone() {
        Term::Operator(arguments, result) => (arguments, result),
        _ => (Vec::new(), t),
    }
}

/// Parses a type such as `Seq(a)` from `text`, and adds the type to `solver`. A single letter such as `a` is a type
/// variable, for which a fresh inference variable is created.
pub(super) fn parse_type(
    text: &str,
    aliases: &Aliases,
    solver: &mut Solver,
) -> Result<TypeId, String> {
    let mut parser = TypeSchemeParser {
        rest: text,
        names: HashMap::new(),
        aliases,
        solver,
        depth: 0,
    };
    let t = parser.parse()?;
    match parser.rest.trim() {
        "" => Ok(t),
        rest => Err(format!("unexpected `{rest}` after the type")),
    }
}

/// Checks that `text` is a well-formed type, and returns a description of the problem if it is not.
pub(crate) fn check_annotation(text: &str, aliases: &Aliases) -> Result<(), String> {
    parse_type(text, aliases, &mut Solver::default()).map(|_| ())
}

struct TypeSchemeParser<'s> {
    rest: &'s str,
    names: HashMap<&'s str, TypeId>,
    aliases: &'s Aliases,
    solver: &'s mut Solver,
    depth: usize,
}

impl<'s> TypeSchemeParser<'s> {
    fn eat(&mut self, text: &str) -> bool {
        self.rest = self.rest.trim_start();
        match self.rest.strip_prefix(text) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    fn expect(&mut self, text: &str) -> Result<(), String> {
        if self.eat(text) {
            return Ok(());
        }
        let found: String = self.rest.chars().take(12).collect();
        Err(format!("expected `{text}` before `{found}`"))
    }

    fn word(&mut self) -> &'s str {
        self.rest = self.rest.trim_start();
        let end = self
            .rest
            .find(|c: char| !c.is_ascii_alphanumeric() && c != '_')
            .unwrap_or(self.rest.len());
        let (word, rest) = self.rest.split_at(end);
        self.rest = rest;
        word
    }

    fn parse(&mut self) -> Result<TypeId, String> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(format!(
                "the type is nested more than {MAX_DEPTH} levels deep"
            ));
        }
        let from = self.atom()?;
        let t = if self.eat("->") {
            let to = self.parse()?;
            self.solver.term(Term::Function(from, to))
        } else if self.eat("=>") {
            let result = self.parse()?;
            self.solver.term(Term::Operator(vec![from], result))
        } else if self.eat("|") {
            return Err("variant types are not supported: write a record type".to_owned());
        } else {
            from
        };
        self.depth -= 1;
        Ok(t)
    }

    fn list(&mut self, end: &str) -> Result<Vec<TypeId>, String> {
        let mut items = Vec::new();
        while !self.eat(end) {
            items.push(self.parse()?);
            if !self.eat(",") {
                self.expect(end)?;
                break;
            }
        }
        Ok(items)
    }

    /// Parses the fields of a record type, up to and including the closing bracket `end`.
    fn record(&mut self, end: &str) -> Result<TypeId, String> {
        let mut fields = BTreeMap::new();
        while !self.eat(end) {
            let name: Symbol = self.word().into();
            if self.eat(":") {
                fields.insert(name, self.parse()?);
            }
            if !self.eat(",") {
                self.expect(end)?;
                break;
            }
        }
        let record = self.solver.record(fields, true);
        self.solver.mark_foreign(record);
        Ok(record)
    }

    /// Parses one type in parentheses, such as the argument of `Set`.
    fn parenthesized(&mut self) -> Result<TypeId, String> {
        self.expect("(")?;
        let t = self.parse()?;
        self.expect(")")?;
        Ok(t)
    }

    fn atom(&mut self) -> Result<TypeId, String> {
        if self.eat("(") {
            let items = self.list(")")?;
            if self.eat("=>") {
                let result = self.parse()?;
                return Ok(self.solver.term(Term::Operator(items, result)));
            }
            return match items[..] {
                [one] => Ok(one),
                _ => Err("expected `=>` after a list of parameter types".to_owned()),
            };
        }
        if self.eat("<<") {
            let items = self.list(">>")?;
            return Ok(self.solver.term(Term::Tuple(items)));
        }
        if self.eat("{") {
            return self.record("}");
        }
        if self.eat("[") {
            return self.record("]");
        }
        if self.eat("$") {
            let name = self.word();
            let text = self
                .aliases
                .get(name)
                .ok_or_else(|| format!("there is no alias `{name}`"))?;
            let mut inner = TypeSchemeParser {
                rest: text,
                names: HashMap::new(),
                aliases: self.aliases,
                solver: self.solver,
                depth: self.depth,
            };
            let t = inner.parse()?;
            self.solver.name_record(t, name);
            return Ok(t);
        }
        match self.word() {
            "Bool" => Ok(self.solver.term(Term::Bool)),
            "Int" => Ok(self.solver.term(Term::Int)),
            "Str" => Ok(self.solver.string()),
            "Set" => {
                let element = self.parenthesized()?;
                Ok(self.solver.term(Term::Set(element)))
            }
            "Seq" => {
                let element = self.parenthesized()?;
                Ok(self.solver.term(Term::Seq(element)))
            }
            "" => Err("expected a type".to_owned()),
            name if let Some(set) = self.solver.opaque.get(name).copied() => {
                Ok(self.solver.term(Term::Opaque(set)))
            }
            // An upper-case name is an uninterpreted type, whose values are model values.
            name if name.len() > 1 && name.chars().all(|c| !c.is_lowercase()) => {
                Ok(self.solver.atom())
            }
            name if name.chars().next().is_some_and(char::is_uppercase) => {
                Err(format!("there is no type `{name}`"))
            }
            // Type variables are single letters, so a longer name is probably a misspelled type.
            name if name.len() > 1 => {
                let near = ["Int", "Bool", "Str", "Set", "Seq"]
                    .into_iter()
                    .find(|t| name.to_lowercase().starts_with(&t.to_lowercase()));
                let hint = near
                    .map(|t| format!(", perhaps `{t}` is meant"))
                    .unwrap_or_default();
                Err(format!("there is no type `{name}`{hint}"))
            }
            name => match self.names.get(name) {
                Some(known) => Ok(*known),
                None => {
                    let fresh = self.solver.fresh();
                    self.names.insert(name, fresh);
                    Ok(fresh)
                }
            },
        }
    }
}
