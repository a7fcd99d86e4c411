//! The limit in bytes on the messages that a node has received with relaxed delivery, and has not consumed yet.
//!
//! Relaxed delivery has no flow control, so the receiver bounds its memory by dropping messages.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::persistence::LOCAL_SENDER;
use crate::resource::local::queue::MessageOrigin;
use crate::wal::FlushBarrier;

/// The size in bytes up to which a message is not counted. Such messages are limited only by their number, so that
/// large messages do not displace heartbeats.
const SMALL: usize = 1 << 14;

/// The total size of a node's unread messages.
pub(super) struct UnreadBytes {
    total: Arc<AtomicUsize>,
    limit: Option<usize>,
}

/// One message's share of the total, which is released when this value is dropped.
pub(super) struct Charge(Option<Arc<Share>>);

struct Share {
    total: Arc<AtomicUsize>,
    bytes: usize,
}

impl UnreadBytes {
    pub(super) fn new(limit: Option<usize>) -> Self {
        Self {
            total: Arc::default(),
            limit,
        }
    }

    /// Counts a message of `bytes` bytes. Returns `None` if the message must be dropped, because the total already
    /// exceeds the limit.
    pub(super) fn charge(&self, bytes: usize) -> Option<Charge> {
        let Some(limit) = self.limit.filter(|_| bytes > SMALL) else {
            return Some(Charge(None));
        };
        let add = |total| (total <= limit).then(|| total + bytes);
        self.total
            .try_update(Ordering::Relaxed, Ordering::Relaxed, add)
            .ok()?;
        Some(Charge(Some(Arc::new(Share {
            total: self.total.clone(),
            bytes,
        }))))
    }
}

impl Charge {
    /// Returns an origin for the message's entry in an inbox, which keeps the message counted until it is consumed.
    pub(super) fn origin(&self) -> Option<Arc<dyn MessageOrigin>> {
        self.0.clone().map(|share| share as _)
    }
}

/// A relaxed message is neither acknowledged nor logged, so only the drop of its origin matters.
impl MessageOrigin for Share {
    fn on_consumed(&self, _: u64, _: &FlushBarrier) {}

    fn sender(&self) -> u64 {
        LOCAL_SENDER
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
