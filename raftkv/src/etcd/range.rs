//! Key ranges in etcd's API: their conversion to the model's ranges, and the filters, order and limit of a range read.

use std::cmp::Ordering;

use super::api::range_request::{SortOrder, SortTarget};
use super::api::{KeyValue, RangeRequest, RangeResponse, ResponseHeader};
use super::error::{EtcdError, INVALID_SORT_OPTION, NO_KEY};
use crate::raft::{Blob, Content};
use crate::state::View;
use crate::store::{KeyRange, blob};

/// Converts etcd's `key` and `range_end` to the model's range.
pub(super) fn keys(key: &[u8], end: &[u8]) -> Result<KeyRange, EtcdError> {
    match end {
        _ if key.is_empty() => Err(NO_KEY),
        [] => Ok(KeyRange::single(blob(key))),
        // etcd defines this as all keys. They include the empty key, which releases up to 0.1.5 could write.
        [0] if key == [0] => Ok(KeyRange::all()),
        [0] => Ok(KeyRange::new(blob(key), None)),
        _ => Ok(KeyRange::new(blob(key), Some(blob(end)))),
    }
}

/// Checks a range request, and returns its keys.
pub(super) fn checked(request: &RangeRequest) -> Result<KeyRange, EtcdError> {
    let range = keys(&request.key, &request.range_end)?;
    match (
        SortOrder::try_from(request.sort_order),
        SortTarget::try_from(request.sort_target),
    ) {
        (Ok(_), Ok(_)) => Ok(range),
        _ => Err(INVALID_SORT_OPTION),
    }
}

/// Builds etcd's `KeyValue` message for `key`. `content` is the key's value and metadata in the store.
pub(super) fn key_value(key: &Blob, content: &Content) -> KeyValue {
    KeyValue {
        key: (**key).clone(),
        value: (*content.value).clone(),
        version: content.version,
        create_revision: content.created,
        mod_revision: content.modified,
        lease: content.lease,
    }
}

/// Builds the response to a range request, by applying its filters, sort order and limit to the keys in `view`.
///
/// A request in key order visits only the keys that it returns or filters out.
pub(super) fn respond(
    request: &RangeRequest,
    view: &View<'_>,
    header: Option<ResponseHeader>,
) -> RangeResponse {
    let count = view.count() as i64;
    if request.count_only {
        return RangeResponse {
            header,
            kvs: Vec::new(),
            more: false,
            count,
        };
    }
    let limit = usize::try_from(request.limit)
        .ok()
        .filter(|limit| *limit > 0)
        .unwrap_or(usize::MAX);
    let is_in_key_order =
        request.sort_target() == SortTarget::Key && request.sort_order() != SortOrder::Descend;
    let matching = view
        .iter()
        .filter(|(_, content)| passes_revision_filters(request, content));
    let mut chosen: Vec<_> = matching
        .take(if is_in_key_order {
            limit.saturating_add(1)
        } else {
            usize::MAX
        })
        .collect();
    let more = chosen.len() > limit;
    if !is_in_key_order {
        if more {
            chosen.select_nth_unstable_by(limit, |a, b| compare(request, a, b));
            chosen.truncate(limit);
        }
        chosen.sort_unstable_by(|a, b| compare(request, a, b));
    }
    let mut kvs: Vec<_> = chosen
        .iter()
        .take(limit)
        .map(|(key, content)| key_value(key, content))
        .collect();
    if request.keys_only {
        kvs.iter_mut().for_each(|kv| kv.value.clear());
    }
    RangeResponse {
        header,
        kvs,
        more,
        count,
    }
}

/// Compares two keys in the order that `request` asks for. Ties are in ascending key order.
fn compare(
    request: &RangeRequest,
    (a_key, a): &(Blob, &Content),
    (b_key, b): &(Blob, &Content),
) -> Ordering {
    let ascending = match request.sort_target() {
        SortTarget::Key => a_key.cmp(b_key),
        SortTarget::Version => a.version.cmp(&b.version),
        SortTarget::Create => a.created.cmp(&b.created),
        SortTarget::Mod => a.modified.cmp(&b.modified),
        SortTarget::Value => a.value.cmp(&b.value),
    };
    let order = if request.sort_order() == SortOrder::Descend {
        ascending.reverse()
    } else {
        ascending
    };
    order.then_with(|| a_key.cmp(b_key))
}

fn passes_revision_filters(request: &RangeRequest, content: &Content) -> bool {
    let is_between = |revision, least, most| revision >= least && (most == 0 || revision <= most);
    is_between(
        content.modified,
        request.min_mod_revision,
        request.max_mod_revision,
    ) && is_between(
        content.created,
        request.min_create_revision,
        request.max_create_revision,
    )
}
