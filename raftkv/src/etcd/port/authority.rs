//! A stream that overwrites the `:authority` header of HTTP/2 requests before `h2` validates it.
//!
//! Released Go clients send authorities such as `#initially=[http://host:2379]`, which `h2` rejects and the server does
//! not need. The replacement has the same length, both encoded and decoded, so neither the frames nor the sizes in
//! HPACK's dynamic table change (RFC 7541).

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::io::poll_read_buf;

const PREFACE_LENGTH: usize = 24;
const FRAME_HEADER_LENGTH: usize = 9;
/// The largest frame that the server accepts. `h2` rejects a larger one.
const MAX_FRAME: usize = 16 << 10;
const HEADERS: u8 = 1;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;
/// The index of `:authority` in HPACK's static table.
const AUTHORITY_INDEX: usize = 1;
/// The name `:authority` in HPACK's Huffman code.
const AUTHORITY_HUFFMAN: &[u8] = &[0xb8, 0x3b, 0x53, 0x39, 0xec, 0x32, 0x7d, 0x7f];
/// The number of symbols of each length in HPACK's canonical Huffman code, up to the 15 bits that URLs need.
const SYMBOL_COUNTS: [u32; 16] = [0, 0, 0, 0, 0, 10, 26, 32, 6, 0, 5, 3, 2, 6, 2, 3];
/// The Huffman codes of `a`, `b`, `j` and `X`, which have 5, 6, 7 and 8 bits.
const LETTERS: [u32; 4] = [0x03, 0x23, 0x74, 0xfc];

/// A client's connection, with a valid `:authority` in each request.
pub(super) struct RepairedStream<S> {
    stream: S,
    /// The bytes that have been received but not passed on.
    buffer: BytesMut,
    /// The number of upcoming bytes that need no inspection. It can exceed the length of `buffer`.
    cleared: u64,
}

impl<S> RepairedStream<S> {
    /// Wraps a stream from which `start` has already been read. Changes nothing unless `is_http2` is `true`.
    pub(super) fn new(stream: S, start: &[u8], is_http2: bool) -> Self {
        Self {
            stream,
            buffer: start.into(),
            cleared: if is_http2 {
                PREFACE_LENGTH as u64
            } else {
                u64::MAX
            },
        }
    }

    /// Repairs and clears the buffered frames, up to the first `HEADERS` frame that is incomplete.
    fn inspect(&mut self) {
        while self.cleared < self.buffer.len() as u64 {
            let rest = &mut self.buffer[self.cleared as usize..];
            let Some((header, payload)) = rest.split_first_chunk_mut::<FRAME_HEADER_LENGTH>()
            else {
                return;
            };
            let length = u32::from_be_bytes([0, header[0], header[1], header[2]]) as usize;
            if header[3] == HEADERS && length <= MAX_FRAME {
                let Some(payload) = payload.get_mut(..length) else {
                    return;
                };
                repair_frame(payload, header[4]);
            }
            self.cleared += (FRAME_HEADER_LENGTH + length) as u64;
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for RepairedStream<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        out: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        loop {
            if this.buffer.is_empty() && this.cleared >= out.remaining() as u64 {
                let before = out.remaining();
                ready!(Pin::new(&mut this.stream).poll_read(cx, out))?;
                this.cleared -= (before - out.remaining()) as u64;
                return Poll::Ready(Ok(()));
            }
            let count =
                this.cleared
                    .min(this.buffer.len().min(out.remaining()) as u64) as usize;
            if count > 0 || out.remaining() == 0 {
                out.put_slice(&this.buffer[..count]);
                this.buffer.advance(count);
                this.cleared -= count as u64;
                return Poll::Ready(Ok(()));
            }
            this.buffer.reserve(MAX_FRAME);
            if ready!(poll_read_buf(
                Pin::new(&mut this.stream),
                cx,
                &mut this.buffer
            ))? == 0
            {
                return Poll::Ready(Ok(()));
            }
            this.inspect();
        }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for RepairedStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// Overwrites the first literal `:authority` in the payload of a `HEADERS` frame. Returns `None` if there is none, or
/// if the payload is malformed, which `h2` then reports.
fn repair_frame(payload: &mut [u8], flags: u8) -> Option<()> {
    let padding = if flags & PADDED != 0 {
        usize::from(*payload.first()?)
    } else {
        0
    };
    let mut at = usize::from(flags & PADDED != 0) + if flags & PRIORITY != 0 { 5 } else { 0 };
    let end = payload.len().checked_sub(padding)?;
    let block = &mut payload[..end];
    loop {
        // The leading bits select the representation: indexed, literal that is indexed, table size, other literal.
        let (prefix, is_literal) = match *block.get(at)? {
            0x80.. => (7, false),
            0x40.. => (6, true),
            0x20.. => (5, false),
            _ => (4, true),
        };
        let index = integer(block, &mut at, prefix)?;
        if !is_literal {
            continue;
        }
        let is_authority = match index {
            0 => {
                let (name, is_huffman) = string(block, &mut at)?;
                name == if is_huffman {
                    AUTHORITY_HUFFMAN
                } else {
                    b":authority"
                }
            }
            _ => index == AUTHORITY_INDEX,
        };
        match string(block, &mut at)? {
            (value, true) if is_authority => return overwrite_huffman(value),
            (value, false) if is_authority => {
                value.fill(b'a');
                return Some(());
            }
            _ => {}
        }
    }
}

/// Reads an HPACK integer whose first byte has `prefix` bits of it.
fn integer(block: &[u8], at: &mut usize, prefix: u32) -> Option<usize> {
    let mut next = || {
        *at += 1;
        block.get(*at - 1).copied().map(usize::from)
    };
    let mask = (1 << prefix) - 1;
    let mut value = next()? & mask;
    if value < mask {
        return Some(value);
    }
    for shift in [0, 7, 14] {
        let byte = next()?;
        value += (byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

/// Reads an HPACK string. Returns its bytes, and `true` if they are Huffman-coded.
fn string<'b>(block: &'b mut [u8], at: &mut usize) -> Option<(&'b mut [u8], bool)> {
    let is_huffman = *block.get(*at)? >= 0x80;
    let length = integer(block, at, 7)?;
    *at += length;
    Some((block.get_mut(*at - length..*at)?, is_huffman))
}

/// Replaces a Huffman-coded string with as many letters, in as many bytes.
fn overwrite_huffman(value: &mut [u8]) -> Option<()> {
    let count = symbol_count(value)?;
    // Each letter takes 5 to 8 bits, and fewer than 8 bits of padding may remain.
    let mut spare = (8 * value.len())
        .checked_sub(5 * count)
        .filter(|_| value.len() <= count)?;
    value.fill(0xff);
    let mut position = 0;
    for _ in 0..count {
        let extra = spare.min(3);
        spare -= extra;
        for bit in (0..5 + extra).rev() {
            if LETTERS[extra] >> bit & 1 == 0 {
                value[position / 8] &= !(0x80 >> (position % 8));
            }
            position += 1;
        }
    }
    Some(())
}

/// Returns the decoded length of a Huffman-coded string.
fn symbol_count(value: &[u8]) -> Option<usize> {
    // `offset` is the distance of the bits read so far from the first code of their length.
    let mut count = 0;
    let mut length = 0;
    let mut offset = 0;
    for bit in value
        .iter()
        .flat_map(|byte| (0..8).rev().map(move |bit| u32::from(byte >> bit & 1)))
    {
        (length, offset) = (length + 1, offset << 1 | bit);
        match offset.checked_sub(*SYMBOL_COUNTS.get(length)?) {
            Some(rest) => offset = rest,
            None => (count, length, offset) = (count + 1, 0, 0),
        }
    }
    Some(count)
}
