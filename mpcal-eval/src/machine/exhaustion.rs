//! The evaluation of quantifiers under an inferred symmetry.
//!
//! `\E p \in P : Head(queue[p]) = 1` stops at its first witness, so it can succeed in one state and fail in a permutation
//! of it. Such a quantifier therefore evaluates all of its instances, and a hidden failure refutes the symmetry. The same
//! goes for the loops inside `\subseteq` and `\in`, if they evaluate the condition of a filter.

use super::{ErrorKind, Eval, Failed, Machine};
use crate::spec::{Dialect, Location};
use crate::value::ValueId;

/// The work on instances after the deciding one, beyond which the symmetry is given up: an allowance, plus a multiple of
/// the other work. Without a limit, a recursive search could become exponentially slower.
const EXTRA_ALLOWANCE: u64 = 1 << 22;
const EXTRA_FACTOR: u64 = 32;

/// The evaluation of one instance. It returns `true` to end the enumeration.
type Instance<'i> = &'i mut dyn FnMut(&mut Machine) -> Eval<bool>;

#[derive(Clone, Default)]
pub(crate) struct Exhaustion {
    /// The quantifiers over permuted values in ascending order, or `None` if there is no inferred symmetry.
    pub(crate) quantifiers: Option<Vec<Location>>,
    /// A sum over permuted values.
    pub(crate) sum: Option<Location>,
    /// The work that finished quantifiers have done after their decisions.
    extra_work: u64,
    /// The machine's work at the decision of the outermost running quantifier that has been decided.
    decided_at: Option<u64>,
    /// `true` while the extra work is neither counted nor limited.
    is_free: bool,
}

impl Machine {
    /// Returns `true` if the quantifier at `location` must use [`exhaust`](Self::exhaust).
    #[inline(always)]
    pub(crate) fn is_exhaustive(&self, location: Location) -> bool {
        let quantifiers = self.exhaustion.quantifiers.as_ref();
        quantifiers.is_some_and(|all| !self.is_predicting && all.binary_search(&location).is_ok())
    }

    /// Runs `decides` on every instance that `enumerate` binds, and returns `true` if it holds for one.
    #[inline(never)]
    pub(crate) fn exhaust(
        &mut self,
        location: Location,
        enumerate: impl FnOnce(&mut Self, Instance<'_>) -> Eval<bool>,
        decides: Instance<'_>,
    ) -> Eval<bool> {
        let is_outermost = self.exhaustion.decided_at.is_none();
        let mut is_decided = false;
        let outcome = enumerate(self, &mut |m| {
            if decides(m)? {
                is_decided = true;
                m.exhaustion.decided_at.get_or_insert(m.work);
            }
            Ok(is_decided && m.is_exhaustion_too_costly())
        });
        if let Some(start) = self.exhaustion.decided_at.take_if(|_| is_outermost) {
            self.exhaustion.extra_work += self.work.saturating_sub(start);
        }

        match outcome {
            Ok(false) => Ok(is_decided),
            Ok(true) => Err(self.refute_symmetry(location)),
            Err(failed) if is_decided => Err(self.hidden_failure(failed, Some(location))),
            Err(failed) => Err(failed),
        }
    }

    /// Runs the `ENABLED` of a fairness condition. Its extra work is like that of the search for the action's steps, but
    /// would exceed the limit on a machine that only checks liveness.
    pub(crate) fn exhausting_freely(&mut self, run: impl FnOnce(&mut Self) -> Eval) -> Eval {
        let extra_work = self.exhaustion.extra_work;
        let was_free = std::mem::replace(&mut self.exhaustion.is_free, true);
        let outcome = run(self);
        self.exhaustion.is_free = was_free;
        self.exhaustion.extra_work = extra_work;
        outcome
    }

    fn is_exhaustion_too_costly(&self) -> bool {
        let Exhaustion {
            extra_work,
            decided_at,
            is_free,
            ..
        } = self.exhaustion;
        let extra = extra_work + decided_at.map_or(0, |start| self.work.saturating_sub(start));
        !is_free && extra > EXTRA_ALLOWANCE + EXTRA_FACTOR * self.work.saturating_sub(extra)
    }

    /// Returns `true` if a skipped test for membership in `set` must be [made up](Self::make_up).
    #[inline(always)]
    pub(crate) fn may_hide_failure(&self, set: ValueId) -> bool {
        self.exhaustion.quantifiers.is_some() && !self.is_predicting && self.has_filter(set)
    }

    /// Runs the `tests` that a loop has skipped, and refutes the symmetry if one fails.
    #[cold]
    pub(crate) fn make_up<T>(&mut self, tests: impl FnOnce(&mut Self) -> Eval<T>) -> Eval<()> {
        tests(self)
            .map(drop)
            .map_err(|failed| self.hidden_failure(failed, None))
    }

    /// Returns `true` if an element of `subset` fails the test `is_member`.
    #[inline(always)]
    pub(crate) fn has_outsider(
        &mut self,
        subset: ValueId,
        may_hide_failure: bool,
        is_member: impl Fn(&mut Self, ValueId) -> Eval<bool>,
    ) -> Eval<bool> {
        let is_found = self.any_reclaiming(subset, |m, element| Ok(!is_member(m, element)?))?;
        if is_found && may_hide_failure {
            self.make_up(|m| {
                m.any_reclaiming(subset, |m, element| is_member(m, element).map(|_| false))
            })?;
        }
        Ok(is_found)
    }

    /// Turns the error of an evaluation that an ordinary search would skip into a refutation of the symmetry.
    #[cold]
    pub(crate) fn hidden_failure(
        &mut self,
        failed: Failed,
        quantifier: Option<Location>,
    ) -> Failed {
        let error = self.take_error(failed);
        if error.kind == ErrorKind::Stopped {
            return self.raise(error);
        }
        self.refute_symmetry(quantifier.or(error.location).unwrap_or_default())
    }

    /// Refutes the symmetry if `number` may be a partial sum that overflows in another order of the terms.
    pub(super) fn check_headroom(&mut self, number: i64) -> Eval<()> {
        // In the 32 bits of TLC, every integer without an immediate id is close to the limit.
        let is_near_limit = self.store.dialect == Dialect::Tlc || number.unsigned_abs() >= 1 << 48;
        match self.exhaustion.sum {
            Some(sum) if is_near_limit => Err(self.refute_symmetry(sum)),
            _ => Ok(()),
        }
    }

    #[cold]
    fn refute_symmetry(&mut self, location: Location) -> Failed {
        self.run.ordered_quantifier.get_or_init(|| location);
        let message = "this expression may fail or take too long in another order of the elements: search without `--reduce`";
        let failed = self.fail_as(ErrorKind::Asymmetry, message);
        self.locate(failed, location)
    }
}
