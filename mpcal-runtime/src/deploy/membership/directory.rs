//! A node's view of the cluster: the fixed nodes, and the address of each member's inboxes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

use super::protocol::Entry;
use crate::deploy::cluster::NodeSpec;
use crate::host::Address;
use crate::value::Value;

/// A function that updates a link's address book, given the index of an inbox and its address, if it still has one.
type Subscriber = Box<dyn Fn(&Value, Option<&Address>) + Send>;

pub(in crate::deploy) struct Directory {
    pub(super) fixed_nodes: watch::Sender<Vec<NodeSpec>>,
    table: Mutex<Table>,
}

#[derive(Default)]
struct Table {
    ids: BTreeSet<Value>,
    addresses: BTreeSet<Address>,
    /// The address of each inbox, by the variable of its link and its index.
    inboxes: BTreeMap<(String, Value), Address>,
    subscribers: BTreeMap<String, Vec<Subscriber>>,
}

impl Directory {
    pub(super) fn new(fixed_nodes: Vec<NodeSpec>) -> Arc<Self> {
        Arc::new(Self {
            fixed_nodes: watch::Sender::new(fixed_nodes),
            table: Mutex::default(),
        })
    }

    /// Replaces the fixed nodes. A member node registers again only if their addresses have changed.
    pub(in crate::deploy) fn set_fixed_nodes(&self, nodes: Vec<NodeSpec>) {
        self.fixed_nodes.send_if_modified(|current| {
            let previous = std::mem::replace(current, nodes);
            let addresses = current.iter().map(|node| &node.address);
            addresses.ne(previous.iter().map(|node| &node.address))
        });
    }

    /// Returns the ids of the registered processes.
    pub(in crate::deploy) fn ids(&self) -> Vec<Value> {
        self.table.lock().ids.iter().cloned().collect()
    }

    /// Returns the addresses of the registered nodes.
    pub(in crate::deploy) fn addresses(&self) -> Vec<Address> {
        self.table.lock().addresses.iter().cloned().collect()
    }

    /// Calls `subscriber` for each current inbox of `link`, and for each later change.
    pub(in crate::deploy) fn subscribe(&self, link: String, subscriber: Subscriber) {
        let mut table = self.table.lock();
        for ((inbox_link, index), address) in &table.inboxes {
            if *inbox_link == link {
                subscriber(index, Some(address));
            }
        }
        table.subscribers.entry(link).or_default().push(subscriber);
    }

    /// Replaces the members with `entries`.
    pub(super) fn replace<'e>(&self, entries: impl Iterator<Item = &'e Arc<Entry>>) {
        let mut ids = BTreeSet::new();
        let mut addresses = BTreeSet::new();
        let mut inboxes = BTreeMap::new();
        for entry in entries {
            ids.extend(entry.ids.iter().cloned());
            addresses.insert(entry.address.clone());
            for inbox in &entry.inboxes {
                inboxes.insert(inbox.clone(), entry.address.clone());
            }
        }

        let mut table = self.table.lock();
        let all: BTreeSet<_> = table.inboxes.keys().chain(inboxes.keys()).collect();
        for inbox @ (link, index) in all {
            let address = inboxes.get(inbox);
            let has_changed = address != table.inboxes.get(inbox);
            let subscribers = table.subscribers.get(link).filter(|_| has_changed);
            for subscriber in subscribers.into_iter().flatten() {
                subscriber(index, address);
            }
        }

        table.ids = ids;
        table.addresses = addresses;
        table.inboxes = inboxes;
    }
}
