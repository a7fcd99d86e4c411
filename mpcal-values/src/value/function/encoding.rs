//! The serde form of a [`Function`], which is a map.
//!
//! serde_json refuses a map whose keys are tuples, records or collections. There, such a function is instead an array
//! of `[key, value]` pairs. Other formats accept any key, and keep their maps.

use std::any::type_name;
use std::fmt;
use std::marker::PhantomData;

use serde::de::{Error as _, MapAccess, SeqAccess, Visitor};
use serde::ser::{Impossible, SerializeMap, SerializeSeq};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::value::opaque::revision;
use crate::{Data, Function};

/// Returns `true` if `E` is the error type of serde_json. A serializer does not tell which keys it accepts, and adapters
/// around one keep its error type.
fn is_json<E>() -> bool {
    type_name::<E>().starts_with("serde_json::")
}

impl<K: Data, V: Data> Serialize for Function<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // serde_json's error is a pointer. The constant keeps rustc from compiling this branch for the binary format.
        if const { size_of::<S::Error>() == size_of::<usize>() } {
            let is_refused = |key: &K| key.serialize(JsonKey).is_err();
            if is_json::<S::Error>() && self.key_set().iter().any(is_refused) {
                let mut pairs = serializer.serialize_seq(Some(self.len()))?;
                for pair in self.iter() {
                    pairs.serialize_element(&pair)?;
                }
                return pairs.end();
            }
        }

        // Binary formats need the length before the entries.
        let mut map = serializer.serialize_map(Some(self.len()))?;
        for (k, v) in self.iter() {
            map.serialize_entry(&k, v)?;
        }
        map.end()
    }
}

impl<'de, K: Data, V: Data> Deserialize<'de> for Function<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::value::schema::probe::answer_probe::<Self, D>()?;
        if const { size_of::<D::Error>() == size_of::<usize>() } && is_json::<D::Error>() {
            return deserializer.deserialize_any(FunctionVisitor(PhantomData));
        }
        deserializer.deserialize_map(FunctionVisitor(PhantomData))
    }
}

/// The serde visitor that builds a [`Function`] from a map or from pairs.
struct FunctionVisitor<K, V>(PhantomData<fn() -> (K, V)>);

impl<'de, K: Data, V: Data> Visitor<'de> for FunctionVisitor<K, V> {
    type Value = Function<K, V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a function, as a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut function = Function::<K, V>::new();
        while let Some((k, v)) = map.next_entry::<K, V>()? {
            let has_other_value = || function.get(&k).is_some_and(|other| *other != v);
            revision::check_key(has_other_value).map_err(A::Error::custom)?;
            function.insert_ascending(k, v);
        }
        Ok(function)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut pairs: A) -> Result<Self::Value, A::Error> {
        let mut function = Function::new();
        while let Some((k, v)) = pairs.next_element()? {
            function.insert_ascending(k, v);
        }
        Ok(function)
    }
}

/// A serializer that writes nothing, and succeeds for the values that serde_json accepts as keys.
struct JsonKey;

type Refusal = Impossible<(), fmt::Error>;

macro_rules! accept {
    ($($method:ident($($argument:ty),*);)*) => {$(
        fn $method(self, $(_: $argument),*) -> fmt::Result {
            Ok(())
        }
    )*};
}

macro_rules! refuse {
    ($($method:ident($($argument:ty),*) -> $output:ty;)*) => {$(
        fn $method(self, $(_: $argument),*) -> Result<$output, fmt::Error> {
            Err(fmt::Error)
        }
    )*};
}

impl Serializer for JsonKey {
    type Ok = ();
    type Error = fmt::Error;
    type SerializeSeq = Refusal;
    type SerializeTuple = Refusal;
    type SerializeTupleStruct = Refusal;
    type SerializeTupleVariant = Refusal;
    type SerializeMap = Refusal;
    type SerializeStruct = Refusal;
    type SerializeStructVariant = Refusal;

    accept! {
        serialize_bool(bool);
        serialize_i8(i8);
        serialize_i16(i16);
        serialize_i32(i32);
        serialize_i64(i64);
        serialize_i128(i128);
        serialize_u8(u8);
        serialize_u16(u16);
        serialize_u32(u32);
        serialize_u64(u64);
        serialize_u128(u128);
        serialize_f32(f32);
        serialize_f64(f64);
        serialize_char(char);
        serialize_str(&str);
        serialize_unit_variant(&'static str, u32, &'static str);
    }

    refuse! {
        serialize_bytes(&[u8]) -> ();
        serialize_none() -> ();
        serialize_unit() -> ();
        serialize_unit_struct(&'static str) -> ();
        serialize_seq(Option<usize>) -> Refusal;
        serialize_tuple(usize) -> Refusal;
        serialize_tuple_struct(&'static str, usize) -> Refusal;
        serialize_tuple_variant(&'static str, u32, &'static str, usize) -> Refusal;
        serialize_map(Option<usize>) -> Refusal;
        serialize_struct(&'static str, usize) -> Refusal;
        serialize_struct_variant(&'static str, u32, &'static str, usize) -> Refusal;
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> fmt::Result {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> fmt::Result {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        _: &T,
    ) -> fmt::Result {
        Err(fmt::Error)
    }
}
