//! Macros and support functions for the types that the compiler generates from a model.
//!
//! Generated code declares a struct or enum and then invokes one of these macros, passing only the type-specific parts,
//! such as the TLA+ name of each field or tag. The macro implements [`Data`] and a `Display` that prints TLA+ notation.
//! This keeps generated files short.

mod deltas;
mod names;
#[doc(hidden)]
pub mod order;

/// Implements `Data` for a struct that represents a record: `rt::record!(Message { from = "from", kind = "kind" });`
///
/// Default values for fields can follow the field list: `; defaults { "from" = rt::Value::Int(0) }`.
#[doc(hidden)]
#[macro_export]
macro_rules! __record {
    (@first_field $field:ident $($later:ident)*) => {
        fn sort_prefix(&self) -> $crate::SortPrefix<'_> {
            $crate::Data::sort_prefix(&self.$field)
        }
    };
    (@first_field) => {};
    ($name:ident { $($field:ident = $key:literal),* } $(; defaults { $($absent:literal = $default:expr),* })?) => {
        impl $crate::Data for $name {
            const HAS_EXCERPTS: bool = true;
            fn schema() -> Option<$crate::Schema> {
                Some($crate::Schema::record(::std::vec![$(($key.to_owned(), $crate::generated::schema_of(|own: &Self| &own.$field)?)),*])
                    $(.with_defaults(&[$(($absent, $default)),*]))?)
            }
            fn to_value(&self) -> $crate::Value {
                $crate::Value::record([$(($key, $crate::Data::to_value(&self.$field))),*])
            }
            fn from_value(value: &$crate::Value) -> $crate::Eval<Self> {
                $crate::generated::has_fields(value, &[$($key),*])?;
                Ok(Self { $($field: $crate::Data::from_value(value.field($key)?)?),* })
            }
            $crate::__record!(@first_field $($field)*);
            fn dynamic_field(&self, name: &'static str) -> Option<$crate::Value> {
                match name {
                    $($key => Some($crate::Data::to_value(&self.$field)),)*
                    _ => None,
                }
            }
            fn set_dynamic_field(&mut self, name: &'static str, value: &$crate::Value) -> Option<()> {
                match name {
                    $($key => $crate::generated::assign(&mut self.$field, value),)*
                    _ => None,
                }
            }
            const HAS_PARTS: bool = false $(|| $crate::generated::has_parts(|own: &Self| &own.$field))*;
            fn tell(&self, earlier: Option<&Self>, sink: &mut impl $crate::changes::Changes) {
                if !Self::HAS_PARTS {
                    return sink.whole(self);
                }
                sink.fields(earlier.is_none());
                $(sink.field($key, &self.$field, earlier.map(|earlier| &earlier.$field));)*
            }
            fn take_in(&mut self, change: $crate::changes::Change<impl $crate::changes::Parts>) -> Option<()> {
                match change {
                    $crate::changes::Change::Whole(mut value) => *self = $crate::changes::Parts::value(&mut value)?,
                    $crate::changes::Change::Field { name, change } => match &*name {
                        $($key => $crate::Data::take_in(&mut self.$field, $crate::changes::Parts::change(change)?)?,)*
                        _ => return None,
                    },
                    _ => return None,
                }
                Some(())
            }
            fn mark(&mut self) {
                $($crate::Data::mark(&mut self.$field);)*
            }
            $crate::__deltas!(fields { $($field),* });
        }
        $crate::__prints_as_value!($name);
    };
}

/// Implements `Data` for an enum that represents a fixed set of strings and model values: `rt::tags!(Kind { Grant =
/// Str("grant"), Nil = Model("Nil") });`
///
/// `Empty as Sym_Plus = "+"` also defines the constant `Sym_Plus` for the variant `Empty`.
#[doc(hidden)]
#[macro_export]
macro_rules! __tags {
    ($name:ident { $($variant:ident $(as $alias:ident)? = $text:literal),* }) => {
        $crate::__tags!($name { $($variant $(as $alias)? = Str($text)),* });
    };
    ($name:ident { $($variant:ident $(as $alias:ident)? = $kind:ident($text:literal)),* }) => {
        $($($crate::__stable_name!($name, $variant, $alias);)?)*
        impl $crate::Data for $name {
            const HAS_EXCERPTS: bool = true;
            fn schema() -> Option<$crate::Schema> {
                Some($crate::Schema::OneOf(::std::vec![$($crate::Schema::Constant($crate::Value::$kind($crate::Str::literal($text)))),*]))
            }
            fn to_value(&self) -> $crate::Value {
                match self {
                    $(Self::$variant => $crate::Value::$kind($crate::Str::literal($text)),)*
                }
            }
            fn from_value(value: &$crate::Value) -> $crate::Eval<Self> {
                match value {
                    $($crate::Value::$kind(text) if *text == *$text => Ok(Self::$variant),)*
                    _ => Err($crate::EvalError(::std::format!("{} is not a value of {}", $crate::abridged(value), ::std::stringify!($name)))),
                }
            }
            fn ordinal(&self) -> Option<i64> {
                Some(*self as i64)
            }
            fn from_ordinal(n: i64) -> Option<Self> {
                Self::at_ordinal(n).copied()
            }
            fn at_ordinal(n: i64) -> Option<&'static Self> {
                static ALL: &[$name] = &[$($name::$variant),*];
                ALL.get(usize::try_from(n).ok()?)
            }
        }
        $crate::__names!($name { $($variant),* }, answer_probe);
        $crate::__prints_as_value!($name);
    };
}

/// Defines the constant `$alias` for a variant whose own name depends on the other strings of its enum.
#[doc(hidden)]
#[macro_export]
macro_rules! __stable_name {
    ($name:ident, $variant:ident, $alias:ident) => {
        impl $name {
            /// The variant for the string or model value that this name spells, whichever others the model has.
            #[allow(non_upper_case_globals, reason = "the name keeps the string's case")]
            pub const $alias: Self = Self::$variant;
        }
    };
}

/// Implements `Serialize` and `Deserialize` for a fieldless enum: `names!(Kind { Grant, Nil });`
///
/// The encoding is that of serde's derive macros. Those generate a visitor per enum, which is slow to compile, whereas
/// this macro uses one visitor for all enums.
#[doc(hidden)]
#[macro_export]
macro_rules! __names {
    ($name:ident { $($variant:ident),* } $(, $probe:ident)?) => {
        impl $crate::generated::serde::Serialize for $name {
            fn serialize<S: $crate::generated::serde::Serializer>(
                &self,
                serializer: S,
            ) -> ::std::result::Result<S::Ok, S::Error> {
                let variant = match self { $(Self::$variant => ::std::stringify!($variant)),* };
                serializer.serialize_unit_variant(::std::stringify!($name), *self as u32, variant)
            }
        }
        impl<'de> $crate::generated::serde::Deserialize<'de> for $name {
            fn deserialize<D: $crate::generated::serde::Deserializer<'de>>(
                deserializer: D,
            ) -> ::std::result::Result<Self, D::Error> {
                $($crate::generated::$probe::<Self, D>()?;)?
                let names = &[$(::std::stringify!($variant)),*];
                let at = $crate::generated::variant(deserializer, ::std::stringify!($name), names)?;
                Ok([$(Self::$variant),*][at])
            }
        }
    };
}

/// Implements `Data` for an `Option`-like enum, which holds either a value or a placeholder such as `Nil`:
/// `rt::optional!(VoteOrNil { Some(i64) = 1, Nil = Model("Nil") });`
///
/// The number, `1` in this example, is the index of `Some` among the enum's variants.
#[doc(hidden)]
#[macro_export]
macro_rules! __optional {
    ($name:ident { Some($t:ty) = $some_index:literal, $($variant:ident $(as $alias:ident)? = $kind:ident($text:literal)),* }) => {
        $($($crate::__stable_name!($name, $variant, $alias);)?)*
        impl $name {
            /// Unwraps this `Option`-like enum: returns a reference to the value in its `Some` variant.
            ///
            /// # Errors
            /// Fails if `self` is a placeholder such as `Nil`.
            pub fn get(&self) -> $crate::Eval<&$t> {
                match self {
                    Self::Some(value) => Ok(value),
                    _ => Err($crate::generated::holds_no_value(::std::stringify!($name))),
                }
            }

            /// Unwraps this `Option`-like enum: returns a mutable reference to the value in its `Some` variant.
            ///
            /// # Errors
            /// Fails if `self` is a placeholder such as `Nil`.
            pub fn get_mut(&mut self) -> $crate::Eval<&mut $t> {
                match self {
                    Self::Some(value) => Ok(value),
                    _ => Err($crate::generated::holds_no_value(::std::stringify!($name))),
                }
            }
        }
        impl From<$t> for $name {
            fn from(value: $t) -> Self {
                Self::Some(value)
            }
        }
        impl $crate::Data for $name {
            const HAS_EXCERPTS: bool = true;
            fn schema() -> Option<$crate::Schema> {
                let mut variants = ::std::vec![
                    $($crate::Schema::Constant($crate::Value::$kind($crate::Str::literal($text)))),*
                ];
                variants.insert($some_index, <$t as $crate::Data>::schema()?);
                Some($crate::Schema::OneOf(variants))
            }
            fn to_value(&self) -> $crate::Value {
                match self {
                    Self::Some(value) => $crate::Data::to_value(value),
                    $(Self::$variant => $crate::Value::$kind($crate::Str::literal($text)),)*
                }
            }
            fn from_value(value: &$crate::Value) -> $crate::Eval<Self> {
                match value {
                    $($crate::Value::$kind(text) if *text == *$text => Ok(Self::$variant),)*
                    other => $crate::Data::from_value(other).map(Self::Some),
                }
            }
            $crate::__deltas!(wrappers $some_index { Some });
        }
        $crate::__prints_as_value!($name);
    };
}

/// Implements `Data` for a generated enum whose variants each wrap a different type, and defines two accessors per
/// variant:
///
/// `rt::kinds!(IntOrAsk { Int(i64) = as_int, as_int_mut, Ask(Ask) = as_ask, as_ask_mut });`
#[doc(hidden)]
#[macro_export]
macro_rules! __kinds {
    ($name:ident { $($variant:ident($t:ty) = $get:ident, $get_mut:ident),* }) => {
        impl $name {
            $(
                /// Returns the value that one particular variant wraps. For example, `as_int` returns the integer in
                /// the variant `Int`.
                ///
                /// # Errors
                /// Fails if `self` is another variant.
                pub fn $get(&self) -> $crate::Eval<&$t> {
                    match self {
                        Self::$variant(value) => Ok(value),
                        other => Err($crate::generated::of_another_kind(::std::stringify!($variant), other)),
                    }
                }

                /// Returns a mutable reference to the payload of one variant of this enum. Each variant with a payload
                /// has such an accessor, named after the variant.
                ///
                /// # Errors
                /// Fails if `self` is another variant.
                pub fn $get_mut(&mut self) -> $crate::Eval<&mut $t> {
                    match self {
                        Self::$variant(value) => Ok(value),
                        other => Err($crate::generated::of_another_kind(::std::stringify!($variant), other)),
                    }
                }
            )*
        }
        $(
            impl From<$t> for $name {
                fn from(value: $t) -> Self {
                    Self::$variant(value)
                }
            }
        )*
        impl $crate::Data for $name {
            const HAS_EXCERPTS: bool = true;
            fn schema() -> Option<$crate::Schema> {
                Some($crate::Schema::OneOf(::std::vec![$(<$t as $crate::Data>::schema()?),*]))
            }
            fn to_value(&self) -> $crate::Value {
                match self {
                    $(Self::$variant(value) => $crate::Data::to_value(value),)*
                }
            }
            fn from_value(value: &$crate::Value) -> $crate::Eval<Self> {
                $(if let Ok(value) = $crate::Data::from_value(value) {
                    return Ok(Self::$variant(value));
                })*
                Err($crate::generated::of_another_kind(::std::stringify!($name), value))
            }
            $crate::__deltas!(wrappers 0 { $($variant),* });
        }
        impl Ord for $name {
            fn cmp(&self, other: &Self) -> ::std::cmp::Ordering {
                match (self, other) {
                    $((Self::$variant(left), Self::$variant(right)) => left.cmp(right),)*
                    _ => {
                        let stand_in = |value: &Self| match value {
                            $(Self::$variant(payload) => {
                                static SCHEMA: ::std::sync::OnceLock<Option<$crate::Schema>> = ::std::sync::OnceLock::new();
                                $crate::generated::order::stand_in(payload, &SCHEMA)
                            })*
                        };
                        match (stand_in(self), stand_in(other)) {
                            (Some(left), Some(right)) if left != right => left.cmp(&right),
                            _ => $crate::Data::to_value(self).cmp(&$crate::Data::to_value(other)),
                        }
                    }
                }
            }
        }
        impl PartialOrd for $name {
            fn partial_cmp(&self, other: &Self) -> Option<::std::cmp::Ordering> {
                Some(self.cmp(other))
            }
        }
        $crate::__prints_as_value!($name);
    };
}

/// Implements `Data` for a generated enum in which each variant is one type of TLA+ record:
///
/// `rt::shapes!(Message { Ask { from = "from" } with "kind" = Kind::Ask, Tell { .. } with .. });`
///
/// The `with` clause tells the record types apart. In this example, a record is an `Ask` if its field `"kind"` equals
/// `Kind::Ask`.
#[doc(hidden)]
#[macro_export]
macro_rules! __shapes {
    ($name:ident {
        $($variant:ident { $($field:ident = $key:literal),* } $(with $tag:literal = $tag_value:expr)?),*
    } $(; defaults { $($absent:literal = $default:expr),* })?) => {
        impl $crate::Data for $name {
            const HAS_EXCERPTS: bool = true;
            fn schema() -> Option<$crate::Schema> {
                Some($crate::Schema::OneOf(::std::vec![$($crate::Schema::record(::std::vec![
                    $(($key.to_owned(), $crate::generated::schema_of_some(|own: &Self| match own {
                        Self::$variant { $field, .. } => Some($field),
                        _ => None,
                    })?),)*
                    $(($tag.to_owned(), $crate::Schema::Constant($crate::Data::to_value(&$tag_value))))?
                ])),*])$(.with_defaults(&[$(($absent, $default)),*]))?)
            }
            fn to_value(&self) -> $crate::Value {
                match self {
                    $(Self::$variant { $($field),* } => $crate::Value::record([
                        $(($key, $crate::Data::to_value($field)),)*
                        $(($tag, $crate::Data::to_value(&$tag_value)))?
                    ]),)*
                }
            }
            fn from_value(value: &$crate::Value) -> $crate::Eval<Self> {
                $(if $crate::generated::is_record_of(value, &[$($key,)* $($tag)?])
                    $(&& *value.field($tag)? == $crate::Data::to_value(&$tag_value))?
                {
                    return Ok(Self::$variant {
                        $($field: $crate::Data::from_value(value.field($key)?)?),*
                    });
                })*
                Err($crate::EvalError(::std::format!("{} matches no variant of {}", $crate::abridged(value), ::std::stringify!($name))))
            }
            fn dynamic_field(&self, name: &'static str) -> Option<$crate::Value> {
                match self {
                    $(Self::$variant { $($field),* } => match name {
                        $($key => Some($crate::Data::to_value($field)),)*
                        $($tag => Some($crate::Data::to_value(&$tag_value)),)?
                        _ => None,
                    },)*
                }
            }
            fn set_dynamic_field(&mut self, name: &'static str, value: &$crate::Value) -> Option<()> {
                match self {
                    $(Self::$variant { $($field),* } => match name {
                        $($key => $crate::generated::assign($field, value),)*
                        _ => None,
                    },)*
                }
            }
            $crate::__deltas!(records { $($variant { $($field),* }),* });
        }
        impl Ord for $name {
            fn cmp(&self, other: &Self) -> ::std::cmp::Ordering {
                match (self, other) {
                    $((Self::$variant { $($field),* }, Self::$variant { .. }) => {
                        $(
                            let left = $field;
                            if let Self::$variant { $field, .. } = other {
                                let order = left.cmp($field);
                                if order.is_ne() {
                                    return order;
                                }
                            }
                        )*
                        ::std::cmp::Ordering::Equal
                    })*
                    _ => {
                        fn with_fields(
                            record: &$name,
                            visit: &mut dyn ::std::ops::FnMut(&mut $crate::generated::order::Fields<'_>) -> ::std::cmp::Ordering,
                        ) -> ::std::cmp::Ordering {
                            match record {
                                $($name::$variant { $($field),* } => visit(&mut [
                                    $(($key, $field),)*
                                    $(($tag, &$tag_value))?
                                ]),)*
                            }
                        }
                        with_fields(self, &mut |left| {
                            with_fields(other, &mut |right| $crate::generated::order::compare_records(left, right))
                        })
                    }
                }
            }
        }
        impl PartialOrd for $name {
            fn partial_cmp(&self, other: &Self) -> Option<::std::cmp::Ordering> {
                Some(self.cmp(other))
            }
        }
        $crate::__prints_as_value!($name);
    };
}

/// Defines accessors for a field that every variant of a record enum has: `rt::field!(from, from_mut, i64, Ask |
/// Tell);`
#[doc(hidden)]
#[macro_export]
macro_rules! __field {
    ($field:ident, $field_mut:ident, $t:ty, $($variant:ident)|+) => {
        /// Returns the record field that has the same name as this method. Every variant of the enum has this field.
        #[must_use]
        pub fn $field(&self) -> &$t {
            match self { $(Self::$variant { $field, .. })|+ => $field }
        }

        /// Returns a mutable reference to a record field that every variant of the enum has. The method for a field `x`
        /// is named `x_mut`.
        pub fn $field_mut(&mut self) -> &mut $t {
            match self { $(Self::$variant { $field, .. })|+ => $field }
        }
    };
}

/// Defines the accessors for one field of an enum whose variants are records. Only some variants have the field, so the
/// accessors can fail.
///
/// For example, `rt::some_field!(amount, amount_mut, i64, "amount", Ask);` defines the accessors for a field of the
/// variant `Ask`.
#[doc(hidden)]
#[macro_export]
macro_rules! __some_field {
    ($field:ident, $field_mut:ident, $t:ty, $key:literal, $($variant:ident)|+) => {
        /// Returns the record field that has the same name as this method. Only some variants of the enum have this
        /// field.
        ///
        /// # Errors
        /// Fails if the current variant has no such field.
        pub fn $field(&self) -> $crate::Eval<&$t> {
            match self {
                $(Self::$variant { $field, .. })|+ => Ok($field),
                _ => $crate::generated::no_field($key),
            }
        }

        /// Returns a mutable reference to a record field that only some variants of the enum have. For example,
        /// `amount_mut` returns the field `amount`.
        ///
        /// # Errors
        /// Fails if the current variant has no such field.
        pub fn $field_mut(&mut self) -> $crate::Eval<&mut $t> {
            match self {
                $(Self::$variant { $field, .. })|+ => Ok($field),
                _ => $crate::generated::no_field($key),
            }
        }
    };
}

/// Implements `Display` for the generated type `$name`. Its values print in TLA+ notation, as TLC would print them.
#[doc(hidden)]
#[macro_export]
macro_rules! __prints_as_value {
    ($name:ident) => {
        impl ::std::fmt::Display for $name {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                ::std::fmt::Display::fmt(&$crate::Data::to_value(self), f)
            }
        }
    };
}

pub use serde;

pub use self::names::variant;
pub use crate::value::opaque::{Bytes, MessagePack, Opaque, OpaqueSet, Raw};
#[doc(hidden)]
pub use crate::value::option::Optional;
pub use crate::value::schema::probe::{answer_probe, field_of, probe_schema};
pub use crate::{
    __field as field, __kinds as kinds, __names as names, __optional as optional,
    __optional_order as optional_order, __record as record, __shapes as shapes,
    __some_field as some_field, __tags as tags,
};
use crate::{Data, Eval, EvalError, Schema, Set, Value, abridged};

/// Returns `true` if `value` is an element of the opaque set `name`, for which the configuration lists `samples`.
#[must_use]
pub fn in_opaque_set(value: &Value, name: &str, samples: &Set<Value>) -> bool {
    crate::opaque::set_of(value) == Some(name) || samples.contains(value)
}

/// Converts `value` and stores it in `field`. Returns `None` if the field's type cannot represent it.
#[doc(hidden)]
pub fn assign<T: Data>(field: &mut T, value: &Value) -> Option<()> {
    *field = T::from_value(value).ok()?;
    Some(())
}

/// Returns the schema of a struct field, for a macro that knows the field's name but not its type.
///
/// The argument is a closure that borrows the field. It is never called, and only lets rustc infer `T`.
#[must_use]
pub fn schema_of<S, T: Data>(_: fn(&S) -> &T) -> Option<Schema> {
    T::schema()
}

/// Returns [`Data::HAS_PARTS`] of a struct field, for a macro that knows the field's name but not its type.
///
/// The argument is a closure that borrows the field. It is never called, and only lets rustc infer `T`.
#[must_use]
pub const fn has_parts<S, T: Data>(_: fn(&S) -> &T) -> bool {
    T::HAS_PARTS
}

/// Returns the schema of a field of an enum variant, for a macro that knows the field's name but not its type.
///
/// The argument is a closure that borrows the field, or returns `None` for other variants. It is never called, and only
/// lets rustc infer `T`.
#[must_use]
pub fn schema_of_some<S, T: Data>(_: fn(&S) -> Option<&T>) -> Option<Schema> {
    T::schema()
}

/// Returns the error for unwrapping an optional value that is absent, which a model expresses with a placeholder such
/// as `Nil`. `name` is the name of the generated `Option`-like enum.
#[must_use]
pub fn holds_no_value(name: &str) -> EvalError {
    EvalError(format!(
        "expected {name}::Some, found a placeholder such as Nil"
    ))
}

/// Returns the type error "expected …, found …". `expected` names the required variant or type, and `value` is the
/// value that was found instead.
#[must_use]
pub fn of_another_kind(expected: &str, value: &impl Data) -> EvalError {
    EvalError(format!("expected {expected}, found {}", abridged(value)))
}

/// Evaluates `Len(function)` without converting the function to a sequence.
///
/// # Errors
/// Fails unless the domain is `1..n`.
#[doc(hidden)]
pub fn function_len<T: Data>(function: &crate::Function<i64, T>) -> Eval<i64> {
    let length = function.len() as i64;
    if function.count_in(&1, Some(&(length + 1))) < function.len() {
        return Err(of_another_kind("a sequence", function));
    }
    Ok(length)
}

/// Evaluates `a = b` for two values of different kinds, such as an integer and a string.
///
/// # Errors
/// Fails unless TLC can compare them, as it can a sequence and a record of different sizes.
#[doc(hidden)]
#[cold]
pub fn equal_across_kinds(a: &impl Data, b: &impl Data) -> Eval<bool> {
    a.to_value().equal(&b.to_value())
}

/// Returns the error for accessing the field `name` of a record that does not have it.
///
/// # Errors
/// Always fails.
pub fn no_field<T>(name: &str) -> Eval<T> {
    Err(EvalError(format!("the record has no field {name}")))
}

/// Checks that `value` is a record with exactly the given fields, which must be sorted.
///
/// # Errors
/// Fails if `value` is not a record or has different fields.
pub fn has_fields(value: &Value, fields: &[&str]) -> Eval<()> {
    let same = match value {
        Value::Function(f) => {
            f.len() == fields.len()
                && f.iter()
                    .zip(fields)
                    .all(|((k, _), name)| matches!(k, Value::Str(s) if s.as_str() == *name))
        }
        _ => false,
    };
    if same {
        Ok(())
    } else {
        Err(EvalError(format!(
            "expected a record with the fields {fields:?}, found {}",
            abridged(value)
        )))
    }
}

/// Returns `true` if `value` is a record with exactly the given fields, which may be in any order.
#[must_use]
pub fn is_record_of(value: &Value, fields: &[&'static str]) -> bool {
    matches!(value, Value::Function(f) if f.len() == fields.len())
        && fields.iter().all(|name| value.field(name).is_ok())
}
