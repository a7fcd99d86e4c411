//! The build of the test suite, as cargo's JSON messages describe it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::cpu::{self, Table};
use super::targets::{self, Target};
use super::wrapper::Wrapper;
use crate::repository::copy_environment;

/// The large libraries that build scripts and tests share because of `tests/features`.
const SHARED_LIBRARIES: [&str; 2] = ["mpcal_compiler", "mpcal_runtime"];

/// A successful build.
pub(super) struct Build {
    artifacts: Vec<Value>,
    /// The number of distinct warnings.
    pub(super) warning_count: usize,
    pub(super) duration: Duration,
    pub(super) cpu: Table,
}

impl Build {
    /// Runs a cargo command that builds the `selected` tests, and prints each warning and error once. Other tests among
    /// the command's targets get no executable.
    pub(super) fn run(mut cargo: Command, selected: &[Target]) -> Result<Self> {
        let sources: Vec<&str> = selected.iter().map(|test| test.source.as_str()).collect();
        let wrapper = Wrapper::install(&mut cargo, &sources)?;
        cargo.arg("--message-format=json").stdout(Stdio::piped());

        let start = Instant::now();
        let mut child = cargo.spawn().context("cannot run cargo")?;
        let output = io::read_to_string(child.stdout.take().context("the output is piped")?)?;
        let (status, total_time) = cpu::wait(child)?;
        let mut messages: Vec<Value> = serde_json::Deserializer::from_str(&output)
            .into_iter()
            .collect::<Result<_, _>>()?;

        // A library and its unit tests have the same warnings.
        let diagnostics: BTreeSet<&str> = messages
            .iter()
            .filter_map(|message| message["message"]["rendered"].as_str())
            .collect();
        for diagnostic in &diagnostics {
            println!("{diagnostic}");
        }
        ensure!(status.success(), "the tests do not compile");

        let mut cpu = wrapper.times()?;
        let rest = total_time.saturating_sub(cpu.total());
        cpu.add("cargo, and the runs of all build scripts", rest);

        let warning_count = diagnostics.len();
        messages.retain(|message| message["reason"] == "compiler-artifact");
        Ok(Self {
            artifacts: messages,
            warning_count,
            duration: start.elapsed(),
            cpu,
        })
    }

    /// Returns the executable of each target, or `Err` if cargo has skipped one.
    pub(super) fn executables(&self, targets: &[Target]) -> Result<Vec<TestExecutable>> {
        let mut built: Vec<_> = self
            .artifacts
            .iter()
            .filter_map(TestExecutable::of)
            .collect();
        let take = |target: &Target| {
            let index = built.iter().position(|test| test.source == target.source);
            let index = index
                .with_context(|| format!("cargo did not build the tests of {}", target.source))?;
            Ok(built.swap_remove(index))
        };
        targets.iter().map(take).collect()
    }

    /// Warns if the compiler or the runtime was compiled twice, and lists the features that may be the cause.
    pub(super) fn warn_of_duplicates(&self) {
        let mut builds: BTreeMap<&str, Vec<&Value>> = BTreeMap::new();
        for artifact in &self.artifacts {
            let is_library =
                artifact["target"]["kind"][0] == "lib" && artifact["profile"]["test"] == false;
            if let Some(package) = artifact["package_id"].as_str().filter(|_| is_library) {
                builds.entry(package).or_default().push(artifact);
            }
        }
        builds.retain(|_, artifacts| artifacts.len() > 1);

        let is_duplicated = |name: &str| {
            let mut artifacts = builds.values().flatten();
            artifacts.any(|artifact| artifact["target"]["name"] == name)
        };
        let Some(library) = SHARED_LIBRARIES
            .into_iter()
            .find(|name| is_duplicated(name))
        else {
            return;
        };

        println!(
            "warning: {library} was compiled twice; unify its dependencies in tests/features/Cargo.toml:"
        );
        for artifacts in builds.values() {
            let first = &artifacts[0]["features"];
            let second = &artifacts[1]["features"];
            if first != second {
                println!("  {}: {first} and {second}", artifacts[0]["target"]["name"]);
            }
        }
    }
}

/// The compiled tests of one cargo target.
pub(super) struct TestExecutable {
    /// The target's root source file, relative to the repository.
    pub(super) source: String,
    program: PathBuf,
    directory: PathBuf,
    package: String,
}

impl TestExecutable {
    fn of(artifact: &Value) -> Option<Self> {
        // A benchmark has the profile of a test, and a program has the same target as its unit tests.
        if artifact["profile"]["test"] != true || artifact["target"]["test"] != true {
            return None;
        }

        let manifest = Path::new(artifact["manifest_path"].as_str()?);
        Some(Self {
            source: targets::source(&artifact["target"])?,
            program: artifact["executable"].as_str()?.into(),
            directory: manifest.parent()?.to_owned(),
            package: package_name(artifact["package_id"].as_str()?).to_owned(),
        })
    }

    /// Returns a command that runs the tests as `cargo` would. Some tests call cargo, and must inherit its settings to
    /// reuse the build.
    pub(super) fn command(&self, cargo: &Command) -> Command {
        let mut command = Command::new(&self.program);
        copy_environment(cargo, &mut command);
        command
            .current_dir(&self.directory)
            .env("CARGO_MANIFEST_DIR", &self.directory)
            .env("CARGO_PKG_NAME", &self.package);
        command
    }
}

/// Returns the name in a package id, which ends in `NAME#VERSION` or in `DIRECTORY#NAME@VERSION`.
fn package_name(id: &str) -> &str {
    id.rsplit(['/', '#', '@']).nth(1).unwrap_or(id)
}
