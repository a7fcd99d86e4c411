//! The shortened `Debug` form of opaque values, for [`abridged`](crate::abridged).

use std::fmt::{self, Debug, Write};

use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::name::Parts;
use super::{Bytes, Format, codec};
use crate::Value;
use crate::value::abridge::budget::Scope;

/// The size in bytes up to which MessagePack of an unknown type is decoded. Some callers discard their error message.
const MAX_DECODED_LENGTH: usize = 2048;

/// Returns a model value that prints like `element`, or `None` unless a value is being abridged.
pub(super) fn stand_in(element: &dyn Debug) -> Option<Value> {
    // The Rust value may contain a model's values, and print them.
    let (_scope, length) = Scope::suspend()?;
    let text = truncated(format_args!("{element:?}"), length);
    Some(Value::Model(text.into()))
}

/// Returns the contents of the opaque value called `name`, or the name of any other model value, in `length` bytes.
pub(crate) fn of_name(name: &str, length: usize) -> String {
    // The name has two digits for each byte, after the set's name, a colon and a letter.
    let start = name.find(':').map_or(0, |colon| colon + 2);
    let size = name.len().saturating_sub(start) / 2;
    let decoded_size = size.min(MAX_DECODED_LENGTH.max(length));
    let parts = name
        .get(..start + 2 * decoded_size)
        .and_then(Parts::of_name);

    let contents = parts.and_then(|parts| match parts.format {
        Format::Raw => {
            let bytes = Bytes::from(parts.payload);
            Some(truncated(format_args!("{bytes:?}"), length))
        }
        Format::MessagePack if decoded_size < size => {
            Some(format!("{}(… {size} bytes)", parts.set))
        }
        Format::MessagePack => {
            let contents: Untyped = codec::decode_message_pack(&parts.payload).ok()?;
            Some(truncated(format_args!("{contents:?}"), length))
        }
    });
    contents.unwrap_or_else(|| truncated(format_args!("{name}"), length))
}

/// Formats `arguments`, but stops after `length` bytes and then adds an ellipsis.
pub(crate) fn truncated(arguments: fmt::Arguments<'_>, length: usize) -> String {
    struct Bounded(String, usize);
    impl Write for Bounded {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            for character in text.chars() {
                if self.0.len() >= self.1 {
                    return Err(fmt::Error);
                }
                self.0.push(character);
            }
            Ok(())
        }
    }

    let mut out = Bounded(String::new(), length);
    if out.write_fmt(arguments).is_err() {
        out.0.push('…');
    }
    out.0
}

/// The contents of an opaque value whose Rust type is unknown.
enum Untyped {
    /// A number, a boolean, bytes or `None`, already formatted.
    Scalar(String),
    Text(String),
    List(Vec<Untyped>),
    Map(Vec<(Untyped, Untyped)>),
}

impl Debug for Untyped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Scalar(text) => f.write_str(text),
            Self::Text(text) => text.fmt(f),
            Self::List(items) => items.fmt(f),
            Self::Map(entries) => {
                f.write_str("{")?;
                for (position, (key, value)) in entries.iter().enumerate() {
                    f.write_str(if position == 0 { " " } else { ", " })?;
                    match key {
                        Self::Text(name) => write!(f, "{}: {value:?}", name.escape_debug())?,
                        Self::Scalar(_) | Self::List(_) | Self::Map(_) => {
                            write!(f, "{key:?}: {value:?}")?;
                        }
                    }
                }
                f.write_str(" }")
            }
        }
    }
}

impl<'de> Deserialize<'de> for Untyped {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(UntypedVisitor)
    }
}

struct UntypedVisitor;

fn scalar<E>(value: impl Debug) -> Result<Untyped, E> {
    Ok(Untyped::Scalar(format!("{value:?}")))
}

impl<'de> Visitor<'de> for UntypedVisitor {
    type Value = Untyped;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_unit<E>(self) -> Result<Untyped, E> {
        scalar(None::<()>)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Untyped, E> {
        scalar(value)
    }

    fn visit_i64<E>(self, value: i64) -> Result<Untyped, E> {
        scalar(value)
    }

    fn visit_u64<E>(self, value: u64) -> Result<Untyped, E> {
        scalar(value)
    }

    fn visit_f64<E>(self, value: f64) -> Result<Untyped, E> {
        scalar(value)
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Untyped, E> {
        scalar(Bytes::copy_from_slice(bytes))
    }

    fn visit_str<E>(self, text: &str) -> Result<Untyped, E> {
        Ok(Untyped::Text(text.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Untyped, A::Error> {
        std::iter::from_fn(|| items.next_element().transpose())
            .collect::<Result<_, _>>()
            .map(Untyped::List)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Untyped, A::Error> {
        std::iter::from_fn(|| entries.next_entry().transpose())
            .collect::<Result<_, _>>()
            .map(Untyped::Map)
    }
}
