//! A branch: the generated node, and the service that shows its statements.

use anyhow::Result;
use mpcal_runtime::deploy::{BindContext, Task};
use mpcal_runtime::resource::{Output, OutputReceiver};

use crate::model::{self, Account, BranchHandle, Constants, Deployment, Told};

/// Implements the model's `Told` mapping macro with an output channel. The channel reports an account's new state only
/// after that state is durable.
impl Told for Output<Account> {}

/// The opening balance of each account.
pub const OPENING: i64 = 100;

/// Returns the nodes of a bank with `branches` branches.
pub fn deployment(branches: i64) -> Deployment {
    model::deployment()
        .constants(Constants::for_production(branches, OPENING))
        .stored_as("accounts[_]", "account")
        .bind_statement(BindContext::output)
}

/// Passes the recovered account of `branch` to `show`, and then each statement.
pub fn show_statements(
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
