//! Tests of the processes whose nodes store the number of open calls, so that no reply from before a crash is misdelivered.

use super::module;

/// Returns `true` if a client with these declarations and labels stores its open calls.
fn stores_open_calls(client: &str) -> bool {
    let model = module(&format!(
        r"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal M {{
  import DurableLink, Requests, Replies;
  archetype Client(ref net[_], ref requests, ref replies) {client}
  archetype Server(ref net[_]) {{ serve: while (TRUE) {{ with (m = net[self]) {{ net[1] := m; }}; }}; }}
  variables net = [n \in 1..2 |-> <<>>]; requests = 2; replies = {{}};
  process (client = 1) == instance Client(ref net[_], ref requests, ref replies)
    mapping net[_] via DurableLink mapping requests via Requests({{1, 2}}) mapping replies via Replies;
  process (server = 2) == instance Server(ref net[_]) mapping net[_] via DurableLink;
}} *)
===="
    ));
    let rust = model
        .rust()
        .unwrap_or_else(|| panic!("{}", model.report(false)));
    rust.contains(".overlapping_across_crashes()")
}

#[test]
fn a_relay_stores_its_open_calls_unless_it_compares_the_answer_with_the_request() {
    assert!(stores_open_calls(
        "{ ask: while (TRUE) { net[2] := requests; answer: replies := net[self]; }; }"
    ));
    assert!(stores_open_calls(
        "{
          ask: while (TRUE) {
            net[2] := requests;
          answer:
            with (m = net[self]) { if (m > 0) { replies := TRUE; } else { replies := FALSE; }; };
          };
        }"
    ));
    assert!(!stores_open_calls(
        "variables asked = 0; {
          ask: while (TRUE) {
            asked := requests; net[2] := asked;
          answer:
            with (m = net[self]) { if (m = asked) { replies := m; } else { goto answer; }; };
          };
        }"
    ));
}

#[test]
fn a_process_that_replies_from_a_durable_request_stores_its_open_calls() {
    assert!(stores_open_calls(
        r"variables
          \* @durable
          previous = 0;
        {
          serve: while (TRUE) {
            with (number = requests) {
              if (previous # 0) { replies := previous; };
              previous := number; net[2] := number;
            };
          };
        }"
    ));
}
