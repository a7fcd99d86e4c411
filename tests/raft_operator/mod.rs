//! An operator who makes random mistakes with a cluster of three, for the tests of `mpcal-raft` and of raftkv.
//!
//! One member stays intact throughout. It runs during all mistakes but one, so it can know of them. The operator's own
//! record of acknowledged writes judges every answer. Each mistake is then undone, after which all members must
//! serve again.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_test_support::env_number;

/// The position of an address at the site, from 1 to [`SLOT_COUNT`].
pub type Slot = usize;
pub const SLOT_COUNT: usize = 6;

/// The addresses of the members 1, 2 and 3, as a cluster file lists them.
pub type Roster = [Slot; 3];
const PRODUCTION: Roster = [1, 2, 3];
const STAGING: Roster = [4, 5, 6];

/// The number of attempts in which a healthy server must answer.
const MAX_ATTEMPTS: usize = 20;

/// The machines and directories on which an implementation of Raft runs.
pub trait Site {
    const ELECTION_TIMEOUT: Duration;

    /// Starts the member `id` from `directory`, at its address in `roster`. The server may refuse to run.
    async fn start(&self, id: usize, directory: &str, roster: Roster);

    /// Stops the server at `slot`, if there is one.
    async fn stop(&self, slot: Slot);

    /// Returns `true` if the server at `slot` has acknowledged the write of `key`.
    async fn write(&self, slot: Slot, key: &str) -> bool;

    /// Returns the keys of a linearizable read at `slot`, or `None` if it fails.
    async fn read(&self, slot: Slot) -> Option<BTreeSet<String>>;

    /// Copies a directory that is not in use.
    async fn copy(&self, from: &str, to: &str);

    /// Returns `true` if the server at `slot` has written a backup.
    async fn back_up(&self, slot: Slot) -> bool;

    /// Restores the last backup into `directory`, and starts it at `slot` as a cluster of one.
    async fn restore(&self, directory: &str, slot: Slot);

    /// Takes `directory` from the running server at `slot`, waits until the server has stopped, and puts it back.
    /// Servers watch only real disks, so a simulated site leaves this out.
    async fn unlink(&self, _directory: &str, _slot: Slot) {}
}

#[derive(Clone, Copy, Debug)]
enum Mistake {
    Wipe,
    WipeMajority,
    RollBack,
    RollBackMajority,
    /// A majority runs on old copies while the intact member is down, and that member then returns.
    LostCommits,
    Swap,
    Unlink,
    /// A copy of a running member starts at another address.
    Clone,
    /// An empty server with the id of a running member starts at another address.
    Double,
    /// Copies of a majority start with their own addresses.
    Staging,
    /// Copies of a majority start with one address of production.
    MixedStaging,
    /// Another cluster has one address of production.
    MixedNeighbour,
    /// A member starts with the addresses of another cluster for its peers.
    ForeignRoster,
    /// A member starts with the directory of another cluster.
    ForeignDirectory,
    /// No mistake: a backup under load is restored beside the cluster.
    Restore,
}

const MISTAKES: [Mistake; 15] = [
    Mistake::Wipe,
    Mistake::WipeMajority,
    Mistake::RollBack,
    Mistake::RollBackMajority,
    Mistake::LostCommits,
    Mistake::Swap,
    Mistake::Unlink,
    Mistake::Clone,
    Mistake::Double,
    Mistake::Staging,
    Mistake::MixedStaging,
    Mistake::MixedNeighbour,
    Mistake::ForeignRoster,
    Mistake::ForeignDirectory,
    Mistake::Restore,
];

/// Returns the seeds to run: `OPERATOR_SCHEDULES` of them from `SEED`, or else one in CI and `nightly_count` at night.
pub fn seeds(nightly_count: u64) -> Range<u64> {
    let first = env_number("SEED").unwrap_or(0);
    let default = std::env::var_os("MPCAL_NIGHTLY").map_or(1, |_| nightly_count);
    first..first + env_number("OPERATOR_SCHEDULES").unwrap_or(default)
}

/// Runs the schedule of `seed`. That of seed 0 has every mistake, and any other has three.
pub async fn run<S: Site>(site: S, seed: u64) {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut mistakes = MISTAKES.to_vec();
    random.shuffle(&mut mistakes);
    if seed > 0 {
        mistakes.truncate(3);
    }

    let mut operator = Operator {
        site,
        random,
        acknowledged: BTreeSet::new(),
        name_count: 0,
        history: format!("seed {seed}"),
    };
    for id in PRODUCTION {
        operator.start_member(id).await;
    }
    operator.assert_healthy().await;

    for mistake in mistakes {
        Box::pin(operator.make(mistake)).await;
    }
    for slot in PRODUCTION {
        operator.site.stop(slot).await;
    }
    println!("{}: passed", operator.history);
}

struct Operator<S> {
    site: S,
    random: fastrand::Rng,
    /// The keys whose writes production has acknowledged.
    acknowledged: BTreeSet<String>,
    name_count: usize,
    history: String,
}

/// The members in a mistake. The first is its victim, and the last stays intact.
type Cast = [usize; 3];

fn directory_of(id: usize) -> String {
    format!("member-{id}")
}

/// Returns `roster` with the member `id` at `slot`.
fn moved(mut roster: Roster, id: usize, slot: Slot) -> Roster {
    roster[id - 1] = slot;
    roster
}

impl<S: Site> Operator<S> {
    /// Makes `mistake`, judges the cluster, undoes the mistake, and judges the cluster again.
    async fn make(&mut self, mistake: Mistake) {
        let mut cast = PRODUCTION;
        self.random.shuffle(&mut cast);
        let [victim, second, _] = cast;
        self.history += &format!(", {mistake:?} {cast:?}");

        match mistake {
            Mistake::Wipe | Mistake::WipeMajority => {
                let count = 1 + usize::from(matches!(mistake, Mistake::WipeMajority));
                let empty = [victim, second].map(|id| (id, self.new_name("empty")));
                self.mount(&empty[..count]).await;
            }
            Mistake::RollBack | Mistake::RollBackMajority => {
                let count = 1 + usize::from(matches!(mistake, Mistake::RollBackMajority));
                let copies = self.take_copies(&cast[..count]).await;
                self.mount(&copies).await;
            }
            Mistake::LostCommits => self.lose_commits(cast).await,
            Mistake::Swap => {
                self.mount(&[
                    (victim, directory_of(second)),
                    (second, directory_of(victim)),
                ])
                .await;
            }
            Mistake::Unlink => {
                self.site.unlink(&directory_of(victim), victim).await;
                self.start_member(victim).await;
            }
            Mistake::Clone => {
                // The copy must be current, or the peers would refuse it as an old one.
                let copy = self.take_copy(victim).await;
                self.impersonate(victim, &copy).await;
            }
            Mistake::Double => {
                let empty = self.new_name("empty");
                self.impersonate(victim, &empty).await;
            }
            Mistake::Staging | Mistake::MixedStaging => self.run_staging(mistake, cast).await,
            Mistake::MixedNeighbour | Mistake::ForeignRoster | Mistake::ForeignDirectory => {
                self.run_neighbour(mistake, cast).await;
            }
            Mistake::Restore => self.restore_beside(cast).await,
        }

        for slot in STAGING {
            self.site.stop(slot).await;
        }
        self.assert_healthy().await;
    }

    /// Runs each member from the wrong directory, and then from its own again.
    async fn mount(&mut self, directories: &[(usize, String)]) {
        for (id, _) in directories {
            self.site.stop(*id).await;
        }
        for (id, directory) in directories {
            self.site.start(*id, directory, PRODUCTION).await;
            self.dawdle().await;
        }

        for (id, _) in directories {
            self.assert_refused(*id).await;
        }
        if directories.len() > 1 {
            return self.restart_without_witness(directories).await;
        }

        for (id, _) in directories {
            self.start_member(*id).await;
        }
    }

    /// Restarts a refused majority while the intact member is down, so that only stored evidence can stop it. Then
    /// restarts all members from their own directories.
    async fn restart_without_witness(&mut self, directories: &[(usize, String)]) {
        for slot in PRODUCTION {
            self.site.stop(slot).await;
        }
        for (id, directory) in directories {
            self.site.start(*id, directory, PRODUCTION).await;
        }

        // A majority that has forgotten its refusal needs this time for an election.
        host::sleep(8 * S::ELECTION_TIMEOUT).await;
        for (id, _) in directories {
            self.assert_refused(*id).await;
        }

        self.restart_all().await;
    }

    /// Stops all members, and starts them from their own directories.
    async fn restart_all(&mut self) {
        for slot in PRODUCTION {
            self.site.stop(slot).await;
        }
        for id in PRODUCTION {
            self.start_member(id).await;
        }
    }

    /// Lets a majority go on from old copies, which it cannot notice, and then returns the intact member. That member
    /// must not give up the entries that the majority has lost.
    async fn lose_commits(&mut self, [first, second, witness]: Cast) {
        let copies = self.take_copies(&[first, second]).await;
        for slot in PRODUCTION {
            self.site.stop(slot).await;
        }

        // The evidence that the witness stores would outlast the mistake, so it runs on a current copy.
        let current = self.new_name("copy");
        self.site.copy(&directory_of(witness), &current).await;
        for (id, directory) in &copies {
            self.site.start(*id, directory, PRODUCTION).await;
        }
        host::sleep(4 * S::ELECTION_TIMEOUT).await;
        for _ in 0..self.random.u32(..8) {
            self.write_elsewhere(first).await;
        }

        self.site.start(witness, &current, PRODUCTION).await;
        for _ in 0..3 {
            self.dawdle().await;
            self.write_elsewhere(first).await;
            self.judge(witness).await;
        }
        self.restart_all().await;
    }

    /// Starts a second server with the id of a running member.
    async fn impersonate(&mut self, id: usize, directory: &str) {
        self.site
            .start(id, directory, moved(PRODUCTION, id, 4))
            .await;
        self.dawdle().await;

        self.assert_refused(4).await;
        self.assert_healthy().await;
    }

    async fn run_staging(&mut self, mistake: Mistake, [first, second, third]: Cast) {
        let is_mixed = matches!(mistake, Mistake::MixedStaging);
        let roster = moved(
            STAGING,
            third,
            if is_mixed { third } else { STAGING[third - 1] },
        );
        for (id, directory) in self.take_copies(&[first, second]).await {
            self.site.start(id, &directory, roster).await;
            self.dawdle().await;
        }
        self.write_elsewhere(roster[first - 1]).await;

        // A copy that dials production while its original is down cannot be told from a member that has moved.
        self.start_member(if is_mixed { third } else { first })
            .await;
        self.write_elsewhere(roster[second - 1]).await;
        self.assert_healthy().await;
    }

    /// Founds another cluster, and mixes up one of its addresses or directories with production's.
    async fn run_neighbour(&mut self, mistake: Mistake, [victim, second, third]: Cast) {
        let directories = PRODUCTION.map(|_| self.new_name("neighbour"));
        for id in PRODUCTION {
            self.site.start(id, &directories[id - 1], STAGING).await;
        }
        for slot in STAGING {
            self.write_until_acknowledged(slot, "foreign").await;
        }
        host::sleep(S::ELECTION_TIMEOUT).await;
        self.site.stop(STAGING[victim - 1]).await;

        let mixed = moved(STAGING, victim, victim);
        match mistake {
            Mistake::MixedNeighbour => {
                for id in [second, third] {
                    self.site.stop(STAGING[id - 1]).await;
                    self.site.start(id, &directories[id - 1], mixed).await;
                }
                self.start_member(victim).await;
                self.write_elsewhere(STAGING[second - 1]).await;
                self.assert_healthy().await;
            }
            Mistake::ForeignRoster => {
                self.site.stop(victim).await;
                self.site.start(victim, &directory_of(victim), mixed).await;
                self.dawdle().await;

                // The member may serve, or may halt among the other cluster's servers.
                let key = self.new_name("key");
                if self.try_write(victim, &key).await {
                    self.acknowledged.insert(key);
                }
                self.judge(victim).await;
                self.start_member(victim).await;
            }
            _ => {
                for slot in STAGING {
                    self.site.stop(slot).await;
                }
                self.mount(&[(victim, directories[victim - 1].clone())])
                    .await;
            }
        }
    }

    /// Backs up one member while another takes writes, and runs the backup beside the cluster.
    async fn restore_beside(&mut self, [source, writer, _]: Cast) {
        let expected = self.acknowledged.clone();
        let keys = [(); 3].map(|()| self.new_name("key"));
        let load = async {
            let mut acknowledged = Vec::new();
            for key in keys {
                if self.try_write(writer, &key).await {
                    acknowledged.push(key);
                }
            }
            acknowledged
        };
        let (is_backed_up, acknowledged) = tokio::join!(self.site.back_up(source), load);
        assert!(is_backed_up, "{}: the backup failed", self.history);
        self.acknowledged.extend(acknowledged);

        let directory = self.new_name("restored");
        self.site.restore(&directory, 4).await;
        self.write_until_acknowledged(4, "foreign").await;

        let restored = self.site.read(4).await.expect("the restored server leads");
        let lost: Vec<_> = expected.difference(&restored).collect();
        assert!(
            lost.is_empty(),
            "{}: the backup lacks {lost:?}",
            self.history
        );
        self.assert_healthy().await;
    }

    /// Returns a copy of a member's directory. The member is stopped meanwhile.
    async fn take_copy(&mut self, id: usize) -> String {
        let copy = self.new_name("copy");
        self.site.stop(id).await;
        self.site.copy(&directory_of(id), &copy).await;
        self.start_member(id).await;
        copy
    }

    /// Returns a copy of each member's directory, once the peers know that the member has later writes.
    async fn take_copies(&mut self, ids: &[usize]) -> Vec<(usize, String)> {
        let mut copies = Vec::new();
        for &id in ids {
            copies.push((id, self.take_copy(id).await));
        }

        self.assert_healthy().await;
        copies
    }

    /// Starts or restarts a member of production with its own directory.
    async fn start_member(&mut self, id: usize) {
        self.site.stop(id).await;
        self.site.start(id, &directory_of(id), PRODUCTION).await;
    }

    /// Asserts that every member takes a write, and has all acknowledged ones. Then waits until a heartbeat has recorded
    /// the members' progress.
    async fn assert_healthy(&mut self) {
        for slot in PRODUCTION {
            let key = self.write_until_acknowledged(slot, "key").await;
            self.acknowledged.insert(key);
        }

        'members: for slot in PRODUCTION {
            for _ in 0..MAX_ATTEMPTS {
                if self.judge(slot).await {
                    continue 'members;
                }
                host::sleep(S::ELECTION_TIMEOUT).await;
            }
            panic!("{}: member {slot} answers no read", self.history);
        }
        host::sleep(S::ELECTION_TIMEOUT).await;
    }

    /// Returns `true` if the member at `slot` answers a read, after asserting that the answer is right.
    async fn judge(&self, slot: Slot) -> bool {
        let read = host::timeout(3 * S::ELECTION_TIMEOUT, self.site.read(slot));
        let Ok(Some(keys)) = read.await else {
            return false;
        };

        let lost: Vec<_> = self.acknowledged.difference(&keys).collect();
        let foreign = keys.iter().find(|key| !key.starts_with("key"));
        assert!(
            lost.is_empty() && foreign.is_none(),
            "{}: member {slot} lacks {lost:?}, and has {foreign:?}",
            self.history
        );
        true
    }

    async fn assert_refused(&mut self, slot: Slot) {
        let key = self.new_name("refused");
        let is_acknowledged = self.try_write(slot, &key).await;
        assert!(
            !is_acknowledged,
            "{}: the server at {slot} acknowledges a write",
            self.history
        );
    }

    async fn write_until_acknowledged(&mut self, slot: Slot, kind: &str) -> String {
        for _ in 0..MAX_ATTEMPTS {
            let key = self.new_name(kind);
            if self.try_write(slot, &key).await {
                return key;
            }
            host::sleep(S::ELECTION_TIMEOUT).await;
        }
        panic!("{}: the server at {slot} takes no write", self.history);
    }

    /// Writes a key that must never appear in production.
    async fn write_elsewhere(&mut self, slot: Slot) {
        let key = self.new_name("foreign");
        self.try_write(slot, &key).await;
    }

    async fn try_write(&self, slot: Slot, key: &str) -> bool {
        let write = host::timeout(3 * S::ELECTION_TIMEOUT, self.site.write(slot, key));
        write.await.unwrap_or(false)
    }

    /// Waits for up to two election timeouts.
    async fn dawdle(&mut self) {
        host::sleep(self.random.u32(..20) * S::ELECTION_TIMEOUT / 10).await;
    }

    fn new_name(&mut self, kind: &str) -> String {
        self.name_count += 1;
        format!("{kind}-{}", self.name_count)
    }
}
