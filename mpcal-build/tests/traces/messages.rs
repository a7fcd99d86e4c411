//! Tests of the messages of `trace check` for a wrong module, and for the steps that it adds.

use crate::project::Project;

const MODEL: &str = r"---- MODULE m ----
EXTENDS Naturals
(* --mpcal M {
  archetype Writer(ref flag) { write: flag := 1; }
  archetype Reader(ref flag) { read: while (TRUE) { await flag = 1; }; }
  variables flag = 0;
  process (writer = 1) == instance Writer(ref flag);
  process (reader = 2) == instance Reader(ref flag);
} *)
====";

const READ: &str = r#"{"archetype":"Reader","id":2,"label":"read","time":1,"accesses":[{"read":"flag","value":1}]}"#;

fn project(log: &str) -> Project {
    Project::new(&[
        ("m.tla", MODEL),
        ("m.cfg", ""),
        ("MC.tla", "---- MODULE MC ----\nEXTENDS m\n===="),
        ("plain.tla", "---- MODULE plain ----\n===="),
        ("run.jsonl", log),
    ])
}

#[test]
fn a_module_without_a_model_names_the_one_to_pass() {
    let project = project(READ);
    for command in ["check", "tla --directory out"] {
        project.expect(
            &format!("trace {command} MC.tla run.jsonl"),
            1,
            "here `m.tla`",
        );
    }
    project.expect(
        "trace check plain.tla run.jsonl",
        1,
        "that the program was built from",
    );
}

#[test]
fn an_unknown_archetype_is_not_blamed_on_the_constants() {
    let check = "trace check m.tla run.jsonl";
    let foreign = READ.replace("Reader", "Leader");
    project(&foreign).expect(check, 1, "the archetype `Leader`, which this model lacks");
    project(&format!("{READ}\n{foreign}")).expect(check, 1, "`--without Leader`");
    project(&READ.replace(":2", ":3")).expect(check, 1, "check the constants");
}

#[test]
fn a_valid_result_says_what_the_added_steps_are() {
    let check = "trace check --crashes m.tla run.jsonl";
    project(READ).expect(check, 0, "and adds 1 for processes whose log is missing");

    let restarted = READ.replace(r#""time":1"#, r#""time":2,"restart":"volatile""#);
    project(&format!("{READ}\n{restarted}")).expect(check, 0, "for restarts, or for processes");
}
