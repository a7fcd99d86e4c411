//! The servers of one system, as child processes on loopback.

use std::fmt::{self, Display, Formatter};
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use mpcal_test_support::{Process, command, free_address};
use tokio::time::{sleep, timeout};

use crate::client::HttpClient;
use crate::load::PATIENCE;
use crate::server::Role;
use crate::{BY_HAND, GENERATED, Result, SERVER_VARIABLE, etcd};

/// The replicas are the first servers of a cluster.
pub const REPLICA_COUNT: usize = 3;

/// The position of the node `front` in [`Layout::TwoNodes`].
const FRONT: usize = REPLICA_COUNT;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The number of lines of each server's log that an error quotes.
const QUOTED_LINE_COUNT: usize = 10;

/// The placement of the model's two processes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// Both are on the replicated node.
    OneNode,
    /// As in the tutorial, each has a node. Only that of `store` is replicated.
    TwoNodes,
}

#[derive(Clone, PartialEq, Eq)]
pub enum System {
    Generated(Layout),
    ByHand,
    /// etcd, with the path of its server.
    Etcd(PathBuf),
}

impl Display for System {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Generated(Layout::OneNode) => "generated, one node",
            Self::Generated(Layout::TwoNodes) => "generated, two nodes",
            Self::ByHand => "by hand",
            Self::Etcd(_) => "etcd",
        })
    }
}

/// Dropping the cluster kills its servers and removes their data.
pub struct Cluster {
    pub system: System,
    servers: mpcal_test_support::Cluster,
    /// The address at which each server takes clients.
    endpoints: Vec<SocketAddr>,
}

impl Cluster {
    /// Starts the servers without data.
    pub fn start(system: System) -> Result<Self> {
        let has_front = system == System::Generated(Layout::TwoNodes);
        let server_count = REPLICA_COUNT + usize::from(has_front);

        // The system's temporary directory may be in memory, where an fsync costs nothing.
        let parent = std::env::current_exe()?.with_file_name("failover-data");
        let mut cluster = Self {
            system,
            servers: mpcal_test_support::Cluster::below(parent, server_count),
            endpoints: (0..server_count).map(|_| free_address()).collect(),
        };

        fs::create_dir(cluster.servers.path("data"))?;
        if let System::Generated(layout) = cluster.system {
            // The other systems do not authenticate their peers either.
            let text = cluster.cluster_file(layout) + "[mailboxes]\nno_secret = true\n";
            fs::write(cluster.servers.path("cluster.toml"), text)?;
        }
        for server in 0..server_count {
            cluster.start_server(server)?;
        }
        Ok(cluster)
    }

    fn cluster_file(&self, layout: Layout) -> String {
        let keys = |server: usize, separator: &str| {
            let address = self.servers.addresses[server];
            let http = self.endpoints[server];
            format!("address = '{address}'{separator}settings.http = '{http}'")
        };
        let replicas = (0..REPLICA_COUNT).map(|server| format!("{{ {} }}", keys(server, ", ")));
        let replicas = Vec::from_iter(replicas).join(", ");

        let store = format!("[[node]]\nname = 'store'\nreplicas = [{replicas}]");
        match layout {
            Layout::OneNode => format!("{store}\nprocesses = ['front', 'store']\n"),
            Layout::TwoNodes => format!(
                "{store}\nprocesses = ['store']\n[[node]]\nname = 'front'\n{}\nprocesses = ['front']\n",
                keys(FRONT, "\n")
            ),
        }
    }

    pub fn start_server(&mut self, server: usize) -> Result<()> {
        let own_program = std::env::current_exe()?;
        let peers = &self.servers.addresses;
        let endpoint = self.endpoints[server];
        let id = server + 1;

        let mut command = match &self.system {
            System::Generated(_) => {
                let node = match server {
                    FRONT => "front".to_owned(),
                    _ => format!("store.{id}"),
                };
                let mut node = command(
                    own_program,
                    &format!("--cluster cluster.toml --node {node}"),
                );
                node.env(SERVER_VARIABLE, GENERATED);
                node
            }
            System::ByHand => {
                let mut replica = command(own_program, &format!("{id} {endpoint}"));
                replica.args(peers.iter().map(ToString::to_string));
                replica.env(SERVER_VARIABLE, BY_HAND);
                replica
            }
            System::Etcd(program) => {
                // The server has another working directory. A bare name is left to `PATH`.
                let program = program.canonicalize().unwrap_or_else(|_| program.clone());
                command(program, &etcd::arguments(server, peers, endpoint))
            }
        };

        let log = self.log_path(server);
        let log = File::options().create(true).append(true).open(log)?;
        command.current_dir(self.servers.path(""));
        command
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);

        let process = Process::spawn(&mut command)
            .map_err(|error| format!("cannot run {}: {error}", command.get_program().display()))?;
        self.servers.nodes[server] = Some(process);
        Ok(())
    }

    /// Kills `server` with `SIGKILL`.
    pub fn kill(&mut self, server: usize) {
        self.servers.kill(server);
    }

    /// Returns the address for a client of `replica`, which is that of the node `front` if there is one.
    pub fn endpoint(&self, replica: usize) -> SocketAddr {
        *self
            .endpoints
            .get(FRONT)
            .unwrap_or(&self.endpoints[replica])
    }

    /// Waits until all servers are ready and one replica leads, and returns that replica.
    pub async fn leader(&mut self) -> Result<usize> {
        let start = Instant::now();
        while start.elapsed() < PATIENCE {
            let mut roles = Vec::new();
            for server in 0..self.endpoints.len() {
                if let Some(status) = self.servers.node(server).try_wait()? {
                    return Err(format!("server {} has ended with {status}", server + 1).into());
                }
                let role = timeout(PATIENCE, self.role(server)).await?;
                roles.push(role.unwrap_or(Role::NotReady));
            }

            let leaders = (0..REPLICA_COUNT).filter(|replica| roles[*replica] == Role::Leader);
            if let [leader] = Vec::from_iter(leaders)[..]
                && !roles.contains(&Role::NotReady)
            {
                return Ok(leader);
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(format!("the servers were not ready within {PATIENCE:?}").into())
    }

    async fn role(&self, server: usize) -> Result<Role> {
        let mut client = HttpClient::connect(self.endpoints[server]).await?;
        match self.system {
            System::Generated(_) | System::ByHand => client.role().await,
            System::Etcd(_) => etcd::role(&mut client).await,
        }
    }

    /// Returns `error` with the end of each server's log, which is removed with the cluster.
    pub fn explain(&self, error: impl Display) -> String {
        let mut text = format!("{}: {error}", self.system);
        for server in 0..self.endpoints.len() {
            let log = fs::read_to_string(self.log_path(server)).unwrap_or_default();
            let lines = Vec::from_iter(log.lines());
            let end = lines[lines.len().saturating_sub(QUOTED_LINE_COUNT)..].join("\n");
            text += &format!("\n\nthe log of server {} ends with:\n{end}", server + 1);
        }
        text
    }

    fn log_path(&self, server: usize) -> PathBuf {
        self.servers.path(&format!("{}.log", server + 1))
    }
}
