//! The encodings of the contents of opaque values.
//!
//! Bytes are their own encoding. Every other type is encoded as MessagePack, which is self-describing, unlike the
//! format around it. A type can therefore use every serde attribute, and can gain a field without a migration.
//! [`canonical`] has the rules that give each value one encoding.

use std::fmt::{self, Debug};
use std::io;
use std::marker::PhantomData;

use bytes::Bytes;
use rmp_serde::config::{DefaultConfig, HumanReadableConfig, StructMapConfig};
use serde::de::{DeserializeOwned, IgnoredAny, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::revision::Revision;
use super::unknown_fields::{self, Findings, Options};
use super::{Format, canonical};

/// The maximum nesting depth of a value, so that untrusted input cannot overflow the stack.
const MAX_DEPTH: usize = 64;

/// An encoding of the Rust values of type `T`, which is either [`Raw`] or [`MessagePack`].
pub trait Codec<T> {
    /// The marker that is stored with each encoded value.
    const FORMAT: Format;

    /// Encodes a value. Also returns the result of decoding it again, if that was needed.
    ///
    /// # Errors
    /// Returns the reason why the value cannot be encoded without loss.
    fn encode(value: T) -> Result<(Bytes, Option<T>), String>
    where
        T: Debug;

    /// Decodes a value.
    ///
    /// # Errors
    /// Returns the reason why the bytes are not a `T`.
    fn decode(encoded: &Bytes) -> Result<T, String>;

    /// Decodes a value like [`decode`](Self::decode), from bytes that it cannot share.
    #[doc(hidden)]
    fn decode_slice(encoded: &[u8]) -> Result<T, String> {
        Self::decode(&Bytes::copy_from_slice(encoded))
    }

    /// `true` if a value is its own encoding, which [`borrow`](Self::borrow) then returns.
    #[doc(hidden)]
    const IS_BORROWED: bool = false;

    /// Returns the value that `encoded` is.
    #[doc(hidden)]
    fn borrow(_encoded: &Bytes) -> Option<&T> {
        None
    }

    /// Returns the revision of `encoded`, from which `value` was decoded.
    #[doc(hidden)]
    fn revise(_value: &T, _encoded: &[u8]) -> Revision
    where
        T: Debug,
    {
        Ok(None)
    }

    /// Returns a value to stand in for the model value `name`, if the type has one.
    fn stand_in(name: &str) -> Option<T>;

    /// Serializes a value in a human-readable format.
    ///
    /// # Errors
    /// Fails if the serializer fails.
    fn serialize<S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error>;

    /// Deserializes a value from a human-readable format.
    ///
    /// # Errors
    /// Fails if the input is not a `T`.
    fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error>;
}

/// The encoding of [`Bytes`], which shares their buffer.
///
/// In a human-readable format, bytes are a string if they are valid UTF-8, and otherwise a list of numbers.
#[derive(Debug)]
pub enum Raw {}

impl Codec<Bytes> for Raw {
    const FORMAT: Format = Format::Raw;

    fn encode(value: Bytes) -> Result<(Bytes, Option<Bytes>), String> {
        Ok((value, None))
    }

    fn decode(encoded: &Bytes) -> Result<Bytes, String> {
        Ok(encoded.clone())
    }

    const IS_BORROWED: bool = true;

    fn borrow(encoded: &Bytes) -> Option<&Bytes> {
        Some(encoded)
    }

    fn stand_in(name: &str) -> Option<Bytes> {
        Some(Bytes::copy_from_slice(name.as_bytes()))
    }

    fn serialize<S: Serializer>(value: &Bytes, serializer: S) -> Result<S::Ok, S::Error> {
        match std::str::from_utf8(value) {
            Ok(text) => serializer.serialize_str(text),
            Err(_) => serializer.collect_seq(value.iter()),
        }
    }

    fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
        deserializer.deserialize_any(BytesVisitor)
    }
}

struct BytesVisitor;

impl<'de> Visitor<'de> for BytesVisitor {
    type Value = Bytes;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string or a list of bytes")
    }

    fn visit_str<E>(self, text: &str) -> Result<Bytes, E> {
        Ok(Bytes::copy_from_slice(text.as_bytes()))
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Bytes, E> {
        Ok(Bytes::copy_from_slice(bytes))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Bytes, A::Error> {
        std::iter::from_fn(|| items.next_element::<u8>().transpose()).collect()
    }
}

/// The encoding of any type that implements serde's traits.
#[derive(Debug)]
pub enum MessagePack {}

impl<T: Serialize + DeserializeOwned> Codec<T> for MessagePack {
    const FORMAT: Format = Format::MessagePack;

    fn encode(value: T) -> Result<(Bytes, Option<T>), String>
    where
        T: Debug,
    {
        let (encoded, decoded) = canonical::encode(&value)?;
        Ok((encoded.into(), Some(decoded)))
    }

    fn decode(encoded: &Bytes) -> Result<T, String> {
        canonical::decode(encoded)
    }

    fn decode_slice(encoded: &[u8]) -> Result<T, String> {
        canonical::decode(encoded)
    }

    fn revise(value: &T, encoded: &[u8]) -> Revision
    where
        T: Debug,
    {
        Ok(canonical::revise(value, encoded)?.map(Bytes::from))
    }

    fn stand_in(name: &str) -> Option<T> {
        let candidates = stand_ins(name);
        let named = candidates
            .iter()
            .find_map(|bytes| decode_message_pack(bytes).ok());
        named.or_else(|| postcard::from_bytes(&[0; 256]).ok())
    }

    fn serialize<S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
        value.serialize(serializer)
    }

    fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
        T::deserialize(deserializer)
    }
}

/// Writes MessagePack with the names of fields and variants.
pub(super) fn write_message_pack(
    out: &mut impl io::Write,
    value: &impl Serialize,
) -> Result<(), String> {
    rmp_serde::encode::write_named(out, value).map_err(|error| error.to_string())
}

/// Decodes MessagePack whose depth has been checked, and observes which fields the type ignores.
pub(super) fn read_message_pack<T: DeserializeOwned>(
    encoded: &[u8],
    options: Options,
) -> Result<(T, Findings), String> {
    let mut source = rmp_serde::Deserializer::from_read_ref(encoded);
    unknown_fields::deserialize_with(&mut source, options).map_err(|error| error.to_string())
}

/// Decodes MessagePack, unless it is nested too deeply.
pub(super) fn decode_message_pack<T: DeserializeOwned>(encoded: &[u8]) -> Result<T, String> {
    check_depth(encoded).map_err(|error| error.to_string())?;
    let (value, _) = read_message_pack::<T>(encoded, Options::default())?;
    Ok(value)
}

/// Returns the encodings to try for the stand-in of the model value `name`.
fn stand_ins(name: &str) -> Vec<Vec<u8>> {
    let number: u64 = name[name.trim_end_matches(|c: char| c.is_ascii_digit()).len()..]
        .parse()
        .unwrap_or(0);
    // A `u128` is encoded as 16 bytes, like a UUID.
    let candidates = [
        rmp_serde::to_vec(name),
        rmp_serde::to_vec(&number),
        rmp_serde::to_vec(&u128::from(number)),
    ];
    candidates.into_iter().flatten().collect()
}

/// Fails if `encoded` is nested too deeply. The decoder counts the levels of enums only when it skips them.
pub(super) fn check_depth(encoded: &[u8]) -> Result<(), rmp_serde::decode::Error> {
    // Each level takes at least a byte.
    if encoded.len() <= MAX_DEPTH {
        return Ok(());
    }
    let mut skipping = rmp_serde::Deserializer::from_read_ref(encoded);
    skipping.set_max_depth(MAX_DEPTH + 1);
    IgnoredAny::deserialize(&mut skipping).map(drop)
}

/// Returns a serializer that writes a value's human-readable form to `out`, as MessagePack.
pub(super) fn readable_serializer(
    out: &mut Vec<u8>,
) -> rmp_serde::Serializer<&mut Vec<u8>, HumanReadableConfig<StructMapConfig<DefaultConfig>>> {
    rmp_serde::Serializer::new(out)
        .with_struct_map()
        .with_human_readable()
}

/// A `T` that is deserialized from the human-readable form of the codec `C`.
struct Readable<T, C>(T, PhantomData<C>);

impl<'de, T, C: Codec<T>> Deserialize<'de> for Readable<T, C> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = <C as Codec<T>>::deserialize(deserializer)?;
        Ok(Self(value, PhantomData))
    }
}

/// Decodes the output of a [`readable_serializer`]. If that has several values, decodes the first that is a `T`.
pub(super) fn decode_readable<T, C: Codec<T>>(encoded: &[u8]) -> Result<T, String> {
    let options = Options {
        names_fields: false,
        is_human_readable: true,
    };
    check_depth(encoded).map_err(|error| error.to_string())?;

    let error = match read_message_pack::<Readable<T, C>>(encoded, options) {
        Ok((Readable(value, _), _)) => return Ok(value),
        Err(error) => error,
    };
    match after_first_value(encoded) {
        [] => Err(error),
        rest => decode_readable::<T, C>(rest).map_err(|_| error),
    }
}

/// Returns the bytes that follow the first value in `encoded`.
fn after_first_value(encoded: &[u8]) -> &[u8] {
    let mut rest = encoded;
    let skipped = IgnoredAny::deserialize(&mut rmp_serde::Deserializer::new(&mut rest));
    skipped.map_or(&[], |_| rest)
}
