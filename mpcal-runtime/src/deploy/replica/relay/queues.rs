//! Requests and replies that no handle pairs, such as those of the console.
//!
//! A task of each front moves its requests to the leader's queue. Nothing ties a reply to a request, so each reply goes to the
//! replica that has submitted the latest request, or else to the leader's own front.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::mpsc;
use tracing::Instrument;

use super::calls::{Screen, Submitter};
use super::session::{Request, unknown_port};
use super::wire::{self, Action, Encoding, Status};
use super::{Port, Registry, port_name};
use crate::deploy::error::{Error, Result};
use crate::deploy::node::{NodeCore, Target};
use crate::deploy::replica::Replica;
use crate::deploy::replica::run::Run;
use crate::host::{self, Boxed, Warnings};
use crate::resource::{Backlog, Input, InputSender, OutputReceiver};
use crate::standard::AcceptedSet;
use crate::txn::mapping::MappingMacro;
use crate::value::Data;

/// The number of replies that wait for room in a front's queue. A follower drops further ones.
const MAX_WAITING: usize = 1 << 16;

const POLL_INTERVAL: Duration = Duration::from_millis(5);

fn spawn(core: &NodeCore, task: impl Future<Output = ()> + Send + 'static) {
    core.resources
        .lock()
        .background
        .spawn(host::boxed_task(task.in_current_span()));
}

/// Connects the `queue` of requests that a front shares under `name` to that of the leader's run.
pub(in crate::deploy) fn relay_requests<R: Data>(
    core: &NodeCore,
    target: &Target,
    name: &str,
    (sender, queue): (&InputSender<R>, &Input<R>),
    accepted: Option<&AcceptedSet<R>>,
) -> Result<()> {
    let port = || port_name(core, target.process, target.parameter);
    if let Some(registry) = Registry::of(core) {
        let queue = QueuePort {
            sender: sender.clone(),
            screen: Screen::new(accepted),
        };
        registry.add_port(port(), Arc::new(queue));
    }
    let Some(replica) = &core.replica else {
        return Ok(());
    };

    core.shared(&format!("the relay of {name}"), || {
        let submitter = Submitter::new(replica, port());
        let queue = queue.clone();
        spawn(core, async move {
            loop {
                let request = queue.take().await;
                submitter
                    .submit(request, |port: &QueuePort<R>, request| {
                        Box::pin(port.sender.send(request))
                    })
                    .await;
            }
        });
        Ok::<_, Error>(())
    })
}

struct QueuePort<R: Data> {
    sender: InputSender<R>,
    screen: Screen<R>,
}

impl<R: Data> Port for QueuePort<R> {
    fn serve(self: Arc<Self>, request: Request) -> Boxed<()> {
        Box::pin(async move {
            let call = request.run.begin_call();
            let status = match self.screen.read(&request) {
                _ if call.is_none() => Status::Closing,
                _ if !matches!(request.action, Action::Submit) => unknown_port(),
                Err(reason) => Status::Refused(reason),
                Ok(value) => {
                    *request.run.reply_session.lock() = Some(request.session.clone());
                    self.sender.send(value).await;
                    Status::Done
                }
            };
            request.respond(status).await;
        })
    }
}

/// The entrance to one of a front's queues of replies.
trait ReplyInlet: Any + Send + Sync {
    fn offer(&self, payload: &[u8], encoding: Encoding) -> Result<(), String>;
}

impl<W: Data> ReplyInlet for mpsc::Sender<W> {
    fn offer(&self, payload: &[u8], encoding: Encoding) -> Result<(), String> {
        self.try_send(encoding.read(payload)?)
            .map_err(|_| "the program does not receive them".to_owned())
    }
}

/// The inlets of a front, by port.
#[derive(Default)]
pub(in crate::deploy::replica) struct ReplyInlets {
    by_port: Mutex<BTreeMap<String, Arc<dyn ReplyInlet>>>,
    warnings: Warnings,
}

impl ReplyInlets {
    pub(super) fn deliver(&self, port: &str, payload: &[u8], encoding: Encoding) {
        let inlet = self.by_port.lock().get(port).cloned();
        if let Some(Err(problem)) = inlet.map(|inlet| inlet.offer(payload, encoding)) {
            self.warnings
                .local(&format!("dropping replies of `{port}`: {problem}"));
        }
    }

    fn sender<W: Data>(&self, port: &str) -> mpsc::Sender<W> {
        let by_port = self.by_port.lock();
        let sender = by_port
            .get(port)
            .and_then(|inlet| (&**inlet as &dyn Any).downcast_ref());
        sender
            .cloned()
            .expect("a front and its run have the same wiring")
    }
}

/// Connects a new queue of replies, with the ends `queue` and `receiver`, to its counterparts.
pub(in crate::deploy) fn relay_replies<W: Data>(
    core: &NodeCore,
    target: &Target,
    queue: &Backlog<W>,
    receiver: &OutputReceiver<W>,
) {
    let port = || port_name(core, target.process, target.parameter);
    if let Some(replica) = &core.replica {
        let (inlet, replies) = mpsc::channel(MAX_WAITING);
        replica
            .reply_inlets
            .by_port
            .lock()
            .insert(port(), Arc::new(inlet));
        spawn(core, fill(queue.clone(), replies));
    } else if let Some(registry) = Registry::of(core) {
        let port = port();
        let receiver = receiver.clone();
        registry.add_task(Box::new(move |replica, run| {
            Box::pin(distribute(port, receiver, replica, run))
        }));
    }
}

/// Appends the `replies` to a front's `queue`.
async fn fill<W: Data>(mut queue: Backlog<W>, mut replies: mpsc::Receiver<W>) {
    while let Some(reply) = replies.recv().await {
        while crate::atomically(|section| queue.write(section, &(), reply.clone()))
            .await
            .is_err()
        {
            host::sleep(POLL_INTERVAL).await;
        }
    }
}

/// Passes each of a run's replies on `port` to one front.
async fn distribute<W: Data>(
    port: String,
    replies: OutputReceiver<W>,
    replica: Arc<Replica>,
    run: Arc<Run>,
) {
    let own_front = replica.reply_inlets.sender::<W>(&port);
    loop {
        let reply = replies.receive().await;
        let session = run.reply_session.lock().clone();
        if let Some(session) = session {
            let header = (0_u64, Status::Reply(port.clone()));
            let message = wire::message(&header, |out| session.encoding.write(out, &reply));
            if session.outgoing.send(message).await.is_ok() {
                continue;
            }
        }
        let _ = own_front.send(reply).await;
    }
}
