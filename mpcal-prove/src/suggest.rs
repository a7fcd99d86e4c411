//! The search for lemmas that make the invariants inductive.
//!
//! In: a problem whose configuration describes a small instance. Out: TLA+ definitions. Nothing here is trusted: the
//! caller compiles the module again with these definitions, and proves it as usual.

mod cube;
mod expression;
mod guards;
mod induction;
mod places;
mod samples;
mod separation;
mod table;
mod text;
mod vocabulary;

use std::time::{Duration, Instant};

use mpcal_compiler::diagnostic::count_of;
use mpcal_compiler::proof::body_end;
use mpcal_compiler::{Source, SpecCompilation};
use mpcal_eval::spec::TermKind;
use tempfile::TempDir;

use self::expression::Expression;
use self::induction::Task;
use self::table::Table;
use self::text::Printer;
use self::vocabulary::Vocabulary;
use crate::engine::Settings;
use crate::options::Options;
use crate::problem::Problem;
use crate::prover::supervise;
use crate::replay::Instance;
use crate::report::{Error, Report, Verdict};
use crate::solver::Solvers;

/// The number of reachable states on which candidates are tested.
const SAMPLE_COUNT: usize = 5_000;

/// A time limit that can be added to any instant.
const MAX_TIME: Duration = Duration::from_secs(1 << 30);

/// The reason why a search has no result.
#[derive(Debug)]
enum Obstacle {
    NoSamples,
    /// An invariant is false, as the message says.
    Violation(String),
    Inexpressible,
    Stopped,
}

impl Obstacle {
    fn violation(instance: &Instance) -> Self {
        if !instance.is_sound {
            return Self::NoSamples;
        }

        let mut message = "a random walk violates an invariant".to_owned();
        if !instance.spec.properties.is_empty() {
            message += " or a property";
        }
        for (index, (name, value)) in instance.constants.iter().enumerate() {
            let separator = if index == 0 { " with" } else { "," };
            message += &format!("{separator} {name} = {value}");
        }
        Self::Violation(message)
    }

    fn message(&self) -> &str {
        match self {
            Self::NoSamples => "the configured instance cannot be run; give every constant a value that satisfies the assumptions",
            Self::Violation(message) => message,
            Self::Inexpressible => "no candidate excludes one of the counterexamples; add a lemma by hand, and try again",
            Self::Stopped => "the search was cut short; try a longer `--suggest-time`",
        }
    }
}

/// The lemmas that a search has found, which are not proved yet.
#[derive(Debug)]
pub struct Suggestion {
    /// The names of the user's invariants.
    invariants: Vec<String>,
    /// The names of the user's properties.
    properties: Vec<String>,
    /// The name and the definition of each lemma.
    lemmas: Vec<(String, String)>,
    obstacle: Option<Obstacle>,
    /// The cache of this run, if the user has none.
    directory: Option<TempDir>,
    elapsed: Duration,
}

impl Suggestion {
    /// Searches for lemmas, if `options` have a time for that.
    ///
    /// # Errors
    /// Fails in the same cases as [`prove`](crate::prove).
    pub fn find(
        compilation: &SpecCompilation,
        configuration: Option<&Source>,
        options: &Options,
    ) -> Result<Option<Self>, Error> {
        let start = Instant::now();
        let Some(time) = options.suggest_time else {
            return Ok(None);
        };

        supervise(options, |settings| {
            let problem = &Problem::new(compilation, configuration, options)?;
            let solvers = &Solvers::find().map_err(Error::new)?;

            // Successive sets of lemmas share most obligations.
            let directory = settings
                .cache
                .is_none()
                .then(TempDir::new)
                .and_then(Result::ok);
            let cache = settings.cache.clone().or(directory
                .as_ref()
                .map(|temporary| temporary.path().to_owned()));
            let settings = &Settings {
                cache,
                ..settings.clone()
            };
            let result = search(Task {
                problem,
                settings,
                solvers,
                deadline: start + time.min(MAX_TIME),
            });

            let mut printer = Printer::new(&problem.spec, compilation.sources());
            let invariants = compilation
                .spec()
                .into_iter()
                .flat_map(|spec| &spec.invariants);
            let properties = compilation
                .spec()
                .into_iter()
                .flat_map(|spec| &spec.properties);
            Ok(Some(Self {
                invariants: invariants
                    .map(|invariant| invariant.name.to_string())
                    .collect(),
                properties: properties
                    .map(|property| property.name.to_string())
                    .collect(),
                lemmas: result
                    .iter()
                    .flatten()
                    .map(|lemma| printer.define(lemma))
                    .collect(),
                obstacle: result.err(),
                directory,
                elapsed: start.elapsed(),
            }))
        })
    }

    /// Returns `module` with the lemmas at its end, and adds them to the invariants of `options`.
    pub fn apply(&self, module: &Source, options: &mut Options) -> Source {
        let (body, end) = module.text.split_at(body_end(module));
        let mut text = body.to_owned();
        for (_, definition) in &self.lemmas {
            text += &format!("\n{definition}\n");
        }

        if !self.lemmas.is_empty() {
            let names = self.lemmas.iter().map(|(name, _)| name);
            options.invariants = self.invariants.iter().chain(names).cloned().collect();
            options.properties.clone_from(&self.properties);
        }
        if let Some(directory) = &self.directory {
            options.cache = Some(directory.path().to_owned());
        }
        Source::new(&module.path, text + end)
    }

    /// Adds the result of the search to the report of the proof that followed it.
    pub fn annotate(self, report: &mut Report) {
        if report.verdict == Verdict::Proved {
            let is_given = |name: &&str| self.lemmas.iter().all(|(suggested, _)| suggested != name);
            let given: Vec<_> = report.claims().into_iter().filter(is_given).collect();
            let claim = if given.is_empty() {
                "no step fails"
            } else {
                &given.join(", ")
            };
            report.summary = format!(
                "{claim}, with {}",
                count_of(self.lemmas.len(), "suggested lemma")
            );
        } else if self.lemmas.is_empty() {
            let reason = self.obstacle.as_ref().map_or(
                "the solver found no small counterexample to exclude",
                Obstacle::message,
            );
            report.notes.push(format!("no lemmas were found: {reason}"));
        }
        report.elapsed += self.elapsed;
        report.lemmas = self.lemmas;
    }
}

fn search(task: Task<'_>) -> Result<Vec<Expression>, Obstacle> {
    // A lemma must not name anything that only the configured value of a constant uses.
    let spec = &mut task.problem.spec.clone();
    for constant in &task.problem.constants {
        spec.definitions[constant.definition.0 as usize].body.kind =
            TermKind::Unsupported("a symbolic constant".into());
    }

    let instance = Instance::of_samples(task.problem).ok_or(Obstacle::NoSamples)?;
    let constants = samples::constants(&instance.spec, &samples::constant_definitions(spec));
    let samples = samples::walk(
        &instance.spec,
        &constants,
        SAMPLE_COUNT,
        task.settings.seed,
        task.deadline,
    );

    task.check_limits()?;
    let samples = samples.ok_or_else(|| Obstacle::violation(&instance))?;
    if samples.is_empty() {
        return Err(Obstacle::NoSamples);
    }

    let mut vocabulary = Vocabulary::new(constants);
    let conditions = guards::conditions(spec, &mut vocabulary);
    places::add_atoms(&samples, &mut vocabulary);
    guards::add_atoms(conditions, &mut vocabulary);

    let mut table = Table::new(&vocabulary);
    for state in &samples {
        task.check_limits()?;
        table.add(state);
    }
    induction::strengthen(task, table)
}
