//! A branch: the generated node, and the services that order its payments and show its statements.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::deploy::{BindContext, BoxError, Task};
use mpcal_runtime::resource::{Output, OutputReceiver};
use tokio::time::sleep;

use crate::arguments::Arguments;
use crate::model::{self, Account, BranchHandle, Constants, Deployment, Payment, Told};

/// Implements the model's `Told` mapping macro with an output channel. The channel reports an account's new state only
/// after that state is durable.
impl Told for Output<Account> {}

/// The opening balance of each account.
pub const OPENING: i64 = 100;

/// Runs branch `id` until it is stopped or killed. Makes its remaining payments, and prints its account after each
/// change.
pub async fn run(arguments: &Arguments, data: &Path, id: i64) -> Result<()> {
    let deployment = deployment(arguments, Duration::ZERO, |_, account| {
        println!("{} {} {}", account.balance, account.paid, account.received);
        Ok(())
    });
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
    model::deployment()
        .constants(Constants::for_production(arguments.branches, OPENING))
        .stored_as("accounts[_]", "account")
        .bind_statement(BindContext::output)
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
            .send(Payment {
                to,
                amount: 1 + number % 3,
            })
            .await;
    }
    Ok(())
}

/// Passes the recovered account of `branch` to `show`, and then each statement.
fn show_statements(
    branch: BranchHandle,
    show: impl Fn(i64, Account) -> Result<()> + Send + 'static,
) -> impl Task<()> {
    // This line runs before the branch's first step, so the account is the one on disk.
    let recovered = branch.account().map(|account| account.load());
    async move {
        let statements: OutputReceiver<Account> = branch.handle("statement")?;
        show(branch.id(), recovered?)?;
        loop {
            let account = statements.receive().await;
            show(branch.id(), account)?;
        }
    }
}
