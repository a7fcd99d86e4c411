//! Support code shared by the examples: an address book for running a system on 127.0.0.1, and a reader for commands on
//! standard input.

#[cfg(feature = "signatures")]
pub mod keys;
mod launch;
#[cfg(feature = "signatures")]
pub mod liar;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, Result};
use mpcal_runtime::host::Listener;
use mpcal_runtime::resource::{MailboxConfig, Mailboxes, Message};
use mpcal_runtime::{Identity, Node};
use tokio::sync::mpsc::{channel, Receiver};

pub use crate::launch::launch;

/// An address book that maps each process of a system to a port on 127.0.0.1.
#[derive(Clone, Debug)]
pub struct Loopback(BTreeMap<i64, SocketAddr>);

impl Loopback {
    /// Assigns consecutive ports to `processes`, starting at `base_port`.
    pub fn new(base_port: u16, processes: impl IntoIterator<Item = i64>) -> Self {
        let addresses = (base_port..).map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        Self(processes.into_iter().zip(addresses).collect())
    }

    /// Assigns the same port to all `processes`, which must therefore run in one node.
    pub fn shared_port(port: u16, processes: impl IntoIterator<Item = i64>) -> Self {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        Self(processes.into_iter().map(|process| (process, address)).collect())
    }

    /// Returns an address book with the processes of both `self` and `other`.
    #[must_use]
    pub fn merge(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }

    /// Returns the address of each process.
    pub fn addresses(&self) -> &BTreeMap<i64, SocketAddr> {
        &self.0
    }

    /// Opens the mailbox of `process`. The result can also send to every other process in the address book.
    ///
    /// # Errors
    /// Fails if the process's port is in use.
    pub async fn open<M: Message>(&self, process: i64, model: Identity) -> Result<Mailboxes<i64, M>> {
        self.open_all(&[process], model).await
    }

    /// Opens the mailboxes of several processes that share a port.
    ///
    /// # Errors
    /// Fails if the port is in use or `processes` is empty.
    pub async fn open_all<M: Message>(&self, processes: &[i64], model: Identity) -> Result<Mailboxes<i64, M>> {
        let listener =
            self.listen(*processes.first().context("cannot open mailboxes for an empty list of processes")?).await?;
        let config = MailboxConfig { model, ..MailboxConfig::default() };
        Ok(Mailboxes::open(Some(listener), processes.iter().copied(), &self.0, &config)?)
    }

    /// Binds a listener to the address of `process`.
    ///
    /// # Errors
    /// Fails if the port is in use or the process is not in the address book.
    pub async fn listen(&self, process: i64) -> Result<Listener> {
        let address = self.0.get(&process).with_context(|| format!("process {process} has no address"))?;
        Listener::bind(*address).await.with_context(|| format!("cannot listen on {address}, see --base-port"))
    }

    /// Makes `node` print the address of `process` to standard error once the node is ready.
    pub fn announce_when_ready(&self, node: &mut Node, process: i64) {
        let address = self.0.get(&process).map(SocketAddr::to_string).unwrap_or_default();
        let ready = format!("process {process} is ready on {address}\n");
        node.when_ready(move || eprint!("{ready}"));
    }
}

/// Reads commands from standard input, one per line, and returns a channel that yields them.
///
/// `parse` receives the words of a line. If it returns `None`, the line is skipped and an error that includes `usage`
/// is printed.
pub fn read_commands<T: Send + 'static>(usage: &'static str, parse: fn(&[&str]) -> Option<T>) -> Receiver<T> {
    let (sender, receiver) = channel(1);
    // Use a dedicated thread: with tokio's `stdin`, the program could not exit until the next line arrives.
    std::thread::spawn(move || {
        for line in std::io::stdin().lines().map_while(Result::ok) {
            let Some(parsed) = parse(&line.split_whitespace().collect::<Vec<_>>()) else {
                eprintln!("expected {usage}, got `{line}`");
                continue;
            };
            if sender.blocking_send(parsed).is_err() {
                return;
            }
        }
    });
    receiver
}
