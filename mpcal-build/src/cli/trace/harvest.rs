//! `mpcal-build trace harvest`: runs a program repeatedly with random pauses, to collect step logs of different
//! interleavings.

use std::ffi::OsString;
use std::fs;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread::sleep;
use std::time::Duration;

use super::super::files::print;
use super::super::{Exit, MessageFormat, report};
use super::read;

/// Run a system repeatedly with random pauses, and keep the step logs of distinct runs.
///
/// The program is suspended and resumed at random times to vary its interleavings. The logs of a run are kept if its
/// steps, or the values that they read and wrote, differ from those of every earlier run. They are also kept if the
/// command fails.
///
/// Exits with 1 if the command fails in any run.
#[derive(clap::Args)]
#[command(after_help = "\
Example:
  # In the checkout, collect the logs of 20 runs, then validate those of run 7
  mpcal-build trace harvest -n 20 -- cargo run -p dqueue -- --items 5
  mpcal-build trace check examples/dqueue/dqueue.tla harvest/7")]
pub(super) struct Harvest {
    /// The number of times to run the command.
    #[arg(short = 'n', long, value_name = "N", default_value_t = 20)]
    runs: usize,
    /// The directory for the step logs. Each run gets a numbered subdirectory.
    #[arg(long, value_name = "DIR", default_value = "harvest")]
    directory: PathBuf,
    /// The command to run, with its arguments. It must terminate by itself.
    #[arg(last = true, required = true)]
    command: Vec<OsString>,
}

impl Harvest {
    pub(super) fn run(&self, format: MessageFormat) -> Result<Exit, Exit> {
        let mut distinct_runs = Vec::new();
        let mut exit = Exit::Success;
        for run in 1..=self.runs {
            let directory = self.directory.join(run.to_string());
            let status = self.run_once(&directory);
            let status = status
                .map_err(|e| report::error(format, Some(&directory), &e.to_string(), None))?;
            let mut recording = read(std::slice::from_ref(&directory), format)?;
            recording
                .processes
                .sort_by_key(|process| (process.archetype.clone(), process.id.to_string()));
            let steps = |step: &mpcal_check::trace::Step| (step.label.clone(), step.accesses());
            let all = recording
                .processes
                .iter()
                .map(|process| process.steps.iter().map(steps).collect::<Vec<_>>());
            let all = all.collect::<Vec<_>>();
            let count = recording.len();
            let same = distinct_runs
                .iter()
                .find(|(_, other)| *other == all)
                .map(|(first, _)| *first);
            let line = match same {
                _ if !status.success() => {
                    exit = Exit::Failure;
                    format!("run {run}: {count} steps; the command failed: {status}\n")
                }
                Some(first) => {
                    fs::remove_dir_all(&directory).map_err(|e| {
                        report::error(format, Some(&directory), &e.to_string(), None)
                    })?;
                    format!("run {run}: same as run {first}\n")
                }
                None => format!("run {run}: {count} steps\n"),
            };
            if same.is_none() {
                distinct_runs.push((run, all));
            }
            print(&line, format)?;
        }
        Ok(exit)
    }

    /// Runs the user's command once, and returns its exit status. The command is paused and resumed at random times, to
    /// vary its interleavings.
    ///
    /// The command writes its step logs to the directory `logs`, which must not exist yet.
    fn run_once(&self, logs: &Path) -> io::Result<ExitStatus> {
        if logs.exists() {
            return Err(io::Error::new(
                io::ErrorKind::AlreadyExists,
                "the directory exists from an earlier harvest; remove it or pass another `--directory`",
            ));
        }
        fs::create_dir_all(logs)?;
        let [program, arguments @ ..] = &self.command[..] else {
            return Err(io::ErrorKind::InvalidInput.into());
        };
        let logs = logs.canonicalize()?;
        let mut command = Command::new(program);
        let started = command
            .args(arguments)
            .env("MPCAL_STEP_LOG", &logs)
            .stdout(Stdio::null())
            .spawn();
        let mut child = started.inspect_err(|_| drop(fs::remove_dir(&logs)))?;
        loop {
            if let Some(status) = child.try_wait()? {
                return Ok(status);
            }
            sleep(random_duration(20));
            signal(&child, "-STOP");
            sleep(random_duration(5));
            signal(&child, "-CONT");
        }
    }
}

/// Returns a random duration of less than `max_millis` milliseconds.
fn random_duration(max_millis: u64) -> Duration {
    Duration::from_micros(RandomState::new().build_hasher().finish() % (1000 * max_millis))
}

/// Sends a signal to the child with the `kill` program. Does nothing on a platform without that program.
fn signal(child: &Child, name: &str) {
    let _ = Command::new("kill")
        .args([name, &child.id().to_string()])
        .stderr(Stdio::null())
        .status();
}
