//! Construction, search and rewriting of the evaluator's terms.

use std::collections::HashSet;
use std::sync::Arc;

use mpcal_compiler::Span;
use mpcal_eval::spec::{
    Behaviour, Builtin, Definition, DefinitionId, Location, NamedTerm, Spec, Term, TermKind,
};
use mpcal_values::Value;

/// The maximum number of nested definitions that are expanded. It ends a recursion.
pub(crate) const MAX_EXPANSIONS: usize = 32;

pub(crate) fn span(Location { start, end }: Location) -> Span {
    Span { start, end }
}

pub(crate) fn term(kind: TermKind) -> Term {
    Term {
        kind,
        location: Location::default(),
    }
}

pub(crate) fn literal(value: Value) -> Term {
    term(TermKind::Literal(value))
}

pub(crate) fn call(definition: DefinitionId) -> Term {
    term(TermKind::Call(definition, Vec::new()))
}

/// Applies `builtin`, at the location of the first operand.
pub(crate) fn apply(builtin: Builtin, operands: Vec<Term>) -> Term {
    let location = operands
        .first()
        .map(|first| first.location)
        .unwrap_or_default();
    Term {
        kind: TermKind::Builtin(builtin, operands),
        location,
    }
}

pub(crate) fn named(name: &str, term: Term) -> NamedTerm {
    NamedTerm {
        name: name.into(),
        term,
    }
}

pub(crate) fn behaviour(init: Term, next: Term) -> Option<Behaviour> {
    Some(Behaviour::InitAndNext(
        named("Init", init),
        named("Next", next),
    ))
}

/// Returns every part of `root` and of the definitions that it uses.
pub(crate) fn reachable<'s>(
    definitions: &'s [Definition],
    root: &'s Term,
) -> impl Iterator<Item = &'s Term> {
    let mut visited = HashSet::new();
    let mut pending = vec![root];

    std::iter::from_fn(move || {
        let next = pending.pop()?;
        if let TermKind::Call(id, _) = next.kind {
            pending.extend(visited.insert(id).then(|| &definitions[id.0 as usize].body));
        }
        next.each_child(|child| pending.push(child));
        Some(next)
    })
}

/// Returns `true` if `formula` has a temporal operator or a subscript.
pub(crate) fn is_temporal(definitions: &[Definition], formula: &Term) -> bool {
    use Builtin::{
        ActionAndChange, ActionOrStutter, Always, Eventually, LeadsTo, StrongFairness, WeakFairness,
    };

    reachable(definitions, formula).any(|part| {
        matches!(
            part.kind,
            TermKind::Builtin(
                Always
                    | Eventually
                    | LeadsTo
                    | WeakFairness
                    | StrongFairness
                    | ActionOrStutter
                    | ActionAndChange,
                _
            )
        )
    })
}

/// Splits `formula` into conjuncts, and expands the definitions without parameters that `should_split` accepts.
pub(crate) fn conjuncts<'s>(
    definitions: &'s [Definition],
    formula: &'s Term,
    should_split: &dyn Fn(&Term) -> bool,
) -> Vec<&'s Term> {
    let mut found = Vec::new();
    let mut pending = vec![(formula, 0)];

    while let Some((next, depth)) = pending.pop() {
        match &next.kind {
            TermKind::Builtin(Builtin::And, parts) => {
                pending.extend(parts.iter().rev().map(|part| (part, depth)))
            }
            TermKind::Call(id, arguments)
                if arguments.is_empty() && depth < MAX_EXPANSIONS && should_split(next) =>
            {
                pending.push((&definitions[id.0 as usize].body, depth + 1));
            }
            _ => found.push(next),
        }
    }
    found
}

/// Returns the initial predicate and the next-state relation, or `None` if the specification has another form than
/// `Init /\ [][Next]_vars /\ Fairness`.
pub(crate) fn init_and_next(spec: &Spec) -> Option<(Term, Term)> {
    let formula = match spec.behaviour.as_ref()? {
        Behaviour::InitAndNext(init, next) => return Some((init.term.clone(), next.term.clone())),
        Behaviour::Specification(formula) => &formula.term,
    };

    let is_temporal = |part: &Term| is_temporal(&spec.definitions, part);
    let mut initial = Vec::new();
    let mut relations = Vec::new();
    for part in conjuncts(&spec.definitions, formula, &is_temporal) {
        if !is_temporal(part) {
            initial.push(part.clone());
        } else if let TermKind::Builtin(Builtin::Always, operands) = &part.kind {
            for inner in conjuncts(&spec.definitions, &operands[0], &is_temporal) {
                if let TermKind::Builtin(Builtin::ActionOrStutter, operands) = &inner.kind {
                    relations.push(operands[0].clone());
                }
            }
        }
    }

    let [next] = <[Term; 1]>::try_from(relations).ok()?;
    (!initial.is_empty()).then(|| (apply(Builtin::And, initial), next))
}

/// Returns the variables that `v` does not list in the specification's `[][Next]_v`. TLA+ lets them change at any time.
pub(crate) fn outside_subscript(spec: &Spec) -> Vec<&str> {
    let Some(Behaviour::Specification(formula)) = &spec.behaviour else {
        return Vec::new();
    };

    let mut omitted = std::collections::BTreeSet::new();
    for part in reachable(&spec.definitions, &formula.term) {
        let TermKind::Builtin(Builtin::ActionOrStutter, operands) = &part.kind else {
            continue;
        };

        let mut is_listed = vec![false; spec.variables.len()];
        let mut is_entered = vec![false; spec.definitions.len()];
        let mut pending = vec![&operands[1]];
        while let Some(term) = pending.pop() {
            if let TermKind::Variable(index) = term.kind {
                is_listed[index] = true;
            } else if let TermKind::Builtin(Builtin::Tuple, items) = &term.kind {
                pending.extend(items);
            } else if let TermKind::Call(id, _) = term.kind
                && !std::mem::replace(&mut is_entered[id.0 as usize], true)
            {
                pending.push(&spec.definitions[id.0 as usize].body);
            }
        }

        omitted.extend(
            spec.variables
                .iter()
                .zip(is_listed)
                .filter(|(_, is_listed)| !is_listed)
                .map(|(name, _)| &**name),
        );
    }
    omitted.into_iter().collect()
}

/// A function that changes one step, and receives the names of the definitions that lead to it.
pub(crate) type StepRewriter<'f> = dyn FnMut(&mut Term, &[Arc<str>]) + 'f;

/// Calls `rewrite` on each alternative of `action`. The definitions on the way are copied, so their other uses keep
/// their meaning. Those named in `path` are not entered.
pub(crate) fn rewrite_steps(
    definitions: &mut Vec<Definition>,
    action: &mut Term,
    path: &mut Vec<Arc<str>>,
    rewrite: &mut StepRewriter<'_>,
) {
    match &mut action.kind {
        TermKind::Builtin(Builtin::Or, alternatives) => {
            for alternative in alternatives {
                rewrite_steps(definitions, alternative, path, rewrite);
            }
        }
        TermKind::Builtin(Builtin::And, only) if only.len() == 1 => {
            rewrite_steps(definitions, &mut only[0], path, rewrite);
        }
        TermKind::Exists(_, body) | TermKind::Let(_, body) => {
            rewrite_steps(definitions, body, path, rewrite)
        }
        TermKind::Call(id, _) if !path.contains(&definitions[id.0 as usize].name) => {
            let mut copy = definitions[id.0 as usize].clone();
            path.push(copy.name.clone());
            rewrite_steps(definitions, &mut copy.body, path, rewrite);
            path.pop();

            *id = DefinitionId(definitions.len() as u32);
            definitions.push(copy);
        }
        _ => rewrite(action, path),
    }
}

/// Returns the direct subterms of `parent`, with the body of a quantifier or a `LET` last.
pub(crate) fn children_mut(parent: &mut Term) -> Vec<&mut Term> {
    match &mut parent.kind {
        TermKind::Literal(_) | TermKind::Variable(_) | TermKind::Unsupported(_) => Vec::new(),
        TermKind::Local(_, terms) | TermKind::Call(_, terms) | TermKind::Builtin(_, terms) => {
            terms.iter_mut().collect()
        }
        TermKind::Lambda(_, body) => vec![body],
        TermKind::Let(definitions, body) => {
            let bodies = definitions
                .iter_mut()
                .map(|(_, definition)| &mut definition.body);
            bodies.chain([&mut **body]).collect()
        }
        TermKind::Case(arms, other) => {
            let parts = arms.iter_mut().flat_map(|(guard, value)| [guard, value]);
            parts.chain(other.as_deref_mut()).collect()
        }
        TermKind::Record(fields) | TermKind::RecordSet(fields) => {
            fields.iter_mut().map(|(_, value)| value).collect()
        }
        TermKind::Except(base, updates) => {
            let parts = updates
                .iter_mut()
                .flat_map(|update| update.path.iter_mut().chain([&mut update.value]));
            parts.chain([&mut **base]).collect()
        }
        TermKind::ForAll(binders, body)
        | TermKind::Exists(binders, body)
        | TermKind::Map(binders, body)
        | TermKind::Function(binders, body) => {
            let sets = binders.iter_mut().map(|binder| &mut binder.set);
            sets.chain([&mut **body]).collect()
        }
        TermKind::Choose(binder, body, _) | TermKind::Filter(binder, body) => {
            vec![&mut binder.set, body]
        }
    }
}

/// Returns `true` if `set` is built from `Nat`, `Int`, `STRING` or `Seq`, so that it cannot be enumerated.
pub(crate) fn is_infinite(definitions: &[Definition], set: &Term) -> bool {
    let mut visited = HashSet::new();
    let mut pending = vec![set];

    while let Some(next) = pending.pop() {
        match &next.kind {
            TermKind::Builtin(
                Builtin::Naturals | Builtin::Integers | Builtin::Sequences | Builtin::Strings,
                _,
            ) => return true,
            TermKind::Builtin(Builtin::Difference, operands) => pending.push(&operands[0]),
            TermKind::Builtin(
                Builtin::Union | Builtin::Product | Builtin::PowerSet | Builtin::FunctionSet,
                _,
            )
            | TermKind::RecordSet(_) => next.each_child(|part| pending.push(part)),
            TermKind::Filter(binder, _) => pending.push(&binder.set),
            TermKind::Call(id, _) if visited.insert(*id) => {
                pending.push(&definitions[id.0 as usize].body)
            }
            _ => {}
        }
    }
    false
}
