//! Authorization of the watches on one stream, as a filter on both sides of the Watch service.
//!
//! A watch is checked when it is created, and again before each response once users or roles have changed. A watch
//! that was created on a lagging server therefore reports nothing from after the change that forbids it.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::task::Poll;

use bytes::Bytes;
use futures_util::{Stream, StreamExt, TryStreamExt, future, stream};
use tokio::sync::mpsc;
use tonic::Status;
use tonic::codegen::BoxStream;

use crate::etcd::EtcdService;
use crate::etcd::api::watch_request::RequestUnion;
use crate::etcd::api::{WatchCancelRequest, WatchCreateRequest, WatchRequest, WatchResponse};
use crate::etcd::auth::{Caller, Need};
use crate::etcd::error::EtcdError;

/// The filter on the responses of one stream.
pub(super) struct WatchAccess {
    shared: Arc<Shared>,
    watches: HashMap<i64, Access>,
    /// The ids of the watches that the service must cancel.
    revoked: mpsc::UnboundedSender<i64>,
}

struct Shared {
    service: EtcdService,
    caller: Caller,
    /// The verdicts on the creation requests that the service has yet to answer. It answers each, in order.
    verdicts: parking_lot::Mutex<VecDeque<Result<Access, EtcdError>>>,
}

enum Access {
    /// The caller met the need under the given version of the users and roles.
    Granted(Caller, Need, i64),
    /// The client has been told that the watch is cancelled.
    Revoked,
}

/// Returns the requests to pass to the service, and the filter for its responses.
pub(super) fn check_requests(
    service: &EtcdService,
    caller: Caller,
    requests: BoxStream<WatchRequest>,
) -> (
    impl Stream<Item = Result<WatchRequest, Status>> + Send + 'static + use<>,
    WatchAccess,
) {
    let shared = Arc::new(Shared {
        service: service.clone(),
        caller,
        verdicts: Default::default(),
    });
    let (revoked, mut revocations) = mpsc::unbounded_channel();
    let access = WatchAccess {
        shared: shared.clone(),
        watches: HashMap::new(),
        revoked,
    };
    let mut requests = requests
        .and_then(move |request| shared.clone().check(request))
        .boxed();
    let requests = stream::poll_fn(move |cx| match revocations.poll_recv(cx) {
        Poll::Ready(Some(watch_id)) => {
            let request_union = Some(RequestUnion::CancelRequest(WatchCancelRequest { watch_id }));
            Poll::Ready(Some(Ok(WatchRequest { request_union })))
        }
        Poll::Ready(None) | Poll::Pending => requests.poll_next_unpin(cx),
    });
    (requests, access)
}

impl Shared {
    async fn check(self: Arc<Self>, mut request: WatchRequest) -> Result<WatchRequest, Status> {
        if let Some(RequestUnion::CreateRequest(create)) = &mut request.request_union {
            let key = if create.key.is_empty() {
                Bytes::from_static(&[0])
            } else {
                create.key.clone()
            };
            let need = Need::read(&key, &create.range_end);
            // Each watch is a call of its own, which needs a token that is valid now.
            let caller = self.caller.for_new_call();
            let verdict = self
                .service
                .authorize(&caller, std::slice::from_ref(&need))
                .await;
            caller.establish_stream();
            if verdict.is_err() {
                // The service refuses an empty range, and its response keeps its place among the others.
                *create = WatchCreateRequest {
                    key: "b".into(),
                    range_end: "a".into(),
                    ..Default::default()
                };
            }
            self.verdicts
                .lock()
                .push_back(verdict.map(|version| Access::Granted(caller, need, version)));
        }
        Ok(request)
    }
}

impl WatchAccess {
    /// Returns the responses to pass to the client.
    pub(super) fn check_responses(
        mut self,
        responses: impl Stream<Item = Result<WatchResponse, Status>>,
    ) -> impl Stream<Item = Result<WatchResponse, Status>> {
        responses.try_filter_map(move |response| future::ok(self.check(response)))
    }

    fn check(&mut self, mut response: WatchResponse) -> Option<WatchResponse> {
        let id = response.watch_id;
        if response.created {
            match self.shared.verdicts.lock().pop_front()? {
                Ok(access) if !response.canceled => drop(self.watches.insert(id, access)),
                Ok(_) => {}
                Err(error) => response.cancel_reason = reason(error),
            }
            return Some(response);
        }
        if response.canceled {
            return (!matches!(self.watches.remove(&id), Some(Access::Revoked)))
                .then_some(response);
        }
        let (caller, need, version) = match self.watches.get_mut(&id) {
            Some(Access::Granted(caller, need, version)) => (caller, need, version),
            Some(Access::Revoked) => return None,
            // A response without events reports the progress of the whole stream.
            None => return response.events.is_empty().then_some(response),
        };
        match self
            .shared
            .service
            .reauthorize(caller, std::slice::from_ref(need), *version)
        {
            Ok(current) => {
                *version = current;
                Some(response)
            }
            Err(error) => {
                self.watches.insert(id, Access::Revoked);
                // The service has no receiver only if the stream is ending.
                let _ = self.revoked.send(id);
                let header = response.header;
                let cancel_reason = reason(error);
                Some(WatchResponse {
                    header,
                    watch_id: id,
                    canceled: true,
                    cancel_reason,
                    ..Default::default()
                })
            }
        }
    }
}

/// Formats an error as Go's gRPC library does. Clients compare the text to decide whether to authenticate again.
fn reason(EtcdError(code, message): EtcdError) -> String {
    format!("rpc error: code = {code:?} desc = {message}")
}
