//! Copies of this program for cargo to run. They stand in for rustdoc or wrap rustc.

use std::path::PathBuf;
use std::{env, fs};

use anyhow::Result;

use crate::repository::target_directory;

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
