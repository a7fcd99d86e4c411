//! Other people's specifications, proved with their own inductive invariants or with suggested lemmas.
//!
//! `MPCAL_NIGHTLY=1` tries three seeds instead of one.

mod tlaps_bench;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{env, fs};

use mpcal_prove::Verdict;

use crate::campaign::is_nightly;
use crate::harness::options;
use crate::suggest::suggesting;

/// Proves each module with its configuration, and prints the times.
fn prove_all(cases: &[(PathBuf, &str)]) {
    let seed_count = if is_nightly() { 3 } else { 1 };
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

/// Returns the modules that have endive's inductive invariants and their assumptions.
fn endive_modules() -> Vec<PathBuf> {
    let directory = Path::new(&env::var_os("ENDIVE_CHECKOUT").unwrap()).join("benchmarks");
    let mut modules: Vec<_> = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.to_string_lossy().ends_with("_IndProofs.tla"))
        .collect();
    modules.sort();

    assert_eq!(modules.len(), 26);
    modules
}

/// Returns a configuration with endive's sample constants, its safety property, and `TypeOK` if that is defined.
fn safety_configuration(module: &Path) -> String {
    let read = |suffix| {
        fs::read_to_string(module.to_string_lossy().replace("_IndProofs.tla", suffix)).unwrap()
    };
    let settings: serde_json::Value = serde_json::from_str(&read(".config.json")).unwrap();

    let mut lines: Vec<_> = match settings["constants"].as_array() {
        Some(lines) => lines.iter().map(|line| line.as_str().unwrap()).collect(),
        None => settings["constants"].as_str().unwrap().lines().collect(),
    };
    lines.push("INIT Init NEXT Next INVARIANTS");
    lines.extend(read(".tla").contains("\nTypeOK").then_some("TypeOK"));
    lines.extend(settings["safety"].as_str());
    lines.join("\n")
}

#[test]
#[ignore = "needs ENDIVE_CHECKOUT and z3: cargo xtask corpus"]
fn proves_the_invariants_of_endive() {
    let cases: Vec<_> = endive_modules()
        .into_iter()
        .map(|path| (path, "INIT Init NEXT Next INVARIANT IndAuto"))
        .collect();
    prove_all(&cases);
}

#[test]
#[ignore = "needs ENDIVE_CHECKOUT and z3: cargo xtask corpus"]
fn proves_most_of_endive_with_suggested_lemmas() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("safety.cfg");
    let mut options = suggesting();
    options.suggest_time = Some(Duration::from_secs(120));
    options.configuration = Some(path.clone());

    let mut proved_count = 0;
    for module in endive_modules() {
        fs::write(&path, safety_configuration(&module)).unwrap();
        let start = Instant::now();
        let report = mpcal_prove::prove(&module, &options).unwrap();

        let name = module.file_stem().unwrap().display();
        println!("{name}: {:?} in {:.1?}", report.verdict, start.elapsed());
        proved_count += usize::from(report.verdict == Verdict::Proved);
    }
    assert!(proved_count >= 18, "only {proved_count} were proved");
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

#[test]
#[ignore = "needs EXAMPLES_CHECKOUT and z3: cargo xtask corpus"]
fn proves_that_voting_refines_consensus() {
    let checkout = PathBuf::from(env::var_os("EXAMPLES_CHECKOUT").unwrap());
    let module = checkout.join("specifications/Paxos/MCVoting.tla");
    let configuration = fs::read_to_string(module.with_extension("cfg")).unwrap();

    assert!(configuration.contains("PROPERTY ConsensusSpecBar"));
    prove_all(&[(module, configuration.as_str())]);
}

#[test]
#[ignore = "needs TLAPM_CHECKOUT and z3: cargo xtask corpus"]
fn proves_the_invariant_of_paxos() {
    let checkout = PathBuf::from(env::var_os("TLAPM_CHECKOUT").unwrap());
    let module = checkout.join("examples/paxos/Paxos.tla");
    prove_all(&[(module, "SPECIFICATION Spec INVARIANT Inv")]);
}
