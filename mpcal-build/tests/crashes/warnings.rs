//! Tests of the warning `unchecked-crash`.

use crate::project::Project;

/// Returns the warnings for an archetype with the given annotation and body, in which `CRASH` is a crash branch.
fn warnings(annotation: &str, body: &str) -> Vec<String> {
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

    let output = Project::new(&[("m.tla", &model)]).expect("check m.tla", 0, "");
    output
        .lines()
        .filter_map(|line| line.strip_prefix("warning[unchecked-crash]: "))
        .map(str::to_owned)
        .collect()
}

#[test]
fn complete_branches_are_accepted() {
    assert!(
        warnings(
            "",
            "a: while (TRUE) { either { n := 1; x[self] := x[self] + 1; } CRASH }"
        )
        .is_empty()
    );
    assert!(warnings("", "a: while (TRUE) { print x[self]; }").is_empty());
    assert!(
        warnings(
            "",
            "a: n := 1; b: while (TRUE) { either { x[self] := x[self] + n; } CRASH }"
        )
        .is_empty()
    );
    assert!(warnings("@durable", "a: n := 1; b: n := 2;").is_empty());
}

#[test]
fn a_missing_or_guarded_branch_is_reported() {
    let expected = ["a restart of `A` at `b` is not checked"];
    assert_eq!(
        warnings("", "a: either { n := 1; } CRASH b: goto a;"),
        expected
    );
    assert_eq!(
        warnings(
            "",
            "a: either { n := 1; } CRASH b: await n = 0; either { goto a; } CRASH"
        ),
        expected
    );
}

#[test]
fn termination_is_reported() {
    assert_eq!(
        warnings("", "a: either { print 1; } CRASH"),
        ["a restart of `A` after `Done` is not checked"]
    );
}

#[test]
fn a_volatile_variable_that_the_model_keeps_is_reported() {
    let expected = ["the loss of `x` in a crash is not checked"];
    assert_eq!(
        warnings(
            "",
            r"a: while (TRUE) { either { with (k \in 1..2) { x[k] := x[k] + 1; }; } CRASH }"
        ),
        expected
    );
    assert_eq!(
        warnings("@durable", "a: x[self] := 1; b: assert x[self] = 1;"),
        expected
    );
}
