//! The constraints on the values that enter a model: constants, process ids and requests.

use super::dispatch::Dispatch;
use super::generate::{Generator, call_parameters};
use super::solve::TypeId;
use super::{graph, placeholders};
use crate::ir::normal::Step;
use crate::ir::requests::RequestSets;
use crate::ir::resolved::{BoundId, Initial, OperatorId, Standard, VariableKind};
use crate::ir::types::Tag;

impl Generator<'_> {
    /// Completes the constraints, and solves them.
    pub(super) fn solve_graph(&mut self) {
        self.widen_procedure_selves();
        let model = &*self.input.model;

        for (constant, t) in model.constants.iter().zip(&self.constants) {
            if let (0, Some(replacement)) = (constant.arity, constant.replaced) {
                self.solver.flow(*t, self.results[replacement.index()]);
            }
        }

        self.boundary.placeholders = placeholders::find(model);
        for (id, result) in (0..).map(OperatorId).zip(&mut self.results) {
            match model.tag_of(id) {
                // Each use of `NoVal == CHOOSE …` has its own type, so the definition needs no enum.
                Some(Tag::Model(_)) => {
                    *result = self.solver.atom();
                    self.exprs
                        .insert(model.operators[id.index()].body.id, *result);
                }
                Some(text @ Tag::Str(_)) => _ = self.boundary.declared.insert(text),
                None => {}
            }
        }

        for refuted in Dispatch::of(model, self.input.normal).fallbacks {
            let typed = refuted
                .into_iter()
                .filter_map(|test| Some((*self.exprs.get(&test.subject.id)?, test.tag)));
            self.boundary.fallbacks.push(typed.collect());
        }

        // The id of a uniprocess algorithm is `defaultInitValue`.
        for process in model
            .processes
            .iter()
            .filter(|process| matches!(process.selves, Initial::None))
        {
            let id = self.solver.atom();
            self.solver.flow(self.selves[process.archetype.index()], id);
        }
        self.boundary.selves.clone_from(&self.selves);

        let calls = call_parameters(model);
        let of_archetypes = model
            .archetypes
            .iter()
            .flat_map(|archetype| &archetype.parameters);
        for parameter in of_archetypes.filter(|parameter| !calls.contains(parameter)) {
            if model.variable(*parameter).kind == VariableKind::Value {
                self.boundary.inputs.push(self.variables[parameter.index()]);
            }
            self.boundary.parameters.extend(
                self.refs
                    .get(parameter)
                    .map(|sides| [sides.read, sides.write]),
            );
        }

        graph::solve(&mut self.solver, &mut self.literals, &self.boundary);
    }

    /// Notes that the `read` block of a standard macro chooses among samples, unless it declares all accepted values.
    pub(super) fn note_samples(&mut self, standard: Option<Standard>, read: &[Step]) {
        if !standard.is_some_and(|standard| standard.row().has_samples) {
            return;
        }

        let chosen: Vec<TypeId> = picked_names(read)
            .iter()
            .map(|bound| self.bounds[bound.index()])
            .collect();
        match RequestSets::in_block(read).and_then(|sets| sets.accepted()) {
            Some(accepted) => {
                let element = self.element_of(self.exprs[&accepted.id]);
                chosen
                    .into_iter()
                    .for_each(|request| self.solver.flow(request, element));
            }
            None => self.boundary.sampled.extend(chosen),
        }
    }
}

/// Returns the names that the `read` block of `Requests` or `Call` binds to a sample.
pub(super) fn picked_names(read: &[Step]) -> Vec<BoundId> {
    let mut names = Vec::new();
    for step in read {
        step.each(&mut |step| {
            if let Step::Pick { bound, .. } = step {
                names.push(*bound);
            }
        });
    }
    names
}
