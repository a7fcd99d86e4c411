//! The passes that shrink a counterexample, on models whose shortest one is known.

use std::fs;
use std::path::PathBuf;

use super::{PLAIN, length, module, verify};
use crate::project::Project;

/// Nearly every walk takes the long way. Edits of that do not open the lock, and `noise` rules out breadth-first search.
#[test]
fn retries_find_a_shorter_scenario() {
    let body = r"VARIABLES x, lock
        Init == x = 0 /\ lock = 0
        Next == \E noise \in 1..1000000, digit \in 1..20 :
                    IF x = 0 /\ digit = lock + 1 THEN x' = 0 /\ lock' = digit ELSE x' = x + 1 /\ lock' = 0
        Inv == x < 15 /\ lock < 5";
    let project = module(body, PLAIN);

    // The retries of about every second seed succeed.
    let mut reports =
        (0..8).map(|seed| verify(&project, &format!("--simulate --threads 1 --seed {seed}")));
    assert!(reports.any(|report| length(&report) == 6));
}

fn shrunk_length(body: &str) -> usize {
    length(&verify(&module(body, PLAIN), "--simulate --threads 1"))
}

#[test]
fn breadth_first_search_finds_a_shortcut_that_walks_miss() {
    let body = r"VARIABLES x, code
        Init == x = 0 /\ code = 0
        Next == x' = x + 1 /\ code' \in (IF x = 0 THEN 1..9000 ELSE {0})
        Inv == x < 25 /\ code # 4321";
    assert_eq!(shrunk_length(body), 2);
}

#[test]
fn other_initial_states_are_tried_if_the_steps_cannot_be_enumerated() {
    let body = r"VARIABLES n, x, noise
        Init == n \in 1..300 /\ x = 0 /\ noise = {}
        Next == x' = x + 1 /\ n' = n /\ noise' \in SUBSET (1..70)
        Inv == x < (IF n = 77 THEN 4 ELSE 25)";
    assert_eq!(shrunk_length(body), 5);
}

#[test]
fn a_set_that_is_too_large_to_enumerate_is_not_a_shorter_error() {
    let body = r#"VARIABLES x, noise
        Init == x = 0 /\ noise = <<>>
        Next == x' = x + 1 /\ noise' \in [1..3 -> SUBSET (1..70)] /\ Assert(x < 4, "too far")
        Inv == TRUE"#;
    assert_eq!(shrunk_length(body), 5);
}

#[test]
#[ignore = "needs TLA_CORPUS: cargo xtask corpus"]
fn published_violations_shrink_to_the_length_of_the_shortest() {
    let corpus = PathBuf::from(std::env::var_os("TLA_CORPUS").expect("TLA_CORPUS is set"));
    for (directory, name) in [
        ("acp", "ACP_NB_WRONG_TLC"),
        ("DieHard", "MCDieHarder"),
        ("MissionariesAndCannibals", "MissionariesAndCannibals"),
        ("tower_of_hanoi", "Hanoi_anim"),
    ] {
        // An alias may write files, so check a copy.
        let project = Project::new(&[(
            "M.tla",
            &format!("---- MODULE M ----\nEXTENDS {name}\n===="),
        )]);
        for entry in fs::read_dir(corpus.join(directory)).unwrap() {
            let entry = entry.unwrap();
            if entry.path().is_file() {
                fs::copy(entry.path(), project.path("").join(entry.file_name())).unwrap();
            }
        }

        let flags = format!("--threads 1 --config {name}.cfg");
        let shortest = verify(&project, &flags);
        let shrunk = verify(&project, &format!("{flags} --simulate --max-time 1m"));
        assert_eq!(length(&shrunk), length(&shortest), "{name}");
    }
}
