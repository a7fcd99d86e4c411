//! A test that an idle node does not poll: blocked archetypes, connections, logs and replicas all sleep.
//!
//! The test has its own process, so that no other test causes context switches.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use mpcal_runtime::resource::{
    CrdtConfig, Durable, MailboxConfig, PnCounter, Replica, Replicated, ReplicatedConfig, Shared,
};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{MappingMacro, Node, conformance};
use mpcal_tests::pair::{LIMIT, constants, model, receiver, sender};
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

/// Returns how often this process's threads have gone to sleep, and their CPU time, or `None` if `/proc` is unavailable.
///
/// Preemptions do not count, because they depend on the machine's load.
fn activity() -> Option<(u64, Duration)> {
    let (mut sleep_count, mut nanos) = (0, 0);
    for task in std::fs::read_dir("/proc/self/task").ok()? {
        let task = task.ok()?.path();
        let number_after = |file: &str, label: &str| {
            let text = std::fs::read_to_string(task.join(file)).ok()?;
            let rest = text.lines().find_map(|line| line.strip_prefix(label))?;
            rest.split_whitespace().next()?.parse::<u64>().ok()
        };
        sleep_count += number_after("status", "voluntary_ctxt_switches:")?;
        nanos += number_after("schedstat", "")?;
    }
    Some((sleep_count, Duration::from_nanos(nanos)))
}

async fn two_listeners() -> (BTreeMap<i64, SocketAddr>, Vec<TcpListener>) {
    let mut addresses = BTreeMap::new();
    let mut listeners = Vec::new();
    for index in 0..2 {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        addresses.insert(index, listener.local_addr().unwrap());
        listeners.push(listener);
    }
    (addresses, listeners)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
async fn idle_node_does_not_poll() {
    // A connection that has carried messages, and a receiver that is blocked on its mailbox.
    let receiver = receiver(&MailboxConfig::default()).await;
    let (links, mut sending) = sender(receiver.address, 1, 10, &MailboxConfig::default());
    receiver.expect(1..=10).await;
    timeout(LIMIT, sending.join()).await.unwrap().unwrap();
    timeout(LIMIT, links.flushed()).await.unwrap();
    // CRDT replicas and replicated variables that have converged.
    let (addresses, listeners) = two_listeners().await;
    let replicas: Vec<Replica<PnCounter>> = (0..)
        .zip(listeners)
        .map(|(index, l)| {
            Replica::open(index, Some(l), &addresses, &CrdtConfig::default()).unwrap()
        })
        .collect();
    conformance::commit(|s| replicas[0].clone().write(s, &(), 5))
        .await
        .unwrap();
    let (addresses, listeners) = two_listeners().await;
    let variables: Vec<Replicated<i64, i64>> = (0..)
        .zip(listeners)
        .map(|(index, l)| {
            Replicated::open(index, l, &addresses, 0, &ReplicatedConfig::default()).unwrap()
        })
        .collect();
    let agreed = timeout(LIMIT, async {
        while conformance::commit(|s| variables[0].clone().write(s, &(), 7))
            .await
            .is_err()
        {
            sleep(Duration::from_millis(1)).await;
        }
        while replicas[1].load().unwrap() != 5 || variables[1].load() != 7 {
            sleep(Duration::from_millis(1)).await;
        }
    });
    agreed.await.expect("the replicas converge");
    // A flushed log, and an archetype that is blocked on a variable.
    let directory = tempfile::tempdir().unwrap();
    let wal = Wal::open(directory.path().join("wal"), &WalConfig::default()).unwrap();
    let mut total = Durable::new(&wal, "total", 0).unwrap();
    conformance::commit(|s| total.write(s, &(), 1))
        .await
        .unwrap();
    let mut waiting = Node::new();
    waiting.spawn(
        model::Failing::new(
            4,
            &constants(),
            model::FailingParameters {
                counter: Shared::new(0),
            },
        )
        .unwrap(),
    );
    sleep(Duration::from_millis(500)).await;
    let before = activity().expect("/proc/self/task can be read");
    sleep(Duration::from_secs(3)).await;
    let after = activity().expect("/proc/self/task can be read");
    let (count, time) = (after.0 - before.0, after.1 - before.1);
    println!("{count} context switches and {time:?} of CPU time in 3 s");
    // The limit allows for the heartbeats at both ends of three connections, and for the sleep above.
    assert!(count < 60, "{count} context switches in 3 s");
    assert!(time < Duration::from_millis(150), "{time:?} of CPU time");
}
