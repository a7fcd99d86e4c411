//! The history of the clients' operations on integer registers, and its check for linearizability.

use std::cell::RefCell;
use std::time::Duration;

use mpcal_sim::linearizability::{Explained, Object, Operation, Verdict, linearize, partition};
use mpcal_sim::simulation::World;

/// A key, and the value to put or `None` to read. The output of each operation is the register's value after it.
pub type Input = (i64, Option<i64>);

#[derive(Clone, Copy)]
pub enum Register {
    LastPutWins,
    FirstPutWins,
}

impl Object for Register {
    type State = i64;
    type Input = Input;
    type Output = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn apply(&self, state: &i64, (_, put): &Input, output: Option<&i64>) -> Option<i64> {
        let next = match (self, put) {
            (Self::FirstPutWins, _) if *state != 0 => *state,
            (_, put) => put.unwrap_or(*state),
        };
        output.is_none_or(|output| *output == next).then_some(next)
    }
}

#[derive(Default)]
pub struct History(RefCell<Vec<Operation<Input, i64>>>);

impl History {
    /// Runs and records `operation`, which returns `None` if its outcome is unknown.
    pub async fn record(
        &self,
        world: &World,
        input: Input,
        operation: impl Future<Output = Option<i64>>,
    ) -> Option<i64> {
        let called = world.elapsed();
        let output = operation.await;

        // A read without a result says nothing, and would only slow the search down.
        if output.is_some() || input.1.is_some() {
            let mut operations = self.0.borrow_mut();
            let client = operations.len() as u64;
            operations.push(Operation {
                client,
                input,
                called,
                returned: output.map(|output| (output, world.elapsed())),
            });
        }
        output
    }

    /// Fails unless the history is linearizable, and has enough acknowledged puts to mean something.
    pub fn check(self, register: Register) -> Result<(), String> {
        let operations = self.0.into_inner();
        let acknowledged = operations
            .iter()
            .filter(|it| it.input.1.is_some() && it.returned.is_some());
        if acknowledged.count() < 5 {
            return Err("hardly any put was acknowledged".to_owned());
        }

        for part in partition(operations, |(key, _)| *key).values() {
            let verdict = linearize(&register, part, Duration::from_secs(60));
            if !matches!(verdict, Verdict::Linearizable(_)) {
                return Err(Explained(part, &verdict).to_string());
            }
        }
        Ok(())
    }
}
