//! The addresses of a node's peers, which follow the memberships of all its groups.
//!
//! A peer's own messages determine its address, once they have passed the [screen](crate::parts::screen). A silent peer is
//! sought at its address in the node's settings. If that is known to have been the peer's, the peer may have moved on, and
//! is sought in turns there and at its address in the membership. Any other setting overrides the membership, so that a
//! copy of a cluster with addresses of its own never dials the original.

use std::collections::BTreeMap;
use std::time::Duration;

use mpcal_runtime::host::{self, Address};
use mpcal_runtime::resource::Peers;
use mpcal_runtime::value::{Function, Str};
use tokio::time::Instant;

use crate::model::Configuration;

/// The time for which a peer counts as present after its last message, or after it was last seen to be a member.
const GRACE: Duration = Duration::from_secs(3);

pub(crate) struct AddressBook {
    pub peers: Peers<i64>,
    /// The id of this node, until it has seen its first membership.
    starting_id: Option<i64>,
    configured: BTreeMap<i64, Address>,
    /// The configured addresses that a membership has held, or that a peer has left. The node stores them.
    pub replaceable: Function<i64, Str>,
    /// The address in each peer's last message, and the time of that message.
    heard: BTreeMap<i64, (Str, Instant)>,
    needed_at: BTreeMap<i64, Instant>,
    created_at: Instant,
}

impl AddressBook {
    pub(crate) fn new(id: i64, configured: BTreeMap<i64, Address>) -> Self {
        Self {
            peers: configured.clone().into_iter().collect(),
            needed_at: configured.keys().map(|id| (*id, host::now())).collect(),
            starting_id: Some(id),
            replaceable: Function::new(),
            heard: BTreeMap::new(),
            created_at: host::now(),
            configured,
        }
    }

    /// Records a message from the peer `id`, which gives `address` as its own.
    pub(crate) fn learn(&mut self, id: i64, address: &Str) {
        let now = host::now();
        self.needed_at.insert(id, now);

        let earlier = self.heard.insert(id, (address.clone(), now));
        if earlier.is_none_or(|(earlier, _)| earlier != *address)
            && let Ok(address) = address.as_str().parse()
        {
            if self.configured.get(&id) != Some(&address) {
                self.allow_replacement(id);
            }
            self.assign(id, address);
        }
    }

    /// Records that a long message from the peer `id` was still arriving at the time `at`.
    pub(crate) fn refresh(&mut self, id: i64, at: Instant) {
        let heard_at = self.heard.get_mut(&id).map(|(_, time)| time);
        for time in heard_at.into_iter().chain(self.needed_at.get_mut(&id)) {
            *time = at.max(*time);
        }
    }

    /// Enters the members of `configuration`, and keeps them from being pruned.
    pub(crate) fn follow(&mut self, configuration: &Configuration) {
        if !configuration.members.is_empty() {
            self.adopt_settings(configuration);
        }

        let now = host::now();
        for (id, member) in configuration.members.iter() {
            self.needed_at.insert(id, now);

            let configured = self.configured.get(&id).cloned();
            let stored = member.details.as_str().parse().ok();
            if configured == stored {
                self.allow_replacement(id);
            }

            if self.is_heard(id) {
                continue;
            }
            self.heard.remove(&id);

            let stored = stored.filter(|_| !self.is_overridden(id));
            let turn = (now - self.created_at).as_secs() / GRACE.as_secs();
            let address = if turn.is_multiple_of(2) {
                configured.or(stored)
            } else {
                stored.or(configured)
            };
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

    /// Lets the membership replace every setting of a node that release 0.1.4 has left at its recorded address.
    ///
    /// That release has not stored which settings were once right. Two peers that had both moved would never find each other.
    fn adopt_settings(&mut self, configuration: &Configuration) {
        let Some(own) = self
            .starting_id
            .take()
            .filter(|_| self.replaceable.is_empty())
        else {
            return;
        };

        let recorded = configuration.members.get(&own);
        let recorded: Option<Address> = recorded.and_then(|own| own.details.as_str().parse().ok());
        if recorded.is_some() && recorded.as_ref() == self.configured.get(&own) {
            for id in Vec::from_iter(self.configured.keys().copied()) {
                self.allow_replacement(id);
            }
        }
    }

    fn allow_replacement(&mut self, id: i64) {
        if self.is_overridden(id) {
            let configured = self.configured[&id].to_string();
            self.replaceable.insert(id, configured.into());
        }
    }

    fn is_overridden(&self, id: i64) -> bool {
        self.configured.get(&id).is_some_and(|configured| {
            let replaceable = self.replaceable.get(&id);
            replaceable.is_none_or(|address| address.as_str() != configured.to_string())
        })
    }

    fn holder(&self, address: &Address) -> Option<i64> {
        self.peers
            .to_map()
            .into_iter()
            .find_map(|(id, known)| (known == *address).then_some(id))
    }

    fn is_occupied(&self, address: &Address) -> bool {
        self.holder(address).is_some_and(|id| self.is_heard(id))
    }

    fn is_heard(&self, id: i64) -> bool {
        let heard = self.heard.get(&id);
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
    use crate::model::{self, Member};

    /// Returns the addresses at which `book` seeks the silent peer 2, whose record has the address `stored`.
    async fn sought(book: &mut AddressBook, stored: &str) -> [String; 2] {
        let mut configuration = model::constants(0).no_configuration();
        let member = Member {
            disk: 1,
            promotes: false,
            details: stored.into(),
        };
        configuration.members.insert(2, member);

        let mut addresses = [String::new(), String::new()];
        for address in &mut addresses {
            book.follow(&configuration);
            *address = book.peers.get(&2).unwrap().to_string();
            host::sleep(GRACE).await;
        }
        addresses
    }

    #[tokio::test(start_paused = true)]
    async fn a_stored_address_replaces_only_a_setting_that_was_once_right() {
        let mut book = AddressBook::new(1, [(2, "own:1".parse().unwrap())].into());
        assert_eq!(sought(&mut book, "other:1").await, ["own:1", "own:1"]);

        sought(&mut book, "own:1").await;
        assert_eq!(sought(&mut book, "moved:1").await, ["own:1", "moved:1"]);
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_node_at_its_recorded_address_trusts_the_settings_of_an_earlier_release() {
        let settings = [(2, "two:1"), (3, "three:1")].map(|(id, text)| (id, text.parse().unwrap()));
        for (recorded, is_overridden) in [("two:1", false), ("production:1", true)] {
            let mut book = AddressBook::new(2, settings.clone().into());
            sought(&mut book, recorded).await;
            sought(&mut book, "two:1").await;
            assert_eq!(book.is_overridden(3), is_overridden);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_peer_outside_all_groups_is_forgotten() {
        let mut book = AddressBook::new(1, [(2, "two:1".parse().unwrap())].into());
        host::sleep(2 * GRACE).await;
        book.learn(3, &"three:1".into());

        book.prune();
        assert_eq!(book.peers.to_map().into_keys().collect::<Vec<_>>(), [3]);
    }
}
