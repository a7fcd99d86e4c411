//! Reads of past revisions.
//!
//! The store holds the current keys and the changes of each revision. A key's content at a past revision is the content
//! that its first later change replaced, or its current content if there is no later change. An index finds that change
//! without searching the history. The index is local to a server and is built by the reads that need it, so writes do
//! not pay for it.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

use mpcal_runtime::value::Function;
use parking_lot::Mutex;

use crate::raft::{Blob, Content, Store};
use crate::store::KeyRange;

/// An index of the revisions at which each key changed, for an interval of the history.
#[derive(Default)]
pub(crate) struct PastIndex(Mutex<Interval>);

#[derive(Default)]
struct Interval {
    /// The last revision before the interval.
    after: i64,
    /// The last revision in the interval.
    until: i64,
    /// The revisions that changed each key, in ascending order.
    changes: BTreeMap<Blob, VecDeque<i64>>,
}

/// The keys of a range at one revision.
pub(crate) struct View<'s> {
    keys: &'s Function<Blob, Content>,
    range: &'s KeyRange,
    /// The former contents of the keys that have changed since the revision, in key order.
    replaced: Vec<(Blob, &'s Content)>,
}

impl PastIndex {
    pub(crate) fn view<'s>(
        &self,
        store: &'s Store,
        range: &'s KeyRange,
        revision: i64,
    ) -> View<'s> {
        let mut view = View::new(&store.keys, range);
        let now = super::revision(store);
        let is_unchanged = range.is_single()
            && store
                .keys
                .get(&range.from)
                .is_some_and(|key| key.modified <= revision);
        if revision >= now || is_unchanged || range.is_empty() {
            return view;
        }
        let end = match range.is_single() {
            true => Bound::Included(&range.from),
            false => range.end().map_or(Bound::Unbounded, Bound::Excluded),
        };
        let mut interval = self.0.lock();
        interval.cover(store, revision, now);
        let replaced = interval
            .changes
            .range((Bound::Included(&range.from), end))
            .filter_map(|(key, revisions)| {
                let next =
                    revisions.get(revisions.partition_point(|changed| *changed <= revision))?;
                let change = super::delta(store, *next)?
                    .steps
                    .iter()
                    .find_map(|step| step.get(key))?;
                Some((key.clone(), &change.before))
            });
        view.replaced = replaced.collect();
        view
    }
}

impl Interval {
    /// Extends the interval to the revisions after `after` and up to `until`, all of which `store` has.
    fn cover(&mut self, store: &Store, after: i64, until: i64) {
        // Starting again frees the compacted part, and skips a gap that no reader has asked for.
        if self.after < store.compacted || self.until < after || self.after > until {
            *self = Self {
                after,
                until: after,
                changes: BTreeMap::new(),
            };
        }
        let keys = |revision| {
            super::delta(store, revision)
                .into_iter()
                .flat_map(|delta| delta.steps.iter())
                .flat_map(Function::keys)
        };
        for revision in (after + 1..=self.after).rev() {
            keys(revision)
                .for_each(|key| self.changes.entry(key).or_default().push_front(revision));
        }
        for revision in self.until + 1..=until {
            keys(revision).for_each(|key| self.changes.entry(key).or_default().push_back(revision));
        }
        (self.after, self.until) = (self.after.min(after), self.until.max(until));
    }
}

impl<'s> View<'s> {
    /// Returns a view of those of `keys` that are in `range`.
    pub(crate) fn new(keys: &'s Function<Blob, Content>, range: &'s KeyRange) -> Self {
        Self {
            keys,
            range,
            replaced: Vec::new(),
        }
    }

    /// Returns the keys in `range` as they were after `revision` and the first `step_count` steps of the next revision.
    /// Returns `None` if `store` has discarded the changes after `revision`.
    ///
    /// This visits each later revision, so it suits only the recent past.
    pub(crate) fn after_steps(
        store: &'s Store,
        range: &'s KeyRange,
        revision: i64,
        step_count: usize,
    ) -> Option<Self> {
        let now = super::revision(store);
        let oldest = store.compacted - store.discarded.len() as i64;
        if !(oldest..=now).contains(&revision) {
            return None;
        }

        let deltas = (revision + 1..=now).filter_map(|later| super::delta(store, later));
        let steps = deltas.flat_map(|delta| delta.steps.iter()).skip(step_count);
        #[allow(clippy::mutable_key_type, reason = "a key's bytes never change")]
        let mut replaced = BTreeMap::new();
        for (key, change) in steps.flat_map(|step| range.select(step)) {
            replaced.entry(key).or_insert(&change.before);
        }
        Some(Self {
            keys: &store.keys,
            range,
            replaced: replaced.into_iter().collect(),
        })
    }

    /// Returns the number of keys, without visiting those that have not changed since the revision.
    pub(crate) fn count(&self) -> usize {
        let existed = self
            .replaced
            .iter()
            .filter(|(_, content)| content.version > 0)
            .count();
        let exist = self
            .replaced
            .iter()
            .filter(|(key, _)| self.keys.get(key).is_some())
            .count();
        self.range.count(self.keys) + existed - exist
    }

    /// Iterates over the keys and their contents, in key order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Blob, &'s Content)> + '_ {
        let mut current = self.range.select(self.keys).peekable();
        let mut replaced = self.replaced.iter().peekable();
        let merged = std::iter::from_fn(move || {
            let former =
                replaced.next_if(|(key, _)| current.peek().is_none_or(|(next, _)| key <= next));
            let Some((key, content)) = former else {
                return current.next();
            };
            current.next_if(|(next, _)| next == key);
            Some((key.clone(), *content))
        });
        merged.filter(|(_, content)| content.version > 0)
    }
}
