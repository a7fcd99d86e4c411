//! Delta-based anti-entropy between CRDT replicas: each peer is sent the updates that it has not acknowledged.
//!
//! Nothing is sent while all peers are up to date. Updates for an unresponsive peer are retransmitted with exponential
//! backoff, without delaying other peers. A peer that has restarted receives the whole state.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use mpcal_values::steps::ReplicaVersion;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::{Crdt, ReplicaCell};
use crate::host::{self, Address};
use crate::resource::net::mailbox::Mailboxes;
use crate::resource::net::peers::Peers;
use crate::value::Data;
use crate::wal::FlushBarrier;

/// A message between CRDT replicas.
///
/// In each variant, `from` is the sending node. `incarnation` is a random id that the sender picks at startup, so a new
/// id tells the receiver that the sender has restarted.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Message<K, C> {
    /// An update that brings the receiver up to version `version` of the sender's state. `state` is either the sender's
    /// whole state or its recent changes (deltas) merged into one.
    Update {
        from: K,
        incarnation: u64,
        version: u64,
        state: C,
    },
    /// An acknowledgement that the replica `from` has received all updates up to `version`.
    ///
    /// Version numbers start again when a node restarts. `acked_incarnation` therefore repeats the `incarnation` of the
    /// acknowledged update, so that a restarted node can ignore acknowledgements for its previous run.
    Ack {
        from: K,
        incarnation: u64,
        acked_incarnation: u64,
        version: u64,
    },
}

/// The local replica's record of one other replica (a peer): the updates that were sent to the peer, and the updates
/// that the peer has acknowledged.
#[derive(Default)]
struct GossipPeer {
    incarnation: u64,
    /// The latest version of this replica's state that the peer has acknowledged receiving.
    acked: u64,
    /// The version of this replica's state at the time of the last update that was sent to the peer.
    sent: u64,
    /// The time at which to retransmit, or `None` if nothing is unacknowledged.
    retry_at: Option<Instant>,
    /// The number of times that the retransmission timeout for this peer has been doubled (exponential backoff).
    failures: u32,
}

/// The state of one replica's gossip task.
struct Gossip<K: Data, C: Crdt> {
    cell: Weak<ReplicaCell<C>>,
    links: Mailboxes<K, Message<K, C>>,
    me: K,
    incarnation: u64,
    peers: BTreeMap<K, GossipPeer>,
    retry: Duration,
    /// The write-ahead log records that must be on disk before the most recently queued update can be sent.
    ///
    /// No further update is queued until then, so all changes in the meantime are batched into one update.
    barrier: FlushBarrier,
}

/// Exchanges updates with `peers` until the replica is dropped.
pub(super) async fn run<K: Data, C: Crdt>(
    cell: Weak<ReplicaCell<C>>,
    links: Mailboxes<K, Message<K, C>>,
    me: K,
    peers: Peers<K>,
    retry: Duration,
    notify: Arc<Notify>,
) {
    let Some(incarnation) = cell.upgrade().map(|cell| cell.state.lock().incarnation) else {
        return;
    };
    let barrier = FlushBarrier::default();
    let mut gossip = Gossip {
        cell,
        links,
        me,
        incarnation,
        peers: BTreeMap::new(),
        retry,
        barrier,
    };
    let mut book = peers.to_map();
    let mut book_version = 0;
    gossip.follow(&BTreeMap::new(), &book);
    loop {
        if !gossip.send_updates() {
            return;
        }
        let retry_at = gossip.peers.values().filter_map(|peer| peer.retry_at).min();
        let retry_timer = async {
            match retry_at {
                Some(at) if gossip.barrier.is_empty() => host::sleep_until(at).await,
                _ => std::future::pending().await,
            }
        };
        let barrier = gossip.barrier.clone();
        let durable = async {
            match barrier.is_empty() {
                false => barrier.flushed().await,
                true => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            changed = peers.changed(&mut book_version) => {
                gossip.follow(&book, &changed);
                book = changed;
            }
            () = notify.notified() => {}
            message = gossip.links.receive(&gossip.me) => gossip.on_message(message),
            () = retry_timer => {}
            () = durable => {}
        }
    }
}

impl<K: Data, C: Crdt> Gossip<K, C> {
    /// Applies a change of the address book. A peer that is new or has another address is sent the whole state.
    fn follow(&mut self, before: &BTreeMap<K, Address>, after: &BTreeMap<K, Address>) {
        self.peers
            .retain(|index, _| before.get(index) == after.get(index));
        for index in after.keys().filter(|index| **index != self.me) {
            self.peers.entry(index.clone()).or_default();
        }
    }

    /// Queues updates for the peers that have not acknowledged this replica's current state. Returns `false` if the
    /// replica has been dropped.
    ///
    /// A peer gets an update if the state has changed since its last update, or if its retransmission timeout has
    /// expired. A queued update is sent once the state in it is on disk.
    fn send_updates(&mut self) -> bool {
        let Some(cell) = self.cell.upgrade() else {
            return false;
        };
        self.barrier.prune();
        if !self.barrier.is_empty() {
            return true;
        }
        let mut state = cell.state.lock();
        state.marks.prune();
        let now = host::now();
        let mut whole = None;
        for (index, peer) in &mut self.peers {
            let due = peer.sent < state.version || peer.retry_at.is_some_and(|at| at <= now);
            if peer.acked >= state.version || !due {
                continue;
            }
            let missing = (state.version - peer.acked) as usize;
            let update = if missing <= state.deltas.len() && peer.acked > 0 {
                let mut deltas = state
                    .deltas
                    .iter()
                    .skip(state.deltas.len() - missing)
                    .map(|(delta, _)| delta);
                let mut update = deltas.next().cloned().unwrap_or_default();
                deltas.for_each(|delta| {
                    update.merge(delta);
                });
                update
            } else {
                whole.get_or_insert_with(|| state.whole.clone()).clone()
            };
            let from = self.me.clone();
            let incarnation = self.incarnation;
            let version = state.version;
            let message = Message::Update {
                from,
                incarnation,
                version,
                state: update,
            };
            // A dropped update needs no special handling, because it is retransmitted until it is acknowledged.
            self.barrier.clone_from(&state.marks);
            if !self.links.post(index, &message, &state.marks) {
                tracing::warn!(
                    ?index,
                    "cannot send CRDT update to {}: message too large or send queue full; if this persists, raise \
                     `max_frame` or `outbox_capacity`",
                    crate::value::abridged(index)
                );
            }
            if peer.sent < state.version {
                peer.failures = 0;
            }
            peer.sent = state.version;
            peer.retry_at = Some(now + self.retry * (1 << peer.failures));
            peer.failures = (peer.failures + 1).min(6);
        }
        true
    }

    fn on_message(&mut self, message: Message<K, C>) {
        match message {
            Message::Update {
                from,
                incarnation,
                version,
                state,
            } => {
                let Some(cell) = self.cell.upgrade() else {
                    return;
                };
                let marks = cell.merge(
                    state,
                    ReplicaVersion {
                        incarnation: incarnation as u32,
                        version,
                    },
                );
                self.observe_incarnation(&from, incarnation);
                let me = self.me.clone();
                let mine = self.incarnation;
                let ack = Message::Ack {
                    from: me,
                    incarnation: mine,
                    acked_incarnation: incarnation,
                    version,
                };
                let _ = self.links.post(&from, &ack, &marks);
            }
            Message::Ack {
                from,
                incarnation,
                acked_incarnation,
                version,
            } => {
                self.observe_incarnation(&from, incarnation);
                if let (Some(peer), true) = (
                    self.peers.get_mut(&from),
                    acked_incarnation == self.incarnation,
                ) {
                    peer.acked = peer.acked.max(version);
                    if peer.acked >= peer.sent {
                        peer.retry_at = None;
                        peer.failures = 0;
                    }
                }
            }
        }
    }

    /// Detects a restart of the peer `index`, which shows as a change in its random `incarnation` id.
    ///
    /// A restarted peer may have lost its state. Its acknowledgements are therefore forgotten, so that it is sent the
    /// whole state again.
    fn observe_incarnation(&mut self, index: &K, incarnation: u64) {
        if let Some(peer) = self
            .peers
            .get_mut(index)
            .filter(|peer| peer.incarnation != incarnation)
        {
            *peer = GossipPeer {
                incarnation,
                ..GossipPeer::default()
            };
        }
    }
}
