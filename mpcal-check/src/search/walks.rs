//! Random walks through any [`System`]. They compute every successor of each state, so a specification has faster walks of
//! its own, in `engine/specification/walks`.

use std::ops::ControlFlow;

use fastrand::Rng;
use mpcal_values::EvalError;

use crate::model::system::{Action, StateStatus, System, Worker};
use crate::search::breadth_first::{Counterexample, SearchResult, merge_coverage};
use crate::search::limits::{Deadline, Limits, Phase, Progress, ProgressReporter};

/// The number of ids in the initial states from which walks start. A system with more contributes a uniform sample.
const MAX_SAMPLE_IDS: usize = 1 << 24;

/// The options of a search by random walks. Equal options produce the same walks on the same number of threads.
#[derive(Clone, Copy, Debug)]
pub struct Walks {
    /// The seed of the random number generator. Default: 0.
    pub seed: u64,
    /// The maximum number of steps in a walk. Default: 100, as in TLC.
    pub depth: u64,
    /// The number of walks. Default: 1000.
    pub count: u64,
}

impl Default for Walks {
    fn default() -> Self {
        Self {
            seed: 0,
            depth: 100,
            count: 1000,
        }
    }
}

/// The initial states from which walks start, or a uniform sample of them if there are very many.
pub(crate) struct InitialSample {
    ids: Vec<u32>,
    /// The first and the latest state that have been added, which the sample may lack.
    ends: Vec<u32>,
    width: usize,
    /// The number of states that have been added.
    count: usize,
    rng: Rng,
}

impl InitialSample {
    pub(crate) fn new(width: usize, seed: u64) -> Self {
        Self {
            ids: Vec::new(),
            ends: Vec::new(),
            width: width.max(1),
            count: 0,
            rng: Rng::with_seed(!seed),
        }
    }

    pub(crate) fn add(&mut self, state: &[u32]) {
        self.count += 1;
        self.ends.truncate(self.width);
        self.ends.extend_from_slice(state);

        if self.ids.len() < MAX_SAMPLE_IDS {
            return self.ids.extend_from_slice(state);
        }

        let position = self.rng.usize(..self.count);
        if let Some(replaced) = self.ids.chunks_exact_mut(self.width).nth(position) {
            replaced.copy_from_slice(state);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.ids.is_empty()
    }

    #[cfg(feature = "interpret")]
    pub(crate) fn first(&self) -> &[u32] {
        &self.ids[..self.width]
    }

    #[cfg(feature = "interpret")]
    pub(crate) fn states(&self) -> impl ExactSizeIterator<Item = &[u32]> {
        self.ids.chunks_exact(self.width)
    }

    /// Returns a random state. Among very many, it prefers the first and the last, which are the ends of their ranges.
    #[cfg(feature = "interpret")]
    pub(crate) fn choose_biased(&self, rng: &mut Rng) -> &[u32] {
        const MAX_UNBIASED: usize = 1 << 10;
        const END_PERCENT: u8 = 12;

        if self.count > MAX_UNBIASED && rng.u8(..100) < END_PERCENT {
            return &self.ends[rng.usize(..2) * self.width..][..self.width];
        }
        self.choose(rng)
    }

    pub(crate) fn choose(&self, rng: &mut Rng) -> &[u32] {
        &self.ids[rng.usize(..self.ids.len() / self.width) * self.width..][..self.width]
    }
}

/// Takes random walks from random initial states, and stops at the first safety violation.
///
/// Each step is chosen uniformly from the enabled transitions. Distinct states are not counted.
///
/// # Errors
///
/// Returns `Err` if an initial value cannot be evaluated.
pub fn random_walks<S: System>(
    system: &S,
    walks: Walks,
    limits: Limits,
    on_progress: &dyn Fn(Progress),
) -> Result<SearchResult, EvalError> {
    random_walks_until(system, walks, limits, &limits.deadline(), on_progress)
}

/// Implements [`random_walks`] with a clock that is already running.
pub(crate) fn random_walks_until<S: System>(
    system: &S,
    walks: Walks,
    limits: Limits,
    deadline: &Deadline,
    on_progress: &dyn Fn(Progress),
) -> Result<SearchResult, EvalError> {
    let mut worker = system.worker()?;
    let mut initial = InitialSample::new(system.width(), walks.seed);
    let mut failure = match sample_initial(system, &mut worker, deadline, &mut initial) {
        _ if deadline.is_abandoned(system) => None,
        sampled => sampled?,
    };
    let mut generated = u64::from(failure.is_some());
    let mut depth = u64::from(failure.is_some());
    let reporter = ProgressReporter::new(on_progress, deadline);
    let count = if initial.is_empty() || failure.is_some() {
        0
    } else {
        walks.count
    };
    for walk in 0..count {
        let left = walks.count - walk;
        reporter.tick(|elapsed| Progress {
            phase: Phase::Walks,
            generated,
            distinct: 0,
            depth,
            left,
            elapsed,
        });
        // Each walk has its own seed, so it can be repeated without the walks before it.
        let mut rng = Rng::with_seed(walks.seed.wrapping_add(walk));
        let first = initial.choose(&mut rng);
        let (found, seen) = take_walk(&mut worker, first, walks.depth, limits, deadline, &mut rng);
        generated += seen;
        depth = depth.max(seen);
        failure = found.filter(|_| !deadline.is_abandoned(system));
        if failure.is_some() || deadline.stops(system) {
            break;
        }
    }
    let incomplete = failure.is_none() && deadline.stops(system);
    let taken = merge_coverage(std::iter::once(worker.taken()));
    Ok(SearchResult {
        generated,
        distinct: 0,
        depth,
        failure,
        incomplete,
        taken,
        unkept: None,
    })
}

/// Fills `sample` with the initial states. Returns the first invalid one, if the system checks states on discovery.
fn sample_initial<S: System>(
    system: &S,
    worker: &mut S::Worker,
    deadline: &Deadline,
    sample: &mut InitialSample,
) -> Result<Option<Counterexample>, EvalError> {
    let mut invalid = None;
    system.each_initial(&mut |state| {
        sample.add(state);
        if system.checks_states_on_discovery() {
            let failure = worker.check_state(state).err();
            invalid = failure.is_some().then(|| Counterexample {
                failure,
                first: state.to_vec(),
                steps: Vec::new(),
            });
        }
        if invalid.is_some() || (sample.count.is_multiple_of(64) && deadline.stops(system)) {
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    })?;
    Ok(invalid)
}

/// Takes one random walk from `first`. Returns the violation that it found, if any, and the number of states that it
/// visited.
fn take_walk(
    worker: &mut impl Worker,
    first: &[u32],
    depth: u64,
    limits: Limits,
    deadline: &Deadline,
    rng: &mut Rng,
) -> (Option<Counterexample>, u64) {
    let mut at = first.to_vec();
    let mut steps = Vec::<(Action, Vec<u32>)>::new();
    let mut seen = 1;
    loop {
        // Reservoir sampling: the n-th successor replaces the current choice with probability 1/n.
        let mut count = 0;
        let mut next = None;
        let status = worker.steps(&at, &mut |action, row| {
            count += 1;
            if rng.usize(..count) == 0 {
                next = Some((action, row.to_vec()));
            }
        });
        let violation = match status {
            Err(failure) => Some(Some(failure)),
            Ok(status) => {
                (count == 0 && status == StateStatus::Goes && limits.deadlock).then_some(None)
            }
        };
        if let Some(failure) = violation {
            steps.extend(
                failure
                    .as_ref()
                    .and_then(|failure| failure.step(worker, &at)),
            );
            return (
                Some(Counterexample {
                    failure,
                    first: first.to_vec(),
                    steps,
                }),
                seen,
            );
        }
        let Some(step) =
            next.filter(|_| seen <= depth && !(seen.is_multiple_of(8) && deadline.is_over()))
        else {
            return (None, seen);
        };
        worker.follow(&at, step.0, &step.1);
        at.clone_from(&step.1);
        steps.push(step);
        seen += 1;
    }
}
