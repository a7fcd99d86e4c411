//! The simplifying constructors of integer terms. Sums are normalized, so that index offsets cancel.

use std::ops::{Add, Mul, Sub};

use super::{Formula, Op, Sort};

impl Add for Formula {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self::linear(&[1, 1], &[self, other], 0)
    }
}

impl Sub for Formula {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self::linear(&[1, -1], &[self, other], 0)
    }
}

impl Mul for Formula {
    type Output = Self;

    fn mul(self, other: Self) -> Self {
        match (self.as_int(), other.as_int()) {
            (Some(factor), _) => Self::linear(&[factor], &[other], 0),
            (_, Some(factor)) => Self::linear(&[factor], &[self], 0),
            (None, None) => Self::new(Op::Multiply, vec![self, other], Sort::Int),
        }
    }
}

/// Flattens a linear combination and collects its like terms. Returns `None` on overflow.
fn normalize(factors: &[i128], terms: &[Formula], mut constant: i128) -> Option<Formula> {
    let mut summands: Vec<(i128, Formula)> = Vec::new();
    for (factor, term) in factors.iter().zip(terms) {
        let node = term.node();
        let mut expansion = vec![(1, *term)];
        if let Op::Sum(coefficients, offset) = &node.op {
            constant = constant.checked_add(factor.checked_mul(*offset)?)?;
            expansion = coefficients
                .iter()
                .copied()
                .zip(node.operands.iter().copied())
                .collect();
        }

        for (coefficient, atom) in expansion {
            let coefficient = factor.checked_mul(coefficient)?;
            match summands.iter_mut().find(|(_, known)| *known == atom) {
                Some((total, _)) => *total = total.checked_add(coefficient)?,
                None => summands.push((coefficient, atom)),
            }
        }
    }

    summands.retain(|(coefficient, _)| *coefficient != 0);
    if let ([(1, only)], 0) = (&summands[..], constant) {
        return Some(*only);
    }
    let (coefficients, atoms) = summands.into_iter().unzip();
    Some(Formula::new(
        Op::Sum(coefficients, constant),
        atoms,
        Sort::Int,
    ))
}

impl Formula {
    pub(crate) fn int(value: i128) -> Self {
        Self::new(Op::Sum(Vec::new(), value), Vec::new(), Sort::Int)
    }

    pub(crate) fn count(value: usize) -> Self {
        Self::int(value as i128)
    }

    pub(crate) fn as_int(self) -> Option<i128> {
        let node = self.node();
        let Op::Sum(_, constant) = node.op else {
            return None;
        };
        node.operands.is_empty().then_some(constant)
    }

    pub(super) fn linear(factors: &[i128], terms: &[Self], constant: i128) -> Self {
        normalize(factors, terms, constant).unwrap_or_else(|| {
            Self::new(
                Op::Sum(factors.to_vec(), constant),
                terms.to_vec(),
                Sort::Int,
            )
        })
    }

    pub(crate) fn plus(self, offset: i128) -> Self {
        Self::linear(&[1], &[self], offset)
    }

    /// Returns the number of `conditions` that hold.
    pub(crate) fn count_true(conditions: impl IntoIterator<Item = Self>) -> Self {
        let indicator = |condition: Self| condition.select(Self::int(1), Self::int(0));
        let terms: Vec<_> = conditions.into_iter().map(indicator).collect();
        Self::linear(&vec![1; terms.len()], &terms, 0)
    }

    /// Returns the maximum of the term and 0.
    pub(crate) fn natural(self) -> Self {
        match self.as_int() {
            Some(value) => Self::int(value.max(0)),
            None if self.node().is_natural => self,
            None => Self::new(Op::Natural, vec![self], Sort::Int),
        }
    }

    pub(crate) fn at_most(self, other: Self) -> Self {
        if (other - self).node().is_natural {
            return true.into();
        }
        if (self - other).plus(-1).node().is_natural {
            return false.into();
        }

        self.test_branches(other, |branch| branch.at_most(other))
            .or_else(|| other.test_branches(self, |branch| self.at_most(branch)))
            .unwrap_or_else(|| Self::new(Op::AtMost, vec![self, other], Sort::Bool))
    }

    pub(crate) fn less_than(self, other: Self) -> Self {
        !other.at_most(self)
    }

    /// Returns `self \in low..high`.
    pub(crate) fn between(self, low: Self, high: Self) -> Self {
        // Above a positive lower bound, a negative upper bound is as good as 0.
        let node = high.node();
        let is_clamped = node.op == Op::Natural && low.as_int().is_some_and(|low| low > 0);
        let high = if is_clamped { node.operands[0] } else { high };
        low.at_most(self) & self.at_most(high)
    }

    /// Returns the Euclidean quotient, which is unspecified for the divisor 0.
    pub(crate) fn quotient(self, divisor: Self) -> Self {
        match (self.as_int(), divisor.as_int()) {
            (Some(dividend), Some(divisor @ 1..)) => Self::int(dividend.div_euclid(divisor)),
            (_, Some(1)) => self,
            _ => Self::new(Op::Divide, vec![self, divisor], Sort::Int),
        }
    }

    /// Returns the Euclidean remainder, which is unspecified for the divisor 0.
    pub(crate) fn remainder(self, divisor: Self) -> Self {
        match (self.as_int(), divisor.as_int()) {
            (Some(dividend), Some(divisor @ 1..)) => Self::int(dividend.rem_euclid(divisor)),
            _ => Self::new(Op::Modulo, vec![self, divisor], Sort::Int),
        }
    }
}
