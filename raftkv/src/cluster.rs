//! Server startup: binds the parameters of the model's `Server` archetype to sockets, durable storage and timers.
//!
//! The marker `impl`s below declare which resource implements each mapping macro of the model.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, Context, Result};
use mpcal_runtime::host::{self, Listener};
use mpcal_runtime::resource::{
    input, output, Batched, Delivery, Durable, DurableLog, Each, Family, Input, InputSender, MailboxConfig, Mailboxes,
    Output, Shared, Timer,
};
use mpcal_runtime::value::Seq;
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{Node, StepLog};
use tokio::task::JoinSet;

use crate::client::Client;
use crate::etcd;
use crate::gateway::{Gateway, GatewayContext};
use crate::network::{ClientAddresses, Network, Port};
use crate::raft::{
    self, Inbox, Message, Post, Queued, ReplyRecord, Request, ServerParameters, Sometimes, Told, Wanted, Wish, NOBODY,
};
use crate::read_lease::{Promise, Promised};

pub use crate::handle::Handle;
pub use crate::topology::Cluster;

/// Receives Raft messages from other servers over TCP. The model describes this input with its `Inbox` mapping macro.
///
/// Each sender's messages arrive in order. Messages to an unreachable server are dropped.
impl Inbox for Mailboxes<i64, Message> {}

/// Sends Raft messages to other servers. One write can send a separate message to each of several servers. The model
/// describes this output with its `Post` mapping macro.
impl Post for Each<Mailboxes<i64, Message>> {}

/// Feeds client requests to the server. Requests queue up while the server is busy, and one read takes them as a batch.
/// The model describes this queue with its `Queued` mapping macro.
impl Queued for Family<i64, Batched<Input<Request>>> {}

/// Passes the server's replies to the gateway, which forwards them to the clients. The replies of one server step form
/// one batch. The model describes this output with its `Told` mapping macro.
impl Told for Output<Seq<ReplyRecord>> {}

/// Signals an event that can happen to the server at any time. The model describes such events with its `Sometimes`
/// mapping macro.
///
/// The server has three of them: a request to transfer leadership, a heartbeat that is due, and `crash`. A real server
/// never receives `crash`, which exists only so that the model can describe the death of the process.
impl Sometimes for Input<bool> {}

/// Feeds the server an administrator's requests to add a server to the cluster or to remove one. The model describes
/// this input with its `Wanted` mapping macro.
impl Wanted for Input<Wish> {}

/// The interval between the leader's regular heartbeats.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(50);
/// The delay before the leader sends an early heartbeat after it has applied entries.
///
/// The heartbeat tells the followers the new commit index. It is skipped if new entries are appended during the delay,
/// because replicating them also sends the commit index.
const EARLY_HEARTBEAT_DELAY: Duration = Duration::from_millis(1);
/// The range of the randomized election timeout.
const ELECTION_TIMEOUT: std::ops::Range<Duration> = Duration::from_millis(200)..Duration::from_millis(400);
/// The maximum number of queued client requests that the server takes and handles as one batch.
const MAX_REQUEST_BATCH: usize = 256;
/// The capacity of the server's queue of client requests.
const MAX_REQUESTS: usize = 4096;
/// The version number of the format in which raftkv stores its state in the write-ahead log.
const SCHEMA: u32 = 2;
/// The maximum size of a message between servers, in bytes. A whole snapshot of the store is sent as one message, so
/// the limit is as high as the transport allows.
const MAX_MESSAGE: usize = u32::MAX as usize;
/// The capacity of the queue in which replies to clients wait until the write-ahead log has been fsynced.
///
/// The capacity counts batches of replies. Each step of the server produces at most one batch.
const MAX_REPLY_BATCHES: usize = 1024;

/// A running server.
///
/// Dropping it closes its sockets and its write-ahead log without a clean shutdown, as a crash would.
pub struct Server {
    node: Node,
    /// The handle for inspecting the server and sending it administrative requests, such as a leadership transfer.
    pub handle: Handle,
    _heartbeats: JoinSet<()>,
    _gateway: Gateway,
    _etcd: Option<etcd::EtcdGateway>,
}

impl Server {
    /// Returns the `Node` that executes this server's Raft code. The caller can use it to wait until the server stops
    /// or fails.
    pub fn node(&mut self) -> &mut Node {
        &mut self.node
    }
}

impl Cluster {
    /// Starts server `id`, recovering its state from its data directory.
    ///
    /// # Errors
    /// Fails if the constants are invalid, if the cluster has no server `id`, or if the server's addresses or
    /// write-ahead log cannot be opened. The latter happens, for example, if the server is already running or its
    /// directory does not exist.
    pub async fn server(&self, id: i64) -> Result<Server> {
        self.server_in(&self.network(), id).await
    }

    /// Starts server `id` like [`server`](Self::server), with the addresses in `network` instead of this value's.
    ///
    /// The server starts whether or not the other servers' names exist.
    ///
    /// # Errors
    /// Fails for the same reasons as [`server`](Self::server).
    pub async fn server_in(&self, network: &Network, id: i64) -> Result<Server> {
        self.constants.check()?;
        let ports = network.get(&id).with_context(|| format!("there is no server {id}, see {}", self.source))?;
        let constants = Arc::new(self.constants.clone());
        let wal = self.directory(id).join("log");
        let config = WalConfig { schema: SCHEMA, ..WalConfig::default() };
        let wal = Wal::open(&wal, &config).with_context(|| format!("cannot open {}", wal.display()))?;
        crate::compat::migration::register(&wal, constants.history)?;
        let config = MailboxConfig {
            delivery: Delivery::Relaxed,
            model: constants.production_identity(),
            max_frame: MAX_MESSAGE,
            secret: self.secret.clone(),
            tls: self.tls.clone(),
            ..MailboxConfig::default()
        };
        let peers = network.iter().map(|(id, ports)| (*id, ports.peers.advertised.clone())).collect();
        let listener = self.listen(&ports.peers).await?;
        let inbox = Mailboxes::builder(&config).listener(listener).local([id]).peers(&peers).open()?;
        let (leader, term) = (Shared::new(NOBODY), Durable::new(&wal, "term", 0)?);
        let (log, snapshot) =
            (DurableLog::new(&wal, "log")?, Durable::new(&wal, "snapshot", constants.no_snapshot()?)?);
        let vote = Durable::new(&wal, "vote", NOBODY)?;
        let machine = Shared::new(constants.new_machine()?);
        let (requests, request_queue) = input(MAX_REQUESTS);
        let (answer, answers) = output(MAX_REPLY_BATCHES);
        let (transfer, transfers) = input(1);
        let (change, changes) = input(1);
        let (beat, heartbeat) = input(1);
        let parameters = ServerParameters {
            send: Each(inbox.clone()),
            inbox,
            requests: Family::from_iter([(id, Batched::new(request_queue, MAX_REQUEST_BATCH))]),
            answer,
            election: Timer::random(ELECTION_TIMEOUT).running(),
            promise: Promise::new(constants.lease_reads),
            promised: Promised::new(id),
            heartbeat,
            change: changes,
            transfer: transfers,
            crash: input(1).1,
            leader: leader.clone(),
            term: term.clone(),
            vote: vote.clone(),
            log: log.clone(),
            snapshot: snapshot.clone(),
            machine: machine.clone(),
        };
        let mut node = Node::new();
        if let Some(directory) = &self.step_log {
            node.record(&step_log(directory, id)?);
        }
        node.stop_with(&wal);
        node.spawn(raft::Server::new(id, &constants, parameters)?);
        let handle = Handle { id, transfer, change, leader, term, vote, log, snapshot, machine };
        let servers = ClientAddresses::new(network);
        let client = Client::with_addresses(servers.names.clone(), self.secret.clone(), etcd::COMMAND_TIMEOUT);
        let (client, sessions) = client.with_local_server(id, requests.output());
        let service =
            GatewayContext { requests, handle: handle.clone(), secret: self.secret.clone(), servers, sessions };
        let _gateway = Gateway::open(self.listen(&ports.clients).await?, service, answers);
        let etcd = match &ports.etcd {
            Some(port) => Some(self.listen(port).await?),
            None => None,
        };
        // The leader expires all etcd leases, so every server needs the expiry task, even one without an etcd listener.
        let has_etcd = network.values().any(|ports| ports.etcd.is_some());
        let _etcd = has_etcd.then(|| etcd::EtcdGateway::open_in(etcd, self, network, client, handle.clone()));
        let mut _heartbeats = JoinSet::new();
        _heartbeats.spawn(host::task(trigger_heartbeats(handle.clone(), beat)));
        Ok(Server { node, handle, _heartbeats, _gateway, _etcd })
    }

    async fn listen(&self, port: &Port) -> Result<Listener> {
        port.listen.listen().await.map_err(|error| anyhow!("{error}, see {}", self.source))
    }
}

/// Creates the step log `server-{id}-{n}.steps` in `directory`. `n` is the first unused number, so a restarted server
/// does not overwrite its earlier logs.
fn step_log(directory: &Path, id: i64) -> Result<StepLog> {
    let mut paths = (1..).map(|incarnation| directory.join(format!("server-{id}-{incarnation}.steps")));
    let path = paths.find(|path| !path.exists()).context("no unused file name for the step log")?;
    StepLog::create(&path).with_context(|| format!("cannot create {}", path.display()))
}

/// Triggers the leader's heartbeats.
///
/// Regular heartbeats go out at a fixed interval. An extra heartbeat goes out shortly after the leader applies entries,
/// so that the followers learn the new commit index promptly. They need it because they serve reads and watches from
/// their own state. The extra heartbeat is skipped if the log has grown meanwhile, because replication also carries the
/// commit index.
async fn trigger_heartbeats(server: Handle, beat: InputSender<bool>) {
    let regular = async {
        loop {
            host::sleep(HEARTBEAT_INTERVAL).await;
            // One pending heartbeat is enough, so a full queue is not an error.
            let _ = beat.try_send(true);
        }
    };
    let early = async {
        let (mut leader_version, mut machine_version) = (0, 0);
        loop {
            while server.leader() != Some(server.id) {
                leader_version = server.leader.changed(leader_version).await;
            }
            machine_version = server.machine.changed(machine_version).await;
            let length = server.log.load().len();
            host::sleep(EARLY_HEARTBEAT_DELAY).await;
            if server.log.load().len() == length {
                let _ = beat.try_send(true);
            }
        }
    };
    futures_util::future::join(regular, early).await;
}
