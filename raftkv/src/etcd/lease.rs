//! etcd's Lease service. Grants, renewals and revocations are replicated commands, like all other writes.

use std::pin::Pin;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use mpcal_runtime::host;
use tonic::{Request, Response, Status, Streaming};

use super::api::{
    lease_server, LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseLeasesRequest, LeaseLeasesResponse, LeaseRevokeRequest, LeaseRevokeResponse, LeaseStatus,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
};
use super::error::{TIMED_OUT, TTL_TOO_LARGE};
use super::kv::succeeded;
use super::EtcdService;
use crate::raft::{Action, Failure, Lease};
use crate::state;

/// The minimum time to live (TTL) of a lease, in seconds. A shorter requested TTL is raised to this value, so that a
/// lease lasts longer than a leader election takes.
const MIN_TTL: i64 = 2;
/// The maximum TTL of a lease, in seconds, as in etcd.
const MAX_TTL: i64 = 9_000_000_000;
/// The time that a lookup of a lease waits for that lease to be replicated to this server. The wait is needed because a
/// follower normally lags the leader by one heartbeat.
const REPLICATION_TIMEOUT: Duration = Duration::from_millis(500);

#[tonic::async_trait]
impl lease_server::Lease for EtcdService {
    type LeaseKeepAliveStream = Pin<Box<dyn Stream<Item = Result<LeaseKeepAliveResponse, Status>> + Send>>;

    async fn lease_grant(&self, request: Request<LeaseGrantRequest>) -> Result<Response<LeaseGrantResponse>, Status> {
        let LeaseGrantRequest { ttl, id } = request.into_inner();
        if ttl > MAX_TTL {
            return Err(TTL_TOO_LARGE.into());
        }
        let ttl = ttl.max(MIN_TTL);
        let id = match id {
            0 => (host::unique()? >> 1).max(1) as i64,
            id => id,
        };
        let outcome = succeeded(self.run(Action::Grant { lease: id, ttl }).await?)?;
        let header = Some(self.header(outcome.revision));
        Ok(Response::new(LeaseGrantResponse { header, id, ttl, error: String::new() }))
    }

    async fn lease_revoke(
        &self,
        request: Request<LeaseRevokeRequest>,
    ) -> Result<Response<LeaseRevokeResponse>, Status> {
        let outcome = succeeded(self.run(Action::Revoke { lease: request.into_inner().id }).await?)?;
        Ok(Response::new(LeaseRevokeResponse { header: Some(self.header(outcome.revision)) }))
    }

    async fn lease_keep_alive(
        &self,
        request: Request<Streaming<LeaseKeepAliveRequest>>,
    ) -> Result<Response<Self::LeaseKeepAliveStream>, Status> {
        let service = self.clone();
        let responses = request.into_inner().then(move |request| {
            let service = service.clone();
            async move { service.renew(request?.id).await }
        });
        Ok(Response::new(Box::pin(responses)))
    }

    async fn lease_time_to_live(
        &self,
        request: Request<LeaseTimeToLiveRequest>,
    ) -> Result<Response<LeaseTimeToLiveResponse>, Status> {
        let LeaseTimeToLiveRequest { id, keys } = request.into_inner();
        let header = Some(self.header(state::revision(&self.linearizable_store().await?)));
        let response = match self.lease(id).await {
            Some(lease) => LeaseTimeToLiveResponse {
                header,
                id,
                ttl: self.clocks.remaining(id, lease.ttl).as_secs() as i64,
                granted_ttl: lease.ttl,
                keys: lease.keys.iter().filter(|_| keys).map(|key| (**key).clone()).collect(),
            },
            None => LeaseTimeToLiveResponse { header, id, ttl: -1, ..LeaseTimeToLiveResponse::default() },
        };
        Ok(Response::new(response))
    }

    async fn lease_leases(&self, _: Request<LeaseLeasesRequest>) -> Result<Response<LeaseLeasesResponse>, Status> {
        let store = self.linearizable_store().await?;
        let header = Some(self.header(state::revision(&store)));
        let leases = store.leases.keys().map(|id| LeaseStatus { id }).collect();
        Ok(Response::new(LeaseLeasesResponse { header, leases }))
    }
}

impl EtcdService {
    async fn renew(&self, id: i64) -> Result<LeaseKeepAliveResponse, Status> {
        let outcome = self.run(Action::Renew { lease: id }).await?;
        // A TTL of 0 tells the client that the lease is gone. A lease that has not been replicated here yet is a
        // timeout instead.
        let ttl = if outcome.failure == Failure::None { self.lease(id).await.ok_or(TIMED_OUT)?.ttl } else { 0 };
        Ok(LeaseKeepAliveResponse { header: Some(self.header(outcome.revision)), id, ttl })
    }

    /// Looks up the lease `id` in this server's copy of the store. That copy may lag behind the leader's, so this waits
    /// up to `REPLICATION_TIMEOUT` for the lease to appear. Returns `None` on timeout.
    async fn lease(&self, id: i64) -> Option<Lease> {
        let found = self.state.until(|store| store.leases.get(&id).cloned());
        host::timeout(REPLICATION_TIMEOUT, found).await.ok()
    }
}
