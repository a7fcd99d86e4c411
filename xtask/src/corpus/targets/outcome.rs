//! The result of one run of a checker, read from TLC's exit codes and output or from the report of `verify`.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A class of TLC's exit codes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Success,
    /// An assumption or postcondition is false or cannot be evaluated.
    Assumption,
    Deadlock,
    Safety,
    Liveness,
    Assertion,
    EvaluationError,
    /// The checker rejected the module, the configuration or the command line.
    NotAccepted,
    /// The checker ran out of a resource, panicked or was killed.
    Crash,
    Timeout,
}

impl Verdict {
    /// Returns `true` if the checker came to a conclusion about the model.
    pub(super) fn is_conclusive(self) -> bool {
        !matches!(self, Self::NotAccepted | Self::Crash | Self::Timeout)
    }

    /// Returns the name of the verdict, as the manifests of tlaplus/Examples spell it.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Success => "success",
            Self::Assumption => "assumption failure",
            Self::Deadlock => "deadlock failure",
            Self::Safety => "safety failure",
            Self::Liveness => "liveness failure",
            Self::Assertion => "assertion failure",
            Self::EvaluationError => "evaluation error",
            Self::NotAccepted => "not accepted",
            Self::Crash => "crash",
            Self::Timeout => "timeout",
        }
    }
}

/// The parts of the JSON report of `mpcal-build verify` that the steps use.
#[derive(Default, Deserialize)]
pub(super) struct Report {
    pub(super) complete: bool,
    pub(super) generated: u64,
    pub(super) distinct: u64,
    pub(super) error: Option<String>,
    pub(super) behaviour: Option<Vec<ReportedState>>,
}

/// A state of a counterexample in a [`Report`].
#[derive(Deserialize)]
pub(super) struct ReportedState {
    /// One equation in TLA+ for each variable.
    pub(super) state: Vec<String>,
}

/// The exit code, counts and time of a run.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Outcome {
    /// The exit code, or `None` if the process was killed.
    pub(super) code: Option<i32>,
    pub(super) is_timeout: bool,
    /// The wall-clock time of the whole process. After a timeout, this is the time limit.
    pub(super) seconds: f64,
    /// The CPU time of all threads, on Linux.
    pub(super) cpu_seconds: Option<f64>,
    /// The peak resident memory, on Linux.
    pub(super) peak_bytes: Option<u64>,
    /// The count in TLC's last progress line: distinct states in a search, and checked states in a simulation.
    pub(super) progress: Option<u64>,
    /// The number of states in TLC's counterexample.
    #[serde(default)]
    pub(super) trace_length: usize,
    pub(super) generated: Option<u64>,
    pub(super) distinct: Option<u64>,
    pub(super) depth: Option<u64>,
    /// `true` if TLC has announced a liveness check.
    pub(super) has_liveness: bool,
    /// The start of the first error message.
    pub(super) error: String,
    /// `true` if the result comes from an earlier invocation.
    #[serde(skip)]
    pub(super) is_cached: bool,
}

impl Outcome {
    /// Reads the last counts and the first error from a checker's output.
    pub(super) fn parse(output: &str) -> Self {
        let number = |word: &str| {
            word.trim_end_matches('.')
                .replace(',', "")
                .parse::<u64>()
                .ok()
        };
        let mut outcome = Self {
            has_liveness: output.contains("Implied-temporal checking"),
            ..Self::default()
        };
        for line in output.lines() {
            let words: Vec<_> = line.split(' ').take(10).collect();
            match words[..] {
                [generated, "states", "generated,", distinct, "distinct", ..] => {
                    (outcome.generated, outcome.distinct) = (number(generated), number(distinct));
                }
                ["The", "depth", "of", "the", "complete", .., "is", depth] => {
                    outcome.depth = number(depth)
                }
                ["State", index, ..] if index.ends_with(':') => outcome.trace_length += 1,
                ["Progress:", checked, "states", ..] => outcome.progress = number(checked),
                [first, ..] if first.starts_with("Progress(") => {
                    outcome.progress = line
                        .split_once(" distinct")
                        .and_then(|(before, _)| number(before.rsplit(' ').next()?));
                }
                _ => {}
            }
        }
        let is_error = |line: &str| {
            [
                "Error",
                "error",
                "*** Error",
                "***Parse",
                "tla-mc:",
                "thread '",
            ]
            .iter()
            .any(|start| line.starts_with(start))
        };
        let lines = output
            .lines()
            .skip_while(|line| !is_error(line))
            .map(str::trim)
            .filter(|line| !line.is_empty());
        outcome.error = lines
            .take(3)
            .collect::<Vec<_>>()
            .join(" ")
            .chars()
            .take(240)
            .collect();
        outcome
    }

    /// Returns the name of the invariant that TLC could not evaluate, if that has ended the run.
    pub(super) fn undefined_invariant(&self) -> Option<&str> {
        let rest = self.error.strip_prefix("Error: Evaluating invariant ")?;
        rest.split(' ').next()
    }

    /// Describes the wall-clock time and the CPU time.
    pub(super) fn times(&self) -> String {
        match self.cpu_seconds {
            Some(cpu_seconds) => format!("{:.2} s ({cpu_seconds:.2} s CPU)", self.seconds),
            None => format!("{:.2} s", self.seconds),
        }
    }

    pub(super) fn verdict(&self) -> Verdict {
        match self.code {
            _ if self.is_timeout => Verdict::Timeout,
            // TLC exits with 0 after some evaluation errors.
            Some(0) if self.error.starts_with("Error: ") => Verdict::EvaluationError,
            Some(0) => Verdict::Success,
            Some(10) => Verdict::Assumption,
            Some(11) => Verdict::Deadlock,
            Some(12) => Verdict::Safety,
            Some(13) => Verdict::Liveness,
            Some(14) => Verdict::Assertion,
            Some(255)
                if ["out of memory", "The search stopped"]
                    .iter()
                    .any(|text| self.error.contains(text)) =>
            {
                Verdict::Crash
            }
            // TLC has no code of its own for many evaluation errors, such as those in the initial predicate.
            Some(75..=77 | 255) => Verdict::EvaluationError,
            Some(1 | 2 | 150 | 151) => Verdict::NotAccepted,
            _ => Verdict::Crash,
        }
    }

    /// Returns `true` if both runs have the same verdict and, if they succeed, the same number of distinct states.
    /// After a violation the count depends on the order of the search.
    pub(super) fn agrees_with(&self, other: &Self) -> bool {
        self.verdict() == other.verdict()
            && (self.verdict() != Verdict::Success
                || self.distinct.unwrap_or(0) == other.distinct.unwrap_or(0))
    }
}

/// The alternate form, `{:#}`, includes the exit code and the error message.
impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.verdict().name())?;
        if let Some(distinct) = self.distinct {
            write!(formatter, ", {distinct} states")?;
        }
        write!(
            formatter,
            ", {:.2} s{}",
            self.seconds,
            if self.is_cached { " (cached)" } else { "" }
        )?;
        match self.code {
            Some(code) if code != 0 && formatter.alternate() => {
                write!(formatter, " [exit {code}: {}]", self.error)
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_final_counts_and_the_first_error() {
        let outcome = Outcome::parse(
            "Progress(2) at noon: 5 states generated, 4 distinct states found, 1 states left on queue.\n\
             Error: Deadlock reached.\n\
             1,200 states generated, 34 distinct states found, 0 states left on queue.\n\
             The depth of the complete state graph search is 7.\n",
        );
        assert_eq!(
            (outcome.generated, outcome.distinct, outcome.depth),
            (Some(1200), Some(34), Some(7))
        );
        assert_eq!(outcome.progress, Some(4));
        assert!(outcome.error.starts_with("Error: Deadlock reached."));
    }

    #[test]
    fn compares_counts_only_after_a_success() {
        let outcome = |code, distinct| Outcome {
            code: Some(code),
            distinct: Some(distinct),
            ..Outcome::default()
        };
        assert!(outcome(12, 1).agrees_with(&outcome(12, 2)));
        assert!(!outcome(0, 1).agrees_with(&outcome(0, 2)));
        assert!(!outcome(12, 1).agrees_with(&outcome(13, 1)));
    }
}
