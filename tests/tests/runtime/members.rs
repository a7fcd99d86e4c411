//! A crash test of replicated variables, with three processes that each increment a replicated and a durable counter.
//!
//! The processes are killed at random. If one is killed, the others must continue. If all are killed, all must recover.
//! Each must recover every value that it has printed, and every increment checks that the two counters agree.
//!
//! `KILLS=200 cargo test -p mpcal-tests members::` kills more often. `SEED` selects the random choices.

use std::io::{BufRead, BufReader};
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{channel, Receiver};
use std::time::{Duration, Instant};

use mpcal_tests::tier::scale;

const LIMIT: Duration = Duration::from_secs(60);

struct Process {
    child: Child,
    /// The counter values that the process prints. The first is the recovered value.
    lines: Receiver<i64>,
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Process {
    /// Waits for the next value that the process prints.
    fn next(&mut self) -> i64 {
        match self.lines.recv_timeout(LIMIT) {
            Ok(number) => number,
            Err(_) => panic!(
                "the process printed no value; exit status: {:?}",
                self.child.try_wait()
            ),
        }
    }
}

struct Cluster {
    directory: tempfile::TempDir,
    addresses: Vec<SocketAddr>,
    processes: Vec<Option<Process>>,
    /// The last value that each process has printed.
    printed: [i64; 3],
}

impl Cluster {
    fn start() -> Self {
        // Find free ports by binding and releasing them. Another program is unlikely to take them before the processes
        // do.
        let listeners = [0; 3].map(|_| TcpListener::bind("127.0.0.1:0").expect("a port is free"));
        let addresses = listeners
            .iter()
            .map(|l| l.local_addr().expect("the listener has an address"))
            .collect();
        drop(listeners);
        let directory = tempfile::tempdir().expect("a directory can be made");
        let mut this = Self {
            directory,
            addresses,
            processes: vec![None, None, None],
            printed: [0; 3],
        };
        (0..3).for_each(|id| this.spawn(id));
        (0..3).for_each(|id| this.assert_recovered(id));
        this
    }

    fn spawn(&mut self, id: usize) {
        let file: PathBuf = self.directory.path().join(format!("{id}.wal"));
        let mut command = Command::new(env!("CARGO_BIN_EXE_member"));
        command
            .arg(id.to_string())
            .arg(file)
            .args(self.addresses.iter().map(ToString::to_string));
        let mut child = command
            .stdout(Stdio::piped())
            .spawn()
            .expect("the process starts");
        let output = BufReader::new(child.stdout.take().expect("the stream is piped"));
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            let numbers = output
                .lines()
                .map_while(Result::ok)
                .filter_map(|line| line.parse().ok());
            numbers
                .map_while(|number| sender.send(number).ok())
                .for_each(drop);
        });
        self.processes[id] = Some(Process { child, lines });
    }

    /// Asserts that process `id` recovered at least the last value it printed.
    fn assert_recovered(&mut self, id: usize) {
        let recovered = self.processes[id]
            .as_mut()
            .expect("the process was started")
            .next();
        assert!(
            recovered >= self.printed[id],
            "process {id} recovered {recovered}, but had printed {}",
            self.printed[id]
        );
        self.printed[id] = recovered;
    }

    /// Waits until process `id` has counted beyond any value that it may have printed before this call.
    fn assert_progress(&mut self, id: usize) {
        let process = self.processes[id].as_mut().expect("the process is running");
        let waiting: Vec<i64> = process.lines.try_iter().collect();
        let last = waiting.last().copied().unwrap_or(self.printed[id]);
        while self.printed[id] < last + 3 {
            let next = process.next();
            assert!(
                next > self.printed[id],
                "process {id} printed {next} after {}",
                self.printed[id]
            );
            self.printed[id] = next;
        }
    }

    fn kill(&mut self, id: usize) {
        let mut process = self.processes[id].take().expect("the process is running");
        process.child.kill().expect("the process can be killed");
        process.child.wait().expect("the process exits");
        // Collect every value that the process printed before it died.
        self.printed[id] = process.lines.iter().last().unwrap_or(self.printed[id]);
    }
}

fn env_number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

#[test]
fn replicated_variables_survive_single_and_total_crashes() {
    let kills = env_number("KILLS").unwrap_or(scale(4, 12));
    let seed = env_number("SEED").unwrap_or(1);
    let mut cluster = Cluster::start();
    let mut rng = fastrand::Rng::with_seed(seed);
    let mut longest = Duration::ZERO;
    for round in 0..kills {
        (0..3).for_each(|id| cluster.assert_progress(id));
        std::thread::sleep(Duration::from_millis(rng.u64(..32)));
        let id = rng.usize(..3);
        if round % 3 == 2 {
            (0..3).for_each(|id| cluster.kill(id));
            (0..3).for_each(|id| cluster.spawn(id));
            (0..3).for_each(|id| cluster.assert_recovered(id));
            continue;
        }
        cluster.kill(id);
        let killed = Instant::now();
        (0..3)
            .filter(|other| *other != id)
            .for_each(|other| cluster.assert_progress(other));
        longest = longest.max(killed.elapsed());
        cluster.spawn(id);
        cluster.assert_recovered(id);
    }
    (0..3).for_each(|id| cluster.assert_progress(id));
    println!(
        "killed {kills} times, SEED={seed}: counted to {:?}, longest failover {longest:?}",
        cluster.printed
    );
}
