//! The progress reports of `trace check`, on standard error: a live line on a terminal, and otherwise a line now and then.

use std::io::{self, IsTerminal, Write};
use std::time::{Duration, Instant};

use mpcal_check::trace::Progress;

use crate::cli::MessageFormat;

/// The time between two reports on a terminal.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(200);

/// The time between two reports to a file or a pipe.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// The printer of progress reports. Dropping it clears the terminal's line.
pub(super) struct Meter {
    is_terminal: bool,
    /// `true` if standard error is not a terminal and a program reads the output.
    is_silent: bool,
    start: Instant,
    last: Instant,
}

impl Meter {
    pub(super) fn new(format: MessageFormat) -> Self {
        let is_terminal = io::stderr().is_terminal();
        let now = Instant::now();
        Self {
            is_terminal,
            is_silent: !is_terminal && matches!(format, MessageFormat::Json),
            start: now,
            last: now,
        }
    }

    /// Prints `progress`, unless the previous report is too recent.
    pub(super) fn show(
        &mut self,
        Progress {
            explained,
            all,
            states,
        }: Progress,
    ) {
        let interval = if self.is_terminal {
            TERMINAL_INTERVAL
        } else {
            LOG_INTERVAL
        };
        if self.is_silent || self.last.elapsed() < interval {
            return;
        }
        self.last = Instant::now();
        let percent = 100 * explained / all.max(1);
        let seconds = self.start.elapsed().as_secs();
        let line = format!("{explained} of {all} steps matched ({percent} %), {states} states visited, {seconds} s");
        // A closed terminal must not stop the search.
        let _ = if self.is_terminal {
            write!(io::stderr(), "\r\x1b[K{line}")
        } else {
            writeln!(io::stderr(), "{line}")
        };
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        if self.is_terminal {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }
}
