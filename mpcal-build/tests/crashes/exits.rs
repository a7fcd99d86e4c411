//! Tests of the reliable messages that a receiver's crash loses once their sender has exited.

use super::{MESSAGES, broken_by, survives_a_crash};

/// Returns [`MESSAGES`] with this link and the property `Arrives`. The sender is volatile, so it makes up for its own
/// crash by sending again.
fn model(link: &str) -> String {
    MESSAGES
        .replace("LossyLink(ref losses)", link)
        .replace("import", "import BoundedLink, Broadcast,")
        .replacen(r"\* @durable", "", 1)
        .replace("====", "Arrives == <>(received # <<>>)\n====")
}

#[test]
fn a_finished_sender_cannot_send_again() {
    for link in ["ReliableLink", "BoundedLink(2)"] {
        broken_by("{2}", &model(link), "PROPERTY Arrives");
    }
    survives_a_crash(&model("DurableLink"), "PROPERTY Arrives");
}

#[test]
fn a_broadcast_is_lost_too() {
    let broadcast = model("ReliableLink")
        .replace("Sender(ref net[_])", "Sender(ref net)")
        .replacen("net[_] via ReliableLink", "net via Broadcast", 1)
        .replace("net[2] := 1;", r"net := [p \in {2} |-> 1];")
        .replace("net[2] := 2;", "");
    broken_by("{2}", &broadcast, "PROPERTY Arrives");
}

#[test]
fn a_sender_can_finish_while_the_receiver_is_down() {
    broken_by("{2}", include_str!("suspicion.tla"), "PROPERTY Arrives");
}

#[test]
fn a_running_sender_sends_again() {
    for guard in ["FALSE", "net[1] = 0"] {
        let waiting =
            model("ReliableLink").replace(":= 2;", &format!(":= 2; idle: await {guard};"));
        survives_a_crash(&waiting, "PROPERTY Arrives");
    }
}

#[test]
fn another_process_keeps_the_node_running() {
    let shared = model("ReliableLink")
        .replace("Sender(ref net[_])", "Sender(ref net[_], ref isSent)")
        .replace(":= 2;", ":= 2; isSent := TRUE;")
        .replace(
            "archetype Sender",
            "archetype Idler(ref isSent) { idle: while (TRUE) { await isSent; }; } archetype Sender",
        )
        .replace(
            "losses = 0;",
            "isSent = FALSE; process (idler = 3) == instance Idler(ref isSent);",
        );
    survives_a_crash(&shared, "PROPERTY Arrives");
}
