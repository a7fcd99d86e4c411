//! The progress reports of `trace check`, on standard error: a live line on a terminal, and otherwise a line now and then.
//!
//! A separate thread prints them by the clock, because one step of the search can take arbitrarily long.

use std::io::{self, IsTerminal, Write};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use mpcal_check::trace::Progress;

use crate::cli::MessageFormat;

/// The time between two reports on a terminal.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(200);

/// The time between two reports to a file or a pipe.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// Runs `validate` for a recording of `step_count` steps, and meanwhile prints the latest progress that it has passed
/// to its argument.
pub(super) fn reporting<T>(
    format: MessageFormat,
    step_count: usize,
    validate: impl FnOnce(&mut dyn FnMut(Progress)) -> T,
) -> T {
    // A closed terminal must not stop the search, so write errors are ignored.
    if io::stderr().is_terminal() {
        let print = |line: &str| drop(write!(io::stderr(), "\r\x1b[K{line}"));
        let result = periodically(TERMINAL_INTERVAL, print, step_count, validate);
        print("");
        return result;
    }

    match format {
        MessageFormat::Human => {
            let print = |line: &str| drop(writeln!(io::stderr(), "{line}"));
            periodically(LOG_INTERVAL, print, step_count, validate)
        }
        MessageFormat::Json => validate(&mut |_| {}),
    }
}

/// Runs `validate`, and calls `print` with a report after each `interval` until it returns.
fn periodically<T>(
    interval: Duration,
    print: impl Fn(&str) + Send,
    step_count: usize,
    validate: impl FnOnce(&mut dyn FnMut(Progress)) -> T,
) -> T {
    let start = Instant::now();
    let latest = Mutex::new(Progress {
        explained: 0,
        all: step_count,
        states: 0,
    });
    let lock = || latest.lock().unwrap_or_else(PoisonError::into_inner);

    thread::scope(|scope| {
        // Dropping the sender stops the thread, also if `validate` panics.
        let (_running, stopped) = mpsc::channel::<()>();
        scope.spawn(move || {
            while stopped.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                let progress = *lock();
                print(&line(progress, start.elapsed()));
            }
        });
        validate(&mut |progress| *lock() = progress)
    })
}

fn line(progress: Progress, elapsed: Duration) -> String {
    let Progress {
        explained,
        all,
        states,
    } = progress;
    let percent = 100 * explained / all.max(1);
    let seconds = elapsed.as_secs();
    format!(
        "{explained} of {all} steps matched ({percent} %), {states} states visited, {seconds} s"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_go_on_while_the_search_is_silent() {
        let (sender, lines) = mpsc::channel();
        let print = |line: &str| sender.send(line.to_owned()).unwrap();
        let next = || lines.recv_timeout(Duration::from_secs(30)).unwrap();

        periodically(Duration::from_millis(1), print, 4, |on_progress| {
            assert!(next().starts_with("0 of 4 steps matched (0 %), 0 states"));

            on_progress(Progress {
                explained: 3,
                all: 4,
                states: 5,
            });
            let mut later = std::iter::repeat_with(next).take(10_000);
            assert!(later.any(|line| line.starts_with("3 of 4 steps matched (75 %), 5 states")));
        });
    }
}
