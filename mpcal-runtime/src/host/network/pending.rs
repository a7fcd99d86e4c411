//! Admission control for inbound connections that have not completed their handshake.
//!
//! The number of pending handshakes is limited: every accepted connection takes a *slot* until its handshake ends. Each
//! IP address in the address book has its own pool of slots. All other addresses share one pool, of which a single
//! address may use only a part.
//!
//! If no slot is free, the new connection evicts a random one of the connections that it competes with. Connections
//! that have not sent their `Hello` frame yet are evicted first.
//!
//! A flood of connections therefore cannot lock out a cluster member. A flood from another address uses different
//! slots, and a flood from the member's own address competes with the member only until the member's `Hello` arrives.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use tokio::task::AbortHandle;

/// The maximum number of unfinished handshakes from one cluster member's IP address. All addresses that are not in the
/// address book share one further allowance of this size.
const SLOTS: usize = 256;

/// The maximum number of pending handshakes from a single address that is not in the address book.
const SLOTS_PER_UNKNOWN_ADDRESS: usize = 64;

/// The progress of one handshake, shared between the connection's task and the accept loop.
#[derive(Clone, Debug, Default)]
pub(crate) struct HandshakeStage(Arc<AtomicU8>);

const SILENT: u8 = 0;
const HELLO_RECEIVED: u8 = 1;
const COMPLETE: u8 = 2;

impl HandshakeStage {
    /// Records that the peer has sent a valid `Hello` frame.
    pub(crate) fn mark_hello_received(&self) {
        self.0.store(HELLO_RECEIVED, Ordering::Relaxed);
    }

    /// Records that the handshake is complete. The connection then stops counting towards the limit on unfinished
    /// handshakes, and cannot be evicted.
    pub(crate) fn mark_complete(&self) {
        self.0.store(COMPLETE, Ordering::Relaxed);
    }
}

/// An inbound connection that has not completed its handshake.
struct PendingHandshake {
    from: IpAddr,
    stage: HandshakeStage,
    task: AbortHandle,
}

impl PendingHandshake {
    fn is_finished(&self) -> bool {
        self.stage.0.load(Ordering::Relaxed) == COMPLETE || self.task.is_finished()
    }

    fn is_silent(&self) -> bool {
        self.stage.0.load(Ordering::Relaxed) == SILENT
    }
}

/// The inbound connections that have not completed their handshake, grouped by source address.
#[derive(Default)]
pub(crate) struct PendingHandshakes {
    /// The unfinished handshakes, grouped by source address. Each cluster member's address has its own group.
    /// Connections from all other addresses are grouped under the key `None`.
    groups: BTreeMap<Option<IpAddr>, Vec<PendingHandshake>>,
}

impl PendingHandshakes {
    /// Starts to track the handshake of a newly accepted connection. If that would exceed a limit on unfinished
    /// handshakes, closes another unfinished connection to make room. `is_member` is `true` if `from` is in the address
    /// book.
    pub(crate) fn add(
        &mut self,
        from: IpAddr,
        is_member: bool,
        stage: HandshakeStage,
        task: AbortHandle,
    ) {
        let from = network(from);
        if is_member && !self.groups.contains_key(&Some(from)) {
            // Members come and go, so drop the groups that are no longer in use.
            self.groups
                .retain(|_, group| !group.iter().all(PendingHandshake::is_finished));
        }
        let group = self.groups.entry(is_member.then_some(from)).or_default();
        if group.len() >= SLOTS_PER_UNKNOWN_ADDRESS {
            group.retain(|handshake| !handshake.is_finished());
        }
        let same_address = group
            .iter()
            .filter(|handshake| handshake.from == from)
            .count();
        let victim = if !is_member && same_address >= SLOTS_PER_UNKNOWN_ADDRESS {
            pick_victim(group, |handshake| handshake.from == from)
        } else if group.len() >= SLOTS {
            pick_victim(group, |_| true)
        } else {
            None
        };
        if let Some(victim) = victim {
            group.swap_remove(victim).task.abort();
        }
        group.push(PendingHandshake { from, stage, task });
    }
}

/// Chooses a connection to close when there are too many unfinished handshakes, and returns its index in `group`.
///
/// The choice is random among the connections that satisfy `is_candidate`. Connections that have not sent their `Hello`
/// frame are chosen first.
fn pick_victim(
    group: &[PendingHandshake],
    is_candidate: impl Fn(&PendingHandshake) -> bool,
) -> Option<usize> {
    let among = |silent: bool| {
        let candidates = (0..group.len())
            .filter(|&n| is_candidate(&group[n]) && (!silent || group[n].is_silent()));
        candidates.collect::<Vec<_>>()
    };
    let candidates = Some(among(true))
        .filter(|silent| !silent.is_empty())
        .unwrap_or_else(|| among(false));
    // If the host has no random numbers, any candidate will do.
    let random = crate::host::unique().unwrap_or(0) as usize;
    candidates.get(random % candidates.len().max(1)).copied()
}

/// Returns the key under which connections from `address` are counted against the handshake limits.
///
/// The key is the whole address for IPv4. For IPv6 it is the /64 prefix, because one client can use any address within
/// its prefix.
pub(super) fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() >> 64 << 64)),
        v4 @ IpAddr::V4(_) => v4,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A test fixture that simulates stalled handshakes. The task of each handshake runs until `PendingHandshakes`
    /// evicts it.
    struct Fixture {
        pending: PendingHandshakes,
        tasks: tokio::task::JoinSet<()>,
    }

    impl Fixture {
        fn new() -> Self {
            Self {
                pending: PendingHandshakes::default(),
                tasks: tokio::task::JoinSet::new(),
            }
        }

        fn connect(&mut self, from: [u8; 4]) -> (HandshakeStage, AbortHandle) {
            let stage = HandshakeStage::default();
            let task = self.tasks.spawn(std::future::pending());
            self.pending.add(
                from.into(),
                matches!(from, [10, 0, 0, 1 | 2]),
                stage.clone(),
                task.clone(),
            );
            (stage, task)
        }

        async fn survives(&mut self, task: &AbortHandle) -> bool {
            while self.tasks.try_join_next().is_some() {}
            tokio::task::yield_now().await;
            !task.is_finished()
        }

        fn pending_count(&self) -> usize {
            self.pending.groups.values().map(Vec::len).sum()
        }
    }

    #[tokio::test]
    async fn flood_from_other_addresses_does_not_evict_a_member() {
        let mut fixture = Fixture::new();
        let (_, member) = fixture.connect([10, 0, 0, 1]);
        for n in 0..10_000u32 {
            let [_, _, a, b] = n.to_be_bytes();
            fixture.connect([10, 7, a, b]);
            fixture.connect([10, 0, 0, 2]);
        }
        assert!(fixture.survives(&member).await);
        assert_eq!(fixture.pending_count(), 1 + 2 * SLOTS);
    }

    #[tokio::test]
    async fn one_address_evicts_only_its_own_connections() {
        let mut fixture = Fixture::new();
        let (_, other) = fixture.connect([10, 8, 0, 1]);
        for _ in 0..10_000 {
            fixture.connect([10, 7, 0, 1]);
        }
        assert!(fixture.survives(&other).await);
        assert_eq!(fixture.pending_count(), 1 + SLOTS_PER_UNKNOWN_ADDRESS);
    }

    /// Checks that a flood of connections does not evict all the connections that arrive in the middle of it. A policy
    /// of always evicting the oldest or the newest connection would fail this test.
    #[tokio::test]
    async fn random_eviction_spares_some_connections_during_a_flood() {
        let mut fixture = Fixture::new();
        let connect = |fixture: &mut Fixture, count| {
            (0..count)
                .map(|_| fixture.connect([10, 7, 0, 1]).1)
                .collect::<Vec<_>>()
        };
        connect(&mut fixture, SLOTS_PER_UNKNOWN_ADDRESS);
        let members = connect(&mut fixture, SLOTS_PER_UNKNOWN_ADDRESS);
        connect(&mut fixture, SLOTS_PER_UNKNOWN_ADDRESS);
        let mut stayed = 0;
        for member in &members {
            stayed += usize::from(fixture.survives(member).await);
        }
        assert!(
            stayed > 1 && stayed < SLOTS_PER_UNKNOWN_ADDRESS,
            "{stayed} of {SLOTS_PER_UNKNOWN_ADDRESS} connections survived"
        );
    }

    #[tokio::test]
    async fn silent_connections_are_evicted_first() {
        let mut fixture = Fixture::new();
        let (stage, greeted) = fixture.connect([10, 0, 0, 1]);
        stage.mark_hello_received();
        let (complete, member) = fixture.connect([10, 0, 0, 1]);
        complete.mark_complete();
        for _ in 0..10_000 {
            fixture.connect([10, 0, 0, 1]);
        }
        assert!(fixture.survives(&greeted).await);
        assert!(
            fixture.survives(&member).await,
            "an authenticated connection is never evicted"
        );
        assert_eq!(fixture.pending_count(), SLOTS);
    }
}
