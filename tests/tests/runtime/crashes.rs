//! A crash test of a ledger replicated on three processes.
//!
//! The processes are killed at random while amounts are written, and every acknowledged amount must survive each
//! restart. Before a restart, the log may get a torn tail, which recovery must tolerate, or a flipped bit, which
//! recovery must detect. A process may also run out of disk space.
//!
//! `CRASHES=400 SEED=7 cargo test -p mpcal-tests crashes::` kills more often, with another seed.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use mpcal_test_support::{Cluster, Process, env_number};
use mpcal_tests::tier::scale;

const LIMIT: Duration = Duration::from_secs(60);

/// Three `replica` processes with the ids 1 to 3. Each prints its recovered log, then one acknowledged amount per line.
struct Ledger {
    cluster: Cluster,
    rng: fastrand::Rng,
}

impl Ledger {
    fn file(&self, id: usize) -> PathBuf {
        self.cluster.path(&format!("{id}.wal"))
    }

    /// Spawns process `id`. If `space` is set, its files are limited to that many blocks of 512 bytes.
    fn spawn(&mut self, id: usize, space: Option<u64>) -> &mut Process {
        // Simulate a full disk with the shell's file size limit: a write is cut short and the process dies.
        let limit = space.map_or(String::new(), |blocks| {
            format!("ulimit -c 0; ulimit -f {blocks}; ")
        });
        let mut command = Command::new("sh");
        command
            .arg("-c")
            .arg(format!("{limit}exec \"$0\" \"$@\""))
            .arg(env!("CARGO_BIN_EXE_replica"));
        command.arg(id.to_string()).arg(self.file(id));
        command.args(self.cluster.addresses.iter().map(ToString::to_string));
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        self.cluster.start(id - 1, &mut command)
    }

    /// Starts process `id` and returns the amounts that it recovered, or `None` if the `space` limit killed it first.
    fn start(&mut self, id: usize, space: Option<u64>) -> Option<Vec<i64>> {
        let process = self.spawn(id, space);
        match process.lines().recv_timeout(LIMIT) {
            Ok(first) => {
                let recovered = first.strip_prefix("found ").unwrap_or_default();
                Some(
                    recovered
                        .split_whitespace()
                        .map(|n| n.parse().expect("the process prints numbers"))
                        .collect(),
                )
            }
            Err(RecvTimeoutError::Disconnected) if space.is_some() => None,
            Err(error) => panic!(
                "node {id} does not start: {error}: {}",
                take_stderr(process)
            ),
        }
    }

    /// Kills process `id`. If it is the leader, returns the unread acknowledgements that it printed before it died.
    fn kill(&mut self, id: usize) -> Vec<i64> {
        let mut leader = self.cluster.kill(id - 1).filter(|_| id == 1);
        let lines = leader.iter_mut().flat_map(Process::lines);
        lines.filter_map(|line| line.parse().ok()).collect()
    }

    /// Appends a partial, unacknowledged record to the log, as a power failure would leave it.
    fn tear_log(&mut self, id: usize) {
        let record = [0u8, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15];
        let length = self.rng.usize(1..record.len());
        let mut file = fs::OpenOptions::new()
            .append(true)
            .open(self.file(id))
            .expect("the log exists");
        file.write_all(&record[..length])
            .expect("the file can be written");
    }

    /// Flips a random bit of the log, asserts that the process then refuses to start, and restores the log.
    ///
    /// The last 300 bytes are never flipped.
    fn assert_bit_flip_is_detected(&mut self, id: usize) {
        let good = fs::read(self.file(id)).expect("the log exists");
        // Ignore the preallocated zeros after the last record.
        let bytes = good
            .iter()
            .rposition(|&b| b != 0)
            .map_or(0, |last| last as u64 + 1);
        if bytes < 400 {
            return;
        }
        let mut bad = good.clone();
        let at = self.rng.u64(..bytes - 300) as usize;
        let bit = self.rng.u64(..8);
        bad[at] ^= 1 << bit;
        fs::write(self.file(id), bad).expect("the file can be written");
        let process = self.spawn(id, None);
        let first = process.lines().recv().ok();
        assert_eq!(
            first, None,
            "a flip in byte {at} of {bytes} was not detected"
        );
        let status = process.wait().expect("the process exits");
        let stderr = take_stderr(process);
        assert!(
            !status.success() && stderr.contains("error"),
            "a flip in byte {at} of {bytes} was not detected: {stderr}"
        );
        fs::write(self.file(id), good).expect("the file can be written");
    }

    /// Submits an amount to the leader. The amount may be lost if the leader crashes.
    fn write(&mut self, amount: i64) {
        let _ = self.cluster.node(0).send(&amount.to_string());
    }

    /// Returns the amounts acknowledged since the last call. If there are none, waits up to `wait` for one.
    fn answers(&mut self, wait: Duration) -> Vec<i64> {
        let lines = self.cluster.node(0).lines();
        let first = lines.recv_timeout(wait).into_iter();
        first
            .chain(lines.try_iter())
            .map(|line| line.parse().expect("the process prints numbers"))
            .collect()
    }

    /// Submits an amount while all processes are up, and waits until it is acknowledged.
    fn assert_progress(&mut self, amount: i64, answered: &mut BTreeSet<i64>) {
        self.write(amount);
        let start = Instant::now();
        while !answered.contains(&amount) {
            assert!(
                start.elapsed() < LIMIT,
                "amount {amount} was not acknowledged although all nodes are up"
            );
            answered.extend(self.answers(Duration::from_millis(100)));
        }
    }
}

/// Kills `process` and returns its standard error.
fn take_stderr(process: &mut Process) -> String {
    process.stop();
    std::io::read_to_string(process.stderr.take().expect("the stream is piped")).unwrap_or_default()
}

#[test]
fn acknowledged_writes_survive_crashes() {
    let crashes = env_number("CRASHES").unwrap_or(scale(20, 60));
    let mut ledger = Ledger {
        cluster: Cluster::new(3),
        rng: fastrand::Rng::with_seed(env_number("SEED").unwrap_or(42)),
    };
    for id in 1..=3 {
        assert_eq!(ledger.start(id, None), Some(Vec::new()));
    }
    let mut next = 1;
    let mut answered = BTreeSet::new();
    let mut torn = 0;
    let mut flipped = 0;
    let mut full = 0;
    for _ in 0..crashes {
        // Submit a burst of writes, so that some are still unacknowledged at the next crash.
        for _ in 0..ledger.rng.u64(..40) {
            ledger.write(next);
            next += 1;
        }
        let pause = Duration::from_micros(ledger.rng.u64(..80_000));
        let until = Instant::now() + pause;
        while Instant::now() < until {
            answered.extend(ledger.answers(until.saturating_duration_since(Instant::now())));
        }
        let id = ledger.rng.usize(1..=3);
        answered.extend(ledger.kill(id));
        match ledger.rng.u64(..6) {
            0 => {
                ledger.tear_log(id);
                torn += 1;
            }
            1 => {
                ledger.assert_bit_flip_is_detected(id);
                flipped += 1;
            }
            // Restart with a nearly full disk, which kills the process at startup or on a later write.
            2 => {
                let length = fs::metadata(ledger.file(id)).map_or(0, |m| m.len());
                let space = length / 512 + ledger.rng.u64(..4);
                ledger.start(id, Some(space));
                for _ in 0..30 {
                    ledger.write(next);
                    next += 1;
                }
                std::thread::sleep(Duration::from_millis(20));
                answered.extend(ledger.answers(Duration::ZERO));
                answered.extend(ledger.kill(id));
                full += 1;
            }
            _ => {}
        }
        let recovered = ledger.start(id, None).expect("the process starts");
        if id == 1 {
            let recovered: BTreeSet<i64> = recovered.into_iter().collect();
            let lost: Vec<_> = answered.difference(&recovered).collect();
            assert!(lost.is_empty(), "{lost:?} were acknowledged and then lost");
        }
        if ledger.rng.u64(..4) == 0 {
            ledger.assert_progress(next, &mut answered);
            next += 1;
        }
    }
    // In the end, every log must be a prefix of the leader's, and at least one follower must have all of it.
    ledger.assert_progress(next, &mut answered);
    let logs: Vec<Vec<i64>> = (1..=3)
        .map(|id| {
            ledger.kill(id);
            ledger.start(id, None).expect("the process starts")
        })
        .collect();
    let behind = logs.iter().filter(|log| **log != logs[0]).count();
    assert!(
        logs.iter().all(|log| logs[0].starts_with(log)),
        "a follower's log is not a prefix of the leader's"
    );
    assert!(behind <= 1, "no follower has the last acknowledged amount");
    let stored: BTreeSet<i64> = logs[0].iter().copied().collect();
    assert!(
        answered.is_subset(&stored),
        "acknowledged amounts were lost"
    );
    println!(
        "{crashes} crashes, {} of {next} amounts acknowledged, none lost; {torn} torn tails, {flipped} bit flips detected, \
         {full} full disks",
        answered.len()
    );
    assert!(
        answered.len() as u64 > crashes,
        "too few amounts were acknowledged for a meaningful test"
    );
}
