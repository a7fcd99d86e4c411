//! A [`Deployment`](super::Deployment) without the model's types: its survey, and its wiring on a node.
//!
//! The public types of `deploy` are thin shells, so that the user's crate compiles only the model's own wiring. An
//! `async fn` is compiled in the crate that awaits it, so the methods that the shells call return boxed futures.

use std::net::SocketAddr;
use std::sync::Arc;

use super::choices::GivenValues;
use super::cluster::{AnyCluster, NodeSpec, Settings};
use super::error::{self, BoxError, Error, Result};
use super::membership::constant_values;
use super::model::{AnyConstants, AnyModel, Source};
use super::node::NodeCore;
use super::plan::{Fault, Plan};
use super::wiring::{Bindings, Console, Launches, Mode, NodeWiring, Start};
use super::{Replication, aliasing};
use crate::base::identity::Identity;
use crate::host::{Boxed, log_warning};

/// A function that returns the definition of an embedded model, given the constants of the outer one.
type Embedding = dyn Fn(&AnyConstants) -> Arc<Definition> + Send + Sync;

type Hook = dyn Fn(&Arc<NodeCore>) -> Result<(), BoxError> + Send + Sync;

/// A function that returns the tasks of one service on a node.
type ServiceTasks = dyn Fn(&Arc<NodeCore>) -> Vec<Boxed<Result<(), BoxError>>> + Send + Sync;

/// A service of the program.
#[derive(Clone)]
pub(super) struct Service {
    /// The name of the process declaration that it serves, or `None` if it serves the node.
    pub(super) process: Option<&'static str>,
    pub(super) tasks: Arc<ServiceTasks>,
}

/// The generated wiring of a model, with the program's bindings and services.
#[derive(Clone)]
pub(super) struct Definition {
    pub(super) model: AnyModel,
    /// The constants that replace those of the model's configuration.
    pub(super) constants: Option<AnyConstants>,
    pub(super) bindings: Bindings,
    pub(super) hooks: Vec<Arc<Hook>>,
    pub(super) services: Vec<Service>,
    pub(super) embeddings: Vec<Arc<Embedding>>,
    pub(super) replication: Option<Replication>,
}

impl Definition {
    pub(super) fn new(model: AnyModel) -> Arc<Self> {
        Arc::new(Self {
            model,
            constants: None,
            bindings: Bindings::default(),
            hooks: Vec::new(),
            services: Vec::new(),
            embeddings: Vec::new(),
            replication: None,
        })
    }

    pub(super) fn edit(this: &mut Arc<Self>) -> &mut Self {
        Arc::make_mut(this)
    }

    pub(super) fn loopback(&self, base_port: u16) -> Result<AnyCluster> {
        let constants = self.own_constants()?;
        let (plan, _) = self.survey(&constants, &GivenValues::default())?;
        Ok(AnyCluster::of(constants, plan.loopback(base_port)?))
    }

    pub(super) fn read_constants(&self, source: Source<'_, '_>) -> Result<AnyConstants> {
        let base = self.constants.clone().or_else(self.model.checked);
        let constants = (self.model.constants)(source, base.as_ref())?;
        if !self.bindings.is_in_memory {
            return Ok(constants);
        }

        // The macros need not use the constant, so a program that ran with its placeholder keeps running.
        let derived = (self.model.derive_checker_only)(&constants);
        Ok(derived.unwrap_or_else(|cause| {
            log_warning(&format!(
                "the checker-only constants that the `.cfg` file replaces have arbitrary values in the mapping macros, \
                 because one cannot be evaluated: {cause}; change the constants that it depends on"
            ));
            constants
        }))
    }

    /// Returns the constants that the program has set, or else those of the model's configuration.
    pub(super) fn own_constants(&self) -> Result<AnyConstants> {
        self.constants
            .clone()
            .map_or_else(|| self.read_constants(Source::Defaults), Ok)
    }

    /// Checks the model's assumptions, chooses the initial values, and finds out what each process needs.
    pub(super) fn survey(
        &self,
        constants: &AnyConstants,
        initial: &GivenValues,
    ) -> Result<(Plan, Identity), Fault> {
        let identity = (self.model.identify)(constants)
            .map_err(|error| Error::from(error).about("invalid constants"))?;
        let mut plan = Plan {
            constants: constant_values(&self.model, constants)?,
            has_node_code: !self.hooks.is_empty(),
            ..Plan::default()
        };
        plan.choices.given = initial.clone();

        let wired = (self.model.wire)(
            constants,
            &mut NodeWiring::new(Mode::Survey(&mut plan), &self.bindings),
        );
        wired.map_err(|error| {
            plan.choices
                .rejection
                .take()
                .unwrap_or_else(|| error.into())
        })?;
        #[cfg(feature = "deploy")]
        plan.check_given_values()?;
        let identity = plan.choices.identify(identity);

        if plan.processes.is_empty() {
            let name = self.model.name;
            return Err(
                Error::new(format!("`{name}` has no instance of an archetype to run")).into(),
            );
        }
        for service in &self.services {
            let processes = plan.processes.iter().enumerate();
            let served = processes.filter(|(_, process)| Some(process.name) == service.process);
            plan.stateful.extend(served.map(|(position, _)| position));
            plan.has_node_code |= service.process.is_none();
        }

        plan.is_volatile =
            plan.durable.is_empty() && plan.durable_variables.is_empty() && plan.custom.is_empty();
        plan.stored_names.clone_from(&self.bindings.stored_names);
        plan.check_stored_names()?;
        for embedding in &self.embeddings {
            let inner = embedding(constants);
            let subject = format!("the model `{}`", inner.model.name);
            let surveyed = inner.survey_embedded(&plan);
            plan.embed(surveyed.map_err(|error| error.about(subject))?)?;
        }

        let embedded_sets = plan
            .embedded
            .iter()
            .flat_map(|model| &model.plan.opaque_sets);
        plan.opaque_sets = self
            .model
            .opaque_sets
            .iter()
            .chain(embedded_sets)
            .copied()
            .collect();
        Ok((plan, identity))
    }

    /// Checks everything that can be checked before a node starts.
    pub(super) fn check(&self, cluster: &AnyCluster) -> Result<(Arc<Plan>, Identity)> {
        let (plan, identity) = self.survey(&cluster.constants, &cluster.settings.initial)?;
        check_plan(&plan, &cluster.nodes, &cluster.settings)?;
        Ok((Arc::new(plan), identity))
    }

    /// Runs the `prepare` hooks of the model, and then those of the models that it embeds.
    pub(super) fn run_hooks(&self, core: &Arc<NodeCore>) -> Result<()> {
        for hook in &self.hooks {
            hook(core).map_err(|error| Error::of_user(&error))?;
        }
        core.prepare_embedded()
    }

    /// Opens the model's resources on a node, and adds its archetypes and services to `launches`.
    pub(super) fn wire(
        &self,
        core: &Arc<NodeCore>,
        launches: &mut Launches,
        console: Option<&Console>,
    ) -> Result<()> {
        let is_first_shard = core.shard == 0;
        core.open_embedded(launches)?;
        let served = self.served();
        let start = Start {
            core,
            spawns: &mut launches.spawns,
            console: console.filter(|_| is_first_shard).zip(served.as_deref()),
        };
        (self.model.wire)(
            &core.cluster.constants,
            &mut NodeWiring::new(Mode::Start(start), &self.bindings),
        )?;
        launches.services.append(&mut core.resources.lock().tasks);
        // The services of a replicated node outlive its runs.
        if core.fence().is_none() {
            self.add_services(core, launches);
        }
        Ok(())
    }

    /// Returns the process declarations that have a service, or `None` if one serves the whole node. Such a service may serve
    /// any process, so it leaves nothing to the console.
    pub(super) fn served(&self) -> Option<Vec<&'static str>> {
        self.services
            .iter()
            .map(|service| service.process)
            .collect()
    }

    pub(super) fn add_services(&self, core: &Arc<NodeCore>, launches: &mut Launches) {
        let services = self.services.iter();
        let own = services.filter(|service| core.shard == 0 || service.process.is_some());
        launches
            .services
            .extend(own.flat_map(|service| (service.tasks)(core)));
    }
}

/// Checks that `nodes` can run `plan`, and warns about the processes that they leave out.
fn check_plan(plan: &Plan, nodes: &[NodeSpec], settings: &Settings) -> Result<()> {
    plan.check_bindings()?;
    aliasing::check(&plan.aliases)?;

    let placement = plan.place(nodes, settings)?;
    let absent: Vec<_> = (0..placement.len())
        .filter(|process| placement[*process].is_none() && !plan.is_member(*process))
        .collect();
    if !absent.is_empty() {
        let absent = error::list(absent.into_iter().map(|process| plan.describe(process)));
        tracing::warn!("no node of the cluster runs {absent}");
    }

    // Such an address works while all nodes share a machine, so released clusters may rely on it.
    let is_wildcard = |address: SocketAddr| address.ip().is_unspecified() && address.port() != 0;
    for NodeSpec { name, address, .. } in nodes.iter().flat_map(NodeSpec::endpoints) {
        if address.socket_addr().is_some_and(is_wildcard) {
            log_warning(&format!(
                "no other machine can reach `{name}` at {address}: set `address` to the node's own name or IP address, \
                 and `listen` to the wildcard"
            ));
        }
    }
    Ok(())
}
