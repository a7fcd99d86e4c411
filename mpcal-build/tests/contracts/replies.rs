//! The ambiguous replies that only a search finds.

use super::{CORRECT, ENGINES, assert_silent, project};

const ERROR: &str = "error[dropped-reply]";
const ASSUMPTION: &str = "`server` answers each call before";

const SERVER: &str = r"
import Requests, Replies;
archetype Server(ref requests, ref replies) variables open = 0; {
  serve: while (TRUE) {
    either { await open = 0; open := open + requests; }
    or { await open > 0; replies := open; open := open - 1; };
  };
}
variables requests = 2, replies = {};
process (server = 1) == instance Server(ref requests, ref replies)
  mapping requests via Requests({1}) mapping replies via Replies;";

/// A server that answers each request only when it reads the next.
const LAGGING: &str = r"
import Requests, Replies;
archetype Server(ref requests, ref replies) variables last = 0; {
  serve: while (TRUE) {
    with (next = requests) { if (last > 0) { replies := last; }; last := next; };
  };
}
variables requests = 2, replies = {};
process (server = 1) == instance Server(ref requests, ref replies)
  mapping requests via Requests({1}) mapping replies via Replies;";

#[test]
fn a_search_finds_overlapping_calls() {
    // The compiler takes the first guard for a flag, and the second for a limit.
    for guard in ["await open # 2", "await open < 2"] {
        let model = project(SERVER, &[("await open = 0", guard)]);
        assert_silent(&model);
        for engine in ENGINES {
            model.expect(engine, 1, ERROR);
        }
    }
}

#[test]
fn a_reply_that_may_be_meant_for_an_earlier_caller_fails() {
    let unused_ids = [
        ("Requests({1})", "Requests({[requestId |-> requests]})"),
        ("next = requests", "next = requests.requestId"),
    ];
    for edits in [&[][..], &unused_ids] {
        let model = project(LAGGING, edits);
        for engine in ENGINES {
            model.expect(engine, 1, ERROR);
        }
    }
}

#[test]
fn a_relayed_id_needs_no_assumption() {
    let edits = [
        ("Requests({1})", "Requests({[requestId |-> requests]})"),
        ("last = 0", "last = [requestId |-> 0]"),
        ("last > 0", "last.requestId > 0"),
    ];
    let report = project(LAGGING, &edits).expect(ENGINES[2], 0, CORRECT);
    assert!(!report.contains(ASSUMPTION), "{report}");
}

#[test]
fn a_request_that_a_crash_can_erase_is_an_assumption() {
    project(SERVER, &[]).expect(ENGINES[2], 0, ASSUMPTION);

    let durable = ("archetype Server", "\\* @durable\narchetype Server");
    let report = project(SERVER, &[durable]).expect(ENGINES[2], 0, CORRECT);
    assert!(!report.contains(ASSUMPTION), "{report}");
}

#[test]
fn replies_that_a_node_can_pair_are_not_reported() {
    let cases: [&[_]; 3] = [
        &[],
        &[("await open = 0", "await open + 1 < 2")],
        &[
            ("await open = 0;", ""),
            ("replies := open", "replies := [requestId |-> open]"),
        ],
    ];
    for edits in cases {
        let report = project(SERVER, edits).expect(ENGINES[0], 0, CORRECT);
        assert!(
            !report.contains(ERROR) && !report.contains(ASSUMPTION),
            "{report}"
        );
    }
}

#[test]
fn an_incomplete_search_is_an_assumption() {
    let many_states = ("requests = 2", r"noise \in 1..2001, requests = 1");
    project(SERVER, &[many_states]).expect(ENGINES[0], 0, ASSUMPTION);
}

#[test]
fn a_warning_or_an_earlier_id_does_not_excuse_an_overlap() {
    let declarations = &SERVER[SERVER.find("variables requests").unwrap()..];
    for earlier in ["", "x: first := requests; replies := [requestId |-> 1];"] {
        let block = format!(
            "import Requests, Replies;
archetype Server(ref requests, ref replies) variables first = 0, second = 0; {{
  {earlier} a: first := requests; b: second := requests; c: replies := [answer |-> first];
}}
{declarations}"
        );
        project(&block, &[("requests = 2", "requests = 3")]).expect(ENGINES[0], 1, ERROR);
    }
}

#[test]
fn an_overlap_is_found_even_if_only_the_translation_can_check_the_properties() {
    let model = project(LAGGING, &[]);
    let text = std::fs::read_to_string(model.path("M.tla")).unwrap();
    let text = text.replace("====", "Moves == ENABLED Next \\/ TRUE\n====");
    std::fs::write(model.path("M.tla"), text).unwrap();

    let entries = std::fs::read_to_string(model.path("M.cfg")).unwrap();
    std::fs::write(model.path("M.cfg"), entries + "\nINVARIANT Moves").unwrap();
    model.expect(ENGINES[0], 1, ERROR);
}

#[test]
fn an_incomplete_search_does_not_excuse_a_queue_of_callers() {
    let block = r"
import Requests, Replies;
archetype Server(ref requests, ref replies) variables queue = <<>>, n = 0; {
  start: while (n < 3000) { n := n + 1; };
  serve: while (TRUE) {
    either { queue := Append(queue, requests); }
    or { await queue # <<>>; replies := Head(queue); queue := Tail(queue); };
  };
}
variables requests = 2, replies = {};
process (server = 1) == instance Server(ref requests, ref replies)
  mapping requests via Requests({1}) mapping replies via Replies;";
    project(block, &[]).expect(ENGINES[0], 1, ERROR);
}

#[test]
fn an_answer_that_survives_the_restart_of_its_relay_fails() {
    let block = r"
import DurableLink, Requests, Replies;
archetype Relay(ref net[_], ref requests, ref replies) {
  forward: while (TRUE) { net[2] := requests; answer: replies := net[self]; };
}
archetype Echo(ref net[_]) { echo: while (TRUE) { net[1] := net[self]; }; }
variables requests = 2, replies = {}, net = [id \in Ids |-> <<>>];
process (relay = 1) == instance Relay(ref net[_], ref requests, ref replies)
  mapping net[_] via DurableLink mapping requests via Requests({1}) mapping replies via Replies;
process (server = 2) == instance Echo(ref net[_]) mapping net[_] via DurableLink;";
    project(block, &[]).expect(ENGINES[0], 1, ERROR);

    let durable = ("archetype Relay", "\\* @durable\narchetype Relay");
    project(block, &[durable]).expect(ENGINES[0], 0, CORRECT);
}

#[test]
fn an_answer_on_a_volatile_link_can_follow_the_restart_of_its_relay() {
    let block = r"
import ReliableLink, Requests, Replies;
archetype Relay(ref net[_], ref requests, ref replies) {
  forward: while (TRUE) { net[2] := requests; answer: replies := net[self]; };
}
archetype Echo(ref net[_]) { echo: while (TRUE) { net[1] := net[self]; }; }
variables requests = 2, replies = {}, net = [id \in Ids |-> <<>>];
process (relay = 1) == instance Relay(ref net[_], ref requests, ref replies)
  mapping net[_] via ReliableLink mapping requests via Requests({1}) mapping replies via Replies;
process (server = 2) == instance Echo(ref net[_]) mapping net[_] via ReliableLink;";
    let model = project(block, &[]);
    model.expect("verify --crashes 0 M.tla", 0, CORRECT);
    model.expect("verify --crashes 1 M.tla", 1, ERROR);
    model.expect("verify M.tla", 1, ERROR);

    let testing = |condition: &str| {
        let body = format!(
            "asked := requests; net[2] := asked; \
             answer: with (m = net[self]) {{ if ({condition}) {{ replies := m; }} else {{ goto answer; }}; }};"
        );
        let relay = "net[2] := requests; answer: replies := net[self];";
        let variable = ("ref replies) {", "ref replies) variables asked = 0; {");
        let operators = ("ASSUME TRUE", "Fits(a, b) == a <= b\nSame(a, b) == a = b");
        project(block, &[(relay, &body), variable, operators])
    };
    for bound in ["m <= asked", r"m \in 0..asked", "Fits(m, asked)"] {
        testing(bound).expect("verify M.tla", 1, ERROR);
    }
    for equality in ["m = asked", "Same(m, asked)"] {
        testing(equality).expect("verify M.tla", 0, CORRECT);
    }
}
