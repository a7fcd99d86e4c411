//! One version of the model that `explore` runs, with either engine, and the walk through it.

use std::path::Path;
use std::sync::Mutex;

use mpcal_check::{
    Explanation, InteractiveStepper, Interpreted, Specification, SpecificationOptions, State,
    System,
};
use mpcal_compiler::eval::Program;
use mpcal_compiler::{mentions_mpcal_block, Compilation, Sources, SpecCompilation};
use mpcal_view::{Document, Live, Origin};

use super::evaluate::Scope;
use crate::cli::page::{self, Page};
use crate::cli::route::{self, Engine, Refusal};
use crate::cli::{limits, report, Exit, MessageFormat};
use crate::Config;

/// The maximum number of enabled steps that the page offers.
const MAX_CHOICES: usize = 1_000;

/// The arguments that determine the model.
#[derive(Clone, Copy)]
pub(super) struct Loader<'l> {
    pub(super) file: &'l Path,
    pub(super) config: &'l Config,
    pub(super) engine: Engine,
    pub(super) seed: u64,
    pub(super) format: MessageFormat,
}

enum Checker {
    Archetypes(Box<(Interpreted, Program)>),
    Plain(Specification),
}

pub(super) struct Model {
    checker: Checker,
    sources: Sources,
    scope: Scope,
}

/// An [`InteractiveStepper`] of either engine.
pub(super) enum Walk {
    Archetypes(Box<InteractiveStepper<<Interpreted as System>::Worker>>),
    Plain(Box<InteractiveStepper<<Specification as System>::Worker>>),
}

macro_rules! either {
    ($walk:expr, $stepper:ident => $body:expr) => {
        match $walk {
            Walk::Archetypes($stepper) => $body,
            Walk::Plain($stepper) => $body,
        }
    };
}

impl Walk {
    pub(super) fn behaviour(&self) -> Vec<State> {
        either!(self, stepper => stepper.behaviour())
    }

    pub(super) fn choices(&self) -> Vec<State> {
        either!(self, stepper => stepper.choices())
    }

    pub(super) fn take(&mut self, choice: usize) -> bool {
        either!(self, stepper => stepper.take(choice))
    }

    pub(super) fn back(&mut self) -> bool {
        either!(self, stepper => stepper.back())
    }
}

impl Loader<'_> {
    /// Loads the model, and prints its diagnostics. On failure, also returns them as text.
    pub(super) fn load(&self) -> Result<Model, (Exit, String)> {
        let slot = Mutex::new(None);
        let keep = |loaded: Result<(Checker, &Sources), String>| {
            let exit = loaded.as_ref().map_or_else(
                |why| report::model_error(self.format, self.file, why),
                |_| Exit::Success,
            );
            let model = loaded.map(|(checker, sources)| Model {
                checker,
                sources: sources.clone(),
                scope: Scope::read(self.file, self.config, sources),
            });
            *slot
                .lock()
                .expect("no thread panics while it holds the lock") = Some(model);
            exit
        };
        let archetypes = |compilation: &Compilation| -> Result<Exit, Refusal> {
            let system = Engine::Automatic.interpreted(compilation, None)?;
            let checker = system.and_then(|system| {
                Ok(Checker::Archetypes(Box::new((
                    system,
                    Program::of(compilation)?.with_environment(compilation)?,
                ))))
            });
            Ok(keep(
                checker.map(|checker| (checker, compilation.sources())),
            ))
        };
        let plain = |compilation: &SpecCompilation, _: Option<&Refusal>| {
            keep(
                self.specification(compilation)
                    .map(|system| (Checker::Plain(system), compilation.sources())),
            )
        };
        let exit = route::route(
            self.file,
            self.config,
            self.engine,
            self.format,
            archetypes,
            plain,
        );
        let loaded = slot.into_inner().ok().flatten();
        loaded
            .unwrap_or_else(|| Err(self.diagnostics()))
            .map_err(|text| (exit, text))
    }

    fn specification(&self, compilation: &SpecCompilation) -> Result<Specification, String> {
        let mut options = SpecificationOptions::default();
        (options.seed, options.memory) = (self.seed, limits::value_budget());
        let system = Specification::new(compilation, options).map_err(|error| error.to_string())?;
        match system.has_behaviour() {
            true => Ok(system),
            false => Err(
                "there are no steps to take: the configuration has no `SPECIFICATION`".to_owned(),
            ),
        }
    }

    /// Compiles a model that has errors once more, and returns them as text.
    fn diagnostics(&self) -> String {
        let Self { file, config, .. } = *self;
        let render = || {
            let source = config.source(file)?;
            let configuration = config.configuration_of(file)?;
            let compilation = config.compilation(file)?;
            let configuration = configuration.or_else(|| route::bundled_configuration(&source));
            Ok::<_, crate::Error>(
                match mentions_mpcal_block(&source) && compilation.checkable_model().is_none() {
                    true => compilation.report(false),
                    false => route::compile_checkable(&source, configuration.as_ref(), config)
                        .report(false),
                },
            )
        };
        let text = render().unwrap_or_else(|error| error.to_string());
        if text.trim().is_empty() {
            return "the model has errors: see the output of `mpcal-build explore`".to_owned();
        }
        text
    }
}

impl Model {
    /// Starts a walk, whose first choices are the initial states.
    pub(super) fn walk(&self) -> Result<Walk, String> {
        let walk = match &self.checker {
            Checker::Archetypes(archetypes) => InteractiveStepper::new(&archetypes.0)
                .map(Box::new)
                .map(Walk::Archetypes),
            Checker::Plain(system) => InteractiveStepper::new(system)
                .map(Box::new)
                .map(Walk::Plain),
        };
        walk.map_err(|error| error.to_string())
    }

    /// Calls `look` with a page that has the states `behaviour`.
    fn with_page<T>(
        &self,
        file: &Path,
        behaviour: &[State],
        look: impl FnOnce(Page<'_>) -> T,
    ) -> T {
        let model = match &self.checker {
            Checker::Archetypes(archetypes) => page::Model::Archetypes(&archetypes.1),
            Checker::Plain(system) => page::Model::Plain(system),
        };
        let mut page = Page::new(file, Origin::Explore, &self.sources, model);
        page.extend(behaviour);
        look(page)
    }

    /// Returns the document of `walk`, with its enabled steps added to `live`.
    pub(super) fn document(&self, file: &Path, walk: &Walk, mut live: Live) -> Document {
        let explain = |name: &str, state: &[u32]| -> Option<Explanation> {
            match &self.checker {
                Checker::Archetypes(archetypes) => archetypes.0.explain(name, state),
                Checker::Plain(system) => system.explain(name, state),
            }
        };
        self.with_page(file, &walk.behaviour(), |mut page| {
            let choices = walk.choices();
            for choice in choices.iter().take(MAX_CHOICES) {
                let step = page.describe(choice, None);
                live.choices.push(page.run.choice(&step));
            }
            live.more_choices = choices.len().saturating_sub(MAX_CHOICES);
            page.run.live(live);
            let outcome = either!(walk, stepper => page.walk_outcome(stepper, &explain));
            page.run.finish(outcome)
        })
    }

    /// Returns the value of `expression` in the last state of `behaviour`.
    pub(super) fn evaluate(
        &self,
        file: &Path,
        behaviour: &[State],
        expression: &str,
    ) -> Result<mpcal_values::Value, String> {
        self.scope.evaluate(
            expression,
            self.with_page(file, behaviour, |page| page.variables()),
        )
    }
}
