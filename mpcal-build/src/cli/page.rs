//! The page that `--html` writes and `explore` serves: turns a behaviour of a model into a run of `mpcal-view`.
//!
//! A behaviour has only states. For an MPCal model, `processes` repeats each step in the interpreter to find its branches,
//! reads and writes. For a plain specification, `actions` finds them in the next-state relation, and gives a translated
//! algorithm its processes. In both cases, `channels` names the standard links of an MPCal model.

mod actions;
mod channels;
mod listing;
mod outcome;
mod processes;
pub(super) mod tlc;
mod tlc_value;

use std::path::Path;

use mpcal_check::{Component, Specification, State};
use mpcal_compiler::Sources;
use mpcal_eval::spec::Spec;
use mpcal_exec::{Channels, Program};
use mpcal_view::{Access, Document, Fault, FaultKind, Origin, Run, Step};

use self::actions::Actions;
use self::listing::Listing;
use self::processes::{Processes, is_disk_loss};
use super::{Exit, MessageFormat, report};

/// The model whose behaviour a page shows.
#[derive(Clone, Copy)]
pub(super) enum Model<'m> {
    /// An MPCal model, whose states list the global variables and then the processes.
    Archetypes(&'m Program),
    /// A plain specification that the built-in checker runs.
    Plain(&'m Specification),
    /// A plain specification whose actions have the names that TLC prints, or `None` if it did not compile.
    Printed(Option<&'m Spec>),
}

impl<'m> Model<'m> {
    /// Returns the model that the reports of `system` describe, with its source files.
    pub(super) fn of(system: &'m Specification) -> (&'m Sources, Self) {
        match system.processes() {
            Some((program, sources)) => (sources, Self::Archetypes(program)),
            None => (system.sources(), Self::Plain(system)),
        }
    }
}

enum Narrator<'m> {
    Processes(Box<Processes<'m>>),
    Actions(Box<Actions<'m>>),
}

/// A page under construction.
pub(super) struct Page<'m> {
    pub(super) run: Run,
    listing: Listing<'m>,
    narrator: Narrator<'m>,
    /// The variables that can hold messages, if the behaviour is that of an MPCal model or of its translation.
    pub(super) channels: Option<Channels>,
    /// The last state, which is empty before the first.
    state: Vec<Component>,
}

impl<'m> Page<'m> {
    /// Starts the page of the module `file`. Call it inside [`mpcal_compiler::with_stack`].
    pub(super) fn new(file: &Path, origin: Origin, sources: &'m Sources, model: Model<'m>) -> Self {
        let mut run = Run::new(
            &file.file_name().unwrap_or_default().to_string_lossy(),
            origin,
        );
        let listing = Listing::new(sources, &mut run);
        let narrator = match model {
            Model::Archetypes(program) => Narrator::Processes(Box::new(Processes::new(program))),
            Model::Plain(system) => {
                Narrator::Actions(Box::new(Actions::new(Some(system), Some(system.spec()))))
            }
            Model::Printed(spec) => Narrator::Actions(Box::new(Actions::new(None, spec))),
        };
        let program = match model {
            Model::Archetypes(program) => Some(program),
            Model::Plain(system) => system.translated_model(),
            Model::Printed(_) => None,
        };
        Self {
            run,
            listing,
            narrator,
            channels: program.map(Program::channels),
            state: Vec::new(),
        }
    }

    /// Describes the step from the last state to `next`, without taking it. `logged` has its accesses in a step log.
    pub(super) fn describe(
        &mut self,
        next: &State,
        logged: Option<&[mpcal_values::steps::Access]>,
    ) -> Step {
        let Self {
            run,
            listing,
            state,
            ..
        } = self;
        match &mut self.narrator {
            Narrator::Processes(processes) => processes.describe(run, listing, state, next, logged),
            Narrator::Actions(actions) => actions.describe(run, listing, state, next),
        }
    }

    /// Takes `step`, which [`describe`](Self::describe) has just returned for `next`. Returns its index.
    pub(super) fn take(&mut self, step: Step, next: &State) -> usize {
        if let (None, Some(channels)) = (self.run.last(), &self.channels) {
            channels::declare(&mut self.run, channels, next);
            if let Narrator::Processes(processes) = &self.narrator {
                processes.declare_inboxes(&mut self.run, channels, next);
            }
        }

        let is_crash = step.is_crash;
        let index = self.run.push(step);
        if let Narrator::Processes(processes) = &mut self.narrator {
            let has_ended = processes.advance(&self.state, next);
            let (names, lanes) = processes.affected(next);

            if is_crash && !lanes.is_empty() {
                let verb = match (is_disk_loss(next), lanes.len()) {
                    (false, 1) => "crashes",
                    (false, _) => "crash",
                    (true, 1) => "loses its disk",
                    (true, _) => "lose their disk",
                };
                let mut fault = Fault::new(
                    FaultKind::Crash,
                    format!("{} {verb}", names.join(", ")),
                    index,
                );
                fault.lanes = lanes;
                fault.end = (!has_ended).then_some(index);
                self.run.fault(fault);
            }
        }
        self.state.clone_from(&next.components);
        index
    }

    /// Appends the states of a behaviour.
    pub(super) fn extend(&mut self, states: &[State]) {
        for state in states {
            let step = self.describe(state, None);
            self.take(step, state);
        }
    }

    /// Returns a step of the process `name` at `label` that changes nothing, such as one that the model rejects.
    pub(super) fn untaken_step(&mut self, name: &str, label: &str) -> Step {
        match &self.narrator {
            Narrator::Processes(processes) => {
                processes.untaken_step(&mut self.run, &self.listing, name, label)
            }
            Narrator::Actions(_) => Step::default(),
        }
    }

    /// Converts the accesses of a logged step of the process `name`.
    pub(super) fn logged_accesses(
        &self,
        name: &str,
        logged: &[mpcal_values::steps::Access],
    ) -> Vec<Access> {
        match &self.narrator {
            Narrator::Processes(processes) => processes.logged_accesses(name, logged),
            Narrator::Actions(_) => Vec::new(),
        }
    }

    /// Returns the variables of the last state as an invariant sees them. For an MPCal model, these are the variables of
    /// its translation.
    #[cfg(feature = "explore")]
    pub(super) fn variables(&self) -> Vec<(String, mpcal_values::Value)> {
        let value = |component: &Component| match &component.value {
            mpcal_check::ComponentValue::Value(value) => {
                Some((component.name.clone(), value.clone()))
            }
            mpcal_check::ComponentValue::Process(..) => None,
        };
        match &self.narrator {
            Narrator::Processes(processes) => {
                let translated = processes
                    .program
                    .translated(&processes.state(&self.state).view(), true);
                translated
                    .into_iter()
                    .map(|(name, value)| (name.to_owned(), value))
                    .chain(self.state.iter().rev().map_while(value))
                    .collect()
            }
            Narrator::Actions(_) => self.state.iter().filter_map(value).collect(),
        }
    }

    /// Returns the first source line that `text` names as `FILE:LINE`.
    pub(super) fn line_in(&mut self, text: &str) -> Option<mpcal_view::SpanId> {
        self.listing.line_in(&mut self.run, text)
    }
}

/// Fails if the requested page cannot or must not be written to `path`, so that a long search is not wasted.
pub(super) fn check_destination(path: Option<&Path>, format: MessageFormat) -> Result<(), Exit> {
    let Some(path) = path else { return Ok(()) };
    // In `trace show --html *.steps`, the first log takes the place of the page.
    let is_input = crate::destinations::is_source(path);
    let (problem, help) = if is_input {
        (
            "the page must not replace a model or a step log",
            Some("name a file for the page, as in `--html run.html`"),
        )
    } else if path.is_dir() {
        (
            "this is a directory",
            Some("name a file for the page, as in `--html run.html`"),
        )
    } else if !super::files::directory(path).is_dir() {
        ("the directory of this file does not exist", None)
    } else {
        return Ok(());
    };
    Err(report::error(format, Some(path), problem, help))
}

/// Writes the page of `document` to `path`.
pub(super) fn write(path: &Path, document: &Document, format: MessageFormat) -> Result<(), Exit> {
    check_destination(Some(path), format)?;
    crate::destinations::write(path, document.html())
        .map_err(|error| report::error(format, Some(path), &error.to_string(), None))
}
