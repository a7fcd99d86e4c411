//! The division of each `PROPERTY` into invariants, initial predicates, actions, liveness, and unsupported safety.

mod conjuncts;

use std::sync::Arc;

use mpcal_eval::spec::{Builtin, Definition, LocalId, NamedTerm, Parameter, Term, TermKind};
use mpcal_values::Value;

use self::conjuncts::Role;
use super::Problem;
use crate::terms::{MAX_EXPANSIONS, apply, named, term};

/// The initial predicate or the action of a property. A refinement has one of each, under the same name.
#[derive(Clone, Copy)]
pub(crate) struct Property<'p> {
    pub(crate) name: &'p Arc<str>,
    /// `true` if `formula` must hold in each initial state, and `false` if on each step.
    pub(crate) is_initial: bool,
    pub(crate) formula: &'p Term,
}

impl<'p> Property<'p> {
    /// Reads an entry that [`classify`] has left in the specification.
    fn of(entry: &'p NamedTerm) -> Self {
        let mut property = Self {
            name: &entry.name,
            is_initial: true,
            formula: &entry.term,
        };
        if let TermKind::Builtin(Builtin::Always, step) = &entry.term.kind
            && let TermKind::Builtin(Builtin::ActionOrStutter, operands) = &step[0].kind
        {
            property.is_initial = false;
            property.formula = &operands[0];
        }
        property
    }
}

impl Problem {
    pub(crate) fn properties(&self) -> Vec<Property<'_>> {
        self.spec.properties.iter().map(Property::of).collect()
    }

    /// Returns the names under which a report lists `entries`. They say if the proof omits a part of a property.
    pub(crate) fn titles(&self, entries: &[NamedTerm]) -> Vec<String> {
        let mut titles: Vec<_> = entries.iter().map(|entry| entry.name.to_string()).collect();
        titles.dedup();
        for title in &mut titles {
            if self.skipped_properties.contains(title) {
                title.push_str(" (its safety part)");
            }
        }
        titles
    }
}

/// Turns each conjunct that means `[]P` into an invariant, and records those that cannot be proved as skipped. Each
/// remaining entry of the specification's properties is a state predicate or has the form `[][A]_v`.
pub(super) fn classify(problem: &mut Problem) {
    let variables = (0..problem.spec.variables.len()).map(|index| term(TermKind::Variable(index)));
    let variables = apply(Builtin::Tuple, variables.collect());

    for property in std::mem::take(&mut problem.spec.properties) {
        let name = &*property.name;
        let parts = conjuncts::split(&problem.spec.definitions, &property.term);
        let conjunction = |wanted: Role| {
            let selected = parts.iter().filter(|(role, _)| *role == wanted);
            let terms: Vec<_> = selected.map(|(_, part)| part.clone()).collect();
            (!terms.is_empty()).then(|| named(name, apply(Builtin::And, terms)))
        };
        let count = |wanted: Role| parts.iter().filter(|(role, _)| *role == wanted).count();

        problem.spec.invariants.extend(conjunction(Role::Invariant));
        problem.spec.properties.extend(conjunction(Role::Initial));
        if let Some(mut action) = conjunction(Role::Step) {
            // A counterexample does not say which conjunct it violates.
            if count(Role::Step) > 1 {
                action.term.location = property.term.location;
            }

            // Each conjunct keeps its own subscript, so this one changes nothing.
            let step = apply(
                Builtin::ActionOrStutter,
                vec![action.term, variables.clone()],
            );
            let always = apply(Builtin::Always, vec![step]);
            problem.spec.properties.push(named(name, always));
        }

        problem
            .skipped_safety
            .extend(conjunction(Role::Unsupported));
        if count(Role::Liveness) + count(Role::Unsupported) > 0 {
            problem.skipped_properties.push(name.to_owned());
        }
        if (1..parts.len()).contains(&count(Role::Liveness)) {
            let note = format!("the fairness and liveness conjuncts of {name} are not proved");
            problem.notes.push(note);
        }
    }
}

/// An argument or a `LET` definition in a scope.
#[derive(Clone, Copy)]
struct Binding<'s> {
    name: LocalId,
    parameters: &'s [Parameter],
    body: &'s Term,
    /// The number of the scope's first bindings that `body` can see.
    visible_count: usize,
}

/// Returns the term for which a call, a local name or a `LET` stands, with its scope.
fn unfold<'s>(
    definitions: &'s [Definition],
    formula: &'s Term,
    scope: &[Binding<'s>],
) -> Option<(&'s Term, Vec<Binding<'s>>)> {
    let mut inner = scope.to_vec();
    let (parameters, arguments, body) = match &formula.kind {
        TermKind::Let(locals, body) => {
            inner.extend(locals.iter().map(|(name, local)| Binding {
                name: *name,
                parameters: &local.parameters,
                body: &local.body,
                visible_count: scope.len() + locals.len(),
            }));
            return Some((&**body, inner));
        }
        TermKind::Call(id, arguments) => {
            let callee = &definitions[id.0 as usize];
            (&callee.parameters[..], arguments, &callee.body)
        }
        TermKind::Local(name, arguments) => {
            let binding = *scope.iter().rfind(|binding| binding.name == *name)?;
            if arguments.is_empty() {
                inner.truncate(binding.visible_count);
            }
            (binding.parameters, arguments, binding.body)
        }
        _ => return None,
    };

    inner.extend(
        parameters
            .iter()
            .zip(arguments)
            .map(|(parameter, body)| Binding {
                name: parameter.id,
                parameters: &[],
                body,
                visible_count: scope.len(),
            }),
    );
    Some((body, inner))
}

/// Returns `true` if `formula`, or its negation unless `is_positive`, only demands that something happens eventually.
/// An unfamiliar form counts as safety, so that it cannot be skipped unnoticed.
fn is_liveness(
    definitions: &[Definition],
    formula: &Term,
    scope: &[Binding<'_>],
    is_positive: bool,
    depth: usize,
) -> bool {
    if let Some((body, inner)) = unfold(definitions, formula, scope) {
        return depth < MAX_EXPANSIONS
            && is_liveness(definitions, body, &inner, is_positive, depth + 1);
    }

    let same = |part: &Term| is_liveness(definitions, part, scope, is_positive, depth);
    let negated = |part: &Term| is_liveness(definitions, part, scope, !is_positive, depth);
    let is_false = |goal: &Term| matches!(goal.kind, TermKind::Literal(Value::Bool(false)));
    match &formula.kind {
        TermKind::ForAll(_, body) | TermKind::Exists(_, body) => same(body),
        TermKind::Literal(value) => *value == Value::Bool(is_positive),
        TermKind::Builtin(operator, operands) => match (operator, is_positive) {
            (Builtin::LeadsTo | Builtin::Eventually, true)
                if operands.last().is_some_and(is_false) =>
            {
                false
            }
            (Builtin::LeadsTo | Builtin::WeakFairness | Builtin::StrongFairness, _)
            | (Builtin::Eventually, true)
            | (Builtin::Always, false) => true,
            (Builtin::Always | Builtin::And, true) | (Builtin::Eventually | Builtin::Or, false) => {
                operands.iter().all(same)
            }
            (Builtin::Or, true) | (Builtin::And, false) => operands.iter().any(same),
            (Builtin::Not, _) => negated(&operands[0]),
            (Builtin::Implies, true) => same(&operands[1]),
            (Builtin::If, _) => operands[1..].iter().all(same),
            _ => false,
        },
        _ => false,
    }
}
