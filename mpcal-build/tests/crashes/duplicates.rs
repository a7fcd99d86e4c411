//! Tests of the messages that a reliable link repeats after a crash.

use super::{MESSAGES, broken_by, project, survives_a_crash};

/// Returns [`MESSAGES`] with this link, one step for each send, and the definition `Claim`.
fn model(link: &str, claim: &str) -> String {
    MESSAGES
        .replace("LossyLink(ref losses)", link)
        .replace("import", "import BoundedLink,")
        .replace("net[2] := 2", "again: net[2] := 2")
        .replace("====", &format!("Claim == {claim}\n===="))
}

#[test]
fn a_crash_repeats_any_suffix_of_the_messages_read() {
    for received in ["1, 1, 2", "1, 2, 2", "1, 2, 1, 2"] {
        broken_by(
            "{2}",
            &model("ReliableLink", &format!("received # <<{received}>>")),
            "INVARIANT Claim",
        );
    }
    survives_a_crash(
        &model("ReliableLink", "IsQuiet => received # <<1, 2, 1>>"),
        "INVARIANT Claim",
    );
}

#[test]
fn each_read_of_a_step_can_be_repeated() {
    let twice = model("ReliableLink", "received # <<1, 2, 1, 2>>")
        .replace("Append(received,", "Append(Append(received, net[self]),");
    broken_by("{2}", &twice, "INVARIANT Claim");
}

#[test]
fn a_capacity_limits_the_repeated_messages() {
    broken_by(
        "{2}",
        &model("BoundedLink(1)", "Len(received) < 3"),
        "INVARIANT Claim",
    );
    survives_a_crash(
        &model("BoundedLink(1)", "Len(received) < 4"),
        "INVARIANT Claim",
    );
}

#[test]
fn an_endless_exchange_has_finitely_many_states() {
    let endless = model("ReliableLink", "TRUE")
        .replace("net[2] := 2", "await net[1] = 1; goto send")
        .replace(
            "received := Append(received, net[self])",
            "net[1] := net[self]",
        );
    project(&endless, "").expect(
        "verify --crashes 1 --deny link-across-crash m.tla",
        0,
        "a crash repeats at most 2 messages",
    );
}

#[test]
fn a_capacity_is_an_assumption_across_a_crash() {
    project(&model("BoundedLink(1)", "TRUE"), "").expect(
        "verify --crashes 1 --allow-deadlock m.tla",
        0,
        "queues stay within `BoundedLink(1)`",
    );
}

#[test]
fn each_link_repeats_only_its_own_messages() {
    let two_links = |claim| {
        model("ReliableLink", claim)
            .replace("(ref net[_])", "(ref net[_], ref side[_])")
            .replace(
                "via ReliableLink",
                "via ReliableLink mapping side[_] via ReliableLink",
            )
            .replace("losses = 0", "side = <<<<>>, <<>>>>")
            .replace("net[2] := 2", "side[2] := 2")
            .replace("net[self]", "10 * net[self] + side[self]")
    };

    broken_by(
        "{2}",
        &two_links("received # <<12, 12>>"),
        "INVARIANT Claim",
    );
    survives_a_crash(&two_links(r"received \in Seq({12})"), "INVARIANT Claim");
}

#[test]
fn only_a_capacity_gets_a_warning() {
    project(&model("BoundedLink(1)", "TRUE"), "").expect(
        "verify --crashes 1 m.tla",
        0,
        "may exceed its capacity",
    );
}

#[test]
fn an_acknowledgement_is_no_vacuous_branch() {
    let two_sends = model("BoundedLink(2)", "TRUE").replace("again: ", "");
    let output = project(&two_sends, "").expect("verify --crashes 1 m.tla", 0, super::PASSED);
    assert!(!output.contains("netUnacked"), "{output}");
}
