//! One run of `mpcal-build verify`, as a group of processes that this task starts and watches.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::Session;
use super::network::Network;

/// A module and its configuration, with absolute paths.
pub(super) struct Model {
    pub(super) module: PathBuf,
    pub(super) configuration: PathBuf,
}

/// The running processes. Dropping the value kills them.
pub(super) struct Run<'s> {
    session: &'s Session,
    pub(super) children: Vec<Child>,
    start: Instant,
}

/// The result of a run.
pub(super) struct Outcome {
    /// The JSON report, or `Value::Null` if there is none.
    pub(super) report: Value,
    /// The exit code of each process, or `None` if a signal has ended it.
    pub(super) codes: Vec<Option<i32>>,
    /// The last line that process 0 has written to standard error.
    pub(super) message: String,
    pub(super) seconds: f64,
}

impl Outcome {
    pub(super) fn number(&self, pointer: &str) -> f64 {
        self.report
            .pointer(pointer)
            .and_then(Value::as_f64)
            .unwrap_or(0.0)
    }

    /// Returns the results that must not depend on the number of processes. The counts of a search that stops at a
    /// violation depend on its order.
    pub(super) fn essence(&self) -> String {
        let Value::Object(report) = &self.report else {
            return format!("no report: {}", self.message);
        };
        match (report["error"].as_str(), report["complete"] == true) {
            (Some(error), _) => format!(
                "{error}, in {} states",
                report["behaviour"].as_array().map_or(0, Vec::len)
            ),
            (None, true) => format!(
                "no error, {} distinct states, depth {}",
                report["distinct"], report["depth"]
            ),
            (None, false) => "incomplete".to_owned(),
        }
    }

    pub(super) fn has_verdict(&self) -> bool {
        self.report["complete"] == true || self.report["error"].is_string()
    }
}

impl<'s> Run<'s> {
    /// Starts `count` processes on `network`, or an ordinary search if `cluster` is `None`.
    pub(super) fn start(
        session: &'s Session,
        model: &Model,
        cluster: Option<(&Network, usize)>,
        flags: &[&str],
    ) -> Result<Self> {
        let texts = cluster
            .map(|(network, count)| network.hosts(count))
            .transpose()?
            .unwrap_or_default();
        let mut run = Self {
            session,
            children: Vec::new(),
            start: Instant::now(),
        };
        for process in 0..cluster.map_or(1, |(_, count)| count) {
            let mut command = cluster.map_or_else(
                || Command::new(&session.checker),
                |(network, _)| network.command(process, &session.checker),
            );
            command
                .args(["verify", "--message-format", "json", "--config"])
                .args([&model.configuration, &model.module]);
            if let Some(text) = texts.get(process) {
                let hosts = session.directory.join(format!("{process}.hosts"));
                fs::write(&hosts, text)?;
                command.arg("--hosts").arg(&hosts).args([
                    "--process",
                    &process.to_string(),
                    "--connect-timeout",
                    "30",
                ]);
            }
            let output =
                |extension| File::create(session.directory.join(format!("{process}.{extension}")));
            command.args(flags).current_dir(&session.directory);
            command
                .stdin(Stdio::null())
                .stdout(output("json")?)
                .stderr(output("log")?);
            run.children.push(
                command
                    .spawn()
                    .with_context(|| format!("cannot run {}", session.checker.display()))?,
            );
        }
        Ok(run)
    }

    /// Waits until all processes have exited, and returns `true`, or until `limit` has passed.
    pub(super) fn wait_for(&mut self, limit: Duration) -> Result<bool> {
        let start = Instant::now();
        let mut last_note = Instant::now();
        loop {
            let mut is_over = true;
            for child in &mut self.children {
                is_over &= child.try_wait()?.is_some();
            }
            if is_over || start.elapsed() >= limit {
                return Ok(is_over);
            }
            ensure!(
                Instant::now() < self.session.end,
                "the time limit was reached: raise `--minutes`"
            );
            if last_note.elapsed() > Duration::from_secs(15) {
                last_note = Instant::now();
                println!("    {}", self.last_message());
            }
            std::thread::sleep(Duration::from_millis(5).max(start.elapsed() / 1000));
        }
    }

    fn last_message(&self) -> String {
        let log = fs::read_to_string(self.session.directory.join("0.log")).unwrap_or_default();
        log.lines().last().unwrap_or_default().to_owned()
    }

    /// Waits for the end of the run.
    pub(super) fn finish(mut self) -> Result<Outcome> {
        self.wait_for(Duration::MAX)?;
        let seconds = self.start.elapsed().as_secs_f64();
        let report = serde_json::from_slice(&fs::read(self.session.directory.join("0.json"))?)
            .unwrap_or_default();
        let codes = self
            .children
            .iter_mut()
            .map(|child| Ok(child.wait()?.code()))
            .collect::<Result<_>>()?;
        Ok(Outcome {
            report,
            codes,
            message: self.last_message(),
            seconds,
        })
    }
}

impl Drop for Run<'_> {
    fn drop(&mut self) {
        for child in &mut self.children {
            // A process that has already exited needs no signal.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
