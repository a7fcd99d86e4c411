//! A counter on three durable nodes that talk over TCP. It keeps counting after its leader has stopped.

use mpcal_raft::{Config, Replica, StateMachine};
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;

#[derive(Default, Serialize, Deserialize)]
struct Counter(u64);

impl StateMachine for Counter {
    type Command = u64;
    type Output = u64;

    fn apply(&mut self, amount: u64) -> u64 {
        self.0 = self.0.saturating_add(amount);
        self.0
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    // A real service has fixed addresses and directories, and starts one node in each process.
    let data = tempfile::tempdir()?;
    let mut founders = Vec::new();
    let mut listeners = Vec::new();
    for id in 1..=3 {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        founders.push((id, listener.local_addr()?));
        listeners.push((id, listener));
    }

    let mut replicas = Vec::new();
    for (id, listener) in listeners {
        let config = Config::member(id, data.path().join(id.to_string()), founders.clone());
        replicas.push(Replica::<Counter>::start(config.listener(listener)).await?);
    }

    for replica in &replicas {
        println!("counted to {}", replica.propose(1).await?);
    }

    replicas[0].transfer_leadership(1).await?;
    replicas[0].node().shutdown().await?;
    println!("without node 1: {}", replicas[1].propose(1).await?);
    println!("node 3 reads {}", replicas[2].read(|count| count.0).await?);

    for replica in &replicas {
        replica.node().shutdown().await?;
    }
    Ok(())
}
