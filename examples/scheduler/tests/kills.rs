//! A cluster of operating-system processes, which are killed, upgraded or backed up while jobs arrive.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use mpcal_test_support::{
    Cluster, CommandExt, OutputExt, Releases, command, copy_directory, forward_lines,
};

const PROGRAM: &str = env!("CARGO_BIN_EXE_scheduler");

/// The shortest time for which a coordinator stays down, which is several election timeouts.
const OUTAGE: Duration = Duration::from_secs(2);

/// The scheduler's nodes, and the jobs that they have reported.
struct Jobs {
    /// Three coordinators, followed by the workers.
    cluster: Cluster,
    /// The executable of the nodes that start from now on.
    program: PathBuf,
    output: (Sender<String>, Receiver<String>),
    /// The ids of jobs, each with the number of its request.
    accepted: BTreeSet<(u64, u64)>,
    executed: BTreeSet<(u64, u64)>,
}

impl Jobs {
    fn start(program: PathBuf) -> Self {
        let mut jobs = Self::new(program);
        jobs.spawn_all();
        jobs
    }

    /// Writes the file of a cluster whose nodes are all down.
    fn new(program: PathBuf) -> Self {
        let cluster = Cluster::new(5);
        let mut file = include_str!("../cluster.toml").to_owned();
        for (port, address) in (7001..=7003).zip(&cluster.addresses) {
            file = file.replace(&format!("127.0.0.1:{port}"), &address.to_string());
        }
        fs::write(cluster.path("cluster.toml"), file).unwrap();

        Self {
            cluster,
            program,
            output: channel(),
            accepted: BTreeSet::new(),
            executed: BTreeSet::new(),
        }
    }

    fn spawn_all(&mut self) {
        (0..5).for_each(|slot| self.spawn(slot, 10 + slot));
    }

    /// Runs the program in the cluster's directory until it exits.
    fn run(&self, arguments: &str, backup: &Path) -> Output {
        let mut program = command(&self.program, arguments);
        program.arg(backup).run_in(self.cluster.path(""))
    }

    fn spawn(&mut self, slot: usize, worker_id: usize) {
        let coordinator = self.cluster.addresses[worker_id % 3];
        let arguments = match slot {
            0..3 => format!("--cluster cluster.toml --node c{}", slot + 1),
            _ if self.cluster.path("worker.toml").exists() => {
                format!("--join {coordinator} --id {worker_id} --cluster worker.toml")
            }
            _ => format!("--join {coordinator} --id {worker_id}"),
        };
        let mut node = command(&self.program, &arguments);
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

    /// Runs large jobs until Raft has taken its first snapshot, which it does after 8 MiB.
    fn run_jobs_until_snapshot(&mut self) {
        let padding = "x".repeat(3 << 20);
        for number in 1..=3 {
            let request = format!(r#"{{"payload": "{padding} {number}", "requestId": {number}}}"#);
            self.cluster.node(0).send(&request).unwrap();
            self.wait_until(|jobs| jobs.executed.iter().any(|(_, request)| *request == number));
        }
        mpcal_test_support::wait_until(Duration::from_secs(120), || self.has_snapshot());
    }

    fn has_snapshot(&self) -> bool {
        let files = fs::read_dir(self.cluster.path("data/c1.log.d/snapshots/default"));
        let mut files = files.into_iter().flatten().flatten();
        files.any(|file| file.file_name().to_string_lossy().parse::<u64>().is_ok())
    }

    /// Submits a job, and waits until it has been accepted and has run.
    fn run_job(&mut self, coordinator: usize, number: u64) {
        self.submit(coordinator, number);
        self.wait_until(|jobs| {
            let mut finished = jobs.accepted.intersection(&jobs.executed);
            finished.any(|(_, request)| *request == number)
        });
    }

    /// Waits until every accepted job has run, and checks that no id was used twice.
    fn finish(&mut self) {
        self.wait_until(|jobs| jobs.accepted.is_subset(&jobs.executed));
        self.assert_unique_ids();
    }

    fn assert_unique_ids(&self) {
        let ids: BTreeSet<_> = self.executed.iter().map(|(job, _)| job).collect();
        assert_eq!(ids.len(), self.executed.len(), "two jobs have one id");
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
            self.record(&line);
        }
    }

    /// Records the output that the nodes have printed so far.
    fn read_output(&mut self) {
        while let Ok(line) = self.output.1.try_recv() {
            self.record(&line);
        }
    }

    fn record(&mut self, line: &str) {
        if let ["ran", "job", job, .., number] = line.split(' ').collect::<Vec<_>>()[..] {
            self.executed
                .insert((job.parse().unwrap(), number.parse().unwrap()));
        } else {
            let reply: serde_json::Value = serde_json::from_str(line).unwrap();
            let [job, number] = ["job", "requestId"].map(|key| reply[key].as_u64().unwrap());
            self.accepted.insert((job, number));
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
    let mut jobs = Jobs::start(PROGRAM.into());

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

    jobs.finish();
    println!(
        "{} jobs were accepted and ran, through {kill_count} kills and three outages",
        jobs.accepted.len()
    );
}

#[test]
fn a_backup_under_load_has_every_accepted_job() {
    let is_nightly = std::env::var_os("MPCAL_NIGHTLY").is_some();
    let mut jobs = Jobs::start(PROGRAM.into());

    for round in 1..=if is_nightly { 15 } else { 1 } {
        if round == 15 {
            jobs.run_jobs_until_snapshot();
        }

        // The backup begins while some jobs wait for a worker, and others for their acceptance.
        let first = 1000 * round;
        (first..first + 60).for_each(|number| jobs.submit(number as usize % 3, number));
        let goal = jobs.accepted.len() + 20;
        jobs.wait_until(|jobs| jobs.accepted.len() >= goal);
        let accepted = jobs.accepted.clone();

        let mut copy = Jobs::new(PROGRAM.into());
        let backup = copy.cluster.path("backup");
        jobs.run("--cluster cluster.toml --backup", &backup)
            .assert_exit(0, "from `c1`, `c2`, `c3`\n");
        jobs.read_output();
        copy.run("--verify-backup", &backup)
            .assert_exit(0, "verified backup");

        let restore = "--cluster cluster.toml --restore";
        copy.run(restore, &backup).assert_success();
        copy.run(restore, &backup).assert_exit(1, "already has");
        assert_eq!(copy.has_snapshot(), round == 15);

        // Each job runs in the copy, unless it ran before the backup ended. No id gets a second meaning.
        copy.executed = &jobs.executed & &accepted;
        copy.spawn_all();
        (0..3).for_each(|slot| copy.run_job(slot, first + 100 + slot as u64));
        copy.wait_until(|copy| accepted.is_subset(&copy.executed));
        copy.assert_unique_ids();

        // The original has gone on beside its copy.
        jobs.run_job(0, first + 200);
    }
    jobs.finish();
}

#[test]
fn a_copy_of_the_data_of_stopped_nodes_is_a_backup() {
    let mut jobs = Jobs::start(PROGRAM.into());
    jobs.run_job(0, 1);
    (0..5).for_each(|slot| jobs.kill(slot));

    let [data, backup] = ["data", "backup"].map(|name| jobs.cluster.path(name));
    copy_directory(&data, &backup);
    fs::remove_dir_all(&data).unwrap();
    copy_directory(&backup, &data);

    jobs.spawn_all();
    jobs.run_job(1, 2);
    assert_eq!(jobs.accepted, [(1, 1), (2, 2)].into());
}

#[test]
#[ignore = "needs OLD_PROGRAMS: cargo xtask nightly upgrades"]
fn no_accepted_job_is_lost_in_an_upgrade_from_the_last_release() {
    let mut releases = Releases::find("scheduler", PROGRAM);
    let mut jobs = Jobs::new(releases.old.clone());

    let path = jobs.cluster.path("cluster.toml");
    let file = fs::read_to_string(&path).unwrap();

    jobs.spawn_all();
    jobs.program = releases.new.clone();

    // Each step begins with a backlog of accepted jobs, which only the replicated log remembers.
    let mut first = 0;
    let mut load = |jobs: &mut Jobs| {
        first += 10_000;
        jobs.run_job(0, first);
        let goal = jobs.accepted.len() + 30;
        (1..=30).for_each(|offset| jobs.submit(offset as usize % 3, first + offset));
        jobs.wait_until(|jobs| jobs.accepted.len() >= goal);

        (0..5).for_each(|slot| releases.observe(slot, jobs.cluster.node(slot).id()));
        first + 100
    };
    load(&mut jobs);

    // The model's hash may have changed. An old coordinator lacks the setting, so a worker that joins through it needs its own.
    let setting = "accept_other_versions = true\n";
    fs::write(&path, format!("{setting}{file}")).unwrap();
    fs::write(jobs.cluster.path("worker.toml"), setting).unwrap();

    // During each outage, a worker leaves and a new one joins. The worker in slot 4 is the last old node.
    for slot in 0..3 {
        let number = load(&mut jobs);
        jobs.run_jobs_without(slot, number);
    }

    // That worker alone runs jobs for the new coordinators, before and after its upgrade.
    jobs.kill(3);
    jobs.run_job(0, 1);
    jobs.kill(4);
    jobs.spawn(4, 14);
    jobs.run_job(0, 2);
    jobs.spawn(3, 15);
    load(&mut jobs);

    // Remove the setting, and recover from the files that both releases have written.
    fs::write(&path, file).unwrap();
    fs::remove_file(jobs.cluster.path("worker.toml")).unwrap();
    (0..5).for_each(|slot| jobs.kill(slot));
    (0..5).for_each(|slot| jobs.spawn(slot, 20 + slot));
    load(&mut jobs);

    jobs.finish();
    releases.assert_upgraded(5);
    println!("{} jobs were accepted and ran", jobs.accepted.len());
}
