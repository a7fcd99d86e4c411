//! The connection to one peer, as the stream on which timely's network threads read and write.
//!
//! Timely panics when a connection fails, and waits forever for a peer that is silent. A [`Link`] therefore wraps
//! timely's bytes in frames, adds heartbeats, and reports a failure to the shared [`Health`] instead of to timely. A
//! frame is a four-byte length followed by that many bytes, or one of three special lengths.

use std::io::{self, BufReader, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::{self, Thread};
use std::time::Duration;

use parking_lot::Mutex;

const HEARTBEAT: u32 = 0;
/// The frame after which the sender has nothing more to send.
const END: u32 = u32::MAX;
/// The frame with which the sender gives up. The reason follows, up to the end of the stream.
const ABORT: u32 = u32::MAX - 1;

const MAX_FRAME_BYTES: usize = 1 << 16;
const MAX_REASON_BYTES: u64 = 4096;

/// The longest interval between two heartbeats. It does not depend on the timeout of the peer, which may be shorter
/// than this process's.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(250);

/// The time that a process spends on telling one peer why it gives up.
const ABORT_TIMEOUT: Duration = Duration::from_millis(100);

/// The condition of all links of a process.
pub(super) struct Health {
    /// The message for the first peer that was lost.
    pub(super) loss: OnceLock<String>,
    pub(super) sent_bytes: AtomicU64,
    /// The number of `END` frames that have yet to be sent or received.
    pub(super) open_count: AtomicUsize,
    /// The thread that waits for the links.
    waiter: Thread,
}

impl Health {
    /// Creates the record for links that the calling thread waits for.
    pub(super) fn new() -> Arc<Self> {
        let sent_bytes = AtomicU64::new(0);
        let open_count = AtomicUsize::new(0);
        Arc::new(Self {
            loss: OnceLock::new(),
            sent_bytes,
            open_count,
            waiter: thread::current(),
        })
    }

    fn count_end(&self) {
        self.open_count.fetch_sub(1, Ordering::AcqRel);
        self.waiter.unpark();
    }
}

/// The part of a link that its handles share.
struct Connection {
    peer: String,
    socket: TcpStream,
    timeout: Duration,
    /// The buffer for outgoing frames, or `None` once nothing more can be sent.
    outgoing: Mutex<Option<Vec<u8>>>,
    health: Arc<Health>,
}

impl Connection {
    /// Sends a frame, and returns `false` if the connection is closed. The reading thread reports the reason.
    fn send(&self, header: u32, bytes: &[u8]) -> bool {
        let mut outgoing = self.outgoing.lock();
        let Some(frame) = &mut *outgoing else {
            return false;
        };
        frame.clear();
        frame.extend(header.to_le_bytes());
        frame.extend_from_slice(bytes);
        self.health
            .sent_bytes
            .fetch_add(frame.len() as u64, Ordering::Relaxed);
        if (&self.socket).write_all(frame).is_err() || header == END {
            *outgoing = None;
        }
        outgoing.is_some()
    }
}

/// A handle to the connection with one peer.
pub(super) struct Link {
    connection: Arc<Connection>,
    /// The reading end, which only the handle that reads creates.
    incoming: Option<BufReader<TcpStream>>,
    /// The number of unread bytes in the current frame.
    left: usize,
}

impl Link {
    /// Takes over `socket` and starts the heartbeats. `peer` is the name of the other process.
    pub(super) fn new(
        peer: String,
        socket: TcpStream,
        timeout: Duration,
        health: &Arc<Health>,
    ) -> io::Result<Self> {
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(timeout.max(Duration::from_millis(1))))?;
        socket.set_write_timeout(None)?;
        health.open_count.fetch_add(2, Ordering::AcqRel);
        let outgoing = Mutex::new(Some(Vec::new()));
        let connection = Arc::new(Connection {
            peer,
            socket,
            timeout,
            outgoing,
            health: health.clone(),
        });
        let beating = Arc::downgrade(&connection);
        thread::Builder::new()
            .name("heartbeat".to_owned())
            .spawn(move || {
                while beating
                    .upgrade()
                    .is_some_and(|connection| connection.send(HEARTBEAT, &[]))
                {
                    thread::sleep(HEARTBEAT_INTERVAL.min(timeout / 4));
                }
            })?;
        Ok(Self {
            connection,
            incoming: None,
            left: 0,
        })
    }

    /// Returns another handle to the same connection.
    pub(super) fn handle(&self) -> Self {
        Self {
            connection: self.connection.clone(),
            incoming: None,
            left: 0,
        }
    }

    /// Tells the peer that this side is complete.
    pub(super) fn end(&self) {
        self.connection.send(END, &[]);
        self.connection.health.count_end();
    }

    /// Tries to tell the peer why this process gives up, and closes the connection.
    pub(super) fn abort(&self, reason: &str) {
        let Connection {
            socket, outgoing, ..
        } = &*self.connection;
        if outgoing
            .try_lock_for(ABORT_TIMEOUT)
            .and_then(|mut outgoing| outgoing.take())
            .is_some()
        {
            // A peer that does not get the reason still sees the connection close.
            let _ = socket.set_write_timeout(Some(ABORT_TIMEOUT));
            let _ = (&*socket).write_all(&[&ABORT.to_le_bytes(), reason.as_bytes()].concat());
        }
        let _ = socket.shutdown(Shutdown::Both);
    }

    /// Reads bytes of the next frames. An error is the message for the user.
    fn receive(&mut self, buffer: &mut [u8]) -> Result<usize, String> {
        let Connection {
            peer,
            socket,
            timeout,
            health,
            ..
        } = &*self.connection;
        let lost = |error: io::Error| match error.kind() {
            ErrorKind::WouldBlock | ErrorKind::TimedOut => {
                format!("lost {peer}: it has been silent for {timeout:?}")
            }
            ErrorKind::UnexpectedEof => format!("lost {peer}: its connection was closed"),
            _ => format!("lost {peer}: {error}"),
        };
        let incoming = match &mut self.incoming {
            Some(incoming) => incoming,
            none => none.insert(BufReader::with_capacity(
                MAX_FRAME_BYTES,
                socket.try_clone().map_err(lost)?,
            )),
        };
        while self.left == 0 {
            let mut header = [0; 4];
            incoming.read_exact(&mut header).map_err(lost)?;
            match u32::from_le_bytes(header) {
                END => {
                    health.count_end();
                    return Ok(0);
                }
                ABORT => {
                    let mut reason = Vec::new();
                    // A reset can follow the reason.
                    let _ = incoming.take(MAX_REASON_BYTES).read_to_end(&mut reason);
                    let reason = String::from_utf8_lossy(&reason).into_owned();
                    return Err(if reason.is_empty() {
                        lost(ErrorKind::UnexpectedEof.into())
                    } else {
                        reason
                    });
                }
                len if len as usize > MAX_FRAME_BYTES => {
                    return Err(format!("lost {peer}: it sent an invalid frame"));
                }
                len => self.left = len as usize,
            }
        }
        let len = self.left.min(buffer.len());
        incoming.read_exact(&mut buffer[..len]).map_err(lost)?;
        self.left -= len;
        Ok(len)
    }
}

impl Read for Link {
    /// Never returns once the peer is lost, because timely would panic on an error.
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.receive(buffer).or_else(|message| {
            let health = &self.connection.health;
            health.loss.get_or_init(|| message);
            health.waiter.unpark();
            loop {
                thread::park();
            }
        })
    }
}

impl Write for Link {
    /// Discards the bytes once the peer is lost, because timely would panic on an error.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let len = bytes.len().min(MAX_FRAME_BYTES);
        self.connection.send(len as u32, &bytes[..len]);
        Ok(len)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
