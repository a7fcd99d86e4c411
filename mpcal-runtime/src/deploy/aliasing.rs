//! The check that one variable of the model does not become two unrelated resources.
//!
//! A parameter without a mapping macro or a binding keeps its variable in the node's memory or log. Any other resource
//! has state of its own, so the two would not see each other's writes.

use std::collections::BTreeMap;

use super::error::{Error, Result};
use crate::value::Value;

/// The source of a parameter's resource.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Provider {
    /// The variable itself, possibly behind an in-memory mapping macro.
    Variable,
    /// The resource of a standard mapping macro.
    Standard,
    /// The program's `bind_` method.
    Program,
}

/// A parameter to which a process passes a global variable.
pub(super) struct Alias {
    /// The name of the process declaration.
    pub(super) process: &'static str,
    pub(super) parameter: &'static str,
    pub(super) binding: &'static str,
    pub(super) provider: Provider,
    /// The entries that the process uses, or `None` if it may use any.
    pub(super) keys: Option<Vec<Value>>,
    pub(super) is_written: bool,
}

impl Alias {
    fn overlaps(&self, other: &Self) -> bool {
        match (&self.keys, &other.keys) {
            (Some(keys), Some(others)) => keys.iter().any(|key| others.contains(key)),
            (Some(keys), None) | (None, Some(keys)) => !keys.is_empty(),
            (None, None) => true,
        }
    }
}

/// Fails if a variable is used both directly and through a resource with state of its own.
pub(super) fn check(aliases: &BTreeMap<&'static str, Vec<Alias>>) -> Result<()> {
    for (variable, aliases) in aliases {
        let (direct, others): (Vec<_>, Vec<_>) = aliases
            .iter()
            .partition(|alias| alias.provider == Provider::Variable);
        for plain in direct {
            let conflicts = |other: &&&Alias| match other.provider {
                Provider::Standard => true,
                Provider::Program | Provider::Variable => {
                    (plain.is_written || other.is_written) && plain.overlaps(other)
                }
            };
            let Some(other) = others.iter().find(conflicts) else {
                continue;
            };
            let (resource, remedy) = match other.provider {
                Provider::Standard => (
                    "a standard mapping macro",
                    "add a `mapping` clause, or call",
                ),
                Provider::Program | Provider::Variable => ("a binding", "call"),
            };
            return Err(Error::new(format!(
                "`{}` of `{}` would be a private copy of `{variable}`, because `{}` of `{}` has {resource}: {remedy} \
                 `.bind_{}(…)`",
                plain.parameter, plain.process, other.parameter, other.process, plain.binding
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_accepted(aliases: [(Provider, Option<i64>, bool); 2]) -> bool {
        let alias = |(provider, key, is_written): (_, Option<i64>, _)| {
            let keys = key.map(|key| vec![Value::Int(key)]);
            Alias {
                process: "p",
                parameter: "x",
                binding: "x",
                provider,
                keys,
                is_written,
            }
        };
        check(&BTreeMap::from([("x", aliases.map(alias).into())])).is_ok()
    }

    #[test]
    fn a_variable_is_not_split_between_a_resource_and_a_copy() {
        use Provider::{Program, Standard, Variable};
        assert!(!is_accepted([
            (Variable, None, false),
            (Standard, None, false)
        ]));
        assert!(!is_accepted([
            (Variable, Some(1), false),
            (Program, None, true)
        ]));
        assert!(is_accepted([
            (Variable, Some(1), true),
            (Program, Some(2), true)
        ]));
        assert!(is_accepted([
            (Variable, None, false),
            (Program, None, false)
        ]));
        assert!(is_accepted([
            (Standard, None, false),
            (Program, None, true)
        ]));
    }
}
