//! Shards: independent instances of one model on the same nodes.
//!
//! Shard 0 is the node itself, so adding shards changes nothing that it stores or sends. Each further shard has its own
//! [`NodeCore`]. Like an embedded model, it shares the node's port, log and lifetime, under names with a prefix. It
//! reaches its peers through [`Tunnels`].

use std::any::Any;
use std::sync::Arc;

use super::error::{Error, Result};
use super::node::{HEARTBEATS, NodeCore, NodeHandle, NodeResources};
use crate::host::{Address, log_warning};
use crate::measure;
use crate::resource::Tunnels;
use crate::step_log::StepLog;

/// The most shards of a node.
const MAX_SHARDS: usize = 1 << 14;

impl NodeCore {
    /// Creates the cores of the shards after the first.
    pub(super) fn create_shards(self: &Arc<Self>) -> Result<()> {
        let settings = &self.cluster.settings;
        let count = settings.shards;
        if !(1..=MAX_SHARDS).contains(&count) {
            return Err(Error::new(format!(
                "`shards` must be from 1 to {MAX_SHARDS}, not {count}"
            )));
        }

        let port = self.resources.lock().channels.clone();
        let Some(port) = port.filter(|_| count > 1) else {
            return Ok(());
        };
        let is_recorded = self.cluster.step_logs.is_some() || StepLog::from_env().is_some();
        if is_recorded && !self.is_front() {
            log_warning(&format!(
                "the step log of `{}` records only shard 0 of {count}: set `shards = 1` to validate a whole run",
                self.spec().name
            ));
        }

        if !self.is_front() {
            let tunnels = Tunnels::new(&port, count, self.known_nodes(), &settings.mailboxes);
            self.resources.lock().tunnels = Some(tunnels);
        }

        for shard in 1..count {
            let mut cluster = self.cluster.clone();
            cluster.nodes[self.index].data = Some(self.data().join(format!("shard-{shard}")));
            let mut resources = NodeResources::new(port.clone());
            resources.directory = self.resources.lock().directory.clone();

            let core = Arc::new(Self {
                cluster,
                plan: self.plan.clone(),
                placement: self.placement.clone(),
                stop: self.stop.clone(),
                outer: Some(self.clone()),
                shard,
                health: self.health.clone(),
                #[cfg(feature = "replicas")]
                replica: self.replica.clone(),
                resources: resources.into(),
                ..**self
            });
            core.create_embedded();
            self.resources.lock().shards.push(core);
        }
        Ok(())
    }

    /// Opens the resources of the shards after the first, each with `wire`.
    pub(super) fn open_shards(&self, wire: &mut dyn FnMut(&Arc<Self>) -> Result<()>) -> Result<()> {
        let shards = self.resources.lock().shards.clone();
        for core in shards {
            // A gauge has no label for its shard, so only the first shard may set it.
            measure::without_metrics(|| wire(&core))
                .map_err(|error| error.about(format!("shard {}", core.shard)))?;
        }
        Ok(())
    }

    /// Returns the core of the outermost model of this shard.
    pub(super) fn shard_root(&self) -> &Self {
        let outer = self.outer.as_deref();
        outer
            .filter(|outer| outer.shard == self.shard)
            .map_or(self, Self::shard_root)
    }

    /// Returns the function from a node's address to that of this shard's `channel` on the node.
    pub(super) fn route(&self, channel: &str) -> impl Fn(&Address) -> Address + Send + use<> {
        let is_sharded = self.shard > 0 && channel != HEARTBEATS;
        let channel = if is_sharded {
            self.qualified(channel)
        } else {
            self.unsharded(channel)
        };
        let tunnels = self
            .root()
            .resources
            .lock()
            .tunnels
            .as_ref()
            .map(Arc::downgrade);
        let tunnels = tunnels.filter(|_| is_sharded);

        move |node| match tunnels.clone() {
            Some(tunnels) => node.channel(&channel).through(tunnels),
            None => node.channel(&channel),
        }
    }
}

impl<C: Any + Send + Sync> NodeHandle<C> {
    /// Returns the number of the [shard](super::Settings::shards) that this handle refers to.
    #[must_use]
    pub fn shard_index(&self) -> usize {
        self.core.shard
    }

    /// Returns the number of [shards](super::Settings::shards) on each node.
    #[must_use]
    pub fn shard_count(&self) -> usize {
        self.core.cluster.settings.shards
    }

    /// Returns the handle of this node's shard `index`.
    ///
    /// # Errors
    /// Fails if the node has no such shard or has ended, or if this handle belongs to an embedded model.
    pub fn shard(&self, index: usize) -> Result<Self> {
        let root = match &self.core.outer {
            None => &self.core,
            Some(outer) if outer.shard != self.core.shard => outer,
            Some(_) => {
                return Err(Error::new(
                    "select the shard on the handle of the outer model",
                ));
            }
        };

        let core = match index.checked_sub(1) {
            None => Some(root.clone()),
            Some(position) => root.resources.lock().shards.get(position).cloned(),
        };
        let missing = || {
            Error::new(format!(
                "the node `{}` does not run a shard {index}",
                self.name()
            ))
        };
        core.as_ref().map(Self::new).ok_or_else(missing)
    }
}
