//! The part of a node's storage that is on its disk, and the storage of a node that has lost it.
//!
//! A lost disk has no effects of its own. It is a [crash](super::crash) under a description in which nothing is durable.

use super::{Backing, Delivery, ProcessStorage};
use crate::ir::contract::CrashRule;
use crate::ir::resolved::{Initial, MappingMacroId, Model, VariableId};
use crate::ir::standard::Kind;

impl ProcessStorage<'_> {
    /// Returns the description under which a crash also loses the node's write-ahead log.
    pub fn without_disk(mut self) -> Self {
        self.has_lost_disk = true;
        self.is_durable = false;
        self.durable_locals.clear();

        for parameter in &mut self.parameters {
            if parameter.backing == Backing::Log {
                parameter.backing = Backing::Memory;
            }
        }
        self
    }

    /// Returns `true` if the model says that the process keeps any state on its node's disk.
    pub(crate) fn uses_disk(&self, model: &Model) -> bool {
        let has_logged_parameter = self.parameters.iter().any(|parameter| {
            parameter.backing == Backing::Log
                || parameter.backing.kind() == Some(Kind::Alarm)
                || parameter.delivery() == Some(Delivery::Durable)
        });
        let durable_resources = self.custom_resources(model, Some(CrashRule::Keeps));

        self.is_durable
            || !self.durable_locals.is_empty()
            || has_logged_parameter
            || self.logged_calls().next().is_some()
            || !durable_resources.is_empty()
    }

    /// Returns the macros of the process's [custom](Backing::Custom) resources whose contracts have this `crash` clause.
    pub(crate) fn custom_resources(
        &self,
        model: &Model,
        crash: Option<CrashRule>,
    ) -> Vec<MappingMacroId> {
        self.parameters
            .iter()
            .filter(|parameter| parameter.backing == Backing::Custom)
            .filter_map(|parameter| parameter.mapping)
            .filter(|id| model.contract_of(*id).crash == crash)
            .collect()
    }

    /// Returns `true` if a program may bind `global` to a replicated variable that has a copy on several disks. `all` is
    /// the storage of all instances.
    pub(crate) fn may_replicate(all: &[Self], global: VariableId) -> bool {
        let is_user = |storage: &&Self| {
            storage.parameters.iter().any(|parameter| {
                parameter.global == Some(global)
                    && parameter.backing == Backing::Log
                    && parameter.index_count == 0
            })
        };
        let users: Vec<_> = all.iter().filter(is_user).collect();

        let is_set = |storage: &&Self| matches!(storage.process.selves, Initial::Element(_));
        users.len() > 1 || users.iter().any(is_set)
    }
}
