//! A cluster of operating-system processes, which are killed while jobs arrive.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::process::Stdio;
use std::sync::mpsc::{channel, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use mpcal_test_support::{command, forward_lines, Cluster};

/// The shortest time for which a coordinator stays down, which is several election timeouts.
const OUTAGE: Duration = Duration::from_secs(2);

/// The scheduler's nodes, and the jobs that they have reported.
struct Jobs {
    /// Three coordinators, followed by the workers.
    cluster: Cluster,
    output: (Sender<String>, Receiver<String>),
    /// The ids of jobs, each with the number of its request.
    accepted: BTreeSet<(u64, u64)>,
    executed: BTreeSet<(u64, u64)>,
}

impl Jobs {
    fn start() -> Self {
        let cluster = Cluster::new(5);
        let mut file = include_str!("../cluster.toml").to_owned();
        for (port, address) in (7001..=7003).zip(&cluster.addresses) {
            file = file.replace(&format!("127.0.0.1:{port}"), &address.to_string());
        }
        fs::write(cluster.path("cluster.toml"), file).unwrap();

        let mut jobs = Self {
            cluster,
            output: channel(),
            accepted: BTreeSet::new(),
            executed: BTreeSet::new(),
        };
        (0..5).for_each(|slot| jobs.spawn(slot, 10 + slot));
        jobs
    }

    fn spawn(&mut self, slot: usize, worker_id: usize) {
        let coordinator = self.cluster.addresses[worker_id % 3];
        let arguments = match slot {
            0..3 => format!("--cluster cluster.toml --node c{}", slot + 1),
            _ => format!("--join {coordinator} --id {worker_id}"),
        };
        let mut node = command(env!("CARGO_BIN_EXE_scheduler"), &arguments);
        node.current_dir(self.cluster.path(""))
            .env("RUST_LOG", "error")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());

        let process = self.cluster.start(slot, &mut node);
        forward_lines(process.stdout.take().unwrap(), self.output.0.clone());
    }

    fn kill(&mut self, slot: usize) {
        let status = self.cluster.node(slot).try_wait().unwrap();
        assert_eq!(status, None, "node {slot} has failed");
        self.cluster.kill(slot);
    }

    fn submit(&mut self, coordinator: usize, number: u64) {
        let input = self.cluster.node(coordinator).stdin.as_mut().unwrap();
        writeln!(input, r#"{{"payload": "{number}", "requestId": {number}}}"#).unwrap();
    }

    /// Keeps the coordinator in `slot` down while the others accept and run jobs, numbered from `first`.
    fn run_jobs_without(&mut self, slot: usize, first: u64) {
        self.kill(slot);

        // This worker joins through the next coordinator.
        self.spawn(3, 3001 + slot);

        let start = Instant::now();
        let mut number = first;
        while number < first + 2 || start.elapsed() < OUTAGE {
            let survivor = (slot + 1 + number as usize % 2) % 3;
            self.run_job(survivor, number);
            number += 1;
        }

        // The coordinator can answer only after it has caught up.
        self.spawn(slot, 0);
        self.run_job(slot, number);
    }

    /// Submits a job, and waits until it has been accepted and has run.
    fn run_job(&mut self, coordinator: usize, number: u64) {
        self.submit(coordinator, number);
        self.wait_until(|jobs| {
            let mut finished = jobs.accepted.intersection(&jobs.executed);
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
    let mut jobs = Jobs::start();

    for round in 0..kill_count {
        // The kill follows the round's first acknowledgement, while its other jobs are in flight.
        let first = 1 + 6 * round as u64;
        for number in first..first + 6 {
            jobs.submit(fastrand::usize(..3), number);
        }
        jobs.wait_until(|jobs| jobs.accepted.iter().any(|(_, number)| *number >= first));
        thread::sleep(Duration::from_millis(fastrand::u64(..20)));

        let slot = fastrand::usize(..5);
        jobs.kill(slot);
        jobs.spawn(slot, 1000 + round);

        let before = jobs.executed.len();
        jobs.wait_until(|jobs| {
            jobs.executed.len() > before || jobs.accepted.is_subset(&jobs.executed)
        });
    }

    // One of these outages hits the leader, unless an election intervenes.
    for slot in 0..3 {
        jobs.run_jobs_without(slot, 10_000 * (1 + slot as u64));
    }

    jobs.wait_until(|jobs| jobs.accepted.is_subset(&jobs.executed));
    let ids: BTreeSet<_> = jobs.executed.iter().map(|(job, _)| job).collect();
    assert_eq!(ids.len(), jobs.executed.len(), "two jobs have one id");
    println!(
        "{} jobs were accepted and ran, through {kill_count} kills and three outages",
        jobs.accepted.len()
    );
}
