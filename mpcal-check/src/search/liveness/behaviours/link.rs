//! Linking: replaces the fingerprints in the edges of pages with state indices, on all threads.
//!
//! While the index of fingerprints fits into its share of the memory budget, pages are linked soon after their targets
//! have been expanded. A larger index is built only for a check, and dropped before the search for cycles. Checks are
//! spaced geometrically, so the total cost is linear either way.

use std::io;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use super::page::{Key, PAGE, Page, columns, keys};
use super::{BehaviourGraph, Storage};
use crate::collections::packed::Column;
use crate::collections::table::prefetch_index;
use crate::search::pool::WorkerPool;

/// The number of pages that a thread handles between two checks of the limits.
const PAGES_PER_TASK: usize = 64;
/// The number of lookups by which prefetching runs ahead.
const PREFETCH_DISTANCE: usize = 16;

/// The number of slots that the index allocates at a time. A chunk is as large as one of the visited set, so that the
/// index can reuse the memory that the visited set has freed.
const CHUNK: usize = 21_840;

type Slot = [AtomicU32; 3];

/// The target of an edge whose state is not in the graph.
const MISSING: u32 = u32::MAX;

/// A hash table from fingerprints to state indices, with linear probing and a load factor of at most 0.8.
///
/// A slot holds an index plus 1 and the low 64 bits of the fingerprint, whose high bits choose the slot. All threads can
/// insert at the same time, or look up at the same time.
#[derive(Default)]
pub(super) struct Index {
    chunks: Vec<Vec<Slot>>,
    slot_count: usize,
    /// The number of pages whose states are in the table.
    page_count: usize,
}

impl Index {
    pub(super) fn bytes_for(state_count: usize) -> u64 {
        (state_count as u64 / 4 * 5 + 5) * size_of::<Slot>() as u64
    }

    pub(super) fn bytes(&self) -> u64 {
        (self.slot_count * size_of::<Slot>()) as u64
    }

    /// Returns `None` as soon as `should_stop` returns `true`, as it does before the table exhausts the memory.
    fn with_bytes(bytes: u64, should_stop: &dyn Fn() -> bool) -> Option<Self> {
        let slot_count = bytes as usize / size_of::<Slot>();
        let chunk = |start: usize| {
            let slots = (start..slot_count.min(start + CHUNK)).map(|_| Slot::default());
            (!should_stop()).then(|| slots.collect::<Vec<_>>())
        };
        let chunks = (0..slot_count).step_by(CHUNK).map(chunk);
        Some(Self {
            chunks: chunks.collect::<Option<_>>()?,
            slot_count,
            page_count: 0,
        })
    }

    #[inline(always)]
    fn home(&self, key: &Key) -> usize {
        ((u128::from(u64::from(key[0]) << 32 | u64::from(key[1])) * self.slot_count as u128) >> 64)
            as usize
    }

    /// Probes the slots of each of `keys`, until `is_done` returns `true` for the key's position and a slot.
    #[inline(always)]
    fn probe_all(&self, keys: &[Key], mut is_done: impl FnMut(usize, &Slot) -> bool) {
        for (n, key) in keys.iter().enumerate() {
            if let Some(later) = keys.get(n + PREFETCH_DISTANCE) {
                let home = self.home(later);
                prefetch_index(&self.chunks[home / CHUNK], home % CHUNK);
            }
            let mut at = self.home(key);
            while !is_done(n, &self.chunks[at / CHUNK][at % CHUNK]) {
                at = if at + 1 == self.slot_count { 0 } else { at + 1 };
            }
        }
    }

    /// Inserts `keys`, whose states have consecutive indices from `first` on.
    fn insert_all(&self, keys: &[Key], first: usize) {
        self.probe_all(keys, |n, [state, middle, low]| {
            let id = (first + n + 1) as u32;
            let is_taken =
                state.load(Relaxed) == 0 && state.compare_exchange(0, id, Relaxed, Relaxed).is_ok();
            if is_taken {
                middle.store(keys[n][1], Relaxed);
                low.store(keys[n][2], Relaxed);
            }
            is_taken
        });
    }

    /// Returns the index of each of `keys`, or [`MISSING`].
    fn get_all(&self, keys: &[Key]) -> Vec<u32> {
        let mut states = vec![MISSING; keys.len()];
        self.probe_all(keys, |n, [state, middle, low]| {
            states[n] = state.load(Relaxed).wrapping_sub(1);
            states[n] == MISSING
                || (low.load(Relaxed) == keys[n][2] && middle.load(Relaxed) == keys[n][1])
        });
        states
    }

    /// Links `page`, and returns `true`, if all of its targets are known or `is_forced` is `true`.
    fn link(&self, page: &mut Page, storage: &Storage, is_forced: bool) -> io::Result<bool> {
        let Some(pending) = &page.pending else {
            return Ok(true);
        };
        let pending = pending.read()?;
        let [_, labels] = columns(&pending)?;
        let (shape, targets) = pending.split_at(labels.end());
        let targets = self.get_all(&keys(targets));
        let is_whole = !targets.contains(&MISSING);
        if is_whole || is_forced {
            let mut edges = shape.to_vec();
            Column::write(targets.iter().copied(), &mut edges);
            page.edges = None;
            page.edges = Some(storage.edges.put(&edges)?);
        }
        if is_whole {
            page.pending = None;
        }
        Ok(is_whole || is_forced)
    }
}

impl BehaviourGraph {
    /// Returns `true` if so many pages have been added that it is time for [`link_ahead`](Self::link_ahead).
    pub(crate) fn is_link_due(&self, pool: &WorkerPool) -> bool {
        self.pages.len() >= self.last_link + PAGES_PER_TASK * (3 + pool.thread_count())
    }

    /// Links the oldest pages, whose targets are all known, unless the index would exceed its budget.
    pub(crate) fn link_ahead(&mut self, pool: &WorkerPool) -> io::Result<()> {
        self.last_link = self.pages.len();
        if Index::bytes_for(self.flags.len()) > self.index_budget() || self.is_too_large() {
            self.index = Index::default();
            return Ok(());
        }
        self.update_index(true, pool, &|| false)?;
        self.link_pending(false, pool, &|| false).map(|_| ())
    }

    /// Links all pages for a check. An edge whose target is not in the graph yet leads to a state that is not expanded.
    ///
    /// Returns `Ok(false)` as soon as `should_stop` returns `true`.
    pub(crate) fn link_all(
        &mut self,
        is_final: bool,
        pool: &WorkerPool,
        should_stop: &dyn Fn() -> bool,
    ) -> io::Result<bool> {
        let is_linked = self.update_index(!is_final, pool, should_stop)?
            && self.link_pending(true, pool, should_stop)?;
        if is_final || !is_linked || self.index.bytes() > self.index_budget() {
            self.index = Index::default();
        }
        Ok(is_linked)
    }

    fn index_budget(&self) -> u64 {
        self.storage.budget / 5
    }

    /// Adds the new pages to the index. A full index is rebuilt from the pages, with spare room if `will_grow`.
    fn update_index(
        &mut self,
        will_grow: bool,
        pool: &WorkerPool,
        should_stop: &dyn Fn() -> bool,
    ) -> io::Result<bool> {
        let needed = Index::bytes_for(self.flags.len());
        if self.index.bytes() < needed {
            // The old table is freed first.
            self.index = Index::default();
            let spare = if will_grow {
                self.index_budget().saturating_sub(needed).min(needed / 2)
            } else {
                0
            };
            let Some(index) = Index::with_bytes(needed + spare, should_stop) else {
                return Ok(false);
            };
            self.index = index;
        }
        while self.index.page_count < self.pages.len() {
            if should_stop() {
                return Ok(false);
            }
            let index = &self.index;
            let start = self.index.page_count;
            let end = self
                .pages
                .len()
                .min(start + PAGES_PER_TASK * pool.thread_count());
            let tasks = (start..)
                .step_by(PAGES_PER_TASK)
                .zip(self.pages[start..end].chunks(PAGES_PER_TASK));
            let inserted = pool.map(tasks, |(first, pages)| {
                let insert = |(at, page): (usize, &Page)| {
                    page.keys
                        .read()
                        .map(|bytes| index.insert_all(&keys(&bytes), at * PAGE))
                };
                (first..).zip(pages).try_for_each(insert)
            });
            inserted.into_iter().collect::<io::Result<()>>()?;
            self.index.page_count = end;
        }
        Ok(true)
    }

    /// Links the pending pages in order. Unless `is_forced` is `true`, it stops at a page with an unknown target.
    fn link_pending(
        &mut self,
        is_forced: bool,
        pool: &WorkerPool,
        should_stop: &dyn Fn() -> bool,
    ) -> io::Result<bool> {
        let index = &self.index;
        let storage = &*self.storage;
        for round in
            self.pages[self.first_pending..].chunks_mut(PAGES_PER_TASK * pool.thread_count())
        {
            if should_stop() {
                return Ok(false);
            }
            let linked = pool.map(round.chunks_mut(PAGES_PER_TASK), |pages| {
                pages.iter_mut().try_fold(true, |goes_on, page| {
                    Ok(goes_on && index.link(page, storage, is_forced)?)
                })
            });
            if linked
                .into_iter()
                .collect::<io::Result<Vec<bool>>>()?
                .contains(&false)
            {
                break;
            }
        }
        self.first_pending += self.pages[self.first_pending..]
            .iter()
            .take_while(|page| page.pending.is_none())
            .count();
        Ok(true)
    }
}
