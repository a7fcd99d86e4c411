//! The built-in workload and its command line.
//!
//! By default, the program starts every branch as a child process and repeatedly kills the branches. It then checks
//! that each payment was made once and that no money was lost. `transfers branch ID` runs a single branch.

pub mod arguments;
mod demo;

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::deploy::BoxError;
use tokio::time::sleep;

use self::arguments::{Arguments, Role};
use crate::branch::{self, show_statements};
use crate::console;
use crate::model::{Account, BranchHandle, Deployment, Request};

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let arguments = Arguments::read();
    let (data, _temporary) = match &arguments.data {
        Some(data) => (data.clone(), None),
        None => {
            tempfile::tempdir().map(|directory| (directory.path().to_owned(), Some(directory)))?
        }
    };
    match arguments.role {
        None => demo::run(&arguments, &data).await,
        Some(Role::Branch { id }) => run_branch(&arguments, &data, id).await,
    }
}

/// Runs branch `id` until it is stopped or killed. Makes its remaining payments, and prints its account after each
/// change.
async fn run_branch(arguments: &Arguments, data: &Path, id: i64) -> Result<()> {
    let deployment = deployment(arguments, Duration::ZERO, console::show);
    let cluster = deployment.loopback(arguments.base_port)?.data(data);
    loopback::launch(&deployment, cluster, Some(id))
        .await?
        .run()
        .await?;
    Ok(())
}

/// Returns the nodes of the bank. A branch waits for `pause` before each payment, and calls `show` with its ID and its
/// account, first as recovered from the write-ahead log and then after each change.
pub fn deployment(
    arguments: &Arguments,
    pause: Duration,
    show: impl Fn(i64, Account) -> Result<()> + Clone + Send + Sync + 'static,
) -> Deployment {
    let payments = arguments.payments;
    branch::deployment(arguments.branches)
        .serve_branch(move |branch| pay(branch, payments, pause))
        .serve_branch(move |branch| show_statements(branch, show.clone()))
}

/// Submits the `payments` that `branch` had not made before its last crash. Waits for `pause` before each.
async fn pay(branch: BranchHandle, payments: i64, pause: Duration) -> Result<(), BoxError> {
    let recovered = branch.account()?.load();
    let orders = branch.wish()?;
    let branches = branch.constants().num_branches;
    for number in recovered.paid..payments {
        if !pause.is_zero() {
            sleep(pause).await;
        }
        let to = 1 + (branch.id() + number % (branches - 1)) % branches;
        orders
            .send(Request {
                to,
                amount: 1 + number % 3,
            })
            .await;
    }
    Ok(())
}
