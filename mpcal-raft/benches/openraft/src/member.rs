//! The process of one member. It reads requests from standard input, and answers each with a number of writes.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use mpcal_raft::{Config, Replica, StateMachine};
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

const KEY_COUNT: u64 = 10_000;
const VALUE_BYTES: usize = 100;
const CATCH_UP_TIME: Duration = Duration::from_secs(60);

#[derive(Default, Serialize, Deserialize)]
struct Map {
    values: BTreeMap<String, String>,
    write_count: u64,
}

impl StateMachine for Map {
    type Command = (String, String);
    type Output = ();

    fn apply(&mut self, (key, value): Self::Command) {
        self.values.insert(key, value);
        self.write_count += 1;
    }
}

enum Member {
    Mpcal(Replica<Map>),
    Openraft(openraft_adapter::Node),
}

/// Runs a member of `system` until standard input ends.
pub fn serve(system: &str, id: u64, directory: &Path, peers: &[String]) -> Result<()> {
    let runtime = tokio::runtime::Runtime::new()?;
    let member = Arc::new(runtime.block_on(Member::start(system, id, directory, peers))?);

    for line in std::io::stdin().lines() {
        let line = line?;
        let write_count = match line.split(' ').collect::<Vec<_>>()[..] {
            ["write", clients, milliseconds] => {
                let duration = Duration::from_millis(milliseconds.parse()?);
                runtime.block_on(member.run_clients(clients.parse()?, duration))?
            }
            ["await", count] => member.await_writes(count.parse()?)?,
            _ => bail!("unknown request `{line}`"),
        };
        println!("{write_count}");
    }
    Ok(())
}

impl Member {
    /// Starts the member, and waits until member 1 leads.
    async fn start(system: &str, id: u64, directory: &Path, peers: &[String]) -> Result<Self> {
        if let Some(variant) = system.strip_prefix("openraft-") {
            let window = Duration::from_micros(variant.trim_end_matches("-eager").parse()?);
            let is_eager = variant.ends_with("-eager");
            let node =
                openraft_adapter::Node::start(id, directory, peers, window, is_eager).await?;
            return Ok(Self::Openraft(node));
        }

        let replica = Replica::start(Config::member(id, directory, (1..).zip(peers))).await?;
        replica.transfer_leadership(1).await?;
        Ok(Self::Mpcal(replica))
    }

    /// Runs clients that each have one write in flight, and returns the number of acknowledged writes.
    async fn run_clients(self: &Arc<Self>, client_count: u64, duration: Duration) -> Result<u64> {
        let end = Instant::now() + duration;
        let mut clients = JoinSet::<Result<u64>>::new();
        for client in 0..client_count {
            let member = self.clone();
            clients.spawn(async move {
                let mut count = 0;
                while Instant::now() < end {
                    let key = format!("{:08}", (client + count * client_count) % KEY_COUNT);
                    let value = "v".repeat(VALUE_BYTES);
                    match &*member {
                        Self::Mpcal(replica) => replica.propose((key, value)).await?,
                        Self::Openraft(node) => node.put(key, value).await?,
                    }
                    count += 1;
                }
                Ok(count)
            });
        }
        clients.join_all().await.into_iter().sum()
    }

    /// Waits until this member has applied at least `expected` writes, and returns their number.
    fn await_writes(&self, expected: u64) -> Result<u64> {
        let start = Instant::now();
        loop {
            let count = match self {
                Self::Mpcal(replica) => replica.read_stale(|map| map.write_count)?,
                Self::Openraft(node) => node.write_count(),
            };
            if count >= expected {
                return Ok(count);
            }

            ensure!(
                start.elapsed() < CATCH_UP_TIME,
                "only {count} of {expected} writes were applied"
            );
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}
