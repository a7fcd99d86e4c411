//! `cargo xtask fuzz`: long-running differential fuzzing against TLC, and of generated nodes against their models.

mod deployments;
mod specs;

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use clap::ValueEnum;

pub(crate) use self::deployments::Deployments;
use self::specs::{JAR_VARIABLE, Route, Specs};
use crate::repository::{cargo, run};
use crate::tools;

const MODELS_PER_MUTANT: u64 = 550;

/// A kind of random input.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Kind {
    /// Expressions over all operators; compares their values
    Expressions,
    /// Expressions compiled to Rust (typed, untyped and unoptimized); compares their values
    Compiled,
    /// Models with mapping macros, procedures and all statements; compares their states
    Models,
    /// The same models compiled to Rust; compares their states with the interpreter's
    Generated,
    /// Steps that the compiler rewrites for their cost; compares their results on many inputs with the interpreter's
    Rewrites,
    /// Plain PlusCal algorithms; compares their states with and without this compiler
    Algorithms,
    /// Models over the standard macros; compares the simulated runs of their nodes with the checked model
    Deployments,
    /// Specifications with constraints, views, symmetry and a planted error; compares the verdict of each kind of search
    /// with that of the TLC in RECENT_TLA2TOOLS_JAR
    Specs,
}

/// The arguments of `cargo xtask fuzz`.
#[derive(clap::Args)]
pub(crate) struct Fuzz {
    /// The kinds of input to fuzz, one after the other [default: all]
    #[arg(value_enum, value_name = "KIND")]
    kinds: Vec<Kind>,
    /// The first seed [default: derived from the current time]
    #[arg(long)]
    seed: Option<u64>,
    /// The number of inputs of each kind [default: as many as the time limit allows]
    #[arg(long)]
    count: Option<u64>,
    /// The time limit for all kinds together
    #[arg(long, default_value_t = 10)]
    minutes: u64,
    /// Test this `mpcal-build` with `specs`, instead of a new release build
    #[arg(long, value_name = "PATH")]
    checker: Option<PathBuf>,
    /// The kinds of search that `specs` compares [default: all]
    #[arg(long, value_enum, value_delimiter = ',')]
    routes: Vec<Route>,
    /// Check that `deployments` finds each mutant whose name or file contains one of these strings, within `--count`
    /// models (550 by default)
    #[arg(long, value_name = "NAME-PART", num_args = 0.., default_missing_value = "deployment:")]
    #[arg(conflicts_with = "minutes")]
    mutants: Option<Vec<String>>,
}

impl Fuzz {
    /// Fuzzes each kind of input for an equal share of the time. Returns `Err` if any result differs.
    pub(crate) fn run(&self) -> Result<()> {
        let mut kinds = self.kinds.clone();
        if kinds.is_empty() {
            kinds.extend(Kind::value_variants());
            if std::env::var_os(JAR_VARIABLE).is_none() {
                println!("skipping `specs`, which needs {JAR_VARIABLE}");
                kinds.retain(|kind| *kind != Kind::Specs);
            }
        }

        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default()
            .as_secs();
        let seed = self.seed.unwrap_or(now % 900_000);
        let count = self.count.unwrap_or(u64::MAX);

        if let Some(parts) = &self.mutants {
            ensure!(
                kinds == [Kind::Deployments],
                "`--mutants` applies only to `cargo xtask fuzz deployments`"
            );

            // A time limit could give a mutant models that the unchanged sources have not passed.
            let model_count = self.count.unwrap_or(MODELS_PER_MUTANT);
            return Deployments {
                seed,
                model_count,
                seconds: u64::MAX,
            }
            .run_mutants(parts);
        }

        let jar = kinds
            .iter()
            .any(|kind| !matches!(kind, Kind::Deployments | Kind::Specs))
            .then(tools::jar)
            .transpose()?;
        if jar.is_some() {
            run(&mut cargo(
                "build --quiet --locked --package mpcal-tests --bin fuzz",
            ))?;
        }

        let end = Instant::now() + Duration::from_secs(60 * self.minutes);
        let mut failed = 0;
        for (n, kind) in kinds.iter().enumerate() {
            let seconds =
                end.saturating_duration_since(Instant::now()).as_secs() / (kinds.len() - n) as u64;
            let result = if *kind == Kind::Deployments {
                Deployments {
                    seed,
                    model_count: count,
                    seconds,
                }
                .run()
            } else if *kind == Kind::Specs {
                let routes = if self.routes.is_empty() {
                    Route::value_variants()
                } else {
                    &self.routes
                };
                Specs {
                    seed,
                    count,
                    seconds,
                    checker: self.checker.clone(),
                    routes: routes.to_vec(),
                }
                .run()
            } else {
                let value = kind.to_possible_value().expect("no kind is hidden");
                let fuzz = "run --quiet --locked --package mpcal-tests --bin fuzz --";
                let mut fuzz = cargo(&format!(
                    "{fuzz} {} {seed} {count} {seconds}",
                    value.get_name()
                ));
                run(fuzz.envs(jar.iter().map(|jar| ("TLA2TOOLS_JAR", jar))))
            };
            if let Err(error) = result {
                eprintln!("error: {error:#}");
                failed += 1;
            }
        }

        ensure!(
            failed == 0,
            "fuzzing failed for {failed} of the input kinds: the failing inputs are in target/fuzz"
        );
        Ok(())
    }
}
