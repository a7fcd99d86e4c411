//! The checker of lease lifetimes.
//!
//! A server starts a lease's time no earlier than the client has sent the request, and ends it no later than the client
//! receives the news. Delays can therefore hide a violation, but cannot cause one.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::violation::{Guarantee, Violation};

/// The meaning of a response for a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The lease was granted with this TTL.
    Granted(Duration),
    /// The lease was renewed for this TTL.
    Renewed(Duration),
    Revoked,
    Alive,
    Gone,
}

/// A request about a lease that has got a response.
pub struct Observation {
    pub lease: i64,
    pub outcome: Outcome,
    /// The kind of request and the server that answered it.
    pub source: String,
    pub sent: Duration,
    pub returned: Duration,
}

impl fmt::Display for Observation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?} ({}, from {:.3?} to {:.3?})",
            self.outcome, self.source, self.sent, self.returned
        )
    }
}

/// Checks the observations of a client that sends one request at a time, and is the only user of its leases.
pub fn check(history: &[Observation]) -> Vec<Violation> {
    // For each lease: its last grant or renewal, or else the first news of its end.
    let mut decisive = BTreeMap::<i64, &Observation>::new();
    let mut violations = Vec::new();
    for now in history {
        let before = *decisive.entry(now.lease).or_insert(now);
        let mut violate = |broken| {
            violations.push(Violation(
                broken,
                format!("lease {:x}: {now} came after {before}", now.lease),
            ))
        };
        match (before.outcome, now.outcome) {
            (_, Outcome::Granted(_)) => {}
            (Outcome::Revoked | Outcome::Gone, Outcome::Gone) => continue,
            (Outcome::Revoked | Outcome::Gone, _) => {
                violate(Guarantee::LeaseStaysGone);
                continue;
            }
            (_, Outcome::Alive) => continue,
            (Outcome::Granted(ttl) | Outcome::Renewed(ttl), Outcome::Gone)
                if now.returned < before.sent + ttl =>
            {
                violate(Guarantee::LeaseLasts);
            }
            (_, Outcome::Renewed(_) | Outcome::Revoked | Outcome::Gone) => {}
        }
        decisive.insert(now.lease, now);
    }
    violations
}

mod tests {
    use super::Outcome::{Alive, Gone, Granted, Renewed, Revoked};
    use super::*;

    /// Returns the guarantees that a history violates. Each entry is an outcome with the seconds at which its request
    /// was sent and returned.
    fn verdict(history: &[(Outcome, u64, u64)]) -> Vec<Guarantee> {
        let observation = |&(outcome, sent, returned): &(Outcome, u64, u64)| {
            let [sent, returned] = [sent, returned].map(Duration::from_secs);
            Observation {
                lease: 1,
                outcome,
                source: String::new(),
                sent,
                returned,
            }
        };
        check(&Vec::from_iter(history.iter().map(observation)))
            .iter()
            .map(|violation| violation.0)
            .collect()
    }

    const TTL: Duration = Duration::from_secs(6);

    #[test]
    fn slow_responses_and_late_expiry_are_allowed() {
        assert_eq!(
            verdict(&[(Granted(TTL), 0, 5), (Gone, 5, 6), (Gone, 6, 7)]),
            []
        );
        assert_eq!(
            verdict(&[
                (Granted(TTL), 0, 1),
                (Alive, 50, 51),
                (Renewed(TTL), 52, 53),
                (Gone, 54, 58)
            ]),
            []
        );
        assert_eq!(
            verdict(&[
                (Granted(TTL), 0, 1),
                (Revoked, 1, 2),
                (Gone, 2, 3),
                (Granted(TTL), 3, 4)
            ]),
            []
        );
    }

    #[test]
    fn an_early_expiry_is_found() {
        let early = [Guarantee::LeaseLasts];
        assert_eq!(
            verdict(&[(Granted(TTL), 0, 1), (Alive, 2, 3), (Gone, 4, 5)]),
            early
        );
        assert_eq!(
            verdict(&[(Granted(TTL), 0, 1), (Renewed(TTL), 4, 5), (Gone, 6, 7)]),
            early
        );
        assert_eq!(
            verdict(&[
                (Granted(TTL), 0, 1),
                (Revoked, 3, 4),
                (Granted(TTL), 4, 5),
                (Gone, 6, 7)
            ]),
            early
        );
    }

    #[test]
    fn a_lease_that_returns_is_found() {
        let returns = [Guarantee::LeaseStaysGone];
        assert_eq!(
            verdict(&[
                (Granted(TTL), 0, 1),
                (Revoked, 1, 2),
                (Gone, 2, 3),
                (Alive, 3, 4)
            ]),
            returns
        );
        assert_eq!(
            verdict(&[(Granted(TTL), 0, 1), (Gone, 7, 8), (Renewed(TTL), 8, 9)]),
            returns
        );
    }
}
