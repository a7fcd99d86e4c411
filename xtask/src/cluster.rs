//! A local three-server cluster of etcd or raftkv, for benchmarks. Dropping the cluster kills its servers.

use std::fmt::Write;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use mpcal_test_support::free_address;
use serde::Deserialize;
use serde_json::Value;

use crate::repository::{command, root};

const SERVERS: usize = 3;
/// The time that a new cluster may take to answer its first request.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(30);
/// The time that a server may take to exit after `SIGTERM`.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(30);
/// The time from the start of the failover benchmark until the leader is killed.
const KILL_DELAY: Duration = Duration::from_secs(2);
/// The duration of the failover benchmark, in seconds.
const FAILOVER_SECONDS: u32 = 8;
/// The index of `utime`, the user time, among the fields of `/proc/PID/stat`. The kernel time follows it.
const UTIME_FIELD: usize = 13;
/// The length of a clock tick, the unit of CPU times in `/proc/PID/stat`, in microseconds.
const TICK_MICROS: f64 = 10_000.0;

/// A system under test: a server implementation and the protocol that its clients use.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum System {
    Etcd,
    /// raftkv, accessed through the etcd API.
    RaftkvAsEtcd,
    Raftkv,
}

/// The servers to which the clients connect.
#[derive(Clone, Copy)]
pub(crate) enum Placement {
    Leader,
    /// All servers, with equally many clients each.
    Spread,
}

/// A running cluster of server processes.
pub(crate) struct Cluster {
    system: System,
    /// The raftkv binary, which is also the client.
    program: PathBuf,
    servers: mpcal_test_support::Cluster,
    /// The client address of each server.
    endpoints: Vec<String>,
}

/// The fields of the output of `raftkv bench --json` that the comparison uses.
#[derive(Deserialize)]
pub(crate) struct Report {
    pub commands: f64,
    pub commands_per_second: f64,
    /// The 99th percentile of the latency, in microseconds.
    pub p99: f64,
    /// The longest interval without a response, in milliseconds.
    pub longest_pause: f64,
}

impl System {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::RaftkvAsEtcd => "raftkv as etcd",
            Self::Raftkv => "raftkv",
        }
    }

    /// Returns the value for the `--protocol` option of `raftkv bench`.
    fn protocol(self) -> &'static str {
        match self {
            Self::Etcd | Self::RaftkvAsEtcd => "etcd",
            Self::Raftkv => "raftkv",
        }
    }
}

impl Cluster {
    /// Starts the servers with empty data directories, and waits until the cluster answers a request. `program`
    /// is the raftkv binary.
    pub(crate) fn start(system: System, program: &Path) -> Result<Self> {
        // Use `target`, so that both systems write to the same disk. The temporary directory may be on another device.
        let mut servers =
            mpcal_test_support::Cluster::below(root().join("target/compare-etcd"), SERVERS);
        let directory = servers.path("");
        let peers = &servers.addresses;
        let as_etcd = &[(); SERVERS].map(|()| free_address());
        let native = &[(); SERVERS].map(|()| free_address());
        let commands = match system {
            System::Etcd => etcd(&directory, peers, as_etcd),
            System::RaftkvAsEtcd | System::Raftkv => {
                raftkv(program, &directory, peers, native, as_etcd)?
            }
        };

        for (node, mut command) in commands.into_iter().enumerate() {
            let log = File::create(servers.path(&format!("{}.log", node + 1)))?;
            servers.start(node, command.stdout(log.try_clone()?).stderr(log));
        }

        let endpoints = match system {
            System::Etcd | System::RaftkvAsEtcd => as_etcd,
            System::Raftkv => native,
        };
        let cluster = Self {
            system,
            program: program.to_owned(),
            servers,
            endpoints: endpoints.iter().map(ToString::to_string).collect(),
        };
        let started = Instant::now();
        while let Err(error) = cluster.bench(Placement::Spread, "--clients 1 --commands 1 --keys 1")
        {
            ensure!(
                started.elapsed() < STARTUP_TIMEOUT,
                "{} did not answer within {STARTUP_TIMEOUT:?}: {error:#}",
                system.name()
            );
            sleep(Duration::from_millis(200));
        }
        Ok(cluster)
    }

    /// Stops the servers with `SIGTERM`, and waits until they have exited.
    pub(crate) fn shut_down(mut self) -> Result<()> {
        for number in 1..=SERVERS {
            let server = self.servers.node(number - 1);
            server.signal("TERM");
            let status = server.wait_within(SHUTDOWN_TIMEOUT);
            if !status.is_some_and(|status| status.success()) {
                let log = fs::read_to_string(self.servers.path(&format!("{number}.log")))?;
                bail!(
                    "server {number} did not shut down cleanly within {SHUTDOWN_TIMEOUT:?}; its log is:\n{log}"
                );
            }
        }
        Ok(())
    }

    fn client(&self, placement: Placement, options: &str) -> Result<Command> {
        let endpoints = match placement {
            Placement::Leader => self.endpoints[self.leader()?].clone(),
            Placement::Spread => self.endpoints.join(","),
        };
        let protocol = self.system.protocol();
        Ok(command(
            &self.program,
            &format!("bench --json --protocol {protocol} --endpoints {endpoints} {options}"),
        ))
    }

    /// Runs `raftkv bench` against the cluster and returns its report.
    pub(crate) fn bench(&self, placement: Placement, options: &str) -> Result<Report> {
        report(&self.client(placement, options)?.output()?)
    }

    /// Returns the CPU time that the servers have used so far, in microseconds.
    pub(crate) fn cpu_time(&self) -> Result<f64> {
        let servers = self.servers.nodes.iter().flatten();
        servers.map(|server| cpu_time(server.id())).sum()
    }

    /// Returns the mean resident memory of the servers, in MiB.
    pub(crate) fn memory(&self) -> Result<f64> {
        let mut total = 0.0;
        for server in self.servers.nodes.iter().flatten() {
            let status = fs::read_to_string(format!("/proc/{}/status", server.id()))
                .context("measuring memory requires Linux's /proc")?;
            let resident = status
                .lines()
                .find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next());
            total += resident
                .context("cannot measure memory: a server has exited")?
                .parse::<f64>()?
                / 1024.0;
        }
        Ok(total / SERVERS as f64)
    }

    /// Kills the leader during a load of puts. Returns the longest interval without a response, in milliseconds.
    pub(crate) fn kill_leader(&mut self, clients: u32) -> Result<f64> {
        let leader = self.leader()?;
        let options = format!("--clients {clients} --timeout 1 --duration {FAILOVER_SECONDS}");
        let mut client = self.client(Placement::Spread, &options)?;
        let client = client
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        sleep(KILL_DELAY);
        self.servers.node(leader).kill()?;
        Ok(report(&client.wait_with_output()?)?.longest_pause)
    }

    /// Returns the index of the current leader in `servers`.
    fn leader(&self) -> Result<usize> {
        let endpoints = format!("--endpoints {}", self.endpoints.join(","));
        let (mut status, is_leader): (_, fn(&Value) -> bool) = match self.system {
            System::Etcd | System::RaftkvAsEtcd => {
                let mut status = command(
                    "etcdctl",
                    &format!("{endpoints} endpoint status --write-out json"),
                );
                status.env("ETCDCTL_API", "3");
                (status, |server| {
                    server["Status"]["leader"] == server["Status"]["header"]["member_id"]
                })
            }
            System::Raftkv => {
                let status = command(&self.program, &format!("status --json {endpoints}"));
                (status, |server| server["leader"] == server["server"])
            }
        };
        let output = status.output().context("cannot query the cluster status")?;
        let servers: Vec<Value> =
            serde_json::from_slice(&output.stdout).context("cannot parse the cluster status")?;
        servers
            .iter()
            .position(is_leader)
            .context("the cluster has no leader")
    }
}

/// Returns the sum of a process's user and kernel CPU time, in microseconds.
pub(crate) fn cpu_time(process: u32) -> Result<f64> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat"))
        .context("measuring CPU time requires Linux's /proc")?;
    stat.split(' ')
        .skip(UTIME_FIELD)
        .take(2)
        .map(|ticks| Ok(ticks.parse::<f64>()? * TICK_MICROS))
        .sum()
}

fn report(output: &std::process::Output) -> Result<Report> {
    if !output.status.success() {
        bail!("{}", String::from_utf8_lossy(&output.stderr).trim());
    }
    serde_json::from_slice(&output.stdout).context("cannot parse the report of `raftkv bench`")
}

fn etcd(directory: &Path, peers: &[SocketAddr], clients: &[SocketAddr]) -> Vec<Command> {
    let members = peers
        .iter()
        .enumerate()
        .map(|(at, peer)| format!("server-{at}=http://{peer}"));
    let members = members.collect::<Vec<_>>().join(",");
    let member = |(at, (peer, client)): (usize, (&SocketAddr, &SocketAddr))| {
        let mut etcd = command(
            "etcd",
            &format!(
                "--name server-{at} --initial-cluster {members} \
                 --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer} \
                 --listen-client-urls http://{client} --advertise-client-urls http://{client}"
            ),
        );
        etcd.arg("--data-dir")
            .arg(directory.join(format!("server-{at}")));
        etcd
    };
    peers.iter().zip(clients).enumerate().map(member).collect()
}

fn raftkv(
    program: &Path,
    directory: &Path,
    peers: &[SocketAddr],
    clients: &[SocketAddr],
    etcd: &[SocketAddr],
) -> Result<Vec<Command>> {
    let mut document = "data = \"data\"\n".to_owned();
    for ((peer, client), etcd) in peers.iter().zip(clients).zip(etcd) {
        write!(
            document,
            "[[server]]\npeers = \"{peer}\"\nclients = \"{client}\"\netcd = \"{etcd}\"\n"
        )?;
    }
    let config = directory.join("cluster.toml");
    fs::write(&config, document)?;
    let server = |id| {
        let mut server = command(program, &format!("server --id {id}"));
        server.arg("--config").arg(&config);
        server
    };
    Ok((1..=SERVERS).map(server).collect())
}
