//! The route to one remote node, and the two events that end its connections early: the address book changes, or the
//! node's name moves to another IP address.
//!
//! A machine that vanishes leaves its connections half open, and heartbeats take many seconds to detect that. The name
//! is therefore resolved again as soon as something that was sent has gone unanswered for a second.

use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Notify;

use super::peer::Peer;
use super::transport::{Reader, Transport, Writer};
use crate::host::{Members, RESOLVE_INTERVAL, sleep};
use crate::resource::local::waiters::Waiters;

/// A remote node's entry in the address book. It is replaced when the node's address or mailboxes change.
pub(super) struct Link {
    pub(super) peer: Arc<Peer>,
    is_closed: AtomicBool,
    closing: Waiters,
}

impl Link {
    pub(super) fn new(peer: Peer) -> Self {
        Self {
            peer: Arc::new(peer),
            is_closed: AtomicBool::new(false),
            closing: Waiters::default(),
        }
    }

    /// Ends the link's connections, and waits until none of them can use the outboxes any more.
    pub(super) async fn close(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
        self.closing.wake();
        drop(self.peer.send_lock.lock().await);
    }

    /// Waits until [`close`](Self::close) is called.
    pub(super) async fn closed(&self) {
        self.closing
            .until(|| self.is_closed.load(Ordering::SeqCst).then_some(()))
            .await;
    }

    /// Waits until a connection with `ip` is silent and the peer's name no longer resolves to `ip`.
    pub(super) async fn moved_from(&self, ip: IpAddr, traffic: &Traffic, members: &Members) {
        let address = &self.peer.address;
        if address.socket_addr().is_some() {
            return std::future::pending().await;
        }
        loop {
            while !traffic.has_sent.swap(false, Ordering::Relaxed) && !self.peer.has_messages() {
                traffic.sent.notified().await;
            }
            traffic.has_received.store(false, Ordering::Relaxed);
            sleep(RESOLVE_INTERVAL).await;
            let is_silent = !traffic.has_received.load(Ordering::Relaxed);
            if is_silent && members.refresh(address).await && !members.is_at(address, ip) {
                tracing::info!("peer {address} is no longer at {ip}: reconnecting");
                return;
            }
        }
    }
}

/// A record of whether a connection has sent and received bytes since the flags were last cleared.
#[derive(Default)]
pub(super) struct Traffic {
    has_sent: AtomicBool,
    has_received: AtomicBool,
    sent: Notify,
}

impl Traffic {
    /// Wraps the halves of a connection, so that they record their traffic here.
    pub(super) fn observe(self: &Arc<Self>, transport: Transport) -> Transport {
        Transport {
            reader: Box::new(Observed(transport.reader, self.clone())),
            writer: Box::new(Observed(transport.writer, self.clone())),
            uses_tls: transport.uses_tls,
        }
    }
}

struct Observed<T>(T, Arc<Traffic>);

impl AsyncRead for Observed<Reader> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.0).poll_read(cx, buffer);
        if polled.is_ready() {
            self.1.has_received.store(true, Ordering::Relaxed);
        }
        polled
    }
}

impl AsyncWrite for Observed<Writer> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if !self.1.has_sent.load(Ordering::Relaxed) {
            self.1.has_sent.store(true, Ordering::Relaxed);
            self.1.sent.notify_one();
        }
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
