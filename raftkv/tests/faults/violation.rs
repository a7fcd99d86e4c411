//! The guarantees that the fault test checks, and their violations.

use std::fmt;

/// A guarantee of etcd's API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    /// The operations on each key are linearizable.
    Linearizable,
    /// A server that has acknowledged a write shows it to serializable reads.
    ReadYourWrites,
    /// A watch delivers events in the order of their revisions and, within one, of their operations.
    Ordered,
    /// A watch delivers no event twice.
    Unique,
    /// A watch omits no event, and all watches deliver the writes that have happened.
    Reliable,
    /// A watch delivers the events of one revision in one response.
    Atomic,
    /// A watch begins exactly at its start revision, unless that has been compacted.
    Resumable,
    /// A progress notification follows all events up to its revision, and precedes all later ones.
    Bookmarkable,
    /// A lease lives for its TTL after the last acknowledged grant or renewal was sent, unless it is revoked.
    LeaseLasts,
    /// A lease that has been revoked or reported as expired is never reported as alive.
    LeaseStaysGone,
}

/// Evidence that a guarantee does not hold.
#[derive(Debug)]
pub struct Violation(pub Guarantee, pub String);

impl Violation {
    /// Returns `true` if etcd 3.4.23 is known to violate the guarantee: its progress notifications can overtake events,
    /// and a leader that lags or has been deposed answers requests about leases from its local state.
    pub fn is_known_in_etcd(&self) -> bool {
        matches!(
            self.0,
            Guarantee::Bookmarkable | Guarantee::LeaseLasts | Guarantee::LeaseStaysGone
        )
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} is violated: {}", self.0, self.1)
    }
}
