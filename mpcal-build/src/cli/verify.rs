//! `mpcal-build verify`: the command-line front end of the explicit-state model checker in `mpcal-check`.
//!
//! This file has the flags, and turns them into search options. `search` runs the search, and `output` prints the
//! verdict and writes the requested files.

mod assumptions;
#[cfg(feature = "distributed")]
mod cluster;
mod configured;
mod diagnosis;
mod findings;
mod hints;
mod output;
mod progress;
mod reductions;
mod search;
#[cfg(not(feature = "distributed"))]
mod single;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytesize::ByteSize;
use mpcal_check::{Checkpoint, Interpreted, Limits, SearchOptions, Spill, Strategy, Walks};
use serde_json::json;

#[cfg(feature = "distributed")]
use self::cluster::ClusterFlags;
pub(super) use self::findings::states_json;
#[cfg(not(feature = "distributed"))]
use self::single::ClusterFlags;
#[cfg(feature = "prove")]
pub(super) use self::{
    assumptions::of_proof as proof_assumptions,
    diagnosis::{explanation_json, named as named_json},
};
use super::comparison::{self, Halves, Outcome};
use super::compiled::{self, Linked};
use super::route::{self, Presentation};
use super::scenario::ScenarioFlags;
use super::{Exit, MessageFormat, limits, page, report};
use crate::Config;

// The headings under which `--help` lists the flags.
const MODEL: &str = "What to check";
const SEARCH: &str = "Search and limits";
const OUTPUT: &str = "Reports and files";
const WALKS: &str = "Random walks";
const DISTRIBUTED: &str = "Distributed search";

/// The default number of random walks without a time limit.
const WALK_COUNT: u64 = 10_000;

/// The number of states in which a converted model is compared with its original before a partial search without a time limit.
const COMPARED_BEFORE_PARTIAL_SEARCH: u64 = 100_000;

/// The default depth of guided walks. Most of them are much shorter.
const GUIDED_DEPTH: u64 = 1000;

/// Model-check the invariants and liveness properties that the configuration lists.
///
/// Explores every reachable state, breadth-first by default, and also checks assertions and the absence of deadlock. It
/// accepts an MPCal model, a PlusCal algorithm or a plain TLA+ specification, and needs neither Java nor a translation.
/// State counts and verdicts are those of TLC; a warning marks any expression that TLC may evaluate differently.
///
/// Given the `MRefinement.tla` of `convert --distribute`, it first compares the converted model with its original, and lists
/// the original's assumptions that a real network breaks.
///
/// A violated invariant is traced to its false part. A successful search lists what it has not put to the test: actions and
/// branches that are never taken, implications whose left side is never true, and liveness that rests on a constraint.
///
/// Exits with 1 and prints a counterexample if it finds a violation. A search that stops at a limit without a violation
/// exits with 0. It prints the results so far and exits with 130 after Ctrl-C, and with 2 if memory runs out.
///
/// With `--message-format json`, the report on standard output is JSON, and so are the progress messages on standard
/// error.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Check the model with the constants, invariants and properties in lock.cfg
  mpcal-build verify lock.tla

  # Use another configuration
  mpcal-build verify --config small.cfg lock.tla

  # Check a module that extends the model, with MC.cfg
  mpcal-build verify MC.tla

  # Let the nodes of a cluster crash twice
  mpcal-build verify --crashes 2 --cluster cluster.toml lock.tla

  # Check more processes, by exploring only one of each set of equivalent states
  mpcal-build verify --reduce lock.tla

  # Check the generated Rust code
  mpcal-build verify --compiled lock.tla

  # Stop after a minute, and spill the states that exceed 8 GB to disk
  mpcal-build verify --max-time 1min --memory 8GB lock.tla

  # Take random walks through a state space that is too large to explore
  mpcal-build verify --simulate --max-time 10m lock.tla

  # Draw the state graph
  mpcal-build verify --graph lock.svg lock.tla

  # See a counterexample as a sequence diagram
  mpcal-build verify --html lock.html lock.tla

  # Save a counterexample for a trace viewer, and as a regression test
  mkdir -p tests
  mpcal-build verify --itf trace.itf.json --test tests/found.rs lock.tla

  # Run the second process of a search on the machines in hosts.txt
  mpcal-build verify --hosts hosts.txt --process 1 lock.tla

  # Start a long search, stop it with Ctrl-C, and resume it later
  mpcal-build verify --checkpoint lock.states lock.tla
  mpcal-build verify --checkpoint lock.states --resume lock.tla")]
pub(super) struct Verify {
    /// The TLA+ module to check: a specification, a model, or a module that extends or instantiates one.
    file: PathBuf,
    /// Report the actions and variables of an MPCal model's TLA+ translation instead of its processes.
    #[arg(long, conflicts_with_all = ["compiled", "branches", "test"])]
    #[arg(help_heading = MODEL)]
    as_tla: bool,
    #[command(flatten, next_help_heading = MODEL)]
    scenario: ScenarioFlags,
    /// Let operators such as `IOExec` run commands. Use this only for specifications that you trust.
    #[arg(long, help_heading = MODEL)]
    allow_commands: bool,
    /// Explore the generated Rust code instead of interpreting the model.
    ///
    /// Cargo builds the code first. The first build takes minutes; after that, cargo rebuilds only when the model has
    /// changed.
    #[arg(long, help_heading = MODEL)]
    compiled: bool,
    /// The source of the mpcal crates that `--compiled` builds with, as for `init`.
    #[arg(long, value_name = "SOURCE", requires = "compiled")]
    #[arg(help_heading = MODEL)]
    mpcal: Option<PathBuf>,
    /// The number of worker threads, at most 256. Defaults to the number of processors.
    #[arg(long, value_name = "N", help_heading = SEARCH)]
    threads: Option<usize>,
    /// Do not report deadlocks.
    ///
    /// A deadlock is a state in which no process can take a step, although some process has neither terminated nor
    /// merely run out of requests. `CHECK_DEADLOCK FALSE` in the configuration has the same effect as this flag.
    #[arg(long, help_heading = MODEL)]
    allow_deadlock: bool,
    /// Explore only one of each set of equivalent states.
    ///
    /// Infers which process ids and values are symmetric, and ignores history and dead variables. The report names each
    /// reduction, and the expression that breaks a symmetry.
    #[arg(long, conflicts_with_all = ["simulate", "compiled"])]
    #[arg(help_heading = SEARCH)]
    reduce: bool,
    /// Stop the search after this many distinct states.
    #[arg(long, value_name = "N", conflicts_with = "simulate")]
    #[arg(help_heading = SEARCH)]
    max_states: Option<u64>,
    /// Stop this long after the command has started: a number of seconds, or a duration with a unit, such as `5min`.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    #[arg(help_heading = SEARCH)]
    max_time: Option<Duration>,
    /// Limit the memory for states to this size, such as `4GB`, and spill the rest to disk.
    ///
    /// Defaults to half of the available memory. The temporary files go in the current directory, or next to the
    /// `--checkpoint` file. The graph for liveness checking spills too, but values do not.
    #[arg(long, value_name = "SIZE", conflicts_with_all = ["simulate", "depth_first"])]
    #[arg(help_heading = SEARCH)]
    memory: Option<ByteSize>,
    /// Search depth-first, up to this many steps.
    ///
    /// This needs less memory than breadth-first search, but may find longer counterexamples.
    #[arg(long, value_name = "STEPS", conflicts_with = "simulate")]
    #[arg(help_heading = SEARCH)]
    depth_first: Option<u64>,
    /// Save a checkpoint of the search to this file periodically, at a limit and after Ctrl-C.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["simulate", "depth_first"])]
    #[arg(help_heading = SEARCH)]
    checkpoint: Option<PathBuf>,
    /// Resume the search from the `--checkpoint` file.
    #[arg(long, requires = "checkpoint", help_heading = SEARCH)]
    resume: bool,
    /// Report how often each label or action was executed, and the probability that a fingerprint collision hid a state.
    #[arg(long, help_heading = OUTPUT)]
    coverage: bool,
    /// Like `--coverage`, but also count the branches of `if`, `while` and `either`. The search is several times
    /// slower.
    #[arg(long, conflicts_with_all = ["compiled", "checkpoint"])]
    #[arg(help_heading = OUTPUT)]
    branches: bool,
    /// Write every distinct state to a file, as TLC's `-dump` does.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["simulate", "depth_first", "resume"])]
    #[arg(help_heading = OUTPUT)]
    dump: Option<PathBuf>,
    /// Write the counterexample, if any, to this file in the Informal Trace Format (ITF), for trace viewers.
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    itf: Option<PathBuf>,
    /// Write the result to this file as an HTML page, with the counterexample as a sequence diagram.
    ///
    /// The page is self-contained and includes the model's text. It shows the variables, even if the configuration has an
    /// `ALIAS`.
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    html: Option<PathBuf>,
    /// Write the counterexample, if any, to this file as a Rust regression test.
    ///
    /// The test replays the counterexample, and fails for as long as it can be reproduced. Liveness violations
    /// are not supported.
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    test: Option<PathBuf>,
    /// Write the state graph to this file, for a model with at most 2,000 states.
    ///
    /// If the name ends in `.svg`, `.png` or `.pdf`, Graphviz renders a picture. Otherwise the file is in the DOT
    /// language.
    #[arg(long, value_name = "FILE", conflicts_with = "simulate")]
    #[arg(help_heading = OUTPUT)]
    graph: Option<PathBuf>,
    /// Search for bugs with guided random walks instead of exploring every state, and shrink the counterexample.
    #[arg(long, help_heading = WALKS)]
    simulate: bool,
    /// The number of random walks for `--simulate`. The default is 10000, or no limit with `--max-time`.
    #[arg(long, value_name = "N", requires = "simulate", help_heading = WALKS)]
    walks: Option<u64>,
    /// The maximum number of steps from an initial state. The default is 1000, or 100 if the walks cannot be guided.
    #[arg(long, value_name = "STEPS", requires = "simulate", help_heading = WALKS)]
    depth: Option<u64>,
    /// The random seed for `--simulate` and for operators such as `RandomElement`. The same seed and number of threads
    /// give the same result.
    #[arg(long, value_name = "N", default_value_t = 0, help_heading = WALKS)]
    seed: u64,
    #[command(flatten, next_help_heading = DISTRIBUTED)]
    cluster: ClusterFlags,
    /// The files to compare before the search, if the command has named the check of a conversion.
    #[arg(skip)]
    conversion: Option<comparison::Files>,
}

impl Verify {
    pub(super) fn run(
        mut self,
        config: &Config,
        linked: Option<&Linked>,
        format: MessageFormat,
    ) -> Result<Exit, Exit> {
        self.conversion = config
            .source(&self.file)
            .ok()
            .and_then(comparison::Files::of);
        if let Some(files) = &self.conversion {
            self.file.clone_from(&files.model);
        }

        let outputs = [
            &self.checkpoint,
            &self.dump,
            &self.itf,
            &self.html,
            &self.test,
            &self.graph,
        ];
        super::files::add_outputs(&outputs, format)?;

        if !self.compiled || linked.is_some() {
            limits::memory::guard(move |message| {
                progress::end();
                report::error(format, None, message, None) as i32
            });
        }

        // A cluster's configuration is a temporary file, whose name would give each run a new crate.
        let files = [
            &*self.file,
            config.configuration.as_deref().unwrap_or(&self.file),
        ];

        let (mut config, configuration) = self.scenario.apply(&self.file, config, format)?;
        config.scenario.has_endless_faults = self.simulate;
        route::deny_unfounded_verdicts(&mut config);
        let config = &config;

        if !self.compiled {
            return self.verify(config, None, format);
        }
        let rust = self.generate_rust(config, format)?;
        match linked {
            Some(linked) if linked.rust == rust => {
                return self.verify(config, Some(linked), format);
            }
            Some(_) => {
                let message = "the compiled code is outdated: the model has changed while it was being compiled, or the checkout has changed since this tool was installed";
                let help = "try again; after an update of the checkout, run `cargo install --path mpcal-build` there";
                return Err(report::error(format, Some(&self.file), message, Some(help)));
            }
            None => {}
        }

        // `exec` runs no destructors, and the new program writes its own copy.
        drop(configuration);
        let has_cluster = config.scenario.nodes.is_some();
        let program = compiled::build(&rust, files, has_cluster, self.mpcal.as_deref(), format);
        program
            .and_then(|program| compiled::exec(&program))
            .map_err(|error| error.report(format))
    }

    /// Returns the model's generated Rust for `--compiled`.
    ///
    /// First checks that the model checker accepts the model, so that any error is reported before the slow cargo build
    /// starts.
    fn generate_rust(&self, config: &Config, format: MessageFormat) -> Result<String, Exit> {
        // Without the capacity, the search could report a state that the cluster never reaches.
        if let Some(link) = config.scenario.capacities.keys().next() {
            let message = format!(
                "`--compiled` cannot apply the capacity that the cluster file gives `{link}`"
            );
            let help = "remove `--compiled`, or state the capacity in the model with `BoundedLink` instead";
            return Err(report::error(
                format,
                Some(&self.file),
                &message,
                Some(help),
            ));
        }

        let mut config = config.clone();
        config.closed = true;
        config.crashes(0);
        let compilation = config
            .compilation(&self.file)
            .map_err(|error| report::file_error(format, &error))?;
        route::require_algorithm(&compilation, "--compiled", format)?;
        let Some(rust) = compilation
            .checkable_model()
            .and(compilation.rust())
            .filter(|_| !compilation.has_errors())
        else {
            report::show(compilation.sources(), &compilation.diagnostics(), format);
            return Err(Exit::Failure);
        };
        let explorable =
            mpcal_compiler::with_stack(|| Interpreted::new(&compilation)?.check_compilable());
        explorable.map_err(|message| report::model_error(format, &self.file, &message))?;
        Ok(rust.to_owned())
    }

    /// Runs the search, prints its report and writes the requested files. The steps are executed by `linked` if it is
    /// given, and by the interpreter otherwise.
    fn verify(
        &self,
        config: &Config,
        linked: Option<&Linked>,
        format: MessageFormat,
    ) -> Result<Exit, Exit> {
        let html = self
            .html
            .as_deref()
            .filter(|_| !self.cluster.is_secondary());
        self.cluster
            .prepare(self.checkpoint.as_deref().filter(|_| self.resume), format)?;
        self.check_checkpoint(format)?;
        page::check_destination(html, format)?;
        limits::handle_interrupts().map_err(|error| report::error(format, None, &error, None))?;

        let files = self
            .conversion
            .as_ref()
            .filter(|_| !self.cluster.is_secondary());
        let comparison = files
            .map(|it| self.compare(it, config, format))
            .transpose()?;
        let run = search::Run::start(self, config, comparison.map(Arc::new), format);
        mpcal_compiler::with_stack(|| run.watch.observe(|| run.check(linked)))
    }

    /// Compares a converted model with its original, and prints the result. Fails if the two differ.
    fn compare(
        &self,
        files: &comparison::Files,
        config: &Config,
        format: MessageFormat,
    ) -> Result<Outcome, Exit> {
        // Each half leaves time for the rest, and for the search of the model.
        let limits = || {
            let limits = self.search_options(None).limits;
            let is_endless = (self.simulate || self.depth_first.is_some()) && limits.time.is_none();
            limits
                .with_time(limits.time.map(|time| time / 3))
                .with_states(if is_endless {
                    COMPARED_BEFORE_PARTIAL_SEARCH
                } else {
                    limits.states
                })
        };
        let on_progress = |progress| progress::show(progress, false, format);
        let outcome = mpcal_compiler::with_stack(|| {
            files.compare(config, Halves::Both, &limits, &on_progress)
        });
        progress::end();
        let outcome = outcome.map_err(|error| error.report(&self.file, format))?;

        match format {
            MessageFormat::Human => super::files::print(&outcome.text(), format)?,
            MessageFormat::Json if outcome.has_difference() => {
                let report = json!({ "error": comparison::WRONG, "complete": false, "conversion": outcome.json() });
                super::files::print(&format!("{report}\n"), format)?;
            }
            MessageFormat::Json => {}
        }
        if outcome.has_difference() {
            Err(Exit::Failure)
        } else {
            Ok(outcome)
        }
    }

    fn presentation(&self) -> Presentation {
        if self.branches {
            Presentation::Processes("--branches")
        } else if self.test.is_some() {
            Presentation::Processes("--test")
        } else {
            Presentation::new(self.as_tla)
        }
    }

    /// Fails if a new search would overwrite the checkpoint, and tells the user if the checkpoint is too old to resume.
    fn check_checkpoint(&self, format: MessageFormat) -> Result<(), Exit> {
        let Some(file) = &self.checkpoint else {
            return Ok(());
        };
        let name = file.display();
        if !self.resume && file.exists() {
            let message = format!(
                "the checkpoint {name} already exists: add `--resume` to continue from it, or remove it"
            );
            return Err(report::error(format, Some(&self.file), &message, None));
        }
        if (Checkpoint {
            file: file.clone(),
            resume: self.resume,
        })
        .is_outdated()
        {
            let notice = format!(
                "the checkpoint {name} is from an earlier version: searching again from the initial states"
            );
            report::note(format, &notice);
        }
        Ok(())
    }

    /// Returns `false` if a requested file needs the real states, which the configuration's `ALIAS` would hide.
    fn shows_alias(&self) -> bool {
        self.test.is_none() && self.itf.is_none()
    }

    /// Returns the directory for spill files: that of the checkpoint, or else the current directory.
    fn spill_directory(&self) -> PathBuf {
        let beside = self.checkpoint.as_deref().map(super::files::directory);
        beside.unwrap_or(Path::new(".")).to_owned()
    }

    /// Gives `search` the default depth of guided walks, unless `--depth` is set.
    fn deepen_walks(&self, search: &mut SearchOptions) {
        if let (Strategy::Walks(walks), None) = (&mut search.way, self.depth) {
            walks.depth = GUIDED_DEPTH;
        }
    }

    /// Returns the search options that the flags select. `check_deadlock` is the setting in the configuration.
    fn search_options(&self, check_deadlock: Option<bool>) -> SearchOptions {
        let share_count = self.cluster.local_count();
        let processors = || {
            std::thread::available_parallelism().map_or(1, usize::from) / usize::from(share_count)
        };
        let walks = Walks {
            seed: self.seed,
            depth: self.depth.unwrap_or(Walks::default().depth),
            count: self
                .walks
                .unwrap_or(self.max_time.map_or(WALK_COUNT, |_| u64::MAX)),
        };
        let divisor = if self.memory.is_some() {
            1
        } else {
            u64::from(share_count)
        };
        let divide = |spill: Spill| Spill {
            memory: spill.memory / divisor,
            ..spill
        };
        SearchOptions::default()
            .with_threads(self.threads.unwrap_or_else(|| processors().max(1)))
            .with_limits(
                Limits::default()
                    .with_states(self.max_states.unwrap_or(u64::MAX))
                    .with_time(self.max_time.map(limits::time_left))
                    .with_deadlock(check_deadlock != Some(false) && !self.allow_deadlock)
                    .with_interrupt(Some(&limits::INTERRUPTED)),
            )
            .with_spill(
                limits::spill(
                    self.memory.map(|memory| memory.as_u64()),
                    self.spill_directory(),
                )
                .map(divide),
            )
            .with_dump(self.dump.as_deref().map(crate::destinations::stage))
            .with_keep(self.checkpoint.clone().map(|file| Checkpoint {
                file,
                resume: self.resume,
            }))
            .with_way(match self.depth_first {
                Some(bound) => Strategy::DepthFirst(bound),
                None if self.simulate => Strategy::Walks(walks),
                None => Strategy::BreadthFirst,
            })
    }
}

/// Parses a time limit: a number of seconds, or a duration with a unit.
pub(super) fn parse_duration(text: &str) -> Result<Duration, humantime::DurationError> {
    text.parse()
        .map(Duration::from_secs)
        .or_else(|_| humantime::parse_duration(text))
}
