//! Compatibility tests with PGo: its models are accepted unchanged and have the same meaning. A put in its
//! raftkvs must stay cheap with many keys.
//!
//! `PGO_CHECKOUT` names a checkout of PGo. None of its files are copied into this repository.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use mpcal_test_support::CommandExt;
use mpcal_tests::{Tools, distinct_states, mpcal_build, required_path, text};

/// Appends every module below `directory` that has an MPCal block to `found`.
fn models(directory: &Path, found: &mut Vec<PathBuf>) {
    let mut entries: Vec<_> = fs::read_dir(directory)
        .into_iter()
        .flatten()
        .flatten()
        .map(|e| e.path())
        .collect();
    entries.sort();
    for path in entries {
        if path.is_dir() {
            models(&path, found);
        } else if path.extension().is_some_and(|e| e == "tla")
            && fs::read_to_string(&path).is_ok_and(|t| t.contains("--mpcal"))
        {
            found.push(path);
        }
    }
}

/// Parses PGo's `expectedError` annotations, and returns the line and PGo's name of each expected error.
///
/// An annotation at the end of a line refers to the next line that is not blank or a comment. An offset such as `+3`
/// counts lines from the annotation.
fn annotations(text: &str) -> Vec<(usize, String)> {
    let lines: Vec<&str> = text.lines().collect();
    let is_code = |n: usize| {
        let line = lines[n].trim();
        !(line.is_empty()
            || line.starts_with("\\*")
            || line.starts_with("(*") && line.ends_with("*)"))
    };
    let mut found = Vec::new();
    for (n, line) in lines.iter().enumerate() {
        for at in line.match_indices(":: expectedError").map(|(at, _)| at) {
            let rest = &line[at + ":: expectedError".len()..];
            let (offset, rest) = rest.split_once(':').unwrap_or((rest, ""));
            let name: String = rest
                .trim_start()
                .chars()
                .take_while(|c| c.is_alphanumeric())
                .collect();
            let remainder = rest.trim_start()[name.len()..]
                .trim()
                .trim_start_matches("*)")
                .trim();
            let offset: Option<usize> = offset.trim_start_matches('+').parse().ok();
            let target = match offset {
                Some(offset) => n + offset,
                None if remainder.is_empty() => {
                    (n + 1..lines.len()).find(|n| is_code(*n)).unwrap_or(n)
                }
                None => n,
            };
            found.push((target + 1, name));
        }
    }
    found
}

/// The files for which the compiler deliberately deviates from PGo's annotations, with the reason.
const DEVIATIONS: &[(&str, &str)] = &[
    (
        "UnsupportedOps.tla",
        "the Rust back end supports `SetToBag`",
    ),
    (
        "AssignmentRules.tla",
        "a second assignment inside a macro is reported in the macro, not at its call",
    ),
    (
        "AssignmentRulesNoMultipleWrites.tla",
        "a parameter and a variable share a name, so SANY would reject the translation",
    ),
    (
        "MappingMacroWithCallGoto.tla",
        "calls of procedures that do not exist are reported before missing labels",
    ),
    (
        "RecursiveMacroRules.tla",
        "mutually recursive macros give one error, at the first macro",
    ),
    (
        "bug_123.tla",
        "the mapped name is not an argument, which is reported only after the misuse of the parameter is fixed",
    ),
    (
        "MPCalKindMatching.tla",
        "a step may assign to a part of an element of a `ref` parameter",
    ),
    (
        "DontEatMyLabels.tla",
        "redefines `SubSeq` of Sequences, so SANY rejects the module",
    ),
    (
        "MPCalScopeBleed.tla",
        "a procedure and a process that mention each other's variables",
    ),
];

/// Copies the modules and configurations next to `path` into a temporary directory, so that nothing is written to the
/// checkout.
fn copy(path: &Path) -> tempfile::TempDir {
    let directory = tempfile::tempdir().expect("a directory can be made");
    for entry in fs::read_dir(path.parent().unwrap_or(Path::new(".")))
        .into_iter()
        .flatten()
        .flatten()
    {
        let is_input = entry
            .path()
            .extension()
            .is_some_and(|e| e == "tla" || e == "cfg");
        if is_input && entry.path().is_file() {
            fs::copy(entry.path(), directory.path().join(entry.file_name()))
                .expect("the file can be copied");
        }
    }
    directory
}

fn name(path: &Path) -> &str {
    path.file_name()
        .and_then(|n| n.to_str())
        .expect("a file has a name")
}

fn run(directory: &Path, arguments: &[&str]) -> (bool, String) {
    let output = mpcal_build("").args(arguments).run_in(directory);
    (output.status.success(), text(&output))
}

/// Returns the numbers of the source lines that a rendered report quotes.
fn lines_of(report: &str) -> BTreeSet<usize> {
    report
        .lines()
        .filter_map(|l| l.split_once('|')?.0.trim().parse().ok())
        .collect()
}

/// Each model is accepted, or is rejected at the lines that its annotations mark.
#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn diagnostics_match_the_annotations() {
    let checkout = required_path("PGO_CHECKOUT");
    let mut paths = Vec::new();
    models(&checkout.join("pgo/test/files"), &mut paths);
    models(&checkout.join("systems"), &mut paths);
    assert!(
        paths.len() >= 80,
        "only {} models below {}",
        paths.len(),
        checkout.display()
    );
    let mut agreed = 0;
    let mut problems = String::new();
    for path in &paths {
        let model = fs::read_to_string(path).expect("a model can be read");
        let annotations = annotations(&model);
        let forbids_multiple_writes = annotations
            .iter()
            .any(|(_, name)| name == "MultipleAssignmentError");
        let directory = copy(path);
        // PGo's tests of Go code generation need no process, so compile them to Rust instead of PlusCal.
        let to_rust = path.parent().is_some_and(|p| p.ends_with("gogen"));
        let mut arguments = vec![if to_rust { "rust" } else { "pluscal" }, name(path)];
        if forbids_multiple_writes {
            arguments.push("--no-multiple-writes");
        }
        let (accepted, mut report) = run(directory.path(), &arguments);
        if accepted {
            let (_, check) = run(directory.path(), &["check", name(path)]);
            report.push_str(&check);
        }
        let found = lines_of(&report);
        // The error for a missing marker has no line.
        let shown = |(line, error_name): &&(usize, String)| {
            found.contains(line)
                || error_name == "PCalTagsError" && report.contains("error[markers]")
        };
        let missed: Vec<_> = annotations.iter().filter(|a| !shown(a)).collect();
        let fits = if annotations.is_empty() {
            accepted
        } else {
            missed.is_empty()
        };
        let deviation = DEVIATIONS.iter().find(|(file, _)| *file == name(path));
        match deviation {
            _ if fits => agreed += 1,
            Some((_, reason)) => println!("{}: {reason}", name(path)),
            None => problems.push_str(&format!(
                "{}: annotations {missed:?}\n{report}\n",
                path.display()
            )),
        }
    }
    println!("{agreed} of {} models as annotated", paths.len());
    assert!(problems.is_empty(), "{problems}");
}

/// The systems whose state counts are compared, each with a depth limit if its full state space is too large.
const COUNTED: &[(&str, Option<u32>)] = &[
    ("locksvc/locksvc", None),
    ("dqueue/dqueue", None),
    ("raftres/kv/kv", None),
    ("pbkvs/pbkvs", Some(14)),
    ("raftkvs/raftkvs", Some(9)),
];

/// The compiler's translation of each system has as many states as PGo's translation in the same file.
#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn systems_have_the_states_of_the_published_translation() {
    let checkout = required_path("PGO_CHECKOUT");
    let tools = Tools::get();
    for (system, level) in COUNTED {
        let path = checkout.join("systems").join(format!("{system}.tla"));
        let module = path
            .file_stem()
            .and_then(|s| s.to_str())
            .expect("a file has a name")
            .to_owned();
        let published = copy(&path);
        let ours = copy(&path);
        let (succeeded, report) = run(ours.path(), &["pluscal", name(&path)]);
        assert!(succeeded, "{system}: {report}");
        tools.translate(ours.path(), name(&path));
        let counts = [published.path(), ours.path()].map(|directory| {
            let mut configuration = fs::read_to_string(directory.join(format!("{module}.cfg")))
                .unwrap_or_default()
                + "\n";
            let bound = level.map_or("TRUE".to_owned(), |level| {
                format!("TLCGet(\"level\") < {level}")
            });
            let root = format!(
                "---- MODULE Bounded ----\nEXTENDS {module}, TLC\nBound == {bound}\n====\n"
            );
            configuration.push_str("CONSTRAINT Bound\n");
            fs::write(directory.join("Bounded.tla"), root).expect("a file can be written");
            fs::write(directory.join("Bounded.cfg"), configuration).expect("a file can be written");
            let output = tools.check(directory, "Bounded.tla", "Bounded.cfg");
            assert!(
                output.contains("No error has been found"),
                "{system}: {output}"
            );
            distinct_states(&output)
        });
        println!(
            "{system}: {:?} states, published {:?}, level {level:?}",
            counts[1], counts[0]
        );
        assert!(
            counts[0].is_some() && counts[0] == counts[1],
            "{system}: {counts:?}"
        );
    }
}

/// The names that have a dynamic `Value`, by system.
const UNTYPED: &[(&str, &str)] = &[
    // These constants have no configuration.
    (
        "NestedCRDTImpl",
        "ABORT_ACK ABORT_REQ COMBINE_FN COMMIT_ACK COMMIT_REQ EMPTY_CELL PRECOMMIT_ACK PRECOMMIT_REQ READ_ACK READ_REQ \
         UPDATE_FN VIEW_FN WRITE_ACK WRITE_REQ ZERO_VALUE",
    ),
    // Nothing assigns `ok`, whose value reaches the others.
    (
        "replicated_kv",
        "clientMailboxes clients getResp ok out outside putResp",
    ),
    // Their archetype has no instance.
    ("shopcart", "crdt in out"),
];

/// The variables that some path puts into a record before it assigns them, each with its system.
const UNASSIGNED: &[(&str, &str)] = &[("pbkvs", "`respBody`"), ("pbkvs", "`respTyp`")];

/// Every system compiles to Rust, and the only warnings are the expected ones about untyped and unassigned variables.
#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn systems_compile_to_rust() {
    let checkout = required_path("PGO_CHECKOUT");
    let mut paths = Vec::new();
    models(&checkout.join("systems"), &mut paths);
    let mut problems = String::new();
    for path in &paths {
        let directory = copy(path);
        let (succeeded, report) = run(directory.path(), &["rust", name(path), "-o", "out.rs"]);
        let is_known = |line: &str| {
            let stem = name(path).trim_end_matches(".tla");
            if line.starts_with("warning[unassigned-variable]") {
                return UNASSIGNED
                    .iter()
                    .any(|(system, variable)| *system == stem && line.contains(variable));
            }
            let listed = UNTYPED.iter().filter(|(system, _)| *system == stem);
            listed
                .flat_map(|(_, names)| names.split(' '))
                .any(|name| line.starts_with(&format!("warning[untyped]: `{name}`")))
        };
        let unexpected = report
            .lines()
            .filter(|l| l.starts_with("warning") && !is_known(l))
            .count();
        if !succeeded || unexpected > 0 {
            problems.push_str(&format!("{}:\n{report}\n", path.display()));
        }
    }
    println!("{} systems", paths.len());
    assert!(!paths.is_empty(), "{} has no systems", checkout.display());
    assert!(problems.is_empty(), "{problems}");
}

/// The program compiles raftkvs in its build script, runs it, and fails if the ratio exceeds 2.
#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn a_put_in_raftkvs_costs_at_most_twice_as_much_with_100_times_the_keys() {
    let checkout = required_path("PGO_CHECKOUT").canonicalize().unwrap();
    let output = mpcal_tests::programs::cargo()
        .args(["run", "--quiet", "--locked", "--release"])
        .args(["--package=mpcal-scale", "--features=pgo", "--bin=raftkvs"])
        .env("PGO_CHECKOUT", checkout)
        .output()
        .expect("cargo runs");

    println!("{}", text(&output));
    assert!(output.status.success());
}
