//! The modules `Bitwise`, `Combinatorics` and `Statistics`.

use super::collections::{checked, natural};
use super::{Module, Native};
use crate::difference::Difference;
use crate::machine::{Eval, Machine, Operator};
use crate::spec::Dialect;
use crate::value::ValueId;

const BITWISE: Module = Module::overrides("Bitwise");

pub(super) const TABLE: &[Native] = &[
    BITWISE.cheap("&", &[0, 0], |m, a, _| {
        bitwise(m, a, |one, other| one & other)
    }),
    BITWISE.cheap("|", &[0, 0], |m, a, _| {
        bitwise(m, a, |one, other| one | other)
    }),
    BITWISE.cheap("^^", &[0, 0], |m, a, _| {
        bitwise(m, a, |one, other| one ^ other)
    }),
    BITWISE.cheap("Not", &[0], not),
    BITWISE.cheap("shiftR", &[0, 0], shift_right),
    Module::overrides("Combinatorics").cheap("choose", &[0, 0], binomial),
    Module::overrides("Statistics").pure("ChiSquare", &[0, 0, 0], chi_square),
];

#[inline]
fn bitwise(m: &mut Machine, a: &[ValueId], operation: impl Fn(i64, i64) -> i64) -> Eval {
    let result = operation(m.as_integer(a[0])?, m.as_integer(a[1])?);
    m.integer(result)
}

/// Inverts the bits up to and including the highest set bit.
fn not(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let number = m.as_integer(a[0])?;
    m.integer(if number > 0 {
        !number & i64::MAX >> (number.leading_zeros() - 1)
    } else {
        0
    })
}

fn shift_right(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let number = m.as_integer(a[0])?;
    let result = match m.store.dialect {
        // This is Java's `>>>`.
        Dialect::Tlc => i64::from((number as u32).wrapping_shr(m.as_integer(a[1])? as u32) as i32),
        Dialect::Rust => {
            let distance = natural(m, a[1])?;
            if number < 0 || distance > 31 {
                m.notice(Difference::Shift);
            }
            number >> distance.min(63)
        }
    };
    m.integer(result)
}

fn binomial(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let total = natural(m, a[0])? as i128;
    let picked = natural(m, a[1])? as i128;
    let step = |count: i64, at| i64::try_from(i128::from(count) * (total - at) / (at + 1)).ok();
    checked(
        m,
        if picked > total {
            Some(0)
        } else {
            (0..picked.min(total - picked)).try_fold(1, step)
        },
    )
}

/// Returns `TRUE` unless Pearson's test rejects, at the significance level `a[2]`, that the counts `a[1]` follow the
/// distribution `a[0]`.
fn chi_square(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let mut counts = |function| {
        let function = m.explicit_function(function)?;
        let counts =
            (0..m.store.len(function)).map(|at| Ok(natural(m, m.store.item(function, at))? as f64));
        counts.collect::<Eval<Vec<_>>>()
    };
    let expected = counts(a[0])?;
    let actual = counts(a[1])?;
    if expected.len() < 2 || expected.len() != actual.len() || expected.contains(&0.0) {
        return Err(m.fail(
            "`ChiSquare` needs two or more positive expected counts, and as many actual counts",
        ));
    }
    let level = m
        .as_string(a[2])?
        .parse()
        .ok()
        .filter(|level: &f64| *level > 0.0 && *level <= 0.5);
    let level = level
        .ok_or_else(|| m.mismatch("a significance level above \"0\" and at most \"0.5\"", a[2]))?;
    let scale = actual.iter().sum::<f64>() / expected.iter().sum::<f64>();
    let statistic: f64 = expected
        .iter()
        .zip(&actual)
        .map(|(e, a)| (a - e * scale).powi(2) / (e * scale))
        .sum();
    Ok(ValueId::boolean(
        upper_tail(expected.len() - 1, statistic) >= level,
    ))
}

/// Returns the probability that a chi-squared variable with these degrees of freedom exceeds `statistic`.
fn upper_tail(degrees: usize, statistic: f64) -> f64 {
    let shape = degrees as f64 / 2.0;
    let x = statistic / 2.0;
    if x > 2.0 * shape + 1000.0 {
        return 0.0;
    }
    // The lower tail is the sum of `x^s e^-x / Γ(s + 1)` for `s = shape, shape + 1, …`. Logarithms avoid overflow.
    let log_gamma = (1..=degrees)
        .rev()
        .step_by(2)
        .map(|twice| (twice as f64 / 2.0).ln())
        .sum::<f64>()
        + (degrees % 2) as f64 * std::f64::consts::PI.sqrt().ln();
    let mut log_term = shape * x.ln() - x - log_gamma;
    let mut lower = 0.0;
    for step in 1..2 * x as usize + 100 {
        lower += log_term.exp();
        log_term += (x / (shape + step as f64)).ln();
    }
    1.0 - lower
}
