//! Tests of the conclusions that `--status` draws from the nodes' JSON.

use serde_json::{Value, json};

use super::*;

/// Returns `base` with further `fields`.
fn with(mut base: Value, fields: Value) -> Value {
    let fields = fields.as_object().unwrap().clone();
    base.as_object_mut().unwrap().extend(fields);
    base
}

/// Returns the report of a running node, which has only the fields of release 0.1.5 apart from `fields`.
fn node(name: &str, process: Value, fields: Value) -> Value {
    let base = json!({
        "node": name, "model": "M", "address": format!("{name}:1"), "not_ready": null,
        "problems": [], "processes": [process], "peers": [], "queues": [], "drops": [],
    });
    with(base, fields)
}

fn blocked(name: &str, wait: &str, fields: Value) -> Value {
    let base = json!({
        "process": name, "shard": 0, "activity": "blocked", "label": "step", "steps": 1,
        "waits": [wait], "waits_for_processes": true, "variables": [],
    });
    with(base, fields)
}

fn front() -> Value {
    let fields = json!({ "waits_for_processes": false, "is_front": true });
    blocked("front(9)", "waits to read `requests`", fields)
}

fn unread(mailbox: &str, fields: Value) -> Value {
    let base = json!({
        "link": "net", "mailbox": mailbox, "messages": 2, "seconds": 5, "is_upstream": false, "is_rejected": false,
    });
    json!([with(base, fields)])
}

fn inbox(mailbox: &str) -> Value {
    json!({ "link": "net", "mailbox": mailbox, "to": null, "messages": 2, "full": false, "stalled": false })
}

fn outbox(mailbox: &str, node: &str, is_full: bool) -> Value {
    let fields = json!({ "to": format!("{node}:1"), "full": is_full, "stalled": true });
    with(inbox(mailbox), fields)
}

fn diagnose(reports: impl IntoIterator<Item = Value>) -> Diagnosis {
    let answer = |report| {
        let report: NodeReport = serde_json::from_value(report).unwrap();
        Answer {
            node: NodeSpec::new(
                &report.node,
                report.address.parse::<host::Address>().unwrap(),
                [0],
            ),
            report: Ok(report),
        }
    };
    Diagnosis {
        answers: reports.into_iter().map(answer).collect(),
        is_deadlocked: false,
    }
}

/// Returns the causes in a cluster whose store has unread messages with `fields`. The front has `queues`.
fn causes_with_unread(fields: Value, queues: Value) -> Vec<String> {
    let fields = json!({ "unread": unread("1", fields) });
    let store = blocked("store(1)", "waits to read `votes[1]`", fields);
    let reports = [
        node("a", front(), json!({ "queues": queues })),
        node("b", store, json!({ "queues": [inbox("1")] })),
    ];
    diagnose(reports).causes()
}

#[test]
fn unread_requests_are_a_fault_and_late_replies_are_not() {
    let expected = "store(1) on `b` has read nothing from `net[1]` for 5 s, with 2 unread. It is blocked at step: \
                    waits to read `votes[1]`";
    let upstream = json!({ "is_upstream": true });
    assert_eq!(causes_with_unread(upstream, json!([])), [expected]);
    assert_eq!(causes_with_unread(json!({}), json!([])), [""; 0]);
}

#[test]
fn rejected_messages_are_a_fault_if_a_front_has_sent_them() {
    let rejected = || json!({ "is_rejected": true });
    let from_front = json!([outbox("1 from 9", "b", false)]);
    assert_eq!(causes_with_unread(rejected(), from_front).len(), 1);
    assert_eq!(causes_with_unread(rejected(), json!([])), [""; 0]);
}

#[test]
fn a_chain_of_full_outboxes_leads_to_the_process_that_reads_nothing() {
    let problems = json!([{ "kind": "full-outbox", "subject": "net", "message": "full" }]);
    let sender = |queues| json!({ "queues": queues, "problems": problems });

    let fields = json!({ "unread": unread("1", json!({})), "blocked_sends": ["net[2]"] });
    let relay = blocked("relay(1)", "waits to write `net[2]`", fields);
    let fields = json!({ "unread": unread("2", json!({})), "waits_for_processes": false });
    let sink = blocked("sink(2)", "waits to write `replies`", fields);

    let diagnosis = diagnose([
        node("a", front(), sender(json!([outbox("1", "b", true)]))),
        node(
            "b",
            relay,
            sender(json!([inbox("1"), outbox("2", "c", true)])),
        ),
        node("c", sink, json!({ "queues": [inbox("2")] })),
    ]);
    let expected = "sink(2) on `c` has read nothing from `net[2]` for 5 s, with 2 unread. It is blocked at step: \
                    waits to write `replies`";
    assert_eq!(diagnosis.causes(), [expected]);
}

#[test]
fn a_replica_that_lags_or_waits_is_a_fault() {
    for kind in ["lagging-replica", "failed-replica"] {
        let problems = json!([{ "kind": kind, "subject": "log[1]", "message": "behind" }]);
        let diagnosis = diagnose([node("a", front(), json!({ "problems": problems }))]);
        assert_eq!(diagnosis.causes(), ["on `a`, behind"]);
    }
}

#[test]
fn different_numbers_of_shards_are_a_fault() {
    let processes = json!([front(), with(front(), json!({ "shard": 1 }))]);
    let diagnosis = diagnose([
        node("a", front(), json!({ "processes": processes })),
        node("b", front(), json!({})),
    ]);
    assert!(diagnosis.causes()[0].starts_with("`a` has 2 shards, but `b` has 1"));
}

#[test]
fn silence_is_a_fault_only_at_an_address_that_the_peer_does_not_have() {
    let dialling = |address| {
        let peer =
            json!({ "node": "b", "address": address, "connected": false, "dial_error": "silent" });
        let sender = node("a", front(), json!({ "peers": [peer] }));
        diagnose([sender, node("b", front(), json!({}))])
    };
    assert!(dialling("old:1").causes()[0].starts_with("`a` connects to `b` at old:1"));

    let slow = dialling("b:1");
    assert!(
        slow.is_healthy()
            && slow
                .to_string()
                .contains("`a` could not try its links to `b`")
    );
}
