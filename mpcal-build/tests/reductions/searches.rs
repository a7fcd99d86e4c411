//! Tests of `--reduce` with the other flags of `verify`.

use std::collections::BTreeSet;
use std::fs;

use super::project;
use super::report::{Report, compare};
use crate::project::Project;

const HOLDS: &str = "total <= 4";
const FAILS: &str = r#"(\A i \in 1..4 : pc[i] = "Done") => total > 1"#;

/// Returns four processes that increment a number without a lock.
fn race(invariant: &str) -> Project {
    let body = format!(
        r"(* --mpcal M {{
archetype Adder(ref sum) variables seen = 0; {{ load: seen := sum; store: sum := seen + 1 }}
variables total = 0;
process (adder \in 1..4) == instance Adder(ref total);
}} *)
Holds == {invariant}"
    );
    project(&body, "INVARIANT Holds")
}

/// Asserts that each set of `flags` gives the count and the verdicts of a reduced search without them.
fn expect_same_results(flags: &[&str]) {
    let (full, expected) = compare(&race(HOLDS), "");
    assert!(10 * expected.state_count() < full.state_count());

    for flags in flags.iter().map(|flags| format!("--reduce {flags}")) {
        let passed = Report::of(&race(HOLDS), &flags);
        assert_eq!(
            (passed.code, passed.state_count()),
            (Some(0), expected.state_count()),
            "{flags}"
        );

        let violated = Report::of(&race(FAILS), &flags);
        assert_eq!(
            violated.error(),
            Some("invariant Holds is violated"),
            "{flags}"
        );

        // In a trace of permuted states, some process would repeat a step.
        let states = violated.json["behaviour"].as_array().unwrap();
        let steps: BTreeSet<_> = states
            .iter()
            .map(|state| state["step"].to_string())
            .collect();
        assert_eq!((states.len(), steps.len()), (9, 9), "{}", violated.output);
    }
}

#[test]
fn each_kind_of_search_has_the_same_results() {
    expect_same_results(&["--threads 3", "--depth-first 20", "--as-tla", "--branches"]);
}

#[test]
#[cfg(feature = "distributed")]
fn two_processes_have_the_same_results() {
    expect_same_results(&["--processes 2"]);
}

#[test]
fn a_checkpoint_belongs_to_its_reductions() {
    for invariant in [HOLDS, FAILS] {
        let project = race(invariant);
        let whole = Report::of(&project, "--reduce");
        assert!(Report::of(&project, "--reduce --checkpoint saved --max-states 5").is_cut_short());
        project.expect("verify M.tla --checkpoint saved --resume", 2, "`--reduce`");

        let resumed = Report::of(&project, "--reduce --checkpoint saved --resume");
        resumed.check_against(&whole).unwrap();
        assert_eq!(resumed.state_count(), whole.state_count());
    }

    let project = race(HOLDS);
    assert!(Report::of(&project, "--checkpoint saved --max-states 5").is_cut_short());
    project.expect(
        "verify M.tla --reduce --checkpoint saved --resume",
        2,
        "`--reduce`",
    );
}

#[test]
fn a_symmetry_of_ids_must_repay_its_cost() {
    let issuer = |choices: &str| {
        let body = format!(
            r"VARIABLES next, kept, n
Issue == next < 6 /\ next' = next + 1 /\ kept' \in {choices} /\ UNCHANGED n
Count == 2 * n < 2000 /\ n' \in {{2 * n, 2 * n + 1}} /\ UNCHANGED <<next, kept>>
Spec == next = 1 /\ kept = {{}} /\ n = 1 /\ [][Issue \/ Count]_<<next, kept, n>>
Fresh == next \notin kept"
        );
        project(&body, "INVARIANT Fresh CHECK_DEADLOCK FALSE")
    };

    for (choices, is_worthwhile) in [
        (r"{kept, kept \cup {next}}", true),
        (r"{kept \cup {next}}", false),
    ] {
        let project = issuer(choices);
        let whole = Report::of(&project, "--reduce");
        assert_eq!(
            whole.kinds() == ["symmetry"],
            is_worthwhile,
            "{}",
            whole.output
        );
        assert_eq!(whole.output.contains("repay"), !is_worthwhile);

        assert!(Report::of(&project, "--reduce --checkpoint saved --max-states 50").is_cut_short());
        let resumed = Report::of(&project, "--reduce --checkpoint saved --resume");
        assert_eq!(resumed.state_count(), whole.state_count());
    }
}

#[test]
fn the_files_have_the_real_counterexample() {
    let [full, reduced] = ["", "--reduce"].map(|flag| {
        let project = race(FAILS);
        let arguments = format!(
            "verify M.tla --threads 1 --test found.rs --itf trace.json --html run.html {flag}"
        );
        project.expect(&arguments, 1, "Holds is violated");

        let read = |name| fs::read_to_string(project.path(name)).unwrap();
        assert!(read("run.html").contains("Holds is violated"));
        ["found.rs", "trace.json"].map(read)
    });
    assert_eq!(reduced, full);
}

/// Returns three processes with a durable count of their starts, which only a restart reads again.
fn restarts(assertion: &str, invariant: &str) -> Project {
    let body = format!(
        r"(* --mpcal M {{
archetype Node() variables
  \* @durable
  starts = 0,
  \* @durable
  choice = 0;
{{ start: assert {assertion}; starts := starts + 1; pick: with (v \in 0..1) {{ choice := v }}; rest: skip }}
process (node \in 1..3) == instance Node();
}} *)
Holds == {invariant}"
    );
    project(&body, "INVARIANT Holds")
}

#[test]
fn a_crash_keeps_a_durable_variable_alive() {
    let (full, reduced) = compare(&restarts("choice < 2", "TRUE"), "--crashes 1");
    assert_eq!(full.error(), None);
    assert!(reduced.kinds().contains(&"symmetry"), "{}", reduced.output);

    for (flags, code) in [
        ("--crashes 0", 0),
        ("--crashes 1", 1),
        ("--crashes 1 --as-tla", 1),
    ] {
        assert_eq!(
            compare(&restarts("choice < 1", "TRUE"), flags).1.code,
            Some(code)
        );
    }
}

#[test]
#[cfg(feature = "cluster")]
fn processes_are_symmetric_only_if_their_nodes_are() {
    // One crash restarts two processes only if they share a node.
    let invariant = r"Cardinality({i \in 1..3 : starts[i] = 2}) < 2";
    for (nodes, code) in [(&["1", "2", "3"][..], 0), (&["1", "2, 3"], 1)] {
        let project = restarts("TRUE", invariant);
        let node = |(index, ids)| {
            format!("[[node]]\nname = 'n{index}'\naddress = '127.0.0.1:0'\nprocesses = [{ids}]\n")
        };
        let file: String = nodes.iter().enumerate().map(node).collect();
        fs::write(project.path("cluster.toml"), file).unwrap();

        let (_, reduced) = compare(&project, "--crashes 1 --cluster cluster.toml");
        assert!(
            reduced.code == Some(code) && reduced.kinds().contains(&"symmetry"),
            "{}",
            reduced.output
        );
    }
}

#[test]
fn the_end_of_the_faults_is_skipped_unless_it_can_be_seen() {
    let model = |invariant| {
        let body = format!(
            r"
(* --mpcal M {{
import Timeout;
archetype Waiter(ref timer) {{ wait: await timer }}
variables budget = 1, clock = FALSE;
process (waiter = 1) == instance Waiter(ref clock) mapping clock via Timeout(ref budget, FALSE);
}} *)
Holds == {invariant}"
        );
        project(&body, "INVARIANT Holds")
    };

    let (full, reduced) = compare(&model("budget >= 0"), "--allow-deadlock");
    assert!(
        reduced.kinds().contains(&"faults") && reduced.state_count() < full.state_count(),
        "{}",
        reduced.output
    );

    for (invariant, flags) in [
        ("budget >= 0", ""),
        ("budget = 1", "--allow-deadlock"),
        ("~faultsEnded", "--allow-deadlock"),
    ] {
        assert_eq!(
            compare(&model(invariant), flags).1.code,
            Some(1),
            "{invariant}"
        );
    }
}
