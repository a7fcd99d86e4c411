//! Tests of the recovery of packed records. Pausing a log makes its records share a write.

use std::fs;
use std::ops::Range;

use super::record::{FILE_HEADER_LEN, RecordHeader};
use super::*;
use crate::MappingMacro;
use crate::conformance::commit;
use crate::resource::DurableLog;
use crate::value::{Seq, Str};

/// The number of records of `append` that are packed together.
const RUN_COUNT: usize = 9;

const NAMES: [&str; 2] = ["first", "second"];

/// Returns a text that does not compress.
fn item(number: usize) -> Str {
    let mut random = fastrand::Rng::with_seed(number as u64);
    String::from_iter((0..200).map(|_| random.alphanumeric())).into()
}

/// Appends the items with the given `numbers` to both sequences, in one record each and in one write.
async fn append(wal: &Wal, numbers: Range<usize>) {
    let mut logs = NAMES.map(|name| DurableLog::new(wal, name).unwrap());
    wal.set_paused(true);
    for number in numbers {
        let step = commit(|section| {
            logs.iter_mut().try_for_each(|log| {
                let mut items = log.read(section, &())?;
                items.push(item(number));
                log.write(section, &(), items)
            })
        });
        step.await.unwrap();
    }
    wal.sync().await.unwrap();
}

/// Checks the items of both sequences, and returns their number.
fn item_count(wal: &Wal) -> usize {
    let [first, second] = NAMES.map(|name| DurableLog::<Str>::new(wal, name).unwrap().load());
    assert!(first == second && first == Seq::from_iter((0..first.len()).map(item)));
    first.len()
}

/// Returns the byte ranges and the counts of the records in a log's file.
fn records(bytes: &[u8], nonce: u64) -> Vec<(Range<usize>, u64)> {
    let mut records = Vec::new();
    let mut start = FILE_HEADER_LEN;
    while let Some(head) = RecordHeader::read(nonce, &bytes[start..]) {
        let end = start + head.total_length().unwrap() as usize;
        records.push((start..end, head.positions.count));
        start = end;
    }
    records
}

#[tokio::test]
async fn large_values_are_read_from_packed_records_and_compacted() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Wal::open(directory.path().join("wal"), &WalConfig::default()).unwrap();
    let wal = open();
    append(&wal, 0..6000).await;
    wal.close().await.unwrap();

    for is_compacted_first in [false, true, false] {
        let wal = open();
        if is_compacted_first {
            let is_on_disk = |entry| matches!(entry, catalog::CatalogEntry::Unclaimed(content) if !content.is_loaded());
            assert!(wal.0.catalog.with_entry("first", is_on_disk));
            wal.compact().await.unwrap();
        }
        assert_eq!(item_count(&wal), 6000);
        wal.close().await.unwrap();
    }
}

#[tokio::test]
async fn a_torn_packed_record_is_discarded_unless_it_was_flushed() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("wal");
    let wal = Wal::open(&path, &WalConfig::default()).unwrap();
    append(&wal, 0..10).await;
    append(&wal, 10..10 + 3 * RUN_COUNT).await;
    wal.close().await.unwrap();

    let bytes = fs::read(&path).unwrap();
    let records = records(&bytes, wal.0.nonce);
    let [.., (last, last_count), (marker, 1)] = &records[..] else {
        panic!("{records:?}")
    };
    assert_eq!(*last_count as usize, RUN_COUNT, "{records:?}");
    let kept = 10 + 2 * RUN_COUNT;

    let zeroed = |end: usize| {
        let mut bytes = bytes[..end].to_vec();
        let sector = (last.start + 32).next_multiple_of(512);
        bytes[sector..sector + 512].fill(0);
        bytes
    };
    let cases = [
        (bytes[..marker.start].to_vec(), Some(kept + RUN_COUNT)),
        (bytes[..last.end - 8].to_vec(), Some(kept)),
        (zeroed(marker.start), Some(kept)),
        (zeroed(marker.end), None),
    ];
    for (number, (content, expected)) in cases.into_iter().enumerate() {
        let path = directory.path().join(number.to_string());
        fs::write(&path, content).unwrap();

        // A small threshold makes recovery copy the tail to a new segment.
        let config = WalConfig {
            compact_at: [64 << 20, 1 << 10][number % 2],
            ..WalConfig::default()
        };
        let opened = Wal::open(&path, &config);
        assert_eq!(opened.as_ref().ok().map(item_count), expected, "{number}");
        let (Ok(wal), Some(count)) = (opened, expected) else {
            continue;
        };

        append(&wal, count..count + 5).await;
        wal.close().await.unwrap();
        assert_eq!(item_count(&Wal::open(&path, &config).unwrap()), count + 5);
    }
}

/// The time of a recovery depends on the unpacked records, however well they compress.
#[tokio::test]
async fn compaction_counts_records_without_packing_across_restarts() {
    let directory = tempfile::tempdir().unwrap();
    let files = LogFiles::new(&directory.path().join("wal"));
    let config = WalConfig {
        compact_at: 100_000,
        ..WalConfig::default()
    };

    for is_due in [false, true] {
        let wal = Wal::open(files.first(), &config).unwrap();
        wal.set_paused(true);
        for _ in 0..60 {
            wal.append(&[Entry::whole(&"x".into(), &"x".repeat(1000))]);
        }
        wal.close().await.unwrap();
        assert_eq!(files.segment_path(1).exists(), is_due);
    }
}
