//! The encodings of the contents of opaque values.
//!
//! Bytes are their own encoding. Every other type is encoded as MessagePack, which is self-describing, unlike the
//! format around it. A type can therefore use every serde attribute, and can gain a field without a migration.

use std::{fmt, io};

use bytes::Bytes;
use rmp_serde::config::{DefaultConfig, HumanReadableConfig, StructMapConfig};
use serde::de::{DeserializeOwned, IgnoredAny, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Format;
use super::fingerprint::Fingerprint;

/// The maximum nesting depth of a value, so that untrusted input cannot overflow the stack.
const MAX_DEPTH: usize = 64;

/// The capacity in bytes with which an encoding starts. Growing from zero would reallocate even a short one three times.
const INITIAL_CAPACITY: usize = 64;

/// An encoding of the Rust values of type `T`, which is either [`Raw`] or [`MessagePack`].
pub trait Codec<T> {
    /// The marker that is stored with each encoded value.
    const FORMAT: Format;

    /// Encodes a value.
    ///
    /// # Errors
    /// Returns the reason why the value cannot be serialized.
    fn encode(value: T) -> Result<Bytes, String>;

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

    /// Returns a hash that encoding and decoding must preserve, or `None` if they cannot change a value.
    #[doc(hidden)]
    fn fingerprint(_value: &T) -> Option<Fingerprint> {
        None
    }

    /// Returns `false` if the encoding of `value` differs from `encoded`, from which it was decoded. Every decoding
    /// calls this, so it may compare only a part of a large value.
    #[doc(hidden)]
    fn is_canonical(_value: &T, _encoded: &[u8]) -> bool {
        true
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

    fn encode(value: Bytes) -> Result<Bytes, String> {
        Ok(value)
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

    fn encode(value: T) -> Result<Bytes, String> {
        let mut encoded = Vec::with_capacity(INITIAL_CAPACITY);
        rmp_serde::encode::write_named(&mut encoded, &value).map_err(|error| error.to_string())?;
        Ok(encoded.into())
    }

    fn decode(encoded: &Bytes) -> Result<T, String> {
        decode_message_pack(encoded)
    }

    fn decode_slice(encoded: &[u8]) -> Result<T, String> {
        decode_message_pack(encoded)
    }

    fn fingerprint(value: &T) -> Option<Fingerprint> {
        Fingerprint::of(value).ok()
    }

    fn is_canonical(value: &T, encoded: &[u8]) -> bool {
        let mut expected = ExpectedBytes {
            rest: encoded,
            writes_left: MAX_COMPARED_WRITES,
        };
        match rmp_serde::encode::write_named(&mut expected, value) {
            Ok(()) => expected.rest.is_empty(),
            Err(_) => expected.writes_left == 0,
        }
    }

    fn stand_in(name: &str) -> Option<T> {
        let candidates = stand_ins(name);
        let named = candidates
            .iter()
            .find_map(|bytes| rmp_serde::from_slice(bytes).ok());
        named.or_else(|| postcard::from_bytes(&[0; 256]).ok())
    }

    fn serialize<S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
        value.serialize(serializer)
    }

    fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
        T::deserialize(deserializer)
    }
}

/// Decodes MessagePack, unless it is nested too deeply.
pub(super) fn decode_message_pack<T: DeserializeOwned>(encoded: &[u8]) -> Result<T, String> {
    check_depth(encoded)
        .and_then(|()| rmp_serde::from_slice(encoded))
        .map_err(|error| error.to_string())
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

/// The number of writes after which a comparison of encodings ends. A number or a string takes up to three.
const MAX_COMPARED_WRITES: usize = 256;

/// The number of bytes that are compared at the start of each write.
const MAX_COMPARED_BYTES: usize = 256;

/// A writer that compares an encoding without allocating it. It fails at a difference, or once it has no writes left.
struct ExpectedBytes<'b> {
    rest: &'b [u8],
    writes_left: usize,
}

impl io::Write for ExpectedBytes<'_> {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let compared = &bytes[..bytes.len().min(MAX_COMPARED_BYTES)];
        let is_expected = bytes.len() <= self.rest.len() && self.rest.starts_with(compared);
        if self.writes_left == 0 || !is_expected {
            return Err(io::ErrorKind::InvalidData.into());
        }

        self.rest = &self.rest[bytes.len()..];
        self.writes_left -= 1;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Fails if `encoded` is nested too deeply. The decoder counts the levels of enums only when it skips them.
fn check_depth(encoded: &[u8]) -> Result<(), rmp_serde::decode::Error> {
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

/// Decodes the output of a [`readable_serializer`]. If that has several values, decodes the first that is a `T`.
pub(super) fn decode_readable<T, C: Codec<T>>(encoded: &[u8]) -> Result<T, String> {
    let mut deserializer = rmp_serde::Deserializer::from_read_ref(encoded).with_human_readable();
    check_depth(encoded).map_err(|error| error.to_string())?;

    let error = match C::deserialize(&mut deserializer) {
        Ok(value) => return Ok(value),
        Err(error) => error.to_string(),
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
