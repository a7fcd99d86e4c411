//! The deserializer of the extended encoding.

use std::io::{self, BufRead, Read};

use serde::de::value::{MapAccessDeserializer, SeqDeserializer, StrDeserializer};
use serde::de::{DeserializeSeed, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};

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

    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        if self.depth == MAX_DEPTH {
            return Err(Error::custom(format!(
                "it is nested more than {MAX_DEPTH} levels deep"
            )));
        }

        self.depth += 1;
        let value = read(self);
        self.depth -= 1;
        value
    }

    /// Reads the elements of a sequence or a map, and its end.
    fn elements<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let value = self.nested(read)?;
        if !self.accept(END)? {
            return Err(Error::custom("it has more elements than the type"));
        }
        Ok(value)
    }
}

fn narrow<Wide, N: TryFrom<Wide>>(number: Wide) -> Result<N> {
    N::try_from(number).map_err(|_| Error::custom("a number is out of range"))
}

impl<'de> Deserializer<'de> for &mut Reader<'_> {
    type Error = Error;

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf
        unit unit_struct tuple tuple_struct map struct identifier ignored_any
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let [tag] = self.array()?;
        match tag {
            SOME => self.nested(|reader| visitor.visit_some(reader)),
            SEQ => self.elements(|reader| visitor.visit_seq(reader)),
            MAP => self.elements(|reader| visitor.visit_map(reader)),
            _ => visit_scalar(self, tag, visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.accept(NONE)? || self.accept(UNIT)? {
            return visitor.visit_none();
        }
        self.accept(SOME)?;
        self.nested(|reader| visitor.visit_some(reader))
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
            self.elements(|reader| visitor.visit_enum(MapAccessDeserializer::new(reader)))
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
    match tag {
        UNIT => visitor.visit_unit(),
        NONE => visitor.visit_none(),
        FALSE | TRUE => visitor.visit_bool(tag == TRUE),
        STR => visitor.visit_str(reader.text()?),
        BYTES => visitor.visit_bytes(reader.bytes()?),
        F32 => visitor.visit_f32(f32::from_le_bytes(reader.array()?)),
        F64 => visitor.visit_f64(f64::from_le_bytes(reader.array()?)),
        U8 => visitor.visit_u8(reader.unsigned()?),
        U16 => visitor.visit_u16(reader.unsigned()?),
        U32 => visitor.visit_u32(reader.unsigned()?),
        U64 => visitor.visit_u64(reader.unsigned()?),
        U128 => visitor.visit_u128(reader.unsigned()?),
        I8 => visitor.visit_i8(reader.signed()?),
        I16 => visitor.visit_i16(reader.signed()?),
        I32 => visitor.visit_i32(reader.signed()?),
        I64 => visitor.visit_i64(reader.signed()?),
        I128 => visitor.visit_i128(reader.signed()?),
        CHAR => visitor.visit_char(narrow(reader.unsigned::<u32>()?)?),
        _ => Err(Error::custom(format!("no value has the tag {tag}"))),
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
