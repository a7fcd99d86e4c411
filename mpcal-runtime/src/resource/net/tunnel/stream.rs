//! One stream of a tunnel, and its credit-based flow control. A stream that is not read delays no other.

use std::future::Future;
use std::io;
use std::sync::Arc;

use futures_util::future::join;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::Semaphore;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::host::Stream;

/// The most bytes in one packet.
const CHUNK: usize = 16 << 10;

/// The size of a stream's first read, which keeps idle streams small.
const FIRST_READ: usize = 256;

/// The most bytes of a stream that are in transit in one direction.
const WINDOW: usize = 256 << 10;

/// The number of bytes that one [`Event::Credit`] allows.
const CREDIT: usize = WINDOW / 2;

/// The id of a stream, an event on it, and the event's bytes. This is a wire format.
pub(super) type Packet = (u64, Event, Vec<u8>);

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum Event {
    /// The start of a stream to the channel that the bytes name.
    Open,
    Data,
    Credit,
    /// The end of the sender's data.
    End,
}

/// The session's end of a stream.
pub(super) struct StreamState {
    /// The queue of received bytes, or `None` after the peer's [`Event::End`].
    inbound: Option<UnboundedSender<Vec<u8>>>,
    windows: Arc<Windows>,
}

/// The number of bytes that each side may still send.
struct Windows {
    local: Semaphore,
    remote: Semaphore,
}

impl StreamState {
    /// Returns the state of a new stream, its user's end, and the task that moves its bytes and then returns `id`.
    pub(super) fn open(
        id: u64,
        out: UnboundedSender<Packet>,
    ) -> (Self, Stream, impl Future<Output = u64>) {
        let (inbound, received) = unbounded_channel();
        let windows = Arc::new(Windows {
            local: Semaphore::new(WINDOW),
            remote: Semaphore::new(WINDOW),
        });
        let state = Self {
            inbound: Some(inbound),
            windows: windows.clone(),
        };

        let (user, tunnel_end) = tokio::io::duplex(CHUNK);
        let task = async move {
            let (reader, writer) = tokio::io::split(tunnel_end);
            let pump = Pump { id, out, windows };
            join(pump.send(reader), pump.deliver(received, writer)).await;
            id
        };
        (state, Stream::tunneled(user), task)
    }

    /// Handles a packet of the peer. Fails if it violates the protocol.
    pub(super) fn handle(&mut self, event: Event, bytes: &[u8]) -> io::Result<()> {
        let Windows { local, remote } = &*self.windows;
        match (event, &self.inbound) {
            (Event::Data, Some(inbound))
                if (1..=remote.available_permits()).contains(&bytes.len()) =>
            {
                remote.forget_permits(bytes.len());
                let _ = inbound.send(bytes.to_vec());
            }
            (Event::Credit, _) if local.available_permits() < WINDOW => local.add_permits(CREDIT),
            (Event::End, _) => self.inbound = None,
            (Event::Open | Event::Data | Event::Credit, _) => {
                return Err(io::ErrorKind::InvalidData.into());
            }
        }
        Ok(())
    }
}

impl Drop for StreamState {
    fn drop(&mut self) {
        self.windows.local.close();
    }
}

struct Pump {
    id: u64,
    out: UnboundedSender<Packet>,
    windows: Arc<Windows>,
}

impl Pump {
    fn emit(&self, event: Event, bytes: Vec<u8>) {
        let _ = self.out.send((self.id, event, bytes));
    }

    async fn send(&self, mut reader: impl AsyncRead + Unpin) {
        let mut buffer = vec![0; FIRST_READ];
        while let Ok(count @ 1..) = reader.read(&mut buffer).await {
            let Ok(credit) = self.windows.local.acquire_many(count as u32).await else {
                return;
            };
            credit.forget();
            self.emit(Event::Data, buffer[..count].to_vec());

            if count == buffer.len() {
                buffer.resize(CHUNK.min(2 * count), 0);
            }
        }
        self.emit(Event::End, Vec::new());
    }

    async fn deliver(
        &self,
        mut received: UnboundedReceiver<Vec<u8>>,
        mut writer: impl AsyncWrite + Unpin,
    ) {
        let mut uncredited = 0;
        while let Some(bytes) = received.recv().await {
            // If the user has closed the stream, the bytes are discarded until the peer notices.
            let _ = writer.write_all(&bytes).await;

            uncredited += bytes.len();
            while uncredited >= CREDIT {
                uncredited -= CREDIT;
                self.windows.remote.add_permits(CREDIT);
                self.emit(Event::Credit, Vec::new());
            }
        }
        let _ = writer.shutdown().await;
    }
}
