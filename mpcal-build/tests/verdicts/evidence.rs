//! The checks that would pass although `verify` knows that their verdict is unfounded.

use std::fs;

use crate::project::Project;

fn project(body: &str, configuration: &str) -> Project {
    let module = format!("---- MODULE M ----\nEXTENDS Naturals, TLC\n{body}\n====");
    Project::new(&[("M.tla", &module), ("M.cfg", configuration)])
}

#[test]
fn a_stale_translation_fails_the_check() {
    let body = r"(* --algorithm M { variables stock = 3; { sell: stock := stock - 3; } } *)
Covered == stock >= 0";
    let project = project(body, "SPECIFICATION Spec INVARIANT Covered");
    project.expect("tla M.tla", 0, "");
    project.expect("verify M.tla", 0, "checked: Covered");

    let text = fs::read_to_string(project.path("M.tla")).unwrap();
    fs::write(
        project.path("M.tla"),
        text.replace(":= stock - 3", ":= stock - 4"),
    )
    .unwrap();
    project.expect("verify M.tla", 1, "error[stale-translation]");
    project.expect("as-tlc M", 0, "does not match the algorithm");
}

#[test]
fn an_edited_translation_does_not_hide_the_algorithm() {
    let body = r"(* --algorithm M { variables stock = 3; { sell: stock := stock - 4; } } *)
Covered == stock >= 0";
    let project = project(body, "SPECIFICATION Spec INVARIANT Covered");
    project.expect("tla M.tla", 0, "");

    let text = fs::read_to_string(project.path("M.tla")).unwrap();
    fs::write(
        project.path("M.tla"),
        text.replace("' = stock - 4", "' = stock - 3"),
    )
    .unwrap();
    project.expect("as-tlc M", 0, "No error has been found");
    project.expect("verify M.tla", 1, "Covered is violated");
}

#[test]
fn a_refuted_symmetry_is_left_out() {
    let plain = r"VARIABLE owner
Spec == owner = {} /\ [][owner = {} /\ \E id \in Ids : owner' = {id}]_owner";
    let model = r"(* --mpcal M {
  variables owner = {};
  process (p = 1) { pick: with (id \in Ids) { owner := {id}; }; }
} *)";
    for behaviour in [plain, model] {
        let body = format!(
            "CONSTANTS Ids, Guest\n{behaviour}\nSwaps == Permutations(Ids)\nSafe == Guest \\notin owner"
        );
        let project = project(
            &body,
            "SPECIFICATION Spec CONSTANTS Ids = {x, y} Guest = y SYMMETRY Swaps INVARIANT Safe CHECK_DEADLOCK FALSE",
        );

        let output = project.expect("verify --threads 1 M.tla", 1, "Safe is violated");
        assert!(output.contains("warning[false-symmetry]"), "{output}");
        project.expect(
            "verify --threads 1 --dump states M.tla",
            1,
            "error[false-symmetry]",
        );
    }
}

#[test]
fn a_symmetry_that_only_a_late_state_refutes_is_not_trusted() {
    let definitions = r"Swaps == Permutations({x, y})
Safe == n < 2000 \/ owner # y";
    let entries = "SPECIFICATION Spec CONSTANTS x = x y = y SYMMETRY Swaps INVARIANT Safe CHECK_DEADLOCK FALSE";

    let model = r"(* --mpcal M {
  variables owner \in {x, y}, n = 0;
  process (p = 1) { count: while (n < 2000) { n := n + 1; }; }
} *)";
    project(&format!("CONSTANTS x, y\n{model}\n{definitions}"), entries).expect(
        "verify --threads 1 M.tla",
        1,
        "Safe is violated",
    );

    project(&format!("CONSTANTS x, y\n{model}\n{definitions}"), entries).expect(
        "verify --threads 1 --dump states M.tla",
        1,
        "the SYMMETRY could not be established, so",
    );

    let plain = r"VARIABLES owner, n
Spec == owner \in {x, y} /\ n = 0 /\ [][n < 2000 /\ n' = n + 1 /\ UNCHANGED owner]_<<owner, n>>";
    project(&format!("CONSTANTS x, y\n{plain}\n{definitions}"), entries).expect(
        "verify --threads 1 M.tla",
        0,
        "`SYMMETRY` is true, which could not",
    );
}

#[test]
fn a_view_cannot_hide_a_violation_of_liveness() {
    // The view merges the state in which the counter is stuck with the initial one.
    let body = r"VARIABLE n
Next == (n = 0 /\ n' \in {1, 2}) \/ (n = 1 /\ n' = 1)
Spec == n = 0 /\ [][Next]_n /\ WF_n(Next)
Parity == n % 2
Odd == <>(n = 1)";
    let project = project(
        body,
        "SPECIFICATION Spec PROPERTY Odd VIEW Parity CHECK_DEADLOCK FALSE",
    );

    let output = project.expect("verify M.tla", 1, "Odd is violated");
    assert!(output.contains("without SYMMETRY and VIEW"), "{output}");

    let (_, output) = project.run("as-tlc M");
    assert!(output.contains(" 2 distinct states"), "{output}");
}

#[test]
fn an_assumption_without_a_value_fails_the_check() {
    let body = r"ASSUME \A size : size < 10
(* --mpcal M { process (p = 1) { a: skip; } } *)";
    project(body, "SPECIFICATION Spec").expect(
        "verify M.tla",
        1,
        "M.tla:3: this assumption cannot be evaluated",
    );
}

#[test]
fn a_filter_that_only_a_node_would_build_fails_the_check() {
    let body = r#"Valid(S) == {n \in S : Assert(n # 0, "zero")}
(* --mpcal M {
  archetype A() variables ids = {0, 7}; { a: await 7 \in Valid(ids); }
  process (p = 1) == instance A();
} *)"#;
    let project = project(body, "SPECIFICATION Spec");
    for command in ["verify M.tla", "verify --as-tla M.tla", "rust M.tla"] {
        project.expect(command, 1, "error[built-filter]");
    }
}
