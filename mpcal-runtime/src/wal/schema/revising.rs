//! The revision of a stored value's opaque parts, after an edit of their Rust types.
//!
//! A delta names a key or an element by its encoding, and two stored encodings may now be one value. The deltas are
//! therefore replayed with the stored encodings, and only the final value is revised.

use std::io;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{PAYLOAD, ResourceTypes, resolve};
use crate::base::encoding::{encode, stored};
use crate::value::Schema;
use crate::value::opaque::interning::with_interning;
use crate::value::opaque::revision::{Revisions, deferring};

impl ResourceTypes {
    /// Returns the payload that `replay` rebuilds from the log, with the encodings that equal new values have.
    pub(crate) fn revised<T: Serialize + DeserializeOwned>(
        &self,
        replay: impl FnOnce() -> io::Result<T>,
    ) -> io::Result<T> {
        // Without a schema, each opaque value is revised as it is decoded.
        let Some(schema) = &self.current.schemas[PAYLOAD] else {
            return replay();
        };

        let (value, revisions) = deferring(replay);
        let value = value?;
        if revisions.is_empty() {
            return Ok(value);
        }

        let revised = self.revise(schema, &encode(&value), &revisions)?;
        drop(value);
        let (value, _) = deferring(|| with_interning(|| stored::decode(&revised)));
        value.ok_or_else(|| self.undecodable())
    }

    fn revise(&self, schema: &Schema, bytes: &[u8], revisions: &Revisions) -> io::Result<Vec<u8>> {
        let (value, _) = deferring(|| stored::decode_dynamic(schema, bytes));
        let value = value.ok_or_else(|| self.undecodable())?;

        let revised = revisions
            .apply(&value)
            .map_err(|reason| self.refusal(&reason))?;
        resolve::resolve(schema, &revised, None)
            .map_err(|mismatch| self.refusal(&mismatch.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::base::encoding::decode;
    use crate::value::opaque::{MessagePack, Opaque, OpaqueSet};
    use crate::value::{Data, Function};

    enum Keys {}
    impl<T: Serialize + DeserializeOwned> OpaqueSet<T> for Keys {
        const NAME: &'static str = "Keys";
        type Codec = MessagePack;
    }

    #[derive(Debug, Serialize, serde::Deserialize)]
    struct Noted {
        id: u8,
        note: u8,
    }

    #[derive(Debug, Serialize, serde::Deserialize)]
    struct Unnoted {
        id: u8,
        #[serde(default, skip_serializing, rename = "note")]
        _note: u8,
    }

    #[test]
    fn a_log_refuses_an_edit_that_makes_the_keys_of_different_values_equal() {
        type Edited = Function<Opaque<Unnoted, Keys>, i64>;

        let types = ResourceTypes::new("receipts", vec![Edited::schema()]);
        let key = |note: u8| Opaque::<Noted, Keys>::new(Noted { id: 1, note });
        let open = |value: i64| {
            let stored = encode(&Function::from_iter([(key(1), 1_i64), (key(2), value)]));
            types.revised(|| Ok(decode::<Edited>(&stored).unwrap()))
        };

        assert_eq!(open(1).unwrap().len(), 1);
        let refusal = open(2).unwrap_err().to_string();
        assert!(refusal.contains("merge their entries"), "{refusal}");
    }

    #[test]
    fn outside_a_log_equal_keys_merge_only_if_their_values_are_equal() {
        let key = |items: [u8; 2]| Opaque::<Vec<u8>, Keys>::new(items.to_vec());
        for (value, expected) in [(1_i64, Some(1_usize)), (2, None)] {
            let sent = Function::from_iter([(key([1, 2]), 1_i64), (key([2, 1]), value)]);
            let received = decode::<Function<Opaque<BTreeSet<u8>, Keys>, i64>>(&encode(&sent));
            assert_eq!(received.map(|function| function.len()), expected);

            let converted =
                Function::<Opaque<BTreeSet<u8>, Keys>, i64>::from_value(&sent.to_value());
            assert_eq!(converted.ok().map(|function| function.len()), expected);
        }
    }
}
