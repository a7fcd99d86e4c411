//! etcd's KV service: range reads, puts, deletes, transactions and compaction.

use mpcal_runtime::host;
use mpcal_runtime::value::{Function, Seq, Str};
use tonic::{Request, Response, Status};

use super::api::{
    kv_server, CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse,
    RangeRequest, RangeResponse, TxnRequest, TxnResponse,
};
use super::error::{
    EtcdError, COMPACTED, FUTURE_REVISION, KEY_NOT_FOUND, LEASE_NOT_FOUND, LEASE_PROVIDED, TIMED_OUT,
    TOO_MANY_REQUESTS, VALUE_PROVIDED,
};
use super::{range, transaction, EtcdService, COMMAND_TIMEOUT};
use crate::raft::{Action, Command, Condition, ConditionPart, ConditionRelation, Content, Outcome, Store};
use crate::{client, state, text};

#[tonic::async_trait]
impl kv_server::Kv for EtcdService {
    async fn range(&self, request: Request<RangeRequest>) -> Result<Response<RangeResponse>, Status> {
        let request = request.into_inner();
        let (from, to) = range::keys(&request.key, &request.range_end)?;
        if from == to && request.revision <= 0 && !request.serializable {
            // Read a single key from the leader, because this server's state may lag by a heartbeat.
            let outcome = self.run(Action::Get { from, to }).await?;
            let (header, found) = (self.header(outcome.revision), found(&outcome));
            return Ok(Response::new(range::respond(&request, found.iter(), Some(header))));
        }
        let store = match request.serializable {
            true => self.serializable_store().await?,
            false => self.linearizable_store().await?,
        };
        let revision = self::revision(&store, request.revision)?;
        let found = state::range_at_revision(&store, &from, &to, revision);
        let header = self.header(state::revision(&store));
        Ok(Response::new(range::respond(&request, found.iter(), Some(header))))
    }

    async fn put(&self, request: Request<PutRequest>) -> Result<Response<PutResponse>, Status> {
        let request = request.into_inner();
        let outcome = match request.ignore_value || request.ignore_lease {
            true => self.put_preserving(&request).await?,
            false => self.run(transaction::put(&request)?).await?,
        };
        if !outcome.possible {
            return Err(LEASE_NOT_FOUND.into());
        }
        let header = Some(self.header(outcome.revision));
        Ok(Response::new(transaction::put_response(&request, &found(&outcome), header)))
    }

    async fn delete_range(
        &self,
        request: Request<DeleteRangeRequest>,
    ) -> Result<Response<DeleteRangeResponse>, Status> {
        let request = request.into_inner();
        let outcome = self.run(transaction::delete(&request)?).await?;
        let header = Some(self.header(outcome.revision));
        Ok(Response::new(transaction::delete_response(&request, &found(&outcome), header)))
    }

    async fn txn(&self, request: Request<TxnRequest>) -> Result<Response<TxnResponse>, Status> {
        let request = request.into_inner();
        let outcome = self.run_command(transaction::command(&request)?).await?;
        if !outcome.possible {
            return Err(LEASE_NOT_FOUND.into());
        }
        let header = self.header(outcome.revision);
        Ok(Response::new(transaction::response(&request, &outcome, header)))
    }

    async fn compact(&self, request: Request<CompactionRequest>) -> Result<Response<CompactionResponse>, Status> {
        let revision = request.into_inner().revision;
        let outcome = self.run(Action::Compact { revision }).await?;
        match outcome.possible {
            true => Ok(Response::new(CompactionResponse { header: Some(self.header(outcome.revision)) })),
            false if revision > outcome.revision => Err(FUTURE_REVISION.into()),
            false => Err(COMPACTED.into()),
        }
    }
}

/// Returns the store revision at which a request should read. This is `requested`, or the current revision if
/// `requested` is 0 or negative. Fails if the requested revision does not exist yet or has been compacted.
pub(super) fn revision(store: &Store, requested: i64) -> Result<i64, EtcdError> {
    match (requested, state::revision(store)) {
        (..=0, now) => Ok(now),
        (_, now) if requested > now => Err(FUTURE_REVISION),
        _ if requested < store.compacted => Err(COMPACTED),
        _ => Ok(requested),
    }
}

/// Extracts the result of a command that has only one action, such as a get or a put. The result maps each key that the
/// action read or overwrote to that key's contents before the command.
fn found(outcome: &Outcome) -> Function<Str, Content> {
    outcome.results.iter().next().cloned().unwrap_or_default()
}

impl EtcdService {
    /// Handles a put that keeps the key's current value or lease (etcd's `ignore_value` and `ignore_lease` options).
    ///
    /// Reads the key, and then writes it with a compare-and-swap. Retries if the key changed in between.
    async fn put_preserving(&self, request: &PutRequest) -> Result<Outcome, Status> {
        if request.ignore_value && !request.value.is_empty() {
            return Err(VALUE_PROVIDED.into());
        }
        if request.ignore_lease && request.lease != 0 {
            return Err(LEASE_PROVIDED.into());
        }
        let (key, _) = range::keys(&request.key, &[])?;
        loop {
            let found = found(&self.run(Action::Get { from: key.clone(), to: key.clone() }).await?);
            let before = found.get(&key).ok_or(KEY_NOT_FOUND)?;
            let value = if request.ignore_value { before.value.clone() } else { text::from_bytes(&request.value) };
            let lease = if request.ignore_lease { before.lease } else { request.lease };
            let is_same = Condition {
                key: key.clone(),
                part: ConditionPart::Modified,
                relation: ConditionRelation::Equal,
                value: Str::literal(""),
                number: before.modified,
            };
            let put = transaction::single(Action::Put { key: key.clone(), value, lease });
            let outcome = self.run_command(Command { conditions: Seq::from([is_same]), ..put }).await?;
            if outcome.met {
                return Ok(outcome);
            }
        }
    }

    /// Submits one store operation, such as a put, to the Raft cluster as a transaction of its own. Returns the
    /// outcome.
    pub(super) async fn run(&self, action: Action) -> Result<Outcome, Status> {
        self.run_command(transaction::single(action)).await
    }

    async fn run_command(&self, command: Command) -> Result<Outcome, Status> {
        let _permit = self.command_permits.try_acquire().map_err(|_| TOO_MANY_REQUESTS)?;
        Ok(self.client.run(command).await?)
    }

    /// Returns this server's store for a serializable read, which may be stale.
    ///
    /// The first call after startup waits until the store has caught up with the cluster. Otherwise a restarted server
    /// could return older data than it returned before the restart.
    pub(super) async fn serializable_store(&self) -> Result<Store, Status> {
        let caught_up = self.caught_up.get_or_try_init(|| async { self.linearizable_store().await.map(drop) });
        host::timeout(COMMAND_TIMEOUT, caught_up).await.map_err(|_| TIMED_OUT)??;
        Ok(self.state.now())
    }

    /// Returns this server's store for a linearizable read: gets the current revision from the leader, and waits until
    /// it is applied locally.
    pub(super) async fn linearizable_store(&self) -> Result<Store, Status> {
        let revision = self.run_command(client::empty_read()).await?.revision;
        Ok(host::timeout(COMMAND_TIMEOUT, self.state.wait_for_revision(revision)).await.map_err(|_| TIMED_OUT)?)
    }
}
