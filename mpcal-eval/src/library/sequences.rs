//! The modules `Sequences`, `FiniteSets` and `Reals`, apart from the operators that the compiler handles itself.

use super::collections::slice;
use super::{Module, Native, Passing};
use crate::difference::Difference;
use crate::machine::{Eval, Machine, Operation, Operator, Size};
use crate::spec::Dialect;
use crate::value::{Kind, Symbolic, ValueId};

const SEQUENCES: Module = Module::overrides("Sequences");
const REALS: Module = Module::overrides("Reals");

pub(super) const TABLE: &[Native] = &[
    SEQUENCES.cheap("Head", &[0], head),
    SEQUENCES.cheap("Tail", &[0], tail),
    SEQUENCES.cheap("Append", &[0, 0], append),
    SEQUENCES.cheap("\\o", &[0, 0], |m, a, _| concatenate(m, a[0], a[1])),
    SEQUENCES.cheap("SubSeq", &[0, 0, 0], sub_sequence),
    SEQUENCES.pure("SelectSeq", &[0, 1], |m, a, o| {
        select(m, a[0], |m, item| o[0].test(m, &[item]))
    }),
    Module::overrides("FiniteSets")
        .cheap("IsFiniteSet", &[0], |m, a, _| {
            is_finite(m, a[0]).map(ValueId::boolean)
        })
        .passing(Passing::Symbolic),
    REALS.cheap("Real", &[], real),
    REALS.cheap("/", &[0, 0], real),
    REALS.cheap("Infinity", &[], real),
];

fn real(m: &mut Machine, _: &[ValueId], _: &[Operator]) -> Eval {
    Err(m.fail("real numbers cannot be evaluated: use integers, with `\\div` for division"))
}

fn non_empty(m: &mut Machine, value: ValueId) -> Eval {
    match m.explicit_sequence(value)? {
        sequence if sequence == m.store.empty_sequence => {
            Err(m.mismatch("a non-empty sequence", sequence))
        }
        sequence => Ok(sequence),
    }
}

fn head(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let sequence = non_empty(m, a[0])?;
    Ok(m.store.item(sequence, 0))
}

fn tail(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    if a[0].kind() == Kind::String {
        return match units(m, a[0]).split_first() {
            Some((_, rest)) => Ok(string_of_units(m, rest)),
            None => Err(m.mismatch("a non-empty sequence", a[0])),
        };
    }
    let sequence = non_empty(m, a[0])?;
    Ok(slice(m, sequence, 1..m.store.len(sequence)))
}

fn append(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let sequence = m.explicit_sequence(a[0])?;
    m.stack.extend_from_slice(m.store.items(sequence));
    m.stack.push(a[1]);
    Ok(m.finish_sequence(start))
}

/// Evaluates `one \o other` for two sequences or two strings.
pub(super) fn concatenate(m: &mut Machine, one: ValueId, other: ValueId) -> Eval {
    if one.kind() == Kind::String {
        let one = m.as_string(one)?;
        let other = m.as_string(other)?;
        m.check_size((one.len() + other.len()) as u64 / 16)?;
        return Ok(m.store.string(&[&*one, &*other].concat()));
    }
    let start = m.stack.len();
    let one = m.explicit_sequence(one)?;
    let other = m.explicit_sequence(other)?;
    if one == m.store.empty_sequence {
        return Ok(other);
    } else if other == m.store.empty_sequence {
        return Ok(one);
    }
    m.check_size((m.store.len(one) + m.store.len(other)) as u64)?;
    m.stack.extend_from_slice(m.store.items(one));
    m.stack.extend_from_slice(m.store.items(other));
    Ok(m.finish_sequence(start))
}

/// Returns the elements of a string as a sequence: UTF-16 code units for TLC, and characters for the generated Rust.
pub(crate) fn units(m: &mut Machine, string: ValueId) -> Vec<u32> {
    if !m.store.name(string).is_ascii() {
        m.notice(Difference::NonAsciiString);
    }
    let text = m.store.name(string);
    match m.store.dialect {
        Dialect::Tlc => text.encode_utf16().map(u32::from).collect(),
        Dialect::Rust => text.chars().map(u32::from).collect(),
    }
}

/// Returns the string with these [units]. Half of a surrogate pair becomes the replacement character.
pub(super) fn string_of_units(m: &Machine, units: &[u32]) -> ValueId {
    let text = match m.store.dialect {
        Dialect::Tlc => {
            String::from_utf16_lossy(&units.iter().map(|unit| *unit as u16).collect::<Vec<_>>())
        }
        Dialect::Rust => units
            .iter()
            .filter_map(|unit| char::from_u32(*unit))
            .collect(),
    };
    m.store.string(&text)
}

fn sub_sequence(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let text = (a[0].kind() == Kind::String).then(|| units(m, a[0]));
    let len = match &text {
        Some(text) => text.len(),
        None => m
            .explicit_sequence(a[0])
            .map(|sequence| m.store.len(sequence))?,
    };
    let range = match (m.as_integer(a[1])?, m.as_integer(a[2])?) {
        (from, to) if from > to => 0..0,
        (from, _) if from < 1 || from > len as i64 => return Err(m.outside_domain(a[0], a[1])),
        (_, to) if to > len as i64 => return Err(m.outside_domain(a[0], a[2])),
        (from, to) => from as usize - 1..to as usize,
    };
    Ok(match text {
        Some(text) => string_of_units(m, &text[range]),
        None if range.start == 0 => prefix(m, a[0], range.end)?,
        None => slice(m, a[0], range),
    })
}

/// The length from which looking up a prefix is cheaper than building or comparing it.
pub(super) const LONG_PREFIX: usize = 16;

/// Returns the first `len` elements of an explicit sequence that has at least as many.
///
/// A long prefix is cached, and is shared with the sequence without its last element. An invariant that compares all
/// prefixes of a growing log therefore takes linear rather than quadratic time in each state.
pub(super) fn prefix(m: &mut Machine, sequence: ValueId, len: usize) -> Eval {
    let build = |m: &mut Machine, sequence, len| {
        m.cached(Operation::Prefix, [sequence, ValueId::index(len)], |m| {
            Ok(slice(m, sequence, 0..len))
        })
    };
    match m.store.len(sequence) {
        whole if whole == len => Ok(sequence),
        _ if len < LONG_PREFIX => Ok(slice(m, sequence, 0..len)),
        whole if whole == len + 1 => build(m, sequence, len),
        whole => m.cached(Operation::Prefix, [sequence, ValueId::index(len)], |m| {
            let front = build(m, sequence, whole - 1)?;
            build(m, front, len)
        }),
    }
}

/// Returns the subsequence of the elements that pass `test`.
#[inline]
fn select(
    m: &mut Machine,
    value: ValueId,
    test: impl Fn(&mut Machine, ValueId) -> Eval<bool>,
) -> Eval {
    let start = m.stack.len();
    let sequence = m.explicit_sequence(value)?;
    for at in 0..m.store.len(sequence) {
        let item = m.store.item(sequence, at);
        if test(m, item)? {
            m.stack.push(item);
        }
    }
    Ok(m.finish_sequence(start))
}

/// Returns `true` if the set is finite, and fails if its form does not show whether it is.
fn is_finite(m: &mut Machine, value: ValueId) -> Eval<bool> {
    if value.is_function() && m.store.dialect == Dialect::Tlc {
        // TLC's override accepts any function.
        return Ok(true);
    }
    let set = m.as_set(value)?;
    if m.size(set) != Size::Infinite {
        // An operand may not be a set at all.
        if matches!(
            m.store.form(set),
            Some(Symbolic::Union | Symbolic::PowerSet)
        ) {
            (0..m.store.len(set))
                .try_for_each(|at| is_finite(m, m.store.item(set, at)).map(drop))?;
        }
        return Ok(true);
    }
    let items = m.store.items(set).to_vec();
    let is_undecided = match m.store.form(set) {
        Some(Symbolic::Filter | Symbolic::Intersection) => true,
        Some(Symbolic::Difference) => !is_finite(m, items[1])?,
        Some(Symbolic::Sequences) => return m.is_empty(items[0]),
        Some(Symbolic::FunctionSet) if m.size(items[1]).is_at_most(1) => return Ok(true),
        _ => false,
    };
    if is_undecided {
        let text = m.excerpt(set);
        return Err(m.fail(format!("cannot decide whether {text} is finite")));
    }
    Ok(false)
}
