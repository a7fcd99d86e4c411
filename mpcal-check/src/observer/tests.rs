//! Tests of the ghost variables, which follow a script of accesses on a model with one standard macro, and of history
//! variables.

use std::sync::Arc;

use mpcal_compiler::{Compilation, Options, Source};
use mpcal_runtime::Inspection;
use mpcal_sim::simulation::Invariants;
use mpcal_values::Value;
use mpcal_values::steps::Access;

use super::ObservedVariable;
use super::ghost::{Ghosts, MappedAccess, Operation};
use crate::Interpreted;

const INBOXES: &str = "[n \\in 1..3 |-> <<>>]";

/// A run in which the processes 1, 2 and 3 access the variable `x`. Each has a node of its own.
struct Script(Ghosts);

impl Script {
    /// Maps `x` via `first` for the processes 1 and 2, and via `last` for process 3. Each is a clause such as
    /// `[_] via ReliableLink`.
    fn new(initial: &str, first: &str, last: &str) -> Self {
        let parts = |clause: &str| {
            let (indices, call) = clause.split_once("via ").unwrap();
            let name = call.split('(').next().unwrap().to_owned();
            let (index, parameter) = if indices.trim().is_empty() {
                ("", "x")
            } else {
                ("[self]", "x[_]")
            };
            let body = match &*name {
                "Replies" | "Broadcast" | "LossyBroadcast" => "x := <<>>;".to_owned(),
                "Batch" | "LossyBatch" => "x[self] := <<>>;".to_owned(),
                _ => format!("with (v = x{index}) {{ skip; }};"),
            };
            (name, parameter, body)
        };
        let (one, a, a_body) = parts(first);
        let (other, b, b_body) = parts(last);
        let imports = if one == other {
            one
        } else {
            format!("{one}, {other}")
        };

        let text = format!(
            r"---- MODULE m ----
            EXTENDS Integers, Sequences, TLC
            (* --mpcal M {{
              import {imports};
              archetype A(ref {a}) {{ a: {a_body} }}
              archetype B(ref {b}) {{ b: {b_body} }}
              variables x = {initial}; faults = 0;
              process (p \in 1..2) == instance A(ref {a}) mapping x{first};
              process (q = 3) == instance B(ref {b}) mapping x{last};
            }} *)
            ===="
        );
        Self::of(text)
    }

    /// Follows the variable behind the first parameter of process 3.
    fn of(text: String) -> Self {
        let options = Options {
            configuration: Some(Source::new("m.cfg", "")),
            ..Options::default()
        };
        let compilation = Compilation::new(Source::new("m.tla", text), &|_| None, options);

        let interpreted = Interpreted::new(&compilation).unwrap();
        let model = Arc::clone(&interpreted.simulated().unwrap().shared);
        let initial = model.program.initial().unwrap().swap_remove(0);
        let parameter = model.program.refs(&model.first[2]).next().unwrap();
        let variable = ObservedVariable::behind(&parameter, 2);
        Self(Ghosts::new(model, initial, &[variable]))
    }

    fn link(name: &str) -> Self {
        let clause = format!("[_] via {name}");
        Self::new(INBOXES, &clause, &clause)
    }

    fn access(&mut self, id: usize, indices: &[i64], is_write: bool, value: Value) -> &mut Self {
        let access = MappedAccess {
            process: id - 1,
            variable: self.0.values().next().unwrap().0,
            indices: indices.iter().copied().map(Value::Int).collect(),
            access: Access {
                parameter: "x".into(),
                is_write,
                index: Value::Int(3),
                value: Some(value),
            },
        };
        self.0
            .apply("node", vec![Operation::Access(access)], Vec::new());
        self
    }

    /// Sends `messages` to process 3.
    fn send(&mut self, sender: usize, messages: &[i64]) -> &mut Self {
        for message in messages {
            self.access(sender, &[3], true, Value::Int(*message));
        }
        self
    }

    fn receive(&mut self, messages: &[i64]) -> &mut Self {
        for message in messages {
            self.access(3, &[3], false, Value::Int(*message));
        }
        self
    }

    fn restart(&mut self, id: usize) -> &mut Self {
        self.0
            .apply("node", vec![Operation::Restart(vec![id - 1])], Vec::new());
        self
    }

    fn lose_disk(&mut self, id: usize) -> &mut Self {
        self.0
            .apply("node", vec![Operation::LoseDisk(vec![id - 1])], Vec::new());
        self
    }

    /// Checks that the value of `x` ends with `expected`, or that the reason why it is unknown does.
    #[track_caller]
    fn expect(&mut self, expected: &str) -> &mut Self {
        let (_, value) = self.0.values().next().unwrap();
        let text = value.as_ref().map_or_else(Clone::clone, Value::to_string);
        assert!(text.ends_with(expected), "{text}");
        self
    }
}

const EMPTY: &str = "<<<<>>, <<>>, <<>>>>";
const UNEXPLAINED: &str = "as a process of the model";

#[test]
fn a_later_read_tells_which_sender_an_equal_message_came_from() {
    for link in [
        "ReliableLink",
        "BoundedLink(1)",
        "DurableLink",
        "LossyLink(ref faults)",
    ] {
        let mut script = Script::link(link);
        script.send(1, &[7, 8]).send(2, &[7]).receive(&[7]);
        assert_eq!(script.0.alternatives().len(), 1, "{link}");
        script
            .send(2, &[9])
            .receive(&[9])
            .expect(", <<<<7, 8>>>>>>");
    }
    Script::link("ReliableLink")
        .send(1, &[7, 8])
        .receive(&[8])
        .expect("use `DurableLink` or `LossyLink`");
}

#[test]
fn a_read_reveals_the_losses_before_it_unless_the_link_reorders() {
    let mut lossy = Script::link("LossyLink(ref faults)");
    lossy
        .send(1, &[7, 8, 9])
        .receive(&[8])
        .expect(", <<<<9>>>>>>");
    lossy.receive(&[7]).expect(UNEXPLAINED);

    let mut unordered = Script::link("ReorderingLink(ref faults)");
    unordered
        .send(1, &[7, 8, 9])
        .receive(&[8, 8])
        .expect(", <<<<7, 9>>>>>>");
}

#[test]
fn the_macro_of_the_receiver_decides_which_faults_a_link_has() {
    let lossy = "[_] via LossyLink(ref faults)";
    Script::new(INBOXES, lossy, "[_] via ReorderingLink(ref faults)")
        .access(2, &[1], true, Value::Int(6))
        .access(1, &[1], false, Value::Int(6))
        .send(1, &[7, 8])
        .receive(&[8, 7])
        .expect(EMPTY);
}

#[test]
fn a_link_over_an_expression_may_lose_messages() {
    let text = r"---- MODULE m ----
        EXTENDS Integers, Sequences, TLC
        (* --mpcal M {
          import LossyLink;
          archetype A(ref x[_]) { a: with (v = x[self]) { skip; }; }
          variables faults = 0;
          process (p \in 1..3) == instance A([n \in 1..3 |-> <<>>]) mapping @1[_] via LossyLink(ref faults);
        } *)
        ====";
    Script::of(text.to_owned())
        .send(3, &[7, 8])
        .receive(&[8])
        .expect(EMPTY);
}

#[test]
fn only_a_flag_may_be_outside_the_domain() {
    for flag in ["Timer", "FailureDetector(ref faults)", "Crash(ref faults)"] {
        let clause = format!("[_] via {flag}");
        Script::new("[n \\in 1..3 |-> FALSE]", &clause, &clause)
            .access(1, &[4], false, Value::Bool(true))
            .access(1, &[4], false, Value::Bool(false))
            .expect("<<FALSE, FALSE, FALSE>>");
    }
    Script::link("LossyLink(ref faults)")
        .access(1, &[4], true, Value::Int(7))
        .expect("the constants of the run");
}

#[test]
fn a_broadcast_reaches_every_explanation() {
    for (broadcast, link) in [
        ("Broadcast", "ReliableLink"),
        ("LossyBroadcast(ref faults)", "LossyLink(ref faults)"),
    ] {
        let mut script = Script::new(
            INBOXES,
            &format!(" via {broadcast}"),
            &format!("[_] via {link}"),
        );
        let to_last =
            |message| Value::function([(Value::Int(3), Value::Int(message))].into_iter().collect());
        script
            .access(1, &[], true, to_last(7))
            .access(2, &[], true, to_last(7))
            .receive(&[7]);
        script
            .access(1, &[], true, to_last(8))
            .access(2, &[], true, to_last(9));
        script.receive(&[9, 7, 8]).expect(EMPTY);
    }
}

#[test]
fn a_batch_of_any_length_appends_its_messages() {
    for (batch, link) in [
        ("Batch", "ReliableLink"),
        ("LossyBatch(ref faults)", "LossyLink(ref faults)"),
    ] {
        let messages: Vec<i64> = (1..=100).collect();
        let sequence = Value::Seq(messages.iter().copied().map(Value::Int).collect());
        Script::new(
            INBOXES,
            &format!("[_] via {batch}"),
            &format!("[_] via {link}"),
        )
        .access(1, &[3], true, sequence)
        .receive(&messages[..98])
        .expect(", <<<<99, 100>>>>>>");
    }
}

#[test]
fn an_upgrade_may_add_fields_to_a_message() {
    let mut script = Script::link("ReliableLink");
    script.0.has_upgrades = true;
    script.access(1, &[3], true, Value::record([("a", Value::Int(1))]));
    script
        .access(
            3,
            &[3],
            false,
            Value::record([("a", Value::Int(1)), ("b", Value::Int(2))]),
        )
        .expect(EMPTY);
}

#[test]
fn a_workload_may_exceed_the_arguments_of_a_macro() {
    for requests in [" via Requests({x})", " via Requests({1}, 1..faults + 1)"] {
        let mut script = Script::new("1", requests, requests);
        script.access(1, &[], false, Value::Int(99)).expect("0");
        script
            .access(1, &[], false, Value::Int(1))
            .expect("raise its initial value");
    }

    let call = " via Call(ref faults, {x[self]})";
    let mut script = Script::new("<<>>", call, call);
    let status = |text: &'static str| ("status", Value::Str(text.into()));
    for result in [
        Value::record([status("ok"), ("value", Value::Int(99))]),
        Value::record([status("timeout")]),
    ] {
        script.access(1, &[], true, Value::Int(5)).expect("<<5>>");
        script.access(1, &[], false, result).expect("<<>>");
    }

    // Only the node's log knows this call.
    let failed = Value::record([status("failed")]);
    script.access(1, &[], false, failed).expect("<<>>");
}

#[test]
fn an_expired_grant_ends_the_leases_before_it() {
    let mut script = Script::new(
        "<<>>",
        " via Lease(ref faults)",
        " via LeaseGrant(ref faults, x = <<>>)",
    );
    let [yes, no] = [true, false].map(|answer| move || Value::Bool(answer));
    script
        .access(1, &[], true, yes())
        .access(1, &[], false, no())
        .expect("<<>>");

    script
        .access(1, &[], true, yes())
        .access(3, &[], true, yes());
    script
        .access(1, &[], false, yes())
        .access(3, &[], false, no())
        .expect("<<{3}>>");
    script.access(3, &[], false, yes()).expect("<<>>");
    script
        .access(1, &[], false, yes())
        .expect("lower `Faults::drift`");
}

#[test]
fn any_answer_of_a_timer_or_a_detector_is_followed() {
    for timer in [" via Timer", " via Timeout(ref faults, faults > 0)"] {
        let mut script = Script::new("FALSE", timer, timer);
        for (is_write, value) in [(false, true), (false, false), (true, true)] {
            script
                .access(1, &[], is_write, Value::Bool(value))
                .expect("FALSE");
        }
    }

    let down = "[n \\in 1..3 |-> FALSE]";
    let mut script = Script::new(
        down,
        "[_] via Crash(ref faults)",
        "[_] via FailureDetector(ref faults)",
    );
    script
        .access(1, &[1], false, Value::Bool(true))
        .lose_disk(1)
        .lose_disk(2);
    script
        .access(3, &[2], false, Value::Bool(true))
        .expect("<<TRUE, FALSE, FALSE>>");
    script
        .access(1, &[1], true, Value::Bool(false))
        .expect("<<FALSE, FALSE, FALSE>>");
}

#[test]
fn a_restart_ends_the_calls_and_leases_of_its_process() {
    let call = " via Call(ref faults, {1})";
    Script::new("<<>>", call, call)
        .access(1, &[], true, Value::Int(5))
        .access(2, &[], true, Value::Int(6))
        .restart(2)
        .expect("<<5>>");

    // The lease may have started after the grantor's new timer, so it may outlast that timer.
    Script::new(
        "<<>>",
        " via Lease(ref faults)",
        " via LeaseGrant(ref faults, TRUE)",
    )
    .access(1, &[], true, Value::Bool(true))
    .restart(3)
    .access(3, &[], false, Value::Bool(true))
    .access(1, &[], false, Value::Bool(true))
    .expect("<<{}>>")
    .restart(1)
    .expect("<<>>");
}

#[test]
fn a_lost_disk_has_the_effects_of_a_crash() {
    let call = " via Call(ref faults, {1})";
    let mut calls = Script::new("<<>>", call, call);
    calls
        .access(1, &[], true, Value::Int(5))
        .access(2, &[], true, Value::Int(6));
    calls.lose_disk(2).expect("<<5>>");

    let mut leases = Script::new(
        "<<>>",
        " via Lease(ref faults)",
        " via LeaseGrant(ref faults, TRUE)",
    );
    leases
        .access(1, &[], true, Value::Bool(true))
        .lose_disk(3)
        .expect("<<{3}>>");
    leases.lose_disk(1).expect("<<>>");

    let mut replies = Script::new("{}", " via Replies", " via Replies");
    replies
        .access(1, &[], true, Value::Int(5))
        .lose_disk(1)
        .expect("{5}");

    // The receiver's own message is lost, and the other sender's come again.
    let mut link = Script::link("DurableLink");
    link.send(1, &[7, 8])
        .send(3, &[9])
        .receive(&[7, 8])
        .lose_disk(3)
        .expect(EMPTY);
    link.receive(&[7]).expect(", <<<<8>>>>>>");
    link.lose_disk(1)
        .send(1, &[6])
        .receive(&[6, 8])
        .expect(EMPTY);
}

/// Returns the observer's verdict on `invariant` after one step of a process with `body`, which ends with `last = 1`.
fn observe_history(body: &str, invariant: &str) -> String {
    let text = format!(
        r"---- MODULE m ----
        EXTENDS Naturals
        (* --mpcal M {{
          archetype Watcher(ref level, ref seen) variables last = 0; {{ watch: {body} }}
          variables level = 0,
            \* @history: unstored;
            seen = {{}};
          process (watcher = 1) == instance Watcher(ref level, ref seen);
        }} *)
        Invariant == {invariant}
        ===="
    );
    let options = Options {
        configuration: Some(Source::new("m.cfg", "INVARIANT Invariant")),
        ..Options::default()
    };
    let compilation = Compilation::new(Source::new("m.tla", text), &|_| None, options);

    let watcher = |label, last| Inspection {
        name: "Watcher",
        process: Value::Int(1),
        label,
        variables: vec![("last", Value::Int(last))],
        parameters: Vec::new(),
    };
    let mut observer = Interpreted::new(&compilation).unwrap().observer();
    observer.start("node", &watcher("watch", 0)).unwrap();
    let outcome = observer.step("node", &watcher("Done", 1));
    outcome.map_or_else(|failure| failure.to_string(), |()| "holds".to_owned())
}

#[test]
fn a_history_variable_follows_the_choice_that_the_node_made() {
    let body = r"with (x \in 1..3) { last := x; seen := seen \cup {x + level}; };";
    assert_eq!(observe_history(body, "seen = {1}"), "holds");

    let violation = observe_history(body, "seen = {}");
    assert!(violation.contains("seen = {1}"), "{violation}");
}

#[test]
fn a_history_variable_is_unknown_after_a_step_that_does_not_determine_it() {
    for (body, reason) in [
        (
            r"with (x \in 1..3) { last := 1; seen := {x + level}; };",
            "a choice that only a history variable shows",
        ),
        (
            "last := 2; seen := {level};",
            "which the model does not allow",
        ),
    ] {
        let refusal = observe_history(body, "seen # {}");
        assert!(
            refusal.contains("Invariant reads seen") && refusal.contains(reason),
            "{refusal}"
        );

        // The node has neither parameter, and that must not hide `level`, which another node may supply.
        assert_eq!(observe_history(body, "level = 0"), "holds");
    }
}

#[test]
fn a_procedure_assigns_a_history_variable() {
    let text = r"---- MODULE m ----
        (* --mpcal M {
          procedure Note(ref notes, entry) { note: notes := {entry}; return; }
          archetype Writer(ref seen) { write: call Note(ref seen, 7); }
          variables
            \* @history: unstored;
            seen = {};
          process (writer = 1) == instance Writer(ref seen);
        } *)
        Unseen == seen = {}
        ====";
    let options = Options {
        configuration: Some(Source::new(
            "m.cfg",
            "CONSTANT defaultInitValue = defaultInitValue INVARIANT Unseen",
        )),
        ..Options::default()
    };
    let compilation = Compilation::new(Source::new("m.tla", text), &|_| None, options);

    let frame = Value::record([
        ("entry", Value::Int(7)),
        ("pc", Value::Str("Done".into())),
        ("procedure", Value::Str("Note".into())),
    ]);
    let writer = |label, frames: &[Value]| Inspection {
        name: "Writer",
        process: Value::Int(1),
        label,
        variables: vec![("stack", Value::Seq(frames.iter().cloned().collect()))],
        parameters: Vec::new(),
    };

    let mut observer = Interpreted::new(&compilation).unwrap().observer();
    observer.start("node", &writer("write", &[])).unwrap();
    observer.step("node", &writer("note", &[frame])).unwrap();
    let violation = observer
        .step("node", &writer("Done", &[]))
        .unwrap_err()
        .to_string();
    assert!(violation.contains("seen = {7}"), "{violation}");
}

#[test]
fn a_process_that_has_not_stepped_follows_the_choices_of_the_others() {
    let text = r"---- MODULE m ----
        EXTENDS Integers
        (* --mpcal M {
          archetype Peer(first) variables leads = (self = first); { act: skip; }
          variables leader \in 1..3;
          process (peer \in 1..3) == instance Peer(leader);
        } *)
        OneLeader == \A p, q \in 1..3 : leads[p] /\ leads[q] => p = q
        NotLast == ~leads[3]
        ====";

    // Only the second process starts.
    let observe = |invariant: &str, leader: i64| {
        let options = Options {
            configuration: Some(Source::new("m.cfg", format!("INVARIANT {invariant}"))),
            ..Options::default()
        };
        let compilation = Compilation::new(Source::new("m.tla", text), &|_| None, options);
        let peer = |label| Inspection {
            name: "Peer",
            process: Value::Int(2),
            label,
            variables: vec![
                ("first", Value::Int(leader)),
                ("leads", Value::Bool(leader == 2)),
            ],
            parameters: Vec::new(),
        };

        let mut observer = Interpreted::new(&compilation).unwrap().observer();
        observer.start("node", &peer("act"))?;
        observer.step("node", &peer("Done"))
    };

    observe("OneLeader", 2).unwrap();
    observe("NotLast", 2).unwrap();
    let violation = observe("NotLast", 3).unwrap_err().to_string();
    assert!(violation.contains("NotLast"), "{violation}");
}
