//! The constraints on process ids in code that several archetypes share, whose ids may have different types.

use std::collections::BTreeSet;

use super::generate::Generator;
use super::solve::{Term, TypeId};
use crate::ir::normal::{End, MappingBody};
use crate::ir::resolved::{ExprKind, MappingMacroId, Model};

impl Generator<'_> {
    /// Lets the current archetype share a typed copy of `mapping`, in which `self` has the type `shared`.
    pub(super) fn share_self(&mut self, mapping: Option<MappingMacroId>, shared: TypeId) {
        if mapping.is_some_and(|id| mentions_self(&self.input.normal.mapping_macros[id.index()])) {
            self.solver.flow(shared, self.self_type);
        }
    }

    /// Lets `self` in each procedure hold the ids of its callers.
    pub(super) fn widen_procedure_selves(&mut self) {
        let normal = self.input.normal;
        for (body, caller) in normal.archetypes.iter().zip(self.selves.clone()) {
            let mut callees = BTreeSet::new();
            let mut pending: Vec<_> = body.sections.iter().collect();
            while let Some(section) = pending.pop() {
                section.block.each(&mut |block| {
                    let End::Call(callee, ..) = block.end else {
                        return;
                    };
                    if callees.insert(callee) {
                        pending.extend(&normal.procedures[callee.index()].sections);
                    }
                });
            }

            for callee in callees {
                let callee_self = self.procedure_selves[callee.index()];
                self.solver.flow(callee_self, caller);
            }
        }
    }

    /// Types each mirror as a function from process ids. It must run before any initial value is visited.
    pub(super) fn mirror_constraints(&mut self, model: &Model) {
        for mirror in &model.observed.mirrors {
            let id = self.solver.fresh();
            for (_, process) in model
                .processes
                .iter()
                .enumerate()
                .filter(|(position, _)| mirror.covers(*position))
            {
                self.solver.flow(id, self.selves[process.archetype.index()]);
            }

            let value = match mirror.local {
                Some((_, variable)) => self
                    .solver
                    .fresh_supertype(self.variables[variable.index()]),
                None => self.solver.string(),
            };
            let function = self.solver.term(Term::Function(id, value));
            self.solver
                .require_same(self.variables[mirror.global.index()], function);
        }
    }
}

fn mentions_self(body: &MappingBody) -> bool {
    let mut is_found = false;
    for step in body.read.iter().chain(&body.write) {
        step.each(&mut |step| {
            step.each_expr(&mut |e| is_found |= e.any(&mut |e| matches!(e.kind, ExprKind::SelfId)))
        });
    }
    is_found
}
