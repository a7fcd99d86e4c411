//! Tests of a replicated log whose group is a single store, which applies each command at once.

mod standby;

use std::fs;
use std::sync::Arc;

use tempfile::TempDir;

use super::command::{Action, Command};
use super::*;
use crate::MappingMacro;
use crate::conformance::commit;
use crate::resource::Durable;
use crate::value::Seq;
use crate::wal::WalConfig;

struct Alone(Arc<LogStore>);

impl LogGroup for Alone {
    fn propose(&self, command: Vec<u8>) -> Boxed<io::Result<bool>> {
        let applied = self.0.apply(&command);
        let ended = self.0.end_batch(0, Vec::new(), 1);
        Box::pin(async { ended.and(applied) })
    }

    fn read_barrier(&self) -> Boxed<io::Result<()>> {
        Box::pin(async { Ok(()) })
    }
}

fn open_store(directory: &TempDir) -> Arc<LogStore> {
    let store = LogStore::new(directory.path().to_owned());
    store.open().unwrap();
    store
}

async fn claim(store: &Arc<LogStore>) -> Arc<Tenure> {
    let group = Arc::new(Alone(store.clone()));
    Tenure::claim(group, store.clone(), store.summary().epoch, 1)
        .await
        .unwrap()
}

async fn open_log(
    tenure: &Arc<Tenure>,
    config: &WalConfig,
    decoded: DecodedValues,
) -> io::Result<Wal> {
    tenure
        .open_log("node.wal".as_ref(), config, async { decoded })
        .await
}

/// Claims the next epoch, and opens the log with its only variable.
async fn lead(store: &Arc<LogStore>) -> (Wal, Durable<Seq<i64>>) {
    let config = WalConfig::default();
    let tenure = claim(store).await;
    if store.summary().version.is_none() {
        tenure.create_log(None, &config).await.unwrap();
    }

    let wal = open_log(&tenure, &config, Default::default())
        .await
        .unwrap();
    wal.set_paused(false);
    let numbers = Durable::new(&wal, "numbers", Seq::new()).unwrap();
    (wal, numbers)
}

async fn store_numbers(wal: &Wal, numbers: &mut Durable<Seq<i64>>, count: i64) -> io::Result<()> {
    commit(|section| numbers.write(section, &(), (0..count).collect()))
        .await
        .unwrap();
    wal.sync().await
}

fn append_incomplete_batch(store: &LogStore) {
    let Some(segment) = store.state.lock().manifest.segments.last().copied() else {
        return;
    };
    let action = Action::Append {
        number: segment.number,
        offset: segment.length,
        last: None,
    };
    let epoch = store.summary().epoch;
    assert!(
        store
            .apply(&Command { epoch, action }.encode(b"half a record"))
            .unwrap()
    );
}

#[tokio::test]
async fn a_deposed_leader_cannot_write() {
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let (wal, mut numbers) = lead(&store).await;
    store_numbers(&wal, &mut numbers, 1).await.unwrap();

    claim(&store).await;
    store_numbers(&wal, &mut numbers, 2).await.unwrap_err();
    assert_eq!(lead(&store).await.1.load().len(), 1);
}

#[tokio::test]
async fn a_deposed_leader_gets_no_confirmation() {
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let (wal, _) = lead(&store).await;
    assert!(wal.confirm().await);

    claim(&store).await;
    assert!(!wal.confirm().await);
}

#[tokio::test]
async fn a_deposed_leader_prints_nothing() {
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let (wal, _) = lead(&store).await;
    wal.sync().await.unwrap();
    claim(&store).await;

    let mut section = crate::Section::new(crate::value::Value::Int(1));
    section.fence = Some(wal.clone());
    section.print(&1_i64);
    section.commit("show").unwrap();
    tokio::select! {
        biased;
        () = crate::exec::driver::flush_prints(&mut section) => panic!("the value was printed"),
        () = wal.stopped() => {}
    }
}

#[tokio::test]
async fn a_claim_discards_an_incomplete_batch() {
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let (wal, mut numbers) = lead(&store).await;
    store_numbers(&wal, &mut numbers, 1).await.unwrap();

    append_incomplete_batch(&store);
    assert_eq!(lead(&store).await.1.load().len(), 1);
}

#[tokio::test]
async fn a_checkpoint_copies_a_compacted_log_with_a_large_batch() {
    let [directory, other] = [(); 2].map(|()| TempDir::new().unwrap());
    let store = open_store(&directory);
    let (wal, mut numbers) = lead(&store).await;
    store_numbers(&wal, &mut numbers, 10).await.unwrap();
    wal.compact().await.unwrap();

    let mut random = fastrand::Rng::with_seed(1);
    let large: Seq<i64> = (0..600_000).map(|_| random.i64(..)).collect();
    commit(|section| numbers.write(section, &(), large.clone()))
        .await
        .unwrap();
    wal.close().await.unwrap();

    let mut bytes = Vec::new();
    store.checkpoint().unwrap().write(&mut bytes).unwrap();
    LogStore::new(other.path().to_owned())
        .restore(&mut &bytes[..])
        .unwrap();
    assert!(lead(&open_store(&other)).await.1.load() == large);
}

#[tokio::test]
async fn a_damaged_file_is_neither_read_nor_copied() {
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let (wal, mut numbers) = lead(&store).await;
    store_numbers(&wal, &mut numbers, 100).await.unwrap();

    let path = store.path(store.state.lock().manifest.segments.last().unwrap());
    let mut bytes = fs::read(&path).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&path, bytes).unwrap();

    let tenure = claim(&store).await;
    let config = WalConfig::default();
    assert!(
        open_log(&tenure, &config, Default::default())
            .await
            .is_err()
    );
    assert!(tenure.verify_files().is_err());
}

/// The stored formats of the release that has introduced them, which every later one must read.
#[test]
fn the_encodings_of_commands_and_manifests_are_stable() {
    let mut manifest = manifest::Manifest::default();
    let commands: [&[u8]; 5] = [
        &[1, 0, 9],
        &[1, 2, 0, 0, b's'],
        &[1, 3, 0, 5],
        &[1, 1, 1, 0, 1, 6, b'r'],
        &[1, 4],
    ];
    for encoded in commands {
        let (command, bytes) = Command::decode(encoded).unwrap();
        assert_eq!(command.encode(bytes), encoded);
        assert!(manifest.apply(command, bytes).is_some(), "{command:?}");
    }

    let encoded = manifest.encode();
    assert_eq!(encoded, b"mpcal replica 1\n\x01\x09\x01\x09\x01\x06\x01\x00\x00\x01\x8b\x9e\xbb\xd8\x01\x01\x01\x01\x01\x9d\xff\xa7\xe0\x06\x00\x00\x00\xcd\xd6\x1c\xcf");
    assert_eq!(manifest::Manifest::decode(&encoded).unwrap().position, 6);
}
