//! The checker of etcd's watch guarantees.
//!
//! The watches on all keys together yield a *timeline*: the events of each revision. The timeline must have no gaps,
//! contain the acknowledged writes, and lead from the first state of the store to the last. Each watch must then have
//! delivered a contiguous part of the timeline.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use crate::violation::{Guarantee, Violation};

/// A put, or a delete if `value` is `None`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Event {
    pub revision: i64,
    pub key: String,
    pub value: Option<String>,
}

/// A response on a watch stream.
pub enum Response {
    Events(Vec<Event>),
    /// A progress notification with its revision.
    Progress(i64),
    /// A cancellation because the history has been compacted up to this revision.
    Compacted(i64),
}

/// The responses to one watch, whose start revision has not been compacted.
pub struct Session {
    pub server: usize,
    pub prefix: String,
    pub start: i64,
    pub responses: Vec<Response>,
}

/// All keys and values of the store at one revision.
pub struct Snapshot {
    pub revision: i64,
    pub keys: BTreeMap<String, String>,
}

/// The events of each revision.
struct Timeline<'h>(BTreeMap<i64, &'h [Event]>);

impl Session {
    /// Returns the events in groups, each of one revision and from one response.
    fn groups(&self) -> impl Iterator<Item = &[Event]> {
        let events = self.responses.iter().filter_map(|response| match response {
            Response::Events(events) => Some(events),
            Response::Progress(_) | Response::Compacted(_) => None,
        });
        events.flat_map(|events| events.chunk_by(|one, other| one.revision == other.revision))
    }

    /// Checks the guarantees that need no timeline.
    fn check_order(&self) -> Result<(), Violation> {
        let mut seen = BTreeSet::new();
        let mut last = self.start - 1;
        for group in self.groups() {
            let revision = group[0].revision;
            let broken = if revision < self.start {
                Guarantee::Resumable
            } else if !group
                .iter()
                .all(|event| seen.insert((revision, &event.key)))
            {
                Guarantee::Unique
            } else if revision == last {
                Guarantee::Atomic
            } else if revision < last {
                Guarantee::Ordered
            } else {
                last = revision;
                continue;
            };
            return Err(Violation(
                broken,
                format!("{group:?} came after revision {last}"),
            ));
        }
        match self.responses.last() {
            Some(Response::Compacted(at)) => Err(Violation(
                Guarantee::Resumable,
                format!("compacted at {at}"),
            )),
            _ => Ok(()),
        }
    }

    /// Checks that the events are a contiguous part of `timeline`.
    fn check_events(&self, timeline: &Timeline<'_>) -> Result<(), Violation> {
        let mut next = self.start;
        for group in self.groups() {
            let revision = group[0].revision;
            if let Some(missed) = timeline.events(next..=revision - 1, &self.prefix).next() {
                let broken = if next == self.start {
                    Guarantee::Resumable
                } else {
                    Guarantee::Reliable
                };
                return Err(Violation(
                    broken,
                    format!("revision {revision} came without the earlier {missed:?}"),
                ));
            }
            // A watch on a prefix may have got further than those that yield the timeline.
            if revision <= timeline.end() {
                compare(
                    group,
                    &Vec::from_iter(timeline.events(revision..=revision, &self.prefix).cloned()),
                )?;
            }
            next = revision + 1;
        }
        Ok(())
    }

    /// Checks that each progress notification is at its place among the events of `timeline`.
    fn check_progress(&self, timeline: &Timeline<'_>) -> Result<(), Violation> {
        let mut position = self.start - 1;
        for response in &self.responses {
            let detail = match response {
                Response::Events(events) => {
                    position = events.last().map_or(position, |event| event.revision);
                    continue;
                }
                Response::Compacted(_) => continue,
                Response::Progress(at) if *at < position => {
                    format!("progress to {at} came after revision {position}")
                }
                Response::Progress(at) => {
                    match timeline.events(position + 1..=*at, &self.prefix).next() {
                        Some(missed) => format!("progress to {at} came before {missed:?}"),
                        None => {
                            position = *at;
                            continue;
                        }
                    }
                }
            };
            return Err(Violation(Guarantee::Bookmarkable, detail));
        }
        Ok(())
    }
}

/// Compares the events that were delivered for one revision with the `expected` ones.
fn compare(delivered: &[Event], expected: &[Event]) -> Result<(), Violation> {
    let broken = match delivered.iter().all(|event| expected.contains(event)) {
        _ if delivered == expected => return Ok(()),
        true if delivered.len() == expected.len() => Guarantee::Ordered,
        true if !delivered.is_empty() => Guarantee::Atomic,
        _ => Guarantee::Reliable,
    };
    Err(Violation(
        broken,
        format!("{delivered:?} came instead of {expected:?}"),
    ))
}

impl<'h> Timeline<'h> {
    /// Takes the largest group of events that any watch on all keys has delivered for each revision.
    fn of(sessions: &'h [Session]) -> Self {
        let mut revisions = BTreeMap::new();
        for group in sessions
            .iter()
            .filter(|session| session.prefix.is_empty())
            .flat_map(Session::groups)
        {
            let known = revisions.entry(group[0].revision).or_insert(group);
            if group.len() > known.len() {
                *known = group;
            }
        }
        Self(revisions)
    }

    fn end(&self) -> i64 {
        self.0.last_key_value().map_or(0, |(revision, _)| *revision)
    }

    fn events<'t>(
        &'t self,
        revisions: RangeInclusive<i64>,
        prefix: &'t str,
    ) -> impl Iterator<Item = &'t Event> {
        let groups = self
            .0
            .range(*revisions.start()..)
            .take_while(move |(revision, _)| *revision <= revisions.end());
        groups
            .flat_map(|(_, group)| *group)
            .filter(move |event| event.key.starts_with(prefix))
    }

    /// Checks that the events lead from the state `first` to the state `last`.
    fn check_replay(&self, first: &Snapshot, last: &Snapshot) -> Result<(), Violation> {
        let revisions = first.revision + 1..=last.revision;
        let mut keys = first.keys.clone();
        if let Some(gap) = revisions
            .clone()
            .find(|revision| !self.0.contains_key(revision))
        {
            return Err(Violation(
                Guarantee::Reliable,
                format!("no watch has delivered revision {gap}"),
            ));
        }
        for Event { key, value, .. } in self.events(revisions, "") {
            match value {
                Some(value) => keys.insert(key.clone(), value.clone()),
                None => keys.remove(key),
            };
        }
        let Some(key) = keys
            .keys()
            .chain(last.keys.keys())
            .find(|key| keys.get(*key) != last.keys.get(*key))
        else {
            return Ok(());
        };
        let stored = last.keys.get(key);
        let watched = keys.get(key);
        let detail = format!(
            "{key} is {stored:?} at revision {}, but the events lead to {watched:?}",
            last.revision
        );
        Err(Violation(Guarantee::Reliable, detail))
    }
}

/// Checks the watches of a period that begins with the state `first`. `writes` has the events of acknowledged
/// transactions, and `last` has the state of each server at the end, which the watches have reached.
pub fn check(
    sessions: &[Session],
    writes: &[Vec<Event>],
    first: &Snapshot,
    last: &[Snapshot],
) -> Vec<Violation> {
    let timeline = Timeline::of(sessions);
    let mut violations = Vec::new();
    for session in sessions {
        let Session {
            server,
            prefix,
            start,
            ..
        } = session;
        let events = session
            .check_order()
            .and_then(|()| session.check_events(&timeline));
        for Violation(broken, detail) in [events.err(), session.check_progress(&timeline).err()]
            .into_iter()
            .flatten()
        {
            let watch = format!(
                "a watch of `{prefix}` from revision {start} on server-{}",
                server + 1
            );
            violations.push(Violation(broken, format!("{watch}: {detail}")));
        }
    }
    let delivered = |write: &[Event]| {
        timeline
            .0
            .get(&write[0].revision)
            .copied()
            .unwrap_or_default()
    };
    violations.extend(
        writes
            .iter()
            .find_map(|write| compare(delivered(write), write).err()),
    );
    violations.extend(
        last.iter()
            .find_map(|last| timeline.check_replay(first, last).err()),
    );
    violations
}

mod tests {
    use super::*;

    /// The true history. `3b` is a put of the key `b` at revision 3.
    const HISTORY: &str = "2a 3b,3a 4b 5a";

    /// Parses responses that are separated by spaces. `@4` is a progress notification, and `!4` a cancellation.
    fn session(prefix: &str, start: i64, responses: &str) -> Session {
        let number = |digit: &str| digit.parse().expect("a revision is a digit");
        let event = |text: &str| Event {
            revision: number(&text[..1]),
            key: text[1..].into(),
            value: Some(text.into()),
        };
        let response = |text: &str| match text.split_at(1) {
            ("@", revision) => Response::Progress(number(revision)),
            ("!", revision) => Response::Compacted(number(revision)),
            _ => Response::Events(text.split(',').map(event).collect()),
        };
        Session {
            server: 0,
            prefix: prefix.into(),
            start,
            responses: responses.split(' ').map(response).collect(),
        }
    }

    /// Returns the first guarantee that `sessions` violate, given that revision 3 was acknowledged.
    fn verdict(sessions: &[Session]) -> Option<Guarantee> {
        let writes = Vec::from_iter(session("", 3, "3b,3a").groups().map(<[Event]>::to_vec));
        let keys = [("a", "5a"), ("b", "4b")]
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into();
        let first = Snapshot {
            revision: 1,
            keys: BTreeMap::new(),
        };
        check(sessions, &writes, &first, &[Snapshot { revision: 5, keys }])
            .first()
            .map(|violation| violation.0)
    }

    #[test]
    fn a_watch_is_compared_with_the_others() {
        for (prefix, start, responses, expected) in [
            ("", 2, "@1 2a,3b,3a @3 4b", None),
            ("a", 3, "3a @4 @4 5a @5", None),
            ("", 2, "2a 4b 3b,3a", Some(Guarantee::Ordered)),
            ("", 2, "2a 3a,3b", Some(Guarantee::Ordered)),
            ("", 2, "2a 3b,3a 3b,3a", Some(Guarantee::Unique)),
            ("", 2, "2a 4b", Some(Guarantee::Reliable)),
            ("a", 2, "2a 5a", Some(Guarantee::Reliable)),
            ("", 2, "2c", Some(Guarantee::Reliable)),
            ("", 2, "2a 3b 3a", Some(Guarantee::Atomic)),
            ("", 2, "2a 3b 4b", Some(Guarantee::Atomic)),
            ("", 3, "2a 3b,3a", Some(Guarantee::Resumable)),
            ("", 3, "4b", Some(Guarantee::Resumable)),
            ("", 3, "!3", Some(Guarantee::Resumable)),
            ("a", 2, "2a @3 3a", Some(Guarantee::Bookmarkable)),
            ("a", 2, "2a @4", Some(Guarantee::Bookmarkable)),
            ("a", 2, "2a 3a @2", Some(Guarantee::Bookmarkable)),
        ] {
            assert_eq!(
                verdict(&[session("", 2, HISTORY), session(prefix, start, responses)]),
                expected,
                "{responses}"
            );
        }
    }

    #[test]
    fn an_error_that_all_watches_share_is_found() {
        for (responses, expected) in [
            ("3b,3a 4b 5a", Guarantee::Reliable),
            ("2a 3a,3b 4b 5a", Guarantee::Ordered),
            ("2a 3b 4b 5a", Guarantee::Atomic),
            ("2a 3b,3a 4a 5a", Guarantee::Reliable),
        ] {
            assert_eq!(
                verdict(&[session("", 2, responses)]),
                Some(expected),
                "{responses}"
            );
        }
    }
}
