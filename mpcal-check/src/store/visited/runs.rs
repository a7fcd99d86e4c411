//! Sorted runs: files that hold spilled entries of the visited set in fingerprint order, with a sparse in-memory index.

use std::io;
use std::path::Path;

use crate::store::scratch::SpillFile;
use crate::store::visited::VisitedEntry;

/// The number of entries in a page, the unit in which a run is read.
const PAGE: usize = 512;

/// A file of visited-set entries, sorted by fingerprint.
pub(crate) struct SortedRun {
    file: SpillFile,
    len: usize,
    /// An in-memory index for finding the page of the file that may hold a given entry. For each page, it stores the
    /// high 64 bits of the page's first entry.
    pages: Vec<u64>,
}

impl SortedRun {
    /// Creates an empty temporary file in `directory`, to be filled with visited-set entries in sorted order.
    pub(crate) fn new(directory: &Path) -> io::Result<Self> {
        Ok(Self {
            file: SpillFile::new(directory)?,
            len: 0,
            pages: Vec::new(),
        })
    }

    /// Appends sorted entries, which must all be greater than the entries already in the run.
    pub(crate) fn extend(&mut self, states: &[VisitedEntry]) -> io::Result<()> {
        let first = self.len.next_multiple_of(PAGE) - self.len;
        self.pages.extend(
            states
                .iter()
                .skip(first)
                .step_by(PAGE)
                .map(VisitedEntry::high_bits),
        );
        self.len += states.len();
        let numbers: Vec<u128> = states.iter().map(|VisitedEntry(number)| *number).collect();
        self.file.append(bytemuck::cast_slice(&numbers)).map(|_| ())
    }

    /// Reads all entries, one page at a time.
    pub(crate) fn pages(&self) -> impl Iterator<Item = io::Result<Vec<VisitedEntry>>> + '_ {
        (0..self.pages.len()).map(|page| self.page(page))
    }

    fn page(&self, page: usize) -> io::Result<Vec<VisitedEntry>> {
        let from = page * PAGE;
        let mut numbers = vec![0; PAGE.min(self.len - from)];
        self.file.read(
            (from * size_of::<u128>()) as u64,
            bytemuck::cast_slice_mut(&mut numbers),
        )?;
        Ok(numbers.into_iter().map(VisitedEntry).collect())
    }

    /// Returns a reader for lookups, which are fastest in fingerprint order.
    pub(crate) fn reader(&self) -> RunReader<'_> {
        RunReader {
            run: self,
            page: usize::MAX,
            states: Vec::new(),
        }
    }
}

/// A reader that looks up states in one sorted file of visited-set entries. It caches the last page that it read, so
/// lookups in fingerprint order need few disk reads.
pub(crate) struct RunReader<'r> {
    run: &'r SortedRun,
    page: usize,
    states: Vec<VisitedEntry>,
}

impl RunReader<'_> {
    /// Returns `true` if the run contains an entry for the same state as `state`.
    pub(crate) fn contains(&mut self, state: VisitedEntry) -> io::Result<bool> {
        self.seek(state.high_bits())?;
        let at = self.states.partition_point(|entry| *entry < state);
        // The parent bits decide whether the matching entry sorts before or after `state`, so both neighbours are
        // compared.
        Ok(self.states[at.saturating_sub(1)..]
            .iter()
            .take(2)
            .any(|entry| entry.is_same_state(state)))
    }

    /// Looks up states in this spill file by a partial fingerprint, and appends the matching entries to `to`. An entry
    /// matches if the high 64 bits of its fingerprint are in `first..=last`.
    pub(crate) fn within(
        &mut self,
        (first, last): (u64, u64),
        to: &mut Vec<VisitedEntry>,
    ) -> io::Result<()> {
        let pages = self
            .run
            .pages
            .partition_point(|start| *start < first)
            .saturating_sub(1)..self.run.pages.len();
        for page in pages.take_while(|page| self.run.pages[*page] <= last) {
            to.extend(
                self.run
                    .page(page)?
                    .into_iter()
                    .filter(|entry| (first..=last).contains(&entry.high_bits())),
            );
        }
        Ok(())
    }

    /// Loads the page of the file in which to look for an entry, unless that page is already cached. `start` is the
    /// high 64 bits of the entry.
    fn seek(&mut self, start: u64) -> io::Result<()> {
        let page = self
            .run
            .pages
            .partition_point(|first| *first <= start)
            .saturating_sub(1);
        if self.page != page {
            (self.states, self.page) = (self.run.page(page)?, page);
        }
        Ok(())
    }
}
