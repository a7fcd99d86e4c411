//! The workspace's test targets, divided into the two tiers.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::Value;

use crate::repository::{cargo, root, stdout};

/// The integration tests of the first tier, longest first.
///
/// None belongs to `mpcal-tests`, `tests/deployment` or raftkv, which take minutes to compile. Unit tests are absent
/// because they compile their whole crate again.
const FIRST: [&str; 10] = [
    // The runtime.
    "mpcal-runtime/tests/library/main.rs",
    // The command and the model checker.
    "mpcal-build/tests/configuration.rs",
    // A cluster of generated nodes on mpcal-raft.
    "examples/scheduler/tests/kills.rs",
    // Build scripts.
    "mpcal-build/tests/crates.rs",
    // The macro, and rustc's errors for wrong bindings.
    "tests/macros/tests/ui.rs",
    "tests/macros/tests/warnings.rs",
    "mpcal-macros/tests/inputs.rs",
    // The compiler.
    "mpcal-compiler/tests/compilation.rs",
    "mpcal-compiler/tests/fingerprint.rs",
    "mpcal-compiler/tests/remedies.rs",
];

/// A cargo target whose tests `cargo test --workspace` runs.
pub(super) struct Target {
    pub(super) name: String,
    /// The root source file, relative to the repository.
    pub(super) source: String,
    is_integration_test: bool,
}

/// All test targets. The second tier is whatever the first does not name, so a new target cannot be forgotten.
pub(super) struct Tiers {
    pub(super) first: Vec<Target>,
    pub(super) second: Vec<Target>,
}

impl Tiers {
    /// Reads the targets from the manifests.
    pub(super) fn read() -> Result<Self> {
        let metadata = stdout(&mut cargo("metadata --no-deps --format-version=1"))?;
        let metadata: Value = serde_json::from_str(&metadata)?;
        let packages = metadata["packages"]
            .as_array()
            .context("cargo lists the packages")?;
        let targets = packages
            .iter()
            .filter_map(|package| package["targets"].as_array())
            .flatten();

        let mut second = Vec::new();
        for target in targets.filter(|target| target["test"] == true) {
            second.push(Target {
                name: target["name"]
                    .as_str()
                    .context("a target has a name")?
                    .to_owned(),
                source: source(target).context("a target has a source file")?,
                is_integration_test: target["kind"][0] == "test",
            });
        }
        second.sort_by(|a, b| a.source.cmp(&b.source));

        let mut first = Vec::new();
        for source in FIRST {
            let index = second.iter().position(|target| target.source == source);
            let index =
                index.with_context(|| format!("{source} is no test target: update {}", file!()))?;
            first.push(second.remove(index));
        }
        Ok(Self { first, second })
    }

    /// Describes what a run without `--all` leaves out.
    pub(super) fn describe_second(&self) -> String {
        let directories: BTreeSet<&str> = self
            .second
            .iter()
            .filter_map(|target| target.source.split('/').next())
            .collect();
        format!(
            "the doctests, the tests that need TLC or z3, and {} test executables in {}; `cargo xtask test --all` runs them",
            self.second.len(),
            Vec::from_iter(directories).join(", ")
        )
    }
}

/// Returns the names of all integration tests in the workspace.
pub(crate) fn integration_tests() -> Result<BTreeSet<String>> {
    let Tiers { first, second } = Tiers::read()?;
    let targets = first.into_iter().chain(second);
    Ok(targets
        .filter(|target| target.is_integration_test)
        .map(|target| target.name)
        .collect())
}

/// Returns the root source file of a target in cargo's JSON, relative to the repository.
pub(super) fn source(target: &Value) -> Option<String> {
    let source = Path::new(target["src_path"].as_str()?);
    let source = source.strip_prefix(root()).unwrap_or(source);
    Some(source.to_string_lossy().replace('\\', "/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `--test NAME` selects that name in every package.
    #[test]
    fn the_first_tier_builds_no_target_of_the_second() {
        let tiers = Tiers::read().unwrap();
        for target in &tiers.second {
            let is_selected = tiers.first.iter().any(|first| first.name == target.name);
            assert!(!is_selected, "rename {}", target.source);
        }
    }
}
