//! The canonical encoding of a value of a serde type: the only one that equal values have, and one that loses nothing.
//!
//! It is MessagePack with sorted hash tables, or the [`extended`] encoding if MessagePack would change the value.
//! Bytes from another version of the type or of this crate are converted to it when they are decoded.

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec::{check_depth, read_message_pack, write_message_pack};
use super::fingerprint::Fingerprint;
use super::sorting::Output;
use super::tree::Tree;
use super::unknown_fields::{self, Findings, Options};
use super::{buffered_fields, extended, variants};

/// The capacity in bytes with which an encoding starts. Growing from zero would reallocate even a short one three times.
const INITIAL_CAPACITY: usize = 64;

/// The number of decodings that must agree before a collection of an unknown type is taken to have a fixed order.
const TRIAL_COUNT: usize = 16;

const CHANGED: &str = "it is read back as another value: check serde attributes such as `untagged`, `default` and \
                       `skip_serializing_if`";

const UNSTABLE: &str = "it has several encodings, so the model would take equal values for different ones: let serde \
                        serialize each hash table directly, or use `BTreeMap` and `BTreeSet`";

#[derive(Clone, Copy, PartialEq)]
enum Layout {
    MessagePack,
    Extended,
}

impl Layout {
    fn of(encoded: &[u8]) -> Self {
        if encoded.starts_with(&extended::PREFIX) {
            Self::Extended
        } else {
            Self::MessagePack
        }
    }

    fn write(self, value: &impl Serialize, capacity: usize) -> Result<Output, String> {
        let mut bytes = Vec::with_capacity(capacity);
        if self == Self::MessagePack {
            let output = Output::new(bytes, true);
            write_message_pack(&mut &output, &output.sorted(value))?;
            return Ok(output);
        }

        bytes.extend(extended::PREFIX);
        let output = Output::new(bytes, false);
        let sorted = output.sorted(value);
        let written = sorted.serialize(&mut extended::Writer::new(&mut &output));
        written.map_err(|error| error.to_string())?;
        Ok(output)
    }

    fn bytes(self, value: &impl Serialize, capacity: usize) -> Result<Vec<u8>, String> {
        self.write(value, capacity).map(Output::into_bytes)
    }
}

/// Encodes `value` in the layout of its earlier encoding `unsorted`, but with sorted hash tables.
///
/// # Errors
/// Returns the reason why the value cannot be serialized.
pub fn sort_hash_tables(value: &impl Serialize, unsorted: &[u8]) -> Result<Vec<u8>, String> {
    Layout::of(unsorted).bytes(value, unsorted.len())
}

/// Decodes bytes whose depth has been checked, and observes which fields the type ignores.
fn read<T: DeserializeOwned>(encoded: &[u8], options: Options) -> Result<(T, Findings), String> {
    let Some(mut rest) = encoded.strip_prefix(&extended::PREFIX) else {
        return read_message_pack(encoded, options);
    };
    let mut source = extended::Reader::new(&mut rest);
    unknown_fields::deserialize_with(&mut source, options).map_err(|error| error.to_string())
}

/// Decodes an encoding, which need not be canonical.
pub(super) fn decode<T: DeserializeOwned>(encoded: &[u8]) -> Result<T, String> {
    match Layout::of(encoded) {
        Layout::MessagePack => super::codec::decode_message_pack(encoded),
        Layout::Extended => read(encoded, Options::default()).map(|(value, _)| value),
    }
}

/// Returns the canonical encoding of `value`, and the result of decoding it.
pub(super) fn encode<T>(value: &T) -> Result<(Vec<u8>, T), String>
where
    T: Debug + Serialize + DeserializeOwned,
{
    let expected = Fingerprint::of(value)?;
    let read_back = |encoded: Vec<u8>| {
        let (decoded, findings) = read::<T>(&encoded, Options::default())?;
        let has_other_variants =
            findings.is_buffered && variants::hash(&decoded) != variants::hash(value);
        if has_other_variants || Fingerprint::of(&decoded)? != expected {
            return Err(CHANGED.to_owned());
        }
        if Layout::of(&encoded).bytes(&decoded, encoded.len())? != encoded {
            return Err(UNSTABLE.to_owned());
        }
        Ok((encoded, decoded))
    };

    let plain = Layout::MessagePack.bytes(value, INITIAL_CAPACITY)?;
    check_depth(&plain).map_err(|error| error.to_string())?;
    read_back(plain).or_else(|error| {
        // A random order can repeat by chance, which must not decide the layout.
        if error == UNSTABLE {
            return Err(error);
        }
        let extended = Layout::Extended.bytes(value, INITIAL_CAPACITY);
        extended.and_then(read_back).map_err(|_| error)
    })
}

/// Returns the canonical encoding of `value`, which was decoded from `stored`, or `None` if `stored` is to be kept.
///
/// # Errors
/// Fails if `stored` has a field that `T` lacks.
pub(super) fn revise<T>(value: &T, stored: &[u8]) -> Result<Option<Vec<u8>>, String>
where
    T: Debug + Serialize + DeserializeOwned,
{
    // A variant that is kept only for old data may refuse to be serialized.
    let layout = Layout::of(stored);
    let Ok(output) = layout.write(value, stored.len()) else {
        return Ok(None);
    };
    let has_unknown_order = output.has_unknown_order();
    let rewritten = output.into_bytes();

    if rewritten != stored {
        if let Some(field) = lost_field(value, stored, &rewritten) {
            return Err(format!(
                "the field `{field}` would be lost: declare it, accept it under a new name with `#[serde(alias)]`, or \
                 discard it with `#[serde(default, skip_serializing)]`"
            ));
        }

        // Copies of the stored value must stay equal, although the type has a random order or default.
        let trial_count = if has_unknown_order { TRIAL_COUNT } else { 1 };
        let trial = || layout.bytes(&decode::<T>(stored)?, stored.len());
        if (0..trial_count).any(|_| trial().as_ref() != Ok(&rewritten)) {
            return Ok(None);
        }
    } else if layout == Layout::MessagePack {
        return Ok(None);
    }

    // The first attempt fails if a discarded field has a variant that the encoding omits.
    let current = encode(value).or_else(|_| encode(&decode::<T>(&rewritten)?));
    let current = current.ok().map(|(encoded, _)| encoded);
    Ok(current.filter(|current| current != stored))
}

/// Returns the name of a field of `stored` that `T` ignores. `rewritten` is the encoding of the decoded `value`.
#[cold]
fn lost_field<T>(value: &T, stored: &[u8], rewritten: &[u8]) -> Option<String>
where
    T: Serialize + DeserializeOwned,
{
    let options = Options {
        names_fields: true,
        is_human_readable: false,
    };
    let (_, findings) = read::<T>(stored, options).ok()?;
    if findings.unknown.is_some() || !findings.is_buffered {
        return findings.unknown;
    }

    let expected = Fingerprint::of(value).ok()?;
    lost_buffered_field(stored, rewritten, &|encoded: &[u8]| {
        decode::<T>(encoded).is_ok_and(|other| Fingerprint::of(&other) == Ok(expected))
    })
}

/// Returns the name of a field of `stored` that serde's buffer has dropped. `is_alike` returns `true` if an encoding has the
/// same value as `stored`.
fn lost_buffered_field(
    stored: &[u8],
    rewritten: &[u8],
    is_alike: &dyn Fn(&[u8]) -> bool,
) -> Option<String> {
    let decodes_alike = |tree: &Tree| {
        let encoded = Layout::of(stored).bytes(tree, stored.len());
        encoded.is_ok_and(|encoded| is_alike(&encoded))
    };
    buffered_fields::find_dropped(
        decode(stored).ok()?,
        decode(rewritten).ok()?,
        &decodes_alike,
    )
}
