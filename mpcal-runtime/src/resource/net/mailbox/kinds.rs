//! The kind of a message, read from the start of its encoding. This needs no code for each message type.

use crate::value::{Schema, Value};

/// The name of the only kind of a type that is no union.
const ONLY_KIND: &str = "message";

/// The kinds of one message type: the variants of a union, or the values of a record's first enumerated field.
pub(super) struct MessageKinds {
    pub(super) names: Vec<String>,
    /// The fields before the index of the variant, or `None` if there is only one kind.
    prefix: Option<Vec<Scalar>>,
}

/// The encoding of a field that can be skipped without decoding it.
#[derive(Clone, Copy)]
enum Scalar {
    Varint,
    LengthPrefixed,
}

impl MessageKinds {
    pub(super) fn new(schema: Option<&Schema>) -> Self {
        match schema.and_then(find_union) {
            Some((prefix, variants)) => Self {
                names: variants.iter().map(variant_name).collect(),
                prefix: Some(prefix),
            },
            None => Self {
                names: vec![ONLY_KIND.to_owned()],
                prefix: None,
            },
        }
    }

    /// Returns the position of the message's kind in `names`, or `None` if the message is malformed.
    pub(super) fn position(&self, mut encoded: &[u8]) -> Option<usize> {
        let Some(prefix) = &self.prefix else {
            return Some(0);
        };

        for field in prefix {
            let number = take_varint(&mut encoded)?;
            if let Scalar::LengthPrefixed = field {
                encoded = encoded.get(usize::try_from(number).ok()?..)?;
            }
        }

        let position = usize::try_from(take_varint(&mut encoded)?).ok()?;
        (position < self.names.len()).then_some(position)
    }
}

fn find_union(schema: &Schema) -> Option<(Vec<Scalar>, &[Schema])> {
    if let Schema::OneOf(variants) = schema {
        return Some((Vec::new(), variants));
    }
    let Schema::Record(fields, _) = schema else {
        return None;
    };

    let is_constant = |schema: &Schema| matches!(schema, Schema::Constant(_));
    let mut prefix = Vec::new();
    for (_, field) in fields {
        match field {
            Schema::OneOf(variants) if variants.iter().all(is_constant) => {
                return Some((prefix, variants));
            }
            Schema::Constant(_) => {}
            Schema::Bool | Schema::Int => prefix.push(Scalar::Varint),
            Schema::Str | Schema::Model => prefix.push(Scalar::LengthPrefixed),
            Schema::Value
            | Schema::Seq(_)
            | Schema::Set(_)
            | Schema::Function(_)
            | Schema::Tuple(_)
            | Schema::Record(..)
            | Schema::OneOf(_) => return None,
        }
    }
    None
}

/// Names a variant after its tag, or else after its fields.
fn variant_name(variant: &Schema) -> String {
    let tag = |schema: &Schema| match schema {
        Schema::Constant(Value::Str(text)) => Some(text.as_str().to_owned()),
        Schema::Constant(value) => Some(value.to_string()),
        _ => None,
    };
    let Schema::Record(fields, _) = variant else {
        return tag(variant).unwrap_or_else(|| "other".to_owned());
    };

    let names: Vec<_> = fields.iter().map(|(name, _)| name.as_str()).collect();
    let found = fields.iter().find_map(|(_, field)| tag(field));
    found.unwrap_or_else(|| format!("[{}]", names.join(", ")))
}

fn take_varint(encoded: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = *encoded.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resource::net::mailbox::wire::encode;

    fn tag(text: &str) -> Schema {
        Schema::Constant(Value::Str(text.into()))
    }

    fn record<const N: usize>(fields: [(&str, Schema); N]) -> Schema {
        Schema::record(fields.map(|(name, field)| (name.to_owned(), field)).into())
    }

    #[test]
    fn a_variant_is_named_after_its_tag_or_its_fields() {
        let tagged = record([("key", Schema::Int), ("op", tag("put"))]);
        let untagged = record([("id", Schema::Int), ("ok", Schema::Bool)]);
        let kinds = MessageKinds::new(Some(&Schema::OneOf(vec![tagged, untagged, tag("ping")])));

        assert_eq!(kinds.names, ["put", "[id, ok]", "ping"]);
        assert_eq!(kinds.position(&[1, 7, 0]), Some(1));
        assert_eq!(kinds.position(&[3]), None);
    }

    #[test]
    fn a_tag_is_found_behind_other_fields() {
        let op = Schema::OneOf(vec![tag("get"), tag("put")]);
        let schema = record([("id", Schema::Int), ("key", Schema::Str), ("op", op)]);
        let kinds = MessageKinds::new(Some(&schema));

        let encoded = encode(&(i64::MIN, "k".repeat(300), 1_u32));
        assert_eq!(kinds.names[kinds.position(&encoded).unwrap()], "put");
        assert_eq!(kinds.position(&encoded[..100]), None);
    }
}
