//! Many groups on three nodes. `MPCAL_SHARDS` sets their number.

use std::ops::Range;
use std::process::Command;
use std::time::Duration;
use std::{env, fs};

use mpcal_raft::Node;
use tokio::task::JoinSet;

use crate::cluster::{Cluster, Journal, length};

/// The variable that marks the process in which this test runs alone.
const IS_ALONE: &str = "MPCAL_RAFT_TEST_IS_ALONE";

/// Starts the `shards`, uses each on every node, and returns the numbers of threads and of file descriptors.
async fn add_shards(nodes: &[Node], shards: Range<u64>) -> [usize; 2] {
    let mut calls = JoinSet::new();
    for shard in shards {
        let mut replicas = Vec::new();
        for node in nodes {
            replicas.push(
                node.replica::<Journal>(&format!("shard-{shard}"))
                    .await
                    .unwrap(),
            );
        }
        calls.spawn(async move {
            for replica in &replicas {
                replica.propose(shard.to_string()).await.unwrap();
            }
            assert_eq!(length(&replicas[0]).await, 3);
        });
    }

    calls.join_all().await;
    ["/proc/self/task", "/proc/self/fd"].map(|directory| fs::read_dir(directory).unwrap().count())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn threads_and_descriptors_do_not_grow() {
    if env::var_os(IS_ALONE).is_none() {
        let mut test = Command::new(env::current_exe().unwrap());
        let output = test
            .args(["shards::", "--nocapture"])
            .env(IS_ALONE, "1")
            .output()
            .unwrap();
        let report = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        println!("{report}");
        assert!(output.status.success() && report.contains(" shards: "));
        return;
    }

    // An unoptimized build cannot keep up with frequent heartbeats in every group.
    let shard_count = crate::size("MPCAL_SHARDS", 40, 1000);
    let timeout = Duration::from_millis((500 + 20 * shard_count).max(3000));
    let cluster = Cluster::new(3);
    let mut nodes = Vec::new();
    for id in 1..=3 {
        let config = cluster
            .config(id)
            .election_timeout(timeout)
            .request_timeout(100 * timeout)
            .snapshot_after(1 << 20);
        nodes.push(Node::start(config).await.unwrap());
    }

    let few = add_shards(&nodes, 0..1).await;
    let many = add_shards(&nodes, 1..shard_count).await;
    println!("threads and descriptors with 1 and {shard_count} shards: {few:?}, {many:?}");

    // Blocking threads start on demand, and two nodes may or may not share a connection. One thread or descriptor
    // for each replica would add at least 117.
    assert!(many[0] <= few[0] + 60 && many[1] <= few[1] + 36);
}
