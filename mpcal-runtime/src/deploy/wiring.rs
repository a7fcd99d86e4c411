//! The interface between a deployment and the code that is generated for it. This module is not public API.
//!
//! The generated [`Wiring::wire`] reads like hand-written wiring: it visits each process, asks for a resource for each
//! parameter, and spawns the archetype. It runs in two modes. A *survey* opens nothing, and records what each process
//! needs. When a node *starts*, the same code opens the resources of that node's processes and skips the others.

mod adapters;
mod clients;
mod custom_inboxes;
mod events;
mod initial;
mod links;
mod locals;
mod log_reader;
mod message_sets;
mod standard;
mod timers;
mod variables;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::sync::Arc;

use tracing::span::EnteredSpan;

use self::adapters::Unopened;
pub(super) use self::clients::Console;
#[cfg(feature = "deploy")]
pub(super) use self::clients::Port;
pub use self::clients::RequestParameter;
pub use self::initial::initial_value;
pub use self::locals::DurableLocals;
pub use self::log_reader::{DerivedState, LogReader};
pub(super) use self::standard::{ServiceFactory, service_factory};
pub use self::variables::Variable;
use super::aliasing::{Alias, Provider};
use super::choices::Setters;
use super::cluster::ResourceSettings;
use super::custom_inboxes::Reads;
use super::error::{BoxError, Error, Result};
use super::library::{LibraryResource, ResourceContext};
use super::node::{FINAL_STATE, NodeCore, Target};
use super::plan::{Claim, Plan, PlannedProcess};
pub use super::query::{Snapshot, VariableReader};
use super::status::PROBE;
pub use crate::__deployment as deployment;
pub use crate::__handle as handle;
pub use crate::__snapshot as snapshot;
use crate::base::identity::Identity;
use crate::exec::archetype::{Archetype, Model};
use crate::exec::driver::{Driver, FailureHook};
use crate::exec::node::Node;
use crate::exec::probe::Probe;
use crate::exec::stepper::Stepper;
use crate::host::Boxed;
use crate::resource::Shared;
pub use crate::resource::{Delivery, InputSender, OutputReceiver};
use crate::standard::Own;
pub use crate::standard::{CheckedClient, CheckedSender, ClientHandle};
pub use crate::txn::binding::erased::Erased;
use crate::txn::mapping::MappingMacro;
pub use crate::value::opaque::renaming::SetDescription;
use crate::value::{Atom, Data, Eval, Str, Value};
#[cfg(feature = "replicas")]
use crate::wal::replicated::Decoder;

/// A model with generated wiring. It is implemented for the model's `Variables`.
pub trait Wiring: Model<Constants: Any + Clone> {
    /// The name of the model.
    const NAME: &'static str;

    /// The checker-only constants that have an arbitrary value, because the model's configuration gives them none.
    const PLACEHOLDERS: &'static [&'static str] = &[];

    /// The sets whose elements are bound to Rust types.
    const OPAQUE_SETS: &'static [SetDescription] = &[];

    /// Returns the constants of the model's configuration, or `None` unless it has a literal for each that production uses.
    fn checked() -> Option<Self::Constants>;

    /// Reads the constants from `source`. A constant that `source` lacks has its value in `base`, or else that of the
    /// model's configuration.
    fn constants(
        source: &mut impl ConstantSource,
        base: Option<&Self::Constants>,
    ) -> Result<Self::Constants>;

    /// Evaluates the checker-only constants that the configuration replaces with operators, for mapping macros in memory.
    fn derive_checker_only(_: &mut Self::Constants) -> Eval<()> {
        Ok(())
    }

    /// Checks the model's assumptions, and returns the identity of a cluster with these constants.
    fn identify(constants: &Self::Constants) -> Eval<Identity>;

    /// Visits each archetype instance.
    fn wire(constants: &Arc<Self::Constants>, node: &mut NodeWiring<'_>) -> Result<()>;
}

/// A source of the values of constants, such as a cluster file.
pub trait ConstantSource {
    /// Returns the value of the constant `name`, which is `base` by default.
    fn value<T: Data>(&mut self, name: &'static str, base: Option<&T>) -> Result<T>;

    /// Returns the value of a constant that the configuration replaces with an operator, which `default` evaluates.
    fn derived<T: Data>(
        &mut self,
        name: &'static str,
        base: Option<&T>,
        default: impl FnOnce() -> Eval<T>,
    ) -> Result<T> {
        let evaluated = base.is_none().then(default).and_then(|value| value.ok());
        self.value(name, base.or(evaluated.as_ref()))
    }

    /// Returns the value of a constant that only Rust code can give.
    fn operator<T: Clone>(&mut self, name: &'static str, base: Option<&T>) -> Result<T> {
        let missing = || {
            Error::new(format!(
                "the constant `{name}` is an operator: supply it with `.constants(…)`"
            ))
        };
        base.cloned().ok_or_else(missing)
    }
}

/// The index type of a resource for a parameter that a process with an id of the type `I` uses only at `self`.
#[diagnostic::on_unimplemented(
    message = "the resource has the index type `{Self}`, but must have `{I}` or no index"
)]
pub trait OwnIndex<I: Data>: Data {
    /// Gives `resource` the index type `I`.
    fn erase<T: MappingMacro<Index = Self>>(id: I, resource: T) -> Erased<I, T::Read, T::Write>;
}

impl<I: Data> OwnIndex<I> for () {
    fn erase<T: MappingMacro<Index = ()>>(id: I, resource: T) -> Erased<I, T::Read, T::Write> {
        Erased::new(Own::new(id, resource))
    }
}

macro_rules! own_index {
    ($($index:ty),*) => {$(
        impl OwnIndex<$index> for $index {
            fn erase<T: MappingMacro<Index = Self>>(_: Self, resource: T) -> Erased<Self, T::Read, T::Write> {
                Erased::new(resource)
            }
        }
    )*};
}

own_index!(i64, Str, Atom, Value);

/// The closure of a `bind_` method, without the types of the constants and of the process id.
pub(super) type Binder<I, R, W> =
    Box<dyn Fn(&Arc<NodeCore>, &Target) -> Result<Erased<I, R, W>> + Send + Sync>;

/// The closure of a `set_` method, which returns the argument of the process with the given id.
pub(super) type Argument<I, T> = Box<dyn Fn(&I) -> T + Send + Sync>;

/// The parts of the wiring that the program supplies.
#[derive(Clone, Default)]
pub(super) struct Bindings {
    /// The [`Binder`] of each `bind_` method that was called.
    pub(super) binders: BTreeMap<&'static str, Arc<dyn Any + Send + Sync>>,
    /// The [`ServiceFactory`] of each `call_` method that was called.
    pub(super) services: BTreeMap<&'static str, Arc<dyn Any + Send + Sync>>,
    /// The [`Argument`] of each `set_` method that was called.
    pub(super) arguments: BTreeMap<&'static str, Arc<dyn Any + Send + Sync>>,
    pub(super) setters: Setters,
    /// The bindings of the `Requests` that are not paired with their `Replies`.
    pub(super) unpaired: BTreeSet<&'static str>,
    /// The [patterns](super::stored) that the program replaces, each with its replacement.
    pub(super) stored_names: BTreeMap<String, String>,
    /// `true` if a parameter without a binding runs its mapping macro in memory.
    pub(super) is_in_memory: bool,
}

impl Bindings {
    pub(super) fn set_binder(&mut self, name: &'static str, binder: Arc<dyn Any + Send + Sync>) {
        self.binders.insert(name, binder);
    }

    pub(super) fn set_service(&mut self, name: &'static str, factory: Arc<dyn Any + Send + Sync>) {
        self.services.insert(name, factory);
    }

    pub(super) fn set_argument(
        &mut self,
        name: &'static str,
        argument: Arc<dyn Any + Send + Sync>,
    ) {
        self.arguments.insert(name, argument);
    }

    pub(super) fn unpair(&mut self, requests: &'static str) {
        self.unpaired.insert(requests);
    }

    pub(super) fn store_as(&mut self, name: &str, stored: &str) {
        self.stored_names.insert(name.to_owned(), stored.to_owned());
    }
}

/// A node that is starting.
pub(super) struct Start<'a> {
    pub(super) core: &'a Arc<NodeCore>,
    /// The functions that spawn the archetypes which were created so far.
    pub(super) spawns: &'a mut Vec<Spawn>,
    /// The console, if there is one, and the process declarations whose requests Rust code serves instead.
    pub(super) console: Option<(&'a Console, &'a [&'static str])>,
}

type Spawn = Box<dyn FnOnce(&mut Node) + Send>;

/// The archetypes and services of a node, which start once all of its resources are open.
#[derive(Default)]
pub(super) struct Launches {
    pub(super) spawns: Vec<Spawn>,
    pub(super) services: Vec<Boxed<Result<(), BoxError>>>,
}

pub(super) enum Mode<'a> {
    Survey(&'a mut Plan),
    Start(Start<'a>),
}

/// The receiver of the generated wiring.
pub struct NodeWiring<'a> {
    mode: Mode<'a>,
    bindings: &'a Bindings,
    /// The number of processes that were visited so far.
    count: usize,
    /// The front of a replica, if this survey opens the resources that its services use.
    pub(super) front: Option<Start<'a>>,
}

impl<'a> NodeWiring<'a> {
    /// Returns all variables of the model if its mapping macros run in memory.
    pub fn variables<M: Wiring>(&self, constants: &M::Constants) -> Result<Option<M>> {
        self.macro_variables::<M, _>(|| M::new(constants))
    }

    /// Declares the field names of all records that the model builds.
    pub fn records(&mut self, records: &[&[&str]]) {
        if let Mode::Survey(plan) = &mut self.mode {
            plan.records = Some(Arc::new(crate::wal::Records::new(records)));
        }
    }

    pub(super) fn new(mode: Mode<'a>, bindings: &'a Bindings) -> Self {
        Self {
            mode,
            bindings,
            count: 0,
            front: None,
        }
    }

    /// Declares that the model has `@crashes: 0`.
    pub fn never_restarts(&mut self) {
        if let Mode::Survey(plan) = &mut self.mode {
            plan.never_restarts = true;
        }
    }

    /// Adds the type `T` to the version of a replica. `describe` returns its schema or its outline.
    #[cfg(feature = "replicas")]
    fn note_type<T: 'static>(&self, describe: fn() -> super::replica::TypeDescription) {
        if let Some(replica) = self
            .front
            .as_ref()
            .and_then(|front| front.core.replica.as_ref())
        {
            replica.version.add(std::any::TypeId::of::<T>(), describe);
        }
    }

    /// Adds the schema of `T` to the version of a replica.
    #[cfg(feature = "replicas")]
    fn note_schema<T: Data>(&self) {
        self.note_type::<T>(|| T::schema().into());
    }

    /// Adds the Rust types of the opaque values in `T` to the version of a replica. They enter a model through requests and
    /// the results of calls.
    #[cfg(feature = "replicas")]
    fn note_opaque_types<T: Data>(&self) {
        self.note_type::<PhantomData<T>>(|| crate::wal::Outline::of_readable::<T>().into());
    }

    /// Tells the standby of a replica how to decode the values whose names have the given `pattern`.
    #[cfg(feature = "replicas")]
    fn note_stored(&self, pattern: &str, decoder: &dyn Fn() -> Option<Decoder>) {
        if let Some(Start { core, .. }) = &self.front
            && let Some(replica) = &core.replica
        {
            let pattern = core.plan.stored_pattern(pattern);
            replica.decoders.lock().add(pattern, decoder);
        }
    }

    /// Declares that the ids of the process declaration `name` are the open set `constant`.
    pub fn open_set(&mut self, name: &'static str, constant: &'static str) {
        if let Mode::Survey(plan) = &mut self.mode {
            plan.open_sets.insert(name, constant);
        }
    }

    /// Visits the instance `id` of the process declaration `name`. Returns `None` if it runs on another node.
    pub fn process(&mut self, name: &'static str, id: &impl Data) -> Option<ProcessWiring<'_, 'a>> {
        self.visit(name, id.to_value())
    }

    fn visit(&mut self, name: &'static str, id: Value) -> Option<ProcessWiring<'_, 'a>> {
        let position = self.count;
        self.count += 1;
        match &mut self.mode {
            Mode::Survey(plan) => plan.processes.push(PlannedProcess {
                name,
                id: id.clone(),
            }),
            Mode::Start(start) if !start.core.is_local(position) => return None,
            Mode::Start(_) => {}
        }
        Some(ProcessWiring {
            node: self,
            position,
            name,
            id,
        })
    }
}

/// The wiring of one process.
pub struct ProcessWiring<'p, 'a> {
    node: &'p mut NodeWiring<'a>,
    position: usize,
    name: &'static str,
    id: Value,
}

impl<'a> ProcessWiring<'_, 'a> {
    /// Returns the argument that the program passed to the method `name`, or else the result of `default`.
    pub fn argument<I: Data, T: Data>(
        &self,
        name: &str,
        id: &I,
        default: impl FnOnce() -> Eval<T>,
    ) -> Eval<T> {
        let Some(given) = self.node.bindings.arguments.get(name) else {
            return default();
        };
        Ok(given
            .downcast_ref::<Argument<I, T>>()
            .expect("a `set_` method has the type of its parameter")(
            id,
        ))
    }

    /// Starts to describe the `ref` parameter `name`.
    pub fn parameter<I, R, W>(&mut self, name: &'static str) -> Parameter<'_, 'a, I, R, W> {
        let usage = self.usage(name);
        Parameter {
            node: self.node,
            usage,
            types: PhantomData,
        }
    }

    fn usage(&self, name: &'static str) -> Usage {
        let target = Target {
            process: self.position,
            parameter: name,
            binding: name,
            variable: None,
            is_joint: false,
            is_durable: false,
        };
        Usage {
            target,
            name: self.name,
            id: self.id.clone(),
            keys: None,
            reads: None,
            domain: Vec::new(),
            provider: Provider::Standard,
            is_written: false,
            is_outward: false,
        }
    }

    /// Runs an archetype whose label and local variables are lost in a crash.
    pub fn spawn<A: Archetype>(self, archetype: A) {
        self.drive(Stepper::new(archetype));
    }

    /// Runs an archetype whose label and local variables survive a crash.
    pub fn spawn_durable<A: Archetype>(mut self, archetype: A) -> Result<()> {
        let pattern = format!("{}(_)", archetype.name());
        #[cfg(feature = "replicas")]
        {
            self.node.note_type::<A>(|| A::state_schema().into());
            self.node
                .note_stored(&pattern, &|| Some(Stepper::<A>::decoder()));
        }

        if let Some((core, name)) = self.storage(pattern)? {
            self.drive(Stepper::durable(archetype, &core.wal_for(&name)?, &name)?);
        }
        Ok(())
    }

    /// Returns the node and the stored name of the process's durable state `pattern`, or `None` in a survey.
    fn storage(&mut self, pattern: String) -> Result<Option<(Arc<NodeCore>, String)>> {
        match &mut self.node.mode {
            Mode::Survey(plan) => {
                plan.durable.insert(pattern);
                plan.choices.durable_processes.insert(self.position);
                plan.stateful.insert(self.position);
                Ok(None)
            }
            Mode::Start(Start { core, .. }) => Ok(Some((
                Arc::clone(core),
                core.stored_name(&pattern, Some(&self.id))?,
            ))),
        }
    }

    fn drive<A: Archetype>(self, mut stepper: Stepper<A>) {
        if let Mode::Start(start) = &mut self.node.mode {
            stepper.section.fence = start.core.fence();
            let core = start.core.clone();
            let process = self.position;
            start.spawns.push(Box::new(move |node| {
                let mut driver = Driver::with_observation(stepper, core.shard == 0);
                let _entered = core.observe(process, &driver.probe, &mut driver.on_failure);
                core.provide(process, FINAL_STATE, Arc::new(node.drive(driver)));
            }));
        }
    }
}

impl NodeCore {
    /// Connects the driver of `process` to the node's status and errors. Returns the span in which to spawn it.
    fn observe(
        self: &Arc<Self>,
        process: usize,
        probe: &Arc<Probe>,
        on_failure: &mut Option<FailureHook>,
    ) -> Option<EnteredSpan> {
        let core = self.clone();
        *on_failure = Some(Box::new(move |section| core.note_failure(process, section)));
        self.provide(process, PROBE, probe.clone());

        (self.shard > 0).then(|| tracing::info_span!("shard", index = self.shard).entered())
    }
}

/// A process's use of one parameter.
struct Usage {
    target: Target,
    /// The name of the process declaration.
    name: &'static str,
    id: Value,
    /// The values of the first index that the process uses, or `None` if they are known only when it runs.
    keys: Option<Vec<Value>>,
    /// The indices that the process reads, if the parameter has the user's own macro and may be a queue.
    reads: Option<Reads>,
    /// The domain of the variable's initial value, if the resource depends on it.
    domain: Vec<Value>,
    /// The source of the default resource.
    provider: Provider,
    is_written: bool,
    /// `true` if the resource has a handle for the program's services.
    is_outward: bool,
}

impl Usage {
    fn add_key(&mut self, key: Value) {
        let keys = self.keys.get_or_insert_default();
        if !keys.contains(&key) {
            keys.push(key);
        }
    }

    /// Records that the program or a library supplies the resource, which may use any setting and the node's port.
    fn survey_custom(&self, plan: &mut Plan) {
        self.configurable(plan, ResourceSettings::ALL);
        self.survey_state(plan, true);
        plan.custom
            .push((self.target.process, self.target.parameter));
        let members = plan.members.entry(self.target.channel()).or_default();
        members.insert(self.target.process);
    }

    /// Records that the process has state in its node's log, if `is_durable`.
    fn survey_state(&self, plan: &mut Plan, is_durable: bool) {
        plan.stateful
            .extend(is_durable.then_some(self.target.process));
    }

    /// Prefixes `error` with the parameter and its process.
    fn blame(&self, error: Error) -> Error {
        error.about(format!(
            "`{}` of `{}({})`",
            self.target.parameter, self.name, self.id
        ))
    }

    /// Selects the source of the resource. A survey calls `survey` if the parameter gets its default resource.
    fn supplier<'n, 'a>(
        &self,
        node: &'n mut NodeWiring<'a>,
        survey: &dyn Fn(&Self, &mut Plan),
    ) -> Supplier<'n, 'a> {
        let binder = node.bindings.binders.get(self.target.binding);
        let is_served =
            |front: &&Start<'_>| self.is_outward && front.core.is_local(self.target.process);
        if let Some(front) = node.front.as_ref().filter(is_served) {
            return Supplier::Default(front);
        }

        match (&mut node.mode, binder) {
            (Mode::Survey(plan), None) => {
                self.alias(plan, self.provider);
                survey(self, plan);
                Supplier::Survey
            }
            (Mode::Survey(plan), Some(_)) => {
                self.alias(plan, Provider::Program);
                self.survey_custom(plan);
                self.survey_reads(plan);
                Supplier::Survey
            }
            (Mode::Start(start), None) => Supplier::Default(start),
            (Mode::Start(start), Some(binder)) => Supplier::Program(&**binder, start.core),
        }
    }

    /// Returns the name under which the processes of a node share the parameter's variable, and the log stores it.
    fn storage_name(&self) -> String {
        self.target
            .variable
            .map_or_else(|| self.own_name(), str::to_owned)
    }

    /// Returns a name that no other process or parameter has.
    fn own_name(&self) -> String {
        super::stored::fill(&self.own_pattern(), Some(&self.id))
    }

    fn own_pattern(&self) -> String {
        format!("{}(_).{}", self.name, self.target.parameter)
    }

    /// Records that the process uses a variable in the memory of its node.
    fn claim(&self, plan: &mut Plan) {
        let Some(variable) = self.target.variable else {
            return;
        };
        let claim = |key| Claim {
            process: self.target.process,
            key,
            is_written: self.is_written,
        };
        let claims = plan.claims.entry(variable).or_default();
        match &self.keys {
            Some(keys) => claims.extend(keys.iter().cloned().map(Some).map(claim)),
            None => claims.push(claim(None)),
        }
    }

    /// Records where the parameter's resource comes from.
    fn alias(&self, plan: &mut Plan, provider: Provider) {
        let Target {
            parameter,
            binding,
            variable: Some(variable),
            ..
        } = self.target
        else {
            return;
        };
        let process = self.name;
        let keys = self.keys.clone();
        let is_written = self.is_written;
        plan.aliases.entry(variable).or_default().push(Alias {
            process,
            parameter,
            binding,
            provider,
            keys,
            is_written,
        });
    }

    /// Records that the cluster may give these `settings` for the resource.
    fn configurable(&self, plan: &mut Plan, settings: &[&'static str]) {
        for name in self.target.setting_names() {
            plan.resources.entry(name).or_default().extend(settings);
        }
    }

    /// Returns the resource that runs `mapping` itself, and logs that the environment is not a real one.
    fn in_memory<T: MappingMacro>(
        &self,
        mapping: &str,
        resource: Option<T>,
    ) -> Erased<T::Index, T::Read, T::Write> {
        tracing::info!(
            "`{}` has no binding, so it runs the mapping macro `{mapping}` in memory",
            self.own_name()
        );
        Erased::new(
            resource
                .expect("a node with a missing binding starts only if the macros run in memory"),
        )
    }

    /// Records a use of the variable's in-memory mapping macro, or that the program must call `method` instead.
    fn require(&self, plan: &mut Plan, bindings: &Bindings, mapping: &str, method: &str) {
        let Target {
            parameter,
            binding,
            variable,
            ..
        } = &self.target;
        if bindings.is_in_memory {
            plan.undivided.extend(*variable);
        } else {
            let subject = format!(
                "`{parameter}` of the process `{}` is mapped via `{mapping}`",
                self.name
            );
            plan.missing
                .insert(format!("{subject}: `.{method}_{binding}(…)`"));
        }
    }
}

/// The source of a parameter's resource.
enum Supplier<'n, 'a> {
    /// A survey opens no resource.
    Survey,
    Default(&'n Start<'a>),
    /// The program's [`Binder`].
    Program(&'n dyn Any, &'a Arc<NodeCore>),
}

/// A `ref` parameter with the index type `I`, the read type `R` and the write type `W`.
///
/// The first methods describe the parameter. Each of the others chooses a default resource, and returns that or the
/// program's own.
#[must_use]
pub struct Parameter<'p, 'a, I, R, W> {
    node: &'p mut NodeWiring<'a>,
    usage: Usage,
    types: PhantomData<(I, R, W)>,
}

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Gives the `NAME` of the parameter's `bind_NAME` method, which by default is the parameter's name.
    pub fn bound_as(mut self, binding: &'static str) -> Self {
        self.usage.target.binding = binding;
        self
    }

    /// Names the global variable that the process passes.
    pub fn over(mut self, variable: &'static str) -> Self {
        self.usage.target.variable = Some(variable);
        self
    }

    /// Declares that the process changes the variable.
    pub fn written(mut self) -> Self {
        self.usage.is_written = true;
        self
    }

    /// Declares that the process uses no entry of the variable, except those that are declared with `at`.
    pub fn nowhere(mut self) -> Self {
        self.usage.keys.get_or_insert_default();
        self
    }

    /// Declares one of the entries that the process uses. For a link, these are the inboxes that it reads.
    pub fn at(mut self, key: &impl Data) -> Self {
        self.usage.add_key(key.to_value());
        self
    }

    /// Declares an entry whose index may have no value. The process cannot use such an entry without failing.
    pub fn try_at<K: Data>(self, key: impl FnOnce() -> Eval<K>) -> Self {
        match key() {
            Ok(key) => self.at(&key),
            Err(_) => self.nowhere(),
        }
    }

    /// Declares the indices of a standard resource, which are the domain of the variable's `initial` value.
    pub fn domain(mut self, initial: &Shared<impl Data>) -> Self {
        self.usage.domain = links::indices(&initial.load().to_value());
        self
    }

    /// Binds a parameter whose mapping macro has no standard resource. `in_memory` runs the macro itself.
    pub fn custom(
        mut self,
        mapping: &'static str,
        in_memory: Option<impl MappingMacro<Index = I, Read = R, Write = W>>,
    ) -> Result<Erased<I, R, W>> {
        self.usage.provider = Provider::Variable;
        let bindings = self.node.bindings;
        let survey = |usage: &Usage, plan: &mut Plan| {
            usage.require(plan, bindings, mapping, "bind");
            if bindings.is_in_memory {
                usage.claim(plan);
            }
        };
        self.bind(survey, |usage, _| Ok(usage.in_memory(mapping, in_memory)))
    }

    /// Binds a parameter whose mapping macro names the resource `T`.
    pub fn library<T: LibraryResource<Index = I, Read = R, Write = W>>(
        self,
    ) -> Result<Erased<I, R, W>> {
        self.log::<T>(LogReader::default())
    }

    /// Binds a parameter like [`library`](Self::library), and tells `T` how the process applies the entries of a log.
    pub fn log<T: LibraryResource<Index = I, Read = R, Write = W>>(
        mut self,
        reader: LogReader,
    ) -> Result<Erased<I, R, W>> {
        self.usage.provider = Provider::Program;
        self.bind(Usage::survey_custom, |usage, start| {
            let reader = reader.on(start.core, usage.target.process, usage.name);
            let opened = T::open(&ResourceContext::new(start.core, &usage.target, reader)?);
            opened
                .map(Erased::new)
                .map_err(|error| Error::of_user(&error))
        })
    }

    /// Declares that the resource has a handle for the program's services.
    fn outward(mut self) -> Self {
        self.usage.is_outward = true;
        self
    }

    /// Returns the program's resource if it supplies one. Otherwise calls `survey` or `open`, depending on the mode.
    fn bind(
        self,
        survey: impl Fn(&Usage, &mut Plan),
        open: impl FnOnce(&Usage, &Start<'_>) -> Result<Erased<I, R, W>>,
    ) -> Result<Erased<I, R, W>> {
        let Self { node, usage, .. } = self;
        #[cfg(feature = "replicas")]
        node.note_schema::<R>();
        let opened = match usage.supplier(node, &survey) {
            Supplier::Survey => Ok(Erased::wrap(Unopened::default())),
            Supplier::Default(start) => open(&usage, start),
            Supplier::Program(binder, core) => {
                let binder = binder.downcast_ref::<Binder<I, R, W>>();
                binder.expect("a `bind_` method has the types of its parameters")(
                    core,
                    &usage.target,
                )
            }
        };
        opened.map_err(|error| usage.blame(error))
    }
}

/// Defines a model's deployment type, which wraps `Deployment` so that generated code can add methods to it.
#[doc(hidden)]
#[macro_export]
macro_rules! __deployment {
    ($name:ident) => {
        impl ::std::ops::Deref for $name {
            type Target = $crate::deploy::Deployment<Variables>;

            fn deref(&self) -> &Self::Target {
                &self.0
            }
        }

        impl $name {
            /// Replaces the constants of the model's configuration. A cluster file overrides single values.
            #[must_use]
            pub fn constants(self, constants: Constants) -> Self {
                Self(self.0.constants(constants))
            }

            /// Runs the model's own mapping macros in memory wherever the program supplies no resource or call.
            /// Processes that share such a variable must be on one node.
            #[must_use]
            pub fn in_memory(self) -> Self {
                Self(self.0.in_memory())
            }

            /// Lets the program run the nodes that have `replicas` in the cluster file. Pass `mpcal_raft::replication()`.
            #[must_use]
            pub fn replicate(self, replication: $crate::deploy::Replication) -> Self {
                Self(self.0.replicate(replication))
            }

            /// Makes the log store the durable state `name` as `stored`, such as the name that an earlier version used.
            ///
            /// `_` stands for an index or a process id, as in `total`, `accounts[_]`, `Server(_)` or `Server(_).queue`.
            /// `stored` may leave it out if no node has two instances of the state.
            #[must_use]
            pub fn stored_as(self, name: &str, stored: &str) -> Self {
                Self(self.0.stored_as(name, stored))
            }

            /// Runs a second model on the same nodes, with their ports and logs. `inner` returns its deployment, given
            /// this model's constants. Each of its processes runs beside the process of this model with the same id.
            #[must_use]
            pub fn embed<M, D>(self, inner: impl Fn(&Constants) -> D + Send + Sync + 'static) -> Self
            where
                M: $crate::deploy::Deployable,
                D: ::std::ops::Deref<Target = $crate::deploy::Deployment<M>>,
            {
                Self(self.0.embed(inner))
            }

            /// Calls `prepare` whenever a node starts, before it opens any resource. It can register migrations.
            #[must_use]
            pub fn prepare(
                self,
                prepare: impl Fn(&$crate::deploy::NodeHandle<Constants>) -> Result<(), $crate::deploy::BoxError>
                    + Send
                    + Sync
                    + 'static,
            ) -> Self {
                Self(self.0.prepare(prepare))
            }

            /// Runs `service` as a task of each node, until it returns or the node ends. An error stops the node.
            #[must_use]
            pub fn serve<T>(
                self,
                service: impl Fn($crate::deploy::NodeHandle<Constants>) -> T + Send + Sync + 'static,
            ) -> Self
            where
                T: $crate::deploy::Task<()>,
            {
                Self(self.0.serve(service))
            }
        }
    };
}

/// Defines the handle type of a process declaration: `rt::wiring::handle!(ServerHandle, "server", i64);`
#[doc(hidden)]
#[macro_export]
macro_rules! __handle {
    ($name:ident, $process:literal, $id:ty) => {
        impl ::std::ops::Deref for $name {
            type Target = $crate::deploy::Process<Constants, $id>;

            fn deref(&self) -> &Self::Target {
                &self.0
            }
        }

        impl $crate::deploy::ProcessHandle for $name {
            type Constants = Constants;
            type Id = $id;
            const NAME: &'static str = $process;

            fn new(process: $crate::deploy::Process<Constants, $id>) -> Self {
                Self(process)
            }
        }
    };
}
