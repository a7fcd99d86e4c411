//! The default resources of `Requests` and `Replies`, and their ends on the console.

use std::any::{TypeId, type_name};
use std::sync::Arc;

use parking_lot::Mutex;

use super::adapters::{AnyIndex, adapt};
use super::{Bindings, Erased, Mode, NodeWiring, Parameter, Start, Usage};
use crate::deploy::error::{Error, Result};
use crate::deploy::node::{CAPACITY, NodeCore};
use crate::deploy::plan::Plan;
#[cfg(feature = "replicas")]
use crate::deploy::replica;
#[cfg(feature = "deploy")]
use crate::host::Boxed;
use crate::resource::{Backlog, Durable, InputSender, OutputReceiver, input};
use crate::standard::{
    AcceptedSet, CheckedClient, CheckedSender, ClientHandle, PairingTable, RequestFilter,
};
use crate::value::{Data, Eval, Value};

/// The name under which a process's [`ClientHandle`] is among the handles of its parameters.
const CLIENT: &str = "client handle";

const REQUEST_SETTINGS: &[&str] = &["capacity", "max_message"];

/// The requests and replies that no Rust code serves, and that `main` connects to standard input and output.
#[derive(Default)]
#[cfg_attr(
    not(feature = "deploy"),
    allow(dead_code, reason = "only `main` has a console")
)]
pub(in crate::deploy) struct Console(pub(in crate::deploy) Mutex<Vec<Port>>);

/// One end of a queue on the console.
#[cfg_attr(
    not(feature = "deploy"),
    allow(dead_code, reason = "only `main` has a console")
)]
pub(in crate::deploy) enum Port {
    Requests {
        /// The id of the process that reads the requests.
        id: Value,
        parameter: &'static str,
        queue: Box<dyn RequestPort>,
    },
    Replies {
        /// The id of the process that writes the replies.
        id: Value,
        queue: Box<dyn ReplyPort>,
    },
}

#[cfg(feature = "deploy")]
impl Port {
    /// Returns the process's id and its queue, or `None` if this is a queue of requests.
    pub(in crate::deploy) fn replies(&self) -> Option<(&Value, &dyn ReplyPort)> {
        match self {
            Self::Replies { id, queue } => Some((id, &**queue)),
            Self::Requests { .. } => None,
        }
    }
}

/// A queue of requests without its type.
pub(in crate::deploy) trait RequestPort: Send + Sync {
    /// Parses a request, and returns the future that submits it.
    #[cfg(feature = "deploy")]
    fn submit(&self, request: &serde_json::Value) -> Result<Boxed<()>>;
}

/// A queue of replies without its type.
pub(in crate::deploy) trait ReplyPort: Send + Sync {
    /// Waits for the next reply, and returns its JSON text.
    #[cfg(feature = "deploy")]
    fn receive(&self) -> Boxed<String>;
}

impl<T: Data> RequestPort for (InputSender<T>, RequestFilter<T>) {
    #[cfg(feature = "deploy")]
    fn submit(&self, request: &serde_json::Value) -> Result<Boxed<()>> {
        let (queue, filter) = self.clone();
        let request = crate::deploy::json::read(request)?;
        filter
            .check(&request)
            .map_err(|error| Error::new(error.to_string()))?;

        Ok(Box::pin(async move { queue.send(request).await }))
    }
}

impl<T: Data> ReplyPort for OutputReceiver<T> {
    #[cfg(feature = "deploy")]
    fn receive(&self) -> Boxed<String> {
        let queue = self.clone();
        Box::pin(async move {
            let reply = OutputReceiver::receive(&queue).await;
            crate::deploy::json::to_string(&reply)
        })
    }
}

impl Usage {
    /// Returns the name under which the processes of a node share a queue. An entry of a variable is a queue of its
    /// own.
    fn queue_name<I: Data>(&self) -> String {
        match self.keys.as_deref() {
            _ if TypeId::of::<I>() == TypeId::of::<()>() => self.storage_name(),
            Some([key]) => format!("{}[{key}]", self.storage_name()),
            _ => self.own_name(),
        }
    }

    fn console<'a>(&self, start: &Start<'a>) -> Option<&'a Console> {
        start
            .console
            .filter(|(_, served)| !served.contains(&self.name))
            .map(|(console, _)| console)
    }

    fn survey_requests(&self, plan: &mut Plan) {
        self.configurable(plan, REQUEST_SETTINGS);
        plan.fronts.insert(self.name);
    }

    fn survey_client(&self, plan: &mut Plan, has_open_count: bool) {
        self.survey_requests(plan);
        self.survey_state(plan, has_open_count);
        plan.durable
            .extend(has_open_count.then(|| self.own_pattern()));
    }

    /// Keeps the number of the process's open calls in the log.
    fn store_open_count(&self, core: &NodeCore, pairings: &PairingTable) -> Result<()> {
        let stored = core.stored_name(&self.own_pattern(), Some(&self.id))?;
        pairings.recover(self.id.clone(), Durable::new(&core.wal()?, &stored, 0)?);
        Ok(())
    }

    /// Returns `true` if the parameter cannot share a client handle with the binding `partner`.
    fn is_alone(&self, node: &NodeWiring<'_>, partner: &str) -> bool {
        let start = match &node.mode {
            Mode::Start(start) => Some(start),
            Mode::Survey(_) => node.front.as_ref(),
        };
        let is_on_console = start.is_some_and(|start| self.console(start).is_some());
        let Bindings {
            binders, unpaired, ..
        } = node.bindings;
        let is_unpaired = unpaired.contains(partner) || unpaired.contains(self.target.binding);
        is_on_console || is_unpaired || binders.contains_key(partner)
    }

    fn capacity(&self, start: &Start<'_>) -> usize {
        self.target
            .settings(start.core)
            .capacity
            .unwrap_or(CAPACITY)
    }
}

/// A parameter that is mapped via `Requests`, with the facts that the compiler has found about it.
#[must_use]
pub struct RequestParameter<'p, 'a, I, R, W> {
    parameter: Parameter<'p, 'a, I, R, W>,
    /// The requests that the console accepts.
    accepted: Option<AcceptedSet<R>>,
    /// `true` if that set also applies to the handle.
    is_declared: bool,
    /// `true` if the process shares its queue with no other.
    is_private: bool,
    /// `true` if the process may answer a request from before a crash while a later one is open.
    has_open_count: bool,
}

impl<I: Data, R: Data, W: Data> RequestParameter<'_, '_, I, R, W> {
    /// Gives the set of accepted requests. `is_declared` is `false` if the compiler has inferred it.
    pub fn accepting(
        mut self,
        text: &'static str,
        is_declared: bool,
        contains: impl Fn(&R) -> Eval<bool> + Send + Sync + 'static,
    ) -> Self {
        self.accepted = Some(AcceptedSet {
            text,
            contains: Arc::new(contains),
        });
        self.is_declared = is_declared;
        self
    }

    /// Declares that other processes expect other requests on the same variable.
    pub fn private(mut self) -> Self {
        self.is_private = true;
        self
    }

    /// Declares that the process may answer a request from before a crash while a later one is open.
    pub fn overlapping_across_crashes(mut self) -> Self {
        self.has_open_count = true;
        self
    }

    fn queue_name(&self) -> String {
        let usage = &self.parameter.usage;
        let name = usage.queue_name::<I>();
        if self.is_private {
            format!("{name} of {}({})", usage.name, usage.id)
        } else {
            name
        }
    }

    /// Binds the process's only `Requests`. Its only `Replies` has the binding `replies` and the type `A`.
    pub fn requests_with<A: Data>(self, replies: &str) -> Result<Erased<I, R, W>> {
        if self.parameter.usage.is_alone(self.parameter.node, replies) {
            return self.requests();
        }

        // Processes share a handle only within a declaration, because others may reply with another type.
        let name = format!(
            "the client {} of {}",
            self.queue_name(),
            self.parameter.usage.name
        );
        let has_open_count = self.has_open_count;
        let survey = |usage: &Usage, plan: &mut Plan| usage.survey_client(plan, has_open_count);
        self.parameter.outward().bind(
            survey,
            |usage @ Usage { target, .. }, start @ Start { core, .. }| {
                let client = core.shared(&name, || {
                    Ok::<_, Error>(ClientHandle::<R, A>::new(usage.capacity(start)))
                })?;
                #[cfg(feature = "replicas")]
                replica::relay_calls(
                    core,
                    target,
                    &client,
                    self.accepted.as_ref().filter(|_| self.is_declared),
                );
                if has_open_count && !core.is_front() {
                    usage.store_open_count(core, client.pairings())?;
                }

                let queue = client.requests();
                core.provide(target.process, CLIENT, client.clone());

                let limit = target.request_limit(core);
                if self.is_declared {
                    let filter = RequestFilter {
                        limit,
                        accepted: self.accepted,
                    };
                    core.provide(
                        target.process,
                        target.parameter,
                        CheckedClient { client, filter },
                    );
                } else {
                    core.provide(target.process, target.parameter, client.with_limit(limit));
                }
                Ok(adapt(AnyIndex::<_, I>::new(queue)))
            },
        )
    }

    /// Binds `Requests` to a queue.
    pub fn requests(self) -> Result<Erased<I, R, W>> {
        let name = format!("the requests {}", self.queue_name());
        let survey = |usage: &Usage, plan: &mut Plan| usage.survey_requests(plan);
        self.parameter.outward().bind(
            survey,
            |usage @ Usage { target, .. }, start @ Start { core, .. }| {
                let (sender, queue) =
                    core.shared(&name, || Ok::<_, Error>(input::<R>(usage.capacity(start))))?;
                #[cfg(feature = "replicas")]
                replica::relay_requests(
                    core,
                    target,
                    &name,
                    (&sender, &queue),
                    self.accepted.as_ref().filter(|_| self.is_declared),
                )?;
                let limit = target.request_limit(core);
                let filter = RequestFilter {
                    limit,
                    accepted: self.accepted,
                };
                if let Some(Console(ports)) = usage.console(start) {
                    let queue = Box::new((sender.clone(), filter.clone()));
                    ports.lock().push(Port::Requests {
                        id: usage.id.clone(),
                        parameter: target.parameter,
                        queue,
                    });
                }

                if self.is_declared {
                    core.provide(
                        target.process,
                        target.parameter,
                        CheckedSender { sender, filter },
                    );
                } else {
                    core.provide(target.process, target.parameter, sender.with_limit(limit));
                }
                Ok(adapt(AnyIndex::<_, I>::new(queue)))
            },
        )
    }
}

impl<'p, 'a, I: Data, R: Data, W: Data> Parameter<'p, 'a, I, R, W> {
    /// Continues the description of a parameter that is mapped via `Requests`.
    pub fn for_requests(self) -> RequestParameter<'p, 'a, I, R, W> {
        #[cfg(feature = "replicas")]
        self.node.note_opaque_types::<R>();
        RequestParameter {
            parameter: self,
            accepted: None,
            is_declared: false,
            is_private: false,
            has_open_count: false,
        }
    }
}

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Binds the process's only `Requests`. Its only `Replies` has the binding `replies` and the type `A`.
    pub fn requests_with<A: Data>(self, replies: &str) -> Result<Erased<I, R, W>> {
        self.for_requests().requests_with::<A>(replies)
    }

    /// Binds the process's only `Replies`. It must follow the only `Requests`, which has the binding `binding`
    /// and the type `Q`.
    pub fn replies_to<Q: Data>(self, _requests: &str, binding: &str) -> Result<Erased<I, R, W>> {
        if self.usage.is_alone(self.node, binding) {
            return self.replies();
        }
        let open = |usage: &Usage, start: &Start<'_>| {
            let client = start
                .core
                .provided::<ClientHandle<Q, W>>(usage.target.process, CLIENT);
            Ok(adapt(AnyIndex::<_, I>::new(
                client
                    .expect("the requests are bound before their replies")
                    .replies(),
            )))
        };
        self.bind(|_, _| {}, open)
    }

    /// Binds `Requests` to a queue.
    pub fn requests(self) -> Result<Erased<I, R, W>> {
        self.for_requests().requests()
    }

    /// Binds `Replies` to a queue of this process.
    pub fn replies(self) -> Result<Erased<I, R, W>> {
        let survey = |usage: &Usage, plan: &mut Plan| usage.configurable(plan, &["capacity"]);
        self.outward()
            .bind(survey, |usage @ Usage { target, .. }, start| {
                let open = || {
                    let name = format!("the replies of `{}`", usage.own_name());
                    let (queue, receiver) = Backlog::<W>::open(name, usage.capacity(start));
                    #[cfg(feature = "replicas")]
                    replica::relay_replies(start.core, target, &queue, &receiver);
                    if let Some(Console(ports)) = usage.console(start) {
                        ports.lock().push(Port::Replies {
                            id: usage.id.clone(),
                            queue: Box::new(receiver.clone()),
                        });
                    }
                    (queue, receiver)
                };

                let kind = format!(
                    "replies of the type {} at {:?} in",
                    type_name::<W>(),
                    usage.keys
                );
                let (queue, receiver) = usage.per_process(start.core, &kind, open)?;
                start
                    .core
                    .provide(target.process, target.parameter, receiver);
                Ok(adapt(AnyIndex::<_, I>::new(queue)))
            })
    }
}
