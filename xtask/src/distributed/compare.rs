//! The step `compare`: checks the examples, and models of tlaplus/Examples, with one process and with several.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::Session;
use super::network::Network;
use super::run::{Model, Run};
use crate::repository::{self, entries, examples, models};

/// The fewest states of a public model that is worth comparing, unless it has a counterexample.
const MIN_STATES: f64 = 100.0;

/// The arguments of the step.
#[derive(clap::Args)]
pub(super) struct Arguments {
    /// A clone of tlaplus/Examples [default: only this repository's examples]
    #[arg(long, value_name = "DIRECTORY")]
    examples: Option<PathBuf>,
    /// The number of its models to compare
    #[arg(long, default_value_t = 30)]
    count: usize,
    /// Leave out this repository's examples
    #[arg(long, requires = "examples")]
    only_public: bool,
    /// The numbers of processes
    #[arg(long, value_delimiter = ',', default_value = "1,2,4,8")]
    processes: Vec<usize>,
    /// Give each process a network namespace and delay the bytes between them by this long; needs root
    #[arg(long, value_name = "MILLISECONDS")]
    delay: Option<u64>,
    /// Leave out the models that one process does not finish in this many seconds
    #[arg(long, value_name = "SECONDS", default_value = "10")]
    model_limit: String,
}

impl Arguments {
    pub(super) fn run(&self, session: &Session, random: &mut fastrand::Rng) -> Result<()> {
        let most = self.processes.iter().copied().max().unwrap_or(1);
        let network = self.delay.map_or(Ok(Network::loopback()), |delay| {
            Network::with_delay(most, delay)
        })?;
        let mut differences = Vec::new();
        let mut own_count = 0;
        let mut public_count = 0;
        for example in examples()?.iter().filter(|_| !self.only_public) {
            for module in models(example)?
                .into_iter()
                .filter(|module| module.with_extension("cfg").is_file())
            {
                let model = Model {
                    configuration: module.with_extension("cfg"),
                    module,
                };
                own_count +=
                    usize::from(self.compare(session, &network, &model, 0.0, &mut differences)?);
            }
        }
        if let Some(checkout) = &self.examples {
            let mut left = public_models(session, checkout)?;
            while public_count < self.count && !left.is_empty() {
                let model = left.swap_remove(random.usize(..left.len()));
                public_count += usize::from(self.compare(
                    session,
                    &network,
                    &model,
                    MIN_STATES,
                    &mut differences,
                )?);
            }
        }
        println!(
            "compared {own_count} examples and {public_count} public models with {:?} processes",
            self.processes
        );
        ensure!(
            differences.is_empty(),
            "these results differ:\n{}",
            differences.join("\n")
        );
        ensure!(
            self.examples.is_none() || public_count == self.count,
            "too few public models: raise `--model-limit`"
        );
        Ok(())
    }

    /// Checks one model and adds to `differences`. Returns `false` if the model is left out.
    fn compare(
        &self,
        session: &Session,
        network: &Network,
        model: &Model,
        min_states: f64,
        differences: &mut Vec<String>,
    ) -> Result<bool> {
        let name = model
            .configuration
            .file_stem()
            .unwrap_or_default()
            .to_string_lossy();
        let single = Run::start(
            session,
            model,
            None,
            &["--threads", "1", "--max-time", &self.model_limit],
        )?
        .finish()?;
        let expected = single.essence();
        if !single.has_verdict()
            || (single.number("/distinct") < min_states && single.report["error"].is_null())
        {
            println!("{name}: left out: {expected}");
            return Ok(false);
        }
        let before = differences.len();
        for count in &self.processes {
            let several = Run::start(session, model, Some((network, *count)), &["--threads", "1"])?
                .finish()?;
            if several.message.contains("cannot run on several processes") {
                println!("{name}: left out: it needs a single process");
                return Ok(false);
            }
            if several.essence() != expected
                || several.report["vacuity"] != single.report["vacuity"]
            {
                differences.push(format!(
                    "{name}, {count} processes: {}; one: {expected}",
                    several.essence()
                ));
            }
        }
        println!(
            "{name}: {}: {expected}",
            if differences.len() == before {
                "equal"
            } else {
                "DIFFERS"
            }
        );
        Ok(true)
    }
}

/// Copies the checkout, because a model can write files, and returns its exhaustive models. Directories with a model
/// that runs commands or draws random numbers are left out.
fn public_models(session: &Session, checkout: &Path) -> Result<Vec<Model>> {
    repository::run(
        Command::new("cp")
            .arg("-R")
            .arg(super::existing(checkout)?.join("specifications"))
            .arg(&session.directory),
    )?;
    let mut found = Vec::new();
    let mut directories = vec![session.directory.join("specifications")];
    while let Some(directory) = directories.pop() {
        let files = entries(&directory)?;
        directories.extend(files.iter().filter(|path| path.is_dir()).cloned());
        let Ok(manifest) = fs::read(directory.join("manifest.json")) else {
            continue;
        };
        let is_impure = |text: String| {
            ["IOExec", "IOEnvExec", "RandomElement", "RandomSubset"]
                .iter()
                .any(|word| text.contains(word))
        };
        let mut modules = files
            .iter()
            .filter(|path| path.extension().is_some_and(|extension| extension == "tla"));
        if modules.any(|path| fs::read_to_string(path).is_ok_and(is_impure)) {
            continue;
        }
        let manifest: Value = serde_json::from_slice(&manifest)?;
        let path = |entry: &Value| {
            entry["path"]
                .as_str()
                .map(|path| session.directory.join(path))
                .context("no path")
        };
        for module in manifest["modules"].as_array().into_iter().flatten() {
            for entry in module["models"].as_array().into_iter().flatten() {
                if entry["mode"] == "exhaustive search" {
                    found.push(Model {
                        module: path(module)?,
                        configuration: path(entry)?,
                    });
                }
            }
        }
    }
    Ok(found)
}
