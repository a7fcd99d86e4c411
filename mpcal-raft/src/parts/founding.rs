//! The check that an empty server makes before it helps to found a cluster.
//!
//! Wiped founders look like new ones, and vote for each other. A peer with data halts them, but its objection could lose
//! the race with their election. An empty server therefore asks the other founders first, and takes no part in a founding
//! election once one of them has answered with committed data. It still follows a leader, and votes for a server with
//! entries.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mpcal_runtime::host::{self, Address};
use mpcal_runtime::value::Str;
use tokio::task::JoinSet;

use super::evidence::{EvidenceFile, Subject};
use super::inquiry::{ANSWER_TIME, Inquiries, Occupant};

/// The subject of a veto, which holds for as long as the directory has no entries.
const EMPTY: Subject = Subject { disk: 0, last: 0 };

/// One server's permission to found a cluster.
pub struct Founding {
    /// The addresses of the other founders.
    founders: Vec<Address>,
    /// The record of the address at which a server with data has answered.
    veto: EvidenceFile,
    is_allowed: AtomicBool,
}

impl Founding {
    /// Describes a server that would found a cluster with the servers at `founders`.
    #[must_use]
    pub fn new(founders: Vec<Address>, veto: EvidenceFile) -> Self {
        Self {
            is_allowed: AtomicBool::new(founders.is_empty()),
            founders,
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
            let Some((address, occupant)) = self.find_data(inquiries, group).await else {
                self.is_allowed.store(true, Ordering::Relaxed);
                host::sleep(ANSWER_TIME).await;
                continue;
            };
            self.is_allowed.store(false, Ordering::Relaxed);

            // A founder that merely starts late has lost nothing. Those that have founded the cluster are a majority,
            // so their vetoes suffice.
            let record = occupant.server.and_then(|server| server.asker);
            if record.is_some_and(|(_, known)| [0, disk()].contains(&known)) {
                return None;
            }

            let address = address.to_string();
            self.veto.record(EMPTY, &address);
            return Some(self.explain(&address));
        }
        None
    }

    /// Returns a founder that has committed data, if one answers.
    async fn find_data(
        &self,
        inquiries: &Arc<Inquiries>,
        group: &Str,
    ) -> Option<(Address, Occupant)> {
        let mut answers = JoinSet::new();
        for address in self.founders.clone() {
            let inquiries = inquiries.clone();
            let group = group.clone();
            answers.spawn(host::task(async move {
                let occupant = inquiries.ask(&address, &group).await?;
                let has_data = occupant.server.as_ref()?.cluster != 0;
                has_data.then_some((address, occupant))
            }));
        }

        while let Some(answer) = answers.join_next().await {
            if let Ok(Some(found)) = answer {
                return Some(found);
            }
        }
        None
    }

    fn is_founder(&self, address: &str) -> bool {
        self.founders
            .iter()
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
