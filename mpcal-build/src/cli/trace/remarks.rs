//! The remarks that follow the verdict of `trace check`: unchecked accesses, and the restarts before a mismatch.

use mpcal_check::trace::{Divergence, Recording, Validation, Verdict};
use serde_json::{Value as Json, json};

pub(super) struct Remarks<'v> {
    unchecked: &'v [String],
    restarts: Vec<String>,
    has_node_crashes: bool,
}

impl<'v> Remarks<'v> {
    pub(super) fn new(
        validation: &'v Validation,
        recording: &Recording,
        has_node_crashes: bool,
    ) -> Self {
        let restarts = match &validation.verdict {
            Verdict::Explained { .. } | Verdict::Wrong { .. } => Vec::new(),
            Verdict::Unexplained(divergence) | Verdict::Open(divergence) => {
                latest_restarts(recording, divergence)
            }
        };
        Self {
            unchecked: &validation.unchecked,
            restarts,
            has_node_crashes,
        }
    }

    pub(super) fn text(&self) -> String {
        let unchecked = self
            .unchecked
            .iter()
            .map(|line| format!("not checked: {line}\n"));
        let restarts = self.restarts.iter().map(|line| format!("note: {line}\n"));
        let mut text: String = unchecked.chain(restarts).collect();

        if !self.restarts.is_empty() && !self.has_node_crashes {
            text += "help: pass `--crashes`, unless the model has its own crash branches\n";
        }
        text
    }

    /// Returns `report` with a field for each kind of remark that there is.
    pub(super) fn extend(&self, mut report: Json) -> Json {
        for (field, lines) in [("unchecked", self.unchecked), ("restarts", &self.restarts)] {
            if !lines.is_empty() {
                report[field] = json!(lines);
            }
        }
        report
    }
}

/// Describes the last restart of each process up to its step in `divergence`.
fn latest_restarts(recording: &Recording, divergence: &Divergence) -> Vec<String> {
    let restarts = recording.processes.iter().filter_map(|log| {
        let name = format!("{}({})", log.archetype, log.id);
        let stuck = divergence.next.iter().find(|step| step.process == name);
        let reached = stuck.map_or(log.steps.len(), |step| step.number);

        let first = log
            .steps
            .iter()
            .take(reached)
            .rposition(|step| step.starts_again)?;
        Some(format!("{name} restarted before its step {}", first + 1))
    });
    restarts.collect()
}
