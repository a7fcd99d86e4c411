//! Trace validation of a replicated node whose deposed leader has taken steps beside its successor.

use std::fs;

use mpcal_check::Interpreted;
use mpcal_check::trace::{Recording, ValidationOptions, Verdict, validate_run};
use mpcal_compiler::{Compilation, Options, Source};
use mpcal_runtime::value::steps::Epoch;
use mpcal_runtime::value::{Seq, Value};
use mpcal_tests::recorded::{Access, LoggedStep, Record, write};

const MODEL: &str = r"---- MODULE m ----
EXTENDS Naturals
\* @crashes: 1;
(* --mpcal M {
  archetype Counter(ref total) { go: while (TRUE) { total := total + 1; }; }
  archetype Reader(ref total) variables seen = 0; { go: while (TRUE) { seen := total; }; }
  variables
    \* @durable
    total = 0;
  process (counter = 1) == instance Counter(ref total);
  process (reader = 2) == instance Reader(ref total);
} *)
====";

/// Parses `1>2@30`, a step of the counter at the time 30, or `1@30`, a step of the reader.
fn step(text: &str) -> LoggedStep {
    let (values, time) = text.split_once('@').unwrap();
    let access = |(position, value): (usize, &str)| Access {
        parameter: "total".into(),
        is_write: position == 1,
        index: Value::Seq(Seq::new()),
        value: Some(Value::Int(value.parse().unwrap())),
    };
    let (archetype, id) = if values.contains('>') {
        ("Counter", 1)
    } else {
        ("Reader", 2)
    };

    LoggedStep {
        time: time.parse().unwrap(),
        process: (archetype.into(), Value::Int(id), 0),
        label: "go".into(),
        accesses: values.split('>').enumerate().map(access).collect(),
        causes: Vec::new(),
    }
}

/// Validates the logs of successive `runs`, in each of which one process takes steps. Returns the number of undone steps,
/// or `None` if the model does not explain the logs.
fn undone_count(runs: &[&str]) -> Option<usize> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.steps");

    // The log of a follower has no steps.
    write(&path, &[]);
    let mut files = vec![(String::new(), fs::read(&path).unwrap())];
    for (number, run) in (1..).zip(runs) {
        let steps: Vec<_> = run.split(' ').map(step).collect();
        let ended = Record::Ended(steps[0].process.clone());
        let node = "n".to_owned();

        let mut records = vec![Record::Epoch(Epoch { node, number })];
        records.extend(steps.into_iter().map(Record::Step));
        records.push(ended);
        write(&path, &records);
        files.insert(0, (String::new(), fs::read(&path).unwrap()));
    }
    let recording = Recording::read(&files).unwrap();

    mpcal_compiler::with_stack(|| {
        let options = Options {
            configuration: Some(Source::new("m.cfg", "SPECIFICATION Spec")),
            ..Options::default()
        };
        let compilation = Compilation::new(Source::new("m.tla", MODEL), &|_| None, options);
        let model = Interpreted::new(&compilation).unwrap();
        let options = ValidationOptions::default().with_most(1000);
        let validation = validate_run(&model, &recording, &options, &mut |_| {}).unwrap();
        match validation.verdict {
            Verdict::Explained { undone, .. } => Some(undone),
            Verdict::Unexplained(_) | Verdict::Open(_) | Verdict::Wrong { .. } => None,
        }
    })
}

#[test]
fn the_steps_of_a_leader_that_wakes_up_are_undone() {
    let runs = ["0>1@10 1>2@70 2>3@80", "1>2@50 2>3@60", "3>4@90"];
    assert_eq!(undone_count(&runs), Some(2));
}

#[test]
fn epochs_order_the_runs_despite_the_clocks() {
    assert_eq!(undone_count(&["0>1@90", "1>2@50", "2>3@10"]), Some(0));
}

#[test]
fn a_failover_restarts_a_process_that_takes_no_later_step() {
    assert_eq!(undone_count(&["0>1@10 1>2@70", "1@50"]), Some(1));
}

#[test]
fn a_wrong_step_is_rejected_in_either_run() {
    assert_eq!(undone_count(&["0>1@10 1>5@70", "1>2@50"]), None);
    assert_eq!(undone_count(&["0>1@10 1>2@70", "3>4@50"]), None);
}
