//! The built-in workload and its command line.
//!
//! By default, the program starts the servers and the witness as child processes, and kills them while clients put and
//! get. `--bench` does the same without kills. `pbkv server ID` and `pbkv clients` run the parts separately.

mod arguments;
mod demo;
pub mod work;

use std::time::Duration;

use anyhow::Result;

use self::arguments::{Arguments, Role};
use self::work::Workload;
use crate::client::starting_number;
use crate::nodes::{self, FIRST_CLIENT};

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let arguments = Arguments::read();
    let (deployment, cluster) = nodes::describe(arguments.clients, arguments.base_port)?;
    if let (Some(Role::Server { id }), Some(data)) = (&arguments.role, &arguments.data) {
        loopback::launch(&deployment, cluster.data(data), Some(*id))
            .await?
            .run()
            .await?;
        return Ok(());
    }
    let mut clients = loopback::launch(&deployment, cluster, Some(FIRST_CLIENT)).await?;
    let work = Workload::new(arguments.commands, Duration::ZERO, starting_number()?);
    let commands = work.run(clients.processes());
    match arguments.role {
        None => clients.watch(demo::run(&arguments, &work, commands)).await,
        Some(_) => clients.watch(commands).await,
    }
}
