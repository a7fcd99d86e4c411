//! A crash test of a ledger replicated on three processes.
//!
//! The processes are killed at random while amounts are written, and every acknowledged amount must survive each
//! restart. Before a restart, the log may get a torn tail, which recovery must tolerate, or a flipped bit, which
//! recovery must detect. A process may also run out of disk space.
//!
//! `CRASHES=400 SEED=7 cargo test -p mpcal-tests crashes::` kills more often, with another seed.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{channel, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use mpcal_tests::tier::scale;

const LIMIT: Duration = Duration::from_secs(60);

/// Returns the number in an environment variable, or `None` if it is unset or malformed.
fn env_number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok()?.parse().ok()
}

struct Process {
    child: Child,
    /// The process's output: the recovered log, then one acknowledged amount per line.
    lines: Receiver<String>,
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

struct Cluster {
    directory: tempfile::TempDir,
    addresses: Vec<SocketAddr>,
    processes: Vec<Option<Process>>,
    rng: fastrand::Rng,
}

impl Cluster {
    fn new() -> Self {
        // Find free ports by binding and releasing them. Another program is unlikely to take them before the processes
        // do.
        let listeners: Vec<TcpListener> = (0..3)
            .map(|_| TcpListener::bind("127.0.0.1:0").expect("a port is free"))
            .collect();
        let addresses = listeners
            .iter()
            .map(|l| l.local_addr().expect("the listener has an address"))
            .collect();
        let directory = tempfile::tempdir().expect("a directory can be made");
        let rng = fastrand::Rng::with_seed(env_number("SEED").unwrap_or(42));
        Self {
            directory,
            addresses,
            processes: vec![None, None, None],
            rng,
        }
    }

    fn file(&self, id: usize) -> PathBuf {
        self.directory.path().join(format!("{id}.wal"))
    }

    /// Spawns process `id`. If `space` is set, its files are limited to that many blocks of 512 bytes.
    fn command(&self, id: usize, space: Option<u64>) -> Child {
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
        command.args(self.addresses.iter().map(ToString::to_string));
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command.spawn().expect("the process starts")
    }

    /// Starts process `id` and returns the amounts that it recovered, or `None` if the `space` limit killed it first.
    fn start(&mut self, id: usize, space: Option<u64>) -> Option<Vec<i64>> {
        let mut child = self.command(id, space);
        let output = BufReader::new(child.stdout.take().expect("the stream is piped"));
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            for line in output.lines().map_while(Result::ok) {
                if sender.send(line).is_err() {
                    return;
                }
            }
        });
        let process = Process { child, lines };
        let first = process.lines.recv_timeout(LIMIT);
        self.processes[id - 1] = Some(process);
        match first {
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
                self.take_stderr(id)
            ),
        }
    }

    /// Kills process `id` and returns its standard error.
    fn take_stderr(&mut self, id: usize) -> String {
        let Some(mut process) = self.processes[id - 1].take() else {
            return String::new();
        };
        let _ = process.child.kill();
        std::io::read_to_string(process.child.stderr.take().expect("the stream is piped"))
            .unwrap_or_default()
    }

    fn kill(&mut self, id: usize) {
        self.processes[id - 1] = None;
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
        let mut child = self.command(id, None);
        let mut first = String::new();
        let _ =
            BufReader::new(child.stdout.take().expect("the stream is piped")).read_line(&mut first);
        assert_eq!(first, "", "a flip in byte {at} of {bytes} was not detected");
        let output = child.wait_with_output().expect("the process exits");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && stderr.contains("error"),
            "a flip in byte {at} of {bytes} was not detected: {stderr}"
        );
        fs::write(self.file(id), good).expect("the file can be written");
    }

    /// Submits an amount to the leader. The amount may be lost if the leader crashes.
    fn write(&mut self, amount: i64) {
        if let Some(leader) = &mut self.processes[0] {
            let stdin = leader.child.stdin.as_mut().expect("the stream is piped");
            let _ = writeln!(stdin, "{amount}");
            let _ = stdin.flush();
        }
    }

    /// Returns the amounts acknowledged since the last call. If there are none, waits up to `wait` for one.
    fn answers(&self, wait: Duration) -> Vec<i64> {
        let Some(leader) = &self.processes[0] else {
            return Vec::new();
        };
        let mut answers: Vec<i64> = leader
            .lines
            .try_iter()
            .map(|l| l.parse().expect("the process prints numbers"))
            .collect();
        // Block only if nothing was pending. The line received while blocking is an acknowledgement too.
        if answers.is_empty() {
            answers.extend(
                leader
                    .lines
                    .recv_timeout(wait)
                    .ok()
                    .map(|l| l.parse::<i64>().expect("the process prints numbers")),
            );
        }
        answers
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

#[test]
fn acknowledged_writes_survive_crashes() {
    let crashes = env_number("CRASHES").unwrap_or(scale(20, 60));
    let mut cluster = Cluster::new();
    for id in 1..=3 {
        assert_eq!(cluster.start(id, None), Some(Vec::new()));
    }
    let mut next = 1;
    let mut answered = BTreeSet::new();
    let mut torn = 0;
    let mut flipped = 0;
    let mut full = 0;
    for _ in 0..crashes {
        // Submit a burst of writes, so that some are still unacknowledged at the next crash.
        for _ in 0..cluster.rng.u64(..40) {
            cluster.write(next);
            next += 1;
        }
        let pause = Duration::from_micros(cluster.rng.u64(..80_000));
        let until = Instant::now() + pause;
        while Instant::now() < until {
            answered.extend(cluster.answers(until.saturating_duration_since(Instant::now())));
        }
        let id = cluster.rng.usize(1..=3);
        // Collect every acknowledgement that the process printed before it died.
        if let Some(process) = &mut cluster.processes[id - 1] {
            process.child.kill().expect("the process can be killed");
            process.child.wait().expect("the process exits");
        }
        if id == 1 {
            while let Some(Ok(line)) = cluster.processes[0]
                .as_ref()
                .map(|p| p.lines.recv_timeout(Duration::from_secs(5)))
            {
                answered.extend(line.parse::<i64>());
            }
        }
        cluster.kill(id);
        match cluster.rng.u64(..6) {
            0 => {
                cluster.tear_log(id);
                torn += 1;
            }
            1 => {
                cluster.assert_bit_flip_is_detected(id);
                flipped += 1;
            }
            // Restart with a nearly full disk, which kills the process at startup or on a later write.
            2 => {
                let length = fs::metadata(cluster.file(id)).map_or(0, |m| m.len());
                let space = length / 512 + cluster.rng.u64(..4);
                cluster.start(id, Some(space));
                for _ in 0..30 {
                    cluster.write(next);
                    next += 1;
                }
                std::thread::sleep(Duration::from_millis(20));
                answered.extend(cluster.answers(Duration::ZERO));
                if id == 1 {
                    let process = cluster.processes[0]
                        .as_mut()
                        .expect("the leader was started");
                    let _ = process.child.kill();
                    let _ = process.child.wait();
                    answered.extend(process.lines.iter().filter_map(|l| l.parse::<i64>().ok()));
                }
                cluster.kill(id);
                full += 1;
            }
            _ => {}
        }
        let recovered = cluster.start(id, None).expect("the process starts");
        if id == 1 {
            let recovered: BTreeSet<i64> = recovered.into_iter().collect();
            let lost: Vec<_> = answered.difference(&recovered).collect();
            assert!(lost.is_empty(), "{lost:?} were acknowledged and then lost");
        }
        if cluster.rng.u64(..4) == 0 {
            cluster.assert_progress(next, &mut answered);
            next += 1;
        }
    }
    // In the end, every log must be a prefix of the leader's, and at least one follower must have all of it.
    cluster.assert_progress(next, &mut answered);
    let logs: Vec<Vec<i64>> = (1..=3)
        .map(|id| {
            cluster.kill(id);
            cluster.start(id, None).expect("the process starts")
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
