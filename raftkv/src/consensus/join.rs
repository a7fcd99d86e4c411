//! The lookup by which a new server learns the id that the cluster gave it when it was added.
//!
//! The newcomer has no id yet, so the two mailboxes of this link have fixed indices. A member answers one newcomer at a
//! time, and a newcomer whose answer went astray asks again.

use std::time::Duration;

use anyhow::{Result, bail};
use mpcal_runtime::host::{self, Address};
use mpcal_runtime::resource::{Mailboxes, Peers, Shared};
use mpcal_runtime::value::{Seq, Str};

use super::members::Details;
use super::peers::PeerPort;
use crate::raft::Configuration;
use crate::settings::ConsensusSettings;

const CHANNEL: &str = "join";
const MEMBER: i64 = 0;
const NEWCOMER: i64 = 1;
/// The time for which a newcomer waits for one member's answer.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);
/// The time for which a newcomer keeps asking after a negative answer, which may have come from a lagging member.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(2);
/// The time for which a newcomer keeps asking if no member answers.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);
/// The number of questions after which a silent member counts as stopped.
const ATTEMPTS: usize = 3;

/// The newcomer's peer address and, in an answer, the member's configuration.
type Packet = (Str, Seq<Configuration>);

/// One server's end of the link.
pub(crate) struct Lookup {
    mailboxes: Mailboxes<i64, Packet>,
    peers: Peers<i64>,
    index: i64,
}

impl Lookup {
    fn open(port: &PeerPort, index: i64) -> Result<Self> {
        let peers = Peers::new();
        let builder = Mailboxes::builder(&port.config).channel(&port.channels()?, CHANNEL);
        Ok(Self {
            mailboxes: builder.local([index]).peers(&peers).open()?,
            peers,
            index,
        })
    }

    /// Opens a member's end.
    pub(crate) fn for_member(port: &PeerPort) -> Result<Self> {
        Self::open(port, MEMBER)
    }

    async fn send(&self, to: Address, packet: &Packet) {
        self.peers.insert(MEMBER + NEWCOMER - self.index, to);
        // The mailboxes follow the address book in a task of their own.
        host::sleep(Duration::from_millis(10)).await;
        let _ = self
            .mailboxes
            .try_send(&(MEMBER + NEWCOMER - self.index), packet);
    }

    /// Asks the member at `other` for its configuration, on behalf of the server at `own_address`.
    async fn ask(&self, other: &Address, own_address: &Address) -> Option<Configuration> {
        self.send(other.clone(), &(own_address.to_string().into(), Seq::new()))
            .await;
        let (_, answer) = host::timeout(ANSWER_TIMEOUT, self.mailboxes.receive(&NEWCOMER))
            .await
            .ok()?;
        answer.at(1).ok().cloned()
    }

    /// Answers newcomers. Never returns.
    pub(crate) async fn answer(self, configuration: Shared<Configuration>) {
        loop {
            let (newcomer, _) = self.mailboxes.receive(&MEMBER).await;
            if let Ok(address) = newcomer.as_str().parse() {
                self.send(address, &(newcomer, Seq::from([configuration.load()])))
                    .await;
            }
        }
    }
}

/// Asks the other servers in `initial_cluster` for the id of the member at this server's address, and enters the
/// members into the address books of `port`.
pub(crate) async fn find_id(port: &PeerPort, settings: &ConsensusSettings) -> Result<i64> {
    let own_address = &settings.this_member()?.peers;
    let source = &settings.source;
    let others: Vec<_> = settings
        .initial_cluster
        .iter()
        .filter(|member| member.peers != *own_address)
        .collect();
    let lookup = Lookup::open(port, NEWCOMER)?;
    let mut deadline = host::now() + SILENCE_TIMEOUT;
    let mut failure = format!(
        "no other member of the initial cluster answers: check their addresses in {source}"
    );
    for other in others.iter().cycle() {
        if host::now() >= deadline {
            break;
        }
        let Some(configuration) = lookup.ask(&other.peers, own_address).await else {
            continue;
        };
        let found = configuration
            .members
            .iter()
            .find(|(_, member)| Details::of(member).peers().as_ref() == Some(own_address));
        failure = match found {
            Some((id, member)) if member.disk == 0 => {
                port.update(&configuration);
                return Ok(id);
            }
            Some((id, _)) => format!(
                "member {id:x} at {own_address} has run before, but {} is empty; run \
                 `etcdctl member remove {id:x}` and `etcdctl member add`, then start this server again",
                settings.data.display()
            ),
            None => format!(
                "it has no member at {own_address}: run `etcdctl member add` with this peer URL first"
            ),
        };
        deadline = deadline.min(host::now() + REFUSAL_TIMEOUT);
        host::sleep(ANSWER_TIMEOUT / 5).await;
    }
    bail!("cannot join the cluster: {failure}")
}

/// Returns the configurations of those `peers` that answer the server at `address`.
pub(super) async fn configurations(
    port: &PeerPort,
    peers: &[Address],
    address: &Address,
) -> Result<Vec<Configuration>> {
    let lookup = Lookup::open(port, NEWCOMER)?;
    let mut answers = Vec::new();
    for peer in peers {
        answers.extend(lookup.ask(peer, address).await);
    }
    Ok(answers)
}

/// Returns `true` if a member of `configuration` other than `id`, which is at `own_address`, is running in the same
/// cluster.
pub(super) async fn has_running_peer(
    port: &PeerPort,
    configuration: &Configuration,
    id: i64,
    own_address: &Address,
) -> Result<bool> {
    let lookup = Lookup::open(port, NEWCOMER)?;
    let others = configuration
        .members
        .iter()
        .filter(|(other, _)| *other != id);
    let addresses: Vec<_> = others
        .filter_map(|(_, member)| Details::of(member).peers())
        .collect();

    for address in addresses.iter().cycle().take(ATTEMPTS * addresses.len()) {
        if lookup
            .ask(address, own_address)
            .await
            .is_some_and(|theirs| theirs.cluster == configuration.cluster)
        {
            return Ok(true);
        }
    }
    Ok(false)
}
