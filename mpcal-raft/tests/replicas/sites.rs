//! The random [operator](crate::raft_operator), with replicas in the simulator and in processes of their own.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mpcal_raft::{Config, Error, Node, Replica};
use parking_lot::Mutex;

use crate::cluster::Journal;
use crate::machine::simulate_seeds;
use crate::raft_operator::{self, Roster, Site, Slot};

const BACKUP: &str = "backup";

/// Returns the configuration of the member `id` in a cluster with the given addresses.
fn config<S: Site>(id: usize, directory: &str, addresses: &[String]) -> Config {
    Config::member(id as u64, directory, (1..).zip(addresses))
        .election_timeout(S::ELECTION_TIMEOUT)
        .request_timeout(10 * S::ELECTION_TIMEOUT)
}

async fn lines(replica: &Replica<Journal>) -> Option<BTreeSet<String>> {
    let read = replica.read(|journal| journal.0.iter().cloned().collect());
    read.await.ok()
}

/// Replicas that share one simulated machine.
#[derive(Default)]
struct Simulated(Mutex<BTreeMap<Slot, Replica<Journal>>>);

impl Simulated {
    fn address(slot: Slot) -> String {
        crate::operation::address(slot as u64)
    }

    fn replica(&self, slot: Slot) -> Option<Replica<Journal>> {
        self.0.lock().get(&slot).cloned()
    }
}

impl Site for Simulated {
    const ELECTION_TIMEOUT: Duration = crate::operation::ELECTION_TIMEOUT;

    async fn start(&self, id: usize, directory: &str, roster: Roster) {
        let config = config::<Self>(id, directory, &roster.map(Self::address));
        if let Ok(replica) = Replica::start(config).await {
            self.0.lock().insert(roster[id - 1], replica);
        }
    }

    async fn stop(&self, slot: Slot) {
        let replica = self.0.lock().remove(&slot);
        crate::cluster::stop(replica).await;
    }

    async fn write(&self, slot: Slot, key: &str) -> bool {
        let Some(replica) = self.replica(slot) else {
            return false;
        };
        replica.propose(key.to_owned()).await.is_ok()
    }

    async fn read(&self, slot: Slot) -> Option<BTreeSet<String>> {
        lines(&self.replica(slot)?).await
    }

    async fn copy(&self, from: &str, to: &str) {
        crate::mistakes::copy(from, to);

        let [from, to] = [from, to].map(|directory| format!("{directory}/snapshots/default"));
        if mpcal_runtime::host::disk().names(from.as_ref()).is_ok() {
            crate::mistakes::copy(&from, &to);
        }
    }

    async fn back_up(&self, slot: Slot) -> bool {
        self.replica(slot).unwrap().backup(BACKUP).await.is_ok()
    }

    async fn restore(&self, directory: &str, slot: Slot) {
        let config = || config::<Self>(1, directory, &[Self::address(slot)]);
        let restored = Node::restore::<Journal>(config(), "default", BACKUP);
        restored.await.unwrap();

        let replica = Replica::start(config()).await.unwrap();
        self.0.lock().insert(slot, replica);
    }
}

#[test]
fn simulated_replicas_lose_no_line_to_an_operator() {
    simulate_seeds(raft_operator::seeds(100), |seed| async move {
        raft_operator::run(Simulated::default(), seed).await;
        Ok::<_, Error>(())
    });
}

#[cfg(target_os = "linux")]
mod processes {
    use std::process::{Command, Stdio};
    use std::{env, fs};

    use mpcal_test_support::{Process, free_address};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::raft_operator::SLOT_COUNT;

    /// The variable that turns the test into a node. It holds the arguments of [`serve`].
    const NODE: &str = "RAFT_TEST_NODE";

    /// Replicas in child processes, which are stopped with SIGKILL. Each takes requests at a port of its own.
    struct Processes {
        data: tempfile::TempDir,
        peer_addresses: [String; SLOT_COUNT],
        client_addresses: [String; SLOT_COUNT],
        children: Mutex<BTreeMap<Slot, Process>>,
    }

    impl Processes {
        fn new() -> Self {
            let addresses = || [(); SLOT_COUNT].map(|()| free_address().to_string());
            Self {
                data: tempfile::tempdir().unwrap(),
                peer_addresses: addresses(),
                client_addresses: addresses(),
                children: Mutex::default(),
            }
        }

        /// Starts a node, and waits until it listens for requests or has exited.
        async fn spawn(&self, id: usize, directory: &str, roster: &[Slot]) {
            let slot = roster[id - 1];
            let mut arguments = format!("{id} {directory} {}", self.client_addresses[slot - 1]);
            for peer in roster {
                arguments += &format!(" {}", self.peer_addresses[peer - 1]);
            }

            let mut command = Command::new(env::current_exe().unwrap());
            command
                .arg("replicas_in_processes_lose_no_line_to_an_operator")
                .env(NODE, arguments)
                .current_dir(&self.data)
                .stdout(Stdio::null());
            let child = Process::spawn(&mut command).unwrap();
            self.children.lock().insert(slot, child);

            while self.is_running(slot) && self.request(slot, "ping").await.is_none() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        }

        fn is_running(&self, slot: Slot) -> bool {
            let status = self.children.lock().get_mut(&slot).unwrap().try_wait();
            status.unwrap().is_none()
        }

        async fn request(&self, slot: Slot, request: &str) -> Option<String> {
            let connected = TcpStream::connect(&self.client_addresses[slot - 1]).await;
            let mut stream = connected.ok()?;
            stream.write_all(request.as_bytes()).await.ok()?;
            stream.shutdown().await.ok()?;

            let mut response = String::new();
            stream.read_to_string(&mut response).await.ok()?;
            response.strip_suffix('.').map(str::to_owned)
        }
    }

    impl Site for Processes {
        const ELECTION_TIMEOUT: Duration = Duration::from_millis(400);

        async fn start(&self, id: usize, directory: &str, roster: Roster) {
            self.spawn(id, directory, &roster).await;
        }

        async fn stop(&self, slot: Slot) {
            self.children.lock().remove(&slot);
        }

        async fn write(&self, slot: Slot, key: &str) -> bool {
            self.request(slot, key).await.is_some()
        }

        async fn read(&self, slot: Slot) -> Option<BTreeSet<String>> {
            let response = self.request(slot, "read").await?;
            Some(response.split_whitespace().map(str::to_owned).collect())
        }

        async fn copy(&self, from: &str, to: &str) {
            let mut cp = Command::new("cp");
            let status = cp.args(["-a", from, to]).current_dir(&self.data).status();
            assert!(status.unwrap().success());
        }

        async fn back_up(&self, slot: Slot) -> bool {
            self.request(slot, BACKUP).await.is_some()
        }

        async fn restore(&self, directory: &str, slot: Slot) {
            let [path, backup] = [directory, BACKUP].map(|name| self.data.path().join(name));
            let address = &self.peer_addresses[slot - 1..slot];
            let config = config::<Self>(1, path.to_str().unwrap(), address);
            let restored = Node::restore::<Journal>(config, "default", backup);
            restored.await.unwrap();

            self.spawn(1, directory, &[slot]).await;
        }

        async fn unlink(&self, directory: &str, slot: Slot) {
            let [path, aside] = [directory, "aside"].map(|name| self.data.path().join(name));
            fs::rename(&path, &aside).unwrap();

            let mut child = self.children.lock().remove(&slot).unwrap();
            let status = child.wait_within(Duration::from_secs(10));
            assert!(status.is_some(), "the node runs without its directory");

            let _ = fs::remove_dir_all(&path);
            fs::rename(aside, path).unwrap();
        }
    }

    /// Runs a node until it stops. `arguments` has its id, its directory, its port for requests, and the founders.
    async fn serve(arguments: &str) -> Option<()> {
        let words: Vec<_> = arguments.split(' ').map(str::to_owned).collect();
        let config = config::<Processes>(words[0].parse().unwrap(), &words[1], &words[3..]);
        let replica = Replica::<Journal>::start(config).await.ok()?;
        let listener = TcpListener::bind(&words[2]).await.unwrap();

        loop {
            tokio::select! {
                _ = replica.stopped() => return None,
                Ok((stream, _)) = listener.accept() => tokio::spawn(answer(replica.clone(), stream)),
            };
        }
    }

    /// Answers one request. The response ends with a full stop if the request has succeeded.
    async fn answer(replica: Replica<Journal>, mut stream: TcpStream) -> Option<()> {
        let mut request = String::new();
        stream.read_to_string(&mut request).await.ok()?;

        let mut words = BTreeSet::new();
        match request.as_str() {
            "ping" => {}
            "read" => words = lines(&replica).await?,
            BACKUP => replica.backup(BACKUP).await.ok()?,
            _ => _ = replica.propose(request).await.ok()?,
        }

        let response = Vec::from_iter(words).join(" ") + ".";
        stream.write_all(response.as_bytes()).await.ok()
    }

    #[tokio::test]
    async fn replicas_in_processes_lose_no_line_to_an_operator() {
        if let Ok(arguments) = env::var(NODE) {
            serve(&arguments).await;
            std::process::exit(1);
        }

        // The schedule of seed 0 would add a minute to CI.
        for seed in raft_operator::seeds(10) {
            raft_operator::run(Processes::new(), seed + 1).await;
        }
    }
}
