//! The default resources of calls, failure detectors, clocks and crashes, and the sharing of a resource among parameters.

use std::any::TypeId;
use std::sync::Arc;

use super::adapters::adapt;
use super::{Erased, Parameter, Start, Usage};
use crate::deploy::Task;
use crate::deploy::aliasing::{Alias, Provider};
use crate::deploy::error::{Error, Result};
use crate::deploy::node::NodeCore;
use crate::deploy::plan::Plan;
use crate::resource::Watcher;
use crate::standard::{self, CallConfig, CallTable, NoCrash, Service, WallClock};
use crate::txn::mapping::MappingMacro;
use crate::value::{Data, Value};

macro_rules! erased_claims {
    ($($name:ident)*) => {$(
        impl<I: Data, R: Data, W: Data> standard::$name for Erased<I, R, W> {}
    )*};
}

erased_claims!(Alarm);
erased_claims!(ReliableLink BoundedLink DurableLink LossyLink ReorderingLink Broadcast LossyBroadcast);
erased_claims!(Now);
erased_claims!(Batch LossyBatch);
erased_claims!(Effect Events);
erased_claims!(Timer Timeout FailureDetector Lease LeaseGrant Requests Replies Call Crash MessageSet);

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

/// Returns the `keys` that have the type `I`.
fn indices<I: Data>(keys: &[Value]) -> impl Iterator<Item = I> + '_ {
    keys.iter().filter_map(|key| I::from_value(key).ok())
}

impl Usage {
    /// Returns the other parameters through which the process may reach the same entries of the same variable.
    pub(super) fn siblings<'a>(&'a self, core: &'a NodeCore) -> impl Iterator<Item = &'a Alias> {
        let overlaps = |alias: &&Alias| match (&self.keys, &alias.keys) {
            (Some(keys), Some(others)) => keys.iter().any(|key| others.contains(key)),
            (None, _) | (_, None) => true,
        };

        let aliases = self
            .target
            .variable
            .and_then(|variable| core.plan.aliases.get(variable));
        let of_process = aliases
            .into_iter()
            .flatten()
            .filter(|alias| alias.process == self.name);
        of_process
            .filter(|alias| alias.parameter != self.target.parameter)
            .filter(overlaps)
    }

    /// Returns the resource of one `kind` that the process has for the variable. The first parameter creates it.
    pub(super) fn per_process<T: Clone + Send + 'static>(
        &self,
        core: &NodeCore,
        kind: &str,
        make: impl FnOnce() -> T,
    ) -> Result<T> {
        core.shared(&self.per_process_name(core, kind)?, || Ok(make()))
    }

    fn per_process_name(&self, core: &NodeCore, kind: &str) -> Result<String> {
        if self
            .siblings(core)
            .any(|sibling| sibling.provider == Provider::Program)
        {
            return Err(self.split_error("a binding"));
        }

        let name = format!(
            "the {kind} {} of {}({})",
            self.storage_name(),
            self.name,
            self.id
        );
        Ok(name)
    }

    /// Returns the error for a program that makes two resources of one variable, because a sibling has `cause`.
    pub(super) fn split_error(&self, cause: &str) -> Error {
        Error::new(format!(
            "`{}` does not share `{}` with a parameter that has {cause}, but the model was checked with one \
             resource: give each parameter a variable of its own",
            self.own_name(),
            self.storage_name(),
        ))
    }
}

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Binds a failure detector for the processes in the variable's domain.
    pub fn failure_detector(self) -> Result<Erased<I, R, W>> {
        let open = |usage: &Usage, start: &Start<'_>| {
            if TypeId::of::<I>() == TypeId::of::<()>() {
                return Err(Error::new(
                    "a failure detector needs the id of a process: pass its variable with `[_]`",
                ));
            }

            let plan = &start.core.plan;
            let mut members = (0..plan.processes.len()).filter(|process| plan.is_member(*process));
            if members.any(|process| usage.domain.contains(&plan.processes[process].id)) {
                return Err(Error::new(
                    "a failure detector cannot watch an open set: use a `Lease` or a `Timeout`",
                ));
            }

            let detector = start
                .core
                .detector(&usage.storage_name(), indices::<I>(&usage.domain))?;
            let is_deployed = |id: &I| {
                start
                    .core
                    .plan
                    .processes
                    .iter()
                    .any(|process| process.id == id.to_value())
            };
            let (deployed, modelled) = indices::<I>(&usage.domain).partition(is_deployed);

            let watcher = Watcher {
                node: start.core.spec().name.clone(),
                variable: start.core.unsharded(&usage.storage_name()),
                has_finished: start.core.root().resources.lock().has_finished.clone(),
            };
            detector.follow_model(watcher, deployed, modelled);
            Ok(adapt(detector))
        };
        let survey = |usage: &Usage, plan: &mut Plan| {
            let detector = (usage.target.process, usage.storage_name());
            plan.detectors.insert(detector, usage.domain.clone());
        };
        self.bind(survey, open)
    }

    /// Binds a `Now`.
    pub fn now(self) -> Result<Erased<I, R, W>> {
        self.bind(|_, _| {}, |_, _| Ok(adapt(WallClock::new())))
    }

    /// Binds a `Crash`.
    pub fn crash(self) -> Result<Erased<I, R, W>> {
        self.bind(|_, _| {}, |_, _| Ok(adapt(NoCrash::<I>::new())))
    }

    /// Binds a `Call`. `is_durable` is `true` if the call must survive a crash. `in_memory` runs the macro.
    pub fn call(
        mut self,
        is_durable: bool,
        in_memory: Option<impl MappingMacro<Index = I, Read = R, Write = W>>,
    ) -> Result<Erased<I, R, W>> {
        #[cfg(feature = "replicas")]
        self.node.note_opaque_types::<R>();
        let bindings = self.node.bindings;
        let factory = bindings.services.get(self.usage.target.binding);
        if factory.is_none() {
            self.usage.provider = Provider::Variable;
        }
        let survey = |usage: &Usage, plan: &mut Plan| {
            usage.configurable(plan, &["timeout", "concurrency"]);
            usage.survey_state(plan, is_durable);
            plan.durable
                .extend((is_durable && factory.is_some()).then(|| usage.own_pattern()));
            if factory.is_none() {
                usage.require(plan, bindings, "Call", "call");
            }
        };
        self.bind(survey, |usage, Start { core, .. }| {
            let Some(factory) = factory else {
                return Ok(usage.in_memory("Call", in_memory));
            };
            let factory = factory
                .downcast_ref::<ServiceFactory<W>>()
                .expect("a `call_` method has its parameter's type");
            let service = core.shared(&format!("the service {}", usage.target.binding), || {
                let settings = usage.target.settings(core);
                let default = CallConfig::default();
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

            let table = usage.per_process(core, "calls", CallTable::new)?;
            if is_durable {
                table.log_in(
                    &core.wal()?,
                    &core.stored_name(&usage.own_pattern(), Some(&usage.id))?,
                )?;
            }
            Ok(Erased::new(service.queueing_caller(table)))
        })
    }
}
