//! The commands of a replicated log. Raft stores them, so their encoding is a stored format: only add variants at the end.

use serde::{Deserialize, Serialize};

use crate::base::encoding::{decode_prefix, encode_into};

/// The fixed part of a command. The bytes that it writes follow it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Command {
    /// The epoch of the leader that has proposed the command.
    pub(super) epoch: u64,
    pub(super) action: Action,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Action {
    /// The start of the next epoch, by a program with this version.
    Claim { version: u64 },
    /// Bytes of the segment `number`. `last` is the position of the last record, if these bytes complete a batch.
    Append {
        number: u64,
        offset: u64,
        last: Option<u64>,
    },
    /// Bytes of the snapshot that is to replace the segments up to `number`.
    Upload { number: u64, offset: u64 },
    /// The replacement of the older files by that snapshot, whose later records start after the position `after`.
    Install { number: u64, after: u64 },
    /// The termination of all processes of the node.
    Finish,
}

impl Command {
    pub(super) fn encode(self, bytes: &[u8]) -> Vec<u8> {
        let mut encoded = Vec::with_capacity(bytes.len() + 48);
        encode_into(&mut encoded, &self);
        encoded.extend_from_slice(bytes);
        encoded
    }

    pub(super) fn decode(encoded: &[u8]) -> Option<(Self, &[u8])> {
        decode_prefix(encoded)
    }
}
