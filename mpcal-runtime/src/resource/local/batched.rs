//! An adapter that reads several queued values at once.
//!
//! The adapter is as durable as the underlying queue. In a model, the adapter stands for a mapping macro that reads
//! with `await $variable # <<>>` and takes a non-empty prefix of the sequence, and writes by appending.
//!
//! Guarantees: a read blocks until a value is available, and then takes the available values in order, up to the limit.
//! It never waits to fill a batch. All other guarantees are those of the queue.

use crate::base::error::{Abort, StepResult};
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::Seq;

/// An adapter that reads values in batches from a queue, such as [`Input`](crate::resource::Input) or
/// [`Mailboxes`](crate::resource::Mailboxes).
///
/// Writes are passed to the queue one at a time.
///
/// # Examples
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::{input, Batched};
/// use mpcal_runtime::value::Seq;
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let (sender, requests) = input::<i64>(8);
/// for request in 1..=3 {
///     sender.send(request).await;
/// }
/// let mut batches = Batched::new(requests, 2);
/// let batch = commit(|section| batches.read(section, &())).await.unwrap();
/// assert_eq!(batch, Seq::<i64>::from([1, 2]));
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Batched<R> {
    queue: R,
    limit: usize,
}

impl<R> Batched<R> {
    /// Wraps `queue` so that a read takes up to `limit` values. A limit of 0 is treated as 1.
    #[must_use]
    pub fn new(queue: R, limit: usize) -> Self {
        Self {
            queue,
            limit: limit.max(1),
        }
    }
}

impl<R: MappingMacro> MappingMacro for Batched<R> {
    type Index = R::Index;
    type Read = Seq<R::Read>;
    type Write = R::Write;

    fn read(&mut self, section: &mut Section, index: &R::Index) -> StepResult<Seq<R::Read>> {
        let mut batch = Seq::new();
        batch.push(self.queue.read(section, index)?);
        while batch.len() < self.limit {
            match self.queue.read(section, index) {
                Ok(value) => batch.push(value),
                Err(Abort::Retry) => break,
                Err(other) => return Err(other),
            }
        }
        Ok(batch)
    }

    fn write(
        &mut self,
        section: &mut Section,
        index: &R::Index,
        value: R::Write,
    ) -> StepResult<()> {
        self.queue.write(section, index, value)
    }

    fn class(&self) -> Durability {
        self.queue.class()
    }
}
