//! An append-only table of state deltas. A delta lists the components that a step changes, with their new values.
//!
//! Any thread can add a delta and gets a 32-bit id for it. All threads read deltas without a lock. Each thread fills
//! its own page, with fixed-size headers from the front and the changes from the back:
//!
//! ```text
//! header 0, header 1, … free … changes of delta 1, changes of delta 0
//! ```

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;

use crate::collections::table::prefetch_index;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::StateVector;

/// The size of a page, the unit in which storage for state deltas is allocated, in 64-bit words. With the two reference
/// counts of its `Arc`, a page takes exactly 32 KiB. A delta that is too large for this size gets a larger page.
const PAGE_WORDS: usize = (1 << 12) - 2;

/// The size of the header of a stored delta, in 64-bit words. A delta describes how one step changes the state.
///
/// The header holds two numbers. One is the amount that the step adds to the state's fingerprint. The other is the
/// offset in the page at which the list of changed values starts.
const HEADER_WORDS: usize = 2;

/// The number of delta ids that are reserved for each page of storage. The delta with id `n` is on page
/// `n / IDS_PER_PAGE`.
const IDS_PER_PAGE: usize = PAGE_WORDS.div_ceil(HEADER_WORDS).next_power_of_two();

/// A block of memory that stores state deltas. One thread fills it, and all threads may read it.
///
/// Relaxed ordering suffices for every access. Each word is written only once, and other threads learn the id of a
/// delta only through a lock.
type Page = Arc<[AtomicU64]>;

/// The storage for state deltas, which all threads share. A delta lists the changes that one step makes to a state. The
/// storage is allocated in blocks, called pages.
#[derive(Default)]
pub(crate) struct DeltaPages {
    all: Mutex<Vec<Page>>,
    count: AtomicUsize,
    bytes: AtomicUsize,
}

impl DeltaPages {
    #[cfg(any(feature = "runtime", feature = "interpret"))]
    pub(crate) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Allocates a new page for storing deltas, and returns its index. `words` is the size of the page in 64-bit words.
    fn add(&self, words: usize) -> usize {
        let page: Page = (0..words).map(|_| AtomicU64::new(0)).collect();
        self.bytes.fetch_add(size_of_val(&*page), Ordering::Relaxed);
        let mut all = self.all.lock();
        all.push(page);
        self.count.store(all.len(), Ordering::Relaxed);
        all.len() - 1
    }
}

/// One thread's handle for storing and reading state deltas. A delta lists the changes that one step makes to a state.
/// The deltas themselves are in [`DeltaPages`], which all threads share.
#[derive(Default)]
pub(crate) struct DeltaTable {
    shared: Arc<DeltaPages>,
    pages: Vec<Page>,
    /// The index of the page to which this thread appends new deltas.
    open: usize,
    /// The free space in the page to which this thread is appending deltas, as a range of indices of 64-bit words.
    /// Delta headers fill the range from the front, and their changes fill it from the back.
    free: Range<usize>,
}

impl DeltaTable {
    #[cfg(any(feature = "runtime", feature = "interpret"))]
    pub(crate) fn new(shared: &Arc<DeltaPages>) -> Self {
        Self {
            shared: shared.clone(),
            ..Self::default()
        }
    }

    /// Discards the deltas of a table that no other thread reads. A single page is reused, because a batch of one state
    /// would otherwise pay for a new one.
    #[cfg(feature = "interpret")]
    pub(crate) fn clear(&mut self) {
        match &self.pages[..] {
            [page] => self.free = 0..page.len(),
            _ => *self = Self::default(),
        }
    }

    /// Makes the deltas that other threads have stored readable through this handle, by fetching any newly allocated
    /// pages. Call this before using a delta id that came from another thread.
    #[inline]
    pub(crate) fn catch_up(&mut self) {
        if self.pages.len() < self.shared.count.load(Ordering::Relaxed) {
            self.pages
                .extend_from_slice(&self.shared.all.lock()[self.pages.len()..]);
        }
    }

    /// Stores the effect of one transition (a delta), and returns the id under which it can be looked up.
    ///
    /// Each element of `changes` is an index into the state vector and the new value id at that index.
    /// `fingerprint_delta` is the amount that these changes add to a state's fingerprint.
    pub(crate) fn push(&mut self, changes: &[[u32; 2]], fingerprint_delta: Fingerprint) -> u32 {
        if self.free.len() < HEADER_WORDS + changes.len() {
            self.free = 0..PAGE_WORDS.max(HEADER_WORDS + changes.len());
            self.open = self.shared.add(self.free.end);
            self.catch_up();
        }
        let page = &self.pages[self.open];
        let at = self.free.start;
        self.free = at + HEADER_WORDS..self.free.end - changes.len();
        for (word, [component, value]) in page[self.free.end..].iter().zip(changes) {
            word.store(
                u64::from(*component) << 32 | u64::from(*value),
                Ordering::Relaxed,
            );
        }
        let head = fingerprint_delta.pack(self.free.end as u32);
        page[at].store(head as u64, Ordering::Relaxed);
        page[at + 1].store((head >> 64) as u64, Ordering::Relaxed);
        u32::try_from(self.open * IDS_PER_PAGE + at / HEADER_WORDS)
            .expect("there are fewer than 2^32 deltas")
    }

    /// Starts to load the header of the delta `id` into the CPU cache, to speed up a later call of
    /// [`fingerprint_delta`](Self::fingerprint_delta).
    #[inline(always)]
    pub(crate) fn prefetch(&self, id: u32) {
        let (page, at) = self.locate(id);
        prefetch_index(page, at);
    }

    /// Returns the amount by which a state's fingerprint changes when the delta with this `id` is applied to the state.
    /// This gives a successor's fingerprint without building the successor.
    #[inline(always)]
    pub(crate) fn fingerprint_delta(&self, id: u32) -> Fingerprint {
        let (page, at) = self.locate(id);
        header(page, at).0
    }

    /// Returns the changes that the delta with this `id` makes to a state vector.
    ///
    /// The delta's header stores where its list of changes starts in the page, but not where it ends. These lists fill
    /// the page from the back. A list therefore ends where the previous delta's list starts, or at the end of the page.
    #[inline(always)]
    pub(crate) fn changes(&self, id: u32) -> ComponentChanges<'_> {
        let (page, at) = self.locate(id);
        let start = |at| header(page, at).1 as usize;
        ComponentChanges(&page[start(at)..at.checked_sub(HEADER_WORDS).map_or(page.len(), start)])
    }

    /// Finds the stored delta with this `id`. Returns the page that holds it, and the word offset of its header in that
    /// page.
    #[inline(always)]
    fn locate(&self, id: u32) -> (&[AtomicU64], usize) {
        (
            &self.pages[id as usize / IDS_PER_PAGE],
            id as usize % IDS_PER_PAGE * HEADER_WORDS,
        )
    }
}

/// Decodes the header of the delta that is stored at word `at` of `page`. Returns the amount that the delta adds to a
/// state's fingerprint, and the offset in the page at which its list of changed values starts.
#[inline(always)]
fn header(page: &[AtomicU64], at: usize) -> (Fingerprint, u32) {
    let [high, low] = [at + 1, at].map(|at| u128::from(page[at].load(Ordering::Relaxed)));
    Fingerprint::unpack(high << 64 | low)
}

/// The changes that one step makes to a state vector. Each 64-bit word is one change: the high half is an index into
/// the state vector, and the low half is the new value at that index.
#[derive(Clone, Copy, Default)]
pub(crate) struct ComponentChanges<'e>(&'e [AtomicU64]);

impl<'e> ComponentChanges<'e> {
    /// Returns each changed component with its new id.
    #[inline(always)]
    pub(crate) fn pairs(self) -> impl Iterator<Item = (usize, u32)> + 'e {
        self.0
            .iter()
            .map(|word| word.load(Ordering::Relaxed))
            .map(|change| ((change >> 32) as usize, change as u32))
    }

    /// Starts to load the beginning of this list of changes into the CPU cache, to speed up a later call of `apply`.
    #[inline(always)]
    pub(crate) fn prefetch(self) {
        prefetch_index(self.0, 0);
    }

    #[inline(always)]
    pub(crate) fn apply(self, state: &mut StateVector) {
        for change in self.0.iter().map(|word| word.load(Ordering::Relaxed)) {
            state[(change >> 32) as usize] = change as u32;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deltas_survive_page_boundaries_and_interleaved_writers() {
        for lengths in [
            &[0][..],
            &[3, 0, 7],
            &[1, PAGE_WORDS - HEADER_WORDS, 0, 2 * PAGE_WORDS],
        ] {
            let len = |n: u32| lengths[n as usize % lengths.len()];
            let shared = Arc::<DeltaPages>::default();
            let mut threads = [(); 2].map(|()| DeltaTable {
                shared: shared.clone(),
                ..DeltaTable::default()
            });
            let mut push = |n: u32| {
                let changes: Vec<_> = (0..).take(len(n)).map(|at| [at, !n]).collect();
                threads[usize::from(n % 7 < 3)].push(&changes, Fingerprint::of(&[n]))
            };
            let ids: Vec<_> = (0..(3 * IDS_PER_PAGE / lengths.len()) as u32)
                .map(&mut push)
                .collect();
            threads[0].catch_up();
            for (n, id) in (0..).zip(ids) {
                let mut state = vec![0; len(n) + 1];
                threads[0].changes(id).apply(&mut state);
                assert_eq!(
                    (state, threads[0].fingerprint_delta(id)),
                    ([vec![!n; len(n)], vec![0]].concat(), Fingerprint::of(&[n]))
                );
            }
        }
    }
}
