//! The workspace's test targets and Cargo examples, as its manifests declare them.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::Value;

use crate::repository::{cargo, root, stdout};

/// A cargo target whose tests `cargo test --workspace` runs.
pub(super) struct Target {
    pub(super) name: String,
    /// The root source file, relative to the repository.
    pub(super) source: String,
    is_integration_test: bool,
}

/// The targets that the suite can build.
pub(super) struct Targets {
    /// The test targets, sorted by source.
    pub(super) tests: Vec<Target>,
    /// The names of the Cargo examples.
    pub(super) examples: Vec<String>,
}

impl Targets {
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

        let mut tests = Vec::new();
        let mut examples = Vec::new();
        for target in targets {
            let name = target["name"].as_str().context("a target has a name")?;
            if target["kind"][0] == "example" {
                examples.push(name.to_owned());
            }
            if target["test"] == true {
                tests.push(Target {
                    name: name.to_owned(),
                    source: source(target).context("a target has a source file")?,
                    is_integration_test: target["kind"][0] == "test",
                });
            }
        }
        tests.sort_by(|a, b| a.source.cmp(&b.source));
        Ok(Self { tests, examples })
    }
}

/// Returns the names of all integration tests in the workspace.
pub(crate) fn integration_tests() -> Result<BTreeSet<String>> {
    let targets = Targets::read()?.tests.into_iter();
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
