//! Effects: the calls whose mapping macro says what they do to a *world*, a variable that stands for an outside service.
//!
//! The text of `Effect` applies a call when its result is read, which is only one of the moments at which a real call
//! can land. `middle::environment` therefore moves the calls into [`EffectTables`], and `back::tla` prints the actions in
//! which they land. A simulation or a log shows no landing, so the world has no value there.

use super::resolved::{
    Argument, Expr, MappingMacroId, Model, Process, StmtKind, VariableId, VariableKind,
};

/// A parameter that an instance maps via `Effect`.
#[derive(Clone, Copy)]
pub(crate) struct EffectUse<'m> {
    pub(crate) process: &'m Process,
    /// The mapped variable, or `None` if the instance passes an expression.
    pub(crate) global: Option<VariableId>,
    /// The number of `[_]` of the parameter.
    pub(crate) index_count: usize,
    pub(crate) mapping: MappingMacroId,
    pub(crate) world: VariableId,
}

/// The added variables for the calls on one mapped variable. A call's *key* is `<<self, indices…>>`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EffectTables {
    pub(crate) mapping: MappingMacroId,
    /// A function from the key of each awaited call that has not landed to its argument.
    pub(crate) pending: VariableId,
    /// A function from the key of each awaited call that has landed to its result.
    pub(crate) results: VariableId,
    /// The bag of the arguments of the *orphans*: calls that have not landed, and that no process awaits. It keeps at most
    /// two copies of an argument, because a process may abandon any number of calls.
    pub(crate) orphans: VariableId,
}

impl Model {
    /// Returns the variable on which the calls through `mapping` act, or `None` if it is no `Effect`.
    pub fn world_of(&self, mapping: MappingMacroId) -> Option<VariableId> {
        let definition = &self.mapping_macros[mapping.index()];
        let has_world = definition.standard?.row().has_world;
        definition.refs.last().copied().filter(|_| has_world)
    }

    /// Returns the world of each parameter that is mapped via `Effect`.
    pub fn worlds(&self) -> impl Iterator<Item = VariableId> {
        self.effect_uses().into_iter().map(|used| used.world)
    }

    /// Returns the parameters that instances map via `Effect`.
    pub(crate) fn effect_uses(&self) -> Vec<EffectUse<'_>> {
        let mut uses = Vec::new();
        for process in &self.processes {
            let parameters = &self.archetypes[process.archetype.index()].parameters;
            let arguments = parameters.iter().zip(&process.arguments);
            for ((parameter, argument), mapping) in arguments.zip(&process.mappings) {
                let (Some(mapping), VariableKind::Ref(index_count)) =
                    (*mapping, self.variable(*parameter).kind)
                else {
                    continue;
                };
                let global = match argument {
                    Argument::Ref(global, ..) => Some(*global),
                    Argument::Value(_) => None,
                };
                uses.extend(self.world_of(mapping).map(|world| EffectUse {
                    process,
                    global,
                    index_count,
                    mapping,
                    world,
                }));
            }
        }
        uses
    }

    /// Returns `Apply(world, $variable[self])` for an expansion of `Effect`, which starts by binding that expression.
    pub(crate) fn outcomes_of(&self, mapping: MappingMacroId) -> &Expr {
        let first = self.mapping_macros[mapping.index()].read.first();
        let Some(StmtKind::With(_, _, outcomes, _)) = first.map(|it| &it.kind) else {
            unreachable!("an expansion binds the arguments that it uses");
        };
        outcomes
    }
}
