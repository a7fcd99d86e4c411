//! Tests with third-party clients: the documented `etcdctl` session, and the `etcd-client` crate.

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use crate::cluster::Cluster;
use crate::require;

/// The timeout for each line of output, generous enough for a loaded machine.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(60);

#[test]
#[ignore = "needs etcdctl: cargo xtask corpus"]
fn etcdctl_session_matches_the_documentation() {
    require("etcdctl");
    let page = include_str!("../../../docs/raftkv-api.md");
    let session = page
        .split("```console\n")
        .find(|block| block.starts_with("$ export ETCDCTL"))
        .expect("the page has an etcdctl session");
    let session = session.split("```").next().unwrap_or_default();
    let cluster = Cluster::start();
    let mut shell = Command::new("sh")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("`sh` starts");
    let mut commands = shell.stdin.take().expect("the stream is piped");
    let printed = shell.stdout.take().expect("the stream is piped");
    let (line, lines) = mpsc::channel();
    thread::spawn(move || {
        BufReader::new(printed)
            .lines()
            .map_while(Result::ok)
            .try_for_each(|l| line.send(l))
    });
    for text in session.lines() {
        if let Some(command) = text.strip_prefix("$ ") {
            let command =
                command.replace("127.0.0.1:2379", &format!("127.0.0.1:{}", cluster.etcd[0]));
            writeln!(commands, "{command}").expect("the shell accepts input");
        } else {
            let actual = lines
                .recv_timeout(OUTPUT_TIMEOUT)
                .unwrap_or_else(|e| panic!("{e} instead of {text:?}"));
            assert_eq!(actual, text);
        }
    }
    drop(commands);
    assert_eq!(
        lines.recv_timeout(OUTPUT_TIMEOUT),
        Err(mpsc::RecvTimeoutError::Disconnected),
        "unexpected extra output"
    );
    assert!(
        shell
            .wait()
            .expect("the process can be waited for")
            .success()
    );
}

#[test]
#[ignore = "builds the crate etcd-client, which needs `protoc`"]
fn the_crate_etcd_client_works_unchanged() {
    let cluster = Cluster::start();
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["run", "--manifest-path", "tests/etcd/foreign/Cargo.toml"]);
    cargo.args([
        "--target-dir",
        concat!(env!("CARGO_TARGET_TMPDIR"), "/foreign"),
        "--",
    ]);
    cargo.args(cluster.etcd.iter().map(|port| format!("127.0.0.1:{port}")));
    assert!(cargo.status().expect("cargo starts").success());
}
