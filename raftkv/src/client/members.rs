//! The client's view of the members: their discovery, their status, and changes of the membership and the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use mpcal_runtime::host::{self, Address};
use serde::Serialize;
use tonic::Code;

use super::failover::{self, Servers};
use super::{Client, Connection, Error};
use crate::etcd::api::cluster_client::ClusterClient;
use crate::etcd::api::extension::AddServerRequest;
use crate::etcd::api::extension::raftkv_client::RaftkvClient;
use crate::etcd::api::maintenance_client::MaintenanceClient;
use crate::etcd::api::{self, MemberListRequest, MemberRemoveRequest, MoveLeaderRequest};

/// The time that one server has to answer during discovery, or to report its status.
const QUERY_TIMEOUT: Duration = Duration::from_secs(4);
/// The pause between two attempts to reach a server that is not ready, or a leader.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A member of the cluster.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Member {
    /// The member's id.
    pub id: u64,
    /// The address that it has published for clients, or `None` if it has never started.
    pub address: Option<Address>,
    /// `true` if the member votes only after an operator has promoted it.
    pub is_learner: bool,
}

/// A summary of one server's Raft state.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Status {
    /// The server's id.
    pub server: u64,
    /// The id of the leader, or `None` if the server knows of no leader.
    pub leader: Option<u64>,
    /// The server's term.
    pub term: u64,
    /// The index of the last entry that the server knows to be committed.
    pub last: u64,
}

impl From<api::Member> for Member {
    fn from(member: api::Member) -> Self {
        let mut urls = member.client_ur_ls.iter();
        Self {
            id: member.id,
            address: urls.find_map(|url| url.split_once("://")?.1.parse().ok()),
            is_learner: member.is_learner,
        }
    }
}

async fn list(connection: Connection, linearizable: bool) -> Result<Vec<Member>, tonic::Status> {
    let mut client = ClusterClient::new(connection.transport());
    let response = client
        .member_list(MemberListRequest { linearizable })
        .await?;
    let members = response.into_inner().members;
    Ok(members.into_iter().map(Member::from).collect())
}

/// Adds to `servers` the members that the first of `endpoints` to answer lists.
///
/// Waits for up to `timeout` while some endpoint accepts connections but is not ready.
pub(super) async fn discover(
    servers: &mut Servers,
    endpoints: &[Address],
    timeout: Duration,
) -> Result<(), Error> {
    let deadline = host::now() + timeout;
    loop {
        let mut failures = Vec::new();
        let mut may_recover = false;
        for endpoint in endpoints {
            let server = servers.add(endpoint);
            let query = async { list(servers.connection(server).await?, false).await };
            let status = match host::timeout(QUERY_TIMEOUT.min(timeout), query).await {
                Ok(Ok(members)) => {
                    let published = members.iter().filter_map(|member| member.address.as_ref());
                    for address in published {
                        servers.add(address);
                    }
                    servers.prefer(server);
                    return Ok(());
                }
                Ok(Err(status)) => status,
                Err(elapsed) => tonic::Status::unavailable(elapsed.to_string()),
            };

            if !failover::is_transient(&status) {
                return Err(status.into());
            }
            may_recover |= status.code() == Code::Unavailable && !failover::is_unsent(&status);
            failures.push(format!("{endpoint}: {}", failover::describe(&status)));
        }

        if !may_recover || host::now() >= deadline {
            return Err(Error::Unreachable(failures.join("; ")));
        }
        host::sleep(POLL_INTERVAL).await;
    }
}

impl Client {
    /// Returns the members that one server knows. This needs no quorum.
    ///
    /// # Errors
    /// Returns [`Error::TimedOut`] if no server answers in time.
    pub async fn members(&self) -> Result<Vec<Member>, Error> {
        self.in_time(self.read(|connection| list(connection, false)))
            .await
    }

    /// Queries all members concurrently, and returns the status or the error of each, by id.
    ///
    /// # Errors
    /// Fails like [`members`](Self::members).
    pub async fn status(&self) -> Result<BTreeMap<u64, Result<Status, Error>>, Error> {
        let members = self.members().await?;
        let queries = members
            .iter()
            .map(|member| async { (member.id, self.status_of(member).await) });
        Ok(join_all(queries).await.into_iter().collect())
    }

    async fn status_of(&self, member: &Member) -> Result<Status, Error> {
        let query = async {
            let connection = self.connect_to(member).await?;
            Ok::<_, Error>(self.servers.status(connection).await?)
        };
        let status = host::timeout(QUERY_TIMEOUT, query)
            .await
            .map_err(|elapsed| Error::Unreachable(elapsed.to_string()))??;

        Ok(Status {
            server: status.header.unwrap_or_default().member_id,
            leader: Some(status.leader).filter(|leader| *leader != 0),
            term: status.raft_term,
            last: status.raft_index,
        })
    }

    /// Opens a connection to the address of `member`, and checks that it leads to this cluster.
    async fn connect_to(&self, member: &Member) -> Result<Connection, Error> {
        let unstarted = || Error::Refused("it has never served this cluster".to_owned());
        let address = member.address.as_ref().ok_or_else(unstarted)?;
        Ok(self.servers.open(address).await?)
    }

    /// Waits until a server knows the leader, and returns the leader's id with the members as of now.
    ///
    /// # Errors
    /// Returns [`Error::TimedOut`] if the cluster has no leader with a quorum.
    pub async fn leader_and_members(&self) -> Result<(u64, Vec<Member>), Error> {
        let query = |connection: Connection| async {
            let members = list(connection.clone(), true).await?;
            match self.servers.status(connection).await?.leader {
                0 => Err(tonic::Status::unavailable("it knows no leader")),
                leader => Ok((leader, members)),
            }
        };
        self.in_time(self.read(query)).await
    }

    async fn connect_to_leader(&self) -> Result<(u64, Connection), Error> {
        loop {
            let (leader, members) = self.leader_and_members().await?;

            // A new member publishes its address shortly after its start.
            let published = |member: &&Member| member.id == leader && member.address.is_some();
            if let Some(member) = members.iter().find(published) {
                return Ok((leader, self.connect_to(member).await?));
            }
            host::sleep(POLL_INTERVAL).await;
        }
    }

    /// Adds the server that has the position `id` in the cluster file. It votes as soon as it has caught up.
    ///
    /// # Errors
    /// Fails if the leader neither has that server in its file nor has heard from it, or if the request times out.
    pub async fn add_server(&self, id: u64) -> Result<(), Error> {
        self.in_time(async {
            let (_, leader) = self.connect_to_leader().await?;
            let request = AddServerRequest {
                id: id.cast_signed(),
            };
            RaftkvClient::new(leader.transport())
                .add_server(request)
                .await?;
            Ok(())
        })
        .await
    }

    /// Removes the member `id`, unless it is absent. The member then shuts down.
    ///
    /// # Errors
    /// Fails if the cluster would have no quorum without it, or if the request times out.
    pub async fn remove_member(&self, id: u64) -> Result<(), Error> {
        let remove = |connection: Connection| async move {
            let mut client = ClusterClient::new(connection.transport());
            match client.member_remove(MemberRemoveRequest { id }).await {
                Err(status) if status.code() != Code::NotFound => Err(status),
                Ok(_) | Err(_) => Ok(()),
            }
        };
        self.in_time(self.read(remove)).await
    }

    /// Transfers leadership to the voter that answers and is most up to date, and returns its id.
    ///
    /// # Errors
    /// Fails if no other voter answers, or if the transfer times out.
    pub async fn transfer_leadership(&self) -> Result<u64, Error> {
        self.in_time(async {
            let (leader, connection) = self.connect_to_leader().await?;
            let mut others = self.members().await?;
            others.retain(|member| member.id != leader && !member.is_learner);

            let statuses = join_all(others.iter().map(|member| self.status_of(member))).await;
            let successor = statuses.into_iter().flatten().max_by_key(|it| it.last);
            let alone = || Error::Refused("no other voter answers".to_owned());
            let target_id = successor.ok_or_else(alone)?.server;

            MaintenanceClient::new(connection.transport())
                .move_leader(MoveLeaderRequest { target_id })
                .await?;
            Ok(target_id)
        })
        .await
    }
}
