//! The work that a breadth-first search does for liveness checking while its threads pause.

use std::io;
use std::sync::atomic::Ordering;

use super::BreadthFirstSearch;
use crate::model::system::System;
use crate::search::liveness::monitor::LivenessMonitor;
use crate::search::liveness::recorder::Recorder;
use crate::store::checkpoint::GraphWriter;

impl<'m, S: System> BreadthFirstSearch<'_, 'm, S>
where
    S::Worker: Send,
{
    /// Calls `work` with the monitor and the recorders of all threads, if the search records a behaviour graph.
    fn with_monitor<T: Default>(
        &self,
        work: impl FnOnce(&mut LivenessMonitor<'m, S>, &mut [&mut Recorder]) -> io::Result<T>,
    ) -> io::Result<T> {
        let Some(monitor) = &self.liveness else {
            return Ok(T::default());
        };
        let mut guards: Vec<_> = self
            .recorders
            .iter()
            .map(|recorder| recorder.lock())
            .collect();
        let mut recorders: Vec<_> = guards.iter_mut().map(|guard| &mut **guard).collect();
        work(&mut monitor.lock(), &mut recorders)
    }

    /// Moves the pages that the threads have finished to the behaviour graph.
    pub(super) fn collect_graph(&self) -> io::Result<()> {
        self.with_monitor(|monitor, recorders| monitor.collect(recorders, &self.pool))
    }

    /// Completes the behaviour graph, after the last state has been expanded.
    pub(super) fn finish_graph(&self) -> io::Result<()> {
        self.with_monitor(LivenessMonitor::finish)
    }

    /// Calls `save` with the writer of the behaviour graph, if there is one, for a checkpoint.
    pub(super) fn with_graph(
        &self,
        save: impl FnOnce(Option<GraphWriter<'_>>) -> io::Result<()>,
    ) -> io::Result<()> {
        if self.liveness.is_none() {
            return save(None);
        }
        self.with_monitor(|monitor, recorders| {
            monitor.flush(recorders)?;
            save(Some(&|write| monitor.graph.save(write)))
        })
    }

    /// Runs a periodic liveness check if one is due. Returns `true` if it has found a violation or failed.
    pub(super) fn check_liveness_if_due(&mut self) -> io::Result<bool> {
        if self.visited.len() < self.liveness_due || *self.stop.get_mut() {
            return Ok(false);
        }
        let extra = self.with_monitor(|monitor, _| Ok(monitor.graph.bytes_for_check()))?;
        self.keep_to_budget(extra)?;
        let counts = self.counts(self.last_report.lock().depth, 0);
        let (has_outcome, due) = self.with_monitor(|monitor, recorders| {
            monitor.check_partial(
                recorders,
                &self.pool,
                counts,
                self.deadline,
                self.on_progress,
            )?;
            Ok((monitor.has_outcome(), monitor.due()))
        })?;
        self.keep_to_budget(0)?;
        // The steps of a counterexample have been repeated. Their violations are the search's to find.
        self.continuation
            .iter()
            .for_each(|continuation| drop(continuation.queue.take()));
        self.liveness_due = due + self.excluded.load(Ordering::Relaxed);
        if !has_outcome && self.is_over() {
            self.stop_at_limit();
        }
        Ok(has_outcome)
    }
}
