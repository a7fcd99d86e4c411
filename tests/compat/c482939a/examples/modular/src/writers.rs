//! The workload: clients put and get, and check that each put is applied exactly once.

use std::time::{Duration, Instant};

use anyhow::{ensure, Context, Result};
use mpcal_runtime::host::unique;
use mpcal_runtime::resource::AnswerError;
use mpcal_runtime::value::Str;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::node::Clients;
use crate::store::{Command, Entry, GET, PUT};

/// The time that a client waits for an answer before it retries at the next replica.
const RETRY_TIMEOUT: Duration = Duration::from_millis(500);

/// The time limit for one command, including retries. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The workload's settings: the number of clients per replica, and of rounds per client.
pub struct Writers {
    clients: i64,
    rounds: i64,
    /// The lowest client ID that has not been used yet. The next run of the workload numbers its clients from here.
    first: i64,
}

/// A client that reads and writes its own key.
struct Writer {
    id: i64,
    key: Str,
    /// The sequence number of the client's latest command.
    number: i64,
    /// The replicas to which the client can send commands.
    replicas: Vec<Clients>,
    /// The index of the current replica, modulo the number of replicas.
    index: usize,
}

impl Writers {
    pub fn new(clients: i64, rounds: i64) -> Result<Self> {
        let first = (unique()? >> 2) as i64;
        Ok(Self {
            clients,
            rounds,
            first,
        })
    }

    /// Runs the workload and prints its throughput.
    ///
    /// Each replica gets the same number of clients. Each client repeatedly puts a value under its own key and reads it
    /// back.
    pub async fn put_and_get(&mut self, replicas: &[Clients]) -> Result<()> {
        let started = Instant::now();
        let mut tasks = JoinSet::new();
        let count = self.clients * replicas.len() as i64;
        for index in 0..count {
            let id = self.first + index;
            let key = Str::from(format!("key of {id}"));
            let number = 0;
            let writer = Writer {
                id,
                key,
                number,
                replicas: replicas.to_vec(),
                index: index as usize,
            };
            tasks.spawn(writer.work(self.rounds));
        }
        while let Some(done) = tasks.join_next().await {
            done??;
        }
        self.first += count;
        let commands = 2 * self.rounds * count;
        let seconds = started.elapsed().as_secs_f64();
        println!(
            "{commands} commands in {seconds:.2} s, {:.0} a second",
            commands as f64 / seconds
        );
        Ok(())
    }
}

impl Writer {
    async fn work(mut self, rounds: i64) -> Result<()> {
        for version in 1..=rounds {
            let value = Str::from(format!("value {version}"));
            let put = self.call(PUT, value.clone()).await?;
            let got = self.call(GET, Str::from("")).await?;
            let expected = Entry { value, version };
            ensure!(
                put == expected && got == expected,
                "{}: expected {expected}, but put returned {put} and get returned {got}",
                self.key
            );
        }
        Ok(())
    }

    /// Submits a command, and retries at the next replica after each timeout until the command is answered.
    async fn call(&mut self, op: Str, value: Str) -> Result<Entry> {
        self.number += 1;
        let key = (self.id, self.number);
        let command = Command {
            client: self.id,
            number: self.number,
            op,
            key: self.key.clone(),
            value,
        };
        let answered = async {
            loop {
                let replica = &self.replicas[self.index % self.replicas.len()];
                match replica.call(key, command.clone(), RETRY_TIMEOUT).await {
                    Ok(answer) => return Ok(answer.outcome),
                    Err(AnswerError::TimedOut) => self.index += 1,
                    Err(other) => return Err(other),
                }
            }
        };
        Ok(timeout(TIMEOUT, answered)
            .await
            .context("timed out waiting for any replica to answer")??)
    }
}
