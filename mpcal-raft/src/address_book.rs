//! The addresses of a node's peers, which follow the memberships of all its groups.
//!
//! A peer's own messages take precedence over the node's settings, and those over the address with which the peer was
//! added. A member can therefore move, and a node can answer a leader that it has never heard of.

use std::collections::BTreeMap;
use std::time::Duration;

use mpcal_runtime::host::{self, Address};
use mpcal_runtime::resource::Peers;
use mpcal_runtime::value::Str;
use tokio::time::Instant;

use crate::model::Configuration;

/// The time for which a peer counts as present after its last message, or after it was last seen to be a member.
const GRACE: Duration = Duration::from_secs(3);

pub(crate) struct AddressBook {
    pub peers: Peers<i64>,
    configured: BTreeMap<i64, Address>,
    /// The address in each peer's last message, and the time of that message.
    heard: BTreeMap<i64, (Str, Instant)>,
    needed_at: BTreeMap<i64, Instant>,
}

impl AddressBook {
    pub(crate) fn new(configured: BTreeMap<i64, Address>) -> Self {
        Self {
            peers: configured.clone().into_iter().collect(),
            needed_at: configured.keys().map(|id| (*id, host::now())).collect(),
            heard: BTreeMap::new(),
            configured,
        }
    }

    /// Records a message from the peer `id`, which gives `address` as its own.
    pub(crate) fn learn(&mut self, id: i64, address: &Str) {
        let now = host::now();
        self.needed_at.insert(id, now);

        let earlier = self.heard.insert(id, (address.clone(), now));
        if earlier.is_none_or(|(earlier, _)| earlier != *address) {
            if let Ok(address) = address.as_str().parse() {
                self.assign(id, address);
            }
        }
    }

    /// Enters the members of `configuration`, and keeps them from being pruned.
    pub(crate) fn follow(&mut self, configuration: &Configuration) {
        let now = host::now();
        for (id, member) in configuration.members.iter() {
            self.needed_at.insert(id, now);
            if self.peers.get(&id).is_some() {
                continue;
            }

            let address = self
                .configured
                .get(&id)
                .cloned()
                .or_else(|| member.details.as_str().parse().ok());
            if let Some(address) = address.filter(|address| !self.is_occupied(address)) {
                self.assign(id, address);
            }
        }
    }

    /// Forgets the silent peers that are in no group, which frees their queues and connections.
    pub(crate) fn prune(&mut self) {
        let now = host::now();
        for (id, _) in self.needed_at.extract_if(.., |_, at| now - *at > GRACE) {
            self.peers.remove(&id);
            self.heard.remove(&id);
        }
    }

    fn holder(&self, address: &Address) -> Option<i64> {
        self.peers
            .to_map()
            .into_iter()
            .find_map(|(id, known)| (known == *address).then_some(id))
    }

    fn is_occupied(&self, address: &Address) -> bool {
        let heard = self.holder(address).and_then(|id| self.heard.get(&id));
        heard.is_some_and(|(_, at)| host::now() - *at <= GRACE)
    }

    /// Gives `address` to the peer `id`, and takes it from the node that this peer replaces.
    fn assign(&mut self, id: i64, address: Address) {
        let holder = self.holder(&address);
        if holder == Some(id) {
            return;
        }

        if let Some(former) = holder {
            self.peers.remove(&former);
            self.heard.remove(&former);
        }
        self.peers.insert(id, address);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_silent_peer_outside_all_groups_is_forgotten() {
        let mut book = AddressBook::new([(2, "two:1".parse().unwrap())].into());
        host::sleep(2 * GRACE).await;
        book.learn(3, &"three:1".into());

        book.prune();
        assert_eq!(book.peers.to_map().into_keys().collect::<Vec<_>>(), [3]);
    }
}
