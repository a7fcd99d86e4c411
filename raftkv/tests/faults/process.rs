//! Child processes that log to a file and end with the test, and the directory that holds their files.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};

use anyhow::{Context, Result};

/// The number of lines of a log that an error message quotes.
const QUOTED_LINES: usize = 8;

/// A child process. Dropping it kills the process.
pub struct Process {
    child: mpcal_test_support::Process,
    log: PathBuf,
}

impl Process {
    /// Starts `command`, and appends its output to the file `log`.
    ///
    /// The process does not inherit the variables that could point it at another cluster or at a proxy.
    pub fn spawn(command: &mut Command, log: PathBuf) -> Result<Self> {
        for (name, _) in std::env::vars_os() {
            let upper = name.to_string_lossy().to_uppercase();
            let is_setting = ["ETCD_", "RAFTKV_", "PATRONI", "PG", "KUBE"]
                .iter()
                .any(|start| upper.starts_with(start));
            if is_setting || upper.ends_with("_PROXY") {
                command.env_remove(name);
            }
        }
        let output = File::options().create(true).append(true).open(&log)?;
        command
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output);
        let child = mpcal_test_support::Process::spawn(command)
            .with_context(|| format!("cannot run {}", command.get_program().display()))?;
        Ok(Self { child, log })
    }

    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns the exit status, or `None` while the process runs.
    pub fn status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child can be waited for")
    }

    /// Returns an error that quotes the log if the process has exited.
    pub fn ensure_running(&mut self) -> Result<()> {
        let Some(status) = self.status() else {
            return Ok(());
        };
        let log = String::from_utf8_lossy(&fs::read(&self.log)?).into_owned();
        let lines: Vec<_> = log.lines().collect();
        let end = lines[lines.len().saturating_sub(QUOTED_LINES)..].join("\n");
        anyhow::bail!(
            "a process has ended ({status}); the end of {} is:\n{end}",
            self.log.display()
        )
    }

    /// Sends a signal, such as `STOP`, unless the process has exited.
    pub fn signal(&mut self, signal: &str) {
        if self.status().is_none() {
            self.child.signal(signal);
        }
    }

    /// Allows or blocks writes to files by changing the file size limit. Returns `true` on success.
    pub fn set_writable(&mut self, is_writable: bool) -> bool {
        let limit = if is_writable {
            "--fsize=unlimited"
        } else {
            "--fsize=0:unlimited"
        };
        let mut prlimit = Command::new("prlimit");
        prlimit.args(["--pid", &self.id().to_string(), limit]);
        self.status().is_none() && prlimit.output().is_ok_and(|output| output.status.success())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.child.stop();
        // libfaketime removes its shared memory only on a clean exit.
        for name in ["faketime_shm_", "sem.faketime_sem_"] {
            let _ = fs::remove_file(format!("/dev/shm/{name}{}", self.id()));
        }
    }
}

/// Runs `test` with a new directory, which is removed afterwards unless the test fails.
///
/// # Panics
/// If the test returns an error.
pub fn in_directory(test: impl AsyncFnOnce(&Path) -> Result<()>) {
    let directory = tempfile::Builder::new()
        .prefix("raftkv-faults-")
        .tempdir()
        .expect("a directory can be made");
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build();
    if let Err(error) = runtime
        .expect("the runtime starts")
        .block_on(test(directory.path()))
    {
        panic!(
            "{error:#}\nthe logs and data are in {}",
            directory.keep().display()
        );
    }
}
