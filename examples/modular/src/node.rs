//! A node: one consensus server and one replica of the store, connected by a pair of channels.
//!
//! The server and the replica come from two separately checked models. Each model assumes that the other follows an
//! interface, which `agreement.tla` defines and calls the *seam* (assume-guarantee reasoning). The channels implement
//! that interface.

use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::deploy::{BindContext, Cluster, seam};
use mpcal_runtime::resource::Delivery::Relaxed;
use mpcal_runtime::resource::{Client, Each, Input, Mailboxes, Output};

use crate::consensus::{self, Constants, Deployment, Inbox, Message, Post, ServerHandle};
use crate::store::{self, Answer, AnswerRecord, Command, ReplicaHandle, Wish};

/// Relaxed mailboxes may lose messages, which the consensus model allows.
impl Inbox for Mailboxes<i64, Message> {}
impl Post for Each<Mailboxes<i64, Message>> {}

impl Wish for Input<Command> {}
impl Answer for Output<AnswerRecord> {}

pub const NODES: i64 = 3;

/// The minimum time without a message from the leader after which a server becomes a candidate. The actual time is
/// random, and up to twice as long.
const ELECTION: Duration = Duration::from_millis(250);
const HEARTBEAT: Duration = Duration::from_millis(50);

/// The capacity of each direction of the seam, in commands.
const CAPACITY: usize = 1024;

/// The maximum message size, in bytes. It is large because an election transfers whole logs.
const MAX_MESSAGE: usize = 1 << 28;

/// A handle for submitting commands to a replica. A command is identified by its client's ID and its sequence number.
pub type Clients = Client<(i64, i64), Command, AnswerRecord>;

/// Returns the consensus servers, each with its replica of the store.
pub fn deployment() -> Deployment {
    let (ask, asked) = seam(CAPACITY);
    let (decided, decisions) = seam(CAPACITY);
    let store = store::deployment()
        .bind_ask(ask)
        .bind_decided(decisions)
        .bind_wish(BindContext::input)
        .bind_answer(BindContext::output);

    consensus::deployment()
        .constants(Constants::for_production(NODES))
        .embed(move |outer| {
            store
                .clone()
                .constants(store::Constants::for_production(outer.num_servers))
        })
        .stored_as("Server(_).term", "term")
        .stored_as("Server(_).origin", "origin")
        .stored_as("Server(_).log", "log")
        .bind_ask(asked)
        .bind_decided(decided)
        .bind_inbox(|server| Ok(server.mailboxes(Relaxed)?))
        .bind_send(|server| Ok(Each(server.mailboxes(Relaxed)?)))
}

/// Returns the nodes, and their layout on the ports from `base_port`.
pub fn describe(base_port: u16) -> Result<(Deployment, Cluster<Constants>)> {
    let deployment = deployment();
    let cluster = deployment
        .loopback(base_port)?
        .name_nodes("node")
        .timer("heartbeat", HEARTBEAT);
    let cluster = cluster
        .timer("election", ELECTION)
        .resource("election", |timer| timer.jitter = Some(ELECTION));
    Ok((
        deployment,
        cluster.resource("network", |network| network.max_frame = Some(MAX_MESSAGE)),
    ))
}

/// Connects to the replica beside `server`. Call this once after each start, because the handle takes all answers.
pub fn connect(server: &ServerHandle) -> Result<Clients> {
    let replica: ReplicaHandle = server.embedded()?;
    Ok(Client::new(
        replica.handle("wish")?,
        replica.handle("answer")?,
        |a: &AnswerRecord| (a.client, a.number),
    ))
}
