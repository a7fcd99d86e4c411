//! The removal of the bounds that the standard mapping macros have for the checker's sake.
//!
//! In: a model in normal form. Out: the model for a proof, which has every behaviour of the original, and a sentence for
//! each bound that remains.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::operators::Op;
use crate::base::source::{Sources, Span};
use crate::ir::normal::Step;
use crate::ir::resolved::{
    Argument, Expr, ExprKind, Initial, MappingMacroId, Model, Standard, VariableId, VariableKind,
};
use crate::ir::standard::Kind;
use crate::ir::trees::Trees;

/// The pass, which leaves the variables in `pins` bounded.
pub(crate) struct BoundRemover<'a> {
    pub(crate) sources: &'a Sources,
    pub(crate) pins: &'a [String],
    pub(crate) remaining: BTreeSet<String>,
}

impl BoundRemover<'_> {
    /// Generalizes budgets and requests. Environment steps copy the macros, so they must be added afterwards.
    pub(crate) fn widen_choices(&mut self, trees: &mut Trees) {
        let macros = trees.model.mapping_macros.iter();
        let budgets: BTreeSet<_> = macros.filter_map(|mapping| mapping.budget).collect();
        for budget in budgets {
            if !self.widen_counter(&mut trees.model, budget) {
                self.keep_counter(&trees.model, budget);
            }
        }

        let mut widened = BTreeMap::new();
        for (id, variable) in uses(&trees.model, |it| it.kind() == Kind::Requests) {
            let is_widened = *widened
                .entry(variable)
                .or_insert_with(|| self.widen_counter(&mut trees.model, variable));
            let is_pinned = self.is_pinned(&trees.model, variable);

            let mut marked = std::mem::take(&mut trees.model.environment.marked);
            let current = &mut trees.normal.mapping_macros[id.index()];
            for body in marked.get_mut(&id).into_iter().chain([current]) {
                if !is_widened {
                    relax_guard(&mut trees.model, &mut body.read);
                }

                let is_open = !is_pinned && accept_all(&mut trees.model, &mut body.read).is_some();
                let which = if is_open {
                    "accepted by"
                } else {
                    "a choice of"
                };
                let clause = self.clause(&trees.model, id);
                self.remaining
                    .insert(format!("each request is {which} `{clause}`"));
            }
            trees.model.environment.marked = marked;
        }

        for (id, _) in uses(&trees.model, |it| it.kind() == Kind::Call) {
            let clause = self.clause(&trees.model, id);
            self.remaining
                .insert(format!("each call returns a result of `{clause}`"));
        }
    }

    /// Lets links hold any number of messages. A full link can make a process hold an answer, so the environment
    /// steps must have been added before.
    pub(crate) fn widen_links(&mut self, trees: &mut Trees) {
        for (id, link) in uses(&trees.model, Standard::has_capacity) {
            if self.is_pinned(&trees.model, link) {
                let name = trees.model.variable(link).name;
                let clause = self.clause(&trees.model, id);
                self.remaining
                    .insert(format!("`{name}` has the capacity of `{clause}`"));
            } else {
                let write = &mut trees.normal.mapping_macros[id.index()].write;
                relax_guard(&mut trees.model, write);
            }
        }
    }

    /// Lets a counter start at any natural number, unless it is pinned or starts at a constant, which is symbolic
    /// anyway. Returns `false` if the form of its declaration allows neither.
    fn widen_counter(&mut self, model: &mut Model, counter: VariableId) -> bool {
        let variable = model.variable(counter).clone();
        let is_symbolic =
            matches!(&variable.initial, Initial::Value(value) if is_free_constant(model, value));
        if is_symbolic || self.is_pinned(model, counter) {
            self.keep_counter(model, counter);
            return true;
        }

        let values = match variable.initial {
            _ if variable.kind != VariableKind::Global => None,
            Initial::Value(value) => counts_like(model, &value, model.is_budget(counter)),
            Initial::Element(set) if model.is_budget(counter) => Some(with_naturals(model, set)),
            Initial::Element(_) | Initial::None => None,
        };
        let Some(values) = values else {
            return false;
        };
        model.variables[counter.index()].initial = Initial::Element(values);
        true
    }

    fn keep_counter(&mut self, model: &Model, counter: VariableId) {
        let variable = model.variable(counter);
        let start = match &variable.initial {
            Initial::Value(value) if is_free_constant(model, value) => format!(
                "at `{}`, for every value that these assumptions allow",
                self.text(value.span)
            ),
            Initial::Value(value) => format!("at `{}`", self.text(value.span)),
            Initial::Element(set) => format!("in `{}`", self.text(set.span)),
            Initial::None => "at its given value".to_owned(),
        };
        self.remaining
            .insert(format!("the budget `{}` starts {start}", variable.name));
    }

    fn is_pinned(&self, model: &Model, variable: VariableId) -> bool {
        let name = model.variable(variable).name;
        self.pins.iter().any(|pin| **pin == *name)
    }

    fn clause(&self, model: &Model, id: MappingMacroId) -> String {
        self.text(model.mapping_macros[id.index()].span)
    }

    fn text(&self, span: Span) -> String {
        let words: Vec<_> = self.sources.slice(span).split_whitespace().collect();
        words.join(" ")
    }
}

/// Returns each expansion of the `wanted` macros, with the global variable or else the parameter that it maps.
fn uses(model: &Model, wanted: fn(Standard) -> bool) -> BTreeMap<MappingMacroId, VariableId> {
    let mut found = BTreeMap::new();
    for process in &model.processes {
        for (position, mapping) in process.mappings.iter().enumerate() {
            let is_wanted = |id: &MappingMacroId| {
                model.mapping_macros[id.index()]
                    .standard
                    .is_some_and(wanted)
            };
            let Some(id) = mapping.filter(is_wanted) else {
                continue;
            };

            let variable = match process.arguments[position] {
                Argument::Ref(global, ..) => global,
                Argument::Value(_) => {
                    model.archetypes[process.archetype.index()].parameters[position]
                }
            };
            found.insert(id, variable);
        }
    }
    found
}

/// Returns `true` for a declared constant that does not also determine the processes, and for a function that maps
/// every key to one.
fn is_free_constant(model: &Model, value: &Expr) -> bool {
    if let ExprKind::Function(_, entry) = &value.kind {
        return is_free_constant(model, entry);
    }
    let ExprKind::Constant(constant) = value.kind else {
        return false;
    };

    let ids = model
        .processes
        .iter()
        .filter_map(|process| match &process.selves {
            Initial::Value(ids) | Initial::Element(ids) => Some(ids),
            Initial::None => None,
        });
    let mut pending: Vec<_> = ids.collect();
    let mut visited = BTreeSet::new();

    while let Some(next) = pending.pop() {
        let is_mentioned = next.any(&mut |part| {
            if let ExprKind::Call(id, _) = part.kind {
                pending.extend(
                    visited
                        .insert(id)
                        .then(|| &model.operators[id.index()].body),
                );
            }
            matches!(part.kind, ExprKind::Constant(id) if id == constant)
        });
        if is_mentioned {
            return false;
        }
    }
    true
}

/// Returns a set that has `value`, and every value that differs from it only by other natural numbers.
fn counts_like(model: &mut Model, value: &Expr, is_number: bool) -> Option<Expr> {
    match &value.kind {
        ExprKind::Int(0..) => Some(naturals_and(model, value)),
        ExprKind::Call(id, arguments)
            if arguments.is_empty()
                && matches!(model.operators[id.index()].body.kind, ExprKind::Int(_)) =>
        {
            Some(naturals_and(model, value))
        }
        ExprKind::Function(bindings, entry) => {
            let is_flat = !matches!(entry.kind, ExprKind::Function(..));
            if !is_flat || bindings.len() != 1 || bindings[0].names.len() != 1 {
                return None;
            }

            let entries = Box::new(counts_like(model, entry, false)?);
            let keys = bindings[0].set.clone();
            Some(model.expr(ExprKind::FunctionSet(keys, entries), value.span))
        }
        _ if is_number => Some(naturals_and(model, value)),
        _ => None,
    }
}

/// Returns `Nat \cup {value}`. A configuration can override `Nat`, so even a literal may be outside it.
fn naturals_and(model: &mut Model, value: &Expr) -> Expr {
    let singleton = model.expr(ExprKind::Set(vec![value.clone()]), value.span);
    with_naturals(model, singleton)
}

fn with_naturals(model: &mut Model, set: Expr) -> Expr {
    let naturals = model.expr(ExprKind::Builtin(Op::Nat.row(), Vec::new()), set.span);
    union(model, naturals, set)
}

fn union(model: &mut Model, left: Expr, right: Expr) -> Expr {
    let span = right.span;
    model.expr(ExprKind::Builtin(Op::Union.row(), vec![left, right]), span)
}

/// Turns the first `await c` of a block into `await c \in BOOLEAN`, which never blocks but still fails if `c` does.
fn relax_guard(model: &mut Model, steps: &mut [Step]) {
    let first = steps.iter_mut().find(|step| matches!(step, Step::Await(_)));
    if let Some(Step::Await(guard)) = first {
        let booleans = model.expr(ExprKind::Builtin(Op::Boolean.row(), Vec::new()), guard.span);
        let operands = vec![guard.clone(), booleans];
        *guard = model.expr(ExprKind::Builtin(Op::In.row(), operands), guard.span);
    }
}

/// Adds the accepted requests to the choices of a `read` block. Returns `None` if none are declared, or if the choices
/// depend on the state, as they do to make ids distinct.
fn accept_all(model: &mut Model, read: &mut [Step]) -> Option<()> {
    let mut accepted = None;
    for step in read.iter() {
        if let Step::Let { value, .. } = step
            && value.any(&mut |e| matches!(e.kind, ExprKind::Variable(_)))
        {
            return None;
        }
        if let Step::Assert(Expr {
            kind: ExprKind::Builtin(_, operands),
            ..
        }) = step
        {
            accepted = operands.last().cloned();
        }
    }

    let accepted = accepted?;
    for step in read {
        if let Step::Pick { set, .. } = step {
            *set = union(model, set.clone(), accepted);
            return Some(());
        }
    }
    None
}
