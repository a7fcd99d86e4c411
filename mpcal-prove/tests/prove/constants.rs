//! Tests of symbolic constants, their types, and the entries of a configuration.

use mpcal_prove::Verdict::{False, NotInductive, Proved, Unknown};

use crate::harness::{assert_contains, check, options, try_prove};

/// Returns a module whose only state is checked for the invariant `claim`.
fn module(declarations: &str, claim: &str) -> String {
    format!("{declarations}\nVARIABLE x\nInit == x = 0\nNext == x' = x\nInv == {claim}")
}

fn configuration(entries: &str) -> String {
    format!("INIT Init NEXT Next INVARIANT Inv\n{entries}")
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_configured_value_counts_only_if_pinned() {
    let body = module("CONSTANT N", "N > 0");
    check(&body, &configuration("CONSTANT N = 3"), False);

    let text = check(&body, &configuration("CONSTANT N = 3 \\* @pin: N;"), Proved);
    assert_contains(&text, "N = 3 (pinned)");

    let mut options = options();
    options.pins.push("N=0".into());
    let report = try_prove(&body, &configuration("CONSTANT N = 3"), &options).unwrap();
    assert_eq!(report.verdict, False, "{report}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn types_are_inferred_and_printed() {
    for (declarations, claim, entries, expected) in [
        (
            "CONSTANT S",
            "S \\subseteq S",
            "",
            "S is a finite set of model values",
        ),
        (
            "CONSTANT S",
            "\\A n \\in S : n + 1 > n",
            "CONSTANT S = {}",
            "set of integers",
        ),
        (
            "\\* @type: Set(Str);\nCONSTANT S",
            "TRUE",
            "",
            "set of strings",
        ),
        (
            "CONSTANT S\nPairs == {<<1, TRUE>>}",
            "TRUE",
            "CONSTANT S <- Pairs",
            "Set(<<Int, Bool>>)",
        ),
        (
            "CONSTANT S",
            "TRUE",
            "CONSTANT S = {1, a}",
            "Set(MODEL_VALUE | Int)",
        ),
        (
            "\\* @type: Str;\nCONSTANT S",
            "S \\subseteq S",
            "",
            "annotations are ignored",
        ),
        ("CONSTANT N\nAXIOM N > 1", "N > 0", "", "ASSUME N > 1"),
        ("CONSTANT F(_)", "F(1) \\/ ~F(1)", "", "(Int) => Bool"),
    ] {
        let text = check(
            &module(declarations, claim),
            &configuration(entries),
            Proved,
        );
        assert_contains(&text, expected);
    }
}

#[test]
fn conflicting_types_are_errors() {
    for (declarations, expected) in [
        ("\\* @type: Int;\nCONSTANT C", "does not have the type Int"),
        (
            "CONSTANT C\nASSUME C \\subseteq Nat",
            "needs the type Set(Int)",
        ),
    ] {
        let result = try_prove(
            &module(declarations, "TRUE"),
            &configuration("CONSTANT C = {a}"),
            &options(),
        );
        assert_contains(&result.unwrap_err().to_string(), expected);
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_proof_covers_the_sample_and_the_assumed_values() {
    for (declarations, claim, entries) in [
        (
            "CONSTANT C, Nil\nASSUME C \\in Nat \\cup {Nil}",
            "C # Nil",
            "C = 1 Nil = Nil",
        ),
        ("CONSTANT S, Nil", "Nil \\notin S", "S = {Nil} Nil = Nil"),
        ("CONSTANT S, T", "S \\cap T = {}", "S = {a} T = {b}"),
        (
            "CONSTANT C, defaultInitValue",
            "C # defaultInitValue",
            "C = defaultInitValue defaultInitValue = defaultInitValue",
        ),
        ("Limit == 1", "Limit = 1", "Limit = 2"),
    ] {
        check(
            &module(declarations, claim),
            &configuration(&format!("CONSTANTS {entries}")),
            False,
        );
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_named_model_value_is_assumed_to_be_fresh() {
    let text = check(
        &module("CONSTANT S, Nil", "Nil \\notin S"),
        &configuration("CONSTANT Nil = Nil"),
        Proved,
    );
    assert_contains(&text, "S does not contain Nil");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_bounds_of_a_configuration_are_ignored() {
    let body = "VARIABLE x\nBallot == Nat\nFew == 0..3\nInit == x = 0\nNext == x' \\in Ballot\nInv == x < 7";
    for entries in [
        "CONSTANT Nat <- Few",
        "CONSTANT Ballot <- Few",
        "CONSTRAINT Inv",
    ] {
        let text = check(body, &configuration(entries), NotInductive);
        assert_contains(&text, "does not apply to a proof");
    }

    let text = check(
        body,
        &configuration("CONSTANT Nat <- Few \\* @pin: Nat;"),
        Proved,
    );
    assert_contains(&text, "Nat <- Few (an override)");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn only_safety_properties_are_proved() {
    let body = module(
        "",
        "TRUE\nZero == [](x = 0)\nOne == [](x = 1)\nLater == <>(x = 1)",
    );
    check(&body, &configuration("PROPERTY One"), False);

    let report = try_prove(&body, &configuration("PROPERTIES Zero Later"), &options()).unwrap();
    report.expect_proved();
    assert_eq!(report.invariants, ["Inv", "Zero"]);
    assert_eq!(report.skipped_properties, ["Later"]);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn contradictory_assumptions_prove_nothing() {
    let text = check(
        &module("CONSTANT N\nASSUME N > 1 /\\ N < 1", "FALSE"),
        &configuration(""),
        Unknown,
    );
    assert_contains(&text, "error[vacuous-proof]");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_contradiction_names_only_its_assumptions() {
    for (last, summary) in [
        (
            r"ASSUME K < 9 /\ N < 2",
            "are contradictory: Large, `N < 2`\n",
        ),
        ("", "allow no initial state: Large\n"),
    ] {
        let body = format!(
            r"CONSTANTS K, N
              ASSUME Harmless == K > 0
              ASSUME Large == N > 5
              {last}
              VARIABLE x
              Init == x \in N..3
              Next == x' = x"
        );
        assert_contains(&check(&body, "INIT Init NEXT Next", Unknown), summary);
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_contradiction_names_a_pinned_value() {
    let body = "CONSTANT N\nASSUME N > 5\nVARIABLE x\nInit == x = 0\nNext == x' = x";
    let text = check(
        body,
        r"INIT Init NEXT Next CONSTANT N = 3 \* @pin: N;",
        Unknown,
    );
    assert_contains(&text, "are contradictory: `N > 5`, `N = 3`");
}
