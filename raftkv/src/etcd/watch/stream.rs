//! One gRPC stream, which multiplexes any number of watches.
//!
//! A stream works in rounds. A round starts with the dispatcher's notifications up to some revision, and gives each
//! notified watch one batch of events. At the end of the round, every watch without a backlog has reported exactly the
//! events up to that revision. Progress is announced only then, so it never overtakes an event or goes backwards.

use std::collections::{BTreeMap, VecDeque};
use std::future::pending;
use std::ops::RangeInclusive;
use std::sync::Arc;

use futures_util::FutureExt;
use mpcal_runtime::host::{self, Sleep};
use tonic::{Status, Streaming};

use super::dispatcher::{self, Due, Inbox};
use super::events::{self, Watch};
use crate::etcd::api::watch_request::RequestUnion;
use crate::etcd::api::{WatchCreateRequest, WatchRequest, WatchResponse};
use crate::etcd::error::COMPACTED;
use crate::etcd::{EtcdService, range};
use crate::raft::Store;
use crate::state;

/// The placeholder watch id in a response that belongs to no watch. It is used to report the progress of the whole
/// stream, and to reject a request to create a watch.
const NO_WATCH: i64 = -1;
/// The maximum number of equal answers to progress requests that have accumulated during a backlog.
const MAX_ANSWERS: usize = 1024;

/// The state of one stream.
pub(super) struct WatchStream {
    service: EtcdService,
    /// The client's requests, or `None` once the client has closed its side of the stream.
    requests: Option<Streaming<WatchRequest>>,
    watches: BTreeMap<i64, Watch>,
    /// The next id for a watch whose client chooses none.
    next_id: i64,
    inbox: Arc<Inbox>,
    /// The watches that have yet to take their turn in this round.
    round: Due,
    /// The revision with which this round started.
    revision: i64,
    /// The revisions that remain for the next round.
    backlog: Due,
    /// The progress to announce at the end of this round.
    announcing: Progress,
    /// The progress to announce at the end of the next round.
    wanted: Progress,
    progress_timer: Sleep,
    /// The responses that are waiting to be sent. They belong to one request, batch or announcement.
    ready: VecDeque<WatchResponse>,
}

/// The reasons for announcing progress.
#[derive(Clone, Copy, Default, PartialEq)]
struct Progress {
    /// The number of requests for the progress of the whole stream.
    requests: usize,
    /// `true` if the periodic notifications of idle watches are due.
    is_time: bool,
}

impl WatchStream {
    pub(super) fn new(service: EtcdService, requests: Streaming<WatchRequest>) -> Self {
        Self {
            progress_timer: host::sleep(service.settings.api.watch_progress_interval),
            service,
            requests: Some(requests),
            watches: BTreeMap::new(),
            next_id: 0,
            inbox: Arc::default(),
            round: Due::new(),
            revision: 0,
            backlog: Due::new(),
            announcing: Progress::default(),
            wanted: Progress::default(),
            ready: VecDeque::new(),
        }
    }

    /// Returns the next response, or `None` when the stream has ended.
    ///
    /// Responses are computed only when the client can take one, which provides backpressure.
    pub(super) async fn next(&mut self) -> Option<Result<WatchResponse, Status>> {
        loop {
            if let Some(response) = self.ready.pop_front() {
                return Some(Ok(response));
            }
            // A search that finds no events must not keep the thread from other tasks.
            tokio::task::coop::consume_budget().await;
            let input = if self.work() {
                self.input().now_or_never()
            } else if self.requests.is_none() && self.watches.is_empty() {
                return None;
            } else {
                Some(self.input().await)
            };
            if let Some(Err(status)) = input {
                return Some(Err(status));
            }
        }
    }

    /// Serves one watch, or ends a round and starts the next. Returns `false` if there is nothing to do.
    fn work(&mut self) -> bool {
        if let Some((id, revisions)) = self.round.pop_first() {
            self.serve(id, revisions);
            return true;
        }
        self.announce();
        self.announcing = std::mem::take(&mut self.wanted);
        let (due, revision) = self.service.watches.collect(&self.inbox);
        (self.round, self.revision) = (std::mem::take(&mut self.backlog), revision);
        due.into_iter()
            .for_each(|(id, revisions)| dispatcher::extend(&mut self.round, id, revisions));
        !self.ready.is_empty() || !self.round.is_empty() || self.announcing != Progress::default()
    }

    /// Waits for a request, a notification or the time for progress notifications, and handles it.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    async fn input(&mut self) -> Result<(), Status> {
        let request = async {
            match &mut self.requests {
                Some(requests) => requests.message().await,
                None => pending().await,
            }
        };
        tokio::select! {
            biased;
            () = &mut self.progress_timer => {
                self.wanted.is_time = true;
                self.progress_timer = host::sleep(self.service.settings.api.watch_progress_interval);
            }
            request = request => match request? {
                Some(request) => self.handle(request.request_union),
                None => self.requests = None,
            },
            () = self.inbox.filled.notified() => {}
        }
        Ok(())
    }

    /// Prepares one batch of events for the watch `id`.
    fn serve(&mut self, id: i64, mut revisions: RangeInclusive<i64>) {
        let store = self.service.watches.store();
        let Some(watch) = self.watches.get_mut(&id) else {
            return;
        };
        let Some(events) = watch.take_events(&store, &mut revisions) else {
            return self.cancel_compacted(id, &store);
        };
        watch.is_idle &= events.is_empty();
        let fragments = match events.is_empty() {
            true => Vec::new(),
            false if watch.fragment => {
                events::fragments(events, self.service.settings.api.max_request_bytes)
            }
            false => vec![events],
        };
        // Some clients resume after the revision in the header, so it must not cover the backlog.
        let revision = if revisions.is_empty() {
            self.revision
        } else {
            revisions.start() - 1
        };
        let count = fragments.len();
        for (number, events) in (1..).zip(fragments) {
            self.ready.push_back(WatchResponse {
                events,
                fragment: number < count,
                ..self.response(id, revision)
            });
        }
        if !revisions.is_empty() {
            self.backlog.insert(id, revisions);
        }
    }

    /// Announces the progress that was wanted when the round started.
    ///
    /// A watch that starts later than the next revision gets no announcement, because its client would resume too early.
    fn announce(&mut self) {
        let Progress { requests, is_time } = std::mem::take(&mut self.announcing);
        let revision = self.revision;
        if is_time {
            let mut idle = Vec::new();
            for (id, watch) in self.watches.iter_mut().filter(|(_, watch)| watch.progress) {
                let was_idle = std::mem::replace(&mut watch.is_idle, true);
                idle.extend(
                    (was_idle && watch.start <= revision + 1 && !self.backlog.contains_key(id))
                        .then_some(*id),
                );
            }
            for id in idle {
                self.ready.push_back(self.response(id, revision));
            }
        }
        if !self.backlog.is_empty() {
            self.wanted.requests += requests;
        } else if requests > 0
            && self
                .watches
                .values()
                .all(|watch| watch.start <= revision + 1)
        {
            self.ready.extend(std::iter::repeat_n(
                self.response(NO_WATCH, revision),
                requests.min(MAX_ANSWERS),
            ));
        }
    }

    fn handle(&mut self, request: Option<RequestUnion>) {
        match request {
            Some(RequestUnion::CreateRequest(request)) => {
                if let Err(cancel_reason) = self.create(&request) {
                    let response =
                        self.response(NO_WATCH, state::revision(&self.service.watches.store()));
                    self.ready.push_back(WatchResponse {
                        created: true,
                        canceled: true,
                        cancel_reason,
                        ..response
                    });
                }
            }
            Some(RequestUnion::CancelRequest(request)) => {
                let existed = self.remove(request.watch_id);
                if existed {
                    let response = self.response(
                        request.watch_id,
                        state::revision(&self.service.watches.store()),
                    );
                    self.ready.push_back(WatchResponse {
                        canceled: true,
                        ..response
                    });
                }
            }
            Some(RequestUnion::ProgressRequest(_)) => {
                // The answer must cover every revision that this server has returned to a client.
                self.service.watches.catch_up();
                self.wanted.requests += 1;
            }
            // The request is of a kind that only a newer version of the protocol has.
            None => {}
        }
    }

    /// Adds a watch, or returns the reason for rejecting it.
    fn create(&mut self, request: &WatchCreateRequest) -> Result<(), String> {
        let key = if request.key.is_empty() {
            &[0]
        } else {
            &*request.key
        };
        let range = range::keys(key, &request.range_end)
            .ok()
            .filter(|range| !range.is_empty());
        if request.start_revision < 0 {
            return Err(COMPACTED.1.to_owned());
        }
        let range = range.ok_or("mvcc: watcher range is empty")?;
        let id = match request.watch_id {
            0 => {
                let id = (self.next_id..)
                    .find(|id| !self.watches.contains_key(id))
                    .unwrap_or_default();
                self.next_id = id + 1;
                id
            }
            id if self.watches.contains_key(&id) => {
                return Err("mvcc: duplicate watch ID provided on the WatchStream".to_owned());
            }
            id => id,
        };
        let store = self.service.watches.subscribe(&self.inbox, id, &range);
        let watch = Watch::new(request, range, &store);
        let now = state::revision(&store);
        let start = watch.start;
        self.watches.insert(id, watch);
        self.ready.push_back(WatchResponse {
            created: true,
            ..self.response(id, now)
        });
        if start < state::first_retained(&store) {
            self.cancel_compacted(id, &store);
        } else if start <= now {
            self.backlog.insert(id, start..=now);
        }
        // The revision of this round may precede the new watch, so postpone its announcements.
        let postponed = std::mem::take(&mut self.announcing);
        self.wanted.requests += postponed.requests;
        self.wanted.is_time |= postponed.is_time;
        Ok(())
    }

    fn cancel_compacted(&mut self, id: i64, store: &Store) {
        self.remove(id);
        // As in etcd, the header has no revision, because the watch has not reached one.
        let compact_revision = state::first_retained(store);
        self.ready.push_back(WatchResponse {
            canceled: true,
            compact_revision,
            ..self.response(id, 0)
        });
    }

    /// Removes the watch `id`. Returns `false` if there is none.
    fn remove(&mut self, id: i64) -> bool {
        let Some(watch) = self.watches.remove(&id) else {
            return false;
        };
        self.service
            .watches
            .unsubscribe(&self.inbox, id, &watch.range);
        self.round.remove(&id);
        self.backlog.remove(&id);
        true
    }

    /// Returns a response with no events and no flags set.
    fn response(&self, watch_id: i64, revision: i64) -> WatchResponse {
        WatchResponse {
            header: Some(self.service.header(revision)),
            watch_id,
            ..WatchResponse::default()
        }
    }
}

impl Drop for WatchStream {
    fn drop(&mut self) {
        for (id, watch) in &self.watches {
            self.service
                .watches
                .unsubscribe(&self.inbox, *id, &watch.range);
        }
    }
}
