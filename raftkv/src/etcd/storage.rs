//! The maintenance of the store: alarms, defragmentation and hashes.
//!
//! Each alarm is an entry of the store's `meta` map, which lists the members that have it. The state machine refuses
//! puts and grants under `NOSPACE`. Under `CORRUPT`, each server refuses its own clients' writes, and a server
//! that may have diverged also their reads.

use mpcal_runtime::value::Str;
use tonic::Status;

use super::api::alarm_request::AlarmAction;
use super::api::{
    AlarmMember, AlarmRequest, AlarmResponse, AlarmType, DefragmentResponse, HashKvRequest,
    HashKvResponse, HashResponse,
};
use super::{EtcdService, hash, kv};
use crate::raft::{Action, Failure, NO_SPACE_ALARM, Outcome, Store};
use crate::state::{self, alarmed_members};
use crate::store::{CORRUPT_ALARM, blob};

impl EtcdService {
    /// Returns the active alarms, as far as this server knows.
    pub(super) fn alarms(&self) -> Vec<AlarmMember> {
        alarms(&self.state.now())
    }

    /// Returns the size of the store in bytes, which `Status` and the metrics report.
    pub(super) fn store_size(&self) -> u64 {
        state::size(&self.state.now()).unsigned_abs()
    }

    /// Returns `outcome` like [`kv::succeeded`], and first raises the `NOSPACE` alarm if its command exceeded the quota.
    pub(super) async fn within_quota(&self, outcome: Outcome) -> Result<Outcome, Status> {
        if outcome.failure == Failure::NoSpace
            && alarmed_members(&self.state.now(), &NO_SPACE_ALARM).is_empty()
        {
            // If this fails, the next command that exceeds the quota tries again.
            if let Ok(true) =
                Box::pin(self.set_alarm(NO_SPACE_ALARM, self.header(0).member_id, true)).await
            {
                tracing::warn!(
                    "the store has reached its quota, and refuses writes: delete keys, compact the history or raise \
                     --quota-backend-bytes, then run `etcdctl alarm disarm`"
                );
            }
        }
        kv::succeeded(outcome)
    }

    /// Raises or clears the alarm of `member` in the given `entry`. Returns `false` if nothing had to change.
    pub(super) async fn set_alarm(
        &self,
        entry: Str,
        member: u64,
        is_raised: bool,
    ) -> Result<bool, Status> {
        loop {
            let store = self.linearizable_store().await?;
            let name = entry.clone();
            let mut members = alarmed_members(&store, &name);
            let version = store.meta.get(&name).map_or(0, |meta| meta.version);
            if !if is_raised {
                members.insert(member)
            } else {
                members.remove(&member)
            } {
                return Ok(false);
            }
            let value: Vec<u8> = members
                .iter()
                .flat_map(|member| member.to_be_bytes())
                .collect();
            let action = match members.is_empty() {
                true => Action::DeleteMeta { name, version },
                false => Action::SetMeta {
                    name,
                    version,
                    value: blob(&value),
                },
            };
            let outcome = self.run(action).await?;
            if outcome.failure != Failure::Conflict {
                return kv::succeeded(outcome).map(|_| true);
            }
        }
    }

    /// Handles `Maintenance.Alarm`.
    pub(super) async fn handle_alarm(
        &self,
        request: AlarmRequest,
    ) -> Result<AlarmResponse, Status> {
        let AlarmRequest {
            member_id, alarm, ..
        } = request;
        let named = AlarmMember { member_id, alarm };
        let alarms = match (request.action(), entry_of(request.alarm())) {
            (AlarmAction::Get, entry) => {
                let mut active = alarms(&self.linearizable_store().await?);
                active.retain(|active| entry.is_none() || active.alarm == alarm);
                active
            }
            (AlarmAction::Activate, Some(entry)) => {
                self.set_alarm(entry, member_id, true).await?;
                vec![named]
            }
            (AlarmAction::Deactivate, Some(entry)) => {
                let was_active = self.set_alarm(entry, member_id, false).await?;
                Vec::from_iter(was_active.then_some(named))
            }
            (AlarmAction::Activate | AlarmAction::Deactivate, None) => Vec::new(),
        };
        Ok(AlarmResponse {
            header: Some(self.header(state::revision(&self.state.now()))),
            alarms,
        })
    }

    /// Handles `Maintenance.Defragment`.
    pub(super) async fn handle_defragment(&self) -> Result<DefragmentResponse, Status> {
        self.handle
            .defragment()
            .await
            .map_err(|error| Status::internal(format!("cannot rewrite the log: {error}")))?;

        let revision = state::revision(&self.serializable_store().await?);
        Ok(DefragmentResponse {
            header: Some(self.header(revision)),
        })
    }

    /// Handles `Maintenance.Hash`, which covers the keys, the leases and the metadata.
    pub(super) async fn handle_hash(&self) -> Result<HashResponse, Status> {
        let store = self.serializable_store().await?;
        let revision = state::revision(&store);
        Ok(HashResponse {
            header: Some(self.header(revision)),
            hash: hash::of_store(store).await,
        })
    }

    /// Handles `Maintenance.HashKV`, which covers the keys at one revision.
    pub(super) async fn handle_hash_kv(
        &self,
        request: HashKvRequest,
    ) -> Result<HashKvResponse, Status> {
        let store = self.serializable_store().await?;
        let hash = hash::of_keys(store.clone(), kv::revision(&store, request.revision)?).await;
        // etcd reports -1 until the first compaction.
        let compact_revision = if store.compacted > 1 {
            store.compacted
        } else {
            -1
        };
        Ok(HashKvResponse {
            header: Some(self.header(state::revision(&store))),
            hash,
            compact_revision,
        })
    }
}

/// Returns the entry of `meta` for a kind of alarm.
fn entry_of(kind: AlarmType) -> Option<Str> {
    match kind {
        AlarmType::None => None,
        AlarmType::Nospace => Some(NO_SPACE_ALARM),
        AlarmType::Corrupt => Some(CORRUPT_ALARM),
    }
}

fn alarms(store: &Store) -> Vec<AlarmMember> {
    let mut alarms = Vec::new();
    for kind in [AlarmType::Nospace, AlarmType::Corrupt] {
        let members = entry_of(kind).map(|entry| alarmed_members(store, &entry));
        alarms.extend(members.into_iter().flatten().map(|member_id| AlarmMember {
            member_id,
            alarm: kind.into(),
        }));
    }
    alarms
}
