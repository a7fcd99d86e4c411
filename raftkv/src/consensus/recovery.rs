//! The gate that keeps clients away from a server until its state is known to be current.
//!
//! An older state lacks acknowledged writes, and may lack the users that protect the keys. The server may have
//! acknowledged any entry of its log, so it serves nothing until each of them is applied or replaced. An empty server
//! may have lost its data, so it serves nothing until it has applied the entry that binds it to its disk.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use mpcal_raft::parts::applied_file::EntryId;
use mpcal_raft::parts::founding::{AwaitedFounders, OBJECTION_TIME};
use mpcal_runtime::host;
use mpcal_runtime::resource::Shared;

use super::data_directory::REMEDY;
use super::data_directory::applied_path;
use super::founding;
use super::progress::{Progress, Published};
use super::raft_log::Contents;
use super::sessions::COMMAND_TIMEOUT;
use crate::raft::{Configuration, Entry, Identity, NOBODY};
use crate::settings::ConsensusSettings;
use crate::signal;

/// The time that the peers get to recognize a whole data directory as an old copy, unless a leader accepts it sooner.
const PEER_GRACE: Duration = Duration::from_secs(1);
/// The number of election timeouts for which a call waits at the gate.
const AWAITED_ELECTIONS: u32 = 10;

/// A gate that opens once. Clones refer to the same gate.
#[derive(Clone)]
pub(crate) struct RecoveryGate {
    is_open: signal::Sender<bool>,
    /// The entry up to which the server must have applied the cluster's log.
    required: EntryId,
    /// The explanation for the operator while the gate is closed.
    reason: Arc<str>,
    /// The founders for which the server waits, which explain more than `reason`.
    pub awaited_founders: AwaitedFounders,
    timeout: Duration,
    is_only_voter: bool,
    leader: Shared<i64>,
}

impl RecoveryGate {
    /// Creates the closed gate of a server that starts with the given log and the given content of the file `applied`.
    ///
    /// # Errors
    /// Fails if the log lacks applied entries, and there is no other voter to supply them.
    pub(crate) fn new(
        settings: &ConsensusSettings,
        contents: &Contents,
        applied: Option<EntryId>,
        is_only_voter: bool,
        leader: &Shared<i64>,
        awaited_founders: AwaitedFounders,
    ) -> Result<Self> {
        let file = applied_path(&settings.data);
        let file = file.display();
        let last = contents.last();
        let last_term = contents
            .log
            .iter()
            .fold(contents.snapshot.term, |_, entry| entry.term);
        let last_write = last_write(contents);
        let known = applied.unwrap_or_default();

        let doubt = if known.index > last {
            // A leader can apply an entry that only its followers have flushed.
            let log = settings.data.join("log");
            let loss = format!(
                "{} ends at entry {last}, but {file} shows that entry {} was applied",
                log.display(),
                known.index
            );
            ensure!(!is_only_voter, "{loss}. {REMEDY}");
            Some(loss)
        } else if known >= last_write {
            None
        } else if applied.is_some() {
            Some(format!(
                "{file} confirms only {} of the {last} entries in the log",
                known.index
            ))
        } else {
            Some(format!("{file} is missing, empty or damaged"))
        };

        let reason = match doubt.filter(|_| !is_only_voter) {
            Some(doubt) => format!(
                "this member cannot show that its data is current, because {doubt}. Start a majority of the members; \
                 if they are lost for good, restart this one with --force-new-cluster. Its log ends in term \
                 {last_term}, at index {last}"
            ),
            None if last == 0 => format!(
                "this member has no data in {} yet, and waits for a leader: start a majority of the members",
                settings.data.display()
            ),
            None => "this member is still applying its log, or waits for a leader to accept it"
                .to_owned(),
        };

        let is_founding_alone = is_only_voter && last == 0;
        let shortest_timeout = if is_founding_alone {
            2 * PEER_GRACE + OBJECTION_TIME
        } else {
            2 * PEER_GRACE
        };

        Ok(Self {
            is_open: signal::Sender::new(false),
            required: known.max(last_write),
            reason: reason.into(),
            awaited_founders,
            timeout: (AWAITED_ELECTIONS * settings.election_timeout)
                .clamp(shortest_timeout, COMMAND_TIMEOUT),
            is_only_voter,
            leader: leader.clone(),
        })
    }

    /// Waits until the gate is open.
    pub(crate) async fn opened(&self) {
        // This value keeps the sender, so waiting cannot fail.
        let _ = self.is_open.subscribe().wait_for(|is_open| *is_open).await;
    }

    /// Waits for as long as an election may take. Returns the reason if the gate is still closed then.
    pub(crate) async fn pass(&self) -> Result<(), Cow<'_, str>> {
        if *self.is_open.borrow() {
            return Ok(());
        }

        let opened_within = |limit| Box::pin(host::timeout(limit, self.opened()));
        let outcome = opened_within(self.timeout).await;
        if outcome.is_ok() || self.leader.load() == NOBODY {
            let explain = |_| match founding::explain(&self.awaited_founders) {
                Some(wait) => Cow::from(wait),
                None => Cow::from(&*self.reason),
            };
            return outcome.map_err(explain);
        }

        // The constructor limits `self.timeout` to `COMMAND_TIMEOUT`.
        let outcome = opened_within(COMMAND_TIMEOUT - self.timeout).await;
        outcome.map_err(|_| "this member is still catching up with the leader's log".into())
    }

    /// Opens the gate as soon as the `published` state of the server with the given identity is current.
    pub(crate) async fn open_when_current(self, published: Published, identity: Identity) {
        // Compare terms first. A new leader may have replaced the required entry with a shorter log, which need never
        // reach that index.
        let is_applied = |now: &Progress| {
            EntryId {
                term: now.applied_term,
                index: now.applied,
            } >= self.required
        };
        let is_bound = |now: &Configuration| {
            now.members
                .get(&identity.server)
                .is_some_and(|member| member.disk == identity.disk)
        };

        let open = async {
            if !self.is_only_voter {
                let _ = host::timeout(PEER_GRACE, self.leader_is_known()).await;
            }
            let _ = published.progress.subscribe().wait_for(is_applied).await;
            let _ = published.configuration.subscribe().wait_for(is_bound).await;
            self.is_open.send_replace(true);
        };
        let report = async {
            if let Err(reason) = self.pass().await {
                tracing::warn!("refusing all clients: {reason}");
                self.opened().await;
                tracing::info!("this member has caught up, and serves clients");
            }
        };
        tokio::join!(open, report);
    }

    async fn leader_is_known(&self) {
        let mut version = 0;
        while self.leader.load() == NOBODY {
            version = self.leader.changed(version).await;
        }
    }
}

/// Returns the last entry after the snapshot that holds a request or a configuration, or the zero id if there is none.
fn last_write(Contents { snapshot, log }: &Contents) -> EntryId {
    let has_effect = |entry: &Entry| entry.request.client != NOBODY || !entry.change.is_empty();
    let entries = (snapshot.from + 1..).zip(log.iter());
    let last = entries
        .filter(|(index, entry)| *index > snapshot.index && has_effect(entry))
        .last();
    last.map(|(index, entry)| EntryId {
        term: entry.term,
        index,
    })
    .unwrap_or_default()
}
