//! Other people's inductive invariants, each proved from its module's assumptions alone. No constant has a value.
//!
//! `MPCAL_NIGHTLY=1` tries three seeds instead of one.

use std::path::{Path, PathBuf};
use std::time::Instant;
use std::{env, fs};

use mpcal_prove::Verdict;

use crate::harness::options;

/// Proves each module with its configuration, and prints the times.
fn prove_all(cases: &[(PathBuf, &str)]) {
    let seed_count = if env::var_os("MPCAL_NIGHTLY").is_some() {
        3
    } else {
        1
    };
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("proof.cfg");

    let mut failures = Vec::new();
    for (module, configuration) in cases {
        fs::write(&path, configuration).unwrap();
        for seed in 0..seed_count {
            let mut options = options();
            options.configuration = Some(path.clone());
            options.seed = seed;

            let start = Instant::now();
            let report = mpcal_prove::prove(module, &options).unwrap();
            let name = module.file_stem().unwrap().display();
            println!(
                "{name}, seed {seed}: {:?} in {:.1?}",
                report.verdict,
                start.elapsed()
            );

            if report.verdict != Verdict::Proved {
                failures.push(report.to_string());
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
#[ignore = "needs ENDIVE_CHECKOUT and z3: cargo xtask corpus"]
fn proves_the_invariants_of_endive() {
    let directory = Path::new(&env::var_os("ENDIVE_CHECKOUT").unwrap()).join("benchmarks");
    let mut cases: Vec<_> = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.to_string_lossy().ends_with("_IndProofs.tla"))
        .map(|path| (path, "INIT Init NEXT Next INVARIANT IndAuto"))
        .collect();
    cases.sort();

    assert_eq!(cases.len(), 26);
    prove_all(&cases);
}

#[test]
#[ignore = "needs EXAMPLES_CHECKOUT and z3: cargo xtask corpus"]
fn proves_the_invariants_of_the_tla_examples() {
    let directory = Path::new(&env::var_os("EXAMPLES_CHECKOUT").unwrap()).join("specifications");
    let cases = [
        (
            "Bakery-Boulangerie/Bakery.tla",
            "SPECIFICATION Spec INVARIANTS Inv MutualExclusion",
        ),
        ("Paxos/Voting.tla", "SPECIFICATION Spec INVARIANT Inv"),
        (
            "ewd840/EWD840.tla",
            "SPECIFICATION Spec INVARIANTS TypeOK Inv TerminationDetection",
        ),
        (
            "lamport_mutex/LamportMutex_proofs.tla",
            "SPECIFICATION Spec INVARIANTS TypeOK BasicInv ClockInv Mutex",
        ),
        (
            "transaction_commit/TwoPhase_proof.tla",
            "SPECIFICATION TPSpec INVARIANT Inv",
        ),
    ];
    prove_all(&cases.map(|(module, configuration)| (directory.join(module), configuration)));
}
