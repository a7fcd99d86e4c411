//! Authenticated heartbeats, which generated nodes with a secret or TLS exchange over control connections.
//!
//! Release 0.1.3 knows only plain heartbeats, so these have a channel of their own. A cluster that may have such a node
//! also serves the plain channel, and a detector falls back to it if a peer closes the other. A node that
//! still admits peers without credentials serves both channels too.

use std::io::{self, ErrorKind};
use std::sync::Arc;

use futures_util::future::{OptionFuture, join};
use tokio::sync::Semaphore;

use super::{FailureDetectorConfig, Monitor, MonitorState, serve, serve_detector};
use crate::host::{self, Address, Channels, Members, Stream, Warnings, timeout};
use crate::resource::net::mailbox::{Control, MailboxConfig};

/// The channel of authenticated heartbeats. No variable has this name.
const CHANNEL: &str = "mpcal.authenticated-heartbeats";

/// The credentials of a node's heartbeats.
pub(crate) struct HeartbeatAuthentication {
    config: MailboxConfig,
    /// `true` if a peer may run release 0.1.3.
    allows_plain: bool,
    warnings: Warnings,
}

impl HeartbeatAuthentication {
    pub(crate) fn new(config: MailboxConfig, allows_plain: bool) -> Self {
        Self {
            config,
            allows_plain,
            warnings: Warnings::default(),
        }
    }

    /// Starts a monitor on `port`, which also serves `plain_channel` if that is allowed.
    pub(crate) fn monitor(
        self,
        port: &Channels,
        plain_channel: &str,
        known: Arc<Members>,
        config: FailureDetectorConfig,
    ) -> Monitor {
        // This channel opens first, or a detector could take the node for an old one.
        let listener = port.listener(CHANNEL);
        listener.reserve_for(&known);

        let state = Arc::<MonitorState>::default();
        let plain = (self.allows_plain || !self.config.is_protected())
            .then(|| serve(port.listener(plain_channel), config, state.clone()));

        let slots = Arc::new(Semaphore::new(config.max_connections));
        let shared = state.clone();
        let authenticated =
            Control::serve(listener, known, self.config, move |control, _, stage| {
                let slot = slots.clone().try_acquire_owned();
                let state = shared.clone();
                Box::pin(async move {
                    let _slot = slot.map_err(io::Error::other)?;
                    stage.mark_complete();
                    serve_detector(control.into_stream(), config, &state).await;
                    Ok(())
                })
            });

        let task = host::spawn(async move {
            join(authenticated, OptionFuture::from(plain)).await;
        });
        Monitor { task, state }
    }

    /// Connects to the monitor whose plain channel is at `address`. The stream comes with `true` if it is that channel.
    pub(super) async fn connect(
        &self,
        address: &Address,
        first_address: usize,
    ) -> io::Result<(Stream, bool)> {
        let error =
            match Control::connect_from(&address.channel(CHANNEL), first_address, &self.config)
                .await
            {
                Ok(control) => return Ok((control.into_stream(), false)),
                Err(error) => error,
            };

        let is_closed = matches!(
            error.kind(),
            ErrorKind::UnexpectedEof
                | ErrorKind::ConnectionReset
                | ErrorKind::ConnectionAborted
                | ErrorKind::BrokenPipe
        );
        if !(is_closed && self.allows_plain) {
            self.warnings
                .warn_unless_down("heartbeat connection", address, true, &error);
            return Err(error);
        }

        let (stream, _) = timeout(
            self.config.handshake_timeout,
            address.connect_from(first_address),
        )
        .await??;
        Ok((stream, true))
    }

    /// Warns that the detector has accepted a plain heartbeat.
    pub(super) fn warn_of_plain(&self, address: &Address) {
        self.warnings.local(&format!(
            "the heartbeats of {address} are not authenticated: upgrade that node, and check its secret"
        ));
    }
}
