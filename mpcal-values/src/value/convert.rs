//! The [`Data`] trait, which converts between typed values and [`Value`], and its implementations for the built-in
//! types.

use std::any::Any;
use std::fmt::Debug;
use std::hash::Hash;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::abridge::budget::{Collector, Kind};
use super::changes::{Change, Changes, Parts};
use super::delta::{Delta, DeltaSink, DeltaSource, collections, dynamic};
use super::opaque::revision;
use crate::{Atom, Eval, Function, Schema, Seq, Set, Slot, SortPrefix, Str, Value, abridged, fail};

/// A Rust type that represents TLA+ values. All generated types implement it.
///
/// Implementations must guarantee that:
///
/// * conversion round-trips: `from_value(&x.to_value()) == Ok(x)`;
/// * `Eq` and `Ord` give the same results as for the corresponding [`Value`]s.
///
/// # Examples
///
/// ```
/// use mpcal_values::{Data, Eval, Value};
/// use serde::{Deserialize, Serialize};
///
/// #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
/// struct Term(i64);
///
/// impl Data for Term {
///     fn to_value(&self) -> Value {
///         Value::Int(self.0)
///     }
///
///     fn from_value(value: &Value) -> Eval<Self> {
///         i64::from_value(value).map(Term)
///     }
/// }
///
/// assert_eq!(Term::from_value(&Term(3).to_value()), Ok(Term(3)));
/// assert!(Term::from_value(&Value::Bool(true)).is_err());
/// ```
pub trait Data:
    Clone + Debug + Eq + Ord + Hash + Serialize + DeserializeOwned + Send + Sync + 'static
{
    /// Converts `self` to a dynamically typed [`Value`].
    fn to_value(&self) -> Value;

    /// Converts a dynamically typed [`Value`] to this type.
    ///
    /// # Errors
    /// Fails if this type cannot represent `value`.
    fn from_value(value: &Value) -> Eval<Self>;

    /// Returns the schema that describes this type's binary encoding.
    ///
    /// The default is `None`. A step log then stores values of this type in the self-describing encoding of [`Value`].
    #[must_use]
    fn schema() -> Option<Schema> {
        None
    }

    /// Returns the value's ordinal, an integer that numbers the values of the type in ascending order, or `None` if the
    /// type has no ordinals.
    ///
    /// Sets and functions use ordinals to store their elements densely. A type that has ordinals must also implement
    /// the inverse, [`from_ordinal`](Self::from_ordinal).
    fn ordinal(&self) -> Option<i64> {
        None
    }

    /// Converts an integer back to a value of this type, as the inverse of [ordinal](Self::ordinal). Returns `None` if
    /// no value maps to that integer.
    #[must_use]
    fn from_ordinal(_: i64) -> Option<Self> {
        None
    }

    /// Returns a static reference to the value that has the given integer as its [ordinal](Self::ordinal). Returns
    /// `None` if the type has no static table with that value.
    ///
    /// A [`Set`] of values with ordinals from 0 to 63 is stored as a bitset. Its iterator has no stored elements to
    /// borrow, so it gets its references from this function.
    #[must_use]
    fn at_ordinal(_: i64) -> Option<&'static Self> {
        None
    }

    /// Returns the number of items, elements or entries of a typed collection, and 0 for any other value.
    #[doc(hidden)]
    fn item_count(&self) -> usize {
        0
    }

    /// `true` if [`to_value`](Self::to_value) never inspects a converted part, which may then be a mere excerpt.
    #[doc(hidden)]
    const HAS_EXCERPTS: bool = false;

    /// `true` if a diff of this type can describe individual items, entries or fields. If `false`, [`tell`](Self::tell)
    /// always writes the whole value.
    const HAS_PARTS: bool = false;

    /// Computes a diff: writes the delta from `earlier` to `self` into `sink`, or the whole value if `earlier` is
    /// `None`.
    ///
    /// The default implementation always writes the whole value.
    fn tell(&self, _earlier: Option<&Self>, sink: &mut impl Changes) {
        sink.whole(self);
    }

    /// Updates this value by applying a delta that [`tell`](Self::tell) computed. Returns `None` if the delta is
    /// malformed or cannot apply to this value, for example a sequence delta for a set.
    fn take_in(&mut self, change: Change<impl Parts>) -> Option<()> {
        replace(self, change)
    }

    /// Starts tracking modifications, so that a later diff against the current value is cheap.
    ///
    /// From now on, a sequence and its clones record how many items they lose at the front, which
    /// [`tell`](Self::tell) then reports. Sets and functions need no tracking.
    fn mark(&mut self) {}

    /// Applies in place the edits that large collections have deferred while they were shared. The value stays equal.
    #[doc(hidden)]
    fn apply_deferred_edits(&mut self) {}

    /// Returns a summary of the value that speeds up searches.
    #[doc(hidden)]
    fn sort_prefix(&self) -> SortPrefix<'_> {
        SortPrefix::Unknown
    }

    /// Returns the field `name`, or `None` unless the value is a record with that field.
    #[doc(hidden)]
    fn dynamic_field(&self, name: &'static str) -> Option<Value> {
        self.to_value().field(name).ok().cloned()
    }

    /// Sets the field `name`. Returns `None`, and changes nothing, if there is no such field or it cannot hold `value`.
    #[doc(hidden)]
    fn set_dynamic_field(&mut self, name: &'static str, value: &Value) -> Option<()> {
        *self = Self::from_value(&with_field(self.to_value(), name, value)?).ok()?;
        Some(())
    }

    /// `true` if the type overrides [`write_delta`](Self::write_delta), and writes nothing for an unchanged value.
    #[doc(hidden)]
    const HAS_NESTED_DELTAS: bool = false;

    /// Writes the change from `earlier` to `self`, at any depth.
    #[doc(hidden)]
    fn write_delta(&self, earlier: &Self, sink: &mut impl DeltaSink) {
        self.tell(Some(earlier), sink);
    }

    /// Applies one delta of [`write_delta`](Self::write_delta) or [`tell`](Self::tell). Returns `None` if it does not fit.
    #[doc(hidden)]
    fn apply_delta(&mut self, delta: Delta<impl DeltaSource>) -> Option<()> {
        delta.apply_flat(self)
    }
}

/// Overwrites `value` with the new value in `change`. Returns `None` if `change` is a partial update instead of a whole
/// value, or if it cannot be decoded.
fn replace<T: DeserializeOwned>(value: &mut T, change: Change<impl Parts>) -> Option<()> {
    let Change::Whole(mut whole) = change else {
        return None;
    };
    *value = whole.value()?;
    Some(())
}

/// Returns `record` with another value in its field `name`, or `None` if it has no such field.
fn with_field(record: Value, name: &'static str, value: &Value) -> Option<Value> {
    let Value::Function(mut fields) = record else {
        return None;
    };
    *fields.get_mut(&Value::Str(Str::literal(name)))? = value.clone();
    Some(Value::Function(fields))
}

/// Returns a clone of `value` if `T` and `U` are the same type, and `None` otherwise.
///
/// This is a fast path for converting a collection to or from its dynamically typed form. If the elements are already
/// [`Value`]s, a cheap clone replaces the conversion of each element.
fn clone_if_same_type<T: 'static, U: Clone + 'static>(value: &T) -> Option<U> {
    (value as &dyn Any).downcast_ref::<U>().cloned()
}

/// Returns the type error for finding `value` where `what` was expected.
fn expected<T>(what: &str, value: &Value) -> Eval<T> {
    if *value == Value::DEFAULT_INIT {
        return fail(format!(
            "expected {what}, found a variable that has no value yet"
        ));
    }
    fail(format!(
        "expected {what}, found {}: {}",
        value.kind(),
        abridged(value)
    ))
}

impl Data for Value {
    const HAS_EXCERPTS: bool = true;
    fn to_value(&self) -> Value {
        self.clone()
    }
    fn schema() -> Option<Schema> {
        Some(Schema::Value)
    }
    fn from_value(value: &Value) -> Eval<Self> {
        Ok(value.clone())
    }
    const HAS_NESTED_DELTAS: bool = true;
    fn write_delta(&self, earlier: &Self, sink: &mut impl DeltaSink) {
        dynamic::write(self, earlier, sink);
    }
    fn apply_delta(&mut self, delta: Delta<impl DeltaSource>) -> Option<()> {
        dynamic::apply(self, delta)
    }
    fn apply_deferred_edits(&mut self) {
        match self {
            Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => {}
            Value::Set(set) => set.compact_tree(),
            Value::Seq(seq) => seq.compact_tree(),
            Value::Function(function) => function.compact_trees(),
        }
    }
}

impl Data for bool {
    const HAS_EXCERPTS: bool = true;
    fn to_value(&self) -> Value {
        Value::Bool(*self)
    }
    fn schema() -> Option<Schema> {
        Some(Schema::Bool)
    }
    fn from_value(value: &Value) -> Eval<Self> {
        if let Value::Bool(b) = value {
            Ok(*b)
        } else {
            expected("a boolean", value)
        }
    }
    fn ordinal(&self) -> Option<i64> {
        Some(i64::from(*self))
    }
    fn from_ordinal(n: i64) -> Option<Self> {
        Self::at_ordinal(n).copied()
    }
    fn at_ordinal(n: i64) -> Option<&'static Self> {
        [&false, &true].get(usize::try_from(n).ok()?).copied()
    }
}

/// A table of the integers 0 to 63, for iterating over small sets of integers. Such a set is stored as a bitset, so it
/// has no elements that its iterator could borrow. The iterator returns references into this table instead.
static SMALL: [i64; 64] = {
    let mut all = [0; 64];
    let mut n = 0;
    while n < 64 {
        all[n] = n as i64;
        n += 1;
    }
    all
};

impl Data for i64 {
    const HAS_EXCERPTS: bool = true;
    fn to_value(&self) -> Value {
        Value::Int(*self)
    }
    fn schema() -> Option<Schema> {
        Some(Schema::Int)
    }
    fn from_value(value: &Value) -> Eval<Self> {
        if let Value::Int(n) = value {
            Ok(*n)
        } else {
            expected("an integer", value)
        }
    }
    fn ordinal(&self) -> Option<i64> {
        Some(*self)
    }
    fn from_ordinal(n: i64) -> Option<Self> {
        Some(n)
    }
    fn at_ordinal(n: i64) -> Option<&'static Self> {
        SMALL.get(usize::try_from(n).ok()?)
    }
    #[inline]
    fn sort_prefix(&self) -> SortPrefix<'_> {
        SortPrefix::Number(self.abs_diff(i64::MIN).into())
    }
}

impl Data for Str {
    const HAS_EXCERPTS: bool = true;
    fn to_value(&self) -> Value {
        Value::Str(self.clone())
    }
    fn schema() -> Option<Schema> {
        Some(Schema::Str)
    }
    fn from_value(value: &Value) -> Eval<Self> {
        if let Value::Str(s) = value {
            Ok(s.clone())
        } else {
            expected("a string", value)
        }
    }
    #[inline]
    fn sort_prefix(&self) -> SortPrefix<'_> {
        SortPrefix::Bytes(self.as_bytes())
    }
}

impl Data for Atom {
    const HAS_EXCERPTS: bool = true;
    fn to_value(&self) -> Value {
        Value::Model(self.0.clone())
    }
    fn schema() -> Option<Schema> {
        Some(Schema::Model)
    }
    fn from_value(value: &Value) -> Eval<Self> {
        if let Value::Model(name) = value {
            Ok(Self(name.clone()))
        } else {
            expected("a model value", value)
        }
    }
}

impl<T: Data> Data for Seq<T> {
    const HAS_EXCERPTS: bool = T::HAS_EXCERPTS;
    fn item_count(&self) -> usize {
        self.len()
    }
    fn to_value(&self) -> Value {
        if let Some(items) = clone_if_same_type(self) {
            return Value::Seq(items);
        }
        let mut items = Collector::new(Kind::Seq, self.len());
        for x in self.iter() {
            if !items.admits_next() {
                break;
            }
            items.push(x.to_value());
        }
        items.finish()
    }
    fn schema() -> Option<Schema> {
        Some(Schema::Seq(Box::new(T::schema()?)))
    }
    fn from_value(value: &Value) -> Eval<Self> {
        let Value::Seq(items) = value else {
            return expected("a sequence", value);
        };
        if let Some(typed) = clone_if_same_type(items) {
            return Ok(typed);
        }
        let mut typed = Seq::new();
        for x in items.iter() {
            typed.push(T::from_value(x)?);
        }
        Ok(typed)
    }
    const HAS_PARTS: bool = true;
    fn tell(&self, earlier: Option<&Self>, sink: &mut impl Changes) {
        self.diff_items(earlier, sink);
    }
    fn take_in(&mut self, change: Change<impl Parts>) -> Option<()> {
        if matches!(change, Change::Whole(_)) {
            return replace(self, change);
        }
        self.apply_items(change)
    }
    fn mark(&mut self) {
        Self::mark(self);
    }
    const HAS_NESTED_DELTAS: bool = true;
    fn write_delta(&self, earlier: &Self, sink: &mut impl DeltaSink) {
        collections::write_seq(self, earlier, sink);
    }
    fn apply_delta(&mut self, delta: Delta<impl DeltaSource>) -> Option<()> {
        collections::apply_to_seq(self, delta)
    }
    fn apply_deferred_edits(&mut self) {
        self.compact_tree();
    }
}

impl<T: Data> Data for Set<T> {
    const HAS_EXCERPTS: bool = T::HAS_EXCERPTS;
    fn item_count(&self) -> usize {
        self.len()
    }
    fn to_value(&self) -> Value {
        if let Some(items) = clone_if_same_type(self) {
            return Value::Set(items);
        }
        let mut items = Collector::new(Kind::Set, self.len());
        for x in self.iter() {
            if !items.admits_next() {
                break;
            }
            items.push(x.to_value());
        }
        items.finish()
    }
    fn schema() -> Option<Schema> {
        Some(Schema::Set(Box::new(T::schema()?)))
    }
    fn from_value(value: &Value) -> Eval<Self> {
        let Value::Set(items) = value else {
            return expected("a set", value);
        };
        if let Some(typed) = clone_if_same_type(items) {
            return Ok(typed);
        }
        let mut typed = Set::new();
        for x in items.iter() {
            typed.insert(T::from_value(x)?);
        }
        Ok(typed)
    }
    const HAS_PARTS: bool = true;
    fn tell(&self, earlier: Option<&Self>, sink: &mut impl Changes) {
        self.diff_elements(earlier, sink);
    }
    fn take_in(&mut self, change: Change<impl Parts>) -> Option<()> {
        if matches!(change, Change::Whole(_)) {
            return replace(self, change);
        }
        self.apply_elements(change)
    }
    const HAS_NESTED_DELTAS: bool = true;
    fn write_delta(&self, earlier: &Self, sink: &mut impl DeltaSink) {
        collections::write_set(self, earlier, sink);
    }
    fn apply_delta(&mut self, delta: Delta<impl DeltaSource>) -> Option<()> {
        collections::apply_to_set(self, delta)
    }
    fn apply_deferred_edits(&mut self) {
        self.compact_tree();
    }
}

impl<K: Data, V: Data> Data for Function<K, V> {
    const HAS_EXCERPTS: bool = K::HAS_EXCERPTS && V::HAS_EXCERPTS;
    fn item_count(&self) -> usize {
        self.len()
    }
    fn to_value(&self) -> Value {
        if let Some(entries) = clone_if_same_type(self) {
            return Value::function(entries);
        }
        let mut entries = Collector::new(Kind::Function, self.len());
        for (k, v) in self.iter() {
            if !entries.admits_next() {
                break;
            }
            entries.insert(k.to_value(), v.to_value());
        }
        entries.finish()
    }
    fn schema() -> Option<Schema> {
        Some(Schema::Function(Box::new((K::schema()?, V::schema()?))))
    }
    fn from_value(value: &Value) -> Eval<Self> {
        let mut typed = Self::new();
        match value {
            Value::Function(entries) => {
                if let Some(typed) = clone_if_same_type(entries) {
                    return Ok(typed);
                }
                for (k, v) in entries.iter() {
                    let (k, v) = (K::from_value(&k)?, V::from_value(v)?);
                    let has_other_value = || typed.get(&k).is_some_and(|other| *other != v);
                    if let Err(reason) = revision::check_key(has_other_value) {
                        return fail(reason.to_owned());
                    }
                    typed.insert(k, v);
                }
            }
            Value::Seq(items) => {
                for (i, v) in (1..).zip(items.iter()) {
                    typed.insert(K::from_value(&Value::Int(i))?, V::from_value(v)?);
                }
            }
            _ => return expected("a function", value),
        }
        Ok(typed)
    }
    const HAS_PARTS: bool = true;
    fn tell(&self, earlier: Option<&Self>, sink: &mut impl Changes) {
        self.diff_entries(earlier, sink);
    }
    fn take_in(&mut self, change: Change<impl Parts>) -> Option<()> {
        if matches!(change, Change::Whole(_)) {
            return replace(self, change);
        }
        self.apply_entries(change)
    }
    const HAS_NESTED_DELTAS: bool = true;
    fn write_delta(&self, earlier: &Self, sink: &mut impl DeltaSink) {
        collections::write_function(self, earlier, sink);
    }
    fn apply_delta(&mut self, delta: Delta<impl DeltaSource>) -> Option<()> {
        collections::apply_to_function(self, delta)
    }
    fn apply_deferred_edits(&mut self) {
        self.compact_trees();
    }
}

#[allow(unused_assignments, reason = "`__deltas` does not read its last index")]
impl<T: Data> Data for Slot<T> {
    const HAS_EXCERPTS: bool = T::HAS_EXCERPTS;
    fn to_value(&self) -> Value {
        match self {
            Slot::Uninit => Value::DEFAULT_INIT,
            Slot::Value(value) => value.to_value(),
        }
    }
    fn schema() -> Option<Schema> {
        Some(Schema::OneOf(vec![
            Schema::Constant(Value::DEFAULT_INIT),
            T::schema()?,
        ]))
    }
    fn from_value(value: &Value) -> Eval<Self> {
        if *value == Value::DEFAULT_INIT {
            Ok(Slot::Uninit)
        } else {
            T::from_value(value).map(Slot::Value)
        }
    }
    crate::__deltas!(wrappers 1 { Value });
}

impl Data for () {
    const HAS_EXCERPTS: bool = true;
    fn to_value(&self) -> Value {
        Value::Seq(Seq::new())
    }
    fn schema() -> Option<Schema> {
        Some(Schema::Tuple(Vec::new()))
    }
    fn from_value(value: &Value) -> Eval<Self> {
        if *value == Value::Seq(Seq::new()) {
            Ok(())
        } else {
            expected("<<>>", value)
        }
    }
}

macro_rules! tuples {
    ($($count:literal: $($name:ident . $index:tt),+;)+) => {$(
        #[allow(unused_assignments, reason = "`__deltas` does not read its last index")]
        impl<$($name: Data),+> Data for ($($name,)+) {
            const HAS_EXCERPTS: bool = $($name::HAS_EXCERPTS)&&+;
            fn to_value(&self) -> Value {
                Value::Seq([$(self.$index.to_value()),+].into_iter().collect())
            }
            fn schema() -> Option<Schema> {
                Some(Schema::Tuple(vec![$($name::schema()?),+]))
            }
            fn from_value(value: &Value) -> Eval<Self> {
                match value {
                    Value::Seq(items) if items.len() == $count => Ok(($($name::from_value(items.at($index + 1)?)?,)+)),
                    _ => expected(concat!("a tuple of length ", $count), value),
                }
            }
            fn sort_prefix(&self) -> SortPrefix<'_> {
                self.0.sort_prefix()
            }
            crate::__deltas!(fields { $($index),+ });
        }
    )+};
}

tuples! {
    1: A.0;
    2: A.0, B.1;
    3: A.0, B.1, C.2;
    4: A.0, B.1, C.2, D.3;
    5: A.0, B.1, C.2, D.3, E.4;
    6: A.0, B.1, C.2, D.3, E.4, F.5;
    7: A.0, B.1, C.2, D.3, E.4, F.5, G.6;
    8: A.0, B.1, C.2, D.3, E.4, F.5, G.6, H.7;
}
