//! Recovery of a type's schema through its `Deserialize` implementation.
//!
//! Mailboxes need the schema of their message type. They accept any type that serde can encode, so they cannot call
//! [`Data::schema`], and stable Rust has no specialization. Instead they try to deserialize the type from a [`Probe`],
//! a fake deserializer that has no data.
//!
//! A type that recognizes the probe stores its schema in a thread-local variable and returns an error. A hand-written
//! `Deserialize` implementation does this by calling [`answer_probe`]. A derived implementation does it by
//! deserializing one of its fields with [`field_of`]. With a real deserializer, the test for the probe is a constant
//! `false`.

use std::any::type_name;
use std::cell::Cell;

use serde::de::value::Error;
use serde::de::{
    DeserializeOwned, DeserializeSeed, EnumAccess, Error as _, IntoDeserializer, SeqAccess,
    VariantAccess, Visitor,
};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};

use crate::value::option::option_schema;
use crate::{Data, Schema};

/// Dummy input for skipping tuple items while discovering a type's schema. serde reaches an item only after it has
/// deserialized all earlier items, so those are decoded from these zeros.
///
/// Zero bytes are a valid encoding for any type. They decode to the first variant or an empty collection, for example.
static ZEROS: [u8; 4096] = [0; 4096];

/// The information that one trial deserialization reveals about a type.
///
/// Usually this is the type's schema. A tuple or an enum reveals only its number of items or variants, and each of
/// those needs a trial of its own.
enum Report {
    Schema(Schema),
    Tuple { length: usize },
    Enum { variant_count: usize },
    Optional,
}

thread_local! {
    static REPORT: Cell<Option<Report>> = const { Cell::new(None) };
}

/// Discovers the schema of `T` through its `Deserialize` implementation, for callers that cannot require `T: Data`.
///
/// This works for types generated from a model, for the types of this crate, and for tuples of these. Returns `None`
/// for any other type.
#[must_use]
pub fn probe_schema<T: DeserializeOwned>() -> Option<Schema> {
    schema_at::<T>(Vec::new())
}

/// Discovers the schema of a type that is nested inside `T`.
///
/// `path` leads to that type through indices of tuple items and enum variants. For example, `[1]` selects `B` in
/// `(A, B)`, and the empty path selects `T`. If the selected type is a tuple or an enum, the function recurses into its
/// items or variants.
fn schema_at<T: DeserializeOwned>(path: Vec<usize>) -> Option<Schema> {
    REPORT.set(None);
    T::deserialize(Probe(path.clone())).err()?;
    match REPORT.take()? {
        Report::Schema(schema) => Some(schema),
        Report::Optional => schema_at::<T>([&path[..], &[0]].concat()).map(option_schema),
        Report::Tuple { length } => {
            let item = |index| schema_at::<T>([&path[..], &[index]].concat());
            (0..length)
                .map(item)
                .collect::<Option<_>>()
                .map(Schema::Tuple)
        }
        Report::Enum { variant_count } => {
            (0..variant_count).find_map(|index| schema_at::<T>([&path[..], &[index]].concat()))
        }
    }
}

/// Lets `probe_schema` discover the schema of `T`. Call this at the start of a hand-written `Deserialize::deserialize`.
///
/// `probe_schema` passes a fake deserializer, the *probe*, as `D`. This function recognizes the probe and reports the
/// schema to it. With a real deserializer, it does nothing.
///
/// # Errors
/// Fails if `D` is the probe, to stop deserialization.
#[inline]
pub fn answer_probe<'de, T: Data, D: Deserializer<'de>>() -> Result<(), D::Error> {
    // `TypeId` would need `D: 'static`.
    if type_name::<D>() == type_name::<Probe>() {
        return Err(report(T::schema().map(Report::Schema)));
    }
    Ok(())
}

/// Deserializes a field of `Owner`, and lets `probe_schema` discover the schema of an `Owner` that derives
/// `Deserialize`.
///
/// `probe_schema` passes a fake deserializer, the *probe*, as `D`. This function recognizes the probe and reports the
/// schema of `Owner` to it.
///
/// # Errors
/// Fails if the field cannot be deserialized, and always if `D` is the probe.
#[inline]
pub fn field_of<'de, Owner: Data, T: Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<T, D::Error> {
    if type_name::<D>() == type_name::<FieldProbe>() {
        return Err(report(Owner::schema().map(Report::Schema)));
    }
    T::deserialize(deserializer)
}

/// Ends a trial deserialization that was started to discover a schema. Leaves `report` in a thread-local variable for
/// [`schema_at`] to pick up, and returns an error that makes serde stop.
fn report<E: serde::de::Error>(report: Option<Report>) -> E {
    REPORT.set(report);
    E::custom("the schema probe has no data to deserialize")
}

/// A fake deserializer that has no data, and is used to discover a type's schema.
///
/// The vector selects the nested type to examine, as a path of indices of tuple items and enum variants.
struct Probe(Vec<usize>);

impl<'de> Deserializer<'de> for Probe {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(report(None))
    }

    fn deserialize_bool<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(report(Some(Report::Schema(Schema::Bool))))
    }

    fn deserialize_i64<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(report(Some(Report::Schema(Schema::Int))))
    }

    fn deserialize_unit<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(report(Some(Report::Tuple { length: 0 })))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0.split_first() {
            Some((_, path)) => visitor.visit_some(Probe(path.to_vec())),
            None => Err(report(Some(Report::Optional))),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.0.split_first() {
            Some((&skipped, path)) => visitor.visit_seq(Items {
                skipped,
                path: path.to_vec(),
            }),
            None => Err(report(Some(Report::Tuple { length }))),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(FieldProbe)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        variants: &[&str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.0.first() {
            Some(&index) => visitor.visit_enum(Variant(index)),
            None => Err(report(Some(Report::Enum {
                variant_count: variants.len(),
            }))),
        }
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit_struct newtype_struct seq
        tuple_struct map identifier ignored_any
    }
}

/// A fake tuple that steers serde to one item, in order to discover that item's schema. The first `skipped` items get
/// dummy values, and the next item is the one examined.
struct Items {
    skipped: usize,
    path: Vec<usize>,
}

impl<'de> SeqAccess<'de> for Items {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        let Some(skipped) = self.skipped.checked_sub(1) else {
            return seed
                .deserialize(Probe(std::mem::take(&mut self.path)))
                .map(Some);
        };
        self.skipped = skipped;
        seed.deserialize(&mut postcard::Deserializer::from_bytes(&ZEROS))
            .map(Some)
            .map_err(Error::custom)
    }
}

/// A fake enum value that steers serde into the variant with this index, in order to discover the enum's schema from
/// that variant's first field.
struct Variant(usize);

impl<'de> EnumAccess<'de> for Variant {
    type Error = Error;
    type Variant = FieldProbe;

    fn variant_seed<S: DeserializeSeed<'de>>(
        self,
        seed: S,
    ) -> Result<(S::Value, FieldProbe), Error> {
        Ok((seed.deserialize(self.0.into_deserializer())?, FieldProbe))
    }
}

/// A fake deserializer that discovers the schema of a struct or enum with a derived `Deserialize`. It is passed to the
/// first field, whose deserialization function then reports the schema of the enclosing type.
///
/// A [`Probe`] cannot do this job, because the field's type would recognize it and report its own schema.
struct FieldProbe;

impl<'de> Deserializer<'de> for FieldProbe {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(report(None))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

impl<'de> SeqAccess<'de> for FieldProbe {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        seed.deserialize(Self).map(Some)
    }
}

impl<'de> VariantAccess<'de> for FieldProbe {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Err(report(None))
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self)
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Atom, Function, Seq, Set, Str, Value};

    #[test]
    fn the_probe_finds_the_schema_of_every_data_type() {
        type Nested = (
            i64,
            (Str, (), Set<Atom>),
            Function<bool, Seq<Value>>,
            (Atom, Value, bool),
            Seq<i64>,
        );
        assert!(Nested::schema().is_some());
        assert_eq!(probe_schema::<Nested>(), Nested::schema());
    }

    #[test]
    fn other_types_have_no_schema() {
        #[derive(Deserialize)]
        struct Wrapper {
            _inner: Seq<i64>,
        }
        assert_eq!(probe_schema::<Wrapper>(), None);
        assert_eq!(probe_schema::<(i64, String)>(), None);
        assert_eq!(probe_schema::<Vec<i64>>(), None);
    }
}
