//! Binary serialization of values in the postcard format, for the write-ahead log and the network.

pub(crate) mod stored;

use std::cell::Cell;
use std::convert::Infallible;
use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::BufMut;
use postcard::BufferFull;
use serde::de::{DeserializeOwned, DeserializeSeed};
use serde::{Deserialize, Serialize};

use crate::value::{Schema, Value};

/// The maximum capacity, in bytes, of the encoding buffer that each thread keeps for reuse. A buffer that has grown
/// larger is not kept.
const MAX_RETAINED_CAPACITY: usize = 1 << 20;

thread_local! {
    /// This thread's scratch buffer for serialization. The encoded size of a value is not known in advance, so the
    /// value is written here first and then copied to a vector of the exact size.
    static BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// Serializes a value. Serialization cannot fail for the types of this crate or for generated types.
pub(crate) fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    encode_bounded(value, usize::MAX).expect("every TLA+ value can be serialized")
}

/// Serializes a value, or returns `None` as soon as the encoding exceeds `limit` bytes.
pub(crate) fn encode_bounded<T: Serialize + ?Sized>(value: &T, limit: usize) -> Option<Vec<u8>> {
    let mut buffer = BUFFER.take();
    buffer.clear();
    let fits = postcard::serialize_with_flavor(
        value,
        BoundedSink {
            out: &mut buffer,
            limit,
        },
    )
    .is_ok();
    if buffer.capacity() > MAX_RETAINED_CAPACITY {
        buffer.shrink_to_fit();
        return fits.then_some(buffer);
    }
    let bytes = fits.then(|| buffer.as_slice().to_vec());
    BUFFER.set(buffer);
    bytes
}

/// Returns the size of a value's encoding in bytes, without storing it.
pub(crate) fn encoded_size<T: Serialize + ?Sized>(value: &T) -> Option<usize> {
    postcard::serialized_size(value).ok()
}

/// Serializes a large value in two passes, so that the only allocation has the exact size.
pub(crate) fn encode_exact<T: Serialize + ?Sized>(value: &T) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(encoded_size(value)?);

    // With the sink of `encode`, a type's serializer is not compiled a third time.
    let sink = BoundedSink {
        out: &mut bytes,
        limit: usize::MAX,
    };
    postcard::serialize_with_flavor(value, sink).ok()?;
    Some(bytes)
}

/// Appends the encoding of a value to `out`.
pub(crate) fn encode_into<T: Serialize + ?Sized>(out: &mut impl BufMut, value: &T) {
    postcard::serialize_with_flavor(value, Sink(out)).expect("every TLA+ value can be serialized");
}

/// Returns `true` if the encoding of a value has at most `limit` bytes. Stops serializing at the limit.
pub(crate) fn fits_in<T: Serialize + ?Sized>(value: &T, limit: usize) -> bool {
    postcard::serialize_with_flavor(value, ByteBudget(limit)).is_ok()
}

/// A serialization sink for postcard that checks the size of an encoding without storing it. It discards the bytes, and
/// fails once there are more than the given number.
struct ByteBudget(usize);

impl postcard::ser_flavors::Flavor for ByteBudget {
    type Output = ();
    type PushError = BufferFull;
    type FinalizeError = Infallible;

    fn try_push(&mut self, _: u8) -> Result<(), BufferFull> {
        self.try_extend(&[0])
    }

    #[inline]
    fn try_extend(&mut self, bytes: &[u8]) -> Result<(), BufferFull> {
        self.0 = self.0.checked_sub(bytes.len()).ok_or(BufferFull)?;
        Ok(())
    }

    fn finalize(self) -> Result<(), Infallible> {
        Ok(())
    }
}

/// An output sink for the `postcard` serializer that appends the bytes to `out`. A write fails if it would make `out`
/// longer than `limit` bytes.
struct BoundedSink<'b> {
    out: &'b mut Vec<u8>,
    limit: usize,
}

impl postcard::ser_flavors::Flavor for BoundedSink<'_> {
    type Output = ();
    type PushError = BufferFull;
    type FinalizeError = Infallible;

    #[inline]
    fn try_push(&mut self, byte: u8) -> Result<(), BufferFull> {
        if self.out.len() >= self.limit {
            return Err(BufferFull);
        }
        self.out.push(byte);
        Ok(())
    }

    #[inline]
    fn try_extend(&mut self, bytes: &[u8]) -> Result<(), BufferFull> {
        if bytes.len() > self.limit - self.out.len() {
            return Err(BufferFull);
        }
        self.out.extend_from_slice(bytes);
        Ok(())
    }

    fn finalize(self) -> Result<(), Infallible> {
        Ok(())
    }
}

/// An adapter that lets the `postcard` serializer write into a [`BufMut`]. It appends whole slices instead of one byte
/// at a time.
struct Sink<'b, B>(&'b mut B);

impl<B: BufMut> postcard::ser_flavors::Flavor for Sink<'_, B> {
    type Output = ();
    type PushError = BufferFull;
    type FinalizeError = Infallible;

    #[inline]
    fn try_push(&mut self, byte: u8) -> Result<(), BufferFull> {
        self.0.put_u8(byte);
        Ok(())
    }

    #[inline]
    fn try_extend(&mut self, bytes: &[u8]) -> Result<(), BufferFull> {
        // Most integers take one byte, for which a call to `memcpy` is slow.
        match bytes {
            [byte] => self.0.put_u8(*byte),
            _ => self.0.put_slice(bytes),
        }
        Ok(())
    }

    fn finalize(self) -> Result<(), Infallible> {
        Ok(())
    }
}

/// Deserializes a value. Returns `None` if the bytes are invalid or some are left over.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    decode_borrowed(bytes)
}

/// Like [`decode`], but the value may borrow from `bytes`.
pub(crate) fn decode_borrowed<'b, T: Deserialize<'b>>(bytes: &'b [u8]) -> Option<T> {
    match take(bytes)? {
        (value, []) => Some(value),
        _ => None,
    }
}

/// Deserializes a value from the front of `bytes`, and returns it with the remaining bytes.
pub(crate) fn decode_prefix<T: DeserializeOwned>(bytes: &[u8]) -> Option<(T, &[u8])> {
    take(bytes)
}

/// Decodes a value of the type that `schema` describes from the front of `bytes`, and advances `bytes` past it.
pub(crate) fn take_dynamic(schema: &Schema, bytes: &mut &[u8]) -> Option<Value> {
    let mut deserializer = postcard::Deserializer::from_bytes(bytes);
    let value = schema.deserialize(&mut deserializer).ok()?;
    *bytes = deserializer.finalize().ok()?;
    Some(value)
}

/// Decodes `bytes` into a dynamically typed `Value`. `schema` describes the type that was encoded. Returns `None` if
/// the bytes are invalid, or if any remain after the value.
pub(crate) fn decode_dynamic(schema: &Schema, mut bytes: &[u8]) -> Option<Value> {
    take_dynamic(schema, &mut bytes).filter(|_| bytes.is_empty())
}

/// Deserializes a prefix of `bytes`. A panic counts as invalid input, because the bytes are untrusted and the
/// `Deserialize` implementation may be user code.
fn take<'b, T: Deserialize<'b>>(bytes: &'b [u8]) -> Option<(T, &'b [u8])> {
    catch_unwind(AssertUnwindSafe(|| postcard::take_from_bytes(bytes)))
        .ok()?
        .ok()
}
