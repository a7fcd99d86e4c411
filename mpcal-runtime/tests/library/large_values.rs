//! Values that exceed a frame, or the limit on nesting.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::{
    AddWinsSet, CrdtConfig, Durable, Replica, Replicated, ReplicatedConfig,
};
use mpcal_runtime::value::{Data, Set, Str, Value};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{MappingMacro, atomically};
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

#[tokio::test]
async fn a_durable_value_that_a_restart_could_not_read_is_not_committed() {
    let directory = tempfile::tempdir().unwrap();
    let open = || {
        let wal = Wal::open(directory.path().join("log"), &WalConfig::default()).unwrap();
        (Durable::new(&wal, "chain", Value::Int(0)).unwrap(), wal)
    };
    // Each version differs from the previous one only at its innermost link.
    let link = |parent| {
        Value::record([
            ("data", Value::Str("x".repeat(99).into())),
            ("parent", parent),
        ])
    };

    let (mut chain, wal) = open();
    for length in 1..=64 {
        let longer = link(chain.load());
        match atomically(|section| chain.write(section, &(), longer.clone())).await {
            Ok(()) => assert!(length < 64),
            Err(error) => {
                assert_eq!(length, 64);
                assert!(format!("{error:?}").contains("nested more than 64 levels"));
            }
        }
    }

    let committed = chain.load();
    wal.close().await.unwrap();
    drop((chain, wal));
    assert_eq!(open().0.load(), committed);
}
