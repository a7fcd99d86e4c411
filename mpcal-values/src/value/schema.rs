//! Schemas, which describe the binary encoding of typed values.
//!
//! A program that does not have the Rust type of an encoded value can use its schema to decode it into a [`Value`].

mod matching;
pub(crate) mod probe;

use std::fmt;
use std::sync::OnceLock;

use serde::de::{DeserializeSeed, EnumAccess, Error, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::field_index::FieldIndex;
use super::nesting::nested;
use crate::{Atom, Function, Str, Value};

/// A description of a type's encoding in a binary format that is not self-describing, such as postcard.
///
/// `&Schema` implements serde's `DeserializeSeed`, which decodes bytes of that type into a [`Value`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Schema {
    /// A dynamic [`Value`], whose encoding is self-describing.
    Value,
    /// A boolean.
    Bool,
    /// An integer.
    Int,
    /// A string.
    Str,
    /// A TLC model value: an opaque named constant, such as `Nil`.
    Model,
    /// A sequence, with the schema of its items.
    Seq(#[serde(deserialize_with = "nested")] Box<Schema>),
    /// A set, with the schema of its elements.
    Set(#[serde(deserialize_with = "nested")] Box<Schema>),
    /// A function, with the schemas of its keys and its values.
    Function(#[serde(deserialize_with = "nested")] Box<(Schema, Schema)>),
    /// A tuple, with the schema of each item.
    Tuple(#[serde(deserialize_with = "nested")] Vec<Schema>),
    /// A record, with the name and schema of each field in encoding order.
    Record(
        #[serde(deserialize_with = "nested")] Vec<(String, Schema)>,
        #[serde(skip)] Shape,
    ),
    /// A tagged union, encoded as the index of an alternative followed by that alternative's value.
    OneOf(#[serde(deserialize_with = "nested")] Vec<Schema>),
    /// A type with only one possible value, such as the tag field of one kind of message. The schema holds the value,
    /// so it takes no bytes in the encoded data.
    Constant(Value),
}

/// The in-memory part of a record's schema: a cached index of the field names, and the default values of fields. It is
/// not serialized, and is ignored when schemas are compared.
#[derive(Clone, Default)]
pub struct Shape {
    /// A cached map from each field name to the index of the field's value. All records that are decoded with this
    /// schema share the map. It is built when the first one is decoded.
    positions: OnceLock<FieldIndex>,
    defaults: Vec<(String, Value)>,
}

impl Shape {
    fn field_index(&self, fields: &[(String, Schema)]) -> &FieldIndex {
        let names = fields.iter().map(|(name, _)| name.as_str().into());
        self.positions.get_or_init(|| FieldIndex::new(names))
    }
}

impl fmt::Debug for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Shape")
    }
}

impl PartialEq for Shape {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Shape {}

impl Schema {
    /// Creates the schema of a record with the given fields.
    #[must_use]
    pub fn record(fields: Vec<(String, Schema)>) -> Self {
        Self::Record(fields, Shape::default())
    }

    /// Adds default values for record fields, so that data from before those fields existed can still be loaded. When a
    /// write-ahead log is opened, a stored record that lacks such a field gets the default.
    ///
    /// If the schema is a union of record types, each of them gets the defaults.
    #[must_use]
    pub fn with_defaults(self, defaults: &[(&'static str, Value)]) -> Self {
        match self {
            Self::Record(fields, shape) => {
                let defaults = defaults
                    .iter()
                    .map(|(name, value)| ((*name).to_owned(), value.clone()))
                    .collect();
                Self::Record(fields, Shape { defaults, ..shape })
            }
            Self::OneOf(variants) => Self::OneOf(
                variants
                    .into_iter()
                    .map(|v| v.with_defaults(defaults))
                    .collect(),
            ),
            Self::Value | Self::Bool | Self::Int | Self::Str | Self::Model | Self::Constant(_) => {
                self
            }
            Self::Seq(_) | Self::Set(_) | Self::Function(_) | Self::Tuple(_) => self,
        }
    }

    /// Replaces the default values of a record's fields. Does nothing if this schema does not describe a record.
    pub fn set_defaults(&mut self, defaults: Vec<(String, Value)>) {
        if let Self::Record(_, shape) = self {
            shape.defaults = defaults;
        }
    }

    /// Returns the value to use for `field` when a stored record predates that field and therefore lacks it. Returns
    /// `None` if the field has no default, or if this schema does not describe a record.
    #[must_use]
    pub fn default_of(&self, field: &str) -> Option<&Value> {
        let Self::Record(_, shape) = self else {
            return None;
        };
        shape
            .defaults
            .iter()
            .find(|(name, _)| *name == field)
            .map(|(_, value)| value)
    }

    /// Returns `true` if this schema is safe for decoding untrusted input, in that a short input cannot decode to a
    /// huge value. The decoded size must be bounded by a small multiple of the encoded size.
    ///
    /// The danger comes from zero-sized types, whose encoding takes no bytes. The following are rejected:
    ///
    /// - A collection of zero-sized items, because a few bytes could encode any number of items.
    /// - A tuple or record with more than one zero-sized part.
    /// - A record with duplicate field names.
    pub(crate) fn is_safe_to_decode(&self) -> bool {
        let parts: Vec<&Schema> = match self {
            Self::Tuple(items) => items.iter().collect(),
            Self::Record(fields, _) => fields.iter().map(|(_, field)| field).collect(),
            _ => Vec::new(),
        };
        match self {
            Self::Seq(item) | Self::Set(item) => !item.is_zero_sized() && item.is_safe_to_decode(),
            Self::Function(both) => {
                !both.0.is_zero_sized() && both.0.is_safe_to_decode() && both.1.is_safe_to_decode()
            }
            Self::OneOf(variants) => variants.iter().all(Self::is_safe_to_decode),
            Self::Record(fields, _) if has_duplicate_names(fields) => false,
            _ => {
                parts.iter().all(|part| part.is_safe_to_decode())
                    && parts.iter().filter(|part| part.is_zero_sized()).count() <= 1
            }
        }
    }

    /// Returns `true` if values of this schema are encoded in zero bytes.
    fn is_zero_sized(&self) -> bool {
        match self {
            Self::Constant(_) => true,
            Self::Tuple(items) => items.iter().all(Self::is_zero_sized),
            Self::Record(fields, _) => fields.iter().all(|(_, field)| field.is_zero_sized()),
            _ => false,
        }
    }
}

impl fmt::Display for Schema {
    /// Formats the schema like a type annotation in a model, for example `Seq(Int)`. The alternatives of a union are
    /// separated by `|`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operand = |schema: &Schema| match schema {
            Self::Function(_) | Self::OneOf(_) => format!("({schema})"),
            simple => simple.to_string(),
        };
        let joined = |items: &[Schema], separator| {
            items
                .iter()
                .map(Self::to_string)
                .collect::<Vec<_>>()
                .join(separator)
        };
        match self {
            Self::Value => f.write_str("Value"),
            Self::Bool => f.write_str("Bool"),
            Self::Int => f.write_str("Int"),
            Self::Str => f.write_str("Str"),
            Self::Model => f.write_str("ModelValue"),
            Self::Seq(item) => write!(f, "Seq({item})"),
            Self::Set(item) => write!(f, "Set({item})"),
            Self::Function(both) => write!(f, "{} -> {}", operand(&both.0), operand(&both.1)),
            Self::Tuple(items) => write!(f, "<<{}>>", joined(items, ", ")),
            Self::Record(fields, _) => {
                let fields: Vec<_> = fields
                    .iter()
                    .map(|(name, field)| format!("{name}: {field}"))
                    .collect();
                write!(f, "{{ {} }}", fields.join(", "))
            }
            Self::OneOf(variants) => f.write_str(&joined(variants, " | ")),
            Self::Constant(value) => write!(f, "{value}"),
        }
    }
}

/// Returns `true` if two fields have the same name.
fn has_duplicate_names(fields: &[(String, Schema)]) -> bool {
    let mut names: Vec<&str> = fields.iter().map(|(name, _)| &name[..]).collect();
    names.sort_unstable();
    names.windows(2).any(|two| two[0] == two[1])
}

impl<'de> DeserializeSeed<'de> for &Schema {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        match self {
            Schema::Value => Value::deserialize(deserializer),
            Schema::Bool => bool::deserialize(deserializer).map(Value::Bool),
            Schema::Int => i64::deserialize(deserializer).map(Value::Int),
            Schema::Str => Str::deserialize(deserializer).map(Value::Str),
            Schema::Model => Atom::deserialize(deserializer).map(|Atom(name)| Value::Model(name)),
            Schema::Seq(_) | Schema::Set(_) => deserializer.deserialize_seq(self),
            Schema::Function(_) => deserializer.deserialize_map(self),
            Schema::Tuple(items) => deserializer.deserialize_tuple(items.len(), self),
            Schema::Record(fields, _) => deserializer.deserialize_tuple(fields.len(), self),
            Schema::OneOf(_) => deserializer.deserialize_enum("", &[], self),
            Schema::Constant(value) => Ok(value.clone()),
        }
    }
}

impl<'de> Visitor<'de> for &Schema {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let missing = || A::Error::custom(format_args!("incomplete value of type {self}"));
        match self {
            Schema::Seq(item) => {
                let items = std::iter::from_fn(|| access.next_element_seed(&**item).transpose());
                items.collect::<Result<_, _>>().map(Value::Seq)
            }
            Schema::Set(item) => {
                let items = std::iter::from_fn(|| access.next_element_seed(&**item).transpose());
                items.collect::<Result<_, _>>().map(Value::Set)
            }
            Schema::Tuple(items) => {
                let mut next = |item| access.next_element_seed(item)?.ok_or_else(missing);
                items
                    .iter()
                    .map(&mut next)
                    .collect::<Result<_, _>>()
                    .map(Value::Seq)
            }
            Schema::Record(fields, shape) => {
                let mut values = Vec::with_capacity(fields.len());
                for (_, field) in fields {
                    values.push(access.next_element_seed(field)?.ok_or_else(missing)?);
                }
                Ok(shape.field_index(fields).record(values))
            }
            _ => Err(missing()),
        }
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let Schema::Function(both) = self else {
            return Err(A::Error::custom(format_args!(
                "expected {self}, found a map"
            )));
        };
        let (key, value) = &**both;
        let mut function = Function::new();
        while let Some((key, value)) = access.next_entry_seed(key, value)? {
            function.insert(key, value);
        }
        Ok(Value::function(function))
    }

    fn visit_enum<A: EnumAccess<'de>>(self, access: A) -> Result<Value, A::Error> {
        let (index, content) = access.variant::<u32>()?;
        let Schema::OneOf(variants) = self else {
            return Err(A::Error::custom(format_args!(
                "expected {self}, found an enum"
            )));
        };
        let variant = variants
            .get(index as usize)
            .ok_or_else(|| A::Error::custom(format_args!("{self} has no variant {index}")))?;
        content.newtype_variant_seed(variant)
    }
}
