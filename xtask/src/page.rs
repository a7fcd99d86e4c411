//! `cargo xtask page`: checks the source of the run page in `viewer`, and tests the page in headless Chromium.
//!
//! The npm scripts of that directory do the work. The two halves can run apart, because `prepare` needs no Rust build.

use std::env;
use std::path::{self, Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::{Args, Subcommand};

use crate::repository::{built, cargo, command, root, run, suite_cargo, target_directory};

/// The test that leaves the page of a failed simulation in cargo's temporary directory.
const SIMULATION_TEST: &str = "--test checker a_failed_simulation_writes_a_page";

/// The arguments of `cargo xtask page`.
#[derive(Args, Default)]
pub(crate) struct Page {
    #[command(subcommand)]
    part: Option<Part>,
}

#[derive(Subcommand)]
enum Part {
    /// Install the npm packages, run ESLint and tsc, and check that the committed bundle is up to date
    Prepare {
        /// Install Chromium with apt if it is missing, which needs root
        #[arg(long)]
        install_chromium: bool,
    },
    /// Run the browser tests, after `prepare`
    Test {
        /// The `mpcal-build` that writes the pages
        command: PathBuf,
        /// The page of a failed simulation [default: the one that `cargo xtask test --all` leaves in target/tmp]
        #[arg(long, value_name = "FILE")]
        simulation: Option<PathBuf>,
    },
}

impl Page {
    /// Runs the selected half, or both halves with the builds that they need.
    pub(crate) fn run(self) -> Result<()> {
        match self.part {
            Some(Part::Prepare { install_chromium }) => prepare(install_chromium),
            Some(Part::Test {
                command,
                simulation,
            }) => test(&command, simulation),
            None => {
                prepare(false)?;
                run(&mut suite_cargo(&format!(
                    "test --quiet --workspace {SIMULATION_TEST}"
                )))?;
                test(&build_command()?, None)
            }
        }
    }
}

fn npm(arguments: &str) -> Command {
    let mut npm = command("npm", arguments);
    npm.current_dir(root().join("viewer"));
    npm
}

fn install_packages() -> Result<()> {
    let install = || run(&mut npm("ci --ignore-scripts --loglevel=error"));

    // One lost connection can fail the installation.
    install()
        .or_else(|_| install())
        .context("the run page needs Node.js 26 or later, and npm")
}

fn build_command() -> Result<PathBuf> {
    run(&mut cargo("build --quiet --package mpcal-build"))?;
    Ok(path::absolute(built("mpcal-build".as_ref()))?)
}

fn prepare(install_chromium: bool) -> Result<()> {
    let has_chromium =
        || env::var_os("CHROMIUM").is_some() || command("chromium", "--version").output().is_ok();
    if install_chromium && !has_chromium() {
        for task in [
            "update",
            "install --yes --no-install-recommends chromium fonts-dejavu-core",
        ] {
            let mut apt = command(
                "apt-get",
                "-qq -o Acquire::Languages=none -o DPkg::Lock::Timeout=120",
            );
            run(apt
                .args(task.split(' '))
                .env("DEBIAN_FRONTEND", "noninteractive"))?;
        }
    }
    install_packages()?;
    run(&mut npm("run --silent check"))
}

fn test(command: &Path, simulation: Option<PathBuf>) -> Result<()> {
    let target = target_directory();
    let simulation = simulation.unwrap_or_else(|| target.join("tmp/simulation.html"));
    ensure!(
        command.is_file(),
        "{} does not exist: build it first",
        command.display()
    );
    ensure!(
        simulation.is_file(),
        "{} does not exist: `cargo test --workspace {SIMULATION_TEST}` writes the page of a failed simulation",
        simulation.display()
    );
    run(npm("test --silent --")
        .arg(path::absolute(command)?)
        .arg(path::absolute(simulation)?))
}

/// Exports the sequence diagram of a planted Raft bug to `file`.
pub(crate) fn draw_diagram(file: &Path) -> Result<()> {
    install_packages()?;
    run(npm("run --silent picture --")
        .arg(build_command()?)
        .arg(file))
}
