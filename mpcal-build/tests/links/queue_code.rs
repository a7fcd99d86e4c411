//! Tests of the warning `link-as-queue`.

use crate::project::Project;

/// Returns `true` if `check` reports a process that runs `statements`, while another one sends `message`.
fn is_reported(message: &str, statements: &str) -> bool {
    let model = format!(
        r"---- MODULE m ----
EXTENDS Naturals, Sequences, FiniteSets, TLC
Enqueue(queue, m) == Append(queue, m)
(* --mpcal M {{
  import ReliableLink;
  macro Send(queue, m) {{ queue := Append(queue, m); }}
  procedure Drop(ref link[_]) {{ drop: link[self] := Tail(link[self]); return; }}
  archetype A(ref box[_]) variables next = 2; {{ a: {statements} }}
  archetype B(ref box[_]) variables sent = {message}; {{ b: box[1] := sent; }}
  variables box = [n \in 1..2 |-> <<>>];
  process (p = 1) == instance A(ref box[_]) mapping box[_] via ReliableLink;
  process (q = 2) == instance B(ref box[_]) mapping box[_] via ReliableLink;
}} *)
===="
    );
    let (_, output) = Project::new(&[("m.tla", &model)]).run("check --only pluscal m.tla");
    assert!(!output.contains("error[syntax]"), "{output}");
    output.contains("warning[link-as-queue]")
}

#[test]
fn a_changed_inbox_that_is_written_back_is_reported_for_any_messages() {
    for statement in [
        "box[next] := Append(box[next], 7);",
        "box[next] := Append(@, 7);",
        r"box[next] := box[next] \o <<7>>;",
        r"box[next] := @ \cup {7};",
        "box[self] := Tail(box[self]);",
        "box[next] := Enqueue(box[next], 7);",
        "box[next] := Append(box[next], 7) || next := 1;",
        "Send(box[next], 7);",
        "call Drop(ref box[_]);",
    ] {
        for message in ["7", "<<7>>", "{7}"] {
            assert!(is_reported(message, statement), "{message}: {statement}");
        }
    }
}

#[test]
fn other_uses_are_reported_unless_the_messages_are_collections() {
    for (collection, statement) in [
        ("<<7>>", "print Head(box[self]);"),
        ("<<7>>", "await Len(box[self]) > 0;"),
        ("<<7>>", "await box[self] # <<>>;"),
        ("<<7>>", "with (m = box[self]) { box[self] := Tail(m); };"),
        ("<<7>>", "box[next] := Append(box[self], self);"),
        ("{7}", "await box[self] # {};"),
        ("{7}", r"await \E m \in box[self] : m = 7;"),
        ("{7}", r"with (m \in box[self]) { print m; };"),
    ] {
        assert!(!is_reported(collection, statement), "{statement}");
        for message in ["7", "[from |-> self]"] {
            assert!(is_reported(message, statement), "{message}: {statement}");
        }
    }
}

#[test]
fn forwarding_is_not_reported() {
    for statement in [
        "box[next] := box[self];",
        "box[self] := box[self] + 1;",
        "box[next] := Append(<<>>, box[self]);",
    ] {
        assert!(!is_reported("7", statement), "{statement}");
    }
}
