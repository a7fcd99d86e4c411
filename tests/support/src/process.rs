//! Child processes that cannot outlive their test.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::ops::{Deref, DerefMut};
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

/// A [`Child`] that is killed when it is dropped.
pub struct Process {
    child: Child,
    lines: Option<Receiver<String>>,
}

impl Process {
    /// Starts `command`, or returns the error of [`Command::spawn`].
    pub fn spawn(command: &mut Command) -> io::Result<Self> {
        let child = command.spawn()?;
        Ok(Self { child, lines: None })
    }

    /// Returns the unread lines of the standard output, which must be piped.
    pub fn lines(&mut self) -> &Receiver<String> {
        self.lines.get_or_insert_with(|| {
            let (sender, lines) = channel();
            let output = self.child.stdout.take().expect("the output is piped");
            forward_lines(output, sender);
            lines
        })
    }

    /// Writes a line to the standard input, which must be piped. Returns `Err` if the process has exited.
    pub fn send(&mut self, line: &str) -> io::Result<()> {
        writeln!(self.stdin.as_mut().expect("the input is piped"), "{line}")
    }

    /// Sends a signal, such as `STOP`.
    pub fn signal(&self, name: &str) {
        signal(self.id(), name);
    }

    /// Kills the process unless it has exited, and returns its status.
    pub fn stop(&mut self) -> ExitStatus {
        self.kill().expect("the process can be killed");
        self.wait().expect("the process exits")
    }

    /// Waits for the process to exit, and returns its status, or `None` if it still runs after `limit`.
    pub fn wait_within(&mut self, limit: Duration) -> Option<ExitStatus> {
        poll(limit, || self.try_wait().expect("the process is a child"))
    }
}

impl Deref for Process {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.child
    }
}

impl DerefMut for Process {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.child
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.kill().and_then(|()| self.wait());
    }
}

/// Sends a signal, such as `STOP`, to a child that has not been waited for.
pub fn signal(child_id: u32, name: &str) {
    // Use the shell's built-in, because some systems have no `kill` binary.
    let script = format!("kill -s {name} {child_id}");
    let status = Command::new("sh").args(["-c", &script]).status();
    assert!(status.expect("sh runs").success(), "`{script}` failed");
}

/// Starts a thread that sends each line of `stream` to `sender`.
pub fn forward_lines(stream: impl Read + Send + 'static, sender: Sender<String>) {
    let mut lines = BufReader::new(stream).lines().map_while(Result::ok);
    thread::spawn(move || lines.try_for_each(|line| sender.send(line)));
}

/// Asserts that `condition` becomes `true` within `limit`.
#[track_caller]
pub fn wait_until(limit: Duration, mut condition: impl FnMut() -> bool) {
    poll(limit, || condition().then_some(())).expect("the condition holds in time");
}

fn poll<T>(limit: Duration, mut attempt: impl FnMut() -> Option<T>) -> Option<T> {
    let start = Instant::now();
    loop {
        let result = attempt();
        if result.is_some() || start.elapsed() >= limit {
            return result;
        }
        thread::sleep(Duration::from_millis(5));
    }
}
