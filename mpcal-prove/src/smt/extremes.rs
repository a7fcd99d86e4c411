//! The recognition of a test that asks for an element with an extreme key, such as `P(x) /\ \A y \in S : f[y] <= f[x]`.

use super::{Formula, Op};

/// A test that asks for an eligible tuple with the greatest key. For a least element, the key is negated.
pub(crate) struct Maximization {
    pub(crate) is_eligible: Formula,
    pub(crate) key: Formula,
    /// `true` if every eligible tuple with the greatest key evidently passes the test. Otherwise the key is only a hint.
    pub(crate) is_exact: bool,
}

impl Maximization {
    /// Analyses a `test` of the values of `variables` that satisfy `range`.
    pub(crate) fn find(variables: &[Formula], range: Formula, test: Formula) -> Option<Self> {
        let mut is_eligible = range;
        let mut comparisons = Vec::new();
        for conjunct in test.conjuncts() {
            let (body, rival) = conjunct.open_all();
            let objection = (!body).conjuncts();
            match objection
                .iter()
                .rev()
                .find_map(|part| sides(*part, variables, &rival))
            {
                Some(found) => comparisons.push((found, rival, objection)),
                None => is_eligible = is_eligible & conjunct,
            }
        }

        let ((side, is_greatest), rival, objection) = comparisons.pop()?;
        let sorts = rival.iter().map(|variable| variable.sort());
        let is_alike = sorts.eq(variables.iter().map(|variable| variable.sort()));

        // Only a rival that is eligible and strictly better may object.
        let is_exact = comparisons.is_empty() && is_alike && {
            let rival_side = side.replace(variables, &rival);
            let is_better = if is_greatest {
                side.less_than(rival_side)
            } else {
                rival_side.less_than(side)
            };
            let wins = is_eligible.replace(variables, &rival) & is_better;
            wins.conjuncts().iter().all(|part| objection.contains(part))
        };
        Some(Self {
            is_eligible,
            key: if is_greatest {
                side
            } else {
                Formula::int(0) - side
            },
            is_exact,
        })
    }

    /// Returns the formula that an eligible tuple has the greatest key.
    pub(crate) fn has_maximum(&self, variables: &[Formula]) -> Formula {
        let rival = Formula::fresh_like(variables);
        let is_no_better = self.key.replace(variables, &rival).at_most(self.key);
        let is_best = self
            .is_eligible
            .replace(variables, &rival)
            .implies(is_no_better)
            .for_all(&rival);
        (self.is_eligible & is_best).exists(variables)
    }
}

/// Returns the candidate's side of a comparison with a rival, and `true` if that side is the smaller one.
fn sides(objection: Formula, candidate: &[Formula], rival: &[Formula]) -> Option<(Formula, bool)> {
    let node = objection.negated().unwrap_or(objection).node();
    let (Op::AtMost, &[left, right]) = (&node.op, &node.operands[..]) else {
        return None;
    };

    let is_about =
        |term: Formula, tuple: &[Formula]| tuple.iter().any(|variable| term.mentions(*variable));
    let is_negated = objection.negated().is_some();
    [(left, right, !is_negated), (right, left, is_negated)]
        .into_iter()
        .find(|&(side, other, _)| {
            is_about(side, candidate) && !is_about(side, rival) && is_about(other, rival)
        })
        .map(|(side, _, is_smaller)| (side, is_smaller))
}
