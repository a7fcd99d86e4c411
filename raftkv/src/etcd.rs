//! A server for etcd's v3 API.
//!
//! Each write becomes a command, which a follower forwards to the leader. Watches, range reads and reads of
//! past revisions are served from this server's own state machine.

mod auth;
mod contenders;
mod corruption;
mod election;
pub(crate) mod error;
mod expiry;
mod extension;
mod hash;
mod kv;
mod lease;
mod lock;
mod maintenance;
mod members;
mod port;
mod range;
mod retention;
mod snapshot;
mod storage;
mod transaction;
mod watch;
mod write_window;

pub use self::auth::{bootstrap_password, enable_root_login};
use std::sync::Arc;

use anyhow::{Result, anyhow};
use mpcal_runtime::host::{self, Listener};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use self::api::ResponseHeader;
use self::auth::AuthState;
use self::contenders::Departures;
use self::error::EtcdError;
use self::lease::Relay;
use self::port::Port;
use self::write_window::WriteWindow;
use crate::handle::Handle;
use crate::settings::{ClientListener, Settings};
use crate::state::LocalStore;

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

    /// The methods that raftkv adds.
    pub mod extension {
        tonic::include_proto!("raftkvpb");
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

/// The version of etcd whose API the server reports. Clients enable features by it: Kubernetes reads from its cache
/// only if the version guarantees that a progress notification never overtakes an event.
pub const VERSION: &str = "3.5.24";
/// The cluster version that goes with [`VERSION`].
const CLUSTER_VERSION: &str = "3.5.0";

/// A guard for the background tasks and the listeners of one server's etcd API. Dropping the guard stops them.
pub(crate) struct EtcdGateway {
    _tasks: JoinSet<()>,
}

/// The implementation of all of etcd's gRPC services.
#[derive(Clone)]
struct EtcdService {
    /// The semaphore that limits this server to `max_pending_requests` concurrent commands. A command that
    /// gets no permit is rejected.
    command_permits: Arc<Semaphore>,
    window: Arc<WriteWindow>,
    handle: Handle,
    settings: Arc<Settings>,
    auth: Arc<AuthState>,
    state: LocalStore,
    leases: Relay,
    departures: Departures,
    watches: Arc<watch::Dispatcher>,
}

impl EtcdGateway {
    /// Starts the background tasks, and accepts etcd clients on the listeners in `settings`.
    ///
    /// # Errors
    /// Fails if an address cannot be bound.
    pub(crate) async fn start(settings: &Settings, handle: Handle) -> Result<Self> {
        let mut listeners = Vec::new();
        for listener in &settings.api.listeners {
            let bound = listener.address.listen().await;
            let bound =
                bound.map_err(|error| anyhow!("{error}, see {}", settings.consensus.source))?;
            listeners.push((bound, listener.clone()));
        }
        Ok(Self::spawn(listeners, settings, handle))
    }

    fn spawn(
        listeners: Vec<(Listener, ClientListener)>,
        settings: &Settings,
        handle: Handle,
    ) -> Self {
        let mut tasks = JoinSet::new();
        let (state, follow) = LocalStore::new(handle.machine.clone());

        // Every write wakes this task and the dispatcher. On tokio, they would cost each follower a switch of threads.
        tasks.spawn(host::task(host::beside_steps(follow)));

        let leases = Relay::start(&handle, &state, &mut tasks);
        let (departures, departed) = tokio::sync::mpsc::unbounded_channel();
        let service = EtcdService {
            command_permits: Arc::new(Semaphore::new(
                settings
                    .api
                    .max_pending_requests
                    .min(Semaphore::MAX_PERMITS),
            )),
            settings: Arc::new(settings.clone()),
            auth: Arc::default(),
            window: Arc::new(WriteWindow::new()),
            handle,
            watches: Arc::new(watch::Dispatcher::new(state.clone())),
            state,
            leases,
            departures,
        };
        tasks.spawn(host::task(service.clone().remove_departed(departed)));
        tasks.spawn(host::task(retention::run(service.clone())));
        let dispatching = service.watches.clone().run();
        tasks.spawn(host::task(host::beside_steps(dispatching)));
        tasks.spawn(host::task(service.clone().report_exposure()));
        tasks.spawn(host::task(service.clone().log_applied_changes()));
        let window = service.window.clone();
        let server = service.handle.clone();
        tasks.spawn(host::task(async move { window.reclaim(&server).await }));
        tasks.spawn(host::task(corruption::run(service.clone())));
        let port = Port::new(service);
        for (listener, settings) in listeners {
            tasks.spawn(host::task(port.clone().serve(listener, settings)));
        }
        Self { _tasks: tasks }
    }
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
