//! One simulation by either checker, in a form that the steps can compare.

use std::fmt;
use std::time::Duration;

use anyhow::Result;

use super::checkers::{Checkers, Jvm};
use super::model::Model;
use super::outcome::{Outcome, Verdict};

/// The result of simulating a model with one seed on one thread.
pub(super) struct Simulation {
    pub(super) outcome: Outcome,
    /// The number of states in the counterexample, or `None` if no property was violated.
    pub(super) trace_length: Option<usize>,
    /// The reason why the run ended with neither a violation nor its time limit.
    pub(super) failure: Option<String>,
    step_count: u64,
}

impl Simulation {
    /// Runs `mpcal-build verify --simulate`.
    pub(super) fn ours(
        checkers: &Checkers,
        model: &Model,
        seed: u64,
        limit: Duration,
    ) -> Result<Self> {
        let flags = ["--simulate", "--seed", &seed.to_string()];
        let (outcome, report) = checkers.verify(model, &flags, limit)?;

        let is_violated = report
            .error
            .as_ref()
            .is_some_and(|error| error.contains("is violated"));
        let trace = report.behaviour.filter(|_| is_violated);
        Ok(Self {
            outcome,
            trace_length: trace.map(|states| states.len()),
            failure: report.error.filter(|_| !is_violated),
            step_count: report.generated,
        })
    }

    /// Runs TLC with `-simulate`, unless its result is cached.
    pub(super) fn tlc(
        checkers: &Checkers,
        model: &Model,
        seed: u64,
        limit: Duration,
    ) -> Result<Self> {
        let mut model = model.clone();
        model.flags = vec!["-simulate".to_owned(), "-seed".to_owned(), seed.to_string()];
        let outcome = checkers.tlc(&model, Jvm::Progress, limit)?;

        let is_violated = outcome.verdict() == Verdict::Safety;
        let has_failed = !is_violated && !outcome.is_timeout;
        Ok(Self {
            trace_length: is_violated.then_some(outcome.trace_length),
            failure: has_failed.then(|| format!("{outcome:#}")),
            // TLC counts all successors of each action that it takes, so this is an upper bound.
            step_count: outcome.progress.unwrap_or(0),
            outcome,
        })
    }

    /// Returns `true` if the run ended without a violation or a failure.
    pub(super) fn is_clean(&self) -> bool {
        self.trace_length.is_none() && self.failure.is_none()
    }

    /// Returns the time to the counterexample, which is infinite if the run found none.
    pub(super) fn seconds_to_find(&self) -> f64 {
        self.trace_length
            .map_or(f64::INFINITY, |_| self.outcome.seconds)
    }

    pub(super) fn steps_per_second(&self) -> f64 {
        self.step_count as f64 / self.outcome.seconds
    }
}

impl fmt::Display for Simulation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.failure, self.trace_length) {
            (Some(failure), _) => write!(formatter, "FAILED ({failure})")?,
            (None, Some(length)) => write!(formatter, "trace of {length} states")?,
            (None, None) => write!(formatter, "no violation")?,
        }
        write!(
            formatter,
            ", {}, {:.0} steps/s",
            self.outcome.times(),
            self.steps_per_second()
        )
    }
}
