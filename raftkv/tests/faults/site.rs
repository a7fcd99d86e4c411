//! The random [operator](crate::raft_operator), with servers in processes of their own, which are stopped with SIGKILL.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::maintenance_client::MaintenanceClient;
use raftkv::etcd::api::{PutRequest, RangeRequest, SnapshotRequest};
use tokio::time::sleep;
use tonic::transport::Channel;

use crate::cluster::{free_port, raftkv};
use crate::process::{Process, in_directory};
use crate::raft_operator::{self, Roster, SLOT_COUNT, Site, Slot};

const BACKUP: &str = "backup.db";
const POLL_INTERVAL: Duration = Duration::from_millis(20);

struct Processes {
    directory: PathBuf,
    peer_urls: [String; SLOT_COUNT],
    client_urls: [String; SLOT_COUNT],
    servers: Mutex<BTreeMap<Slot, Process>>,
}

impl Processes {
    /// Returns a command that concerns the member `id` of the cluster at the addresses in `roster`.
    fn command(&self, arguments: &[&str], id: usize, directory: &str, roster: &[Slot]) -> Command {
        let member = |(id, slot): (usize, &Slot)| format!("node{id}={}", self.peer_urls[slot - 1]);
        let members: Vec<_> = (1..).zip(roster).map(member).collect();

        let mut command = Command::new(fs::canonicalize(raftkv()).unwrap());
        command.current_dir(&self.directory).args(arguments).args([
            format!("--name=node{id}"),
            format!("--data-dir={directory}"),
            format!("--initial-cluster={}", members.join(",")),
            format!(
                "--initial-advertise-peer-urls={}",
                self.peer_urls[roster[id - 1] - 1]
            ),
        ]);
        command
    }

    /// Starts a server, and waits until it listens for clients or has exited.
    async fn spawn(&self, id: usize, directory: &str, roster: &[Slot]) {
        let slot = roster[id - 1];
        let mut command = self.command(&["server"], id, directory, roster);
        command.args([
            format!("--listen-peer-urls={}", self.peer_urls[slot - 1]),
            format!("--listen-client-urls={}", self.client_urls[slot - 1]),
            format!("--advertise-client-urls={}", self.client_urls[slot - 1]),
            format!("--election-timeout={}", Self::ELECTION_TIMEOUT.as_millis()),
        ]);
        command.args(["--heartbeat-interval=50", "--snapshot-count=4"]);

        let log = self.directory.join(format!("slot-{slot}.log"));
        let server = Process::spawn(&mut command, log).unwrap();
        self.servers.lock().insert(slot, server);
        while self.is_running(slot) && self.connect(slot).await.is_none() {
            sleep(POLL_INTERVAL).await;
        }
    }

    fn is_running(&self, slot: Slot) -> bool {
        self.servers
            .lock()
            .get_mut(&slot)
            .unwrap()
            .status()
            .is_none()
    }

    async fn connect(&self, slot: Slot) -> Option<Channel> {
        let endpoint = Channel::from_shared(self.client_urls[slot - 1].clone()).unwrap();
        endpoint.connect().await.ok()
    }

    async fn download_backup(&self, slot: Slot) -> Option<Vec<u8>> {
        let mut client = MaintenanceClient::new(self.connect(slot).await?);
        let mut chunks = client.snapshot(SnapshotRequest {}).await.ok()?.into_inner();

        let mut backup = Vec::new();
        while let Some(chunk) = chunks.message().await.ok()? {
            backup.extend(chunk.blob);
        }
        Some(backup)
    }
}

impl Site for Processes {
    const ELECTION_TIMEOUT: Duration = Duration::from_millis(400);

    async fn start(&self, id: usize, directory: &str, roster: Roster) {
        self.spawn(id, directory, &roster).await;
    }

    async fn stop(&self, slot: Slot) {
        self.servers.lock().remove(&slot);
    }

    async fn write(&self, slot: Slot, key: &str) -> bool {
        let Some(channel) = self.connect(slot).await else {
            return false;
        };
        let request = PutRequest {
            key: key.to_owned().into(),
            ..PutRequest::default()
        };
        KvClient::new(channel).put(request).await.is_ok()
    }

    async fn read(&self, slot: Slot) -> Option<BTreeSet<String>> {
        let request = RangeRequest {
            key: vec![0].into(),
            range_end: vec![0].into(),
            ..RangeRequest::default()
        };
        let response = KvClient::new(self.connect(slot).await?)
            .range(request)
            .await;

        let pairs = response.ok()?.into_inner().kvs;
        let keys = pairs
            .iter()
            .map(|pair| String::from_utf8_lossy(&pair.key).into_owned());
        Some(keys.collect())
    }

    async fn copy(&self, from: &str, to: &str) {
        let mut cp = Command::new("cp");
        let status = cp
            .args(["-a", from, to])
            .current_dir(&self.directory)
            .status();
        assert!(status.unwrap().success());
    }

    async fn back_up(&self, slot: Slot) -> bool {
        let backup = self.download_backup(slot).await;
        backup.is_some_and(|bytes| fs::write(self.directory.join(BACKUP), bytes).is_ok())
    }

    async fn restore(&self, directory: &str, slot: Slot) {
        let mut restore = self.command(&["snapshot", "restore", BACKUP], 1, directory, &[slot]);
        let output = restore.output().unwrap();
        assert!(output.status.success(), "{output:?}");

        self.spawn(1, directory, &[slot]).await;
    }

    async fn unlink(&self, directory: &str, slot: Slot) {
        let [path, aside] = [directory, "aside"].map(|name| self.directory.join(name));
        fs::rename(&path, &aside).unwrap();

        let deadline = Instant::now() + Duration::from_secs(10);
        while self.is_running(slot) {
            assert!(
                Instant::now() < deadline,
                "the server runs without its directory"
            );
            sleep(POLL_INTERVAL).await;
        }
        fs::rename(aside, path).unwrap();
    }
}

#[test]
fn servers_in_processes_lose_no_write_to_an_operator() {
    // The schedule of seed 0 would add a minute to CI.
    for seed in raft_operator::seeds(10) {
        in_directory(async |directory| {
            let urls = || [(); SLOT_COUNT].map(|()| format!("http://127.0.0.1:{}", free_port()));
            let site = Processes {
                directory: directory.to_owned(),
                peer_urls: urls(),
                client_urls: urls(),
                servers: Mutex::default(),
            };
            raft_operator::run(site, seed + 1).await;
            Ok(())
        });
    }
}
