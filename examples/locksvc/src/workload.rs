//! The built-in workload and its command line.
//!
//! By default, the program runs a server and five clients in one process, each with its own sockets on loopback.
//! `locksvc server` and `locksvc client ID` run them as separate processes.

pub mod arguments;
mod report;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use mpcal_runtime::Counters;
use mpcal_runtime::resource::Shared;

use self::arguments::{Arguments, Role};
use self::report::Report;
use crate::model::{self, ClientHandle, Constants, Deployment, SERVER};
use crate::work::{Register, Work};

/// Runs the workload as the command line says.
// Only the lock holder has work to do at any time, so a second thread would only add wake-ups.
#[tokio::main(flavor = "current_thread")]
pub async fn main() -> Result<()> {
    let arguments = Arguments::read();
    let register = Register::new(
        Duration::from_millis(arguments.work),
        arguments.quiet || arguments.json,
    );
    let deployment = deployment(&arguments, register.clone());
    let process = arguments.role.map(Role::id);
    let mut nodes = loopback::launch(
        &deployment,
        deployment.loopback(arguments.base_port)?,
        process,
    )
    .await?;
    // The server never terminates, so wait only for the clients.
    let counters = nodes.run_processes::<ClientHandle>().await?;
    if process == Some(SERVER) {
        return Ok(());
    }
    report(&register, counters, arguments.json)
}

/// Returns the nodes of the lock service, whose clients increment `register` while they hold the lock.
pub fn deployment(arguments: &Arguments, register: Arc<Register>) -> Deployment {
    let rounds = arguments.rounds;
    model::deployment()
        .constants(Constants {
            num_clients: arguments.clients,
        })
        .bind_holding(move |client| Ok(Work::new(client.id(), register.clone())))
        .bind_rounds(move |_| Ok(Shared::new(rounds)))
}

/// Prints the result. Fails if `register` has lost an update.
fn report(register: &Register, counters: Counters, as_json: bool) -> Result<()> {
    let report = Report::new(
        register.operations(),
        register.count(),
        register.elapsed(),
        counters,
    );
    if as_json {
        println!("{}", serde_json::to_string(&report)?);
    } else {
        println!("{report}");
    }
    ensure!(
        report.lost == 0,
        "mutual exclusion was violated: {} updates were lost",
        report.lost
    );
    Ok(())
}
