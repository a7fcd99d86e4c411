//! The search of trace validation: a best-first search, with backtracking, for a behaviour that matches a recording.
//!
//! A search node is a model state together with a *cut*: the number of recorded steps that each process has taken. Each
//! node has a list of candidate steps, which are tried one at a time. A candidate's priority is the number of recorded
//! steps matched so far, minus the cost of the guesses along the way. The search therefore extends the longest match,
//! and backtracks only when that match is stuck.
//!
//! A recorded step matches if the interpreter finds a path through its critical section that performs the recorded
//! reads and writes. Mapping macros are executed separately from the critical section, because their effects depend
//! only on the recorded accesses.
//!
//! [`successors`] generates and executes the candidates, and [`reporting`] builds the contents of the verdict.
//! Processes are identified by their indices in the model, and nodes by their indices in order of creation.

mod cut;
mod node_crashes;
mod reporting;
mod successors;
mod undone;

use std::cell::{Cell, OnceCell};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::rc::Rc;

use foldhash::HashMap;
use mpcal_exec::InvariantMonitor;

use self::cut::{Cut, Ranking};
use self::node_crashes::NodeAction;
use self::successors::Successors;
use self::undone::{Rollbacks, UndoneChecks};
use super::causality::{Causality, Order};
use super::contradiction::{self, Contradiction};
use super::incarnations::CrashAnalysis;
use super::logs::{Logs, MAX_UNDONE_STEPS};
use super::outages::Outages;
use super::replicas::MergeReplay;
use super::schedule::Event;
use super::{Divergence, Progress, Recording, StepId, Verdict};
use crate::engine::interpreted::Interpreted;
use crate::engine::interpreted::trace_state::TraceState;
use crate::model::system::Failure;

/// The settings for up to four attempts to match a recording against the model. Trace validation runs one search per
/// entry, in order, and stops as soon as a search has a final result.
pub(super) const HEURISTICS: [Heuristics; 4] = [
    Heuristics {
        order: Order::Arrival,
        window: 30,
        is_strict: true,
        sends_late: false,
    },
    Heuristics {
        order: Order::Causal,
        window: 3_000,
        is_strict: true,
        sends_late: false,
    },
    Heuristics {
        order: Order::Time,
        window: 300,
        is_strict: false,
        sends_late: false,
    },
    Heuristics {
        order: Order::Time,
        window: 1 << 30,
        is_strict: false,
        sends_late: true,
    },
];

/// The heuristics that control how far one search may deviate from the recorded order of steps.
#[derive(Clone, Copy, Debug)]
pub(super) struct Heuristics {
    order: Order,
    /// The limit on how far the search may reorder recorded steps.
    ///
    /// The search may run at most this many steps ahead, in its `order`, of the earliest recorded step that it has
    /// not yet taken. A small window detects a mismatch quickly. Clock skew between the recorded machines requires a
    /// larger window.
    window: usize,
    /// `true` if the search does not try other interleavings while its `order` works. Once a recorded step of one
    /// process matches in a state, the recorded steps of other processes are not tried in that state.
    is_strict: bool,
    /// `true` if write-only steps, such as sends, are tried after all other recorded steps.
    ///
    /// This helps when several senders share one queue in the model. The real network may deliver message B before an
    /// earlier message A. The model's queue cannot reorder them, so the search has to delay the step that sends A.
    pub(super) sends_late: bool,
}

/// The amount by which an unlikely guess lowers the priority of a search node. An example of such a guess is that a
/// process took a step that is missing from the recording. For comparison, matching one recorded step raises the
/// priority by 1.
const GUESS_COST: usize = 40;

/// The amount by which the search lowers the priority of a path that assumes a process crashed. For comparison, each
/// matched recorded step raises the priority by 1. A step that the crash undid does not raise it.
///
/// The penalty is waived if the values that the process read after its restart already prove the crash.
const CRASH_COST: usize = 4;

/// The amount by which the search lowers the priority of a path that picks a less likely effect for a step's mapping
/// macros. An example is guessing that a message was lost although a later step reads it. The penalty is high so that
/// such paths are tried last.
const ALTERNATIVE_EFFECTS_COST: usize = MAX_UNDONE_STEPS;

/// The longest time that a message is assumed to be in transit, measured in recorded steps. When the search backtracks
/// to a point before a message was sent, it goes back this many steps.
const MAX_MESSAGE_AGE: usize = 500;

/// The number of recorded steps over which the search can backtrack. The states of earlier nodes are dropped.
const MAX_BACKTRACKING: usize = 5_000;

/// The largest number of nodes whose states stay in memory.
const MAX_RETAINED_NODES: usize = 200_000;

/// The work without progress after which the search looks for a [`Contradiction`]. If there is one, the search stops
/// when it has reached that step, or after ten times this work.
const SUSPICIOUS_STALL: usize = 200;

/// The work without progress that a search may always do. Beyond that, its limit is a quarter of its states.
const MIN_STALL_LIMIT: usize = 25_000;

/// The work between two progress reports.
const REPORT_INTERVAL: usize = 1_000;

/// The largest number of further reports, which tell that the match has grown.
const MAX_ADVANCE_REPORTS: usize = 1_000;

/// A recording and its model, with the analyses that all searches share.
pub(super) struct Problem<'m> {
    model: &'m Interpreted,
    /// For each global variable, `true` if code outside the model also uses it, so that a read may return any value.
    open: Vec<bool>,
    /// For each process, `true` if it can read an open variable without a mapping macro.
    reads_open: Vec<bool>,
    initial: Vec<TraceState>,
    logs: Logs<'m>,
    causality: Causality<'m>,
    /// The outages, or `None` if the model's own steps must explain each restart.
    outages: Option<Outages<'m>>,
    contradiction: OnceCell<Option<Contradiction>>,
    /// A step that repeats the id of a request, which the search must not take.
    repeated_id: Option<Contradiction>,
}

impl<'m> Problem<'m> {
    pub(super) fn new(
        model: &'m Interpreted,
        recording: &'m Recording,
        open: Vec<bool>,
        has_node_crashes: bool,
    ) -> Result<Self, String> {
        let mut logs = Logs::new(model, recording)?;
        let initial = model.initial_trace_states()?;
        let causality = Causality::new(model, recording, &logs, &open);

        let outages = has_node_crashes
            .then(|| Outages::new(model, recording, &mut logs))
            .transpose()?;
        if let Some(outages) = outages.as_ref().filter(|outages| outages.has_restart()) {
            logs.rollbacks = super::rollback::infer(
                model,
                (&logs, &causality.messages),
                outages,
                &initial,
                &open,
            );
        }

        let plain = |n| model.program().plain_globals(model.process(n));
        let reads_open = (0..logs.steps.len())
            .map(|n| plain(n).iter().any(|at| open[usize::from(*at)]))
            .collect();
        let repeated_id = super::request_ids::find_repeated(model, &logs);
        Ok(Self {
            model,
            open,
            reads_open,
            initial,
            logs,
            causality,
            outages,
            contradiction: OnceCell::new(),
            repeated_id,
        })
    }

    /// Returns the sending and the receiving step of each message.
    pub(super) fn messages(&self) -> Vec<(StepId, StepId)> {
        self.causality
            .messages
            .pairs()
            .map(|(from, to)| (self.logs.id(from), self.logs.id(to)))
            .collect()
    }

    fn contradiction(&self) -> Option<&Contradiction> {
        let find = || {
            contradiction::find(
                self.model,
                (&self.logs, &self.causality.messages),
                self.outages.as_ref().map(|outages| &outages.actions),
                &self.initial,
                &self.open,
            )
        };
        self.contradiction
            .get_or_init(find)
            .as_ref()
            .or(self.repeated_id.as_ref())
    }
}

/// The result of one search.
pub(super) enum Outcome {
    /// The whole recording matches a behaviour, apart from the accesses that the strings describe.
    Matched(Verdict, Vec<String>),
    /// The search found no behaviour. If `is_final` is `true`, there is none.
    Stuck {
        divergence: Divergence,
        is_final: bool,
    },
}

/// One best-first search for a behaviour that matches a recording.
pub(super) struct TraceSearch<'m> {
    problem: &'m Problem<'m>,
    model: &'m Interpreted,
    logs: &'m Logs<'m>,
    ranking: Ranking,
    crashes: CrashAnalysis<'m>,
    /// For each message, the number of reads that return it and that no crash has undone.
    read_counts: Vec<u32>,
    merges: MergeReplay,
    undone_checks: UndoneChecks,
    /// The latest retained node with each [key](NodeContents::key), for detecting duplicates.
    seen: HashMap<(u64, u64), usize>,
    monitors: Vec<InvariantMonitor>,
    nodes: Vec<SearchNode>,
    /// The index of the first node that has not been considered for dropping its state.
    first_retained: usize,
    /// The steps that the search has yet to try, highest priority first. An entry holds the priority, the index of a
    /// search node, and an index into that node's list of candidate steps. Among equal priorities, the newest node
    /// comes first.
    queue: BinaryHeap<(i64, usize, Reverse<usize>)>,
    /// The index of the search node that has got furthest through the recording, measured in recorded steps.
    furthest: usize,
    /// The number of candidates that have been tried and of nodes that have been added.
    work: usize,
    /// The value of `work` when `furthest` last changed.
    work_at_progress: usize,
    /// The value of `work` at the last progress report.
    work_at_report: usize,
    /// The number of matched steps at the last progress report.
    taken_at_report: usize,
    heuristics: Heuristics,
    /// `true` if the search never evicts the states of old nodes from memory. This is set when the caller wants the
    /// verdict to include the sequence of model states that matches the recording.
    keeps_all: bool,
    /// `true` if the search has left out a possible step that might have matched the recording. If the search then
    /// finds no match, this does not prove that the recording contradicts the model.
    has_skipped: Cell<bool>,
}

/// A node of the search tree. It pairs a state of the model with the number of recorded steps that each process has
/// taken to reach that state.
struct SearchNode {
    /// The data needed to continue the search from this node: its model state and the steps to try from there. It is
    /// `None` once the data of an old node has been dropped to save memory.
    contents: Option<Box<NodeContents>>,
    /// The number of recorded steps that the path to this node accounts for. Each was either matched by a step of the
    /// model or assumed to be undone by a crash.
    taken: usize,
}

/// The data that the search needs in order to continue from a node. It is dropped from old nodes to save memory.
struct NodeContents {
    state: TraceState,
    cut: Cut,
    candidates: Vec<Candidate>,
    /// The number of candidates that the node started with, which are tried in turn. A candidate that is added later is
    /// queued at once.
    listed_count: usize,
    path: PathSummary,
    /// The parent node and the step from there. It is `None` for an initial state.
    parent: Option<(usize, Transition)>,
    /// The hash of the cut, and a partial hash of the state. The first node with a cut has 0 instead of the second hash,
    /// so a search that never backtracks hashes no state.
    key: (u64, u64),
    /// The previous node with the same key.
    same_key: Option<usize>,
}

/// The kind of step that leads to a node.
#[derive(Clone, Copy)]
enum Transition {
    Recorded(Event),
    /// A step of this process that no log contains.
    Unrecorded(usize),
    /// An action of this process's node.
    Node(usize, NodeAction),
    /// No step of the model: recorded events were skipped.
    Skipped,
}

/// A summary of the path from an initial state to a search node.
#[derive(Clone, Default)]
struct PathSummary {
    /// The number of model steps that the search inserted on the way to this node although no log contains them.
    unrecorded_count: usize,
    /// The number of recorded merges that were replayed on the way to this node.
    merge_count: usize,
    /// The number of recorded steps, on the way to this node, whose effects the search assumes were lost in a crash.
    undone: usize,
    /// The number of those steps for which the logs have no evidence that they were lost.
    guessed_undone: usize,
    rollbacks: Rollbacks,
    /// The number of outages that have ended.
    restart_count: usize,
    /// The sum of the penalties for unlikely assumptions made on the way to this node, such as an assumed crash. A
    /// higher sum makes the search try the node later.
    cost: usize,
    /// The number of unrecorded steps that the search has just inserted, in a row, to bring a crashed process to its
    /// restart. These are the [`Candidate::Restart`] steps at the end of the path.
    restarting: usize,
    /// The first invariant violation on the way from the initial state to this search node, if any. The number says how
    /// many recorded steps had been taken when the invariant failed.
    violation: Option<Rc<(usize, Failure)>>,
}

/// A step that the search can try from a node. The first field of each variant is the index of its lane.
#[derive(Clone, Copy, Debug)]
enum Candidate {
    /// The next step in the process's log, with the likeliest effect of its mapping macros, such as delivering or losing
    /// a message.
    Recorded(usize),
    /// The same step with each other effect.
    Alternatives(usize),
    /// The next recorded merge of a replica.
    Merge(usize),
    /// Any step that the model allows the process to take. This is tried if the process has no log, or if its log is
    /// used up.
    Unrecorded(usize),
    /// A step that the search inserts because the process's log continues with a restart. It should bring the process
    /// to the label at which it restarted. Usually it is the step with which the model represents a crash.
    Restart(usize),
    /// The assumption that a crash undid the process's next steps, up to the restart or the end of the log. The search
    /// skips those steps.
    Undone(usize),
    /// An action of the process's node. With node crashes, these take the place of `Restart`.
    Node(usize, NodeAction),
}

impl<'m> TraceSearch<'m> {
    pub(super) fn new(problem: &'m Problem<'m>, heuristics: Heuristics, keeps_all: bool) -> Self {
        let Problem {
            model,
            logs,
            causality,
            ..
        } = problem;
        let mut search = Self {
            problem,
            model,
            logs,
            ranking: Ranking::new(causality.ranks(logs, heuristics.order)),
            crashes: CrashAnalysis::new(model, logs),
            read_counts: causality.messages.read_counts.clone(),
            merges: MergeReplay::default(),
            undone_checks: UndoneChecks::default(),
            seen: HashMap::default(),
            monitors: Vec::new(),
            nodes: Vec::new(),
            first_retained: 0,
            queue: BinaryHeap::new(),
            furthest: 0,
            work: 0,
            work_at_progress: 0,
            work_at_report: 0,
            taken_at_report: 0,
            heuristics,
            keeps_all,
            has_skipped: Cell::default(),
        };
        for step in &causality.replicas.first_undone {
            search.crashes.mark_undone(step.lane(), step.index());
        }
        let undone: Vec<_> = search.crashes.undone().collect();
        undone
            .into_iter()
            .for_each(|(n, steps)| search.forget_reads(n, steps));
        search
    }

    /// Runs the search until the whole recording is matched, no candidates remain, or a limit that `max_states` implies
    /// is reached. Also returns the recorded step behind each state of the resulting behaviour.
    pub(super) fn run(
        mut self,
        max_states: usize,
        on_progress: &mut dyn FnMut(Progress),
    ) -> (Outcome, Vec<Option<StepId>>) {
        let max_nodes = max_states.saturating_add(self.ranking.len() - self.logs.len);
        let start = Cut::start(self.logs, &self.ranking);
        for state in &self.problem.initial {
            self.add_node(state.clone(), start.clone(), PathSummary::default(), None);
            self.report_progress(on_progress);
        }
        while let Some((_, at, Reverse(n))) = self.queue.pop() {
            // Accept any complete match that violates no invariant, even if another candidate has a higher priority.
            let is_found = self.nodes[self.furthest].taken == self.logs.len
                && self
                    .contents(self.furthest)
                    .is_some_and(|furthest| furthest.path.violation.is_none());
            let at = if is_found { self.furthest } else { at };
            let Some(NodeContents {
                candidates, path, ..
            }) = self.contents(at)
            else {
                self.has_skipped.set(true);
                continue;
            };
            if self.nodes[at].taken == self.logs.len {
                let (behaviour, origins) = self.behaviour(at);
                let steps = self.logs.len;
                let others = path.unrecorded_count;
                let undone = path.undone;
                let verdict = match &path.violation {
                    Some(violation) => Verdict::Wrong {
                        steps: violation.0,
                        failure: violation.1.clone(),
                        behaviour,
                    },
                    None => Verdict::Explained {
                        steps,
                        others,
                        undone,
                        behaviour,
                    },
                };
                return (Outcome::Matched(verdict, self.unchecked(path)), origins);
            }
            let stall = self.work - self.work_at_progress;
            if self.nodes.len() > max_nodes
                || stall > MIN_STALL_LIMIT.max(max_states / 4)
                || self.is_hopeless(stall)
            {
                self.has_skipped.set(true);
                break;
            }
            if let Some(candidate) = candidates.get(n).copied() {
                self.try_candidate(at, n, candidate);
            }
            self.report_progress(on_progress);
        }
        let is_final = self.problem.contradiction().is_some() || !self.has_skipped.get();
        let (divergence, origins) = self.divergence();
        (
            Outcome::Stuck {
                divergence,
                is_final,
            },
            origins,
        )
    }

    /// Calls `on_progress` if enough work has been done, or enough steps have been matched, since the last call.
    fn report_progress(&mut self, on_progress: &mut dyn FnMut(Progress)) {
        // The steps of a short recording may be slow, and never add up to the interval.
        let taken = self.nodes[self.furthest].taken;
        let has_advanced = taken > self.taken_at_report + self.logs.len / MAX_ADVANCE_REPORTS;
        if has_advanced || self.work >= self.work_at_report + REPORT_INTERVAL {
            self.work_at_report = self.work;
            self.taken_at_report = taken;
            on_progress(Progress {
                explained: taken,
                all: self.logs.len,
                states: self.nodes.len(),
            });
        }
    }

    fn contents(&self, at: usize) -> Option<&NodeContents> {
        self.nodes.get(at)?.contents.as_deref()
    }

    /// Returns `true` if the search can give up after `stall` units of work without progress, because no amount of
    /// backtracking would match the recording.
    fn is_hopeless(&self, stall: usize) -> bool {
        let is_reached = |step: Event| {
            self.contents(self.furthest)
                .is_some_and(|node| node.cut[step.lane()] as usize == step.index())
        };
        stall > SUSPICIOUS_STALL
            && self.problem.contradiction().is_some_and(|contradiction| {
                is_reached(contradiction.step) || stall > 10 * SUSPICIOUS_STALL
            })
    }

    /// Tries one step from the search node with index `at`, and adds a node for each resulting state. `candidate` is
    /// the step, and `n` is its index in the node's list of candidates. The node's next candidate is queued to be tried
    /// later.
    fn try_candidate(&mut self, at: usize, n: usize, candidate: Candidate) {
        self.work += 1;
        if let (Candidate::Restart(n), Some(contents)) = (candidate, self.contents(at)) {
            let first = contents.cut[n] as usize;
            if !self.crashes.can_restart(n, &contents.state, first)
                && self.infer_undone_steps(n, first)
            {
                return;
            }
        }
        let cost = self.candidate_cost(at, n);
        let Some(mut contents) = self.nodes[at].contents.take() else {
            return;
        };
        let Successors {
            states,
            cut,
            transition,
            has_other_effects,
        } = self.successors(candidate, &contents);
        let is_undone = matches!(candidate, Candidate::Undone(_));
        let undone = if is_undone {
            cut.step_count - self.nodes[at].taken
        } else {
            0
        };
        let path = &contents.path;
        let mut rollbacks = path.rollbacks.clone();
        if let Candidate::Undone(process) = candidate {
            rollbacks.push_back(Event::new(process, contents.cut[process] as usize));
        }
        let path = PathSummary {
            rollbacks,
            restart_count: path.restart_count
                + usize::from(matches!(candidate, Candidate::Node(_, NodeAction::Restart))),
            unrecorded_count: path.unrecorded_count
                + usize::from(matches!(
                    transition,
                    Transition::Unrecorded(_) | Transition::Node(..)
                )),
            merge_count: path.merge_count + usize::from(matches!(candidate, Candidate::Merge(_))),
            undone: path.undone + undone,
            guessed_undone: path.guessed_undone + if cost > 0 { undone } else { 0 },
            cost: path.cost + cost,
            restarting: if matches!(candidate, Candidate::Restart(_)) {
                path.restarting + 1
            } else {
                0
            },
            violation: path.violation.clone(),
        };
        // In a strict search, a recorded event that matches rules out the node's other recorded events.
        let is_recorded = |candidate: &Candidate| {
            matches!(
                candidate,
                Candidate::Recorded(_)
                    | Candidate::Merge(_)
                    | Candidate::Node(_, NodeAction::Restart)
            )
        };
        let is_taken = self.heuristics.is_strict
            && !self.logs.has_calls
            && is_recorded(&candidate)
            && !states.is_empty();
        let candidates = &mut contents.candidates;
        let listed = contents.listed_count;
        let next = (n + 1..listed).find(|n| !is_taken || !is_recorded(&candidates[*n]));
        if next.unwrap_or(listed) > n + 1 {
            self.has_skipped.set(true);
        }
        let added = match candidate {
            Candidate::Recorded(process) if has_other_effects => {
                Some(Candidate::Alternatives(process))
            }
            Candidate::Unrecorded(process) => self
                .free_process(&contents.cut, process + 1)
                .map(Candidate::Unrecorded),
            _ => None,
        };
        candidates.extend(added);
        let added = added.map(|_| candidates.len() - 1);
        self.nodes[at].contents = Some(contents);
        for n in added.into_iter().chain(next) {
            self.queue.push((self.priority(at, n), at, Reverse(n)));
        }
        for state in states {
            self.add_node(state, cut.clone(), path.clone(), Some((at, transition)));
        }
    }

    /// Stops expecting the delivery of the messages that these `steps` of process `n` read, because a crash undid them.
    fn forget_reads(&mut self, n: usize, steps: std::ops::Range<usize>) {
        for (message, _) in
            steps.flat_map(|at| self.problem.causality.messages.sources(Event::new(n, at)))
        {
            self.read_counts[message] = self.read_counts[message].saturating_sub(1);
        }
    }

    /// Infers which recorded steps of process `n` a crash undid, and rewinds the search so that it can skip them.
    /// Returns `false` if nothing new was inferred.
    ///
    /// `first` is the index of the process's first step after its restart. This method is called when the values that
    /// the process then read differ from those that it wrote before the crash.
    ///
    /// An undone step is left out of the model's behaviour, so it cannot consume the messages that it read. The model
    /// has to lose those messages instead. The search therefore rewinds to a node before they were sent.
    fn infer_undone_steps(&mut self, n: usize, first: usize) -> bool {
        let survivor = |at: usize| {
            let NodeContents { state, cut, .. } = self.contents(at)?;
            let surviving = cut[n] as usize;
            (surviving < first
                && first - surviving <= MAX_UNDONE_STEPS
                && self.crashes.can_restart(n, state, first))
            .then_some((surviving, at))
        };
        let retained = self.first_retained..self.nodes.len();
        let Some((surviving, last)) = retained.clone().filter_map(survivor).max() else {
            return false;
        };
        let early = self.nodes[last].taken.saturating_sub(MAX_MESSAGE_AGE);
        let back = (retained.start..last)
            .rev()
            .find(|at| self.nodes[*at].taken <= early)
            .unwrap_or(retained.start);
        if !self.crashes.mark_undone(n, surviving) {
            return false;
        }
        self.forget_reads(n, surviving..first);
        // Explore the later nodes again, now that different messages are expected to be lost.
        self.queue
            .retain(|(_, at, _)| (retained.start..back).contains(at));
        self.queue.push((self.priority(back, 0), back, Reverse(0)));
        self.seen.clear();
        (self.furthest, self.work_at_progress) = (back, self.work);
        self.has_skipped.set(true);
        true
    }

    /// Returns the key of a new node, or `None` if a retained node has the same `state` and `cut`.
    fn new_key(&self, state: &TraceState, cut: &Cut) -> Option<(u64, u64)> {
        let is_known = |key| {
            let latest = self.seen.get(&key).and_then(|at| self.contents(*at));
            let mut nodes = std::iter::successors(latest, |node| self.contents(node.same_key?));
            nodes.any(|node| node.cut == *cut && node.state == *state)
        };
        let first = (cut.hash, 0);
        if !self.seen.contains_key(&first) {
            return Some(first);
        }
        (!is_known(first))
            .then(|| (first.0, self.model.partial_hash(state) | 1))
            .filter(|key| !is_known(*key))
    }

    /// Adds a node to the search tree, and checks the model's invariants in the node's `state`. Does nothing if the
    /// search has already visited the same state with the same `cut`.
    fn add_node(
        &mut self,
        state: TraceState,
        cut: Cut,
        mut path: PathSummary,
        parent: Option<(usize, Transition)>,
    ) {
        self.work += 1;
        let Some(key) = self.new_key(&state, &cut) else {
            return;
        };
        let at = self.nodes.len();
        let taken = cut.step_count;
        if path.violation.is_none() {
            path.violation = self
                .model
                .check_invariants(&state, &mut self.monitors)
                .err()
                .map(|failure| Rc::new((taken, failure)));
        }
        // Skipping steps on a guess is no progress. It would put the report at a point that the run never reached.
        let progress = |taken: usize, path: &PathSummary| {
            (
                taken == self.logs.len,
                taken - path.guessed_undone,
                path.merge_count + path.restart_count,
            )
        };
        let furthest = self
            .contents(self.furthest)
            .map(|node| progress(self.nodes[self.furthest].taken, &node.path));
        if Some(progress(taken, &path)) > furthest {
            (self.furthest, self.work_at_progress) = (at, self.work);
        }
        let candidates = self.candidates(&state, &cut);
        let same_key = self.seen.insert(key, at);
        let listed_count = candidates.len();
        let contents = Some(Box::new(NodeContents {
            state,
            cut,
            candidates,
            listed_count,
            path,
            parent,
            key,
            same_key,
        }));
        self.nodes.push(SearchNode { contents, taken });
        self.queue.push((self.priority(at, 0), at, Reverse(0)));
        self.drop_old_nodes();
    }

    fn drop_old_nodes(&mut self) {
        let horizon = self.nodes[self.furthest]
            .taken
            .saturating_sub(MAX_BACKTRACKING);
        while self.nodes[self.first_retained].taken < horizon
            || self.nodes.len() - self.first_retained > MAX_RETAINED_NODES
        {
            let old = self.first_retained;
            if let Some(contents) = self.nodes[old]
                .contents
                .take_if(|_| old != self.furthest && !self.keeps_all)
                && self.seen.get(&contents.key) == Some(&old)
            {
                self.seen.remove(&contents.key);
            }
            if old + 1 == self.nodes.len() {
                break;
            }
            self.first_retained += 1;
        }
    }

    /// Returns the priority of the candidate step with index `n` in the search node `at`. Higher priorities are tried
    /// first. The priority is the number of recorded events matched so far, minus penalties for guesses such as an
    /// assumed crash.
    fn priority(&self, at: usize, n: usize) -> i64 {
        let Some(NodeContents { path, .. }) = self.contents(at) else {
            return i64::MIN;
        };
        (self.nodes[at].taken + path.merge_count - path.undone) as i64
            - (path.cost + self.candidate_cost(at, n)) as i64
    }

    /// Returns the penalty that is subtracted from the priority of the candidate step with index `n` in the search node
    /// `at`. The less likely the step is to have happened in the recorded run, the higher the penalty.
    fn candidate_cost(&self, at: usize, n: usize) -> usize {
        let Some(NodeContents {
            cut,
            candidates,
            path,
            ..
        }) = self.contents(at)
        else {
            return 0;
        };
        match candidates.get(n) {
            // A process that lost its local variables most likely took the model's crash step, so prefer that step.
            Some(Candidate::Recorded(_) | Candidate::Merge(_))
                if matches!(candidates[0], Candidate::Restart(_)) =>
            {
                GUESS_COST
            }
            Some(Candidate::Undone(n)) if self.is_next_step_undone(*n, cut) => 0,
            Some(Candidate::Recorded(n)) if self.is_next_step_undone(*n, cut) => GUESS_COST,
            Some(Candidate::Restart(_)) if path.restarting == 0 => CRASH_COST,
            Some(Candidate::Undone(_)) => CRASH_COST,
            // These guesses insert an unrecorded step. For a restart, that is an extra step before the crash step.
            Some(Candidate::Restart(_) | Candidate::Unrecorded(_)) => GUESS_COST,
            Some(Candidate::Alternatives(_)) => ALTERNATIVE_EFFECTS_COST,
            Some(Candidate::Recorded(_) | Candidate::Merge(_) | Candidate::Node(..)) | None => 0,
        }
    }
}
