//! Java's system properties (`-Dname=value`), with which TLC is configured beyond its flags.

use std::collections::BTreeMap;

/// The switches that change TLC's result and are not implemented, each with what to do instead.
const REFUSED_SWITCHES: [(&str, &str); 7] = [
    (
        "tlc2.tool.impl.ModelConfig.nosymmetry",
        "remove SYMMETRY from the configuration",
    ),
    ("tlc2.tool.impl.Tool.probabilistic", "use -generate"),
    ("tlc2.tool.Simulator.rl", "run TLC itself"),
    ("tlc2.tool.Simulator.rlaction", "run TLC itself"),
    ("tlc2.tool.Simulator.experimentalLiveness", "run TLC itself"),
    ("tlc2.tool.Simulator.extendedStatistics", "run TLC itself"),
    ("tlc2.output.MP.warning2error", "run TLC itself"),
];

/// The property that lists the constant definitions that TLC evaluates at each use.
const UNCACHED: &str = "tlc2.tool.impl.SpecProcessor.vetoed";

/// The property that lists the classes with Java overrides. Its name is also its default.
const OVERRIDES: &str = "tlc2.overrides.TLCOverrides";

/// The values of the properties, by name. A specification can read each of them with `TLCGet`.
#[derive(Default)]
pub(super) struct Properties(pub(super) BTreeMap<String, String>);

impl Properties {
    /// Applies an option `-Dname=value`. Any other option has no effect.
    pub(super) fn read(&mut self, option: &str) {
        if let Some(definition) = option.strip_prefix("-D") {
            let (name, value) = definition.split_once('=').unwrap_or((definition, ""));
            self.0.insert(name.to_owned(), value.to_owned());
        }
    }

    /// Applies the options in an environment variable. Spaces separate them, except in quotes.
    pub(super) fn read_variable(&mut self, name: &str) {
        let mut option = String::new();
        let mut quote = None;
        for character in std::env::var(name).unwrap_or_default().chars() {
            match (quote, character) {
                (None, '"' | '\'') => quote = Some(character),
                (None, _) if character.is_whitespace() => self.read(&std::mem::take(&mut option)),
                _ if quote == Some(character) => quote = None,
                _ => option.push(character),
            }
        }
        self.read(&option);
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    fn is_on(&self, name: &str) -> bool {
        self.get(name)
            .is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Returns `true` if the queue of states is a stack. TLC's other queues are all first in, first out.
    pub(super) fn selects_stack(&self) -> bool {
        self.get("tlc2.tool.queue.IStateQueue") == Some("StateDeque")
            && !self.is_on("tlc2.tool.ModelChecker.BAQueue")
    }

    /// Returns `true` if `TLCGet("action")` names the action in an exhaustive search too.
    pub(super) fn names_actions(&self) -> bool {
        self.is_on("tlc2.tool.impl.Tool.TLCStateMutExt")
    }

    /// Fails if a property would change TLC's result, and is not implemented.
    pub(super) fn check(&self) -> Result<(), String> {
        let switch = REFUSED_SWITCHES
            .into_iter()
            .find(|(name, _)| self.is_on(name));
        let mut lists = [(UNCACHED, ""), (OVERRIDES, OVERRIDES)].into_iter();
        let list =
            lists.find(|(name, default)| self.get(name).is_some_and(|value| value != *default));

        match switch.or(list.map(|(name, _)| (name, "run TLC itself"))) {
            Some((name, advice)) => Err(format!("-D{name} is not implemented: {advice}.")),
            None => Ok(()),
        }
    }
}
