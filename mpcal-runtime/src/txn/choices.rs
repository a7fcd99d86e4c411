//! The sets from which `with (x \in S)` chooses. Domains and ranges are indexed without being built.

use crate::value::{Data, Eval, EvalError, Function, Seq, Set};

/// An ordered set whose elements can be found by rank in logarithmic time, and which is cheap to clone.
pub trait Choices: Clone + Default + Send + 'static {
    /// The type of the elements.
    type Element: Data;

    /// Returns the number of elements.
    fn count(&self) -> usize;

    /// Returns the element that is greater than exactly `rank` others.
    fn at_rank(&self, rank: usize) -> Option<Self::Element>;

    /// Returns `true` if the set has `element`.
    fn has(&self, element: &Self::Element) -> bool;

    /// Visits at least the elements that only one of the two versions has. For a domain, it also visits the keys whose
    /// values differ.
    fn each_change(&self, earlier: &Self, visit: &mut dyn FnMut(&Self::Element));
}

impl<T: Data> Choices for Set<T> {
    type Element = T;

    fn count(&self) -> usize {
        self.len()
    }

    fn at_rank(&self, rank: usize) -> Option<T> {
        self.iter().nth(rank).cloned()
    }

    fn has(&self, element: &T) -> bool {
        self.contains(element)
    }

    fn each_change(&self, earlier: &Self, visit: &mut dyn FnMut(&T)) {
        self.changed_keys(earlier, visit);
    }
}

/// Returns `DOMAIN function`.
pub fn domain<K: Data, V: Data>(
    function: &Function<K, V>,
) -> impl Choices<Element = K> + use<K, V> {
    Domain(function.clone())
}

#[derive(Clone, Default)]
struct Domain<F>(F);

impl<K: Data, V: Data> Choices for Domain<Function<K, V>> {
    type Element = K;

    fn count(&self) -> usize {
        self.0.len()
    }

    fn at_rank(&self, rank: usize) -> Option<K> {
        self.0.iter().nth(rank).map(|(key, _)| key)
    }

    fn has(&self, key: &K) -> bool {
        self.0.get(key).is_some()
    }

    fn each_change(&self, earlier: &Self, visit: &mut dyn FnMut(&K)) {
        self.0.changed_keys(&earlier.0, visit);
    }
}

/// Returns `DOMAIN sequence`.
pub fn indices<T: Data>(sequence: &Seq<T>) -> impl Choices<Element = i64> + use<T> {
    Interval {
        first: 1,
        count: sequence.len(),
    }
}

/// Returns `first..last`.
///
/// # Errors
/// Fails if the number of elements does not fit into a `usize`.
pub fn range(first: i64, last: i64) -> Eval<impl Choices<Element = i64>> {
    let count = (i128::from(last) - i128::from(first) + 1).max(0);
    let count = usize::try_from(count)
        .map_err(|_| EvalError(format!("{first}..{last} is too large to choose from")))?;
    Ok(Interval { first, count })
}

#[derive(Clone, Default)]
struct Interval {
    first: i64,
    count: usize,
}

impl Interval {
    /// Returns the first element and the successor of the last one, which may exceed an `i64`.
    fn bounds(&self) -> (i128, i128) {
        let start = i128::from(self.first);
        (start, start + self.count as i128)
    }

    /// Iterates over the elements that `other` lacks.
    fn without(&self, other: &Self) -> impl Iterator<Item = i64> + use<> {
        let (start, end) = self.bounds();
        let (other_start, other_end) = other.bounds();

        let below = start..end.min(other_start);
        let above = start.max(other_end)..end;
        below.chain(above).map(|element| element as i64)
    }
}

impl Choices for Interval {
    type Element = i64;

    fn count(&self) -> usize {
        self.count
    }

    fn at_rank(&self, rank: usize) -> Option<i64> {
        (rank < self.count).then(|| self.first.wrapping_add_unsigned(rank as u64))
    }

    fn has(&self, element: &i64) -> bool {
        let (start, end) = self.bounds();
        (start..end).contains(&i128::from(*element))
    }

    fn each_change(&self, earlier: &Self, visit: &mut dyn FnMut(&i64)) {
        for element in self.without(earlier).chain(earlier.without(self)) {
            visit(&element);
        }
    }
}
