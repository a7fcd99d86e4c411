//! The operators of the `Bags` module. A bag (multiset) is a function from each element to its number of copies.

use super::integers::{MAX_ELEMENTS, add};
use crate::{Data, Eval, Function, Set, fail};

/// A multiset, as a function from each element to its number of copies.
type Bag<T> = Function<T, i64>;

/// Evaluates `IsABag(b)`: `true` if every count is positive.
#[must_use]
pub fn is_a_bag<T: Data>(b: &Bag<T>) -> bool {
    b.iter().all(|(_, n)| *n > 0)
}

/// Evaluates `BagToSet(b)`: the set of distinct elements of the bag.
#[must_use]
pub fn bag_to_set<T: Data>(b: &Bag<T>) -> Set<T> {
    b.domain()
}

/// Evaluates `SetToBag(s)`: the bag with one copy of each element of the set.
#[must_use]
pub fn set_to_bag<T: Data>(s: &Set<T>) -> Bag<T> {
    let mut bag: Bag<T> = s.iter().map(|x| (x.clone(), 1)).collect();
    bag.assume_positive();
    bag
}

/// Evaluates `CopiesIn(x, b)`: the number of copies of `x` in the bag.
#[must_use]
pub fn copies_in<T: Data>(x: &T, b: &Bag<T>) -> i64 {
    b.get(x).copied().unwrap_or(0)
}

/// Evaluates `BagIn(x, b)`: `true` if the bag contains `x`.
#[must_use]
pub fn bag_in<T: Data>(x: &T, b: &Bag<T>) -> bool {
    copies_in(x, b) > 0
}

/// Evaluates `a (+) b`: the sum of two bags. Fails if a count overflows.
pub fn bag_plus<T: Data>(a: &Bag<T>, b: &Bag<T>) -> Eval<Bag<T>> {
    let (small, large) = if a.len() < b.len() { (a, b) } else { (b, a) };
    let mut sum = large.clone();

    // A bag that grows from nothing tracks its counts, so that its first subtraction need not scan them.
    if sum.len() <= 1 && is_a_bag(&sum) {
        sum.assume_positive();
    }
    for (x, n) in small.iter() {
        sum.insert(x.clone(), add(copies_in(&x, large), *n)?);
    }
    Ok(sum)
}

/// Evaluates `a (-) b`: the bag `a` without the copies in `b`.
#[must_use]
pub fn bag_minus<T: Data>(a: &Bag<T>, b: &Bag<T>) -> Bag<T> {
    let left = |x: &T, n: i64| n.saturating_sub(copies_in(x, b));

    // Unless `a` has invalid counts to drop, only the keys of `b` can change.
    let affected = if b.len() < a.len() && a.is_known_positive() {
        b
    } else {
        a
    };
    let mut rest = a.clone();
    for x in affected.key_set().iter() {
        let Some(&count) = a.get(x) else { continue };
        match left(x, count) {
            ..=0 => rest.remove(x),
            remaining if remaining == count => {}
            remaining => rest.insert(x.clone(), remaining),
        }
    }
    rest.assume_positive();
    rest
}

/// Evaluates `BagUnion(s)`: the sum of a set of bags. Fails if a count overflows.
pub fn bag_union<T: Data>(s: &Set<Bag<T>>) -> Eval<Bag<T>> {
    s.iter().try_fold(Bag::new(), |all, b| bag_plus(&all, b))
}

/// Evaluates `a \sqsubseteq b`: `true` if `b` has at least as many copies of each element as `a`.
#[must_use]
pub fn bag_subset_eq<T: Data>(a: &Bag<T>, b: &Bag<T>) -> bool {
    a.iter().all(|(x, n)| *n <= copies_in(&x, b))
}

/// Evaluates `SubBag(b)`: the set of all sub-bags. Fails if there are more than 2^24.
pub fn sub_bag<T: Data>(b: &Bag<T>) -> Eval<Set<Bag<T>>> {
    let mut all = vec![Bag::new()];
    for (x, n) in b.iter() {
        let counts = u64::try_from(n.saturating_add(1)).unwrap_or(0);
        if (all.len() as u64).saturating_mul(counts) > MAX_ELEMENTS {
            return fail(format!(
                "SubBag is too large to enumerate: it has more than {MAX_ELEMENTS} elements"
            ));
        }
        let with = |sub: &Bag<T>, count: i64| {
            let mut sub = sub.clone();
            if count > 0 {
                sub.insert(x.clone(), count);
            }
            sub
        };
        all = all
            .iter()
            .flat_map(|sub| (0..=*n).map(move |count| with(sub, count)))
            .collect();
    }
    Ok(all.into_iter().collect())
}

/// Evaluates `BagOfAll(value, b)`: the bag that results from applying `value` to each copy in `b`.
pub fn bag_of_all<T: Data, U: Data>(
    b: &Bag<T>,
    mut value: impl FnMut(&T) -> Eval<U>,
) -> Eval<Bag<U>> {
    let mut all = Bag::new();
    for (x, n) in b.iter() {
        let y = value(&x)?;
        let sum = add(copies_in(&y, &all), *n)?;
        all.insert(y, sum);
    }
    Ok(all)
}

/// Evaluates `BagCardinality(b)`: the total number of copies in the bag.
pub fn bag_cardinality<T: Data>(b: &Bag<T>) -> Eval<i64> {
    b.iter().try_fold(0, |sum, (_, n)| add(sum, *n))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bag(items: &[(i64, i64)]) -> Bag<i64> {
        items.iter().copied().collect()
    }

    #[test]
    fn bags_count() {
        let a = bag(&[(1, 2), (2, 1)]);
        let b = bag(&[(1, 1), (3, 4)]);
        assert_eq!(bag_plus(&a, &b), Ok(bag(&[(1, 3), (2, 1), (3, 4)])));
        assert_eq!(bag_minus(&a, &b), bag(&[(1, 1), (2, 1)]));
        assert_eq!(bag_minus(&a, &a), Bag::new());
        assert_eq!(
            (copies_in(&1, &a), copies_in(&9, &a), bag_cardinality(&a)),
            (2, 0, Ok(3))
        );
        assert!(bag_subset_eq(&bag(&[(1, 1)]), &a) && !bag_subset_eq(&b, &a));
        assert_eq!(sub_bag(&a).map(|s| s.len()), Ok(6));
        assert_eq!(bag_of_all(&a, |_| Ok(7)), Ok(bag(&[(7, 3)])));
        assert_eq!(
            bag_union(&[a.clone(), b].into_iter().collect()),
            Ok(bag(&[(1, 3), (2, 1), (3, 4)]))
        );
        assert!(bag_in(&1, &a) && !bag_in(&1, &bag(&[(1, 0)])));
        assert!(is_a_bag(&a) && !is_a_bag(&bag(&[(1, 0)])));
    }

    #[test]
    fn subtraction_drops_the_invalid_counts_of_any_edit() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut a = bag(&[]);
        for _ in 0..5_000 {
            let key = rng.i64(0..20);
            let count = rng.i64(-1..4);
            match rng.usize(..5) {
                0 | 1 => a.insert(key, count),
                2 => *a.get_mut(&key).unwrap_or(&mut 0) = count,
                3 => a.remove(&key),
                _ => {
                    let b = bag(&[(key, count)]);
                    let counts = a.iter().map(|(x, n)| (x, n - copies_in(&x, &b)));
                    let expected: Bag<i64> = counts.filter(|(_, n)| *n > 0).collect();
                    a = bag_minus(&a, &b);
                    assert_eq!(a, expected);
                }
            }
        }
    }

    #[test]
    fn a_large_bag_is_not_enumerated() {
        assert!(sub_bag(&bag(&[(1, i64::MAX)])).is_err());
        assert!(bag_plus(&bag(&[(1, i64::MAX)]), &bag(&[(1, 1)])).is_err());
    }
}
