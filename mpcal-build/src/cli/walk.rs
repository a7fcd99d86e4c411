//! `mpcal-build walk`: an interactive stepper in which the user picks each step of a behaviour.

use std::io::{self, BufRead, IsTerminal};
use std::path::PathBuf;
use std::sync::Arc;

use mpcal_check::{
    End, InteractiveStepper, Specification, SpecificationOptions, State, System, Worker,
};
use mpcal_compiler::Sources;
use mpcal_compiler::diagnostic::{Diagnostic, Severity};
use mpcal_view::Origin;

use super::files::print;
use super::host::ProcessHost;
use super::page::{self, Model, Page};
use super::route::{Presentation, Route};
use super::scenario::ScenarioFlags;
use super::{Exit, MessageFormat, limits, report};
use crate::Config;

/// Step through a model interactively.
///
/// Prints the current state and a numbered list of the enabled steps. Enter a number to take that step, `b` to go back,
/// `s` to show the whole state, or `q` to quit.
///
/// The configuration's invariants are checked in each state. No step is offered from a state that violates one.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Choose each step at the prompt
  mpcal-build walk lock.tla

  # Take a fixed sequence of steps
  printf '1\\n2\\n1\\n' | mpcal-build walk lock.tla")]
pub(super) struct Walk {
    /// The TLA+ module: a specification, a model, or a module that extends or instantiates one.
    file: PathBuf,
    /// Step through the TLA+ translation of an MPCal model, as a plain specification.
    #[arg(long)]
    as_tla: bool,
    #[command(flatten)]
    scenario: ScenarioFlags,
    /// Let operators such as `IOExec` run commands. Use this only for specifications that you trust.
    #[arg(long)]
    allow_commands: bool,
    /// The random seed for operators such as `RandomElement`.
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
    /// Write the steps that were taken to this file as an HTML page with a sequence diagram, when the walk ends.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

const HELP: &str =
    "enter the number of a step, `b` to go back, `s` to show the whole state, or `q` to quit\n";

impl Walk {
    pub(super) fn run(&self, config: &Config, format: MessageFormat) -> Result<Exit, Exit> {
        mpcal_compiler::with_stack(|| self.walk(config, format))
    }

    fn walk(&self, config: &Config, format: MessageFormat) -> Result<Exit, Exit> {
        page::check_destination(self.html.as_deref(), format)?;
        let (config, _configuration) = &self.scenario.apply(&self.file, config, format)?;

        let mut options = SpecificationOptions::default();
        options.seed = self.seed;
        options.memory = limits::value_budget();
        options.host = Some(Arc::new(ProcessHost::new(format, self.allow_commands)));

        let route = Route {
            file: &self.file,
            config,
            presentation: Presentation::new(self.as_tla),
            format,
        };
        let fail = |message: String| report::model_error(format, &self.file, &message);
        let (subject, system) = route.load(&|_| options.clone())?;
        let system = system.map_err(|error| fail(error.to_string()))?;
        let mut walk = start(&system, subject.crash_count()).map_err(fail)?;
        if walk.choices().len() == 1 {
            walk.take(0);
        }

        let warnings = || report::apply_deny(config, system.warnings());
        let has_processes = system.processes().is_some();
        let exit = interact(&mut walk, has_processes, system.sources(), warnings, format)?;

        if let Some(path) = &self.html {
            let (sources, model) = Model::of(&system);
            let mut page = Page::new(&self.file, Origin::Walk, sources, model);
            page.extend(&walk.behaviour());
            let outcome = page.walk_outcome(&walk, &|name, state| system.explain(name, state));
            page::write(path, &page.run.finish(outcome), format)?;
        }
        Ok(exit)
    }
}

/// A walk through a specification.
pub(super) type Stepper = InteractiveStepper<<Specification as System>::Worker>;

/// Starts a walk, whose first choices are the initial states.
pub(super) fn start(system: &Specification, crash_count: u8) -> Result<Stepper, String> {
    if !system.has_behaviour() {
        return Err(
            "there are no steps to take: the configuration has no `SPECIFICATION`".to_owned(),
        );
    }
    system
        .stepper(crash_count)
        .map_err(|error| error.to_string())
}

/// Reads commands from standard input until the user quits. `has_processes` is `false` for a plain specification.
fn interact<W: Worker>(
    walk: &mut InteractiveStepper<W>,
    has_processes: bool,
    sources: &Sources,
    warnings: impl Fn() -> Vec<Diagnostic>,
    format: MessageFormat,
) -> Result<Exit, Exit> {
    let (mut lines, prompt) = (
        io::stdin().lock().lines(),
        if io::stdin().is_terminal() { "> " } else { "" },
    );
    let mut text = describe(walk, None, has_processes);
    let mut warned = Vec::new();
    loop {
        let mut warnings = warnings();
        warnings.retain(|warning| !warned.contains(warning));
        report::show(sources, &warnings, format);
        warned.extend(warnings);
        let exit = if warned.iter().any(|d| d.severity == Severity::Error) {
            Exit::Failure
        } else {
            Exit::Success
        };
        print(&format!("{text}{prompt}"), format)?;
        let Some(Ok(line)) = lines.next() else {
            return Ok(exit);
        };
        let before = walk.state();
        let changes = |walk: &InteractiveStepper<W>| describe(walk, before.as_ref(), has_processes);
        let choice = line
            .trim()
            .parse::<usize>()
            .ok()
            .and_then(|n| n.checked_sub(1));
        text = match line.trim() {
            "q" => return Ok(exit),
            "s" => describe(walk, None, has_processes),
            "b" if walk.back() => changes(walk),
            "b" => "cannot go back from the initial state\n".to_owned(),
            _ if choice.is_some_and(|choice| walk.take(choice)) => changes(walk),
            _ => HELP.to_owned(),
        };
    }
}

/// Describes the current state and lists the enabled steps. If `before` is given, shows only the changes since that
/// state.
fn describe<W: Worker>(
    walk: &InteractiveStepper<W>,
    before: Option<&State>,
    has_processes: bool,
) -> String {
    let state = walk.state();
    let choices = walk.choices();
    let mut text = state.as_ref().map_or_else(
        || "choose an initial state:\n".to_owned(),
        |state| state.since(before).to_string(),
    );
    if let Some(failure) = walk.failure() {
        text += &format!("{failure}\n");
    }
    text += match walk.end() {
        Some(End::Done) => "the behaviour has ended: no step is left\n",
        Some(End::Deadlock) if has_processes => "deadlock: no process can take a step\n",
        Some(End::Deadlock) => "deadlock: no action is enabled\n",
        Some(End::Excluded) => "a constraint of the configuration excludes this state\n",
        None => "",
    };
    for (number, choice) in (1..).zip(&choices) {
        let Some(step) = &choice.step else {
            text += &format!("{number:3}\n{}", choice.since(None));
            continue;
        };
        text += &format!("{number:3}  {}\n", report::step(step));
        // If one process and label have several successors, show their changes so that the user can tell them apart.
        if choices
            .iter()
            .filter(|other| other.step == choice.step)
            .count()
            > 1
        {
            text += &choice.since(state.as_ref()).to_string();
        }
    }
    text
}
