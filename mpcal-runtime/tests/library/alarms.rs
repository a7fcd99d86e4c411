//! Tests of `Alarms` on the wall clock.

use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use mpcal_runtime::standard::Alarms;
use mpcal_runtime::value::Value;
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{Abort, MappingMacro, atomically};

const HOUR: i64 = 3_600_000;

type Table = Alarms<i64, Value>;

fn open(directory: &Path) -> (Wal, Table) {
    let wal = Wal::open(directory.join("node.wal"), &WalConfig::default()).unwrap();
    let alarms = Alarms::new(&wal, "alarm").unwrap();
    (wal, alarms)
}

fn setting(kind: &str, time: i64) -> Value {
    Value::record([
        ("kind", Value::Str(kind.into())),
        ("time", Value::Int(time)),
    ])
}

async fn set(alarms: &mut Table, index: i64, kind: &str, time: i64) {
    let written = atomically(|section| alarms.write(section, &index, setting(kind, time)));
    written.await.unwrap();
}

async fn has_fired(alarms: &mut Table, index: i64) -> bool {
    let read = atomically(|section| alarms.read(section, &index));
    read.await.unwrap()
}

/// Waits for the alarm at `index`, and consumes it.
async fn wait_for(alarms: &mut Table, index: i64) {
    let start = Instant::now();
    while !has_fired(alarms, index).await {
        assert!(start.elapsed() < Duration::from_secs(60), "{index}");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

#[tokio::test]
async fn an_alarm_fires_once_and_never_early() {
    let directory = tempfile::tempdir().unwrap();
    let (_wal, mut alarms) = open(directory.path());
    set(&mut alarms, 1, "after", i64::MAX).await;

    let start = SystemTime::now();
    set(&mut alarms, 2, "after", 30).await;
    wait_for(&mut alarms, 2).await;
    assert!(start.elapsed().unwrap() >= Duration::from_millis(30));

    for index in 1..=3 {
        assert!(!has_fired(&mut alarms, index).await);
    }
}

#[tokio::test]
async fn a_write_replaces_an_alarm_that_has_fired() {
    let directory = tempfile::tempdir().unwrap();
    let (_wal, mut alarms) = open(directory.path());
    for index in 1..=3 {
        set(&mut alarms, index, "at", i64::MIN).await;
    }

    // Alarms with one deadline fire in the order of their indices.
    wait_for(&mut alarms, 3).await;
    set(&mut alarms, 1, "cancel", 0).await;
    set(&mut alarms, 2, "after", HOUR).await;
    assert!(!has_fired(&mut alarms, 1).await);
    assert!(!has_fired(&mut alarms, 2).await);
}

#[tokio::test]
async fn a_step_that_blocks_neither_sets_nor_consumes_an_alarm() {
    let directory = tempfile::tempdir().unwrap();
    let (_wal, mut alarms) = open(directory.path());
    set(&mut alarms, 1, "at", 0).await;
    set(&mut alarms, 2, "at", 0).await;
    wait_for(&mut alarms, 2).await;

    let blocked = atomically(|section| {
        assert!(alarms.read(section, &1)?);
        assert!(!alarms.read(section, &1)?);
        alarms.write(section, &3, setting("at", 0))?;
        Err::<(), _>(Abort::Retry)
    });
    assert!(blocked.await.is_err());

    set(&mut alarms, 4, "at", 0).await;
    wait_for(&mut alarms, 4).await;
    assert!(has_fired(&mut alarms, 1).await);
    assert!(!has_fired(&mut alarms, 3).await);
}

#[tokio::test]
async fn a_restart_keeps_the_deadlines_of_the_armed_alarms() {
    let directory = tempfile::tempdir().unwrap();
    let (wal, mut alarms) = open(directory.path());
    let now = UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    set(&mut alarms, 1, "at", now).await;
    wait_for(&mut alarms, 1).await;
    set(&mut alarms, 2, "at", now + HOUR).await;
    set(&mut alarms, 3, "after", 0).await;
    set(&mut alarms, 3, "cancel", 0).await;
    set(&mut alarms, 4, "after", 200).await;
    set(&mut alarms, 5, "after", 200).await;
    drop(alarms);
    wal.close().await.unwrap();

    // The durations end while the node is down, so these alarms fire before one that is set after the restart.
    tokio::time::sleep(Duration::from_millis(210)).await;
    let (_wal, mut alarms) = open(directory.path());
    set(&mut alarms, 6, "after", 0).await;
    wait_for(&mut alarms, 6).await;
    for (index, is_due) in [(1, false), (2, false), (3, false), (4, true), (5, true)] {
        assert_eq!(has_fired(&mut alarms, index).await, is_due, "{index}");
    }
}

#[tokio::test]
async fn more_alarms_than_one_batch_fire_at_once() {
    let directory = tempfile::tempdir().unwrap();
    let (_wal, mut alarms) = open(directory.path());
    let written = atomically(|section| {
        (0..5_000).try_for_each(|index| alarms.write(section, &index, setting("at", index)))
    });
    written.await.unwrap();

    wait_for(&mut alarms, 4_999).await;
    for index in 0..4_999 {
        assert!(has_fired(&mut alarms, index).await, "{index}");
    }
}
