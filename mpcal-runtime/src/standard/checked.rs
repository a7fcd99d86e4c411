//! The handles that return the reason for refusing a request: its size, or the set in `Requests(Choices, Accepted)`.

use std::sync::Arc;
use std::time::Duration;

use super::ClientHandle;
use crate::resource::{AnswerError, InputSender, SizeLimit};
use crate::value::{Data, Eval, EvalError, abridged};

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
    /// The request exceeds the node's limit on the size of requests, and was not submitted.
    #[error(
        "a request of {size} bytes is refused: the limit is {limit} bytes, unless you raise `max_message`"
    )]
    #[non_exhaustive]
    TooLarge {
        /// The size of the request's encoding in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The set of accepted requests could not be evaluated for this request, which was not submitted.
    #[error("cannot evaluate whether the request {request} is in `{accepted}`: {cause}")]
    #[non_exhaustive]
    Evaluation {
        /// The request, in TLA+ notation.
        request: String,
        /// The set of accepted requests, as the model spells it.
        accepted: &'static str,
        /// The error in the model's expression.
        cause: EvalError,
    },
    /// The model accepts the request, but the call got no reply.
    #[error(transparent)]
    Unanswered(#[from] AnswerError),
    /// The call timed out after the node had dropped a reply that it could not pair with a call. The request may have been
    /// executed.
    #[error(
        "a call timed out after the node dropped a reply that it could not pair: if requests overlap, \
         copy the field `requestId` from each request to its reply"
    )]
    AmbiguousReply,
}

type Membership<T> = dyn Fn(&T) -> Eval<bool> + Send + Sync;

/// The set of requests that a process accepts.
#[derive(Clone)]
pub(crate) struct AcceptedSet<T> {
    pub(crate) text: &'static str,
    pub(crate) contains: Arc<Membership<T>>,
}

/// The tests that a request must pass before a process can read it.
#[derive(Clone)]
pub(crate) struct RequestFilter<T> {
    pub(crate) limit: SizeLimit,
    pub(crate) accepted: Option<AcceptedSet<T>>,
}

impl<T: Data> RequestFilter<T> {
    /// Fails unless `request` is known to pass all tests.
    pub(crate) fn check(&self, request: &T) -> Result<(), RequestError> {
        if let Some((size, limit)) = self.limit.excess(request) {
            return Err(RequestError::TooLarge { size, limit });
        }

        let Some(AcceptedSet { text, contains }) = &self.accepted else {
            return Ok(());
        };
        let describe = || abridged(request);
        match contains(request) {
            Ok(true) => Ok(()),
            Ok(false) => Err(RequestError::Refused {
                request: describe(),
                accepted: text,
            }),
            Err(cause) => Err(RequestError::Evaluation {
                request: describe(),
                accepted: text,
                cause,
            }),
        }
    }
}

/// A [`ClientHandle`] that submits only the requests that the model accepts. Clones share the same queues.
#[derive(Clone)]
pub struct CheckedClient<Request: Data, Reply: Data> {
    pub(crate) client: ClientHandle<Request, Reply>,
    pub(crate) filter: RequestFilter<Request>,
}

impl<Request: Data, Reply: Data> ClientHandle<Request, Reply> {
    /// Returns a handle to the same queues that reports an oversized request as [`RequestError::TooLarge`].
    #[must_use]
    pub fn checked(&self) -> CheckedClient<Request, Reply> {
        CheckedClient {
            client: self.with_limit(SizeLimit::NONE),
            filter: RequestFilter {
                limit: self.limit,
                accepted: None,
            },
        }
    }
}

impl<Request: Data, Reply: Data> CheckedClient<Request, Reply> {
    /// Submits `request`, and waits at most `limit` for its reply.
    ///
    /// The set of accepted requests must allow any `requestId`, because the request is checked with its fresh one.
    ///
    /// # Errors
    /// Fails at once if the request is too large or not known to be accepted, and otherwise like [`ClientHandle::call`].
    ///
    /// # Cancel safety
    /// Dropping the future has the same effect as a time-out.
    pub async fn call(&self, request: Request, limit: Duration) -> Result<Reply, RequestError> {
        let call = self.client.with_fresh_id(request)?;
        self.filter.check(&call.request)?;
        self.client.call_checked(call, limit).await
    }

    /// Calls like [`call`](Self::call), but passes the `requestId` to the model unchanged. Never use an id for two
    /// different requests.
    ///
    /// # Errors
    /// Fails at once if the request is too large or not known to be accepted, and otherwise like
    /// [`ClientHandle::call_with_id`].
    ///
    /// # Cancel safety
    /// Dropping the future has the same effect as a time-out.
    pub async fn call_with_id(
        &self,
        request: Request,
        limit: Duration,
    ) -> Result<Reply, RequestError> {
        self.filter.check(&request)?;
        let call = self.client.with_chosen_id(request);
        self.client.call_checked(call, limit).await
    }

    /// Submits `request` without waiting for a reply. Waits while the queue is full.
    ///
    /// # Errors
    /// Fails if the request is too large or not known to be accepted.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the request was not submitted.
    pub async fn send(&self, request: Request) -> Result<(), RequestError> {
        let (call, _) = self.client.prepare(request);
        self.filter.check(&call.request)?;
        self.client.submit(call.request).await;
        Ok(())
    }
}

/// An [`InputSender`] that submits only the requests that the model accepts. Clones share the same queue.
#[derive(Clone)]
pub struct CheckedSender<Request: Data> {
    pub(crate) sender: InputSender<Request>,
    pub(crate) filter: RequestFilter<Request>,
}

impl<Request: Data> InputSender<Request> {
    /// Returns a sender to the same channel that reports an oversized request as [`RequestError::TooLarge`].
    #[must_use]
    pub fn checked(&self) -> CheckedSender<Request> {
        CheckedSender {
            sender: self.with_limit(SizeLimit::NONE),
            filter: RequestFilter {
                limit: self.limit,
                accepted: None,
            },
        }
    }
}

impl<Request: Data> CheckedSender<Request> {
    /// Submits `request`. Waits while the queue is full.
    ///
    /// # Errors
    /// Fails if the request is too large or not known to be accepted.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the request was not submitted.
    pub async fn send(&self, request: Request) -> Result<(), RequestError> {
        self.filter.check(&request)?;
        self.sender.send(request).await;
        Ok(())
    }
}
