//! `ENABLED A`: some choices satisfy the guard of some path of `A`.
//!
//! A step may have more paths than its action, but `ENABLED` may be negated. Its paths must therefore be exact.

use std::mem::{replace, take};

use mpcal_eval::spec::Term;

use super::actions::{Executor, Path};
use super::scope::Scope;
use super::{Check, Encoder, Strictness};
use crate::smt::{Formula, Op, term_count};
use crate::symbolic::Symbolic;

const HELP: &str = "write the action's guard instead";

/// Returns the free variables of `formula` that were created once there were `start` terms.
fn variables_since(formula: Formula, start: usize) -> Vec<Formula> {
    let mut variables = formula.node().variables.clone();
    variables.retain(|variable| matches!(variable.node().op, Op::Free(number) if number >= start));
    variables
}

impl<'p> Encoder<'p> {
    pub(super) fn enabled(&mut self, operands: &'p [Term], scope: &Scope<'p>) -> Symbolic {
        let [action] = operands else {
            return self.cx.reject("cannot reason about `ENABLED` in an instance that replaces a variable by an expression", HELP);
        };
        if self.is_primed || self.current.is_none() {
            return self.cx.reject(
                "cannot reason about `ENABLED` under a prime or in the initial predicate",
                HELP,
            );
        }
        if !self.evaluated_arguments().is_empty() {
            return self.cx.reject(
                "cannot reason about `ENABLED` in a recursive operator",
                HELP,
            );
        }

        // The action has a next state of its own, so the enclosing step's is set aside.
        let outer_next = self.next.clone();
        let outer_reads = take(&mut self.next_reads);
        let outer_checks = take(&mut self.checks);
        let outer_gaps = take(&mut self.gaps);
        let guess_count = self.guess_count;
        let start = term_count();

        let path = Path::new("ENABLED".into(), action.location, outer_next.len(), false);
        let mut executor = Executor {
            encoder: self,
            failures: Vec::new(),
            steps: Vec::new(),
            observed: Vec::new(),
            is_in_ghost_update: false,
            is_in_enabled: true,
        };
        let paths = executor.execute(action, scope, path);
        let failures = executor.failures;

        self.next = outer_next;
        self.next_reads = outer_reads;
        self.checks = outer_checks;

        // The executor lets a condition that it cannot encode be true, which could enable a disabled action.
        if let Some(gap) = replace(&mut self.gaps, outer_gaps).into_iter().next() {
            self.cx.rejection.borrow_mut().get_or_insert(gap);
            return Symbolic::default();
        }
        if self.guess_count != guess_count {
            return self
                .cx
                .reject("cannot reason about a condition of this action", HELP);
        }

        // The evaluator stops at the first successor, so it may skip any of these checks.
        for failure in failures {
            let condition = failure.guard.implies(failure.check.condition);
            self.checks.push(Check {
                condition: condition.for_all(&variables_since(condition, start)),
                strictness: Strictness::Skippable,
                ..failure.check
            });
        }

        let guards = paths.iter().map(Path::guard);
        Formula::any(guards.map(|guard| guard.exists(&variables_since(guard, start)))).into()
    }
}
