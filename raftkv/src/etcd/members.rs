//! etcd's Cluster service, and the transfer of leadership.

use std::collections::BTreeMap;
use std::hash::Hasher;

use tonic::{Request, Response, Status};

use super::api::{
    cluster_server, Member, MemberListRequest, MemberListResponse, MoveLeaderRequest, MoveLeaderResponse,
};
use super::error::unsupported;
use super::fnv::Fnv;
use super::EtcdService;
use crate::network::{Network, ServerPorts};
use crate::state;

#[tonic::async_trait]
impl cluster_server::Cluster for EtcdService {
    async fn member_list(&self, _: Request<MemberListRequest>) -> Result<Response<MemberListResponse>, Status> {
        let voters = self.handle.status().members;
        let members = voters.iter().filter_map(|id| self.members.get(id).cloned()).collect();
        let header = Some(self.header(state::revision(&self.state.now())));
        Ok(Response::new(MemberListResponse { header, members }))
    }
}

impl EtcdService {
    /// Handles `Maintenance.MoveLeader`.
    pub(super) async fn handle_move_leader(&self, _: MoveLeaderRequest) -> Result<MoveLeaderResponse, Status> {
        Err(unsupported("MoveLeader"))
    }
}

/// Returns every configured server as an etcd `Member`, by server id.
pub(super) fn members(network: &Network) -> BTreeMap<i64, Member> {
    let member = |(id, ports): (&i64, &ServerPorts)| {
        let clients = ports.etcd.as_ref().map(|port| format!("http://{}", port.advertised));
        let member = Member {
            id: id.unsigned_abs(),
            name: format!("server-{id}"),
            peer_ur_ls: vec![format!("tcp://{}", ports.peers.advertised)],
            client_ur_ls: clients.into_iter().collect(),
            is_learner: false,
        };
        (*id, member)
    };
    network.iter().map(member).collect()
}

/// Returns the cluster id: a hash of the peer addresses, so that all servers of a cluster compute the same id.
pub(super) fn cluster_id(network: &Network) -> u64 {
    let mut hasher = Fnv::default();
    network.values().for_each(|ports| hasher.write(ports.peers.advertised.to_string().as_bytes()));
    hasher.finish()
}
