//! Tests of links that are indexed by pairs, whose inboxes belong to the process that a fixed component names.

use super::{PASSED, project};

/// Process 1 sends one message to each other process. The process 9 reads the inboxes of the constant `Desk`.
pub(super) const PAIRS: &str = r"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
Desk == 4
(* --mpcal M {
  import ReliableLink;
  procedure receive(ref net[_], receiver) {
    take: with (sender \in {0, 1}, message = net[<<sender, receiver>>]) { skip; };
    return;
  }
  \* @durable
  archetype Sender(ref net[_]) { send: net[<<self, 2>>] := 1; net[<<self, 3>>] := 1; net[<<self, Desk>>] := 1; }
  \* @durable
  archetype Worker(ref net[_]) { work: call receive(ref net[_], self); }
  \* @durable
  archetype Clerk(ref net[_]) { file: call receive(ref net[_], Desk); }
  variables net = [pair \in {0, 1} \X (2..4) |-> <<>>];
  process (s = 1) == instance Sender(ref net[_]) mapping net[_] via ReliableLink;
  process (w \in 2..3) == instance Worker(ref net[_]) mapping net[_] via ReliableLink;
  process (c = 9) == instance Clerk(ref net[_]) mapping net[_] via ReliableLink;
} *)
====";

#[test]
fn a_fixed_component_is_found_through_a_procedure() {
    let (code, text) = project(PAIRS, "").run("check m.tla");
    assert!(
        code == Some(0) && !text.contains("computed-inbox"),
        "{text}"
    );
}

#[test]
fn an_index_that_does_not_name_its_reader_is_computed() {
    for (old, new) in [
        ("{ skip; }", "{ receiver := 2; }"),
        ("receive(ref net[_], self)", "receive(ref net[_], 2)"),
        ("<<sender, receiver>>", "<<sender, sender + 2>>"),
    ] {
        let model = PAIRS
            .replace(old, new)
            .replace("    return;", "    leave: return;");
        project(&model, "").expect("check m.tla", 0, "warning[computed-inbox]");
    }
}

#[test]
fn a_crash_repeats_only_the_messages_of_the_matching_inboxes() {
    // A message that returns to an inbox was read by the node that has crashed.
    for (receiver, process) in [(2, 2), (3, 3), (4, 9)] {
        let property = format!(
            "StaysRead == [][pc[{process}] = \"Done\" /\\ net[<<1, {receiver}>>] = <<>> => net'[<<1, {receiver}>>] = <<>>]_net\n===="
        );
        let project = project(&PAIRS.replace("====", &property), "PROPERTY StaysRead");
        project.expect("verify --crashes 0 m.tla", 0, PASSED);
        project.expect(
            "verify --crashes 1 m.tla",
            1,
            &format!("NodeCrash({{{process}}})"),
        );
    }
}
