//! The shared part of an opaque value: its encoding, and the Rust value once a program has asked for that.
//!
//! A model never looks into an opaque value, so most values in a node's state are only ever encoded.

use std::sync::OnceLock;

use bytes::Bytes;

use super::Codec;
use super::name::Abbreviation;
use crate::Str;

/// The greatest length of an encoding that needs no allocation of its own. With it, an [`Encoding`] fills a cache line.
const MAX_INLINE_LENGTH: usize = 62;

/// The length of an encoding from which its abbreviation is cached.
const MIN_CACHED_LENGTH: usize = 1024;

/// The length of an encoding from which a decoded value is kept. Decoding it again would delay a step.
const MIN_KEPT_LENGTH: usize = 64 << 10;

pub(super) struct Content<T> {
    pub(super) encoding: Encoding,
    /// The Rust value, or `None` for a sample without a stand-in.
    decoded: OnceLock<Option<Box<T>>>,
    /// [`Content::value`] with the value's codec, for the implementations that cannot name that.
    pub(super) read: fn(&Self) -> Option<&T>,
}

pub(super) enum Encoding {
    /// The name of a model value from the TLC configuration.
    Sample(Str),
    /// The length and the padded bytes.
    Inline(u8, [u8; MAX_INLINE_LENGTH]),
    /// The bytes. A long value also caches its abbreviation, so that a step log hashes it only once.
    Shared(Bytes, Option<Box<OnceLock<Abbreviation>>>),
}

impl Encoding {
    /// Copies `bytes`, unless they are too long to be inline.
    fn inline(bytes: &[u8]) -> Option<Self> {
        let mut padded = [0; MAX_INLINE_LENGTH];
        padded.get_mut(..bytes.len())?.copy_from_slice(bytes);
        Some(Self::Inline(bytes.len() as u8, padded))
    }

    fn shared(bytes: Bytes) -> Self {
        let cache = (bytes.len() >= MIN_CACHED_LENGTH).then(Box::default);
        Self::Shared(bytes, cache)
    }

    pub(super) fn copy_of<T, C: Codec<T>>(bytes: &[u8]) -> Self {
        let inline = (!C::IS_BORROWED).then(|| Self::inline(bytes)).flatten();
        inline.unwrap_or_else(|| Self::shared(Bytes::copy_from_slice(bytes)))
    }

    pub(super) fn of<T, C: Codec<T>>(bytes: Bytes) -> Self {
        let inline = (!C::IS_BORROWED).then(|| Self::inline(&bytes)).flatten();
        inline.unwrap_or_else(|| Self::shared(bytes))
    }

    /// Returns the encoded value, or the name of a sample.
    #[inline]
    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Self::Sample(name) => name.as_bytes(),
            Self::Inline(length, padded) => &padded[..usize::from(*length)],
            Self::Shared(bytes, _) => bytes,
        }
    }

    pub(super) fn decode<T, C: Codec<T>>(&self) -> Result<T, String> {
        match self {
            Self::Shared(bytes, _) => C::decode(bytes),
            Self::Sample(_) | Self::Inline(..) => C::decode_slice(self.bytes()),
        }
    }
}

impl<T> Content<T> {
    /// Wraps an encoding. Unless it is a sample, `decoded` must be the result of decoding it.
    pub(super) fn new<C: Codec<T>>(encoding: Encoding, decoded: Option<T>) -> Self {
        let is_kept = !C::IS_BORROWED && encoding.bytes().len() >= MIN_KEPT_LENGTH;
        let kept = decoded.filter(|_| is_kept).map(Box::new);
        Self {
            encoding,
            decoded: kept.map_or_else(OnceLock::new, |value| OnceLock::from(Some(value))),
            read: Self::value::<C>,
        }
    }

    /// Returns the Rust value, or the stand-in of a sample.
    #[inline]
    pub(super) fn value<C: Codec<T>>(&self) -> Option<&T> {
        if let (true, Encoding::Shared(bytes, _)) = (C::IS_BORROWED, &self.encoding) {
            return C::borrow(bytes);
        }

        let decoded = self.decoded.get_or_init(|| {
            if let Encoding::Sample(name) = &self.encoding {
                return C::stand_in(name).map(Box::new);
            }
            let value = self.encoding.decode::<T, C>();
            Some(Box::new(value.expect(
                "an opaque value that was decoded once can be decoded again",
            )))
        });
        decoded.as_deref()
    }
}
