//! The reductions that concern a model's environment: harmless crashes, and request ids while deadlocks are checked.

use super::project;
use super::report::{Report, compare};
use crate::project::Project;

/// Returns a model whose crash has this `effect` on `x` and `y`, with the `claim` as the configuration's `entry`.
fn crashing(initial: &str, effect: &str, entry: &str, claim: &str) -> Project {
    let body = format!(
        r"VARIABLES budget, x, y
Work == x < 2 /\ x' = x + 1 /\ UNCHANGED <<budget, y>>
Crash == budget # 0 /\ budget' = budget - 1 /\ {effect}
Spec == x = 0 /\ {initial} /\ [][Work \/ Crash]_<<budget, x, y>>
Claim == {claim}"
    );
    project(&body, &format!("{entry} Claim"))
}

const INITIAL: &str = r"budget \in 0..2 /\ y = 0";
const HARMLESS: &str = r"y' = 0 /\ UNCHANGED x";

/// Asserts that both searches of `project` exit with `code`.
#[track_caller]
fn expect_code(project: &Project, code: i32) {
    let (full, _) = compare(project, "--allow-deadlock");
    assert_eq!(full.code, Some(code), "{}", full.output);
}

#[test]
fn a_harmless_crash_adds_no_states_and_hides_no_deadlock() {
    let project = crashing(INITIAL, HARMLESS, "INVARIANT", "y = 0");
    let (full, reduced) = compare(&project, "--allow-deadlock");
    assert_eq!((full.state_count(), reduced.state_count()), (9, 3));
    assert!(compare(&project, "").1.error().is_some());
}

#[test]
fn a_crash_is_kept_if_it_changes_an_initial_state() {
    let effect = r"y' = 1 /\ UNCHANGED x";
    expect_code(&crashing(INITIAL, effect, "INVARIANT", "y = 0"), 1);
}

#[test]
fn a_crash_is_kept_if_it_may_change_a_later_state() {
    for (effect, claim) in [
        (r"x' = 0 /\ UNCHANGED y", "[][x' > x]_x"),
        (r"y' = x /\ UNCHANGED x", "[](y = 0)"),
    ] {
        expect_code(&crashing(INITIAL, effect, "PROPERTY", claim), 1);
    }
}

#[test]
fn a_crash_is_kept_if_a_check_can_see_it() {
    let claim = r"budget = 0 \/ x < 2";
    expect_code(&crashing(INITIAL, HARMLESS, "INVARIANT", claim), 1);
    expect_code(&crashing(INITIAL, HARMLESS, "_POSSIBLE", "x' = x"), 0);
}

#[test]
fn a_crash_is_kept_unless_each_smaller_budget_is_initial() {
    for (initial, effect) in [
        (
            r"budget \in 0..1 /\ y \in 0..budget",
            r"y = 0 /\ UNCHANGED <<x, y>>",
        ),
        (
            r"budget \in {0, 2} /\ y = 0",
            r"y' = 2 - budget /\ UNCHANGED x",
        ),
    ] {
        expect_code(&crashing(initial, effect, "INVARIANT", "y = 0"), 1);
    }
}

/// An action that fails on a step that keeps `x`.
const PARTIAL: &str = r"1 \div (x' - x) = 1";

#[test]
fn a_crash_is_kept_if_an_action_may_fail_on_it() {
    let property = format!("[][{PARTIAL}]_x");
    expect_code(&crashing(INITIAL, HARMLESS, "PROPERTY", &property), 1);
    expect_code(
        &crashing(INITIAL, HARMLESS, "ACTION_CONSTRAINT", PARTIAL),
        1,
    );
}

#[test]
fn a_crash_is_kept_if_fairness_can_see_it() {
    let model = |fairness: &str| {
        let body = format!(
            r"VARIABLES budget, x
vars == <<budget, x>>
Work == x = 0 /\ x' = 1 /\ UNCHANGED budget
Crash == budget # 0 /\ budget' = budget - 1 /\ UNCHANGED x
Spec == budget \in 0..1 /\ x = 0 /\ [][Work \/ Crash]_vars /\ {fairness}
Live == <>(x = 1)"
        );
        project(&body, "PROPERTY Live")
    };

    let (full, reduced) = compare(&model("WF_vars(Work)"), "--allow-deadlock");
    assert_eq!((full.error(), reduced.state_count()), (None, 2));
    expect_code(&model(r"[]<>(budget = 1 \/ x = 1)"), 1);
    expect_code(&model(r"<><<x = 0>>_budget"), 1);
    expect_code(&model(&format!(r"WF_vars(Work) /\ <>[][{PARTIAL}]_x")), 1);
}

/// Returns a server that stores and completes requests with these `choices`. `others` are further processes.
fn server(choices: &str, guard: &str, others: &str) -> Project {
    commented_server(choices, guard, others, "")
}

/// Returns a [`server`] with a `comment` before its choice.
fn commented_server(choices: &str, guard: &str, others: &str, comment: &str) -> Project {
    let body = format!(
        r"(* --mpcal M {{
import Requests;
\* @durable
archetype Server(ref requests) variables open = {{}}; closed = {{}}; {{
  serve: while (TRUE) {{
    \* {comment}
    either {{ await {guard}; with (request = requests) {{ open := open \cup {{request}} }} }}
    or {{ with (request \in open) {{ open := open \ {{request}}; closed := closed \cup {{request}} }} }}
  }}
}}
archetype Thief(ref counter) {{ steal: await counter > 0; counter := counter - 1 }}
variables requests = 3;
fair process (server = 1) == instance Server(ref requests) mapping requests via Requests({choices});
{others}
}} *)
Live == <>[](open = {{}} /\ Cardinality(closed) < 4)"
    );
    project(&body, "PROPERTY Live")
}

const COUNTED: &str = "{[requestId |-> requests]}";

fn permutes_ids(report: &Report) -> bool {
    report.kinds().contains(&"symmetry")
}

#[test]
fn the_crashes_of_durable_nodes_add_no_states_and_no_findings() {
    let project = server(COUNTED, "TRUE", "");
    let (_, without) = compare(&project, "--crashes 0");
    let (_, with) = compare(&project, "--crashes 2");
    assert_eq!(with.error(), None);
    assert_eq!(with.state_count(), without.state_count());
    assert!(!with.output.contains("NodeCrash"), "{}", with.output);
}

#[test]
fn request_ids_are_permuted_while_deadlocks_are_checked() {
    for flags in ["--crashes 0", "--crashes 1"] {
        // Up to a permutation, a state is a pair of numbers whose sum is at most 3.
        let (_, reduced) = compare(&server(COUNTED, "TRUE", ""), flags);
        assert_eq!((reduced.error(), reduced.state_count()), (None, 10));

        let full = "Cardinality(open) + Cardinality(closed) < 3";
        let (_, reduced) = compare(&server(COUNTED, full, ""), flags);
        assert!(permutes_ids(&reduced) && reduced.error().is_some());
    }
}

#[test]
fn request_ids_are_permuted_under_fair_branches() {
    let project = commented_server(COUNTED, "TRUE", "", "@fair: branches;");
    let (_, reduced) = compare(&project, "--crashes 0");
    assert_eq!((reduced.error(), reduced.state_count()), (None, 10));
}

#[test]
fn a_variable_is_no_counter_if_enabled_can_set_it_back() {
    let model = |update| {
        let body = format!(
            r"VARIABLES next, id
Spec == next = 3 /\ id = 0 /\ [][next > 0 /\ next' = next - 1 /\ id' \in {{id, next}}]_<<next, id>>
Claim == ENABLED ({update} /\ id' = id /\ id \in Nat)"
        );
        compare(&project(&body, "INVARIANT Claim"), "--allow-deadlock").1
    };
    assert!(permutes_ids(&model("next' = next - 1")));
    assert!(!permutes_ids(&model("next' = next + 1")));
    assert!(!permutes_ids(&model("next' = id")));
}

#[test]
fn request_ids_are_kept_if_the_idle_test_may_use_them_again() {
    for (choices, others) in [
        ("{[requestId |-> requests, isLast |-> requests = 1]}", ""),
        (
            COUNTED,
            "process (thief = 2) == instance Thief(ref requests);",
        ),
    ] {
        let project = server(choices, "TRUE", others);
        assert!(permutes_ids(
            &compare(&project, "--crashes 0 --allow-deadlock").1
        ));
        assert!(!permutes_ids(&compare(&project, "--crashes 0").1));
    }
}
