//! The verdict on a mutant.

use std::fmt;

/// The result of testing a mutant.
pub(crate) enum MutantOutcome {
    /// A test detected the mutant. The string names the test.
    Killed(String),
    /// No test detected the mutant. The string is the reason from `mutants.toml`, if that is expected.
    Survived(Option<String>),
    /// The test never ran the mutated function, so the mutant did not cause its result.
    NotReached,
    DoesNotCompile,
    /// The test fails without the mutant too, so it cannot detect anything.
    BrokenTest,
}

impl MutantOutcome {
    pub(super) fn is_acceptable(&self) -> bool {
        matches!(self, Self::Killed(_) | Self::Survived(Some(_)))
    }
}

impl fmt::Display for MutantOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Killed(by) => write!(f, "killed by {by}"),
            Self::Survived(Some(reason)) => write!(f, "survives: {reason}"),
            Self::Survived(None) => f.write_str("SURVIVED"),
            Self::NotReached => f.write_str("THE TEST DOES NOT RUN THE MUTATED FUNCTION"),
            Self::DoesNotCompile => f.write_str("DOES NOT COMPILE"),
            Self::BrokenTest => f.write_str("THE TEST DOES NOT PASS WITHOUT THE MUTANT"),
        }
    }
}
