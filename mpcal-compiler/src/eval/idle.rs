//! Idle states, in which a process waits only because the check has used up its `Requests`.
//!
//! Real clients have no such limit, so an idle state is not a deadlock.

use std::ops::ControlFlow;

use mpcal_values::Value;

use super::context::EvalContext;
use super::program::{Process, Program, State, VariableLocation};
use super::section::PathStop;
use crate::ir::resolved::{Argument, Standard, VariableId};

impl Program {
    /// Returns `true` if some process has a parameter that is mapped via `Requests`.
    #[doc(hidden)]
    #[must_use]
    pub fn takes_requests(&self) -> bool {
        (0..self.model.processes.len())
            .any(|declaration| !self.request_counters(declaration).is_empty())
    }

    /// Returns `true` if a further request would enable a step in `state`, which has none.
    #[doc(hidden)]
    #[must_use]
    pub fn is_idle(&self, state: &State) -> bool {
        state.processes.iter().any(|process| {
            let mut globals = state.globals.clone();
            let mut served = process.clone();
            for variable in self.request_counters(process.declaration) {
                let counter = match self.location(variable) {
                    VariableLocation::Global(at) => globals.get_mut(usize::from(at)),
                    VariableLocation::Local | VariableLocation::Observed(_) => {
                        served.locals.get_mut(&variable)
                    }
                };
                if let Some(counter) = counter {
                    *counter = replenished(counter);
                }
            }

            // A user's `Next` can forbid a step that needs no request, and then requests are not what is missing.
            let was_exhausted = globals != state.globals || served != *process;
            was_exhausted
                && self.is_enabled(&globals, &served)
                && !self.is_enabled(&state.globals, process)
        })
    }

    /// Returns the variables that count the requests of a process declaration.
    fn request_counters(&self, declaration: usize) -> Vec<VariableId> {
        let process = &self.model.processes[declaration];
        let parameters = &self.model.archetypes[process.archetype.index()].parameters;

        let mut counters = Vec::new();
        for ((parameter, argument), mapping) in parameters
            .iter()
            .zip(&process.arguments)
            .zip(&process.mappings)
        {
            let standard = mapping.and_then(|id| self.model.mapping_macros[id.index()].standard);
            if standard == Some(Standard::Requests) {
                counters.push(match argument {
                    Argument::Ref(global, ..) => *global,
                    Argument::Value(_) => *parameter,
                });
            }
        }
        counters
    }

    /// Returns `true` if some path through the written code at the label of `process` does not block.
    ///
    /// A path may fail instead. The further request repeats the number of the last one, which an assertion may reject.
    fn is_enabled(&self, globals: &[Value], process: &Process) -> bool {
        let Some(section) = self.section(process) else {
            return false;
        };

        // This leaves out the environment steps: holding a request that the guard rejects is no progress.
        let mut run = EvalContext::new(self, globals.to_vec(), process.clone());
        run.blocked_at = Some(Vec::new());

        let mut is_enabled = false;
        run.each_path(globals, process, |run| {
            if matches!(run.block(&section.block), Err(PathStop::Blocked)) {
                return ControlFlow::Continue(());
            }
            is_enabled = true;
            ControlFlow::Break(())
        });
        is_enabled
    }
}

/// Returns a counter, or a function to counters, with 1 in place of each 0.
fn replenished(counter: &Value) -> Value {
    if let Value::Seq(entries) = counter {
        Value::Seq(entries.iter().map(replenished).collect())
    } else if let Value::Function(entries) = counter {
        let entries = entries.iter().map(|(key, entry)| (key, replenished(entry)));
        Value::function(entries.collect())
    } else if *counter == Value::Int(0) {
        Value::Int(1)
    } else {
        counter.clone()
    }
}
