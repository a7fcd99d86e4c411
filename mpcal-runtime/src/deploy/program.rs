//! The `main` function of a generated node: its command line, logging, signals and HTTP port.

mod arguments;
mod console;
mod diagnosis;
mod http;
mod options;
mod prometheus;
mod reload;
mod spawned;
mod status;

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use futures_util::future::LocalBoxFuture;

use self::arguments::{Command, Restore};
use self::diagnosis::Diagnosis;
pub use self::options::NodeOptions;
use self::options::Remedies;
pub use self::spawned::SpawnedNode;
use super::cluster::file;
use super::definition::Definition;
use super::error::{Error, Result, list};
use super::inquiry::VARIABLES_REFUSED;
use super::node::NodeCore;
use super::running::Group;
use super::wiring::{Console, Wiring};
use super::{Backup, Deployment};
use crate::base::log_queue::STANDARD_ERROR;
use crate::exec::node::process;
use crate::{host, logging};

impl<M: Wiring> Deployment<M> {
    /// Runs the program as its command line says, and returns its exit code. Requires the Cargo feature `deploy`.
    ///
    /// | Command line | Effect |
    /// | --- | --- |
    /// | `[--data DIR]` | runs all nodes in this process, with their logs in `data` by default |
    /// | `--temporary` | does the same with logs that it deletes at the end |
    /// | `--print-cluster [--base-port PORT]` | prints a cluster file for this machine |
    /// | `--cluster FILE [--node NAME] [--data DIR]` | runs one node |
    /// | `--join ADDRESS --id ID [--cluster FILE] [--data DIR]` | runs a [new member](Self::discover) of an open set |
    /// | `--cluster FILE --status [--variables]` | prints the status of all nodes, and the likely cause of a fault |
    /// | `--cluster FILE --backup DIR` | [backs up](Self::backup) the running cluster |
    /// | `--verify-backup DIR` | [verifies](Backup::open) a backup |
    /// | `--cluster FILE --restore DIR [--node NAME] [--data DIR]` | [restores](Self::restore) all nodes, or one |
    /// | `… --metrics ADDRESS` | also serves metrics, probes and the status over HTTP |
    /// | `… --new` | also declares that the node [has never run](super::Settings::is_new) |
    /// | `… --set-aside ID,…` | also [sets durable messages aside](super::Settings::set_aside) |
    /// | `… --accept-loss ID,…` | also [accepts a loss of data](super::Settings::accept_loss) |
    /// | `… --accept-change ID,…` | also [accepts other constants or processes](super::Settings::accept_change) |
    ///
    /// The function starts a tokio runtime, and logs to standard error as `RUST_LOG` says. Ctrl-C and `SIGTERM` shut
    /// the node down gracefully, and `SIGHUP` makes it read the peers from the cluster file again. Requests and replies
    /// that no service handles are JSON lines on standard input and output. `SIGUSR1` prints the
    /// node's [status](super::NodeHandle::report). A program with a `main` of its own calls [`spawn`](Self::spawn).
    ///
    /// The exit code is 0 after a graceful shutdown, 1 after a failure, and 2 for a wrong command line.
    ///
    /// # Panics
    /// Panics if called inside a tokio runtime.
    pub fn main(&self) -> ExitCode {
        self.definition.main()
    }
}

impl Definition {
    fn main(&self) -> ExitCode {
        let report = |error: Error, code: u8| {
            STANDARD_ERROR.print(&format!("error: {error}\n"));
            ExitCode::from(code)
        };
        let code = match Command::parse(std::env::args_os().skip(1)) {
            Ok(command) => self
                .execute(command)
                .map_or_else(|error| report(error, 1), |()| ExitCode::SUCCESS),
            Err(error) => report(error, 2),
        };

        logging::flush();
        code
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
                let (plan, _) = self.check(&cluster)?;
                print(&file::print(&self.model, &cluster, &plan.choices)?)
            }
            Command::All { data, remedies } => {
                // Declared first, so that the directory is removed after the runtime has stopped.
                let scratch = ScratchDirectory::new()?;
                let data = data.as_deref().unwrap_or(&scratch.0);
                block_on(Box::pin(self.run_all(data, remedies)))
            }
            Command::Node(options) => block_on(Box::pin(self.run_node_program(*options))),
            Command::Status { cluster, variables } => {
                block_on(Box::pin(self.print_status(&cluster, variables)))
            }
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
            for node in &mut cluster.nodes {
                node.data = None;
                node.replicas.clear();
            }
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
        remedies.apply(&mut cluster);

        let console = Console::default();
        let (_, mut nodes) = self.start_all(cluster, Some(&console)).await?;
        let handles = nodes.iter().map(|node| node.core.clone()).collect();
        let mut group = Group::default();
        tokio::select! {
            ended = console::attach(console, group.run(nodes.iter_mut().collect(), None)) => ended.map(drop),
            never = status::serve(status_requests, handles) => match never {},
        }
    }

    async fn run_node_program(&self, options: NodeOptions) -> Result<()> {
        // From here on, signals no longer kill the process, which may spend a while on recovery.
        let mut shutdown = Box::pin(process::shutdown_signal());
        let hangups = process::Signals::hangups();
        let status_requests = status::listen();

        let console = Console::default();
        let mut node = tokio::select! {
            biased;
            started = self.start_node(&options, Some(&console)) => started?,
            // A node that is new, or whose last step is in doubt, may wait for its peers indefinitely.
            () = &mut shutdown => return Ok(()),
        };
        process::notify_ready();

        let core = node.tasks.core.clone();
        tokio::select! {
            ended = console::attach(console, Box::pin(node.tasks.run_until(shutdown))) => ended.map(drop),
            never = status::serve(status_requests, vec![core.clone()]) => match never {},
            never = self.reload_on(hangups, &options, &core) => match never {},
        }
    }

    /// Updates the peers of `node` from its cluster file whenever the process receives `SIGHUP`. A member has no such
    /// file, but must survive a signal that is meant for all nodes.
    async fn reload_on(
        &self,
        mut hangups: process::Signals,
        options: &NodeOptions,
        node: &NodeCore,
    ) -> std::convert::Infallible {
        loop {
            hangups.next().await;
            if let Err(error) = self.reload(options, node) {
                tracing::error!("keeping the current peers: {error}");
            }
        }
    }

    async fn print_status(&self, path: &Path, wants_variables: bool) -> Result<()> {
        let cluster = self.load(path)?;
        if wants_variables && !cluster.settings.expose_variables {
            return Err(Error::new(VARIABLES_REFUSED));
        }

        let diagnosis = Diagnosis::of(&cluster, wants_variables).await;
        print(&diagnosis.to_string())?;
        if diagnosis.is_healthy() {
            return Ok(());
        }
        Err(Error::new("the cluster has a fault"))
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
