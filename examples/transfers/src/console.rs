//! A branch's user interface on standard input and output.

use anyhow::Result;
use loopback::read_commands;
use mpcal_runtime::deploy::BoxError;

use crate::model::{Account, BranchHandle, Request};

/// Submits the payments from standard input.
pub async fn order(branch: BranchHandle) -> Result<(), BoxError> {
    let mut payments = read_commands("`pay BRANCH AMOUNT`", |words| match *words {
        ["pay", to, amount] => Some(Request {
            to: to.parse().ok()?,
            amount: amount.parse().ok()?,
        }),
        _ => None,
    });

    let branches = 1..=branch.constants().num_branches;
    while let Some(payment) = payments.recv().await {
        // The model assumes valid orders. Money that is sent to an unknown branch would never arrive.
        if payment.amount > 0 && payment.to != branch.id() && branches.contains(&payment.to) {
            branch.wish()?.send(payment).await;
        } else {
            eprintln!("expected another branch in {branches:?} and a positive amount");
        }
    }
    Ok(())
}

/// Prints the balance of `account`, and its numbers of payments made and received.
pub fn show(_branch: i64, account: Account) -> Result<()> {
    println!("{} {} {}", account.balance, account.paid, account.received);
    Ok(())
}
