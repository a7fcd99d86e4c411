//! Name resolution for mapping macros and `mapping` clauses.
//!
//! A macro that is standard or has parameters is a *template*. Its body is resolved again for each distinct `via`
//! clause, and the result, an *expansion*, is a mapping macro without parameters. Later passes use only expansions:
//!
//! ```text
//! mapping macro M(ref budget, Limit) { read { await budget < Limit; … } … }      via M(ref losses, 2 * N)
//!   ⇒  mapping macro M { read { with (Limit = 2 * N) { await losses < Limit; … } } … }
//! ```

use std::collections::HashMap;
use std::rc::Rc;

use super::observed::ProcessVariables;
use super::usage::Usage;
use super::{MappingSide, ModelBuilder, ScopeEntry, accepted, passed, stmt};
use crate::base::diagnostic::{Code, Diagnostic, count_of};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::standard::{self, Importable};
use crate::ir::resolved::{
    Expr, ExprKind, MappingMacro, MappingMacroId, Standard, Stmt, StmtKind, VariableId,
    VariableKind,
};
use crate::syntax::ast::{self, Block, Name};

/// The state that resolution keeps about mapping macros.
#[derive(Default)]
pub(super) struct Macros {
    /// The syntax tree of each declared or imported macro, by id.
    declarations: Vec<Rc<ast::MappingMacro>>,
    /// The expansions so far, by their template, number of `[_]` and arguments. Equal clauses share an expansion.
    expansions: HashMap<(MappingMacroId, usize, Vec<String>), MappingMacroId>,
    /// The standard macro whose body is being resolved, with the `via` clause that uses it. The module's own names are
    /// invisible in such a body.
    pub(super) in_standard: Option<(Standard, Span)>,
    pub(super) variables: ProcessVariables,
}

/// The meaning of a template's parameter in one expansion.
#[derive(Clone, Copy)]
enum Actual<'e> {
    /// The global variable that is passed to a `ref` parameter, or `None` in the template itself.
    Ref(Option<VariableId>),
    /// The expression that is passed to a value parameter, or `None` in the template itself.
    Value(Option<&'e ast::Expr>),
    /// The [outcomes](super::outcomes) of a call, which unlike a written argument read `$variable`.
    Outcomes(&'e ast::Expr),
}

impl ModelBuilder<'_, '_> {
    /// Resolves the block's mapping macros, of which the standard ones come last.
    pub(super) fn mapping_macros(&mut self, block: &Block) {
        for m in block.mapping_macros.iter().filter(|m| m.standard.is_none()) {
            self.check_parameters(m);
            let placeholder =
                |p: &ast::Parameter| p.by_ref.map_or(Actual::Value(None), |_| Actual::Ref(None));
            let (read, write) = self.bodies(
                m,
                &m.parameters.iter().map(placeholder).collect::<Vec<_>>(),
                None,
            );
            self.declare_macro(m.clone(), None, read, write);
        }

        // A standard macro is resolved only where it is used, because only then must the model extend its modules.
        for m in &block.mapping_macros {
            if let Some(name) = m.standard {
                self.model.imports.push(name);
                self.declare_macro(m.clone(), standard::find(&name), Vec::new(), Vec::new());
            }
        }
        self.model
            .imports
            .extend(block.imported_names().map(|name| name.text));
    }

    fn declare_macro(
        &mut self,
        m: ast::MappingMacro,
        standard: Option<Standard>,
        read: Vec<Stmt>,
        write: Vec<Stmt>,
    ) {
        self.model.mapping_macros.push(MappingMacro {
            name: m.name.text,
            seam: m.seam,
            standard,
            declaration: MappingMacroId(self.macros.declarations.len() as u32),
            is_template: standard.is_some() || !m.parameters.is_empty(),
            refs: Vec::new(),
            budget: None,
            span: m.name.span,
            read,
            write,
        });
        self.model.contracts.push(m.contract.clone());
        self.macros.declarations.push(Rc::new(m));
    }

    fn check_parameters(&mut self, m: &ast::MappingMacro) {
        for (at, p) in m.parameters.iter().enumerate() {
            if let Some(first) = m.parameters[..at]
                .iter()
                .find(|first| first.name.text == p.name.text)
            {
                self.duplicate(&p.name, first.name.span);
            }
            if let Some(initial) = &p.initial {
                self.out.push(
                    Diagnostic::error(
                        Code::Syntax,
                        initial.span,
                        "a parameter of a mapping macro has no default value",
                    )
                    .help("pass the value in each `via` clause"),
                );
            }
            if p.by_ref.is_some_and(|indices| indices > 0) {
                self.out.push(
                    Diagnostic::error(
                        Code::RefIndices,
                        p.name.span,
                        "a mapping macro takes only whole variables",
                    )
                    .help(format!(
                        "write `ref {0}`; the body may still use `{0}[i]`",
                        p.name.text
                    )),
                );
            }
        }
    }

    /// Resolves the `read` and `write` blocks of `m`, in which the parameters stand for `actuals`. For a standard
    /// macro, `standard` holds the `via` clause, which becomes the location of everything in the blocks.
    fn bodies(
        &mut self,
        m: &ast::MappingMacro,
        actuals: &[Actual<'_>],
        standard: Option<(Standard, Span)>,
    ) -> (Vec<Stmt>, Vec<Stmt>) {
        let sides = [(MappingSide::Read, &m.read), (MappingSide::Write, &m.write)];
        let [read, write] = sides.map(|(side, body)| {
            let first_bound = self.model.bounds.len();
            self.scope = vec![(Symbol::from("self"), ScopeEntry::SelfId)];
            let mut values = Vec::new();
            for (parameter, actual) in m.parameters.iter().zip(actuals) {
                match *actual {
                    Actual::Ref(global) => self
                        .scope
                        .push((parameter.name.text, ScopeEntry::Shared(global))),
                    Actual::Value(value) => values.push((self.bind(&parameter.name), value, None)),
                    Actual::Outcomes(value) => {
                        values.push((self.bind(&parameter.name), Some(value), Some(side)))
                    }
                }
            }
            (self.in_mapping, self.macros.in_standard) = (Some(side), standard);
            let mut body = self.stmts(body);
            (self.in_mapping, self.macros.in_standard) = (None, None);
            if let Some((_, via)) = standard {
                self.model.bounds[first_bound..]
                    .iter_mut()
                    .for_each(|bound| bound.span = via);
                stmt::relocate(&mut body, via);
            }
            for (bound, value, side) in values.into_iter().rev() {
                let Some(value) = value else { continue };
                self.in_mapping = side;
                let value = self.macro_argument(value);
                self.in_mapping = None;

                let mut is_used = false;
                let is_bound = |e: &Expr| matches!(e.kind, ExprKind::Bound(b) if b == bound);
                stmt::each_expr_inside(&body, &mut |e| is_used |= e.any(&mut |e| is_bound(e)));
                if is_used {
                    let span = value.span;
                    body = vec![Stmt {
                        label: None,
                        kind: StmtKind::With(bound, false, value, body),
                        span,
                    }];
                }
            }
            self.scope.clear();
            body
        });
        (read, write)
    }

    /// Resolves a value argument of a mapping macro, which may read `self`, `pc` and global and local variables.
    fn macro_argument(&mut self, argument: &ast::Expr) -> Expr {
        self.scope = vec![(Symbol::from("self"), ScopeEntry::SelfId)];
        self.scope.extend(
            self.globals
                .iter()
                .map(|(name, id)| (*name, ScopeEntry::Shared(Some(*id)))),
        );

        self.macros.variables.are_visible = true;
        let argument = self.expr(argument);
        self.macros.variables.are_visible = false;

        self.require_process_ids(&argument);
        argument
    }

    /// Reports that a standard macro needs a module that the model does not extend. `via` is the macro's clause.
    pub(super) fn report_module_of_standard(
        &mut self,
        (standard, via): (Standard, Span),
        module: &str,
    ) {
        let message = format!("`{}` needs the module {module}", standard.name());
        let error = Diagnostic::error(Code::UnknownOperator, via, message)
            .because("the translation of this macro uses its operators");
        self.out.push(self.should_extend(error, module));
    }

    /// Requires the module TLC if an access to `parameter` runs an `assert` of the standard macro `id`. Most of these
    /// assertions forbid a read or a write, and so appear in no translation.
    fn require_assert(&mut self, id: MappingMacroId, parameter: VariableId) {
        let m = &self.model.mapping_macros[id.index()];
        let Some(standard) = m.standard.filter(|_| !self.extends("TLC")) else {
            return;
        };
        let Some(archetype) = self
            .model
            .archetypes
            .iter()
            .find(|a| a.parameters.contains(&parameter))
        else {
            return;
        };
        let usage = Usage::of(&self.model, &archetype.body, parameter);
        let mut asserts = false;
        for (is_used, body) in [(usage.is_read, &m.read), (usage.is_assigned, &m.write)] {
            stmt::each_inside(body, &mut |s| {
                asserts |= is_used && matches!(s.kind, StmtKind::Assert(_))
            });
        }
        if asserts {
            self.report_module_of_standard((standard, m.span), "TLC");
        }
    }

    /// Returns the macro that a `mapping` clause applies to `mapped`, the argument of an instance.
    fn applied_macro(
        &mut self,
        mapping: &ast::Mapping,
        mapped: &ast::Argument,
    ) -> Option<MappingMacroId> {
        let via = &mapping.via;
        let Some(found) = self
            .macros
            .declarations
            .iter()
            .position(|m| m.name.text == via.text)
        else {
            self.out.push(self.unknown_mapping_macro(via));
            return None;
        };
        let m = self.macros.declarations[found].clone();
        let template = self.model.mapping_macros[found].clone();
        let outcomes;
        let mut actuals = self.actuals(&m, template.standard, mapping, mapped)?;
        if !template.is_template {
            return Some(template.declaration);
        }
        let text = |argument: &ast::Argument| match argument {
            ast::Argument::Ref(name, _) => name.text.to_string(),
            ast::Argument::Value(e) => self.source.file(e.span).aligned(e.span),
        };
        let key = (
            template.declaration,
            mapping.indices,
            mapping.arguments.iter().chain([mapped]).map(text).collect(),
        );
        if let Some(known) = self.macros.expansions.get(&key) {
            return Some(*known);
        }
        let clause = Span {
            start: via.span.start,
            end: mapping.span.end,
        };
        if let Some(standard) = template.standard.filter(|it| it.row().has_world) {
            // The actions in which calls land use the operators of this module.
            if !self.extends("TLC") {
                self.report_module_of_standard((standard, clause), "TLC");
            }
            outcomes = self.outcomes(mapping)?;
            actuals.pop();
            actuals.push(Actual::Outcomes(&outcomes));
        }
        let (mut read, write) = self.bodies(
            &m,
            &actuals,
            template.standard.map(|standard| (standard, clause)),
        );
        if let Some(set) = accepted::argument(template.standard, mapping) {
            let set = self.macro_argument(set);
            self.scope.clear();
            self.assert_accepted(&mut read, set);
        }

        let global = |actual: &Actual<'_>| {
            if let Actual::Ref(global) = actual {
                *global
            } else {
                None
            }
        };
        let is_budget =
            |p: &ast::Parameter| template.standard.is_some() && p.name.text == standard::BUDGET;
        let id = MappingMacroId(self.model.mapping_macros.len() as u32);
        self.model.mapping_macros.push(MappingMacro {
            is_template: false,
            refs: actuals.iter().filter_map(global).collect(),
            budget: m
                .parameters
                .iter()
                .position(is_budget)
                .and_then(|at| global(&actuals[at])),
            span: if template.standard.is_some() {
                clause
            } else {
                template.span
            },
            read,
            write,
            ..template
        });
        if !std::mem::take(&mut self.macros.variables.depends_on_process) {
            self.macros.expansions.insert(key, id);
        }
        Some(id)
    }

    fn unknown_mapping_macro(&self, via: &Name) -> Diagnostic {
        let message = format!("there is no mapping macro `{}`", via.text);
        let error = Diagnostic::error(Code::UnknownMappingMacro, via.span, message);
        if standard::find(&via.text).is_some() {
            return error
                .because("the standard library has it, but the block does not import it")
                .help(format!(
                    "write `import {};` at the start of the block",
                    via.text
                ));
        }
        let declared = self.macros.declarations.iter().map(|m| &*m.name.text);
        error
            .suggest(
                &via.text,
                Standard::ALL.iter().map(|standard| standard.name()),
            )
            .suggest(&via.text, declared)
    }

    /// Matches the arguments of a `via` clause with the parameters of `m`. Returns `None` if an error was reported.
    fn actuals<'e>(
        &mut self,
        m: &ast::MappingMacro,
        standard: Option<Standard>,
        mapping: &'e ast::Mapping,
        mapped: &ast::Argument,
    ) -> Option<Vec<Actual<'e>>> {
        let explain = |error: Diagnostic| match standard
            .and_then(|standard| Importable::find(standard.name()))
        {
            Some(item) => error.because(format!("it is declared as `{}`", item.header())),
            None => error.and(m.name.span, "defined here"),
        };
        let takes = m.parameters.len();
        let gets = mapping.arguments.len();
        if takes != gets && accepted::argument(standard, mapping).is_none() {
            let message = format!(
                "mapping macro `{}` expects {}, found {gets}",
                m.name.text,
                count_of(takes, "argument")
            );
            let error = explain(Diagnostic::error(Code::Arity, mapping.via.span, message));
            self.out.push(match m.parameters.iter().any(|p| p.name.text == standard::BUDGET && standard.is_some()) {
                true => error.help("a budget is a global variable: declare `faults = 1;`, and pass `ref faults`"),
                false => error,
            });
            return None;
        }
        let mut actuals = Vec::new();
        for (parameter, argument) in m.parameters.iter().zip(&mapping.arguments) {
            let mismatch = |span, needs: &str, help: String| {
                let message = format!(
                    "`{}` of `{}` expects {needs}",
                    parameter.name.text, m.name.text
                );
                explain(Diagnostic::error(Code::RefMismatch, span, message)).help(help)
            };
            let actual = match (parameter.by_ref, argument) {
                (None, ast::Argument::Value(e)) => Ok(Actual::Value(Some(e))),
                (None, ast::Argument::Ref(name, _)) => Err(mismatch(
                    name.span,
                    "a value",
                    format!("write `{}` without `ref`", name.text),
                )),
                (Some(_), ast::Argument::Value(e)) => {
                    let help = match passed(argument).filter(|name| self.globals.contains_key(name)) {
                        Some(name) => format!("write `ref {name}`"),
                        None => "declare a global variable with this initial value, and pass it with `ref`".to_owned(),
                    };
                    Err(mismatch(e.span, "a global variable", help))
                }
                (Some(_), ast::Argument::Ref(name, 1..)) => Err(mismatch(
                    name.span,
                    "a whole variable",
                    format!("write `ref {}` without `[_]`", name.text),
                )),
                (Some(_), ast::Argument::Ref(name, 0)) => {
                    match (self.globals.get(&name.text), mapped) {
                        (Some(_), ast::Argument::Ref(passed, _)) if passed.text == name.text => {
                            let help =
                                "pass another variable: the macro reaches this one as `$variable`"
                                    .to_owned();
                            Err(mismatch(
                                name.span,
                                "a variable other than the mapped one",
                                help,
                            ))
                        }
                        (Some(global), _) => Ok(Actual::Ref(Some(*global))),
                        (None, _) => {
                            let message = format!("there is no global variable `{}`", name.text);
                            Err(Diagnostic::error(Code::UnknownName, name.span, message)
                                .help(format!(
                                    "declare `{}` among the block's `variables`",
                                    name.text
                                ))
                                .suggest(&name.text, self.globals.keys().map(|known| &**known)))
                        }
                    }
                }
            };
            match actual {
                Ok(actual) => actuals.push(actual),
                Err(error) => self.out.push(error),
            }
        }
        (actuals.len() == takes).then_some(actuals)
    }

    /// Resolves a clause `mapping x via M` of an archetype instance. `mappings` has one entry per parameter of the
    /// archetype. The entry of the parameter that receives `x` is set to the mapping macro `M`.
    pub(super) fn mapping(
        &mut self,
        instance: &ast::Instance,
        mapping: &ast::Mapping,
        parameters: &[VariableId],
        mappings: &mut [Option<MappingMacroId>],
    ) {
        let position = match &mapping.target {
            ast::MappingTarget::Position(n) => (1..=parameters.len()).contains(n).then(|| n - 1),
            ast::MappingTarget::Name(name) => instance
                .arguments
                .iter()
                .rposition(|a| passed(a).is_some_and(|n| n == name.text)),
        };
        let Some(at) = position else {
            let names: Vec<_> = instance.arguments.iter().filter_map(passed).collect();
            let (text, span) = match &mapping.target {
                ast::MappingTarget::Name(name) => (name.text.to_string(), name.span),
                ast::MappingTarget::Position(n) => (format!("@{n}"), mapping.span),
            };
            self.out.push(
                Diagnostic::error(
                    Code::UnknownName,
                    span,
                    format!("the instance has no argument `{text}`"),
                )
                .suggest(&text, names.iter().map(|n| &**n)),
            );
            return;
        };
        let Some(found) = self.applied_macro(mapping, &instance.arguments[at]) else {
            return;
        };
        self.require_assert(found, parameters[at]);
        let parameter = self.model.variable(parameters[at]).clone();
        match parameter.kind {
            VariableKind::Ref(count) if count == mapping.indices => {}
            VariableKind::Ref(count) => {
                let message = format!(
                    "`{}` has {count} `[_]`, the mapping has {}",
                    parameter.name, mapping.indices
                );
                self.out.push(
                    Diagnostic::error(Code::RefIndices, mapping.span, message)
                        .and(parameter.span, "the parameter is declared here"),
                );
            }
            _ => self.out.push(
                Diagnostic::error(
                    Code::MappedValue,
                    mapping.span,
                    format!("`{}` is a value, not a `ref`", parameter.name),
                )
                .because("only a `ref` can be mapped")
                .and(parameter.span, "the parameter is declared here")
                .help(format!("declare it as `ref {}`", parameter.name)),
            ),
        }
        if mappings[at].replace(found).is_some() {
            self.out.push(
                Diagnostic::error(
                    Code::MappedTwice,
                    mapping.span,
                    format!("`{}` is mapped twice", parameter.name),
                )
                .help("remove one of the mappings, or name the argument by its position with `@n`"),
            );
        }
    }

    /// Warns if `mapping x via M` is ambiguous because `x` is passed to several `ref` parameters. The clause maps only
    /// the last of them, so the warning appears if an earlier one has no mapping macro.
    pub(super) fn warn_ambiguous_mappings(
        &mut self,
        instance: &ast::Instance,
        parameters: &[VariableId],
        mappings: &[Option<MappingMacroId>],
    ) {
        for mapping in &instance.mappings {
            let ast::MappingTarget::Name(name) = &mapping.target else {
                continue;
            };
            let mut positions = (0..parameters.len())
                .filter(|n| passed(&instance.arguments[*n]) == Some(name.text));
            let Some(last) = positions.next_back() else {
                continue;
            };
            let parameter = |n: usize| self.model.variable(parameters[n]);
            let is_unmapped = |n: &usize| {
                mappings[*n].is_none() && matches!(parameter(*n).kind, VariableKind::Ref(_))
            };
            let Some(other) = positions.find(is_unmapped) else {
                continue;
            };
            let mapped = parameter(last);
            let unmapped = parameter(other);
            let message = format!(
                "`{}` is passed more than once, and only `{}` is mapped",
                name.text, mapped.name
            );
            let help = format!(
                "write `@{}` to map `{}`; to map `{}` too, add a mapping for `@{}`",
                last + 1,
                mapped.name,
                unmapped.name,
                other + 1
            );
            self.out.push(
                Diagnostic::warning(Code::AmbiguousMapping, name.span, message)
                    .because("a name selects the last argument that it matches")
                    .and(
                        unmapped.span,
                        "this parameter accesses the variable without a mapping",
                    )
                    .help(help)
                    .fix(name.span, format!("@{}", last + 1)),
            );
        }
    }
}
