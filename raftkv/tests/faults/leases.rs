//! Clients that grant, renew, revoke and abandon leases through random servers, and record what they observe.

pub mod check;

use std::time::Duration;

use futures_util::{StreamExt, stream};
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::lease_client::LeaseClient;
use raftkv::etcd::api::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseLeasesRequest, LeaseRevokeRequest,
    LeaseTimeToLiveRequest, PutRequest, RangeRequest,
};
use tokio::time::sleep;
use tonic::{Response, Status};

use self::check::{Observation, Outcome};
use crate::context::{Context, respond};

/// The delay between two requests of one client.
const THINK_TIME: Duration = Duration::from_millis(60);

/// A kind of request about a lease.
#[derive(Clone, Copy, Debug)]
enum Call {
    Grant,
    /// A put of a key that is attached to the lease.
    Attach,
    KeepAlive,
    Revoke,
    TimeToLive,
    Leases,
    /// A linearizable read of the attached key.
    ReadKey,
}

/// A client that holds one lease at a time.
pub struct LeaseHolder {
    context: Context,
    /// `true` if the list of all leases must be up to date. etcd answers that request from local state.
    checks_list: bool,
    lease: i64,
    /// The key of the current lease, which no earlier lease with the same ID has had.
    key: String,
    history: Vec<Observation>,
}

impl LeaseHolder {
    pub fn new(context: Context, checks_list: bool) -> Self {
        Self {
            lease: (context.id as i64 + 1) << 32,
            context,
            checks_list,
            key: String::new(),
            history: Vec::new(),
        }
    }

    /// Holds leases until the client is stopped and its last lease is gone. Returns the observations in order.
    pub async fn run(mut self) -> Vec<Observation> {
        while !self.context.is_stopped() {
            // A grant or revocation without a response may be applied at any later time, so its ID is not used again.
            if self.hold_one().await.is_none() {
                self.lease += 1;
            }
        }
        self.history
    }

    /// Follows one lease from its grant to its end. Returns `None` if the grant or the revocation has failed.
    async fn hold_one(&mut self) -> Option<()> {
        self.key = format!("leases/{}/{}", self.lease, self.history.len());
        self.call(Call::Grant).await?;
        let mut probes = vec![Call::TimeToLive];
        probes.extend(self.checks_list.then_some(Call::Leases));
        probes.extend(self.call(Call::Attach).await.map(|_| Call::ReadKey));
        let with_renewals = [&probes[..], &[Call::KeepAlive; 2]].concat();
        let mut outcome = None;
        let renewing_calls = self.context.rng.u32(..12);
        for _ in 0..renewing_calls {
            if outcome != Some(Outcome::Gone) && !self.context.is_stopped() {
                outcome = self.call_one_of(&with_renewals).await;
            }
        }
        if self.context.rng.bool() {
            self.call(Call::Revoke).await?;
        } else {
            while outcome != Some(Outcome::Gone) {
                outcome = self.call_one_of(&probes).await;
            }
        }
        // No server may still report the lease. Without these requests, the ID is granted again at once.
        for _ in 0..self.context.rng.u32(..3) {
            self.call_one_of(&with_renewals).await;
        }
        Some(())
    }

    async fn call_one_of(&mut self, calls: &[Call]) -> Option<Outcome> {
        let call = calls[self.context.rng.usize(..calls.len())];
        self.call(call).await
    }

    /// Sends a request to a random server, and records its outcome. Returns `None` if the outcome is unknown.
    async fn call(&mut self, call: Call) -> Option<Outcome> {
        // The first request after a revocation is the most likely one to find a server that lags.
        if self
            .history
            .last()
            .is_none_or(|last| last.outcome != Outcome::Revoked)
        {
            sleep(THINK_TIME).await;
        }
        let (server, channel) = self.context.random_server();
        let sent = self.context.start.elapsed();
        let outcome = match respond(self.send(call, channel)).await {
            Ok(outcome) => outcome,
            Err(status) if status.message() != "etcdserver: requested lease not found" => {
                return None;
            }
            Err(_) => Outcome::Gone,
        };
        let source = format!("{call:?} on server-{}", server + 1);
        let returned = self.context.start.elapsed();
        self.history.push(Observation {
            lease: self.lease,
            outcome,
            source,
            sent,
            returned,
        });
        Some(outcome)
    }

    async fn send(
        &mut self,
        call: Call,
        channel: tonic::transport::Channel,
    ) -> Result<Response<Outcome>, Status> {
        let mut leases = LeaseClient::new(channel.clone());
        let mut kv = KvClient::new(channel);
        let id = self.lease;
        let seconds = |ttl: i64| Duration::from_secs(ttl.unsigned_abs());
        let alive_if = |is_alive| {
            if is_alive {
                Outcome::Alive
            } else {
                Outcome::Gone
            }
        };
        Ok(match call {
            Call::Grant => {
                let grant = LeaseGrantRequest {
                    id,
                    ttl: self.context.rng.i64(1..=2),
                };
                leases
                    .lease_grant(grant)
                    .await?
                    .map(|granted| Outcome::Granted(seconds(granted.ttl)))
            }
            Call::Attach => {
                let put = PutRequest {
                    key: self.key.clone().into(),
                    lease: id,
                    ..PutRequest::default()
                };
                kv.put(put).await?.map(|_| Outcome::Alive)
            }
            Call::KeepAlive => {
                let requests =
                    stream::iter([LeaseKeepAliveRequest { id }]).chain(stream::pending());
                let response = leases
                    .lease_keep_alive(requests)
                    .await?
                    .into_inner()
                    .message()
                    .await?;
                let ttl = response
                    .ok_or_else(|| Status::unavailable("the stream has ended"))?
                    .ttl;
                Response::new(if ttl > 0 {
                    Outcome::Renewed(seconds(ttl))
                } else {
                    Outcome::Gone
                })
            }
            Call::Revoke => leases
                .lease_revoke(LeaseRevokeRequest { id })
                .await?
                .map(|_| Outcome::Revoked),
            Call::TimeToLive => {
                let response = leases
                    .lease_time_to_live(LeaseTimeToLiveRequest { id, keys: false })
                    .await?;
                response.map(|lease| alive_if(lease.granted_ttl > 0))
            }
            Call::Leases => {
                let response = leases.lease_leases(LeaseLeasesRequest {}).await?;
                response.map(|all| alive_if(all.leases.iter().any(|lease| lease.id == id)))
            }
            Call::ReadKey => {
                let range = RangeRequest {
                    key: self.key.clone().into(),
                    ..RangeRequest::default()
                };
                kv.range(range)
                    .await?
                    .map(|found| alive_if(!found.kvs.is_empty()))
            }
        })
    }
}
