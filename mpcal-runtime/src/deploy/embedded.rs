//! Several models on one node.
//!
//! An *embedded* model has no nodes of its own. Each of its processes runs beside the process of the *outer* model that
//! has the same id. On each node it has a [`NodeCore`], which shares the outer model's port, log and lifetime.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::choices::GivenValues;
use super::cluster::AnyCluster;
use super::definition::Definition;
use super::error::{BoxError, Error, Result};
use super::node::{BindContext, NodeCore, NodeHandle, NodeResources, Process, ProcessHandle};
use super::plan::Plan;
use super::wiring::Launches;
use crate::base::identity::Identity;
use crate::host::{Address, Boxed};
use crate::resource::WatchId;
use crate::resource::{self, Hears, Says};
use crate::value::Data;

/// A surveyed model that runs on the nodes of another.
pub(super) struct EmbeddedModel {
    pub(super) name: &'static str,
    constants: Arc<dyn Any + Send + Sync>,
    identity: Identity,
    pub(super) plan: Arc<Plan>,
    /// For each process, the position in the outer plan of the process with the same id.
    pub(super) partners: Vec<usize>,
    pub(super) definition: Arc<Definition>,
}

impl Definition {
    /// Surveys the model as a part of the model whose plan is `outer`.
    pub(super) fn survey_embedded(self: Arc<Self>, outer: &Plan) -> Result<EmbeddedModel> {
        let constants = self.own_constants()?;
        let (plan, identity) = self.survey(&constants, &GivenValues::default())?;
        super::aliasing::check(&plan.aliases)?;
        let partners = partners(&plan, outer)?;

        Ok(EmbeddedModel {
            name: self.model.name,
            constants,
            identity,
            plan: Arc::new(plan),
            partners,
            definition: self,
        })
    }
}

fn partners(inner: &Plan, outer: &Plan) -> Result<Vec<usize>> {
    let partner = |process: usize| {
        outer
            .processes
            .iter()
            .position(|other| other.id == inner.processes[process].id)
            .ok_or_else(|| {
                let process = inner.describe(process);
                Error::new(format!(
                    "`{process}` has no node, because no process of the outer model has the same id"
                ))
            })
    };
    (0..inner.processes.len()).map(partner).collect()
}

impl NodeCore {
    /// Returns the core of the outermost model on this node.
    pub(super) fn root(&self) -> &Self {
        self.outer.as_deref().map_or(self, Self::root)
    }

    pub(super) fn embedded(&self) -> Vec<Arc<Self>> {
        self.resources.lock().embedded.clone()
    }

    /// Returns the cores of the embedded models and of the further shards.
    fn children(&self) -> Vec<Arc<Self>> {
        let resources = self.resources.lock();
        [&resources.embedded[..], &resources.shards].concat()
    }

    /// Returns this core, and those of all models and shards below it.
    pub(super) fn with_descendants(self: &Arc<Self>) -> Vec<Arc<Self>> {
        let mut cores = vec![self.clone()];
        cores.extend(self.children().iter().flat_map(Self::with_descendants));
        cores
    }

    /// Creates the cores of the embedded models, at any depth.
    pub(super) fn create_embedded(self: &Arc<Self>) {
        for model in &self.plan.embedded {
            let channels = self.resources.lock().channels.clone();
            let core = Arc::new(Self {
                cluster: AnyCluster {
                    constants: model.constants.clone(),
                    ..self.cluster.clone()
                },
                index: self.index,
                plan: model.plan.clone(),
                placement: model
                    .partners
                    .iter()
                    .map(|partner| self.placement[*partner])
                    .collect(),
                model: model.name,
                identity: model.identity,
                stop: self.stop.clone(),
                outer: Some(self.clone()),
                shard: self.shard,
                health: self.health.clone(),
                #[cfg(feature = "replicas")]
                replica: self.replica.clone(),
                resources: channels.map(NodeResources::new).unwrap_or_default().into(),
            });
            core.create_embedded();
            self.resources.lock().embedded.push(core);
        }
    }

    /// Runs the `prepare` hooks of the embedded models.
    pub(super) fn prepare_embedded(&self) -> Result<()> {
        for (core, model) in self.embedded().iter().zip(&self.plan.embedded) {
            model
                .definition
                .run_hooks(core)
                .map_err(|error| error.about(format!("the model `{}`", model.name)))?;
        }
        Ok(())
    }

    /// Opens the resources of the embedded models.
    pub(super) fn open_embedded(&self, launches: &mut Launches) -> Result<()> {
        for (core, model) in self.embedded().iter().zip(&self.plan.embedded) {
            model
                .definition
                .wire(core, launches, None)
                .map_err(|error| error.about(format!("the model `{}`", model.name)))?;
        }
        Ok(())
    }

    /// Returns the futures that wait until the messages of all models are delivered and their calls have ended.
    pub(super) fn drains(&self) -> Vec<Boxed<()>> {
        let mut drains: Vec<_> = self
            .resources
            .lock()
            .drains
            .iter()
            .map(|drain| drain())
            .collect();
        drains.extend(self.children().iter().flat_map(|core| core.drains()));
        drains
    }

    /// Returns the futures that wait until the queued messages of all models are handed over.
    pub(super) fn connection_waits(&self) -> Vec<Boxed<()>> {
        let mut connection_waits: Vec<_> = self
            .resources
            .lock()
            .connection_waits
            .iter()
            .map(|wait| wait())
            .collect();
        connection_waits.extend(
            self.children()
                .iter()
                .flat_map(|core| core.connection_waits()),
        );
        connection_waits
    }

    /// Returns the watches of all failure detectors on this node's processes, or `None` if no model has a detector.
    pub(super) fn watches(&self) -> Option<BTreeSet<WatchId>> {
        let mut watches: Option<BTreeSet<_>> = None;
        for ((reader, variable), ids) in &self.plan.detectors {
            let Some(node) = self.placement[*reader] else {
                continue;
            };
            let watch = |id| {
                WatchId::new(
                    &self.cluster.nodes[node].name,
                    &self.qualified(variable),
                    id,
                )
            };

            let local = (0..self.plan.processes.len()).filter(|process| self.is_local(*process));
            let watched = local
                .map(|process| &self.plan.processes[process].id)
                .filter(|id| ids.contains(id));
            watches.get_or_insert_default().extend(watched.map(watch));
        }

        for inner in self.embedded().iter().filter_map(|core| core.watches()) {
            watches.get_or_insert_default().extend(inner);
        }
        watches
    }

    /// Updates the address books of all models, given the address of each process of this one.
    pub(super) fn update_addresses(&self, addresses: &[Option<Address>]) {
        self.resources
            .lock()
            .address_books
            .iter_mut()
            .for_each(|update| update(addresses));
        for (core, model) in self.embedded().iter().zip(&self.plan.embedded) {
            let addresses: Vec<_> = model
                .partners
                .iter()
                .map(|partner| addresses[*partner].clone())
                .collect();
            core.update_addresses(&addresses);
        }

        let shards = self.resources.lock().shards.clone();
        for shard in shards {
            shard.update_addresses(addresses);
        }
    }

    /// Releases the resources of all models.
    pub(super) fn release(&self) {
        // The guard is released first, because dropping a handle of the program may call back into the node.
        let resources = std::mem::take(&mut *self.resources.lock());
        for core in resources.embedded.iter().chain(&resources.shards) {
            core.release();
        }
    }
}

impl<C: Any + Send + Sync, I: Data> Process<C, I> {
    /// Returns the handle of the process that has the same id in an embedded model. `H` is its generated handle type.
    ///
    /// # Errors
    /// Fails if no model that was passed to `embed` has such a process, or if the node has ended.
    pub fn embedded<H: ProcessHandle>(&self) -> Result<H> {
        let cores = self.node().core.embedded();
        let id = self.id().to_value();
        let mut candidates = cores
            .iter()
            .filter(|core| core.cluster.constants.is::<H::Constants>());
        candidates
            .find_map(|core| NodeHandle::<H::Constants>::new(core).find(&id))
            .ok_or_else(|| {
                Error::new(format!(
                    "no embedded model runs `{}({id})` on the node `{}`",
                    H::NAME,
                    self.node().name()
                ))
            })
    }
}

/// Returns the closures that bind the two ends of a [seam](resource::seam) between a model and one that it embeds.
///
/// Each pair of processes with the same id gets a channel that holds `capacity` values. The closures fit the `bind_`
/// methods of two models only if both were built with the same seam.
#[allow(
    clippy::type_complexity,
    reason = "the type of a closure cannot have an alias"
)]
pub fn seam<const SEAM: u64, S: Data, H: Data, SayerConstants, HearerConstants, I: Data>(
    capacity: usize,
) -> (
    impl Fn(&BindContext<SayerConstants, I>) -> Result<Says<SEAM, S>, BoxError> + Send + Sync + 'static,
    impl Fn(&BindContext<HearerConstants, I>) -> Result<Hears<SEAM, S, H>, BoxError>
    + Send
    + Sync
    + 'static,
)
where
    SayerConstants: Any + Send + Sync,
    HearerConstants: Any + Send + Sync,
{
    let ends = move |core: &NodeCore, id: I| {
        let name = format!("the seam {SEAM:#x} of {}", id.to_value());
        core.shard_root().shared(&name, || {
            Ok::<_, BoxError>(resource::seam::<SEAM, S, H>(capacity))
        })
    };
    (
        move |sayer: &BindContext<SayerConstants, I>| Ok(ends(&sayer.node().core, sayer.id())?.0),
        move |hearer: &BindContext<HearerConstants, I>| {
            Ok(ends(&hearer.node().core, hearer.id())?.1)
        },
    )
}
