//! [`Resources`], the variables and mapping macros that each `ref` parameter can stand for.

use std::collections::{BTreeSet, HashMap, HashSet};

use crate::ir::contract::Contract;
use crate::ir::normal::{End, MappingBody, Normal, Step};
use crate::ir::resolved::{Argument, ExprKind, MappingMacroId, Model, VariableId};
use crate::ir::standard::{Delivery, Kind};

/// A variable behind a mapping macro.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Resource {
    /// The global variable, or the archetype's parameter if the instance passes an expression.
    pub(super) variable: VariableId,
    pub(super) mapping: MappingMacroId,
}

/// The identity of a real resource: its variable, and the declaration of its macro or `None` for a standard timer.
pub(super) type ResourceId = (VariableId, Option<MappingMacroId>);

impl Resource {
    pub(super) fn kind(self, model: &Model) -> Option<Kind> {
        model.kind_of(self.mapping)
    }

    pub(super) fn contract(self, model: &Model) -> &Contract {
        model.contract_of(self.mapping)
    }

    pub(super) fn is_timer(self, model: &Model) -> bool {
        self.kind(model) == Some(Kind::Timer)
    }

    /// Returns a value that is equal for all parameters of a process that name the same real resource.
    pub(super) fn id(self, model: &Model) -> ResourceId {
        let declaration = model.mapping_macros[self.mapping.index()].declaration;
        (
            self.variable,
            (!self.is_timer(model)).then_some(declaration),
        )
    }
}

/// The possible arguments of the parameters of all archetypes and procedures.
pub(super) struct Resources {
    arguments: HashMap<VariableId, BTreeSet<(VariableId, Option<MappingMacroId>)>>,
    /// The blocks that may block, each as its macro and `true` for `write`.
    blocking: HashSet<(MappingMacroId, bool)>,
    /// The variables that each mapping macro reads besides `$variable`.
    inputs: Vec<Vec<VariableId>>,
    /// For each mapping macro, `true` if its `read` block assigns `$variable`.
    consumes: Vec<bool>,
}

impl Resources {
    pub(super) fn of(model: &Model, normal: &Normal) -> Self {
        let mut callees: HashMap<VariableId, Vec<VariableId>> = HashMap::new();
        for section in normal.sections() {
            section.block.each(&mut |block| {
                let End::Call(procedure, arguments, _) = &block.end else {
                    return;
                };
                for (parameter, argument) in model.procedures[procedure.index()]
                    .parameters
                    .iter()
                    .zip(arguments)
                {
                    if let Argument::Ref(passed, ..) = argument {
                        callees.entry(*passed).or_default().push(*parameter);
                    }
                }
            });
        }

        let mut worklist = Vec::new();
        for process in &model.processes {
            let parameters = &model.archetypes[process.archetype.index()].parameters;
            for ((parameter, argument), mapping) in parameters
                .iter()
                .zip(&process.arguments)
                .zip(&process.mappings)
            {
                let variable = if let Argument::Ref(global, ..) = argument {
                    *global
                } else {
                    *parameter
                };
                worklist.push((*parameter, (variable, *mapping)));
            }
        }

        let mut arguments: HashMap<_, BTreeSet<_>> = HashMap::new();
        while let Some((parameter, argument)) = worklist.pop() {
            if arguments.entry(parameter).or_default().insert(argument) {
                worklist.extend(
                    callees
                        .get(&parameter)
                        .into_iter()
                        .flatten()
                        .map(|callee| (*callee, argument)),
                );
            }
        }

        let mut blocking = HashSet::new();
        for (id, body) in (0..).map(MappingMacroId).zip(&normal.mapping_macros) {
            // This macro guards only its losses, which its syntax does not show.
            if model.kind_of(id) != Some(Kind::Broadcast(Delivery::Relaxed)) {
                blocking.extend(may_block(&body.read).then_some((id, false)));
                blocking.extend(may_block(&body.write).then_some((id, true)));
            }
        }

        Self {
            arguments,
            blocking,
            inputs: normal.mapping_macros.iter().map(inputs_of).collect(),
            consumes: normal.mapping_macros.iter().map(consumes).collect(),
        }
    }

    /// Returns the mapped variables that `parameter` can stand for.
    pub(super) fn mapped(&self, parameter: VariableId) -> Vec<Resource> {
        let arguments = self.arguments.get(&parameter).into_iter().flatten();
        arguments
            .filter_map(|&(variable, mapping)| {
                Some(Resource {
                    variable,
                    mapping: mapping?,
                })
            })
            .collect()
    }

    /// Returns `true` if no process passes a plain variable to `parameter`.
    pub(super) fn is_always_mapped(&self, parameter: VariableId) -> bool {
        let mut arguments = self.arguments.get(&parameter).into_iter().flatten();
        arguments.all(|(_, mapping)| mapping.is_some())
    }

    /// Returns `true` if `parameter` is mapped, and never to another real resource than that of `resource`.
    pub(super) fn always_names(
        &self,
        model: &Model,
        parameter: VariableId,
        resource: Resource,
    ) -> bool {
        let mapped = self.mapped(parameter);
        !mapped.is_empty()
            && mapped
                .iter()
                .all(|other| other.id(model) == resource.id(model))
    }

    /// Returns `parameter` and the variables that it can stand for, mapped or not.
    pub(super) fn variables(&self, parameter: VariableId) -> impl Iterator<Item = VariableId> + '_ {
        let arguments = self.arguments.get(&parameter).into_iter().flatten();
        arguments.map(|(variable, _)| *variable).chain([parameter])
    }

    /// Returns the variables that the mapping macros of `parameter` read, directly or through their arguments.
    pub(super) fn inputs(&self, parameter: VariableId) -> impl Iterator<Item = VariableId> + '_ {
        self.mapped(parameter)
            .into_iter()
            .flat_map(|resource| self.inputs[resource.mapping.index()].iter().copied())
    }

    /// Returns `true` if a read of `resource` may change it, as taking a message does.
    pub(super) fn changes_on_read(&self, resource: Resource) -> bool {
        self.consumes[resource.mapping.index()]
    }

    /// Returns the resources at which a read or a write of `parameter` may block.
    pub(super) fn blocking(&self, parameter: VariableId, is_write: bool) -> Vec<Resource> {
        let mut mapped = self.mapped(parameter);
        mapped.retain(|resource| self.blocking.contains(&(resource.mapping, is_write)));
        mapped
    }
}

fn consumes(body: &MappingBody) -> bool {
    let is_assignment = |step: &Step| matches!(step, Step::AssignMapped { .. });
    body.read.iter().any(|step| step.any(&is_assignment))
}

fn inputs_of(body: &MappingBody) -> Vec<VariableId> {
    let mut inputs = Vec::new();
    for step in body.steps() {
        step.each(&mut |step| {
            if let Step::Read { parameter, .. } = step {
                inputs.push(*parameter);
            }
        });
    }
    inputs
}

/// Returns `false` if some path through a block of a mapping macro is enabled in every state.
fn may_block(steps: &[Step]) -> bool {
    steps.iter().any(|step| match step {
        Step::Await(condition) => !matches!(condition.kind, ExprKind::Bool(true)),
        Step::Pick { .. } => true,
        Step::If(_, then, otherwise) => may_block(then) || may_block(otherwise),
        Step::Either(arms) => arms.iter().all(|arm| may_block(arm)),
        Step::Let { .. } | Step::Read { .. } | Step::Write { .. } | Step::Assign { .. } => false,
        Step::AssignMapped { .. } | Step::Yield(_) | Step::Assert(_) | Step::Print(_) => false,
    })
}
