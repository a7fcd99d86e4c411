//! Immutable strings that are cheap to clone and need no allocation for literals and short texts.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;

use serde::de::Visitor;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use smol_str::SmolStr;

/// An immutable TLA+ string, which is a static literal, inline (up to 23 bytes) or reference-counted.
///
/// It is serialized as a string in human-readable serde formats, and as bytes in binary formats.
///
/// # Examples
///
/// ```
/// use mpcal_values::{Data, Str};
///
/// const GRANT: Str = Str::literal("grant");
///
/// assert_eq!(GRANT, Str::from("grant"));
/// assert_eq!(GRANT.as_str(), "grant");
/// assert_eq!(GRANT.to_value().to_string(), "\"grant\"");
/// ```
#[derive(Clone)]
pub struct Str(SmolStr);

impl Str {
    /// Creates a string from a static literal, without allocating.
    #[must_use]
    pub const fn literal(text: &'static str) -> Self {
        Self(SmolStr::new_static(text))
    }

    /// Returns the contents as a string slice.
    #[must_use]
    #[inline]
    pub fn as_str(&self) -> &str {
        self.0.as_str()
    }
}

impl Deref for Str {
    type Target = str;
    #[inline]
    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl Borrow<str> for Str {
    fn borrow(&self) -> &str {
        self.as_str()
    }
}

impl From<&str> for Str {
    #[inline]
    fn from(text: &str) -> Self {
        Self(SmolStr::new(text))
    }
}

impl From<String> for Str {
    fn from(text: String) -> Self {
        Self(SmolStr::new(text))
    }
}

impl PartialEq for Str {
    fn eq(&self, other: &Self) -> bool {
        // A diff compares the unchanged neighbours of a changed item, which may be long.
        std::ptr::eq(self.as_str(), other.as_str()) || self.as_str() == other.as_str()
    }
}

impl PartialEq<str> for Str {
    fn eq(&self, other: &str) -> bool {
        self.as_str() == other
    }
}

impl Eq for Str {}

impl PartialOrd for Str {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Str {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let left = self.as_bytes();
        let right = other.as_bytes();

        // The first bytes decide most comparisons, without a call of `memcmp`.
        let head_order = match (left.first_chunk(), right.first_chunk()) {
            (Some(left), Some(right)) => u64::from_be_bytes(*left).cmp(&u64::from_be_bytes(*right)),
            _ => left.first().cmp(&right.first()),
        };
        head_order.then_with(|| left.cmp(right))
    }
}

impl Hash for Str {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.as_str().hash(state);
    }
}

impl fmt::Debug for Str {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl fmt::Display for Str {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl Serialize for Str {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.serialize_str(self.as_str())
        } else {
            serializer.serialize_bytes(self.as_bytes())
        }
    }
}

// Inlined so that the string is constructed at its destination instead of being copied there. Binary formats supply raw
// bytes, which `simdutf8` validates in half the time of the standard library.
impl<'de> Deserialize<'de> for Str {
    #[inline]
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::value::schema::probe::answer_probe::<Self, D>()?;
        if deserializer.is_human_readable() {
            deserializer.deserialize_str(StrVisitor)
        } else {
            deserializer.deserialize_bytes(StrVisitor)
        }
    }
}

/// The serde visitor that builds a [`Str`], copying the input once.
struct StrVisitor;

impl Visitor<'_> for StrVisitor {
    type Value = Str;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    #[inline]
    fn visit_str<E>(self, text: &str) -> Result<Str, E> {
        Ok(Str::from(text))
    }

    #[inline]
    fn visit_bytes<E: serde::de::Error>(self, text: &[u8]) -> Result<Str, E> {
        match simdutf8::basic::from_utf8(text) {
            Ok(text) => Ok(Str::from(text)),
            Err(_) => Err(E::invalid_value(serde::de::Unexpected::Bytes(text), &self)),
        }
    }
}
