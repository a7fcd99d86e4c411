//! This program in the place of rustdoc, so that it can change the arguments that cargo passes for doctests.

use std::process::Command;
use std::{env, fs};

use anyhow::{ensure, Result};

use crate::repository::target_directory;

/// The environment variable that makes this program run a crate's doctests as one executable.
pub(crate) const MERGE_DOCTESTS: &str = "XTASK_MERGE_DOCTESTS";

/// Makes `cargo` run this program as rustdoc. Tasks that run at the same time need different names.
pub(crate) fn install(cargo: &mut Command, name: &str) -> Result<()> {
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

    cargo.env("RUSTDOC", program);
    Ok(())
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
