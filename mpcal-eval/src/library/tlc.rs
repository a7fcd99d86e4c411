//! The module `TLC`, apart from its registers and its random choice.

use std::time::{SystemTime, UNIX_EPOCH};

use super::collections::{merge, permutations};
use super::{Module, Native};
use crate::machine::{Eval, Machine, Operator};
use crate::value::{Symbolic, ValueId};

const TLC: Module = Module("TLC");

pub(super) const TABLE: &[Native] = &[
    TLC.cheap(":>", &[0, 0], singleton),
    TLC.pure("@@", &[0, 0], combine),
    TLC.impure("Print", &[0, 0], |m, a, _| Ok(print(m, a, a[1]))),
    TLC.impure("PrintT", &[0], |m, a, _| Ok(print(m, a, ValueId::TRUE))),
    TLC.impure("JavaTime", &[], |m, _, _| m.integer(seconds_since_epoch())),
    TLC.pure("Permutations", &[0], all_permutations),
    TLC.pure("SortSeq", &[0, 2], |m, a, o| m.explicit_sequence(a[0]).and_then(|items| sort(m, items, &o[0]))),
    TLC.cheap("Any", &[], |m, _, _| Ok(m.store.symbolic(Symbolic::Universe, &[]))),
    TLC.pure("ToString", &[0], |m, a, _| Ok(m.store.string(&m.store.text(a[0])))),
    TLC.cheap("TLCEval", &[0], |_, a, _| Ok(a[0])),
];

fn singleton(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let domain = m.store.sorted_set(&a[..1]);
    Ok(m.store.function(m.store.shape_of(domain), &a[1..]))
}

fn combine(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let (one, other) = (m.explicit_function(a[0])?, m.explicit_function(a[1])?);
    if one == m.store.empty_sequence {
        Ok(other)
    } else if other == m.store.empty_sequence {
        Ok(one)
    } else {
        merge(m, [one, other], |_, first, _| Ok(first))
    }
}

/// Prints the values on one line, and returns `result`.
pub(super) fn print(m: &Machine, values: &[ValueId], result: ValueId) -> ValueId {
    if !m.is_replaying {
        let texts: Vec<_> = values.iter().map(|value| m.store.text(*value)).collect();
        m.run.host.print(&texts.join("  "));
    }
    result
}

/// Returns the Unix time, cut to 31 bits as in TLC.
pub(super) fn seconds_since_epoch() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs() as i64 & i64::from(i32::MAX))
}

fn all_permutations(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let set = m.explicit_set(a[0])?;
    let shape = m.store.shape_of(set);
    permutations(m, set, |m, start| m.finish_function(shape, start))
}

/// Returns the items of an explicit set or sequence as a sorted sequence.
///
/// This is an insertion sort, because the result must match TLC's even if `is_before` is not a strict total order.
pub(super) fn sort(m: &mut Machine, items: ValueId, is_before: &Operator) -> Eval {
    let start = m.stack.len();
    m.stack.extend_from_slice(m.store.items(items));
    for mut at in start + 1..m.stack.len() {
        while at > start && is_before.test(m, &[m.stack[at], m.stack[at - 1]])? {
            m.stack.swap(at, at - 1);
            at -= 1;
        }
    }
    Ok(m.finish_sequence(start))
}
