//! Copies of this program for cargo to run. In the place of rustdoc, one changes the arguments for doctests.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

use anyhow::{ensure, Result};

use crate::repository::target_directory;

/// The environment variable that makes this program run a crate's doctests as one executable.
pub(crate) const MERGE_DOCTESTS: &str = "XTASK_MERGE_DOCTESTS";

/// Makes `cargo` run this program as rustdoc. Tasks that run at the same time need different names.
pub(crate) fn install(cargo: &mut Command, name: &str) -> Result<()> {
    cargo.env("RUSTDOC", copy(name)?);
    Ok(())
}

/// Returns the path of a new copy of this program. Tasks that run at the same time need different names.
pub(crate) fn copy(name: &str) -> Result<PathBuf> {
    let directory = target_directory().join("stand-in");
    fs::create_dir_all(&directory)?;

    // Cargo may replace the running program while it builds the workspace.
    let program = directory
        .join(name)
        .with_extension(env::consts::EXE_EXTENSION);
    if program.exists() {
        fs::remove_file(&program)?;
    }
    let current = env::current_exe()?;
    fs::hard_link(&current, &program).or_else(|_| fs::copy(&current, &program).map(drop))?;
    Ok(program)
}

/// Runs the doctests in the 2024 edition. In earlier editions, rustdoc compiles and links each example separately.
pub(crate) fn run_merged_doctests() -> Result<()> {
    let arguments = env::args_os().skip(1).map(|argument| {
        if argument == "--edition=2021" {
            "--edition=2024".into()
        } else {
            argument
        }
    });

    let status = Command::new("rustdoc").args(arguments).status()?;
    ensure!(status.success(), "rustdoc failed: {status}");
    Ok(())
}
