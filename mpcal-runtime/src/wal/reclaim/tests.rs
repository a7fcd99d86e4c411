//! Tests of the schedule on a virtual clock, and of logs with the default settings.

use std::fs;
use std::path::Path;

use super::*;
use crate::resource::Durable;
use crate::value::{Function, Str};
use crate::wal::{Wal, WalConfig};
use crate::{MappingMacro, atomically};

const TICK: Duration = Duration::from_millis(500);
const MEGABYTE: u64 = 1 << 20;

/// Returns the ticks of one day at which a large log is measured. `position` gives its position at each tick.
fn measurements(position: fn(u32) -> u32, duration: Duration, has_failed: bool) -> Vec<u32> {
    let start = host::now();
    let mut schedule = Schedule::new(64 * MEGABYTE, 0, start);
    let is_measured = |tick: &u32| {
        let now = start + TICK * *tick;
        let is_due = schedule.tick(100 * MEGABYTE, position(*tick).into(), now);
        if is_due {
            schedule.finish(duration, has_failed, now);
        }
        is_due
    };
    (1..=2 * 86_400).filter(is_measured).collect()
}

#[test]
fn a_log_is_measured_once_it_is_idle_and_otherwise_now_and_then() {
    let ticks = |position| measurements(position, Duration::ZERO, false);
    assert_eq!(ticks(|tick| tick)[..3], [30, 60, 90]);
    assert_eq!(ticks(|tick| tick.min(5))[..3], [9, 39, 69]);
    assert_eq!(ticks(|tick| tick / 3)[..3], [30, 60, 90]);
}

#[test]
fn measurements_take_a_bounded_share_of_the_time() {
    let count = |position| measurements(position, Duration::from_secs(1), false).len();
    assert!(count(|tick| tick) < 450);
    assert!(count(|tick| tick / 6) < 450);
    assert!(count(|_| 1) < 90);
}

#[test]
fn failed_compactions_are_repeated_ever_less_often() {
    let count = measurements(|tick| tick / 2, Duration::ZERO, true).len();
    assert!((10..15).contains(&count), "{count}");
}

#[test]
fn a_short_log_and_an_unchanged_log_of_an_older_format_are_left_alone() {
    let start = host::now();
    let mut schedule = Schedule::new(64 * MEGABYTE, 7, start);
    assert!(!schedule.tick(100 * MEGABYTE, 7, start + MIN_INTERVAL));
    assert!(!schedule.tick(MEGABYTE, 8, start + MIN_INTERVAL));
    assert!(schedule.tick(100 * MEGABYTE, 8, start + MIN_INTERVAL));
}

type Notes = Durable<Function<i64, Str>>;

fn open(directory: &Path, config: &WalConfig) -> (Wal, Notes) {
    let wal = Wal::open(directory.join("n.wal"), config).unwrap();
    let notes = Durable::new(&wal, "notes", Function::new()).unwrap();
    (wal, notes)
}

/// Stores `count` notes of a megabyte in a snapshot, and then deletes all but `kept_count` of them.
async fn store_and_delete(wal: &Wal, notes: &mut Notes, count: i64, kept_count: i64) {
    let note = Str::from("x".repeat(MEGABYTE as usize));
    let mut set = async |count| {
        let value = Function::from_iter((0..count).map(|key| (key, note.clone())));
        let written = atomically(|section| notes.write(section, &(), value.clone()));
        written.await.unwrap();
        wal.sync().await.unwrap();
    };

    set(count).await;
    wal.compact().await.unwrap();
    set(kept_count).await;
}

async fn wait_until_smaller(directory: &Path, limit: u64) {
    let length = || -> u64 {
        let files = fs::read_dir(directory).unwrap();
        let lengths = files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len()));
        lengths.sum()
    };
    let shrunk = async {
        while length() >= limit {
            host::sleep(Duration::from_millis(20)).await;
        }
    };
    let outcome = host::timeout(Duration::from_secs(60), shrunk).await;
    outcome.expect("the log shrinks");
}

#[tokio::test]
async fn deleted_data_leaves_an_idle_log() {
    let directory = tempfile::tempdir().unwrap();
    let (wal, mut notes) = open(directory.path(), &WalConfig::default());
    store_and_delete(&wal, &mut notes, 8, 1).await;
    wait_until_smaller(directory.path(), 3 * MEGABYTE).await;

    wal.close().await.unwrap();
    let (_wal, notes) = open(directory.path(), &WalConfig::default());
    assert_eq!(notes.load().len(), 1);
}

#[tokio::test]
async fn deleted_data_leaves_a_log_after_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let never = WalConfig::default().with_compact_at(u64::MAX);
    let (wal, mut notes) = open(directory.path(), &never);
    store_and_delete(&wal, &mut notes, 8, 1).await;
    wal.close().await.unwrap();

    let _open = open(directory.path(), &WalConfig::default());
    wait_until_smaller(directory.path(), 3 * MEGABYTE).await;
}

#[tokio::test]
async fn a_log_that_is_mostly_live_is_not_rewritten() {
    let directory = tempfile::tempdir().unwrap();
    let never = WalConfig::default().with_compact_at(u64::MAX);
    let (wal, mut notes) = open(directory.path(), &never);
    store_and_delete(&wal, &mut notes, 8, 7).await;

    let snapshot_length = wal.0.snapshot_length().unwrap();
    assert_eq!(snapshot_length / MEGABYTE, 7);
    wal.0.reclaim(snapshot_length).await.unwrap();
    assert!(!directory.path().join("n.wal.segment2").exists());
    wal.close().await.unwrap();

    // Recovery leaves most of an unclaimed value in the files.
    let wal = Wal::open(directory.path().join("n.wal"), &never).unwrap();
    assert!(wal.0.snapshot_length().unwrap() >= snapshot_length - 1000);
}
