//! Step logs that no system has written, because a search for an explanation can get them wrong.

use std::fs;
use std::process::Command;
use std::time::Duration;

use mpcal_check::linearizability::{linearize, Object, Operation, Verdict};
use mpcal_runtime::value::Value;
use mpcal_tests::recorded::{log_of, write, Record, Recorded};
use mpcal_tests::{fixtures, text};

/// What a search for an explanation can get wrong: each log is right, and wrong with another value in its last step.
#[test]
fn logs_that_are_hard_to_explain_are_explained() {
    let (none, at) = (Value::Seq([].into_iter().collect()), Value::Int);
    let wrote = |parameter, index: &Value, value| (parameter, true, index.clone(), at(value));
    let written = |value| vec![wrote("other", &none, value)];
    let pair = Value::Seq([6, 7].map(at).into_iter().collect());
    let puts = "net := 1; ".repeat(40);
    let cases: [(&str, &str, Vec<Recorded>); 4] = [
        (
            "the model can start in several ways",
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
            "two parameters stand for one variable",
            "mapping macro Link { read { yield Len($variable); } write { yield Append($variable, $value); } }
             archetype A(ref inbox[_], ref outbox[_]) { put: outbox[2] := 7; }
             variables net = <<<<>>, <<>>>>;
             process (a = 1) == instance A(ref net[_], ref net[_]) mapping @1[_] via Link mapping @2[_] via Link;",
            vec![("A", 1, "put", vec![wrote("outbox", &at(2), 7)])],
        ),
        (
            "a part is read after the whole was written",
            "archetype A(ref x, ref y[_], ref z) { put: x := <<6, 7>>; await y[1] = 6; z := 3; }
             variables net = <<1, 2>>, last = 0;
             process (a = 1) == instance A(ref net, ref net[_], ref last);",
            vec![(
                "A",
                1,
                "put",
                vec![("x", true, none.clone(), pair), ("y", false, at(1), at(6)), wrote("z", &none, 3)],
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
    for (what, block, steps) in cases {
        let directory = tempfile::tempdir().expect("a directory can be made");
        let model =
            format!("---- MODULE m ----\nEXTENDS Integers, Sequences\n(*\n--mpcal m {{\n{block}\n}}\n*)\n====\n");
        fs::write(directory.path().join("m.tla"), model).expect("it can be written");
        let check = |steps: &[Recorded]| {
            write(&directory.path().join("1.steps"), &log_of(steps));
            let mut command = Command::new(env!("CARGO_BIN_EXE_mpcal"));
            let output = command.args(["trace", "check", "m.tla", "1.steps"]).current_dir(directory.path()).output();
            let output = output.expect("the command runs");
            (output.status.code(), text(&output))
        };
        let (code, said) = check(&steps);
        let is_explained = code == Some(0) && said.starts_with("the model explains") && !said.contains("undone");
        let mut wrong = steps;
        let last = wrong.last_mut().and_then(|step| step.3.last_mut()).expect("it writes something");
        last.3 = at(90);
        let (code, of_wrong) = check(&wrong);
        if !is_explained || code != Some(1) {
            failed += &format!("{what}: {said}\nwith a wrong value: {of_wrong}\n");
        }
    }
    assert!(failed.is_empty(), "{failed}");
}

/// The exit code of `trace check` for a model with this block, and what it says.
fn check(block: &str, logs: &[(&str, &str)], more: &[&str]) -> (Option<i32>, String) {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let model = format!("---- MODULE m ----\nEXTENDS Integers, Sequences\n(*\n--mpcal m {{\n{block}\n}}\n*)\n====\n");
    for (file, text) in [("m.tla", &*model)].iter().chain(logs) {
        fs::write(directory.path().join(file), text).expect("it can be written");
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_mpcal"));
    command.args(["trace", "check", "m.tla"]).args(more).args(logs.iter().map(|(file, _)| file));
    let output = command.current_dir(directory.path()).output().expect("the command runs");
    (output.status.code(), text(&output))
}

/// A step of `A(1)` as a line of JSON.
fn line(time: u32, accesses: &str) -> String {
    format!(r#"{{"archetype":"A","id":1,"label":"go","time":{time},"accesses":[{accesses}]}}"#) + "\n"
}

/// A mapping macro may stand between a process and a value of its own.
#[test]
fn macros_over_values_are_held_against_the_log() {
    let block = "mapping macro Count { read { $variable := $variable + 1; yield $variable; } write { yield $value; } }
        archetype A(ref c, ref out) variables n = 0; { go: while (TRUE) { n := c; out := n; }; }
        variables out = 0;
        process (a = 1) == instance A(0, ref out) mapping @1 via Count;";
    let log = |values: [u32; 2]| {
        let steps = values.iter().zip(1..).map(|(value, time)| {
            line(time, &format!(r#"{{"read":"c","value":{value}}},{{"write":"out","value":{value}}}"#))
        });
        steps.collect::<String>()
    };
    for (values, expected) in [([1, 2], 0), ([1, 3], 1), ([77, 5], 1)] {
        let (code, said) = check(block, &[("log.jsonl", &log(values))], &[]);
        assert_eq!(code, Some(expected), "{values:?}: {said}");
    }
}

/// Of what a mapping macro picks and gives, it is enough to know that it could be picked.
#[test]
fn what_could_not_be_picked_was_not_read() {
    let block =
        "mapping macro Some { read { with (few \\in [1..3 -> 1..100]) { yield few; }; } write { yield $value; } }
        archetype A(ref c) variables n = <<>>; { go: while (TRUE) { n := c; }; }
        variables all = 0;
        process (a = 1) == instance A(ref all) mapping all via Some;";
    for (value, expected) in [("[1, 100, 7]", 0), ("[1, 101, 7]", 1), ("[1, 7]", 1)] {
        let (code, said) = check(block, &[("log.jsonl", &line(1, &format!(r#"{{"read":"c","value":{value}}}"#)))], &[]);
        assert_eq!(code, Some(expected), "{value}: {said}");
    }
}

/// Who starts again has forgotten its variables, if the model has a step for that.
#[test]
fn a_process_that_starts_again_has_forgotten_its_variables() {
    let log = |adds: [i64; 2]| {
        let (none, mut sum) = (Value::Seq([].into_iter().collect()), 0);
        let steps = adds.map(|n| {
            let (read, written) = (Value::Int(sum), Value::Int(sum + n));
            sum += n;
            ("A", 1, "go", vec![("log", false, none.clone(), read), ("log", true, none.clone(), written)])
        });
        let mut records = log_of(&steps);
        // Each step is one of another life.
        for (life, records) in records.chunks_mut(2).enumerate() {
            for record in records {
                match record {
                    Record::Step(step) => step.process.2 = life,
                    Record::Withdrawn(process) | Record::Ended(process) => process.2 = life,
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
        // This is no crash: it would have been seen.
        ("or { await x > 0; log := log + 7; x := 0; }", [1, 100], 0),
    ] {
        let directory = tempfile::tempdir().expect("a directory can be made");
        let path = directory.path().join("1.steps");
        write(&path, &log(adds));
        let (code, said) = check(&block(crash), &[], &[&path.display().to_string()]);
        assert_eq!(code, Some(expected), "{crash}, {adds:?}: {said}");
    }
}

/// Steps of several models can be told apart, but not all be left out.
#[test]
fn archetypes_of_other_models_are_left_out() {
    let block = "archetype A(ref x) { go: x := 1; } variables x = 0; process (a = 1) == instance A(ref x);";
    let own = line(1, r#"{"write":"x","value":1}"#);
    let both = own.clone() + &own.replace(r#""A""#, r#""B""#);
    for (log, without, expected) in [
        (&both, &[][..], 1),
        (&both, &["--without", "B"], 0),
        (&own, &["--without", "A"], 2),
        (&own, &["--without", "B"], 2),
    ] {
        let (code, said) = check(block, &[("log.jsonl", log)], without);
        assert_eq!(code, Some(expected), "{without:?}: {said}");
    }
}

/// A crash undoes what was not on disk yet, and that shows only when the process starts again, after much that others have done.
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
    fs::write(directory.path().join("m.tla"), model).expect("it can be written");
    let none = Value::Seq([].into_iter().collect());
    // The steps of a life, from what is on disk when it starts.
    let life = |id, from, steps, now| {
        let access = |is_write, value| ("disk", is_write, Value::Int(id), Value::Int(value));
        let accesses = (from..from + steps).flat_map(|n| [vec![], vec![access(false, n), access(true, n + 1)]]);
        let served = accesses.map(|accesses| ("Server", id, "serve", accesses));
        [("Server", id, "start", vec![("clock", false, none.clone(), Value::Int(now))])]
            .into_iter()
            .chain(served)
            .collect::<Vec<Recorded>>()
    };
    let first = [life(1, 0, 30, 1), life(2, 0, 90, 2), life(3, 0, 90, 3)];
    let lives = first.into_iter().chain([life(2, 90, 3, 4), life(3, 90, 3, 5), life(1, 0, 3, 6)]);
    for (at, steps) in lives.enumerate() {
        let mut records = log_of(&steps);
        records.retain(|record| !matches!(record, Record::Ended(..)));
        for record in &mut records {
            if let Record::Step(step) = record {
                step.time += 1_000 * at as i64;
            }
        }
        write(&directory.path().join(format!("{at}.steps")), &records);
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_mpcal"));
    let output =
        command.args(["trace", "check", "--max-states", "5000", "m.tla", "."]).current_dir(&directory).output();
    let said = text(&output.expect("the command runs"));
    assert!(said.contains("crashes have undone 59 of them"), "{said}");
}

/// What a step has read that a crash then undid is gone: no later step finds it before what was sent after it.
#[test]
fn what_undone_steps_read_is_lost() {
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
    fs::write(directory.path().join("m.tla"), model).expect("it can be written");
    let none = Value::Seq([].into_iter().collect());
    let sent = (1..=400).map(|n| ("Writer", 1, "send", vec![("out", true, none.clone(), Value::Int(n))]));
    let start = || ("Reader", 2, "start", vec![]);
    let served = |n| {
        let accesses = vec![("inbox", false, none.clone(), Value::Int(n)), ("log", true, none.clone(), none.clone())];
        ("Reader", 2, "serve", accesses)
    };
    // The first life has written what it read up to 200, but only that up to 180 was on disk.
    let mut second = vec![start(), served(201)];
    let kept = Value::Seq((1..=180).map(Value::Int).collect());
    second[1].3.insert(0, ("log", false, none.clone(), kept));
    let lives = [
        sent.collect(),
        [start()].into_iter().chain((1..=200).map(served)).collect(),
        second.into_iter().chain((202..=400).map(served)).collect::<Vec<Recorded>>(),
    ];
    for (at, steps) in lives.iter().enumerate() {
        let mut records = log_of(steps);
        records.retain(|record| !matches!(record, Record::Ended(..)));
        for (n, record) in records.iter_mut().enumerate() {
            let Record::Step(step) = record else { continue };
            // They are written while they are read.
            step.time = 10 * n as i64 + [0, 5, 2_015][at];
            // What is long is not repeated.
            step.accesses
                .iter_mut()
                .filter(|access| access.is_write && &*access.parameter == "log")
                .for_each(|access| access.value = None);
        }
        write(&directory.path().join(format!("{at}.steps")), &records);
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_mpcal"));
    let output =
        command.args(["trace", "check", "--max-states", "3000", "m.tla", "."]).current_dir(&directory).output();
    let said = text(&output.expect("the command runs"));
    assert!(said.contains("crashes have undone 20 of them"), "{said}");
}

/// Some write, some read.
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

/// Histories of a black box are explained by a model of it if and only if they are linearizable.
#[test]
fn operations_of_a_black_box_are_explained_if_they_have_an_order() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let write = |name: &str, text: &str| fs::write(directory.path().join(name), text).expect("it can be written");
    for file in ["register.tla", "register.cfg"] {
        fs::copy(fixtures("book").join(file), directory.path().join(file)).expect("it can be copied");
    }
    let (mut random, mut counts) = (fastrand::Rng::with_seed(7), [0, 0]);
    for _ in 0..60 {
        let (mut history, mut lines) = (Vec::new(), String::new());
        for client in 1..=3 {
            let mut now = random.i64(1..10);
            for n in 1..=3 {
                let (called, returned) = (now, now + random.i64(1..30));
                now = returned + random.i64(1..10);
                let (is_write, value) = (random.bool(), random.i64(0..3));
                let returned = (n < 3 || random.bool()).then_some(returned);
                let time = returned.map_or(String::new(), |time| format!("\"time\": {time}, "));
                let access = if is_write { "write" } else { "read" };
                // Nobody knows what was read if no answer came.
                let known =
                    if is_write || returned.is_some() { format!(", \"value\": {value}") } else { String::new() };
                lines += &format!(
                    "{{\"archetype\": \"Client\", \"id\": {client}, \"label\": \"operation\", \"called\": {called}, {time}\
                     \"accesses\": [{{\"{access}\": \"register\"{known}}}]}}\n"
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
        let mut command = Command::new(env!("CARGO_BIN_EXE_mpcal"));
        command.args(["trace", "check", "register.tla", "history.jsonl"]).current_dir(directory.path());
        let output = command.output().expect("the command runs");
        let is_linearizable = matches!(linearize(&Register, &history, Duration::MAX), Verdict::Linearizable(_));
        assert_eq!(output.status.code(), Some(i32::from(!is_linearizable)), "{lines}{}", text(&output));
        counts[usize::from(is_linearizable)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 10), "{counts:?}");
}

/// The model has one queue, so the first message was sent last there. Of the orders in between, a search cannot try all.
#[test]
fn a_message_that_many_have_overtaken_is_explained() {
    let block = "mapping macro Link {
          read { await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; }; }
          write { yield Append($variable, $value); } }
        archetype A(ref net[_]) { go: while (TRUE) { net[0] := self; hear: with (m = net[self]) { skip; }; }; }
        archetype B(ref net[_]) { go: while (TRUE) { with (m = net[0]) { net[m] := m; }; }; }
        variables net = [p \\in 0..3 |-> <<>>];
        process (a \\in 1..3) == instance A(ref net[_]) mapping net[_] via Link;
        process (b = 0) == instance B(ref net[_]) mapping net[_] via Link;";
    let access = |how: &str, index: u32, value: u32| format!(r#"{{"{how}":"net","index":{index},"value":{value}}}"#);
    let send = |id| ("A", id, "go", access("write", 0, id));
    let answer = |id| ("B", 0, "go", format!("{},{}", access("read", 0, id), access("write", id, id)));
    let round = |id| [send(id), answer(id), ("A", id, "hear", access("read", id, id))];
    let others = (0..300).flat_map(|n| round(2 + n % 2));
    let steps = [send(1)].into_iter().chain(others).chain([answer(1)]).enumerate();
    let line = |(time, (archetype, id, label, accesses))| {
        format!(r#"{{"archetype":"{archetype}","id":{id},"label":"{label}","time":{time},"accesses":[{accesses}]}}"#)
            + "\n"
    };
    let (code, said) = check(block, &[("log.jsonl", &steps.map(line).collect::<String>())], &[]);
    assert_eq!(code, Some(0), "{said}");
}
