//! Test executables that are built from the copy of the sources.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::{sources, switches};
use crate::repository::{cargo, command, copy_environment};

/// The compiled tests of one cargo target.
pub(super) struct Executable {
    program: PathBuf,
    /// The directory of its package.
    directory: PathBuf,
}

impl Executable {
    /// Builds the target that the arguments `target` select. Prints the errors and returns `None` if that fails.
    pub(super) fn build(target: &str) -> Result<Option<Self>> {
        // Selecting the whole workspace gives all targets the same features, so they share their libraries.
        let arguments = format!(
            "test --no-run --locked --workspace {target} --message-format=json-render-diagnostics"
        );
        let output = cargo_in_copy(&arguments)
            .output()
            .context("cannot run cargo")?;
        if !output.status.success() {
            eprintln!("{}", String::from_utf8_lossy(&output.stderr));
            return Ok(None);
        }

        let mut built = Vec::new();
        for message in serde_json::Deserializer::from_slice(&output.stdout).into_iter() {
            built.extend(Self::of(&message?));
        }
        ensure!(
            built.len() == 1,
            "`{target}` selects {} targets in the workspace, but must select one",
            built.len()
        );
        Ok(built.pop())
    }

    fn of(message: &Value) -> Option<Self> {
        let manifest = Path::new(message["manifest_path"].as_str()?);
        (message["profile"]["test"] == true).then_some(Self {
            program: message["executable"].as_str()?.into(),
            directory: manifest.parent()?.to_owned(),
        })
    }

    /// Switches to a copy of the program, which later builds do not overwrite.
    pub(super) fn preserve(&mut self) -> Result<()> {
        let copy = self.program.with_extension("original");
        if copy != self.program {
            fs::copy(&self.program, &copy)?;
            self.program = copy;
        }
        Ok(())
    }

    /// Returns a command that runs the tests at full size, and kills them after `limit`.
    pub(super) fn command(&self, limit: Duration) -> Command {
        let mut tests = command("timeout", &format!("--signal=KILL {}", limit.as_secs()));
        copy_environment(&cargo_in_copy(""), &mut tests);
        tests
            .arg(&self.program)
            .current_dir(&self.directory)
            .env("CARGO_MANIFEST_DIR", &self.directory);
        tests
    }
}

fn cargo_in_copy(arguments: &str) -> Command {
    let mut cargo = cargo(arguments);
    sources::in_copy(&mut cargo);

    // A build script that saw a switch would leave mutated code for all later runs.
    cargo.env_remove(switches::VARIABLE);
    // By default the slow tests check only a sample of their inputs, which may miss the mutant.
    cargo.env("MPCAL_NIGHTLY", "1").env("SEEDS", "700");
    // A rebuilt mutant changes little, and release builds are not incremental by default.
    cargo.env("CARGO_INCREMENTAL", "1");
    // As in `suite_cargo`, this keeps a library's hash independent of the selected targets.
    cargo.env("CARGO_PROFILE_DEV_LTO", "false");
    cargo
}
