//! Tests of trace validation (`mpcal-build trace check`) on synthetic step logs.
//!
//! The logs cover cases that the search for a matching behaviour can get wrong: nondeterminism, lost and reordered
//! messages, and crashes.

use std::fs;
use std::time::Duration;

use mpcal_check::linearizability::{Object, Operation, Verdict, linearize};
use mpcal_runtime::value::Value;
use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::recorded::{Record, StepSpec, log_of, write};
use mpcal_tests::{fixtures, mpcal_build, text};

/// Each log is valid, and becomes invalid when a value in its last step is changed.
#[test]
fn hard_logs_are_validated_correctly() {
    let none = Value::Seq([].into_iter().collect());
    let int = Value::Int;
    let wrote = |parameter, index: &Value, value| (parameter, true, index.clone(), int(value));
    let written = |value| vec![wrote("other", &none, value)];
    let pair = Value::Seq([6, 7].map(int).into_iter().collect());
    let puts = "net := 1; ".repeat(40);
    let cases: [(&str, &str, Vec<StepSpec>); 7] = [
        (
            "the model has several initial states",
            "mapping macro Put { read { yield $variable; } write { yield $value; } }
             archetype A(ref out) variables y \\in 1..3; { say: out := y; }
             archetype B(ref other) { one: other := 1; two: other := 2; }
             variables out = 0, other = 0;
             process (a = 1) == instance A(ref out) mapping out via Put;
             process (b = 2) == instance B(ref other) mapping other via Put;",
            vec![
                ("B", 2, "one", written(1)),
                ("B", 2, "two", written(2)),
                ("A", 1, "say", vec![wrote("out", &none, 1)]),
            ],
        ),
        (
            "two parameters alias one variable",
            "mapping macro Link { read { yield Len($variable); } write { yield Append($variable, $value); } }
             archetype A(ref inbox[_], ref outbox[_]) { put: outbox[2] := 7; }
             variables net = <<<<>>, <<>>>>;
             process (a = 1) == instance A(ref net[_], ref net[_]) mapping @1[_] via Link mapping @2[_] via Link;",
            vec![("A", 1, "put", vec![wrote("outbox", &int(2), 7)])],
        ),
        (
            "an `either` is followed by accesses that none of its arms makes",
            "mapping macro Put { read { yield $variable; } write { yield $value; } }
             archetype A(ref x, ref y, ref other) variables n = 0;
             { go: either { x := 1; } or { if (n = 0) { either { n := 3; } or { n := 4; }; y := 2; }; }; other := n; }
             variables x = 0, y = 0, other = 0;
             process (a = 1) == instance A(ref x, ref y, ref other)
               mapping x via Put mapping y via Put mapping other via Put;",
            vec![("A", 1, "go", vec![wrote("y", &none, 2), wrote("other", &none, 4)])],
        ),
        (
            "an `either` is followed by a read in a branch that jumps",
            "mapping macro Put { read { yield $variable; } write { yield $value; } }
             archetype A(ref x) variables n = 0;
             { go: either { n := 1; } or { n := 2; }; if (n = 2) { await x = 5; goto stop; }; stop: skip; }
             variables x = 5;
             process (a = 1) == instance A(ref x) mapping x via Put;",
            vec![("A", 1, "go", vec![("x", false, none.clone(), int(5))])],
        ),
        (
            "the arms of an `either` in a procedure access the archetype's parameters under other names",
            "mapping macro Put { read { yield $variable; } write { yield $value; } }
             procedure P(ref p, ref q) { pick: either { p := 1; return; } or { q := 2; return; }; }
             archetype A(ref x, ref other) { go: call P(ref x, ref other); }
             variables x = 0, other = 0;
             process (a = 1) == instance A(ref x, ref other) mapping x via Put mapping other via Put;",
            vec![("A", 1, "go", vec![]), ("A", 1, "pick", written(2))],
        ),
        (
            "an element is read after the whole variable was written",
            "archetype A(ref x, ref y[_], ref z) { put: x := <<6, 7>>; await y[1] = 6; z := 3; }
             variables net = <<1, 2>>, last = 0;
             process (a = 1) == instance A(ref net, ref net[_], ref last);",
            vec![(
                "A",
                1,
                "put",
                vec![("x", true, none.clone(), pair), ("y", false, int(1), int(6)), wrote("z", &none, 3)],
            )],
        ),
        (
            "each of many messages may be lost",
            &format!(
                "mapping macro Lossy {{ read {{ yield Len($variable); }}
                   write {{ either {{ yield Append($variable, $value); }} or {{ skip; }}; }} }}
                 archetype A(ref net) {{ put: {puts} }}
                 variables net = <<>>;
                 process (a = 1) == instance A(ref net) mapping net via Lossy;"
            ),
            vec![("A", 1, "put", vec![wrote("net", &none, 1); 40])],
        ),
    ];
    let mut failed = String::new();
    for (description, block, steps) in cases {
        let directory = tempfile::tempdir().expect("a directory can be made");
        let model = format!(
            "---- MODULE m ----\nEXTENDS Integers, Sequences\n(*\n--mpcal m {{\n{block}\n}}\n*)\n====\n"
        );
        fs::write(directory.path().join("m.tla"), model).expect("the file can be written");
        let check = |steps: &[StepSpec]| {
            write(&directory.path().join("1.steps"), &log_of(steps));
            mpcal_build("trace check m.tla 1.steps")
                .run_in(directory.path())
                .code_and_text()
        };
        let (code, printed) = check(&steps);
        let is_explained = code == Some(0)
            && printed.starts_with("the trace is valid")
            && !printed.contains("rolled back");
        let mut wrong = steps;
        let last = wrong
            .last_mut()
            .and_then(|step| step.3.last_mut())
            .expect("the last step has an access");
        last.3 = int(90);
        let (code, wrong_output) = check(&wrong);
        if !is_explained || code != Some(1) {
            failed += &format!("{description}: {printed}\nwith a wrong value: {wrong_output}\n");
        }
    }
    assert!(failed.is_empty(), "{failed}");
}

/// Runs `trace check` on a model with the given block, and returns the exit code and the output.
///
/// `logs` holds the name and contents of each log file.
fn check(block: &str, logs: &[(&str, &str)], extra_arguments: &[&str]) -> (Option<i32>, String) {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let model = format!(
        "---- MODULE m ----\nEXTENDS Integers, Sequences\n(*\n--mpcal m {{\n{block}\n}}\n*)\n====\n"
    );
    for (file, text) in [("m.tla", &*model)].iter().chain(logs) {
        fs::write(directory.path().join(file), text).expect("the file can be written");
    }
    mpcal_build("trace check m.tla")
        .args(extra_arguments)
        .args(logs.iter().map(|(file, _)| file))
        .run_in(directory.path())
        .code_and_text()
}

/// Formats a step of process `A(1)` as one line of a JSON step log.
fn line(time: u32, accesses: &str) -> String {
    format!(r#"{{"archetype":"A","id":1,"label":"go","time":{time},"accesses":[{accesses}]}}"#)
        + "\n"
}

/// A mapping macro is validated even if it maps a value that is local to the process instead of a global variable.
#[test]
fn macros_over_local_values_are_validated() {
    let block = "mapping macro Count { read { $variable := $variable + 1; yield $variable; } write { yield $value; } }
        archetype A(ref c, ref out) variables n = 0; { go: while (TRUE) { n := c; out := n; }; }
        variables out = 0;
        process (a = 1) == instance A(0, ref out) mapping @1 via Count;";
    let log = |values: [u32; 2]| {
        let steps = values.iter().zip(1..).map(|(value, time)| {
            line(
                time,
                &format!(r#"{{"read":"c","value":{value}}},{{"write":"out","value":{value}}}"#),
            )
        });
        steps.collect::<String>()
    };
    for (values, expected) in [([1, 2], 0), ([1, 3], 1), ([77, 5], 1)] {
        let (code, output) = check(block, &[("log.jsonl", &log(values))], &[]);
        assert_eq!(code, Some(expected), "{values:?}: {output}");
    }
}

/// If a mapping macro yields a value that it chooses with `with`, a membership test is enough to validate the read.
#[test]
fn a_read_value_must_be_in_the_set_of_choices() {
    let block =
        "mapping macro Some { read { with (few \\in [1..3 -> 1..100]) { yield few; }; } write { yield $value; } }
        archetype A(ref c) variables n = <<>>; { go: while (TRUE) { n := c; }; }
        variables all = 0;
        process (a = 1) == instance A(ref all) mapping all via Some;";
    for (value, expected) in [("[1, 100, 7]", 0), ("[1, 101, 7]", 1), ("[1, 7]", 1)] {
        let (code, output) = check(
            block,
            &[(
                "log.jsonl",
                &line(1, &format!(r#"{{"read":"c","value":{value}}}"#)),
            )],
            &[],
        );
        assert_eq!(code, Some(expected), "{value}: {output}");
    }
}

/// Each run of a program writes one file, so a second file is a restart.
#[test]
fn a_killed_node_is_validated_with_its_cluster_file() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let model = r"---- MODULE m ----
        EXTENDS Naturals
        CONSTANT Price
        (* --mpcal m {
          archetype Till(ref display)
          variables
            \* @durable
            total = 0;
            recent = 0;
          { sell: while (TRUE) { total := total + Price; recent := recent + 1; display := display + total + recent; }; }
          variables display = 0;
          process (till = 1) == instance Till(ref display);
        } *)
        ====";
    let cluster =
        "constants.Price = 10\n[[node]]\nname = 'n'\naddress = '127.0.0.1:0'\nprocesses = [1]";
    for (file, text) in [
        ("m.tla", model),
        ("m.cfg", "\\* @crashes: 0;\nCONSTANT Price = 1"),
        ("cluster.toml", cluster),
    ] {
        fs::write(directory.path().join(file), text).expect("the file can be written");
    }

    for (time, shown) in [(1, 11), (2, 21)] {
        let access = |is_write, value| {
            (
                "display",
                is_write,
                Value::Seq([].into_iter().collect()),
                Value::Int(value),
            )
        };
        let records = log_of(&[(
            "Till",
            1,
            "sell",
            vec![access(false, 0), access(true, shown)],
        )]);
        let Record::Step(mut step) = records[0].clone() else {
            panic!("a log starts with a step")
        };
        step.time = time;
        write(
            &directory.path().join(format!("{time}.steps")),
            &[Record::Step(step)],
        );
    }

    for (flags, expected, part) in [
        ("--crashes --cluster cluster.toml", 0, "matches all 2 steps"),
        ("--crashes", 1, "display = 11 was recorded"),
        (
            "--cluster cluster.toml",
            1,
            "Till(1) restarted before its step 2",
        ),
        (
            "--crashes --cluster cluster.toml --open display",
            0,
            "not checked: 2 reads of display in Till: the variable is open",
        ),
    ] {
        let (code, output) = mpcal_build(&format!("trace check {flags} m.tla ."))
            .run_in(directory.path())
            .code_and_text();
        assert!(
            code == Some(expected) && output.contains(part),
            "{flags}: {output}"
        );
    }

    let lines = mpcal_build("trace show --message-format json .").run_in(directory.path());
    fs::write(directory.path().join("run.jsonl"), lines.stdout).expect("the file can be written");
    mpcal_build("trace check --crashes --cluster cluster.toml m.tla run.jsonl")
        .run_in(directory.path())
        .assert_exit(0, "matches all 2 steps");
}

/// A restarted process has lost its local variables, provided that the model has a step that resets them.
#[test]
fn a_restart_resets_local_variables() {
    let log = |adds: [i64; 2]| {
        let none = Value::Seq([].into_iter().collect());
        let mut sum = 0;
        let steps = adds.map(|n| {
            let read = Value::Int(sum);
            let written = Value::Int(sum + n);
            sum += n;
            (
                "A",
                1,
                "go",
                vec![
                    ("log", false, none.clone(), read),
                    ("log", true, none.clone(), written),
                ],
            )
        });
        let mut records = log_of(&steps);
        // Put each step into its own incarnation of the process.
        for (incarnation, records) in records.chunks_mut(2).enumerate() {
            for record in records {
                match record {
                    Record::Step(step) => step.process.2 = incarnation,
                    Record::Withdrawn(process) | Record::Ended(process) => process.2 = incarnation,
                    Record::Merge(_) | Record::Digest(_) | Record::Epoch(_) => {}
                }
            }
        }
        records
    };
    let block = |crash: &str| {
        format!(
            "mapping macro Always {{ read {{ yield TRUE; }} write {{ yield $value; }} }}
             archetype A(ref log, ref crash) variables x = 0;
             {{ go: while (TRUE) {{ either {{ await x = 0; x := 1; log := log + 1; }} or {{ log := log + 100; }} {crash}; }}; }}
             variables log = 0, crash = TRUE;
             process (a = 1) == instance A(ref log, ref crash) mapping crash via Always;"
        )
    };
    for (crash, adds, expected) in [
        ("or { await crash; x := 0; }", [1, 1], 0),
        ("", [1, 1], 1),
        ("", [1, 100], 0),
        // This branch does not model a crash: it writes `log`, which the step log would show.
        ("or { await x > 0; log := log + 7; x := 0; }", [1, 100], 0),
    ] {
        let directory = tempfile::tempdir().expect("a directory can be made");
        let path = directory.path().join("1.steps");
        write(&path, &log(adds));
        let (code, output) = check(&block(crash), &[], &[&path.display().to_string()]);
        assert_eq!(code, Some(expected), "{crash}, {adds:?}: {output}");
    }
}

/// `--without` ignores the steps of another model's archetype. It is a usage error to ignore all steps or none.
#[test]
fn archetypes_of_other_models_are_left_out() {
    let block =
        "archetype A(ref x) { go: x := 1; } variables x = 0; process (a = 1) == instance A(ref x);";
    let only_a = line(1, r#"{"write":"x","value":1}"#);
    let both = only_a.clone() + &only_a.replace(r#""A""#, r#""B""#);
    for (log, without, expected) in [
        (&both, &[][..], 1),
        (&both, &["--without", "B"], 0),
        (&only_a, &["--without", "A"], 2),
        (&only_a, &["--without", "B"], 2),
    ] {
        let (code, output) = check(block, &[("log.jsonl", log)], without);
        assert_eq!(code, Some(expected), "{without:?}: {output}");
    }
}

/// A crash undoes the steps that were not yet on disk. The logs reveal this only when the process restarts, many steps
/// of other processes later.
#[test]
fn steps_that_a_crash_undid_are_found() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let model = "---- MODULE m ----
EXTENDS Integers
(*
--mpcal m {
  mapping macro Always { read { yield TRUE; } write { yield $value; } }
  mapping macro Clock { read { with (now \\in 1..9) { yield now; }; } write { yield $value; } }
  archetype Server(ref disk[_], ref crash, ref clock) {
    start: await clock > 0;
    serve: while (TRUE) { either { disk[self] := disk[self] + 1; } or { skip; } or { await crash; goto start; }; };
  }
  variables disk = <<0, 0, 0>>, crash = TRUE, clock = 0;
  process (server \\in 1..3) == instance Server(ref disk[_], ref crash, ref clock)
    mapping crash via Always mapping clock via Clock;
}
*)
====
";
    fs::write(directory.path().join("m.tla"), model).expect("the file can be written");
    let none = Value::Seq([].into_iter().collect());
    // Builds the steps of one incarnation of a server. `from` is the value that it finds on disk.
    let incarnation = |id, from, steps, now| {
        let access = |is_write, value| ("disk", is_write, Value::Int(id), Value::Int(value));
        let accesses = (from..from + steps)
            .flat_map(|n| [vec![], vec![access(false, n), access(true, n + 1)]]);
        let served = accesses.map(|accesses| ("Server", id, "serve", accesses));
        [(
            "Server",
            id,
            "start",
            vec![("clock", false, none.clone(), Value::Int(now))],
        )]
        .into_iter()
        .chain(served)
        .collect::<Vec<StepSpec>>()
    };
    let first = [
        incarnation(1, 0, 30, 1),
        incarnation(2, 0, 90, 2),
        incarnation(3, 0, 90, 3),
    ];
    let incarnations = first.into_iter().chain([
        incarnation(2, 90, 3, 4),
        incarnation(3, 90, 3, 5),
        incarnation(1, 0, 3, 6),
    ]);
    for (at, steps) in incarnations.enumerate() {
        let mut records = log_of(&steps);
        records.retain(|record| !matches!(record, Record::Ended(..)));
        for record in &mut records {
            if let Record::Step(step) = record {
                step.time += 1_000 * at as i64;
            }
        }
        write(&directory.path().join(format!("{at}.steps")), &records);
    }
    let output = mpcal_build("trace check --max-states 5000 m.tla .").run_in(&directory);
    let printed = text(&output);
    assert!(
        printed.contains("crashes rolled back 59 of the recorded steps"),
        "{printed}"
    );
}

/// A message that was received by a step that a crash undid is lost: after the restart, the process receives the
/// messages that were sent after it.
#[test]
fn messages_received_by_undone_steps_are_lost() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let model = "---- MODULE m ----
EXTENDS Integers, Sequences
(*
--mpcal m {
  mapping macro Always { read { yield TRUE; } write { yield $value; } }
  mapping macro Link {
    read { await $variable # <<>>; with (first = Head($variable)) { $variable := Tail($variable); yield first; }; }
    write { either { yield Append($variable, $value); } or { skip; }; }
  }
  archetype Writer(ref out) variables n = 0; { send: while (TRUE) { n := n + 1; out := n; }; }
  archetype Reader(ref inbox, ref crash, ref log) {
    start: skip;
    serve: while (TRUE) { either { log := Append(log, inbox); } or { await crash; goto start; }; };
  }
  variables net = <<>>, crash = TRUE, log = <<>>;
  process (writer = 1) == instance Writer(ref net) mapping net via Link;
  process (reader = 2) == instance Reader(ref net, ref crash, ref log) mapping net via Link mapping crash via Always;
}
*)
====
";
    fs::write(directory.path().join("m.tla"), model).expect("the file can be written");
    let none = Value::Seq([].into_iter().collect());
    let sent = (1..=400).map(|n| {
        (
            "Writer",
            1,
            "send",
            vec![("out", true, none.clone(), Value::Int(n))],
        )
    });
    let start = || ("Reader", 2, "start", vec![]);
    let served = |n| {
        let accesses = vec![
            ("inbox", false, none.clone(), Value::Int(n)),
            ("log", true, none.clone(), none.clone()),
        ];
        ("Reader", 2, "serve", accesses)
    };
    // The reader's first incarnation has appended the messages up to 200, but only those up to 180 reached the disk.
    let mut second = vec![start(), served(201)];
    let durable = Value::Seq((1..=180).map(Value::Int).collect());
    second[1].3.insert(0, ("log", false, none.clone(), durable));
    let incarnations = [
        sent.collect(),
        [start()].into_iter().chain((1..=200).map(served)).collect(),
        second
            .into_iter()
            .chain((202..=400).map(served))
            .collect::<Vec<StepSpec>>(),
    ];
    for (at, steps) in incarnations.iter().enumerate() {
        let mut records = log_of(steps);
        records.retain(|record| !matches!(record, Record::Ended(..)));
        for (n, record) in records.iter_mut().enumerate() {
            let Record::Step(step) = record else { continue };
            // Interleave the writer's steps with the reader's.
            step.time = 10 * n as i64 + [0, 5, 2_015][at];
            // Omit the long value that is written to `log`.
            step.accesses
                .iter_mut()
                .filter(|access| access.is_write && &*access.parameter == "log")
                .for_each(|access| access.value = None);
        }
        write(&directory.path().join(format!("{at}.steps")), &records);
    }
    let output = mpcal_build("trace check --max-states 3000 m.tla .").run_in(&directory);
    let printed = text(&output);
    assert!(
        printed.contains("crashes rolled back 20 of the recorded steps"),
        "{printed}"
    );
}

/// The sequential specification of a read/write register. The input is `Some(value)` for a write and `None` for a read.
struct Register;

impl Object for Register {
    type State = i64;
    type Input = Option<i64>;
    type Output = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn apply(&self, state: &i64, written: &Option<i64>, read: Option<&i64>) -> Option<i64> {
        match written {
            Some(value) => Some(*value),
            None => read.is_none_or(|read| read == state).then_some(*state),
        }
    }
}

/// A client history of a black-box register passes trace validation against a register model if and only if it is
/// linearizable.
#[test]
fn black_box_histories_are_valid_exactly_if_linearizable() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let write = |name: &str, text: &str| {
        fs::write(directory.path().join(name), text).expect("the file can be written")
    };
    for file in ["register.tla", "register.cfg"] {
        fs::copy(fixtures("book").join(file), directory.path().join(file))
            .expect("the file can be copied");
    }
    let mut random = fastrand::Rng::with_seed(7);
    let mut counts = [0, 0];
    for _ in 0..60 {
        let mut history = Vec::new();
        let mut lines = String::new();
        for client in 1..=3 {
            let mut now = random.i64(1..10);
            for n in 1..=3 {
                let called = now;
                let returned = now + random.i64(1..30);
                now = returned + random.i64(1..10);
                let is_write = random.bool();
                let value = random.i64(0..3);
                let returned = (n < 3 || random.bool()).then_some(returned);
                let time = returned.map_or(String::new(), |time| format!("\"time\": {time}, "));
                let access = if is_write { "write" } else { "read" };
                // A read that never returned has no value.
                let value_field = if is_write || returned.is_some() {
                    format!(", \"value\": {value}")
                } else {
                    String::new()
                };
                lines += &format!(
                    "{{\"archetype\": \"Client\", \"id\": {client}, \"label\": \"operation\", \"called\": {called}, {time}\
                     \"accesses\": [{{\"{access}\": \"register\"{value_field}}}]}}\n"
                );
                let at = |time: i64| Duration::from_nanos(time as u64);
                let input = is_write.then_some(value);
                history.push(Operation {
                    client,
                    input,
                    called: at(called),
                    returned: returned.map(|t| (value, at(t))),
                });
            }
        }
        write("history.jsonl", &lines);
        let output = mpcal_build("trace check register.tla history.jsonl").run_in(directory.path());
        let is_linearizable = matches!(
            linearize(&Register, &history, Duration::MAX),
            Verdict::Linearizable(_)
        );
        assert_eq!(
            output.status.code(),
            Some(i32::from(!is_linearizable)),
            "{lines}{}",
            text(&output)
        );
        counts[usize::from(is_linearizable)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 10), "{counts:?}");
}

/// The model has a single FIFO queue, so the message that the log sends first and receives last must be sent last in
/// the model. There are too many interleavings for the search to try them all.
#[test]
fn a_message_overtaken_by_many_others_is_accepted() {
    let block = "mapping macro Link {
          read { await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; }; }
          write { yield Append($variable, $value); } }
        archetype A(ref net[_]) { go: while (TRUE) { net[0] := self; hear: with (m = net[self]) { skip; }; }; }
        archetype B(ref net[_]) { go: while (TRUE) { with (m = net[0]) { net[m] := m; }; }; }
        variables net = [p \\in 0..3 |-> <<>>];
        process (a \\in 1..3) == instance A(ref net[_]) mapping net[_] via Link;
        process (b = 0) == instance B(ref net[_]) mapping net[_] via Link;";
    let access = |kind: &str, index: u32, value: u32| {
        format!(r#"{{"{kind}":"net","index":{index},"value":{value}}}"#)
    };
    let send = |id| ("A", id, "go", access("write", 0, id));
    let answer = |id| {
        (
            "B",
            0,
            "go",
            format!("{},{}", access("read", 0, id), access("write", id, id)),
        )
    };
    let round = |id| {
        [
            send(id),
            answer(id),
            ("A", id, "hear", access("read", id, id)),
        ]
    };
    let others = (0..300).flat_map(|n| round(2 + n % 2));
    let steps = [send(1)]
        .into_iter()
        .chain(others)
        .chain([answer(1)])
        .enumerate();
    let line = |(time, (archetype, id, label, accesses))| {
        format!(
            r#"{{"archetype":"{archetype}","id":{id},"label":"{label}","time":{time},"accesses":[{accesses}]}}"#
        ) + "\n"
    };
    let (code, output) = check(
        block,
        &[("log.jsonl", &steps.map(line).collect::<String>())],
        &[],
    );
    assert_eq!(code, Some(0), "{output}");
}

/// A standard macro may fail more often than its budget allows. Any other `ref` argument keeps its changes.
#[test]
fn only_the_budgets_of_standard_macros_are_never_spent() {
    let block = |budget: u32| {
        format!(
            "import FailureDetector;
             mapping macro Next(ref n) {{ read {{ n := n + 1; yield n; }} write {{ yield $value; }} }}
             archetype A(ref down[_], ref next) variables n = 0; {{ go: while (TRUE) {{ await down[1]; n := next; }}; }}
             variables down = <<FALSE>>, next = 0, count = 0, mistakes = {budget};
             process (a = 1) == instance A(ref down[_], ref next)
               mapping down[_] via FailureDetector(ref mistakes) mapping next via Next(ref count);"
        )
    };
    for (budget, values, expected) in [(1, [1, 2, 3], 0), (1, [1, 1, 1], 1), (0, [1, 2, 3], 1)] {
        let steps = values.iter().zip(1..).map(|(value, time)| {
            line(
                time,
                &format!(
                    r#"{{"read":"down","index":1,"value":true}},{{"read":"next","value":{value}}}"#
                ),
            )
        });
        let (code, output) = check(
            &block(budget),
            &[("log.jsonl", &steps.collect::<String>())],
            &[],
        );
        assert_eq!(code, Some(expected), "{budget}, {values:?}: {output}");
    }
}
