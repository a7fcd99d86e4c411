//! Recovery from the loss of a majority: turns a survivor's data into a new group with one member.

use mpcal_runtime::value::{Seq, Set};
use mpcal_runtime::{MappingMacro, Section, StepResult};

use super::{Node, RunningNode};
use crate::applier::{Applier, Backend, MemoryBackend};
use crate::config::Config;
use crate::error::{Error, Result};
use crate::group::Group;
use crate::model::{self, Entry, Machine, NOBODY, Snapshot};
use crate::parts::recovery::SKIPPED_TERMS;
use crate::state_machine::StateMachine;
use crate::storage::{self, Storage};

crate::define_new_cluster!(model, Storage);

impl Storage {
    fn replace_log(&mut self, section: &mut Section, snapshot: Snapshot) -> StepResult<()> {
        self.snapshot.write(section, &(), snapshot)?;
        self.log.write(section, &(), Seq::new())
    }
}

impl Node {
    /// Makes a stopped node the only member of the group `name`, after a majority has been lost for good. The group of
    /// [`Replica::start`](crate::Replica::start) is named `default`.
    ///
    /// Every command in the node's log takes effect, and **acknowledged commands that had not reached it are lost**.
    /// Stop all members, and call this function once, on one of them. Then start that node as usual, and add members
    /// that have no data of the group.
    ///
    /// # Errors
    /// Fails if the node is running or has no data of the group, or if its data cannot be applied or written.
    pub async fn recover<S: StateMachine>(config: Config, name: &str) -> Result<()> {
        Self::recover_with(config, name, MemoryBackend::<S>::new()).await
    }

    pub(super) async fn recover_with(
        config: Config,
        name: &str,
        backend: impl Backend,
    ) -> Result<()> {
        let node = Self::start(config).await?;
        let recovered = match &mut *node.running.lock().await {
            Some(running) => running.recover(name, backend).await,
            None => Err(Error::ShutDown),
        };
        recovered.and(node.shutdown().await)
    }
}

impl RunningNode {
    async fn recover(&mut self, name: &str, backend: impl Backend) -> Result<()> {
        let group = self.open_group(name).await?;
        let storage = &group.storage;
        let old = storage.snapshot.load();
        let log = storage.log.load();
        if storage.is_empty() {
            return Err(Error::Invalid(format!(
                "{} has no data of the group `{name}`",
                self.settings.directory.display()
            )));
        }

        let applier = Applier::open(&group, backend).await?;
        let unapplied = log.iter().skip((old.index - old.from) as usize);
        let last_index = applier.replay(unapplied.cloned().collect()).await?;

        let mut retired = group.configuration.load().retired;
        retired.insert(storage.identity.load().disk);
        self.found_alone(&group, &applier, last_index, storage.term.load(), retired)
            .await
    }

    /// Makes the state of `applier` that of a new cluster, whose only member is this node. `last_index`, `last_term`
    /// and the disks in `retired` are those of the old cluster.
    pub(super) async fn found_alone(
        &self,
        group: &Group,
        applier: &Applier,
        last_index: i64,
        last_term: i64,
        retired: Set<i64>,
    ) -> Result<()> {
        let mut storage = group.storage.clone();
        let identity = storage::new_identity(&self.settings)?;
        let details = storage::founder(&self.settings, identity.server).details;
        let cluster = NewCluster {
            term: last_term + SKIPPED_TERMS,
            ..NewCluster::new(&storage, identity, details, retired, last_index)
        };

        let founding = Entry {
            term: cluster.term,
            request: group.constants.no_request(),
            origin: NOBODY,
            end: 0,
            change: Seq::from([cluster.configuration.clone()]),
        };
        applier.replay(Seq::from([founding])).await?;

        // A crash between `save` and `store` leaves the old cluster's log and snapshot, and a file that no record names
        // and no start loads. A repeated call writes it again. In the other order, the log would name a missing file.
        applier.save().await?;

        let machine = Machine {
            index: cluster.configuration.index,
            end: 0,
            batch: Seq::new(),
        };
        cluster
            .store(&mut storage, machine)
            .await
            .map_err(|error| Error::Failed(format!("cannot store the recovered group: {error:?}")))
    }
}
