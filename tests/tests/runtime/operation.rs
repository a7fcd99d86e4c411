//! Tests of operating a node: TOML configuration, supervision, metrics, readiness notification and shutdown.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use metrics_util::debugging::{DebugValue, DebuggingRecorder};
use mpcal_runtime::host::Listener;
use mpcal_runtime::resource::{MailboxConfig, Mailboxes, Shared, output};
use mpcal_runtime::value::EvalError;
use mpcal_runtime::wal::WalConfig;
use mpcal_runtime::{Node, NodeConfig, Restarts};
use mpcal_test_support::{CommandExt, free_port};
use mpcal_tests::pair::{LIMIT, constants, model, receiver, sender};
use tokio::time::timeout;

fn parse_error(text: &str) -> String {
    NodeConfig::<i64>::parse(text, "etc/node.toml")
        .expect_err("the configuration is invalid")
        .to_string()
}

#[test]
fn configuration_errors_have_a_location() {
    let mailbox = "[[mailbox]]\nindex = 1\naddress = \"127.0.0.1:7001\"\n";
    assert_eq!(
        parse_error(&format!("local = [1, 2]\n{mailbox}")),
        "etc/node.toml:1:13: mailbox 2 has no `[[mailbox]]` entry",
    );
    assert_eq!(
        parse_error(&format!("{mailbox}{mailbox}")),
        "etc/node.toml:5:9: mailbox 1 is defined twice"
    );
    let elsewhere = "[[mailbox]]\nindex = 2\naddress = \"127.0.0.1:7002\"\n";
    assert_eq!(
        parse_error(&format!("local = [1, 2]\n{mailbox}{elsewhere}")),
        "etc/node.toml:1:13: mailbox 2 must have the same address as the other local mailboxes"
    );
    let error = parse_error("local = [1]\nlogs = \"x\"\n");
    assert!(
        error.starts_with("etc/node.toml:2:1: unknown field `logs`"),
        "{error}"
    );
    let error = parse_error("[[mailbox]]\nindex = \"one\"\naddress = \"127.0.0.1:7001\"\n");
    assert!(
        error.starts_with("etc/node.toml:2:9: invalid type"),
        "{error}"
    );
    let error = parse_error("[[mailbox]]\nindex = 1\naddress = \"localhost\"\n");
    assert!(error.starts_with("etc/node.toml:3:11: "), "{error}");
    let error = parse_error(&format!(
        "{mailbox}[mailboxes]\nheartbeat = \"5 parsecs\"\n"
    ));
    assert!(error.starts_with("etc/node.toml:5:13: "), "{error}");
    let error = parse_error(&format!(
        "{mailbox}[mailboxes]\nsecret_file = \"missing\"\n"
    ));
    assert!(
        error.starts_with("etc/node.toml:5:15: etc/missing: "),
        "{error}"
    );
    let error = parse_error(&format!("{mailbox}[mailboxes]\nsecret_epoch = 2\n"));
    assert!(
        error.starts_with("etc/node.toml:5:16: `secret_epoch` requires a secret"),
        "{error}"
    );
    let error = parse_error("local = [");
    assert!(error.starts_with("etc/node.toml:1:10: "), "{error}");
    let error = parse_error("[[mailbox]]\nindex = 1\naddress = \"node1:70000\"\n");
    assert!(
        error.starts_with("etc/node.toml:3:11: invalid address `node1:70000`"),
        "{error}"
    );
    let error = NodeConfig::<i64>::load("missing.toml")
        .expect_err("the file is missing")
        .to_string();
    assert!(error.starts_with("missing.toml: "), "{error}");
}

/// `fn main() -> Result<(), ConfigError>` prints the error with `Debug`, so that format must be human-readable.
#[test]
fn configuration_error_debug_is_human_readable() {
    let error = NodeConfig::<i64>::parse("local = [1]\nmailbox = []\n", "node.toml")
        .expect_err("the configuration is invalid");
    assert_eq!(
        format!("{error:?}"),
        "node.toml:1:10: mailbox 1 has no `[[mailbox]]` entry"
    );
}

/// A host may be a name or an IP address. A failure to bind reports the address.
#[tokio::test]
async fn host_names_resolve_and_bind_errors_name_the_address() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let parse = |host: &str| {
        let text = format!("local = [1]\n[[mailbox]]\nindex = 1\naddress = \"{host}:{port}\"\n");
        NodeConfig::<i64>::parse(&text, "node.toml").unwrap()
    };
    let named = parse("localhost").addresses[&1];
    assert!(named.ip().is_loopback() && named.port() == port, "{named}");
    let opened = parse("127.0.0.1")
        .open::<i64>(model::Constants::checked().identity())
        .await;
    let error = opened.err().expect("the address is in use").to_string();
    assert!(
        error.starts_with(&format!("cannot listen on 127.0.0.1:{port}: ")),
        "{error}"
    );
}

/// Opening a log twice reports its path and the process that holds it. A missing `log` setting reports what to add.
#[test]
fn locked_log_error_names_the_owning_process() {
    let directory = tempfile::tempdir().unwrap();
    let config =
        |text: &str| NodeConfig::<i64>::parse(text, directory.path().join("node.toml")).unwrap();
    let node = config("log = \"1.wal\"\nmailbox = []\n");
    let open = || {
        node.open_log(&WalConfig::default())
            .map(|_| ())
            .expect_err("the log is in use")
            .to_string()
    };
    let _first =
        mpcal_runtime::wal::Wal::open(directory.path().join("1.wal"), &WalConfig::default())
            .unwrap();
    let path = directory.path().join("1.wal");
    assert_eq!(
        open(),
        format!(
            "{}: it is in use by process {}",
            path.display(),
            std::process::id()
        )
    );
    let error = config("mailbox = []\n")
        .open_log(&WalConfig::default())
        .map(|_| ())
        .expect_err("no log is configured")
        .to_string();
    assert!(error.contains("add `log = "), "{error}");
}

/// Two nodes start from configuration files that set a secret and a log, and exchange messages.
#[tokio::test]
async fn nodes_start_from_files() {
    let directory = tempfile::tempdir().unwrap();
    let ports = [free_port(), free_port()];
    std::fs::write(
        directory.path().join("secret"),
        "correct horse battery staple\n",
    )
    .unwrap();
    let mut links: Vec<Mailboxes<i64, i64>> = Vec::new();
    for id in 0..2 {
        let mut text = format!("local = [{id}]\nlog = \"{id}.wal\"\n");
        for (index, port) in ports.iter().enumerate() {
            text += &format!("[[mailbox]]\nindex = {index}\naddress = \"127.0.0.1:{port}\"\n");
        }
        text += "[mailboxes]\nsecret_file = \"secret\"\nsecret_epoch = 2\nheartbeat = \"100ms\"\nreconnect_after = \"1ms\"\n";
        let file = directory.path().join(format!("{id}.toml"));
        std::fs::write(&file, text).unwrap();
        let config = NodeConfig::<i64>::load(&file).unwrap();
        assert_eq!(config.mailboxes.heartbeat, Duration::from_millis(100));
        links.push(
            config
                .open(model::Constants::checked().identity())
                .await
                .unwrap(),
        );
        let wal = config.open_log(&WalConfig::default()).unwrap();
        wal.close().await.unwrap();
        assert!(directory.path().join(format!("{id}.wal")).exists());
    }
    let (sink, received) = output(16);
    let mut node = Node::new();
    node.spawn(
        model::Sender::new(
            0,
            &constants(),
            model::SenderParameters {
                first: 1,
                last: 5,
                net: links[0].clone(),
            },
        )
        .unwrap(),
    );
    node.spawn(
        model::Receiver::new(
            1,
            &constants(),
            model::ReceiverParameters {
                net: links[1].clone(),
                told: sink,
            },
        )
        .unwrap(),
    );
    for expected in 1..=5 {
        assert_eq!(
            timeout(LIMIT, received.receive())
                .await
                .expect("a message arrives"),
            expected
        );
    }
}

/// A supervised archetype restarts after a failure, up to a limit. Its resources keep their state.
#[tokio::test]
async fn supervisor_restarts_an_archetype_up_to_a_limit() {
    let counter = Shared::new(20);
    let starts = Arc::new(AtomicI64::new(0));
    let restarts = Restarts {
        most: 3,
        pause: Duration::from_millis(1),
        ..Restarts::default()
    };
    let shared = counter.clone();
    let count = starts.clone();
    let mut node = Node::new();
    node.supervise(restarts, move || {
        count.fetch_add(1, Ordering::Relaxed);
        model::Failing::new(
            4,
            &constants(),
            model::FailingParameters {
                counter: shared.clone(),
            },
        )
    })
    .unwrap();
    let error = timeout(LIMIT, node.join())
        .await
        .unwrap()
        .expect_err("the restart limit is exceeded");
    assert!(
        error
            .to_string()
            .contains("Failing(4) at fail: assertion failed"),
        "{error}"
    );
    assert_eq!(
        starts.load(Ordering::Relaxed),
        4,
        "expected one start and three restarts"
    );
    // This archetype recovers: from the third start on, the counter has a value that does not fail the assertion.
    let shared = counter.clone();
    let mut left = 2;
    let mut node = Node::new();
    node.supervise(restarts, move || {
        left -= 1;
        if left < 0 {
            shared.store(0);
        }
        model::Failing::new(
            4,
            &constants(),
            model::FailingParameters {
                counter: shared.clone(),
            },
        )
    })
    .unwrap();
    let mut joined = std::pin::pin!(node.join());
    assert!(
        timeout(Duration::from_millis(100), &mut joined)
            .await
            .is_err(),
        "the archetype must block on the counter"
    );
    // If the archetype cannot be constructed, `supervise` fails immediately.
    let refuses = || {
        model::Failing::new(
            4,
            &constants(),
            model::FailingParameters {
                counter: Shared::new(0),
            },
        )
        .and(Err(EvalError("no".to_owned())))
    };
    let made = Node::new().supervise::<model::Failing>(restarts, refuses);
    assert_eq!(made, Err(EvalError("no".to_owned())));
}

/// A stopping node waits, up to a timeout, until its sent messages have been consumed.
#[tokio::test]
async fn a_node_drains_its_mailboxes() {
    let receiver = receiver(&MailboxConfig::default()).await;
    let (links, sending) = sender(receiver.address, 1, 10, &MailboxConfig::default());
    drop(sending);
    let mut node = Node::new();
    node.spawn(
        model::Sender::new(
            0,
            &constants(),
            model::SenderParameters {
                first: 11,
                last: 500,
                net: links.clone(),
            },
        )
        .unwrap(),
    );
    node.drain(&links, LIMIT);
    let mut received = Vec::new();
    let run = async {
        // The sender terminates before the receiver consumes anything.
        timeout(LIMIT, node.run_until(std::future::pending()))
            .await
            .expect("the mailboxes drain")
            .unwrap();
    };
    let take = async {
        while received.last() != Some(&500) {
            received.push(
                timeout(LIMIT, receiver.received.receive())
                    .await
                    .expect("a message arrives"),
            );
        }
    };
    tokio::join!(run, take);
    timeout(Duration::from_millis(1), links.flushed())
        .await
        .expect("the outbox is empty");
    // With no receiver, draining ends at its timeout.
    let links: Mailboxes<i64, i64> = Mailboxes::open(
        None::<Listener>,
        [0],
        &BTreeMap::from([(1, "127.0.0.1:1".parse().unwrap())]),
        &MailboxConfig::default(),
    )
    .unwrap();
    let mut node = Node::new();
    node.spawn(
        model::Sender::new(
            0,
            &constants(),
            model::SenderParameters {
                first: 1,
                last: 3,
                net: links.clone(),
            },
        )
        .unwrap(),
    );
    node.drain(&links, Duration::from_millis(50));
    timeout(LIMIT, node.run_until(std::future::pending()))
        .await
        .expect("draining times out")
        .unwrap();
}

/// Commits and retries are counted per archetype and label.
#[test]
fn steps_are_measured() {
    let recorder = DebuggingRecorder::new();
    let snapshotter = recorder.snapshotter();

    // With a paused clock, the steps run on the thread that has the recorder.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build()
        .unwrap();
    metrics::with_local_recorder(&recorder, || {
        runtime.block_on(async {
            let links: Mailboxes<i64, i64> = Mailboxes::local([0, 1], &MailboxConfig::default());
            let mut node = Node::new();
            node.spawn(
                model::Echo::new(
                    1,
                    &constants(),
                    model::EchoParameters {
                        count: 3,
                        net: links.clone(),
                    },
                )
                .unwrap(),
            );
            node.spawn(
                model::Sender::new(
                    0,
                    &constants(),
                    model::SenderParameters {
                        first: 1,
                        last: 3,
                        net: links,
                    },
                )
                .unwrap(),
            );
            timeout(LIMIT, node.join()).await.unwrap().unwrap();
        });
    });
    let mut counts = BTreeMap::new();
    for (key, _, _, value) in snapshotter.snapshot().into_vec() {
        let labels: Vec<&str> = key.key().labels().map(|l| l.value()).collect();
        if let DebugValue::Counter(count) = value {
            counts.insert(format!("{} {}", key.key().name(), labels.join(".")), count);
        }
    }
    assert_eq!(
        counts.get("mpcal_commits_total Echo.echo"),
        Some(&4),
        "{counts:?}"
    );
    assert_eq!(
        counts.get("mpcal_commits_total Echo.reply"),
        Some(&3),
        "{counts:?}"
    );
    assert_eq!(
        counts.get("mpcal_commits_total Sender.send"),
        Some(&4),
        "{counts:?}"
    );
    assert!(
        counts.contains_key("mpcal_retries_total Echo.echo"),
        "{counts:?}"
    );
}

/// A process reports readiness on `NOTIFY_SOCKET`, and exits cleanly on `SIGTERM` and `SIGINT`.
#[cfg(unix)]
#[test]
fn process_reports_readiness_and_stops_on_a_signal() {
    let directory = tempfile::tempdir().unwrap();
    let socket = std::os::unix::net::UnixDatagram::bind(directory.path().join("notify")).unwrap();
    socket.set_read_timeout(Some(LIMIT)).unwrap();
    for signal in ["TERM", "INT"] {
        let file: &Path = &directory.path().join(format!("{signal}.wal"));
        let mut process = Command::new(env!("CARGO_BIN_EXE_replica"))
            .args([
                "1",
                &file.display().to_string(),
                "127.0.0.1:0",
                "127.0.0.1:1",
                "127.0.0.1:1",
            ])
            .env("NOTIFY_SOCKET", directory.path().join("notify"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .start();
        let first = process.lines().recv().unwrap();
        assert_eq!(first.trim(), "found");
        let mut notification = [0; 64];
        let length = socket
            .recv(&mut notification)
            .expect("the process reports readiness");
        assert_eq!(&notification[..length], b"READY=1");
        process.signal(signal);
        let status = process.wait().unwrap();
        assert!(status.success(), "after {signal}: {status}");
    }
}
