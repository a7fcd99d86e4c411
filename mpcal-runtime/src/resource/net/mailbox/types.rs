//! The operations that depend on the types of a set of mailboxes.
//!
//! The rest of the mailboxes is compiled once, and calls these. A message is passed in a *slot*, which is an `Option` of
//! its type.

use std::any::{Any, type_name};

use super::index::AnyIndex;
use super::payload::Encoder;
use super::{Message, wire};
use crate::base::encoding::{encode_exact, encoded_size};
use crate::resource::local::queue::{NewBuffer, message_in, new_buffer};
use crate::value::generated::probe_schema;
use crate::value::{Data, Schema, Value};

/// A function that receives the slot of a decoded message.
type Continuation<'f> = &'f mut dyn FnMut(&mut dyn Any);

/// The functions for one index type and one message type. Those that convert fail for a value of another type.
#[derive(Clone, Copy)]
pub(crate) struct MailboxTypes {
    pub(crate) index_from_value: fn(&Value) -> Option<AnyIndex>,
    pub(super) decode_index: fn(&[u8]) -> Option<AnyIndex>,
    pub(super) message_name: &'static str,
    pub(super) schema: fn() -> Option<Schema>,
    pub(super) new_buffer: NewBuffer,
    /// Decodes a message on the stack, and passes its slot on.
    pub(super) decode: fn(&[u8], Continuation<'_>) -> Option<()>,
    pub(super) decode_boxed: fn(&[u8]) -> Option<Box<dyn Any + Send>>,
    pub(super) encode: fn(&dyn Any) -> Vec<u8>,
}

impl MailboxTypes {
    pub(crate) fn of<K: Data, M: Message>() -> Self {
        Self {
            index_from_value: |value| Some(AnyIndex::new(K::from_value(value).ok()?)),
            decode_index: |bytes| Some(AnyIndex::new(wire::decode::<K>(bytes)?)),
            message_name: type_name::<M>(),
            schema: probe_schema::<M>,
            new_buffer: new_buffer::<M>,
            decode: |bytes, then| {
                then(&mut Some(wire::decode::<M>(bytes)?));
                Some(())
            },
            decode_boxed: |bytes| Some(Box::new(Some(wire::decode::<M>(bytes)?))),
            encode: |slot| wire::encode(message_in::<M>(slot)),
        }
    }
}

/// A function that converts the message in a slot, for an operator to read.
#[derive(Clone, Copy)]
pub(crate) struct ToValue(pub(super) fn(&dyn Any) -> Value);

impl ToValue {
    pub(crate) fn of<M: Data>() -> Self {
        Self(|slot| message_in::<M>(slot).to_value())
    }
}

/// The slot of a message that a critical section sends.
pub(super) trait Outgoing: Any {
    /// Serializes the message, or returns `None` as soon as the encoding exceeds `limit` bytes.
    fn encode_bounded(&self, limit: usize) -> Option<Vec<u8>>;

    fn encoded_size(&self) -> Option<usize>;

    /// Moves the message into a closure that serializes it later.
    fn take_encoder(&mut self) -> Encoder;
}

impl<M: Message> Outgoing for Option<M> {
    fn encode_bounded(&self, limit: usize) -> Option<Vec<u8>> {
        wire::encode_bounded(self.as_ref()?, limit)
    }

    fn encoded_size(&self) -> Option<usize> {
        encoded_size(self.as_ref()?)
    }

    fn take_encoder(&mut self) -> Encoder {
        let message = self.take();
        Box::new(move || encode_exact(&message?))
    }
}
