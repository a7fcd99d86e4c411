//! End-to-end tests of trace validation: the step logs of the running examples are behaviours of their models, and
//! tampered logs are rejected.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use mpcal_runtime::value::Value;
use mpcal_runtime::value::steps::HEAD;
use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::programs::{base_port, command, executables};
use mpcal_tests::recorded::{Access, LoggedStep, Record, log, read, write};
use mpcal_tests::tier::{sample, scale};
use mpcal_tests::{Tools, example_directory, files, mpcal_build, root, text};

/// A run of an example, with the settings that are needed to validate its step logs.
struct Run {
    example: &'static str,
    /// The name of the model's module, if it differs from the example's name.
    model: Option<&'static str>,
    /// The example's command line. `LOGS` is replaced with the directory for step logs.
    arguments: &'static str,
    constants: &'static str,
    /// The variables to pass to `--open`: those that are also used from outside the model.
    open: &'static [&'static str],
    /// The archetypes to pass to `--without`: those of other models that run in the same program.
    without: &'static [&'static str],
    /// The minimum number of steps that the logs must contain.
    steps: usize,
}

const RUN: Run = Run {
    example: "",
    model: None,
    arguments: "",
    constants: "",
    open: &[],
    without: &[],
    steps: 0,
};

const RUNS: &[Run] = &[
    Run {
        example: "locksvc",
        // The number of rounds is fixed in the model.
        arguments: "--quiet --clients 5 --rounds 2",
        constants: "NumClients = 5",
        steps: 70,
        ..RUN
    },
    Run {
        example: "dqueue",
        arguments: "--consumers 3 --items 60",
        constants: "NumConsumers = 3 NumItems = 60",
        steps: 180,
        ..RUN
    },
    Run {
        example: "proxy",
        arguments: "--backends 3 --clients 2 --rounds 20",
        constants: "NumBackends = 3 NumClients = 2 Rounds = 20",
        steps: 280,
        ..RUN
    },
    Run {
        example: "echo",
        constants: "NumCallers = 3 Rounds = 1000",
        steps: 9000,
        ..RUN
    },
    // One node is Byzantine.
    Run {
        example: "bracha",
        arguments: "--broadcasts 1",
        constants: r#"NumNodes = 4 NumBroadcasts = 1 Liars = {4} Values = {"news 1", "lies", "forged"}"#,
        open: &["wish"],
        steps: 10,
        ..RUN
    },
    Run {
        example: "simplex",
        arguments: "--entries 2",
        constants: r#"NumNodes = 4 NumSlots = 8 NumReaders = 4 Hasty = {} Silent = {} Liars = {4}
            Values = {"news 1 of node 1", "news 1 of node 2", "news 1 of node 3", "lies", "forged", ""}"#,
        open: &["wish"],
        steps: 15,
        ..RUN
    },
    // Replicas merge states outside critical sections.
    Run {
        example: "counter",
        arguments: "--changes 100",
        constants: "NumNodes = 3 Changes = 1000",
        open: &["wishes"],
        steps: 400,
        ..RUN
    },
    // Nodes are partitioned and killed.
    Run {
        example: "shopcart",
        arguments: "--changes 30",
        constants: "NumNodes = 3 Items = {} Changes = 1000 Crashes = 1000",
        open: &["wishes"],
        steps: 40,
        ..RUN
    },
    Run {
        example: "shcounter",
        arguments: "--counts 20",
        constants: "NumNodes = 3 Counts = 1000",
        open: &["wishes"],
        steps: 200,
        ..RUN
    },
    Run {
        example: "replicatedkv",
        arguments: "--users 2 --commands 40",
        constants: "NumReplicas = 3 Commands = 1000",
        open: &["wishes"],
        steps: 200,
        ..RUN
    },
    // A server is killed and restarts.
    Run {
        example: "pbkv",
        arguments: "--clients 2 --commands 60 --kills 2",
        constants: "NumClients = 2 Together = 256 Keys = {} Commands = 1000 Doubts = 1000 Delays = 1000",
        open: &["users"],
        steps: 250,
        ..RUN
    },
    // A server is killed here too, and restarts with different files.
    Run {
        example: "loadbalancer",
        arguments: "--fetches 8",
        constants: "NumServers = 3 NumClients = 4 Tries = 100 Parts = {a, b} A = a B = b Wishes = 1000 Faults = 1000",
        open: &["wishes", "files"],
        steps: 80,
        ..RUN
    },
    // The examples `nested` and `modular` each run two models together.
    Run {
        example: "nested",
        arguments: "--visits 30",
        constants: "NumDesks = 3 Names = {} Visits = 1000",
        open: &["visits", "signatures"],
        without: &["Replica"],
        steps: 60,
        ..RUN
    },
    Run {
        example: "nested",
        model: Some("growset"),
        arguments: "--visits 30",
        constants: "NumReplicas = 3 Elements = {} Additions = 1000",
        open: &["requests"],
        without: &["Desk"],
        steps: 60,
    },
    Run {
        example: "modular",
        model: Some("consensus"),
        arguments: "--clients 2 --rounds 2",
        constants: "NumServers = 3 Terms = 0 Places = 1 Commands = {} Heartbeats = TRUE Crashes = 100",
        open: &["agreement"],
        without: &["Replica"],
        steps: 200,
    },
    Run {
        example: "modular",
        model: Some("store"),
        arguments: "--clients 2 --rounds 2",
        constants: "NumReplicas = 3 NumClients = 6 Rounds = 2 Places = 1 Commands = {} Crashes = 100",
        open: &["agreement", "clients"],
        without: &["Server"],
        steps: 100,
    },
    // Servers are killed, restart, transfer leadership and leave the cluster.
    Run {
        example: "raftkv",
        arguments: "--clients 2 --writes 15 --step-log LOGS",
        open: &["requests", "replies", "origins", "changes", "marks"],
        steps: 500,
        ..RUN
    },
];

impl Run {
    /// Runs the example and returns a directory with its step logs and the configuration `trace.cfg`.
    fn record(&self) -> tempfile::TempDir {
        let directory = tempfile::tempdir().expect("a directory can be made");
        let logs = directory.path().display().to_string();
        let arguments = format!(
            "{} --base-port {}",
            self.arguments.replace("LOGS", &logs),
            base_port()
        );
        let mut command = command(self.example, &arguments);
        if !self.arguments.contains("LOGS") {
            command.env("MPCAL_STEP_LOG", logs);
        }
        let output = command.output().expect("the example runs");
        assert!(
            output.status.success(),
            "{}: {}",
            self.example,
            text(&output)
        );
        let shipped = fs::read_to_string(example_directory(self.example).join("trace.cfg"));
        let config = shipped.unwrap_or_else(|_| {
            let invariant = if self.example == "locksvc" {
                "INVARIANT MutualExclusion\n"
            } else {
                ""
            };
            let constants = format!("{} defaultInitValue = defaultInitValue", self.constants);
            format!("SPECIFICATION Spec\nCONSTANTS {constants}\n{invariant}")
        });
        fs::write(directory.path().join("trace.cfg"), config).expect("the file can be written");
        directory
    }

    /// Returns the path of the model.
    fn module(&self) -> PathBuf {
        example_directory(self.example).join(format!("{}.tla", self.model.unwrap_or(self.example)))
    }

    /// Runs `trace check` on the step logs in `directory`, and returns its exit code and JSON report.
    fn check(
        &self,
        directory: &Path,
        extra_arguments: &[&str],
    ) -> (Option<i32>, serde_json::Value) {
        let mut command = mpcal_build("trace check --message-format json --config");
        command.arg(directory.join("trace.cfg"));
        let open = self.open.iter().flat_map(|variable| ["--open", variable]);
        let without = self
            .without
            .iter()
            .flat_map(|archetype| ["--without", archetype]);
        command
            .args(open)
            .args(without)
            .args(extra_arguments)
            .arg(self.module())
            .arg(directory);
        let output = command.run();
        let report = serde_json::from_slice(&output.stdout);
        (
            output.status.code(),
            report.unwrap_or_else(|e| panic!("{}: {e}: {}", self.example, text(&output))),
        )
    }
}

#[test]
fn step_logs_of_the_examples_are_valid() {
    for run in RUNS
        .iter()
        .filter(|run| executables().contains_key(run.example))
    {
        let directory = run.record();
        let (code, report) = run.check(directory.path(), &[]);
        assert_eq!(code, Some(0), "{}: {report}", run.example);
        let steps = report["steps"].as_u64().expect("`steps` is a number") as usize;
        assert!(steps >= run.steps, "{}: {report}", run.example);
        println!("{}: {report}", run.module().display());
    }
}

/// A description of a bug, and a function that edits a step log to look as if the system had that bug.
type Sabotage = (&'static str, fn(&mut Vec<Record>, &[usize]));

/// Bugs that any system can have. Each function gets the log's records and the indices of the records that are steps.
const SABOTAGES: &[Sabotage] = &[
    ("a step is skipped", |records, steps| {
        drop(records.remove(steps[20]))
    }),
    ("a step is taken twice", |records, steps| {
        records.insert(steps[20], records[steps[20]].clone())
    }),
    ("two steps of a process are swapped", |records, steps| {
        let process_of = |at: &usize| step(&records[*at]).process.clone();
        let pair = steps.windows(2).rev().find(|pair| {
            process_of(&pair[0]) == process_of(&pair[1]) && records[pair[0]] != records[pair[1]]
        });
        let pair = pair.expect("a process takes two steps in a row").to_vec();
        records.swap(pair[0], pair[1]);
    }),
    ("a message is read that was never sent", |records, steps| {
        change(records, steps, false, &|_| Value::Int(77))
    }),
    ("a wrong value is written", |records, steps| {
        change(records, steps, true, &|_| Value::Int(76))
    }),
    ("a write goes to a wrong index", |records, steps| {
        let at = find(records, steps, true);
        step_mut(&mut records[at])
            .accesses
            .iter_mut()
            .for_each(|access| access.index = Value::Int(99));
    }),
    ("a step has an extra read", |records, steps| {
        let at = find(records, steps, false);
        let accesses = &mut step_mut(&mut records[at]).accesses;
        let more = accesses[0].clone();
        accesses.push(Access {
            value: Some(Value::Int(78)),
            ..more
        });
    }),
    ("a write is omitted", |records, steps| {
        let at = find(records, steps, true);
        step_mut(&mut records[at])
            .accesses
            .retain(|access| !access.is_write);
    }),
    ("a step has a wrong label", |records, steps| {
        let labels: Vec<_> = steps
            .iter()
            .map(|at| step(&records[*at]).label.clone())
            .collect();
        let at = steps[steps.len() / 2];
        let other = labels
            .into_iter()
            .find(|label| *label != step(&records[at]).label)
            .expect("there are several labels");
        step_mut(&mut records[at]).label = other;
    }),
    (
        "a step is attributed to a wrong process",
        |records, steps| {
            // Pick a step of an archetype with several processes. Process 0 is the only one that runs its archetype.
            let later = &steps[steps.len() / 2..];
            let at = *later
                .iter()
                .find(|at| step(&records[**at]).process.1 != Value::Int(0))
                .expect("a client has a step");
            let original = step(&records[at]).clone();
            let is_like = |other: &&usize| step(&records[**other]).process.0 == original.process.0;
            let other = steps
                .iter()
                .filter(is_like)
                .map(|at| step(&records[*at]).process.clone())
                .find(|p| *p != original.process);
            step_mut(&mut records[at]).process =
                other.expect("another process runs the same archetype");
        },
    ),
];

fn step(record: &Record) -> &LoggedStep {
    match record {
        Record::Step(step) => step,
        Record::Withdrawn(..)
        | Record::Ended(..)
        | Record::Merge(_)
        | Record::Digest(_)
        | Record::Epoch(_) => {
            panic!("the record is not a step")
        }
    }
}

fn step_mut(record: &mut Record) -> &mut LoggedStep {
    match record {
        Record::Step(step) => step,
        Record::Withdrawn(..)
        | Record::Ended(..)
        | Record::Merge(_)
        | Record::Digest(_)
        | Record::Epoch(_) => {
            panic!("the record is not a step")
        }
    }
}

/// Returns the index of the first step in the second half of the log that has a write, or a read if `is_write` is
/// `false`.
fn find(records: &[Record], steps: &[usize], is_write: bool) -> usize {
    let mut later = steps[steps.len() / 2..].iter();
    *later
        .find(|at| {
            step(&records[**at])
                .accesses
                .iter()
                .any(|a| a.is_write == is_write)
        })
        .expect("such a step exists")
}

fn change(
    records: &mut [Record],
    steps: &[usize],
    is_write: bool,
    value: &dyn Fn(&Value) -> Value,
) {
    let at = find(records, steps, is_write);
    for access in step_mut(&mut records[at])
        .accesses
        .iter_mut()
        .filter(|a| a.is_write == is_write)
    {
        access.value = access.value.as_ref().map(value);
    }
}

#[test]
fn sabotaged_logs_are_rejected() {
    for run in &RUNS[..scale(1, 2)] {
        let directory = run.record();
        let logs = files(directory.path(), "steps");
        let [log]: &[PathBuf] = &logs[..] else {
            panic!("{}: expected exactly one step log", run.example)
        };
        let original = read(log);
        write(log, &original);
        let (code, report) = run.check(directory.path(), &[]);
        assert_eq!(code, Some(0), "{}, not sabotaged: {report}", run.example);
        for (description, sabotage) in SABOTAGES {
            let mut records = original.clone();
            let is_step = |at: &usize| matches!(records[*at], Record::Step(_));
            let steps: Vec<usize> = (0..records.len()).filter(is_step).collect();
            sabotage(&mut records, &steps);
            assert_ne!(records, original, "{description}");
            write(log, &records);
            let (code, report) = run.check(directory.path(), &["--max-states", "20000"]);
            let explained = report["explained"].as_u64();
            println!(
                "{}, {description}: {} after {explained:?} of {} steps",
                run.example,
                report["verdict"],
                steps.len()
            );
            assert!(
                code == Some(1) && explained.is_some_and(|n| n < steps.len() as u64),
                "{}, {description}: {report}",
                run.example
            );
        }
    }
}

/// A description of a bug in a raftkv server, and a function that edits the server's step log to show that bug. The
/// function returns `false` if the log has no suitable step.
type ServerBug = (&'static str, fn(&mut Vec<Record>) -> bool);

const SERVER_BUGS: &[ServerBug] = &[
    ("a leader announces too high a commit index", |log| {
        falsify(log, "send", "commit", &|n| added(n, 1))
    }),
    ("an entry is not sent", |log| {
        falsify(log, "send", "entries", &|_| {
            Value::Seq([].into_iter().collect())
        })
    }),
    ("a message has a wrong term", |log| {
        falsify(log, "send", "term", &|n| added(n, 1))
    }),
    ("a follower acknowledges entries that it lacks", |log| {
        falsify(log, "send", "index", &|n| added(n, 1))
    }),
    ("an answer has a stale version", |log| {
        falsify(log, "answer", "version", &|n| added(n, -1))
    }),
    ("an entry is not persisted", |log| drop_write(log, "log")),
    ("a vote is not persisted", |log| drop_write(log, "vote")),
    ("a command is answered before a quorum has it", |log| {
        answer_at_once(log, true)
    }),
    (
        "a read is answered before a quorum has confirmed the leader",
        |log| answer_at_once(log, false),
    ),
    ("a command is answered twice", |log| {
        let answer = answer(log, true);
        answer.is_some_and(|at| {
            log.insert(at, log[at].clone());
            true
        })
    }),
];

fn added(n: &Value, amount: i64) -> Value {
    let Value::Int(n) = n else {
        panic!("{n} is not a number")
    };
    Value::Int(n + amount)
}

/// Returns the indices of the steps that write the parameter `name`, or that read it if `is_write` is `false`.
fn steps_with(log: &[Record], name: &str, is_write: bool) -> Vec<usize> {
    let is_match = |access: &Access| access.is_write == is_write && *access.parameter == *name;
    let has_match = |record: &Record| matches!(record, Record::Step(step) if step.accesses.iter().any(is_match));
    (0..log.len()).filter(|at| has_match(&log[*at])).collect()
}

/// Applies `to` to `field` in a value written by a step that writes the parameter `name`, in the first step where that
/// changes the value. Returns `false` if there is no such step.
fn falsify(log: &mut [Record], name: &str, field: &str, to: &dyn Fn(&Value) -> Value) -> bool {
    steps_with(log, name, true).into_iter().any(|at| {
        let mut written = step_mut(&mut log[at])
            .accesses
            .iter_mut()
            .filter(|access| access.is_write);
        written.any(|access| {
            let changed = access
                .value
                .as_ref()
                .and_then(|value| with_field(value, field, to));
            access.value = changed.clone().or(access.value.take());
            changed.is_some()
        })
    })
}

/// Returns `value` with `to` applied to the first nested field named `field` that `to` changes, or `None` if there is
/// no such field.
fn with_field(value: &Value, field: &str, to: &dyn Fn(&Value) -> Value) -> Option<Value> {
    match value {
        Value::Function(function) => function.iter().find_map(|(key, inner)| {
            let is_field = key == Value::Str(field.into());
            let inner = if is_field {
                Some(to(inner)).filter(|new| new != inner)
            } else {
                with_field(inner, field, to)
            };
            let mut function = function.clone();
            function.insert(key, inner?);
            Some(Value::Function(function))
        }),
        Value::Seq(items) => (0..items.len()).find_map(|at| {
            let mut items: Vec<Value> = items.iter().cloned().collect();
            items[at] = with_field(&items[at], field, to)?;
            Some(Value::Seq(items.into_iter().collect()))
        }),
        _ => None,
    }
}

/// Removes the writes to `name` from the first step that writes it and has more than one access. Returns `false` if
/// there is no such step.
fn drop_write(log: &mut [Record], name: &str) -> bool {
    let Some(at) = steps_with(log, name, true)
        .into_iter()
        .find(|at| step(&log[*at]).accesses.len() > 1)
    else {
        return false;
    };
    step_mut(&mut log[at])
        .accesses
        .retain(|access| !access.is_write || *access.parameter != *name);
    true
}

/// Returns the index of the first step that answers a command, or a read if `is_command` is `false`. Steps that also
/// receive a request are skipped.
fn answer(log: &[Record], is_command: bool) -> Option<usize> {
    let receives = steps_with(log, "requests", false);
    let applies = steps_with(log, "machine", true);
    let mut answers = steps_with(log, "answer", true).into_iter();
    answers.find(|at| !receives.contains(at) && applies.contains(at) == is_command)
}

/// Moves the first answer to directly after the first request. Returns `false` if the log lacks either.
fn answer_at_once(log: &mut Vec<Record>, is_command: bool) -> bool {
    let (Some(answer), Some(request)) = (
        answer(log, is_command),
        steps_with(log, "requests", false).first().copied(),
    ) else {
        return false;
    };
    let step = log.remove(answer);
    log.insert(request + 1, step);
    true
}

#[test]
fn logs_of_faulty_raftkv_servers_are_rejected() {
    let run = RUNS
        .iter()
        .find(|run| run.example == "raftkv")
        .expect("`RUNS` contains raftkv");
    let run = Run {
        arguments: "--clients 2 --writes 10 --step-log LOGS",
        ..*run
    };
    let directory = run.record();
    let logs = files(directory.path(), "steps");
    for (description, sabotage) in sample(SERVER_BUGS, 2) {
        // Sabotage the log with the earliest suitable step, which comes before any server is killed.
        let sabotaged = logs.iter().filter_map(|log| {
            let original = read(log);
            let mut tampered = original.clone();
            let at = sabotage(&mut tampered)
                .then(|| original.iter().zip(&tampered).position(|(a, b)| a != b))??;
            Some((step(&original[at]).time, log, original, tampered))
        });
        let (_, log, original, tampered) = sabotaged
            .min_by_key(|(time, ..)| *time)
            .unwrap_or_else(|| panic!("{description}: no log has a suitable step"));
        write(log, &tampered);
        let (code, report) = run.check(directory.path(), &["--max-states", "500"]);
        println!(
            "{description}: {} after {} of {} steps",
            report["verdict"], report["explained"], report["steps"]
        );
        assert!(
            code == Some(1) && report["explained"].as_u64() < report["steps"].as_u64(),
            "{description}: {report}"
        );
        write(log, &original);
    }
}

/// Returns `true` if TLC finds a behaviour of the model that matches the step logs in `directory`.
fn is_explained_by_tlc(run: &Run, tools: &Tools, directory: &Path) -> bool {
    let file = format!("{}.tla", run.example);
    let output = mpcal_build("trace tla --config")
        .arg(directory.join("trace.cfg"))
        .arg("--directory")
        .arg(directory.join("tlc"))
        .arg(run.module())
        .arg(directory)
        .run();
    output.assert_success();
    tools.translate(&directory.join("tlc"), &file);
    let printed = tools.check(
        &directory.join("tlc"),
        &file,
        &format!("{}.cfg", run.example),
    );
    let is_explained = printed.contains("Unexplained is violated");
    let is_rejected = printed.contains("No error has been found");
    // A sabotaged log can make TLC compare values of different types, which is an error in TLC and counts as a
    // rejection.
    assert!(
        is_explained || is_rejected || printed.contains("equality"),
        "{printed}"
    );
    is_explained
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_agrees_on_step_logs() {
    let tools = Tools::get();
    let arguments = "--consumers 2 --items 15";
    let constants = "NumConsumers = 2 NumItems = 15";
    let run = Run {
        arguments,
        constants,
        ..RUNS[1]
    };
    let directory = run.record();
    let [log]: &[PathBuf] = &files(directory.path(), "steps")[..] else {
        panic!("expected exactly one step log")
    };
    assert!(is_explained_by_tlc(&run, &tools, directory.path()));
    let original = read(log);
    let steps: Vec<usize> = (0..original.len())
        .filter(|at| matches!(original[*at], Record::Step(_)))
        .collect();
    let all = std::env::var_os("ALL_SABOTAGES").is_some();
    for (description, sabotage) in
        SABOTAGES
            .iter()
            .step_by(if all { 1 } else { scale(SABOTAGES.len(), 3) })
    {
        let mut records = original.clone();
        sabotage(&mut records, &steps);
        write(log, &records);
        let (code, report) = run.check(directory.path(), &["--max-states", "20000"]);
        let by_tlc = is_explained_by_tlc(&run, &tools, directory.path());
        println!("{description}: {}, by TLC: {by_tlc}", report["verdict"]);
        assert!(code == Some(1) && !by_tlc, "{description}: {report}");
    }
}

#[test]
fn harvest_keeps_distinct_runs() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let example = command(
        "dqueue",
        &format!("--consumers 3 --items 40 --base-port {}", base_port()),
    );
    let harvest = |program: &Command| {
        mpcal_build("trace harvest -n 3 --directory")
            .arg(directory.path().join("runs"))
            .arg("--")
            .arg(program.get_program())
            .args(program.get_args())
            .run()
    };
    let output = harvest(&example);
    let printed = text(&output);
    assert!(output.status.success(), "{printed}");
    let run_count = fs::read_dir(directory.path().join("runs"))
        .expect("`runs` can be read")
        .count();
    assert_eq!(
        run_count,
        printed
            .lines()
            .filter(|line| line.ends_with(" steps"))
            .count(),
        "{printed}"
    );
    // A second harvest must not overwrite the saved runs.
    assert_eq!(harvest(&example).status.code(), Some(2));
}

#[test]
fn step_logs_export_to_shiviz_itf_and_html() {
    let run = &RUNS[1];
    let directory = run.record();
    let output = mpcal_build("trace show --shiviz")
        .arg(directory.path())
        .run();
    let printed = text(&output);
    let events: Vec<&str> = printed.lines().skip(2).collect();
    assert!(
        events.len() >= 2 * run.steps && events.len().is_multiple_of(2),
        "{printed}"
    );
    // A consumer that receives an item has the supplier in its vector clock.
    let clocks = events
        .iter()
        .step_by(2)
        .filter_map(|line| line.split_once(' '));
    let after_supplier =
        clocks.filter(|(host, clock)| host.starts_with("Worker") && clock.contains("Supplier"));
    assert!(after_supplier.count() >= 60, "{printed}");

    let trace = directory.path().join("run.itf.json");
    let (code, report) = run.check(directory.path(), &["--itf", &trace.display().to_string()]);
    let trace: serde_json::Value =
        serde_json::from_slice(&fs::read(trace).expect("the ITF file exists"))
            .expect("the output is JSON");
    let steps = report["steps"].as_u64();
    let states = trace["states"].as_array().expect("the trace has states");
    assert!(
        code == Some(0) && steps == Some(states.len() as u64 - 1),
        "{report}"
    );
    let first = states[1]["#meta"]["step"].as_str();
    assert!(
        first.is_some_and(|step| step.ends_with(") takes ask")),
        "{first:?}"
    );

    let [log]: &[PathBuf] = &files(directory.path(), "steps")[..] else {
        panic!("expected exactly one step log")
    };
    let mut records = read(log);
    let steps: Vec<usize> = (0..records.len())
        .filter(|at| matches!(records[*at], Record::Step(_)))
        .collect();
    records.remove(steps[20]);
    write(log, &records);
    let page = directory.path().join("why.html");
    let (code, _) = run.check(
        directory.path(),
        &[
            "--max-states",
            "20000",
            "--html",
            &page.display().to_string(),
        ],
    );
    let page = fs::read_to_string(page).expect("there is a page");
    assert!(
        code == Some(1)
            && page.contains(r#""kind":"rejected","lane""#)
            && page.contains("Supplier(0)"),
        "{page}"
    );
}

#[test]
fn malformed_step_logs_are_rejected() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let path = directory.path().join("1.steps");
    let check = |bytes: &[u8]| {
        fs::write(&path, bytes).expect("the file can be written");
        mpcal_build("trace show")
            .arg(directory.path())
            .run()
            .code_and_text()
    };
    let frame = |frame: &[u8]| log(&[&(frame.len() as u32).to_le_bytes(), frame].concat());
    for (bytes, expected) in [
        (&b"something else"[..], "not a step log"),
        (&b"mpcal st"[..], "the logs contain no steps"),
        (&log(&u32::MAX.to_le_bytes()), "exceeds the limit"),
        (&[HEAD, &[7; 20]].concat(), "corrupt step log"),
        (&frame(&[9, 9, 9]), "corrupt step log"),
        (
            &log(&[&100u32.to_le_bytes()[..], &[0; 20]].concat()),
            "the logs contain no steps",
        ),
    ] {
        let (code, text) = check(bytes);
        assert!(
            code == Some(2) && text.contains(expected),
            "{expected}: {text}"
        );
    }
}

/// With `MPCAL_STEP_LOG_REFUSALS`, the log also records blocked attempts, which show what a process is waiting for.
#[test]
fn blocked_attempts_are_recorded_on_request() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let arguments = format!("--quiet --clients 2 --rounds 2 --base-port {}", base_port());
    let mut run = command("locksvc", &arguments);
    let output = run
        .env("MPCAL_STEP_LOG", directory.path())
        .env("MPCAL_STEP_LOG_REFUSALS", "1")
        .output();
    assert!(output.expect("the example runs").status.success());
    let show = |more: &[&str]| {
        let output = mpcal_build("trace show")
            .args(more)
            .arg(directory.path())
            .run();
        text(&output)
    };
    let printed = show(&[]);
    assert!(
        printed.contains("LockClient(1) granted blocked; a read of network[1]\n"),
        "{printed}"
    );
    // The blocked attempts do not affect validation, in the binary or in the JSON format.
    let lines = show(&["--message-format", "json"]);
    let file = directory.path().join("steps.jsonl");
    fs::write(&file, &lines).expect("the file can be written");
    let config = directory.path().join("trace.cfg");
    fs::write(
        &config,
        "SPECIFICATION Spec CONSTANTS NumClients = 2 defaultInitValue = defaultInitValue",
    )
    .expect("the file can be written");
    for logs in [directory.path(), &file] {
        let output = mpcal_build("trace check --config")
            .arg(&config)
            .arg(root().join("examples/locksvc/locksvc.tla"))
            .arg(logs)
            .run();
        assert!(output.status.success(), "{}\n{lines}", text(&output));
    }
}
