//! Tests that a state is idle only if accepted requests with fresh ids wake each process, in steps that do not fail.

use std::time::{Duration, Instant};

use super::{PASSED, ROUTES};
use crate::project::Project;

/// A server that runs `STEP` for each request `r`.
const SERVER: &str = r"---- MODULE m ----
EXTENDS Integers, Sequences, TLC
Sizes == <<2, 1>>
Orders(ids, sizes) == [requestId : ids, size : sizes]
(* --mpcal M {
  import Requests;
  archetype Server(ref requests) variables seen = {}; free = 3; slots = <<0, 0>>; {
    serve: while (TRUE) { with (r = requests) { STEP; }; };
  }
  variables requests = BUDGET;
  process (server = 1) == instance Server(ref requests) mapping requests via Requests(CHOICES);
} *)
====";

/// Two front ends with a counter each, which run `RELAY` for each request `r`, and a back end that runs `STEP`.
const PIPELINE: &str = r"---- MODULE m ----
EXTENDS Integers, Sequences, TLC
(* --mpcal M {
  import ReliableLink, Requests;
  archetype Front(ref net[_], ref requests[_]) { relay: while (TRUE) { with (r = requests[self]) { RELAY; }; }; }
  archetype Back(ref net[_]) variables seen = {}; { serve: while (TRUE) { with (r = net[self]) { STEP; }; }; }
  variables net = [n \in {0} |-> <<>>]; requests = <<1, 1>>;
  process (front \in 1..2) == instance Front(ref net[_], ref requests[_])
    mapping net[_] via ReliableLink mapping requests[_] via Requests(CHOICES);
  process (back = 0) == instance Back(ref net[_]) mapping net[_] via ReliableLink;
} *)
====";

const COUNTED: &str = "{[requestId |-> requests]}";

const DEADLOCK: &str = "deadlock: no ";

fn server(step: &str, choices: &str, budget: u8) -> Project {
    let model = SERVER.replace("STEP", step).replace("CHOICES", choices);
    Project::new(&[("m.tla", &model.replace("BUDGET", &budget.to_string()))])
}

fn pipeline(relay: &str, step: &str, choices: &str) -> Project {
    let model = PIPELINE.replace("RELAY", relay).replace("STEP", step);
    Project::new(&[("m.tla", &model.replace("CHOICES", choices))])
}

/// Returns a step that takes only the requests with the first `id` that it has seen.
fn lock(id: &str) -> String {
    format!(r"await seen \subseteq {{{id}}}; seen := {{{id}}}")
}

/// Returns a step that takes only the requests whose `id` it has not seen.
fn deduplicate(id: &str) -> String {
    format!(r"await {id} \notin seen; seen := seen \cup {{{id}}}")
}

#[test]
fn a_repeated_id_wakes_no_process() {
    for (id, choices) in [
        ("r.requestId", COUNTED),
        ("r.requestId", "{[requestId |-> requests + 1]}"),
        ("r.requestId", "[requestId : 1..2]"),
        ("r.requestId", r#"[requestId : {"a", "b"}]"#),
        ("r.requestId", "[requestId : 1..2], [requestId : 1..2]"),
        ("r.requestId", "Orders({requests}, {Sizes[requests]})"),
        ("r.id", "{[id |-> requests, size |-> Sizes[requests]]}"),
        ("r.id", "{[id |-> -requests, size |-> Sizes[requests]]}"),
        ("r[1]", r"{requests} \X BOOLEAN"),
        ("r", "{requests}"),
    ] {
        // A check with a second request meets the deadlock itself.
        for budget in [1, 2] {
            server(&lock(id), choices, budget).expect("verify m.tla", 1, DEADLOCK);
        }
    }

    for choices in [r#"{[requestId |-> "a"]}"#, "{[requestId |-> <<1, 1>>]}"] {
        let step = r"await seen \subseteq {r.requestId}; seen := {r.requestId}";
        server(step, choices, 1).expect("verify m.tla", 1, DEADLOCK);
    }

    // A client handle replaces the id 0.
    server(&lock("r.requestId"), "[requestId : {0}]", 1).expect("verify m.tla", 1, DEADLOCK);
}

#[test]
fn a_server_that_needs_new_ids_is_idle() {
    for (id, choices) in [
        ("r.requestId", COUNTED),
        ("r.requestId", "Orders({requests}, 1..2), Orders(1..9, Nat)"),
        ("r.requestId", "Orders({requests}, {Sizes[requests]})"),
        (
            "r.requestId",
            "Orders({3 - requests}, {Sizes[3 - requests]})",
        ),
        (
            "r.id",
            "LET n == requests IN {[id |-> n, size |-> Sizes[n]]}",
        ),
        ("r[1]", "{<<requests, Sizes[requests]>>}"),
    ] {
        server(&deduplicate(id), choices, 2).expect("verify m.tla", 0, PASSED);
    }
}

#[test]
fn samples_without_ids_and_listed_ids_are_sent_again() {
    for (step, choices) in [
        ("slots[r] := 1", "{Sizes[requests]}"),
        ("seen := {r.requestId}", r#"[requestId : {"a", "b"}]"#),
        ("slots[r.requestId] := 1", "[requestId : 1..2]"),
        (
            "free := r.requestId",
            "[requestId : 1..2], [requestId : 1..2]",
        ),
    ] {
        server(step, choices, 2).expect("verify m.tla", 0, PASSED);
    }
}

#[test]
fn a_failure_wakes_no_process() {
    let fails = "a step with further requests, which have new ids, fails at m.tla:";
    let take = "await free >= r; free := free - r";

    for (step, choices, reason) in [
        (take, "{Sizes[requests]}", DEADLOCK),
        (take, "{3 - requests}, 1..2", fails),
        (
            "assert free >= r; free := free - r",
            "{Sizes[requests]}",
            fails,
        ),
        ("slots[r.requestId] := 1", COUNTED, fails),
    ] {
        let project = server(step, choices, 2);
        project.expect("verify m.tla", 1, reason);
        project.expect("verify --as-tla m.tla", 1, DEADLOCK);
    }
}

#[test]
fn a_back_end_is_idle_only_if_a_request_with_a_new_id_reaches_it() {
    let relay_first = "if (r.requestId = 1) { net[0] := r; }";
    let counted = "{[requestId |-> requests[self]]}";
    pipeline(relay_first, "skip", counted).expect("verify m.tla", 1, "found that wake Back(0)");

    let relay_puts = "if (r.isPut) { net[0] := r; }";
    let scripted = "{[id |-> <<self, requests[self]>>, isPut |-> requests[self] = 1]}";
    pipeline(relay_puts, &deduplicate("r.id"), scripted).expect("verify m.tla", 0, PASSED);
}

#[test]
fn the_witness_of_one_state_does_not_excuse_a_similar_deadlock() {
    // Both final states have the same processes, and differ only in a global variable that the server reads.
    let model = r"---- MODULE m ----
EXTENDS Integers, Sequences, TLC
(* --mpcal M {
  import Requests;
  archetype Server(ref requests, ref door) { serve: while (TRUE) { with (r = requests) { await door < 2; door := r; }; }; }
  variables requests = 1; door = 1;
  process (server = 1) == instance Server(ref requests, ref door) mapping requests via Requests(CHOICES);
} *)
====";
    for route in ROUTES {
        let verify = format!("verify --threads 1 {route} m.tla");
        let project = |choices| Project::new(&[("m.tla", &model.replace("CHOICES", choices))]);
        project("{0, 1}").expect(&verify, 0, PASSED);
        project("{1, 2}").expect(&verify, 1, DEADLOCK);
    }
}

/// The last level has dozens of stuck states, and the search for a witness takes its whole effort in each.
#[test]
fn a_search_ends_at_its_first_stuck_state() {
    let project = pipeline(
        "net[0] := <<self, r>>",
        "await seen = {}; seen := {r}",
        "1..6",
    );
    for flags in ROUTES {
        let verify = format!("verify {flags} --threads 1 m.tla");
        let start = Instant::now();
        project.expect(&verify, 1, DEADLOCK);

        // One state takes two seconds, and all of them over a minute.
        assert!(start.elapsed() < Duration::from_secs(45), "{verify}");
    }
}
