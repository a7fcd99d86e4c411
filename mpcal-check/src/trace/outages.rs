//! The outages of a recording: the processes that stopped together, and the steps between which they did.
//!
//! Each run of a program writes one log file, which declares all its processes. A file thus shows the real placement,
//! and the restart of a process that takes no step afterwards.

use std::collections::{BTreeMap, BTreeSet};

use mpcal_exec::Crashes;

use super::Recording;
use super::logs::Logs;
use super::schedule::Event;
use crate::engine::interpreted::Interpreted;
use crate::engine::interpreted::trace_state::TraceState;

/// The time from the last step of a node to its restart, or to the end of the recording.
pub(super) struct Outage {
    /// The node's processes, in ascending order.
    pub(super) node: Vec<usize>,
    /// For each of them, the number of its earlier steps.
    step_counts: Vec<usize>,
    pub(super) has_restart: bool,
}

impl Outage {
    /// Returns each process with the number of its earlier steps.
    pub(super) fn boundaries(&self) -> impl Iterator<Item = (usize, usize)> + '_ {
        self.node
            .iter()
            .copied()
            .zip(self.step_counts.iter().copied())
    }

    /// Returns `true` if `step` is the first of its process after the restart.
    pub(super) fn is_followed_by(&self, step: Event) -> bool {
        let position = self.node.binary_search(&step.lane());
        self.has_restart && position.is_ok_and(|at| self.step_counts[at] == step.index())
    }
}

/// The outages of a recording, with the model's crash actions.
pub(super) struct Outages<'m> {
    pub(super) actions: Crashes<'m>,
    /// The outages, in the order in which they end.
    pub(super) all: Vec<Outage>,
    /// For each process, the positions of its outages in `all`.
    by_process: Vec<Vec<usize>>,
}

impl<'m> Outages<'m> {
    /// Finds the outages, and completes the restarts in `logs` with them.
    pub(super) fn new(
        model: &'m Interpreted,
        recording: &Recording,
        logs: &mut Logs<'_>,
    ) -> Result<Self, String> {
        let mut outages = Self {
            actions: Crashes::new(model.program()).map_err(|fault| fault.message)?,
            all: Vec::new(),
            by_process: vec![Vec::new(); logs.steps.len()],
        };

        let indices = model.process_indices();
        let mut last_files = BTreeMap::new();
        let mut replicated_nodes = BTreeMap::<&str, BTreeSet<usize>>::new();
        let mut restarts = Vec::new();
        for (position, (start, file)) in recording.files().into_iter().enumerate() {
            let declared = file
                .processes
                .iter()
                .filter_map(|(archetype, id)| indices.get(&(archetype, id.clone())));
            let mut restarted: Vec<_> = declared.copied().collect();

            // A failover restarts the whole node, whichever of its processes take steps afterwards.
            if let Some(node) = file.replicated_node.as_deref() {
                let known = replicated_nodes.entry(node).or_default();
                known.extend(&restarted);
                restarted = known.iter().copied().collect();
            }

            restarted.retain(|process| {
                last_files
                    .insert(*process, position)
                    .is_some_and(|last| last != position)
            });
            restarts.push((start, None, restarted));
        }

        // A process can also restart within one file, as in a simulation.
        for (process, steps) in logs.restarts.iter().enumerate() {
            let steps = steps.iter().map(|at| Event::new(process, *at));
            restarts.extend(steps.map(|step| (logs.step(step).time, Some(step), vec![process])));
        }
        restarts.sort_unstable();

        for (time, first_step, processes) in restarts {
            let is_known = first_step.is_some_and(|step| {
                let latest = outages.by_process[step.lane()].last();
                latest.is_some_and(|at| outages.all[*at].is_followed_by(step))
            });
            if !is_known {
                outages.add(&processes, true, |process| match first_step {
                    Some(step) if step.lane() == process => step.index(),
                    _ => logs.of(process).partition_point(|step| step.time < time),
                });
            }
        }
        for (process, at) in outages.all.iter().flat_map(Outage::boundaries) {
            if let Err(position) = logs.restarts[process].binary_search(&at) {
                logs.restarts[process].insert(position, at);
            }
        }
        logs.has_node_crashes = true;

        let mut last_nodes = BTreeMap::<_, Vec<_>>::new();
        for (process, file) in last_files {
            last_nodes.entry(file).or_default().push(process);
        }
        for processes in last_nodes.values() {
            outages.add(processes, false, |process| logs.of(process).len());
        }
        Ok(outages)
    }

    fn add(&mut self, processes: &[usize], has_restart: bool, step_count: impl Fn(usize) -> usize) {
        let node = self.actions.node_of(processes);
        if node.is_empty() {
            return;
        }

        for process in &node {
            self.by_process[*process].push(self.all.len());
        }
        let step_counts = node.iter().copied().map(step_count).collect();
        self.all.push(Outage {
            node,
            step_counts,
            has_restart,
        });
    }

    pub(super) fn has_restart(&self) -> bool {
        self.all.first().is_some_and(|first| first.has_restart)
    }

    /// Returns the first outage of `process` from which it has not restarted in `state`.
    pub(super) fn next(&self, process: usize, state: &TraceState) -> Option<&Outage> {
        let count = state
            .recovery
            .restart_counts
            .get(&process)
            .copied()
            .unwrap_or(0);
        Some(&self.all[*self.by_process.get(process)?.get(count)?])
    }
}
