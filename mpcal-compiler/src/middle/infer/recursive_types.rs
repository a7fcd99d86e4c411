//! Detection and breaking of recursive types, such as the infinitely nested set type that `t := {t}` implies.
//!
//! The solver unfolds a recursive type until it reaches its depth limit. This module finds the affected locations and
//! selects a few that break every cycle. Inference is then repeated with those locations dynamic from the start.

use std::collections::{BTreeSet, HashMap};

use super::generate::Generator;
use super::solve::TypeId;
use crate::ir::resolved::{BoundId, Expr, ExprKind, Model, OperatorId, VariableId, VariableKind};

/// The nesting depth above which a type is assumed to be recursive. The solver expands a recursive type level by level,
/// so such a type shows up as a very deep one.
const MAX_NESTED: usize = 24;

/// The maximum number of candidates that `break_cycles` tries in one round. A candidate is a declaration that could be
/// given the dynamic type to break a recursive type. Each try costs a full inference run.
const MAX_TRIED: usize = 16;

/// The maximum number of self-nesting parameters that `break_cycles` selects one at a time, which takes quadratic time.
/// Selecting them at once can give other types, so it is reserved for models that would take many minutes.
const MAX_SELF_NESTING: usize = 32;

/// A declaration that has its own type variable: a variable, a bound name or an operator's result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum TypedLocation {
    /// A variable or parameter.
    Variable(VariableId),
    /// A name that a construct such as a quantifier or `with` binds, like `x` in `\A x \in S : p`.
    Bound(BoundId),
    /// The result of an operator.
    Result(OperatorId),
}

/// A set of variables, bound names and operator results that need the dynamic type because of a recursive type.
pub(super) type DynamicLocations = BTreeSet<TypedLocation>;

impl Generator<'_> {
    /// Returns the variables, bound names and operator results whose inferred type contains itself, as after
    /// `t := {t}`. A type that is nested deeper than `MAX_NESTED` also counts as recursive.
    pub(super) fn recursive_locations(&self) -> DynamicLocations {
        let mut depths = HashMap::new();
        let variables = (0..)
            .map(|n| TypedLocation::Variable(VariableId(n)))
            .zip(&self.variables);
        let bounds = (0..)
            .map(|n| TypedLocation::Bound(BoundId(n)))
            .zip(&self.bounds);
        let results = (0..)
            .map(|n| TypedLocation::Result(OperatorId(n)))
            .zip(&self.results);
        let all = variables.chain(bounds).chain(results);
        all.filter(|(_, t)| self.depth(**t, &mut depths).is_none_or(|d| d > MAX_NESTED))
            .map(|(place, _)| place)
            .collect()
    }

    /// Returns the nesting depth of `t`, or `None` if `t` contains a cycle. `depths` memoizes the results.
    fn depth(&self, t: TypeId, depths: &mut HashMap<TypeId, Option<usize>>) -> Option<usize> {
        let root = self.solver.find(t);
        if let Some(known) = depths.get(&root) {
            return *known;
        }
        // Mark the type as in progress: reaching it again before it is finished means a cycle.
        depths.insert(root, None);
        let parts = self.solver.children(self.solver.get(root));
        let inner = parts.into_iter().try_fold(0, |deepest, part| {
            Some(deepest.max(self.depth(part, depths)?))
        });
        let depth = inner.map(|d| d + 1);
        depths.insert(root, depth);
        depth
    }
}

/// Greedily selects declarations to give the dynamic type, until no type is recursive.
///
/// The callback `remaining` takes a set of declarations to treat as dynamic, and returns those whose types are then
/// still recursive. Each round selects the candidate that leaves the fewest recursive types.
pub(super) fn break_cycles(
    model: &Model,
    mut recursive: DynamicLocations,
    mut remaining: impl FnMut(&DynamicLocations) -> DynamicLocations,
) -> DynamicLocations {
    let mut chosen = DynamicLocations::new();

    // Monomorphization copies an operator for each call, and each copy has its own cycle.
    let self_nesting = &self_nesting_parameters(model) & &recursive;
    if self_nesting.len() > MAX_SELF_NESTING {
        chosen = self_nesting;
        recursive = remaining(&chosen);
    }

    while !recursive.is_empty() {
        let mut best: Option<(TypedLocation, DynamicLocations)> = None;
        for place in candidates(model, &recursive) {
            let mut tried = chosen.clone();
            tried.insert(place);
            let rest = remaining(&tried);
            if best
                .as_ref()
                .is_none_or(|(_, known)| rest.len() < known.len())
            {
                best = Some((place, rest));
            }
        }
        let Some((place, rest)) = best else { break };
        if !chosen.insert(place) {
            break;
        }
        recursive = rest;
    }
    chosen
}

/// Returns the parameters that their operator passes to itself inside a set, tuple or record, as in `F(k) == F({k})`.
fn self_nesting_parameters(model: &Model) -> DynamicLocations {
    let mut found = DynamicLocations::new();
    for (index, operator) in model.operators.iter().enumerate() {
        for (position, parameter) in operator.parameters.iter().enumerate() {
            let mut is_nesting_call = |e: &Expr| {
                let ExprKind::Call(callee, arguments) = &e.kind else {
                    return false;
                };
                let argument = arguments.get(position);
                callee.index() == index
                    && argument.is_some_and(|argument| nests(argument, *parameter))
            };

            if operator.body.any(&mut is_nesting_call) {
                found.insert(TypedLocation::Bound(*parameter));
            }
        }
    }
    found
}

/// Returns `true` if `e` is a literal of a set, tuple or record that has `name` as a part.
fn nests(e: &Expr, name: BoundId) -> bool {
    if !matches!(
        e.kind,
        ExprKind::Set(_) | ExprKind::Tuple(_) | ExprKind::Record(_)
    ) {
        return false;
    }

    let mut has_name = false;
    e.each_child(&mut |part| {
        has_name |= matches!(part.kind, ExprKind::Bound(id) if id == name) || nests(part, name);
    });
    has_name
}

/// Returns the declarations in `recursive` that are worth trying as dynamic, in order to break a recursive type.
///
/// Those most visible to the user come first: local variables, global variables, `ref` parameters, bound names, and
/// then operator results.
fn candidates(model: &Model, recursive: &DynamicLocations) -> Vec<TypedLocation> {
    let mut all: Vec<TypedLocation> = recursive.iter().copied().collect();
    all.sort_by_key(|place| match place {
        TypedLocation::Variable(id) => match model.variable(*id).kind {
            VariableKind::Local | VariableKind::Value => 0,
            VariableKind::Global => 1,
            VariableKind::Ref(_) => 2,
        },
        TypedLocation::Bound(_) => 3,
        TypedLocation::Result(_) => 4,
    });
    all.truncate(MAX_TRIED);
    all
}
