//! The event loop of `run`: starts the nodes, executes commands, reports exits and shuts the cluster down.

use std::collections::VecDeque;
use std::io::{self, BufRead};
use std::process::ExitStatus;
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use super::cluster::Cluster;
use super::command::{Command, HELP};
use super::console::Console;
use super::process::Process;
use crate::cli::{Exit, MessageFormat, report};

/// The interval at which the supervisor looks for nodes that have become ready or have exited.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The time for which commands wait for a starting node. `RUST_LOG` may hide the node's report that it is ready.
const READY_LIMIT: Duration = Duration::from_secs(10);

enum Event {
    Line(String),
    EndOfInput,
    /// Ctrl-C, SIGTERM or SIGHUP.
    Signal,
}

enum State {
    Up(Process, Phase),
    Down(Outcome),
}

#[derive(Clone, Copy)]
enum Phase {
    Starting {
        since: Instant,
    },
    Running,
    /// The node has received SIGTERM.
    Stopping {
        since: Instant,
        restarts: bool,
    },
    /// The node has received SIGKILL.
    Dying {
        restarts: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Finished,
    Failed,
    Stopped,
    Killed,
}

impl State {
    fn describe(&self) -> &'static str {
        match self {
            Self::Up(_, Phase::Starting { .. }) => "starting",
            Self::Up(_, Phase::Running) => "running",
            Self::Up(_, Phase::Stopping { .. } | Phase::Dying { .. }) => "stopping",
            Self::Down(Outcome::Finished) => "finished",
            Self::Down(Outcome::Failed) => "failed",
            Self::Down(Outcome::Stopped) => "stopped",
            Self::Down(Outcome::Killed) => "killed",
        }
    }
}

struct Supervisor<'c> {
    cluster: &'c Cluster,
    names: Vec<&'c str>,
    states: Vec<State>,
    console: Console,
    grace: Duration,
    /// Lines that wait until no node is starting or stopping, so that a script's commands take effect in order.
    pending: VecDeque<String>,
    has_input: bool,
    /// `true` once every node has been ready or has finished. Before that, a failure stops the cluster.
    has_started: bool,
    is_quitting: bool,
    has_failed: bool,
}

/// Runs the cluster until its nodes have ended. A node has the time `grace` to obey SIGTERM.
pub(super) fn run(cluster: &Cluster, grace: Duration, format: MessageFormat) -> Exit {
    let events = match listen() {
        Ok(events) => events,
        Err(message) => {
            return report::error(
                format,
                None,
                &format!("cannot handle signals: {message}"),
                None,
            );
        }
    };
    let names: Vec<_> = cluster
        .nodes
        .iter()
        .map(|node| node.name.as_str())
        .collect();
    let mut supervisor = Supervisor {
        cluster,
        states: names
            .iter()
            .map(|_| State::Down(Outcome::Stopped))
            .collect(),
        console: Console::new(&names, format),
        names,
        grace,
        pending: VecDeque::new(),
        has_input: true,
        has_started: false,
        is_quitting: false,
        has_failed: false,
    };
    supervisor.supervise(&events);
    if supervisor.has_failed {
        Exit::Failure
    } else {
        Exit::Success
    }
}

/// Returns a channel of the signals and of the lines of standard input.
fn listen() -> Result<Receiver<Event>, String> {
    let (sender, events) = mpsc::channel();
    let signals = sender.clone();
    ctrlc::set_handler(move || drop(signals.send(Event::Signal)))
        .map_err(|error| error.to_string())?;
    let read_lines = move || {
        for line in io::stdin().lock().split(b'\n').map_while(Result::ok) {
            let _ = sender.send(Event::Line(String::from_utf8_lossy(&line).into_owned()));
        }
        let _ = sender.send(Event::EndOfInput);
    };
    thread::Builder::new()
        .spawn(read_lines)
        .map_err(|error| error.to_string())?;
    Ok(events)
}

impl Supervisor<'_> {
    fn supervise(&mut self, events: &Receiver<Event>) {
        self.console
            .report(&format!("cluster file: {}", self.cluster.file.display()));
        if let Some(data) = &self.cluster.data {
            self.console
                .report(&format!("data directory: {}", data.display()));
        }
        for node in self.nodes() {
            if !self.is_quitting {
                self.start(node);
            }
        }
        while !self.is_over() {
            match events.recv_timeout(POLL_INTERVAL) {
                Ok(Event::Line(line)) if line.trim().is_empty() => {}
                Ok(Event::Line(line)) => self.pending.push_back(line),
                Ok(Event::EndOfInput) => self.has_input = false,
                Ok(Event::Signal) if self.is_quitting => {
                    self.nodes().for_each(|node| self.kill(node, false))
                }
                Ok(Event::Signal) => self.quit(),
                Err(_) => {}
            }
            self.nodes().for_each(|node| self.poll(node));
            if !self.has_started && self.is_settled() {
                self.has_started = true;
                if !self.is_over() {
                    self.console.report(
                        "the cluster is up; type `help` for the commands, or Ctrl-C to stop",
                    );
                }
            }
            while self.is_settled() {
                let Some(line) = self.pending.pop_front() else {
                    break;
                };
                if let Err(message) =
                    Command::parse(&line, &self.names).and_then(|command| self.execute(command))
                {
                    self.console.report(&format!("error: {message}"));
                }
            }
        }
        let has_finished = self
            .states
            .iter()
            .all(|state| matches!(state, State::Down(Outcome::Finished)));
        self.console.report(match (self.has_failed, has_finished) {
            (true, _) => "the cluster has stopped; a node has failed",
            (false, true) => "all nodes have finished",
            (false, false) => "the cluster has stopped",
        });
    }

    fn nodes(&self) -> std::ops::Range<usize> {
        0..self.states.len()
    }

    /// Returns `true` if the next command can run.
    fn is_settled(&self) -> bool {
        !self.is_quitting
            && self
                .states
                .iter()
                .all(|s| matches!(s, State::Up(_, Phase::Running) | State::Down(_)))
    }

    /// Returns `true` if all nodes are down. The user can still start a node that a command has brought down.
    fn is_over(&self) -> bool {
        let expects_commands = !self.is_quitting && (self.has_input || !self.pending.is_empty());
        self.states.iter().all(|state| match state {
            State::Up(..) => false,
            State::Down(Outcome::Finished | Outcome::Failed) => true,
            State::Down(Outcome::Stopped | Outcome::Killed) => !expects_commands,
        })
    }

    fn execute(&mut self, command: Command) -> Result<(), String> {
        match command {
            Command::Help => self.console.report(HELP),
            Command::Status => self.print_status(),
            Command::Quit => self.quit(),
            Command::Send(node, request) => {
                if !self.process(node)?.send(request) {
                    return Err(format!("{} does not read requests", self.names[node]));
                }
            }
            Command::Kill(node) => {
                self.process(node)?;
                self.kill(node, false);
            }
            Command::Stop(node) => {
                self.process(node)?;
                self.stop(node, false);
            }
            Command::Start(node) | Command::Restart(node) if self.process(node).is_err() => {
                self.start(node)
            }
            Command::SetAside(node, ids) if self.process(node).is_err() => {
                self.start_with(node, &["--set-aside", &ids])
            }
            Command::Start(node) | Command::SetAside(node, _) => {
                return Err(format!("{} is already running", self.names[node]));
            }
            Command::Restart(node) => self.stop(node, true),
        }
        Ok(())
    }

    /// Returns the process of a node, or an error message if the node is down.
    fn process(&self, node: usize) -> Result<&Process, String> {
        let name = self.names[node];
        match &self.states[node] {
            State::Up(process, _) => Ok(process),
            State::Down(_) => Err(format!("{name} is not running; `start {name}` starts it")),
        }
    }

    fn print_status(&mut self) {
        let width = self
            .names
            .iter()
            .map(|name| name.chars().count())
            .max()
            .unwrap_or_default();
        for (index, node) in self.cluster.nodes.iter().enumerate() {
            let id = self
                .process(index)
                .map(|process| format!("  pid {}", process.id()))
                .unwrap_or_default();
            self.console.report(&format!(
                "{:width$}  {:8}  {}{id}",
                node.name,
                self.states[index].describe(),
                node.address
            ));
        }

        for state in &mut self.states {
            if let State::Up(process, _) = state {
                process.print_status();
            }
        }
    }

    fn start(&mut self, node: usize) {
        self.start_with(node, &[]);
    }

    fn start_with(&mut self, node: usize, arguments: &[&str]) {
        let name = self.names[node];
        let mut command = self.cluster.command(&self.cluster.nodes[node]);
        command.args(arguments);

        let program = command.get_program().to_string_lossy().into_owned();
        match Process::spawn(command, &self.console.of_node(name, node)) {
            Ok(process) => {
                self.states[node] = State::Up(
                    process,
                    Phase::Starting {
                        since: Instant::now(),
                    },
                )
            }
            Err(error) => self.fail(node, &format!("cannot start {program}: {error}")),
        }
    }

    fn stop(&mut self, node: usize, restarts: bool) {
        if let State::Up(process, phase @ (Phase::Starting { .. } | Phase::Running)) =
            &mut self.states[node]
        {
            process.terminate();
            *phase = Phase::Stopping {
                since: Instant::now(),
                restarts,
            };
        }
    }

    fn kill(&mut self, node: usize, restarts: bool) {
        if let State::Up(process, phase) = &mut self.states[node] {
            process.kill();
            *phase = Phase::Dying { restarts };
        }
    }

    fn quit(&mut self) {
        self.is_quitting = true;
        if !self.is_over() {
            self.console
                .report("stopping all nodes; press Ctrl-C to kill them");
        }
        self.nodes().for_each(|node| self.stop(node, false));
    }

    fn fail(&mut self, node: usize, reason: &str) {
        self.console
            .report(&format!("{} has failed: {reason}", self.names[node]));
        self.states[node] = State::Down(Outcome::Failed);
        self.has_failed = true;
        if !self.has_started && !self.is_quitting {
            self.quit();
        }
    }

    /// Advances the state of a node if it has exited, become ready or exceeded a time limit.
    fn poll(&mut self, node: usize) {
        let (name, State::Up(process, phase)) = (self.names[node], &mut self.states[node]) else {
            return;
        };
        if let Some(status) = process.exit_status() {
            let phase = *phase;
            return self.exited(node, phase, status);
        }
        match *phase {
            Phase::Starting { .. } if process.is_ready() => *phase = Phase::Running,
            Phase::Starting { since } if since.elapsed() > READY_LIMIT => {
                self.console.report(&format!(
                    "{name} has not logged that it is ready; assuming that it is"
                ));
                *phase = Phase::Running;
            }
            Phase::Stopping { since, restarts } if since.elapsed() > self.grace => {
                self.console
                    .report(&format!("{name} has not stopped within {:?}", self.grace));
                self.kill(node, restarts);
            }
            Phase::Starting { .. }
            | Phase::Running
            | Phase::Stopping { .. }
            | Phase::Dying { .. } => {}
        }
    }

    fn exited(&mut self, node: usize, phase: Phase, status: ExitStatus) {
        let (outcome, verb, restarts) = match phase {
            Phase::Starting { .. } | Phase::Running if status.success() => {
                (Outcome::Finished, "has finished", false)
            }
            Phase::Stopping { restarts, .. } if status.success() || was_terminated(status) => {
                (Outcome::Stopped, "has stopped", restarts)
            }
            Phase::Dying { restarts } => (Outcome::Killed, "was killed", restarts),
            Phase::Starting { .. } | Phase::Running | Phase::Stopping { .. } => {
                return self.fail(node, &status.to_string());
            }
        };
        self.console.report(&format!("{} {verb}", self.names[node]));
        self.states[node] = State::Down(outcome);
        if restarts && !self.is_quitting {
            self.start(node);
        }
    }
}

/// Returns `true` if [`Process::terminate`] has ended the process outright, as it does before a node handles signals.
fn was_terminated(status: ExitStatus) -> bool {
    #[cfg(unix)]
    return std::os::unix::process::ExitStatusExt::signal(&status)
        == Some(nix::sys::signal::Signal::SIGTERM as i32);
    #[cfg(not(unix))]
    return !status.success();
}
