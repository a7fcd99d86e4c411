//! The step `examples`: checks every exhaustive model of tlaplus/Examples, and compares the result with its manifest.
//!
//! TLC runs only on the models that `mpcal-build` does not finish, and on those whose manifest has no verdict.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde::Deserialize;
use serde_json::Value;

use super::checkers::Jvm;
use super::model::Model;
use super::outcome::{Outcome, Verdict};
use super::session::{Row, Session, files_below, print_list};
use crate::corpus::inputs::EXAMPLES;

/// The models that may miss the target, as (name, the argument for the exception).
const EXCEPTIONS: [(&str, &str); 0] = [];
const MAX_EXCEPTIONS: usize = 3;

#[derive(Deserialize)]
struct Manifest {
    modules: Vec<Module>,
}

#[derive(Deserialize)]
struct Module {
    path: PathBuf,
    models: Vec<Entry>,
}

/// A model's entry in a manifest.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Entry {
    path: String,
    mode: Value,
    runtime: String,
    pub(super) result: String,
    pub(super) distinct_states: Option<u64>,
    pub(super) total_states: Option<u64>,
    state_depth: Option<u64>,
}

impl Entry {
    /// Returns TLC's running time on the machine of the model's author, if it is known.
    pub(super) fn seconds(&self) -> Option<u64> {
        self.runtime.split(':').try_fold(0, |total, part| {
            Some(total * 60 + part.parse::<u64>().ok()?)
        })
    }

    /// Returns `true` if a run has the recorded verdict and, if it succeeds, the recorded number of distinct states.
    pub(super) fn is_met_by(&self, outcome: &Outcome) -> bool {
        let has_count = self
            .distinct_states
            .is_none_or(|count| count == outcome.distinct.unwrap_or(0));
        outcome.verdict().name() == self.result
            && (outcome.verdict() != Verdict::Success || has_count)
    }
}

/// Copies the checkout, and returns its selected exhaustive models, quickest first.
pub(super) fn models(session: &Session<'_>) -> Result<Vec<(Model, Entry)>> {
    let specifications = session.copy(EXAMPLES, "specifications")?;
    let mut models = Vec::new();
    for path in files_below(&specifications, "json")?
        .iter()
        .filter(|path| path.ends_with("manifest.json"))
    {
        let manifest: Manifest = serde_json::from_slice(&fs::read(path)?)
            .with_context(|| format!("cannot parse {}", path.display()))?;
        for module in manifest.modules {
            for entry in module
                .models
                .into_iter()
                .filter(|entry| entry.mode == "exhaustive search")
            {
                // The repository's own CI uses this working directory and these flags.
                let model = Model {
                    name: entry
                        .path
                        .trim_start_matches("specifications/")
                        .trim_end_matches(".cfg")
                        .to_owned(),
                    directory: specifications.with_file_name(""),
                    module: module.path.clone(),
                    configuration: entry.path.clone().into(),
                    flags: vec!["-lncheck".into(), "final".into()],
                    files: Vec::new(),
                };
                models.push((model, entry));
            }
        }
    }
    models.sort_by_key(|(_, entry)| entry.seconds().unwrap_or(u64::MAX));
    session.select(&mut models, |(model, _)| &model.name)?;
    Ok(models)
}

pub(super) fn run(session: &Session<'_>) -> Result<Row> {
    let models = models(session)?;
    let limit = session.limit(600);
    let outcomes = session.map(&models, |index, (model, entry)| {
        let ours = session.checkers.ours(model, limit)?;
        let result = if entry.is_met_by(&ours) {
            format!("ok: {ours}")
        } else {
            format!("DIFFERS: {ours:#}")
        };
        println!("[{}/{}] {}: {result}", index + 1, models.len(), model.name);
        Ok(ours)
    })?;
    let [mut misses, mut excepted, mut unjudged, mut other_counts] = [const { Vec::new() }; 4];
    let mut agreed_count = 0;
    // TLC runs alone, because its time decides whether a timeout is a miss.
    for ((model, entry), ours) in models.iter().zip(&outcomes) {
        let name = &model.name;
        let miss = if entry.is_met_by(ours) {
            other_counts
                .extend(differing_counts(entry, ours).map(|counts| format!("{name}: {counts}")));
            None
        } else if ours.verdict() == Verdict::NotAccepted {
            Some(format!("{ours:#}"))
        } else if ours.verdict() != Verdict::Timeout && entry.result != "unknown" {
            let count = entry
                .distinct_states
                .map(|count| format!(", {count} states"))
                .unwrap_or_default();
            Some(format!("expected {}{count}; found {ours:#}", entry.result))
        } else if model.runs_commands()? {
            unjudged.push(format!(
                "{name}: {ours:#}; not given to TLC, because it runs commands"
            ));
            continue;
        } else {
            let tlc = session.checkers.tlc(model, Jvm::Recommended, limit)?;
            println!("{name}: TLC: {tlc}");
            if !tlc.verdict().is_conclusive() && ours.verdict() != Verdict::Crash {
                unjudged.push(format!("{name}: {ours:#}; TLC: {tlc:#}"));
                continue;
            }
            (!ours.verdict().is_conclusive() || !ours.agrees_with(&tlc))
                .then(|| format!("{ours:#}; TLC: {tlc:#}"))
        };
        match (
            miss,
            EXCEPTIONS.iter().find(|(exception, _)| exception == name),
        ) {
            (None, None) => agreed_count += 1,
            (None, Some(_)) => {
                misses.push(format!("{name}: agrees, so remove it from the exceptions"))
            }
            (Some(miss), None) => misses.push(format!("{name}: {miss}")),
            (Some(miss), Some((_, argument))) => {
                excepted.push(format!("{name}: {miss}; {argument}"))
            }
        }
    }
    print_list(
        "Generated states or depth differ from the manifest, which is not a miss",
        &other_counts,
    );
    print_list("Accepted, but TLC has no result to compare with", &unjudged);
    print_list("Exceptions", &excepted);
    print_list("Misses", &misses);
    let accepted_count = outcomes
        .iter()
        .filter(|ours| ours.verdict() != Verdict::NotAccepted)
        .count();
    Ok(Row {
        subject: "exhaustive models of tlaplus/Examples",
        target: "all accepted; the manifest's verdict and distinct states wherever TLC finishes in 600 s; at most 3 exceptions",
        measured: format!(
            "{accepted_count} of {} accepted; {agreed_count} agree, {} missed, {} exceptions, {} without a result from TLC in {} s",
            models.len(),
            misses.len(),
            excepted.len(),
            unjudged.len(),
            limit.as_secs()
        ),
        is_correct: misses.is_empty() && excepted.len() <= MAX_EXCEPTIONS,
        is_fast: true,
    })
}

/// Describes the counts, other than that of distinct states, in which a successful run differs from the manifest.
fn differing_counts(entry: &Entry, ours: &Outcome) -> Option<String> {
    let mut differences = Vec::new();
    for (name, expected, found) in [
        ("generated", entry.total_states, ours.generated),
        ("depth", entry.state_depth, ours.depth),
    ] {
        if let Some((expected, found)) = expected
            .zip(found)
            .filter(|(expected, found)| expected != found)
        {
            differences.push(format!("{name} {found} instead of {expected}"));
        }
    }
    (ours.verdict() == Verdict::Success && !differences.is_empty()).then(|| differences.join(", "))
}
