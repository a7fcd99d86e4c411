//! Native operators of the community modules, and updates of collections.

use crate::operators::{MAX_ELEMENTS, no_choice};
use crate::{Data, Eval, Function, Seq, Set, fail};

/// Evaluates `SetToSeq(set)`: the elements in ascending order.
#[must_use]
pub fn set_to_seq<T: Data>(set: &Set<T>) -> Seq<T> {
    set.iter().cloned().collect()
}

/// Evaluates `FlattenSeq(parts)`.
#[must_use]
pub fn flatten_seq<T: Data>(parts: &Seq<Seq<T>>) -> Seq<T> {
    parts.iter().flat_map(Seq::iter).cloned().collect()
}

/// Evaluates `ToBag` of a sequence with these `items`.
#[must_use]
pub fn to_bag<'s, T: Data>(items: impl Iterator<Item = &'s T>) -> Function<T, i64> {
    let mut bag = Function::new();
    for item in items {
        match bag.get_mut(item) {
            Some(count) => *count += 1,
            None => bag.insert(item.clone(), 1),
        }
    }
    bag.assume_positive();
    bag
}

/// Evaluates `LongestCommonPrefix(sequences)`. Fails if the set is empty.
pub fn longest_common_prefix<T: Data>(sequences: &Set<Seq<T>>) -> Eval<Seq<T>> {
    let Some(first) = sequences.iter().next() else {
        return no_choice();
    };
    let lengths = sequences.iter().map(|other| first.common_prefix(other));
    Ok(first.part(0, lengths.fold(first.len(), usize::min)))
}

/// Evaluates `kSubset(size, set)`. Fails if there are more than 2^24 such subsets.
pub fn k_subset<T: Data>(size: i64, set: &Set<T>) -> Eval<Set<Set<T>>> {
    let elements: Vec<_> = set.iter().collect();
    let Some(size) = usize::try_from(size)
        .ok()
        .filter(|size| *size <= elements.len())
    else {
        return Ok(Set::new());
    };
    let spare_count = elements.len() - size;

    let mut subset_count = 1;
    for taken in 0..size.min(spare_count) as u64 {
        subset_count = subset_count * (elements.len() as u64 - taken) / (taken + 1);
        if subset_count > MAX_ELEMENTS {
            return fail(format!(
                "kSubset is too large to enumerate: it has more than {MAX_ELEMENTS} elements"
            ));
        }
    }

    // Each round advances the last position that can still move, and packs the later ones behind it.
    let mut subsets = Set::new();
    let mut positions: Vec<_> = (0..size).collect();
    loop {
        subsets.insert(
            positions
                .iter()
                .map(|position| elements[*position].clone())
                .collect(),
        );
        let Some(moved) = (0..size).rfind(|index| positions[*index] < spare_count + index) else {
            return Ok(subsets);
        };
        let start = positions[moved] + 1;
        positions.splice(moved.., start..start + size - moved);
    }
}

/// Returns the function whose entries are `pairs`. Fails like `AntiFunction` if two pairs have the same key.
pub fn from_pairs<K: Data, V: Data>(pairs: &Set<(K, V)>) -> Eval<Function<K, V>> {
    let function: Function<K, V> = pairs.iter().cloned().collect();
    if function.len() < pairs.len() {
        return no_choice();
    }
    Ok(function)
}

/// Evaluates `set \ {element}`.
#[must_use]
pub fn without_element<T: Data>(set: &Set<T>, element: &T) -> Set<T> {
    let mut rest = set.clone();
    rest.remove(element);
    rest
}

/// Returns `function` without its entry at `key`.
#[must_use]
pub fn without_key<K: Data, V: Data>(mut function: Function<K, V>, key: &K) -> Function<K, V> {
    function.remove(key);
    function
}

/// Replaces the items of `sequence` at the indices that `items` defines.
pub fn with_items<T: Data>(mut sequence: Seq<T>, items: &Function<i64, T>) -> Eval<Seq<T>> {
    for (index, item) in items.iter() {
        *sequence.at_mut(index)? = item.clone();
    }
    Ok(sequence)
}

/// Evaluates `SortSeq(sequence, less)` where `less` is an order, such as `<` or `<=` on a key.
///
/// Ties end up as in TLC's insertion sort: a later item moves before an earlier one exactly if it is `less`. The
/// standard library's sorts allow neither `<=` nor a failure.
pub fn merge_sort<T: Data>(
    sequence: &Seq<T>,
    mut less: impl FnMut(&T, &T) -> Eval<bool>,
) -> Eval<Seq<T>> {
    let mut runs: Vec<&T> = sequence.iter().collect();
    let mut width = 1;
    while width < runs.len() {
        let mut merged = Vec::with_capacity(runs.len());
        for pair in runs.chunks(2 * width) {
            let (mut earlier, mut later) = pair.split_at(width.min(pair.len()));
            while let (Some(first), Some(second)) = (earlier.first(), later.first()) {
                let source = if less(second, first)? {
                    &mut later
                } else {
                    &mut earlier
                };
                merged.push(source[0]);
                *source = &source[1..];
            }
            merged.extend(earlier.iter().chain(later));
        }
        runs = merged;
        width *= 2;
    }
    Ok(runs.into_iter().cloned().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operators::{filter, power_set, sort_seq};

    #[test]
    fn merge_sort_orders_ties_like_insertion_sort() {
        let mut random = fastrand::Rng::with_seed(1);
        for length in 0..40 {
            let items: Seq<(i64, i64)> = (0..length).map(|id| (random.i64(0..5), id)).collect();
            for compare in [i64::lt, i64::le, i64::gt, i64::ge] {
                let less = |a: &(i64, i64), b: &(i64, i64)| Ok(compare(&a.0, &b.0));
                assert_eq!(merge_sort(&items, less), sort_seq(&items, less));
            }
        }
    }

    #[test]
    fn k_subset_selects_from_the_power_set() {
        let set: Set<i64> = (1..=6).collect();
        let all = power_set(&set).expect("the set is small");
        for size in -1..=7 {
            assert_eq!(
                k_subset(size, &set),
                filter(&all, |subset| Ok(subset.len() as i64 == size))
            );
        }
        assert!(k_subset(50, &(1..=100_i64).collect()).is_err());
    }
}
