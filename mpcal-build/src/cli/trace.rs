//! `mpcal-build trace`: trace validation, and tools for the step logs that a running system records.
//!
//! This file reads the logs and implements `trace check` and `trace show`. The search for a matching behaviour is in
//! `mpcal_check::trace`.

mod clocks;
mod harvest;
mod lines;
mod page;
mod progress;
mod remarks;
mod shiviz;
mod tla;
mod wrong_model;

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use clap::Subcommand;
use mpcal_check::Interpreted;
use mpcal_check::trace::{Divergence, Recording, Step, ValidationOptions, Verdict, validate_run};
use mpcal_compiler::Compilation;
use mpcal_compiler::diagnostic::Code;
use serde_json::json;

use super::files::print;
use super::{Exit, MessageFormat, itf, report, route};
use crate::Config;

/// Validate the recorded steps of a running system against its model.
///
/// A system that runs with `MPCAL_STEP_LOG=DIR` records each step that it commits, with the values read and written, in
/// the step log `DIR/PID.steps`. Trace validation checks that these steps form a behaviour of the model.
///
/// With `MPCAL_STEP_LOG_REFUSALS=1` the system also records blocked attempts, which show what each process is waiting
/// for.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Record step logs in the directory run, then validate them
  mkdir -p run
  MPCAL_STEP_LOG=run cargo run
  mpcal-build trace check lock.tla run

  # Validate with a configuration that has the constants of the run
  mpcal-build trace check --config trace.cfg lock.tla run/*.steps

  # See the run, and where it leaves the model, as a sequence diagram
  mpcal-build trace check --html report.html lock.tla run

  # Export the matching behaviour for a trace viewer
  mpcal-build trace check --itf run.itf.json lock.tla run

  # Write a module with which TLC validates the same logs
  mpcal-build trace tla --directory tlc lock.tla run

  # Record blocked attempts too, and print them to see what each process waits for
  mkdir -p run
  MPCAL_STEP_LOG_REFUSALS=1 MPCAL_STEP_LOG=run cargo run
  mpcal-build trace show run

  # Export the steps for ShiViz
  mpcal-build trace show --shiviz run > run.log")]
pub(super) struct Trace {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    Check(Check),
    Tla(tla::Tla),
    Harvest(harvest::Harvest),
    Show(Show),
}

/// The arguments that select the recorded steps, shared by `trace check`, `trace tla` and `trace show`.
#[derive(clap::Args)]
struct LogArguments {
    /// Step logs, directories of `.steps` files, or JSON Lines histories of another system.
    ///
    /// A history has one JSON object per operation, in the format of `trace show --message-format json`. Its `"called"`
    /// is the invocation time and its `"time"` is the return time, both in nanoseconds. Omit `"time"` for an operation
    /// that never returned.
    #[arg(required = true)]
    logs: Vec<PathBuf>,
    /// Ignore the processes of this archetype.
    ///
    /// Use this when several models run in one system, because each log then has the steps of all of them. This option
    /// can be repeated.
    #[arg(long, value_name = "ARCHETYPE")]
    without: Vec<String>,
}

/// Check that the recorded steps form a behaviour of the model.
///
/// Searches for a behaviour that contains the recorded steps of each process in order, and checks the invariants along
/// it. The configuration must assign the constants that the run used, such as the number of processes.
///
/// Exits with 1 if no such behaviour is found or an invariant is violated. If the search reaches a limit first, the
/// report says that it is inconclusive.
#[derive(clap::Args)]
struct Check {
    /// The model to validate the steps against.
    file: PathBuf,
    #[command(flatten)]
    logs: LogArguments,
    /// Stop a search after visiting this many states. A search that makes no progress may stop after a quarter as many.
    /// Defaults to 100,000 plus four for each recorded step.
    #[arg(long, value_name = "N")]
    max_states: Option<usize>,
    /// Accept any value that was read from this global variable.
    ///
    /// Use this for a variable that is also written from outside the recorded system. This option can be repeated.
    #[arg(long, value_name = "VARIABLE")]
    open: Vec<String>,
    /// Treat each recorded restart as a node crash, as in `verify --crashes`. The model needs no crash branch.
    ///
    /// This is the default for a model that `verify` checks with crashes.
    #[arg(long)]
    crashes: bool,
    /// Take the constants from the cluster file of the run. The logs themselves show which processes shared a node.
    #[cfg(feature = "cluster")]
    #[arg(long, value_name = "FILE")]
    cluster: Option<PathBuf>,
    /// If validation does not succeed, write the run to this file as an HTML page.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Write the matching behaviour, or the longest matching prefix, in the Informal Trace Format (ITF) for trace
    /// viewers.
    #[arg(long, value_name = "FILE")]
    itf: Option<PathBuf>,
}

/// Print the recorded steps in order of time.
///
/// With `--message-format json`, each step is a JSON object that includes a vector clock.
#[derive(clap::Args)]
struct Show {
    #[command(flatten)]
    logs: LogArguments,
    /// Print the steps in the input format of ShiViz, which draws a space-time diagram of them.
    #[arg(long)]
    shiviz: bool,
    /// Write the steps to this file as an HTML page with a sequence diagram, instead of printing them.
    #[arg(long, value_name = "FILE", conflicts_with = "shiviz")]
    html: Option<PathBuf>,
}

impl Trace {
    pub(super) fn run(self, config: &Config, format: MessageFormat) -> Result<Exit, Exit> {
        match self.command {
            Command::Check(check) => check.run(config, format),
            Command::Tla(tla) => tla.run(config, format),
            Command::Harvest(harvest) => harvest.run(format),
            Command::Show(show) => show.run(format),
        }
    }
}

impl Check {
    /// Compiles the model, and fails if the recorded program was built from another one.
    fn compile(
        &self,
        recording: &Recording,
        config: &Config,
        format: MessageFormat,
    ) -> Result<Compilation, Exit> {
        wrong_model::require_model(&self.file, config, format)?;
        let compilation = config
            .compilation(&self.file)
            .map_err(|error| report::file_error(format, &error))?;
        wrong_model::require_archetypes(&self.file, &compilation, recording, format)?;
        Ok(compilation)
    }

    /// Prints the diagnostics of the model and its properties, and fails if there is an error.
    fn diagnose(
        &self,
        compilation: &Compilation,
        config: &Config,
        format: MessageFormat,
    ) -> Result<(), Exit> {
        let unreadable = |error| report::file_error(format, &error);
        if compilation.checkable_model().is_some() && !compilation.has_errors() {
            report::show(compilation.sources(), &compilation.diagnostics(), format);
            return Ok(());
        }

        // `verify` falls back to the translation for a name such as `Next`, but a log is matched against archetypes.
        let sources = compilation.sources();
        let configuration = config.configuration_of(&self.file).map_err(unreadable)?;
        let spec = route::compile_checkable(sources.model(), configuration.as_ref(), config);
        let mut diagnostics = compilation.diagnostics();
        for error in &mut diagnostics {
            if error.code == Code::UnknownName && !spec.has_errors() {
                let name = sources.slice(error.primary.span);
                error.message = format!(
                    "`trace check` cannot evaluate `{name}`, which only the TLA+ translation defines"
                );
                error.fix = None;
                error.help = Some(
                    "pass `--config` with a configuration that lacks this property, and check it with `verify`"
                        .to_owned(),
                );
            }
        }
        report::show(sources, &diagnostics, format);
        Err(Exit::Failure)
    }

    fn run(&self, config: &Config, format: MessageFormat) -> Result<Exit, Exit> {
        super::page::check_destination(self.html.as_deref(), format)?;
        super::files::add_outputs(&[&self.html, &self.itf], format)?;
        let recording = self.logs.read(format)?;

        let mut config = config.clone();
        if self.crashes {
            config.scenario.crashes = Some(1);
        }

        // A wrong model is reported first, because its errors would otherwise blame the cluster file.
        let compilation = self.compile(&recording, &config, format)?;
        #[cfg(feature = "cluster")]
        let (_configuration, compilation) = match &self.cluster {
            Some(path) => {
                let purpose = super::placement::Purpose::Trace;
                let changed =
                    super::placement::apply(path, &self.file, purpose, &mut config, format)?;
                (changed, self.compile(&recording, &config, format)?)
            }
            None => (None, compilation),
        };
        self.diagnose(&compilation, &config, format)?;

        let most = self.max_states.unwrap_or(100_000 + 4 * recording.len());
        let validation = mpcal_compiler::with_stack(|| {
            let model = Interpreted::new(&compilation)?;
            let question = ValidationOptions::default()
                .with_open(&self.open)
                .with_most(most)
                .with_behaviour(self.itf.is_some() || self.html.is_some());
            progress::reporting(format, recording.len(), |on_progress| {
                validate_run(&model, &recording, &question, on_progress)
            })
        });
        let validation =
            validation.map_err(|message| report::model_error(format, &self.file, &message))?;
        let verdict = &validation.verdict;
        let has_node_crashes = compilation.crash_count().is_some_and(|count| count > 0);
        let remarks = remarks::Remarks::new(&validation, &recording, has_node_crashes);
        let text = match format {
            MessageFormat::Human => as_text(verdict, &recording) + &remarks.text(),
            MessageFormat::Json => format!("{}\n", remarks.extend(as_json(verdict))),
        };
        print(&text, format)?;
        if let Some(path) = &self.itf {
            let (status, behaviour) = match verdict {
                Verdict::Explained { behaviour, .. } => ("explained", behaviour),
                Verdict::Wrong { behaviour, .. } => ("violation", behaviour),
                Verdict::Unexplained(frontier) | Verdict::Open(frontier) => {
                    ("unexplained", &frontier.behaviour)
                }
            };
            let trace = itf::behaviour(
                &self.file.display().to_string(),
                status,
                "what was recorded",
                behaviour,
            );
            fs::File::create(path)
                .and_then(|file| trace.write(file, false))
                .map_err(|e| report::error(format, Some(path), &e.to_string(), None))?;
        }
        let is_valid = matches!(verdict, Verdict::Explained { .. });
        if let Some(path) = self.html.as_ref().filter(|_| !is_valid) {
            let summary = as_text(verdict, &recording);
            let build =
                || page::of_validation(&self.file, &compilation, &recording, &validation, &summary);
            let document = mpcal_compiler::with_stack(build)
                .map_err(|why| report::model_error(format, &self.file, &why))?;
            super::page::write(path, &document, format)?;
        }
        Ok(if is_valid {
            Exit::Success
        } else {
            Exit::Failure
        })
    }
}

impl Show {
    fn run(&self, format: MessageFormat) -> Result<Exit, Exit> {
        let recording = self.logs.read(format)?;
        if let Some(path) = &self.html {
            return super::page::write(path, &page::of_recording(&recording), format)
                .map(|()| Exit::Success);
        }
        if self.shiviz {
            print(&shiviz::text(&recording), format)?;
            return Ok(Exit::Success);
        }
        let steps = recording.processes.iter().flat_map(|process| {
            process.steps.iter().enumerate().map(move |(at, step)| {
                let is_last = at + 1 == process.steps.len();
                let is_killed = is_last && process.was_killed && step.called.is_none();
                (step, &process.archetype, &process.id, 0, is_killed)
            })
        });
        let refusals = recording
            .refusals
            .iter()
            .map(|r| (&r.step, &r.archetype, &r.id, r.times, false));
        let mut all: Vec<_> = steps.chain(refusals).collect();
        all.sort_by_key(|(step, ..)| step.time);
        let first = all.first().map_or(0, |(step, ..)| step.time);
        let mut clocks = clocks::VectorClocks::default();
        for (step, archetype, id, refused, is_killed) in all {
            let line = match format {
                MessageFormat::Human => {
                    let time = match step.time {
                        Step::NEVER => "not returned".to_owned(),
                        time => format!("{:.6}", time.saturating_sub(first) as f64 / 1e9),
                    };
                    let refused = match refused {
                        0 => String::new(),
                        1 => " blocked".to_owned(),
                        times => format!(" blocked {times} times"),
                    };
                    let accesses: String = step
                        .accesses()
                        .iter()
                        .map(|access| format!("; {access}"))
                        .collect();
                    format!(
                        "{time:>12} {archetype}({id}) {}{refused}{accesses}\n",
                        step.label
                    )
                }
                MessageFormat::Json if refused > 0 => {
                    lines::format_step(archetype, id, step, &json!({ "refused": refused }))
                }
                MessageFormat::Json => {
                    let clock = clocks.advance(&format!("{archetype}({id})"), step);
                    let mut extra = json!({ "clock": clock });
                    if is_killed {
                        extra["killed"] = json!(true);
                    }
                    lines::format_step(archetype, id, step, &extra)
                }
            };
            print(&line, format)?;
        }
        Ok(Exit::Success)
    }
}

impl LogArguments {
    /// Reads the step logs, and drops the processes of each archetype that is named by `--without`.
    ///
    /// Fails if no step remains, or if `--without` names an archetype that does not occur in the logs.
    fn read(&self, format: MessageFormat) -> Result<Recording, Exit> {
        let mut recording = read(&self.logs, format)?;
        for ignored in &self.without {
            let is_other = |archetype: &str| archetype != ignored;
            let processes = recording.processes.iter().map(|process| &process.archetype);
            if processes
                .chain(recording.refusals.iter().map(|refusal| &refusal.archetype))
                .all(|a| is_other(a))
            {
                return Err(report::error(
                    format,
                    None,
                    &format!("`--without {ignored}`: the logs have no steps of that archetype"),
                    None,
                ));
            }
            recording
                .processes
                .retain(|process| is_other(&process.archetype));
            recording
                .refusals
                .retain(|refusal| is_other(&refusal.archetype));
        }
        if recording.is_empty() && recording.refusals.is_empty() {
            let help = "run the system with MPCAL_STEP_LOG set to a directory";
            return Err(report::error(
                format,
                None,
                "the logs contain no steps",
                Some(help),
            ));
        }
        Ok(recording)
    }
}

/// Reads step logs and JSON Lines histories into one recording. A directory stands for the `.steps` files in it.
fn read(paths: &[PathBuf], format: MessageFormat) -> Result<Recording, Exit> {
    let failed = |path: &Path, error: &io::Error| {
        report::error(format, Some(path), &error.to_string(), None)
    };
    let mut files = Vec::new();
    for path in paths {
        if path.is_dir() {
            let entries = fs::read_dir(path).map_err(|e| failed(path, &e))?;
            let inside = entries.filter_map(|entry| Some(entry.ok()?.path()));
            let mut inside: Vec<_> = inside
                .filter(|path| path.extension().is_some_and(|e| e == "steps"))
                .collect();
            inside.sort();
            files.extend(inside);
        } else {
            files.push(path.clone());
        }
    }
    let mut histories = Vec::new();
    let mut unreadable = None;
    let logs = files.iter().filter_map(|path| {
        match open(path) {
            Ok(Input::Log(reader)) => return Some((path.display(), reader)),
            Ok(Input::History(bytes)) => histories.push((path.display().to_string(), bytes)),
            Err(error) => _ = unreadable.get_or_insert((path, error)),
        }
        None
    });
    let recording = Recording::from_readers(logs);
    if let Some((path, error)) = unreadable {
        return Err(failed(path, &error));
    }
    let recording = recording.and_then(|mut recording| {
        recording.processes.extend(lines::read(&histories)?);
        Ok(recording)
    });
    recording.map_err(|message| report::error(format, None, &message, None))
}

/// An input file of `trace`.
enum Input {
    /// A step log, or a file that will be rejected as one.
    Log(Box<dyn Read>),
    History(Vec<u8>),
}

/// Opens `path`, which may be a pipe. A step log can be large, so it is not read into memory.
fn open(path: &Path) -> io::Result<Input> {
    crate::destinations::add_input(path)?;

    let mut file = BufReader::with_capacity(1 << 16, File::open(path)?);
    let mut bytes = Vec::new();
    if file.fill_buf()?.starts_with(b"mpcal") {
        return Ok(Input::Log(Box::new(file)));
    }
    file.read_to_end(&mut bytes)?;
    // Tools on Windows start a JSON file with a byte order mark.
    if bytes.starts_with("\u{feff}".as_bytes()) {
        bytes.drain(..'\u{feff}'.len_utf8());
    }
    let is_history = bytes.trim_ascii_start().starts_with(b"{");
    Ok(if is_history {
        Input::History(bytes)
    } else {
        Input::Log(Box::new(io::Cursor::new(bytes)))
    })
}

/// Returns the human-readable form of a trace validation verdict.
fn as_text(verdict: &Verdict, recording: &Recording) -> String {
    match verdict {
        Verdict::Explained {
            steps,
            others,
            undone,
            ..
        } => {
            let steps = if *steps == 1 {
                "the only step".to_owned()
            } else {
                format!("all {steps} steps")
            };
            let mut text = format!("the trace is valid: the model matches {steps}");
            if *others > 0 {
                let mut recorded = recording.processes.iter().flat_map(|log| &log.steps);
                let restarts = if recorded.any(|step| step.starts_again) {
                    "for restarts, or "
                } else {
                    ""
                };
                text += &format!(
                    ", and adds {others} {restarts}for processes whose log is missing or has ended"
                );
            }
            if *undone > 0 {
                text += &format!("; crashes rolled back {undone} of the recorded steps");
            }
            text + "\n"
        }
        Verdict::Wrong { steps, failure, .. } => {
            format!("the model matches the recorded steps, but after {steps} of them: {failure}\n")
        }
        Verdict::Unexplained(frontier) => {
            format!(
                "trace validation failed: found no behaviour of the model that matches the recorded steps\n{}",
                divergence_text(frontier)
            )
        }
        Verdict::Open(frontier) => {
            format!(
                "trace validation is inconclusive: the search found no match, but was not exhaustive\n{}",
                divergence_text(frontier)
            )
        }
    }
}

/// The number of characters after which a variable or a process is cut off in the text of a divergence.
const MAX_COMPONENT: usize = 500;

/// Describes where the trace diverges from the model: the next recorded step of each process, and the model's state.
fn divergence_text(frontier: &Divergence) -> String {
    let Divergence {
        explained,
        all,
        next,
        state,
        ..
    } = frontier;
    let mut text = format!("matched {explained} of {all} steps; stuck at\n");
    for blocked in next {
        text += &format!(
            "  step {} of {}, {}: {}\n",
            blocked.number, blocked.process, blocked.label, blocked.why
        );
    }
    text += "in this state of the model:\n";
    for component in state {
        let end = component
            .char_indices()
            .nth(MAX_COMPONENT)
            .map(|(end, _)| end);
        text += &format!(
            "    {}{}\n",
            &component[..end.unwrap_or(component.len())],
            end.map_or("", |_| "…")
        );
    }
    text
}

/// Returns a trace validation verdict as the JSON object of `--message-format json`.
fn as_json(verdict: &Verdict) -> serde_json::Value {
    let frontier = |verdict: &str, frontier: &Divergence| {
        let next = frontier.next.iter().map(|blocked| {
            json!({ "process": blocked.process, "label": blocked.label, "step": blocked.number, "why": blocked.why })
        });
        let next: Vec<_> = next.collect();
        json!({
            "verdict": verdict, "explained": frontier.explained, "steps": frontier.all, "next": next, "state": frontier.state,
        })
    };
    match verdict {
        Verdict::Explained {
            steps,
            others,
            undone,
            ..
        } => {
            json!({ "verdict": "explained", "steps": steps, "others": others, "undone": undone })
        }
        Verdict::Wrong { steps, failure, .. } => {
            json!({ "verdict": "wrong", "explained": steps, "error": failure.to_string() })
        }
        Verdict::Unexplained(found) => frontier("unexplained", found),
        Verdict::Open(found) => frontier("open", found),
    }
}
