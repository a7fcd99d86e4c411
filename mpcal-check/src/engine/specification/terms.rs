//! Searches for terms and definitions in a resolved specification.

use mpcal_eval::library::operators;
use mpcal_eval::spec::{Behaviour, Builtin, Definition, Location, NamedTerm, Spec, Term, TermKind};
use mpcal_values::{EvalError, Value};

use super::Specification;
use crate::model::system::Failure;

impl Specification {
    /// Returns the term whose evaluation has caused `failure`, if it is known.
    #[doc(hidden)]
    #[must_use]
    pub fn failed_term(&self, failure: &Failure) -> Option<&Term> {
        let message: &str = match failure {
            Failure::Step(message) => message,
            Failure::Evaluation(_, EvalError(message)) => message,
            Failure::Invariant(_) | Failure::Property(..) => return None,
        };
        let location = *self.context.errors.lock().get(message)?;
        find(&self.spec, |term| term.location == location)
    }
}

/// Returns a term that satisfies `test`, among `roots`, their parts and the definitions that they use.
pub(super) fn find_from<'s>(
    spec: &'s Spec,
    mut roots: Vec<&'s Term>,
    test: impl Fn(&Term) -> bool,
) -> Option<&'s Term> {
    let mut is_visited = vec![false; spec.definitions.len()];
    while let Some(term) = roots.pop() {
        if test(term) {
            return Some(term);
        }

        term.each_child(|child| roots.push(child));
        if let TermKind::Call(id, _) = &term.kind {
            let is_new = !std::mem::replace(&mut is_visited[id.0 as usize], true);
            roots.extend(is_new.then_some(&spec.definitions[id.0 as usize].body));
        }
    }
    None
}

/// Returns the behaviour and the formulas that are checked in its states and on its steps.
pub(super) fn checked_entries(spec: &Spec) -> impl Iterator<Item = &NamedTerm> {
    let behaviour = match &spec.behaviour {
        Some(Behaviour::Specification(whole)) => vec![whole],
        Some(Behaviour::InitAndNext(initial, next)) => vec![initial, next],
        None => Vec::new(),
    };
    let checks = [
        &spec.invariants,
        &spec.properties,
        &spec.constraints,
        &spec.action_constraints,
        &spec.possibilities,
    ];

    checks.into_iter().flatten().chain(behaviour)
}

/// Returns a term that satisfies `test`, among those that a search may evaluate in a state or on a step.
fn find(spec: &Spec, test: impl Fn(&Term) -> bool) -> Option<&Term> {
    let entries = checked_entries(spec).chain(&spec.view).chain(&spec.alias);
    find_from(spec, entries.map(|entry| &entry.term).collect(), test)
}

/// Returns `true` if a search may evaluate the library operator `name` with arguments that satisfy `test`.
fn applies(spec: &Spec, name: &str, test: impl Fn(&[Term]) -> bool) -> bool {
    let wanted = operators()
        .find(|operator| operator.name == name)
        .map(|operator| operator.builtin);
    let is_wanted = |term: &Term| matches!(&term.kind, TermKind::Builtin(builtin, arguments) if Some(*builtin) == wanted && test(arguments));
    find(spec, is_wanted).is_some()
}

pub(super) fn reads_trace(spec: &Spec) -> bool {
    applies(spec, "Trace", |_| true)
}

/// Returns `true` if a search may evaluate `TLCGet("action")`.
pub(super) fn reads_action(spec: &Spec) -> bool {
    let key = Value::Str("action".into());
    let may_be_key = |arguments: &[Term]| !matches!(&arguments[0].kind, TermKind::Literal(other) if *other != key);
    applies(spec, "TLCGet", may_be_key)
        && find(
            spec,
            |term| matches!(&term.kind, TermKind::Literal(value) if *value == key),
        )
        .is_some()
}

/// Returns `true` if any formula has the field name of `TLCGet("config").worker`.
pub(super) fn may_read_workers(spec: &Spec) -> bool {
    let field = Value::Str("worker".into());
    let is_field = |term: &Term| matches!(&term.kind, TermKind::Literal(value) if *value == field);

    let entries = checked_entries(spec)
        .chain(&spec.assumptions)
        .chain(&spec.postconditions)
        .chain(&spec.alias);
    find_from(spec, entries.map(|entry| &entry.term).collect(), is_field).is_some()
}

fn callee<'s>(spec: &'s Spec, term: &Term) -> Option<&'s Definition> {
    let TermKind::Call(id, _) = &term.kind else {
        return None;
    };
    spec.definitions.get(id.0 as usize)
}

/// Returns the definition of the action with this name and location. An action that the configuration names is located
/// in the configuration.
pub(super) fn action_definition<'s>(
    spec: &'s Spec,
    name: &str,
    location: Location,
) -> Option<&'s Definition> {
    let named = spec
        .definitions
        .iter()
        .filter(|definition| *definition.name == *name);
    named.min_by_key(|definition| definition.body.location != location)
}

/// Returns the definition of the initial predicate, or that of the whole specification if the predicate has none.
pub(super) fn initial_predicate(spec: &Spec) -> Option<&Definition> {
    let (Behaviour::Specification(entry) | Behaviour::InitAndNext(entry, _)) =
        spec.behaviour.as_ref()?;
    let is_always = |term: &Term| matches!(term.kind, TermKind::Builtin(Builtin::Always, _));

    let mut found = callee(spec, &entry.term)?;
    for _ in &spec.definitions {
        let mut first = &found.body;
        while let TermKind::Builtin(Builtin::And, conjuncts) = &first.kind {
            first = conjuncts.first()?;
        }

        match find_from(spec, vec![&found.body], is_always).and(callee(spec, first)) {
            Some(inner) => found = inner,
            None => break,
        }
    }
    Some(found)
}
