//! Tests of the number of crashes for a model that states none.

use mpcal_check::{Interpreted, SearchOptions};
use mpcal_compiler::{Compilation, Options, Source};

use super::{MEMORY, PASSED, project};
use crate::project::Project;

/// Returns `true` if an archetype with the given annotation and body, in which `CRASH` is a crash branch, gets a node
/// crash.
fn has_crash(annotation: &str, body: &str) -> bool {
    let body = body.replace("CRASH", "or { await crash; restart(); };");
    let model = format!(
        r"---- MODULE m ----
        EXTENDS Naturals, TLC
        (* --mpcal M {{
          import Crash, restart;
          \* {annotation}
          archetype A(ref x[_], ref crash) variables n = 0; {{ {body} }}
          variables x = [key \in 1..2 |-> 0]; crash = FALSE; faults = 1;
          process (p = 1) == instance A(ref x[_], ref crash) mapping crash via Crash(ref faults);
        }} *)
        ===="
    );

    let output = Project::new(&[("m.tla", &model)]).expect("tla --stdout m.tla", 0, "");
    output.contains("NodeCrash")
}

#[test]
fn complete_branches_need_no_node_crash() {
    for body in [
        "a: while (TRUE) { either { n := 1; x[self] := x[self] + 1; } CRASH }",
        "a: while (TRUE) { print x[self]; }",
        "a: n := 1; b: while (TRUE) { either { x[self] := x[self] + n; } CRASH }",
    ] {
        assert!(!has_crash("", body), "{body}");
    }
    assert!(!has_crash("@durable", "a: n := 1; b: n := 2;"));
}

#[test]
fn a_missing_or_guarded_branch_needs_a_node_crash() {
    assert!(has_crash("", "a: either { n := 1; } CRASH b: goto a;"));
    assert!(has_crash(
        "",
        "a: either { n := 1; } CRASH b: await n = 0; either { goto a; } CRASH"
    ));
}

#[test]
fn termination_needs_a_node_crash() {
    assert!(has_crash("", "a: either { print 1; } CRASH"));
}

#[test]
fn a_volatile_variable_that_the_model_keeps_needs_a_node_crash() {
    assert!(has_crash(
        "",
        r"a: while (TRUE) { either { with (k \in 1..2) { x[k] := x[k] + 1; }; } CRASH }"
    ));
    assert!(has_crash(
        "@durable",
        "a: x[self] := 1; b: assert x[self] = 1;"
    ));
}

#[test]
fn a_restart_that_keeps_a_link_or_a_variable_needs_a_node_crash() {
    for (statement, mapping) in [
        ("print net[self];", "mapping net[_] via ReliableLink"),
        ("count := 1;", ""),
    ] {
        let model = format!(
            r"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal M {{
  import ReliableLink, restart;
  archetype A(ref net[_], ref count) {{ a: while (TRUE) {{ either {{ {statement} }} or {{ restart(); }}; }}; }}
  variables net = [id \in {{1}} |-> <<>>], count = 0;
  process (p = 1) == instance A(ref net[_], ref count) {mapping};
}} *)
===="
        );
        project(&model, "").expect("verify m.tla", 0, "at most 1 node crash");
    }
}

#[test]
fn a_model_with_durable_state_is_checked_with_a_crash_unless_it_opts_out() {
    let unstated = project(MEMORY, "INVARIANT RunsOnce");
    unstated.expect("verify m.tla", 1, "NodeCrash");
    unstated.expect("verify --as-tla m.tla", 1, "NodeCrash");
    unstated.expect("verify --crashes 0 m.tla", 0, PASSED);

    project(MEMORY, "\\* @crashes: 0;\nINVARIANT RunsOnce").expect("verify m.tla", 0, PASSED);
}

#[test]
fn a_durable_process_loses_its_pending_call_by_default() {
    let model = r#"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal M {
  import Call;
  \* @durable
  archetype A(ref service) { ask: service := 1; wait: assert service.status = "ok"; }
  variables calls = <<>>, failures = 0;
  process (p = 1) == instance A(ref calls) mapping calls via Call(ref failures, {1});
} *)
===="#;
    project(model, "").expect("verify --crashes 0 m.tla", 0, PASSED);
    project(model, "").expect("verify m.tla", 1, "NodeCrash");
}

#[test]
fn a_durable_resource_needs_a_node_crash() {
    let model = r"---- MODULE m ----
EXTENDS Naturals, TLC
(* --mpcal M {
  \* @contract
  \*   crash: keeps;
  mapping macro Cursor { read { $variable := $variable + 1; yield $variable; } write { assert FALSE; } }
  archetype A(ref cursor) variables count = 0; {
    next: while (count < 2) { count := count + 1; assert cursor = count; };
  }
  variables cursor = 0;
  process (p = 1) == instance A(ref cursor) mapping cursor via Cursor;
} *)
====";
    project(model, "").expect("verify --crashes 0 m.tla", 0, PASSED);
    project(model, "").expect("verify m.tla", 1, "NodeCrash");
}

#[test]
fn the_library_has_the_default_of_the_command() {
    let entries =
        "CHECK_DEADLOCK FALSE INVARIANT RunsOnce CONSTANT defaultInitValue = defaultInitValue";
    let options = Options {
        configuration: Some(Source::new("m.cfg", entries)),
        ..Options::default()
    };
    let compilation = Compilation::new(Source::new("m.tla", MEMORY), &|_| None, options);
    assert_eq!(compilation.requested_crashes(), None);

    let mut search = SearchOptions::default();
    search.limits.deadlock = false;
    let report = Interpreted::new(&compilation)
        .unwrap()
        .check(&search, &|_| {})
        .unwrap();
    assert!(report.to_string().contains("NodeCrash"), "{report}");
}
