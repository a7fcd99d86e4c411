//! The side channel that holds off timeouts while heartbeats wait behind a large value on a slow link.

use std::future::Future;
use std::time::Duration;

use anyhow::Result;
use mpcal_raft::parts::keepalive::{GroupView, Keepalive};
use mpcal_runtime::resource::Durable;

use super::peers::{Inbox, PeerPort};

const CHANNEL: &str = "keepalive";
/// The number of [`Keepalive`]'s intervals in an election timeout. It sends a pulse in every second one, which would be too
/// rare with raftkv's four heartbeats in a timeout.
const INTERVALS_PER_TIMEOUT: u32 = 8;

/// Returns the task that exchanges pulses with the peers whose messages are still arriving in `inbox`.
pub(crate) fn start(
    id: i64,
    port: &PeerPort,
    inbox: &Inbox,
    term: Durable<i64>,
    election_timeout: Duration,
) -> Result<impl Future<Output = ()> + use<>> {
    let keepalive = Keepalive::open(id, &port.channels()?, CHANNEL, &port.peers, &port.config)?;
    let link = inbox.link.mailboxes.clone();
    let interval = election_timeout / INTERVALS_PER_TIMEOUT;

    let leader = inbox.context.leader.clone();
    let configuration = inbox.context.configuration.clone();
    let timer = inbox.context.timer.clone();
    let groups = move || {
        let current = configuration.load();
        vec![GroupView {
            name: "".into(),
            cluster: current.cluster,
            term: term.load(),
            leader: leader.load(),
            members: current.members.keys().collect(),
            voters: current.voters,
            timer: timer.clone(),
        }]
    };
    Ok(async move { keepalive.run(&link, interval, groups).await })
}
