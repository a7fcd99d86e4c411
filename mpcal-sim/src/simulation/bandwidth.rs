//! The bandwidth of the links between nodes.
//!
//! A link transmits one packet at a time. A connection offers its next packet only when the link is about to be free,
//! so connections share a link as under fair queuing. Nothing here draws a random number, and without a limit nothing
//! waits.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::world::{NodeId, World};

/// The time by which a connection may run ahead of its link. It covers the granularity of tokio's timers, which would
/// otherwise limit a connection to one packet per millisecond.
const BURST_TIME: Duration = Duration::from_millis(2);

/// The limit and the occupancy of all links.
#[derive(Default)]
pub(super) struct Bandwidth {
    bytes_per_second: Option<u64>,
    /// The time at which each directed link will have transmitted its packets.
    free_at: BTreeMap<(NodeId, NodeId), Instant>,
    transmitted_bytes: u64,
}

impl Bandwidth {
    /// Queues a packet on `link`. Returns the end of its transmission, or `None` if there is no limit.
    fn reserve(&mut self, link: (NodeId, NodeId), size: usize) -> Option<Instant> {
        self.transmitted_bytes += size as u64;
        let duration = Duration::from_secs_f64(size as f64 / self.bytes_per_second? as f64);

        let now = Instant::now();
        let free_at = self.free_at.entry(link).or_insert(now);
        *free_at = now.max(*free_at) + duration;
        Some(*free_at)
    }
}

impl World {
    /// Limits the traffic from each node to each other node to `bytes_per_second`. `None`, the default, lifts the limit.
    ///
    /// The connections between two nodes share the bandwidth fairly, and the workload counts as a node. Datagrams are
    /// not limited.
    ///
    /// # Panics
    /// If the limit is 0. Use a partition to block a link.
    pub fn set_bandwidth(&self, bytes_per_second: Option<u64>) {
        match bytes_per_second {
            Some(0) => panic!("a bandwidth must be positive: use a partition to block a link"),
            Some(limit) => self.log(format_args!("each link carries {limit} bytes per second")),
            None => self.log("links have unlimited bandwidth"),
        }
        self.network().bandwidth.lock().bytes_per_second = bytes_per_second;
    }

    /// Returns the number of bytes that connections have carried between nodes since the start of the run.
    #[must_use]
    pub fn transmitted_bytes(&self) -> u64 {
        self.network().bandwidth.lock().transmitted_bytes
    }

    /// Waits until the link from `from` to `to` has carried a packet of `size` bytes.
    pub(super) async fn transmit(&self, from: NodeId, to: NodeId, size: usize) {
        if from == to {
            return;
        }

        let end = self.network().bandwidth.lock().reserve((from, to), size);
        if let Some(end) = end.filter(|end| *end > Instant::now() + BURST_TIME) {
            sleep_until(end - BURST_TIME).await;
        }
    }
}
