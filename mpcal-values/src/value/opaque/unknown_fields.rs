//! A deserializer adapter that finds the first stored field that a type lacks.
//!
//! Serde skips such a field by calling `deserialize_ignored_any`. The adapter passes every call on unchanged, so it
//! accepts exactly the values that the wrapped deserializer accepts. In particular, a map can have keys of any type.

use std::cell::{Cell, OnceCell, RefCell};
use std::fmt;

use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};

pub struct Findings {
    /// The path of the first ignored field, such as `order.note`.
    pub unknown: Option<String>,
    /// `true` if some part was read without its type, so that serde may have dropped a field unseen.
    pub is_buffered: bool,
}

/// The settings of the adapter. They are no type parameters, so that a program compiles each type's decoder once.
#[derive(Clone, Copy, Default)]
pub(super) struct Options {
    /// `true` to find the path of an ignored field, which costs an allocation. The path is otherwise empty.
    pub(super) names_fields: bool,
    /// `true` to call the format human-readable, whatever it says itself.
    pub(super) is_human_readable: bool,
}

/// Deserializes a value, and observes which fields it ignores.
pub fn deserialize<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    source: D,
) -> Result<(T, Findings), D::Error> {
    let options = Options {
        names_fields: true,
        is_human_readable: false,
    };
    deserialize_with(source, options)
}

/// Deserializes a value like [`deserialize`], with other settings.
pub(super) fn deserialize_with<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    source: D,
    options: Options,
) -> Result<(T, Findings), D::Error> {
    let tracker = Tracker {
        options,
        ..Tracker::default()
    };
    let value = T::deserialize(tracker.wrap(source))?;
    let findings = Findings {
        unknown: tracker.unknown.into_inner(),
        is_buffered: tracker.is_buffered.get(),
    };
    Ok((value, findings))
}

#[derive(Default)]
struct Tracker {
    options: Options,
    /// The names of the fields around the current value, each after a dot.
    path: RefCell<String>,
    unknown: OnceCell<String>,
    is_buffered: Cell<bool>,
}

impl Tracker {
    fn push_name(&self, name: &str) {
        self.path.borrow_mut().extend([".", name]);
    }

    fn record_unknown(&self) {
        let path = || self.path.borrow().trim_start_matches('.').to_owned();
        self.unknown.get_or_init(path);
    }

    fn wrap<T>(&self, inner: T) -> Tracked<'_, T> {
        Tracked {
            inner,
            tracker: self,
            is_field_name: false,
        }
    }
}

/// A deserializer, visitor, seed or accessor that also wraps those that it passes on.
struct Tracked<'t, T> {
    inner: T,
    tracker: &'t Tracker,
    /// `true` if `inner` is the visitor of a field's name, which is to be added to the path.
    is_field_name: bool,
}

macro_rules! forward_requests {
    ($($method:ident($($name:ident: $type:ty),*))+) => {$(
        fn $method<V: Visitor<'de>>(self, $($name: $type,)* visitor: V) -> Result<V::Value, Self::Error> {
            self.inner.$method($($name,)* self.tracker.wrap(visitor))
        }
    )+};
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Tracked<'_, D> {
    type Error = D::Error;

    forward_requests! {
        deserialize_bool() deserialize_char() deserialize_f32() deserialize_f64()
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64() deserialize_i128()
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64() deserialize_u128()
        deserialize_str() deserialize_string() deserialize_bytes() deserialize_byte_buf()
        deserialize_option() deserialize_unit() deserialize_seq() deserialize_map()
        deserialize_unit_struct(name: &'static str)
        deserialize_newtype_struct(name: &'static str)
        deserialize_tuple(length: usize)
        deserialize_tuple_struct(name: &'static str, length: usize)
        deserialize_struct(name: &'static str, fields: &'static [&'static str])
        deserialize_enum(name: &'static str, variants: &'static [&'static str])
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.tracker.is_buffered.set(true);
        self.inner.deserialize_any(self.tracker.wrap(visitor))
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.inner.deserialize_identifier(Tracked {
            is_field_name: self.tracker.options.names_fields,
            ..self.tracker.wrap(visitor)
        })
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.tracker.record_unknown();
        self.inner.deserialize_ignored_any(visitor)
    }

    fn is_human_readable(&self) -> bool {
        self.tracker.options.is_human_readable || self.inner.is_human_readable()
    }
}

macro_rules! forward_scalars {
    ($($method:ident($($name:ident: $type:ty)?))+) => {$(
        fn $method<E: Error>(self, $($name: $type)?) -> Result<Self::Value, E> {
            self.inner.$method($($name)?)
        }
    )+};
}

macro_rules! forward_strings {
    ($($method:ident($type:ty))+) => {$(
        fn $method<E: Error>(self, text: $type) -> Result<Self::Value, E> {
            if self.is_field_name {
                self.tracker.push_name(&text[..]);
            }
            self.inner.$method(text)
        }
    )+};
}

impl<'de, V: Visitor<'de>> Visitor<'de> for Tracked<'_, V> {
    type Value = V::Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.expecting(formatter)
    }

    forward_scalars! {
        visit_none() visit_unit() visit_bool(value: bool) visit_char(value: char)
        visit_i8(value: i8) visit_i16(value: i16) visit_i32(value: i32) visit_i64(value: i64) visit_i128(value: i128)
        visit_u8(value: u8) visit_u16(value: u16) visit_u32(value: u32) visit_u64(value: u64) visit_u128(value: u128)
        visit_f32(value: f32) visit_f64(value: f64)
        visit_bytes(value: &[u8]) visit_borrowed_bytes(value: &'de [u8]) visit_byte_buf(value: Vec<u8>)
    }

    forward_strings! { visit_str(&str) visit_borrowed_str(&'de str) visit_string(String) }

    fn visit_some<D: Deserializer<'de>>(self, source: D) -> Result<V::Value, D::Error> {
        self.inner.visit_some(self.tracker.wrap(source))
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, source: D) -> Result<V::Value, D::Error> {
        self.inner.visit_newtype_struct(self.tracker.wrap(source))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<V::Value, A::Error> {
        self.inner.visit_seq(self.tracker.wrap(items))
    }

    fn visit_enum<A: EnumAccess<'de>>(self, variant: A) -> Result<V::Value, A::Error> {
        self.inner.visit_enum(self.tracker.wrap(variant))
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<V::Value, A::Error> {
        let path_length = self.tracker.path.borrow().len();
        self.inner.visit_map(TrackedMap {
            inner: entries,
            tracker: self.tracker,
            path_length,
        })
    }
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for Tracked<'_, S> {
    type Value = S::Value;

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<S::Value, D::Error> {
        self.inner.deserialize(self.tracker.wrap(source))
    }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Tracked<'_, A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, A::Error> {
        self.inner.next_element_seed(self.tracker.wrap(seed))
    }

    fn size_hint(&self) -> Option<usize> {
        self.inner.size_hint()
    }
}

impl<'de, 't, A: EnumAccess<'de>> EnumAccess<'de> for Tracked<'t, A> {
    type Error = A::Error;
    type Variant = Tracked<'t, A::Variant>;

    fn variant_seed<S: DeserializeSeed<'de>>(
        self,
        seed: S,
    ) -> Result<(S::Value, Self::Variant), A::Error> {
        let (name, contents) = self.inner.variant_seed(seed)?;
        Ok((name, self.tracker.wrap(contents)))
    }
}

impl<'de, A: VariantAccess<'de>> VariantAccess<'de> for Tracked<'_, A> {
    type Error = A::Error;

    forward_requests! {
        tuple_variant(length: usize)
        struct_variant(fields: &'static [&'static str])
    }

    fn unit_variant(self) -> Result<(), A::Error> {
        self.inner.unit_variant()
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, A::Error> {
        self.inner.newtype_variant_seed(self.tracker.wrap(seed))
    }
}

/// The entries of a map, or the fields of a struct.
struct TrackedMap<'t, A> {
    inner: A,
    tracker: &'t Tracker,
    /// The length of the path that leads to this map.
    path_length: usize,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for TrackedMap<'_, A> {
    type Error = A::Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, A::Error> {
        self.inner.next_key_seed(self.tracker.wrap(seed))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        let value = self.inner.next_value_seed(self.tracker.wrap(seed));
        self.tracker.path.borrow_mut().truncate(self.path_length);
        value
    }

    fn size_hint(&self) -> Option<usize> {
        self.inner.size_hint()
    }
}
