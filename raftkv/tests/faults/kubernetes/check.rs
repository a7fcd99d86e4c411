//! The checker of a Kubernetes resource's history: no acknowledged write and no event is lost or repeated.
//!
//! A *version* is a `resourceVersion`, which is a revision of the store.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use anyhow::{Result, ensure};
use serde_json::Value;

/// The type of a watch event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    Added,
    Modified,
    Deleted,
    Bookmark,
}

#[derive(Debug)]
pub struct Event {
    pub change: Change,
    pub name: String,
    pub version: i64,
}

/// The version of each object that exists at `version`.
#[derive(Clone, Default)]
pub struct List {
    pub version: i64,
    pub objects: BTreeMap<String, i64>,
}

/// A list and the events that followed it, over any number of resumed watch requests.
pub struct Watch {
    pub list: List,
    pub events: Vec<Event>,
}

/// The observations of all clients of one resource.
#[derive(Default)]
pub struct History {
    /// The name and the version of each acknowledged create and update.
    pub writes: Vec<(String, i64)>,
    /// The objects whose deletion was requested, each with `true` if it was acknowledged.
    pub deletions: BTreeMap<String, bool>,
    /// The writes that a consistent list did not show directly afterwards.
    pub stale_lists: Vec<(String, i64)>,
    /// One watch, and another for each time that the API server told the watcher to list again.
    pub watches: Vec<Watch>,
    /// The list at the watcher's final position, which follows all acknowledged writes and deletions.
    pub last: List,
}

pub fn name(object: &Value) -> String {
    object["metadata"]["name"]
        .as_str()
        .unwrap_or_default()
        .to_owned()
}

pub fn version(object: &Value) -> i64 {
    let version = object["metadata"]["resourceVersion"]
        .as_str()
        .and_then(|version| version.parse().ok());
    version.expect("each object and list has a numeric resourceVersion")
}

impl Watch {
    /// Applies the events to the list, as an informer does. Returns an error if an event does not fit.
    fn replay(&self) -> Result<List> {
        let mut list = self.list.clone();
        for event @ Event {
            change,
            name,
            version,
        } in &self.events
        {
            let is_next =
                *version > list.version || *change == Change::Bookmark && *version == list.version;
            ensure!(
                is_next,
                "{event:?} is repeated or out of order: it came after version {}",
                list.version
            );
            list.version = *version;
            let fits = match change {
                Change::Added => list.objects.insert(name.clone(), *version).is_none(),
                Change::Modified => list.objects.insert(name.clone(), *version).is_some(),
                Change::Deleted => list.objects.remove(name).is_some(),
                Change::Bookmark => true,
            };
            ensure!(fits, "an event is lost or repeated before {event:?}");
        }
        Ok(list)
    }
}

impl History {
    /// Returns the version up to which the watcher has seen everything.
    pub fn position(&self) -> i64 {
        self.watches.last().map_or(0, |watch| {
            watch
                .events
                .last()
                .map_or(watch.list.version, |event| event.version)
        })
    }

    pub fn check(&self) -> Result<()> {
        ensure!(
            self.stale_lists.is_empty(),
            "consistent lists have missed the writes {:?}",
            self.stale_lists
        );
        for list in self
            .watches
            .iter()
            .map(|watch| &watch.list)
            .chain([&self.last])
        {
            for (name, version) in self
                .writes
                .iter()
                .filter(|(_, version)| *version <= list.version)
            {
                let is_kept = list
                    .objects
                    .get(name)
                    .map_or(self.deletions.contains_key(name), |found| found >= version);
                ensure!(
                    is_kept,
                    "version {version} of {name} is lost from the list at version {}",
                    list.version
                );
            }
        }
        for name in self.last.objects.keys() {
            ensure!(
                self.deletions.get(name) != Some(&true),
                "the deletion of {name} is lost"
            );
        }
        let mut informer = List::default();
        for watch in &self.watches {
            informer = watch.replay()?;
            let seen = BTreeSet::from_iter(
                watch
                    .events
                    .iter()
                    .map(|event| (&event.name, event.version)),
            );
            let covered = watch.list.version + 1..=informer.version;
            for (name, version) in self
                .writes
                .iter()
                .filter(|(_, version)| covered.contains(version))
            {
                ensure!(
                    seen.contains(&(name, *version)),
                    "the event for version {version} of {name} is lost"
                );
            }
        }
        for name in informer.objects.keys().chain(self.last.objects.keys()) {
            let watched = informer.objects.get(name);
            let listed = self.last.objects.get(name);
            ensure!(
                watched == listed,
                "an event is lost: {name} has version {listed:?}, but the watcher has {watched:?}"
            );
        }
        Ok(())
    }
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let deletions = self
            .deletions
            .values()
            .filter(|is_acknowledged| **is_acknowledged)
            .count();
        let events = self
            .watches
            .iter()
            .flat_map(|watch| &watch.events)
            .filter(|event| event.change != Change::Bookmark);
        let writes = self.writes.len() + deletions;
        let events = events.count();
        let lists = self.watches.len();
        write!(
            f,
            "{writes} acknowledged writes, {events} watch events, {} further lists",
            lists.saturating_sub(1)
        )
    }
}

mod tests {
    use super::*;

    /// Checks a history in which `a` was written at the versions 2 and 3, and `b` was written at 4 and then deleted.
    /// `+a2`, `~a3`, `-b5` and `@_5` are events of the four types. `last` is the list at version 5.
    fn verdict(events: &str, last: &[(&str, i64)]) -> String {
        let event = |text: &str| {
            let kind = "+~-@".find(&text[..1]).expect("the type is known");
            let change = [
                Change::Added,
                Change::Modified,
                Change::Deleted,
                Change::Bookmark,
            ][kind];
            Event {
                change,
                name: text[1..2].to_owned(),
                version: text[2..].parse().expect("the version is a number"),
            }
        };
        let owned = |(name, version): &(&str, i64)| ((*name).to_owned(), *version);
        let history = History {
            writes: [("a", 2), ("a", 3), ("b", 4)].iter().map(owned).collect(),
            deletions: [("b".to_owned(), true)].into(),
            stale_lists: Vec::new(),
            watches: vec![Watch {
                list: List::default(),
                events: events.split(' ').map(event).collect(),
            }],
            last: List {
                version: 5,
                objects: last.iter().map(owned).collect(),
            },
        };
        history
            .check()
            .map_or_else(|error| error.to_string(), |()| "passed".to_owned())
    }

    #[test]
    fn lost_and_repeated_writes_and_events_are_found() {
        let complete = "+a2 ~a3 +b4 -b5 @_5";
        let current = &[("a", 3)][..];
        for (events, last, expected) in [
            (complete, current, "passed"),
            (complete, &[], "version 2 of a is lost"),
            (complete, &[("a", 2)], "version 3 of a is lost"),
            (complete, &[("a", 3), ("b", 4)], "the deletion of b is lost"),
            ("+a2 ~a3 ~a3 +b4 -b5", current, "is repeated"),
            ("+a2 @_3 ~a3 +b4 -b5", current, "out of order"),
            ("~a3 +b4 -b5", current, "an event is lost or repeated"),
            (
                "+a2 +b4 -b5",
                current,
                "the event for version 3 of a is lost",
            ),
            ("+a2 ~a3 +b4 @_5", current, "an event is lost: b"),
        ] {
            let verdict = verdict(events, last);
            assert!(verdict.contains(expected), "{events}: {verdict}");
        }
    }
}
