//! A cluster of operating-system processes, which are killed while jobs arrive.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{channel, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use tempfile::TempDir;

/// The shortest time for which a coordinator stays down, which is several election timeouts.
const OUTAGE: Duration = Duration::from_secs(2);

/// A process that is killed when it is dropped.
struct Node(Child);

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

struct Cluster {
    /// Three coordinators, followed by the workers.
    nodes: Vec<Node>,
    addresses: Vec<String>,
    directory: TempDir,
    output: (Sender<String>, Receiver<String>),
    /// The ids of jobs, each with the number of its request.
    accepted: BTreeSet<(u64, u64)>,
    executed: BTreeSet<(u64, u64)>,
}

impl Cluster {
    fn start() -> Self {
        // These ports are below the ephemeral range, so no connection takes one while its node is down.
        let first = 3000 + std::process::id() % 900;
        let addresses = (first..4000).map(|port| format!("127.0.0.1:{port}"));
        let addresses: Vec<_> = addresses
            .filter(|own| TcpListener::bind(own).is_ok())
            .take(3)
            .collect();

        let mut file = include_str!("../cluster.toml").to_owned();
        for (port, address) in (7001..).zip(&addresses) {
            file = file.replace(&format!("127.0.0.1:{port}"), address);
        }
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("cluster.toml"), file).unwrap();

        let mut cluster = Self {
            nodes: Vec::new(),
            addresses,
            directory,
            output: channel(),
            accepted: BTreeSet::new(),
            executed: BTreeSet::new(),
        };
        cluster.nodes = (0..5).map(|slot| cluster.spawn(slot, 10 + slot)).collect();
        cluster
    }

    fn spawn(&self, slot: usize, worker_id: usize) -> Node {
        let arguments = match slot {
            0..3 => format!("--cluster cluster.toml --node c{}", slot + 1),
            _ => format!("--join {} --id {worker_id}", self.addresses[worker_id % 3]),
        };
        let mut child = Command::new(env!("CARGO_BIN_EXE_scheduler"))
            .args(arguments.split(' '))
            .current_dir(&self.directory)
            .env("RUST_LOG", "error")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();

        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let sender = self.output.0.clone();
        thread::spawn(move || {
            lines
                .map_while(Result::ok)
                .try_for_each(|line| sender.send(line))
        });
        Node(child)
    }

    fn submit(&mut self, coordinator: usize, number: u64) {
        let input = self.nodes[coordinator].0.stdin.as_mut().unwrap();
        writeln!(input, r#"{{"payload": "{number}", "requestId": {number}}}"#).unwrap();
    }

    /// Keeps the coordinator in `slot` down while the others accept and run jobs, numbered from `first`.
    fn run_jobs_without(&mut self, slot: usize, first: u64) {
        let victim = &mut self.nodes[slot].0;
        assert_eq!(victim.try_wait().unwrap(), None, "node {slot} has failed");
        victim.kill().unwrap();
        victim.wait().unwrap();

        // This worker joins through the next coordinator.
        self.nodes[3] = self.spawn(3, 3001 + slot);

        let start = Instant::now();
        let mut number = first;
        while number < first + 2 || start.elapsed() < OUTAGE {
            let survivor = (slot + 1 + number as usize % 2) % 3;
            self.run_job(survivor, number);
            number += 1;
        }

        // The coordinator can answer only after it has caught up.
        self.nodes[slot] = self.spawn(slot, 0);
        self.run_job(slot, number);
    }

    /// Submits a job, and waits until it has been accepted and has run.
    fn run_job(&mut self, coordinator: usize, number: u64) {
        self.submit(coordinator, number);
        self.wait_until(|own| {
            let mut finished = own.accepted.intersection(&own.executed);
            finished.any(|(_, request)| *request == number)
        });
    }

    fn wait_until(&mut self, is_reached: impl Fn(&Self) -> bool) {
        let deadline = Instant::now() + Duration::from_secs(120);
        while !is_reached(self) {
            let remaining = deadline.saturating_duration_since(Instant::now());
            let Ok(line) = self.output.1.recv_timeout(remaining) else {
                panic!(
                    "no progress; unfinished: {:?}",
                    &self.accepted - &self.executed
                );
            };

            if let ["ran", "job", job, .., number] = line.split(' ').collect::<Vec<_>>()[..] {
                self.executed
                    .insert((job.parse().unwrap(), number.parse().unwrap()));
            } else {
                let reply: serde_json::Value = serde_json::from_str(&line).unwrap();
                let [job, number] = ["job", "requestId"].map(|key| reply[key].as_u64().unwrap());
                self.accepted.insert((job, number));
            }
        }
    }
}

#[test]
fn no_accepted_job_is_lost() {
    let kill_count = if std::env::var_os("MPCAL_NIGHTLY").is_some() {
        100
    } else {
        10
    };
    let mut cluster = Cluster::start();

    for round in 0..kill_count {
        // The kill follows the round's first acknowledgement, while its other jobs are in flight.
        let first = 1 + 6 * round as u64;
        for number in first..first + 6 {
            cluster.submit(fastrand::usize(..3), number);
        }
        cluster.wait_until(|own| own.accepted.iter().any(|(_, number)| *number >= first));
        thread::sleep(Duration::from_millis(fastrand::u64(..20)));

        let slot = fastrand::usize(..5);
        let mut victim = cluster.nodes.remove(slot);
        assert_eq!(victim.0.try_wait().unwrap(), None, "node {slot} has failed");
        drop(victim);
        cluster
            .nodes
            .insert(slot, cluster.spawn(slot, 1000 + round));

        let before = cluster.executed.len();
        cluster
            .wait_until(|own| own.executed.len() > before || own.accepted.is_subset(&own.executed));
    }

    // One of these outages hits the leader, unless an election intervenes.
    for slot in 0..3 {
        cluster.run_jobs_without(slot, 10_000 * (1 + slot as u64));
    }

    cluster.wait_until(|own| own.accepted.is_subset(&own.executed));
    let ids: BTreeSet<_> = cluster.executed.iter().map(|(job, _)| job).collect();
    assert_eq!(ids.len(), cluster.executed.len(), "two jobs have one id");
    println!(
        "{} jobs were accepted and ran, through {kill_count} kills and three outages",
        cluster.accepted.len()
    );
}
