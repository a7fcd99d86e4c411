//! The options, scratch directory and reporting that the steps share.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{self, Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use std::{fs, process, thread};

use anyhow::{Context, Result, ensure};

use super::checkers::Checkers;
use super::model::{Model, read_lossy};
use crate::repository::{cargo, entries, root, run};

// A doc comment would replace the description of the command that flattens these options.
#[derive(clap::Args)]
#[command(next_help_heading = "Options of the steps")]
pub(crate) struct Options {
    /// Check only the models whose name contains this string; may be repeated
    #[arg(long, value_name = "STRING")]
    pub(super) only: Vec<String>,
    /// Leave out the models whose name contains this string; may be repeated
    #[arg(long, value_name = "STRING")]
    pub(super) skip: Vec<String>,
    /// The time limit for each checker on each model [default: 30 for tlc-tests and mutations, 7200 for large and
    /// etcd-trace, 3600 for liveness-memory, 120 for seeded-bugs, 60 for planted-bugs, 300 for long-searches,
    /// otherwise 600]
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..))]
    time_limit: Option<u64>,
    /// Run this mpcal-build instead of building one
    #[arg(long, value_name = "PATH")]
    checker: Option<PathBuf>,
    /// The earlier mpcal-build with which own-models compares
    #[arg(long, value_name = "PATH")]
    pub(super) baseline: Option<PathBuf>,
    /// The directory in which TLC's results are cached [default: target/corpus-cache]
    #[arg(long, value_name = "DIRECTORY")]
    cache: Option<PathBuf>,
    /// Run TLC even if its result is cached, and replace the cached result
    #[arg(long)]
    ignore_cache: bool,
    /// The seed from which the mutations are chosen, and the first seed of the simulations
    #[arg(long, default_value_t = 1)]
    pub(super) seed: u64,
    /// The number of seeds with which each bug is simulated
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// Count a bug as missed by TLC once its first N seeds have missed it [default: most of the seeds]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) tlc_misses: Option<u64>,
    /// The number of mutants to compare
    #[arg(long, value_name = "N", default_value_t = 300, value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) mutants: u16,
    /// The least number of states in each graph of liveness-memory
    #[arg(long, value_name = "N", default_value_t = 50_000_000, value_parser = clap::value_parser!(u64).range(..1 << 32))]
    pub(super) states: u64,
    /// The memory budget that liveness-memory gives to the checker
    #[arg(long, value_name = "SIZE", default_value = "1400MB")]
    pub(super) memory: String,
}

/// A row of the table of targets.
pub(super) struct Row {
    pub(super) subject: &'static str,
    pub(super) target: &'static str,
    pub(super) measured: String,
    /// `true` if the targets for reach and verdicts are met.
    pub(super) is_correct: bool,
    /// `true` if the targets for speed are met, or if there are none.
    pub(super) is_fast: bool,
}

/// One invocation of the steps. Dropping it removes its scratch directory.
pub(super) struct Session<'a> {
    pub(super) options: &'a Options,
    pub(super) checkers: Checkers,
    pub(super) scratch: PathBuf,
    job_count: usize,
}

impl<'a> Session<'a> {
    /// Creates the scratch directory, and builds the checker unless the options name one.
    pub(super) fn new(
        options: &'a Options,
        inputs: BTreeMap<&'static str, OsString>,
        job_count: usize,
    ) -> Result<Self> {
        let checker = match &options.checker {
            Some(path) => path
                .canonicalize()
                .with_context(|| format!("cannot find {}", path.display()))?,
            None => run(&mut cargo(
                "build --release --locked --package mpcal-build --target-dir target",
            ))
            .map(|()| root().join("target/release/mpcal-build"))?,
        };
        let cache = path::absolute(
            options
                .cache
                .clone()
                .unwrap_or_else(|| root().join("target/corpus-cache")),
        )?;
        let scratch = root()
            .join("target/corpus-scratch")
            .join(process::id().to_string());
        let checkers = Checkers::new(
            &checker,
            inputs,
            scratch.join("runs"),
            cache,
            options.ignore_cache,
        )?;
        Ok(Self {
            options,
            checkers,
            scratch,
            job_count,
        })
    }

    /// Returns the time limit for one run.
    pub(super) fn limit(&self, default_seconds: u64) -> Duration {
        Duration::from_secs(self.options.time_limit.unwrap_or(default_seconds))
    }

    /// Returns the seeds with which each bug is simulated.
    pub(super) fn seeds(&self) -> impl Iterator<Item = u64> + use<> {
        let first = self.options.seed;
        (0..self.options.seeds).map(move |offset| first.wrapping_add(offset))
    }

    /// Removes the items that `--only` and `--skip` leave out. Returns `Err` if none remains.
    pub(super) fn select<T>(&self, items: &mut Vec<T>, name: impl Fn(&T) -> &str) -> Result<()> {
        let Options { only, skip, .. } = self.options;
        let matches =
            |item: &T, filters: &[String]| filters.iter().any(|filter| name(item).contains(filter));
        items.retain(|item| (only.is_empty() || matches(item, only)) && !matches(item, skip));
        ensure!(
            !items.is_empty(),
            "no model matches --only {only:?} and --skip {skip:?}"
        );
        Ok(())
    }

    /// Copies a directory of the checkout `input` into the scratch directory, and returns the path of the copy.
    pub(super) fn copy(&self, input: &str, directory: &str) -> Result<PathBuf> {
        let copy = self.scratch.join(input).join(directory);
        if copy.exists() {
            fs::remove_dir_all(&copy)?;
        }
        copy_tree(&self.checkers.input(input).join(directory), &copy)?;
        Ok(copy)
    }

    /// Copies a model's modules and configuration into the scratch directory, and returns the copy, called `name`.
    pub(super) fn copy_model(&self, model: &Model, name: &str) -> Result<Model> {
        let copy = Model {
            name: name.to_owned(),
            directory: self.scratch.join("models").join(name),
            configuration: model.module.with_extension("cfg"),
            ..model.clone()
        };
        fs::create_dir_all(&copy.directory)?;

        for (path, text) in model.modules()? {
            fs::write(copy.directory.join(path), text)?;
        }
        let configuration = read_lossy(&model.directory.join(&model.configuration))?;
        fs::write(copy.directory.join(&copy.configuration), configuration)?;
        Ok(copy)
    }

    /// Applies `check` to the items, `--jobs` at a time, and returns the results in the order of the items.
    pub(super) fn map<T: Sync, R: Send>(
        &self,
        items: &[T],
        check: impl Fn(usize, &T) -> Result<R> + Sync,
    ) -> Result<Vec<R>> {
        let next = AtomicUsize::new(0);
        let work = || {
            let mut results = Vec::new();
            loop {
                let index = next.fetch_add(1, Ordering::Relaxed);
                let Some(item) = items.get(index) else {
                    return results;
                };
                let result = check(index, item);
                if result.is_err() {
                    next.store(items.len(), Ordering::Relaxed);
                }
                results.push((index, result));
            }
        };
        let results: BTreeMap<_, _> = thread::scope(|scope| {
            let workers: Vec<_> = (0..self.job_count).map(|_| scope.spawn(work)).collect();
            workers
                .into_iter()
                .flat_map(|worker| worker.join().expect("a worker does not panic"))
                .collect()
        });
        results.into_values().collect()
    }
}

impl Drop for Session<'_> {
    fn drop(&mut self) {
        // A leftover directory only wastes space in `target`.
        let _ = fs::remove_dir_all(&self.scratch);
    }
}

/// Copies a directory with everything below it.
fn copy_tree(source: &Path, copy: &Path) -> Result<()> {
    fs::create_dir_all(copy)?;
    for path in entries(source)? {
        let target = copy.join(path.strip_prefix(source)?);
        if path.is_dir() {
            copy_tree(&path, &target)?;
        } else {
            // Unlike `fs::copy`, this makes the copy of a read-only file writable.
            fs::write(
                target,
                fs::read(&path).with_context(|| format!("cannot read {}", path.display()))?,
            )?;
        }
    }
    Ok(())
}

/// Returns the files below `directory` that have the given extension, sorted by path.
pub(super) fn files_below(directory: &Path, extension: &str) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for path in entries(directory)? {
        if path.is_dir() {
            files.extend(files_below(&path, extension)?);
        } else if path.extension().is_some_and(|found| found == extension) {
            files.push(path);
        }
    }
    Ok(files)
}

/// Prints a heading and its lines, unless there are no lines.
pub(super) fn print_list(heading: &str, lines: &[String]) {
    if !lines.is_empty() {
        println!("\n{heading} ({}):\n  {}", lines.len(), lines.join("\n  "));
    }
}
