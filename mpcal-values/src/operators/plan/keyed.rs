//! Sets that are searched in place: a stored set, the domain of a function or sequence, and a range of integers.

use std::any::Any;
use std::borrow::{Borrow, Cow};

use crate::operators::{add, check_range, subtract};
use crate::{Data, Eval, Function, Seq, Set};

/// A collection whose keys form a sorted set.
pub trait Keyed {
    /// The type of the keys.
    type Key: Data;

    /// Returns the number of keys, or `u64::MAX` if there are more.
    fn key_count(&self) -> u64;

    /// Returns `true` if `key` is one of the keys.
    fn has(&self, key: &Self::Key) -> bool;

    /// Iterates over the keys after the prefix that satisfies `is_before`, and before the suffix that satisfies
    /// `is_after`. Finding them takes logarithmic time.
    fn keys_between(
        &self,
        is_before: impl Fn(&Self::Key) -> bool,
        is_after: impl Fn(&Self::Key) -> bool,
    ) -> impl DoubleEndedIterator<Item: Borrow<Self::Key>>;

    /// Iterates over all keys in ascending order.
    fn all_keys(&self) -> impl DoubleEndedIterator<Item: Borrow<Self::Key>> {
        self.keys_between(|_| false, |_| false)
    }
}

impl<T: Data> Keyed for Set<T> {
    type Key = T;

    fn key_count(&self) -> u64 {
        self.len() as u64
    }

    fn has(&self, key: &T) -> bool {
        self.contains(key)
    }

    fn keys_between(
        &self,
        is_before: impl Fn(&T) -> bool,
        is_after: impl Fn(&T) -> bool,
    ) -> impl DoubleEndedIterator<Item: Borrow<T>> {
        self.iter_between(is_before, is_after)
    }
}

impl<K: Data, V: Data> Keyed for Function<K, V> {
    type Key = K;

    fn key_count(&self) -> u64 {
        self.len() as u64
    }

    fn has(&self, key: &K) -> bool {
        self.get(key).is_some()
    }

    fn keys_between(
        &self,
        is_before: impl Fn(&K) -> bool,
        is_after: impl Fn(&K) -> bool,
    ) -> impl DoubleEndedIterator<Item: Borrow<K>> {
        self.iter_between(is_before, is_after).map(|(key, _)| key)
    }
}

impl<T: Data> Keyed for Seq<T> {
    type Key = i64;

    fn key_count(&self) -> u64 {
        self.len() as u64
    }

    fn has(&self, key: &i64) -> bool {
        interval(1, self.len() as i64).has(key)
    }

    fn keys_between(
        &self,
        is_before: impl Fn(&i64) -> bool,
        is_after: impl Fn(&i64) -> bool,
    ) -> impl DoubleEndedIterator<Item: Borrow<i64>> {
        interval(1, self.len() as i64).between(&is_before, &is_after)
    }
}

/// The set `low..high`.
#[derive(Clone, Copy, Debug)]
pub struct Interval {
    low: i64,
    high: i64,
}

/// Returns `low..high`.
#[must_use]
pub fn interval(low: i64, high: i64) -> Interval {
    Interval { low, high }
}

impl Interval {
    /// Returns the interval for a loop that visits all of it. Fails if it has more than 2^24 elements.
    pub fn enumerable(self) -> Eval<Self> {
        check_range(self.low, self.high).map(|()| self)
    }

    /// Returns the number of elements. Fails on overflow.
    pub fn cardinality(self) -> Eval<i64> {
        if self.low > self.high {
            return Ok(0);
        }
        add(subtract(self.high, self.low)?, 1)
    }

    fn between(
        self,
        is_before: &dyn Fn(&i64) -> bool,
        is_after: &dyn Fn(&i64) -> bool,
    ) -> impl DoubleEndedIterator<Item = i64> + use<> {
        let start = self.partition_point(is_before);
        let end = self.partition_point(&|key| !is_after(key));
        (start..end).map(|key| key as i64)
    }

    /// Returns the first integer after the prefix that satisfies `is_before`. It can exceed `i64::MAX`.
    fn partition_point(self, is_before: &dyn Fn(&i64) -> bool) -> i128 {
        let mut start = i128::from(self.low);
        let mut end = i128::from(self.high) + 1;
        while start < end {
            let middle = start + (end - start) / 2;
            if is_before(&(middle as i64)) {
                start = middle + 1;
            } else {
                end = middle;
            }
        }
        start
    }
}

impl Keyed for Interval {
    type Key = i64;

    fn key_count(&self) -> u64 {
        self.cardinality().map_or(u64::MAX, i64::unsigned_abs)
    }

    fn has(&self, key: &i64) -> bool {
        (self.low..=self.high).contains(key)
    }

    fn keys_between(
        &self,
        is_before: impl Fn(&i64) -> bool,
        is_after: impl Fn(&i64) -> bool,
    ) -> impl DoubleEndedIterator<Item: Borrow<i64>> {
        self.between(&is_before, &is_after)
    }

    fn all_keys(&self) -> impl DoubleEndedIterator<Item: Borrow<i64>> {
        self.low..=self.high
    }
}

/// Returns `value` as a `K`, or `None` if that type cannot represent it.
fn as_key<A: Data, K: Data>(value: &A) -> Option<Cow<'_, K>> {
    match (value as &dyn Any).downcast_ref() {
        Some(key) => Some(Cow::Borrowed(key)),
        None => K::from_value(&value.to_value()).ok().map(Cow::Owned),
    }
}

/// Returns `true` if `value` is a key of `collection`. A value that does not convert to the key type is absent.
pub fn has_key<C: Keyed, A: Data>(collection: &C, value: &A) -> bool {
    as_key::<A, C::Key>(value).is_some_and(|key| collection.has(&key))
}

/// Tests like [`has_key`], but fails if `value` is absent and TLC cannot compare it with the first key.
pub fn find_key<C: Keyed, A: Data>(collection: &C, value: &A) -> Eval<bool> {
    if has_key(collection, value) {
        return Ok(true);
    }
    match collection.all_keys().next() {
        Some(first) => value.to_value().equal(&first.borrow().to_value()),
        None => Ok(false),
    }
}

/// Returns the keys that both collections have. Visits only the smaller collection.
pub fn common_keys<A: Keyed, B: Keyed>(first: &A, second: &B) -> Set<A::Key> {
    iter_common(first, second).collect()
}

/// Iterates over the keys that both collections have. All types sort alike, so either operand gives the same order.
pub(super) fn iter_common<'c, A: Keyed, B: Keyed>(
    first: &'c A,
    second: &'c B,
) -> Box<dyn DoubleEndedIterator<Item = A::Key> + 'c> {
    if first.key_count() <= second.key_count() {
        let keys = first.all_keys().map(|key| key.borrow().clone());
        return Box::new(keys.filter(|key: &A::Key| has_key(second, key)));
    }
    let keys = second
        .all_keys()
        .filter_map(|key| as_key::<B::Key, A::Key>(key.borrow()).map(Cow::into_owned));
    Box::new(keys.filter(|key| first.has(key)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Str, Value};

    #[test]
    fn an_interval_is_searched_up_to_its_ends() {
        let all = interval(i64::MIN, i64::MAX);
        let top: Vec<_> = all
            .between(&|key| *key < i64::MAX - 1, &|_| false)
            .collect();
        assert_eq!(top, [i64::MAX - 1, i64::MAX]);
        assert_eq!(all.between(&|_| true, &|_| true).next(), None);
        assert_eq!(interval(3, 1).between(&|_| false, &|_| false).next(), None);
        assert!(all.cardinality().is_err());
    }

    #[test]
    fn a_key_that_does_not_convert_is_absent() {
        let numbers = Set::<i64>::from([1, 2, 3]);
        let mixed = Set::from([Value::DEFAULT_INIT, Value::Int(2)]);
        assert_eq!(common_keys(&numbers, &mixed), Set::from([2]));
        assert_eq!(find_key(&numbers, &Value::DEFAULT_INIT), Ok(false));

        assert!(!has_key(&numbers, &Str::literal("a")));
        assert!(find_key(&numbers, &Str::literal("a")).is_err());
    }
}
