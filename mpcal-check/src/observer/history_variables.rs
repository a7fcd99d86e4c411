//! The values of the history variables, which no node computes.
//!
//! The interpreter repeats each step that may assign one, from the observer's state and with the values that the node has
//! read. The paths that end in the node's new state give the new values. If there is no such path, or if they disagree,
//! the variables become unknown.
//!
//! The variables are [ghosts](super::ghost), so a crash undoes the assignments of the steps that it loses.

use mpcal_exec::{Process, Program, State, Transition};
use mpcal_runtime::Inspection;
use mpcal_values::Value;
use mpcal_values::operators::{value_at, value_index_mut};
use mpcal_values::steps::Access;

use super::{ObservedVariable, Observer, function};
use crate::engine::context::ModelContext;

/// The remedy for a step that the simulation cannot follow.
const USE_TRACE: &str = "check this property with `mpcal-build trace check`";

/// A step of a process, as the observer saw it.
pub(super) struct ObservedStep {
    /// The process before the step.
    pub(super) process: Process,
    snapshot: Inspection,
    accesses: Vec<Access>,
    /// The global variables before the step.
    before: Vec<Value>,
    /// The global variables after the step. Only the plain ones are up to date.
    after: Vec<Value>,
    /// The indices of the process's plain variables that the nodes expose.
    plain: Vec<usize>,
    /// The indices of the global variables that had no known value.
    hidden: Vec<usize>,
}

impl Observer {
    /// Describes the step of process `n` from `before` to the current state.
    pub(super) fn observed_step(
        &self,
        n: usize,
        mut before: State,
        snapshot: &Inspection,
        accesses: &[Access],
    ) -> ObservedStep {
        let program = &self.shared.program;
        let index = |variable: &ObservedVariable| match variable {
            ObservedVariable::Global(at) => Some(*at),
            ObservedVariable::Of(..) => None,
        };
        let hidden: Vec<_> = self.hidden.keys().filter_map(index).collect();
        let plain = program
            .refs(&self.shared.first[n])
            .filter(|parameter| !parameter.is_mapped)
            .filter_map(|parameter| index(&ObservedVariable::behind(&parameter, n)))
            .filter(|at| !hidden.contains(at));

        // A read without a value has blocked.
        let completed = accesses.iter().filter(|access| access.value.is_some());
        ObservedStep {
            process: before.processes.swap_remove(n),
            snapshot: snapshot.clone(),
            accesses: completed.cloned().collect(),
            before: before.globals,
            after: self.state.globals.clone(),
            plain: plain.collect(),
            hidden,
        }
    }

    /// Hides the history variables that process `n` assigns in the model if it reads `crash`, which no node does.
    pub(super) fn hide_history_of_crash(&mut self, n: usize, crash: &Access) {
        let program = &self.shared.program;
        let process = &self.state.processes[n];
        if !program.may_write_history(process) {
            return;
        }

        let successors =
            program.repeat_step(&self.state.globals, process, std::slice::from_ref(crash));
        for (at, value) in successors.ways.iter().flat_map(|way| &way.globals) {
            let at = usize::from(*at);
            if program.history_of(process).contains(&at) && *value != self.state.globals[at] {
                let why =
                    format!("a crash branch assigns, and no node takes such a branch: {USE_TRACE}");
                self.hidden
                    .entry(ObservedVariable::Global(at))
                    .or_insert(why);
            }
        }
    }
}

impl ObservedStep {
    /// Returns the values of the process's history variables after the step, or the reason why they are unknown.
    /// `history` has the index and the current value of each history variable, which is `None` if it is unknown.
    pub(super) fn history_after(
        &self,
        model: &ModelContext,
        history: &[(usize, Option<&Value>)],
    ) -> Result<Vec<Value>, String> {
        let program = &model.program;
        let mut globals = self.before.clone();
        let mut unknown = self.hidden.clone();
        for (at, value) in history {
            match value {
                Some(value) => globals[*at].clone_from(value),
                None => unknown.push(*at),
            }
        }

        let failure = |reason: &str| {
            let name = model.name(&self.process);
            format!(
                "is unknown since {name} took {}, {reason}",
                self.process.label()
            )
        };
        let successors = program.repeat_step(&globals, &self.process, &self.accesses);
        let mut touched = successors.touched.iter().map(|at| usize::from(*at));
        if let Some(at) = touched.find(|at| unknown.contains(at)) {
            let name = program.globals().nth(at).unwrap_or_default();
            return Err(failure(&format!(
                "which uses the unknown value of {name}: {USE_TRACE}"
            )));
        }

        let own = program.history_of(&self.process);
        let matching = successors
            .ways
            .iter()
            .filter(|way| self.ends_like(program, way));
        let mut outcomes = matching.map(|way| {
            let values = own.iter().map(|at| value_after(way, &globals, *at).clone());
            values.collect::<Vec<_>>()
        });

        let Some(first) = outcomes.next() else {
            return Err(failure(
                "which the model does not allow: check the step's assertions, and give the model's configuration the \
                 constants of the run",
            ));
        };
        if outcomes.any(|other| other != first) {
            return Err(failure(
                "and made a choice that only a history variable shows: store the choice in a local variable too",
            ));
        }
        Ok(first)
    }

    /// Returns `true` if `transition` leads to the state that the node has reported.
    fn ends_like(&self, program: &Program, transition: &Transition) -> bool {
        let Inspection {
            label, variables, ..
        } = &self.snapshot;
        let mut reported = transition.process.clone();
        program.restore(&mut reported, label, variables);

        let has_same_value =
            |at: &usize| *value_after(transition, &self.before, *at) == self.after[*at];
        reported.label() == transition.process.label()
            && program
                .variables(&reported)
                .eq(program.variables(&transition.process))
            && self.plain.iter().all(has_same_value)
    }

    /// Removes from this step's states the changes that the earlier step `undone` made to plain variables.
    ///
    /// The step did not depend on them, but an assignment to a history variable may read any process's variables.
    pub(super) fn revert(&mut self, undone: &Self) {
        for &at in &undone.plain {
            let (old, new) = (&undone.before[at], &undone.after[at]);
            for globals in [&mut self.before, &mut self.after] {
                revert(&mut globals[at], old, new);
            }
        }
    }
}

/// Undoes the change from `old` to `new` in `current`, whose other entries may have changed since.
fn revert(current: &mut Value, old: &Value, new: &Value) {
    if old == new {
        return;
    }
    if current == new {
        return current.clone_from(old);
    }

    for (key, changed) in function(new).unwrap_or_default().iter() {
        if let (Ok(entry), Ok(original)) = (value_index_mut(current, &key), value_at(old, &key))
            && original != changed
        {
            entry.clone_from(original);
        }
    }
}

/// Returns the value of the global variable `at` after `transition`, which starts from `globals`.
fn value_after<'v>(transition: &'v Transition, globals: &'v [Value], at: usize) -> &'v Value {
    let mut assigned = transition.globals.iter();
    let found = assigned.rfind(|(index, _)| usize::from(*index) == at);
    found.map_or(&globals[at], |(_, value)| value)
}
