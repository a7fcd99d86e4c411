//! The replay of one of our counterexamples in TLC, through a module that allows only that behaviour.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::fs;
use std::time::Duration;

use anyhow::Result;

use super::checkers::Jvm;
use super::model::{Model, read_lossy};
use super::outcome::{Outcome, ReportedState};
use super::patch;
use super::session::Session;
use super::tokens::tokens;

const TIME_LIMIT: Duration = Duration::from_secs(120);

/// The entries of a configuration that a replay drops. Each has one argument.
const DROPPED_ENTRIES: [&str; 5] = ["SPECIFICATION", "INIT", "NEXT", "VIEW", "SYMMETRY"];

/// Checks the invariants of `model` along `states`, as far as its definitions `Init` and `Next` allow them.
pub(super) fn in_tlc(
    session: &Session<'_>,
    model: &Model,
    states: &[ReportedState],
) -> Result<Outcome> {
    let mut replay = session.copy_model(model, &format!("{}-replay", model.name))?;
    replay.module = "Replay.tla".into();

    let configuration_path = replay.directory.join(&replay.configuration);
    let original = read_lossy(&configuration_path)?;
    let mut configuration = without_dropped_entries(&original);
    configuration.push_str("\nINIT ReplayInit\nNEXT ReplayNext\n");

    let root = model.module.with_extension("");
    let mut module = format!(
        "---- MODULE Replay ----\nEXTENDS {}, Integers, TLC\n",
        root.display()
    );
    let sources: String = model.modules()?.into_values().collect();
    for name in undeclared_model_values(&original, &sources) {
        writeln!(module, "CONSTANT {name}")?;
        patch::set_constant(&mut configuration, name, name);
    }

    module.push_str("VARIABLE replayIndex\nReplayState ==\n");
    for (index, reported) in states.iter().enumerate() {
        let equations = reported.state.join(r" /\ ");
        writeln!(module, r"  \/ replayIndex = {index} /\ {equations}")?;
    }
    module.push_str("ReplayInit == Init /\\ replayIndex = 0 /\\ ReplayState\n");
    module
        .push_str("ReplayNext == Next /\\ replayIndex' = replayIndex + 1 /\\ ReplayState'\n====\n");

    fs::write(replay.directory.join(&replay.module), module)?;
    fs::write(configuration_path, configuration)?;
    session.checkers.tlc(&replay, Jvm::QuickStart, TIME_LIMIT)
}

fn without_dropped_entries(configuration: &str) -> String {
    let mut rest = configuration.to_owned();
    for pair in tokens(configuration).windows(2).rev() {
        if DROPPED_ENTRIES.contains(&pair[0].text) {
            rest.replace_range(pair[0].start..pair[1].end(), "");
        }
    }
    rest
}

/// Returns the model values in the sets of `configuration` that the modules in `sources` never name.
fn undeclared_model_values<'c>(configuration: &'c str, sources: &str) -> BTreeSet<&'c str> {
    let mut known = BTreeSet::from(["TRUE", "FALSE"]);
    known.extend(tokens(sources).iter().map(|token| token.text));

    tokens(configuration)
        .windows(2)
        .filter(|pair| pair[0].is_word() && matches!(pair[1].text, "," | "}"))
        .map(|pair| pair[0].text)
        .filter(|name| !known.contains(name))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_model_values_without_a_constant_are_declared() {
        let configuration = "CONSTANTS a = a b = b S = {a, b, c} T = {1, TRUE} INVARIANT Inv";
        let names = undeclared_model_values(configuration, "CONSTANTS a, S, T");
        assert_eq!(names, ["b", "c"].into());
    }

    #[test]
    fn invariants_stay_in_the_configuration() {
        let rest = without_dropped_entries("INIT Init NEXT\nNext INVARIANT Inv VIEW view");
        assert_eq!(rest.trim(), "INVARIANT Inv");
    }
}
