//! Tests of checkpoints: a search that was interrupted, killed or stopped at a limit resumes and reaches the same
//! result as an uninterrupted search, even if its states are spilled to disk.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::{mpcal_build, text};
use serde_json::Value;

/// A model with about half a million states.
const MODEL: &str = r#"---- MODULE long ----
EXTENDS Naturals
(*
--mpcal Long {
  variable sum = 0;
  process (worker \in 1..3)
  variables rounds = 0, seen = 0;
  {
    look:
      while (rounds < 8) {
        seen := (sum + self) % 3;
        add:
          sum := (sum + seen) % 5;
          rounds := rounds + 1;
      };
  }
}
*)
Unfinished == \E p \in 1..3 : pc[p] # "Done"
====
"#;

fn command(directory: &Path, extra_arguments: &[&str]) -> Command {
    let mut command = mpcal_build("verify --message-format json --checkpoint kept long.tla");
    if !extra_arguments.contains(&"--threads") {
        command.args(["--threads", "2"]);
    }
    command
        .args(extra_arguments)
        .current_dir(directory)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    command
}

/// Runs a search and returns its exit code and the deterministic parts of its report: the error, the number of distinct
/// states, the `complete` flag and the length of the counterexample.
fn run_search(command: &mut Command) -> (Option<i32>, [Value; 4]) {
    let output = command.run();
    let report: Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|e| panic!("{e}: {}", text(&output)));
    let length = report["behaviour"].as_array().map_or(0, Vec::len).into();
    (
        output.status.code(),
        [
            report["error"].clone(),
            report["distinct"].clone(),
            report["complete"].clone(),
            length,
        ],
    )
}

/// Sends `signal` to a search once it has written a checkpoint, and returns its exit code.
///
/// The process is suspended most of the time. Otherwise it would finish before the first checkpoint is due.
fn interrupt(mut command: Command, checkpoint: &Path, signal: &str) -> Option<i32> {
    let _ = fs::remove_file(checkpoint);
    let mut child = command.spawn().expect("the command runs");
    let id = child.id();
    let send = |signal: &str| mpcal_test_support::signal(id, signal);
    while child.try_wait().expect("the child can be polled").is_none() {
        send("STOP");
        thread::sleep(Duration::from_millis(300));
        let has_checkpoint = checkpoint.exists();
        has_checkpoint
            .then_some(signal)
            .into_iter()
            .chain(["CONT"])
            .for_each(send);
        if has_checkpoint {
            break;
        }
        thread::sleep(Duration::from_millis(10));
    }
    child
        .wait_with_output()
        .expect("the child exits")
        .status
        .code()
}

#[test]
fn a_search_resumes_from_its_checkpoint() {
    check_resumption(&[]);
}

/// The search raises this budget to its minimum, which is still small enough to spill states to several files.
#[test]
#[cfg_attr(not(nightly), ignore = "slow: cargo xtask nightly")]
fn a_search_that_spills_to_disk_resumes() {
    check_resumption(&["--memory", "1kB"]);
}

/// Runs every checkpoint scenario with `extra_arguments` added to the command line.
fn check_resumption(extra_arguments: &[&str]) {
    let command =
        |directory: &Path, also: &[&str]| command(directory, &[extra_arguments, also].concat());
    let directory = tempfile::tempdir().expect("a directory can be made");
    let path = |name: &str| directory.path().join(name);
    fs::write(path("long.tla"), MODEL).expect("the file can be written");
    fs::write(path("long.cfg"), "SPECIFICATION Spec\n").expect("the file can be written");
    // A slow search leaves a checkpoint behind, so remove it first.
    let from_scratch = |mut command: Command| {
        let _ = fs::remove_file(path("kept"));
        run_search(&mut command)
    };
    let uninterrupted = from_scratch(self::command(directory.path(), &[]));
    assert_eq!(
        (uninterrupted.0, &uninterrupted.1[0]),
        (Some(0), &Value::Null),
        "{uninterrupted:?}"
    );
    assert_eq!(
        from_scratch(command(directory.path(), &["--threads", "1"])),
        uninterrupted
    );

    // An existing checkpoint file is not overwritten by accident.
    fs::write(path("kept"), "ten hours of work").expect("the file can be written");
    let output = command(directory.path(), &[]).run();
    output.assert_exit(2, "add `--resume`");
    fs::remove_file(path("kept")).expect("the checkpoint exists");

    // Stop at a state limit twice, then run to the end.
    let limited = run_search(&mut command(directory.path(), &["--max-states", "20000"]));
    assert_eq!(
        (limited.0, &limited.1[2]),
        (Some(0), &Value::Bool(false)),
        "{limited:?}"
    );
    let further = run_search(&mut command(
        directory.path(),
        &["--max-states", "40000", "--resume"],
    ));
    assert!(further.1[1].as_u64() > limited.1[1].as_u64(), "{further:?}");
    assert_eq!(
        run_search(&mut command(directory.path(), &["--resume"])),
        uninterrupted
    );

    // Ctrl-C and `kill -9`, after a checkpoint has been written.
    for (signal, code) in [("INT", Some(130)), ("KILL", None)] {
        // On a busy machine the signal may come too late.
        let mut exit_codes =
            (0..5).map(|_| interrupt(command(directory.path(), &[]), &path("kept"), signal));
        assert!(
            exit_codes.any(|exit_code| exit_code == code),
            "{signal} never ended the search"
        );
        assert_eq!(
            run_search(&mut command(directory.path(), &["--resume"])),
            uninterrupted,
            "{signal}"
        );
    }

    // A checkpoint that is corrupt, or that belongs to another configuration, is rejected.
    let checkpoint = fs::read(path("kept")).expect("the checkpoint exists");
    for at in (0..checkpoint.len()).step_by(checkpoint.len() / 7) {
        let mut damaged = checkpoint.clone();
        damaged[at] ^= 4;
        fs::write(path("kept"), &damaged).expect("the file can be written");
        let output = command(directory.path(), &["--resume"]).run();
        assert!(
            output.status.code() == Some(2) && text(&output).contains("cannot resume"),
            "{at}: {}",
            text(&output)
        );
    }
    // Each block starts with its length and a hash. Drop the last block, so that the file is truncated but every
    // remaining hash is valid.
    let mut last = 0;
    let mut next = 0;
    while next < checkpoint.len() {
        let length = checkpoint[next..][..8]
            .try_into()
            .expect("there are 8 bytes");
        (last, next) = (next, next + 16 + u64::from_le_bytes(length) as usize);
    }
    fs::write(path("kept"), &checkpoint[..last]).expect("the file can be written");
    let output = command(directory.path(), &["--resume"]).run();
    output.assert_exit(2, "cannot resume");
    fs::write(path("kept"), &checkpoint).expect("the file can be written");
    fs::write(
        path("long.cfg"),
        "SPECIFICATION Spec\nINVARIANT Unfinished\n",
    )
    .expect("the file can be written");
    let output = command(directory.path(), &["--resume"]).run();
    assert!(
        text(&output).contains("another configuration"),
        "{}",
        text(&output)
    );

    // The counterexample has the same length whether its states are in memory or on disk.
    let (code, violation) = from_scratch(self::command(directory.path(), &[]));
    assert!(
        code == Some(1) && violation[3].as_u64() > Some(40),
        "{violation:?}"
    );
    assert_eq!(
        from_scratch(command(directory.path(), &[])).1[3],
        violation[3]
    );
}
