//! The `main` function of a generated node: its command line, logging, signals and metrics.

mod arguments;
mod console;
mod prometheus;
mod status;

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use futures_util::future::LocalBoxFuture;

use self::arguments::{Command, Join, Remedies, Restore};
use super::cluster::{file, AnyCluster};
use super::definition::Definition;
use super::error::{list, Error, Result};
use super::node::NodeCore;
use super::running::Group;
use super::wiring::{Console, Wiring};
use super::{Backup, Deployment, Member};
use crate::exec::node::process;
use crate::value::Str;
use crate::{host, logging};

impl<M: Wiring> Deployment<M> {
    /// Runs the program as its command line says, and returns its exit code. Requires the Cargo feature `deploy`.
    ///
    /// | Command line | Effect |
    /// | --- | --- |
    /// | `[--data DIR]` | runs all nodes in this process |
    /// | `--print-cluster [--base-port PORT]` | prints a cluster file for this machine |
    /// | `--cluster FILE [--node NAME] [--data DIR]` | runs one node |
    /// | `--join ADDRESS --id ID [--cluster FILE] [--data DIR]` | runs a [new member](Self::discover) of an open set |
    /// | `--cluster FILE --backup DIR` | [backs up](Self::backup) the running cluster |
    /// | `--verify-backup DIR` | [verifies](Backup::open) a backup |
    /// | `--cluster FILE --restore DIR [--node NAME] [--data DIR]` | [restores](Self::restore) all nodes, or one |
    /// | `… --set-aside ID,…` | also [sets durable messages aside](super::Settings::set_aside) |
    /// | `… --accept-loss ID,…` | also [accepts a loss of data](super::Settings::accept_loss) |
    ///
    /// The function starts a tokio runtime, and logs to standard error as `RUST_LOG` says. Ctrl-C and `SIGTERM` shut
    /// the node down gracefully, and `SIGHUP` makes it read the peers from the cluster file again. Requests and replies
    /// that no service handles are JSON lines on standard input and output. `SIGUSR1` prints the
    /// [status](super::NodeHandle::status) of the processes.
    ///
    /// The exit code is 0 after a graceful shutdown, 1 after a failure, and 2 for a wrong command line.
    ///
    /// # Panics
    /// Panics if called inside a tokio runtime.
    #[must_use]
    pub fn main(&self) -> ExitCode {
        self.definition.main()
    }
}

impl Definition {
    fn main(&self) -> ExitCode {
        let report = |error: Error, code: u8| {
            let _ = writeln!(io::stderr(), "error: {error}");
            ExitCode::from(code)
        };
        match Command::parse(std::env::args_os().skip(1)) {
            Ok(command) => self
                .execute(command)
                .map_or_else(|error| report(error, 1), |()| ExitCode::SUCCESS),
            Err(error) => report(error, 2),
        }
    }

    fn execute(&self, command: Command) -> Result<()> {
        logging::init();
        match command {
            Command::Help => print(&format!(
                "Runs the nodes of the model `{}`.\n\n{}",
                self.model.name,
                arguments::USAGE
            )),
            Command::PrintCluster { base_port } => {
                let cluster = self.loopback(base_port)?;
                self.check(&cluster)?;
                print(&file::print(&self.model, &cluster)?)
            }
            Command::All { data, remedies } => {
                // Declared first, so that the directory is removed after the runtime has stopped.
                let scratch = ScratchDirectory::new()?;
                let data = data.as_deref().unwrap_or(&scratch.0);
                block_on(Box::pin(self.run_all(data, remedies)))
            }
            Command::Node {
                cluster,
                node,
                data,
                remedies,
            } => block_on(Box::pin(self.run_one(&cluster, node, data, remedies))),
            Command::Join(join) => block_on(Box::pin(self.run_member(join))),
            Command::Backup { cluster, directory } => {
                let cluster = self.load(&cluster)?;
                write_backup(self.backup(cluster, directory))
            }
            Command::VerifyBackup(directory) => verify_backup(&directory),
            Command::Restore(restore) => block_on(Box::pin(self.run_restore(restore))),
        }
    }

    async fn run_restore(&self, restore: Restore) -> Result<()> {
        let mut cluster = self.load(&restore.cluster)?;
        if let Some(data) = restore.data {
            cluster.settings.data = data;
            cluster.nodes.iter_mut().for_each(|node| node.data = None);
        }

        let backup = Backup::open(restore.directory).await?;
        let nodes = match &restore.node {
            Some(name) => vec![name.as_str()],
            None => backup.nodes().collect(),
        };
        let names = nodes.iter().copied().map(str::to_owned).collect();
        self.restore(backup.clone(), cluster, names).await?;
        print(&format!("restored {} from {backup}\n", list(nodes)))
    }

    async fn run_all(&self, data: &Path, remedies: Remedies) -> Result<()> {
        let status_requests = status::listen();
        let mut cluster = self.loopback(0)?.data(data);
        remedies.apply(&mut cluster.settings);

        let console = Console::default();
        let (_, mut nodes) = self.start_all(cluster, Some(&console)).await?;
        let handles = nodes.iter().map(|node| node.core.clone()).collect();
        let mut group = Group::default();
        tokio::select! {
            ended = console::attach(console, group.run(nodes.iter_mut().collect(), None)) => ended.map(drop),
            never = status::serve(status_requests, handles) => match never {},
        }
    }

    async fn run_one(
        &self,
        path: &Path,
        name: Option<String>,
        data: Option<PathBuf>,
        remedies: Remedies,
    ) -> Result<()> {
        // From here on, signals no longer kill the process, which may spend a while on recovery.
        let mut shutdown = Box::pin(process::shutdown_signal());
        let hangups = process::Signals::hangups();
        let status_requests = status::listen();

        let mut cluster = self.load(path)?;
        remedies.apply(&mut cluster.settings);
        let name = name.map_or_else(|| own_name(&cluster), Ok)?;
        let position = cluster.position(&name)?;
        let spec = &mut cluster.nodes[position];
        spec.data = data.or(spec.data.take());
        if let Some(address) = spec.metrics {
            prometheus::serve(address).await?;
        }
        let console = Console::default();
        let mut node = tokio::select! {
            biased;
            started = self.start(cluster, &name, Some(&console), None) => started?,
            // A node whose last step is in doubt may wait for its peers indefinitely.
            () = &mut shutdown => return Ok(()),
        };
        process::notify_ready();
        let handle = node.core.clone();
        tokio::select! {
            ended = console::attach(console, Box::pin(node.run_until(shutdown))) => ended.map(drop),
            never = status::serve(status_requests, vec![handle.clone()]) => match never {},
            never = self.reload_on(hangups, path, &handle) => match never {},
        }
    }

    async fn run_member(&self, join: Join) -> Result<()> {
        let mut member = Member::new(join.contact, Str::from(join.id));
        member.process = join.process;
        member.address = join.address;
        if let Some(path) = &join.cluster {
            member.settings = file::load_settings(path)?;
        }
        if let Some(data) = join.data {
            member.settings.data = data;
        }

        // A member has no peers to reload, but must survive a `SIGHUP` that is meant for all nodes.
        let _hangups = process::Signals::hangups();
        let status_requests = status::listen();

        let cluster = self.discover(&member).await?;
        let console = Console::default();
        let name = cluster.nodes[0].name.clone();
        let mut node = self.start(cluster, &name, Some(&console), None).await?;

        let handle = node.core.clone();
        tokio::select! {
            ended = console::attach(console, node.run()) => ended.map(drop),
            never = status::serve(status_requests, vec![handle]) => match never {},
        }
    }

    /// Updates the peers of `node` from the cluster file whenever the process receives `SIGHUP`.
    async fn reload_on(
        &self,
        mut hangups: process::Signals,
        path: &Path,
        node: &NodeCore,
    ) -> std::convert::Infallible {
        let reload = || {
            let cluster = self.load(path)?;
            if (self.model.identify)(&cluster.constants)? != node.identity {
                return Err(Error::new(
                    "the constants change only when all nodes restart",
                ));
            }
            node.update_peers(&cluster.nodes, &cluster.settings)
        };
        loop {
            hangups.next().await;
            match reload() {
                Ok(()) => tracing::info!("updated the peers from {}", path.display()),
                Err(error) => tracing::error!("keeping the current peers: {error}"),
            }
        }
    }
}

/// Runs `program` on a new tokio runtime.
fn block_on(program: LocalBoxFuture<'_, Result<()>>) -> Result<()> {
    tokio::runtime::Runtime::new()?.block_on(program)
}

fn write_backup(backup: LocalBoxFuture<'_, Result<Backup>>) -> Result<()> {
    block_on(Box::pin(async {
        print(&format!("wrote {}\n", backup.await?))
    }))
}

fn verify_backup(directory: &Path) -> Result<()> {
    block_on(Box::pin(async {
        print(&format!("verified {}\n", Backup::open(directory).await?))
    }))
}

fn print(text: &str) -> Result<()> {
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}

/// Returns the node's name from `MPCAL_NODE`, or else the node that is named like this machine.
fn own_name(cluster: &AnyCluster) -> Result<String> {
    if let Some(name) = std::env::var_os("MPCAL_NODE").filter(|name| !name.is_empty()) {
        return Ok(name.to_string_lossy().into_owned());
    }
    let from_kernel = || std::fs::read_to_string("/proc/sys/kernel/hostname").ok();
    let host = std::env::var("HOSTNAME")
        .ok()
        .or_else(from_kernel)
        .or_else(|| std::env::var("COMPUTERNAME").ok());
    let host = host.as_deref().unwrap_or_default().trim();
    let named = |wanted: &str| {
        cluster
            .names()
            .find(|name| name.eq_ignore_ascii_case(wanted))
    };
    named(host).or_else(|| named(host.split('.').next()?)).map(str::to_owned).ok_or_else(|| {
        let nodes = list(cluster.names());
        Error::new(format!(
            "no node is named like this host, `{host}`: pass `--node` or set `MPCAL_NODE` to one of {nodes}"
        ))
    })
}

/// The path of a directory for logs that need not outlive the program. A node creates the directory if it needs one.
struct ScratchDirectory(PathBuf);

impl ScratchDirectory {
    fn new() -> Result<Self> {
        Ok(Self(
            std::env::temp_dir().join(format!("mpcal-{:016x}", host::unique()?)),
        ))
    }
}

impl Drop for ScratchDirectory {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
