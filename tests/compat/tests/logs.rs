//! Logs written by earlier releases open whole, accept further writes, and open again.
//!
//! The tests run the writers' modules against today's crates. The expected values are those that the release printed
//! after 7 rounds, which the logs hold, and after 10.

#[allow(clippy::all, reason = "it is frozen")]
#[rustfmt::skip]
#[path = "../c482939a/writer/src/depot.rs"]
mod depot;
#[rustfmt::skip]
#[path = "../c482939a/writer/src/inventory.rs"]
mod inventory;
#[rustfmt::skip]
#[path = "../fe91360a/writer/src/journal.rs"]
mod journal;
#[rustfmt::skip]
#[path = "../b166118/writer/src/network.rs"]
mod network;
mod old_types;
#[rustfmt::skip]
#[path = "../a6a99fdd/writer/src/parcels.rs"]
pub mod parcels;
#[allow(clippy::all, reason = "it is frozen")]
#[allow(dead_code, reason = "only the writer interrupts the nodes")]
#[rustfmt::skip]
#[path = "../13e1d832/writer/src/programs.rs"]
mod programs;
#[allow(dead_code, reason = "only the writer records a step log")]
#[rustfmt::skip]
#[path = "../b166118/writer/src/store.rs"]
mod store;
#[rustfmt::skip]
#[path = "../8b4ce3d/writer/src/store.rs"]
mod store_0_1_0;
#[allow(dead_code, reason = "only the writer interrupts the nodes")]
#[rustfmt::skip]
#[path = "../a6a99fdd/writer/src/tickets.rs"]
mod tickets;
#[allow(clippy::all, reason = "it is frozen")]
#[rustfmt::skip]
#[path = "../fe91360a/writer/src/votes.rs"]
mod votes;

use std::collections::BTreeMap;
use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use mpcal_runtime::deploy::Backup;
use mpcal_runtime::resource::{Durable, ReplicatedConfig, ReplicatedSet};
use mpcal_runtime::value::{Data, Schema, Slot, Str, Value};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_test_support::{copy_directory, free_address};
use tempfile::TempDir;

use crate::network::{letter, receive, send, Post};

/// The rounds to add each time a log is opened. The first and the last range are empty.
#[allow(clippy::reversed_empty_ranges)]
const OPENINGS: [RangeInclusive<i64>; 3] = [8..=7, 8..=10, 11..=10];

/// The logs that the writer of 0.1.1 wrote when it was built against each release.
const LOGS: [(&str, &str); 10] = [
    ("b166118", "log"),
    ("b166118", "compacted"),
    ("13e1d832", "log"),
    ("13e1d832", "compacted"),
    ("c482939a", "log"),
    ("c482939a", "compacted"),
    ("fe91360a", "log"),
    ("fe91360a", "compacted"),
    ("a6a99fdd", "log"),
    ("a6a99fdd", "compacted"),
];

/// The releases against which the writer of 0.1.3 was built.
const DEPOTS: [&str; 3] = ["c482939a", "fe91360a", "a6a99fdd"];

/// The releases against which the writer of 0.1.4 was built.
const JOURNALS: [&str; 2] = ["fe91360a", "a6a99fdd"];

fn files(release: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join(release)
        .join("files")
}

fn copy(release: &str, name: &str) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    copy_directory(&files(release).join(name), copy.path());
    copy
}

fn open(directory: &TempDir, name: &str) -> Wal {
    let wal = Wal::open(directory.path().join(name), &WalConfig::default()).unwrap();
    assert_eq!(wal.torn(), 0, "{name} was closed in order");
    wal
}

fn assert_values(values: &str, release: &str, rounds: i64) {
    let expected = fs::read_to_string(files(release).join(format!("values-{rounds}.txt"))).unwrap();
    values
        .lines()
        .zip(expected.lines())
        .for_each(|(value, expected)| assert_eq!(value, expected, "round {rounds}"));
    assert_eq!(values.lines().count(), expected.lines().count());
}

#[tokio::test]
async fn variables_archetypes_crdts_and_replicated_variables_of_formats_4_to_7_open() {
    for (release, name) in LOGS {
        let directory = copy(release, name);
        for rounds in OPENINGS {
            let wal = open(&directory, "node.wal");
            // The first opening stores the schemas, so later ones need no declarations.
            if release == "b166118" && rounds == OPENINGS[0] {
                old_types::declare_0_1_1(&wal);
            }

            let last = *rounds.end();
            let mut values = network::agree(&wal, rounds.clone()).await.unwrap();
            values += &store::replicate(&wal, rounds).await.unwrap();
            values += &store::edit(&wal, last).await.unwrap();
            assert_values(&values, release, last);
            wal.close().await.unwrap();
        }
    }
}

#[tokio::test]
async fn variables_archetypes_and_crdts_of_format_2_are_migrated() {
    for name in ["log", "compacted"] {
        let directory = copy("8b4ce3d", name);
        for rounds in OPENINGS {
            let wal = open(&directory, "node.wal");
            if rounds == OPENINGS[0] {
                old_types::declare_0_1_0(&wal);
            }

            let last = *rounds.end();
            let mut values = store_0_1_0::replicate(&wal, rounds).await.unwrap();
            values += &store_0_1_0::edit(&wal, last).await.unwrap();
            assert_values(&values, "8b4ce3d", last);
            wal.close().await.unwrap();
        }
    }
}

#[tokio::test]
async fn a_recursive_value_of_format_2_gets_its_type() {
    use mpcal_runtime::generated::{self as rt, Deserialize, Serialize};
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(crate = "rt::serde")]
    struct Node {
        inner: Value,
        items: (i64, bool, Str),
    }
    rt::record!(Node { inner = "inner", items = "items" });

    let directory = copy("8b4ce3d", "log");
    let initial = Node {
        inner: Value::DEFAULT_INIT,
        items: (0, false, "".into()),
    };
    let wal = open(&directory, "node.wal");
    wal.declare_type("dynamic", Schema::Value);
    let node = Durable::new(&wal, "dynamic", initial).unwrap().load();
    let expected = fs::read_to_string(files("8b4ce3d").join("values-7.txt")).unwrap();
    assert!(
        expected.contains(&format!("dynamic = {}\n", node.to_value())),
        "{node}"
    );
    let backup = fs::read(directory.path().join("node.wal.format2")).unwrap();
    assert!(backup == fs::read(files("8b4ce3d").join("log/node.wal")).unwrap());
}

/// Opens the replicated variables of a log of 0.1.1.
async fn replicated_set(wal: &Wal) -> std::io::Result<ReplicatedSet<i64>> {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let addresses = BTreeMap::from([(0, listener.local_addr()?)]);
    let config = ReplicatedConfig::default();
    ReplicatedSet::durable(0, listener, &addresses, &config, wal, "agreed").await
}

/// Returns the variable `finished` and the replicated variable `sum` of a log of 0.1.1, which are integers.
async fn integers<T: Data>(wal: Wal, initial: T) -> [Value; 2] {
    let set = replicated_set(&wal).await.unwrap();
    let values = [
        Durable::new(&wal, "finished", initial.clone())
            .unwrap()
            .load(),
        set.variable("sum", initial).load(),
    ];
    drop(set);
    wal.close().await.unwrap();
    values.map(|value| value.to_value())
}

#[tokio::test]
async fn values_of_format_4_get_a_schema_without_being_written() {
    let directory = copy("b166118", "log");
    let expected = [Value::Int(7), Value::Int(28)];

    let wal = open(&directory, "node.wal");
    old_types::declare_0_1_1(&wal);
    assert_eq!(integers(wal, 0).await, expected);

    let wal = open(&directory, "node.wal");
    assert_eq!(integers(wal, Slot::<i64>::Uninit).await, expected);
}

#[track_caller]
fn assert_asks_for<T, E: ToString>(outcome: Result<T, E>, call: &str) {
    let error = outcome.err().expect("the value is refused").to_string();
    assert!(error.contains(call), "{error}");
}

/// The stored integer 7 is also the encoding of a variant of any large enum.
#[tokio::test]
async fn a_value_without_a_schema_is_refused_until_its_type_is_named() {
    for release in ["8b4ce3d", "b166118"] {
        let directory = copy(release, "log");
        let wal = open(&directory, "node.wal");
        let finished = || Durable::new(&wal, "finished", 0);
        assert_asks_for(finished(), r#"`wal.declare_type("finished", "#);

        wal.migrate("finished", 1, |rounds: i64| Ok(rounds))
            .unwrap();
        assert_eq!(finished().unwrap().load(), 7);
    }
}

#[tokio::test]
async fn keys_messages_and_replicated_values_without_a_schema_are_refused() {
    let directory = copy("b166118", "log");
    let (wal, peer) = (open(&directory, "node.wal"), open(&directory, "peer.wal"));
    let mailboxes = network::mailboxes(&wal, &peer).await;
    assert_asks_for(mailboxes, r#"declare_type("post", "#);

    assert_asks_for(replicated_set(&wal).await, r#"declare_key_type("agreed", "#);
    wal.declare_key_type("agreed", Schema::Int);
    let set = replicated_set(&wal).await.unwrap();
    let sum = set.variable("sum", 0).try_load();
    assert_asks_for(sum, r#"declare_type("agreed.sum", "#);
}

#[tokio::test]
async fn a_refused_log_of_format_4_is_unchanged_and_can_be_migrated() {
    let directory = copy("b166118", "log");
    let wal = open(&directory, "node.wal");
    old_types::declare_0_1_1(&wal);
    let _accepted = Durable::new(&wal, "flag", false).unwrap();
    assert!(Durable::new(&wal, "finished", Str::from("")).is_err());
    wal.close().await.unwrap();
    assert!(
        fs::read(directory.path().join("node.wal")).unwrap()
            == fs::read(files("b166118").join("log/node.wal")).unwrap()
    );
    assert!(!directory.path().join("node.wal.segment1").exists());

    let wal = open(&directory, "node.wal");
    wal.migrate("finished", 1, |rounds: i64| {
        Ok(Str::from(format!("{rounds} rounds")))
    })
    .unwrap();
    assert_eq!(
        Durable::new(&wal, "finished", Str::from(""))
            .unwrap()
            .load(),
        Str::from("7 rounds")
    );
}

#[tokio::test]
async fn generated_nodes_resume_from_their_released_logs() {
    for release in ["13e1d832", "a6a99fdd"] {
        let data = copy(release, "nodes");
        programs::finish_handover(data.path()).await.unwrap();
    }
}

#[test]
fn released_cluster_files_load() {
    programs::load_clusters(&files("13e1d832").join("clusters")).unwrap();
}

#[test]
fn models_keep_their_hashes() {
    let hashes = [
        ("locks", programs::locks::MODEL_HASH),
        ("standard_macros", programs::standard_macros::MODEL_HASH),
        ("survey", programs::survey::MODEL_HASH),
        ("depot", depot::model::MODEL_HASH),
        ("tickets", tickets::model::MODEL_HASH),
        ("parcels", parcels::model::MODEL_HASH),
    ];
    let lines = hashes.map(|(name, hash)| format!("{name} {hash:016x?}\n"));
    assert_eq!(lines.concat(), recorded("a6a99fdd", "hashes.txt"));
}

fn recorded(release: &str, name: &str) -> String {
    fs::read_to_string(files(release).join(name)).unwrap()
}

#[tokio::test]
async fn nested_collections_a_replicated_log_and_a_member_resume() {
    for release in DEPOTS {
        let expected = recorded(release, "depot/values.txt");
        for (name, compact_at) in [("depot/log", 64 << 20), ("depot/compacted", 512)] {
            let data = copy(release, name);
            let mut values = String::new();
            for rounds in [8..=8, 9..=10] {
                values += &depot::run(data.path(), rounds, compact_at).await.unwrap();
            }
            assert_eq!(
                Vec::from_iter(values.lines()),
                Vec::from_iter(expected.lines().skip(7))
            );
        }
    }
}

#[tokio::test]
async fn released_watermarks_and_disk_identities_reveal_a_loss() {
    for release in ["c482939a", "a6a99fdd"] {
        let data = copy(release, "depot/log");
        let log = data.path().join("fixed/keeper.wal");
        let bytes = fs::read(&log).unwrap();
        fs::write(&log, &bytes[..bytes.len() / 2]).unwrap();
        let error = depot::run(data.path(), 8..=8, 64 << 20).await.unwrap_err();
        assert!(error.to_string().contains("is truncated"), "{error}");

        let data = copy(release, "depot/log");
        fs::remove_dir_all(data.path().join("member")).unwrap();
        let error = depot::run(data.path(), 8..=8, 64 << 20).await.unwrap_err();
        assert!(error.to_string().contains("another log"), "{error}");
    }
}

#[tokio::test]
async fn a_cluster_backup_is_restored_with_its_replicated_log_and_member() {
    let data = tempfile::tempdir().unwrap();
    let backup = Backup::open(files("a6a99fdd").join("depot/backup"));
    let backup = backup.await.unwrap();

    let deployment = depot::model::deployment();
    for (node, directory) in [("keeper", "fixed"), ("courier-7", "member")] {
        let cluster = deployment.loopback(0).unwrap();
        let mut cluster = cluster.data(data.path().join(directory));
        cluster.nodes.truncate(1);
        deployment.restore(&backup, &cluster, [node]).await.unwrap();
    }

    let values = depot::run(data.path(), 8..=10, 64 << 20).await.unwrap();
    let expected = recorded("a6a99fdd", "depot/values.txt");
    assert_eq!(
        Vec::from_iter(values.lines()),
        Vec::from_iter(expected.lines().skip(7))
    );
}

/// The stored types include `IntOrNil`, `IntOrStr` keys, record variants, an enum of sample strings and `Value`.
#[tokio::test]
async fn variables_archetypes_and_undelivered_messages_of_edition_1_resume() {
    let data = copy("a6a99fdd", "tickets/data");
    tickets::run(data.path(), 9..=9).await.unwrap();

    let values = tickets::run(data.path(), 10..=10).await.unwrap();
    assert_eq!(values, recorded("a6a99fdd", "tickets/values.txt"));
}

#[tokio::test]
async fn a_cluster_backup_of_edition_1_is_restored() {
    let data = tempfile::tempdir().unwrap();
    let backup = Backup::open(files("a6a99fdd").join("tickets/backup"));
    let backup = backup.await.unwrap();

    let cluster = tickets::cluster(data.path()).unwrap();
    let restored = tickets::model::deployment().restore(&backup, &cluster, backup.nodes());
    restored.await.unwrap();

    let values = tickets::run(data.path(), 7..=10).await.unwrap();
    assert_eq!(values, recorded("a6a99fdd", "tickets/values.txt"));
}

#[tokio::test]
async fn a_released_list_of_peers_reveals_swapped_volumes() {
    let data = copy("a6a99fdd", "tickets/data");
    let mut cluster = tickets::cluster(data.path()).unwrap();
    for node in &mut cluster.nodes {
        node.address = free_address().into();
    }
    cluster.nodes[0].data = cluster.nodes[1].data.clone();

    let started = tickets::model::deployment().start(&cluster, "office").await;
    let error = started.err().expect("the node is refused");
    assert!(error.to_string().contains("may be swapped"), "{error}");
}

/// Each of the parcels 0 to 3 has arrived once. Parcels 2 and 3 were stored with their maps in hash order.
#[tokio::test]
async fn stored_opaque_values_equal_new_ones() {
    let data = copy("a6a99fdd", "parcels");
    let shelf = Vec::from_iter((0..4).map(parcels::parcel));
    for number in 0..4 {
        let receipt = parcels::deliver(data.path(), number).await.unwrap();
        assert_eq!(receipt, (2, shelf.clone()), "parcel {number}");
    }
}

#[tokio::test]
async fn stored_replicated_variables_resume() {
    for release in JOURNALS {
        let data = copy(release, "votes/data");
        let mut values = String::new();
        for rounds in [8..=8, 9..=10] {
            values += &votes::run(data.path(), rounds).await.unwrap();
        }

        let expected = recorded(release, "votes/values.txt");
        assert_eq!(
            Vec::from_iter(values.lines()),
            Vec::from_iter(expected.lines().skip(7))
        );
    }
}

#[test]
fn a_model_with_numbered_variants_keeps_its_hash() {
    let hash = format!("{:x?}\n", votes::model::MODEL_HASH);
    assert_eq!(hash, recorded("fe91360a", "votes/hash.txt"));
}

#[test]
fn a_cluster_file_with_members_and_a_replicated_log_loads() {
    let file = files("c482939a").join("clusters/depot.toml");
    let settings = depot::model::deployment().load(file).unwrap().settings;
    assert_eq!(settings.max_members, 9);
    assert_eq!(settings.resources["net"].max_message, Some(2_000_000));
    assert_eq!(settings.resources["log"].capacity, Some(500));
}

/// The directory holds 25 rounds. A round that is proposed again must return its stored output.
#[tokio::test]
async fn a_raft_directory_opens_with_its_snapshots_entries_and_keys() {
    for release in DEPOTS {
        let data = copy(release, "raft/data");
        for (rounds, count) in [(1..=1, 25), (25..=50, 50), (2..=2, 50)] {
            let states = inventory::run(data.path(), rounds).await.unwrap();
            assert_eq!(
                states,
                recorded(release, &format!("raft/states-{count}.txt"))
            );
        }
    }
}

/// Asserts that the journal's groups in `data` hold `count` rounds with their outputs, and accept further ones.
async fn assert_journal_resumes(data: &Path, count: u8) {
    for (rounds, count) in [(1..=1, count), (count..=12, 12), (2..=2, 12)] {
        let states = journal::run(data, rounds, None).await.unwrap();
        assert_eq!(
            states,
            recorded("fe91360a", &format!("store/states-{count}.txt"))
        );
    }
}

#[tokio::test]
async fn a_raft_directory_opens_with_its_store_snapshot_and_records() {
    for release in JOURNALS {
        assert_journal_resumes(copy(release, "store/data").path(), 8).await;
    }
}

#[tokio::test]
async fn raft_backups_are_restored_with_their_keys() {
    for release in JOURNALS {
        let data = tempfile::tempdir().unwrap();
        let backups = files(release).join("store");
        journal::restore(data.path(), &backups).await.unwrap();
        assert_journal_resumes(data.path(), 5).await;
    }
}

async fn assert_receives(post: &Post, at: i64, numbers: &[i64]) {
    for n in numbers {
        let received = tokio::time::timeout(Duration::from_secs(30), receive(post, at)).await;
        assert_eq!(received.unwrap().unwrap(), letter(*n), "mailbox {at}");
    }
}

/// The writer sent 1 to 4, 11 to 14 and 21 to 24, and received 1, 11, 12 and 21.
#[tokio::test]
async fn undelivered_messages_of_formats_4_to_7_arrive_once_and_in_order() {
    // For the mailboxes 1, 0 and 2: the message to send, then the messages to receive.
    let openings: [[(i64, &[i64]); 3]; 2] = [
        [(5, &[2, 3]), (15, &[13]), (25, &[22, 23, 24])],
        [(6, &[4, 5, 6]), (16, &[14, 15, 16]), (26, &[25, 26])],
    ];
    for (release, name) in LOGS {
        let directory = copy(release, name);
        for opening in openings {
            let node = open(&directory, "node.wal");
            let peer = open(&directory, "peer.wal");
            if release == "b166118" && opening == openings[0] {
                old_types::declare_0_1_1(&node);
                old_types::declare_0_1_1(&peer);
            }

            let [near, far] = network::mailboxes(&node, &peer).await.unwrap();
            let routes = [(&near, 1, &far), (&far, 0, &near), (&near, 2, &near)];
            for ((sender, mailbox, receiver), (sent, received)) in routes.into_iter().zip(opening) {
                send(sender, mailbox, letter(sent)).await.unwrap();
                assert_receives(receiver, mailbox, received).await;
            }
            drop((near, far));
            node.close().await.unwrap();
            peer.close().await.unwrap();
        }
    }
}
