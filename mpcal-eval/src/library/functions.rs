//! The modules `Functions` and `FiniteSetsExt`, apart from their folds.

use super::collections::{entry, filter_map};
use super::{Module, Native, Passing};
use crate::machine::{Eval, Machine, Operator};
use crate::value::{Symbolic, ValueId};

const FUNCTIONS: Module = Module::definitions("Functions");
const SETS: Module = Module::definitions("FiniteSetsExt");

pub(super) const TABLE: &[Native] = &[
    FUNCTIONS.pure("Range", &[0], |m, a, _| range(m, a[0])),
    Module::definitions("SequencesExt").pure("ToSet", &[0], |m, a, _| range(m, a[0])),
    FUNCTIONS.pure("RestrictValues", &[0, 1], restrict_values),
    Module::overrides("Functions").pure("IsInjective", &[0], |m, a, _| {
        is_injective(m, a[0]).map(ValueId::boolean)
    }),
    Module::overrides("Functions").pure("AntiFunction", &[0], invert),
    SETS.cheap("Min", &[0], |m, a, _| bounds(m, a[0]).map(|[min, _]| min))
        .passing(Passing::Symbolic),
    SETS.cheap("Max", &[0], |m, a, _| bounds(m, a[0]).map(|[_, max]| max))
        .passing(Passing::Symbolic),
    Module::overrides("FiniteSetsExt").pure("kSubset", &[0, 0], subsets_of_size),
];

fn range(m: &mut Machine, function: ValueId) -> Eval {
    let start = m.stack.len();
    let function = m.explicit_function(function)?;
    m.stack.extend_from_slice(m.store.items(function));
    Ok(m.finish_set(start))
}

fn restrict_values(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let function = m.explicit_function(a[0])?;
    filter_map(m, function, |m, _, value| {
        Ok(o[0].test(m, &[value])?.then_some(value))
    })
}

fn is_injective(m: &mut Machine, function: ValueId) -> Eval<bool> {
    let start = m.stack.len();
    let function = m.explicit_function(function)?;
    m.stack.extend_from_slice(m.store.items(function));
    m.stack[start..].sort_unstable_by_key(|value| value.0);
    let is_injective = m.stack[start..].windows(2).all(|pair| pair[0] != pair[1]);
    m.stack.truncate(start);
    Ok(is_injective)
}

fn invert(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    if !is_injective(m, a[0])? {
        return Err(m.mismatch("an injective function", a[0]));
    }
    let entries = (0..m.store.len(a[0]))
        .map(|at| entry(m, a[0], at))
        .map(|(key, value)| (value, key))
        .collect();
    Ok(m.store.function_of_entries(entries))
}

/// Returns the least and the greatest element of a non-empty set of integers.
#[inline]
fn bounds(m: &mut Machine, set: ValueId) -> Eval<[ValueId; 2]> {
    // The items of an interval are its bounds.
    let set = if m.store.form(set) == Some(Symbolic::Interval) {
        set
    } else {
        m.explicit_set(set)?
    };
    let items = m.store.items(set);
    match items
        .first()
        .zip(items.last())
        .map(|(min, max)| [*min, *max])
    {
        Some(bounds)
            if bounds
                .iter()
                .all(|bound| m.store.as_integer(*bound).is_some()) =>
        {
            Ok(bounds)
        }
        _ => Err(m.mismatch("a non-empty set of integers", set)),
    }
}

fn subsets_of_size(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let size = m.as_integer(a[0])?;
    let set = m.explicit_set(a[1])?;
    if let Ok(size) = usize::try_from(size) {
        m.any_subset(set, size, &mut |m, subset| {
            m.stack.push(subset);
            m.check_size((m.stack.len() - start) as u64).map(|()| false)
        })?;
    }
    Ok(m.finish_sorted_set(start))
}
