//! The user's side of a client. The model's client finds the primary by switching servers after each timeout.

use std::time::UNIX_EPOCH;

use anyhow::Result;
use mpcal_runtime::resource::{InputSender, OutputReceiver};
use mpcal_runtime::value::Str;

use crate::model::{ClientHandle, Command, RequestKind, ToldRecord};

/// A handle to a client, which submits one command at a time.
pub struct Client {
    commands: InputSender<Command>,
    told: OutputReceiver<ToldRecord>,
    /// The sequence number of the client's latest command.
    number: i64,
}

impl Client {
    /// Connects to `process`. The commands get sequence numbers above `number`.
    pub fn new(process: &ClientHandle, number: i64) -> Result<Self> {
        Ok(Self {
            commands: process.handle("wish")?,
            told: process.handle("told")?,
            number,
        })
    }

    /// Submits a command and waits for its result.
    pub async fn call(&mut self, kind: RequestKind, key: &Str, value: Str) -> ToldRecord {
        self.number += 1;
        self.commands
            .send(Command {
                kind,
                key: key.clone(),
                value,
                number: self.number,
            })
            .await;
        self.told.receive().await
    }
}

/// Returns a starting sequence number that exceeds those of earlier runs: the current time in microseconds.
///
/// Servers remember each client's last sequence number across runs, and treat lower numbers as duplicates.
pub fn starting_number() -> Result<i64> {
    Ok(UNIX_EPOCH.elapsed()?.as_micros().try_into()?)
}
