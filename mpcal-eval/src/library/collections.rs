//! Operations on explicit functions and sets that the operators of several modules share.

use std::ops::Range;

use crate::machine::{Eval, Machine};
use crate::value::{Kind, ValueId};

/// Returns the domain of an explicit function as an explicit set.
#[inline]
pub(super) fn keys(m: &mut Machine, function: ValueId) -> Eval {
    match m.store.shape(function) {
        ValueId::SEQUENCE => {
            let interval = m.interval(1, m.store.len(function) as i64);
            m.explicit_set(interval)
        }
        domain => Ok(domain),
    }
}

/// Returns the key and the value at the zero-based position `at` of an explicit function.
#[inline]
pub(super) fn entry(m: &Machine, function: ValueId, at: usize) -> (ValueId, ValueId) {
    (
        m.store.key(m.store.shape(function), at),
        m.store.item(function, at),
    )
}

/// Returns the sequence of the items of an explicit set or function at the zero-based positions in `range`.
#[inline]
pub(super) fn slice(m: &mut Machine, collection: ValueId, range: Range<usize>) -> ValueId {
    let start = m.stack.len();
    m.stack.extend_from_slice(&m.store.items(collection)[range]);
    m.finish_sequence(start)
}

/// Returns the function that maps each element of the set `domain` to the forced result of `value`.
#[inline]
pub(super) fn tabulate(
    m: &mut Machine,
    domain: ValueId,
    mut value: impl FnMut(&mut Machine, ValueId) -> Eval,
) -> Eval {
    let start = m.stack.len();
    let domain = m.explicit_set(domain)?;
    for at in 0..m.store.len(domain) {
        m.tick()?;
        let value = value(m, m.store.item(domain, at))?;
        m.stack.push(value);
    }
    Ok(m.finish_function(m.store.shape_of(domain), start))
}

/// Returns the function over the union of the domains of two explicit functions. Where both are defined, its value is
/// the result of `combine`.
#[inline]
pub(super) fn merge(
    m: &mut Machine,
    [one, other]: [ValueId; 2],
    combine: impl Fn(&mut Machine, ValueId, ValueId) -> Eval,
) -> Eval {
    let left = keys(m, one)?;
    let right = keys(m, other)?;
    let domain = m.union(left, right)?;
    // Both domains are subsequences of their union, so comparing ids is enough.
    let mut left_at = 0;
    let mut right_at = 0;
    tabulate(m, domain, |m, key| {
        let next = |keys, function, at: &mut usize| {
            let value =
                (m.store.items(keys).get(*at) == Some(&key)).then(|| m.store.item(function, *at));
            *at += usize::from(value.is_some());
            value
        };
        match (
            next(left, one, &mut left_at),
            next(right, other, &mut right_at),
        ) {
            (Some(a), Some(b)) => combine(m, a, b),
            (a, b) => Ok(a
                .or(b)
                .expect("a key of the union is in one of the domains")),
        }
    })
}

/// Returns an explicit function with each value replaced by the result of `update`, and without the keys for which that
/// is `None`.
#[inline]
pub(super) fn filter_map(
    m: &mut Machine,
    function: ValueId,
    mut update: impl FnMut(&mut Machine, ValueId, ValueId) -> Eval<Option<ValueId>>,
) -> Eval {
    let start = m.stack.len();
    let len = m.store.len(function);
    // The values fill the reserved slots, and the keys follow them.
    m.stack.resize(start + len, ValueId::NONE);
    let mut end = start;
    for at in 0..len {
        m.tick()?;
        let (key, value) = entry(m, function, at);
        if let Some(value) = update(m, key, value)? {
            m.stack[end] = value;
            m.stack.push(key);
            end += 1;
        }
    }
    let shape = if end == start + len {
        m.store.shape(function)
    } else {
        let domain = m.finish_sorted_set(start + len);
        m.store.shape_of(domain)
    };
    m.stack.truncate(end);
    Ok(m.finish_function(shape, start))
}

/// Returns the record with these fields and forced values.
pub(super) fn record(m: &mut Machine, fields: &[(&str, ValueId)]) -> ValueId {
    let entries = fields
        .iter()
        .map(|(name, value)| (m.store.string(name), *value))
        .collect();
    m.store.function_of_entries(entries)
}

/// Evaluates `record.name`.
pub(super) fn field(m: &mut Machine, record: ValueId, name: &str) -> Eval {
    let value = m.apply(record, m.store.string(name))?;
    m.force(value)
}

/// Returns the elements of a sequence.
pub(super) fn elements(m: &mut Machine, sequence: ValueId) -> Eval<Vec<ValueId>> {
    m.explicit_sequence(sequence)
        .map(|sequence| m.store.items(sequence).to_vec())
}

/// Returns the text of a string without its quotes, and the TLA+ text of any other value.
pub(super) fn unquoted(m: &Machine, value: ValueId) -> String {
    match value.kind() {
        Kind::String => m.store.name(value).to_string(),
        _ => m.store.text(value),
    }
}

/// Returns `value` as a number of items, and fails if it is not a natural number.
pub(super) fn natural(m: &mut Machine, value: ValueId) -> Eval<usize> {
    usize::try_from(m.as_integer(value)?).map_err(|_| m.mismatch("a natural number", value))
}

/// Returns the integer that a checked operation has computed, and fails if the operation has overflowed.
#[inline]
pub(super) fn checked(m: &mut Machine, result: Option<i64>) -> Eval {
    match result {
        Some(number) => m.integer(number),
        None => Err(m.fail("integer overflow: the result does not fit in 64 bits")),
    }
}

/// Evaluates `one + other`.
#[inline]
pub(super) fn add(m: &mut Machine, one: ValueId, other: ValueId) -> Eval {
    let sum = m.as_integer(one)?.checked_add(m.as_integer(other)?);
    checked(m, sum)
}

/// Returns a set with one function for each permutation of an explicit set. `finish` receives the start of a permutation
/// on the stack, and must pop it and return its function.
pub(super) fn permutations(
    m: &mut Machine,
    set: ValueId,
    finish: impl Fn(&mut Machine, usize) -> ValueId,
) -> Eval {
    let start = m.stack.len();
    let len = m.store.len(set);
    m.check_size((1..=len as u64).fold(1, u64::saturating_mul))?;
    let mut order: Vec<_> = (0..len).collect();
    loop {
        m.tick()?;
        let from = m.stack.len();
        m.stack
            .extend(order.iter().map(|at| m.store.item(set, *at)));
        let permutation = finish(m, from);
        m.stack.push(permutation);
        let Some(pivot) = (1..len).rfind(|at| order[at - 1] < order[*at]) else {
            return Ok(m.finish_sorted_set(start));
        };
        order[pivot..].reverse();
        let larger = pivot + order[pivot..].partition_point(|at| *at < order[pivot - 1]);
        order.swap(pivot - 1, larger);
    }
}
