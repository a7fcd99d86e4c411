//! A server for etcd's v3 gRPC API.
//!
//! Each write becomes a command, which a follower forwards to the leader. Watches, range reads and reads of
//! past revisions are served from this server's own state machine.

mod compat;
mod election;
mod error;
mod expiry;
mod kv;
mod lease;
mod lock;
mod maintenance;
mod members;
mod range;
mod snapshot;
mod storage;
mod transaction;
mod watch;

#[allow(deprecated, reason = "earlier releases had these names here")]
pub use self::compat::Door;
pub use self::error::EtcdError;
use std::convert::Infallible;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, ensure, Result};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use mpcal_runtime::host::{self, Listener, Stream};
use tokio::io::AsyncReadExt;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::codegen::Service as _;
use tonic::{Code, Status};

use self::api::cluster_server::ClusterServer;
use self::api::election::election_server::ElectionServer;
use self::api::kv_server::KvServer;
use self::api::lease_server::LeaseServer;
use self::api::lock::lock_server::LockServer;
use self::api::maintenance_server::MaintenanceServer;
use self::api::watch_server::WatchServer;
use self::api::ResponseHeader;
use self::expiry::LeaseClocks;
use crate::client::Client;
use crate::connections;
pub(crate) use crate::consensus::sessions::COMMAND_TIMEOUT;
use crate::fnv;
use crate::handle::Handle;
use crate::settings::{ConsensusSettings, Settings};
use crate::state::LocalStore;
use crate::topology::Cluster;

/// The message types, clients and servers generated from the files in `proto`.
#[allow(missing_docs, clippy::all)]
pub mod api {
    tonic::include_proto!("etcdserverpb");

    // The generated code of the other packages refers to this one by its name.
    use super::api as etcdserverpb;

    /// The Election service.
    pub mod election {
        tonic::include_proto!("v3electionpb");
    }

    /// gRPC's health checking service.
    pub mod health {
        tonic::include_proto!("grpc.health.v1");
    }

    /// The Lock service.
    pub mod lock {
        tonic::include_proto!("v3lockpb");
    }
}

/// The maximum number of concurrent HTTP/2 streams per connection. Further requests wait.
const MAX_REQUESTS: u32 = 4096;
/// The maximum number of commands in flight on this server. Further commands are rejected.
const MAX_COMMANDS: usize = 4096;
/// The HTTP/2 connection preface, which every client sends first.
const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// The timeout for receiving the HTTP/2 connection preface from a newly connected client.
const PREFACE_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval between HTTP/2 keep-alive pings.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(30);
/// The time that a client has to acknowledge a keep-alive ping.
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(20);

/// A guard for the background tasks behind one server's etcd API. One task expires leases. Another accepts etcd
/// clients, if the server has a listener for them. Dropping the guard stops both tasks.
pub struct EtcdGateway {
    _tasks: JoinSet<()>,
}

/// The implementation of all of etcd's gRPC services.
#[derive(Clone)]
struct EtcdService {
    /// The semaphore that limits this server to `MAX_COMMANDS` concurrent commands from etcd clients. A command that
    /// gets no permit is rejected.
    command_permits: Arc<Semaphore>,
    handle: Handle,
    settings: Arc<Settings>,
    state: LocalStore,
    clocks: Arc<LeaseClocks>,
}

impl EtcdGateway {
    /// Starts the lease expiry task and, if `listener` is `Some`, accepts etcd clients on it.
    ///
    /// The server behind `handle` runs the commands, so `client` is not used.
    pub fn open(listener: Option<Listener>, cluster: &Cluster, client: Client, handle: Handle) -> Self {
        drop(client);
        let peers = cluster.servers.get(&handle.id).map_or(([0; 4], 0).into(), |(peers, _)| *peers).into();
        let consensus = ConsensusSettings::single(format!("server-{}", handle.id), cluster.directory(handle.id), peers);
        Self::spawn(listener.into_iter().collect(), &Settings::new(consensus), handle)
    }

    /// Starts the background tasks, and accepts etcd clients on the listeners in `settings`.
    ///
    /// # Errors
    /// Fails if an address cannot be bound.
    pub async fn start(settings: &Settings, handle: Handle) -> Result<Self> {
        let mut listeners = Vec::new();
        for listener in &settings.api.listeners {
            let bound = listener.address.listen().await;
            listeners.push(bound.map_err(|error| anyhow!("{error}, see {}", settings.consensus.source))?);
        }
        Ok(Self::spawn(listeners, settings, handle))
    }

    fn spawn(listeners: Vec<Listener>, settings: &Settings, handle: Handle) -> Self {
        let mut tasks = JoinSet::new();
        let (state, follow) = LocalStore::new(handle.machine.clone());
        tasks.spawn(host::task(follow));
        let service = EtcdService {
            command_permits: Arc::new(Semaphore::new(MAX_COMMANDS)),
            settings: Arc::new(settings.clone()),
            handle,
            state,
            clocks: Arc::default(),
        };
        tasks.spawn(host::task(expiry::run(service.clone())));
        for listener in listeners {
            let service = Arc::new(service.clone());
            tasks.spawn(host::task(connections::serve(listener, move |stream| serve(stream, service.clone()))));
        }
        Self { _tasks: tasks }
    }
}

/// Serves one HTTP/2 connection. Each request runs in its own task.
async fn serve(mut stream: Stream, service: Arc<EtcdService>) -> Result<()> {
    let mut preface = [0; PREFACE.len()];
    host::timeout(PREFACE_TIMEOUT, stream.read_exact(&mut preface)).await??;
    ensure!(preface == *PREFACE, "the client did not send the HTTP/2 connection preface");
    let (reader, writer) = stream.into_split();
    let stream = tokio::io::join(PREFACE.chain(reader), writer);
    let served = http2::Builder::new(HostExecutor)
        .timer(TokioTimer::new())
        .keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_TIMEOUT)
        .max_concurrent_streams(MAX_REQUESTS)
        .serve_connection(TokioIo::new(stream), service_fn(move |request| dispatch(service.clone(), request)));
    Ok(served.await?)
}

/// The executor through which hyper spawns its tasks. It spawns them through `mpcal_runtime::host`, so that they also
/// run under the simulator in tests.
#[derive(Clone)]
struct HostExecutor;

impl<F: Future<Output: Send> + Send + 'static> hyper::rt::Executor<F> for HostExecutor {
    fn execute(&self, task: F) {
        tokio::spawn(host::task(task));
    }
}

/// Dispatches a request to the gRPC service that its path names.
async fn dispatch(service: Arc<EtcdService>, request: Request<Incoming>) -> Result<Response<Body>, Infallible> {
    let uri = request.uri().clone();
    let mut method = uri.path().split('/').skip(1);
    let response = match method.next() {
        Some("etcdserverpb.KV") => KvServer::from_arc(service).call(request).await?,
        Some("etcdserverpb.Watch") => WatchServer::from_arc(service).call(request).await?,
        Some("etcdserverpb.Lease") => LeaseServer::from_arc(service).call(request).await?,
        Some("etcdserverpb.Cluster") => ClusterServer::from_arc(service).call(request).await?,
        Some("etcdserverpb.Maintenance") => MaintenanceServer::from_arc(service).call(request).await?,
        Some("v3lockpb.Lock") => LockServer::from_arc(service).call(request).await?,
        Some("v3electionpb.Election") => ElectionServer::from_arc(service).call(request).await?,
        _ => Status::unimplemented("").into_http(),
    };
    // tonic rejects an unknown method with an empty message. Replace that with a message that names the method.
    let is_unknown = |status: &Status| status.code() == Code::Unimplemented && status.message().is_empty();
    Ok(match Status::from_header_map(response.headers()).filter(is_unknown) {
        Some(_) => error::unsupported(uri.path()).into_http(),
        None => response,
    })
}

impl EtcdService {
    /// Returns a response header with this server's identity and term, and the given store revision.
    fn header(&self, revision: i64) -> ResponseHeader {
        ResponseHeader {
            cluster_id: self.handle.cluster_id(),
            member_id: self.handle.id.unsigned_abs(),
            revision,
            raft_term: self.handle.term().unsigned_abs(),
        }
    }
}
