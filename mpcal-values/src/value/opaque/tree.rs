//! An encoded value without its Rust type. Unlike other such types, it can hold a map with a repeated key.

use std::fmt;

use serde::de::{Deserializer, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};

#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Tree {
    Unit,
    Bool(bool),
    Char(char),
    U64(u64),
    I64(i64),
    U128(u128),
    I128(i128),
    /// The bits of a float.
    F32(u32),
    F64(u64),
    Str(Box<str>),
    Bytes(Box<[u8]>),
    Option(Option<Box<Tree>>),
    Seq(Vec<Tree>),
    Map(Vec<(Tree, Tree)>),
}

impl Serialize for Tree {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Unit => serializer.serialize_unit(),
            Self::Bool(value) => value.serialize(serializer),
            Self::Char(value) => value.serialize(serializer),
            Self::U64(number) => number.serialize(serializer),
            Self::I64(number) => number.serialize(serializer),
            Self::U128(number) => number.serialize(serializer),
            Self::I128(number) => number.serialize(serializer),
            Self::F32(bits) => serializer.serialize_f32(f32::from_bits(*bits)),
            Self::F64(bits) => serializer.serialize_f64(f64::from_bits(*bits)),
            Self::Str(text) => serializer.serialize_str(text),
            Self::Bytes(bytes) => serializer.serialize_bytes(bytes),
            Self::Option(value) => value.serialize(serializer),
            Self::Seq(items) => items.serialize(serializer),
            Self::Map(entries) => {
                serializer.collect_map(entries.iter().map(|entry| (&entry.0, &entry.1)))
            }
        }
    }
}

impl<'de> Deserialize<'de> for Tree {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        source.deserialize_any(TreeVisitor)
    }
}

struct TreeVisitor;

macro_rules! scalars {
    ($($method:ident($($name:ident: $type:ty)?) => $tree:expr,)+) => {$(
        fn $method<E>(self, $($name: $type)?) -> Result<Tree, E> {
            Ok($tree)
        }
    )+};
}

impl<'de> Visitor<'de> for TreeVisitor {
    type Value = Tree;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any value")
    }

    scalars! {
        visit_unit() => Tree::Unit,
        visit_none() => Tree::Option(None),
        visit_bool(value: bool) => Tree::Bool(value),
        visit_char(value: char) => Tree::Char(value),
        visit_u64(number: u64) => Tree::U64(number),
        visit_i64(number: i64) => Tree::I64(number),
        visit_u128(number: u128) => Tree::U128(number),
        visit_i128(number: i128) => Tree::I128(number),
        visit_f32(number: f32) => Tree::F32(number.to_bits()),
        visit_f64(number: f64) => Tree::F64(number.to_bits()),
        visit_str(text: &str) => Tree::Str(text.into()),
        visit_bytes(bytes: &[u8]) => Tree::Bytes(bytes.into()),
    }

    fn visit_some<D: Deserializer<'de>>(self, source: D) -> Result<Tree, D::Error> {
        Ok(Tree::Option(Some(Box::deserialize(source)?)))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut source: A) -> Result<Tree, A::Error> {
        let items = std::iter::from_fn(|| source.next_element().transpose());
        items.collect::<Result<_, _>>().map(Tree::Seq)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut source: A) -> Result<Tree, A::Error> {
        let entries = std::iter::from_fn(|| source.next_entry().transpose());
        entries.collect::<Result<_, _>>().map(Tree::Map)
    }
}
