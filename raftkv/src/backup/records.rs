//! The records of a backup, as Protocol Buffers messages. Their tags are part of the file format.

use bytes::Bytes;

/// One item of a backup. A lease precedes its keys, and all keys precede the first `Changed` record.
#[derive(Clone, PartialEq, prost::Oneof)]
#[non_exhaustive]
pub enum Record {
    /// A lease.
    #[prost(message, tag = "1")]
    Lease(LeaseRecord),
    /// An entry of the replicated data that is not a key, such as the users and roles.
    #[prost(message, tag = "2")]
    Meta(MetaRecord),
    /// A key.
    #[prost(message, tag = "3")]
    Key(KeyRecord),
    /// A key that the backup's own revision wrote or deleted. These records follow the order of the changes, and let a
    /// watch start at that revision.
    #[prost(bytes = "bytes", tag = "4")]
    Changed(Bytes),
}

/// The message around each record. It is empty if a later release has written a kind of record that may be skipped.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Envelope {
    #[prost(oneof = "Record", tags = "1, 2, 3, 4")]
    pub(super) record: Option<Record>,
}

/// A lease. Its remaining time is not stored.
#[derive(Clone, PartialEq, prost::Message)]
#[non_exhaustive]
pub struct LeaseRecord {
    /// The lease's id.
    #[prost(int64, tag = "1")]
    pub id: i64,
    /// The granted TTL in seconds.
    #[prost(int64, tag = "2")]
    pub ttl: i64,
}

/// An entry of the store's `meta` map.
#[derive(Clone, PartialEq, prost::Message)]
#[non_exhaustive]
pub struct MetaRecord {
    /// The entry's name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The entry's version.
    #[prost(int64, tag = "2")]
    pub version: i64,
    /// The entry's value.
    #[prost(bytes = "bytes", tag = "3")]
    pub value: Bytes,
}

/// A key with its value. The tags are those of etcd's `KeyValue`.
#[derive(Clone, PartialEq, prost::Message)]
#[non_exhaustive]
pub struct KeyRecord {
    /// The key.
    #[prost(bytes = "bytes", tag = "1")]
    pub key: Bytes,
    /// The revision that created the key.
    #[prost(int64, tag = "2")]
    pub created: i64,
    /// The revision that last wrote the key.
    #[prost(int64, tag = "3")]
    pub modified: i64,
    /// The number of writes since the key was created.
    #[prost(int64, tag = "4")]
    pub version: i64,
    /// The value.
    #[prost(bytes = "bytes", tag = "5")]
    pub value: Bytes,
    /// The id of the key's lease, or 0.
    #[prost(int64, tag = "6")]
    pub lease: i64,
}
