//! The descent from a false formula to the part that decides it, in the state that the machine holds.
//!
//! Each part is compiled and run on its own. A quantifier stops at the deciding values and leaves them in its locals, so
//! the parts below it see them.

use std::sync::Arc;

use mpcal_values::Value;

use super::analysis::Level;
use super::scope::Binding;
use super::{Compiler, Obligation, Scoped};
use crate::explanation::{Explanation, Operand, Reason, ReasonKind};
use crate::machine::{Code, Eval, Machine, Options};
use crate::spec::{Binder, Builtin, LocalId, Spec, Term, TermKind};
use crate::value::{Symbolic, ValueId};

/// The length at which a path ends, even if its last formula has parts. Only a recursion gets that far.
const MAX_REASONS: usize = 100;

const MAX_OPERANDS: usize = 10;

/// The work that deciding one formula may take.
const FORMULA_BUDGET: u64 = 200_000_000;

/// The work that computing one value for display may take. The search may never have needed that value.
const VALUE_BUDGET: u64 = 1_000_000;

/// The largest symbolic set that is built for display.
const MAX_BUILT_ELEMENTS: u64 = 16;

/// The length in bytes above which two unequal functions are shown only where they differ.
const MAX_COMPARED_LEN: usize = 80;

/// Returns the forced value of `code`, or `None` for a set that is better described by its source text.
fn displayed(m: &mut Machine, code: &Code) -> Option<ValueId> {
    let run = |m: &mut Machine| {
        let value = code.run(m).and_then(|value| m.resolve(value))?;
        let is_set = m
            .store
            .form(value)
            .is_some_and(|form| form != Symbolic::Function);
        (!is_set || m.size(value).is_at_most(MAX_BUILT_ELEMENTS))
            .then(|| m.force(value))
            .transpose()
    };
    m.enter_bounded(VALUE_BUDGET, run).ok()?
}

/// Returns the keys and values of an explicit function, and nothing for any other value.
fn entries(m: &Machine, function: ValueId) -> Vec<(ValueId, ValueId)> {
    if !function.is_function() {
        return Vec::new();
    }
    let shape = m.store.shape(function);
    m.store
        .items(function)
        .iter()
        .enumerate()
        .map(|(at, value)| (m.store.key(shape, at), *value))
        .collect()
}

/// Narrows `value`, which is not in `set`, to the part that is outside its own set, and appends that part's keys to
/// `path`. The flag is `true` if the result is an element of the part.
fn outsider(
    m: &mut Machine,
    value: ValueId,
    set: ValueId,
    path: &mut Vec<ValueId>,
) -> Eval<(ValueId, bool)> {
    let set = m.as_set(set)?;
    let Some(form) = m.store.form(set) else {
        return Ok((value, false));
    };
    let operands = m.store.items(set).to_vec();
    if form == Symbolic::PowerSet && value.is_set() {
        return Ok(
            first_outside(m, value, operands[0])?.map_or((value, false), |element| (element, true))
        );
    }
    for (at, (key, part)) in entries(m, value).into_iter().enumerate() {
        let range = match form {
            Symbolic::FunctionSet => operands[1],
            Symbolic::Sequences => operands[0],
            Symbolic::Product if operands[0] == m.store.shape(value) && at + 1 < operands.len() => {
                operands[at + 1]
            }
            _ => break,
        };
        if !m.contains(range, part)? {
            path.push(key);
            return outsider(m, part, range, path);
        }
    }
    Ok((value, false))
}

/// Returns the first element of the explicit set `subset` that is not in `set`.
fn first_outside(m: &mut Machine, subset: ValueId, set: ValueId) -> Eval<Option<ValueId>> {
    for at in 0..m.store.len(subset) {
        let element = m.store.item(subset, at);
        if !m.contains(set, element)? {
            return Ok(Some(element));
        }
    }
    Ok(None)
}

/// Narrows two long, unequal functions with one domain to their first unequal parts, and returns the keys that lead there.
fn narrow_difference(m: &Machine, values: &mut [ValueId; 2]) -> Vec<ValueId> {
    let mut path = Vec::new();
    while values
        .iter()
        .any(|value| m.store.excerpt(*value).len() > MAX_COMPARED_LEN)
    {
        let [one, other] = values.map(|value| entries(m, value));
        let has_same_keys = one
            .iter()
            .map(|(key, _)| key)
            .eq(other.iter().map(|(key, _)| key));
        let Some(((key, a), (_, b))) = one
            .iter()
            .zip(&other)
            .find(|(a, b)| has_same_keys && a != b)
        else {
            break;
        };
        path.push(*key);
        *values = [*a, *b];
    }
    path
}

/// Explains the first formula that is false in `state`, which has the value of each variable of `spec`, if it has one.
///
/// The candidates are the `invariants`, then each `P` of a conjunct `[]P` of the `properties`, and then the conjuncts of
/// the `properties` that are state predicates. Returns `None` if none is false, or if the first that may be false has an
/// effect, depends on the search or on chance, or is too expensive.
///
/// Evaluation recurses, and needs a stack of 128 MiB.
#[must_use]
pub fn explain<'s>(
    spec: &'s Spec,
    invariants: &[&'s Term],
    properties: &[&'s Term],
    state: &[Option<Value>],
) -> Option<Explanation> {
    let mut machine = Machine::new(spec, spec.dialect, Options::default());
    (machine.is_replaying, machine.is_watching) = (true, false);
    let mut compiler = Compiler::new(spec, machine);
    for (variable, value) in state.iter().enumerate().take(spec.variables.len()) {
        if let Some(value) = value {
            let Machine { store, state, .. } = &mut compiler.machine;
            state.load(
                state.layout.slots[variable] as usize,
                store.intern_value(value),
            );
        }
    }
    compiler.explain(invariants, properties)
}

impl<'s> Compiler<'s> {
    /// Implements [`explain`].
    fn explain(&mut self, invariants: &[&'s Term], properties: &[&'s Term]) -> Option<Explanation> {
        let (mut always, mut initially): (Vec<_>, Vec<_>) = (
            invariants.iter().map(|term| Scoped::closed(term)).collect(),
            Vec::new(),
        );
        invariants
            .iter()
            .chain(properties)
            .for_each(|term| self.analysis.count_root(term));
        for property in properties {
            for obligation in self.obligations(Scoped::closed(property)).ok()? {
                match obligation {
                    Obligation::Invariant(t) => always.push(t),
                    Obligation::Initially(t) => initially.push(t),
                    Obligation::Steps { .. } | Obligation::Temporal(_) => {}
                }
            }
        }
        for t in always.into_iter().chain(initially) {
            if !self.decide(t)? {
                return Some(self.descend(t));
            }
        }
        None
    }

    /// Returns the value of a formula, or `None` if it has none or may have had another one in the search.
    fn decide(&mut self, t: Scoped<'s>) -> Option<bool> {
        let code = self.value(t);
        (!self.is_impure).then(|| {
            self.machine
                .enter_bounded(FORMULA_BUDGET, |m| code.truth(m))
                .ok()
        })?
    }

    /// Explains the false formula `t`.
    fn descend(&mut self, mut t: Scoped<'s>) -> Explanation {
        let mut found = Explanation::default();
        let mut holds = false;
        // The quantifiers of a property have been expanded, so their names are free in `t`.
        let free = self.analysis.term(self.spec, t.term).free.clone();
        let bindings = self.bindings(free, t);
        if !bindings.is_empty() {
            found.reasons.push(Reason {
                bindings,
                ..Reason::new(ReasonKind::Quantifier, t.term.location, holds)
            });
        }
        while found.reasons.len() < MAX_REASONS {
            let Some(inner) = self.deciding_part(t, holds, &mut found.reasons) else {
                break;
            };
            (t, holds) = inner;
        }
        found
            .reasons
            .push(Reason::new(ReasonKind::Formula, t.term.location, holds));
        self.add_operands(t, Some(holds), Level::Constant, &mut found.operands);
        found
    }

    /// Returns the part of `t` that gives it the value `holds`, with that part's value, and records why. Returns `None`
    /// if no single part does.
    fn deciding_part(
        &mut self,
        t: Scoped<'s>,
        holds: bool,
        reasons: &mut Vec<Reason>,
    ) -> Option<(Scoped<'s>, bool)> {
        let reason = |kind, term: &Term, holds| Reason::new(kind, term.location, holds);
        if let Some((callee, arguments)) = self.callee(t) {
            let body = self.inline(&callee, t, arguments, Level::Temporal);
            let bindings = self.bindings(callee.parameters.iter().copied(), body);
            reasons.push(Reason {
                bindings,
                ..reason(ReasonKind::Definition, t.term, holds)
            });
            return Some((body, holds));
        }
        let part = match (&t.term.kind, holds) {
            (TermKind::Let(..), _) => return Some((self.unfold(t, Level::Temporal)?, holds)),
            (TermKind::Local(..), _) => {
                let body = self.unfold(t, Level::Temporal)?;
                reasons.push(reason(ReasonKind::Definition, t.term, holds));
                return Some((body, holds));
            }
            (TermKind::Builtin(Builtin::Not, operands), _) => {
                return Some((t.with(&operands[0]), !holds));
            }
            (TermKind::Builtin(Builtin::And, parts), false)
            | (TermKind::Builtin(Builtin::Or, parts), true) => {
                let mut values = parts
                    .iter()
                    .map(|part| self.decide(t.with(part)))
                    .enumerate();
                let (at, value) = values.find(|(_, value)| *value != Some(!holds))?;
                let kind = if value? {
                    ReasonKind::Disjunct(at + 1)
                } else {
                    ReasonKind::Conjunct(at + 1)
                };
                reasons.extend((parts.len() > 1).then(|| reason(kind, &parts[at], holds)));
                &parts[at]
            }
            (TermKind::Builtin(Builtin::Implies, operands), false) => {
                reasons.push(self.condition(t.with(&operands[0]), true));
                &operands[1]
            }
            (TermKind::Builtin(Builtin::If, operands), _) => {
                let condition = self.decide(t.with(&operands[0]))?;
                reasons.push(self.condition(t.with(&operands[0]), condition));
                &operands[if condition { 1 } else { 2 }]
            }
            (TermKind::Case(arms, other), _) => {
                let mut values = arms.iter().map(|arm| (arm, self.decide(t.with(&arm.0))));
                match values.find(|(_, value)| *value != Some(false)) {
                    Some(((guard, result), value)) => {
                        reasons.push(self.condition(t.with(guard), value?));
                        result
                    }
                    None => other.as_deref()?,
                }
            }
            (TermKind::ForAll(binders, body), false) | (TermKind::Exists(binders, body), true) => {
                let body = self.witness(t, binders, body, holds)?;
                let bindings = self.bindings(
                    binders
                        .iter()
                        .flat_map(|binder| binder.names.iter().copied()),
                    body,
                );
                // A front end may write one quantifier with several names as nested terms.
                match reasons.last_mut() {
                    Some(last)
                        if last.kind == ReasonKind::Quantifier
                            && last.location == t.term.location =>
                    {
                        last.bindings.extend(bindings);
                    }
                    _ => reasons.push(Reason {
                        bindings,
                        ..reason(ReasonKind::Quantifier, t.term, holds)
                    }),
                }
                return Some((body, holds));
            }
            _ => return None,
        };
        Some((t.with(part), holds))
    }

    /// Returns the reason for the condition `t`, whose value is `holds`.
    fn condition(&mut self, t: Scoped<'s>, holds: bool) -> Reason {
        let mut reason = Reason::new(ReasonKind::Condition, t.term.location, holds);
        self.add_operands(t, Some(holds), Level::State, &mut reason.operands);
        reason
    }

    /// Binds the names of a quantifier to the first values for which `body` has the value `holds`, and returns the body.
    fn witness(
        &mut self,
        t: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
        holds: bool,
    ) -> Option<Scoped<'s>> {
        let (bounds, body) = self.bounds(t, binders, body);
        let code = self.value(body);
        let search = |m: &mut Machine| bounds.any(m, |m| Ok(code.truth(m)? == holds));
        self.machine
            .enter_bounded(FORMULA_BUDGET, search)
            .ok()?
            .then_some(body)
    }

    /// Returns the names and values of those of `ids` that can be displayed, in the scope of `t`.
    fn bindings(
        &mut self,
        ids: impl IntoIterator<Item = LocalId>,
        t: Scoped<'s>,
    ) -> Vec<(Arc<str>, Value)> {
        let binding = |id: LocalId| {
            let code = match self.scopes.binding(self.scopes.find(id, t.scope)).clone() {
                Binding::Local(local, _) => Code::Local(local),
                Binding::Value(value) => Code::Constant(value),
                Binding::Thunk(thunk) => self.value(thunk.body),
                Binding::Operator(_) => return None,
            };
            let value = displayed(&mut self.machine, &code)?;
            Some((
                self.spec.local_names.get(&id)?.clone(),
                self.machine.store.to_displayed(value),
            ))
        };
        ids.into_iter().filter_map(binding).collect()
    }

    /// Adds the operands of the comparisons in the formula `t` to `found`, except those below the level `lowest`.
    /// `holds` is the formula's value, if it is known.
    fn add_operands(
        &mut self,
        t: Scoped<'s>,
        holds: Option<bool>,
        lowest: Level,
        found: &mut Vec<Operand>,
    ) {
        let operands: Vec<_> = match &t.term.kind {
            TermKind::Builtin(
                Builtin::And | Builtin::Or | Builtin::Not | Builtin::Implies,
                parts,
            ) => {
                return parts
                    .iter()
                    .for_each(|part| self.add_operands(t.with(part), None, lowest, found));
            }
            TermKind::Builtin(builtin, operands)
                if holds == Some(false)
                    && lowest == Level::Constant
                    && self.add_culprits(t, *builtin, operands, found).is_some() =>
            {
                return;
            }
            // The operands of an action need a next state, and a function is better seen in the counterexample.
            TermKind::Builtin(Builtin::Enabled, _) => return,
            TermKind::Builtin(Builtin::Apply, _) | TermKind::Variable(_) if holds.is_none() => {
                vec![t.term]
            }
            TermKind::Builtin(Builtin::Apply, operands) => operands[1..].iter().collect(),
            TermKind::Builtin(_, operands) => operands.iter().collect(),
            // A front end may add arguments, such as the variables that the operator reads. They have the location of
            // the call, so they would be shown under the operator's name.
            TermKind::Call(_, arguments) | TermKind::Local(_, arguments) => arguments
                .iter()
                .filter(|argument| argument.location != t.term.location)
                .collect(),
            TermKind::ForAll(binders, _) | TermKind::Exists(binders, _) => {
                binders.iter().map(|b| &b.set).collect()
            }
            _ => return,
        };
        for operand in operands.into_iter().map(|operand| t.with(operand)) {
            if self.level(operand) >= lowest {
                self.add_operand(operand, found);
            }
        }
    }

    fn add_operand(&mut self, t: Scoped<'s>, found: &mut Vec<Operand>) {
        if found.len() < MAX_OPERANDS
            && !matches!(t.term.kind, TermKind::Literal(_) | TermKind::Lambda(..))
        {
            let code = self.value(t);
            found.extend(
                displayed(&mut self.machine, &code)
                    .map(|value| self.operand(t.term, &[], (value, false))),
            );
        }
    }

    fn operand(
        &self,
        term: &Term,
        path: &[ValueId],
        (value, is_element): (ValueId, bool),
    ) -> Operand {
        let store = &self.machine.store;
        let path = path.iter().map(|key| store.to_displayed(*key)).collect();
        Operand {
            location: term.location,
            path,
            is_element,
            value: store.to_displayed(value),
        }
    }

    /// Adds the parts of the operands that make a false `=`, `\in` or `\subseteq` false. Returns `None` for any other
    /// operator, and if an operand cannot be displayed.
    fn add_culprits(
        &mut self,
        t: Scoped<'s>,
        op: Builtin,
        terms: &'s [Term],
        found: &mut Vec<Operand>,
    ) -> Option<()> {
        let (Builtin::Equal | Builtin::In | Builtin::SubsetOrEqual, [left, right]) = (op, terms)
        else {
            return None;
        };
        let [one, other] = [left, right].map(|term| self.value(t.with(term)));
        let m = &mut self.machine;
        let mut path = Vec::new();
        let value = displayed(m, &one)?;
        if op == Builtin::Equal {
            let mut values = [value, displayed(m, &other)?];
            let path = Some(narrow_difference(m, &mut values)).filter(|path| !path.is_empty())?;
            found.extend(
                terms
                    .iter()
                    .zip(values)
                    .map(|(term, value)| self.operand(term, &path, (value, false))),
            );
            return Some(());
        }
        let narrow = |m: &mut Machine| {
            let set = other.run(m)?;
            if op == Builtin::In {
                return outsider(m, value, set, &mut path).map(Some);
            }
            let element = if value.is_set() {
                first_outside(m, value, set)?
            } else {
                None
            };
            Ok(element.map(|element| (element, true)))
        };
        let culprit = m.enter_bounded(VALUE_BUDGET, narrow).ok()??;
        found.push(self.operand(left, &path, culprit));
        if path.is_empty() {
            self.add_operand(t.with(right), found);
        }
        Some(())
    }
}
