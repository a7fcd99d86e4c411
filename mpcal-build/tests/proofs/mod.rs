//! Tests of the command `prove`: its exit codes, outputs and cache.

use std::fs;

use mpcal_test_support::{CommandExt, mpcal_build};
use serde_json::Value as Json;

use crate::project::Project;

const MODULE: &str = r"---- MODULE M ----
EXTENDS Integers
CONSTANT Start
ASSUME Start >= 0
VARIABLES x, y
Init == x = Start /\ y = 0
Add == x' = x + 1 /\ y' = y + (x - Start)
Next == Add
X == x >= Start
Y == y >= 0
Small == y < 5
====";

fn project() -> Project {
    Project::new(&[("M.tla", MODULE)])
}

fn json(project: &Project, flags: &str, code: i32) -> Json {
    let command = format!("prove M.tla --message-format json --cache cache {flags}");
    let text = project.expect(&command, code, "\"result\"");
    serde_json::from_str(text.lines().next().unwrap()).unwrap()
}

#[test]
fn a_missing_solver_names_its_package() {
    let project = project();
    let output = mpcal_build("prove")
        .arg(project.path("M.tla"))
        .env("MPCAL_Z3", "")
        .env("MPCAL_CVC5", "")
        .run();

    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("pip install z3-solver"));
}

#[test]
fn mistakes_in_flags_are_errors() {
    let project = project();
    project.expect("prove M.tla --pin Stat", 2, "did you mean `Start`?");
    project.expect("prove M.tla --pin Start", 1, "has no value");
    project.expect("prove M.tla --invariant Smal", 1, "did you mean `Small`?");
    project.expect("prove M.tla --crashes", 2, "needs an MPCal block");
    project.expect("prove M.tla --html M.tla", 2, "must not replace");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn only_a_complete_proof_succeeds() {
    let project = project();
    let first = json(&project, "--invariant X --invariant Y", 0);
    assert_eq!(first["result"], "proved");
    assert_eq!(first["assumptions"][1], "ASSUME Start >= 0");
    assert_eq!(first["cached"], 0);

    let partial = json(&project, "--invariant X --invariant Y --lemma Y", 1);
    assert_eq!(partial["result"], "unknown");
    assert_ne!(partial["cached"], 0);

    let wrong = json(&project, "--invariant Small --search-time 60", 1);
    assert_eq!(wrong["result"], "false");
    assert_eq!(wrong["constants"][0]["name"], "Start");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_weak_invariant_has_a_step_a_line_and_a_page() {
    let project = project();
    let report = json(&project, "--invariant Y --search-time 0 --html M.html", 1);
    assert_eq!(report["result"], "not inductive");
    assert_eq!(report["behaviour"][1]["step"]["label"], "Add");
    assert_eq!(report["diagnostics"][0]["primary"]["line"], 10);

    let page = fs::read_to_string(project.path("M.html")).unwrap();
    assert!(page.contains("not inductive: Add does not preserve Y"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_proof_has_the_caveats_of_its_deployment() {
    let model = r"---- MODULE M ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal M {
  import BoundedLink;
  \* @contract
  \*   assumes: the sensor is calibrated;
  mapping macro Gauge { read { yield 1; } write { yield $value; } }
  archetype A(ref net[_], ref sensor) { a: net[1] := sensor; }
  variables net = [n \in {1} |-> <<>>]; sensor = 0;
  process (p = 1) == instance A(ref net[_], ref sensor)
    mapping net[_] via BoundedLink(1) mapping sensor via Gauge;
} *)
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
====";
    let project = Project::new(&[("M.tla", model)]);
    let command = "prove M.tla --no-cache --search-time 0 --crashes";
    project.expect(
        &format!("{command} --deny strict"),
        1,
        "error[link-across-crash]",
    );
    project.expect(&format!("{command} --html M.html"), 0, "behave like Gauge");

    let page = fs::read_to_string(project.path("M.html")).unwrap();
    assert!(page.contains("Gauge: the sensor is calibrated"));
    assert!(page.contains("link-across-crash"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn suggested_lemmas_use_only_names_in_scope() {
    let core = r"---- MODULE Core ----
LOCAL INSTANCE Naturals
VARIABLES low, high, bad
LOCAL Top == 5
Init == low = 0 /\ high = 0 /\ bad = FALSE
Next == \/ high < Top /\ high' = high + 1 /\ UNCHANGED <<low, bad>>
        \/ low < high /\ low' = low + 1 /\ UNCHANGED <<high, bad>>
        \/ (low > high \/ high > Top) /\ bad' = TRUE /\ UNCHANGED <<low, high>>
====";
    for import in ["EXTENDS Core", "VARIABLES low, high, bad INSTANCE Core"] {
        let root = format!("---- MODULE M ----\n{import}\nGood == ~bad\n====");
        let configuration = "INIT Init NEXT Next INVARIANT Good";
        Project::new(&[
            ("M.tla", &root),
            ("Core.tla", core),
            ("M.cfg", configuration),
        ])
        .expect(
            "prove M.tla --suggest --no-cache",
            0,
            "LOCAL INSTANCE Naturals",
        );
    }
}

/// Returns the output of a proof whose solver runs the shell command `reaction` for each query.
#[cfg(unix)]
fn prove_with_mock_solver(reaction: &str) -> String {
    use std::os::unix::fs::PermissionsExt;

    let project = project();
    let solver = project.path("z3");
    let script =
        format!("#!/bin/sh\n[ \"$1\" = --version ] && exec echo Z3 version 4.0\n{reaction}\n");
    fs::write(&solver, script).unwrap();
    fs::set_permissions(&solver, fs::Permissions::from_mode(0o755)).unwrap();

    let output = mpcal_build("prove M.tla --invariant X --no-cache --search-time 0 --timeout 1s")
        .env("MPCAL_Z3", &solver)
        .env("MPCAL_CVC5", "")
        .run_in(project.path(""));
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[cfg(unix)]
#[test]
fn a_crash_of_the_solver_is_named() {
    let text = prove_with_mock_solver("kill -SEGV $$");
    assert!(text.contains("the solver crashed: signal: 11"), "{text}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_silent_solver_gets_only_its_time_limit() {
    // A solver that is not killed in time proves everything.
    let text = prove_with_mock_solver("sleep 20; echo unsat");
    assert!(text.contains("unknown: 1 open"), "{text}");
    assert!(text.contains("reached its time limit"), "{text}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_proof_covers_stale_views_and_partly_lost_batches() {
    let model = r#"---- MODULE M ----
EXTENDS Integers, FiniteSets, Sequences, TLC
(* --mpcal M {
  import MessageSet, LossyLink, LossyBatch;
  archetype Sender(ref log, ref msgs, ref batch[_]) {
    send:
      \* @fair: branches;
      either { log := {1, 2}; msgs := msgs \cup {1, 2}; } or { batch[2] := <<1, 2>>; };
  }
  archetype Reader(ref msgs, ref net[_]) variables view = {}, first = 0; {
    get: either { view := msgs; } or { first := net[self]; };
  }
  variables
    \* @history: unstored;
    log = {}, msgs = {}, seen = <<>>, stale = 1, net = [n \in 1..2 |-> <<>>], losses = 1;
  fair process (sender = 1) == instance Sender(ref log, ref msgs, ref net[_])
    mapping msgs via MessageSet(ref seen, ref stale) mapping net[_] via LossyBatch(ref losses);
  fair process (reader = 2) == instance Reader(ref msgs, ref net[_])
    mapping msgs via MessageSet(ref seen, ref stale) mapping net[_] via LossyLink(ref losses);
} *)
Queued == \A s \in DOMAIN net[2] : Len(net[2][s]) > 0 /\ \A i \in DOMAIN net[2][s] : net[2][s][i] \in 1..2
Logged == Queued /\ msgs \subseteq log /\ view \subseteq msgs /\ log \subseteq {1, 2}
WholeView == Logged /\ (2 \in view => 1 \in view) /\ (2 \in msgs => 1 \in msgs)
WholeBatch == Logged /\ \A s \in DOMAIN net[2] : pc[2] = "get" => net[2][s][1] = 1
===="#;
    let project = Project::new(&[("M.tla", model)]);
    project.expect("prove M.tla --invariant Logged", 0, "proved: Logged");
    for name in ["WholeView", "WholeBatch"] {
        let command = format!("prove M.tla --invariant {name} --search-time 60");
        project.expect(&command, 1, &format!("invariant {name} is violated"));
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_proof_covers_steps_that_publish_events() {
    let project = crate::events::project("keyed[self] := n; all := [count |-> n];");
    project.expect("prove m.tla --invariant Bounded", 0, "proved: Bounded");
}
