//! etcd's Election service.

use futures_util::stream;
use tonic::codegen::BoxStream;
use tonic::{Code, Request, Response, Status};

use super::api::election::{
    CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest, LeaderResponse, ProclaimRequest,
    ProclaimResponse, ResignRequest, ResignResponse, election_server,
};
use super::contenders::{self, Contender};
use super::{EtcdError, EtcdService, range};
use crate::raft::{Blob, Content, Store};
use crate::state::{self, LocalStore};
use crate::store::KeyRange;

const NOT_LEADER: EtcdError = EtcdError(Code::Unknown, "election: not leader");
const NO_LEADER: EtcdError = EtcdError(Code::Unknown, "election: no leader");
const NO_LEADER_KEY: EtcdError = EtcdError(Code::Unknown, "\"leader\" field must be provided");

/// The number of revisions that an observer examines before other tasks get a turn.
const REVISIONS_PER_TURN: i64 = 1024;

#[tonic::async_trait]
impl election_server::Election for EtcdService {
    async fn campaign(
        &self,
        request: Request<CampaignRequest>,
    ) -> Result<Response<CampaignResponse>, Status> {
        let CampaignRequest { name, lease, value } = request.into_inner();
        let contender = self.join_queue(&name, lease, value).await?;
        let revision = self
            .wait_for_turn(&name, &contender)
            .await?
            .ok_or(NOT_LEADER)?;
        let leader = LeaderKey {
            name,
            key: contender.key,
            rev: contender.created,
            lease: contender.lease,
        };
        Ok(Response::new(CampaignResponse {
            header: Some(self.header(revision)),
            leader: Some(leader),
        }))
    }

    async fn proclaim(
        &self,
        request: Request<ProclaimRequest>,
    ) -> Result<Response<ProclaimResponse>, Status> {
        let ProclaimRequest { leader, value } = request.into_inner();
        let response = self.transact(contender(leader)?.put(value)).await?;
        if !response.succeeded {
            return Err(NOT_LEADER.into());
        }
        Ok(Response::new(ProclaimResponse {
            header: response.header,
        }))
    }

    async fn leader(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<LeaderResponse>, Status> {
        let queue = contenders::queue(&request.into_inner().name);
        let store = self.linearizable_store().await?;
        let (key, content) = contenders::first(&store, &queue).ok_or(NO_LEADER)?;
        Ok(Response::new(self.leader_response(
            state::revision(&store),
            &key,
            &content,
        )))
    }

    async fn observe(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<BoxStream<LeaderResponse>>, Status> {
        let queue = contenders::queue(&request.into_inner().name);
        let revision = state::revision(&self.linearizable_store().await?);
        let observer = Observer {
            state: self.state.clone(),
            queue,
            revision,
            leader: None,
            has_looked: false,
        };
        let responses = stream::unfold(
            (self.clone(), observer),
            |(service, mut observer)| async move {
                let (key, content) = observer.next().await;
                Some((
                    Ok(service.leader_response(observer.revision, &key, &content)),
                    (service, observer),
                ))
            },
        );
        Ok(Response::new(Box::pin(responses)))
    }

    async fn resign(
        &self,
        request: Request<ResignRequest>,
    ) -> Result<Response<ResignResponse>, Status> {
        let response = self
            .transact(contender(request.into_inner().leader)?.delete())
            .await?;
        Ok(Response::new(ResignResponse {
            header: response.header,
        }))
    }
}

impl EtcdService {
    fn leader_response(&self, revision: i64, key: &Blob, content: &Content) -> LeaderResponse {
        LeaderResponse {
            header: Some(self.header(revision)),
            kv: Some(range::key_value(key, content)),
        }
    }
}

fn contender(leader: Option<LeaderKey>) -> Result<Contender, EtcdError> {
    leader
        .map(|leader| Contender {
            key: leader.key,
            created: leader.rev,
            lease: leader.lease,
        })
        .ok_or(NO_LEADER_KEY)
}

/// A cursor over the leaders of an election and the values that they proclaim.
struct Observer {
    state: LocalStore,
    queue: KeyRange,
    /// The last revision that has been examined.
    revision: i64,
    /// The leader at `revision`, as it was last reported.
    leader: Option<(Blob, Content)>,
    /// `true` once `leader` has been determined for the first time.
    has_looked: bool,
}

impl Observer {
    /// Waits until the leader or its value changes, and returns the leader's key.
    async fn next(&mut self) -> (Blob, Content) {
        loop {
            let (found, is_current) = {
                let store = self.state.now();
                (
                    self.advance(&store),
                    self.revision == state::revision(&store),
                )
            };
            match found {
                Some(leader) => return leader,
                None if is_current => self.state.changed().await,
                None => tokio::task::yield_now().await,
            }
        }
    }

    /// Examines further revisions, up to the first that has something to report.
    fn advance(&mut self, store: &Store) -> Option<(Blob, Content)> {
        let now = state::revision(store);
        if !std::mem::replace(&mut self.has_looked, true) || self.revision < store.compacted {
            self.revision = self.revision.max(store.compacted);
            return self.look(store);
        }
        for revision in self.revision + 1..=now.min(self.revision + REVISIONS_PER_TURN) {
            self.revision = revision;
            // A new key cannot displace the leader.
            let watched = self.leader.as_ref().map_or_else(
                || self.queue.clone(),
                |(key, _)| KeyRange::single(key.clone()),
            );
            if state::delta(store, revision)
                .is_some_and(|delta| state::changes(delta, &watched).next().is_some())
            {
                return self.look(store);
            }
        }
        None
    }

    /// Determines the leader at `revision`, and returns it if it differs from the last one.
    fn look(&mut self, store: &Store) -> Option<(Blob, Content)> {
        let view = self.state.view(store, &self.queue, self.revision);
        let leader = view
            .iter()
            .min_by_key(|(_, content)| content.created)
            .map(|(key, content)| (key, content.clone()));
        let earlier = std::mem::replace(&mut self.leader, leader);
        self.leader.clone().filter(|_| self.leader != earlier)
    }
}
