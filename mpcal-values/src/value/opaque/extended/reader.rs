//! The deserializer of the extended encoding.

use std::io::{self, BufRead, Read};

use serde::de::value::{MapAccessDeserializer, SeqDeserializer, StrDeserializer};
use serde::de::{
    DeserializeSeed, Deserializer, Error as _, IgnoredAny, MapAccess, SeqAccess, Visitor,
};

use super::*;

/// The deepest nesting that is read, so that a client's value cannot overflow the stack.
const MAX_DEPTH: usize = 256;

pub struct Reader<'r> {
    source: &'r mut dyn BufRead,
    scratch: Vec<u8>,
    depth: usize,
}

impl<'r> Reader<'r> {
    pub fn new(source: &'r mut dyn BufRead) -> Self {
        Self {
            source,
            scratch: Vec::new(),
            depth: 0,
        }
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let mut bytes = [0; N];
        self.source.read_exact(&mut bytes)?;
        Ok(bytes)
    }

    fn is_next(&mut self, tag: u8) -> Result<bool> {
        Ok(self.source.fill_buf()?.first() == Some(&tag))
    }

    /// Consumes the next byte and returns `true`, if that byte is `tag`.
    fn accept(&mut self, tag: u8) -> Result<bool> {
        let is_next = self.is_next(tag)?;
        self.source.consume(is_next.into());
        Ok(is_next)
    }

    fn unsigned<N: TryFrom<u128>>(&mut self) -> Result<N> {
        let mut number = 0;
        for shift in (0..128).step_by(7) {
            let [byte] = self.array()?;
            number |= u128::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return narrow(number);
            }
        }
        Err(Error::custom("an integer has more than 128 bits"))
    }

    fn signed<N: TryFrom<i128>>(&mut self) -> Result<N> {
        let zigzag: u128 = self.unsigned()?;
        narrow((zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed())
    }

    fn bytes(&mut self) -> Result<&[u8]> {
        let length = self.unsigned()?;
        self.scratch.clear();
        (&mut self.source)
            .take(length)
            .read_to_end(&mut self.scratch)?;

        if self.scratch.len() as u64 != length {
            return Err(Error(io::ErrorKind::UnexpectedEof.into()));
        }
        Ok(&self.scratch)
    }

    fn text(&mut self) -> Result<&str> {
        str::from_utf8(self.bytes()?).map_err(Error::custom)
    }

    /// Starts a value with parts. The caller must then decrease the depth.
    fn descend(&mut self) -> Result<()> {
        if self.depth == MAX_DEPTH {
            return Err(Error::custom(format!(
                "it is nested more than {MAX_DEPTH} levels deep"
            )));
        }
        self.depth += 1;
        Ok(())
    }

    /// Reads the end of a sequence or a map.
    fn end(&mut self) -> Result<()> {
        if !self.accept(END)? {
            return Err(Error::custom("it has more elements than the type"));
        }
        Ok(())
    }

    /// Reads a value, and discards it.
    fn skip(&mut self) -> Result<()> {
        Deserializer::deserialize_any(self, IgnoredAny).map(|_| ())
    }

    /// Reads the contents of a value without parts.
    fn scalar(&mut self, tag: u8) -> Result<Scalar<'_>> {
        Ok(match tag {
            UNIT => Scalar::Unit,
            NONE => Scalar::None,
            FALSE | TRUE => Scalar::Bool(tag == TRUE),
            STR => Scalar::Str(self.text()?),
            BYTES => Scalar::Bytes(self.bytes()?),
            F32 => Scalar::F32(f32::from_le_bytes(self.array()?)),
            F64 => Scalar::F64(f64::from_le_bytes(self.array()?)),
            U8 => Scalar::U8(self.unsigned()?),
            U16 => Scalar::U16(self.unsigned()?),
            U32 => Scalar::U32(self.unsigned()?),
            U64 => Scalar::U64(self.unsigned()?),
            U128 => Scalar::U128(self.unsigned()?),
            I8 => Scalar::I8(self.signed()?),
            I16 => Scalar::I16(self.signed()?),
            I32 => Scalar::I32(self.signed()?),
            I64 => Scalar::I64(self.signed()?),
            I128 => Scalar::I128(self.signed()?),
            CHAR => Scalar::Char(narrow(self.unsigned::<u32>()?)?),
            _ => return Err(Error::custom(format!("no value has the tag {tag}"))),
        })
    }
}

/// A value without parts. It keeps the decoding out of the code that is compiled for each visitor.
enum Scalar<'b> {
    Unit,
    None,
    Bool(bool),
    Str(&'b str),
    Bytes(&'b [u8]),
    F32(f32),
    F64(f64),
    U8(u8),
    U16(u16),
    U32(u32),
    U64(u64),
    U128(u128),
    I8(i8),
    I16(i16),
    I32(i32),
    I64(i64),
    I128(i128),
    Char(char),
}

fn narrow<Wide, N: TryFrom<Wide>>(number: Wide) -> Result<N> {
    N::try_from(number).map_err(|_| Error::custom("a number is out of range"))
}

impl<'de> Deserializer<'de> for &mut Reader<'_> {
    type Error = Error;

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf
        unit unit_struct tuple tuple_struct map struct identifier
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let [tag] = self.array()?;
        if !matches!(tag, SOME | SEQ | MAP) {
            return visit_scalar(self, tag, visitor);
        }

        self.descend()?;
        let value = match tag {
            SOME => visitor.visit_some(&mut *self),
            SEQ => visitor.visit_seq(&mut *self),
            _ => visitor.visit_map(&mut *self),
        };
        self.depth -= 1;
        if value.is_ok() && tag != SOME {
            self.end()?;
        }
        value
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.skip()?;
        visitor.visit_unit()
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.accept(NONE)? || self.accept(UNIT)? {
            return visitor.visit_none();
        }
        self.accept(SOME)?;

        self.descend()?;
        let value = visitor.visit_some(&mut *self);
        self.depth -= 1;
        value
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.accept(BYTES)? {
            return SeqDeserializer::new(self.bytes()?.iter().copied()).deserialize_any(visitor);
        }
        self.deserialize_any(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value> {
        if self.accept(STR)? {
            visitor.visit_enum(StrDeserializer::new(self.text()?))
        } else if self.accept(MAP)? {
            self.descend()?;
            let value = visitor.visit_enum(MapAccessDeserializer::new(&mut *self));
            self.depth -= 1;
            if value.is_ok() {
                self.end()?;
            }
            value
        } else {
            self.deserialize_any(visitor)
        }
    }
}

/// Reads a value without parts. A function of its own keeps the frames of the recursion small in a debug build.
fn visit_scalar<'de, V: Visitor<'de>>(
    reader: &mut Reader<'_>,
    tag: u8,
    visitor: V,
) -> Result<V::Value> {
    match reader.scalar(tag)? {
        Scalar::Unit => visitor.visit_unit(),
        Scalar::None => visitor.visit_none(),
        Scalar::Bool(value) => visitor.visit_bool(value),
        Scalar::Str(text) => visitor.visit_str(text),
        Scalar::Bytes(bytes) => visitor.visit_bytes(bytes),
        Scalar::F32(number) => visitor.visit_f32(number),
        Scalar::F64(number) => visitor.visit_f64(number),
        Scalar::U8(number) => visitor.visit_u8(number),
        Scalar::U16(number) => visitor.visit_u16(number),
        Scalar::U32(number) => visitor.visit_u32(number),
        Scalar::U64(number) => visitor.visit_u64(number),
        Scalar::U128(number) => visitor.visit_u128(number),
        Scalar::I8(number) => visitor.visit_i8(number),
        Scalar::I16(number) => visitor.visit_i16(number),
        Scalar::I32(number) => visitor.visit_i32(number),
        Scalar::I64(number) => visitor.visit_i64(number),
        Scalar::I128(number) => visitor.visit_i128(number),
        Scalar::Char(value) => visitor.visit_char(value),
    }
}

impl<'de> SeqAccess<'de> for Reader<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        if self.is_next(END)? {
            return Ok(None);
        }
        seed.deserialize(self).map(Some)
    }
}

impl<'de> MapAccess<'de> for Reader<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value> {
        seed.deserialize(self)
    }
}
