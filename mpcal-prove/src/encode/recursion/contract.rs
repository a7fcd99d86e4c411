//! [`Contract`], the precondition, postcondition and measure of a recursion, each either stated or guessed.

use std::rc::Rc;

use mpcal_eval::spec::{Definition, Spec, TermKind};

use super::calls::{Callee, as_function};
use super::guess::Guess;
use super::{Point, Recursion, Unfolding};
use crate::encode::Encoder;
use crate::smt::recursion::bundle;
use crate::smt::{Formula, Sort};
use crate::symbolic::{Context, Symbolic, Unsupported};

/// The definitions `OpRequires`, `OpEnsures` and `OpDecreases` for an operator `Op`.
#[derive(Clone, Copy, Default)]
pub(super) struct Clauses<'p> {
    requires: Option<&'p Definition>,
    pub(super) ensures: Option<&'p Definition>,
    decreases: Option<&'p Definition>,
}

impl<'p> Clauses<'p> {
    pub(super) fn find(subject: &Definition, visible: &[&'p Definition]) -> Self {
        let stem = subject.name.rsplit('!').next().unwrap_or_default();
        let clause = |suffix: &str| {
            visible.iter().copied().find(|clause| {
                clause.name.strip_suffix(suffix) == Some(stem) && !clause.parameters.is_empty()
            })
        };
        Self {
            requires: clause("Requires"),
            ensures: clause("Ensures"),
            decreases: clause("Decreases"),
        }
    }

    pub(super) fn is_stated(&self) -> bool {
        self.requires.or(self.ensures).or(self.decreases).is_some()
    }
}

/// Returns `true` if some definition in `spec` is named like a clause for another.
pub(crate) fn may_have_contracts(spec: &Spec) -> bool {
    let mut all: Vec<_> = spec.definitions.iter().collect();
    let mut pending: Vec<_> = all.iter().map(|definition| &definition.body).collect();
    while let Some(term) = pending.pop() {
        if let TermKind::Let(locals, _) = &term.kind {
            all.extend(locals.iter().map(|(_, definition)| definition));
        }
        term.each_child(|child| pending.push(child));
    }
    all.iter()
        .any(|subject| Clauses::find(subject, &all).is_stated())
}

/// The contract for one outermost call.
pub(super) struct Contract<'p> {
    callee: Option<Callee<'p>>,
    pub(super) clauses: Clauses<'p>,
    pub(super) guess: Guess,
    /// The arguments of the call.
    pub(super) start: Point,
}

impl Contract<'_> {
    /// Returns the part of a guessed precondition that confines `point` to what the outermost call can reach.
    pub(super) fn ceiling(&self, cx: &Context, point: &Point) -> Formula {
        // The axiom for a postcondition is about all calls, so its induction must not depend on one.
        if self.clauses.is_stated() {
            return true.into();
        }
        self.guess.ceiling(cx, point, &self.start)
    }

    pub(super) fn precondition_claim(&self) -> &'static str {
        match self.clauses.requires {
            Some(_) => "the call satisfies its precondition",
            None => {
                "the call satisfies the guessed precondition (define `…Requires` to replace it)"
            }
        }
    }

    pub(super) fn measure_claim(&self) -> &'static str {
        match self.clauses.decreases {
            Some(_) => "the call decreases a measure that is not negative",
            None => "the call decreases the guessed measure (define `…Decreases` to replace it)",
        }
    }
}

impl<'p> Encoder<'p> {
    /// Returns the contract for a call with `arguments`, given the last draft and its `equation`.
    pub(super) fn contract(
        &mut self,
        recursion: &Recursion<'p>,
        draft: &Unfolding,
        equation: Formula,
        arguments: &[Symbolic],
    ) -> Contract<'p> {
        let callee = recursion.callee.clone();
        let clauses = callee
            .as_ref()
            .map(|callee| callee.traits.clauses)
            .unwrap_or_default();

        let guess = Guess::new(&self.cx, recursion, &draft.calls);
        let is_provisional = self
            .recursions
            .open
            .iter()
            .any(|pass| pass.recursion.contract.is_none());
        if guess.is_none()
            && clauses.decreases.is_none()
            && !draft.calls.is_empty()
            && !is_provisional
        {
            self.add_gap(&Rc::new(Unsupported {
                location: self.cx.location.get(),
                message: format!("cannot guess why the recursion in `{}` ends", recursion.operator),
                help: "for an operator `Op`, define `OpDecreases` with the same parameters, as a number that each call decreases",
            }));
        }

        let mut contract = Contract {
            callee,
            clauses,
            guess: guess.unwrap_or(Guess::Nothing),
            start: recursion.signature.point(&self.cx, arguments),
        };
        if clauses.ensures.is_some() && self.is_circular(&contract, recursion, draft, equation) {
            contract.clauses.ensures = None;
        }
        contract
    }

    /// Returns `true` if the axiom for the postcondition could reach its own proof: through an `ASSUME`, or through the
    /// equation of an enclosing recursion that the proof mentions.
    fn is_circular(
        &mut self,
        contract: &Contract<'p>,
        recursion: &Recursion<'p>,
        draft: &Unfolding,
        equation: Formula,
    ) -> bool {
        let is_in_assumption = self.current.is_none() && !self.is_in_action;
        if is_in_assumption || self.recursions.open.is_empty() {
            return is_in_assumption;
        }

        let mut terms = vec![equation];
        terms.extend(draft.checks.iter().map(|check| check.condition));
        terms.extend(draft.calls.iter().map(|call| call.guard));
        for point in draft
            .calls
            .iter()
            .map(|call| &call.point)
            .chain([&recursion.parameters])
        {
            terms.extend(&point.terms);
            terms.extend(<[Formula; 2]>::from(self.measure(contract, point)));
            terms.push(self.precondition(contract, point));
            terms.push(self.postcondition(contract, point, &recursion.result(&self.cx, point)));
        }

        let proof = bundle("", &terms);
        self.recursions.open.iter().any(|pass| {
            self.cx
                .theory
                .depends_on(proof, &pass.recursion.function.name)
        })
    }

    /// Returns the condition under which `work` passes its checks, and its result.
    fn tentatively(
        &mut self,
        callee: &Callee<'p>,
        work: impl FnOnce(&mut Self) -> Formula,
    ) -> (Formula, Formula) {
        let first_check = self.checks.len();
        self.recursions.in_contract.push(callee.definition);
        let result = work(self);
        self.recursions.in_contract.pop();

        let checks = self.take_checks(first_check);
        (
            Formula::all(checks.iter().map(|check| check.condition)),
            result,
        )
    }

    /// Returns the condition under which `clause` yields a scalar of `sort`, and that scalar.
    fn clause(
        &mut self,
        callee: &Callee<'p>,
        clause: &'p Definition,
        values: &[Symbolic],
        sort: Sort,
    ) -> (Formula, Formula) {
        self.tentatively(callee, |this| {
            let value = match callee.scope(clause, values) {
                Some(scope) => this.value(&clause.body, &scope),
                None => this.cx.reject(
                    format!(
                        "the parameters of `{}` do not fit `{}`",
                        clause.name, callee.definition.name
                    ),
                    "give it the same parameters; a postcondition has one more, for the result",
                ),
            };
            this.expect(
                this.cx.scalar(&value, sort),
                "the specification has a value",
            )
        })
    }

    /// Returns the condition under which `point` has a measure, and that measure.
    pub(super) fn measure(&mut self, contract: &Contract<'p>, point: &Point) -> (Formula, Formula) {
        match contract.callee.as_ref().zip(contract.clauses.decreases) {
            Some((callee, clause)) => self.clause(callee, clause, &point.values, Sort::Int),
            None => (true.into(), contract.guess.measure(&self.cx, point)),
        }
    }

    /// Returns the precondition, apart from its [ceiling](Contract::ceiling).
    pub(super) fn precondition(&mut self, contract: &Contract<'p>, point: &Point) -> Formula {
        let Some(callee) = &contract.callee else {
            return contract.guess.floor(point);
        };

        let (has_domain, is_key) = match as_function(callee.definition) {
            Some((binders, _)) => self.tentatively(callee, |this| {
                this.are_keys(binders, &point.values, &callee.home)
            }),
            None => (true.into(), true.into()),
        };
        let (is_defined, holds) = match contract.clauses.requires {
            Some(clause) => self.clause(callee, clause, &point.values, Sort::Bool),
            None => (true.into(), contract.guess.floor(point)),
        };
        has_domain & is_key & is_defined & holds
    }

    pub(super) fn postcondition(
        &mut self,
        contract: &Contract<'p>,
        point: &Point,
        result: &Symbolic,
    ) -> Formula {
        let Some((callee, clause)) = contract.callee.as_ref().zip(contract.clauses.ensures) else {
            return true.into();
        };

        let mut values = point.values.clone();
        values.push(result.clone());
        let (is_defined, holds) = self.clause(callee, clause, &values, Sort::Bool);
        is_defined & holds
    }
}
