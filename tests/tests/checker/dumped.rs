//! Tests that `mpcal-build verify` finds the same set of states as TLC's state dump, not only the same number.
//!
//! By default only a few models are compared. `ALL_STATES=SECONDS` compares all fixtures and examples, with that time
//! limit for each run of TLC.

use std::path::{Path, PathBuf};
use std::{env, fs};

use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::checkers::Checkers;
use mpcal_tests::tier::sample;
use mpcal_tests::twice::Verdict;
use mpcal_tests::{
    Tools, copy_of_models, corpus_seconds, examples, files, fixtures, models, mpcal_build, name,
    required_path, root,
};

/// The models that are compared if `ALL_STATES` is not set. CI compares a sample of them.
const DEFAULT_MODELS: [&str; 5] = ["procedures", "no_value", "fresh_refs", "commit", "echo"];

/// Text replacements that shrink the constants of a configuration, so that TLC finishes in time.
const SMALLER_CONSTANTS: [(&str, &str); 4] = [
    ("NumClients = 5", "NumClients = 4"),
    ("NUM_REPLICAS = 3", "NUM_REPLICAS = 2"),
    ("NUM_CLIENTS = 2", "NUM_CLIENTS = 1"),
    ("CONSTANT NumServers = 3", "CONSTANT NumServers = 1"),
];

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn state_sets_match_tlc() {
    let seconds = env::var("ALL_STATES")
        .ok()
        .map(|seconds| seconds.parse().expect("ALL_STATES is a number"));
    let mut all = [
        models(&fixtures("models")),
        models(&fixtures("checked")),
        examples(),
    ]
    .concat();
    let chosen = sample(DEFAULT_MODELS, 2);
    all.retain(|model| seconds.is_some() || chosen.contains(&name(model)));
    compare(&all, seconds.unwrap_or(120), chosen.len());
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn state_sets_of_pgo_systems_match_tlc() {
    let systems = required_path("PGO_CHECKOUT").join("systems");
    let all = ["locksvc", "dqueue", "pbkvs", "raftkvs"]
        .map(|name| systems.join(format!("{name}/{name}.tla")));
    compare(&all, corpus_seconds().max(20), 1);
}

/// Asserts that the state sets are equal for every model that TLC finishes within `seconds`, and that TLC finishes at
/// least `min_count` models.
fn compare(all: &[PathBuf], seconds: u32, min_count: usize) {
    let checkers = Checkers {
        tools: &Tools::get(),
        seconds,
    };
    let mut equal = 0;
    let mut large = 0;
    for model in all {
        let directory = prepare(model);
        let copy = directory.path().join(format!("{}.tla", name(model)));
        let verdict = checkers.compare(&copy, &copy, "run.cfg");
        println!("{}: {verdict}", name(model));
        equal += usize::from(matches!(verdict, Verdict::Equal(_)));
        large += usize::from(verdict == Verdict::TooLarge);
    }
    println!("{} models: {equal} equal, {large} too large", all.len());
    assert!(equal >= min_count && equal + large == all.len());
}

/// Creates a directory with the model translated to TLA+, the modules that it may extend, and a configuration
/// `run.cfg`.
fn prepare(model: &Path) -> tempfile::TempDir {
    let directory = copy_of_models(&model.with_file_name(""));
    let modules = [
        files(&fixtures("models/modules"), "tla"),
        files(&root().join("mpcal-compiler/src/front/community"), "tla"),
    ];
    // Later versions of TLC need their own `TLCExt`.
    for module in modules
        .concat()
        .into_iter()
        .filter(|module| name(module) != "TLCExt")
    {
        fs::copy(
            &module,
            directory.path().join(format!("{}.tla", name(&module))),
        )
        .expect("the file can be copied");
    }
    let config = if name(model) == "raftkv" {
        model.with_file_name("snapshots.cfg")
    } else {
        model.with_extension("cfg")
    };
    let plain = |_| "SPECIFICATION Spec\nCONSTANT defaultInitValue = defaultInitValue\n".to_owned();
    let config = fs::read_to_string(config).unwrap_or_else(plain);
    let config = SMALLER_CONSTANTS
        .iter()
        .fold(config, |config, (usual, smaller)| {
            config.replace(usual, smaller)
        });
    // Under `VIEW` and `SYMMETRY`, each checker may pick a different representative of equivalent states.
    let config: String = config
        .split_inclusive('\n')
        .filter(|line| !line.starts_with("VIEW") && !line.starts_with("SYMMETRY"))
        .collect();
    fs::write(directory.path().join("run.cfg"), config).expect("the file can be written");
    let output = mpcal_build(&format!("tla {}.tla", name(model))).run_in(directory.path());
    output.assert_success();
    directory
}
