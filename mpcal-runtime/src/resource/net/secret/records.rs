//! The record layer that authenticates a byte stream, so that it cannot be modified, replayed or reordered unnoticed.
//!
//! The construction is that of SSH without encryption (RFC 4253, section 6.4). The stream is cut into records:
//!
//! ```text
//! length: u16, big-endian | data | HMAC-SHA-256(key, sequence number: u64, big-endian | length | data)
//! ```
//!
//! The sequence number counts the records from 0 and is not sent. One record covers all the frames of a write, up to
//! 16 KiB, so a batch of small messages costs one MAC.

use std::fmt;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, BufMut, BytesMut};
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

const HEADER: usize = 2;
const TAG: usize = 32;

/// The maximum size of a record's data in bytes.
const MAX_DATA: usize = 1 << 14;

/// The maximum number of bytes that one write accepts.
const MAX_WRITE: usize = 8 * MAX_DATA;

/// The size in bytes of a read while no large record is arriving.
const SMALL_READ: usize = 1 << 12;

/// The key that authenticates one direction of one connection. Created by
/// [`Secret::frame_keys`](super::Secret::frame_keys).
///
/// The sender turns the key into a [`writer`](Self::writer), and the receiver turns the same key into a
/// [`reader`](Self::reader). The data is not encrypted.
pub struct FrameKey {
    keyed: Hmac<Sha256>,
    sequence: u64,
}

impl FrameKey {
    pub(super) fn new(key: &[u8; 32]) -> Self {
        Self {
            keyed: Hmac::new_from_slice(key).expect("HMAC accepts keys of any length"),
            sequence: 0,
        }
    }

    /// Returns a writer that authenticates everything that it writes to `inner`. The writer buffers, so flush it.
    pub fn writer<W: AsyncWrite + Send + Unpin>(self, inner: W) -> impl AsyncWrite + Send + Unpin {
        RecordWriter {
            inner,
            key: self,
            unsent: BytesMut::new(),
        }
    }

    /// Returns a reader that yields only authentic bytes, in their original order. At the first other byte, it fails
    /// with [`InvalidData`](io::ErrorKind::InvalidData).
    ///
    /// `buffered` holds the bytes that were already read from `inner` but follow the handshake.
    pub fn reader<R: AsyncRead + Send + Unpin>(
        self,
        inner: R,
        buffered: &[u8],
    ) -> impl AsyncRead + Send + Unpin + use<R> {
        RecordReader {
            inner,
            key: self,
            received: buffered.into(),
            verified: 0,
        }
    }

    /// Returns the MAC of the record with the current sequence number. `record` is its length and data.
    fn mac(&self, record: &[u8]) -> Hmac<Sha256> {
        self.keyed
            .clone()
            .chain_update(self.sequence.to_be_bytes())
            .chain_update(record)
    }
}

impl fmt::Debug for FrameKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("FrameKey")
    }
}

struct RecordWriter<W> {
    inner: W,
    key: FrameKey,
    /// Complete records that `inner` has not accepted yet.
    unsent: BytesMut,
}

impl<W: AsyncWrite + Unpin> RecordWriter<W> {
    fn poll_send(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.unsent.is_empty() {
            match ready!(Pin::new(&mut self.inner).poll_write(cx, &self.unsent))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                count => self.unsent.advance(count),
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl<W: AsyncWrite + Unpin> AsyncWrite for RecordWriter<W> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        ready!(this.poll_send(cx))?;
        let bytes = &bytes[..bytes.len().min(MAX_WRITE)];
        this.unsent
            .reserve(bytes.len() + bytes.len().div_ceil(MAX_DATA) * (HEADER + TAG));
        for data in bytes.chunks(MAX_DATA) {
            let start = this.unsent.len();
            this.unsent.put_u16(data.len() as u16);
            this.unsent.put_slice(data);
            let tag = this.key.mac(&this.unsent[start..]).finalize().into_bytes();
            this.unsent.put_slice(&tag);
            this.key.sequence += 1;
        }
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_send(cx))?;
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_send(cx))?;
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}

struct RecordReader<R> {
    inner: R,
    key: FrameKey,
    received: BytesMut,
    /// The number of bytes at the front of `received` that are verified data. If there are any, their tag follows.
    verified: usize,
}

impl<R> RecordReader<R> {
    /// Verifies the next record. Returns `false` if it has not arrived completely. A forged record stays in the buffer,
    /// so every later call fails too.
    fn verify(&mut self) -> io::Result<bool> {
        let forged = || {
            let message = "a frame failed authentication: it was modified, replayed or reordered on the network";
            io::Error::new(io::ErrorKind::InvalidData, message)
        };
        let Some(header) = self.received.first_chunk() else {
            return Ok(false);
        };
        let length = usize::from(u16::from_be_bytes(*header));
        if !(1..=MAX_DATA).contains(&length) {
            return Err(forged());
        }
        let Some(record) = self.received.get(..HEADER + length + TAG) else {
            return Ok(false);
        };
        let (record, tag) = record.split_at(HEADER + length);
        self.key
            .mac(record)
            .verify_slice(tag)
            .map_err(|_| forged())?;
        self.key.sequence += 1;
        self.received.advance(HEADER);
        self.verified = length;
        Ok(true)
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for RecordReader<R> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        out: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        while this.verified == 0 && !this.verify()? {
            this.received
                .reserve(if this.received.len() < SMALL_READ / 2 {
                    SMALL_READ
                } else {
                    4 * MAX_DATA
                });
            if ready!(tokio_util::io::poll_read_buf(
                Pin::new(&mut this.inner),
                cx,
                &mut this.received
            ))? == 0
            {
                let is_clean = this.received.is_empty();
                return Poll::Ready(if is_clean {
                    Ok(())
                } else {
                    Err(io::ErrorKind::UnexpectedEof.into())
                });
            }
        }
        let count = this.verified.min(out.remaining());
        out.put_slice(&this.received[..count]);
        this.verified -= count;
        this.received.advance(if this.verified == 0 {
            count + TAG
        } else {
            count
        });
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn a_long_stream_survives_short_reads_and_writes() {
        let data: Vec<u8> = (0..MAX_WRITE + MAX_DATA + 7)
            .map(|n| (n % 251) as u8)
            .collect();
        let (near, far) = tokio::io::duplex(1000);
        let send = async {
            let mut writer = FrameKey::new(&[1; 32]).writer(near);
            writer.write_all(&data).await.unwrap();
            writer.shutdown().await.unwrap();
        };
        let mut reader = FrameKey::new(&[1; 32]).reader(far, &[]);
        let mut received = Vec::new();
        tokio::join!(send, reader.read_to_end(&mut received))
            .1
            .unwrap();
        assert!(received == data);
    }

    #[tokio::test]
    async fn no_byte_of_a_modified_record_is_delivered() {
        let mut record = Vec::new();
        let mut writer = FrameKey::new(&[1; 32]).writer(&mut record);
        writer.write_all(b"hello").await.unwrap();
        writer.flush().await.unwrap();
        drop(writer);
        for bit in 0..record.len() * 8 {
            let mut modified = record.clone();
            let mut received = Vec::new();
            modified[bit / 8] ^= 1 << (bit % 8);
            let result = FrameKey::new(&[1; 32])
                .reader(&modified[..], &[])
                .read_to_end(&mut received)
                .await;
            assert!(result.is_err() && received.is_empty(), "bit {bit}");
        }
    }
}
