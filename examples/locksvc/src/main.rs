//! A centralized lock service over TCP.
//!
//! `locksvc --cluster cluster.toml --node NAME` runs one node. Without a cluster file, the [`workload`] runs.

#[cfg(test)]
mod simulated;
mod work;
mod workload;

use std::process::{ExitCode, Termination};
use std::time::Duration;

use crate::work::{Register, Work};

/// The code generated from `locksvc.tla`.
mod model {
    mpcal_runtime::include_model!("locksvc");
}

fn main() -> ExitCode {
    if loopback::is_workload() {
        return workload::main().report();
    }

    let register = Register::new(Duration::from_millis(1), false);
    model::deployment()
        .bind_holding(move |client| Ok(Work::new(client.id(), register.clone())))
        .main()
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
