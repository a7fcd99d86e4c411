//! `cargo xtask distributed`: the long checks of searches on several processes.

mod compare;
mod kills;
mod network;
mod relay;
mod run;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use self::run::Model;
use crate::repository::{self, built, cargo, root};

/// The arguments of `cargo xtask distributed`.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    step: Step,
    /// Run this `mpcal-build` instead of a new release build
    #[arg(long, global = true, value_name = "PATH")]
    checker: Option<PathBuf>,
    /// The seed for the choice of models, victims and moments
    #[arg(long, global = true, default_value_t = 1)]
    seed: u64,
    /// Fail if the step takes longer than this
    #[arg(long, global = true, default_value_t = 120)]
    minutes: u64,
}

#[derive(clap::Subcommand)]
enum Step {
    /// Compare verdicts, distinct states and counterexample lengths with those of one process
    Compare(compare::Arguments),
    /// Kill a random process at random moments, resume with a random number of processes, and compare the results
    Kills {
        #[command(flatten)]
        model: ModelChoice,
        /// The number of kills
        #[arg(long, default_value_t = 20)]
        kills: usize,
    },
    /// Delay the bytes between the namespaces of `compare --delay`
    #[command(hide = true)]
    Relay { count: u8, delay_ms: u64 },
}

/// The model of a step that needs only one.
#[derive(clap::Args)]
struct ModelChoice {
    /// The module to check [default: xtask/models/Grid.tla]
    #[arg(long, value_name = "FILE")]
    model: Option<PathBuf>,
    /// The configuration of that module [default: the file beside it]
    #[arg(long, value_name = "FILE", requires = "model")]
    config: Option<PathBuf>,
    /// Give the default model 10^N states
    #[arg(long, value_name = "N", conflicts_with = "model", default_value_t = 7)]
    dimensions: u32,
}

impl ModelChoice {
    fn resolve(&self, session: &Session) -> Result<Model> {
        if let Some(module) = &self.model {
            let configuration = self
                .config
                .clone()
                .unwrap_or_else(|| module.with_extension("cfg"));
            return Ok(Model {
                module: existing(module)?,
                configuration: existing(&configuration)?,
            });
        }
        let dimensions = self.dimensions;
        let configuration = session.directory.join(format!("Grid{dimensions}.cfg"));
        let text = format!(
            "SPECIFICATION Spec\nINVARIANT Inside\nCONSTANTS Dimensions = {dimensions} Size = 10\n"
        );
        fs::write(&configuration, text)?;
        Ok(Model {
            module: root().join("xtask/models/Grid.tla"),
            configuration,
        })
    }
}

fn existing(path: &Path) -> Result<PathBuf> {
    path.canonicalize()
        .with_context(|| format!("cannot find {}", path.display()))
}

/// The settings that all runs of a step share.
struct Session {
    checker: PathBuf,
    /// The directory for hosts files, outputs and checkpoints.
    directory: PathBuf,
    end: Instant,
}

impl Arguments {
    pub(crate) fn run(&self) -> Result<()> {
        if let Step::Relay { count, delay_ms } = self.step {
            return Ok(relay::run(
                (0..count).map(network::route),
                Duration::from_millis(delay_ms),
            )?);
        }
        let checker = match &self.checker {
            Some(checker) => existing(checker)?,
            None => {
                repository::run(&mut cargo("build --release --package mpcal-build"))?;
                let debug = built("mpcal-build".as_ref());
                let target = debug
                    .ancestors()
                    .nth(2)
                    .context("the build has no directory")?;
                existing(
                    &target
                        .join("release")
                        .join(debug.file_name().unwrap_or_default()),
                )?
            }
        };
        let directory = root().join(format!("target/distributed/{}", std::process::id()));
        fs::create_dir_all(&directory)?;
        let session = Session {
            checker,
            directory,
            end: Instant::now() + Duration::from_secs(60 * self.minutes),
        };
        let mut random = fastrand::Rng::with_seed(self.seed);
        let outcome = match &self.step {
            Step::Compare(arguments) => arguments.run(&session, &mut random),
            Step::Kills { model, kills } => {
                kills::run(&session, &model.resolve(&session)?, *kills, &mut random)
            }
            Step::Relay { .. } => Ok(()),
        };
        outcome.with_context(|| {
            format!(
                "seed {}, files in {}",
                self.seed,
                session.directory.display()
            )
        })?;
        Ok(fs::remove_dir_all(&session.directory)?)
    }
}
