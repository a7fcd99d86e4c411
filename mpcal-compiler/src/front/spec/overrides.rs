//! The `CONSTANTS` of a configuration, matched with the constants and definitions that they replace.
//!
//! The reach of an entry is as in TLC. An entry `Op <- Other` replaces the root module's `Op`. If the root module has
//! `Op` from an instance with substitutions, the uses of `Op` inside the instantiated module stay as they are. An entry
//! `Op <- [M]Other` replaces the body of `M`'s definition, and so reaches every instance of `M`.

use std::collections::HashMap;

use mpcal_eval::spec::{Builtin, Definition, Parameter, Term, TermKind};
use mpcal_values::Value;

use super::level::Level;
use super::program::{term, EntityId, EntityKind, Module, ModuleId, Program};
use super::reference::{built_in, canonical, Target};
use crate::base::diagnostic::{count_of, Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::configuration::{value, Configuration, ConfiguredValue, Override};
use crate::ir::resolved::Literal;

/// The replacement of each entity that the configuration overrides.
#[derive(Default)]
pub(super) struct Overrides {
    /// The replacements for uses that name the entity itself.
    direct: HashMap<EntityId, EntityId>,
    /// The replacements that also apply to each import of the entity.
    bodies: HashMap<EntityId, EntityId>,
}

impl Overrides {
    /// Returns the entity that a use of `entity` means instead, or `None` if it is not overridden.
    pub(super) fn replacement(&self, program: &Program, entity: EntityId) -> Option<EntityId> {
        let mut path = std::iter::successors(Some(entity), |outer| {
            program.imported(*outer).map(|(_, inner)| inner)
        });
        self.direct
            .get(&entity)
            .or_else(|| path.find_map(|step| self.bodies.get(&step)))
            .copied()
    }
}

/// Matches the entries of `CONSTANTS` with the entities of `program`, and adds a definition for each configured value.
pub(super) fn find(
    program: &mut Program,
    root: ModuleId,
    configuration: &Configuration,
    out: &mut Diagnostics,
) -> Overrides {
    program.modules.push(Module::default());
    let mut matcher = Matcher {
        values: program.modules.len() - 1,
        program,
        root,
        configuration,
        out,
    };
    let mut overrides = Overrides::default();
    for entry in &configuration.overrides {
        let Some(replaced) = matcher.replaced(entry) else {
            continue;
        };
        let Some(replacement) = matcher.replacement(entry, replaced) else {
            continue;
        };
        match entry.module {
            Some(_) => overrides
                .bodies
                .insert(matcher.program.source(replaced), replacement),
            None => overrides.direct.insert(replaced, replacement),
        };
    }
    for entity in program.modules[root]
        .declarations
        .iter()
        .map(|declaration| program.entity(*declaration))
    {
        let is_given =
            |entry: &Override| entry.module.is_none() && canonical(entry.name) == entity.name;
        if matches!(entity.kind, EntityKind::Constant)
            && !configuration.overrides.iter().any(is_given)
        {
            let name = entity.name;
            let help = match entity.parameters.len() {
                0 => format!("add `CONSTANT {name} = …` or `CONSTANT {name} <- Definition` to the configuration"),
                _ => format!("add `CONSTANT {name} <- Operator` to the configuration"),
            };
            out.push(
                error(
                    entity.span,
                    format!("the configuration gives the constant `{name}` no value"),
                )
                .help(help),
            );
        }
    }
    overrides
}

fn error(span: Span, message: String) -> Diagnostic {
    Diagnostic::error("configuration", span, message)
}

struct Matcher<'a> {
    program: &'a mut Program,
    root: ModuleId,
    /// The module without constants and variables that holds the definitions of the configured values.
    values: ModuleId,
    configuration: &'a Configuration,
    out: &'a mut Diagnostics,
}

impl Matcher<'_> {
    /// Returns the entity on the left-hand side of `entry`.
    fn replaced(&mut self, entry: &Override) -> Option<EntityId> {
        let named = |name| {
            self.program
                .modules
                .iter()
                .position(|module| module.name == name && module.parent.is_none())
        };
        let module = entry.module.map_or(Some(self.root), named);
        let found = module.and_then(|module| self.lookup(module, entry));
        let is_replaceable = |entity: &EntityId| match entry.module {
            Some(_) => !self.program.is_declaration(*entity),
            None => !self.program.is_variable(*entity),
        };
        let found = found
            .filter(is_replaceable)
            .filter(|entity| self.program.instantiated(*entity).is_none());
        if found.is_none() {
            let kind = if entry.module.is_some() {
                "definition"
            } else {
                "constant or definition"
            };
            let message = match module {
                Some(module) => {
                    format!(
                        "module `{}` has no {kind} `{}`",
                        self.program.modules[module].name, entry.name
                    )
                }
                None => format!(
                    "the specification uses no module `{}`",
                    entry.module.unwrap_or_default()
                ),
            };
            // TLC ignores a value for an unknown name.
            let diagnostic = match entry.by {
                ConfiguredValue::Operator(_) => error(entry.span, message),
                ConfiguredValue::Value(Literal::Model(same)) if same == entry.name => return None,
                ConfiguredValue::Value(_) | ConfiguredValue::Table(_) => {
                    Diagnostic::warning("configuration", entry.span, message)
                        .because("this entry has no effect")
                }
            };
            let known = module
                .iter()
                .flat_map(|module| self.program.modules[*module].names.keys());
            self.out
                .push(diagnostic.suggest(&entry.name, known.map(|name| &**name)));
        }
        found
    }

    /// Returns the meaning in `module` of the entry's name, which may be qualified by instances.
    fn lookup(&mut self, module: ModuleId, entry: &Override) -> Option<EntityId> {
        let limit = if entry.is_qualified() { usize::MAX } else { 1 };
        let mut parts = entry
            .name
            .splitn(limit, '!')
            .map(|part| canonical(Symbol::from(part)));
        let first = self.program.modules[module]
            .names
            .get(&parts.next()?)?
            .entity;
        parts.try_fold(first, |instance, name| self.program.member(instance, name))
    }

    /// Returns the entity that stands for the right-hand side of `entry`.
    fn replacement(&mut self, entry: &Override, replaced: EntityId) -> Option<EntityId> {
        let ConfiguredValue::Operator(name) = entry.by else {
            return self.define_value(entry, replaced);
        };
        let entries = &self.configuration.overrides;
        let is_chained = |next: &&Override| {
            next.name == name
                && next.module == entry.module
                && matches!(next.by, ConfiguredValue::Operator(_))
        };
        if let Some(next) = entries.iter().find(is_chained) {
            self.out.push(
                error(
                    entry.span,
                    format!("cannot replace `{}` by `{name}`", entry.name),
                )
                .because("TLC refuses a replacement that is itself replaced")
                .and(next.span, "it is replaced here")
                .help("name the final replacement in both entries"),
            );
            return None;
        }
        let mut name = canonical(name);
        match entries
            .iter()
            .find(|next| next.name == name && next.module.is_none())
        {
            Some(Override {
                by: ConfiguredValue::Operator(last),
                ..
            }) => name = canonical(*last),
            Some(valued) if self.program.modules[self.root].names.contains_key(&name) => {
                return self.define_value(valued, replaced)
            }
            Some(_) | None => {}
        }
        let literal = match built_in(&name) {
            Some(Target::Boolean(value)) => TermKind::Literal(Value::Bool(value)),
            Some(Target::Builtin(builtin, 0)) => TermKind::Builtin(builtin, Vec::new()),
            Some(_) | None => return self.operator(entry, replaced, name),
        };
        Some(self.define(replaced, entry.span, |_| literal))
    }

    /// Returns the root module's operator `name`, if it can replace the entity `replaced`.
    fn operator(&mut self, entry: &Override, replaced: EntityId, name: Symbol) -> Option<EntityId> {
        let program = &*self.program;
        let names = &self.program.modules[self.root].names;
        let is_operator = |entity: &EntityId| {
            !program.is_variable(*entity) && program.instantiated(*entity).is_none()
        };
        let Some(found) = names
            .get(&name)
            .map(|member| member.entity)
            .filter(is_operator)
        else {
            let error = error(
                entry.span,
                format!(
                    "cannot replace `{}` by `{name}`, which is not defined",
                    entry.name
                ),
            );
            let nearest = crate::base::diagnostic::nearest(&name, names.keys().map(|name| &**name));
            self.out.push(match nearest {
                Some(nearest) => error.help(format!("did you mean `{nearest}`?")),
                None => error.help(format!(
                    "define `{name}` in module `{}`",
                    program.modules[self.root].name
                )),
            });
            return None;
        };
        let old = program.entity(replaced);
        let new = program.entity(found);
        let reason = if old.parameters.len() != new.parameters.len() {
            format!(
                "it takes {}, not {}",
                count_of(new.parameters.len(), "argument"),
                old.parameters.len()
            )
        } else if old.parameters != new.parameters {
            "its operator parameters differ".to_owned()
        } else if matches!(old.kind, EntityKind::Constant)
            && old.parameters.is_empty()
            && new.signature.level > Level::Constant
        {
            format!("it is {}, not a constant", new.signature.level)
        } else {
            return Some(found);
        };
        self.out.push(
            error(
                entry.span,
                format!("cannot replace `{}` by `{name}`", entry.name),
            )
            .and(new.span, reason),
        );
        None
    }

    /// Adds the definition for an entry `name = value`, or for the entries `name(arguments) = value`.
    fn define_value(&mut self, entry: &Override, replaced: EntityId) -> Option<EntityId> {
        let span = entry.span;
        let rows = match &entry.by {
            ConfiguredValue::Value(literal) => {
                return Some(self.define(replaced, span, |_| TermKind::Literal(value(literal))))
            }
            ConfiguredValue::Table(rows) => rows,
            ConfiguredValue::Operator(_) => return None,
        };
        let expected = &self.program.entity(replaced).parameters;
        let given = rows.first()?.0.len();
        if *expected != vec![0; given] {
            let message = format!(
                "`{}` takes {}, but is given {given}",
                entry.name,
                count_of(expected.len(), "argument")
            );
            self.out.push(error(span, message));
            return None;
        }
        let literal = |literal| term(TermKind::Literal(value(literal)), span);
        let builtin =
            |builtin, operands: Vec<Term>| term(TermKind::Builtin(builtin, operands), span);
        let missing = format!(
            "the configuration gives `{}` no value for these arguments",
            entry.name
        );
        Some(self.define(replaced, span, |parameters| {
            let equal = |(parameter, key): (&Parameter, _)| {
                builtin(
                    Builtin::Equal,
                    vec![
                        term(TermKind::Local(parameter.id, Vec::new()), span),
                        literal(key),
                    ],
                )
            };
            let arms = rows.iter().map(|(keys, result)| {
                (
                    builtin(
                        Builtin::And,
                        parameters.iter().zip(keys).map(equal).collect(),
                    ),
                    literal(result),
                )
            });
            TermKind::Case(
                arms.collect(),
                Some(Box::new(term(TermKind::Unsupported(missing.into()), span))),
            )
        }))
    }

    /// Adds a definition with the name and the parameters of `replaced`.
    fn define(
        &mut self,
        replaced: EntityId,
        span: Span,
        body: impl FnOnce(&[Parameter]) -> TermKind,
    ) -> EntityId {
        let name = self.program.entity(replaced).name;
        let arities = self.program.entity(replaced).parameters.clone();
        let parameters: Vec<_> = arities
            .iter()
            .map(|arity| self.program.parameter(*arity))
            .collect();
        let definition = Definition {
            name: (*name).into(),
            body: term(body(&parameters), span),
            parameters,
        };
        self.program.add(
            name,
            span,
            self.values,
            arities,
            EntityKind::Defined(definition),
        )
    }
}
