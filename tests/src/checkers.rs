//! One model explored by TLC and by `mpcal-build verify`: the same verdict, and the same states, compared one by one.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::states::States;
use crate::twice::{outcome, Verdict};
use crate::{text, Tools};

/// On one thread, on two, and with levels and states in files as soon as can be.
const WAYS: [&[&str]; 3] = [&["--threads", "1"], &["--threads", "2"], &["--threads", "2", "--memory", "1kB"]];

/// Both checkers.
#[derive(Clone, Copy, Debug)]
pub struct Checkers<'c> {
    /// The tools of TLA+.
    pub tools: &'c Tools,
    /// The command `mpcal-build`.
    pub command: &'c str,
    /// The time that TLC has.
    pub seconds: u32,
}

impl Checkers<'_> {
    /// Gives a module with a block to the command, and one with its TLA+ to TLC. Each has `config` beside it.
    ///
    /// # Panics
    /// If the command does not run.
    #[must_use]
    pub fn compare(&self, model: &Path, translated: &Path, config: &str) -> Verdict {
        if let Err(said) = self.verify(model, config, &["--max-states", "1"]) {
            return Verdict::Refused(said);
        }
        let directory = translated.parent().expect("a file is in a directory");
        // Which of several symmetric states stands for the others is up to each checker.
        let is_symmetric = fs::read_to_string(directory.join(config))
            .is_ok_and(|text| text.lines().any(|line| line.trim_start().starts_with("SYMMETRY")));
        let (said, expected) = self.tools.states(directory, crate::name(translated), config, self.seconds);
        match outcome(&said) {
            "unfinished" => return Verdict::TooLarge,
            "evaluation" if expected.0.is_empty() => return Verdict::NotPlain(said),
            _ => {}
        }
        let difference = |way: &[&str]| {
            let found = match self.verify(model, config, &[way, &["--dump", "own.dump"]].concat()) {
                Ok(found) => found,
                Err(said) => return Some(said),
            };
            match found["error"].as_str() {
                None if outcome(&said) == "none" && is_symmetric => difference_in_number(&found, &expected),
                None if outcome(&said) == "none" => difference(&model.with_file_name("own.dump"), &found, &expected),
                // A run that ends with an error has seen some of the states only, in whatever order.
                Some(error) if is_same_error(error, &said) => None,
                error => Some(format!("{error:?}, where TLC says\n{said}")),
            }
        };
        let different = WAYS.into_iter().find_map(|way| Some(format!("{way:?}: {}", difference(way)?)));
        different.map_or(Verdict::Equal(expected.0.len()), Verdict::Different)
    }

    /// The result of the command, or why it has none.
    fn verify(&self, model: &Path, config: &str, more: &[&str]) -> Result<Value, String> {
        let mut command = Command::new(self.command);
        command.args(["verify", "--message-format", "json", "--allow-deadlock", "--config", config]).args(more);
        for library in std::env::var_os("TLA_LIBRARY").iter().flat_map(std::env::split_paths) {
            command.arg("--include").arg(library);
        }
        let output = command.arg(model).current_dir(model.with_file_name("")).output().expect("the command runs");
        serde_json::from_slice(&output.stdout).map_err(|_| {
            let said = text(&output);
            let mut problems = said.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let error = problems.find(|problem| problem["severity"] == "error");
            format!("Error: {}", error.as_ref().and_then(|error| error["message"].as_str()).unwrap_or(&said))
        })
    }
}

fn is_same_error(error: &str, said: &str) -> bool {
    match error.split(' ').collect::<Vec<_>>()[..] {
        [kind, name, "is", "violated"] => {
            said.contains(&format!("{name} is violated")) || kind == "property" && outcome(said) == "property"
        }
        _ => matches!(outcome(said), "assertion" | "evaluation"),
    }
}

/// We do not write `stack`, so states that differ in nothing else are only counted; TLC has no `pc` where it never changes.
fn difference(dump: &Path, found: &Value, expected: &States) -> Option<String> {
    let own = States::parse(&fs::read_to_string(dump).unwrap_or_default());
    let mut names = expected.names();
    names.remove("stack");
    // Outside of its procedure we do not know a variable whose initial value mentions another one.
    let count = |name: &String| own.0.iter().filter(|state| state.contains_key(name)).count();
    names.retain(|name| [0, own.0.len()].contains(&count(name)));
    own.only(&names).difference(&expected.only(&names)).or_else(|| difference_in_number(found, expected))
}

fn difference_in_number(found: &Value, expected: &States) -> Option<String> {
    let (own, count) = (&found["distinct"], expected.0.len());
    (*own != count).then(|| format!("{own} states, where TLC has {count}"))
}
