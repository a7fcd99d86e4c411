//! [`StallTimer`], the time limit of a solver that neither answers nor computes.
//!
//! A solver's limit is on its CPU time or its work, which a blocked process never reaches. On a loaded machine a healthy
//! solver also gets little CPU time, but it stays runnable. Only Linux shows that difference.

use std::fs;
use std::process::Child;
use std::time::{Duration, Instant};

pub(super) struct StallTimer {
    process_id: String,
    limit: Duration,
    last_active: Instant,
}

impl StallTimer {
    pub(super) fn new(solver: &Child, seconds: u64) -> Self {
        Self {
            process_id: solver.id().to_string(),
            limit: Duration::from_secs(seconds.max(1)),
            last_active: Instant::now(),
        }
    }

    /// Samples the solver, and returns `true` if it was asleep in every sample for its whole time limit.
    pub(super) fn has_expired(&mut self) -> bool {
        if is_asleep(&self.process_id) != Some(true) {
            self.last_active = Instant::now();
        }
        self.last_active.elapsed() > self.limit
    }
}

/// Returns `true` if all threads of a process and of its descendants sleep, or `None` if the system does not say.
fn is_asleep(process_id: &str) -> Option<bool> {
    for thread in fs::read_dir(format!("/proc/{process_id}/task")).ok()? {
        let directory = thread.ok()?.path();
        let status = fs::read_to_string(directory.join("stat")).ok()?;
        let (_, after_name) = status.rsplit_once(") ")?;
        if after_name.starts_with(['R', 'D']) {
            return Some(false);
        }

        // A script that wraps the solver sleeps while its child computes.
        let children = fs::read_to_string(directory.join("children")).ok()?;
        for child in children.split_whitespace() {
            if !is_asleep(child)? {
                return Some(false);
            }
        }
    }
    Some(true)
}
