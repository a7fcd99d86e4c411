//! Model checking with the standard mapping macros: properties hold within budgets, and each fault exposes the bug
//! that it should.
//!
//! The state counts are TLC's. The nightly tier compares the same fixtures with TLC again.

use std::fs;
use std::path::Path;

use mpcal_build::Config;
use mpcal_check::{Interpreted, Report, SearchOptions, Verdict};

/// Checks the fixture `name`, after replacing each first string of `edits` with the second in its model and
/// configuration.
fn check(name: &str, edits: &[(&str, &str)]) -> Report {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("../fixtures/checked");
    let files = ["tla", "cfg"].map(|extension| format!("{name}.{extension}"));
    let mut texts = files
        .clone()
        .map(|file| fs::read_to_string(fixtures.join(file)).expect("the fixture exists"));
    for (from, to) in edits {
        assert!(
            texts.iter().any(|text| text.contains(from)),
            "{name} does not contain `{from}`"
        );
        texts = texts.map(|text| text.replace(from, to));
    }
    let mut options = SearchOptions::default();
    options.limits.deadlock = !texts[1].contains("CHECK_DEADLOCK FALSE");
    let directory = tempfile::tempdir().expect("a directory can be made");
    for (file, text) in files.iter().zip(texts) {
        fs::write(directory.path().join(file), text).expect("the file can be written");
    }
    let compilation = Config::new()
        .crashes(0)
        .compilation(&directory.path().join(&files[0]))
        .expect("the files exist");
    let system = Interpreted::new(&compilation)
        .unwrap_or_else(|e| panic!("{e}: {:?}", compilation.diagnostics()));
    system.check(&options, &|_| {}).expect("the search runs")
}

#[track_caller]
fn assert_holds(name: &str, edits: &[(&str, &str)], states: u64) {
    let report = check(name, edits);
    assert!(
        matches!(report.verdict, Verdict::Holds) && !report.incomplete,
        "{report}"
    );
    assert_eq!(report.distinct, states);
}

/// Asserts that the check reports `property`, or a deadlock if that is `"deadlock"`.
#[track_caller]
fn assert_violates(name: &str, edits: &[(&str, &str)], property: &str) {
    let report = check(name, edits);
    let violated = match &report.verdict {
        Verdict::Holds => "nothing".to_owned(),
        Verdict::Violated(failure, _) => failure
            .as_ref()
            .map_or("deadlock".to_owned(), ToString::to_string),
        Verdict::Unmet(name, ..) => name.to_string(),
    };
    assert!(violated.contains(property), "{report}");
}

const LOSSY: [(&str, &str); 2] = [
    ("via ReliableLink", "via LossyLink(ref faults)"),
    ("ReliableLink", "LossyLink"),
];
const REORDERING: [(&str, &str); 2] = [
    ("via ReliableLink", "via ReorderingLink(ref faults)"),
    ("ReliableLink", "ReorderingLink"),
];

#[test]
fn links_order_the_messages_of_one_sender_only() {
    for link in ["ReliableLink", "DurableLink"] {
        assert_holds("overtake", &[("ReliableLink", link)], 13);
        assert_violates(
            "overtake",
            &[
                ("ReliableLink", link),
                ("PerSender AtMostOnce", "AcrossSenders"),
            ],
            "Across",
        );
    }
}

#[test]
fn a_lossy_link_loses_messages_within_its_budget() {
    assert_violates("overtake", &LOSSY, "AllArrive");
    assert_holds(
        "overtake",
        &[LOSSY[0], LOSSY[1], ("MaxFaults = 1", "MaxFaults = 0")],
        13,
    );
}

#[test]
fn a_reordering_link_reorders_duplicates_and_loses() {
    let only = |invariant| {
        [
            REORDERING[0],
            REORDERING[1],
            ("INVARIANTS PerSender AtMostOnce", invariant),
        ]
    };
    assert_violates("overtake", &only("INVARIANT PerSender"), "PerSender");
    assert_violates("overtake", &only("INVARIANT AtMostOnce"), "AtMostOnce");
    assert_violates("overtake", &only(""), "AllArrive");
    assert_holds(
        "overtake",
        &[
            REORDERING[0],
            REORDERING[1],
            ("MaxFaults = 1", "MaxFaults = 0"),
        ],
        13,
    );
}

#[test]
fn a_bounded_link_blocks_a_step_that_sends_too_much() {
    let bounded = |clause| {
        [
            ("via ReliableLink", clause),
            ("ReliableLink", "BoundedLink"),
        ]
    };
    assert_violates("overtake", &bounded("via BoundedLink(1)"), "AllArrive");
    assert_holds("overtake", &bounded("via BoundedLink(2)"), 13);
}

#[test]
fn retransmission_is_live_despite_losses_early_timeouts_and_crashes() {
    assert_holds("tally", &[], 465);
    assert_violates(
        "tally",
        &[("await timeout;", "await FALSE;")],
        "AllAnswered",
    );
}

#[test]
fn an_early_timeout_causes_a_duplicate() {
    let naive = [
        ("m.number > last", "TRUE"),
        ("MaxLosses = 2", "MaxLosses = 0"),
    ];
    assert_violates("tally", &naive, "AddedOnce");
    assert_holds(
        "tally",
        &[naive[0], naive[1], ("MaxEarly = 1", "MaxEarly = 0")],
        27,
    );
}

#[test]
fn a_crash_loses_a_variable_that_is_not_durable() {
    assert_violates("tally", &[("\\* @durable\n    last", "last")], "AddedOnce");
}

#[test]
fn a_failure_detector_ends_the_wait_for_a_crashed_worker() {
    assert_holds("scatter", &[], 504);
    assert_violates(
        "scatter",
        &[("await suspected[w];", "await FALSE;")],
        "deadlock",
    );
}

#[test]
fn a_call_may_fail() {
    assert_violates("scatter", &[("goto scan;", "assert FALSE;")], "assertion");
}

#[test]
fn a_lossy_broadcast_may_miss_a_receiver() {
    let edits = [
        ("via ReliableLink", "via LossyLink(ref none)"),
        ("via Broadcast", "via LossyBroadcast(ref failures)"),
        ("ReliableLink, Broadcast", "LossyLink, LossyBroadcast"),
        ("scanner = <<>>;", "scanner = <<>>; none = 0;"),
    ];
    assert_violates("scatter", &edits, "deadlock");
}

#[test]
fn a_lease_is_exclusive_only_if_both_sides_follow_the_protocol() {
    assert_holds("tenure", &[], 874);
    assert_violates(
        "tenure",
        &[("granted := m.round = round;", "granted := TRUE;")],
        "Exclusive",
    );
    assert_violates("tenure", &[("await expired;", "skip;")], "Exclusive");
    assert_violates("tenure", &[("expired := TRUE;", "")], "Exclusive");
}
