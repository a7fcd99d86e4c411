//! Guards: the conjuncts of an action that assign nothing.
//!
//! TLC treats a disjunction or `\E` in a guard as a choice. It evaluates every alternative, and generates the successor
//! once for each that is true. A guard is therefore compiled to *count* its true alternatives. That gives TLC's errors and
//! TLC's number of generated states, while each successor is computed only once.

use super::action::{Goal, Mode};
use super::analysis::{Level, address, is_loop};
use super::bounds::Bounds;
use super::{Compiler, Scoped};
use crate::difference::Difference;
use crate::machine::{Code, Eval, Machine};
use crate::spec::{Binder, Builtin, Dialect, Term, TermKind};
use crate::value::ValueId;

/// The number at which a count saturates.
const MAX_COUNT: u64 = 1 << 24;

/// The number of terms that are inspected in search of a disjunction.
const MAX_INSPECTED: u32 = 500;

#[inline(always)]
fn count(m: &mut Machine, code: &Code) -> Eval<u64> {
    Ok(code.run(m)?.as_small().unwrap_or_default() as u64)
}

#[inline(always)]
fn number(count: u64) -> Eval {
    Ok(ValueId::index(count.min(MAX_COUNT) as usize))
}

/// Returns the count of a `\A`, from the counts of its instances in TLC's order.
#[inline(always)]
fn product(m: &mut Machine, bounds: &Bounds, body: &Code) -> Eval {
    let mut total = 1;
    bounds.any_conjunct::<true>(m, |m| {
        total = (total * count(m, body)?).min(MAX_COUNT);
        Ok(total == 0)
    })?;
    number(total)
}

impl<'s> Compiler<'s> {
    /// Compiles a guard of the next-state relation. The code multiplies the weight of the step by the guard's count.
    pub(super) fn guard(&mut self, t: Scoped<'s>) -> Code {
        let truth = self.value(t);
        if !self.has_choice(t, &mut { MAX_INSPECTED }) {
            return truth;
        }
        let counter = if self.machine.is_strict {
            self.await_counter(t)
        } else {
            self.counter(t)
        };
        Code::new(move |m| {
            // Once every variable is assigned, TLC evaluates the remaining conjuncts as ordinary expressions.
            if m.state.is_complete() {
                return truth.run(m);
            }
            let count = count(m, &counter)?;
            m.state.weight = m.state.weight.saturating_mul(count as u32);
            Ok(ValueId::boolean(count > 0))
        })
    }

    /// Returns `true` if the alternatives of the guard `t` must be enumerated one by one, as TLC does.
    ///
    /// That is observable if an output follows each of them. Inside `ENABLED` it also decides which errors are met, unless
    /// the next-state relation has the same guard and so meets them all.
    pub(super) fn needs_backtracking(&mut self, t: Scoped<'s>, mode: Mode) -> bool {
        if self.machine.is_strict {
            return false;
        }

        // `has_choice` does not look into a definition with effects.
        let is_compound = matches!(t.term.kind, TermKind::Builtin(Builtin::And, _))
            || self
                .callee(t)
                .is_some_and(|(callee, _)| !callee.is_recursive);
        if is_compound && self.summary(t).has_output {
            return true;
        }

        let has_output = mode.precedes_output || self.summary(t).has_output;
        let is_unexplored = mode.goal == Goal::Enabled
            && self.machine.store.dialect == Dialect::Tlc
            && !self.enumerated.contains(&address(t.term));
        (has_output || is_unexplored) && self.has_choice(t, &mut { MAX_INSPECTED })
    }

    /// Compiles a guard for its truth value. If an alternative after a true one fails, that is only a difference from TLC.
    pub(crate) fn watched_guard(&mut self, t: Scoped<'s>) -> Code {
        if !self.machine.is_watching || !self.has_choice(t, &mut { MAX_INSPECTED }) {
            return self.value(t);
        }
        let counter = self.await_counter(t);
        Code::new(move |m| Ok(ValueId::boolean(count(m, &counter)? > 0)))
    }

    /// Compiles the count of a guard that a node evaluates as an ordinary expression.
    fn await_counter(&mut self, t: Scoped<'s>) -> Code {
        let truth = self.value(t);
        let counter = self.counter(t);
        let location = t.term.location;

        Code::new(move |m| {
            let error = match m.catch(|m| counter.run(m))? {
                Ok(count) => return Ok(count),
                Err(error) => error,
            };
            let holds = truth
                .truth(m)
                .map_err(|failed| m.locate(failed, location))?;

            let at = error.location.filter(|at| !m.run.is_in_library(*at));
            m.attribute(Difference::FailingAlternative, at.unwrap_or(location));
            number(holds.into())
        })
    }

    /// Returns `true` if `t` has a disjunction or `\E` in a position that TLC treats as a choice.
    ///
    /// In TLC's dialect and in a step, a `\A` counts too, because a guard visits its instances in another order than an expression.
    fn has_choice(&mut self, t: Scoped<'s>, budget: &mut u32) -> bool {
        let Some(left) = budget.checked_sub(1) else {
            return false;
        };
        *budget = left;
        let is_constant_name = |compiler: &mut Self| {
            matches!(&t.term.kind, TermKind::Call(_, none) if none.is_empty())
                && compiler.level(t) == Level::Constant
        };
        if is_constant_name(self) {
            return false;
        }
        let (t, _) = self.with_cells(|compiler| compiler.head(t));
        match &t.term.kind {
            TermKind::Builtin(Builtin::Or, _) | TermKind::Exists(..) => true,
            TermKind::Builtin(Builtin::And, parts) => parts
                .iter()
                .any(|part| self.has_choice(t.with(part), budget)),
            TermKind::Builtin(Builtin::Implies | Builtin::If, parts) => parts[1..]
                .iter()
                .any(|part| self.has_choice(t.with(part), budget)),
            TermKind::Case(arms, other) => {
                let mut results = arms
                    .iter()
                    .map(|(_, result)| result)
                    .chain(other.as_deref());
                results.any(|result| self.has_choice(t.with(result), budget))
            }
            // Evaluating it in two orders would repeat its effects.
            TermKind::ForAll(..) if self.machine.is_strict => !self.summary(t).is_impure,
            TermKind::ForAll(..) if self.machine.store.dialect == Dialect::Tlc => true,
            TermKind::ForAll(binders, body) => {
                let mut scope = t.scope;
                binders
                    .iter()
                    .for_each(|binder| _ = self.pattern(binder, &mut scope));
                self.has_choice(Scoped { term: body, scope }, budget)
            }
            _ => false,
        }
    }

    /// Compiles the number of ways in which `t` is true.
    pub(super) fn counter(&mut self, t: Scoped<'s>) -> Code {
        if self.count_term(t).is_err() || !self.has_choice(t, &mut { MAX_INSPECTED }) {
            let truth = self.value(t);
            return Code::at(t.term.location, move |m| number(truth.truth(m)?.into()));
        }
        self.scoped(|compiler| {
            let t = compiler.unfold_until(t, &mut { u32::MAX }, Self::has_shared_counter);
            match compiler.callee(t) {
                Some((callee, arguments)) => compiler.call_counter(t, callee, arguments),
                None => compiler.counter_of_form(t),
            }
        })
    }

    /// Returns `true` if `t` is an opaque call whose count does not depend on the forms of its arguments.
    fn has_shared_counter(&mut self, t: Scoped<'s>) -> bool {
        let mut arguments = self.callee(t).into_iter().flat_map(|(_, all)| all);
        self.is_opaque_call(t) && arguments.all(|argument| !self.is_choice(t.with(argument)))
    }

    /// Returns `true` if the guard `t` may be true in several ways, which its value does not tell.
    pub(super) fn is_choice(&mut self, t: Scoped<'s>) -> bool {
        self.has_choice(t, &mut { MAX_INSPECTED })
    }

    /// Compiles the count of a `\A` in an `await`. The node's order decides the result, because TLC's could miss an error.
    fn awaited_universal(&mut self, t: Scoped<'s>, binders: &'s [Binder], body: &'s Term) -> Code {
        let location = t.term.location;
        let truth = self.value(t);
        let (bounds, body) = self.bounds(t, binders, body);
        let has_choice = self.has_choice(body, &mut { MAX_INSPECTED });
        let body = self.counter(body);

        let code = Code::at(location, move |m| {
            let outcome = m.catch(|m| truth.truth(m))?;
            if matches!(outcome, Ok(true)) {
                return if has_choice {
                    product(m, &bounds, &body)
                } else {
                    number(1)
                };
            }

            let fails_in_tlc = m.predict_failure(|m| {
                let is_small = bounds.are_small(m)?;
                if is_small {
                    product(m, &bounds, &body)?;
                }
                Ok(is_small)
            })?;
            if fails_in_tlc == Some(outcome.is_ok()) {
                m.attribute(Difference::QuantifierOrder, location);
            }
            outcome.map_err(|error| m.raise(error))?;
            number(0)
        });
        self.memoized(t, code)
    }

    fn counter_of_form(&mut self, t: Scoped<'s>) -> Code {
        let location = t.term.location;
        match &t.term.kind {
            TermKind::Builtin(operator @ (Builtin::Or | Builtin::And), parts) => {
                let parts = parts
                    .iter()
                    .map(|part| self.counter(t.with(part)))
                    .collect::<Vec<_>>();
                let is_sum = *operator == Builtin::Or;
                Code::new(move |m| {
                    let mut total = u64::from(!is_sum);
                    for part in &parts {
                        m.work += 1;
                        total = if is_sum {
                            total + count(m, part)?
                        } else {
                            (total * count(m, part)?).min(MAX_COUNT)
                        };
                        if total == 0 && !is_sum {
                            break;
                        }
                    }
                    number(total)
                })
            }
            TermKind::Builtin(Builtin::Implies, parts) => {
                let condition = self.value(t.with(&parts[0]));
                let then = self.counter(t.with(&parts[1]));
                Code::at(location, move |m| {
                    if condition.truth(m)? {
                        then.run(m)
                    } else {
                        number(1)
                    }
                })
            }
            TermKind::Builtin(_, parts) => self.conditional(t, parts, &mut Self::counter),
            TermKind::Case(arms, other) => self.case(t, arms, other.as_deref(), &mut Self::counter),
            TermKind::ForAll(binders, body) if self.machine.is_strict => {
                self.awaited_universal(t, binders, body)
            }
            TermKind::Exists(binders, body) | TermKind::ForAll(binders, body) => {
                let is_sum = matches!(t.term.kind, TermKind::Exists(..));
                let (bounds, body) = self.bounds(t, binders, body);
                let has_own_table = !is_sum && self.summary(body).has_loop && !is_loop(body.term);
                let counter = self.counter(body);
                let body = if has_own_table {
                    self.memoized(body, counter)
                } else {
                    counter
                };

                let code = Code::at(location, move |m| {
                    if !is_sum {
                        let total = product(m, &bounds, &body)?;
                        if total == ValueId::index(0) && m.is_exhaustive(location) {
                            bounds.try_each(m, location, &|m| body.run(m).map(|_| false))?;
                        }
                        return Ok(total);
                    }

                    let mut total = 0;
                    bounds.any_reclaiming(m, |m| {
                        total = (total + count(m, &body)?).min(MAX_COUNT);
                        Ok(false)
                    })?;
                    number(total)
                });
                self.memoized(t, code)
            }
            _ => unreachable!("only these forms have a choice"),
        }
    }
}
