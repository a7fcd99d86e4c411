//! The resource of `MessageSet`: one process's view of a set of messages, over reliable mailboxes.
//!
//! A write sends its messages to each process that reads the set, unless the process has sent them before. A task moves
//! the messages that arrive into the view, so no inbox fills up while its process does something else.
//!
//! The processes also announce two events to each other, which is why even a mere writer has a mailbox:
//!
//! * After [`FINISHED`], its peers send a process nothing more, and do not wait for it when they exit.
//! * After [`STARTED`], its peers send all the messages that they hold again, because the process may have lost its view
//!   and its outboxes in a crash. A peer cannot rule that out: it may have missed or forgotten the earlier announcement.
//!
//! The view is volatile. The step log gets only the messages that are new at each read.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::base::error::{Abort, StepResult};
use crate::host::{self, log_warning};
use crate::resource::{DrainGoal, Mailboxes, Shared};
use crate::txn::atomically::atomically_as;
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::{Data, Set, Value};

/// A message of the mailboxes: its kind, the id of its sender, and messages of the set.
pub(crate) type Envelope<M> = (i64, Value, Set<M>);

const MESSAGES: i64 = 0;
const STARTED: i64 = 1;
const FINISHED: i64 = 2;

/// The time after which an announcement tries a full outbox again.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// A process that uses a set of messages.
#[derive(Clone)]
pub(crate) struct SetMember {
    pub(crate) id: Value,
    pub(crate) is_reader: bool,
}

/// One process's end of a set of messages. Clones share their state.
#[derive(Clone)]
pub(crate) struct SetView<M: Data> {
    member: SetMember,
    /// The other processes with which this one may exchange messages.
    peers: Vec<SetMember>,
    mailboxes: Mailboxes<Value, Envelope<M>>,
    /// The processes that are known to have finished. All views of one set on a node share this variable.
    finished: Shared<Set<Value>>,
    /// The messages that the process has received or sent, if it reads the set.
    view: Shared<Set<M>>,
    /// The messages that are known to be on their way to all readers, which includes the initial ones.
    sent: Shared<Set<M>>,
    /// The view at the latest read that the step log has.
    logged: Shared<Set<M>>,
}

impl<M: Data> SetView<M> {
    /// Creates the end of `member`, which is one of `members`. The caller must run [`receive`](Self::receive).
    pub(crate) fn new(
        member: SetMember,
        mut members: Vec<SetMember>,
        mailboxes: Mailboxes<Value, Envelope<M>>,
        finished: Shared<Set<Value>>,
        initial: Set<M>,
    ) -> Self {
        members.retain(|other| other.id != member.id && (other.is_reader || member.is_reader));
        Self {
            member,
            peers: members,
            mailboxes,
            finished,
            view: Shared::new(initial.clone()),
            sent: Shared::new(initial),
            logged: Shared::new(Set::new()),
        }
    }

    /// Announces the process's start, and then handles its mailbox forever.
    pub(crate) async fn receive(self) {
        self.run(|section| {
            // A short process can finish before this task runs.
            if self.finished.get(section).contains(&self.member.id) {
                return Ok(());
            }
            self.send(section, STARTED, &Set::new())
        })
        .await;

        let mut started = BTreeSet::new();
        loop {
            let (kind, sender, messages) = self.mailboxes.receive(&self.member.id).await;
            match kind {
                MESSAGES => self.view.update(move |view| {
                    let larger = view.union(&messages);
                    (larger.len() > view.len()).then_some(larger)
                }),
                STARTED => {
                    let is_first = started.insert(sender.clone());
                    self.help_recover(&sender, is_first).await;
                }
                FINISHED => self.release(sender),
                _ => log_warning(&format!(
                    "ignored a message of the unknown kind {kind} from {sender}: run one release on all nodes"
                )),
            }
        }
    }

    /// Announces that the process has terminated, and waits until the peers that still run have all its messages.
    pub(crate) async fn finish(self) {
        self.run(|section| {
            self.send(section, FINISHED, &Set::new())?;
            let finished = self.finished.get_mut(section);
            finished.insert(self.member.id.clone());
            Ok(())
        })
        .await;
        self.mailboxes.erased().reach(DrainGoal::HandedOver).await;
    }

    /// Stops sending to `peer`, which has finished.
    fn release(&self, peer: Value) {
        // A section that has missed this change conflicts, so nothing enters the outboxes after they are emptied.
        let peers = Set::from([peer.clone()]);
        self.finished
            .update(move |finished| Some(finished.union(&peers)));
        self.mailboxes.erased().abandon(&peer);
    }

    /// Sends the known messages to `peer`, which may have restarted, and to the readers that may lack those that it
    /// had queued. `is_first` is `true` if this process has seen no earlier start of `peer`.
    async fn help_recover(&self, peer: &Value, is_first: bool) {
        self.run(|section| {
            // A late peer may exit on the `FINISHED` that waits for it, and never acknowledge what follows.
            if is_first && self.finished.get(section).contains(&self.member.id) {
                return Ok(());
            }
            if !is_first {
                self.finished.get_mut(section).remove(peer);
            }

            let sent = self.sent.get(section).clone();
            let finished = self.finished.get(section).clone();
            let is_waiting = |other: &SetMember| {
                other.id == *peer && other.is_reader && !finished.contains(peer)
            };
            if !sent.is_empty() && self.peers.iter().any(is_waiting) {
                self.send_to(section, peer, MESSAGES, &sent)?;
            }

            let received = self.view.get(section).difference(&sent);
            if received.is_empty() {
                return Ok(());
            }
            *self.sent.get_mut(section) = sent.union(&received);
            self.send(section, MESSAGES, &received)
        })
        .await;
    }

    /// Runs `step` as a critical section of the process. Its envelopes thus wait for the log records that they depend
    /// on, and cannot overtake earlier ones: a peer that has received [`FINISHED`] may exit without notice.
    async fn run(&self, step: impl Fn(&mut Section) -> StepResult<()>) {
        loop {
            match atomically_as(self.member.id.clone(), &step).await {
                Ok(()) => return,
                Err(Abort::Fatal(error)) => {
                    let id = &self.member.id;
                    return log_warning(&format!("{id} cannot notify its peers: {error}"));
                }
                Err(_) => host::sleep(RETRY_DELAY).await,
            }
        }
    }

    /// Stages an envelope for each peer that has a use for it.
    fn send(&self, section: &mut Section, kind: i64, messages: &Set<M>) -> StepResult<()> {
        let finished = self.finished.get(section).clone();
        for peer in &self.peers {
            if (peer.is_reader || kind != MESSAGES) && !finished.contains(&peer.id) {
                self.send_to(section, &peer.id, kind, messages)?;
            }
        }
        Ok(())
    }

    fn send_to(
        &self,
        section: &mut Section,
        peer: &Value,
        kind: i64,
        messages: &Set<M>,
    ) -> StepResult<()> {
        let envelope = (kind, self.member.id.clone(), messages.clone());
        self.mailboxes
            .write_own(section, peer, envelope, usize::MAX)
    }

    /// Makes the step log record only the messages of `view` that the previous read lacked.
    fn log_arrivals(&self, section: &mut Section, view: &Set<M>) {
        let mut arrived = Set::new();
        view.changed_keys(self.logged.get(section), |message| {
            arrived.insert(message.clone());
        });

        if !arrived.is_empty() {
            self.logged.get_mut(section).clone_from(view);
        }
        if let Some(recorder) = section.recorder() {
            recorder.replace_read(arrived);
        }
    }
}

impl<M: Data> MappingMacro for SetView<M> {
    type Index = ();
    type Read = Set<M>;
    type Write = Set<M>;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<Set<M>> {
        section.stuttering.attribute_to_set();
        let view = self.view.get(section).clone();
        if section.recorder().is_some() {
            self.log_arrivals(section, &view);
        }
        Ok(view)
    }

    fn write(&mut self, section: &mut Section, (): &(), messages: Set<M>) -> StepResult<()> {
        section.stuttering.attribute_to_set();
        let sent = self.sent.get(section);
        let unsent = messages.iter().filter(|message| !sent.contains(message));
        let unsent: Set<M> = unsent.cloned().collect();
        if unsent.is_empty() {
            return Ok(());
        }

        let view = self.member.is_reader.then_some(&self.view);
        for known in view.into_iter().chain([&self.sent]) {
            let known = known.get_mut(section);
            *known = known.union(&unsent);
        }
        self.send(section, MESSAGES, &unsent)
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
