//! The default resources of the standard mapping macros.

use std::any::TypeId;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::adapters::{adapt, AnyIndex};
use super::{Bindings, Erased, Parameter, Start, Usage};
use crate::deploy::aliasing::Provider;
use crate::deploy::error::{Error, Result};
use crate::deploy::node::CAPACITY;
use crate::deploy::plan::Plan;
use crate::deploy::Task;
use crate::host::Boxed;
use crate::resource::{input, output, Family, InputSender, OutputReceiver};
use crate::standard::{
    self, CallConfig, ClientHandle, Countdown, GrantorTimer, HolderTimer, LeaseConfig, NoCrash, Service,
};
use crate::txn::mapping::MappingMacro;
use crate::value::opaque::readable;
use crate::value::{Data, Value};

/// The default duration of a timer.
const TIMER: Duration = Duration::from_secs(1);

macro_rules! erased_claims {
    ($($name:ident)*) => {$(
        impl<I: Data, R: Data, W: Data> standard::$name for Erased<I, R, W> {}
    )*};
}

erased_claims!(ReliableLink BoundedLink DurableLink LossyLink ReorderingLink Broadcast LossyBroadcast);
erased_claims!(Timer Timeout FailureDetector Lease LeaseGrant Requests Replies Call Crash);

/// The closure of a `call_` method, as a function that creates a node's service.
pub(in crate::deploy) type ServiceFactory<A> = Box<dyn Fn(&CallConfig) -> Service<A> + Send + Sync>;

pub(in crate::deploy) fn service_factory<A: Data, V: Data, T: Task<V>>(
    call: impl Fn(A) -> T + Send + Sync + 'static,
) -> ServiceFactory<A> {
    let call = Arc::new(call);
    Box::new(move |config| {
        let call = call.clone();
        Service::new(config, move |argument| {
            let running = call(argument);
            async move { running.await.map_err(|error| Error::of_user(&error)) }
        })
    })
}

/// The requests and replies that no Rust code serves, and that `main` connects to standard input and output.
#[derive(Default)]
#[cfg_attr(not(feature = "deploy"), allow(dead_code, reason = "only `main` has a console"))]
pub(in crate::deploy) struct Console(pub(in crate::deploy) Mutex<Vec<Port>>);

/// One end of a queue on the console.
#[cfg_attr(not(feature = "deploy"), allow(dead_code, reason = "only `main` has a console"))]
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
#[cfg_attr(not(feature = "deploy"), allow(dead_code, reason = "only `main` has a console"))]
pub(in crate::deploy) trait ReplyPort: Send + Sync {
    /// Waits for the next reply, whose opaque values are in their readable form.
    fn receive(&self) -> Boxed<Value>;
}

impl<T: Data> RequestPort for InputSender<T> {
    #[cfg(feature = "deploy")]
    fn submit(&self, request: &serde_json::Value) -> Result<Boxed<()>> {
        let (queue, request) = (self.clone(), crate::deploy::json::read(request)?);
        Ok(Box::pin(async move { queue.send(request).await }))
    }
}

impl<T: Data> ReplyPort for OutputReceiver<T> {
    fn receive(&self) -> Boxed<Value> {
        let queue = self.clone();
        Box::pin(async move {
            let reply = OutputReceiver::receive(&queue).await;
            readable::with(|| reply.to_value())
        })
    }
}

/// Returns the `keys` that have the type `I`.
fn indices<I: Data>(keys: &[Value]) -> impl Iterator<Item = I> + '_ {
    keys.iter().filter_map(|key| I::from_value(key).ok())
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
        start.console.filter(|(_, served)| !served.contains(&self.name)).map(|(console, _)| console)
    }

    fn capacity(&self, start: &Start<'_>) -> usize {
        self.target.settings(start.core).capacity.unwrap_or(CAPACITY)
    }
}

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Binds a `Timer` or a `Timeout`.
    pub fn timer(self) -> Result<Erased<I, R, W>> {
        self.for_each_index(&["duration", "jitter"], |usage, start| {
            let settings = usage.target.settings(start.core);
            let duration = settings.duration.unwrap_or(TIMER);
            Countdown::random(duration..duration.saturating_add(settings.jitter.unwrap_or_default()))
        })
    }

    /// Binds the holder's timer of a lease.
    pub fn lease(self) -> Result<Erased<I, R, W>> {
        self.lease_timer(HolderTimer::new)
    }

    /// Binds the grantor's timer of a lease.
    pub fn lease_grant(self) -> Result<Erased<I, R, W>> {
        self.lease_timer(GrantorTimer::new)
    }

    fn lease_timer<T: MappingMacro<Index = ()>>(mut self, make: fn(&LeaseConfig) -> T) -> Result<Erased<I, R, W>> {
        // A lease is safe only if both ends agree on its duration.
        self.usage.target.is_joint = true;
        self.for_each_index(&["duration", "drift_percent"], |usage, start| {
            let (settings, default) = (usage.target.settings(start.core), LeaseConfig::default());
            make(&LeaseConfig {
                duration: settings.duration.unwrap_or(default.duration),
                drift_percent: settings.drift_percent.unwrap_or(default.drift_percent),
            })
        })
    }

    /// Binds a resource that only this process uses, or one for each index.
    fn for_each_index<T: MappingMacro<Index = ()>>(
        self,
        settings: &[&'static str],
        make: impl Fn(&Usage, &Start<'_>) -> T,
    ) -> Result<Erased<I, R, W>> {
        let survey = |usage: &Usage, plan: &mut Plan| usage.configurable(plan, settings);
        self.bind(survey, |usage, start| {
            if TypeId::of::<I>() == TypeId::of::<()>() {
                return Ok(adapt(make(usage, start)));
            }
            let keys = usage.keys.as_ref().unwrap_or(&usage.domain);
            Ok(adapt(indices::<I>(keys).map(|index| (index, make(usage, start))).collect::<Family<_, _>>()))
        })
    }

    /// Binds a failure detector for the processes in the variable's domain.
    pub fn failure_detector(self) -> Result<Erased<I, R, W>> {
        let open = |usage: &Usage, start: &Start<'_>| {
            if TypeId::of::<I>() == TypeId::of::<()>() {
                return Err(Error::new("a failure detector needs the id of a process: pass its variable with `[_]`"));
            }
            Ok(adapt(start.core.detector(&usage.storage_name(), indices::<I>(&usage.domain))?))
        };
        self.bind(|_, _| {}, open)
    }

    /// Binds a `Crash`.
    pub fn crash(self) -> Result<Erased<I, R, W>> {
        self.bind(|_, _| {}, |_, _| Ok(adapt(NoCrash::<I>::new())))
    }

    /// Binds the process's only `Requests`. Its only `Replies` has the binding `replies` and the type `A`.
    pub fn requests_with<A: Data>(self, replies: &str) -> Result<Erased<I, R, W>> {
        if self.is_alone(replies) {
            return self.requests();
        }
        let survey = |usage: &Usage, plan: &mut Plan| usage.configurable(plan, &["capacity"]);
        self.bind(survey, |usage, start @ Start { core, .. }| {
            // Processes share a handle only within a declaration, because others may reply with another type.
            let name = format!("the client {} of {}", usage.queue_name::<I>(), usage.name);
            let client = core.shared(&name, || Ok::<_, Error>(ClientHandle::<R, A>::new(usage.capacity(start))))?;
            core.provide(usage.target.process, usage.target.parameter, client.clone());
            Ok(adapt(AnyIndex::<_, I>::new(client.requests())))
        })
    }

    /// Binds the process's only `Replies`. It must follow the parameter `requests`, which has the binding `binding`
    /// and the type `Q`.
    pub fn replies_to<Q: Data>(self, requests: &str, binding: &str) -> Result<Erased<I, R, W>> {
        if self.is_alone(binding) {
            return self.replies();
        }
        let open = |usage: &Usage, start: &Start<'_>| {
            let client = start.core.provided::<ClientHandle<Q, W>>(usage.target.process, requests);
            Ok(adapt(AnyIndex::<_, I>::new(client.expect("the requests are bound before their replies").replies())))
        };
        self.bind(|_, _| {}, open)
    }

    /// Returns `true` if the parameter cannot share a client handle with the binding `partner`.
    fn is_alone(&self, partner: &str) -> bool {
        let is_on_console = matches!(&self.node.mode, super::Mode::Start(start) if self.usage.console(start).is_some());
        let Bindings { binders, unpaired, .. } = self.node.bindings;
        let is_unpaired = unpaired.contains(partner) || unpaired.contains(self.usage.target.binding);
        is_on_console || is_unpaired || binders.contains_key(partner)
    }

    /// Binds `Requests` to a queue.
    pub fn requests(self) -> Result<Erased<I, R, W>> {
        let survey = |usage: &Usage, plan: &mut Plan| usage.configurable(plan, &["capacity"]);
        self.bind(survey, |usage @ Usage { target, .. }, start| {
            let name = format!("the requests {}", usage.queue_name::<I>());
            let (sender, queue) = start.core.shared(&name, || Ok::<_, Error>(input::<R>(usage.capacity(start))))?;
            if let Some(Console(ports)) = usage.console(start) {
                let queue = Box::new(sender.clone());
                ports.lock().push(Port::Requests { id: usage.id.clone(), parameter: target.parameter, queue });
            }
            start.core.provide(target.process, target.parameter, sender);
            Ok(adapt(AnyIndex::<_, I>::new(queue)))
        })
    }

    /// Binds `Replies` to a queue of this process.
    pub fn replies(self) -> Result<Erased<I, R, W>> {
        let survey = |usage: &Usage, plan: &mut Plan| usage.configurable(plan, &["capacity"]);
        self.bind(survey, |usage @ Usage { target, .. }, start| {
            let (queue, receiver) = output::<W>(usage.capacity(start));
            if let Some(Console(ports)) = usage.console(start) {
                ports.lock().push(Port::Replies { id: usage.id.clone(), queue: Box::new(receiver.clone()) });
            }
            start.core.provide(target.process, target.parameter, receiver);
            Ok(adapt(AnyIndex::<_, I>::new(queue)))
        })
    }

    /// Binds a `Call`. `is_durable` is `true` if the call must survive a crash. `in_memory` runs the macro.
    pub fn call(
        mut self,
        is_durable: bool,
        in_memory: Option<impl MappingMacro<Index = I, Read = R, Write = W>>,
    ) -> Result<Erased<I, R, W>> {
        let bindings = self.node.bindings;
        let factory = bindings.services.get(self.usage.target.binding);
        if factory.is_none() {
            self.usage.provider = Provider::Variable;
        }
        let survey = |usage: &Usage, plan: &mut Plan| {
            usage.configurable(plan, &["timeout", "concurrency"]);
            plan.durable.extend((is_durable && factory.is_some()).then(|| usage.own_pattern()));
            if factory.is_none() {
                usage.require(plan, bindings, "Call", "call");
            }
        };
        self.bind(survey, |usage, Start { core, .. }| {
            let Some(factory) = factory else { return Ok(usage.in_memory("Call", in_memory)) };
            let factory =
                factory.downcast_ref::<ServiceFactory<W>>().expect("a `call_` method has its parameter's type");
            let service = core.shared(&format!("the service {}", usage.target.binding), || {
                let (settings, default) = (usage.target.settings(core), CallConfig::default());
                let service = factory(&CallConfig {
                    timeout: settings.timeout.unwrap_or(default.timeout),
                    concurrency: settings.concurrency.unwrap_or(default.concurrency),
                });
                let drained = service.clone();
                core.resources.lock().drains.push(Box::new(move || {
                    let service = drained.clone();
                    Box::pin(async move { service.idle().await })
                }));
                Ok::<_, Error>(service)
            })?;
            Ok(Erased::new(match is_durable {
                true => {
                    service.durable_caller(&core.wal()?, &core.stored_name(&usage.own_pattern(), Some(&usage.id))?)?
                }
                false => service.caller(),
            }))
        })
    }
}
