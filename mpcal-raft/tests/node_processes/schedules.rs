//! Seeded schedules of faults under load. Each has every kind of [`Fault`], and two in three also have a rolling upgrade.
//!
//! A seed fixes the faults, but not the timing of the processes, so a failure may need several runs to recur.

use std::ops::Range;
use std::thread;
use std::time::Duration;

use mpcal_test_support::env_number;

use crate::clients::Load;
use crate::cluster::{Cluster, FRONT, Network, STORE, SeatId};
use crate::proxy::Direction;
use crate::{history, runner};

/// The range of a fault's duration in milliseconds, from less than an election timeout to several.
const FAULT_MILLISECONDS: Range<u64> = 100..1400;

pub(crate) fn histories_under_faults_are_linearizable() {
    let first_seed = env_number("SEED").unwrap_or(1);
    let count = env_number("NODE_SCHEDULES").unwrap_or(1);
    let thread_count = env_number("NODE_SCHEDULES_AT_ONCE").unwrap_or(1).max(1);

    let seeds = (0..count).map(|offset| first_seed.wrapping_add(offset));
    let failed = runner::failures(seeds, thread_count, |seed| Schedule::start(seed).run());
    assert!(
        failed.is_empty(),
        "the seeds {failed:?} have failed: repeat one with `SEED=… NODE_SCHEDULES=1`"
    );
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fault {
    Kill,
    /// A kill of all replicas of one node.
    Blackout,
    Freeze,
    Stall(Direction),
    Wipe,
}

/// The faults that may come on top of another.
const COMPANIONS: [Fault; 4] = [
    Fault::Kill,
    Fault::Freeze,
    Fault::Stall(Direction::Inbound),
    Fault::Stall(Direction::Outbound),
];

struct Schedule {
    seed: u64,
    random: fastrand::Rng,
    load: Load,
    cluster: Cluster,
}

impl Schedule {
    /// Starts the cluster and its clients. Odd seeds replicate the front as well as the store.
    fn start(seed: u64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let front_count = if seed.is_multiple_of(2) { 1 } else { 3 };
        let mut cluster = Cluster::new(front_count, 3, Network::Proxied);
        cluster.actions.push(format!("== seed {seed}\n"));
        if random.bool() {
            cluster.settings += "[log]\ncompact_at = 8192\n";
        }
        cluster.start_all();

        let mut load = Load::new(cluster.created);
        for front in cluster.seats(FRONT).into_iter().cycle().take(4) {
            load.add_client(cluster.service(front), true, random.u64(..));
        }
        for store in cluster.seats(STORE) {
            load.add_client(cluster.service(store), false, random.u64(..));
        }

        Self {
            seed,
            random,
            load,
            cluster,
        }
    }

    fn run(mut self) {
        // Only a wipe changes the voters, and a schedule has one. The other two replicas therefore vote when it comes.
        self.cluster.await_voters();

        let mut faults = [&COMPANIONS[..], &[Fault::Blackout, Fault::Wipe]].concat();
        self.random.shuffle(&mut faults);

        let has_upgrade = !self.seed.is_multiple_of(3);
        let mut outdated = self.cluster.all_seats();
        outdated.retain(|_| has_upgrade);
        self.random.shuffle(&mut outdated);

        for fault in faults {
            if let Some(seat) = outdated.pop() {
                self.cluster.upgrade(seat);
                if outdated.is_empty() {
                    self.load.use_new_field();
                }
            }

            self.inflict(fault);

            // Otherwise the next fault strikes during the recovery.
            if self.random.bool() {
                self.await_progress();
            }
        }

        self.await_progress();
        self.check();
    }

    /// Causes `fault`, sometimes with a second one on another seat, and ends them after a while.
    fn inflict(&mut self, fault: Fault) {
        let mut strikes = Vec::from_iter(self.victims(fault).into_iter().map(|seat| (fault, seat)));

        let companion = self.random.choice(COMPANIONS).unwrap();
        let other = self.random.choice(self.cluster.all_seats()).unwrap();
        if self.random.u8(..3) == 0 && strikes.iter().all(|(_, seat)| *seat != other) {
            strikes.push((companion, other));
        }

        for &(fault, seat) in &strikes {
            match fault {
                Fault::Kill | Fault::Blackout => self.cluster.kill(seat),
                Fault::Freeze => self.cluster.signal(seat, "STOP"),
                Fault::Stall(direction) => self.cluster.stall(seat, Some(direction)),
                Fault::Wipe => self.cluster.wipe(seat),
            }
        }

        thread::sleep(Duration::from_millis(self.random.u64(FAULT_MILLISECONDS)));

        for (fault, seat) in strikes {
            match fault {
                Fault::Kill | Fault::Blackout | Fault::Wipe => self.cluster.start(seat),
                Fault::Freeze => self.cluster.signal(seat, "CONT"),
                Fault::Stall(_) => self.cluster.stall(seat, None),
            }
        }
    }

    /// Chooses the seats for `fault`, with a preference for a leader.
    fn victims(&mut self, fault: Fault) -> Vec<SeatId> {
        let is_front_replicated = self.cluster.seats(FRONT).len() > 1;
        let node = match self.random.u8(..3) {
            0 if is_front_replicated || fault != Fault::Wipe => FRONT,
            _ => STORE,
        };

        let seats = self.cluster.seats(node);
        match fault {
            Fault::Blackout => seats,
            Fault::Kill | Fault::Stall(_) | Fault::Wipe if self.random.u8(..4) == 0 => {
                vec![self.random.choice(seats).unwrap()]
            }
            Fault::Kill | Fault::Freeze | Fault::Stall(_) | Fault::Wipe => {
                vec![self.cluster.leader(node)]
            }
        }
    }

    /// Waits until the clients have stored a few more orders.
    fn await_progress(&mut self) {
        let goal = self.load.newest_id() + 5;
        let has_progressed = |_: &Cluster| (self.load.newest_id() >= goal).then_some(());
        self.cluster.wait_for("puts succeed again", has_progressed);
    }

    fn check(self) {
        let Self {
            seed,
            load,
            mut cluster,
            ..
        } = self;
        for front in cluster.seats(FRONT) {
            cluster.answer(front, "get 0");
        }

        let calls = load.finish();
        for store in cluster.seats(STORE) {
            history::assert_nothing_lost(&calls, &cluster.answer(store, "list"));
        }
        cluster.assert_running();

        let call_count = calls.len();
        let unanswered_count = calls.iter().filter(|it| it.returned.is_none()).count();
        history::assert_linearizable(calls);
        println!(
            "seed {seed}: {call_count} calls in {:.1?}, of which {unanswered_count} had no answer",
            cluster.created.elapsed()
        );
    }
}
