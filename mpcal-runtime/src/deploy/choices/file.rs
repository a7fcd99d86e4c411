//! The table `[initial]` of a cluster file.
//!
//! A key is the name of a global variable, or `PROCESS.VARIABLE.ID` for a local one. The id `_` stands for every process
//! that has no entry of its own.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::{Choice, Choices, GivenValues};
use crate::deploy::error::list;
use crate::deploy::json;
use crate::deploy::plan::{Fault, Plan, Site};

const ANY_ID: &str = "_";

impl GivenValues {
    /// Returns the value that the file gives to the variable with the key `path`.
    pub(super) fn entry(&self, path: &[String]) -> Option<&Json> {
        let first = self.table.get(path.first()?)?;
        let [_, variable, id] = path else {
            return Some(first);
        };

        let by_id = first.get(variable)?;
        by_id.get(id).or_else(|| by_id.get(ANY_ID))
    }
}

impl Choices {
    /// Returns the key and the value of each choice, and the description of its set.
    pub(in crate::deploy) fn entries(&self) -> Vec<(&[String], Json, &str)> {
        let choices = self.made.iter();
        choices
            .map(|choice| (&choice.path[..], json::write(&choice.shown), &*choice.set))
            .collect()
    }
}

impl Plan {
    /// Fails if the file has an entry that no choice has asked for.
    pub(in crate::deploy) fn check_given_values(&self) -> Result<(), Fault> {
        let paths: BTreeSet<_> = self
            .choices
            .made
            .iter()
            .map(|Choice { path, .. }| &path[..])
            .collect();
        for (name, entry) in &self.choices.given.table {
            // The members of an open set may join later.
            let is_open = self.open_sets.contains_key(name.as_str());
            let is_unused = is_open && self.processes.iter().all(|process| process.name != name);
            if !is_unused {
                check_entry(&paths, &mut vec![name.clone()], entry, is_open)?;
            }
        }
        Ok(())
    }
}

/// Checks the `entry` at `path`, given the keys of all choices. `accepts_any_id` is `true` for an open set.
fn check_entry(
    paths: &BTreeSet<&[String]>,
    path: &mut Vec<String>,
    entry: &Json,
    accepts_any_id: bool,
) -> Result<(), Fault> {
    let is_id = path.len() == 3;
    if paths.contains(&path[..]) || is_id && (accepts_any_id || path[2] == ANY_ID) {
        return Ok(());
    }

    let key = path.join(".");
    let example = paths.iter().find(|known| known.starts_with(path));
    let message = match (example, entry) {
        (Some(_), Json::Object(entries)) => {
            for (name, inner) in entries {
                path.push(name.clone());
                check_entry(paths, path, inner, accepts_any_id)?;
                path.pop();
            }
            return Ok(());
        }
        (Some(example), _) => format!(
            "`{key}` needs a value for each process, as in `{}`; the id `{ANY_ID}` stands for all others",
            example.join(".")
        ),
        (None, _) if is_id => {
            let siblings = paths.iter().filter(|known| known.starts_with(&path[..2]));
            let ids = list(siblings.map(|known| &known[2]));
            let (process, id) = (&path[0], &path[2]);
            format!("`{process}` has no process `{id}` with these constants; its ids are {ids}")
        }
        (None, _) => {
            let variable = |known: &&[String]| known[..known.len().min(2)].join(".");
            let variables: BTreeSet<_> = paths.iter().map(variable).collect();
            format!(
                "`{key}` is not a variable `x \\in S` that a node initializes; those are {}",
                list(variables)
            )
        }
    };
    Err(Fault {
        site: Site::Initial(path.clone()),
        message,
    })
}
