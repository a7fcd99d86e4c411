//! A careless operator of generated nodes, judged by a record of the acknowledged writes.
//!
//! The operator makes one random mistake after another, each while a random set of nodes is down, and then repairs it as the
//! error advises. The record says which notes each node must have afterwards, and which it must never get. In half of the
//! simulated schedules, the network also resets connections and partitions the nodes.

mod network;
pub(crate) mod site;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use mpcal_check::simulation::{Faults, Simulation};
use mpcal_runtime::host::{self, sleep};
use mpcal_test_support::{Campaign, RandomSource, env_number};

use self::network::Network;
use self::site::{LIMIT, NODES, Notes, Site, bulletin, new_address};

/// The time after which a node has stored all that it knows of its peers.
const SETTLE: Duration = Duration::from_millis(400);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    /// No mistake, which must cause no alarm.
    Restart,
    Move,
    Wipe,
    RollBack,
    Swap,
    /// A staging cluster on copies of the volumes, with one production address in its file.
    Clone,
    /// The same on empty volumes.
    Stranger,
    /// One node gets its volume from another cluster.
    ForeignVolume,
    /// All nodes are restored from a backup that was taken under load, and an old node returns.
    Restore,
    /// The files of a running process are deleted. The simulated disk is not watched.
    Delete,
}

const MISTAKES: [Mistake; 10] = [
    Mistake::Restart,
    Mistake::Move,
    Mistake::Wipe,
    Mistake::RollBack,
    Mistake::Swap,
    Mistake::Clone,
    Mistake::Stranger,
    Mistake::ForeignVolume,
    Mistake::Restore,
    Mistake::Delete,
];

struct Operator {
    site: Site,
    random: RandomSource,
    last_note: i64,
    /// The notes that each node must have, once all nodes are up.
    required: [Notes; 3],
    /// The notes that only a copy, a stranger or a discarded volume has acknowledged.
    forbidden: Notes,
}

impl Operator {
    async fn new(root: &Path, seed: u64) -> Result<Self> {
        let mut operator = Self {
            site: Site::new(root, ""),
            random: RandomSource::new(seed),
            last_note: 0,
            required: Default::default(),
            forbidden: Notes::new(),
        };
        if !host::is_os() && seed.is_multiple_of(2) {
            operator.site.network = Some(Arc::default());
        }
        operator.audit().await?;
        Ok(operator)
    }

    fn new_note(&mut self) -> i64 {
        self.last_note += 1;
        self.last_note
    }

    /// Writes a note to `node`, which every node must then get.
    async fn write(&mut self, node: usize) -> Result<()> {
        let note = self.new_note();
        self.site.ask(node, note).await?;
        for required in &mut self.required {
            required.insert(note);
        }
        Ok(())
    }

    /// Partitions the nodes with the chance `percent`, if the network can fail. Returns the network that must then heal.
    fn partition(&mut self, percent: usize) -> Option<Arc<Network>> {
        let network = self.site.network.clone();
        network
            .filter(|_| self.random.chance(percent))
            .inspect(|network| network.partition())
    }

    /// Starts the nodes that are down, writes to each node, and compares all of them with the record.
    async fn audit(&mut self) -> Result<()> {
        self.site.start_rest().await?;

        // The fault hits the handshakes and the messages that the last mistake has left in flight.
        if let Some(network) = self.partition(30) {
            let node = self.random.below(3);
            self.write(node).await?;
            sleep(Duration::from_millis(self.random.below(500) as u64)).await;
            network.heal();
        }

        for node in NODES {
            for _ in 0..=self.random.below(3) {
                self.write(node).await?;
            }
        }

        let deadline = host::now() + LIMIT;
        for node in NODES {
            loop {
                let notes = self.site.ask(node, 0).await?;
                let foreign = Vec::from_iter(notes.intersection(&self.forbidden));
                ensure!(foreign.is_empty(), "n{} has {foreign:?}", node + 1);

                let lost = Vec::from_iter(self.required[node].difference(&notes));
                if lost.is_empty() {
                    break;
                }
                ensure!(host::now() < deadline, "n{} lacks {lost:?}", node + 1);
                sleep(Duration::from_millis(20)).await;
            }
        }
        sleep(SETTLE).await;
        Ok(())
    }

    /// Kills each node with the chance `percent`.
    async fn kill_some(&mut self, percent: usize) {
        for node in NODES {
            if self.random.chance(percent) {
                self.site.kill(node).await;
            }
        }
    }

    async fn make(&mut self, mistake: Mistake) -> Result<()> {
        let victim = self.random.below(3);
        match mistake {
            Mistake::Restart => self.restart(victim).await,
            Mistake::Move => self.relocate(victim).await,
            Mistake::Wipe => {
                let empty = self.site.empty_volume();
                self.lose(victim, &empty, Notes::new()).await
            }
            Mistake::RollBack => {
                let (snapshot, notes) =
                    (self.site.snapshot(victim)?, self.required[victim].clone());
                if self.random.chance(30) {
                    self.site.kill(victim).await;
                }
                self.audit().await?;
                self.lose(victim, &snapshot, notes).await
            }
            Mistake::Swap => self.swap(victim, (victim + 1) % 3).await,
            Mistake::Clone => self.stage(victim, true).await,
            Mistake::Stranger => self.stage(victim, false).await,
            Mistake::ForeignVolume => self.mount_foreign(victim).await,
            Mistake::Restore => self.restore(victim).await,
            Mistake::Delete => self.delete(victim).await,
        }?;
        self.audit().await
    }

    async fn restart(&mut self, victim: usize) -> Result<()> {
        for _ in 0..3 {
            self.write(victim).await?;
            self.kill_some(50).await;
            self.site.kill(victim).await;
            self.site.start(victim).await?;
        }
        Ok(())
    }

    /// Moves `victim` to a new address, which its peers learn only when they restart.
    async fn relocate(&mut self, victim: usize) -> Result<()> {
        self.site.kill(victim).await;
        self.site.addresses[victim] = new_address();
        self.site.start(victim).await?;
        self.write(victim).await?;

        for peer in NODES.into_iter().filter(|peer| *peer != victim) {
            self.site.kill(peer).await;
        }
        Ok(())
    }

    /// Starts `victim` on `volume`, which has only the notes `kept`.
    async fn lose(&mut self, victim: usize, volume: &Path, kept: Notes) -> Result<()> {
        self.site.kill(victim).await;
        self.kill_some(60).await;
        let latest = std::mem::replace(&mut self.site.volumes[victim], volume.to_owned());

        let mut unwitnessed = Notes::new();
        let partition = self.partition(50);
        let has_peer = NODES.iter().any(|peer| self.site.is_up(*peer));
        let error = if has_peer && partition.is_none() {
            self.refusal(victim).await?
        } else {
            // No node can know of the loss yet, and the operator calls an empty volume new. These writes let the log catch
            // up with the lost one.
            self.site.is_new[victim] = true;
            for _ in 0..=self.random.below(2) {
                self.site.kill(victim).await;
                self.site.start(victim).await?;
                for _ in 0..self.random.below(12) {
                    let note = self.new_note();
                    self.site.ask(victim, note).await?;
                    unwitnessed.insert(note);
                }
            }
            if !has_peer {
                self.site.start((victim + 1) % 3).await?;
            }
            if let Some(network) = partition {
                network.heal();
            }
            self.site.failure(victim).await?
        };
        ensure!(error.contains("--accept-loss"), "{error}");

        // The evidence needs no witness from now on.
        self.kill_some(70).await;
        let error = self.refusal(victim).await?;

        if self.random.chance(50) {
            self.site.volumes[victim] = latest;
            self.forbidden.extend(unwitnessed);
        } else {
            self.site.accept_loss(victim, &error).await?;
            self.required[victim] = kept;
            for required in &mut self.required {
                required.extend(&unwitnessed);
            }
        }
        Ok(())
    }

    /// Returns the error with which `node` refuses to start.
    async fn refusal(&mut self, node: usize) -> Result<String> {
        match self.site.start(node).await {
            Ok(()) => bail!("n{} starts", node + 1),
            Err(error) => Ok(error.to_string()),
        }
    }

    async fn swap(&mut self, first: usize, second: usize) -> Result<()> {
        self.kill_some(50).await;
        self.site.kill(first).await;
        self.site.kill(second).await;

        self.site.volumes.swap(first, second);
        for node in [first, second] {
            let error = self.refusal(node).await?;
            ensure!(error.contains("may be swapped"), "{error}");
        }
        self.site.volumes.swap(first, second);
        Ok(())
    }

    /// Runs a staging cluster whose file has the production address of `target`.
    async fn stage(&mut self, target: usize, is_clone: bool) -> Result<()> {
        let mut staging = self.site.sibling();
        if is_clone {
            for node in NODES {
                staging.volumes[node] = self.site.snapshot(node)?;
            }
        }

        // Staging may have run on its own first, and production may have moved on.
        if self.random.chance(50) {
            staging.start_rest().await?;
            self.write_foreign(&mut staging).await;
        }
        if self.random.chance(50) {
            self.audit().await?;
        }
        self.kill_some(30).await;

        staging.addresses[target] = self.site.addresses[target];
        for node in NODES {
            staging.kill(node).await;
        }
        for node in NODES.into_iter().filter(|node| *node != target) {
            // Staging may refuse to start.
            let _ = staging.start(node).await;
        }
        self.write_foreign(&mut staging).await;
        sleep(SETTLE).await;

        self.audit().await?;
        for node in NODES {
            staging.kill(node).await;
        }
        Ok(())
    }

    async fn write_foreign(&mut self, other: &mut Site) {
        for node in NODES.repeat(3) {
            let note = self.new_note();
            self.forbidden.insert(note);
            if other.is_up(node) {
                let _ = other.ask(node, note).await;
            }
        }
    }

    async fn mount_foreign(&mut self, victim: usize) -> Result<()> {
        let mut other = self.site.sibling();
        other.start_rest().await?;
        self.write_foreign(&mut other).await;

        // A volume that remembers no peer yet would be refused as a wiped one.
        sleep(SETTLE).await;
        for node in NODES {
            other.kill(node).await;
        }

        self.mount(victim, &other.volumes[victim]).await
    }

    /// Tries to start `victim` on the `volume` of another cluster, while its peers run.
    async fn mount(&mut self, victim: usize, volume: &Path) -> Result<()> {
        self.site.kill(victim).await;
        let own = std::mem::replace(&mut self.site.volumes[victim], volume.to_owned());
        let error = self.refusal(victim).await?;
        ensure!(error.contains("different clusters"), "{error}");

        self.site.volumes[victim] = own;
        Ok(())
    }

    async fn restore(&mut self, victim: usize) -> Result<()> {
        let deployment = bulletin::deployment();
        let (cluster, directory) = (self.site.cluster()?, self.site.empty_volume());
        let before = self.required.clone();
        let first_concurrent = self.last_note + 1;

        let load = async {
            for node in NODES.repeat(8) {
                self.write(node).await?;
            }
            anyhow::Ok(())
        };
        let (backup, loaded) = tokio::join!(deployment.backup(&cluster, directory), load);
        let backup = loaded.and(backup.map_err(Into::into))?;

        let first_later = self.last_note + 1;
        self.audit().await?;
        let mut restored = self.site.sibling();
        restored.network.clone_from(&self.site.network);
        deployment
            .restore(&backup, &restored.cluster()?, backup.nodes())
            .await?;

        // One restored node must not join the others, nor one old node the restored ones.
        self.mount(victim, &restored.volumes[victim]).await?;
        if self.random.chance(50) {
            restored.addresses = self.site.addresses;
            for node in NODES {
                self.site.kill(node).await;
            }
        }
        let old = std::mem::replace(&mut self.site, restored);
        self.site.start_rest().await?;
        if !old.is_up((victim + 1) % 3) {
            self.mount(victim, &old.volumes[victim]).await?;
            self.site.start(victim).await?;
        }

        // A write during the backup may be missing, but not on some nodes only.
        self.forbidden.extend(first_later..=self.last_note);
        self.required = before;
        for node in NODES {
            let notes = self.site.ask(node, 0).await?;
            for required in &mut self.required {
                required.extend(notes.range(first_concurrent..first_later));
            }
        }
        Ok(())
    }

    async fn delete(&mut self, victim: usize) -> Result<()> {
        if !host::is_os() {
            return Ok(());
        }

        let snapshot = self.site.snapshot(victim)?;
        let volume = std::mem::replace(&mut self.site.volumes[victim], snapshot);
        for file in std::fs::read_dir(volume)? {
            std::fs::remove_file(file?.path())?;
        }

        let error = self.site.failure(victim).await?;
        ensure!(error.contains("was deleted or moved"), "{error}");
        Ok(())
    }
}

/// Makes the `mistakes` in a new cluster below `root`.
async fn run(root: &Path, seed: u64, mistakes: &[Mistake]) -> Result<()> {
    let mut operator = Operator::new(root, seed).await?;
    for (step, mistake) in mistakes.iter().enumerate() {
        let context = || format!("seed {seed}, step {step} of {mistakes:?}");
        operator.make(*mistake).await.with_context(context)?;
    }
    Ok(())
}

fn random_mistakes(seed: u64) -> [Mistake; 6] {
    let mut random = RandomSource::new(!seed);
    std::array::from_fn(|_| MISTAKES[random.below(MISTAKES.len())])
}

/// Returns `in_ci` seeds, or `nightly` with `MPCAL_NIGHTLY`.
fn seeds(in_ci: u64, nightly: u64) -> impl Iterator<Item = u64> {
    let is_nightly = std::env::var_os("MPCAL_NIGHTLY").is_some();
    let count = if is_nightly { nightly } else { in_ci };
    Campaign::new(env_number("MPCAL_SEED").unwrap_or(1), count, 1800).seeds()
}

#[test]
fn no_mistake_goes_unnoticed_in_the_simulator() {
    for seed in seeds(8, 1000) {
        let mut simulation = Simulation::new(seed);
        simulation
            .faults(Faults::none())
            .recovery_timeout(Duration::from_secs(3600));

        let mistakes = random_mistakes(seed);
        let report = simulation.run(|_| async move {
            let outcome = run(Path::new("site"), seed, &mistakes).await;
            outcome.map_err(|error| format!("{error:#}"))
        });
        report.outcome.unwrap();
    }
}

#[tokio::test]
async fn no_mistake_goes_unnoticed_by_processes() -> Result<()> {
    for seed in seeds(1, 20) {
        let root = tempfile::tempdir()?;
        run(root.path(), seed, &MISTAKES).await?;
    }
    Ok(())
}
