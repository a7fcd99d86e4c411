//! Randomized simulation tests of the Paxos state machine.
//!
//! The network delays, reorders, duplicates and drops messages, and both durable and volatile members crash at any
//! time. The tests check these properties:
//!
//! - Every version has one value, and follows from the previous version.
//! - No acknowledged write is lost, and no confirmed read is stale.
//! - A section's write to a durable variable takes effect if and only if its version is chosen.
//! - After the faults end, every live member can commit while a minority is down.

use std::collections::BTreeMap;

use super::{AcceptorState, Attempt, Member, Message, Version};

/// The replicated state: the number of changes that each member has made.
type Counts = BTreeMap<i64, i64>;

/// A simulated critical section's write to a node's local durable variable, held back until Paxos decides. The write
/// takes effect only if the replicas choose the section's proposal, `attempt`.
#[derive(Clone, Debug)]
struct PendingIntent {
    attempt: Attempt,
    base: u64,
    durable: i64,
}

/// The contents of a member's disk.
#[derive(Clone, Debug)]
struct MemberDisk {
    acceptor: AcceptorState<i64, Counts>,
    durable: i64,
    intent: Option<PendingIntent>,
}

/// Messages with their recipients.
type Envelopes = Vec<(i64, Message<i64, Counts>)>;

/// The in-memory state of a running member.
struct MemberProcess {
    member: Member<i64, Counts>,
    durable: i64,
    intent: Option<PendingIntent>,
    /// `true` if `intent`, the tentative write that awaits the replicas' decision, was read from disk after a crash.
    is_recovering: bool,
    /// The read that awaits confirmation, as three numbers: its confirmation round, the version that it read, and the
    /// latest version that any member knew when the read began.
    pending_read: Option<(u64, u64, u64)>,
    /// The simulated disk writes that have not been flushed yet. Each pairs the new contents of the disk with the
    /// outgoing messages that are held back until that write is flushed.
    writes: Vec<(MemberDisk, Envelopes)>,
}

/// A simulated cluster of members, with their disks and the messages in flight.
struct PaxosCluster {
    has_disk: bool,
    processes: Vec<Option<MemberProcess>>,
    disks: Vec<Option<MemberDisk>>,
    messages: Envelopes,
    /// Every version of the replicated state that any replica has learned. The key's first element counts the times
    /// that the group started afresh (bootstrapped), and its second element is the version number.
    history: BTreeMap<(u64, u64), Version<i64, Counts>>,
    acknowledged: Counts,
    boot_count: u64,
    confirmations: u64,
    rng: fastrand::Rng,
}

impl PaxosCluster {
    fn new(count: usize, has_disk: bool, seed: u64) -> Self {
        let mut cluster = Self {
            has_disk,
            processes: (0..count).map(|_| None).collect(),
            disks: vec![None; count],
            messages: Vec::new(),
            history: BTreeMap::new(),
            acknowledged: Counts::new(),
            boot_count: 0,
            confirmations: 0,
            rng: fastrand::Rng::with_seed(seed),
        };
        (0..count).for_each(|k| cluster.start(k));
        cluster
    }

    fn start(&mut self, k: usize) {
        self.boot_count += 1;
        // Scramble the counter, so that ids are unique but in no particular order.
        let boot_id = self.boot_count.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let disk = self.disks[k].clone().filter(|_| self.has_disk);
        let disk = disk.unwrap_or(MemberDisk {
            acceptor: AcceptorState::new(boot_id),
            durable: 0,
            intent: None,
        });
        let all = 0..self.processes.len() as i64;
        let mut member = Member::new(k as i64, all, boot_id, disk.acceptor);
        let is_recovering = disk.intent.is_some();
        if let Some(intent) = &disk.intent {
            member.require_successor(intent.base);
        }
        let durable = disk.durable;
        let intent = disk.intent;
        self.processes[k] = Some(MemberProcess {
            member,
            durable,
            intent,
            is_recovering,
            pending_read: None,
            writes: Vec::new(),
        });
        self.settle(k);
    }

    fn start_all(&mut self) {
        for k in 0..self.processes.len() {
            if self.processes[k].is_none() {
                self.start(k);
            }
        }
    }

    /// Processes the output of member `k`.
    ///
    /// Sends the member's messages, or holds them back until its state is on disk. Adds the member's current version to
    /// the history. Ends the member's critical section if the outcome of its proposal is known.
    fn settle(&mut self, k: usize) {
        let Some(process) = &mut self.processes[k] else {
            return;
        };
        let messages = process.member.take_messages();
        let acceptor = process.member.take_dirty_state().cloned();
        if !self.has_disk {
            self.messages.extend(messages);
        } else if let Some(acceptor) = acceptor {
            let disk = MemberDisk {
                acceptor,
                durable: process.durable,
                intent: process.intent.clone(),
            };
            process.writes.push((disk, messages));
        } else if let Some((_, delayed)) = process.writes.last_mut() {
            delayed.extend(messages);
        } else {
            self.messages.extend(messages);
        }
        if let Some(version) = process.member.version() {
            let recorded = self
                .history
                .entry((version.bootstrap.0, version.number))
                .or_insert_with(|| version.clone());
            assert_eq!(
                recorded, version,
                "two different values were chosen for one version"
            );
        }
        self.end_section(k);
    }

    /// Queues a simulated disk write of everything that a replica persists: its Paxos acceptor state, the test's
    /// durable variable, and any tentative write to that variable.
    fn write(process: &mut MemberProcess) {
        let acceptor = process.member.acceptor.clone();
        let disk = MemberDisk {
            acceptor,
            durable: process.durable,
            intent: process.intent.clone(),
        };
        process.writes.push((disk, Vec::new()));
    }

    fn end_section(&mut self, k: usize) {
        let Some(process) = &mut self.processes[k] else {
            return;
        };
        let Some(intent) = process.intent.clone() else {
            return;
        };
        let Some(committed) = process.member.outcome(intent.attempt, intent.base) else {
            return;
        };
        process.member.abandon(intent.attempt);
        process.intent = None;
        if committed {
            process.durable = intent.durable;
            *self.acknowledged.entry(k as i64).or_default() += i64::from(!process.is_recovering);
        }
        if self.has_disk {
            let recorded = process
                .member
                .version()
                .and_then(|v| v.state.get(&(k as i64)).copied())
                .unwrap_or_default();
            assert_eq!(
                process.durable, recorded,
                "the durable and the replicated variable disagree"
            );
            Self::write(process);
        }
        process.is_recovering = false;
    }

    fn begin_section(&mut self, k: usize) {
        let Some(process) = &mut self.processes[k] else {
            return;
        };
        let Some(version) = process.member.read().filter(|_| process.intent.is_none()) else {
            return;
        };
        let base = version.number;
        let mut state = version.state.clone();
        let count = state.entry(k as i64).or_default();
        *count += 1;
        let durable = *count;
        let Some(attempt) = process.member.begin(base, state) else {
            return;
        };
        process.intent = Some(PendingIntent {
            attempt,
            base,
            durable,
        });
        if self.has_disk {
            Self::write(process);
        }
        self.settle(k);
    }

    fn confirm(&mut self, k: usize) {
        let last = self
            .history
            .keys()
            .next_back()
            .map_or(0, |(_, number)| *number);
        let Some(process) = &mut self.processes[k] else {
            return;
        };
        match process.pending_read {
            None => {
                if let Some(number) = process.member.read().map(|version| version.number) {
                    process.pending_read = Some((process.member.confirm(), number, last));
                }
            }
            Some((round, number, last)) => match process.member.is_confirmed(round, number) {
                Some(true) => {
                    assert!(
                        number >= last,
                        "stale read: version {number} was confirmed after {last} was chosen"
                    );
                    self.confirmations += 1;
                    process.pending_read = None;
                }
                Some(false) => process.pending_read = None,
                None => {}
            },
        }
        self.settle(k);
    }

    fn flush(&mut self, k: usize) {
        let Some(process) = &mut self.processes[k] else {
            return;
        };
        for (disk, messages) in process.writes.drain(..) {
            self.disks[k] = Some(disk);
            self.messages.extend(messages);
        }
    }

    /// Delivers a random message. One in 20 is duplicated, and one in `losses` is dropped unless `losses` is 0.
    fn deliver(&mut self, losses: u64) {
        if self.messages.is_empty() {
            return;
        }
        let at = self.rng.usize(..self.messages.len());
        let (to, message) = match self.rng.u64(..20) {
            0 => self.messages[at].clone(),
            _ => self.messages.swap_remove(at),
        };
        if losses > 0 && self.rng.u64(..losses) == 0 {
            return;
        }
        if let Some(process) = &mut self.processes[to as usize] {
            process.member.on_message(message);
            self.settle(to as usize);
        }
    }

    /// Delivers all messages that match `passes`, including replies. The other messages stay in flight.
    fn deliver_if(&mut self, passes: impl Fn(i64, &Message<i64, Counts>) -> bool) {
        while let Some(at) = self
            .messages
            .iter()
            .position(|(to, message)| passes(*to, message))
        {
            let (to, message) = self.messages.swap_remove(at);
            if let Some(process) = &mut self.processes[to as usize] {
                process.member.on_message(message);
                self.settle(to as usize);
            }
        }
    }

    /// Crashes replica `k`. In a cluster without disks, a crash loses the replica's state, so this does nothing unless
    /// the other replicas that can vote still form a majority.
    fn crash(&mut self, k: usize) {
        let others = self.processes.iter().enumerate().filter(|(n, _)| *n != k);
        let voters = others
            .filter(|(_, p)| p.as_ref().is_some_and(|p| p.member.read().is_some()))
            .count();
        if self.has_disk || 2 * voters > self.processes.len() {
            self.processes[k] = None;
        }
    }

    fn step(&mut self) {
        let k = self.rng.usize(..self.processes.len());
        match self.rng.u64(..40) {
            0 => self.time_out(k),
            1..5 => self.begin_section(k),
            5..8 => self.confirm(k),
            8..15 => self.flush(k),
            15 if self.rng.u64(..8) == 0 => self.crash(k),
            16 if self.processes[k].is_none() => self.start(k),
            _ => self.deliver(12),
        }
    }

    fn time_out(&mut self, k: usize) {
        if let Some(process) = &mut self.processes[k] {
            process.member.on_timeout();
            process.member.heartbeat();
            self.settle(k);
        }
    }

    /// Runs the cluster without crashes or message loss until each of `members` has committed one more section.
    fn commit_on_each(&mut self, members: &[usize]) {
        let target: Vec<i64> = members
            .iter()
            .map(|k| {
                self.acknowledged
                    .get(&(*k as i64))
                    .copied()
                    .unwrap_or_default()
                    + 1
            })
            .collect();
        for round in 0.. {
            let done = members
                .iter()
                .zip(&target)
                .all(|(k, target)| self.acknowledged.get(&(*k as i64)) >= Some(target));
            if done {
                return;
            }
            assert!(
                round < 100,
                "members {members:?} did not all commit within 100 rounds"
            );
            members.iter().for_each(|k| self.begin_section(*k));
            for _ in 0..20 {
                members.iter().for_each(|k| self.flush(*k));
                for _ in 0..self.messages.len() {
                    self.deliver(0);
                }
            }
            members.iter().for_each(|k| self.time_out(*k));
        }
    }

    fn check_history(&self) {
        let committed = |version: &Version<i64, Counts>| version.state.values().sum::<i64>();
        let versions: Vec<_> = self.history.values().collect();
        for pair in versions
            .windows(2)
            .filter(|pair| pair[0].number + 1 == pair[1].number)
        {
            assert!(
                committed(pair[1]) - committed(pair[0]) <= 1
                    && committed(pair[1]) >= committed(pair[0]),
                "{pair:?}"
            );
        }
        let last = versions.last().expect("there is a version");
        for (k, count) in &self.acknowledged {
            assert!(
                last.state.get(k) >= Some(count),
                "an acknowledged section of member {k} was lost"
            );
        }
    }
}

/// Simulates a cluster of `count` replicas with the random seed `seed`. The run first injects faults, and then checks
/// that the cluster recovers.
///
/// Returns two counts from the period with faults: the critical sections whose commit was acknowledged, and the reads
/// that were confirmed.
fn run(count: usize, has_disk: bool, seed: u64) -> (i64, u64) {
    let mut cluster = PaxosCluster::new(count, has_disk, seed);
    for _ in 0..4000 {
        cluster.step();
    }
    let faulty = (cluster.acknowledged.values().sum(), cluster.confirmations);
    cluster.start_all();
    let all: Vec<usize> = (0..count).collect();
    cluster.commit_on_each(&all);
    let down = cluster.rng.usize(..count);
    cluster.processes[down] = None;
    let others: Vec<usize> = all.into_iter().filter(|k| *k != down).collect();
    cluster.commit_on_each(&others);
    cluster.check_history();
    faulty
}

/// Checks that no data is lost when two of three replicas restart without their state. Once all three are running, the
/// replica group must continue from the state of the replica that survived.
#[test]
fn surviving_state_is_recovered_after_a_majority_loses_its_state() {
    for seed in 0..200 {
        let mut cluster = PaxosCluster::new(3, false, seed);
        cluster.commit_on_each(&[0, 1, 2]);
        for _ in 0..seed {
            cluster.step();
        }
        cluster.start_all();
        cluster.commit_on_each(&[0, 1, 2]);
        let k = cluster.rng.usize(..3);
        let recorded = cluster.processes[k]
            .as_ref()
            .and_then(|p| p.member.read())
            .expect("the member is a voter")
            .state
            .clone();
        // Messages from the crashed incarnations may still be delivered.
        (0..3).filter(|n| *n != k).for_each(|n| cluster.start(n));
        cluster.commit_on_each(&[0, 1, 2]);
        let (_, last) = cluster
            .history
            .iter()
            .next_back()
            .expect("there is a version");
        assert!(
            recorded
                .iter()
                .all(|(member, count)| last.state.get(member) >= Some(count)),
            "SEED={seed}"
        );
    }
}

/// A vote counts only in its own ballot, because the same member may vote for another value in a later ballot.
#[test]
fn votes_in_two_ballots_do_not_form_a_majority() {
    let mut cluster = PaxosCluster::new(3, false, 1);
    cluster.commit_on_each(&[0, 1, 2]);
    let number = |cluster: &mut PaxosCluster| {
        cluster.processes[0]
            .as_mut()
            .map_or(0, |process| process.member.acceptor.number())
    };
    let before = number(&mut cluster);
    // In its first ballot only member 1 votes for the next version, in the second only member 0.
    for voter in [1, 0] {
        cluster
            .messages
            .retain(|(_, message)| matches!(message, Message::Accepted { .. }));
        let process = cluster.processes[0].as_mut().expect("member 0 is running");
        process.member.require_successor(before);
        process.member.start_prepare();
        cluster.settle(0);
        cluster.deliver_if(|to, message| match message {
            Message::Accept { .. } => to == voter,
            Message::Accepted { .. } => false,
            _ => true,
        });
    }
    cluster.deliver_if(|_, message| matches!(message, Message::Accepted { .. }));
    assert_eq!(number(&mut cluster), before, "no ballot has two votes");
    cluster.deliver_if(|_, _| true);
    assert_eq!(number(&mut cluster), before + 1);
}

/// Runs the randomized Paxos simulation with many random seeds, on clusters of three to five replicas. If a run fails,
/// prints its seed.
///
/// The environment variable `SEEDS` sets the number of runs, and `SEED` sets the first seed.
fn run_seeds(has_disk: bool) {
    let number = |name| std::env::var(name).ok().and_then(|n| n.parse().ok());
    let seeds = number("SEEDS").unwrap_or(150);
    let first = number("SEED").unwrap_or(0);
    let mut sections = 0;
    let mut reads = 0;
    for seed in first..first + seeds {
        let count = 3 + seed as usize % 3;
        let outcome = std::panic::catch_unwind(|| run(count, has_disk, seed));
        let (acknowledged, confirmed) = outcome.unwrap_or_else(|panic| {
            eprintln!("failed with SEED={seed}: {count} members, has_disk = {has_disk}");
            std::panic::resume_unwind(panic)
        });
        sections += acknowledged;
        reads += confirmed;
    }
    println!(
        "seeds {first} to {}: {sections} sections acknowledged, {reads} reads confirmed",
        first + seeds - 1
    );
    assert!(
        sections > 3 * seeds as i64 && reads > 3 * seeds,
        "{sections} sections, {reads} reads"
    );
}

#[test]
fn volatile_members_stay_consistent_under_faults() {
    run_seeds(false);
}

#[test]
fn durable_members_lose_nothing_under_faults() {
    run_seeds(true);
}
