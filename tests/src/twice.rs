//! Differential testing of the PlusCal back end against `pcal.trans`.
//!
//! A plain PlusCal algorithm is translated twice: by `pcal.trans` alone, and by `mpcal-build pluscal` followed by
//! `pcal.trans`. TLC must find the same states and the same verdict for both translations.

use std::fmt;
use std::fs;
use std::path::Path;

use mpcal_test_support::CommandExt;

use crate::states::States;
use crate::{Tools, mpcal_build, text};

/// The result of comparing two translations, or two model checkers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// `pcal.trans`, SANY or TLC rejects the original algorithm.
    NotPlain(String),
    /// `mpcal-build` rejects the algorithm.
    Refused(String),
    /// The TLA+ tools reject the output of `mpcal-build`.
    Broken(String),
    /// TLC cannot explore all states within the time limit.
    TooLarge,
    /// Both translations parse, but there is no configuration for model checking them.
    Parsed,
    /// Both sides have the same verdict and the same states. The payload is the number of states.
    Equal(usize),
    /// The states or the verdicts differ. The text describes how.
    Different(String),
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::NotPlain(output) => write!(f, "not plain PlusCal: {}", error_summary(output)),
            Verdict::Refused(output) => write!(f, "refused: {}", error_summary(output)),
            Verdict::Broken(output) => write!(f, "broken:\n{output}"),
            Verdict::TooLarge => write!(f, "too many states"),
            Verdict::Parsed => write!(f, "both are parsed; there is no configuration"),
            Verdict::Equal(states) => write!(f, "{states} states in both"),
            Verdict::Different(how) => write!(f, "different:\n{how}"),
        }
    }
}

/// Extracts the first error from a tool's output and joins up to five of its lines into one.
fn error_summary(output: &str) -> String {
    let starts = [
        "Unrecoverable error",
        "Semantic errors",
        "error[",
        "Error:",
        "***Parse Error",
    ];
    let from = output
        .lines()
        .skip_while(|l| !starts.iter().any(|s| l.contains(s)));
    from.map(str::trim)
        .filter(|l| !l.is_empty())
        .take(5)
        .collect::<Vec<_>>()
        .join(" ")
}

/// A comparison of the two translations of one module.
///
/// `original/NAME.tla` contains the plain algorithm, and `ours/NAME.tla` contains the same algorithm as an `--mpcal`
/// block. Each of the two subdirectories also contains the configuration.
#[derive(Clone, Copy, Debug)]
pub struct TranslationComparison<'t> {
    /// The TLA+ tools.
    pub tools: &'t Tools,
    /// The directory that contains `original` and `ours`.
    pub directory: &'t Path,
    /// The name of the module that contains the algorithm.
    pub name: &'t str,
    /// The name of the root module, which TLC checks.
    pub root: &'t str,
    /// The file name of the configuration, or the empty string if there is none.
    pub configuration: &'t str,
    /// The time limit for each of the two TLC runs, in seconds.
    pub seconds: u32,
}

impl TranslationComparison<'_> {
    /// Translates both modules and compares the results.
    ///
    /// # Panics
    /// If `mpcal-build` cannot be started.
    #[must_use]
    pub fn compare(&self) -> Verdict {
        let original = self.directory.join("original");
        let ours = self.directory.join("ours");
        let file = format!("{}.tla", self.name);
        if let Err(message) = self.tools.try_translate(&original, &file) {
            return Verdict::NotPlain(message);
        }
        let mut command = mpcal_build("pluscal");
        command.arg(&file).current_dir(&ours);
        for directory in std::env::var_os("TLA_LIBRARY")
            .iter()
            .flat_map(std::env::split_paths)
        {
            command.arg("--include").arg(directory);
        }
        let output = command.run();
        if !output.status.success() {
            // `pcal.trans` ignores most of the surrounding module, so ask SANY whether the original is valid at all.
            return match self.tools.try_parse(&original, &file) {
                Ok(()) => Verdict::Refused(text(&output)),
                Err(message) => Verdict::NotPlain(message),
            };
        }
        if let Err(message) = self.tools.try_translate(&ours, &file) {
            return Verdict::Broken(format!("{message}\n{}", region(&ours.join(file))));
        }
        if self.configuration.is_empty() {
            return match self.tools.try_parse(&ours, &file) {
                Ok(()) => Verdict::Parsed,
                Err(message) if self.tools.try_parse(&original, &file).is_ok() => {
                    Verdict::Broken(format!("{message}\n{}", region(&ours.join(file))))
                }
                Err(message) => Verdict::NotPlain(message),
            };
        }
        self.states(&original, &ours, &file)
    }

    fn states(&self, original: &Path, ours: &Path, file: &str) -> Verdict {
        let run = |directory: &Path| {
            self.tools.states(
                directory,
                &format!("{}.tla", self.root),
                self.configuration,
                self.seconds,
            )
        };
        let (output, expected) = run(original);
        let expected_outcome = outcome(&output);
        if expected_outcome == "unfinished" {
            return Verdict::TooLarge;
        }
        if expected.0.is_empty() {
            return Verdict::NotPlain(output);
        }
        let (output, actual) = run(ours);
        let actual_outcome = outcome(&output);
        if actual_outcome == "unfinished" {
            return Verdict::TooLarge;
        }

        // The time limit can kill TLC after it has reported a violation, and before it has flushed its dump.
        let has_same_violation =
            actual_outcome == expected_outcome && !matches!(actual_outcome, "none" | "evaluation");
        if actual.0.is_empty() && !has_same_violation {
            return Verdict::Broken(format!("{output}\n{}", region(&ours.join(file))));
        }
        // A search that stops at an error has visited an arbitrary subset of the states, so they are not compared.
        let difference = if expected_outcome == "none" {
            expected.difference(&actual)
        } else {
            None
        };
        if expected_outcome == actual_outcome && difference.is_none() {
            return Verdict::Equal(expected.0.len());
        }
        let difference = difference.unwrap_or_else(|| state_counts(&expected, &actual));
        Verdict::Different(format!(
            "error of the original: {expected_outcome}; of ours: {actual_outcome}\n{difference}\n{}",
            region(&ours.join(file))
        ))
    }
}

fn state_counts(one: &States, two: &States) -> String {
    format!("{} states versus {}", one.0.len(), two.0.len())
}

/// Classifies how a TLC run ended, as a word that is independent of the names in the translation.
pub(crate) fn outcome(output: &str) -> &'static str {
    // TLC also prints "No error has been found" when it reaches its time limit.
    if output.contains("states left on queue")
        && !output.contains(" 0 states left on queue")
        && !output.contains("Error:")
    {
        return "unfinished";
    }
    let patterns = [
        ("No error has been found", "none"),
        ("is violated", "invariant"),
        ("Error: Temporal propert", "property"),
        (
            "The first argument of Assert evaluated to FALSE",
            "assertion",
        ),
        ("Deadlock reached", "deadlock"),
        ("TLC threw an unexpected exception", "evaluation"),
        ("Error:", "evaluation"),
    ];
    patterns
        .iter()
        .find(|(text, _)| output.contains(text))
        .map_or("unfinished", |(_, word)| word)
}

/// Returns the PlusCal that `mpcal-build` wrote between the translation markers of the file at `path`.
fn region(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap_or_default();
    let from = text.split("BEGIN PLUSCAL TRANSLATION").nth(1).unwrap_or("");
    from.split("END PLUSCAL TRANSLATION")
        .next()
        .unwrap_or("")
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::outcome;

    #[test]
    fn timed_out_run_is_unfinished() {
        let output = |left: u32| {
            format!(
                "Model checking completed. No error has been found.\n9 states generated, {left} states left on queue.\n"
            )
        };
        assert_eq!(
            [outcome(&output(0)), outcome(&output(10))],
            ["none", "unfinished"]
        );
    }
}
