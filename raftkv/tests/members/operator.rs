//! A simulated operator, who runs one program at a time on each node.

use std::collections::BTreeMap;
use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use mpcal_check::simulation::{Faults, Simulation};
use mpcal_runtime::host::{self, Access};
use parking_lot::Mutex;
use raftkv::cluster::{Handle, Server};
use raftkv::raft::{Blob, Command};
use raftkv::settings::{ConsensusSettings, InitialMember, Settings};
use raftkv::store;

type Program = Pin<Box<dyn Future<Output = Result<()>> + Send>>;

#[derive(Default)]
struct NodeState {
    next: Option<Program>,
    is_running: bool,
    must_stop: bool,
    exit: Option<Result<(), String>>,
    handle: Option<Handle>,
}

/// The operator's access to the nodes, which are numbered from 1.
#[derive(Clone, Default)]
pub struct Operator(Arc<Mutex<BTreeMap<usize, NodeState>>>);

/// Runs `workload` in a simulation without random faults.
pub fn scenario<F: Future<Output = Result<()>>>(workload: impl FnOnce(Operator) -> F) {
    scenario_on(3, workload);
}

/// Runs `workload` like [`scenario`], on `node_count` nodes.
pub fn scenario_on<F: Future<Output = Result<()>>>(
    node_count: usize,
    workload: impl FnOnce(Operator) -> F,
) {
    seeded_scenario(1, node_count, workload);
}

/// Runs `workload` like [`scenario_on`], with the timing that `seed` selects.
pub fn seeded_scenario<F: Future<Output = Result<()>>>(
    seed: u64,
    node_count: usize,
    workload: impl FnOnce(Operator) -> F,
) {
    let mut simulation = Simulation::new(seed);
    let operator = Operator::default();
    for node in 1..=node_count {
        let operator = operator.clone();
        simulation.node(format!("node {node}"), move || {
            operator.clone().run_programs(node)
        });
    }
    simulation
        .faults(Faults::none())
        .run(|_| workload(operator))
        .outcome
        .expect("the scenario succeeds");
}

/// Returns the settings of `node` in a cluster of the first `count` nodes.
pub fn settings(node: usize, count: usize, data: &str) -> Settings {
    let address = |node| {
        format!("10.0.0.{node}:2380")
            .parse()
            .expect("the address is valid")
    };
    let mut settings = Settings::new(ConsensusSettings::single(
        format!("node{node}"),
        data.into(),
        address(node),
    ));
    let members = (1..=count).map(|node| InitialMember::new(format!("node{node}"), address(node)));
    settings.consensus.initial_cluster = members.collect();
    settings.api.advertised_urls = vec![format!("http://10.0.0.{node}:2379")];
    settings
}

/// Returns the settings of `node` in a cluster file with the first `count` nodes.
pub fn file_settings(node: usize, count: usize) -> Settings {
    let mut settings = settings(node, count, "data");
    settings
        .consensus
        .initial_cluster
        .iter_mut()
        .zip(1..)
        .for_each(|(member, id)| member.id = Some(id));
    settings
}

pub fn peer_url(node: usize) -> [String; 1] {
    [format!("http://10.0.0.{node}:2380")]
}

pub fn put(key: &'static str) -> Command {
    store::single(store::put(
        Blob::new(key.into()),
        Blob::new("value".into()),
        0,
    ))
}

/// Returns `true` if the server's own copy of the store has `key`.
pub fn has(server: &Handle, key: &'static str) -> bool {
    server
        .state_machine()
        .load()
        .store
        .keys
        .get(&Blob::new(key.into()))
        .is_some()
}

pub async fn until(mut condition: impl FnMut() -> bool) {
    while !condition() {
        host::sleep(Duration::from_millis(10)).await;
    }
}

impl Operator {
    fn with<T>(&self, node: usize, access: impl FnOnce(&mut NodeState) -> T) -> T {
        access(self.0.lock().entry(node).or_default())
    }

    async fn run_programs(self, node: usize) -> Result<()> {
        loop {
            until(|| self.with(node, |state| state.next.is_some())).await;
            let program = self
                .with(node, |state| state.next.take())
                .expect("only this task takes it");
            let exit = program.await.map_err(|error| format!("{error:#}"));
            self.with(node, |state| {
                (state.is_running, state.exit, state.handle) = (false, Some(exit), None)
            });
        }
    }

    async fn launch(
        &self,
        node: usize,
        program: impl Future<Output = Result<()>> + Send + 'static,
    ) {
        self.stop(node).await;
        let next: Option<Program> = Some(Box::pin(program));
        self.with(node, |state| {
            *state = NodeState {
                next,
                is_running: true,
                ..NodeState::default()
            }
        });
    }

    /// Stops the server on `node`, if one is running.
    pub async fn stop(&self, node: usize) {
        self.with(node, |state| state.must_stop = true);
        until(|| !self.with(node, |state| state.is_running)).await;
    }

    /// Replaces the program on `node` with a server, and waits until it runs or has failed.
    pub async fn start(&self, node: usize, settings: Settings) {
        let this = self.clone();
        let program = async move {
            let mut server = Server::start(&settings).await?;
            this.with(node, |state| state.handle = Some(server.handle.clone()));
            server
                .node()
                .run_until(until(|| this.with(node, |state| state.must_stop)))
                .await?;
            Ok(())
        };
        self.launch(node, program).await;
        until(|| self.with(node, |state| state.handle.is_some() || !state.is_running)).await;
    }

    /// Replaces the program on `node` with one that must succeed.
    pub async fn execute(
        &self,
        node: usize,
        program: impl Future<Output = Result<()>> + Send + 'static,
    ) {
        self.launch(node, program).await;
        self.exit(node).await.expect("the program succeeds");
    }

    /// Stops the server on `node`, and copies a directory.
    pub async fn copy(&self, node: usize, from: &'static str, to: &'static str) {
        let program = async move {
            let disk = host::disk();
            let from = Path::new(from);
            let to = Path::new(to);
            disk.create_directory(to)?;
            for name in disk.names(from)? {
                let mut copy = disk.open(&to.join(&name), Access::Create)?;
                std::io::copy(&mut disk.open(&from.join(&name), Access::Read)?, &mut copy)?;
            }
            Ok(())
        };
        self.execute(node, program).await;
    }

    /// Waits until the program on `node` has ended, and returns its result.
    pub async fn exit(&self, node: usize) -> Result<(), String> {
        until(|| !self.with(node, |state| state.is_running)).await;
        self.with(node, |state| state.exit.clone())
            .expect("a program has run")
    }

    pub fn is_running(&self, node: usize) -> bool {
        self.with(node, |state| state.is_running)
    }

    pub fn handle(&self, node: usize) -> Handle {
        self.with(node, |state| {
            state
                .handle
                .clone()
                .unwrap_or_else(|| panic!("node {node} ended: {:?}", state.exit))
        })
    }

    /// Starts a cluster of three, and returns the nodes of its leader and its two followers.
    pub async fn found(&self) -> (usize, usize, usize) {
        for node in 1..=3 {
            self.start(node, settings(node, 3, "data")).await;
        }
        let is_complete = |node| {
            let members = self.handle(node).members();
            members
                .iter()
                .filter(|member| !member.client_urls.is_empty())
                .count()
                == 3
        };
        until(|| (1..=3).all(is_complete)).await;
        let leads = |node: &usize| self.handle(*node).leader() == Some(self.handle(*node).id);
        let leader = (1..=3)
            .find(leads)
            .expect("a leader has committed the members' URLs");
        (leader, leader % 3 + 1, (leader + 1) % 3 + 1)
    }
}
