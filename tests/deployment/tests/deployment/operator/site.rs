//! A cluster of `bulletin.tla` as an operator sees it: addresses, volumes, and nodes to start, ask and kill.
//!
//! On the operating system each node is a process. In the simulator it is a group of tasks.

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use mpcal_runtime::deploy::{Cluster, RunningNode};
use mpcal_runtime::host::{self, Access, sleep, timeout};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::task::JoinSet;

use super::network::{Network, behind};

pub(crate) mod bulletin {
    mpcal_runtime::include_model!("bulletin");
}

pub(crate) const NODES: [usize; 3] = [0, 1, 2];

/// The time limit for anything that must happen.
pub(crate) const LIMIT: Duration = Duration::from_secs(30);

const POLL: Duration = Duration::from_millis(20);

pub(crate) type Notes = BTreeSet<i64>;

enum Node {
    Tasks(RunningNode<bulletin::Constants>),
    Process {
        child: Box<Child>,
        replies: Lines<BufReader<ChildStdout>>,
        log: PathBuf,
    },
}

pub(crate) struct Site {
    root: PathBuf,
    /// The top-level keys of the cluster file.
    pub(crate) settings: String,
    pub(crate) addresses: [SocketAddr; 3],
    pub(crate) volumes: [PathBuf; 3],
    /// The network of a simulated cluster that has relays.
    pub(crate) network: Option<Arc<Network>>,
    /// `true` for each node whose next start has `--new`, unless its volume has a log.
    pub(crate) is_new: [bool; 3],
    nodes: [Option<Node>; 3],
    relays: [Option<JoinSet<()>>; 3],
}

impl Site {
    /// Describes a cluster with new addresses, and empty volumes below `root`.
    pub(crate) fn new(root: &Path, settings: &str) -> Self {
        Self {
            root: root.to_owned(),
            settings: settings.to_owned(),
            addresses: NODES.map(|_| new_address()),
            volumes: NODES.map(|_| new_path(root)),
            network: None,
            is_new: [true; 3],
            nodes: [None, None, None],
            relays: [None, None, None],
        }
    }

    /// Describes another cluster with the same settings.
    pub(crate) fn sibling(&self) -> Self {
        Self::new(&self.root, &self.settings)
    }

    pub(crate) fn empty_volume(&self) -> PathBuf {
        new_path(&self.root)
    }

    /// Copies the volume of an idle or stopped node.
    pub(crate) fn snapshot(&self, node: usize) -> Result<PathBuf> {
        let copy = self.empty_volume();
        copy_volume(&self.volumes[node], &copy)?;
        Ok(copy)
    }

    fn cluster_file(&self) -> String {
        let tables = NODES.map(|node| {
            let (id, address) = (node + 1, self.addresses[node]);
            format!("[[node]]\nname = 'n{id}'\naddress = '{address}'\nprocesses = [{id}]\n")
        });
        let (settings, tables) = (&self.settings, tables.concat());
        format!("drain = '0s'\n{settings}\n[log]\ncompact_at = 4096\n{tables}")
    }

    pub(crate) fn cluster(&self) -> Result<Cluster<bulletin::Constants>> {
        let mut cluster = bulletin::deployment().parse(&self.cluster_file(), "cluster.toml")?;
        for node in NODES {
            cluster.nodes[node].data = Some(self.volumes[node].clone());
            cluster.nodes[node].listen =
                self.network.as_ref().map(|_| behind(self.addresses[node]));
        }
        Ok(cluster)
    }

    pub(crate) fn is_up(&self, node: usize) -> bool {
        self.nodes[node].is_some()
    }

    pub(crate) async fn start(&mut self, node: usize) -> Result<()> {
        self.start_accepting(node, None).await
    }

    /// Starts each node that is down.
    pub(crate) async fn start_rest(&mut self) -> Result<()> {
        for node in NODES {
            if !self.is_up(node) {
                self.start(node).await?;
            }
        }
        Ok(())
    }

    /// Starts `node` and accepts the loss that `error` describes, as that error says.
    pub(crate) async fn accept_loss(&mut self, node: usize, error: &str) -> Result<()> {
        let (_, advice) = error.split_once("--accept-loss ").context("no advice")?;
        self.start_accepting(node, Some(&advice[..16])).await
    }

    async fn start_accepting(&mut self, node: usize, loss: Option<&str>) -> Result<()> {
        let name = format!("n{}", node + 1);
        let log = self.volumes[node].join(format!("{name}.wal"));
        let is_new = std::mem::take(&mut self.is_new[node]) && !host::disk().exists(&log)?;

        let started = if host::is_os() {
            self.spawn(&name, &self.volumes[node], loss, is_new).await?
        } else {
            let deployment = bulletin::deployment();
            let mut cluster = self.cluster()?;
            cluster.settings.accept_loss.extend(loss.map(str::to_owned));
            cluster.settings.is_new = is_new;

            let relay = match self.network.clone() {
                Some(network) => Some(network.relay(self.addresses[node]).await?),
                None => None,
            };

            // The previous run releases the log in the background, after its last flush.
            loop {
                match deployment.start(&cluster, &name).await {
                    Err(error) if error.to_string().contains("already held") => sleep(POLL).await,
                    Err(error) => {
                        drop(relay);
                        self.kill(node).await;
                        return Err(error.into());
                    }
                    Ok(running) => {
                        self.relays[node] = relay;
                        break Node::Tasks(running);
                    }
                }
            }
        };

        self.nodes[node] = Some(started);
        Ok(())
    }

    async fn spawn(
        &self,
        name: &str,
        volume: &Path,
        loss: Option<&str>,
        is_new: bool,
    ) -> Result<Node> {
        let [file, log] = [new_path(&self.root), new_path(&self.root)];
        std::fs::write(&file, self.cluster_file())?;
        let mut child = Command::new(env!("CARGO_BIN_EXE_bulletin"))
            .args(["--node", name, "--cluster"])
            .args([&file, Path::new("--data"), volume])
            .args(loss.iter().flat_map(|id| ["--accept-loss", id]))
            .args(is_new.then_some("--new"))
            .env("RUST_LOG", "info")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(std::fs::File::create(&log)?)
            .kill_on_drop(true)
            .spawn()?;

        let deadline = host::now() + LIMIT;
        while !std::fs::read_to_string(&log)?.contains(" ready") {
            if child.try_wait()?.is_some() || host::now() > deadline {
                return Err(anyhow!(std::fs::read_to_string(&log)?));
            }
            sleep(POLL).await;
        }

        let replies = BufReader::new(child.stdout.take().unwrap()).lines();
        Ok(Node::Process {
            child: Box::new(child),
            replies,
            log,
        })
    }

    pub(crate) async fn kill(&mut self, node: usize) {
        self.relays[node] = None;
        if let Some(Node::Process { mut child, .. }) = self.nodes[node].take() {
            let _ = child.kill().await;
        }

        // Cancelled tasks close their connections in the background.
        sleep(POLL).await;
    }

    /// Waits until `node` fails, and returns its error.
    pub(crate) async fn failure(&mut self, node: usize) -> Result<String> {
        let error = match self.nodes[node].as_mut().context("the node is down")? {
            Node::Tasks(running) => {
                let ended = timeout(LIMIT, running.join()).await;
                ended.ok().and_then(Result::err).map(|e| e.to_string())
            }
            Node::Process { child, log, .. } => {
                let has_failed = match timeout(LIMIT, child.wait()).await {
                    Ok(status) => status?.code() == Some(1),
                    Err(_) => false,
                };
                has_failed.then_some(std::fs::read_to_string(log)?)
            }
        };

        self.kill(node).await;
        error.with_context(|| format!("n{} has not failed", node + 1))
    }

    /// Adds `note` unless it is 0, and returns all notes of the node.
    pub(crate) async fn ask(&mut self, node: usize, note: i64) -> Result<Notes> {
        match self.nodes[node].as_mut().context("the node is down")? {
            Node::Tasks(running) => {
                let board = running.process::<bulletin::BoardHandle>(node as i64 + 1)?;
                let notes = board.requests()?.call(note, LIMIT).await?;
                Ok(notes.iter().copied().collect())
            }
            Node::Process { child, replies, .. } => {
                let input = child.stdin.as_mut().unwrap();
                input.write_all(format!("{note}\n").as_bytes()).await?;
                let reply = timeout(LIMIT, replies.next_line()).await??;
                Ok(serde_json::from_str(&reply.context("the node has ended")?)?)
            }
        }
    }
}

/// Copies the files in `volume` to the new directory `copy`.
pub(crate) fn copy_volume(volume: &Path, copy: &Path) -> Result<()> {
    let disk = host::disk();
    disk.create_directory(copy)?;

    for name in disk.names(volume)? {
        let mut bytes = Vec::new();
        disk.open(&volume.join(&name), Access::Read)?
            .read_to_end(&mut bytes)?;
        disk.open(&copy.join(&name), Access::Create)?
            .write_all(&bytes)?;
    }
    Ok(())
}

pub(crate) fn new_address() -> SocketAddr {
    if host::is_os() {
        return mpcal_test_support::free_address();
    }

    thread_local!(static LAST_PORT: std::cell::Cell<u16> = const { std::cell::Cell::new(0) });
    LAST_PORT.set(LAST_PORT.get() % 20_000 + 1);
    ([127, 0, 0, 1], 10_000 + LAST_PORT.get()).into()
}

fn new_path(root: &Path) -> PathBuf {
    root.join(format!("{:016x}", host::unique().unwrap()))
}
