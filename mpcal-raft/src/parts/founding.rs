//! The check that an empty server makes before it helps to found a cluster.
//!
//! Wiped founders look like new ones, and vote for each other. A peer with data halts them, but it may be down. An empty
//! server therefore takes no part in a founding election until every other founder has confirmed that it is new, or the
//! operator has said so, and never once a founder has answered with committed data. It still follows a leader, and votes
//! for a server with entries: their configuration names the disks that count.
//!
//! A confirmation need not be recent. The voters of two founding elections have a server in common, which was wiped in
//! between and has asked all founders since.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mpcal_runtime::host::{self, Address};
use mpcal_runtime::value::Str;
use parking_lot::Mutex;
use tokio::task::JoinSet;

use super::evidence::{EvidenceFile, Subject};
use super::inquiry::{ANSWER_TIME, Inquiries, Occupant};

/// The subject of a veto, which holds for as long as the directory has no entries.
const EMPTY: Subject = Subject { disk: 0, last: 0 };
/// The pause before the founders are asked again, while one of them has yet to confirm.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// The time for which an empty sole founder listens before it founds a cluster. If it was wiped, the members that were
/// added since then dial it, at intervals of up to 1.28 s, and halt it. Once it has founded the cluster, they no longer
/// can, because they look like the members of an old cluster that had its address.
pub const OBJECTION_TIME: Duration = Duration::from_millis(1500);

/// The founders that have yet to confirm that a server is new, with their addresses. Clones share them.
#[derive(Clone, Default)]
pub struct AwaitedFounders(Arc<Mutex<BTreeMap<i64, Address>>>);

impl AwaitedFounders {
    pub(crate) fn ids(&self) -> Vec<i64> {
        self.0.lock().keys().copied().collect()
    }

    /// Returns a list such as "node 2 at a:1 and node 3 at b:1", or `None` if no founder is awaited.
    pub fn describe(&self, name: fn(i64) -> String) -> Option<String> {
        let awaited = self.0.lock();
        let names: Vec<_> = awaited
            .iter()
            .map(|(id, address)| format!("{} at {address}", name(*id)))
            .collect();

        match &names[..] {
            [] => None,
            [name] => Some(name.clone()),
            [first @ .., last] => Some(format!("{} and {last}", first.join(", "))),
        }
    }
}

/// One server's permission to found a cluster.
pub struct Founding {
    /// The ids and addresses of the other founders.
    founders: BTreeMap<i64, Address>,
    awaited: AwaitedFounders,
    /// The record of the address at which a server with data has answered.
    veto: EvidenceFile,
    is_allowed: AtomicBool,
}

impl Founding {
    /// Describes a server that would found a cluster with `founders`, and keeps `awaited` up to date. If the operator
    /// `assumes_new`, a founder that does not answer is not awaited.
    #[must_use]
    pub fn new(
        founders: BTreeMap<i64, Address>,
        assumes_new: bool,
        awaited: AwaitedFounders,
        veto: EvidenceFile,
    ) -> Self {
        if !assumes_new {
            awaited.0.lock().clone_from(&founders);
        }
        Self {
            is_allowed: AtomicBool::new(founders.is_empty()),
            founders,
            awaited,
            veto,
        }
    }

    pub(super) fn is_allowed(&self) -> bool {
        self.is_allowed.load(Ordering::Relaxed)
    }

    /// Asks the other founders for as long as the server `is_empty`. Returns a warning if one has vetoed the founding.
    /// `disk` returns the identity of the server's disk.
    pub(super) async fn run(
        &self,
        inquiries: &Arc<Inquiries>,
        group: &Str,
        is_empty: impl Fn() -> bool,
        disk: impl Fn() -> i64,
    ) -> Option<String> {
        let veto = self.ask_while_empty(inquiries, group, is_empty, disk).await;
        self.awaited.0.lock().clear();
        veto
    }

    async fn ask_while_empty(
        &self,
        inquiries: &Arc<Inquiries>,
        group: &Str,
        is_empty: impl Fn() -> bool,
        disk: impl Fn() -> i64,
    ) -> Option<String> {
        if self.founders.is_empty() || !is_empty() {
            return None;
        }

        // A veto ends when the operator takes its address off the list, which then was wrong.
        match self.veto.load(EMPTY) {
            Ok(Some(address)) if self.is_founder(&address) => return Some(self.explain(&address)),
            Ok(_) => {}
            Err(error) => {
                let path = self.veto.path().display();
                return Some(format!(
                    "this server founds no cluster, because it cannot read {path}: {error}"
                ));
            }
        }

        while is_empty() {
            let mut answers = self.ask_all(inquiries, group);
            while let Some(answer) = answers.join_next().await {
                let Ok((id, Some(occupant))) = answer else {
                    continue;
                };
                // A node that does not run the group may still have its data.
                let Some(server) = occupant.server else {
                    continue;
                };

                let known_disk = server.asker.map(|(_, known)| known);
                let is_expected = known_disk.map(|known| [0, disk()].contains(&known));
                if server.cluster != 0 {
                    return self.withdraw(id, is_expected == Some(true));
                }
                // A follower can hold committed entries before it learns that they are committed.
                if occupant.id == id && is_expected != Some(false) {
                    self.awaited.0.lock().remove(&id);
                }
            }

            let is_confirmed = self.awaited.0.lock().is_empty();
            self.is_allowed.store(is_confirmed, Ordering::Relaxed);
            host::sleep(if is_confirmed {
                ANSWER_TIME
            } else {
                RETRY_DELAY
            })
            .await;
        }
        None
    }

    /// Asks all other founders at once. Each task returns a founder's id, and the process at its address.
    fn ask_all(&self, inquiries: &Arc<Inquiries>, group: &Str) -> JoinSet<(i64, Option<Occupant>)> {
        let mut answers = JoinSet::new();
        for (id, address) in self.founders.clone() {
            let inquiries = inquiries.clone();
            let group = group.clone();
            answers.spawn(host::task(async move {
                (id, inquiries.ask(&address, &group).await)
            }));
        }
        answers
    }

    /// Gives up the founding, because the founder `id` has committed data. Returns a warning unless its cluster
    /// `expects` this server.
    fn withdraw(&self, id: i64, expects: bool) -> Option<String> {
        self.is_allowed.store(false, Ordering::Relaxed);

        // A founder that merely starts late has lost nothing. Those that have founded the cluster are a majority, so
        // their vetoes suffice.
        if expects {
            return None;
        }

        let address = self.founders[&id].to_string();
        self.veto.record(EMPTY, &address);
        Some(self.explain(&address))
    }

    fn is_founder(&self, address: &str) -> bool {
        self.founders
            .values()
            .any(|founder| founder.to_string() == address)
    }

    fn explain(&self, address: &str) -> String {
        format!(
            "this server has no data, and founds no cluster, because the server at {address} has answered with data \
             of an existing one. Add this server to that cluster, or correct the list of founders. If that cluster is \
             gone for good, remove {} and restart",
            self.veto.path().display()
        )
    }
}
