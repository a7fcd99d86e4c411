//! Outlines, which detect the edits of a hand-written type that would misread its stored values or a peer's messages.
//!
//! Such a type has no schema, and its values are encoded by position. Its outline is the tree of the requests that its
//! `Deserialize` implementation makes, with the names of fields and variants. A [`Tracer`] records that tree while it
//! feeds the type made-up values. A part stays unknown if the type rejects those before it reaches the part.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};

use serde::de::value::Error;
use serde::de::{
    DeserializeOwned, DeserializeSeed, EnumAccess, Error as _, IntoDeserializer, MapAccess,
    SeqAccess, VariantAccess, Visitor,
};
use serde::{Deserialize, Deserializer, Serialize};

/// The number of values that are traced. Each takes the next variant of every enum that it reaches.
const PASS_COUNT: usize = 256;

/// The depth at which tracing gives up, as it must for an enum whose first variant contains itself.
const MAX_DEPTH: usize = 24;

thread_local! {
    /// `true` while this thread traces the human-readable form of a type.
    static IS_READABLE: Cell<bool> = const { Cell::new(false) };
}

/// The kinds of values, each of which has one encoding. Their order is part of the log format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
enum Kind {
    #[default]
    Unknown,
    Bool,
    U8,
    I8,
    Unsigned,
    Signed,
    F32,
    F64,
    String,
    Option,
    Sequence,
    Map,
    Struct,
    Enum,
}

/// The structure of a type's encoding.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Outline {
    kind: Kind,
    /// The fields, variants or elements, each with its name or an empty string.
    #[serde(deserialize_with = "decode_parts")]
    parts: Vec<(String, Outline)>,
    /// The number of variants that tracing has taken.
    #[serde(skip)]
    visit_count: usize,
}

/// Decodes the parts of an outline, and limits its depth, because it may come from a peer.
fn decode_parts<'de, D: Deserializer<'de>>(source: D) -> Result<Vec<(String, Outline)>, D::Error> {
    thread_local!(static DEPTH: Cell<usize> = const { Cell::new(0) });

    let depth = DEPTH.get();
    if depth > 4 * MAX_DEPTH {
        return Err(D::Error::custom("the outline is nested too deeply"));
    }
    DEPTH.set(depth + 1);
    let parts = Vec::deserialize(source);
    DEPTH.set(depth);
    parts
}

impl Outline {
    /// Traces the type `T`.
    pub(crate) fn of<T: DeserializeOwned>() -> Self {
        Self::trace(|tracer| drop(T::deserialize(tracer)))
    }

    /// Traces the human-readable form of `T`, which includes the Rust types of its opaque values.
    #[cfg(feature = "replicas")]
    pub(crate) fn of_readable<T: DeserializeOwned>() -> Self {
        IS_READABLE.set(true);
        let outline = Self::of::<T>();
        IS_READABLE.set(false);
        outline
    }

    fn trace(deserialize: fn(Tracer<'_>)) -> Self {
        let mut outline = Self::default();
        for _ in 0..PASS_COUNT {
            let tracer = Tracer {
                outline: &mut outline,
                enclosing: Vec::new(),
                is_recursive: false,
            };
            // A hand-written implementation may answer a made-up value with a panic.
            let has_panicked = catch_unwind(AssertUnwindSafe(|| deserialize(tracer))).is_err();
            if has_panicked || !outline.has_enum() {
                break;
            }
        }
        outline
    }

    /// Notes that the type has only `count` parts. serde lists aliases among their names, so the positions of those are
    /// then unknown.
    fn forget_aliases(&mut self, count: usize) {
        if count < self.parts.len() {
            self.parts.truncate(count);
            self.parts.iter_mut().for_each(|(name, _)| name.clear());
        }
    }

    fn has_enum(&self) -> bool {
        self.kind == Kind::Enum || self.parts.iter().any(|(_, part)| part.has_enum())
    }

    /// Describes the first place at which `self` would misread a value of the type `stored`, if there is one.
    ///
    /// A part may be renamed, an integer may change its width, and an enum may gain or lose its last variants.
    pub(crate) fn conflict(&self, stored: &Self) -> Option<String> {
        if self.kind == Kind::Unknown || stored.kind == Kind::Unknown {
            return None;
        }
        if self.kind != stored.kind {
            return Some(format!("`{:?}` has become `{:?}`", stored.kind, self.kind));
        }
        let [before, after] = [stored, self].map(|outline| outline.parts.len());
        if self.kind == Kind::Struct && before != after {
            return Some(format!("{before} fields have become {after}"));
        }

        let has_moved = |at: usize, name: &str| {
            let position = self.parts.iter().position(|(other, _)| other == name);
            !name.is_empty() && position.is_some_and(|position| position != at)
        };
        stored
            .parts
            .iter()
            .enumerate()
            .find_map(|(at, (name, part))| {
                if has_moved(at, name) {
                    return Some(format!("`{}` has moved", name.escape_debug()));
                }
                let conflict = self.parts.get(at)?.1.conflict(part)?;
                Some(match name.as_str() {
                    "" => conflict,
                    name => format!("in `{}`, {conflict}", name.escape_debug()),
                })
            })
    }
}

/// A deserializer that records the requests for one part of a type, and answers them with made-up values.
struct Tracer<'o> {
    outline: &'o mut Outline,
    /// The names of the enclosing types.
    enclosing: Vec<&'static str>,
    /// `true` within the second occurrence of a recursive type, where collections are empty.
    is_recursive: bool,
}

impl<'o> Tracer<'o> {
    /// Records the kind of the part, and the names of its own parts.
    fn record(&mut self, kind: Kind, names: &[&str]) {
        if self.outline.kind != kind {
            let unknown = |name: &&str| ((*name).to_owned(), Outline::default());
            self.outline.kind = kind;
            self.outline.parts = names.iter().map(unknown).collect();
        }
    }

    /// Notes that the part has the type `name`.
    fn enter(&mut self, name: &'static str) -> Result<(), Error> {
        self.is_recursive |= self.enclosing.contains(&name);
        self.enclosing.push(name);
        if self.enclosing.len() > MAX_DEPTH {
            return Err(Error::custom("the type is nested too deeply"));
        }
        Ok(())
    }

    /// Records the part, and returns the source of its own parts. That of a collection is empty in a recursion.
    fn parts(mut self, kind: Kind, names: &[&str]) -> Parts<'o> {
        self.record(kind, names);
        let is_empty =
            self.is_recursive && matches!(kind, Kind::Sequence | Kind::Map | Kind::Option);
        let count = if is_empty {
            0
        } else {
            self.outline.parts.len()
        };
        Parts {
            outlines: self.outline.parts[..count].iter_mut(),
            enclosing: self.enclosing,
            is_recursive: self.is_recursive,
        }
    }
}

macro_rules! scalars {
    ($($method:ident: $kind:ident, $visit:ident($value:expr);)*) => {$(
        fn $method<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
            self.record(Kind::$kind, &[]);
            visitor.$visit($value)
        }
    )*};
}

impl<'de> Deserializer<'de> for Tracer<'_> {
    type Error = Error;

    scalars! {
        deserialize_bool: Bool, visit_bool(false);
        deserialize_u8: U8, visit_u8(1);
        deserialize_u16: Unsigned, visit_u16(1);
        deserialize_u32: Unsigned, visit_u32(1);
        deserialize_u64: Unsigned, visit_u64(1);
        deserialize_u128: Unsigned, visit_u128(1);
        deserialize_i8: I8, visit_i8(1);
        deserialize_i16: Signed, visit_i16(1);
        deserialize_i32: Signed, visit_i32(1);
        deserialize_i64: Signed, visit_i64(1);
        deserialize_i128: Signed, visit_i128(1);
        deserialize_f32: F32, visit_f32(1.0);
        deserialize_f64: F64, visit_f64(1.0);
        deserialize_char: String, visit_char('1');
        deserialize_str: String, visit_borrowed_str("1");
        deserialize_string: String, visit_borrowed_str("1");
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(Error::custom("the encoding is not self-describing"))
    }

    fn deserialize_bytes<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        self.record(Kind::Sequence, &[""]);
        self.outline.parts[0].1.kind = Kind::U8;

        // This is also the length of a UUID.
        visitor.visit_borrowed_bytes(b"1111111111111111")
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.parts(Kind::Option, &[""]).next() {
            Some(tracer) => visitor.visit_some(tracer),
            None => visitor.visit_none(),
        }
    }

    fn deserialize_unit<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        self.record(Kind::Struct, &[]);
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        mut self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.enter(name)?;
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.parts(Kind::Sequence, &[""]))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.parts(Kind::Map, &["", ""]))
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(self.parts(Kind::Struct, &vec![""; length]))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        mut self,
        name: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.enter(name)?;
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        mut self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.enter(name)?;
        self.struct_variant(fields, visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        mut self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.enter(name)?;
        self.record(Kind::Enum, variants);
        visitor.visit_enum(self)
    }

    fn is_human_readable(&self) -> bool {
        IS_READABLE.get()
    }

    serde::forward_to_deserialize_any! { identifier ignored_any }
}

impl<'de> EnumAccess<'de> for Tracer<'_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        let index = self
            .outline
            .visit_count
            .checked_rem(self.outline.parts.len())
            .ok_or_else(|| Error::custom("the enum has no variants"))?;
        self.outline.visit_count += usize::from(!self.is_recursive);

        let variant = seed
            .deserialize(IntoDeserializer::<Error>::into_deserializer(index as u32))
            .inspect_err(|_| self.outline.forget_aliases(index))?;
        let outline = &mut self.outline.parts[index].1;
        Ok((variant, Self { outline, ..self }))
    }
}

impl<'de> VariantAccess<'de> for Tracer<'_> {
    type Error = Error;

    fn unit_variant(mut self) -> Result<(), Error> {
        self.record(Kind::Struct, &[]);
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        mut self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.record(Kind::Struct, fields);
        let mut parts = Parts {
            outlines: self.outline.parts.iter_mut(),
            enclosing: self.enclosing,
            is_recursive: self.is_recursive,
        };
        let value = visitor.visit_seq(&mut parts)?;

        let unread_count = parts.outlines.len();
        self.outline
            .forget_aliases(self.outline.parts.len() - unread_count);
        Ok(value)
    }
}

/// The fields of a struct, the only element of a collection, or the only key and value of a map.
struct Parts<'o> {
    outlines: std::slice::IterMut<'o, (String, Outline)>,
    enclosing: Vec<&'static str>,
    is_recursive: bool,
}

impl<'o> Iterator for Parts<'o> {
    type Item = Tracer<'o>;

    fn next(&mut self) -> Option<Tracer<'o>> {
        Some(Tracer {
            outline: &mut self.outlines.next()?.1,
            enclosing: self.enclosing.clone(),
            is_recursive: self.is_recursive,
        })
    }
}

impl<'de> SeqAccess<'de> for Parts<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        self.next().map(|part| seed.deserialize(part)).transpose()
    }
}

impl<'de> MapAccess<'de> for Parts<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.next_element_seed(seed)?
            .ok_or_else(|| Error::custom("the map has no further value"))
    }
}
