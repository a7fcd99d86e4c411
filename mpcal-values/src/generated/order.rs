//! The order of two different variants of a generated enum.
//!
//! It is that of their [`Value`]s. Converting them would cost the size of their collections at each step of a search.

use std::any::Any;
use std::cmp::Ordering;
use std::sync::OnceLock;

use crate::{Data, Schema, Seq, Set, Value};

/// A field or a payload of any type.
pub trait Operand: Any {
    /// Compares this value with `other`, or returns `None` if that has another type.
    fn compare_typed(&self, other: &dyn Any) -> Option<Ordering>;

    /// Converts this value.
    fn to_dynamic(&self) -> Value;
}

impl<T: Data> Operand for T {
    fn compare_typed(&self, other: &dyn Any) -> Option<Ordering> {
        Some(self.cmp(other.downcast_ref()?))
    }

    fn to_dynamic(&self) -> Value {
        self.to_value()
    }
}

/// The names and values of a record's fields, in any order.
pub type Fields<'r> = [(&'static str, &'r dyn Operand)];

/// Compares two records: by the number of their fields, and then field by field, name before value.
pub fn compare_records(left: &mut Fields<'_>, right: &mut Fields<'_>) -> Ordering {
    if left.len() != right.len() {
        return left.len().cmp(&right.len());
    }
    left.sort_unstable_by_key(|(name, _)| *name);
    right.sort_unstable_by_key(|(name, _)| *name);

    for (&(left_name, left), &(right_name, right)) in left.iter().zip(right.iter()) {
        let order = left_name.cmp(right_name).then_with(|| {
            let typed = left.compare_typed(right);
            typed.unwrap_or_else(|| left.to_dynamic().cmp(&right.to_dynamic()))
        });
        if order.is_ne() {
            return order;
        }
    }
    Ordering::Equal
}

/// Returns a scalar itself, and otherwise an empty value of the same kind. If two stand-ins differ, they are ordered
/// like their values. Returns `None` if the type does not determine the kind. `schema` caches that of `T`.
pub fn stand_in<T: Data>(value: &T, schema: &OnceLock<Option<Schema>>) -> Option<Value> {
    let is_record = |schema: &Schema| matches!(schema, Schema::Record(..));
    match schema.get_or_init(T::schema).as_ref()? {
        Schema::Bool | Schema::Int | Schema::Str | Schema::Model => Some(value.to_value()),
        Schema::Set(_) => Some(Value::Set(Set::new())),
        Schema::Seq(_) | Schema::Function(_) | Schema::Tuple(_) | Schema::Record(..) => {
            Some(Value::Seq(Seq::new()))
        }
        Schema::OneOf(variants) if variants.iter().all(is_record) => Some(Value::Seq(Seq::new())),
        Schema::OneOf(_) if value.ordinal().is_some() => Some(value.to_value()),
        Schema::Value | Schema::OneOf(_) | Schema::Constant(_) => None,
    }
}

#[cfg(test)]
#[allow(unused, unreachable_pub, reason = "the macros suit any enum")]
mod tests {
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::Str;
    use crate::persistent::visits::visit_count;

    #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    enum Message {
        Vote { term: i64 },
        Ask { term: i64 },
        Append { log: Seq<i64>, term: i64 },
        Offer { amount: i64, term: i64 },
        Order { amount: i64, term: i64 },
    }
    crate::__shapes!(Message {
        Vote { term = "term" } with "kind" = Str::literal("vote"),
        Ask { term = "term" } with "kind" = Str::literal("ask"),
        Append { log = "log", term = "term" } with "kind" = Str::literal("append"),
        Offer { amount = "amount", term = "term" } with "kind" = Str::literal("offer"),
        Order { amount = "amount", term = "term" } with "kind" = Str::literal("order")
    });

    #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    enum Mixed {
        Message(Message),
        Set(Set<i64>),
        Int(i64),
    }
    crate::__kinds!(Mixed {
        Message(Message) = message, message_mut,
        Set(Set<i64>) = set, set_mut,
        Int(i64) = int, int_mut
    });

    #[test]
    fn variants_compare_like_their_values_without_visiting_collections() {
        let log: Seq<i64> = (0..1_000).collect();
        let mut values = vec![Mixed::Int(3), Mixed::Set((0..1_000).collect())];
        for (amount, term) in [(1, 2), (2, 1)] {
            let log = log.clone();
            let messages = [
                Message::Vote { term },
                Message::Ask { term },
                Message::Append { log, term },
                Message::Offer { amount, term },
                Message::Order { amount, term },
            ];
            values.extend(messages.map(Mixed::Message));
        }

        for left in &values {
            for right in &values {
                let expected = left.to_value().cmp(&right.to_value());
                let before = visit_count();
                assert_eq!(left.cmp(right), expected);
                assert!(visit_count() - before < 500);
            }
        }
    }
}
