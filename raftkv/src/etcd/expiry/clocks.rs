//! The leader's deadlines for all leases, in a priority queue.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mpcal_runtime::value::Function;
use tokio::time::Instant;

use crate::raft::Lease;

/// The deadlines of the leases that one leader knows.
///
/// Each method takes leases from the store, and no call may pass an older store than an earlier call did.
#[derive(Default)]
pub(super) struct Clocks {
    by_id: BTreeMap<i64, Clock>,
    by_deadline: BTreeSet<(Instant, i64)>,
}

#[derive(Clone, Copy)]
struct Clock {
    /// The lease's `grant` and `renewals`. If either changes in the store, the lease needs a new clock.
    version: (i64, i64),
    /// The time at which the lease ends, or `None` once the leader has decided to expire it.
    deadline: Option<Instant>,
}

fn version(lease: &Lease) -> (i64, i64) {
    (lease.grant, lease.renewals)
}

impl Clocks {
    /// Returns the clock of a lease, after starting it if the lease is new.
    fn clock(&mut self, id: i64, lease: &Lease, now: Instant) -> Clock {
        match self.by_id.get(&id) {
            Some(clock) if clock.version == version(lease) => *clock,
            Some(_) | None => self.start(id, lease, now),
        }
    }

    fn start(&mut self, id: i64, lease: &Lease, now: Instant) -> Clock {
        // A client of raftkv's own protocol can grant any TTL.
        let deadline = now + Duration::from_secs(lease.ttl.clamp(0, super::MAX_TTL).unsigned_abs());
        let clock = Clock {
            version: version(lease),
            deadline: Some(deadline),
        };
        if let Some(earlier) = self
            .by_id
            .insert(id, clock)
            .and_then(|earlier| earlier.deadline)
        {
            self.by_deadline.remove(&(earlier, id));
        }
        self.by_deadline.insert((deadline, id));
        clock
    }

    /// Gives a lease its full TTL. Returns `false` instead if it is being expired.
    pub(super) fn renew(&mut self, id: i64, lease: &Lease, now: Instant) -> bool {
        let is_alive = self.clock(id, lease, now).deadline.is_some();
        if is_alive {
            self.start(id, lease, now);
        }
        is_alive
    }

    pub(super) fn remaining(&mut self, id: i64, lease: &Lease, now: Instant) -> Duration {
        self.clock(id, lease, now)
            .deadline
            .map_or(Duration::ZERO, |deadline| {
                deadline.saturating_duration_since(now)
            })
    }

    /// Starts the clocks of new leases, and removes those of leases that have ended.
    pub(super) fn synchronize(&mut self, leases: &Function<i64, Lease>, now: Instant) {
        for (id, lease) in leases.iter() {
            self.clock(id, lease, now);
        }
        if self.by_id.len() > leases.len() {
            self.by_id.retain(|id, _| leases.get(id).is_some());
            self.by_deadline
                .retain(|(_, id)| self.by_id.contains_key(id));
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Instant> {
        self.by_deadline.first().map(|(deadline, _)| *deadline)
    }

    /// Decides to expire the lease that is most overdue, and returns it. It can no longer be renewed.
    pub(super) fn take_overdue<'l>(
        &mut self,
        leases: &'l Function<i64, Lease>,
        now: Instant,
    ) -> Option<(i64, &'l Lease)> {
        while self.next_deadline()? <= now {
            let (_, id) = self.by_deadline.pop_first()?;
            let clock = self.by_id.remove(&id)?;
            let Some(lease) = leases.get(&id) else {
                continue;
            };
            if clock.version == version(lease) {
                self.by_id.insert(
                    id,
                    Clock {
                        deadline: None,
                        ..clock
                    },
                );
                return Some((id, lease));
            }
            self.start(id, lease, now);
        }
        None
    }

    /// Removes the clock of a lease whose expiry has been applied, unless the lease has a new clock.
    pub(super) fn forget(&mut self, id: i64) {
        if self
            .by_id
            .get(&id)
            .is_some_and(|clock| clock.deadline.is_none())
        {
            self.by_id.remove(&id);
        }
    }
}

#[cfg(test)]
mod tests {
    use mpcal_runtime::value::Set;

    use super::*;

    fn leases(all: &[(i64, i64, i64)]) -> Function<i64, Lease> {
        all.iter()
            .map(|&(id, ttl, grant)| {
                (
                    id,
                    Lease {
                        ttl,
                        grant,
                        renewals: 0,
                        keys: Set::new(),
                    },
                )
            })
            .collect()
    }

    fn overdue(clocks: &mut Clocks, leases: &Function<i64, Lease>, now: Instant) -> Vec<i64> {
        std::iter::from_fn(|| clocks.take_overdue(leases, now).map(|(id, _)| id)).collect()
    }

    #[test]
    fn a_lease_is_renewable_until_the_decision_to_expire_it() {
        let mut clocks = Clocks::default();
        let start = Instant::now();
        let leases = leases(&[(1, 5, 1), (2, 3, 2), (3, 4, 3)]);
        let at = |seconds| start + Duration::from_secs(seconds);
        clocks.synchronize(&leases, start);
        assert!(clocks.renew(3, leases.get(&3).unwrap(), at(2)));
        assert_eq!(overdue(&mut clocks, &leases, at(5)), [2, 1]);
        clocks.synchronize(&leases, at(5));
        assert!(!clocks.renew(1, leases.get(&1).unwrap(), at(5)));
        assert_eq!(
            clocks.remaining(1, leases.get(&1).unwrap(), at(5)),
            Duration::ZERO
        );
        assert_eq!(clocks.next_deadline(), Some(at(6)));
    }

    #[test]
    fn a_lease_that_is_granted_again_gets_a_new_clock() {
        let mut clocks = Clocks::default();
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        clocks.synchronize(&leases(&[(1, 6, 1), (2, 6, 2)]), start);
        let again = leases(&[(1, 6, 3)]);
        assert!(overdue(&mut clocks, &again, at(6)).is_empty());
        assert_eq!(overdue(&mut clocks, &again, at(12)), [1]);
        assert!(clocks.renew(1, leases(&[(1, 6, 4)]).get(&1).unwrap(), at(12)));
        clocks.forget(1);
        assert_eq!(clocks.next_deadline(), Some(at(18)));
    }
}
