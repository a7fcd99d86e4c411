//! Idle states, in which the processes wait only because the check has used up its `Requests`.
//!
//! Real clients have no such limit, so an idle state is not a deadlock. A state is idle only if *every* waiting process
//! has a witness: a run with [further requests](supply), in which no step fails and that process takes a step. One
//! witness for all would let a front end that always takes a request hide each deadlock behind it.
//!
//! In most services, a single request wakes each process, so that is tried first. Then two searches take turns. A
//! breadth-first one finds the rare request that wakes a process. Random walks find the process that needs several
//! related requests, such as a deletion after an insertion. Both are bounded, so they can miss a witness, and the state
//! then counts as a deadlock, as in TLC.

mod counter_uses;
mod memo;
mod supply;

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

pub(crate) use self::supply::Offer;
use self::supply::{Supply, Turn, Turns};
use super::fault::Fault;
use super::program::{Program, State};
use super::section::Transition;

/// The growing efforts, as the numbers of walks and of states for the breadth-first search.
const EFFORTS: [(usize, usize); 3] = [(2, 16), (16, 200), (256, 2_000)];

/// The number of first steps of each process that are tried before any search.
const FIRST_STEP_COUNT: usize = 64;

/// The number of turns that each process has in a walk.
const TURN_COUNT: usize = 64;

/// The number of requests in a walk. With many more, a step that takes subsets of the stored ones would never end.
const REQUEST_COUNT: usize = 12;

/// The number of transitions of one process beyond which a walk ends, because the next request could multiply them.
const MAX_TRANSITIONS: usize = 1_000;

/// The test that tells the idle states of one program from its deadlocks.
pub struct IdleTest {
    supply: Supply,
}

/// The reason why a state without steps is not idle.
#[derive(Clone)]
pub struct Deadlock {
    /// The indices of the processes that have no witness.
    pub processes: Vec<usize>,
    /// The first failure of a step that the search for witnesses has met.
    pub fault: Option<Fault>,
}

impl IdleTest {
    /// Prepares the test, or returns `None` if no process has a parameter that is mapped via `Requests`.
    #[must_use]
    pub fn new(program: &Program) -> Option<Self> {
        Supply::new(program).map(|supply| Self { supply })
    }

    /// Returns a lower bound on the values that the test gives a counter which it has refilled.
    #[must_use]
    pub fn least_refill(&self, program: &Program) -> i64 {
        self.supply.least_refill(program)
    }

    /// Returns `None` if `state`, which has no step, is idle. `program` must be the one that the test was prepared for.
    #[must_use]
    pub fn find_deadlock(&self, program: &Program, state: &State) -> Option<Deadlock> {
        let indices = 0..state.processes.len();
        let waiting: Vec<_> = indices
            .clone()
            .filter(|index| !state.processes[*index].has_ended())
            .collect();

        // A user's `Next` can forbid a step that needs no request, and then requests are not what is missing.
        let has_step = |index: &usize| self.supply.has_own_step(program, state, *index);
        if waiting.is_empty() || waiting.iter().any(has_step) {
            return Some(Deadlock {
                processes: indices.collect(),
                fault: None,
            });
        }

        let mut search = WitnessSearch {
            program,
            supply: &self.supply,
            start: Position {
                state: self.supply.replenished(program, state),
                id_count: 0,
            },
            stuck: waiting,
            fault: None,
        };
        search.run();

        (!search.stuck.is_empty()).then_some(Deadlock {
            processes: search.stuck,
            fault: search.fault,
        })
    }
}

/// A state of a run with further requests.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Position {
    state: State,
    /// The number of ids that further requests have used.
    id_count: i64,
}

impl Position {
    /// Takes a step of the process with this `index`.
    fn advance(&mut self, index: usize, turn: &Turn) {
        let Transition { globals, process } = &turn.transition;
        self.state.processes[index].clone_from(process);
        for (at, value) in globals {
            self.state.globals[usize::from(*at)].clone_from(value);
        }
        self.id_count = turn.id_count;
    }
}

/// The search for the witnesses of one state.
struct WitnessSearch<'p> {
    program: &'p Program,
    supply: &'p Supply,
    start: Position,
    /// The indices of the waiting processes that have no witness yet.
    stuck: Vec<usize>,
    fault: Option<Fault>,
}

impl WitnessSearch<'_> {
    fn run(&mut self) {
        self.wake_directly();
        if self.stuck.is_empty() {
            return;
        }

        // A fixed seed gives a state the same verdict in every search.
        let mut random = fastrand::Rng::with_seed(0);

        for (walk_count, max_states) in EFFORTS {
            for _ in 0..walk_count {
                self.walk(&mut random);
                if self.stuck.is_empty() {
                    return;
                }
            }

            let is_exhaustive = self.search_breadth_first(max_states);
            if is_exhaustive || self.stuck.is_empty() {
                return;
            }
        }
    }

    /// Returns at most `max_count` successful steps of the process with this `index`. Any of them completes its witness.
    fn turns(&mut self, position: &Position, index: usize, max_count: usize) -> Arc<Turns> {
        // The last witness needs only one step, and a step can have very many paths.
        let is_last = self.stuck == [index];
        let max_count = if is_last { 1 } else { max_count };

        let found = self.supply.turns(self.program, position, index, max_count);
        let (turns, fault) = &*found;
        self.fault = self.fault.take().or_else(|| fault.clone());
        if !turns.is_empty() {
            self.stuck.retain(|other| *other != index);
        }
        found
    }

    /// Finds the witnesses of at most two steps. These steps read little of the state, so most are memoized.
    fn wake_directly(&mut self) {
        let start = self.start.clone();
        for index in 0..start.state.processes.len() {
            let (turns, _) = &*self.turns(&start, index, FIRST_STEP_COUNT);
            for turn in turns {
                let mut next = start.clone();
                next.advance(index, turn);
                for stuck in self.stuck.clone() {
                    self.turns(&next, stuck, 1);
                }
                if self.stuck.is_empty() {
                    return;
                }
            }
        }
    }

    /// Lets the processes take random steps in turn.
    fn walk(&mut self, random: &mut fastrand::Rng) {
        let mut position = self.start.clone();
        let process_count = position.state.processes.len();
        let mut request_count = 0;
        let mut blocked_count = 0;

        for index in (0..process_count).cycle().take(TURN_COUNT * process_count) {
            let (turns, _) = &*self.turns(&position, index, MAX_TRANSITIONS + 1);
            if self.stuck.is_empty() || turns.len() > MAX_TRANSITIONS {
                return;
            }

            let is_allowed = |turn: &&Turn| request_count < REQUEST_COUNT || !turn.takes_request;
            let turns: Vec<_> = turns.iter().filter(is_allowed).collect();
            let Some(turn) = random.choice(turns) else {
                blocked_count += 1;
                if blocked_count == process_count {
                    return;
                }
                continue;
            };

            blocked_count = 0;
            request_count += usize::from(turn.takes_request);
            position.advance(index, turn);
        }
    }

    /// Expands at most `max_states` states. Returns `true` if these are all that further requests can lead to.
    fn search_breadth_first(&mut self, max_states: usize) -> bool {
        let mut seen = HashSet::from([self.start.clone()]);
        let mut frontier = VecDeque::from([self.start.clone()]);
        let mut is_exhaustive = true;

        for remaining in (0..max_states).rev() {
            let Some(position) = frontier.pop_front() else {
                return is_exhaustive;
            };

            for index in 0..position.state.processes.len() {
                // Successors beyond the limit would never be expanded, so only a stuck process is still worth running.
                let was_stuck = self.stuck.contains(&index);
                if !was_stuck && frontier.len() >= remaining {
                    is_exhaustive = false;
                    continue;
                }

                let (turns, _) = &*self.turns(&position, index, max_states);
                if self.stuck.is_empty() {
                    return false;
                }
                is_exhaustive &= turns.len() < max_states;

                for turn in turns {
                    let mut next = position.clone();
                    next.advance(index, turn);
                    if !seen.insert(next.clone()) {
                        continue;
                    }

                    // Following a request from one process to the next wakes a long pipeline within the limit.
                    if was_stuck {
                        frontier.push_front(next);
                    } else {
                        frontier.push_back(next);
                    }
                }
            }
        }
        false
    }
}
