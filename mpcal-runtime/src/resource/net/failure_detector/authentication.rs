//! Authenticated heartbeats, which nodes with a secret or TLS exchange over control connections.
//!
//! A generated node has a channel for each kind of heartbeat. It opens the plain one only if it admits peers without
//! credentials, and its detectors never fall back to that one.

use std::io;
use std::sync::Arc;

use futures_util::future::{BoxFuture, OptionFuture, join};
use tokio::sync::Semaphore;

use super::{FailureDetectorConfig, Monitor, MonitorState, serve, serve_detector};
use crate::host::{self, Address, Channels, Listener, Members, Stream, Warnings};
use crate::resource::net::mailbox::{Control, MailboxConfig};

/// The channel of a generated node's authenticated heartbeats. No variable has this name.
pub(super) const CHANNEL: &str = "mpcal.authenticated-heartbeats";

impl Monitor {
    /// Starts the monitor of a generated node on `port`. `known` returns the addresses of the cluster's nodes.
    pub(crate) fn on_port(
        port: &Channels,
        plain_channel: &str,
        known: impl FnOnce() -> Arc<Members>,
        config: FailureDetectorConfig,
        credentials: &MailboxConfig,
    ) -> Self {
        let state = Arc::<MonitorState>::default();
        let authenticated = credentials.has_credentials().then(|| {
            let listener = port.listener(CHANNEL);
            serve_authenticated(listener, known(), config, credentials, state.clone())
        });
        let plain = (!credentials.is_protected())
            .then(|| serve(port.listener(plain_channel), config, state.clone()));

        let task = host::spawn(async move {
            join(OptionFuture::from(authenticated), OptionFuture::from(plain)).await;
        });
        Self { task, state }
    }
}

/// Sends heartbeats to each detector that connects to `listener` and has the `credentials`.
pub(super) fn serve_authenticated(
    listener: Listener,
    known: Arc<Members>,
    config: FailureDetectorConfig,
    credentials: &MailboxConfig,
    state: Arc<MonitorState>,
) -> BoxFuture<'static, ()> {
    listener.reserve_for(&known);
    let slots = Arc::new(Semaphore::new(config.max_connections));
    let credentials = credentials.clone();

    let served = Control::serve(listener, known, credentials, move |control, _, stage| {
        let slot = slots.clone().try_acquire_owned();
        let state = state.clone();
        Box::pin(async move {
            let _slot = slot.map_err(io::Error::other)?;
            stage.mark_complete();
            serve_detector(control.into_stream(), config, &state).await;
            Ok(())
        })
    });
    Box::pin(served)
}

/// The credentials with which a detector connects.
pub(super) struct HeartbeatAuthentication {
    config: MailboxConfig,
    /// The channel that replaces the one in a monitor's address.
    channel: Option<&'static str>,
    warnings: Warnings,
}

impl HeartbeatAuthentication {
    /// Returns `None` if `config` has neither a secret nor TLS to connect with.
    pub(super) fn new(config: &MailboxConfig, channel: Option<&'static str>) -> Option<Self> {
        config.connects_with_credentials().then(|| Self {
            config: config.clone(),
            channel,
            warnings: Warnings::default(),
        })
    }

    /// Connects to the monitor at `address`.
    pub(super) async fn connect(
        &self,
        address: &Address,
        first_address: usize,
    ) -> io::Result<Stream> {
        let target = self
            .channel
            .map_or_else(|| address.clone(), |channel| address.channel(channel));

        let connected = Control::connect_from(&target, first_address, &self.config).await;
        connected.map(Control::into_stream).inspect_err(|error| {
            self.warnings
                .warn_unless_down("heartbeat connection", address, true, error);
        })
    }
}
