//! The names of opaque values as model values, and the binary encoding of all model values.
//!
//! The name of an opaque value has the name of its set, a letter for its format, and its contents in hexadecimal, as in
//! `~Values:x6869`. No TLA+ identifier starts with `~`, and all of them sort before it.
//!
//! In a binary format, an ordinary model value is the UTF-8 of its name. An opaque value starts with a byte that UTF-8
//! never has and that gives its format. The name of its set, `:` and the unchanged contents follow.

use std::cell::Cell;
use std::fmt;
use std::sync::OnceLock;
use std::thread::LocalKey;

use serde::de::{Error, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use xxhash_rust::xxh3::xxh3_128;

use super::Format;
use super::renaming::current_set;
use super::revision::{self, Revision};
use crate::{Str, Value};

/// The start of the name of every opaque value.
pub(super) const PREFIX: &str = "~";

/// The number of leading bytes that an abbreviation keeps, so that most values keep their order.
const KEPT_LENGTH: usize = 32;

/// The length of an abbreviation: the leading bytes and a 128-bit hash. Only shorter contents are left as they are.
const ABBREVIATED_LENGTH: usize = KEPT_LENGTH + 16;

/// The start of a long value, and the hash of all of it.
pub(super) type Abbreviation = [u8; ABBREVIATED_LENGTH];

const DIGITS: &[u8; 16] = b"0123456789abcdef";

/// The capacity in bytes above which a thread's encoding buffer is freed after use.
const MAX_RETAINED_CAPACITY: usize = 64 << 10;

thread_local! {
    /// The buffer in which a value's binary encoding is assembled.
    static BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
    static IS_ABBREVIATING: Cell<bool> = const { Cell::new(false) };
}

/// Runs `serialize`, during which the contents of a long opaque value are replaced by their first 32 bytes and a hash.
///
/// Equal values stay equal and different values stay different, but they can be decoded only as model values. That
/// suffices for a step log.
#[inline]
pub fn abbreviating<R>(serialize: impl FnOnce() -> R) -> R {
    while_set(&IS_ABBREVIATING, serialize)
}

/// Runs `work` with `flag` set, and restores the flag even if `work` panics.
#[inline]
pub(crate) fn while_set<R>(flag: &'static LocalKey<Cell<bool>>, work: impl FnOnce() -> R) -> R {
    struct Restore(&'static LocalKey<Cell<bool>>, bool);
    impl Drop for Restore {
        #[inline]
        fn drop(&mut self) {
            self.0.set(self.1);
        }
    }
    let _restore = Restore(flag, flag.replace(true));
    work()
}

/// Returns the name of the set that an opaque value belongs to, or `None` if `value` is a sample or is not opaque.
#[must_use]
pub fn set_of(value: &Value) -> Option<&str> {
    let Value::Model(name) = value else {
        return None;
    };
    Some(name.strip_prefix(PREFIX)?.split_once(':')?.0)
}

impl Format {
    const ALL: [Self; 2] = [Self::Raw, Self::MessagePack];

    /// Returns the format's letter in a name, and its first byte in the binary encoding.
    fn markers(self) -> (char, u8) {
        match self {
            Self::Raw => ('x', 0xff),
            Self::MessagePack => ('m', 0xfe),
        }
    }
}

/// The components of an opaque value.
pub(super) struct Parts<'s, P> {
    pub(super) set: &'s str,
    pub(super) format: Format,
    pub(super) payload: P,
}

impl<'s> Parts<'s, Vec<u8>> {
    /// Parses the name of an opaque value. Returns `None` for any other name.
    pub(super) fn of_name(name: &'s str) -> Option<Self> {
        let (set, rest) = name.strip_prefix(PREFIX)?.split_once(':')?;
        let format = Format::ALL
            .into_iter()
            .find(|format| rest.starts_with(format.markers().0))?;
        let digit = |c: &u8| match c {
            b'0'..=b'9' => Some(c - b'0'),
            b'a'..=b'f' => Some(c - b'a' + 10),
            _ => None,
        };
        let bytes = rest.as_bytes()[1..]
            .chunks(2)
            .map(|pair| Some(digit(&pair[0])? << 4 | digit(pair.get(1)?)?));
        Some(Self {
            set,
            format,
            payload: bytes.collect::<Option<_>>()?,
        })
    }
}

impl<P: AsRef<[u8]>> Parts<'_, P> {
    /// Returns the value's name as a model value.
    pub(super) fn name(&self) -> Str {
        let mut name = format!("{PREFIX}{}:{}", self.set, self.format.markers().0);
        name.reserve(2 * self.payload.as_ref().len());
        for byte in self.payload.as_ref() {
            name.extend([byte >> 4, byte & 15].map(|digit| char::from(DIGITS[usize::from(digit)])));
        }
        name.into()
    }

    /// Serializes the value in a binary format.
    pub(super) fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.serialize_caching(&OnceLock::new(), serializer)
    }

    /// Serializes the value like [`serialize`](Self::serialize), and keeps its abbreviation in `cache` if it needs one.
    pub(super) fn serialize_caching<S: Serializer>(
        &self,
        cache: &OnceLock<Abbreviation>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let bytes = assemble(self.set, self.format, self.payload.as_ref(), cache);
        let result = serializer.serialize_bytes(&bytes);
        recycle(bytes);
        result
    }
}

/// Returns the binary encoding of a value in the thread's buffer, which the caller should [`recycle`].
fn assemble(set: &str, format: Format, payload: &[u8], cache: &OnceLock<Abbreviation>) -> Vec<u8> {
    let mut payload = payload;
    if payload.len() >= ABBREVIATED_LENGTH && IS_ABBREVIATING.get() {
        payload = cache.get_or_init(|| abbreviation(payload));
    }

    let mut bytes = BUFFER.try_with(Cell::take).unwrap_or_default();
    bytes.clear();
    bytes.push(format.markers().1);
    bytes.extend_from_slice(set.as_bytes());
    bytes.push(b':');
    bytes.extend_from_slice(payload);
    bytes
}

fn recycle(bytes: Vec<u8>) {
    if bytes.capacity() <= MAX_RETAINED_CAPACITY {
        let _ = BUFFER.try_with(|buffer| buffer.set(bytes));
    }
}

fn abbreviation(payload: &[u8]) -> Abbreviation {
    let mut abbreviation = [0; ABBREVIATED_LENGTH];
    let (kept, hash) = abbreviation.split_at_mut(KEPT_LENGTH);
    kept.copy_from_slice(&payload[..KEPT_LENGTH]);
    hash.copy_from_slice(&xxh3_128(payload).to_be_bytes());
    abbreviation
}

/// A model value as it is found in a binary format.
pub(super) enum Encoded<'b> {
    Plain(&'b str),
    Opaque(Parts<'b, &'b [u8]>),
}

impl<'b> Encoded<'b> {
    fn of(bytes: &'b [u8]) -> Option<Self> {
        let Some(format) = Format::ALL
            .into_iter()
            .find(|format| bytes.first() == Some(&format.markers().1))
        else {
            return std::str::from_utf8(bytes).ok().map(Self::Plain);
        };
        let end = bytes.iter().position(|byte| *byte == b':')?;
        let set = std::str::from_utf8(&bytes[1..end]).ok()?;
        Some(Self::Opaque(Parts {
            set,
            format,
            payload: &bytes[end + 1..],
        }))
    }
}

/// The serde visitor that passes an encoded model value to a function.
pub(super) struct NameVisitor<F>(pub(super) F);

impl<R, F: FnOnce(Encoded<'_>) -> R> Visitor<'_> for NameVisitor<F> {
    type Value = R;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a model value")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<R, E> {
        Ok(self.0(Encoded::Plain(name)))
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<R, E> {
        match Encoded::of(bytes) {
            Some(encoded) => Ok(self.0(encoded)),
            None => Err(E::invalid_value(Unexpected::Bytes(bytes), &self)),
        }
    }
}

/// Serializes the name of a model value.
pub(crate) fn serialize<S: Serializer>(name: &Str, serializer: S) -> Result<S::Ok, S::Error> {
    match Parts::of_name(name) {
        Some(parts) if !serializer.is_human_readable() => parts.serialize(serializer),
        _ => name.serialize(serializer),
    }
}

/// Deserializes the name of a model value, as the inverse of [`serialize`].
pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Str, D::Error> {
    deserialize_with(deserializer, |_| Ok(None))
}

/// Deserializes a name like [`deserialize`], for a dynamic value, whose opaque elements no type will revise.
pub(crate) fn deserialize_revised<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Str, D::Error> {
    deserialize_with(deserializer, revision::of_dynamic)
}

fn deserialize_with<'de, D: Deserializer<'de>>(
    deserializer: D,
    revise: fn(&Parts<'_, &[u8]>) -> Revision,
) -> Result<Str, D::Error> {
    if deserializer.is_human_readable() {
        return Str::deserialize(deserializer);
    }

    let name_of = |encoded: Encoded<'_>| -> Result<Str, String> {
        let stored = match encoded {
            Encoded::Plain(name) => return Ok(Str::from(name)),
            Encoded::Opaque(parts) => Parts {
                set: current_set(parts.set, parts.format, parts.payload),
                ..parts
            },
        };
        let revised = revise(&stored)?;
        let payload = revised.as_deref().unwrap_or(stored.payload);
        Ok(Parts { payload, ..stored }.name())
    };
    let name = deserializer.deserialize_bytes(NameVisitor(name_of))?;
    name.map_err(D::Error::custom)
}
