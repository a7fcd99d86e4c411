//! The client sessions inside a server's process, which submit commands on behalf of etcd's clients.
//!
//! Each session runs the model's `Client` archetype, with this server as its only server. It resends its request after
//! a timeout, and as soon as the server learns of a new leader.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::{input, output, Family, InputSender, Output, OutputReceiver, Shared, Timer};
use mpcal_runtime::value::Seq;
use mpcal_runtime::{MappingMacro, Node, Section, StepResult};
use parking_lot::Mutex;
use tokio::sync::{oneshot, Notify};

use crate::client::Error;
use crate::raft::{self, ClientParameters, Command, Constants, Outcome, ReplyRecord, Report, Request};
use crate::store;

/// The time limit for a command or a read index.
pub(crate) const COMMAND_TIMEOUT: Duration = Duration::from_secs(5);
/// The range of the timeout after which a request is resent to the same leader. Only a broken connection or a full
/// queue loses such a request.
const RETRY_TIMEOUT: std::ops::Range<Duration> = Duration::from_millis(500)..Duration::from_millis(1000);
/// The number of replies that can wait for a session, which gets several only if it has resent its request.
const MAX_REPLIES: usize = 16;

type Routes = Mutex<HashMap<i64, InputSender<ReplyRecord>>>;

/// A pool of sessions.
pub(crate) struct Sessions {
    constants: Arc<Constants>,
    requests: Output<Request>,
    routes: Arc<Routes>,
    idle: Mutex<Vec<Session>>,
    /// The number of leaders that the server has known.
    leader_count: Shared<i64>,
    /// The callers that wait for the next read index.
    readers: Mutex<Vec<oneshot::Sender<()>>>,
    has_readers: Notify,
}

struct Session {
    id: i64,
    commands: InputSender<Command>,
    reports: OutputReceiver<Report>,
    routes: Arc<Routes>,
    _node: Node,
}

impl Session {
    /// Runs `command`. Takes the session by value, so that a cancelled call cannot leave its result to the next one.
    async fn call(self, command: Command) -> (Self, Report) {
        self.commands.send(command).await;
        let report = self.reports.receive().await;
        (self, report)
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.routes.lock().remove(&self.id);
    }
}

impl Sessions {
    /// Creates a pool whose sessions write to `requests`. `constants` must describe a single server.
    pub(crate) fn new(constants: Arc<Constants>, requests: Output<Request>) -> Self {
        let (routes, idle, readers) = Default::default();
        Self { constants, requests, routes, idle, leader_count: Shared::new(0), readers, has_readers: Notify::new() }
    }

    /// Passes replies to their sessions.
    pub(crate) fn deliver(&self, replies: &Seq<ReplyRecord>) {
        let routes = self.routes.lock();
        for reply in replies.iter() {
            if let Some(session) = routes.get(reply.client()) {
                // Dropping a reply when the queue is full is safe, because the session retries.
                let _ = session.try_send(reply.clone());
            }
        }
    }

    /// Makes the waiting sessions resend their requests, because the server has a new leader.
    pub(crate) fn resend(&self) {
        self.leader_count.update(|count| Some(count + 1));
    }

    /// Runs `command` at most once, and returns its outcome after this server has applied it.
    pub(crate) async fn run(&self, command: Command) -> Result<Outcome, Error> {
        let report = host::timeout(COMMAND_TIMEOUT, self.call(command)).await.map_err(|_| Error::TimedOut)??;
        let is_known = report.known && report.outcome.failure != raft::Failure::Evicted;
        is_known.then_some(report.outcome).ok_or(Error::Forgotten)
    }

    async fn call(&self, command: Command) -> Result<Report, Error> {
        let idle = self.idle.lock().pop();
        let session = match idle {
            Some(session) => session,
            None if command.reads => self.open()?,
            // An empty read gives the session a recent log index, so that it is not mistaken for an evicted one.
            None => self.open()?.call(store::empty_read()).await.0,
        };
        let (session, report) = session.call(command).await;
        self.idle.lock().push(session);
        Ok(report)
    }

    /// Waits until this server has applied every entry that was committed before the call.
    pub(crate) async fn read_barrier(&self) -> Result<(), Error> {
        let (reader, passed) = oneshot::channel();
        {
            let mut readers = self.readers.lock();
            readers.push(reader);
            if readers.len() == 1 {
                self.has_readers.notify_one();
            }
        }
        host::timeout(COMMAND_TIMEOUT, passed).await.ok().and_then(Result::ok).ok_or(Error::TimedOut)
    }

    /// Runs one empty read at a time, for all the callers of [`read_barrier`](Self::read_barrier) that were waiting when
    /// it began. Never returns.
    pub(crate) async fn serve_barriers(self: Arc<Self>) {
        loop {
            self.has_readers.notified().await;
            let readers = std::mem::take(&mut *self.readers.lock());
            if !readers.is_empty() && self.run(store::empty_read()).await.is_ok() {
                readers.into_iter().for_each(|reader| _ = reader.send(()));
            }
        }
    }

    fn open(&self) -> Result<Session, Error> {
        let internal = |error: &dyn std::fmt::Display| Error::Internal(error.to_string());
        // The shift leaves headroom for the model's signed arithmetic.
        let id = -1 - (host::unique().map_err(|error| internal(&error))? >> 2).cast_signed();
        let ((commands, wish), (report, reports), (route, replies)) = (input(1), output(1), input(MAX_REPLIES));
        let parameters = ClientParameters {
            wish,
            requests: Family::from_iter([(1, self.requests.clone())]),
            replies: Family::from_iter([(id, replies)]),
            patience: Patience {
                timer: Timer::random(RETRY_TIMEOUT),
                leader_count: self.leader_count.clone(),
                seen: 0,
            },
            report,
        };
        let mut node = Node::new();
        node.spawn(raft::Client::new(id, &self.constants, parameters).map_err(|error| internal(&error))?);
        self.routes.lock().insert(id, route);
        Ok(Session { id, commands, reports, routes: self.routes.clone(), _node: node })
    }
}

/// A retry timer that also expires when the server learns of a new leader.
struct Patience {
    timer: Timer,
    leader_count: Shared<i64>,
    /// The value of `leader_count` when the request was sent.
    seen: i64,
}

impl MappingMacro for Patience {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        Ok(*self.leader_count.get(section) != self.seen || self.timer.read(section, &())?)
    }

    fn write(&mut self, section: &mut Section, (): &(), start: bool) -> StepResult<()> {
        self.seen = *self.leader_count.get(section);
        self.timer.write(section, &(), start)
    }
}

impl raft::Sometimes for Patience {}
