//! The entries of `mutants.toml`.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{fmt, fs};

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;

use crate::repository::root;

pub(super) const LIST: &str = "xtask/mutants.toml";

#[derive(Deserialize)]
struct List {
    mutant: Vec<Mutant>,
}

/// A deliberate bug: a text replacement in one source file, and the test that must detect it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Mutant {
    /// A description of the bug, which also identifies the mutant.
    pub(super) name: String,
    pub(super) file: PathBuf,
    /// The text to replace, which must occur exactly once in `file`.
    text: String,
    /// The replacement for `text`.
    becomes: String,
    pub(super) found_by: Test,
    /// The texts that a generated model needs to expose the bug, if the deployment fuzzer can detect it.
    pub(super) fuzzed_with: Option<Vec<String>>,
    /// The number of seeds for a simulation test, if detecting the bug takes more than the default.
    pub(super) seeds: Option<u32>,
    /// The reason why no test can detect the bug, if the mutant is expected to survive.
    pub(super) survives: Option<String>,
    /// Whether the mutant needs a separate build although it is in the body of a Rust function.
    #[serde(default)]
    pub(super) rebuild: bool,
    /// The unmodified text of `file`.
    #[serde(skip)]
    pub(super) source: String,
}

impl Mutant {
    /// Returns `source` with the bug.
    pub(super) fn apply(&self, source: &str) -> String {
        source.replace(&self.text, &self.becomes)
    }

    /// Returns `true` if `parts` is empty, or if the name or the file contains one of them.
    pub(super) fn matches(&self, parts: &[String]) -> bool {
        let file = self.file.to_string_lossy();
        let contains = |part: &String| self.name.contains(part) || file.contains(part);
        parts.is_empty() || parts.iter().any(contains)
    }
}

/// Reads all mutants. Returns `Err` if one does not apply to its file.
pub(super) fn read() -> Result<Vec<Mutant>> {
    let mut list: List = toml::from_str(&fs::read_to_string(root().join(LIST))?).context(LIST)?;

    let mut names = BTreeSet::new();
    for mutant in &mut list.mutant {
        let name = &mutant.name;
        ensure!(names.insert(name), "{name}: two mutants have this name");

        mutant.source =
            fs::read_to_string(root().join(&mutant.file)).with_context(|| name.clone())?;
        let count = mutant.source.matches(&mutant.text).count();
        ensure!(
            count == 1,
            "{name}: `text` occurs {count} times in {}, but must occur once",
            mutant.file.display()
        );
    }
    Ok(list.mutant)
}

/// A selection of tests in one executable, written as arguments of `cargo test`.
#[derive(Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(try_from = "String")]
pub(super) struct Test {
    written: String,
    /// The package, if these are the unit tests of its library.
    pub(super) library: Option<String>,
    /// The arguments that select the profile and the target, in the copy of the sources.
    pub(super) target: String,
    pub(super) filter: String,
}

impl TryFrom<String> for Test {
    type Error = anyhow::Error;

    fn try_from(written: String) -> Result<Self> {
        let (profile, selection) = written.split_once("-p ").unwrap_or_default();
        let words: Vec<_> = selection.split_whitespace().collect();
        let (library, target, filter) = match words[..] {
            [package, "--lib", filter] => (
                Some(package.to_owned()),
                format!("--test {package}"),
                filter,
            ),
            [_, kind @ ("--test" | "--bin"), name, filter] => {
                (None, format!("{kind} {name}"), filter)
            }
            _ => {
                bail!("expected `[--release] -p PACKAGE (--lib | --test NAME | --bin NAME) FILTER`")
            }
        };

        Ok(Self {
            target: format!("{profile}{target}"),
            filter: filter.to_owned(),
            library,
            written,
        })
    }
}

impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.written)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_entry_is_valid() {
        assert!(!read().unwrap().is_empty());
    }

    #[test]
    fn a_test_names_one_target() {
        let arguments = |written: &str| Test::try_from(written.to_owned()).map(|test| test.target);

        assert_eq!(arguments("-p a --lib b::").unwrap(), "--test a");
        assert_eq!(
            arguments("--release -p a --test b c").unwrap(),
            "--release --test b"
        );
        assert!(arguments("-p a b").is_err());
    }
}
