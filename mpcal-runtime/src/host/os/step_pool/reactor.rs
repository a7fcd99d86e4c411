//! The sockets of links, on which an idle thread of the step pool waits.
//!
//! The thread that receives a message can then take the step for it. If tokio watched these sockets, every message would
//! wake two threads.

use std::collections::HashMap;
use std::io::{self, IoSlice, Read, Write};
use std::net::Shutdown;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::task::AtomicWaker;
use mio::net::TcpStream;
use mio::{Events, Interest, Registry, Token};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::PoolGuard;

const INTERRUPTION: Token = Token(0);

const MAX_EVENTS: usize = 256;

/// The size of the first reads of a socket, and of the greatest. A read must first zero its buffer.
const READ_SIZES: (usize, usize) = (1 << 12, 1 << 18);

pub(super) struct Reactor {
    poll: Mutex<(mio::Poll, Events)>,
    registry: Registry,
    interruption: mio::Waker,
    sockets: Mutex<HashMap<Token, Arc<[Readiness; 2]>>>,
    last_token: AtomicUsize,
}

/// The readiness of a socket for reading or for writing. Events are edge-triggered.
#[derive(Default)]
struct Readiness {
    is_ready: AtomicBool,
    /// `true` if no further event will come, because the direction is closed or has failed.
    is_final: AtomicBool,
    waker: AtomicWaker,
}

impl Reactor {
    pub(super) fn new() -> io::Result<Self> {
        let poll = mio::Poll::new()?;
        Ok(Self {
            registry: poll.registry().try_clone()?,
            interruption: mio::Waker::new(poll.registry(), INTERRUPTION)?,
            poll: Mutex::new((poll, Events::with_capacity(MAX_EVENTS))),
            sockets: Mutex::default(),
            last_token: AtomicUsize::new(INTERRUPTION.0),
        })
    }

    /// Waits for events or an [interruption](Self::interrupt), and wakes the tasks whose sockets are ready.
    pub(super) fn poll(&self, timeout: Option<Duration>) {
        let (poll, events) = &mut *self.poll.lock();

        // Only a signal makes this fail, and the caller polls again.
        if poll.poll(events, timeout).is_err() {
            return;
        }

        for event in events.iter().filter(|event| event.token() != INTERRUPTION) {
            let socket = self.sockets.lock().get(&event.token()).cloned();
            let Some([reading, writing]) = socket.as_deref() else {
                continue;
            };
            reading.update(
                event.is_readable(),
                event.is_read_closed() || event.is_error(),
            );
            writing.update(
                event.is_writable(),
                event.is_write_closed() || event.is_error(),
            );
        }
    }

    /// Makes the current or the next [`poll`](Self::poll) return.
    pub(super) fn interrupt(&self) {
        let woken = self.interruption.wake();
        woken.expect("an open reactor can be woken");
    }
}

impl Readiness {
    fn update(&self, is_ready: bool, is_final: bool) {
        if is_final {
            self.is_final.store(true, Ordering::SeqCst);
        }
        if is_ready || is_final {
            self.is_ready.store(true, Ordering::SeqCst);
            self.waker.wake();
        }
    }

    /// Runs `transfer`, which reads or writes up to `length` bytes, if the socket may be ready.
    fn poll_transfer(
        &self,
        cx: &Context<'_>,
        length: usize,
        transfer: impl FnOnce() -> io::Result<usize>,
    ) -> Poll<io::Result<usize>> {
        // The flag is cleared before the system call, so that an event during that call is not lost.
        if !self.is_ready.swap(false, Ordering::SeqCst) {
            self.waker.register(cx.waker());
            if !self.is_ready.swap(false, Ordering::SeqCst) {
                return Poll::Pending;
            }
        }

        let result = transfer();
        if result
            .as_ref()
            .is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
        {
            self.waker.register(cx.waker());
            if self.is_ready.load(Ordering::SeqCst) {
                cx.waker().wake_by_ref();
            }
            return Poll::Pending;
        }

        // With epoll and kqueue, a short transfer shows that the next one would block.
        let is_short = result
            .as_ref()
            .is_ok_and(|count| (1..length).contains(count));
        if !(cfg!(unix) && is_short) || self.is_final.load(Ordering::SeqCst) {
            self.is_ready.store(true, Ordering::SeqCst);
        }
        Poll::Ready(result)
    }
}

/// A TCP stream that the step pool watches.
pub(crate) struct Socket {
    stream: TcpStream,
    token: Token,
    readiness: Arc<[Readiness; 2]>,
    read_size: usize,
    reactor: Arc<Reactor>,
    _pool: Arc<PoolGuard>,
}

impl Socket {
    pub(super) fn new(stream: tokio::net::TcpStream, pool: Arc<PoolGuard>) -> io::Result<Self> {
        let reactor = pool.0.reactor()?;
        let token = Token(reactor.last_token.fetch_add(1, Ordering::Relaxed) + 1);
        let mut socket = Self {
            stream: TcpStream::from_std(stream.into_std()?),
            token,
            readiness: Arc::default(),
            read_size: READ_SIZES.0,
            reactor: reactor.clone(),
            _pool: pool,
        };

        reactor
            .sockets
            .lock()
            .insert(token, socket.readiness.clone());
        let interest = Interest::READABLE | Interest::WRITABLE;
        reactor
            .registry
            .register(&mut socket.stream, token, interest)?;
        Ok(socket)
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.reactor.sockets.lock().remove(&self.token);
        _ = self.reactor.registry.deregister(&mut self.stream);
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let [reading, _] = &*self.readiness;
        let length = self.read_size.min(buffer.remaining());
        let read = || (&self.stream).read(buffer.initialize_unfilled_to(length));
        let count = ready!(reading.poll_transfer(cx, length, read))?;

        buffer.advance(count);
        self.read_size = (4 * count)
            .max(self.read_size / 2)
            .clamp(READ_SIZES.0, READ_SIZES.1);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let [_, writing] = &*self.readiness;
        writing.poll_transfer(cx, bytes.len(), || (&self.stream).write(bytes))
    }

    // TLS has one write for its last alert, which may follow another record.
    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        // The system limits the number of slices, so a short write does not show that the socket is full.
        let [_, writing] = &*self.readiness;
        writing.poll_transfer(cx, 0, || (&self.stream).write_vectored(slices))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.stream.shutdown(Shutdown::Write))
    }
}
