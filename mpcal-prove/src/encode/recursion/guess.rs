//! [`Guess`], a measure and a precondition that are read off the conditions of the recursive calls.
//!
//! A guess is checked like a stated contract, so a wrong one cannot cause a false proof.

use super::{InnerCall, Point, Recursion};
use crate::smt::{Formula, Op, Sort};
use crate::symbolic::{Context, Part};

/// The presumed reason why a recursion ends.
pub(super) enum Guess {
    Nothing,
    /// Some of the integers among `variables` approach a limit.
    Distance {
        variables: Vec<Formula>,
        /// The distance to each base case.
        distances: Vec<Formula>,
        /// `true` if the base cases are equations, so that the recursion must not start beyond them.
        can_overshoot: bool,
    },
    /// The collection with this position among the arguments shrinks.
    Size {
        position: usize,
        is_sequence: bool,
    },
}

/// Returns the coefficient of `variable` in `term`, or 0 if the term is not linear in it.
fn slope(term: Formula, variable: Formula) -> i128 {
    if variable.sort() != Sort::Int {
        return 0;
    }
    (term.replace(&[variable], &[variable.plus(1)]) - term)
        .as_int()
        .unwrap_or(0)
}

/// Returns a distance that the comparison `guard` limits and that all `calls` may decrease, with `true` for a `#`.
fn distance(guard: Formula, variables: &[Formula], calls: &[InnerCall]) -> Option<(Formula, bool)> {
    let is_negated = guard.node().op == Op::Not;
    let comparison = if is_negated { !guard } else { guard };
    let node = comparison.node();
    let [left, right] = node.operands[..] else {
        return None;
    };

    let is_disequation = is_negated && node.op == Op::Equal && left.sort() == Sort::Int;
    let candidates = match (is_disequation, node.op == Op::AtMost, is_negated) {
        (true, ..) => vec![left - right, right - left],
        (false, true, true) => vec![left - right],
        (false, true, false) => vec![right - left],
        (false, false, _) => return None,
    };

    let is_plausible = |candidate: &Formula| {
        let may_decrease = |call: &InnerCall| {
            let change = candidate.replace(variables, &call.point.terms) - *candidate;
            !change.node().is_natural
        };
        variables
            .iter()
            .any(|variable| slope(*candidate, *variable) != 0)
            && calls.iter().all(may_decrease)
    };
    Some((candidates.into_iter().find(is_plausible)?, is_disequation))
}

impl Guess {
    /// Returns the guess for the first suitable condition that all `calls` share.
    pub(super) fn new(
        cx: &Context,
        recursion: &Recursion<'_>,
        calls: &[InnerCall],
    ) -> Option<Self> {
        let Point {
            values,
            terms: variables,
        } = &recursion.parameters;
        let first = calls.first()?;
        let mut guards = first.guard.conjuncts();
        guards.retain(|guard| {
            calls
                .iter()
                .all(|call| call.guard.conjuncts().contains(guard))
                && !first.binders.iter().any(|binder| guard.mentions(*binder))
                && !cx.theory.depends_on(*guard, &recursion.function.name)
        });

        guards.iter().find_map(|guard| {
            if let Some((nearest, can_overshoot)) = distance(*guard, variables, calls) {
                let all = guards
                    .iter()
                    .filter_map(|other| distance(*other, variables, calls));
                let is_parallel = |other: &Formula| {
                    variables
                        .iter()
                        .all(|variable| !(*other - nearest).mentions(*variable))
                };
                return Some(Self::Distance {
                    variables: variables.clone(),
                    distances: all.map(|(other, _)| other).filter(is_parallel).collect(),
                    can_overshoot,
                });
            }

            let mut parameters = values.iter().zip(&recursion.signature.parameters);
            let position = parameters.position(|(value, shape)| {
                shape.as_ref().is_some_and(|shape| !shape.is_flat())
                    && value
                        .dependencies()
                        .0
                        .iter()
                        .any(|variable| guard.mentions(*variable))
            })?;
            Some(Self::Size {
                position,
                is_sequence: matches!(values[position].only(), Some(Part::Sequence(_))),
            })
        })
    }

    pub(super) fn measure(&self, cx: &Context, point: &Point) -> Formula {
        let zero = Formula::int(0);
        match self {
            Self::Nothing => zero,
            Self::Distance {
                variables,
                distances,
                ..
            } => {
                let greatest = distances
                    .iter()
                    .copied()
                    .reduce(|one, other| one.at_most(other).select(other, one));
                greatest.unwrap_or(zero).replace(variables, &point.terms)
            }
            Self::Size { position, .. } => {
                let (is_set, set) = cx.as_set(&point.values[*position]);
                let (is_function, function) = cx.as_function(&point.values[*position]);
                let key_count = is_function.select(cx.cardinality(&cx.domain(&function)), zero);
                is_set.select(cx.cardinality(&set), key_count)
            }
        }
    }

    /// Returns the condition that `point` has not passed all base cases.
    pub(super) fn floor(&self, point: &Point) -> Formula {
        let Self::Distance {
            variables,
            distances,
            can_overshoot: true,
        } = self
        else {
            return true.into();
        };
        let are_ahead = distances
            .iter()
            .map(|distance| Formula::int(0).at_most(*distance));
        Formula::any(are_ahead).replace(variables, &point.terms)
    }

    /// Returns the condition that `point` is no further from the base cases than `start`. It holds for `start` itself.
    pub(super) fn ceiling(&self, cx: &Context, point: &Point, start: &Point) -> Formula {
        match self {
            Self::Nothing => true.into(),
            Self::Distance {
                variables,
                distances,
                ..
            } => {
                let pairs = point.terms.iter().zip(&start.terms);
                Formula::all(variables.iter().zip(pairs).map(
                    |(variable, (now, first))| match slope(distances[0], *variable) {
                        0 => true.into(),
                        1.. => now.at_most(*first),
                        _ => first.at_most(*now),
                    },
                ))
            }
            Self::Size {
                position,
                is_sequence,
            } => {
                let [now, first] = [point, start].map(|point| &point.values[*position]);
                if *is_sequence {
                    let [now, first] = [now, first].map(|value| cx.range(&cx.as_function(value).1));
                    return cx.is_subset(&now, &first);
                }

                let (is_set, set) = cx.as_set(now);
                is_set.implies(cx.is_subset(&set, &cx.as_set(first).1))
            }
        }
    }
}
