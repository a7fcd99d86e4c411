//! etcd's Cluster and Maintenance services: the member list, server status, alarms and hashes of the store.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::path::Path;

use mpcal_runtime::value::Str;
use tonic::{Request, Response, Status};

use super::api::alarm_request::AlarmAction;
use super::api::{
    cluster_server, maintenance_server, AlarmRequest, AlarmResponse, HashKvRequest, HashKvResponse, Member,
    MemberListRequest, MemberListResponse, StatusRequest, StatusResponse,
};
use super::error::unsupported;
use super::{kv, EtcdService};
use crate::network::{Network, ServerPorts};
use crate::{state, text};

/// The etcd version that the server reports.
const VERSION: &str = "3.4.0";

#[tonic::async_trait]
impl cluster_server::Cluster for EtcdService {
    async fn member_list(&self, _: Request<MemberListRequest>) -> Result<Response<MemberListResponse>, Status> {
        let voters = self.handle.status().members;
        let members = voters.iter().filter_map(|id| self.members.get(id).cloned()).collect();
        let header = Some(self.header(state::revision(&self.state.now())));
        Ok(Response::new(MemberListResponse { header, members }))
    }
}

#[tonic::async_trait]
impl maintenance_server::Maintenance for EtcdService {
    async fn alarm(&self, request: Request<AlarmRequest>) -> Result<Response<AlarmResponse>, Status> {
        match request.into_inner().action() {
            AlarmAction::Get => {
                let header = Some(self.header(state::revision(&self.state.now())));
                Ok(Response::new(AlarmResponse { header, alarms: Vec::new() }))
            }
            AlarmAction::Activate | AlarmAction::Deactivate => Err(unsupported("alarms")),
        }
    }

    async fn status(&self, _: Request<StatusRequest>) -> Result<Response<StatusResponse>, Status> {
        let status = self.handle.status();
        let size = size(&self.data) as i64;
        Ok(Response::new(StatusResponse {
            header: Some(self.header(state::revision(&self.state.now()))),
            version: VERSION.to_owned(),
            db_size: size,
            db_size_in_use: size,
            leader: status.leader.unwrap_or_default().unsigned_abs(),
            raft_index: status.last.unsigned_abs(),
            raft_term: status.term.unsigned_abs(),
            raft_applied_index: status.last.unsigned_abs(),
            errors: Vec::new(),
            is_learner: !status.members.contains(&status.server),
        }))
    }

    async fn hash_kv(&self, request: Request<HashKvRequest>) -> Result<Response<HashKvResponse>, Status> {
        let store = self.state.now();
        let revision = kv::revision(&store, request.into_inner().revision)?;
        let mut hasher = Fnv::default();
        let keys = state::range_at_revision(&store, &Str::literal(""), &text::END, revision);
        keys.iter().filter(|(_, content)| content.version > 0).for_each(|entry| entry.hash(&mut hasher));
        let hash = (hasher.0 ^ hasher.0 >> 32) as u32;
        let header = Some(self.header(state::revision(&store)));
        Ok(Response::new(HashKvResponse { header, hash, compact_revision: store.compacted }))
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

/// Returns the total size of the files in `directory`, in bytes.
fn size(directory: &Path) -> u64 {
    let files = std::fs::read_dir(directory).into_iter().flatten().flatten();
    files.filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum()
}

/// The 64-bit FNV-1a hash. Unlike the standard library's hasher, its algorithm does not depend on the Rust version.
struct Fnv(u64);

impl Default for Fnv {
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher for Fnv {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
        }
    }
}
