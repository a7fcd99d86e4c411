//! Alignment of two versions of a sequence: the origin of each item of the new version.
//!
//! The subtrees that both versions share are anchors. The gaps between them, usually one copied leaf each, are aligned
//! greedily by value. Every alignment gives a correct delta; a poor one only gives a longer delta.

use std::ops::Range;

use crate::Data;
use crate::persistent::list::List;
use crate::persistent::sharing::Run;

/// The number of items that are compared to choose between the explanations of a mismatch.
const LOOKAHEAD: usize = 32;

/// The least number of old items at each end of a gap that are searched for a moved item.
const MIN_SEARCHED: usize = 128;

/// A recipe for the new version of a sequence.
#[derive(Default)]
pub(super) struct Alignment {
    /// The old positions of the kept and the edited items, in their new order.
    pub(super) retained: Vec<Range<usize>>,
    /// The new positions of all other items, in ascending order.
    pub(super) inserted: Vec<Range<usize>>,
    /// The old and the new position of each retained item that has changed.
    pub(super) edited: Vec<(usize, usize)>,
}

/// Adds `len` positions to `ranges`, by extending the last range if possible.
fn extend(ranges: &mut Vec<Range<usize>>, start: usize, len: usize) {
    match ranges.last_mut() {
        Some(last) if last.end == start => last.end += len,
        _ if len > 0 => ranges.push(start..start + len),
        _ => {}
    }
}

pub(super) fn align<T: Data>(old: &List<T>, new: &List<T>) -> Alignment {
    let mut aligner = Aligner {
        old,
        new,
        alignment: Alignment::default(),
    };
    let mut anchors = new.shared_runs(old);
    anchors.push(Run {
        old: old.len(),
        new: new.len(),
        len: 0,
    });

    let mut gap_start = Run::prefix(0);
    for anchor in anchors {
        aligner.gap(gap_start.old..anchor.old, gap_start.new..anchor.new);
        aligner.retain(anchor.old, anchor.len);
        gap_start = anchor.skip(anchor.len);
    }
    aligner.alignment
}

struct Aligner<'l, T> {
    old: &'l List<T>,
    new: &'l List<T>,
    alignment: Alignment,
}

impl<'l, T: Data> Aligner<'l, T> {
    fn retain(&mut self, start: usize, len: usize) {
        extend(&mut self.alignment.retained, start, len);
    }

    /// Returns the length of the common prefix of two ranges, up to `limit`.
    fn count_equal(&self, old: Range<usize>, new: Range<usize>, limit: usize) -> usize {
        match old.len().min(new.len()).min(limit) {
            0 => 0,
            len => self.new.count_equal(
                self.old,
                Run {
                    old: old.start,
                    new: new.start,
                    len,
                },
            ),
        }
    }

    /// Aligns the items between two anchors. `old` is reversed if the anchors have changed places.
    fn gap(&mut self, mut old: Range<usize>, mut new: Range<usize>) {
        let is_reversed = old.start > old.end;

        let ceiling = if is_reversed { self.old.len() } else { old.end };
        let prefix = self.count_equal(old.start..ceiling, new.clone(), usize::MAX);
        self.retain(old.start, prefix);
        old.start += prefix;
        new.start += prefix;

        let floor = if is_reversed { 0 } else { old.start };
        let old_items = self.old.range(floor..old.end).rev();
        let new_items = self.new.range(new.clone()).rev();
        let suffix = old_items
            .zip(new_items)
            .take_while(|(old, new)| old == new)
            .count();
        old.end -= suffix;
        new.end -= suffix;

        if old.is_empty() || new.is_empty() {
            extend(&mut self.alignment.inserted, new.start, new.len());
        } else {
            self.by_value(old.clone(), new);
        }
        self.retain(old.end, suffix);
    }

    /// Explains each mismatch as a jump, an insertion or an edit, whichever lets the most items match afterwards.
    fn by_value(&mut self, mut old: Range<usize>, mut new: Range<usize>) {
        let index = self.index(old.clone(), MIN_SEARCHED + 2 * new.len());

        loop {
            let equal_count = self.count_equal(old.clone(), new.clone(), usize::MAX);
            self.retain(old.start, equal_count);
            old.start += equal_count;
            new.start += equal_count;
            if new.is_empty() {
                return;
            }

            let matches = |old_start, new_start| {
                self.count_equal(old_start..old.end, new_start..new.end, LOOKAHEAD)
            };
            let after_edit = matches(old.start + 1, new.start + 1);
            let after_insertion = matches(old.start, new.start + 1);
            let jump = find(&index, self.new.at(new.start), old.start)
                .filter(|target| matches(*target, new.start) > after_edit.max(after_insertion));

            if let Some(target) = jump {
                old.start = target;
            } else if (after_insertion, new.len()) > (after_edit, old.len()) {
                extend(&mut self.alignment.inserted, new.start, 1);
                new.start += 1;
            } else if new.start == 0 && after_edit == 0 && old.len() > new.len() {
                // The sequence is probably a queue that has lost its head.
                old.start = old.end - new.len();
            } else {
                self.retain(old.start, 1);
                self.alignment.edited.push((old.start, new.start));
                old.start += 1;
                new.start += 1;
            }
        }
    }

    /// Returns up to `count` old items from each end of `range` with their positions, sorted.
    fn index(&self, range: Range<usize>, count: usize) -> Vec<(&'l T, usize)> {
        let front = range.start..range.end.min(range.start + count);
        let back = range.end.saturating_sub(count).max(front.end)..range.end;

        let mut index = Vec::new();
        for positions in [front, back] {
            index.extend(self.old.range(positions.clone()).zip(positions));
        }
        index.sort_unstable();
        index
    }
}

/// Returns the first position of `item` from `start` on, or else its last position.
fn find<T: Ord>(index: &[(&T, usize)], item: &T, start: usize) -> Option<usize> {
    let next = index.partition_point(|entry| *entry < (item, start));
    let neighbours = &index[next.saturating_sub(1)..index.len().min(next + 1)];
    neighbours
        .iter()
        .rfind(|(found, _)| *found == item)
        .map(|(_, position)| *position)
}
