//! Tests for known pitfalls of model checkers, each on a minimal model. If TLC is available, it must reach the same
//! verdicts.

use std::fs;

use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::{Tools, mpcal_build};

/// Creates a directory with `m.tla`, made of an MPCal block and definitions, and its configuration `m.cfg`.
pub fn module(block: &str, definitions: &str, config: &str) -> tempfile::TempDir {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let markers = "\\* BEGIN TRANSLATION\n\\* END TRANSLATION";
    let model = format!(
        "---- MODULE m ----\nEXTENDS Integers, Sequences\n(* --mpcal M {{ {block} }} *)\n{markers}\n{definitions}\n====\n"
    );
    fs::write(directory.path().join("m.tla"), model).expect("the file can be written");
    fs::write(directory.path().join("m.cfg"), format!("{config}\n"))
        .expect("the file can be written");
    directory
}

/// Runs `mpcal-build` on `m.tla` in `directory`, and returns its exit code and output.
pub fn mpcal(directory: &tempfile::TempDir, arguments: &str) -> (Option<i32>, String) {
    mpcal_build(arguments)
        .arg("m.tla")
        .run_in(directory)
        .code_and_text()
}

/// Returns `true` if `verify` finds that `property` holds under `specification`, a formula that may mention `Spec`.
/// Asserts that TLC agrees, if it is available.
#[track_caller]
fn holds(tools: Option<&Tools>, block: &str, specification: &str, property: &str) -> bool {
    let definitions = format!("S == {specification}\nP == {property}");
    let directory = module(block, &definitions, "SPECIFICATION S\nPROPERTY P");
    let (code, output) = mpcal(&directory, "verify --allow-deadlock");
    assert!(
        code == Some(0) || output.contains("P is violated"),
        "{output}"
    );
    if let Some(tools) = tools {
        assert_eq!(mpcal(&directory, "tla").0, Some(0));
        let tlc_output = tools.check(directory.path(), "m.tla", "m.cfg");
        let expected = if code == Some(0) {
            "No error has been found"
        } else {
            " violated"
        };
        assert!(tlc_output.contains(expected), "{output}\n{tlc_output}");
    }
    code == Some(0)
}

fn a_behaviour_may_stutter_unless_fairness_forbids_it(tools: Option<&Tools>) {
    assert!(!holds(
        tools,
        "variable x = 0; process (p = 1) { a: x := 1; }",
        "Spec",
        "<>(x = 1)"
    ));
    assert!(holds(
        tools,
        "variable x = 0; fair process (p = 1) { a: x := 1; }",
        "Spec",
        "<>(x = 1)"
    ));
}
mpcal_tests::test_with_tlc!(a_behaviour_may_stutter_unless_fairness_forbids_it);

/// The three values of `x` form one strongly connected component, in which `q` is enabled infinitely often. On the
/// cycle between 0 and 1, however, `q` is never enabled, so that cycle is fair.
fn fairness_is_evaluated_per_cycle_not_per_component(tools: Option<&Tools>) {
    let block = |step: &str| {
        format!(
            "variables x = 0, done = FALSE; fair process (p = 1) {{ a: while (TRUE) {{ {step} }} }}
            fair+ process (q = 2) {{ b: await x = 2; done := TRUE; }}"
        )
    };
    assert!(!holds(
        tools,
        &block("with (y \\in 0..2 \\ {x}) { x := y; }"),
        "Spec",
        "<>done"
    ));
    assert!(holds(tools, &block("x := (x + 1) % 3;"), "Spec", "<>done"));
}
mpcal_tests::test_with_tlc!(fairness_is_evaluated_per_cycle_not_per_component);

fn quantified_fairness_is_fair_to_each_process(tools: Option<&Tools>) {
    let block = "variable x = [i \\in 1..2 |-> 0]; process (p \\in 1..2) { a: while (TRUE) { x[self] := 1 - x[self]; } }";
    assert!(holds(
        tools,
        block,
        "Spec /\\ \\A self \\in 1..2 : WF_vars(p(self))",
        "[]<>(x[2] = 1)"
    ));
    assert!(!holds(
        tools,
        block,
        "Spec /\\ WF_vars(Next)",
        "[]<>(x[2] = 1)"
    ));
}
mpcal_tests::test_with_tlc!(quantified_fairness_is_fair_to_each_process);

fn always_eventually_differs_from_eventually_always(tools: Option<&Tools>) {
    let block = "variable x = 0; fair process (p = 1) { a: while (TRUE) { x := 1 - x; } }";
    assert!(holds(tools, block, "Spec", "[]<>(x = 1)"));
    assert!(!holds(tools, block, "Spec", "<>[](x = 1)"));
}
mpcal_tests::test_with_tlc!(always_eventually_differs_from_eventually_always);

fn a_sequence_is_the_function_on_its_indices(tools: Option<&Tools>) {
    let block = "variable x = <<>>; process (p = 1) { a: either { x := [i \\in 1..2 |-> i]; } or { x := <<1, 2>>; } }";
    assert!(
        mpcal(&module(block, "", ""), "verify")
            .1
            .contains(" 2 distinct")
    );
    assert!(!holds(
        tools,
        &block.replace("<<1, 2>>", "<<>>"),
        "Spec",
        "[](x # <<1, 2>>)"
    ));
}
mpcal_tests::test_with_tlc!(a_sequence_is_the_function_on_its_indices);

/// The checker must not report success for a model or configuration that TLC would interpret differently.
#[test]
fn input_that_tlc_reads_differently_is_rejected() {
    let one = "variable x = 0; process (p = 1) { a: x := 1; }";
    for (block, config, expected) in [
        (
            "process (p \\in 1..2) { a: skip; } process (q \\in 2..3) { b: skip; }",
            "",
            "have the same identifier, 2",
        ),
        (
            "process (p = 1) variable y \\in {}; { a: skip; }",
            "",
            "has no initial state",
        ),
        (one, "INVARIANT \"P\"", "the configuration cannot be read"),
        (
            one,
            "CONSTANT Terminating = FALSE",
            "`Terminating` is defined by the translation",
        ),
        (
            one,
            "CONSTANT a = FALSE",
            "`a` is defined by the translation",
        ),
    ] {
        let (code, output) = mpcal(&module(block, "P == FALSE", config), "verify");
        assert!(
            code == Some(1) && output.contains(expected),
            "{expected}: {output}"
        );
    }
}
