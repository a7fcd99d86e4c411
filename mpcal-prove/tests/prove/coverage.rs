//! Tests that a proof covers the configured instance and its safety properties, or says why not.

use std::time::Duration;

use mpcal_prove::Verdict::{False, NotInductive, Proved, Unknown};

use crate::harness::{assert_contains, check, options, try_prove};

const BEHAVIOUR: &str = "INIT Init NEXT Next INVARIANT Inv";

fn module(definitions: &str, next: &str) -> String {
    format!("VARIABLE x\n{definitions}\nInit == x = 1\nNext == {next}")
}

/// Asserts that `entry` is reported if the definition `D` has the body `bad`, and not if it has the body `good`.
#[track_caller]
fn check_entry(definitions: &str, next: &str, entry: &str, [bad, good]: [&str; 2]) {
    let configuration = format!("{BEHAVIOUR} {entry}");
    let body = |value: &str| module(&format!("{definitions} == {value}"), next);

    let text = check(&body(good), &configuration, Proved);
    assert!(!text.contains("configured constants"), "{text}");

    let text = check(&body(bad), &configuration, Proved);
    assert_contains(
        text.lines().next().unwrap(),
        "may not cover the configured constants",
    );

    let mut searching = options();
    searching.search_time = Duration::from_secs(120);
    let report = try_prove(&body(bad), &configuration, &searching).unwrap();
    assert_eq!(report.verdict, Unknown, "{report}");
    assert_contains(&report.summary, "does not cover the configured constants");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_ignored_override_must_not_add_violations() {
    let definitions = "Inv == x > 0\nS == Nat \\ {0}\nD";
    let entry = "CONSTANT S <- D";
    check_entry(definitions, r"x' \in S", entry, ["0..2", "1..2"]);
    check_entry(
        definitions,
        r"x' = IF 3 \in S THEN 1 ELSE 0",
        entry,
        ["1..2", "1..3"],
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_configured_operator_must_have_its_type() {
    let definitions = "CONSTANTS F(_), Nil\nInv == x # Nil\nD(n) == IF n < 9 THEN n + 1 ELSE Nil";
    let configuration = format!("{BEHAVIOUR} CONSTANTS Nil = Nil F <- D");
    let text = check(&module(definitions, "x' = F(x)"), &configuration, Unknown);
    assert_contains(&text, "`F <- D` may not have the assumed type");
    assert_contains(&text, "Inv is not inductive for them");

    // The second operator fails above 9, which `x` never exceeds.
    for result in ["ELSE 0", "ELSE <<0>>[n - 8]"] {
        let definitions = definitions.replace("ELSE Nil", result);
        check(&module(&definitions, "x' = F(x)"), &configuration, Proved);
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_constraint_must_have_a_value() {
    let definitions = "Inv == x > 0\nD";
    for entry in ["CONSTRAINT D", "ACTION_CONSTRAINT D"] {
        check_entry(
            definitions,
            "x' = x + 1",
            entry,
            ["<<TRUE, TRUE>>[x]", "x < 3"],
        );
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_configured_values_must_satisfy_the_assumptions() {
    let body = module(
        "CONSTANT N\nASSUME <<0, 1>>[N] = 1 /\\ N > 0\nInv == x > 0",
        "x' = N",
    );
    for (value, expected) in [(1, Unknown), (2, Proved), (3, Unknown)] {
        check(
            &body,
            &format!("{BEHAVIOUR} CONSTANT N = {value}"),
            expected,
        );
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn only_liveness_may_be_skipped() {
    for (property, expected) in [
        ("[][x' < x]_x", NotInductive),
        ("x = 0", False),
        ("~<>(x = 1)", False),
        ("x = 2 ~> FALSE", Unknown),
        (r"\A n \in {0, -1} : [](x > n)", Proved),
        (r"\A n \in {x} : [](x = n)", Unknown),
        (
            r"LET Both(F, G) == F /\ G  L == <>(x = 2) IN Both(L, L)",
            Proved,
        ),
        (
            r"LET Both(F, G) == F /\ G IN Both(<>(x = 2), [](x = 1))",
            NotInductive,
        ),
        ("[](x = 1 => [](x = 1))", Unknown),
        (r"\A n \in 1..2 : <>(x = n) /\ [](x # n)", False),
        (r"[](x > 1) /\ <>(x = 2)", False),
        (r"[](x > 0) /\ <>(x = 2)", Proved),
        (r"\A n \in 1..2 : [](x = n => <>(x > n))", Proved),
    ] {
        let body = module(&format!("Inv == TRUE\nP == {property}"), "x' = x + 1");
        check(&body, &format!("{BEHAVIOUR} PROPERTY P"), expected);
    }
}
