//! Tests of `--lost-disks`.

use super::{MEMORY, MESSAGES, PASSED, RESOURCES, STORED, project};
use crate::project::Project;

const VERIFY: &str = "verify --lost-disks 1 m.tla";

/// Returns `model` with further `definitions`.
fn extended(model: &str, definitions: &str) -> String {
    model.replace("====", &format!("{definitions}\n===="))
}

fn durable_messages(definitions: &str) -> String {
    extended(
        &MESSAGES.replace("LossyLink(ref losses)", "DurableLink"),
        definitions,
    )
}

/// Asserts that the configured property survives crashes, but not a lost disk of `node`. Returns the counterexample.
#[track_caller]
fn broken_by_loss_of(node: &str, model: &str, configuration: &str) -> String {
    let project = project(model, configuration);
    project.expect("verify --crashes 2 m.tla", 0, PASSED);
    project.expect(VERIFY, 1, &format!("NodeLosesDisk({node})"))
}

#[test]
fn a_lost_disk_resets_all_state_of_one_node() {
    broken_by_loss_of("{2}", STORED, "PROPERTY Remembers");
    project(STORED, "INVARIANT Consistent PROPERTY OneAtATime Ends").expect(
        VERIFY,
        0,
        "at most 1 crash loses the node's disk",
    );

    let remembers = extended(MEMORY, "Remembers == [][runs'[2] >= runs[2]]_vars");
    broken_by_loss_of("{2}", &remembers, "PROPERTY Remembers");
}

#[test]
fn the_lost_disks_are_among_the_crashes() {
    let model = extended(MEMORY, "RunsThrice == runs[2] <= 3");
    let model = extended(
        &model,
        "Forgets == [][runs'[2] < runs[2] => lostDisksLeft = 1 /\\ lostDisksLeft' = 0]_vars",
    );
    let project = project(
        &model,
        "\\* @crashes: 2;\nINVARIANT RunsThrice PROPERTY Forgets",
    );
    project.expect(VERIFY, 0, "at most 2 node crashes");

    for (annotation, flags) in [("", ""), ("\\* @crashes: 0;", ""), ("", "--crashes 1")] {
        let verify = format!("verify {flags} --lost-disks 2 m.tla");
        let report =
            super::project(STORED, annotation).expect(&verify, 0, "at most 2 node crashes");
        assert!(
            report.contains("at most 2 crashes lose the node's disk"),
            "{report}"
        );
    }
}

#[test]
fn a_receiver_without_its_disk_gets_only_its_latest_messages_again() {
    let model = durable_messages(
        "NoRepeat == [][pc[1] = \"Done\" /\\ net[2] = <<>> => net'[2] = <<>>]_vars",
    );
    broken_by_loss_of("{2}", &model, "PROPERTY NoRepeat");
    broken_by_loss_of("{2}", &model, "INVARIANT KeepsFirst");

    // Neither loss skips the second message: the receiver's repeats it, and the sender's sends it again.
    let model = durable_messages(
        "EndsWell == <>[](received = <<>> \\/ \\E n \\in DOMAIN received : received[n] = 2)",
    );
    project(&model, "PROPERTY EndsWell").expect(VERIFY, 0, "a lost disk repeats only the latest messages of each sender to an inbox of `net`, at most 2");
}

#[test]
fn a_sender_without_its_disk_loses_or_overtakes_its_messages() {
    let model = durable_messages("InOrder == received # <<1, 1, 2, 2>>");
    let overtaken = broken_by_loss_of("{1}", &model, "INVARIANT InOrder");
    assert!(overtaken.contains("netLateArrives"), "{overtaken}");

    let model =
        durable_messages("KeepsAll == received # <<1, 1, 2>> \\/ net[2] # <<>> \\/ netLate # {}");
    project(&model, "INVARIANT KeepsAll").expect(VERIFY, 1, "netLateIsLost");

    // The messages of one log keep their order.
    let model = durable_messages("StartsWell == received \\notin {<<2, 1>>, <<1, 2, 2>>}");
    project(&model, "INVARIANT StartsWell").expect(VERIFY, 0, PASSED);
}

#[test]
fn a_lost_disk_forgets_a_logged_call() {
    let forgets = r#"NoCall == pc[1] = "start" => 1 \notin DOMAIN service[1] /\ endedCalls = {}"#;
    project(
        &extended(RESOURCES, forgets),
        "INVARIANT NoCall PROPERTY Trusted",
    )
    .expect("verify --crashes 2 --lost-disks 1 m.tla", 0, PASSED);
}

#[test]
fn a_resource_of_the_program_is_refused_or_assumed() {
    let model = |contract: &str| {
        let mapping = format!(
            "--mpcal M {{\n{contract}\nmapping macro Store {{ read {{ yield $variable; }} write {{ yield $value; }} }}"
        );
        STORED
            .replace("--mpcal M {", &mapping)
            .replace("\\* @durable\n    entries", "entries")
            .replace(
                "(ref entries[_]);",
                "(ref entries[_]) mapping entries[_] via Store;",
            )
    };

    project(&model(""), "").expect(VERIFY, 0, "a lost disk changes no resource of `Store`");
    project(&model("\\* @contract\n\\*   crash: keeps;"), "").expect(
        VERIFY,
        1,
        "the checker cannot lose the disk of `Store`",
    );
}

#[test]
fn a_shared_durable_variable_is_assumed_to_have_one_copy() {
    let shared = "---- MODULE m ----
(* --mpcal M {
  archetype A(ref flag) { a: flag := TRUE; }
  variables
    \\* @durable
    flag = FALSE;
  process (p \\in {1, 2}) == instance A(ref flag);
} *)
====";
    project(shared, "").expect(VERIFY, 0, "`flag` is on one disk, and is not replicated");
}

#[test]
fn lost_disks_are_never_left_out() {
    let plain = "---- MODULE m ----\nVARIABLE x\nInit == x = 0\nNext == x' = x\n====";
    project(plain, "INIT Init NEXT Next").expect(VERIFY, 2, "`--lost-disks` needs an MPCal block");

    let crashing = extended(
        STORED,
        "Steps == counter(1) \\/ \\E n \\in NodeLayout : NodeCrash(n)",
    );
    project(&crashing, "INIT Init NEXT Steps").expect(VERIFY, 1, "has no lost disks");
}

#[test]
fn raft_decides_two_values_if_a_server_forgets_its_vote() {
    let model = include_str!("../../src/cli/init/raft.tla");
    let configuration = include_str!("../../src/cli/init/raft.cfg")
        .replace("MaxCrashes = 1", "MaxCrashes = 0")
        .replace("MaxTerm = 2", "MaxTerm = 1");
    let project = Project::new(&[("raft.tla", model), ("raft.cfg", &configuration)]);

    let report = project.expect("verify --lost-disks 1 raft.tla", 1, "Agreement is violated");
    assert!(report.contains("NodeLosesDisk"), "{report}");
}
