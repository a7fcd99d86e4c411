//! The constraints of edition 2 on the values that enter a model: constants, process ids and requests.

use super::generate::{call_parameters, Generator};
use super::graph;
use super::solve::TypeId;
use crate::ir::normal::Step;
use crate::ir::requests::RequestSets;
use crate::ir::resolved::{Initial, Literal, Standard, VariableKind};
use crate::ir::types::Tag;

impl Generator<'_> {
    /// Completes the constraints of edition 2, and solves them.
    pub(super) fn solve_graph(&mut self) {
        self.widen_procedure_selves();
        let model = &*self.input.model;

        for (constant, t) in model.constants.iter().zip(&self.constants) {
            if let (0, Some(replacement)) = (constant.arity, constant.replaced) {
                self.solver.flow(*t, self.results[replacement.index()]);
            }
            self.boundary.has_nil_element |= constant.given.as_ref().is_some_and(has_nil_element);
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
        if !matches!(standard, Some(Standard::Requests | Standard::Call)) {
            return;
        }

        let mut chosen: Vec<TypeId> = Vec::new();
        for step in read {
            step.each(&mut |step| {
                if let Step::Pick { bound, .. } = step {
                    chosen.push(self.bounds[bound.index()]);
                }
            });
        }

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

fn has_nil_element(value: &Literal) -> bool {
    let is_nil =
        |item: &Literal| matches!(item, Literal::Model(name) if Tag::Model(*name) == Tag::nil());
    matches!(value, Literal::Set(items) if items.iter().any(|item| is_nil(item) || has_nil_element(item)))
}
