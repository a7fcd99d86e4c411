//! Benchmarks of a replicated variable on three nodes in one process.
//!
//! They measure writes by one node, by each node in turn and by all nodes at once, reads, reads and writes with a node
//! down, and the failover time after the leader crashes.
//!
//! Run `cargo bench -p mpcal-tests --bench replicated`.

#![allow(missing_docs)]

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::{Replicated, ReplicatedConfig, ReplicatedSet};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{Abort, MappingMacro};
use tokio::net::TcpListener;
use tokio::runtime::Builder;
use tokio::task::JoinSet;

const TIME: Duration = Duration::from_secs(2);

type Variable = Replicated<i64, i64>;

/// Starts three nodes and commits one write on each. The nodes are durable if `directory` is given.
async fn start(directory: Option<&std::path::Path>) -> Vec<Variable> {
    let mut addresses = BTreeMap::new();
    let mut listeners = Vec::new();
    let mut nodes = Vec::new();
    for k in 0..3 {
        let listener = TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a port is free");
        addresses.insert(
            k,
            listener.local_addr().expect("the listener has an address"),
        );
        listeners.push(listener);
    }
    let config = ReplicatedConfig::default();
    for (k, listener) in (0..).zip(listeners) {
        let set = match directory {
            Some(directory) => {
                let path = directory.join(format!("{k}.wal"));
                let wal = Wal::open(path, &WalConfig::default()).expect("the log opens");
                ReplicatedSet::durable(k, listener, &addresses, &config, &wal, "set")
                    .await
                    .expect("the replicated set opens")
            }
            None => ReplicatedSet::open(k, listener, &addresses, &config)
                .expect("the replicated set opens"),
        };
        nodes.push(set.variable("total", 0));
    }
    for node in &nodes {
        add(node).await;
    }
    nodes
}

async fn add(node: &Variable) {
    let mut node = node.clone();
    loop {
        let added = commit(|section| {
            let value = node.read(section, &())?;
            node.write(section, &(), value + 1)
        });
        match added.await {
            Ok(()) => return,
            Err(Abort::Retry | Abort::Conflict) => {
                tokio::time::sleep(Duration::from_micros(200)).await
            }
            Err(Abort::Fatal(error)) => panic!("{error}"),
        }
    }
}

async fn read(node: &Variable) {
    let mut node = node.clone();
    while commit(|section| node.read(section, &())).await.is_err() {
        tokio::time::sleep(Duration::from_micros(200)).await;
    }
}

fn report(what: &str, mut times: Vec<Duration>) {
    times.sort_unstable();
    let at = |part: usize| times[(times.len() - 1) * part / 100];
    let rate = times.len() as f64 / TIME.as_secs_f64();
    println!(
        "{what:<32} {rate:>7.0} a second, median {:>8.1?}, 99 % below {:>8.1?}",
        at(50),
        at(99)
    );
}

/// Runs `section` repeatedly for `TIME` and returns the latency of each run.
async fn repeat(mut section: impl AsyncFnMut(usize)) -> Vec<Duration> {
    let start = Instant::now();
    let mut times = Vec::new();
    while start.elapsed() < TIME {
        let begun = Instant::now();
        section(times.len()).await;
        times.push(begun.elapsed());
    }
    times
}

async fn measure(kind: &str, directory: Option<&std::path::Path>) {
    let mut nodes = start(directory).await;
    report(
        &format!("{kind}: one writes"),
        repeat(async |_| add(&nodes[1]).await).await,
    );
    report(
        &format!("{kind}: each writes in turn"),
        repeat(async |n| add(&nodes[n % 3]).await).await,
    );
    report(
        &format!("{kind}: one reads"),
        repeat(async |_| read(&nodes[1]).await).await,
    );
    let mut writers = JoinSet::new();
    for node in nodes.clone() {
        writers.spawn(async move {
            let start = Instant::now();
            let mut times = Vec::new();
            while start.elapsed() < TIME {
                let begun = Instant::now();
                add(&node).await;
                times.push(begun.elapsed());
            }
            times
        });
    }
    report(
        &format!("{kind}: all write at once"),
        writers.join_all().await.concat(),
    );
    // Several consecutive writes make node 0 the leader.
    for _ in 0..5 {
        add(&nodes[0]).await;
    }
    drop(nodes.remove(0));
    let begun = Instant::now();
    add(&nodes[0]).await;
    println!(
        "{kind}: failover takes {:.1?} after the leader crashes",
        begun.elapsed()
    );
    report(
        &format!("{kind}: one writes, one is down"),
        repeat(async |_| add(&nodes[0]).await).await,
    );
    report(
        &format!("{kind}: one reads, one is down"),
        repeat(async |_| read(&nodes[0]).await).await,
    );
}

fn main() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    for (kind, directory) in [("volatile", None), ("durable", Some(directory.path()))] {
        let runtime = Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()
            .expect("a runtime starts");
        runtime.block_on(measure(kind, directory));
    }
}
