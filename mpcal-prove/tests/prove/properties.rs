//! Tests of action properties and of refinement.

use std::time::Duration;

use mpcal_prove::Verdict::{self, False, NotInductive, Proved, Unknown};

use crate::harness::{assert_contains, check, options, try_prove};
use crate::suggest::suggesting;

const CONFIGURATION: &str = "INIT Init NEXT Next CONSTANT S = {a, b} INVARIANT Inv PROPERTY P";

const EPOCHS: &str = r"
CONSTANT S
VARIABLES e, top
Init == e = [n \in S |-> 0] /\ top = 0
Open == top' = top + 1 /\ UNCHANGED e
Learn(n) == e' = [e EXCEPT ![n] = top] /\ UNCHANGED top
Next == Open \/ \E n \in S : Learn(n)
Inv == top >= 0 /\ \A n \in S : e[n] <= top
Rises(v) == [][v' > v]_v
Obeys(R(_, _), v) == [][R(v, v')]_v
Both(F, G) == F /\ G
---- MODULE Clock ----
CONSTANT Start
VARIABLE time
Safe == [][time' > time]_time
Spec == time = Start /\ Safe
Fair == Spec /\ WF_time(time' = time + 1)
====
Node(n, start) == INSTANCE Clock WITH time <- e[n], Start <- start
Half == INSTANCE Clock WITH time <- top \div 2, Start <- 0
Parity == INSTANCE Clock WITH time <- top % 2, Start <- 0
";

fn module(property: &str) -> String {
    format!("{EPOCHS}P == {property}")
}

/// Asserts that `property` is proved with `good` in place of `?`, and has the verdict `twin` with `bad`.
#[track_caller]
fn check_twins(property: &str, [good, bad]: [&str; 2], twin: Verdict) {
    check(&module(&property.replace('?', good)), CONFIGURATION, Proved);
    check(&module(&property.replace('?', bad)), CONFIGURATION, twin);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_action_must_hold_unless_its_subscript_stutters() {
    check_twins(
        r"[][\A n \in S : e'[n] ? e[n]]_e",
        [">=", ">"],
        NotInductive,
    );
    check_twins("[][top' > top]_?", ["top", "<<e, top>>"], NotInductive);
    check_twins(
        "[][<<TRUE>>_e => UNCHANGED ?]_e",
        ["top", "e"],
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_action_must_have_a_value_on_a_stuttering_step() {
    check_twins(
        "[][<<TRUE, TRUE>>[top' - top + ?]]_top",
        ["1", "0"],
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn names_and_constant_conditions_are_unfolded() {
    check_twins(r"\A n \in S : Rises(?)", ["e[n]", "-e[n]"], NotInductive);
    check_twins("Obeys(LAMBDA u, w : u ? w, top)", ["<", ">"], NotInductive);
    check_twins(
        "LET F == Rises(?) IN Both(top = 0, F)",
        ["top", "-top"],
        NotInductive,
    );
    check_twins(
        "IF S ? {} THEN [][FALSE]_e ELSE Rises(top)",
        ["=", "#"],
        NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_nested_call_does_not_capture_the_outer_arguments() {
    check_twins(
        "Both(?, TRUE)",
        ["Rises(top)", "Both(TRUE, Rises(-top))"],
        Unknown,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn enabled_ignores_the_step_that_is_taken() {
    check_twins("[][?ENABLED Open]_e", ["", "~"], NotInductive);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_condition_on_the_initial_state_is_not_moved_into_the_steps() {
    check_twins(
        "IF ? = 0 THEN [][top < 1]_top ELSE Rises(top)",
        ["1", "top"],
        Unknown,
    );
    check_twins(
        r"\A k \in {?} : [][top' <= top * 2 + 1 - k]_top",
        ["0", "top"],
        Unknown,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_refinement_needs_the_initial_predicate_and_the_steps() {
    check_twins(r"\A n \in S : Node(n, ?)!Spec", ["0", "1"], False);
    check_twins("?!Spec", ["Half", "Parity"], NotInductive);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_fairness_of_the_target_is_reported_as_not_proved() {
    let report = try_prove(&module("Half!Fair"), CONFIGURATION, &options()).unwrap();
    report.expect_proved();
    assert_eq!(report.summary, "Inv, P (its safety part)");
    assert_eq!(report.properties, ["P (its safety part)"]);
    assert_eq!(report.skipped_properties, ["P"]);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_counterexample_shows_the_mapped_step() {
    for (seconds, summary) in [
        (0, "Open does not satisfy P"),
        (120, "property P is violated"),
    ] {
        let mut options = options();
        options.search_time = Duration::from_secs(seconds);

        let report = try_prove(&module("Parity!Spec"), CONFIGURATION, &options).unwrap();
        assert_eq!(report.summary, summary);
        assert_contains(&report.to_string(), "time from 1 to 0");
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_truncated_quantifier_does_not_refute_a_property() {
    let mut options = options();
    options.search_time = Duration::from_millis(200);

    let body = module(r"[][\E k \in Nat : top' = k]_top");
    try_prove(&body, CONFIGURATION, &options)
        .unwrap()
        .expect_proved();
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_property_can_be_selected_like_a_lemma() {
    for (name, expected) in [("Inv", Unknown), ("P", NotInductive)] {
        let mut options = options();
        options.only_lemmas = vec![name.to_owned()];

        let report = try_prove(&module("Parity!Fair"), CONFIGURATION, &options).unwrap();
        assert_eq!(report.verdict, expected, "{report}");
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn lemmas_are_suggested_for_a_property() {
    let body = module(r"\A n \in S : Rises(e[n])");
    let configuration = CONFIGURATION.replace("INVARIANT Inv", "");
    check(&body, &configuration, NotInductive);

    let report = try_prove(&body, &configuration, &suggesting()).unwrap();
    report.expect_proved();
    assert_contains(&report.summary, "P, with");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn only_steps_are_assumed_not_to_fail() {
    let body = r"VARIABLES x, y
        RECURSIVE Endless(_)
        Endless(n) == IF n <= 0 THEN {} ELSE {Endless(n + 1)}
        Init == x = 0 /\ y = ToString(0)
        Next == x' = x + 1 /\ y' = ToString(x)
        Inv == Len(<<ITEM>>) = 1
        P == [][Inv]_<<x, y>>";
    let mut options = options();
    options.assumes_no_failures = true;

    for claim in ["INVARIANT Inv", "PROPERTY P"] {
        for (item, verdict) in [
            ("x", Proved),
            (r"ToString(1 \div (2 - x))", Unknown),
            ("Endless(x)", Unknown),
        ] {
            let configuration = format!("INIT Init NEXT Next {claim}");
            let report = try_prove(&body.replace("ITEM", item), &configuration, &options).unwrap();
            assert_eq!(report.verdict, verdict, "{claim}, {item}: {report}");
        }
    }
}
