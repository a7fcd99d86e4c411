//! The secrets and certificates with which a node connects and admits peers, and their problems.

use std::io;
use std::net::SocketAddr;

use super::MailboxConfig;
#[cfg(feature = "tls")]
use super::Tls;
use crate::health::{Problem, ProblemKind};
use crate::host::{Address, Listener};
use crate::resource::net::credentials::AcceptedCredentials;
use crate::resource::net::exposure;
use crate::resource::net::secret::Secret;

/// One way in which a peer can be admitted.
#[derive(Clone, Copy)]
pub(super) struct Requirement<'c> {
    pub(super) secret: Option<&'c Secret>,
    pub(super) uses_tls: bool,
}

impl Requirement<'_> {
    fn authenticates(&self) -> bool {
        self.secret.is_some() || self.uses_tls
    }
}

impl MailboxConfig {
    /// The remedy for a refused port, for a node that reads the table `[mailboxes]` from a file.
    pub(crate) const REMEDY_IN_FILE: &str = "set `secret_file` or `tls` in `[mailboxes]`, or write `no_secret = true` there to admit anyone";

    /// Returns `true` if every peer must authenticate, or if the user has waived that.
    pub(crate) fn is_protected_or_waived(&self) -> bool {
        let [own, other] = self.requirements();
        let is_other_allowed = other.authenticates() || self.accepted.waives_secret();

        self.no_secret || (own.authenticates() && is_other_allowed)
    }

    /// Fails if a node with these credentials must not admit peers on `listening`. The error ends in `remedy`.
    pub(crate) fn check_port(&self, listening: SocketAddr, remedy: &str) -> io::Result<()> {
        exposure::check(listening, self.is_protected_or_waived(), remedy)
    }

    /// Fails if a resource with these credentials must not admit peers on `listener`.
    pub(crate) fn check_listener(&self, listener: &Listener) -> io::Result<()> {
        let remedy = "set `secret` or `tls` in the resource's `MailboxConfig`, or `no_secret` to admit anyone";
        self.check_port(listener.local_addr()?, remedy)
    }

    /// Checks a peer port before it is bound, as opening mailboxes does afterwards.
    ///
    /// # Errors
    /// Fails with a message that ends in `remedy` if `address` lies beyond loopback and
    /// [lacks credentials](Self::no_secret). A name that does not resolve passes, because it cannot be bound either.
    #[doc(hidden)]
    pub async fn check_address(&self, address: &Address, remedy: &str) -> io::Result<()> {
        if self.no_secret || self.is_protected() {
            return Ok(());
        }

        let sockets = address.resolve().await.unwrap_or_default();
        sockets
            .into_iter()
            .try_for_each(|socket| self.check_port(socket, remedy))
    }

    /// Also admits peers that have `credentials`. The node still connects with its own.
    ///
    /// A running cluster changes its credentials in three rolling restarts: each node first accepts the new ones too,
    /// then uses the new ones and accepts the old ones too, and finally has only the new ones.
    ///
    /// # Examples
    /// ```
    /// use mpcal_runtime::resource::{AcceptedCredentials, MailboxConfig, Secret};
    ///
    /// let using = |secret: &Secret| MailboxConfig::default().with_secret(Some(secret.clone()));
    /// let old = Secret::new("the secret of last year");
    /// let new = Secret::new("the secret of this year");
    ///
    /// let first_pass = using(&old).also_accept(AcceptedCredentials::new().secret(new.clone()));
    /// let second_pass = using(&new).also_accept(AcceptedCredentials::new().secret(old));
    /// let third_pass = using(&new);
    /// ```
    #[must_use]
    pub fn also_accept(mut self, credentials: AcceptedCredentials) -> Self {
        self.accepted = credentials;
        self
    }

    /// Returns the problems with the credentials of a node that listens on `listening`, and publishes the end of its
    /// certificate as a metric.
    #[doc(hidden)]
    #[must_use]
    pub fn problems(&self, listening: SocketAddr) -> Vec<Problem> {
        let mut problems = Vec::new();
        if !self.is_protected() && !exposure::is_loopback(listening) {
            let remedy = match self.has_credentials() {
                true => "finish the change of credentials",
                false => "give all nodes a secret or certificates",
            };
            let message = format!(
                "this node admits peers on {listening} without a secret or TLS, so anyone can send it messages: {remedy}"
            );
            let subject = listening.to_string();
            problems.push(Problem::new(ProblemKind::NoSecret, subject, message));
        }

        #[cfg(feature = "tls")]
        problems.extend(self.accepting_tls().and_then(Tls::problem));
        problems
    }

    /// Returns `true` if every peer must authenticate, with a secret or a certificate.
    #[doc(hidden)]
    #[must_use]
    pub fn is_protected(&self) -> bool {
        self.requirements().iter().all(Requirement::authenticates)
    }

    /// Returns the length in bytes of the shortest secret that the node uses or accepts.
    #[doc(hidden)]
    #[must_use]
    pub fn shortest_secret(&self) -> Option<usize> {
        let secrets = self.requirements().into_iter().filter_map(|way| way.secret);
        secrets.map(Secret::key_len).min()
    }

    /// Returns `true` if the node uses or accepts a secret or a certificate.
    pub(crate) fn has_credentials(&self) -> bool {
        self.requirements().iter().any(Requirement::authenticates)
    }

    /// Returns `true` if the node connects with a secret or a certificate.
    pub(crate) fn connects_with_credentials(&self) -> bool {
        self.own_credentials().authenticates()
    }

    /// Returns `true` if `other` uses and accepts the same secrets, and reads its certificates from the same files.
    #[cfg(feature = "deploy")]
    pub(crate) fn has_same_credentials(&self, other: &Self) -> bool {
        #[cfg(feature = "tls")]
        if self.accepting_tls().map(Tls::source) != other.accepting_tls().map(Tls::source) {
            return false;
        }

        let summary = |way: Requirement<'_>| {
            let secret = way.secret.map(|secret| (secret.epoch(), secret.sign(&[])));
            (secret, way.uses_tls)
        };
        self.requirements().map(summary) == other.requirements().map(summary)
    }

    /// Warns, now and after each renewal, if peers will refuse the certificate of the node at `address`.
    #[cfg(all(feature = "deploy", feature = "tls"))]
    pub(crate) fn check_certificate(&self, address: &Address) {
        if let Some(tls) = self.accepting_tls() {
            tls.check_as_node(address);
        }
    }

    /// Returns `true` if the node connects with a certificate.
    #[cfg(feature = "deploy")]
    pub(crate) fn connects_with_tls(&self) -> bool {
        self.own_credentials().uses_tls
    }

    /// Returns the accepted credentials, as they apply to datagrams.
    #[cfg(feature = "swim")]
    pub(in crate::resource::net) fn accepted_in_datagrams(&self) -> AcceptedCredentials {
        let [_, other] = self.requirements();
        self.accepted.clone().in_datagrams(other.uses_tls)
    }

    pub(super) fn own_credentials(&self) -> Requirement<'_> {
        self.requirements()[0]
    }

    /// Returns the node's own credentials, and those that it also accepts. They are equal, except during a change.
    pub(super) fn requirements(&self) -> [Requirement<'_>; 2] {
        #[cfg(feature = "tls")]
        let [own_tls, other_tls] = [self.tls.is_some(), self.other_tls().is_some()];
        #[cfg(not(feature = "tls"))]
        let [own_tls, other_tls] = [false; 2];

        let own = self.secret.as_ref();
        [
            (own, own_tls),
            (self.accepted.secret_beside(own), other_tls),
        ]
        .map(|(secret, uses_tls)| Requirement { secret, uses_tls })
    }

    /// Returns the settings with which the node answers a peer that connects with TLS.
    #[cfg(feature = "tls")]
    pub(super) fn accepting_tls(&self) -> Option<&Tls> {
        self.tls.as_ref().or_else(|| self.other_tls())
    }

    #[cfg(feature = "tls")]
    fn other_tls(&self) -> Option<&Tls> {
        self.accepted.tls_beside(self.tls.as_ref())
    }
}
