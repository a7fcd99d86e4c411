//! Idle states, in which the processes wait only because the check has used up its `Requests`.
//!
//! Real clients have no such limit, so an idle state is not a deadlock. Further requests must lead to a step of *every*
//! waiting process. Otherwise a front end that always takes a request would hide each deadlock behind it.
//!
//! Two searches take turns. A breadth-first one finds the rare request that wakes a process at once. Random walks find
//! the process that needs several related requests, such as a deletion after an insertion.

use std::collections::{HashSet, VecDeque};
use std::ops::ControlFlow;

use mpcal_values::Value;

use super::context::EvalContext;
use super::program::{Process, Program, State, VariableLocation};
use super::section::{PathStop, Transition};
use crate::ir::resolved::{Argument, Standard, VariableId};

/// The values that a used-up counter gets, in turn. A model may use its counter as an index into its workload, which
/// needs a small value, or as a request id, which needs an unused one.
const REFILLS: [i64; 3] = [100, 1, 2];

/// The growing efforts for each refill, as the numbers of walks and of states for the breadth-first search. After the
/// last one, the state counts as a deadlock, as in TLC.
const EFFORTS: [(usize, usize); 3] = [(2, 16), (16, 200), (128, 2_000)];

/// The number of turns that each process has in a walk.
const TURN_COUNT: usize = 64;

/// The number of requests in a walk. With many more, a step that takes subsets of the stored ones would never end.
const REQUEST_COUNT: usize = 12;

/// The number of transitions of one process beyond which a walk ends, because the next request could multiply them.
const MAX_TRANSITIONS: usize = 1_000;

impl Program {
    /// Returns `true` if some process has a parameter that is mapped via `Requests`.
    #[doc(hidden)]
    #[must_use]
    pub fn takes_requests(&self) -> bool {
        (0..self.model.processes.len())
            .any(|declaration| !self.request_counters(declaration).is_empty())
    }

    /// Returns `true` if further requests can lead to a step of each process that waits in `state`, which has no step.
    #[doc(hidden)]
    #[must_use]
    pub fn is_idle(&self, state: &State) -> bool {
        self.stuck_processes(state).is_empty()
    }

    /// Returns the indices of the waiting processes for which no further requests were found to lead to a step.
    #[doc(hidden)]
    #[must_use]
    pub fn stuck_processes(&self, state: &State) -> Vec<usize> {
        let mut stuck: Vec<_> = (0..state.processes.len())
            .filter(|index| !state.processes[*index].has_ended())
            .collect();

        // A user's `Next` can forbid a step that needs no request, and then requests are not what is missing.
        let is_enabled = |index: &usize| self.is_enabled(&state.globals, &state.processes[*index]);
        if stuck.is_empty() || stuck.iter().any(is_enabled) {
            return (0..state.processes.len()).collect();
        }

        let mut random = fastrand::Rng::with_seed(0);
        for (walk_count, max_states) in EFFORTS {
            for refill in REFILLS {
                for _ in 0..walk_count {
                    self.wake_by_walk(state, refill, &mut random, &mut stuck);
                    if stuck.is_empty() {
                        return stuck;
                    }
                }
                self.wake_by_search(state, refill, max_states, &mut stuck);
            }
        }
        stuck
    }

    /// Lets the processes take random steps in turn, and removes each one that becomes enabled from `stuck`.
    fn wake_by_walk(
        &self,
        start: &State,
        refill: i64,
        random: &mut fastrand::Rng,
        stuck: &mut Vec<usize>,
    ) {
        let process_count = start.processes.len();
        let mut state = start.clone();
        let mut request_count = 0;
        let mut blocked_count = 0;

        for index in (0..process_count).cycle().take(TURN_COUNT * process_count) {
            self.replenish(&mut state, refill);
            let process = &state.processes[index];
            stuck.retain(|other| *other != index || !self.is_enabled(&state.globals, process));
            if stuck.is_empty() || blocked_count == process_count {
                return;
            }

            let is_request = |way: &Transition| self.takes_request(&state.globals, process, way);
            let mut ways = self.run(&state.globals, process).ways;
            if ways.len() > MAX_TRANSITIONS {
                return;
            }

            ways.retain(|way| request_count < REQUEST_COUNT || !is_request(way));
            let Some(way) = random.choice(ways) else {
                blocked_count += 1;
                continue;
            };

            blocked_count = 0;
            request_count += usize::from(is_request(&way));
            advance(&mut state, index, way);
        }
    }

    /// Searches from `start` with unlimited requests, and removes each process that becomes enabled from `stuck`.
    fn wake_by_search(
        &self,
        start: &State,
        refill: i64,
        max_states: usize,
        stuck: &mut Vec<usize>,
    ) {
        let mut visited = HashSet::new();
        let mut frontier = VecDeque::from([start.clone()]);

        while let Some(mut state) = frontier.pop_front() {
            if stuck.is_empty() || visited.len() == max_states {
                return;
            }
            self.replenish(&mut state, refill);
            if !visited.insert(state.clone()) {
                continue;
            }

            let is_enabled =
                |index: &mut usize| self.is_enabled(&state.globals, &state.processes[*index]);
            let woken: Vec<_> = stuck.extract_if(.., is_enabled).collect();
            if stuck.is_empty() {
                return;
            }

            for (index, process) in state.processes.iter().enumerate() {
                for way in self.run(&state.globals, process).ways {
                    let mut next = state.clone();
                    advance(&mut next, index, way);

                    // Following a request from one process to the next wakes a long pipeline within the limit.
                    if woken.contains(&index) {
                        frontier.push_front(next);
                    } else if frontier.len() < max_states {
                        frontier.push_back(next);
                    }
                }
            }
        }
    }

    /// Returns `true` if the transition `way` of `process` changes a counter of requests.
    fn takes_request(&self, globals: &[Value], process: &Process, way: &Transition) -> bool {
        let is_changed = |variable: VariableId| match self.location(variable) {
            VariableLocation::Global(counter) => {
                let mut writes = way.globals.iter();
                writes.any(|(at, value)| *at == counter && *value != globals[usize::from(*at)])
            }
            VariableLocation::Local | VariableLocation::Observed(_) => {
                way.process.locals.get(&variable) != process.locals.get(&variable)
            }
        };
        self.request_counters(process.declaration)
            .into_iter()
            .any(is_changed)
    }

    fn replenish(&self, state: &mut State, refill: i64) {
        for process in &mut state.processes {
            for variable in self.request_counters(process.declaration) {
                let counter = match self.location(variable) {
                    VariableLocation::Global(at) => state.globals.get_mut(usize::from(at)),
                    VariableLocation::Local | VariableLocation::Observed(_) => {
                        process.locals.get_mut(&variable)
                    }
                };
                if let Some(counter) = counter {
                    *counter = replenished(counter, refill);
                }
            }
        }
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
    /// A path may fail instead. The model was not written for a refilled counter, which an assertion may reject.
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

/// Applies the transition `way` of the process with this `index`.
fn advance(state: &mut State, index: usize, way: Transition) {
    state.processes[index] = way.process;
    for (at, value) in way.globals {
        state.globals[usize::from(at)] = value;
    }
}

/// Returns a counter, or a function to counters, with `refill` in place of each 0.
fn replenished(counter: &Value, refill: i64) -> Value {
    if let Value::Seq(entries) = counter {
        Value::Seq(
            entries
                .iter()
                .map(|entry| replenished(entry, refill))
                .collect(),
        )
    } else if let Value::Function(entries) = counter {
        let entries = entries
            .iter()
            .map(|(key, entry)| (key, replenished(entry, refill)));
        Value::function(entries.collect())
    } else if *counter == Value::Int(0) {
        Value::Int(refill)
    } else {
        counter.clone()
    }
}
