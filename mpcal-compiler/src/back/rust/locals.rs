//! The Rust locals of a critical section: their names, and those that stand for a definitely assigned variable.

use std::collections::HashSet;

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::Emitter;
use super::analysis::uses::{is_mentioned, variables};
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Rust, rust};
use super::names::{ident, plain_text};
use super::variants::Scrutinee;
use crate::base::fresh_name::fresh_snake_name;
use crate::ir::normal::{End, Section, Step};
use crate::ir::resolved::{Argument, BoundId, Expr, VariableId};

/// The locals that the generator itself declares.
const RESERVED: [&str; 3] = ["value", "section", "frame"];

/// The further locals that the generator declares outside the methods of an archetype, for mapping macros.
const RESERVED_ELSEWHERE: [&str; 4] = ["result", "variable", "process", "index"];

impl Emitter<'_> {
    /// Chooses a name for a new Rust local. The name is `plain`, with a number appended if needed to avoid shadowing a
    /// name in `scope` or a local that the generator itself declares, such as `section`.
    pub(super) fn fresh_name(&self, plain: &Ident, scope: &Scope) -> Ident {
        // The rules of TLA+ keep an expression from shadowing `plain`, but not a numbered name.
        match is_free(plain.to_string().trim_start_matches("r#"), scope) {
            true => plain.clone(),
            false => self.fresh_local(plain, scope),
        }
    }

    /// Chooses a name like [`fresh_name`](Self::fresh_name) for a local that the model does not bind under that name.
    /// The rules of TLA+ do not keep an expression from shadowing such a local.
    pub(super) fn fresh_local(&self, plain: &Ident, scope: &Scope) -> Ident {
        let may_be_shadowed =
            |name: &str| scope.function.binders.contains(name) || self.temporaries.contains(name);
        let is_free = free_names(scope);
        fresh(plain, |name| is_free(name) && !may_be_shadowed(name))
    }

    /// Chooses a name for a local that differs from every name of the model.
    pub(super) fn fresh_temporary(&self, plain: &str, scope: &Scope) -> Ident {
        let is_free = free_names(scope);
        fresh(&ident(plain), |name| {
            is_free(name) && !self.names.is_value(name)
        })
    }

    /// Chooses the name of the local for a read of `parameter`, which is the parameter's name if possible. It shadows
    /// an earlier value that `rest` and `end` do not use.
    pub(super) fn read_name(
        &self,
        parameter: VariableId,
        (rest, end): (&[Step], Option<&End>),
        scope: &mut Scope,
    ) -> Ident {
        let plain = self.name(&self.model.variable(parameter).name);
        let text = plain.to_string();
        scope
            .bounds
            .retain(|bound, code| !is_local(code, &text) || is_mentioned(*bound, rest, end));
        self.fresh_local(&plain, scope)
    }

    /// Generates bindings such as `let message = self.state.message.get()?;` for the start of a critical section, so
    /// that each variable is checked for a value only once.
    ///
    /// A variable gets a binding if it is stored in an `rt::Slot`, is definitely assigned on entry to `section`, and is
    /// read but not changed there.
    pub(super) fn bind_assigned(&self, section: &Section, scope: &mut Scope) -> TokenStream {
        let block = &section.block;
        let all = scope.assigned.clone();
        let Some(assigned) = all.get(&section.label).filter(|_| !self.flags.unoptimized) else {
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
        if self.flags.unoptimized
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

    /// Returns the name of the local that holds `bound`, without a `r#`.
    pub(super) fn local_name(&self, bound: BoundId, scope: &Scope) -> String {
        let local = scope
            .bounds
            .get(&bound)
            .and_then(|code| code.slot.as_ref().unwrap_or(&code.rust).as_name());
        let declared = || {
            self.model
                .bounds
                .get(bound.index())
                .map(|bound| self.names.value(&bound.name))
        };
        local
            .or_else(declared)
            .unwrap_or_else(|| "argument".to_owned())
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

fn fresh(plain: &Ident, is_free: impl Fn(&str) -> bool) -> Ident {
    ident(&fresh_snake_name(
        plain.to_string().trim_start_matches("r#"),
        is_free,
    ))
}

/// Returns `true` if no local in `scope` is called `name`.
pub(super) fn is_free(name: &str, scope: &Scope) -> bool {
    free_names(scope)(name)
}

/// Returns the test [`is_free`] for `scope`, which lists the scope's names only once for any number of candidates.
fn free_names(scope: &Scope) -> impl Fn(&str) -> bool {
    let fields = scope.variants.values().flat_map(|fields| fields.values());
    let in_scope = scope
        .bounds
        .values()
        .chain(scope.names.values())
        .chain(fields);
    let taken: HashSet<String> = in_scope
        .filter_map(|code| code.slot.as_ref().unwrap_or(&code.rust).as_name())
        .chain(scope.locals.iter().map(plain_text))
        .collect();

    move |name| {
        let name = plain_text(&ident(name));
        let is_reserved = RESERVED.contains(&&*name)
            || scope.members.is_none() && RESERVED_ELSEWHERE.contains(&&*name);
        !is_reserved && !taken.contains(&name)
    }
}

fn is_local(code: &Code, name: &str) -> bool {
    code.slot.as_ref().unwrap_or(&code.rust).is_name(name)
}
