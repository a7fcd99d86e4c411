//! The phases of a commit: locking, validation, logging and applying the staged changes.
//!
//! The functions take the entries or headers of a footprint, and `touched`, the indices of the cells that the critical
//! section accessed.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use parking_lot::{ArcMutexGuard, MutexGuard, RawMutex};
use smallvec::SmallVec;

use super::ErasedCell;
use crate::base::error::{Error, StepResult, catch_panic};
use crate::txn::cell::{CellHeader, Decision, count_commit};
use crate::wal::{self, FlushBarrier, Wal};

/// The guards of a critical section's commit locks, taken in ascending order of cell id.
pub(super) type CommitLocks<'c> = SmallVec<MutexGuard<'c, ()>, 8>;

/// A guard that sets the `applying` flag of a critical section's cells, so that readers without locks can detect a
/// partly applied commit. The commit locks must be held while the guard exists.
pub(super) struct ApplyGuard<'c> {
    headers: &'c [Arc<CellHeader>],
    touched: &'c [usize],
}

impl<'c> ApplyGuard<'c> {
    #[inline]
    pub(super) fn start(headers: &'c [Arc<CellHeader>], touched: &'c [usize]) -> Self {
        let this = Self { headers, touched };
        this.set(true);
        count_commit();
        this
    }

    #[inline]
    fn set(&self, applying: bool) {
        self.touched.iter().for_each(|at| {
            self.headers[*at]
                .applying
                .store(applying, Ordering::Release)
        });
    }
}

impl Drop for ApplyGuard<'_> {
    fn drop(&mut self) {
        self.set(false);
    }
}

/// Takes the commit locks that are not already in `held`.
///
/// Locks are normally taken in ascending order of cell id, which rules out deadlock. If `held` already has a higher id
/// than a needed lock, this function only tries that lock, and returns `false` if the lock is busy.
#[inline]
pub(super) fn take_commit_locks<'c>(
    locks: &mut CommitLocks<'c>,
    headers: &'c [Arc<CellHeader>],
    touched: &[usize],
    held: &[(u64, ArcMutexGuard<RawMutex, ()>)],
) -> bool {
    let touched = touched.iter().map(|at| &headers[*at]);
    let last_held = held.last().map(|(id, _)| *id);
    let is_needed = |header: &&Arc<CellHeader>| held.iter().all(|(id, _)| *id != header.id);
    for header in touched.clone().filter(is_needed) {
        let lock = if last_held.is_none_or(|last| header.id > last) {
            Some(header.section_lock().lock())
        } else {
            header.section_lock().try_lock()
        };
        match lock {
            Some(lock) => locks.push(lock),
            None => return false,
        }
    }

    // These come last, so that no thread holds one while it waits for a step.
    for header in touched.filter(|header| header.is_io()) {
        locks.push(header.commit_lock.lock());
    }
    true
}

/// Runs `act` on every cell that a critical section accessed, even if `act` panics for some cells. `touched` lists the
/// indices of those cells. Returns the first panic as `Err`.
#[inline]
pub(super) fn for_each_catching(
    touched: &[usize],
    mut act: impl FnMut(usize),
) -> Result<(), Box<Error>> {
    let mut done = Ok(());
    let mut left = touched.iter();
    while !left.as_slice().is_empty() {
        let these = catch_panic(|| {
            for at in left.by_ref() {
                act(*at);
            }
        });
        done = done.and(these);
    }
    done
}

/// Returns `true` if the critical section's reads of all accessed cells are still valid.
#[inline]
pub(super) fn validate_all(entries: &[Box<dyn ErasedCell>], touched: &[usize]) -> bool {
    touched.iter().all(|at| entries[*at].validate())
}

/// Returns `true` if the critical section `section_id` cannot commit yet, because another section has reserved a cell
/// that it accessed. `touched` lists the accessed cells as indices into `headers`.
#[inline]
pub(super) fn is_reserved(headers: &[Arc<CellHeader>], touched: &[usize], section_id: u64) -> bool {
    touched
        .iter()
        .any(|at| headers[*at].is_reserved(section_id))
}

/// Collects the log entries of a critical section that writes a replicated variable, before the replicas decide whether
/// the section commits.
///
/// The entries are the changes to the section's other durable cells. They are passed to the replicated cell, which logs
/// them as tentative, and are also returned.
///
/// Returns no entries if the section writes no replicated variable. The caller must hold all the commit locks.
pub(super) fn intend(
    entries: &mut [Box<dyn ErasedCell>],
    touched: &[usize],
) -> StepResult<Vec<(Wal, wal::Entry)>> {
    let decider = touched
        .iter()
        .copied()
        .find(|at| entries[*at].decision() == Decision::Elsewhere);
    let Some(decider) = decider else {
        return Ok(Vec::new());
    };
    if touched
        .iter()
        .any(|at| *at != decider && entries[*at].decision() != Decision::Here)
    {
        let reason = "a critical section writes a replicated variable and accesses a variable of another set: \
                      put both variables in one `ReplicatedSet`, and send no synchronous message in the same step";
        return Err(Error::Resource(reason.to_owned()).into());
    }
    let others = touched.iter().filter(|at| **at != decider);
    let records: Vec<_> = others.filter_map(|at| entries[*at].journal()).collect();
    entries[decider].intend(&records)?;
    Ok(records)
}

/// The entries of a commit, by log.
type Records = SmallVec<(Wal, SmallVec<wal::Entry, 4>), 1>;

fn add_entry(records: &mut Records, log: Wal, entry: wal::Entry) {
    match records.iter_mut().find(|(known, _)| known.ptr_eq(&log)) {
        Some((_, entries)) => entries.push(entry),
        None => records.push((log, SmallVec::from([entry]))),
    }
}

/// Appends the critical section's log records and applies its staged changes. The caller must hold all the commit
/// locks.
///
/// If the section writes a replicated variable, the log entries of its other cells were collected before the replicas
/// voted. `intended` holds those entries, and they are not collected again.
#[inline]
pub(super) fn apply(
    entries: &mut [Box<dyn ErasedCell>],
    touched: &[usize],
    intended: &mut Vec<(Wal, wal::Entry)>,
    marks: &mut FlushBarrier,
) -> Result<(), Box<Error>> {
    // A reply may leave with the first cell, and its caller must not then get a snapshot from before this commit.
    for entry in touched.iter().map(|at| &entries[*at]) {
        let caches = &entry.core().caches;
        if caches.is_used() && entry.only_read().is_none() {
            caches.clear();
        }
    }

    if !wal::in_use() {
        return for_each_catching(touched, |at| entries[at].commit());
    }

    // The section may have read values from commits that are not on disk yet.
    touched
        .iter()
        .for_each(|at| entries[*at].core().barrier.merge_into(marks));

    // Each log gets a single record, so that a crash keeps all of the changes in that log or none.
    let mut records = Records::new();
    let is_decided = !intended.is_empty();
    if is_decided {
        for (log, entry) in intended.drain(..) {
            add_entry(&mut records, log, entry);
        }
    }
    for at in touched {
        let cell = &mut entries[*at];
        if (!is_decided || cell.decision() == Decision::Elsewhere)
            && let Some((log, entry)) = cell.journal()
        {
            add_entry(&mut records, log, entry);
        }
    }

    // Append before any cell changes: whatever the cells send or publish must carry this record's position.
    for (log, entries) in &records {
        marks.add(log, log.append(entries));
    }
    marks.prune();

    for_each_catching(touched, |at| {
        let e = &mut entries[at];
        let before = e.core().version();
        if !marks.is_empty() {
            e.depends(marks);
            if let Some(retention) = e.core().retention.get()
                && e.only_read().is_none()
                && let Some(versions) = retention.upgrade()
            {
                versions.before_change(marks);
            }
        }
        // A cell that panics may have changed already, and its readers must still wait for the fsync.
        let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| e.commit()));
        if e.core().version() != before {
            e.core().barrier.set(marks);
        }
        result.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    })
}
