//! The command reads the step logs and checkpoints that earlier releases wrote.
#![cfg(feature = "cli")]

use std::fs;
use std::path::{Path, PathBuf};

use mpcal_test_support::{CommandExt, copy_directory, mpcal_build};
use serde_json::{Value, json};
use tempfile::TempDir;

/// The releases whose program was recorded.
const RELEASES: [&str; 5] = ["b166118", "13e1d832", "c482939a", "fe91360a", "a6a99fdd"];

/// The releases whose recording has a checkpoint.
const RELEASES_WITH_CHECKPOINT: [&str; 4] = ["b166118", "13e1d832", "c482939a", "a6a99fdd"];

/// The releases whose recording has the checkpoint of a distributed search.
const RELEASES_WITH_DISTRIBUTED_CHECKPOINT: [&str; 2] = ["c482939a", "a6a99fdd"];

fn file_of(release: &str, path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../tests/compat")
        .join(release)
        .join(path)
}

/// Returns a directory with the inputs of the recorded commands.
fn inputs(release: &str) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    copy_directory(&file_of(release, "command"), directory.path());
    for path in ["../stored.tla", "../stored.cfg", "files/stored.steps"] {
        let file = file_of(release, path);
        fs::copy(&file, directory.path().join(file.file_name().unwrap())).unwrap();
    }
    directory
}

/// Runs the command with JSON messages, and returns standard output and standard error.
fn run(directory: &TempDir, arguments: &str) -> [String; 2] {
    let output = mpcal_build(arguments)
        .args(["--message-format", "json"])
        .run_in(directory);
    [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
}

/// Parses a sequence of JSON documents.
fn documents(text: &str) -> Vec<Value> {
    let parsed = serde_json::Deserializer::from_str(text).into_iter();
    parsed
        .collect::<Result<_, _>>()
        .unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn recorded(release: &str, name: &str) -> Vec<Value> {
    documents(&fs::read_to_string(file_of(release, &format!("files/json/{name}.json"))).unwrap())
}

#[test]
fn a_step_log_has_the_same_steps_and_is_validated() {
    for release in RELEASES {
        let directory = inputs(release);
        let [shown, _] = run(&directory, "trace show stored.steps");
        let shown = documents(&shown);
        let expected = recorded(release, "steps");
        assert_eq!(shown.len(), expected.len());
        for (step, expected) in shown.iter().zip(&expected) {
            expected
                .as_object()
                .unwrap()
                .iter()
                .for_each(|(field, value)| assert_eq!(&step[field], value, "{field}"));
        }
        let [verdict, _] = run(&directory, "trace check stored.tla stored.steps");
        let verdict = &documents(&verdict)[0];
        assert_eq!(
            (&verdict["verdict"], &verdict["steps"]),
            (&json!("explained"), &json!(11))
        );
    }
}

/// The model folds a sequence, which 0.1.1 did in the opposite order. The checkpoint's states are therefore wrong,
/// and the search must restart. Any release can correct such a result, so the checkpoints of later ones restart too.
#[test]
fn a_checkpoint_is_rebuilt_with_a_notice() {
    for release in RELEASES_WITH_CHECKPOINT {
        let directory = inputs(release);
        let checkpoint = file_of(release, "files/faults.checkpoint");
        fs::copy(checkpoint, directory.path().join("faults.checkpoint")).unwrap();

        let verify = |flags: &str| {
            let [report, notices] = run(
                &directory,
                &format!("verify --threads 1 {flags} faults.tla"),
            );
            let report = &documents(&report)[0];
            (
                ["error", "generated", "distinct", "depth", "complete"]
                    .map(|field| report[field].clone()),
                notices,
            )
        };
        let (fresh, _) = verify("");
        assert_eq!((&fresh[0], &fresh[4]), (&Value::Null, &json!(true)));

        let resume = "--checkpoint faults.checkpoint --resume";
        let (rebuilt, notices) = verify(resume);
        assert!(
            notices.contains("faults.checkpoint is from an earlier version: searching again"),
            "{notices}"
        );
        assert_eq!(rebuilt, fresh);

        // A search that stops at a limit replaces the file, and the next one resumes from that.
        let (limited, _) = verify(&format!("{resume} --max-states 20"));
        assert_eq!(limited[4], json!(false));
        let (resumed, notices) = verify(resume);
        assert!(!notices.contains("earlier version"), "{notices}");
        assert_eq!(resumed, fresh);
    }
}

#[test]
fn a_distributed_checkpoint_gives_the_result_of_a_fresh_search() {
    for release in RELEASES_WITH_DISTRIBUTED_CHECKPOINT {
        let directory = inputs(release);
        copy_directory(&file_of(release, "files/distributed"), directory.path());

        let flags = "--processes 2 --threads 1 --checkpoint search --resume";
        let [report, notices] = run(&directory, &format!("verify {flags} faults.tla"));
        let report = documents(&report).pop().expect(&notices);
        let fresh = &recorded(release, "holds")[0];
        for field in ["error", "distinct", "complete"] {
            assert_eq!(report[field], fresh[field], "{field}");
        }
    }
}
