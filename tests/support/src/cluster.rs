//! A cluster of child processes on loopback, which a test kills and restarts.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{self, Command};
use std::{env, fs};

use crate::{CommandExt, Process, free_address};

/// Nodes, numbered from 0, and a directory. Dropping the cluster kills the nodes and removes the directory.
pub struct Cluster {
    /// A free address for each node, which stays reserved while the node is down.
    pub addresses: Vec<SocketAddr>,
    /// The process of each node, or `None` while the node is down.
    pub nodes: Vec<Option<Process>>,
    directory: PathBuf,
}

impl Cluster {
    /// Creates a cluster whose nodes are all down, with a temporary directory.
    pub fn new(node_count: usize) -> Self {
        Self::below(env::temp_dir(), node_count)
    }

    /// Creates a cluster whose nodes are all down, with a new directory in `parent`.
    pub fn below(parent: PathBuf, node_count: usize) -> Self {
        let addresses: Vec<_> = (0..node_count).map(|_| free_address()).collect();

        // The port makes the name unique among running tests, but a killed test may have left its files.
        let directory = parent.join(format!("mpcal-{}-{}", process::id(), addresses[0].port()));
        let _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory).expect("a directory can be made");

        Self {
            addresses,
            nodes: (0..node_count).map(|_| None).collect(),
            directory,
        }
    }

    /// Returns the path of `name` in the cluster's directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.join(name)
    }

    /// Starts `command` as `node`, after killing the node's previous process.
    pub fn start(&mut self, node: usize, command: &mut Command) -> &mut Process {
        self.kill(node);
        self.nodes[node].insert(command.start())
    }

    /// Returns the process of `node`, which must not be down.
    #[track_caller]
    pub fn node(&mut self, node: usize) -> &mut Process {
        self.nodes[node].as_mut().expect("the node was started")
    }

    /// Kills `node`, and returns its process with the unread output, or `None` if the node was down.
    pub fn kill(&mut self, node: usize) -> Option<Process> {
        let mut process = self.nodes[node].take()?;
        process.stop();
        Some(process)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.nodes.clear();
        let _ = fs::remove_dir_all(&self.directory);
    }
}
