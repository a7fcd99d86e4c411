//! The maintenance of the store: alarms, defragmentation and hashes.
//!
//! The `NOSPACE` alarm is an entry of the store's `meta` map, which lists the members that have raised it. The state
//! machine refuses puts and grants while that entry exists.

use std::collections::BTreeSet;
use std::hash::Hasher;

use fnv::FnvHasher;
use mpcal_runtime::value::Str;
use tonic::Status;

use super::api::alarm_request::AlarmAction;
use super::api::{
    AlarmMember, AlarmRequest, AlarmResponse, AlarmType, DefragmentResponse, HashKvRequest,
    HashKvResponse, HashResponse,
};
use super::error::unsupported;
use super::{kv, EtcdService};
use crate::raft::{Action, Failure, Outcome, Store, NO_SPACE_ALARM};
use crate::state;
use crate::store::{blob, KeyRange};

impl EtcdService {
    /// Returns the active alarms, as far as this server knows.
    pub(super) fn alarms(&self) -> Vec<AlarmMember> {
        alarmed_members(&self.state.now())
            .into_iter()
            .map(no_space)
            .collect()
    }

    /// Returns the size of the store in bytes, which `Status` and the metrics report.
    pub(super) fn store_size(&self) -> u64 {
        state::size(&self.state.now()).unsigned_abs()
    }

    /// Returns `outcome` like [`kv::succeeded`], and first raises the `NOSPACE` alarm if its command exceeded the quota.
    pub(super) async fn within_quota(&self, outcome: Outcome) -> Result<Outcome, Status> {
        if outcome.failure == Failure::NoSpace && self.alarms().is_empty() {
            // If this fails, the next command that exceeds the quota tries again.
            if let Ok(true) = Box::pin(self.set_alarm(self.header(0).member_id, true)).await {
                tracing::warn!(
                    "the store has reached its quota, and refuses writes: delete keys, compact the history or raise \
                     --quota-backend-bytes, then run `etcdctl alarm disarm`"
                );
            }
        }
        kv::succeeded(outcome)
    }

    /// Raises or clears the `NOSPACE` alarm of `member`. Returns `false` if nothing had to change.
    async fn set_alarm(&self, member: u64, is_raised: bool) -> Result<bool, Status> {
        loop {
            let (store, name): (_, Str) = (self.linearizable_store().await?, NO_SPACE_ALARM);
            let mut members = alarmed_members(&store);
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
        let alarms = match (request.action(), request.alarm()) {
            (AlarmAction::Get, AlarmType::None | AlarmType::Nospace) => {
                alarmed_members(&self.linearizable_store().await?)
                    .into_iter()
                    .map(no_space)
                    .collect()
            }
            (AlarmAction::Activate, AlarmType::Nospace) => {
                self.set_alarm(request.member_id, true).await?;
                vec![no_space(request.member_id)]
            }
            (AlarmAction::Deactivate, AlarmType::Nospace) => Vec::from_iter(
                self.set_alarm(request.member_id, false)
                    .await?
                    .then(|| no_space(request.member_id)),
            ),
            (AlarmAction::Activate, AlarmType::Corrupt) => {
                return Err(unsupported("the CORRUPT alarm"))
            }
            (_, AlarmType::None | AlarmType::Corrupt) => Vec::new(),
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
        let mut hasher = self.hash_keys(&store, revision).await;
        for (id, lease) in store.leases.iter() {
            hash_record(&mut hasher, &[id, lease.ttl, lease.grant], &[]);
        }
        for (name, meta) in store.meta.iter() {
            hash_record(
                &mut hasher,
                &[meta.version],
                &[name.as_bytes(), &meta.value],
            );
        }
        Ok(HashResponse {
            header: Some(self.header(revision)),
            hash: folded(&hasher),
        })
    }

    /// Handles `Maintenance.HashKV`, which covers the keys at one revision.
    pub(super) async fn handle_hash_kv(
        &self,
        request: HashKvRequest,
    ) -> Result<HashKvResponse, Status> {
        let store = self.serializable_store().await?;
        let hash = folded(
            &self
                .hash_keys(&store, kv::revision(&store, request.revision)?)
                .await,
        );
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

    async fn hash_keys(&self, store: &Store, revision: i64) -> FnvHasher {
        let mut hasher = FnvHasher::default();
        let all = KeyRange::all();
        let view = self.state.view(store, &all, revision);
        for (key, content) in view.iter() {
            let numbers = [
                content.version,
                content.created,
                content.modified,
                content.lease,
            ];
            hash_record(&mut hasher, &numbers, &[&key, &content.value]);
            tokio::task::coop::consume_budget().await;
        }
        hasher
    }
}

fn alarmed_members(store: &Store) -> BTreeSet<u64> {
    let ids = store
        .meta
        .get(&NO_SPACE_ALARM)
        .map_or(&[][..], |meta| &meta.value);
    ids.chunks_exact(8)
        .filter_map(|id| id.try_into().ok())
        .map(u64::from_be_bytes)
        .collect()
}

fn no_space(member_id: u64) -> AlarmMember {
    AlarmMember {
        member_id,
        alarm: AlarmType::Nospace.into(),
    }
}

/// Hashes `numbers` and `strings` in an encoding that is the same on every platform.
fn hash_record(hasher: &mut FnvHasher, numbers: &[i64], strings: &[&[u8]]) {
    numbers
        .iter()
        .for_each(|number| hasher.write(&number.to_be_bytes()));
    for string in strings {
        hasher.write(&(string.len() as u64).to_be_bytes());
        hasher.write(string);
    }
}

fn folded(hasher: &FnvHasher) -> u32 {
    (hasher.finish() ^ hasher.finish() >> 32) as u32
}
