//! The test for whether two uses of an operator can share one signature without changing a generated type.
//!
//! A record or enum is *declared* if it is part of the type of a variable, parameter or constant. Any other one belongs
//! to an intermediate value, such as a literal argument, and may take on the type of another use.

use std::collections::BTreeSet;

use crate::ir::types::{Record, Type};
use crate::middle::infer::Types;

/// The depth to which the fields of records are compared.
const MAX_DEPTH: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum NominalType {
    Record(usize),
    Enum(usize),
}

pub(super) struct Conflicts<'t> {
    records: &'t [Record],
    declared: BTreeSet<NominalType>,
}

impl<'t> Conflicts<'t> {
    pub(super) fn new(types: &'t Types) -> Self {
        let written = types.refs.values().map(|parameter| &parameter.write);
        let declarations = types
            .variables
            .iter()
            .chain(&types.constants)
            .chain(written)
            .collect();
        Self {
            records: &types.records,
            declared: nominal_types(&types.records, declarations),
        }
    }

    /// Returns the number of declared records and enums in `types`.
    pub(super) fn declared_count(&self, types: &[&Type]) -> usize {
        nominal_types(self.records, types.to_vec())
            .intersection(&self.declared)
            .count()
    }

    /// Returns `true` if a location that holds both types would merge two declared types, or add a variant to a record.
    pub(super) fn between(&self, a: &Type, b: &Type) -> bool {
        self.within(a, b, MAX_DEPTH)
    }

    /// Returns `true` if two types differ in more than the identity of their records. Sharing
    /// an operator would then widen the collections of its callers.
    pub(super) fn differ(&self, a: &Type, b: &Type) -> bool {
        self.differ_within(a, b, MAX_DEPTH)
    }

    fn differ_within(&self, a: &Type, b: &Type, depth: usize) -> bool {
        if a == b || depth == 0 {
            return a != b;
        }

        let differ = |a: &Type, b: &Type| self.differ_within(a, b, depth - 1);
        match (a, b) {
            (Type::Record(left), Type::Record(right)) => {
                let [left, right] = [left, right].map(|id| &self.records[*id].fields);
                left.iter()
                    .any(|(name, a)| right.get(name).is_some_and(|b| differ(a, b)))
            }
            (Type::Function(k, v), Type::Function(l, w)) => differ(k, l) || differ(v, w),
            (Type::Set(a), Type::Set(b)) | (Type::Seq(a), Type::Seq(b)) => differ(a, b),
            (Type::Tuple(left), Type::Tuple(right)) if left.len() == right.len() => {
                left.iter().zip(right).any(|(a, b)| differ(a, b))
            }
            (_, _) => true,
        }
    }

    fn within(&self, a: &Type, b: &Type, depth: usize) -> bool {
        if a == b || depth == 0 {
            return false;
        }

        let is_same_kind = matches!(a, Type::Record(_)) == matches!(b, Type::Record(_));
        if is_same_kind
            && nominal_type(a) != nominal_type(b)
            && self.is_declared(a)
            && self.is_declared(b)
        {
            return true;
        }

        let conflict = |a: &Type, b: &Type| self.within(a, b, depth);
        match (a, b) {
            (Type::Record(left), Type::Record(right)) => {
                let [left, right] = [left, right].map(|id| &self.records[*id]);
                let fits = (covers(left, right) && !self.is_declared(b))
                    || (covers(right, left) && !self.is_declared(a));
                let mut common = left
                    .fields
                    .iter()
                    .filter_map(|(name, t)| Some((t, right.fields.get(name)?)));
                !fits || common.any(|(a, b)| self.within(a, b, depth - 1))
            }
            (union @ (Type::Optional(..) | Type::Kinds(..)), other)
            | (other, union @ (Type::Optional(..) | Type::Kinds(..))) => {
                elements(union).iter().any(|member| conflict(member, other))
            }
            (Type::Function(k, v), Type::Function(l, w)) => conflict(k, l) || conflict(v, w),
            (Type::Tuple(left), Type::Tuple(right)) if left.len() == right.len() => {
                left.iter().zip(right).any(|(a, b)| conflict(a, b))
            }
            (Type::Str, tags @ Type::Enum(_)) | (tags @ Type::Enum(_), Type::Str) => {
                self.is_declared(tags)
            }
            _ => elements(a)
                .iter()
                .any(|a| elements(b).iter().any(|b| conflict(a, b))),
        }
    }

    fn is_declared(&self, t: &Type) -> bool {
        nominal_type(t).is_some_and(|nominal| self.declared.contains(&nominal))
    }
}

/// Returns `true` if `record` has a variant with the fields of each variant of `other`.
fn covers(record: &Record, other: &Record) -> bool {
    other.shapes.iter().all(|shape| {
        record
            .shapes
            .iter()
            .any(|candidate| candidate.fields == shape.fields)
    })
}

fn nominal_type(t: &Type) -> Option<NominalType> {
    match t {
        Type::Record(id) => Some(NominalType::Record(*id)),
        Type::Enum(id) | Type::Optional(id, _) => Some(NominalType::Enum(*id)),
        Type::Bool | Type::Int | Type::Str | Type::Atom | Type::Opaque(_) | Type::Value => None,
        Type::Set(_) | Type::Seq(_) | Type::Tuple(_) | Type::Function(..) | Type::Kinds(..) => None,
    }
}

/// Returns the types of a collection's values, or of a union's members.
fn elements(t: &Type) -> &[Type] {
    match t {
        Type::Set(t) | Type::Seq(t) | Type::Optional(_, t) | Type::Function(_, t) => {
            std::slice::from_ref(t)
        }
        Type::Tuple(items) | Type::Kinds(_, items) => items,
        Type::Bool | Type::Int | Type::Str | Type::Atom | Type::Opaque(_) | Type::Value => &[],
        Type::Enum(_) | Type::Record(_) => &[],
    }
}

fn nominal_types<'t>(records: &'t [Record], mut pending: Vec<&'t Type>) -> BTreeSet<NominalType> {
    let mut found = BTreeSet::new();
    while let Some(t) = pending.pop() {
        if nominal_type(t).is_some_and(|nominal| !found.insert(nominal)) {
            continue;
        }

        pending.extend(elements(t));
        if let Type::Record(id) = t {
            pending.extend(records[*id].fields.values());
        } else if let Type::Function(key, _) = t {
            pending.push(key);
        }
    }
    found
}
