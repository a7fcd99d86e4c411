//! The global variables of a model that can carry messages between its processes, for tools that draw a run.

use std::collections::{BTreeMap, BTreeSet};

use mpcal_compiler::compilation::Compilation;
use mpcal_compiler::ir::normal::{Normal, Step};
use mpcal_compiler::ir::resolved::{Argument, Model, VariableId, VariableKind};
use mpcal_compiler::ir::standard::Kind;

use super::program::Program;

/// The names of the global variables that can hold messages.
#[derive(Debug)]
#[non_exhaustive]
pub struct Channels {
    /// The standard links, each with the number of indices that select an inbox.
    pub links: Vec<(String, usize)>,
    /// The sets of messages, and the variables that no standard macro uses.
    pub others: Vec<String>,
}

impl Channels {
    /// Returns the channels of the model of `compilation`, or `None` if it has no model that can be checked.
    #[must_use]
    pub fn of(compilation: &Compilation) -> Option<Self> {
        let checkable = compilation.checkable_model()?;
        Some(Self::new(&checkable.model, &checkable.normal))
    }

    fn new(model: &Model, normal: &Normal) -> Self {
        let mut links = BTreeMap::new();
        let mut resources: BTreeSet<_> = model.environment.variables().collect();

        for process in &model.processes {
            let parameters = &model.archetypes[process.archetype.index()].parameters;
            let passed = parameters.iter().zip(&process.arguments);
            for ((parameter, argument), mapping) in passed.zip(&process.mappings) {
                let (Argument::Ref(global, ..), Some(mapping)) = (argument, *mapping) else {
                    continue;
                };
                let Some(kind) = model.kind_of(mapping) else {
                    continue;
                };

                match (kind, model.variable(*parameter).kind) {
                    (Kind::Link(_) | Kind::Batch(_), VariableKind::Ref(index_count)) => {
                        links.insert(*global, index_count);
                    }
                    (Kind::Broadcast(_), _) => _ = links.insert(*global, 1),
                    _ => {}
                }
                if kind != Kind::MessageSet {
                    resources.insert(*global);
                }

                // A macro also keeps records in other variables, such as the messages that a crash may repeat.
                let blocks = &normal.mapping_macros[mapping.index()];
                for step in blocks.read.iter().chain(&blocks.write) {
                    step.each(&mut |step| {
                        if let Step::Assign { variable, .. } = step {
                            resources.insert(*variable);
                        }
                    });
                }
            }
        }

        let name = |id: &VariableId| model.variable(*id).name.to_string();
        let others = model.globals.iter().filter(|id| !resources.contains(id));
        Self {
            links: links.iter().map(|(id, count)| (name(id), *count)).collect(),
            others: others.map(name).collect(),
        }
    }
}

impl Program {
    /// Returns the global variables that can hold messages.
    #[must_use]
    pub fn channels(&self) -> Channels {
        Channels::new(&self.model, &self.normal)
    }
}
