//! `RandomElement` and the module `Randomization`. A set of functions or subsets is sampled without being enumerated.

use std::sync::atomic::Ordering;

use foldhash::HashSet;

use super::collections::natural;
use super::{Module, Native, Passing};
use crate::machine::{Eval, Machine, Operator, Size};
use crate::value::{Symbolic, ValueId};

const RANDOMIZATION: Module = Module::overrides("Randomization");

pub(super) const TABLE: &[Native] = &[
    Module::overrides("TLC")
        .impure("RandomElement", &[0], |m, a, _| {
            drawing(m).random_element(a[0])
        })
        .passing(Passing::Symbolic),
    RANDOMIZATION
        .impure("RandomSubset", &[0, 0], |m, a, operators| {
            subset(drawing(m), a, operators)
        })
        .passing(Passing::Symbolic),
    RANDOMIZATION.impure("RandomSetOfSubsets", &[0, 0, 0], |m, a, operators| {
        set_of_subsets(drawing(m), a, operators)
    }),
];

/// Records that the results of the check depend on its seed, and returns `m`.
fn drawing(m: &mut Machine) -> &mut Machine {
    // Storing every time would make the threads contend for the flag.
    if !m.run.has_drawn.load(Ordering::Relaxed) {
        m.run.has_drawn.store(true, Ordering::Relaxed);
    }
    m
}

fn subset(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let count = natural(m, a[0])?;
    let set = m.as_set(a[1])?;
    // Drawing until there are enough distinct elements is fast as long as most draws are new.
    if has_many_elements(m, set, count)? {
        m.check_size(count as u64)?;
        let mut drawn = HashSet::default();
        while drawn.len() < count {
            drawn.insert(m.random_element(set)?);
        }
        m.stack.extend(drawn);
    } else {
        let set = m.explicit_set(set)?;
        m.stack.extend_from_slice(m.store.items(set));
        m.random.shuffle(&mut m.stack[start..]);
        m.stack.truncate(start.saturating_add(count));
    }
    Ok(m.finish_set(start))
}

/// Returns `true` if the set has more than twice `count` elements. If its form gives only a bound on its size, the
/// parts of the set are built to find out.
fn has_many_elements(m: &mut Machine, set: ValueId, count: usize) -> Eval<bool> {
    fn build_parts(m: &mut Machine, set: ValueId) -> Eval<()> {
        let first = match (m.size(set), m.store.form(set)) {
            (Size::Exactly(_) | Size::Infinite, _) => return Ok(()),
            (_, Some(Symbolic::FunctionSet | Symbolic::PowerSet)) => 0,
            (_, Some(Symbolic::Product)) => 1,
            _ => return m.explicit_set(set).map(drop),
        };
        (first..m.store.len(set)).try_for_each(|at| build_parts(m, m.store.item(set, at)))
    }
    build_parts(m, set)?;
    Ok(matches!(m.size(set), Size::Exactly(size) if size / 2 > count as u64))
}

fn set_of_subsets(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let count = natural(m, a[0])?;
    let mean = natural(m, a[1])?;
    let set = m.explicit_set(a[2])?;
    let start = m.stack.len();
    let len = m.store.len(set);
    if len < 63 && count as u64 > 1 << len {
        return Err(m.fail(format!(
            "cannot pick {count} subsets of a set with {len} elements"
        )));
    } else if mean > len {
        return Err(m.fail(format!(
            "the subsets of a set with {len} elements cannot have the average size {mean}"
        )));
    }
    m.check_size(count as u64)?;
    for _ in 0..count {
        let subset = m.random_subset(set, mean as f64 / len as f64)?;
        m.stack.push(subset);
    }
    Ok(m.finish_set(start))
}
