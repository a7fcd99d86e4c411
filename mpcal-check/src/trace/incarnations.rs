//! Crash analysis for trace validation: infers which recorded steps a crash has undone.
//!
//! An *incarnation* is one lifetime of a process, from a start to a crash. A crash undoes the last steps of an
//! incarnation if their writes had not reached the disk. The first reads of the next incarnation, its *recovery reads*,
//! reveal which writes survived. Only reads of *plain* variables count, meaning variables without a mapping macro.

use std::cell::RefCell;
use std::collections::HashSet;
use std::ops::Range;
use std::rc::Rc;

use mpcal_values::Value;
use mpcal_values::steps::Access;

use super::logs::{Logs, MAX_UNDONE_STEPS};
use super::recording::Step;
use crate::engine::interpreted::Interpreted;
use crate::engine::interpreted::trace_state::TraceState;

/// An analysis that infers which recorded steps were undone by a crash. A crash undoes a step if the step's writes had
/// not yet reached the disk. Processes are identified by their indices in the model.
pub(super) struct CrashAnalysis<'m> {
    model: &'m Interpreted,
    /// `true` if a crash resets volatile variables, whose recovery reads would then mislead.
    has_node_crashes: bool,
    /// For each process, its recorded steps, or `None` if it was not recorded.
    steps: Vec<Option<&'m [Step]>>,
    /// For each crash, the first recorded step that it undid, as a process index and a step index. The process's later
    /// steps up to its restart are undone too.
    ///
    /// A step was undone if the process, after restarting, reads a variable and does not see the step's write. If the
    /// log includes the written value, this is detected before the search starts. Large written values are not logged,
    /// so those cases are added during the search.
    first_undone: HashSet<(usize, usize)>,
    /// For each process, the values that it first read after a restart. Only the most recently queried restart is
    /// cached, because caching all restarts would use too much memory.
    cache: RefCell<Vec<Option<CachedRecovery>>>,
}

/// A cache entry with the values that a process first read from its variables after one restart. These reads show which
/// writes survived the crash.
struct CachedRecovery {
    /// The index, in the process's log, of the first step after the restart. It identifies the restart that this entry
    /// is for.
    first: usize,
    reads: Rc<[RecoveryRead]>,
}

/// A restarted process's first read of a variable that has no mapping macro. The read shows which value survived the
/// crash.
struct RecoveryRead {
    access: Access,
    /// A cache for `matches`: the value that it was last called with, and its result. Successive calls usually pass the
    /// same value.
    last: RefCell<Option<(Value, bool)>>,
}

impl RecoveryRead {
    /// Returns `true` if `value` is the value that the process read from the variable after its restart.
    fn matches(&self, value: Value) -> bool {
        let mut last = self.last.borrow_mut();
        if let Some((_, is_match)) = last.as_ref().filter(|(last, _)| *last == value) {
            return *is_match;
        }
        let is_match = self.access.value.as_ref() == Some(&value);
        *last = Some((value, is_match));
        is_match
    }
}

impl<'m> CrashAnalysis<'m> {
    pub(super) fn new(model: &'m Interpreted, logs: &Logs<'m>) -> Self {
        let steps = logs.steps.clone();
        let cache = RefCell::new(steps.iter().map(|_| None).collect());
        let mut analysis = Self {
            model,
            steps,
            has_node_crashes: logs.has_node_crashes,
            first_undone: logs
                .rollbacks
                .iter()
                .map(|step| (step.lane(), step.index()))
                .collect(),
            cache,
        };
        for (n, restarts) in logs.restarts[..analysis.steps.len()].iter().enumerate() {
            for &first in restarts {
                let lost = analysis
                    .crash_points(n, first)
                    .pop()
                    .filter(|last| *last < first);
                analysis.first_undone.extend(lost.map(|lost| (n, lost)));
            }
        }
        analysis
    }

    /// Returns the points at which process `n` may have crashed before its step `first`, which follows a restart. A
    /// point is the index of the first step whose writes were lost, and must explain the recovery reads.
    pub(super) fn crash_points(&self, n: usize, first: usize) -> Vec<usize> {
        crash_points(
            self.steps[n].unwrap_or_default(),
            first,
            &self.recovery_reads(n, first),
        )
    }

    /// Returns the steps that crashes are known to have undone, as a process index and a range of step indices.
    pub(super) fn undone(&self) -> impl Iterator<Item = (usize, Range<usize>)> + '_ {
        self.first_undone.iter().map(|&(n, start)| {
            let later = self.steps[n].unwrap_or_default()[start + 1..].iter();
            (
                n,
                start..start + 1 + later.take_while(|step| !step.starts_again).count(),
            )
        })
    }

    /// Returns `true` if a crash is known to have rolled process `n` back to just before its recorded step with index
    /// `at`. The crash undid that step and the process's later steps up to its restart.
    pub(super) fn is_first_undone(&self, n: usize, at: usize) -> bool {
        self.first_undone.contains(&(n, at))
    }

    /// Records that a crash undid the step with index `at` in the log of process `n`, and all later steps up to the
    /// process's restart. Returns `false` if that was already known.
    pub(super) fn mark_undone(&mut self, n: usize, at: usize) -> bool {
        self.first_undone.insert((n, at))
    }

    /// Returns `true` if process `n` could have restarted in the model state `state`. The variables in `state` must
    /// have the values that the process read just after its restart.
    ///
    /// `first` is the index of the process's next recorded step. If that step does not follow a restart, there is
    /// nothing to check and the result is `true`.
    pub(super) fn can_restart(&self, n: usize, state: &TraceState, first: usize) -> bool {
        let starts_again = self.steps[n]
            .and_then(|log| log.get(first))
            .is_some_and(|step| step.starts_again);
        let is_match = |read: &RecoveryRead| {
            self.model
                .plain_value(n, state, &read.access)
                .is_none_or(|value| read.matches(value))
        };
        !starts_again || self.recovery_reads(n, first).iter().all(is_match)
    }

    /// Returns the first read of each variable that process `n` made just after a restart. These reads show which
    /// values survived the crash. Variables behind a mapping macro are left out. `first` is the index of the process's
    /// first step after the restart.
    fn recovery_reads(&self, n: usize, first: usize) -> Rc<[RecoveryRead]> {
        /// The number of steps after a restart that are examined. A process is assumed to read everything that it
        /// recovered from disk within this many steps.
        const RECOVERY_STEPS: usize = 10;
        if self.has_node_crashes {
            return Rc::new([]);
        }
        if let Some(cached) = self.cache.borrow()[n]
            .as_ref()
            .filter(|cached| cached.first == first)
        {
            return cached.reads.clone();
        }
        let mut reads: Vec<Access> = Vec::new();
        let steps = self.steps[n]
            .and_then(|steps| steps.get(first..))
            .unwrap_or_default();
        for access in steps.iter().take(RECOVERY_STEPS).flat_map(Step::accesses) {
            // Only the first access to each variable shows the recovered value.
            if !reads.iter().any(|other| is_same_location(other, &access)) {
                reads.push(access);
            }
        }
        reads.retain(|access| {
            !access.is_write && access.value.is_some() && self.model.mapped(n, access).is_none()
        });
        let reads: Rc<[RecoveryRead]> = reads
            .into_iter()
            .map(|access| RecoveryRead {
                access,
                last: RefCell::default(),
            })
            .collect();
        self.cache.borrow_mut()[n] = Some(CachedRecovery {
            first,
            reads: reads.clone(),
        });
        reads
    }
}

fn is_same_location(a: &Access, b: &Access) -> bool {
    (&a.parameter, &a.index) == (&b.parameter, &b.index)
}

/// Returns the crash points in a process's `log` that explain `reads`, in ascending order. `first` is the index of the
/// first step after the restart, and `reads` holds the values that the process then read.
fn crash_points(log: &[Step], first: usize, reads: &[RecoveryRead]) -> Vec<usize> {
    let start = first.saturating_sub(MAX_UNDONE_STEPS);
    let start = (start..first)
        .rev()
        .find(|at| log[*at].starts_again)
        .unwrap_or(start);
    let accesses: Vec<(usize, Access)> = (start..first)
        .flat_map(|at| {
            log[at]
                .accesses()
                .into_iter()
                .map(move |access| (at, access))
        })
        .collect();
    // A crash point fits a read if the variable had that value just before the point. A variable whose value the log
    // does not show there fits any point.
    let fits = |read: &Access, before: usize| {
        let is_relevant = |(_, access): &&(usize, Access)| is_same_location(access, read);
        let last = accesses
            .iter()
            .filter(is_relevant)
            .take_while(|(at, _)| *at < before)
            .last();
        let last = last.or_else(|| {
            accesses
                .iter()
                .find(is_relevant)
                .filter(|(_, access)| !access.is_write)
        });
        last.is_none_or(|(_, access)| access.value.is_none() || access.value == read.value)
    };
    let fits_all = |before: &usize| reads.iter().all(|read| fits(&read.access, *before));
    (start..=first).filter(fits_all).collect()
}
