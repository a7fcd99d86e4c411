//! Deltas between two versions of a variable, so that a document grows with the changes and not with the states.
//!
//! A path consists of positions instead of keys. The page can therefore apply a change without comparing values.
//! Two versions of a collection are compared without visiting the parts that they share in memory.

use mpcal_values::operators::domain;
use mpcal_values::{Function, Seq, Set, Value};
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
            (Value::Set(old), Value::Set(new)) => self.sets(old, new),
            (Value::Function(old), Value::Function(new)) => self.functions(old, new),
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
        if old.len() == new.len() {
            for (position, before, after) in differences(old, new) {
                self.inside(position, before, after);
            }
            return;
        }
        let old_rest = old.part(prefix, old.len());
        let new_rest = new.part(prefix, new.len());
        let suffix = common_suffix(&old_rest, &new_rest);
        self.splice(
            prefix,
            old_rest.len() - suffix,
            items(prefix, new.len() - suffix),
        );
    }

    fn sets(&mut self, old: &Set<Value>, new: &Set<Value>) {
        new.changed_keys(old, |element| {
            let at = position(new, element);
            match new.contains(element) {
                true => self.splice(at, 0, vec![Item::Element(Json(element.clone()))]),
                false => self.splice(at, 1, Vec::new()),
            }
        });
    }

    fn functions(&mut self, old: &Function<Value, Value>, new: &Function<Value, Value>) {
        let keys = domain(new);
        new.changed_keys(old, |key| {
            let at = position(&keys, key);
            match (old.get(key), new.get(key)) {
                (Some(before), Some(after)) => self.inside(at, before, after),
                (None, Some(after)) => {
                    let entry = Item::Entry(Json(key.clone()), Json(after.clone()));
                    self.splice(at, 0, vec![entry]);
                }
                (_, None) => self.splice(at, 1, Vec::new()),
            }
        });
    }
}

/// Returns the number of `keys` that are less than `key`. Keys change in ascending order, so with the keys of the new
/// version, this is the position at which `key` changes.
fn position(keys: &Set<Value>, key: &Value) -> usize {
    keys.len() - keys.range(key, None).len()
}

/// Returns the common positions at which the sequences have different items, in ascending order and with these items.
fn differences<'s>(
    one: &'s Seq<Value>,
    other: &'s Seq<Value>,
) -> impl Iterator<Item = (usize, &'s Value, &'s Value)> {
    let len = one.len().min(other.len());
    let mut start = 0;
    std::iter::from_fn(move || {
        let position = start + one.part(start, len).common_prefix(&other.part(start, len));
        start = len.min(position + 1);

        let index = position as i64 + 1;
        (position < len).then(|| {
            let item = |items: &'s Seq<Value>| items.at(index).expect("both have the position");
            (position, item(one), item(other))
        })
    })
}

/// Returns `true` if the sequences have different items at `count` or more of their common positions.
pub(crate) fn differs_in(one: &Seq<Value>, other: &Seq<Value>, count: usize) -> bool {
    differences(one, other).take(count).count() == count
}

/// Returns the number of items with which both sequences end.
pub(crate) fn common_suffix(one: &Seq<Value>, other: &Seq<Value>) -> usize {
    let len = one.len().min(other.len());
    let [one, other] = [one, other].map(|items| items.part(items.len() - len, items.len()));
    let last = differences(&one, &other).last();
    last.map_or(len, |(position, ..)| len - position - 1)
}

#[cfg(test)]
mod tests {
    use mpcal_values::operators::plan::visit_count;

    use super::*;

    const LEN: i64 = 20_000;

    /// Returns the changes from `old` to `new` as JSON, and asserts that finding them visits few items.
    #[track_caller]
    fn changes(old: &Value, new: &Value) -> String {
        let mut changes = Vec::new();
        let before = visit_count();
        diff(0, Some(old), new, &mut changes);
        let visits = visit_count() - before;
        assert!(visits < 1_000, "{visits} visits");
        serde_json::to_string(&changes).unwrap()
    }

    #[test]
    fn a_small_change_to_a_large_set_or_function_is_cheap() {
        let old: Set<_> = (0..LEN).map(|n| Value::Int(2 * n)).collect();
        let mut new = old.clone();
        new.remove(&Value::Int(10));
        new.insert(Value::Int(9_001));
        assert_eq!(
            changes(&Value::Set(old), &Value::Set(new)),
            "[[0,[],5,1,[]],[0,[],4500,0,[9001]]]"
        );

        let old: Function<_, _> = (0..LEN)
            .map(|n| (Value::Int(2 * n), Value::Int(0)))
            .collect();
        let mut new = old.clone();
        new.insert(Value::Int(3), Value::Int(1));
        new.insert(Value::Int(9_000), Value::Int(2));
        assert_eq!(
            changes(&Value::Function(old), &Value::Function(new)),
            "[[0,[],2,0,[[3,1]]],[0,[4501],2]]"
        );
    }

    #[test]
    fn a_small_change_to_a_large_sequence_is_cheap() {
        let old: Seq<_> = (0..LEN).map(Value::Int).collect();
        let mut updated = old.clone();
        *updated.at_mut(1).unwrap() = Value::Int(-1);
        *updated.at_mut(9_001).unwrap() = Value::Int(-2);
        let popped = old.part(20, old.len());

        let old = Value::Seq(old);
        assert_eq!(
            changes(&old, &Value::Seq(updated)),
            "[[0,[0],-1],[0,[9000],-2]]"
        );
        assert_eq!(changes(&old, &Value::Seq(popped)), "[[0,[],0,20,[]]]");
    }
}
