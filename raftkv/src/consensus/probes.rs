//! The probes that measure the round-trip time to each peer, and count the failures to reach it.
//!
//! They have a link of their own, because followers exchange no Raft messages, and a Raft response waits for the disk.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::host;
use mpcal_runtime::resource::{Mailboxes, Shared};

use super::peers::PeerPort;
use crate::raft::Configuration;

const CHANNEL: &str = "probes";
/// The interval between two probes of a peer.
const INTERVAL: Duration = Duration::from_secs(1);

/// The sender's id, `true` for a response, and the prober's time in microseconds.
type Probe = (i64, bool, i64);

/// Returns the task that probes the peers of server `id` and answers their probes.
pub(crate) fn start(
    id: i64,
    port: &PeerPort,
    configuration: Shared<Configuration>,
) -> Result<impl Future<Output = ()> + use<>> {
    let builder =
        Mailboxes::<i64, Probe>::builder(&port.config).channel(&port.channels()?, CHANNEL);
    Ok(run(
        id,
        builder.local([id]).peers(&port.peers).open()?,
        configuration,
    ))
}

async fn run(id: i64, mailboxes: Mailboxes<i64, Probe>, configuration: Shared<Configuration>) {
    let start = host::now();
    let clock = || (host::now() - start).as_micros() as i64;
    let mut silent = BTreeSet::new();
    // The time from which each peer's probes count. Earlier ones may have waited for a connection.
    let mut reachable_since = BTreeMap::new();

    loop {
        let members = configuration.load().members;
        for (peer, _) in members.iter().filter(|(peer, _)| *peer != id) {
            let has_failed = !silent.insert(peer);
            metrics::counter!("etcd_network_peer_sent_failures_total", "To" => format!("{peer:x}"))
                .increment(has_failed.into());
            if has_failed {
                reachable_since.remove(&peer);
            }
            mailboxes.try_send(&peer, &(id, false, clock()));
        }

        let receive = async {
            loop {
                let (peer, is_response, sent_at) = mailboxes.receive(&id).await;
                if !is_response {
                    mailboxes.try_send(&peer, &(id, true, sent_at));
                } else if silent.remove(&peer)
                    && sent_at >= *reachable_since.entry(peer).or_insert_with(clock)
                {
                    let time = Duration::from_micros(clock().abs_diff(sent_at));
                    metrics::histogram!("etcd_network_peer_round_trip_time_seconds", "To" => format!("{peer:x}"))
                        .record(time);
                }
            }
        };
        let _ = host::timeout(INTERVAL, receive).await;
    }
}
