//! Key ranges in etcd's API: their conversion to the model's ranges, and the filters, order and limit of a range read.

use mpcal_runtime::value::Str;

use super::api::range_request::{SortOrder, SortTarget};
use super::api::{KeyValue, RangeRequest, RangeResponse, ResponseHeader};
use super::error::{EtcdError, NO_KEY};
use crate::raft::Content;
use crate::text;

/// Converts etcd's `key` and `range_end` to the model's range `(from, to)`.
///
/// The model's range is half-open, except that `from == to` selects that single key.
pub(super) fn keys(key: &[u8], end: &[u8]) -> Result<(Str, Str), EtcdError> {
    let from = text::from_bytes(key);
    match end {
        _ if key.is_empty() => Err(NO_KEY),
        [] => Ok((from.clone(), from)),
        [0] => Ok((from, text::END)),
        // In etcd, the range from a key to itself is empty. No key sorts before the empty string, so this range is
        // empty too.
        _ if end == key => Ok((from, Str::literal(""))),
        _ => Ok((from, text::from_bytes(end))),
    }
}

/// Returns `true` if `key` is in the key range `from..to`, which excludes `to`. As a special case, `from == to` denotes
/// the single key `from`.
pub(super) fn contains(from: &Str, to: &Str, key: &Str) -> bool {
    (from <= key && key < to) || (from == to && from == key)
}

/// Builds etcd's `KeyValue` message for `key`. `content` is the key's value and metadata in the store.
pub(super) fn key_value(key: &Str, content: &Content) -> KeyValue {
    KeyValue {
        key: text::to_bytes(key),
        value: text::to_bytes(&content.value),
        version: content.version,
        create_revision: content.created,
        mod_revision: content.modified,
        lease: content.lease,
    }
}

/// Builds the response to an etcd range request. `found` yields the keys in the requested range, with their contents.
/// This function applies the request's filters, sort order and limit to them.
///
/// An item with version 0 stands for a key that does not exist, and is skipped.
pub(super) fn respond<'f>(
    request: &RangeRequest,
    found: impl Iterator<Item = (Str, &'f Content)>,
    header: Option<ResponseHeader>,
) -> RangeResponse {
    let limit = usize::try_from(request.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX);
    let (order, target) = (request.sort_order(), request.sort_target());
    let is_sorted = target == SortTarget::Key && order != SortOrder::Descend;
    let (mut chosen, mut count, mut matching) = (Vec::new(), 0, 0);
    for (key, content) in found.filter(|(_, content)| content.version > 0) {
        count += 1;
        if !request.count_only && passes_revision_filters(request, content) {
            matching += 1;
            if !is_sorted || matching <= limit {
                chosen.push((key, content));
            }
        }
    }
    if !is_sorted {
        chosen.sort_by(|(a_key, a), (b_key, b)| {
            let ascending = match target {
                SortTarget::Key => a_key.cmp(b_key),
                SortTarget::Version => a.version.cmp(&b.version),
                SortTarget::Create => a.created.cmp(&b.created),
                SortTarget::Mod => a.modified.cmp(&b.modified),
                SortTarget::Value => a.value.cmp(&b.value),
            };
            if order == SortOrder::Descend {
                ascending.reverse()
            } else {
                ascending
            }
        });
    }
    chosen.truncate(limit);
    let mut kvs: Vec<_> = chosen.iter().map(|(key, content)| key_value(key, content)).collect();
    if request.keys_only {
        kvs.iter_mut().for_each(|kv| kv.value.clear());
    }
    RangeResponse { header, kvs, more: matching > limit, count }
}

fn passes_revision_filters(request: &RangeRequest, content: &Content) -> bool {
    let is_between = |revision, least, most| revision >= least && (most == 0 || revision <= most);
    is_between(content.modified, request.min_mod_revision, request.max_mod_revision)
        && is_between(content.created, request.min_create_revision, request.max_create_revision)
}
