//! Tests of the counterexamples that the evaluator and the checker confirm.

use std::time::Duration;

use mpcal_prove::Verdict::{False, NotInductive, Proved};

use crate::harness::{assert_contains, check, options, root, try_prove};

const CONFIGURATION: &str = "INIT Init NEXT Next INVARIANT Inv";

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_first_state_is_shrunk() {
    let body = r"VARIABLES x, y, seen
        Init == x = 0 /\ y = 0 /\ seen = {}
        Next == x' = x - 1 /\ y' = y - x /\ seen' = seen \cup {x}
        Inv == y >= 0";

    let text = check(body, CONFIGURATION, NotInductive);
    for part in [
        "error[not-proved]",
        "may be unreachable",
        "x = 1\n",
        "y = 0\n",
        "seen = {}\n",
    ] {
        assert_contains(&text, part);
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_search_uses_the_size_that_the_solver_suggests() {
    let body = r#"CONSTANT N
        VARIABLE x
        Init == x = 0
        Next == x < N /\ x' = x + 1 /\ Assert(x < 3, "too far")
        Inv == x >= 0"#;

    let mut options = options();
    options.search_time = Duration::from_secs(120);
    let report = try_prove(body, &format!("{CONFIGURATION} CONSTANT N = 2"), &options).unwrap();
    assert_eq!(report.verdict, False, "{report}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn truncating_nat_invents_no_violation() {
    let mut options = options();
    options.search_time = Duration::from_secs(1);

    for units in [
        "Next == x' = IF \\A n \\in Nat : n < 100 THEN 1 ELSE 0\nInv == x = 0",
        "Next == x' = x + 1\nInv == x >= 0 /\\ \\E n \\in Nat : n = x",
    ] {
        let body = format!("VARIABLE x\nInit == x = 0\n{units}");
        try_prove(&body, CONFIGURATION, &options)
            .unwrap()
            .expect_proved();
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn dead_steps_and_tiny_sets_are_warnings() {
    let body = r"CONSTANT S
        ASSUME \A a, b \in S : a = b
        VARIABLE x
        Init == x = 0
        Never == x < 0 /\ x' = -5
        Next == Never \/ x' = x + 1
        Inv == x >= 0";

    let text = check(body, CONFIGURATION, Proved);
    assert_contains(&text, "the step Never is never enabled");
    assert_contains(&text, "limit `S` to a size of at most 1");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_quorum_that_suits_only_three_nodes_is_false() {
    let mut options = options();
    options.search_time = Duration::from_secs(120);
    options.pins.push("Quorum".into());

    let report = mpcal_prove::prove(root().join("docs/proofs/election.tla"), &options).unwrap();
    assert_eq!(report.verdict, False, "{report}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_assumption_about_all_numbers_does_not_hide_a_behaviour() {
    let mut options = options();
    options.search_time = Duration::from_secs(60);
    let counter = |start: u8| {
        format!(
            r"VARIABLE x ASSUME \A n \in Nat : n >= 0 Init == x = {start} Next == x' = x + 1 Low == x < 2"
        )
    };
    let configuration = "INIT Init NEXT Next INVARIANT Low";

    let report = try_prove(&counter(0), configuration, &options).unwrap();
    assert_eq!(report.verdict, False, "{report}");
    assert_contains(
        &report.to_string(),
        "the assumptions were tested on only some",
    );

    let unsearched = check(&counter(2), configuration, NotInductive);
    assert_contains(&unsearched, "State 1: initial");
}
