//! Tests of leases, locks, elections and backups. All but the backups run in the simulator, and so in simulated time.

mod backups;
mod congestion;
mod isolation;
mod leases;
mod locks;
mod ranges;

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use anyhow::{Result, bail};
use hyper_util::rt::TokioIo;
use mpcal_check::simulation::{Fault, Faults, Simulation, World};
use mpcal_runtime::host::{self, Address, Boxed, Stream};
use parking_lot::Mutex;
use raftkv::cluster::{Handle, Server};
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::lease_client::LeaseClient;
use raftkv::etcd::api::{
    KeyValue, LeaseGrantRequest, LeaseRevokeRequest, PutRequest, RangeRequest,
};
use raftkv::settings::{ClientListener, ConsensusSettings, InitialMember, Settings};
use tonic::transport::{Channel, Endpoint, Uri};

const SECOND: Duration = Duration::from_secs(1);
const TICK: Duration = Duration::from_millis(50);

fn address(server: u8, port: u16) -> Address {
    SocketAddr::from(([10, 0, 0, server], port)).into()
}

/// The simulated servers, which are numbered from 1.
#[derive(Clone)]
struct Servers {
    world: World,
    handles: Arc<Mutex<BTreeMap<u8, Handle>>>,
}

/// Runs `workload` against `count` servers, of which the first leads. Each fault starts at the given second.
fn simulate<F: Future<Output = Result<()>>>(
    count: u8,
    faults: &[(u32, Fault)],
    workload: impl FnOnce(Servers) -> F,
) {
    let mut simulation = Simulation::new(1);
    let handles = Arc::<Mutex<BTreeMap<u8, Handle>>>::default();
    simulation.faults(Faults::none());
    for (at, fault) in faults {
        simulation.fault(*at * SECOND, fault.clone());
    }
    for server in 1..=count {
        let handles = handles.clone();
        simulation.node(server.to_string(), move || {
            serve(server, count, handles.clone())
        });
    }
    let run = simulation.run(|world| async move {
        let servers = Servers { world, handles };
        while servers.handles.lock().len() < count.into() {
            host::sleep(TICK).await;
        }
        servers.make_leader(1).await;
        workload(servers).await
    });
    run.outcome.unwrap_or_else(|failure| panic!("{failure}"));
}

async fn serve(server: u8, count: u8, handles: Arc<Mutex<BTreeMap<u8, Handle>>>) -> Result<()> {
    let mut consensus =
        ConsensusSettings::single(server.to_string(), "data".into(), address(server, 2380));
    consensus.initial_cluster = (1..=count)
        .map(|other| InitialMember::new(other.to_string(), address(other, 2380)))
        .collect();

    // A server may be cut off from the start.
    consensus.assumes_new = !handles.lock().contains_key(&server);
    let mut settings = Settings::new(consensus);
    settings.api.listeners = vec![ClientListener::new(address(server, 2379))];
    let mut running = Server::start(&settings).await?;
    handles.lock().insert(server, running.handle.clone());
    running.node().join().await?;
    bail!("server {server} has stopped")
}

impl Servers {
    fn handle(&self, server: u8) -> Handle {
        self.handles.lock()[&server].clone()
    }

    async fn make_leader(&self, server: u8) {
        let wanted = self.handle(server);
        while wanted.leader() != Some(wanted.id) || wanted.read_barrier().await.is_err() {
            let leader = self
                .handles
                .lock()
                .values()
                .find(|handle| handle.leader() == Some(handle.id))
                .cloned();
            if let Some(leader) = leader {
                let _ = leader.move_leader(wanted.id).await;
            }
            host::sleep(TICK).await;
        }
    }

    /// Sleeps until the given second of the simulation.
    async fn until(&self, second: f64) {
        host::sleep(
            Duration::from_secs_f64(second)
                .checked_sub(self.world.elapsed())
                .expect("the test is on time"),
        )
        .await;
    }
}

/// A connection to one server's etcd API.
#[derive(Clone)]
struct Client(Channel);

impl Client {
    fn to(server: u8) -> Self {
        Self::at(address(server, 2379))
    }

    fn at(address: Address) -> Self {
        Self(
            Endpoint::from_static("http://server")
                .executor(OnHost)
                .connect_with_connector_lazy(Connector(address)),
        )
    }

    fn leases(&self) -> LeaseClient<Channel> {
        LeaseClient::new(self.0.clone())
    }

    async fn grant(&self, id: i64, ttl: i64) -> Result<()> {
        Ok(self
            .leases()
            .lease_grant(LeaseGrantRequest { id, ttl })
            .await
            .map(drop)?)
    }

    async fn revoke(&self, id: i64) -> Result<()> {
        Ok(self
            .leases()
            .lease_revoke(LeaseRevokeRequest { id })
            .await
            .map(drop)?)
    }

    async fn put(&self, key: &[u8], value: &[u8], lease: i64) -> Result<i64> {
        let request = PutRequest {
            key: key.to_vec().into(),
            value: value.to_vec().into(),
            lease,
            ..PutRequest::default()
        };
        Ok(KvClient::new(self.0.clone())
            .put(request)
            .await?
            .into_inner()
            .header
            .unwrap_or_default()
            .revision)
    }

    /// Returns all keys, and the revision.
    async fn all(&self) -> Result<(Vec<KeyValue>, i64)> {
        let request = RangeRequest {
            key: vec![0].into(),
            range_end: vec![0].into(),
            ..RangeRequest::default()
        };
        let response = KvClient::new(self.0.clone())
            .range(request)
            .await?
            .into_inner();
        Ok((response.kvs, response.header.unwrap_or_default().revision))
    }

    async fn keys(&self) -> Result<Vec<String>> {
        Ok(self
            .all()
            .await?
            .0
            .iter()
            .map(|kv| kv.key.escape_ascii().to_string())
            .collect())
    }
}

/// The executor through which a client's tasks run on the current host.
#[derive(Clone)]
struct OnHost;

impl hyper::rt::Executor<Boxed<()>> for OnHost {
    fn execute(&self, task: Boxed<()>) {
        tokio::spawn(host::task(task));
    }
}

struct Connector(Address);

impl tonic::codegen::Service<Uri> for Connector {
    type Response = TokioIo<Stream>;
    type Error = io::Error;
    type Future = Boxed<io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let address = self.0.clone();
        Box::pin(async move { address.connect().await.map(TokioIo::new) })
    }
}
