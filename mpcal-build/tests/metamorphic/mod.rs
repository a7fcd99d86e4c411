//! Metamorphic tests (Chen, Cheung and Yiu, 1998): neither a flag that selects an engine or a report, nor an edit that
//! keeps a model's meaning, changes its verdict.
//!
//! `SEED`, `METAMORPHIC_MODELS` and `METAMORPHIC_SECONDS` set the first seed, the number of models and the time limit.

mod models;
mod steps;

use std::path::Path;
use std::{env, fs};

use mpcal_test_support::{Campaign, CommandExt, OutputExt, env_number, java};

use self::models::{Declarations, Model};
use crate::project::Project;

/// The flags that select a report.
const REPORTS: [&str; 4] = [
    "--branches",
    "--test found.rs",
    "--html run.html",
    "--message-format json",
];

/// The fixtures with small state spaces.
const FIXTURES: &[&str] = &[
    "models/optional",
    "models/unions_and_options",
    "models/replaced",
    "checked/overtake",
];

/// The number of models for each one that goes to TLC, which takes far longer than `verify`.
const MODELS_PER_TLC_RUN: u64 = 10;

/// The result of a search. Which of several errors it finds first depends on the order of the processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Passed { state_count: u64 },
    Refuted,
}

/// A value, or the description of a broken relation.
type Checked<T = ()> = Result<T, String>;

/// Returns the verdict of a finished search, from the exit code and output of `verify` or TLC.
fn verdict(code: Option<i32>, output: &str) -> Checked<Verdict> {
    let in_text = || {
        let mut counts = output.rsplit(" generated, ");
        counts.find_map(|rest| {
            rest.split_once(" distinct")?
                .0
                .replace(',', "")
                .parse()
                .ok()
        })
    };
    let in_json = |line| serde_json::from_str::<serde_json::Value>(line).ok()?["distinct"].as_u64();

    match (code, output.lines().find_map(in_json).or_else(in_text)) {
        (Some(0), Some(state_count)) => Ok(Verdict::Passed { state_count }),
        (Some(_), Some(_)) if !output.contains("panicked") => Ok(Verdict::Refuted),
        _ => Err(format!("there is no verdict:\n{output}")),
    }
}

/// Runs `verify`, and returns its verdict and output.
fn verify(project: &Project, arguments: &str) -> Checked<(Verdict, String)> {
    let (code, output) = project.run(&format!("verify --threads 1 {arguments}"));
    Ok((verdict(code, &output)?, output))
}

fn expect(project: &Project, arguments: &str, expected: Verdict) -> Checked {
    match verify(project, arguments)? {
        (found, _) if found == expected => Ok(()),
        (found, output) => Err(format!(
            "`{arguments}` turns {expected:?} into {found:?}:\n{output}"
        )),
    }
}

/// Checks the engines and `reports` against the search without flags, and returns its verdict and output.
fn compare_flags(
    project: &Project,
    arguments: &str,
    reports: &[&str],
) -> Checked<(Verdict, String)> {
    let (expected, output) = verify(project, arguments)?;
    for flag in ["--as-tla"].iter().chain(reports) {
        expect(project, &format!("{flag} {arguments}"), expected)?;
    }

    // Crashes only add behaviours.
    if expected == Verdict::Refuted {
        expect(project, &format!("--crashes 1 {arguments}"), expected)?;
    }
    Ok((expected, output))
}

/// Runs TLC on the translation, unless `verify` has reported a difference in `report`. Returns the outcome for the tally.
fn compare_tlc(project: &Project, expected: Verdict, report: &str) -> Checked<&'static str> {
    let Some(jar) = env::var_os("TLA2TOOLS_JAR") else {
        return Ok("TLC is not installed");
    };
    if report.contains("warning[tlc-difference]") {
        return Ok("a difference from TLC is reported");
    }

    project.expect("tla M.tla", 0, "");
    let community =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../mpcal-compiler/src/front/community");
    let (code, output) = java(jar, &project.path(""))
        .arg(format!("-DTLA-Library={}", community.display()))
        .args([
            "-XX:TieredStopAtLevel=1",
            "-Xmx300m",
            "tlc2.TLC",
            "-deadlock",
            "M",
        ])
        .run_in(project.path(""))
        .code_and_text();

    let lacks_value = ["division by zero", "not in the domain"]
        .iter()
        .any(|cause| report.contains(cause));
    match verdict(code, &output)? {
        found if found == expected => Ok("TLC agrees"),
        // docs/differences.md lists this difference among those without a warning.
        Verdict::Passed { .. } if lacks_value => {
            Ok("TLC skips a failing value that the step ignores")
        }
        found => Err(format!("TLC turns {expected:?} into {found:?}:\n{output}")),
    }
}

/// Checks that the prover fails on a model with a violated invariant or a failing step. The tally counts the proofs of the
/// other models too, because a prover that always fails would pass.
fn compare_prover(project: &Project, is_refuted: bool) -> Checked<&'static str> {
    if !cfg!(feature = "prove") || env::var_os("MPCAL_Z3").is_none() {
        return Ok("the prover is not installed");
    }

    let (code, output) =
        project.run("prove M.tla --no-cache --threads 1 --search-time 0 --timeout 2s");
    match (code, is_refuted) {
        (Some(0), true) => Err(format!("`prove` proves what `verify` refutes:\n{output}")),
        (Some(0), false) => Ok("a passed model is proved"),
        (Some(1 | 2), true) => Ok("a refuted model is not proved"),
        (Some(1 | 2), false) => Ok("a passed model is not proved"),
        _ => Err(format!("`prove` has no result:\n{output}")),
    }
}

/// Checks the relations for the model of `seed`. The seed also selects one report and one edit.
fn check_random(model: &Model, seed: u64, campaign: &mut Campaign) -> Checked {
    let arguments = "--allow-deadlock M.tla";
    let project = model.project(Declarations::Joint);
    let report = REPORTS[(seed % 4) as usize];
    let (expected, output) = compare_flags(&project, arguments, &[report])?;

    let edit = [Declarations::Split, Declarations::Reversed][(seed / 4 % 2) as usize];
    let engine = ["", "--as-tla"][(seed / 8 % 2) as usize];
    expect(
        &model.project(edit),
        &format!("{engine} {arguments}"),
        expected,
    )
    .map_err(|error| format!("with {edit:?} declarations, {error}"))?;

    let is_refuted = expected == Verdict::Refuted;
    let is_sampled =
        seed.is_multiple_of(env_number("METAMORPHIC_TLC_EVERY").unwrap_or(MODELS_PER_TLC_RUN));
    // The prover ignores liveness.
    if (is_refuted || is_sampled) && !model.entries.contains("PROPERTY") {
        campaign.record(compare_prover(&project, is_refuted)?);
    }
    if is_sampled {
        campaign.record(compare_tlc(&project, expected, &output)?);
    }
    campaign.record(if is_refuted { "refuted" } else { "passed" });
    Ok(())
}

#[test]
fn a_generated_model_has_one_verdict() {
    let mut campaign = Campaign::new(
        env_number("SEED").unwrap_or(1),
        env_number("METAMORPHIC_MODELS").unwrap_or(12),
        env_number("METAMORPHIC_SECONDS").unwrap_or(u64::MAX),
    );

    for seed in campaign.seeds() {
        let model = Model::random(seed);
        if let Err(error) = check_random(&model, seed, &mut campaign) {
            println!("seed {seed}: {}\n{}\n{error}", model.step, model.entries);
            campaign.record("disagreed");
        }
        if seed.is_multiple_of(100) {
            println!("at seed {seed}, {campaign}");
        }
    }

    println!("{campaign}");
    assert_eq!(campaign.count("disagreed"), 0);
}

#[test]
fn a_fixture_has_one_verdict() {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/fixtures");
    for name in FIXTURES {
        let project = Project::new(&[]);
        let path = fixtures.join(name);
        let module = path.file_name().unwrap().to_str().unwrap();
        for extension in ["tla", "cfg"] {
            let copy = project.path(module).with_extension(extension);
            fs::copy(path.with_extension(extension), copy).unwrap();
        }

        if let Err(error) = compare_flags(&project, &format!("{module}.tla"), &REPORTS) {
            panic!("{name}: {error}");
        }
    }
}
