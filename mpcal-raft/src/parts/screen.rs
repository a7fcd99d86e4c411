//! The filter that keeps the messages of copies and strangers from a Raft server.
//!
//! The model takes a message's sender for the member whose id it names. That is wrong for a server of another cluster,
//! whose ids are often the same, and for a copy of a member's directory. A message that names another cluster, or comes
//! from an unexpected address, is therefore dropped until an [inquiry](super::inquiry) has shown who answers at that
//! member's known address. The model lets any message be lost.
//!
//! | sender | counts if |
//! | --- | --- |
//! | of another cluster | a server of another cluster is at the member's known address, so that the model may halt |
//! | at another address | the member no longer answers at its known address, and the sender was not seen beside it |
//! | with an unknown disk and no cluster | it only greets, so that a wiped member learns of its loss |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::health::{Problem, ProblemKind};
use mpcal_runtime::host::{self, Address};
use mpcal_runtime::resource::Peers;
use mpcal_runtime::value::Str;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::founding::Founding;
use super::inquiry::{Inquiries, Occupant, Respondent, ServerReport};
use super::link::Claims;

/// The number of unanswered inquiries after which a member counts as gone from its address.
const SILENT_INQUIRIES: usize = 3;
/// The age at which a finding is checked again.
const RECHECK_TIME: Duration = Duration::from_secs(1);
/// The age at which a finding no longer counts.
const EXPIRY_TIME: Duration = Duration::from_secs(5);
/// The number of senders that can be under suspicion, or remembered as copies.
const MAX_SUSPECTS: usize = 256;
/// The time in which the mailboxes follow a change of their address book.
const RELINK_TIME: Duration = Duration::from_millis(2);

/// The view of a Raft server that its [`Screen`] needs.
pub trait LocalServer: Send + Sync + 'static {
    /// Returns the identity of the server's disk.
    fn disk(&self) -> i64;

    /// Returns the model's `ClusterOf`.
    fn cluster(&self) -> i64;

    /// Returns the term, and the leader or 0.
    fn leadership(&self) -> (i64, i64);

    /// Returns `true` if the server has never stored an entry.
    fn is_empty(&self) -> bool;

    /// Returns the disk of the member `id`, which is 0 until a leader has reached it.
    fn disk_of(&self, id: i64) -> Option<i64>;

    /// Returns the address that the configuration holds for the member `id`.
    fn address_of(&self, id: i64) -> Option<Str>;

    /// Returns `true` if the server is the only member of a cluster that it may have founded after losing `disk`.
    fn may_have_lost(&self, disk: i64) -> bool;

    /// Sends a `Hello` to the member `id`.
    fn greet(&self, id: i64);

    /// Logs a warning that the operator has to act on.
    fn warn(&self, message: &str);

    /// Stops the server, because its original answers at `original`.
    fn stop_as_copy(&self, original: &Str);
}

/// The filter of one server's incoming messages.
pub struct Screen {
    server: Box<dyn LocalServer>,
    group: Str,
    inquiries: Arc<Inquiries>,
    peers: Peers<i64>,
    founding: Founding,
    senders: Mutex<Senders>,
    has_suspects: Notify,
    /// The address of a server whose cluster counts on an earlier one with this id and address, and when it last answered.
    former_peer: Mutex<Option<(Str, Instant)>>,
}

#[derive(Default)]
struct Senders {
    /// The address from which each id's messages count.
    admitted: BTreeMap<i64, Str>,
    findings: BTreeMap<Suspect, Finding>,
    /// The suspects that wait for an inquiry.
    queue: Vec<Suspect>,
    /// The boot ids of the processes that have run beside their originals.
    copies: BTreeSet<u64>,
}

/// A sender whose messages need an inquiry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Suspect {
    id: i64,
    address: Str,
    is_foreign: bool,
}

struct Finding {
    /// `true` if the suspect is foreign, and has taken the member's place.
    counts: bool,
    checked_at: Instant,
    is_pending: bool,
    /// The boot ids of the suspect, if it has answered, and of the member beside which it was last refused.
    boots: Option<(Option<u64>, u64)>,
}

impl Screen {
    /// Creates the screen of `server`, which belongs to `group` and reaches its peers at `peers`.
    pub fn new(
        server: impl LocalServer,
        group: Str,
        inquiries: Arc<Inquiries>,
        peers: Peers<i64>,
        founding: Founding,
    ) -> Arc<Self> {
        Arc::new(Self {
            server: Box::new(server),
            group,
            inquiries,
            peers,
            founding,
            senders: Mutex::default(),
            has_suspects: Notify::new(),
            former_peer: Mutex::default(),
        })
    }

    /// Returns the model's `ClusterOf`.
    pub fn cluster(&self) -> i64 {
        self.server.cluster()
    }

    /// Returns the problem that the server may have founded a second cluster, for as long as the first one dials it.
    pub fn problem(&self) -> Option<Problem> {
        let (address, seen_at) = self.former_peer.lock().clone()?;
        if host::now() - seen_at >= EXPIRY_TIME {
            return None;
        }

        let subject = format!("the server at {}", address.as_str());
        let message = format!(
            "ignoring {subject}, whose cluster had a member with this server's id and address. If that cluster is \
             retired, stop its servers. If this server was wiped, it has founded a second cluster: stop it, and add it \
             to the first one again"
        );
        Some(Problem::new(ProblemKind::DroppedMessages, subject, message))
    }

    /// Returns `true` if the server is to receive a message whose sender gives `address` as its own.
    pub fn admits(&self, address: &Str, claims: &Claims) -> bool {
        let cluster = self.server.cluster();
        let suspect = |is_foreign| Suspect {
            id: claims.from,
            address: address.clone(),
            is_foreign,
        };
        if cluster != 0 && claims.cluster != cluster {
            if claims.cluster != 0 {
                return self.consult(suspect(true));
            }
            if !self.is_related(claims) {
                return false;
            }
        }
        if claims.may_found && !self.founding.is_allowed() && self.server.is_empty() {
            return false;
        }

        self.is_expected(claims.from, address) || self.consult(suspect(false))
    }

    /// Returns `true` if a sender that names no cluster is harmless, or shares a disk's identity with this server.
    fn is_related(&self, claims: &Claims) -> bool {
        let known = self.server.disk_of(claims.from);
        let is_newcomer = claims.your_disk == 0 && (claims.is_hello || known == Some(0));
        is_newcomer || known == Some(claims.disk) || claims.your_disk == self.server.disk()
    }

    /// Returns `true` if messages of `id` from `address` need no inquiry.
    fn is_expected(&self, id: i64, address: &Str) -> bool {
        if self.senders.lock().admitted.get(&id) == Some(address) {
            return true;
        }

        // A server without a leader may have missed the addition of the sender, and must be able to follow it.
        let is_expected = match self.peers.get(&id) {
            Some(known) => known.to_string() == address.as_str(),
            None => self.server.leadership().1 == 0,
        };
        if is_expected {
            self.senders.lock().admitted.insert(id, address.clone());
        }
        is_expected
    }

    /// Returns `true` if a recent inquiry lets the messages of `suspect` count. Starts another if one is due.
    fn consult(&self, suspect: Suspect) -> bool {
        let now = host::now();
        let mut senders = self.senders.lock();
        let Senders {
            findings, queue, ..
        } = &mut *senders;

        if findings.len() >= MAX_SUSPECTS {
            findings.retain(|_, old| old.is_pending || now - old.checked_at < EXPIRY_TIME);
        }
        let is_new = !findings.contains_key(&suspect);
        if is_new && findings.len() >= MAX_SUSPECTS {
            return false;
        }

        let finding = findings.entry(suspect.clone()).or_insert(Finding {
            counts: false,
            checked_at: now,
            is_pending: false,
            boots: None,
        });
        let age = now - finding.checked_at;
        if is_new || (age >= RECHECK_TIME && !finding.is_pending) {
            finding.is_pending = true;
            queue.push(suspect);
            self.has_suspects.notify_one();
        }
        finding.counts && age < EXPIRY_TIME
    }

    /// Makes the inquiries. Never returns.
    pub async fn run(self: Arc<Self>) {
        let found = async {
            let is_empty = || self.server.is_empty();
            let disk = || self.server.disk();
            let checks = self
                .founding
                .run(&self.inquiries, &self.group, is_empty, disk);
            if let Some(veto) = checks.await {
                self.server.warn(&veto);
            }
        };
        let investigate = async {
            let mut tasks = JoinSet::new();
            loop {
                self.has_suspects.notified().await;
                while tasks.try_join_next().is_some() {}

                let suspects = std::mem::take(&mut self.senders.lock().queue);
                for suspect in suspects {
                    tasks.spawn(host::task(self.clone().investigate(suspect)));
                }
            }
        };
        tokio::join!(found, investigate);
    }

    async fn investigate(self: Arc<Self>, suspect: Suspect) {
        let counts = if suspect.is_foreign {
            self.check_stranger(&suspect).await
        } else {
            self.check_move(&suspect).await;
            false
        };

        if let Some(finding) = self.senders.lock().findings.get_mut(&suspect) {
            finding.counts = counts;
            finding.checked_at = host::now();
            finding.is_pending = false;
        }
    }

    /// Returns `true` if a server of another cluster has taken the place of the member whose id `suspect` names.
    async fn check_stranger(&self, suspect: &Suspect) -> bool {
        let known = self.peers.get(&suspect.id);
        let (stranger, occupant) = tokio::join!(
            self.ask(suspect.address.as_str().parse().ok()),
            self.ask(known)
        );

        // This server may be a wiped sole founder. It may as well be a new one at a reused address, so it keeps running.
        let report = stranger.as_ref().and_then(|it| it.server.as_ref());
        if let Some((address, disk)) = report.and_then(|report| report.asker.as_ref()) {
            let is_other_disk = ![0, self.server.disk()].contains(disk);
            let is_own_address = *address == self.inquiries.address;
            if is_other_disk && is_own_address && self.server.may_have_lost(*disk) {
                *self.former_peer.lock() = Some((suspect.address.clone(), host::now()));
            }
        }

        let Some(occupant) = occupant else {
            return false;
        };
        let cluster = occupant.server.as_ref().map_or(0, |server| server.cluster);
        let is_foreign = ![0, self.server.cluster()].contains(&cluster);
        if !is_foreign && self.is_new_refusal(suspect, stranger.as_ref(), &occupant) {
            self.server.warn(&format!(
                "ignoring the server at {}, which belongs to another cluster: correct its list of members",
                suspect.address.as_str()
            ));
            self.reconnect(suspect.id).await;
        }
        is_foreign
    }

    /// Admits the address of `suspect`, unless that would displace a member.
    async fn check_move(&self, suspect: &Suspect) {
        let claimed: Option<Address> = suspect.address.as_str().parse().ok();
        let member = self.find_member(suspect.id).await;
        let is_same_process = |(_, member): &(Address, Occupant)| member.address == suspect.address;

        if !member.as_ref().is_some_and(is_same_process) {
            let mover = self.ask(claimed.clone()).await;

            // The original may have moved there since it answered. Only a later answer shows that both run at once.
            let member = match member {
                Some(_) => self.find_member(suspect.id).await,
                None => None,
            };
            if let Some((original, member)) = member.filter(|it| !is_same_process(it)) {
                let copy = claimed.zip(mover);
                return self.refuse_copy(suspect, copy, &original, &member).await;
            }
            if mover.is_some_and(|mover| self.is_known_copy(&mover)) {
                return;
            }
        }

        let address = suspect.address.clone();
        self.senders.lock().admitted.insert(suspect.id, address);
    }

    /// Returns the member `id` with its address, if it still answers where it was last heard or where it is sought.
    async fn find_member(&self, id: i64) -> Option<(Address, Occupant)> {
        let admitted = self.senders.lock().admitted.get(&id).cloned();
        let heard = admitted.and_then(|address| address.as_str().parse().ok());
        let known: BTreeSet<Address> = heard.into_iter().chain(self.peers.get(&id)).collect();

        // A node whose replica is stopped keeps its address, which its other groups share.
        let bound = self.server.disk_of(id).unwrap_or(0);
        let is_member = |occupant: &Occupant| {
            let has_disk = |server: &ServerReport| [0, server.disk].contains(&bound);
            occupant.id == id && occupant.server.as_ref().is_none_or(has_disk)
        };

        for address in known {
            for _ in 0..SILENT_INQUIRIES {
                match self.inquiries.ask(&address, &self.group).await {
                    Some(occupant) if is_member(&occupant) => return Some((address, occupant)),
                    Some(_) => break,
                    None => {}
                }
            }
        }
        None
    }

    /// Returns `true` if `mover` has run beside its original, or has another leader than this server. It then belongs
    /// to a copy of the cluster, and must not step in while the original restarts.
    fn is_known_copy(&self, mover: &Occupant) -> bool {
        let (term, leader) = self.server.leadership();
        let has_other_leader = mover.server.as_ref().is_some_and(|server| {
            leader != 0 && server.leader != 0 && (server.term, server.leader) != (term, leader)
        });
        has_other_leader || self.senders.lock().copies.contains(&mover.boot)
    }

    /// Refuses `suspect`, because `member` answers at `original`. `copy` is the process at the suspect's address.
    async fn refuse_copy(
        &self,
        suspect: &Suspect,
        copy: Option<(Address, Occupant)>,
        original: &Address,
        member: &Occupant,
    ) {
        if let Some((address, copy)) = &copy {
            self.inquiries
                .refuse(address, copy.boot, &self.group, original);

            let copies = &mut self.senders.lock().copies;
            if copies.len() >= MAX_SUSPECTS {
                copies.pop_first();
            }
            copies.insert(copy.boot);
        }

        if self.is_new_refusal(suspect, copy.as_ref().map(|(_, copy)| copy), member) {
            self.server.warn(&format!(
                "ignoring the server at {}, which has the id of the member that still answers at {original}: stop \
                 it. To move the member, start it there only after the original has stopped",
                suspect.address.as_str()
            ));
            self.reconnect(suspect.id).await;
        }
    }

    /// Returns `true` once for each pair of a refused process and the `member` whose id it names.
    fn is_new_refusal(
        &self,
        suspect: &Suspect,
        refused: Option<&Occupant>,
        member: &Occupant,
    ) -> bool {
        let boots = Some((refused.map(|refused| refused.boot), member.boot));
        let mut senders = self.senders.lock();
        let finding = senders.findings.get_mut(suspect);
        finding.is_some_and(|finding| std::mem::replace(&mut finding.boots, boots) != boots)
    }

    /// Replaces the connection to the member `id` with one that this server has dialled. The mailboxes reuse an inbound
    /// connection from the member's IP address, so a refused process on that machine may be receiving its messages.
    async fn reconnect(&self, id: i64) {
        let Some(address) = self.peers.remove(&id) else {
            return;
        };
        host::sleep(RELINK_TIME).await;

        if self.peers.get(&id).is_none() {
            self.peers.insert(id, address);
        }
        host::sleep(RELINK_TIME).await;
        self.server.greet(id);
    }

    async fn ask(&self, address: Option<Address>) -> Option<Occupant> {
        self.inquiries.ask(&address?, &self.group).await
    }
}

impl Respondent for Arc<Screen> {
    fn report(&self, asker: i64) -> ServerReport {
        let server = &self.server;
        let (term, leader) = server.leadership();

        // A member that is heard at another address than its record is not the asker, which has then lost nothing.
        let heard_at = self.senders.lock().admitted.get(&asker).cloned();
        let address = heard_at.or_else(|| server.address_of(asker));
        ServerReport {
            disk: server.disk(),
            cluster: server.cluster(),
            term,
            leader,
            asker: address.zip(server.disk_of(asker)),
        }
    }

    /// A copy of the cluster could say the same of a real member. So a server believes the notice only if it has no
    /// leader, and is not at the address that its own configuration has for it.
    fn refused(&self, original: &Str) {
        let recorded = self.server.address_of(self.inquiries.id);
        let has_moved = recorded.is_some_and(|recorded| recorded != self.inquiries.address);
        if has_moved && self.server.leadership().1 == 0 {
            self.server.stop_as_copy(original);
        }
    }
}
