//! TLC as the fuzzer's oracle. One JVM checks many specifications, because starting it takes longer than a check.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use mpcal_test_support::{Process, java};

use super::outcome::Outcome;
use crate::repository::root;

/// The number of checks after which a JVM is replaced, to free the memory and the files that TLC leaks.
const CHECKS_PER_JVM: u32 = 500;

pub(super) struct Tlc {
    jar: PathBuf,
    /// The directory into which TLC unpacks its standard modules.
    scratch: PathBuf,
    /// The running `Batch.java`.
    jvm: Option<Process>,
    check_count: u32,
}

impl Tlc {
    pub(super) fn new(jar: PathBuf, scratch: PathBuf) -> Self {
        Self {
            jar,
            scratch,
            jvm: None,
            check_count: 0,
        }
    }

    /// Checks the specification in `directory` on the shared JVM.
    pub(super) fn check(&mut self, directory: &Path) -> Result<Outcome> {
        if self.check_count.is_multiple_of(CHECKS_PER_JVM) {
            self.stop();
            let mut java = self.java()?;
            java.arg(root().join("xtask/java/Batch.java"))
                .stdin(Stdio::piped())
                .stdout(Stdio::piped());
            self.jvm = Some(Process::spawn(&mut java).context("cannot run java")?);
        }
        self.check_count += 1;

        let jvm = self.jvm.as_mut().expect("the first check starts a JVM");
        jvm.send(&directory.to_string_lossy())?;

        let answer = jvm.lines().recv().unwrap_or_default();
        let code = answer
            .trim()
            .parse()
            .context("the JVM has ended without an answer")?;
        Ok(Outcome::of_tlc(
            Some(code),
            &fs::read_to_string(directory.join("tlc.txt"))?,
        ))
    }

    /// Checks the specification in `directory` with TLC's own command.
    pub(super) fn check_alone(&self, directory: &Path) -> Result<Outcome> {
        let output = self
            .java()?
            .args(["tlc2.TLC", "-noGenerateSpecTE", "M"])
            .current_dir(directory)
            .output()?;
        fs::write(directory.join("tlc.txt"), &output.stdout)?;
        Ok(Outcome::of_tlc(
            output.status.code(),
            &String::from_utf8_lossy(&output.stdout),
        ))
    }

    fn java(&self) -> Result<Command> {
        fs::create_dir_all(&self.scratch)?;

        let mut java = java(&self.jar, &self.scratch);
        java.args([
            "-Xmx512m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-XX:+DisableExplicitGC",
        ]);
        Ok(java)
    }

    fn stop(&mut self) {
        // Waiting closes the JVM's input, which ends it. Leftover files only waste space.
        let _ = self.jvm.take().map(|mut jvm| jvm.wait());
        let _ = fs::remove_dir_all(&self.scratch);
    }
}

impl Drop for Tlc {
    fn drop(&mut self) {
        self.stop();
    }
}
