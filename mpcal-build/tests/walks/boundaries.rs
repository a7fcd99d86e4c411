//! The ends of large choices, which a uniform draw would miss.

use serde_json::Value;

use super::{PLAIN, length, module, verify};
use crate::project::Project;

/// Each set, with one of its boundary values.
const CASES: [(&str, &str); 7] = [
    ("1..1000000000", "1000000000"),
    ("1..1000000000", "999999999"),
    ("-1000000000..5", "-1000000000"),
    (
        "[a : 1..1000000, b : 1..1000000]",
        "[a |-> 1, b |-> 1000000]",
    ),
    ("[1..30 -> 1..9]", r"[i \in 1..30 |-> 9]"),
    ("SUBSET (1..80)", "1..80"),
    ("SUBSET (1..80)", "{}"),
];

const FLAGS: &str = "--simulate --threads 1 --seed 1 --walks 3";

fn choice(set: &str, claim: &str) -> Project {
    let body = format!(
        r"VARIABLE s Init == s = {{}} Next == \E x \in {set} : s' = {{x}} Inv == \A x \in s : {claim}"
    );
    module(&body, PLAIN)
}

#[test]
fn walks_try_the_ends_of_a_large_set() {
    for (set, boundary) in CASES {
        let report = verify(&choice(set, &format!("x # {boundary}")), FLAGS);
        assert_eq!(report["error"], "invariant Inv is violated", "{boundary}");
    }
}

#[test]
fn walks_do_not_pass_the_ends() {
    for (set, _) in CASES {
        let report = verify(&choice(set, &format!(r"x \in {set}")), FLAGS);
        assert_eq!(report["error"], Value::Null, "{set}");
    }
}

#[test]
fn as_tlc_draws_uniformly() {
    let project = choice("1..1000000000", "x # 1000000000");
    project.expect("as-tlc -seed 1 -generate num=10 M.tla", 0, "");
}

#[test]
fn walks_start_in_the_last_of_many_initial_states() {
    let body = r"VARIABLE n Init == n \in 1..50000 Next == n' = -n Inv == n # -50000";
    let flags = "--simulate --threads 1 --seed 1 --walks 1000 --depth 2";
    assert_eq!(length(&verify(&module(body, PLAIN), flags)), 2);
}
