//! `mpcal-build prove`: proves a model's invariants for all values of its constants.

mod deployment;
mod output;

use std::io::{IsTerminal, Write};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use bytesize::ByteSize;
use mpcal_compiler::diagnostic::Severity;
use mpcal_compiler::{Source, Sources};
use mpcal_exec::{Channels, SpecCompilation};
use mpcal_prove::{Error, Options, Verdict, prove_module};

use self::deployment::Deployment;
use super::verify::parse_duration;
use super::{Exit, MessageFormat, files, limits, origin, page, report, route};
use crate::Config;

/// Prove the invariants for all values of the constants, with z3 or cvc5.
///
/// Shows that the configuration's invariants together hold initially and are preserved by every step, and that no
/// assertion or evaluation fails. Constants are limited only by `ASSUME`, and the checker's bounds do not apply.
///
/// The result is "proved", "false", "not inductive" or "unknown". Only the first exits with 0.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  mpcal-build prove lock.tla                      prove the invariants in lock.cfg
  mpcal-build prove lock.tla --crashes            also cover any number of crashes
  mpcal-build prove lock.tla --pin NumClients=5   prove them for five clients only")]
pub(super) struct Prove {
    /// The model, or a module that extends it with lemmas.
    file: PathBuf,
    /// Prove this invariant instead of those in the configuration. This option can be repeated.
    #[arg(long, value_name = "NAME")]
    invariant: Vec<String>,
    /// Keep the value of a constant, an override of `Nat`, `Int` or `Seq`, or the bound of a budget or link.
    ///
    /// This option can be repeated. The comment `\* @pin: A, B;` in the configuration has the same effect.
    #[arg(long, value_name = "NAME[=VALUE]")]
    pin: Vec<String>,
    /// Let nodes crash and restart any number of times, as a positive `@crashes` does.
    #[arg(long)]
    crashes: bool,
    /// Let nodes crash any number of times, and lose their disks in any of those crashes.
    #[arg(long)]
    lost_disks: bool,
    /// Assume that no assertion or evaluation fails, instead of proving it.
    #[arg(long)]
    assume_no_failures: bool,
    /// Search for lemmas that make the invariants inductive, prove them too, and print them.
    #[arg(long, conflicts_with_all = ["lemma", "step"])]
    suggest: bool,
    /// The time limit for that search.
    #[arg(long, value_name = "TIME", default_value = "300s", value_parser = parse_duration, requires = "suggest")]
    suggest_time: Duration,
    /// Try only the obligations of this invariant or property, assuming all invariants. This option can be repeated.
    #[arg(long, value_name = "NAME")]
    lemma: Vec<String>,
    /// Try only the obligations of this step, or of `Init`. This option can be repeated.
    #[arg(long, value_name = "NAME")]
    step: Vec<String>,
    /// The time limit for each obligation.
    ///
    /// Encoding a step or an invariant may take four times as long.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    timeout: Duration,
    /// The time for which the model checker looks for a real counterexample, or 0 to skip it.
    #[arg(long, value_name = "TIME", default_value = "4s", value_parser = parse_duration)]
    search_time: Duration,
    /// The memory limit for each solver.
    #[arg(long, value_name = "SIZE", default_value = "2GiB")]
    memory: ByteSize,
    /// The number of solvers that run at once. Defaults to the number of cores.
    #[arg(long, value_name = "N")]
    threads: Option<NonZeroUsize>,
    /// The solvers' random seed.
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
    /// Record proved obligations in this directory instead of the user's cache.
    #[arg(long, value_name = "DIR", conflicts_with = "no_cache")]
    cache: Option<PathBuf>,
    /// Prove every obligation again, and record nothing.
    #[arg(long)]
    no_cache: bool,
    /// Write the SMT-LIB queries of the open obligations to this directory.
    #[arg(long, value_name = "DIR")]
    dump_queries: Option<PathBuf>,
    /// Write the result and its counterexample to this file as a web page.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

impl Prove {
    pub(super) fn run(&self, config: &Config, format: MessageFormat) -> Result<Exit, Exit> {
        page::check_destination(self.html.as_deref(), format)?;
        files::add_outputs(&[&self.html], format)?;
        limits::handle_interrupts().map_err(|error| report::error(format, None, &error, None))?;

        let mut config = config.clone();
        route::deny_unfounded_verdicts(&mut config);
        let config = &config;

        let unreadable = |error| report::file_error(format, &error);
        let source = config.source(&self.file).map_err(unreadable)?;
        let configuration = config.configuration_of(&self.file).map_err(unreadable)?;
        let configuration = configuration.or_else(|| route::bundled_configuration(&source));

        let options = self.options();
        let mut compilation = compile(config, &source, configuration.as_ref(), &options);
        let mut deployed = config.clone();
        deployed.scenario.lost_disks = self.lost_disks.into();
        let deployment =
            Deployment::check(&self.file, &compilation, &self.invariant, &deployed, format)?;
        route::show_new(&compilation, &deployment.warnings, format)?;

        if self.suggest && format == MessageFormat::Human {
            let seconds = self.suggest_time.as_secs_f64();
            let text = format!("searching for lemmas, for up to {seconds} s");
            report::note(format, &text);
        }

        let mut progress = Progress::new(format);
        let result = prove_module(
            &source,
            &mut compilation,
            &|source, options| compile(config, source, configuration.as_ref(), options),
            configuration.as_ref(),
            &options,
            &mut |done, total| progress.show(done, total),
        );
        progress.clear();

        let sources = compilation.sources();
        let mut proof = result.map_err(|error| show_error(&error, sources, format))?;
        proof.assumptions.extend(deployment.assumptions);
        proof.diagnostics = report::apply_deny(config, proof.diagnostics);
        output::print(&proof, sources, format)?;
        if let Some(path) = &self.html {
            let model = config.compilation(&self.file).ok();
            let channels = model.as_ref().and_then(Channels::of);
            page::write(
                path,
                &output::document(
                    &self.file,
                    &proof,
                    &compilation,
                    channels,
                    &deployment.warnings,
                ),
                format,
            )?;
        }

        let has_errors = proof
            .diagnostics
            .iter()
            .any(|diagnostic| diagnostic.severity == Severity::Error);
        Ok(if limits::is_interrupted() {
            Exit::Interrupted
        } else if proof.verdict == Verdict::Proved && !has_errors {
            Exit::Success
        } else {
            Exit::Failure
        })
    }

    fn options(&self) -> Options {
        let mut options = Options::default();
        options.pins.clone_from(&self.pin);
        options.invariants.clone_from(&self.invariant);
        options.has_crashes = self.crashes;
        options.has_lost_disks = self.lost_disks;
        options.assumes_no_failures = self.assume_no_failures;
        options.only_lemmas.clone_from(&self.lemma);
        options.only_steps.clone_from(&self.step);

        options.timeout = self.timeout;
        options.search_time = self.search_time;
        options.suggest_time = self.suggest.then_some(self.suggest_time);
        options.memory = self.memory.as_u64();
        options.threads = self.threads.map_or(options.threads, usize::from);
        options.seed = self.seed;
        options.interrupt = Some(&limits::INTERRUPTED);

        let default_cache = || Some(origin::cache_directory()?.join("proofs"));
        options.cache = self
            .cache
            .clone()
            .or_else(default_cache)
            .filter(|_| !self.no_cache);
        options.dump.clone_from(&self.dump_queries);
        options
    }
}

fn show_error(error: &Error, sources: &Sources, format: MessageFormat) -> Exit {
    // An interrupt leaves constants without values, which is no fault of the model.
    if limits::is_interrupted() {
        report::note(format, "the proof was interrupted");
        return Exit::Interrupted;
    }
    if error.diagnostics().is_empty() {
        return report::error(format, None, &error.to_string(), None);
    }
    report::show(sources, error.diagnostics(), format);
    Exit::Failure
}

/// Compiles a module for a proof. Without a configuration, its behaviour is `Spec`, or else `Init` and `Next`.
fn compile(
    config: &Config,
    source: &Source,
    configuration: Option<&Source>,
    options: &Options,
) -> SpecCompilation {
    let mut compiler_options = options.for_compiler(route::or_default(configuration));
    compiler_options.infers_behaviour = configuration.is_none();

    let mut config = config.clone();
    config.scenario.clone_from(&compiler_options.scenario);
    config.spec_compilation_with(source.clone(), compiler_options)
}

/// The progress on standard error: one line that a terminal overwrites, or else an occasional note.
struct Progress {
    format: MessageFormat,
    is_terminal: bool,
    shown_at: Instant,
}

impl Progress {
    fn new(format: MessageFormat) -> Self {
        let is_terminal = format == MessageFormat::Human && std::io::stderr().is_terminal();
        Self {
            format,
            is_terminal,
            shown_at: Instant::now(),
        }
    }

    fn show(&mut self, done: usize, total: usize) {
        let interval = Duration::from_millis(if self.is_terminal { 100 } else { 10_000 });
        if self.shown_at.elapsed() < interval {
            return;
        }
        self.shown_at = Instant::now();

        let text = format!("{done} of {total} obligations are done");
        if self.is_terminal {
            let _ = write!(std::io::stderr(), "\r{text}");
        } else {
            report::note(self.format, &text);
        }
    }

    fn clear(&self) {
        if self.is_terminal {
            let _ = write!(std::io::stderr(), "\r\x1b[K");
        }
    }
}
