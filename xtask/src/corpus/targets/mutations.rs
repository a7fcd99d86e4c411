//! The step `mutations`: compares the verdicts on passing models of tlaplus/Examples that have one mutation each.
//!
//! The models take turns, and each draws its mutations from its own random sequence. The same seed therefore gives a
//! model the same mutants whichever other models are selected.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, ensure};

use super::checkers::Jvm;
use super::examples;
use super::model::{Model, read_lossy};
use super::mutate::{Mutation, mutations};
use super::outcome::Verdict;
use super::session::{Row, Session, print_list};
use crate::repository::root;

/// The time within which TLC must check a model for the model to be mutated.
const ORIGINAL_LIMIT: Duration = Duration::from_secs(3);
/// The time after which a mutant is discarded, because its state space may be infinite.
const MUTANT_LIMIT: Duration = Duration::from_secs(10);
/// The number of mutants on which TLC runs before the quotas are checked again.
const BATCH_SIZE: usize = 8;

pub(super) fn run(session: &Session<'_>) -> Result<Row> {
    let wanted = usize::from(session.options.mutants);
    let seed = session.options.seed;
    let originals = originals(session)?;
    let mut candidates = Vec::new();
    for model in &originals {
        candidates.extend(
            shuffled(model, seed)?
                .into_iter()
                .enumerate()
                .map(|(round, mutation)| (round, model, mutation)),
        );
    }
    candidates.sort_by_key(|(round, model, _)| (*round, hash((seed, round, &model.name))));
    let kept = root().join("target/corpus-mutants");
    let mut count = 0;
    let mut refuted_count = 0;
    let mut error_count = 0;
    let mut discarded_count = 0;
    let mut misses = Vec::new();
    for batch in candidates.chunks(BATCH_SIZE.min(wanted)) {
        let judged = session.map(batch, |_, (round, model, mutation)| {
            let label = format!("{}-{seed}-{round}", model.name.replace('/', "-"));
            let mutant = write(
                model,
                mutation,
                &session.scratch.join("mutants").join(&label),
            )?;
            let tlc = session
                .checkers
                .tlc(&mutant, Jvm::QuickStart, MUTANT_LIMIT)?;
            Ok((label, mutant, tlc))
        })?;
        for ((_, model, mutation), (label, mutant, tlc)) in batch.iter().zip(judged) {
            // An evaluation error refutes nothing, so such mutants share a half with those that pass, and get at
            // most a tenth of the total.
            let is_error = tlc.verdict() == Verdict::EvaluationError;
            let is_refuted = tlc.verdict() != Verdict::Success && !is_error;
            let has_room = count < wanted
                && (is_refuted || count - refuted_count < wanted / 2)
                && (!is_error || error_count < wanted.div_ceil(10));
            // TLC refuses some temporal formulas that are well formed, and so has no verdict on them.
            let is_refused = tlc
                .error
                .contains("Temporal formulas containing actions must be of forms");
            if !tlc.verdict().is_conclusive() || is_refused || !has_room {
                discarded_count += 1;
                continue;
            }
            count += 1;
            refuted_count += usize::from(is_refuted);
            error_count += usize::from(is_error);
            let ours = session.checkers.ours(&mutant, session.limit(30))?;
            if ours.agrees_with(&tlc) {
                println!("[{count}/{wanted}] {}: ok: {ours}", mutant.name);
            } else {
                let copy = write(model, mutation, &kept.join(label))?;
                let path = copy.directory.join(&copy.configuration);
                let miss = format!(
                    "{}: {ours:#}; TLC: {tlc:#}; kept as {}",
                    mutant.name,
                    path.display()
                );
                println!("[{count}/{wanted}] DIFFERS: {miss}");
                misses.push(miss);
            }
        }
        if count == wanted {
            break;
        }
    }
    print_list("Misses", &misses);
    Ok(Row {
        subject: "passing models with one mutation each",
        target: "TLC's verdict on 300 mutants, of which TLC refutes at least half",
        measured: format!(
            "{} of {count} agree; TLC refutes {refuted_count} and cannot evaluate {error_count}; {} models, seed {seed}, \
             {discarded_count} other mutants discarded",
            count - misses.len(),
            originals.len()
        ),
        is_correct: misses.is_empty() && count == wanted,
        is_fast: true,
    })
}

/// Returns the deterministic models that have a behaviour and pass quickly in TLC.
fn originals(session: &Session<'_>) -> Result<Vec<Model>> {
    let mut models = examples::models(session)?;
    models.retain(|(_, entry)| {
        entry.result == "success"
            && entry.seconds().is_some_and(|seconds| seconds <= 10)
            && entry.total_states.is_none_or(|count| count <= 200_000)
    });
    let originals = session.map(&models, |index, (model, _)| {
        if model.runs_commands()? || model.is_random()? {
            return Ok(None);
        }
        let tlc = session
            .checkers
            .tlc(model, Jvm::QuickStart, ORIGINAL_LIMIT)?;
        println!(
            "[{}/{}] original {}: TLC: {tlc}",
            index + 1,
            models.len(),
            model.name
        );
        Ok((tlc.verdict() == Verdict::Success && tlc.distinct > Some(1)).then(|| model.clone()))
    })?;
    let originals: Vec<_> = originals.into_iter().flatten().collect();
    ensure!(
        !originals.is_empty(),
        "none of the selected models passes in TLC within {ORIGINAL_LIMIT:?}"
    );
    Ok(originals)
}

/// Returns all mutations of a model in a random order, in which the kinds of mutation take turns.
fn shuffled(model: &Model, seed: u64) -> Result<Vec<Mutation>> {
    let configuration = read_lossy(&model.directory.join(&model.configuration))?;
    let mut all = Vec::new();
    for (kind, mutations) in mutations(&model.modules()?, &configuration) {
        let random = |index: usize| hash((seed, &model.name, kind as u8, index));
        let mut mutations: Vec<_> = mutations.into_iter().enumerate().collect();
        mutations.sort_by_key(|(index, _)| random(*index));
        all.extend(
            mutations
                .into_iter()
                .enumerate()
                .map(|(turn, (_, mutation))| ((turn, random(!turn)), mutation)),
        );
    }
    all.sort_by_key(|(order, _)| *order);
    Ok(all.into_iter().map(|(_, mutation)| mutation).collect())
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Writes a mutant's modules and configuration into `directory`, and returns the mutant.
fn write(model: &Model, mutation: &Mutation, directory: &Path) -> Result<Model> {
    let file_name = |path: &Path| PathBuf::from(path.file_name().unwrap_or_default());
    let modules = model.modules()?;
    fs::create_dir_all(directory)?;
    for (path, text) in &modules {
        let text = if *path == mutation.module {
            &mutation.apply(text)
        } else {
            text
        };
        fs::write(directory.join(file_name(path)), text)?;
    }
    fs::copy(
        model.directory.join(&model.configuration),
        directory.join(file_name(&model.configuration)),
    )?;
    Ok(Model {
        name: format!(
            "{}, {}",
            model.name,
            mutation.describe(&modules[&mutation.module])
        ),
        directory: directory.to_owned(),
        module: file_name(&model.module),
        configuration: file_name(&model.configuration),
        ..model.clone()
    })
}
