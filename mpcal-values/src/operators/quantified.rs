//! Bounded quantifiers, `CHOOSE`, set comprehensions and Cartesian products.

use crate::{Data, Eval, Set, fail};

/// Evaluates `\A x \in set : test(x)`.
pub fn for_all<T: Data>(set: &Set<T>, mut test: impl FnMut(&T) -> Eval<bool>) -> Eval<bool> {
    for x in set.iter() {
        if !test(x)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Evaluates `\E x \in set : test(x)`.
pub fn exists<T: Data>(set: &Set<T>, mut test: impl FnMut(&T) -> Eval<bool>) -> Eval<bool> {
    for x in set.iter() {
        if test(x)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Evaluates `CHOOSE x \in set : test(x)`. Returns the smallest matching element, so equal sets yield the same choice.
/// Fails if no element matches.
pub fn choose<T: Data>(set: &Set<T>, mut test: impl FnMut(&T) -> Eval<bool>) -> Eval<T> {
    for x in set.iter() {
        if test(x)? {
            return Ok(x.clone());
        }
    }
    no_choice()
}

pub(super) fn no_choice<T>() -> Eval<T> {
    fail("CHOOSE: no element satisfies the predicate")
}

/// Evaluates `{x \in set : test(x)}`.
pub fn filter<T: Data>(set: &Set<T>, mut test: impl FnMut(&T) -> Eval<bool>) -> Eval<Set<T>> {
    let mut kept = Vec::new();
    let mut dropped = Vec::new();
    for x in set.iter() {
        if test(x)? {
            kept.push(x);
        } else {
            dropped.push(x);
        }
    }

    // A result that shares most of the set's storage is cheap to compare with it and to log.
    if dropped.len() * 8 < kept.len() {
        let mut rest = set.clone();
        dropped.into_iter().for_each(|x| rest.remove(x));
        return Ok(rest);
    }
    Ok(kept.into_iter().cloned().collect())
}

/// Evaluates `{value(x) : x \in set}`.
pub fn map<T: Data, U: Data>(set: &Set<T>, mut value: impl FnMut(&T) -> Eval<U>) -> Eval<Set<U>> {
    let mut values = Set::new();
    for x in set.iter() {
        values.insert(value(x)?);
    }
    Ok(values)
}

/// A tuple of two to eight sets, the factors of a Cartesian product.
pub trait Factors {
    /// The element type of the product.
    type Tuple: Data;

    /// Returns the Cartesian product of the sets.
    fn product(self) -> Set<Self::Tuple>;
}

/// Evaluates the Cartesian product `r \X s \X …`.
///
/// # Panics
/// If the product has more than 2^30 tuples, or does not fit in memory. The panic fails the step.
#[must_use]
pub fn product<F: Factors>(factors: F) -> Set<F::Tuple> {
    factors.product()
}

/// The size of the largest product. Released signatures make products infallible, so only hopeless ones are refused.
const MAX_TUPLES: usize = 1 << 30;

/// Allocates the tuples of a product at once, because growing past the available memory would abort the process.
fn allocate_tuples<T>(sizes: &[usize]) -> Vec<T> {
    let count = sizes.iter().copied().fold(1, usize::saturating_mul);
    let mut tuples = Vec::new();
    assert!(
        count <= MAX_TUPLES && tuples.try_reserve_exact(count).is_ok(),
        "the product of sets with {sizes:?} elements is too large to enumerate"
    );
    tuples
}

macro_rules! factors {
    ($($name:ident $set:ident $item:ident),+) => {
        impl<$($name: Data),+> Factors for ($(&Set<$name>,)+) {
            type Tuple = ($($name,)+);

            fn product(self) -> Set<Self::Tuple> {
                let ($($set,)+) = self;
                let mut tuples = allocate_tuples(&[$($set.len()),+]);
                factors!(@each tuples, ($($item)+), $($set $item)+);
                tuples.into_iter().collect()
            }
        }
    };
    (@each $tuples:ident, ($($all:ident)+), ) => {
        $tuples.push(($($all.clone(),)+));
    };
    (@each $tuples:ident, ($($all:ident)+), $set:ident $item:ident $($rest:ident)*) => {
        for $item in $set.iter() {
            factors!(@each $tuples, ($($all)+), $($rest)*);
        }
    };
}

factors!(A r a, B s b);
factors!(A r a, B s b, C t c);
factors!(A r a, B s b, C t c, D u d);
factors!(A r a, B s b, C t c, D u d, E v e);
factors!(A r a, B s b, C t c, D u d, E v e, F w f);
factors!(A r a, B s b, C t c, D u d, E v e, F w f, G x g);
factors!(A r a, B s b, C t c, D u d, E v e, F w f, G x g, H y h);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic = "the product of sets with [2000, 2000, 2000] elements is too large"]
    fn a_huge_product_is_refused_before_it_is_built() {
        let side: Set<i64> = (0..2000).collect();
        let _ = product((&side, &side, &side));
    }
}
