//! A bounded queue of log lines, which a thread of its own writes.
//!
//! A program may exit or be killed right after it has logged why. A caller therefore waits briefly until its line is
//! written. Once such a wait has timed out, callers stop waiting for a while, and a full queue drops their lines.
//! A line whose write fails is dropped too. A metric counts all dropped lines, and the log gets a notice once it can.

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

/// The pause before a non-blocking writer that was full is tried again.
const RETRY_DELAY: Duration = Duration::from_millis(5);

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
pub fn non_blocking_with(writer: Box<dyn Write + Send>, format: fn(&str) -> String) -> NonBlocking {
    let output = Output {
        writer,
        format,
        unreported: None,
        is_within_line: false,
    };
    let queue = Arc::<Queue>::default();
    let drained = queue.clone();
    std::thread::Builder::new()
        .name("log".to_owned())
        .spawn(move || drained.drain(output))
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

    fn drain(&self, mut output: Output) {
        let mut state = self.state.lock();
        loop {
            let is_idle = |state: &mut State| state.lines.is_empty() && !state.is_closed;
            self.has_lines.wait_while(&mut state, is_idle);
            if state.lines.is_empty() {
                return;
            }

            let lines = std::mem::take(&mut state.lines);
            let last = state.queued_count;
            state.byte_count = 0;
            let dropped_count = std::mem::take(&mut state.dropped_count);

            MutexGuard::unlocked(&mut state, || output.write_batch(&lines, dropped_count));
            state.written_count = last;
            self.has_written.notify_all();
        }
    }
}

/// The destination of a queue's lines. Its failures never stop the program.
struct Output {
    writer: Box<dyn Write + Send>,
    format: fn(&str) -> String,
    /// The number of dropped lines that no notice has reported, and the reason for the first of them.
    unreported: Option<(u64, String)>,
    /// `true` if a failed write has left a line without its end.
    is_within_line: bool,
}

impl Output {
    /// Writes `lines`, after which the full queue has dropped `dropped_count` others.
    fn write_batch(&mut self, lines: &[Vec<u8>], dropped_count: u64) {
        for line in lines {
            if let Err(error) = self.write_notice().and_then(|()| self.write_line(line)) {
                measure::dropped_log_line();
                self.note_dropped(1, format!("a write to the log failed: {error}"));
            }
        }

        // The next line repeats a notice or a flush that fails here.
        if dropped_count > 0 {
            self.note_dropped(dropped_count, "the log was not read".to_owned());
            let _ = self.write_notice();
        }
        let _ = retry(|| self.writer.flush());
    }

    fn note_dropped(&mut self, count: u64, reason: String) {
        let (total, _) = self.unreported.get_or_insert((0, reason));
        *total += count;
    }

    /// Reports the dropped lines, if there are any.
    fn write_notice(&mut self) -> io::Result<()> {
        if let Some((count, reason)) = &self.unreported {
            let notice = (self.format)(&format!("dropped {count} log lines, because {reason}"));
            self.write_line(notice.as_bytes())?;
            self.unreported = None;
        }
        Ok(())
    }

    fn write_line(&mut self, line: &[u8]) -> io::Result<()> {
        if self.is_within_line {
            self.write_all(b"\n")?;
        }
        self.write_all(line)
    }

    fn write_all(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let count = retry(|| self.writer.write(bytes))?;
            if count == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            bytes = &bytes[count..];
            self.is_within_line = !bytes.is_empty();
        }
        Ok(())
    }
}

/// Repeats `operation` until a blocking writer would have returned. Another process can make a shared pipe non-blocking.
fn retry<T>(mut operation: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match operation() {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                std::thread::sleep(RETRY_DELAY);
            }
            outcome => return outcome,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;
    use std::io::ErrorKind::{StorageFull, WouldBlock};

    use super::*;

    /// A pipe whose first writes accept a given number of bytes, or fail.
    struct Faulty(io::PipeWriter, VecDeque<Result<usize, io::ErrorKind>>);

    impl Write for Faulty {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let count = self.1.pop_front().unwrap_or(Ok(bytes.len()))?;
            self.0.write(&bytes[..count])
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    /// Logs three lines, and returns what a writer with these first `outcomes` receives.
    fn text_after(outcomes: &[Result<usize, io::ErrorKind>]) -> String {
        let (reader, writer) = io::pipe().unwrap();
        let log = non_blocking(Faulty(writer, outcomes.iter().copied().collect()));
        for line in ["one\n", "two\n", "three\n"] {
            log.print(line);
        }
        drop(log);
        io::read_to_string(reader).unwrap()
    }

    #[test]
    fn lines_wait_for_a_full_non_blocking_writer() {
        let text = text_after(&[Ok(2), Err(WouldBlock), Err(WouldBlock)]);
        assert_eq!(text, "one\ntwo\nthree\n");
    }

    #[test]
    fn lines_whose_writes_fail_are_reported_later() {
        let text = text_after(&[Ok(2), Err(StorageFull), Err(StorageFull)]);
        let notice =
            format!("dropped 2 log lines, because a write to the log failed: {StorageFull}");
        assert_eq!(text, format!("on\n{notice}\nthree\n"));
    }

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
