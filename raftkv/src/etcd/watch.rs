//! etcd's Watch service, served from the revision history in the local state machine.
//!
//! A watch is only a key range and the next revision to report, so no events are buffered for a slow client. Such a
//! client receives larger batches, and its watch is cancelled once the next revision has been compacted.

use std::collections::VecDeque;
use std::future::pending;
use std::pin::Pin;
use std::time::Duration;

use futures_util::{stream, Stream};
use mpcal_runtime::host::{self, Sleep};
use prost::Message;
use tokio::time::Instant;
use tonic::{Request, Response, Status, Streaming};

use super::api::event::EventType;
use super::api::watch_create_request::FilterType;
use super::api::watch_request::RequestUnion;
use super::api::{watch_server, Event, KeyValue, ResponseHeader, WatchCreateRequest, WatchRequest, WatchResponse};
use super::error::NO_LEADER;
use super::{range, EtcdService};
use crate::handle::Handle;
use crate::raft::{Blob, Change, Store};
use crate::state::{self, LocalStore};
use crate::store::KeyRange;

/// The maximum number of watches on one gRPC stream.
const MAX_WATCHES: usize = 4096;
/// The size limit of a watch response, in bytes. No further revisions are added to a response that has reached this
/// size. If the client allows fragments, a larger response is split at this size.
const BATCH_BYTES: usize = 1 << 20;
/// The interval between progress notifications for watches that request them.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(600);
/// The interval at which a watch stream checks that this server still knows of a leader. A stream makes this check only
/// if its client set etcd's "require leader" option.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time that this server may be without a leader before it fails watch streams. Only streams with etcd's "require
/// leader" option are affected. The timeout is longer than a normal election.
const NO_LEADER_TIMEOUT: Duration = Duration::from_secs(2);
/// The placeholder watch id in a response that belongs to no watch. It is used to report the progress of the whole
/// stream, and to reject a request to create a watch.
const NO_WATCH: i64 = -1;

#[tonic::async_trait]
impl watch_server::Watch for EtcdService {
    type WatchStream = Pin<Box<dyn Stream<Item = Result<WatchResponse, Status>> + Send>>;

    async fn watch(&self, request: Request<Streaming<WatchRequest>>) -> Result<Response<Self::WatchStream>, Status> {
        // Catch up first. Otherwise a watch for future changes would report old entries that a restarted server
        // replays.
        self.serializable_store().await?;
        let watches = MultiplexedWatches {
            needs_leader: request.metadata().contains_key("hasleader"),
            requests: Some(request.into_inner()),
            handle: self.handle.clone(),
            leaderless_since: None,
            state: self.state.clone(),
            header: self.header(0),
            watches: VecDeque::new(),
            next_id: 0,
            ready: VecDeque::new(),
            progress: host::sleep(PROGRESS_INTERVAL),
        };
        Ok(Response::new(Box::pin(stream::unfold(watches, |mut watches| async {
            watches.next().await.map(|response| (response, watches))
        }))))
    }
}

/// The state of one gRPC watch stream, which multiplexes any number of watches.
struct MultiplexedWatches {
    /// The client's requests, or `None` once the client has closed its side of the stream.
    requests: Option<Streaming<WatchRequest>>,
    handle: Handle,
    /// `true` if this stream must end with an error when the server knows of no Raft leader. A client requests this
    /// with the gRPC metadata `hasleader`.
    needs_leader: bool,
    /// The start of the current period in which this server knows of no Raft leader, or `None` if it knew a leader at
    /// the last check. If `needs_leader` is set, the stream fails once this period reaches `NO_LEADER_TIMEOUT`.
    leaderless_since: Option<Instant>,
    state: LocalStore,
    /// The header for this stream's responses, which includes a revision of the store.
    ///
    /// Once the `ready` queue is empty, all events up to that revision have been sent for every watch.
    header: ResponseHeader,
    /// The stream's active watches, each with its watch id. They are checked for new events round-robin: a watch moves
    /// to the back of the queue after its turn.
    watches: VecDeque<(i64, EtcdWatch)>,
    /// The next id to assign automatically, for a client that creates a watch without choosing an id. Ids that are
    /// already in use are skipped.
    next_id: i64,
    /// The responses that are waiting to be sent.
    ready: VecDeque<WatchResponse>,
    progress: Sleep,
}

/// An etcd client's subscription to the changes in a key range. It holds the range, the next revision to report, and
/// the options that the client chose.
struct EtcdWatch {
    range: KeyRange,
    /// The first store revision whose changes this watch has not yet reported to the client.
    next: i64,
    puts: bool,
    deletes: bool,
    /// `true` if events include the key's previous value.
    previous: bool,
    /// `true` if the client wants periodic progress notifications.
    progress: bool,
    /// `true` if a large response may be split into fragments.
    fragment: bool,
}

impl MultiplexedWatches {
    /// Returns the next response, or `None` when the stream has ended.
    ///
    /// Responses are computed only when the client can take one, which provides backpressure.
    async fn next(&mut self) -> Option<Result<WatchResponse, Status>> {
        loop {
            if self.ready.is_empty() {
                self.scan_history(&self.state.now());
            }
            if let Some(response) = self.ready.pop_front() {
                return Some(Ok(response));
            }
            if self.requests.is_none() && self.watches.is_empty() {
                return None;
            }
            tokio::select! {
                biased;
                request = message(&mut self.requests) => match request.ok()? {
                    Some(request) => self.handle(request.request_union),
                    None => self.requests = None,
                },
                () = no_leader(&self.handle, &mut self.leaderless_since), if self.needs_leader => {
                    self.needs_leader = false;
                    (self.requests, self.watches) = (None, VecDeque::new());
                    return Some(Err(NO_LEADER.into()));
                }
                () = self.state.changed() => {}
                () = &mut self.progress => {
                    let idle = self.watches.iter().filter(|(_, watch)| watch.progress);
                    self.ready.extend(idle.map(|(id, _)| empty_response(*id, self.header)));
                    self.progress = host::sleep(PROGRESS_INTERVAL);
                }
            }
        }
    }

    /// Prepares the next responses for the client. Searches the store's history for one watch after another, until a
    /// watch has something to report, and adds that watch's responses to `self.ready`.
    ///
    /// If `self.ready` is still empty afterwards, all watches are up to date.
    fn scan_history(&mut self, store: &Store) {
        self.header.revision = state::revision(store);
        for _ in 0..self.watches.len() {
            let Some((id, mut watch)) = self.watches.pop_front() else { return };
            if watch.next < state::first_retained(store) {
                let compact_revision = state::first_retained(store);
                return self.ready.push_back(WatchResponse {
                    canceled: true,
                    compact_revision,
                    ..empty_response(id, self.header)
                });
            }
            let mut events = watch.take_events(store);
            while !events.is_empty() {
                let rest = if watch.fragment { events.split_off(first_fragment_len(&events)) } else { Vec::new() };
                let fragment = !rest.is_empty();
                self.ready.push_back(WatchResponse { events, fragment, ..empty_response(id, self.header) });
                events = rest;
            }
            self.watches.push_back((id, watch));
            if !self.ready.is_empty() {
                return;
            }
        }
    }

    fn handle(&mut self, request: Option<RequestUnion>) {
        let response = match request {
            Some(RequestUnion::CreateRequest(request)) => match self.create(&request) {
                Ok(id) => WatchResponse { created: true, ..empty_response(id, self.header) },
                Err(why) => WatchResponse {
                    created: true,
                    canceled: true,
                    cancel_reason: why.to_owned(),
                    ..empty_response(NO_WATCH, self.header)
                },
            },
            Some(RequestUnion::CancelRequest(request)) => {
                let before = self.watches.len();
                self.watches.retain(|(id, _)| *id != request.watch_id);
                if self.watches.len() == before {
                    return;
                }
                WatchResponse { canceled: true, ..empty_response(request.watch_id, self.header) }
            }
            Some(RequestUnion::ProgressRequest(_)) => empty_response(NO_WATCH, self.header),
            // The request is of a kind that only a newer version of the protocol has.
            None => return,
        };
        self.ready.push_back(response);
    }

    /// Adds a watch and returns its id, or the reason for rejecting it.
    fn create(&mut self, request: &WatchCreateRequest) -> Result<i64, &'static str> {
        let is_taken = |id: i64| self.watches.iter().any(|(other, _)| *other == id);
        let key = if request.key.is_empty() { &[0] } else { &*request.key };
        let range = range::keys(key, &request.range_end).map_err(|_| "etcdserver: key is not provided")?;
        if range.is_empty() {
            return Err("mvcc: watcher range is empty");
        }
        if self.watches.len() >= MAX_WATCHES {
            return Err("too many watches in one stream");
        }
        let id = match request.watch_id {
            0 => {
                let id = (self.next_id..).find(|id| !is_taken(*id)).unwrap_or_default();
                self.next_id = id + 1;
                id
            }
            id if is_taken(id) => return Err("mvcc: duplicate watch ID provided on the WatchStream"),
            id => id,
        };
        let next = match request.start_revision {
            0 => self.header.revision + 1,
            // Revision 1 is the empty store, so the first change has revision 2.
            revision => revision.max(2),
        };
        let watch = EtcdWatch {
            range,
            next,
            puts: !request.filters().any(|filter| filter == FilterType::Noput),
            deletes: !request.filters().any(|filter| filter == FilterType::Nodelete),
            previous: request.prev_kv,
            progress: request.progress_notify,
            fragment: request.fragment,
        };
        self.watches.push_back((id, watch));
        Ok(id)
    }
}

/// Waits for the client's next request. Never completes if `requests` is `None`.
async fn message(requests: &mut Option<Streaming<WatchRequest>>) -> Result<Option<WatchRequest>, Status> {
    match requests {
        Some(requests) => requests.message().await,
        None => pending().await,
    }
}

/// Completes once this server has known of no leader for `NO_LEADER_TIMEOUT`, so that the caller can end a watch stream
/// that requires a leader. `leaderless_since` keeps the start of the leaderless period between calls.
async fn no_leader(handle: &Handle, leaderless_since: &mut Option<Instant>) {
    loop {
        let now = host::now();
        match handle.leader() {
            Some(_) => *leaderless_since = None,
            None if now - *leaderless_since.get_or_insert(now) >= NO_LEADER_TIMEOUT => return,
            None => {}
        }
        host::sleep(LEADER_POLL_INTERVAL).await;
    }
}

/// Returns a response for `watch_id` with no events and no flags set.
fn empty_response(watch_id: i64, header: ResponseHeader) -> WatchResponse {
    WatchResponse { header: Some(header), watch_id, ..WatchResponse::default() }
}

/// Returns the index at which to split a large watch response into fragments. The first fragment takes events until
/// their encoded size reaches `BATCH_BYTES`.
fn first_fragment_len(events: &[Event]) -> usize {
    let mut length = 0;
    let fits = |event: &&Event| {
        let fits = length < BATCH_BYTES;
        length += event.encoded_len();
        fits
    };
    events.iter().take_while(fits).count()
}

impl EtcdWatch {
    /// Returns the next batch of changes to the watched keys, and advances `self.next` so that they are reported only
    /// once.
    ///
    /// The batch ends once its size reaches `BATCH_BYTES`, but never in the middle of a revision.
    fn take_events(&mut self, store: &Store) -> Vec<Event> {
        let (mut events, mut length) = (Vec::new(), 0);
        while length < BATCH_BYTES {
            let Some(delta) = state::delta(store, self.next) else { break };
            let all = state::changes(delta, &self.range).filter_map(|(key, change)| self.event(&key, change));
            events.extend(all.inspect(|event| length += event.encoded_len()));
            self.next += 1;
        }
        events
    }

    fn event(&self, key: &Blob, change: &Change) -> Option<Event> {
        let (before, after) = (&change.before, &change.after);
        let (kind, kv) = match after.version {
            0 if self.deletes => {
                let deleted = KeyValue { key: (**key).clone(), mod_revision: self.next, ..KeyValue::default() };
                (EventType::Delete, deleted)
            }
            1.. if self.puts => (EventType::Put, range::key_value(key, after)),
            _ => return None,
        };
        let prev_kv = (self.previous && before.version > 0).then(|| range::key_value(key, before));
        Some(Event { r#type: kind.into(), kv: Some(kv), prev_kv })
    }
}
