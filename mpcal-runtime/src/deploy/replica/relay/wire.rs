//! The messages of the relay. Replicas of different releases exchange them, so only add variants at the end.
//!
//! A message is its length, a header and a payload. The frames of a [`Control`] connection are limited in size, so they
//! carry a stream of messages without regard to their boundaries.

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use crate::base::encoding::{decode, decode_prefix, encode_into};
use crate::resource::Control;
use crate::value::{Data, Value};

const FRAME_BYTES: usize = 60 << 10;

/// The number of unwritten bytes at which a connection stops taking messages from its queue.
const BUFFER_BYTES: usize = 1 << 20;

const LENGTH_BYTES: usize = 8;

/// The first message in each direction.
#[derive(Serialize, Deserialize)]
pub(super) struct Hello {
    /// The names of the model and of the node.
    pub(super) node: (String, String),
    pub(super) version: u64,
    /// The epoch of the run, or 0 from a follower.
    pub(super) epoch: u64,
}

/// The header of a follower's message: the id of a request, its port and its action.
pub(super) type RequestHeader = (u64, String, Action);

#[derive(Serialize, Deserialize)]
pub(super) enum Action {
    /// The end of the follower's interest in an earlier request.
    Cancel,
    /// A call with a time limit. The payload is its key and its request.
    Call(Duration),
    /// A request without a caller.
    Submit,
    /// A snapshot of these variables. For a port of events, also a subscription to the key in the payload.
    Read(Vec<String>),
}

/// The header of a leader's message: the id of the request that it answers, and its status.
pub(super) type ResponseHeader = (u64, Status);

#[derive(Serialize, Deserialize)]
pub(super) enum Status {
    /// The request has succeeded. The payload of a call is its reply.
    Done,
    /// The run has not taken the request, so the follower can repeat it at the next one.
    Closing,
    /// The run cannot take the request, for this reason.
    Refused(String),
    /// A call has timed out. The flag is `true` if a dropped reply may be the cause.
    TimedOut(bool),
    KeyInUse,
    /// The payload updates the mirror of this process.
    Snapshot(String),
    /// The payload is the next event of a subscription.
    Event,
    Lagged,
    /// The payload is a reply on this unpaired port. The message answers no request.
    Reply(String),
}

/// The form of the model's values in a payload.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Encoding {
    /// The compact form of each Rust type, between replicas with the same version.
    Typed,
    /// The form of [`Value`], which carries its structure.
    Dynamic,
}

impl Encoding {
    pub(super) fn between(own: &Hello, theirs: &Hello) -> io::Result<Self> {
        if own.node != theirs.node {
            return Err(io::Error::other("the peer is a replica of another node"));
        }
        Ok(if own.version == theirs.version {
            Self::Typed
        } else {
            Self::Dynamic
        })
    }

    pub(super) fn write<T: Data>(self, out: &mut Vec<u8>, value: &T) {
        match self {
            Self::Typed => encode_into(out, value),
            Self::Dynamic => encode_into(out, &value.to_value()),
        }
    }

    pub(super) fn read<T: Data>(self, bytes: &[u8]) -> Result<T, String> {
        let value = match self {
            Self::Typed => decode(bytes),
            Self::Dynamic => decode::<Value>(bytes).and_then(|value| T::from_value(&value).ok()),
        };
        value.ok_or_else(|| {
            "the leader and this replica run versions with different types: finish the upgrade"
                .to_owned()
        })
    }
}

/// Returns the message with `header` and the payload that `write` appends.
pub(super) fn message(header: &impl Serialize, write: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut message = Vec::with_capacity(128);
    message.extend([0; LENGTH_BYTES]);
    encode_into(&mut message, header);
    write(&mut message);

    let length = (message.len() - LENGTH_BYTES) as u64;
    message[..LENGTH_BYTES].copy_from_slice(&length.to_le_bytes());
    message
}

/// Removes the first message from `stream` if it is complete, and returns it without its length.
fn split_message(stream: &mut BytesMut) -> Option<Bytes> {
    let (length, rest) = stream.split_first_chunk::<LENGTH_BYTES>()?;
    let length = usize::try_from(u64::from_le_bytes(*length))
        .ok()
        .filter(|length| *length <= rest.len())?;
    stream.advance(LENGTH_BYTES);
    Some(stream.split_to(length).freeze())
}

/// Sends the messages in `outgoing`, and passes each received one to `deliver`, until the connection fails.
pub(super) async fn exchange<H: DeserializeOwned>(
    control: &mut Control,
    mut outgoing: mpsc::Receiver<Vec<u8>>,
    mut deliver: impl FnMut(H, Bytes) -> io::Result<()>,
) -> io::Result<Infallible> {
    let mut batch = Vec::new();
    let mut stream = BytesMut::new();
    loop {
        let frame = tokio::select! {
            biased;
            1.. = outgoing.recv_many(&mut batch, 256), if control.unwritten() < BUFFER_BYTES => None,
            frame = control.exchange() => frame?,
        };

        for frame in std::mem::take(&mut batch).concat().chunks(FRAME_BYTES) {
            control.queue(&[frame])?;
        }
        stream.unsplit(frame.unwrap_or_default());
        while let Some(message) = split_message(&mut stream) {
            let malformed = || {
                io::Error::new(
                    io::ErrorKind::InvalidData,
                    "the peer has sent a malformed message",
                )
            };
            let (header, payload) = decode_prefix(&message).ok_or_else(malformed)?;
            deliver(header, message.slice_ref(payload))?;
        }
    }
}
