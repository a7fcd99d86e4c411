//! A centralized lock service over TCP.
//!
//! By default, the program runs a server and five clients in one process, each with its own sockets on loopback.
//! `locksvc server` and `locksvc client ID` run them as separate processes.

mod arguments;
mod report;
#[cfg(test)]
mod simulated;
mod work;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{ensure, Result};
use mpcal_runtime::resource::Shared;
use mpcal_runtime::Counters;

use crate::arguments::{Arguments, Role};
use crate::model::{ClientHandle, Constants, Deployment, SERVER};
use crate::report::Report;
use crate::work::{Register, Work};

/// The code generated from `locksvc.tla`.
mod model {
    mpcal_runtime::include_model!("locksvc");
}

// Only the lock holder has work to do at any time, so a second thread would only add wake-ups.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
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
fn deployment(arguments: &Arguments, register: Arc<Register>) -> Deployment {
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

#[cfg(test)]
mod tests {
    use crate::model::{Constants, Variables, VariablesSnapshot};

    /// Checks the model's `MutualExclusion` invariant on the generated code.
    #[test]
    fn one_client_at_a_time_holds_the_lock() {
        let holders = |v: &VariablesSnapshot| v.holding.iter().filter(|(_, holds)| **holds).count();
        let checker = mpcal_check::checker::<Variables>(Constants::checked()).allow_deadlock();
        let report = checker
            .invariant("MutualExclusion", move |v| holders(v) <= 1)
            .run();
        report
            .expect("the model has initial states")
            .expect_no_violation();
    }
}
