//! The SQLite example in three processes that are killed at random. `MPCAL_KILLS` sets the number of kills.

#[path = "../../examples/sqlite/notes.rs"]
mod notes;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::process::{self, Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, thread};

use mpcal_raft::{Config, DiskStateMachine, OnDisk, Replica};
use mpcal_test_support::free_address;

use self::notes::Notes;
use crate::cluster::LIMIT;

async fn start(id: u64, data: &Path, addresses: &str) -> Replica<OnDisk<Notes>> {
    let directory = data.join(id.to_string());
    let config = Config::member(id, &directory, (1..).zip(addresses.split(',')))
        .election_timeout(Duration::from_millis(300))
        .request_timeout(LIMIT)
        .snapshot_after(4096);
    Replica::start_on_disk(config, directory).await.unwrap()
}

/// Returns the body and the row id of each note that the node `id` has acknowledged.
fn acknowledged(data: &Path, id: u64) -> Vec<(u64, i64)> {
    let bytes = fs::read(data.join(format!("{id}.acks"))).unwrap_or_default();
    let records = bytes
        .as_chunks()
        .0
        .iter()
        .map(|record| u128::from_le_bytes(*record));
    records
        .map(|record| ((record >> 64) as u64, record as i64))
        .collect()
}

/// Writes notes with and without keys. It first repeats the last keys of its previous run.
async fn write_until_killed(id: u64, addresses: &str) {
    let data = Path::new(".");
    let replica = start(id, data, addresses).await;

    // Records of 16 bytes never span pages, so a kill cannot tear one.
    let mut acks = File::options()
        .create(true)
        .append(true)
        .open(format!("{id}.acks"))
        .unwrap();
    let mut acknowledge = |body: u64, row: i64| {
        let record = u128::from(body) << 64 | row as u128;
        acks.write_all(&record.to_le_bytes()).unwrap();
    };

    let bodies = acknowledged(data, id).into_iter().map(|(body, _)| body);
    let last_key = bodies.filter(|body| body >> 32 == id).max();
    for key in last_key.unwrap_or(id << 32)..=u64::MAX {
        acknowledge(
            key,
            replica
                .propose_once(key.into(), key.to_string())
                .await
                .unwrap(),
        );

        let body = fastrand::u64(1 << 40..);
        acknowledge(body, replica.propose(body.to_string()).await.unwrap());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

fn kill(node: &mut Child) {
    assert_eq!(node.try_wait().unwrap(), None, "a node has stopped");
    node.kill().unwrap();
    node.wait().unwrap();
}

fn wait_for_writes(data: &Path, nodes: &mut [Child]) {
    let deadline = Instant::now() + LIMIT;
    for (id, node) in (1..).zip(nodes) {
        let count = acknowledged(data, id).len();
        while acknowledged(data, id).len() == count {
            assert_eq!(node.try_wait().unwrap(), None, "node {id} has stopped");
            assert!(Instant::now() < deadline, "node {id} makes no progress");
            thread::sleep(Duration::from_millis(20));
        }
    }
}

fn rows(notes: &OnDisk<Notes>) -> BTreeMap<i64, String> {
    let db = notes.db.lock();
    let verdict = db.query_row("PRAGMA integrity_check", (), |row| row.get(0));
    assert_eq!(verdict, Ok("ok".to_owned()));

    let mut query = db.prepare("SELECT id, body FROM notes").unwrap();
    let rows = query.query_map((), |row| Ok((row.get(0)?, row.get(1)?)));
    rows.unwrap().map(Result::unwrap).collect()
}

#[tokio::test]
async fn no_acknowledged_note_is_lost_or_doubled() {
    if let Ok(id) = env::var("RAFT_TEST_ID") {
        // The pipe closes if the test fails.
        thread::spawn(|| {
            let _ = io::copy(&mut io::stdin(), &mut io::sink());
            process::exit(1)
        });
        let addresses = env::var("RAFT_TEST_ADDRESSES").unwrap();
        return write_until_killed(id.parse().unwrap(), &addresses).await;
    }

    let addresses = [(); 3].map(|()| free_address().to_string()).join(",");
    let data = tempfile::tempdir().unwrap();
    let data = data.path();
    let spawn = |position: usize| {
        Command::new(env::current_exe().unwrap())
            .args(["no_acknowledged_note_is_lost_or_doubled", "--nocapture"])
            .env("RAFT_TEST_ID", (position + 1).to_string())
            .env("RAFT_TEST_ADDRESSES", &addresses)
            .current_dir(data)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .unwrap()
    };

    // Two kills in three hit a group that is still recovering, and a long pause makes the victim need a checkpoint.
    let kill_count = crate::size("MPCAL_KILLS", 6, 1000);
    let mut nodes = [0, 1, 2].map(spawn);
    for round in 0..kill_count {
        if round % 3 == 0 {
            wait_for_writes(data, &mut nodes);
        }
        thread::sleep(Duration::from_millis(fastrand::u64(..200)));

        let victim = fastrand::usize(..3);
        kill(&mut nodes[victim]);
        if round % 6 == 0 {
            thread::sleep(Duration::from_secs(1));
        }
        nodes[victim] = spawn(victim);
    }
    wait_for_writes(data, &mut nodes);
    nodes.iter_mut().for_each(kill);

    let mut replicas = Vec::new();
    for id in 1..=3 {
        replicas.push(start(id, data, &addresses).await);
    }
    let acks: Vec<_> = (1..=3).flat_map(|id| acknowledged(data, id)).collect();
    for replica in &replicas {
        let rows = replica.read(rows).await.unwrap();
        assert_eq!(rows.values().collect::<BTreeSet<_>>().len(), rows.len());
        for (body, row) in &acks {
            assert_eq!(rows.get(row), Some(&body.to_string()));
        }
    }
    println!(
        "{} acknowledgements survived {kill_count} kills",
        acks.len()
    );
}

#[test]
fn a_reader_stalls_neither_a_sync_nor_a_checkpoint() {
    let directory = tempfile::tempdir().unwrap();
    let notes = Notes::open(&directory.path().to_owned()).unwrap();
    let reader = rusqlite::Connection::open(directory.path().join("db")).unwrap();
    reader
        .execute_batch("BEGIN; SELECT count(*) FROM notes")
        .unwrap();

    let insert = "INSERT INTO notes (body) VALUES ('unseen')";
    notes.db.lock().execute_batch(insert).unwrap();
    let start = Instant::now();

    // Only a commit that writes to the log syncs it.
    let log_size = || fs::metadata(directory.path().join("db-wal")).unwrap().len();
    let before = log_size();
    notes.sync().unwrap();
    assert!(log_size() > before);

    // The main file still lacks the new note.
    assert!(notes.checkpoint().is_err());
    assert!(
        start.elapsed() < Duration::from_secs(5),
        "SQLite has waited for its busy timeout"
    );

    drop(reader);
    notes.checkpoint().unwrap();
}
