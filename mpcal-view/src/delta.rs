//! Deltas between two versions of a variable, so that a document grows with the changes and not with the states.
//!
//! A path consists of positions instead of keys. The page can therefore apply a change without comparing values.

use std::cmp::Ordering;

use mpcal_values::{Seq, Value};
use serde::Serialize;

use crate::value::Json;

/// The largest number of items that are recognized as taken from the front of a queue in one step.
const MAX_SHIFT: usize = 8;

/// A change to the variable with the index in the first field, at the path in the second.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum Change {
    Replace(usize, Vec<usize>, Json),
    /// The position, the number of items to remove there, and the items to insert.
    Splice(usize, Vec<usize>, usize, usize, Vec<Item>),
}

/// An element of a set or sequence, or an entry of a function.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum Item {
    Element(Json),
    Entry(Json, Json),
}

/// Appends the changes that turn `old` into `new` to `out`. `old` is `None` if the variable had no value.
pub(crate) fn diff(variable: usize, old: Option<&Value>, new: &Value, out: &mut Vec<Change>) {
    match old {
        Some(old) => Differ {
            variable,
            path: Vec::new(),
            out,
        }
        .values(old, new),
        None => out.push(Change::Replace(variable, Vec::new(), Json(new.clone()))),
    }
}

struct Differ<'o> {
    variable: usize,
    path: Vec<usize>,
    out: &'o mut Vec<Change>,
}

impl Differ<'_> {
    fn values(&mut self, old: &Value, new: &Value) {
        match (old, new) {
            _ if old == new => {}
            (Value::Seq(old), Value::Seq(new)) => self.sequences(old, new),
            (Value::Set(old), Value::Set(new)) => {
                self.sorted(
                    old.iter().map(|key| (key, None)),
                    new.iter().map(|key| (key, None)),
                );
            }
            (Value::Function(old), Value::Function(new)) => {
                self.sorted(
                    old.iter().map(|(key, at)| (key, Some(at))),
                    new.iter().map(|(key, at)| (key, Some(at))),
                );
            }
            _ => self.out.push(Change::Replace(
                self.variable,
                self.path.clone(),
                Json(new.clone()),
            )),
        }
    }

    fn inside(&mut self, position: usize, old: &Value, new: &Value) {
        self.path.push(position);
        self.values(old, new);
        self.path.pop();
    }

    fn splice(&mut self, at: usize, removed: usize, inserted: Vec<Item>) {
        if removed == 0 && inserted.is_empty() {
            return;
        }
        if let Some(Change::Splice(variable, path, start, count, items)) = self.out.last_mut()
            && *variable == self.variable
            && *path == self.path
            && *start + items.len() == at
        {
            *count += removed;
            return items.extend(inserted);
        }
        self.out.push(Change::Splice(
            self.variable,
            self.path.clone(),
            at,
            removed,
            inserted,
        ));
    }

    fn sequences(&mut self, old: &Seq<Value>, new: &Seq<Value>) {
        let items = |from, to| {
            new.part(from, to)
                .iter()
                .map(|item| Item::Element(Json(item.clone())))
                .collect()
        };
        let prefix = old.common_prefix(new);
        // A function from `1..n` can look shifted by chance, so a shift must keep and move several items.
        let is_moved = prefix == 0 && (old.len() != new.len() || differs_in(old, new, 3));
        let is_shift =
            |count: &usize| old.part(*count, old.len()).common_prefix(new) == old.len() - count;
        let mut shifts = (1..=MAX_SHIFT).take_while(|count| is_moved && count + 3 <= old.len());
        if let Some(count) = shifts.find(is_shift) {
            self.splice(0, count, Vec::new());
            return self.splice(old.len() - count, 0, items(old.len() - count, new.len()));
        }
        let old_rest = old.part(prefix, old.len());
        let new_rest = new.part(prefix, new.len());
        if old.len() == new.len() {
            let pairs = (prefix..).zip(old_rest.iter().zip(new_rest.iter()));
            return pairs.for_each(|(position, (old, new))| self.inside(position, old, new));
        }
        let suffix = common_suffix(&old_rest, &new_rest);
        self.splice(
            prefix,
            old_rest.len() - suffix,
            items(prefix, new.len() - suffix),
        );
    }

    /// Merges the elements of two sets, or the entries of two functions, which are in ascending order.
    fn sorted<'v, K: std::borrow::Borrow<Value>>(
        &mut self,
        old: impl Iterator<Item = (K, Option<&'v Value>)>,
        new: impl Iterator<Item = (K, Option<&'v Value>)>,
    ) {
        let mut old = old.peekable();
        let mut position = 0;
        for (key, value) in new {
            let order = |other: &(K, _)| Value::cmp(other.0.borrow(), key.borrow());
            while old
                .next_if(|other| order(other) == Ordering::Less)
                .is_some()
            {
                self.splice(position, 1, Vec::new());
            }
            let key_json = || Json(key.borrow().clone());
            match (old.next_if(|other| order(other) == Ordering::Equal), value) {
                (Some((_, Some(before))), Some(value)) => self.inside(position, before, value),
                (Some(_), _) => {}
                (None, Some(value)) => self.splice(
                    position,
                    0,
                    vec![Item::Entry(key_json(), Json(value.clone()))],
                ),
                (None, None) => self.splice(position, 0, vec![Item::Element(key_json())]),
            }
            position += 1;
        }
        self.splice(position, old.count(), Vec::new());
    }
}

/// Returns `true` if the sequences have different items at `count` or more of their common positions.
pub(crate) fn differs_in(one: &Seq<Value>, other: &Seq<Value>, count: usize) -> bool {
    one.iter()
        .zip(other.iter())
        .filter(|(one, other)| one != other)
        .take(count)
        .count()
        == count
}

/// Returns the number of items with which both sequences end.
pub(crate) fn common_suffix(one: &Seq<Value>, other: &Seq<Value>) -> usize {
    let is_equal = |back: &usize| {
        one.at((one.len() - back) as i64).ok() == other.at((other.len() - back) as i64).ok()
    };
    (0..one.len().min(other.len())).take_while(is_equal).count()
}
