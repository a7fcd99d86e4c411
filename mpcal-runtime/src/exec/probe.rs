//! The probe through which another task asks a running archetype for its status.
//!
//! A request makes the driver attempt its next step with an explanation. Until then, the driver only tests a flag.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use crate::host;
use crate::txn::explanation::{BlockedPath, Detail, Explanation};
use crate::txn::wait_list::Notifier;

/// The time that a driver has to answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(1);

/// The execution state of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Activity {
    /// The process has just taken a step.
    Running,
    /// Every path through the process's next step is blocked.
    Blocked,
    /// A step has not ended within a second, for example because it waits for the disk or for replicas.
    Committing,
    /// The process has terminated.
    Done,
    /// The process has failed, or its node was stopped.
    Stopped,
}

/// A driver's answer to a probe.
#[derive(Clone)]
pub(crate) struct Report {
    pub(crate) activity: Activity,
    pub(crate) label: Option<&'static str>,
    pub(crate) paths: Vec<BlockedPath>,
    /// The number of steps that the driver has committed.
    pub(crate) step_count: u64,
    /// The variables and parameters with their shortened values, if they were requested.
    pub(crate) variables: Vec<(&'static str, String)>,
}

impl From<Activity> for Report {
    fn from(activity: Activity) -> Self {
        Self {
            activity,
            label: None,
            paths: Vec::new(),
            step_count: 0,
            variables: Vec::new(),
        }
    }
}

/// The state that a driver shares with the tasks that ask for its status.
#[derive(Default)]
pub(crate) struct Probe {
    /// The signal on which the driver sleeps.
    pub(crate) alarm: Arc<Notifier>,
    is_requested: AtomicBool,
    state: Mutex<ProbeState>,
    ended: Notify,
}

#[derive(Default)]
struct ProbeState {
    requests: Vec<(Detail, oneshot::Sender<Report>)>,
    /// The final activity, once the driver has ended.
    end: Option<Activity>,
}

impl Probe {
    /// Asks the driver for its status.
    pub(crate) async fn ask(&self, detail: Detail) -> Report {
        let (request, answer) = oneshot::channel();
        {
            let mut state = self.state.lock();
            if let Some(activity) = state.end {
                return activity.into();
            }
            state.requests.retain(|(_, request)| !request.is_closed());
            state.requests.push((detail, request));
            self.is_requested.store(true, Ordering::SeqCst);
        }
        self.alarm.wake_task();

        let answer = host::timeout(ANSWER_LIMIT, answer).await;
        answer
            .ok()
            .and_then(Result::ok)
            .unwrap_or_else(|| Activity::Committing.into())
    }

    #[inline]
    pub(crate) fn is_requested(&self) -> bool {
        self.is_requested.load(Ordering::SeqCst)
    }

    /// Awaits `sleep`, which must wait on [`alarm`](Self::alarm). A request ends the wait with the default value.
    pub(crate) async fn interrupt<T: Default>(
        &self,
        mut sleep: Pin<&mut impl Future<Output = T>>,
    ) -> T {
        poll_fn(|cx| match sleep.as_mut().poll(cx) {
            Poll::Pending if self.is_requested() => Poll::Ready(T::default()),
            polled => polled,
        })
        .await
    }

    /// Returns an empty explanation with the detail that the oldest request asks for.
    #[cold]
    pub(crate) fn new_explanation(&self) -> Box<Explanation> {
        let state = self.state.lock();
        let oldest = state.requests.first().map(|(detail, _)| *detail);
        Box::new(Explanation {
            detail: oldest.unwrap_or(Detail::Excerpts),
            ..Explanation::default()
        })
    }

    /// Answers the open requests for `detail`. Any others need another attempt.
    pub(crate) fn answer(&self, detail: Detail, report: &Report) {
        let mut state = self.state.lock();
        for (wanted, request) in std::mem::take(&mut state.requests) {
            if wanted == detail {
                drop(request.send(report.clone()));
            } else {
                state.requests.push((wanted, request));
            }
        }

        let has_requests = !state.requests.is_empty();
        self.is_requested.store(has_requests, Ordering::SeqCst);
    }

    /// Returns `true` if the archetype has terminated.
    pub(crate) fn is_done(&self) -> bool {
        self.state.lock().end == Some(Activity::Done)
    }

    /// Waits until the archetype has terminated. Never completes if it fails or is stopped.
    pub(crate) async fn done(&self) {
        loop {
            let ended = self.ended.notified();
            if self.is_done() {
                return;
            }
            ended.await;
        }
    }

    /// Answers all open and future requests with `activity`.
    pub(crate) fn end(&self, activity: Activity) {
        let mut state = self.state.lock();
        state.end = Some(activity);
        self.is_requested.store(false, Ordering::SeqCst);
        for (_, request) in std::mem::take(&mut state.requests) {
            drop(request.send(activity.into()));
        }
        drop(state);
        self.ended.notify_waiters();
    }
}
