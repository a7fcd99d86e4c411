//! Freeing the disk space of deleted and compacted values.
//!
//! Those values stay in the Raft snapshot, in the retained entries and in the write-ahead log until enough new data has
//! been written. A padding entry, which declares a size but has no content, makes the model take its next snapshot early.

use std::io;
use std::time::Duration;

use mpcal_runtime::host;

use super::Handle;
use crate::consensus::sessions::COMMAND_TIMEOUT;
use crate::defaults::KEEP_BYTES;
use crate::raft::Command;
use crate::{state, store};

/// The smallest size of an entry after which the model takes a snapshot.
const SNAPSHOT_BYTES: i64 = KEEP_BYTES / 64 + 1;
/// The interval between two checks for that snapshot.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

impl Handle {
    /// Rewrites the data directory with a new snapshot, or with the last one if there is no quorum.
    pub(crate) async fn defragment(&self) -> io::Result<()> {
        if self.leader().is_some() {
            let _ = host::timeout(COMMAND_TIMEOUT, self.take_snapshot()).await;
        }
        self.parts.wal.compact().await
    }

    async fn take_snapshot(&self) {
        // The padding also displaces the retained entries if a snapshot is the cheaper way for a follower to catch up.
        let is_small = state::size(&self.machine.load().store) < KEEP_BYTES;
        let size = if is_small { KEEP_BYTES } else { SNAPSHOT_BYTES };

        let applied = self.applied_index();
        if self
            .run(Command {
                reads: false,
                size,
                ..store::empty_read()
            })
            .await
            .is_ok()
        {
            while self.parts.raft_log.load().snapshot.index <= applied {
                host::sleep(POLL_INTERVAL).await;
            }
        }
    }
}
