//! Opaque values: Rust values that a model stores, sends and compares, but never looks into.
//!
//! A model declares a set of model values, and a `@rust` annotation binds the elements of that set to a Rust type. The
//! generated code represents an element as an [`Opaque`]. To the rest of the system it is a model value, whose name is
//! derived from its encoding. Schemas, migrations and the interpreter therefore need no special case.

#[doc(hidden)]
pub mod buffered_fields;
mod canonical;
mod codec;
mod content;
pub(crate) mod debug;
#[doc(hidden)]
pub mod extended;
#[doc(hidden)]
pub mod fingerprint;
#[doc(hidden)]
pub mod interning;
pub(crate) mod name;
pub mod readable;
#[doc(hidden)]
pub mod renaming;
#[doc(hidden)]
pub mod revision;
mod sorting;
#[doc(hidden)]
pub mod tree;
#[doc(hidden)]
pub mod unknown_fields;
mod variants;

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;

pub use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

#[doc(hidden)]
pub use self::canonical::sort_hash_tables;
pub use self::codec::{Codec, MessagePack, Raw};
use self::content::{Content, Encoding};
use self::name::{Encoded, NameVisitor, Parts};
pub use self::name::{abbreviating, set_of};
use self::revision::Revision;
use crate::{Data, Eval, EvalError, Schema, SortPrefix, Str, Value, abridged, fail};

/// A set of model values whose elements are bound to the Rust type `T`. Generated code implements this trait.
pub trait OpaqueSet<T>: 'static {
    /// The name of the model's constant.
    const NAME: &'static str;
    /// The encoding of the elements.
    type Codec: Codec<T>;
}

/// An element of the set `S`, which holds a Rust value of type `T`.
///
/// Generated code defines an alias for each set. Create an element with [`new`](Self::new) or `into`, and read it by
/// dereferencing. Clones share the value, so cloning copies nothing. An element stores only its encoding until it is first
/// dereferenced, unless that has 64 KiB or more.
///
/// Elements are compared, ordered and hashed by their encoding, so `T` needs none of those traits. Equal values have
/// one encoding: hash tables are sorted, and a value that an earlier version of `T` has encoded is encoded anew when it is
/// read. Reading fails if it would lose a field. In a human-readable format such as JSON, an element is serialized as its `T`.
///
/// # Examples
///
/// ```
/// use mpcal_values::opaque::{Bytes, Opaque, OpaqueSet, Raw};
///
/// // This is generated for `\* @rust: Bytes;` above `CONSTANT Values`.
/// enum ValuesSet {}
/// impl OpaqueSet<Bytes> for ValuesSet {
///     const NAME: &'static str = "Values";
///     type Codec = Raw;
/// }
/// type Values = Opaque<Bytes, ValuesSet>;
///
/// let value = Values::new(Bytes::from("hello"));
/// assert_eq!(*value, "hello");
/// assert_eq!(value.clone().as_ptr(), value.as_ptr());
/// ```
pub struct Opaque<T, S> {
    /// The first bytes of a value's encoding, padded with zeros, or zero for a sample. They decide most comparisons
    /// without following a pointer, which would usually miss the cache in a large collection.
    head: u64,
    content: Arc<Content<T>>,
    set: PhantomData<fn() -> S>,
}

impl<T: Debug, S: OpaqueSet<T>> Opaque<T, S> {
    /// Creates an element from a Rust value. For a client's input, use [`try_new`](Self::try_new).
    ///
    /// # Panics
    /// Panics if `try_new` would fail.
    #[must_use]
    pub fn new(value: T) -> Self {
        Self::try_new(value).unwrap_or_else(|error| panic!("{error}"))
    }

    /// Creates an element from a Rust value.
    ///
    /// The element holds the result of encoding and decoding `value`. Every node thus sees the same value, and a value
    /// that cannot be read back never reaches a log or a peer.
    ///
    /// # Errors
    /// Fails if `value` cannot be serialized or deserialized, would be read back as another value, has several
    /// encodings, or is nested more than 64 levels deep. Never fails for [`Bytes`].
    pub fn try_new(value: T) -> Eval<Self> {
        let (encoded, decoded) = S::Codec::encode(value).map_err(|why| Self::invalid(&why))?;
        Ok(Self::of(Encoding::of::<T, S::Codec>(encoded), decoded))
    }

    fn decode(format: Format, encoded: &[u8]) -> Eval<Self> {
        let decoded = Self::check(format, encoded)?;
        if let Some(value) = &decoded {
            let revision = revision::admit(&Self::parts(encoded), Self::revise(value, encoded));
            if let Some(revised) = revision.map_err(EvalError)? {
                return Ok(Self::of(Encoding::of::<T, S::Codec>(revised), None));
            }
        }
        Ok(Self::of(Encoding::copy_of::<T, S::Codec>(encoded), decoded))
    }

    fn revise(value: &T, encoded: &[u8]) -> Revision {
        S::Codec::revise(value, encoded).map_err(|why| Self::invalid(&why).0)
    }
}

impl<T, S: OpaqueSet<T>> Opaque<T, S> {
    /// Creates the *sample* that stands for the model value `name` of the TLC configuration.
    ///
    /// The model checker, the in-memory environment and refinement tests use samples. A sample is equal only to the
    /// samples of the same name.
    #[must_use]
    pub fn sample(name: &str) -> Self {
        Self::of(Encoding::Sample(name.into()), None)
    }

    /// Returns the Rust value.
    ///
    /// A [sample](Self::sample) has a stand-in: its name for bytes and strings, the number at the end of its name for
    /// integers, and otherwise a value made of zeros. Returns `None` only if the type accepts none of these.
    #[must_use]
    pub fn try_value(&self) -> Option<&T> {
        self.content.value::<S::Codec>()
    }

    /// Returns a cheap value that sorts like this element among model values that are not opaque.
    #[doc(hidden)]
    #[must_use]
    pub fn sort_key(&self) -> Value {
        match &self.content.encoding {
            Encoding::Sample(name) => Value::Model(name.clone()),
            Encoding::Inline(..) | Encoding::Shared(..) => Value::Model(Str::literal(name::PREFIX)),
        }
    }

    /// Fails unless `encoded` is an encoding of a `T`. Returns the value if it had to be decoded for that.
    fn check(format: Format, encoded: &[u8]) -> Eval<Option<T>> {
        if format != S::Codec::FORMAT {
            return Err(Self::invalid("the value was encoded from another type"));
        }
        if S::Codec::IS_BORROWED {
            return Ok(None);
        }
        let value = S::Codec::decode_slice(encoded).map_err(|why| Self::invalid(&why))?;
        Ok(Some(value))
    }

    fn of(encoding: Encoding, decoded: Option<T>) -> Self {
        let head = match &encoding {
            Encoding::Sample(_) => 0,
            Encoding::Inline(..) | Encoding::Shared(..) => {
                SortPrefix::Bytes(encoding.bytes()).abbreviate(0) >> 64
            }
        };
        Self {
            head: head as u64,
            content: Arc::new(Content::new::<S::Codec>(encoding, decoded)),
            set: PhantomData,
        }
    }

    fn checked_sample(name: &str) -> Eval<Self> {
        // Samples sort before all other elements.
        match name < name::PREFIX {
            true => Ok(Self::sample(name)),
            false => fail(format!(
                "expected an element of {}, found {name:.80}",
                S::NAME
            )),
        }
    }

    fn invalid(why: &str) -> EvalError {
        EvalError(format!(
            "invalid element of {}, whose type is `{}`: {why}",
            S::NAME,
            std::any::type_name::<T>()
        ))
    }

    fn parts(payload: &[u8]) -> Parts<'_, &[u8]> {
        Parts {
            set: S::NAME,
            format: S::Codec::FORMAT,
            payload,
        }
    }
}

/// The encoding of an opaque value's contents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Format {
    /// The bytes themselves.
    Raw,
    /// MessagePack, with the names of fields and variants, or an extension for the values that it would change.
    MessagePack,
}

impl<T, S> Opaque<T, S> {
    /// Returns a key that sorts like the element's name as a model value.
    fn key(&self) -> (bool, &[u8]) {
        let encoding = &self.content.encoding;
        (!matches!(encoding, Encoding::Sample(_)), encoding.bytes())
    }
}

impl<T: Debug, S: OpaqueSet<T>> From<T> for Opaque<T, S> {
    /// Creates an element like [`Opaque::new`].
    fn from(value: T) -> Self {
        Self::new(value)
    }
}

impl<T, S: OpaqueSet<T>> Deref for Opaque<T, S> {
    type Target = T;

    /// Returns the Rust value.
    ///
    /// # Panics
    /// Panics for a sample that has no stand-in; see [`Opaque::try_value`].
    fn deref(&self) -> &T {
        self.try_value().unwrap_or_else(|| {
            panic!("this element of {} is from the model's configuration and has no value; use `try_value`", S::NAME)
        })
    }
}

impl<T, S> Clone for Opaque<T, S> {
    fn clone(&self) -> Self {
        Self {
            head: self.head,
            content: self.content.clone(),
            set: PhantomData,
        }
    }
}

impl<T, S> PartialEq for Opaque<T, S> {
    fn eq(&self, other: &Self) -> bool {
        self.head == other.head
            && (Arc::ptr_eq(&self.content, &other.content) || self.key() == other.key())
    }
}

impl<T, S> Eq for Opaque<T, S> {}

impl<T, S> PartialOrd for Opaque<T, S> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T, S> Ord for Opaque<T, S> {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.head
            .cmp(&other.head)
            .then_with(|| match Arc::ptr_eq(&self.content, &other.content) {
                true => Ordering::Equal,
                false => self.key().cmp(&other.key()),
            })
    }
}

impl<T, S> Hash for Opaque<T, S> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key().hash(state);
    }
}

impl<T: Debug, S> Debug for Opaque<T, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Encoding::Sample(name) = &self.content.encoding {
            return f.write_str(name);
        }
        (self.content.read)(&self.content).map_or(Ok(()), |value| value.fmt(f))
    }
}

impl<T, S: OpaqueSet<T>> Serialize for Opaque<T, S> {
    fn serialize<Z: Serializer>(&self, serializer: Z) -> Result<Z::Ok, Z::Error> {
        match &self.content.encoding {
            _ if serializer.is_human_readable() && self.try_value().is_some() => {
                S::Codec::serialize(&**self, serializer)
            }
            Encoding::Sample(name) => name.serialize(serializer),
            Encoding::Shared(encoded, Some(cache)) => {
                Self::parts(encoded).serialize_caching(cache, serializer)
            }
            short @ (Encoding::Inline(..) | Encoding::Shared(_, None)) => {
                Self::parts(short.bytes()).serialize(serializer)
            }
        }
    }
}

impl<'de, T: Debug + Send + Sync + 'static, S: OpaqueSet<T>> Deserialize<'de> for Opaque<T, S> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::value::schema::probe::answer_probe::<Self, D>()?;
        if deserializer.is_human_readable() {
            return Self::try_new(S::Codec::deserialize(deserializer)?).map_err(de::Error::custom);
        }
        let element =
            deserializer.deserialize_bytes(NameVisitor(|encoded: Encoded<'_>| match encoded {
                Encoded::Plain(name) => Self::checked_sample(name),
                // The set's name is ignored, so that stored values survive a renaming of the constant.
                Encoded::Opaque(parts) => Self::decode(parts.format, parts.payload),
            }));
        element?.map(interning::intern).map_err(de::Error::custom)
    }
}

impl<T: Debug + Send + Sync + 'static, S: OpaqueSet<T>> Data for Opaque<T, S> {
    const HAS_EXCERPTS: bool = true;

    #[inline]
    fn sort_prefix(&self) -> SortPrefix<'_> {
        let (is_value, bytes) = self.key();
        SortPrefix::Bytes(if is_value { bytes } else { &[] })
    }

    fn to_value(&self) -> Value {
        if let Some(stand_in) = debug::stand_in(self) {
            return stand_in;
        }
        readable::encode::<T, S::Codec>(|| self.try_value()).unwrap_or_else(|| {
            match &self.content.encoding {
                Encoding::Sample(name) => Value::Model(name.clone()),
                encoding @ (Encoding::Inline(..) | Encoding::Shared(..)) => {
                    Value::Model(Self::parts(encoding.bytes()).name())
                }
            }
        })
    }

    fn from_value(value: &Value) -> Eval<Self> {
        if let Some(contents) = readable::decode::<T, S::Codec>(value) {
            return Self::try_new(contents.map_err(|why| Self::invalid(&why))?);
        }
        let Value::Model(name) = value else {
            return fail(format!(
                "expected an element of {}, found {}: {}",
                S::NAME,
                value.kind(),
                abridged(value)
            ));
        };
        match Parts::of_name(name).filter(|parts| parts.set == S::NAME) {
            Some(parts) => Self::decode(parts.format, &parts.payload),
            None => Self::checked_sample(name),
        }
    }

    fn schema() -> Option<Schema> {
        Some(readable::schema())
    }
}

/// Calls `visit` on each opaque value inside `value`, with the name of its set. Samples are not visited.
pub fn for_each(value: &Value, visit: &mut dyn FnMut(&str, &Value)) {
    match value {
        Value::Bool(_) | Value::Int(_) | Value::Str(_) => {}
        Value::Model(_) => set_of(value).into_iter().for_each(|set| visit(set, value)),
        Value::Set(elements) => elements.iter().for_each(|element| for_each(element, visit)),
        Value::Seq(items) => items.iter().for_each(|item| for_each(item, visit)),
        Value::Function(entries) => {
            for (key, entry) in entries.iter() {
                for_each(&key, visit);
                for_each(entry, visit);
            }
        }
    }
}

/// Implements `Ord` for an `Option`-like enum that may hold an opaque value: `rt::optional_order!(ValuesOrNil, key);`
///
/// The derived order would differ from that of the dynamic values, in which a sample may precede or follow a
/// placeholder. `key` maps the payload to a `Value` that sorts like it.
#[doc(hidden)]
#[macro_export]
macro_rules! __optional_order {
    ($name:ident, $key:path) => {
        impl Ord for $name {
            fn cmp(&self, other: &Self) -> ::std::cmp::Ordering {
                let key = |own: &Self| match own {
                    Self::Some(value) => $key(value),
                    placeholder => $crate::Data::to_value(placeholder),
                };
                match (self, other) {
                    (Self::Some(left), Self::Some(right)) => Ord::cmp(left, right),
                    _ => Ord::cmp(&key(self), &key(other)),
                }
            }
        }
        impl PartialOrd for $name {
            fn partial_cmp(&self, other: &Self) -> Option<::std::cmp::Ordering> {
                Some(Ord::cmp(self, other))
            }
        }
    };
}
