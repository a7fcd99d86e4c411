//! Tests of the variables and branches that a translation adds to its model.

use super::{PASSED, project};
use crate::project::Project;

const MODEL: &str = r#"---- MODULE m ----
EXTENDS Naturals, TLC
(* --mpcal m {
  import Call;
  archetype A(ref service) {
    ask: service := 1;
    wait: either { await service.status = "ok"; } or { await service.status = "odd"; goto ask; };
  }
  variables calls = <<>>; failures = 0; poked = FALSE;
  fair process (a = 1) == instance A(ref calls) mapping calls via Call(ref failures, {1});
} *)
\* BEGIN TRANSLATION
\* END TRANSLATION
Start == calls = <<>> /\ failures = 1 /\ poked = FALSE /\ pc = <<"ask">>
Poke == ~poked /\ poked' = TRUE /\ UNCHANGED <<calls, failures, pc>>
Steps == Next \/ Poke
Own == Start /\ [][Steps]_vars /\ WF_vars(Poke)
Poked == <>poked
Refines == [][Next]_vars
====
"#;

#[test]
fn hand_written_formulas_need_not_mention_added_variables() {
    let custom_spec = project(MODEL, "SPECIFICATION Own PROPERTY Poked");
    custom_spec.expect("verify m.tla", 0, PASSED);
    custom_spec.expect("verify --crashes 1 m.tla", 0, PASSED);

    // The environment can still hold a failure.
    Project::new(&[("m.tla", MODEL), ("m.cfg", "INIT Start NEXT Steps")]).expect(
        "verify m.tla",
        1,
        "deadlock",
    );
}

#[test]
fn an_instance_without_added_variables_is_checked_only_for_safety() {
    let outer = "---- MODULE outer ----\nVARIABLES calls, failures, poked, pc\nINSTANCE m\n====";
    let project = Project::new(&[("m.tla", MODEL), ("outer.tla", outer)]);
    project.expect(
        "verify --as-tla outer.tla",
        1,
        "deadlock and liveness cannot be checked",
    );
    project.expect(
        "verify --as-tla --allow-deadlock outer.tla",
        0,
        "declare `VARIABLE faultsEnded`",
    );
}

#[test]
fn a_property_that_mentions_crashes_does_not_check_them() {
    project(MODEL, "INIT Init NEXT a PROPERTY Refines").expect(
        "verify --crashes 1 m.tla",
        1,
        "has no crashes",
    );
}

#[test]
fn only_the_authors_branches_are_vacuous() {
    project(MODEL, "").expect("verify --crashes 1 m.tla", 0, "\n1 vacuity finding:");
}

#[test]
fn untaken_branches_are_quoted_as_they_were_written() {
    let model = r"---- MODULE m ----
EXTENDS Naturals, TLC
(* --mpcal m {
  archetype A() variables x = 0, y = 0; {
    one: if (x = 0) { y := 1; } else { x := 2; };
    two: if (y = 5) { skip; } else { x := 1; };
    three: either { await y = 7; x := 3; } or { y := 2; };
  }
  process (a = 1) == instance A();
} *)
====";
    let report = project(model, "").expect("verify --crashes 1 m.tla", 0, PASSED);
    for finding in [
        "m.tla:5:14: at one, no step is taken with this condition FALSE: x = 0\n",
        "m.tla:6:14: at two, no step is taken with this condition TRUE: y = 5\n",
        "m.tla:7:27: at three, this branch is never taken: y = 7\n",
    ] {
        assert!(report.contains(finding), "{report}");
    }
}

#[test]
fn crashes_do_not_change_the_untaken_branches_of_macros() {
    let model = r"---- MODULE m ----
EXTENDS Naturals, TLC
(* --mpcal m {
  macro Add(amount) {
    with (a = amount) {
      if (a > 2) { sum := sum + a; } else { sum := sum + 1; };
      either { await a = 1; } or { await a = 4; };
    };
  }
  archetype A(first) variables sum = 0; {
    work: with (n = first) { if (n = 1) { Add(n); } else { Add(n + 2); }; if (sum = 77) { sum := 1; }; };
  }
  process (one = 1) == instance A(1);
  process (two = 2) == instance A(2);
} *)
====";
    let project = project(model, "");
    for crash_count in [0, 1] {
        project.expect(
            &format!("verify --crashes {crash_count} m.tla"),
            0,
            "1 vacuity finding:
    m.tla:11:79: at work, no step is taken with this condition TRUE: sum = 77
",
        );
    }
}

#[test]
fn random_walks_end_the_faults_only_for_liveness() {
    for (property, has_flag) in [
        ("[][failures' <= failures]_failures", false),
        ("<>(failures = 0)", true),
    ] {
        let model = MODEL.replace("====", &format!("P == {property}\nWrong == poked\n===="));
        let output = project(&model, "SPECIFICATION Spec INVARIANT Wrong PROPERTY P").expect(
            "verify --simulate m.tla",
            1,
            "Wrong is violated",
        );
        assert_eq!(output.contains("faultsEnded"), has_flag, "{output}");
    }
}
