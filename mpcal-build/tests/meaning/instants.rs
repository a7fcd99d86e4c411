//! Tests that the commands refuse a model that depends on the clock, and follow a node's readings of it.

use super::module;
use crate::project::Project;

const MODEL: &str = r"EXTENDS Naturals, Sequences, TLC
(* --mpcal M {
  import Now;
  archetype A(ref now, ref deadline) { start: deadline := now + 5; }
  variables now = 0, deadline = 0;
  process (a = 1) == instance A(ref now, ref deadline) mapping now via Now;
}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION
Soon == deadline <= 5";

const ERROR: &str = "error[instant-use]: an instant is compared";

/// Returns the log of a node that reads the clock in 2023, and then writes `deadline`.
fn log(deadline: i64) -> String {
    let read = r#"{"read":"now","value":1700000000000}"#;
    let write = format!(r#"{{"write":"deadline","value":{deadline}}}"#);
    format!(r#"{{"archetype":"A","id":1,"label":"start","time":1,"accesses":[{read},{write}]}}"#)
}

#[test]
fn every_command_refuses_a_step_or_a_property_that_compares_instants() {
    let in_step = MODEL.replace("now + 5;", "now + 5; await now < 9;");
    for (text, configuration) in [(&*in_step, ""), (MODEL, "INVARIANT Soon")] {
        let configuration = format!("SPECIFICATION Spec {configuration}");
        let project = Project::new(&[("m.tla", &module("m", text)), ("m.cfg", &configuration)]);

        for command in [
            "check",
            "verify",
            "verify --crashes 1",
            "pluscal",
            "tla",
            "prove",
        ] {
            let output = project.expect(&format!("{command} m.tla"), 1, ERROR);
            assert_eq!(output.matches("error[").count(), 1, "{command}: {output}");
        }
    }
}

#[test]
fn a_proof_refuses_a_lemma_that_the_configuration_of_the_model_lacks() {
    let project = Project::new(&[
        ("m.tla", &module("m", MODEL)),
        ("m.cfg", "SPECIFICATION Spec"),
        (
            "lemmas.tla",
            &module("lemmas", "EXTENDS m\nLate == deadline >= 0"),
        ),
        ("lemmas.cfg", "SPECIFICATION Spec INVARIANT Late"),
    ]);
    project.expect("prove m.tla --invariant Soon", 1, ERROR);
    project.expect("prove lemmas.tla", 1, ERROR);
    project.expect("verify lemmas.tla", 1, ERROR);
}

#[test]
fn a_wrapper_whose_properties_cannot_be_analysed_is_refused() {
    let with_variable = r"EXTENDS m
VARIABLE seen
All == Init /\ seen = 0 /\ [][Next /\ seen' = seen]_<<vars, seen>>
Early == Soon";
    let with_instance = "VARIABLES now, deadline, pc M == INSTANCE m All == M!Spec Early == M!Soon";

    for (text, verify) in [
        (with_variable, "verify"),
        (with_variable, "verify --as-tla"),
        (with_instance, "verify --as-tla"),
    ] {
        let project = Project::new(&[
            ("m.tla", &module("m", MODEL)),
            ("MC.tla", &module("MC", text)),
            ("MC.cfg", "SPECIFICATION All INVARIANT Early"),
        ]);
        for command in [verify, "prove"] {
            project.expect(&format!("{command} MC.tla"), 2, "uses of instants");
        }
    }
}

#[test]
fn trace_validation_computes_with_the_recorded_instant() {
    let project = Project::new(&[
        ("m.tla", &module("m", MODEL)),
        ("m.cfg", "SPECIFICATION Spec"),
        ("right.jsonl", &log(1_700_000_000_005)),
        ("wrong.jsonl", &log(5)),
    ]);
    project.expect("trace check m.tla right.jsonl", 0, "");
    project.expect("trace check m.tla wrong.jsonl", 1, "1700000000005");

    // TLC's integers have 32 bits, so its instants count from the first reading.
    project.expect("trace tla --directory tlc m.tla right.jsonl", 0, "");
    let exported = std::fs::read_to_string(project.path("tlc/m.tla")).unwrap();
    assert!(exported.contains("value |-> 0]") && exported.contains("value |-> 5]"));
}
