//! `cargo xtask compare-tlc`: benchmarks `mpcal-build verify`, interpreted and compiled, against TLC with the same
//! number of worker threads.
//!
//! All three checkers check the invariants and apply the constraints of the model's configuration; temporal properties
//! are omitted. JVM startup, parsing and compilation are not timed. Checkers that explore the whole state space must
//! report the same number of distinct states.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use anyhow::{Context, Result, ensure};
use mpcal_test_support::java;
use serde::Deserialize;

use crate::repository::{cargo, command, copy_libraries, entries, peak_bytes, root, run};
use crate::tools;

/// A benchmark case: a model and a limit on the number of states to explore.
pub(crate) struct Case {
    /// The name of the case. The prefix `pgo-` means that the model is in a checkout of PGo.
    pub(crate) name: &'static str,
    module: &'static str,
    /// A text replacement, `(from, to)`, that is applied to the model's configuration.
    change: (&'static str, &'static str),
    pub(crate) max_states: u64,
}

const COMMIT: &str = "tests/fixtures/checked/commit.tla";

#[rustfmt::skip]
pub(crate) const CASES: [Case; 7] = [
    Case { name: "commit-8", module: COMMIT, change: ("Count = 4", "Count = 8"), max_states: u64::MAX },
    Case { name: "commit-9", module: COMMIT, change: ("Count = 4", "Count = 9"), max_states: u64::MAX },
    Case { name: "raftkv", module: "raftkv/raftkv.tla", change: ("", ""), max_states: u64::MAX },
    Case { name: "pgo-locksvc", module: "systems/locksvc/locksvc.tla", change: ("NumClients = 5", "NumClients = 7"), max_states: 3_000_000 },
    Case { name: "pgo-dqueue", module: "systems/dqueue/dqueue.tla", change: ("NUM_CONSUMERS = 3", "NUM_CONSUMERS = 6"), max_states: 3_000_000 },
    Case { name: "pgo-pbkvs", module: "systems/pbkvs/pbkvs.tla", change: ("", ""), max_states: 3_000_000 },
    Case { name: "pgo-raftkvs", module: "systems/raftkvs/raftkvs.tla", change: ("", ""), max_states: 10_000_000 },
];

/// The arguments of `cargo xtask compare-tlc`.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Measure only these models
    #[arg(value_name = "MODEL", value_parser = CASES.map(|case| case.name))]
    only: Vec<String>,
    /// The time limit for TLC on each model
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    seconds: u32,
    /// The number of runs of each compiled search; the runs are short, so the median is reported
    #[arg(long, value_name = "N", default_value_t = 9, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Measure this mpcal-build instead of building one
    #[arg(long, value_name = "PATH")]
    compiler: Option<PathBuf>,
}

/// The statistics of one run of a model checker.
#[derive(Deserialize)]
struct Run {
    generated: u64,
    distinct: u64,
    complete: bool,
    seconds: f64,
    /// The peak resident memory of the process, in bytes. It is 0 if the operating system is not Linux.
    #[serde(default)]
    bytes: u64,
}

impl Run {
    fn rate(&self) -> f64 {
        self.generated as f64 / self.seconds
    }
}

/// Runs the benchmarks and prints the results as a Markdown table.
pub(crate) fn compare(arguments: &Arguments) -> Result<()> {
    let compiler = match &arguments.compiler {
        Some(path) => path.canonicalize()?,
        None => run(&mut cargo(
            "build --release --package mpcal-build --target-dir target",
        ))
        .map(|()| root().join("target/release/mpcal-build"))?,
    };
    println!(
        "| model | TLC | interpreted | ratio | compiled | ratio | distinct | one thread | speed-up | machine | bytes |"
    );
    println!("{}|", "| --- ".repeat(11));
    let pgo = env::var_os("PGO_CHECKOUT").map(PathBuf::from);
    for case in CASES.iter().filter(|case| {
        arguments.only.is_empty() || arguments.only.iter().any(|only| only == case.name)
    }) {
        let Some(model) = case.prepare(pgo.as_deref(), &root().join("target/compare-tlc"))? else {
            eprintln!("PGO_CHECKOUT is not set, so {} is skipped", case.name);
            continue;
        };
        let verify = |name: &str, options: &str| {
            verify(
                &compiler,
                &model,
                name,
                &format!("{options} --max-states {}", case.max_states),
            )
        };
        let single_threaded = |name| verify(name, "--compiled --threads 1");
        // Two independent single-threaded searches show the speed-up that the machine's second core gives when nothing
        // is shared.
        let side_by_side = || {
            let [one, other] = thread::scope(|scope| {
                ["left", "right"]
                    .map(|name| scope.spawn(move || single_threaded(name)))
                    .map(|run| run.join().expect("a benchmark thread does not panic"))
            });
            let one = one?;
            let other = other?;
            anyhow::Ok(Run {
                seconds: one.generated as f64 / (one.rate() + other.rate()),
                ..one
            })
        };
        let round = |_| {
            Ok((
                single_threaded("one")?,
                verify("two", "--compiled --threads 2")?,
                side_by_side()?,
            ))
        };
        let (ones, twos, pairs) =
            (0..arguments.rounds)
                .map(round)
                .collect::<Result<(Vec<_>, Vec<_>, Vec<_>)>>()?;
        // The machine's speed drifts, so each run is compared with the single-threaded run of the same round.
        let gain = |runs: &[Run]| {
            median(
                runs.iter()
                    .zip(&ones)
                    .map(|(run, one)| run.rate() / one.rate())
                    .collect(),
                |gain| *gain,
            )
        };
        let speed_up = gain(&twos);
        let machine = gain(&pairs);
        let [one, two] = [ones, twos].map(|runs| median(runs, Run::rate));
        let interpreted = verify("interpreted", "--threads 2")?;
        let tlc = tlc(&compiler, &model, arguments.seconds)?;
        let mut counts: Vec<_> = [&one, &two, &interpreted, &tlc]
            .iter()
            .filter(|run| run.complete)
            .map(|run| run.distinct)
            .collect();
        counts.dedup();
        ensure!(
            counts.len() < 2,
            "{}: the checkers disagree on the number of distinct states: {counts:?}",
            case.name
        );
        let [interpreted, compiled] = [&interpreted, &two]
            .map(|run| format!("{:.0} | {:.1}", run.rate(), run.rate() / tlc.rate()));
        println!(
            "| {} | {:.0} | {interpreted} | {compiled} | {:.0} | {:.2} s | {speed_up:.2} | {machine:.2} | {}, {} |",
            case.name,
            tlc.rate(),
            two.distinct as f64 / two.seconds,
            one.seconds,
            one.bytes / one.distinct,
            two.bytes / two.distinct
        );
    }
    Ok(())
}

/// Returns the item with the median key. `all` must not be empty.
pub(crate) fn median<T>(mut all: Vec<T>, by: impl Fn(&T) -> f64) -> T {
    all.sort_by(|a, b| by(a).total_cmp(&by(b)));
    all.swap_remove(all.len() / 2)
}

impl Case {
    /// Copies the model and its adjusted configuration below `parent`, and returns the path of the copy. Returns `None`
    /// if the model is PGo's and `pgo` names no checkout.
    pub(crate) fn prepare(&self, pgo: Option<&Path>, parent: &Path) -> Result<Option<PathBuf>> {
        let checkout = if self.name.starts_with("pgo-") {
            pgo
        } else {
            Some(root())
        };
        let Some(source) = checkout.map(|checkout| root().join(checkout).join(self.module)) else {
            return Ok(None);
        };
        let directory = parent.join(self.name);
        let copy = |path: &Path| directory.join(path.file_name().unwrap_or_default());
        fs::create_dir_all(&directory)?;
        for module in entries(source.with_file_name(""))?
            .iter()
            .filter(|path| path.extension().is_some_and(|e| e == "tla"))
        {
            fs::copy(module, copy(module))?;
        }
        copy_libraries(&copy(&source))?;
        let config = fs::read_to_string(source.with_extension("cfg"))?;
        ensure!(
            config.contains(self.change.0),
            "{}: the configuration does not contain `{}`",
            self.name,
            self.change.0
        );
        let is_kept =
            |line: &&str| !line.starts_with("PROPERT") && !line.starts_with("CHECK_DEADLOCK");
        let config: String = config.split_inclusive('\n').filter(is_kept).collect();
        fs::write(
            copy(&source).with_extension("cfg"),
            config.replace(self.change.0, self.change.1),
        )?;
        Ok(Some(copy(&source)))
    }
}

/// Runs `mpcal-build verify` and polls its peak memory use. The output goes to `name.json` and `name.log` next to the
/// model.
fn verify(compiler: &Path, model: &Path, name: &str, options: &str) -> Result<Run> {
    let [result, log] =
        ["json", "log"].map(|extension| model.with_file_name(name).with_extension(extension));
    let mut verify = command(
        compiler,
        &format!("verify --allow-deadlock --message-format json {options}"),
    );
    let mut child = verify
        .arg(model)
        .stdout(fs::File::create(&result)?)
        .stderr(fs::File::create(&log)?)
        .spawn()?;
    let mut bytes = 0;
    while child.try_wait()?.is_none() {
        bytes = peak_bytes(child.id()).unwrap_or(bytes);
        thread::sleep(Duration::from_millis(20));
    }
    ensure!(
        child.wait()?.success(),
        "`verify {options}` failed: see {} and {}",
        result.display(),
        log.display()
    );
    Ok(Run {
        bytes,
        ..serde_json::from_slice(&fs::read(result)?)?
    })
}

/// Runs TLC for at most `seconds`. The time is measured from the end of the initial states to the last progress report.
fn tlc(compiler: &Path, model: &Path, seconds: u32) -> Result<Run> {
    ensure!(
        command(compiler, "tla")
            .arg(model)
            .output()?
            .status
            .success(),
        "cannot translate {}",
        model.display()
    );
    let mut java = java(tools::jar()?, &std::env::temp_dir());
    java.current_dir(root())
        .arg("-XX:+UseParallelGC")
        .arg(format!("-Dtlc2.TLC.stopAfter={seconds}"))
        .args(["tlc2.TLC", "-deadlock", "-cleanup", "-workers", "2"])
        .arg(model);
    let mut child = java
        .stdout(Stdio::piped())
        .spawn()
        .context("cannot run java")?;
    let mut start = Instant::now();
    let mut last = None;
    for line in BufReader::new(
        child
            .stdout
            .take()
            .context("the standard output of TLC is not piped")?,
    )
    .lines()
    {
        let line = line?.replace(',', "");
        ensure!(!line.starts_with("Error"), "TLC failed: {line}");
        if line.starts_with("Finished computing initial states") {
            start = Instant::now();
        }
        let numbers: Vec<u64> = line
            .split(' ')
            .filter_map(|word| word.parse().ok())
            .collect();
        if let ([generated, distinct, left], true) =
            (&numbers[..], line.ends_with("states left on queue."))
        {
            let seconds = start.elapsed().as_secs_f64();
            last = Some(Run {
                generated: *generated,
                distinct: *distinct,
                complete: *left == 0,
                seconds,
                bytes: 0,
            });
        }
    }
    child.wait()?;
    last.context("TLC did not print a state count")
}
