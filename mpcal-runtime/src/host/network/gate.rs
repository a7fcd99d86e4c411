//! The hook through which a generated node decides which peers may use the mailboxes on its port.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use tokio::sync::Notify;

use crate::host::Boxed;

/// A node's admission control. Mailboxes consult it in each handshake, after they have authenticated the peer.
pub(crate) trait Gate: Send + Sync {
    /// Waits until the node has compared its identity with its peers' memories. The other methods are valid only then.
    fn opened(self: Arc<Self>) -> Boxed<()>;

    /// Returns the encoded description of this node, which its peers pass to [`admit`](Self::admit).
    fn credentials(&self) -> Vec<u8>;

    /// Decides whether to exchange messages with a peer. Members of open sets have no `credentials`.
    ///
    /// Returns the counter for the peer's reports of its log position, if those matter. An error of the kind
    /// `ConnectionRefused` has a reason for both operators.
    fn admit(self: Arc<Self>, credentials: Option<Vec<u8>>) -> Boxed<Admission>;

    /// Returns the position up to which this node's log is on disk, or 0 if the node has no log.
    fn position(&self) -> u64;

    /// Returns a number that changes whenever the operator accepts an old copy of the node's log. It is 0 until then.
    fn renewal(&self) -> u64;

    /// Stops the node until the operator acts, because of `evidence` that its log is an old copy.
    fn report_old_copy(&self, evidence: String);
}

/// The proof that a replica still leads its node.
pub(crate) trait Fence: Send + Sync {
    /// Returns `true` if no other replica had taken over when the future was first polled.
    fn confirm(&self) -> Boxed<bool>;
}

pub(crate) type Admission = io::Result<Option<Arc<PeerPosition>>>;

/// The highest log position that one run of a peer has reported.
pub(crate) struct PeerPosition {
    position: AtomicU64,
    /// `true` if the run has the peer's address. Any other caller may be a copy of the peer.
    is_addressed: AtomicBool,
    /// The notifier of the task that stores the positions of all peers.
    advanced: Arc<Notify>,
    pub(crate) is_replicated: bool,
    /// `true` once another replica of the peer has been admitted.
    is_superseded: AtomicBool,
    superseded: Notify,
}

impl PeerPosition {
    pub(crate) fn new(advanced: Arc<Notify>, is_replicated: bool) -> Self {
        Self {
            position: AtomicU64::new(0),
            is_addressed: AtomicBool::new(false),
            advanced,
            is_replicated,
            is_superseded: AtomicBool::new(false),
            superseded: Notify::new(),
        }
    }

    /// Ends the connections to this run. A frozen leader would otherwise keep them until its heartbeats are missed.
    pub(crate) fn supersede(&self) {
        self.is_superseded.store(true, Ordering::SeqCst);
        self.superseded.notify_waiters();
    }

    pub(crate) async fn superseded(&self) {
        let superseded = self.superseded.notified();
        if !self.is_superseded.load(Ordering::SeqCst) {
            superseded.await;
        }
    }

    pub(crate) fn is_addressed(&self) -> bool {
        self.is_addressed.load(Ordering::Acquire)
    }

    pub(crate) fn mark_addressed(&self) {
        self.is_addressed.store(true, Ordering::Release);
    }

    pub(crate) fn get(&self) -> u64 {
        self.position.load(Ordering::Relaxed)
    }

    pub(crate) fn advance(&self, position: u64) {
        if self.position.fetch_max(position, Ordering::Relaxed) < position {
            self.advanced.notify_one();
        }
    }
}
