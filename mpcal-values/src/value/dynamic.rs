//! [`Value`], the dynamically typed representation of TLA+ values, with TLC's equality and ordering.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::collections::HashMap;

use serde::{Deserialize, Deserializer, Serialize};

use super::field_index::FieldIndex;
use super::nesting::{nested, serialize_collection};
use crate::{Eval, Function, Seq, Set, Str, abridged, fail};

/// A dynamically typed TLA+ value, in canonical form.
///
/// A function whose domain is `1..n` is always a [`Value::Seq`]. Every other function, including a record, is a
/// [`Value::Function`]. Structural equality therefore matches TLA+, where `<<1, 2>> = [i \in 1..2 |-> i]`. Use
/// [`Value::function`] to get the canonical form of a function.
///
/// `Display` prints the value in TLA+ notation.
///
/// # Examples
///
/// ```
/// use mpcal_values::{Function, Value};
///
/// let message = Value::record([("from", Value::Int(1)), ("urgent", Value::Bool(true))]);
/// assert_eq!(message.field("from"), Ok(&Value::Int(1)));
/// assert_eq!(message.to_string(), "[from |-> 1, urgent |-> TRUE]");
///
/// // A function with the domain 1..2 is a sequence.
/// let squares: Function<Value, Value> = (1..=2).map(|i| (Value::Int(i), Value::Int(i * i))).collect();
/// assert_eq!(Value::function(squares).to_string(), "<<1, 4>>");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub enum Value {
    /// A boolean: `TRUE` or `FALSE`.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A string.
    Str(Str),
    /// A TLC model value: an opaque named constant that is equal only to itself.
    Model(#[serde(with = "super::opaque::name")] Str),
    /// A set.
    Set(#[serde(serialize_with = "serialize_collection")] Set<Value>),
    /// A function with domain `1..n`: a tuple or sequence.
    Seq(#[serde(serialize_with = "serialize_collection")] Seq<Value>),
    /// A function whose domain is not `1..n`. A record is a function whose domain consists of strings.
    Function(#[serde(serialize_with = "serialize_collection")] Function<Value, Value>),
}

/// The pointer identity of a collection, returned by [`Value::address`].
///
/// If two collections have the same address and both are still alive, they are equal. The converse does not hold: equal
/// collections may have different addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Address(u8, [usize; 2], [usize; 3]);

thread_local! {
    /// The index of each list of field names from which this thread has built a record.
    static FIELD_INDICES: RefCell<HashMap<Vec<&'static str>, FieldIndex>> = RefCell::default();
}

impl Value {
    /// PlusCal's `defaultInitValue`, the value of a variable that was declared without an initial value.
    pub const DEFAULT_INIT: Value = Value::Model(Str::literal("defaultInitValue"));

    /// Creates a record from field names and values.
    #[must_use]
    pub fn record<const N: usize>(mut fields: [(&'static str, Value); N]) -> Value {
        let mut names = [""; N];
        for at in 0..N {
            names[at] = fields[at].0;
        }
        Self::record_from_slice(&names, &mut fields)
    }

    /// Builds a record from the field `names`, moving the values out of `fields`.
    ///
    /// [`Value::record`] is generic over the number of fields. It delegates to this function so that this code is
    /// compiled only once.
    fn record_from_slice(names: &[&'static str], fields: &mut [(&'static str, Value)]) -> Value {
        let values = fields
            .iter_mut()
            .map(|(_, value)| std::mem::replace(value, Value::Bool(false)));
        Self::record_of(names, values.collect())
    }

    /// Creates a record like [`Value::record`], for a number of fields that is not known at compile time.
    ///
    /// # Panics
    /// Panics if `names` and `values` differ in length.
    #[must_use]
    pub fn record_of(names: &[&'static str], values: Vec<Value>) -> Value {
        assert_eq!(
            names.len(),
            values.len(),
            "each field of a record has one value"
        );

        FIELD_INDICES.with_borrow_mut(|indices| {
            if let Some(index) = indices.get(names) {
                return index.record(values);
            }
            let index = FieldIndex::new(names.iter().copied().map(Str::literal));
            indices
                .entry(names.to_vec())
                .or_insert(index)
                .record(values)
        })
    }

    /// Converts a function to its canonical form: [`Value::Seq`] if the domain is `1..n`, and [`Value::Function`]
    /// otherwise.
    #[must_use]
    pub fn function(function: Function<Value, Value>) -> Value {
        // Only integers sort between two integers, so the least and the greatest key decide.
        let has_index_at =
            |at: usize| function.key_set().get(at) == Some(&Value::Int(at as i64 + 1));
        if function.is_empty() || has_index_at(0) && has_index_at(function.len() - 1) {
            Value::Seq(function.value_list().into_owned().into())
        } else {
            Value::Function(function)
        }
    }

    /// Returns the pointer identity of a collection, or `None` for a scalar.
    ///
    /// A cache can use the address to recognize a collection that it has seen before, without visiting the elements.
    #[must_use]
    pub fn address(&self) -> Option<Address> {
        Some(match self {
            Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => return None,
            Value::Set(set) => Address(0, set.address(), [0; 3]),
            Value::Seq(seq) => Address(1, [0; 2], seq.address()),
            Value::Function(function) => {
                let (index, values) = function.address();
                Address(2, index, values)
            }
        })
    }

    /// Returns the value of the record field `name`.
    ///
    /// # Errors
    /// Fails if `self` is not a record or has no such field.
    pub fn field(&self, name: &'static str) -> Eval<&Value> {
        match self {
            Value::Function(f) => f.at(&Value::Str(Str::literal(name))),
            other => fail(format!(
                "{} is not a record, it has no field {name}",
                abridged(other)
            )),
        }
    }

    /// Returns a description of the value's kind for error messages, such as "an integer".
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Value::Bool(_) => "a boolean",
            Value::Int(_) => "an integer",
            Value::Str(_) => "a string",
            Value::Model(_) => "a model value",
            Value::Set(_) => "a set",
            Value::Seq(_) => "a sequence",
            Value::Function(_) => "a function",
        }
    }

    /// Evaluates `self = other` as TLC does.
    ///
    /// # Errors
    /// Fails if TLC refuses to compare the two values, for example a string and an integer.
    pub fn equal(&self, other: &Value) -> Eval<bool> {
        Ok(self == other || self.compare_unequal(other)?)
    }

    /// Decides if `self = other` is `FALSE` or an error, for two values that are known to differ.
    ///
    /// TLC refuses to compare some values, such as a string and an integer. Returns an error for those, and `Ok(false)`
    /// otherwise.
    fn compare_unequal(&self, other: &Value) -> Eval<bool> {
        match (self, other) {
            (Value::Model(_), _) | (_, Value::Model(_)) => Ok(false),
            (Value::Set(a), Value::Set(b)) if a.len() == b.len() => {
                compare_first_unequal(a.first_difference(b))
            }
            (Value::Seq(a), Value::Seq(b)) if a.len() == b.len() => {
                compare_first_unequal(a.list().first_difference(b.list()))
            }
            (Value::Function(a), Value::Function(b)) if a.len() == b.len() => {
                let keys = a.key_set().first_difference(b.key_set());
                let a_values = a.value_list();
                let b_values = b.value_list();
                compare_first_unequal(keys.or_else(|| a_values.first_difference(&b_values)))
            }
            (Value::Seq(s), Value::Function(f)) | (Value::Function(f), Value::Seq(s))
                if s.len() == f.len() =>
            {
                let mut keys = (1..).map(Value::Int).zip(f.key_set().iter());
                keys.find(|(index, key)| index != *key)
                    .map_or(Ok(false), |(index, key)| index.compare_unequal(key))
            }
            (a, b) if a.rank() == b.rank() => Ok(false),
            (a, b) => fail(format!(
                "{} and {} cannot be compared",
                abridged(a),
                abridged(b)
            )),
        }
    }

    /// Returns the sort key for ordering values of different types, such as an integer and a set. Model values (opaque
    /// constants) come first, as in TLC.
    fn rank(&self) -> u8 {
        match self {
            Value::Model(_) => 0,
            Value::Bool(_) => 1,
            Value::Int(_) => 2,
            Value::Str(_) => 3,
            Value::Set(_) => 4,
            Value::Seq(_) | Value::Function(_) => 5,
        }
    }
}

impl Ord for Value {
    /// Compares values in TLC's order, which determines the result of `CHOOSE`.
    ///
    /// Model values come first, and `FALSE` precedes `TRUE`. Sets compare by size, then element by element. Functions
    /// compare by the size of their domain, then entry by entry, key before value.
    ///
    /// Strings and model values compare lexicographically. This differs from TLC, which orders them by when it first
    /// encountered them.
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Value::Bool(a), Value::Bool(b)) => a.cmp(b),
            (Value::Int(a), Value::Int(b)) => a.cmp(b),
            (Value::Str(a), Value::Str(b)) | (Value::Model(a), Value::Model(b)) => a.cmp(b),
            (Value::Set(a), Value::Set(b)) => a.cmp(b),
            (Value::Seq(a), Value::Seq(b)) => a.cmp(b),
            (Value::Function(a), Value::Function(b)) => a.cmp(b),
            (Value::Seq(a), Value::Function(b)) => {
                a.len().cmp(&b.len()).then_with(|| pairs(a).cmp(b.iter()))
            }
            (Value::Function(a), Value::Seq(b)) => {
                a.len().cmp(&b.len()).then_with(|| a.iter().cmp(pairs(b)))
            }
            (a, b) => a.rank().cmp(&b.rank()),
        }
    }
}

/// Evaluates `=` for two unequal collections, given the first pair of corresponding elements that differ.
///
/// As in TLC, only that pair matters. Returns an error if TLC cannot compare its values, and `Ok(false)` otherwise.
fn compare_first_unequal(pair: Option<(&Value, &Value)>) -> Eval<bool> {
    pair.map_or(Ok(false), |(a, b)| a.compare_unequal(b))
}

/// Iterates over a sequence as the entries of a function with domain `1..n`.
fn pairs(seq: &Seq<Value>) -> impl Iterator<Item = (Value, &Value)> {
    (1..).map(Value::Int).zip(seq.iter())
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// A copy of the definition of [`Value`], which exists so that serde can derive the decoding.
///
/// The `Deserialize` implementation of `Value` decodes this type under a limit on the nesting depth. It then converts
/// any function with the domain `1..n` to a sequence.
#[derive(Deserialize)]
enum Encoded {
    Bool(bool),
    Int(i64),
    Str(Str),
    Model(#[serde(deserialize_with = "super::opaque::name::deserialize_revised")] Str),
    Set(Set<Value>),
    Seq(Seq<Value>),
    Function(Function<Value, Value>),
}

impl<'de> Deserialize<'de> for Value {
    /// Deserializes a value. Any function with domain `1..n` becomes a `Value::Seq`, so that equal values have the same
    /// representation. Rejects values nested more than 64 levels deep.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::value::schema::probe::answer_probe::<Self, D>()?;
        Ok(match nested(deserializer)? {
            Encoded::Bool(b) => Value::Bool(b),
            Encoded::Int(n) => Value::Int(n),
            Encoded::Str(s) => Value::Str(s),
            Encoded::Model(s) => Value::Model(s),
            Encoded::Set(s) => Value::Set(s),
            Encoded::Seq(s) => Value::Seq(s),
            Encoded::Function(f) => Value::function(f),
        })
    }
}
