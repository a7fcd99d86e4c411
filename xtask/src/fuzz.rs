//! `cargo xtask fuzz`: long-running differential fuzzing against TLC.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{ensure, Result};
use clap::ValueEnum;

use crate::repository::{cargo, run};
use crate::tools;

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
    /// Plain PlusCal algorithms; compares their states with and without this compiler
    Algorithms,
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
}

impl Fuzz {
    /// Fuzzes each kind of input for an equal share of the time. Returns `Err` if any result differs from TLC's.
    pub(crate) fn run(&self) -> Result<()> {
        let kinds = if self.kinds.is_empty() { Kind::value_variants() } else { &self.kinds };
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let (seed, count) = (self.seed.unwrap_or(now % 900_000), self.count.unwrap_or(u64::MAX));
        let jar = tools::jar()?;
        run(&mut cargo("build --quiet --locked --package mpcal-tests --bin fuzz"))?;
        let end = Instant::now() + Duration::from_secs(60 * self.minutes);
        let mut failed = 0;
        for (n, kind) in kinds.iter().enumerate() {
            let value = kind.to_possible_value().expect("no kind is hidden");
            let seconds = end.saturating_duration_since(Instant::now()).as_secs() / (kinds.len() - n) as u64;
            let fuzz = "run --quiet --locked --package mpcal-tests --bin fuzz --";
            let mut fuzz = cargo(&format!("{fuzz} {} {seed} {count} {seconds}", value.get_name()));
            failed += usize::from(run(fuzz.env("TLA2TOOLS_JAR", &jar)).is_err());
        }
        ensure!(failed == 0, "fuzzing failed for {failed} of the input kinds: the minimized inputs are in target/fuzz");
        Ok(())
    }
}
