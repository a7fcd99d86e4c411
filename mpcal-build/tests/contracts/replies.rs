//! The ambiguous replies that only a search finds.

use super::{assert_silent, project, CORRECT, ENGINES};

const WARNING: &str = "warning[ambiguous-reply]";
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

#[test]
fn a_search_finds_overlapping_calls() {
    // The compiler takes the first guard for a flag, and the second for a limit, so their nodes pair replies differently.
    for guard in ["await open # 2", "await open < 2"] {
        let model = project(SERVER, &[("await open = 0", guard)]);
        assert_silent(&model);
        for engine in ENGINES {
            model.expect(engine, 0, WARNING);
        }
        model.expect("verify --deny strict M.tla", 1, "error[ambiguous-reply]");
    }
}

#[test]
fn replies_that_a_node_can_pair_are_not_reported() {
    let refuses_at_once =
        "either { await open > 0; replies := requests; } or { await open + 1 < 2;";
    let cases: [&[_]; 3] = [
        &[],
        &[("either { await open = 0;", refuses_at_once)],
        &[
            ("await open = 0;", ""),
            ("replies := open", "replies := [requestId |-> open]"),
        ],
    ];
    for edits in cases {
        let report = project(SERVER, edits).expect(ENGINES[0], 0, CORRECT);
        assert!(
            !report.contains(WARNING) && !report.contains(ASSUMPTION),
            "{report}"
        );
    }
}

#[test]
fn an_incomplete_search_is_an_assumption() {
    let many_states = ("requests = 2", r"noise \in 1..2001, requests = 1");
    project(SERVER, &[many_states]).expect(ENGINES[0], 0, ASSUMPTION);
}
