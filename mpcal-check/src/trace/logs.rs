//! [`Logs`]: the steps of a recording, arranged by the processes of the model.

use std::collections::{BTreeSet, HashSet};

use super::StepId;
use super::recording::{ProcessLog, Recording, Step};
use super::schedule::Event;
use crate::engine::interpreted::Interpreted;

/// The maximum number of recorded steps that trace validation assumes one crash can undo. A crash undoes a step if the
/// step's writes had not yet reached the disk.
pub(super) const MAX_UNDONE_STEPS: usize = 200;

/// The recorded steps of each process of a model. Processes are identified by their indices in the model.
pub(super) struct Logs<'m> {
    /// For each process, its recorded steps, or `None` if it was not recorded.
    pub(super) steps: Vec<Option<&'m [Step]>>,
    /// For each process, the indices of the steps that follow a restart.
    pub(super) restarts: Vec<Vec<usize>>,
    /// `true` if restarts are the checker's crashes, and `false` if the model's own steps must explain them.
    pub(super) has_node_crashes: bool,
    /// The first step of each [inferred rollback](super::rollback), which may exceed [`MAX_UNDONE_STEPS`].
    pub(super) rollbacks: BTreeSet<Event>,
    was_killed: Vec<bool>,
    /// For each recorded process, its index in the recording.
    positions: Vec<usize>,
    /// The number of recorded steps.
    pub(super) len: usize,
    /// `true` if the recording contains client operations, each with an invocation time and a return time. Operations
    /// that overlap in time may be matched in either order.
    pub(super) has_calls: bool,
}

impl<'m> Logs<'m> {
    /// Arranges the steps of `recording`. Fails if it names a process or a parameter that `model` does not have.
    pub(super) fn new(model: &Interpreted, recording: &'m Recording) -> Result<Self, String> {
        let count = model.process_count();
        let indices = model.process_indices();
        let mut steps = vec![None; count];
        let mut was_killed = vec![false; count];
        let mut positions = vec![0; count];
        for (
            at,
            ProcessLog {
                archetype,
                id,
                steps: log,
                was_killed: killed,
            },
        ) in recording.processes.iter().enumerate()
        {
            let n = *indices.get(&(archetype, id.clone())).ok_or_else(|| {
                format!("the model has no process {archetype}({id}): check the constants in its configuration")
            })?;
            for access in log
                .iter()
                .filter(|step| step.called.is_some())
                .flat_map(Step::accesses)
            {
                if !model.program().has_access(model.process(n), &access) {
                    return Err(format!(
                        "archetype {archetype} has no parameter that matches {access}"
                    ));
                }
            }
            if steps[n].replace(&log[..]).is_some() {
                return Err(format!(
                    "{archetype}({id}) has both a step log and a history: pass only one of them"
                ));
            }
            (was_killed[n], positions[n]) = (*killed, at);
        }
        // A client history is complete, so a client without recorded operations did nothing.
        let is_client =
            |process: &&ProcessLog| process.steps.iter().any(|step| step.called.is_some());
        let clients: HashSet<_> = recording
            .processes
            .iter()
            .filter(is_client)
            .map(|process| &*process.archetype)
            .collect();
        for (n, log) in steps.iter_mut().enumerate() {
            if log.is_none() && clients.contains(model.program().archetype(model.process(n))) {
                *log = Some(&[]);
            }
        }
        let restarts = |log: &[Step]| (0..log.len()).filter(|at| log[*at].starts_again).collect();
        let restarts = steps
            .iter()
            .map(|log| restarts(log.unwrap_or_default()))
            .collect();
        Ok(Self {
            steps,
            restarts,
            has_node_crashes: false,
            rollbacks: BTreeSet::new(),
            was_killed,
            positions,
            len: recording.len(),
            has_calls: !clients.is_empty(),
        })
    }

    /// Returns the recorded steps of process `n`.
    pub(super) fn of(&self, n: usize) -> &'m [Step] {
        self.steps[n].unwrap_or_default()
    }

    pub(super) fn step(&self, step: Event) -> &'m Step {
        &self.of(step.lane())[step.index()]
    }

    /// Returns `true` if the log of process `n` cannot have lost a step: the process ran once, and stopped cleanly.
    pub(super) fn is_complete(&self, n: usize) -> bool {
        self.steps[n].is_some() && !self.was_killed[n] && self.restarts[n].is_empty()
    }

    /// Returns the position of a step in the recording.
    pub(super) fn id(&self, step: Event) -> StepId {
        StepId {
            process: self.positions[step.lane()],
            step: step.index(),
        }
    }

    /// Returns the number of steps that process `n` has taken at its first restart after the step `at`.
    pub(super) fn next_restart(&self, n: usize, at: usize) -> Option<usize> {
        let restarts = &self.restarts[n];
        restarts
            .get(restarts.partition_point(|restart| *restart <= at))
            .copied()
    }

    /// Returns `true` if a crash may have undone the step `at` of process `n`.
    pub(super) fn may_be_undone(&self, n: usize, at: usize) -> bool {
        let rollback = self
            .rollbacks
            .range(Event::new(n, 0)..=Event::new(n, at))
            .next_back();
        self.in_doubt_count(n, at) > 0
            || rollback.is_some_and(|first| self.next_restart(n, first.index()) > Some(at))
    }

    /// Returns how many steps of process `n` a crash may have undone, starting with the step that has the index `at`.
    ///
    /// If the log shows a later restart within [`MAX_UNDONE_STEPS`] steps, the result is the number of steps before that
    /// restart. If the process was killed and has only one step left, the result is 1. Otherwise it is 0.
    pub(super) fn in_doubt_count(&self, n: usize, at: usize) -> usize {
        let distance = self.next_restart(n, at).map(|restart| restart - at);
        let is_last = || usize::from(at + 1 == self.of(n).len() && self.was_killed[n]);
        distance
            .filter(|distance| {
                *distance < MAX_UNDONE_STEPS || self.rollbacks.contains(&Event::new(n, at))
            })
            .unwrap_or_else(is_last)
    }
}
