//! A bounded queue of log lines, which a thread of its own writes.
//!
//! A program may exit or be killed right after it has logged why. A caller therefore waits briefly until its line is
//! written. Once such a wait has timed out, callers stop waiting for a while, and a full queue drops their lines.

#![cfg_attr(
    not(feature = "logging"),
    allow(
        dead_code,
        unreachable_pub,
        reason = "only `logging` exports the queue"
    )
)]

use std::io::{self, Write};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};

use crate::measure;

/// The size in bytes of the waiting lines from which on further lines are dropped.
const CAPACITY: usize = 1 << 20;

/// The longest time that a caller waits for its line.
const WRITE_TIME: Duration = Duration::from_millis(10);

/// The time after a timeout for which no caller waits.
const STALL_MEMORY: Duration = Duration::from_secs(10);

/// The queue of the process's standard error.
pub(crate) static STANDARD_ERROR: LazyLock<NonBlocking> =
    LazyLock::new(|| non_blocking(io::stderr()));

/// A writer that never blocks for long. Each call of `write` must pass whole lines. Clones share the queue.
#[derive(Clone)]
pub struct NonBlocking(Arc<Handle>);

/// The owner of the thread, which ends after the last clone has been dropped.
struct Handle(Arc<Queue>);

#[derive(Default)]
struct Queue {
    state: Mutex<State>,
    has_lines: Condvar,
    has_written: Condvar,
}

#[derive(Default)]
struct State {
    lines: Vec<Vec<u8>>,
    byte_count: usize,
    queued_count: u64,
    written_count: u64,
    /// The number of lines that were dropped after the last one in `lines`.
    dropped_count: u64,
    timed_out_at: Option<Instant>,
    is_closed: bool,
}

/// Starts the thread that writes to `writer`.
///
/// # Panics
/// Panics if the thread cannot be started.
pub fn non_blocking(writer: impl Write + Send + 'static) -> NonBlocking {
    non_blocking_with(Box::new(writer), |notice| format!("{notice}\n"))
}

/// Starts the thread like [`non_blocking`]. `format` turns the notice about dropped lines into a line of the log.
///
/// # Panics
/// Panics if the thread cannot be started.
pub fn non_blocking_with(
    mut writer: Box<dyn Write + Send>,
    format: fn(&str) -> String,
) -> NonBlocking {
    let queue = Arc::<Queue>::default();
    let drained = queue.clone();
    std::thread::Builder::new()
        .name("log".to_owned())
        .spawn(move || drained.drain(&mut *writer, format))
        .expect("a starting program can have another thread");
    NonBlocking(Arc::new(Handle(queue)))
}

impl NonBlocking {
    /// Queues whole lines.
    pub(crate) fn print(&self, text: &str) {
        self.0.0.push(text.as_bytes());
    }

    /// Waits until the queued lines are written, but at most for `limit`.
    pub fn flush_within(&self, limit: Duration) {
        let queue = &self.0.0;
        queue.wait_until_written(&mut queue.state.lock(), limit);
    }
}

impl Write for NonBlocking {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0.0.push(line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.0.state.lock().is_closed = true;
        self.0.has_lines.notify_one();
    }
}

impl Queue {
    fn push(&self, line: &[u8]) {
        let mut state = self.state.lock();
        if state.byte_count >= CAPACITY {
            state.dropped_count += 1;
            drop(state);
            return measure::dropped_log_line();
        }

        state.lines.push(line.to_vec());
        state.byte_count += line.len();
        state.queued_count += 1;
        self.has_lines.notify_one();

        let is_stalled = state
            .timed_out_at
            .is_some_and(|time| time.elapsed() < STALL_MEMORY);
        if !is_stalled && !self.wait_until_written(&mut state, WRITE_TIME) {
            state.timed_out_at = Some(Instant::now());
        }
    }

    /// Returns `true` if the lines that are queued now have been written within `limit`.
    fn wait_until_written(&self, state: &mut MutexGuard<'_, State>, limit: Duration) -> bool {
        let last = state.queued_count;
        let is_pending = |state: &mut State| state.written_count < last;
        self.has_written.wait_while_for(state, is_pending, limit);
        state.written_count >= last
    }

    fn drain(&self, writer: &mut dyn Write, format: fn(&str) -> String) {
        let mut state = self.state.lock();
        loop {
            let is_idle = |state: &mut State| state.lines.is_empty() && !state.is_closed;
            self.has_lines.wait_while(&mut state, is_idle);
            if state.lines.is_empty() {
                return;
            }

            let mut lines = std::mem::take(&mut state.lines);
            let last = state.queued_count;
            state.byte_count = 0;
            if let count @ 1.. = std::mem::take(&mut state.dropped_count) {
                let notice = format!("dropped {count} log lines, because the log was not read");
                lines.push(format(&notice).into_bytes());
            }

            // Nothing can report a failed write, and the node must keep running.
            MutexGuard::unlocked(&mut state, || {
                let _ = lines.iter().try_for_each(|line| writer.write_all(line));
                let _ = writer.flush();
            });
            state.written_count = last;
            self.has_written.notify_all();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unread_pipe_blocks_no_caller_and_every_line_is_written_or_counted() {
        const LINE_COUNT: usize = 50_000;
        let (reader, writer) = io::pipe().unwrap();
        let mut log = non_blocking(writer);
        for number in 0..LINE_COUNT {
            log.write_all(format!("{number:99}\n").as_bytes()).unwrap();
        }
        drop(log);

        let text = io::read_to_string(reader).unwrap();
        let count_of = |line: &str| match line.strip_prefix("dropped ") {
            Some(rest) => rest.split(' ').next().unwrap().parse().unwrap(),
            None => 1,
        };
        assert!(text.len() < 3 * CAPACITY);
        assert_eq!(text.lines().map(count_of).sum::<usize>(), LINE_COUNT);
    }
}
