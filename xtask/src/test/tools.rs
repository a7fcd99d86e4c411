//! The external programs that some tests of the second tier need.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::totals::Totals;
use crate::repository::command;
use crate::tools;

/// An external program.
#[derive(Clone, Copy, Debug)]
pub(super) enum Tool {
    Etcdctl,
    Git,
    Openssl,
    Tlc,
    Z3,
}

impl Tool {
    /// Returns the name of the job that runs this tool's tests in the sources that begin with `start`.
    pub(super) fn job_name(self, start: &str) -> String {
        format!("{start} with {self:?}").to_lowercase()
    }
}

/// The tools that were found or downloaded.
#[derive(Default)]
pub(super) struct Available {
    pub(super) jar: Option<OsString>,
    pub(super) z3: Option<PathBuf>,
    path_with_etcdctl: Option<OsString>,
    has_git: bool,
    has_openssl: bool,
}

impl Available {
    /// Finds or downloads the tools, and notes in `totals` which are missing. If they `are_required`, that is an error.
    pub(super) fn find(are_required: bool, totals: &mut Totals) -> Result<Self> {
        let jar = totals.unless_missing("TLC", jar());
        let z3 = totals.unless_missing("z3", tools::z3());
        let [has_git, has_openssl] = ["git", "openssl"].map(|name| {
            let version = command(name, "version")
                .output()
                .context("it is not on the PATH");
            totals.unless_missing(name, version).is_some()
        });
        ensure!(
            !are_required || totals.left_out.is_empty(),
            "cannot run {}",
            totals.left_out.join(", or ")
        );

        // Only systems with apt can download etcdctl, so it is never required.
        let path_with_etcdctl = totals.unless_missing("etcdctl", tools::path_with_etcdctl());
        Ok(Self {
            jar,
            z3,
            path_with_etcdctl,
            has_git,
            has_openssl,
        })
    }

    /// Sets the variables that only the tests of `tool` need. Returns `false` if the tool is missing.
    pub(super) fn provide(&self, tool: Tool, command: &mut Command) -> Result<bool> {
        Ok(match tool {
            Tool::Etcdctl => {
                command.envs(self.path_with_etcdctl.iter().map(|path| ("PATH", path)));
                self.path_with_etcdctl.is_some()
            }
            Tool::Tlc => {
                // The standard modules in the jar are enough input to compare the parser with SANY.
                if let Some(jar) = &self.jar {
                    command.env("TLA_CORPUS", tools::standard_modules(jar.as_ref())?);
                }
                self.jar.is_some()
            }
            Tool::Git => self.has_git,
            Tool::Openssl => self.has_openssl,
            Tool::Z3 => self.z3.is_some(),
        })
    }
}

/// Returns the path of `tla2tools.jar`, or `Err` if Java is missing or the jar cannot be downloaded.
pub(crate) fn jar() -> Result<OsString> {
    // Without a JDK, macOS has a `java` that starts and fails.
    let java = command("java", "-version").output();
    ensure!(
        java.is_ok_and(|output| output.status.success()),
        "Java is not installed"
    );
    Ok(tools::jar()?.into())
}
