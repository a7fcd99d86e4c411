//! Access to a range of a function's keys, without copying the entries.

use std::iter::Zip;

use super::Function;
use crate::Data;
use crate::persistent::iter;
use crate::value::set;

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
        self.iter_between(|key| key < from, |key| to.is_some_and(|to| key >= to))
            .map(|(key, value)| (key.clone(), value))
    }

    /// Iterates in key order over the entries that follow the key `last`, like [`Set::after`](crate::Set::after).
    ///
    /// # Examples
    ///
    /// ```
    /// use mpcal_values::Function;
    ///
    /// let squares: Function<i64, i64> = [(1, 1), (3, 9), (5, 25)].into_iter().collect();
    /// assert!(squares.after(Some(&3)).eq([(5, &25)]));
    /// assert_eq!(squares.after(None).count(), 3);
    /// ```
    pub fn after<'f>(&'f self, last: Option<&'f K>) -> impl Iterator<Item = (K, &'f V)> + 'f {
        self.iter_between(|key| Some(key) <= last, |_| false)
            .map(|(key, value)| (key.clone(), value))
    }

    /// Returns the number of entries that [`range`](Self::range) yields, without visiting them.
    #[must_use]
    pub fn count_in(&self, from: &K, to: Option<&K>) -> usize {
        self.keys.range(from, to).len()
    }

    /// Returns the function restricted to the keys in the half-open range `from..to`, in logarithmic time.
    #[must_use]
    pub fn between(&self, from: &K, to: &K) -> Self {
        let positions = self
            .keys
            .positions_between(|key| key < from, |key| key >= to);
        Self::from_columns(
            self.keys.slice(positions.clone()),
            self.value_list().slice(positions),
        )
    }

    /// Iterates over the entries whose keys satisfy neither predicate. `is_before` must hold for a prefix of the keys,
    /// and `is_after` for a suffix. The two may overlap.
    pub(crate) fn iter_between(
        &self,
        is_before: impl Fn(&K) -> bool,
        is_after: impl Fn(&K) -> bool,
    ) -> Zip<set::Iter<'_, K>, iter::Iter<'_, V>> {
        let positions = self.keys.positions_between(is_before, is_after);
        self.keys
            .iter_at(positions.clone())
            .zip(self.value_tree().range(positions))
    }
}
