//! A cluster on loopback whose nodes can be restarted, and a state machine that records its commands.

use std::fmt::Debug;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::time::Duration;

use mpcal_raft::{Config, Error, Replica, StateMachine};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

pub const LIMIT: Duration = Duration::from_secs(90);

#[derive(Default, Serialize, Deserialize)]
pub struct Journal(pub Vec<String>);

impl StateMachine for Journal {
    type Command = String;
    type Output = usize;

    fn apply(&mut self, line: String) -> usize {
        self.0.push(line);
        self.0.len()
    }
}

pub struct Cluster {
    data: TempDir,
    founder_count: u64,
    /// The port of each node, which stays bound so that no other test can take it.
    pub ports: Vec<TcpListener>,
}

impl Cluster {
    pub fn new(founder_count: u64) -> Self {
        let ports = (0..8).map(|_| TcpListener::bind("127.0.0.1:0").unwrap());
        Self {
            data: tempfile::tempdir().unwrap(),
            founder_count,
            ports: ports.collect(),
        }
    }

    pub fn address(&self, id: u64) -> SocketAddr {
        self.ports[id as usize].local_addr().unwrap()
    }

    pub fn directory(&self, id: u64) -> PathBuf {
        self.data.path().join(id.to_string())
    }

    pub fn config(&self, id: u64) -> Config {
        let founders = (1..=self.founder_count).map(|id| (id, self.address(id)));
        let config = if id <= self.founder_count {
            Config::member(id, self.directory(id), founders)
        } else {
            Config::joining(id, self.directory(id), self.address(id))
        };

        let port = self.ports[id as usize].try_clone().unwrap();
        port.set_nonblocking(true).unwrap();
        config
            .listener(tokio::net::TcpListener::from_std(port).unwrap())
            .request_timeout(LIMIT)
            .snapshot_after(2048)
    }

    pub async fn start(&self, id: u64) -> Replica<Journal> {
        Replica::start(self.config(id)).await.unwrap()
    }

    /// Starts the founders, and returns once the group has bound each of them to its disk.
    pub async fn found<const N: usize>(&self) -> [Replica<Journal>; N] {
        let mut replicas = Vec::new();
        for id in 1..=self.founder_count {
            replicas.push(self.start(id).await);
        }

        // Only a bound member can take over.
        for id in (1..=self.founder_count).rev() {
            replicas[0].transfer_leadership(id).await.unwrap();
        }
        replicas.try_into().unwrap()
    }
}

pub async fn append(replica: &Replica<Journal>, count: usize) {
    for line in 0..count {
        replica.propose(line.to_string()).await.unwrap();
    }
}

pub async fn length(replica: &Replica<Journal>) -> usize {
    replica.read(|journal| journal.0.len()).await.unwrap()
}

pub async fn stop<S>(replicas: impl IntoIterator<Item = Replica<S>>) {
    for replica in replicas {
        replica.node().shutdown().await.unwrap();
    }
}

pub async fn stopped<S>(replica: &Replica<S>) -> Result<(), Error> {
    Err(tokio::time::timeout(LIMIT, replica.stopped())
        .await
        .unwrap())
}

#[track_caller]
pub fn assert_fails(result: Result<impl Debug, Error>, expected: &str) {
    let message = result.unwrap_err().to_string();
    assert!(message.contains(expected), "{message}");
}
