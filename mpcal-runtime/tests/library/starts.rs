//! Starts of generated nodes on an empty directory, and on a log that was written with other constants or processes.

use std::io;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::deploy::wiring::{ConstantSource, Delivery, NodeWiring, Wiring};
use mpcal_runtime::deploy::{Cluster, Deployment, LostData, NodeSpec, Result, RunningNode};
use mpcal_runtime::value::{Data, Eval, Value};
use mpcal_runtime::{Identity, MappingMacro, Model, Spawn, VisitVariables};
use mpcal_test_support::free_address;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use crate::by_hand::archetype;

const LIMIT: Duration = Duration::from_secs(20);

/// The time after which a node that has not started counts as waiting.
const PATIENCE: Duration = Duration::from_secs(1);

/// A model whose constant `Size` has the type `T`. The processes below `STORES` have a durable link, and 3 has no state.
struct Ring<T, const STORES: i64 = 3>(PhantomData<fn() -> T>);

impl<T: Data, const STORES: i64> Model for Ring<T, STORES> {
    type Constants = T;
    type Snapshot = ();

    fn new(_: &T) -> Eval<Self> {
        Ok(Self(PhantomData))
    }
    fn spawn(&self, _: &mut impl Spawn, _: &Arc<T>) -> Eval<()> {
        Ok(())
    }
    fn variables(&self, _: &mut impl VisitVariables) {}
    fn values(&self) -> Vec<Value> {
        Vec::new()
    }
    fn snapshot(&self) {}
    fn restore(&self, (): &()) {}
}

impl<T: Data, const STORES: i64> Wiring for Ring<T, STORES> {
    const NAME: &'static str = "ring";

    fn checked() -> Option<T> {
        None
    }

    fn constants(source: &mut impl ConstantSource, base: Option<&T>) -> Result<T> {
        source.value("Size", base)
    }

    fn identify(size: &T) -> Eval<Identity> {
        Ok(Identity::new(1, size))
    }

    fn wire(_: &Arc<T>, node: &mut NodeWiring<'_>) -> Result<()> {
        for id in 0..STORES {
            let Some(mut process) = node.process("store", &id) else {
                continue;
            };

            let net = process.parameter::<i64, i64, i64>("net").over("net");
            let mut net = net.written().at(&id).link::<i64, i64>(Delivery::Durable)?;
            process.spawn(archetype(move |section| {
                net.read(section, &id)?;
                Ok(false)
            }));
        }

        if let Some(process) = node.process("client", &3_i64) {
            process.spawn(archetype(|_| Ok(true)));
        }
        Ok(())
    }
}

type Node = RunningNode<i64>;

struct Site {
    cluster: Cluster<i64>,
    directory: tempfile::TempDir,
}

impl Site {
    /// Describes a cluster with the default settings, in which the nodes `a` to `d` have one process each.
    fn new() -> Self {
        let mut site = Self {
            cluster: Cluster::new(3, []),
            directory: tempfile::tempdir().unwrap(),
        };
        site.cluster.settings.drain = Duration::ZERO;
        for (id, name) in (0..).zip(["a", "b", "c", "d"]) {
            site.add(name, id);
        }
        site
    }

    /// Returns a site whose nodes have run together, and are now stopped.
    async fn used() -> Self {
        let site = Self::new();
        let nodes = site.start_together(["a", "b", "c", "d"]).await;

        // The nodes store their sightings of each other just after they have started.
        sleep(PATIENCE / 2).await;
        for node in nodes {
            node.shut_down().await.unwrap();
        }
        site
    }

    fn add(&mut self, name: &str, process: i64) {
        let mut node = NodeSpec::new(name, free_address(), [process]);
        node.data = Some(self.directory.path().join(name));
        self.cluster.nodes.push(node);
    }

    fn remove(&mut self, name: &str) {
        self.cluster.nodes.retain(|node| node.name != name);
    }

    fn wipe(&self, name: &str) {
        std::fs::remove_dir_all(self.directory.path().join(name)).unwrap();
    }

    async fn start(&self, name: &str) -> Result<Node, String> {
        timeout(LIMIT, start(&self.cluster, name)).await.unwrap()
    }

    async fn start_together<const N: usize>(&self, names: [&str; N]) -> Vec<Node> {
        let starts = names.map(|name| self.start(name));
        futures_util::future::try_join_all(starts).await.unwrap()
    }

    /// Starts the node `name`, asserts that it waits, and kills it.
    async fn assert_waits(&self, name: &str) {
        let started = timeout(PATIENCE, start(&self.cluster, name)).await;
        assert!(started.is_err(), "`{name}` does not wait");
    }

    async fn refusal(&self, name: &str) -> String {
        self.start(name).await.err().expect("the node is refused")
    }

    async fn restart(&self, name: &str) {
        self.start(name).await.unwrap().shut_down().await.unwrap();
    }
}

async fn start<T: Data>(cluster: &Cluster<T>, name: &str) -> Result<RunningNode<T>, String> {
    loop {
        let started = Deployment::<Ring<T>>::default().start(cluster, name).await;
        match started.map_err(|error| error.to_string()) {
            // A refused run releases its log and its port in the background.
            Err(error) if error.contains("in use") => sleep(Duration::from_millis(2)).await,
            started => return started,
        }
    }
}

/// Returns the id that follows `flag` in `error`.
fn id_after(flag: &str, error: &str) -> String {
    let (_, advice) = error.split_once(flag).expect(error);
    advice[1..17].to_owned()
}

#[tokio::test]
async fn new_nodes_confirm_each_other_in_any_order() {
    let site = &Site::new();
    let start_after = async |name, delay| {
        sleep(delay).await;
        site.start(name).await.unwrap()
    };

    // No node waits for `d`, which keeps no log.
    tokio::join!(
        start_after("c", Duration::ZERO),
        start_after("a", PATIENCE / 3),
        start_after("b", PATIENCE)
    );
}

#[tokio::test]
async fn a_node_without_a_log_does_not_wait() {
    Site::new().restart("d").await;
}

#[tokio::test]
async fn a_wiped_node_waits_at_every_start_until_a_peer_refuses_it() {
    let site = Site::used().await;
    site.wipe("a");
    site.wipe("b");

    // A majority of wiped nodes does not outvote the one that remembers.
    for _ in 0..2 {
        tokio::join!(site.assert_waits("a"), site.assert_waits("b"));
    }

    let witness = async {
        sleep(PATIENCE / 2).await;
        site.start("c").await.unwrap()
    };
    let (error, _witness) = tokio::join!(site.refusal("a"), witness);
    assert!(error.contains("has lost its durable state"), "{error}");
}

#[tokio::test]
async fn an_accepted_loss_ends_the_wait() {
    let mut site = Site::used().await;
    site.wipe("a");
    let _witness = site.start("b").await.unwrap();

    let id = id_after("--accept-loss", &site.refusal("a").await);
    site.cluster.settings.accept_loss.push(id);
    site.restart("a").await;
}

#[tokio::test]
async fn the_operator_can_declare_a_node_new_only_once() {
    let mut site = Site::new();
    site.assert_waits("a").await;

    site.cluster.settings.is_new = true;
    site.restart("a").await;
    let error = site.refusal("a").await;
    assert!(error.contains("start it without `--new`"), "{error}");

    site.cluster.settings.is_new = false;
    site.restart("a").await;
}

#[tokio::test]
async fn a_node_that_may_lose_its_log_does_not_wait() {
    let mut site = Site::new();
    site.cluster.settings.lost_data = Some(LostData::Continue);
    site.restart("a").await;
}

#[tokio::test]
async fn other_constants_are_refused_until_that_change_is_accepted() {
    let mut site = Site::used().await;
    site.cluster.constants = Arc::new(5);
    let error = site.refusal("a").await;
    assert!(error.contains("`Size` was 3, and is now 5"), "{error}");

    // One id serves all nodes, and is needed for one start.
    let id = id_after("--accept-change", &error);
    site.cluster.settings.accept_change.push(id);
    site.restart("a").await;
    site.restart("b").await;

    site.cluster.constants = Arc::new(7);
    let error = site.refusal("c").await;
    assert!(error.contains("`Size` was 3, and is now 7"), "{error}");

    site.cluster.constants = Arc::new(5);
    site.cluster.settings.accept_change.clear();
    site.restart("a").await;
}

#[tokio::test]
async fn a_model_with_fewer_processes_is_refused_under_the_same_constants() {
    let mut site = Site::used().await;
    site.remove("c");

    let smaller = Deployment::<Ring<i64, 2>>::default();
    let started = smaller.start(&site.cluster, "a").await;
    let error = started.err().expect("the node is refused").to_string();
    let change = "`process store` was {0, 1, 2}, and is now {0, 1}";
    assert!(error.contains(change), "{error}");
}

#[tokio::test]
async fn a_constant_may_change_its_type() {
    let site = Site::used().await;
    let retyped = Cluster::new(Value::Int(3), site.cluster.nodes.clone());
    start::<Value>(&retyped, "a").await.unwrap();
}

#[tokio::test]
async fn the_constants_may_change_before_the_first_step() {
    let mut site = Site::new();
    site.assert_waits("a").await;
    site.cluster.constants = Arc::new(5);
    site.start_together(["a", "b", "c", "d"]).await;
}

#[tokio::test]
async fn a_further_process_is_refused_until_it_is_accepted() {
    let mut site = Site::used().await;
    site.remove("d");
    site.cluster.nodes[0].processes.push(Value::Int(3));

    let error = site.refusal("a").await;
    assert!(error.contains("added: `3`; removed: none"), "{error}");
    let id = id_after("--accept-change", &error);
    site.cluster.settings.accept_change.push(id);
    site.restart("a").await;
}

#[tokio::test]
async fn a_process_that_moves_to_a_node_with_a_log_has_lost_its_state() {
    let mut site = Site::used().await;
    site.remove("b");

    // The record outlasts a run in which the process has no node.
    site.restart("a").await;
    site.cluster.nodes[0].processes.push(Value::Int(1));
    let error = site.refusal("a").await;
    assert!(error.contains("`1`, which last ran on `b`"), "{error}");

    let id = id_after("--accept-loss", &error);
    site.cluster.settings.accept_loss.push(id);
    site.restart("a").await;
    site.cluster.settings.accept_loss.clear();
    site.restart("a").await;
}

#[tokio::test]
async fn a_process_that_moves_to_a_new_node_has_lost_its_state() {
    let mut site = Site::used().await;
    let original = site.cluster.nodes.clone();
    site.remove("b");
    site.add("e", 1);
    let witnesses = site.start_together(["a", "c"]).await;

    let id = id_after("--accept-loss", &site.refusal("e").await);
    site.cluster.settings.accept_loss.push(id);
    let moved = site.start("e").await.unwrap();
    sleep(PATIENCE / 2).await;
    for node in witnesses.into_iter().chain([moved]) {
        node.shut_down().await.unwrap();
    }

    // The first node now lacks the steps that the process has taken on the second.
    site.cluster.nodes = original;
    let _witness = site.start("a").await.unwrap();
    let error = site.refusal("b").await;
    assert!(error.contains("has an old copy"), "{error}");
}

#[tokio::test]
async fn a_process_that_moves_while_its_node_runs_has_lost_its_state() {
    let mut site = Site::used().await;
    let _peers = site.start_together(["a", "b", "c"]).await;

    // Only the new host has the new layout, in which the old one has no durable state.
    site.cluster.nodes[1].processes.clear();
    site.cluster.nodes[3].processes.push(Value::Int(1));
    let error = site.refusal("d").await;
    assert!(error.contains("`1`, which last ran on `b`"), "{error}");
}

#[tokio::test]
async fn a_peer_with_the_old_layout_reveals_a_process_that_has_moved() {
    let mut site = Site::used().await;
    let _peers = site.start_together(["a", "c"]).await;

    site.cluster.nodes[1].processes = vec![Value::Int(3)];
    site.cluster.nodes[3].processes = vec![Value::Int(1)];
    let error = site.refusal("d").await;
    assert!(error.contains("`1`, which last ran on `b`"), "{error}");
}

/// Forwards a connection to `node`, unless it asks where processes have run. That one gets no answer.
async fn forward_all_but_hosts(mut inbound: TcpStream, node: SocketAddr) -> io::Result<()> {
    // The header has four magic bytes, the length of the channel's name, and the name.
    let mut start = [0_u8; 5];
    inbound.read_exact(&mut start).await?;
    let mut channel = vec![0_u8; usize::from(start[4])];
    inbound.read_exact(&mut channel).await?;
    if channel == b"mpcal.hosts" {
        sleep(LIMIT).await;
        return Ok(());
    }

    let mut outbound = TcpStream::connect(node).await?;
    outbound.write_all(&start).await?;
    outbound.write_all(&channel).await?;
    tokio::io::copy_bidirectional(&mut inbound, &mut outbound).await?;
    Ok(())
}

#[tokio::test]
async fn a_peer_that_does_not_say_where_processes_have_run_confirms_nothing() {
    let mut site = Site::new();
    site.cluster.settings.mailboxes.handshake_timeout = PATIENCE / 4;

    let listen = free_address();
    site.cluster.nodes[1].listen = Some(listen);
    let address = site.cluster.nodes[1].address.socket_addr().unwrap();
    let proxy = TcpListener::bind(address).await.unwrap();
    tokio::spawn(async move {
        while let Ok((inbound, _)) = proxy.accept().await {
            tokio::spawn(forward_all_but_hosts(inbound, listen));
        }
    });

    site.cluster.settings.is_new = true;
    let _peers = site.start_together(["b", "c"]).await;
    site.cluster.settings.is_new = false;
    site.assert_waits("a").await;
}
