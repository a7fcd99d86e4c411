//! The folds over sets, functions and sequences, from the modules `Folds`, `FiniteSetsExt`, `Functions` and
//! `SequencesExt`.
//!
//! TLC's overrides visit a set in ascending order and pass the accumulator second. The published definitions nest the
//! other way round.

use super::collections::add;
use super::{Module, Native, Passing};
use crate::difference::Difference;
use crate::machine::{Eval, Machine, Operator};
use crate::value::ValueId;

const SETS: Module = Module::overrides("FiniteSetsExt");
const FUNCTIONS: Module = Module::overrides("Functions");
const SEQUENCES: Module = Module::overrides("SequencesExt");

pub(super) const TABLE: &[Native] = &[
    Module::definitions("Folds").pure("MapThenFoldSet", &[2, 0, 1, 1, 0], map_then_fold),
    SETS.pure("FoldSet", &[2, 0, 0], |m, a, o| {
        fold(m, a[0], a[1], |m, item, result| {
            o[0].call(m, &[item, result])
        })
    })
    .passing(Passing::Symbolic),
    Module::definitions("FiniteSetsExt").pure("SumSet", &[0], |m, a, _| {
        fold(m, ValueId::index(0), a[0], add)
    }),
    SETS.pure("Quantify", &[0, 1], quantify)
        .passing(Passing::Symbolic),
    FUNCTIONS.pure("FoldFunction", &[2, 0, 0], fold_function),
    FUNCTIONS
        .pure("FoldFunctionOnSet", &[2, 0, 0, 0], fold_function_on_set)
        .passing(Passing::Symbolic),
    SEQUENCES.pure("FoldSeq", &[2, 0, 0], fold_function),
    SEQUENCES.pure("FoldLeft", &[2, 0, 0], |m, a, o| {
        fold_left(m, a, &o[0], element)
    }),
    SEQUENCES.pure("FoldRight", &[2, 0, 0], |m, a, o| {
        fold_right(m, a, &o[0], element)
    }),
    SEQUENCES.pure("FoldLeftDomain", &[2, 0, 0], |m, a, o| {
        fold_left(m, a, &o[0], index)
    }),
    SEQUENCES.pure("FoldRightDomain", &[2, 0, 0], |m, a, o| {
        fold_right(m, a, &o[0], index)
    }),
];

/// Folds a set in ascending order. `step` receives an element and the result so far.
#[inline]
fn fold(
    m: &mut Machine,
    base: ValueId,
    set: ValueId,
    step: impl Fn(&mut Machine, ValueId, ValueId) -> Eval,
) -> Eval {
    let top = m.stack.len();
    m.stack.push(base);
    m.any_reclaiming(set, |m, item| {
        m.stack[top] = step(m, item, m.stack[top])?;
        Ok(false)
    })?;

    let result = m.stack.swap_remove(top);
    if set.is_set() && m.depends_on_names(set) {
        watch_reversed(m, [base, set, result], &step)?;
    }
    Ok(result)
}

/// Notices a difference from TLC unless folding the explicit set `set` in descending order also gives `result`.
fn watch_reversed(
    m: &mut Machine,
    [base, set, result]: [ValueId; 3],
    step: &dyn Fn(&mut Machine, ValueId, ValueId) -> Eval,
) -> Eval<()> {
    let was_muted = std::mem::replace(&mut m.is_replaying, true);
    let reversed = m.catch(|m| {
        (0..m.store.len(set)).try_rfold(base, |sum, at| step(m, m.store.item(set, at), sum))
    });
    m.is_replaying = was_muted;
    if reversed? != Ok(result) {
        m.notice(Difference::ChooseOrder);
    }
    Ok(())
}

fn map_then_fold(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let start = m.stack.len();
    let mut rest = m.explicit_set(a[1])?;
    while rest != m.store.empty_set {
        let next = o[2].call(m, &[rest])?;
        let at = m
            .store
            .position(rest, next)
            .ok_or_else(|| m.mismatch("an element of the remaining set", next))?;
        m.stack.push(next);
        let from = m.stack.len();
        m.stack.extend_from_slice(m.store.items(rest));
        m.stack.remove(from + at);
        rest = m.finish_sorted_set(from);
    }
    let result = (start..m.stack.len()).rev().try_fold(a[0], |result, at| {
        let image = o[1].call(m, &[m.stack[at]])?;
        o[0].call(m, &[image, result])
    });
    m.stack.truncate(start);
    result
}

fn quantify(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let mut count = 0;
    m.any_reclaiming(a[0], |m, item| {
        count += i64::from(o[0].test(m, &[item])?);
        Ok(false)
    })?;
    m.integer(count)
}

fn fold_function(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let function = m.explicit_function(a[1])?;
    if !m.store.is_sequence(function) && m.depends_on_names(m.store.shape(function)) {
        return fold_function_on_set(m, &[a[0], function, m.store.shape(function)], o);
    }
    m.fold_reclaiming(a[0], 0..m.store.len(function), |m, result, at| {
        o[0].call(m, &[m.store.item(function, at), result])
    })
}

fn fold_function_on_set(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    m.domain(a[1])?;
    fold(m, a[0], a[2], |m, key, result| {
        let value = m.apply(a[1], key)?;
        let value = m.force(value)?;
        o[0].call(m, &[value, result])
    })
}

/// The argument that a fold passes for a zero-based position of a sequence.
type Item = fn(&Machine, ValueId, usize) -> ValueId;

fn element(m: &Machine, sequence: ValueId, at: usize) -> ValueId {
    m.store.item(sequence, at)
}

fn index(_: &Machine, _: ValueId, at: usize) -> ValueId {
    ValueId::index(at + 1)
}

#[inline]
fn fold_left(m: &mut Machine, a: &[ValueId], step: &Operator, item: Item) -> Eval {
    let sequence = m.explicit_sequence(a[1])?;
    m.fold_reclaiming(a[0], 0..m.store.len(sequence), |m, result, at| {
        step.call(m, &[result, item(m, sequence, at)])
    })
}

#[inline]
fn fold_right(m: &mut Machine, a: &[ValueId], step: &Operator, item: Item) -> Eval {
    let sequence = m.explicit_sequence(a[0])?;
    m.fold_reclaiming(a[1], (0..m.store.len(sequence)).rev(), |m, result, at| {
        step.call(m, &[item(m, sequence, at), result])
    })
}
