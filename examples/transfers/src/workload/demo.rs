//! The default demo: runs the branches as child processes, kills and restarts them, and checks that money is conserved.

use std::collections::BTreeMap;
use std::env;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::arguments::Arguments;
use crate::branch::OPENING;

/// The longest wait for a branch to make progress. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// An account statement, as printed by a branch.
#[derive(Clone, Copy, Debug, Default)]
struct AccountStatement {
    balance: i64,
    paid: i64,
    received: i64,
}

/// A branch's child process, and the latest statement that it printed.
struct Branch {
    process: Child,
    statement: watch::Receiver<AccountStatement>,
}

impl Branch {
    fn start(arguments: &Arguments, data: &Path, id: i64) -> Result<Self> {
        let mut command = Command::new(env::current_exe()?);
        command
            .arg("branch")
            .arg(id.to_string())
            .arg("--data")
            .arg(data);
        for (name, value) in [
            ("--branches", arguments.branches),
            ("--payments", arguments.payments),
        ] {
            command.arg(name).arg(value.to_string());
        }
        command
            .arg("--base-port")
            .arg(arguments.base_port.to_string());
        let mut process = command.stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
        let output = process
            .stdout
            .take()
            .context("the branch's standard output is not piped")?;
        let (sender, statement) = watch::channel(AccountStatement::default());
        tokio::spawn(async move {
            let mut lines = BufReader::new(output).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                let numbers: Vec<i64> = line
                    .split(' ')
                    .filter_map(|number| number.parse().ok())
                    .collect();
                if let [balance, paid, received] = numbers[..] {
                    sender.send_replace(AccountStatement {
                        balance,
                        paid,
                        received,
                    });
                }
            }
        });
        Ok(Self { process, statement })
    }

    /// Waits until the branch prints a statement that satisfies `condition`, and returns that statement.
    async fn wait_for(
        &mut self,
        condition: impl FnMut(&AccountStatement) -> bool,
    ) -> Result<AccountStatement> {
        let statement = timeout(TIMEOUT, self.statement.wait_for(condition))
            .await
            .context("timed out waiting for a branch to make progress")?;
        Ok(*statement.context("a branch exited unexpectedly")?)
    }
}

/// Starts the branches, kills and restarts them `--kills` times, and checks the accounts once all payments have
/// arrived.
pub async fn run(arguments: &Arguments, data: &Path) -> Result<()> {
    let started = Instant::now();
    let mut branches = BTreeMap::new();
    for id in 1..=arguments.branches {
        branches.insert(id, Branch::start(arguments, data, id)?);
    }
    for kill in 0..arguments.kills {
        sleep(Duration::from_millis(20 + u64::from(kill) * 37 % 60)).await;
        let id = 1 + i64::from(kill) * 7 % arguments.branches;
        let branch = branches
            .get_mut(&id)
            .with_context(|| format!("branch {id} is not running"))?;
        // On Unix this sends `SIGKILL`, so the branch cannot shut down cleanly.
        branch.process.kill().await?;
        let before = *branch.statement.borrow();
        *branch = Branch::start(arguments, data, id)?;
        let after = branch
            .wait_for(|statement| statement.balance + statement.paid + statement.received > 0)
            .await?;
        ensure!(
            after.paid >= before.paid && after.received >= before.received,
            "branch {id} lost payments in a crash: {before:?} became {after:?}"
        );
        println!(
            "branch {id} was killed, and is back with {} payments made, {} received",
            after.paid, after.received
        );
    }
    let mut total = 0;
    let mut received = 0;
    for branch in branches.values_mut() {
        branch
            .wait_for(|statement| statement.paid == arguments.payments)
            .await?;
    }
    let all = arguments.branches * arguments.payments;
    let everything = async {
        while received < all {
            sleep(Duration::from_millis(10)).await;
            let statements = branches.values().map(|branch| *branch.statement.borrow());
            (total, received) = statements.fold((0, 0), |(t, r), statement| {
                (t + statement.balance, r + statement.received)
            });
        }
    };
    timeout(TIMEOUT, everything)
        .await
        .context("timed out waiting for all payments to arrive")?;
    let seconds = started.elapsed().as_secs_f64();
    println!(
        "{all} payments in {seconds:.2} s, {:.0} a second",
        all as f64 / seconds
    );
    ensure!(
        received == all,
        "{all} payments were made, {received} have arrived"
    );
    ensure!(
        total == arguments.branches * OPENING,
        "the total balance changed from {} to {total}",
        arguments.branches * OPENING
    );
    println!("no money was lost, and none was made");
    // Wait for the children to exit, so that the next run finds their ports free.
    for branch in branches.values_mut() {
        branch.process.kill().await?;
    }
    Ok(())
}
