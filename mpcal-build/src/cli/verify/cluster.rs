//! The flags of `verify` for a search on several processes, and the start of those processes on this machine.
//!
//! With `--processes`, the command is process 0. It binds a loopback socket for each other process and runs its own
//! command line again, with the socket as standard input. No other program can take a port in between.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;
use std::{env, fs};

use mpcal_check::Report;
use mpcal_check::distributed::{self, Cluster, MAX_PROCESSES, Usage};
use serde_json::json;

use super::parse_duration;
use crate::cli::{Exit, MessageFormat, limits, report};

/// The variable that makes a command one of the processes that `--processes` has started. It holds the index of the
/// process and all addresses, separated by spaces.
const LOCAL_PROCESS: &str = "MPCAL_LOCAL_PROCESS";

/// The flags that need a search on one process.
const SINGLE: [&str; 4] = ["compiled", "simulate", "depth_first", "dump"];

/// The shortest timeout that leaves room for several heartbeats.
const MIN_TIMEOUT: Duration = Duration::from_secs(1);

/// The flags for a search on several processes.
#[derive(clap::Args)]
pub(super) struct ClusterFlags {
    /// Divide the search among this many processes on this machine, which connect over loopback.
    ///
    /// The defaults of `--threads` and `--memory` are divided among the processes.
    #[arg(long, value_name = "N", group = "cluster", conflicts_with_all = SINGLE)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=MAX_PROCESSES as i64))]
    processes: Option<u16>,
    /// Join a search on several machines. The file has one line `HOST:PORT` for each process.
    ///
    /// Start the same command once for each line, with its own `--process`. Process 0 prints the report. The
    /// connections are neither authenticated nor encrypted.
    #[arg(long, value_name = "FILE", group = "cluster", requires = "process", conflicts_with_all = SINGLE)]
    hosts: Option<PathBuf>,
    /// The index of this process in the `--hosts` file, counted from 0.
    #[arg(
        long,
        value_name = "I",
        requires = "hosts",
        conflicts_with = "processes"
    )]
    process: Option<usize>,
    /// Wait this long for the other processes to start. Defaults to 2 minutes.
    #[arg(long, value_name = "TIME", requires = "cluster", value_parser = parse_timeout)]
    connect_timeout: Option<Duration>,
    /// Fail if another process is silent for this long. Defaults to 30 seconds.
    #[arg(long, value_name = "TIME", requires = "cluster", value_parser = parse_timeout)]
    peer_timeout: Option<Duration>,
}

fn parse_timeout(text: &str) -> Result<Duration, String> {
    let timeout = parse_duration(text).map_err(|error| error.to_string())?;
    (timeout >= MIN_TIMEOUT)
        .then_some(timeout)
        .ok_or_else(|| "a timeout must be at least 1 second".to_owned())
}

/// The processes that this one has started. Dropping the list ends those that still run.
#[derive(Default)]
struct Children(Vec<Child>);

impl Children {
    /// Ends the processes that still run, and returns the exit status of each.
    fn end(&mut self) -> Vec<ExitStatus> {
        let end = |mut child: Child| {
            // A process that has already exited needs no signal.
            let _ = child.kill();
            child.wait().ok()
        };
        self.0.drain(..).filter_map(end).collect()
    }
}

impl Drop for Children {
    fn drop(&mut self) {
        self.end();
    }
}

impl ClusterFlags {
    pub(super) fn is_distributed(&self) -> bool {
        self.processes.is_some() || self.hosts.is_some()
    }

    /// Returns the number of processes that share this machine's processors and memory, as far as that is known.
    pub(super) fn local_count(&self) -> u16 {
        self.processes.unwrap_or(1)
    }

    /// Returns the value of [`LOCAL_PROCESS`] if `--processes` has started this process.
    fn assignment(&self) -> Option<String> {
        self.processes.and_then(|_| env::var(LOCAL_PROCESS).ok())
    }

    /// Returns `true` unless this is process 0, which reports for all.
    pub(super) fn is_secondary(&self) -> bool {
        self.assignment().is_some() || self.process.is_some_and(|process| process > 0)
    }

    /// Fails if the flags do not fit the checkpoint to `resume`. A process that shares its terminal with process 0
    /// stops printing diagnostics.
    pub(super) fn prepare(&self, resume: Option<&Path>, format: MessageFormat) -> Result<(), Exit> {
        if self.assignment().is_some() {
            report::mute_diagnostics();
        }
        match resume.filter(|file| !self.is_distributed() && distributed::is_checkpoint(file)) {
            Some(file) => {
                let help = "add `--hosts`, or `--processes` with any number";
                Err(report::error(
                    format,
                    Some(file),
                    "this is the checkpoint of a distributed search",
                    Some(help),
                ))
            }
            None => Ok(()),
        }
    }

    /// Joins or starts the cluster, and calls `check`. Returns the report and the statistics on process 0. The other
    /// processes get `Err` with their exit status. `on_error` reports the errors that any search can have.
    pub(super) fn search(
        &self,
        check: impl FnOnce(&Cluster) -> Result<Option<(Report, Usage)>, distributed::Error>,
        on_error: impl FnOnce(&mpcal_check::Error) -> Exit,
        format: MessageFormat,
    ) -> Result<(Report, serde_json::Value), Exit> {
        let mut children = Children::default();
        let cluster = match (&self.hosts, self.assignment()) {
            (Some(file), _) => {
                read_hosts(file).map(|addresses| Cluster::new(addresses, self.process.unwrap_or(0)))
            }
            (None, Some(assignment)) => join_local(&assignment),
            (None, None) => start_local(self.local_count(), &mut children)
                .map_err(|error| format!("cannot start {} processes: {error}", self.local_count())),
        };
        let mut cluster = cluster
            .map_err(|message| report::error(format, self.hosts.as_deref(), &message, None))?;
        cluster.connect_timeout = self.connect_timeout.unwrap_or(cluster.connect_timeout);
        cluster.peer_timeout = self.peer_timeout.unwrap_or(cluster.peer_timeout);
        let found = check(&cluster);
        super::progress::end();
        match found {
            Ok(found) => found
                .map(|(report, usage)| (report, as_json(usage)))
                .ok_or(Exit::Success),
            // Process 0 prints the same error.
            Err(_) if self.assignment().is_some() => Err(Exit::Usage),
            Err(distributed::Error::Search(error)) => Err(on_error(&error)),
            Err(error) => {
                let help =
                    "a search that has saved a `--checkpoint` continues from it with `--resume`";
                let help = matches!(error, distributed::Error::Peer(_)).then_some(help);
                let shortage = children
                    .end()
                    .into_iter()
                    .find_map(limits::memory::explain_exit);
                Err(report::error(
                    format,
                    None,
                    &shortage.unwrap_or_else(|| error.to_string()),
                    help,
                ))
            }
        }
    }
}

/// Reads the addresses in a hosts file. Blank lines and comments, which start with `#`, are ignored.
fn read_hosts(file: &Path) -> Result<Vec<String>, String> {
    crate::destinations::add_input(file).map_err(|error| error.to_string())?;

    let text = fs::read_to_string(file).map_err(|error| error.to_string())?;
    let mut addresses = Vec::<String>::new();
    for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines()) {
        let address = line.split('#').next().unwrap_or_default().trim();
        let is_valid = |(host, port): (&str, &str)| {
            !host.is_empty()
                && !host.contains(char::is_whitespace)
                && port.parse::<u16>().is_ok_and(|port| port > 0)
        };
        if address.is_empty() {
            continue;
        } else if !address.rsplit_once(':').is_some_and(is_valid) {
            return Err(format!(
                "line {number}: expected `HOST:PORT`, such as `node1:7400`, found `{address}`"
            ));
        } else if addresses.iter().any(|known| known == address) {
            return Err(format!(
                "line {number}: {address} is listed twice: give each process its own port"
            ));
        } else if addresses.len() == MAX_PROCESSES {
            return Err(format!(
                "line {number}: a search can have at most {MAX_PROCESSES} processes"
            ));
        }
        addresses.push(address.to_owned());
    }
    Ok(addresses)
}

/// Starts all but the first of `count` processes, and returns the settings of the first.
fn start_local(count: u16, children: &mut Children) -> io::Result<Cluster> {
    let listeners = (0..count)
        .map(|_| TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))
        .collect::<io::Result<Vec<_>>>()?;
    let addresses = listeners
        .iter()
        .map(|listener| Ok(listener.local_addr()?.to_string()));
    let mut cluster = Cluster::new(addresses.collect::<io::Result<_>>()?, 0);
    for (process, listener) in listeners.into_iter().enumerate() {
        if process == 0 {
            cluster.listener = cfg!(unix).then_some(listener);
            continue;
        }
        let mut command = Command::new(env::current_exe()?);
        command.args(env::args_os().skip(1)).env(
            LOCAL_PROCESS,
            format!("{process} {}", cluster.addresses.join(" ")),
        );
        children.0.push(command.stdin(as_input(listener)).spawn()?);
    }
    Ok(cluster)
}

/// Returns the settings of a process that [`start_local`] has started.
fn join_local(assignment: &str) -> Result<Cluster, String> {
    let mut words = assignment.split(' ');
    let process = words.next().and_then(|index| index.parse().ok());
    let process = process
        .ok_or_else(|| format!("{LOCAL_PROCESS} is reserved for `--processes`: unset it"))?;
    let mut cluster = Cluster::new(words.map(str::to_owned).collect(), process);
    cluster.listener = from_input();
    Ok(cluster)
}

#[cfg(unix)]
fn as_input(listener: TcpListener) -> Stdio {
    std::os::fd::OwnedFd::from(listener).into()
}

#[cfg(unix)]
fn from_input() -> Option<TcpListener> {
    std::os::fd::AsFd::as_fd(&io::stdin())
        .try_clone_to_owned()
        .ok()
        .map(TcpListener::from)
}

/// Closes the socket, so that the new process can bind its address.
#[cfg(not(unix))]
fn as_input(_: TcpListener) -> Stdio {
    Stdio::null()
}

#[cfg(not(unix))]
fn from_input() -> Option<TcpListener> {
    None
}

fn as_json(
    Usage {
        process_count,
        round_count,
        sent_states,
        sent_bytes,
        visited_bytes,
        ..
    }: Usage,
) -> serde_json::Value {
    json!({
        "processes": process_count,
        "rounds": round_count,
        "sent_states": sent_states,
        "sent_bytes": sent_bytes,
        "visited_bytes": visited_bytes,
    })
}
