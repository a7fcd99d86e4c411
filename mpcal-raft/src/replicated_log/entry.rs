//! The encoding of a log's entries, and their conversion between the versions of a model.
//!
//! An entry is a dynamic value in MessagePack, followed by the id of its writer's schema. The schemas themselves are in
//! the [`Agreement`](super::agreement::Agreement). Release 0.1.5 writes no id, and ignores one.

use std::io::{self, Cursor};

use mpcal_runtime::resource::Conversion;
use mpcal_runtime::value::{Data, Value};
use serde::{Deserialize, Serialize};

use crate::codec::{self, Encoded};

/// The hash of an encoded schema.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct SchemaId(u64);

impl SchemaId {
    pub(super) fn of(schema: &[u8]) -> Self {
        Self(xxhash_rust::xxh3::xxh3_64(schema))
    }
}

/// A decoded entry.
pub(super) struct Entry {
    pub value: Value,
    pub schema: Option<SchemaId>,
}

impl Entry {
    pub(super) fn encode(&self) -> io::Result<Encoded> {
        let mut bytes = codec::encode(&self.value)?;
        if let Some(SchemaId(id)) = self.schema {
            bytes.extend_from_slice(&id.to_le_bytes());
        }
        Ok(bytes)
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, String> {
        let mut reader = Cursor::new(bytes);
        let value = codec::read(&mut reader)?;
        let trailer = bytes[reader.position() as usize..].first_chunk();
        Ok(Self {
            value,
            schema: trailer.map(|id| SchemaId(u64::from_le_bytes(*id))),
        })
    }
}

/// The types in which one process reads and appends entries.
pub(super) struct EntryTypes {
    read_schema: Option<Vec<u8>>,
    write_schema: Option<Vec<u8>>,
    write_id: Option<SchemaId>,
    check_readable: fn(&Value) -> Result<(), String>,
    is_writable: fn(&Value) -> bool,
}

impl EntryTypes {
    pub(super) fn of<R: Data, W: Data>() -> Self {
        let write_schema = Conversion::describe::<W>();
        Self {
            read_schema: Conversion::describe::<R>(),
            write_id: write_schema.as_deref().map(SchemaId::of),
            write_schema,
            check_readable: |value| match R::from_value(value) {
                Ok(_) => Ok(()),
                Err(error) => Err(error.to_string()),
            },
            is_writable: |value| W::from_value(value).is_ok(),
        }
    }

    pub(super) fn write_schema(&self) -> Option<Encoded> {
        self.write_schema.clone().map(Encoded::from)
    }

    /// Returns the entry for an append of this run of the node.
    pub(super) fn appended(&self, value: Value) -> Entry {
        Entry {
            value,
            schema: self.write_id,
        }
    }

    /// Returns the entry for an append from before the node's start, which another version may have written.
    pub(super) fn recovered(&self, value: Value) -> Entry {
        Entry {
            schema: self.write_id.filter(|_| (self.is_writable)(&value)),
            value,
        }
    }

    /// Returns `true` if the process can read `entry` as it is. Equal schemas do not prove that, because they omit the
    /// types of opaque values.
    pub(super) fn fits(&self, entry: &Entry) -> bool {
        (self.check_readable)(&entry.value).is_ok()
    }

    /// Converts `value`, whose writer has the encoded `schema`, like a message.
    pub(super) fn convert(&self, value: &Value, schema: Option<&[u8]>) -> Result<Value, String> {
        let value = Conversion::new(schema, self.read_schema.as_deref())?.apply(value)?;
        (self.check_readable)(&value).map(|()| value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_with_and_without_schemas_read_each_others_entries() {
        let value = Value::record([("amount", Value::Int(5))]);
        let plain = Entry::decode(&codec::encode(&value).unwrap()).unwrap();
        assert!(plain.value == value && plain.schema.is_none());

        let schema = Some(SchemaId(7));
        let bytes = Entry { schema, ..plain }.encode().unwrap();
        assert_eq!(codec::decode::<Value>(&bytes).unwrap(), value);
        assert!(Entry::decode(&bytes).unwrap().schema == schema);
    }
}
