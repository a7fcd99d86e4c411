//! Durable links between generated nodes that lose their volumes, and return to earlier ones.
//!
//! Both nodes send and receive, so each change of a volume tests the sender's side and the receiver's.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::deploy::wiring::{ConstantSource, Delivery, NodeWiring, Wiring};
use mpcal_runtime::deploy::{Cluster, Deployment, LostData, Result, RunningNode};
use mpcal_runtime::resource::Shared;
use mpcal_runtime::value::{Eval, Seq, Value};
use mpcal_runtime::{Identity, MappingMacro, Model, Spawn, VisitVariables};
use mpcal_test_support::free_ports;
use tokio::time::{Instant, sleep};

use crate::by_hand::archetype;

const LIMIT: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(2);

/// The variables that one process shares with the test.
#[derive(Clone)]
pub(crate) struct Port {
    /// The next message to send, or 0.
    outgoing: Shared<i64>,
    received: Shared<Seq<i64>>,
}

/// A model of the processes 0 and 1, which have a durable link.
pub(crate) struct Pair;

impl Model for Pair {
    type Constants = [Port; 2];
    type Snapshot = ();

    fn new(_: &[Port; 2]) -> Eval<Self> {
        Ok(Self)
    }
    fn spawn(&self, _: &mut impl Spawn, _: &Arc<[Port; 2]>) -> Eval<()> {
        Ok(())
    }
    fn variables(&self, _: &mut impl VisitVariables) {}
    fn values(&self) -> Vec<Value> {
        Vec::new()
    }
    fn snapshot(&self) {}
    fn restore(&self, (): &()) {}
}

impl Wiring for Pair {
    const NAME: &'static str = "pair";

    fn checked() -> Option<[Port; 2]> {
        None
    }

    fn constants(_: &mut impl ConstantSource, base: Option<&[Port; 2]>) -> Result<[Port; 2]> {
        Ok(base.expect("the test sets the constants").clone())
    }

    fn identify(_: &[Port; 2]) -> Eval<Identity> {
        Ok(Identity::new(1, &()))
    }

    fn wire(ports: &Arc<[Port; 2]>, node: &mut NodeWiring<'_>) -> Result<()> {
        for (id, port) in (0_i64..).zip(ports.iter()) {
            let Some(mut process) = node.process("node", &id) else {
                continue;
            };

            let net = process.parameter::<i64, i64, i64>("net").over("net");
            let mut net = net.written().at(&id).link::<i64, i64>(Delivery::Durable)?;

            let port = port.clone();
            process.spawn(archetype(move |section| {
                let outgoing = *port.outgoing.get(section);
                if outgoing == 0 {
                    let message = net.read(section, &id)?;
                    let received = port.received.get_mut(section);
                    *received = received.iter().copied().chain([message]).collect();
                } else {
                    net.write(section, &(1 - id), outgoing)?;
                    *port.outgoing.get_mut(section) = 0;
                }
                Ok(false)
            }));
        }
        Ok(())
    }
}

/// Returns a deployment of [`Pair`] with variables of its own.
pub(crate) fn deployment() -> Deployment<Pair> {
    let ports = [0, 1].map(|_| Port {
        outgoing: Shared::new(0),
        received: Shared::new(Seq::default()),
    });
    Deployment::default().constants(ports)
}

struct Site {
    deployment: Deployment<Pair>,
    cluster: Cluster<[Port; 2]>,
    nodes: [Option<RunningNode<[Port; 2]>>; 2],
    last_message: i64,
    directory: tempfile::TempDir,
}

impl Site {
    /// Starts both nodes on their volumes `a`, and exchanges messages.
    async fn new(lost_data: Option<LostData>) -> Self {
        let deployment = deployment();
        let mut cluster = deployment.loopback(free_ports(2)).unwrap();
        cluster.settings.lost_data = lost_data;
        cluster.settings.drain = Duration::ZERO;

        let mut site = Self {
            deployment,
            cluster,
            nodes: [None, None],
            last_message: 0,
            directory: tempfile::tempdir().unwrap(),
        };
        site.cluster.settings.is_new = true;
        for node in [0, 1] {
            site.cluster.nodes[node].data = Some(site.volume(node, 'a'));
            site.start(node).await.unwrap();
        }
        site.cluster.settings.is_new = false;

        site.exchange("the first start").await;
        site
    }

    fn volume(&self, node: usize, name: char) -> PathBuf {
        self.directory.path().join(format!("{node}{name}"))
    }

    async fn start(&mut self, node: usize) -> Result<(), String> {
        let deadline = Instant::now() + LIMIT;
        let name = &self.cluster.nodes[node].name;
        loop {
            let started = self.deployment.start(&self.cluster, name).await;
            match started.map_err(|error| error.to_string()) {
                // A refused run releases its log and its port in the background.
                Err(error) if error.contains("in use") && Instant::now() < deadline => {
                    sleep(POLL).await;
                }
                started => {
                    self.nodes[node] = Some(started?);
                    return Ok(());
                }
            }
        }
    }

    async fn stop(&mut self, node: usize) {
        if let Some(running) = self.nodes[node].take() {
            running.shut_down().await.unwrap();
        }
    }

    /// Stops `node`, and copies its current volume to a new one.
    async fn copy(&mut self, node: usize, name: char) {
        self.stop(node).await;
        let current = self.cluster.nodes[node].data.as_ref().unwrap();
        let copy = self.volume(node, name);

        fs::create_dir(&copy).unwrap();
        for file in fs::read_dir(current).unwrap() {
            let file = file.unwrap();
            fs::copy(file.path(), copy.join(file.file_name())).unwrap();
        }
    }

    /// Restarts `node` on a volume. If the node refuses that, accepts the loss and returns the refusal.
    async fn mount(&mut self, node: usize, name: char) -> Option<String> {
        self.stop(node).await;
        self.cluster.nodes[node].data = Some(self.volume(node, name));
        let error = self.start(node).await.err()?;

        let (_, advice) = error.split_once("--accept-loss ").expect(&error);
        let id = advice[..16].to_owned();
        self.cluster.settings.accept_loss.push(id);
        self.start(node).await.unwrap();
        Some(error)
    }

    /// Sends new messages in both directions, and checks that each arrives once. Earlier ones may arrive again.
    async fn exchange(&mut self, context: &str) {
        let deadline = Instant::now() + LIMIT;
        for sender in [0, 1] {
            let ports = &self.cluster.constants;
            let first = self.last_message + 1;
            let arrived = || -> Vec<i64> {
                let received = ports[1 - sender].received.load();
                received.iter().copied().filter(|m| *m >= first).collect()
            };

            for message in first..first + 3 {
                ports[sender].outgoing.store(message);
                while !arrived().contains(&message) {
                    assert!(
                        Instant::now() < deadline,
                        "message {message} from node {sender} has not arrived after {context}"
                    );
                    sleep(POLL).await;
                }
                self.last_message = message;
            }
            assert_eq!(arrived(), Vec::from_iter(first..first + 3), "{context}");
        }
    }
}

/// Performs the steps of `script` under each policy, and exchanges messages after each step.
///
/// The step `0b` mounts the volume `b` on node 0, and `0+b` first creates it as a copy of the node's current volume.
async fn check(script: &str) {
    for policy in [None, Some(LostData::Continue)] {
        let mut site = Site::new(policy).await;
        for (index, step) in script.split(' ').enumerate() {
            let node = usize::from(step.starts_with('1'));
            let volume = step.chars().next_back().unwrap();
            if step.contains('+') {
                site.copy(node, volume).await;
            }

            site.mount(node, volume).await;
            site.exchange(&format!("step {index} of `{script}` with {policy:?}"))
                .await;
        }

        for node in [0, 1] {
            site.stop(node).await;
        }
    }
}

#[tokio::test]
async fn links_deliver_after_the_original_volume_returns() {
    check("0b 0a").await;
}

#[tokio::test]
async fn links_deliver_while_volumes_alternate() {
    check("0b 0a 0b 0a 0c 0b 0a").await;
}

#[tokio::test]
async fn links_deliver_while_copies_of_one_log_alternate() {
    check("0+b 0a 0b 0a 0b").await;
}

#[tokio::test]
async fn links_deliver_after_an_old_copy_of_a_former_log_returns() {
    check("0+b 0b 0b 0c 0a 0c 0b").await;
}

#[tokio::test]
async fn links_deliver_after_a_volume_returns_to_a_peer_that_has_never_met_it() {
    check("0b 1b 0a 1a 0b 1b").await;
    check("0b 0a 1b 0c 0b 1a").await;
}

#[tokio::test]
async fn links_deliver_after_a_volume_returns_to_an_old_copy_of_its_peer() {
    check("1+b 0b 0a 1a 0b 1b 0a").await;
}

#[tokio::test]
async fn a_former_log_is_an_old_copy_even_if_a_wipe_is_tolerated() {
    let mut site = Site::new(Some(LostData::Continue)).await;
    assert_eq!(site.mount(0, 'b').await, None);
    site.exchange("the wipe").await;

    let error = site.mount(0, 'a').await.unwrap();
    assert!(error.contains("has an old copy"), "{error}");
    assert!(error.contains("keeps this volume"), "{error}");
    site.exchange("the return").await;
    assert_eq!(site.mount(0, 'a').await, None);
}

#[tokio::test]
async fn a_wiped_node_says_that_it_would_continue_with_an_empty_state() {
    let mut site = Site::new(None).await;
    let error = site.mount(0, 'b').await.unwrap();
    assert!(error.contains("continue with an empty state"), "{error}");
}

#[tokio::test]
async fn a_refusal_names_the_only_node_that_was_restored() {
    let mut site = Site::new(None).await;
    let directory = site.directory.path().join("backup");
    let backup = site.deployment.backup(&site.cluster, directory).await;
    let backup = backup.unwrap();

    site.stop(0).await;
    site.cluster.nodes[0].data = Some(site.volume(0, 'b'));
    let name = site.cluster.nodes[0].name.clone();
    let restored = site
        .deployment
        .restore(&backup, &site.cluster, [name.as_str()]);
    restored.await.unwrap();
    let expected = format!("only `{name}` was restored");

    // The node that starts second exits, whichever has the restored log.
    let error = site.start(0).await.unwrap_err();
    assert!(error.contains(&expected), "{error}");
    site.stop(1).await;
    site.start(0).await.unwrap();
    let error = site.start(1).await.unwrap_err();
    assert!(error.contains(&expected), "{error}");
}
