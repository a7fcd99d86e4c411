//! Sets of messages: the parameters that are mapped via `MessageSet`, and the assignments that send to them.

use std::collections::BTreeSet;

use super::patterns::builtin;
use super::resolved::{
    Argument, Expr, ExprKind, MappingMacroId, Model, Process, Stmt, StmtKind, VariableId,
};
use super::standard::Kind;
use crate::base::operators::Op;

/// A parameter that an instance maps via `MessageSet`.
#[derive(Clone, Copy)]
pub(crate) struct SetUse<'m> {
    pub(crate) process: &'m Process,
    pub(crate) parameter: VariableId,
    pub(crate) argument: &'m Argument,
    pub(crate) mapping: MappingMacroId,
}

impl SetUse<'_> {
    /// Returns the global variable that holds the messages, or `None` if the instance passes an expression.
    pub(crate) fn global(&self) -> Option<VariableId> {
        match self.argument {
            Argument::Ref(global, ..) => Some(*global),
            Argument::Value(_) => None,
        }
    }
}

impl Model {
    /// Returns the variable in which `mapping` keeps each process's view, or `None` if it is no `MessageSet`.
    pub(crate) fn views_of(&self, mapping: MappingMacroId) -> Option<VariableId> {
        let definition = &self.mapping_macros[mapping.index()];
        let is_set = definition.kind() == Some(Kind::MessageSet);
        definition.refs.first().copied().filter(|_| is_set)
    }

    /// Returns the parameters that instances map via `MessageSet`.
    pub(crate) fn set_uses(&self) -> Vec<SetUse<'_>> {
        let mut uses = Vec::new();
        for process in &self.processes {
            let parameters = &self.archetypes[process.archetype.index()].parameters;
            let passed = parameters.iter().zip(&process.arguments);
            for ((&parameter, argument), mapping) in passed.zip(&process.mappings) {
                let mapping = mapping.filter(|id| self.views_of(*id).is_some());
                uses.extend(mapping.map(|mapping| SetUse {
                    process,
                    parameter,
                    argument,
                    mapping,
                }));
            }
        }
        uses
    }

    /// Returns the parameters of archetypes and procedures that may stand for a set of messages.
    pub(crate) fn set_parameters(&self) -> BTreeSet<VariableId> {
        self.with_callees(self.set_uses().iter().map(|used| used.parameter))
    }

    /// Returns `parameters`, and the parameters of procedures to which any chain of calls passes them.
    pub(crate) fn with_callees(
        &self,
        parameters: impl IntoIterator<Item = VariableId>,
    ) -> BTreeSet<VariableId> {
        let mut pending: Vec<_> = parameters.into_iter().collect();
        let mut found = BTreeSet::new();
        while let Some(parameter) = pending.pop() {
            if !found.insert(parameter) {
                continue;
            }
            self.each_passed(&mut |_, callee, argument| {
                let is_passed = matches!(argument, Argument::Ref(id, ..) if *id == parameter);
                pending.extend(is_passed.then_some(callee));
            });
        }
        found
    }

    /// Calls `visit` with each `call` statement, each parameter of its procedure, and the argument for it.
    pub(crate) fn each_passed(&self, visit: &mut dyn FnMut(&Stmt, VariableId, &Argument)) {
        self.each_statement(&mut |statement| {
            if let StmtKind::Call(procedure, arguments) = &statement.kind {
                let parameters = &self.procedures[procedure.index()].parameters;
                for (parameter, argument) in parameters.iter().zip(arguments) {
                    visit(statement, *parameter, argument);
                }
            }
        });
    }

    /// Calls `visit` on each statement of the archetypes and procedures, at any depth.
    pub(crate) fn each_statement(&self, visit: &mut dyn FnMut(&Stmt)) {
        let archetypes = self.archetypes.iter().map(|archetype| &archetype.body[..]);
        let procedures = self.procedures.iter().map(|procedure| &procedure.body[..]);
        let mut pending: Vec<_> = archetypes.chain(procedures).collect();
        while let Some(list) = pending.pop() {
            for statement in list {
                visit(statement);
                pending.extend(statement.nested_lists());
            }
        }
    }
}

/// Returns `true` if `set := value` only adds messages, as `set := set \cup {m}` does.
pub(crate) fn is_send(set: VariableId, value: &Expr) -> bool {
    if let Some((Op::Union, operands)) = builtin(value) {
        return operands.iter().any(|operand| is_send(set, operand));
    }
    if let ExprKind::If(_, then, otherwise) = &value.kind {
        return is_send(set, then) && is_send(set, otherwise);
    }
    if let ExprKind::Let(_, body) = &value.kind {
        return is_send(set, body);
    }
    matches!(value.kind, ExprKind::Read(parameter, _) if parameter == set)
}
