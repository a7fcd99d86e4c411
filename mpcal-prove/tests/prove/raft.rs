//! The proof in `mpcal-raft/proofs`, and bugs in `Raft.tla` that must break it.

use std::fs;
use std::time::Duration;

use mpcal_prove::{Options, Report};

use crate::harness::{assert_contains, options, root};

/// A text of the model, its replacement, and the lemma that the edit breaks.
const BUGS: &[(&str, &str, &str)] = &[
    (
        "await crash;",
        "await crash; vote := Nobody;",
        "OneVotePerTerm",
    ),
    (
        "> Cardinality(members)",
        ">= Cardinality(members)",
        "WinnersHaveQuorums",
    ),
    (r"m.granted /\ m.term = term", "m.granted", "VotesWereCast"),
    (
        r" /\ TermAt(snapshot, all, index) = term",
        "",
        "CommitsAreInTheTerm",
    ),
    (
        "Last(snapshot, log)) @@ match",
        "Last(snapshot, all)) @@ match",
        "CommitsHaveQuorums",
    ),
    (
        "m.lastTerm > LastTerm(snapshot, log)",
        "TRUE",
        "CandidatesCoverVoters",
    ),
    ("Min(m.commit, until)", "m.commit", "IndicesAreOrdered"),
    ("machine := m.snapshot.machine;", "", "BatchesAreNextSlices"),
    (
        r" /\ TermAt(snapshot, log, known) = term",
        "",
        "DisksHoldCommitted",
    ),
    (
        "~Holds(snapshot, log, m.previous, m.entries)",
        "TRUE",
        "DisksKeepStored",
    ),
    (
        r"(/\ commit >= Max(first, configuration.index)",
        r"(/\ commit >= first",
        "ChangesWait",
    ),
    (
        r"(/\ commit >= Max(first, configuration.index)",
        r"(/\ commit >= configuration.index",
        "ChangesWait",
    ),
    (
        r"Last(snapshot, log \o fresh) = 0",
        "Last(snapshot, log) = 0",
        "RolesHaveTheirState",
    ),
];

fn model() -> String {
    fs::read_to_string(root().join("mpcal-raft/Raft.tla")).unwrap()
}

/// Runs the proof with `model` as the module `Raft`.
fn prove(model: &str, mut options: Options) -> Report {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("Raft.tla"), model).unwrap();
    options.include = vec![directory.path().into()];
    mpcal_prove::prove(root().join("mpcal-raft/proofs/CommonLog.tla"), &options).unwrap()
}

fn only(lemma: &str) -> Options {
    let mut options = options();
    options.only_lemmas = vec![lemma.into()];
    options.timeout = Duration::from_secs(6);
    options
}

#[test]
fn each_bug_fits_the_model() {
    let model = model();
    for (text, ..) in BUGS {
        assert_eq!(model.matches(text).count(), 1, "{text}");
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_restart_preserves_the_configuration_and_the_commits() {
    let mut options = only("ServersHaveSettings");
    options.only_lemmas.push("DisksHoldCommitted".into());
    options.only_steps = vec!["start".into()];
    assert_contains(
        &prove(&model(), options).to_string(),
        "the selected obligations hold",
    );
}

mod slow {
    use super::*;

    #[test]
    #[ignore = "slow: cargo xtask nightly proofs"]
    fn committed_entries_survive() {
        let report = prove(&model(), options());
        report.expect_proved();

        for theorem in ["BatchesAreNextSlices", "LaterLeadersHaveCommitted"] {
            assert!(report.invariants.iter().any(|name| name == theorem));
        }
        assert_contains(&report.to_string(), "NumServers is an integer");
    }

    #[test]
    #[ignore = "slow: cargo xtask nightly proofs"]
    fn each_bug_breaks_its_lemma() {
        // A lemma that stays open says nothing, unless the same limits prove it without the bug.
        let cache = tempfile::tempdir().unwrap();
        let only = |lemma| {
            let mut options = only(lemma);
            options.cache = Some(cache.path().into());
            options
        };
        let mut control = only("");
        control.only_lemmas = BUGS.iter().map(|(.., lemma)| lemma.to_string()).collect();
        assert_contains(
            &prove(&model(), control).to_string(),
            "the selected obligations hold",
        );

        for (text, replacement, lemma) in BUGS {
            let report = prove(&model().replace(text, replacement), only(lemma));
            let mut messages = report.diagnostics.iter().map(|error| &error.message);
            assert!(messages.any(|message| message.contains(lemma)), "{report}");
            println!("{lemma}: {:?}", report.verdict);
        }
    }
}
