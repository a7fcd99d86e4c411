//! The rule that keeps raftkv's own protocol from bypassing the authentication of etcd clients.
//!
//! That protocol has no users: a client that knows the cluster's secret may do anything. Without a secret, it is
//! therefore closed as soon as etcd clients need credentials.

use std::io;
use std::sync::Arc;

use crate::etcd::AuthState;
use crate::handle::Handle;
use crate::settings::Settings;

const REFUSAL: &str =
    "the cluster authenticates its clients, but has no `secret_file` with which to authenticate this \
                       one: set that, or use an etcd client";

/// The check of whether raftkv's own protocol is open.
pub(crate) struct GatewayAccess {
    settings: Arc<Settings>,
    handle: Handle,
    auth: AuthState,
}

impl GatewayAccess {
    pub(crate) fn new(settings: &Settings, handle: Handle) -> Self {
        Self { settings: Arc::new(settings.clone()), handle, auth: AuthState::default() }
    }

    /// Returns the maximum number of connections.
    pub(crate) fn max_connections(&self) -> usize {
        self.settings.api.max_connections
    }

    /// Fails if a client that has completed the handshake must not be served.
    pub(crate) fn check(&self) -> io::Result<()> {
        let has_users = || self.auth.is_enabled(&self.handle.machine.load().store);
        match self.settings.consensus.secret.is_none() && self.settings.guards_clients(has_users()) {
            true => Err(io::Error::new(io::ErrorKind::PermissionDenied, REFUSAL)),
            false => Ok(()),
        }
    }
}
