//! The frames of a step log that record causality: the message that a read took, and the state that a replica merged.
//!
//! These frames are hints. Trace validation uses them to choose which behaviour to try first, and checks that behaviour
//! against the model like any other.

use serde::{Deserialize, Serialize};

/// The first byte of a frame that lists the [`Cause`]s of the step in the next frame. No [`Frame`](super::Frame) starts
/// with it.
pub const CAUSES: u8 = 64;

/// The first byte of a frame that holds a [`Merge`]. No [`Frame`](super::Frame) starts with it.
pub const MERGE: u8 = 65;

/// The first byte of a frame that holds a [`Digest`]. No [`Frame`](super::Frame) starts with it.
pub const DIGEST: u8 = 66;

/// The first byte of a frame that holds the [`Epoch`] of the next process that the log declares. No
/// [`Frame`](super::Frame) starts with it. Only the logs of replicated nodes have such frames.
pub const EPOCH: u8 = 67;

/// One run of a replicated node.
///
/// Timestamps cannot order these runs, because a deposed leader may take steps at the same time as its successor.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Epoch {
    /// The name of the node, which all its replicas share.
    pub node: String,
    /// The number that the leader has claimed. A later run has a higher one.
    pub number: u64,
}

/// The identity of a message, which its sender and its receiver compute independently.
///
/// Two messages can have the same identity, for example if their sender has restarted in between.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageId {
    /// A hash of the sender and of the receiving mailbox.
    pub stream: u32,
    /// The message's sequence number.
    pub number: u64,
}

/// One state of a CRDT replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ReplicaVersion {
    /// A random number that the replica draws each time it starts.
    pub incarnation: u32,
    /// A counter that starts at 1, and that each change of the state increments.
    pub version: u64,
}

/// A fact about one access of a step. The first field of each variant is the index of the access in the step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Cause {
    /// The write sent this message. A broadcast has one entry for each receiver.
    Sent(u32, MessageId),
    /// The read took this message.
    Received(u32, MessageId),
    /// The read or write found the replica in this state.
    Replica(u32, ReplicaVersion),
}

/// A change of a CRDT replica that no step made: it merged the state of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Merge {
    /// The time of the merge, as in [`Step::after`](super::Step::after).
    pub after: i64,
    /// The state of the peer that was merged.
    pub from: ReplicaVersion,
    /// The state of the replica after the merge.
    pub to: ReplicaVersion,
}

/// A hash of a state that a durable CRDT replica has recovered, or is about to store.
///
/// The hash of a recovered state identifies the last change that survived the crash. A version can have several
/// digests, because a write is hashed before it commits. The last one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// The state of the replica.
    pub state: ReplicaVersion,
    /// The hash of its encoding.
    pub hash: u64,
}
