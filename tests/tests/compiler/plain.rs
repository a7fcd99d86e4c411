//! Differential tests with `pcal.trans` as an independent oracle.
//!
//! A plain PlusCal algorithm must have the same states whether it goes directly to `pcal.trans` or through the compiler
//! first. The inputs are random algorithms and those in `fixtures/plain`. `cargo xtask fuzz` runs more random ones.

use std::collections::HashMap;
use std::fs;

use mpcal_build::Config;
use mpcal_tests::Tools;
use mpcal_tests::fixture::Fixture;
use mpcal_tests::fuzz::{self, InputKind};
use mpcal_tests::tier::{sample, scale};
use mpcal_tests::twice::{TranslationComparison, Verdict};

const CONFIGURATION: &str = "SPECIFICATION Spec\nCONSTANT defaultInitValue = defaultInitValue\n";

/// The time limit for each of the two TLC runs of a comparison.
const SECONDS: u32 = 40;

#[test]
#[cfg_attr(not(tlc_2_15), ignore = "needs TLC 2.15 in TLA2TOOLS_JAR, and Java")]
fn random_algorithms_match_pcal_trans() {
    let tools = Tools::get();
    fuzz::expect_equal(&tools, InputKind::Algorithms, 1..scale(9, 41));
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn fixtures_match_pcal_trans() {
    let tools = Tools::get();
    for fixture in sample(Fixture::all("plain"), 2) {
        let name = &fixture.name;
        let block = &fixture.text;
        let is_marker = |l: &&str| l.contains("PLUSCAL TRANSLATION");
        let algorithm: String = block
            .lines()
            .filter(|l| !is_marker(l))
            .map(|l| format!("{l}\n"))
            .collect();
        let directory = tempfile::tempdir().expect("a directory can be made");
        for (side, text) in [
            (
                "original",
                algorithm
                    .replace("--mpcal fair", "--fair algorithm")
                    .replace("--mpcal", "--algorithm"),
            ),
            ("ours", block.clone()),
        ] {
            let side = directory.path().join(side);
            fs::create_dir_all(&side).expect("a directory can be made");
            fs::write(side.join(format!("{name}.tla")), text).expect("a file can be written");
            fs::write(side.join("all.cfg"), CONFIGURATION).expect("a file can be written");
        }
        let directory = directory.path();
        let twice = TranslationComparison {
            tools: &tools,
            directory,
            name,
            root: name,
            configuration: "all.cfg",
            seconds: SECONDS,
        };
        let verdict = twice.compare();
        println!(
            "{name}: {}",
            verdict.to_string().lines().next().unwrap_or("")
        );
        let Verdict::Equal(states @ 2..) = verdict else {
            panic!("{name}: {verdict}")
        };
        if fixture.expected("unexplored").is_none() {
            let explored = Config::new().explore(block, &HashMap::new(), 100_000);
            assert_eq!(
                explored.map(|e| e.states).map_err(|e| e.to_string()),
                Ok(states),
                "{name}"
            );
        }
    }
}
