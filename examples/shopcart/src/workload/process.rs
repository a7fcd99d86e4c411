//! A node that runs as a child process, controlled through its standard input and output.

use std::collections::BTreeSet;
use std::env;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, Command};
use tokio::sync::watch;
use tokio::time::timeout;

use super::arguments::Arguments;
use super::network::through;

/// The longest wait for a node to show the expected cart. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The items in a cart.
pub type Cart = BTreeSet<String>;

/// A handle to a node's child process.
pub struct NodeProcess {
    process: Child,
    stdin: ChildStdin,
    /// The cart that the node printed last, or `None` before its first output.
    shown: watch::Receiver<Option<Cart>>,
}

impl NodeProcess {
    /// Starts node `id` and waits until it prints its cart.
    pub async fn start(arguments: &Arguments, data: &Path, id: i64) -> Result<Self> {
        let nodes = arguments.nodes;
        let port = arguments.base_port;
        let mut command = Command::new(env::current_exe()?);
        command.args([
            "node",
            &id.to_string(),
            "--nodes",
            &nodes.to_string(),
            "--base-port",
            &port.to_string(),
        ]);
        command
            .args(["--through", &through(port, nodes, id).to_string()])
            .arg("--data")
            .arg(data);

        // The demonstration starts its nodes one by one, and loses no disk.
        let is_new = !data.join(format!("node-{id}.wal")).exists();
        command.args(is_new.then_some("--new"));

        let mut process = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let stdin = process
            .stdin
            .take()
            .context("the node's standard input is not piped")?;
        let output = process
            .stdout
            .take()
            .context("the node's standard output is not piped")?;
        let (sender, shown) = watch::channel(None);
        tokio::spawn(async move {
            let mut lines = BufReader::new(output).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                if let Some(items) = line.strip_prefix("cart: ") {
                    sender
                        .send_replace(Some(items.split_whitespace().map(str::to_owned).collect()));
                }
            }
        });
        let mut node = Self {
            process,
            stdin,
            shown,
        };
        node.wait_for(|_| true).await?;
        Ok(node)
    }

    /// Kills the node without a clean shutdown (`SIGKILL` on Unix).
    pub async fn kill(mut self) -> Result<()> {
        Ok(self.process.kill().await?)
    }

    /// Adds `item` to the cart, and returns the time until the node shows it.
    pub async fn put(&mut self, item: &str) -> Result<Duration> {
        let sent_at = self.send_command("put", item).await?;
        self.wait_for(|cart| cart.contains(item)).await?;
        Ok(sent_at.elapsed())
    }

    /// Removes `item` from the cart, and returns the time until the node shows that it is gone.
    pub async fn drop(&mut self, item: &str) -> Result<Duration> {
        let sent_at = self.send_command("drop", item).await?;
        self.wait_for(|cart| !cart.contains(item)).await?;
        Ok(sent_at.elapsed())
    }

    async fn send_command(&mut self, verb: &str, item: &str) -> Result<Instant> {
        let sent_at = Instant::now();
        self.stdin
            .write_all(format!("{verb} {item}\n").as_bytes())
            .await
            .context("a node exited unexpectedly")?;
        Ok(sent_at)
    }

    /// Returns the cart that the node printed last.
    pub fn cart(&self) -> Cart {
        self.shown.borrow().clone().unwrap_or_default()
    }

    /// Waits until the node's cart satisfies `condition`.
    pub async fn wait_for(&mut self, mut condition: impl FnMut(&Cart) -> bool) -> Result<()> {
        let seen = self
            .shown
            .wait_for(|cart| cart.as_ref().is_some_and(&mut condition));
        timeout(TIMEOUT, seen)
            .await
            .context("timed out waiting for a node to show the expected cart")?
            .context("a node exited unexpectedly")?;
        Ok(())
    }
}
