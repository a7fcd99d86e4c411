//! Detection and breaking of recursive types, such as the infinitely nested set type that `t := {t}` implies.
//!
//! The solver unfolds a recursive type until it reaches its depth limit. This module finds the affected locations and
//! selects a few that break every cycle. Inference is then repeated with those locations dynamic from the start.

use std::collections::{BTreeSet, HashMap};

use super::generate::Generator;
use super::solve::TypeId;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{BoundId, Model, OperatorId, VariableId, VariableKind};

/// The nesting depth above which a type is assumed to be recursive. The solver expands a recursive type level by level,
/// so such a type shows up as a very deep one.
const MAX_NESTED: usize = 24;

/// The maximum number of candidates that `break_cycles` tries in one round. A candidate is a declaration that could be
/// given the dynamic type to break a recursive type. Each try costs a full inference run.
const MAX_TRIED: usize = 16;

/// The maximum number of recursive copies of one declaration that `break_cycles` goes on selecting one at a time.
const MAX_SEPARATE_COPIES: usize = 8;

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

impl TypedLocation {
    /// Returns the span and the name of the declaration. The copies of an operator share the span.
    pub(super) fn declaration(self, model: &Model) -> Option<(Span, Symbol)> {
        match self {
            Self::Variable(id) => model.variables.get(id.index()).map(|v| (v.span, v.name)),
            Self::Bound(id) => model.bounds.get(id.index()).map(|b| (b.span, b.name)),
            Self::Result(id) => model.operators.get(id.index()).map(|o| (o.span, o.name)),
        }
    }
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

        // Monomorphization copies an operator for each call. If its parameter nests itself, each copy has the same
        // cycle, and a round for each would take quadratic time.
        let is_repeated = copies_of(model, place, &chosen).len() > 1;
        let copies = copies_of(model, place, &rest);
        if is_repeated && copies.len() > MAX_SEPARATE_COPIES {
            chosen.extend(copies);
            recursive = remaining(&chosen);
        } else {
            recursive = rest;
        }
    }
    chosen
}

/// Returns those `locations` that stem from the same declaration in an operator as `place`.
fn copies_of(
    model: &Model,
    place: TypedLocation,
    locations: &DynamicLocations,
) -> Vec<TypedLocation> {
    let span_of = |location: TypedLocation| location.declaration(model).map(|(span, _)| span);
    let Some(span) = span_of(place) else {
        return Vec::new();
    };

    let is_copy = |other: &TypedLocation| {
        let is_alike = matches!(
            (place, other),
            (TypedLocation::Bound(_), TypedLocation::Bound(_))
                | (TypedLocation::Result(_), TypedLocation::Result(_))
        );
        is_alike && span_of(*other) == Some(span)
    };
    locations.iter().copied().filter(is_copy).collect()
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
