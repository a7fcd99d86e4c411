//! Access to a range of a function's keys, without copying the entries.

use super::{Function, KeyIndex};
use crate::Data;

impl<K: Data, V: Data> Function<K, V> {
    /// Iterates in key order over the entries from the key `from` up to, but excluding, the key `to`. If `to` is
    /// `None`, the range has no upper bound.
    ///
    /// # Examples
    ///
    /// ```
    /// use mpcal_values::Function;
    ///
    /// let squares: Function<i64, i64> = [(1, 1), (3, 9), (5, 25)].into_iter().collect();
    /// assert!(squares.range(&2, None).eq([(3, &9), (5, &25)]));
    /// assert_eq!(squares.count_in(&1, Some(&5)), 2);
    /// ```
    pub fn range<'f>(
        &'f self,
        from: &'f K,
        to: Option<&'f K>,
    ) -> impl Iterator<Item = (K, &'f V)> + 'f {
        let (dense, sorted) = match &self.index {
            KeyIndex::Dense(_) => (
                Some(self.iter().skip_while(move |(key, _)| key < from)),
                None,
            ),
            KeyIndex::Sorted(sorted) => (None, Some(sorted.iter_from(from))),
        };
        let sorted = sorted
            .into_iter()
            .flatten()
            .filter_map(|(key, at)| Some((key.clone(), self.values.get(*at)?)));
        dense
            .into_iter()
            .flatten()
            .chain(sorted)
            .take_while(move |(key, _)| to.is_none_or(|to| key < to))
    }

    /// Returns the number of entries that [`range`](Self::range) yields, usually without visiting them.
    #[must_use]
    pub fn count_in(&self, from: &K, to: Option<&K>) -> usize {
        match &self.index {
            KeyIndex::Dense(_) => self.range(from, to).count(),
            KeyIndex::Sorted(sorted) => sorted.count(from, to),
        }
    }
}
