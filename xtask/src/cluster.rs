//! Three servers of etcd or raftkv on this machine, which end when they are dropped.

use std::fmt::Write;
use std::fs::{self, File};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{bail, ensure, Context, Result};
use serde::Deserialize;
use serde_json::Value;

use crate::repository::{command, root};

const SERVERS: usize = 3;
/// How long servers may take until they answer.
const START: Duration = Duration::from_secs(30);
/// The leader is killed after this time, in the middle of a measurement that takes this many seconds.
const BEFORE_DEATH: Duration = Duration::from_secs(2);
const AROUND_DEATH: u32 = 8;
/// Where `utime` and `cutime` are in `/proc/PID/stat`, and their unit in microseconds.
const OWN_TIME: usize = 13;
const CHILDRENS_TIME: usize = 15;
const TICK: f64 = 10_000.0;

/// What is measured: servers, and the protocol that clients speak with them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum System {
    Etcd,
    /// raftkv, over the API of etcd.
    RaftkvAsEtcd,
    Raftkv,
}

/// Running servers.
pub struct Cluster {
    system: System,
    servers: Vec<Child>,
    /// Where clients reach each of them.
    endpoints: Vec<String>,
    /// Where they have their data, logs and configuration.
    directory: PathBuf,
}

/// What `raftkv bench --json` says, as far as it is used.
#[derive(Deserialize)]
pub struct Report {
    pub commands: f64,
    pub commands_per_second: f64,
    /// In microseconds.
    pub p99: f64,
    /// In milliseconds.
    pub longest_pause: f64,
}

impl System {
    pub fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::RaftkvAsEtcd => "raftkv as etcd",
            Self::Raftkv => "raftkv",
        }
    }

    /// What `raftkv bench` calls the protocol.
    fn protocol(self) -> &'static str {
        match self {
            Self::Etcd | Self::RaftkvAsEtcd => "etcd",
            Self::Raftkv => "raftkv",
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for server in &mut self.servers {
            let _ = server.kill();
            let _ = server.wait();
        }
        let _ = fs::remove_dir_all(&self.directory);
    }
}

impl Cluster {
    /// Starts servers without data, and waits until they answer.
    pub fn start(system: System) -> Result<Self> {
        // The same disk for both, which a directory for temporary files may not be on.
        let directory = root().join("target/compare-etcd");
        let _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory)?;
        let addresses = free_addresses(3 * SERVERS)?;
        let (peers, clients) = addresses.split_at(SERVERS);
        let (as_etcd, own) = clients.split_at(SERVERS);
        let commands = match system {
            System::Etcd => etcd(&directory, peers, as_etcd),
            System::RaftkvAsEtcd | System::Raftkv => raftkv(&directory, peers, own, as_etcd)?,
        };
        let endpoints = if system == System::Raftkv { own } else { as_etcd }.to_vec();
        let mut cluster = Self { system, servers: Vec::new(), endpoints, directory };
        for (number, mut command) in (1..).zip(commands) {
            let log = File::create(cluster.directory.join(format!("{number}.log")))?;
            command.stdout(log.try_clone()?).stderr(log);
            let program = command.get_program().to_owned();
            let server = command.spawn().with_context(|| format!("cannot run {}", program.display()))?;
            cluster.servers.push(server);
        }
        let started = Instant::now();
        while let Err(error) = cluster.bench("put", 1, "--commands 1 --keys 1") {
            ensure!(started.elapsed() < START, "it does not answer: {error:#}");
            sleep(Duration::from_millis(200));
        }
        Ok(cluster)
    }

    fn client(&self, mix: &str, clients: u32, more: &str) -> Command {
        let (protocol, endpoints) = (self.system.protocol(), self.endpoints.join(","));
        let arguments = format!(
            "bench --json --protocol {protocol} --endpoints {endpoints} --mix {mix} --clients {clients} {more}"
        );
        command(program(), &arguments)
    }

    /// Measures.
    pub fn bench(&self, mix: &str, clients: u32, more: &str) -> Result<Report> {
        report(&self.client(mix, clients, more).output()?)
    }

    /// The processor time that the servers have used so far, and the clients that have ended, in microseconds.
    pub fn processor_time(&self) -> Result<(f64, f64)> {
        let servers = self.servers.iter().map(|server| processor_time(&server.id().to_string(), OWN_TIME));
        Ok((servers.sum::<Result<f64>>()?, processor_time("self", CHILDRENS_TIME)?))
    }

    /// The memory that a server has, on average, in MiB.
    pub fn memory(&self) -> Result<f64> {
        let mut all = 0.0;
        for server in &self.servers {
            let status = fs::read_to_string(format!("/proc/{}/status", server.id())).context("this needs Linux")?;
            let resident = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next());
            all += resident.context("a server has ended")?.parse::<f64>()? / 1024.0;
        }
        Ok(all / SERVERS as f64)
    }

    /// Kills the leader while clients put; gives how long nothing was answered, in milliseconds.
    pub fn kill_leader(&mut self, clients: u32) -> Result<f64> {
        let leader = self.leader()?;
        let mut client = self.client("put", clients, &format!("--timeout 1 --duration {AROUND_DEATH}"));
        let client = client.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        sleep(BEFORE_DEATH);
        self.servers[leader].kill()?;
        Ok(report(&client.wait_with_output()?)?.longest_pause)
    }

    /// Which server leads.
    fn leader(&self) -> Result<usize> {
        let endpoints = format!("--endpoints {}", self.endpoints.join(","));
        let (mut status, leads): (_, fn(&Value) -> bool) = match self.system {
            System::Etcd | System::RaftkvAsEtcd => {
                let mut status = command("etcdctl", &format!("{endpoints} endpoint status --write-out json"));
                status.env("ETCDCTL_API", "3");
                (status, |server| server["Status"]["leader"] == server["Status"]["header"]["member_id"])
            }
            System::Raftkv => {
                let status = command(program(), &format!("status --json {endpoints}"));
                (status, |server| server["leader"] == server["server"])
            }
        };
        let output = status.output().context("cannot ask who leads")?;
        let servers: Vec<Value> = serde_json::from_slice(&output.stdout).context("cannot read who leads")?;
        servers.iter().position(leads).context("nobody leads")
    }
}

/// The time in user mode and in the kernel, which are two fields of a process's `stat`, in microseconds.
fn processor_time(process: &str, field: usize) -> Result<f64> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).context("this needs Linux")?;
    stat.split(' ').skip(field).take(2).map(|ticks| Ok(ticks.parse::<f64>()? * TICK)).sum()
}

fn program() -> PathBuf {
    root().join("target/dist/raftkv")
}

fn report(output: &std::process::Output) -> Result<Report> {
    if !output.status.success() {
        bail!("{}", String::from_utf8_lossy(&output.stderr).trim());
    }
    serde_json::from_slice(&output.stdout).context("cannot read what was measured")
}

/// Addresses that nobody listens on.
fn free_addresses(count: usize) -> Result<Vec<String>> {
    let listeners = (0..count).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>()?;
    listeners.iter().map(|listener| Ok(listener.local_addr()?.to_string())).collect()
}

fn etcd(directory: &Path, peers: &[String], clients: &[String]) -> Vec<Command> {
    let members = peers.iter().enumerate().map(|(at, peer)| format!("server-{at}=http://{peer}"));
    let members = members.collect::<Vec<_>>().join(",");
    let member = |(at, (peer, client)): (usize, (&String, &String))| {
        let mut etcd = command(
            "etcd",
            &format!(
                "--name server-{at} --initial-cluster {members} \
                 --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer} \
                 --listen-client-urls http://{client} --advertise-client-urls http://{client}"
            ),
        );
        etcd.arg("--data-dir").arg(directory.join(format!("server-{at}")));
        etcd
    };
    peers.iter().zip(clients).enumerate().map(member).collect()
}

fn raftkv(directory: &Path, peers: &[String], clients: &[String], etcd: &[String]) -> Result<Vec<Command>> {
    let mut document = "data = \"data\"\n".to_owned();
    for ((peer, client), etcd) in peers.iter().zip(clients).zip(etcd) {
        write!(document, "[[server]]\npeers = \"{peer}\"\nclients = \"{client}\"\netcd = \"{etcd}\"\n")?;
    }
    let config = directory.join("cluster.toml");
    fs::write(&config, document)?;
    let server = |id| {
        let mut server = command(program(), &format!("server --id {id}"));
        server.arg("--config").arg(&config);
        server
    };
    Ok((1..=SERVERS).map(server).collect())
}
