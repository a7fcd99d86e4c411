//! Remote procedure calls between nodes, for code that runs outside critical sections.
//!
//! Requests and responses travel through relaxed mailboxes on a channel of their own, so they have the authentication,
//! encryption and address book of the model's links, and cannot delay those links.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;

use super::mailbox::{Delivery, MailboxConfig, Mailboxes, Message};
use super::peers::Peers;
use crate::host::{self, Channels};
use crate::value::Data;

/// One node's end of a service with requests of type `Q` and responses of type `R`. Nodes have ids of type `K`.
///
/// Every node can both call and answer. A request is delivered at most once: if it or its response is lost, or if the
/// callee already has `inbox_capacity` requests waiting, the call times out. The model checker knows nothing of these
/// calls. The service stops when this value is dropped.
///
/// # Examples
/// ```
/// use std::time::Duration;
/// use mpcal_runtime::host::{Channels, Listener};
/// use mpcal_runtime::resource::{MailboxConfig, Peers, Rpc};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// let port = Channels::new(Listener::bind(([127, 0, 0, 1], 0).into()).await?);
/// let rpc = Rpc::<i64, i64, i64>::open(&port, "doubling", 1, &Peers::new(), &MailboxConfig::default())?;
/// let serve = async {
///     let (number, responder) = rpc.accept().await;
///     responder.respond(2 * number);
/// };
/// let (response, ()) = tokio::join!(rpc.call(&1, 21, Duration::from_secs(5)), serve);
/// assert_eq!(response?, 42);
/// # Ok(())
/// # }
/// ```
pub struct Rpc<K: Data, Q: Message, R: Message> {
    router: Arc<Router<K, Q, R>>,
    requests: tokio::sync::Mutex<mpsc::Receiver<(K, u64, Q)>>,
    /// The number of the next call. It starts at random, so that a late response cannot match a call of a restarted
    /// node.
    next_call: AtomicU64,
    task: AbortHandle,
}

#[derive(Clone, Serialize, Deserialize)]
enum Packet<K, Q, R> {
    Request { from: K, call: u64, request: Q },
    Response { call: u64, response: R },
}

struct Router<K: Data, Q: Message, R: Message> {
    id: K,
    mailboxes: Mailboxes<K, Packet<K, Q, R>>,
    requests: mpsc::Sender<(K, u64, Q)>,
    calls: Mutex<BTreeMap<u64, oneshot::Sender<R>>>,
}

impl<K: Data, Q: Message, R: Message> Rpc<K, Q, R> {
    /// Opens the service on the channel `name` of `port`, as the node `id`. `peers` holds the addresses of the other
    /// nodes' ports, without channels.
    ///
    /// A request or response must fit in `config.max_frame`. `config.delivery` is ignored.
    ///
    /// # Errors
    /// Fails if the port's address cannot be read, or if there is no source of randomness.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open(
        port: &Channels,
        name: &str,
        id: K,
        peers: &Peers<K>,
        config: &MailboxConfig,
    ) -> io::Result<Self> {
        let config = MailboxConfig {
            delivery: Delivery::Relaxed,
            ..config.clone()
        };
        let mailboxes = Mailboxes::builder(&config)
            .channel(port, name)
            .local([id.clone()])
            .peers(peers)
            .open()?;
        let next_call = AtomicU64::new(host::unique()?);
        let (sender, requests) = mpsc::channel(config.inbox_capacity.clamp(1, 1 << 20));
        let router = Arc::new(Router {
            id,
            mailboxes,
            requests: sender,
            calls: Mutex::default(),
        });
        let receiver = router.clone();
        let task = host::spawn(async move {
            loop {
                let packet = receiver.mailboxes.receive(&receiver.id).await;
                receiver.receive(packet);
            }
        });
        Ok(Self {
            router,
            requests: requests.into(),
            next_call,
            task,
        })
    }

    /// Sends `request` to the node `to`, which may be this one, and waits up to `limit` for the response.
    ///
    /// # Errors
    /// Fails with [`TimedOut`](io::ErrorKind::TimedOut) if no response arrives, in which case the request may have been
    /// handled. Fails at once if the request is too large or too many messages are queued for that node.
    ///
    /// # Cancel safety
    /// The request may be handled even if the future is dropped.
    pub async fn call(&self, to: &K, request: Q, limit: Duration) -> io::Result<R> {
        let call = self.next_call.fetch_add(1, Ordering::Relaxed);
        let (respond, response) = oneshot::channel();
        self.router.calls.lock().insert(call, respond);
        let _pending = PendingCall {
            calls: &self.router.calls,
            call,
        };
        if !self.router.send(
            to,
            Packet::Request {
                from: self.router.id.clone(),
                call,
                request,
            },
        ) {
            let message = format!(
                "cannot call {}: the request exceeds `max_frame`, or the outbox is full",
                crate::value::abridged(to)
            );
            return Err(io::Error::other(message));
        }
        host::timeout(limit, response)
            .await?
            .map_err(io::Error::other)
    }

    /// Waits for the next request, and returns it with the means to respond.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn accept(&self) -> (Q, Responder<R>) {
        let next = self.requests.lock().await.recv().await;
        let (from, call, request) = next.expect("the router keeps a sender");
        let router = Arc::downgrade(&self.router);
        let respond = move |response| {
            router
                .upgrade()
                .is_some_and(|router| router.send(&from, Packet::Response { call, response }))
        };
        (request, Responder(Box::new(respond)))
    }
}

impl<K: Data, Q: Message, R: Message> Drop for Rpc<K, Q, R> {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl<K: Data, Q: Message, R: Message> Router<K, Q, R> {
    fn send(&self, to: &K, packet: Packet<K, Q, R>) -> bool {
        if *to != self.id {
            return self.mailboxes.try_send(to, &packet);
        }
        self.receive(packet);
        true
    }

    fn receive(&self, packet: Packet<K, Q, R>) {
        match packet {
            Packet::Request {
                from,
                call,
                request,
            } => drop(self.requests.try_send((from, call, request))),
            Packet::Response { call, response } => {
                if let Some(respond) = self.calls.lock().remove(&call) {
                    drop(respond.send(response));
                }
            }
        }
    }
}

/// A guard that forgets a call when its caller stops waiting.
struct PendingCall<'r, R> {
    calls: &'r Mutex<BTreeMap<u64, oneshot::Sender<R>>>,
    call: u64,
}

impl<R> Drop for PendingCall<'_, R> {
    fn drop(&mut self) {
        self.calls.lock().remove(&self.call);
    }
}

/// The means to respond to one request of an [`Rpc`]. If it is dropped instead, the call times out.
pub struct Responder<R>(Box<dyn FnOnce(R) -> bool + Send + Sync>);

impl<R> Responder<R> {
    /// Sends the response. Returns `false` if it is too large, the outbox is full or the service has stopped.
    pub fn respond(self, response: R) -> bool {
        (self.0)(response)
    }
}
