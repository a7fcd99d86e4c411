//! The repetition of a simulated node's step with the history variables, which the node has left out.
//!
//! The step is [matched](super::step_matching) with the node's accesses through mapping macros. No macro runs, because a
//! workload may exceed the bounds in its arguments. A simulation reports no access of a plain variable, so the caller
//! compares those after the step.

use mpcal_compiler::ir::normal::Step;
use mpcal_compiler::ir::resolved::Argument;
use mpcal_compiler::ir::translated::{ProcedureCopy, RefArgument};
use mpcal_values::Value;
use mpcal_values::steps::Access;

use super::effects::Effects;
use super::step_matching::StepMatcher;
use crate::interpreter::program::{Process, Program, Referent};
use crate::interpreter::section::Successors;

impl Program {
    /// Returns the indices of the history variables that `process` receives.
    #[doc(hidden)]
    #[must_use]
    pub fn history_of(&self, process: &Process) -> Vec<usize> {
        let arguments = self.model.processes[process.declaration].arguments.iter();
        let passed = arguments.filter_map(|argument| match argument {
            Argument::Ref(global, ..) => Some(*global),
            Argument::Value(_) => None,
        });
        let history = passed.filter(|global| self.model.history.contains(global));
        history.filter_map(|id| self.global_index(id)).collect()
    }

    /// Returns `true` if the next step of `process` may assign a history variable.
    #[doc(hidden)]
    #[must_use]
    pub fn may_write_history(&self, process: &Process) -> bool {
        let Some(section) = self.section(process).filter(|_| !process.has_ended()) else {
            return false;
        };

        let mut is_found = false;
        section.block.each_step(&mut |step| {
            is_found |= matches!(step, Step::Write { .. }) && self.history_slice().contains(step);
        });
        is_found
    }

    /// Returns the transitions of `process` that make exactly the mapped ones among `accesses`. The variables behind
    /// mapping macros keep their values.
    #[doc(hidden)]
    #[must_use]
    pub fn repeat_step(
        &self,
        globals: &[Value],
        process: &Process,
        accesses: &[Access],
    ) -> Successors {
        let process = self.with_frame_arguments(process.clone());
        let effects = Effects::default();
        let matcher = StepMatcher::new(self, &process, accesses, &effects).simulated();
        self.run_with(globals, &process, Some(matcher)).0
    }

    /// Gives each call frame of `process` its `ref` arguments, which a node does not report, if all calls by that process
    /// pass the same ones. An access to any other parameter fails.
    fn with_frame_arguments(&self, mut process: Process) -> Process {
        let instance = &self.model.processes[process.declaration];
        let parameters = &self.model.archetypes[instance.archetype.index()].parameters;
        let archetype_level = Process {
            stack: Vec::new(),
            ..process.clone()
        };
        let is_available = |argument: &RefArgument| {
            let mut referents = parameters
                .iter()
                .map(|id| self.referent(&archetype_level, *id));
            argument.process == Some(archetype_level.declaration)
                || referents
                    .any(|it| (it.variable, it.mapping) == (argument.variable, argument.mapping))
        };

        for frame in &mut process.stack {
            let fits = |copy: &&ProcedureCopy| {
                copy.of.0 == frame.procedure && copy.refs.iter().flatten().all(is_available)
            };
            let [copy] = self.names.copies.iter().filter(fits).collect::<Vec<_>>()[..] else {
                continue;
            };

            let parameters = &self.model.procedures[copy.of.index()].parameters;
            for (parameter, argument) in parameters.iter().zip(&copy.refs) {
                let referent = argument.map(
                    |RefArgument {
                         variable, mapping, ..
                     }| Referent { variable, mapping },
                );
                frame
                    .refs
                    .extend(referent.map(|referent| (*parameter, referent)));
            }
        }
        process
    }
}
