//! A search that runs out of memory ends with its counts and advice.

use super::{counter, expect_script, specification};

const LIMITS: [&str; 2] = [
    "ulimit -c 0; ulimit -v 700000",
    "ulimit -c 0; ulimit -d 400000",
];

#[test]
fn growing_values_end_in_a_checkpoint_that_resumes() {
    // These values share no parts. Those of one growing sequence compress so well that the search may never stop.
    let body = r"VARIABLE x Init == x = <<0>> Next == x' = [n \in 1..256 |-> x[1] * n + 1]";
    let script = format!(
        r#"{}; "$0" verify --threads 1 --checkpoint saved M.tla"#,
        LIMITS[0]
    );

    let project = specification(body, "");
    expect_script(&project, &script, 2, "saved a checkpoint");
    project.expect(
        "verify --checkpoint saved --resume --max-states 1 M.tla",
        0,
        "no error was found so far",
    );
}

#[test]
fn a_failed_allocation_ends_with_counts_and_advice() {
    // The text has 4 GiB, and one operator builds it.
    let project = counter(
        "",
        "LET long == zeroPadN(x, 1048576) IN Len(ToString([n \\in 1..4096 |-> long]))",
    );
    for limit in LIMITS {
        expect_script(
            &project,
            &format!(r#"{limit}; "$0" verify M.tla"#),
            2,
            "1 distinct, depth 0; bound the model",
        );
    }
}

#[test]
fn a_limit_does_not_change_a_verdict() {
    let script = format!(r#"{}; "$0" as-tlc M"#, LIMITS[0]);
    expect_script(&counter("", "3"), &script, 12, "Inv is violated");
}

#[test]
fn a_counterexample_shortens_exponentially_large_values() {
    let body = r"VARIABLES x, n Init == x = 0 /\ n = 0 Next == x' = [k \in 1..20 |-> x] /\ n' = n + 1 Inv == n < 20";
    specification(body, "INVARIANT Inv").expect("verify M.tla", 1, "n = 20");
}

#[test]
fn a_counterexample_of_archetypes_shortens_exponentially_large_values() {
    let body = r"(* --mpcal M {
variables x = 0, n = 0;
process (p = 1) { grow: while (TRUE) { x := [k \in 1..80 |-> x]; n := n + 1 } }
} *)
Inv == n < 20";
    let module = format!("---- MODULE M ----\nEXTENDS Integers\n{body}\n====");
    let project = super::Project::new(&[("M.tla", &module), ("M.cfg", "INVARIANT Inv")]);

    project.expect("verify M.tla", 1, "n = 20");
    project.expect("verify --as-tla M.tla", 1, "n = 20");
}

#[test]
fn the_final_liveness_check_ends_in_a_checkpoint_that_resumes() {
    // Only the property needs much memory: its recursion keeps 700 long sequences.
    let body = r"VARIABLE x Init == x = 0 Next == x < 3 /\ x' = x + 1
        RECURSIVE Grow(_, _) Grow(s, n) == IF n = 0 THEN Len(s) ELSE Grow(Append(s, n), n - 1)
        Blank == <>[](x < 3 \/ Grow([i \in 1..50000 |-> x], 700) = 0)";
    let script = format!(
        r#"{}; "$0" verify --threads 1 --checkpoint saved M.tla"#,
        LIMITS[1]
    );

    let project = specification(body, "PROPERTY Blank");
    expect_script(&project, &script, 2, "saved a checkpoint");
    let output = project.expect(
        "verify --checkpoint saved --resume M.tla",
        1,
        "Blank is violated",
    );
    assert!(output.contains(" 4 distinct, depth 4"), "{output}");
}
