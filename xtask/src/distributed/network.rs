//! The network between the processes of a run: loopback, or network namespaces with a delay.
//!
//! Each process gets a new namespace. One more namespace has a bridge that joins them, and a [relay](super::relay)
//! through which they reach each other. Nothing is attached to the machine's own network.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use mpcal_test_support::free_address;

/// The last byte of the relay's address.
const RELAY_HOST: u8 = 254;
const PORT: u16 = 7400;

/// A network for runs. Dropping it deletes its namespaces.
pub(super) struct Network {
    /// The namespaces that this task has created, of which loopback has none. The first holds the bridge.
    namespaces: Vec<String>,
    relay: Option<Child>,
}

fn execute(arguments: &str) -> Result<()> {
    let output = Command::new("ip")
        .args(arguments.split(' '))
        .output()
        .context("a delay needs Linux and iproute2")?;
    let message = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "`ip {arguments}` failed: {}; a delay needs root",
        message.trim()
    );
    Ok(())
}

/// Returns the relay's address for a process in a namespace, and the address of the process itself.
pub(super) fn route(process: u8) -> [SocketAddr; 2] {
    [(RELAY_HOST, PORT + u16::from(process)), (process + 1, PORT)]
        .map(|(host, port)| ([192, 0, 2, host], port).into())
}

impl Network {
    pub(super) fn loopback() -> Self {
        Self {
            namespaces: Vec::new(),
            relay: None,
        }
    }

    /// Creates namespaces for `count` processes, between which bytes take `delay_ms` milliseconds.
    pub(super) fn with_delay(count: usize, delay_ms: u64) -> Result<Self> {
        ensure!(
            count < RELAY_HOST.into(),
            "at most {} processes can have a namespace",
            RELAY_HOST - 1
        );
        let mut network = Self::loopback();
        let hub = network.add_namespace()?;
        execute(&format!("-n {hub} link add name hub type bridge"))?;
        execute(&format!(
            "-n {hub} address add 192.0.2.{RELAY_HOST}/24 dev hub"
        ))?;
        execute(&format!("-n {hub} link set dev hub up"))?;
        for host in 1..=count {
            let namespace = network.add_namespace()?;
            execute(&format!(
                "-n {hub} link add name port{host} type veth peer name eth0 netns {namespace}"
            ))?;
            execute(&format!("-n {hub} link set dev port{host} master hub up"))?;
            execute(&format!(
                "-n {namespace} address add 192.0.2.{host}/24 dev eth0"
            ))?;
            execute(&format!("-n {namespace} link set dev eth0 up"))?;
        }
        let mut relay = in_namespace(&hub, &std::env::current_exe()?);
        relay.args([
            "distributed",
            "relay",
            &count.to_string(),
            &delay_ms.to_string(),
        ]);
        let relay = network
            .relay
            .insert(relay.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?);
        let greeting = relay
            .stdout
            .take()
            .and_then(|output| BufReader::new(output).lines().next());
        greeting.context("the relay has not started")??;
        Ok(network)
    }

    fn add_namespace(&mut self) -> Result<String> {
        let name = format!("mpcal-{}-{}", std::process::id(), self.namespaces.len());
        execute(&format!("netns add {name}"))?;
        self.namespaces.push(name.clone());
        Ok(name)
    }

    /// Returns the text of the hosts file for each of `count` processes.
    pub(super) fn hosts(&self, count: usize) -> Result<Vec<String>> {
        if self.relay.is_some() {
            let line = |process: u8, other: u8| {
                format!("{}\n", route(other)[usize::from(process == other)])
            };
            return Ok((0..count as u8)
                .map(|process| (0..count as u8).map(|other| line(process, other)).collect())
                .collect());
        }
        let lines = (0..count).map(|_| format!("{}\n", free_address()));
        Ok(vec![lines.collect(); count])
    }

    /// Returns a command that runs `program` in the place of `process`.
    pub(super) fn command(&self, process: usize, program: &Path) -> Command {
        self.namespaces
            .get(process + 1)
            .map_or_else(|| Command::new(program), |name| in_namespace(name, program))
    }
}

fn in_namespace(namespace: &str, program: &Path) -> Command {
    let mut command = Command::new("ip");
    command.args(["netns", "exec", namespace]).arg(program);
    command
}

impl Drop for Network {
    fn drop(&mut self) {
        // Waiting closes the relay's standard input, which ends it.
        let _ = self.relay.as_mut().map(Child::wait);
        for error in self
            .namespaces
            .iter()
            .filter_map(|name| execute(&format!("netns delete {name}")).err())
        {
            eprintln!("warning: {error}");
        }
    }
}
