//! Changes of the cluster's members, made as an operator makes them.
//!
//! A request without a response may have been applied, so each attempt first looks at the list of members.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::future::select_ok;
use raftkv::etcd::api::cluster_client::ClusterClient;
use raftkv::etcd::api::maintenance_client::MaintenanceClient;
use raftkv::etcd::api::{
    Member, MemberAddRequest, MemberListRequest, MemberPromoteRequest, MemberRemoveRequest,
    MoveLeaderRequest, StatusRequest,
};
use tokio::time::timeout;
use tonic::transport::Channel;

use crate::servers::{OnExit, SERVERS, Servers, name, others};

/// The time limit for requests whose failure does not matter.
const BEST_EFFORT: Duration = Duration::from_millis(500);

/// Returns the member with the peer URL `url`, as the server behind `client` knows it.
async fn find(client: &mut ClusterClient<Channel>, url: &str) -> Result<Option<Member>> {
    let members = client
        .member_list(MemberListRequest { linearizable: true })
        .await?
        .into_inner()
        .members;
    Ok(members
        .into_iter()
        .find(|member| member.peer_ur_ls.iter().any(|listed| listed == url)))
}

impl Servers {
    /// Returns a server that considers itself the leader, if one says so promptly.
    pub async fn leader(&self) -> Option<usize> {
        let claims = (0..SERVERS).map(|server| {
            let mut client = MaintenanceClient::new(self.endpoints.channels[server].clone());
            Box::pin(async move {
                let status = client.status(StatusRequest {}).await?.into_inner();
                ensure!(
                    status
                        .header
                        .is_some_and(|header| header.member_id == status.leader),
                    "not the leader"
                );
                Ok(server)
            })
        });
        Some(timeout(BEST_EFFORT, select_ok(claims)).await.ok()?.ok()?.0)
    }

    /// Returns a client of a server other than `server`, and the peer URL of `server`.
    fn operator(&self, server: usize) -> (ClusterClient<Channel>, String) {
        (
            ClusterClient::new(self.endpoints.channels[others(server)[0]].clone()),
            self.peer_url(server),
        )
    }

    /// Asks the leader to hand over to `server`. Returns `true` if it has done so promptly.
    pub async fn move_leader(&self, server: usize) -> bool {
        let transfer = async {
            let (mut client, url) = self.operator(server);
            let target_id = find(&mut client, &url).await.ok()??.id;
            let mut leader =
                MaintenanceClient::new(self.endpoints.channels[self.leader().await?].clone());
            leader
                .move_leader(MoveLeaderRequest { target_id })
                .await
                .ok()
        };
        matches!(timeout(2 * BEST_EFFORT, transfer).await, Ok(Some(_)))
    }

    /// Removes `server` from the cluster. Its process, if it has one, is left to exit.
    pub async fn remove(&mut self, server: usize) -> Result<()> {
        self.all[server].on_exit = OnExit::Ignore;
        let (mut client, url) = self.operator(server);
        let remove = async || {
            if let Some(Member { id, .. }) = find(&mut client, &url).await? {
                client.member_remove(MemberRemoveRequest { id }).await?;
            }
            Ok(())
        };
        self.until(&format!("{} is removed", name(server)), remove)
            .await
    }

    /// Adds `server` to the cluster, and starts it. Its data directory must be empty.
    pub async fn add(&mut self, server: usize, is_learner: bool) -> Result<()> {
        let (mut client, url) = self.operator(server);
        let add = async || {
            if find(&mut client, &url).await?.is_none() {
                client
                    .member_add(MemberAddRequest {
                        peer_ur_ls: vec![url.clone()],
                        is_learner,
                    })
                    .await?;
            }
            Ok(())
        };
        self.until(&format!("{} is added", name(server)), add)
            .await?;
        self.all[server].joins = Some([others(server), vec![server]].concat());
        self.spawn(server)
    }

    /// Promotes `server` if it is a learner, and waits until it serves requests.
    pub async fn promote(&mut self, server: usize) -> Result<()> {
        let (mut client, url) = self.operator(server);
        let promote = async || {
            let member = find(&mut client, &url)
                .await?
                .context("it is not a member")?;
            if member.is_learner {
                client
                    .member_promote(MemberPromoteRequest { id: member.id })
                    .await?;
            }
            Ok(())
        };
        self.until(&format!("{} is promoted", name(server)), promote)
            .await?;
        self.wait_until_serving(server).await
    }
}
