//! The maintenance of the store: alarms, defragmentation and hashes.

use std::hash::{Hash, Hasher};

use tonic::Status;

use super::api::alarm_request::AlarmAction;
use super::api::{
    AlarmMember, AlarmRequest, AlarmResponse, DefragmentResponse, HashKvRequest, HashKvResponse, HashResponse,
};
use super::error::unsupported;
use super::fnv::Fnv;
use super::{kv, EtcdService};
use crate::state;
use crate::store::KeyRange;

impl EtcdService {
    /// Returns the active alarms, as far as this server knows.
    pub(super) fn alarms(&self) -> Vec<AlarmMember> {
        Vec::new()
    }

    /// Returns the size of the store in bytes, which `Status` and the metrics report.
    pub(super) fn store_size(&self) -> u64 {
        state::size(&self.state.now()).unsigned_abs()
    }

    /// Handles `Maintenance.Alarm`.
    pub(super) async fn handle_alarm(&self, request: AlarmRequest) -> Result<AlarmResponse, Status> {
        match request.action() {
            AlarmAction::Get => {
                let header = Some(self.header(state::revision(&self.state.now())));
                Ok(AlarmResponse { header, alarms: self.alarms() })
            }
            AlarmAction::Activate | AlarmAction::Deactivate => Err(unsupported("alarms")),
        }
    }

    /// Handles `Maintenance.Defragment`.
    pub(super) async fn handle_defragment(&self) -> Result<DefragmentResponse, Status> {
        Err(unsupported("Defragment"))
    }

    /// Handles `Maintenance.Hash`.
    pub(super) async fn handle_hash(&self) -> Result<HashResponse, Status> {
        Err(unsupported("Hash"))
    }

    /// Handles `Maintenance.HashKV`.
    pub(super) async fn handle_hash_kv(&self, request: HashKvRequest) -> Result<HashKvResponse, Status> {
        let store = self.state.now();
        let revision = kv::revision(&store, request.revision)?;
        let mut hasher = Fnv::default();
        self.state.view(&store, &KeyRange::all(), revision).iter().for_each(|entry| entry.hash(&mut hasher));
        let hash = (hasher.finish() ^ hasher.finish() >> 32) as u32;
        let header = Some(self.header(state::revision(&store)));
        Ok(HashKvResponse { header, hash, compact_revision: store.compacted })
    }
}
