//! Nodes in separate processes, each configured with only an id, a directory and the addresses.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::{env, fs};

use mpcal_raft::{Config, Node, Replica};
use mpcal_test_support::free_address;

use crate::cluster::{Journal, LIMIT, append, length};

/// A node's process, which is killed when this value is dropped.
struct Process(Child);

impl Process {
    fn spawn(id: u64, data: &Path, addresses: &str) -> Self {
        let child = Command::new(env::current_exe().unwrap())
            .arg("nodes_in_separate_processes_survive_kills")
            .env("RAFT_TEST_ID", id.to_string())
            .env("RAFT_TEST_ADDRESSES", addresses)
            .current_dir(data)
            .stdout(Stdio::null())
            .spawn();
        Self(child.unwrap())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

async fn start(id: u64, data: &Path, addresses: &str) -> Replica<Journal> {
    let founders = (1..).zip(addresses.split(','));
    let config = Config::member(id, data.join(id.to_string()), founders);
    Replica::start(config.request_timeout(LIMIT)).await.unwrap()
}

/// The situation of <https://github.com/tikv/raft-rs/issues/559>.
#[tokio::test]
async fn nodes_in_separate_processes_survive_kills() {
    if let Ok(id) = env::var("RAFT_TEST_ID") {
        let addresses = env::var("RAFT_TEST_ADDRESSES").unwrap();
        let _replica = start(id.parse().unwrap(), Path::new("."), &addresses).await;
        return tokio::time::sleep(LIMIT).await;
    }

    let addresses = [(); 3].map(|()| free_address().to_string()).join(",");
    let data = tempfile::tempdir().unwrap();
    let spawn = |id| Process::spawn(id, data.path(), &addresses);

    let two = spawn(2);
    let three = spawn(3);
    let one = start(1, data.path(), &addresses).await;
    for id in 1..=3 {
        one.transfer_leadership(id).await.unwrap();
    }
    append(&one, 3).await;

    drop(three);
    append(&one, 3).await;

    drop(two);
    let _three = spawn(3);
    append(&one, 3).await;
    assert_eq!(length(&one).await, 9);
}

#[tokio::test]
async fn a_node_raises_its_limit_on_open_files() {
    if env::var_os("RAFT_TEST_LIMITED").is_some() {
        let data = tempfile::tempdir().unwrap();
        let _node = Node::start(Config::single(data.path())).await.unwrap();
        return print!("{}", fs::read_to_string("/proc/self/limits").unwrap());
    }

    let output = Command::new("sh")
        .args([
            "-c",
            r#"ulimit -Sn 100 && ulimit -Hn 321 && exec "$0" "$@""#,
        ])
        .arg(env::current_exe().unwrap())
        .args(["a_node_raises_its_limit_on_open_files", "--nocapture"])
        .env("RAFT_TEST_LIMITED", "1")
        .output()
        .unwrap();

    let limits = String::from_utf8(output.stdout).unwrap();
    let words: Vec<_> = limits.split_whitespace().collect();
    assert!(words.join(" ").contains("open files 321 321"), "{limits}");
}
