//! The handles of a parameter that is mapped via `Requests(Choices, Accepted)`. They refuse all other requests.

use std::sync::Arc;
use std::time::Duration;

use super::ClientHandle;
use crate::resource::{AnswerError, InputSender};
use crate::value::opaque::readable;
use crate::value::{Data, Eval};

/// The reason why a [`CheckedClient`] or a [`CheckedSender`] failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RequestError {
    /// The model does not accept the request, which was not submitted.
    #[error("the request {request} is refused: the model accepts only `{accepted}`")]
    Refused {
        /// The request, in TLA+ notation.
        request: String,
        /// The set of accepted requests, as the model spells it.
        accepted: &'static str,
    },
    /// The model accepts the request, but the call got no reply.
    #[error(transparent)]
    Unanswered(#[from] AnswerError),
}

type Membership<T> = dyn Fn(&T) -> Eval<bool> + Send + Sync;

/// The set of requests that a process accepts.
#[derive(Clone)]
pub(crate) struct RequestFilter<T> {
    pub(crate) text: &'static str,
    pub(crate) contains: Arc<Membership<T>>,
}

impl<T: Data> RequestFilter<T> {
    /// Fails unless `request` is in the set. A request on which the test itself fails is refused too.
    pub(crate) fn check(&self, request: &T) -> Result<(), RequestError> {
        if (self.contains)(request).unwrap_or(false) {
            return Ok(());
        }

        let request = readable::with(|| request.to_value()).to_string();
        Err(RequestError::Refused {
            request,
            accepted: self.text,
        })
    }
}

/// A [`ClientHandle`] that submits only the requests that the model accepts. Clones share the same queues.
#[derive(Clone)]
pub struct CheckedClient<Request: Data, Reply: Data> {
    pub(crate) client: ClientHandle<Request, Reply>,
    pub(crate) filter: RequestFilter<Request>,
}

impl<Request: Data, Reply: Data> CheckedClient<Request, Reply> {
    /// Submits `request`, and waits at most `limit` for its reply.
    ///
    /// # Errors
    /// Fails at once if the model does not accept the request, and otherwise like [`ClientHandle::call`].
    ///
    /// # Cancel safety
    /// Dropping the future has the same effect as a time-out.
    pub async fn call(&self, request: Request, limit: Duration) -> Result<Reply, RequestError> {
        Ok(self.client.call(self.admit(request)?, limit).await?)
    }

    /// Submits `request` without waiting for a reply. Waits while the queue is full.
    ///
    /// # Errors
    /// Fails if the model does not accept the request.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the request was not submitted.
    pub async fn send(&self, request: Request) -> Result<(), RequestError> {
        self.client.send(self.admit(request)?).await;
        Ok(())
    }

    /// Checks the request as the process will read it, with its final `requestId`.
    fn admit(&self, request: Request) -> Result<Request, RequestError> {
        let (_, request) = self.client.with_key(request);
        self.filter.check(&request)?;
        Ok(request)
    }
}

/// An [`InputSender`] that submits only the requests that the model accepts. Clones share the same queue.
#[derive(Clone)]
pub struct CheckedSender<Request: Data> {
    pub(crate) sender: InputSender<Request>,
    pub(crate) filter: RequestFilter<Request>,
}

impl<Request: Data> CheckedSender<Request> {
    /// Submits `request`. Waits while the queue is full.
    ///
    /// # Errors
    /// Fails if the model does not accept the request.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the request was not submitted.
    pub async fn send(&self, request: Request) -> Result<(), RequestError> {
        self.filter.check(&request)?;
        self.sender.send(request).await;
        Ok(())
    }
}
