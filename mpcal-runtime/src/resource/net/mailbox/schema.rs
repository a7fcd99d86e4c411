//! Message schemas, which let nodes with different versions of a message type communicate.
//!
//! Nodes compare the fingerprints of their schemas in the handshake, and exchange the schemas only if those differ.
//! The *sender* then translates each message to the receiver's type, by name and with the resolver of the write-ahead
//! log. An outbox always holds messages of its own node's type, so a retransmission is translated for whichever
//! version the peer runs by then. A receiver only ever decodes its own type.

mod conversion;
mod projection;

use mpcal_schema::{Type, check_compatible};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub use self::conversion::Conversion;
use super::wire::{decode, encode};
use crate::base::encoding::decode_dynamic;
use crate::value::{Schema, Value};
use crate::wal::resolve::resolve_bounded;

/// The maximum size of an encoded schema in bytes.
pub(super) const MAX_SCHEMA: usize = 1 << 18;

/// A hash of a schema and its defaults.
pub(super) type Fingerprint = [u8; 8];

/// A schema as it is sent. Its encoding is part of the protocol.
#[derive(Serialize, Deserialize)]
struct Description {
    schema: Schema,
    /// The default of each record field, in the order of [`for_each_record`]. A `Schema` does not serialize them.
    defaults: Vec<Option<Value>>,
}

/// The schema of this node's messages.
pub(super) struct MessageSchema {
    pub(super) schema: Schema,
    pub(super) encoded: Vec<u8>,
    pub(super) fingerprint: Fingerprint,
}

impl MessageSchema {
    pub(super) fn new(mut schema: Schema) -> Self {
        let mut defaults = Vec::new();
        for_each_record(&mut schema, &mut |record| {
            drop_ill_typed_defaults(record);
            for (name, _) in record.field_types() {
                defaults.push(record.default_of(name).cloned());
            }
        });

        let encoded = encode(&Description {
            schema: schema.clone(),
            defaults,
        });
        let fingerprint = *Sha256::digest(&encoded)
            .first_chunk()
            .expect("a digest has 32 bytes");
        Self {
            schema,
            encoded,
            fingerprint,
        }
    }

    /// Compares this schema with the peer's encoded schema. Returns `None` if messages need no translation.
    ///
    /// `Err` holds the reason for refusing the peer. Both nodes reach the same verdict.
    pub(super) fn translator(&self, theirs: &[u8]) -> Result<Option<Translator>, String> {
        let schema =
            decode_schema(theirs).map_err(|reason| format!("handshake failed: {reason}"))?;
        check_compatible(&self.schema, &schema)
            .map_err(|conflict| format!("incompatible message types: {conflict}"))?;
        Ok((schema != self.schema).then(|| Translator {
            ours: self.schema.clone(),
            theirs: schema,
        }))
    }
}

/// Decodes a [`Description`] into a schema with its defaults.
fn decode_schema(bytes: &[u8]) -> Result<Schema, String> {
    let Description {
        mut schema,
        defaults,
    } = decode(bytes).ok_or("a message schema is malformed or nested too deeply")?;

    let mut defaults = defaults.into_iter();
    for_each_record(&mut schema, &mut |record| {
        let Schema::Record(fields, _) = &*record else {
            return;
        };
        let named = fields
            .iter()
            .zip(&mut defaults)
            .filter_map(|((name, _), value)| Some((name.clone(), value?)));
        let named = named.collect();
        record.set_defaults(named);
        drop_ill_typed_defaults(record);
    });
    Ok(schema)
}

/// Removes each default of `record` that its field cannot hold. All variants of a union get the
/// same defaults, but the default of a tag belongs to only one of them.
fn drop_ill_typed_defaults(record: &mut Schema) {
    let usable = record.field_types().filter_map(|(name, field)| {
        let default = record.default_of(name)?;
        resolve_bounded(field, default, MAX_SCHEMA).ok()?;
        Some((name.to_owned(), default.clone()))
    });
    let usable = usable.collect();
    record.set_defaults(usable);
}

/// Calls `visit` for each record type in `schema`, innermost first.
fn for_each_record(schema: &mut Schema, visit: &mut impl FnMut(&mut Schema)) {
    match schema {
        Schema::Seq(item) | Schema::Set(item) => for_each_record(item, visit),
        Schema::Function(both) => [&mut both.0, &mut both.1]
            .into_iter()
            .for_each(|part| for_each_record(part, visit)),
        Schema::Tuple(parts) | Schema::OneOf(parts) => parts
            .iter_mut()
            .for_each(|part| for_each_record(part, visit)),
        Schema::Record(fields, _) => {
            fields
                .iter_mut()
                .for_each(|(_, field)| for_each_record(field, visit));
            visit(schema);
        }
        Schema::Value
        | Schema::Bool
        | Schema::Int
        | Schema::Str
        | Schema::Model
        | Schema::Constant(_) => {}
    }
}

/// A conversion from this node's message type to a peer's.
pub(super) struct Translator {
    ours: Schema,
    theirs: Schema,
}

impl Translator {
    /// Re-encodes a message for the peer. Fields that the peer lacks are left out if they have their defaults, and
    /// fields that only the peer has get its defaults.
    ///
    /// `Err` says why the peer's type cannot hold the message, or that the result would exceed `limit` bytes.
    pub(super) fn translate(&self, message: &[u8], limit: usize) -> Result<Vec<u8>, String> {
        let value = decode_dynamic(&self.ours, message)
            .ok_or("the message does not match its own schema")?;
        self.translate_value(&value, limit)
    }

    fn translate_value(&self, value: &Value, limit: usize) -> Result<Vec<u8>, String> {
        let value = projection::project(&self.ours, &self.theirs, value)?;
        resolve_bounded(&self.theirs, &value, limit).map_err(|mismatch| mismatch.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wal::resolve::resolve;

    fn record(fields: &[(&str, Schema)]) -> Schema {
        let fields = fields
            .iter()
            .map(|(name, schema)| ((*name).to_owned(), schema.clone()));
        Schema::record(fields.collect()).with_defaults(&[("hops", Value::Int(1))])
    }

    fn ints(names: &[&str]) -> Schema {
        record(
            &names
                .iter()
                .map(|name| (*name, Schema::Int))
                .collect::<Vec<_>>(),
        )
    }

    fn tagged(tags: &[&str], names: &[&str]) -> Schema {
        let tags = Schema::OneOf(
            tags.iter()
                .map(|tag| Schema::Constant(Value::Str((*tag).into())))
                .collect(),
        );
        record(
            &names
                .iter()
                .map(|name| (*name, Schema::Int))
                .chain([("type", tags)])
                .collect::<Vec<_>>(),
        )
    }

    /// Returns a record whose fields are 1, with a field `type` unless `tag` is empty.
    fn value(tag: &str, names: &[&str]) -> Value {
        let tag = (!tag.is_empty()).then(|| ("type", Value::Str(tag.into())));
        let fields = names.iter().map(|name| (*name, Value::Int(1))).chain(tag);
        Value::function(
            fields
                .map(|(name, value)| (Value::Str(name.into()), value))
                .collect(),
        )
    }

    fn translator(from: &Schema, to: &Schema) -> Result<Option<Translator>, String> {
        MessageSchema::new(from.clone()).translator(&MessageSchema::new(to.clone()).encoded)
    }

    /// Returns the message as the receiver sees it, or `None` if it has to wait.
    fn send(from: &Schema, to: &Schema, message: &Value) -> Option<String> {
        let bytes = resolve(from, message, None)
            .ok()
            .expect("the message has the sender's type");
        let bytes = translator(from, to)
            .unwrap()
            .unwrap()
            .translate(&bytes, 1000)
            .ok()?;
        Some(decode_dynamic(to, &bytes).unwrap().to_string())
    }

    #[test]
    fn a_nested_field_is_left_out_or_filled_in() {
        let [old, new] =
            [ints(&["x"]), ints(&["hops", "x"])].map(|item| Schema::Seq(Box::new(item)));
        let list = |names| Value::Seq([value("", names)].into_iter().collect());
        assert_eq!(
            send(&old, &new, &list(&["x"])).unwrap(),
            "<<[hops |-> 1, x |-> 1]>>"
        );
        assert_eq!(
            send(&new, &old, &list(&["hops", "x"])).unwrap(),
            "<<[x |-> 1]>>"
        );
    }

    #[test]
    fn a_field_that_differs_from_its_default_is_never_left_out() {
        let old = ints(&["x"]);
        let new = ints(&["hops", "x"]).with_defaults(&[("hops", Value::Int(0))]);
        let message = value("", &["hops", "x"]);
        assert_eq!(send(&new, &old, &message), None);

        let [old, new] = [old, new].map(|element| Schema::Set(Box::new(element)));
        let set = Value::Set([message].into_iter().collect());
        assert_eq!(send(&new, &old, &set), None);
    }

    #[test]
    fn a_field_can_split_a_record_into_variants() {
        let old = tagged(&["a", "b"], &["x"]);
        let new = Schema::OneOf(vec![
            tagged(&["a"], &["hops", "x"]),
            tagged(&["b"], &["x"]),
            tagged(&["c"], &["y"]),
        ]);
        assert_eq!(
            send(&new, &old, &value("a", &["hops", "x"])).unwrap(),
            r#"[type |-> "a", x |-> 1]"#
        );
        assert_eq!(
            send(&old, &new, &value("a", &["x"])).unwrap(),
            r#"[hops |-> 1, type |-> "a", x |-> 1]"#
        );
        assert_eq!(
            send(&old, &new, &value("b", &["x"])).unwrap(),
            r#"[type |-> "b", x |-> 1]"#
        );
        assert_eq!(send(&new, &old, &value("c", &["y"])), None);
    }

    #[test]
    fn a_new_variant_is_not_mistaken_for_an_old_one_with_more_fields() {
        let old = ints(&["x"]);
        let new = Schema::OneOf(vec![ints(&["hops", "x"]), ints(&["x"])]);
        assert_eq!(send(&new, &old, &value("", &["x"])).unwrap(), "[x |-> 1]");
        assert_eq!(send(&new, &old, &value("", &["hops", "x"])), None);
    }

    #[test]
    fn the_default_of_a_new_tag_belongs_to_one_variant() {
        let old = ints(&["x"]);
        let new = Schema::OneOf(vec![tagged(&["a"], &["x"]), tagged(&["b"], &["x"])])
            .with_defaults(&[("type", Value::Str("a".into()))]);

        assert_eq!(
            send(&old, &new, &value("", &["x"])).unwrap(),
            r#"[type |-> "a", x |-> 1]"#
        );
        assert_eq!(send(&new, &old, &value("a", &["x"])).unwrap(), "[x |-> 1]");
        assert_eq!(send(&new, &old, &value("b", &["x"])), None);
    }

    #[test]
    fn a_refused_variant_names_the_field() {
        let reader = Schema::OneOf(vec![tagged(&["a"], &["x"]), tagged(&["b"], &["x"])]);
        let refusal = |stored| resolve(&reader, &stored, None).unwrap_err().to_string();

        assert_eq!(
            refusal(value("a", &["x", "y"])),
            "the stored field `y` is not in the new type"
        );
        assert!(refusal(value("", &["x"])).starts_with("the new field `type` has no"));
    }

    #[test]
    fn a_value_of_a_widened_type_is_sent_if_it_fits() {
        let new = Schema::OneOf(vec![Schema::Str, Schema::Int]);
        assert_eq!(send(&new, &Schema::Int, &Value::Int(3)).unwrap(), "3");
        assert_eq!(send(&new, &Schema::Int, &Value::Str("three".into())), None);
        assert_eq!(
            send(&Schema::Int, &Schema::Value, &Value::Int(3)).unwrap(),
            "3"
        );
    }

    #[test]
    fn a_conflict_names_the_field_on_both_nodes() {
        let split = Schema::OneOf(vec![tagged(&["a"], &["x", "y"]), tagged(&["b"], &["x"])]);
        let nested = |inner| record(&[("body", Schema::Set(Box::new(record(&[("x", inner)]))))]);
        for (old, new, expected) in [
            (ints(&["x"]), ints(&["x", "y"]), "the field `y`"),
            (tagged(&["a", "b"], &["x"]), split, "the field `y`"),
            (tagged(&["a"], &["x"]), tagged(&["b"], &["x"]), "at `.type`"),
            (nested(Schema::Int), nested(Schema::Str), "at `.body{_}.x`"),
            (
                ints(&["x"]),
                record(&[("hops", Schema::Str), ("x", Schema::Int)]),
                "the field `hops`",
            ),
        ] {
            for (from, to) in [(&old, &new), (&new, &old)] {
                let reason = translator(from, to).err().expect("the types conflict");
                assert!(reason.contains(expected), "{reason}");
            }
        }
    }

    #[test]
    fn defaults_cannot_inflate_a_message_beyond_the_limit() {
        let [old, new] =
            [ints(&["x"]), ints(&["hops", "x"])].map(|item| Schema::Seq(Box::new(item)));
        let list = |length| Value::Seq((0..length).map(|_| value("", &["x"])).collect());
        assert!(send(&old, &new, &list(400)).is_some());
        assert_eq!(send(&old, &new, &list(600)), None);
    }
}
