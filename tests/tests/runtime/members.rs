//! A crash test of replicated variables, with three processes that each increment a replicated and a durable counter.
//!
//! The processes are killed at random. If one is killed, the others must continue. If all are killed, all must recover.
//! Each must recover every value that it has printed, and every increment checks that the two counters agree.
//!
//! `KILLS=200 cargo test -p mpcal-tests members::` kills more often. `SEED` selects the random choices.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use mpcal_test_support::{Cluster, env_number};
use mpcal_tests::tier::scale;

const LIMIT: Duration = Duration::from_secs(60);

/// Three `member` processes. Each prints its recovered counter, and then every new value.
struct Counters {
    cluster: Cluster,
    /// The last value that each process has printed.
    printed: [i64; 3],
}

impl Counters {
    fn start_all(&mut self) {
        (0..3).for_each(|id| self.spawn(id));
        (0..3).for_each(|id| self.assert_recovered(id));
    }

    fn spawn(&mut self, id: usize) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_member"));
        command
            .arg(id.to_string())
            .arg(self.cluster.path(&format!("{id}.wal")))
            .args(self.cluster.addresses.iter().map(ToString::to_string));
        self.cluster.start(id, command.stdout(Stdio::piped()));
    }

    /// Waits for the next value that process `id` prints.
    fn next(&mut self, id: usize) -> i64 {
        let process = self.cluster.node(id);
        let lines = std::iter::from_fn(|| process.lines().recv_timeout(LIMIT).ok());
        let next = values(lines).next();
        next.unwrap_or_else(|| panic!("process {id} printed no value: {:?}", process.try_wait()))
    }

    /// Asserts that process `id` recovered at least the last value it printed.
    fn assert_recovered(&mut self, id: usize) {
        let recovered = self.next(id);
        assert!(
            recovered >= self.printed[id],
            "process {id} recovered {recovered}, but had printed {}",
            self.printed[id]
        );
        self.printed[id] = recovered;
    }

    /// Waits until process `id` has counted beyond any value that it may have printed before this call.
    fn assert_progress(&mut self, id: usize) {
        let waiting = values(self.cluster.node(id).lines().try_iter());
        let last = waiting.last().unwrap_or(self.printed[id]);
        while self.printed[id] < last + 3 {
            let next = self.next(id);
            assert!(
                next > self.printed[id],
                "process {id} printed {next} after {}",
                self.printed[id]
            );
            self.printed[id] = next;
        }
    }

    fn kill(&mut self, id: usize) {
        let mut process = self.cluster.kill(id).expect("the process is running");
        // Collect every value that the process printed before it died.
        let unread = values(process.lines().iter());
        self.printed[id] = unread.last().unwrap_or(self.printed[id]);
    }
}

fn values(lines: impl Iterator<Item = String>) -> impl Iterator<Item = i64> {
    lines.filter_map(|line| line.parse().ok())
}

#[test]
fn replicated_variables_survive_single_and_total_crashes() {
    let kills = env_number("KILLS").unwrap_or(scale(4, 12));
    let seed = env_number("SEED").unwrap_or(1);
    let mut counters = Counters {
        cluster: Cluster::new(3),
        printed: [0; 3],
    };
    counters.start_all();
    let mut rng = fastrand::Rng::with_seed(seed);
    let mut longest = Duration::ZERO;
    for round in 0..kills {
        (0..3).for_each(|id| counters.assert_progress(id));
        std::thread::sleep(Duration::from_millis(rng.u64(..32)));
        let id = rng.usize(..3);
        if round % 3 == 2 {
            (0..3).for_each(|id| counters.kill(id));
            counters.start_all();
            continue;
        }
        counters.kill(id);
        let killed = Instant::now();
        (0..3)
            .filter(|other| *other != id)
            .for_each(|other| counters.assert_progress(other));
        longest = longest.max(killed.elapsed());
        counters.spawn(id);
        counters.assert_recovered(id);
    }
    (0..3).for_each(|id| counters.assert_progress(id));
    println!(
        "killed {kills} times, SEED={seed}: counted to {:?}, longest failover {longest:?}",
        counters.printed
    );
}
