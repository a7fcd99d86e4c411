//! Tests of the searches, operators and files that users of TLC rely on. The expected results are a current TLC's.

#[cfg(unix)]
mod editor;
mod outputs;

use std::fs;

use mpcal_test_support::{CommandExt, java, mpcal_build};

use crate::project::Project;

const STACK: &str = "-Dtlc2.tool.queue.IStateQueue=StateDeque";

/// Returns a project with the module `T`, whose configuration has `entries`.
fn project(entries: &str) -> Project {
    let configuration = format!("CONSTANT Q = z P = {{b, a}} {entries}");
    Project::new(&[("T.tla", include_str!("T.tla")), ("T.cfg", &configuration)])
}

/// Runs a current TLC in `project`, and returns its exit code and output.
pub fn run_tlc(project: &Project, arguments: &str) -> (Option<i32>, String) {
    let jars = ["RECENT_TLA2TOOLS_JAR", "COMMUNITY_MODULES_JAR"]
        .map(|name| std::env::var_os(name).expect(name));
    let (properties, flags): (Vec<_>, Vec<_>) = arguments
        .split(' ')
        .partition(|flag| flag.starts_with("-D"));

    let scratch = tempfile::tempdir().unwrap();
    let output = java(std::env::join_paths(jars).unwrap(), scratch.path())
        .args(["-XX:TieredStopAtLevel=1", "-Xmx300m"])
        .args(properties)
        .args(["tlc2.TLC", "-noTE"])
        .args(flags)
        .run_in(project.path(""));
    (
        output.status.code(),
        String::from_utf8_lossy(&output.stdout).into_owned(),
    )
}

/// Runs that both checkers agree on: the flags, the configuration, the exit code and a part of the output.
const CASES: &[(&str, &str, i32, &str)] = &[
    (
        STACK,
        "INIT Init NEXT Branch INVARIANT Shallow",
        12,
        "50 states generated, 50 distinct states found",
    ),
    (
        STACK,
        "SPECIFICATION Spec",
        0,
        "9 states generated, 5 distinct states found",
    ),
    (
        STACK,
        "SPECIFICATION Spec CONSTRAINT Small",
        0,
        "7 states generated, 3 distinct states found",
    ),
    (
        STACK,
        "SPECIFICATION Spec CONSTRAINT Positive",
        0,
        "1 states generated, 0 distinct states found",
    ),
    (
        STACK,
        "SPECIFICATION Spec CONSTRAINT Small INVARIANT Small",
        12,
        "x = 3",
    ),
    (
        STACK,
        "SPECIFICATION Spec INVARIANT Shown",
        12,
        "<<[x |-> 0], [x |-> 2], [x |-> 3]>>",
    ),
    (
        STACK,
        "SPECIFICATION Spec PROPERTY Settles",
        13,
        "Back to state 1",
    ),
    (
        STACK,
        "SPECIFICATION Spec PROPERTY Returns",
        0,
        "No error has been found",
    ),
    (
        STACK,
        "SPECIFICATION Spec PROPERTY Rises",
        13,
        "x = 4\n\nState 4: <Reset",
    ),
    (STACK, "INIT Init NEXT Grow", 11, "x = 4"),
    (
        STACK,
        "INIT Init NEXT Branch INVARIANT Exits POSTCONDITION Diameter",
        0,
        "<<\"diameter\", 26>>",
    ),
    (
        "-Dtlc2.tool.queue.IStateQueue=StateDeque -continue",
        "SPECIFICATION Spec INVARIANT Small",
        0,
        "x = 4",
    ),
    (
        "",
        "SPECIFICATION Spec INVARIANT Shown",
        12,
        "<<[x |-> 0], [x |-> 1], [x |-> 3]>>",
    ),
    (
        "",
        "SPECIFICATION Spec CONSTRAINT Short",
        0,
        " 3 distinct states found",
    ),
    (
        "-simulate num=9",
        "SPECIFICATION Spec INVARIANT Named Added",
        0,
        "",
    ),
    (
        "-Dtlc2.tool.impl.Tool.TLCStateMutExt=true",
        "SPECIFICATION Spec INVARIANT Named Added",
        0,
        "",
    ),
    ("", "SPECIFICATION Spec INVARIANT Unnamed", 0, ""),
    (
        "",
        "SPECIFICATION Spec INVARIANT Small POSTCONDITION Arguments",
        12,
        "{[k |-> 1], [k |-> 2]}",
    ),
    ("-Dcolour=red", "SPECIFICATION Spec INVARIANT Red", 0, ""),
    (
        "",
        "SPECIFICATION Spec INVARIANT Small POSTCONDITION Edges",
        12,
        "{<<1, \"Add\", 2>>, <<2, \"Add\", 3>>}",
    ),
    (
        "",
        "SPECIFICATION Spec INVARIANT Small POSTCONDITION Edges",
        12,
        "Postcondition Edges",
    ),
    (
        "",
        "SPECIFICATION Spec PROPERTY Settles POSTCONDITION Edges",
        13,
        "<<3, \"Reset\", 1>>}",
    ),
    (
        "-deadlock",
        "SPECIFICATION Ends PROPERTY Settles POSTCONDITION Edges",
        13,
        "<<3, \"Add\", 3>>}",
    ),
    (
        "-coverage 1",
        "SPECIFICATION Spec",
        0,
        "<Add line 6, col 1 to line 6, col 6 of module T>: 4:6",
    ),
    (
        "-coverage 1",
        "SPECIFICATION Spec",
        0,
        "<Init line 5, col 1 to line 5, col 4 of module T>: 1:1",
    ),
    (
        "",
        "SPECIFICATION Spec PROPERTY BrokenStep",
        75,
        "Evaluating action property BrokenStep failed",
    ),
    ("", "SPECIFICATION Spec PROPERTY BrokenForever", 255, ""),
    (
        "",
        "SPECIFICATION Spec INVARIANT BrokenInitially",
        75,
        "While working on the initial state",
    ),
    (
        "",
        "SPECIFICATION Spec INVARIANT Asserts",
        76,
        "Evaluating invariant Asserts failed",
    ),
    ("", "SPECIFICATION Spec CONSTRAINT Asserts", 14, ""),
    ("", "INIT Init NEXT Divides", 255, ""),
    ("", "INIT Init NEXT Mistyped", 75, ""),
    ("", "INIT Init NEXT Misplaced", 255, ""),
    ("", "INIT Init NEXT Unset", 75, ""),
    ("-dfid 9", "INIT Init NEXT Mistyped", 255, ""),
    (
        "-simulate num=1",
        "SPECIFICATION Spec INVARIANT BrokenInitially",
        255,
        "While working on the initial state",
    ),
    (
        "",
        "SPECIFICATION Spec INVARIANT BrokenLater",
        75,
        "Evaluating invariant BrokenLater failed",
    ),
    (
        "",
        "SPECIFICATION Spec INVARIANT Asserts CONSTRAINT Zero",
        14,
        "Evaluating invariant Asserts failed",
    ),
    ("", "SPECIFICATION Spec CONSTRAINT AssertsInitially", 75, ""),
    (
        "",
        "SPECIFICATION Spec PROPERTY Conjoined",
        76,
        "Evaluating invariant",
    ),
    (
        "-continue",
        "SPECIFICATION Spec INVARIANT Small POSTCONDITION Edges",
        10,
        "Postcondition Edges",
    ),
];

#[test]
fn searches_and_operators_have_the_results_of_tlc() {
    for (flags, entries, code, part) in CASES {
        project(entries).expect(format!("as-tlc T {flags}").trim_end(), *code, part);
    }
    project("SPECIFICATION Spec INVARIANT Small POSTCONDITION Edges").expect(
        "verify T.tla",
        1,
        "<<2, \"Add\", 3>>",
    );
}

#[test]
#[ignore = "needs RECENT_TLA2TOOLS_JAR and COMMUNITY_MODULES_JAR: cargo xtask corpus"]
fn tlc_confirms_the_expectations_of_the_drop_in_mode() {
    let runs = CASES.iter().map(|case| {
        (
            case,
            run_tlc(&project(case.1), format!("T {}", case.0).trim_end()),
        )
    });
    let wrong: Vec<_> = runs
        .filter(|((.., code, part), (found, text))| *found != Some(*code) || !text.contains(part))
        .collect();
    assert!(wrong.is_empty(), "{wrong:?}");
}

#[test]
fn no_postcondition_is_evaluated_after_an_evaluation_error() {
    let text = project("INIT Init NEXT Mistyped POSTCONDITION Diameter").expect("as-tlc T", 75, "");
    assert!(!text.contains("diameter"), "{text}");
}

#[test]
fn no_option_that_changes_a_result_is_ignored() {
    let project = project("SPECIFICATION Spec");
    for flags in [
        "-Dtlc2.tool.impl.ModelConfig.nosymmetry=true",
        "-Dtlc2.overrides.TLCOverrides=Own",
        "-lncheck off",
    ] {
        project.expect(&format!("as-tlc {flags} T"), 1, "is not implemented");
    }
    project.expect("as-tlc -maxSetSize 5 T", 0, "-maxSetSize has no effect");

    let mut command = mpcal_build("as-tlc");
    command
        .arg(project.path("T"))
        .env("JAVA_TOOL_OPTIONS", format!("-Xmx1g '{STACK}'"));
    assert!(String::from_utf8_lossy(&command.output().unwrap().stdout).contains("StateDeque"));
}

#[test]
fn binary_values_are_read_back_or_refused() {
    let project = project("INIT Init NEXT Next");
    project.expect("as-tlc -inv Writes -inv Reads T", 0, "");

    let whole = fs::read(project.path("plain.bin")).unwrap();
    let nested = [7, 0, 1].repeat(9_000);
    for (bytes, cause) in [
        (&whole[..whole.len() - 1], "truncated"),
        (&[5, 127, 255, 255, 255], "truncated"),
        (&[7, 0, 1, 26, 0, 0], "no target"),
        (&[21, 0, 9], "more model values"),
        (&[31, 139], "compressed"),
        (&nested, "nested"),
    ] {
        fs::write(project.path("plain.bin"), bytes).unwrap();
        project.expect("as-tlc -inv Reads T", 75, cause);
    }
}

/// Configurations with a finite counterexample, a cycle and stuttering, each with its exit code.
const VIOLATIONS: [(&str, i32); 3] = [
    ("INIT Wrapped NEXT Unwrap INVARIANT Tagged", 12),
    ("SPECIFICATION Spec PROPERTY Settles", 13),
    (
        "SPECIFICATION Ends PROPERTY Settles CHECK_DEADLOCK FALSE",
        13,
    ),
];

#[test]
fn a_generated_module_replays_the_counterexample() {
    let values = |text: String| {
        text.lines()
            .filter(|line| line.starts_with("x = "))
            .collect::<String>()
    };
    for (entries, code) in VIOLATIONS {
        let project = project(entries);
        let found = project.expect(
            "as-tlc -generateSpecTE -teSpecOutDir R.tla T",
            code,
            "spec path: R.tla",
        );
        assert_eq!(
            values(found),
            values(project.expect("as-tlc -config R.tla R", code, "x = "))
        );
    }
}

#[test]
#[ignore = "needs RECENT_TLA2TOOLS_JAR and COMMUNITY_MODULES_JAR: cargo xtask corpus"]
fn tlc_exchanges_files_with_the_drop_in_mode() {
    let expect_tlc = |project: &Project, arguments, code| {
        let (found, text) = run_tlc(project, arguments);
        assert_eq!(found, Some(code), "{arguments}: {text}");
    };
    for (entries, code) in VIOLATIONS {
        let project = project(entries);
        project.expect(
            "as-tlc -dumptrace tlc t.tlc -teSpecOutDir R.tla T",
            code,
            "written: t.tlc",
        );
        expect_tlc(&project, "-loadtrace tlc t.tlc T", code);
        expect_tlc(&project, "-config R.tla R", code);
    }

    let project = project("INIT Init NEXT Next");
    project.expect("as-tlc -inv Writes T", 0, "");
    expect_tlc(&project, "-inv Reads T", 0);
    expect_tlc(&project, "-inv Writes T", 0);
    project.expect("as-tlc -inv Reads T", 0, "");
}
