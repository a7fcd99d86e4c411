//! A crate that is made while a test runs, for Rust that is generated then. It shares what is built with the
//! tests, so only the generated code itself is compiled.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use crate::programs::library;

/// A crate in the directory for temporary files of the tests. It can use `mpcal_runtime` and `tokio`.
#[derive(Clone, Debug)]
pub struct Scratch {
    directory: PathBuf,
}

impl Scratch {
    /// A crate of that name; `temporary` is what cargo calls `CARGO_TARGET_TMPDIR`.
    #[must_use]
    pub fn new(temporary: &str, name: &str) -> Self {
        Self { directory: Path::new(temporary).join(name) }
    }

    /// Writes a file of the crate.
    ///
    /// # Panics
    /// If it cannot be written.
    pub fn write(&self, file: &str, text: &str) {
        let path = self.directory.join(file);
        fs::create_dir_all(path.parent().expect("a file is in a directory")).expect("a directory can be made");
        fs::write(path, text).expect("a file can be written");
    }

    /// Checks `src/main.rs`.
    #[must_use]
    pub fn check(&self) -> Output {
        self.rustc("--emit=metadata")
    }

    /// Makes the [program](Self::program) of `src/main.rs`.
    #[must_use]
    pub fn build(&self) -> Output {
        self.rustc("--emit=link")
    }

    /// Cargo would choose other features for a crate outside the workspace, and compile all dependencies again.
    fn rustc(&self, emit: &str) -> Output {
        let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
        for name in ["mpcal_runtime", "tokio"] {
            rustc.arg(format!("--extern={name}={}", library(name).display()));
            rustc.arg(format!("-Ldependency={}", library(name).with_file_name("").display()));
        }
        rustc.args(["--edition=2021", emit, "src/main.rs"]).current_dir(&self.directory).output().expect("rustc runs")
    }

    /// The program, once it is built.
    #[must_use]
    pub fn program(&self) -> PathBuf {
        self.directory.join("main")
    }
}
