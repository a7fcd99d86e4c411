//! Searches of power sets, function sets and products, which build one element at a time, in ascending order.

use std::iter::{once, successors};

use super::Scan;
use crate::operators::integers::MAX_ELEMENTS;
use crate::{Data, Eval, Function, Set, fail};

/// The elements of a set that is not built.
#[derive(Debug)]
pub struct Stream<I>(I);

/// A search of a [`Stream`]. It fails instead of trying more than 2^24 elements.
#[derive(Debug)]
pub struct StreamSearch<I>(I);

/// Returns the elements of `low..high`.
pub fn stream_range(low: i64, high: i64) -> Stream<impl Iterator<Item = i64>> {
    Stream(low..=high)
}

/// Returns the elements of `SUBSET base`.
pub fn stream_subsets<T: Data>(base: &Set<T>) -> Stream<impl Iterator<Item = Set<T>> + use<T>> {
    let elements: Vec<_> = base.iter().cloned().collect();
    let count = elements.len();

    // Each step advances the last position that can still move, and packs the later ones behind it.
    let choices = successors(Some(Vec::new()), move |positions: &Vec<usize>| {
        let size = positions.len();
        let Some(moved) = (0..size).rfind(|at| positions[*at] < count - size + at) else {
            return (size < count).then(|| (0..=size).collect());
        };
        let kept = positions[..moved].iter().copied();
        Some(kept.chain(positions[moved] + 1..).take(size).collect())
    });
    Stream(choices.map(move |positions| positions.iter().map(|at| elements[*at].clone()).collect()))
}

/// Returns the elements of `[domain -> range]`.
pub fn stream_functions<K: Data, V: Data>(
    domain: &Set<K>,
    range: &Set<V>,
) -> Stream<impl Iterator<Item = Function<K, V>> + use<K, V>> {
    let keys: Vec<_> = domain.iter().cloned().collect();
    let values: Vec<_> = range.iter().cloned().collect();
    let radix = values.len();

    let first = (keys.is_empty() || radix > 0).then(|| vec![0; keys.len()]);
    let choices = successors(first, move |digits: &Vec<usize>| {
        let raised = digits.iter().rposition(|digit| digit + 1 < radix)?;
        let mut next = digits.clone();
        next[raised] += 1;
        next[raised + 1..].fill(0);
        Some(next)
    });
    Stream(choices.map(move |digits| {
        let chosen = digits.iter().map(|digit| values[*digit].clone());
        keys.iter().cloned().zip(chosen).collect()
    }))
}

/// Returns the product of no sets, to which [`Stream::times`] adds factors.
pub fn stream_product() -> Stream<impl Iterator<Item = ()>> {
    Stream(once(()))
}

impl<T: Clone, I: Iterator<Item = T>> Stream<I> {
    /// Pairs each element with each element of `factor`.
    pub fn times<U: Data>(
        self,
        factor: &Set<U>,
    ) -> Stream<impl Iterator<Item = (T, U)> + use<U, T, I>> {
        let items: std::rc::Rc<[U]> = factor.iter().cloned().collect();

        // An empty factor must not cost a pass over the others.
        let prefixes = (!items.is_empty()).then_some(self.0).into_iter().flatten();
        Stream(prefixes.flat_map(move |prefix| {
            let items = items.clone();
            (0..items.len()).map(move |at| (prefix.clone(), items[at].clone()))
        }))
    }

    /// Starts a search. `convert` gives each element the type of the bound name.
    pub fn search<K: Data>(
        self,
        mut convert: impl FnMut(T) -> Eval<K>,
    ) -> StreamSearch<impl Iterator<Item = Eval<K>>> {
        StreamSearch(self.0.zip(0..).map(move |(element, tried_count): (T, u64)| {
            if tried_count == MAX_ELEMENTS {
                return fail(format!(
                    "the set is too large to enumerate: its first {MAX_ELEMENTS} elements do not decide the result"
                ));
            }
            convert(element)
        }))
    }
}

impl<K: Data, I: Iterator<Item = Eval<K>>> StreamSearch<I> {
    /// Runs `search` on the elements, and fails if it reaches one that has no value.
    fn run<R>(
        self,
        search: impl FnOnce(Scan<K, &mut dyn Iterator<Item = K>>) -> Eval<R>,
    ) -> Eval<R> {
        let mut failure = None;
        let result = {
            let mut elements = self
                .0
                .map_while(|element| element.map_err(|error| failure = Some(error)).ok());
            let elements: &mut dyn Iterator<Item = K> = &mut elements;
            search(Scan::new(elements))
        };
        failure.map_or(result, Err)
    }

    /// Evaluates `\E`.
    pub fn exists(self, test: impl FnMut(&K) -> Eval<bool>) -> Eval<bool> {
        self.run(|scan| scan.exists(test))
    }

    /// Evaluates `\A`.
    pub fn for_all(self, test: impl FnMut(&K) -> Eval<bool>) -> Eval<bool> {
        self.run(|scan| scan.for_all(test))
    }

    /// See [`Scan::choose`].
    pub fn choose(self, test: impl FnMut(&K) -> Eval<bool>) -> Eval<K> {
        self.run(|scan| scan.choose(test))
    }

    /// See [`Scan::least`].
    pub fn least<R: Ord>(self, rank: impl FnMut(&K) -> Eval<Option<R>>) -> Eval<K> {
        self.run(|scan| scan.least(rank))
    }

    /// See [`Scan::unique_least`].
    pub fn unique_least<R: Ord>(self, rank: impl FnMut(&K) -> Eval<Option<R>>) -> Eval<K> {
        self.run(|scan| scan.unique_least(rank))
    }
}
