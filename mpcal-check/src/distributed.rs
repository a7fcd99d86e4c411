//! Breadth-first search on several processes, which exchange states through timely dataflow.
//!
//! Each process owns the states whose fingerprints fall into its share. It keeps their entries of the visited set, and
//! computes their successors. The search advances in *rounds*: every process expands states of the current level for a
//! short time, and sends the successors to their owners. A round's timestamp is the pair of its level and its number,
//! and the round ends when timely's progress tracking has passed that timestamp. No message is in flight between two
//! rounds, which bounds the queues and makes a checkpoint consistent.
//!
//! Process 0 lists the initial states, reconstructs the counterexample, gathers the behaviour graph to check
//! liveness, and gets the report.
//!
//! The connections are neither authenticated nor encrypted. Use them only on a network whose members you trust.

mod checkpoint;
mod exchange;
mod graph;
mod handshake;
mod lane;
mod link;
mod node;
mod status;
pub(crate) mod system;
mod trace;
mod wire;

use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use self::exchange::Exchange;
use self::handshake::Hello;
use self::node::Node;
use self::system::Distributable;
use crate::model::report::Report;
use crate::search::limits::Progress;
use crate::search::liveness::Property;
use crate::search::liveness::monitor::LivenessMonitor;
use crate::search::{self, Details, SearchOptions, Strategy, conclude};

/// The maximum number of processes of a search. Each process has a connection and three threads for every other.
pub const MAX_PROCESSES: usize = 256;

/// The processes of a search, as one of them sees them.
#[derive(Debug)]
#[non_exhaustive]
pub struct Cluster {
    /// The address of each process, as `host:port`.
    pub addresses: Vec<String>,
    /// The index of this process in `addresses`.
    pub process: usize,
    /// The socket on which this process accepts its peers. Default: `None`, so the process binds its own address.
    ///
    /// A socket here means that all processes are already listening, so a refused connection is not tried again.
    pub listener: Option<TcpListener>,
    /// The time for which this process waits for the others to start. Default: 2 minutes.
    pub connect_timeout: Duration,
    /// The time without a message or a heartbeat after which a peer counts as lost. Default: 30 seconds.
    pub peer_timeout: Duration,
}

impl Cluster {
    /// Creates the settings of the process with the index `process` in `addresses`.
    #[must_use]
    pub fn new(addresses: Vec<String>, process: usize) -> Self {
        let connect_timeout = Duration::from_secs(120);
        let peer_timeout = Duration::from_secs(30);
        Self {
            addresses,
            process,
            listener: None,
            connect_timeout,
            peer_timeout,
        }
    }

    /// Returns the name of a process for messages.
    fn name(&self, process: usize) -> String {
        format!("process {process} ({})", self.addresses[process])
    }
}

/// The traffic and the storage of a search, summed over its processes. A resumed search counts only its own traffic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Usage {
    /// The number of processes.
    pub process_count: usize,
    /// The number of rounds.
    pub round_count: u64,
    /// The number of initial states and of successors that were sent to their owners.
    pub sent_states: u64,
    /// The number of bytes written to connections, including values and timely's progress messages.
    pub sent_bytes: u64,
    /// The memory that the visited set used at the end of the search.
    pub visited_bytes: u64,
}

/// An error that prevented a distributed search from reaching a verdict.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An error in this process that an ordinary search can also return.
    #[error(transparent)]
    Search(#[from] search::Error),
    /// The model or the options need a search on one process.
    #[error("this search cannot run on several processes: {0}")]
    Unsupported(String),
    /// The processes could not connect, or have refused each other.
    #[error("{0}")]
    Setup(String),
    /// Another process has died, has fallen silent, or has stopped because of an error.
    #[error("{0}")]
    Peer(String),
}

/// Returns `true` if `file` is the checkpoint of a distributed search. Only a distributed search can resume from it.
#[must_use]
pub fn is_checkpoint(file: &Path) -> bool {
    checkpoint::is_manifest(file)
}

/// Runs this process's part of a search. Returns the results on process 0, and `None` on the others.
pub(crate) fn check<S: Distributable>(
    system: &S,
    properties: &[Property],
    cluster: &Cluster,
    options: &SearchOptions,
    on_progress: &(dyn Fn(Progress) + Sync),
) -> Result<Option<(Report, Details, Usage)>, Error>
where
    S::Worker: Send,
{
    if !matches!(options.way, Strategy::BreadthFirst) || options.dump.is_some() {
        return Err(Error::Unsupported(
            "it must be breadth-first and write no state dump".to_owned(),
        ));
    }
    let model = system.prepare().map_err(Error::Unsupported)?;
    let deadline = options.deadline();
    let liveness = (!properties.is_empty())
        .then(|| LivenessMonitor::new(system, properties, options.spill.as_ref()));
    let mut liveness = liveness.transpose().map_err(search::Error::from)?;
    let sockets = handshake::connect(
        cluster,
        &Hello::new(cluster, model, options),
        options.limits.interrupt,
    )?;
    let mut exchange = Exchange::new(cluster, sockets)?;
    let found = Node::new(
        system,
        model,
        options,
        &deadline,
        &mut exchange,
        on_progress,
    )
    .and_then(|node| node.run(liveness.as_mut()))
    .inspect_err(|error| exchange.abort(error))?;
    let Some((result, usage)) = found else {
        return Ok(None);
    };
    let (report, details) = conclude(system, result, liveness, options, deadline, on_progress)?;
    Ok(Some((report, details, usage)))
}
