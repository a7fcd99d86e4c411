//! Temporal formulas: their division into conjuncts, and their translation to linear temporal logic over predicates.
//!
//! Definitions are unfolded, and quantifiers over constant sets are expanded. Each maximal part without a temporal
//! operator becomes one [`Predicate`].

use std::collections::BTreeMap;

use super::analysis::Level;
use super::scope::{Binding, Scope};
use super::{Compiler, Scoped};
use crate::difference::Difference;
use crate::machine::{Code, Error, Eval, Machine};
use crate::spec::{Binder, Builtin, Location, Term, TermKind};
use crate::value::ValueId;

/// A formula of linear temporal logic without the next-state operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Temporal {
    /// The state predicate or action with this index.
    Predicate(usize),
    /// The negation `~F`.
    Not(Box<Temporal>),
    /// The conjunction `F /\ G /\ …`.
    All(Vec<Temporal>),
    /// The formula `[]F`.
    Always(Box<Temporal>),
}

impl Temporal {
    fn negated(self) -> Self {
        match self {
            Self::Not(inner) => *inner,
            other => Self::Not(Box::new(other)),
        }
    }

    fn constant(holds: bool) -> Self {
        if holds {
            Self::All(Vec::new())
        } else {
            Self::any([])
        }
    }

    /// Returns `true` if the constants outside the temporal operators give the formula this `value`.
    pub(crate) fn is_trivially(&self, value: bool) -> bool {
        match self {
            Self::Predicate(_) | Self::Always(_) => false,
            Self::Not(inner) => inner.is_trivially(!value),
            Self::All(parts) if value => parts.iter().all(|part| part.is_trivially(true)),
            Self::All(parts) => parts.iter().any(|part| part.is_trivially(false)),
        }
    }

    /// Returns the disjunction of `parts`. A true constant replaces the others, which then need not have a value.
    fn any(parts: impl IntoIterator<Item = Self>) -> Self {
        let disjunction = Self::All(parts.into_iter().map(Self::negated).collect()).negated();
        if disjunction.is_trivially(true) {
            return Self::constant(true);
        }
        disjunction
    }

    /// Returns `P` if the formula is `[]P` or `<>P`, apart from negations.
    fn modal_predicate(&self, is_inside: bool) -> Option<usize> {
        match self {
            Self::Predicate(predicate) => is_inside.then_some(*predicate),
            Self::Not(inner) => inner.modal_predicate(is_inside),
            Self::Always(inner) => inner.modal_predicate(true),
            Self::All(_) => None,
        }
    }

    fn always(self) -> Self {
        Self::Always(Box::new(self))
    }

    fn eventually(self) -> Self {
        self.negated().always().negated()
    }
}

/// A compiled state predicate or action.
pub(crate) struct Predicate {
    pub(crate) code: Code,
    /// `true` if the predicate is evaluated on a step.
    pub(crate) is_step: bool,
}

/// The predicates that meet the errors in the temporal conjuncts of a specification.
#[derive(Default)]
pub(crate) struct FairnessChecks {
    /// The predicates to evaluate in every state.
    pub(crate) guards: Vec<usize>,
    /// The actions to evaluate on every step, each after a state predicate that is true where that is unnecessary.
    pub(crate) actions: Vec<(Option<usize>, usize)>,
    /// The state predicate that makes the evaluation of an action unnecessary, by the index of that action.
    totalities: BTreeMap<usize, usize>,
}

/// One conjunct of a specification or a property.
pub(crate) enum Obligation<'s> {
    /// A state predicate, which constrains the initial states.
    Initially(Scoped<'s>),
    /// The `P` of `[]P`.
    Invariant(Scoped<'s>),
    /// The parts `[A]_v`, `A` and `v` of `[][A]_v`.
    Steps {
        whole: Scoped<'s>,
        action: Scoped<'s>,
        subscript: Scoped<'s>,
    },
    /// Any other temporal formula.
    Temporal(Scoped<'s>),
}

/// The deepest nesting of calls that is unfolded in a temporal formula.
const MAX_DEPTH: u32 = 2_000;

fn error(t: Scoped<'_>, message: &str) -> Error {
    Error::new(message, Some(t.term.location))
}

impl<'s> Compiler<'s> {
    /// Compiles `t` as a predicate, and returns its index.
    pub(crate) fn predicate(&mut self, t: Scoped<'s>) -> usize {
        let is_step = self.level(t) >= Level::Action;
        let code = self.expression(t);
        self.add_predicate(t, code, is_step)
    }

    /// Compiles a term outside any other, for its value.
    pub(crate) fn expression(&mut self, t: Scoped<'s>) -> Code {
        self.analysis.count_root(t.term);
        self.in_new_epoch(false, |compiler| compiler.value(t))
    }

    /// Compiles each component of a tuple separately, or else the whole term.
    pub(crate) fn components(&mut self, t: Scoped<'s>) -> Vec<Code> {
        let (head, _) = self.with_cells(|compiler| compiler.head(t));
        match &head.term.kind {
            TermKind::Builtin(Builtin::Tuple, parts) => parts
                .iter()
                .flat_map(|part| self.components(head.with(part)))
                .collect(),
            _ => vec![self.expression(t)],
        }
    }

    fn add_predicate(&mut self, t: Scoped<'s>, code: Code, is_step: bool) -> usize {
        let code = Code::at(t.term.location, move |m| {
            code.truth(m).map(ValueId::boolean)
        });
        self.predicates.push(Predicate { code, is_step });
        self.predicates.len() - 1
    }

    /// Unfolds the calls and constant conditionals at the head of a temporal formula, including recursive calls.
    pub(super) fn temporal_head(
        &mut self,
        mut t: Scoped<'s>,
        depth: &mut u32,
    ) -> Result<Scoped<'s>, Error> {
        while self.level(t) >= Level::Action {
            *depth += 1;
            if *depth > MAX_DEPTH || self.count_term(t).is_err() {
                return Err(error(
                    t,
                    "this temporal formula is too large, or its recursion does not end",
                ));
            }
            t = match (self.callee(t), &t.term.kind) {
                (Some((callee, arguments)), _)
                    if !callee.is_recursive || self.level(t) == Level::Temporal =>
                {
                    self.inline(&callee, t, arguments, Level::Constant)
                }
                (_, TermKind::Builtin(Builtin::If, parts))
                    if self.summary(t.with(&parts[0])).is_constant() =>
                {
                    let holds = self.evaluate(t.with(&parts[0]), Code::truth)?;
                    t.with(&parts[if holds { 1 } else { 2 }])
                }
                _ => match self.unfold(t, Level::Constant) {
                    Some(inner) => inner,
                    None => break,
                },
            };
        }
        Ok(t)
    }

    /// Evaluates a constant term.
    fn evaluate<T>(
        &mut self,
        t: Scoped<'s>,
        run: impl FnOnce(&Code, &mut Machine) -> Eval<T>,
    ) -> Result<T, Error> {
        let code = self.expression(t);
        self.machine
            .enter(|m| run(&code, m).map_err(|failed| m.locate(failed, t.term.location)))
    }

    /// Returns `body` in one scope for each combination of the elements of the binders' sets, which must be constant.
    pub(super) fn expand(
        &mut self,
        t: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
    ) -> Result<Vec<Scoped<'s>>, Error> {
        let mut scopes: Vec<Scope> = vec![t.scope];
        for binder in binders {
            if self.level(t.with(&binder.set)) > Level::Constant
                && !self.summary(t.with(&binder.set)).is_impure
            {
                return Err(error(
                    t.with(&binder.set),
                    "a temporal formula must quantify over a constant set",
                ));
            }
            let set = self.evaluate(t.with(&binder.set), |code, m| {
                code.run(m).and_then(|set| m.explicit_set(set))
            })?;
            let elements = self.machine.store.items(set).to_vec();
            let mut longer = Vec::new();
            for (scope, element) in scopes
                .iter()
                .flat_map(|scope| elements.iter().map(move |element| (*scope, *element)))
            {
                let store = &self.machine.store;
                let values = match binder.is_tuple {
                    false => vec![element],
                    true if store.is_sequence(element)
                        && store.len(element) == binder.names.len() =>
                    {
                        store.items(element).to_vec()
                    }
                    true => {
                        return Err(error(
                            t,
                            "an element of this set is not a tuple of the right length",
                        ));
                    }
                };
                self.count_term(t)
                    .map_err(|_| error(t, "this quantifier has too many instances"))?;
                let bind = |scope, (id, value)| self.scopes.bind(id, Binding::Value(value), scope);
                longer.push(binder.names.iter().copied().zip(values).fold(scope, bind));
            }
            scopes = longer;
        }
        Ok(scopes
            .into_iter()
            .map(|scope| Scoped { term: body, scope })
            .collect())
    }

    /// Returns the location of a conjunct of the property `t` that is a `\A` over an empty constant set. TLC refuses such a
    /// property as a tautology, unless the conjunct belongs to an instance.
    pub(crate) fn empty_quantifier(&mut self, t: Scoped<'s>) -> Option<Location> {
        let mut stack = vec![t];
        while let Some(t) = stack.pop() {
            match &t.term.kind {
                TermKind::Call(id, _)
                    if self.spec.definitions[id.0 as usize].name.contains('!') => {}
                TermKind::Builtin(Builtin::And, parts) => {
                    stack.extend(parts.iter().rev().map(|part| t.with(part)))
                }
                TermKind::ForAll(binders, body)
                    if binders
                        .iter()
                        .all(|b| self.summary(t.with(&b.set)).is_constant()) =>
                {
                    let instances = self.expand(t, binders, body).ok()?;
                    if instances.is_empty() {
                        return Some(t.term.location);
                    }
                    if self.level(t) == Level::Temporal {
                        stack.extend(instances);
                    }
                }
                _ if self.level(t) == Level::Constant => {}
                _ => stack.extend(self.unfold(t, Level::Constant)),
            }
        }
        None
    }

    /// Records a difference from TLC if the property `t` has an [empty quantifier](Self::empty_quantifier).
    pub(crate) fn watch_property(&mut self, t: Scoped<'s>) {
        if let Some(location) = self
            .machine
            .is_watching
            .then(|| self.empty_quantifier(t))
            .flatten()
        {
            self.machine
                .attribute(Difference::EmptyQuantifier, location);
        }
    }

    /// Returns `true` if constant conditions have reduced the temporal formula `property` to these true `parts`.
    pub(crate) fn has_vanished(&mut self, property: Scoped<'s>, parts: &[Obligation<'s>]) -> bool {
        let is_temporal = self.level(property) == Level::Temporal;
        let is_true = |part: &Obligation<'s>| matches!(part, Obligation::Initially(t) if self.constant_truth(*t) == Some(true));
        is_temporal && !parts.is_empty() && parts.iter().all(is_true)
    }

    /// Splits a specification or a property into its conjuncts.
    pub(crate) fn obligations(&mut self, t: Scoped<'s>) -> Result<Vec<Obligation<'s>>, Error> {
        let mut found = Vec::new();
        let mut stack = vec![(t, 0)];
        while let Some((t, mut depth)) = stack.pop() {
            let t = self.temporal_head(t, &mut depth)?;
            match &t.term.kind {
                _ if self.level(t) <= Level::State => found.push(Obligation::Initially(t)),
                TermKind::Builtin(Builtin::And, parts) => {
                    stack.extend(parts.iter().rev().map(|part| (t.with(part), depth)))
                }
                TermKind::ForAll(binders, body) if self.level(t) == Level::Temporal => {
                    stack.extend(
                        self.expand(t, binders, body)?
                            .into_iter()
                            .rev()
                            .map(|part| (part, depth)),
                    );
                }
                TermKind::Builtin(Builtin::Always, operand) => {
                    let inner = self.temporal_head(t.with(&operand[0]), &mut depth)?;
                    found.push(match &inner.term.kind {
                        _ if self.level(inner) == Level::Temporal => Obligation::Temporal(t),
                        TermKind::Builtin(Builtin::ActionOrStutter, parts) => Obligation::Steps {
                            whole: inner,
                            action: inner.with(&parts[0]),
                            subscript: inner.with(&parts[1]),
                        },
                        _ => Obligation::Invariant(inner),
                    });
                }
                TermKind::Builtin(Builtin::Enabled, _) => found.push(Obligation::Initially(t)),
                _ if self.level(t) == Level::Action => {
                    return Err(error(
                        t,
                        "an action is not a temporal formula: write `[][A]_v` or `<><<A>>_v`",
                    ));
                }
                _ => found.push(Obligation::Temporal(t)),
            }
        }
        Ok(found)
    }

    /// Translates a temporal formula.
    pub(crate) fn temporal(&mut self, t: Scoped<'s>, mut depth: u32) -> Result<Temporal, Error> {
        if let TermKind::Builtin(Builtin::ActionAndChange, parts) = &t.term.kind {
            self.analysis.count_root(t.term);
            let is_explored = self.is_explored(t.with(&parts[0]));
            let taken = self.in_new_epoch(false, |compiler| {
                compiler.fair_step(t.with(&parts[0]), t.with(&parts[1]), is_explored)
            });
            let taken = self.add_predicate(t, taken, true);
            self.note_totality(t, taken, [t.with(&parts[0]), t.with(&parts[1])]);
            return Ok(Temporal::Predicate(taken));
        }
        if self.level(t) < Level::Temporal {
            return Ok(self.constant_truth(t).map_or_else(
                || Temporal::Predicate(self.predicate(t)),
                Temporal::constant,
            ));
        }
        let t = self.temporal_head(t, &mut depth)?;
        let all = |compiler: &mut Self, parts: Vec<Scoped<'s>>| {
            parts
                .into_iter()
                .map(|part| compiler.temporal(part, depth))
                .collect::<Result<Vec<_>, _>>()
        };
        let (builtin, operands) = match &t.term.kind {
            _ if self.level(t) < Level::Temporal => return self.temporal(t, depth),
            TermKind::ForAll(binders, body) => {
                return self
                    .expand(t, binders, body)
                    .and_then(|p| all(self, p))
                    .map(Temporal::All);
            }
            TermKind::Exists(binders, body) => {
                return self
                    .expand(t, binders, body)
                    .and_then(|p| all(self, p))
                    .map(Temporal::any);
            }
            TermKind::Case(arms, other) => {
                let mut rest = other.as_deref().map_or(Ok(Temporal::any([])), |other| {
                    self.temporal(t.with(other), depth)
                })?;
                for (guard, result) in arms.iter().rev() {
                    rest = conditional(
                        self.temporal(t.with(guard), depth)?,
                        self.temporal(t.with(result), depth)?,
                        rest,
                    );
                }
                return Ok(rest);
            }
            TermKind::Builtin(builtin, operands) => (*builtin, operands),
            _ => return Err(error(t, "this temporal formula cannot be checked")),
        };
        if matches!(builtin, Builtin::WeakFairness | Builtin::StrongFairness) {
            return Ok(self.fairness(
                t,
                t.with(&operands[0]),
                t.with(&operands[1]),
                builtin == Builtin::StrongFairness,
            ));
        }
        if let Some(holds) = self.decided_by_constant(t, builtin, operands) {
            return Ok(Temporal::constant(holds));
        }
        let mut parts = all(
            self,
            operands.iter().map(|operand| t.with(operand)).collect(),
        )?
        .into_iter();
        if matches!(builtin, Builtin::Always | Builtin::Eventually) && !self.summary(t).is_impure {
            // TLC evaluates the `P` of `[]<>P` and `<>[]P` everywhere.
            parts.as_slice()[0]
                .modal_predicate(false)
                .into_iter()
                .for_each(|predicate| self.require_value(None, predicate));
        }

        let mut next = || parts.next().expect("an operator has all of its operands");
        Ok(match builtin {
            Builtin::And => Temporal::All(parts.collect()),
            Builtin::Or => Temporal::any(parts),
            Builtin::Not => next().negated(),
            Builtin::Implies => Temporal::any([next().negated(), next()]),
            Builtin::Equivalent => {
                let one = next();
                let other = next();
                conditional(one, other.clone(), other.negated())
            }
            Builtin::If => conditional(next(), next(), next()),
            Builtin::Always => next().always(),
            Builtin::Eventually => next().eventually(),
            Builtin::LeadsTo => Temporal::any([next().negated(), next().eventually()]).always(),
            _ => {
                return Err(error(
                    t,
                    "a temporal formula cannot be an operand of this operator",
                ));
            }
        })
    }

    /// Returns the value of a constant part of a temporal formula.
    fn constant_truth(&mut self, t: Scoped<'s>) -> Option<bool> {
        self.summary(t)
            .is_constant()
            .then(|| self.evaluate(t, Code::truth).ok())?
    }

    /// Returns the value of a junction or an implication if a constant operand decides it. That operand may guard the
    /// others.
    fn decided_by_constant(
        &mut self,
        t: Scoped<'s>,
        builtin: Builtin,
        operands: &'s [Term],
    ) -> Option<bool> {
        let (guards, deciding, result) = match builtin {
            Builtin::And => (operands, false, false),
            Builtin::Or => (operands, true, true),
            Builtin::Implies => (&operands[..1], false, true),
            _ => return None,
        };
        guards
            .iter()
            .any(|guard| self.constant_truth(t.with(guard)) == Some(deciding))
            .then_some(result)
    }

    /// Makes the search evaluate `predicate` everywhere, if it is a part of the specification. An action is skipped in the
    /// states that satisfy `unless`.
    fn require_value(&mut self, unless: Option<usize>, predicate: usize) {
        let Some(checks) = &mut self.fairness_checks else {
            return;
        };
        if self.predicates[predicate].is_step {
            let unless = unless.or_else(|| checks.totalities.get(&predicate).copied());
            checks.actions.push((unless, predicate));
        } else {
            checks.guards.push(predicate);
        }
    }

    /// Compiles the state predicate that spares the search from testing `taken` on every step. `t` is its term
    /// `<<action>>_subscript`. A model has one for each fair branch, and those tests would take most of the time.
    fn note_totality(&mut self, t: Scoped<'s>, taken: usize, [action, subscript]: [Scoped<'s>; 2]) {
        let is_wanted =
            self.fairness_checks.is_some() && self.machine.is_mpcal && !self.summary(t).is_impure;
        if !is_wanted || !self.lists_variables(subscript) {
            return;
        }

        let is_total = self.in_new_epoch(false, |compiler| compiler.is_total(action, None));
        let is_total = self.memoized(t, is_total);
        let is_total = self.add_predicate(t, is_total, false);
        if let Some(checks) = &mut self.fairness_checks {
            checks.totalities.insert(taken, is_total);
        }
    }

    /// Makes the search meet the errors of `<<action>>_subscript` on every step, for the fairness condition `t`.
    fn require_steps(&mut self, t: Scoped<'s>, action: Scoped<'s>, subscript: Scoped<'s>) {
        let is_total =
            self.in_new_epoch(false, |compiler| compiler.is_total(action, Some(subscript)));
        let is_total = self.memoized(t, is_total);
        let is_total = self.add_predicate(t, is_total, false);

        let taken = self.in_new_epoch(false, |compiler| {
            compiler.fair_step(action, subscript, false)
        });
        let taken = self.add_predicate(t, taken, true);
        self.require_value(Some(is_total), taken);
    }

    /// Translates the formula `t`, which is `WF_subscript(action)`, or `SF_subscript(action)` if `is_strong` is `true`.
    fn fairness(
        &mut self,
        t: Scoped<'s>,
        action: Scoped<'s>,
        subscript: Scoped<'s>,
        is_strong: bool,
    ) -> Temporal {
        let enabled = self.enabled(t, action, Some(subscript));
        let enabled = Code::new(move |m| m.exhausting_freely(|m| enabled.run(m)));
        let enabled = self.memoized(t, enabled);
        let enabled = self.add_predicate(t, enabled, false);

        let is_explored = self.is_explored(action);
        let guard = (!is_explored)
            .then(|| self.guard_of_explored(action))
            .flatten();
        let is_covered = is_explored || guard.is_some();
        let needs_checks = self.fairness_checks.is_some() && !self.summary(t).is_impure;

        if needs_checks && !(is_covered && self.lists_variables(subscript)) {
            self.require_value(None, enabled);
            self.require_steps(t, action, subscript);
        } else if let Some(guard) = guard.filter(|_| needs_checks) {
            let guard = self.predicate(guard);
            self.require_value(None, guard);
        }

        let taken = self.in_new_epoch(false, |compiler| {
            compiler.fair_step(action, subscript, is_covered || needs_checks)
        });
        let taken = Temporal::Predicate(self.add_predicate(t, taken, true));
        let disabled = Temporal::Predicate(enabled).negated();
        let disabled = if is_strong {
            disabled.always().eventually()
        } else {
            disabled.eventually().always()
        };
        Temporal::any([disabled, taken.eventually().always()])
    }
}

fn conditional(condition: Temporal, then: Temporal, otherwise: Temporal) -> Temporal {
    Temporal::any([
        Temporal::All(vec![condition.clone(), then]),
        Temporal::All(vec![condition.negated(), otherwise]),
    ])
}
