//! [`Snapshots`], the kept states of guided walks. A state usually enters many cells at once, which share one copy.

use super::origin::Origin;

/// The index of a snapshot.
#[derive(Clone, Copy)]
pub(super) struct SnapshotId(u32);

/// A reference-counted arena of states with their origins. Unlike `Rc`, it lets a compaction renumber each state once.
#[derive(Default)]
pub(super) struct Snapshots<'s> {
    entries: Vec<Option<(Vec<u32>, Origin<'s>)>>,
    reference_counts: Vec<u32>,
    free: Vec<u32>,
}

impl<'s> Snapshots<'s> {
    /// Adds a snapshot with one reference.
    pub(super) fn add(&mut self, state: &[u32], origin: &Origin<'s>) -> SnapshotId {
        let index = self.free.pop().unwrap_or_else(|| {
            self.entries.push(None);
            self.reference_counts.push(0);
            self.entries.len() as u32 - 1
        });

        self.entries[index as usize] = Some((state.to_vec(), origin.clone()));
        self.share(SnapshotId(index))
    }

    pub(super) fn get(&self, id: SnapshotId) -> &(Vec<u32>, Origin<'s>) {
        self.entries[id.0 as usize]
            .as_ref()
            .expect("a snapshot lives as long as it has references")
    }

    /// Returns another reference to a snapshot.
    pub(super) fn share(&mut self, id: SnapshotId) -> SnapshotId {
        self.reference_counts[id.0 as usize] += 1;
        id
    }

    /// Drops a reference, and frees the snapshot if that was its last.
    pub(super) fn release(&mut self, id: SnapshotId) {
        let count = &mut self.reference_counts[id.0 as usize];
        *count -= 1;
        if *count == 0 {
            self.entries[id.0 as usize] = None;
            self.free.push(id.0);
        }
    }

    /// Returns all states, for a compaction.
    pub(super) fn states_mut(&mut self) -> impl Iterator<Item = &mut [u32]> + use<'_, 's> {
        self.entries
            .iter_mut()
            .flatten()
            .map(|(state, _)| &mut state[..])
    }
}
