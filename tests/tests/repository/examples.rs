//! End-to-end tests of the example programs: their output, their argument validation, and shutdown on Ctrl-C even when
//! peers have crashed.
//!
//! CI builds only a few examples as programs, and skips the cases of the others.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpListener;
use std::process::Stdio;
use std::time::Duration;

use mpcal_test_support::Cluster;
use mpcal_tests::programs::{self, base_port, command, executables, run};
use mpcal_tests::text;
use serde_json::Value;

#[test]
fn every_example_runs_end_to_end() {
    let expected = BTreeMap::from([
        ("bracha", "with the same value on every honest node"),
        ("counter", "all servers converged"),
        ("dqueue", "each item was done once"),
        ("echo", "every caller was answered"),
        ("loadbalancer", "none mixed; 0 failed"),
        ("locksvc", "the lock was taken 100 times"),
        ("modular", "nothing was lost, nothing was done twice"),
        ("nested", "nobody was counted twice"),
        ("pbkv", "each put was applied once"),
        ("proxy", "every request was answered"),
        ("raftkv", "nothing was lost, nothing was done twice"),
        ("replicatedkv", "the history is linearizable"),
        ("shcounter", "no number was handed out twice"),
        ("shopcart", "every cart is the same"),
        ("simplex", "every honest node has the same log"),
    ]);
    let examples = programs::names();
    assert!(
        examples.iter().eq(expected.keys()),
        "`expected` must have an entry for each of {examples:?}"
    );
    for example in executables().keys() {
        let message = expected[example.as_str()];
        let output = run(example, &format!("--base-port {}", base_port()));
        let text = text(&output);
        assert!(
            output.status.success() && text.contains(message) && text.contains(" a second"),
            "{example}: {text}"
        );
    }
}

/// For each example: a node of its `cluster.toml`, a line to type there, and a part of the answer. A node without an
/// answer prints nothing, and exits when its work is done.
const SESSIONS: [(&str, &str, &str, &str); 14] = [
    ("bracha", "node-1", "\"hello\"", "hello"),
    ("counter", "server-1", "vote 1", "votes |-> 1"),
    ("dqueue", "producer", "", ""),
    ("echo", "server", "", ""),
    ("loadbalancer", "client", "cluster.toml", "[constants]"),
    ("locksvc", "client-1", "", "client 1 holds the lock"),
    ("modular", "node-1", "put milk two", "two"),
    ("nested", "desk-1", "\"ada\"", "1"),
    ("pbkv", "client", "put milk two", "two"),
    ("proxy", "client", "", "\"ok\":true"),
    ("replicatedkv", "replica-1", "put milk two", "two"),
    ("shcounter", "node-1", "{\"requestId\": 7}", "\"number\":1"),
    ("shopcart", "node-1", "put milk", "cart: milk"),
    ("simplex", "node-1", "", "news"),
];

#[test]
fn every_example_runs_from_its_cluster_file() {
    const LIMIT: Duration = Duration::from_secs(120);

    for example in executables().keys().filter(|name| *name != "raftkv") {
        let session = SESSIONS.iter().find(|(name, ..)| name == example);
        let (_, node, request, answer) = session.expect("each example has a session");

        let (mut cluster, names) = start_cluster(example);
        let node = cluster.node(names.iter().position(|name| name == node).unwrap());
        if !request.is_empty() {
            node.send(request).unwrap();
        }

        if answer.is_empty() {
            let status = node.wait_within(LIMIT);
            assert!(
                status.is_some_and(|status| status.success()),
                "{example}: {status:?}"
            );
        } else {
            let mut lines = std::iter::from_fn(|| node.lines().recv_timeout(LIMIT).ok());
            assert!(
                lines.any(|line| line.contains(answer)),
                "{example} did not print {answer}"
            );
        }
    }
}

/// Starts each node of an example's `cluster.toml` on a free port. Returns the cluster and the names of its nodes.
fn start_cluster(example: &str) -> (Cluster, Vec<String>) {
    let path = mpcal_tests::example_directory(example).join("cluster.toml");
    let mut text = fs::read_to_string(path).unwrap();
    let file: toml::Table = text.parse().unwrap();
    let nodes = file["node"].as_array().unwrap();

    let mut cluster = Cluster::new(nodes.len());
    let mut names = Vec::new();
    for (node, address) in nodes.iter().zip(&cluster.addresses) {
        text = text.replace(node["address"].as_str().unwrap(), &address.to_string());
        names.push(node["name"].as_str().unwrap().to_owned());
    }
    fs::write(cluster.path("cluster.toml"), text).unwrap();

    let directory = cluster.path("");
    if matches!(example, "bracha" | "simplex") {
        let mut generate = command(example, "--generate-keys keys");
        assert!(generate.current_dir(&directory).status().unwrap().success());
    }

    for (index, name) in names.iter().enumerate() {
        let mut node = command(example, &format!("--cluster cluster.toml --node {name}"));
        node.current_dir(&directory).env("RUST_LOG", "error");
        cluster.start(index, node.stdin(Stdio::piped()).stdout(Stdio::piped()));
    }
    (cluster, names)
}

#[test]
fn quiet_lock_service_prints_only_a_summary() {
    let output = run(
        "locksvc",
        &format!("--rounds 400 --work 0 --quiet --base-port {}", base_port()),
    );
    let printed = text(&output);
    assert!(
        output.status.success() && printed.starts_with("the lock was taken 2000 times in "),
        "{printed}"
    );
    assert_eq!(printed.lines().count(), 3, "{printed}");
}

#[test]
fn lock_service_reports_json() {
    let output = run(
        "locksvc",
        &format!("--clients 3 --rounds 5 --json --base-port {}", base_port()),
    );
    let report: Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|e| panic!("{e}: {}", text(&output)));
    assert_eq!(
        (report["operations"].as_i64(), report["lost"].as_i64()),
        (Some(15), Some(0)),
        "{report}"
    );
    let seconds = report["seconds"].as_f64().unwrap();
    let rate = report["operations_per_second"].as_f64().unwrap();
    assert!((seconds * rate - 15.0).abs() < 1e-6, "{report}");
}

#[test]
fn out_of_range_arguments_report_the_valid_range() {
    for (example, arguments, message) in [
        (
            "locksvc",
            "--rounds -1",
            "invalid value '-1' for '--rounds <N>': -1 is not in 0..=1000000000",
        ),
        ("locksvc", "--clients 0", "0 is not in 1..=1000"),
        ("locksvc", "--base-port 65000", "65000 is not in 1..=64000"),
        (
            "locksvc",
            "client 99",
            "invalid value '99' for '<ID>': 99 is not in 1..=5",
        ),
        ("locksvc", "client 0 --clients 7", "0 is not in 1..=7"),
        ("locksvc", "client -1", "-1 is not in 1..=5"),
        ("dqueue", "--items -1", "-1 is not in 0..=1000000000"),
        ("dqueue", "consumer 99", "99 is not in 1..=3"),
        ("echo", "4", "4 is not in 0..=3"),
        ("bracha", "node 5", "5 is not in 1..=4"),
        ("simplex", "node 5", "5 is not in 1..=4"),
        ("modular", "node 4 --data store", "4 is not in 1..=3"),
        ("pbkv", "server 3 --data store", "3 is not in 0..=2"),
        ("proxy", "--rounds -1", "-1 is not in 0..=1000000000"),
        ("proxy", "backend 99", "99 is not in 2..=4"),
        ("proxy", "backend 1", "1 is not in 2..=4"),
        ("proxy", "client 99", "99 is not in 5..=6"),
        ("proxy", "client 5 --backends 1", "5 is not in 3..=4"),
        ("shopcart", "--nodes 1", "1 is not in 2..=9"),
        ("shopcart", "node 4 --data carts", "4 is not in 1..=3"),
    ] {
        if !executables().contains_key(example) {
            continue;
        }
        let output = run(example, arguments);
        let text = text(&output);
        assert!(
            output.status.code() == Some(2) && text.contains(message),
            "{example} {arguments}: {text}"
        );
    }
}

#[test]
fn port_in_use_is_reported() {
    let port = base_port();
    let _taken = TcpListener::bind(("127.0.0.1", port)).expect("the port is free");
    for example in executables().keys() {
        let output = run(example, &format!("--base-port {port}"));
        let text = text(&output);
        let message = format!("cannot listen on 127.0.0.1:{port}");
        assert!(
            output.status.code() == Some(1)
                && text.contains(&message)
                && text.contains("see --base-port"),
            "{text}"
        );
    }
}

/// Tests that run each role of an example in a separate process.
#[cfg(unix)]
mod roles {
    use std::io::{BufRead, BufReader};
    use std::process::{ChildStderr, ChildStdout, Stdio};
    use std::time::Duration;

    use mpcal_test_support::CommandExt;

    use super::{base_port, command, executables};

    /// The time that a process may take to exit. It is long enough for a busy machine.
    const LIMIT: Duration = Duration::from_secs(20);

    struct Process {
        child: mpcal_test_support::Process,
        output: BufReader<ChildStdout>,
        messages: BufReader<ChildStderr>,
    }

    impl Process {
        fn spawn(port: u16, example: &str, arguments: &str) -> Self {
            let mut command = command(example, &format!("{arguments} --base-port {port}"));
            let mut child = command
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .start();
            let output = BufReader::new(child.stdout.take().expect("stdout is piped"));
            let messages = BufReader::new(child.stderr.take().expect("stderr is piped"));
            Self {
                child,
                output,
                messages,
            }
        }

        /// Starts a role and waits for its ready message.
        fn start(port: u16, example: &str, arguments: &str) -> Self {
            let mut process = Self::spawn(port, example, arguments);
            let mut line = String::new();
            process
                .messages
                .read_line(&mut line)
                .expect("stderr is UTF-8");
            assert!(
                line.starts_with("process ") && line.contains(" is ready on 127.0.0.1:"),
                "{example}: {line}"
            );
            process
        }

        fn line(&mut self) -> String {
            let mut line = String::new();
            self.output.read_line(&mut line).expect("stdout is UTF-8");
            line
        }

        /// Sends `SIGINT`, as Ctrl-C does, and asserts that the process exits successfully. Returns its remaining
        /// output.
        #[track_caller]
        fn interrupt(mut self) -> String {
            self.child.signal("INT");
            self.wait()
        }

        /// Waits for the process to exit and asserts that it succeeded. Returns its remaining output.
        #[track_caller]
        fn wait(&mut self) -> String {
            let status = self
                .child
                .wait_within(LIMIT)
                .expect("the process exits in time");
            let mut rest = String::new();
            while self.output.read_line(&mut rest).expect("stdout is UTF-8") > 0 {}
            assert!(status.success(), "{status}: {rest}");
            rest
        }
    }

    #[test]
    fn clients_take_the_lock_from_a_remote_server() {
        let port = base_port();
        let server = Process::start(port, "locksvc", "server --clients 2");
        let mut clients = [1, 2].map(|id| {
            Process::start(
                port,
                "locksvc",
                &format!("client {id} --clients 2 --rounds 5 --quiet"),
            )
        });
        for client in &mut clients {
            let output = client.wait();
            assert!(
                output.starts_with("the lock was taken 5 times in "),
                "{output}"
            );
        }
        assert_eq!(server.interrupt(), "");
    }

    /// If the client were admitted, the server would fail by replying to a mailbox that is not in its address book.
    #[test]
    fn mismatched_constants_are_reported_by_client_and_server() {
        let port = base_port();
        let mut server = Process::start(port, "locksvc", "server --clients 2");
        let mut mismatched = Process::start(port, "locksvc", "client 3 --clients 3 --rounds 5");
        let mut line = String::new();
        mismatched
            .messages
            .read_line(&mut line)
            .expect("stderr is UTF-8");
        assert!(
            line.contains("the nodes have different constants: start all with the same"),
            "{line}"
        );
        line.clear();
        server
            .messages
            .read_line(&mut line)
            .expect("stderr is UTF-8");
        assert!(
            line.contains("the nodes have different constants: start all with the same"),
            "{line}"
        );
        let mut client = Process::start(port, "locksvc", "client 1 --clients 2 --rounds 5 --quiet");
        assert!(client.wait().starts_with("the lock was taken 5 times in "));
        assert_eq!(server.interrupt(), "");
    }

    #[test]
    fn consumers_drain_a_remote_queue() {
        let port = base_port();
        let mut producer = Process::start(port, "dqueue", "producer --consumers 2");
        let mut consumers = [1, 2]
            .map(|id| Process::start(port, "dqueue", &format!("consumer {id} --consumers 2")));
        for consumer in &mut consumers {
            let output = consumer.wait();
            assert!(output.contains(" a second"), "{output}");
        }
        assert_eq!(
            producer.wait(),
            "every consumer knows that there is nothing left\n"
        );
    }

    #[test]
    fn clients_are_served_while_a_back_end_is_dead() {
        let port = base_port();
        let relay = Process::start(port, "proxy", "relay --backends 2");
        let backends =
            [2, 3].map(|id| Process::start(port, "proxy", &format!("backend {id} --backends 2")));
        let [dead, alive] = backends;
        drop(dead);
        let output = Process::start(port, "proxy", "client 4 --backends 2").wait();
        assert!(output.contains("40 requests in "), "{output}");
        for process in [relay, alive] {
            assert_eq!(process.interrupt(), "");
        }
    }

    /// The process's peers never start.
    #[test]
    fn process_without_peers_can_be_interrupted() {
        for (example, role) in [
            ("echo", "0"),
            ("locksvc", "server"),
            ("locksvc", "client 1"),
            ("dqueue", "producer"),
            ("dqueue", "consumer 1"),
            ("proxy", "relay"),
            ("proxy", "backend 2"),
            ("proxy", "client 5"),
        ] {
            if executables().contains_key(example) {
                Process::start(base_port(), example, role).interrupt();
            }
        }
    }

    /// The peer is killed in the middle of a run.
    #[test]
    fn a_process_whose_peer_has_died_can_be_interrupted() {
        let port = base_port();
        let server = Process::start(port, "locksvc", "server");
        let mut client = Process::start(port, "locksvc", "client 1 --rounds 1000000");
        assert!(client.line().contains("client 1 holds the lock"));
        drop(server);
        let output = client.interrupt();
        assert!(output.contains("the lock was taken "), "{output}");

        let port = base_port();
        let server = Process::start(port, "locksvc", "server");
        let mut client = Process::start(port, "locksvc", "client 1 --rounds 1000000");
        assert!(client.line().contains("client 1 holds the lock"));
        drop(client);
        assert_eq!(server.interrupt(), "");

        let port = base_port();
        let producer = Process::start(port, "dqueue", "producer --items 1000000");
        let consumer = Process::start(port, "dqueue", "consumer 1 --items 1000000");
        drop(producer);
        let output = consumer.interrupt();
        assert!(output.contains(" a second"), "{output}");
    }

    #[test]
    fn single_process_example_can_be_interrupted() {
        let mut example = Process::spawn(base_port(), "locksvc", "--rounds 1000000");
        // Client 5 starts last.
        while !example.line().contains("client 5 holds the lock") {}
        let output = example.interrupt();
        assert!(
            output.contains("the unprotected counter lost 0 updates"),
            "{output}"
        );
    }
}
