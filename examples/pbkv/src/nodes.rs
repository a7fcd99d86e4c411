//! The nodes of the store: the bindings that the model leaves open, and the layout on 127.0.0.1.

use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::deploy::{BindContext, Cluster};
use mpcal_runtime::resource::Delivery::Relaxed;
use mpcal_runtime::resource::{Batched, Each, Input, Mailboxes, Output};

use crate::model::{
    self, Answer, Answers, Command, Constants, Deployment, Reply, Request, Requests, Told,
    ToldRecord, Wish,
};

/// Relaxed mailboxes drop messages to a crashed process, and lose their queued messages in a crash.
impl Requests for Batched<Mailboxes<i64, Request>> {}
impl Answers for Each<Mailboxes<i64, Reply>> {}
impl Answer for Mailboxes<i64, Reply> {}

impl Wish for Input<Command> {}
impl Told for Output<ToldRecord> {}

/// The ID of the first client. All clients run on its node.
pub const FIRST_CLIENT: i64 = 3;

/// The maximum number of requests that are applied, replicated and flushed as one batch.
const MAX_BATCH: usize = 256;

/// The maximum size of a message between the servers, in bytes. It is large because one message holds the whole state.
const MAX_MESSAGE: usize = 1 << 28;

/// The time that a client waits for an answer before it retries at the other server.
const RETRY_TIMEOUT: Duration = Duration::from_millis(250);

/// Returns the witness, the servers and `clients` clients.
pub fn deployment(clients: i64) -> Deployment {
    model::deployment()
        .constants(Constants::for_production(clients))
        .stored_as("Server(_)", "server")
        .stored_as("Judge(_)", "witness")
        .stored_as("entries[_]", "entries")
        .stored_as("answered[_]", "answers")
        .bind_server_requests(|server| Ok(Batched::new(server.mailboxes(Relaxed)?, MAX_BATCH)))
        .bind_client_requests(|client| Ok(Batched::new(client.mailboxes(Relaxed)?, 1)))
        .bind_answer(|server| Ok(Each(server.mailboxes(Relaxed)?)))
        .bind_client_answers(|client| Ok(client.mailboxes(Relaxed)?))
        .bind_wish(BindContext::input)
        .bind_told(BindContext::output)
}

/// Returns the nodes for `clients` clients, and their layout on the ports from `base_port`.
pub fn describe(clients: i64, base_port: u16) -> Result<(Deployment, Cluster<Constants>)> {
    let deployment = deployment(clients);
    let cluster = deployment
        .loopback(base_port)?
        .name_nodes("server")
        .timer("late", RETRY_TIMEOUT);
    let cluster = cluster.resource("network", |network| network.max_frame = Some(MAX_MESSAGE));
    let mut cluster = cluster.colocate("clients", FIRST_CLIENT..FIRST_CLIENT + clients);
    cluster.settings.failure_detector.interval = Duration::from_millis(100);
    cluster.settings.failure_detector.timeout = Duration::from_millis(500);
    Ok((deployment, cluster))
}
