//! The module `SequencesExt`, apart from its folds.

use super::bags::bag_of_entries;
use super::collections::{elements, permutations, slice};
use super::sequences::{LONG_PREFIX, concatenate, prefix, string_of_units, units};
use super::{Module, Native};
use crate::difference::Difference;
use crate::machine::{Eval, Machine, Operator};
use crate::value::{Kind, ValueId};

const OVERRIDES: Module = Module::overrides("SequencesExt");
const DEFINITIONS: Module = Module::definitions("SequencesExt");

pub(super) const TABLE: &[Native] = &[
    OVERRIDES.cheap("SetToSeq", &[0], |m, a, _| {
        let set = m.explicit_set(a[0])?;
        if m.depends_on_names(set) {
            m.notice(Difference::ChooseOrder);
        }
        Ok(slice(m, set, 0..m.store.len(set)))
    }),
    OVERRIDES.pure("SetToSeqs", &[0], |m, a, _| {
        m.explicit_set(a[0])
            .and_then(|set| permutations(m, set, Machine::finish_sequence))
    }),
    DEFINITIONS.pure("ToBag", &[0], to_bag),
    OVERRIDES.cheap("Contains", &[0, 0], |m, a, _| {
        Ok(ValueId::boolean(
            find(m, &a[..1], Direction::Forward, |m, item| {
                m.equal(item, a[1])
            })?
            .is_some(),
        ))
    }),
    OVERRIDES.cheap("IsPrefix", &[0, 0], is_prefix),
    OVERRIDES.pure("SelectInSeq", &[0, 1], |m, a, o| {
        index_of_match(m, a, o, Direction::Forward)
    }),
    OVERRIDES.pure("SelectInSubSeq", &[0, 0, 0, 1], |m, a, o| {
        index_of_match(m, a, o, Direction::Forward)
    }),
    OVERRIDES.pure("SelectLastInSeq", &[0, 1], |m, a, o| {
        index_of_match(m, a, o, Direction::Backward)
    }),
    OVERRIDES.pure("SelectLastInSubSeq", &[0, 0, 0, 1], |m, a, o| {
        index_of_match(m, a, o, Direction::Backward)
    }),
    OVERRIDES.pure("RemoveFirst", &[0, 0], |m, a, _| {
        remove_first(m, a[0], |m, item| m.equal(item, a[1]))
    }),
    OVERRIDES.pure("RemoveFirstMatch", &[0, 1], |m, a, o| {
        remove_first(m, a[0], |m, item| o[0].test(m, &[item]))
    }),
    OVERRIDES.pure("Suffixes", &[0], suffixes),
    OVERRIDES.pure("AllSubSeqs", &[0], scattered_subsequences),
    OVERRIDES.pure("LongestCommonPrefix", &[0], longest_common_prefix),
    DEFINITIONS.pure("FlattenSeq", &[0], flatten),
    DEFINITIONS.pure("Interleave", &[0, 0], interleave),
    DEFINITIONS.pure("IndexFirstSubSeq", &[0, 0], index_of_part),
    DEFINITIONS.pure("ReplaceSubSeqAt", &[0, 0, 0, 0], replace_at),
    OVERRIDES.pure("ReplaceFirstSubSeq", &[0, 0, 0], |m, a, _| replace(m, a, 1)),
    OVERRIDES.pure("ReplaceAllSubSeqs", &[0, 0, 0], |m, a, _| {
        replace(m, a, usize::MAX)
    }),
];

#[derive(Clone, Copy)]
enum Direction {
    Forward,
    Backward,
}

/// Returns the zero-based position of the first element that passes `test`. The arguments `a` are a sequence, and
/// optionally the first and the last index to search.
#[inline]
fn find(
    m: &mut Machine,
    a: &[ValueId],
    direction: Direction,
    test: impl Fn(&mut Machine, ValueId) -> Eval<bool>,
) -> Eval<Option<usize>> {
    let sequence = m.explicit_sequence(a[0])?;
    let mut range = 0..m.store.len(sequence);
    if let [_, from, to] = *a {
        if m.as_integer(from)? > m.as_integer(to)? {
            return Ok(None);
        }
        if let Some(index) = [from, to]
            .into_iter()
            .find(|index| !range.contains(&index.sequence_position()))
        {
            return Err(m.outside_domain(sequence, index));
        }
        range = from.sequence_position()..to.sequence_position() + 1;
    }
    for step in 0..range.len() {
        let at = match direction {
            Direction::Forward => range.start + step,
            Direction::Backward => range.end - 1 - step,
        };
        if test(m, m.store.item(sequence, at))? {
            return Ok(Some(at));
        }
    }
    Ok(None)
}

#[inline]
fn index_of_match(m: &mut Machine, a: &[ValueId], o: &[Operator], direction: Direction) -> Eval {
    Ok(ValueId::index(
        find(m, a, direction, |m, item| o[0].test(m, &[item]))?.map_or(0, |at| at + 1),
    ))
}

fn remove_first(
    m: &mut Machine,
    sequence: ValueId,
    test: impl Fn(&mut Machine, ValueId) -> Eval<bool>,
) -> Eval {
    let Some(at) = find(m, &[sequence], Direction::Forward, test)? else {
        return Ok(sequence);
    };
    let start = m.stack.len();
    m.stack.extend_from_slice(m.store.items(sequence));
    m.stack.remove(start + at);
    Ok(m.finish_sequence(start))
}

fn to_bag(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let function = m.explicit_function(a[0])?;
    bag_of_entries(
        m,
        m.store
            .items(function)
            .iter()
            .map(|item| (*item, ValueId::index(1)))
            .collect(),
    )
}

fn is_prefix(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    if a[0].kind() == Kind::String {
        return Ok(ValueId::boolean(
            m.as_string(a[1])?.starts_with(&**m.store.name(a[0])),
        ));
    }
    let part = m.explicit_sequence(a[0])?;
    let whole = m.explicit_sequence(a[1])?;
    let len = m.store.len(part);
    if len > m.store.len(whole) {
        return Ok(ValueId::FALSE);
    } else if len >= LONG_PREFIX && prefix(m, whole, len)? == part {
        return Ok(ValueId::TRUE);
    }
    match m
        .store
        .items(part)
        .iter()
        .zip(m.store.items(whole))
        .find(|(one, other)| one != other)
    {
        Some((&one, &other)) => m.equal(one, other).map(ValueId::boolean),
        None => Ok(ValueId::TRUE),
    }
}

fn suffixes(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let items = letters(m, a[0], a[0])?;
    for from in (0..=items.len()).rev() {
        m.tick()?;
        let suffix = word(m, a[0], &items[from..]);
        m.stack.push(suffix);
    }
    Ok(m.finish_set(start))
}

fn scattered_subsequences(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let items = elements(m, a[0])?;
    let count = 1 << items.len().min(63);
    m.check_size(count)?;
    for mask in 0..count {
        m.tick()?;
        let from = m.stack.len();
        m.stack.extend(
            items
                .iter()
                .enumerate()
                .filter(|(at, _)| mask >> at & 1 == 1)
                .map(|(_, item)| *item),
        );
        let subsequence = m.finish_sequence(from);
        m.stack.push(subsequence);
    }
    Ok(m.finish_set(start))
}

/// Returns the units of a string if `model` is a string, and otherwise the ids of the elements of a sequence.
fn letters(m: &mut Machine, model: ValueId, value: ValueId) -> Eval<Vec<u32>> {
    if model.kind() == Kind::String {
        return m.as_string(value).map(|_| units(m, value));
    }
    m.explicit_sequence(value)
        .map(|sequence| m.store.items(sequence).iter().map(|item| item.0).collect())
}

/// Returns the string or sequence with these [letters].
fn word(m: &mut Machine, model: ValueId, letters: &[u32]) -> ValueId {
    if model.kind() == Kind::String {
        return string_of_units(m, letters);
    }
    let start = m.stack.len();
    m.stack.extend(letters.iter().copied().map(ValueId));
    m.finish_sequence(start)
}

fn longest_common_prefix(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let set = m.explicit_set(a[0])?;
    let first = m
        .store
        .items(set)
        .first()
        .copied()
        .ok_or_else(|| m.mismatch("a non-empty set", set))?;
    let mut prefix = letters(m, first, first)?;
    for at in 1..m.store.len(set) {
        let other = letters(m, first, m.store.item(set, at))?;
        prefix.truncate(
            prefix
                .iter()
                .zip(other)
                .take_while(|(one, other)| *one == other)
                .count(),
        );
    }
    Ok(word(m, first, &prefix))
}

fn flatten(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    if a[0].kind() == Kind::String && m.store.name(a[0]).is_empty() {
        return Ok(a[0]);
    }
    let start = m.stack.len();
    let parts = m.explicit_sequence(a[0])?;
    let len = m.store.len(parts);
    if let Some(&first) = m
        .store
        .items(parts)
        .first()
        .filter(|first| len == 1 || first.kind() == Kind::String)
    {
        return (1..len).try_fold(first, |text, at| {
            concatenate(m, text, m.store.item(parts, at))
        });
    }
    for at in 0..len {
        let part = m.explicit_sequence(m.store.item(parts, at))?;
        m.stack.extend_from_slice(m.store.items(part));
        m.check_size((m.stack.len() - start) as u64)?;
    }
    Ok(m.finish_sequence(start))
}

/// Returns the elements of two sequences in turn, each as a sequence of its own.
fn interleave(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let one = elements(m, a[0])?;
    let other = elements(m, a[1])?;
    if one.len() != other.len() {
        return Err(m.mismatch(&format!("a sequence of length {}", one.len()), a[1]));
    } else if one.is_empty() {
        return Ok(m.store.sequence(a));
    }
    let parts: Vec<_> = one
        .into_iter()
        .zip(other)
        .flat_map(<[_; 2]>::from)
        .map(|e| m.store.sequence(&[e]))
        .collect();
    Ok(m.store.sequence(&parts))
}

fn index_of_part(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let part = letters(m, a[1], a[0])?;
    let whole = letters(m, a[1], a[1])?;
    let at = (0..=whole.len()).find(|at| whole[*at..].starts_with(&part));
    at.map(|at| ValueId::index(at + 1)).ok_or_else(|| {
        let part = m.excerpt(a[0]);
        let whole = m.excerpt(a[1]);
        m.fail(format!("{part} does not occur in {whole}"))
    })
}

fn replace_at(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let new = letters(m, a[3], a[1])?;
    let old = letters(m, a[3], a[2])?;
    let whole = letters(m, a[3], a[3])?;
    let at = a[0].sequence_position();
    let before = whole
        .get(..at)
        .ok_or_else(|| m.outside_domain(a[3], a[0]))?;
    Ok(word(
        m,
        a[3],
        &[
            before,
            &new,
            whole.get(at + old.len()..).unwrap_or_default(),
        ]
        .concat(),
    ))
}

/// Replaces the first `limit` occurrences of `a[1]` in `a[2]` by `a[0]`. The empty sequence occurs before each element.
fn replace(m: &mut Machine, a: &[ValueId], mut limit: usize) -> Eval {
    let new = letters(m, a[2], a[0])?;
    let old = letters(m, a[2], a[1])?;
    let whole = letters(m, a[2], a[2])?;
    if old == whole {
        return Ok(a[0]);
    }
    let mut result = Vec::new();
    let mut rest = &whole[..];
    while let [first, after_first @ ..] = rest {
        m.tick()?;
        let after_match = rest.strip_prefix(&old[..]).filter(|_| limit > 0);
        if after_match.is_some() {
            result.extend_from_slice(&new);
            m.check_size(result.len() as u64)?;
            limit -= 1;
        }
        rest = after_match.filter(|_| !old.is_empty()).unwrap_or_else(|| {
            result.push(*first);
            after_first
        });
    }
    Ok(word(m, a[2], &result))
}
