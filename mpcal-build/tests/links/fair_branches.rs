//! Tests that `@fair` assumes the fairness that nodes provide, and no more.

use std::fs;

use super::{PASSED, RESEND, ROUTES};
use crate::project::Project;

const VIOLATED: &str = "is violated";

/// Returns a project with a process that runs `body`, and should eventually set `done`.
fn project(body: &str) -> Project {
    let model = format!(
        r"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal M {{
  import Timer;
  macro Finish() {{
    \* @fair: branches;
    either {{ n := 1 - n; }} or {{ done := TRUE; }};
  }}
  procedure Restart(ref alarm) {{ restart: alarm := TRUE; return; }}
  archetype A(ref timer) variables n = 0; done = FALSE; {{
    {body}
  }}
  variables timer = FALSE;
  fair process (p = 1) == instance A(ref timer) mapping timer via Timer;
}} *)
\* BEGIN TRANSLATION
\* END TRANSLATION
Finishes == <>done
===="
    );
    let model = if body.contains("Finish()") {
        model
    } else {
        model.replacen("\\* @fair: branches;", "", 1)
    };
    Project::new(&[("m.tla", &model), ("m.cfg", "PROPERTY Finishes")])
}

/// Returns a body that repeats the annotated `either` with these `branches`.
fn looping(branches: &str) -> String {
    format!("a: while (TRUE) {{\n\\* @fair: branches;\neither {branches}; }};")
}

fn resend(model: &str) -> Project {
    let entries = "SPECIFICATION Spec PROPERTY AllAcknowledged CHECK_DEADLOCK FALSE";
    Project::new(&[("resend.tla", model), ("resend.cfg", entries)])
}

#[test]
fn a_retransmitting_branch_does_not_starve_a_receiving_one() {
    let unfair = RESEND.replace("@fair: branches;", "");
    for route in ROUTES {
        let verify = format!("verify {route} resend.tla");
        resend(RESEND).expect(&verify, 0, PASSED);
        resend(&unfair).expect(&verify, 1, VIOLATED);
    }
}

#[test]
fn the_annotation_changes_neither_the_states_nor_the_generated_code() {
    let [fair, unfair] = [RESEND.to_owned(), RESEND.replace("@fair: branches;", "")].map(|model| {
        let project = resend(&model);
        fs::write(
            project.path("resend.cfg"),
            "SPECIFICATION Spec CHECK_DEADLOCK FALSE",
        )
        .unwrap();

        let counts = ["", "--crashes 1"].map(|flags| {
            let (_, output) = project.run(&format!("verify --as-tla {flags} resend.tla"));
            let (before, _) = output.split_once(" distinct").unwrap();
            before.lines().last().unwrap().to_owned()
        });

        // The generated file quotes the model's comments.
        let rust = project.expect("rust resend.tla", 0, "MODEL_HASH");
        (
            counts,
            rust.replace("@fair: branches;", "").replace(" \n", "\n"),
        )
    });
    assert_eq!(fair, unfair);
}

#[test]
fn a_branch_that_is_enabled_at_every_visit_is_taken() {
    for body in [
        &looping("{ n := 1 - n; } or { done := TRUE; }"),
        &looping("{ b: n := 1 - n; } or { c: done := TRUE; }"),
        &looping("{ n := 1 - n; } or { await timer; done := TRUE; }"),
        &looping(
            "{ with (k \\in 0..2) { n := k; }; } or { await timer; done := TRUE; timer := TRUE; }",
        ),
        "\\* @fair: branches;\na: either { goto b; } or { goto c; }; b: goto a; c: done := TRUE;",
        "\\* @fair: branches;\na: while (TRUE) { await timer; either { n := 1 - n; } or { done := TRUE; }; };",
        "a: while (TRUE) { Finish(); };",
        "a: while (TRUE) { either { n := 1 - n; } or { Finish(); }; };",
        "a: while (TRUE) { if (n = 0 \\/ 1 \\div n = 1) { Finish(); }; };",
    ] {
        let output = project(body).expect("verify m.tla", 0, PASSED);
        assert!(!output.contains("ignored-fairness"), "{output}");
    }
}

#[test]
fn an_error_in_a_recurring_action_is_reported() {
    let verify = |action: &str| {
        let project = project("a: while (TRUE) { n := 1 - n; done := TRUE; };");
        let model = fs::read_to_string(project.path("m.tla")).unwrap();
        let fair = format!("Fair == Spec /\\ []<><<{action}>>_vars\n====");
        fs::write(project.path("m.tla"), model.replace("====", &fair)).unwrap();
        fs::write(
            project.path("m.cfg"),
            "SPECIFICATION Fair PROPERTY Finishes",
        )
        .unwrap();
        project.run("verify m.tla")
    };

    // Only the first step starts in a state with `~done`, and that step is on no cycle.
    let (code, output) = verify(r"n' = 1 - n /\ <<TRUE>>[IF done THEN 1 ELSE 2]");
    assert!(
        code == Some(1) && output.contains("a temporal formula"),
        "{output}"
    );

    // The enumeration of this action fails, but no real step does.
    let (code, output) = verify(r"n' \in 0..2 /\ <<TRUE, TRUE>>[n' + 1]");
    assert!(code == Some(0) && output.contains(PASSED), "{output}");
}

#[test]
fn only_a_liveness_property_leaves_the_fast_path() {
    let project = project(&looping("{ n := 1 - n; } or { done := TRUE; }"));
    let definitions = r"
Steps == n = 0 /\ [][n' \in 0..1]_n
Bounded == [](n \in 0..1)
Hidden == n = 0 => Finishes
Recurs == []Finishes
====";
    let model = fs::read_to_string(project.path("m.tla")).unwrap();
    fs::write(project.path("m.tla"), model.replace("====", definitions)).unwrap();

    for (entries, is_liveness) in [
        ("SPECIFICATION Spec", false),
        ("PROPERTY Steps Bounded", false),
        ("PROPERTY Steps Hidden", true),
        ("PROPERTY Recurs", true),
    ] {
        fs::write(project.path("m.cfg"), entries).unwrap();
        let output = project.expect("verify m.tla", 0, PASSED);
        assert_eq!(output.contains("`@fair`"), is_liveness, "{output}");
    }
}

#[test]
fn a_branch_that_a_node_may_starve_is_not_assumed_to_be_taken() {
    for branches in [
        // Its turn can always come while it is disabled.
        "{ n := 1 - n; } or { await n = 0; done := TRUE; }",
        // Another path restarts the timer, or sees it fire.
        "{ n := 1 - n; timer := TRUE; } or { await timer; done := TRUE; }",
        "{ b: timer := TRUE; } or { await timer; done := TRUE; }",
        "{ call Restart(ref timer); } or { await timer; done := TRUE; }",
        "{ await timer; n := 1 - n; } or { await timer; done := TRUE; }",
    ] {
        project(&looping(branches)).expect("verify m.tla", 1, VIOLATED);
    }
}

#[test]
fn an_either_after_another_choice_gets_no_fairness() {
    for earlier in [
        "with (k \\in 0..1) { skip; }",
        "either { skip; } or { skip; }",
    ] {
        let body = format!("a: while (TRUE) {{ {earlier}; Finish(); }};");
        let output = project(&body).expect("verify m.tla", 1, VIOLATED);
        assert!(output.contains("warning[ignored-fairness]"), "{output}");
    }
}

#[test]
fn the_translation_to_pluscal_says_that_it_lacks_the_fairness() {
    let markers = "\\* BEGIN PLUSCAL TRANSLATION\n\\* END PLUSCAL TRANSLATION\n*)";
    let project = resend(&RESEND.replace("*)", markers));
    project.expect("pluscal resend.tla", 0, "PlusCal cannot express `@fair`");
}

/// Returns a project whose process calls a procedure with the annotated `either` of `branches`, as `calls` says.
fn calling(calls: &str, branches: &str) -> Project {
    let model = format!(
        r"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal M {{
  procedure Choose(ref target, ref turn) {{
    choose:
      \* @fair: branches;
      either {branches};
    leave: return;
  }}
  archetype A(ref done) variables n = 0; other = FALSE; {{
    a: while (TRUE) {{ {calls} }};
  }}
  variables done = FALSE;
  fair process (p = 1) == instance A(ref done);
}} *)
Finishes == <>done
===="
    );
    Project::new(&[("m.tla", &model), ("m.cfg", "PROPERTY Finishes")])
}

#[test]
fn the_branches_of_a_procedure_take_turns_across_all_its_calls() {
    let once = "call Choose(ref done, ref n);";
    let branches = "{ turn := 1 - turn; } or { target := TRUE; }";
    let output = calling(once, branches).expect("verify m.tla", 0, PASSED);
    assert!(!output.contains("ignored-fairness"), "{output}");

    let guarded = branches.replace("target", "await turn = 0; target");
    calling(once, &guarded).expect("verify m.tla", 1, VIOLATED);

    // The second branch may always have its turn in the second call.
    let twice = format!("{once} b: call Choose(ref other, ref n);");
    calling(&twice, branches).expect("verify m.tla", 1, VIOLATED);
}
