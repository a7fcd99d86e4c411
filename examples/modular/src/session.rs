//! A client's session, which numbers its commands so that the store can drop duplicates.

use std::time::Duration;

use anyhow::{Context, Result};
use mpcal_runtime::resource::AnswerError;
use mpcal_runtime::value::Str;
use tokio::time::timeout;

use crate::node::Clients;
use crate::store::{Command, Entry};

/// The time that a client waits for an answer before it retries at the next replica.
const RETRY_TIMEOUT: Duration = Duration::from_millis(500);

/// The time limit for one command, including retries. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A client that submits one command at a time.
pub struct Session {
    id: i64,
    /// The sequence number of the client's latest command.
    number: i64,
    /// The replicas to which the client can send commands.
    replicas: Vec<Clients>,
    /// The index of the current replica, modulo the number of replicas.
    index: usize,
}

impl Session {
    /// Creates the session of the client `id`, which tries the replica at `index` first.
    pub fn new(id: i64, replicas: Vec<Clients>, index: usize) -> Self {
        Self {
            id,
            number: 0,
            replicas,
            index,
        }
    }

    /// Submits a command, and retries at the next replica after each timeout until the command is answered.
    pub async fn call(&mut self, op: Str, key: &Str, value: Str) -> Result<Entry> {
        self.number += 1;
        let command_id = (self.id, self.number);
        let command = Command {
            client: self.id,
            number: self.number,
            op,
            key: key.clone(),
            value,
        };
        let answered = async {
            loop {
                let replica = &self.replicas[self.index % self.replicas.len()];
                match replica
                    .call(command_id, command.clone(), RETRY_TIMEOUT)
                    .await
                {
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
