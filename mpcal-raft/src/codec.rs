//! The encoding of the user's types: MessagePack with the names of fields and variants, as for a model's opaque values.
//!
//! Like the write-ahead log, decoding refuses a stored field that the type lacks, rather than discard data.

mod unknown_fields;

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
    let (value, unknown) = unknown_fields::deserialize(source).map_err(mismatch::<T>)?;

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

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::fmt::Debug;
    use std::net::IpAddr;

    use serde::Deserialize;

    use super::*;

    #[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    enum Key<T> {
        Unit,
        Newtype(T),
        Tuple(u8, T),
        Struct { first: u8, inner: T },
    }

    fn assert_is_key<K: Debug + Ord + Serialize + DeserializeOwned>(key: K) {
        let map = BTreeMap::from([(key, 1)]);
        let bytes = encode(&map).unwrap();
        assert_eq!(decode(&bytes).as_ref(), Ok(&map));
        assert_eq!(read(&mut &bytes[..]), Ok(map));
    }

    #[test]
    fn a_map_can_have_keys_of_any_type() {
        assert_is_key(vec![4_u8, 255]);
        assert_is_key(Encoded::from([255, 0]));
        assert_is_key(('é', true, i128::MIN, Some(String::new())));
        assert_is_key(u128::MAX);
        assert_is_key(());
        assert_is_key(None::<u8>);
        assert_is_key(IpAddr::from([127, 0, 0, 1]));
        assert_is_key(BTreeMap::from([(BTreeSet::from([1]), 2)]));
        for key in [
            Key::Unit,
            Key::Newtype(1),
            Key::Tuple(1, 2),
            Key::Struct { first: 1, inner: 2 },
        ] {
            assert_is_key(key);
        }
    }

    #[test]
    fn an_unknown_field_is_found_in_keys_and_values() {
        #[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
        struct Old {
            note: u8,
        }
        #[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
        struct New {}

        let old = || Key::Struct {
            first: 1,
            inner: vec![Some(Old { note: 2 })],
        };
        type Nested = Key<Vec<Option<New>>>;

        let in_key = encode(&BTreeMap::from([(old(), 1)])).unwrap();
        let in_value = encode(&BTreeMap::from([((1, 2), old())])).unwrap();
        for error in [
            decode::<BTreeMap<Nested, u8>>(&in_key).unwrap_err(),
            decode::<BTreeMap<(u8, u8), Nested>>(&in_value).unwrap_err(),
        ] {
            assert!(
                error.contains("the field `inner.note` would be lost"),
                "{error}"
            );
        }
    }
}
