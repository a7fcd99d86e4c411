//! Tests that a violation does not wait for the remaining successors of its predecessor.

use super::{PASSED, project};

/// Returns a specification whose second step is `step`.
fn two_steps(step: &str) -> String {
    format!(
        r"VARIABLES x, phase
Init == x = 0 /\ phase = 0
Start == phase = 0 /\ phase' = 1 /\ x' = x
Spread == phase = 1 /\ ({step}) /\ phase' = 2
Next == Start \/ Spread
Small == x < 3
Slow == [][x' < 3]_x"
    )
}

#[test]
fn a_violation_among_the_first_successors_is_reported_with_its_trace() {
    for step in [
        r"x' \in 1..1000000000",
        r"\E set \in SUBSET (1..40) : x' = Cardinality(set)",
        r"\E n \in 1..1000000000 : n < 4 /\ x' = n",
    ] {
        for (entry, verdict) in [
            ("INVARIANT Small", "invariant Small is violated"),
            ("PROPERTY Slow", "property Slow is violated"),
        ] {
            let project = project(&two_steps(step), &format!("INIT Init NEXT Next {entry}"));
            let report = project.expect("verify m.tla", 1, verdict);
            assert!(report.contains("3: Spread\n    x = 3\n"), "{report}");
        }
    }
}

#[test]
fn an_early_violation_outside_a_constraint_has_its_trace() {
    let body = two_steps(r"x' \in 1..1000000000") + "\nLow == x < 2\nGentle == x' < 2";
    for entry in ["CONSTRAINT Low", "ACTION_CONSTRAINT Gentle"] {
        let configuration = format!("INIT Init NEXT Next INVARIANT Small {entry}");
        project(&body, &configuration).expect("verify m.tla", 1, "3: Spread\n    x = 3\n");
    }
}

#[test]
fn a_process_reports_its_first_violation_on_both_routes() {
    let model = r"(* --mpcal m {
  archetype A() variables x = 0; { pick: with (a \in 1..100000, b \in 1..100000) { x := a * b; }; }
  process (p = 1) == instance A();
} *)
Small == x < 3";
    let project = project(model, "SPECIFICATION Spec INVARIANT Small");
    for crash_count in [0, 1] {
        let command = format!("verify --crashes {crash_count} m.tla");
        let report = project.expect(&command, 1, "invariant Small is violated");
        assert!(report.contains("is at Done, x = 3\n"), "{report}");
    }
}

#[test]
fn an_enumeration_that_starts_again_loses_and_repeats_no_step() {
    let configuration = "INIT Init NEXT Next INVARIANT Small CHECK_DEADLOCK FALSE";
    let harmless = two_steps(r"\E n \in 1..400000 : x' = n % 3");
    let report = project(&harmless, configuration).expect("verify m.tla", 0, PASSED);
    assert!(
        report.contains("400002 states generated, 5 distinct"),
        "{report}"
    );

    let last = two_steps(r"\E n \in 1..400000 : x' = IF n = 400000 THEN 3 ELSE 0");
    project(&last, configuration).expect("verify m.tla", 1, "3: Spread\n    x = 3\n");
}
