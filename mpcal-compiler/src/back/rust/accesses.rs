//! Translation of the reads and writes of `ref` parameters.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::Emitter;
use super::analysis::uses::{can_inline_read, is_mentioned};
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Rust, TemplatePart, rust};
use super::procedure::RefTarget;
use super::steps::move_if_used_once;
use crate::ir::normal::{End, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, PathStep, VariableId};

impl Emitter<'_> {
    /// Returns the resource or variable that a `ref` parameter is bound to in `scope`.
    pub(super) fn target(parameter: VariableId, scope: &Scope) -> RefTarget {
        scope
            .refs
            .get(&parameter)
            .copied()
            .unwrap_or(RefTarget::Resource(parameter))
    }

    /// Generates the owned value of a read of `parameter`. The flag is `true` if that is just the resource's `read`.
    pub(super) fn read_value(
        &self,
        parameter: VariableId,
        indices: &[Expr],
        scope: &Scope,
    ) -> (Code, bool) {
        let t = &self.types.refs[&parameter].read;
        let target = Self::target(parameter, scope);
        let code = match target {
            RefTarget::Resource(target) => {
                let index = self.resource_index(target, indices, scope);
                let resource = self.resource_name(target);
                let read = rust!(self.#resource.read(section, #index)).tried();
                Code::owned(read, self.types.refs[&target].read.clone())
            }
            RefTarget::Local(v) | RefTarget::Own(v) => {
                indices.iter().fold(self.variable(v, scope), |code, i| {
                    self.index_of_code(code, i, scope)
                })
            }
        };
        let is_plain = matches!(target, RefTarget::Resource(_)) && code.ty == *t;
        (
            Code::owned(self.coerce(code, t).into_owned(), t.clone()),
            is_plain,
        )
    }

    /// Generates a read of the `ref` parameter `parameter`. Later code refers to the value read by the name `bound`.
    pub(super) fn read(
        &self,
        bound: BoundId,
        parameter: VariableId,
        indices: &[Expr],
        (rest, end): (&[Step], Option<&End>),
        scope: &mut Scope,
    ) -> TokenStream {
        let value = self.read_value(parameter, indices, scope);
        // An index outside the domain must not fail unless the value is used.
        let is_deferred = !indices.is_empty() && !self.strictness.is_always_used(bound, rest, end);
        if !is_deferred && can_inline_read(bound, rest, end) {
            scope.bounds.insert(bound, value.0);
            return quote!();
        }
        let name = self.read_name(parameter, (rest, end), scope);
        bind_read((bound, &name), value, is_deferred, (rest, end), scope)
    }

    /// Generates `with (x = r)`, the first two of `steps`, as one `let`. Returns `None` if `steps` start otherwise.
    pub(super) fn named_read(
        &self,
        steps: &[Step],
        end: Option<&End>,
        scope: &mut Scope,
    ) -> Option<TokenStream> {
        let [
            Step::Read {
                bound: read,
                parameter,
                indices,
                ..
            },
            Step::Let {
                bound,
                value,
                author: true,
            },
            rest @ ..,
        ] = steps
        else {
            return None;
        };
        let is_copy = matches!(value.kind, ExprKind::Bound(b) if b == *read)
            && !is_mentioned(*read, rest, end);
        let ty = &self.types.bounds[bound.index()];
        if scope.mapped.is_some() || !is_copy || *ty != self.types.refs[parameter].read {
            return None;
        }
        let value = self.read_value(*parameter, indices, scope);
        let is_deferred = !indices.is_empty() && !self.strictness.is_always_used(*bound, rest, end);
        let name = self.bind(*bound, ty.clone(), scope);
        Some(bind_read(
            (*bound, &name),
            value,
            is_deferred,
            (rest, end),
            scope,
        ))
    }

    /// Generates a write to a `ref` parameter. If the parameter refers to an external resource, this calls the
    /// resource's `write` method. If it refers to one of the process's own variables, this is a plain assignment.
    pub(super) fn write(
        &self,
        parameter: VariableId,
        indices: &[Expr],
        written: &Expr,
        scope: &Scope,
    ) -> TokenStream {
        let parameter = match Self::target(parameter, scope) {
            RefTarget::Resource(target) => target,
            RefTarget::Local(v) | RefTarget::Own(v) => {
                let path: Vec<_> = indices.iter().cloned().map(PathStep::Index).collect();
                return self.assign(v, &path, written, scope);
            }
        };
        let value = self.owned(written, &self.types.refs[&parameter].write, scope);
        let index = self.resource_index(parameter, indices, scope);
        let resource = self.resource_name(parameter);
        // Evaluate a fallible value before the resource is borrowed, and give a long value its own line.
        let is_long = matches!(
            written.kind,
            ExprKind::Record(_) | ExprKind::If(..) | ExprKind::Case(..)
        );
        if is_long || value.fails() {
            quote!(let value = #value; self.#resource.write(section, #index, value)?;)
        } else {
            quote!(self.#resource.write(section, #index, #value)?;)
        }
    }

    /// Generates a read of a `ref` parameter whose variable may be unassigned. The result is bound to `bound` as an
    /// `rt::Slot`, so that an unassigned value is not yet an error.
    pub(super) fn read_slot(
        &self,
        bound: BoundId,
        parameter: VariableId,
        later: (&[Step], Option<&End>),
        scope: &mut Scope,
    ) -> TokenStream {
        let t = self.types.refs[&parameter].read.clone();
        let slot = match Self::target(parameter, scope) {
            RefTarget::Resource(target) => {
                let resource = self.resource_name(target);
                let is_same = self.types.refs[&target].read == t;
                let t = self.rust_type(&t);
                let slot = rust!(rt::read_slot(|| self.#resource.read(section, &()))).tried();
                if is_same {
                    slot
                } else {
                    rust!(rt::convert::<_, rt::Slot<#t>>(&#slot)).tried()
                }
            }
            RefTarget::Local(v) | RefTarget::Own(v) => {
                let code = self.variable(v, scope);
                match (&code.slot, code.ty == t) {
                    (Some(slot), true) => slot.clone().cloned(),
                    _ => {
                        let value = self.coerce(code, &t).into_owned();
                        rust!(rt::Slot::Value(#value))
                    }
                }
            }
        };
        let name = self.read_name(parameter, later, scope);
        scope.bounds.insert(bound, Code::in_slot(rust!(#name), t));
        quote!(let #name = #slot;)
    }

    /// Generates the index argument for a read or write of the resource `parameter`. The argument is `&()` for `r`,
    /// `&i` for `r[i]`, and `&(i, j)` for `r[i][j]`.
    pub(super) fn resource_index(
        &self,
        parameter: VariableId,
        indices: &[Expr],
        scope: &Scope,
    ) -> Rust {
        let types = &self.types.refs[&parameter].indices;
        match (indices, &types[..]) {
            ([one], [t]) => self.by_ref(one, t, scope),
            _ => {
                let items: Vec<_> = indices
                    .iter()
                    .zip(types)
                    .map(|(e, t)| self.owned(e, t, scope))
                    .collect();
                if indices.is_empty() {
                    rust!(&())
                } else {
                    rust!(&(#(#items,)*))
                }
            }
        }
    }
}

/// Generates the `let` that binds the result of [`Emitter::read_value`] to `name`, the local for `bound`.
fn bind_read(
    (bound, name): (BoundId, &Ident),
    (Code { rust: read, ty, .. }, is_plain): (Code, bool),
    is_deferred: bool,
    (rest, end): (&[Step], Option<&End>),
    scope: &mut Scope,
) -> TokenStream {
    if is_deferred {
        scope.bind(bound, name, ValueCategory::Deferred, ty);
        let read = if is_plain {
            read.into_result()
        } else {
            rust!(Ok(#read))
        };
        return quote!(let #name = rt::read_for_later(|| #read)?;);
    }
    scope.bind(bound, name, ValueCategory::Place, ty);
    move_if_used_once(bound, rest, end, scope);
    quote!(let #name = #read;)
}
