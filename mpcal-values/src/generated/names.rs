//! Deserialization of fieldless enums, compatible with serde's derive macro. All enums share one visitor to save
//! compile time.

use std::fmt;

use serde::Deserializer;
use serde::de::{DeserializeSeed, EnumAccess, Error, Unexpected, VariantAccess, Visitor};

/// Deserializes a value of a fieldless enum, and returns the index of its variant. `name` is the name of the enum, and
/// `names` lists the names of its variants in order.
///
/// # Errors
/// Fails if the input is not one of the variants.
pub fn variant<'de, D: Deserializer<'de>>(
    deserializer: D,
    name: &'static str,
    names: &'static [&'static str],
) -> Result<usize, D::Error> {
    deserializer.deserialize_enum(name, names, EnumVisitor(names))
}

/// The serde visitor that deserializes an enum without payloads, and returns the index of the variant. The field lists
/// the names of all variants.
struct EnumVisitor(&'static [&'static str]);

impl<'de> Visitor<'de> for EnumVisitor {
    type Value = usize;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "one of {:?}", self.0)
    }

    fn visit_enum<A: EnumAccess<'de>>(self, access: A) -> Result<usize, A::Error> {
        let (at, content) = access.variant_seed(IdentifierVisitor(self.0))?;
        content.unit_variant()?;
        Ok(at)
    }
}

/// The serde visitor that determines which variant of an enum the input holds. The input may give the variant's name or
/// its index. The field lists the names of all variants.
struct IdentifierVisitor(&'static [&'static str]);

impl<'de> DeserializeSeed<'de> for IdentifierVisitor {
    type Value = usize;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<usize, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl Visitor<'_> for IdentifierVisitor {
    type Value = usize;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the name or index of one of {:?}", self.0)
    }

    fn visit_u64<E: Error>(self, n: u64) -> Result<usize, E> {
        let at = usize::try_from(n).ok().filter(|at| *at < self.0.len());
        at.ok_or_else(|| E::invalid_value(Unexpected::Unsigned(n), &self))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<usize, E> {
        self.0
            .iter()
            .position(|name| *name == text)
            .ok_or_else(|| E::unknown_variant(text, self.0))
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<usize, E> {
        let at = self.0.iter().position(|name| name.as_bytes() == bytes);
        at.ok_or_else(|| E::invalid_value(Unexpected::Bytes(bytes), &self))
    }
}
