//! The changes between two states of a counterexample, as lines of text.
//!
//! A short value is printed in full. Of a long value, only the parts that have changed are printed.

use std::fmt::{self, Write};

use mpcal_values::{Seq, Set, Value};

use crate::model::system::{Component, ComponentValue};

/// The maximum length, in bytes, of a changed value, or of all variables of a process, that is printed in full.
const MAX_FULL_LEN: usize = 80;

/// The maximum number of elements that a set may lose for them to be compared with those that it gains.
const MAX_COMPARED_ELEMENTS: usize = 32;

/// The number of items that must move up for a sequence to count as a queue. In a short tuple, such as one with an item
/// for each server, that also happens by chance.
const MIN_SHIFTED_ITEMS: usize = 5;

const INDENT: &str = "    ";

/// Returns the expression for the part of `whole` at `key`, such as `log[2]` or `entry.term`.
pub(crate) fn part_name(whole: &str, key: &Value) -> String {
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    match key {
        Value::Str(name) if is_name(name.as_str()) => format!("{whole}.{name}"),
        _ => format!("{whole}[{key}]"),
    }
}

/// Prints how the component `new` differs from `old`.
pub(crate) fn write_component(
    f: &mut fmt::Formatter<'_>,
    old: Option<&Component>,
    new: &Component,
) -> fmt::Result {
    match (old.map(|old| &old.value), &new.value) {
        _ if old == Some(new) => Ok(()),
        (Some(ComponentValue::Value(old)), ComponentValue::Value(value)) => {
            write_change(f, &format!("{INDENT}{}", new.name), Some(old), value)
        }
        (Some(ComponentValue::Process(_, old)), ComponentValue::Process(label, variables))
            if has_long_variables(variables) =>
        {
            writeln!(f, "{INDENT}{} is at {label}", new.name)?;
            variables
                .iter()
                .enumerate()
                .try_for_each(|(at, (name, value))| {
                    let old = old
                        .get(at)
                        .filter(|(known, _)| known == name)
                        .map(|(_, value)| value);
                    write_change(f, &format!("{INDENT}{INDENT}{name}"), old, value)
                })
        }
        _ => writeln!(f, "{INDENT}{new}"),
    }
}

fn has_long_variables(variables: &[(String, Value)]) -> bool {
    is_long(&fmt::from_fn(|f| {
        variables
            .iter()
            .try_for_each(|(name, value)| write!(f, ", {name} = {value}"))
    }))
}

/// Returns `true` if `text` is longer than [`MAX_FULL_LEN`], without formatting the rest of it.
fn is_long(text: &dyn fmt::Display) -> bool {
    /// A sink that fails after this number of bytes.
    struct Room(usize);

    impl Write for Room {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            self.0 = self.0.checked_sub(text.len()).ok_or(fmt::Error)?;
            Ok(())
        }
    }

    write!(Room(MAX_FULL_LEN), "{text}").is_err()
}

/// Prints how `new` differs from `old`. `path` starts each line: the indentation, and a name such as `log[2].term`.
fn write_change(
    f: &mut fmt::Formatter<'_>,
    path: &str,
    old: Option<&Value>,
    new: &Value,
) -> fmt::Result {
    if old == Some(new) {
        return Ok(());
    }

    // The states of a counterexample share most of their storage, which these comparisons skip.
    match (old.filter(|_| is_long(new)), new) {
        (Some(Value::Seq(old)), Value::Seq(new)) => write_sequence(f, path, old, new),
        (Some(Value::Set(old)), Value::Set(new)) if resembles(old, new) => {
            let mut changed = Vec::new();
            new.changed_keys(old, |element| changed.push(element.clone()));
            changed.sort_unstable();

            let (lost, gained) = changed.iter().partition(|element| old.contains(element));
            write_set(f, path, lost, gained)
        }
        (Some(Value::Function(old)), Value::Function(new))
            if old.keys().any(|key| new.get(&key).is_some()) =>
        {
            let mut changed = Vec::new();
            new.changed_keys(old, |key| changed.push(key.clone()));
            changed.sort_unstable();

            let mut gone = Vec::new();
            for key in changed {
                match new.get(&key) {
                    Some(new) => write_change(f, &part_name(path, &key), old.get(&key), new)?,
                    None => gone.push(key.to_string()),
                }
            }
            if gone.is_empty() {
                return Ok(());
            }
            writeln!(f, "{path} has no {} any more", gone.join(", "))
        }
        _ => writeln!(f, "{path} = {new}"),
    }
}

/// Returns `true` if two sets have an element in common, or are small and have elements with equal parts.
fn resembles(old: &Set<Value>, new: &Set<Value>) -> bool {
    let is_small = old.len() <= MAX_COMPARED_ELEMENTS;
    old.iter().any(|old| {
        new.contains(old) || (is_small && new.iter().any(|new| equal_parts(old, new) > 0))
    })
}

/// Prints the elements that a set has lost and gained. A long element that resembles a lost one is printed as a change.
fn write_set(
    f: &mut fmt::Formatter<'_>,
    path: &str,
    mut lost: Vec<&Value>,
    mut gained: Vec<&Value>,
) -> fmt::Result {
    let mut changed = Vec::new();
    gained.retain(|new| {
        let is_compared = lost.len() <= MAX_COMPARED_ELEMENTS && is_long(new);
        let scores = lost
            .iter()
            .enumerate()
            .filter(|_| is_compared)
            .map(|(at, old)| (equal_parts(old, new), at));
        let best = scores.max().filter(|(count, _)| *count > 0);
        changed.extend(best.map(|(_, at)| (lost.remove(at), *new)));
        best.is_none()
    });
    lost.iter()
        .try_for_each(|element| writeln!(f, "{path} loses {element}"))?;
    for (old, new) in changed {
        let text = old.to_string();
        let indentation = &path[..path.len() - path.trim_start().len()];
        let more = if text.chars().nth(MAX_FULL_LEN).is_some() {
            "…"
        } else {
            ""
        };
        writeln!(f, "{path} changes the element {text:.MAX_FULL_LEN$}{more}")?;
        write_change(f, &format!("{indentation}{INDENT}element"), Some(old), new)?;
    }
    gained
        .iter()
        .try_for_each(|element| writeln!(f, "{path} gains {element}"))
}

/// Returns the number of entries or elements that two values have in common. Records must have the same fields.
fn equal_parts(old: &Value, new: &Value) -> usize {
    match (old, new) {
        (Value::Function(old), Value::Function(new)) if old.keys().eq(new.keys()) => old
            .iter()
            .zip(new.iter())
            .filter(|((_, old), (_, new))| old == new)
            .count(),
        (Value::Seq(old), Value::Seq(new)) => old
            .iter()
            .zip(new.iter())
            .filter(|(old, new)| old == new)
            .count(),
        (Value::Set(old), Value::Set(new)) => {
            old.iter().filter(|element| new.contains(*element)).count()
        }
        _ => 0,
    }
}

/// Prints the removed items of a sequence, and then the changed and the new ones. A removed item has its old index.
fn write_sequence(
    f: &mut fmt::Formatter<'_>,
    path: &str,
    old: &Seq<Value>,
    new: &Seq<Value>,
) -> fmt::Result {
    let same = old.common_prefix(new);
    // Returns `true` if the items of `new` from `same` on start with those of `old`, less the first `count`.
    let has_moved_up = |count: usize| {
        let moved = old.part(same + count, old.len());
        moved.common_prefix(&new.part(same, new.len())) == moved.len()
    };

    // A queue of unchanged length has lost its head and gained a last item.
    let is_shifted = same == 0 && old.len() > MIN_SHIFTED_ITEMS && has_moved_up(1);
    let count = old.len().saturating_sub(new.len()).max(is_shifted.into());
    let (start, unchanged_count) = if has_moved_up(count) {
        (same, old.len() - count)
    } else {
        (old.len() - count, same)
    };
    match count {
        0 => {}
        1 => writeln!(f, "{path} loses item {}", start + 1)?,
        _ => writeln!(f, "{path} loses items {} to {}", start + 1, start + count)?,
    }

    let changed = new.part(unchanged_count, new.len());
    for (at, item) in (unchanged_count..).zip(changed.iter()) {
        let old_item = old.at(at as i64 + 1).ok().filter(|_| at < start);
        if old_item != Some(item) {
            write_change(f, &format!("{path}[{}]", at + 1), old_item, item)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(old: ComponentValue, new: ComponentValue) -> String {
        let [old, new] = [old, new].map(|value| Component {
            name: "x".to_owned(),
            value,
        });
        fmt::from_fn(|f| write_component(f, Some(&old), &new)).to_string()
    }

    fn sequence(items: impl IntoIterator<Item = i64>) -> Value {
        Value::Seq(items.into_iter().map(Value::Int).collect())
    }

    #[test]
    fn long_values_show_only_their_changed_parts() {
        let long = |last: i64| sequence((1..40).chain([last]));
        let record = |n: i64, log: Value| Value::record([("log", log), ("n", Value::Int(n))]);
        let table = |keys: &[i64]| {
            Value::Function(
                keys.iter()
                    .map(|key| (Value::Int(*key), long(*key)))
                    .collect(),
            )
        };
        let pair =
            |first: i64, second: i64| Value::Seq([long(first), long(second)].into_iter().collect());
        let set = |from: i64| Value::Set((from..from + 40).map(Value::Int).collect());
        for (old, new, shown) in [
            (Value::Int(1), Value::Int(2), "x = 2"),
            (record(1, long(7)), record(2, long(7)), "x.n = 2"),
            (record(1, long(7)), record(1, long(8)), "x.log[40] = 8"),
            (table(&[1, 2]), table(&[2]), "x has no 1 any more"),
            (Value::Int(1), long(1), &format!("x = {}", long(1))),
            (table(&[1]), table(&[1, 2]), &format!("x[2] = {}", long(2))),
            (pair(1, 2), pair(2, 3), "x[1][40] = 2\n    x[2][40] = 3"),
            (set(1), set(2), "x loses 1\n    x gains 41"),
            (sequence(1..41), sequence(1..42), "x[41] = 41"),
            (sequence(1..41), sequence(2..41), "x loses item 1"),
            (
                sequence(1..41),
                sequence(2..42),
                "x loses item 1\n    x[40] = 41",
            ),
            (
                sequence(1..41),
                sequence((1..41).filter(|n| *n != 7)),
                "x loses item 7",
            ),
            (
                sequence(1..51),
                long(0),
                "x loses items 41 to 50\n    x[40] = 0",
            ),
        ] {
            assert_eq!(
                changes(ComponentValue::Value(old), ComponentValue::Value(new)),
                format!("    {shown}\n")
            );
        }
    }

    #[test]
    fn a_changed_element_of_a_set_shows_only_its_changed_part() {
        let server = |id: i64, last: i64| {
            Value::record([
                ("id", Value::Int(id)),
                ("log", sequence((id..50).chain([last]))),
            ])
        };
        let [old, new] =
            [7, 8].map(|last| Value::Set([server(1, 0), server(2, last)].into_iter().collect()));
        let shown = changes(ComponentValue::Value(old), ComponentValue::Value(new));
        assert!(
            shown.starts_with("    x changes the element [id |-> 2, log |-> <<2, 3,"),
            "{shown}"
        );
        assert!(
            shown.ends_with("…\n        element.log[49] = 8\n") && shown.lines().count() == 2,
            "{shown}"
        );
    }

    #[test]
    fn large_processes_show_only_their_changed_variables() {
        let process = |label: &str, len, n| {
            let variables = vec![
                ("log".to_owned(), sequence(0..len)),
                ("n".to_owned(), Value::Int(n)),
            ];
            ComponentValue::Process(label.to_owned(), variables)
        };
        assert_eq!(
            changes(process("a", 1, 1), process("b", 1, 2)),
            "    x is at b, log = <<0>>, n = 2\n"
        );
        assert_eq!(
            changes(process("a", 40, 1), process("b", 40, 2)),
            "    x is at b\n        n = 2\n"
        );
    }
}
