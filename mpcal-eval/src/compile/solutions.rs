//! The encoding of an action's solutions, in which they are collected, memoized and replayed.
//!
//! A solution is a list of words: its label, its weight, the number of its writes, the halves of the words of its
//! unassigned variables, and the slot and value of each write. A memoized list of solutions starts with its length.

use super::action::{Action, Continuation};
use crate::machine::{Eval, Machine, NEXT, Site};
use crate::value::ValueId;

/// One decoded solution.
pub(crate) struct Solution<'w> {
    pub(crate) label: u32,
    pub(crate) weight: u32,
    unassigned: &'w [[u32; 2]],
    /// The slots that the solution writes, each with the id of its value.
    pub(crate) writes: &'w [[u32; 2]],
}

impl<'w> Solution<'w> {
    /// Decodes the first solution of `words`, and returns it with its length. `mask_len` is the number of words in the
    /// mask of unassigned variables.
    #[inline(always)]
    pub(crate) fn decode(words: &'w [u32], mask_len: usize) -> (Self, usize) {
        let ([label, weight, count], rest) =
            words.split_first_chunk().expect("a solution has a header");
        let (unassigned, writes) =
            rest.as_chunks().0[..mask_len + *count as usize].split_at(mask_len);
        (
            Self {
                label: *label,
                weight: *weight,
                unassigned,
                writes,
            },
            3 + 2 * (mask_len + writes.len()),
        )
    }

    /// Returns the words of the mask of the variables that the solution does not assign.
    #[inline(always)]
    pub(crate) fn unassigned(&self) -> impl Iterator<Item = u64> + use<'w> {
        self.unassigned
            .iter()
            .map(|[low, high]| u64::from(*high) << 32 | u64::from(*low))
    }
}

/// The continuation that appends each solution to [`MemoTables::pending`](crate::machine::MemoTables::pending). It is a
/// static so that [`memoized`] can recognize it by its address.
pub(crate) static COLLECT: fn(&mut Machine) -> Eval<bool> = |m| {
    let state = &m.state;
    let pending = &mut m.memo.pending;
    pending.extend([state.label, state.weight, state.trail.len() as u32]);
    state
        .unassigned
        .iter()
        .for_each(|word| pending.extend([*word as u32, (word >> 32) as u32]));
    state
        .trail
        .iter()
        .for_each(|slot| pending.extend([*slot, state.values[2 * *slot as usize + NEXT].0]));
    check_pending(m)
};

/// The continuation of a sampled step. It collects the solution, unless the request skips it.
pub(crate) fn accept(m: &mut Machine) -> Eval<bool> {
    if !m.accept_solution() {
        return Ok(false);
    }
    COLLECT(m)?;
    Ok(!m.sampler.request.is_exhaustive)
}

/// The largest number of words in the solutions for one state.
const MAX_PENDING: usize = 1 << 27;

#[inline(always)]
fn check_pending(m: &mut Machine) -> Eval<bool> {
    if m.memo.pending.len() > MAX_PENDING {
        return Err(m.fail("this action has too many successors in one state: their changes take more than 512 MiB"));
    }
    Ok(false)
}

/// Runs `action` like [`Action::run`], with its solutions from the memo table of `site` if possible.
#[inline(always)]
pub(super) fn memoized(
    m: &mut Machine,
    site: &Site,
    action: &Action,
    next: Continuation<'_>,
) -> Eval<bool> {
    // An action's key covers only the current state, and a solution includes the whole trail. Both would be wrong after
    // an earlier conjunct has written a slot.
    let bypasses_tables = m.memo.is_tracing || m.skips_failures || m.streams_solutions;
    if m.skips(site) || !m.state.trail.is_empty() || bypasses_tables {
        return action.run(m, next);
    }
    if m.sampler.is_active {
        return sampled(m, site, action, next);
    }

    let is_collecting = std::ptr::addr_eq(next, &COLLECT) && m.state.weight == 1;
    let offset = m
        .look_up(site, true)
        .or_else(|hash| record(m, site, hash, action, is_collecting))? as usize;
    if offset == 0 {
        return Ok(false);
    }

    let words = offset + 1..offset + 1 + m.memo.outcomes[offset] as usize;
    if is_collecting {
        m.memo.pending.extend_from_slice(&m.memo.outcomes[words]);
        return check_pending(m);
    }
    replay(m, words, next)
}

#[inline(never)]
fn sampled(m: &mut Machine, site: &Site, action: &Action, next: Continuation<'_>) -> Eval<bool> {
    m.unless_disabled(site, true, |m| {
        action.run(m, &|m| {
            m.reach_solution();
            next(m)
        })
    })
}

/// Appends the solutions that `collect` would append, from the memo table of `site` if possible. Every variable must be
/// marked as assigned, and none may have been written.
#[inline(always)]
pub(super) fn collect_memoized(
    m: &mut Machine,
    site: &Site,
    collect: impl FnOnce(&mut Machine) -> Eval<()>,
) -> Eval<()> {
    match m.look_up(site, false) {
        Ok(0) => Ok(()),
        Ok(offset) => {
            let stored = &m.memo.outcomes[offset as usize..];
            m.memo
                .pending
                .extend_from_slice(&stored[1..=stored[0] as usize]);
            check_pending(m).map(drop)
        }
        Err(hash) => {
            let lookup = m.begin(hash);
            let start = m.memo.pending.len();
            let result = collect(m);
            let offset = result.is_ok().then(|| m.memo.store_pending(start));
            m.end(site, lookup, offset, true);
            result
        }
    }
}

/// Enumerates `action`, stores its solutions, and returns their offset in the memo tables' outcomes, or 0 for none.
/// If that fails and `is_collecting` is `true`, the solutions before the error stay pending.
fn record(
    m: &mut Machine,
    site: &Site,
    hash: u128,
    action: &Action,
    is_collecting: bool,
) -> Eval<u32> {
    let lookup = m.begin(hash);
    let start = m.memo.pending.len();

    // The caller's weight is not in the key, so it must stay out of the solutions. `replay` multiplies it back in.
    let weight = std::mem::replace(&mut m.state.weight, 1);
    let result = action.run(m, &COLLECT);
    m.state.weight = weight;

    let offset = result.map(|_| m.memo.store_pending(start));
    if offset.is_ok() || !is_collecting {
        m.memo.pending.truncate(start);
    }
    m.end(site, lookup, offset.as_ref().ok().copied(), true);
    offset
}

/// Calls `next` for each solution in this range of the memo tables' outcomes.
fn replay(
    m: &mut Machine,
    mut words: std::ops::Range<usize>,
    next: Continuation<'_>,
) -> Eval<bool> {
    let mark = m.state.mark();
    let outer = m.state.label;
    while !words.is_empty() {
        let (solution, len) =
            Solution::decode(&m.memo.outcomes[words.clone()], m.state.unassigned.len());
        (m.state.label, m.state.weight) = (
            solution.label,
            m.state.weight.saturating_mul(solution.weight),
        );
        solution
            .unassigned()
            .enumerate()
            .for_each(|(word, unassigned)| m.state.mark_assigned(word, !unassigned));
        solution
            .writes
            .iter()
            .for_each(|[slot, value]| m.state.write(*slot as usize, ValueId(*value)));
        words.start += len;
        m.work += 1;
        let is_done = next(m);
        m.state.undo(mark);
        if is_done? {
            return Ok(true);
        }
    }
    m.state.label = outer;
    Ok(false)
}
