//! The parts of the state that steps extend, under each name that they have.

use super::polynomial::Marker;
use super::size::{self, ITEM};
use super::{Analysis, Cost, Excess, Size};
use crate::ir::normal::Step;
use crate::ir::resolved::{Argument, Expr, Initial, VariableId};
use crate::ir::types::Type;
use crate::middle::infer::TypedModel;

/// The number of fields and indices in the longest path, which ends the spread of growth through a recursive value.
const MAX_PATH_DEPTH: usize = 6;

/// An assignment to the state at `path`.
pub(super) struct Flow {
    path: String,
    value: Size,
    /// `true` if the type of the state allows only a few elements.
    is_finite: bool,
}

impl<'p> Analysis<'p> {
    /// Spreads growth along the recorded assignments, until it reaches no further path.
    pub(super) fn find_growth(&mut self) {
        self.instantiate_processes();
        let flows = std::mem::take(&mut self.flows);
        loop {
            let known_count = self.growing.len();
            flows.iter().for_each(|flow| self.spread(flow));
            if self.growing.len() == known_count {
                return;
            }
        }
    }

    /// Connects the parameters of each archetype to the variables that its processes pass.
    fn instantiate_processes(&mut self) {
        let model = &self.plan.model;
        for process in &model.processes {
            let parameters = &model.archetypes[process.archetype.index()].parameters;
            for (parameter, argument) in parameters.iter().zip(&process.arguments) {
                if let Argument::Ref(variable, ..) = argument {
                    self.alias(*parameter, *variable);
                }
            }
        }
    }

    /// Evaluates the arguments of a call, and the initial values of the procedure's variables.
    pub(super) fn call_procedure(
        &mut self,
        index: usize,
        arguments: &'p [Argument],
        cost: &mut Cost,
    ) {
        let model = &self.plan.model;
        let procedure = &model.procedures[index];
        let mut values = Vec::new();
        for (parameter, argument) in procedure.parameters.iter().zip(arguments) {
            match argument {
                Argument::Ref(variable, ..) => self.alias(*parameter, *variable),
                Argument::Value(value) => values.push((parameter, value)),
            }
        }
        for local in &procedure.locals {
            if let Initial::Value(value) = &model.variable(*local).initial {
                values.push((local, value));
            }
        }

        for (variable, value) in values {
            let size = self.expr(value, cost);
            self.store(model.variable(*variable).name.to_string(), &size, None);
        }
    }

    fn alias(&mut self, first: VariableId, second: VariableId) {
        let [first, second] =
            [first, second].map(|id| self.plan.model.variable(id).name.to_string());
        self.store(first.clone(), &Size::at(second.clone()), None);
        self.store(second, &Size::at(first), None);
    }

    /// Applies the effect of `step`, whose last expression has the size `value`.
    pub(super) fn bind(&mut self, step: &Step, value: Size) {
        let TypedModel { model, types, .. } = self.plan;
        let indexed = |parameter: &VariableId, indices: &[Expr]| {
            format!(
                "{}{}",
                model.variable(*parameter).name,
                ITEM.repeat(indices.len())
            )
        };
        match step {
            Step::Let { bound, .. } => drop(self.names.insert(*bound, value)),
            Step::Read {
                bound,
                parameter,
                indices,
                ..
            } => {
                self.names
                    .insert(*bound, Size::at(indexed(parameter, indices)));
            }
            Step::Write {
                parameter,
                indices,
                value: written,
                ..
            } => {
                self.store(
                    indexed(parameter, indices),
                    &value,
                    Some(types.of(written.id)),
                );
            }
            Step::Assign {
                variable,
                path,
                value: written,
                ..
            } => {
                let parts = path.iter().map(size::part_name);
                let name = model.variable(*variable).name.to_string();
                self.store(
                    parts.fold(name, |path, part| path + &part),
                    &value,
                    Some(types.of(written.id)),
                );
            }
            _ => {}
        }
    }

    /// Records that the state at `path` receives `value`.
    fn store(&mut self, path: String, value: &Size, ty: Option<&Type>) {
        for (name, part) in &value.parts {
            self.store(format!("{path}{}", size::stored_name(name)), part, None);
        }

        let is_finite = matches!(ty, Some(Type::Set(key) | Type::Function(key, _)) if matches!(**key, Type::Bool | Type::Enum(_)));

        if !self.is_small(&path) {
            let is_dynamic = ty.is_some_and(|ty| size::is_dynamic(ty, &self.plan.types.records));
            if is_dynamic && value.has_part(&|part| part.paths.contains(&path)) {
                self.warn(Excess::Deep, Cost::count("steps".to_owned()));
            }

            self.flows.push(Flow {
                path,
                value: value.clone(),
                is_finite,
            });
        }
    }

    fn spread(
        &mut self,
        Flow {
            path,
            value,
            is_finite,
        }: &Flow,
    ) {
        // A copy of a value grows in the same parts.
        let parts = value.paths.iter().flat_map(|source| {
            self.growing
                .iter()
                .filter_map(move |known| known.strip_prefix(source.as_str()))
        });
        let copies: Vec<_> = parts
            .filter(|part| part.starts_with(['.', '[']))
            .map(|part| format!("{path}{part}"))
            .filter(|copy| copy.matches(['.', '[']).count() <= MAX_PATH_DEPTH)
            .collect();
        self.growing.extend(copies);

        let extends_itself = value.is_extended && value.count.mentions(&|name| name == path);
        if !is_finite && (extends_itself || self.grows(&value.count)) {
            self.growing.insert(path.clone());
        }
    }

    /// [Settles](Size::settled) an accumulator. If each of many `rounds` multiplies it, it counts as growing state.
    pub(super) fn settle(&mut self, size: Size, marker: Marker, name: &str, rounds: &Cost) -> Size {
        if size.count.multiplies(marker) && self.grows(rounds) {
            self.growing.insert(name.to_owned());
        }
        size.settled(marker, name)
    }

    fn is_small(&self, path: &str) -> bool {
        path.split(['.', '['])
            .next()
            .is_some_and(|variable| self.small.contains(variable))
    }

    pub(super) fn may_be_large(&self, count: &Cost) -> bool {
        count.mentions(&|path| !self.is_small(path))
    }

    /// Returns a growing path that bounds `value` or one of its parts.
    pub(super) fn growing_part(&self, value: &Size) -> Option<&String> {
        let is_stored_part = |path: &&String| {
            let mut rests = value
                .paths
                .iter()
                .filter_map(|whole| path.strip_prefix(whole));
            rests.any(|rest| rest.starts_with(['.', '[']))
        };

        let bound = self
            .growing
            .iter()
            .find(|path| value.count.mentions(&|name| name == *path));
        bound
            .or_else(|| self.growing.iter().find(is_stored_part))
            .or_else(|| {
                value
                    .parts
                    .values()
                    .find_map(|part| self.growing_part(part))
            })
    }

    pub(super) fn grows(&self, count: &Cost) -> bool {
        count.mentions(&|name| self.growing.contains(name))
    }
}
