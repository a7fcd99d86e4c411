//! Parallel, level-synchronous breadth-first search, which finds a shortest counterexample.
//!
//! Threads take blocks of states from the current level's frontier, expand them, and push the new successors to the
//! next level's frontier. They pause together at the end of a level, and whenever the visited set must be spilled, or a
//! checkpoint or a liveness check is due.

mod continuation;
mod counterexample;
mod initial;
mod liveness;
#[cfg(test)]
mod tests;

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

pub(crate) use self::continuation::Continuation;
use self::counterexample::FailedState;
use crate::model::deltas::ComponentChanges;
use crate::model::expansion::Expansion;
use crate::model::system::{Action, Failure, StateStatus, StateVector, System, Worker};
use crate::search::dump::Dump;
use crate::search::limits::{
    BATCH_TIME, Deadline, Limits, PROGRESS_INTERVAL, Pace, Phase, Progress,
};
use crate::search::liveness::monitor::LivenessMonitor;
use crate::search::liveness::recorder::Recorder;
use crate::search::pool::WorkerPool;
use crate::search::{Checkpoint, Error, SearchOptions as Options, saving};
use crate::store::checkpoint::{self, SearchCounters};
use crate::store::deduplicator::Deduplicator;
use crate::store::frontier::{BLOCK, Frontier, MemoryBudget};
use crate::store::visited::VisitedSet;

/// The raw result of a search, before liveness checking and before states are decoded for display.
#[derive(Debug)]
pub struct SearchResult {
    /// The number of states generated: initial states plus transitions, including duplicates.
    pub generated: u64,
    /// The number of distinct states.
    pub distinct: u64,
    /// The depth of the search. For breadth-first search, this is the number of levels: the distance of the farthest
    /// state from the initial states, plus 1.
    pub depth: u64,
    /// The safety violation that was found, if any.
    pub failure: Option<Counterexample>,
    /// `true` if the search stopped at a limit.
    pub incomplete: bool,
    /// Label coverage, as triples of archetype, label and number of steps taken.
    pub taken: Vec<(String, String, u64)>,
    /// The error message if a requested checkpoint or state dump could not be written.
    pub unkept: Option<String>,
}

/// A safety violation and the trace that leads to it. Breadth-first search finds a shortest trace.
#[derive(Debug)]
pub struct Counterexample {
    /// The violation or error that was found in the last state of the trace. `None` means that the last state is a
    /// deadlock.
    pub failure: Option<Failure>,
    /// The initial state of the trace. It is empty, like `steps`, if the system
    /// [abandoned an evaluation](System::stop_reason) while the trace was being reconstructed.
    pub first: Vec<u32>,
    /// The steps of the trace, each with the state that it leads to.
    pub steps: Vec<(Action, Vec<u32>)>,
}

/// The two queues of a breadth-first search. `level` holds the states at the current depth that remain to be explored.
/// `next` collects their newly found successors.
struct FrontierPair {
    level: Frontier,
    next: Frontier,
}

impl FrontierPair {
    fn advance(&mut self) {
        let next = self.next.next_level();
        self.level = std::mem::replace(&mut self.next, next);
    }
}

/// The state of a breadth-first search that all threads share.
struct BreadthFirstSearch<'s, 'm, S: System> {
    system: &'s S,
    limits: Limits,
    deadline: &'s Deadline,
    pace: Pace,
    /// The memory budget for the visited set, the frontiers and the behaviour graph, in bytes.
    memory: u64,
    pool: WorkerPool,
    visited: VisitedSet,
    dump: Option<Mutex<Dump>>,
    generated: AtomicU64,
    /// The number of states in `visited` that violate a constraint of the model. They do not count towards the reported
    /// number of distinct states.
    excluded: AtomicU64,
    /// `true` if at least one state of the current breadth-first level satisfies the model's constraints. If the
    /// constraints exclude every state of a level, that level does not count towards the reported depth.
    has_admitted: AtomicBool,
    /// The violation or error to report, if the search has found one. If several states of a level fail, the state that
    /// was dequeued first is reported.
    failure: Mutex<Option<FailedState>>,
    /// For each batch with a failure: the position of the failing state, and its block's states from that one on.
    unchecked: Mutex<Vec<(usize, Vec<u32>)>>,
    /// The monitor for which the search records the behaviour graph, if any.
    liveness: Option<Mutex<&'s mut LivenessMonitor<'m, S>>>,
    continuation: Option<Continuation<'s>>,
    /// For each thread, its writer of the behaviour graph. There are none without `liveness`.
    recorders: Vec<Mutex<Recorder>>,
    /// `true` while the current level consists of the initial states.
    is_first_level: bool,
    /// The memory of the behaviour graph at the last pause, in bytes.
    graph_bytes: u64,
    /// The size of the visited set at which the threads pause for a liveness check.
    liveness_due: u64,
    stop: AtomicBool,
    incomplete: AtomicBool,
    /// `true` if the count of distinct states is above the configured limit. The count is provisional: it drops if some
    /// new states turn out to be among those spilled to disk.
    may_exceed_limit: AtomicBool,
    last_report: Mutex<ProgressState>,
    on_progress: &'s (dyn Fn(Progress) + Sync),
    /// The time at which the next checkpoint is due, in milliseconds since the search started.
    due: AtomicU64,
    /// `true` if a checkpoint is due, which makes the threads pause.
    is_due: AtomicBool,
    /// See [`SearchCounters::freed_count`].
    freed_count: u64,
}

/// The bookkeeping for periodic progress reports: the time of the last report, and the depth that the search has
/// reached.
#[derive(Default)]
struct ProgressState {
    /// The time of the last report, measured from the start of the search.
    after: Duration,
    depth: u64,
    /// The number of distinct states when the current level began.
    distinct: u64,
}

/// The minimum interval between checkpoints.
const MIN_CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// A factor that limits checkpointing to about 5% of the run time. If writing a checkpoint takes time `t`, the search
/// runs for at least this many times `t` before it writes the next checkpoint.
const CHECKPOINT_INTERVAL_FACTOR: u32 = 20;

/// Explores all reachable states of `system` in breadth-first order, and stops at the first safety violation.
///
/// Calls `on_progress` about once a second, and writes checkpoints if `options` asks for them. A deadlock is reported
/// as a [`Counterexample`] whose `failure` is `None`.
///
/// # Errors
///
/// Returns `Err` if an initial value cannot be evaluated, the checkpoint cannot be resumed, or a spill or dump file
/// cannot be used.
pub fn breadth_first<S: System>(
    system: &S,
    options: &Options,
    on_progress: &(dyn Fn(Progress) + Sync),
) -> Result<SearchResult, Error>
where
    S::Worker: Send,
{
    monitored_breadth_first(
        system,
        options,
        &options.deadline(),
        None,
        None,
        on_progress,
    )
}

/// Implements [`breadth_first`]. The search also stops once a periodic check of `liveness` has an outcome.
pub(crate) fn monitored_breadth_first<S: System>(
    system: &S,
    options: &Options,
    deadline: &Deadline,
    mut liveness: Option<&mut LivenessMonitor<'_, S>>,
    continuation: Option<Continuation<'_>>,
    on_progress: &(dyn Fn(Progress) + Sync),
) -> Result<SearchResult, Error>
where
    S::Worker: Send,
{
    let Options {
        limits,
        keep,
        spill,
        dump,
        ..
    } = options;
    let mut workers = (0..options.thread_count())
        .map(|_| system.worker())
        .collect::<Result<Vec<_>, _>>()?;
    let (memory, directory) = spill
        .as_ref()
        .map_or((u64::MAX, Path::new("")), |s| (s.memory, &s.directory));
    let to_error = |error| options.spill_error(error);
    // The visited set gets three quarters of the budget: a state passes through a frontier once, but stays visited
    // forever.
    let budget = MemoryBudget::new(memory / 4, directory);
    let mut visited = VisitedSet::new(memory / 4 * 3, directory);
    let level = Frontier::new(system.width(), &budget);
    let next = Frontier::new(system.width(), &budget);
    let mut frontiers = FrontierPair { level, next };
    let restored = keep
        .as_ref()
        .filter(|keep| keep.resume && !keep.is_outdated());
    let restore = |keep: &Checkpoint| {
        resume(
            system,
            *limits,
            &keep.file,
            &mut frontiers,
            &mut visited,
            &mut liveness,
        )
    };
    let counts = restored.map(restore).transpose()?.unwrap_or_default();
    let recorders = liveness
        .iter()
        .flat_map(|monitor| monitor.recorders(workers.len()))
        .map(Mutex::new)
        .collect();
    let mut search = BreadthFirstSearch {
        system,
        limits: *limits,
        deadline,
        pace: Pace::default(),
        memory,
        pool: WorkerPool::new(workers.len() - 1),
        visited,
        dump: dump
            .as_deref()
            .map(Dump::create)
            .transpose()?
            .map(Mutex::new),
        generated: AtomicU64::new(counts.generated),
        excluded: AtomicU64::new(counts.excluded),
        has_admitted: AtomicBool::new(counts.has_admitted),
        failure: Mutex::new(None),
        unchecked: Mutex::default(),
        recorders,
        is_first_level: counts.depth == 0,
        graph_bytes: 0,
        liveness_due: liveness
            .as_ref()
            .map_or(u64::MAX, |monitor| monitor.due() + counts.excluded),
        liveness: liveness.map(Mutex::new),
        continuation,
        stop: AtomicBool::new(false),
        incomplete: AtomicBool::new(false),
        may_exceed_limit: AtomicBool::new(false),
        last_report: Mutex::default(),
        on_progress,
        due: AtomicU64::new(if keep.is_some() {
            MIN_CHECKPOINT_INTERVAL.as_millis() as u64
        } else {
            u64::MAX
        }),
        is_due: AtomicBool::new(false),
        freed_count: counts.freed_count,
    };
    let mut depth = counts.depth;
    let mut unkept = None;
    let taken = |workers: &[S::Worker]| {
        merge_coverage(
            workers
                .iter()
                .map(Worker::taken)
                .chain([counts.taken.clone()]),
        )
    };
    search.begin_level(depth + 1);
    // A checkpoint has no generated states if its search stopped among the initial states. They are then listed again.
    if counts.generated == 0 {
        search
            .start(&mut workers[0], &mut frontiers.next)
            .map_err(to_error)??;
        search.report_violations(&to_error)?;
        if !*search.stop.get_mut() {
            frontiers.advance();
            search.visited.advance();
            search.begin_level(1);
            search.report_milestone(0, &frontiers);
        } else if let Some(file) = options
            .checkpoint_file(deadline)
            .filter(|_| search.failure.lock().is_none())
        {
            let generated = std::mem::take(search.generated.get_mut());
            unkept = search
                .save_checkpoint(&file, &mut frontiers, depth, taken(&workers))
                .err();
            *search.generated.get_mut() = generated;
        }
    }
    // A resumed search must leave the phase of the initial states too.
    search.report_violations(&to_error)?;
    while frontiers.level.len() > 0 && !search.stop.load(Ordering::Relaxed) {
        search
            .explore_level(&mut frontiers, &mut workers)
            .map_err(to_error)?;

        // Until now, a state that is only on disk has counted as new. The state limit, the next level and a checkpoint
        // all need those duplicates to be known.
        search.visited.resolve_pending().map_err(to_error)?;
        if search.failure.get_mut().is_none() {
            search.report_violations(&to_error)?;
        }
        if search.may_exceed_limit.swap(false, Ordering::Relaxed) && search.exceeds_state_limit() {
            search.stop_at_limit();
        }
        search.collect_graph().map_err(to_error)?;
        search.keep_to_budget(0).map_err(to_error)?;

        if frontiers.level.len() == 0 {
            depth += u64::from(search.has_admitted.swap(false, Ordering::Relaxed));
            search.is_first_level = false;
            frontiers.advance();
            search.visited.advance();
            search.begin_level(depth + 1);
        }
        if frontiers.level.len() > 0 && search.check_liveness_if_due().map_err(to_error)? {
            break;
        }

        // No checkpoint is written after a failure. The failing state counts as explored, so a resumed search would
        // miss it.
        let is_time =
            search.incomplete.load(Ordering::Relaxed) || search.is_due.load(Ordering::Relaxed);
        if let Some(file) = options
            .checkpoint_file(deadline)
            .filter(|_| is_time && search.failure.lock().is_none())
        {
            unkept = search
                .save_checkpoint(&file, &mut frontiers, depth, taken(&workers))
                .err();
        }
    }
    if frontiers.level.len() == 0 && !*search.stop.get_mut() {
        search.finish_graph().map_err(to_error)?;
    }
    search.report_milestone(depth.max(1), &frontiers);
    let unkept = unkept.or(search
        .dump
        .take()
        .and_then(|dump| dump.into_inner().finish().err())
        .map(|error| error.to_string()));
    // Reads the coverage first, because reconstructing a counterexample executes steps again and would count them
    // twice.
    let taken = taken(&workers);
    let first_failure = search.failure.get_mut().as_ref();
    let is_ahead = first_failure.is_some_and(|failed| failed.is_ahead);
    let failure = search.counterexample(&mut frontiers, &mut workers[0], &to_error)?;
    search.report_violations(&to_error)?;
    if let Some(counterexample) = failure
        .as_ref()
        .filter(|_| is_ahead || system.checks_states_on_discovery())
    {
        depth = depth.max(counterexample.steps.len() as u64 + 1);
    }
    Ok(SearchResult {
        distinct: search.distinct(),
        generated: search.generated.into_inner(),
        depth,
        failure,
        incomplete: search.incomplete.into_inner(),
        taken,
        unkept,
    })
}

/// Restores an interrupted search from the checkpoint in `file`, by refilling `system`, `frontiers` and `visited`.
/// Returns the statistics that the search had when it wrote the checkpoint.
///
/// Also restores the graph of `liveness`. If the checkpoint lacks it, the search cannot record the rest of the graph
/// either, and `liveness` becomes `None`.
fn resume<S: System>(
    system: &S,
    limits: Limits,
    file: &Path,
    frontiers: &mut FrontierPair,
    visited: &mut VisitedSet,
    liveness: &mut Option<&mut LivenessMonitor<'_, S>>,
) -> Result<SearchCounters, Error> {
    let to_error = |error| Error::Resume {
        file: file.to_owned(),
        error,
    };
    let mut has_graph = false;
    let mut are_blocks_valid = true;
    let on_block = &mut |block: &[u32]| are_blocks_valid &= system.recall_block(block);
    let restored = checkpoint::load(
        file,
        [&mut frontiers.level, &mut frontiers.next],
        visited,
        on_block,
        &mut |read, greatest| {
            has_graph = liveness
                .as_mut()
                .map_or(Ok(false), |monitor| monitor.graph.restore(read, greatest))?;
            Ok(())
        },
    );
    liveness.take_if(|_| !has_graph);
    let (counts, values, greatest) = restored.map_err(to_error)?;
    system
        .recall(&values, &greatest)
        .map_err(|why| to_error(io::Error::other(why)))?;
    if !are_blocks_valid {
        return Err(to_error(checkpoint::corrupt()));
    }

    checkpoint::require_deadlock_setting(counts.deadlock, limits.deadlock).map_err(to_error)?;
    if let Some(monitor) = liveness {
        monitor.skip_past_checks(visited.len() - counts.excluded);
    }
    Ok(counts)
}

/// Merges the label coverage of several workers or processes by adding up the counts of equal labels.
pub(crate) fn merge_coverage(
    all: impl Iterator<Item = Vec<(String, String, u64)>>,
) -> Vec<(String, String, u64)> {
    let mut totals: Vec<(String, String, u64)> = Vec::new();
    for (archetype, label, count) in all.flatten() {
        match totals
            .iter_mut()
            .find(|(a, l, _)| *a == archetype && *l == label)
        {
            Some((.., sum)) => *sum = sum.saturating_add(count),
            None => totals.push((archetype, label, count)),
        }
    }
    totals
}

impl<S: System> BreadthFirstSearch<'_, '_, S>
where
    S::Worker: Send,
{
    /// Spills the visited set if it is about to exceed its share of the memory budget. The behaviour graph and `extra`
    /// further bytes reduce that share, down to a quarter of the budget.
    fn keep_to_budget(&mut self, extra: u64) -> io::Result<()> {
        if let Some(monitor) = &mut self.liveness {
            self.graph_bytes = monitor.get_mut().graph.bytes();
            self.visited.set_max_bytes(
                self.memory / 4 * 3 - (self.graph_bytes + extra).min(self.memory / 4 * 2),
            );
        }
        if self.visited.is_nearly_full() {
            self.visited.spill()?;
        }
        Ok(())
    }

    /// Returns `true` if the search must stop for a reason other than its number of states.
    fn is_over(&self) -> bool {
        self.deadline
            .memory
            .iter()
            .for_each(|memory| memory.set_budgeted_bytes(self.visited.bytes() + self.graph_bytes));
        self.deadline.stops(self.system)
    }

    /// Explores the current level on all threads, until it is exhausted or the threads [must pause](Self::must_pause).
    fn explore_level(
        &self,
        frontiers: &mut FrontierPair,
        workers: &mut [S::Worker],
    ) -> io::Result<()> {
        let FrontierPair { level, next } = frontiers;
        let blocks = level.len().div_ceil(BLOCK);
        let level = Mutex::new(level);
        let mut parts: Vec<_> = workers
            .iter()
            .take(blocks)
            .skip(1)
            .map(|_| next.part())
            .collect();
        let shares = workers
            .iter_mut()
            .zip([&mut *next].into_iter().chain(&mut parts))
            .enumerate();
        let explored = self.pool.map(shares, |(thread, (worker, next))| {
            // An I/O error in one thread stops the other threads as well.
            self.explore(&level, thread, worker, next)
                .inspect_err(|_| self.stop.store(true, Ordering::Relaxed))
        });
        (1..)
            .zip(parts)
            .try_for_each(|(thread, part)| next.append(thread, part))?;
        explored.into_iter().collect()
    }

    /// Runs one thread's share of a breadth-first level. The thread repeatedly takes a block of states from `level` and
    /// computes their successors. Successors that have not been visited before are added to `next`, the frontier of the
    /// next level.
    fn explore(
        &self,
        level: &Mutex<&mut Frontier>,
        thread: usize,
        worker: &mut S::Worker,
        next: &mut Frontier,
    ) -> io::Result<()> {
        let width = self.system.width();
        let mut unpacked = Vec::new();
        let mut expansion = Expansion::default();
        let mut deduplicator = Deduplicator::default();
        let mut recorder = self.recorders.get(thread).map(Mutex::lock);
        expansion.wants_actions = recorder
            .as_ref()
            .is_some_and(|recorder| recorder.wants_actions());
        expansion.ends_at_deadlock = self.limits.deadlock;
        while !self.must_pause() {
            let taken = level.lock().take(thread)?;
            let Some((from, block)) = taken else { break };
            block.unpack(width, &mut unpacked)?;
            let mut states: Vec<&StateVector> = unpacked.chunks_exact(width).collect();
            if self.visited.has_duplicates() {
                states.retain(|state| !self.visited.is_duplicate(worker.key(state)));
            }
            let buffers = (&mut expansion, &mut deduplicator, recorder.as_deref_mut());
            let count = self.explore_block(from, &states, worker, buffers, next)?;
            if count < states.len() {
                // A checkpoint stores only the states that are in a frontier.
                let mut level = level.lock();
                states[count..]
                    .iter()
                    .try_for_each(|state| level.push(state, ComponentChanges::default()))?;
                self.stop_at_limit();
            }
            if self.exceeds_state_limit() {
                self.may_exceed_limit.store(true, Ordering::Relaxed);
            }
            if self.is_over() {
                self.stop_at_limit();
            }
            let left = level.lock().len();
            self.progress(left as u64);
        }
        Ok(())
    }

    /// Expands the `block` of states, in batches if that is slow, and adds their new successors to `next`. `from` is
    /// the number of states that were dequeued before the block in the current level.
    ///
    /// Returns the number of states that it has dealt with, which is less than the whole block if a limit was reached.
    fn explore_block(
        &self,
        from: usize,
        block: &[&StateVector],
        worker: &mut S::Worker,
        (expansion, deduplicator, mut recorder): (
            &mut Expansion,
            &mut Deduplicator,
            Option<&mut Recorder>,
        ),
        next: &mut Frontier,
    ) -> io::Result<usize> {
        let start = Instant::now();
        let mut done = 0;
        while done < block.len() && !(done > 0 && start.elapsed() > BATCH_TIME && self.is_over()) {
            let timer = self.pace.start();
            let mut states = &block[done..block.len().min(done + timer.len)];
            let view = worker.expand(states, expansion);
            self.pace.finish(timer, states.len());

            // A limit has cut an evaluation short, so the batch's successors and failures cannot be trusted. The caller
            // returns its states to the frontier.
            if self.deadline.is_abandoned(self.system) {
                break;
            }

            let is_failure = |(status, count): &(Result<StateStatus, Failure>, usize)| match status
            {
                Ok(status) => *count == 0 && *status == StateStatus::Goes && self.limits.deadlock,
                Err(_) => true,
            };
            let failed = view.expansion.statuses.iter().position(is_failure);
            let is_ahead = failed.is_some_and(|at| {
                let status = &view.expansion.statuses[at];
                view.expansion.looks_ahead && matches!(status, (Err(Failure::Invariant(_)), 1..))
            });
            if let Some(at) = failed {
                self.fail(FailedState {
                    position: from + done + at,
                    key: view.expansion.keys[at],
                    state: states[at].to_vec(),
                    failure: view.expansion.statuses[at].0.clone().err(),
                    is_ahead,
                });
                // The successor that another thread reports early may be one of these states.
                self.unchecked
                    .lock()
                    .push((from + done + at, block[done + at..].concat()));
            }
            let is_deadlock = failed.is_some_and(|at| view.expansion.statuses[at].0.is_ok());
            let ends_block = is_deadlock && self.system.has_slow_deadlocks();
            let last = failed.filter(|_| is_ahead || self.system.checks_states_on_discovery());
            if let Some(at) = last {
                states = &states[..=at];
            }
            deduplicator.enqueue_new(states, view, &self.visited, next)?;
            if let Some(recorder) = &mut recorder {
                recorder.stage(view);
                recorder.commit(states, self.is_first_level, expansion, worker)?;
            }
            worker.count_discoveries(deduplicator.discoveries());
            self.count(states.len(), expansion);
            if let Some(dump) = &self.dump {
                let admitted = states
                    .iter()
                    .zip(&expansion.statuses)
                    .filter(|(_, (is, _))| *is != Ok(StateStatus::Excluded));
                admitted.for_each(|(state, _)| dump.lock().push(&worker.variables(state)));
            }
            done = if last.is_some() || ends_block {
                block.len()
            } else {
                done + states.len()
            };
        }
        Ok(done)
    }

    /// Adds the first `len` states of `expansion` and their successors to the search's statistics.
    fn count(&self, len: usize, expansion: &Expansion) {
        let mut generated = expansion.uncounted;
        let mut excluded = 0;
        for (status, count) in &expansion.statuses[..len] {
            generated += *count as u64;
            match (status, count) {
                (Ok(StateStatus::Excluded), _) => excluded += 1,
                // The TLA+ translation has a stuttering step once all processes have terminated, and TLC counts it.
                (Ok(StateStatus::MayEnd), 0) | (Ok(StateStatus::Idles), _) => generated += 1,
                (Ok(StateStatus::Goes | StateStatus::MayEnd) | Err(_), _) => {}
            }
        }
        self.generated.fetch_add(generated, Ordering::Relaxed);
        self.excluded.fetch_add(excluded, Ordering::Relaxed);
        self.has_admitted
            .fetch_or(excluded < len as u64, Ordering::Relaxed);
    }

    /// Writes a checkpoint to `file` and schedules the next one. An error is a message for the user.
    fn save_checkpoint(
        &self,
        file: &Path,
        FrontierPair { level, next }: &mut FrontierPair,
        depth: u64,
        taken: Vec<(String, String, u64)>,
    ) -> Result<(), String> {
        let start = self.deadline.elapsed();
        let counts = SearchCounters {
            generated: self.generated.load(Ordering::Relaxed),
            excluded: self.excluded.load(Ordering::Relaxed),
            depth,
            has_admitted: self.has_admitted.load(Ordering::Relaxed),
            deadlock: self.limits.deadlock,
            taken,
            freed_count: self.freed_count,
        };
        if self.deadline.is_out_of_memory() {
            // The counts must survive even if saving exhausts the memory.
            (self.on_progress)(self.counts(depth.max(1), (level.len() + next.len()) as u64));
        }
        let saved = self.with_graph(|graph| {
            saving::save(
                self.system,
                file,
                &counts,
                [level, next],
                &self.visited,
                graph,
            )
        });
        let now = self.deadline.elapsed();
        let took = self.deadline.elapsed() - start;
        self.due.store(
            (now + MIN_CHECKPOINT_INTERVAL.max(took * CHECKPOINT_INTERVAL_FACTOR)).as_millis()
                as u64,
            Ordering::Relaxed,
        );
        self.is_due.store(false, Ordering::Relaxed);
        saved.map_err(|error| format!("{}: {error}", file.display()))
    }

    /// Returns the number of distinct states found so far. States that violate a constraint of the model are not
    /// counted.
    fn distinct(&self) -> u64 {
        self.freed_count + self.visited.len() - self.excluded.load(Ordering::Relaxed)
    }

    fn exceeds_state_limit(&self) -> bool {
        self.limits.states < u64::MAX && self.distinct() > self.limits.states
    }

    /// Stops the search and marks it as incomplete, because a limit was reached.
    fn stop_at_limit(&self) {
        self.incomplete.store(true, Ordering::Relaxed);
        self.stop.store(true, Ordering::Relaxed);
    }

    /// Returns `true` if the worker threads must stop exploring and return to the main loop. Either the search is
    /// ending, or the main loop has work to do on a single thread, such as spilling to disk or writing a checkpoint.
    fn must_pause(&self) -> bool {
        let flags = [&self.stop, &self.may_exceed_limit, &self.is_due];
        self.visited.is_full()
            || self.visited.len() >= self.liveness_due
            || flags.into_iter().any(|flag| flag.load(Ordering::Relaxed))
    }

    /// Records the start of level `depth` for progress reports.
    fn begin_level(&self, depth: u64) {
        let mut last_report = self.last_report.lock();
        (last_report.depth, last_report.distinct) = (depth, self.distinct());
    }

    /// Reports progress if a report is due, and sets the `is_due` flag if a checkpoint is due. Does nothing if another
    /// thread is already in this method. `left` is the number of states that remain in the current level.
    fn progress(&self, left: u64) {
        let Some(mut last_report) = self.last_report.try_lock() else {
            return;
        };
        let elapsed = self.deadline.elapsed();
        if elapsed.as_millis() as u64 >= self.due.load(Ordering::Relaxed) {
            self.is_due.store(true, Ordering::Relaxed);
        }
        if elapsed < last_report.after + PROGRESS_INTERVAL {
            return;
        }
        last_report.after = elapsed;
        let left = left + self.distinct().saturating_sub(last_report.distinct);
        (self.on_progress)(self.counts(last_report.depth, left));
    }

    /// Reports progress between two phases, if the system follows TLC, whose output has these counts.
    fn report_milestone(&self, depth: u64, FrontierPair { level, next }: &FrontierPair) {
        if self.system.checks_states_on_discovery() {
            (self.on_progress)(self.counts(depth, (level.len() + next.len()) as u64));
        }
    }

    fn counts(&self, depth: u64, left: u64) -> Progress {
        let generated = self.generated.load(Ordering::Relaxed);
        let distinct = self.distinct();
        Progress {
            phase: Phase::States,
            generated,
            distinct,
            depth,
            left,
            elapsed: self.deadline.elapsed(),
        }
    }

    /// Records that a state has failed, and stops the search. If several fail, the one with the lowest position is kept.
    fn fail(&self, failed: FailedState) {
        self.deadline.watch.set();
        let mut first = self.failure.lock();
        if first
            .as_ref()
            .is_none_or(|first| failed.position < first.position)
        {
            *first = Some(failed);
        }
        self.stop.store(true, Ordering::Relaxed);
    }
}
