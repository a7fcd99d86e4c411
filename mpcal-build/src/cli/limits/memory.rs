//! The last resort when memory runs out: the latest counts and advice, in place of an abort or a kill.
//!
//! A search normally stops by itself and saves a checkpoint, but it cannot foresee every allocation. Physical memory,
//! which a control group limits, fills page by page, so a watchdog thread has time to end the process. Under `ulimit -v`
//! or `ulimit -d`, an allocation fails at once and Rust aborts, so a [supervisor](super::supervisor) reports instead.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use mpcal_check::{Progress, available_memory};

/// The free memory at which the watchdog ends the process. A search stops by itself at twice this amount or more.
const MIN_FREE_BYTES: u64 = 32 << 20;

/// An upper estimate of the rate at which a process fills memory, which sets the time between two measurements.
const BYTES_PER_MICROSECOND: u64 = 16 << 10;

const ADVICE: &str = "bound the model with smaller constants or a CONSTRAINT, use fewer threads, or allow more memory";

/// The numbers of generated and of distinct states, and the depth.
pub(super) type Counts = [u64; 3];

static COUNTS: Mutex<Counts> = Mutex::new([0; 3]);

/// Arranges that `report` gets a message if memory runs out. The process then exits with the code that `report` returns.
///
/// This may run the whole command again in a child process, so it must be called before the command has any effect.
pub(in crate::cli) fn guard(report: impl FnOnce(&str) -> i32 + Send + 'static) {
    #[cfg(target_os = "linux")]
    if super::supervisor::is_needed() {
        if let Some(counts) = super::supervisor::supervise() {
            std::process::exit(report(&message(counts)));
        }
        return;
    }

    let Some(initial) = available_memory() else {
        return;
    };
    let threshold = MIN_FREE_BYTES.min(initial / 8);

    // The search can run without a watchdog.
    let _ = std::thread::Builder::new().spawn(move || {
        while let Some(free) = available_memory() {
            if free < threshold {
                std::process::exit(report(&latest_message()));
            }
            std::thread::sleep(Duration::from_micros(free / BYTES_PER_MICROSECOND));
        }
    });
}

/// Records the counts for the message of [`guard`].
pub(in crate::cli) fn record(progress: &Progress) {
    let counts = [progress.generated, progress.distinct, progress.depth];
    *COUNTS.lock().unwrap_or_else(PoisonError::into_inner) = counts;

    #[cfg(target_os = "linux")]
    super::supervisor::publish(counts);
}

/// Returns the message of [`guard`] if a child process that has ended with `status` has run out of memory.
#[cfg(feature = "distributed")]
pub(in crate::cli) fn explain_exit(status: std::process::ExitStatus) -> Option<String> {
    #[cfg(target_os = "linux")]
    if super::supervisor::is_needed() && super::supervisor::is_abort(status) {
        return Some(latest_message());
    }

    let _ = status;
    None
}

fn latest_message() -> String {
    message(*COUNTS.lock().unwrap_or_else(PoisonError::into_inner))
}

fn message([generated, distinct, depth]: Counts) -> String {
    format!(
        "the check ran out of memory before it could finish, with at least {generated} states generated, {distinct} \
         distinct, depth {depth}; {ADVICE}"
    )
}
