//! The detection of addresses on which other machines can use a server without credentials.

use mpcal_runtime::host::Address;

use super::Settings;

impl Settings {
    /// Returns a warning for each address that is not a loopback address and has no authentication.
    /// `has_users` is `true` if etcd's authentication is enabled.
    #[must_use]
    pub fn exposures(&self, has_users: bool) -> Vec<String> {
        let consensus = &self.consensus;
        let mut warnings = self.client_exposures(has_users);
        if !consensus.peer_credentials().is_protected() {
            warnings.extend(exposure(
                &consensus.listen_peers,
                "pose as a server, and so read and change all data",
                "use TLS between the servers, or give them a shared secret",
            ));
        }
        warnings
    }

    /// Returns the [`exposures`](Self::exposures) without that of the peer port, which a server reports as a problem.
    pub(crate) fn client_exposures(&self, has_users: bool) -> Vec<String> {
        let consensus = &self.consensus;
        let mut warnings = Vec::new();
        let mut warn = |address: &Address, risk: &str, remedy: &str| {
            warnings.extend(exposure(address, risk, remedy));
        };
        let has_secret = consensus.requires_secret();
        let risk = "read, change and delete all data";
        if !has_users && (!has_secret || self.api.allow_anonymous) {
            for listener in self
                .api
                .listeners
                .iter()
                .filter(|port| !port.monitoring_only && !port.verifies_clients())
            {
                warn(
                    &listener.address,
                    risk,
                    "use https with --client-cert-auth, or run `etcdctl auth enable`",
                );
            }
        }
        if let Some(address) = consensus
            .listen_clients
            .as_ref()
            .filter(|_| !self.guards_clients(has_users))
        {
            warn(address, risk, "set `secret_file`");
        }
        warnings
    }

    /// Returns `true` if the cluster's secret keeps anonymous clients out while authentication is disabled.
    #[must_use]
    pub fn requires_bootstrap_login(&self) -> bool {
        self.consensus.requires_secret() && !self.api.allow_anonymous
    }

    /// Returns `true` if the operator has set up any authentication of clients. raftkv's own protocol then admits only
    /// clients that know the cluster's secret.
    pub(crate) fn guards_clients(&self, has_users: bool) -> bool {
        has_users
            || self.consensus.requires_secret()
            || self
                .api
                .listeners
                .iter()
                .any(|port| port.verifies_clients())
    }
}

/// Returns the warning for an unprotected `address`, or `None` if it is a loopback address.
fn exposure(address: &Address, risk: &str, remedy: &str) -> Option<String> {
    (!is_loopback(address)).then(|| format!("anybody who can reach {address} can {risk}: {remedy}"))
}

/// Returns `true` if only this machine can reach `address`. Names other than `localhost` are assumed to be public.
pub(crate) fn is_loopback(address: &Address) -> bool {
    match address.socket_addr() {
        Some(socket) => socket.ip().to_canonical().is_loopback(),
        None => address
            .to_string()
            .to_ascii_lowercase()
            .starts_with("localhost:"),
    }
}
