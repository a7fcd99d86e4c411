//! Runs `mpcal-build`, TLC and tla-mc as processes with one worker and a time limit, and caches TLC's results.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use std::{env, thread};

use anyhow::{Context, Result, ensure};
use mpcal_test_support::java;

use super::model::{Model, read_lossy};
use super::outcome::{Outcome, Report, Verdict};
use crate::cluster::cpu_time;
use crate::corpus::inputs::{COMMUNITY, LIBRARY, OVERRIDES, RECENT_JAR, TLA_MC};
use crate::repository::peak_bytes;

/// The Java property that enables action composition in TLC. Some models assume that it is set.
const COMPOSITION: &str = "-Dtlc2.tool.impl.Tool.cdot=true";

/// The time that `verify` gets after its own time limit to print its report.
const GRACE_PERIOD: Duration = Duration::from_secs(30);

/// The settings of the JVM that runs TLC.
#[derive(Clone, Copy)]
pub(super) enum Jvm {
    /// Settings that start quickly, for runs of which only the verdict matters.
    QuickStart,
    /// The settings that TLC recommends, for runs that are timed.
    Recommended,
    /// The recommended settings with a progress line every second, for runs that are measured at their time limit.
    Progress,
}

impl Jvm {
    fn flags(self) -> &'static [&'static str] {
        match self {
            Self::QuickStart => &[
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Xshare:auto",
                "-XX:-UsePerfData",
            ],
            Self::Recommended => &["-XX:+UseParallelGC"],
            Self::Progress => &["-XX:+UseParallelGC", "-Dtlc2.TLC.progressInterval=1"],
        }
    }
}

/// The executables that the steps compare.
pub(super) struct Checkers {
    /// A copy of `mpcal-build`, which a build during a long comparison cannot replace.
    pub(super) ours: PathBuf,
    inputs: BTreeMap<&'static str, OsString>,
    /// The parent of each run's temporary directory.
    runs: PathBuf,
    run_count: AtomicUsize,
    cache: PathBuf,
    ignores_cache: bool,
    /// The hash of TLC's jars.
    tlc_hash: u64,
}

impl Checkers {
    pub(super) fn new(
        checker: &Path,
        inputs: BTreeMap<&'static str, OsString>,
        runs: PathBuf,
        cache: PathBuf,
        ignores_cache: bool,
    ) -> Result<Self> {
        let mut hasher = DefaultHasher::new();
        for jar in [RECENT_JAR, OVERRIDES]
            .iter()
            .filter_map(|name| inputs.get(name))
        {
            fs::read(jar)
                .with_context(|| format!("cannot read {}", jar.display()))?
                .hash(&mut hasher);
        }
        fs::create_dir_all(&runs)?;
        fs::create_dir_all(&cache)?;
        let ours = runs
            .join("mpcal-build")
            .with_extension(env::consts::EXE_EXTENSION);
        fs::copy(checker, &ours).with_context(|| format!("cannot copy {}", checker.display()))?;
        Ok(Self {
            ours,
            inputs,
            runs,
            run_count: AtomicUsize::new(0),
            cache,
            ignores_cache,
            tlc_hash: hasher.finish(),
        })
    }

    /// Returns the path of an input that the step has declared.
    pub(super) fn input(&self, name: &str) -> &Path {
        Path::new(
            self.inputs
                .get(name)
                .expect("a step uses only the inputs that it declares"),
        )
    }

    /// Checks `model` with `mpcal-build as-tlc`.
    pub(super) fn ours(&self, model: &Model, limit: Duration) -> Result<Outcome> {
        self.check(model, limit, |temporary| {
            let mut command = Command::new(&self.ours);
            command
                .env(LIBRARY, self.input(LIBRARY))
                .env("NO_COLOR", "1");
            command
                .args(["as-tlc", COMPOSITION, "-metadir"])
                .arg(temporary.join("states"))
                .args(&model.flags);
            command
        })
    }

    /// Checks `model` with `mpcal-build verify` and `flags`. A missing report becomes a report with an error.
    pub(super) fn verify(
        &self,
        model: &Model,
        flags: &[&str],
        limit: Duration,
    ) -> Result<(Outcome, Report)> {
        let (outcome, output) = self.execute(limit.saturating_add(GRACE_PERIOD), |_| {
            let mut command = Command::new(&self.ours);
            command
                .args(["verify", "--threads", "1", "--message-format", "json"])
                .args(["--max-time", &limit.as_secs().to_string()])
                .args(flags)
                .arg("--config")
                .arg(&model.configuration)
                .arg(&model.module)
                .current_dir(&model.directory);
            command
        })?;

        let report = output
            .lines()
            .find_map(|line| serde_json::from_str(line).ok());
        let last_line = output.lines().last().unwrap_or_default();
        let report = report.unwrap_or_else(|| Report {
            error: Some(format!("no report; the last output was: {last_line}")),
            ..Report::default()
        });
        Ok((outcome, report))
    }

    /// Checks `model` with the interpreter of tla-mc, which takes none of the model's flags.
    pub(super) fn tla_mc(&self, model: &Model, limit: Duration) -> Result<Outcome> {
        self.check(model, limit, |temporary| {
            let mut command = Command::new(self.input(TLA_MC));
            for directory in self.libraries() {
                command.arg("-lib").arg(directory);
            }
            command.arg("-metadir").arg(temporary.join("states"));
            command
        })
    }

    /// Checks `model` with TLC, unless the cache has a result that is valid for `limit`.
    pub(super) fn tlc(&self, model: &Model, jvm: Jvm, limit: Duration) -> Result<Outcome> {
        ensure!(
            !model.runs_commands()?,
            "{} runs commands, so it must not be given to TLC",
            model.name
        );
        let entry = self.cache_entry(model, jvm, limit)?;
        let seconds = limit.as_secs_f64();
        let cached = fs::read(&entry)
            .ok()
            .and_then(|bytes| serde_json::from_slice::<Outcome>(&bytes).ok());
        match cached.filter(|_| !self.ignores_cache) {
            Some(cached) if matches!(jvm, Jvm::Progress) => {
                return Ok(Outcome {
                    is_cached: true,
                    ..cached
                });
            }
            Some(cached) if cached.seconds >= seconds => {
                return Ok(Outcome {
                    is_timeout: true,
                    seconds,
                    is_cached: true,
                    ..Outcome::default()
                });
            }
            Some(cached) if !cached.is_timeout => {
                return Ok(Outcome {
                    is_cached: true,
                    ..cached
                });
            }
            _ => {}
        }
        let class_path = self.class_path()?;
        let outcome = self.check(model, limit, |temporary| {
            let mut java = java(&class_path, temporary);
            java.args(jvm.flags()).arg(COMPOSITION);
            java.args(["tlc2.TLC", "-noGenerateSpecTE", "-metadir"])
                .arg(temporary.join("states"))
                .args(&model.flags);
            java
        })?;
        // A crash may be caused by the machine, for example by a lack of memory.
        if outcome.verdict() != Verdict::Crash {
            fs::write(entry, serde_json::to_vec(&outcome)?)?;
        }
        Ok(outcome)
    }

    /// Translates the PlusCal algorithm in the model's root module with `pcal.trans`.
    pub(super) fn translate(
        &self,
        model: &Model,
        flags: &[String],
        limit: Duration,
    ) -> Result<Outcome> {
        let class_path = self.class_path()?;
        let (outcome, _) = self.execute(limit, |temporary| {
            let mut java = java(&class_path, temporary);
            java.args(Jvm::QuickStart.flags()).arg("pcal.trans");
            java.args(flags)
                .arg(&model.module)
                .current_dir(&model.directory);
            java
        })?;
        Ok(outcome)
    }

    /// Returns the directories of modules for TLC and tla-mc. `mpcal-build` has the CommunityModules built in.
    fn libraries(&self) -> impl Iterator<Item = PathBuf> + '_ {
        [LIBRARY, COMMUNITY]
            .into_iter()
            .flat_map(|name| env::split_paths(self.input(name)))
    }

    /// Returns TLC's class path, which has the libraries too, as in the CI of tlaplus/Examples.
    fn class_path(&self) -> Result<OsString> {
        let [tools, overrides] = [RECENT_JAR, OVERRIDES].map(|name| self.input(name).to_owned());
        Ok(env::join_paths(
            [tools]
                .into_iter()
                .chain(self.libraries())
                .chain([overrides]),
        )?)
    }

    /// Returns the file that caches TLC's result. Its name is a hash of the jars, the flags and the model's files.
    fn cache_entry(&self, model: &Model, jvm: Jvm, limit: Duration) -> Result<PathBuf> {
        let mut hasher = DefaultHasher::new();
        (
            self.tlc_hash,
            jvm.flags(),
            &model.flags,
            &model.module,
            model.modules()?,
        )
            .hash(&mut hasher);
        self.libraries()
            .for_each(|directory| directory.hash(&mut hasher));
        for path in model
            .files
            .iter()
            .map(|(_, path)| path)
            .chain([&model.configuration])
        {
            fs::read(model.directory.join(path)).ok().hash(&mut hasher);
        }

        // The progress at one time limit says nothing about another.
        if matches!(jvm, Jvm::Progress) {
            limit.hash(&mut hasher);
        }
        Ok(self.cache.join(format!("{:016x}.json", hasher.finish())))
    }

    /// Adds the arguments that all checkers share to a command, and runs it.
    fn check(
        &self,
        model: &Model,
        limit: Duration,
        command: impl FnOnce(&Path) -> Command,
    ) -> Result<Outcome> {
        let (outcome, _) = self.execute(limit, |temporary| {
            let mut command = command(temporary);
            command
                .args(["-workers", "1", "-config"])
                .arg(&model.configuration)
                .arg(&model.module);
            command
                .envs(model.files.iter().cloned())
                .current_dir(&model.directory);
            command
        })?;
        Ok(outcome)
    }

    /// Runs a command for at most `limit`, and returns its outcome and output. `command` receives a temporary
    /// directory, which is removed afterwards.
    pub(super) fn execute(
        &self,
        limit: Duration,
        command: impl FnOnce(&Path) -> Command,
    ) -> Result<(Outcome, String)> {
        let temporary = self
            .runs
            .join(self.run_count.fetch_add(1, Ordering::Relaxed).to_string());
        fs::create_dir_all(&temporary)?;
        let mut command = command(&temporary);
        let log = temporary.join("output");
        let file = File::create(&log)?;
        command
            .env("TMPDIR", &temporary)
            .stdin(Stdio::null())
            .stdout(file.try_clone()?)
            .stderr(file);
        let start = Instant::now();
        let mut child = command
            .spawn()
            .with_context(|| format!("cannot run {command:?}"))?;

        let mut cpu_micros = None;
        let mut peak = None;
        let status = loop {
            // The figures disappear when the process is reaped, so read them first.
            cpu_micros = cpu_time(child.id()).ok().or(cpu_micros);
            peak = peak_bytes(child.id()).or(peak);

            match child.try_wait()? {
                Some(status) => break Some(status),
                None if start.elapsed() >= limit => {
                    break child.kill().and_then(|()| child.wait()).map(|_| None)?;
                }
                // The interval keeps the error of the measured time below one percent, or one millisecond.
                None => thread::sleep(
                    (start.elapsed() / 100)
                        .clamp(Duration::from_millis(1), Duration::from_millis(100)),
                ),
            }
        };
        let seconds = start.elapsed().min(limit).as_secs_f64();
        let output = read_lossy(&log)?;
        fs::remove_dir_all(temporary)?;
        let code = status.and_then(|status| status.code());
        Ok((
            Outcome {
                code,
                is_timeout: status.is_none(),
                cpu_seconds: cpu_micros.map(|micros| micros / 1e6),
                peak_bytes: peak,
                seconds,
                ..Outcome::parse(&output)
            },
            output,
        ))
    }
}
