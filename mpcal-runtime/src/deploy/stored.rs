//! The names under which a node's log stores durable state.
//!
//! A *pattern* is a default name with `_` in place of its index or process id, such as `accounts[_]` or `Server(_)`.
//! The program can replace a pattern with another, so that the log of an earlier version still opens.

use std::collections::BTreeSet;
use std::collections::btree_map::Entry;

use super::error::{Error, Result, list};
use super::node::NodeCore;
use super::plan::Plan;
use crate::base::shard_name;
use crate::value::Value;

/// Returns the name that `pattern` has at `index`.
pub(super) fn fill(pattern: &str, index: Option<&Value>) -> String {
    match (index, pattern.find("[_]").or_else(|| pattern.find("(_)"))) {
        (Some(index), Some(at)) => format!("{}{index}{}", &pattern[..=at], &pattern[at + 2..]),
        _ => pattern.to_owned(),
    }
}

impl Plan {
    /// Returns the program's replacement for `pattern`, or else `pattern` itself.
    pub(super) fn stored_pattern<'a>(&'a self, pattern: &'a str) -> &'a str {
        self.stored_names
            .get(pattern)
            .map_or(pattern, String::as_str)
    }

    /// Fails if the program replaces a pattern that the model does not have, which would leave stored data unused.
    pub(super) fn check_stored_names(&self) -> Result<()> {
        let pattern = |variable: &&str| match self.undivided.contains(variable) {
            true => (*variable).to_owned(),
            false => format!("{variable}[_]"),
        };
        let replicable: BTreeSet<_> = self
            .replicable
            .iter()
            .flat_map(|target| [target.channel().to_owned(), self.set_pattern(target)])
            .collect();
        let known: Vec<_> = self
            .durable_variables
            .iter()
            .map(pattern)
            .chain(self.durable.iter().cloned())
            .chain(replicable)
            .collect();
        self.stored_names
            .keys()
            .find(|name| !known.contains(name))
            .map_or(Ok(()), |name| {
                Err(Error::new(format!(
                    "`stored_as` names `{name}`, but the model's durable state is {}",
                    list(&known)
                )))
            })
    }
}

impl NodeCore {
    /// Returns the log, in which to open the model's durable state `name`.
    pub(super) fn wal_for(&self, name: &str) -> Result<crate::wal::Wal> {
        let wal = self.wal()?;
        if let Some(records) = &self.plan.records {
            wal.declare_records(name, records.clone());
        }
        Ok(wal)
    }

    /// Returns the name under which the log stores `pattern` at `index`. Fails if other state has that name.
    pub(super) fn stored_name(&self, pattern: &str, index: Option<&Value>) -> Result<String> {
        let name = fill(self.plan.stored_pattern(pattern), index);
        let name = shard_name::qualify(self.shard, &name);
        let role = if self.outer.is_some() {
            "the embedded "
        } else {
            ""
        };
        let owner = format!("`{}` of {role}`{}`", fill(pattern, index), self.model);
        match self.root().resources.lock().stored.entry(name.clone()) {
            Entry::Occupied(known) if *known.get() != owner => {
                let other = known.get();
                let help = "give each a name of its own with `stored_as`";
                return Err(Error::new(format!(
                    "{other} and {owner} would both be stored as `{name}`: {help}"
                )));
            }
            entry => entry.or_insert(owner),
        };
        Ok(name)
    }
}
