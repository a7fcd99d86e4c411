//! Tests of a counterexample whose collections grow with each step.

use std::fs;

use super::project;

const SPECIFICATION: &str = r"VARIABLES n, queue, set, table
Init == n = 0 /\ queue = <<>> /\ set = {} /\ table = <<>>
Next == /\ n' = n + 1
        /\ queue' = Append(IF n % 2 = 1 THEN Tail(queue) ELSE queue, [at |-> n])
        /\ set' = (set \ {n - 50}) \cup {n, -n}
        /\ table' = (-n :> <<n>>) @@ table
Short == n < LENGTH";

const CONFIGURATION: &str = "INIT Init NEXT Next INVARIANT Short";

#[test]
fn a_long_counterexample_shows_the_changes_of_each_step() {
    let project = project(&SPECIFICATION.replace("LENGTH", "2000"), CONFIGURATION);
    project.expect(
        "verify m.tla",
        1,
        "
2001: Next
    n = 2000
    queue loses item 1
    queue[1000] = [at |-> 1999]
    set loses 1949
    set gains -1999
    set gains 1999
    table[-1999] = <<1999>>
",
    );
}

#[test]
fn an_exported_counterexample_has_every_state_in_full() {
    let project = project(&SPECIFICATION.replace("LENGTH", "80"), CONFIGURATION);
    project.expect("verify --itf m.json m.tla", 1, "Short is violated");

    let text = fs::read_to_string(project.path("m.json")).unwrap();
    let trace: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!(text, format!("{trace:#}\n"));

    let last = &trace["states"][80];
    let len = |list: &serde_json::Value| list.as_array().unwrap().len();
    assert_eq!(len(&last["queue"]), 40);
    assert_eq!(len(&last["table"]["#map"]), 80);
    assert_eq!(len(&last["set"]["#set"]), 105);
}
