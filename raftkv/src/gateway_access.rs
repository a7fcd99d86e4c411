//! The rules that keep raftkv's own protocol from bypassing the authentication and the limits of etcd clients.
//!
//! That protocol has no users: a client that knows the cluster's secret may do anything. Without a secret, it is
//! therefore closed as soon as etcd clients need credentials.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use mpcal_runtime::value::Seq;

use crate::etcd::AuthState;
use crate::handle::Handle;
use crate::raft::{Command, Guard};
use crate::settings::Settings;
use crate::throttle::Throttle;
use crate::{range_limit, state, store};

const REFUSAL: &str = "the cluster authenticates its clients, but has no `secret_file` with which to authenticate this \
                       one: set that, or use an etcd client";

/// The check of whether raftkv's own protocol is open.
pub(crate) struct GatewayAccess {
    settings: Arc<Settings>,
    handle: Handle,
    auth: AuthState,
    refusals: Throttle,
}

impl GatewayAccess {
    pub(crate) fn new(settings: &Settings, handle: Handle) -> Self {
        Self {
            settings: Arc::new(settings.clone()),
            handle,
            auth: AuthState::default(),
            refusals: Throttle::default(),
        }
    }

    /// Returns the maximum number of connections.
    pub(crate) fn max_connections(&self) -> usize {
        self.settings.api.max_connections
    }

    /// Logs the failure of a handshake, if the server has refused the client.
    pub(crate) fn log_refusal(&self, error: &io::Error, from: IpAddr) {
        if error.kind() == io::ErrorKind::PermissionDenied {
            self.refusals.warn(format!(
                "failed login from {from} on raftkv's own protocol: {error}"
            ));
        }
    }

    /// Replaces `command` with one that is certain to fail, if its ranges have too many keys.
    ///
    /// A direct refusal could be wrong: the request may be a retry of one that was applied when the ranges were smaller.
    /// The session table answers such a retry with the original outcome.
    pub(crate) fn limit_ranges(&self, command: &mut Command, from: IpAddr) {
        let limit = self.settings.api.max_txn_range_keys;
        if range_limit::key_count(command, || self.handle.machine.load().store) <= limit {
            return;
        }

        self.refusals.warn(format!(
            "refusing a command from {from}: its ranges exceed --max-txn-range-keys ({limit})"
        ));
        let unsatisfiable = Guard {
            name: "".into(),
            version: -1,
        };
        *command = Command {
            reads: command.reads,
            guards: Seq::from([unsatisfiable]),
            ..store::empty_read()
        };
    }

    /// Returns `true` if `command` must be dropped because of the `CORRUPT` alarm. The protocol has no error for that.
    pub(crate) fn is_blocked(&self, command: &Command, from: IpAddr) -> bool {
        let is_blocked = self
            .handle
            .machine
            .inspect(|machine| state::is_blocked_by_corruption(&machine.store, command));
        if is_blocked {
            self.refusals.warn(format!(
                "dropping a write from {from}: the cluster has the CORRUPT alarm"
            ));
        }
        is_blocked
    }

    /// Fails if the `CORRUPT` alarm has put this server's store in doubt, so that the client moves to another server.
    pub(crate) fn check_integrity(&self) -> io::Result<()> {
        let Handle { id, machine, .. } = &self.handle;
        if machine.inspect(|machine| state::may_have_diverged(&machine.store, *id)) {
            return Err(io::Error::other(
                "this member's keys may differ from those of the others: see `etcdctl alarm list`",
            ));
        }
        Ok(())
    }

    /// Fails if a client that has completed the handshake must not be served. `has_secret` is `true` if it has proved
    /// that it knows a secret.
    pub(crate) fn check(&self, has_secret: bool) -> io::Result<()> {
        let has_users = || self.auth.is_enabled(&self.handle.machine.load().store);
        match !has_secret && self.settings.guards_clients(has_users()) {
            true => Err(io::Error::new(io::ErrorKind::PermissionDenied, REFUSAL)),
            false => Ok(()),
        }
    }
}
