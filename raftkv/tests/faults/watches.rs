//! Clients that watch keys, resume on another stream when theirs ends, and record every response.

pub mod check;

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use futures_util::{Stream, StreamExt, stream};
use raftkv::etcd::api::event::EventType;
use raftkv::etcd::api::watch_client::WatchClient;
use raftkv::etcd::api::watch_request::RequestUnion;
use raftkv::etcd::api::{
    self, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use tokio::time::{sleep, timeout};

use self::check::{Event, Response, Session};
use crate::context::{Context, respond};

/// The interval between a watcher's requests for a progress notification.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(150);

/// The behaviour of one watching client.
pub struct Watcher {
    /// The server to which the watcher stays connected for as long as it can. With `None`, the watcher often moves to a
    /// random server, and may then go back a few revisions.
    pub server: Option<usize>,
    /// The common prefix of the watched keys.
    pub prefix: String,
    /// The first revision to watch.
    pub first: i64,
    /// The revision of the latest event that the watcher has received.
    pub position: Arc<AtomicI64>,
}

/// Returns the `key` and the `range_end` that select the keys with `prefix`, which is empty or ends with `/`.
pub fn range_of(prefix: &str) -> (String, String) {
    match prefix.strip_suffix('/') {
        Some(stem) => (prefix.to_owned(), format!("{stem}0")),
        None => ("\0".to_owned(), "\0".to_owned()),
    }
}

pub fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn event(event: &api::Event) -> Event {
    let kv = event.kv.clone().unwrap_or_default();
    let value = (event.r#type() == EventType::Put).then(|| text(&kv.value));
    Event {
        revision: kv.mod_revision,
        key: text(&kv.key),
        value,
    }
}

/// Returns the requests of a stream: `create`, and then requests for progress. The first of those follows at once, while
/// the watch still catches up.
fn requests(create: RequestUnion) -> impl Stream<Item = WatchRequest> + Send + 'static {
    let progress = stream::unfold(Duration::ZERO, |delay| async move {
        sleep(delay).await;
        Some((
            RequestUnion::ProgressRequest(WatchProgressRequest {}),
            PROGRESS_INTERVAL,
        ))
    });
    stream::iter([create])
        .chain(progress)
        .map(|request| WatchRequest {
            request_union: Some(request),
        })
}

impl Watcher {
    /// Watches until the client is stopped, and returns one session for each stream.
    pub async fn run(self, mut context: Context) -> Vec<Session> {
        let mut sessions = Vec::new();
        while !context.is_stopped() {
            let next = self.position.load(Ordering::Relaxed) + 1;
            let (server, start, length) = match self.server {
                Some(server) => (server, next, Duration::MAX),
                None => {
                    let back = if context.rng.bool() {
                        context.rng.i64(1..20)
                    } else {
                        0
                    };
                    (
                        context.random_server().0,
                        next - back,
                        Duration::from_millis(context.rng.u64(100..1500)),
                    )
                }
            };
            let prefix = self.prefix.clone();
            let start = start.max(self.first);
            let mut session = Session {
                server,
                prefix,
                start,
                responses: Vec::new(),
            };
            self.record(&context, &mut session, length).await;
            sessions.push(session);
            sleep(Duration::from_millis(50)).await;
        }
        sessions
    }

    /// Opens the stream of `session`, and records its responses until it ends or `length` has passed.
    async fn record(&self, context: &Context, session: &mut Session, length: Duration) {
        let (key, range_end) = range_of(&self.prefix);
        let start = Instant::now();
        let create = RequestUnion::CreateRequest(WatchCreateRequest {
            key: key.into(),
            range_end: range_end.into(),
            start_revision: session.start,
            progress_notify: true,
            ..WatchCreateRequest::default()
        });
        let mut client = WatchClient::new(context.endpoints.channels[session.server].clone());
        let Ok(mut responses) = respond(client.watch(requests(create))).await else {
            return;
        };
        while !context.is_stopped() && start.elapsed() < length {
            let Ok(response) = timeout(PROGRESS_INTERVAL, responses.message()).await else {
                continue;
            };
            let Ok(Some(WatchResponse {
                header,
                created,
                canceled,
                compact_revision,
                events,
                ..
            })) = response
            else {
                return;
            };
            if canceled {
                session.responses.extend(
                    (compact_revision > 0).then_some(Response::Compacted(compact_revision)),
                );
                return;
            }
            let events: Vec<_> = events.iter().map(event).collect();
            match events.last() {
                Some(last) => {
                    self.position.fetch_max(last.revision, Ordering::Relaxed);
                    session.responses.push(Response::Events(events));
                }
                None if created => {}
                None => session
                    .responses
                    .push(Response::Progress(header.unwrap_or_default().revision)),
            }
        }
    }
}
