//! Queries and subscriptions through the handles of a front.
//!
//! The leader's run takes each snapshot, and releases it like any output, so a read is linearizable on every replica. A read has
//! no effect, so it is repeated after a failover. A subscription ends with its run.

use std::marker::PhantomData;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::oneshot;

use super::connection::{Connection, Response};
use super::mirror::Values;
use super::session::{Request, unknown_port};
use super::wire::{self, Action, Status};
use super::{Lane, Port, Registry, Route, port_name};
use crate::deploy::error::{Error, Result};
use crate::deploy::events::{Subscription, SubscriptionEnd};
use crate::deploy::node::{NodeCore, Target};
use crate::deploy::query::{Snapshot, VariableSet};
use crate::deploy::replica::Replica;
use crate::deploy::replica::run::Run;
use crate::exec::node::StopHandle;
use crate::host::{self, Boxed};
use crate::standard::{EventBuffer, EventCell, EventPublisher};
use crate::txn::cell::Cell;
use crate::value::Data;

/// The time for which a read waits for a leader and its answer.
const READ_LIMIT: Duration = Duration::from_secs(10);

/// The variables of a process in a run.
struct ProcessPort {
    core: Weak<NodeCore>,
    process: usize,
    /// The name of the process's own port, and of its mirror.
    name: String,
}

/// A parameter of a process in a run that is mapped via `Events`.
struct EventPort<K, E> {
    process: ProcessPort,
    parameter: &'static str,
    types: PhantomData<fn(K) -> E>,
}

pub(super) fn add_processes(registry: &Registry, root: &Arc<NodeCore>) {
    for core in root.with_descendants() {
        for process in (0..core.placement.len()).filter(|process| core.is_local(*process)) {
            let port = ProcessPort::new(&core, process);
            registry.add_port(port.name.clone(), Arc::new(port));
        }
    }
}

/// Lets all fronts subscribe to the parameter `target`, if `core` belongs to a run.
pub(in crate::deploy) fn relay_events<K: Data, E: Data>(core: &Arc<NodeCore>, target: &Target) {
    if let Some(registry) = Registry::of(core) {
        let port = EventPort::<K, E> {
            process: ProcessPort::new(core, target.process),
            parameter: target.parameter,
            types: PhantomData,
        };
        registry.add_port(
            port_name(core, target.process, target.parameter),
            Arc::new(port),
        );
    }
}

impl ProcessPort {
    fn new(core: &Arc<NodeCore>, process: usize) -> Self {
        Self {
            core: Arc::downgrade(core),
            process,
            name: port_name(core, process, ""),
        }
    }

    fn core(&self) -> Result<Arc<NodeCore>> {
        self.core
            .upgrade()
            .ok_or_else(|| Error::new("the run has ended"))
    }

    async fn read<T>(
        &self,
        names: Option<&[&'static str]>,
        read: fn(&VariableSet) -> Result<T>,
    ) -> Result<T> {
        let core = self.core()?;
        core.read_durable(&core.variable_set(self.process, names, None)?, read)
            .await
    }

    /// Answers `request` with the outcome of its read. Returns `true` if that was a snapshot.
    async fn send(&self, request: &Request, values: Result<Values>) -> bool {
        let status = match (&request.action, values) {
            (Action::Read(names), Ok(values)) => match values.check(names) {
                Ok(()) => return self.send_update(request, names, values).await,
                Err(reason) => Status::Refused(reason),
            },
            (Action::Read(_), Err(error)) if request.run.is_intact() => {
                Status::Refused(error.to_string())
            }
            (Action::Read(_), Err(_)) => Status::Closing,
            (Action::Cancel | Action::Call(_) | Action::Submit, _) => unknown_port(),
        };
        request.respond(status).await;
        false
    }

    async fn send_update(&self, request: &Request, names: &[String], values: Values) -> bool {
        let session = &request.session;
        let Ok(slot) = session.outgoing.reserve().await else {
            return false;
        };

        let header = (request.id, Status::Snapshot(self.name.clone()));
        session
            .bases
            .advance(&self.name, names, values, session.encoding, |write| {
                slot.send(wire::message(&header, write));
            });
        true
    }
}

// The first update of a mirror takes as long to encode as the variables are large, so both ports work beside steps.
impl Port for ProcessPort {
    fn serve(self: Arc<Self>, request: Request) -> Boxed<()> {
        host::beside_steps(async move {
            self.send(&request, self.read(None, Values::read).await)
                .await;
        })
    }
}

impl<K: Data, E: Data> EventPort<K, E> {
    fn cell(&self) -> Result<Arc<EventCell<K, E>>> {
        let core = self.process.core()?;
        let EventPublisher(cell) = core
            .provided(self.process.process, self.parameter)
            .ok_or_else(|| core.ended())?;
        Ok(cell)
    }

    async fn subscribe<T>(
        &self,
        key: &K,
        names: Option<&[&'static str]>,
        read: fn(&VariableSet) -> Result<T>,
    ) -> Result<(T, Subscription<E>)> {
        let core = self.process.core()?;
        let cell = self.cell()?;
        let variables = core.variable_set(self.process.process, names, Some(cell.core()))?;
        core.subscribe(&Arc::downgrade(&cell), &variables, key, read)
            .await
    }

    async fn stream(&self, request: &Request) {
        let encoding = request.session.encoding;
        let subscribed = async {
            self.subscribe(
                &encoding.read(&request.payload).map_err(Error::new)?,
                None,
                Values::read,
            )
            .await
        };
        let (values, mut subscription) = match subscribed.await {
            Ok(subscribed) => subscribed,
            Err(error) => {
                self.process.send(request, Err(error)).await;
                return;
            }
        };
        if !self.process.send(request, Ok(values)).await {
            return;
        }

        let end = loop {
            match subscription.receive().await {
                Ok(event) => {
                    request
                        .respond_with(Status::Event, |out| encoding.write(out, &event))
                        .await
                }
                Err(SubscriptionEnd::Lagged) => break Status::Lagged,
                Err(SubscriptionEnd::Stopped) => break Status::Done,
            }
        };
        request.respond(end).await;
    }
}

impl<K: Data, E: Data> Port for EventPort<K, E> {
    fn serve(self: Arc<Self>, request: Request) -> Boxed<()> {
        host::beside_steps(async move { self.stream(&request).await })
    }
}

/// A front's way to the variables of a process, or to one of its parameters that is mapped via `Events`.
#[derive(Clone)]
pub(in crate::deploy) struct Endpoint {
    replica: Arc<Replica>,
    process: String,
    port: String,
}

/// A guard that ends a follower's subscription when its connection drops the recipient.
struct StopOnDrop(StopHandle);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop();
    }
}

/// The outcome of one attempt at a read, which is `None` if the next run has to be asked.
type Attempt<T> = Option<Result<T>>;

impl Endpoint {
    /// Returns the endpoint of a process's `parameter`, or `None` unless `core` is a front.
    pub(in crate::deploy) fn of(core: &NodeCore, process: usize, parameter: &str) -> Option<Self> {
        Some(Self {
            replica: core.replica.clone()?,
            process: port_name(core, process, ""),
            port: port_name(core, process, parameter),
        })
    }

    pub(in crate::deploy) fn of_process(core: &NodeCore, process: usize) -> Option<Self> {
        Self::of(core, process, "")
    }

    /// Makes attempts until one has an outcome, or the time is up.
    async fn repeat<T, F: Future<Output = Attempt<T>>>(
        &self,
        attempt: impl Fn(Route) -> F,
    ) -> Result<T> {
        let name = &self.replica.name;
        let attempts = async {
            loop {
                let route = self.replica.route(Lane::Reads).await;
                let route =
                    route.ok_or_else(|| Error::new(format!("the node `{name}` has ended")))?;
                if let Some(outcome) = attempt(route).await {
                    return outcome;
                }
            }
        };

        host::timeout(READ_LIMIT, attempts)
            .await
            .unwrap_or_else(|_| {
                let reason = self
                    .replica
                    .readiness()
                    .err()
                    .unwrap_or_else(|| "the leader has not answered".to_owned());
                Err(Error::new(format!(
                    "the replica `{name}` has got no snapshot within {READ_LIMIT:?}: {reason}"
                )))
            })
    }

    pub(in crate::deploy) async fn query<S: Snapshot>(&self) -> Result<Arc<S>> {
        let attempt = |route| async move {
            let connection = match route {
                Route::Remote(connection) => connection,
                Route::Here(run) => {
                    let read = run
                        .port::<ProcessPort>(&self.port)
                        .read(Some(S::VARIABLES), VariableSet::read);
                    return Some(attempt_here(&run, read).await?.map(Arc::new));
                }
            };
            let action = self.prepare::<S>(&connection);
            snapshot_in(connection.ask(&self.port, &action, |_| ()).await?)
        };
        self.repeat(attempt).await
    }

    /// Subscribes to the events for `key`. A follower buffers `capacity` of them.
    pub(in crate::deploy) async fn subscribe<S: Snapshot, K: Data, E: Data>(
        &self,
        key: K,
        capacity: usize,
    ) -> Result<(Arc<S>, Subscription<E>)> {
        let key = &key;
        let attempt = |route| async move {
            match route {
                Route::Remote(connection) => {
                    self.subscribe_through(&connection, key, capacity).await
                }
                Route::Here(run) => {
                    let port = run.port::<EventPort<K, E>>(&self.port);
                    let subscribed = attempt_here(
                        &run,
                        port.subscribe(key, Some(S::VARIABLES), VariableSet::read),
                    )
                    .await?;
                    Some(
                        subscribed
                            .map(|(snapshot, subscription)| (Arc::new(snapshot), subscription)),
                    )
                }
            }
        };
        self.repeat(attempt).await
    }

    async fn subscribe_through<S: Snapshot, K: Data, E: Data>(
        &self,
        connection: &Arc<Connection>,
        key: &K,
        capacity: usize,
    ) -> Attempt<(Arc<S>, Subscription<E>)> {
        let encoding = connection.encoding;
        let buffer = EventBuffer::<E>::new();
        let stop = StopHandle::default();
        let (first_sender, first) = oneshot::channel();

        let mut first_sender = Some(first_sender);
        let events = buffer.clone();
        let guard = StopOnDrop(stop.clone());
        let recipient = move |response: Response| {
            let _guard = &guard;
            if let Some(sender) = first_sender.take() {
                let has_snapshot = matches!(response.snapshot, Some(Ok(_)));
                return sender.send(response).is_ok() && has_snapshot;
            }
            match response.status {
                Status::Event => encoding
                    .read(&response.payload)
                    .is_ok_and(|event| events.relay(&event, capacity)),
                Status::Lagged => {
                    events.overflow();
                    false
                }
                _ => false,
            }
        };

        let action = self.prepare::<S>(connection);
        let request = connection.open(
            &self.port,
            &action,
            |out| encoding.write(out, key),
            Box::new(recipient),
        )?;
        let snapshot = snapshot_in(first.await.ok()?)?;
        let subscription = Subscription {
            buffer,
            state: Ok(Box::new(request)),
            ended: stop.clone(),
            stop,
        };
        Some(snapshot.map(|snapshot| (snapshot, subscription)))
    }

    fn prepare<S: Snapshot>(&self, connection: &Connection) -> Action {
        connection.mirrors.expect::<S>(&self.process);
        Action::Read(S::VARIABLES.iter().map(|name| (*name).to_owned()).collect())
    }

    /// Returns the number of subscriptions on all replicas, or 0 on a follower.
    pub(in crate::deploy) fn subscriber_count<K: Data, E: Data>(&self) -> usize {
        let run = self
            .replica
            .state
            .lock()
            .run
            .clone()
            .filter(|run| run.is_serving());
        let cell = run.and_then(|run| run.port::<EventPort<K, E>>(&self.port).cell().ok());
        cell.map_or(0, |cell| cell.subscriber_count())
    }
}

async fn attempt_here<T>(run: &Run, read: impl Future<Output = Result<T>>) -> Attempt<T> {
    let outcome = run.unless_ended(read).await?;
    if outcome.is_err() && !run.is_intact() {
        run.ended().await;
        return None;
    }
    Some(outcome)
}

fn snapshot_in<S: Snapshot>(response: Response) -> Attempt<Arc<S>> {
    match (response.status, response.snapshot) {
        (_, Some(snapshot)) => {
            Some(snapshot.map(|it| it.downcast().expect("a process has one type of snapshot")))
        }
        (Status::Refused(reason), None) => Some(Err(Error::new(reason))),
        (_, None) => None,
    }
}
