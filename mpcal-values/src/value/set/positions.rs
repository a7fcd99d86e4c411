//! Access to a set's elements by their positions in ascending order, in logarithmic time.

use std::cmp::Ordering;
use std::ops::Range;

use super::{Bits, Iter, Repr, Set, bit};
use crate::persistent::derived::{IndexSlot, Indexes, Target};
use crate::persistent::sharing::Run;
use crate::persistent::sorted::{Key, Sorted};
use crate::persistent::tree::{SingleEdit, Tree};
use crate::{Data, SortPrefix};

/// A part of the comparison of two versions of a set.
pub(crate) enum Difference<'s, T> {
    /// Elements of both versions.
    Kept(Run),
    /// A new element, with its position.
    Added(&'s T, usize),
    Removed(&'s T),
}

impl<T: Data> Key for T {
    #[inline]
    fn prefix(&self) -> SortPrefix<'_> {
        self.sort_prefix()
    }
}

impl<T: Data> Set<T> {
    pub(crate) fn from_sorted(sorted: Sorted<T>) -> Self {
        Self(Repr::Sorted(sorted))
    }

    /// Returns the storage of a set from [`from_sorted`](Self::from_sorted).
    pub(crate) fn sorted(&self) -> &Sorted<T> {
        match &self.0 {
            Repr::Word(_) => unreachable!("a sorted list never becomes a bitset"),
            Repr::Sorted(sorted) => sorted,
        }
    }

    /// Returns the tree of a set from [`from_sorted`](Self::from_sorted).
    pub(crate) fn tree_mut(&mut self) -> &mut Tree {
        match &mut self.0 {
            Repr::Word(_) => unreachable!("a sorted list never becomes a bitset"),
            Repr::Sorted(sorted) => sorted.tree_mut(),
        }
    }

    pub(crate) fn compact_tree(&mut self) {
        let Repr::Sorted(sorted) = &mut self.0 else {
            return;
        };
        if let Some(mut indexes) = sorted.tree_mut().compact() {
            indexes.catch_up(self);
            self.attach(Some(indexes));
        }
    }

    pub(crate) fn index_slot(&self) -> Option<&IndexSlot> {
        match &self.0 {
            Repr::Word(_) => None,
            Repr::Sorted(sorted) => sorted.list().tree.index_slot(),
        }
    }

    /// Takes out the indexes for an edit of `target`, after which they must be [attached](Self::attach).
    #[inline]
    fn indexes_for(&mut self, target: Target<'_>) -> Option<Indexes> {
        let Repr::Sorted(sorted) = &mut self.0 else {
            return None;
        };
        let mut indexes = sorted.tree_mut().take_indexes()?;
        indexes.before_change(self, target);
        Some(indexes)
    }

    #[inline]
    fn attach(&mut self, indexes: Option<Indexes>) {
        if indexes.is_some() {
            self.tree_mut().attach(indexes);
        }
    }

    /// Returns `Ok` with the position of `item`, or `Err` with the position at which it belongs.
    pub(crate) fn search(&self, item: &T) -> Result<usize, usize> {
        match &self.0 {
            Repr::Word(word) => match bit(item) {
                Some(bit) if word & bit == 0 => Err((word & (bit - 1)).count_ones() as usize),
                Some(bit) => Ok((word & (bit - 1)).count_ones() as usize),
                None => Err(self.partition_point(&|element| element < item)),
            },
            Repr::Sorted(sorted) => sorted.search(item),
        }
    }

    /// Searches like [`search`](Self::search), but with a single comparison if `item` exceeds all elements.
    pub(crate) fn search_from_end(&self, item: &T) -> Result<usize, usize> {
        match self.len().checked_sub(1).and_then(|at| self.get(at)) {
            Some(last) if last >= item => self.search(item),
            _ => Err(self.len()),
        }
    }

    /// Returns the number of elements that satisfy `test`. They must precede all others.
    fn partition_point(&self, test: &dyn Fn(&T) -> bool) -> usize {
        let Repr::Sorted(sorted) = &self.0 else {
            return self.iter().take_while(|element| test(element)).count();
        };
        sorted.partition_point(test)
    }

    /// Returns the positions of the elements that satisfy neither predicate. `is_before` must hold for a prefix of the
    /// set, and `is_after` for a suffix. The two may overlap.
    pub(crate) fn positions_between(
        &self,
        is_before: impl Fn(&T) -> bool,
        is_after: impl Fn(&T) -> bool,
    ) -> Range<usize> {
        let start = self.partition_point(&is_before);
        let end = self.partition_point(&|element| !is_after(element));
        start..end.max(start)
    }

    /// Iterates over the elements that [`positions_between`](Self::positions_between) selects.
    pub(crate) fn iter_between(
        &self,
        is_before: impl Fn(&T) -> bool,
        is_after: impl Fn(&T) -> bool,
    ) -> Iter<'_, T> {
        self.iter_at(self.positions_between(is_before, is_after))
    }

    /// Iterates over the elements at `positions`, which must be within bounds.
    pub(crate) fn iter_at(&self, positions: Range<usize>) -> Iter<'_, T> {
        match &self.0 {
            Repr::Word(word) => Iter::Word(Bits(select(*word, positions))),
            Repr::Sorted(sorted) => Iter::Sorted(sorted.list().range(positions)),
        }
    }

    /// Returns the set of the elements at `positions`, which must be within bounds.
    pub(crate) fn slice(&self, positions: Range<usize>) -> Self {
        Self(match &self.0 {
            Repr::Word(word) => Repr::Word(select(*word, positions)),
            Repr::Sorted(sorted) => Repr::Sorted(sorted.slice(positions)),
        })
    }

    pub(crate) fn get(&self, at: usize) -> Option<&T> {
        match &self.0 {
            Repr::Word(word) => T::at_ordinal(Bits(*word).nth(at)?),
            Repr::Sorted(sorted) => Some(&sorted.list().get(at)?.0),
        }
    }

    /// Inserts a new element at the position that a search has returned for it.
    pub(crate) fn insert_at(&mut self, at: usize, item: T) {
        let indexes = self.indexes_for(Target::Added(&item, &()));
        match (&mut self.0, bit(&item)) {
            (Repr::Word(word), Some(bit)) => *word |= bit,
            (Repr::Word(_), None) => {
                let mut sorted = Sorted::new();
                for element in self.iter() {
                    sorted.insert(sorted.list().len(), element.clone());
                }
                sorted.insert(at, item);
                self.0 = Repr::Sorted(sorted);
            }
            (Repr::Sorted(sorted), _) => sorted.insert(at, item),
        }
        self.attach(indexes);
    }

    pub(crate) fn remove_at(&mut self, at: usize) {
        let indexes = self.indexes_for(Target::Removed(at));
        match &mut self.0 {
            Repr::Word(word) => *word &= !select(*word, at..at + 1),
            Repr::Sorted(sorted) => sorted.remove(at),
        }
        self.attach(indexes);
    }

    /// Returns the number of leading positions of `run` at which this set and `old` have equal elements.
    fn count_equal(&self, old: &Self, run: Run) -> usize {
        match (&self.0, &old.0) {
            (Repr::Sorted(new), Repr::Sorted(old)) => new.list().count_equal(old.list(), run),
            (Repr::Word(new), Repr::Word(old)) if new == old && run.new == run.old => run.len,
            (Repr::Word(_), _) | (_, Repr::Word(_)) => {
                let mut old_elements = old.iter_at(run.old..run.old + run.len);
                let mut new_elements = self.iter_at(run.new..run.new + run.len);
                let mut count = 0;
                while count < run.len && old_elements.next() == new_elements.next() {
                    count += 1;
                }
                count
            }
        }
    }

    /// Returns the number of leading elements that both sets have in common.
    pub(crate) fn common_prefix(&self, other: &Self) -> usize {
        self.count_equal(other, Run::prefix(self.len().min(other.len())))
    }

    /// Returns the first unequal elements that both sets have at the same position.
    pub(crate) fn first_difference<'s>(&'s self, other: &'s Self) -> Option<(&'s T, &'s T)> {
        let at = self.common_prefix(other);
        Some((self.get(at)?, other.get(at)?))
    }

    /// Compares two sets of one size. Returns the order with the position that decides it, or with the size.
    pub(crate) fn compare_elements(&self, other: &Self) -> (Ordering, usize) {
        if let (Repr::Sorted(left), Repr::Sorted(right)) = (&self.0, &other.0) {
            return left.list().compare_prefix(right.list(), self.len());
        }
        let at = self.common_prefix(other);
        (self.get(at).cmp(&other.get(at)), at)
    }

    /// Compares this set with `earlier` by a merge join, which skips the elements that they share in memory.
    pub(crate) fn compare_with(&self, earlier: &Self, visit: &mut dyn FnMut(Difference<'_, T>)) {
        if let (Repr::Sorted(new), Repr::Sorted(old)) = (&self.0, &earlier.0)
            && let Some(edit) = new.list().tree.single_edit(&old.list().tree)
        {
            return self.describe_edit(earlier, edit, visit);
        }

        let mut old = 0;
        let mut new = 0;
        loop {
            let len = (earlier.len() - old).min(self.len() - new);
            let len = self.count_equal(earlier, Run { old, new, len });
            if len > 0 {
                visit(Difference::Kept(Run { old, new, len }));
                old += len;
                new += len;
            }

            match (earlier.get(old), self.get(new)) {
                (Some(before), after) if after.is_none_or(|after| before < after) => {
                    visit(Difference::Removed(before));
                    old += 1;
                }
                (_, Some(after)) => {
                    visit(Difference::Added(after, new));
                    new += 1;
                }
                (_, None) => return,
            }
        }
    }

    /// Does the work of [`compare_with`](Self::compare_with) for the usual step, whose one edit is known.
    fn describe_edit(
        &self,
        earlier: &Self,
        edit: SingleEdit,
        visit: &mut dyn FnMut(Difference<'_, T>),
    ) {
        let (at, old, new, changed) = match edit {
            SingleEdit::Insertion(at) => {
                let added = self.get(at).map(|element| Difference::Added(element, at));
                (at, at, at + 1, added)
            }
            SingleEdit::Removal(at) => (at, at + 1, at, earlier.get(at).map(Difference::Removed)),
            SingleEdit::Replacement => (0, 0, 0, None),
        };

        if at > 0 {
            visit(Difference::Kept(Run::prefix(at)));
        }
        if let Some(changed) = changed {
            visit(changed);
        }
        let len = self.len() - new;
        if len > 0 {
            visit(Difference::Kept(Run { old, new, len }));
        }
    }
}

/// Keeps those 1 bits of `word` whose ranks, counted from the lowest, are in `ranks`.
fn select(word: u64, ranks: Range<usize>) -> u64 {
    let selected = Bits(word).take(ranks.end).skip(ranks.start);
    selected.map(|n| 1_u64 << n).sum()
}
