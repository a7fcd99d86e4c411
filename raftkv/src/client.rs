//! The client library, which uses etcd's API, fails over between servers and applies each write at most once.
//!
//! ```no_run
//! # async fn example() -> Result<(), raftkv::client::Error> {
//! use std::time::Duration;
//! use raftkv::client::Client;
//!
//! let client = Client::connect(&["127.0.0.1:2379".parse().unwrap()], None, Duration::from_secs(5)).await?;
//! client.put("greeting", "hello").await?;
//! assert_eq!(client.get("greeting").await?.unwrap().value, "hello");
//! # Ok(())
//! # }
//! ```
//!
//! For TLS or a login, pass [`Credentials`] in place of `None`. A [`Connection`] gives access to the rest of the API.

mod connection;
mod failover;
mod members;
mod transaction;
mod watch;
mod write;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use mpcal_runtime::host::{self, Address};
use mpcal_runtime::value::Seq;
use parking_lot::Mutex;
use serde::Serialize;
use tonic::Code;

pub use self::connection::{Connection, Credentials, Token, Transport};
use self::failover::Servers;
pub use self::failover::describe;
pub use self::members::{Member, Status};
pub use self::watch::{Event, Watcher};
use self::write::Session;
use crate::etcd::api::{KeyValue, RangeRequest};
use crate::etcd::error::{NO_SPACE, TIMED_OUT, TOO_LARGE, TOO_MANY_OPERATIONS, USER_EMPTY};
use crate::model::{Action, Command, Outcome};
use crate::text;

/// An error returned by [`Client`] or [`Watcher`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// No server could be reached. The string gives the reason for each.
    #[error("no server can be reached: {0}")]
    Unreachable(String),
    /// The request timed out. The command may have been applied, or may still be applied later.
    #[error("the request timed out; the command may still be applied")]
    TimedOut,
    /// The response to an attempt was lost, and no server can tell its outcome. That happens if the servers have evicted
    /// the client's session, refuse the retry, or do not recognize retries, as etcd does not.
    #[error("a response was lost; the command may or may not have been applied")]
    Forgotten,
    /// A watch cannot continue, because the server has discarded (compacted) changes that the watch needs. The field is
    /// the last revision whose changes were discarded.
    #[error("the history up to revision {0} has been compacted; watch from a later revision")]
    Compacted(i64),
    /// The command exceeds the server's `--max-request-bytes` or `--max-txn-ops`.
    #[error("the command is too large, see the server's --max-request-bytes and --max-txn-ops")]
    TooLarge,
    /// The request had no effect, for example because the user lacks a permission or the store has reached its quota.
    #[error("{0}")]
    Refused(String),
    /// A local failure, such as a lack of random numbers.
    #[error("{0}")]
    Internal(String),
}

impl From<tonic::Status> for Error {
    fn from(status: tonic::Status) -> Self {
        let refused = |text: &str| Self::Refused(text.to_owned());
        match &status {
            status if TIMED_OUT.matches(status) => Self::TimedOut,
            status if TOO_LARGE.matches(status) || TOO_MANY_OPERATIONS.matches(status) => {
                Self::TooLarge
            }
            status if NO_SPACE.matches(status) => refused(
                "the store has reached its quota: delete keys or compact the history, and disarm the alarm",
            ),
            status if USER_EMPTY.matches(status) => refused(
                "the server requires a login: give a user, or the cluster's secret while it has no users",
            ),
            status if failover::is_unsent(status) || failover::leaves_doubt(status) => {
                Self::Unreachable(failover::describe(status))
            }
            status => refused(status.message()),
        }
    }
}

/// The value and version of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// The value of the key.
    pub value: String,
    /// The number of writes to the key since it was created, starting at 1.
    pub version: i64,
}

impl From<&KeyValue> for Entry {
    fn from(pair: &KeyValue) -> Self {
        Self {
            value: String::from_utf8_lossy(&pair.value).into_owned(),
            version: pair.version,
        }
    }
}

/// A client of a raftkv cluster. It can be shared between tasks, and can run many commands concurrently.
///
/// It fails over only to servers of the cluster that answered first. After a restore, create a new client.
pub struct Client {
    servers: Servers,
    /// The sessions that have no write in flight.
    idle: Mutex<Vec<Session>>,
    /// `true` if the last server that was asked recognizes retries.
    can_retry: AtomicBool,
    timeout: Duration,
}

impl Client {
    /// Connects to the first reachable server in `endpoints` and learns the addresses of all servers from it.
    ///
    /// `credentials` are [`Credentials`], the cluster's secret, or `None`. `timeout` applies to each command.
    ///
    /// # Errors
    /// Returns [`Error::Unreachable`] if no endpoint answers, and [`Error::Refused`] if one refuses the credentials.
    pub async fn connect(
        endpoints: &[SocketAddr],
        credentials: impl Into<Credentials>,
        timeout: Duration,
    ) -> Result<Self, Error> {
        let endpoints: Vec<_> = endpoints.iter().copied().map(Address::from).collect();
        Self::discover(&endpoints, credentials, timeout).await
    }

    /// Connects like [`connect`](Self::connect), to endpoints that may be names. A name is resolved for each connection.
    ///
    /// # Errors
    /// Fails like `connect`.
    pub async fn discover(
        endpoints: &[Address],
        credentials: impl Into<Credentials>,
        timeout: Duration,
    ) -> Result<Self, Error> {
        let mut client = Self::with_endpoints(endpoints, credentials.into(), timeout);
        members::discover(&mut client.servers, endpoints, timeout).await?;
        Ok(client)
    }

    /// Creates a client for the servers with the given ids and client addresses. Connections open on first use.
    #[must_use]
    pub fn new(
        addresses: BTreeMap<i64, SocketAddr>,
        credentials: impl Into<Credentials>,
        timeout: Duration,
    ) -> Self {
        let endpoints: Vec<_> = addresses.into_values().map(Address::from).collect();
        Self::with_endpoints(&endpoints, credentials.into(), timeout)
    }

    fn with_endpoints(endpoints: &[Address], credentials: Credentials, timeout: Duration) -> Self {
        Self {
            servers: Servers::new(endpoints, credentials),
            idle: Mutex::default(),
            can_retry: AtomicBool::new(false),
            timeout,
        }
    }

    /// Returns the value and version of `key`, or `None` if the key does not exist. The read is linearizable.
    ///
    /// The empty key, which only releases up to 0.1.5 could write, needs the permission to read all keys.
    ///
    /// # Errors
    /// Fails like [`run`](Self::run).
    pub async fn get(&self, key: &str) -> Result<Option<Entry>, Error> {
        // etcd's API cannot name the empty key, but that is the first of all keys.
        let request = &match key {
            "" => RangeRequest {
                key: transaction::UNBOUNDED,
                range_end: transaction::UNBOUNDED,
                limit: 1,
                ..RangeRequest::default()
            },
            _ => RangeRequest {
                key: key.to_owned().into(),
                ..RangeRequest::default()
            },
        };
        let range =
            |connection: Connection| async move { connection.kv().range(request.clone()).await };
        let response = self.in_time(self.read(range)).await?;

        let first = response.get_ref().kvs.first();
        Ok(first.filter(|pair| pair.key == key).map(Entry::from))
    }

    /// Writes `value` to `key` and returns the key's new version.
    ///
    /// # Errors
    /// Fails like [`run`](Self::run).
    pub async fn put(&self, key: &str, value: &str) -> Result<i64, Error> {
        let put = Action::Put {
            key: text::encode(key),
            value: text::encode(value),
            lease: 0,
        };
        let before = self.change(put).await?;
        Ok(before.map_or(0, |before| before.version) + 1)
    }

    /// Deletes `key` and returns its previous value and version, or `None` if the key did not exist.
    ///
    /// # Errors
    /// Fails like [`run`](Self::run).
    pub async fn delete(&self, key: &str) -> Result<Option<Entry>, Error> {
        let from = text::encode(key);
        let to = from.clone();
        self.change(Action::Delete { from, to }).await
    }

    /// Runs an action that changes one key, and returns the key's previous entry.
    async fn change(&self, action: Action) -> Result<Option<Entry>, Error> {
        let command = Command {
            reads: false,
            conditions: Seq::new(),
            then: Seq::from([action]),
            otherwise: Seq::new(),
        };
        let outcome = self.run(command).await?;

        let mut found = outcome.results.iter().flat_map(|found| found.values());
        Ok(found.next().map(|content| Entry {
            value: text::decode_lossy(&content.value),
            version: content.version,
        }))
    }

    /// Runs the transaction `command` and returns its outcome. It is applied at most once, even if it has to be resent.
    ///
    /// # Errors
    /// - [`Error::TooLarge`] or [`Error::Refused`] if the command had no effect.
    /// - [`Error::TimedOut`] or [`Error::Forgotten`] if a command that writes may have been applied.
    pub async fn run(&self, command: Command) -> Result<Outcome, Error> {
        let request = &transaction::request(&command)?;
        let mut actions = command.then.iter().chain(command.otherwise.iter());

        let response = if actions.all(|action| matches!(action, Action::Get { .. })) {
            let read =
                |connection: Connection| async move { connection.kv().txn(request.clone()).await };
            self.in_time(self.read(read)).await?.into_inner()
        } else {
            self.in_time(self.write(request)).await?
        };
        Ok(transaction::outcome(response))
    }

    /// Retries a call that is harmless to repeat. It has no time limit of its own.
    async fn read<T, F: Future<Output = Result<T, tonic::Status>>>(
        &self,
        call: impl Fn(Connection) -> F,
    ) -> Result<T, Error> {
        // A member whose keys have diverged refuses reads.
        let is_transient = |status: &tonic::Status, _| {
            failover::is_transient(status) || status.code() == Code::DataLoss
        };
        Ok(self.servers.first_answer(call, is_transient).await.result?)
    }

    /// Runs `command` within the client's time limit.
    async fn in_time<T>(
        &self,
        command: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        host::timeout(self.timeout, command)
            .await
            .unwrap_or_else(|_| {
                if let Some(failure) = self.servers.last_failure.lock().take() {
                    tracing::warn!("a request has timed out; the last failure was at {failure}");
                }
                Err(Error::TimedOut)
            })
    }
}
