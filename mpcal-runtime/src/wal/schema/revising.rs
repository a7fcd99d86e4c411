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
