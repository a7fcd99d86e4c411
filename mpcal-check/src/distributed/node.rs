//! One process of a distributed search: its share of the states, and the sequence of its rounds.

use std::io;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::exchange::{Exchange, Packet};
use super::graph::{self, EdgeFormat};
use super::lane::{Lane, Round};
use super::status::{Counts, Status, Stop, Summary, Violation};
use super::system::{Distributable, ValueCodec};
use super::wire::{Dictionary, Kind, SentValues};
use super::{Error, Usage};
use crate::model::deltas::ComponentChanges;
use crate::model::system::{System, Worker};
use crate::search::breadth_first::{SearchResult, merge_coverage};
use crate::search::limits::{Deadline, PROGRESS_INTERVAL, Pace, Phase, Progress};
use crate::search::liveness::monitor::LivenessMonitor;
use crate::search::liveness::recorder::Recorder;
use crate::search::pool::WorkerPool;
use crate::search::{self, SearchOptions};
use crate::store::frontier::{BLOCK, Frontier, MemoryBudget};
use crate::store::visited::VisitedSet;

/// The time for which a process expands states before it ends a round. A longer round hides more of the network's
/// latency, and reacts later to limits.
const ROUND_TIME: Duration = Duration::from_millis(100);

/// The distance from the state limit, in multiples of the largest round, within which states are counted exactly.
const LIMIT_MARGIN: u64 = 4;

/// The point that a search has reached, which is the same on all processes.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Position {
    /// The number of the current level. The initial states are level 1, and they are listed during level 0.
    pub(super) level: u64,
    /// The number of finished levels that have a state within the constraints.
    depth: u64,
    /// `true` if the current level has such a state.
    has_admitted: bool,
}

/// The reason why the rounds end.
enum Ending {
    Exhausted,
    Stopped(Stop),
    Violated(Violation),
}

/// A round's shared state, followed by its lanes, frontiers and thread pool.
type RoundParts<'r, S> = (
    Round<'r, S>,
    &'r mut [Lane<<S as System>::Worker>],
    &'r mut [Frontier; 2],
    &'r WorkerPool,
);

/// One process of a search.
pub(super) struct Node<'n, 'm, S: Distributable> {
    pub(super) system: &'n S,
    /// The hash of the model and its configuration.
    pub(super) model: u128,
    pub(super) options: &'n SearchOptions,
    pub(super) deadline: &'n Deadline,
    pub(super) exchange: &'n mut Exchange,
    on_progress: &'n (dyn Fn(Progress) + Sync),
    pool: WorkerPool,
    pace: Pace,
    pub(super) lanes: Vec<Lane<S::Worker>>,
    pub(super) visited: VisitedSet,
    /// The unexplored states of the current level and of the next.
    pub(super) frontiers: [Frontier; 2],
    pub(super) codec: Box<dyn ValueCodec + 'n>,
    pub(super) sent: Vec<SentValues>,
    dictionaries: Vec<Dictionary>,
    /// The format of the behaviour graph, or `None` if the search does not record it.
    graph_format: Option<EdgeFormat>,
    /// On process 0, the receivers of that graph.
    graph: Option<(&'n mut LivenessMonitor<'m, S>, Recorder)>,
    pub(super) position: Position,
    /// This process's counts. Process 0 also carries the counts and the coverage from before a resumption.
    pub(super) own_summary: Summary,
    /// The status of all processes after the last round.
    pub(super) total: Status,
    /// The largest number of states that all processes together have added in one round.
    max_growth: u64,
    last_report: Duration,
    /// The time at which the next checkpoint is due, measured from the start of the search.
    pub(super) checkpoint_due: Duration,
    /// The message for the last checkpoint, if it could not be saved.
    pub(super) unsaved: Option<String>,
}

impl<'n, 'm, S: Distributable> Node<'n, 'm, S>
where
    S::Worker: Send,
{
    pub(super) fn new(
        system: &'n S,
        model: u128,
        options: &'n SearchOptions,
        deadline: &'n Deadline,
        exchange: &'n mut Exchange,
        on_progress: &'n (dyn Fn(Progress) + Sync),
    ) -> Result<Self, Error> {
        let width = system.width();
        let count = exchange.process_count();
        let lane = |_| {
            system
                .worker()
                .map(|worker| Lane::new(worker, width, count))
        };
        let lanes: Result<Vec<_>, _> = (0..options.thread_count()).map(lane).collect();
        let lanes = lanes.map_err(search::Error::from)?;
        let (memory, directory) = options
            .spill
            .as_ref()
            .map_or((u64::MAX, Path::new("")), |s| (s.memory, &s.directory));
        let budget = MemoryBudget::new(memory / 4, directory);
        Ok(Self {
            system,
            model,
            options,
            deadline,
            exchange,
            on_progress,
            pool: WorkerPool::new(lanes.len() - 1),
            pace: Pace::default(),
            lanes,
            visited: VisitedSet::new(memory / 4 * 3, directory),
            frontiers: [(); 2].map(|()| Frontier::new(width, &budget)),
            codec: system.codec(),
            sent: (0..count).map(|_| SentValues::new(count)).collect(),
            dictionaries: (0..count).map(|_| Dictionary::default()).collect(),
            graph_format: None,
            graph: None,
            position: Position::default(),
            own_summary: Summary::default(),
            total: Status::default(),
            max_growth: 0,
            last_report: deadline.elapsed(),
            checkpoint_due: Duration::ZERO,
            unsaved: None,
        })
    }

    /// Runs the search and closes the exchange. Returns the result on process 0, whose `liveness` receives the
    /// behaviour graph. A checkpoint has no graph, so a resumed search leaves it to the monitor to build one.
    pub(super) fn run(
        mut self,
        liveness: Option<&'n mut LivenessMonitor<'m, S>>,
    ) -> Result<Option<(SearchResult, Usage)>, Error> {
        if let Some(monitor) =
            liveness.filter(|_| !self.options.keep.as_ref().is_some_and(|keep| keep.resume))
        {
            let recorder = monitor.recorder();
            let keeps_successors = monitor.keeps_successors();
            self.graph_format = Some(EdgeFormat {
                has_fairness: recorder.wants_actions(),
                keeps_successors,
            });
            self.graph = (self.exchange.process == 0).then_some((monitor, recorder));
        }
        let ending = self.explore()?;
        if let (Ending::Exhausted, Some((monitor, recorder))) = (&ending, &mut self.graph) {
            monitor
                .finish(&mut [recorder])
                .map_err(|error| self.spill_error(error))?;
        }
        self.visited
            .resolve_pending()
            .map_err(|error| self.spill_error(error))?;
        let ancestors = match &ending {
            Ending::Violated(violation) => self.ancestors(violation)?,
            Ending::Exhausted | Ending::Stopped(_) => Vec::new(),
        };
        let Summary {
            counts,
            taken,
            sent_states,
            sent_bytes,
            visited_bytes,
            ..
        } = self.summarize()?;
        let process_count = self.exchange.process_count();
        let round_count = self.exchange.round;
        self.exchange.close();
        if self.exchange.process != 0 {
            return Ok(None);
        }
        let generated = counts.generated;
        let distinct = counts.distinct();
        let depth = self.position.depth;
        let unkept = self.unsaved.take();
        let mut result = SearchResult {
            generated,
            distinct,
            depth,
            failure: None,
            incomplete: false,
            taken,
            unkept,
        };
        match ending {
            Ending::Exhausted | Ending::Stopped(Stop::Liveness) => {}
            Ending::Stopped(stop) => {
                result.incomplete = true;
                match stop {
                    Stop::Reason(reason) => drop(self.deadline.reason.set(reason)),
                    Stop::Interrupt => self
                        .options
                        .limits
                        .interrupt
                        .iter()
                        .for_each(|f| f.store(true, Ordering::Relaxed)),
                    Stop::Limit | Stop::Liveness => {}
                }
            }
            Ending::Violated(violation) => {
                let found = self.counterexample(&violation, ancestors)?;
                result.incomplete = found.first.is_empty();
                if self.system.checks_states_on_discovery() {
                    result.depth = depth.max(found.steps.len() as u64 + 1);
                }
                result.failure = Some(found);
            }
        }
        Ok(Some((
            result,
            Usage {
                process_count,
                round_count,
                sent_states,
                sent_bytes,
                visited_bytes,
            },
        )))
    }

    fn explore(&mut self) -> Result<Ending, Error> {
        self.compare_inputs()?;

        let mut ending = None;
        let mut resumed = self.options.keep.as_ref().filter(|keep| keep.resume);
        if let Some(keep) = resumed {
            // Only process 0 is sure to see the file, so it decides whether the search starts again.
            if self.exchange.gather(&keep.is_outdated())?[0] {
                resumed = None;
            }
        }

        match resumed {
            Some(keep) => self.restore(&keep.file)?,
            None if self.exchange.process == 0 => ending = self.list_initial()?,
            None => {}
        }
        loop {
            if let Some(ending) = ending {
                return Ok(ending);
            }
            let has_outcome = self
                .check_liveness_if_due()
                .map_err(|error| self.spill_error(error))?;
            self.expand().map_err(|error| self.spill_error(error))?;
            ending = self.end_round(false, has_outcome.then_some(Stop::Liveness))?;
        }
    }

    /// Runs a periodic liveness check if one is due. Returns `true` if it has found a violation or failed.
    fn check_liveness_if_due(&mut self) -> io::Result<bool> {
        let counts = self.progress();
        let Some((monitor, recorder)) = &mut self.graph else {
            return Ok(false);
        };
        if counts.distinct >= monitor.due() && self.total.violation.is_none() {
            monitor.check_partial(
                &mut [recorder],
                &self.pool,
                counts,
                self.deadline,
                self.on_progress,
            )?;
        }
        Ok(monitor.has_outcome())
    }

    pub(super) fn spill_error(&self, error: io::Error) -> Error {
        self.options.spill_error(error).into()
    }

    /// Starts a round that expands states until `end`.
    fn begin_round(&mut self, end: Instant) -> RoundParts<'_, S> {
        let room = self
            .options
            .limits
            .states
            .saturating_sub(self.total.counts.distinct());
        let round = Round {
            system: self.system,
            process: self.exchange.process,
            visited: &self.visited,
            sent: &self.sent,
            deadline: self.deadline,
            pace: &self.pace,
            checks_deadlock: self.options.limits.deadlock,
            is_last_level: self.total.violation.is_some(),
            is_first_level: self.position.level == 1,
            graph: self.graph_format,
            end,
            max_successors: (room / (2 * self.sent.len() * self.lanes.len()) as u64)
                .max(BLOCK as u64),
        };
        (round, &mut self.lanes, &mut self.frontiers, &self.pool)
    }

    /// Sends the initial states to their owners, in as many rounds as that takes. The last round stays open.
    fn list_initial(&mut self) -> Result<Option<Ending>, Error> {
        let system = self.system;
        let mut end = Instant::now() + ROUND_TIME;
        let mut outcome = Ok(None);
        let listed = system.each_initial(&mut |state| {
            let (round, lanes, ..) = self.begin_round(end);
            let lane = &mut lanes[0];
            let key = lane.worker.key(state);
            let failure = system
                .checks_states_on_discovery()
                .then(|| lane.worker.check_state(state).err())
                .flatten();
            if round.deadline.is_abandoned(system) {
                return ControlFlow::Break(());
            }
            lane.router.route_initial(&round, key, state);
            if failure.is_some() {
                lane.router.tally.violation = Some(Violation::new(key, failure.as_ref()));
                return ControlFlow::Break(());
            }
            if lane.router.is_over(&round) {
                outcome = self.end_round(true, None);
                end = Instant::now() + ROUND_TIME;
            }
            match outcome {
                Ok(None) => ControlFlow::Continue(()),
                _ => ControlFlow::Break(()),
            }
        });
        match outcome {
            Ok(None) if self.deadline.is_abandoned(system) => self.end_round(true, None),
            Ok(None) => Ok(listed.map(|()| None).map_err(search::Error::from)?),
            ended => ended,
        }
    }

    /// Expands states of the current level on all threads, for one round.
    fn expand(&mut self) -> io::Result<()> {
        let (round, lanes, [level, next], pool) = self.begin_round(Instant::now() + ROUND_TIME);
        let mut parts: Vec<_> = lanes
            .iter()
            .take(level.len().div_ceil(BLOCK))
            .skip(1)
            .map(|_| next.part())
            .collect();
        let level = Mutex::new(level);
        let shares = lanes
            .iter_mut()
            .zip([&mut *next].into_iter().chain(&mut parts))
            .enumerate();
        let results = pool.map(shares, |(thread, (lane, next))| {
            lane.expand(&round, &level, thread, next)
        });
        (1..)
            .zip(parts)
            .try_for_each(|(thread, part)| next.append(thread, part))?;
        results.into_iter().collect()
    }

    /// Sends the states in the outboxes as packets of this `kind`, with the definitions that they need.
    pub(super) fn flush(&mut self, kind: Kind) {
        for (to, sent) in self.sent.iter_mut().enumerate() {
            let outboxes = self
                .lanes
                .iter_mut()
                .map(|lane| &mut lane.router.outboxes[to]);
            for (kind, bytes) in sent.flush(self.system, &mut *self.codec, outboxes, kind) {
                self.exchange.send(to, kind, bytes);
            }
        }
        for lane in &mut self.lanes {
            for (kind, bytes) in
                lane.router
                    .graph
                    .flush(self.system, &mut *self.codec, &mut self.sent[0])
            {
                self.exchange.send(0, kind, bytes);
            }
        }
    }

    /// Returns the memory of the behaviour graph, which reduces the budget of the visited set.
    fn graph_bytes(&self) -> u64 {
        self.graph
            .as_ref()
            .map_or(0, |(monitor, _)| monitor.graph.bytes())
    }

    /// Returns this process's reason to end the search, if it has one.
    fn stop(&self) -> Option<Stop> {
        let budgeted_bytes = self.visited.bytes() + self.graph_bytes();
        self.deadline
            .memory
            .iter()
            .for_each(|memory| memory.set_budgeted_bytes(budgeted_bytes));
        let is_beyond_limit = self.total.counts.distinct() > self.options.limits.states;
        (self.deadline.stops(self.system) || is_beyond_limit).then(|| {
            // Read the flag last: an interrupt between the two reads would pass for a limit, which exits with 0.
            let interrupt = self.options.limits.interrupt;
            let is_interrupted = interrupt.is_some_and(|flag| flag.load(Ordering::Relaxed));

            match self.deadline.reason.get() {
                _ if is_interrupted => Stop::Interrupt,
                Some(reason) if self.exchange.process == 0 => Stop::Reason(reason.clone()),
                Some(reason) => {
                    Stop::Reason(format!("on process {}, {reason}", self.exchange.process))
                }
                None => Stop::Limit,
            }
        })
    }

    /// Collects the tallies of the threads. `is_listing` is `true` if more initial states may follow.
    fn status(&mut self, is_listing: bool, stop: Option<Stop>) -> Status {
        let mut status = Status {
            left: self.frontiers[0].len() as u64 + u64::from(is_listing),
            queued: self.frontiers[1].len() as u64,
            violation: self.total.violation.clone(),
            stop: stop.max(self.stop()),
            is_checkpoint_due: self.exchange.process == 0
                && self.deadline.elapsed() >= self.checkpoint_due,
            ..Status::default()
        };
        for tally in self
            .lanes
            .iter_mut()
            .map(|lane| std::mem::take(&mut lane.router.tally))
        {
            self.own_summary.counts.generated += tally.generated;
            self.own_summary.counts.excluded += tally.excluded;
            self.own_summary.sent_states += tally.sent_states;
            status.queued += tally.sent_states;
            status.has_admitted |= tally.has_admitted;
            status.violation = Violation::least(status.violation, tally.violation);
        }
        Status {
            counts: Counts {
                visited: self.visited.len(),
                ..self.own_summary.counts
            },
            ..status
        }
    }

    /// Exchanges the states of this round, and takes the decisions that all processes take.
    fn end_round(&mut self, is_listing: bool, stop: Option<Stop>) -> Result<Option<Ending>, Error> {
        self.flush(Kind::Successors);
        // An exact count costs a pass over the spill files, and matters only near the limit.
        let before = self.total.counts.distinct();
        if before.saturating_add(LIMIT_MARGIN * self.max_growth) >= self.options.limits.states {
            self.visited
                .resolve_pending()
                .map_err(|error| self.spill_error(error))?;
        }
        let status = self.status(is_listing, stop);
        let (all, packets) = self.exchange.end_round(&status)?;
        self.total = all.into_iter().fold(Status::default(), Status::plus);
        self.max_growth = self
            .max_growth
            .max(self.total.counts.distinct().saturating_sub(before));
        self.receive(packets)?;
        self.report_progress();
        let is_level_done = self.total.left == 0;
        let stop = self.total.stop.take();
        self.position.has_admitted |= self.total.has_admitted;
        if is_level_done {
            self.position.depth += u64::from(std::mem::take(&mut self.position.has_admitted));
        }
        if let Some(violation) = &self.total.violation {
            self.deadline.watch.set();
            return Ok(
                (is_level_done || stop.is_some()).then(|| Ending::Violated(violation.clone()))
            );
        }
        if is_level_done && self.total.queued == 0 {
            return Ok(Some(Ending::Exhausted));
        }
        if is_level_done {
            self.advance()?;
        }
        let is_due = stop
            .as_ref()
            .map_or(self.total.is_checkpoint_due, |stop| *stop != Stop::Liveness);
        if let Some(keep) = self
            .options
            .keep
            .as_ref()
            .filter(|_| is_due && self.position.level > 0)
        {
            self.save(&keep.file)?;
        }
        Ok(stop.map(Ending::Stopped))
    }

    /// Begins the next level.
    fn advance(&mut self) -> Result<(), Error> {
        self.visited
            .resolve_pending()
            .map_err(|error| self.spill_error(error))?;
        self.visited.advance();
        self.frontiers[0] = self.frontiers[1].next_level();
        self.frontiers.swap(0, 1);
        self.position.level += 1;
        self.exchange.begin_level(self.position.level);
        Ok(())
    }

    /// Takes in the packets of a round: first all definitions, and then the batches, on all threads.
    pub(super) fn receive(&mut self, mut packets: Vec<Packet>) -> Result<(), Error> {
        for Packet { from, body, .. } in
            packets.extract_if(.., |packet| packet.kind == Kind::Definitions)
        {
            let defined = self.dictionaries[from].define(self.system, &mut *self.codec, &body.0);
            defined.ok_or_else(|| self.exchange.invalid(from))?;
        }
        self.sent.iter_mut().for_each(SentValues::trim);
        self.record(packets.extract_if(.., |packet| packet.kind == Kind::Graph))?;
        let system = self.system;
        let visited = &self.visited;
        let dictionaries = &self.dictionaries;
        let width = system.width().max(1);
        let cursor = AtomicUsize::new(0);
        let thread_count = packets
            .iter()
            .map(|packet| packet.body.0.len())
            .sum::<usize>()
            .div_ceil(1 << 15);
        let mut parts: Vec<_> = self
            .lanes
            .iter()
            .take(thread_count)
            .skip(1)
            .map(|_| self.frontiers.each_ref().map(Frontier::part))
            .collect();
        let shares = self
            .lanes
            .iter_mut()
            .zip([&mut self.frontiers].into_iter().chain(&mut parts));
        // Each thread returns the sender of an invalid batch, if it finds one.
        let results = self
            .pool
            .map(shares, |(lane, frontiers)| -> io::Result<Option<usize>> {
                while let Some(Packet {
                    from, kind, body, ..
                }) = packets.get(cursor.fetch_add(1, Ordering::Relaxed))
                {
                    let Some(states) =
                        lane.router
                            .receive(system, &dictionaries[*from], &body.0, visited)
                    else {
                        return Ok(Some(*from));
                    };
                    let frontier = &mut frontiers[usize::from(*kind != Kind::Level)];
                    states
                        .chunks_exact(width)
                        .try_for_each(|state| frontier.push(state, ComponentChanges::default()))?;
                }
                Ok(None)
            });
        for result in results {
            if let Some(from) = result.map_err(|error| self.spill_error(error))? {
                return Err(self.exchange.invalid(from));
            }
        }
        self.store(parts).map_err(|error| self.spill_error(error))
    }

    /// Adds the records in `packets` to the behaviour graph.
    fn record(&mut self, packets: impl Iterator<Item = Packet>) -> Result<(), Error> {
        let (Some(format), Some((monitor, recorder))) = (self.graph_format, &mut self.graph) else {
            return Ok(());
        };
        let mut stored = Ok(());
        for Packet { from, body, .. } in packets {
            let recorded = graph::record(
                self.system,
                &self.dictionaries[from],
                format,
                &body.0,
                recorder,
            );
            stored = stored.and(recorded.ok_or_else(|| self.exchange.invalid(from))?);
        }
        stored
            .and_then(|()| monitor.collect(&mut [recorder], &self.pool))
            .map_err(|error| self.spill_error(error))
    }

    /// Adds the frontiers of the other threads to this process's, and spills the visited set if it is nearly full.
    fn store(&mut self, parts: Vec<[Frontier; 2]>) -> io::Result<()> {
        for (thread, parts) in (1..).zip(parts) {
            self.frontiers
                .iter_mut()
                .zip(parts)
                .try_for_each(|(frontier, part)| frontier.append(thread, part))?;
        }
        let memory = self
            .options
            .spill
            .as_ref()
            .map_or(u64::MAX, |spill| spill.memory);
        self.visited
            .set_max_bytes(memory / 4 * 3 - self.graph_bytes().min(memory / 4 * 2));
        if self.visited.is_nearly_full() {
            self.visited.resolve_pending()?;
        }
        if self.visited.is_nearly_full() {
            self.visited.spill()?;
        }
        Ok(())
    }

    /// Spends a round on checking that all processes have read the same data so far.
    fn compare_inputs(&mut self) -> Result<(), Error> {
        for inputs in self.exchange.gather(&self.system.inputs())? {
            self.system.merge_inputs(&inputs).map_err(|input| {
                Error::Setup(format!(
                    "{input} differs between the processes: use the same data everywhere"
                ))
            })?;
        }
        Ok(())
    }

    /// Spends two rounds on combining the results of all processes. Their findings are merged into the system.
    pub(super) fn summarize(&mut self) -> Result<Summary, Error> {
        self.compare_inputs()?;

        let taken = self
            .lanes
            .iter()
            .map(|lane| lane.worker.taken())
            .chain([self.own_summary.taken.clone()]);
        let summary = Summary {
            counts: Counts {
                visited: self.visited.len(),
                ..self.own_summary.counts
            },
            taken: merge_coverage(taken),
            findings: self.system.findings(),
            sent_states: self.own_summary.sent_states,
            sent_bytes: self.exchange.sent_bytes(),
            visited_bytes: self.visited.bytes(),
        };
        let all = self.exchange.gather(&summary)?;
        let mut total = Summary::default();
        for (process, summary) in all.iter().enumerate() {
            self.system
                .merge_findings(&summary.findings)
                .ok_or_else(|| self.exchange.invalid(process))?;
            total.counts = total.counts.plus(summary.counts);
            total.sent_states += summary.sent_states;
            total.sent_bytes += summary.sent_bytes;
            total.visited_bytes += summary.visited_bytes;
        }
        let taken = merge_coverage(all.into_iter().map(|summary| summary.taken));
        Ok(Summary {
            taken,
            findings: self.system.findings(),
            ..total
        })
    }

    fn progress(&self) -> Progress {
        let Status {
            counts,
            left,
            queued,
            ..
        } = self.total;
        Progress {
            phase: Phase::States,
            generated: counts.generated,
            distinct: counts.distinct(),
            depth: self.position.depth + 1,
            left: left + queued,
            elapsed: self.deadline.elapsed(),
        }
    }

    fn report_progress(&mut self) {
        if self.exchange.process == 0
            && self.deadline.elapsed() >= self.last_report + PROGRESS_INTERVAL
        {
            self.last_report = self.deadline.elapsed();
            (self.on_progress)(self.progress());
        }
    }
}
