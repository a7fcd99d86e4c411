//! The limits of this process that end a search early: time, Ctrl-C and memory.

pub(super) mod memory;
#[cfg(target_os = "linux")]
mod supervisor;

use std::path::PathBuf;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mpcal_check::{Spill, available_memory};

use super::Exit;

/// `true` once the user has pressed Ctrl-C. The search polls this flag.
pub(super) static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// The time for which the process keeps running after Ctrl-C, so that the search can print its report and save its
/// checkpoint.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// The variable that makes a process the child of a supervisor. It holds the path of the file for the child's counts.
pub(super) const SUPERVISOR: &str = "MPCAL_SUPERVISOR";

static START: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Records the start of the process, from which [`elapsed`] counts.
pub(super) fn start_clock() {
    LazyLock::force(&START);
}

/// Returns the time since the process started.
pub(super) fn elapsed() -> Duration {
    START.elapsed()
}

/// Returns the part of a time limit for the whole process that is not used yet.
pub(super) fn time_left(limit: Duration) -> Duration {
    limit.saturating_sub(elapsed())
}

pub(super) fn is_interrupted() -> bool {
    INTERRUPTED.load(Ordering::Relaxed)
}

fn is_supervised() -> bool {
    std::env::var_os(SUPERVISOR).is_some()
}

/// Installs the handler for Ctrl-C.
///
/// The first Ctrl-C asks the search to stop and report its results. Other long phases do not poll the flag, so the
/// process exits after a grace period regardless. A second Ctrl-C exits at once.
pub(super) fn handle_interrupts() -> Result<(), String> {
    let handler = || {
        // A supervised process gets one Ctrl-C twice: from the terminal and from its supervisor.
        if INTERRUPTED.swap(true, Ordering::Relaxed) && !is_supervised() {
            std::process::exit(Exit::Interrupted as i32);
        }
        std::thread::spawn(|| {
            std::thread::sleep(GRACE_PERIOD);
            std::process::exit(Exit::Interrupted as i32);
        });
    };
    ctrlc::set_handler(handler).map_err(|error| error.to_string())
}

/// Returns the settings for spilling states to `directory`. The budget defaults to half of the available memory.
pub(super) fn spill(budget: Option<u64>, directory: PathBuf) -> Option<Spill> {
    let memory = budget.or_else(|| Some(available_memory()? / 2))?;
    Some(Spill { memory, directory })
}

/// Returns the budget in bytes for the evaluator's values. With the default budget for states, it leaves a tenth of the
/// available memory for everything else.
pub(super) fn value_budget() -> Option<u64> {
    available_memory().map(|bytes| bytes / 5 * 2)
}
