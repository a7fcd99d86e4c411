//! The encoding of the user's types: MessagePack with the names of fields and variants, as for a model's opaque values.

use std::any::type_name;
use std::io::{self, Read, Write};

use serde::de::DeserializeOwned;
use serde::Serialize;

/// An encoded value.
pub(crate) type Encoded = serde_bytes::ByteBuf;

pub(crate) fn encode<T: Serialize>(value: &T) -> io::Result<Encoded> {
    let mut bytes = Vec::with_capacity(64);
    write(&mut bytes, value)?;
    Ok(bytes.into())
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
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
    rmp_serde::from_read(reader).map_err(mismatch::<T>)
}

fn mismatch<T>(error: rmp_serde::decode::Error) -> String {
    format!("cannot be read as a `{}`: {error}", type_name::<T>())
}
