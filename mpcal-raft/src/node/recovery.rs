//! Recovery from the loss of a majority: turns a survivor's data into a new group with one member.
//!
//! The group and the disk get new identities, so the former members and the survivor refuse each other.

use mpcal_runtime::conformance::commit;
use mpcal_runtime::value::{Function, Seq, Set};
use mpcal_runtime::MappingMacro;

use super::{Node, RunningNode};
use crate::applier::Applier;
use crate::config::Config;
use crate::error::{Error, Result};
use crate::model::{Configuration, Entry, Machine, Snapshot, NOBODY};
use crate::state_machine::StateMachine;
use crate::storage;

/// The number of terms that the new group skips, so that no former member's term can match or exceed its own.
const SKIPPED_TERMS: i64 = 1_000_000;

impl Node {
    /// Makes a stopped node the only member of the group `name`, after a majority has been lost for good. The group of
    /// [`Replica::start`](crate::Replica::start) is named `default`.
    ///
    /// Every command in the node's log takes effect, and **acknowledged commands that had not reached it are lost**.
    /// Stop all members, and call this function once, on one of them. Then start that node as usual, and add members
    /// with new ids.
    ///
    /// # Errors
    /// Fails if the node is running or has no data of the group, or if its data cannot be applied or written.
    pub async fn recover<S: StateMachine>(config: Config, name: &str) -> Result<()> {
        let node = Self::start(config).await?;
        let recovered = match &*node.running.lock().await {
            Some(running) => running.recover::<S>(name).await,
            None => Err(Error::ShutDown),
        };
        recovered.and(node.shutdown().await)
    }
}

impl RunningNode {
    async fn recover<S: StateMachine>(&self, name: &str) -> Result<()> {
        let group = self.open_group(name).await?;
        let mut storage = group.storage.clone();
        let old = storage.snapshot.load();
        let mut log = storage.log.load();
        let index = old.from + log.len() as i64 + 1;
        if index == 1 {
            return Err(Error::Invalid(format!(
                "{} has no data of the group `{name}`",
                self.settings.directory.display()
            )));
        }

        let id = self.settings.id;
        let term = storage.term.load() + SKIPPED_TERMS;
        let identity = storage::new_identity(&self.settings)?;
        let mut retired = group.configuration.load().retired;
        retired.insert(storage.identity.load().disk);
        let configuration = Configuration {
            index,
            cluster: identity.cluster,
            voters: Set::from([id]),
            members: Function::from_iter([(
                id,
                storage::founder(&self.settings, id, identity.disk),
            )]),
            retired,
        };
        log.push(Entry {
            term,
            request: group.constants.no_request(),
            origin: NOBODY,
            end: 0,
            change: Seq::from([configuration.clone()]),
        });

        // Any entry may have been acknowledged. The snapshot keeps new members from replaying the old configurations.
        let mut applier = Applier::<S>::open(&group).await?;
        for entry in log.iter().skip((old.index - old.from) as usize) {
            applier.apply(entry)?;
        }
        applier.save().await?;

        let machine = Machine {
            index,
            end: 0,
            batch: Seq::new(),
        };
        let snapshot = Snapshot {
            index,
            machine,
            from: index,
            term,
            end: 0,
            configuration,
        };
        let written = commit(|section| {
            storage.snapshot.write(section, &(), snapshot.clone())?;
            storage.log.write(section, &(), Seq::new())?;
            storage.identity.write(section, &(), identity.clone())?;
            storage.term.write(section, &(), term)?;
            storage.vote.write(section, &(), NOBODY)?;
            storage.held.write(section, &(), Function::new())
        });
        written
            .await
            .map_err(|error| Error::Failed(format!("cannot store the recovered group: {error:?}")))
    }
}
