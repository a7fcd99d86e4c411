//! Translation of `with (x \in S)`.
//!
//! A domain, a range or a power set is indexed without being built. If the code that follows has a [`Blocker`], the
//! runtime also gets that as a closure, with which it skips the blocked elements.

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;

use super::Emitter;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Precedence, Rust, rust};
use super::names::ident;
use super::procedure::RefTarget;
use crate::base::operators::Op;
use crate::ir::normal::{End, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind};
use crate::ir::types::Type;
use crate::middle::blockers::{Blocker, BlockerSearch};
use crate::middle::plan::terms::builtin;

/// The generated set of a `with`.
struct Choices<'e> {
    /// A reference to an implementation of the runtime's trait `Choices`.
    rust: Rust,
    element_type: Type,
    /// `true` if the implementation is a `Set`.
    is_built: bool,
    /// The function whose domain is the set.
    function: Option<&'e Expr>,
}

impl Emitter<'_> {
    /// Generates `with (bound \in set)`. `later` is the code that follows it.
    pub(super) fn pick(
        &self,
        bound: BoundId,
        set: &Expr,
        later: (&[Step], Option<&End>),
        scope: &mut Scope,
    ) -> TokenStream {
        let ty = self.types.bounds[bound.index()].clone();
        if let Some(subset) = self.subset(set, &ty, scope) {
            let name = self.bind(bound, ty, scope);
            return quote!(let #name = #subset;);
        }

        let choices = self.choices(set, &ty, scope);
        let name = self.bind(bound, ty.clone(), scope);

        // A literal has too few elements for skipping to pay.
        let may_skip = !self.flags.unoptimized && !matches!(set.kind, ExprKind::Set(_));
        let test = may_skip.then(|| self.blocked_test((bound, &name), &choices, later, scope));

        let set = &choices.rust;
        let call = match test.flatten() {
            Some((number, test)) => rust!(section.pick_ready(#number, #set, &#test)),
            None if choices.is_built => rust!(section.pick(#set)),
            None => rust!(section.pick_from(#set)),
        };
        let element = self
            .coerce(Code::owned(call.tried(), choices.element_type), &ty)
            .into_owned();
        quote!(let #name = #element;)
    }

    /// Generates a choice of type `wanted` from a power set. Returns `None` for any other set.
    fn subset(&self, set: &Expr, wanted: &Type, scope: &Scope) -> Option<Rust> {
        let Some((Op::PowerSet, [base])) = builtin(set).filter(|_| !self.flags.unoptimized) else {
            return None;
        };

        let mut code = self.unwrap_optional(self.code(base, None, scope));
        if !matches!(code.ty, Type::Set(_)) {
            code = self.coerce(code, &Type::Set(Box::new(Type::Value)));
        }
        let ty = code.ty.clone();
        let base = code.into_ref();

        let subset = Code::owned(rust!(section.pick_subset(#base)).tried(), ty);
        Some(self.coerce(subset, wanted).into_owned())
    }

    /// Generates `set`. Its elements keep their type if converting them to `wanted` would copy the set.
    fn choices<'e>(&self, set: &'e Expr, wanted: &Type, scope: &Scope) -> Choices<'e> {
        if let Some(choices) = self.symbolic_choices(set, scope) {
            return choices;
        }

        let code = self.code(set, Some(&Type::Set(Box::new(wanted.clone()))), scope);
        let element_type = if let Type::Set(stored) = &code.ty {
            (**stored).clone()
        } else {
            wanted.clone()
        };
        Choices {
            rust: self
                .coerce(code, &Type::Set(Box::new(element_type.clone())))
                .into_ref(),
            element_type,
            is_built: true,
            function: None,
        }
    }

    /// Generates a range, or the domain of a function or sequence. Returns `None` for any other set.
    fn symbolic_choices<'e>(&self, set: &'e Expr, scope: &Scope) -> Option<Choices<'e>> {
        let ExprKind::Builtin(op, operands) = &set.kind else {
            return None;
        };
        if self.flags.unoptimized || !matches!(op.id, Op::Range | Op::Domain) {
            return None;
        }
        let integers = |rust: Rust| Choices {
            rust: rust.borrowed(),
            element_type: Type::Int,
            is_built: false,
            function: None,
        };

        if op.id == Op::Range {
            let first = self.owned(&operands[0], &Type::Int, scope);
            let last = self.owned(&operands[1], &Type::Int, scope);
            return Some(integers(rust!(rt::choices::range(#first, #last)).tried()));
        }

        let code = self.unwrap_optional(self.code(&operands[0], None, scope));
        let ty = code.ty.clone();
        let collection = code.into_ref();
        if let Type::Function(key, _) = ty {
            return Some(Choices {
                rust: rust!(rt::choices::domain(#collection)).borrowed(),
                element_type: *key,
                is_built: false,
                function: Some(&operands[0]),
            });
        }
        matches!(ty, Type::Seq(_)).then(|| integers(rust!(rt::choices::indices(#collection))))
    }

    /// Generates a new number for the `with`, and the closure that tells whether its element `name` is blocked.
    fn blocked_test(
        &self,
        (bound, name): (BoundId, &Ident),
        choices: &Choices<'_>,
        (rest, end): (&[Step], Option<&End>),
        scope: &Scope,
    ) -> Option<(Literal, Rust)> {
        let members = scope.members.as_ref()?;
        let resource_of = |parameter| match Self::target(parameter, scope) {
            RefTarget::Resource(resource) => Some(resource),
            RefTarget::Local(_) | RefTarget::Own(_) => None,
        };
        let blocker = BlockerSearch::new(self.model, bound, choices.function, &resource_of)
            .find(rest, end)?;

        // The section evaluates the same expressions again, so the closure must move nothing.
        let mut inner = scope.clone();
        inner.movable.clear();
        let element = Code::new(
            rust!(#name),
            ValueCategory::Ref,
            choices.element_type.clone(),
        );
        inner.bounds.insert(
            bound,
            self.coerce(element, &self.types.bounds[bound.index()]),
        );

        let subscriber = self.fresh_local(&ident("subscriber"), scope);
        let test = self
            .blocker(&blocker, &subscriber, &inner)
            .closure(&rust!(#name, #subscriber), &quote!(bool));

        // The number also keeps two uses of a macro from sharing a method, and thus a ready set.
        let number = members.borrow().ready_set_count;
        members.borrow_mut().ready_set_count += 1;
        Some((Literal::usize_unsuffixed(number), test))
    }

    fn blocker(&self, blocker: &Blocker, subscriber: &Ident, scope: &Scope) -> Rust {
        let joined = |parts: &[Blocker], level| match parts {
            [only] => self.blocker(only, subscriber, scope),
            _ => Rust::joined(
                parts
                    .iter()
                    .map(|part| self.blocker(part, subscriber, scope))
                    .collect(),
                level,
            ),
        };

        match blocker {
            Blocker::Pending(parameter, indices) => {
                let resource = self.resource_name(*parameter);
                let index = self.resource_index(*parameter, indices, scope);
                rust!(self.#resource.is_pending(#subscriber, #index))
            }
            Blocker::Is(condition, value) => self.condition(condition, scope).negated_if(!value),
            Blocker::Any(parts) => joined(parts, Precedence::Or),
            Blocker::All(parts) => joined(parts, Precedence::And),
        }
    }
}
