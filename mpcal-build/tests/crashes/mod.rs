//! Tests of `--crashes`, `@crashes`, `--lost-disks` and `--cluster`, and of the default number of crashes.

mod additions;
mod agreement;
mod default;
mod duplicates;
mod exits;
mod library;
mod lost_disks;
mod pairs;
#[cfg(feature = "cluster")]
mod placement;
mod traces;
mod view;

use mpcal_compiler::{Compilation, Options, Source};

use crate::project::Project;

const DETECTORS: &str = include_str!("detectors.tla");
const MEMORY: &str = include_str!("memory.tla");
const MESSAGES: &str = include_str!("messages.tla");
const RESOURCES: &str = include_str!("resources.tla");
const STORED: &str = include_str!("stored.tla");
const STUCK: &str = include_str!("stuck.tla");

const PASSED: &str = "no error was found";

fn project(model: &str, configuration: &str) -> Project {
    Project::new(&[
        ("m.tla", model),
        ("m.cfg", &format!("CHECK_DEADLOCK FALSE\n{configuration}")),
    ])
}

/// Compiles `model` with one crash.
fn compile(model: &str) -> Compilation {
    let entries = "\\* @crashes: 1;\nCONSTANT defaultInitValue = defaultInitValue";
    let options = Options {
        configuration: Some(Source::new("m.cfg", entries)),
        ..Options::default()
    };
    Compilation::new(Source::new("m.tla", model), &|_| None, options)
}

#[track_caller]
fn survives_a_crash(model: &str, configuration: &str) {
    project(model, configuration).expect("verify --crashes 1 m.tla", 0, PASSED);
}

/// Asserts that the configured property holds without crashes, and that a crash of `node` violates it.
#[track_caller]
fn broken_by(node: &str, model: &str, configuration: &str) {
    let project = project(model, configuration);
    project.expect("verify --crashes 0 m.tla", 0, PASSED);
    project.expect("verify --crashes 1 m.tla", 1, &format!("NodeCrash({node})"));
}

#[test]
fn a_crash_resets_exactly_the_volatile_state_of_one_node() {
    survives_a_crash(MEMORY, "INVARIANT Starts Stays Together RunsTwice SameIds");
    broken_by("{1, 3}", MEMORY, "PROPERTY Lockstep");
}

#[test]
fn a_terminated_process_runs_again() {
    broken_by("{2}", MEMORY, "PROPERTY StaysDone");
}

#[test]
fn each_link_loses_what_its_mailboxes_lose() {
    broken_by("{2}", MESSAGES, "INVARIANT KeepsFirst");
    broken_by("{1}", MESSAGES, "INVARIANT KeepsLast");
    survives_a_crash(MESSAGES, "INVARIANT Ordered");

    let reliable = MESSAGES.replace("LossyLink(ref losses)", "ReliableLink");
    broken_by("{1}", &reliable, "INVARIANT KeepsLast");
    survives_a_crash(&reliable, "INVARIANT KeepsFirst");

    let durable = MESSAGES.replace("LossyLink(ref losses)", "DurableLink");
    survives_a_crash(&durable, "INVARIANT KeepsFirst KeepsLast Ordered");
}

#[test]
fn a_computed_inbox_is_on_the_node_of_its_only_reader() {
    let computed = MESSAGES
        .replace("net[self]", "net[2 + 0 * Len(received)]")
        .replace("receiver = 2", "receiver = 3");
    broken_by("{3}", &computed, "INVARIANT KeepsFirst");
}

#[test]
fn a_logged_call_fails_and_any_other_is_forgotten() {
    broken_by("{1}", RESOURCES, "INVARIANT Succeeds");
    survives_a_crash(RESOURCES, "INVARIANT NoTimeout Forgets PROPERTY Ends");
}

#[test]
fn a_holders_timer_ends_and_a_grantors_starts_again() {
    broken_by("{1}", RESOURCES, "INVARIANT KeepsLease");
    broken_by("{2}", RESOURCES, "INVARIANT NoNewPromise");
}

#[test]
fn a_crashed_node_is_suspected_for_a_while() {
    broken_by("{1}", RESOURCES, "INVARIANT NeverDown");
    survives_a_crash(RESOURCES, "PROPERTY Trusted");
}

#[test]
fn only_a_restarted_detector_suspects_a_node_that_has_exited() {
    broken_by("{2}", DETECTORS, "PROPERTY SecondFollows");
    survives_a_crash(DETECTORS, "PROPERTY OneTrusts");
    survives_a_crash(RESOURCES, "PROPERTY StaysTrusted");
}

#[test]
fn a_property_may_read_a_constant_pc() {
    let model = STUCK.replace("====", "Serves == pc[1] = \"serve\"\n====");
    survives_a_crash(&model, "INVARIANT Serves");
}

#[test]
fn a_mapping_clause_with_a_renamed_label_is_refused() {
    let model = RESOURCES
        .replace("ask:", "start:")
        .replace("faults, FALSE", "faults, pc[1] = \"start\"");
    project(&model, "").expect("verify m.tla", 1, "`pc` of `holder` is never \"start\"");
}

#[test]
fn a_held_answer_is_lost() {
    survives_a_crash(STUCK, "INVARIANT DropsAnswer");
}

#[test]
fn a_crash_is_not_forced_and_hides_no_deadlock() {
    // The deadlock is also reachable after an early crash, so the counterexample must have none.
    let (code, output) = Project::new(&[("m.tla", STUCK)]).run("verify --crashes 1 m.tla");
    assert!(
        code == Some(1) && output.contains("deadlock") && !output.contains("NodeCrash"),
        "{output}"
    );

    project(STUCK, "PROPERTY Recovers").expect(
        "verify --crashes 1 m.tla",
        1,
        "Recovers is violated",
    );
}

#[test]
fn a_configuration_cannot_hide_crashes() {
    let viewed = project(MEMORY, "VIEW View INVARIANT RunsOnce");
    viewed.expect("verify --crashes 1 m.tla", 1, "RunsOnce is violated");
    viewed.expect("tla --crashes 1 m.tla", 0, "this view can hide the crashes");

    project(MEMORY, "INIT Init NEXT reader").expect(
        "verify --crashes 1 m.tla",
        1,
        "has no crashes",
    );
}

#[test]
fn an_annotation_is_the_default_of_the_flag() {
    let configured = project(MEMORY, "\\* @crashes: 1;\nINVARIANT RunsOnce");
    configured.expect("verify m.tla", 1, "NodeCrash");
    configured.expect("verify --crashes 0 m.tla", 0, PASSED);
    configured.expect("tla --stdout m.tla", 0, "NodeCrash");
    configured.expect("check --deny unchecked-crash m.tla", 0, "");

    let annotated = MEMORY.replace("EXTENDS", "\\* @crashes: 1;\nEXTENDS");
    project(&annotated, "INVARIANT RunsOnce").expect("verify m.tla", 1, "NodeCrash");
    project(MEMORY, "\\* @Crashes: 1;").expect("check m.tla", 1, "error[ignored-annotation]");
}

#[test]
fn the_crashes_of_a_pluscal_translation_are_replaced_with_it() {
    let project = project(MEMORY, "INVARIANT RunsOnce");
    project.expect("pluscal --crashes 1 m.tla", 0, "");
    project.expect("pluscal --check --crashes 1 m.tla", 0, "");
    project.expect("verify --as-tla --crashes 0 m.tla", 0, PASSED);

    assert!(
        !project
            .expect("pluscal --stdout --crashes 0 m.tla", 0, "")
            .contains("NodeCrash")
    );
}

#[test]
fn the_scheduler_needs_no_crash_branch() {
    let model = include_str!("../../../tests/deployment/models/sched.tla");
    let configuration = include_str!("../../../tests/deployment/models/sched.cfg");
    let smaller = configuration
        .replace("MaxJobs = 2", "MaxJobs = 1")
        .replace("NumWorkers = 2", "NumWorkers = 1");
    let verify = "verify --deny unchecked-crash m.tla";
    Project::new(&[("m.tla", model), ("m.cfg", &smaller)]).expect(verify, 0, PASSED);

    let forgetful = model.replace("\\* @durable\n    queue", "queue");
    Project::new(&[("m.tla", &forgetful), ("m.cfg", &smaller)]).expect(
        verify,
        1,
        "NoJobLost is violated",
    );
}
