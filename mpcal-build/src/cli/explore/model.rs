//! One version of the model that `explore` runs, and the walk through it.

use std::path::Path;

use mpcal_check::{Specification, SpecificationOptions, State};
use mpcal_compiler::mentions_mpcal_block;
use mpcal_view::{Document, Live, Origin};

use super::evaluate::Scope;
use crate::Config;
use crate::cli::page::{self, Page};
use crate::cli::route::{self, Presentation, Route};
use crate::cli::scenario::ScenarioFlags;
use crate::cli::walk::{self, Stepper};
use crate::cli::{Exit, MessageFormat, limits, report};

/// The maximum number of enabled steps that the page offers.
const MAX_CHOICES: usize = 1_000;

/// The arguments that determine the model.
#[derive(Clone, Copy)]
pub(super) struct Loader<'l> {
    pub(super) file: &'l Path,
    pub(super) config: &'l Config,
    pub(super) scenario: &'l ScenarioFlags,
    pub(super) presentation: Presentation,
    pub(super) seed: u64,
    pub(super) format: MessageFormat,
}

pub(super) struct Model {
    system: Specification,
    crash_count: u8,
    scope: Scope,
}

impl Loader<'_> {
    /// Loads the model, and prints its diagnostics. On failure, also returns them as text.
    pub(super) fn load(&self) -> Result<Model, (Exit, String)> {
        let Self {
            file,
            presentation,
            format,
            ..
        } = *self;
        let rejected = |exit| (exit, self.diagnostics());
        let (config, _configuration) = &self
            .scenario
            .apply(file, self.config, format)
            .map_err(rejected)?;

        let mut options = SpecificationOptions::default();
        options.seed = self.seed;
        options.memory = limits::value_budget();

        let route = Route {
            file,
            config,
            presentation,
            format,
        };
        let (subject, system) = route.load(&|_| options.clone()).map_err(rejected)?;
        let system = system.map_err(|error| {
            let message = error.to_string();
            (report::model_error(format, file, &message), message)
        })?;
        Ok(Model {
            scope: Scope::read(file, config, system.sources()),
            crash_count: subject.crash_count(),
            system,
        })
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
    pub(super) fn walk(&self) -> Result<Stepper, String> {
        walk::start(&self.system, self.crash_count)
    }

    /// Calls `look` with a page that has the states `behaviour`.
    fn with_page<T>(
        &self,
        file: &Path,
        behaviour: &[State],
        look: impl FnOnce(Page<'_>) -> T,
    ) -> T {
        let (sources, model) = page::Model::of(&self.system);
        let mut page = Page::new(file, Origin::Explore, sources, model);
        page.extend(behaviour);
        look(page)
    }

    /// Returns the document of `walk`, with its enabled steps added to `live`.
    pub(super) fn document(&self, file: &Path, walk: &Stepper, mut live: Live) -> Document {
        self.with_page(file, &walk.behaviour(), |mut page| {
            let choices = walk.choices();
            for choice in choices.iter().take(MAX_CHOICES) {
                let step = page.describe(choice, None);
                live.choices.push(page.run.choice(&step));
            }
            live.more_choices = choices.len().saturating_sub(MAX_CHOICES);
            page.run.live(live);
            let outcome = page.walk_outcome(walk, &|name, state| self.system.explain(name, state));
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
