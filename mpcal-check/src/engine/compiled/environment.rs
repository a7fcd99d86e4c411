//! Checks the recorded history of a real resource against its specification, which is one mapping macro of a model.
//!
//! The check runs a reduced copy of the model, called the *environment*. The environment has three parts:
//!
//! - The generated code of the macro. This code is captured while the parameters of the model's archetypes are bound.
//! - The variables that the macro accesses.
//! - The processes that change those variables without using the macro.
//!
//! Each process that does use the macro is replaced by a *replay process*, which repeats the recorded reads and writes.
//! A best-first search then looks for an execution of the environment that produces the recorded history.

use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashSet};
use std::sync::Arc;

use fastrand::Rng;
use mpcal_runtime::value::{Data, EvalError, Value};
use mpcal_runtime::{
    Abort, Access, AccessRecorder, Archetype, MappingMacro, Model, Section, StepResult,
    initial_states, record_accesses,
};
use parking_lot::Mutex;

use super::component::{ComponentInterners, Components};
use crate::engine::memo::SectionRunner;

/// The number of random walks that are taken through the model to discover how its processes use the mapping macro.
const WALKS: usize = 40;
/// The number of steps that each random walk attempts.
const STEPS: usize = 250;

/// The limit on the work for checking one recorded history against the mapping macro. The check gives up after it has
/// visited this many states.
const MAX_STATES: usize = 20_000;

/// One read or write that a process makes on a variable that is mapped by the mapping macro `T`.
pub(crate) type MacroAccess<T> = Access<<T as MappingMacro>::Index, <T as MappingMacro>::Write>;

/// An `await` that rejects about a third of all values that a read can yield. The number selects them.
#[derive(Clone, Copy)]
pub(crate) struct Guard(pub(crate) u64);

impl Guard {
    /// Blocks the critical section if the guard rejects `value`.
    pub(crate) fn admit(self, value: &impl Data) -> StepResult<()> {
        let mix = |hash: u64, byte: u8| Rng::with_seed(hash ^ u64::from(byte)).u64(..);
        let hash = value.to_value().to_string().bytes().fold(self.0, mix);
        if hash.is_multiple_of(3) {
            return Err(Abort::Retry);
        }
        Ok(())
    }
}

/// The record of one critical section that a process ran on the resource under test: its reads and writes, its start
/// time and its outcome.
pub(crate) struct ResourceEvent<T: MappingMacro> {
    pub(crate) accesses: Vec<MacroAccess<T>>,
    /// The guard on each read.
    pub(crate) guard: Option<Guard>,
    /// The time at which the critical section started, on a logical clock that all processes share. The clock ticks
    /// whenever any critical section starts or ends.
    pub(crate) started: usize,
    pub(crate) ended: EventOutcome<T::Read>,
}

/// The way in which a critical section on the resource under test ended. `R` is the type of the values that it read.
#[derive(Clone)]
pub(crate) enum EventOutcome<R> {
    /// The critical section committed. The first field holds the values that it read. The second is the logical time at
    /// which the test observed the commit.
    Committed(Vec<R>, usize),
    /// The process crashed, so the critical section may or may not have committed.
    Crashed,
    /// The critical section is blocked forever.
    BlockedForever,
}

/// The record of one test run on a real resource. For each process, it lists the critical sections that the process
/// ran, in program order.
pub(crate) type History<T> = Vec<Vec<ResourceEvent<T>>>;

/// The result of checking a recorded history against a mapping macro, by searching for an execution of the macro that
/// produces the history.
pub(crate) enum HistoryCheck {
    /// Some execution of the mapping macro produces the recorded history.
    Allowed,
    /// No execution of the mapping macro produces the recorded history. Each string says why one process cannot
    /// continue.
    Forbidden(Vec<String>),
    /// The check gave up. It visited too many states before it could decide if the mapping macro can produce the
    /// recorded history.
    Inconclusive,
}

/// Optional requirements for checking a resource's recorded history against its mapping macro. The macro must always be
/// able to produce the recorded values. These rules add conditions on ordering and on blocking.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HistoryRules {
    /// `true` to require real-time order, as in linearizability: an event that ended before another event started must
    /// come first, even across processes.
    pub(crate) real_time_order: bool,
    /// `true` to require that the real resource blocks only when the mapping macro does. If a critical section blocked
    /// forever on the resource, the macro must block that section too.
    pub(crate) requires_progress: bool,
}

/// A process of the model that uses the mapping macro.
pub(crate) struct MacroUser<T: MappingMacro> {
    pub(crate) id: Value,
    /// The reads and writes that this process was seen to make through the mapping macro, during random walks of the
    /// model. Test cases draw their operations from this list.
    pub(crate) uses: Vec<MacroAccess<T>>,
    events: SharedHistory<T>,
}

/// The recorded critical sections of one process, and the error messages from replaying them against the mapping macro.
/// A message is added when the macro yields a different value for a read than the real resource did.
type ProcessHistory<T> = (Vec<ResourceEvent<T>>, BTreeSet<String>);

/// A shared handle to the recorded critical sections of one process. The history check holds one clone, and the
/// [`ReplayProcess`] that replays those sections against the mapping macro holds another.
struct SharedHistory<T: MappingMacro>(Arc<Mutex<ProcessHistory<T>>>);

impl<T: MappingMacro> Clone for SharedHistory<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

/// A reduced copy of a model, which serves as the specification when a real resource is tested against the mapping
/// macro `T`. It consists of the macro, the variables that the macro accesses, and the processes that influence those
/// variables.
pub(crate) struct Environment<T: MappingMacro> {
    /// The variables and processes of the reduced model. They are in this order:
    ///
    /// 1. The model's variables.
    /// 2. The model's processes that affect the mapping macro's variables without using the macro.
    /// 3. For each process that does use the macro, a stand-in that replays its recorded reads and writes.
    components: Components,
    pub(crate) users: Vec<MacroUser<T>>,
    starts: Vec<Vec<u32>>,
}

impl<T: MappingMacro> Environment<T> {
    /// Builds the specification against which a resource is tested: a copy of the model `M`, reduced to the parts that
    /// affect the mapping macro `T`. `constants` holds the values of the model's constants.
    ///
    /// # Errors
    ///
    /// Returns `Err` if an initial value cannot be evaluated.
    pub(crate) fn new<M: Model>(constants: &Arc<M::Constants>) -> Result<Self, EvalError> {
        let tables = ComponentInterners::default();
        let mut starts =
            initial_states(|| Ok(Components::new(&M::new(constants)?, constants, &tables)?.row()))?;
        let model = M::new(constants)?;
        let (components, found) =
            record_accesses::<T, _>(|| Components::new(&model, constants, &tables));
        let mut components = components?;
        let changed = walk(&mut components, &starts);
        let mut uses: BTreeMap<Value, (AccessRecorder<T>, Vec<_>)> = BTreeMap::new();
        for resource in found {
            for (process, access) in resource.uses() {
                uses.entry(process)
                    .or_insert_with(|| (resource.clone(), Vec::new()))
                    .1
                    .push(access);
            }
        }
        let mut users = Vec::new();
        let first = components.processes.len();
        for (id, (resource, uses)) in uses {
            let events = SharedHistory(Arc::new(Mutex::new((Vec::new(), BTreeSet::new()))));
            components.add(
                ReplayProcess {
                    id: id.clone(),
                    resource,
                    events: events.clone(),
                    at: 0,
                },
                &tables,
            );
            users.push(MacroUser { id, uses, events });
        }
        let begins: Vec<u32> = components.processes[first..]
            .iter_mut()
            .map(|process| process.state_id())
            .collect();
        starts.iter_mut().for_each(|row| row.extend(&begins));
        let mut environment = Self {
            components,
            users,
            starts,
        };
        let touched = environment.touched(first);
        environment.retain_relevant(first, &touched, &changed);
        Ok(environment)
    }

    /// Returns the indices of the variables that the mapping macro accesses. They are found by running each known read
    /// and write through the macro once.
    ///
    /// These trial runs use the `ReplayProcess` instances, and `first` is the process index of the first of them.
    fn touched(&mut self, first: usize) -> BTreeSet<u16> {
        let row = self.starts[0].clone();
        let mut touched = BTreeSet::new();
        for (n, user) in self.users.iter().enumerate() {
            for access in &user.uses {
                let event = ResourceEvent::attempt(access.clone());
                user.events.0.lock().0 = vec![event];
                touched.extend(self.components.run(first + n, &row).0);
            }
        }
        touched
    }

    /// Removes the model's processes that are not needed to check a recorded history against the mapping macro.
    ///
    /// A process that uses the macro is removed, because a `ReplayProcess` repeats its recorded accesses instead. Any
    /// other process is kept only if it can influence the macro's variables, which are listed in `touched`. The
    /// influence may be direct or through other kept processes (cone-of-influence reduction).
    fn retain_relevant(
        &mut self,
        first: usize,
        touched: &BTreeSet<u16>,
        changed: &[(BTreeSet<u16>, BTreeSet<u16>)],
    ) {
        let is_user = |n: usize| {
            self.users
                .iter()
                .any(|user| user.id == self.components.processes[n].id())
        };
        let mut touched = touched.clone();
        let mut kept: BTreeSet<usize> = BTreeSet::new();
        loop {
            let more = (0..first).find(|n| {
                !kept.contains(n) && !is_user(*n) && !changed[*n].1.is_disjoint(&touched)
            });
            let Some(more) = more else { break };
            kept.insert(more);
            touched.extend(&changed[more].0);
        }
        let variables = self.components.variables.len();
        let stays = |at: usize| {
            at < variables || at >= variables + first || kept.contains(&(at - variables))
        };
        for row in &mut self.starts {
            *row = row
                .iter()
                .enumerate()
                .filter(|(at, _)| stays(*at))
                .map(|(_, value)| *value)
                .collect();
        }
        let mut n = 0;
        self.components.processes.retain(|_| {
            n += 1;
            n > first || kept.contains(&(n - 1))
        });
    }

    /// Finds out which of `writes` the mapping macro would accept if nobody ever read from it. For example, a bounded
    /// queue accepts writes only until it is full. Returns one flag for each write.
    ///
    /// The writes are applied in order. Each is paired with the index in `users` of the process that makes it.
    pub(crate) fn accepted_writes(&mut self, writes: &[(usize, MacroAccess<T>)]) -> Vec<bool> {
        let first = self.first_replay_index();
        let mut row = self.starts[0].clone();
        let mut fits = Vec::new();
        for (n, access) in writes {
            let event = ResourceEvent::attempt(access.clone());
            self.users[*n].events.0.lock().0 = vec![event];
            let place = self.components.variables.len() + first + n;
            let begin = row[place];
            let ways = self.components.run(first + n, &row).1.transitions;
            fits.push(!ways.is_empty());
            if let Some(way) = ways.first() {
                apply_changes(&mut row, &way.changes);
                row[place] = begin;
            }
        }
        fits
    }

    /// Returns the index of the first `ReplayProcess`. The replay processes come after the model's own processes.
    fn first_replay_index(&self) -> usize {
        self.components.processes.len() - self.users.len()
    }

    /// Checks if the mapping macro allows `history`, the recorded reads and writes of a real resource. Searches the
    /// reduced model for an execution that produces the same values and obeys `rules`.
    pub(crate) fn check_history(
        &mut self,
        history: History<T>,
        rules: HistoryRules,
    ) -> HistoryCheck {
        let ends: Vec<usize> = history
            .iter()
            .map(|events| {
                events
                    .iter()
                    .filter(|e| !matches!(e.ended, EventOutcome::BlockedForever))
                    .count()
            })
            .collect();
        let times: Vec<Vec<(usize, usize)>> = history
            .iter()
            .map(|events| {
                events
                    .iter()
                    .map(|event| (event.started, event.end_time()))
                    .collect()
            })
            .collect();
        for (user, events) in self.users.iter().zip(history) {
            *user.events.0.lock() = (events, BTreeSet::new());
        }
        let first = self.first_replay_index();
        // Best-first search. The priority rises with each replayed event and falls with each step of the environment. A
        // `cut` holds the number of events that each user has replayed.
        let start = |row: &Vec<u32>| (0, 0, row.clone(), vec![0; ends.len()]);
        let mut open: BinaryHeap<(isize, usize, Vec<u32>, Vec<usize>)> =
            self.starts.iter().map(start).collect();
        let mut seen = HashSet::new();
        let mut furthest = (self.starts[0].clone(), vec![0; ends.len()]);
        while let Some((promise, _, row, cut)) = open.pop() {
            if cut.iter().sum::<usize>() >= furthest.1.iter().sum() {
                furthest = (row.clone(), cut.clone());
            }
            if cut == ends
                && (!rules.requires_progress || self.unblocked(&row, &cut, &times).is_empty())
            {
                return HistoryCheck::Allowed;
            }
            if seen.len() > MAX_STATES {
                return HistoryCheck::Inconclusive;
            }
            for n in 0..self.components.processes.len() {
                let user = n.checked_sub(first);
                if user.is_some_and(|user| {
                    cut[user] == ends[user] || rules.real_time_order && is_late(&times, &cut, user)
                }) {
                    continue;
                }
                for way in self.components.run(n, &row).1.transitions {
                    let mut row = row.clone();
                    let mut cut = cut.clone();
                    apply_changes(&mut row, &way.changes);
                    let promise = promise + if user.is_some() { 1 } else { -1 };
                    if let Some(user) = user {
                        cut[user] += 1;
                    }
                    if seen.insert(row.clone()) {
                        open.push((promise, seen.len(), row, cut));
                    }
                }
            }
        }
        HistoryCheck::Forbidden(self.reasons(&furthest.0, &furthest.1, &ends, &times))
    }

    /// Returns the processes that should not have blocked. Each of them blocked forever in the recorded history, but
    /// the mapping macro lets it take a step in the state `row`.
    fn unblocked(
        &mut self,
        row: &[u32],
        cut: &[usize],
        times: &[Vec<(usize, usize)>],
    ) -> Vec<usize> {
        let first = self.first_replay_index();
        let waits = (0..cut.len()).filter(|n| cut[*n] < times[*n].len());
        waits
            .filter(|n| !self.components.run(first + n, row).1.transitions.is_empty())
            .collect()
    }

    /// Explains why the mapping macro rejects a recorded history. `row` is the state in which the search had replayed
    /// the most events. The result has one line for each process whose next recorded event does not fit that state.
    fn reasons(
        &mut self,
        row: &[u32],
        cut: &[usize],
        ends: &[usize],
        times: &[Vec<(usize, usize)>],
    ) -> Vec<String> {
        let first = self.first_replay_index();
        let mut reasons = Vec::new();
        for n in (0..cut.len()).filter(|n| cut[*n] < ends[*n]) {
            self.users[n].events.0.lock().1.clear();
            let outcomes = self.components.run(first + n, row).1;
            let found = std::mem::take(&mut self.users[n].events.0.lock().1);
            let why = match found.into_iter().collect::<Vec<_>>().join(", or ") {
                _ if !outcomes.transitions.is_empty() => {
                    "could proceed, but another operation had finished before its next one started"
                        .to_owned()
                }
                why if !why.is_empty() => why,
                _ => outcomes
                    .failure
                    .map_or("is blocked in the macro".to_owned(), |failure| {
                        failure.to_string()
                    }),
            };
            reasons.push(format!("process {}: {why}", self.users[n].id));
        }
        if cut == ends {
            for n in self.unblocked(row, cut, times) {
                reasons.push(format!(
                    "process {} is blocked forever, but the macro allows it to proceed",
                    self.users[n].id
                ));
            }
        }
        reasons
    }
}

/// Discovers which variables each process uses, by taking random walks through the model from the initial states
/// `starts`.
///
/// Returns two sets of variable indices per process: the variables that the process accessed, and those that it
/// changed.
fn walk(components: &mut Components, starts: &[Vec<u32>]) -> Vec<(BTreeSet<u16>, BTreeSet<u16>)> {
    let mut rng = Rng::with_seed(1);
    let variables = components.variables.len() as u32;
    let mut found = vec![(BTreeSet::new(), BTreeSet::new()); components.processes.len()];
    for _ in 0..WALKS {
        let mut row = starts[rng.usize(..starts.len())].clone();
        for _ in 0..STEPS {
            let n = rng.usize(..found.len());
            let (touched, outcomes) = components.run(n, &row);
            found[n].0.extend(touched);
            if outcomes.transitions.is_empty() {
                continue;
            }
            let way = &outcomes.transitions[rng.usize(..outcomes.transitions.len())];
            found[n].1.extend(
                way.changes
                    .iter()
                    .filter(|[at, _]| *at < variables)
                    .map(|[at, _]| *at as u16),
            );
            apply_changes(&mut row, &way.changes);
        }
    }
    found
}

fn apply_changes(row: &mut [u32], changes: &[[u32; 2]]) {
    changes
        .iter()
        .for_each(|[at, value]| row[*at as usize] = *value);
}

/// Returns `true` if replaying the next event of the process `user` would violate real-time order. That is the case if
/// another process has an unreplayed event that ended before `user`'s event started.
fn is_late(times: &[Vec<(usize, usize)>], cut: &[usize], user: usize) -> bool {
    let next = |n: usize| times[n].get(cut[n]);
    let began = next(user).map_or(0, |(started, _)| *started);
    (0..cut.len()).any(|n| next(n).is_some_and(|(_, known)| *known < began))
}

impl<T: MappingMacro> ResourceEvent<T> {
    /// Returns a critical section with one access, whose read may yield any value.
    fn attempt(access: MacroAccess<T>) -> Self {
        Self {
            accesses: vec![access],
            guard: None,
            started: 0,
            ended: EventOutcome::BlockedForever,
        }
    }

    /// Returns the logical time at which this recorded critical section was seen to commit. Returns `usize::MAX` if the
    /// section was interrupted by a crash or blocked forever.
    fn end_time(&self) -> usize {
        match self.ended {
            EventOutcome::Committed(_, at) => at,
            EventOutcome::Crashed | EventOutcome::BlockedForever => usize::MAX,
        }
    }
}

/// A stand-in for a model process while a recorded history is checked. Each of its steps repeats the reads and writes
/// of one recorded critical section through the mapping macro.
///
/// The step is disabled if the macro blocks, or if a read yields a value other than the recorded one.
struct ReplayProcess<T: MappingMacro> {
    id: Value,
    resource: AccessRecorder<T>,
    events: SharedHistory<T>,
    at: u32,
}

impl<T: MappingMacro> Archetype for ReplayProcess<T> {
    type State = u32;

    fn name(&self) -> &'static str {
        "process"
    }

    fn process(&self) -> Value {
        self.id.clone()
    }

    fn label_of(_: &u32) -> &'static str {
        "uses"
    }

    fn is_done(&self) -> bool {
        self.at as usize >= self.events.0.lock().0.len()
    }

    fn state(&self) -> &u32 {
        &self.at
    }

    fn state_mut(&mut self) -> &mut u32 {
        &mut self.at
    }

    fn is_local(&self) -> bool {
        false
    }

    fn step(&mut self, section: &mut Section) -> StepResult<()> {
        let (events, mismatches) = &mut *self.events.0.lock();
        let event = &events[self.at as usize];
        self.at += 1;
        if matches!(event.ended, EventOutcome::Crashed) && section.either(2) == 1 {
            return Ok(());
        }
        let mut reads = match &event.ended {
            EventOutcome::Committed(reads, _) => reads.iter(),
            EventOutcome::Crashed | EventOutcome::BlockedForever => [].iter(),
        };
        for access in &event.accesses {
            match access {
                Access::Write(index, value) => {
                    self.resource.write(section, index, value.clone())?
                }
                Access::Read(index) => {
                    let found = self.resource.read(section, index)?;
                    if let Some(seen) = reads.next().filter(|seen| **seen != found) {
                        let [found, seen] = [found, seen.clone()].map(|value| value.to_value());
                        mismatches.insert(format!(
                            "a read returned {seen}, but the macro yields {found}"
                        ));
                        return Err(Abort::Retry);
                    }
                    event.guard.map_or(Ok(()), |guard| guard.admit(&found))?;
                }
            }
        }
        Ok(())
    }
}
