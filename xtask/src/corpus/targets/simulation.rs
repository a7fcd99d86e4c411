//! One simulation by either checker, in a form that the steps can compare.

use std::fmt;
use std::time::Duration;

use anyhow::Result;

use super::checkers::{Checkers, Jvm};
use super::model::Model;
use super::outcome::{Outcome, ReportedState, Verdict};
use super::replay;
use super::session::Session;

/// The result of simulating a model with one seed on one thread.
pub(super) struct Simulation {
    pub(super) outcome: Outcome,
    /// The number of states in the counterexample, or `None` if no property was violated.
    pub(super) trace_length: Option<usize>,
    /// The reason why the run ended with neither a violation nor its time limit.
    pub(super) failure: Option<String>,
    /// `true` if the counterexample ends in a state in which an invariant has no value, instead of being false.
    pub(super) is_undefined: bool,
    /// The states of our counterexample, or those that lead to our failure.
    states: Vec<ReportedState>,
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
        let states = report.behaviour.unwrap_or_default();
        Ok(Self {
            outcome,
            trace_length: is_violated.then_some(states.len()),
            failure: report.error.filter(|_| !is_violated),
            is_undefined: false,
            states,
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

        let is_undefined = outcome.undefined_invariant().is_some();
        let is_violated = outcome.verdict() == Verdict::Safety || is_undefined;
        let has_failed = !is_violated && !outcome.is_timeout;
        Ok(Self {
            trace_length: is_violated.then_some(outcome.trace_length),
            failure: has_failed.then(|| format!("{outcome:#}")),
            is_undefined,
            states: Vec::new(),
            // TLC counts all successors of each action that it takes, so this is an upper bound.
            step_count: outcome.progress.unwrap_or(0),
            outcome,
        })
    }

    /// Counts our failure to evaluate an invariant as a finding, if TLC takes the same steps and then fails alike.
    pub(super) fn confirm_failure(&mut self, session: &Session<'_>, model: &Model) -> Result<()> {
        let Some(failure) = &mut self.failure else {
            return Ok(());
        };
        let Some((invariant, _)) = failure.split_once(" has no value") else {
            return Ok(());
        };

        let tlc = replay::in_tlc(session, model, &self.states)?;
        if tlc.undefined_invariant() == Some(invariant) && tlc.trace_length == self.states.len() {
            self.failure = None;
            self.trace_length = Some(tlc.trace_length);
            self.is_undefined = true;
        } else {
            failure.push_str(&format!("; TLC's replay differs: {tlc:#}"));
        }
        Ok(())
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
        if self.is_undefined {
            write!(formatter, " to an invariant that TLC cannot evaluate")?;
        }
        write!(
            formatter,
            ", {}, {:.0} steps/s",
            self.outcome.times(),
            self.steps_per_second()
        )
    }
}
