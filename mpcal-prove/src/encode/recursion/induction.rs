//! The proof of a contract, by induction on its measure.
//!
//! Without a postcondition, the induction is among the checks of the call, and so may use the invariants. With one, it
//! is an obligation of its own, and the call only checks the precondition.

use std::rc::Rc;

use super::contract::Contract;
use super::{Closure, Recursion, Unfolding};
use crate::encode::{Check, Encoder, Failure, Strictness};
use crate::smt::recursion::bundle;
use crate::smt::{Formula, Sort};
use crate::symbolic::Symbolic;

impl<'p> Encoder<'p> {
    /// Returns the result of the outermost call, and adds its checks to those from `first_check` on.
    pub(super) fn apply_contract(
        &mut self,
        recursion: &Recursion<'p>,
        contract: &Contract<'p>,
        unfolding: &Unfolding,
        first_check: usize,
    ) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        let parameters = &recursion.parameters;
        let is_allowed = self.precondition(contract, &contract.start);
        self.check(is_allowed, contract.precondition_claim());

        let premise = self.precondition(contract, parameters) & contract.ceiling(&cx, parameters);
        let function = match contract.clauses.ensures {
            Some(clause) => {
                let conclusion = Check {
                    condition: self.postcondition(contract, parameters, &unfolding.value),
                    location: clause.body.location,
                    claim: "the postcondition holds",
                    strictness: Strictness::Strict,
                };
                self.add_obligations(recursion, unfolding, premise, conclusion);
                self.with_postcondition(recursion, contract, premise)
            }
            None => {
                self.given(&parameters.terms, premise, |this| {
                    this.checks.extend(&unfolding.checks)
                });
                recursion.function.clone()
            }
        };

        if !self.is_in_action || !self.recursions.in_contract.is_empty() {
            self.hide_checks(recursion, contract, unfolding, first_check);
        }
        self.never_assume(first_check);
        function.apply(&cx, &recursion.signature.result, &contract.start.terms)
    }

    fn add_obligations(
        &mut self,
        recursion: &Recursion<'p>,
        unfolding: &Unfolding,
        premise: Formula,
        conclusion: Check,
    ) {
        // The shapes in a draft are provisional. The last pass over that body repeats this call.
        let mut open = self.recursions.open.iter();
        if let Some(level) = open.position(|pass| pass.recursion.contract.is_none()) {
            return self.mark_transient(level);
        }
        if self.cx.rejection.borrow().is_some() {
            return;
        }

        let guard = premise & Formula::all(unfolding.calls.iter().map(|call| call.hypothesis));
        for check in unfolding.checks.iter().chain([&conclusion]) {
            self.recursions.obligations.push(Failure {
                step: format!("the contract of {}", recursion.operator).into(),
                location: self.cx.location.get(),
                guard,
                passed: Rc::default(),
                check: *check,
            });
        }
    }

    /// Returns a second name for the function, whose axiom is the postcondition. The induction uses only the first name,
    /// so it cannot assume its own conclusion.
    fn with_postcondition(
        &mut self,
        recursion: &Recursion<'p>,
        contract: &Contract<'p>,
        premise: Formula,
    ) -> Closure {
        let cx = Rc::clone(&self.cx);
        let Recursion {
            parameters,
            signature,
            callee,
            ..
        } = recursion;
        let original = recursion.result(&cx, parameters);
        let theorem = premise.implies(self.postcondition(contract, parameters, &original));
        let source = bundle("", &[theorem, self.identity(recursion, &parameters.terms)]);

        let function = Closure::new("contract", source, &parameters.terms);
        let result = function.apply(&cx, &signature.result, &parameters.terms);
        let mut axiom = premise.implies(self.postcondition(contract, parameters, &result));
        if callee
            .as_ref()
            .is_some_and(|callee| callee.traits.is_observed)
        {
            axiom = axiom & cx.equal(&result, &original);
        }

        if cx.rejection.borrow().is_none() {
            let mut rule = function.rule(&parameters.terms, axiom);
            rule.source = source;
            cx.theory.rules.insert(&function.name, rule);
        }
        function
    }

    /// Returns a term that identifies a call, whatever the shape of its result.
    fn identity(&self, recursion: &Recursion<'p>, terms: &[Formula]) -> Formula {
        let call = recursion
            .function
            .apply(&self.cx, &Sort::Bool.into(), terms);
        self.cx.scalar(&call, Sort::Bool).1
    }

    /// Replaces the checks from `first_check` on by the proposition that the call succeeds, which they imply.
    ///
    /// The checks of an invariant are also hypotheses. These must not be, because a call can succeed without them: a
    /// step that assigns a literal proves the invariant by unrolling, even if the guessed contract is false there.
    fn hide_checks(
        &mut self,
        recursion: &Recursion<'p>,
        contract: &Contract<'p>,
        unfolding: &Unfolding,
        first_check: usize,
    ) {
        let checks = self.take_checks(first_check);
        let suffices = Formula::all(checks.iter().map(|check| check.condition));
        if suffices.is_true() || self.cx.rejection.borrow().is_some() {
            return;
        }

        // Two calls may share the proposition only if they succeed alike.
        let mut body: Vec<_> = unfolding
            .checks
            .iter()
            .map(|check| check.condition)
            .collect();
        for call in &unfolding.calls {
            body.push(
                call.guard
                    .implies(bundle("", &call.point.terms))
                    .for_all(&call.binders),
            );
        }
        let mut parts = vec![
            self.identity(recursion, &contract.start.terms),
            bundle("", &body).for_all(&recursion.parameters.terms),
        ];
        parts.extend(checks.iter().map(|check| check.condition));

        let proposition = Closure::new("succeeds", bundle("", &parts), &[]);
        let value = proposition.apply(&self.cx, &Sort::Bool.into(), &[]);
        let (_, succeeds) = self.cx.scalar(&value, Sort::Bool);
        self.cx.theory.rules.insert(
            &proposition.name,
            proposition.rule(&[], suffices.implies(succeeds)),
        );
        self.check(succeeds, "the recursion ends without an error");
    }
}
