//! The serializer of the extended encoding.

use std::io::Write;

use serde::ser::{self, Serialize, Serializer};

use super::*;

pub struct Writer<'w> {
    sink: &'w mut dyn Write,
    /// The number of `Some`s directly around the next value.
    some_count: usize,
}

impl<'w> Writer<'w> {
    pub fn new(sink: &'w mut dyn Write) -> Self {
        Self {
            sink,
            some_count: 0,
        }
    }

    fn put(&mut self, bytes: &[u8]) -> Result<()> {
        Ok(self.sink.write_all(bytes)?)
    }

    fn tag(&mut self, tag: u8) -> Result<&mut Self> {
        let some_count = std::mem::take(&mut self.some_count);
        if matches!(tag, UNIT | NONE) {
            (0..some_count).try_for_each(|_| self.put(&[SOME]))?;
        }
        self.put(&[tag])?;
        Ok(self)
    }

    fn unsigned(&mut self, mut number: u128) -> Result<()> {
        while number >= 0x80 {
            self.put(&[number as u8 | 0x80])?;
            number >>= 7;
        }
        self.put(&[number as u8])
    }

    fn signed(&mut self, number: i128) -> Result<()> {
        self.unsigned(((number << 1) ^ (number >> 127)).cast_unsigned())
    }

    fn bytes(&mut self, bytes: &[u8]) -> Result<()> {
        self.unsigned(bytes.len() as u128)?;
        self.put(bytes)
    }

    fn variant(&mut self, name: &str) -> Result<&mut Self> {
        self.tag(MAP)?.serialize_str(name)?;
        Ok(self)
    }
}

macro_rules! integers {
    ($write:ident: $($method:ident($type:ty) $tag:ident)+) => {$(
        fn $method(self, number: $type) -> Result<()> {
            self.tag($tag)?.$write(number.into())
        }
    )+};
}

impl Serializer for &mut Writer<'_> {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    integers! { unsigned:
        serialize_u8(u8) U8 serialize_u16(u16) U16 serialize_u32(u32) U32 serialize_u64(u64) U64
        serialize_u128(u128) U128 serialize_char(char) CHAR
    }
    integers! { signed:
        serialize_i8(i8) I8 serialize_i16(i16) I16 serialize_i32(i32) I32 serialize_i64(i64) I64
        serialize_i128(i128) I128
    }

    fn serialize_bool(self, value: bool) -> Result<()> {
        self.tag(if value { TRUE } else { FALSE }).map(drop)
    }

    fn serialize_f32(self, number: f32) -> Result<()> {
        self.tag(F32)?.put(&number.to_le_bytes())
    }

    fn serialize_f64(self, number: f64) -> Result<()> {
        self.tag(F64)?.put(&number.to_le_bytes())
    }

    fn serialize_str(self, text: &str) -> Result<()> {
        self.tag(STR)?.bytes(text.as_bytes())
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<()> {
        self.tag(BYTES)?.bytes(bytes)
    }

    fn serialize_none(self) -> Result<()> {
        self.tag(NONE).map(drop)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<()> {
        self.some_count += 1;
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<()> {
        self.tag(UNIT).map(drop)
    }

    fn serialize_unit_struct(self, _: &str) -> Result<()> {
        self.serialize_unit()
    }

    fn serialize_unit_variant(self, _: &str, _: u32, variant: &str) -> Result<()> {
        self.serialize_str(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &str, value: &T) -> Result<()> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &str,
        _: u32,
        variant: &str,
        value: &T,
    ) -> Result<()> {
        value.serialize(self.variant(variant)?)?;
        self.put(&[END])
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Self> {
        self.tag(SEQ)
    }

    fn serialize_tuple(self, _: usize) -> Result<Self> {
        self.tag(SEQ)
    }

    fn serialize_tuple_struct(self, _: &str, _: usize) -> Result<Self> {
        self.tag(SEQ)
    }

    fn serialize_tuple_variant(self, _: &str, _: u32, variant: &str, _: usize) -> Result<Self> {
        self.variant(variant)?.tag(SEQ)
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Self> {
        self.tag(MAP)
    }

    fn serialize_struct(self, _: &str, _: usize) -> Result<Self> {
        self.tag(MAP)
    }

    fn serialize_struct_variant(self, _: &str, _: u32, variant: &str, _: usize) -> Result<Self> {
        self.variant(variant)?.tag(MAP)
    }
}

macro_rules! compound {
    ($kind:ident, $($method:ident($($name:ident)?))+, $end:expr) => {
        impl ser::$kind for &mut Writer<'_> {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $($name: &str,)? value: &T) -> Result<()> {
                $(self.serialize_str($name)?;)?
                value.serialize(&mut **self)
            })+

            fn end(self) -> Result<()> {
                self.put(&$end)
            }
        }
    };
}

compound!(SerializeSeq, serialize_element(), [END]);
compound!(SerializeTuple, serialize_element(), [END]);
compound!(SerializeTupleStruct, serialize_field(), [END]);
compound!(SerializeTupleVariant, serialize_field(), [END, END]);
compound!(SerializeMap, serialize_key() serialize_value(), [END]);
compound!(SerializeStruct, serialize_field(name), [END]);
compound!(SerializeStructVariant, serialize_field(name), [END, END]);
