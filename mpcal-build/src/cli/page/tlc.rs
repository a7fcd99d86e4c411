//! The page of a TLC run, for `tlc --html` and `explain-trace --html`.
//!
//! TLC prints the states of a model's translation. The interpreter follows them step by step, so the page has the same
//! processes and branches as that of `verify`. If it cannot, the page shows the translation as a plain specification.

use std::path::Path;

use mpcal_check::{Component, ComponentValue, Explanation, State};
use mpcal_compiler::{Compilation, Source, with_stack};
use mpcal_exec::SpecCompilation;
use mpcal_exec::{Channels, Program, State as ModelState};
use mpcal_tools::counterexample::{self, Behaviour, Origins, Verdict};
use mpcal_view::{Document, Origin, Outcome, OutcomeKind};

use super::{Model, Page, actions, processes, tlc_value};
use crate::Config;
use crate::cli::{Exit, MessageFormat, report};

/// Writes the page for TLC's `output` on the module `file` to `path`.
pub(in crate::cli) fn write(
    path: &Path,
    file: &Path,
    output: &str,
    config: &Config,
    format: MessageFormat,
) -> Result<(), Exit> {
    let unreadable = |error| report::file_error(format, &error);
    let compilation = config.compilation(file).map_err(unreadable)?;
    let source = config.source(file).map_err(unreadable)?;
    let behaviour = counterexample::behaviour(output);
    let document = with_stack(|| {
        let printed = states(&behaviour);
        let outcome = outcome(&behaviour, output);
        of_model(file, &compilation, &printed, outcome.clone()).unwrap_or_else(|| {
            let configuration = config.configuration_of(file).ok().flatten();
            of_specification(
                file,
                &config.spec_compilation(source, configuration, true),
                Channels::of(&compilation),
                &printed,
                outcome,
            )
        })
    });
    super::write(path, &document, format)
}

/// Parses the values of TLC's states.
fn states(behaviour: &Behaviour) -> Vec<State> {
    let component = |(name, text): &(String, String)| Component {
        name: name.clone(),
        value: ComponentValue::Value(tlc_value::parse(text)),
    };
    let state = |(at, state): (usize, &counterexample::PrintedState)| State {
        step: (at > 0).then(|| (String::new(), state.action.clone())),
        components: state.values.iter().map(component).collect(),
    };
    behaviour.states.iter().enumerate().map(state).collect()
}

fn outcome(behaviour: &Behaviour, output: &str) -> Outcome {
    let text = behaviour.errors.join("\n");
    let kind = match text.lines().next() {
        None if counterexample::explain(output, &Origins::default(), &Source::new("", ""))
            == Verdict::Fine =>
        {
            return Outcome::new(OutcomeKind::Ok, "TLC found no error");
        }
        None => {
            return Outcome::new(
                OutcomeKind::Incomplete,
                "TLC's output ends before its verdict",
            );
        }
        Some(_) if behaviour.cycle.is_some() => OutcomeKind::Liveness,
        Some(first) if first.starts_with("Invariant ") => OutcomeKind::Invariant,
        Some(first) if first.starts_with("Action property ") => OutcomeKind::Property,
        Some(first) if first.starts_with("Deadlock ") => OutcomeKind::Deadlock,
        Some(_) if text.contains("Assert") => OutcomeKind::Assertion,
        Some(_) => OutcomeKind::Error,
    };
    let mut outcome = Outcome::new(kind, &text);
    outcome.cycle = behaviour.cycle;
    outcome
}

/// Returns the page in terms of the MPCal model, or `None` if the interpreter cannot follow the `printed` states.
fn of_model(
    file: &Path,
    compilation: &Compilation,
    printed: &[State],
    mut outcome: Outcome,
) -> Option<Document> {
    let program = Program::of(compilation)
        .ok()?
        .with_environment(compilation)
        .ok()?;
    let (first, rest) = printed.split_first()?;
    let mut state = program
        .initial()
        .ok()?
        .into_iter()
        .find(|state| agrees(&program, state, first))?;
    let mut page = Page::new(
        file,
        Origin::Tlc,
        compilation.sources(),
        Model::Archetypes(&program),
    );
    page.extend(&[State {
        step: None,
        components: processes::components(&program, &state),
    }]);
    for next in rest {
        let action = next
            .step
            .as_ref()
            .and_then(|(_, action)| action.split([' ', '(']).next())
            .unwrap_or_default();
        let label = compilation
            .origins()
            .and_then(|origins| origins.labels.get(action))
            .map(|origin| &origin.label);
        let mut actors: Vec<_> = state.processes.iter().enumerate().collect();
        actors.sort_by_key(|(_, process)| label.is_none_or(|label| label != process.label()));
        let (actor, after) = actors.into_iter().find_map(|(n, process)| {
            let mut successors =
                program
                    .run(&state.globals, process)
                    .ways
                    .into_iter()
                    .map(|transition| {
                        let mut after = state.clone();
                        transition
                            .globals
                            .into_iter()
                            .for_each(|(at, value)| after.globals[usize::from(at)] = value);
                        after.processes[n] = transition.process;
                        after
                    });
            Some((
                process,
                successors.find(|after| agrees(&program, after, next))?,
            ))
        })?;
        let step = Some((processes::name(&program, actor), actor.label().to_owned()));
        page.extend(&[State {
            step,
            components: processes::components(&program, &after),
        }]);
        state = after;
    }
    let summary = outcome.summary.clone();
    if matches!(outcome.kind, OutcomeKind::Assertion | OutcomeKind::Error) {
        page.append_failed_step(&summary, &mut outcome);
    }
    if let Some(name) = violated_invariant(&summary) {
        page.explain_last_state(name, &mut outcome);
    }
    Some(page.run.finish(outcome))
}

/// Returns the page that shows the `printed` states as those of a plain specification.
fn of_specification(
    file: &Path,
    compilation: &SpecCompilation,
    channels: Option<Channels>,
    printed: &[State],
    mut outcome: Outcome,
) -> Document {
    let mut page = Page::new(
        file,
        Origin::Tlc,
        compilation.sources(),
        Model::Printed(compilation.spec()),
    );
    page.channels = channels;
    page.extend(printed);
    let explain = || {
        let spec = compilation.spec()?;
        let last = printed.last()?;
        let name = violated_invariant(&outcome.summary)?;
        let invariant = spec
            .invariants
            .iter()
            .find(|invariant| *invariant.name == *name)?;
        let values: Vec<_> = spec
            .variables
            .iter()
            .map(|name| actions::value_of(&last.components, name).cloned())
            .collect();
        mpcal_eval::explain(spec, &[&invariant.term], &[], &values)
    };
    if let Some(found) = explain() {
        page.explain(
            &Explanation::new(found, compilation.sources()),
            &mut outcome,
        );
    }
    page.run.finish(outcome)
}

fn violated_invariant(summary: &str) -> Option<&str> {
    summary.strip_prefix("Invariant ")?.split(' ').next()
}

/// Returns `true` if the translation's variables in `state` have the values that TLC has printed.
fn agrees(program: &Program, state: &ModelState, printed: &State) -> bool {
    let value = |name: &str| {
        printed
            .components
            .iter()
            .find(|component| component.name == name)
            .map(|component| &component.value)
    };
    // An `ALIAS` can hide variables, and then the state is unknown.
    program.globals().all(|name| value(name).is_some())
        && program
            .translated(&state.view(), true)
            .into_iter()
            .all(|(name, computed)| {
                value(name).is_none_or(|printed| *printed == ComponentValue::Value(computed))
            })
}
