//! The names that a library's items use outside the scope of any binding, including those in the macros that they call.

use std::collections::BTreeMap;

use super::occurrences::{NameSet, Occurrences, Role, visit_node};
use crate::base::symbol::Symbol;
use crate::syntax::ast::{
    Argument, Binding, Block, Definition, Expr, ExprKind, Initial, Parameter, PathSegment, Stmt,
    StmtKind, Unit, Variable,
};
use crate::syntax::expand::children;

/// The free names of each macro of a block.
pub(super) struct FreeNames(BTreeMap<Symbol, NameSet>);

impl FreeNames {
    pub(super) fn new(block: &mut Block) -> Self {
        let mut macros = Self(BTreeMap::new());

        // A macro may call one that is declared after it.
        let mut has_grown = true;
        while std::mem::take(&mut has_grown) {
            for item in &mut block.macros {
                let mut free = macros.of_statements(&mut item.body);
                for parameter in &item.parameters {
                    free.remove(&parameter.text);
                }

                let known = macros.0.entry(item.name.text).or_default();
                has_grown |= free.keys().any(|name| !known.contains_key(name));
                known.extend(free);
            }
        }
        macros
    }

    pub(super) fn of_macro(&self, name: Symbol) -> NameSet {
        self.0.get(&name).cloned().unwrap_or_default()
    }

    /// Returns the free names in the bodies of the archetypes, procedures and mapping macros of `block`.
    pub(super) fn of_bodies(&self, block: &mut Block) -> NameSet {
        let mut all = NameSet::new();
        let mut add = |body: &mut [Stmt], parameters: &[Parameter], variables: &mut [Variable]| {
            let mut free = self.of_statements(body);
            for variable in &mut *variables {
                free.extend(of_initial(&mut variable.initial));
            }

            let parameters = parameters.iter().map(|it| &it.name);
            for name in parameters.chain(variables.iter().map(|it| &it.name)) {
                free.remove(&name.text);
            }
            all.extend(free);
        };

        for item in &mut block.archetypes {
            add(&mut item.body, &item.parameters, &mut item.variables);
        }
        for item in &mut block.procedures {
            add(&mut item.body, &item.parameters, &mut item.variables);
        }
        for item in block
            .mapping_macros
            .iter_mut()
            .filter(|it| it.standard.is_none())
        {
            add(&mut item.read, &item.parameters, &mut []);
            add(&mut item.write, &item.parameters, &mut []);
        }
        all
    }

    fn of_statements(&self, list: &mut [Stmt]) -> NameSet {
        list.iter_mut()
            .flat_map(|stmt| self.of_statement(stmt))
            .collect()
    }

    fn of_statement(&self, stmt: &mut Stmt) -> NameSet {
        let mut free = NameSet::new();
        match &mut stmt.kind {
            StmtKind::Assign(assignments) => {
                for (target, value) in assignments {
                    free.insert(target.name.text, target.name.span);
                    for segment in &mut target.path {
                        if let PathSegment::Index(indices) = segment {
                            free.extend(indices.iter_mut().flat_map(of_expression));
                        }
                    }
                    free.extend(of_expression(value));
                }
            }
            StmtKind::If(condition, then, otherwise) => {
                free = of_expression(condition);
                free.extend(self.of_statement(then));
                free.extend(otherwise.iter_mut().flat_map(|it| self.of_statement(it)));
            }
            StmtKind::While(condition, body) => {
                free = of_expression(condition);
                free.extend(self.of_statement(body));
            }
            StmtKind::With(bindings, body) => {
                free = self.of_statement(body);
                for binding in bindings.iter_mut().rev() {
                    free.remove(&binding.name.text);
                    free.extend(of_initial(&mut binding.initial));
                }
            }
            StmtKind::Macro(name, arguments) => {
                free = self.of_macro(name.text);
                free.extend(arguments.iter_mut().flat_map(of_expression));
            }
            StmtKind::Call(_, arguments) => {
                for argument in arguments {
                    match argument {
                        Argument::Ref(name, _) => _ = free.insert(name.text, name.span),
                        Argument::Value(value) => free.extend(of_expression(value)),
                    }
                }
            }
            StmtKind::Await(e) | StmtKind::Print(e) | StmtKind::Assert(e) | StmtKind::Yield(e) => {
                free = of_expression(e);
            }
            StmtKind::Either(list) | StmtKind::Block(list) => free = self.of_statements(list),
            StmtKind::Skip | StmtKind::Return | StmtKind::Goto(_) => {}
        }
        free
    }
}

fn of_initial(initial: &mut Initial) -> NameSet {
    let (Initial::Value(e) | Initial::Element(e)) = initial else {
        return NameSet::new();
    };
    of_expression(e)
}

fn of_expression(e: &mut Expr) -> NameSet {
    if let ExprKind::Let(units, body) = &mut e.kind {
        let mut free = of_expression(body);
        for unit in &mut *units {
            free.extend(Occurrences::of(unit).free());
            if let Unit::Definition(definition) = unit {
                free.extend(of_definition(definition));
            }
        }

        let defined = Occurrences::of(units).globals;
        free.retain(|name, _| !defined.contains_key(name));
        return free;
    }

    let mut free = NameSet::new();
    for child in children(&mut e.kind) {
        free.extend(of_expression(child));
    }

    let mut bound = Vec::new();
    visit_node(e, &mut |role, name, span| {
        if role == Role::Use {
            free.insert(*name, span);
        } else {
            bound.push(*name);
        }
    });
    free.retain(|name, _| !bound.contains(name));

    // A name is not bound in the set that it ranges over.
    let bindings = if let ExprKind::Filter(one, _) | ExprKind::Choose(one, _) = &mut e.kind {
        std::slice::from_mut::<Binding>(one)
    } else if let ExprKind::Map(_, all)
    | ExprKind::Function(all, _)
    | ExprKind::Quantified(_, all, _) = &mut e.kind
    {
        &mut all[..]
    } else {
        &mut []
    };
    for set in bindings.iter_mut().filter_map(|it| it.set.as_deref_mut()) {
        free.extend(Occurrences::of(set).free());
    }
    free
}

fn of_definition(definition: &mut Definition) -> NameSet {
    let mut free = of_expression(&mut definition.body);
    let parameters = definition.parameters.iter().map(|(name, _)| name);
    let bound = definition.domain.iter().flatten().flat_map(|it| &it.names);
    for name in parameters.chain(bound) {
        free.remove(&name.text);
    }
    free
}
