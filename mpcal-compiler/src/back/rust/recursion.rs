//! Code generation for recursive operators.
//!
//! A recursion that branches is memoized. Otherwise, a tail call becomes the next round of a loop, and any other call
//! runs under `rt::recurse`, which supplies stack.

use std::collections::HashSet;
use std::rc::Rc;

use proc_macro2::Ident;

use super::Emitter;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Rust, rust};
use crate::ir::production;
use crate::ir::resolved::{BoundId, Expr, ExprId, ExprKind, OperatorId};
use crate::ir::types::Type;
use crate::middle::plan::recursion::{is_memoized, self_calls};
use crate::middle::plan::terms::{children, is_name};

/// The calls of an operator in its own body that a loop or a memo table replaces.
pub(super) struct SelfCalls {
    calls: HashSet<ExprId>,
    /// The parameters that a call changes, with their positions.
    changed: Vec<(usize, BoundId)>,
    target: Target,
}

enum Target {
    /// The local that holds the arguments of the loop's next round.
    Loop(Ident),
    /// The local that holds the memo table, and the type of its results.
    Table(Ident, Type),
}

/// Returns the calls of `id` whose value is the value of `e`.
fn tail_calls(e: &Expr, id: OperatorId) -> Vec<&Expr> {
    let tails: Vec<&Expr> = match &e.kind {
        ExprKind::Call(callee, _) if *callee == id => return vec![e],
        ExprKind::If(_, then, otherwise) => vec![then, otherwise],
        ExprKind::Case(arms, other) => arms
            .iter()
            .map(|(_, value)| value)
            .chain(other.as_deref())
            .collect(),
        ExprKind::Let(_, body) => vec![body],
        _ => Vec::new(),
    };
    tails
        .into_iter()
        .flat_map(|tail| tail_calls(tail, id))
        .collect()
}

impl Emitter<'_> {
    /// Generates the body of the recursive operator `id`, as a `Result`. `scope` has its parameters.
    pub(super) fn recursive_body(&self, id: OperatorId, ty: &Type, scope: &Scope) -> Rust {
        let definition = &self.model.operators[id.index()];
        let name = &*definition.name;
        if !self.flags.unoptimized && is_memoized(self.model, id) {
            return self.memoized(id, ty, scope);
        }

        let calls = if self.flags.unoptimized {
            Vec::new()
        } else {
            tail_calls(&definition.body, id)
        };
        let body = match calls[..] {
            [] => self.owned(&definition.body, ty, scope).into_result(),
            _ => self.tail_loop(id, &calls, ty, scope),
        };

        let mut needs_stack = false;
        production::walk(self.model, vec![&definition.body], &mut |e, pending| {
            let is_call = matches!(e.kind, ExprKind::Call(callee, _) | ExprKind::OperatorRef(callee) if callee == id);
            needs_stack |= is_call && calls.iter().all(|call| call.id != e.id);
            pending.extend(children(e));
        });
        if needs_stack {
            rust!(rt::recurse(#name, || #body))
        } else {
            body
        }
    }

    /// Returns the scope in which `calls` go to `target`, and the pattern and first value of the arguments that change.
    fn redirected(
        &self,
        id: OperatorId,
        calls: &[&Expr],
        target: Target,
        scope: &Scope,
    ) -> (Scope, Rust, Rust) {
        let definition = &self.model.operators[id.index()];
        let is_changed = |(position, parameter): &(usize, BoundId)| {
            calls
                .iter()
                .any(|call| !is_name(children(call)[*position], *parameter))
        };
        let changed: Vec<_> = definition
            .parameters
            .iter()
            .copied()
            .enumerate()
            .filter(is_changed)
            .collect();

        // Every round needs the parameters that do not change.
        let mut inner = scope.clone();
        inner.movable.clear();

        let mut names = Vec::new();
        let mut initial = Vec::new();
        for (_, parameter) in &changed {
            let mut argument = scope.bounds[parameter].clone();
            argument.is_last_use = true;
            inner.bounds.insert(
                *parameter,
                Code::new(
                    argument.rust.clone(),
                    ValueCategory::Place,
                    argument.ty.clone(),
                ),
            );
            self.allow_moves(*parameter, &[], &definition.body, &mut inner);
            names.push(argument.rust.clone());
            initial.push(argument.into_owned());
        }

        inner.self_calls = Some(Rc::new(SelfCalls {
            calls: calls.iter().map(|call| call.id).collect(),
            changed,
            target,
        }));
        (inner, rust!((#(#names,)*)), rust!((#(#initial,)*)))
    }

    fn memoized(&self, id: OperatorId, ty: &Type, scope: &Scope) -> Rust {
        let definition = &self.model.operators[id.index()];
        let table = self.fresh_temporary("recursion", scope);
        let target = Target::Table(table.clone(), ty.clone());
        let (inner, names, initial) =
            self.redirected(id, &self_calls(self.model, id), target, scope);

        let name = &*definition.name;
        let result = self.rust_type(ty);
        let body = self
            .owned(&definition.body, ty, &inner)
            .closure(&rust!(#table, #names), &result);
        rust!(rt::memoized::<_, #result>(#name, #initial, #body))
    }

    fn tail_loop(&self, id: OperatorId, calls: &[&Expr], ty: &Type, scope: &Scope) -> Rust {
        let definition = &self.model.operators[id.index()];
        let arguments = self.fresh_temporary("arguments", scope);
        let (inner, names, initial) =
            self.redirected(id, calls, Target::Loop(arguments.clone()), scope);

        let result = self.fresh_temporary("returned", scope);
        let body = self.owned(&definition.body, ty, &inner);
        let name = &*definition.name;

        let rounds = rust! {
            let mut #arguments = #initial;
            for _ in 0..rt::MAX_TAIL_CALLS {
                let #names = #arguments;
                let #result = #body;
                return Ok(#result);
            }
        };
        Rust::block(&[rounds], rust!(Err(rt::endless_recursion(#name))))
    }

    /// Generates `call` as a jump or a lookup, if it is one of the [`SelfCalls`]. A jump has the type that is wanted.
    pub(super) fn self_call(
        &self,
        call: &Expr,
        want: Option<&Type>,
        scope: &Scope,
    ) -> Option<Code> {
        let planned = scope
            .self_calls
            .as_ref()
            .filter(|planned| planned.calls.contains(&call.id))?;
        let operands = children(call);
        let value = |(position, parameter): &(usize, BoundId)| {
            self.owned(
                operands[*position],
                &self.types.bounds[parameter.index()],
                scope,
            )
        };
        let values: Vec<_> = planned.changed.iter().map(value).collect();

        Some(match &planned.target {
            Target::Loop(arguments) => {
                let jump = Rust::block(&[rust!(#arguments = (#(#values,)*);)], rust!(continue));
                Code::owned(jump, want?.clone())
            }
            Target::Table(table, ty) => {
                Code::owned(rust!(#table.call((#(#values,)*))).tried(), ty.clone())
            }
        })
    }
}
