//! Tests of `Alarm` in searches, proofs and trace validation.

use mpcal_check::Interpreted;
use mpcal_check::trace::{ProcessLog, Recording, Step, ValidationOptions, Verdict, validate_run};
use mpcal_compiler::{Compilation, Options, Source};
use mpcal_values::Value;
use mpcal_values::steps::Access;

use crate::project::Project;

const MODEL: &str = include_str!("reminders.tla");
const PASSED: &str = "no error was found";

fn project(model: &str, entries: &str) -> Project {
    let entries = format!("SPECIFICATION Spec CHECK_DEADLOCK FALSE {entries}");
    Project::new(&[("m.tla", model), ("m.cfg", &entries)])
}

/// Asserts the outcome of `verify`, both on the fast path and on the translation.
#[track_caller]
fn verify(model: &str, entries: &str, flags: &str, code: i32, part: &str) {
    for route in ["", "--as-tla"] {
        project(model, entries).expect(&format!("verify {route} {flags} m.tla"), code, part);
    }
}

#[test]
fn an_alarm_fires_once_unless_it_is_cancelled() {
    for flags in ["--crashes 0", "--crashes 2"] {
        verify(
            MODEL,
            "INVARIANT RingsOnce PROPERTY Rings",
            flags,
            0,
            PASSED,
        );
    }

    let kept = MODEL.replace("alarm[2] := FALSE;", "skip;");
    verify(&kept, "INVARIANT RingsOnce", "", 1, "RingsOnce is violated");
}

#[test]
fn an_early_alarm_needs_the_budget() {
    let never_due = MODEL.replace("ref early, TRUE", "ref early, FALSE");
    verify(&never_due, "INVARIANT Silent", "", 0, PASSED);

    let with_budget = never_due.replace("early = 0", "early = 1");
    verify(
        &with_budget,
        "INVARIANT Silent",
        "",
        1,
        "Silent is violated",
    );
    verify(&with_budget, "PROPERTY Rings", "", 1, "Rings");
}

#[test]
fn a_lost_disk_disarms_the_alarms() {
    let model = MODEL.replace(
        "Silent ==",
        "Unset == pc[7] = \"set\" => alarm[1] = {}\nSilent ==",
    );
    verify(&model, "INVARIANT Unset", "--lost-disks 1", 0, PASSED);

    // A volatile process starts over, but its alarms stay armed.
    let volatile = model.replace("\\* @durable", "");
    verify(&volatile, "INVARIANT Unset", "", 1, "NodeCrash({7})");
}

#[test]
fn a_setting_must_have_one_of_three_forms() {
    for setting in ["TRUE", "50", "[afer |-> 50]", "[after |-> 1, at |-> 2]"] {
        let model = MODEL.replace("[after |-> 50]", setting);
        project(&model, "").expect("check m.tla", 1, "neither arms nor cancels");
    }

    let chosen = MODEL.replace(
        "[after |-> 50]",
        "IF rings[1] = 0 THEN [after |-> 50] ELSE FALSE",
    );
    verify(&chosen, "INVARIANT RingsOnce", "", 0, PASSED);
}

#[test]
fn a_time_must_be_a_number() {
    let model = MODEL.replace("[after |-> 50]", "[after |-> \"soon\"]");
    let (code, output) = project(&model, "").run("verify m.tla");
    assert!(code == Some(1) && output.contains("soon"), "{output}");
}

#[test]
fn an_instance_names_the_variable_of_its_alarms_once() {
    let model = MODEL
        .replace(
            "archetype Clerk(ref alarm[_])",
            "archetype Clerk(ref alarm[_], ref other[_])",
        )
        .replace(
            "instance Clerk(ref alarm[_])",
            "instance Clerk(ref alarm[_], ref alarm[_])",
        )
        .replace("mapping alarm[_]", "mapping @1[_]");
    project(&model, "").expect("check m.tla", 1, "`alarm` already holds alarms");
}

#[cfg(feature = "prove")]
#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_proof_covers_alarms() {
    let lemma = r#"Lemma == RingsOnce /\ (pc[7] = "wait" => 7 \notin alarm[2]) /\ rings[1] >= 0
Silent =="#;
    let project = project(&MODEL.replace("Silent ==", lemma), "");
    project.expect("prove m.tla --invariant Lemma", 0, "proved: Lemma");
    project.expect("prove m.tla --invariant Silent", 1, "Silent is violated");
}

/// Returns `true` if the model explains a run in which the alarms at these indices fire.
fn explains(fired: &[i64]) -> bool {
    let access = |index, is_write, value| Access {
        parameter: "alarm".into(),
        is_write,
        index: Value::Int(index),
        value: Some(value),
    };
    let set = |index, kind: &str, time| {
        let fields = [
            ("kind", Value::Str(kind.into())),
            ("time", Value::Int(time)),
        ];
        access(index, true, Value::record(fields))
    };

    let mut steps = vec![
        Step::new("set", None, 0, &[set(1, "after", 50), set(2, "at", 70)]),
        Step::new("cancel", None, 1, &[set(2, "cancel", 0)]),
    ];
    let read = |index: &i64| [access(*index, false, Value::Bool(true))];
    steps.extend(
        (2..)
            .zip(fired)
            .map(|(time, index)| Step::new("wait", None, time, &read(index))),
    );
    let recording = Recording {
        processes: vec![ProcessLog {
            archetype: "Clerk".to_owned(),
            id: Value::Int(7),
            steps,
            was_killed: false,
        }],
        refusals: Vec::new(),
    };

    let configured = Options {
        configuration: Some(Source::new("m.cfg", "")),
        ..Options::default()
    };
    mpcal_compiler::with_stack(|| {
        let compilation = Compilation::new(Source::new("m.tla", MODEL), &|_| None, configured);
        let model = Interpreted::new(&compilation).unwrap();
        let options = ValidationOptions::default();
        let validation = validate_run(&model, &recording, &options, &mut |_| {}).unwrap();
        matches!(validation.verdict, Verdict::Explained { .. })
    })
}

#[test]
fn trace_validation_refuses_an_alarm_that_is_not_armed() {
    assert!(explains(&[1]));
    assert!(!explains(&[1, 1]));
    assert!(!explains(&[2]));
}
