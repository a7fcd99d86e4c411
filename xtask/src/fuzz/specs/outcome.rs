//! The result of a check, in the terms that both checkers share.

use serde_json::Value;

/// A class of results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// A complete search has found no error among this many distinct states.
    Success(u64),
    Deadlock,
    /// An invariant or a property is violated.
    Violation,
    /// An expression cannot be evaluated, or an assertion has failed.
    Error,
    /// The checker has rejected its input, stopped early or crashed.
    Inconclusive,
}

impl Outcome {
    /// Classifies TLC's exit code and output.
    pub(super) fn of_tlc(code: Option<i32>, output: &str) -> Self {
        match code {
            // TLC exits with 0 after some evaluation errors.
            Some(0) if output.contains("Error: ") => Self::Error,
            Some(0) => {
                let before = output
                    .rsplit_once(" distinct states found")
                    .map_or("", |(before, _)| before);
                let count = before
                    .rsplit(' ')
                    .next()
                    .and_then(|count| count.parse().ok());
                count.map_or(Self::Inconclusive, Self::Success)
            }
            Some(11) => Self::Deadlock,
            Some(12 | 13) => Self::Violation,
            Some(14 | 75..=77 | 255) => Self::Error,
            _ => Self::Inconclusive,
        }
    }

    /// Classifies the exit code and the JSON report of `verify`. An error in the initial predicate has no report.
    pub(super) fn of_verify(code: Option<i32>, report: &Value) -> Self {
        match (code, report["error"].as_str()) {
            (Some(0), None) if report["complete"] == true => report["distinct"]
                .as_u64()
                .map_or(Self::Inconclusive, Self::Success),
            (Some(1), Some("deadlock")) => Self::Deadlock,
            (Some(1), Some(message)) if message.ends_with(" is violated") => Self::Violation,
            (Some(1), _) => Self::Error,
            _ => Self::Inconclusive,
        }
    }

    pub(super) fn is_failure(self) -> bool {
        matches!(self, Self::Deadlock | Self::Violation | Self::Error)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Success(_) => "success",
            Self::Deadlock => "deadlock",
            Self::Violation => "violation",
            Self::Error => "evaluation error",
            Self::Inconclusive => "none",
        }
    }
}
