//! The uses of `TLCGet` and `TLCSet` that leave walks guided, and those that do not.

use super::{PLAIN, length, module, verify};

/// A lock that one unguided walk in a million opens.
const LOCK: &str = r#"VARIABLE x
    ASSUME TLCSet(1, 0) /\ TLCGet("config").mode = "simulate"
    Init == x = 0
    Next == \E digit \in 0..5 : x' = IF digit = x % 6 THEN x + 1 ELSE 0
    Inv == x < 10
    Live == <>(x = 99)
    Shallow == TLCGet("level") < 50
    TooShallow == TLCGet("level") < 8
    Alias == [level |-> TLCGet("level"), register |-> TLCGet(1)]
    Apply(Operator(_)) == Operator(1)
    Counting == LET count == Apply(LAMBDA key : TLCGet(key)) IN count = 0"#;

#[test]
fn levels_assumptions_and_aliases_leave_walks_guided() {
    for entry in ["", "CONSTRAINT Shallow", "ALIAS Alias"] {
        let project = module(LOCK, &format!("{PLAIN} {entry}"));
        let report = verify(&project, "--simulate --threads 2");
        assert_eq!(length(&report), 11, "{entry}: {report}");
    }
}

#[test]
fn a_walk_from_a_kept_state_goes_on_at_its_level() {
    let project = module(LOCK, &format!("{PLAIN} CONSTRAINT TooShallow"));
    project.expect("verify --simulate M.tla", 0, "no error");
}

#[test]
fn a_register_in_a_check_gets_a_note() {
    let project = module(LOCK, &format!("{PLAIN} CONSTRAINT Counting"));
    project.expect("verify --simulate --walks 5 M.tla", 0, "not guided");
}

#[test]
fn liveness_is_checked_unless_the_level_matters() {
    let with = |entry| module(LOCK, &format!("INIT Init NEXT Next PROPERTY Live {entry}"));
    with("ALIAS Alias").expect("verify --simulate --walks 5 M.tla", 1, "Live is violated");
    with("CONSTRAINT Shallow").expect("verify --simulate --walks 5 M.tla", 0, "not checked: Live");
}

#[test]
fn an_invariant_about_the_level_fails_initially_or_by_stuttering() {
    for (invariant, is_initial) in [("< 0", true), ("< 5", false)] {
        let body = format!(
            r#"VARIABLE x Init == x = 0 Next == x' = x Inv == TLCGet("level") {invariant}"#
        );
        let report = verify(&module(&body, PLAIN), "--simulate");
        assert_eq!(report["error"], "invariant Inv is violated");
        assert_eq!(length(&report) == 1, is_initial);
    }
}

/// Each thread has its own seed, so the number of steps shows how many there were.
#[test]
fn a_specification_that_reads_the_worker_count_gets_one_thread() {
    for (field, has_one_thread) in [("worker = 1", true), ("deadlock", false)] {
        let body = format!(
            r#"VARIABLE x ASSUME TLCGet("config").{field}
            Init == x = 0 Next == x' \in 0..99 Inv == TRUE"#
        );
        let project = module(&body, PLAIN);
        let [one, three] = [1, 3].map(|count| {
            verify(
                &project,
                &format!("--simulate --walks 30 --threads {count}"),
            )
        });
        assert_eq!(
            one["generated"] == three["generated"],
            has_one_thread,
            "{field}"
        );
    }
}
