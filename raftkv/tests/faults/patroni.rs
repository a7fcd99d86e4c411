//! Two Patroni nodes, each with PostgreSQL, on three servers. `cargo xtask etcd-clients` runs this test.
//!
//! Patroni uses the JSON gateway. Its leader key is attached to a lease, and changes through transactions.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use raftkv::etcd::api::RangeRequest;
use raftkv::etcd::api::kv_client::KvClient;
use serde_json::{Value, json};

use crate::cluster::free_port;
use crate::http::HttpClient;
use crate::process::{Process, in_directory};
use crate::servers::{Profile, SERVERS, Servers, System, TIMEOUT, name, others};

const LEADER_KEY: &str = "/service/test/leader";
/// The user and group id of `nobody`. PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;

#[test]
#[ignore = "needs Patroni and PostgreSQL: cargo xtask etcd-clients"]
fn on_raftkv() {
    in_directory(async |directory| run(System::Raftkv, directory).await);
}

#[test]
#[ignore = "needs Patroni, PostgreSQL and etcd: cargo xtask etcd-clients --etcd"]
fn on_etcd() {
    in_directory(async |directory| run(System::Etcd, directory).await);
}

async fn run(system: System, directory: &Path) -> Result<()> {
    let mut servers = Servers::start(system, Profile::Quick, directory).await?;
    let password = format!("{:032x}", fastrand::u128(..));
    let mut first = Node::start("first", &password, &servers, directory)?;
    first.wait_until_primary(&mut servers, 0).await?;
    println!("Patroni's first node has taken the leader key");
    let mut second = Node::start("second", &password, &servers, directory)?;
    second.wait_for(&mut servers, "/replica").await?;

    let leader = servers.leader().await.unwrap_or(0);
    servers.kill(leader);
    let request = json!({"leader": "first", "candidate": "second"});
    let survivor = others(leader)[0];
    let switch_over = async || {
        // An earlier attempt may have succeeded without a response.
        if second
            .api
            .text("GET", "/primary", &Value::Null)
            .await
            .is_err()
        {
            first.api.text("POST", "/switchover", &request).await?;
        }
        Ok(())
    };
    servers.until("Patroni switches over", switch_over).await?;
    second.wait_until_primary(&mut servers, survivor).await?;
    println!(
        "the first node has handed the key over to the second, after {} was killed",
        name(leader)
    );

    servers.spawn(leader)?;
    first.wait_for(&mut servers, "/replica").await?;
    second.process.signal("STOP");
    first.wait_until_primary(&mut servers, leader).await?;
    println!(
        "the first node has taken the key back, after the lease of the paused second node expired"
    );
    Ok(())
}

/// A Patroni process. Dropping it shuts down its PostgreSQL, which would survive a kill.
struct Node {
    name: &'static str,
    process: Process,
    api: HttpClient,
}

impl Node {
    fn start(
        name: &'static str,
        password: &str,
        servers: &Servers,
        directory: &Path,
    ) -> Result<Self> {
        let home = directory.join(name);
        let api_port = free_port();
        let [api, postgres] = [api_port, free_port()].map(|port| format!("127.0.0.1:{port}"));
        let hosts = Vec::from_iter(
            servers.all[..SERVERS]
                .iter()
                .map(|server| format!("127.0.0.1:{}", server.client)),
        );
        let user = |name: &str| json!({"username": name, "password": password});
        // JSON is valid YAML. The TTL is the shortest that Patroni accepts.
        let configuration = json!({
            "scope": "test",
            "name": name,
            "etcd3": {"hosts": hosts},
            "restapi": {"listen": api, "connect_address": api},
            "bootstrap": {"dcs": {"ttl": 20, "loop_wait": 1, "retry_timeout": 9}, "initdb": ["no-sync", {"locale": "C"}]},
            "watchdog": {"mode": "off"},
            "postgresql": {
                "listen": postgres,
                "connect_address": postgres,
                "data_dir": home.join("data"),
                "pgpass": home.join("pgpass"),
                "authentication": {"superuser": user("postgres"), "replication": user("replicator")},
                "parameters": {"unix_socket_directories": home, "fsync": "off"},
                "pg_hba": ["host all all 127.0.0.1/32 md5", "host replication all 127.0.0.1/32 md5"],
                "basebackup": {"checkpoint": "fast"},
            },
        });
        fs::create_dir(&home)?;
        fs::write(home.join("patroni.yml"), configuration.to_string())?;
        let mut command = Command::new("patroni");
        command
            .arg("patroni.yml")
            .current_dir(&home)
            .env("HOME", &home);
        let is_root = fs::metadata(&home)?.uid() == 0;
        if is_root {
            fs::set_permissions(directory, Permissions::from_mode(0o711))?;
            chown(&home, Some(NOBODY), Some(NOBODY))?;
            command.uid(NOBODY).gid(NOBODY);
        }
        let hint = if is_root {
            "Patroni and its Python must be readable by the user `nobody`"
        } else {
            "Patroni is needed"
        };
        let process = Process::spawn(&mut command, directory.join(format!("patroni-{name}.log")))
            .context(hint)?;
        Ok(Self {
            name,
            process,
            api: HttpClient::plain(api_port),
        })
    }

    /// Waits until one of Patroni's health checks succeeds.
    async fn wait_for(&mut self, servers: &mut Servers, check: &str) -> Result<()> {
        let goal = format!("{check} succeeds on Patroni's {} node", self.name);
        let attempt = async || match self.process.ensure_running() {
            Ok(()) => self
                .api
                .text("GET", check, &Value::Null)
                .await
                .map(|_| Ok(())),
            Err(exit) => Ok(Err(exit)),
        };
        servers.until(&goal, attempt).await?
    }

    /// Waits until this node runs the primary database, and checks on `server` that it holds the leader key.
    async fn wait_until_primary(&mut self, servers: &mut Servers, server: usize) -> Result<()> {
        self.wait_for(servers, "/primary").await?;
        let mut client = KvClient::new(servers.endpoints.channels[server].clone());
        let range = RangeRequest {
            key: LEADER_KEY.into(),
            ..RangeRequest::default()
        };
        let read = async || {
            client
                .range(range.clone())
                .await?
                .into_inner()
                .kvs
                .pop()
                .context("it does not exist")
        };
        let key = servers.until("the leader key is read", read).await?;
        ensure!(
            key.value == self.name && key.lease != 0,
            "the {} node is the primary, but the key is {key:?}",
            self.name
        );
        Ok(())
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.process.signal("CONT");
        self.process.signal("TERM");
        let start = Instant::now();
        while self.process.status().is_none() && start.elapsed() < TIMEOUT {
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}
