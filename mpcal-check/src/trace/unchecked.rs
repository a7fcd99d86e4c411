//! The recorded accesses that a matching behaviour does not vouch for.

use std::collections::BTreeMap;
use std::sync::Arc;

use mpcal_values::steps::Access;

/// The number of unchecked accesses by archetype, parameter, direction and reason.
#[derive(Clone, Default)]
pub(super) struct UncheckedAccesses<'m>(BTreeMap<(&'m str, Arc<str>, bool, &'static str), usize>);

impl<'m> UncheckedAccesses<'m> {
    pub(super) fn add(&mut self, archetype: &'m str, access: &Access, reason: &'static str) {
        let key = (archetype, access.parameter.clone(), access.is_write, reason);
        *self.0.entry(key).or_default() += 1;
    }

    pub(super) fn descriptions(&self) -> Vec<String> {
        let lines = self
            .0
            .iter()
            .map(|((archetype, parameter, is_write, reason), count)| {
                let noun = if *is_write { "write" } else { "read" };
                let plural = if *count == 1 { "" } else { "s" };
                format!("{count} {noun}{plural} of {parameter} in {archetype}: {reason}")
            });
        lines.collect()
    }
}
