//! The files of `-simulate file=PREFIX`, each of which holds one walk as a TLA+ module.

use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fs, io};

use mpcal_check::State;

use super::verdict::{TracePrinter, variables};

/// The writer of the files `PREFIX_WORKER_WALK`.
pub(super) struct WalkFiles<'w> {
    prefix: &'w str,
    printer: &'w TracePrinter<'w>,
    /// The number of walks that each thread has written.
    counts: Vec<AtomicU64>,
    /// The first file that could not be written.
    pub(super) failure: OnceLock<(PathBuf, io::Error)>,
}

impl<'w> WalkFiles<'w> {
    pub(super) fn new(prefix: &'w str, printer: &'w TracePrinter<'w>) -> Self {
        Self {
            prefix,
            printer,
            counts: (0..printer.flags.workers.max(1))
                .map(|_| AtomicU64::new(0))
                .collect(),
            failure: OnceLock::new(),
        }
    }

    /// Writes the next walk of `thread`. Breaks once any file could not be written.
    pub(super) fn write(&self, thread: usize, states: &[State]) -> ControlFlow<()> {
        // A single thread takes the walks of all workers if the specification has effects.
        let count = self.counts[thread].fetch_add(1, Ordering::Relaxed);
        let quota = self.printer.flags.walks.unwrap_or(u64::MAX);
        let name = format!(
            "{}_{}_{}",
            self.prefix,
            thread as u64 + count / quota,
            count % quota
        );

        let mut text = format!("---------------- MODULE {name} -----------------\n");
        for (number, state) in (1..).zip(states) {
            let action = self.printer.walk_action(state);
            text += &format!(
                "\\* {action}\nSTATE_{number} == \n{}\n\n",
                variables(state, None)
            );
        }
        text += "=================================================\n";

        if let Err(error) = fs::write(&name, text) {
            self.failure.get_or_init(|| (name.into(), error));
        }
        match self.failure.get() {
            Some(_) => ControlFlow::Break(()),
            None => ControlFlow::Continue(()),
        }
    }
}
