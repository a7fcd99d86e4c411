//! The replicas: the binding that the model leaves open, and a user's handle to the store.

use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::deploy::BindContext;
use mpcal_runtime::host::unique;
use mpcal_runtime::resource::{Client, Output};
use mpcal_runtime::value::Str;

use crate::model::{
    self, Constants, Deployment, ReplicaHandle, Request, RequestKind, Told, ToldRecord,
};

/// Users receive results through an output channel.
impl Told for Output<ToldRecord> {}

/// The time that a user waits for an answer. It is long because a command can complete only when all replicas are up.
const CALL_TIMEOUT: Duration = Duration::from_secs(120);

/// Returns the nodes of a store with `replicas` replicas.
pub fn deployment(replicas: i64) -> Deployment {
    model::deployment()
        .constants(Constants::for_production(replicas))
        .stored_as("Replica(_)", "replica")
        .stored_as("entries[_]", "entries")
        .bind_told(BindContext::output)
}

/// A user's handle to the store at one replica.
#[derive(Clone)]
pub struct Store {
    id: i64,
    client: Client<(i64, i64), Request, ToldRecord>,
}

impl Store {
    /// Connects to `replica`. Call this once for each replica, because the handle takes all of its results.
    pub fn new(replica: &ReplicaHandle) -> Result<Self> {
        let client = Client::new(
            replica.wish()?,
            replica.handle("told")?,
            |told: &ToldRecord| (told.by, told.number),
        );
        Ok(Self {
            id: replica.id(),
            client,
        })
    }

    /// Submits a command and returns the value of `key` after the command has been applied.
    pub async fn call(&self, kind: RequestKind, key: Str, value: Str) -> Result<Str> {
        // The number identifies the command, and must be unique even across crashes.
        let number = (unique()? >> 1) as i64;
        let command = Request {
            kind,
            key,
            value,
            number,
        };
        Ok(self
            .client
            .call((self.id, number), command, CALL_TIMEOUT)
            .await?
            .value)
    }
}
