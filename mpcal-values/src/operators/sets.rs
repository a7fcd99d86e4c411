//! Set operators, and equality of dynamic values.

use super::integers::MAX_ELEMENTS;
use crate::{Data, Eval, Function, Set, Value, fail};

/// Returns the set `BOOLEAN`, which is `{FALSE, TRUE}`.
#[must_use]
pub fn booleans() -> Set<bool> {
    [false, true].into_iter().collect()
}

/// Evaluates `s \cup t`: the union of two sets.
#[must_use]
pub fn union<T: Data>(s: &Set<T>, t: &Set<T>) -> Set<T> {
    s.union(t)
}

/// Evaluates `s \cap t`: the intersection of two sets.
#[must_use]
pub fn intersection<T: Data>(s: &Set<T>, t: &Set<T>) -> Set<T> {
    s.intersection(t)
}

/// Evaluates `s \ t`: the elements of `s` that are not in `t`.
#[must_use]
pub fn difference<T: Data>(s: &Set<T>, t: &Set<T>) -> Set<T> {
    s.difference(t)
}

/// Evaluates `s \subseteq t`.
#[must_use]
pub fn subset_eq<T: Data>(s: &Set<T>, t: &Set<T>) -> bool {
    s.len() <= t.len() && s.iter().all(|x| t.contains(x))
}

/// Evaluates `Cardinality(s)`.
#[must_use]
pub fn cardinality<T: Data>(s: &Set<T>) -> i64 {
    s.len() as i64
}

/// Evaluates `IsFiniteSet(s)`, which is always `true` because a [`Set`] is finite.
#[must_use]
pub fn is_finite_set<T: Data>(_: &Set<T>) -> bool {
    true
}

/// Evaluates `SUBSET s`: the power set. Fails if `s` has more than 20 elements.
pub fn power_set<T: Data>(s: &Set<T>) -> Eval<Set<Set<T>>> {
    if s.len() > 20 {
        return fail(format!(
            "SUBSET is too large to enumerate: the set has {} elements, the limit is 20",
            s.len()
        ));
    }
    let items: Vec<&T> = s.iter().collect();
    let subset = |bits: u32| {
        (0..items.len())
            .filter(|i| bits & (1 << i) != 0)
            .map(|i| items[i].clone())
            .collect()
    };
    Ok((0..1u32 << items.len()).map(subset).collect())
}

/// Evaluates `UNION s`: the union of a set of sets.
#[must_use]
pub fn big_union<T: Data>(s: &Set<Set<T>>) -> Set<T> {
    s.iter().fold(Set::new(), |all, t| union(&all, t))
}

/// Evaluates `[s -> t]`: the set of all functions from `s` to `t`. Fails if there are more than 2^24.
pub fn function_set<K: Data, V: Data>(s: &Set<K>, t: &Set<V>) -> Eval<Set<Function<K, V>>> {
    if s.iter()
        .fold(1_u64, |count, _| count.saturating_mul(t.len() as u64))
        > MAX_ELEMENTS
    {
        return fail(format!(
            "set of functions is too large to enumerate: it has {}^{} elements",
            t.len(),
            s.len()
        ));
    }
    let mut all = vec![Function::new()];
    for key in s.iter() {
        all = all
            .iter()
            .flat_map(|f| {
                t.iter().map(move |value| {
                    let mut longer = f.clone();
                    longer.insert(key.clone(), value.clone());
                    longer
                })
            })
            .collect();
    }
    Ok(all.into_iter().collect())
}

/// Evaluates `Permutations(s)`: the set of all bijections from `s` to itself. Fails if `s` has more than 8 elements.
pub fn permutations<T: Data>(s: &Set<T>) -> Eval<Set<Function<T, T>>> {
    if s.len() > 8 {
        return fail(format!(
            "Permutations is too large to enumerate: the set has {} elements, the limit is 8",
            s.len()
        ));
    }
    let items: Vec<T> = s.iter().cloned().collect();
    let mut found = Set::new();
    permute(&mut items.clone(), 0, &mut |order| {
        found.insert(items.iter().cloned().zip(order.iter().cloned()).collect());
    });
    Ok(found)
}

/// Generates all permutations of `items[from..]` in place, and calls `visit` with the whole of `items` for each
/// permutation.
fn permute<T: Clone>(items: &mut Vec<T>, from: usize, visit: &mut impl FnMut(&[T])) {
    if from == items.len() {
        return visit(items);
    }
    for i in from..items.len() {
        items.swap(from, i);
        permute(items, from + 1, visit);
        items.swap(from, i);
    }
}

/// Evaluates `a = b` for dynamic values. Fails if TLC cannot compare them.
pub fn equal(a: &Value, b: &Value) -> Eval<bool> {
    a.equal(b)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(items: impl IntoIterator<Item = i64>) -> Set<i64> {
        items.into_iter().collect()
    }

    #[test]
    fn set_operators() {
        assert_eq!(union(&set(1..=2), &set(2..=3)), set(1..=3));
        assert_eq!(intersection(&set(1..=2), &set(2..=3)), set([2]));
        assert_eq!(difference(&set(1..=5), &set(2..=3)), set([1, 4, 5]));
        assert_eq!(power_set(&set(1..=3)).map(|s| s.len()), Ok(8));
        assert_eq!(
            big_union(&[set([1]), set([2, 3])].into_iter().collect()),
            set(1..=3)
        );
        assert_eq!(
            function_set(&set(1..=2), &set(1..=3)).map(|s| s.len()),
            Ok(9)
        );
        assert_eq!(permutations(&set(1..=3)).map(|s| s.len()), Ok(6));
    }

    #[test]
    fn values_tlc_refuses_to_compare_are_an_error() {
        assert!(equal(&Value::Int(1), &Value::Bool(true)).is_err());
        assert_eq!(equal(&Value::DEFAULT_INIT, &Value::Bool(true)), Ok(false));
    }
}
