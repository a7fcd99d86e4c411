//! A structural hash of any serializable value. Replicas of different releases compare it, so it must not change.
//!
//! By default, the hash ignores the order of a sequence's or a map's elements, because equal hash tables serialize in
//! different orders.

use serde::de::value::Error;
use serde::ser::{self, Serialize, Serializer};

#[derive(Clone, Copy, Default)]
pub(crate) struct Digest {
    pub sum: u64,
    /// The approximate size of the value, in bytes.
    pub length: u64,
    is_nil: bool,
    is_ordered: bool,
}

impl Digest {
    /// Hashes `value`. All values that cannot be serialized have the same digest.
    pub(crate) fn for_audit(value: &(impl Serialize + ?Sized), is_ordered: bool) -> Self {
        value.serialize(Self::empty(is_ordered)).unwrap_or_default()
    }

    fn empty(is_ordered: bool) -> Self {
        Self {
            is_ordered,
            ..Self::default()
        }
    }

    /// Hashes a part of this digest's value.
    fn part(self, value: &(impl Serialize + ?Sized)) -> Result<Self, Error> {
        value.serialize(Self::empty(self.is_ordered))
    }

    fn add_element(&mut self, element: Self) {
        if self.is_ordered {
            self.append(element);
        } else {
            self.insert(element);
        }
    }

    /// Adds a part whose position matters.
    pub(crate) fn append(&mut self, part: Self) {
        self.sum = mix(self.sum).wrapping_add(part.sum);
        self.length += part.length;
    }

    fn insert(&mut self, element: Self) {
        self.sum = self.sum.wrapping_add(mix(element.sum));
        self.length += element.length;
    }
}

fn mix(word: u64) -> u64 {
    let product = u128::from(word ^ 0x243f_6a88_85a3_08d3) * 0x9e37_79b9_7f4a_7c15;
    (product >> 64) as u64 ^ product as u64
}

macro_rules! numbers {
    ($($method:ident: $number:ty),+) => {$(
        fn $method(self, number: $number) -> Result<Self, Error> {
            self.serialize_bytes(&number.to_le_bytes())
        }
    )+};
}

impl Serializer for Digest {
    type Ok = Self;
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = MapDigest;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    numbers!(serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64, serialize_i128: i128);
    numbers!(serialize_u8: u8, serialize_u16: u16, serialize_u32: u32, serialize_u64: u64, serialize_u128: u128);
    numbers!(serialize_f32: f32, serialize_f64: f64);

    fn is_human_readable(&self) -> bool {
        false
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<Self, Error> {
        Ok(Self {
            sum: xxhash_rust::xxh3::xxh3_64(bytes),
            length: bytes.len() as u64 + 1,
            ..self
        })
    }

    fn serialize_bool(self, value: bool) -> Result<Self, Error> {
        self.serialize_u8(value.into())
    }

    fn serialize_char(self, value: char) -> Result<Self, Error> {
        self.serialize_u32(value.into())
    }

    fn serialize_str(self, text: &str) -> Result<Self, Error> {
        self.serialize_bytes(text.as_bytes())
    }

    fn serialize_none(self) -> Result<Self, Error> {
        Ok(Self {
            sum: 1,
            length: 1,
            is_nil: true,
            ..self
        })
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<Self, Error> {
        let mut digest = self.part(value)?;
        if digest.is_nil {
            digest.sum = mix(digest.sum);
        }
        Ok(digest)
    }

    fn serialize_unit(self) -> Result<Self, Error> {
        self.serialize_none()
    }

    fn serialize_unit_struct(self, _: &str) -> Result<Self, Error> {
        Ok(self)
    }

    fn serialize_unit_variant(self, _: &str, _: u32, variant: &str) -> Result<Self, Error> {
        self.part(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &str,
        value: &T,
    ) -> Result<Self, Error> {
        self.part(value)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &str,
        _: u32,
        variant: &str,
        value: &T,
    ) -> Result<Self, Error> {
        self.part(&(variant, value))
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Self, Error> {
        Ok(self)
    }

    fn serialize_tuple(self, _: usize) -> Result<Self, Error> {
        Ok(self)
    }

    fn serialize_tuple_struct(self, _: &str, _: usize) -> Result<Self, Error> {
        Ok(self)
    }

    fn serialize_tuple_variant(
        self,
        _: &str,
        _: u32,
        variant: &str,
        _: usize,
    ) -> Result<Self, Error> {
        self.part(variant)
    }

    fn serialize_map(self, _: Option<usize>) -> Result<MapDigest, Error> {
        Ok(MapDigest {
            map: self,
            entry: self,
        })
    }

    fn serialize_struct(self, _: &str, _: usize) -> Result<Self, Error> {
        Ok(self)
    }

    fn serialize_struct_variant(
        self,
        _: &str,
        _: u32,
        variant: &str,
        _: usize,
    ) -> Result<Self, Error> {
        self.part(variant)
    }
}

macro_rules! compound {
    ($kind:ident, $method:ident($($name:ident)?), $add:ident) => {
        impl ser::$kind for Digest {
            type Ok = Self;
            type Error = Error;

            fn $method<T: Serialize + ?Sized>(&mut self, $($name: &str,)? value: &T) -> Result<(), Error> {
                let mut part = Self::default();
                $(part.append(self.part($name)?);)?
                part.append(self.part(value)?);
                self.$add(part);
                Ok(())
            }

            fn end(self) -> Result<Self, Error> {
                Ok(self)
            }
        }
    };
}

compound!(SerializeSeq, serialize_element(), add_element);
compound!(SerializeTuple, serialize_element(), append);
compound!(SerializeTupleStruct, serialize_field(), append);
compound!(SerializeTupleVariant, serialize_field(), append);
compound!(SerializeStruct, serialize_field(name), insert);
compound!(SerializeStructVariant, serialize_field(name), insert);

pub(crate) struct MapDigest {
    map: Digest,
    entry: Digest,
}

impl ser::SerializeMap for MapDigest {
    type Ok = Digest;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.entry = self.map.part(key)?;
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        self.entry.append(self.map.part(value)?);
        self.map.add_element(self.entry);
        Ok(())
    }

    fn end(self) -> Result<Digest, Error> {
        Ok(self.map)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn only_an_ordered_digest_notices_a_permuted_list() {
        let sum = |list: [u8; 2], is_ordered| {
            let nested = BTreeMap::from([(1, Some(Ok::<_, ()>(list.to_vec())))]);
            Digest::for_audit(&nested, is_ordered).sum
        };
        assert_eq!(sum([1, 2], false), sum([2, 1], false));
        assert_ne!(sum([1, 2], true), sum([2, 1], true));
    }

    #[test]
    fn some_none_differs_from_none() {
        let sum = |value: Option<Option<u8>>| Digest::for_audit(&value, false).sum;
        assert_ne!(sum(None), sum(Some(None)));
    }

    #[test]
    fn swapped_values_change_the_digest() {
        let sum = |entries| Digest::for_audit(&BTreeMap::from(entries), false).sum;
        assert_ne!(sum([(1, 3), (2, 4)]), sum([(1, 4), (2, 3)]));
    }
}
