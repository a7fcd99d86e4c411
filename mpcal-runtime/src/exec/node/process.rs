//! Integration with the operating system's process management: termination signals and systemd readiness.

#[cfg(unix)]
use std::future::Future;
use std::future::pending;

use crate::host::Boxed;

/// Returns a future that completes on Ctrl-C or `SIGTERM`.
///
/// On Unix the handlers are installed by this call, so from then on neither signal kills the process.
pub(crate) fn shutdown_signal() -> Boxed<()> {
    let interrupted = interrupted();
    let terminated = terminated();
    Box::pin(async {
        tokio::select! {
            () = interrupted => {}
            () = terminated => {}
        }
        tracing::info!("received a termination signal, stopping the node");
    })
}

#[cfg(unix)]
fn interrupted() -> impl Future<Output = ()> {
    received(tokio::signal::unix::SignalKind::interrupt())
}

#[cfg(unix)]
fn terminated() -> impl Future<Output = ()> {
    received(tokio::signal::unix::SignalKind::terminate())
}

/// Returns a future that completes on the signal `kind`. The handler is installed now, not at the first poll.
#[cfg(unix)]
fn received(kind: tokio::signal::unix::SignalKind) -> impl Future<Output = ()> {
    let listening = tokio::signal::unix::signal(kind);
    async {
        match listening {
            Ok(mut signal) => {
                signal.recv().await;
            }
            Err(_) => pending().await,
        }
    }
}

#[cfg(not(unix))]
async fn interrupted() {
    if tokio::signal::ctrl_c().await.is_err() {
        pending::<()>().await;
    }
}

#[cfg(not(unix))]
async fn terminated() {
    pending().await
}

/// Reports to the service manager that the node is ready, with systemd's `sd_notify` protocol.
pub(crate) fn notify_ready() {
    tracing::info!("ready");
    #[cfg(unix)]
    if let Some(path) = std::env::var_os("NOTIFY_SOCKET") {
        let sent = std::os::unix::net::UnixDatagram::unbound().and_then(|socket| {
            #[cfg(target_os = "linux")]
            if let Some(name) = path.to_str().and_then(|path| path.strip_prefix('@')) {
                use std::os::linux::net::SocketAddrExt;
                let address = std::os::unix::net::SocketAddr::from_abstract_name(name)?;
                return socket.send_to_addr(b"READY=1", &address);
            }
            socket.send_to(b"READY=1", &path)
        });
        if let Err(error) = sent {
            tracing::warn!(%error, ?path, "cannot report readiness to `NOTIFY_SOCKET`");
        }
    }
}

/// The signals of one kind that the process receives. While this exists, the signal does not kill the process.
#[cfg(feature = "deploy")]
pub(crate) struct Signals(#[cfg(unix)] Option<tokio::signal::unix::Signal>);

#[cfg(feature = "deploy")]
impl Signals {
    /// Listens for `SIGUSR1`.
    pub(crate) fn status_requests() -> Self {
        Self(
            #[cfg(unix)]
            tokio::signal::unix::signal(tokio::signal::unix::SignalKind::user_defined1()).ok(),
        )
    }

    /// Listens for `SIGHUP`.
    pub(crate) fn hangups() -> Self {
        Self(
            #[cfg(unix)]
            tokio::signal::unix::signal(tokio::signal::unix::SignalKind::hangup()).ok(),
        )
    }

    /// Waits for the next signal. Never completes on a system that has no such signal.
    pub(crate) async fn next(&mut self) {
        #[cfg(unix)]
        if let Some(signal) = &mut self.0
            && signal.recv().await.is_some()
        {
            return;
        }
        pending().await
    }
}
