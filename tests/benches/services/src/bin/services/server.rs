//! One interface for generated and hand-written services.
//!
//! Both kinds take their requests from a bounded channel and reply through another, and keep their state in memory.
//! Only the service's side is timed.

use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use mpcal_runtime::resource::{Input, InputSender, Output, OutputReceiver, input, output};
use mpcal_runtime::value::{Data, Eval, Value};
use mpcal_runtime::{Archetype, Driver, Progress};
use tokio::sync::mpsc;

use crate::measurement::{Result, cpu_time};

/// The maximum number of requests that are queued at once.
pub const BATCH_SIZE: usize = 1000;

/// The period of a model's timer.
pub const TICK: Duration = Duration::from_secs(3600);

/// A request or reply of a hand-written service.
pub trait Message: Clone + 'static {
    /// Returns the message as the model has it, or `None` for a timer's tick, which is no message there.
    fn in_model(&self) -> Option<Value>;
}

/// The CPU time and the replies of a batch.
type Served<'a> = Pin<Box<dyn Future<Output = Result<(Duration, Vec<Value>)>> + 'a>>;

pub trait Server<Request> {
    /// Takes one step for each request. A tick must be alone in its batch.
    fn serve<'a>(&'a mut self, batch: &'a [Request]) -> Served<'a>;
}

pub struct Generated<A: Archetype, I: Data, O: Data> {
    driver: Driver<A>,
    requests: InputSender<I>,
    replies: OutputReceiver<O>,
}

impl<A: Archetype, I: Data, O: Data> Generated<A, I, O> {
    pub fn new(make: impl FnOnce(Input<I>, Output<O>) -> Eval<A>) -> Result<Self> {
        let (requests, reader) = input(BATCH_SIZE);
        let (writer, replies) = output(BATCH_SIZE);
        let driver = Driver::new(make(reader, writer)?);
        Ok(Self {
            driver,
            requests,
            replies,
        })
    }
}

impl<Request: Message, A: Archetype, I: Data, O: Data> Server<Request> for Generated<A, I, O> {
    fn serve<'a>(&'a mut self, batch: &'a [Request]) -> Served<'a> {
        Box::pin(async move {
            for request in batch {
                match request.in_model() {
                    Some(value) => self.requests.send(I::from_value(&value)?).await,
                    None => tokio::time::sleep(2 * TICK).await,
                }
            }

            let start = cpu_time();
            for _ in batch {
                assert_eq!(self.driver.step().await?, Progress::Committed);
            }
            let time = cpu_time() - start;

            let replies = std::iter::from_fn(|| self.replies.try_receive());
            Ok((time, replies.map(|reply| reply.to_value()).collect()))
        })
    }
}

/// A hand-written service is a closure that owns its state.
impl<Request: Message, Reply: Message, F: FnMut(Request) -> Reply> Server<Request> for F {
    fn serve<'a>(&'a mut self, batch: &'a [Request]) -> Served<'a> {
        Box::pin(async move {
            let (requests, mut reader) = mpsc::channel(BATCH_SIZE);
            let (writer, mut replies) = mpsc::channel(BATCH_SIZE);
            for request in batch {
                requests.try_send(request.clone())?;
            }

            let start = cpu_time();
            for _ in batch {
                writer.try_send(self(reader.try_recv()?))?;
            }
            let time = cpu_time() - start;

            let replies = std::iter::from_fn(|| replies.try_recv().ok());
            Ok((time, replies.filter_map(|reply| reply.in_model()).collect()))
        })
    }
}
