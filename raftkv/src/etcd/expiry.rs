//! Expiry of etcd leases.
//!
//! The replicated state contains no clock. Each server measures locally how long ago it saw each lease renewed, and the
//! leader submits an `Expire` command once the TTL has passed. The command carries the renewal count that the leader
//! saw, so it has no effect on a lease that was renewed in the meantime.
//!
//! When the term changes, every lease gets its full TTL again, because clients may have been unable to renew during the
//! election.

use std::collections::HashMap;
use std::time::Duration;

use futures_util::{stream, StreamExt};
use mpcal_runtime::host;
use mpcal_runtime::value::Function;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::EtcdService;
use crate::raft::{Action, Lease};

/// The minimum interval between two scans for expired leases. A lease can therefore expire this much later than its
/// deadline.
const PRECISION: Duration = Duration::from_millis(100);
/// The maximum time between two scans for expired leases. The scanning task sleeps this long if there are no leases.
const MAX_SLEEP: Duration = Duration::from_secs(3600);
/// The maximum number of expired leases that the leader revokes concurrently. Each takes one `Expire` command.
const MAX_CONCURRENT_EXPIRIES: usize = 64;
/// The maximum time that the leader waits before it tries again to revoke an expired lease.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The timers that decide when leases expire, by lease id. Each timer starts when this server sees that the lease was
/// granted or renewed, and uses this server's own clock.
#[derive(Default)]
pub(super) struct LeaseClocks(Mutex<HashMap<i64, LeaseClock>>);

struct LeaseClock {
    renewals: i64,
    since: Instant,
}

impl LeaseClock {
    fn remaining(&self, ttl: i64) -> Duration {
        Duration::from_secs(ttl.unsigned_abs()).saturating_sub(self.since.elapsed())
    }
}

impl LeaseClocks {
    /// Returns the time until `lease` expires. If this server has not started timing the lease yet, returns the full
    /// `ttl`, which is given in seconds.
    pub(super) fn remaining(&self, lease: i64, ttl: i64) -> Duration {
        self.0.lock().get(&lease).map_or(Duration::from_secs(ttl.unsigned_abs()), |clock| clock.remaining(ttl))
    }

    /// Brings this server's expiry timers up to date with the replicated `leases`. Restarts the timer of each new or
    /// renewed lease, and removes the timers of leases that no longer exist.
    fn update(&self, leases: &Function<i64, Lease>) {
        let mut clocks = self.0.lock();
        clocks.retain(|lease, _| leases.get(lease).is_some());
        for (id, lease) in leases.iter() {
            let renewals = lease.renewals;
            let clock = clocks.entry(id).or_insert_with(|| LeaseClock { renewals, since: Instant::now() });
            if clock.renewals != renewals {
                *clock = LeaseClock { renewals, since: Instant::now() };
            }
        }
    }
}

/// Runs the background task that expires etcd leases, and never returns. Every server times the leases, but only the
/// leader expires those whose TTL has passed.
pub(super) async fn run(service: EtcdService) {
    let mut state = service.state.clone();
    let mut term = 0;
    loop {
        if service.handle.term() != term {
            term = service.handle.term();
            service.clocks.0.lock().clear();
        }
        let leases = state.now().leases;
        service.clocks.update(&leases);
        let (mut expired, mut next) = (Vec::new(), MAX_SLEEP);
        for (id, lease) in leases.iter() {
            match service.clocks.remaining(id, lease.ttl) {
                Duration::ZERO => {
                    expired.push(Action::Expire { lease: id, renewals: lease.renewals, grant: lease.grant })
                }
                left => next = next.min(left),
            }
        }
        if !expired.is_empty() && service.handle.leader() == Some(service.handle.id) {
            next = next.min(RETRY_DELAY);
            // Confirm leadership first. A leader without a quorum has kept clients from renewing, so their leases
            // restart.
            if service.linearizable_store().await.is_err() || service.handle.term() != term {
                service.clocks.0.lock().clear();
                continue;
            }
            let expire = |action| async { drop(service.run(action).await) };
            stream::iter(expired).for_each_concurrent(MAX_CONCURRENT_EXPIRIES, expire).await;
        }
        let changed = async {
            state.changed().await;
            host::sleep(PRECISION).await;
        };
        let _ = host::timeout(next.max(PRECISION), changed).await;
    }
}
