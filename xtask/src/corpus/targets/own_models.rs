//! The step `own-models`: times `mpcal-build verify` against an earlier build, on this repository's and PGo's models.
//!
//! The models are the benchmarks of `cargo xtask compare-tlc`, and every configuration of the examples with all its
//! properties.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use serde_json::Value;

use super::outcome::Outcome;
use super::session::{Row, Session, print_list};
use crate::compare_tlc::{CASES, median};
use crate::corpus::inputs::PGO;
use crate::repository::{entries, examples, models, root};

/// The number of states after which the search of an example stops.
const MAX_EXAMPLE_STATES: u64 = 1_000_000;
/// The most runs of each build on each model, of which the fastest counts.
const ROUNDS: usize = 3;
/// The factor and the seconds by which a time may exceed the baseline's before the difference is more than noise.
const TOLERANCE: (f64, f64) = (1.1, 0.02);

struct Benchmark {
    name: String,
    module: PathBuf,
    configuration: PathBuf,
    flags: String,
}

pub(super) fn run(session: &Session<'_>) -> Result<Row> {
    let baseline = session
        .options
        .baseline
        .as_ref()
        .context("own-models needs --baseline, an earlier mpcal-build")?;
    let baseline = baseline
        .canonicalize()
        .with_context(|| format!("cannot find {}", baseline.display()))?;
    let mut benchmarks = benchmarks(session)?;
    session.select(&mut benchmarks, |benchmark| &benchmark.name)?;
    let mut ratios = Vec::new();
    let mut slower = Vec::new();
    let mut wrong = Vec::new();
    let mut untimed = Vec::new();
    for (index, benchmark) in benchmarks.iter().enumerate() {
        let measure = |program| benchmark.measure(session, program);
        let mut ours = measure(&session.checkers.ours)?;
        let mut old = measure(&baseline)?;
        let is_slower =
            |ours: &Outcome, old: &Outcome| ours.seconds > old.seconds * TOLERANCE.0 + TOLERANCE.1;
        for _ in 1..ROUNDS {
            if is_slower(&ours, &old) && !ours.is_timeout {
                ours.seconds = ours.seconds.min(measure(&session.checkers.ours)?.seconds);
                old.seconds = old.seconds.min(measure(&baseline)?.seconds);
            }
        }
        let ratio = old.seconds / ours.seconds;
        let line = format!(
            "{}: {ratio:.2} ×; {}; baseline: {}",
            benchmark.name,
            describe(&ours),
            describe(&old)
        );
        println!("[{}/{}] {line}", index + 1, benchmarks.len());
        if old.is_timeout || old.generated.is_none() {
            untimed.push(line);
        } else if !ours.is_timeout && (ours.code, ours.distinct) != (old.code, old.distinct) {
            wrong.push(line);
        } else {
            ratios.push(ratio);
            slower.extend(is_slower(&ours, &old).then_some(line));
        }
    }
    print_list("The baseline has no result", &untimed);
    print_list("Slower than the baseline", &slower);
    print_list("Results that differ from the baseline's", &wrong);
    let count = ratios.len();
    let worst = ratios.iter().copied().reduce(f64::min);
    let figures = worst.map(|worst| {
        format!(
            ", median {:.2} × the baseline's speed, worst {worst:.2} ×",
            median(ratios, |ratio| *ratio)
        )
    });
    Ok(Row {
        subject: "our own and PGo's models",
        target: "not slower than the baseline",
        measured: format!(
            "{count} models{}; {} slower by more than 10 %, {} with another result, {} without a baseline",
            figures.unwrap_or_default(),
            slower.len(),
            wrong.len(),
            untimed.len()
        ),
        is_correct: wrong.is_empty(),
        is_fast: count > 0 && slower.is_empty(),
    })
}

fn benchmarks(session: &Session<'_>) -> Result<Vec<Benchmark>> {
    let mut benchmarks = Vec::new();
    for case in &CASES {
        let Some(module) = case.prepare(Some(session.checkers.input(PGO)), &session.scratch)?
        else {
            continue;
        };
        let configuration = module.with_extension("cfg");
        let flags = format!("--allow-deadlock --max-states {}", case.max_states);
        benchmarks.push(Benchmark {
            name: case.name.to_owned(),
            module,
            configuration,
            flags,
        });
    }
    for example in examples()? {
        let modules = models(&example)?;
        for module in &modules {
            for configuration in configurations(module, modules.len() == 1)? {
                let name = configuration.strip_prefix(root())?.display().to_string();
                let flags = format!("--allow-deadlock --max-states {MAX_EXAMPLE_STATES}");
                benchmarks.push(Benchmark {
                    name,
                    module: module.clone(),
                    configuration,
                    flags,
                });
            }
        }
    }
    Ok(benchmarks)
}

impl Benchmark {
    /// Runs `verify` with one thread. The outcome has a number of distinct states only if the search was complete.
    fn measure(&self, session: &Session<'_>, program: &Path) -> Result<Outcome> {
        let (outcome, output) = session.checkers.execute(session.limit(600), |temporary| {
            let mut verify = Command::new(program);
            verify
                .args(["verify", "--threads", "1", "--message-format", "json"])
                .args(self.flags.split(' '));
            verify
                .arg("--config")
                .arg(&self.configuration)
                .arg(&self.module)
                .current_dir(temporary);
            verify
        })?;
        let mut messages = output
            .lines()
            .rev()
            .filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let report = messages
            .find(|message| message["complete"].is_boolean())
            .unwrap_or_default();
        let distinct = report["distinct"]
            .as_u64()
            .filter(|_| report["complete"] == true);
        Ok(Outcome {
            distinct,
            generated: report["generated"].as_u64(),
            ..outcome
        })
    }
}

/// Describes a run of `verify`, whose exit codes are not TLC's.
fn describe(outcome: &Outcome) -> String {
    let end = match (outcome.code, outcome.distinct) {
        _ if outcome.is_timeout => "timeout".to_owned(),
        (Some(0), Some(distinct)) => format!("{distinct} states"),
        (Some(0), None) => "reached the limit on states".to_owned(),
        (Some(code), _) => format!("exit {code} {}", outcome.error),
        (None, _) => "killed".to_owned(),
    };
    format!("{end}, {:.2} s", outcome.seconds)
}

/// Returns the TLC configurations of a model.
///
/// If the model is the only one in its directory (`is_only`), every `.cfg` file there that is not named after another
/// module belongs to it; otherwise only the file with the model's name does. `trace.cfg` is excluded: it is for
/// `trace check` and does not bound the state space.
fn configurations(model: &Path, is_only: bool) -> Result<Vec<PathBuf>> {
    let mut configs = entries(model.parent().context("a file is in a directory")?)?;
    configs.retain(|path| path.extension().is_some_and(|extension| extension == "cfg"));
    configs.retain(|path| !path.ends_with("trace.cfg"));
    configs.retain(|path| {
        let has_module = path.with_extension("tla").is_file();
        (is_only && !has_module) || path.file_stem() == model.file_stem()
    });
    Ok(configs)
}
