//! Tests of the messages that the page of `--html` draws for standard links.

use std::fs;

use serde_json::Value;

use crate::project::Project;

/// Returns a model in which the process 1 runs `send` once, and the process 2 appends each message to `got`.
///
/// The sender has the parameters `net[_]`, `batch[_]` and `all`, which go to the same lossy or reliable `link`.
fn model(link: &str, send: &str, invariant: &str) -> String {
    let (batch, broadcast) = match link.contains("ref") {
        true => ("LossyBatch(ref faults)", "LossyBroadcast(ref faults)"),
        false => ("Batch", "Broadcast"),
    };
    let imports = [link, batch, broadcast].map(|it| it.trim_end_matches("(ref faults)"));
    let imports = imports.join(", ");
    format!(
        r#"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal M {{
  import {imports};
  \* @durable
  archetype Sender(ref net[_], ref batch[_], ref all) {{ send: {send}; idle: await FALSE; }}
  \* @durable
  archetype Receiver(ref net[_]) variables got = <<>>; {{
    receive: while (TRUE) {{ got := Append(got, net[self]); }};
  }}
  variables net = [p \in 1..2 |-> <<>>], faults = 1;
  process (sender = 1) == instance Sender(ref net[_], ref net[_], ref net)
    mapping @1[_] via {link} mapping @2[_] via {batch} mapping @3 via {broadcast};
  process (receiver = 2) == instance Receiver(ref net[_]) mapping net[_] via {link};
}} *)
Quiet == pc[1] = "idle" /\ net[2] = <<>>
Holds == {invariant}
===="#
    )
}

/// Returns the messages on the page of `verify` for `model`, as in `0: 1 in step 1, received by 2 in step 3`. Lanes
/// count from 1, and steps from 0.
#[track_caller]
fn messages(model: &str, flags: &str) -> Vec<String> {
    let configuration = "SPECIFICATION Spec INVARIANT Holds CHECK_DEADLOCK FALSE";
    let project = Project::new(&[("m.tla", model), ("m.cfg", configuration)]);
    let command = format!("verify --threads 1 --html m.html {flags} m.tla");
    project.expect(&command, 1, "invariant Holds is violated");

    let html = fs::read_to_string(project.path("m.html")).unwrap();
    let (_, rest) = html.split_once(r#"id="run">"#).unwrap();
    let run: Value = serde_json::from_str(rest.split_once("</script>").unwrap().0).unwrap();

    let describe = |message: &Value| {
        let [from, to] = ["from", "to"].map(|end| message[end].as_u64().map_or(0, |lane| lane + 1));
        let fate = match (&message["received"], &message["lost"]) {
            (Value::Null, Value::Null) => format!("in transit to {to}"),
            (Value::Null, step) => format!("lost to {to} in step {step}"),
            (step, _) => format!("received by {to} in step {step}"),
        };
        let (value, sent) = (&message["value"], &message["sent"]);
        format!("{value}: {from} in step {sent}, {fate}")
    };
    let messages = run["messages"].as_array().unwrap();
    messages.iter().map(describe).collect()
}

#[test]
fn a_crash_of_the_sender_loses_its_newest_messages() {
    let lost = model("ReliableLink", "net[2] := 0", "Quiet => got # <<>>");
    let one_of_two = model(
        "ReliableLink",
        "net[2] := 0; again: net[2] := 0",
        "Quiet => got # <<0>>",
    );
    for flags in ["", "--as-tla"] {
        assert_eq!(
            messages(&lost, flags),
            ["0: 1 in step 1, lost to 2 in step 2"]
        );

        let found = messages(&one_of_two, flags);
        assert!(
            matches!(&found[..], [first, second] if first.contains("received") && second.contains("lost")),
            "{found:?}"
        );
    }
}

#[test]
fn a_crash_of_the_receiver_repeats_a_message() {
    let model = model("ReliableLink", "net[2] := 7", "got # <<7, 7>>");
    for flags in ["", "--as-tla"] {
        assert_eq!(
            messages(&model, flags),
            [
                "7: 1 in step 1, received by 2 in step 2",
                "7: 1 in step 1, received by 2 in step 4"
            ]
        );
    }
}

#[test]
fn a_crash_label_that_empties_an_inbox_receives_nothing() {
    let model = model("ReliableLink", "net[2] := 7", r#"pc[2] # "Done""#)
        .replace(
            "receive: while (TRUE) { got := Append(got, net[self]); };",
            "crash: await net[self] # <<>>; net[self] := <<>>;",
        )
        .replace(" mapping net[_] via ReliableLink", "");
    assert_eq!(
        messages(&model, "--crashes 0"),
        ["7: 1 in step 1, lost to 2 in step 2"]
    );
}

#[test]
fn a_message_may_look_like_a_queue_or_a_timer() {
    for (message, json) in [
        ("<<[a |-> 1]>>", r#"[{"map":[["a",1]]}]"#),
        ("TRUE", "true"),
    ] {
        let model = model("DurableLink", &format!("net[2] := {message}"), "got = <<>>");
        for flags in ["", "--as-tla"] {
            assert_eq!(
                messages(&model, flags),
                [format!("{json}: 1 in step 1, received by 2 in step 2")]
            );
        }
    }
}

#[test]
fn a_write_shows_what_the_link_loses_or_duplicates() {
    let faulty = |send, invariant| {
        let model = model("ReorderingLink(ref faults)", send, invariant);
        messages(&model, "--crashes 0")
    };
    assert_eq!(
        faulty("batch[2] := <<5, 6, 7>>", "net[2] # << <<5, 7>> >>"),
        [
            "5: 1 in step 1, in transit to 2",
            "6: 1 in step 1, lost to 2 in step 1",
            "7: 1 in step 1, in transit to 2"
        ]
    );
    assert_eq!(
        faulty("all := <<5, 6>>", r"net[1] = <<>> \/ net[2] # <<>>"),
        [
            "5: 1 in step 1, in transit to 1",
            "6: 1 in step 1, lost to 2 in step 1"
        ]
    );
    assert_eq!(
        faulty("net[2] := 5", r"got = <<>> \/ Quiet"),
        [
            "5: 1 in step 1, received by 2 in step 2",
            "5: 1 in step 1, in transit to 2"
        ]
    );
    assert_eq!(
        faulty("batch[2] := <<5, 6>>", "got = <<6>> => Quiet"),
        [
            "5: 1 in step 1, in transit to 2",
            "6: 1 in step 1, received by 2 in step 2"
        ]
    );
}

#[test]
fn a_message_that_outlives_its_senders_disk_is_not_lost_yet() {
    let late = |invariant| {
        let model = model("DurableLink", "net[2] := 7", invariant);
        messages(&model, "--lost-disks 1")
    };
    assert_eq!(late("netLate = {}"), ["7: 1 in step 1, in transit to 2"]);
    assert_eq!(
        late(r#"net[2] = <<>> \/ pc[1] # "send""#),
        ["7: 1 in step 1, in transit to 2"]
    );
}

#[test]
fn an_unread_message_goes_to_the_reader_of_its_inbox() {
    // The index is the id of the sender, and the message names it too.
    let model = model("DurableLink", "net[1] := [to |-> 1]", "net[1] = <<>>");
    assert_eq!(
        messages(&model.replace("net[self]", "net[self - 1]"), ""),
        [r#"{"map":[["to",1]]}: 1 in step 1, in transit to 2"#]
    );
}
