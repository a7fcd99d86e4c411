//! Code generation for record types, record literals and record sets.
//!
//! A *shape* is one set of field names. A record type with one shape becomes a struct, and a type with several becomes
//! an enum with a variant per shape.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::Emitter;
use super::code::{Code, Scope, ValueCategory};
use super::docs::code_span;
use super::expr::element_of;
use super::expression::{Precedence, Rust, rust};
use super::names::ident;
use super::unions::members;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::types::{Record, Shape, Tag, Type};

/// Generates the `#[serde(deserialize_with = …)]` attribute for one field of the generated type `name`. Durable
/// mailboxes use this hook to discover the type's schema.
pub(super) fn probe_attribute(name: &Ident) -> TokenStream {
    let function = format!("rt::field_of::<{name}, _, _>");
    quote!(#[serde(deserialize_with = #function)])
}

impl Emitter<'_> {
    /// Generates the Rust struct or enum for a record type, with the `rt::record!` or `rt::shapes!` call that
    /// implements its traits. `defaults` is the clause of that call that lists the default values of fields.
    pub(super) fn record(&self, record: &Record, defaults: &TokenStream) -> TokenStream {
        let id = self
            .types
            .records
            .iter()
            .position(|r| std::ptr::eq(r, record))
            .unwrap_or_default();
        let name = self.record_name(id);
        match &record.shapes[..] {
            [only] => self.record_struct(&name, record, &only.fields, defaults),
            _ => self.record_enum(id, &name, record, defaults),
        }
    }

    fn field_type(&self, record: &Record, field: &Symbol) -> TokenStream {
        self.rust_type(record.fields.get(field).unwrap_or(&Type::Value))
    }

    fn record_struct(
        &self,
        name: &Ident,
        record: &Record,
        fields: &[Symbol],
        defaults: &TokenStream,
    ) -> TokenStream {
        let names: Vec<_> = fields.iter().map(|f| self.field_name(record, f)).collect();
        let keys: Vec<&str> = fields.iter().map(|f| &**f).collect();
        let types: Vec<_> = fields.iter().map(|f| self.field_type(record, f)).collect();
        let attribute = (!fields.is_empty()).then(|| probe_attribute(name));
        let doc = format!(
            " A record {}.",
            code_span(&format!("[{}]", keys.join(", ")))
        );
        quote! {
            #[doc = #doc]
            #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
            #[derive(rt::Serialize, rt::Deserialize)]
            #[serde(crate = "rt::serde")]
            pub struct #name {
                #attribute
                #(pub #names: #types,)*
            }
            rt::record!(#name { #(#names = #keys),* } #defaults);
        }
    }

    fn record_enum(
        &self,
        id: usize,
        name: &Ident,
        record: &Record,
        defaults: &TokenStream,
    ) -> TokenStream {
        let variants: Vec<_> = self.names.record_variants[id]
            .names
            .iter()
            .map(|n| ident(n))
            .collect();
        let shapes = || record.shapes.iter().zip(&variants);
        let first_with_field = record
            .shapes
            .iter()
            .position(|shape| record.stored_fields(shape).next().is_some());
        let declarations = shapes().enumerate().map(|(index, (shape, variant))| {
            let attribute = (Some(index) == first_with_field).then(|| probe_attribute(name));
            let deprecation = self.names.record_variants[id].record_deprecation(index);
            let declaration = self.shape_variant(record, shape, variant, attribute);
            quote!(#deprecation #declaration)
        });
        let macro_entries =
            shapes().map(|(shape, variant)| self.shape_macro_entry(record, shape, variant));
        // A field that no shape has needs no accessor: only code that never runs can read it.
        let existing = record
            .fields
            .iter()
            .filter(|(field, _)| record.may_have_field(field));
        let accessors = existing.map(|(field, t)| self.accessors(record, &variants, field, t));
        let doc = match &record.tag {
            Some(tag) => {
                format!(
                    " A record with several possible shapes, distinguished by the field {}.",
                    code_span(tag)
                )
            }
            None => " A record with several possible sets of fields.".to_owned(),
        };
        quote! {
            #[doc = #doc]
            #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
            #[serde(crate = "rt::serde")]
            pub enum #name {
                #(#declarations),*
            }
            impl #name {
                #(#accessors)*
            }
            rt::shapes!(#name { #(#macro_entries),* } #defaults);
        }
    }

    /// Generates one variant of the enum for a record type. A record type becomes an enum if its values can have
    /// different sets of fields, and `shape` is one such set. `attribute`, if given, is placed on the variant's first
    /// field.
    fn shape_variant(
        &self,
        record: &Record,
        shape: &Shape,
        variant: &Ident,
        attribute: Option<TokenStream>,
    ) -> TokenStream {
        let all: Vec<&str> = shape.fields.iter().map(|f| &**f).collect();
        let doc = format!(" {}", code_span(&format!("[{}]", all.join(", "))));
        let fields = record.stored_fields(shape).map(|f| {
            let name = self.field_name(record, f);
            let t = self.field_type(record, f);
            quote!(#name: #t)
        });
        let fields: Vec<_> = fields.collect();
        let fields = if fields.is_empty() {
            quote!()
        } else {
            quote!({ #attribute #(#fields),* })
        };
        quote!(#[doc = #doc] #variant #fields)
    }

    /// Generates the part of an `rt::shapes!` call that describes one variant of a record enum. It pairs each Rust
    /// field with its name in the model. If the variant fixes the value of the tag field, such as `kind = "vote"`, it
    /// gives that value too.
    fn shape_macro_entry(&self, record: &Record, shape: &Shape, variant: &Ident) -> TokenStream {
        let names = record
            .stored_fields(shape)
            .map(|f| self.field_name(record, f));
        let keys = record.stored_fields(shape).map(|f| &**f);
        let tag = record.tag.as_ref().and_then(|field| {
            let tag = self
                .tag(shape.tag.as_ref()?, record.fields.get(field)?, None)
                .rust;
            let key = &**field;
            Some(quote!(with #key = #tag))
        });
        quote!(#variant { #(#names = #keys),* } #tag)
    }

    /// Generates the accessors for one field of a record enum. They fail at run time for a variant that lacks the
    /// field.
    fn accessors(
        &self,
        record: &Record,
        variants: &[Ident],
        field: &Symbol,
        t: &Type,
    ) -> TokenStream {
        let getter = self.field_name(record, field);
        let setter = ident(&format!("{}_mut", self.names.field(record, field)));
        let t = self.rust_type(t);
        if record.tag.as_ref() == Some(field) {
            let arms = record.shapes.iter().zip(variants).map(|(s, variant)| {
                let field_type = record.fields.get(field).unwrap_or(&Type::Value);
                match &s.tag {
                    Some(tag) => {
                        let value = self.tag(tag, field_type, None).rust;
                        quote!(Self::#variant { .. } => #value)
                    }
                    None => quote!(Self::#variant { #getter, .. } => *#getter),
                }
            });
            let doc = format!(
                " Returns the tag field {}, which identifies the variant.",
                code_span(field)
            );
            return quote! {
                #[doc = #doc]
                #[must_use]
                pub fn #getter(&self) -> #t {
                    match self { #(#arms,)* }
                }
            };
        }
        let with: Vec<_> = record
            .shapes
            .iter()
            .zip(variants)
            .filter(|(s, _)| s.fields.contains(field))
            .map(|(_, v)| v)
            .collect();
        if record.always_has_field(field) {
            return quote!(rt::field!(#getter, #setter, #t, #(#with)|*););
        }
        let key = &**field;
        quote!(rt::some_field!(#getter, #setter, #t, #key, #(#with)|*);)
    }
}

impl Emitter<'_> {
    pub(super) fn record_literal(
        &self,
        fields: &[(Symbol, Expr)],
        ty: &Type,
        e: &Expr,
        s: &Scope,
    ) -> Code {
        let names: Vec<_> = fields.iter().map(|(n, _)| *n).collect();
        let tag = |field: &Symbol| {
            fields
                .iter()
                .find(|(f, _)| f == field)
                .and_then(|(_, e)| self.tag_of(e))
        };
        self.record_of(&names, ty, e, &tag, &|n, t| self.owned(&fields[n].1, t, s))
    }

    /// Generates the expression that constructs a record of type `ty` with the fields `names`.
    ///
    /// The callback `value` generates the value of the n-th field, at the type that it is passed. The callback `tag`
    /// returns a field's value if that is a string or model value known at compile time, which helps to select the enum
    /// variant.
    pub(super) fn record_of(
        &self,
        names: &[Symbol],
        ty: &Type,
        e: &Expr,
        tag: &dyn Fn(&Symbol) -> Option<Tag>,
        value: &dyn Fn(usize, &Type) -> Rust,
    ) -> Code {
        let Type::Record(id) = ty else {
            let field = |(n, name): (usize, &Symbol)| {
                let name = &**name;
                let value = value(n, &Type::Value);
                rust!((#name, #value))
            };
            let fields: Vec<_> = names.iter().enumerate().map(field).collect();
            return Code::owned(rust!(rt::Value::record([#(#fields),*])), Type::Value);
        };
        let record = &self.types.records[*id];
        let mut shape = names.to_vec();
        shape.sort();
        let tag = record.tag.as_ref().and_then(tag);
        let is = |x: &Shape, tag: &Option<Tag>| x.fields == shape && x.tag == *tag;
        let at = record
            .shapes
            .iter()
            .position(|x| is(x, &tag))
            .or(record.shapes.iter().position(|x| is(x, &None)));
        let Some(at) = at else {
            if let Some(code) = self.record_by_tag(names, *id, e, value) {
                return code;
            }
            return self.unsupported_expr(
                e,
                "this record",
                "its inferred type has no variant with these fields",
            );
        };
        let stored: Vec<_> = record.stored_fields(&record.shapes[at]).collect();
        let values: Vec<_> = names
            .iter()
            .enumerate()
            .filter(|(_, name)| stored.contains(name))
            .map(|(n, name)| {
                let ty = record.fields.get(name).cloned().unwrap_or(Type::Value);
                let name = self.field_name(record, name);
                let value = value(n, &ty);
                if value.is_name(&name.to_string()) {
                    value
                } else {
                    rust!(#name: #value)
                }
            })
            .collect();
        let name = self.record_name(*id);
        if record.shapes.len() == 1 {
            return Code::owned(rust!(#name { #(#values),* }), ty.clone());
        }
        let variant = ident(&self.names.record_variants[*id].names[at]);
        let fields = if values.is_empty() {
            rust!()
        } else {
            rust!({ #(#values),* })
        };
        Code::owned(rust!(#name::#variant #fields), ty.clone())
    }

    /// Generates a record whose variant depends on the value that its tag field has at run time. Returns `None` if the
    /// record type `id` has no tagged variant with the fields `names`.
    fn record_by_tag(
        &self,
        names: &[Symbol],
        id: usize,
        e: &Expr,
        value: &dyn Fn(usize, &Type) -> Rust,
    ) -> Option<Code> {
        let record = &self.types.records[id];
        let position = names.iter().position(|name| Some(*name) == record.tag)?;
        let tag_type = &record.fields[&names[position]];
        let ty = Type::Record(id);

        let has_fields = |shape: &&Shape| {
            shape.fields.len() == names.len()
                && names.iter().all(|name| shape.fields.contains(name))
        };
        let arm = |shape: &Shape| {
            let pattern = self.tag(shape.tag.as_ref()?, tag_type, None).rust;
            let variant = self
                .record_of(names, &ty, e, &|_| shape.tag.clone(), value)
                .into_owned();
            Some(rust!(#pattern => #variant))
        };
        let arms: Vec<_> = record
            .shapes
            .iter()
            .filter(has_fields)
            .filter_map(arm)
            .collect();

        let tag = value(position, tag_type).before_block();
        let name = self.record_name(id).to_string();
        let rust = rust!(match #tag { #(#arms,)* other => return Err(rt::of_another_kind(#name, &other).into()) });
        (!arms.is_empty()).then(|| Code::owned(rust.at(Precedence::Block), ty))
    }

    /// Generates nested loops that enumerate the record set `[a : S, b : T]`.
    pub(super) fn record_set(
        &self,
        fields: &[(Symbol, Expr)],
        ty: Type,
        e: &Expr,
        s: &Scope,
    ) -> Code {
        let element = element_of(&ty);
        let items: Vec<_> = (1..=fields.len())
            .map(|n| self.temporaries.item(n))
            .collect();
        let sets: Vec<_> = (1..=fields.len())
            .map(|n| self.temporaries.set(n))
            .collect();
        let mut types = Vec::new();
        let mut lets = Vec::new();
        for ((_, set), name) in fields.iter().zip(&sets) {
            let code = self.code(set, None, s);
            let t = element_of(&code.ty);
            let set = self
                .coerce(code, &Type::Set(Box::new(t.clone())))
                .into_owned();
            lets.push(rust!(let #name = #set;));
            types.push(t);
        }
        let record = self.record_in_set(fields, &types, &element, e).into_owned();
        let collected = &self.temporaries.all;
        let mut body = rust!(#collected.push(#record););
        for (item, set) in items.iter().zip(&sets).rev() {
            body = rust!(for #item in #set.iter() { #body });
        }
        let t = self.rust_type(&element);
        let all = rust!({
            #(#lets)*
            rt::enumerable(&[#(#sets.len()),*])?;
            let mut #collected = Vec::new();
            #body
            #collected.into_iter().collect::<rt::Set<#t>>()
        });
        Code::owned(all.at(Precedence::Block), Type::Set(Box::new(element)))
    }

    /// Generates an `element` of the record set `e`. The temporary items refer to its fields, which have `types`.
    pub(super) fn record_in_set(
        &self,
        fields: &[(Symbol, Expr)],
        types: &[Type],
        element: &Type,
        e: &Expr,
    ) -> Code {
        let record_type = members(element)
            .iter()
            .find(|t| matches!(t, Type::Record(_)))
            .unwrap_or(element);
        let names: Vec<_> = fields.iter().map(|(n, _)| *n).collect();
        let tag = |field: &Symbol| {
            let (_, set) = fields.iter().find(|(name, _)| name == field)?;
            let ExprKind::Set(items) = &set.kind else {
                return None;
            };
            self.tag_of(items.first().filter(|_| items.len() == 1)?)
        };
        let record = self.record_of(&names, record_type, e, &tag, &|n, want| {
            let item = self.temporaries.item(n + 1);
            self.coerce(
                Code::new(rust!(#item), ValueCategory::Ref, types[n].clone()),
                want,
            )
            .into_owned()
        });
        self.coerce(record, element)
    }
}
