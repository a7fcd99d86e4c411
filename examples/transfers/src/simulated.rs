//! Deterministic simulation of the branches under crashes, power losses and partitions, while they transfer money.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{ensure, Result};
use clap::Parser;
use mpcal_check::simulation::{self, Faults};
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::branch::OPENING;
use crate::model::Account;
use crate::workload::arguments::Arguments;
use crate::workload::deployment;

/// The most recently reported state of each branch's account, by branch ID.
type Statements = Mutex<BTreeMap<i64, Account>>;

#[test]
fn no_money_is_lost_under_faults() {
    let summary = simulation::check(1, |mut simulation| {
        let arguments = Arguments::parse_from(["transfers", "--payments", "200"]);
        let latest = Arc::new(Statements::default());
        let recorded = latest.clone();
        let show = move |id, account| record(&recorded, id, &account);
        simulation.deploy(&deployment(&arguments, Duration::from_millis(100), show));
        let during = Duration::from_secs(20);
        simulation.faults(Faults {
            during,
            power_losses: 10.0,
            kills: 10.0,
            partitions: 10.0,
            ..Faults::default()
        });
        simulation.run(|_| async move {
            loop {
                let sum = |part: fn(&Account) -> i64| latest.lock().values().map(part).sum::<i64>();
                if sum(|account| account.received) == arguments.branches * arguments.payments {
                    let total = sum(|account| account.balance);
                    let opening = arguments.branches * OPENING;
                    ensure!(
                        total == opening,
                        "the total balance changed from {opening} to {total}"
                    );
                    return Ok(());
                }
                sleep(Duration::from_secs(1)).await;
            }
        })
    });
    println!("{summary}");
}

/// Records a statement of branch `id`. Fails if it is older than an earlier statement, which would mean that a durable
/// change was lost.
fn record(latest: &Statements, id: i64, account: &Account) -> Result<()> {
    let before = latest.lock().insert(id, account.clone());
    let is_current = before
        .is_none_or(|before| before.paid <= account.paid && before.received <= account.received);
    ensure!(
        is_current,
        "branch {id} lost payments that an earlier statement showed"
    );
    Ok(())
}
