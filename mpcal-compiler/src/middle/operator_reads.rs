//! The reads of global variables by the operators that an archetype calls.
//!
//! Such an operator reads a variable through the `ref` parameter to which the instances pass it. As in PlusCal, it sees
//! the value from before the step. The parameter decides which pass makes the read a step:
//!
//! | parameter | pass | method |
//! | --- | --- | --- |
//! | plain `ref x` | `specialize::globals` | the operator gets the value as an argument |
//! | plain `ref x[_]` | [`read_elements`], during specialization | the call is inlined, which exposes the index |
//! | a view | [`read_views`], during normalization | the call is inlined, so that the translations can print it |
//!
//! ```text
//! IsUp(n) == up[n];  await IsUp(self)   ⇒   upRead = read up[self];  await upRead
//! ```
//!
//! Only a view changes the model's meaning. The translations keep all other calls, so [`record_accesses`] tells the
//! description of storage about their reads. A read that no parameter can make still names the global variable. The
//! checker evaluates that, and the Rust back end reports it.

mod hoist;
mod inline;
mod parameters;

use std::collections::HashMap;

use self::hoist::Hoister;
use self::parameters::Route;
pub(crate) use self::parameters::Routes;
use crate::ir::alpha_rename::free::bound_by;
use crate::ir::history::HistorySlice;
use crate::ir::normal::{Normal, Step};
use crate::ir::operator_reads::ImpliedAccess;
use crate::ir::production::expression;
use crate::ir::resolved::referents::Referents;
use crate::ir::resolved::{BoundId, Expr, ExprKind, Initial, Model, VariableId};

/// The calls that a pass inlines.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Selection {
    Views,
    Elements,
    All,
}

impl Selection {
    /// Returns `true` if the pass inlines an operator that reads a variable by `route`.
    fn includes(self, route: Route, is_recursive: bool) -> bool {
        match self {
            Self::Views => route.is_view,
            Self::Elements => route.index_count > 0 && !is_recursive,
            Self::All => !route.is_hidden,
        }
    }
}

/// Makes operators read through each mapping macro that gives a process its own view of a variable.
pub(crate) fn read_views(model: &mut Model, normal: &mut Normal) {
    rewrite(model, normal, Selection::Views);
}

/// Makes operators read single elements of the variables behind parameters with indices.
pub(crate) fn read_elements(model: &mut Model, normal: &mut Normal) {
    model.operator_reads.implied.clear();
    rewrite(model, normal, Selection::Elements);
}

/// Records the accesses that the specialized form will have in addition to those of `normal`.
pub(crate) fn record_accesses(model: &mut Model, normal: &Normal) {
    if model.globals_of_operators().iter().all(Vec::is_empty) {
        return;
    }

    let first_bound = model.bounds.len();
    let mut explicit = normal.clone();
    HistorySlice::new(model, normal).remove_steps(&mut explicit);

    // An earlier refusal may belong to a step that nodes skip.
    let earlier = std::mem::take(&mut model.operator_reads.refusals);
    rewrite(model, &mut explicit, Selection::All);

    // After a refusal there are no nodes.
    if model.bounds.len() > first_bound && model.operator_reads.refusals.is_empty() {
        model.operator_reads.implied = new_accesses(&explicit, first_bound);
    }
    model.operator_reads.refusals.extend(earlier);

    // The passes that choose fresh names avoid every name in this list.
    model.bounds.truncate(first_bound);
}

/// Returns the accesses in `explicit` that bind or use a name from `first_bound` on. The result has no bound names.
fn new_accesses(explicit: &Normal, first_bound: usize) -> Vec<ImpliedAccess> {
    let is_new = |bound: BoundId| bound.index() >= first_bound;
    let uses_new = |e: &Expr| e.any(&mut |e| matches!(e.kind, ExprKind::Bound(b) if is_new(b)));

    let mut found = Vec::new();
    let mut aliases: HashMap<BoundId, Expr> = HashMap::new();
    let resolve = |aliases: &HashMap<BoundId, Expr>, e: &Expr| match &e.kind {
        ExprKind::Bound(bound) => aliases.get(bound).unwrap_or(e).clone(),
        _ => e.clone(),
    };
    for section in explicit.sections() {
        section.block.each_step(&mut |step| {
            if let Step::Let { bound, value, .. } = step {
                aliases.insert(*bound, resolve(&aliases, value));
            }
            let (Step::Read {
                parameter, indices, ..
            }
            | Step::Write {
                parameter, indices, ..
            }) = step
            else {
                return;
            };

            let indices: Vec<_> = indices.iter().map(|e| resolve(&aliases, e)).collect();
            let is_added = matches!(step, Step::Read { bound, .. } if is_new(*bound));
            if is_added || indices.iter().any(uses_new) {
                let indices = indices.into_iter().map(|e| without_names(e, *parameter));
                found.push(ImpliedAccess {
                    parameter: *parameter,
                    is_write: matches!(step, Step::Write { .. }),
                    indices: indices.collect(),
                });
            }
        });
    }
    found
}

/// Replaces an index that has a bound name, and so is not fixed, by another expression that is not fixed.
fn without_names(mut index: Expr, parameter: VariableId) -> Expr {
    if index.any(&mut |e| matches!(e.kind, ExprKind::Bound(_)) || !bound_by(e).is_empty()) {
        index.kind = ExprKind::Read(parameter, Vec::new());
    }
    index
}

fn rewrite(model: &mut Model, normal: &mut Normal, selection: Selection) {
    let needs = model.globals_of_operators();
    if needs.iter().all(Vec::is_empty) {
        return;
    }

    let referents = Referents::new(model);
    let archetypes = model.archetypes.iter().map(|a| a.parameters.clone());
    let procedures = model.procedures.iter().map(|p| p.parameters.clone());
    let parameter_lists: Vec<_> = archetypes.chain(procedures).collect();

    let bodies = normal.archetypes.iter_mut().chain(&mut normal.procedures);
    for (body, parameters) in bodies.zip(parameter_lists) {
        let routes = Routes::new(model, &referents, &parameters);
        for section in &mut body.sections {
            Hoister::new(model, &needs, &routes, selection).section(&mut section.block);
        }
    }
}

/// Makes the initial values of archetypes' local variables name the global variable behind each `ref` parameter that
/// they read. Such a read is no step, and sees the variable's initial value.
pub(crate) fn read_initial_values(model: &mut Model) {
    let referents = Referents::new(model);
    for archetype in 0..model.archetypes.len() {
        let routes = Routes::new(model, &referents, &model.archetypes[archetype].parameters);
        for local in model.archetypes[archetype].locals.clone() {
            let initial = &model.variable(local).initial;
            let Some(mut value) = expression(initial).cloned() else {
                continue;
            };

            name_globals(model, &routes, &mut value);
            if let Initial::Value(e) | Initial::Element(e) =
                &mut model.variables[local.index()].initial
            {
                *e = value;
            }
        }
    }
}

fn name_globals(model: &mut Model, routes: &Routes, e: &mut Expr) {
    e.each_child_mut(&mut |child| name_globals(model, routes, child));
    let ExprKind::Read(parameter, indices) = &mut e.kind else {
        return;
    };
    let Some(global) = routes.global_behind(*parameter) else {
        return;
    };

    let mut kind = ExprKind::Variable(global);
    for index in std::mem::take(indices) {
        kind = ExprKind::Index(Box::new(model.expr(kind, e.span)), Box::new(index));
    }
    e.kind = kind;
}
