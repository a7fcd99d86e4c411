//! Backups over a slow network, restores that fail, and the runbook's preparation of a restore.

use std::fs;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use mpcal_runtime::deploy::{Backup, Cluster};
use mpcal_runtime::resource::{Durable, Secret};
use mpcal_runtime::value::Str;
use mpcal_runtime::{MappingMacro, atomically};
use mpcal_test_support::free_ports;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::returning_volumes::{Port, deployment};

/// Returns a cluster whose nodes have the directories `0` and `1` in `root`.
fn layout(root: &Path) -> Cluster<[Port; 2]> {
    let mut cluster = deployment().loopback(free_ports(2)).unwrap();
    cluster.settings.drain = Duration::ZERO;
    cluster.settings.mailboxes.secret = Some(Secret::new("the secret of the pair"));
    for (index, node) in cluster.nodes.iter_mut().enumerate() {
        node.data = Some(root.join(index.to_string()));
    }
    cluster
}

async fn backup_in(root: &Path) -> Backup {
    let cluster = layout(&root.join("live"));
    let running = deployment().start_all(&cluster).await.unwrap();
    let backup = deployment().backup(&cluster, root.join("backup")).await;
    running.shut_down().await.unwrap();
    backup.unwrap()
}

async fn assert_second_node_refuses(cluster: &Cluster<[Port; 2]>) {
    // Without a marker, this node would start at once.
    let mut cluster = cluster.clone();
    cluster.settings.is_new = true;

    let started = deployment().start(&cluster, &cluster.nodes[1].name).await;
    let error = started.err().expect("the node refuses").to_string();
    assert!(error.contains("has not finished"), "{error}");
}

#[tokio::test]
async fn no_node_starts_empty_after_a_failed_copy() {
    let root = tempfile::tempdir().unwrap();
    let backup = backup_in(root.path()).await;
    let cluster = layout(root.path());
    let first = &cluster.nodes[0].name;
    fs::write(root.path().join(format!("backup/{first}.0")), "").unwrap();

    let restored = deployment().restore(&backup, &cluster, backup.nodes());
    let error = restored.await.unwrap_err().to_string();
    assert!(error.contains(&cluster.nodes[1].name), "{error}");
    assert_second_node_refuses(&cluster).await;
}

#[tokio::test]
async fn a_restore_into_an_unusable_directory_blocks_the_others_until_it_is_repeated() {
    let root = tempfile::tempdir().unwrap();
    let backup = backup_in(root.path()).await;
    let cluster = layout(root.path());
    let restore = || deployment().restore(&backup, &cluster, backup.nodes());

    let obstacle = root.path().join("0");
    fs::write(&obstacle, "").unwrap();
    restore().await.unwrap_err();
    assert_second_node_refuses(&cluster).await;

    fs::remove_file(obstacle).unwrap();
    restore().await.unwrap();
    let running = deployment().start_all(&layout(root.path())).await.unwrap();
    running.shut_down().await.unwrap();
}

/// Forwards each connection to `target`. Delays the caller's bytes, and counts those delays.
async fn relay(listener: TcpListener, target: &str, delay_count: &AtomicUsize) -> io::Result<()> {
    loop {
        let (mut from_caller, mut to_caller) = listener.accept().await?.0.into_split();
        let (mut from_node, mut to_node) = TcpStream::connect(target).await?.into_split();
        let requests = async {
            let mut buffer = vec![0; 1 << 16];
            while let count @ 1.. = from_caller.read(&mut buffer).await? {
                delay_count.fetch_add(1, Relaxed);
                tokio::time::sleep(Duration::from_millis(2)).await;
                to_node.write_all(&buffer[..count]).await?;
            }
            io::Result::Ok(())
        };
        tokio::select! {
            _ = requests => {}
            _ = tokio::io::copy(&mut from_node, &mut to_caller) => {}
        }
    }
}

#[tokio::test]
async fn a_backup_needs_no_round_trip_for_each_chunk() {
    const CHUNK_COUNT: usize = 64;

    let root = tempfile::tempdir().unwrap();
    let mut cluster = layout(root.path());
    cluster.settings.mailboxes.heartbeat = Duration::from_secs(10);
    let running = deployment().start_all(&cluster).await.unwrap();
    let wal = running.nodes()[0].wal().unwrap();
    let mut text = Durable::new(&wal, "text", Str::from("")).unwrap();
    let value = Str::from("x".repeat(CHUNK_COUNT << 16));
    let written = atomically(|section| text.write(section, &(), value.clone()));
    written.await.unwrap();
    wal.sync().await.unwrap();

    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let target = cluster.nodes[0].address.to_string();
    cluster.nodes[0].address = listener.local_addr().unwrap().into();
    let delay_count = AtomicUsize::new(0);
    tokio::select! {
        backup = deployment().backup(&cluster, root.path().join("backup")) => drop(backup.unwrap()),
        outcome = relay(listener, &target, &delay_count) => panic!("{outcome:?}"),
    }

    let delay_count = delay_count.into_inner();
    assert!(
        delay_count < CHUNK_COUNT * 3 / 4,
        "{delay_count} round trips"
    );
    running.shut_down().await.unwrap();
}

/// A mount point cannot be renamed, and the node's user may be unable to move its `lost+found`.
#[cfg(unix)]
#[test]
fn the_runbook_empties_a_data_directory_in_place() {
    let runbook = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/runbook.md");
    let runbook = fs::read_to_string(runbook).unwrap();
    let (_, procedure) = runbook.split_once("## Restore a backup").unwrap();
    let command = procedure.split('`').find(|part| part.contains("mv "));

    let root = tempfile::tempdir().unwrap();
    let script = format!(
        "mkdir -p data/lost+found data/a.log.d && touch data/a.wal data/a.log.d/log && {} && ls . data",
        command.unwrap()
    );
    let mut shell = std::process::Command::new("sh");
    let output = shell.args(["-c", &script]).current_dir(&root).output();
    let listing = String::from_utf8(output.unwrap().stdout).unwrap();
    assert_eq!(listing, ".:\ndata\n\ndata:\nlost+found\n");
}
