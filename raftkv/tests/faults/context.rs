//! The state that each client of the fault test is given.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use fastrand::Rng;
use tonic::transport::Channel;
use tonic::{Response, Status};

use crate::servers::{Endpoints, SERVERS};

/// The request timeout, after which the outcome of a request is unknown.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// The number of client ids that are reserved for each round.
pub const CLIENTS_PER_ROUND: u64 = 100;

/// A client's connections, random numbers and clock.
pub struct Context {
    /// A number that no other client has had in this run.
    pub id: u64,
    pub endpoints: Endpoints,
    pub rng: Rng,
    /// The origin of the times in all histories.
    pub start: Instant,
    /// `true` once the client should finish.
    pub stop: Arc<AtomicBool>,
}

impl Context {
    pub fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Returns a random server and the connection to it.
    pub fn random_server(&mut self) -> (usize, Channel) {
        let server = self.rng.usize(..SERVERS);
        (server, self.endpoints.channels[server].clone())
    }
}

/// Awaits a response for at most the request timeout.
pub async fn respond<T>(
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Result<T, Status> {
    let response = tokio::time::timeout(REQUEST_TIMEOUT, call).await;
    response
        .map_err(|_| Status::deadline_exceeded("no response"))?
        .map(Response::into_inner)
}
