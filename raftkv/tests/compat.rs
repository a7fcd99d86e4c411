//! Compatibility with commit b166118: a data directory that it wrote, its flags and its JSON fields.

mod cluster;
#[path = "../../tests/compat/frozen.rs"]
mod frozen;

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::json;

use crate::cluster::{raftkv, Cluster};

fn release(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/compat/b166118").join(path)
}

/// Returns a stopped cluster with the recorded data and configuration, on free ports.
fn recorded_cluster() -> Cluster {
    let cluster = Cluster::stopped();
    frozen::copy_directory(&release("files/raftkv/data"), &cluster.path("data"));
    fs::copy(release("raftkv/secret"), cluster.path("secret")).unwrap();
    let config = fs::read_to_string(release("raftkv/cluster.toml")).unwrap();
    let mut parts = config.split("127.0.0.1:");
    let head = parts.next().unwrap().to_owned();
    let config =
        parts.zip(&cluster.ports).fold(head, |done, (part, port)| format!("{done}127.0.0.1:{port}{}", &part[5..]));
    fs::write(cluster.path("cluster.toml"), config).unwrap();
    cluster
}

/// Returns the first `count` changes of all keys as lines of JSON.
fn history(cluster: &Cluster, count: usize) -> String {
    let mut command = Command::new(raftkv());
    command.args(["watch", "--prefix", "", "--since", "1", "--json", "--timeout", "30", "--endpoints"]);
    command.arg(format!("127.0.0.1:{}", cluster.ports[1])).arg("--secret-file").arg(cluster.path("secret"));
    let mut watcher = command.stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(watcher.stdout.take().unwrap()).lines().take(count);
    let history = lines.map(|line| line.unwrap() + "\n").collect();
    watcher.kill().unwrap();
    watcher.wait().unwrap();
    history
}

fn assert_recorded_keys(cluster: &Cluster) {
    for n in 1..8 {
        let key = format!("key{n}");
        assert_eq!(
            cluster.json(&["get", &key]),
            json!({ "key": key, "value": format!("value {}", 32 + n), "version": 5 })
        );
    }
    assert_eq!(cluster.client(&["get", "key0"]).status.code(), Some(3), "key0 was deleted");
    assert_eq!(cluster.json(&["get", "lock"])["value"], "taken");
    assert_eq!(cluster.json(&["get", "last"])["value"], "without server 3");
    assert_eq!(cluster.json(&["members"])["members"], json!([1, 2, 3]));
}

#[test]
fn a_released_data_directory_opens_without_loss() {
    let mut cluster = recorded_cluster();
    cluster.run_all();
    assert_recorded_keys(&cluster);
    let recorded = fs::read_to_string(release("files/raftkv/watch.json")).unwrap();
    let events = frozen::documents(&history(&cluster, recorded.lines().count()));
    assert_eq!(events.len(), 42);
    for (event, expected) in events.iter().zip(frozen::documents(&recorded)) {
        expected.as_object().unwrap().iter().for_each(|(field, value)| assert_eq!(&event[field], value, "{field}"));
    }

    assert_eq!(cluster.json(&["put", "new", "written today"])["version"], 1);
    (0..3).for_each(|server| cluster.kill(server));
    // Server 3 had crashed before the last recorded write. Every majority includes it here.
    (1..3).for_each(|server| cluster.run(server));
    assert_recorded_keys(&cluster);
    assert_eq!(cluster.json(&["get", "new"])["value"], "written today");
}

#[test]
fn every_command_and_flag_is_accepted() {
    frozen::assert_accepts_flags(env!("CARGO_BIN_EXE_raftkv"), &release("raftkv/flags.txt"));
}

#[test]
fn every_json_field_is_written() {
    let mut cluster = recorded_cluster();
    cluster.run_all();
    let check = |cluster: &Cluster, arguments: &[&str]| {
        let recorded = release(&format!("files/raftkv/{}.json", arguments[0]));
        frozen::assert_has_fields(&cluster.json(arguments).to_string(), &recorded);
    };
    check(&cluster, &["put", "key0", "again"]);
    check(&cluster, &["get", "key0"]);
    check(&cluster, &["delete", "key0"]);
    check(&cluster, &["txn", "--then", "put other taken", "--then", "get key1"]);
    check(&cluster, &["members"]);
    check(&cluster, &["transfer"]);
    check(&cluster, &["bench", "--commands", "10", "--keys", "2", "--clients", "1"]);
    // The status of an unreachable server has different fields.
    let follower = (cluster.leader() + 1) % 3;
    cluster.kill(follower);
    check(&cluster, &["status"]);
}
