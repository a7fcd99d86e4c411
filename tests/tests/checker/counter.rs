//! The counter that `mpcal-build init` makes, on three nodes that are cut off from each other. The book shows this file.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::Arc;
use std::time::Duration;

use mpcal_check::simulation::{self, Fault, Faults};
use mpcal_runtime::host::Listener;
use mpcal_runtime::resource::{Replicated, ReplicatedConfig};
use mpcal_runtime::Node;

mod model {
    mpcal_runtime::include_model!("counter");
}

/// A node with one worker. When that is done, it reports the count that it knows.
async fn worker(id: i64, highest: Arc<AtomicI64>) -> Result<(), Box<dyn Error + Send + Sync>> {
    let nodes: BTreeMap<_, _> = (1..=3).map(|id| (id, SocketAddr::from(([10, 0, 0, id as u8], 7000)))).collect();
    let listener = Listener::bind(nodes[&id]).await?;
    let counter = Replicated::open(id, listener, &nodes, 0, &ReplicatedConfig::default())?;
    let constants = Arc::new(model::Constants { num_workers: 3, rounds: 50 });
    let mut node = Node::new();
    node.spawn(model::Worker::new(id, &constants, model::WorkerParameters { counter: counter.clone(), rounds: 50 })?);
    node.join().await?;
    highest.fetch_max(counter.load(), Ordering::Relaxed);
    // The others still need its vote.
    std::future::pending().await
}

#[test]
fn no_addition_is_lost_in_a_partition() {
    let checked = simulation::check(5, |mut simulation| {
        let highest = Arc::new(AtomicI64::new(0));
        for id in 1..=3 {
            let highest = highest.clone();
            simulation.node(format!("n{id}"), move || worker(id, highest.clone()));
        }
        simulation.faults(Faults::none());
        simulation.fault(Duration::from_millis(50), Fault::Partition(vec!["n1".to_owned()], Duration::from_secs(10)));
        simulation.run(|_| async move {
            tokio::time::sleep(Duration::from_secs(10)).await;
            let during = highest.load(Ordering::Relaxed);
            tokio::time::sleep(Duration::from_secs(30)).await;
            match (during, highest.load(Ordering::Relaxed)) {
                (..150, 150) => Ok(()),
                (during, after) => Err(format!("counted to {during} during the partition, and to {after} after it")),
            }
        })
    });
    println!("{checked}");
}
