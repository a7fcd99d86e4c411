//! The transfer of leadership before a shutdown.

use std::time::Duration;

use mpcal_runtime::host;

use super::{ChangeError, Handle};
use crate::consensus::members::Details;
use crate::raft::{Order, MOVE_LEADER};

/// The interval at which the leader looks for a successor.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

impl Handle {
    /// Transfers leadership to a voter that responds and has all committed entries, so that stopping this server causes
    /// no election timeout. Does nothing if this server does not lead, or is the only voter.
    ///
    /// # Errors
    /// Fails if no other voter has taken over within `limit`.
    pub async fn hand_over(&self, limit: Duration) -> Result<(), ChangeError> {
        if self.leader() != Some(self.id)
            || self.parts.configuration.load().voters.iter().eq([&self.id])
        {
            return Ok(());
        }
        host::timeout(limit, self.find_successor())
            .await
            .map_err(|_| ChangeError::TimedOut)
    }

    async fn find_successor(&self) {
        let mut leadership = self.leadership();
        let mut since = host::now();
        let commit = self.commit_index();

        // This round of heartbeats tells the running voters from one that has just stopped.
        let _ = self.read_barrier().await;

        while self.leader().is_none_or(|leader| leader == self.id) {
            let voters = self.parts.configuration.load().voters;
            if let Some(&server) = voters
                .iter()
                .find(|voter| self.port.followers.is_current(**voter, commit, since))
            {
                // The leader ignores the order during a transfer. With a `base` of 0, it is not forwarded afterwards.
                let order = Order {
                    operation: MOVE_LEADER,
                    server,
                    details: Details::default().encode(),
                    base: 0,
                };
                let _ = self.parts.orders.try_send(order);
                since = host::now();
            }
            let _ = host::timeout(RETRY_INTERVAL, leadership.changed()).await;
        }

        // The successor may need this server for its first commit, and the waiting requests have yet to be forwarded.
        let _ = self.read_barrier().await;
    }
}
