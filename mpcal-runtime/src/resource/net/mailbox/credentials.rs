//! The protection that a node's secret and certificate give it, and their problems.

use std::net::SocketAddr;

use super::MailboxConfig;
use crate::health::{Problem, ProblemKind};

impl MailboxConfig {
    /// Returns the problems with the credentials of a node that listens on `listening`, and publishes the end of its
    /// certificate as a metric.
    #[doc(hidden)]
    #[must_use]
    pub fn problems(&self, listening: SocketAddr) -> Vec<Problem> {
        let mut problems = Vec::new();
        if !self.is_protected() && !listening.ip().to_canonical().is_loopback() {
            let message = format!(
                "this node admits peers on {listening} without a secret or TLS, so anyone can send it messages: \
                 require a secret or TLS on all nodes"
            );
            let subject = listening.to_string();
            problems.push(Problem::new(ProblemKind::NoSecret, subject, message));
        }

        #[cfg(feature = "tls")]
        problems.extend(self.tls.as_ref().and_then(super::Tls::problem));
        problems
    }

    /// Returns `true` if peers must authenticate, with a secret or a certificate.
    #[doc(hidden)]
    #[must_use]
    pub fn is_protected(&self) -> bool {
        #[cfg(feature = "tls")]
        if self.tls.is_some() {
            return true;
        }
        self.secret.is_some()
    }
}
