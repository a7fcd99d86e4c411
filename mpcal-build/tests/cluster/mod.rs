//! Tests of `mpcal-build run`, with shell scripts in place of the node program and of cargo.

use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Stdio;
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use mpcal_test_support::{CommandExt, Process, forward_lines, mpcal_build, wait_until};

const NODE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cluster/node.sh");
const MODEL: &str = include_str!("../../src/cli/init/counter.tla");
const TIME_LIMIT: Duration = Duration::from_secs(30);

/// A running `mpcal-build run`, with its two output streams merged.
struct Session {
    child: Process,
    lines: Receiver<String>,
    seen: String,
}

impl Session {
    /// Starts the command in `directory`. `NODE` in `arguments` stands for the stand-in program.
    fn start(directory: &Path, arguments: &str) -> Self {
        let (reader, writer) = io::pipe().unwrap();
        let child = mpcal_build("run")
            .args(arguments.split(' ').map(|word| word.replace("NODE", NODE)))
            .current_dir(directory)
            .env("TMPDIR", directory)
            .env("CARGO", directory.join("cargo"))
            .env("CARGO_TARGET_DIR", directory)
            .stdin(Stdio::piped())
            .stdout(writer.try_clone().unwrap())
            .stderr(writer)
            .start();
        let (sender, lines) = mpsc::channel();
        forward_lines(reader, sender);
        Self {
            child,
            lines,
            seen: String::new(),
        }
    }

    fn input(&mut self, lines: &str) -> &mut Self {
        self.child.send(lines).unwrap();
        self
    }

    /// Waits for the next line that contains `part`, and returns the rest of that line.
    #[track_caller]
    fn expect(&mut self, part: &str) -> String {
        while let Ok(line) = self.lines.recv_timeout(TIME_LIMIT) {
            self.seen += &format!("{line}\n");
            if let Some((_, rest)) = line.split_once(part) {
                return rest.to_owned();
            }
        }
        panic!("expected {part:?} after:\n{}", self.seen);
    }

    /// Waits for the command to end by itself with `code`, and returns all its output.
    #[track_caller]
    fn ends_with(&mut self, code: i32) -> String {
        while let Ok(line) = self.lines.recv_timeout(TIME_LIMIT) {
            self.seen += &format!("{line}\n");
        }
        let status = self.child.wait_within(TIME_LIMIT).expect(&self.seen);
        assert_eq!(status.code(), Some(code), "{}", self.seen);
        self.seen.clone()
    }
}

fn directory(files: &[(&str, &str)]) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    directory
}

#[test]
fn a_node_keeps_its_data_across_kill_and_restart() {
    let directory = directory(&[]);
    let mut run = Session::start(directory.path(), "--program NODE");
    let data = run.expect("run | data directory: ");
    run.input("kill a\nstatus\nsend a 1\nstart a\nstart a\nrestart a\nstop b\nrestart b\nsend b {\"k\": 1}");
    for line in [
        "run | a was killed",
        "run | a  killed    127.0.0.1:",
        "run | b  running   127.0.0.1:",
        "error: a is not running",
        "a   | start 2",
    ] {
        run.expect(line);
    }
    run.expect("b   | got {\"k\": 1}");
    let output = run.input("quit").ends_with(0);
    assert!(
        output.contains("a is already running") && output.contains("a   | start 3"),
        "{output}"
    );
    assert_eq!(output.matches("| draining").count(), 4, "{output}");
    assert_eq!(
        fs::read_to_string(Path::new(&data).join("b/starts")).unwrap(),
        "\n\n"
    );
}

#[test]
fn init_and_run_generate_private_secrets() {
    let directory = directory(&[]);
    let read = |name: &str| fs::read_to_string(directory.path().join(name)).unwrap();
    let run = || {
        let mut session = Session::start(directory.path(), "--program NODE --data state");
        session.input("quit").ends_with(0);
        read("state/secret")
    };
    assert_eq!(run(), run());
    let file: toml::Table = read("state/mpcal-run.toml").parse().unwrap();
    assert_eq!(
        read(file["mailboxes"]["secret_file"].as_str().unwrap()),
        read("state/secret")
    );

    mpcal_build("init").arg("new").run_in(directory.path());
    assert!(read("new/.gitignore").contains("\n/secret\n"));
    assert_ne!(read("new/secret"), read("state/secret"));
    for name in ["new/secret", "state/secret"] {
        let metadata = directory.path().join(name).metadata().unwrap();
        assert_eq!(
            (metadata.len(), metadata.permissions().mode() & 0o777),
            (65, 0o600)
        );
    }
}

#[test]
fn the_run_ends_with_its_last_node_and_reports_a_failure() {
    for (request, code, report) in [
        ("finish", 0, "all nodes have finished"),
        ("fail", 1, "a has failed: exit status: 3"),
    ] {
        let directory = directory(&[]);
        let mut run = Session::start(directory.path(), "--program NODE");
        run.input(&format!("send a \"{request}\""))
            .expect("run | a has ");
        let output = run.input("send b \"finish\"").ends_with(code);
        assert!(
            output.contains(report) && output.contains("b   | last words\nrun | b has finished"),
            "{output}"
        );
    }
}

#[test]
fn the_cluster_outlives_its_input_and_drains_on_a_signal() {
    for signal in ["INT", "TERM"] {
        let directory = directory(&[]);
        let mut run = Session::start(directory.path(), "--program NODE");
        drop(run.input("send a 1").child.stdin.take());
        run.expect("got 1");
        run.child.signal(signal);
        assert_eq!(run.ends_with(0).matches("| draining").count(), 2);
    }
}

#[cfg(target_os = "linux")]
#[test]
fn no_process_survives_the_supervisor() {
    for (grace, signals) in [
        ("100ms", &["TERM"][..]),
        ("1h", &["INT", "INT"]),
        ("1h", &["KILL"]),
    ] {
        let directory = directory(&[]);
        let mut run = Session::start(directory.path(), &format!("--program NODE --grace {grace}"));
        let ids = run.input("send a \"hang\"").expect("hanging ");
        run.child.signal(signals[0]);
        if let Some(second) = signals.get(1) {
            run.expect("stopping all nodes");
            run.child.signal(second);
        }
        if signals != ["KILL"] {
            assert!(run.ends_with(0).contains("a was killed"));
        }
        // In a container, no process may reap a zombie.
        let has_ended = |id| {
            fs::read_to_string(format!("/proc/{id}/stat"))
                .map_or(true, |stat| stat.contains(") Z "))
        };
        wait_until(TIME_LIMIT, || ids.split(' ').all(has_ended));
    }
}

#[test]
fn a_failed_start_stops_the_cluster() {
    let directory = directory(&[("c.toml", "[[node]]\nname = 'a'\n[[node]]\nname = 'broken'")]);
    let output = Session::start(directory.path(), "--program NODE --cluster c.toml").ends_with(1);
    assert!(
        output.contains("broken | address already in use") && !output.contains("is up"),
        "{output}"
    );
    let output =
        Session::start(directory.path(), "--program ./missing --cluster c.toml").ends_with(1);
    assert!(
        output.contains("a has failed: cannot start ./missing"),
        "{output}"
    );
}

#[test]
fn the_flag_overrides_the_data_directory_of_the_cluster_file() {
    let directory = directory(&[(
        "c.toml",
        "[[node]]\nname = 'a'\ndata = 'own-a'\n[[node]]\nname = '../b'",
    )]);
    Session::start(directory.path(), "--program NODE --cluster c.toml --data d")
        .input("quit")
        .ends_with(0);
    let exists = |path| directory.path().join(path).exists();
    assert!(exists("d/a/starts") && exists("d/%2E%2E%2Fb/starts") && !exists("own-a"));
    Session::start(directory.path(), "--program NODE --cluster c.toml")
        .input("quit")
        .ends_with(0);
    assert!(exists("own-a/starts"));
}

const REPLICATED: &str = "election_timeout = '200ms'
[[node]]
name = 'a'
replicas = ['127.0.0.1:1', '127.0.0.1:2', { address = '127.0.0.1:3', data = 'own-a.3' }]
[[node]]
name = 'b'
address = '127.0.0.1:4'";

#[test]
fn replicas_have_a_process_each_and_share_a_directory() {
    let directory = directory(&[("c.toml", REPLICATED)]);
    let mut run = Session::start(directory.path(), "--program NODE --cluster c.toml");
    let data = run.expect("data directory: ");

    run.input("kill a\nkill a.2\nstatus\nstart a.2\nsend a.3 1");
    for line in [
        "the nodes are a.1, a.2, a.3, b",
        "a.2  killed    127.0.0.1:2",
        "a.3  running   127.0.0.1:3",
        "a.3 | got 1",
    ] {
        run.expect(line);
    }
    run.input("quit").ends_with(0);

    let start_count = |path: &Path| fs::read_to_string(path.join("starts")).unwrap().len();
    assert_eq!(start_count(&Path::new(&data).join("a")), 3);
    assert_eq!(start_count(&directory.path().join("own-a.3")), 1);
}

#[test]
fn a_generated_program_has_raft_only_for_replicas() {
    let cargo = format!(
        "#!/bin/sh\necho \"building $*\" >&2\necho '{}'\n",
        serde_json::json!({ "executable": NODE })
    );
    for (file, has_raft) in [(REPLICATED, true), ("[[node]]\nname = 'a'", false)] {
        let directory = directory(&[("cargo", &cargo), ("c.toml", file), ("m.tla", MODEL)]);
        let executable = fs::Permissions::from_mode(0o755);
        fs::set_permissions(directory.path().join("cargo"), executable).unwrap();

        let mut run = Session::start(directory.path(), "m.tla --cluster c.toml");
        let arguments = run.expect("--manifest-path ");
        run.input("quit").ends_with(0);

        let (root, _) = arguments.split_once("Cargo.toml").unwrap();
        let read = |name| fs::read_to_string(Path::new(root).join(name)).unwrap();
        let manifest: toml::Table = read("Cargo.toml").parse().unwrap();
        assert_eq!(
            manifest["dependencies"].get("mpcal-raft").is_some(),
            has_raft
        );
        assert_eq!(
            read("src/main.rs").contains("mpcal_raft::replication()"),
            has_raft
        );
    }
}

#[test]
fn mistakes_are_reported_before_any_node_starts() {
    let twice = "[[node]]\nname = 'a'\n[[node]]\nname = 'a'";
    let directory = directory(&[
        ("twice.toml", twice),
        ("empty.toml", ""),
        ("none.toml", "[[node]]\nname = 'a'\nreplicas = []"),
        ("bad.toml", "[[node]\n"),
        ("m.tla", MODEL),
    ]);
    let mut first = Session::start(directory.path(), "--program NODE --data used");
    first.expect("the cluster is up");
    for (arguments, message) in [
        (
            "m.tla --cluster twice.toml",
            "twice.toml: two nodes have the name `a`",
        ),
        ("m.tla --cluster empty.toml", "no `[[node]]` table"),
        (
            "m.tla --cluster none.toml",
            "the `replicas` of the node `a`",
        ),
        ("m.tla --cluster bad.toml", "line 1"),
        ("m.tla --bin x", "`--bin` needs a crate"),
        ("m.tla", "`run` needs cargo"),
        ("gone.tla", "gone.tla: No such file"),
        ("--program true", "must call `model::deployment().main()`"),
        (
            "--program NODE --data used",
            "another `mpcal-build run` is using this directory",
        ),
    ] {
        let output = Session::start(directory.path(), arguments).ends_with(2);
        assert!(output.contains(message), "{arguments}: {output}");
    }
}

#[test]
fn the_models_own_crate_is_built_if_it_has_a_deployment() {
    let node_main =
        r#"mod model { include_model!("m"); } fn main() { model::deployment().main(); }"#;
    for (main, arguments, manifest) in [
        (node_main, "own/m.tla", "/own/Cargo.toml"),
        (node_main, "own/m.tla --standalone", "/run/run-"),
        ("fn main() {}", "own/m.tla", "/run/run-"),
        (
            "fn main() {}",
            "own/m.tla --bin x",
            "/own/Cargo.toml --bin=x",
        ),
    ] {
        let cargo = format!(
            "#!/bin/sh\necho \"building $*\" >&2\necho '{}'\n",
            serde_json::json!({ "executable": NODE })
        );
        let package = "[package]\nname = 'own'";
        let directory = directory(&[
            ("cargo", &cargo),
            ("own/Cargo.toml", package),
            ("own/src/main.rs", main),
            ("own/m.tla", MODEL),
        ]);
        fs::set_permissions(
            directory.path().join("cargo"),
            fs::Permissions::from_mode(0o755),
        )
        .unwrap();
        let mut run = Session::start(directory.path(), arguments);
        let built = run.expect("building ");
        assert!(built.contains(manifest), "{arguments}: {built}");
        run.input("quit").ends_with(0);
    }
}
