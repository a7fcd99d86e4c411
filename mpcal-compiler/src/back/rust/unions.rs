//! Conversions and comparisons between optional and union types, as a `match` on their variants.
//!
//! They take the place of the dynamic `Value`, which would copy a collection inside a variant. Each method
//! returns `None` where the general code applies.

use proc_macro2::TokenStream;
use quote::quote;

use super::Emitter;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Precedence, Rust, rust};
use super::names::ident;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::types::{Tag, Type};

/// The content of one variant of an enum.
enum Alternative {
    Tag(Tag),
    Payload(Code),
}

impl Emitter<'_> {
    /// Returns the path of the variant `Some` of the optional type `id`.
    pub(super) fn some(&self, id: usize) -> TokenStream {
        let name = self.enum_name(id);
        if self.options.contains(&id) {
            quote!(Some)
        } else {
            quote!(#name::Some)
        }
    }

    /// Returns the pattern and the content of each variant of `ty`, with the payload bound to `name`. The list is empty
    /// if `ty` has no variants.
    fn alternatives(&self, ty: &Type, name: &str) -> Vec<(Rust, Alternative)> {
        let name = ident(name);
        let payload = |variant: TokenStream, t: &Type| {
            let code = Code::new(rust!(#name), ValueCategory::Ref, t.clone());
            (rust!(#variant(#name)), Alternative::Payload(code))
        };

        let mut all = Vec::new();
        if let Type::Enum(id) | Type::Optional(id, _) = ty {
            for (tag, _) in &self.types.enums[*id].tags {
                all.push((self.tag(tag, ty, None).rust, Alternative::Tag(tag.clone())));
            }
        }
        if let Type::Optional(id, t) = ty {
            all.push(payload(self.some(*id), t));
        }
        if let Type::Kinds(id, kinds) = ty {
            let union = self.kinds_name(*id);
            for (at, t) in kinds.iter().enumerate() {
                let variant = self.kind_variant(*id, at);
                all.push(payload(quote!(#union::#variant), t));
            }
        }
        all
    }

    /// Returns `true` if all values of `ty` are model values.
    fn is_model_value(&self, ty: &Type) -> bool {
        matches!(ty, Type::Atom | Type::Opaque(_))
            || matches!(ty, Type::Enum(id) if matches!(self.types.enums[*id].tags[0].0, Tag::Model(_)))
    }

    /// Converts `code` to another type `want` by wrapping, unwrapping or rewrapping its payload.
    pub(super) fn recast(&self, code: &Code, want: &Type) -> Option<Code> {
        if code.ty == Type::Value || *want == Type::Value {
            return None;
        }

        match (&code.ty, want) {
            (Type::Optional(..), Type::Optional(..)) | (Type::Kinds(..), Type::Kinds(..)) => {
                Some(self.rewrap(code, want))
            }
            // A named model value is a variant beside the payload, and not a part of it.
            (from, Type::Optional(id, to))
                if !self.is_model_value(from) || members(to).contains(from) =>
            {
                let some = self.some(*id);
                let payload = self.coerce(code.clone(), to).into_owned();
                Some(Code::owned(rust!(#some(#payload)), want.clone()))
            }
            (Type::Optional(_, from), to)
                if !self.is_model_value(to) || members(from).contains(to) =>
            {
                Some(self.coerce(self.unwrap_optional(code.clone()), to))
            }
            (_, _) => None,
        }
    }

    fn rewrap(&self, code: &Code, want: &Type) -> Code {
        let mut arms = Vec::new();
        let mut is_partial = false;
        for (pattern, alternative) in self.alternatives(&code.ty, "payload") {
            let fits = |member| Type::find_same_kind(members(want), member).is_some();
            let value = match &alternative {
                Alternative::Tag(tag) => {
                    Some(self.tag(tag, want, None)).filter(|tag| tag.ty == *want)
                }
                Alternative::Payload(payload) => members(&payload.ty)
                    .iter()
                    .any(fits)
                    .then(|| self.coerce(payload.clone(), want)),
            };
            match value.map(Code::into_owned) {
                Some(value) => arms.push(rust!(#pattern => #value)),
                None => is_partial = true,
            }
        }

        if is_partial {
            let target = self.rust_type(want);
            let expected = self.types.text(want);
            arms.push(rust!(other => Err::<#target, _>(rt::of_another_kind(#expected, other))?));
        }
        Code::owned(match_on(code.clone(), &arms), want.clone())
    }

    /// Generates `Len(x)` for a union of strings and sequences.
    pub(super) fn union_length(&self, x: &Expr, s: &Scope) -> Option<Code> {
        let union = self.unwrap_optional(self.code(x, None, s));
        let mut arms = Vec::new();
        for (pattern, alternative) in self.alternatives(&union.ty, "payload") {
            let Alternative::Payload(payload) = alternative else {
                return None;
            };
            if matches!(payload.ty, Type::Str | Type::Enum(_)) {
                let text = self.coerce(payload, &Type::Str).into_ref();
                arms.push(rust!(#pattern => rt::string_len(#text)));
            } else if matches!(payload.ty, Type::Seq(_)) {
                arms.push(rust!(#pattern => rt::len(payload)));
            }
        }

        let has_both = arms.len() == 2;
        arms.push(rust!(other => Err::<i64, _>(rt::of_another_kind("a sequence", other))?));
        has_both.then(|| Code::owned(match_on(union, &arms), Type::Int))
    }

    /// Generates `x = constant`, if `constant` is `Nil`, `<<>>` or `defaultInitValue` and `x` has a test for that.
    pub(super) fn constant_test(&self, x: &Expr, constant: &Expr, s: &Scope) -> Option<Rust> {
        let is_nil = self.tag_of(constant) == Some(Tag::nil());
        let is_empty = matches!(&constant.kind, ExprKind::Tuple(items) if items.is_empty());
        let is_unassigned = matches!(constant.kind, ExprKind::DefaultInit);
        let x = (is_nil || is_empty || is_unassigned).then(|| self.code(x, None, s))?;

        if let Some(slot) = &x.slot {
            return is_unassigned.then(|| rust!(matches!(#slot, rt::Slot::Uninit)));
        }
        let is_option = matches!(x.ty, Type::Optional(id, _) if self.options.contains(&id));
        let is_function = matches!(x.ty, Type::Function(..));
        let x = x.into_receiver();
        if is_nil && is_option {
            return Some(rust!(#x.is_none()));
        }
        (is_empty && is_function).then(|| rust!(#x.is_empty()))
    }

    /// Generates `a = b` for operands that Rust's `==` cannot compare as TLC does.
    pub(super) fn union_equality(&self, a: &Code, b: &Code) -> Option<Rust> {
        let is_comparable = |code: &Code| code.ty.is_comparable(&self.types.records);
        if a.ty == b.ty && is_comparable(a) {
            return None;
        }

        let has_slot = a.slot.is_some() || b.slot.is_some();
        for (wide, narrow) in [(a, b), (b, a)] {
            if !has_slot && is_comparable(wide) && members(&wide.ty).contains(&narrow.ty) {
                let [a, b] = [a, b].map(|side| self.coerce(side.clone(), &wide.ty).into_operand());
                return Some(a.compared("==", b));
            }
        }

        // Both operands are evaluated first, so the names that the arms bind cannot capture one of the model's.
        let operand = |code: &Code, name: Rust| {
            let (value, pattern) = match &code.slot {
                Some(slot) => (slot.clone().borrowed(), rust!(rt::Slot::Value(#name))),
                None => (code.clone().into_ref(), name.clone()),
            };
            (
                value,
                pattern,
                Code::new(name, ValueCategory::Ref, code.ty.clone()),
            )
        };
        let (left_value, left_pattern, left) = operand(a, rust!(left));
        let (right_value, right_pattern, right) = operand(b, rust!(right));
        let test = self.variants_equal((&left, "left"), (&right, "right"))?;

        let both_unassigned = (a.slot.is_some() && b.slot.is_some())
            .then(|| quote!((rt::Slot::Uninit, rt::Slot::Uninit) => true,));
        let one_unassigned = has_slot.then(|| quote!(_ => false,));
        let arms =
            rust!((#left_pattern, #right_pattern) => #test, #both_unassigned #one_unassigned);
        Some(rust!(match (#left_value, #right_value) { #arms }).at(Precedence::Block))
    }

    /// Compares two references, each of which is given with the name of its local.
    fn variants_equal(
        &self,
        (a, a_name): (&Code, &str),
        (b, b_name): (&Code, &str),
    ) -> Option<Rust> {
        if a.ty == b.ty && a.ty.is_comparable(&self.types.records) {
            return Some(
                a.clone()
                    .into_operand()
                    .compared("==", b.clone().into_operand()),
            );
        }
        if a.ty == Type::Value || b.ty == Type::Value {
            return None;
        }

        let has_variants = |t: &Type| {
            !t.is_of_one_kind() || (matches!(t, Type::Enum(_)) && self.is_model_value(t))
        };
        if has_variants(&a.ty) {
            let mut arms = Vec::new();
            for (pattern, alternative) in self.alternatives(&a.ty, a_name) {
                let test = match alternative {
                    Alternative::Tag(tag) => self.is_tag(b, &tag),
                    Alternative::Payload(payload) => {
                        self.variants_equal((&payload, a_name), (b, b_name))?
                    }
                };
                arms.push(rust!(#pattern => #test));
            }
            return Some(match_on(a.clone(), &arms));
        }
        if has_variants(&b.ty) {
            return self.variants_equal((b, b_name), (a, a_name));
        }

        match (self.is_model_value(&a.ty), self.is_model_value(&b.ty)) {
            (true, true) => None,
            (true, false) | (false, true) => Some(rust!(false)),
            (false, false) => {
                let is_same_kind = Type::find_same_kind(members(&a.ty), &b.ty).is_some();
                let [a, b] = [a, b].map(|side| side.clone().into_ref());
                (!is_same_kind).then(|| rust!(rt::equal_across_kinds(#a, #b)).tried())
            }
        }
    }

    /// Generates the test that `code` is the model value `tag`.
    fn is_tag(&self, code: &Code, tag: &Tag) -> Rust {
        let tag = self.tag(tag, &code.ty, None);
        if tag.ty != code.ty {
            return rust!(false);
        }
        code.clone()
            .into_operand()
            .compared("==", tag.into_operand())
    }
}

/// Returns the types of the values of `ty` that are not placeholders.
pub(super) fn members(ty: &Type) -> &[Type] {
    if let Type::Optional(_, payload) = ty {
        return members(payload);
    }
    if let Type::Kinds(_, kinds) = ty {
        return kinds;
    }
    std::slice::from_ref(ty)
}

/// Generates a `match` on a reference to `subject`.
pub(super) fn match_on(subject: Code, arms: &[Rust]) -> Rust {
    let subject = subject.into_ref().before_block();
    rust!(match #subject { #(#arms,)* }).at(Precedence::Block)
}
