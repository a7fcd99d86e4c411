//! Values of CRDTs and of Paxos-replicated variables that exceed a frame.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::{AddWinsSet, CrdtConfig, Replica, Replicated, ReplicatedConfig};
use mpcal_runtime::value::{Data, Set, Str};
use mpcal_runtime::MappingMacro;
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

/// Opens two copies of a variable, writes `value` to one, and waits until the other has it.
async fn assert_spreads<T: Data, R: MappingMacro<Index = (), Read = T, Write = T>>(
    value: T,
    open: impl Fn(i64, TcpListener, &BTreeMap<i64, SocketAddr>) -> R,
) {
    let near = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let far = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addresses = (0..)
        .zip([&near, &far].map(|port| port.local_addr().unwrap()))
        .collect();
    let mut near = open(0, near, &addresses);
    let mut far = open(1, far, &addresses);

    let spread = async {
        while commit(|section| near.write(section, &(), value.clone()))
            .await
            .is_err()
        {
            sleep(Duration::from_millis(1)).await;
        }
        while !commit(|section| far.read(section, &()))
            .await
            .is_ok_and(|copy| copy == value)
        {
            sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(Duration::from_secs(60), spread).await.unwrap();
}

fn large_text() -> Str {
    "x".repeat(1_100_000).into()
}

#[tokio::test]
async fn a_large_element_of_a_crdt_spreads() {
    assert_spreads(Set::from([large_text()]), |id, port, addresses| {
        Replica::<AddWinsSet<Str>>::open(id, Some(port), addresses, &CrdtConfig::default()).unwrap()
    })
    .await;
}

#[tokio::test]
async fn a_large_value_of_a_replicated_variable_is_chosen() {
    assert_spreads(large_text(), |id, port, addresses| {
        Replicated::open(
            id,
            port,
            addresses,
            Str::from(""),
            &ReplicatedConfig::default(),
        )
        .unwrap()
    })
    .await;
}
