//! Analysis and code generation for variables that may be read before they are assigned.
//!
//! Such a variable is stored in an `rt::Slot`, which fails at run time if its value is needed while it is unassigned. A
//! variable needs a slot if it is declared without a value, or if it receives a direct copy of a variable in a slot.
//!
//! If the argument for a `ref` parameter is an expression, an implicit variable holds the expression's value. The
//! analysis identifies that variable by the parameter's id.

use std::collections::{HashMap, HashSet};

use proc_macro2::TokenStream;
use quote::quote;

use super::Emitter;
use super::code::Scope;
use super::expression::{Rust, rust};
use crate::ir::evaluation::tolerates_unassigned;
use crate::ir::normal::{End, Normal, Step};
use crate::ir::patterns::{children, is_name, mentions};
use crate::ir::resolved::{
    Argument, BoundId, Expr, ExprKind, Initial, Model, VariableId, VariableKind,
};
use crate::ir::types::Type;
use crate::middle::infer::Types;

/// The result of the analysis that finds the variables that may be read before they are assigned. Generated code stores
/// those in an `rt::Slot`.
///
/// A variable of the dynamic type `Value` needs no slot, because it holds TLC's `defaultInitValue` until it is
/// assigned.
#[derive(Default)]
pub(super) struct Slots {
    /// The variables that may be read before they are assigned, and are therefore stored in an `rt::Slot`.
    ///
    /// The set can also contain the id of a `ref` parameter whose argument is an expression. That id stands for the
    /// implicit variable that holds the expression's value.
    variables: HashSet<VariableId>,
    /// The `ref` parameters through which a read may find no value, because the variable passed for them may be
    /// unassigned.
    refs: HashSet<VariableId>,
    /// A map from the name that holds the result of a read to the `ref` parameter that was read. It covers reads such
    /// as `r`, but not indexed reads such as `r[i]`.
    reads: HashMap<BoundId, VariableId>,
}

impl Slots {
    /// Returns `true` if `e` may produce the value of an unassigned variable unchanged. Such an expression is a
    /// variable, `defaultInitValue`, the result of reading a `ref` parameter, or an `IF` with one of these as a branch.
    pub(super) fn may_be_unassigned(&self, e: &Expr) -> bool {
        match &e.kind {
            ExprKind::DefaultInit => true,
            ExprKind::Variable(v) => self.variables.contains(v),
            ExprKind::Bound(b) => self.reads.get(b).is_some_and(|p| self.refs.contains(p)),
            ExprKind::If(_, a, b) => self.may_be_unassigned(a) || self.may_be_unassigned(b),
            _ => false,
        }
    }

    fn may_refer_to_unassigned(&self, v: VariableId) -> bool {
        self.variables.contains(&v) || self.refs.contains(&v)
    }
}

/// Finds the variables that may be unassigned at run time, and must therefore be stored in an `rt::Slot`.
///
/// The analysis starts from the variables that are declared without a value. It then adds each variable that receives a
/// copy of such a variable, and each `ref` parameter that refers to one, until nothing changes.
pub(super) fn slots(model: &Model, normal: &Normal, types: &Types) -> Slots {
    let variables = (0..model.variables.len()).map(|n| VariableId(n as u32));
    let is_typed = |v: VariableId| types.variables[v.index()] != Type::Value;
    let local = |v: VariableId| {
        matches!(
            model.variable(v).kind,
            VariableKind::Local | VariableKind::Global
        )
    };
    let is_uninitialized = |v: VariableId| matches!(model.variable(v).initial, Initial::None);
    let mut found = Slots {
        variables: variables
            .filter(|v| is_typed(*v) && local(*v) && is_uninitialized(*v))
            .collect(),
        ..Slots::default()
    };
    let CopyEdges {
        copies,
        refs,
        reads,
    } = copy_edges(model, normal);
    found.reads = reads;
    // Iterate to a fixed point: every round but the last adds a variable.
    loop {
        let before = found.variables.len() + found.refs.len();
        for (to, e) in &copies {
            if is_typed(*to) && found.may_be_unassigned(e) {
                let by_ref = matches!(model.variable(*to).kind, VariableKind::Ref(_));
                found.variables.insert(*to);
                found.refs.extend(by_ref.then_some(*to));
            }
        }
        for (parameter, passed) in &refs {
            if is_typed(*parameter) && found.may_refer_to_unassigned(*passed) {
                found.refs.insert(*parameter);
            }
        }
        if found.variables.len() + found.refs.len() == before {
            return found;
        }
    }
}

/// The places where the model copies one variable to another. The analysis follows them as graph edges, because a copy
/// of an unassigned variable is unassigned too.
#[derive(Default)]
struct CopyEdges<'m> {
    /// The pair `(x, e)` for each assignment `x := e`. Assignments to a part, such as `x[i] := e`, are left out.
    copies: Vec<(VariableId, &'m Expr)>,
    /// One pair for each argument that is passed by `ref`. The first element is the `ref` parameter that receives the
    /// argument. The second is the variable or parameter that the caller passes.
    refs: Vec<(VariableId, VariableId)>,
    /// A map from the name that holds the result of a read to the `ref` parameter that was read. It covers reads such
    /// as `r`, but not indexed reads such as `r[i]`.
    reads: HashMap<BoundId, VariableId>,
}

fn copy_edges<'m>(model: &'m Model, normal: &'m Normal) -> CopyEdges<'m> {
    let mut edges = CopyEdges::default();
    for (n, v) in model.variables.iter().enumerate() {
        if let Initial::Value(e) = &v.initial {
            edges.copies.push((VariableId(n as u32), e));
        }
    }
    for p in &model.processes {
        arguments(
            &model.archetypes[p.archetype.index()].parameters,
            &p.arguments,
            &mut edges,
        );
    }
    for body in normal.archetypes.iter().chain(&normal.procedures) {
        for section in &body.sections {
            section.block.each_step(&mut |s| {
                s.each(&mut |s| match s {
                    Step::Assign {
                        variable,
                        path,
                        value,
                        ..
                    } if path.is_empty() => {
                        edges.copies.push((*variable, value));
                    }
                    Step::Read {
                        bound,
                        parameter,
                        indices,
                        ..
                    } if indices.is_empty() => {
                        edges.reads.insert(*bound, *parameter);
                    }
                    _ => {}
                });
            });
            section.block.each(&mut |b| {
                if let End::Call(procedure, passed, _) = &b.end {
                    arguments(
                        &model.procedures[procedure.index()].parameters,
                        passed,
                        &mut edges,
                    );
                }
            });
        }
    }
    edges
}

fn arguments<'m>(parameters: &[VariableId], arguments: &'m [Argument], edges: &mut CopyEdges<'m>) {
    for (parameter, argument) in parameters.iter().zip(arguments) {
        match argument {
            Argument::Value(e) => edges.copies.push((*parameter, e)),
            Argument::Ref(passed, 0, _) => edges.refs.push((*parameter, *passed)),
            // An entry selected by indices is never unassigned.
            Argument::Ref(..) => {}
        }
    }
}

impl Emitter<'_> {
    /// Returns `true` if the variable may be read before it is assigned, and is therefore stored as an `rt::Slot`.
    pub(super) fn is_slot(&self, id: VariableId) -> bool {
        self.slots.variables.contains(&id)
    }

    /// Returns `true` if a read of a `ref` parameter must produce an `rt::Slot` instead of a plain value. `bound` names
    /// the result of the read.
    ///
    /// A slot is needed if the parameter may be unassigned, and the following code (`rest` and `end`) compares, prints
    /// or copies the result. These uses must succeed even for an unassigned value.
    pub(super) fn is_read_slot(&self, bound: BoundId, rest: &[Step], end: Option<&End>) -> bool {
        let may_be_none = self
            .slots
            .reads
            .get(&bound)
            .is_some_and(|p| self.slots.refs.contains(p));
        may_be_none
            && (rest.iter().any(|s| {
                let mut found = false;
                s.each(&mut |s| found |= self.tolerates_unassigned(s, bound));
                found
            }) || matches!(end, Some(End::If(c, ..)) if compares(c, bound)))
    }

    /// Returns `true` if the statement `step` has a use of the name `bound` that must succeed even if `bound` was read
    /// from an unassigned variable. Such uses are comparing the value, printing it, and copying it to a variable that
    /// may itself be unassigned.
    fn tolerates_unassigned(&self, step: &Step, bound: BoundId) -> bool {
        let mut found = match step {
            Step::Assign {
                variable,
                path,
                value,
                ..
            } => {
                // The lint `unassigned-variable` has no types, so a copy must succeed whatever the type of its target.
                let is_dynamic_copy = self.types.variables[variable.index()] == Type::Value
                    && self.slots.may_be_unassigned(value);
                (self.is_slot(*variable) || is_dynamic_copy)
                    && path.is_empty()
                    && mentions(value, bound)
            }
            Step::Print(e) => is_name(e, bound),
            _ => false,
        };
        step.each_expr(&mut |e| found |= compares(e, bound));
        found
    }

    /// Returns the Rust type of the field that stores a variable, which is an `rt::Slot` if it may be unassigned.
    pub(super) fn stored_type(&self, id: VariableId) -> TokenStream {
        let t = self.rust_type(&self.types.variables[id.index()]);
        if self.is_slot(id) {
            quote!(rt::Slot<#t>)
        } else {
            t
        }
    }

    /// Generates the initial content of a variable that is declared without a value.
    pub(super) fn unassigned_value(&self, id: VariableId) -> Rust {
        if self.is_slot(id) {
            rust!(rt::Slot::Uninit)
        } else {
            rust!(rt::Value::DEFAULT_INIT)
        }
    }

    /// Generates `e` as the new content of variable `id`, wrapped in an `rt::Slot` if the variable is stored as one.
    pub(super) fn stored(&self, id: VariableId, e: &Expr, s: &Scope) -> Rust {
        self.stored_as(id, &self.types.variables[id.index()], e, s)
    }

    /// Generates the value to store in the variable `id` for the assignment `id := e`, converted to the type `t`. The
    /// value is wrapped in an `rt::Slot` if the variable is stored in one.
    pub(super) fn stored_as(&self, id: VariableId, t: &Type, e: &Expr, s: &Scope) -> Rust {
        if self.is_slot(id) {
            self.slot_of(e, t, s)
        } else {
            self.owned(e, t, s)
        }
    }

    /// Generates `e` as an `rt::Slot`, the wrapper for a value that may be unassigned. If `e` reads a variable that is
    /// stored in such a wrapper, the wrapper is cloned as it is. Copying an unassigned variable therefore does not
    /// fail.
    fn slot_of(&self, e: &Expr, want: &Type, s: &Scope) -> Rust {
        match &e.kind {
            ExprKind::Variable(_) | ExprKind::Bound(_) => {
                let code = self.code(e, None, s);
                if let Some(slot) = &code.slot {
                    if code.ty == *want {
                        return slot.clone().cloned();
                    }

                    let is_unassigned = rust!(matches!(#slot, rt::Slot::Uninit));
                    let value = self.owned(e, want, s);
                    return Rust::branch(
                        &is_unassigned,
                        &rust!(rt::Slot::Uninit),
                        &rust!(rt::Slot::Value(#value)),
                    );
                }
            }
            ExprKind::DefaultInit => return rust!(rt::Slot::Uninit),
            ExprKind::If(c, a, b) if self.slots.may_be_unassigned(e) => {
                let c = self.condition(c, s);
                let a = self.slot_of(a, want, s);
                let b = self.slot_of(b, want, s);
                return Rust::branch(&c, &a, &b);
            }
            _ => {}
        }
        let value = self.owned(e, want, s);
        rust!(rt::Slot::Value(#value))
    }
}

/// Returns `true` if `e` contains a comparison that has the name `bound` itself as an operand.
fn compares(e: &Expr, bound: BoundId) -> bool {
    e.any(&mut |e| {
        tolerates_unassigned(e)
            && children(e)
                .into_iter()
                .any(|operand| is_name(operand, bound))
    })
}
