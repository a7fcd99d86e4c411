//! The workload: users put and get, and the recorded history is checked for linearizability.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use fastrand::Rng;
use mpcal_check::linearizability::{Explained, Object, Operation, Verdict, linearize, partition};
use mpcal_runtime::value::Str;
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::model::RequestKind::{self, Get, Put};
use crate::replica::Store;

/// The sequential specification of one key: a read-write register.
struct Key;

impl Object for Key {
    type State = Str;
    type Input = (RequestKind, Str, Str);
    type Output = Str;

    fn initial(&self) -> Str {
        Str::literal("")
    }

    fn apply(
        &self,
        state: &Str,
        (kind, _, value): &Self::Input,
        output: Option<&Str>,
    ) -> Option<Str> {
        let next = if *kind == Put { value } else { state };
        output
            .is_none_or(|output| output == next)
            .then(|| next.clone())
    }
}

/// The history of all users' commands and their results.
pub struct History {
    commands: u64,
    keys: u64,
    recorder: Mutex<Recorder>,
}

#[derive(Default)]
struct Recorder {
    operations: Vec<Operation<(RequestKind, Str, Str), Str>>,
    /// A logical clock that ticks at each call and return. Linearizability depends only on the order of these events.
    time: Duration,
}

impl Recorder {
    fn tick(&mut self) -> Duration {
        self.time += Duration::from_nanos(1);
        self.time
    }
}

impl History {
    /// Creates an empty history for a workload of `commands` commands on `keys` keys.
    pub fn new(commands: u64, keys: u64) -> Self {
        Self {
            commands,
            keys,
            recorder: Mutex::default(),
        }
    }

    /// Returns `true` if all commands have been submitted.
    #[cfg(test)]
    pub fn is_over(&self) -> bool {
        self.recorder.lock().operations.len() as u64 == self.commands
    }

    /// Submits random commands to `store` until the workload has none left. A random delay of up to `pause` follows
    /// each command.
    pub async fn run_user(self: Arc<Self>, store: Store, pause: Duration) -> Result<()> {
        loop {
            let (index, mut random, (kind, key, value)) = {
                let mut recorder = self.recorder.lock();
                let index = recorder.operations.len();
                let called = recorder.tick();
                if index as u64 == self.commands {
                    return Ok(());
                }
                let mut random = Rng::with_seed(index as u64);
                let kind = if random.bool() { Put } else { Get };
                let input = (
                    kind,
                    Str::from(format!("key-{}", random.u64(..self.keys))),
                    Str::from(index.to_string()),
                );
                recorder.operations.push(Operation {
                    client: index as u64,
                    input: input.clone(),
                    called,
                    returned: None,
                });
                (index, random, input)
            };
            let output = store.call(kind, key, value).await?;
            {
                let mut recorder = self.recorder.lock();
                let time = recorder.tick();
                recorder.operations[index].returned = Some((output, time));
            }
            sleep(pause.mul_f64(random.f64())).await;
        }
    }

    /// Checks that the history is linearizable, one key at a time.
    pub fn check(&self) -> Result<()> {
        let operations = self.recorder.lock().operations.clone();
        for (key, history) in partition(operations, |(_, key, _)| key.clone()) {
            let verdict = linearize(&Key, &history, Duration::from_secs(60));
            let is_linearizable = matches!(verdict, Verdict::Linearizable(_));
            ensure!(
                is_linearizable,
                "{}: {}",
                key.as_str(),
                Explained(&history, &verdict)
            );
        }
        Ok(())
    }
}
