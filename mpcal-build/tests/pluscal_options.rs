//! Tests of the `PlusCal options (…)` statement. The expected verdicts are those of `pcal.trans` followed by TLC.
#![cfg(feature = "cli")]

mod project;

use project::Project;

const UNFAIR: &str = "M { variables x = 0; process (p = 1) { a: x := 1 } }";
const FAIR: &str = "M { variables x = 0; fair process (p = 1) { a: x := 1 } }";
const FAIR_ALGORITHM: &str = "fair M { variables x = 0; process (p = 1) { a: x := 1 } }";
const UNIPROCESS: &str = "M { variables x = 0; { a: x := 1 } }";
const FAIR_UNIPROCESS: &str = "fair M { variables x = 0; { a: x := 1 } }";
/// A model in which `q` is always enabled, so `p` runs only if it has weak fairness of its own.
const BUSY: &str = "M { variables x = 0, y = 0; process (p = 1) { a: x := 1 } process (q = 2) { b: while (TRUE) { y := 1 - y } } }";
/// A model in which `p` is enabled only intermittently, so it runs only under strong fairness.
const FLICKERING: &str = "M { variables x = 0, y = 0; process (p = 1) { a: await y = 1; x := 1 } \
                          process (q = 2) { b: while (TRUE) { y := 1 - y } } }";

const HOLDS: (i32, &str) = (0, "no error was found");
const VIOLATED: (i32, &str) = (1, "property P is violated");
const DEADLOCK: (i32, &str) = (1, "deadlock: no process can take a step");

fn project(block: &str, before: &str, after: &str) -> Project {
    let model = format!(
        "---- MODULE M ----\nEXTENDS Integers\n{before}\n(* --mpcal {block}\n\\* BEGIN PLUSCAL TRANSLATION\n\
         \\* END PLUSCAL TRANSLATION\n*)\n\\* BEGIN TRANSLATION\n\\* END TRANSLATION\nP == <>(x = 1)\n====\n{after}"
    );
    Project::new(&[
        ("M.tla", &model),
        ("M.cfg", "SPECIFICATION Spec PROPERTY P"),
    ])
}

fn with_options(block: &str, options: &str) -> Project {
    project(block, &format!("\\* PlusCal options ({options})"), "")
}

#[test]
fn verify_obeys_the_options() {
    for (block, options, (code, verdict)) in [
        (UNFAIR, "", VIOLATED),
        (UNFAIR, "wf", HOLDS),
        (UNFAIR, "-termination", HOLDS),
        (UNFAIR, "termination, nof", VIOLATED),
        (UNFAIR, "wfNext", HOLDS),
        (BUSY, "wfNext", VIOLATED),
        (BUSY, "wf", HOLDS),
        (FLICKERING, "wf", VIOLATED),
        (FLICKERING, "sf", HOLDS),
        (FAIR, "nof", VIOLATED),
        (FAIR_ALGORITHM, "nof", VIOLATED),
        (FAIR_UNIPROCESS, "nof", HOLDS),
        (UNIPROCESS, "sf", HOLDS),
        (FAIR, "noDoneDisjunct", DEADLOCK),
        (FAIR_UNIPROCESS, "noDoneDisjunct", DEADLOCK),
    ] {
        with_options(block, options).expect("verify M.tla", code, verdict);
    }
}

#[test]
fn the_statement_is_found_where_the_translator_finds_it() {
    for (before, after, (code, verdict)) in [
        ("", "PlusCal options (wf)", HOLDS),
        (
            "(* PlusCal,\n\toptions(-nocfg -lineWidth 70,version 1.5\n wf) *)",
            "",
            HOLDS,
        ),
        ("(*PlusCal options (wf) *)", "", VIOLATED),
        ("\\* PlusCal options () PlusCal options (wf)", "", VIOLATED),
    ] {
        project(UNFAIR, before, after).expect("verify M.tla", code, verdict);
    }
}

#[test]
fn translations_and_generated_rust_obey_the_options() {
    let strong = with_options(UNFAIR, "sf noDoneDisjunct");
    let tla = strong.expect("tla --stdout M.tla", 0, "SF_vars(p)");
    assert!(
        !tla.contains("Terminating") && tla.contains("Termination =="),
        "{tla}"
    );
    strong.expect("pluscal --stdout M.tla", 0, "fair+ process (p = 1)");
    let rust = strong.expect("rust M.tla", 0, "spawn_strongly_fair");
    assert!(rust.contains("node.end_is_deadlock();"), "{rust}");
    assert!(
        !with_options(FAIR, "nof")
            .expect("tla --stdout M.tla", 0, "Spec ==")
            .contains("WF_")
    );
    with_options(UNFAIR, "wfNext").expect("tla --stdout M.tla", 0, "WF_vars(Next)");
}

#[test]
fn other_options_are_reported_by_name() {
    for (options, code, message) in [
        ("wf, termnation", 1, "did you mean `-termination`"),
        ("wf, nocfg", 1, "did you mean `-nocfg`"),
        ("wf sf", 1, "only one of"),
        ("spec Other", 1, "option `spec` is not supported"),
        ("version 1.4", 1, "a version from 1.5"),
        ("-lineWidth 10", 1, "at least 60"),
        ("wf manual", 0, "if this is prose"),
        ("wf -manual", 1, "`-manual` is not a PlusCal option"),
        ("wf label", 0, "option `label` has no effect"),
        ("wf labelRoot L", 0, "option `labelRoot` has no effect"),
    ] {
        for command in ["verify", "tla", "pluscal"] {
            with_options(UNFAIR, options).expect(&format!("{command} M.tla"), code, message);
        }
    }
    with_options(UNFAIR, "termination").expect("verify M.tla", 0, "add `PROPERTY Termination`");
    project(FAIR, "\\* the PlusCal options are many", "").expect(
        "verify M.tla",
        0,
        "is not followed by `(`",
    );
}
