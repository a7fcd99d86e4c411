//! Records used as functions, and functions written as records or tuples, without the dynamic `Value`.
//!
//! `DOMAIN r`, `r[key]` and `r @@ s` are a `match` on the variants of a record. A record or tuple whose
//! type is a function is built as one.

use proc_macro2::Literal;

use super::Emitter;
use super::code::{Code, Scope, ValueCategory};
use super::expr::element_of;
use super::expression::{Precedence, Rust, rust};
use super::names::ident;
use super::unions::{match_on, members};
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{Binding, Expr, ExprKind};
use crate::ir::types::{Shape, Tag, Type};

impl Emitter<'_> {
    /// Generates `e` if it is one of these forms. Returns `None` where the general code applies.
    pub(super) fn typed_form(&self, e: &Expr, s: &Scope) -> Option<Code> {
        match (&e.kind, self.types.of(e.id)) {
            (ExprKind::Tuple(items), Type::Function(key, value)) => {
                let indices = (1..)
                    .map(Literal::i64_suffixed)
                    .map(|n| Code::owned(rust!(#n), Type::Int));
                Some(self.function_literal(indices.zip(items), key, value, s))
            }
            (ExprKind::Record(fields), Type::Function(key, value)) => {
                let entries = fields
                    .iter()
                    .map(|(name, value)| (self.field_key(*name), value));
                Some(self.function_literal(entries, key, value, s))
            }
            (ExprKind::Builtin(op, entry), Type::Function(key, value)) if op.id == Op::Single => {
                let argument = self.by_ref(&entry[0], key, s);
                let result = self.by_ref(&entry[1], value, s);
                Some(Code::owned(
                    rust!(rt::single(#argument, #result)),
                    self.type_of(e),
                ))
            }
            (ExprKind::Function(bindings, body), Type::Function(key, value)) => {
                // The function may share its type with others, whose keys are not such tuples.
                let tuple = self.tuple_key(bindings).filter(|tuple| *tuple != **key)?;
                let function = self.value_loop("function", bindings, body, value, s);
                let built = Code::owned(function, Type::Function(Box::new(tuple), value.clone()));
                Some(self.coerce(built, self.types.of(e.id)))
            }
            (ExprKind::Field(base, name), _) => {
                let function = self
                    .indexable(base)
                    .filter(|t| matches!(t, Type::Function(..)))?;
                let key = Expr {
                    id: base.id,
                    kind: ExprKind::Str(*name),
                    span: e.span,
                };
                Some(self.index_of_code(self.code_as(base, function, s), &key, s))
            }
            (ExprKind::Index(base, key), ty) if !matches!(key.kind, ExprKind::Str(_)) => {
                Some(self.computed_field(self.record_operand(base, s)?, key, ty, s))
            }
            (ExprKind::Builtin(op, operands), ty) => {
                self.typed_operator(op.id, operands, (e, ty), s)
            }
            (_, _) => None,
        }
    }

    fn typed_operator(
        &self,
        op: Op,
        operands: &[Expr],
        (e, ty): (&Expr, &Type),
        s: &Scope,
    ) -> Option<Code> {
        let test = match (op, operands) {
            (Op::Domain, [base]) => return self.typed_domain(base, ty, s),
            (Op::Merge, [left, right]) if matches!(ty, Type::Record(_)) => {
                return Some(self.merged_record(
                    [
                        self.record_operand(left, s)?,
                        self.record_operand(right, s)?,
                    ],
                    e,
                ));
            }
            (Op::In | Op::NotIn, [name, set]) => self.has_field(name, set, s)?,
            (Op::Equal | Op::NotEqual, [a, b]) => self
                .constant_test(a, b, s)
                .or_else(|| self.constant_test(b, a, s))?,
            (_, _) => return None,
        };
        Some(Code::owned(
            test.negated_if(matches!(op, Op::NotIn | Op::NotEqual)),
            Type::Bool,
        ))
    }

    /// Returns the record or function type among the alternatives of `e`, if there is exactly one.
    fn indexable(&self, e: &Expr) -> Option<&Type> {
        let kinds = members(self.types.of(e.id));
        let at = Self::indexable_kind(kinds, true)?;
        (Self::indexable_kind(kinds, false) == Some(at)).then(|| &kinds[at])
    }

    /// Returns the type of the keys that `bindings` produce, or `None` if they bind a single name.
    fn tuple_key(&self, bindings: &[Binding]) -> Option<Type> {
        let mut items = Vec::new();
        for binding in bindings {
            let count = if binding.tuple {
                1
            } else {
                binding.names.len()
            };
            items.extend(std::iter::repeat_n(self.element_type(binding), count));
        }

        if items.len() > 1 {
            return Some(Type::Tuple(items));
        }
        items.pop().filter(|_| bindings[0].tuple)
    }

    /// Generates `Len(f)` for a function on integers. Returns `None` for any other call.
    pub(super) fn function_length(&self, op: Op, operands: &[Expr], s: &Scope) -> Option<Code> {
        let operand = operands.first().filter(|_| op == Op::Len)?;
        let ty = self
            .indexable(operand)
            .filter(|t| matches!(t, Type::Function(key, _) if **key == Type::Int))?;
        let function = self.code_as(operand, ty, s).into_ref();
        Some(Code::owned(
            rust!(rt::function_len(#function)).tried(),
            Type::Int,
        ))
    }

    fn code_as(&self, e: &Expr, ty: &Type, s: &Scope) -> Code {
        self.coerce(self.code(e, None, s), ty)
    }

    /// Generates `e` as a record, and returns it with the index of its type.
    fn record_operand(&self, e: &Expr, s: &Scope) -> Option<(Code, usize)> {
        let ty @ Type::Record(id) = self.indexable(e)? else {
            return None;
        };
        Some((self.code_as(e, ty, s), *id))
    }

    fn field_key(&self, name: Symbol) -> Code {
        self.tag(&Tag::Str(name), &Type::Str, None)
    }

    fn function_literal<'e>(
        &self,
        entries: impl Iterator<Item = (Code, &'e Expr)>,
        key: &Type,
        value: &Type,
        s: &Scope,
    ) -> Code {
        let entry = |(argument, result)| {
            let argument = self.coerce(argument, key).into_owned();
            let result = self.owned(result, value, s);
            rust!((#argument, #result))
        };
        let entries: Vec<_> = entries.map(entry).collect();

        let ty = Type::Function(Box::new(key.clone()), Box::new(value.clone()));
        let [key, value] = [key, value].map(|t| self.rust_type(t));
        let constructor = if entries.is_empty() {
            rust!(new())
        } else {
            rust!(from_iter([#(#entries),*]))
        };
        Code::owned(rust!(rt::Function::<#key, #value>::#constructor), ty)
    }

    /// Returns each variant of the record type `id`, with a pattern that matches it.
    fn shape_patterns(&self, id: usize) -> Vec<(&Shape, Rust)> {
        let name = self.record_name(id);
        let shapes = &self.types.records[id].shapes;
        let pattern = |variant: &String| {
            let variant = ident(variant);
            if shapes.len() == 1 {
                rust!(#name { .. })
            } else {
                rust!(#name::#variant { .. })
            }
        };
        shapes
            .iter()
            .zip(self.names.record_variants[id].names.iter().map(pattern))
            .collect()
    }

    /// Generates `DOMAIN base` for a record, a tuple, or a function that may be a placeholder.
    fn typed_domain(&self, base: &Expr, ty: &Type, s: &Scope) -> Option<Code> {
        if let Some((record, id)) = self.record_operand(base, s) {
            let element = element_of(ty);
            let element_type = self.rust_type(&element);
            let arm = |(shape, pattern): (&Shape, Rust)| {
                let key = |name: &Symbol| self.coerce(self.field_key(*name), &element).into_owned();
                let keys: Vec<_> = shape.fields.iter().map(key).collect();
                rust!(#pattern => rt::Set::<#element_type>::from([#(#keys),*]))
            };
            let arms: Vec<_> = self.shape_patterns(id).into_iter().map(arm).collect();
            return Some(Code::owned(
                match_on(record, &arms),
                Type::Set(Box::new(element)),
            ));
        }

        let member = self.indexable(base)?;
        let function = self.code_as(base, member, s).into_ref();
        let (domain, key) = if let Type::Function(key, _) = member {
            (rust!(rt::domain(#function)), (**key).clone())
        } else if let Type::Tuple(items) = member {
            let length = Literal::usize_unsuffixed(items.len());
            (
                Rust::block(
                    &[rust!(let _ = #function;)],
                    rust!(rt::Set::<i64>::from_iter(1..=#length)),
                ),
                Type::Int,
            )
        } else {
            (rust!(rt::seq_domain(#function)), Type::Int)
        };
        Some(Code::owned(domain, Type::Set(Box::new(key))))
    }

    /// Generates `"name" \in DOMAIN record`.
    fn has_field(&self, name: &Expr, set: &Expr, s: &Scope) -> Option<Rust> {
        let (Tag::Str(name), ExprKind::Builtin(op, operands)) = (self.tag_of(name)?, &set.kind)
        else {
            return None;
        };
        let (record, id) =
            self.record_operand(operands.first().filter(|_| op.id == Op::Domain)?, s)?;

        let arm = |(shape, pattern): (&Shape, Rust)| {
            let has_field = shape.fields.contains(&name);
            rust!(#pattern => #has_field)
        };
        let arms: Vec<_> = self.shape_patterns(id).into_iter().map(arm).collect();
        Some(match_on(record, &arms))
    }

    /// Generates `record[key]` as a `match` on the key.
    fn computed_field(
        &self,
        (record, id): (Code, usize),
        key: &Expr,
        ty: &Type,
        s: &Scope,
    ) -> Code {
        let definition = &self.types.records[id];
        let arm = |name: &Symbol| {
            let record = Code::new(rust!(record), ValueCategory::Ref, Type::Record(id));
            let value = self
                .coerce(self.field_of(record, id, name), ty)
                .into_owned();
            let name = &**name;
            rust!((record, #name) => #value)
        };
        let arms: Vec<_> = definition
            .fields
            .keys()
            .filter(|name| definition.may_have_field(name))
            .map(arm)
            .collect();

        let record = record.into_ref();
        let key = self.code_as(key, &Type::Str, s).into_receiver();
        let lookup =
            rust!(match (#record, #key.as_str()) { #(#arms,)* (_, other) => rt::no_field(other)? });
        Code::owned(lookup.at(Precedence::Block), ty.clone())
    }

    /// Generates `e`, which is `left @@ right`, with one arm for each pair of their variants.
    fn merged_record(
        &self,
        [(left, left_id), (right, right_id)]: [(Code, usize); 2],
        e: &Expr,
    ) -> Code {
        let ty = self.type_of(e);
        let mut arms = Vec::new();
        for (left_shape, left_pattern) in self.shape_patterns(left_id) {
            for (right_shape, right_pattern) in self.shape_patterns(right_id) {
                let source = |name: &Symbol| match left_shape.fields.contains(name) {
                    true => (rust!(left), left_id, left_shape),
                    false => (rust!(right), right_id, right_shape),
                };
                let mut names = [&left_shape.fields[..], &right_shape.fields[..]].concat();
                names.sort();
                names.dedup();

                let tag = |name: &Symbol| {
                    let (_, id, shape) = source(name);
                    shape
                        .tag
                        .clone()
                        .filter(|_| self.types.records[id].tag == Some(*name))
                };
                let merged = self.record_of(&names, &ty, e, &tag, &|at, want| {
                    let (local, id, _) = source(&names[at]);
                    let record = Code::new(local, ValueCategory::Ref, Type::Record(id));
                    self.coerce(self.field_of(record, id, &names[at]), want)
                        .into_owned()
                });
                let merged = merged.into_owned();
                arms.push(rust!((left @ #left_pattern, right @ #right_pattern) => #merged));
            }
        }

        let [left, right] = [left, right].map(Code::into_ref);
        Code::owned(
            rust!(match (#left, #right) { #(#arms,)* }).at(Precedence::Block),
            ty,
        )
    }
}
