//! The messages between the coordinator of a backup and one node.
//!
//! The node answers each [`Request`] with a [`Response`]. They are a wire format whose encoding is positional: add
//! variants at the end, and never change a struct.

use std::io;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::deploy::error::Error;
use crate::deploy::identity::KnownLogs;
use crate::host::Address;
use crate::value::Value;

/// The channel on which a node serves backups. No variable has this name.
pub(super) const CHANNEL: &str = "mpcal.backup";

/// The longest time for which a node holds its flushes.
pub(super) const MAX_HOLD: Duration = Duration::from_secs(1);

/// The reason with which a node answers [`Request::Describe`] if it needs a [proof](super::challenge). A coordinator that
/// knows no challenges shows it to the operator.
pub(super) const PROOF_NEEDED: &str = "it gives its data only to a caller that can read its data directory: use the nodes' own program";

/// A message of the coordinator. They come in this order, except that a challenge follows the first.
#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    /// A request for the node's [`Description`].
    Describe,
    /// A request to hold all flushes for at most this time. The empty answer says that the files are open.
    Hold(Duration),
    /// The end of the hold. The answer is the node's [`Cut`], unless the hold has expired.
    Release,
    /// A request for the next chunk of the file with this index. The answer is empty, and a frame of raw bytes follows.
    /// The coordinator may send further requests before it has the answer.
    Read(usize),
    /// A request for the path of a challenge, in reply to [`PROOF_NEEDED`].
    Challenge,
    /// The proof for that challenge. The answer is the node's [`Description`].
    Proof([u8; 32]),
}

pub(super) type Response<T> = Result<T, Failure>;

/// The reason why an attempt has failed.
#[derive(Serialize, Deserialize)]
pub(super) struct Failure {
    pub(super) reason: String,
    /// `true` if another attempt would fail too.
    pub(super) is_final: bool,
}

impl Failure {
    pub(super) fn temporary(reason: impl ToString) -> Self {
        Self {
            reason: reason.to_string(),
            is_final: false,
        }
    }

    pub(super) fn permanent(reason: impl ToString) -> Self {
        Self {
            reason: reason.to_string(),
            is_final: true,
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::temporary(error)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::temporary(error)
    }
}

/// A node's account of itself and of its cluster.
#[derive(Serialize, Deserialize)]
pub(super) struct Description {
    pub(super) model: String,
    pub(super) name: String,
    pub(super) address: Address,
    /// The ids of a member node's processes, or `None` for a fixed node.
    pub(super) member_ids: Option<Vec<Value>>,
    /// The name and the address of each fixed process. Only a fixed node gives these.
    pub(super) peers: Vec<(String, Address)>,
    /// The names of the node's own processes.
    pub(super) processes: Vec<String>,
    pub(super) logs: KnownLogs,
    /// The addresses of the member nodes that are registered with a fixed node.
    pub(super) members: Vec<Address>,
}

/// A node's part of a cut.
#[derive(Serialize, Deserialize)]
pub(super) struct Cut {
    pub(super) files: Vec<FileEntry>,
    /// The addresses of the member nodes that were registered with a fixed node when its hold ended.
    pub(super) members: Vec<Address>,
}

/// One file of a node. The manifest stores this type too.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct FileEntry {
    /// The components of the file's path within the node's data directory.
    pub(super) path: Vec<String>,
    pub(super) length: u64,
    /// The position up to which the file must have records, or `None` if it is no part of a log.
    pub(super) last_record: Option<u64>,
}
