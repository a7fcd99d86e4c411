//! `mpcal-build run`: starts a local cluster, with one operating-system process for each node.
//!
//! `program` finds or builds the node program, `cluster` prepares the cluster file and the data directory, and
//! `supervisor` runs the nodes. They rely only on the command line of the generated `deployment().main()`.

mod cluster;
mod command;
mod console;
mod process;
mod program;
mod supervisor;

use std::path::PathBuf;
use std::time::Duration;

use self::cluster::Cluster;
use self::program::Build;
use super::{Exit, MessageFormat};
use crate::Config;

/// Run a model as a local cluster, with one process for each node.
///
/// If the model belongs to a crate that calls `deployment()`, the nodes run that crate's program. Otherwise they run a
/// generated program, which needs no Rust code. Cargo builds the program first; the first build takes minutes.
///
/// Type `help` for the commands that kill and restart nodes and send requests. Ctrl-C stops the cluster. The exit code
/// is 1 if a node has failed, and otherwise 0.
///
/// A node with `replicas` in the cluster file has a process for each replica, with a name such as `store.2`.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  # Start the nodes on free ports, with the constants of lock.cfg
  mpcal-build run lock.tla

  # Keep the durable state from one run to the next
  mpcal-build run lock.tla --data state

  # Take the nodes and constants from a cluster file
  mpcal-build run lock.tla --cluster cluster.toml")]
pub(super) struct Run {
    /// The model to run.
    #[arg(required_unless_present = "program")]
    file: Option<PathBuf>,
    /// Start the nodes of this cluster file, instead of those that the program proposes.
    #[arg(long, value_name = "FILE")]
    cluster: Option<PathBuf>,
    /// Keep each node's data in a subdirectory of this directory. Without it, each run is a new cluster in a temporary
    /// directory, unless the cluster file names `data`.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Run this executable as each node, and build nothing.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["bin", "standalone", "release", "mpcal"])]
    program: Option<PathBuf>,
    /// The time that a node has for a graceful shutdown before it is killed.
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = humantime::parse_duration)]
    grace: Duration,
    #[command(flatten)]
    build: Build,
}

impl Run {
    pub(super) fn run(self, config: &Config, format: MessageFormat) -> Result<Exit, Exit> {
        // Report a mistake in the cluster file before the slow build.
        let file = self
            .cluster
            .as_deref()
            .map(cluster::File::read)
            .transpose()
            .map_err(|e| e.report(format))?;
        let program = match self.program {
            // A bare file name means a file in the current directory, if there is one, and not a command on the `PATH`.
            Some(program) if program.is_file() => PathBuf::from(".").join(program),
            Some(program) => program,
            None => self.build.program(
                &self.file.expect("clap requires a model or a program"),
                config,
                file.as_ref().is_some_and(cluster::File::has_replicas),
                format,
            )?,
        };
        let cluster = Cluster::prepare(program, file, self.data).map_err(|e| e.report(format))?;
        Ok(supervisor::run(&cluster, self.grace, format))
    }
}
