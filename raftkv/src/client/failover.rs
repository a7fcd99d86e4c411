//! The servers that a client knows, and the retries across them.
//!
//! A call goes to the server that answered last. If that server fails or stays silent, the call also goes to the next
//! one. Earlier attempts stay in flight, so a call that is merely slow still completes.

use std::error::Error as _;
use std::sync::atomic::{AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use mpcal_runtime::host::{self, Address};
use parking_lot::Mutex;
use tonic::{Code, Status};

use super::{Connection, Credentials};
use crate::etcd::api::extension::IdentifyRequest;
use crate::etcd::api::extension::raftkv_client::RaftkvClient;
use crate::etcd::api::maintenance_client::MaintenanceClient;
use crate::etcd::api::{StatusRequest, StatusResponse};
use crate::etcd::error::{INVALID_TOKEN, NOT_FOR_LEARNER, TOO_MANY_REQUESTS, USER_EMPTY};

/// The silence after which a call also goes to the next server. It doubles with each further attempt.
const FIRST_PATIENCE: Duration = Duration::from_millis(400);
/// The limit of that doubling.
const MAX_PATIENCE: Duration = Duration::from_secs(2);
/// The pause after each server has had an attempt.
pub(super) const ROUND_PAUSE: Duration = Duration::from_millis(50);

/// The servers of one cluster.
pub(super) struct Servers {
    credentials: Credentials,
    /// The addresses that the caller has given. The other servers were discovered.
    endpoints: Vec<Address>,
    all: Vec<Server>,
    /// The index of the server that gets the first attempt.
    preferred: AtomicUsize,
    /// The id of the cluster that answered first, or 0.
    cluster: AtomicU64,
    /// The greatest applied index that a server has reported.
    seen: AtomicI64,
    /// The last transient failure, which explains a timeout.
    pub last_failure: Mutex<Option<String>>,
}

struct Server {
    address: Address,
    /// The connection, if the server is known to belong to the cluster. The lock makes concurrent calls share a login.
    connection: tokio::sync::Mutex<Option<Connection>>,
}

/// The first result of a call that was not a transient failure.
pub(super) struct Answer<T> {
    pub result: Result<T, Status>,
    /// The index of the server that gave it.
    pub server: usize,
    /// `true` if another attempt may have taken effect, or still may.
    pub is_in_doubt: bool,
}

impl Servers {
    pub(super) fn new(endpoints: &[Address], credentials: Credentials) -> Self {
        let mut servers = Self {
            credentials,
            endpoints: endpoints.to_vec(),
            all: Vec::new(),
            preferred: AtomicUsize::new(0),
            cluster: AtomicU64::new(0),
            seen: AtomicI64::new(0),
            last_failure: Mutex::default(),
        };
        for endpoint in endpoints {
            servers.add(endpoint);
        }
        servers
    }

    /// Adds a server unless it is known, and returns its index.
    pub(super) fn add(&mut self, address: &Address) -> usize {
        let known = self.all.iter().position(|it| it.address == *address);
        known.unwrap_or_else(|| {
            self.all.push(Server {
                address: address.clone(),
                connection: tokio::sync::Mutex::default(),
            });
            self.all.len() - 1
        })
    }

    /// Sends the first attempt of later calls to `server`, counted modulo the number of servers.
    pub(super) fn prefer(&self, server: usize) {
        self.preferred.store(server, Ordering::Relaxed);
    }

    /// Returns an index up to which the log is known to be committed, or 0 before the first response.
    pub(super) fn seen(&self) -> i64 {
        self.seen.load(Ordering::Relaxed)
    }

    pub(super) fn observe(&self, applied_index: i64) {
        self.seen.fetch_max(applied_index, Ordering::Relaxed);
    }

    /// Queries a server's status. Fails if the server belongs to another cluster.
    pub(super) async fn status(&self, connection: Connection) -> Result<StatusResponse, Status> {
        let mut client = MaintenanceClient::new(connection.transport());
        let status = client.status(StatusRequest {}).await?.into_inner();
        self.check_cluster(status.header.unwrap_or_default().cluster_id)?;
        Ok(status)
    }

    /// Fails unless `theirs` is the id of the cluster that answered first.
    fn check_cluster(&self, theirs: u64) -> Result<(), Status> {
        let first =
            (self.cluster).compare_exchange(0, theirs, Ordering::Relaxed, Ordering::Relaxed);
        if let Err(ours) = first
            && ours != theirs
        {
            return Err(Status::unavailable(format!(
                "the server belongs to cluster {theirs:x}, not {ours:x}"
            )));
        }
        Ok(())
    }

    /// Opens a connection to `address`, and checks that it leads to this cluster.
    pub(super) async fn open(&self, address: &Address) -> Result<Connection, Status> {
        let anonymous = Connection::anonymous(address, &self.credentials)?;

        // A discovered address, such as an advertised `localhost`, may lead to another cluster, which must not get the
        // password.
        if self.credentials.has_login() && !self.endpoints.contains(address) {
            let mut client = RaftkvClient::new(anonymous.transport());
            match client.identify(IdentifyRequest {}).await {
                Ok(response) => self.check_cluster(response.into_inner().cluster_id)?,
                Err(status) if status.code() == Code::Unimplemented => {
                    return Err(Status::unavailable(
                        "the server does not name its cluster before a login: add it to the endpoints",
                    ));
                }
                Err(status) => return Err(status),
            }
        }

        let connection = anonymous.log_in(&self.credentials).await?;
        self.status(connection.clone()).await?;
        Ok(connection)
    }

    /// Returns the connection to `server`, and opens it if necessary.
    pub(super) async fn connection(&self, server: usize) -> Result<Connection, Status> {
        let server = &self.all[server];
        let mut cached = server.connection.lock().await;
        if let Some(connection) = &*cached {
            return Ok(connection.clone());
        }

        let connection = self.open(&server.address).await?;
        Ok(cached.insert(connection).clone())
    }

    /// Repeats `call` until an attempt succeeds or fails with a status for which `is_transient` is `false`. It has no
    /// time limit of its own.
    pub(super) async fn first_answer<T, F: Future<Output = Result<T, Status>>>(
        &self,
        call: impl Fn(Connection) -> F,
        is_transient: impl Fn(&Status, bool) -> bool,
    ) -> Answer<T> {
        let count = self.all.len();
        if count == 0 {
            return Answer {
                result: Err(Status::invalid_argument("the client knows no server")),
                server: 0,
                is_in_doubt: false,
            };
        }

        // The number of attempts that may take effect.
        let in_doubt = &AtomicUsize::new(0);
        let first = self.preferred.load(Ordering::Relaxed);
        let call = &call;
        let attempt = |number: usize| async move {
            if number > 0 && number.is_multiple_of(count) {
                host::sleep(ROUND_PAUSE).await;
            }
            let server = (first + number) % count;
            (server, self.attempt(server, call, in_doubt).await)
        };

        let mut attempts = FuturesUnordered::new();
        let mut patience = FIRST_PATIENCE;
        let mut number = 0;
        loop {
            attempts.push(attempt(number));
            number += 1;

            let has_room = attempts.len() <= count;
            let (server, result) = tokio::select! {
                biased;
                Some(ended) = attempts.next() => ended,
                () = host::sleep(patience), if has_room => {
                    patience = MAX_PATIENCE.min(2 * patience);
                    continue;
                }
            };

            let is_in_doubt = in_doubt.load(Ordering::Relaxed) > 0;
            match result {
                Err(status) if is_transient(&status, is_in_doubt) => self.record(server, &status),
                result => {
                    self.prefer(server);
                    return Answer {
                        result,
                        server,
                        is_in_doubt,
                    };
                }
            }
        }
    }

    /// Runs `call` on `server`, and counts it in `in_doubt` from when it is sent until its fate is known.
    pub(super) async fn attempt<T, F: Future<Output = Result<T, Status>>>(
        &self,
        server: usize,
        call: impl Fn(Connection) -> F,
        in_doubt: &AtomicUsize,
    ) -> Result<T, Status> {
        let connection = self.connection(server).await?;

        in_doubt.fetch_add(1, Ordering::Relaxed);
        let result = call(connection).await;
        if !result.as_ref().is_err_and(leaves_doubt) {
            in_doubt.fetch_sub(1, Ordering::Relaxed);
        }

        // The server has begun to require the login that it declined when the connection was opened.
        let needs_login =
            |status: &Status| USER_EMPTY.matches(status) && self.credentials.has_login();
        match result {
            Err(status) if needs_login(&status) => Err(INVALID_TOKEN.into()),
            result => result,
        }
    }

    /// Remembers a transient failure. The next call to `server` starts afresh if its login has expired or its socket has
    /// failed, because the address may now belong to another server.
    pub(super) fn record(&self, server: usize, status: &Status) {
        let server = &self.all[server];
        *self.last_failure.lock() = Some(format!("{}: {}", server.address, describe(status)));

        let is_spent = status.code() == Code::Unauthenticated || status.source().is_some();
        if is_spent && let Ok(mut connection) = server.connection.try_lock() {
            *connection = None;
        }
    }
}

/// Returns `true` if a call that failed with `status` may still have taken effect.
pub(super) fn leaves_doubt(status: &Status) -> bool {
    let is_indefinite = matches!(
        status.code(),
        Code::Unavailable | Code::Unknown | Code::Cancelled | Code::DeadlineExceeded
    );
    let is_from_transport = status.source().is_some();
    (is_indefinite || is_from_transport) && !is_unsent(status)
}

/// Returns `true` if `status` reports that no socket could be opened.
pub(super) fn is_unsent(status: &Status) -> bool {
    std::iter::successors(status.source(), |&error| error.source())
        .any(|error| error.is::<tonic::ConnectError>())
}

/// Returns `true` if another server, or the same one later, may accept a call that failed with `status`.
pub(super) fn is_transient(status: &Status) -> bool {
    leaves_doubt(status)
        || is_unsent(status)
        || status.code() == Code::Unauthenticated
        || TOO_MANY_REQUESTS.matches(status)
        || NOT_FOR_LEARNER.matches(status)
}

/// Returns the server's message, or the root cause of a failure of the transport.
#[must_use]
pub fn describe(status: &Status) -> String {
    match std::iter::successors(status.source(), |&error| error.source()).last() {
        Some(cause) if is_unsent(status) => cause.to_string(),
        Some(cause) => {
            format!("{cause}; check that it serves etcd's API, and whether it needs TLS")
        }
        None => status.message().to_owned(),
    }
}
