//! Tests that a result lists the entries of its configuration that replace the translation's behaviour.

use super::{PASSED, ROUTES};
use crate::project::Project;

const MODEL: &str = r#"---- MODULE m ----
EXTENDS Naturals
Limit == 2
(* --mpcal M {
  archetype Picker(ref amount) { pick: with (choice \in 1..Limit) { amount := choice; }; }
  variables amount \in 0..1;
  fair process (picker \in 1..2) == instance Picker(ref amount);
} *)
\* BEGIN TRANSLATION
\* END TRANSLATION
One == 1
Small == Init /\ amount = 0
Bounded == Next /\ amount' < 2
PickOne(self) == pc[self] = "pick" /\ amount' = 1 /\ pc' = [pc EXCEPT ![self] = "Done"]
Start == Init
Steps == (\E self \in 1..2 : picker(self)) \/ Terminating
Restated == Start /\ [][Next]_vars /\ \A self \in 1..2 : WF_vars(picker(self))
Fairer == Spec /\ SF_vars(picker(1))
SmallSpec == Spec /\ amount = 0
BoundedSpec == Init /\ [][Bounded]_vars
Labels == pc
Everything == <<pc, amount>>
===="#;

fn project(configuration: &str) -> Project {
    Project::new(&[("m.tla", MODEL), ("m.cfg", configuration)])
}

#[test]
fn an_entry_that_may_hide_runs_is_an_assumption() {
    for (configuration, assumption) in [
        ("INIT Small NEXT Next", "`Small`, the configuration's INIT"),
        (
            "INIT Init NEXT Bounded",
            "`Bounded`, the configuration's NEXT",
        ),
        (
            "SPECIFICATION SmallSpec",
            "`SmallSpec`, the configuration's SPECIFICATION",
        ),
        (
            "SPECIFICATION BoundedSpec",
            "`BoundedSpec`, the configuration's SPECIFICATION",
        ),
        (
            "SPECIFICATION Fairer PROPERTY Termination",
            "`Fairer`, the configuration's SPECIFICATION",
        ),
        ("VIEW Labels", "`Labels`, the configuration's VIEW"),
        (
            "CONSTANT pick <- PickOne",
            "the translation's `pick` behaves like its override",
        ),
    ] {
        for flags in ROUTES {
            project(configuration).expect(&format!("verify {flags} m.tla"), 0, assumption);
        }
    }

    let verify = "verify --message-format json m.tla";
    project("INIT Init NEXT Bounded").expect(verify, 0, r#""kind":"configuration""#);
}

#[test]
fn a_history_variable_is_an_assumption_only_if_it_restricts_a_step() {
    let history = "VARIABLE last
Begin == Init /\\ last = 0
Record == Next /\\ last' = amount
Restrict == Record /\\ last' = 0
====";
    let model = MODEL.replace("====", history);

    for (next, is_listed) in [("Record", false), ("Restrict", true)] {
        let entries = format!("INIT Begin NEXT {next} CHECK_DEADLOCK FALSE");
        let project = Project::new(&[("m.tla", &model), ("m.cfg", &entries)]);
        let output = project.expect("verify m.tla", 0, PASSED);
        assert_eq!(output.contains("assumed"), is_listed, "{output}");
    }
}

#[test]
fn an_entry_that_restates_the_translation_is_no_assumption() {
    for configuration in [
        "SPECIFICATION Spec",
        "INIT Init NEXT Next",
        "INIT Start NEXT Steps",
        "SPECIFICATION Restated PROPERTY Termination",
        "SPECIFICATION Fairer",
        "VIEW vars",
        "VIEW Everything",
        "CONSTANT Limit <- One",
    ] {
        for flags in ROUTES {
            let output = project(configuration).expect(&format!("verify {flags} m.tla"), 0, PASSED);
            assert!(!output.contains("assumed"), "{configuration}: {output}");
        }
    }
}
