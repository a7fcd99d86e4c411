//! The constraints on process ids in code that several archetypes share, whose ids may have different types.

use std::collections::BTreeSet;

use super::generate::Generator;
use super::solve::{Term, TypeId};
use crate::ir::normal::{End, MappingBody};
use crate::ir::resolved::{ExprKind, MappingMacroId, Model};

impl Generator<'_> {
    /// Lets the current archetype share a typed copy of `mapping`, in which `self` has the type `shared`. Returns
    /// `false` if that copy cannot hold the archetype's ids.
    pub(super) fn share_self(&mut self, mapping: Option<MappingMacroId>, shared: TypeId) -> bool {
        let uses_self =
            mapping.is_some_and(|id| mentions_self(&self.input.normal.mapping_macros[id.index()]));
        if self.solver.uses_graph && !uses_self {
            return true;
        }

        // A type that belongs to no archetype can be widened without affecting one.
        if !self.selves.contains(&shared) {
            self.solver.flow(shared, self.self_type);
            return true;
        }

        let is_unifiable = self.solver.unifiable(shared, self.self_type, 0);
        self.solver.try_unify(shared, self.self_type);
        is_unifiable || !uses_self
    }

    /// Widens `self` in each procedure whose uses imply a type that the ids of a caller do not have, and solves again.
    pub(super) fn widen_procedure_selves(&mut self) {
        let normal = self.input.normal;
        let mut is_widened = false;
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
                if self.solver.uses_graph {
                    self.solver.flow(callee_self, caller);
                } else if !self.solver.unifiable(callee_self, caller, 0) {
                    self.solver.flow(callee_self, caller);
                    is_widened = true;
                }
            }
        }

        if is_widened {
            self.solver.solve();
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
