//! Model checks of mpcal-raft's library `ReplicatedLog`, of its refinement by the model of Raft, and of the rules for a failover.

use std::fs;

use mpcal_test_support::CommandExt;
use mpcal_tests::tier::is_nightly;
use mpcal_tests::{mpcal_build, root, text};

const CORRECT: &str = "no error was found";
const NO_REFINEMENT: &str = "property Refines is violated";

/// Runs `verify` with `flags`, after adding `entries` to the model's configuration. An entry replaces the line that
/// starts with the same word.
#[track_caller]
fn expect(model: &str, flags: &str, entries: &[&str], verdict: &str) {
    let model = root().join("mpcal-raft/tests/models").join(model);
    let original = fs::read_to_string(model.with_extension("cfg")).unwrap();
    let key = |line: &str| line.split_whitespace().next().map(str::to_owned);
    let kept = original
        .lines()
        .filter(|line| entries.iter().all(|entry| key(entry) != key(line)));
    let lines: Vec<_> = kept.chain(entries.iter().copied()).collect();

    let directory = tempfile::tempdir().unwrap();
    let configuration = directory.path().join("changed.cfg");
    fs::write(&configuration, lines.join("\n")).unwrap();

    let output = text(
        &mpcal_build("verify --config")
            .args([configuration, model])
            .args(flags.split_whitespace())
            .run(),
    );
    assert!(output.contains(verdict), "{entries:?}: {output}");
}

#[test]
fn durable_replicas_read_everything_in_one_order_despite_crashes() {
    expect("journal.tla", "--crashes 2", &[], CORRECT);
}

#[test]
fn two_servers_refine_the_log() {
    let check = |entries: &[&str], verdict| expect("refinement.tla", "", entries, verdict);
    check(&[], CORRECT);
    check(
        &["Timeouts = 2", "Crashes = 0", "Forwarding = FALSE"],
        CORRECT,
    );

    check(&["INVARIANT OneWriter"], "OneWriter is violated");
    check(&["IsNext <- Always"], NO_REFINEMENT);
}

#[test]
fn background_compaction_refines_the_log() {
    let small = ["Compactions = 1", "Heartbeats = 1", "Proposals = 1"];
    expect("refinement.tla", "", &small, CORRECT);

    let walk_count = if is_nightly() { 200_000 } else { 1000 };
    let flags = format!("--simulate --seed 1 --threads 1 --walks {walk_count}");
    let mut entries = vec![
        "NumServers = 3",
        "Timeouts = 4",
        "Heartbeats = 3",
        "Proposals = 5",
        "Compactions = 4",
        "Lossy = TRUE",
    ];
    expect("refinement.tla", &flags, &entries, CORRECT);

    entries.push("IsApplied <- Always");
    expect("refinement.tla", &flags, &entries, "is not in the domain");
}

#[test]
fn three_servers_refine_the_log_on_random_walks() {
    let walk_count = if is_nightly() { 200_000 } else { 1000 };
    let flags = format!("--simulate --seed 1 --threads 1 --walks {walk_count}");
    let mut entries = vec![
        "NumServers = 3",
        "Timeouts = 4",
        "Heartbeats = 3",
        "Proposals = 5",
        "Keep = 0",
        "Lossy = TRUE",
    ];
    expect("refinement.tla", &flags, &entries, CORRECT);

    entries.push("ByQuorum <- ByAny");
    expect(
        "refinement.tla",
        "--simulate --seed 2 --threads 1 --walks 200000",
        &entries,
        NO_REFINEMENT,
    );
}

#[test]
fn a_failover_refines_a_crash_only_with_every_fencing_rule() {
    expect("failover.tla", "", &[], CORRECT);

    for (rule, invariant) in [
        ("recover after the claim", "NoWriteIsLost"),
        ("refuse another epoch", "NoWriteIsLost"),
        ("confirm reads too", "NoReadIsStale"),
        ("release only earlier steps", "NoReadIsStale"),
        ("confirm each connection", "MessagesKeepTheirOrder"),
        ("confirm after the admission", "MessagesKeepTheirOrder"),
        ("close other connections", "MessagesKeepTheirOrder"),
    ] {
        let omitted = format!("CONSTANT Omitted = {rule:?}");
        let only_invariant = [&omitted, &format!("INVARIANTS {invariant}"), "PROPERTY"];
        let verdict = format!("invariant {invariant} is violated");
        expect("failover.tla", "", &only_invariant, &verdict);

        let only_refinement = [&omitted, "INVARIANTS"];
        expect("failover.tla", "", &only_refinement, "IsCrash is violated");
    }
}
