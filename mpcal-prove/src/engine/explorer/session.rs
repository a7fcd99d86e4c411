//! [`Session`], a solver for many similar queries. Starting a solver and reading a query take longer than solving it.

use std::time::{Duration, Instant};

use crate::engine::portfolio::Portfolio;
use crate::smt::print::{Script, Series};
use crate::solver::{Answer, IncrementalSolver, Tactic, Workload};

/// The time limit of one query.
const SECONDS: u64 = 3;

/// The answer to a query.
pub(super) enum Outcome {
    /// The solver's text for the observed terms.
    Model(String),
    /// For each tracked formula, whether the contradiction needs it.
    Core(Vec<bool>),
}

/// A solver, once it has been started, with the queries in its scope.
#[derive(Default)]
pub(super) struct Session {
    solver: Option<IncrementalSolver>,
    series: Option<Series>,
}

impl Session {
    /// Drops the formulas of earlier queries.
    pub(super) fn clear(&mut self) {
        self.series = None;
    }

    /// Answers `script`, or returns `None` at a limit.
    pub(super) fn solve(
        &mut self,
        script: &Script<'_>,
        portfolio: &Portfolio<'_>,
    ) -> Option<Outcome> {
        self.solve_next(script, portfolio)
            .or_else(|| solve_alone(script, portfolio))
    }

    fn solve_next(&mut self, script: &Script<'_>, portfolio: &Portfolio<'_>) -> Option<Outcome> {
        let Portfolio { settings, solvers } = portfolio;

        // A failure drops both the solver and the series.
        let mut is_new_scope = self.series.is_none();
        let mut series = self.series.take().unwrap_or_default();
        let start = || solvers.start(Workload::BoundedSteps, settings.memory_mib, settings.seed);
        let solver = self.solver.take().or_else(start)?;

        let deadline = Instant::now() + Duration::from_secs(SECONDS);
        let mut ask = |commands: &str| {
            solver.send(commands, std::mem::take(&mut is_new_scope))?;
            solver.receive(deadline, SECONDS, &settings.stop)
        };
        let outcome = match ask(&series.check_request(script))?.trim() {
            "sat" => Outcome::Model(ask(&series.model_request(script))?),
            "unsat" => {
                let names = script.tracked.iter().map(|formula| series.name(*formula));
                core(&ask("(get-unsat-core)")?, names)
            }
            _ => return None,
        };

        self.solver = Some(solver);
        self.series = Some(series);
        Some(outcome)
    }
}

/// Answers `script` in a process of its own, which may be cvc5, and which is better at quantifiers and products.
fn solve_alone(script: &Script<'_>, portfolio: &Portfolio<'_>) -> Option<Outcome> {
    // The text asks for both a model and a core, and the solver declines one of them.
    let text = format!(
        "(set-option :produce-unsat-cores true)\n{}(get-unsat-core)\n",
        script.text()
    );
    match portfolio.solve(&text, Tactic::Default, SECONDS) {
        Answer::Satisfiable(output) => Some(Outcome::Model(output.split("(error").next()?.into())),
        Answer::Unsatisfiable(output) => {
            let names = (0..script.tracked.len()).map(|index| format!("h{index}"));
            Some(core(&output, names))
        }
        Answer::Unknown(_) => None,
    }
}

/// Looks up `names` in the unsatisfiable core at the end of `output`. Without a core, all count as needed.
fn core(output: &str, names: impl Iterator<Item = impl AsRef<str>>) -> Outcome {
    let list = output
        .trim()
        .strip_suffix(')')
        .and_then(|text| text.rsplit_once('('));
    let listed = list
        .map(|(_, words)| Vec::from_iter(words.split_whitespace()))
        .filter(|words| words.iter().all(|word| word.starts_with('h')));
    let is_needed = |name: &str| listed.as_ref().is_none_or(|words| words.contains(&name));
    Outcome::Core(names.map(|name| is_needed(name.as_ref())).collect())
}
