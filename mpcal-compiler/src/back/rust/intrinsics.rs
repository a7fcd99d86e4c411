//! Code generation for the planner's [intrinsics](Intrinsic).

use super::Emitter;
use super::code::{Code, Scope};
use super::comparison::membership_in_either;
use super::expr::element_of;
use super::expression::{Precedence, Rust, TemplatePart, rust};
use super::names::ident;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::types::Type;
use crate::middle::plan::Intrinsic;
use crate::middle::plan::terms::children;

impl Emitter<'_> {
    /// Generates `e`, which applies `intrinsic` to `operands`.
    pub(super) fn intrinsic(
        &self,
        intrinsic: Intrinsic,
        operands: &[Expr],
        e: &Expr,
        scope: &Scope,
    ) -> Code {
        let ty = self.type_of(e);
        let call = |name: &str, parameter: Type| {
            let function = ident(name);
            let argument = self.by_ref(&operands[0], &parameter, scope);
            rust!(rt::#function(#argument))
        };
        let (key, value) = match ty.clone() {
            Type::Function(key, value) => (key, value),
            Type::Seq(item) => (Type::Int.into(), item),
            other => (element_of(&other).into(), Type::Value.into()),
        };

        let rust = match intrinsic {
            Intrinsic::Cast | Intrinsic::Reversed => {
                return self.coerce(self.code(&operands[0], Some(&ty), scope), &ty);
            }
            Intrinsic::Try => {
                let plan = self.owned(&operands[0], &ty, scope);
                if !plan.fails() {
                    return Code::owned(plan, ty);
                }
                let fallback = self.owned(&operands[1], &ty, scope);
                let [plan, fallback] =
                    [plan, fallback].map(|value| value.closure(&rust!(), &self.rust_type(&ty)));
                rust!(rt::or_else(#plan, #fallback)).tried()
            }
            Intrinsic::Either => membership_in_either(
                self.condition(&operands[0], scope),
                self.condition(&operands[1], scope),
            ),
            Intrinsic::Has => self.lookup(
                "has_key",
                &operands[0],
                self.keyed(&operands[1], scope),
                scope,
            ),
            Intrinsic::HasFields => self.has_fields(&operands[0], &operands[1], scope),
            Intrinsic::Common => {
                let first = self.keyed(&operands[0], scope);
                let ty = Type::Set(first.element.into());
                let first = first.collection.into_ref();
                let second = self.keyed(&operands[1], scope).collection.into_ref();
                return Code::owned(rust!(rt::common_keys(#first, #second)), ty);
            }
            Intrinsic::Within | Intrinsic::Among | Intrinsic::Indexed => {
                let scan = self.scan(e, &key, true, scope);
                rust!(#scan.filter(|_| Ok(true))).tried()
            }
            Intrinsic::Lowest => rust!(i64::MIN),
            Intrinsic::Highest => rust!(i64::MAX),
            Intrinsic::IsSmaller => {
                let element = element_of(self.types.of(operands[0].id));
                let [first, second] =
                    [0, 1].map(|position| self.scan(&operands[position], &element, false, scope));
                rust!(#first.is_shorter_than(#second))
            }
            Intrinsic::Fold => {
                let ExprKind::Lambda(names, next) = &operands[2].kind else {
                    unreachable!("the step of a fold is a `LAMBDA`")
                };
                return self.fold(&operands[0], &operands[1], names, next, scope);
            }
            Intrinsic::Descending => self.owned(&operands[0], &ty, scope).negated(),
            Intrinsic::Least => unreachable!("a ranking is generated with its `CHOOSE`"),
            Intrinsic::From | Intrinsic::UpTo => {
                unreachable!("a bound is generated with its index")
            }
            Intrinsic::Without => {
                let function = self.owned(&operands[0], &ty, scope);
                self.without_keys(&function, &operands[1], &key, scope)
            }
            Intrinsic::Patch => {
                let sequence = self.owned(&operands[0], &ty, scope);
                let items = self.by_ref(&operands[1], &Type::Function(key, value), scope);
                rust!(rt::with_items(#sequence, #items)).tried()
            }
            Intrinsic::MergeSort => return self.seq_with(&ident("merge_sort"), 2, operands, scope),
            Intrinsic::SetToSeq => call("set_to_seq", Type::Set(value)),
            Intrinsic::FlattenSeq => call("flatten_seq", Type::Seq(ty.clone().into())),
            Intrinsic::ToBag => {
                let values = self.code(&operands[0], None, scope);
                let values = self.coerce(values, &self.type_of(&operands[0]));
                let method = ident(if matches!(values.ty, Type::Seq(_)) {
                    "iter"
                } else {
                    "values"
                });
                let values = values.into_receiver();
                rust!(rt::to_bag(#values.#method()))
            }
            Intrinsic::LongestCommonPrefix => {
                call("longest_common_prefix", Type::Set(ty.clone().into())).tried()
            }
            Intrinsic::FromPairs => call(
                "from_pairs",
                Type::Set(Type::Tuple(vec![*key, *value]).into()),
            )
            .tried(),
            Intrinsic::KSubset => {
                let size = self.owned(&operands[0], &Type::Int, scope);
                let set = self.by_ref(&operands[1], &key, scope);
                rust!(rt::k_subset(#size, #set)).tried()
            }
        };
        Code::owned(rust, ty)
    }

    /// Generates a test that `record` is one of the variants whose fields are `names`.
    fn has_fields(&self, record: &Expr, names: &Expr, scope: &Scope) -> Rust {
        let ty @ Type::Record(id) = self.type_of(record) else {
            unreachable!("only a record is tested for its fields")
        };
        let fields: Vec<_> = children(names)
            .into_iter()
            .filter_map(|name| Some(*self.tag_of(name)?.text()))
            .collect();
        let name = self.record_name(id);
        let patterns: Vec<_> = std::iter::zip(
            &self.types.records[id].shapes,
            &self.names.record_variants[id].names,
        )
        .filter(|(shape, _)| shape.fields == fields)
        .map(|(shape, variant)| {
            let variant = ident(variant);
            let rest = self.types.records[id]
                .stored_fields(shape)
                .next()
                .map(|_| rust!({ .. }));
            rust!(#name::#variant #rest)
        })
        .collect();

        let record = self.by_ref(record, &ty, scope).before_block();
        rust!(match #record { #(#patterns)|* => true, _ => false }).at(Precedence::Block)
    }
}
