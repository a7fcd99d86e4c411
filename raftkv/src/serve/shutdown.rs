//! The reaction to Ctrl-C and `SIGTERM`.

use std::future::Future;
use std::io;
use std::time::Duration;

use raftkv::cluster::Handle;

/// The bounds on the time that a leader waits for a successor. Container runtimes kill a process after ten seconds.
const MIN_HANDOVER_TIME: Duration = Duration::from_secs(1);
const MAX_HANDOVER_TIME: Duration = Duration::from_secs(5);

/// Installs the signal handlers. The future completes after a signal, once `server` has handed over its leadership.
pub(super) fn requested(
    server: Handle,
    election_timeout: Duration,
) -> io::Result<impl Future<Output = ()>> {
    let signal = signal()?;
    let limit = (3 * election_timeout).clamp(MIN_HANDOVER_TIME, MAX_HANDOVER_TIME);

    Ok(async move {
        signal.await;
        tracing::info!("received a termination signal, stopping the server");
        if server.hand_over(limit).await.is_err() {
            tracing::warn!(
                "stopping although no other voter has taken over the leadership within {limit:?}"
            );
        }
    })
}

#[cfg(unix)]
fn signal() -> io::Result<impl Future<Output = ()>> {
    use tokio::signal::unix::{SignalKind, signal};

    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    })
}

#[cfg(windows)]
fn signal() -> io::Result<impl Future<Output = ()>> {
    let mut interrupt = tokio::signal::windows::ctrl_c()?;
    Ok(async move {
        interrupt.recv().await;
    })
}
