//! A fixed node's admission of its peers: the [`Gate`] of its port.
//!
//! Each run of a peer is admitted once, by an [exchange](super::protocol), before any mailbox takes its messages.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::lineage::{Finding, Loss, NO_LOG, Sighting};
use super::protocol::{Credentials, Refusal, Statement};
use super::table::Table;
use super::verdict::{Verdict, describe_loss};
use super::volumes;
use crate::base::encoding::{decode, encode};
use crate::deploy::cluster::NodeSpec;
use crate::deploy::node::NodeCore;
use crate::host::{self, Admission, Boxed, Gate, PeerPosition, log_warning};
use crate::resource::MailboxConfig;

/// The time for which a handshake waits for the call of a peer that this node cannot reach.
const CALLBACK_LIMIT: Duration = Duration::from_secs(1);

/// One node's identity, and its decisions about its peers.
pub(in crate::deploy) struct Gatekeeper {
    /// The node's credentials, in which `has_log` is always `false`.
    pub(super) own: Credentials,
    /// `true` with `lost_data = "continue"`.
    pub(super) tolerates_loss: bool,
    pub(super) config: MailboxConfig,
    directory: PathBuf,
    pub(super) core: Weak<NodeCore>,
    /// The lock under which a [late log](super::late_log) gets its identity.
    pub(super) attachment: Mutex<()>,
    /// The table, which the node owns. A cancelled task must not keep the log from the node's next start.
    table: OnceLock<Weak<Table>>,
    /// The other fixed nodes.
    peers: Mutex<Vec<NodeSpec>>,
    pub(super) state: Mutex<State>,
    /// Notified when `state` changes. A `watch` channel wakes its receivers in a random order, which no seed reproduces.
    state_changed: Notify,
    /// Notified when a peer reports a new log position.
    pub(super) advanced: Arc<Notify>,
    /// A lock for each peer, so that the handshakes of many shards cause one call at a time.
    pub(super) calls: Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<()>>>>,
    /// The peers that have been seen at their addresses in this run.
    addressed: Mutex<BTreeSet<String>>,
    /// The run of each peer that the last warning was about. The lock also serializes changes to the list of volumes.
    warned: Mutex<BTreeMap<String, u64>>,
}

#[derive(Default)]
pub(super) struct State {
    /// `true` once the start of this run is on disk.
    pub(super) is_open: bool,
    /// `true` once the node has consulted its peers, and none has reported a loss. Mailboxes wait for this.
    pub(super) is_confirmed: bool,
    /// `true` if the node has a log, and the start of this run is on disk there.
    pub(super) has_log: bool,
    /// `true` once the node has tried to give a [late log](super::late_log) its identity.
    pub(super) is_log_late: bool,
    /// The error with which the node stops for a loss of its data.
    pub(super) failure: Option<String>,
    /// The peers whose memories this run has been compared with, and has passed.
    pub(super) consulted: BTreeSet<String>,
    /// The admitted run of each peer.
    pub(super) admitted: BTreeMap<String, (u64, Arc<PeerPosition>)>,
}

/// A run of a peer that has passed an exchange.
pub(super) struct Candidate {
    name: String,
    run: u64,
    /// The state of the peer's log, or `None` if it has none.
    sighting: Option<Sighting>,
    is_addressed: bool,
}

impl Gatekeeper {
    /// Creates the gatekeeper of `core`, which is the node `own`.
    pub(super) fn new(core: &Arc<NodeCore>, own: &NodeSpec) -> io::Result<Self> {
        let settings = &core.cluster.settings;
        Ok(Self {
            own: Credentials {
                model: core.model.to_owned(),
                name: own.name.clone(),
                address: own.address.clone(),
                process: own.processes.first().cloned(),
                run: host::unique()?,
                has_log: false,
            },
            tolerates_loss: settings.tolerates_loss(),
            config: settings.mailboxes.clone(),
            directory: core.data().to_owned(),
            core: Arc::downgrade(core),
            attachment: Mutex::default(),
            table: OnceLock::new(),
            peers: Mutex::default(),
            state: Mutex::default(),
            state_changed: Notify::new(),
            advanced: Arc::default(),
            calls: Mutex::default(),
            addressed: Mutex::default(),
            warned: Mutex::default(),
        })
    }

    /// Replaces the list of fixed nodes, which includes this one.
    pub(in crate::deploy) fn set_nodes(&self, mut nodes: Vec<NodeSpec>) {
        nodes.retain(|node| node.name != self.own.name);
        *self.peers.lock() = nodes;
    }

    pub(super) fn peer(&self, name: &str) -> Option<NodeSpec> {
        let peers = self.peers.lock();
        peers.iter().find(|peer| peer.name == name).cloned()
    }

    /// Returns the peer that `theirs` claims to be. A copy or a stranger may have another name, but has its processes.
    pub(super) fn find(&self, theirs: &Credentials) -> Option<NodeSpec> {
        if theirs.model != self.own.model {
            return None;
        }

        let runs_process = |peer: &&NodeSpec| {
            let mut claimed = theirs.process.iter();
            claimed.any(|process| peer.processes.contains(process))
        };
        let by_process = || self.peers.lock().iter().find(runs_process).cloned();
        self.peer(&theirs.name).or_else(by_process)
    }

    /// Starts to answer exchanges. The start of this run must be on disk.
    pub(super) fn open(&self, table: &Arc<Table>) {
        let has_log = table.wal().is_some();
        self.table.get_or_init(|| Arc::downgrade(table));
        self.change_state(|state| {
            state.has_log = has_log;
            state.is_open = true;
        });
    }

    pub(super) fn change_state(&self, change: impl FnOnce(&mut State)) {
        change(&mut self.state.lock());
        self.state_changed.notify_waiters();
    }

    pub(super) async fn wait_until(&self, condition: impl Fn(&State) -> bool) {
        loop {
            let changed = self.state_changed.notified();
            if condition(&self.state.lock()) {
                return;
            }
            changed.await;
        }
    }

    pub(super) fn has_consulted(&self, peer: &str) -> bool {
        self.state.lock().consulted.contains(peer)
    }

    /// Returns the table, or fails if the node has ended or is not open yet.
    pub(super) fn table(&self) -> io::Result<Arc<Table>> {
        let table = self.table.get().and_then(Weak::upgrade);
        table.ok_or_else(|| io::ErrorKind::NotConnected.into())
    }

    pub(super) fn describe(&self) -> Credentials {
        Credentials {
            has_log: self.state.lock().has_log,
            ..self.own.clone()
        }
    }

    /// Refuses a process that claims to be `peer`, although another one answers at that address.
    pub(super) fn refuse_copy(&self, peer: &NodeSpec, theirs: &Credentials) -> Refusal {
        // A deposed leader is no fault of the operator, and finds out by itself.
        if peer.address.is_replicated() && peer.address == theirs.address {
            return Refusal::Unreachable;
        }

        Refusal::Foreign(format!(
            "`{}` runs at {}, so `{}` refuses a second one with the address {}: stop that copy; if it belongs to \
             another cluster, correct the address of `{2}` in its cluster file",
            peer.name, peer.address, self.own.name, theirs.address
        ))
    }

    /// Describes a `peer` whose statement `theirs` shows that it belongs to another cluster.
    fn describe_foreign(&self, peer: &NodeSpec, own: &Statement, theirs: &Statement) -> String {
        let only = |name: &str| format!("and only `{name}` was restored from a backup");
        let cause = match (own.is_restored, theirs.is_restored) {
            (true, false) => only(&self.own.name),
            (false, true) => only(&peer.name),
            (true, true) => "or were not restored from the same backup".to_owned(),
            (false, false) => "and neither was restored from a backup".to_owned(),
        };

        format!(
            "`{}` at {} and `{}` have the data of different clusters, {cause}: check their addresses and data \
             directories, or restore all nodes from one backup",
            peer.name, peer.address, self.own.name
        )
    }

    /// Decides on a process that claims to be `peer`, while no such process answers at that address.
    ///
    /// A copy could otherwise take the place of a member that is only restarting. A peer that has never been seen at its
    /// address may be behind a NAT.
    pub(super) fn check_address(
        &self,
        peer: &NodeSpec,
        theirs: &Credentials,
    ) -> Result<(), Refusal> {
        let sighting = self.table()?.peer(&peer.name);
        let is_addressed = sighting.is_some_and(|sighting| sighting.is_addressed)
            || self.addressed.lock().contains(&peer.name);
        if peer.address == theirs.address || !is_addressed {
            return Ok(());
        }

        let refusal = Refusal::Unfit(format!(
            "`{}` claims the address {}, but `{}` knows it at {}: if it has moved, edit the cluster file of `{2}` and send \
             SIGHUP",
            peer.name, theirs.address, self.own.name, peer.address
        ));
        self.warn_once(&peer.name, theirs.run, &refusal);
        Err(refusal)
    }

    /// Acts on the two statements of an exchange with the run `run` of `peer`, whose sighting of this node is `memory`.
    ///
    /// Admits the run, or returns it if the peer has yet to confirm it.
    pub(super) fn conclude(
        &self,
        peer: &NodeSpec,
        run: u64,
        memory: Option<&Sighting>,
        own: &Statement,
        theirs: &Statement,
        is_addressed: bool,
    ) -> Result<Option<Candidate>, Refusal> {
        // A caller that has never been seen at its address may be a copy, so it cannot accuse this node.
        let is_credible = |[own, _]: &[Verdict; 2]| is_addressed || *own == Verdict::Intact;
        let Some([own_verdict, their_verdict]) = Verdict::of(own, theirs).filter(is_credible)
        else {
            let refusal = Refusal::Foreign(self.describe_foreign(peer, own, theirs));
            self.warn_once(&peer.name, run, &refusal);
            return Err(refusal);
        };

        if own_verdict != Verdict::Intact {
            self.table()?.update(|records| {
                if let (Some(lineage), Some(memory)) = (&mut records.own, memory) {
                    lineage.inherit_logs(memory);
                }
            });

            let evidence = evidence(&peer.name, own, memory);
            self.record_loss(own_verdict, own.finding == Finding::OldCopy, evidence)?;
        }
        self.check_running().map_err(Refusal::Unfit)?;

        let has_loss = theirs.log.as_ref().is_some_and(|log| log.has_loss);
        if their_verdict != Verdict::Intact || has_loss {
            let refusal = Refusal::Unfit(self.describe_peer_loss(&peer.name, their_verdict));
            self.warn_once(&peer.name, run, &refusal);

            // The sighting stays as it is, and is the evidence at each later contact.
            if their_verdict == Verdict::Stop {
                return Err(refusal);
            }
        }

        // A caller that may be a copy cannot vouch for this node either.
        if is_addressed {
            self.change_state(|state| _ = state.consulted.insert(peer.name.clone()));
        }

        let sighting = theirs.log.as_ref().map(|log| Sighting {
            is_addressed,
            ..log.clone()
        });
        let candidate = Candidate {
            name: peer.name.clone(),
            run,
            sighting,
            is_addressed,
        };
        if theirs.is_starting {
            return Ok(Some(candidate));
        }

        self.admit_run(candidate)?;
        Ok(None)
    }

    /// Stores the confirmed run of a peer, and lets it use the mailboxes.
    pub(super) fn admit_run(&self, candidate: Candidate) -> io::Result<()> {
        let Candidate {
            name,
            run,
            sighting,
            is_addressed,
        } = candidate;
        match sighting {
            Some(sighting) => {
                self.remember(&name, sighting)?;
                self.remember_processes(&name)?;
            }
            None => self.remember_without_log(&name, run, is_addressed)?,
        }
        self.mark_admitted(&name, run, is_addressed);
        Ok(())
    }

    /// Describes the loss of the peer `name`, on which the nodes have reached `verdict`.
    fn describe_peer_loss(&self, name: &str, verdict: Verdict) -> String {
        let own = &self.own.name;
        let consequence = match verdict {
            Verdict::Stop => format!("`{own}` refuses it until you follow the advice in its error"),
            Verdict::Intact | Verdict::Continue => {
                "it continues from its initial values".to_owned()
            }
        };
        format!("the node `{name}` has lost durable state that `{own}` knows of: {consequence}")
    }

    /// Stores the new `sighting` of the peer `name`.
    fn remember(&self, name: &str, mut sighting: Sighting) -> io::Result<()> {
        let table = self.table()?;
        table.update_peer(name, |known| {
            if let Some(known) = known {
                // An acceptance that this node forgot would excuse a later rollback to a copy that has it.
                let mut accepted = BTreeSet::from_iter(known.accepted.iter().copied());
                accepted.extend(&sighting.accepted);
                sighting.accepted = accepted.into_iter().collect();
                sighting.is_addressed |= known.is_addressed;
                sighting.inherit_logs(known);
            }

            // Two exchanges with one run can end in either order.
            if let Some(known) = known.filter(|known| known.run == sighting.run) {
                sighting.position = sighting.position.max(known.position);
            }
            Some(sighting)
        });

        if table.wal().is_some() {
            let _serialized = self.warned.lock();
            if let Err(error) = volumes::record_peer(&self.directory, &self.own.name, name) {
                tracing::warn!(%error, "cannot list the peers in {}", self.directory.display());
            }
        }
        Ok(())
    }

    /// Stores that the peer `name`, which was just admitted with its log, has the durable state of its processes.
    fn remember_processes(&self, name: &str) -> io::Result<()> {
        let (Some(core), Some(peer)) = (self.core.upgrade(), self.peer(name)) else {
            return Ok(());
        };

        let mut former_hosts = BTreeSet::new();
        core.record().update(|facts| {
            for id in &peer.processes {
                if let Some(host) = facts.hosts.get_mut(id).filter(|host| *host != name) {
                    former_hosts.insert(std::mem::replace(host, name.to_owned()));
                }
            }
        });

        // A node that has left the cluster misses the later steps of its processes, so its log becomes a former log.
        let table = self.table()?;
        let current = table.peer(name);
        for host in former_hosts.iter().filter(|host| self.peer(host).is_none()) {
            table.update_peer(host, |known| {
                let mut successor = current.clone()?;
                successor.inherit_logs(known?);
                Some(successor)
            });
        }
        Ok(())
    }

    /// Returns the sighting with which the run `theirs` of `peer` is to compare its log.
    ///
    /// If this node has never seen the peer with a log, that is the sighting of the node that last ran one of the peer's
    /// processes. A process that has moved without its state thus counts as lost data.
    pub(super) fn memory_of(
        &self,
        peer: &NodeSpec,
        theirs: &Credentials,
    ) -> io::Result<Option<Sighting>> {
        let has_log = |sighting: &Sighting| sighting.log != NO_LOG;
        let known = self.latest_sighting(&peer.name)?;
        let is_first_log = theirs.has_log && !known.as_ref().is_some_and(has_log);
        let Some(core) = self.core.upgrade().filter(|_| is_first_log) else {
            return Ok(known);
        };

        let record = core.record();
        let table = self.table()?;
        for host in peer.processes.iter().filter_map(|id| record.host(id)) {
            let sighting = if host == self.own.name {
                table.own().map(|own| own.sighting(table.position()))
            } else {
                self.latest_sighting(&host)?
            };
            if sighting.as_ref().is_some_and(has_log) {
                return Ok(sighting);
            }
        }
        Ok(known)
    }

    /// Stores the address of the peer `name`, whose `run` has no log. Warns if it had one.
    fn remember_without_log(&self, name: &str, run: u64, is_addressed: bool) -> io::Result<()> {
        let mut had_log = false;
        let mut has_late_log = false;
        self.table()?.update_peer(name, |known| {
            had_log = known.is_some_and(|known| known.log != NO_LOG);
            has_late_log = known.is_some_and(|known| known.run == Some(run));
            let sighting = Sighting {
                log: NO_LOG,
                is_addressed,
                ..Sighting::default()
            };
            (is_addressed && !had_log).then_some(sighting)
        });

        if had_log && !has_late_log {
            let warning = format!(
                "the node `{name}` has started without a log, but `{}` knows it with one: unless its state is no longer \
                 durable, stop it and check its data directory",
                self.own.name
            );
            self.warn_once(name, run, &Refusal::Unfit(warning));
        }
        Ok(())
    }

    fn mark_admitted(&self, name: &str, run: u64, is_addressed: bool) {
        if is_addressed {
            self.addressed.lock().insert(name.to_owned());
        }

        let replicated = self.peer(name).filter(|peer| peer.address.is_replicated());
        let is_replicated = replicated.is_some();
        let is_failover = self
            .state
            .lock()
            .admitted
            .get(name)
            .is_some_and(|(known, _)| *known != run);
        if let Some((peer, core)) = replicated.filter(|_| is_failover).zip(self.core.upgrade()) {
            let tunnels = core.resources.lock().tunnels.clone();
            tunnels.inspect(|tunnels| tunnels.reset(&peer.address));
        }

        self.change_state(|state| {
            if state
                .admitted
                .get(name)
                .is_none_or(|(known, _)| *known != run)
            {
                let position = Arc::new(PeerPosition::new(self.advanced.clone(), is_replicated));
                if let Some((_, earlier)) = state.admitted.insert(name.to_owned(), (run, position))
                {
                    earlier.supersede();
                }
            }
            if is_addressed {
                state.admitted[name].1.mark_addressed();
            }
        });
    }

    /// Copies the positions that the admitted peers have reported to the table.
    pub(in crate::deploy) fn store_positions(&self) {
        let names = Vec::from_iter(self.state.lock().admitted.keys().cloned());
        for name in names {
            // The node has ended if this fails.
            let _ = self.latest_sighting(&name);
        }
    }

    /// Stores the last position that the peer `name` has reported, and returns its sighting.
    fn latest_sighting(&self, name: &str) -> io::Result<Option<Sighting>> {
        let table = self.table()?;
        let admitted = self.state.lock().admitted.get(name).cloned();
        table.update_peer(name, |known| {
            let (run, reported) = admitted?;
            let known = known.filter(|known| known.run == Some(run))?;
            Some(Sighting {
                position: known.position.max(reported.get()),
                ..known.clone()
            })
        });
        Ok(table.peer(name))
    }

    /// Stores the `evidence` of a loss of this node's data, and warns or stops as `verdict` says.
    fn record_loss(&self, verdict: Verdict, is_rollback: bool, evidence: String) -> io::Result<()> {
        let name = &self.own.name;
        if verdict == Verdict::Continue {
            log_warning(&format!(
                "the node `{name}` has lost its durable state, because {evidence}: it continues from its initial values"
            ));
            return Ok(());
        }

        let found = Loss {
            id: host::unique()?.max(1),
            is_rollback,
            is_fatal: true,
            evidence,
        };

        // The first evidence keeps its id, which the operator may have read. A rollback outranks a wipe.
        let stored = self.table()?.update(|records| {
            let own = records.own.as_mut()?;
            own.loss.take_if(|loss| is_rollback && !loss.is_rollback);
            let loss = own.loss.get_or_insert(found);
            Some(loss.clone())
        });
        let Some(loss) = stored else {
            return Ok(());
        };

        let message = describe_loss(name, &self.directory, &loss);
        self.change_state(|state| state.failure = Some(message));
        Ok(())
    }

    /// Fails if this node is stopping for a loss of its data.
    fn check_running(&self) -> Result<(), String> {
        match self.state.lock().failure {
            Some(_) => Err(format!("`{}` has lost data, and stops", self.own.name)),
            None => Ok(()),
        }
    }

    /// Logs `refusal`, unless the last warning about the peer `name` concerned the same `run`.
    pub(super) fn warn_once(&self, name: &str, run: u64, refusal: &Refusal) {
        let (Refusal::Foreign(message) | Refusal::Unfit(message)) = refusal else {
            return;
        };
        if self.warned.lock().insert(name.to_owned(), run) != Some(run) {
            log_warning(message);
        }
    }

    /// Returns the position counter of the peer `name`, if `run` is its admitted run.
    fn admitted(&self, name: &str, run: u64) -> Option<Arc<PeerPosition>> {
        let state = self.state.lock();
        let (admitted, position) = state.admitted.get(name)?;
        (*admitted == run).then(|| position.clone())
    }

    /// Admits the run `theirs` of `peer`, unless it is refused.
    async fn verify(
        self: &Arc<Self>,
        peer: &NodeSpec,
        theirs: &Credentials,
    ) -> Result<(), Refusal> {
        let has_address = peer.address == theirs.address;
        let is_volatile = !theirs.has_log && !self.state.lock().has_log;

        // Without logs, an exchange could only reveal a copy, which needs a second address or a second run.
        let is_first = !self.state.lock().admitted.contains_key(&peer.name);
        if is_volatile && has_address && is_first {
            self.mark_admitted(&peer.name, theirs.run, true);
            return Ok(());
        }

        // The peer calls too. Its call suffices if the network lets only that one through.
        let is_admitted = |state: &State| {
            let admitted = state.admitted.get(&peer.name);
            admitted.is_some_and(|(run, _)| *run == theirs.run)
        };
        let called = async {
            match self.call(peer, self.config.handshake_timeout).await {
                Ok(()) if self.admitted(&peer.name, theirs.run).is_some() => Ok(()),
                Ok(()) => Err(self.refuse_copy(peer, theirs)),
                Err(Refusal::Unreachable) if is_volatile => {
                    self.check_address(peer, theirs)?;
                    self.mark_admitted(&peer.name, theirs.run, has_address);
                    Ok(())
                }
                Err(Refusal::Unreachable) => {
                    self.check_address(peer, theirs)?;
                    host::sleep(CALLBACK_LIMIT).await;
                    Err(Refusal::Unreachable)
                }
                Err(refusal) => Err(refusal),
            }
        };
        tokio::select! {
            biased;
            () = self.wait_until(is_admitted) => Ok(()),
            called = called => called,
        }
    }
}

/// Returns the clause that says how the node `witness`, whose sighting of this node is `memory`, has revealed a loss.
fn evidence(witness: &str, own: &Statement, memory: Option<&Sighting>) -> String {
    let logs = own.log.as_ref().zip(memory);
    let is_former = logs.is_some_and(|(own, memory)| memory.former_logs.contains(&own.log));

    match own.finding {
        // After a start on an empty disk, the former volume is the one that the operator wants to keep.
        Finding::OldCopy if is_former => format!(
            "`{witness}` has since seen it on another volume (accepting the loss keeps this volume, and drops the \
             writes to that one)"
        ),
        Finding::OldCopy => format!("`{witness}` has seen later records of its log"),
        Finding::Intact | Finding::OtherLog => format!(
            "`{witness}` knows it with another log, or has seen one of its processes on another node"
        ),
    }
}

impl Gate for Gatekeeper {
    fn opened(self: Arc<Self>) -> Boxed<()> {
        Box::pin(async move { self.wait_until(|state| state.is_confirmed).await })
    }

    fn credentials(&self) -> Vec<u8> {
        encode(&self.describe())
    }

    fn admit(self: Arc<Self>, credentials: Option<Vec<u8>>) -> Boxed<Admission> {
        Box::pin(async move {
            let refused = |reason| io::Error::new(io::ErrorKind::ConnectionRefused, reason);
            self.check_running().map_err(refused)?;

            let theirs: Option<Credentials> = credentials.and_then(|bytes| decode(&bytes));
            let Some((peer, theirs)) =
                theirs.and_then(|theirs| Some((self.find(&theirs)?, theirs)))
            else {
                return Ok(None);
            };

            if self.admitted(&peer.name, theirs.run).is_none() {
                let verified = self.verify(&peer, &theirs).await;
                verified.map_err(|refusal| match refusal {
                    Refusal::Unreachable => io::ErrorKind::TimedOut.into(),
                    Refusal::Foreign(reason) | Refusal::Unfit(reason) => refused(reason),
                })?;
            }
            Ok(self.admitted(&peer.name, theirs.run))
        })
    }

    fn position(&self) -> u64 {
        self.table().map_or(0, |table| table.position())
    }

    fn renewal(&self) -> u64 {
        self.table().map_or(0, |table| table.renewal())
    }

    fn report_old_copy(&self, evidence: String) {
        // The node has ended if this fails.
        let _ = self.record_loss(Verdict::Stop, true, evidence);
    }
}
