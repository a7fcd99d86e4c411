//! Asymptotic costs: sums of products of sizes, without coefficients or dominated terms.

use std::collections::BTreeSet;
use std::fmt;

use super::size::{ITEM, KEY};

/// The limits beyond which a cost is stated as unknown.
const MAX_TERMS: usize = 64;
const MAX_DEGREE: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Factor {
    /// The size of the collection at this path, or the magnitude of the integer.
    Size(String),
    /// Any function that is exponential in that size.
    Exponential(String),
    /// A count that is described in words.
    Count(String),
    /// The length of a range that may be any share of the collection at this path.
    Share(String),
    /// The number of calls of this operator, which may visit all of the collection at this path.
    Traversal(String, String),
    /// A placeholder for the size of an accumulator, which shows how one round changes it.
    Accumulator(Marker),
}

/// The identity of an accumulator: the index of its loop's expression, and its position there.
pub(super) type Marker = (usize, usize);

/// An upper bound. The default is a constant.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Cost {
    /// The products, each with sorted factors.
    terms: BTreeSet<Vec<Factor>>,
}

/// The reason why a cost deserves a warning.
#[derive(Clone, Copy)]
pub(super) enum Excess {
    Nested,
    Exponential,
    Branching,
    /// A recursion has exponentially many different calls.
    Search,
    /// A recursion branches through another operator, such as a fold, so no table prevents repeated calls.
    Indirect,
    /// A memoized recursion has an unknown number of different calls.
    Combinations,
    /// A value becomes a part of itself. The cost is its depth.
    Deep,
}

/// Returns `true` if the factors of `small` are a sub-multiset of those of `large`.
fn divides(small: &[Factor], large: &[Factor]) -> bool {
    let mut rest = large.iter();
    small.iter().all(|factor| rest.any(|other| other == factor))
}

impl Cost {
    fn of(factor: Factor) -> Self {
        Self {
            terms: BTreeSet::from([vec![factor]]),
        }
    }

    pub(super) fn size(path: String) -> Self {
        Self::of(Factor::Size(path))
    }

    pub(super) fn count(description: String) -> Self {
        Self::of(Factor::Count(description))
    }

    pub(super) fn unknown() -> Self {
        Self::count("unknown".to_owned())
    }

    pub(super) fn traversal(operator: &str, path: &str) -> Self {
        Self::of(Factor::Traversal(operator.to_owned(), path.to_owned()))
    }

    pub(super) fn accumulator(marker: Marker) -> Self {
        Self::of(Factor::Accumulator(marker))
    }

    /// Replaces or drops each factor.
    fn mapped(&self, replacement: impl Fn(&Factor) -> Option<Factor>) -> Self {
        let mut mapped = Self::default();
        for term in &self.terms {
            let mut term: Vec<_> = term.iter().filter_map(&replacement).collect();
            term.sort();
            if !term.is_empty() {
                mapped.insert(term);
            }
        }
        mapped
    }

    /// Returns the length of a wide range in a collection of this size.
    pub(super) fn share(&self) -> Self {
        self.mapped(|factor| {
            Some(if let Factor::Size(path) = factor {
                Factor::Share(path.clone())
            } else {
                factor.clone()
            })
        })
    }

    /// Drops the placeholders of the loop `site`.
    pub(super) fn unmarked(&self, site: usize) -> Self {
        self.mapped(|factor| {
            (!matches!(factor, Factor::Accumulator(marker) if marker.0 == site))
                .then(|| factor.clone())
        })
    }

    /// Returns `true` if this size is a multiple of the accumulator's.
    pub(super) fn multiplies(&self, marker: Marker) -> bool {
        self.terms
            .iter()
            .any(|term| term.len() > 1 && term.contains(&Factor::Accumulator(marker)))
    }

    /// Adds the size of another collection. There are no coefficients, so a doubled accumulator is recorded as its square.
    pub(super) fn append(&mut self, other: &Self) {
        let shared = other.mapped(|factor| {
            let is_shared = matches!(factor, Factor::Accumulator(_))
                && self.terms.iter().any(|term| term.contains(factor));
            is_shared.then(|| factor.clone())
        });
        self.add(other);
        for term in shared.terms {
            self.insert(vec![term[0].clone(); 2]);
        }
    }

    /// Returns a constant multiple of this size, which differs from it only for an accumulator.
    pub(super) fn scaled(&self) -> Self {
        let mut multiple = self.clone();
        multiple.append(self);
        multiple
    }

    /// Returns the terms that `other` lacks.
    pub(super) fn beyond(&self, other: &Self) -> Self {
        Self {
            terms: &self.terms - &other.terms,
        }
    }

    pub(super) fn power(&self, exponent: usize) -> Self {
        (0..exponent).fold(Self::default(), |product, _| product.times(self))
    }

    pub(super) fn is_constant(&self) -> bool {
        self.terms.is_empty()
    }

    fn insert(&mut self, term: Vec<Factor>) {
        if self.terms.iter().any(|known| divides(&term, known)) {
            return;
        }
        if self.terms.len() >= MAX_TERMS || term.len() > MAX_DEGREE {
            return self.terms.extend(Self::unknown().terms);
        }
        self.terms.retain(|known| !divides(known, &term));
        self.terms.insert(term);
    }

    pub(super) fn add(&mut self, other: &Self) {
        other
            .terms
            .iter()
            .for_each(|term| self.insert(term.clone()));
    }

    pub(super) fn times(&self, other: &Self) -> Self {
        let mut product = self.clone();
        product.add(other);
        for left in &self.terms {
            for right in &other.terms {
                let mut term = [&left[..], right].concat();
                term.sort();
                product.insert(term);
            }
        }
        product
    }

    pub(super) fn exponential(&self) -> Self {
        let raised = |factor: &Factor| match factor {
            Factor::Size(path)
            | Factor::Exponential(path)
            | Factor::Count(path)
            | Factor::Share(path)
            | Factor::Traversal(_, path) => Factor::Exponential(path.clone()),
            Factor::Accumulator(_) => Factor::Exponential("unknown".to_owned()),
        };
        let factors: BTreeSet<_> = self.terms.iter().flatten().map(raised).collect();
        factors
            .into_iter()
            .fold(Self::default(), |product, factor| {
                product.times(&Self::of(factor))
            })
    }

    /// Returns `true` if the cost depends on the size at a path that passes `test`.
    pub(super) fn mentions(&self, test: &dyn Fn(&str) -> bool) -> bool {
        self.terms.iter().flatten().any(|factor| match factor {
            Factor::Size(path)
            | Factor::Exponential(path)
            | Factor::Share(path)
            | Factor::Traversal(_, path) => test(path),
            Factor::Count(_) | Factor::Accumulator(_) => false,
        })
    }

    /// Returns a term that is worse than one pass over the `growing` paths, with the reason.
    pub(super) fn excess(&self, growing: &BTreeSet<String>) -> Option<(Excess, Self)> {
        let is_exponential =
            |factor: &Factor| matches!(factor, Factor::Exponential(path) if growing.contains(path));

        // A scan of each item of a collection is still one pass over the whole. The paths are sorted, so a
        // collection precedes its items.
        let is_nested = |term: &Vec<Factor>| {
            let paths = term.iter().filter_map(|factor| match factor {
                Factor::Size(path) | Factor::Share(path) | Factor::Traversal(_, path) => {
                    growing.get(path)
                }
                Factor::Exponential(_) | Factor::Count(_) | Factor::Accumulator(_) => None,
            });
            let mut paths: Vec<_> = paths.collect();
            paths.sort();

            let is_item = |whole: &String, part: &String| {
                part.strip_prefix(whole)
                    .is_some_and(|rest| rest.starts_with(ITEM) || rest.starts_with(KEY))
            };
            paths.windows(2).any(|pair| !is_item(pair[0], pair[1]))
        };
        self.terms.iter().find_map(|term| {
            let excess = match term.iter().any(is_exponential) {
                true => Excess::Exponential,
                false => is_nested(term).then_some(Excess::Nested)?,
            };
            let terms = BTreeSet::from([term.clone()]);
            Some((excess, Self { terms }))
        })
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let power = |equal: &[Factor]| match (&equal[0], equal.len()) {
            (Factor::Size(path), 1) => format!("|{path}|"),
            (Factor::Size(path), exponent) => format!("|{path}|^{exponent}"),
            (Factor::Exponential(path), _) => format!("exp(|{path}|)"),
            (Factor::Traversal(operator, _), 1) => format!("calls({operator})"),
            (Factor::Traversal(operator, _), exponent) => format!("calls({operator})^{exponent}"),
            (Factor::Share(path), 1) => format!("matches({path})"),
            (Factor::Share(path), exponent) => format!("matches({path})^{exponent}"),
            (Factor::Accumulator(_), _) => "unknown".to_owned(),
            (Factor::Count(text), 1) => text.clone(),
            (Factor::Count(text), exponent) => format!("{text}^{exponent}"),
        };
        let product = |term: &Vec<Factor>| {
            term.chunk_by(Factor::eq)
                .map(power)
                .collect::<Vec<_>>()
                .join(" * ")
        };
        let terms: Vec<_> = self.terms.iter().map(product).collect();

        match terms[..] {
            [] => f.write_str("O(1)"),
            _ => write!(f, "O({})", terms.join(" + ")),
        }
    }
}
