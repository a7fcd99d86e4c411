//! The random [operator](super::raft_operator), with servers in the simulator.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use parking_lot::Mutex;
use raftkv::cluster::{self, Handle};
use raftkv::raft::Store;
use raftkv::settings::Settings;

use super::mistakes::placed;
use super::operator::{Operator, put, seeded_scenario};
use super::raft_operator::{self, Roster, SLOT_COUNT, Site, Slot};
use super::recovery::{read_files, write_files};
use crate::damage::Files;

/// One simulated machine for each slot. A directory is moved to the machine that uses it.
struct Simulated {
    machines: Operator,
    /// The directories that are not in use.
    shelf: Mutex<BTreeMap<String, Files>>,
    /// The name of the directory on each machine.
    mounted: Mutex<BTreeMap<Slot, String>>,
    backup: Mutex<Option<Store>>,
}

impl Simulated {
    async fn mount(&self, directory: &str, slot: Slot) {
        let files = self.shelf.lock().remove(directory).unwrap_or_default();
        let create = async { Ok(mpcal_runtime::host::disk().create_directory("data".as_ref())?) };
        self.machines.execute(slot, create).await;

        write_files(&self.machines, slot, files).await;
        self.mounted.lock().insert(slot, directory.to_owned());
    }

    fn server(&self, slot: Slot) -> Option<Handle> {
        let is_running = self.machines.is_running(slot);
        is_running.then(|| self.machines.handle(slot))
    }
}

/// Shortens the log, so that restarted servers catch up from snapshots.
fn compacting(mut settings: Settings) -> Settings {
    settings.consensus.keep = 4;
    settings
}

impl Site for Simulated {
    const ELECTION_TIMEOUT: Duration = Duration::from_millis(200);

    async fn start(&self, id: usize, directory: &str, roster: Roster) {
        let slot = roster[id - 1];
        self.mount(directory, slot).await;
        self.machines
            .start(slot, compacting(placed(id, roster)))
            .await;
    }

    async fn stop(&self, slot: Slot) {
        let Some(directory) = self.mounted.lock().remove(&slot) else {
            return;
        };
        let files = read_files(&self.machines, slot).await.unwrap();
        self.shelf.lock().insert(directory, files);
    }

    async fn write(&self, slot: Slot, key: &str) -> bool {
        let Some(server) = self.server(slot) else {
            return false;
        };
        server.run(put(key.to_owned().leak())).await.is_ok()
    }

    async fn read(&self, slot: Slot) -> Option<BTreeSet<String>> {
        let server = self.server(slot)?;
        server.read_barrier().await.ok()?;

        let keys = server.state_machine().load().store.keys;
        let names = keys
            .keys()
            .map(|key| String::from_utf8_lossy(&key).into_owned());
        Some(names.collect())
    }

    async fn copy(&self, from: &str, to: &str) {
        let mut shelf = self.shelf.lock();
        let files = shelf[from].clone();
        shelf.insert(to.to_owned(), files);
    }

    async fn back_up(&self, slot: Slot) -> bool {
        let server = self.server(slot).unwrap();
        let is_current = server.read_barrier().await.is_ok();
        *self.backup.lock() = Some(server.state_machine().load().store);
        is_current
    }

    async fn restore(&self, directory: &str, slot: Slot) {
        let store = self.backup.lock().take().unwrap();
        let settings = placed(1, [slot]);
        let consensus = settings.consensus.clone();
        let restore = async move { cluster::create_data_directory(&consensus, store).await };

        self.mount(directory, slot).await;
        self.machines.execute(slot, restore).await;
        self.machines.start(slot, settings).await;
    }
}

#[test]
fn simulated_servers_lose_no_write_to_an_operator() {
    for seed in raft_operator::seeds(100) {
        seeded_scenario(seed, SLOT_COUNT, |machines| async move {
            let site = Simulated {
                machines,
                shelf: Mutex::default(),
                mounted: Mutex::default(),
                backup: Mutex::default(),
            };
            raft_operator::run(site, seed).await;
            Ok(())
        });
    }
}
