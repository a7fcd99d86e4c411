//! The compilation of many generated modules into one program.
//!
//! rustc is called directly, on the libraries that cargo built for this executable. Unoptimized crates reuse the
//! instances of generics in their dependencies, so every later batch depends on the first.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use anyhow::{Context, Result, ensure};
use mpcal_test_support::{dependencies_argument, profile_directory};

const LIBRARY: &str = "mpcal_deployment_fuzz";

pub(crate) struct BatchRunner {
    /// The directory of cargo's outputs, such as `target/debug`.
    profile: PathBuf,
    /// The directory for the batches, which is removed at the end.
    scratch: PathBuf,
    pub(crate) reports: PathBuf,
    has_first: bool,
}

impl BatchRunner {
    pub(crate) fn new() -> Result<Self> {
        let profile = profile_directory();
        let reports = profile.with_file_name("fuzz").join("deployments");
        let scratch = reports.join(format!("build-{}", std::process::id()));

        fs::create_dir_all(&scratch)
            .with_context(|| format!("cannot create {}", scratch.display()))?;
        Ok(Self {
            profile,
            scratch,
            reports,
            has_first: false,
        })
    }

    /// Compiles the `modules`, each given by its seed and its Rust. Returns the path of the program.
    pub(crate) fn compile(&mut self, modules: &[(u64, String)]) -> Result<PathBuf> {
        let mut text = format!(
            "extern crate self as mpcal_runtime;\nextern crate self as mpcal_raft;\n\
             use {LIBRARY}::{{generated, run_batch, wire, ReplicatedLog}};\n"
        );
        if self.has_first {
            text += "extern crate first;\n";
        }

        let mut entries = String::new();
        for (seed, rust) in modules {
            fs::write(self.scratch.join(format!("m{seed}.rs")), rust)?;
            text += &format!("mod m{seed};\n");
            entries += &format!("({seed}, wire::<m{seed}::Variables>), ");
        }
        text += &format!(
            "pub fn main() {{ run_batch(&[{entries}], {:?}) }}\n",
            self.reports
        );

        if !std::mem::replace(&mut self.has_first, true) {
            self.rustc("first", "rlib", &text)?;
            text = "extern crate first;\nfn main() { first::main() }\n".to_owned();
        }
        self.rustc("batch", "bin", &text)?;
        Ok(self
            .scratch
            .join("batch")
            .with_extension(env::consts::EXE_EXTENSION))
    }

    fn rustc(&self, name: &str, crate_type: &str, text: &str) -> Result<()> {
        let source = self.scratch.join(format!("{name}.rs"));
        fs::write(&source, text)?;

        let library = self.profile.join(format!("lib{LIBRARY}.rlib"));
        let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or("rustc".into()));
        rustc.args([
            "--edition=2021",
            "--cap-lints=allow",
            "-Cstrip=symbols",
            "-Cembed-bitcode=no",
        ]);
        rustc.args([
            "--crate-type",
            crate_type,
            "--extern",
            &format!("{LIBRARY}={}", library.display()),
        ]);
        rustc
            .arg(dependencies_argument())
            .arg("-L")
            .arg(&self.scratch)
            .arg("--out-dir")
            .arg(&self.scratch)
            .arg(source);

        ensure!(
            rustc.status().context("cannot run rustc")?.success(),
            "the generated Rust does not compile"
        );
        Ok(())
    }
}

/// Runs the program of a batch, and returns its output.
pub(crate) fn run(program: &Path) -> Result<String> {
    let output = Command::new(program)
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run the batch")?;
    ensure!(
        output.status.success(),
        "the batch failed: {}",
        output.status
    );
    Ok(String::from_utf8(output.stdout)?)
}

impl Drop for BatchRunner {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.scratch);
    }
}
