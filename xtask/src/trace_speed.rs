//! `cargo xtask trace-speed`: measures the cost of recording step logs, and the speed of validating them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::compare_tlc::median;
use crate::repository::{cargo, command, root, run, target_directory};

/// The arguments of `cargo xtask trace-speed`.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Measure only these examples
    #[arg(value_name = "NAME")]
    only: Vec<String>,
    /// Multiply the length of each run by these factors
    #[arg(
        long,
        value_name = "FACTOR",
        value_delimiter = ',',
        default_value = "1"
    )]
    scale: Vec<f64>,
    /// Validate each run this many times, and report the median
    #[arg(long, value_name = "N", default_value_t = 3)]
    rounds: usize,
    /// Also time each example this many times without a log and with one, and report the median loss
    #[arg(long, value_name = "N", default_value_t = 0)]
    overhead: usize,
    /// Run the examples in this directory instead of building them
    #[arg(long, value_name = "DIRECTORY", requires = "checker")]
    examples: Option<PathBuf>,
    /// Run this `mpcal-build` instead of building it
    #[arg(long, value_name = "PATH", requires = "examples")]
    checker: Option<PathBuf>,
}

/// A run of an example. In its `arguments` and `constants`, `#` stands for the size of the run.
struct Run {
    /// The directory of the example, and the name of the model if it differs.
    name: &'static str,
    size: u32,
    arguments: &'static str,
    constants: &'static str,
    /// The further arguments of `trace check`.
    flags: &'static str,
}

const fn example(
    name: &'static str,
    size: u32,
    [arguments, constants, flags]: [&'static str; 3],
) -> Run {
    Run {
        name,
        size,
        arguments,
        constants,
        flags,
    }
}

/// The value of each constant that bounds the model for the checker, but not the run.
const UNBOUNDED: &str = "1000000000";

#[rustfmt::skip]
const RUNS: &[Run] = &[
    example("bracha", 200, ["--broadcasts #", "NumNodes = 4 NumBroadcasts = # Liars = {4} Values = {NEWS \"lies\", \"forged\"}", "--open wish"]),
    example("counter", 1_000, ["--changes #", "NumNodes = 3 Changes = *", "--open wishes"]),
    example("dqueue", 5_000, ["--consumers 3 --items #", "NumConsumers = 3 NumItems = #", ""]),
    example("echo", 1, ["", "NumCallers = 3 Rounds = 1000", ""]),
    example("loadbalancer", 500, ["--fetches #", "NumServers = 3 NumClients = 4 Tries = 100 Parts = {a, b} A = a B = b Wishes = * Faults = *", "--open wishes --open files"]),
    example("locksvc", 2, ["--quiet --work 0 --clients 200 --rounds #", "NumClients = 200 Rounds = #", ""]),
    example("modular/consensus", 50, ["--clients 2 --rounds #", "NumServers = 3 Terms = 0 Places = 1 Commands = {} Heartbeats = TRUE Crashes = *", "--open agreement --without Replica"]),
    example("modular/store", 50, ["--clients 2 --rounds #", "NumReplicas = 3 NumClients = 6 Rounds = # Places = 1 Commands = {} Crashes = *", "--open agreement --open clients --without Server"]),
    // The merges of this example's own resource are not recorded, and the search cannot guess so many.
    example("nested", 300, ["--names 100 --visits #", "NumDesks = 3 Names = {} Visits = *", "--open visits --open signatures --without Replica"]),
    example("nested/growset", 300, ["--names 100 --visits #", "NumReplicas = 3 Elements = {} Additions = *", "--open requests --without Desk"]),
    example("pbkv", 2_000, ["--clients 2 --commands # --kills 2", "NumClients = 2 Together = 256 Keys = {} Commands = * Doubts = * Delays = *", "--open users"]),
    example("proxy", 1_000, ["--backends 3 --clients 2 --rounds #", "NumBackends = 3 NumClients = 2 Rounds = #", ""]),
    example("raftkv", 200, ["--clients 2 --writes # --step-log LOGS", "", "--open requests --open replies --open origins --open changes --open marks"]),
    example("replicatedkv", 1_000, ["--users 2 --commands #", "NumReplicas = 3 Commands = *", "--open wishes"]),
    example("shcounter", 300, ["--counts #", "NumNodes = 3 Counts = *", "--open wishes"]),
    example("shopcart", 4_000, ["--changes #", "NumNodes = 3 Items = {} Changes = * Crashes = *", "--open wishes"]),
    example("simplex", 1_000, ["--slot-timeout 5 --entries #", "NumNodes = 4 NumSlots = SLOTS NumReaders = 4 Hasty = {EACH} Silent = {} Liars = {4} Values = {ENTRIES \"lies\", \"forged\", \"\"}", "--open wish"]),
];

impl Run {
    fn program(&self) -> &'static str {
        self.name.split('/').next().unwrap_or(self.name)
    }

    fn directory(&self) -> PathBuf {
        root()
            .join(if self.name == "raftkv" {
                ""
            } else {
                "examples"
            })
            .join(self.program())
    }

    /// Returns the TLC configuration for a run of this `size`.
    fn configuration(&self, size: u32) -> String {
        let news: String = (1..=size).map(|n| format!("\"news {n}\", ")).collect();
        let entries = (1..=size)
            .flat_map(|n| (1..=3).map(move |node| format!("\"news {n} of node {node}\", ")));
        let constants = self
            .constants
            .replace('#', &size.to_string())
            .replace('*', UNBOUNDED)
            .replace("NEWS", &news);
        let slots: Vec<_> = (1..=4 * size).map(|slot| slot.to_string()).collect();
        let constants = constants
            .replace("SLOTS", &slots.len().to_string())
            .replace("EACH", &slots.join(", "));
        let constants = constants.replace("ENTRIES", &entries.collect::<String>());
        fs::read_to_string(self.directory().join("trace.cfg")).unwrap_or_else(|_| {
            format!("SPECIFICATION Spec CONSTANTS {constants} defaultInitValue = defaultInitValue")
        })
    }

    /// Runs the example, and returns the time in seconds. If `logs` is given, that directory gets the step logs.
    fn record(&self, examples: &Path, size: u32, logs: Option<&Path>) -> Result<f64> {
        let arguments = self.arguments.replace('#', &size.to_string());
        let mut example = command(
            examples.join(self.program()),
            &arguments.replace("--step-log LOGS", ""),
        );
        if let Some(logs) = logs {
            let _ = fs::remove_dir_all(logs);
            fs::create_dir_all(logs)?;
            match arguments.contains("--step-log") {
                true => example.arg("--step-log").arg(logs),
                false => example.env("MPCAL_STEP_LOG", logs),
            };
        }
        let start = Instant::now();
        let output = example
            .stdin(Stdio::null())
            .output()
            .with_context(|| format!("cannot run {}", self.program()))?;
        ensure!(
            output.status.success(),
            "{} failed: {}",
            self.name,
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(start.elapsed().as_secs_f64())
    }
}

/// Runs `trace check` `rounds` times with the configuration `trace.cfg` in `directory`, and prints a row of the table.
fn validate(
    name: &str,
    (mut check, rounds): (Command, usize),
    model: &Path,
    directory: &Path,
    extra: &str,
) -> Result<bool> {
    check
        .args(["--message-format", "json", "--config"])
        .arg(directory.join("trace.cfg"))
        .arg(model);
    check.arg(directory.join("steps"));
    let mut timed = |_| {
        let start = Instant::now();
        check
            .output()
            .map(|output| (start.elapsed().as_secs_f64(), output))
            .context("cannot run mpcal-build")
    };
    let (seconds, output) = median(
        (0..rounds.max(1)).map(&mut timed).collect::<Result<_>>()?,
        |(seconds, _)| *seconds,
    );
    let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let steps = report["steps"].as_f64();
    let verdict = report["verdict"].as_str().unwrap_or_default();
    let steps = steps.with_context(|| {
        format!(
            "{name}: {}",
            String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat())
        )
    })?;
    println!(
        "| `{name}` | {verdict} | {steps} | {seconds:.2} s | {:.0} |{extra}",
        steps / seconds
    );
    Ok(verdict == "explained")
}

/// Records and validates a run of each selected example, and prints a table.
pub(crate) fn measure(arguments: &Arguments) -> Result<()> {
    let is_selected = |run: &&Run| {
        arguments.only.is_empty() || arguments.only.iter().any(|name| name == run.program())
    };
    let runs: Vec<_> = RUNS.iter().filter(is_selected).collect();
    ensure!(
        !runs.is_empty(),
        "no example has one of these names: {}",
        arguments.only.join(", ")
    );
    let target = target_directory();
    if arguments.checker.is_none() {
        let packages = runs
            .iter()
            .map(|run| format!("--package={}", run.program()));
        run(cargo("build --release --locked --package=mpcal-build").args(packages))?;
    }
    let examples = std::path::absolute(
        arguments
            .examples
            .clone()
            .unwrap_or_else(|| target.join("release")),
    )?;
    let checker = std::path::absolute(
        arguments
            .checker
            .clone()
            .unwrap_or_else(|| examples.join("mpcal-build")),
    )?;
    let check = |flags: &str| {
        (
            command(&checker, &format!("trace check {flags}")),
            arguments.rounds,
        )
    };

    let (overhead, lines) = if arguments.overhead > 0 {
        (" throughput lost |", " --- |")
    } else {
        ("", "")
    };
    println!("| run | verdict | steps | validation | steps per second |{overhead}");
    println!("| --- | --- | --- | --- | --- |{lines}");
    let stored = root().join("tests/fixtures/traces");
    let is_accepted = validate(
        "stored mismatch",
        check("--open wishes"),
        &stored.join("chain.tla"),
        &stored,
        "",
    )?;
    let mut wrong = Vec::from_iter(is_accepted.then_some("stored mismatch"));
    for (run, scale) in runs
        .iter()
        .flat_map(|run| arguments.scale.iter().map(move |scale| (run, scale)))
    {
        let size = (f64::from(run.size) * scale).ceil() as u32;
        let directory = target.join("trace-speed").join(run.name);
        let logs = directory.join("steps");
        // Each loss compares two consecutive runs, because the machine's speed drifts.
        let loss = |_| {
            Ok(1.0
                - run.record(&examples, size, None)? / run.record(&examples, size, Some(&logs))?)
        };
        let losses = (0..arguments.overhead)
            .map(loss)
            .collect::<Result<Vec<f64>>>()?;
        let extra = if losses.is_empty() {
            String::new()
        } else {
            format!(" {:.1} % |", 100.0 * median(losses, |loss| *loss))
        };
        run.record(&examples, size, Some(&logs))?;
        fs::write(directory.join("trace.cfg"), run.configuration(size))?;
        let model = run
            .directory()
            .join(run.name.rsplit('/').next().unwrap_or(run.name))
            .with_extension("tla");
        if !validate(run.name, check(run.flags), &model, &directory, &extra)? {
            wrong.push(run.name);
        }
    }
    ensure!(
        wrong.is_empty(),
        "these runs have the wrong verdict: {}",
        wrong.join(", ")
    );
    Ok(())
}
