//! [`PathFinder`], which finds the branches of the next-state relation that a given step takes.
//!
//! Both states are known, so the relation is only tested. It is compiled once more, to code that records the choices on
//! its way to `TRUE`. A search pays nothing for this.

use std::sync::Arc;

use mpcal_values::Value;

use super::analysis::Level;
use super::scope::Binding;
use super::{Compiler, Obligation, Scoped};
use crate::machine::{Code, Eval, Machine, Options};
use crate::spec::{Behaviour, Binder, Builtin, Location, Spec, Term, TermKind};
use crate::value::ValueId;

/// The work that the test of one step may take.
const STEP_BUDGET: u64 = 20_000_000;

/// The way in which a step satisfies the next-state relation.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Path {
    /// The decisions inside the step's action, in source order. Each has the location of the arm or set that it chose.
    pub decisions: Vec<(Location, Decision)>,
    /// The elements that satisfy a `\E` or a `\in` on the path, such as the message that the step handles.
    pub witnesses: Vec<Value>,
}

/// The outcome of a choice in an action.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Decision {
    /// The condition of an `IF` or a `CASE` at this location had this value.
    Condition(Location, bool),
    /// The disjunct with this index, counted from 0, was true, out of this many.
    Disjunct(usize, usize),
    /// A `\E` bound this name to this element.
    Binding(Arc<str>, Value),
}

/// An entry of the path that is being tested.
enum Mark {
    Decision(Location, Decision),
    /// An element, with the location of its set and its name if it counts as a decision.
    Witness(ValueId, Option<(Location, Arc<str>)>),
}

struct Trail<'a> {
    /// The name of the step's action.
    action: &'a str,
    marks: Vec<Mark>,
}

/// A compiled formula. It may leave marks even if it is false.
type Test = Box<dyn Fn(&mut Machine, &mut Trail<'_>) -> Eval<bool>>;

/// The position of a formula in the next-state relation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    /// Only choices and calls enclose the formula, so a call here names the action.
    Outermost,
    Action,
    /// The formula is in a state predicate that an action calls, or below `\A`. Its choices are not decisions.
    Guard,
}

/// The next-state relation of a specification, compiled to describe single steps.
///
/// Evaluation recurses, and needs a stack of 128 MiB.
pub struct PathFinder {
    machine: Machine,
    variables: Vec<Arc<str>>,
    relation: Test,
}

impl PathFinder {
    /// Compiles the next-state relation of `spec`. Returns `None` if there is none.
    #[must_use]
    pub fn new(spec: &Spec) -> Option<Self> {
        let mut machine = Machine::new(spec, spec.dialect, Options::default());
        (machine.is_replaying, machine.is_watching) = (true, false);
        let mut compiler = Compiler::new(spec, machine);
        let next = match spec.behaviour.as_ref()? {
            Behaviour::InitAndNext(_, next) => Scoped::closed(&next.term),
            Behaviour::Specification(whole) => {
                let obligations = compiler.obligations(Scoped::closed(&whole.term)).ok()?;
                obligations
                    .into_iter()
                    .find_map(|obligation| match obligation {
                        Obligation::Steps { action, .. } => Some(action),
                        Obligation::Initially(_)
                        | Obligation::Invariant(_)
                        | Obligation::Temporal(_) => None,
                    })?
            }
        };
        let relation =
            compiler.in_new_epoch(false, |compiler| compiler.test(next, Place::Outermost));
        Some(Self {
            machine: compiler.machine,
            variables: spec.variables.clone(),
            relation,
        })
    }

    /// Returns the names of the variables, in the order in which [`path`](Self::path) takes their values.
    #[must_use]
    pub fn variables(&self) -> &[Arc<str>] {
        &self.variables
    }

    /// Returns the path of a step of the action with the name `action`. `values` has the value of each variable before
    /// and after the step.
    ///
    /// Returns `None` if the action does not allow the step, which can also be due to an effect or a random value.
    pub fn path(&mut self, action: &str, values: &[[&Value; 2]]) -> Option<Path> {
        let Machine { store, state, .. } = &mut self.machine;
        state.rewind();
        for (variable, [before, after]) in values.iter().enumerate().take(self.variables.len()) {
            let slot = state.layout.slots[variable] as usize;
            state.load(slot, store.intern_value(before));
            if before != after {
                state.write(slot, store.intern_value(after));
            }
        }
        state.complete();
        let mut trail = Trail {
            action,
            marks: Vec::new(),
        };
        let mut path = Path::default();
        self.machine
            .enter_bounded(STEP_BUDGET, |m| (self.relation)(m, &mut trail))
            .ok()
            .filter(|holds| *holds)?;
        for mark in trail.marks {
            match mark {
                Mark::Decision(location, decision) => path.decisions.push((location, decision)),
                Mark::Witness(element, binding) => {
                    let force =
                        |m: &mut Machine| m.resolve(element).and_then(|element| m.force(element));
                    let forced = self
                        .machine
                        .enter_bounded(STEP_BUDGET, force)
                        .ok()
                        .filter(|value| !value.is_lazy());
                    let Some(value) =
                        forced.map(|element| self.machine.store.to_displayed(element))
                    else {
                        continue;
                    };
                    path.decisions.extend(
                        binding.map(|(set, name)| (set, Decision::Binding(name, value.clone()))),
                    );
                    path.witnesses.push(value);
                }
            }
        }
        Some(path)
    }
}

/// Runs one alternative of a choice after adding `marks`, and removes all of its marks unless it is true. An
/// alternative that the step has not taken may have no value on it, which counts as false.
fn attempt(
    m: &mut Machine,
    trail: &mut Trail<'_>,
    marks: impl IntoIterator<Item = Mark>,
    test: &Test,
) -> Eval<bool> {
    let length = trail.marks.len();
    trail.marks.extend(marks);
    let holds = m.catch(|m| test(m, trail))?.unwrap_or(false);
    if !holds {
        trail.marks.truncate(length);
    }
    Ok(holds)
}

impl<'s> Compiler<'s> {
    fn test(&mut self, t: Scoped<'s>, place: Place) -> Test {
        let is_atom = self.count_term(t).is_err()
            || self.level(t) == Level::Constant
            || self.machine.run.is_in_library(t.term.location);
        let inner = if place == Place::Outermost {
            Place::Action
        } else {
            place
        };
        match &t.term.kind {
            _ if is_atom => self.atom(t),
            TermKind::Local(..) | TermKind::Call(..) | TermKind::Let(..) => {
                self.referenced_test(t, place)
            }
            TermKind::Builtin(Builtin::And, parts) => {
                let parts: Vec<_> = parts
                    .iter()
                    .map(|part| self.test(t.with(part), inner))
                    .collect();
                Box::new(move |m, trail| {
                    parts
                        .iter()
                        .try_fold(true, |all, part| Ok(all && part(m, trail)?))
                })
            }
            TermKind::Builtin(Builtin::Or, parts) => self.disjunction_test(t, parts, place),
            TermKind::Builtin(Builtin::If, _) | TermKind::Case(..) => {
                self.case_test(t, inner, Self::test)
            }
            TermKind::Builtin(Builtin::Equal, sides) if place != Place::Guard => {
                let whole = self.value(t);
                let value = self.chosen_value(t.with(&sides[1]), inner);
                Box::new(move |m, trail| Ok(whole.truth(m)? && value(m, trail)?))
            }
            TermKind::Exists(binders, body) => self.existential_test(t, binders, body, place),
            TermKind::ForAll(binders, body) => {
                let (bounds, body) = self.bounds(t, binders, body);
                let body = self.test(body, Place::Guard);
                Box::new(move |m, trail| Ok(!bounds.any(m, |m| Ok(!body(m, trail)?))?))
            }
            TermKind::Builtin(Builtin::In, sides) if self.level(t) == Level::State => {
                let whole = self.value(t);
                let element = self.value(t.with(&sides[0]));
                Box::new(move |m, trail| {
                    trail.marks.extend(
                        m.catch(|m| element.run(m))?
                            .ok()
                            .map(|witness| Mark::Witness(witness, None)),
                    );
                    whole.truth(m)
                })
            }
            _ => self.atom(t),
        }
    }

    fn atom(&mut self, t: Scoped<'s>) -> Test {
        let code = self.value(t);
        Box::new(move |m, _| code.truth(m))
    }

    /// Compiles a local name, a call or a `LET`. A call that names an action is false for the steps of other actions.
    fn referenced_test(&mut self, t: Scoped<'s>, place: Place) -> Test {
        let name = self
            .callee(t)
            .and_then(|(callee, _)| Some(callee.definition?.name.clone()));
        let place = if name.is_some() && self.level(t) < Level::Action {
            Place::Guard
        } else {
            place
        };
        let named_count = self.named_count;
        let (body, cells) = self.with_cells(|compiler| match compiler.unfold(t, Level::Temporal) {
            Some(body) => compiler.test(body, place),
            None => compiler.atom(t),
        });
        let name = name.filter(|_| place == Place::Outermost);
        let is_innermost = self.named_count == named_count;
        self.named_count += usize::from(name.is_some());
        Box::new(move |m, trail| {
            m.empty_cells(&cells);
            let is_other = is_innermost && name.as_deref().is_some_and(|name| name != trail.action);
            Ok(!is_other && body(m, trail)?)
        })
    }

    fn disjunction_test(&mut self, t: Scoped<'s>, parts: &'s [Term], place: Place) -> Test {
        let count = parts.len();
        let mut tests = Vec::new();
        for part in parts {
            let named_count = self.named_count;
            let test = self.test(t.with(part), place);
            // The name of the action already shows the choice of a named disjunct.
            let is_decision = count > 1 && place != Place::Guard && self.named_count == named_count;
            tests.push((is_decision.then_some(part.location), test));
        }
        Box::new(move |m, trail| {
            for (at, (location, test)) in tests.iter().enumerate() {
                if attempt(
                    m,
                    trail,
                    location.map(|arm| Mark::Decision(arm, Decision::Disjunct(at, count))),
                    test,
                )? {
                    return Ok(true);
                }
            }
            Ok(false)
        })
    }

    /// Compiles code that only records the decisions of a value, as in `x' = IF c THEN a ELSE b`.
    fn chosen_value(&mut self, t: Scoped<'s>, place: Place) -> Test {
        match t.term.kind {
            TermKind::Builtin(Builtin::If, _) | TermKind::Case(..) => {
                self.case_test(t, place, Self::chosen_value)
            }
            _ => Box::new(|_, _| Ok(true)),
        }
    }

    /// Compiles an `IF` or a `CASE`, whose results `arm` compiles.
    fn case_test(
        &mut self,
        t: Scoped<'s>,
        place: Place,
        arm: fn(&mut Self, Scoped<'s>, Place) -> Test,
    ) -> Test {
        let (arms, other): (Vec<_>, _) = match &t.term.kind {
            TermKind::Builtin(Builtin::If, parts) => (vec![(&parts[0], &parts[1])], parts.get(2)),
            TermKind::Case(arms, other) => (
                arms.iter().map(|(guard, body)| (guard, body)).collect(),
                other.as_deref(),
            ),
            _ => return self.atom(t),
        };
        let mut compiled = Vec::new();
        for &(guard, result) in &arms {
            let decision = (result.location, Decision::Condition(guard.location, true));
            compiled.push((
                self.value(t.with(guard)),
                decision,
                arm(self, t.with(result), place),
            ));
        }
        if let Some((other, (last, _))) = other.zip(arms.last()) {
            let decision = (other.location, Decision::Condition(last.location, false));
            compiled.push((
                Code::Constant(ValueId::TRUE),
                decision,
                arm(self, t.with(other), place),
            ));
        }
        Box::new(move |m, trail| {
            for (guard, (location, decision), test) in &compiled {
                if guard.truth(m)? {
                    trail.marks.extend(
                        (place != Place::Guard)
                            .then(|| Mark::Decision(*location, decision.clone())),
                    );
                    return test(m, trail);
                }
            }
            Ok(false)
        })
    }

    fn existential_test(
        &mut self,
        t: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
        place: Place,
    ) -> Test {
        let (bounds, body) = self.bounds(t, binders, body);
        let named_count = self.named_count;
        let test = self.test(body, place);
        // A named action already shows its arguments.
        let is_decision = place != Place::Guard && self.named_count == named_count;
        let mut names = Vec::new();
        for (binder, id) in binders
            .iter()
            .flat_map(|binder| binder.names.iter().map(move |id| (binder, id)))
        {
            if let Binding::Local(local, _) = self.scopes.binding(self.scopes.find(*id, body.scope))
            {
                let name = self.spec.local_names.get(id).filter(|_| is_decision);
                names.push((
                    *local as usize,
                    name.map(|name| (binder.set.location, name.clone())),
                ));
            }
        }
        Box::new(move |m, trail| {
            bounds.any(m, |m| {
                let marks: Vec<_> = names
                    .iter()
                    .map(|(at, name)| Mark::Witness(m.locals[*at], name.clone()))
                    .collect();
                attempt(m, trail, marks, &test)
            })
        })
    }
}
