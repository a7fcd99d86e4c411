//! The status of a node's processes, with the reasons why they are blocked.

use std::fmt;
use std::sync::Arc;

use futures_util::future::join_all;

use super::node::{NodeCore, NodeHandle};
use crate::exec::probe::{Activity, Probe, Report};
use crate::host::SyncFuture;
use crate::txn::explanation::{BlockedPath, Detail};
use crate::value::Value;

/// The name under which a process's probe is among the handles of its parameters.
pub(super) const PROBE: &str = "status probe";

/// The status of one process. Returned by [`NodeHandle::status`].
///
/// `Display` prints one line for the process, and one for each blocked path.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProcessStatus {
    /// The name of the process declaration.
    pub name: &'static str,
    /// The id of the process.
    pub id: Value,
    /// The execution state.
    pub activity: Activity,
    /// The label of the next step, if the process is running or blocked.
    pub label: Option<&'static str>,
    /// The first 32 distinct paths through the step, if the process is blocked.
    pub paths: Vec<BlockedPath>,
}

impl fmt::Display for ProcessStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}({}) {}", self.name, self.id, describe(self.activity))?;
        if let Some(label) = self.label {
            write!(f, " at {label}")?;
        }
        self.paths
            .iter()
            .try_for_each(|path| write!(f, "\n  {path}"))
    }
}

/// Returns the words that follow the name of a process.
pub(super) fn describe(activity: Activity) -> &'static str {
    match activity {
        Activity::Running => "is running",
        Activity::Blocked => "is blocked",
        Activity::Committing => "has been in one step for more than a second",
        Activity::Done => "has terminated",
        Activity::Stopped => "has stopped",
    }
}

impl<C> NodeHandle<C> {
    /// Returns the status of each process of the node, followed by those of embedded models. A follower has none.
    ///
    /// Each process attempts its next step once more, and records its reads and guards. The processes answer
    /// independently, so the result is not a snapshot. The call takes at most a second.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn status(&self) -> Vec<ProcessStatus> {
        match self.core.running_core() {
            Some(core) => core.status().await,
            None => Vec::new(),
        }
    }
}

impl NodeCore {
    pub(super) fn status(self: &Arc<Self>) -> SyncFuture<'static, Vec<ProcessStatus>> {
        let mut requests = Vec::new();
        let mut cores = vec![self.clone()];
        while let Some(core) = cores.pop() {
            for process in (0..core.placement.len()).filter(|process| core.is_local(*process)) {
                requests.push(status_of(core.clone(), process));
            }
            cores.extend(core.resources.lock().embedded.iter().rev().cloned());
        }
        Box::pin(join_all(requests))
    }

    /// Asks the driver of `process` for its status.
    pub(super) async fn probe(&self, process: usize, detail: Detail) -> Report {
        match self.provided::<Arc<Probe>>(process, PROBE) {
            Some(probe) => probe.ask(detail).await,
            None => Activity::Stopped.into(),
        }
    }
}

async fn status_of(core: Arc<NodeCore>, process: usize) -> ProcessStatus {
    let Report {
        activity,
        label,
        paths,
        ..
    } = core.probe(process, Detail::Reads).await;

    let process = &core.plan.processes[process];
    ProcessStatus {
        name: process.name,
        id: process.id.clone(),
        activity,
        label,
        paths,
    }
}
