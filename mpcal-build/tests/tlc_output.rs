//! Tests of TLC's output, in both the plain and the `-tool` format: `explain-trace` reads it, and `as-tlc` writes it.
#![cfg(feature = "cli")]

mod drop_in;
mod project;
mod walks;

use project::Project;

const MODEL: &str = "--mpcal M { variables c = 0; { l: while (TRUE) { m: c := 1 - c } } }";
const START: &str = "TLC2 Version 2.20\nComputing initial states...\n";
const END: &str = "4 states generated, 3 distinct states found, 1 states left on queue.\nFinished in 01s at (2026-01-01)\n";

#[track_caller]
fn explain(output: &str, code: i32, part: &str) -> String {
    let project = Project::new(&[
        ("M.tla", MODEL),
        ("stdin", &format!("{START}{output}{END}")),
    ]);
    project.expect("explain-trace M.tla", code, part)
}

/// Formats messages, each given as code, class and text, in the framing of TLC's `-tool` format.
fn framed(messages: &[(u32, u32, &str)]) -> String {
    let frame = |(code, class, text): &(u32, u32, &str)| {
        format!("@!@!@STARTMSG {code}:{class} @!@!@\n{text}\n@!@!@ENDMSG {code} @!@!@\n")
    };
    messages.iter().map(frame).collect()
}

#[test]
fn every_error_of_tool_mode_is_an_error() {
    explain(
        &framed(&[(2404, 1, "Postcondition Post is false.")]),
        1,
        "error: Postcondition Post is false.",
    );
    explain(
        &framed(&[(
            2107,
            1,
            "Invariant I is violated by the initial state:\n/\\ c = 0\n",
        )]),
        1,
        "/\\ c = 0",
    );
    explain(
        &framed(&[(9999, 1, "Something new.")]),
        1,
        "error: Something new.",
    );
    explain(&framed(&[(2128, 2, "A bug.")]), 1, "error: A bug.");
    explain(
        &framed(&[(9999, 7, "An unknown class.")]),
        1,
        "error: An unknown class.",
    );
    explain(&framed(&[(1000, 1, "")]), 1, "without a message");
    explain(
        &framed(&[(1000, 1, &framed(&[(2154, 0, "A nested cause.")]))]),
        1,
        "error: A nested cause.",
    );
}

#[test]
fn a_counterexample_reads_the_same_in_both_modes() {
    let first = "1: <Initial predicate>\n/\\ c = 0\n/\\ pc = \"m\"\n";
    let action = "<m line 9, col 1 to line 9, col 9 of module M>";
    let second = format!("2: {action}\n/\\ c = 1\n/\\ pc = \"l\"\n");
    let violated = "Temporal properties were violated.";
    let lead = "The following behavior constitutes a counter-example:";
    let back = format!("1: Back to state: {action}\n");
    let tool = framed(&[
        (2116, 1, violated),
        (2264, 1, lead),
        (2217, 4, first),
        (2217, 4, &second),
        (2122, 4, &back),
    ]);
    let plain = format!(
        "Error: {violated}\nError: {lead}\nState {first}\nState {second}\nBack to state 1: {action}\n\n"
    );
    assert_eq!(
        explain(&tool, 1, "loops back to state 1"),
        explain(&plain, 1, "c = 1  (was 0)")
    );
}

#[test]
fn only_a_completed_run_is_a_success() {
    let completed = "Model checking completed. No error has been found.";
    explain(
        &framed(&[(2401, 3, "A warning."), (2193, 0, completed)]),
        0,
        "TLC found no error",
    );
    explain(
        "Running Random Simulation with seed 1\n",
        0,
        "TLC found no error",
    );
    explain("", 2, "ends before its verdict");
    explain("TLC Bug: An internal fault.\n", 1, "An internal fault.");
    explain(
        "Exception in thread \"main\" java.lang.OutOfMemoryError\n",
        1,
        "OutOfMemoryError",
    );
    explain("Error: The behavior up to this point is:\n", 1, "error: ");
}

/// Returns a project with a plain specification `S`, whose configuration is `entries`.
fn specification(entries: &str) -> Project {
    let module = r#"---- MODULE S ----
EXTENDS Naturals, Sequences, TLC
VARIABLES x, y
Init == x = 0 /\ y = "a"
Add(n) == x < 2 /\ x' = x + n /\ UNCHANGED y
Reset == x >= 2 /\ x' = 0 /\ y' = y
Grow == \E n \in 1..2 : Add(n)
Next == Grow \/ Reset
Spec == Init /\ [][Next]_<<x, y>>
Fair == Spec /\ WF_x(Next)
Asserting == Add(1) /\ Assert(x = 0, "not zero")
Failing == Add(Head(<<>>))
Small == x < 2
Positive == x > 0
AlwaysPositive == []Positive
Broken == <<TRUE>>[x + 1]
Rises == [][x' > x]_x
Settles == <>[](x = 1)
Many == TLCGet("distinct") > 9
===="#;
    Project::new(&[("S.tla", module), ("S.cfg", entries)])
}

#[test]
fn the_drop_in_mode_has_the_messages_and_exit_codes_of_tlc() {
    for (entries, code, part) in [
        (
            "SPECIFICATION Spec",
            0,
            "7 states generated, 4 distinct states found, 0 states left on queue.\nThe depth",
        ),
        (
            "SPECIFICATION Spec",
            0,
            "Finished computing initial states: 1 distinct state generated at ",
        ),
        (
            "SPECIFICATION Spec POSTCONDITION Many",
            10,
            "Error: Postcondition Many at line 19, col 9 to line 19, col 30",
        ),
        (
            "INIT Init NEXT Grow",
            11,
            "Error: Deadlock reached.\nError: The behavior up to this point is:\nState 1: <In",
        ),
        (
            "SPECIFICATION Spec INVARIANT Small",
            12,
            "State 2: <Add(2) line 5, col 11 to line 5, col 44 of module S>\n",
        ),
        (
            "SPECIFICATION Spec INVARIANT Positive",
            12,
            "Positive is violated by the initial state:\n/\\ x = 0\n",
        ),
        (
            "SPECIFICATION Spec PROPERTY AlwaysPositive",
            12,
            "Invariant AlwaysPositive is violated by the initial",
        ),
        (
            "SPECIFICATION Spec PROPERTY Positive",
            13,
            "Error: Property Positive is violated by the initial state",
        ),
        (
            "SPECIFICATION Spec PROPERTY Rises",
            13,
            "Error: Action property Rises is violated.",
        ),
        ("SPECIFICATION Spec PROPERTY Settles", 13, ": Stuttering\n"),
        (
            "SPECIFICATION Fair PROPERTY Settles",
            13,
            "Back to state 1: <Reset line 6, col 10 to line 6, col 35",
        ),
        (
            "INIT Init NEXT Asserting",
            14,
            "State 2: <Asserting line 11, col 14 to line 11, col 48 of module S>",
        ),
        (
            "INIT Init NEXT Asserting",
            14,
            "The first argument of Assert evaluated to FALSE",
        ),
        (
            "INIT Init NEXT Failing",
            255,
            "S.tla:12:16: expected a non-empty sequence",
        ),
        (
            "SPECIFICATION Spec INVARIANT Broken",
            75,
            "Error: Evaluating invariant Broken failed.",
        ),
        ("SPECIFICATION Missing", 151, "does not define `Missing`"),
    ] {
        specification(entries).expect("as-tlc S", code, part);
    }
    let invalid = Project::new(&[("S.tla", "---- MODULE S ----\nA == B\n===="), ("S.cfg", "")]);
    invalid.expect(
        "as-tlc S.tla",
        150,
        "line 2, col 6 to line 2, col 6 of module S\n",
    );
    let assumes = Project::new(&[
        ("S.tla", "---- MODULE S ----\nASSUME 1 = 2\n===="),
        ("S.cfg", ""),
    ]);
    assumes.expect(
        "as-tlc S.tla",
        10,
        "Error: Assumption line 2, col 8 to line 2, col 12 of module S is false.",
    );
}

#[test]
fn the_drop_in_mode_applies_ignores_or_rejects_each_flag() {
    let project = specification("INIT Init NEXT Grow");
    let read = |name| std::fs::read_to_string(project.path(name)).unwrap();
    for (flags, code, part) in [
        (
            "-XX:+UseParallelGC -cp tools.jar tlc2.TLC -deadlock -workers auto -fp 1 -cleanup",
            0,
            "No error has been",
        ),
        (
            "-config S -tool",
            11,
            "@!@!@STARTMSG 2114:1 @!@!@\nDeadlock reached.\n@!@!@ENDMSG 2114 @!@!@\n",
        ),
        ("-difftrace", 11, "of module S>\n/\\ x = 2\n\n"),
        (
            "-deadlock -simulate num=3 -depth 1 -seed -7",
            0,
            "Simulation using seed -7",
        ),
        ("-deadlock -dfid 9", 0, " 4 distinct states found.\n"),
        (
            "-deadlock -coverage 1",
            0,
            "line 5, col 44 of module S: 4\n",
        ),
        ("-deadlock -dump states -dump dot,actionlabels graph", 0, ""),
        ("-dumpTrace json trace.json", 11, "CounterExample written"),
        (
            "-deadlock -checkpoint 1 -metadir kept -Dtlc2.TLC.stopAfter=0",
            0,
            "not every state was explored",
        ),
        (
            "-deadlock -recover kept",
            0,
            "4 distinct states found, 0 states left",
        ),
        ("-inv Small", 12, "Invariant Small is violated."),
        (
            "-inv TRUE -inv x<3",
            12,
            "Invariant __DebuggerExpr__2 is violated.",
        ),
        ("-inv z", 150, "of module -inv"),
        ("-invlevel 2", 12, "State 2: <Add(1)"),
        ("-deadlock -invlevel 9", 0, "No error has been"),
        ("-continue -dfid 3", 1, "cannot be combined"),
        ("-debugger", 1, "-debugger is not implemented"),
        ("-workers many", 1, "-workers needs a number"),
        ("-unheard", 1, "unrecognized option: -unheard"),
        ("-config Absent", 255, "Cannot read Absent.cfg"),
    ] {
        project.expect(&format!("as-tlc {flags} S"), code, part);
    }
    assert_eq!(read("states.dump").matches("State ").count(), 4);
    assert_eq!(read("graph.dot").matches("[label=\"Add(").count(), 4);
    assert!(
        read("trace.json").contains(r#"[2,{"x":2,"y":"a"}]"#),
        "{}",
        read("trace.json")
    );
}

#[test]
fn a_continued_search_reports_each_violation_once() {
    for (entries, code, part, count) in [
        (
            "SPECIFICATION Spec INVARIANT Small",
            0,
            "Invariant Small is violated.",
            2,
        ),
        (
            "SPECIFICATION Spec INVARIANT Positive Small",
            0,
            "Positive is violated by the initial state",
            1,
        ),
        (
            "SPECIFICATION Spec PROPERTY Rises",
            0,
            "Action property Rises is violated.",
            2,
        ),
        (
            "SPECIFICATION Spec INVARIANT Small CONSTRAINT Small",
            0,
            "Invariant Small is violated.",
            3,
        ),
        (
            "INIT Init NEXT Grow INVARIANT Small",
            11,
            "Invariant Small is violated.",
            2,
        ),
    ] {
        let output = specification(entries).expect("as-tlc -continue S", code, part);
        assert_eq!(output.matches(part).count(), count, "{output}");
    }
}

#[cfg(unix)]
#[test]
fn an_executable_called_tlc_is_the_drop_in_mode() {
    let project = specification("SPECIFICATION Spec INVARIANT Small");
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_mpcal-build"), project.path("tlc")).unwrap();
    let output = std::process::Command::new(project.path("tlc"))
        .arg(project.path("S"))
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(12), "{output:?}");
}

#[test]
fn the_output_of_the_drop_in_mode_can_be_explained() {
    let model = "---- MODULE M ----\nEXTENDS Naturals\n(* --mpcal M { variables c = 0; { l: c := 1; m: c := 2 } } *)\n\
                 Small == c < 2\n====";
    let project = Project::new(&[
        ("M.tla", model),
        ("M.cfg", "SPECIFICATION Spec INVARIANT Small"),
    ]);
    for command in ["as-tlc M", "as-tlc -tool M"] {
        std::fs::write(project.path("stdin"), project.expect(command, 12, "")).unwrap();
        project.expect("explain-trace M.tla", 1, "c = 2  (was 1)");
    }
}
