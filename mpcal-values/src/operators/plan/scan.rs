//! Loops over the keys or entries of a collection, or over a range of them.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::iter::Rev;
use std::marker::PhantomData;

use super::Keyed;
use crate::operators::{check_position, no_choice};
use crate::{Data, Eval, Function, Seq, Set};

/// A loop over keys of type `K`.
#[derive(Debug)]
pub struct Scan<K, I>(I, PhantomData<K>);

/// A loop over keys of type `K` that also supplies their values.
#[derive(Debug)]
pub struct EntryScan<K, I>(I, PhantomData<K>);

/// Returns a loop over the keys of `collection`.
pub fn scan<C: Keyed>(
    collection: &C,
) -> Scan<C::Key, impl DoubleEndedIterator<Item: Borrow<C::Key>> + '_> {
    Scan(collection.all_keys(), PhantomData)
}

/// Returns a loop over the keys whose `prefix` is within the inclusive `limits`. `prefix` must be monotonic.
///
/// If `limits` fails, the loop visits every key, so that its predicate decides whether the failure is reached.
pub fn scan_within<C: Keyed, P: Ord + 'static>(
    collection: &C,
    prefix: fn(&C::Key) -> P,
    limits: Eval<(P, P)>,
) -> Scan<C::Key, impl DoubleEndedIterator<Item: Borrow<C::Key>> + '_> {
    let (low, high) = limits.ok().unzip();
    let keys = collection.keys_between(
        move |key| low.as_ref().is_some_and(|low| prefix(key) < *low),
        move |key| high.as_ref().is_some_and(|high| prefix(key) > *high),
    );
    Scan(keys, PhantomData)
}

/// Returns a loop over at least the keys whose `prefix` is a key of `wanted`. `prefix` must be monotonic.
pub fn scan_among<'c, C: Keyed, W: Keyed>(
    collection: &'c C,
    prefix: fn(&C::Key) -> W::Key,
    wanted: &'c W,
) -> Scan<C::Key, impl DoubleEndedIterator<Item = C::Key> + 'c> {
    // If there are more prefixes than keys, one pass is cheaper than a search for each prefix.
    let is_selective = wanted.key_count() <= collection.key_count();
    let prefixes = is_selective
        .then(|| wanted.all_keys())
        .into_iter()
        .flatten();
    let searches = prefixes
        .map(|value| Some(Borrow::<W::Key>::borrow(&value).clone()))
        .chain((!is_selective).then_some(None));

    let keys = searches.flat_map(move |low| {
        let high = low.clone();
        collection.keys_between(
            move |key| low.as_ref().is_some_and(|low| prefix(key) < *low),
            move |key| high.as_ref().is_some_and(|high| prefix(key) > *high),
        )
    });
    Scan(
        keys.map(|key| Borrow::<C::Key>::borrow(&key).clone()),
        PhantomData,
    )
}

/// Returns a loop over the keys that both collections have.
pub fn scan_common<'c, A: Keyed, B: Keyed>(
    first: &'c A,
    second: &'c B,
) -> Scan<A::Key, impl DoubleEndedIterator<Item = A::Key> + 'c> {
    Scan(super::keyed::iter_common(first, second), PhantomData)
}

/// Returns a loop over the entries of `function`.
pub fn scan_entries<K: Data, V: Data>(
    function: &Function<K, V>,
) -> EntryScan<K, impl Iterator<Item = (&K, &V)>> {
    EntryScan(function.iter_between(|_| false, |_| false), PhantomData)
}

/// Returns a loop over the indices and items of `sequence`.
pub fn scan_items<T: Data>(sequence: &Seq<T>) -> EntryScan<i64, impl Iterator<Item = (i64, &T)>> {
    EntryScan((1..).zip(sequence.iter()), PhantomData)
}

/// Defines the loops of both kinds of scan. `$item` is the pattern that binds `$key`, and `$value` if there is one.
macro_rules! loops {
    ($item:pat => $key:ident $(, $value:ident: $value_type:ty)?) => {
        /// Evaluates `\E`.
        pub fn exists(self, mut test: impl FnMut(&K $(, $value_type)?) -> Eval<bool>) -> Eval<bool> {
            for $item in self.0 {
                if test($key.borrow() $(, $value)?)? {
                    return Ok(true);
                }
            }
            Ok(false)
        }

        /// Evaluates `\A`.
        pub fn for_all(self, mut test: impl FnMut(&K $(, $value_type)?) -> Eval<bool>) -> Eval<bool> {
            Ok(!self.exists(|$key $(, $value)?| Ok(!test($key $(, $value)?)?))?)
        }

        /// Returns the first key that passes `test`. Fails if there is none.
        pub fn choose(self, mut test: impl FnMut(&K $(, $value_type)?) -> Eval<bool>) -> Eval<K> {
            for $item in self.0 {
                if test($key.borrow() $(, $value)?)? {
                    return Ok($key.borrow().clone());
                }
            }
            no_choice()
        }

        /// Returns the first key with the least rank. Fails if no key has a rank.
        pub fn least<R: Ord>(self, rank: impl FnMut(&K $(, $value_type)?) -> Eval<Option<R>>) -> Eval<K> {
            Ok(self.rank(rank)?.0)
        }

        /// Returns the key with the least rank. Fails unless there is exactly one.
        pub fn unique_least<R: Ord>(self, rank: impl FnMut(&K $(, $value_type)?) -> Eval<Option<R>>) -> Eval<K> {
            match self.rank(rank)? {
                (best, false) => Ok(best),
                (_, true) => no_choice(),
            }
        }

        /// Returns the first key with the least rank, and `true` if another key ties with it.
        fn rank<R: Ord>(self, mut rank: impl FnMut(&K $(, $value_type)?) -> Eval<Option<R>>) -> Eval<(K, bool)> {
            let mut best: Option<(R, B)> = None;
            let mut is_tied = false;
            for $item in self.0 {
                let Some(rank) = rank($key.borrow() $(, $value)?)? else {
                    continue;
                };
                match best.as_ref().map_or(Ordering::Less, |(least, _)| rank.cmp(least)) {
                    Ordering::Less => (best, is_tied) = (Some((rank, $key)), false),
                    Ordering::Equal => is_tied = true,
                    Ordering::Greater => {}
                }
            }
            best.map_or_else(no_choice, |(_, key)| Ok((key.borrow().clone(), is_tied)))
        }

        /// Returns the number of keys that pass `test`.
        pub fn count(self, mut test: impl FnMut(&K $(, $value_type)?) -> Eval<bool>) -> Eval<i64> {
            let mut count = 0;
            for $item in self.0 {
                count += i64::from(test($key.borrow() $(, $value)?)?);
            }
            Ok(count)
        }

        /// Returns the set of the keys that pass `test`.
        pub fn filter(self, mut test: impl FnMut(&K $(, $value_type)?) -> Eval<bool>) -> Eval<Set<K>> {
            let mut kept = Set::new();
            for $item in self.0 {
                if test($key.borrow() $(, $value)?)? {
                    kept.insert($key.borrow().clone());
                }
            }
            Ok(kept)
        }

        /// Returns the set of the results of `body`.
        pub fn map<U: Data>(self, mut body: impl FnMut(&K $(, $value_type)?) -> Eval<U>) -> Eval<Set<U>> {
            let mut results = Set::new();
            for $item in self.0 {
                results.insert(body($key.borrow() $(, $value)?)?);
            }
            Ok(results)
        }

        /// Returns the function from each key to the result of `body`.
        pub fn function<U: Data>(self, mut body: impl FnMut(&K $(, $value_type)?) -> Eval<U>) -> Eval<Function<K, U>> {
            let mut entries = Vec::new();
            for $item in self.0 {
                entries.push(($key.borrow().clone(), body($key.borrow() $(, $value)?)?));
            }
            Ok(entries.into_iter().collect())
        }

        /// Returns the sequence of the results of `body`. Fails unless the keys are `1..n`.
        pub fn seq_function<U: Data>(self, mut body: impl FnMut(&K $(, $value_type)?) -> Eval<U>) -> Eval<Seq<U>>
        where
            K: Into<i64>,
        {
            let mut items = Vec::new();
            for $item in self.0 {
                check_position(items.len() as i64 + 1, $key.borrow().clone().into())?;
                items.push(body($key.borrow() $(, $value)?)?);
            }
            Ok(items.into_iter().collect())
        }
    };
}

impl<K: Data, B: Borrow<K>, I: Iterator<Item = B>> Scan<K, I> {
    loops!(key => key);

    pub(super) fn new(keys: I) -> Self {
        Self(keys, PhantomData)
    }

    /// Reverses the direction of the loop.
    pub fn rev(self) -> Scan<K, Rev<I>>
    where
        I: DoubleEndedIterator,
    {
        Scan(self.0.rev(), PhantomData)
    }

    /// Combines each key with the accumulator.
    pub fn fold<A>(self, mut accumulator: A, mut step: impl FnMut(&K, A) -> Eval<A>) -> Eval<A> {
        for key in self.0 {
            accumulator = step(key.borrow(), accumulator)?;
        }
        Ok(accumulator)
    }

    /// Returns `true` if this loop has fewer keys than `other`. Stops at the end of the shorter one.
    pub fn is_shorter_than(mut self, mut other: Scan<K, impl Iterator>) -> bool {
        other.0.any(|_| self.0.next().is_none())
    }
}

impl<'v, K: Data, V: 'v, B: Borrow<K>, I: Iterator<Item = (B, &'v V)>> EntryScan<K, I> {
    loops!((key, value) => key, value: &V);
}
