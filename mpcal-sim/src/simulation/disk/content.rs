//! The contents of a simulated file, as two copies: one in the page cache and one on the device.

use std::ops::Range;

use fastrand::Rng;

/// The sector size in bytes. The device writes a sector atomically, and the page cache writes back whole sectors.
pub(super) const SECTOR: usize = 512;

/// The contents of a simulated file, with the changes that have not yet reached the device.
#[derive(Debug, Default)]
pub(super) struct FileContent {
    /// The page cache's copy of the file, which is what a process reads.
    cached: Vec<u8>,
    /// The device's copy of the file, which survives a power loss.
    stored: Vec<u8>,
    /// The byte ranges that the next `fsync` writes from the page cache to the device. After a failed `fsync`, the page
    /// cache and the device may also differ outside these ranges.
    dirty: Vec<Range<usize>>,
    /// The shortest length to which the file was truncated since the last `fsync`, if it was truncated.
    truncated_to: Option<usize>,
}

impl FileContent {
    pub(super) fn bytes(&self) -> &[u8] {
        &self.cached
    }

    pub(super) fn write(&mut self, at: usize, bytes: &[u8]) {
        let end = at + bytes.len();
        self.resize(self.cached.len().max(end));
        self.cached[at..end].copy_from_slice(bytes);
        self.dirty.push(at..end);
    }

    pub(super) fn resize(&mut self, length: usize) {
        let old_length = self.cached.len();
        if length < old_length {
            self.truncated_to = Some(
                self.truncated_to
                    .map_or(length, |shortest| shortest.min(length)),
            );
        } else {
            self.dirty.push(old_length..length);
        }
        self.cached.resize(length, 0);
    }

    /// Simulates a successful `fsync`, which writes all dirty sectors and the file's length to the device.
    pub(super) fn flush(&mut self) {
        self.truncate_stored();
        self.write_back(|| true);
        self.stored.resize(self.cached.len(), 0);
    }

    /// Simulates a failed `fsync` as on Linux: writes a random subset of the dirty sectors, but marks all of them
    /// clean.
    ///
    /// Processes still read the unwritten sectors from the page cache, but no later `fsync` writes those sectors unless
    /// they are modified again.
    pub(super) fn fail_flush(&mut self, rng: &mut Rng) {
        self.truncate_stored();
        self.write_back(|| rng.bool());
    }

    /// Simulates a power loss: writes a random subset of the dirty sectors, and then discards the page cache.
    pub(super) fn lose_power(&mut self, rng: &mut Rng) {
        if self.truncated_to.is_some() && rng.bool() {
            self.truncate_stored();
        }
        self.write_back(|| rng.bool());
        self.cached.clone_from(&self.stored);
        self.truncated_to = None;
    }

    fn truncate_stored(&mut self) {
        if let Some(length) = self.truncated_to.take() {
            self.stored.truncate(length);
        }
    }

    /// Marks each dirty sector clean, and writes it to the device if `succeeds` returns `true`.
    fn write_back(&mut self, mut succeeds: impl FnMut() -> bool) {
        let ranges = self.dirty.drain(..).filter(|range| !range.is_empty());
        let mut sectors: Vec<_> = ranges
            .flat_map(|range| range.start / SECTOR..range.end.div_ceil(SECTOR))
            .collect();
        sectors.sort_unstable();
        sectors.dedup();
        for start in sectors
            .into_iter()
            .map(|sector| sector * SECTOR)
            .filter(|start| *start < self.cached.len())
        {
            let end = self.cached.len().min(start + SECTOR);
            if succeeds() {
                self.stored.resize(self.stored.len().max(end), 0);
                self.stored[start..end].copy_from_slice(&self.cached[start..end]);
                self.stored
                    .iter_mut()
                    .take(start + SECTOR)
                    .skip(end)
                    .for_each(|byte| *byte = 0);
            }
        }
    }
}
