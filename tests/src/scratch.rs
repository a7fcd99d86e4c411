//! Temporary crates for compiling Rust code that a test generates at run time.
//!
//! A scratch crate links to the libraries that cargo has already built, so only the generated code is compiled.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use crate::programs::library;

/// A crate in the tests' temporary directory. It can use `mpcal_runtime`, `postcard`, `serde`, `serde_json` and `tokio`.
#[derive(Clone, Debug)]
pub struct Scratch {
    directory: PathBuf,
}

impl Scratch {
    /// Returns the crate `name` in the directory `temporary`, which is normally cargo's `CARGO_TARGET_TMPDIR`.
    #[must_use]
    pub fn new(temporary: &str, name: &str) -> Self {
        Self {
            directory: Path::new(temporary).join(name),
        }
    }

    /// Writes a file of the crate.
    ///
    /// # Panics
    /// If the file cannot be written.
    pub fn write(&self, file: &str, text: &str) {
        let path = self.directory.join(file);
        fs::create_dir_all(path.parent().expect("a file is in a directory"))
            .expect("a directory can be made");
        fs::write(path, text).expect("a file can be written");
    }

    /// Type-checks `src/main.rs` and returns rustc's output.
    #[must_use]
    pub fn check(&self) -> Output {
        self.rustc("--emit=metadata")
    }

    /// Compiles `src/main.rs` into the [executable](Self::program) and returns rustc's output.
    #[must_use]
    pub fn build(&self) -> Output {
        self.rustc("--emit=link")
    }

    /// Compiles `src/main.rs` without optimization, and returns its LLVM IR.
    ///
    /// # Panics
    /// If the crate does not compile.
    #[must_use]
    pub fn llvm_ir(&self) -> String {
        let output = self.rustc("--emit=llvm-ir");
        assert!(output.status.success(), "{}", crate::text(&output));
        fs::read_to_string(self.directory.join("main.ll")).expect("rustc has written the IR")
    }

    /// Runs rustc directly. For a crate outside the workspace, cargo would select other features and rebuild every
    /// dependency.
    fn rustc(&self, emit: &str) -> Output {
        let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
        for name in ["mpcal_runtime", "postcard", "serde", "serde_json", "tokio"] {
            rustc.arg(format!("--extern={name}={}", library(name).display()));
        }
        rustc
            .arg(mpcal_test_support::dependencies_argument())
            .args(["--edition=2021", emit, "src/main.rs"])
            .current_dir(&self.directory)
            .output()
            .expect("rustc runs")
    }

    /// Returns the path of the executable that [`build`](Self::build) produces.
    #[must_use]
    pub fn program(&self) -> PathBuf {
        self.directory.join("main")
    }
}
