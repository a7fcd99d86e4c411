//! The conversion of the client's commands to etcd's transactions, and of the responses to outcomes.

use bytes::Bytes;
use mpcal_runtime::value::{Function, Seq, Str};

use super::Error;
use crate::etcd::api::compare::{CompareResult, CompareTarget, TargetUnion};
use crate::etcd::api::request_op::Request;
use crate::etcd::api::response_op::Response;
use crate::etcd::api::{
    Compare, DeleteRangeRequest, KeyValue, PutRequest, RangeRequest, RequestOp, ResponseOp,
    TxnRequest, TxnResponse,
};
use crate::model::{
    Action, Command, Condition, ConditionPart, ConditionRelation, Content, Outcome,
};
use crate::text;

/// The bound that stands for the first key as a range's start, and for no limit as its end.
pub(super) const UNBOUNDED: Bytes = Bytes::from_static(&[0]);

/// Returns the `key` and `range_end` of the half-open range `from..to`, or of the key `from` if both are equal.
pub(super) fn range(from: &Str, to: &Str) -> (Bytes, Bytes) {
    if from == to {
        return (text::to_bytes(from), Bytes::new());
    }

    let key = match from.is_empty() {
        true => UNBOUNDED,
        false => text::to_bytes(from),
    };
    let end = match text::to_bytes(to) {
        _ if *to >= text::END => UNBOUNDED,
        // etcd gives these two ends other meanings, but no key precedes them.
        end if end <= UNBOUNDED => return (Bytes::from_static(&[1]), Bytes::from_static(&[1])),
        end => end,
    };
    (key, end)
}

pub(super) fn request(command: &Command) -> Result<TxnRequest, Error> {
    let operations =
        |actions: &Seq<Action>| actions.iter().map(operation).collect::<Result<_, _>>();
    Ok(TxnRequest {
        compare: command.conditions.iter().map(compare).collect(),
        success: operations(&command.then)?,
        failure: operations(&command.otherwise)?,
    })
}

fn compare(condition: &Condition) -> Compare {
    let number = condition.number;
    let (target, operand) = match condition.part {
        ConditionPart::Created => (CompareTarget::Create, TargetUnion::CreateRevision(number)),
        ConditionPart::Lease => (CompareTarget::Lease, TargetUnion::Lease(number)),
        ConditionPart::Modified => (CompareTarget::Mod, TargetUnion::ModRevision(number)),
        ConditionPart::Version => (CompareTarget::Version, TargetUnion::Version(number)),
        ConditionPart::Value => (
            CompareTarget::Value,
            TargetUnion::Value(text::to_bytes(&condition.value)),
        ),
    };
    let result = match condition.relation {
        ConditionRelation::Equal => CompareResult::Equal,
        ConditionRelation::Greater => CompareResult::Greater,
        ConditionRelation::Less => CompareResult::Less,
        ConditionRelation::Unequal => CompareResult::NotEqual,
    };
    Compare {
        result: result.into(),
        target: target.into(),
        key: text::to_bytes(&condition.key),
        range_end: Bytes::new(),
        target_union: Some(operand),
    }
}

fn operation(action: &Action) -> Result<RequestOp, Error> {
    let request = match action {
        Action::Get { from, to } => {
            let (key, range_end) = range(from, to);
            Request::RequestRange(RangeRequest {
                key,
                range_end,
                ..RangeRequest::default()
            })
        }
        Action::Put { key, lease, value } => Request::RequestPut(PutRequest {
            key: text::to_bytes(key),
            value: text::to_bytes(value),
            lease: *lease,
            prev_kv: true,
            ..PutRequest::default()
        }),
        Action::Delete { from, to } => {
            let (key, range_end) = range(from, to);
            Request::RequestDeleteRange(DeleteRangeRequest {
                key,
                range_end,
                prev_kv: true,
            })
        }
        Action::Grant { .. }
        | Action::Renew { .. }
        | Action::Revoke { .. }
        | Action::Expire { .. }
        | Action::Compact { .. } => {
            return Err(Error::Refused(
                "a transaction cannot manage leases or compact: use `raftkv::etcd::api` on a `Connection`"
                    .to_owned(),
            ));
        }
    };
    Ok(RequestOp {
        request: Some(request),
    })
}

pub(super) fn outcome(response: TxnResponse) -> Outcome {
    Outcome {
        met: response.succeeded,
        possible: true,
        revision: response.header.unwrap_or_default().revision,
        results: response.responses.into_iter().map(found).collect(),
    }
}

/// Returns the keys that an operation read or changed, as they were before it.
fn found(operation: ResponseOp) -> Function<Str, Content> {
    let pairs = match operation.response {
        Some(Response::ResponseRange(range)) => range.kvs,
        Some(Response::ResponsePut(put)) => Vec::from_iter(put.prev_kv),
        Some(Response::ResponseDeleteRange(delete)) => delete.prev_kvs,
        Some(Response::ResponseTxn(_)) | None => Vec::new(),
    };
    let content = |pair: &KeyValue| Content {
        created: pair.create_revision,
        lease: pair.lease,
        modified: pair.mod_revision,
        value: text::from_bytes(&pair.value),
        version: pair.version,
    };
    pairs
        .iter()
        .map(|pair| (text::from_bytes(&pair.key), content(pair)))
        .collect()
}
