//! The removal of everything from the wrapper modules that a model's constants do not need.
//!
//! A wrapper may declare variables, or instantiate an algorithm that has no translation yet. Only the model's translation
//! can be checked then, but a report still needs the model itself, to name its processes.

use crate::base::source::Sources;
use crate::base::symbol::Symbol;
use crate::front::configuration::{Configuration, ConfiguredValue};
use crate::syntax::ast::{ModuleInstance, Unit};

/// Keeps the constants among the wrappers' `units`, and the definitions on which the configuration's overrides depend.
pub(super) fn prune(units: &mut Vec<Unit>, configuration: &Configuration, sources: &Sources) {
    let mut needed: Vec<&str> = Vec::new();
    for entry in &configuration.overrides {
        needed.push(&entry.name);
        if let ConfiguredValue::Operator(replacement) = &entry.by {
            needed.push(replacement);
        }
    }

    // A recursive operator may be defined after its use, so one backward pass is not enough.
    let mut pending: Vec<&Unit> = units.iter().collect();
    while let Some(at) = pending.iter().position(|unit| is_needed(unit, &needed)) {
        let unit = pending.swap_remove(at);
        if let Unit::Definition(definition) = unit {
            needed.push(sources.slice(definition.span));
        } else if let Unit::Instance(instance) = unit {
            needed.extend(instance.with.iter().map(|(_, e)| sources.slice(e.span)));
        }
    }

    units.retain_mut(|unit| {
        if let Unit::Recursive(operators) = unit {
            operators.retain(|(name, _)| is_mentioned(name.text, &needed));
        }
        is_needed(unit, &needed)
    });
}

/// Returns `true` if the source texts in `needed` may depend on `unit`.
fn is_needed(unit: &Unit, needed: &[&str]) -> bool {
    match unit {
        Unit::Definition(definition) => is_mentioned(definition.name.text, needed),
        Unit::Instance(ModuleInstance { name, .. }) => {
            name.iter().all(|name| is_mentioned(name.text, needed))
        }
        Unit::Constants(_) | Unit::Recursive(_) | Unit::Module(_) => true,
        Unit::Variables(_) | Unit::Assume(_) | Unit::Statement(_) | Unit::Opaque => false,
    }
}

fn is_mentioned(name: Symbol, texts: &[&str]) -> bool {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    let is_infix = name.contains(is_separator);
    is_infix
        || texts
            .iter()
            .any(|text| text.split(is_separator).any(|word| *word == *name))
}
