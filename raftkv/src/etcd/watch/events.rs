//! One watch: its options, and the conversion of the history's changes to its events.

use std::ops::RangeInclusive;

use prost::Message;

use crate::etcd::api::event::EventType;
use crate::etcd::api::watch_create_request::FilterType;
use crate::etcd::api::{Event, KeyValue, WatchCreateRequest};
use crate::etcd::range;
use crate::raft::{Blob, Content, Delta, Store};
use crate::state;
use crate::store::KeyRange;

/// The size, in bytes, at which no further revisions are added to a batch of events.
const BATCH_BYTES: usize = 1 << 20;
/// The maximum number of revisions that are searched for one batch, so that a long history does not delay other work.
const BATCH_REVISIONS: usize = 1000;

/// An etcd client's subscription to the changes in a key range.
pub(super) struct Watch {
    pub range: KeyRange,
    /// The first revision to report.
    pub start: i64,
    /// The compacted revision when the watch was created. As in etcd, its events have no previous values.
    compacted: i64,
    puts: bool,
    deletes: bool,
    /// `true` if events include the key's previous value.
    previous: bool,
    /// `true` if the client wants periodic progress notifications.
    pub progress: bool,
    /// `true` if a large response may be split into fragments.
    pub fragment: bool,
    /// `true` if no events have been reported since the last time for a progress notification.
    pub is_idle: bool,
}

impl Watch {
    /// Returns the watch that `request` creates when the store is `store`.
    pub(super) fn new(request: &WatchCreateRequest, range: KeyRange, store: &Store) -> Self {
        let start = match request.start_revision {
            0 => state::revision(store) + 1,
            // Revision 1 is the empty store, so the first change has revision 2.
            1 if store.compacted == 1 => 2,
            revision => revision,
        };
        Self {
            range,
            start,
            compacted: store.compacted,
            puts: !request.filters().any(|filter| filter == FilterType::Noput),
            deletes: !request
                .filters()
                .any(|filter| filter == FilterType::Nodelete),
            previous: request.prev_kv,
            progress: request.progress_notify,
            fragment: request.fragment,
            is_idle: true,
        }
    }

    /// Returns the events of the first few of `revisions`, and removes those from `revisions`. A revision is never
    /// split. Returns `None` if `store` no longer has the first revision.
    pub(super) fn take_events(
        &self,
        store: &Store,
        revisions: &mut RangeInclusive<i64>,
    ) -> Option<Vec<Event>> {
        let mut events = Vec::new();
        let mut length = 0;
        for revision in
            (self.start.max(*revisions.start())..=*revisions.end()).take(BATCH_REVISIONS)
        {
            let delta = state::delta(store, revision)?;
            let changes = state::changes(delta, &self.range);
            let new = changes
                .filter_map(|(key, change)| self.event(revision, delta, &key, &change.after));
            events.extend(new.inspect(|event| length += event.encoded_len()));
            *revisions = revision + 1..=*revisions.end();
            if length >= BATCH_BYTES {
                break;
            }
        }
        *revisions = self.start.max(*revisions.start())..=*revisions.end();
        Some(events)
    }

    fn event(&self, revision: i64, delta: &Delta, key: &Blob, after: &Content) -> Option<Event> {
        let (kind, kv) = match after.version {
            0 if self.deletes => (
                EventType::Delete,
                KeyValue {
                    key: (**key).clone(),
                    mod_revision: revision,
                    ..KeyValue::default()
                },
            ),
            1.. if self.puts => (EventType::Put, range::key_value(key, after)),
            _ => return None,
        };
        // As in etcd, the previous value is that of the previous revision, even if this one changes the key twice.
        let has_previous = self.previous && after.version != 1 && revision > self.compacted;
        let first = has_previous
            .then(|| delta.steps.iter().find_map(|step| step.get(key)))
            .flatten();
        let before = first
            .map(|change| &change.before)
            .filter(|before| before.version > 0);
        Some(Event {
            r#type: kind.into(),
            kv: Some(kv),
            prev_kv: before.map(|before| range::key_value(key, before)),
        })
    }
}

/// Splits `events` into lists that each fit into a response of `max_bytes`, or have a single event.
pub(super) fn fragments(events: Vec<Event>, max_bytes: usize) -> Vec<Vec<Event>> {
    // Upper bounds for a response's other fields, and for the tag and length before an event.
    const RESPONSE_OVERHEAD: usize = 64;
    const EVENT_OVERHEAD: usize = 6;
    let (mut fragments, mut length): (Vec<Vec<Event>>, _) = (Vec::new(), 0);
    for event in events {
        let size = event.encoded_len() + EVENT_OVERHEAD;
        length += size;
        match fragments.last_mut() {
            Some(last) if length + RESPONSE_OVERHEAD <= max_bytes => last.push(event),
            _ => {
                fragments.push(vec![event]);
                length = size;
            }
        }
    }
    fragments
}
