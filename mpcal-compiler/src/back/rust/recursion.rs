//! Code generation for recursive operators.
//!
//! A tail call becomes the next round of a loop. Any other recursion runs under `rt::recurse`, which supplies stack.

use std::collections::HashSet;
use std::rc::Rc;

use proc_macro2::Ident;

use super::code::{Code, Scope};
use super::expression::{rust, Rust};
use super::Emitter;
use crate::ir::production;
use crate::ir::resolved::{BoundId, Expr, ExprId, ExprKind, OperatorId};
use crate::ir::types::Type;
use crate::middle::plan::terms::{children, is_name};

/// The loop that replaces the tail calls of an operator.
pub(super) struct TailLoop {
    calls: HashSet<ExprId>,
    /// The parameters that a tail call changes, with their positions.
    changed: Vec<(usize, BoundId)>,
    /// The local that holds their next values.
    arguments: Ident,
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
        let calls = if self.unoptimized {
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

    fn tail_loop(&self, id: OperatorId, calls: &[&Expr], ty: &Type, scope: &Scope) -> Rust {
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

        let mut inner = scope.clone();
        let mut names = Vec::new();
        let mut initial = Vec::new();
        for (_, parameter) in &changed {
            let mut argument = scope.bounds[parameter].clone();
            argument.is_last_use = true;
            self.bind_owned(
                *parameter,
                argument.rust.clone(),
                &definition.body,
                &mut inner,
            );
            names.push(argument.rust.clone());
            initial.push(argument.into_owned());
        }

        let arguments = self.fresh_temporary("arguments", scope);
        inner.tail_loop = Some(Rc::new(TailLoop {
            calls: calls.iter().map(|call| call.id).collect(),
            changed,
            arguments: arguments.clone(),
        }));
        let result = self.fresh_temporary("returned", scope);
        let body = self.owned(&definition.body, ty, &inner);
        let name = &*definition.name;

        let rounds = rust! {
            let mut #arguments = (#(#initial,)*);
            for _ in 0..rt::MAX_TAIL_CALLS {
                let (#(#names,)*) = #arguments;
                let #result = #body;
                return Ok(#result);
            }
        };
        Rust::block(&[rounds], rust!(Err(rt::endless_recursion(#name))))
    }

    /// Generates `call` as a jump, if it is a tail call. The jump has whichever type its context wants.
    pub(super) fn tail_call(
        &self,
        call: &Expr,
        want: Option<&Type>,
        scope: &Scope,
    ) -> Option<Code> {
        let tail_loop = scope
            .tail_loop
            .as_ref()
            .filter(|tail_loop| tail_loop.calls.contains(&call.id))?;
        let operands = children(call);
        let value = |(position, parameter): &(usize, BoundId)| {
            self.owned(
                operands[*position],
                &self.types.bounds[parameter.index()],
                scope,
            )
        };
        let values: Vec<_> = tail_loop.changed.iter().map(value).collect();

        let arguments = &tail_loop.arguments;
        let jump = Rust::block(&[rust!(#arguments = (#(#values,)*);)], rust!(continue));
        Some(Code::owned(jump, want?.clone()))
    }
}
