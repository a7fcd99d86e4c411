//! Differential testing of `mpcal-build verify` against TLC, and of its reductions.
//!
//! Both checkers explore one model. They must reach the same verdict and the same set of states.

use std::fs;
use std::path::Path;

use mpcal_test_support::CommandExt;
use serde_json::Value;

use crate::states::States;
use crate::twice::{Verdict, outcome};
use crate::{Tools, mpcal_build, text};

/// The options with which `verify` is run: one thread, two threads, and a memory limit so low that the frontier and the
/// visited set spill to disk at once.
const VERIFY_OPTIONS: [&[&str]; 3] = [
    &["--threads", "1"],
    &["--threads", "2"],
    &["--threads", "2", "--memory", "1kB"],
];

/// The two model checkers to compare: TLC and `mpcal-build verify`.
#[derive(Clone, Copy, Debug)]
pub struct Checkers<'c> {
    /// The TLA+ tools.
    pub tools: &'c Tools,
    /// TLC's time limit, in seconds.
    pub seconds: u32,
}

impl Checkers<'_> {
    /// Checks `model` with `mpcal-build verify` and its TLA+ translation `translated` with TLC, and compares the
    /// results.
    ///
    /// A configuration file named `config` must be next to each of the two modules.
    ///
    /// # Panics
    /// If `mpcal-build` cannot be started.
    #[must_use]
    pub fn compare(&self, model: &Path, translated: &Path, config: &str) -> Verdict {
        if let Err(output) = self.verify(model, config, &["--max-states", "1"]) {
            return Verdict::Refused(output);
        }
        let directory = translated.parent().expect("a file is in a directory");
        // Under symmetry reduction the checkers may pick different representatives, so only state counts are
        // comparable.
        let is_symmetric = fs::read_to_string(directory.join(config)).is_ok_and(|text| {
            text.lines()
                .any(|line| line.trim_start().starts_with("SYMMETRY"))
        });
        let (output, expected) =
            self.tools
                .states(directory, crate::name(translated), config, self.seconds);
        match outcome(&output) {
            "unfinished" => return Verdict::TooLarge,
            "evaluation" if expected.0.is_empty() => return Verdict::NotPlain(output),
            _ => {}
        }
        let difference = |options: &[&str]| {
            let report =
                match self.verify(model, config, &[options, &["--dump", "own.dump"]].concat()) {
                    Ok(report) => report,
                    Err(output) => return Some(output),
                };
            match report["error"].as_str() {
                None if outcome(&output) == "none" && is_symmetric => {
                    difference_in_number(&report, &expected)
                }
                None if outcome(&output) == "none" => {
                    difference(&model.with_file_name("own.dump"), &report, &expected)
                }
                // A search that stops at an error has visited an arbitrary subset of the states, so they are not
                // compared.
                Some(error) if is_same_error(error, &output) => None,
                error => Some(format!(
                    "`verify` reports {error:?}, but TLC reports\n{output}"
                )),
            }
        };
        let different = VERIFY_OPTIONS
            .into_iter()
            .find_map(|options| Some(format!("{options:?}: {}", difference(options)?)));
        different.map_or(Verdict::Equal(expected.0.len()), Verdict::Different)
    }

    /// Runs `mpcal-build verify` and returns its JSON report, or `Err` with the error message if it prints no report.
    fn verify(
        &self,
        model: &Path,
        config: &str,
        extra_arguments: &[&str],
    ) -> Result<Value, String> {
        let mut command = mpcal_build("verify --message-format json --allow-deadlock --config");
        command.arg(config).args(extra_arguments);
        for library in std::env::var_os("TLA_LIBRARY")
            .iter()
            .flat_map(std::env::split_paths)
        {
            command.arg("--include").arg(library);
        }
        let output = command
            .arg(model)
            .current_dir(model.with_file_name(""))
            .run();
        serde_json::from_slice(&output.stdout).map_err(|_| {
            let printed = text(&output);
            let mut problems = printed
                .lines()
                .filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let error = problems.find(|problem| problem["severity"] == "error");
            format!(
                "Error: {}",
                error
                    .as_ref()
                    .and_then(|error| error["message"].as_str())
                    .unwrap_or(&printed)
            )
        })
    }
}

/// Returns `true` if the `error` that `verify` reported is the kind of error in TLC's output.
fn is_same_error(error: &str, tlc_output: &str) -> bool {
    match error.split(' ').collect::<Vec<_>>()[..] {
        [kind, name, "is", "violated"] => {
            tlc_output.contains(&format!("{name} is violated"))
                || kind == "property" && outcome(tlc_output) == "property"
        }
        _ => matches!(outcome(tlc_output), "assertion" | "evaluation"),
    }
}

/// Compares the states in `dump` with TLC's states and describes the first difference, if any.
///
/// `verify` does not dump `stack`, so states that differ only in `stack` are compared by count. TLC's states have no
/// `pc` if it never changes.
fn difference(dump: &Path, report: &Value, expected: &States) -> Option<String> {
    let dumped = States::parse(&fs::read_to_string(dump).unwrap_or_default());
    let mut names = expected.names();
    names.remove("stack");
    // Skip variables that only some states have: if a procedure variable's initial value mentions another variable,
    // `verify` has no value for it outside the procedure.
    let count = |name: &String| {
        dumped
            .0
            .iter()
            .filter(|state| state.contains_key(name))
            .count()
    };
    names.retain(|name| [0, dumped.0.len()].contains(&count(name)));
    dumped
        .only(&names)
        .difference(&expected.only(&names))
        .or_else(|| difference_in_number(report, expected))
}

fn difference_in_number(report: &Value, expected: &States) -> Option<String> {
    let distinct = &report["distinct"];
    let count = expected.0.len();
    (*distinct != count).then(|| format!("`verify` finds {distinct} states, but TLC finds {count}"))
}

/// Asserts that `--reduce` keeps the verdict of a model in `directory`, and its counterexample if that is finite.
pub fn assert_reduce_agrees(directory: &Path, module: &str, config: &str) {
    let search = |flags: &str| {
        let arguments = format!(
            "verify --threads 1 --allow-deadlock --message-format json --config {config} {flags} {module}"
        );
        let output = mpcal_build(&arguments).run_in(directory);
        serde_json::from_slice::<Value>(&output.stdout).expect("the output is JSON")
    };

    let full = search("");
    let reduced = search("--reduce");
    assert_eq!(reduced["error"], full["error"], "{module}");

    // The report does not tell a behaviour that stutters from the violation of an action property.
    let error = full["error"].as_str().unwrap_or_default();
    if !error.starts_with("property ") {
        assert_eq!(reduced["behaviour"], full["behaviour"], "{module}");
    }
}
