//! The resources for the mapping macros `Requests` and `Replies`, and the handle through which an application calls
//! them.
//!
//! Each request travels with a correlation key. A process remembers the key of its only open call, and its next
//! reply travels with that key. A field `requestId` takes precedence.

mod pairing;
mod request_id;

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use self::pairing::Pairing;
pub(crate) use self::pairing::PairingTable;
use super::RequestError;
use crate::base::error::{Error, StepResult};
use crate::host::{self, Warnings};
use crate::resource::{AnswerError, Backlog, Client, Input, InputSender, SizeLimit, input};
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::pairing::{AMBIGUOUS, NO_KEY};
use crate::value::{Data, Value};

/// A handle that sends requests to archetypes and waits for their replies. Clones share the same queues.
///
/// Bind [`requests`](Self::requests) and [`replies`](Self::replies) to one or more processes. Each request is read by
/// one of them. The handle pairs a reply with its request in one of two ways:
///
/// * A reply with a field `requestId` answers the request with the same `requestId`. A model that works on several
///   requests at once must copy that field. The handle gives the model a fresh id, and puts the caller's id back into
///   the reply, so callers may choose any ids.
/// * Any other reply answers the process's only open call. If the process has read a request while a call was open, its
///   replies are logged and dropped until it has answered all of them. Use [`send`](Self::send) for a request that gets
///   no reply, because such a call would stay open.
///
/// A reply is delivered once its step is durable. It is dropped if no call waits for it.
///
/// The handle that a generated node provides refuses a request above its parameter's `max_message`, if set, and logs that.
/// Use [`checked`](Self::checked) to get an error with that reason instead.
///
/// # Examples
/// ```
/// use std::time::Duration;
///
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::standard::ClientHandle;
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let client = ClientHandle::<i64, i64>::new(16);
/// let (mut requests, mut replies) = (client.requests(), client.replies());
///
/// // This loop stands in for an archetype that doubles one number.
/// let server = async {
///     loop {
///         let step = commit(|section| {
///             let number = requests.read(section, &())?;
///             replies.write(section, &(), 2 * number)
///         });
///         if step.await.is_ok() {
///             break;
///         }
///         tokio::task::yield_now().await;
///     }
/// };
/// let (reply, ()) = tokio::join!(client.call(21, Duration::from_secs(60)), server);
/// assert_eq!(reply, Ok(42));
/// # }
/// ```
#[derive(Clone)]
pub struct ClientHandle<Request: Data, Reply: Data> {
    state: Arc<HandleState<Request, Reply>>,
    pub(super) limit: SizeLimit,
}

struct HandleState<Request: Data, Reply: Data> {
    client: Client<Value, (Value, Request), (Value, Reply)>,
    sender: InputSender<(Value, Request)>,
    requests: Input<(Value, Request)>,
    replies: Backlog<(Value, Reply)>,
    /// `true` if the type of the requests allows the field `requestId`.
    may_have_id: bool,
    /// `true` if the type of the replies allows that field.
    reply_may_have_id: bool,
    /// `true` if every reply has that field, so that a process need not remember the key of its request.
    is_paired_by_id: bool,
    next_key: AtomicI64,
    /// The number of dropped replies without a `requestId` that could answer several requests.
    dropped_count: Arc<AtomicU64>,
    warnings: Warnings,
    pairings: PairingTable,
    /// The way to the leader, if this is the handle of a replica's front. No process reads its own queue.
    #[cfg(feature = "replicas")]
    relay: std::sync::OnceLock<Box<dyn CallRelay<Request, Reply>>>,
}

/// The reply to a call, or an error with `true` if a dropped reply may have caused it.
pub(crate) type CallOutcome<Reply> = Result<Reply, (AnswerError, bool)>;

/// The path of a replica's calls to the handle of the leader's run.
#[cfg(feature = "replicas")]
pub(crate) trait CallRelay<Request, Reply>: Send + Sync {
    fn call(
        &self,
        key: Value,
        request: Request,
        limit: Duration,
    ) -> host::SyncFuture<'_, CallOutcome<Reply>>;

    fn submit(&self, request: Request) -> host::SyncFuture<'_, ()>;
}

/// The part of a handle that its resources use, without the type of the other direction.
trait Pairings: Send + Sync {
    /// Returns the state of `process`, or `None` if its replies do not need one.
    fn of(&self, process: &Value) -> Option<Pairing>;
}

impl<Request: Data, Reply: Data> Pairings for HandleState<Request, Reply> {
    fn of(&self, process: &Value) -> Option<Pairing> {
        (!self.is_paired_by_id).then(|| self.pairings.of(process))
    }
}

/// A resource's access to the pairing state of its process. It also keeps the handle's task running,
/// which empties the queue of replies.
struct PairingCache {
    handle: Arc<dyn Pairings>,
    cached: Option<(Value, Option<Pairing>)>,
}

impl PairingCache {
    fn of(&mut self, section: &Section) -> Option<&mut Pairing> {
        let process = section.process();
        self.cached.take_if(|(known, _)| known != process);
        let (_, pairing) = self
            .cached
            .get_or_insert_with(|| (process.clone(), self.handle.of(process)));
        pairing.as_mut()
    }
}

impl<Request: Data, Reply: Data> ClientHandle<Request, Reply> {
    /// Creates a handle whose queues each hold at most `capacity` values.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    #[must_use]
    pub fn new(capacity: usize) -> Self {
        let (sender, requests) = input(capacity);
        let (replies, receiver) = Backlog::open("the replies of a client".to_owned(), capacity);

        let reply_may_have_id = request_id::is_possible::<Reply>();
        let id_of = move |reply: &Reply| reply_may_have_id.then(|| request_id::of(reply))?;

        let dropped_count = Arc::<AtomicU64>::default();
        let counter = dropped_count.clone();
        let client = Client::observing(
            sender.clone(),
            receiver,
            move |(key, reply): &(Value, Reply)| id_of(reply).unwrap_or_else(|| key.clone()),
            move |(key, _): &(Value, Reply)| {
                if *key == AMBIGUOUS {
                    counter.fetch_add(1, Ordering::Relaxed);
                }
            },
        );

        // A random start keeps keys apart from those of other nodes and earlier runs. JSON numbers hold 53 bits.
        let first_key = host::unique().map_or(0, |random| (random >> 12) as i64) + 1;
        let state = Arc::new(HandleState {
            client,
            sender,
            requests,
            replies,
            may_have_id: request_id::is_possible::<Request>(),
            reply_may_have_id,
            is_paired_by_id: Reply::schema().is_some_and(|schema| request_id::is_required(&schema)),
            next_key: AtomicI64::new(first_key),
            dropped_count,
            warnings: Warnings::default(),
            pairings: PairingTable::default(),
            #[cfg(feature = "replicas")]
            relay: std::sync::OnceLock::new(),
        });
        Self {
            state,
            limit: SizeLimit::NONE,
        }
    }

    /// Returns a handle to the same queues that has another limit.
    pub(crate) fn with_limit(&self, limit: SizeLimit) -> Self {
        Self {
            state: self.state.clone(),
            limit,
        }
    }

    /// Returns a resource for a parameter that is mapped via `Requests`.
    #[must_use]
    pub fn requests(&self) -> RequestQueue<Request> {
        RequestQueue {
            queue: self.state.requests.clone(),
            pairing: self.pairing(),
        }
    }

    /// Returns a resource for a parameter that is mapped via `Replies`.
    #[must_use]
    pub fn replies(&self) -> ReplyQueue<Reply> {
        ReplyQueue {
            queue: self.state.replies.clone(),
            may_have_id: self.state.reply_may_have_id,
            pairing: self.pairing(),
        }
    }

    /// Submits `request`, and waits at most `limit` for its reply.
    ///
    /// The model reads the request with a fresh `requestId`, and the reply has the caller's id again.
    ///
    /// # Errors
    /// Returns [`AnswerError::TimedOut`] if no reply arrives in time, or if the leader of a replicated node changes
    /// first. The request may then still be executed.
    /// Returns [`AnswerError::KeyInUse`] if the request was not submitted because it is too large, or because a leader
    /// with another version of the model refuses it. Returns
    /// [`AnswerError::NoFreshId`] if the type of its `requestId` has no fresh values.
    ///
    /// # Cancel safety
    /// Dropping the future has the same effect as a time-out.
    pub async fn call(&self, request: Request, limit: Duration) -> Result<Reply, AnswerError> {
        self.call_unchecked(self.with_fresh_id(request)?, limit)
            .await
    }

    /// Calls like [`call`](Self::call), but passes the `requestId` to the model unchanged.
    ///
    /// Use it to retry a request under its earlier id. The handle submits the request again, and only the model can
    /// deduplicate it. The call returns the first reply with that id, even one from before a restart, so **never use
    /// an id for two different requests**.
    ///
    /// # Errors
    /// Returns [`AnswerError::TimedOut`] if no reply arrives in time. Returns [`AnswerError::KeyInUse`] if the request is
    /// too large, or if a waiting call or a different unanswered request of this handle has the same id.
    ///
    /// # Cancel safety
    /// Dropping the future has the same effect as a time-out.
    pub async fn call_with_id(
        &self,
        request: Request,
        limit: Duration,
    ) -> Result<Reply, AnswerError> {
        self.call_unchecked(self.with_chosen_id(request), limit)
            .await
    }

    async fn call_unchecked(
        &self,
        call: Call<Request>,
        limit: Duration,
    ) -> Result<Reply, AnswerError> {
        // Callers retry after `TimedOut`, whereas this variant means "not submitted".
        if !self.limit.admits(&call.request) {
            return Err(AnswerError::KeyInUse);
        }

        let outcome = self.exchange(call, limit).await;
        outcome.map_err(|(error, _)| error)
    }

    /// Makes a call for a caller that has checked the request and takes a more specific error.
    pub(super) async fn call_checked(
        &self,
        call: Call<Request>,
        limit: Duration,
    ) -> Result<Reply, RequestError> {
        let outcome = self.exchange(call, limit).await;
        outcome.map_err(|(error, is_ambiguous)| {
            if is_ambiguous {
                RequestError::AmbiguousReply
            } else {
                error.into()
            }
        })
    }

    /// Submits a request, and waits for its reply.
    async fn exchange(&self, call: Call<Request>, limit: Duration) -> CallOutcome<Reply> {
        let Call {
            key,
            request,
            replaced_id,
        } = call;

        let mut reply = cfg_select! {
            feature = "replicas" => match self.state.relay.get() {
                Some(relay) => relay.call(key, request, limit).await?,
                None => self.exchange_here(key, request, limit).await?,
            },
            _ => self.exchange_here(key, request, limit).await?,
        };
        // This changes nothing in a reply without an id.
        if let Some(id) = replaced_id.filter(|_| self.state.reply_may_have_id) {
            request_id::set(&mut reply, &id);
        }
        Ok(reply)
    }

    /// Puts a request with the correlation `key` into the handle's own queue, and waits for its reply.
    pub(crate) async fn exchange_here(
        &self,
        key: Value,
        request: Request,
        limit: Duration,
    ) -> CallOutcome<Reply> {
        let state = &self.state;
        let dropped_before = state.dropped_count.load(Ordering::Relaxed);
        let error = match state.client.call(key.clone(), (key, request), limit).await {
            Ok((_, reply)) => return Ok(reply),
            Err(error) => error,
        };

        let is_ambiguous = error == AnswerError::TimedOut
            && state.dropped_count.load(Ordering::Relaxed) > dropped_before;
        if is_ambiguous {
            state
                .warnings
                .local(&RequestError::AmbiguousReply.to_string());
        }
        Err((error, is_ambiguous))
    }

    /// Submits `request` without waiting for a reply. Waits while the queue is full. A request that is too large is
    /// logged and dropped.
    ///
    /// The model reads the request with a fresh `requestId`, if the id's type has fresh values.
    ///
    /// # Cancel safety
    /// This method is cancel safe. If the future is dropped, the request was not submitted.
    pub async fn send(&self, request: Request) {
        self.submit(self.prepare(request).0.request).await;
    }

    /// Submits `request` as it is, without a caller.
    pub(crate) async fn submit(&self, request: Request) {
        if !self.limit.admits(&request) {
            return;
        }
        #[cfg(feature = "replicas")]
        if let Some(relay) = self.state.relay.get() {
            return relay.submit(request).await;
        }
        self.state.sender.send((NO_KEY, request)).await;
    }

    /// Sends all further requests through `relay`, unless the handle already has one.
    #[cfg(feature = "replicas")]
    pub(crate) fn relay_through(&self, relay: Box<dyn CallRelay<Request, Reply>>) {
        self.state.relay.get_or_init(|| relay);
    }

    pub(crate) fn pairings(&self) -> &PairingTable {
        &self.state.pairings
    }

    fn pairing(&self) -> PairingCache {
        PairingCache {
            handle: self.state.clone(),
            cached: None,
        }
    }

    /// Returns the call for `request`, which gets a fresh id if it has one. Also returns `true` if it has kept its id.
    pub(super) fn prepare(&self, mut request: Request) -> (Call<Request>, bool) {
        let number = self.state.next_key.fetch_add(1, Ordering::Relaxed);
        let chosen = self.id_of(&request);
        let fresh = chosen
            .as_ref()
            .and_then(|chosen| request_id::replace(&mut request, chosen, number));

        let has_kept_id = chosen.is_some() && fresh.is_none();
        let call = Call {
            key: fresh.unwrap_or(Value::Int(number)),
            request,
            replaced_id: chosen,
        };
        (call, has_kept_id)
    }

    /// Returns the call for `request`. Fails if the reply to an earlier request could have the same id.
    pub(super) fn with_fresh_id(&self, request: Request) -> Result<Call<Request>, AnswerError> {
        let (call, has_kept_id) = self.prepare(request);
        if has_kept_id && self.state.reply_may_have_id {
            return Err(AnswerError::NoFreshId);
        }
        Ok(call)
    }

    /// Returns the call for `request`, whose id is its key.
    pub(super) fn with_chosen_id(&self, request: Request) -> Call<Request> {
        let fresh = || Value::Int(self.state.next_key.fetch_add(1, Ordering::Relaxed));
        Call {
            key: self.id_of(&request).unwrap_or_else(fresh),
            request,
            replaced_id: None,
        }
    }

    fn id_of(&self, request: &Request) -> Option<Value> {
        self.state.may_have_id.then(|| request_id::of(request))?
    }
}

/// A request as the process will read it, and its correlation key.
pub(super) struct Call<Request> {
    key: Value,
    pub(super) request: Request,
    /// The caller's id, which the reply gets back.
    replaced_id: Option<Value>,
}

/// The resource from which an archetype reads the requests of a [`ClientHandle`]. A read waits for a request.
pub struct RequestQueue<T: Data> {
    queue: Input<(Value, T)>,
    pairing: PairingCache,
}

impl<T: Data> MappingMacro for RequestQueue<T> {
    type Index = ();
    type Read = T;
    type Write = T;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<T> {
        let (key, request) = self.queue.read(section, &())?;
        if let Some(pairing) = self.pairing.of(section) {
            pairing.on_request(section, key)?;
        }
        Ok(request)
    }

    fn write(&mut self, _: &mut Section, (): &(), _: T) -> StepResult<()> {
        Err(
            Error::Resource("cannot write to `Requests`: write to `Replies` instead".to_owned())
                .into(),
        )
    }
}

/// The resource to which an archetype writes the replies for a [`ClientHandle`]. A write waits while the queue is full.
pub struct ReplyQueue<T: Data> {
    queue: Backlog<(Value, T)>,
    may_have_id: bool,
    pairing: PairingCache,
}

impl<T: Data> MappingMacro for ReplyQueue<T> {
    type Index = ();
    type Read = T;
    type Write = T;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<T> {
        Err(
            Error::Resource("cannot read from `Replies`: read from `Requests` instead".to_owned())
                .into(),
        )
    }

    fn write(&mut self, section: &mut Section, (): &(), reply: T) -> StepResult<()> {
        let key = match self.pairing.of(section) {
            Some(pairing) => {
                let id = self.may_have_id.then(|| request_id::of(&reply));
                pairing.on_reply(section, id.flatten())?
            }
            None => NO_KEY,
        };
        self.queue.write(section, &(), (key, reply))
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
