//! The queue behind a lock or an election.
//!
//! Each contender for `name` owns the key `name/ID`, which is attached to the lease with that id in hexadecimal. The key
//! with the lowest create revision wins. etcd's client libraries use the same layout, so they can contend with the
//! clients of the Lock and Election services.

use std::future::Future;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use mpcal_runtime::host;
use tokio::sync::mpsc;
use tonic::{Request, Status};

use super::EtcdService;
use super::api::compare::{CompareResult, CompareTarget, TargetUnion};
use super::api::kv_server::Kv;
use super::api::lease_server::Lease;
use super::api::request_op::Request as Operation;
use super::api::{
    Compare, DeleteRangeRequest, LeaseGrantRequest, PutRequest, RequestOp, TxnRequest, TxnResponse,
};
use crate::raft::{Blob, Content, Store};
use crate::state;
use crate::store::{self, KeyRange};

/// The TTL in seconds of the lease that a contender gets if it brings none.
const DEFAULT_TTL: i64 = 60;
/// The number of keys of departed contenders that are deleted concurrently.
const MAX_DELETIONS: usize = 64;
/// The delay before a failed deletion is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// A place in a queue.
#[derive(Clone)]
pub(super) struct Contender {
    pub(super) key: Bytes,
    /// The key's create revision.
    pub(super) created: i64,
    pub(super) lease: i64,
}

impl Contender {
    /// Returns a transaction that runs `operation` if the contender still has its place.
    pub(super) fn guarded(&self, operation: Operation) -> TxnRequest {
        let compare = Compare {
            key: self.key.clone(),
            target: CompareTarget::Create.into(),
            result: CompareResult::Equal.into(),
            target_union: Some(TargetUnion::CreateRevision(self.created)),
            ..Compare::default()
        };
        TxnRequest {
            compare: vec![compare],
            success: vec![RequestOp {
                request: Some(operation),
            }],
            failure: Vec::new(),
        }
    }

    pub(super) fn put(&self, value: Bytes) -> TxnRequest {
        let put = PutRequest {
            key: self.key.clone(),
            value,
            lease: self.lease,
            ..PutRequest::default()
        };
        self.guarded(Operation::RequestPut(put))
    }

    pub(super) fn delete(&self) -> TxnRequest {
        let delete = DeleteRangeRequest {
            key: self.key.clone(),
            ..DeleteRangeRequest::default()
        };
        self.guarded(Operation::RequestDeleteRange(delete))
    }

    /// Returns a transaction that deletes the key, unless it has changed since `store`.
    ///
    /// The transaction may be delayed for long. By then, another call with the same lease may hold the lock.
    fn departure(&self, store: &Store) -> TxnRequest {
        let modified = store
            .keys
            .get(&store::blob(&self.key))
            .map_or(0, |content| content.modified);
        let mut request = self.delete();
        request.compare.push(Compare {
            key: self.key.clone(),
            target: CompareTarget::Mod.into(),
            result: CompareResult::Equal.into(),
            target_union: Some(TargetUnion::ModRevision(modified)),
            ..Compare::default()
        });
        request
    }
}

/// Returns the range of the keys in the queue `name`.
pub(super) fn queue(name: &[u8]) -> KeyRange {
    KeyRange::new(
        store::blob(&[name, b"/"].concat()),
        Some(store::blob(&[name, b"0"].concat())),
    )
}

/// Returns the winner of a queue.
pub(super) fn first(store: &Store, queue: &KeyRange) -> Option<(Blob, Content)> {
    queue
        .select(&store.keys)
        .min_by_key(|(_, content)| content.created)
        .map(|(key, content)| (key, content.clone()))
}

fn exists(store: &Store, key: &Blob, created: i64) -> bool {
    store
        .keys
        .get(key)
        .is_some_and(|content| content.created == created)
}

/// The queue of transactions that delete the keys of contenders whose calls ended while they waited.
pub(super) type Departures = mpsc::UnboundedSender<TxnRequest>;

/// A guard that gives up a contender's place if it is dropped, as it is when the client cancels its call.
struct Waiting<'s>(&'s Departures, Option<TxnRequest>);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if let Some(departure) = self.1.take() {
            let _ = self.0.send(departure);
        }
    }
}

impl EtcdService {
    pub(super) async fn transact(&self, request: TxnRequest) -> Result<TxnResponse, Status> {
        Ok(self.txn(Request::new(request)).await?.into_inner())
    }

    /// Joins the queue `name` with `value`. A lease that already has a place keeps it.
    pub(super) async fn join_queue(
        &self,
        name: &[u8],
        lease: i64,
        value: Bytes,
    ) -> Result<Contender, Status> {
        let lease = match lease {
            0 => {
                self.lease_grant(Request::new(LeaseGrantRequest {
                    id: 0,
                    ttl: DEFAULT_TTL,
                }))
                .await?
                .into_inner()
                .id
            }
            lease => lease,
        };
        let suffix = format!(
            "/{}{:x}",
            if lease < 0 { "-" } else { "" },
            lease.unsigned_abs()
        );
        let key: Bytes = [name, suffix.as_bytes()].concat().into();
        // An existing key is written too, which revokes any pending departure of an earlier call.
        let put = PutRequest {
            key: key.clone(),
            value,
            lease,
            prev_kv: true,
            ..PutRequest::default()
        };
        let response = self.put(Request::new(put)).await?.into_inner();
        let created = response
            .prev_kv
            .map_or(response.header.unwrap_or_default().revision, |kv| {
                kv.create_revision
            });
        Ok(Contender {
            key,
            created,
            lease,
        })
    }

    /// Waits until `contender` is the first in the queue `name`, and returns a revision at which it is. Returns `None`
    /// as soon as its key is deleted.
    ///
    /// If this fails or is cancelled, the contender leaves the queue.
    pub(super) async fn wait_for_turn(
        &self,
        name: &[u8],
        contender: &Contender,
    ) -> Result<Option<i64>, Status> {
        let queue = queue(name);
        let key = store::blob(&contender.key);
        let created = contender.created;
        // The contender's own transaction has been applied here, so this store is recent enough.
        let mut store = self.state.wait_for_revision(created).await;
        let mut waiting = None;
        let mut has_waited = false;
        while exists(&store, &key, created) {
            let earlier = queue
                .select(&store.keys)
                .map(|(key, content)| (content.created, key));
            if let Some((ahead, other)) = earlier.filter(|(other, _)| *other < created).max() {
                waiting.get_or_insert_with(|| {
                    Waiting(&self.departures, Some(contender.departure(&store)))
                });
                // An old store must not stay in memory for as long as the lock is held.
                drop(store);
                let has_moved =
                    |now: &Store| !exists(now, &other, ahead) || !exists(now, &key, created);
                (store, has_waited) = (
                    self.state
                        .until(|now| has_moved(now).then(|| now.clone()))
                        .await,
                    true,
                );
            } else if std::mem::take(&mut has_waited) {
                // A lagging server must not hand out a turn that has already ended.
                store = self.linearizable_store().await?;
            } else {
                break;
            }
        }
        if let Some(waiting) = &mut waiting {
            waiting.1 = None;
        }
        Ok(exists(&store, &key, created).then(|| state::revision(&store)))
    }

    /// Deletes the keys of departed contenders.
    pub(super) fn remove_departed(
        self,
        mut departed: mpsc::UnboundedReceiver<TxnRequest>,
    ) -> impl Future<Output = ()> {
        stream::poll_fn(move |cx| departed.poll_recv(cx)).for_each_concurrent(
            MAX_DELETIONS,
            move |departure| {
                let service = self.clone();
                async move {
                    while service
                        .transact(departure.clone())
                        .await
                        .is_err_and(|status| is_transient(&status))
                    {
                        host::sleep(RETRY_DELAY).await;
                    }
                }
            },
        )
    }
}

fn is_transient(status: &Status) -> bool {
    matches!(
        status.code(),
        tonic::Code::Unavailable | tonic::Code::ResourceExhausted | tonic::Code::DataLoss
    )
}
