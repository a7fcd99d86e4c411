//! Rate-limited warnings about connections.
//!
//! A fault that persists is logged again every minute. Strangers share one allowance, so that they cannot fill the
//! disk, and each member has its own, so that no other peer can silence it.

use std::fmt::Display;
use std::io;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::Listener;
use crate::base::warning::log_warning;
use crate::host::now;

/// The time for which a logged warning is not repeated.
const PERIOD: Duration = Duration::from_secs(60);

/// The limit per period on different warnings about one peer, and on unknown peers with the same warning.
const ALIKE: usize = 8;

/// The limit per period on warnings about all unknown peers together.
const UNKNOWN_PEERS: usize = 64;

/// The warnings that were logged in the last period.
#[derive(Default)]
pub(crate) struct Warnings(Mutex<Vec<Warning>>);

struct Warning {
    peer: String,
    is_member: bool,
    reason: String,
    at: Instant,
}

/// The text of an error that has been logged where it first occurred.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct LoggedError(String);

impl Warnings {
    /// Returns an error of the given `kind` that has the text of the logged `error`, and that is not logged again.
    pub(crate) fn copy_of_logged(kind: io::ErrorKind, error: &io::Error) -> io::Error {
        match error.get_ref() {
            Some(cause) => io::Error::new(kind, LoggedError(cause.to_string())),
            None => kind.into(),
        }
    }

    /// Logs that a connection with `peer` has failed, unless a rate limit applies.
    pub(crate) fn warn(
        &self,
        subject: &str,
        peer: &dyn Display,
        is_member: bool,
        error: &io::Error,
    ) {
        if error
            .get_ref()
            .is_some_and(|cause| cause.is::<LoggedError>())
        {
            return;
        }
        if self.admit(Warning {
            peer: peer.to_string(),
            is_member,
            reason: error.to_string(),
            at: now(),
        }) {
            log_warning(&format!("{subject} with {peer} failed: {error}"));
        }
    }

    /// Logs like [`warn`](Self::warn), unless `error` only says that the peer is down or unreachable.
    pub(crate) fn warn_unless_down(
        &self,
        subject: &str,
        peer: &dyn Display,
        is_member: bool,
        error: &io::Error,
    ) {
        if error.get_ref().is_none() || error.kind() == io::ErrorKind::TimedOut {
            tracing::debug!(%peer, %error, "{subject} failed");
        } else {
            self.warn(subject, peer, is_member, error);
        }
    }

    /// Logs that `listener` cannot accept a connection, at most once per period.
    pub(crate) fn cannot_accept(&self, listener: &Listener, error: &io::Error) {
        let address = listener
            .local_addr()
            .map_or_else(|_| "a port".to_owned(), |address| address.to_string());
        self.local(&format!(
            "cannot accept a connection on {address} and will retry: {error}: check the open file limit"
        ));
    }

    /// Logs a warning about this node itself, at most once per period.
    pub(crate) fn local(&self, message: &str) {
        if self.admit(Warning {
            peer: String::new(),
            is_member: true,
            reason: message.to_owned(),
            at: now(),
        }) {
            log_warning(message);
        }
    }

    /// Returns `true`, and records the warning, if it is to be logged.
    fn admit(&self, new: Warning) -> bool {
        let mut recent = self.0.lock();
        recent.retain(|old| new.at.saturating_duration_since(old.at) < PERIOD);
        let same_peer = || recent.iter().filter(|old| old.peer == new.peer);
        let unknown = || recent.iter().filter(|old| !old.is_member);
        let is_repeated =
            same_peer().any(|old| old.reason == new.reason) || same_peer().count() >= ALIKE;
        let is_flood = unknown().count() >= UNKNOWN_PEERS
            || unknown().filter(|old| old.reason == new.reason).count() >= ALIKE;
        let is_admitted = !is_repeated && (new.is_member || !is_flood);
        if is_admitted {
            recent.push(new);
        }
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warning(peer: impl Display, is_member: bool, reason: impl Display, at: Instant) -> Warning {
        Warning {
            peer: peer.to_string(),
            is_member,
            reason: reason.to_string(),
            at,
        }
    }

    #[test]
    fn a_repeated_warning_silences_no_other_and_returns_after_a_period() {
        let warnings = Warnings::default();
        let start = now();
        assert_eq!(
            (0..1000)
                .filter(|_| warnings.admit(warning("a", true, "expired", start)))
                .count(),
            1
        );
        assert!(warnings.admit(warning("a", true, "wrong secret", start)));
        assert!(warnings.admit(warning("b", true, "expired", start)));
        assert!(warnings.admit(warning("a", true, "expired", start + PERIOD)));
    }

    #[test]
    fn unknown_peers_are_bounded_and_silence_no_member() {
        let warnings = Warnings::default();
        let start = now();
        assert_eq!(
            (0..1000)
                .filter(|n| warnings.admit(warning(n, false, "garbage", start)))
                .count(),
            ALIKE
        );
        assert!(warnings.admit(warning("x", false, "wrong secret", start)));
        (0..1000).for_each(|n| _ = warnings.admit(warning(n, false, n, start)));
        assert_eq!(warnings.0.lock().len(), UNKNOWN_PEERS);
        assert!(warnings.admit(warning("a", true, "garbage", start)));
        assert!(warnings.admit(warning("y", false, "garbage", start + PERIOD)));
    }
}
