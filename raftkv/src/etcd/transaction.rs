//! Conversion of etcd's transactions to the model's commands, and of outcomes to responses.
//!
//! A single put or delete is a transaction with one action.

use mpcal_runtime::value::{Function, Seq, Str};
use tonic::Status;

use super::api::compare::{CompareResult, CompareTarget, TargetUnion};
use super::api::request_op::Request;
use super::api::response_op::Response;
use super::api::{
    Compare, DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse, RequestOp, ResponseHeader, ResponseOp,
    TxnRequest, TxnResponse,
};
use super::error::{unsupported, EtcdError, DUPLICATE_KEY, NO_KEY, TOO_MANY_OPERATIONS};
use super::range;
use crate::raft::{Action, Command, Condition, ConditionPart, ConditionRelation, Content, Outcome};
use crate::text;

/// The maximum number of comparisons in a transaction, and of operations in each branch, as in etcd.
const MAX_OPERATIONS: usize = 128;

/// The result of one action of a transaction, such as a get or a put. It maps each key that the action read or
/// overwrote to the key's value and metadata before the action.
type ActionResult = Function<Str, Content>;

/// Wraps `action` in a command for the store. A command is a transaction; the result has no conditions, so `action`
/// always runs.
pub(super) fn single(action: Action) -> Command {
    Command {
        reads: matches!(action, Action::Get { .. }),
        conditions: Seq::new(),
        then: Seq::from([action]),
        otherwise: Seq::new(),
    }
}

pub(super) fn put(request: &PutRequest) -> Result<Action, Status> {
    if request.key.is_empty() {
        return Err(NO_KEY.into());
    }
    if request.ignore_value || request.ignore_lease {
        return Err(unsupported("a put in a transaction that keeps the value or the lease"));
    }
    let (key, value) = (text::from_bytes(&request.key), text::from_bytes(&request.value));
    Ok(Action::Put { key, value, lease: request.lease })
}

pub(super) fn put_response(request: &PutRequest, found: &ActionResult, header: Option<ResponseHeader>) -> PutResponse {
    let before = found.iter().next().filter(|_| request.prev_kv);
    PutResponse { header, prev_kv: before.map(|(key, content)| range::key_value(&key, content)) }
}

pub(super) fn delete(request: &DeleteRangeRequest) -> Result<Action, EtcdError> {
    let (from, to) = range::keys(&request.key, &request.range_end)?;
    Ok(Action::Delete { from, to })
}

pub(super) fn delete_response(
    request: &DeleteRangeRequest,
    found: &ActionResult,
    header: Option<ResponseHeader>,
) -> DeleteRangeResponse {
    let before = found.iter().filter(|_| request.prev_kv);
    let prev_kvs = before.map(|(key, content)| range::key_value(&key, content)).collect();
    DeleteRangeResponse { header, deleted: found.len() as i64, prev_kvs }
}

/// Converts an etcd transaction request to the `Command` type that raftkv's store executes. Fails if the transaction is
/// invalid or uses an unsupported feature.
pub(super) fn command(request: &TxnRequest) -> Result<Command, Status> {
    let most = request.compare.len().max(request.success.len()).max(request.failure.len());
    if most > MAX_OPERATIONS {
        return Err(TOO_MANY_OPERATIONS.into());
    }
    let conditions = request.compare.iter().map(condition).collect::<Result<_, _>>()?;
    let (then, otherwise) = (actions(&request.success)?, actions(&request.failure)?);
    let reads = then.iter().chain(otherwise.iter()).all(|action| matches!(action, Action::Get { .. }));
    Ok(Command { reads, conditions, then, otherwise })
}

/// Converts the operations of one branch of a transaction to the model's actions. Fails if one operation puts a key and
/// another operation puts or deletes the same key.
fn actions(operations: &[RequestOp]) -> Result<Seq<Action>, Status> {
    let actions = operations.iter().map(action).collect::<Result<Vec<_>, _>>()?;
    let is_written_by = |key: &Str, other: &Action| match other {
        Action::Put { key: other, .. } => key == other,
        Action::Delete { from, to } => range::contains(from, to, key),
        _ => false,
    };
    let puts = actions.iter().enumerate().filter_map(|(n, action)| match action {
        Action::Put { key, .. } => Some((n, key)),
        _ => None,
    });
    for (n, key) in puts {
        if actions.iter().enumerate().any(|(other, action)| other != n && is_written_by(key, action)) {
            return Err(DUPLICATE_KEY.into());
        }
    }
    Ok(actions.into_iter().collect())
}

fn action(operation: &RequestOp) -> Result<Action, Status> {
    match &operation.request {
        Some(Request::RequestRange(range)) if range.revision > 0 => {
            Err(unsupported("an old revision in a transaction"))
        }
        Some(Request::RequestRange(range)) => {
            let (from, to) = range::keys(&range.key, &range.range_end)?;
            Ok(Action::Get { from, to })
        }
        Some(Request::RequestPut(request)) => put(request),
        Some(Request::RequestDeleteRange(request)) => Ok(delete(request)?),
        Some(Request::RequestTxn(_)) => Err(unsupported("a transaction in a transaction")),
        None => Err(Status::invalid_argument("an operation of the transaction is empty")),
    }
}

fn condition(compare: &Compare) -> Result<Condition, Status> {
    if compare.key.is_empty() {
        return Err(NO_KEY.into());
    }
    if !compare.range_end.is_empty() {
        return Err(unsupported("a comparison of a range"));
    }
    let relation = match compare.result() {
        CompareResult::Equal => ConditionRelation::Equal,
        CompareResult::NotEqual => ConditionRelation::Unequal,
        CompareResult::Less => ConditionRelation::Less,
        CompareResult::Greater => ConditionRelation::Greater,
    };
    let part = match compare.target() {
        CompareTarget::Version => ConditionPart::Version,
        CompareTarget::Create => ConditionPart::Created,
        CompareTarget::Mod => ConditionPart::Modified,
        CompareTarget::Value => ConditionPart::Value,
        CompareTarget::Lease => ConditionPart::Lease,
    };
    // An omitted operand defaults to 0 or the empty string.
    let (number, value) = match &compare.target_union {
        Some(TargetUnion::Value(value)) => (0, text::from_bytes(value)),
        Some(
            TargetUnion::Version(number)
            | TargetUnion::CreateRevision(number)
            | TargetUnion::ModRevision(number)
            | TargetUnion::Lease(number),
        ) => (*number, Str::literal("")),
        None => (0, Str::literal("")),
    };
    Ok(Condition { key: text::from_bytes(&compare.key), part, relation, value, number })
}

/// Converts the outcome of a transaction to etcd's response.
pub(super) fn response(request: &TxnRequest, outcome: &Outcome, header: ResponseHeader) -> TxnResponse {
    let operations = if outcome.met { &request.success } else { &request.failure };
    let inner = Some(ResponseHeader { revision: header.revision, ..ResponseHeader::default() });
    let respond = |(operation, found): (&RequestOp, &ActionResult)| {
        let response = match operation.request.as_ref()? {
            Request::RequestRange(request) => Response::ResponseRange(range::respond(request, found.iter(), inner)),
            Request::RequestPut(request) => Response::ResponsePut(put_response(request, found, inner)),
            Request::RequestDeleteRange(request) => {
                Response::ResponseDeleteRange(delete_response(request, found, inner))
            }
            Request::RequestTxn(_) => return None,
        };
        Some(ResponseOp { response: Some(response) })
    };
    let responses = operations.iter().zip(outcome.results.iter()).filter_map(respond).collect();
    TxnResponse { header: Some(header), succeeded: outcome.met, responses }
}
