//! Definite assignment analysis: a forward data-flow analysis over the labels of an archetype or procedure.
//!
//! A variable declared without a value is an `rt::Slot`, which must be checked on each read. If every path to a
//! critical section assigns the variable, the section checks the slot once on entry and binds the value to a local.
//! Likewise, an assignment binds the new value to a local for the reads that follow.

use std::collections::{HashMap, HashSet};

use proc_macro2::TokenStream;
use quote::quote;

use super::analysis::uses::variables;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{rust, Rust};
use super::variants::Scrutinee;
use super::Emitter;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, Body, End, Jump, Section, Step};
use crate::ir::resolved::{Argument, Expr, VariableId};

/// The variables that are definitely assigned on entry to each critical section, keyed by its label.
pub(super) type AssignedAtEntry = HashMap<Symbol, HashSet<VariableId>>;

impl Emitter<'_> {
    /// Computes the variables that are definitely assigned on entry to each critical section of `body`.
    pub(super) fn definitely_assigned(&self, body: &Body) -> AssignedAtEntry {
        let mut assigned = AssignedAtEntry::new();
        if self.unoptimized {
            return assigned;
        }
        let Some(first) = body.sections.first() else {
            return assigned;
        };
        assigned.insert(first.label, HashSet::new());
        // The sets only shrink, so the iteration reaches a fixed point.
        let mut worklist = vec![first.label];
        while let Some(label) = worklist.pop() {
            let Some(section) = body.sections.iter().find(|s| s.label == label) else {
                continue;
            };
            let at_start = assigned[&label].clone();
            self.visit_exits(
                &section.block,
                at_start,
                &mut |to, at_end| match assigned.get_mut(to) {
                    Some(before) => {
                        let count = before.len();
                        before.retain(|v| at_end.contains(v));
                        worklist.extend((before.len() < count).then_some(*to));
                    }
                    None => {
                        assigned.insert(*to, at_end);
                        worklist.push(*to);
                    }
                },
            );
        }
        assigned
    }

    /// Calls `visit` with each label that `block` can jump to and the variables that are definitely assigned at that
    /// jump.
    fn visit_exits(
        &self,
        block: &Block,
        mut assigned: HashSet<VariableId>,
        visit: &mut dyn FnMut(&Symbol, HashSet<VariableId>),
    ) {
        self.apply_steps(&block.steps, &mut assigned);
        match &block.end {
            End::Goto(Jump::Label(to)) => visit(to, assigned),
            End::Call(_, arguments, to) => {
                for argument in arguments {
                    if let Argument::Ref(passed, ..) = argument {
                        assigned.remove(passed);
                    }
                }
                if let Some(Jump::Label(to)) = to {
                    visit(to, assigned);
                }
            }
            End::Goto(Jump::Done | Jump::Error) | End::Return | End::If(..) | End::Either(_) => {
                block
                    .end
                    .blocks()
                    .into_iter()
                    .for_each(|b| self.visit_exits(b, assigned.clone(), visit));
            }
        }
    }

    /// Updates the set of definitely assigned variables with the effect of `steps`.
    fn apply_steps(&self, steps: &[Step], assigned: &mut HashSet<VariableId>) {
        for step in steps {
            match step {
                Step::Assign {
                    variable,
                    path,
                    value,
                    ..
                } if path.is_empty() => {
                    if self.slots.may_be_unassigned(value) {
                        assigned.remove(variable);
                    } else {
                        assigned.insert(*variable);
                    }
                }
                Step::If(_, a, b) => self.join(&[a, b], assigned),
                Step::Either(arms) => {
                    self.join(&arms.iter().map(|a| &a[..]).collect::<Vec<_>>(), assigned)
                }
                _ => {}
            }
        }
    }

    /// Updates `assigned` to the variables that are definitely assigned after every branch in `arms`.
    fn join(&self, arms: &[&[Step]], assigned: &mut HashSet<VariableId>) {
        let mut after = arms.iter().map(|arm| {
            let mut assigned = assigned.clone();
            self.apply_steps(arm, &mut assigned);
            assigned
        });
        let first = after.next().unwrap_or_default();
        let all = after.fold(first, |all, one| all.intersection(&one).copied().collect());
        *assigned = all;
    }

    /// Generates bindings such as `let message = self.state.message.get()?;` for the start of a critical section, so
    /// that each variable is checked for a value only once.
    ///
    /// A variable gets a binding if it is stored in an `rt::Slot`, is definitely assigned on entry to `section`, and is
    /// read but not changed there.
    pub(super) fn bind_assigned(&self, section: &Section, scope: &mut Scope) -> TokenStream {
        let block = &section.block;
        let all = scope.assigned.clone();
        let Some(assigned) = all.get(&section.label) else {
            return TokenStream::new();
        };
        let read = variables(&block.steps, Some(&block.end));
        let mut out = TokenStream::new();
        for v in read
            .into_iter()
            .filter(|v| assigned.contains(v) && self.is_slot(*v))
        {
            if is_changed(v, &block.steps, Some(&block.end), scope) {
                continue;
            }
            out.extend(self.bind_variable(v, self.variable(v, scope).rust, scope));
        }
        out
    }

    /// Generates an assignment that also binds the new value to a Rust local, such as `let answer =
    /// self.state.answer.insert(…);`.
    ///
    /// This applies only if `variable` is stored in an `rt::Slot`, and the rest of the critical section reads it
    /// without changing it again. Otherwise the result is `None`.
    pub(super) fn assign_and_bind(
        &self,
        variable: VariableId,
        value: &Expr,
        (rest, end): (&[Step], Option<&End>),
        scope: &mut Scope,
    ) -> Option<TokenStream> {
        if self.unoptimized
            || !self.is_slot(variable)
            || self.slots.may_be_unassigned(value)
            || is_changed(variable, rest, end, scope)
            || !variables(rest, end).contains(&variable)
        {
            return None;
        }
        let slot = self.variable(variable, scope).slot?;
        let value = self.owned(value, &self.types.variables[variable.index()], scope);
        Some(self.bind_variable(variable, rust!(#slot.insert(#value)), scope))
    }

    /// Generates a local for `reference`, which refers to the value of `variable`, and makes later reads in `scope` use
    /// it. In a function that calls methods, the local is a copy, because those borrow the whole process.
    fn bind_variable(
        &self,
        variable: VariableId,
        reference: Rust,
        scope: &mut Scope,
    ) -> TokenStream {
        let name = self.fresh_name(&self.name(&self.model.variable(variable).name), scope);
        let ty = self.types.variables[variable.index()].clone();
        let (value, form) = match scope.function.may_call {
            true => (
                Code::new(reference, ValueCategory::Ref, ty.clone()).into_owned(),
                ValueCategory::Place,
            ),
            false => (reference, ValueCategory::Ref),
        };
        scope
            .names
            .insert(variable, Code::new(rust!(#name), form, ty));
        quote!(let #name = #value;)
    }
}

/// Returns `true` if `steps` or `end` may change `variable`, including by passing it to a procedure as a `ref`.
pub(super) fn is_changed(
    variable: VariableId,
    steps: &[Step],
    end: Option<&End>,
    scope: &Scope,
) -> bool {
    let is_passed =
        |argument: &Argument| matches!(argument, Argument::Ref(passed, ..) if *passed == variable);
    steps
        .iter()
        .any(|s| Scrutinee::Variable(variable).is_changed_by(s, scope))
        || matches!(end, Some(End::Call(_, arguments, _)) if arguments.iter().any(is_passed))
        || end.is_some_and(|e| {
            e.blocks()
                .iter()
                .any(|b| is_changed(variable, &b.steps, Some(&b.end), scope))
        })
}
