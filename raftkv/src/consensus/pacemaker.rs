//! The thread that vouches for a busy server.
//!
//! One long step or request, such as the deletion of many keys, keeps a server from sending heartbeats or responses.
//! This thread then sends pulses on a link of its own, which postpone the peers' timeouts. A server that is dead,
//! stopped or unreachable sends none.

use std::future::Future;

use anyhow::Result;
use mpcal_runtime::host;
use mpcal_runtime::resource::{Mailboxes, Peers, Shared};
use tokio::sync::oneshot;

use super::peers::PeerPort;
use super::timer::ElectionTimer;

const CHANNEL: &str = "pulses";

/// Starts the thread of server `id`, and returns the task that receives the peers' pulses. Dropping the task stops the
/// thread.
///
/// A simulated server gets no thread, because its steps take no time.
pub(crate) fn start(
    id: i64,
    port: &PeerPort,
    leader: &Shared<i64>,
    timer: &ElectionTimer,
) -> Result<impl Future<Output = ()> + use<>> {
    let pulses = Mailboxes::<i64, i64>::builder(&port.config)
        .channel(&port.channels()?, CHANNEL)
        .local([id])
        .open()?;
    let (running, stopped) = oneshot::channel::<()>();
    if host::is_os() {
        let config = port.config.clone();
        let members = port.peers.clone();
        let leader = leader.clone();
        let timer = timer.clone();
        let pulse = async move {
            let peers = Peers::new();
            let mailboxes = Mailboxes::<i64, i64>::builder(&config)
                .name(CHANNEL)
                .peers(&peers)
                .open()?;
            send_pulses(id, &mailboxes, (&members, &peers), &leader, &timer).await;
            std::io::Result::Ok(())
        };
        std::thread::Builder::new().name("pacemaker".to_owned()).spawn(move || {
            let run = async {
                tokio::select! {
                    _ = stopped => Ok(()),
                    failed = pulse => failed,
                }
            };
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            if let Err(error) = runtime.and_then(|runtime| runtime.block_on(run)) {
                tracing::warn!(%error, "cannot send pulses, so long requests may cause elections");
            }
        })?;
    }
    let leader = leader.clone();
    let timer = timer.clone();
    Ok(async move {
        let _running = running;
        loop {
            let from = pulses.receive(&id).await;
            if [id, from].contains(&leader.load()) {
                timer.postpone();
            }
        }
    })
}

/// While the server is stalled, sends pulses to its followers if it leads, and otherwise to its leader. `peers`, the
/// address book of `mailboxes`, is kept in step with `members`.
async fn send_pulses(
    id: i64,
    mailboxes: &Mailboxes<i64, i64>,
    (members, peers): (&Peers<i64>, &Peers<i64>),
    leader: &Shared<i64>,
    timer: &ElectionTimer,
) {
    loop {
        host::sleep(timer.heartbeat_interval / 2).await;
        let members = members.to_map();
        let leader = leader.load();
        let is_stalled = timer.is_stalled();
        for former in peers
            .to_map()
            .keys()
            .filter(|peer| !members.contains_key(peer))
        {
            peers.remove(former);
        }
        for (member, address) in members.into_iter().filter(|(member, _)| *member != id) {
            let address = address.channel(CHANNEL);
            if peers.get(&member).as_ref() != Some(&address) {
                peers.insert(member, address);
            }
            if is_stalled && [id, member].contains(&leader) {
                let _ = mailboxes.try_send(&member, &id);
            }
        }
    }
}
