//! The progress messages of `verify`, on standard error.

use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicU64, Ordering};

use mpcal_check::{Phase, Progress};
use mpcal_compiler::diagnostic::count_of;
use serde_json::json;

use crate::cli::MessageFormat;

/// The number of coverage points of the random walks, and the second in which it last grew.
static COVERAGE: AtomicU64 = AtomicU64::new(0);
static GROWN_AT: AtomicU64 = AtomicU64::new(0);

/// The number of remaining walks beyond which only a time limit can end the search.
const ENDLESS: u64 = 1 << 62;

/// Describes the coverage of the random walks as of the latest progress report, if there was one.
fn coverage() -> Option<String> {
    let count = COVERAGE.load(Ordering::Relaxed);
    let second = GROWN_AT.load(Ordering::Relaxed);
    (count > 0).then(|| {
        format!(
            "{}, the latest found after {second} s",
            count_of(count as usize, "coverage point")
        )
    })
}

/// Returns the line of the report that tells whether more walks are likely to reach anything new.
pub(super) fn coverage_summary() -> String {
    coverage().map(|text| text + "\n").unwrap_or_default()
}

/// Reports the search's progress on standard error.
///
/// JSON output gets one object per call. Human-readable output is a line that is updated in place on a terminal, and
/// one line per minute otherwise.
pub(super) fn show(progress: Progress, has_violation: bool, format: MessageFormat) {
    static MINUTES: AtomicU64 = AtomicU64::new(0);
    let Progress {
        phase,
        generated,
        distinct,
        depth,
        left,
        elapsed,
    } = progress;
    if phase == Phase::Walks && COVERAGE.swap(distinct, Ordering::Relaxed) < distinct {
        GROWN_AT.store(elapsed.as_secs(), Ordering::Relaxed);
    }

    if format == MessageFormat::Json {
        let phase = format!("{phase:?}").to_lowercase();
        let seconds = elapsed.as_secs_f64();
        let progress = json!({
            "phase": phase, "generated": generated, "distinct": distinct, "depth": depth, "left": left, "seconds": seconds,
        });
        let _ = writeln!(io::stderr(), "{}", json!({ "progress": progress }));
        return;
    }
    let is_terminal = io::stderr().is_terminal();
    let minutes = elapsed.as_secs() / 60;
    let (before, after) = if is_terminal {
        ("\r\x1b[K", "")
    } else {
        ("", "\n")
    };
    if is_terminal || MINUTES.swap(minutes, Ordering::Relaxed) < minutes {
        let rate = distinct as f64 / elapsed.as_secs_f64().max(0.001);
        let line = match phase {
            Phase::States => {
                format!(
                    "{generated} states generated, {distinct} distinct, {rate:.0} per second; {left} left at depth {depth}"
                )
            }
            Phase::Walks if has_violation => {
                "shrinking a counterexample; press Ctrl-C to see it now".to_owned()
            }
            Phase::Walks => {
                let mut parts = vec![format!("{generated} states visited by random walks")];
                parts.extend(coverage());
                parts.extend((left < ENDLESS).then(|| format!("{left} walks left")));
                parts.join("; ")
            }
            Phase::Behaviours => {
                format!("{distinct} distinct states; checking liveness, {left} states left")
            }
        };
        // A closed standard error must not stop the search.
        let _ = write!(io::stderr(), "{before}{line}{after}");
    }
}

/// Erases the progress line, if standard error is a terminal.
pub(super) fn end() {
    if io::stderr().is_terminal() {
        let _ = write!(io::stderr(), "\r\x1b[K");
    }
}
