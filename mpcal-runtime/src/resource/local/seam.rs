//! A typed channel between two models that were checked separately.
//!
//! A *seam* is an assume-guarantee interface: a TLA+ module that defines which messages each model may send to the
//! other. Each direction of a seam has one mapping macro for sending and one for receiving, and the two ends of this
//! channel implement them. The durability class of the sending end is `External` (a send cannot be undone), and that of
//! the receiving end is `Volatile` (lost in a crash).
//!
//! The guarantees are those of a [`link`], which are stronger than a seam requires. Each model has its own Rust types
//! for the messages, so each value is converted when it is read. A value that the receiving model's type cannot
//! represent is an error in the reading critical section.
//!
//! The type of each end includes a hash of the seam's module and direction. Generated code accepts only ends with the
//! hash that its model was checked against.

use std::marker::PhantomData;

use super::channel::{Input, Output, link};
use crate::base::error::{Error, StepResult};
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::Data;

/// Creates a channel between two separately checked models. The channel holds at most `capacity` values.
///
/// A *seam* is a TLA+ module that specifies which messages the two models may send to each other. `SEAM` is a hash that
/// identifies the seam. Passing the channel's ends to the models compiles only if both were built with that seam.
#[must_use]
pub fn seam<const SEAM: u64, S: Data, H: Data>(
    capacity: usize,
) -> (Says<SEAM, S>, Hears<SEAM, S, H>) {
    let (output, input) = link(capacity);
    (
        Says(output),
        Hears {
            input,
            received: PhantomData,
        },
    )
}

/// The sending end of a channel between two separately checked models. Created by [`seam`]. `S` is the sending model's
/// message type.
#[derive(Clone)]
pub struct Says<const SEAM: u64, S: Data>(Output<S>);

/// The receiving end of a channel between two separately checked models. Created by [`seam`].
///
/// Each model has its own Rust type for the messages. A read converts a message from the sending model's type `S` to
/// the receiving model's type `H`.
#[derive(Clone)]
pub struct Hears<const SEAM: u64, S: Data, H: Data> {
    input: Input<S>,
    received: PhantomData<fn() -> H>,
}

impl<const SEAM: u64, S: Data> MappingMacro for Says<SEAM, S> {
    type Index = ();
    type Read = S;
    type Write = S;

    fn read(&mut self, section: &mut Section, index: &()) -> StepResult<S> {
        self.0.read(section, index)
    }

    fn write(&mut self, section: &mut Section, index: &(), value: S) -> StepResult<()> {
        self.0.write(section, index, value)
    }

    fn class(&self) -> Durability {
        self.0.class()
    }
}

impl<const SEAM: u64, S: Data, H: Data> MappingMacro for Hears<SEAM, S, H> {
    type Index = ();
    type Read = H;
    type Write = H;

    fn read(&mut self, section: &mut Section, index: &()) -> StepResult<H> {
        Ok(H::from_value(&self.input.read(section, index)?.to_value())?)
    }

    fn write(&mut self, _: &mut Section, (): &(), value: H) -> StepResult<()> {
        let message = format!(
            "cannot write {} to the receiving end of a seam: it is read-only",
            crate::value::abridged(&value)
        );
        Err(Error::Resource(message).into())
    }
}
