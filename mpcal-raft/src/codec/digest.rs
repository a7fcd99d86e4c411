//! The digest by which a retry is recognized as the same command. Snapshots store it, so it must not change.
//!
//! It is computed from the encoding, so it does not depend on the program's types. It ignores the order of a map's
//! entries, because equal hash tables serialize in different orders.

use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{decode_own, extended};

/// Returns the digest of an encoded value.
pub(crate) fn digest(bytes: &[u8]) -> u64 {
    let parsed = match bytes.strip_prefix(&extended::PREFIX) {
        Some(mut rest) => Hash::deserialize(&mut extended::Reader::new(&mut rest)).ok(),
        None => decode_own(bytes).ok(),
    };
    parsed.unwrap_or_else(|| Hash::of(Kind::Unparsed, bytes)).0
}

/// The kind of a value, which seeds its hash.
#[derive(Clone, Copy)]
enum Kind {
    Unparsed = 0,
    Unit = 1,
    None = 2,
    Some = 3,
    Bool = 4,
    Unsigned = 5,
    Signed = 6,
    Float = 7,
    Text = 8,
    Bytes = 9,
    Sequence = 10,
    Map = 11,
}

#[derive(Clone, Copy)]
struct Hash(u64);

impl Hash {
    fn of(kind: Kind, bytes: &[u8]) -> Self {
        Self(xxh3_64_with_seed(bytes, kind as u64))
    }

    fn followed_by(self, next: Self) -> Self {
        Self(xxh3_64_with_seed(&next.0.to_le_bytes(), self.0))
    }
}

impl<'de> Deserialize<'de> for Hash {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        source.deserialize_any(HashVisitor)
    }
}

struct HashVisitor;

macro_rules! scalars {
    ($($method:ident($($name:ident: $type:ty)?) => $kind:ident $bytes:expr,)+) => {$(
        fn $method<E>(self, $($name: $type)?) -> Result<Hash, E> {
            Ok(Hash::of(Kind::$kind, $bytes))
        }
    )+};
}

impl<'de> Visitor<'de> for HashVisitor {
    type Value = Hash;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any value")
    }

    scalars! {
        visit_unit() => Unit &[],
        visit_none() => None &[],
        visit_bool(value: bool) => Bool &[value.into()],
        visit_u64(number: u64) => Unsigned &number.to_le_bytes(),
        visit_u128(number: u128) => Unsigned &number.to_le_bytes(),
        visit_i64(number: i64) => Signed &number.to_le_bytes(),
        visit_i128(number: i128) => Signed &number.to_le_bytes(),
        visit_f64(number: f64) => Float &number.to_le_bytes(),
        visit_str(text: &str) => Text text.as_bytes(),
        visit_bytes(bytes: &[u8]) => Bytes bytes,
    }

    fn visit_some<D: Deserializer<'de>>(self, source: D) -> Result<Hash, D::Error> {
        Ok(Hash::of(Kind::Some, &[]).followed_by(Hash::deserialize(source)?))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut source: A) -> Result<Hash, A::Error> {
        let mut hash = Hash::of(Kind::Sequence, &[]);
        while let Some(element) = source.next_element()? {
            hash = hash.followed_by(element);
        }
        Ok(hash)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut source: A) -> Result<Hash, A::Error> {
        let mut sum = 0_u64;
        while let Some((key, value)) = source.next_entry::<Hash, Hash>()? {
            sum = sum.wrapping_add(key.followed_by(value).0);
        }
        Ok(Hash::of(Kind::Map, &sum.to_le_bytes()))
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Encoding, Tree, encode_as};
    use super::*;

    #[test]
    fn only_the_order_of_a_map_is_ignored() {
        for encoding in [Encoding::Plain, Encoding::Extended] {
            let of = |value: Tree| digest(&encode_as(&value, encoding).unwrap());
            let list = |numbers: [u64; 2]| of(Tree::Seq(numbers.map(Tree::U64).into()));
            let map = |entries: [(u64, u64); 2]| {
                let entries = entries.map(|(key, value)| (Tree::U64(key), Tree::U64(value)));
                of(Tree::Map(entries.into()))
            };

            assert_eq!(map([(1, 3), (2, 4)]), map([(2, 4), (1, 3)]));
            assert_ne!(map([(1, 3), (2, 4)]), map([(1, 4), (2, 3)]));
            assert_ne!(list([1, 2]), list([2, 1]));
        }
    }
}
