//! Native forms of the built-in operators whose TLA+ definitions are slower than their usual complexity.
//!
//! An operator is recognized by its origin, so a user's module of the same name keeps its meaning. The definitions in
//! `front/community` remain the oracle. The other operators there need no entry: the general rules plan them.

use super::build::{function_of, set_of};
use super::terms::as_simple_loop;
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::front::community::built_in_name;
use crate::ir::production::reaches;
use crate::ir::resolved::{Definition, Expr, ExprKind};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

impl Planner<'_> {
    pub(super) fn is_built_in(&self, span: Span) -> bool {
        built_in_name(self.sources.file(span)).is_some()
    }

    /// Returns the native body of `definition`, if it has one for its types.
    pub(super) fn native(&self, definition: &Definition) -> Option<Expr> {
        if self.is_built_in(definition.body.span)
            && self.sources.slice(definition.span) == "IsSorted"
        {
            return self.sortedness(&definition.body);
        }

        // A configuration can replace the body of a built-in operator, or an operator that it uses.
        let model = &self.written.model;
        let is_foreign = |e: &Expr| !self.is_built_in(e.span);
        if !self.is_built_in(definition.span) || reaches(model, &definition.body, &is_foreign) {
            return None;
        }

        let arguments: Vec<_> = definition
            .parameters
            .iter()
            .map(|parameter| self.name(*parameter))
            .collect();
        let types: Vec<_> = arguments.iter().map(|argument| self.ty(argument)).collect();
        let call = |intrinsic, ty| Some(self.intrinsic(intrinsic, arguments.clone(), ty));
        match (self.sources.slice(definition.span), &types[..]) {
            ("SetToSeq", [Type::Set(element)]) => {
                call(Intrinsic::SetToSeq, Type::Seq(element.clone()))
            }
            ("ToBag", [Type::Seq(item) | Type::Function(_, item)]) => {
                call(Intrinsic::ToBag, function_of((**item).clone(), Type::Int))
            }
            ("kSubset", [Type::Int, set @ Type::Set(_)]) => {
                call(Intrinsic::KSubset, set_of(set.clone()))
            }
            ("LongestCommonPrefix", [Type::Set(sequence)])
                if matches!(**sequence, Type::Seq(_)) =>
            {
                call(Intrinsic::LongestCommonPrefix, (**sequence).clone())
            }
            ("CommonPrefixes", [Type::Set(sequence)]) if matches!(**sequence, Type::Seq(_)) => {
                Some(self.common_prefixes(&arguments[0], sequence))
            }
            ("FlattenSeq", [Type::Seq(part)]) => {
                let flat @ Type::Seq(_) = self.ty(&definition.body) else {
                    return None;
                };
                let parts = self.cast(arguments[0].clone(), &Type::Seq(flat.clone().into()));
                self.holds(&flat, part)
                    .then(|| self.intrinsic(Intrinsic::FlattenSeq, vec![parts], flat))
            }
            ("BagAdd", [Type::Function(..), _]) => {
                let ty @ Type::Function(..) = self.ty(&definition.body) else {
                    return None;
                };
                let copies = self.apply(
                    Op::CopiesIn,
                    vec![arguments[1].clone(), arguments[0].clone()],
                    Type::Int,
                );
                let entry = vec![
                    arguments[1].clone(),
                    self.infix(copies, Op::Plus, self.integer(1)),
                ];
                let entry = self.apply(Op::Single, entry, function_of(types[1].clone(), Type::Int));
                Some(self.apply(Op::Merge, vec![entry, arguments[0].clone()], ty))
            }
            ("IsInjective", [_]) => {
                let domain = self.domain(&arguments[0])?;
                let range = self.entries(&arguments[0], domain.clone(), &|_, value| value)?;
                Some(self.test(self.cardinality(range), Op::Equal, self.cardinality(domain)))
            }
            ("AntiFunction", [_]) => {
                let (key, value) = self.entry_types(&arguments[0])?;
                let pairs = self.inverted(&arguments[0], self.domain(&arguments[0])?)?;
                Some(self.intrinsic(Intrinsic::FromPairs, vec![pairs], function_of(value, key)))
            }
            ("Inverse", [_, Type::Set(_), Type::Set(_)]) => {
                self.inverse(&arguments, &definition.body)
            }
            _ => None,
        }
    }

    /// Plans `CommonPrefixes(sequences)` as the prefixes of the longest one.
    fn common_prefixes(&self, sequences: &Expr, ty: &Type) -> Expr {
        let mut definitions = Vec::new();
        let longest = self.intrinsic(
            Intrinsic::LongestCommonPrefix,
            vec![sequences.clone()],
            ty.clone(),
        );
        let longest = self.define("longest", longest, &mut definitions);

        let length = self.declare("length", Type::Int);
        let limits = vec![
            self.integer(0),
            self.apply(Op::Len, vec![longest.clone()], Type::Int),
        ];
        let prefix = self.apply(
            Op::SubSeq,
            vec![longest, self.integer(1), self.name(length)],
            ty.clone(),
        );
        let prefixes = self.image(
            length,
            self.apply(Op::Range, limits, set_of(Type::Int)),
            prefix,
        );
        self.branch(
            self.is_inhabited(sequences.clone()),
            self.let_in(definitions, prefixes),
            sequences.clone(),
        )
    }

    /// Plans `IsSorted(q, Before)` as a comparison of neighbours, if `Before` is an order and therefore transitive.
    fn sortedness(&self, written: &Expr) -> Option<Expr> {
        let (later, positions, all_earlier) = as_simple_loop(written)?;
        let (earlier, _, relation) = as_simple_loop(all_earlier)?;
        let order = self.order(relation, earlier, later, &[])?;

        let previous = self.infix(self.name(later), Op::Minus, self.integer(1));
        let test = self.substituted(relation, earlier, &previous);
        (order.is_strict && self.is_pure(relation))
            .then(|| self.quantified(Quantifier::ForAll, later, positions.clone(), test))
    }

    /// Returns the set of `element(key, function[key])` for all `keys`.
    fn entries(
        &self,
        function: &Expr,
        keys: Expr,
        element: &dyn Fn(Expr, Expr) -> Expr,
    ) -> Option<Expr> {
        let key = self.declare("key", self.element_type(&keys)?);
        let value = self.index(function, self.name(key), self.entry_types(function)?.1);
        Some(self.image(key, keys, element(self.name(key), value)))
    }

    /// Returns `{<<function[key], key>> : key \in keys}`.
    fn inverted(&self, function: &Expr, keys: Expr) -> Option<Expr> {
        self.entries(function, keys, &|key, value| self.tuple(vec![value, key]))
    }

    /// Plans `Inverse(f, S, T)` as lookups among the inverted entries.
    fn inverse(&self, arguments: &[Expr], written: &Expr) -> Option<Expr> {
        let [function, sources, targets] = arguments else {
            return None;
        };
        let ExprKind::Let(range, _) = &written.kind else {
            return None;
        };
        let mut definitions = range.clone();
        let pairs = self.define(
            "pairs",
            self.inverted(function, sources.clone())?,
            &mut definitions,
        );

        let target = self.declare("target", self.element_type(targets)?);
        let source = self.declare("source", self.element_type(sources)?);
        let pair = self.declare("pair", self.element_type(&pairs)?);
        let has_target = self.test(
            self.items(&self.name(pair))?.remove(0),
            Op::Equal,
            self.name(target),
        );
        let preimage = self.items(&self.choose(pair, pairs, has_target))?.remove(1);
        let is_missed = self.test(
            self.name(target),
            Op::NotIn,
            self.name(range.first()?.bound),
        );
        let value = self.branch(
            is_missed,
            self.choose(source, sources.clone(), self.boolean(true)),
            preimage,
        );

        // The definition stops at the first preimage, so `f` may be undefined for later elements of `S`.
        let ty = function_of(self.bound_type(target), self.bound_type(source));
        let planned = self.let_in(
            definitions,
            self.function(target, targets.clone(), value, ty),
        );
        Some(self.or_else(planned, self.copy(written)))
    }
}
