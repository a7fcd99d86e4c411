//! Bounded FIFO channels between archetypes and the surrounding application.
//!
//! The contents of a channel are lost in a crash. An input channel implements a mapping macro whose read takes the
//! next request from the environment. An output channel implements a mapping macro whose write sends a response to the
//! environment.
//!
//! Guarantees: each value is delivered once and in order. A value leaves an archetype when its critical section
//! commits, and leaves the node once the state that it depends on is durable. A full channel applies backpressure: a
//! writing section blocks, and the application's `send` waits.

pub(in crate::resource) mod backlog;

use super::queue::Queue;
use crate::base::encoding::encoded_size;
use crate::base::error::{Error, StepResult};
use crate::host::log_warning;
use crate::txn::mapping::{Durability, MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::value::Data;

/// Creates a channel from the application to an archetype. The channel holds at most `capacity` values.
///
/// # Examples
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::{input, output};
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let (sender, mut requests) = input::<i64>(8);
/// let (mut responses, receiver) = output::<i64>(8);
///
/// sender.send(21).await;
/// commit(|section| {
///     let request = requests.read(section, &())?;
///     responses.write(section, &(), 2 * request)
/// })
/// .await
/// .unwrap();
/// assert_eq!(receiver.receive().await, 42);
/// # }
/// ```
#[must_use]
pub fn input<T: Data>(capacity: usize) -> (InputSender<T>, Input<T>) {
    let queue = Queue::new(capacity);
    let sender = InputSender {
        queue: queue.clone(),
        limit: SizeLimit::NONE,
    };
    (sender, Input(queue))
}

/// Creates a channel from an archetype to the application. The channel holds at most `capacity` values.
#[must_use]
pub fn output<T: Data>(capacity: usize) -> (Output<T>, OutputReceiver<T>) {
    let queue = Queue::new(capacity);
    (Output(queue.clone()), OutputReceiver(queue))
}

/// Creates a channel from one archetype to another. The channel holds at most `capacity` values.
#[must_use]
pub fn link<T: Data>(capacity: usize) -> (Output<T>, Input<T>) {
    let queue = Queue::new(capacity);
    (Output(queue.clone()), Input(queue))
}

/// The limit in bytes on the encoding of a request, if there is one.
#[derive(Clone, Copy)]
pub(crate) struct SizeLimit {
    pub(crate) bytes: Option<usize>,
    /// `true` if the parameter sets the limit. A default must not make a method drop a request, because programs of
    /// 0.1.3 expect it to take any size.
    pub(crate) is_explicit: bool,
}

impl SizeLimit {
    pub(crate) const NONE: Self = Self {
        bytes: None,
        is_explicit: false,
    };

    /// Returns the size of `request` and the limit, if the size exceeds it.
    pub(crate) fn excess(self, request: &impl Data) -> Option<(usize, usize)> {
        let limit = self.bytes?;
        let size = encoded_size(request)?;
        (size > limit).then_some((size, limit))
    }

    /// Returns `true` if `request` exceeds no explicit limit. Otherwise logs the refusal, which the caller cannot return.
    pub(crate) fn admits(self, request: &impl Data) -> bool {
        if !self.is_explicit {
            return true;
        }
        let Some((size, limit)) = self.excess(request) else {
            return true;
        };

        log_warning(&format!(
            "a request of {size} bytes is refused: the limit is {limit} bytes, unless you raise `max_message`; call \
             `checked` on the handle to get this as an error"
        ));
        false
    }
}

/// The application's sending end of an input channel.
///
/// The sender that a generated node provides refuses a value above its parameter's `max_message`, if set, and logs that.
/// Use [`checked`](Self::checked) to get an error instead.
pub struct InputSender<T: Data> {
    pub(super) queue: Queue<T>,
    pub(crate) limit: SizeLimit,
}

/// The archetype's receiving end of a channel. A read takes the next value, and blocks while the channel is empty.
pub struct Input<T: Data>(Queue<T>);

/// The archetype's sending end of a channel. A write appends a value, and blocks while the channel is full.
pub struct Output<T: Data>(Queue<T>);

/// The application's receiving end of an output channel.
pub struct OutputReceiver<T: Data>(Queue<T>);

macro_rules! same_channel {
    ($($name:ident)+) => {$(
        impl<T: Data> Clone for $name<T> {
            fn clone(&self) -> Self {
                Self(self.0.clone())
            }
        }
    )+};
}

same_channel!(Input Output OutputReceiver);

impl<T: Data> Clone for InputSender<T> {
    fn clone(&self) -> Self {
        self.with_limit(self.limit)
    }
}

impl<T: Data> InputSender<T> {
    /// Returns a sender to the same channel that has another limit.
    pub(crate) fn with_limit(&self, limit: SizeLimit) -> Self {
        Self {
            queue: self.queue.clone(),
            limit,
        }
    }

    /// Sends a value, waiting while the channel is full. A value that is too large is logged and dropped.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the value was not sent.
    pub async fn send(&self, value: T) {
        if self.limit.admits(&value) {
            self.queue.send(value).await;
        }
    }

    /// Returns an [`Output`] resource through which an archetype can send to the same channel.
    #[must_use]
    pub fn output(&self) -> Output<T> {
        Output(self.queue.clone())
    }

    /// Sends a value without waiting.
    ///
    /// # Errors
    /// Returns the value if it is too large or the channel is full.
    pub fn try_send(&self, value: T) -> Result<(), T> {
        if !self.limit.admits(&value) {
            return Err(value);
        }
        self.queue.try_push(value)
    }
}

#[cfg(feature = "replicas")]
impl<T: Data> Input<T> {
    /// Waits for the next value, and takes it outside a critical section.
    pub(crate) async fn take(&self) -> T {
        self.0.take().await
    }
}

impl<T: Data> OutputReceiver<T> {
    /// Receives the next value, waiting until one is available.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, no value was received.
    pub async fn receive(&self) -> T {
        self.0.take().await
    }

    /// Receives the next value without waiting. Returns `None` if the channel is empty or the value is not durable yet.
    #[must_use]
    pub fn try_receive(&self) -> Option<T> {
        self.0.try_take()
    }
}

impl<T: Data> MappingMacro for Input<T> {
    type Index = ();
    type Read = T;
    type Write = T;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<T> {
        self.0.receive(section)
    }

    fn write(&mut self, _: &mut Section, (): &(), value: T) -> StepResult<()> {
        let message = format!(
            "cannot write {} to an input channel: bind an `Output` instead",
            crate::value::abridged(&value)
        );
        Err(Error::Resource(message).into())
    }
}

/// The channel replaces a plain variable that processes only read, and that the application sets before each read.
#[diagnostic::do_not_recommend]
impl<T: Data> PlainVariable for Input<T> {}

/// The channel replaces a plain variable that processes only write.
#[diagnostic::do_not_recommend]
impl<T: Data> PlainVariable for Output<T> {}

impl<T: Data> MappingMacro for Output<T> {
    type Index = ();
    type Read = T;
    type Write = T;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<T> {
        Err(Error::Resource(
            "cannot read from an output channel: bind an `Input` instead".to_owned(),
        )
        .into())
    }

    fn write(&mut self, section: &mut Section, (): &(), value: T) -> StepResult<()> {
        self.0.deliver(section, value)
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
