//! The encoding of the user's types: MessagePack with the names of fields and variants, as for a model's opaque values.
//!
//! Like the write-ahead log, decoding refuses a stored field that the type lacks, rather than discard data.

use std::any::type_name;
use std::fmt::Display;
use std::io::{self, Read, Write};

use serde::de::DeserializeOwned;
use serde::{Deserializer, Serialize};

/// An encoded value.
pub(crate) type Encoded = serde_bytes::ByteBuf;

pub(crate) fn encode<T: Serialize>(value: &T) -> io::Result<Encoded> {
    let mut bytes = Vec::with_capacity(64);
    write(&mut bytes, value)?;
    Ok(bytes.into())
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    deserialize_all(&mut rmp_serde::Deserializer::from_read_ref(bytes))
}

/// Decodes one of this crate's own types, without the cost of looking for unknown fields.
pub(crate) fn decode_own<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    rmp_serde::from_slice(bytes).map_err(mismatch::<T>)
}

pub(crate) fn write<T: Serialize>(writer: &mut impl Write, value: &T) -> io::Result<()> {
    rmp_serde::encode::write_named(writer, value).map_err(|error| match error {
        rmp_serde::encode::Error::InvalidValueWrite(error) => error.into(),
        other => io::Error::other(format!(
            "cannot serialize a `{}`: {other}",
            type_name::<T>()
        )),
    })
}

pub(crate) fn read<T: DeserializeOwned>(reader: &mut impl Read) -> Result<T, String> {
    deserialize_all(&mut rmp_serde::Deserializer::new(reader))
}

fn deserialize_all<'de, T: DeserializeOwned>(source: impl Deserializer<'de>) -> Result<T, String> {
    let mut unknown = None;
    let value = serde_ignored::deserialize(source, |path| {
        // A path has `?` for each newtype and option.
        unknown.get_or_insert_with(|| path.to_string().replace("?.", ""));
    });
    let value = value.map_err(mismatch::<T>)?;

    match unknown {
        None => Ok(value),
        Some(field) => Err(mismatch::<T>(format!(
            "the field `{field}` would be lost (to discard it, declare it with `#[serde(default, skip_serializing)]`)"
        ))),
    }
}

fn mismatch<T>(error: impl Display) -> String {
    format!("cannot be read as a `{}`: {error}", type_name::<T>())
}
