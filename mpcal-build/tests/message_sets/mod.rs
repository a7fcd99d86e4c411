//! Tests of the standard macro `MessageSet` in `verify` and `check`.

mod lints;
mod traces;

use crate::project::Project;

const PASSED: &str = "no error was found";

/// Returns a module in which the process 1 sends 1 and then 2, and the process 2 runs `body`.
fn module(body: &str) -> String {
    format!(
        r"---- MODULE m ----
EXTENDS Integers, FiniteSets, Sequences, TLC
CONSTANT Stale
Above(set, low) == {{m \in set : m > low}}
HasNone(set) == set = {{}}
(* --mpcal M {{
  import MessageSet;
  define {{ Large == {{m \in msgs : m > 1}} }}
  procedure tell(ref set, message) {{ put: set := set \cup {{message}}; return; }}
  archetype Sender(ref msgs) {{ one: msgs := msgs \cup {{1}}; two: call tell(ref msgs, 2); }}
  archetype Reader(ref msgs) variables x = 0, view = {{}}; {{ {body} }}
  variables msgs = {{}}, seen = <<>>, stale = Stale;
  fair process (sender = 1) == instance Sender(ref msgs) mapping msgs via MessageSet(ref seen, ref stale);
  fair process (reader = 2) == instance Reader(ref msgs) mapping msgs via MessageSet(ref seen, ref stale);
}} *)
\* BEGIN TRANSLATION
\* END TRANSLATION
Unspent == stale = Stale
===="
    )
}

fn project(model: &str, budget: u32, entries: &str) -> Project {
    let configuration = format!(
        "SPECIFICATION Spec\nCONSTANTS Stale = {budget} defaultInitValue = defaultInitValue\n{entries}"
    );
    Project::new(&[("m.tla", model), ("m.cfg", &configuration)])
}

/// Returns the number of distinct states of a passing model, on which both engines must agree.
#[track_caller]
fn state_count(model: &str, budget: u32, entries: &str) -> u64 {
    let project = project(model, budget, entries);
    let [direct, translated] = ["verify m.tla", "verify --as-tla m.tla"].map(|command| {
        let report = project.expect(command, 0, PASSED);
        let (before, _) = report.split_once(" distinct").unwrap();
        before.rsplit(' ').next().unwrap().parse::<u64>().unwrap()
    });
    assert_eq!(direct, translated);
    direct
}

#[test]
fn a_view_lacks_messages_only_within_the_budget() {
    let model = module(r"get: await 2 \in msgs; assert 1 \in msgs;");
    state_count(&model, 0, "PROPERTY Termination");
    project(&model, 1, "").expect("verify m.tla", 1, "assertion failed");
}

#[test]
fn a_budget_of_zero_has_the_states_of_a_plain_variable() {
    let model = module(r"get: with (m \in msgs) { x := m; }; put: msgs := {x + 2} \union msgs;");
    let plain = model.replace(" mapping msgs via MessageSet(ref seen, ref stale)", "");
    assert_eq!(state_count(&model, 0, ""), state_count(&plain, 0, ""));
}

#[test]
fn a_view_keeps_what_its_process_has_seen_and_sent() {
    let body = r"get: view := msgs; put: msgs := @ \cup {3} \cup {4}; again: assert view \cup {3, 4} \subseteq msgs;";
    state_count(&module(body), 3, "PROPERTY Termination");
}

#[test]
fn a_send_does_not_read() {
    let body = r"put: msgs := IF x = 0 THEN msgs \cup {3} ELSE msgs;";
    state_count(&module(body), 1, "INVARIANT Unspent");
}

#[test]
fn a_step_has_one_view_with_its_own_messages() {
    let bodies = [
        r"get: view := msgs; assert msgs = view;",
        r"get: view := msgs; msgs := msgs \cup {3}; assert msgs = view \cup {3};",
        r"get: either { view := msgs; x := 1; } or { skip; }; assert x = 1 => msgs = view;",
        r"get: view := msgs; if (1 \in view) { msgs := msgs \cup {3}; x := 3; }; assert msgs = (view \cup {x}) \ {0};",
        r"get: either { view := msgs; if (1 \in view) { msgs := msgs \cup {3}; }; assert msgs \ {3} = view; } or { skip; };",
        r"get: while (msgs # {1, 2}) { assert msgs # {1, 2}; };",
        r"get: view := msgs; assert Large = Above(view, 1);",
    ];
    for body in bodies {
        state_count(&module(body), 2, "");
    }
}

#[test]
fn a_guard_may_reject_a_stale_view_but_fairness_forces_none() {
    state_count(
        &module(r"get: await msgs = {1, 2};"),
        2,
        "PROPERTY Termination",
    );

    let stale_only = module(r"get: await msgs = {2};");
    project(&stale_only, 2, "").expect("verify m.tla", 1, "deadlock");
}

#[test]
fn a_last_step_that_spends_the_budget_leaves_no_view() {
    let model = module("get: view := msgs;").replace(
        "Unspent == stale = Stale",
        "HasNoViews == stale = 0 => seen = <<>>",
    );
    state_count(&model, 1, "INVARIANT HasNoViews");
}

#[test]
fn every_view_has_the_initial_messages() {
    let model =
        module(r"get: assert 7 \in msgs;").replace("msgs = {},", r"msgs = {n \in 6..7 : n > 6},");
    state_count(&model, 2, "");
}

#[test]
fn a_crash_forgets_the_view() {
    let model = module(r"get: assert view \subseteq msgs; view := msgs; goto get;")
        .replace("x = 0, view", "x = 0,\n\\* @durable\nview");
    let project = project(&model, 1, "");
    project.expect("verify --crashes 0 m.tla", 0, "");
    project.expect("verify --crashes 1 m.tla", 1, "NodeCrash({2})");
}

#[test]
fn a_crash_needs_a_budget_if_a_smaller_view_matters() {
    let command = "verify --crashes 1 --allow-deadlock m.tla";
    let noticing = module(r"get: await 1 \notin msgs;");
    project(&noticing, 0, "").expect(command, 1, "error[unchecked-crash]");
    project(&noticing, 1, "").expect(command, 0, PASSED);
    project(&module(r"get: await 1 \in msgs;"), 0, "").expect(command, 0, PASSED);
}

#[test]
fn a_misuse_is_refused_with_a_remedy() {
    let reader = "Reader(ref msgs) mapping msgs via MessageSet(ref seen, ref stale)";
    let cases = [
        (r"x := 1;", r"msgs := msgs \ {1};", "is not a send"),
        ("msgs = {},", "msgs = 0,", "write `msgs = {}`"),
        ("msgs = {},", r"msgs \in {{}, {1}},", "the same set"),
        ("seen = <<>>", "seen = {}", "write `seen = <<>>`"),
        ("stale = Stale", "stale = {}", "is not a number"),
        ("ref seen, ref stale", "ref stale, ref stale", "another use"),
        (r"x := 1;", "call tell(ref view, 1);", "only some arguments"),
        (
            reader,
            "Reader({}) mapping @1 via MessageSet(ref seen, ref stale)",
            "needs a global variable",
        ),
    ];
    for (from, to, report) in cases {
        let model = module("get: x := 1;").replace(from, to);
        project(&model, 1, "").expect("check m.tla", 1, report);
    }
}
