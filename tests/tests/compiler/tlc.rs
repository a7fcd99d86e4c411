//! Tests that run TLC on the compiler's PlusCal and TLA+ translations.
//!
//! A fixture must have the states of its twin in plain PlusCal, and TLC must find the bugs injected into the examples.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use mpcal_test_support::CommandExt;
use mpcal_tests::checkers::assert_reduce_agrees;
use mpcal_tests::fixture::Fixture;
use mpcal_tests::tier::{is_nightly, sample};
use mpcal_tests::{Tools, distinct_states, examples, files, fixtures, mpcal_build, name, root};

/// Runs `mpcal-build` and asserts that it succeeds.
#[track_caller]
fn command(directory: &Path, arguments: &[&str]) {
    let output = mpcal_build("").args(arguments).run_in(directory);
    assert!(
        output.status.success(),
        "{arguments:?}: {}",
        mpcal_tests::text(&output)
    );
}

fn translate(directory: &Path, file: &str) {
    command(directory, &["pluscal", file]);
}

/// Translates a module directly to TLA+, without PlusCal, and returns TLC's output for it.
fn check_direct_translation(tools: &Tools, directory: &Path, name: &str, config: &str) -> String {
    let file = format!("{name}.tla");
    command(directory, &["tla", &file]);
    tools.check(directory, &file, config)
}

/// Returns the number of lines of a model's formatted block and of its PlusCal translation.
///
/// In the block, an archetype counts once per instance, a procedure once per copy in the translation, and a mapping
/// macro once.
fn sizes(path: &Path) -> (usize, usize) {
    let text = fs::read_to_string(path).expect("the model exists");
    let lines = |text: &str, from: &str, to: &str| {
        let inside = text
            .lines()
            .skip_while(|l| !l.contains(from))
            .skip(1)
            .take_while(|l| !l.contains(to));
        inside
            .filter(|l| !l.trim().is_empty() && !l.trim().starts_with("\\*"))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let laid_out = mpcal_build::format("model.tla", &text).unwrap_or_else(|e| panic!("{e}"));
    let block = lines(&laid_out, "--mpcal", "BEGIN PLUSCAL");
    let translation = lines(&text, "--algorithm", "END PLUSCAL");
    let copies_of = |unit: &str| {
        if let Some(name) = unit
            .strip_prefix("archetype ")
            .and_then(|r| r.split('(').next())
        {
            return block
                .iter()
                .filter(|l| l.contains(&format!("instance {name}(")))
                .count();
        }
        let Some(name) = unit
            .strip_prefix("procedure ")
            .and_then(|r| r.split('(').next())
        else {
            return 1;
        };
        let is_copy = |l: &&String| {
            let rest = l
                .trim()
                .strip_prefix("procedure ")
                .and_then(|l| l.strip_prefix(name));
            rest.is_some_and(|rest| {
                rest.trim_start_matches(|c: char| c.is_ascii_digit())
                    .starts_with('(')
            })
        };
        translation.iter().filter(is_copy).count()
    };
    let mut count = 0;
    let mut copies = 1;
    for line in &block {
        if ["archetype ", "procedure "]
            .iter()
            .any(|unit| line.trim().starts_with(unit))
        {
            copies = copies_of(line.trim()).max(1);
        }
        count += copies;
        if line == "  }" {
            copies = 1;
        }
    }
    (count, translation.len())
}

/// Returns a module with a critical section of `count` statements.
fn long_label(name: &str, statement: &dyn Fn(usize) -> String, count: usize) -> String {
    let body: String = (0..count)
        .map(|n| format!("      {}\n", statement(n)))
        .collect();
    format!(
        "---- MODULE {name} ----\nEXTENDS Naturals, Sequences, TLC\n(*\n--mpcal {name} {{\n  \
         archetype A(ref x, ref y) variables k = 0; {{\n    start:\n{body}    finish: assert k >= 0;\n  }}\n  \
         variables x = 0, y = 1;\n  process (p \\in 1..2) == instance A(ref x, ref y);\n}}\n\
         \\* BEGIN PLUSCAL TRANSLATION\n\\* END PLUSCAL TRANSLATION\n*)\n\
         \\* BEGIN TRANSLATION\n\\* END TRANSLATION\n====\n"
    )
}

/// The translation grows linearly: a critical section of 200 statements becomes about twice as long as one of 100.
/// `pcal.trans` and TLC accept both.
fn long_labels_stay_linear(tools: Option<&Tools>) {
    let statements: &[(&str, &dyn Fn(usize) -> String)] = &[
        ("ifs", &|n| {
            format!(
                "if (x % {} = 0) {{ x := x + 1; }} else {{ y := (y + x) % 7; }};",
                n + 2
            )
        }),
        ("eithers", &|n| {
            format!("either {{ x := (x + {n}) % 3; }} or {{ y := (y + 1) % 2; }};")
        }),
        ("assigns", &|n| {
            format!("x := (x + {n}) % 5; y := (y * x + k) % 11; k := x + y;")
        }),
        ("withs", &|n| {
            format!(
                "with (z \\in {{1, {}}}) {{ x := (x + z) % 4; await y <= 7; y := (y + z) % 3; }};",
                n % 3
            )
        }),
        // TLC compares the outcomes of a choice, and cannot compare a number with a sequence.
        ("kinds", &|n| {
            format!("either {{ y := x; }} or {{ y := <<x>>; }}; x := (x + {n}) % 3;")
        }),
    ];
    let directory = tempfile::tempdir().expect("a directory can be made");
    let translated = |name: &str, statement: &dyn Fn(usize) -> String, count: usize| {
        let path = directory.path().join(format!("{name}.tla"));
        fs::write(&path, long_label(name, statement, count)).expect("a file can be written");
        translate(directory.path(), &format!("{name}.tla"));
        // Bytes, because lines would hide a growing indentation.
        fs::read(&path).expect("the model can be read").len()
    };
    fs::write(directory.path().join("all.cfg"), "SPECIFICATION Spec\n")
        .expect("a file can be written");
    for (name, statement) in statements {
        let mut times = Vec::new();
        let mut bytes = Vec::new();
        for count in [100, 200] {
            bytes.push(translated(name, statement, count));
            let Some(tools) = tools.filter(|_| is_nightly() || (*name, count) == ("kinds", 100))
            else {
                continue;
            };
            let start = Instant::now();
            tools.translate(directory.path(), &format!("{name}.tla"));
            let output = tools.check(directory.path(), &format!("{name}.tla"), "all.cfg");
            times.push(start.elapsed().as_secs_f32());
            assert!(
                output.contains("No error has been found"),
                "{name} of {count}: {output}"
            );
        }
        println!("{name}: {bytes:?} bytes, {times:.1?} seconds for pcal.trans and TLC");
        assert!(bytes[1] * 10 <= bytes[0] * 22, "{name}: {bytes:?}");
    }
}
mpcal_tests::test_with_tlc!(long_labels_stay_linear);

#[test]
fn each_model_has_a_twin() {
    for Fixture { name, path, .. } in &Fixture::all("models") {
        let twin = path.with_file_name(format!("{name}_twin.tla"));
        assert!(
            twin.is_file(),
            "beside {name}.tla, add {name}_twin.tla: the same in plain PlusCal, written by hand"
        );
    }
}

/// Each model has as many states as its hand-written plain PlusCal twin, both through PlusCal and when translated
/// directly to TLA+.
#[test]
#[cfg_attr(not(tlc_2_15), ignore = "needs TLC 2.15 in TLA2TOOLS_JAR, and Java")]
fn models_reach_the_states_of_their_twins() {
    let tools = Tools::get();
    let models = Fixture::all("models");
    let directory = tempfile::tempdir().expect("a directory can be made");
    let write = |name: &str, text: &str| {
        fs::write(directory.path().join(name), text).expect("a file can be written")
    };
    let community = files(&root().join("mpcal-compiler/src/front/community"), "tla");
    for path in [
        files(&fixtures("models"), "tla"),
        files(&fixtures("models/modules"), "tla"),
        community,
    ]
    .concat()
    {
        fs::copy(
            &path,
            directory
                .path()
                .join(path.file_name().expect("a file has a name")),
        )
        .expect("the file can be copied");
    }
    write(
        "all.cfg",
        "SPECIFICATION Spec\nCONSTANT defaultInitValue = defaultInitValue\n",
    );
    let explored = sample(models.iter().map(|fixture| &fixture.name), 8);
    let mut lengths = Vec::new();
    for Fixture { name, text, .. } in &models {
        command(directory.path(), &["pluscal", &format!("{name}.tla")]);
        lengths.push(sizes(&directory.path().join(format!("{name}.tla"))));
        if !explored.contains(&name) {
            // TLC explores every algorithm in the directory.
            for file in [format!("{name}.tla"), format!("{name}_twin.tla")] {
                fs::remove_file(directory.path().join(file)).expect("the file was copied");
            }
            continue;
        }
        let directly = format!("{name}_directly");
        write(
            &format!("{directly}.tla"),
            &text.replace(&format!("MODULE {name} "), &format!("MODULE {directly} ")),
        );
        command(directory.path(), &["tla", &format!("{directly}.tla")]);
    }
    for fixture in models
        .iter()
        .filter(|fixture| fixture.configuration().is_some())
    {
        let fixture_config = fs::read_to_string(
            fixture
                .configuration()
                .expect("the fixture has a configuration"),
        )
        .expect("the file can be read");
        for name in ["", "_twin", "_directly"].map(|kind| format!("{}{kind}.cfg", fixture.name)) {
            write(&name, &fixture_config);
        }
    }
    let results = tools.sizes(directory.path());
    println!("model                MPCal PlusCal ratio states");
    for (fixture, (model, translation)) in models.iter().zip(lengths) {
        let name = &fixture.name;
        let ratio = translation as f32 / model as f32;
        println!(
            "{name:20} {model:4} {translation:4} {ratio:5.2} {:7}",
            fixture.states()
        );
        let long = fixture.expected("long").is_some();
        assert!(
            long || ratio <= 1.5,
            "{name}: {translation} lines of PlusCal for {model}, see `long` of fixtures"
        );
        if !explored.contains(&name) {
            continue;
        }
        for name in ["", "_twin", "_directly"].map(|kind| format!("{name}{kind}")) {
            let states = results
                .get(&name)
                .map(|result| result.as_ref().map(|sizes| sizes.states));
            assert_eq!(states, Some(Ok(fixture.states())), "{name}");
        }
    }
}

/// `pcal.trans` does not restore a procedure's parameters after a tail call, so the calling activation would continue
/// with the parameters of the one that has ended. The translation must avoid that, because the interpreter and the
/// generated Rust keep parameters per activation.
fn parameters_are_restored_after_tail_calls(tools: Option<&Tools>) {
    const MODEL: &str = r"---- MODULE restores ----
EXTENDS Naturals, Sequences, TLC
(*
--mpcal restores {
  variables seen = <<>>;
  procedure Note(k) { note: seen := Append(seen, k); return; }
  procedure Down(n) {
    down: if (n > 0) { call Down(n - 1); };
    up: seen := Append(seen, 10 + n); call Note(n); return;
  }
  procedure Ping(n) { ping: if (n > 0) { call Pong(n - 1); return; }; stop: return; }
  procedure Pong(n) { pong: call Ping(n); return; }
  process (P = 1) { start: call Down(1); then: call Ping(2); done: assert seen = <<10, 0, 11, 1>>; }
}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION
====
";
    let explored = mpcal_build::Config::new()
        .explore(MODEL, &HashMap::new(), 100)
        .expect("the assertion holds");
    assert_eq!((explored.ends.len(), explored.stuck), (1, 0));
    let directory = tempfile::tempdir().expect("a directory can be made");
    fs::write(directory.path().join("restores.tla"), MODEL).expect("a file can be written");
    translate(directory.path(), "restores.tla");
    let text =
        fs::read_to_string(directory.path().join("restores.tla")).expect("the model can be read");
    // Procedures that recurse only through tail calls must keep them, so that their stack does not grow.
    assert_eq!(
        (
            text.matches("back:").count(),
            text.matches("call Ping(n);\n      return;").count()
        ),
        (1, 1),
        "{text}"
    );
    let Some(tools) = tools else { return };
    fs::write(
        directory.path().join("all.cfg"),
        "SPECIFICATION Spec\nCONSTANT defaultInitValue = defaultInitValue\n",
    )
    .expect("a file can be written");
    tools.translate(directory.path(), "restores.tla");
    let output = tools.check(directory.path(), "restores.tla", "all.cfg");
    assert!(output.contains("No error has been found"), "{output}");
}
mpcal_tests::test_with_tlc!(parameters_are_restored_after_tail_calls);

/// Models that are too large to check here must at least be accepted by `pcal.trans` and SANY.
#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn larger_models_are_accepted() {
    let tools = Tools::get();
    for path in sample(files(&fixtures("compile"), "tla"), 2) {
        let directory = tempfile::tempdir().expect("a directory can be made");
        let file = path
            .file_name()
            .and_then(|n| n.to_str())
            .expect("a file has a name");
        fs::copy(&path, directory.path().join(file)).expect("the file can be copied");
        translate(directory.path(), file);
        tools.translate(directory.path(), file);
        tools.parse(directory.path(), file);
    }
}

/// A bug that is injected into an example by replacing a piece of its text, and that TLC must find.
struct Fault {
    example: &'static str,
    text: &'static str,
    replacement: &'static str,
    expected_error: &'static str,
}

const FAULTS: &[Fault] = &[
    Fault {
        example: "locksvc",
        // The server grants the lock without checking that it is free.
        text: "if (waiting = <<>>) {",
        replacement: "if (TRUE) {",
        expected_error: "Invariant MutualExclusion is violated",
    },
    Fault {
        example: "dqueue",
        // The producer hands out the same item twice.
        text: "next := next + 1;",
        replacement: "if (next > 2) { next := next + 1; } else { either { next := next + 1; } or { skip; }; };",
        expected_error: "Invariant EachItemOnce is violated",
    },
    Fault {
        example: "proxy",
        // The proxy mistakes a late response for the response to the current request.
        text: "if (message.by = backend /\\ message.to = request.from /\\ message.id = request.id) {",
        replacement: "if (message.by = backend \\/ TRUE) {",
        expected_error: "Invariant AnswersMatch is violated",
    },
    Fault {
        example: "echo",
        // The server replies to an arbitrary caller.
        text: "network[message.from] := message;",
        replacement: "with (somebody \\in Callers) { network[somebody] := message; };",
        expected_error: "Invariant OwnEcho is violated",
    },
    Fault {
        example: "bracha",
        // A node delivers a value that only Byzantine nodes may have vouched for.
        text: "2 * Faults + 1",
        replacement: "Faults",
        expected_error: "Invariant Agreement is violated",
    },
    Fault {
        example: "scheduler",
        // An overdue job does not return to the queue.
        text: "!.queue = Append(@, s.running[w].job)",
        replacement: "!.queue = @",
        expected_error: "Invariant NoJobLost is violated",
    },
    Fault {
        example: "simplex",
        // A node votes to finalize a block although it has voted to skip the block's slot.
        text: "if (skipped < slot) {",
        replacement: "if (TRUE) {",
        expected_error: "Invariant NoFork is violated",
    },
    Fault {
        example: "pbkv",
        // The witness lets both servers continue alone (split brain).
        text: "if (message.epoch > judged) {",
        replacement: "if (TRUE) {",
        expected_error: "Invariant ToldRight is violated",
    },
    Fault {
        example: "consensus",
        // A server announces an entry that is only in its own log, which breaks its guarantee to the other side of the
        // seam.
        text: "await told < length;",
        replacement: "await told < Len(log);",
        expected_error: "Failure of assertion",
    },
    Fault {
        example: "store",
        // A replica assumes that a command is decided only once, which the seam does not guarantee.
        text: "if (~IsDone(sessions, command)) {",
        replacement: "if (TRUE) {",
        expected_error: "Invariant ToldRight is violated",
    },
    Fault {
        example: "replicatedkv",
        // A replica applies a command before it has received all earlier ones.
        text: "             IsEarlier(Earliest(replica), replica, Earliest(other), other)",
        replacement: "             TRUE",
        expected_error: "Invariant AnsweredIsPast is violated",
    },
    Fault {
        example: "counter",
        // The merge is not idempotent: a node that receives a state twice counts it twice.
        text: "Max(ours[node], theirs[node])",
        replacement: "ours[node] + theirs[node]",
        expected_error: "Invariant Lawful is violated",
    },
    Fault {
        example: "shcounter",
        // A node withdraws its promise when a different node aborts.
        text: "} else if (promised = message.from) {",
        replacement: "} else {",
        expected_error: "Invariant NextNumber is violated",
    },
    Fault {
        example: "loadbalancer",
        // A client accepts parts of any version.
        text: "version \\notin {AnyVersion, answer.version}",
        replacement: "FALSE",
        expected_error: "Invariant WholeOrNothing is violated",
    },
    Fault {
        example: "nested",
        // A new signature replaces all earlier ones.
        text: "yield $variable \\cup $value;",
        replacement: "yield $value;",
        expected_error: "Invariant CountedOnce is violated",
    },
    Fault {
        example: "growset",
        // A replica overwrites its own elements with another replica's instead of merging them.
        text: "elements \\cup news[self]",
        replacement: "news[self]",
        expected_error: "Invariant Exact is violated",
    },
    Fault {
        example: "shopcart",
        // A replica adopts all items of another replica, including those that it has seen removed.
        text: "\\cup Unseen(ours, theirs.holds),",
        replacement: "\\cup theirs.holds,",
        expected_error: "Invariant Exact is violated",
    },
    Fault {
        example: "saga",
        // Each attempt has its own idempotency key.
        text: "<<w.id, w.step>>",
        replacement: "<<w.id, w.step, w.attempt>>",
        expected_error: "Invariant NeverChargedTwice is violated",
    },
];

/// Returns the directory of the example that contains `model`.
fn directory_of(model: &str) -> PathBuf {
    let path = examples().into_iter().find(|path| name(path) == model);
    path.and_then(|path| Some(path.parent()?.to_owned()))
        .expect("the example exists")
}

/// Replacements that shrink the constants of configurations that take TLC a long time. `mpcal-build verify` checks the
/// original configuration.
const SMALLER_CONSTANTS: &[(&str, &str)] = &[
    ("Changes = 3", "Changes = 2"),
    ("NumItems = 5", "NumItems = 3"),
];

/// The translation of each example in the repository is up to date and satisfies its properties, and TLC finds the bug
/// in a faulty variant.
fn examples_hold_and_their_faults_are_found(tools: Option<&Tools>) {
    for example in examples() {
        let name = name(&example);
        // For raftkv, `checker/raftkv.rs` has the faults, and `checker/verified.rs` runs TLC on the correct model.
        let has_fault = name == "raftkv" || FAULTS.iter().any(|fault| fault.example == name);
        assert!(
            has_fault,
            "add a fault of {name} that TLC must find to FAULTS"
        );
        let fresh = mpcal_build("pluscal --check").arg(&example).run();
        assert!(
            fresh.status.success(),
            "{name} is stale: {}",
            mpcal_tests::text(&fresh)
        );
    }
    let Some(tools) = tools else { return };
    for fault in FAULTS {
        let file = format!("{}.tla", fault.example);
        let config = format!("{}.cfg", fault.example);
        let source = directory_of(fault.example);
        let copy = mpcal_tests::copy_of_models(&source);
        let text = fs::read_to_string(copy.path().join(&file)).expect("the model can be read");
        let broken = text.replacen(fault.text, fault.replacement, 1);
        assert_ne!(text, broken, "{file}: the fault no longer fits the model");
        for (text, is_correct) in [(&text, true), (&broken, false)] {
            let directory = mpcal_tests::copy_of_models(&source);
            fs::write(directory.path().join(&file), text).expect("a file can be written");
            let mut settings =
                fs::read_to_string(source.join(&config)).expect("the configuration can be read");
            if fault.example == "proxy" && !is_correct {
                // A second request is needed for an answer to be late.
                settings = settings.replace("Rounds = 1", "Rounds = 2");
            }
            // TLC takes several seconds for each example, so CI runs only `verify`, on a part of the correct model.
            if !is_nightly() && fault.example != "echo" {
                fs::write(directory.path().join(&config), settings).expect("a file can be written");
                let output = mpcal_build("verify --allow-deadlock --config")
                    .args([&config, &file])
                    .args(if is_correct {
                        &["--max-states", "5000"][..]
                    } else {
                        &[]
                    })
                    .run_in(directory.path());
                let printed = mpcal_tests::text(&output);
                assert!(printed.contains(" distinct, depth "), "{file}: {printed}");
                assert_eq!(
                    printed.contains("no error was found"),
                    is_correct,
                    "{file}: {printed}"
                );
                continue;
            }
            if let Some((usual, smaller)) = SMALLER_CONSTANTS
                .iter()
                .find(|(usual, _)| is_correct && settings.contains(usual))
            {
                command(
                    &source,
                    &["verify", "--allow-deadlock", "--config", &config, &file],
                );
                settings = settings.replace(usual, smaller);
            }
            fs::write(directory.path().join(&config), settings).expect("a file can be written");
            // Use the same input as `checker/verified.rs`, so that TLC's cached result can be reused.
            let output = check_direct_translation(tools, directory.path(), fault.example, &config);
            if is_correct {
                println!("{}: {:?} states", fault.example, distinct_states(&output));
                assert!(
                    output.contains("No error has been found"),
                    "{file}: {output}"
                );
            } else {
                assert!(
                    output.contains(fault.expected_error),
                    "{file}: TLC did not find the fault\n{output}"
                );
                assert_verify_agrees(directory.path(), &file, &output);
                assert_reduce_agrees(directory.path(), &file, &config);
            }
        }
    }
}
mpcal_tests::test_with_tlc!(examples_hold_and_their_faults_are_found);

/// Asserts that `mpcal-build verify` also finds a violation, with a counterexample that is no longer than the one in
/// `tlc_output`.
fn assert_verify_agrees(directory: &Path, file: &str, tlc_output: &str) {
    let output = mpcal_build("verify --allow-deadlock --message-format json")
        .arg(file)
        .run_in(directory);
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let our_length = report["behaviour"].as_array().map_or(0, Vec::len);
    let tlc_length = tlc_output.matches("\nState ").count();
    let tlc_time = tlc_output
        .split("Finished in ")
        .nth(1)
        .and_then(|rest| rest.split(" at ").next())
        .unwrap_or_default();
    println!(
        "{file}: {}, {our_length} states, {} s; TLC {tlc_length} states, {tlc_time}",
        report["error"], report["seconds"]
    );
    // A liveness counterexample need not be the shortest, and TLC prints no behaviour for the assertion in `consensus`.
    assert!(
        our_length > 0
            && (our_length <= tlc_length
                || tlc_length == 0
                || tlc_output.contains("Temporal propert")),
        "{file}: {}",
        mpcal_tests::text(&output)
    );
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn a_translation_needs_no_file_of_its_libraries() {
    let tools = Tools::get();
    let copy = mpcal_tests::copy_of_models(&fixtures("libraries"));
    let directory = copy.path();
    command(directory, &["verify", "capture.tla"]);
    translate(directory, "capture.tla");
    command(directory, &["tla", "squares.tla"]);

    for library in ["Clashing.tla", "Pipeline.tla"] {
        fs::remove_file(directory.join(library)).expect("the file was copied");
    }
    tools.translate(directory, "capture.tla");

    for (name, state_count) in [("capture", 30), ("squares", 9)] {
        let output = tools.check(directory, &format!("{name}.tla"), &format!("{name}.cfg"));
        assert!(output.contains("No error has been found"), "{output}");
        assert_eq!(distinct_states(&output), Some(state_count));
    }
}
