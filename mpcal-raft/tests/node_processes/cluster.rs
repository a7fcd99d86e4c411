//! A cluster of the [program](crate::program) in a temporary directory: its file, its processes and their logs.
//!
//! A *seat* is the place of one process: a replica, or a node that has only one seat and so is not replicated.

use std::fs::{self, File};
use std::io::Write;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Output, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use mpcal_test_support::{CommandExt, Process, free_address};
use tempfile::TempDir;

use crate::clients::Connection;
use crate::program::{self, Version};
use crate::proxy::{Direction, Proxy};

pub(crate) const FRONT: &str = "front";
pub(crate) const STORE: &str = "store";

/// The time within which anything that is expected must happen, even on a busy machine.
const LIMIT: Duration = Duration::from_secs(40);

/// The time after which a request is given up, and may be repeated.
const ANSWER_LIMIT: Duration = Duration::from_secs(2);

const POLL_INTERVAL: Duration = Duration::from_millis(30);

/// The number of lines of each log that a failure prints.
const TAIL_LENGTH: usize = 25;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct SeatId(usize);

struct Seat {
    node: &'static str,
    address: SocketAddr,
    listen: SocketAddr,
    service: SocketAddr,
    proxy: Option<Proxy>,
    is_listed: bool,
    version: Version,
    /// The process, unless the test has stopped it.
    process: Option<Process>,
}

/// The way in which peers reach a seat.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Network {
    Direct,
    Proxied,
}

/// A cluster whose processes are killed when it is dropped. After a panic, it prints the logs and keeps its directory.
pub(crate) struct Cluster {
    seats: Vec<Seat>,
    directory: TempDir,
    network: Network,
    /// The part of the cluster file above the nodes.
    pub(crate) settings: String,
    pub(crate) has_secret: bool,
    pub(crate) created: Instant,
    /// The lines with which the report of a failure begins: the test's actions so far.
    pub(crate) actions: Vec<String>,
}

impl Cluster {
    /// Creates a cluster with these numbers of seats, and starts nothing.
    pub(crate) fn new(front_count: usize, store_count: usize, network: Network) -> Self {
        let mut cluster = Self {
            seats: Vec::new(),
            directory: tempfile::tempdir().unwrap(),
            network,
            settings: String::new(),
            has_secret: true,
            created: Instant::now(),
            actions: Vec::new(),
        };
        fs::write(cluster.path("secret"), "0123456789abcdef".repeat(4)).unwrap();
        for (node, count) in [(FRONT, front_count), (STORE, store_count)] {
            for _ in 0..count {
                cluster.add_seat(node);
            }
        }
        cluster
    }

    pub(crate) fn add_seat(&mut self, node: &'static str) -> SeatId {
        let address = free_address();
        let listen = match self.network {
            Network::Direct => address,
            Network::Proxied => free_address(),
        };
        self.seats.push(Seat {
            node,
            address,
            listen,
            service: free_address(),
            proxy: (listen != address).then(|| Proxy::start(address, listen)),
            is_listed: true,
            version: Version::Old,
            process: None,
        });
        SeatId(self.seats.len() - 1)
    }

    /// Leaves `seat` out of further cluster files, which renumbers the later replicas.
    pub(crate) fn delist(&mut self, seat: SeatId) {
        self.seats[seat.0].is_listed = false;
    }

    pub(crate) fn seats(&self, node: &str) -> Vec<SeatId> {
        let seats = self.seats.iter().enumerate();
        let listed = seats.filter(|(_, seat)| seat.node == node && seat.is_listed);
        listed.map(|(index, _)| SeatId(index)).collect()
    }

    pub(crate) fn all_seats(&self) -> Vec<SeatId> {
        [self.seats(FRONT), self.seats(STORE)].concat()
    }

    /// Returns the argument of `--node` for a listed seat.
    pub(crate) fn name(&self, seat: SeatId) -> String {
        let node = self.seats[seat.0].node;
        let seats = self.seats(node);
        let position = seats.iter().position(|it| *it == seat).unwrap();
        match seats.len() {
            1 => node.to_owned(),
            _ => format!("{node}.{}", position + 1),
        }
    }

    pub(crate) fn address(&self, seat: SeatId) -> SocketAddr {
        self.seats[seat.0].address
    }

    pub(crate) fn service(&self, seat: SeatId) -> SocketAddr {
        self.seats[seat.0].service
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(crate) fn write_file(&self) {
        let mut text = self.settings.clone();
        if self.has_secret {
            text += "[mailboxes]\nsecret_file = 'secret'\n";
        }
        for node in [FRONT, STORE] {
            let keys = |id: &SeatId| {
                let seat = &self.seats[id.0];
                [
                    format!("address = '{}'", seat.address),
                    format!("listen = '{}'", seat.listen),
                    format!("settings.service = '{}'", seat.service),
                ]
            };

            text += &format!("\n[[node]]\nname = '{node}'\nprocesses = ['{node}']\n");
            text += &match &self.seats(node)[..] {
                [only] => keys(only).join("\n") + "\n",
                replicas => {
                    let entry = |seat| format!("  {{ {} }},\n", keys(seat).join(", "));
                    format!(
                        "replicas = [\n{}]\n",
                        String::from_iter(replicas.iter().map(entry))
                    )
                }
            };
        }
        fs::write(self.path("cluster.toml"), text).unwrap();
    }

    /// Runs a command of the program to its end, such as `--status`.
    pub(crate) fn run(&self, arguments: &str) -> Output {
        program::command(Version::Old)
            .args(["--cluster", "cluster.toml"])
            .args(arguments.split_whitespace())
            .run_in(self.directory.path())
    }

    /// Writes the cluster file, and starts all seats.
    pub(crate) fn start_all(&mut self) {
        self.write_file();
        for seat in self.all_seats() {
            self.start(seat);
        }
    }

    pub(crate) fn start(&mut self, seat: SeatId) {
        self.start_with(seat, &[]);
    }

    pub(crate) fn start_with(&mut self, seat: SeatId, flags: &[&str]) {
        let name = self.name(seat);
        let version = self.seats[seat.0].version;
        self.record(seat, &format!("start {name} {flags:?}, {version:?}"));

        let process = program::command(version)
            .args(["--cluster", "cluster.toml", "--node", &name])
            .args(flags)
            .current_dir(self.directory.path())
            .env("NO_COLOR", "1")
            .stdin(Stdio::piped())
            .stdout(self.open_log(seat))
            .stderr(self.open_log(seat))
            .start();
        self.seats[seat.0].process = Some(process);
    }

    /// Sends a signal, such as `STOP`.
    pub(crate) fn signal(&mut self, seat: SeatId, name: &str) {
        self.assert_running();
        self.record(seat, &format!("SIG{name}"));
        self.seats[seat.0].process.as_ref().unwrap().signal(name);
    }

    pub(crate) fn kill(&mut self, seat: SeatId) {
        self.assert_running();
        self.record(seat, "SIGKILL");
        self.seats[seat.0].process = None;
    }

    /// Shuts a seat down gracefully.
    pub(crate) fn stop(&mut self, seat: SeatId) {
        // A process that answers has installed its signal handlers.
        self.answer(seat, "leads");
        self.signal(seat, "TERM");
        self.await_exit(seat);
    }

    /// Asserts that the process of `seat` exits with 0.
    pub(crate) fn await_exit(&mut self, seat: SeatId) {
        let mut process = self.seats[seat.0].process.take().unwrap();
        let status = process.wait_within(LIMIT);
        assert!(
            status.is_some_and(|status| status.success()),
            "{} should exit with 0, but has the status {status:?}",
            self.seats[seat.0].title()
        );
    }

    pub(crate) fn upgrade(&mut self, seat: SeatId) {
        self.stop(seat);
        self.seats[seat.0].version = Version::New;
        self.start(seat);
    }

    /// Kills a replica, and deletes its files.
    pub(crate) fn wipe(&mut self, seat: SeatId) {
        self.kill(seat);
        self.record(seat, "wipe");
        let directory = self.path("data").join(self.seats[seat.0].title());
        fs::remove_dir_all(directory).unwrap();
    }

    pub(crate) fn stall(&mut self, seat: SeatId, direction: Option<Direction>) {
        self.record(seat, &format!("stall {direction:?}"));
        self.seats[seat.0].proxy.as_ref().unwrap().stall(direction);
    }

    /// Sends `request` once, and returns the answer unless that fails or is late.
    pub(crate) fn ask(&self, seat: SeatId, request: &str) -> Option<String> {
        let connection = Connection::open(self.service(seat), ANSWER_LIMIT);
        connection.ok()?.ask(request)
    }

    /// Repeats `request` until there is an answer.
    pub(crate) fn answer(&mut self, seat: SeatId, request: &str) -> String {
        let goal = format!("{} answers `{request}`", self.seats[seat.0].title());
        self.wait_for(&goal, |cluster| cluster.ask(seat, request))
    }

    /// Waits until a replica of `node` believes that it leads.
    pub(crate) fn leader(&mut self, node: &str) -> SeatId {
        self.wait_for(&format!("`{node}` has a leader"), |cluster| {
            let mut seats = cluster.seats(node).into_iter();
            seats.find(|seat| cluster.affirms(*seat, "leads"))
        })
    }

    /// Waits until all listed replicas have the data and vote.
    pub(crate) fn await_voters(&mut self) {
        self.wait_for("all replicas vote", |cluster| {
            let mut seats = cluster.all_seats().into_iter();
            seats
                .all(|seat| cluster.affirms(seat, "settled"))
                .then_some(())
        });
    }

    fn affirms(&self, seat: SeatId, question: &str) -> bool {
        self.ask(seat, question).as_deref() == Some("true")
    }

    /// Repeats `attempt` until it returns a value. Panics with `goal` if that takes too long, or if a process exits.
    pub(crate) fn wait_for<T>(
        &mut self,
        goal: &str,
        mut attempt: impl FnMut(&Self) -> Option<T>,
    ) -> T {
        let start = Instant::now();
        loop {
            self.assert_running();
            if let Some(found) = attempt(self) {
                return found;
            }

            assert!(
                start.elapsed() < LIMIT,
                "gave up waiting until {goal}; the status is:\n{}",
                mpcal_test_support::text(&self.run("--status"))
            );
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Asserts that no listed process has exited unasked.
    pub(crate) fn assert_running(&mut self) {
        for seat in self.seats.iter_mut().filter(|seat| seat.is_listed) {
            let process = seat.process.as_mut();
            if let Some(status) = process.and_then(|it| it.try_wait().unwrap()) {
                panic!("{} has exited unasked, with {status}", seat.title());
            }
        }
    }

    fn log_path(&self, seat: &Seat) -> PathBuf {
        self.path(&format!("{}.log", seat.title()))
    }

    fn open_log(&self, seat: SeatId) -> File {
        let path = self.log_path(&self.seats[seat.0]);
        File::options()
            .create(true)
            .append(true)
            .open(path)
            .unwrap()
    }

    /// Notes an action for the failure message, and in the log of `seat`.
    fn record(&mut self, seat: SeatId, action: &str) {
        let title = self.seats[seat.0].title();
        let line = format!("-- at {:.3?}, {title}: {action}\n", self.created.elapsed());
        self.open_log(seat).write_all(line.as_bytes()).unwrap();
        self.actions.push(line);
    }
}

impl Seat {
    /// Returns a name that never changes. It is also that of a replica's directory.
    fn title(&self) -> String {
        format!(
            "{}@{}_{}",
            self.node,
            self.address.ip(),
            self.address.port()
        )
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if !thread::panicking() {
            return;
        }

        let mut report = self.actions.concat();
        for seat in &self.seats {
            let path = self.log_path(seat);
            let log = fs::read_to_string(&path).unwrap_or_default();
            let lines: Vec<_> = log.lines().collect();
            let tail = lines[lines.len().saturating_sub(TAIL_LENGTH)..].join("\n");
            report += &format!("== the end of {}\n{tail}\n", path.display());
        }
        eprintln!("{report}");
        self.directory.disable_cleanup(true);
    }
}
