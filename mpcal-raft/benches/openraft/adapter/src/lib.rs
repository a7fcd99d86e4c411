//! A replicated map on openraft, with raft-log as its log and pipelined TCP as its network.

mod log;
mod machine;
mod network;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use futures_util::future::BoxFuture;
use openraft::{BasicNode, Config, SnapshotPolicy};
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;

use crate::log::Log;
use crate::machine::Machine;

/// The number of the benchmark's writes that fill 8 MiB, after which mpcal-raft takes a snapshot. openraft's default of
/// 5,000 would make it take many more.
const WRITES_PER_SNAPSHOT: u64 = 70_000;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Put(String, String);

impl fmt::Display for Put {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "put {}", self.0)
    }
}

openraft::declare_raft_types!(Types: D = Put, R = ());

type Raft = openraft::Raft<Types, Machine>;

/// A running member. Its futures are boxed, so that they are compiled in this crate.
pub struct Node {
    raft: Raft,
    machine: Machine,
}

impl Node {
    /// Starts the member `id` in an empty directory, and waits until member 1 leads. raft-log gathers writes for
    /// `commit_window` before each fsync. A leader that `is_eager` replicates sooner, in smaller batches.
    #[inline(never)]
    pub fn start<'a>(
        id: u64,
        directory: &'a Path,
        peers: &'a [String],
        commit_window: Duration,
        is_eager: bool,
    ) -> BoxFuture<'a, Result<Self>> {
        Box::pin(async move {
            let config = Config {
                // A busy machine must not cost openraft its leader.
                heartbeat_interval: 500,
                election_timeout_min: 3000,
                election_timeout_max: 6000,
                install_snapshot_timeout: 10_000,
                max_payload_entries: 4096,
                snapshot_policy: SnapshotPolicy::LogsSinceLast(WRITES_PER_SNAPSHOT),
                max_in_snapshot_log_to_keep: WRITES_PER_SNAPSHOT,
                broadcast_submitted_on_append: Some(is_eager),
                ..Config::default()
            };
            let log = Log::open(&directory.join("log"), commit_window)?;
            let machine = Machine::new(directory);
            let raft =
                Raft::new(id, Arc::new(config), network::Dialer, log, machine.clone()).await?;

            let listener = TcpListener::bind(&peers[id as usize - 1]).await?;
            tokio::spawn(network::serve(listener, raft.clone()));

            if id == 1 {
                let members: BTreeMap<u64, _> =
                    (1..).zip(peers.iter().map(BasicNode::new)).collect();
                raft.initialize(members).await?;
            }
            let wait = raft.wait(Some(Duration::from_secs(60)));
            wait.metrics(
                |now| now.current_leader == Some(1) && now.last_applied.is_some(),
                "the first commit",
            )
            .await?;
            Ok(Self { raft, machine })
        })
    }

    /// Returns once a majority has the write on disk, and this member has applied it.
    #[inline(never)]
    pub fn put(&self, key: String, value: String) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.raft.client_write(Put(key, value)).await?;
            Ok(())
        })
    }

    /// Returns the number of writes that this member has applied.
    pub fn write_count(&self) -> u64 {
        self.machine.write_count()
    }
}
