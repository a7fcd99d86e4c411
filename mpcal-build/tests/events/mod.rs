//! Tests of `Events` in searches.

use crate::project::Project;

/// The flags for the fast path and for the translation.
const ROUTES: [&str; 2] = ["", "--as-tla"];

/// Returns a project in which two processes count to 3, and run the statements `publish` in each step.
pub(crate) fn project(publish: &str) -> Project {
    let model = format!(
        r"---- MODULE m ----
EXTENDS Naturals, TLC
(* --mpcal M {{
  import Events;
  archetype Counter(ref keyed[_], ref all)
  variables
    \* @durable
    n = 0;
  {{
    count: while (n < 3) {{ n := n + 1; {publish} }};
  }}
  variables keyed = [key \in 1..2 |-> {{}}]; all = {{}};
  process (counter \in 1..2) == instance Counter(ref keyed[_], ref all)
    mapping keyed[_] via Events mapping all via Events;
}} *)
Bounded == \A p \in 1..2 : n[p] \in 0..3
===="
    );
    Project::new(&[("m.tla", &model), ("m.cfg", "INVARIANT Bounded")])
}

/// Returns the number of states of a passing search.
fn state_count(publish: &str, route: &str) -> String {
    let text = project(publish).expect(&format!("verify {route} m.tla"), 0, "no error was found");
    let (before, _) = text.split_once(" distinct").expect(&text);
    before.rsplit(' ').next().unwrap().to_owned()
}

#[test]
fn events_add_no_states() {
    let publish = r"with (e \in 1..5) { keyed[e] := n; all := [e |-> e]; all := [e |-> n]; };";
    for route in ROUTES {
        assert_eq!(state_count(publish, route), state_count("skip;", route));
    }
}

#[test]
fn a_check_fails_where_a_node_cannot_compute_its_event() {
    for route in ROUTES {
        let verify = format!("verify {route} m.tla");
        project(r"all := 6 \div (3 - n);").expect(&verify, 1, "zero");
    }
}

#[test]
fn a_process_cannot_read_events() {
    project("n := all;").expect("check m.tla", 1, "cannot be read");
}
