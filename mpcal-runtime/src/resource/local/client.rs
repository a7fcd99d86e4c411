//! A request-response client, with which an application calls an archetype.
//!
//! The client is the application's side of an input and an output channel. It plays the model's environment, which
//! sends requests at any time and consumes the responses. The model must copy a correlation key from each request to
//! its response.
//!
//! Guarantees:
//!
//! - A response goes to the caller that waits for its key, once the state that the response depends on is durable.
//! - A call that times out is *abandoned*. Its request is withdrawn if no step has read it. Otherwise it may still
//!   be executed, and the late response is dropped.
//! - Until the late response arrives, the key may be reused only to retry the identical request. No caller therefore
//!   receives the response to a different request. The client remembers the keys of the last 65,536 abandoned calls.
//! - A retry returns the next response with its key, even if that response answers an earlier submission of the
//!   request.
//! - Time spent waiting for space in a full input channel, or for [admission], counts towards the timeout.

mod admission;

use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::hash::Hash;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use smallvec::SmallVec;
use tokio::sync::oneshot;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use self::admission::{Admission, Admitted, Held, Rank};
use super::channel::{InputSender, OutputReceiver};
use super::queue::{AnyQueue, Ticket};
use crate::host;
use crate::value::Data;

/// The maximum number of timed-out or cancelled calls that a client remembers. It remembers their keys so that a late
/// response is not mistaken for the response to another request.
const MAX_ABANDONED: usize = 1 << 16;

/// A client that sends requests to an archetype and waits for the matching responses.
///
/// Requests go into an input channel and responses come from an output channel. They are matched by a correlation key
/// of type `K`, which the model must copy from each request to its response. Clones share the same client.
///
/// A client knows only its own calls. If a response can outlive a restart, as on a durable link, choose keys that differ
/// from those of earlier runs. A call could otherwise return the response to an earlier request.
///
/// # Examples
/// ```
/// use std::time::Duration;
///
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::{input, output, Client};
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// // Requests and responses are pairs of a key and a number.
/// let (sender, mut requests) = input::<(i64, i64)>(8);
/// let (mut responses, receiver) = output::<(i64, i64)>(8);
/// let client = Client::new(sender, receiver, |response: &(i64, i64)| response.0);
///
/// // This loop stands in for an archetype that doubles one number.
/// let server = async {
///     loop {
///         let step = commit(|section| {
///             let (key, number) = requests.read(section, &())?;
///             responses.write(section, &(), (key, 2 * number))
///         });
///         if step.await.is_ok() {
///             break;
///         }
///         tokio::task::yield_now().await;
///     }
/// };
/// let (response, ()) = tokio::join!(client.call(1, (1, 21), Duration::from_secs(60)), server);
/// assert_eq!(response, Ok((1, 42)));
/// # }
/// ```
pub struct Client<K, Request: Data, Answer: Data> {
    requests: InputSender<Request>,
    state: Arc<ClientState<K, Request, Answer>>,
}

impl<K, Request: Data, Answer: Data> Clone for Client<K, Request, Answer> {
    fn clone(&self) -> Self {
        Self {
            requests: self.requests.clone(),
            state: self.state.clone(),
        }
    }
}

/// The reason why [`Client::call`] returned no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AnswerError {
    /// No response arrived before the timeout. The request may still be executed.
    #[error("timed out waiting for a response: the request may still be executed")]
    TimedOut,
    /// The request was not submitted, because its response could be confused with another response that has the same
    /// correlation key. Either another call with that key is still waiting, or a different request with that key has
    /// not been answered yet.
    ///
    /// A generated node's handle also returns this for a request that it did not submit because of its size, and logs
    /// that reason. [`ClientHandle::checked`](crate::standard::ClientHandle::checked) tells the two apart.
    #[error(
        "the request was not submitted: either it exceeds `max_message`, or its key is in use by a waiting call or by \
         a different unanswered request; shrink it or use a new key"
    )]
    KeyInUse,
    /// The function that extracts the key from a response has panicked, so the client can no longer match responses.
    #[error(
        "the key function passed to `Client::new` panicked, so responses can no longer be matched"
    )]
    KeyPanicked,
    /// The request was not submitted, because a [`ClientHandle`](crate::standard::ClientHandle) cannot make a fresh
    /// `requestId` of its type.
    #[error(
        "the request was not submitted, because `call` can replace only a `requestId` that is a 64-bit integer, a string or \
         a UUID: change its type, or give each request an id that is unique across restarts and use `call_with_id`"
    )]
    NoFreshId,
}

struct ClientState<K, Request, Answer> {
    keys: Mutex<PendingCalls<K, Request, Answer>>,
    dispatcher: Mutex<Option<AbortHandle>>,
}

impl<K, Request, Answer> Drop for ClientState<K, Request, Answer> {
    fn drop(&mut self) {
        if let Some(task) = self.dispatcher.lock().take() {
            task.abort();
        }
    }
}

/// A client's table of the requests that still await a response. Each request is stored under the key that matches a
/// response to its request.
struct PendingCalls<K, Request, Answer> {
    pending: HashMap<K, PendingKey<Request, Answer>>,
    /// The keys of calls that timed out or were cancelled, oldest first. When the list is full, the client forgets the
    /// oldest call.
    ///
    /// A key stays in the list even after its late response has arrived.
    abandoned: VecDeque<K>,
    /// The number of calls that the client has started. The count is used to give each call a unique id.
    calls: u64,
    /// `true` if the user's function that extracts the key from a response has panicked. The client can then no longer
    /// match responses to requests.
    broken: bool,
    admission: Admission,
}

/// An unanswered request, and the caller that waits for its response.
struct PendingKey<Request, Answer> {
    request: Request,
    /// The calls whose responses are still expected, oldest first. There are several if the request was retried after a
    /// timeout.
    unanswered: SmallVec<Submission, 1>,
    /// The id of the call that is waiting for the response, and the channel on which to send it the response. `None` if
    /// no call is waiting, for example after a timeout.
    caller: Option<(u64, oneshot::Sender<Answer>)>,
}

/// One call's submission of a request.
struct Submission {
    call: u64,
    started: Instant,
    deadline: Instant,
    /// The time for which the call has waited, once it has ended.
    patience: Duration,
    admitted: Option<Admitted>,
}

/// A call that has been registered.
struct Registration<Answer> {
    rank: Rank,
    response: oneshot::Receiver<Answer>,
    admission: Result<Admitted, Held>,
}

/// The call that a response answers.
enum Recipient<Answer> {
    Waiting(oneshot::Sender<Answer>),
    Abandoned,
    Unknown,
}

impl<K: Eq + Hash + Clone, Request: PartialEq + Clone, Answer> PendingCalls<K, Request, Answer> {
    /// Registers a call that lasts from `started` to `deadline`.
    fn register(
        &mut self,
        key: &K,
        request: &Request,
        started: Instant,
        deadline: Instant,
    ) -> Result<Registration<Answer>, AnswerError> {
        if self.broken {
            return Err(AnswerError::KeyPanicked);
        }
        let pending = match self.pending.entry(key.clone()) {
            Entry::Vacant(vacant) => vacant.insert(PendingKey {
                request: request.clone(),
                unanswered: SmallVec::new(),
                caller: None,
            }),
            Entry::Occupied(pending) => {
                let pending = pending.into_mut();
                if pending.caller.is_some() || pending.request != *request {
                    return Err(AnswerError::KeyInUse);
                }
                pending
            }
        };

        self.calls += 1;
        let rank = (deadline, self.calls);
        let admission = self.admission.admit(rank, started);
        let (sender, response) = oneshot::channel();
        pending.caller = Some((self.calls, sender));
        pending.unanswered.push(Submission {
            call: self.calls,
            started,
            deadline,
            patience: Duration::ZERO,
            admitted: admission.as_ref().ok().copied(),
        });
        Ok(Registration {
            rank,
            response,
            admission,
        })
    }

    /// Counts one request with the correlation key `key` as answered, and returns the recipient of the response.
    fn on_answer(&mut self, key: K) -> Recipient<Answer> {
        let Entry::Occupied(mut entry) = self.pending.entry(key) else {
            return Recipient::Unknown;
        };

        let pending = entry.get_mut();
        let caller = pending.caller.take();
        let oldest = pending.unanswered.remove(0);
        let is_timely = caller
            .as_ref()
            .is_some_and(|(call, _)| *call == oldest.call);
        match oldest.admitted {
            Some(call) if is_timely => {
                self.admission
                    .on_response(call, oldest.started, oldest.deadline)
            }
            Some(call) => self.admission.on_late_response(call, oldest.patience),
            None => {}
        }

        if let Some(retry) = pending.unanswered.last_mut().filter(|_| caller.is_some()) {
            retry.patience = oldest.patience;
        }
        if pending.unanswered.is_empty() {
            entry.remove();
        }
        caller.map_or(Recipient::Abandoned, |(_, sender)| {
            Recipient::Waiting(sender)
        })
    }

    /// Cleans up after a caller has stopped waiting for its response, for example after a timeout. `call` is the id of
    /// that call, and `key` is its correlation key.
    ///
    /// `submitted` is `true` if the call's request has been sent and not withdrawn. A response is then still
    /// expected, so the key stays in use.
    fn cancel(&mut self, key: &K, call: u64, submitted: bool) {
        let Some(pending) = self.pending.get_mut(key) else {
            return;
        };
        let was_waiting = pending.caller.take_if(|(id, _)| *id == call).is_some();
        let Some(at) = pending.unanswered.iter().rposition(|it| it.call == call) else {
            return;
        };

        let own = &mut pending.unanswered[at];
        if was_waiting {
            own.patience = host::now() - own.started;
        }
        if !submitted && let Some(admitted) = pending.unanswered.remove(at).admitted {
            self.admission.on_end(admitted);
        }
        if pending.unanswered.is_empty() {
            self.pending.remove(key);
            return;
        }
        self.abandoned.push_back(key.clone());
        if self.abandoned.len() > MAX_ABANDONED {
            self.forget_oldest();
        }
    }

    fn forget_oldest(&mut self) {
        let Some(oldest) = self.abandoned.pop_front() else {
            return;
        };
        if self
            .pending
            .get(&oldest)
            .is_some_and(|pending| pending.caller.is_none())
        {
            self.pending.remove(&oldest);
        }
    }
}

impl<K: Eq + Hash + Clone + Send + 'static, Request: Data, Answer: Data>
    Client<K, Request, Answer>
{
    /// Creates a client from two channels. `key` extracts the correlation key from a response.
    ///
    /// Responses that no caller is waiting for are dropped.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn new(
        requests: InputSender<Request>,
        answers: OutputReceiver<Answer>,
        key: impl Fn(&Answer) -> K + Send + 'static,
    ) -> Self {
        Self::observing(requests, answers, key, |_| {})
    }

    /// Creates a client that calls `on_unmatched` with each response that answers no known request.
    pub(crate) fn observing(
        requests: InputSender<Request>,
        answers: OutputReceiver<Answer>,
        key: impl Fn(&Answer) -> K + Send + 'static,
        on_unmatched: impl Fn(&Answer) + Send + 'static,
    ) -> Self {
        let keys = PendingCalls {
            pending: HashMap::new(),
            abandoned: VecDeque::new(),
            calls: 0,
            broken: false,
            admission: Admission::default(),
        };
        let state = Arc::new(ClientState {
            keys: Mutex::new(keys),
            dispatcher: Mutex::new(None),
        });
        let weak = Arc::downgrade(&state);
        let dispatcher = host::step_pool::after_turns(Box::pin(async move {
            loop {
                // Without this, a stream of responses could keep one poll from ending.
                tokio::task::coop::consume_budget().await;
                let answer = answers.receive().await;
                let Some(state) = weak.upgrade() else { return };
                let Ok(key) = catch_unwind(AssertUnwindSafe(|| key(&answer))) else {
                    let mut keys = state.keys.lock();
                    keys.broken = true;
                    // Dropping the response channels fails every waiting call.
                    return keys.pending.clear();
                };

                let recipient = state.keys.lock().on_answer(key);
                match recipient {
                    // The caller may have just stopped waiting, in which case the response is dropped.
                    Recipient::Waiting(caller) => drop(caller.send(answer)),
                    Recipient::Abandoned => {}
                    Recipient::Unknown => on_unmatched(&answer),
                }
            }
        }));
        *state.dispatcher.lock() = Some(host::spawn_boxed(dispatcher));
        Self { requests, state }
    }

    /// Submits a request, and waits at most `limit` for the response with the given key.
    ///
    /// # Errors
    /// Returns an [`AnswerError`] if the call times out, the key is in use, or the key function has panicked.
    ///
    /// # Cancel safety
    /// Dropping the future abandons the call. Either the request is never executed, or it is executed and its response
    /// is dropped. Until that response arrives, only an identical request may reuse the key.
    pub async fn call(
        &self,
        key: K,
        request: Request,
        limit: Duration,
    ) -> Result<Answer, AnswerError> {
        if !self.requests.limit.admits(&request) {
            return Err(AnswerError::KeyInUse);
        }

        let started = host::now();
        let deadline = host::later(started, limit);
        let keys = &self.state.keys;
        let call = keys.lock().register(&key, &request, started, deadline)?;
        let queue = &self.requests.queue.erased;
        let mut guard = CallGuard {
            state: &self.state,
            queue,
            key: Some(key),
            rank: call.rank,
            ticket: None,
        };

        let mut response = call.response;
        let submit = async {
            if let Err(held) = call.admission {
                Box::pin(guard.wait_for_admission(held)).await;
            }
            guard.ticket = Some(queue.push_withdrawable(&mut Some(request)).await);
        };

        // A retry may get the response to an earlier call before it is submitted.
        let exchange = async {
            tokio::select! {
                biased;
                () = submit => response.await,
                answer = &mut response => answer,
            }
        };
        match host::timeout_at(deadline, exchange).await {
            Ok(Ok(answer)) => {
                guard.key.take_if(|_| guard.ticket.is_some());
                Ok(answer)
            }
            Ok(Err(_)) => Err(AnswerError::KeyPanicked),
            Err(_) => Err(AnswerError::TimedOut),
        }
    }
}

/// A guard that cleans up after a client's call, even if the call times out or is cancelled. Dropping the guard tells
/// `PendingCalls` that the caller has stopped waiting.
struct CallGuard<'w, K: Eq + Hash + Clone, Request: PartialEq + Clone, Answer> {
    state: &'w ClientState<K, Request, Answer>,
    queue: &'w AnyQueue,
    /// The key, until the call is answered.
    key: Option<K>,
    rank: Rank,
    /// The request's place in `queue`, once it has been submitted.
    ticket: Option<Ticket>,
}

impl<K: Eq + Hash + Clone, Request: PartialEq + Clone, Answer> CallGuard<'_, K, Request, Answer> {
    async fn wait_for_admission(&mut self, mut held: Held) {
        let admitted = loop {
            match host::timeout(held.interval, &mut held.admission).await {
                Ok(admitted) => break admitted.ok(),
                Err(_) => self.state.keys.lock().admission.check_silence(host::now()),
            }
        };

        let mut keys = self.state.keys.lock();
        let (_, call) = self.rank;
        let pending = self.key.as_ref().and_then(|key| keys.pending.get_mut(key));
        let latest = pending.and_then(|pending| pending.unanswered.last_mut());
        if let Some(own) = latest.filter(|latest| latest.call == call) {
            own.admitted = admitted;
        }
    }
}

impl<K: Eq + Hash + Clone, Request: PartialEq + Clone, Answer> Drop
    for CallGuard<'_, K, Request, Answer>
{
    fn drop(&mut self) {
        let Some(key) = &self.key else { return };
        let is_submitted = self
            .ticket
            .is_some_and(|ticket| !self.queue.withdraw(ticket));

        let (_, call) = self.rank;
        let mut keys = self.state.keys.lock();
        keys.admission.cancel(self.rank);
        keys.cancel(key, call, is_submitted);
    }
}
